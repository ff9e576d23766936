/* Processes of several releases share a cluster, so these texts are those that 0.4.0 sends. */
#include "base/json/json_codec.h"
#include "base/json/json_literal.h"
#include "models/generate_json.h"
#include "models/worker_facts.h"
#include "models/workers/model_worker_calls.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define BYTES_MAX (1U << 20)

static enum shoal_err decode(const struct json_type *t, const char *text, struct arena *arena,
                             void *out)
{
    return json_decode_text(t, slice_from_str(text), arena, out, NULL);
}

static void assert_round_trip(const struct json_type *t, const char *text)
{
    SCOPED(arena_release) struct arena arena = arena_make(BYTES_MAX);
    SCOPED(buf_release) struct buf printed = buf_make(BYTES_MAX);
    void *value = arena_array(&arena, 1, t->size);
    assert_non_null(value);
    assert_int_equal(decode(t, text, &arena, value), SHOAL_OK);
    assert_int_equal(json_encode(t, value, &printed), SHOAL_OK);
    assert_string_equal(buf_cstr(&printed), text);
}

static enum shoal_err parse_generation(const char *text, struct arena *arena,
                                       struct generator_request *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    *out = (struct generator_request){ .messages_len = 0 };
    TRY(json_parse(slice_from_str(text), &doc, NULL));
    return generate_json_parse(json_root(doc), arena, out, NULL);
}

static void test_inference_calls_keep_their_text(void **state)
{
    (void)state;
    assert_round_trip(worker_read_rpc.request, "{\"question\":\"q\",\"text\":\"t\"}");
    assert_round_trip(worker_rank_rpc.request,
                      "{\"question\":\"q\",\"model\":\"m\",\"texts\":[\"a\",\"b\"],"
                      "\"within_ms\":5,\"has_fallback\":true}");
    assert_round_trip(worker_rank_rpc.reply,
                      "{\"scores\":[0.5,null],\"truncated\":[1],\"tokens\":7}");
    assert_round_trip(worker_locate_rpc.reply, "{\"locations\":[[0.5,1.5],[]],\"tokens\":7}");
    assert_round_trip(worker_entail_rpc.request,
                      "{\"model\":\"m\",\"premise\":\"p\",\"hypotheses\":[\"h\"]}");
    assert_round_trip(worker_entail_rpc.reply,
                      "{\"probabilities\":[[0.5,0.125,0.375]],\"truncated\":[],\"tokens\":7}");
    assert_round_trip(worker_count_rpc.reply, "{\"tokens_each\":[3,4],\"tokens_max\":256}");
}

static void test_a_request_to_generate_keeps_its_text(void **state)
{
    static const char *const requests[] = {
        "{\"chat\":[{\"role\":\"user\",\"content\":\"\"}],\"stop\":[],\"max_tokens\":0,"
        "\"temperature\":0.5,\"seed\":0,\"version\":2,\"format\":0}",
        "{\"chat\":[],\"max_tokens\":4,\"seed\":1,\"version\":2,\"prompt\":\"p\","
        "\"prompt_is_plain\":false,\"tools\":[{\"name\":\"f\",\"strict\":false}],\"tool_choice\":2,"
        "\"parallel_tool_calls\":false,\"format\":0,\"top_logprobs\":0}",
    };
    (void)state;
    for (size_t i = 0; i < sizeof(requests) / sizeof(requests[0]); i++) {
        SCOPED(arena_release) struct arena arena = arena_make(BYTES_MAX);
        SCOPED(buf_release) struct buf printed = buf_make(BYTES_MAX);
        struct generator_request request;
        assert_int_equal(parse_generation(requests[i], &arena, &request), SHOAL_OK);
        assert_int_equal(JSON_BUILD(&printed, KV_BY(NULL, generate_json_put, &request)), SHOAL_OK);
        assert_string_equal(buf_cstr(&printed), requests[i]);
    }
}

static void test_a_plain_chat_of_a_gateway_of_0_6_is_read(void **state)
{
    SCOPED(arena_release) struct arena arena = arena_make(BYTES_MAX);
    struct generator_request request;
    (void)state;
    assert_int_equal(parse_generation("{\"messages\":[{\"role\":\"user\",\"content\":\"Hi\"}]}",
                                      &arena, &request),
                     SHOAL_OK);
    assert_true(request.messages_len == 1 && slice_is(request.messages[0].content, "Hi"));
}

static void test_a_malformed_or_later_request_to_generate_is_refused(void **state)
{
    SCOPED(arena_release) struct arena arena = arena_make(BYTES_MAX);
    struct generator_request request;
    (void)state;
    assert_int_equal(parse_generation("{\"stop\":null}", &arena, &request), SHOAL_OK);
    assert_int_equal(parse_generation("{\"stop\":[1]}", &arena, &request), SHOAL_EINVAL);
    assert_int_equal(parse_generation("{\"messages\":[{}]}", &arena, &request), SHOAL_EINVAL);
    assert_int_equal(parse_generation("{\"version\":2,\"format\":3}", &arena, &request),
                     SHOAL_EINVAL);
    assert_int_equal(parse_generation("{\"version\":3}", &arena, &request), SHOAL_EUNSUPPORTED);
}

static void test_an_order_of_a_later_kind_leaves_the_rest_of_its_reply(void **state)
{
    SCOPED(arena_release) struct arena arena = arena_make(BYTES_MAX);
    struct worker_instructions told = { .keep_len = 0 };
    (void)state;
    assert_round_trip(&worker_instructions_type,
                      "{\"gateways\":[{\"url\":\"u\",\"zone\":\"\"}],\"order\":3,\"model\":\"m\","
                      "\"kind\":\"generator\",\"fetch\":false,\"evict\":[\"e\"]}");
    assert_int_equal(decode(&worker_instructions_type,
                            "{\"order\":3,\"model\":\"m\",\"kind\":\"painter\",\"keep\":[\"k\"]}",
                            &arena, &told),
                     SHOAL_OK);
    assert_int_equal(told.order.id, 0);
    assert_int_equal(told.keep_len, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_inference_calls_keep_their_text),
        cmocka_unit_test(test_a_request_to_generate_keeps_its_text),
        cmocka_unit_test(test_a_plain_chat_of_a_gateway_of_0_6_is_read),
        cmocka_unit_test(test_a_malformed_or_later_request_to_generate_is_refused),
        cmocka_unit_test(test_an_order_of_a_later_kind_leaves_the_rest_of_its_reply),
    };
    return cmocka_run_group_tests_name("model_messages", tests, NULL, NULL);
}
