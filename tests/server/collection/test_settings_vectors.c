/* Settings with one vector more or fewer, and the numbers that vectors keep. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/collection/collection_change.h"
#include "server/collection/resolve.h"
#include "server/front/qdrant/settings.h"
#include "server/front/qdrant/settings_tables.h"

#include <string.h>

static struct json_doc *parse(const char *text)
{
    struct json_doc *doc = NULL;
    assert_int_equal(json_parse(slice_from_str(text), &doc, NULL), SHOAL_OK);
    return doc;
}

/* `config` NULL: it is taken away. */
static enum shoal_err change(const char *given, const char *name, const char *config,
                             struct buf *out, struct errbuf *why)
{
    struct json_doc *old = parse(given);
    struct json_doc *new = parse(config == NULL ? "{}" : config);
    struct rest_vector v = { .name = slice_from_str(name), .body = json_root(new) };
    struct collection_settings s;
    struct json_writer w;
    struct arena arena;
    arena_init(&arena, SETTINGS_ARENA_MAX);
    assert_int_equal(rest_settings_read(json_root(old), &arena, &s, why), SHOAL_OK);
    const enum shoal_err rc = config == NULL ? rest_drop_vector(&v.name, &s, &arena, why)
                                             : rest_add_vector(&v, &s, &arena, why);
    json_writer_init(&w, out);
    json_put_record(&w, &rest_settings_table, &s);
    json_free(old);
    json_free(new);
    arena_release(&arena);
    return rc;
}

static void assert_gives(const char *given, const char *name, const char *config,
                         const char *wanted)
{
    struct buf out;
    struct errbuf why = { 0 };
    buf_init(&out, 1u << 16);
    if (change(given, name, config, &out, &why) != SHOAL_OK) {
        fail_msg("%s + %s: %s", given, name, why.text);
    }
    assert_string_equal(buf_cstr(&out), wanted);
    buf_release(&out);
}

#define ONE "{\"size\":4,\"distance\":\"Dot\"}"
#define TWO "{\"size\":2,\"distance\":\"Cosine\"}"

static void test_a_vector_joins_those_that_are_there(void **state)
{
    (void)state;
    assert_gives("{\"vectors\":{\"a\":" ONE "}}", "b", "{\"dense\":" TWO "}",
                 "{\"vectors\":{\"a\":" ONE ",\"b\":" TWO "}}");
    assert_gives("{\"vectors\":" ONE ",\"shard_number\":2}", "b", "{\"dense\":" TWO "}",
                 "{\"vectors\":{\"\":" ONE ",\"b\":" TWO "},\"shard_number\":2}");
    assert_gives("{\"vectors\":{}}", "s", "{\"sparse\":{\"modifier\":\"idf\"}}",
                 "{\"vectors\":{},\"sparse_vectors\":{\"s\":{\"modifier\":\"idf\"}}}");
    assert_gives("{\"sparse_vectors\":{\"s\":{}}}", "t", "{\"sparse\":{\"datatype\":\"float32\"}}",
                 "{\"sparse_vectors\":{\"s\":{},\"t\":{\"index\":{\"datatype\":\"float32\"}}}}");
    assert_gives("{\"vectors\":{\"a\":" ONE "}}", "a", "{\"dense\":" ONE "}",
                 "{\"vectors\":{\"a\":" ONE "}}"); /* it is there */
}

static void test_the_vector_and_the_name_of_an_embedder_stand_first(void **state)
{
    struct json_doc *body = parse("{\"shard_number\":2,\"embedder\":\"\",\"metadata\":null}");
    struct collection_settings s;
    struct json_writer w;
    struct arena arena;
    struct buf out;
    (void)state;
    arena_init(&arena, SETTINGS_ARENA_MAX);
    buf_init(&out, 1u << 16);
    json_writer_init(&w, &out);
    assert_int_equal(rest_settings_read_for_embedder(json_root(body), "m", 2, &arena, &s, NULL),
                     SHOAL_OK);
    json_put_record(&w, &rest_settings_table, &s);
    assert_string_equal(buf_cstr(&out),
                        "{\"vectors\":" TWO
                        ",\"embedder\":\"m\",\"shard_number\":2,\"metadata\":null}");
    buf_release(&out);
    arena_release(&arena);
    json_free(body);
}

static void test_a_vector_is_taken_away(void **state)
{
    (void)state;
    assert_gives("{\"vectors\":{\"a\":" ONE ",\"b\":" TWO "}}", "a", NULL,
                 "{\"vectors\":{\"b\":" TWO "}}");
    assert_gives("{\"vectors\":" ONE "}", "", NULL, "{\"vectors\":{}}");
    assert_gives("{\"vectors\":" ONE "}", "b", NULL, "{\"vectors\":" ONE "}");
    assert_gives("{\"sparse_vectors\":{\"s\":{}}}", "s", NULL, "{\"sparse_vectors\":{}}");
}

static void test_what_is_no_vector_is_refused(void **state)
{
    (void)state;
    static const struct {
        const char *name, *config;
        enum shoal_err rc;
        const char *says;
    } cases[] = {
        { "b", "{}", SHOAL_EINVAL, "dense" },
        { "b", "5", SHOAL_EINVAL, "an object" },
        { "b", "{\"dense\":{\"distance\":\"Dot\"}}", SHOAL_EINVAL, "size" },
        { "b", "{\"dense\":{\"size\":0,\"distance\":\"Dot\"}}", SHOAL_EVALIDATION, "size" },
        { "a", "{\"dense\":" TWO "}", SHOAL_EINVAL, "already exists with a different" },
        { "a", "{\"sparse\":{}}", SHOAL_EINVAL, "already exists with a different" },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct buf out;
        struct errbuf why = { 0 };
        buf_init(&out, 1u << 16);
        assert_int_equal(
            change("{\"vectors\":{\"a\":" ONE "}}", cases[i].name, cases[i].config, &out, &why),
            cases[i].rc);
        if (strstr(why.text, cases[i].says) == NULL) {
            fail_msg("\"%s\" without \"%s\"", why.text, cases[i].says);
        }
        buf_release(&out);
    }
}

/* --- numbers ---------------------------------------------------------------------------------- */

static struct catalog_create number(const struct schema *now, const char *body)
{
    struct catalog_create c;
    struct collection_settings s;
    struct arena arena;
    struct errbuf why = { 0 };
    struct json_doc *doc = parse(body);
    arena_init(&arena, SETTINGS_ARENA_MAX);
    assert_int_equal(rest_settings_read(json_root(doc), &arena, &s, &why), SHOAL_OK);
    assert_int_equal(settings_resolve(&s, &c, NULL, &why), SHOAL_OK);
    if (collection_number_spaces(now, &c, &why) != SHOAL_OK) {
        fail_msg("%s", why.text);
    }
    json_free(doc);
    arena_release(&arena);
    return c;
}

static uint32_t number_of(const struct schema *s, const char *name)
{
    uint32_t n = UINT32_MAX;
    assert_true(schema_find(s, slice_from_str(name), &n));
    return n;
}

static void test_numbers_stay_what_they_stand_for(void **state)
{
    (void)state;
    const struct schema none = { .spaces_len = 0 };
    const struct schema s1 = number(&none, "{\"vectors\":{\"a\":" ONE ",\"b\":" TWO "}}").schema;
    assert_int_equal(s1.version, 1);
    const struct schema s2 = number(&s1, "{\"vectors\":{\"c\":" ONE ",\"b\":" TWO "}}").schema;
    assert_int_equal(s2.version, 2);
    assert_true(space_is_gone(&s2.spaces[number_of(&s1, "a")]));
    assert_int_equal(number_of(&s2, "b"), number_of(&s1, "b"));
    assert_int_equal(number_of(&s2, "c"), 2);
    /* As it was, it gets its number again; of another size, a new one. */
    const char *const all = "{\"vectors\":{\"a\":" ONE ",\"b\":" TWO ",\"c\":" ONE "}}";
    const struct schema again = number(&s2, all).schema;
    assert_int_equal(number_of(&again, "a"), number_of(&s1, "a"));
    const char *const other = "{\"vectors\":{\"a\":" TWO ",\"b\":" TWO ",\"c\":" ONE "}}";
    const struct schema differs = number(&s2, other).schema;
    assert_int_equal(number_of(&differs, "a"), 3);
    /* Nothing changes: the same version. */
    const struct schema s3 = number(&s2, "{\"vectors\":{\"b\":" TWO ",\"c\":" ONE "}}").schema;
    assert_int_equal(s3.version, 2);
    assert_true(schema_equal(&s2, &s3));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_vector_joins_those_that_are_there),
        cmocka_unit_test(test_the_vector_and_the_name_of_an_embedder_stand_first),
        cmocka_unit_test(test_a_vector_is_taken_away),
        cmocka_unit_test(test_what_is_no_vector_is_refused),
        cmocka_unit_test(test_numbers_stay_what_they_stand_for),
    };
    return cmocka_run_group_tests_name("settings of vectors", tests, NULL, NULL);
}
