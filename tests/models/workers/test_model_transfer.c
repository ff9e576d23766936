/* A model's file is copied from workers of the test's own, which a real router lists and relays to.
 * The network is in memory, and each source can be made to die after so many pieces. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/digest.h"
#include "base/mem.h"
#include "models/routing/model_router.h"
#include "models/routing/worker_relay.h"
#include "models/workers/model_transfer.h"
#include "tests/support/dir.h"
#include "tests/support/transport_mem.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#define PIECES 4
#define FILE_BYTES ((size_t)PIECES * MODEL_TRANSFER_PIECE - 1001)
#define SOURCES 2
#define FOREVER 1000

struct source {
    struct transport_listener *listener;
    struct listed_model file;
    unsigned pieces; /* that it has sent */
};

static struct {
    char dir[512];
    char store[600];
    char *content;
    struct clock_manual clock;
    struct rand_seeded rand;
    struct transport *transport;
    struct peers *dialled;
    struct model_router *router;
    struct transport_listener *gateway;
    struct worker_peers *peers;
    struct source sources[SOURCES];
    unsigned pieces_max;   /* After so many the first source that is asked stays dead. */
    uint64_t give_up_at;   /* bytes; 0: never */
    enum shoal_err nested; /* the result of a second fetch during the first */
} t;

static void on_gateway_request(void *arg, struct transport_exchange *x, struct slice message)
{
    (void)arg;
    struct frame f;
    assert_int_equal(frame_decode(message, &f, NULL), SHOAL_OK);
    worker_relay_answer(t.router, false, x, &f);
}

static bool find_file(void *source, struct slice name, struct listed_model *out)
{
    *out = ((struct source *)source)->file;
    return slice_is(name, out->name);
}

static void on_source_request(void *arg, struct transport_exchange *x, struct slice message)
{
    struct source *s = arg;
    struct model_source files = { find_file, s };
    struct frame f;
    struct wire_worker_call call;
    SCOPED(arena_release) struct arena arena = arena_make(WIRE_MESSAGE_MAX);
    SCOPED(buf_release) struct buf reply = buf_make(WIRE_MESSAGE_MAX);
    assert_int_equal(frame_decode(message, &f, NULL), SHOAL_OK);
    assert_int_equal(wire_decode_worker_call(&f, &arena, &call, NULL), SHOAL_OK);
    if (s->pieces >= t.pieces_max) {
        struct errbuf why = { 0 };
        rpc_reply(x, &f, err_set(&why, SHOAL_EUNAVAILABLE, "it has died"), &reply, &why);
        return;
    }
    const bool is_piece = slice_is(call.op, "model.piece");
    s->pieces += is_piece;
    rpc_answer(is_piece ? &model_piece_rpc : &model_offer_rpc, &files, x, &f, UINT64_MAX);
}

static void write_file(const char *path, size_t len)
{
    FILE *file = fopen(path, "wb");
    assert_non_null(file);
    assert_int_equal(fwrite(t.content, 1, len, file), len);
    assert_int_equal(fclose(file), 0);
}

static struct source *add_source(int i)
{
    struct source *s = &t.sources[i];
    struct json_doc *doc = NULL;
    char text[256];
    s->file = (struct listed_model){ .name = "m", .kind = MODEL_GENERATOR, .source = "org/m" };
    assert_true(snprintf(text, sizeof(text), "%s/%d.gguf", t.dir, i) < (int)sizeof(text));
    snprintf(s->file.path, sizeof(s->file.path), "%s", text);
    write_file(s->file.path, FILE_BYTES);
    digest_of(t.content, FILE_BYTES, s->file.sha256);
    snprintf(text, sizeof(text), "mem://w%d", i);
    assert_int_equal(transport_listen(t.transport, text, on_source_request, s, &s->listener, NULL),
                     SHOAL_OK);
    snprintf(text, sizeof(text),
             "{\"release\":6,\"name\":\"w%d\",\"url\":\"mem://w%d\","
             "\"models\":[{\"name\":\"m\",\"kind\":\"generator\"}]}",
             i, i);
    assert_int_equal(json_parse(slice_from_str(text), &doc, NULL), SHOAL_OK);
    assert_int_equal(model_router_register(t.router, json_root(doc), NULL), SHOAL_OK);
    json_free(doc);
    return s;
}

static int setup(void **state)
{
    (void)state;
    memset(&t, 0, sizeof(t));
    t.pieces_max = FOREVER;
    clock_manual_init(&t.clock, UINT64_C(1000000000000));
    rand_seeded_init(&t.rand, 1);
    t.content = mem_alloc(FILE_BYTES);
    assert_non_null(t.content);
    t.rand.source.fill(t.rand.source.arg, t.content, FILE_BYTES);
    const struct transport_mem_config network = { .clock = &t.clock, .rand = &t.rand.source };
    assert_int_equal(test_dir_make(t.dir, sizeof(t.dir)), 0);
    snprintf(t.store, sizeof(t.store), "%s/store", t.dir);
    assert_int_equal(transport_mem_new(&network, &t.transport, NULL), SHOAL_OK);
    assert_int_equal(peers_new(t.transport, &t.dialled), SHOAL_OK);
    assert_int_equal(model_router_new(t.dialled, &t.clock.clock, &t.router), SHOAL_OK);
    assert_int_equal(
        transport_listen(t.transport, "mem://g", on_gateway_request, NULL, &t.gateway, NULL),
        SHOAL_OK);
    assert_int_equal(worker_peers_new(t.transport, &t.rand.source, "mem://g", &t.peers), SHOAL_OK);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    worker_peers_free(t.peers);
    model_router_free(t.router);
    peers_free(t.dialled);
    for (size_t i = 0; i < SOURCES; i++) {
        transport_listener_free(t.sources[i].listener);
    }
    transport_listener_free(t.gateway);
    transport_free(t.transport);
    mem_free(t.content);
    test_dir_remove(t.dir);
    return mem_live() == 0 ? 0 : -1;
}

static bool on_progress(void *arg, const char *step, uint64_t done, uint64_t total)
{
    (void)arg;
    (void)step;
    struct listed_model unused;
    const struct model_transfer_config again = { .peers = t.peers, .name = "m", .dir = t.store };
    assert_int_equal(total, FILE_BYTES);
    t.nested = model_transfer_fetch(&again, &unused, NULL);
    return t.give_up_at == 0 || done < t.give_up_at;
}

/* After a success the store lists the right bytes and nothing is left over. After a failure it
 * lists nothing. */
static enum shoal_err fetch(void)
{
    static struct models list;
    struct listed_model model;
    char text[DISK_PATH_MAX + 8];
    const struct model_transfer_config config = {
        .peers = t.peers, .name = "m", .source = "ORG/m", .dir = t.store, .progress = on_progress
    };
    const enum shoal_err rc = model_transfer_fetch(&config, &model, NULL);
    list.len = 0;
    assert_int_equal(store_read(t.store, &list, NULL), rc == SHOAL_OK ? rc : SHOAL_ENOTFOUND);
    if (rc == SHOAL_OK) {
        struct buf copy;
        buf_init(&copy, 2 * FILE_BYTES);
        assert_int_equal(disk_real()->read_whole(NULL, list.files[0].path, &copy, NULL), SHOAL_OK);
        assert_true(slice_equal(buf_slice(&copy), slice_make(t.content, FILE_BYTES)));
        buf_release(&copy);
        snprintf(text, sizeof(text), "%s.peer", model.path);
        assert_int_not_equal(access(text, F_OK), 0);
    }
    return rc;
}

static void test_a_model_is_copied_once(void **state)
{
    (void)state;
    assert_int_equal(fetch(), SHOAL_ENOTFOUND);
    const struct source *s = add_source(0);
    assert_int_equal(fetch(), SHOAL_OK);
    assert_int_equal(t.nested, SHOAL_EBUSY);
    assert_int_equal(fetch(), SHOAL_OK);
    assert_int_equal(s->pieces, PIECES);
}

static void test_another_source_goes_on_where_one_has_died(void **state)
{
    (void)state;
    const struct source *a = add_source(0);
    const struct source *b = add_source(1);
    t.pieces_max = PIECES - 1;
    assert_int_equal(fetch(), SHOAL_OK);
    assert_int_equal(a->pieces + b->pieces, PIECES);
}

static void test_a_later_fetch_resumes(void **state)
{
    (void)state;
    const struct source *s = add_source(0);
    t.give_up_at = 1;
    assert_int_equal(fetch(), SHOAL_ECANCELED);
    t.give_up_at = 0;
    t.pieces_max = 2;
    assert_int_equal(fetch(), SHOAL_EUNAVAILABLE);
    t.pieces_max = FOREVER;
    assert_int_equal(fetch(), SHOAL_OK);
    assert_int_equal(s->pieces, PIECES);
}

static void test_wrong_bytes_are_never_listed(void **state)
{
    (void)state;
    const struct source *s = add_source(0);
    t.content[7] ^= 1;
    write_file(s->file.path, FILE_BYTES);
    assert_int_equal(fetch(), SHOAL_ECORRUPT);

    /* The wrong beginning stays in the partial file when the source has been repaired. */
    t.give_up_at = 1;
    assert_int_equal(fetch(), SHOAL_ECANCELED);
    t.give_up_at = 0;
    t.content[7] ^= 1;
    write_file(s->file.path, FILE_BYTES);
    assert_int_equal(fetch(), SHOAL_OK);
}

static void test_a_namesake_or_a_file_without_a_sum_is_not_taken(void **state)
{
    (void)state;
    struct source *s = add_source(0);
    s->file.source[0] = 'x';
    assert_int_equal(fetch(), SHOAL_ENOTFOUND);
    s->file.sha256[0] = '\0';
    assert_int_equal(fetch(), SHOAL_EUNSUPPORTED);
    assert_int_equal(s->pieces, 0);
}

static void test_a_full_disk_gets_its_room_back(void **state)
{
    (void)state;
    char folder[700];
    struct rlimit before;
    add_source(0);
    assert_true(signal(SIGXFSZ, SIG_IGN) != SIG_ERR);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    const struct rlimit small = { FILE_BYTES / 2, before.rlim_max };
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &small), 0);
    const enum shoal_err rc = fetch();
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    assert_int_equal(rc, SHOAL_EFULL);
    snprintf(folder, sizeof(folder), "%s/m.gguf.peer", t.store);
    assert_int_not_equal(access(folder, F_OK), 0);
    assert_int_equal(fetch(), SHOAL_OK);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_a_model_is_copied_once),
        TEST(test_another_source_goes_on_where_one_has_died),
        TEST(test_a_later_fetch_resumes),
        TEST(test_wrong_bytes_are_never_listed),
        TEST(test_a_namesake_or_a_file_without_a_sum_is_not_taken),
        TEST(test_a_full_disk_gets_its_room_back),
    };
    return cmocka_run_group_tests_name("model_transfer", tests, NULL, NULL);
}
