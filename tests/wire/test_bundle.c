/* Bundles over the network in memory. A node answers each request with the request itself. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/bytes.h"
#include "base/mem.h"
#include "tests/support/heap.h"
#include "tests/support/transport_mem.h"
#include "wire/bundle.h"

#include <string.h>

#define NODES 2
#define CALLS (BUNDLE_PARTS_MAX + 2)
#define TIMEOUT_MS 400u

static const char *const urls[NODES] = { "mem://a", "mem://b" };

struct request {
    struct transport_exchange *exchange;
    struct slice message;
};

struct fake_node {
    struct transport_listener *listener;
    struct transport_peer *peer;
    size_t messages;
    struct slice answer; /* If it is not empty, it replaces each answer. */
    bool is_earlier;     /* It knows no bundles. */
    size_t held_len;
    struct request held[BUNDLE_PARTS_MAX];
};

struct ending {
    size_t times;
    enum shoal_err rc;
    bool was_refused;
    uint64_t trace_id;
    uint32_t timeout_ms;
};

struct sim {
    struct clock_manual clock;
    struct rand_seeded rand;
    struct transport *network;
    struct fake_node nodes[NODES];
    struct ending endings[CALLS];
    struct bundler bundler;
    size_t live_before;
};

/* Answers the parts from the last to the first. */
static void on_part(void *arg, struct transport_exchange *x, struct slice message, bool is_last)
{
    struct fake_node *n = arg;
    n->held[n->held_len++] = (struct request){ x, message };
    while (is_last && n->held_len > 0) {
        const struct request *r = &n->held[--n->held_len];
        transport_answer(r->exchange, n->answer.len > 0 ? n->answer : r->message);
    }
}

static void on_request(void *arg, struct transport_exchange *x, struct slice message)
{
    struct fake_node *n = arg;
    struct frame f;
    struct buf refusal;
    assert_int_equal(frame_decode(message, &f, NULL), SHOAL_OK);
    n->messages++;
    if (f.kind != WIRE_SHARD_BUNDLE) {
        transport_answer(x, message);
    } else if (!n->is_earlier) {
        bundle_serve(x, &f, on_part, n);
    } else {
        buf_init(&refusal, WIRE_MESSAGE_MAX);
        assert_int_equal(frame_encode_error(&refusal, f.kind, 0, SHOAL_EPROTO, "no"), SHOAL_OK);
        transport_answer(x, buf_slice(&refusal));
        buf_release(&refusal);
    }
}

static void on_reply(void *arg, enum shoal_err rc, struct transport_reply *reply)
{
    struct ending *e = arg;
    struct frame f = { 0 };
    if (reply != NULL) {
        (void)frame_decode(transport_reply_bytes(reply), &f, NULL);
    }
    *e = (struct ending){
        .times = e->times + 1,
        .rc = rc,
        .was_refused = reply != NULL && bundle_was_refused(transport_reply_bytes(reply)),
        .trace_id = f.trace_id,
        .timeout_ms = f.timeout_ms,
    };
    transport_reply_free(reply);
}

static int setup(void **state)
{
    static struct sim s;
    memset(&s, 0, sizeof(s));
    s.live_before = test_heap_live();
    clock_manual_init(&s.clock, 1);
    rand_seeded_init(&s.rand, 1);
    const struct transport_mem_config config = { .clock = &s.clock, .rand = &s.rand.source };
    assert_int_equal(transport_mem_new(&config, &s.network, NULL), SHOAL_OK);
    for (size_t i = 0; i < NODES; i++) {
        struct fake_node *n = &s.nodes[i];
        assert_int_equal(transport_listen(s.network, urls[i], on_request, n, &n->listener, NULL),
                         SHOAL_OK);
        assert_int_equal(transport_dial(s.network, urls[i], &n->peer, NULL), SHOAL_OK);
    }
    *state = &s;
    return 0;
}

static int teardown(void **state)
{
    struct sim *s = *state;
    for (size_t i = 0; i < NODES; i++) {
        transport_peer_free(s->nodes[i].peer);
        transport_listener_free(s->nodes[i].listener);
    }
    transport_free(s->network);
    return test_heap_live() == s->live_before ? 0 : -1;
}

/* The frame of call i has i + 1 as its trace id, and a length of its own. */
static void encode(struct buf *out, enum wire_kind kind, size_t i)
{
    static const char raw[4 * CALLS];
    const struct frame f = { .kind = (uint16_t)kind,
                             .timeout_ms = TIMEOUT_MS,
                             .trace_id = i + 1,
                             .raw = slice_make(raw, 4 * i) };
    buf_init(out, WIRE_MESSAGE_MAX);
    assert_int_equal(frame_encode(out, &f), SHOAL_OK);
}

static void call(struct sim *s, size_t node, enum wire_kind kind, size_t i)
{
    struct buf message;
    encode(&message, kind, i);
    assert_int_equal(bundler_call(&s->bundler, s->nodes[node].peer, buf_slice(&message), TIMEOUT_MS,
                                  on_reply, &s->endings[i]),
                     SHOAL_OK);
    buf_release(&message);
}

static void flush(struct sim *s)
{
    bundler_flush(&s->bundler);
    while (transport_step(s->network)) {
    }
}

static void assert_answered(const struct sim *s, size_t i)
{
    assert_int_equal(s->endings[i].times, 1);
    assert_int_equal(s->endings[i].rc, SHOAL_OK);
    assert_false(s->endings[i].was_refused);
    assert_int_equal(s->endings[i].trace_id, i + 1);
}

static void test_each_node_gets_one_message_and_each_call_its_answer(void **state)
{
    struct sim *s = *state;
    for (size_t i = 0; i < 7; i++) {
        call(s, i % NODES, i < 4 ? WIRE_SHARD_SEARCH : WIRE_SHARD_FETCH, i);
    }
    flush(s);
    for (size_t i = 0; i < 7; i++) {
        assert_answered(s, i);
        assert_in_range(s->endings[i].timeout_ms, TIMEOUT_MS / 2, TIMEOUT_MS - 10);
    }
    assert_int_equal(s->nodes[0].messages, 1);
    assert_int_equal(s->nodes[1].messages, 1);
}

static void test_a_lone_call_goes_as_it_is(void **state)
{
    struct sim *s = *state;
    s->nodes[0].is_earlier = true;
    call(s, 0, WIRE_SHARD_SEARCH, 0);
    flush(s);
    assert_answered(s, 0);
    assert_int_equal(s->endings[0].timeout_ms, TIMEOUT_MS);
}

static void test_calls_beyond_a_full_bundle_begin_another(void **state)
{
    struct sim *s = *state;
    for (size_t i = 0; i < CALLS; i++) {
        call(s, 0, WIRE_SHARD_COUNT, i);
    }
    flush(s);
    for (size_t i = 0; i < CALLS; i++) {
        assert_answered(s, i);
    }
    assert_int_equal(s->nodes[0].messages, 2);
}

static void assert_two_are_refused(struct sim *s, enum wire_kind second)
{
    call(s, 0, WIRE_SHARD_FETCH, 0);
    call(s, 0, second, 1);
    flush(s);
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(s->endings[i].times, 1);
        assert_true(s->endings[i].was_refused);
    }
}

static void test_all_hear_that_an_earlier_version_refuses(void **state)
{
    struct sim *s = *state;
    s->nodes[0].is_earlier = true;
    assert_two_are_refused(s, WIRE_SHARD_FETCH);
}

static void test_answers_that_are_too_long_together_are_refused(void **state)
{
    struct sim *s = *state;
    char *half = mem_calloc(WIRE_MESSAGE_MAX / 2, 1);
    s->nodes[0].answer = slice_make(half, WIRE_MESSAGE_MAX / 2);
    assert_two_are_refused(s, WIRE_SHARD_FETCH);
    mem_free(half);
}

/* What is refused is sent again, which only a read may be. */
static void test_a_bundle_with_a_write_is_refused(void **state)
{
    assert_two_are_refused(*state, WIRE_SHARD_WRITE);
}

static void test_all_calls_end_with_a_bundle_that_is_lost(void **state)
{
    struct sim *s = *state;
    assert_int_equal(transport_mem_cut(s->network, urls[0], true), SHOAL_OK);
    transport_peer_close(s->nodes[1].peer);
    for (size_t i = 0; i < 4; i++) {
        call(s, i % NODES, WIRE_SHARD_SEARCH, i);
    }
    flush(s);
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(s->endings[i].times, 1);
        assert_int_equal(s->endings[i].rc, i % NODES == 0 ? SHOAL_ETIMEOUT : SHOAL_ECANCELED);
    }
}

static bool is_refused(struct sim *s, struct slice raw)
{
    struct buf message;
    struct transport_reply *reply = NULL;
    struct frame f = { .kind = WIRE_SHARD_BUNDLE, .raw = raw };
    buf_init(&message, WIRE_MESSAGE_MAX);
    assert_int_equal(frame_encode(&message, &f), SHOAL_OK);
    assert_int_equal(
        transport_call_wait(s->nodes[0].peer, buf_slice(&message), TIMEOUT_MS, &reply, NULL),
        SHOAL_OK);
    assert_int_equal(frame_decode(transport_reply_bytes(reply), &f, NULL), SHOAL_OK);
    transport_reply_free(reply);
    buf_release(&message);
    return f.status == SHOAL_EPROTO;
}

static void test_malformed_records_are_refused(void **state)
{
    enum { HEAD = 16, RECORD = HEAD + WIRE_FRAME_HEADER_LEN, NUMBER = 4 };
    struct sim *s = *state;
    struct buf part;
    char raw[2 * RECORD] = { 0 };
    encode(&part, WIRE_SHARD_SEARCH, 0);
    for (size_t i = 0; i < 2; i++) {
        bytes_put_le32(raw + i * RECORD, WIRE_FRAME_HEADER_LEN);
        bytes_put_le32(raw + i * RECORD + NUMBER, (uint32_t)i);
        memcpy(raw + i * RECORD + HEAD, part.data, part.len);
    }
    buf_release(&part);
    for (size_t len = 0; len <= sizeof(raw); len += 4) {
        assert_int_equal(is_refused(s, slice_make(raw, len)), len == 0 || len % RECORD != 0);
    }
    static const uint32_t wrong[] = { 0, 2, BUNDLE_PARTS_MAX, UINT32_MAX };
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        bytes_put_le32(raw + RECORD + NUMBER, wrong[i]);
        assert_true(is_refused(s, slice_make(raw, sizeof(raw))));
    }
    bytes_put_le32(raw, UINT32_MAX);
    assert_true(is_refused(s, slice_make(raw, RECORD)));
}

static void test_each_call_ends_once_whichever_allocation_fails(void **state)
{
    struct sim *s = *state;
    struct buf message;
    encode(&message, WIRE_SHARD_SEARCH, CALLS - 1);
    bool has_failed = true;
    for (size_t nth = 0; has_failed; nth++) {
        bool is_taken[3];
        memset(s->endings, 0, sizeof(s->endings));
        test_heap_fail_at(nth);
        for (size_t i = 0; i < 3; i++) {
            is_taken[i] = bundler_call(&s->bundler, s->nodes[0].peer, buf_slice(&message),
                                       TIMEOUT_MS, on_reply, &s->endings[i]) == SHOAL_OK;
        }
        flush(s);
        has_failed = test_heap_failed();
        test_heap_fail_never();
        for (size_t i = 0; i < 3; i++) {
            assert_int_equal(s->endings[i].times, is_taken[i]);
        }
    }
    buf_release(&message);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_each_node_gets_one_message_and_each_call_its_answer),
        TEST(test_a_lone_call_goes_as_it_is),
        TEST(test_calls_beyond_a_full_bundle_begin_another),
        TEST(test_all_hear_that_an_earlier_version_refuses),
        TEST(test_answers_that_are_too_long_together_are_refused),
        TEST(test_a_bundle_with_a_write_is_refused),
        TEST(test_all_calls_end_with_a_bundle_that_is_lost),
        TEST(test_malformed_records_are_refused),
        TEST(test_each_call_ends_once_whichever_allocation_fails),
    };
    return cmocka_run_group_tests_name("wire/bundle", tests, NULL, NULL);
}
