/* TLS between processes: who is let in, and new files while connections are there. That calls work
 * over it as over tcp is in the other transport tests. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/wire/transport_support.h"

#include <stdatomic.h>

#define REFUSED_MS 3000u
#define HELLO SLICE_LIT("hello?")

/* A call gives up after a second without a connection, and a busy machine may need longer for the
 * handshake. */
static bool connects(struct transport_peer *peer)
{
    bool heard = false;
    for (uint64_t start = now_ns(); !heard && now_ns() - start < PATIENCE_NS;) {
        heard = echoes(peer, HELLO, PATIENCE_MS);
    }
    return heard;
}

/* The system may hand out a port that the processes of another test still dial, so only our own
 * message counts. */
static void echo(void *hellos, struct transport_exchange *x, struct slice message)
{
    atomic_fetch_add((atomic_uint *)hellos, slice_equal(message, HELLO));
    transport_answer(x, message);
}

/* Whether a process with the certificate `dials` reaches one with `listens`; NULL: without TLS. */
static bool reaches(struct fixture *f, const char *dials, const char *listens)
{
    struct transport *here = NULL;
    struct transport *there = NULL;
    struct transport_peer *peer = NULL;
    struct transport_listener *listener = NULL;
    atomic_uint hellos = 0;
    assert_int_equal(transport_nng_new(0, clock_real(), &here, &f->why), SHOAL_OK);
    assert_int_equal(transport_nng_new(0, clock_real(), &there, &f->why), SHOAL_OK);
    assert_int_equal(dials == NULL ? SHOAL_OK : secure(here, dials, &f->why), SHOAL_OK);
    assert_int_equal(listens == NULL ? SHOAL_OK : secure(there, listens, &f->why), SHOAL_OK);
    assert_int_equal(
        transport_listen(there, "tcp://127.0.0.1:0", echo, &hellos, &listener, &f->why), SHOAL_OK);
    const char *port = strrchr(transport_listener_url(listener), ':');
    char url[URL_ROOM];
    (void)snprintf(url, sizeof(url), "tcp://127.0.0.1%s", port);
    assert_int_equal(transport_dial(here, url, &peer, &f->why), SHOAL_OK);
    const bool may = dials != NULL && listens != NULL && strcmp(dials, "stranger") != 0 &&
                     strcmp(listens, "node") == 0;
    const bool heard = may ? connects(peer) : echoes(peer, HELLO, REFUSED_MS);
    assert_int_equal(atomic_load(&hellos), heard ? 1 : 0);
    transport_peer_free(peer);
    transport_listener_free(listener);
    transport_free(here);
    transport_free(there);
    return heard;
}

static void test_only_those_with_a_certificate_of_the_ca_reach_each_other(void **state)
{
    struct fixture *f = *state;
    assert_true(reaches(f, "node", "node"));
    assert_true(reaches(f, "elsewhere", "node")); /* where a caller is does not matter */
    assert_false(reaches(f, "stranger", "node"));
    assert_false(reaches(f, "node", "stranger"));
    assert_false(reaches(f, "node", "elsewhere")); /* it is not the host that was dialled */
    assert_false(reaches(f, NULL, "node"));
    assert_false(reaches(f, "node", NULL));
}

static void test_new_files_serve_those_who_come_next(void **state)
{
    struct fixture *f = *state;
    struct transport *there = NULL;
    struct server s;
    struct transport_peer *before = NULL;
    struct transport_peer *after = NULL;
    assert_int_equal(transport_nng_new(0, clock_real(), &there, &f->why), SHOAL_OK);
    assert_int_equal(secure(there, "node", &f->why), SHOAL_OK);
    assert_int_equal(server_open(&s, there, "tcp://127.0.0.1:0", &f->why), SHOAL_OK);
    const char *url = transport_listener_url(s.listener);
    assert_int_equal(transport_dial(f->secure, url, &before, &f->why), SHOAL_OK);
    assert_true(connects(before));

    assert_int_equal(secure(there, "elsewhere", &f->why), SHOAL_OK);
    assert_int_equal(transport_dial(f->secure, url, &after, &f->why), SHOAL_OK);
    assert_false(echoes(after, SLICE_LIT("refused"), REFUSED_MS));
    assert_true(echoes(before, SLICE_LIT("its connection stays"), PATIENCE_MS));

    assert_int_equal(secure(there, "node", &f->why), SHOAL_OK);
    assert_true(connects(after));
    transport_peer_free(after);
    transport_peer_free(before);
    server_close(&s);
    transport_free(there);
}

static void test_files_that_do_not_serve_are_refused_by_name(void **state)
{
    struct fixture *f = *state;
    char cert[URL_ROOM];
    char key[URL_ROOM];
    char none[URL_ROOM];
    struct transport_tls files = { .cert = tls_file("node.pem", cert),
                                   .key = tls_file("node.key", key),
                                   .ca = tls_file("none.pem", none) };
    assert_int_not_equal(transport_nng_set_tls(f->secure, &files, &f->why), SHOAL_OK);
    assert_non_null(strstr(f->why.text, "none.pem"));
    files.ca = files.key;
    assert_int_equal(transport_nng_set_tls(f->secure, &files, &f->why), SHOAL_EINVAL);
    assert_non_null(strstr(f->why.text, "node.key"));
    struct link l;
    link_open(f, &l, TLS);
    assert_true(connects(l.peer)); /* The last files serve on. */
    link_close(&l);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_only_those_with_a_certificate_of_the_ca_reach_each_other),
        TEST(test_new_files_serve_those_who_come_next),
        TEST(test_files_that_do_not_serve_are_refused_by_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
