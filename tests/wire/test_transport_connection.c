/* The transport over NNG when a listener is late, slow, lost or back again, over ipc and tcp. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/support/until.h"
#include "tests/wire/transport_support.h"

static void test_deadline_ends_a_call_and_the_late_answer_is_dropped(void **state)
{
    struct fixture *f = *state;
    for (int scheme = 0; scheme < SCHEMES; scheme++) {
        struct link l;
        struct transport_reply *reply = NULL;
        link_open(f, &l, (enum scheme)scheme);
        assert_true(echoes(l.peer, SLICE_LIT("connected"), PATIENCE_MS));
        server_hold(&l.server, true);
        uint64_t start = now_ns();
        assert_int_equal(transport_call_wait(l.peer, SLICE_LIT("late"), 40, &reply, &f->why),
                         SHOAL_ETIMEOUT);
        assert_true(now_ns() - start >= UINT64_C(40) * 1000000u);
        assert_null(reply);
        assert_non_null(strstr(f->why.text, "no answer within 40 ms"));
        assert_true(gate_wait(&l.server.requests, 2));
        server_hold(&l.server, false);
        assert_int_equal(server_answer_all(&l.server), 1);
        for (int i = 0; i < 20; i++) {
            assert_true(echoes(l.peer, SLICE_LIT("not the late one"), PATIENCE_MS));
        }
        link_close(&l);
    }
}

/* Nobody listens there; a TCP port that was free a moment ago. */
static void url_of_nobody(struct fixture *f, enum scheme scheme, char url[URL_ROOM])
{
    url_make(scheme, f->dir, f->urls++, url);
    if (scheme != IPC) {
        struct server s;
        assert_int_equal(server_open(&s, transport_for(f, scheme), url, &f->why), SHOAL_OK);
        (void)snprintf(url, URL_ROOM, "%s", transport_listener_url(s.listener));
        server_close(&s);
    }
}

static void test_call_without_a_listener_ends_at_its_deadline_when_that_comes_first(void **state)
{
    struct fixture *f = *state;
    for (int scheme = 0; scheme < SCHEMES; scheme++) {
        char url[URL_ROOM];
        struct transport_peer *peer = NULL;
        struct transport_reply *reply = NULL;
        url_of_nobody(f, (enum scheme)scheme, url);
        assert_int_equal(transport_dial(transport_for(f, (enum scheme)scheme), url, &peer, &f->why),
                         SHOAL_OK);
        assert_int_equal(transport_call_wait(peer, SLICE_LIT("anyone?"), 60, &reply, &f->why),
                         SHOAL_ETIMEOUT);
        transport_peer_free(peer);
    }
}

/* Calls until the answer comes; nothing but a missing connection may be told before. */
static void call_until_answered(struct transport_peer *peer)
{
    uint64_t start = now_ns();
    bool answered = false;
    while (!answered) {
        struct transport_reply *reply = NULL;
        enum shoal_err rc = transport_call_wait(peer, SLICE_LIT("now?"), PATIENCE_MS, &reply, NULL);
        assert_true(rc == SHOAL_OK || rc == SHOAL_EUNAVAILABLE);
        answered = rc == SHOAL_OK;
        transport_reply_free(reply);
        assert_true(now_ns() - start < PATIENCE_NS);
    }
}

/* Milliseconds that a call took which nobody could answer. */
static uint64_t unavailable_ms(struct transport_peer *peer)
{
    struct transport_reply *reply = NULL;
    uint64_t start = now_ns();
    assert_int_equal(transport_call_wait(peer, SLICE_LIT("anyone?"), PATIENCE_MS, &reply, NULL),
                     SHOAL_EUNAVAILABLE);
    return (now_ns() - start) / 1000000u;
}

/* Far from the call's own deadline, and enough for a busy machine. */
#define SOON_MS 10000u

static void test_calls_without_a_connection_are_given_up_soon(void **state)
{
    enum { CALLS = 40 };
    struct fixture *f = *state;
    static struct outcome outcomes[CALLS];
    for (int scheme = 0; scheme < SCHEMES; scheme++) {
        char url[URL_ROOM];
        struct server s;
        struct transport_peer *peer = NULL;
        struct gate answered;
        gate_init(&answered);
        url_of_nobody(f, (enum scheme)scheme, url);
        uint64_t dialled = now_ns();
        assert_int_equal(transport_dial(transport_for(f, (enum scheme)scheme), url, &peer, &f->why),
                         SHOAL_OK);
        for (int i = 0; i < CALLS; i++) {
            outcomes[i] = (struct outcome){ .gate = &answered };
            assert_int_equal(
                transport_call(peer, SLICE_LIT("?"), PATIENCE_MS, outcome_on_reply, &outcomes[i]),
                SHOAL_OK);
        }
        assert_true(gate_wait(&answered, CALLS));
        uint64_t first_ms = (now_ns() - dialled) / 1000000u;
        for (int i = 0; i < CALLS; i++) {
            assert_int_equal(outcomes[i].rc, SHOAL_EUNAVAILABLE);
            assert_int_equal(outcomes[i].times, 1);
        }
        assert_in_range(first_ms, TRANSPORT_PATIENCE_MS, SOON_MS);
        assert_in_range(unavailable_ms(peer), TRANSPORT_RETRY_PATIENCE_MS, SOON_MS);
        uint64_t best_ms = 0; /* A busy machine may hold up any number of calls. */
        until((best_ms = unavailable_ms(peer)) < TRANSPORT_PATIENCE_MS);
        assert_in_range(best_ms, TRANSPORT_RETRY_PATIENCE_MS, TRANSPORT_PATIENCE_MS - 1);
        assert_int_equal(server_open(&s, transport_for(f, (enum scheme)scheme), url, &f->why),
                         SHOAL_OK);
        call_until_answered(peer);
        transport_peer_free(peer);
        server_close(&s);
        gate_release(&answered);
    }
}

static void test_calls_are_given_up_soon_after_the_listener_left(void **state)
{
    struct fixture *f = *state;
    for (int scheme = 0; scheme < SCHEMES; scheme++) {
        char url[URL_ROOM];
        struct link l;
        link_open(f, &l, (enum scheme)scheme);
        (void)snprintf(url, sizeof(url), "%s", transport_listener_url(l.server.listener));
        assert_true(echoes(l.peer, SLICE_LIT("connected"), PATIENCE_MS));
        server_close(&l.server);
        assert_in_range(unavailable_ms(l.peer), 0, SOON_MS); /* may find the dying connection */
        assert_in_range(unavailable_ms(l.peer), 0, SOON_MS);
        assert_int_equal(
            server_open(&l.server, transport_for(f, (enum scheme)scheme), url, &f->why), SHOAL_OK);
        call_until_answered(l.peer);
        link_close(&l);
    }
}

static void test_peer_free_ends_calls_that_wait_for_a_connection(void **state)
{
    struct fixture *f = *state;
    for (int round = 0; round < 20; round++) {
        char url[URL_ROOM];
        struct transport_peer *peer = NULL;
        struct gate answered;
        struct outcome o = { .gate = &answered };
        gate_init(&answered);
        url_make(IPC, f->dir, f->urls++, url);
        assert_int_equal(transport_dial(f->transport, url, &peer, NULL), SHOAL_OK);
        assert_int_equal(transport_call(peer, SLICE_LIT("?"), PATIENCE_MS, outcome_on_reply, &o),
                         SHOAL_OK);
        transport_peer_free(peer);
        assert_int_equal(o.times, 1);
        assert_int_equal(o.rc, SHOAL_ECANCELED);
        gate_release(&answered);
    }
}

static void test_call_waits_for_the_listener_to_come(void **state)
{
    struct fixture *f = *state;
    for (int scheme = 0; scheme < TCP; scheme++) {
        char url[URL_ROOM];
        struct server s;
        struct transport_peer *peer = NULL;
        struct gate answered;
        struct outcome o = { .gate = &answered };
        gate_init(&answered);
        url_make((enum scheme)scheme, f->dir, f->urls++, url);
        assert_int_equal(transport_dial(transport_for(f, (enum scheme)scheme), url, &peer, &f->why),
                         SHOAL_OK);
        assert_int_equal(
            transport_call(peer, SLICE_LIT("early"), PATIENCE_MS, outcome_on_reply, &o), SHOAL_OK);
        assert_int_equal(server_open(&s, transport_for(f, (enum scheme)scheme), url, &f->why),
                         SHOAL_OK);
        assert_true(gate_wait(&answered, 1));
        assert_int_equal(o.rc, SHOAL_OK);
        transport_reply_free(o.reply);
        transport_peer_free(peer);
        server_close(&s);
        gate_release(&answered);
    }
}

static void test_calls_work_again_after_the_listener_came_back(void **state)
{
    struct fixture *f = *state;
    for (int scheme = 0; scheme < SCHEMES; scheme++) {
        char url[URL_ROOM];
        struct link l;
        link_open(f, &l, (enum scheme)scheme);
        (void)snprintf(url, sizeof(url), "%s", transport_listener_url(l.server.listener));
        for (int round = 0; round < 3; round++) {
            assert_true(echoes(l.peer, SLICE_LIT("before"), PATIENCE_MS));
            server_close(&l.server);
            assert_int_equal(
                server_open(&l.server, transport_for(f, (enum scheme)scheme), url, &f->why),
                SHOAL_OK);
            /* A call may hit the connection that is being lost; that is told and nothing else. */
            enum shoal_err rc;
            uint64_t start = now_ns();
            do {
                struct transport_reply *reply = NULL;
                rc = transport_call_wait(l.peer, SLICE_LIT("again"), PATIENCE_MS, &reply, &f->why);
                assert_true(rc == SHOAL_OK || rc == SHOAL_EUNAVAILABLE);
                transport_reply_free(reply);
            } while (rc != SHOAL_OK);
            print_message("reconnected in %.1f ms\n", (double)(now_ns() - start) / 1e6);
            assert_true(now_ns() - start < UINT64_C(2000) * 1000000u);
        }
        link_close(&l);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static void test_one_connection_too_many_waits_until_another_goes(void **state)
{
    struct fixture *f = *state;
    static struct transport_peer *peers[TRANSPORT_CONNECTIONS_MAX];
    struct server s;
    char url[URL_ROOM];
    url_make(IPC, f->dir, f->urls++, url);
    assert_int_equal(server_open(&s, f->transport, url, &f->why), SHOAL_OK);
    for (size_t i = 0; i < TRANSPORT_CONNECTIONS_MAX; i++) {
        assert_int_equal(transport_dial(f->transport, url, &peers[i], &f->why), SHOAL_OK);
        assert_true(echoes(peers[i], SLICE_LIT("one of many"), PATIENCE_MS));
    }
    struct transport_peer *last = NULL;
    assert_int_equal(transport_dial(f->transport, url, &last, &f->why), SHOAL_OK);
    assert_in_range(unavailable_ms(last), 0, SOON_MS);
    assert_true(echoes(peers[0], SLICE_LIT("still here"), PATIENCE_MS));
    transport_peer_free(peers[0]);
    call_until_answered(last);
    transport_peer_free(last);
    for (size_t i = 1; i < TRANSPORT_CONNECTIONS_MAX; i++) {
        transport_peer_free(peers[i]);
    }
    server_close(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_deadline_ends_a_call_and_the_late_answer_is_dropped),
        TEST(test_call_without_a_listener_ends_at_its_deadline_when_that_comes_first),
        TEST(test_calls_without_a_connection_are_given_up_soon),
        TEST(test_calls_are_given_up_soon_after_the_listener_left),
        TEST(test_peer_free_ends_calls_that_wait_for_a_connection),
        TEST(test_call_waits_for_the_listener_to_come),
        TEST(test_calls_work_again_after_the_listener_came_back),
        TEST(test_one_connection_too_many_waits_until_another_goes),
    };
    return cmocka_run_group_tests_name("connections over NNG", tests, NULL, NULL);
}
