/* The model router: registration, placement, and waiting for an expected worker. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/mem.h"
#include "models/generate_json.h"
#include "models/routing/model_router.h"
#include "models/scheduling/scheduler_placement.h"
#include "query/query.h"
#include "slm/hub/signature.h"
#include "tests/support/clock_manual.h"
#include "wire/transport.h"

#include <string.h>

#define START_NS UINT64_C(1000000000000)
#define MODEL "\"models\":[{\"name\":\"t\",\"kind\":\"generator\"}]"

struct fixture {
    struct clock_manual clock; /* waits take no time, and end with what `comes` registers */
    const char *comes;
    struct transport *transport;
    struct peers *peers;
    struct model_router *model_router;
    size_t live;
};

static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof(*f));
    f->live = mem_live();
    clock_manual_init(&f->clock, START_NS);
    assert_int_equal(transport_nng_new(0, clock_real(), &f->transport, NULL), SHOAL_OK);
    assert_int_equal(peers_new(f->transport, &f->peers), SHOAL_OK);
    assert_int_equal(model_router_new(f->peers, &f->clock.clock, &f->model_router), SHOAL_OK);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    model_router_free(f->model_router);
    peers_free(f->peers);
    transport_free(f->transport);
    const bool leaked = mem_live() != f->live;
    test_free(f);
    return leaked ? -1 : 0;
}

static enum shoal_err register_models(struct fixture *f, const char *lists)
{
    struct json_doc *doc = NULL;
    struct buf text;
    buf_init(&text, 1u << 16);
    assert_int_equal(
        buf_printf(&text, "{\"release\":6,\"name\":\"g\",\"url\":\"tcp://127.0.0.1:1\",%s}", lists),
        SHOAL_OK);
    assert_int_equal(json_parse(buf_slice(&text), &doc, NULL), SHOAL_OK);
    const enum shoal_err rc = model_router_register(f->model_router, json_root(doc), NULL);
    json_free(doc);
    buf_release(&text);
    return rc;
}

static enum shoal_err find(struct fixture *f, enum model_kind kind, const char *name,
                           struct served_model *out)
{
    return model_router_find(f->model_router, kind, slice_from_str(name), out, NULL);
}

static void test_both_lists_of_a_worker_of_0_6_count(void **state)
{
    struct fixture *f = *state;
    struct served_model m;
    assert_int_equal(register_models(f, "\"models\":[{\"name\":\"p\",\"kind\":\"painter\"}]"),
                     SHOAL_EPROTO);
    assert_int_equal(register_models(f, "\"models\":[{\"name\":\"t\",\"kind\":\"generator\","
                                        "\"parameters\":7,\"read_tokens_per_s\":300}],"
                                        "\"more_models\":[{\"name\":\"p\",\"kind\":\"painter\"},"
                                        "{\"name\":\"u\",\"kind\":\"generator\"}]"),
                     SHOAL_OK);
    assert_int_equal(find(f, MODEL_GENERATOR, "u", &m), SHOAL_OK);
    assert_int_equal(m.read_tokens_per_s, 0);
    assert_int_equal(find(f, MODEL_GENERATOR, "", &m), SHOAL_OK);
    assert_string_equal(m.name, "t");
    assert_int_equal(m.read_tokens_per_s, 300);
}

static void test_a_worker_before_0_6_is_refused_by_name(void **state)
{
    static const char *const cases[][2] = {
        { "{\"name\":\"g\",\"url\":\"tcp://127.0.0.1:1\"," MODEL "}",
          "worker g runs a release before 0.6.0" },
        { "{\"name\":\"h\",\"release\":5,\"url\":\"tcp://127.0.0.1:1\"," MODEL "}",
          "worker h runs a release before 0.6.0" },
    };
    struct fixture *f = *state;
    struct served_model m;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        SCOPED(json_free) struct json_doc *doc = NULL;
        struct errbuf why = { 0 };
        assert_int_equal(json_parse(slice_from_str(cases[i][0]), &doc, NULL), SHOAL_OK);
        assert_int_equal(model_router_register(f->model_router, json_root(doc), &why),
                         SHOAL_EVALIDATION);
        assert_non_null(strstr(why.text, cases[i][1]));
        assert_int_equal(model_router_list(f->model_router, &m, 1), 0);
    }
}

/* Registers one of these names at an address of its own, with the model t. */
static void register_sleeper(struct fixture *f, const char *name, int port, bool asleep)
{
    struct json_doc *doc = NULL;
    struct buf text;
    buf_init(&text, 1u << 16);
    assert_int_equal(buf_printf(&text,
                                "{\"release\":6,"
                                "\"name\":\"%s\",\"url\":\"tcp://127.0.0.1:%d\",\"models\":["
                                "{\"name\":\"t\",\"kind\":\"generator\",\"asleep\":%s}]}",
                                name, port, asleep ? "true" : "false"),
                     SHOAL_OK);
    assert_int_equal(json_parse(buf_slice(&text), &doc, NULL), SHOAL_OK);
    assert_int_equal(model_router_register(f->model_router, json_root(doc), NULL), SHOAL_OK);
    json_free(doc);
    buf_release(&text);
}

static void test_a_model_that_is_awake_is_preferred(void **state)
{
    struct fixture *f = *state;
    struct served_model m;
    register_sleeper(f, "a", 1, true);
    assert_int_equal(find(f, MODEL_GENERATOR, "", &m), SHOAL_OK);
    assert_true(m.asleep);
    register_sleeper(f, "b", 2, false);
    assert_int_equal(find(f, MODEL_GENERATOR, "", &m), SHOAL_OK);
    assert_false(m.asleep);
    assert_int_equal(model_router_list(f->model_router, &m, 1), 1); /* awake somewhere */
    assert_false(m.asleep);
    register_sleeper(f, "b", 2, true);
    assert_int_equal(model_router_list(f->model_router, &m, 1), 1);
    assert_true(m.asleep);
}

/* Registers a worker whose model t has this context, by which a test tells where a call went. */
static void register_worker(struct fixture *f, unsigned context, bool is_remote)
{
    struct json_doc *doc = NULL;
    struct buf text;
    buf_init(&text, 1u << 16);
    assert_int_equal(buf_printf(&text,
                                "{\"release\":6,"
                                "\"name\":\"w%u\",\"url\":\"tcp://127.0.0.1:%u\",\"models\":["
                                "{\"name\":\"t\",\"kind\":\"generator\",\"context\":%u}]}",
                                context, context, context),
                     SHOAL_OK);
    assert_int_equal(json_parse(buf_slice(&text), &doc, NULL), SHOAL_OK);
    assert_int_equal((is_remote ? model_router_register_remote
                                : model_router_register)(f->model_router, json_root(doc), NULL),
                     SHOAL_OK);
    json_free(doc);
    buf_release(&text);
}

static size_t choose_longest_context(const struct placement_request *request,
                                     const struct placement_candidate *candidates, size_t len)
{
    size_t best = 0;
    assert_int_equal(request->kind, MODEL_GENERATOR);
    assert_true(slice_is(request->model, "t"));
    for (size_t i = 1; i < len; i++) {
        best = candidates[i].model->context > candidates[best].model->context ? i : best;
    }
    return best;
}

static void test_another_placement_policy_is_obeyed(void **state)
{
    static const struct placement_policy longest_context = { .choose = choose_longest_context };
    struct fixture *f = *state;
    struct served_model m;
    register_worker(f, 4, false);
    clock_manual_advance_ns(&f->clock, MODEL_ROUTER_STALE_MS * UINT64_C(1000000) + 1);
    register_worker(f, 3, true);
    register_worker(f, 1, false);
    register_worker(f, 2, false);
    assert_int_equal(find(f, MODEL_GENERATOR, "t", &m), SHOAL_OK);
    assert_int_equal(m.context, 1);
    model_router_set_policy(f->model_router, &longest_context);
    assert_int_equal(find(f, MODEL_GENERATOR, "t", &m), SHOAL_OK);
    assert_int_equal(m.context, 3); /* The silent worker is no candidate. */
    assert_int_equal(model_router_find(model_router_local(f->model_router), MODEL_GENERATOR,
                                       SLICE_LIT("t"), &m, NULL),
                     SHOAL_OK);
    assert_int_equal(m.context, 2); /* In the local view the remote one is none either. */
}

static void test_the_default_policy_weighs_requests_then_memory_then_distance(void **state)
{
    const struct served_model awake = { .asleep = false };
    const struct served_model asleep = { .asleep = true };
    const struct placement_request request = { .kind = MODEL_GENERATOR };
    /* Each of the first four is better than all before it. The last is as good as the fourth. */
    const struct placement_candidate list[] = {
        { .model = &awake, .requests = 1 },
        { .model = &asleep },
        { .model = &awake, .is_remote = true },
        { .model = &awake },
        { .model = &awake },
    };
    (void)state;
    for (size_t len = 1; len <= 5; len++) {
        assert_int_equal(placement_fewest_requests.choose(&request, list, len),
                         len < 5 ? len - 1 : 3);
    }
}

static void test_only_plain_text_goes_on_at_another_generator(void **state)
{
    const struct chat_tool tool = { .name = SLICE_LIT("f") };
    const struct generator_request requests[] = {
        { .sampling.min_p = 0.5F },
        { .tools = { .list = &tool, .len = 1, .choice = TOOL_CHOICE_NONE } },
        { .tools = { .list = &tool, .len = 1 } },
        { .format = OUTPUT_JSON_OBJECT },
        { .wants_logprobs = true },
    };
    (void)state;
    for (size_t i = 0; i < sizeof(requests) / sizeof(*requests); i++) {
        assert_int_equal(generate_json_can_resume(&requests[i]), i < 2);
    }
}

static void test_a_silent_generator_is_not_used(void **state)
{
    struct fixture *f = *state;
    struct served_model m;
    assert_int_equal(register_models(f, MODEL), SHOAL_OK);
    clock_manual_advance_ns(&f->clock, MODEL_ROUTER_STALE_MS * UINT64_C(1000000));
    assert_int_equal(find(f, MODEL_GENERATOR, "", &m), SHOAL_OK);
    assert_int_equal(model_router_list(f->model_router, &m, 1), 1);
    clock_manual_advance_ns(&f->clock, 1);
    assert_int_equal(find(f, MODEL_GENERATOR, "", &m), SHOAL_EUNAVAILABLE);
    assert_int_equal(model_router_list(f->model_router, &m, 1), 0);
    assert_int_equal(register_models(f, MODEL), SHOAL_OK);
    assert_int_equal(find(f, MODEL_GENERATOR, "", &m), SHOAL_OK);
}

/* --- waiting -------------------------------------------------------------------------------- */

static bool register_meanwhile(void *arg, uint64_t until_ns)
{
    struct fixture *f = arg;
    (void)until_ns;
    assert_int_equal(register_models(f, f->comes), SHOAL_OK);
    return true;
}

static void test_an_expected_generator_is_waited_for(void **state)
{
    struct fixture *f = *state;
    struct served_model m;
    assert_int_equal(find(f, MODEL_GENERATOR, "", &m), SHOAL_EUNAVAILABLE);
    model_router_expect(f->model_router, "g");
    f->comes = MODEL;
    f->clock.meanwhile = register_meanwhile;
    f->clock.arg = f;
    assert_int_equal(find(f, MODEL_GENERATOR, "", &m), SHOAL_OK);
    assert_string_equal(m.name, "t");
    /* It is there: what it has not is not waited for. */
    f->clock.meanwhile = NULL;
    assert_int_equal(find(f, MODEL_EMBEDDER, "", &m), SHOAL_EUNAVAILABLE);
    assert_int_equal(f->clock.now_ns, START_NS);
}

static void test_a_wait_ends_when_the_generator_does_not_come(void **state)
{
    struct fixture *f = *state;
    struct served_model m;
    struct errbuf why = { 0 };
    model_router_expect(f->model_router, "g");
    assert_int_equal(
        model_router_find(f->model_router, MODEL_GENERATOR, slice_from_str(""), &m, &why),
        SHOAL_EUNAVAILABLE);
    assert_non_null(strstr(why.text, "still starting"));
    assert_int_equal(f->clock.now_ns, START_NS + MODEL_ROUTER_START_MS * UINT64_C(1000000));
}

static bool stop_meanwhile(void *arg, uint64_t until_ns)
{
    struct fixture *f = arg;
    (void)until_ns;
    model_router_stop(f->model_router);
    return true;
}

static void test_a_stop_ends_the_waits(void **state)
{
    struct fixture *f = *state;
    struct served_model m;
    model_router_expect(f->model_router, "g");
    f->clock.meanwhile = stop_meanwhile;
    f->clock.arg = f;
    assert_int_equal(find(f, MODEL_GENERATOR, "", &m), SHOAL_EUNAVAILABLE);
    assert_int_equal(f->clock.now_ns, START_NS);
}

static void test_each_request_waits_for_a_worker_once(void **state)
{
    struct fixture *f = *state;
    const struct model_scheduling scheduling = { .policy = "dynamic", .wait_ms = 1000 };
    struct served_model m;
    struct arena arena;
    arena_init(&arena, 1u << 20);
    assert_int_equal(model_router_schedule(f->model_router, &scheduling, NULL), SHOAL_OK);
    for (uint64_t request = 1; request <= 2; request++) { /* Both have the same deadline. */
        struct query_stats stats = { .work = 0 };
        const struct query_context ctx = { .deadline_ns = 2 * START_NS,
                                           .arena = &arena,
                                           .stats = &stats };
        for (enum model_kind kind = MODEL_EMBEDDER; kind <= MODEL_READER; kind++) {
            struct model_router *view = model_router_for(f->model_router, &ctx, NULL);
            assert_int_equal(model_router_find(view, kind, SLICE_LIT(""), &m, NULL),
                             SHOAL_EUNAVAILABLE);
        }
        assert_int_equal(f->clock.now_ns, START_NS + request * 1000000000);
    }
    arena_release(&arena);
}

/* --- causes --------------------------------------------------------------------------------- */

static void assert_refused(struct fixture *f, const char *name, const char *cause)
{
    struct served_model m;
    struct errbuf why = { 0 };
    assert_int_equal(
        model_router_find(f->model_router, MODEL_GENERATOR, slice_from_str(name), &m, &why),
        SHOAL_EUNAVAILABLE);
    assert_non_null(strstr(why.text, cause));
}

static void test_a_refusal_quotes_the_pins_that_cause_it(void **state)
{
    struct fixture *f = *state;
    const struct model_scheduling scheduling = { .policy = "dynamic",
                                                 .pins = "t=gpu u=x  org/T=big" };
    assert_int_equal(model_router_schedule(f->model_router, &scheduling, NULL), SHOAL_OK);
    assert_int_equal(register_models(f, MODEL), SHOAL_OK);
    assert_refused(f, "t", "t is pinned by --pin t=gpu --pin org/T=big,");
    assert_refused(f, "", "t is pinned");
    assert_refused(f, "u", "--pin u=x,");
    assert_refused(f, "v", "no generator with");
    assert_false(model_router_withholds(f->model_router, MODEL_EMBEDDER, SLICE_LIT("t"), NULL));
    assert_int_equal(register_models(f, MODEL ",\"failed_model\":\"t\","
                                              "\"order_trouble\":\"t: not signed\""),
                     SHOAL_OK);
    assert_refused(f, "t", "worker g could not take t: not signed");
    struct errbuf why = { 0 };
    assert_true(model_router_withholds(f->model_router, MODEL_GENERATOR, SLICE_LIT("u"), &why));
    assert_null(strstr(why.text, "not signed"));
    struct served_model m;
    assert_int_equal(model_router_find(f->model_router, MODEL_EMBEDDER, SLICE_LIT("t"), &m, &why),
                     SHOAL_EUNAVAILABLE);
    assert_non_null(strstr(why.text, "t is of the kind generator"));
}

static struct served_model signed_by(const char *letters)
{
    struct served_model m = { .signers_len = strlen(letters) };
    for (size_t i = 0; i < m.signers_len; i++) {
        const struct ssh_public_key key = { { (uint8_t)letters[i] } };
        ssh_public_key_fingerprint(&key, m.signers[i]);
    }
    return m;
}

static void test_a_model_is_trusted_only_if_each_of_its_copies_is(void **state)
{
    static const struct {
        const char *first, *second;
        bool is_refused;
    } cases[] = { { "a", "a", false },  { "a", "bc", false }, { "a", "", true },
                  { "", "a", true },    { "ab", "z", true },  { "abcd", "a", false },
                  { "abcd", "e", true } };
    const struct trusted_keys keys = {
        .keys = { { { 'a' } }, { { 'b' } }, { { 'c' } }, { { 'd' } }, { { 'e' } } }, .len = 5
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct served_model m = signed_by(cases[i].first);
        const struct served_model copy = signed_by(cases[i].second);
        served_model_add_signers(&m, &copy);
        served_model_check_signers(&m, &keys);
        assert_int_equal(m.is_refused, cases[i].is_refused);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_both_lists_of_a_worker_of_0_6_count, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_worker_before_0_6_is_refused_by_name, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_model_that_is_awake_is_preferred, setup, teardown),
        cmocka_unit_test_setup_teardown(test_another_placement_policy_is_obeyed, setup, teardown),
        cmocka_unit_test(test_the_default_policy_weighs_requests_then_memory_then_distance),
        cmocka_unit_test(test_only_plain_text_goes_on_at_another_generator),
        cmocka_unit_test_setup_teardown(test_a_silent_generator_is_not_used, setup, teardown),
        cmocka_unit_test_setup_teardown(test_an_expected_generator_is_waited_for, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_wait_ends_when_the_generator_does_not_come, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_stop_ends_the_waits, setup, teardown),
        cmocka_unit_test_setup_teardown(test_each_request_waits_for_a_worker_once, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_refusal_quotes_the_pins_that_cause_it, setup,
                                        teardown),
        cmocka_unit_test(test_a_model_is_trusted_only_if_each_of_its_copies_is),
    };
    return cmocka_run_group_tests_name("model_router", tests, NULL, NULL);
}
