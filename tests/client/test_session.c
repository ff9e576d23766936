/* What the library hands back to a server of what that has told it: the test is the server. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/clock.h"
#include "client/shoal.h"
#include "wire/points_message.h"
#include "wire/transport.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct fixture {
    struct transport *transport;
    struct transport_listener *listener;
    struct shoal *db;
    char answers[SESSION_TEXT_MAX]; /* to writes */
    char came[SESSION_TEXT_MAX];    /* with the last request */
    atomic_bool refuses;            /* what comes with a session */
    atomic_bool is_old;             /* It knows only the messages of 0.6.0. */
    atomic_uint requests;
};

/* Every route gives a hit, and tells that a shard has not answered. */
static void reply_as_before(const struct frame *request, struct buf *out)
{
    const struct wire_answer answer = {
        .json = SLICE_LIT("{\"result\":{\"points\":[{\"id\":5,\"score\":2,\"vector\":[1,2]}]},"
                          "\"coverage\":{\"shards_asked\":2,\"shards_answered\":1}}")
    };
    if (request->kind == WIRE_CALL) {
        (void)wire_reply_answer(out, request->kind, request->trace_id, &answer);
    } else {
        (void)frame_encode_error(out, request->kind, request->trace_id, SHOAL_EDENIED, "not you");
    }
}

static void reply(struct fixture *f, const struct frame *request, struct arena *arena,
                  struct buf *out)
{
    struct wire_call call = { 0 };
    struct wire_upsert upsert = { 0 };
    struct wire_read read = { 0 };
    struct slice session = { 0 };
    const struct shard_answer written = { .session = slice_from_str(f->answers) };
    const uint32_t no_hits = 0;
    const struct wire_points found = { .counts = &no_hits, .searches_len = 1 };
    const struct wire_answer answer = { .json = SLICE_LIT("{\"result\":{\"count\":0}}") };
    if (atomic_load(&f->is_old)) {
        reply_as_before(request, out);
        return;
    }
    switch (request->kind) {
    case WIRE_CALL:
        assert_int_equal(wire_decode_call(request, arena, &call, NULL), SHOAL_OK);
        session = call.session;
        break;
    case WIRE_UPSERT:
        assert_int_equal(wire_decode_upsert(request, arena, &upsert, NULL), SHOAL_OK);
        session = upsert.session;
        break;
    default:
        assert_int_equal(wire_decode_read(request, arena, &read, NULL), SHOAL_OK);
        session = read.session;
    }
    (void)snprintf(f->came, sizeof(f->came), "%.*s", (int)session.len,
                   session.len == 0 ? "" : session.data);
    if (session.len > 0 && atomic_load(&f->refuses)) {
        const uint16_t kind = request->kind == WIRE_READ ? WIRE_POINTS : request->kind;
        (void)frame_encode_error(out, kind, request->trace_id, SHOAL_ESESSION, "other");
    } else if (request->kind == WIRE_CALL) {
        (void)wire_reply_answer(out, request->kind, request->trace_id, &answer);
    } else if (request->kind == WIRE_UPSERT) {
        (void)wire_reply_shard(out, request, SHARD_WRITE, &written);
    } else {
        (void)wire_reply_points(out, WIRE_POINTS, request->trace_id, &found);
    }
}

static void on_request(void *arg, struct transport_exchange *x, struct slice message)
{
    struct fixture *f = arg;
    struct frame request;
    struct arena arena;
    struct buf out;
    arena_init(&arena, 1u << 20);
    buf_init(&out, 1u << 20);
    assert_int_equal(frame_decode(message, &request, NULL), SHOAL_OK);
    reply(f, &request, &arena, &out);
    atomic_fetch_add(&f->requests, 1);
    transport_answer(x, buf_slice(&out));
    buf_release(&out);
    arena_release(&arena);
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    char url[256];
    struct session session;
    assert_non_null(f);
    assert_int_equal(transport_nng_new(0, clock_real(), &f->transport, NULL), SHOAL_OK);
    assert_int_equal(
        transport_listen(f->transport, "tcp://127.0.0.1:0", on_request, f, &f->listener, NULL),
        SHOAL_OK);
    (void)snprintf(url, sizeof(url), "shoal://%s",
                   transport_listener_url(f->listener) + strlen("tcp://"));
    assert_int_equal(shoal_open(url, NULL, &f->db, NULL), SHOAL_E_OK);
    session_init(&session);
    session.cluster = 7;
    session_see(&session, 16, 40, true);
    session_print(&session, f->answers);
    session_release(&session);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    shoal_close(f->db);
    transport_listener_free(f->listener);
    transport_free(f->transport);
    free(f);
    return 0;
}

static void write_point(struct fixture *f)
{
    const struct shoal_id id = shoal_id_number(1);
    const float vector[2] = { 1, 2 };
    const struct shoal_points points = { .len = 1, .dim = 2, .ids = &id, .vectors = vector };
    assert_int_equal(shoal_upsert(f->db, "c", &points, NULL), SHOAL_E_OK);
}

static void search(struct fixture *f)
{
    const float vector[2] = { 1, 2 };
    const struct shoal_search q = { .vector = vector, .dim = 2 };
    struct shoal_hits *hits = NULL;
    assert_int_equal(shoal_search(f->db, "c", &q, &hits, NULL), SHOAL_E_OK);
    shoal_hits_free(hits);
}

static void test_every_request_carries_what_was_written(void **state)
{
    struct fixture *f = *state;
    uint64_t n = 0;
    search(f);
    assert_string_equal(f->came, "");
    write_point(f);
    assert_string_equal(f->came, "");
    search(f);
    assert_string_equal(f->came, f->answers);
    assert_int_equal(shoal_count(f->db, "c", NULL, &n, NULL), SHOAL_E_OK);
    assert_string_equal(f->came, f->answers);
    write_point(f);
    assert_string_equal(f->came, f->answers);
}

static void test_a_server_with_other_data_is_asked_anew(void **state)
{
    struct fixture *f = *state;
    uint64_t n = 0;
    atomic_store(&f->refuses, true);
    write_point(f);
    search(f);
    assert_int_equal(atomic_load(&f->requests), 3);
    search(f); /* the session is forgotten */
    assert_int_equal(atomic_load(&f->requests), 4);
    write_point(f);
    assert_int_equal(shoal_count(f->db, "c", NULL, &n, NULL), SHOAL_E_OK);
    assert_int_equal(atomic_load(&f->requests), 7);
    write_point(f);
    write_point(f);
    assert_int_equal(atomic_load(&f->requests), 10);
}

static void test_an_older_server_is_read_in_json(void **state)
{
    struct fixture *f = *state;
    const float vector[2] = { 1, 2 };
    const struct shoal_search q = { .vector = vector, .dim = 2, .with_vector = true };
    struct shoal *partial = NULL;
    struct shoal_hits *hits = NULL;
    atomic_store(&f->is_old, true);
    assert_int_equal(shoal_search(f->db, "c", &q, &hits, NULL), SHOAL_E_UNAVAILABLE);
    assert_int_equal(shoal_partial(f->db, &partial, NULL), SHOAL_E_OK);
    assert_int_equal(shoal_search(partial, "c", &q, &hits, NULL), SHOAL_E_OK);
    assert_true(hits->len == 1 && hits->hits[0].id.number == 5 && hits->hits[0].vector[1] == 2);
    shoal_hits_free(hits);
    shoal_close(partial);

    const struct shoal_id id = shoal_id_number(1);
    const char *const key = "7";
    const struct shoal_block keyed = { .len = 1, .ids = &id, .shard_keys = &key };
    assert_int_equal(shoal_upsert_block(f->db, "c", &keyed, NULL, NULL), SHOAL_E_UNSUPPORTED);
}

int main(void)
{
#define TEST(function) cmocka_unit_test_setup_teardown(function, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_every_request_carries_what_was_written),
        TEST(test_a_server_with_other_data_is_asked_anew),
        TEST(test_an_older_server_is_read_in_json),
    };
    return cmocka_run_group_tests_name("client/session", tests, NULL, NULL);
}
