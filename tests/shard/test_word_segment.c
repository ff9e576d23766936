/* Word segments by themselves: what they hold, that merging equals indexing anew, and that no
 * damaged byte of a file goes unnoticed. */
#include "tests/shard/test_shard_support.h"

#include "base/log.h"
#include "shard/field/text_words.h"
#include "shard/segment/word_phrase.h"
#include "shard/segment/word_plan.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define WORDS 40U

/* The tests run for both versions. */
static bool has_positions;

/* The rows first, first + step, ... below `end`. */
struct some_rows {
    uint32_t first, step, end;
};

static uint64_t code_of(uint32_t word, char text[16])
{
    (void)snprintf(text, 16, "w%u", word);
    return word_code(slice_from_str(text));
}

/* Word w is in every (w + 1)-th row, once to three times. */
static uint32_t times_of(uint32_t row, uint32_t word)
{
    return row % (word + 1) == 0 ? 1 + row / 7 % 3 : 0;
}

static void add_words(struct word_writer *w, uint32_t row)
{
    char text[16];
    for (uint32_t word = 0; word < WORDS; word++) {
        for (uint32_t i = 0; i < times_of(row, word); i++) {
            const uint64_t code = code_of(word, text);
            (void)word_writer_add(w, code, slice_from_str(text));
        }
    }
}

static enum shoal_err try_index(struct some_rows rows, struct word_segment **out)
{
    struct word_writer w;
    word_writer_init(&w);
    w.has_positions = has_positions;
    for (uint32_t row = rows.first; row < rows.end; row += rows.step) {
        add_words(&w, row);
        if (has_positions) {
            word_writer_set_pass(&w, true);
            add_words(&w, row);
            word_writer_set_pass(&w, false);
        }
        word_writer_end_row(&w, (uint16_t)row);
    }
    const enum shoal_err rc = word_writer_finish(&w, 1, 0, out, NULL);
    word_writer_release(&w);
    return rc;
}

static struct word_segment *index_rows(struct some_rows rows)
{
    struct word_segment *s = NULL;
    assert_int_equal(try_index(rows, &s), SHOAL_OK);
    assert_true(word_segment_check(s));
    return s;
}

/* Takes over the reference. */
static void add_part(struct word_parts *parts, struct word_segment *s, struct some_rows living)
{
    const struct word_part part = { .field = 1, .segment = s, .rows = bits_new(ROWS_BLOCK, false) };
    for (uint32_t row = living.first; row < living.end; row += living.step) {
        bits_set(part.rows, row);
    }
    assert_true(word_parts_add(parts, part));
    bits_unref(part.rows);
    word_segment_unref(s);
}

static void expect_merge(struct word_parts *parts, struct word_segment *wanted)
{
    struct word_segment *merged = NULL;
    assert_int_equal(word_writer_merge(parts->items, parts->len, &merged, NULL), SHOAL_OK);
    assert_int_equal(merged->head.bytes, wanted->head.bytes);
    assert_memory_equal(merged->bytes, wanted->bytes, wanted->head.bytes);
    word_segment_unref(merged);
    word_segment_unref(wanted);
    word_parts_release(parts);
    *parts = (struct word_parts){ .len = 0 };
}

static void expect_positions(struct word_positions p, struct some_rows rows, uint32_t word)
{
    size_t len = 0;
    for (uint32_t row = rows.first; has_positions && row < rows.end; row += rows.step) {
        uint32_t position = 2;
        for (uint32_t before = 0; times_of(row, word) > 0 && before < word; before++) {
            position += times_of(row, before);
        }
        for (uint32_t i = 0; i < times_of(row, word); i++, len++) {
            assert_true(len < p.len && p.at[len] == (row << 16 | (position + i)));
        }
    }
    assert_int_equal(p.len, len);
}

/* Returns false if the segment says that it is damaged. */
static bool expect_words(struct word_segment *s, struct some_rows rows)
{
    char text[16];
    for (uint32_t word = 0; word <= WORDS; word++) {
        struct word_entry e;
        uint32_t postings = 0;
        if (!word_segment_find(s, code_of(word, text), &e)) {
            return false;
        }
        for (uint32_t row = rows.first; word < WORDS && row < rows.end; row += rows.step) {
            struct word_entry groups = e;
            float times = 0;
            for (struct word_group g; word_entry_next(&groups, &g);) {
                const bool has = rows_block_has(&g.rows, (uint16_t)row);
                times += has ? g.times : 0;
                assert_true(!has || g.length_min <= (float)word_segment_length(s, row));
            }
            assert_int_equal((uint32_t)times, times_of(row, word));
            postings += times > 0;
        }
        assert_true(postings == 0 || slice_is(e.word, text));
        for (struct word_group g; word_entry_next(&e, &g);) {
            postings -= g.rows.len;
        }
        assert_int_equal(postings, 0);
        if (e.base != NULL) {
            expect_positions(word_entry_finish(s, &e), rows, word);
        }
    }
    return true;
}

static void test_a_segment_has_the_words_of_its_rows(void **state)
{
    static const struct some_rows cases[] = {
        { 65535, 1, ROWS_BLOCK }, { 3, 1, 7000 }, { 0, 5, 900 }, { 1, 999, ROWS_BLOCK }
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct word_segment *s = index_rows(cases[i]);
        assert_true(expect_words(s, cases[i]));
        word_segment_unref(s);
    }
}

static void test_merging_gives_the_bytes_of_indexing_anew(void **state)
{
    const struct some_rows late = { 7000, 1, 9000 };
    const struct some_rows early = { 0, 1, 7000 };
    const struct some_rows odd = { 1, 2, 7000 };
    struct word_parts parts = { .len = 0 };
    (void)state;
    add_part(&parts, index_rows(late), late);
    add_part(&parts, index_rows(early), early);
    expect_merge(&parts, index_rows((struct some_rows){ 0, 1, 9000 }));
    add_part(&parts, index_rows(early), (struct some_rows){ 0, 2, 7000 });
    add_part(&parts, index_rows(odd), odd);
    expect_merge(&parts, index_rows(early));
    add_part(&parts, index_rows(early), (struct some_rows){ 1, 6000, 7000 }); /* Words go, too. */
    expect_merge(&parts, index_rows((struct some_rows){ 1, 6000, 7000 }));
}

static void test_a_merge_with_an_older_segment_has_no_positions(void **state)
{
    const struct some_rows early = { 0, 1, 70 };
    const struct some_rows late = { 70, 1, 90 };
    struct word_parts parts = { .len = 0 };
    (void)state;
    has_positions = true;
    add_part(&parts, index_rows(early), early);
    has_positions = false;
    add_part(&parts, index_rows(late), late);
    expect_merge(&parts, index_rows((struct some_rows){ 0, 1, 90 }));
}

/* The first and the last row of a block have the least and the greatest positions. */
static void test_a_phrase_is_found_at_both_ends_of_a_block(void **state)
{
    const struct some_rows rows = { 0, 65535, ROWS_BLOCK };
    const struct slice words[] = { SLICE_LIT("w0"), SLICE_LIT("w0"), SLICE_LIT("w0"),
                                   SLICE_LIT("w1") };
    struct word_positions lists[4];
    struct word_parts parts = { .len = 0 };
    uint64_t sure[ROWS_WORDS] = { 0 };
    uint64_t open[ROWS_WORDS] = { 0 };
    (void)state;
    has_positions = true;
    add_part(&parts, index_rows(rows), rows);
    assert_true(
        word_phrase_find(&(struct word_phrase){ words, 4, lists }, parts.items, sure, open));
    assert_int_equal(rows_block_dense(0, sure).len, 0);
    assert_true(
        word_phrase_find(&(struct word_phrase){ words + 2, 2, lists }, parts.items, sure, open));
    assert_true(rows_bit(sure, 0) && !rows_bit(sure, 65535));
    assert_true(
        word_phrase_find(&(struct word_phrase){ words, 3, lists }, parts.items, sure, open));
    assert_true(rows_bit(sure, 65535));
    assert_int_equal(rows_block_dense(0, open).len, 0);
    word_parts_release(&parts);
}

static struct word_segment *index_word(const char *word, uint16_t row, size_t times)
{
    struct word_writer w;
    struct word_segment *s = NULL;
    word_writer_init(&w);
    for (size_t i = 0; i < times; i++) {
        assert_true(word_writer_add(&w, WORD_CODE_FIRST, slice_from_str(word)));
    }
    word_writer_end_row(&w, row);
    assert_int_equal(word_writer_finish(&w, 1, 0, &s, NULL), SHOAL_OK);
    word_writer_release(&w);
    return s;
}

static void test_two_words_with_one_code_lose_their_spelling(void **state)
{
    struct word_parts parts = { .len = 0 };
    struct word_writer w;
    struct word_segment *both = NULL;
    struct word_entry e;
    (void)state;
    word_writer_init(&w);
    for (uint16_t row = 0; row < 2; row++) {
        const char *word = row == 0 ? "fox" : "dog";
        assert_true(word_writer_add(&w, WORD_CODE_FIRST, slice_from_str(word)));
        word_writer_end_row(&w, row);
        add_part(&parts, index_word(word, row, 1), (struct some_rows){ row, 1, row + 1U });
    }
    assert_int_equal(word_writer_finish(&w, 1, 0, &both, NULL), SHOAL_OK);
    word_writer_release(&w);
    assert_true(word_segment_find(both, WORD_CODE_FIRST, &e));
    assert_int_equal(e.groups_len, 1);
    assert_int_equal(e.word.len, 0);
    expect_merge(&parts, both);
}

static void test_a_word_counts_no_further_than_its_place_allows(void **state)
{
    struct word_segment *s = index_word("fox", 9, UINT16_MAX + 5);
    struct word_entry e;
    struct word_group g = { .times = 0 };
    (void)state;
    assert_true(word_segment_find(s, WORD_CODE_FIRST, &e) && word_entry_next(&e, &g));
    assert_int_equal((uint32_t)g.times, UINT16_MAX);
    assert_int_equal(word_segment_length(s, 9), UINT16_MAX + 5);
    word_segment_unref(s);
}

static bool add_token(void *writer, struct slice token)
{
    return word_writer_add(writer, word_code(token), token);
}

static bool repeat_word(void *writer, struct slice word, uint32_t context)
{
    return word_writer_repeat(writer, word, context);
}

/* The texts have one word in two languages, words of many tokens and long ones. New words make the
 * table grow meanwhile. */
static struct word_segment *index_texts(const struct text_rules *rules, text_word_fn *skips)
{
    static const char *const texts[] = {
        "the Rates and the rates of the parseHTTP2_Config are in the Kinder",
        "die Kinder und die Rates sind nicht in der Straße und auf dem Café",
        "aaBbCcDdEeFfGgHhIiJjKk 東京 x東 averyveryveryveryveryverylongword of the",
    };
    struct word_writer w;
    struct word_segment *s = NULL;
    word_writer_init(&w);
    w.has_positions = has_positions;
    for (uint16_t row = 0; row < 900; row++) {
        char text[256];
        (void)snprintf(text, sizeof(text), "%s newWord%u", texts[row / 2 % 3], row);
        assert_int_equal(text_words_cut(rules, slice_from_str(text), false, skips, add_token, &w),
                         SHOAL_OK);
        if (has_positions) {
            word_writer_set_pass(&w, true);
            assert_int_equal(
                text_words_cut(rules, slice_from_str(text), true, skips, add_token, &w), SHOAL_OK);
            word_writer_set_pass(&w, false);
        }
        word_writer_end_row(&w, row);
    }
    assert_int_equal(word_writer_finish(&w, 1, 0, &s, NULL), SHOAL_OK);
    word_writer_release(&w);
    return s;
}

static void test_repeating_a_word_gives_the_bytes_of_cutting_it_again(void **state)
{
    (void)state;
    for (int tokenizer = TEXT_WORD; tokenizer <= TEXT_CODE; tokenizer++) {
        const struct text_rules rules = { .tokenizer = (enum text_tokenizer)tokenizer,
                                          .folds = true,
                                          .has_variants = true };
        struct word_segment *cut = index_texts(&rules, NULL);
        struct word_segment *repeated = index_texts(&rules, repeat_word);
        assert_int_equal(cut->head.bytes, repeated->head.bytes);
        assert_memory_equal(cut->bytes, repeated->bytes, cut->head.bytes);
        word_segment_unref(cut);
        word_segment_unref(repeated);
    }
}

/* Other versions send these codes in their queries. */
static void test_codes_never_change(void **state)
{
    (void)state;
    assert_int_equal(word_code(SLICE_LIT("")), UINT64_C(0x800538d394c20000));
}

static void count_damage(void *arg)
{
    ++*(size_t *)arg;
}

static void test_no_damaged_byte_of_a_file_gives_a_wrong_answer(void **state)
{
    const struct some_rows rows = { 5, 3, 60 };
    struct test_dir dir;
    size_t damaged = 0;
    char path[DISK_PATH_MAX + 32];
    (void)state;
    test_dir_make(&dir, test_dir_root(), "unused");
    const struct word_files files = {
        .dir = dir.path, .disk = disk_real(), .on_damage = count_damage, .arg = &damaged
    };
    struct word_segment *made = index_rows(rows);
    struct word_segment *s = NULL;
    assert_int_equal(word_segment_save(made, &files, &s, NULL), SHOAL_OK);
    assert_true(expect_words(s, rows) && word_segment_check(s));
    const uint64_t file = s->file;
    word_segment_unref(s);
    (void)snprintf(path, sizeof(path), "%s/%016" PRIx64 WORD_FILE_SUFFIX, dir.path, file);
    const int fd = open(path, O_WRONLY | O_CLOEXEC);
    size_t opened = 0;
    for (uint32_t at = 0; at < made->head.bytes; at++) {
        const char flipped = (char)(made->bytes[at] ^ 1 << at % 8);
        assert_int_equal(pwrite(fd, &flipped, 1, at), 1);
        if (word_segment_open(&files, file, &s, NULL) == SHOAL_OK) {
            opened++;
            (void)expect_words(s, rows);
            assert_false(word_segment_check(s));
            word_segment_unref(s);
        }
        assert_int_equal(pwrite(fd, made->bytes + at, 1, at), 1);
    }
    assert_true(opened > 0 && opened < made->head.bytes);
    assert_int_equal(damaged, opened);
    assert_int_equal(word_segment_open(&files, file, &s, NULL), SHOAL_OK);
    assert_int_equal(ftruncate(fd, 0), 0);
    assert_false(word_segment_check(s));
    word_segment_unref(s);
    word_segment_unref(made);
    close(fd);
    test_dir_remove(&dir);
}

static void test_each_failed_allocation_is_told(void **state)
{
    const struct some_rows rows = { 0, 1, 100 };
    struct word_parts parts = { .len = 0 };
    (void)state;
    add_part(&parts, index_rows(rows), rows);
    const size_t live = mem_live();
    for (int merges = 0; merges < 2; merges++) {
        bool failed = true;
        for (long nth = 0; failed; nth++) {
            struct word_segment *s = NULL;
            test_heap_fail_at(nth);
            const enum shoal_err rc = merges ? word_writer_merge(parts.items, 1, &s, NULL)
                                             : try_index(rows, &s);
            failed = test_heap_fail_never();
            assert_int_equal(rc, failed ? SHOAL_ENOMEM : SHOAL_OK);
            word_segment_unref(s);
            assert_int_equal(mem_live(), live);
        }
    }
    word_parts_release(&parts);
}

/* A row that changes while its segment is built must not get its old words back. */
static void test_a_new_segment_takes_only_rows_that_its_sources_still_have(void **state)
{
    struct word_parts planned = { .len = 0 };
    struct word_parts now;
    (void)state;
    for (uint64_t row = 0; row < 4; row++) {
        assert_true(word_parts_add_row(&planned, 1, row, 0));
    }
    struct word_segment *s = index_rows((struct some_rows){ 0, 1, 3 });
    assert_true(word_parts_copy(&planned, &now));
    assert_true(word_parts_remove_row(&now, 1, 1) && word_parts_add_row(&now, 1, 1, now.serial));
    assert_true(word_parts_replace(&now, planned.items, 1, s));
    assert_int_equal(now.len, 3);
    assert_int_equal(now.items[0].rows->bytes[0], 1U << 3);
    assert_int_equal(now.items[1].rows->bytes[0], 1U << 1);
    assert_int_equal(now.items[2].rows->bytes[0], 1U << 0 | 1U << 2);
    assert_int_equal(planned.items[0].rows->bytes[0], 15);
    word_segment_unref(s);
    word_parts_release(&now);
    word_parts_release(&planned);
}

static int with_positions(void **state)
{
    (void)state;
    has_positions = true;
    return 0;
}

static int without_positions(void **state)
{
    (void)state;
    has_positions = false;
    return 0;
}

#define BOTH(test) \
    cmocka_unit_test_setup(test, without_positions), cmocka_unit_test_setup(test, with_positions)

int main(void)
{
    test_heap_install();
    log_set_level(LOG_LEVEL_ERROR); /* Each damaged byte would give a warning. */
    const struct CMUnitTest tests[] = {
        BOTH(test_a_segment_has_the_words_of_its_rows),
        BOTH(test_merging_gives_the_bytes_of_indexing_anew),
        cmocka_unit_test(test_a_merge_with_an_older_segment_has_no_positions),
        cmocka_unit_test(test_a_phrase_is_found_at_both_ends_of_a_block),
        cmocka_unit_test(test_two_words_with_one_code_lose_their_spelling),
        cmocka_unit_test(test_a_word_counts_no_further_than_its_place_allows),
        BOTH(test_repeating_a_word_gives_the_bytes_of_cutting_it_again),
        cmocka_unit_test(test_codes_never_change),
        BOTH(test_no_damaged_byte_of_a_file_gives_a_wrong_answer),
        BOTH(test_each_failed_allocation_is_told),
        cmocka_unit_test(test_a_new_segment_takes_only_rows_that_its_sources_still_have),
    };
    return cmocka_run_group_tests_name("shard/word_segment", tests, NULL, NULL);
}
