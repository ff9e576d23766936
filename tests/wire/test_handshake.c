/* Calls over NNG reach only the process that their address names. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/clock.h"
#include "wire/frame.h"
#include "wire/handshake.h"
#include "wire/transport.h"

/* A call that is turned away ends long before. */
#define CALL_MS 20000u

static atomic_uint calls_taken;

static void echo(void *arg, struct transport_exchange *x, struct slice message)
{
    struct frame f;
    (void)arg;
    calls_taken += frame_decode(message, &f, NULL) == SHOAL_OK && f.kind == WIRE_CALL;
    transport_answer(x, message);
}

/* A process without a handshake is a client or a model worker. */
static struct transport *process(const struct handshake *who)
{
    struct transport *t = NULL;
    assert_int_equal(transport_nng_new(0, clock_real(), &t, NULL), SHOAL_OK);
    if (who != NULL) {
        t->shakes_hands = true;
        t->cluster = who->cluster;
        t->node = who->node;
    }
    return t;
}

/* Returns whether a call of the dialer reaches the listener. `identity` may be NULL. */
static bool gets_through(const struct handshake *dialer, const char *identity,
                         const struct handshake *listener)
{
    struct transport *from = process(dialer);
    struct transport *to = process(listener);
    struct transport_listener *l = NULL;
    struct transport_peer *peer = NULL;
    struct transport_reply *reply = NULL;
    struct buf message;
    calls_taken = 0;
    buf_init(&message, 1024);
    assert_int_equal(frame_encode(&message, &(struct frame){ .kind = WIRE_CALL }), SHOAL_OK);
    assert_int_equal(transport_listen(to, "tcp://127.0.0.1:0", echo, NULL, &l, NULL), SHOAL_OK);
    const char *url = transport_listener_url(l);
    const struct address address = identity == NULL ? address_url(url)
                                                    : address_make(url, identity);
    assert_int_equal(transport_dial(from, address.text, &peer, NULL), SHOAL_OK);
    assert_string_equal(peer->url, url);
    const enum shoal_err rc = transport_call_wait(peer, buf_slice(&message), CALL_MS, &reply, NULL);
    assert_true(rc == SHOAL_OK || rc == SHOAL_EUNAVAILABLE);
    transport_reply_free(reply);
    transport_peer_free(peer);
    transport_listener_free(l);
    transport_free(from);
    transport_free(to);
    buf_release(&message);
    assert_int_equal(calls_taken, rc == SHOAL_OK);
    return rc == SHOAL_OK;
}

static void test_only_the_named_directory_of_the_same_cluster_is_called(void **state)
{
    (void)state;
    const struct handshake me = { .cluster = 7, .node = 0xa };
    assert_true(gets_through(&me, "b", &(struct handshake){ .cluster = 7, .node = 0xb }));
    assert_false(gets_through(&me, "b", &(struct handshake){ .cluster = 7, .node = 0xc }));
    assert_false(gets_through(&me, "b", &(struct handshake){ .cluster = 9, .node = 0xb }));
    assert_false(gets_through(&me, NULL, &(struct handshake){ .cluster = 9, .node = 0xb }));
}

static void test_a_process_without_a_cluster_meets_any(void **state)
{
    (void)state;
    const struct handshake member = { .cluster = 7, .node = 0xb };
    const struct handshake blank = { .node = 0xa };
    assert_true(gets_through(&blank, NULL, &member));
    assert_true(gets_through(&member, "a", &blank));
    assert_int_equal(handshake_judge(&blank, &(struct handshake){ 0 }), HANDSHAKE_STARTING);
}

static void test_an_echo_proves_no_directory_and_clients_need_no_handshake(void **state)
{
    (void)state;
    const struct handshake member = { .cluster = 7, .node = 0xb };
    assert_false(gets_through(&member, "a", NULL));
    assert_true(gets_through(&member, NULL, NULL));
    assert_true(gets_through(NULL, NULL, &member));
}

static void test_a_path_may_have_the_sign_of_an_id(void **state)
{
    (void)state;
    const char *url = "ipc:///data/#2/generator.sock";
    assert_string_equal(address_url(url).text, url);
    assert_int_equal(address_node(url), 0);
    assert_string_equal(address_url(address_make(url, "00ff").text).text, url);
    assert_int_equal(address_node(address_make(url, "00ff").text), 0xff);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_the_named_directory_of_the_same_cluster_is_called),
        cmocka_unit_test(test_a_process_without_a_cluster_meets_any),
        cmocka_unit_test(test_an_echo_proves_no_directory_and_clients_need_no_handshake),
        cmocka_unit_test(test_a_path_may_have_the_sign_of_an_id),
    };
    return cmocka_run_group_tests_name("handshake", tests, NULL, NULL);
}
