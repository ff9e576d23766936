/* The NNG front: what may last for minutes holds up nobody else, and tenants take turns. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/flows.h"
#include "base/mem.h"
#include "base/rand.h"
#include "base/thread.h"
#include "server/front/nng/front_nng.h"
#include "tests/support/busy.h"
#include "tests/support/dir.h"
#include "wire/message.h"

#include <string.h>

#define WAIT_MS 60000u

struct fixture {
    char dir[DISK_PATH_MAX / 2];
    struct transport *transport;
    struct peers *peers;
    struct engine *engine;
    struct streams *streams;
    struct front_nng *front;
    struct transport_peer *peer;
    /* A route that lasts until it is let go. */
    struct front_routes routes;
    struct mutex mutex;
    struct cond changed;
    bool inside, let_go, answered;
    char order[16];       /* of the keys of the routes that ran */
    size_t done, refused; /* replies */
};

static void must(enum shoal_err rc, const struct errbuf *why)
{
    if (rc != SHOAL_OK) {
        fail_msg("%s", err_why(why, rc));
    }
}

static void set(struct fixture *f, bool *flag)
{
    mutex_lock(&f->mutex);
    *flag = true;
    cond_broadcast(&f->changed);
    mutex_unlock(&f->mutex);
}

static void await(struct fixture *f, const bool *flag)
{
    mutex_lock(&f->mutex);
    while (!*flag) {
        busy_cond_wait(&f->changed, &f->mutex);
    }
    mutex_unlock(&f->mutex);
}

static enum shoal_err last(void *arg, const struct front_request *request, uint64_t deadline_ns,
                           struct buf *json, struct errbuf *why)
{
    struct fixture *f = arg;
    (void)deadline_ns;
    (void)why;
    set(f, &f->inside);
    await(f, &f->let_go);
    if (request->credential.len > 0) {
        mutex_lock(&f->mutex);
        f->order[strlen(f->order)] = request->credential.data[0];
        mutex_unlock(&f->mutex);
    }
    return buf_append_str(json, "{}");
}

/* The tenant "a" has the weight 2. */
static enum shoal_err identify(void *arg, struct slice credential, struct arena *arena,
                               struct caller *out, struct errbuf *why)
{
    (void)arg;
    (void)arena;
    (void)why;
    caller_trust(out);
    out->flow = flow_make((uint64_t)credential.data[0] << 32, slice_is(credential, "a") ? 2 : 1);
    return SHOAL_OK;
}

/* Holds the thread of a search or an upsert, as the shards of another node would. */
static void points_last(void *arg, struct transport_exchange *x, const struct frame *frame,
                        uint64_t deadline_ns)
{
    struct fixture *f = arg;
    (void)frame;
    (void)deadline_ns;
    set(f, &f->inside);
    await(f, &f->let_go);
    transport_answer(x, SLICE_LIT("late"));
}

static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof(*f));
    struct errbuf why = { 0 };
    mutex_init(&f->mutex);
    cond_init(&f->changed);
    assert_int_equal(test_dir_make(f->dir, sizeof(f->dir)), 0);
    must(transport_nng_new(0, clock_real(), &f->transport, &why), &why);
    must(peers_new(f->transport, &f->peers), &why);
    must(streams_new(clock_real(), rand_system(), &f->streams, &why), &why);
    const struct engine_config engine = { .data_dir = f->dir,
                                          .roles = ENGINE_GATEWAY | ENGINE_NODE | ENGINE_CATALOG,
                                          .url = "",
                                          .transport = f->transport,
                                          .peers = f->peers,
                                          .clock = clock_real(),
                                          .rand = rand_system() };
    must(engine_open(&engine, &f->engine, &why), &why);
    const struct front_nng_config front = { .transport = f->transport,
                                            .url = "tcp://127.0.0.1:0",
                                            .threads_len = 1,
                                            .queue_len_max = 8,
                                            .clock = clock_real() };
    must(front_nng_open(&front, &f->front, &why), &why);
    f->routes = (struct front_routes){
        .call = last, .identify = identify, .points = points_last, .arg = f
    };
    const struct front_nng_parts parts = { .engine = f->engine,
                                           .streams = f->streams,
                                           .routes = &f->routes };
    front_nng_serve(f->front, &parts);
    must(transport_dial(f->transport, front_nng_url(f->front), &f->peer, &why), &why);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    transport_peer_free(f->peer);
    front_nng_close(f->front);
    streams_free(f->streams);
    engine_close(f->engine);
    peers_free(f->peers);
    transport_free(f->transport);
    test_dir_remove(f->dir);
    cond_release(&f->changed);
    mutex_release(&f->mutex);
    test_free(f);
    return 0;
}

static struct buf call_of(const char *op, const char *json)
{
    struct buf message;
    const struct wire_meta meta = { .timeout_ms = WAIT_MS };
    const struct wire_call call = { .op = slice_from_str(op), .json = slice_from_str(json) };
    buf_init(&message, WIRE_MESSAGE_MAX);
    assert_int_equal(wire_encode_call(&message, WIRE_CALL, &meta, &call), SHOAL_OK);
    return message;
}

static void on_last(void *arg, enum shoal_err rc, struct transport_reply *reply)
{
    struct fixture *f = arg;
    assert_int_equal(rc, SHOAL_OK);
    transport_reply_free(reply);
    set(f, &f->answered);
}

static void test_a_call_that_lasts_holds_up_no_others(void **state)
{
    struct fixture *f = *state;
    struct buf lasting = call_of("POST /lasts", "{}");
    struct buf quick = call_of("shard.info", "{\"shard\": 1}");
    struct transport_reply *reply = NULL;
    assert_int_equal(transport_call(f->peer, buf_slice(&lasting), WAIT_MS, on_last, f), SHOAL_OK);
    await(f, &f->inside);
    assert_int_equal(transport_call_wait(f->peer, buf_slice(&quick), WAIT_MS / 4, &reply, NULL),
                     SHOAL_OK);
    assert_false(f->let_go);
    transport_reply_free(reply);
    set(f, &f->let_go);
    await(f, &f->answered);
    buf_release(&lasting);
    buf_release(&quick);
}

static void on_counted(void *arg, enum shoal_err rc, struct transport_reply *reply)
{
    struct fixture *f = arg;
    struct frame frame = { 0 };
    static const char told[] = "repeat in ";
    const bool is_refusal = rc == SHOAL_OK &&
                            frame_decode(transport_reply_bytes(reply), &frame, NULL) == SHOAL_OK &&
                            frame.status == SHOAL_EBUSY &&
                            memmem(frame.head.data, frame.head.len, told, strlen(told)) != NULL;
    transport_reply_free(reply);
    mutex_lock(&f->mutex);
    f->done++;
    f->refused += is_refusal;
    cond_broadcast(&f->changed);
    mutex_unlock(&f->mutex);
}

/* Sends the message so many times, and waits until there are `done` replies in all. */
static void send_and_await(struct fixture *f, struct buf *message, size_t times, size_t done)
{
    for (size_t i = 0; i < times; i++) {
        assert_int_equal(transport_call(f->peer, buf_slice(message), WAIT_MS, on_counted, f),
                         SHOAL_OK);
    }
    mutex_lock(&f->mutex);
    while (f->done < done) {
        cond_wait(&f->changed, &f->mutex);
    }
    mutex_unlock(&f->mutex);
    buf_reset(message);
}

/* Of the 8 places the first tenant gets 4, and the second 2. */
static void test_tenants_take_turns_by_their_keys(void **state)
{
    struct fixture *f = *state;
    const struct wire_meta meta = { .timeout_ms = WAIT_MS };
    struct wire_call call = { .op = SLICE_LIT("POST /lasts"), .credential = SLICE_LIT("a") };
    struct buf message = call_of("POST /lasts", "{}");
    send_and_await(f, &message, 1, 0);
    await(f, &f->inside);
    assert_int_equal(wire_encode_call(&message, WIRE_CALL, &meta, &call), SHOAL_OK);
    send_and_await(f, &message, 5, 1);
    call.credential = SLICE_LIT("b");
    assert_int_equal(wire_encode_call(&message, WIRE_CALL, &meta, &call), SHOAL_OK);
    send_and_await(f, &message, 3, 2);
    set(f, &f->let_go);
    send_and_await(f, &message, 0, 9);
    assert_int_equal(f->refused, 2);
    assert_string_equal(f->order, "aabaab");
    buf_release(&message);
}

/* Two gateways whose threads all wait for each other's shards would wait until their deadlines. */
static void test_shards_answer_while_searches_of_clients_wait(void **state)
{
    struct fixture *f = *state;
    const struct wire_meta meta = { .timeout_ms = WAIT_MS };
    const float vector[] = { 1 };
    const struct wire_search search = {
        .collection = SLICE_LIT("c"),
        .of.search = { .dim = 1, .k = 1, .vector = vector, .scorer.examples_len = 1 }
    };
    const struct shard_request count = { .kind = SHARD_COUNT, .shard = 1 };
    struct transport_reply *reply = NULL;
    struct buf message;
    buf_init(&message, WIRE_MESSAGE_MAX);
    assert_int_equal(wire_encode_search(&message, WIRE_SEARCH, &meta, &search), SHOAL_OK);
    send_and_await(f, &message, 1, 0);
    await(f, &f->inside);
    assert_int_equal(wire_encode_shard(&message, &meta, &count), SHOAL_OK);
    const enum shoal_err rc = transport_call_wait(f->peer, buf_slice(&message), WAIT_MS / 4, &reply,
                                                  NULL);
    transport_reply_free(reply);
    set(f, &f->let_go);
    send_and_await(f, &message, 0, 1);
    assert_int_equal(rc, SHOAL_OK);
    buf_release(&message);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_call_that_lasts_holds_up_no_others, setup, teardown),
        cmocka_unit_test_setup_teardown(test_tenants_take_turns_by_their_keys, setup, teardown),
        cmocka_unit_test_setup_teardown(test_shards_answer_while_searches_of_clients_wait, setup,
                                        teardown),
    };
    return cmocka_run_group_tests_name("front_nng", tests, NULL, NULL);
}
