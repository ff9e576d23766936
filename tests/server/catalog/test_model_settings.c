/* The stored form of the settings that say how a collection uses models. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/catalog/migrate/catalog_migrate.h"
#include "server/catalog/settings.h"
#include "server/front/qdrant/settings.h"

#include <string.h>

#define STORED(members) "{\"version\":4,\"given\":{" members "}}"

static void parse(const char *text, struct arena *arena, struct collection_settings *out)
{
    arena_init(arena, SETTINGS_ARENA_MAX);
    assert_int_equal(settings_parse(slice_from_str(text), arena, out, NULL), SHOAL_OK);
}

static void assert_stored(const struct collection_settings *s, const char *expected)
{
    struct buf text;
    buf_init(&text, SETTINGS_TEXT_MAX);
    assert_int_equal(settings_print(s, &text), SHOAL_OK);
    assert_int_equal(text.len, strlen(expected));
    assert_memory_equal(text.data, expected, text.len);
    buf_release(&text);
}

static void test_settings_of_an_earlier_version_are_written_in_the_present_one(void **state)
{
    const char *text = STORED("\"embedder\":\"e\"");
    struct arena arena;
    struct collection_settings s;
    (void)state;
    parse("{\"version\":1,\"given\":{\"embedder\":\"e\"}}", &arena, &s);
    assert_false(s.local_only);
    assert_null(s.embedder_config);
    assert_stored(&s, text);
    arena_release(&arena);
}

/* Earlier versions keep only those unknown members that have the mark. */
static void test_new_members_are_stored_with_the_mark(void **state)
{
    const char *body = "{\"local_only\":true,\"embedder_config\":{\"query_prefix\":\"\"}}";
    struct json_doc *doc = NULL;
    struct arena arena;
    struct collection_settings s;
    (void)state;
    arena_init(&arena, SETTINGS_ARENA_MAX);
    assert_int_equal(json_parse(slice_from_str(body), &doc, NULL), SHOAL_OK);
    assert_int_equal(rest_settings_read(json_root(doc), &arena, &s, NULL), SHOAL_OK);
    const size_t members[] = { offsetof(struct embedder_settings, query_prefix),
                               offsetof(struct embedder_settings, passage_prefix) };
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(settings_default_embedder_text(&s, members[i], SLICE_LIT("p: "), &arena),
                         SHOAL_OK);
    }
    assert_stored(&s, STORED("\"?local_only\":true,\"?embedder_config\":{\"query_prefix\":\"\","
                             "\"passage_prefix\":\"p: \"}"));
    json_free(doc);
    arena_release(&arena);
}

static void test_any_chunk_words_that_an_earlier_version_kept_opens(void **state)
{
    const char *const texts[] = { STORED("\"?chunk_words\":60"), STORED("\"?chunk_words\":\"x\""),
                                  STORED("\"?chunk_words\":3") };
    (void)state;
    for (size_t i = 0; i < 3; i++) {
        struct arena arena;
        struct collection_settings s;
        parse(texts[i], &arena, &s);
        assert_int_equal(s.chunk_words, i == 0 ? 60 : 150);
        arena_release(&arena);
    }
}

static void test_any_local_only_that_an_earlier_version_kept_opens(void **state)
{
    struct json_doc *doc = NULL;
    struct arena arena;
    struct collection_settings s;
    (void)state;
    parse(STORED("\"?local_only\":\"yes\""), &arena, &s);
    assert_true(s.local_only);
    assert_int_equal(json_parse(SLICE_LIT("{\"local_only\":1}"), &doc, NULL), SHOAL_OK);
    assert_int_equal(settings_parse_earlier(json_root(doc), &arena, &s, NULL), SHOAL_OK);
    assert_true(s.local_only);
    assert_int_equal(rest_settings_read(json_root(doc), &arena, &s, NULL), SHOAL_EINVAL);
    json_free(doc);
    arena_release(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_settings_of_an_earlier_version_are_written_in_the_present_one),
        cmocka_unit_test(test_new_members_are_stored_with_the_mark),
        cmocka_unit_test(test_any_local_only_that_an_earlier_version_kept_opens),
        cmocka_unit_test(test_any_chunk_words_that_an_earlier_version_kept_opens),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
