/* The gateway over a whole engine, while collections change and shards come and go. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/disk.h"
#include "base/mem.h"
#include "base/rand.h"
#include "base/thread.h"
#include "query/query.h"
#include "server/collection/strict_mode.h"
#include "server/engine.h"
#include "server/front/qdrant/settings.h"
#include "tests/support/dir.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/stat.h>

struct fixture {
    char dir[DISK_PATH_MAX / 2];
    struct metrics *metrics;
    struct transport *transport;
    struct peers *peers;
    struct engine *engine;
    size_t live;
};

static uint64_t in_ms(uint64_t ms)
{
    return clock_mono_ns(clock_real()) + ms * UINT64_C(1000000);
}

static void must(enum shoal_err rc, const struct errbuf *why)
{
    if (rc != SHOAL_OK) {
        fail_msg("%s", err_why(why, rc));
    }
}

static void open_engine(struct fixture *f)
{
    struct errbuf why = { 0 };
    const struct engine_config config = {
        .data_dir = f->dir,
        .roles = ENGINE_GATEWAY | ENGINE_NODE | ENGINE_CATALOG,
        .url = "",
        .transport = f->transport,
        .peers = f->peers,
        .metrics = f->metrics,
        .clock = clock_real(),
        .rand = rand_system(),
    };
    must(engine_open(&config, &f->engine, &why), &why);
    must(engine_wait_ready(f->engine, in_ms(60000), &why), &why);
}

static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof(*f));
    struct errbuf why = { 0 };
    f->live = mem_live();
    assert_int_equal(test_dir_make(f->dir, sizeof(f->dir)), 0);
    must(metrics_new(&f->metrics), &why);
    must(transport_nng_new(0, clock_real(), &f->transport, &why), &why);
    must(peers_new(f->transport, &f->peers), &why);
    open_engine(f);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    engine_close(f->engine);
    peers_free(f->peers);
    transport_free(f->transport);
    metrics_free(f->metrics);
    test_dir_remove(f->dir);
    const bool leaked = mem_live() != f->live;
    test_free(f);
    return leaked ? -1 : 0;
}

/* --- collections ------------------------------------------------------------------------------ */

static void create(struct fixture *f, const char *name)
{
    const struct slice body = SLICE_LIT("{\"vectors\":{\"size\":2,\"distance\":\"Dot\"}}");
    struct collection_settings settings;
    struct json_doc *doc = NULL;
    struct arena arena;
    struct errbuf why = { 0 };
    arena_init(&arena, SETTINGS_ARENA_MAX);
    must(json_parse(body, &doc, &why), &why);
    must(rest_settings_read(json_root(doc), &arena, &settings, &why), &why);
    must(gateway_create_collection(engine_gateway(f->engine), slice_from_str(name), &settings,
                                   in_ms(60000), &why),
         &why);
    json_free(doc);
    arena_release(&arena);
}

/* A collection_change_fn. */
static enum shoal_err set_query_limit(void *arg, struct collection_settings *s, struct arena *arena,
                                      struct errbuf *why)
{
    const uint64_t *max = arg;
    struct limit_settings limits = { .enabled = true, .max = { [STRICT_QUERY_LIMIT] = *max } };
    struct collection_settings changes = { .limits = &limits };
    const size_t at = offsetof(struct limit_settings, max[STRICT_QUERY_LIMIT]);
    must(json_record_add(&limits, offsetof(struct limit_settings, enabled), arena), why);
    must(json_record_add(&limits, at, arena), why);
    must(json_record_add(&changes, offsetof(struct collection_settings, limits), arena), why);
    return settings_change(s, &changes, arena, why);
}

static struct collection *get(struct fixture *f, const char *name)
{
    struct collection *c = NULL;
    struct errbuf why = { 0 };
    must(gateway_collection(engine_gateway(f->engine), slice_from_str(name), &c, &why), &why);
    return c;
}

static enum shoal_err count(const struct collection *c, uint64_t wait_ms)
{
    struct arena arena;
    struct errbuf why = { 0 };
    uint64_t n = 0;
    arena_init(&arena, 1u << 20);
    const struct query_context ctx = { .clock = clock_real(),
                                       .deadline_ns = in_ms(wait_ms),
                                       .arena = &arena };
    const enum shoal_err rc = query_count(c, &ctx, NULL, &n, &why);
    arena_release(&arena);
    return rc;
}

/* --- changes under requests ------------------------------------------------------------------- */

struct asker {
    struct fixture *f;
    const char *name;
    atomic_bool *ends;
    struct thread thread;
};

static void ask(void *arg)
{
    struct asker *a = arg;
    while (!atomic_load(a->ends)) {
        collection_unref(get(a->f, a->name));
    }
}

/* Whoever looks a collection up has seen some map, and may be overtaken by one with a newer. */
static void test_a_change_is_seen_by_all_that_ask_after_it(void **state)
{
    struct fixture *f = *state;
    atomic_bool ends = false;
    struct asker askers[] = { { f, "a", &ends, { 0 } },
                              { f, "b", &ends, { 0 } },
                              { f, "a", &ends, { 0 } },
                              { f, "b", &ends, { 0 } } };
    const size_t len = sizeof(askers) / sizeof(askers[0]);
    uint64_t seen = 0;
    uint64_t wanted = 0;
    create(f, "a");
    create(f, "b");
    for (size_t i = 0; i < len; i++) {
        must(thread_start(&askers[i].thread, "asker", ask, &askers[i], NULL), NULL);
    }
    while (seen == wanted && wanted < 200) {
        struct errbuf why = { 0 };
        wanted++;
        must(gateway_change_collection(engine_gateway(f->engine), SLICE_LIT("a"), set_query_limit,
                                       &wanted, in_ms(60000), &why),
             &why);
        struct collection *c = get(f, "a");
        const struct strict_mode *rules = c->rules;
        seen = rules == NULL ? 0 : rules->limits[STRICT_QUERY_LIMIT];
        collection_unref(c);
    }
    atomic_store(&ends, true);
    for (size_t i = 0; i < len; i++) {
        thread_join(&askers[i].thread);
    }
    assert_int_equal(seen, wanted);
}

/* The collection may be there anew, restored from a snapshot: to say "not found" would be wrong. */
static void test_a_shard_that_went_is_unavailable(void **state)
{
    struct fixture *f = *state;
    struct errbuf why = { 0 };
    create(f, "a");
    struct collection *c = get(f, "a");
    assert_int_equal(count(c, 10000), SHOAL_OK);
    must(gateway_delete_collection(engine_gateway(f->engine), SLICE_LIT("a"), in_ms(60000), &why),
         &why);
    while (count(c, 100) == SHOAL_OK) { /* the node sees the map soon */
    }
    assert_int_equal(count(c, 100), SHOAL_EUNAVAILABLE);
    collection_unref(c);
}

/* --- shards out of service -------------------------------------------------------------------- */

static uint64_t shard_of(struct fixture *f, const char *name)
{
    struct collection *c = get(f, name);
    const uint64_t id = c->shards[0].id;
    collection_unref(c);
    return id;
}

/* Puts a directory in the place of a shard's state, or the state back. */
static void set_broken(struct fixture *f, uint64_t shard, bool broken)
{
    char state[DISK_PATH_MAX];
    char aside[DISK_PATH_MAX];
    snprintf(state, sizeof(state), "%s/shards/%" PRIu64 "/state.mdb", f->dir, shard);
    snprintf(aside, sizeof(aside), "%s/%" PRIu64 ".aside", f->dir, shard);
    if (broken) {
        assert_int_equal(rename(state, aside), 0);
        assert_int_equal(mkdir(state, 0700), 0);
    } else {
        assert_int_equal(remove(state), 0);
        assert_int_equal(rename(aside, state), 0);
    }
}

/* The one made last is tried first. */
static void test_a_broken_shard_does_not_hold_up_one_that_heals(void **state)
{
    struct fixture *f = *state;
    const uint64_t until_ns = in_ms(30000);
    create(f, "heals");
    create(f, "broken");
    const uint64_t heals = shard_of(f, "heals");
    const uint64_t broken = shard_of(f, "broken");
    engine_close(f->engine);
    set_broken(f, heals, true);
    set_broken(f, broken, true);
    open_engine(f);
    struct collection *c = get(f, "heals");
    assert_int_not_equal(count(c, 1000), SHOAL_OK);
    set_broken(f, heals, false);
    while (count(c, 100) != SHOAL_OK) {
        assert_true(in_ms(0) < until_ns);
        const enum shoal_err pause = directory_wait(engine_directory(f->engine), UINT64_MAX,
                                                    in_ms(20));
        assert_int_equal(pause, SHOAL_ETIMEOUT);
    }
    collection_unref(c);
    c = get(f, "broken");
    assert_int_not_equal(count(c, 1000), SHOAL_OK);
    collection_unref(c);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_change_is_seen_by_all_that_ask_after_it),
        TEST(test_a_shard_that_went_is_unavailable),
        TEST(test_a_broken_shard_does_not_hold_up_one_that_heals),
    };
    return cmocka_run_group_tests_name("server/gateway", tests, NULL, NULL);
}
