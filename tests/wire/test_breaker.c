/* The breaker over the network in memory, where minutes pass in no time, and over NNG, where its
 * thread does the work. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/log.h"
#include "tests/support/clock_manual.h"
#include "tests/support/heap.h"
#include "tests/support/transport_mem.h"
#include "tests/wire/transport_support.h"
#include "wire/breaker.h"

#define MS UINT64_C(1000000)
#define ROOM 32
#define NODE "mem://node"
/* Until a silent peer is known to be silent, and some for messages on their way. */
#define FOUND_MS (BREAKER_SILENT_MS + BREAKER_PING_MS + 50u)

struct sim {
    struct clock_manual clock;
    struct rand_seeded rand;
    struct transport *network;
    struct transport *breaker;
    struct metrics *metrics;
    struct transport_listener *listener;
    struct transport_peer *peer;
    struct transport_peer *metronome; /* its calls to nobody end in time: so the clock moves */
    size_t pings;
    size_t requests;
    bool hold; /* requests, but no pings */
    struct transport_exchange *held[ROOM];
    size_t held_len;
    size_t live_before;
};

static void node(void *arg, struct transport_exchange *x, struct slice message)
{
    struct sim *s = arg;
    struct frame f;
    (void)frame_decode(message, &f, NULL);
    if (f.kind == WIRE_PING) {
        s->pings++;
        transport_answer(x, message);
    } else if (s->requests++, s->hold) {
        assert_true(s->held_len < ROOM);
        s->held[s->held_len++] = x;
    } else {
        transport_answer(x, message);
    }
}

static void release_held(struct sim *s)
{
    s->hold = false;
    while (s->held_len > 0) {
        transport_answer(s->held[--s->held_len], SLICE_LIT("late"));
    }
}

static void node_up(struct sim *s)
{
    assert_int_equal(transport_listen(s->network, NODE, node, s, &s->listener, NULL), SHOAL_OK);
}

static int sim_setup(void **state)
{
    static struct sim s;
    memset(&s, 0, sizeof(s));
    s.live_before = test_heap_live();
    clock_manual_init(&s.clock, 5 * MS);
    rand_seeded_init(&s.rand, 1);
    const struct transport_mem_config network = {
        .clock = &s.clock, .rand = &s.rand.source, .delay_ns_min = 1 * MS, .delay_ns_max = 3 * MS
    };
    assert_int_equal(metrics_new(&s.metrics), SHOAL_OK);
    assert_int_equal(transport_mem_new(&network, &s.network, NULL), SHOAL_OK);
    const struct breaker_config config = { .transport = s.network,
                                           .clock = &s.clock.clock,
                                           .metrics = s.metrics };
    assert_int_equal(breaker_new(&config, &s.breaker, NULL), SHOAL_OK);
    assert_int_equal(transport_dial(s.breaker, NODE, &s.peer, NULL), SHOAL_OK);
    assert_int_equal(transport_dial(s.network, "mem://nobody", &s.metronome, NULL), SHOAL_OK);
    node_up(&s);
    *state = &s;
    return 0;
}

static int sim_teardown(void **state)
{
    struct sim *s = *state;
    test_heap_fail_never();
    release_held(s);
    transport_peer_free(s->peer);
    transport_peer_free(s->metronome);
    transport_listener_free(s->listener);
    transport_free(s->breaker);
    transport_free(s->network);
    metrics_free(s->metrics);
    return test_heap_live() == s->live_before ? 0 : -1;
}

struct ended {
    unsigned times;
    enum shoal_err rc;
    uint64_t at_ns;
    const struct sim *sim;
};

static void on_end(void *arg, enum shoal_err rc, struct transport_reply *reply)
{
    struct ended *e = arg;
    e->times++;
    e->rc = rc;
    e->at_ns = e->sim == NULL ? 0 : e->sim->clock.now_ns;
    transport_reply_free(reply);
}

static void pass_ms(struct sim *s, uint64_t ms)
{
    const uint64_t until_ns = s->clock.now_ns + ms * MS;
    while (s->clock.now_ns < until_ns) {
        struct ended tick = { 0 };
        assert_int_equal(transport_call(s->metronome, SLICE_LIT("-"), 10, on_end, &tick), SHOAL_OK);
        while (tick.times == 0) {
            assert_true(transport_step(s->breaker));
        }
    }
}

/* What becomes of one call, and after how many milliseconds. */
static enum shoal_err call(struct sim *s, uint32_t timeout_ms, uint64_t *took_ms)
{
    const uint64_t begun_ns = s->clock.now_ns;
    struct ended e = { .sim = s };
    enum shoal_err rc = transport_call(s->peer, SLICE_LIT("?"), timeout_ms, on_end, &e);
    while (rc == SHOAL_OK && e.times == 0) {
        pass_ms(s, 10);
    }
    if (took_ms != NULL) {
        *took_ms = rc == SHOAL_OK ? (e.at_ns - begun_ns) / MS : 0;
    }
    assert_int_equal(e.times, rc == SHOAL_OK);
    return rc == SHOAL_OK ? e.rc : rc;
}

static void expect_printed(struct sim *s, const char *line)
{
    struct buf text;
    buf_init(&text, 1u << 16);
    assert_int_equal(metrics_print(s->metrics, &text), SHOAL_OK);
    assert_int_equal(buf_append(&text, "", 1), SHOAL_OK);
    if (strstr(text.data, line) == NULL) {
        fail_msg("\"%s\" is not in\n%s", line, text.data);
    }
    buf_release(&text);
}

static void test_a_silent_peer_is_waited_for_once_and_comes_back(void **state)
{
    struct sim *s = *state;
    uint64_t took_ms = 0;
    assert_int_equal(call(s, 60000, NULL), SHOAL_OK);
    assert_int_equal(transport_mem_cut(s->network, NODE, true), SHOAL_OK);
    assert_int_equal(call(s, 60000, &took_ms), SHOAL_EUNAVAILABLE);
    assert_in_range(took_ms, BREAKER_SILENT_MS + BREAKER_PING_MS, FOUND_MS);
    for (int i = 0; i < 100; i++) {
        assert_int_equal(call(s, 60000, &took_ms), SHOAL_EUNAVAILABLE);
        assert_int_equal(took_ms, 0);
        pass_ms(s, 100);
    }
    expect_printed(s, "shoal_peers_silent 1\n");
    expect_printed(s, "shoal_peer_silences_total 1\n");
    expect_printed(s, "shoal_peer_calls_spared_total 100\n");
    assert_int_equal(transport_mem_cut(s->network, NODE, false), SHOAL_OK);
    pass_ms(s, BREAKER_TRY_MS + 50);
    assert_int_equal(call(s, 60000, &took_ms), SHOAL_OK);
    assert_in_range(took_ms, 0, 10);
    expect_printed(s, "shoal_peers_silent 0\n");
}

/* Requests and raft's messages go over connections of their own. */
static void test_a_process_is_counted_once_for_all_who_talk_to_it(void **state)
{
    struct sim *s = *state;
    struct transport_peer *const first = s->peer;
    assert_int_equal(transport_dial(s->breaker, NODE, &s->peer, NULL), SHOAL_OK);
    struct transport_peer *const second = s->peer;
    assert_int_equal(transport_mem_cut(s->network, NODE, true), SHOAL_OK);
    for (int i = 0; i < 2; i++) {
        s->peer = i == 0 ? first : second;
        assert_int_equal(call(s, 60000, NULL), SHOAL_EUNAVAILABLE);
        expect_printed(s, "shoal_peers_silent 1\n");
        expect_printed(s, "shoal_peer_silences_total 1\n");
    }
    s->peer = first;
    transport_peer_free(second);
    expect_printed(s, "shoal_peers_silent 1\n");
    assert_int_equal(transport_mem_cut(s->network, NODE, false), SHOAL_OK);
    pass_ms(s, BREAKER_TRY_MS + 50);
    expect_printed(s, "shoal_peers_silent 0\n");
}

/* Deadlines that pass one after the other, short and long, are no reason while pings are
 * answered. */
static void test_a_slow_peer_is_not_cut_off(void **state)
{
    struct sim *s = *state;
    uint64_t took_ms = 0;
    s->hold = true;
    for (uint32_t timeout_ms = 1; timeout_ms <= 60000; timeout_ms = timeout_ms * 2 + 1) {
        assert_int_equal(call(s, timeout_ms, &took_ms), SHOAL_ETIMEOUT);
        assert_int_equal(took_ms, timeout_ms);
    }
    assert_true(s->pings > 0);
    release_held(s);
    assert_int_equal(call(s, 60000, NULL), SHOAL_OK);
    expect_printed(s, "shoal_peer_silences_total 0\n");
}

static void test_nobody_is_pinged_while_all_is_well(void **state)
{
    struct sim *s = *state;
    for (int i = 0; i < 100; i++) {
        assert_int_equal(call(s, 1000, NULL), SHOAL_OK);
        pass_ms(s, 100);
    }
    pass_ms(s, 60000);
    assert_int_equal(s->pings, 0);
}

/* An answer that comes while the ping is lost. */
static void test_any_sign_of_life_counts(void **state)
{
    struct sim *s = *state;
    struct ended slow = { .sim = s };
    s->hold = true;
    assert_int_equal(transport_call(s->peer, SLICE_LIT("slow"), 60000, on_end, &slow), SHOAL_OK);
    pass_ms(s, BREAKER_SILENT_MS / 2);
    assert_int_equal(transport_mem_cut(s->network, NODE, true), SHOAL_OK);
    pass_ms(s, BREAKER_SILENT_MS);
    assert_int_equal(transport_mem_cut(s->network, NODE, false), SHOAL_OK);
    release_held(s);
    pass_ms(s, BREAKER_PING_MS);
    assert_int_equal(slow.times, 1);
    assert_int_equal(slow.rc, SHOAL_OK);
    assert_int_equal(s->pings, 0);
    assert_int_equal(call(s, 1000, NULL), SHOAL_OK);
    expect_printed(s, "shoal_peer_silences_total 0\n");
}

static void test_a_peer_that_is_not_there_yet_is_found_when_it_comes(void **state)
{
    struct sim *s = *state;
    transport_listener_free(s->listener);
    assert_int_equal(call(s, 60000, NULL), SHOAL_EUNAVAILABLE);
    pass_ms(s, 60000);
    assert_int_equal(call(s, 60000, NULL), SHOAL_EUNAVAILABLE);
    node_up(s);
    pass_ms(s, 50);
    assert_int_equal(call(s, 60000, NULL), SHOAL_OK);
}

static void test_freeing_a_peer_ends_its_calls_in_each_state(void **state)
{
    struct sim *s = *state;
    const uint64_t after_ms[] = { 0, BREAKER_SILENT_MS + 20, FOUND_MS, 10 * FOUND_MS };
    assert_int_equal(transport_mem_cut(s->network, NODE, true), SHOAL_OK);
    for (size_t i = 0; i < sizeof(after_ms) / sizeof(after_ms[0]); i++) {
        struct transport_peer *peer = NULL;
        struct ended e = { .sim = s };
        assert_int_equal(transport_dial(s->breaker, NODE, &peer, NULL), SHOAL_OK);
        assert_int_equal(transport_call(peer, SLICE_LIT("?"), 60000, on_end, &e), SHOAL_OK);
        pass_ms(s, after_ms[i]);
        transport_peer_close(peer);
        assert_int_equal(e.times, 1);
        assert_int_equal(e.rc, i < 2 ? SHOAL_ECANCELED : SHOAL_EUNAVAILABLE);
        assert_int_equal(transport_call(peer, SLICE_LIT("?"), 1, on_end, &e), SHOAL_ECANCELED);
        transport_peer_free(peer);
    }
    expect_printed(s, "shoal_peers_silent 0\n");
}

/* Whichever allocation fails while a peer is lost and found, the call is answered once, and the
 * peer is there in the end. */
static void test_no_failed_allocation_loses_a_peer(void **state)
{
    struct sim *s = *state;
    bool failed = true;
    for (size_t nth = 0; failed && nth < TEST_ALLOCS_MAX; nth++) {
        assert_int_equal(transport_mem_cut(s->network, NODE, true), SHOAL_OK);
        struct ended e = { .sim = s };
        enum shoal_err rc = transport_call(s->peer, SLICE_LIT("?"), 60000, on_end, &e);
        assert_int_equal(rc, SHOAL_OK);
        test_heap_fail_at(nth);
        for (unsigned after = 0; after < 10; after += e.times) { /* up to its second trial */
            clock_manual_advance_ns(&s->clock, 10 * MS);         /* no metronome: it allocates */
            (void)transport_step(s->breaker);
        }
        failed = test_heap_failed();
        test_heap_fail_never();
        assert_int_equal(e.times, 1);
        assert_int_equal(transport_mem_cut(s->network, NODE, false), SHOAL_OK);
        pass_ms(s, 2 * BREAKER_TRY_MS);
        assert_int_equal(call(s, 1000, NULL), SHOAL_OK);
    }
    assert_false(failed);
}

/* --- with its thread -------------------------------------------------------------------------- */

static void test_its_thread_finds_a_silent_peer_and_finds_it_again(void **state)
{
    enum { CALLS = 50 };
    struct fixture *f = *state;
    static struct outcome outcomes[CALLS];
    struct server server;
    struct transport *breaker = NULL;
    struct transport_peer *peer = NULL;
    struct gate answered;
    gate_init(&answered);
    const struct breaker_config config = { .transport = f->transport, .clock = clock_real() };
    assert_int_equal(breaker_new(&config, &breaker, &f->why), SHOAL_OK);
    assert_int_equal(server_open(&server, f->transport, "tcp://127.0.0.1:0", &f->why), SHOAL_OK);
    const char *url = transport_listener_url(server.listener);
    assert_int_equal(transport_dial(breaker, url, &peer, &f->why), SHOAL_OK);
    assert_true(echoes(peer, SLICE_LIT("there?"), PATIENCE_MS));
    server_hold(&server, true); /* pings, too */
    for (int i = 0; i < CALLS; i++) {
        outcomes[i] = (struct outcome){ .gate = &answered };
        assert_int_equal(
            transport_call(peer, SLICE_LIT("?"), PATIENCE_MS, outcome_on_reply, &outcomes[i]),
            SHOAL_OK);
    }
    assert_true(gate_wait(&answered, CALLS));
    for (int i = 0; i < CALLS; i++) {
        assert_int_equal(outcomes[i].times, 1);
        assert_int_equal(outcomes[i].rc, SHOAL_EUNAVAILABLE);
    }
    assert_int_equal(transport_call(peer, SLICE_LIT("?"), PATIENCE_MS, outcome_on_reply, NULL),
                     SHOAL_EUNAVAILABLE);
    server_hold(&server, false);
    (void)server_answer_all(&server);
    const uint64_t begun_ns = now_ns();
    while (!echoes(peer, SLICE_LIT("again?"), PATIENCE_MS)) {
        assert_true(now_ns() - begun_ns < PATIENCE_NS);
    }
    transport_peer_free(peer);
    transport_free(breaker);
    server_close(&server);
    gate_release(&answered);
}

int main(void)
{
    const struct log_config quiet = { .level = LOG_LEVEL_OFF, .fd = 2 };
    log_setup(&quiet);
#define SIM_TEST(f) cmocka_unit_test_setup_teardown(f, sim_setup, sim_teardown)
    const struct CMUnitTest tests[] = {
        SIM_TEST(test_a_silent_peer_is_waited_for_once_and_comes_back),
        SIM_TEST(test_a_process_is_counted_once_for_all_who_talk_to_it),
        SIM_TEST(test_a_slow_peer_is_not_cut_off),
        SIM_TEST(test_nobody_is_pinged_while_all_is_well),
        SIM_TEST(test_any_sign_of_life_counts),
        SIM_TEST(test_a_peer_that_is_not_there_yet_is_found_when_it_comes),
        SIM_TEST(test_freeing_a_peer_ends_its_calls_in_each_state),
        SIM_TEST(test_no_failed_allocation_loses_a_peer),
        cmocka_unit_test_setup_teardown(test_its_thread_finds_a_silent_peer_and_finds_it_again,
                                        setup, teardown),
    };
    return cmocka_run_group_tests_name("breaker", tests, NULL, NULL);
}
