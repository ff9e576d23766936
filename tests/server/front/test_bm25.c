/* Sparse vectors made of texts. */
#include "server/front/qdrant/bm25.h"

#include "index/sparse/sparse.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define ARENA_MAX (1u << 20)
#define LEN(array) (sizeof(array) / sizeof((array)[0]))

struct fixture {
    struct arena arena;
    struct errbuf why;
    struct sparse_vector made;
};

static int setup(void **state)
{
    static struct fixture f;
    f = (struct fixture){ 0 };
    arena_init(&f.arena, ARENA_MAX);
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    arena_release(&f->arena);
    return 0;
}

static enum shoal_err make(struct fixture *f, const char *options, const char *text, bool query)
{
    struct json_doc *doc = NULL;
    struct json_value root = { 0 };
    struct bm25 m;
    const float *words = NULL;
    uint32_t len = 0;
    err_clear(&f->why);
    if (options != NULL) {
        assert_int_equal(json_parse(slice_from_str(options), &doc, &f->why), SHOAL_OK);
        root = json_root(doc);
    }
    enum shoal_err rc = bm25_init(&m, options == NULL ? NULL : &root, &f->arena, &f->why);
    if (rc == SHOAL_OK) {
        rc = bm25_vector(&m, slice_from_str(text), query, &f->arena, &words, &len, &f->why);
    }
    if (rc == SHOAL_OK) {
        f->made = sparse_of_words(words, len);
        assert_int_equal(
            sparse_check(f->made.indices, f->made.len, f->made.values, f->made.len, NULL, &f->why),
            SHOAL_OK);
    }
    json_free(doc);
    return rc;
}

/* As the reference implementation of MurmurHash3 gives them. */
static void test_an_index_is_the_hash_of_a_token_without_its_sign(void **state)
{
    static const struct {
        const char *text;
        uint32_t index;
    } words[] = { { "foo", 156908512 },          { "hello", 613153351 },
                  { "a", 1009084850 },           { "test", 1167338989 },
                  { "na\xc3\xafve", 992511445 }, { "information", 1061511187 } };
    struct fixture *f = *state;
    for (size_t i = 0; i < LEN(words); i++) {
        assert_int_equal(make(f, "{\"language\":\"none\"}", words[i].text, true), SHOAL_OK);
        assert_int_equal(f->made.len, 1);
        assert_int_equal(f->made.indices[0], words[i].index);
        assert_float_equal(f->made.values[0], 1, 0);
    }
}

static void test_words_meet_by_their_stems(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(make(f, NULL, "The Runners are RUNNING to the shop", false), SHOAL_OK);
    assert_int_equal(f->made.len, 3); /* runner, run, shop */
    const struct sparse_vector document = f->made;
    float score = 0;
    assert_int_equal(make(f, NULL, "who runs?", true), SHOAL_OK);
    assert_int_equal(f->made.len, 1);
    assert_true(sparse_dot(&document, &f->made, &score));
    assert_int_equal(make(f, NULL, "the and of", true), SHOAL_OK);
    assert_int_equal(f->made.len, 0);
    assert_int_equal(make(f, "{\"language\":\"german\"}", "H\xc3\xa4user", true), SHOAL_OK);
    assert_int_equal(f->made.len, 1);
}

static void test_languages_without_stems_have_stop_words(void **state)
{
    static const struct {
        const char *language, *text; /* one stop word, and two forms of another word */
    } cases[] = {
        { "azerbaijani", "və kitab kitablar" },
        { "bengali", "এবং বই বইগুলি" },
        { "chinese", "的 書 書籍" },
        { "hebrew", "את ספר ספרים" },
        { "hinglish", "aur kitab kitabein" },
        { "japanese", "ます 本 本屋" },
        { "kazakh", "жоқ кітап кітаптар" },
        { "slovene", "in knjiga knjige" },
        { "tajik", "ва китоб китобҳо" },
    };
    struct fixture *f = *state;
    char options[64];
    for (size_t i = 0; i < LEN(cases); i++) {
        (void)snprintf(options, sizeof(options), "{\"language\":\"%s\"}", cases[i].language);
        assert_int_equal(make(f, options, cases[i].text, false), SHOAL_OK);
        assert_int_equal(f->made.len, 2);
    }
}

/* Twice one word and once another, of a text of three. */
static void test_values_follow_the_formula(void **state)
{
    struct fixture *f = *state;
    const struct {
        const char *options;
        double k, b, avg_len;
    } cases[] = { { NULL, 1.2, 0.75, 256 },
                  { "{\"k\":2,\"b\":0.5,\"avg_len\":4}", 2, 0.5, 4 },
                  { "{\"k\":0,\"b\":0}", 0, 0, 256 } };
    for (size_t i = 0; i < LEN(cases); i++) {
        assert_int_equal(make(f, cases[i].options, "fish fish boat", false), SHOAL_OK);
        assert_int_equal(f->made.len, 2);
        const double k = cases[i].k;
        const double length = 1 - cases[i].b + cases[i].b * 3 / cases[i].avg_len;
        const double sum = 2 * (k + 1) / (2 + k * length) + (k + 1) / (1 + k * length);
        assert_float_equal(f->made.values[0] + f->made.values[1], sum, 1e-5);
        assert_true(k == 0 || f->made.values[0] != f->made.values[1]);
    }
    assert_int_equal(make(f, NULL, "", false), SHOAL_OK);
    assert_int_equal(f->made.len, 0);
}

static void test_bad_options_are_refused(void **state)
{
    static const struct {
        const char *options;
        enum shoal_err rc;
    } cases[] = {
        { "{\"k\":\"x\"}", SHOAL_EPARSE },
        { "{\"k\":-1}", SHOAL_EVALIDATION },
        { "{\"avg_len\":0}", SHOAL_EVALIDATION },
        { "{\"b\":1e300}", SHOAL_EVALIDATION },
        { "{\"language\":7}", SHOAL_EPARSE },
        { "{\"language\":\"klingon\"}", SHOAL_EVALIDATION },
        { "{\"tokenizer\":\"x\"}", SHOAL_EPARSE },
        { "{\"weights\":1}", SHOAL_EPARSE },
    };
    struct fixture *f = *state;
    for (size_t i = 0; i < LEN(cases); i++) {
        assert_int_equal(make(f, cases[i].options, "x", false), cases[i].rc);
        assert_true(f->why.text[0] != '\0');
    }
    assert_int_equal(make(f, "{\"k\":null,\"language\":null,\"lowercase\":false}", "X", true),
                     SHOAL_OK);
}

static void test_a_full_arena_is_an_error(void **state)
{
    struct fixture *f = *state;
    for (size_t max = 64; max < 16384; max *= 2) {
        arena_release(&f->arena);
        arena_init(&f->arena, max);
        enum shoal_err rc = make(f, NULL, "one fish two fish red fish blue fish", false);
        assert_true(rc == SHOAL_OK || rc == SHOAL_ENOMEM);
        assert_true(max > 256 || rc == SHOAL_ENOMEM);
    }
}

static void test_the_model_goes_by_its_name_in_any_case(void **state)
{
    (void)state;
    assert_true(bm25_is_model(SLICE_LIT("Qdrant/BM25")));
    assert_false(bm25_is_model(SLICE_LIT("qdrant/bm2")));
    assert_false(bm25_is_model(SLICE_LIT("")));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_an_index_is_the_hash_of_a_token_without_its_sign),
        TEST(test_words_meet_by_their_stems),
        TEST(test_languages_without_stems_have_stop_words),
        TEST(test_values_follow_the_formula),
        TEST(test_bad_options_are_refused),
        TEST(test_a_full_arena_is_an_error),
        TEST(test_the_model_goes_by_its_name_in_any_case),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
