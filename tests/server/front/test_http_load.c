/* The HTTP server under clients that are slow, many or gone, and while it stops. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/server/front/http_fixture.h"

#include <poll.h>

/* --- deadlines ------------------------------------------------------------------------------ */

/* Sends a byte now and then, which keeps a timeout for inactivity away, until the server hangs up;
 * returns the milliseconds it took. */
static uint64_t drip(struct http_client *c, const char *begin, char byte)
{
    uint64_t start_ns = clock_mono_ns(clock_real());
    struct mutex m;
    struct cond never;
    mutex_init(&m);
    cond_init(&never);
    mutex_lock(&m);
    bool alive = http_client_send(c, begin);
    while (alive && clock_mono_ns(clock_real()) - start_ns < 20 * SECOND_NS) {
        (void)cond_wait_until(&never, &m, clock_mono_ns(clock_real()) + SECOND_NS / 50);
        alive = http_client_send_bytes(c, &byte, 1);
    }
    mutex_unlock(&m);
    assert_false(alive);
    return (clock_mono_ns(clock_real()) - start_ns) / 1000000u;
}

static void test_a_dripping_header_is_cut_off(void **state)
{
    struct fixture *f = *state;
    assert_true(drip(&f->client, "GET /echo HTTP/1.1\r\nX: ", 'x') >= 200);
}

static void test_a_dripping_request_line_is_cut_off(void **state)
{
    struct fixture *f = *state;
    assert_true(drip(&f->client, "GET /", 'x') >= 190);
}

static void test_a_dripping_body_is_cut_off(void **state)
{
    struct fixture *f = *state;
    assert_true(drip(&f->client, "POST /echo HTTP/1.1\r\n" HOST "Content-Length: 1000\r\n\r\n",
                     'x') >= 200);
}

/* What was announced is no reason to wait for it: at the least rate these would have 500 s. */
static void test_a_dripping_body_is_cut_off_whatever_its_length(void **state)
{
    static const char *const heads[] = {
        "POST /echo HTTP/1.1\r\n" HOST "Content-Length: 33554432\r\n\r\n",
        "POST /echo HTTP/1.1\r\n" HOST "Transfer-Encoding: chunked\r\n\r\n2000000\r\n",
    };
    struct fixture *f = *state;
    for (size_t i = 0; i < 2; i++) {
        http_client_close(&f->client);
        http_server_free(f->server);
        start(f, (struct http_config){ .body_ms = 200, .head_ms = 200 });
        uint64_t ms = drip(&f->client, heads[i], 'x');
        assert_in_range(ms, 200, 15000);
    }
}

static void test_an_idle_connection_is_closed(void **state)
{
    struct fixture *f = *state;
    assert_reply(http_client_ask(&f->client, "GET /echo HTTP/1.1\r\n" HOST "\r\n"), 200,
                 "GET echo|");
    assert_true(http_client_ended(&f->client));
}

static void test_a_slow_handler_is_not_cut_off(void **state)
{
    struct fixture *f = *state;
    assert_true(http_client_send(&f->client, "GET /gate HTTP/1.1\r\n" HOST "\r\n"));
    await_gate(f, 1);
    struct http_client idle; /* outlives every deadline of the fixture */
    http_client_open(&idle, http_server_address(f->server));
    assert_true(http_client_ended(&idle));
    http_client_close(&idle);
    open_gate(f);
    assert_reply(http_client_read(&f->client, false), 200, "GET gate|");
}

/* --- load ----------------------------------------------------------------------------------- */

/* Which of two clients is answered first. */
static size_t first_answered(const struct http_client pair[2])
{
    struct pollfd fds[] = { { .fd = pair[0].fd, .events = POLLIN },
                            { .fd = pair[1].fd, .events = POLLIN } };
    assert_true(poll(fds, 2, 60000) > 0);
    return fds[0].revents != 0 ? 0 : 1;
}

static void test_a_full_queue_refuses_and_health_still_answers(void **state)
{
    struct fixture *f = *state;
    struct http_client pair[2];
    assert_true(http_client_send(&f->client, "GET /gate/1 HTTP/1.1\r\n" HOST "\r\n"));
    await_gate(f, 1); /* the only thread stands at the gate */
    for (int i = 0; i < 2; i++) {
        http_client_open(&pair[i], http_server_address(f->server));
        assert_true(http_client_send(&pair[i], "GET /gate/2 HTTP/1.1\r\n" HOST "\r\n"));
    }
    /* One place in the queue. Which of the two takes it is up to their threads. */
    const size_t refused = first_answered(pair);
    struct http_reply r = http_client_read(&pair[refused], false);
    assert_reply(r, 503, NULL);
    assert_string_equal(http_reply_field(&r, "Retry-After"), "1");
    assert_reply(http_client_ask(&pair[refused], "GET /inline HTTP/1.1\r\n" HOST "\r\n"), 200,
                 NULL);
    open_gate(f);
    assert_reply(http_client_read(&f->client, false), 200, "GET gate 1|");
    assert_reply(http_client_read(&pair[1 - refused], false), 200, "GET gate 2|");
    http_client_close(&pair[0]);
    http_client_close(&pair[1]);
}

static void test_the_slow_lane_leaves_the_fast_one_free(void **state)
{
    struct fixture *f = *state;
    struct http_client second;
    http_client_open(&second, http_server_address(f->server));
    assert_true(http_client_send(&f->client, "GET /slow HTTP/1.1\r\n" HOST "\r\n"));
    await_gate(f, 1);
    assert_reply(http_client_ask(&second, "GET /echo HTTP/1.1\r\n" HOST "\r\n"), 200, "GET echo|");
    http_client_close(&second);
    open_gate(f);
    assert_reply(http_client_read(&f->client, false), 200, "GET slow|");
}

/* Of each lane the fixture has one thread. */
static void test_a_request_may_move_to_the_slow_lane(void **state)
{
    struct fixture *f = *state;
    struct http_client others[3];
    const char *moved = "POST /moved HTTP/1.1\r\n" HOST "Content-Length: 4\r\n\r\nbody";
    for (int i = 0; i < 3; i++) {
        http_client_open(&others[i], http_server_address(f->server));
    }
    assert_true(http_client_send(&f->client, moved));
    await_gate(f, 1);
    assert_reply(http_client_ask(&others[0], "GET /echo HTTP/1.1\r\n" HOST "\r\n"), 200,
                 "GET echo|");
    /* One more may wait there; the next is refused. Which of the two it is, is up to them. */
    assert_true(http_client_send(&others[1], moved));
    assert_true(http_client_send(&others[2], moved));
    struct http_client *refused = &others[1 + first_answered(&others[1])];
    assert_reply(http_client_read(refused, false), 503, NULL);
    open_gate(f);
    assert_reply(http_client_read(&f->client, false), 200, "POST moved|body");
    for (int i = 0; i < 3; i++) {
        http_client_close(&others[i]);
    }
}

static void test_many_clients_at_once(void **state)
{
    struct fixture *f = *state;
    enum { CLIENTS = 20, ROUNDS = 50 };
    struct http_client clients[CLIENTS];
    for (int i = 0; i < CLIENTS; i++) {
        http_client_open(&clients[i], http_server_address(f->server));
    }
    for (int r = 0; r < ROUNDS; r++) {
        for (int i = 0; i < CLIENTS; i++) {
            char text[128];
            snprintf(text, sizeof(text),
                     "POST /echo/%d HTTP/1.1\r\n" HOST "Content-Length: 2\r\n\r\n%02d", i, r);
            assert_true(http_client_send(&clients[i], text));
        }
        for (int i = 0; i < CLIENTS; i++) {
            char wanted[64];
            snprintf(wanted, sizeof(wanted), "POST echo %d|%02d", i, r);
            assert_reply(http_client_read(&clients[i], false), 200, wanted);
        }
    }
    for (int i = 0; i < CLIENTS; i++) {
        http_client_close(&clients[i]);
    }
}

static bool waits_for_a_thread(struct fixture *f, const struct metrics *m, unsigned requests)
{
    char line[64];
    struct buf text;
    snprintf(line, sizeof(line), "queue_length{lane=\"fast\"} %u\n", requests);
    buf_init(&text, 1u << 16);
    http_server_observe(f->server);
    assert_int_equal(metrics_print(m, &text), SHOAL_OK);
    bool found = strstr(buf_cstr(&text), line) != NULL;
    buf_release(&text);
    return found;
}

static void test_three_hundred_requests_may_wait(void **state)
{
    struct fixture *f = *state;
    enum { CLIENTS = 300, THREADS = 8 };
    static struct http_client clients[CLIENTS];
    struct metrics *m = NULL;
    assert_int_equal(metrics_new(&m), SHOAL_OK);
    http_client_close(&f->client);
    http_server_free(f->server);
    start(f, (struct http_config){ .metrics = m, .fast_threads = THREADS });
    for (int i = 0; i < CLIENTS; i++) {
        http_client_open(&clients[i], http_server_address(f->server));
        assert_true(http_client_send(&clients[i], "GET /gate HTTP/1.1\r\n" HOST "\r\n"));
    }
    await_gate(f, THREADS);
    while (!waits_for_a_thread(f, m, CLIENTS - THREADS)) {
    }
    open_gate(f);
    for (int i = 0; i < CLIENTS; i++) {
        assert_reply(http_client_read(&clients[i], false), 200, "GET gate|");
        http_client_close(&clients[i]);
    }
    http_client_close(&f->client);
    http_server_free(f->server);
    f->server = NULL;
    metrics_free(m);
}

/* The first connection has a thread of its own, and the others share one. */
static void test_a_request_holds_up_no_other_connection(void **state)
{
    struct fixture *f = *state;
    struct http_client others[2];
    http_client_close(&f->client);
    http_server_free(f->server);
    start(f, (struct http_config){ .lone_threads = 1, .io_threads = 1 });
    assert_true(http_client_send(&f->client, "GET /gate HTTP/1.1\r\n" HOST "\r\n"));
    await_gate(f, 1);
    http_client_open(&others[0], http_server_address(f->server));
    assert_true(http_client_send(&others[0], "GET /gate HTTP/1.1\r\n" HOST "\r\n"));
    await_gate(f, 2);
    http_client_open(&others[1], http_server_address(f->server));
    assert_reply(http_client_ask(&others[1], "GET /echo HTTP/1.1\r\n" HOST "\r\n"), 200, NULL);
    open_gate(f);
    assert_reply(http_client_read(&f->client, false), 200, "GET gate|");
    assert_reply(http_client_read(&others[0], false), 200, "GET gate|");
    http_client_close(&others[0]);
    http_client_close(&others[1]);
}

/* With one connection at a time the next is accepted when the last has left. */
static void test_a_connection_that_has_gone_does_not_count_for_its_address(void **state)
{
    struct fixture *f = *state;
    http_client_close(&f->client);
    http_server_free(f->server);
    start(f, (struct http_config){
                 .connections_max = 1, .connections_per_address_max = 1, .lone_threads = 1 });
    for (int i = 0; i < 5; i++) {
        assert_reply(http_client_ask(&f->client, "GET /echo HTTP/1.1\r\n" HOST "\r\n"), 200, NULL);
        http_client_close(&f->client);
        http_client_open(&f->client, http_server_address(f->server));
    }
}

static void test_connections_from_one_address_are_capped(void **state)
{
    struct fixture *f = *state;
    enum { CLIENTS = 6 };
    struct http_client clients[CLIENTS];
    http_client_close(&f->client);
    http_server_free(f->server);
    start(f, (struct http_config){ .connections_per_address_max = 3 });
    unsigned served = 0;
    for (int i = 0; i < CLIENTS; i++) {
        http_client_open(&clients[i], http_server_address(f->server));
        bool sent = http_client_send(&clients[i], "GET /inline HTTP/1.1\r\n" HOST "\r\n");
        served += sent && http_client_read(&clients[i], false).status == 200;
    }
    assert_in_range(served, 2, 3); /* the fixture's own connection counts, when it was taken yet */
    for (int i = 0; i < CLIENTS; i++) {
        http_client_close(&clients[i]);
    }
}

static void test_a_client_beyond_all_connections_waits_for_one(void **state)
{
    struct fixture *f = *state;
    struct http_client second;
    struct http_client third;
    http_client_close(&f->client);
    http_server_free(f->server);
    start(f, (struct http_config){ .connections_max = 2, .io_threads = 1 });
    const char *text = "GET /inline HTTP/1.1\r\n" HOST "\r\n";
    http_client_open(&second, http_server_address(f->server));
    assert_reply(http_client_ask(&f->client, text), 200, NULL);
    assert_reply(http_client_ask(&second, text), 200, NULL);
    http_client_open(&third, http_server_address(f->server)); /* by the kernel alone */
    assert_true(http_client_send(&third, text));
    assert_reply(http_client_ask(&second, text), 200, NULL);
    assert_int_equal(third.len, 0);
    http_client_close(&f->client);
    assert_reply(http_client_read(&third, false), 200, NULL);
    http_client_close(&third);
    http_client_close(&second);
}

static void test_all_bodies_together_are_bounded(void **state)
{
    struct fixture *f = *state;
    http_client_close(&f->client);
    http_server_free(f->server);
    start(f, (struct http_config){ .body_bytes_total_max = 4096, .body_bytes_max = 1u << 20 });
    char *text = calloc(1, 70000);
    int n = snprintf(text, 70000, "POST /echo HTTP/1.1\r\n" HOST "Content-Length: 60000\r\n\r\n");
    memset(text + n, 'b', 60000);
    assert_true(http_client_send(&f->client, text));
    assert_reply(http_client_read(&f->client, false), 503, NULL);
    assert_reply(
        http_client_ask(&f->client, "POST /echo HTTP/1.1\r\n" HOST "Content-Length: 2\r\n\r\nok"),
        200, "POST echo|ok"); /* what was counted is given back */
    free(text);
}

/* Sends a body to be echoed; the answer is for the caller to read, or not to. */
static void send_large(struct http_client *c, size_t len)
{
    char head[128];
    char *body = calloc(1, len);
    snprintf(head, sizeof(head), "POST /echo HTTP/1.1\r\n" HOST "Content-Length: %zu\r\n\r\n", len);
    assert_true(http_client_send(c, head));
    assert_true(http_client_send_bytes(c, body, len));
    free(body);
}

static int status_of_large(struct http_client *c)
{
    send_large(c, 100000);
    return http_client_read(c, false).status;
}

static void test_answers_that_nobody_reads_are_bounded(void **state)
{
    const size_t large = (size_t)24 << 20;  /* more than sockets hold */
    const size_t buffer = (size_t)32 << 20; /* that it lies in */
    struct fixture *f = *state;
    struct http_client second;
    http_client_close(&f->client);
    http_server_free(f->server);
    start(f, (struct http_config){ .answer_bytes_total_max = buffer + 50000 });
    http_client_open(&second, http_server_address(f->server));
    send_large(&f->client, large);
    assert_true(http_client_await(&f->client, 0)); /* it begins to come, and is read no further */
    assert_int_equal(status_of_large(&second), 503);
    assert_reply(http_client_ask(&second, "GET /echo HTTP/1.1\r\n" HOST "\r\n"), 200,
                 "GET echo|"); /* small ones are always sent */
    http_client_close(&f->client);
    while (status_of_large(&second) != 200) { /* until it is gone */
    }
    http_client_close(&second);
}

static int post_as(struct http_client *c, const char *target, size_t len, bool reads)
{
    char head[128];
    char *body = calloc(1, len);
    snprintf(head, sizeof(head), "POST %s HTTP/1.1\r\n" HOST "Content-Length: %zu\r\n\r\n", target,
             len);
    assert_true(http_client_send(c, head));
    assert_true(http_client_send_bytes(c, body, len));
    free(body);
    return reads ? http_client_read(c, false).status : 0;
}

/* The answer to Ada's first request is not read, so its body and the answer both stay. */
static void expect_shares(struct fixture *f, struct http_config config)
{
    struct http_client second;
    http_client_close(&f->client);
    http_server_free(f->server);
    start(f, config);
    http_client_open(&second, http_server_address(f->server));
    (void)post_as(&f->client, "/echo?tenant=ada", (size_t)24 << 20, false);
    assert_true(http_client_await(&f->client, 0));
    assert_int_equal(post_as(&second, "/echo?tenant=ada", 100000, true), 503);
    assert_int_equal(post_as(&second, "/echo?tenant=ada", 10, true), 200);
    assert_int_equal(post_as(&second, "/echo?tenant=bob", 100000, true), 200);
    http_client_close(&second);
}

static void test_a_tenant_holds_half_of_the_memory_at_most(void **state)
{
    const size_t buffer = (size_t)32 << 20;
    expect_shares(*state, (struct http_config){ .body_bytes_total_max = 2 * buffer,
                                                .body_bytes_max = buffer });
    expect_shares(*state, (struct http_config){ .answer_bytes_total_max = 2 * buffer,
                                                .answer_bytes_max = buffer });
}

/* --- streams -------------------------------------------------------------------------------- */

static void test_a_stream_comes_piece_by_piece(void **state)
{
    struct fixture *f = *state;
    assert_true(http_client_send(&f->client, "GET /stream HTTP/1.1\r\n" HOST "\r\n"));
    await_gate(f, 1);
    /* Nine pieces are here while the producer waits with the tenth. */
    while (strstr(f->client.data, "piece 8\n") == NULL) {
        assert_true(http_client_await(&f->client, f->client.len));
    }
    open_gate(f);
    struct http_reply r = http_client_read(&f->client, false);
    assert_reply(r, 200,
                 "piece 0\npiece 1\npiece 2\npiece 3\npiece 4\npiece 5\npiece 6\npiece 7\n"
                 "piece 8\npiece 9\n");
    assert_string_equal(http_reply_field(&r, "Content-Type"), "text/plain");
    assert_reply(http_client_ask(&f->client, "GET /echo HTTP/1.1\r\n" HOST "\r\n"), 200,
                 "GET echo|");
}

static void await_stopped(struct fixture *f)
{
    mutex_lock(&f->mutex);
    while (!f->producer_stopped) {
        cond_wait(&f->changed, &f->mutex);
    }
    mutex_unlock(&f->mutex);
}

static void test_a_producer_learns_that_its_client_has_gone(void **state)
{
    struct fixture *f = *state;
    assert_true(http_client_send(&f->client, "GET /flood HTTP/1.1\r\n" HOST "\r\n"));
    assert_true(http_client_await(&f->client, 100000));
    http_client_close(&f->client);
    await_stopped(f);
}

static void test_a_producer_waits_for_a_slow_client(void **state)
{
    struct fixture *f = *state;
    assert_true(http_client_send(&f->client, "GET /flood HTTP/1.1\r\n" HOST "\r\n"));
    assert_true(http_client_await(&f->client, 1000));
    /* The client reads no more: what is pushed stops growing once the sockets' buffers and ours are
     * full. Stopping the server then frees the producer, who was told to stop. */
    size_t before = 0;
    size_t now = 1;
    mutex_lock(&f->mutex);
    while (before != now) {
        before = now;
        uint64_t until = clock_mono_ns(clock_real()) + SECOND_NS / 5;
        while (cond_wait_until(&f->changed, &f->mutex, until)) {
        }
        now = f->pushed;
    }
    mutex_unlock(&f->mutex);
    assert_true(now < ((size_t)64 << 20));
    http_server_stop(f->server, clock_mono_ns(clock_real()) + SECOND_NS / 10);
    await_stopped(f);
}

/* --- stopping ------------------------------------------------------------------------------- */

static void test_draining_answers_and_closes(void **state)
{
    struct fixture *f = *state;
    assert_reply(http_client_ask(&f->client, "GET /echo HTTP/1.1\r\n" HOST "\r\n"), 200, NULL);
    assert_false(http_server_is_draining(f->server));
    http_server_drain(f->server);
    assert_true(http_server_is_draining(f->server));
    struct http_reply r = http_client_ask(&f->client, "GET /echo HTTP/1.1\r\n" HOST "\r\n");
    assert_reply(r, 200, "GET echo|");
    assert_string_equal(http_reply_field(&r, "Connection"), "close");
    assert_true(http_client_ended(&f->client));
}

static void stop_in_background(void *arg)
{
    struct fixture *f = arg;
    http_server_stop(f->server, clock_mono_ns(clock_real()) + 20 * SECOND_NS);
}

static void test_stopping_waits_for_the_answers_under_way(void **state)
{
    struct fixture *f = *state;
    struct thread stopper = { 0 };
    assert_true(http_client_send(&f->client, "GET /gate HTTP/1.1\r\n" HOST "\r\n"));
    await_gate(f, 1);
    assert_int_equal(thread_start(&stopper, "stopper", stop_in_background, f, NULL), SHOAL_OK);
    while (!http_server_is_draining(f->server)) {
    }
    open_gate(f);
    assert_reply(http_client_read(&f->client, false), 200, "GET gate|");
    thread_join(&stopper);
    http_server_stop(f->server, 0); /* idempotent */
}

static void test_addresses_are_checked(void **state)
{
    static const char *const bad[] = {
        "", "6333", ":6333", "127.0.0.1:", "127.0.0.1:x", "[::1]", "no such host:1"
    };
    struct fixture *f = *state;
    struct http_config config = { .app = { .admit = admit, .handle = handle, .refuse = refuse },
                                  .clock = clock_real(),
                                  .rand = rand_system() };
    struct http_server *server = NULL;
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        config.address = bad[i];
        struct errbuf why = { 0 };
        assert_int_equal(http_server_new(&config, &server, &why), SHOAL_EINVAL);
        assert_null(server);
        assert_true(why.text[0] != '\0');
    }
    config.address = http_server_address(f->server);
    struct errbuf why = { 0 };
    assert_int_equal(http_server_new(&config, &server, &why), SHOAL_EBUSY);
    assert_non_null(strstr(why.text, "in use"));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
#define HASTY(name) cmocka_unit_test_setup_teardown(name, setup_hasty, teardown)
#define NARROW(name) cmocka_unit_test_setup_teardown(name, setup_narrow, teardown)
    const struct CMUnitTest tests[] = {
        HASTY(test_a_dripping_header_is_cut_off),
        HASTY(test_a_dripping_request_line_is_cut_off),
        HASTY(test_a_dripping_body_is_cut_off),
        TEST(test_a_dripping_body_is_cut_off_whatever_its_length),
        HASTY(test_an_idle_connection_is_closed),
        HASTY(test_a_slow_handler_is_not_cut_off),
        NARROW(test_a_full_queue_refuses_and_health_still_answers),
        NARROW(test_the_slow_lane_leaves_the_fast_one_free),
        NARROW(test_a_request_may_move_to_the_slow_lane),
        TEST(test_many_clients_at_once),
        TEST(test_three_hundred_requests_may_wait),
        TEST(test_a_request_holds_up_no_other_connection),
        TEST(test_a_connection_that_has_gone_does_not_count_for_its_address),
        TEST(test_connections_from_one_address_are_capped),
        TEST(test_a_client_beyond_all_connections_waits_for_one),
        TEST(test_all_bodies_together_are_bounded),
        TEST(test_answers_that_nobody_reads_are_bounded),
        TEST(test_a_tenant_holds_half_of_the_memory_at_most),
        TEST(test_a_stream_comes_piece_by_piece),
        TEST(test_a_producer_learns_that_its_client_has_gone),
        TEST(test_a_producer_waits_for_a_slow_client),
        TEST(test_draining_answers_and_closes),
        TEST(test_stopping_waits_for_the_answers_under_way),
        TEST(test_addresses_are_checked),
    };
    return cmocka_run_group_tests_name("http_load", tests, NULL, NULL);
}
