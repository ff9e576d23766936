/* The bodies of the operations on documents are decoded, checked and cut. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/mem.h"
#include "rag/service/documents/documents.h"
#include "tests/support/heap.h"

#include <string.h>

struct fixture {
    struct arena arena;
    struct json_doc *doc;
    struct documents_request request;
    struct documents_in in;
    struct errbuf why;
};

static int setup(void **state)
{
    struct fixture *f = mem_calloc(1, sizeof(*f));
    if (f == NULL) {
        return -1;
    }
    arena_init(&f->arena, 64u << 20);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    json_free(f->doc);
    arena_release(&f->arena);
    mem_free(f);
    return mem_live() == 0 ? 0 : -1;
}

static void load(struct fixture *f, const char *json)
{
    json_free(f->doc);
    f->doc = NULL;
    err_clear(&f->why);
    if (json_parse(slice_from_str(json), &f->doc, &f->why) != SHOAL_OK) {
        fail_msg("%s: %s", json, f->why.text);
    }
}

static enum shoal_err decode(struct fixture *f, const struct json_type *type)
{
    struct json_reader r = { .arena = &f->arena, .why = &f->why };
    return json_type_read(&r, type, json_root(f->doc), &f->request);
}

static enum shoal_err parse_loaded(struct fixture *f)
{
    const struct query_context ctx = { .clock = clock_real(),
                                       .deadline_ns = UINT64_MAX,
                                       .arena = &f->arena };
    const struct collection c = { .shards = &(struct collection_shard){ .id = 1 } };
    struct parser_pool parsers;
    parser_pool_init(&parsers);
    enum shoal_err rc = decode(f, &documents_put_type);
    const struct collection *const sources[2] = { NULL, NULL };
    if (rc == SHOAL_OK) {
        rc = documents_prepare(&f->request, &parsers, &c, sources, &ctx, &f->in, &f->why);
    }
    parser_pool_release(&parsers);
    return rc;
}

static enum shoal_err parse(struct fixture *f, const char *json)
{
    load(f, json);
    return parse_loaded(f);
}

static void test_documents_are_read_and_cut(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(parse(f, "{\"documents\":[{\"id\":\"a\",\"text\":\"One. Two.\"},"
                              "{\"id\":\"b\",\"type\":\"text/markdown\",\"hash\":\"h\","
                              "\"text\":\"# Top\\n\\nSome words.\",\"metadata\":{\"k\":[1]}},"
                              "{\"id\":\"c\",\"title\":\"T\",\"text\":\"\",\"metadata\":null,"
                              "\"allow_empty\":true}]}"),
                     SHOAL_OK);
    assert_int_equal(f->in.len, 3);
    assert_int_equal(f->in.chunks_len, 3);
    assert_int_equal(f->in.list[0].hash.len, 16);
    assert_true(slice_is(f->in.list[0].chunks[0].text, "One. Two."));
    assert_true(slice_is(f->in.list[1].hash, "h"));
    assert_true(slice_is(f->in.list[1].title, "Top"));
    assert_true(slice_is(f->in.list[1].metadata, "{\"k\":[1]}"));
    assert_true(slice_is(f->in.list[2].title, "T"));
    assert_int_equal(f->in.list[2].chunks[0].text.len, 0);
}

static void test_the_same_text_gives_the_same_hash_and_another_another(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(parse(f, "{\"documents\":[{\"id\":\"a\",\"text\":\"x\"},"
                              "{\"id\":\"b\",\"text\":\"x\"},{\"id\":\"c\",\"text\":\"y\"}]}"),
                     SHOAL_OK);
    assert_true(slice_equal(f->in.list[0].hash, f->in.list[1].hash));
    assert_false(slice_equal(f->in.list[0].hash, f->in.list[2].hash));
}

static void test_a_bad_document_is_refused_with_its_place(void **state)
{
    static const struct {
        const char *json;
        enum shoal_err rc;
        const char *says;
    } cases[] = {
        { "[]", SHOAL_EINVAL, "the body must be" },
        { "{}", SHOAL_EINVAL, "the body must be" },
        { "{\"documents\":{}}", SHOAL_EINVAL, "the body must be" },
        { "{\"documents\":[],\"more\":1}", SHOAL_EINVAL, "the body must be" },
        { "{\"documents\":[7]}", SHOAL_EINVAL, "documents[0]: must be an object" },
        { "{\"documents\":[{\"id\":\"a\"}]}", SHOAL_EINVAL, "documents[0]: text: missing" },
        { "{\"documents\":[{\"text\":\"x\"}]}", SHOAL_EVALIDATION,
          "documents[0]: id: must have 1" },
        { "{\"documents\":[{\"id\":7,\"text\":\"x\"}]}", SHOAL_EINVAL, "id: must be a string" },
        { "{\"documents\":[{\"id\":\"a\",\"text\":\"x\",\"titel\":\"\"}]}", SHOAL_EINVAL,
          "unknown key \"titel\"" },
        { "{\"documents\":[{\"id\":\"a\",\"text\":\"x\",\"part\":-1}]}", SHOAL_EINVAL,
          "part: must be" },
        { "{\"documents\":[{\"id\":\"a\",\"text\":\"x\",\"part\":1,\"last\":true}]}", SHOAL_EINVAL,
          "hash: the last part" },
        { "{\"documents\":[{\"id\":\"a\",\"text\":\"x\",\"size\":\"1\"}]}", SHOAL_EINVAL,
          "size: must be" },
        { "{\"documents\":[],\"files_done\":true}", SHOAL_EINVAL, "files_done: must be" },
        { "{\"documents\":[{\"id\":\"a\",\"text\":\"x\",\"metadata\":[]}]}", SHOAL_EINVAL,
          "metadata: must be an object" },
        { "{\"documents\":[{\"id\":\"a\",\"text\":\"x\",\"type\":\"image/png\"}]}",
          SHOAL_EUNSUPPORTED, "documents[0]" },
        { "{\"documents\":[{\"id\":\"a\",\"text\":\"x\"},{\"id\":\"b\",\"text\":\"x\"},"
          "{\"id\":\"a\",\"text\":\"y\"}]}",
          SHOAL_EINVAL, "documents[2]: has the id of documents[0]" },
    };
    struct fixture *f = *state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        enum shoal_err rc = parse(f, cases[i].json);
        if (rc != cases[i].rc || strstr(f->why.text, cases[i].says) == NULL) {
            fail_msg("%s: %s, \"%s\"", cases[i].json, err_word(rc), f->why.text);
        }
    }
}

static void test_a_bad_document_costs_no_other_when_the_caller_says_so(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(parse(f, "{\"skip_errors\":true,\"documents\":[{\"id\":\"a\"},"
                              "{\"id\":\"b\",\"text\":\"x\"},{\"id\":\"b\",\"text\":\"y\"},7,"
                              "{\"id\":\"c\",\"text\":\"z\",\"type\":\"image/png\"},"
                              "{\"id\":\"d\",\"text\":\"z\"}]}"),
                     SHOAL_OK);
    assert_int_equal(f->in.len, 2);
    assert_true(slice_is(f->in.list[0].id, "b") && f->in.list[0].place == 1);
    assert_true(slice_is(f->in.list[1].id, "d") && f->in.list[1].place == 5);
    assert_int_equal(f->in.chunks_len, 2);
    static const struct {
        size_t place;
        const char *id;
        enum shoal_err code;
        const char *says;
    } refused[] = { { 0, "a", SHOAL_EINVAL, "text: missing" },
                    { 2, "b", SHOAL_EINVAL, "has the id of documents[1]" },
                    { 3, "", SHOAL_EINVAL, "must be an object" },
                    { 4, "c", SHOAL_EUNSUPPORTED, "image/png" } };
    assert_int_equal(f->in.refused_len, 4);
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(f->in.refused[i].place, refused[i].place);
        assert_true(slice_is(f->in.refused[i].id, refused[i].id));
        assert_int_equal(f->in.refused[i].code, refused[i].code);
        assert_non_null(strstr(f->in.refused[i].why, refused[i].says));
    }
}

/* The same text in two parts, or in two documents, must not become the same points. */
static void test_the_points_of_each_part_are_its_own(void **state)
{
    struct fixture *f = *state;
    struct point_id first;
    assert_int_equal(parse(f, "{\"documents\":[{\"id\":\"a\",\"text\":\"x\",\"part\":0}]}"),
                     SHOAL_OK);
    assert_true(f->in.list[0].is_part && !f->in.list[0].is_last);
    first = f->in.list[0].points[0];
    assert_int_equal(parse(f, "{\"documents\":[{\"id\":\"a\",\"text\":\"x\"}]}"), SHOAL_OK);
    assert_int_equal(point_id_compare(&first, &f->in.list[0].points[0]), 0);
    assert_int_equal(parse(f, "{\"documents\":[{\"id\":\"a\",\"text\":\"x\",\"part\":1,"
                              "\"last\":true,\"hash\":\"h\"}]}"),
                     SHOAL_OK);
    assert_true(f->in.list[0].is_last);
    assert_int_not_equal(point_id_compare(&first, &f->in.list[0].points[0]), 0);
}

static void test_lists_of_ids_are_of_two_forms(void **state)
{
    struct fixture *f = *state;
    load(f, "{\"documents\":[{\"id\":\"a\",\"hash\":\"h\"}]}");
    assert_int_equal(decode(f, &documents_check_type), SHOAL_OK);
    assert_true(slice_is(f->request.list[0].hash, "h"));
    assert_int_equal(decode(f, &documents_delete_type), SHOAL_EINVAL);
    load(f, "{\"documents\":[\"a\",\"a\"]}");
    assert_int_equal(decode(f, &documents_delete_type), SHOAL_OK);
    assert_int_equal(f->request.len, 2);
    assert_int_equal(documents_prepare_delete(&f->request, &f->arena, &f->in), SHOAL_OK);
    assert_int_equal(f->in.len, 1);
    load(f, "{\"documents\":[{\"id\":\"a\",\"text\":\"x\"}]}");
    assert_int_equal(decode(f, &documents_check_type), SHOAL_EINVAL);
}

static void test_too_many_documents_are_refused(void **state)
{
    struct fixture *f = *state;
    struct buf json;
    buf_init(&json, 1u << 20);
    (void)buf_append_str(&json, "{\"documents\":[");
    for (int i = 0; i <= DOCUMENTS_MAX; i++) {
        (void)buf_printf(&json, "%s\"%d\"", i == 0 ? "" : ",", i);
    }
    (void)buf_append_str(&json, "]}");
    load(f, buf_cstr(&json));
    assert_int_equal(decode(f, &documents_delete_type), SHOAL_ETOOBIG);
    buf_release(&json);
}

static void test_each_failed_allocation_is_told(void **state)
{
    struct fixture *f = *state;
    enum shoal_err rc = SHOAL_ENOMEM;
    load(f, "{\"documents\":[{\"id\":\"a\",\"text\":\"One. Two.\",\"metadata\":{\"k\":1}}]}");
    size_t live = mem_live();
    for (size_t nth = 0; rc == SHOAL_ENOMEM && nth < TEST_ALLOCS_MAX; nth++) {
        test_heap_fail_at(nth);
        rc = parse_loaded(f);
        test_heap_fail_never();
        arena_release(&f->arena);
        assert_int_equal(mem_live(), live);
        arena_init(&f->arena, 64u << 20);
    }
    assert_int_equal(rc, SHOAL_OK);
}

#define WITH(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH(test_documents_are_read_and_cut),
        WITH(test_the_same_text_gives_the_same_hash_and_another_another),
        WITH(test_a_bad_document_is_refused_with_its_place),
        WITH(test_a_bad_document_costs_no_other_when_the_caller_says_so),
        WITH(test_the_points_of_each_part_are_its_own),
        WITH(test_lists_of_ids_are_of_two_forms),
        WITH(test_too_many_documents_are_refused),
        WITH(test_each_failed_allocation_is_told),
    };
    return cmocka_run_group_tests_name("documents_prepare", tests, NULL, NULL);
}
