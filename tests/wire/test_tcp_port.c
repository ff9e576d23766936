/* A port's waits: who is called back, and whose connection is cut. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/support/clock_manual.h"
#include "tests/wire/transport_support.h"
#include "wire/tcp_port.h"

#include <arpa/inet.h>
#include <sys/socket.h>

#define CONNS_MAX 8

struct rig {
    struct clock_manual clock;
    struct tcp_port *port;
    struct gate accepted;
    struct tcp_conn *conns[CONNS_MAX];
    int fds[CONNS_MAX]; /* their other sides */
    size_t len;
};

static void on_accepted(void *arg, struct tcp_conn *c)
{
    struct rig *r = arg;
    r->conns[gate_count(&r->accepted)] = c;
    gate_pass(&r->accepted);
}

static int rig_open(struct rig *r, const char *url)
{
    *r = (struct rig){ .len = 0 };
    clock_manual_init(&r->clock, 1);
    gate_init(&r->accepted);
    const struct tcp_port_config config = { .url = url,
                                            .name = "test",
                                            .readers = 2,
                                            .clock = &r->clock.clock,
                                            .accepted = on_accepted,
                                            .arg = r };
    return tcp_port_open(&config, &r->port);
}

/* The port also looks for connections that are over their time when another one comes. */
static struct tcp_conn *rig_connect(struct rig *r)
{
    const struct sockaddr_in to = { .sin_family = AF_INET,
                                    .sin_port = htons((uint16_t)tcp_port_number(r->port)),
                                    .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    r->fds[r->len] = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(connect(r->fds[r->len], (const struct sockaddr *)&to, sizeof(to)), 0);
    assert_true(gate_wait(&r->accepted, r->len + 1));
    return r->conns[r->len++];
}

static void rig_close(struct rig *r)
{
    for (size_t i = 0; i < r->len; i++) {
        tcp_conn_free(r->conns[i]);
        assert_int_equal(close(r->fds[i]), 0);
    }
    tcp_port_free(r->port);
    gate_release(&r->accepted);
}

static int tcp_conn_send(struct tcp_conn *c, const void *bytes, size_t bytes_len, size_t *len)
{
    const struct slice piece = slice_make(bytes, bytes_len);
    return tcp_conn_send_pieces(c, &piece, 1, len);
}

static void pass(void *gate)
{
    gate_pass(gate);
}

static void test_who_stalls_is_cut_and_who_rests_is_not(void **state)
{
    static char bytes[1 << 16];
    struct rig r;
    struct gate woken, cut;
    size_t len;
    (void)state;
    gate_init(&woken);
    gate_init(&cut);
    assert_int_equal(rig_open(&r, "tcp://127.0.0.1:0"), 0);
    struct tcp_conn *idle = rig_connect(&r);
    struct tcp_conn *halfway = rig_connect(&r);
    struct tcp_conn *unread = rig_connect(&r);
    const int not_now = tcp_conn_read(idle, bytes, 1, &len);
    while (tcp_conn_send(unread, bytes, sizeof(bytes), &len) == 0) {
    }
    assert_int_equal(tcp_conn_wait(idle, TCP_WAIT_IDLE, pass, &woken), 0);
    assert_int_equal(tcp_conn_wait(halfway, TCP_WAIT_REST, pass, &cut), 0);
    /* There may be room again, until all that was on its way has arrived. */
    int rv = not_now;
    for (size_t waits = 1; rv == not_now; waits++) {
        assert_int_equal(tcp_conn_wait(unread, TCP_WAIT_ROOM, pass, &cut), 0);
        clock_manual_advance_ns(&r.clock, TCP_STALLED_MS * UINT64_C(1000000));
        if (waits == 1) {
            (void)rig_connect(&r);
        }
        assert_true(gate_wait(&cut, 1 + waits));
        while ((rv = tcp_conn_send(unread, bytes, sizeof(bytes), &len)) == 0) {
        }
    }
    assert_int_equal(recv(r.fds[1], bytes, 1, 0), 0);
    assert_int_equal(send(r.fds[0], "x", 1, 0), 1);
    assert_true(gate_wait(&woken, 1));
    assert_int_equal(tcp_conn_read(idle, bytes, 2, &len), 0);
    assert_int_equal(len, 1);
    assert_int_equal(tcp_conn_send(idle, "y", 1, &len), 0);
    rig_close(&r);
    gate_release(&woken);
    gate_release(&cut);
}

/* Returns when both have come. */
static void meet(void *arg)
{
    gate_pass(arg);
    (void)gate_wait(arg, 2);
}

static void test_a_callback_that_stays_holds_up_no_other_connection(void **state)
{
    struct rig r;
    struct gate met;
    (void)state;
    gate_init(&met);
    assert_int_equal(rig_open(&r, "tcp://127.0.0.1:0"), 0);
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(tcp_conn_wait(rig_connect(&r), TCP_WAIT_IDLE, meet, &met), 0);
        assert_int_equal(send(r.fds[i], "x", 1, 0), 1);
        assert_true(gate_wait(&met, i + 1));
    }
    rig_close(&r);
    gate_release(&met);
}

static void test_a_connection_that_is_stopped_still_sends(void **state)
{
    struct rig r;
    struct gate woken;
    size_t len;
    char byte;
    (void)state;
    gate_init(&woken);
    assert_int_equal(rig_open(&r, "tcp://127.0.0.1:0"), 0);
    struct tcp_conn *c = rig_connect(&r);
    assert_int_equal(tcp_conn_wait(c, TCP_WAIT_IDLE, pass, &woken), 0);
    tcp_port_stop(r.port);
    tcp_conn_stop(c);
    assert_true(gate_wait(&woken, 1));
    assert_int_equal(tcp_conn_send(c, "y", 1, &len), 0);
    assert_int_equal(recv(r.fds[0], &byte, 1, 0), 1);
    assert_int_equal(byte, 'y');
    rig_close(&r);
    gate_release(&woken);
}

static void test_a_port_beyond_the_last_is_refused(void **state)
{
    struct rig r;
    (void)state;
    assert_int_not_equal(rig_open(&r, "tcp://127.0.0.1:65536"), 0);
    rig_close(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_who_stalls_is_cut_and_who_rests_is_not),
        cmocka_unit_test(test_a_callback_that_stays_holds_up_no_other_connection),
        cmocka_unit_test(test_a_connection_that_is_stopped_still_sends),
        cmocka_unit_test(test_a_port_beyond_the_last_is_refused),
    };
    return cmocka_run_group_tests_name("tcp port", tests, NULL, NULL);
}
