/* Reader: the answers that the original model finds, wherever they stand in a text. */
#include "base/mem.h"
#include "base/thread.h"
#include "slm/reader.h"
#include "tests/slm/models.h"
#include "tests/support/dir.h"
#include "tests/support/heap.h"
#include "tests/support/rounds.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static struct reader *shared;

static enum shoal_err open_reader(const char *kind, struct reader **out, struct errbuf *why)
{
    struct test_model model;
    if (!test_model_find(kind, &model)) {
        return SHOAL_ENOTFOUND;
    }
    const struct reader_config config = {
        .model = { .path = model.path, .sha256 = model.sha256 },
        .clock = clock_real(),
        .threads = test_model_threads(2),
    };
    return reader_open(&config, out, why);
}

static int group_setup(void **state)
{
    (void)state;
    struct errbuf why = { 0 };
    if (open_reader("reader", &shared, &why) != SHOAL_OK) {
        printf("%s\n", why.text);
        return -1;
    }
    return 0;
}

static int group_teardown(void **state)
{
    (void)state;
    reader_close(shared);
    return mem_live() == 0 ? 0 : -1;
}

static struct reader_answer find(struct slice question, struct slice text)
{
    struct reader_answer found;
    struct errbuf why = { 0 };
    enum shoal_err rc = reader_find(shared, question, text, test_deadline_ns(), &found, &why);
    if (rc != SHOAL_OK) {
        fail_msg("%s", err_why(&why, rc));
    }
    assert_true(found.begin <= found.end && found.end <= text.len);
    return found;
}

static void assert_says(struct slice text, struct reader_answer found, struct slice wanted)
{
    assert_int_equal(found.end - found.begin, wanted.len);
    assert_memory_equal(text.data + found.begin, wanted.data, wanted.len);
}

static struct slice next_line(struct slice *rest)
{
    const char *newline = memchr(rest->data, '\n', rest->len);
    assert_non_null(newline);
    struct slice line = slice_make(rest->data, (size_t)(newline - rest->data));
    *rest = slice_make(newline + 1, rest->len - line.len - 1);
    return line;
}

/* The reference was computed from the original weights without libllama: four lines a reading, with
 * question, text, answer and score. */
static void test_answers_agree_with_the_reference(void **state)
{
    (void)state;
    char path[TEST_MODEL_PATH_MAX];
    size_t seen = 0;
    struct buf all;
    snprintf(path, sizeof(path), "%s/slm/%s.reference.txt", getenv("SHOAL_TEST_FILES"),
             reader_info(shared)->name);
    buf_init(&all, 1u << 20);
    assert_int_equal(disk_real()->read_whole(NULL, path, &all, NULL), SHOAL_OK);
    assert_non_null(buf_cstr(&all));
    for (struct slice rest = buf_slice(&all); rest.len > 0; seen++) {
        struct slice question = next_line(&rest);
        struct slice text = next_line(&rest);
        struct slice answer = next_line(&rest);
        struct slice score = next_line(&rest);
        struct reader_answer found = find(question, text);
        assert_says(text, found, answer);
        assert_true(fabsf(found.score - strtof(score.data, NULL)) < 0.5f);
    }
    assert_true(seen >= 4);
    buf_release(&all);
}

/* Far behind what the model reads at once, and across where one window ends. */
static void test_answers_are_found_anywhere_in_a_long_text(void **state)
{
    (void)state;
    static const char filler[] = "The sea is wide and the wind is cold. ";
    static const char fact[] = "The lighthouse was built by Anna Berg. ";
    enum { SENTENCES = 60 }; /* 10 tokens each */
    static char text[SENTENCES * sizeof(filler) + sizeof(fact)];
    for (size_t before = 0; before <= SENTENCES; before += test_rounds(30, 15)) {
        size_t len = 0;
        for (size_t i = 0; i <= SENTENCES; i++) {
            const char *sentence = i == before ? fact : filler;
            memcpy(text + len, sentence, strlen(sentence));
            len += strlen(sentence);
        }
        struct slice all = slice_make(text, len);
        const struct reader_answer found = find(SLICE_LIT("Who built the lighthouse?"), all);
        const struct slice answer = slice_make(text + found.begin, found.end - found.begin);
        if (memmem(answer.data, answer.len, "Anna Berg", strlen("Anna Berg")) == NULL) {
            fail_msg("behind %zu sentences: %.*s", before, (int)answer.len, answer.data);
        }
        assert_true(answer.len < strlen(fact));
    }
}

static void test_texts_without_words_have_no_answer(void **state)
{
    (void)state;
    static const char *const texts[] = { "", " ", "\n\t \r\n" };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct reader_answer found = find(SLICE_LIT("Who?"), slice_from_str(texts[i]));
        assert_int_equal(found.begin, found.end);
    }
}

static void test_the_score_tells_whether_the_text_has_an_answer(void **state)
{
    (void)state;
    const struct slice text = SLICE_LIT("The sea is wide and the wind is cold.");
    const struct reader_answer found = find(SLICE_LIT("How is the wind?"), text);
    assert_says(text, found, SLICE_LIT("cold"));
    assert_true(found.score > 0);
    assert_true(find(SLICE_LIT("Who built the lighthouse?"), text).score < 0);
}

static void test_any_bytes_are_read(void **state)
{
    (void)state;
    char bytes[512];
    for (size_t i = 0; i < sizeof(bytes); i++) {
        bytes[i] = (char)(i * 7);
    }
    struct slice all = slice_make(bytes, sizeof(bytes));
    (void)find(all, all);
}

static void test_a_passed_deadline_is_told(void **state)
{
    (void)state;
    struct reader_answer found;
    struct slice text = SLICE_LIT("Anna built it.");
    assert_int_equal(reader_find(shared, text, text, 1, &found, NULL), SHOAL_ETIMEOUT);
}

static void test_other_models_are_refused(void **state)
{
    (void)state;
    static const char *const kinds[] = { "embedder", "generator" };
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        struct reader *r = NULL;
        struct errbuf why = { 0 };
        assert_int_equal(open_reader(kinds[i], &r, &why), SHOAL_EINVAL);
        assert_null(r);
        assert_non_null(strstr(why.text, "finds no answers"));
    }
}

struct caller {
    struct thread thread;
    struct slice text;
    struct slice wanted;
    size_t right; /* of REPEATS */
};

enum { REPEATS = 8 };

static void ask_often(void *arg)
{
    struct caller *c = arg;
    for (size_t i = 0; i < REPEATS; i++) {
        struct reader_answer found;
        const struct slice question = SLICE_LIT("Who built the house?");
        c->right +=
            reader_find(shared, question, c->text, test_deadline_ns(), &found, NULL) == SHOAL_OK &&
            slice_equal(slice_make(c->text.data + found.begin, found.end - found.begin), c->wanted);
    }
}

static void test_callers_take_turns(void **state)
{
    (void)state;
    struct caller callers[] = {
        { .text = SLICE_LIT("Anna built the house."), .wanted = SLICE_LIT("Anna") },
        { .text = SLICE_LIT("The house was built by Bertil."), .wanted = SLICE_LIT("Bertil") },
        { .text = SLICE_LIT("It was Carl who built the house."), .wanted = SLICE_LIT("Carl") },
    };
    enum { N = sizeof(callers) / sizeof(callers[0]) };
    for (size_t i = 0; i < N; i++) {
        assert_int_equal(thread_start(&callers[i].thread, "caller", ask_often, &callers[i], NULL),
                         SHOAL_OK);
    }
    for (size_t i = 0; i < N; i++) {
        thread_join(&callers[i].thread);
        assert_int_equal(callers[i].right, REPEATS);
    }
}

static void test_each_failed_allocation_is_reported(void **state)
{
    (void)state;
    struct slice text = SLICE_LIT("Anna built it.");
    enum shoal_err rc = SHOAL_ENOMEM;
    size_t failed = 0;
    for (size_t nth = 0; rc == SHOAL_ENOMEM && nth < TEST_ALLOCS_MAX; nth++, failed++) {
        struct reader_answer found;
        test_heap_fail_at(nth);
        rc = reader_find(shared, text, text, test_deadline_ns(), &found, NULL);
        test_heap_fail_never();
    }
    assert_int_equal(rc, SHOAL_OK);
    assert_true(failed > 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_answers_agree_with_the_reference),
        cmocka_unit_test(test_answers_are_found_anywhere_in_a_long_text),
        cmocka_unit_test(test_texts_without_words_have_no_answer),
        cmocka_unit_test(test_the_score_tells_whether_the_text_has_an_answer),
        cmocka_unit_test(test_any_bytes_are_read),
        cmocka_unit_test(test_a_passed_deadline_is_told),
        cmocka_unit_test(test_other_models_are_refused),
        cmocka_unit_test(test_callers_take_turns),
        cmocka_unit_test(test_each_failed_allocation_is_reported),
    };
    return cmocka_run_group_tests_name("reader", tests, group_setup, group_teardown);
}
