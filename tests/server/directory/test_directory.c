/* A directory without a copy of the catalog beside three processes with one, which the test plays
 * over a transport of its own: they die, lead, or take a change and cannot say so any more. */
#include "server/catalog/catalog_done.h"
#include "server/catalog/catalog_group.h"
#include "server/directory/directory.h"
#include "server/directory/directory_calls.h"
#include "server/directory/record_change.h"
#include "tests/server/catalog/catalog_fixture.h"
#include "tests/support/dir.h"
#include "tests/support/until.h"
#include "wire/frame.h"
#include "wire/message.h"

#include "base/mem.h"
#include "base/thread.h"
#include "server/directory/directory_version.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WATCHES_MAX 8
#define SECONDS UINT64_C(1000000000)

struct reply {
    struct transport_reply base;
    struct buf bytes;
};

struct peer {
    struct transport_peer base;
    char name;           /* of the process: a, b or c */
    unsigned partitions; /* of the world, when it was dialled */
};

/* The processes, and what they agree on. */
static struct world {
    struct transport transport;
    struct mutex mutex;
    struct catalog_map *map;
    char leader; /* 0: none */
    char dead;
    /* Each is over, but no connection from before it carries a call any more. */
    atomic_uint partitions;
    atomic_uint changes_lost; /* on such connections */
    const char *gossip;       /* their answer to it; NULL: they refuse the call */
    bool loses_answer;        /* the next change is made, and its leader dies before it answers */
    struct {
        struct peer *peer; /* NULL: free */
        uint64_t trace_id;
        transport_on_reply *on_reply;
        void *arg;
    } watches[WATCHES_MAX];
} world;

/* --- answers ---------------------------------------------------------------------------------- */

static struct reply *reply_new(void)
{
    struct reply *r = mem_calloc(1, sizeof(*r));
    assert_non_null(r);
    r->base.transport = &world.transport;
    buf_init(&r->bytes, WIRE_MESSAGE_MAX);
    return r;
}

static struct transport_reply *reply_json(uint64_t trace_id, struct slice json)
{
    struct reply *r = reply_new();
    assert_int_equal(wire_reply_json(&r->bytes, WIRE_CALL, trace_id, &json), SHOAL_OK);
    return &r->base;
}

static struct transport_reply *reply_map(uint64_t trace_id)
{
    struct buf text;
    buf_init(&text, CATALOG_TEXT_MAX);
    assert_int_equal(catalog_map_print(world.map, &text), SHOAL_OK);
    struct transport_reply *r = reply_json(trace_id, buf_slice(&text));
    buf_release(&text);
    return r;
}

static struct transport_reply *reply_error(uint64_t trace_id, enum shoal_err rc)
{
    struct reply *r = reply_new();
    assert_int_equal(frame_encode_error(&r->bytes, WIRE_CALL, trace_id, rc, "refused"), SHOAL_OK);
    return &r->base;
}

/* Ends the watches of one process as if it had died, or all with the present map. */
static void end_watches(const struct peer *lost)
{
    for (size_t i = 0; i < WATCHES_MAX; i++) {
        mutex_lock(&world.mutex);
        const bool ends = world.watches[i].peer != NULL &&
                          (lost == NULL || world.watches[i].peer == lost);
        transport_on_reply *on_reply = world.watches[i].on_reply;
        void *arg = world.watches[i].arg;
        struct transport_reply *reply = ends && lost == NULL ? reply_map(world.watches[i].trace_id)
                                                             : NULL;
        world.watches[i].peer = ends ? NULL : world.watches[i].peer;
        mutex_unlock(&world.mutex);
        if (ends) {
            on_reply(arg, reply == NULL ? SHOAL_EUNAVAILABLE : SHOAL_OK, reply);
        }
    }
}

static void elect(char name)
{
    mutex_lock(&world.mutex);
    world.leader = name;
    mutex_unlock(&world.mutex);
}

static void die(char name)
{
    mutex_lock(&world.mutex);
    world.dead = name;
    world.leader = world.leader == name ? (name == 'a' ? 'b' : 'a') : world.leader;
    mutex_unlock(&world.mutex);
    for (size_t i = 0; i < WATCHES_MAX; i++) {
        mutex_lock(&world.mutex);
        struct peer *p = world.watches[i].peer;
        mutex_unlock(&world.mutex);
        if (p != NULL && p->name == name) {
            end_watches(p);
        }
    }
}

/* --- what the processes do -------------------------------------------------------------------- */

/* Mutex held. */
static enum shoal_err change(struct slice command, uint64_t *value)
{
    struct catalog_map *copy = NULL;
    assert_int_equal(catalog_map_copy(world.map, &copy), SHOAL_OK);
    const enum shoal_err rc = catalog_command_apply(copy, command, value, NULL);
    struct catalog_map *out = rc == SHOAL_OK ? world.map : copy;
    world.map = rc == SHOAL_OK ? copy : world.map;
    catalog_map_unref(out);
    return rc;
}

/* NULL: the process has died over it. */
static struct transport_reply *append(const struct peer *p, uint64_t trace_id, struct slice command)
{
    char text[96];
    uint64_t value = 0;
    struct transport_reply *reply = NULL;
    mutex_lock(&world.mutex);
    const enum shoal_err rc = p->name == world.leader ? change(command, &value) : SHOAL_ENOTLEADER;
    const bool is_lost = rc == SHOAL_OK && world.loses_answer;
    (void)snprintf(text, sizeof(text), "{\"value\":%llu,\"epoch\":%llu}", (unsigned long long)value,
                   (unsigned long long)world.map->epoch);
    if (!is_lost) {
        reply = rc == SHOAL_OK ? reply_json(trace_id, slice_from_str(text))
                               : reply_error(trace_id, rc);
    }
    world.loses_answer = world.loses_answer && !is_lost;
    mutex_unlock(&world.mutex);
    if (is_lost) {
        die(p->name);
    }
    end_watches(NULL);
    return reply;
}

/* Any copy answers a read while some copy leads. */
static struct transport_reply *read_epoch(uint64_t trace_id)
{
    char text[64];
    mutex_lock(&world.mutex);
    const bool is_led = world.leader != 0;
    (void)snprintf(text, sizeof(text), "{\"value\":0,\"epoch\":%llu}",
                   (unsigned long long)world.map->epoch);
    mutex_unlock(&world.mutex);
    return is_led ? reply_json(trace_id, slice_from_str(text))
                  : reply_error(trace_id, SHOAL_ENOTLEADER);
}

static struct transport_reply *watch(struct peer *p, uint64_t trace_id, struct slice json,
                                     transport_on_reply *on_reply, void *arg)
{
    struct json_doc *doc = NULL;
    struct transport_reply *reply = NULL;
    uint64_t epoch = 0;
    assert_int_equal(json_parse(json, &doc, NULL), SHOAL_OK);
    assert_true(json_get_u64(json_root(doc), "epoch", &epoch));
    json_free(doc);
    mutex_lock(&world.mutex);
    if (epoch != world.map->epoch) {
        reply = reply_map(trace_id);
    }
    for (size_t i = 0; i < WATCHES_MAX && reply == NULL; i++) {
        if (world.watches[i].peer == NULL) {
            world.watches[i].peer = p;
            world.watches[i].trace_id = trace_id;
            world.watches[i].on_reply = on_reply;
            world.watches[i].arg = arg;
            break;
        }
    }
    mutex_unlock(&world.mutex);
    return reply;
}

static enum shoal_err on_call(struct transport_peer *peer, struct slice message,
                              uint32_t timeout_ms, transport_on_reply *on_reply, void *arg)
{
    struct peer *p = (struct peer *)peer;
    struct arena arena;
    struct frame f;
    struct wire_call call;
    (void)timeout_ms;
    mutex_lock(&world.mutex);
    const bool is_dead = p->name == world.dead;
    const char *gossip = world.gossip;
    mutex_unlock(&world.mutex);
    if (is_dead || p->partitions != atomic_load(&world.partitions)) {
        const struct slice op = SLICE_LIT("catalog.append");
        const struct slice read = SLICE_LIT("\"read\"");
        atomic_fetch_add(&world.changes_lost,
                         !is_dead && memmem(message.data, message.len, op.data, op.len) != NULL &&
                             memmem(message.data, message.len, read.data, read.len) == NULL);
        on_reply(arg, is_dead ? SHOAL_EUNAVAILABLE : SHOAL_ETIMEOUT, NULL);
        return SHOAL_OK;
    }
    assert_int_equal(frame_decode(message, &f, NULL), SHOAL_OK);
    if (f.kind == WIRE_PING) {
        on_reply(arg, SHOAL_OK, &reply_new()->base);
        return SHOAL_OK;
    }
    arena_init(&arena, 1u << 20);
    assert_int_equal(wire_decode_call(&f, &arena, &call, NULL), SHOAL_OK);
    if (slice_is(call.op, "catalog.gossip")) {
        on_reply(arg, SHOAL_OK,
                 gossip != NULL ? reply_json(f.trace_id, slice_from_str(gossip))
                                : reply_error(f.trace_id, SHOAL_EPROTO));
        arena_release(&arena);
        return SHOAL_OK;
    }
    if (slice_is(call.json, "{\"do\":\"read\"}")) {
        on_reply(arg, SHOAL_OK, read_epoch(f.trace_id));
        arena_release(&arena);
        return SHOAL_OK;
    }
    const bool is_watch = slice_is(call.op, "catalog.watch");
    assert_true(is_watch || slice_is(call.op, "catalog.append"));
    struct transport_reply *reply = is_watch ? watch(p, f.trace_id, call.json, on_reply, arg)
                                             : append(p, f.trace_id, call.json);
    arena_release(&arena);
    if (reply != NULL || !is_watch) {
        on_reply(arg, reply == NULL ? SHOAL_EUNAVAILABLE : SHOAL_OK, reply);
    }
    return SHOAL_OK;
}

/* --- the transport ---------------------------------------------------------------------------- */

static enum shoal_err on_dial(struct transport *t, const char *url, struct transport_peer **out,
                              struct errbuf *why)
{
    struct peer *p = mem_calloc(1, sizeof(*p));
    (void)why;
    assert_non_null(p);
    *p = (struct peer){ .base = { .transport = t, .url = url }, .name = url[strlen("tcp://")] };
    p->partitions = atomic_load(&world.partitions);
    *out = &p->base;
    return SHOAL_OK;
}

static void on_peer_close(struct transport_peer *p)
{
    end_watches((struct peer *)p);
}

static void on_peer_free(struct transport_peer *p)
{
    end_watches((struct peer *)p);
    mem_free(p);
}

static struct slice on_reply_bytes(const struct transport_reply *r)
{
    return buf_slice(&((const struct reply *)r)->bytes);
}

static void on_reply_free(struct transport_reply *r)
{
    buf_release(&((struct reply *)r)->bytes);
    mem_free(r);
}

static void on_answer(struct transport_exchange *x, struct slice message)
{
    (void)x;
    (void)message;
}

static const struct transport_ops ops = {
    .name = "world",
    .dial = on_dial,
    .peer_close = on_peer_close,
    .peer_free = on_peer_free,
    .call = on_call,
    .answer = on_answer,
    .reply_bytes = on_reply_bytes,
    .reply_free = on_reply_free,
};

static size_t live_before;

/* --- life ------------------------------------------------------------------------------------- */

static void run(struct buf *command)
{
    uint64_t value = 0;
    assert_int_equal(change(buf_slice(command), &value), SHOAL_OK);
    buf_release(command);
}

static void add_node(const char *name)
{
    char url[16];
    struct buf command;
    (void)snprintf(url, sizeof(url), "tcp://%s", name);
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_join(&command, name, name, url);
    run(&command);
}

static int begin(void **state)
{
    struct buf command;
    struct catalog_group g = { .cluster = 1, .seats = { .replicas_len = 3, .members = 3 } };
    (void)state;
    world =
        (struct world){ .transport = { .ops = &ops }, .leader = 'a', .gossip = "{\"release\":7}" };
    live_before = test_heap_live();
    mutex_init(&world.mutex);
    assert_int_equal(catalog_map_new(&world.map), SHOAL_OK);
    add_node("a");
    add_node("b");
    add_node("c");
    world.map->cluster_version = CLUSTER_VERSION_OWN;
    for (size_t i = 0; i < 3; i++) {
        g.seats.replicas[i] = (struct catalog_replica){ .node = i + 1, .member = i + 1 };
    }
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_seats(&command, &g);
    run(&command);
    return 0;
}

static int end(void **state)
{
    (void)state;
    catalog_map_unref(world.map);
    mutex_release(&world.mutex);
    return test_heap_live() == live_before ? 0 : -1;
}

static uint64_t in(uint64_t ns)
{
    return clock_mono_ns(clock_real()) + ns;
}

static struct directory *open_directory(const char *join, const char *dir)
{
    struct directory *d = NULL;
    struct errbuf why = { 0 };
    const struct directory_config config = { .transport = &world.transport,
                                             .clock = clock_real(),
                                             .rand = rand_system(),
                                             .join = join,
                                             .dir = dir };
    assert_int_equal(directory_open(&config, &d, &why), SHOAL_OK);
    return d;
}

static enum shoal_err propose_create(struct directory *d, const char *name, uint64_t deadline_ns)
{
    struct buf command;
    uint64_t value = 0;
    const struct catalog_create c = a_collection(name);
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_create(&command, &c);
    return directory_propose_printed(d, &command, deadline_ns, &value, NULL);
}

static void assert_knows(struct directory *d, const char *name)
{
    struct catalog_map *m = directory_map(d);
    assert_non_null(catalog_map_find(m, slice_from_str(name)));
    catalog_map_unref(m);
}

/* --- tests ------------------------------------------------------------------------------------ */

static void test_it_turns_to_another_copy_when_one_dies(void **state)
{
    (void)state;
    struct directory *d = open_directory("tcp://a", NULL);
    assert_int_equal(directory_wait(d, 0, in(60 * SECONDS)), SHOAL_OK);
    assert_int_equal(propose_create(d, "c", in(60 * SECONDS)), SHOAL_OK);
    for (const char *name = "abc"; *name != '\0'; name++) {
        char collection[] = { *name, '\0' };
        die(*name);
        assert_int_equal(propose_create(d, collection, in(60 * SECONDS)),
                         *name == 'c' ? SHOAL_EEXISTS : SHOAL_OK);
        assert_knows(d, collection);
    }
    directory_close(d);
}

/* Else the request that has made the collection would be told that there is one already. */
static void test_a_change_whose_answer_was_lost_is_made_once(void **state)
{
    (void)state;
    struct directory *d = open_directory("tcp://a", NULL);
    assert_int_equal(directory_wait(d, 0, in(60 * SECONDS)), SHOAL_OK);
    world.loses_answer = true;
    assert_int_equal(propose_create(d, "c", in(60 * SECONDS)), SHOAL_OK);
    assert_int_equal(world.dead, 'a');
    assert_knows(d, "c");
    assert_int_equal(propose_create(d, "c", in(60 * SECONDS)), SHOAL_EEXISTS);
    directory_close(d);
}

static void test_without_a_leader_a_change_fails_in_time(void **state)
{
    (void)state;
    struct directory *d = open_directory("tcp://a", NULL);
    assert_int_equal(directory_wait(d, 0, in(60 * SECONDS)), SHOAL_OK);
    elect(0);
    assert_int_equal(propose_create(d, "c", in(SECONDS / 5)), SHOAL_EUNAVAILABLE);
    assert_int_equal(directory_confirm(d, in(SECONDS / 5), NULL), SHOAL_EUNAVAILABLE);
    elect('c');
    assert_int_equal(directory_confirm(d, in(60 * SECONDS), NULL), SHOAL_OK);
    assert_true(directory_is_current(d));
    assert_int_equal(propose_create(d, "c", in(60 * SECONDS)), SHOAL_OK);
    directory_close(d);
}

static void test_a_change_is_made_after_a_partition_has_left_connections_dead(void **state)
{
    (void)state;
    struct directory *d = open_directory("tcp://a", NULL);
    assert_int_equal(directory_wait(d, 0, in(60 * SECONDS)), SHOAL_OK);
    atomic_fetch_add(&world.partitions, 1);
    assert_int_equal(propose_create(d, "c", in(60 * SECONDS)), SHOAL_OK);
    /* On a real network each of these would have waited for three seconds. */
    assert_in_range(atomic_load(&world.changes_lost), 0, 1);
    assert_knows(d, "c");
    directory_close(d);
}

static void test_the_next_start_knows_the_copies(void **state)
{
    (void)state;
    char dir[512];
    assert_int_equal(test_dir_make(dir, sizeof(dir)), 0);
    struct directory *d = open_directory("tcp://a", dir);
    assert_int_equal(directory_wait(d, 0, in(60 * SECONDS)), SHOAL_OK);
    assert_int_equal(propose_create(d, "c", in(60 * SECONDS)), SHOAL_OK);
    directory_close(d);
    die('a');
    d = open_directory("tcp://a", dir);
    assert_true(directory_knows_others(d));
    assert_int_equal(directory_wait(d, 0, in(60 * SECONDS)), SHOAL_OK);
    assert_knows(d, "c");
    directory_close(d);
    test_dir_remove(dir);
}

static void upgrade(struct directory *d, const char *gossip)
{
    mutex_lock(&world.mutex);
    world.gossip = gossip;
    mutex_unlock(&world.mutex);
    directory_gossip(d);
}

static uint32_t recorded(void)
{
    SCOPED_LOCK(&world.mutex);
    return world.map->cluster_version;
}

static uint32_t raise_as_leader(struct directory *d)
{
    assert_int_equal(directory_raise_version(d, true, in(60 * SECONDS), NULL), SHOAL_OK);
    return recorded();
}

static void test_nothing_is_changed_beside_a_node_below_the_floor(void **state)
{
    (void)state;
    const char *const older[] = { NULL, "{}", "{\"release\":5}" };
    world.map->cluster_version = 0;
    world.gossip = NULL;
    struct directory *d = open_directory("tcp://a", NULL);
    for (size_t i = 0; i < sizeof(older) / sizeof(older[0]); i++) {
        struct errbuf why = { 0 };
        upgrade(d, older[i]);
        assert_int_equal(
            record_put(d, "pin", SLICE_LIT("a"), SLICE_LIT("1"), 0, in(60 * SECONDS), &why),
            SHOAL_EVALIDATION);
        assert_non_null(strstr(why.text, "node a at tcp://a runs a release before 0.6.0"));
        assert_int_equal(recorded(), 0);
        assert_int_equal(directory_version(d), CLUSTER_VERSION_FLOOR);
    }
    assert_int_equal(directory_check_release(d, 5, "worker w", NULL), SHOAL_EVALIDATION);
    directory_close(d);
}

static void test_the_floor_is_recorded_without_a_dead_node_and_this_release_is_not(void **state)
{
    (void)state;
    world.map->cluster_version = 0;
    world.dead = 'c';
    struct directory *d = open_directory("tcp://a", NULL);
    assert_int_equal(propose_create(d, "one", in(60 * SECONDS)), SHOAL_OK);
    assert_int_equal(recorded(), CLUSTER_VERSION_FLOOR);
    assert_int_equal(raise_as_leader(d), CLUSTER_VERSION_FLOOR);
    die(0);
    until(raise_as_leader(d) == CLUSTER_VERSION_OWN);
    assert_int_equal(directory_version(d), CLUSTER_VERSION_OWN);
    directory_close(d);
}

static void test_this_release_is_recorded_only_when_all_processes_have_it(void **state)
{
    (void)state;
    struct errbuf why = { 0 };
    world.map->cluster_version = CLUSTER_0_6;
    world.gossip = "{\"release\":6}";
    struct directory *d = open_directory("tcp://a", NULL);
    assert_int_equal(directory_wait(d, 0, in(60 * SECONDS)), SHOAL_OK);
    directory_gossip(d);
    assert_int_equal(raise_as_leader(d), CLUSTER_0_6);
    assert_int_equal(directory_require(d, CLUSTER_0_7, "it", &why), SHOAL_EUNAVAILABLE);
    assert_non_null(strstr(why.text, "the cluster is still being upgraded"));
    directory_note_release(d, CLUSTER_0_6, "gateway g");
    upgrade(d, "{\"release\":7}");
    assert_int_equal(raise_as_leader(d), CLUSTER_0_6);
    directory_close(d);
}

static atomic_uint waits; /* of the thread that follows the catalog */

static bool count_wait(void *arg, struct cond *c, struct mutex *m, uint64_t until_ns)
{
    char thread[16] = "";
    (void)pthread_getname_np(pthread_self(), thread, sizeof(thread));
    atomic_fetch_add(&waits, strcmp(thread, "directory") == 0);
    return clock_real()->wait_until(arg, c, m, until_ns);
}

/* A watch wakes the thread that follows the catalog, which must not spin from then on. */
static void test_it_sleeps_again_after_another_process_has_watched_it(void **state)
{
    (void)state;
    struct directory *d = NULL;
    struct clock clock = *clock_real();
    clock.wait_until = count_wait;
    const struct directory_config config = {
        .transport = &world.transport, .clock = &clock, .rand = rand_system(), .join = "tcp://a"
    };
    struct transport_exchange x = { .transport = &world.transport };
    const struct wire_call watch = { .op = SLICE_LIT("catalog.watch"),
                                     .json = SLICE_LIT("{\"epoch\":0}") };
    assert_int_equal(directory_open(&config, &d, NULL), SHOAL_OK);
    assert_int_equal(directory_wait(d, 0, in(60 * SECONDS)), SHOAL_OK);
    SCOPED(buf_release) struct buf message = buf_make(1000);
    struct frame f;
    assert_int_equal(wire_encode_call(&message, WIRE_CALL, &(struct wire_meta){ 1000, 0 }, &watch),
                     SHOAL_OK);
    assert_int_equal(frame_decode(buf_slice(&message), &f, NULL), SHOAL_OK);
    rpc_answer(&directory_watch_rpc, d, &x, &f, in(SECONDS));
    const unsigned before = atomic_load(&waits);
    until(atomic_load(&waits) > before);
    directory_close(d);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_it_turns_to_another_copy_when_one_dies, begin, end),
        cmocka_unit_test_setup_teardown(test_a_change_whose_answer_was_lost_is_made_once, begin,
                                        end),
        cmocka_unit_test_setup_teardown(test_without_a_leader_a_change_fails_in_time, begin, end),
        cmocka_unit_test_setup_teardown(
            test_this_release_is_recorded_only_when_all_processes_have_it, begin, end),
        cmocka_unit_test_setup_teardown(
            test_the_floor_is_recorded_without_a_dead_node_and_this_release_is_not, begin, end),
        cmocka_unit_test_setup_teardown(
            test_a_change_is_made_after_a_partition_has_left_connections_dead, begin, end),
        cmocka_unit_test_setup_teardown(test_the_next_start_knows_the_copies, begin, end),
        cmocka_unit_test_setup_teardown(test_nothing_is_changed_beside_a_node_below_the_floor,
                                        begin, end),
        cmocka_unit_test_setup_teardown(test_it_sleeps_again_after_another_process_has_watched_it,
                                        begin, end),
    };
    return cmocka_run_group_tests_name("directory", tests, NULL, NULL);
}
