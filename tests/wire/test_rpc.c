/* Internal calls over the network in memory, and within one process. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/support/heap.h"
#include "tests/support/transport_mem.h"
#include "wire/rpc.h"

#include <string.h>

#define URL "mem://a"
#define TIMEOUT_MS 400U
#define DEADLINE_NS UINT64_C(1000000000)

struct sim {
    struct clock_manual clock;
    struct rand_seeded rand;
    struct transport *network;
    struct transport_listener *listener;
    struct transport_peer *peer;
    struct arena arena;
    struct buf last;      /* the last request's frame */
    struct rpc_call seen; /* by the last handler */
    struct transport_exchange *parked;
    size_t live_before;
};

struct word {
    struct slice text;
    uint64_t count;
};

static const struct json_key word_keys[] = {
    { JSON_FIELD("text", struct word, text), .required = true },
    { JSON_FIELD("count", struct word, count) },
};
static const struct json_type word_type = { JSON_OBJECT_TYPE(struct word, word_keys) };

static enum shoal_err answer_count(void *sim, struct rpc_call *call, struct errbuf *why)
{
    const struct word *request = call->request;
    struct word *reply = call->reply;
    ((struct sim *)sim)->seen = *call;
    if (request->count == 0) {
        return err_set(why, SHOAL_ECONFLICT, "nothing to count");
    }
    reply->text = request->text;
    reply->count += request->count + 1;
    return SHOAL_OK;
}

static enum shoal_err answer_join(void *sim, struct rpc_call *call, struct errbuf *why)
{
    SCOPED(buf_release) struct buf joined = buf_make(100);
    (void)sim;
    (void)why;
    TRY(buf_append_slice(&joined, ((const struct word *)call->request)->text));
    TRY(buf_append_slice(&joined, call->bytes));
    return rpc_keep_text(call, &joined);
}

static enum shoal_err answer_later(void *sim, struct rpc_call *call, struct errbuf *why)
{
    (void)why;
    ((struct sim *)sim)->parked = TAKE(call->exchange);
    return SHOAL_OK;
}

static const struct rpc count_rpc = {
    .name = "count", .request = &word_type, .reply = &word_type, .handler = answer_count
};
static const struct rpc join_rpc = { .name = "join",
                                     .request = &word_type,
                                     .reply = &rpc_verbatim_type,
                                     .handler = answer_join,
                                     .has_bytes = true };
static const struct rpc later_rpc = { .name = "later", .handler = answer_later };

static void on_request(void *arg, struct transport_exchange *x, struct slice message)
{
    struct sim *s = arg;
    struct frame f;
    struct wire_call call;
    buf_reset(&s->last);
    (void)buf_append_slice(&s->last, message);
    assert_int_equal(frame_decode(message, &f, NULL), SHOAL_OK);
    if (f.kind == WIRE_WORKER_CALL) {
        rpc_answer(&join_rpc, s, x, &f, DEADLINE_NS);
    } else {
        assert_int_equal(wire_decode_call(&f, &s->arena, &call, NULL), SHOAL_OK);
        rpc_answer(slice_is(call.op, "later") ? &later_rpc : &count_rpc, s, x, &f, DEADLINE_NS);
    }
}

static int setup(void **state)
{
    static struct sim s;
    s = (struct sim){ .live_before = test_heap_live(),
                      .arena = arena_make(1U << 20),
                      .last = buf_make(1000) };
    clock_manual_init(&s.clock, 1);
    rand_seeded_init(&s.rand, 1);
    const struct transport_mem_config config = { .clock = &s.clock, .rand = &s.rand.source };
    assert_int_equal(transport_mem_new(&config, &s.network, NULL), SHOAL_OK);
    assert_int_equal(transport_listen(s.network, URL, on_request, &s, &s.listener, NULL), SHOAL_OK);
    assert_int_equal(transport_dial(s.network, URL, &s.peer, NULL), SHOAL_OK);
    *state = &s;
    return 0;
}

static int teardown(void **state)
{
    struct sim *s = *state;
    transport_peer_free(s->peer);
    transport_listener_free(s->listener);
    transport_free(s->network);
    arena_release(&s->arena);
    buf_release(&s->last);
    return test_heap_live() == s->live_before ? 0 : -1;
}

static struct rpc_target target(struct sim *s, bool is_local)
{
    return (struct rpc_target){ is_local ? s : NULL, s->peer, &s->clock.clock };
}

static struct rpc_call call_of(struct sim *s, const struct rpc *rpc, const void *request,
                               void *reply)
{
    return (struct rpc_call){ .rpc = rpc,
                              .request = request,
                              .reply = reply,
                              .arena = &s->arena,
                              .deadline_ns = DEADLINE_NS,
                              .trace_id = 7,
                              .flow = 9 };
}

static void test_local_and_remote_calls_agree_and_only_remote_ones_are_encoded(void **state)
{
    struct sim *s = *state;
    for (int is_local = 1; is_local >= 0; is_local--) {
        struct word request = { SLICE_LIT("a \"b\""), 2 };
        struct word reply = { .count = 100 };
        struct errbuf why = { 0 };
        struct rpc_call call = call_of(s, &count_rpc, &request, &reply);
        assert_int_equal(rpc_run(&call, target(s, is_local), &why), SHOAL_OK);
        assert_true(slice_equal(reply.text, request.text));
        assert_int_equal(reply.count, 3);
        assert_int_equal(s->seen.request == &request, is_local);
        assert_int_equal(s->last.len == 0, is_local);
        assert_true(s->seen.trace_id == 7 && s->seen.flow == 9);
        request.count = 0;
        assert_int_equal(rpc_run(&call, target(s, is_local), &why), SHOAL_ECONFLICT);
        assert_string_equal(why.text, "nothing to count");
        assert_true(call.was_answered);
    }
}

static void test_the_frame_is_a_plain_call(void **state)
{
    struct sim *s = *state;
    const struct word request = { SLICE_LIT("a"), 2 };
    struct word reply;
    struct rpc_call call = call_of(s, &count_rpc, &request, &reply);
    assert_int_equal(rpc_wait(&call, s->peer, TIMEOUT_MS, NULL), SHOAL_OK);
    SCOPED(buf_release) struct buf expected = buf_make(1000);
    const struct wire_meta meta = { .timeout_ms = TIMEOUT_MS, .trace_id = 7 };
    const struct wire_call plain = { .op = SLICE_LIT("count"),
                                     .json = SLICE_LIT("{\"text\":\"a\",\"count\":2}"),
                                     .flow = 9 };
    assert_int_equal(wire_encode_call(&expected, WIRE_CALL, &meta, &plain), SHOAL_OK);
    assert_true(slice_equal(buf_slice(&s->last), buf_slice(&expected)));
}

static void test_a_request_may_have_more_members_but_needs_the_required_ones(void **state)
{
    struct sim *s = *state;
    const struct rpc loose = { .name = "count",
                               .request = &rpc_verbatim_type,
                               .reply = &word_type };
    struct slice request = SLICE_LIT("{\"new\":[],\"text\":\"a\",\"count\":1}");
    struct word reply;
    struct errbuf why = { 0 };
    struct rpc_call call = call_of(s, &loose, &request, &reply);
    assert_int_equal(rpc_wait(&call, s->peer, TIMEOUT_MS, &why), SHOAL_OK);
    request = SLICE_LIT("{\"count\":1}");
    assert_int_equal(rpc_wait(&call, s->peer, TIMEOUT_MS, &why), SHOAL_EPROTO);
    assert_string_equal(why.text, "count: key \"text\" is missing");
}

static void test_silence_is_no_answer_and_a_late_call_is_not_sent(void **state)
{
    struct sim *s = *state;
    struct rpc_call call = call_of(s, &later_rpc, NULL, NULL);
    assert_int_equal(transport_mem_cut(s->network, URL, true), SHOAL_OK);
    assert_int_equal(rpc_run(&call, target(s, false), NULL), SHOAL_ETIMEOUT);
    assert_false(call.was_answered);
    assert_int_equal(transport_mem_cut(s->network, URL, false), SHOAL_OK);
    assert_int_equal(rpc_run(&call, target(s, false), NULL), SHOAL_ETIMEOUT);
    assert_int_equal(s->last.len, 0);
}

static void test_bytes_travel_both_ways(void **state)
{
    struct sim *s = *state;
    const struct word request = { SLICE_LIT("a"), 0 };
    struct slice reply;
    for (int is_local = 0; is_local <= 1; is_local++) {
        struct rpc_call call = call_of(s, &join_rpc, &request, &reply);
        call.bytes = SLICE_LIT("\0\377");
        assert_int_equal(rpc_run(&call, target(s, is_local), NULL), SHOAL_OK);
        assert_true(slice_equal(reply, SLICE_LIT("a\0\377")));
    }
}

static void test_a_handler_may_answer_after_a_later_call(void **state)
{
    struct sim *s = *state;
    const struct word request = { SLICE_LIT("a"), 2 };
    struct word reply;
    struct transport_pending pending;
    struct rpc_call first = call_of(s, &later_rpc, NULL, NULL);
    struct rpc_call second = call_of(s, &count_rpc, &request, &reply);
    assert_int_equal(rpc_begin(&first, s->peer, TIMEOUT_MS, &pending, NULL), SHOAL_OK);
    assert_int_equal(rpc_wait(&second, s->peer, TIMEOUT_MS, NULL), SHOAL_OK);
    assert_non_null(s->parked);
    SCOPED(buf_release) struct buf out = buf_make(1000);
    rpc_reply(s->parked, &(struct frame){ .kind = WIRE_CALL }, SHOAL_EBUSY, &out, NULL);
    assert_int_equal(rpc_end(&first, &pending, NULL), SHOAL_EBUSY);
}

static void test_a_call_fails_or_is_right_whichever_allocation_fails(void **state)
{
    struct sim *s = *state;
    const struct word request = { SLICE_LIT("a"), 2 };
    bool has_failed = true;
    for (size_t nth = 0; has_failed; nth++) {
        struct word reply;
        struct rpc_call call = call_of(s, &count_rpc, &request, &reply);
        arena_release(&s->arena);
        test_heap_fail_at(nth);
        const enum shoal_err rc = rpc_wait(&call, s->peer, TIMEOUT_MS, NULL);
        has_failed = test_heap_failed();
        test_heap_fail_never();
        assert_true(rc == SHOAL_OK ? reply.count == 3 : has_failed);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_local_and_remote_calls_agree_and_only_remote_ones_are_encoded),
        TEST(test_the_frame_is_a_plain_call),
        TEST(test_a_request_may_have_more_members_but_needs_the_required_ones),
        TEST(test_silence_is_no_answer_and_a_late_call_is_not_sent),
        TEST(test_bytes_travel_both_ways),
        TEST(test_a_handler_may_answer_after_a_later_call),
        TEST(test_a_call_fails_or_is_right_whichever_allocation_fails),
    };
    return cmocka_run_group_tests_name("wire/rpc", tests, NULL, NULL);
}
