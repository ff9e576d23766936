/* A connection carries calls for a zone only to a process that shows it, and tells the listener the
 * zone of the dialer. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/clock.h"
#include "wire/frame.h"
#include "wire/handshake.h"
#include "wire/transport.h"

#include <stdio.h>
#include <stdlib.h>

/* A call that is turned away ends long before. */
#define CALL_MS 20000u
#define PATH_ROOM 1024

/* What a process says of itself, and what its certificate says. */
struct party {
    const char *zone;
    const char *certificate; /* NULL: it speaks no TLS */
    bool is_certified;
};

static atomic_uint calls_taken;

/* Answers a call with the zone that its asker has shown. Like earlier versions, it echoes pings. */
static void tell_zone(void *arg, struct transport_exchange *x, struct slice message)
{
    struct frame f;
    const bool is_call = frame_decode(message, &f, NULL) == SHOAL_OK && f.kind == WIRE_CALL;
    char text[ZONE_NAME_MAX + 3];
    (void)arg;
    (void)snprintf(text, sizeof(text), "[%s]", x->zone);
    calls_taken += is_call;
    transport_answer(x, is_call ? slice_from_str(text) : message);
}

static const char *file(const char *name, const char *ending, char out[PATH_ROOM])
{
    const char *dir = getenv("SHOAL_TEST_FILES");
    (void)snprintf(out, PATH_ROOM, "%s/tls/zones/%s.%s", dir == NULL ? "tests" : dir, name, ending);
    return out;
}

static struct transport *process(struct party who)
{
    struct transport *t = NULL;
    char paths[3][PATH_ROOM];
    assert_int_equal(transport_nng_new(0, clock_real(), &t, NULL), SHOAL_OK);
    (void)snprintf(t->zone, sizeof(t->zone), "%s", who.zone);
    t->is_zone_certified = who.is_certified;
    if (who.certificate != NULL) {
        const struct transport_tls files = { .cert = file(who.certificate, "pem", paths[0]),
                                             .key = file(who.certificate, "key", paths[1]),
                                             .ca = file("ca", "pem", paths[2]) };
        assert_int_equal(transport_nng_set_tls(t, &files, NULL), SHOAL_OK);
    }
    return t;
}

/* Returns the dialer's zone in brackets, as the listener sees it, or "" if no call arrives. */
static const char *call(struct party dialer, const char *wanted, struct party listener)
{
    static char seen[ZONE_NAME_MAX + 3];
    struct transport *from = process(dialer);
    struct transport *to = process(listener);
    struct transport_listener *l = NULL;
    struct transport_peer *peer = NULL;
    struct transport_reply *reply = NULL;
    struct buf message;
    calls_taken = 0;
    buf_init(&message, 1024);
    assert_int_equal(frame_encode(&message, &(struct frame){ .kind = WIRE_CALL }), SHOAL_OK);
    assert_int_equal(transport_listen(to, "tcp://127.0.0.1:0", tell_zone, NULL, &l, NULL),
                     SHOAL_OK);
    const struct address address = address_in_zone(transport_listener_url(l), wanted);
    assert_int_equal(transport_dial(from, address.text, &peer, NULL), SHOAL_OK);
    enum shoal_err rc = SHOAL_EUNAVAILABLE;
    const bool is_expected = strcmp(wanted, listener.zone) == 0 || wanted[0] == '\0';
    for (int tries = is_expected ? 5 : 1; rc != SHOAL_OK && tries > 0; tries--) {
        rc = transport_call_wait(peer, buf_slice(&message), CALL_MS, &reply, NULL);
    }
    (void)slice_put(seen, sizeof(seen), 0,
                    rc == SHOAL_OK ? transport_reply_bytes(reply) : SLICE_LIT(""));
    transport_reply_free(reply);
    transport_peer_free(peer);
    transport_listener_free(l);
    transport_free(from);
    transport_free(to);
    buf_release(&message);
    assert_int_equal(calls_taken, rc == SHOAL_OK);
    return seen;
}

static void test_only_a_process_of_the_named_zone_is_called(void **state)
{
    const struct party home = { .zone = "home" };
    const struct party cloud = { .zone = "cloud" };
    const struct party earlier = { .zone = "" };
    (void)state;
    assert_string_equal(call(cloud, "home", home), "[cloud]");
    assert_string_equal(call(home, "home", cloud), "");
    assert_string_equal(call(home, "home", earlier), "");
    assert_string_equal(call(earlier, "", home), "[]");
}

static void test_a_certificate_counts_before_a_claim(void **state)
{
    const struct party home = { "home", "home", true };
    const struct party given = { "home", "plain", false };
    const struct party mislabelled = { "home", "cloud", false };
    const struct party ambiguous = { "home", "both", false };
    (void)state;
    assert_string_equal(call(home, "home", home), "[home]");
    assert_string_equal(call(given, "home", given), "[home]");
    assert_string_equal(call(given, "home", mislabelled), "");
    assert_string_equal(call(given, "home", ambiguous), "");
    assert_string_equal(call(mislabelled, "", given), "[cloud]");
    /* A process with a certified zone takes nobody's word. */
    assert_string_equal(call(home, "home", given), "");
    assert_string_equal(call(given, "home", home), "[]");
}

static void test_an_address_keeps_its_url_and_its_id_beside_a_zone(void **state)
{
    const char *url = "ipc:///data/~ada/generator.sock";
    const struct address both = address_in_zone(address_make(url, "00ff").text, "eu");
    (void)state;
    assert_string_equal(address_zone(url), "");
    assert_string_equal(address_url(address_in_zone(url, "eu").text).text, url);
    assert_string_equal(address_zone(both.text), "eu");
    assert_int_equal(address_node(both.text), 0xff);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_process_of_the_named_zone_is_called),
        cmocka_unit_test(test_a_certificate_counts_before_a_claim),
        cmocka_unit_test(test_an_address_keeps_its_url_and_its_id_beside_a_zone),
    };
    return cmocka_run_group_tests_name("zone_proof", tests, NULL, NULL);
}
