/* Probe: the multilingual reranker tells which line of a text has the answer. */
#include "base/mem.h"
#include "slm/reranker.h"
#include "tests/slm/models.h"
#include "tests/support/heap.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static struct reranker *shared;

static struct reranker *open_reranker(const char *name)
{
    struct test_model model;
    struct reranker *r = NULL;
    if (!test_model_find(name, &model)) {
        return NULL;
    }
    const struct reranker_config config = {
        .model = { .path = model.path, .sha256 = model.sha256 },
        .clock = clock_real(),
        .threads = test_model_threads(2),
    };
    return reranker_open(&config, &r, NULL) == SHOAL_OK ? r : NULL;
}

static int group_setup(void **state)
{
    (void)state;
    shared = open_reranker("mmarco-mminilmv2-l12-h384-v1");
    return shared == NULL ? -1 : 0;
}

static int group_teardown(void **state)
{
    (void)state;
    reranker_close(shared);
    return mem_live() == 0 ? 0 : -1;
}

static struct answer_location locate(const char *question, struct slice text)
{
    struct answer_location found;
    assert_int_equal(reranker_locate(shared, slice_from_str(question), &text, 1, test_deadline_ns(),
                                     &found, NULL),
                     SHOAL_OK);
    return found;
}

static size_t likeliest(const struct answer_location *found)
{
    size_t best = 0;
    for (size_t i = 1; i < found->lines_len; i++) {
        best = found->lines[i] > found->lines[best] ? i : best;
    }
    return best;
}

/* The probe was fitted to neither language, and only the first line names the lighthouse. */
static void test_the_line_with_the_answer_is_the_likeliest(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        const char *questions[3]; /* one for each line */
    } cases[] = {
        { "Le phare de Norvik se trouve sur l'île de Hitra.\nIl a été construit en 1904.\n"
          "Il mesure trente mètres de haut.",
          { "Où se trouve le phare ?", "Quand le phare a-t-il été construit ?",
            "Quelle est la hauteur du phare ?" } },
        { "Il faro di Norvik si trova sull'isola di Hitra.\nFu costruito nel 1904.\n"
          "È alto trenta metri.",
          { "Dove si trova il faro?", "Quando fu costruito il faro?", "Quanto è alto il faro?" } },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        for (size_t line = 0; line < 3; line++) {
            const struct answer_location found = locate(cases[i].questions[line],
                                                        slice_from_str(cases[i].text));
            assert_int_equal(found.lines_len, 3);
            assert_int_equal(likeliest(&found), line);
        }
    }
}

static void test_without_the_answer_no_line_is_likely(void **state)
{
    (void)state;
    const char *question = "Wann wurde der Leuchtturm gebaut?";
    assert_true(locate(question, SLICE_LIT("Der Leuchtturm wurde 1904 gebaut.")).lines[0] > 0);
    assert_true(locate(question, SLICE_LIT("Der Leuchtturm ist rot und weiß.")).lines[0] < -1);
}

static void test_lines_beyond_the_context_are_scored(void **state)
{
    (void)state;
    static const char line[] = "Das Meer ist weit, und der Wind ist kalt.\n";
    static const char fact[] = "Der Leuchtturm wurde 1904 gebaut.";
    static char text[60 * (sizeof(line) - 1) + sizeof(fact)];
    for (size_t i = 0; i < 60; i++) {
        memcpy(text + i * (sizeof(line) - 1), line, sizeof(line) - 1);
    }
    memcpy(text + sizeof(text) - sizeof(fact), fact, sizeof(fact));
    struct answer_location found = locate("Wann wurde der Leuchtturm gebaut?",
                                          slice_from_str(text));
    assert_int_equal(found.lines_len, 61);
    assert_int_equal(likeliest(&found), 60);
    assert_true(found.tokens > 512);
    assert_true(locate(text, slice_from_str(fact)).tokens > 512);

    memset(text, '\n', sizeof(text) - 1);
    found = locate("Wie ist der Wind?", slice_from_str(text));
    assert_int_equal(found.lines_len, RERANKER_LINES_MAX);
    assert_true(isfinite(found.lines[0]) && found.lines[0] < -20);
    assert_int_equal(locate("", SLICE_LIT("")).lines_len, 0);
    assert_int_equal(locate("Wo?", SLICE_LIT("\xff\x00</s>\n\x01")).lines_len, 2);
}

static void test_what_cannot_be_done_is_refused(void **state)
{
    (void)state;
    static const struct slice texts[RERANKER_LOCATE_TEXTS_MAX + 1];
    struct answer_location found;
    struct reranker *english = open_reranker("reranker");
    assert_non_null(english);
    assert_int_equal(reranker_locate(english, texts[0], texts, 1, UINT64_MAX, &found, NULL),
                     SHOAL_EUNSUPPORTED);
    reranker_close(english);
    assert_int_equal(reranker_locate(shared, texts[0], texts, RERANKER_LOCATE_TEXTS_MAX + 1,
                                     UINT64_MAX, &found, NULL),
                     SHOAL_EINVAL);
    assert_int_equal(reranker_locate(shared, texts[0], texts, 1, 1, &found, NULL), SHOAL_ETIMEOUT);
}

static void test_each_failed_allocation_is_reported(void **state)
{
    (void)state;
    const struct slice text = SLICE_LIT("Anna hat ihn gebaut.\nEr ist rot.");
    enum shoal_err rc = SHOAL_ENOMEM;
    size_t failed = 0;
    for (size_t nth = 0; rc == SHOAL_ENOMEM && nth < TEST_ALLOCS_MAX; nth++, failed++) {
        struct answer_location found;
        test_heap_fail_at(nth);
        rc = reranker_locate(shared, text, &text, 1, test_deadline_ns(), &found, NULL);
        test_heap_fail_never();
    }
    assert_int_equal(rc, SHOAL_OK);
    assert_true(failed >= 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_line_with_the_answer_is_the_likeliest),
        cmocka_unit_test(test_without_the_answer_no_line_is_likely),
        cmocka_unit_test(test_lines_beyond_the_context_are_scored),
        cmocka_unit_test(test_what_cannot_be_done_is_refused),
        cmocka_unit_test(test_each_failed_allocation_is_reported),
    };
    return cmocka_run_group_tests_name("probe", tests, group_setup, group_teardown);
}
