/* Corked messages leave together and arrive as one burst, over ipc, tcp and TLS. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/wire/transport_support.h"
#include "wire/cork.h"

#define FEW 8U
/* More than a burst, and than a listener holds. */
#define MANY (TRANSPORT_EXCHANGES_MAX + 44U)
#define BYTES_MAX 70000U

struct corked {
    struct link link; /* first: the listener's argument */
    atomic_size_t bursts;
    struct gate replies;
    struct outcome outcomes[MANY];
    struct slice sent[MANY];
    size_t len;
};

static char bytes[BYTES_MAX + MANY];

static void on_burst(void *arg, const struct transport_request *list, size_t len)
{
    struct corked *c = arg;
    c->bursts++;
    for (size_t i = 0; i < len; i++) {
        server_on_request(arg, list[i].exchange, list[i].message);
    }
}

static void corked_open(struct fixture *f, struct corked *c, int scheme)
{
    memset(c, 0, sizeof(*c));
    for (size_t i = 0; i < sizeof(bytes); i++) {
        bytes[i] = (char)(i * 7 % 251);
    }
    gate_init(&c->replies);
    link_open(f, &c->link, (enum scheme)scheme);
    c->link.server.listener->on_burst = on_burst;
    assert_true(echoes(c->link.peer, SLICE_LIT("connected"), PATIENCE_MS));
}

static void call(struct corked *c, size_t len)
{
    const size_t i = c->len++;
    c->sent[i] = slice_make(bytes + i, len);
    c->outcomes[i].gate = &c->replies;
    assert_int_equal(
        transport_call(c->link.peer, c->sent[i], PATIENCE_MS, outcome_on_reply, &c->outcomes[i]),
        SHOAL_OK);
}

/* Each call gets its own answer, once. */
static void corked_close(struct corked *c)
{
    assert_true(gate_wait(&c->replies, c->len));
    for (size_t i = 0; i < c->len; i++) {
        assert_int_equal(c->outcomes[i].times, 1);
        assert_int_equal(c->outcomes[i].rc, SHOAL_OK);
        assert_true(slice_equal(transport_reply_bytes(c->outcomes[i].reply), c->sent[i]));
        transport_reply_free(c->outcomes[i].reply);
    }
    assert_int_equal(c->link.server.misaligned, 0);
    link_close(&c->link);
    gate_release(&c->replies);
}

static void call_corked(void *arg)
{
    struct cork cork;
    cork_begin(&cork);
    for (size_t i = 0; i < FEW; i++) {
        call(arg, 100);
    }
    cork_end(&cork);
}

static void call_uncorked(void *arg)
{
    call(arg, 100);
}

static void on_another_thread(void (*run)(void *arg), struct corked *c)
{
    struct thread thread;
    assert_int_equal(thread_start(&thread, "other", run, c, NULL), SHOAL_OK);
    thread_join(&thread);
}

static void test_the_corked_calls_of_two_threads_are_one_burst(void **state)
{
    for (int scheme = 0; scheme < SCHEMES; scheme++) {
        struct corked c;
        struct cork cork;
        corked_open(*state, &c, scheme);
        cork_begin(&cork);
        call(&c, 100);
        const bool is_promised = cork.promised != NULL; /* The last sender may still be at work. */
        on_another_thread(call_corked, &c);
        const size_t early = gate_count(&c.link.server.requests) - 1;
        cork_end(&cork);
        corked_close(&c);
        if (is_promised) {
            assert_int_equal(early, 0);
            assert_int_equal(c.bursts, 1);
        }
        assert_true(is_promised || scheme == TLS);
    }
}

static void test_a_call_without_a_cork_does_not_wait_for_one(void **state)
{
    for (int scheme = 0; scheme < SCHEMES; scheme++) {
        struct corked c;
        struct cork cork;
        corked_open(*state, &c, scheme);
        cork_begin(&cork);
        call(&c, 100);
        on_another_thread(call_uncorked, &c);
        assert_true(gate_wait(&c.replies, 2));
        cork_end(&cork);
        corked_close(&c);
    }
}

static void test_a_burst_of_any_sizes_stops_at_the_bound_of_the_listener(void **state)
{
    static const size_t sizes[] = { 1, 40, 1700, 4084, 0, 16400, 300, 17, 9, 1700, 5, BYTES_MAX };
    for (int scheme = 0; scheme < SCHEMES; scheme++) {
        struct corked c;
        struct cork cork;
        corked_open(*state, &c, scheme);
        server_hold(&c.link.server, true);
        cork_begin(&cork);
        for (size_t i = 0; i < MANY; i++) {
            call(&c, i < 100 ? sizes[i % (sizeof(sizes) / sizeof(sizes[0]))] : 12);
        }
        cork_end(&cork);
        assert_true(gate_wait(&c.link.server.requests, 1 + TRANSPORT_EXCHANGES_MAX));
        server_hold(&c.link.server, false);
        assert_int_equal(server_answer_all(&c.link.server), TRANSPORT_EXCHANGES_MAX);
        corked_close(&c);
    }
}

static void test_each_corked_call_has_its_own_deadline(void **state)
{
    struct corked c;
    struct cork cork;
    struct gate ended;
    struct outcome brief = { .gate = &ended };
    gate_init(&ended);
    corked_open(*state, &c, TCP);
    server_hold(&c.link.server, true);
    cork_begin(&cork);
    assert_int_equal(transport_call(c.link.peer, SLICE_LIT("brief"), 1, outcome_on_reply, &brief),
                     SHOAL_OK);
    call(&c, 100);
    cork_end(&cork);
    assert_true(gate_wait(&ended, 1) && gate_wait(&c.link.server.requests, 3));
    assert_int_equal(brief.rc, SHOAL_ETIMEOUT);
    assert_int_equal(server_answer_all(&c.link.server), 2);
    corked_close(&c);
    gate_release(&ended);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_the_corked_calls_of_two_threads_are_one_burst),
        TEST(test_a_call_without_a_cork_does_not_wait_for_one),
        TEST(test_a_burst_of_any_sizes_stops_at_the_bound_of_the_listener),
        TEST(test_each_corked_call_has_its_own_deadline),
    };
    return cmocka_run_group_tests_name("wire/cork", tests, NULL, NULL);
}
