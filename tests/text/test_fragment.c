/* Blocks are stored with their passages, and come back as they were. */
#include "base/rand.h"
#include "base/scan.h"
#include "base/utf8.h"
#include "tests/support/rounds.h"
#include "tests/support/seed.h"
#include "text/chunk/chunk.h"
#include "text/fragment.h"
#include "text/parse/block_writer.h"
#include "text/parse/parse.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define ARENA_MAX (256u << 20)

struct stored {
    struct arena arena;
    struct document document;
    struct fragment *list;
    size_t len;
};

static void store(struct stored *s, uint32_t words_max)
{
    struct text_chunk *c = NULL;
    assert_int_equal(chunk_document(&s->document, &(struct chunk_config){ .words_max = words_max },
                                    &s->arena, &c, &s->len, NULL),
                     SHOAL_OK);
    s->list = arena_array(&s->arena, s->len, sizeof(*s->list));
    for (size_t i = 0; i < s->len; i++) {
        s->list[i] = (struct fragment){ .text = c[i].text,
                                        .gap = c[i].gap,
                                        .blocks = c[i].blocks,
                                        .heading = c[i].heading,
                                        .begin = c[i].begin,
                                        .end = c[i].end,
                                        .page = c[i].page,
                                        .line = c[i].line };
    }
}

static void store_markdown(struct stored *s, struct slice source, uint32_t words_max)
{
    arena_init(&s->arena, ARENA_MAX);
    assert_int_equal(document_parse(source, DOCUMENT_MARKDOWN, &s->arena, &s->document, NULL),
                     SHOAL_OK);
    store(s, words_max);
}

static void store_random(struct stored *s, const struct rand_source *rand)
{
    static const char *const pieces[] = {
        "# Harbour\n\n",
        "## Fees and dües\n\n",
        "Boats pay by the night. The office is at the quay. It opens at nine. Bring cash. Ask for "
        "a receipt. Keep it on board.\n\n",
        "Do this:\n\n3. Call.\n   - by radio\n   - by phone\n\n   Then wait.\n4. Pay.\n\n",
        "```sh\nif moored; then\n\tpay | tee a.log  \n\n    fi # It has more words than the "
        "smallest passage has room for, by far and away.\n```\n\n",
        "| Boat | Fee | Paid | Note |\n|-|-|-|-|\n| Tern | $1,200.50 | 4 March 2025 | red \\| blue "
        "|\n| Gull | (30) | | This note is so long that its row is cut into several pieces, each "
        "of which is a passage of its own. |\n\n",
    };
    struct buf source;
    buf_init(&source, ARENA_MAX);
    for (size_t n = 1 + rand_below(rand, 12); n > 0; n--) {
        (void)buf_append_str(&source, pieces[rand_below(rand, sizeof(pieces) / sizeof(*pieces))]);
    }
    store_markdown(s, buf_slice(&source), 16 + (uint32_t)rand_below(rand, 40));
    buf_release(&source);
}

#define SHOWN(s) (int)(s).len, (s).len > 0 ? (s).data : ""

/* Prints all that the blocks say, which also shows that their ranges can be read. */
static const char *print(const struct document *d, struct arena *arena)
{
    struct buf out;
    struct slice kept;
    buf_init(&out, ARENA_MAX);
    for (uint32_t i = 0; i < d->blocks_len; i++) {
        const struct block *b = &d->blocks[i];
        assert_true(b->begin <= b->body && b->body <= b->end && b->end <= d->text.len);
        assert_true((b->parent == BLOCK_NONE || b->parent < i) && document_skip(d, i) > i);
        (void)buf_printf(&out, "%d %d %u %u %u %u-%u %d%d%d%d %.*s <%.*s>\n", b->kind, b->look,
                         b->parent, b->body, b->number, b->line, b->last_line, b->is_numbered,
                         b->is_guessed, b->is_cut_before, b->is_cut_after, SHOWN(b->name),
                         SHOWN(block_text(d, b)));
        for (uint32_t k = 0; b->kind == BLOCK_ROW && k < b->len; k++) {
            const struct document_cell *c = &d->cells[b->first + k];
            assert_true(c->column < d->blocks[b->parent].len);
            const struct document_column *column =
                &d->columns[d->blocks[b->parent].first + c->column];
            (void)buf_printf(&out, "  %.*s %d %d; %d %.*s=%.*s=%.*s %.*s\n", SHOWN(column->name),
                             column->type, column->role, c->type, SHOWN(c->label), SHOWN(c->text),
                             SHOWN(c->value), SHOWN(c->unit));
        }
    }
    assert_int_equal(buf_keep(&out, arena, &kept), SHOAL_OK);
    assert_true(utf8_valid(kept));
    return kept.data;
}

static void test_passages_give_their_document_back(void **state)
{
    (void)state;
    struct rand_seeded rand;
    rand_seeded_init(&rand, test_seed());
    for (size_t round = 0; round < test_rounds(200, 20000); round++) {
        struct stored s;
        struct document d;
        struct buf bytes;
        store_random(&s, &rand.source);
        assert_int_equal(fragments_join(s.list, s.len, &s.arena, &d), SHOAL_OK);
        assert_string_equal(print(&d, &s.arena), print(&s.document, &s.arena));
        buf_init(&bytes, ARENA_MAX);
        document_encode(&s.document, &bytes);
        assert_int_equal(document_parse(buf_slice(&bytes), DOCUMENT_BLOCKS, &s.arena, &d, NULL),
                         SHOAL_OK);
        assert_string_equal(print(&d, &s.arena), print(&s.document, &s.arena));
        buf_release(&bytes);
        for (const struct fragment *f = s.list; f < s.list + s.len; f++) {
            assert_int_equal(fragment_read(f, &s.arena, &d), SHOAL_OK);
            const struct block *alone = &d.blocks[document_block_at(&d, f->text.len - 1)];
            const struct block *whole =
                &s.document.blocks[document_block_at(&s.document, f->end - 1)];
            assert_int_equal(alone->kind, whole->kind);
            assert_int_not_equal(alone->line, 0);
            assert_int_equal(alone->is_cut_after, whole->end > f->end);
        }
        arena_release(&s.arena);
    }
}

static void test_damaged_blocks_do_no_harm(void **state)
{
    (void)state;
    struct rand_seeded rand;
    rand_seeded_init(&rand, test_seed());
    for (size_t round = 0; round < test_rounds(1000, 100000); round++) {
        struct stored s;
        struct document d;
        struct buf bytes;
        store_random(&s, &rand.source);
        struct fragment *f = &s.list[rand_below(&rand.source, s.len)];
        char *damaged = arena_strndup(&s.arena, f->blocks.data, f->blocks.len);
        damaged[rand_below(&rand.source, f->blocks.len)] = (char)('0' +
                                                                  rand_below(&rand.source, 77));
        f->blocks.data = damaged;
        assert_int_equal(fragment_read(f, &s.arena, &d), SHOAL_OK);
        (void)print(&d, &s.arena);
        assert_int_equal(fragments_join(s.list, s.len, &s.arena, &d), SHOAL_OK);
        (void)print(&d, &s.arena);
        buf_init(&bytes, ARENA_MAX);
        document_encode(&s.document, &bytes);
        bytes.data[rand_below(&rand.source, bytes.len)] = (char)('0' +
                                                                 rand_below(&rand.source, 77));
        if (document_decode(buf_slice(&bytes), &s.arena, &s.document, NULL) == SHOAL_OK) {
            (void)print(&s.document, &s.arena);
            store(&s, 16);
        }
        buf_release(&bytes);
        arena_release(&s.arena);
    }
}

static void test_code_is_cut_at_its_definitions(void **state)
{
    (void)state;
    static const char code[] =
        "class Till:\n"
        "    def open(self):\n        return self.drawer.unlock(key=self.key, wait=True)\n\n"
        "    def close(self):\n        return self.drawer.lock(key=self.key, wait=False)";
    const size_t second = (size_t)(strstr(code, "    def close") - code);
    const struct code_definition definitions[] = {
        { SLICE_LIT("Till"), 0, strlen(code) },
        { SLICE_LIT("open"), strlen("class Till:\n"), second - 2 },
        { SLICE_LIT("close"), second, strlen(code) },
    };
    struct stored s;
    struct block_writer w;
    struct document d;
    arena_init(&s.arena, ARENA_MAX);
    block_writer_init(&w, ARENA_MAX);
    block_writer_place(&w, 0, (struct place){ .line = 1 });
    block_writer_code(&w, slice_from_str(code), SLICE_LIT("python"), definitions, 3);
    assert_int_equal(block_writer_finish(&w, &s.arena, &s.document, NULL), SHOAL_OK);
    block_writer_release(&w);
    store(&s, 16);
    assert_int_equal(s.len, 3);
    assert_true(slice_is(s.list[2].heading, "Till > close"));
    assert_true(slice_is(s.list[2].text, code + second));
    assert_int_equal(fragments_join(s.list, s.len, &s.arena, &d), SHOAL_OK);
    assert_true(slice_is(d.text, code));
    assert_int_equal(fragments_join(s.list + 2, 1, &s.arena, &d), SHOAL_OK);
    assert_true(d.blocks[0].is_cut_before && !d.blocks[2].is_cut_before);
    assert_int_equal(d.blocks[0].line, 5);
    arena_release(&s.arena);
}

static void test_a_changed_text_loses_its_stored_values(void **state)
{
    (void)state;
    struct stored s;
    struct document d;
    store_markdown(
        &s, SLICE_LIT("# Fees\n\n| Boat | Fee |\n|-|-|\n| Tern | $1,200 |\n| Gull | $30 |\n"), 0);
    s.list[0].text = SLICE_LIT("Boat: Tern | Fee: $7,700\nBoat: Gull | Fee: $30");
    assert_int_equal(fragments_join(s.list, s.len, &s.arena, &d), SHOAL_OK);
    assert_null(strstr(print(&d, &s.arena), "1200"));
    assert_non_null(strstr(print(&d, &s.arena), "Fee=$7,700="));
    assert_true(d.blocks[0].kind == BLOCK_HEADING && slice_is(block_text(&d, d.blocks), "Fees"));
    arena_release(&s.arena);
}

static void test_a_table_on_a_page_without_blocks_is_unconfirmed(void **state)
{
    (void)state;
    struct stored s;
    struct document d;
    store_markdown(&s, SLICE_LIT("| Boat | Fee |\n|-|-|\n| Tern | 120 |\n| Gull | 30 |\n"), 0);
    s.list->blocks = s.list->gap = SLICE_LIT("");
    for (uint32_t page = 0; page < 2; page++) {
        s.list->page = page;
        assert_int_equal(fragments_join(s.list, s.len, &s.arena, &d), SHOAL_OK);
        assert_int_equal(d.blocks->kind, BLOCK_TABLE);
        assert_int_equal(block_is_unconfirmed(&d, d.blocks), page > 0);
    }
    arena_release(&s.arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_passages_give_their_document_back),
        cmocka_unit_test(test_damaged_blocks_do_no_harm),
        cmocka_unit_test(test_code_is_cut_at_its_definitions),
        cmocka_unit_test(test_a_changed_text_loses_its_stored_values),
        cmocka_unit_test(test_a_table_on_a_page_without_blocks_is_unconfirmed),
    };
    return cmocka_run_group_tests_name("fragment", tests, NULL, NULL);
}
