/* Blocks: what is written is read, in few requests and from the cache; and whatever the store or
 * the cache's disk does, a read gives the right bytes or an error. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/disk.h"
#include "base/fetch_budget.h"
#include "base/mem.h"
#include "base/order.h"
#include "base/rand.h"
#include "base/thread.h"
#include "base/work.h"
#include "shard/blocks/block_reader.h"
#include "shard/blocks/pack_writer.h"
#include "tests/support/clock_manual.h"
#include "tests/support/dir.h"
#include "tests/support/heap.h"
#include "tests/support/memory_source.h"
#include "tests/support/seed.h"
#include "tests/support/until.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#define OK(call) assert_int_equal((call), SHOAL_OK)
#define DATA ((size_t)BLOCK_DATA_BYTES)
#define CACHE_BLOCKS ((size_t)256)
#define NOISE_LEN (BLOCK_OBJECT_DATA_MAX + (40 * DATA) + 5)

static char *noise;

struct blocks_fixture {
    char dir[DISK_PATH_MAX];
    struct clock_manual clock;
    struct memory_source source;
    struct block_cache *cache;
    struct buf list;
    struct block_stream stream;      /* of 600 blocks of the noise */
    struct block_reader *readers[3]; /* of the owners and tenants 0 to 2 */
    struct errbuf why;
};

static void write_streams(struct memory_source *to, const struct slice *streams, size_t len,
                          struct block_stream *out, struct buf *list)
{
    SCOPED(pack_writer_free) struct pack_writer *w = NULL;
    OK(pack_writer_new((struct block_sink){ memory_source_put, to }, NULL, &w));
    for (size_t i = 0; i < len; i++) {
        const size_t half = streams[i].len / 2;
        OK(pack_writer_add(w, slice_make(streams[i].data, half), NULL));
        OK(pack_writer_add(w, slice_make(streams[i].data + half, streams[i].len - half), NULL));
        OK(pack_writer_end(w, &out[i], NULL));
    }
    buf_reset(list);
    OK(pack_writer_finish(w, list, NULL));
}

static struct block_reader *open_reader(struct blocks_fixture *f, uint64_t who)
{
    const struct block_place place = {
        .source = &f->source.base, .cache = f->cache, .owner = who, .tenant = who
    };
    struct block_reader *r = NULL;
    OK(block_reader_open(&place, buf_slice(&f->list), &r, NULL));
    return r;
}

static int begin(void **state)
{
    struct blocks_fixture *f = mem_calloc(1, sizeof(*f));
    assert_int_equal(test_dir_make(f->dir, sizeof(f->dir)), 0);
    memory_source_init(&f->source);
    clock_manual_init(&f->clock, 1);
    OK(block_cache_new(f->dir, CACHE_BLOCKS * BLOCK_BYTES, &f->cache));
    block_cache_use_clock(f->cache, &f->clock.clock);
    f->list = buf_make(1 << 20);
    write_streams(&f->source, &(struct slice){ noise, 600 * DATA }, 1, &f->stream, &f->list);
    for (size_t i = 0; i < 3; i++) {
        f->readers[i] = open_reader(f, i);
    }
    *state = f;
    return 0;
}

static int end(void **state)
{
    struct blocks_fixture *f = *state;
    for (size_t i = 0; i < 3; i++) {
        block_reader_free(f->readers[i]);
    }
    block_cache_free(f->cache);
    memory_source_release(&f->source);
    buf_release(&f->list);
    test_dir_remove(f->dir);
    mem_free(f);
    return 0;
}

/* Reads whole blocks. Wrong bytes give SHOAL_EPROTO. */
static enum shoal_err read_blocks(struct blocks_fixture *f, size_t who, size_t first, size_t len,
                                  enum block_use use, struct errbuf *why)
{
    SCOPED(mem_free) char *out = mem_alloc(len * DATA);
    TRY_ALLOC(out);
    const struct pack_range range = { f->stream, first * DATA, len * DATA, out };
    TRY(block_read(f->readers[who], &range, 1, use, why));
    return memcmp(out, noise + (first * DATA), len * DATA) == 0 ? SHOAL_OK : SHOAL_EPROTO;
}

/* Returns how many blocks the lookup fetches. */
static size_t fetches(struct blocks_fixture *f, size_t who, size_t first, size_t len)
{
    memory_source_reset_counts(&f->source);
    OK(read_blocks(f, who, first, len, BLOCK_LOOKUP, NULL));
    return f->source.bytes / BLOCK_BYTES;
}

static size_t held(struct blocks_fixture *f, uint64_t who)
{
    return block_cache_held(f->cache, who) / BLOCK_BYTES;
}

static struct block_cache_stats stats_of(struct blocks_fixture *f)
{
    struct block_cache_stats stats;
    block_cache_stats(f->cache, &stats);
    return stats;
}

/* The cache's file has no name, but this process has it open. */
static int cache_file(const struct blocks_fixture *f)
{
    for (int fd = 0; fd < 1024; fd++) {
        char link[32];
        char path[DISK_PATH_MAX] = "";
        (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
        if (readlink(link, path, sizeof(path) - 1) > 0 && strstr(path, strrchr(f->dir, '/'))) {
            return fd;
        }
    }
    fail_msg("the cache has no file");
    return -1;
}

static bool file_has_block(const struct blocks_fixture *f, size_t number)
{
    static char bytes[CACHE_BLOCKS * BLOCK_BYTES];
    const ssize_t len = pread(cache_file(f), bytes, sizeof(bytes), 0);
    return memmem(bytes, (size_t)len, noise + (number * DATA) + 1000, 64) != NULL;
}

/* --- writing and reading ---------------------------------------------------------------------- */

static void test_any_ranges_of_any_streams_come_in_one_round(void **state)
{
    struct blocks_fixture *f = *state;
    const size_t lens[] = {
        0, 1, DATA, 7, NOISE_LEN, DATA - 1, DATA + 1, BLOCK_SHARED_MAX - 1, BLOCK_SHARED_MAX
    };
    enum { STREAMS = sizeof(lens) / sizeof(lens[0]), RANGES = 40 };
    struct slice data[STREAMS];
    struct block_stream streams[STREAMS];
    for (size_t i = 0; i < STREAMS; i++) {
        data[i] = slice_make(noise + (NOISE_LEN - lens[i]), lens[i]);
    }
    write_streams(&f->source, data, STREAMS, streams, &f->list);
    SCOPED(block_reader_free) struct block_reader *r = open_reader(f, 9);
    assert_int_equal(block_reader_pack(r)->len, 4);
    assert_int_equal(f->source.objects[1].bytes.len, 16 << 20);
    assert_int_equal(streams[6].offset % DATA, 0);
    struct rand_seeded random;
    rand_seeded_init(&random, test_seed());
    for (size_t round = 0; round < 20; round++) {
        static char out[RANGES][3 * DATA];
        struct pack_range ranges[RANGES] = {
            { streams[4], BLOCK_OBJECT_DATA_MAX - 10, 20, out[0] } /* across two objects */
        };
        size_t which[RANGES] = { 4 };
        for (size_t i = 1; i < RANGES; i++) {
            const size_t s = which[i] = rand_below(&random.source, STREAMS);
            const size_t offset = rand_below(&random.source, lens[s] + 1);
            const size_t len = min_u64(rand_below(&random.source, 3 * DATA), lens[s] - offset);
            ranges[i] = (struct pack_range){ streams[s], offset, len, out[i] };
        }
        memory_source_reset_counts(&f->source);
        OK(block_read(r, ranges, RANGES, (enum block_use)(round % 3), NULL));
        assert_in_range(f->source.rounds, 0, 1);
        for (size_t i = 0; i < RANGES; i++) {
            assert_memory_equal(out[i], data[which[i]].data + ranges[i].offset, ranges[i].len);
        }
    }
}

static void test_short_streams_share_an_object_and_a_request(void **state)
{
    struct blocks_fixture *f = *state;
    struct slice data[100];
    struct block_stream streams[100];
    struct pack_range ranges[100];
    for (size_t i = 0; i < 100; i++) {
        data[i] = slice_make(noise + i, 3000);
    }
    memory_source_reset_counts(&f->source);
    write_streams(&f->source, data, 100, streams, &f->list);
    assert_int_equal(f->source.puts, 1);
    for (size_t i = 0; i < 100; i++) {
        assert_int_equal(streams[i].offset / DATA, (streams[i].offset + 2999) / DATA);
        ranges[i] = (struct pack_range){ .stream = streams[i], .len = 3000 };
    }
    SCOPED(block_reader_free) struct block_reader *r = open_reader(f, 9);
    OK(block_read(r, ranges, 100, BLOCK_LOOKUP, NULL));
    assert_int_equal(f->source.requests, 1);
}

static void test_unchanged_objects_are_not_sent_again_and_stay_cached(void **state)
{
    struct blocks_fixture *f = *state;
    assert_int_equal(fetches(f, 0, 0, 10), 10);
    const struct slice data[] = { { noise + 1, BLOCK_SHARED_MAX }, { noise, 600 * DATA } };
    struct block_stream streams[2];
    write_streams(&f->source, data, 2, streams, &f->list);
    assert_int_equal(f->source.puts, 1);
    block_reader_free(f->readers[0]);
    f->readers[0] = open_reader(f, 0);
    f->stream = streams[1];
    const struct block_pack *kept = block_reader_pack(f->readers[0]);
    OK(block_cache_drop(f->cache, 0, &kept, 1, NULL));
    assert_int_equal(fetches(f, 0, 0, 10), 0);

    for (size_t first_len = BLOCK_SHARED_MAX; first_len < BLOCK_SHARED_MAX + 2; first_len++) {
        SCOPED(pack_writer_free) struct pack_writer *w = NULL;
        memory_source_reset_counts(&f->source);
        OK(pack_writer_new((struct block_sink){ memory_source_put, &f->source }, NULL, &w));
        OK(pack_writer_add(w, slice_make(noise + 2, first_len), NULL));
        OK(pack_writer_cut(w, NULL));
        OK(pack_writer_add(w, data[1], NULL));
        OK(pack_writer_end(w, streams, NULL));
        assert_int_equal(f->source.puts, 1);
    }
}

static void test_gaps_under_64_kib_are_read_along(void **state)
{
    struct blocks_fixture *f = *state;
    const struct pack_range ranges[] = { { f->stream, 9 * DATA, 1, NULL },
                                         { f->stream, 0, 1, NULL },
                                         { f->stream, 4 * DATA, 1, NULL } };
    OK(block_read(f->readers[0], ranges, 3, BLOCK_LOOKUP, NULL));
    assert_int_equal(f->source.requests, 2);
    assert_int_equal(block_reader_fetched(f->readers[0]), 6 * BLOCK_BYTES);
    assert_int_equal(fetches(f, 0, 0, 5), 0);
}

static void test_ranges_outside_of_the_pack_are_refused(void **state)
{
    struct blocks_fixture *f = *state;
    const struct pack_range ranges[] = {
        { f->stream, f->stream.len, 1, NULL },   { f->stream, UINT64_MAX, 2, NULL },
        { f->stream, 1, SIZE_MAX, NULL },        { { 1, 0, 1 }, 0, 1, NULL },
        { { 0, 1, f->stream.len }, 0, 1, NULL }, { { 0, UINT32_MAX, 1 }, 0, 1, NULL },
        { { 0, 0, UINT64_MAX }, 0, 1, NULL },
    };
    for (size_t i = 0; i < sizeof(ranges) / sizeof(ranges[0]); i++) {
        assert_int_equal(block_read(f->readers[0], &ranges[i], 1, BLOCK_LOOKUP, NULL),
                         SHOAL_ECORRUPT);
    }
    assert_int_equal(f->source.rounds, 0);
}

static void test_heads_are_verified_whole(void **state)
{
    struct blocks_fixture *f = *state;
    const struct block_place place = { .source = &f->source.base, .prefix = "a/" };
    SCOPED(buf_release) struct buf stored = buf_make(1 << 20);
    SCOPED(buf_release) struct buf data = buf_make(3 * DATA);
    struct block_name name;
    OK(block_head_encode(NULL, slice_make(noise, 3 * DATA), &stored, &name));
    OK(memory_source_put(&f->source, "a/head", buf_slice(&stored), NULL));
    f->source.wrong_replies = 1;
    OK(block_read_head(&place, "head", &name, &data, NULL));
    assert_true(slice_equal(buf_slice(&data), slice_make(noise, 3 * DATA)));
    buf_reset(&data);
    name.bytes[0] ^= 1;
    assert_int_equal(block_read_head(&place, "head", &name, &data, NULL), SHOAL_ECORRUPT);
    memory_source_find(&f->source, "a/head")->bytes.len -= BLOCK_BYTES;
    assert_int_equal(block_read_head(&place, "head", NULL, &data, &f->why), SHOAL_ECORRUPT);
    assert_non_null(strstr(f->why.text, "a/head"));
    assert_int_equal(data.len, 0);
    assert_int_equal(block_read_head(&place, "../head", NULL, &data, NULL), SHOAL_EINVAL);
}

/* --- a store that misbehaves ------------------------------------------------------------------ */

static void expect_damage(struct blocks_fixture *f, size_t block, const char *name)
{
    memory_source_reset_counts(&f->source);
    assert_int_equal(read_blocks(f, 0, block, 1, BLOCK_LOOKUP, &f->why), SHOAL_ECORRUPT);
    assert_int_equal(f->source.rounds, 2);
    assert_non_null(strstr(f->why.text, name));
}

static void test_bad_or_missing_block_is_fetched_once_more_and_then_named(void **state)
{
    struct blocks_fixture *f = *state;
    struct memory_object *o = &f->source.objects[0];
    char name[RANGE_NAME_MAX];
    memcpy(name, o->name, sizeof(name));
    f->source.wrong_replies = 1;
    assert_int_equal(fetches(f, 0, 0, 5), 6);

    o->bytes.data[(10 * BLOCK_BYTES) + 77] ^= 4;
    expect_damage(f, 10, name);
    o->bytes.data[(10 * BLOCK_BYTES) + 77] ^= 4;
    assert_int_equal(fetches(f, 0, 10, 1), 1);

    memcpy(o->bytes.data + (20 * BLOCK_BYTES), o->bytes.data, BLOCK_BYTES);
    expect_damage(f, 20, name);

    struct block_stream other;
    write_streams(&f->source, &(struct slice){ noise, 40 * DATA }, 1, &other, &f->list);
    o = &f->source.objects[0];
    memcpy(o->bytes.data + (30 * BLOCK_BYTES), f->source.objects[1].bytes.data + (30 * BLOCK_BYTES),
           BLOCK_BYTES);
    expect_damage(f, 30, name);

    o->bytes.len--;
    expect_damage(f, 599, name);
    o->name[0] = '\0';
    expect_damage(f, 50, name);
}

static void test_cached_reads_go_on_while_the_store_is_down(void **state)
{
    struct blocks_fixture *f = *state;
    assert_int_equal(fetches(f, 0, 0, 5), 5);
    f->source.is_down = true;
    assert_int_equal(fetches(f, 0, 0, 5), 0);
    assert_int_equal(read_blocks(f, 0, 0, 6, BLOCK_LOOKUP, NULL), SHOAL_EUNAVAILABLE);
    /* Another owner's objects of the same names may be forged. */
    assert_int_equal(read_blocks(f, 1, 0, 5, BLOCK_LOOKUP, NULL), SHOAL_EUNAVAILABLE);
}

static void test_budget_bounds_all_reads_of_a_request_before_they_fetch(void **state)
{
    struct blocks_fixture *f = *state;
    struct fetch_budget budget = { .bytes_max = 10 * BLOCK_BYTES };
    {
        FETCHING_FOR(&budget);
        assert_int_equal(fetches(f, 0, 0, 6), 6);
        assert_int_equal(fetches(f, 0, 0, 6), 0);
        assert_int_equal(fetches(f, 1, 0, 4), 4);
        assert_int_equal(read_blocks(f, 2, 0, 1, BLOCK_SCAN, &f->why), SHOAL_ETOOBIG);
        assert_non_null(strstr(f->why.text, "--fetch-max"));
        assert_int_equal(f->source.rounds, 1);
    }
    assert_int_equal(fetches(f, 2, 0, 20), 20);
}

/* --- equal misses ----------------------------------------------------------------------------- */

struct blocks_race {
    struct blocks_fixture *f;
    struct mutex gate;
    atomic_int failures; /* of the next rounds */
    atomic_int good_reads;
};

static enum shoal_err pass_gate(void *arg)
{
    struct blocks_race *race = arg;
    SCOPED_LOCK(&race->gate);
    return race->failures-- > 0 ? SHOAL_EUNAVAILABLE : SHOAL_OK;
}

static void read_first_blocks(void *arg)
{
    struct blocks_race *race = arg;
    race->good_reads += read_blocks(race->f, 0, 0, 8, BLOCK_LOOKUP, NULL) == SHOAL_OK;
}

static enum shoal_err is_late(const void *arg)
{
    (void)arg;
    return SHOAL_ETIMEOUT;
}

static void test_equal_misses_share_a_request_but_no_failure_or_deadline(void **state)
{
    struct blocks_fixture *f = *state;
    for (int failures = 0; failures < 2; failures++) {
        struct blocks_race race = { .f = f, .failures = failures };
        struct thread threads[2];
        const uint64_t misses = stats_of(f).misses;
        OK(block_cache_drop(f->cache, 0, NULL, 0, NULL));
        memory_source_reset_counts(&f->source);
        f->source.meanwhile = pass_gate;
        f->source.arg = &race;
        mutex_init(&race.gate);
        mutex_lock(&race.gate);
        for (size_t i = 0; i < 2; i++) {
            OK(thread_start(&threads[i], "reader", read_first_blocks, &race, NULL));
        }
        until(stats_of(f).misses == misses + 16 && f->source.rounds == 1);
        struct work_meter meter = { .check = is_late };
        work_begin(&meter);
        assert_int_equal(read_blocks(f, 0, 0, 8, BLOCK_LOOKUP, NULL), SHOAL_ETIMEOUT);
        (void)work_end(&meter, SHOAL_OK, NULL);
        mutex_unlock(&race.gate);
        thread_join(&threads[0]);
        thread_join(&threads[1]);
        mutex_release(&race.gate);
        assert_int_equal(race.good_reads, 2 - failures);
        assert_int_equal(f->source.rounds, 1 + failures);
    }
}

static void churn(void *arg)
{
    struct blocks_race *race = arg;
    struct rand_seeded random;
    rand_seeded_init(&random, test_seed() + (uint64_t)race->failures++);
    for (size_t i = 0; i < 300; i++) {
        const size_t who = rand_below(&random.source, 3);
        struct block_room room;
        (void)!block_cache_reserve(race->f->cache, who, i % 10 == 0 ? 1 << 20 : 0, &room);
        race->good_reads += read_blocks(race->f, who, rand_below(&random.source, 200), 6,
                                        (enum block_use)(i % 7 % 3), NULL) == SHOAL_OK &&
                            (i % 50 > 0 ||
                             block_cache_drop(race->f->cache, who, NULL, 0, NULL) == SHOAL_OK);
        block_room_release(&room);
    }
}

static void test_reads_are_right_while_others_evict_reserve_and_drop(void **state)
{
    struct blocks_race race = { .f = *state };
    struct thread threads[4];
    for (size_t i = 0; i < 4; i++) {
        OK(thread_start(&threads[i], "reader", churn, &race, NULL));
    }
    for (size_t i = 0; i < 4; i++) {
        thread_join(&threads[i]);
    }
    assert_int_equal(race.good_reads, 4 * 300);
}

/* --- the cache -------------------------------------------------------------------------------- */

static uint64_t bytes_on_disk(const struct blocks_fixture *f)
{
    struct stat file;
    assert_int_equal(fstat(cache_file(f), &file), 0);
    return (uint64_t)file.st_blocks * 512;
}

static void test_cache_keeps_its_limit_and_what_was_read_last(void **state)
{
    struct blocks_fixture *f = *state;
    for (size_t first = 0; first < 600; first += 50) {
        (void)fetches(f, 0, first, 50);
        assert_int_equal(fetches(f, 0, 0, 10), 0);
    }
    assert_int_equal(held(f, 0), CACHE_BLOCKS);
    assert_in_range(bytes_on_disk(f), 1, (CACHE_BLOCKS + 1) * BLOCK_BYTES);
    assert_int_equal(fetches(f, 0, 10, 10), 10);
}

static void test_scans_displace_no_other_blocks(void **state)
{
    struct blocks_fixture *f = *state;
    assert_int_equal(fetches(f, 0, 0, 200), 200);
    OK(read_blocks(f, 0, 200, 400, BLOCK_SCAN, NULL));
    OK(read_blocks(f, 1, 0, 600, BLOCK_COPY, NULL));
    assert_int_equal(held(f, 1), 0);
    assert_int_equal(fetches(f, 0, 590, 10), 0);
    assert_int_equal(fetches(f, 1, 0, 46), 46);
    OK(read_blocks(f, 0, 200, 390, BLOCK_SCAN, NULL));
    assert_int_equal(fetches(f, 0, 0, 200) + fetches(f, 0, 590, 10) + fetches(f, 1, 0, 46), 0);
}

static void test_busy_tenants_get_equal_shares_and_idle_ones_none(void **state)
{
    struct blocks_fixture *f = *state;
    (void)fetches(f, 0, 0, 600);
    (void)fetches(f, 1, 0, 40);
    (void)fetches(f, 2, 0, 600);
    assert_int_equal(held(f, 1), 40);
    assert_in_range(held(f, 0), 108 - 16, 108 + 16);
    assert_in_range(held(f, 2), 108 - 16, 108 + 16);
    clock_manual_advance_ns(&f->clock, BLOCK_STALE_NS);
    (void)fetches(f, 2, 0, 400);
    assert_int_equal(held(f, 2), CACHE_BLOCKS);
}

static void test_rooms_displace_blocks_within_the_tenants_share(void **state)
{
    struct blocks_fixture *f = *state;
    struct block_room room;
    struct block_room other;
    (void)fetches(f, 0, 0, CACHE_BLOCKS);
    assert_int_equal(block_cache_reserve(f->cache, 0, 193 * BLOCK_BYTES, &room), SHOAL_ELIMITED);
    assert_int_equal(block_cache_reserve(f->cache, 0, UINT64_MAX, &room), SHOAL_ELIMITED);
    assert_int_equal(block_cache_reserve(f->cache, 1, 129 * BLOCK_BYTES, &room), SHOAL_ELIMITED);
    OK(block_cache_reserve(f->cache, 0, 192 * BLOCK_BYTES, &room));
    assert_int_equal(held(f, 0), 64);
    assert_in_range(bytes_on_disk(f), 1, 65 * BLOCK_BYTES);
    assert_int_equal(block_cache_reserve(f->cache, 1, 1, &other), SHOAL_ELIMITED);
    (void)fetches(f, 1, 0, 60);
    assert_false(block_room_is_wanted(&room));
    (void)fetches(f, 1, 0, 100);
    assert_true(block_room_is_wanted(&room));
    block_room_release(&room);
    assert_int_equal(block_cache_reserve(f->cache, 0, 192 * BLOCK_BYTES, &room), SHOAL_ELIMITED);
    assert_int_equal(stats_of(f).room_bytes, 0);
}

static void test_dropped_blocks_leave_the_disk(void **state)
{
    struct blocks_fixture *f = *state;
    (void)fetches(f, 0, 0, 10);
    (void)fetches(f, 1, 20, 10);
    assert_true(file_has_block(f, 3));
    OK(block_cache_drop(f->cache, 0, NULL, 0, NULL));
    for (size_t i = 0; i < 10; i++) {
        assert_false(file_has_block(f, i));
    }
    assert_int_equal(fetches(f, 1, 20, 10), 0);
    assert_int_equal(fetches(f, 0, 0, 10), 10);
}

static void test_disk_that_is_damaged_or_full_costs_only_requests(void **state)
{
    struct blocks_fixture *f = *state;
    (void)fetches(f, 0, 0, 10);
    assert_int_equal(pwrite(cache_file(f), "wrong", 5, 100), 5);
    assert_int_equal(fetches(f, 0, 0, 10), 1);
    assert_int_equal(fetches(f, 0, 0, 10), 0);
    assert_int_equal(ftruncate(cache_file(f), (off_t)8 * BLOCK_BYTES), 0);
    assert_int_equal(fetches(f, 0, 0, 10), 2);

    struct rlimit former;
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &former), 0);
    const struct rlimit low = { (rlim_t)20 * BLOCK_BYTES, former.rlim_max };
    (void)signal(SIGXFSZ, SIG_IGN);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &low), 0);
    const enum shoal_err rc = read_blocks(f, 0, 100, 100, BLOCK_LOOKUP, NULL);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &former), 0);
    OK(rc);
    assert_true(stats_of(f).is_disk_failing);
    clock_manual_advance_ns(&f->clock, 60 * NS_PER_S);
    (void)fetches(f, 0, 100, 100);
    assert_int_equal(fetches(f, 0, 100, 100), 0);
    assert_false(stats_of(f).is_disk_failing);
}

static void test_read_survives_each_failed_allocation(void **state)
{
    struct blocks_fixture *f = *state;
    bool has_failed = true;
    for (size_t nth = 0; has_failed; nth++) {
        test_heap_fail_at(nth);
        const enum shoal_err rc = read_blocks(f, 0, nth * 3, 3, BLOCK_LOOKUP, NULL);
        has_failed = test_heap_failed();
        test_heap_fail_never();
        assert_true(rc == SHOAL_OK || (has_failed && rc == SHOAL_ENOMEM));
    }
}

#define BLOCKS_TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        BLOCKS_TEST(test_any_ranges_of_any_streams_come_in_one_round),
        BLOCKS_TEST(test_short_streams_share_an_object_and_a_request),
        BLOCKS_TEST(test_unchanged_objects_are_not_sent_again_and_stay_cached),
        BLOCKS_TEST(test_gaps_under_64_kib_are_read_along),
        BLOCKS_TEST(test_ranges_outside_of_the_pack_are_refused),
        BLOCKS_TEST(test_heads_are_verified_whole),
        BLOCKS_TEST(test_bad_or_missing_block_is_fetched_once_more_and_then_named),
        BLOCKS_TEST(test_cached_reads_go_on_while_the_store_is_down),
        BLOCKS_TEST(test_budget_bounds_all_reads_of_a_request_before_they_fetch),
        BLOCKS_TEST(test_equal_misses_share_a_request_but_no_failure_or_deadline),
        BLOCKS_TEST(test_reads_are_right_while_others_evict_reserve_and_drop),
        BLOCKS_TEST(test_cache_keeps_its_limit_and_what_was_read_last),
        BLOCKS_TEST(test_scans_displace_no_other_blocks),
        BLOCKS_TEST(test_busy_tenants_get_equal_shares_and_idle_ones_none),
        BLOCKS_TEST(test_rooms_displace_blocks_within_the_tenants_share),
        BLOCKS_TEST(test_dropped_blocks_leave_the_disk),
        BLOCKS_TEST(test_disk_that_is_damaged_or_full_costs_only_requests),
        BLOCKS_TEST(test_read_survives_each_failed_allocation),
    };
    struct rand_seeded random;
    rand_seeded_init(&random, test_seed());
    SCOPED(mem_free) char *bytes = noise = mem_alloc(NOISE_LEN);
    random.source.fill(random.source.arg, bytes, NOISE_LEN);
    return cmocka_run_group_tests_name("blocks", tests, NULL, NULL);
}
