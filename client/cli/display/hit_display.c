#include "client/cli/display/hit_display.h"

#include "base/array.h"
#include "base/scan.h"
#include "base/scope.h"
#include "client/cli/core/reply.h"
#include "client/cli/display/cite.h"
#include "client/cli/display/table_display.h"
#include "text/clean.h"
#include "text/fragment.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define INDENT 4
/* Less would show as 0 %. Such a passage is cited for another reason, as the rows of a sum are. */
#define FIT_SHOWN_ABOVE 0.005
#define REMARK_MAX 64
#define REPEAT_BYTES_MIN 20 /* Less text stands in two passages by chance. */

/* --- reading ---------------------------------------------------------------------------------- */

static enum shoal_err read_hit(struct json_value passage, struct arena *arena,
                               struct shown_hit *out)
{
    struct json_value excerpt;
    if (!json_get(passage, "excerpt", &excerpt)) {
        return SHOAL_EPROTO;
    }
    const struct fragment f = { .text = cli_text(passage, "text", ""),
                                .blocks = cli_text(excerpt, "blocks", ""),
                                .begin = json_u64_or(passage, "begin", 0),
                                .end = json_u64_or(passage, "end", 0),
                                .page = json_u32_or(passage, "page", 0),
                                .line = json_u32_or(passage, "line", 0) };
    *out = (struct shown_hit){ .place = passage,
                               .text = { .section = cli_text(passage, "section", ""),
                                         .line = f.line,
                                         .is_ocr = json_is_true(passage, "ocr") },
                               .page = json_u64_or(excerpt, "page", f.page) };
    TRY(fragment_read(&f, arena, &out->text.blocks));
    TRY(words_of(cli_text(excerpt, "keywords", ""), arena, &out->keywords));
    const uint64_t end = json_u64_or(excerpt, "end", 0);
    out->text.piece = line_from(slice_make(f.text.data, end < f.text.len ? end : f.text.len),
                                json_u64_or(excerpt, "begin", 0));
    return SHOAL_OK;
}

enum shoal_err hit_display_read(struct json_value passages, struct arena *arena,
                                struct shown_hits *out)
{
    *out = (struct shown_hits){ arena_array(arena, json_len(passages) + 1, sizeof(*out->list)), 0 };
    TRY_ALLOC(out->list);
    CLI_EACH (passage, passages, "") {
        TRY(read_hit(passage, arena, &out->list[out->len]));
        out->len++;
    }
    return SHOAL_OK;
}

/* --- repeats ---------------------------------------------------------------------------------- */

/* A listing is of no use with lines left out, so it counts as one. */
static size_t unit_end(const struct parts *p, size_t i, size_t end)
{
    const size_t own = p->list[i].is_code ? parts_block_end(p, i) : i + 1;
    return own < end ? own : end;
}

/* Returns the first part of the range that is not shown yet, or its end. */
static size_t skip_shown(const struct parts *p, struct part_range r, struct slice shown,
                         struct buf *scratch)
{
    for (size_t next = 0; r.first < r.end && shown.len > 0; r.first = next) {
        next = unit_end(p, r.first, r.end);
        scratch->len = 0;
        clean_line(line_from(parts_span(p, r.first, next - 1), p->list[r.first].marker), scratch);
        if (scratch->len > 0 &&
            memmem(shown.data, shown.len, scratch->data, scratch->len) == NULL) {
            break;
        }
    }
    return r.first;
}

static void keep_parts(const struct parts *p, size_t first, size_t end, struct buf *out)
{
    while (first < end && p->list[end - 1].level > 0) { /* Nothing is left under this heading. */
        end--;
    }
    if (first < end) {
        (void)buf_append_str(out, out->len > 0 ? "\n[...]\n" : "");
        (void)buf_append_slice(out, parts_span(p, first, end - 1));
    }
}

enum shoal_err hit_display_omit(struct shown_hit *hit, struct buf *shown, struct arena *arena)
{
    SCOPED(buf_release) struct buf scratch = buf_make(arena->max);
    SCOPED(buf_release) struct buf rest = buf_make(arena->max);
    struct parts p;
    TRY(parts_of(&hit->text.blocks, PASSAGE_PARTS_MAX, arena, &p));
    struct part_range r = parts_in(&p, hit->text.piece);
    while (r.first < r.end && p.list[r.first].level > 0) {
        r.first++;
    }
    size_t kept = r.first;
    for (size_t i = r.first; i < r.end && r.end < PASSAGE_PARTS_MAX;) {
        const size_t end = skip_shown(&p, (struct part_range){ i, r.end }, buf_slice(shown),
                                      &scratch);
        const bool is_all = i == r.first && end == r.end;
        if (end > i && (is_all || parts_bytes(&p, i, end - 1) >= REPEAT_BYTES_MIN)) {
            keep_parts(&p, kept, i, &rest);
            i = kept = end;
        } else {
            i = unit_end(&p, i, r.end);
        }
    }
    TRY(scratch.failed);
    if (kept > r.first) {
        keep_parts(&p, kept, r.end, &rest);
        hit->is_repeat = rest.len == 0;
        TRY(hit->is_repeat ? rest.failed : buf_keep(&rest, arena, &hit->text.piece));
    }
    clean_next_line(hit->text.piece, shown);
    return shown->failed;
}

/* --- matches ---------------------------------------------------------------------------------- */

static bool begins_hump(struct slice word, size_t at)
{
    const unsigned char *c = (const unsigned char *)word.data + at;
    return isupper(c[0]) && (!isupper(c[-1]) || (at + 1 < word.len && islower(c[1])));
}

struct mark_list {
    struct display_range *list;
    size_t len, cap;
};

/* Appends the ranges of those parts of a name in camel case that are keywords. */
static enum shoal_err mark_humps(struct slice word, size_t offset, const struct words *keywords,
                                 struct arena *arena, struct mark_list *marks)
{
    for (size_t begin = 0, end = 1; end <= word.len; end++) {
        struct words hump;
        if (end < word.len ? !begins_hump(word, end) : begin == 0) {
            continue;
        }
        TRY(words_of(slice_make(word.data + begin, end - begin), arena, &hump));
        if (hump.len == 1 && words_has(keywords, hump.list[0].stem)) {
            const struct display_range mark = { offset + begin, offset + end };
            TRY(ARRAY_PUSH(arena, marks->list, marks->len, &marks->cap, mark));
        }
        begin = end;
    }
    return SHOAL_OK;
}

/* Marks the words of the text that have the stem of a keyword, also within a name such as
 * DefaultSyncInterval. The marks lie in the arena. */
static enum shoal_err display_mark(struct display_text *t, const struct words *keywords,
                                   struct arena *arena)
{
    struct words words = { .len = 0 };
    struct mark_list marks = { .len = 0 };
    TRY(t->text.len == 0 ? SHOAL_OK : words_of(t->text, arena, &words));
    for (size_t i = 0; i < words.len; i++) {
        const struct word *w = &words.list[i];
        const struct display_range whole = { w->begin, w->end };
        TRY(words_has(keywords, w->stem)
                ? ARRAY_PUSH(arena, marks.list, marks.len, &marks.cap, whole)
                : mark_humps(slice_make(t->text.data + w->begin, w->end - w->begin), w->begin,
                             keywords, arena, &marks));
    }
    t->marks = marks.list;
    t->marks_len = marks.len;
    return SHOAL_OK;
}

/* --- printing --------------------------------------------------------------------------------- */

struct hit_display {
    const struct shown_hit *hit;
    const char *label;
    struct arena *arena;
    int number_width; /* of the lines of code */
    struct table_display rows;
    const struct block *last_row; /* that is in the table; NULL: none */
    enum shoal_err rc;
};

static struct display_text marked(struct hit_display *s, struct slice text)
{
    struct display_text t = { .text = text };
    s->rc = s->rc == SHOAL_OK ? display_mark(&t, &s->hit->keywords, s->arena) : s->rc;
    return t;
}

static void put_head(void *arg, uint64_t line, uint64_t last_line, struct slice details)
{
    struct hit_display *s = arg;
    struct display_text rest = { .text = details, .style = STYLE_DIM };
    (void)fputs(s->label, stdout);
    const size_t width = cite_show(s->hit->place, s->hit->page, line);
    (void)display_wrap(&rest, strlen(s->label) + width, INDENT);
    putchar('\n');
    s->number_width = snprintf(NULL, 0, "%" PRIu64, last_line);
}

static void print_rows(struct hit_display *s)
{
    const enum shoal_err rc = table_display_print(&s->rows, INDENT);
    s->rc = s->rc == SHOAL_OK ? rc : s->rc;
    s->last_row = NULL;
}

/* The key 0 is for the name of the row's group. */
static void put_row(struct hit_display *s, const struct block *row)
{
    const struct document *d = &s->hit->text.blocks;
    const struct block *table = &d->blocks[row->parent];
    if (row == s->last_row) {
        return;
    }
    if (s->last_row != NULL && s->last_row->parent != row->parent) {
        print_rows(s);
    }
    s->last_row = row;
    if (row->name.len > 0) {
        table_display_put(&s->rows, 0, marked(s, row->name));
    }
    for (const struct document_cell *c = &d->cells[row->first];
         c < &d->cells[row->first + row->len]; c++) {
        const struct slice name = c->column < table->len ? d->columns[table->first + c->column].name
                                                         : c->label;
        if (c->text.len > 0) {
            table_display_add_column(&s->rows, c->column + 1, name.len > 0 ? name : c->label);
        }
        if (c->text.len > 0 && (row->number != ROW_HEAD || !slice_equal(name, c->text))) {
            table_display_put(&s->rows, c->column + 1, marked(s, c->text));
        }
    }
    table_display_end_row(&s->rows);
}

static bool is_whole_row(const struct block *b)
{
    return b != NULL && b->kind == BLOCK_ROW && b->parent != BLOCK_NONE && b->len > 0 &&
           !b->is_cut_before && !b->is_cut_after;
}

static void put_line(void *arg, const struct hit_line *line)
{
    struct hit_display *s = arg;
    const struct block *b = line->block;
    if (is_whole_row(b) && !line->is_aligned) {
        put_row(s, b);
        return;
    }
    const struct slice words = line_trim(line->text);
    const struct slice section = s->hit->text.section;
    const bool is_in_head = b != NULL && b->kind == BLOCK_HEADING && words.len <= section.len &&
                            slice_equal(words, line_from(section, section.len - words.len));
    if (words.len == 0 || is_in_head) {
        return;
    }
    print_rows(s);
    const struct display_text text = marked(s, line->text);
    printf("%*s", INDENT, "");
    if (b == NULL || (b->kind != BLOCK_CODE && b->kind != BLOCK_DEFINITION && !line->is_aligned)) {
        const bool begins_block = b != NULL &&
                                  line->text.data == s->hit->text.blocks.text.data + b->begin;
        (void)display_wrap(&text, INDENT, INDENT + (begins_block ? b->body - b->begin : 0));
    } else {
        if (line->number > 0) {
            printf("%s%*" PRIu32 "%s  ", terminal_style(stdout, STYLE_NUMBER), s->number_width,
                   line->number, terminal_style(stdout, STYLE_PLAIN));
        }
        display_put_code(&text);
    }
    putchar('\n');
}

enum shoal_err hit_display_print(const struct shown_hit *hit, const char *label,
                                 struct arena *arena)
{
    struct hit_display s = { .hit = hit, .label = label, .arena = arena };
    struct hit_text text = hit->text;
    char remark[REMARK_MAX] = "";
    const double relevance = cli_number(hit->place, "relevance");
    if (relevance > FIT_SHOWN_ABOVE && !hit->hides_fit) {
        (void)snprintf(remark, sizeof(remark), "  (fits %.0f %%)", 100 * relevance);
    }
    text.remark = remark;
    text.said = hit->is_repeat ? text.piece : text.said;
    /* A title that the id ends with is only the name of the file. */
    const struct slice title = cli_text(hit->place, "title", "");
    const struct slice id = cli_text(hit->place, "document", "");
    if (text.section.len == 0 &&
        (title.len > id.len || !slice_equal(line_from(id, id.len - title.len), title))) {
        text.section = title;
    }
    table_display_init(&s.rows);
    const enum shoal_err rc = hit_text_print(&text, &(struct hit_layout){ put_head, put_line, &s });
    print_rows(&s);
    table_display_release(&s.rows);
    return rc != SHOAL_OK ? rc : s.rc;
}
