/* Records: read in one form, kept in another, changed, and shown as they were given. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json/json_record.h"

#include <string.h>

struct leaf {
    struct json_record given;
    bool flag;
};

struct tree {
    struct json_record given;
    uint64_t count;
    struct json_number share;
    unsigned word;
    struct slice text;
    struct leaf *leaf;
    struct json_record *free;
};

static const char *const their_words[] = { "few", "many" };
static const char *const our_words[] = { "1", "2" };
static const struct json_words theirs = JSON_WORDS(their_words, "\"few\" or \"many\"");
static const struct json_words ours = JSON_WORDS(our_words, "a number");

static const struct json_key their_leaf_keys[] = { { JSON_KEEP_BOOL("on", struct leaf, flag) } };
static const struct json_key our_leaf_keys[] = { { JSON_KEEP_BOOL("flag", struct leaf, flag) } };
static const struct json_table their_leaf = { JSON_TABLE(struct leaf, their_leaf_keys) };
static const struct json_table our_leaf = { JSON_TABLE(struct leaf, our_leaf_keys),
                                            .marked = true };

static const struct json_key their_keys[] = {
    { JSON_KEEP_U64("n", struct tree, count, 1, 9) },
    { JSON_KEEP_U64("number", struct tree, count, 1, 9) },
    { JSON_KEEP_NUMBER("part", struct tree, share) },
    { JSON_KEEP_WORD("how", struct tree, word, theirs) },
    { JSON_KEEP_TEXT("name", struct tree, text) },
    { JSON_KEEP_RECORD(struct leaf, "leaf", struct tree, leaf, their_leaf) },
    { JSON_KEEP_OBJECT("any", struct tree, free) },
    { JSON_BY("seen", json_take_seen) },
};
static const struct json_key our_keys[] = {
    { JSON_KEEP_COUNT("count", struct tree, count) },
    { JSON_KEEP_NUMBER("share", struct tree, share) },
    { JSON_KEEP_WORD("word", struct tree, word, ours) },
    { JSON_KEEP_TEXT("text", struct tree, text) },
    { JSON_KEEP_RECORD(struct leaf, "leaf", struct tree, leaf, our_leaf) },
    { JSON_KEEP_OBJECT("free", struct tree, free) },
};
static const struct json_table their_tree = { JSON_TABLE(struct tree, their_keys) };
static const struct json_table our_tree = { JSON_TABLE(struct tree, our_keys), .marked = true };

static struct arena arena;

static int setup(void **state)
{
    (void)state;
    arena_init(&arena, 1u << 20);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    arena_release(&arena);
    return 0;
}

static struct tree read_tree(const struct json_table *t, const char *text)
{
    struct tree out = { .count = 0 };
    struct json_doc *doc = NULL;
    struct errbuf why = { 0 };
    struct json_reader r = { .arena = &arena, .why = &why, .manner = JSON_OF_SETTINGS };
    assert_int_equal(json_parse(slice_from_str(text), &doc, &why), SHOAL_OK);
    if (json_read_record(&r, json_root(doc), t, &out) != SHOAL_OK) {
        fail_msg("%s: %s", text, why.text);
    }
    json_free(doc);
    return out;
}

static void assert_shows(const struct json_table *t, const struct tree *tree, const char *wanted)
{
    struct buf text;
    struct json_writer w;
    buf_init(&text, 1u << 16);
    json_writer_init(&w, &text);
    json_put_record(&w, t, tree);
    assert_string_equal(buf_cstr(&text), wanted);
    buf_release(&text);
}

static void test_a_record_shows_what_was_given(void **state)
{
    (void)state;
    static const char *const texts[] = {
        "{}",
        "{\"n\":5}",
        "{\"how\":\"many\",\"part\":1,\"n\":1}",
        "{\"part\":1.0,\"name\":\"\\u0001\",\"leaf\":{\"on\":false}}",
        "{\"part\":18446744073709551615}",
        "{\"part\":-3,\"leaf\":null,\"zzz\":[1,null],\"n\":null}",
        "{\"count\":{\"flag\":1},\"leaf\":{\"flag\":2,\"on\":true}}", /* ours are none of theirs */
        "{\"any\":{\"b\":1,\"a\":null,\"?\":{\"c\":2.50}}}",
    };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        const struct tree tree = read_tree(&their_tree, texts[i]);
        struct buf kept;
        struct json_writer w;
        buf_init(&kept, 1u << 16);
        json_writer_init(&w, &kept);
        json_put_record(&w, &our_tree, &tree);
        const struct tree again = read_tree(&our_tree, buf_cstr(&kept));
        const char *wanted = i == 7 ? "{\"any\":{\"b\":1,\"a\":null,\"?\":{\"c\":2.5}}}" : texts[i];
        assert_shows(&their_tree, &tree, wanted);
        assert_shows(&their_tree, &again, wanted);
        buf_release(&kept);
    }
}

static void test_each_form_has_its_own_names(void **state)
{
    (void)state;
    const struct tree tree = read_tree(&their_tree, "{\"number\":3,\"how\":\"few\",\"seen\":1,"
                                                    "\"leaf\":{\"on\":true,\"x\":1},\"y\":2}");
    assert_shows(&our_tree, &tree,
                 "{\"count\":3,\"word\":\"1\",\"leaf\":{\"flag\":true,\"?x\":1},\"?y\":2}");
    assert_shows(&their_tree, &tree,
                 "{\"n\":3,\"how\":\"few\",\"leaf\":{\"on\":true,\"x\":1},\"y\":2}");
    /* What a later version of our form has is passed over. */
    const struct tree later = read_tree(&our_tree, "{\"count\":3,\"later\":1}");
    assert_shows(&our_tree, &later, "{\"count\":3}");
}

static void test_of_a_member_that_comes_twice_the_last_value_counts(void **state)
{
    (void)state;
    const struct tree tree = read_tree(&their_tree, "{\"n\":1,\"part\":2,\"number\":3,\"n\":null}");
    assert_int_equal(tree.count, 3);
    assert_shows(&their_tree, &tree, "{\"n\":3,\"part\":2}");
}

static void test_changes_take_the_places_of_what_was_given(void **state)
{
    (void)state;
    struct tree tree = read_tree(&their_tree, "{\"n\":1,\"part\":null,\"how\":\"few\",\"z\":1}");
    const struct tree changes = read_tree(
        &their_tree, "{\"name\":\"new\",\"z\":2,\"how\":null,\"part\":0.5,\"n\":2,\"y\":3}");
    assert_int_equal(json_record_change(&their_tree, &tree, &changes, false, &arena), SHOAL_OK);
    assert_shows(&their_tree, &tree,
                 "{\"n\":2,\"part\":0.5,\"how\":\"few\",\"z\":2,\"name\":\"new\",\"y\":3}");
    assert_int_equal(json_record_change(&their_tree, &tree, &changes, true, &arena), SHOAL_OK);
    assert_shows(&their_tree, &tree, "{\"n\":2,\"part\":0.5,\"z\":2,\"name\":\"new\",\"y\":3}");
    assert_false(json_record_has(&tree, offsetof(struct tree, word)));
    json_record_drop(&their_tree, &tree, offsetof(struct tree, count));
    assert_int_equal(tree.count, 0);
    assert_null(json_record_find(&their_tree, &tree, "n"));
    assert_non_null(json_record_find(&their_tree, &tree, "name"));
}

static void test_what_does_not_fit_is_refused(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        const char *says;
    } cases[] = {
        { "{\"n\":0}", "n: value 0 invalid, must be from 1 to 9" },
        { "{\"part\":\"1\"}", "part: must be a number" },
        { "{\"how\":\"1\"}", "how: must be \"few\" or \"many\"" },
        { "{\"name\":1}", "name: must be a string" },
        { "{\"leaf\":[]}", "leaf: must be an object" },
        { "{\"leaf\":{\"on\":1}}", "leaf: on: must be true or false" },
        { "{\"any\":1}", "any: must be an object" },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct tree out = { .count = 0 };
        struct json_doc *doc = NULL;
        struct errbuf why = { 0 };
        struct json_reader r = { .arena = &arena, .why = &why, .manner = JSON_OF_SETTINGS };
        assert_int_equal(json_parse(slice_from_str(cases[i].text), &doc, &why), SHOAL_OK);
        assert_int_not_equal(json_read_record(&r, json_root(doc), &their_tree, &out), SHOAL_OK);
        assert_string_equal(why.text, cases[i].says);
        json_free(doc);
    }
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_a_record_shows_what_was_given),
        CASE(test_each_form_has_its_own_names),
        CASE(test_of_a_member_that_comes_twice_the_last_value_counts),
        CASE(test_changes_take_the_places_of_what_was_given),
        CASE(test_what_does_not_fit_is_refused),
    };
#undef CASE
    return cmocka_run_group_tests_name("json record", tests, NULL, NULL);
}
