/* Who counts as a process of the cluster, without sockets and under a manual clock. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/support/clock_manual.h"
#include "wire/frame.h"
#include "wire/peer_trust.h"

#define OWN_NODE 0xb

static struct fixture {
    struct clock_manual clock;
    struct transport transport;
    struct peer_trust trust;
} f;

static struct peer_secrets secrets_of(const char *key)
{
    struct peer_secrets s = { .len = 0 };
    peer_secrets_add(&s, slice_from_str(key));
    return s;
}

static void set_key(const char *key)
{
    const struct peer_secrets s = secrets_of(key);
    assert_true(peer_trust_set(&f.trust, &s));
}

static int setup(void **state)
{
    (void)state;
    f.transport = (struct transport){ .node = OWN_NODE };
    clock_manual_init(&f.clock, 1);
    peer_trust_init(&f.trust, &f.transport, &f.clock.clock);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    peer_trust_release(&f.trust);
    return 0;
}

static struct transport_exchange screen(struct peer_standing *s, struct slice message)
{
    struct transport_exchange x = { .transport = &f.transport };
    peer_trust_screen(&f.trust, s, SLICE_LIT("\x80id!"), message, &x);
    return x;
}

static bool is_process(struct peer_standing *s)
{
    return !screen(s, SLICE_LIT("any request")).is_client;
}

static void challenge(struct peer_standing *s)
{
    SCOPED(buf_release) struct buf message = buf_make(WIRE_MESSAGE_MAX);
    const struct peer_nonces nonces = { .of = { { 1 } } };
    assert_int_equal(peer_challenge_encode(&message, PEER_DIALER, &nonces), SHOAL_OK);
    (void)screen(s, buf_slice(&message));
}

/* Returns the listener's reply. */
static struct peer_proof show(struct peer_standing *s, struct peer_proof proof)
{
    SCOPED(buf_release) struct buf message = buf_make(WIRE_MESSAGE_MAX);
    SCOPED(buf_release) struct buf reply = buf_make(WIRE_MESSAGE_MAX);
    assert_int_equal(peer_proof_encode(&message, PEER_DIALER, &proof), SHOAL_OK);
    (void)screen(s, buf_slice(&message));
    assert_true(peer_trust_answer(&f.trust, s, buf_slice(&message), &reply));
    assert_true(peer_proof_decode(buf_slice(&reply), PEER_LISTENER, &proof));
    return proof;
}

static struct peer_proof proof_of(const struct peer_standing *s, const char *key, uint64_t wanted)
{
    const struct peer_secrets secrets = secrets_of(key);
    return peer_proof_make(&secrets, PEER_DIALER, &s->nonces, wanted);
}

static void test_a_proof_holds_for_one_key_connection_direction_and_node(void **state)
{
    struct peer_standing one = { 0 };
    struct peer_standing other = { 0 };
    const struct peer_secrets secrets = secrets_of("key");
    (void)state;
    set_key("key");
    challenge(&one);
    challenge(&other);
    const struct peer_proof wrong[] = { proof_of(&one, "guessed", OWN_NODE),
                                        proof_of(&other, "key", OWN_NODE),
                                        peer_proof_make(&secrets, PEER_LISTENER, &one.nonces,
                                                        OWN_NODE),
                                        proof_of(&one, "key", OWN_NODE + 1),
                                        { .len = 0 } };
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        assert_int_equal(show(&one, wrong[i]).len, 0);
        assert_false(is_process(&one));
    }
    const struct peer_proof reply = show(&one, proof_of(&one, "key", OWN_NODE));
    assert_int_equal(peer_proof_check(&secrets, PEER_LISTENER, &one.nonces, &reply).len, 1);
    assert_true(is_process(&one));
    assert_false(is_process(&other));
}

static void test_a_replaced_key_outlives_its_grace_on_no_connection(void **state)
{
    enum { EARLY, LATE, NEVER, NEWCOMER, LEN };
    struct peer_standing links[LEN] = { 0 };
    (void)state;
    set_key("old");
    for (size_t i = 0; i < LEN; i++) {
        challenge(&links[i]);
    }
    for (size_t i = 0; i < NEWCOMER; i++) {
        (void)show(&links[i], proof_of(&links[i], "old", 0));
    }
    (void)show(&links[EARLY], proof_of(&links[EARLY], "new", 0));
    assert_true(is_process(&links[EARLY]));
    set_key("new");
    (void)show(&links[NEWCOMER], proof_of(&links[NEWCOMER], "old", 0));
    for (size_t i = 0; i < LEN; i++) {
        assert_int_equal(is_process(&links[i]), i != NEWCOMER);
    }
    clock_manual_advance_ns(&f.clock, PEER_TRUST_GRACE_MS * NS_PER_MS);
    assert_false(is_process(&links[LATE]));
    (void)show(&links[LATE], proof_of(&links[LATE], "new", 0));
    for (size_t i = 0; i < LEN; i++) {
        assert_int_equal(is_process(&links[i]), i == EARLY || i == LATE);
    }
}

static void test_strangers_pass_only_beside_an_earlier_node_and_need_keys_then(void **state)
{
    struct peer_standing s = { .has_certificate = true };
    (void)state;
    set_key("key");
    f.transport.may_meet_earlier = true;
    assert_false(is_process(&s));
    f.trust.earlier_links = 1;
    assert_true(is_process(&s));
    assert_true(screen(&s, SLICE_LIT("any request")).is_stranger);
    f.transport.may_meet_earlier = false;
    assert_false(is_process(&s));
}

static void test_without_a_secret_only_other_machines_are_barred(void **state)
{
    struct peer_standing local = { 0 };
    struct peer_standing remote = { .host = { true, { .s6_addr = { 1 } } } };
    struct peer_standing node = { .host = { true, { .s6_addr = { 2 } } } };
    struct peer_standing certified = { .host = remote.host, .has_certificate = true };
    (void)state;
    peer_trust_add_machine(&f.trust, &node.host);
    assert_true(is_process(&remote));
    f.transport.bars_other_machines = true;
    assert_false(is_process(&remote));
    assert_true(is_process(&local) && is_process(&node) && is_process(&certified));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_proof_holds_for_one_key_connection_direction_and_node),
        TEST(test_a_replaced_key_outlives_its_grace_on_no_connection),
        TEST(test_strangers_pass_only_beside_an_earlier_node_and_need_keys_then),
        TEST(test_without_a_secret_only_other_machines_are_barred),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
