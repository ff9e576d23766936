/* A listener that shares its port: HTTP/2 is handed over unread, and NNG notices nothing. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/support/clock_manual.h"
#include "tests/support/until.h"
#include "tests/wire/transport_support.h"
#include "wire/first_bytes.h"
#include "wire/port_sharing.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <sys/socket.h>

#define PREFACE "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
/* It has an empty extension, and then offers "http/1.1" and one more protocol. */
#define CLIENT_HELLO(protocol)                                             \
    "\x16\x03\x01\x00\x45\x01\x00\x00\x41\x03\x03"                         \
    "thirty-two bytes of random input"                                     \
    "\x00\x00\x02\x13\x01\x01\x00\x00\x16\x00\x17\x00\x00\x00\x10\x00\x0e" \
    "\x00\x0c\x08http/1.1\x02" protocol
#define PEERS 24

struct shared {
    struct transport *transport;
    struct server server;
    struct gate taken;
    int fd; /* the last socket that was handed over */
    bool is_tls;
};

static void on_http2(void *arg, int fd, bool is_tls)
{
    struct shared *s = arg;
    s->fd = fd;
    s->is_tls = is_tls;
    gate_pass(&s->taken);
}

/* `certificate` is NULL without TLS. */
static void shared_open(struct fixture *f, struct shared *s, const struct clock *clock,
                        const char *certificate)
{
    gate_init(&s->taken);
    assert_int_equal(transport_nng_new(0, clock, &s->transport, &f->why), SHOAL_OK);
    if (certificate != NULL) {
        assert_int_equal(secure(s->transport, certificate, &f->why), SHOAL_OK);
    }
    transport_nng_share_ports(s->transport, on_http2, s);
    assert_int_equal(server_open(&s->server, s->transport, "tcp://127.0.0.1:0", &f->why), SHOAL_OK);
}

static void shared_close(struct shared *s)
{
    server_close(&s->server);
    transport_free(s->transport);
    gate_release(&s->taken);
}

static int dial(const struct shared *s)
{
    const int on = 1;
    const char *port = strrchr(transport_listener_url(s->server.listener), ':') + 1;
    const struct sockaddr_in address = { .sin_family = AF_INET,
                                         .sin_port = htons((uint16_t)strtoul(port, NULL, 10)),
                                         .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    const int fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_true(fd >= 0);
    assert_int_equal(setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)), 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&address, sizeof(address)), 0);
    return fd;
}

/* The listener has looked at all earlier sockets when it has served this one. */
static void expect_nng(struct fixture *f, struct transport *from, const struct shared *s)
{
    struct transport_peer *peer = NULL;
    const char *url = transport_listener_url(s->server.listener);
    assert_int_equal(transport_dial(from, url, &peer, &f->why), SHOAL_OK);
    assert_true(echoes(peer, SLICE_LIT("still here"), PATIENCE_MS));
    transport_peer_free(peer);
}

static void test_only_the_preface_and_an_offer_of_h2_are_http2(void **state)
{
    const struct slice hello = SLICE_LIT(CLIENT_HELLO("h2"));
    (void)state;
    assert_int_equal(first_bytes_judge(SLICE_LIT(PREFACE)), FIRST_BYTES_HTTP2);
    assert_int_equal(first_bytes_judge(hello), FIRST_BYTES_HTTP2_TLS);
    assert_int_equal(first_bytes_needed(hello), hello.len);
    assert_int_equal(first_bytes_judge(SLICE_LIT(CLIENT_HELLO("h3"))), FIRST_BYTES_OTHER);
    assert_int_equal(first_bytes_judge(SLICE_LIT("POST / HTTP/1.1")), FIRST_BYTES_OTHER);
    assert_int_equal(first_bytes_needed(SLICE_LIT("\0")), 1);
    for (size_t len = 0; len < hello.len; len++) {
        assert_true(first_bytes_needed(slice_make(hello.data, len)) > len);
        assert_int_equal(first_bytes_judge(slice_make(hello.data, len)), FIRST_BYTES_OTHER);
    }
}

static void test_http2_is_handed_over_unread_also_when_it_comes_in_pieces(void **state)
{
    struct fixture *f = *state;
    const struct slice firsts[] = { SLICE_LIT(PREFACE), SLICE_LIT(CLIENT_HELLO("h2")) };
    for (unsigned tls = 0; tls < 2; tls++) {
        struct shared s;
        char got[128];
        const struct slice first = firsts[tls];
        const size_t piece = tls ? 20 : 2;
        struct clock_manual clock;
        clock_manual_init(&clock, 1);
        shared_open(f, &s, &clock.clock, tls ? "node" : NULL);
        const int fd = dial(&s);
        assert_int_equal(send(fd, first.data, piece, 0), piece);
        expect_nng(f, tls ? f->secure : f->transport, &s);
        assert_int_equal(gate_count(&s.taken), 0);
        assert_int_equal(send(fd, first.data + piece, first.len - piece, 0), first.len - piece);
        assert_true(gate_wait(&s.taken, 1));
        assert_int_equal(s.is_tls, tls);
        assert_int_equal(recv(s.fd, got, sizeof(got), 0), first.len);
        assert_memory_equal(got, first.data, first.len);
        int mark = 0;
        socklen_t len = sizeof(mark);
        assert_int_equal(getsockopt(s.fd, SOL_SOCKET, SO_RCVLOWAT, &mark, &len), 0);
        assert_int_equal(mark, 1);
        assert_int_equal(close(s.fd), 0);
        assert_int_equal(close(fd), 0);
        shared_close(&s);
    }
}

static void test_a_client_that_waits_for_the_hello_gets_it(void **state)
{
    struct fixture *f = *state;
    struct shared s;
    char got[8];
    struct clock_manual clock;
    clock_manual_init(&clock, 1);
    shared_open(f, &s, &clock.clock, NULL);
    const int fd = dial(&s);
    expect_nng(f, f->transport, &s);
    clock_manual_advance_ns(&clock, SHARING_SILENCE_MS * UINT64_C(1000000));
    expect_nng(f, f->transport, &s);
    assert_int_equal(recv(fd, got, sizeof(got), MSG_WAITALL), sizeof(got));
    assert_memory_equal(got, "\0SP\0\0\x31\0\0", sizeof(got));
    const int still_silent = dial(&s);
    shared_close(&s);
    assert_int_equal(close(still_silent), 0);
    assert_int_equal(close(fd), 0);
}

static void test_tls_serves_many_at_once_and_still_wants_a_certificate(void **state)
{
    struct fixture *f = *state;
    struct shared s;
    struct transport *stranger = NULL;
    struct transport_peer *peers[PEERS];
    shared_open(f, &s, clock_real(), "node");
    const char *url = transport_listener_url(s.server.listener);
    for (size_t i = 0; i < PEERS; i++) {
        assert_int_equal(transport_dial(f->secure, url, &peers[i], &f->why), SHOAL_OK);
    }
    for (size_t i = 0; i < PEERS; i++) {
        until(echoes(peers[i], SLICE_LIT("one of many"), PATIENCE_MS));
        transport_peer_free(peers[i]);
    }
    assert_int_equal(transport_nng_new(0, clock_real(), &stranger, &f->why), SHOAL_OK);
    assert_int_equal(secure(stranger, "stranger", &f->why), SHOAL_OK);
    assert_int_equal(transport_dial(stranger, url, &peers[0], &f->why), SHOAL_OK);
    assert_false(echoes(peers[0], SLICE_LIT("let me in"), PATIENCE_MS));
    transport_peer_free(peers[0]);
    transport_free(stranger);
    shared_close(&s);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    (void)signal(SIGPIPE, SIG_IGN);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_the_preface_and_an_offer_of_h2_are_http2),
        TEST(test_http2_is_handed_over_unread_also_when_it_comes_in_pieces),
        TEST(test_a_client_that_waits_for_the_hello_gets_it),
        TEST(test_tls_serves_many_at_once_and_still_wants_a_certificate),
    };
    return cmocka_run_group_tests_name("port_sharing", tests, NULL, NULL);
}
