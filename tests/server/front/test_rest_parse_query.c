/* Bodies of searches and reads: what is understood, what is refused, and in which words. */
#include "tests/server/front/rest_parse_fixture.h"

static enum shoal_err query(struct json_reader *r, struct json_value v, union parsed *out)
{
    return rest_parse_query(r, v, &out->query);
}

static enum shoal_err legacy(struct json_reader *r, struct json_value v, union parsed *out)
{
    return rest_parse_search(r, v, &out->query);
}

static enum shoal_err groups(struct json_reader *r, struct json_value v, union parsed *out)
{
    return rest_parse_query_groups(r, v, &out->groups);
}

static enum shoal_err legacy_groups(struct json_reader *r, struct json_value v, union parsed *out)
{
    return rest_parse_search_groups(r, v, &out->groups);
}

static enum shoal_err query_batch(struct json_reader *r, struct json_value v, union parsed *out)
{
    return rest_parse_batch(r, v, rest_parse_query, &out->queries);
}

static enum shoal_err legacy_batch(struct json_reader *r, struct json_value v, union parsed *out)
{
    return rest_parse_batch(r, v, rest_parse_search, &out->queries);
}

static enum shoal_err retrieve(struct json_reader *r, struct json_value v, union parsed *out)
{
    return rest_parse_retrieve(r, v, &out->retrieve);
}

static enum shoal_err scroll(struct json_reader *r, struct json_value v, union parsed *out)
{
    return rest_parse_scroll(r, v, &out->scroll);
}

static enum shoal_err count(struct json_reader *r, struct json_value v, union parsed *out)
{
    return rest_parse_count(r, v, &out->count);
}

static enum shoal_err upsert(struct json_reader *r, struct json_value v, union parsed *out)
{
    return rest_parse_upsert(r, v, &out->op);
}

/* --- searches --------------------------------------------------------------------------------- */

static const struct query_node *root(const struct fixture *f)
{
    return &f->out.query.plan.root;
}

static const struct query_input *input(const struct fixture *f, size_t i)
{
    assert_true(i < root(f)->inputs_len);
    return &root(f)->inputs[i];
}

static const float *vector(const struct fixture *f)
{
    assert_int_equal(input(f, 0)->kind, QUERY_INPUT_VECTOR);
    return input(f, 0)->vector;
}

static void test_query_has_defaults(void **state)
{
    struct fixture *f = *state;
    run_good(f, query, "{}");
    const struct rest_query *q = &f->out.query;
    assert_int_equal(root(f)->kind, QUERY_BY_ID);
    assert_int_equal(root(f)->limit, 10);
    assert_int_equal(q->plan.offset, 0);
    assert_int_equal(q->payload.kind, REST_SELECT_NONE);
    assert_true(!q->plan.what.with_payload && q->plan.what.spaces == 0);
    assert_false(root(f)->has_threshold);
    assert_null(root(f)->filter);
}

static void test_query_takes_everything(void **state)
{
    struct fixture *f = *state;
    run_good(
        f, query,
        "{\"query\":[1,-2.5,3e-1],\"using\":\"\",\"prefetch\":[],\"filter\":{\"must\":[{\"key\":"
        "\"a\", \"match\":{\"value\":1}}]},\"params\":{\"hnsw_ef\":99,\"exact\":true,"
        "\"indexed_only\":true,\"quantization\":{\"ignore\":true},\"acorn\":{}},\"limit\":7,"
        "\"offset\":4294967295,\"score_threshold\":-0.5,\"with_payload\":[\"a\"],"
        "\"with_vector\":[\"\"],\"lookup_from\":null,\"shard_key\":null}");
    const struct rest_query *q = &f->out.query;
    const struct query_node *node = root(f);
    assert_int_equal(node->kind, QUERY_NEAREST);
    const float expected[DIM] = { 1, -2.5f, 0.3f };
    assert_memory_equal(vector(f), expected, sizeof(expected));
    assert_filter(f, node->filter, "{\"must\":[{\"key\":\"a\",\"match\":{\"value\":1}}]}");
    assert_int_equal(node->params.search.ef, 99);
    assert_true(node->params.search.exact && node->params.search.indexed_only &&
                node->has_threshold);
    assert_true(q->plan.what.with_payload && q->plan.what.spaces == 1);
    assert_int_equal(node->limit, 7);
    assert_int_equal(q->plan.offset, UINT32_MAX);
    assert_true(node->threshold < -0.49f && node->threshold > -0.51f);
    assert_int_equal(q->payload.kind, REST_SELECT_INCLUDE);
}

static void test_nulls_count_as_absent(void **state)
{
    struct fixture *f = *state;
    run_good(f, query,
             "{\"query\":null,\"using\":null,\"prefetch\":null,\"filter\":null,\"params\":null,"
             "\"limit\":null,\"offset\":null,\"score_threshold\":null,\"with_payload\":null,"
             "\"with_vector\":null}");
    assert_int_equal(root(f)->kind, QUERY_BY_ID);
    assert_int_equal(root(f)->limit, 10);
    run_good(f, query, "{\"params\":{\"hnsw_ef\":null,\"exact\":null,\"idf\":null}}");
    assert_int_equal(root(f)->params.search.ef, 0);
    run_good(f, scroll, "{\"offset\":null,\"limit\":null,\"order_by\":null}");
    assert_false(f->out.scroll.has_offset);
    assert_int_equal(f->out.scroll.limit, 10);
    run_good(f, upsert,
             "{\"points\":[{\"id\":1,\"vector\":[1,2,3],\"payload\":null}],"
             "\"batch\":null,\"update_mode\":null,\"update_filter\":null}");
    assert_int_equal(f->out.op.payloads[0].len, 0);
}

static void test_ids_are_exact(void **state)
{
    struct fixture *f = *state;
    static const struct {
        const char *text;
        uint64_t num;
    } nums[] = {
        { "0", 0 },
        { "9007199254740993", UINT64_C(9007199254740993) }, /* 2^53 + 1: no double */
        { "9223372036854775808", UINT64_C(9223372036854775808) },
        { "18446744073709551615", UINT64_MAX },
    };
    for (size_t i = 0; i < LEN(nums); i++) {
        char body[128];
        snprintf(body, sizeof(body), "{\"query\":%s}", nums[i].text);
        run_good(f, query, body);
        assert_int_equal(input(f, 0)->kind, QUERY_INPUT_POINT);
        assert_id(&input(f, 0)->id, point_id_num(nums[i].num));
    }
    static const char *const forms[] = { UUID, "550E8400E29B41D4A716446655440000", "urn:uuid:" UUID,
                                         "{" UUID "}" };
    for (size_t i = 0; i < LEN(forms); i++) {
        char body[128];
        snprintf(body, sizeof(body), "{\"query\":{\"nearest\":\"%s\"}}", forms[i]);
        run_good(f, query, body);
        assert_id(&input(f, 0)->id, uuid(UUID));
    }
}

static void test_vectors_come_in_every_form(void **state)
{
    struct fixture *f = *state;
    const float expected[DIM] = { 1, 2, 3 };
    static const char *const queries[] = {
        "{\"query\":[1,2,3]}",
        "{\"query\":{\"nearest\":[1,2,3]}}",
        "{\"query\":{\"nearest\":[1.0,2e0,3],\"mmr\":null}}",
    };
    for (size_t i = 0; i < LEN(queries); i++) {
        run_good(f, query, queries[i]);
        assert_memory_equal(vector(f), expected, sizeof(expected));
    }
    static const char *const legacies[] = {
        "{\"vector\":[1,2,3],\"limit\":3}",
        "{\"vector\":{\"name\":\"\",\"vector\":[1,2,3]},\"top\":3}",
    };
    for (size_t i = 0; i < LEN(legacies); i++) {
        run_good(f, legacy, legacies[i]);
        assert_memory_equal(vector(f), expected, sizeof(expected));
        assert_int_equal(root(f)->limit, 3);
    }
    static const char *const upserts[] = {
        "{\"points\":[{\"id\":1,\"vector\":[1,2,3]}]}",
        "{\"points\":[{\"id\":1,\"vectors\":{\"\":[1,2,3]}}]}",
        "{\"batch\":{\"ids\":[1],\"vectors\":[[1,2,3]]}}",
        "{\"batch\":{\"ids\":[1],\"vectors\":{\"\":[[1,2,3]]},\"payloads\":null}}",
    };
    for (size_t i = 0; i < LEN(upserts); i++) {
        run_good(f, upsert, upserts[i]);
        assert_int_equal(f->out.op.points_len, 1);
        assert_int_equal(f->out.op.of[0].dim, DIM);
        assert_memory_equal(f->out.op.vectors[0].of[0], expected, sizeof(expected));
        assert_int_equal(f->out.op.payloads[0].len, 0);
    }
}

static void test_bad_searches_are_refused(void **state)
{
    static const struct bad cases[] = {
        { query, "[]", SHOAL_EPARSE, "must be an object, not array" },
        { query, "{\"limit\":3,\"limit\":4}", SHOAL_EPARSE, "key \"limit\" is given twice" },
        { query, "{\"with_vector\":true,\"with_vectors\":true}", SHOAL_EPARSE,
          "key \"with_vector\" is given twice" },
        { query, "{\"limit\":0}", SHOAL_EVALIDATION,
          "limit: value 0 invalid, must be 1 or larger" },
        { query, "{\"limit\":-3}", SHOAL_EVALIDATION,
          "limit: value -3 invalid, must be 1 or larger" },
        { query, "{\"limit\":1.5}", SHOAL_EPARSE, "limit: must be a whole number, not number" },
        { query, "{\"offset\":\"1\"}", SHOAL_EPARSE, "offset: must be a whole number, not string" },
        { query, "{\"params\":{\"hnsw_ef\":0}}", SHOAL_EVALIDATION,
          "params: hnsw_ef: value 0 invalid, must be 1 or larger" },
        { query, "{\"params\":{\"exact\":1}}", SHOAL_EPARSE,
          "params: exact: must be true or false, not integer" },
        { query, "{\"params\":{\"idf\":\"local\"}}", SHOAL_EPARSE,
          "params: idf: must be \"global\" or {\"corpus\": <filter>}" },
        { query, "{\"using\":\"image\"}", SHOAL_EINVAL,
          "using: Not existing vector name error: image" },
        { query, "{\"using\":3}", SHOAL_EPARSE, "using: must be a string, not integer" },
        { query, "{\"with_vector\":[\"\",\"a\"]}", SHOAL_EINVAL,
          "with_vector[1]: Not existing vector name error: a" },
        { query, "{\"lookup_from\":{\"collection\":\"c\"}}", SHOAL_ENOTFOUND,
          "there are no other collections here" },
        { query_batch, "{\"searches\":[{\"shard_key\":1.5}]}", SHOAL_EPARSE,
          "searches[0]: shard_key: must be a shard key: a text or a whole number, not number" },
        { query_batch, "{\"searches\":[{\"shard_key\":[]}]}", SHOAL_EINVAL,
          "searches[0]: shard_key: Empty shard keys selection" },
        { query_batch, "{\"searches\":[{\"shard_key\":{\"target\":1}}]}", SHOAL_EPARSE,
          "searches[0]: shard_key: key \"fallback\" is missing" },
        { query, "{\"score_threshold\":0.5}", SHOAL_EINVAL,
          "Bad request: A query is needed to use the score_threshold. Can't have score_threshold "
          "without defining a query." },
        { query, "{\"query\":[1,2,3],\"score_threshold\":\"x\"}", SHOAL_EPARSE,
          "score_threshold: must be a number, not string" },
        { query, "{\"query\":[1,2,3],\"score_threshold\":1e39}", SHOAL_EVALIDATION,
          "score_threshold: value 1e+39 invalid, must fit a 32-bit float" },
        { query, "{\"filter\":{\"must\":[{\"key\":\"a\"}]}}", SHOAL_EVALIDATION,
          "filter: must[0]: At least one field condition must be specified" },
        { legacy, "{\"limit\":3}", SHOAL_EPARSE, "key \"vector\" is missing" },
        { legacy, "{\"vector\":[1,2,3]}", SHOAL_EPARSE, "key \"limit\" is missing" },
        { legacy, "{\"vector\":[1,2,3],\"limit\":1,\"top\":2}", SHOAL_EPARSE,
          "key \"limit\" is given twice" },
        { legacy, "{\"vector\":{\"name\":\"a\",\"vector\":[1,2,3]},\"limit\":1}", SHOAL_EINVAL,
          "vector: name: Not existing vector name error: a" },
        { legacy, "{\"vector\":5,\"limit\":1}", SHOAL_EPARSE,
          "vector: must be an array of numbers, not integer" },
        { query_batch, "{}", SHOAL_EPARSE, "key \"searches\" is missing" },
        { query_batch, "{\"searches\":{}}", SHOAL_EPARSE,
          "searches: must be an array, not object" },
        { query_batch, "{\"searches\":[{},{\"limit\":0}]}", SHOAL_EVALIDATION,
          "searches[1]: limit: value 0 invalid, must be 1 or larger" },
        { legacy_batch, "{\"searches\":[{\"vector\":[1],\"limit\":1}]}", SHOAL_EINVAL,
          "searches[0]: vector: Vector dimension error: expected dim: 3, got 1" },
    };
    run_bad(*state, cases, LEN(cases));
}

static void test_bad_queries_are_refused(void **state)
{
    static const struct bad cases[] = {
        { query, "{\"query\":[1,2]}", SHOAL_EINVAL,
          "query: Vector dimension error: expected dim: 3, got 2" },
        { query, "{\"query\":[]}", SHOAL_EINVAL,
          "query: Vector dimension error: expected dim: 3, got 0" },
        { query, "{\"query\":[1,\"2\",3]}", SHOAL_EPARSE,
          "query[1]: must be a number, not string" },
        { query, "{\"query\":[1,null,3]}", SHOAL_EPARSE, "query[1]: must be a number, not null" },
        { query, "{\"query\":[1,1e300,3]}", SHOAL_EVALIDATION,
          "query: component 1 of the vector is infinite" },
        { query, "{\"query\":[[1,2,3]]}", SHOAL_EINVAL,
          "query: Conversion between multi and regular vectors failed" },
        { query, "{\"query\":{\"indices\":[1],\"values\":[1]}}", SHOAL_EINVAL,
          "query: Conversion between sparse and regular vectors failed" },
        { query, "{\"query\":{\"text\":\"x\",\"model\":\"m\"}}", SHOAL_EUNSUPPORTED,
          "query: documents are not supported yet" },
        { query, "{\"query\":{\"object\":\"x\",\"model\":\"m\"}}", SHOAL_EUNSUPPORTED,
          "query: vectors made from an object are not supported; send a text, an image or the "
          "vector itself" },
        { query, "{\"query\":{\"text\":\"x\"}}", SHOAL_EINVAL,
          "Bad request: A text query needs the field that has the texts: name it with 'using'." },
        { query, "{\"query\":{\"text\":7},\"using\":\"a\"}", SHOAL_EPARSE,
          "query: text: must be a string, not integer" },
        { query, "{\"query\":{\"text\":\"x\"},\"using\":\"a[\"}", SHOAL_EPARSE,
          "using: the path \"a[\" is not valid at byte 2: digits and a closing bracket are "
          "expected" },
        { query,
          "{\"query\":{\"text\":{\"query\":\"x\",\"scoring\":{\"bm25\":{\"b\":2}}}},"
          "\"using\":\"a\"}",
          SHOAL_EVALIDATION,
          "query: text: scoring: bm25: b: value 2 invalid, must be from 0.0 to 1" },
        { query, "{\"query\":{\"nearest\":null}}", SHOAL_EPARSE,
          "query: key \"nearest\" is missing" },
        { query, "{\"query\":-1}", SHOAL_EPARSE,
          "query: value -1 is not a valid point ID, valid values are either an unsigned integer or "
          "a UUID" },
        { query, "{\"query\":2e19}", SHOAL_EPARSE,
          "query: value 2e+19 is not a valid point ID, valid values are either an "
          "unsigned integer or a UUID" },
        { query, "{\"query\":\"42\"}", SHOAL_EPARSE,
          "query: value \"42\" is not a valid point ID, valid values are either an unsigned "
          "integer "
          "or a UUID" },
        { query, "{\"query\":true}", SHOAL_EPARSE,
          "query: value true is not a valid point ID, valid values are either an unsigned integer "
          "or a UUID" },
    };
    run_bad(*state, cases, LEN(cases));
}

static void test_groups_are_a_query_and_a_key(void **state)
{
    struct fixture *f = *state;
    run_good(f, groups, "{\"query\":7,\"group_by\":\"a.b\"}");
    assert_slice(f->out.groups.key, "a.b");
    assert_int_equal(f->out.groups.size, 3);
    assert_int_equal(f->out.groups.query.plan.root.limit, 10);
    assert_null(f->out.groups.lookup);
    run_good(
        f, legacy_groups,
        "{\"vector\":{\"name\":\"title\",\"vector\":[1,2]},\"group_by\":\"a\",\"group_size\":5,"
        "\"limit\":2,\"with_payload\":true}");
    assert_int_equal(f->out.groups.size, 5);
    assert_int_equal(f->out.groups.query.plan.root.space, 1);
    assert_true(f->out.groups.query.plan.what.with_payload);
    static const struct bad cases[] = {
        { groups, "{\"query\":7}", SHOAL_EPARSE, "key \"group_by\" is missing" },
        { groups, "{\"groupby\":\"a\"}", SHOAL_EPARSE,
          "key \"group_by\" is missing, and \"groupby\" is none" },
        { groups, "{\"group_by\":\"a\",\"group_size\":0}", SHOAL_EVALIDATION,
          "group_size: value 0 invalid, must be 1 or larger" },
        { groups, "{\"group_by\":\"a\",\"with_lookup\":7}", SHOAL_EPARSE,
          "with_lookup: must be the name of a collection, not integer" },
        { groups, "{\"group_by\":\"a\",\"with_lookup\":{\"with_payload\":true}}", SHOAL_EPARSE,
          "with_lookup: key \"collection\" is missing" },
        { legacy_groups, "{\"vector\":[1,2,3],\"group_by\":\"a\",\"group_size\":1}", SHOAL_EPARSE,
          "key \"limit\" is missing" },
    };
    run_bad(f, cases, LEN(cases));
}

static void test_formulas_are_kept_as_they_are(void **state)
{
    struct fixture *f = *state;
    run_good(f, query,
             "{\"prefetch\":{\"query\":7},\"query\":{\"formula\":{\"sum\":[\"$score\",1.5]},"
             "\"defaults\":{\"a\":1}}}");
    assert_int_equal(root(f)->kind, QUERY_FORMULA);
    assert_slice(formula_json(root(f)->formula),
                 "{\"formula\":{\"sum\":[\"$score\",1.5]},\"defaults\":{\"a\":1}}");
}

/* Wherever the name stands, the numbers are held to what it names. */
static void test_a_query_is_of_the_space_that_it_names(void **state)
{
    struct fixture *f = *state;
    const float expected[TITLE_DIM] = { 4, 5 };
    static const char *const queries[] = {
        "{\"query\":[4,5],\"using\":\"title\",\"with_vector\":[\"title\"]}",
        "{\"using\":\"title\",\"with_vector\":[\"title\"],\"query\":{\"nearest\":[4,5]}}",
        "{\"query\":{\"title\":[4,5]},\"using\":\"title\",\"with_vectors\":[\"title\"]}",
    };
    for (size_t i = 0; i < LEN(queries); i++) {
        run_good(f, query, queries[i]);
        assert_int_equal(root(f)->space, 1);
        assert_int_equal(f->out.query.plan.what.spaces, 2);
        assert_memory_equal(vector(f), expected, sizeof(expected));
    }
    run_good(f, legacy, "{\"vector\":{\"vector\":[4,5],\"name\":\"title\"},\"limit\":1}");
    assert_int_equal(root(f)->space, 1);
    assert_memory_equal(vector(f), expected, sizeof(expected));
    run_good(f, query, "{\"query\":7,\"using\":\"title\"}");
    assert_int_equal(root(f)->space, 1);
    static const struct bad cases[] = {
        { query, "{\"query\":[4,5]}", SHOAL_EINVAL,
          "query: Vector dimension error: expected dim: 3, got 2" },
        { query, "{\"query\":[1,2,3],\"using\":\"title\"}", SHOAL_EINVAL,
          "query: Vector dimension error: expected dim: 2, got 3" },
        { query, "{\"query\":{\"\":[1,2,3]},\"using\":\"title\"}", SHOAL_EINVAL,
          "query: the vector \"title\" is asked for, and another one given" },
    };
    run_bad(f, cases, LEN(cases));
    f->schema.spaces[0].name[0] = 'x'; /* no vector without a name */
    const struct bad none = { query, "{\"query\":[1,2,3]}", SHOAL_EINVAL,
                              "query: Not existing vector name error: " };
    run_bad(f, &none, 1);
}

static void test_compressed_vectors_are_passed_over_or_trusted(void **state)
{
    struct fixture *f = *state;
    const struct query_params *s = &root(f)->params;
    run_good(f, query,
             "{\"query\":[1,2,3],\"params\":{\"quantization\":{\"ignore\":true,\"rescore\":false,"
             "\"oversampling\":2.5}}}");
    assert_true(s->search.ignore_codes && s->search.no_rescore && s->search.oversampling == 2.5f);
    run_good(f, query, "{\"query\":[1,2,3],\"params\":{\"quantization\":{\"rescore\":true}}}");
    assert_true(!s->search.ignore_codes && !s->search.no_rescore && s->search.oversampling == 0);
    run_good(f, query, "{\"query\":[1,2,3],\"params\":{\"min_recall\":0.95}}");
    assert_true(s->search.min_recall == 0.95f);
    run_good(f, query, "{\"query\":[1,2,3],\"params\":{\"nprobe\":12}}");
    assert_int_equal(s->search.nprobe, 12);
    static const struct bad cases[] = {
        { query, "{\"params\":{\"min_recall\":1.5}}", SHOAL_EVALIDATION,
          "params: min_recall: value 1.5 invalid, must be above 0 and up to 1" },
        { query, "{\"params\":{\"quantization\":{\"oversampling\":0.5}}}", SHOAL_EVALIDATION,
          "params: quantization: oversampling: value 0.5 invalid, must be from 1.0 to 16384" },
    };
    run_bad(f, cases, LEN(cases));
}

static void test_batches_keep_their_order(void **state)
{
    struct fixture *f = *state;
    run_good(f, query_batch, "{\"searches\":[{\"limit\":1},{\"query\":[1,2,3]},{\"query\":5}]}");
    const struct rest_queries *s = &f->out.queries;
    assert_int_equal(s->len, 3);
    assert_int_equal(s->list[0].plan.root.limit, 1);
    assert_int_equal(s->list[1].plan.root.inputs[0].kind, QUERY_INPUT_VECTOR);
    assert_int_equal(s->list[2].plan.root.inputs[0].kind, QUERY_INPUT_POINT);
    run_good(f, legacy_batch, "{\"searches\":[]}");
    assert_int_equal(f->out.queries.len, 0);
}

/* --- reads ------------------------------------------------------------------------------------ */

static void test_retrieve_keeps_order_and_repeats(void **state)
{
    struct fixture *f = *state;
    run_good(f, retrieve,
             "{\"ids\":[7,\"" UUID "\",7],\"with_payload\":true,\"with_vector\":true}");
    const struct rest_retrieve *r = &f->out.retrieve;
    assert_int_equal(r->ids.len, 3);
    assert_id(&r->ids.list[0], point_id_num(7));
    assert_id(&r->ids.list[1], uuid(UUID));
    assert_id(&r->ids.list[2], point_id_num(7));
    assert_int_equal(r->payload.kind, REST_SELECT_ALL);
    assert_int_equal(r->spaces, 0x3);
    run_good(f, retrieve, "{\"ids\":[]}");
    assert_int_equal(r->ids.len, 0);
    assert_int_equal(r->payload.kind, REST_SELECT_NONE);
}

static void test_scroll_and_count(void **state)
{
    struct fixture *f = *state;
    run_good(f, scroll, "{}");
    assert_int_equal(f->out.scroll.limit, 10);
    assert_int_equal(f->out.scroll.payload.kind, REST_SELECT_ALL);
    assert_false(f->out.scroll.has_offset || f->out.scroll.spaces != 0);
    run_good(f, scroll,
             "{\"offset\":18446744073709551615,\"limit\":3,\"filter\":{},"
             "\"with_payload\":false,\"with_vectors\":true}");
    assert_true(f->out.scroll.has_offset && f->out.scroll.spaces == 0x3);
    assert_id(&f->out.scroll.offset, point_id_num(UINT64_MAX));
    assert_filter(f, f->out.scroll.filter, "{}");
    assert_int_equal(f->out.scroll.payload.kind, REST_SELECT_NONE);
    run_good(f, count, "{\"filter\":{\"must\":{\"has_id\":[1]}},\"exact\":false}");
    assert_filter(f, f->out.count.filter, "{\"must\":{\"has_id\":[1]}}");
}

static void test_bad_reads_are_refused(void **state)
{
    static const struct bad cases[] = {
        { retrieve, "{}", SHOAL_EPARSE, "key \"ids\" is missing" },
        { retrieve, "{\"ids\":5}", SHOAL_EPARSE, "ids: must be an array, not integer" },
        { retrieve, "{\"ids\":[1,{}]}", SHOAL_EPARSE,
          "ids[1]: must be an unsigned integer or a UUID, not object" },
        { retrieve, "{\"ids\":[1,-7]}", SHOAL_EPARSE,
          "ids[1]: value -7 is not a valid point ID, valid values are either an unsigned integer "
          "or "
          "a UUID" },
        { retrieve, "{\"ids\":[1],\"with_payload\":3}", SHOAL_EPARSE,
          "with_payload: must be a boolean, an array or an object, not integer" },
        { scroll, "{\"limit\":0}", SHOAL_EVALIDATION,
          "limit: value 0 invalid, must be 1 or larger" },
        { scroll, "{\"offset\":1.5}", SHOAL_EPARSE,
          "offset: value 1.5 is not a valid point ID, valid values are either an unsigned integer "
          "or a UUID" },
        { scroll, "{\"filter\":{\"most\":[]}}", SHOAL_EPARSE,
          "filter: most: unknown key \"most\"; it is no clause (must, should, must_not, "
          "min_should), and a field is compared with single values or by {\"$in\": [..]}" },
        { count, "{\"exact\":\"yes\"}", SHOAL_EPARSE, "exact: must be true or false, not string" },
    };
    run_bad(*state, cases, LEN(cases));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_query_has_defaults, setup, teardown),
        cmocka_unit_test_setup_teardown(test_query_takes_everything, setup, teardown),
        cmocka_unit_test_setup_teardown(test_nulls_count_as_absent, setup, teardown),
        cmocka_unit_test_setup_teardown(test_ids_are_exact, setup, teardown),
        cmocka_unit_test_setup_teardown(test_vectors_come_in_every_form, setup, teardown),
        cmocka_unit_test_setup_teardown(test_bad_searches_are_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(test_bad_queries_are_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(test_batches_keep_their_order, setup, teardown),
        cmocka_unit_test_setup_teardown(test_compressed_vectors_are_passed_over_or_trusted, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_retrieve_keeps_order_and_repeats, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_query_is_of_the_space_that_it_names, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_retrieve_keeps_order_and_repeats, setup, teardown),
        cmocka_unit_test_setup_teardown(test_groups_are_a_query_and_a_key, setup, teardown),
        cmocka_unit_test_setup_teardown(test_formulas_are_kept_as_they_are, setup, teardown),
        cmocka_unit_test_setup_teardown(test_scroll_and_count, setup, teardown),
        cmocka_unit_test_setup_teardown(test_bad_reads_are_refused, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
