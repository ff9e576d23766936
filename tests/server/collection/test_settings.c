/* Settings merged with a request that changes some of them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/collection/resolve.h"
#include "server/front/qdrant/settings.h"
#include "server/front/qdrant/settings_tables.h"
#include "tests/support/heap.h"

#include <string.h>

static size_t live_before;

static int setup(void **state)
{
    (void)state;
    live_before = test_heap_live();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    return test_heap_live() == live_before ? 0 : -1;
}

/* Reads both, changes the first by the second, and prints it in the form that it was read in. On
 * the way it is kept in the catalog's own form. */
static enum shoal_err patch(const char *given, const char *change, struct buf *out,
                            struct errbuf *why)
{
    struct json_doc *old = NULL;
    struct json_doc *new = NULL;
    struct collection_settings s;
    struct collection_settings kept;
    struct collection_settings changes;
    struct json_writer w;
    struct arena arena;
    struct buf text;
    arena_init(&arena, SETTINGS_ARENA_MAX);
    buf_init(&text, SETTINGS_TEXT_MAX);
    enum shoal_err rc = json_parse(slice_from_str(given), &old, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = json_parse(slice_from_str(change), &new, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = rest_settings_read(json_root(old), &arena, &s, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = settings_print(&s, &text);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = settings_parse(buf_slice(&text), &arena, &kept, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = rest_settings_read_changes(json_root(new), &kept, &arena, &changes, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = settings_change(&kept, &changes, &arena, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    json_writer_init(&w, out);
    json_put_record(&w, &rest_settings_table, &kept);
    rc = out->failed;
done:
    json_free(old);
    json_free(new);
    buf_release(&text);
    arena_release(&arena);
    return rc;
}

static void assert_gives(const char *given, const char *change, const char *wanted)
{
    struct buf out;
    struct errbuf why = { 0 };
    buf_init(&out, 1u << 16);
    if (patch(given, change, &out, &why) != SHOAL_OK) {
        fail_msg("%s + %s: %s", given, change, why.text);
    }
    assert_string_equal(buf_cstr(&out), wanted);
    buf_release(&out);
}

static void assert_refused(const char *given, const char *change, enum shoal_err rc,
                           const char *text)
{
    struct buf out;
    struct errbuf why = { 0 };
    buf_init(&out, 1u << 16);
    assert_int_equal(patch(given, change, &out, &why), rc);
    if (strstr(why.text, text) == NULL) {
        fail_msg("%s: \"%s\" without \"%s\"", change, why.text, text);
    }
    buf_release(&out);
}

#define V "\"vectors\":{\"size\":4,\"distance\":\"Dot\"}"
#define NAMED                                                                                      \
    "\"vectors\":{\"a\":{\"size\":4,\"distance\":\"Dot\"},\"b\":{\"size\":2,\"distance\":\"Dot\"}" \
    "}"

static void test_objects_are_merged_key_by_key(void **state)
{
    (void)state;
    assert_gives("{" V "}", "{}", "{" V "}");
    assert_gives("{" V "}", "{\"hnsw_config\":{\"m\":8}}", "{" V ",\"hnsw_config\":{\"m\":8}}");
    assert_gives("{" V ",\"hnsw_config\":{\"m\":8,\"on_disk\":true}}",
                 "{\"hnsw_config\":{\"m\":null,\"ef_construct\":50,\"on_disk\":false}}",
                 "{" V ",\"hnsw_config\":{\"m\":8,\"on_disk\":false,\"ef_construct\":50}}");
    assert_gives("{" V ",\"optimizer_config\":{\"indexing_threshold\":1}}",
                 "{\"optimizers_config\":{\"flush_interval_sec\":2}}",
                 "{" V
                 ",\"optimizers_config\":{\"indexing_threshold\":1,\"flush_interval_sec\":2}}");
    assert_gives("{" V ",\"strict_mode_config\":{\"enabled\":true,\"max_query_limit\":5}}",
                 "{\"strict_mode_config\":{\"enabled\":false}}",
                 "{" V ",\"strict_mode_config\":{\"enabled\":false,\"max_query_limit\":5}}");
}

static void test_a_null_takes_metadata_and_own_settings_out(void **state)
{
    (void)state;
    assert_gives("{" V ",\"metadata\":{\"a\":1,\"b\":2}}",
                 "{\"metadata\":{\"a\":null,\"b\":3,\"c\":{\"d\":null}}}",
                 "{" V ",\"metadata\":{\"b\":3,\"c\":{\"d\":null}}}");
    assert_gives("{" V ",\"shoal\":{\"index\":\"flat\",\"ef\":5}}", "{\"shoal\":{\"index\":null}}",
                 "{" V ",\"shoal\":{\"ef\":5}}");
    assert_gives("{" V ",\"metadata\":null}", "{\"metadata\":{\"a\":1}}",
                 "{" V ",\"metadata\":{\"a\":1}}");
}

static void test_params_stand_at_the_top(void **state)
{
    (void)state;
    assert_gives("{" V ",\"on_disk_payload\":true}",
                 "{\"params\":{\"on_disk_payload\":false,\"replication_factor\":1}}",
                 "{" V ",\"on_disk_payload\":false,\"replication_factor\":1}");
    assert_refused("{" V "}", "{\"params\":{\"shard_number\":3}}", SHOAL_EINVAL,
                   "params: unknown key \"shard_number\"");
    assert_refused("{" V "}", "{\"params\":3}", SHOAL_EINVAL, "params: must be an object");
    assert_refused("{" V "}", "{\"on_disk_payload\":true}", SHOAL_EINVAL, "unknown key");
}

static void test_the_latest_word_on_codes_counts(void **state)
{
    (void)state;
    const char *scalar = "{" V ",\"quantization_config\":{\"scalar\":{\"type\":\"int8\"}}}";
    assert_gives(scalar, "{\"quantization_config\":{\"binary\":{}}}",
                 "{" V ",\"quantization_config\":{\"binary\":{}}}");
    assert_gives(scalar, "{\"quantization_config\":\"Disabled\"}",
                 "{" V ",\"quantization_config\":\"Disabled\"}");
    assert_gives(scalar, "{\"quantization_config\":null}", scalar);
    assert_gives(scalar, "{\"shoal\":{\"codec\":\"rabitq\"}}",
                 "{" V ",\"shoal\":{\"codec\":\"rabitq\"}}");
    assert_gives("{" V ",\"shoal\":{\"codec\":\"rabitq\",\"ef\":9}}",
                 "{\"quantization\":{\"binary\":{}}}",
                 "{" V ",\"shoal\":{\"ef\":9},\"quantization_config\":{\"binary\":{}}}");
}

static void test_vectors_are_changed_by_name(void **state)
{
    (void)state;
    assert_gives("{" V "}", "{\"vectors\":{\"\":{\"hnsw_config\":{\"m\":8},\"on_disk\":true}}}",
                 "{\"vectors\":{\"size\":4,\"distance\":\"Dot\",\"hnsw_config\":{\"m\":8},"
                 "\"on_disk\":true}}");
    assert_gives("{" V "}", "{\"vectors\":{}}", "{" V "}");
    assert_gives("{" V "}",
                 "{\"vectors\":{\"\":{\"distance\":\"Euclid\",\"datatype\":\"float16\"}}}",
                 "{\"vectors\":{\"size\":4,\"distance\":\"Euclid\",\"datatype\":\"float16\"}}");
    assert_gives("{" NAMED "}", "{\"vectors\":{\"b\":{\"quantization_config\":{\"binary\":{}}}}}",
                 "{\"vectors\":{\"a\":{\"size\":4,\"distance\":\"Dot\"},\"b\":{\"size\":2,"
                 "\"distance\":\"Dot\",\"quantization_config\":{\"binary\":{}}}}}");
    assert_gives("{\"vectors\":{\"b\":{\"size\":2,\"distance\":\"Dot\",\"quantization_config\":{"
                 "\"binary\":{}}}}}",
                 "{\"vectors\":{\"b\":{\"quantization_config\":\"Disabled\"}}}",
                 "{\"vectors\":{\"b\":{\"size\":2,\"distance\":\"Dot\"}}}");
    assert_refused("{" NAMED "}", "{\"vectors\":{\"c\":{}}}", SHOAL_EINVAL,
                   "Not existing vector name error: c");
    assert_refused("{" V "}", "{\"vectors\":{\"a\":{}}}", SHOAL_EINVAL,
                   "Not existing vector name error: a");
    assert_refused("{" V "}", "{\"vectors\":{\"\":{\"size\":5}}}", SHOAL_EVALIDATION,
                   "\"size\" is nothing that can be changed");
    assert_refused("{" V "}", "{\"vectors\":{\"\":5}}", SHOAL_EINVAL, "must be an object");
    assert_refused("{" V "}", "{\"vectors\":5}", SHOAL_EINVAL, "must be an object");
    assert_refused("{}", "{\"vectors\":{\"\":{}}}", SHOAL_EINVAL, "vectors");
}

static void test_the_last_of_two_changes_of_vectors_counts(void **state)
{
    (void)state;
    assert_gives("{" NAMED "}",
                 "{\"vectors\":{\"a\":{\"on_disk\":true}},\"vectors\":{\"b\":{\"on_disk\":true}}}",
                 "{\"vectors\":{\"a\":{\"size\":4,\"distance\":\"Dot\"},"
                 "\"b\":{\"size\":2,\"distance\":\"Dot\",\"on_disk\":true}}}");
}

static void test_a_wrong_form_is_refused(void **state)
{
    (void)state;
    assert_refused("{" V "}", "[]", SHOAL_EINVAL, "body: must be an object");
    assert_refused("{" V "}", "{\"hnsw_config\":3}", SHOAL_EINVAL,
                   "hnsw_config: must be an object");
    assert_refused("{" V "}", "{\"wal_config\":{}}", SHOAL_EINVAL, "unknown key \"wal_config\"");
    assert_refused("{" V ",\"metadata\":{}}", "{\"metadata\":[1]}", SHOAL_EINVAL,
                   "metadata: must be an object");
}

/* Whatever comes out is a creation's body. */
static void test_what_comes_out_can_be_read(void **state)
{
    (void)state;
    struct buf out;
    struct json_doc *doc = NULL;
    struct catalog_create create;
    struct collection_settings s;
    struct arena arena;
    struct errbuf why = { 0 };
    arena_init(&arena, SETTINGS_ARENA_MAX);
    buf_init(&out, 1u << 16);
    assert_int_equal(
        patch("{" V ",\"shoal\":{\"codec\":\"sq8\"}}",
              "{\"quantization_config\":\"Disabled\",\"shoal\":{\"index\":\"ivf_flat\","
              "\"recall_target\":0.9},\"hnsw_config\":{\"m\":12}}",
              &out, &why),
        SHOAL_OK);
    assert_int_equal(json_parse(buf_slice(&out), &doc, &why), SHOAL_OK);
    assert_int_equal(rest_settings_read(json_root(doc), &arena, &s, &why), SHOAL_OK);
    assert_int_equal(settings_resolve(&s, &create, NULL, &why), SHOAL_OK);
    const struct space_options *o = &create.options.spaces[0];
    assert_int_equal(o->codec, INDEX_CODEC_NONE);
    assert_int_equal(o->index, INDEX_IVF_FLAT);
    assert_int_equal(o->m, 12);
    assert_true(o->recall_target == 0.9f);
    json_free(doc);
    buf_release(&out);
    arena_release(&arena);
}

/* Fewer nodes than replicas are asked for. */
static void test_replicas_that_are_missing_are_told(void **state)
{
    (void)state;
    struct json_doc *doc = NULL;
    struct collection_settings s;
    struct warning warning;
    struct arena arena;
    arena_init(&arena, SETTINGS_ARENA_MAX);
    assert_int_equal(json_parse(SLICE_LIT("{" V ",\"replication_factor\":3}"), &doc, NULL),
                     SHOAL_OK);
    assert_int_equal(rest_settings_read(json_root(doc), &arena, &s, NULL), SHOAL_OK);
    assert_int_equal(rest_settings_warn(&s, 3, &arena, &warning), SHOAL_OK);
    assert_string_equal(warning.text, "");
    assert_int_equal(rest_settings_warn(&s, 2, &arena, &warning), SHOAL_OK);
    assert_string_equal(warning.text,
                        "replication_factor: each shard has 2 replicas so far; it gets others when "
                        "nodes join");
    json_free(doc);
    arena_release(&arena);
}

static void test_texts_of_another_form_are_refused(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        enum shoal_err rc;
    } cases[] = {
        { "{\"version\":1,\"given\":{}}", SHOAL_OK },
        { "{\"version\":1,\"given\":{\"of a later version\":1}}", SHOAL_OK },
        { "{\"version\":5,\"given\":{}}", SHOAL_EUNSUPPORTED },
        { "{" V "}", SHOAL_ECORRUPT },
        { "{\"version\":1}", SHOAL_ECORRUPT },
        { "{\"version\":1,\"given\":{\"shards\":\"2\"}}", SHOAL_ECORRUPT },
        { "{\"version\":1,\"given\":{\"vectors\":{\"a\":{\"distance\":\"near\"}}}}",
          SHOAL_ECORRUPT },
        { "{", SHOAL_ECORRUPT },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct collection_settings s;
        struct arena arena;
        arena_init(&arena, SETTINGS_ARENA_MAX);
        assert_int_equal(settings_parse(slice_from_str(cases[i].text), &arena, &s, NULL),
                         cases[i].rc);
        arena_release(&arena);
    }
}

static void test_each_failed_allocation_is_survived(void **state)
{
    (void)state;
    enum shoal_err rc = SHOAL_ENOMEM;
    for (unsigned nth = 0; rc == SHOAL_ENOMEM && nth < TEST_ALLOCS_MAX; nth++) {
        struct buf out;
        struct errbuf why = { 0 };
        buf_init(&out, 1u << 16);
        test_heap_fail_at(nth);
        rc = patch("{" NAMED "}", "{\"vectors\":{\"b\":{\"on_disk\":true}},\"metadata\":{\"a\":1}}",
                   &out, &why);
        test_heap_fail_never();
        buf_release(&out);
    }
    assert_int_equal(rc, SHOAL_OK);
}

/* Returns the version that the catalog keeps the settings in. */
static unsigned resolve(const char *given, struct catalog_create *out)
{
    struct json_doc *doc = NULL;
    struct collection_settings s;
    struct arena arena;
    struct buf text;
    arena_init(&arena, SETTINGS_ARENA_MAX);
    buf_init(&text, SETTINGS_TEXT_MAX);
    assert_int_equal(json_parse(slice_from_str(given), &doc, NULL), SHOAL_OK);
    assert_int_equal(rest_settings_read(json_root(doc), &arena, &s, NULL), SHOAL_OK);
    assert_int_equal(settings_print(&s, &text), SHOAL_OK);
    assert_int_equal(settings_parse(buf_slice(&text), &arena, &s, NULL), SHOAL_OK);
    assert_int_equal(settings_resolve(&s, out, NULL, NULL), SHOAL_OK);
    const unsigned version = (unsigned)(text.data[strlen("{\"version\":")] - '0');
    json_free(doc);
    buf_release(&text);
    arena_release(&arena);
    return version;
}

static void test_a_level_of_effort_stands_for_ef_construct(void **state)
{
    static const struct {
        const char *given;
        uint32_t effort;
    } cases[] = {
        { "{" V ",\"hnsw_config\":{\"indexing_effort\":\"low\"}}", 50 },
        { "{" V ",\"hnsw_config\":{\"indexing_effort\":\"xhigh\"}}", 400 },
        { "{" V ",\"hnsw_config\":{\"ef_construct\":64,\"indexing_effort\":\"high\"}}", 64 },
        { "{" V ",\"hnsw_config\":{\"indexing_effort\":\"none\"}}", 0 },
    };
    struct catalog_create c;
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        assert_int_equal(resolve(cases[i].given, &c), 4);
        assert_int_equal(c.options.spaces[0].ef_construction, cases[i].effort);
        assert_int_equal(c.options.spaces[0].index, cases[i].effort > 0 ? INDEX_HNSW : INDEX_AUTO);
    }
}

#define BITS8 "\"quantization_config\":{\"turbo\":{\"bits\":\"bits8\"}}"
#define VECTOR_WITH(more) "{\"vectors\":{\"size\":4,\"distance\":\"Dot\"," more "}}"

static void test_all_settings_are_written_in_one_format(void **state)
{
    struct catalog_create c;
    (void)state;
    assert_int_equal(resolve("{" V "," BITS8 "}", &c), 4);
    assert_int_equal(c.options.spaces[0].codec, INDEX_CODEC_SQ8);
    assert_int_equal(resolve(VECTOR_WITH(BITS8), &c), 4);
    assert_int_equal(resolve(VECTOR_WITH("\"datatype\":\"turbo8\""), &c), 4);
    assert_int_equal(resolve(VECTOR_WITH("\"datatype\":\"turbo4\""), &c), 4);
    assert_int_equal(resolve("{\"strict_mode_config\":{\"require_tenant_filter\":true}}", &c), 4);
    assert_int_equal(resolve("{\"strict_mode_config\":{\"require_tenant_filter\":false}}", &c), 4);
    assert_int_equal(resolve("{\"id_tracker\":{},\"rescoring_strategy\":\"by_shard\"}", &c), 4);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_objects_are_merged_key_by_key),
        CASE(test_a_null_takes_metadata_and_own_settings_out),
        CASE(test_params_stand_at_the_top),
        CASE(test_the_latest_word_on_codes_counts),
        CASE(test_vectors_are_changed_by_name),
        CASE(test_the_last_of_two_changes_of_vectors_counts),
        CASE(test_a_wrong_form_is_refused),
        CASE(test_what_comes_out_can_be_read),
        CASE(test_replicas_that_are_missing_are_told),
        CASE(test_texts_of_another_form_are_refused),
        CASE(test_each_failed_allocation_is_survived),
        CASE(test_a_level_of_effort_stands_for_ef_construct),
        CASE(test_all_settings_are_written_in_one_format),
    };
#undef CASE
    return cmocka_run_group_tests_name("settings", tests, NULL, NULL);
}
