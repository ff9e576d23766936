/* Reranker: the scores of the original model, for as many texts as there is time for. */
#include "base/mem.h"
#include "base/thread.h"
#include "slm/reranker.h"
#include "tests/slm/models.h"
#include "tests/support/heap.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static struct reranker *shared;

static enum shoal_err open_reranker(const char *kind, struct reranker **out, struct errbuf *why)
{
    struct test_model model;
    if (!test_model_find(kind, &model)) {
        return SHOAL_ENOTFOUND;
    }
    const struct reranker_config config = {
        .model = { .path = model.path, .sha256 = model.sha256 },
        .clock = clock_real(),
        .threads = test_model_threads(2),
    };
    return reranker_open(&config, out, why);
}

static int group_setup(void **state)
{
    (void)state;
    struct errbuf why = { 0 };
    if (open_reranker("reranker", &shared, &why) != SHOAL_OK) {
        printf("%s\n", why.text);
        return -1;
    }
    return 0;
}

static int group_teardown(void **state)
{
    (void)state;
    reranker_close(shared);
    return mem_live() == 0 ? 0 : -1;
}

static void score(struct slice question, const struct slice *texts, size_t len, float *scores)
{
    struct errbuf why = { 0 };
    const enum shoal_err rc = reranker_score(shared, question, texts, len, test_deadline_ns(),
                                             scores, NULL, &why);
    if (rc != SHOAL_OK) {
        fail_msg("%s", err_why(&why, rc));
    }
}

static struct slice next_line(struct slice *rest)
{
    const char *newline = memchr(rest->data, '\n', rest->len);
    assert_non_null(newline);
    struct slice line = slice_make(rest->data, (size_t)(newline - rest->data));
    *rest = slice_make(newline + 1, rest->len - line.len - 1);
    return line;
}

/* The reference was computed from the original weights without libllama: three lines a pair, with
 * question, text and score. */
static void test_scores_agree_with_the_reference(void **state)
{
    (void)state;
    char path[TEST_MODEL_PATH_MAX];
    size_t seen = 0;
    struct buf all;
    snprintf(path, sizeof(path), "%s/slm/%s.reference.txt", getenv("SHOAL_TEST_FILES"),
             reranker_info(shared)->name);
    buf_init(&all, 1u << 20);
    assert_int_equal(disk_real()->read_whole(NULL, path, &all, NULL), SHOAL_OK);
    assert_non_null(buf_cstr(&all));
    for (struct slice rest = buf_slice(&all); rest.len > 0; seen++) {
        const struct slice question = next_line(&rest);
        const struct slice text = next_line(&rest);
        const float wanted = strtof(next_line(&rest).data, NULL);
        float found = 0;
        score(question, &text, 1, &found);
        if (fabsf(found - wanted) > 0.2f) {
            fail_msg("%.*s %.*s: %.3f, not %.3f", (int)question.len, question.data, (int)text.len,
                     text.data, (double)found, (double)wanted);
        }
    }
    assert_true(seen >= 16);
    buf_release(&all);
}

static void test_each_text_has_its_own_score(void **state)
{
    (void)state;
    enum { N = 9 };
    struct slice texts[N];
    float together[N];
    for (size_t i = 0; i < N; i++) {
        texts[i] = i == 5 ? SLICE_LIT("The lighthouse was built by Anna Berg in 1904.")
                          : SLICE_LIT("The sea is wide and the wind is cold.");
    }
    score(SLICE_LIT("Who built the lighthouse?"), texts, N, together);
    for (size_t i = 0; i < N; i++) {
        assert_true(i == 5 ? together[i] > 3 : together[i] < -5);
    }
    score(SLICE_LIT("Who built the lighthouse?"), texts, 0, NULL);
}

static void test_long_and_strange_texts_are_read(void **state)
{
    (void)state;
    static char text[4000];
    const struct slice question = SLICE_LIT("Who built the lighthouse?");
    static const char fact[] = "The lighthouse was built by Anna Berg. ";
    float scores[3];
    memset(text, ' ', sizeof(text));
    memcpy(text, fact, strlen(fact));
    for (size_t at = strlen(fact); at + 4 < sizeof(text); at += 4) {
        memcpy(text + at, "sea ", 4);
    }
    const struct slice texts[] = { slice_make(text, sizeof(text)), SLICE_LIT(""),
                                   SLICE_LIT("\xff\x00[SEP] \x01the") };
    score(question, texts, 3, scores);
    assert_true(scores[0] > scores[1] && scores[0] > scores[2]);
    score(texts[0], texts, 1, scores); /* a question that fills the context by itself */
}

/* Writes 600 tokens that say nothing, and then the ending so many times. */
static struct slice put_long(char *text, size_t room, const char *ending, size_t times)
{
    size_t len = 0;
    for (size_t i = 0; i < 120; i++) {
        len = slice_put(text, room, len, SLICE_LIT("The sea is wide. "));
    }
    for (size_t i = 0; i < times; i++) {
        len = slice_put(text, room, len, slice_from_str(ending));
    }
    return slice_make(text, len);
}

static void test_the_end_of_a_long_text_or_question_counts(void **state)
{
    (void)state;
    char room[2][5000];
    const struct slice texts[] = {
        put_long(room[0], sizeof(room[0]), "The lighthouse was built by Anna Berg.", 1),
        put_long(room[1], sizeof(room[1]), "Who built the lighthouse? ", 100),
    };
    struct text_pairs pairs = { SLICE_LIT("Who built the lighthouse?"), texts, 1,
                                .deadline_ns = test_deadline_ns() };
    struct model_input each;
    float scores[2];
    assert_int_equal(reranker_score_pairs(shared, &pairs, scores, &each, NULL), SHOAL_OK);
    assert_true(!each.truncated && each.tokens > 600);
    const struct text_bounds bounds[] = { { .tokens_max = 50 }, { .parts_max = 1 } };
    for (size_t i = 0; i < 2; i++) {
        pairs.bounds = bounds[i];
        assert_int_equal(reranker_score_pairs(shared, &pairs, &scores[1], &each, NULL), SHOAL_OK);
        assert_true(scores[1] < scores[0] - 3);
        assert_true(each.truncated && each.tokens <= (i == 0 ? 60 : 512));
    }
    const struct slice answer = SLICE_LIT("The lighthouse was built by Anna Berg.");
    score(texts[1], &answer, 1, &scores[0]);
    score(put_long(room[1], sizeof(room[1]), "When is the train? ", 100), &answer, 1, &scores[1]);
    assert_true(fabsf(scores[0] - scores[1]) > 0.01f); /* The model is lost in such questions. */
}

static void test_a_question_beyond_the_limit_is_refused(void **state)
{
    (void)state;
    static char marks[RERANKER_QUESTION_TOKENS_MAX + 1];
    struct errbuf why = { 0 };
    float found = 0;
    memset(marks, '?', sizeof(marks));
    assert_int_equal(reranker_score(shared, slice_make(marks, sizeof(marks)), &SLICE_LIT("a"), 1,
                                    test_deadline_ns(), &found, NULL, &why),
                     SHOAL_EINVAL);
    assert_non_null(strstr(why.text, "the question has 16385 tokens"));
}

static void test_texts_that_are_too_late_have_no_score(void **state)
{
    (void)state;
    const struct slice texts[] = { SLICE_LIT("Anna built it."), SLICE_LIT("The sea is wide.") };
    float scores[2] = { 0, 0 };
    assert_int_equal(reranker_score(shared, texts[0], texts, 2, 1, scores, NULL, NULL), SHOAL_OK);
    assert_true(isnan(scores[0]) && isnan(scores[1]));
}

static void test_what_is_no_reranker_is_refused(void **state)
{
    (void)state;
    static const char *const kinds[] = { "embedder", "generator", "reader" };
    static struct slice texts[RERANKER_TEXTS_MAX + 1];
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        struct reranker *r = NULL;
        struct errbuf why = { 0 };
        assert_int_equal(open_reranker(kinds[i], &r, &why), SHOAL_EINVAL);
        assert_null(r);
        assert_non_null(strstr(why.text, "ranks no texts"));
    }
    assert_int_equal(reranker_score(shared, texts[0], texts, RERANKER_TEXTS_MAX + 1, UINT64_MAX,
                                    NULL, NULL, NULL),
                     SHOAL_EINVAL);
}

struct caller {
    struct thread thread;
    struct slice text;
    bool answers;
    size_t right; /* of REPEATS */
};

enum { REPEATS = 8 };

static void ask_often(void *arg)
{
    struct caller *c = arg;
    const struct slice texts[] = { c->text, SLICE_LIT("The sea is wide."), c->text };
    for (size_t i = 0; i < REPEATS; i++) {
        float s[3];
        c->right += reranker_score(shared, SLICE_LIT("Who built the house?"), texts, 3,
                                   test_deadline_ns(), s, NULL, NULL) == SHOAL_OK &&
                    s[0] == s[2] && (s[0] > s[1] + 3) == c->answers;
    }
}

static void test_callers_take_turns(void **state)
{
    (void)state;
    struct caller callers[] = {
        { .text = SLICE_LIT("Anna built the house."), .answers = true },
        { .text = SLICE_LIT("The wind is cold."), .answers = false },
        { .text = SLICE_LIT("It was Carl who built the house."), .answers = true },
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
    const struct slice text = SLICE_LIT("Anna built it.");
    enum shoal_err rc = SHOAL_ENOMEM;
    size_t failed = 0;
    for (size_t nth = 0; rc == SHOAL_ENOMEM && nth < TEST_ALLOCS_MAX; nth++, failed++) {
        float found = 0;
        test_heap_fail_at(nth);
        rc = reranker_score(shared, text, &text, 1, test_deadline_ns(), &found, NULL, NULL);
        test_heap_fail_never();
    }
    assert_int_equal(rc, SHOAL_OK);
    assert_true(failed >= 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_scores_agree_with_the_reference),
        cmocka_unit_test(test_each_text_has_its_own_score),
        cmocka_unit_test(test_long_and_strange_texts_are_read),
        cmocka_unit_test(test_the_end_of_a_long_text_or_question_counts),
        cmocka_unit_test(test_a_question_beyond_the_limit_is_refused),
        cmocka_unit_test(test_texts_that_are_too_late_have_no_score),
        cmocka_unit_test(test_what_is_no_reranker_is_refused),
        cmocka_unit_test(test_callers_take_turns),
        cmocka_unit_test(test_each_failed_allocation_is_reported),
    };
    return cmocka_run_group_tests_name("reranker", tests, group_setup, group_teardown);
}
