/* What a simulated replica has of its shard: shoald's own state machine on a directory in memory,
 * without its log and its threads, which the simulation has in their place. Segments are built when
 * it says so. A power cut undoes the last commit that was not synced, as store.h promises. */
#ifndef SHOAL_TESTS_SIM_POINTS_H
#define SHOAL_TESTS_SIM_POINTS_H

#include "tests/sim/ops.h"

#include "base/clock.h"
#include "base/disk.h"
#include "base/log.h"
#include "base/pool.h"
#include "base/rand.h"
#include "shard/log/log_store.h"
#include "shard/shard_copy.h"
#include "shard/shard_private.h"
#include "shard/shard_write.h"
#include "shard/snapshot.h"
#include "shard/store/store_reserve.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

/* So few growing rows become a segment. */
#define SEAL_ROWS 6u
#define STORES 16
#define METAS_MAX (2u * 65536u)

/* What all shards of the program share. */
struct farm {
    char root[48];
    struct log_store *log; /* no shard uses it, and each wants one */
    struct pool *builders; /* the same */
    struct store_reserve *reserve;
    size_t clusters; /* each has directories of its own */
};

static struct farm farm;

struct points {
    char dir[160];
    struct shard *shard; /* NULL: it is not open */
    /* The first pages of state.mdb as they were before the last commit: that undoes it. */
    char *metas;
    bool is_synced;
    /* A segment that is being built: */
    struct generation *from;
    struct build_plan plan;
    /* For another replica, which reads it piece by piece: */
    struct shard_snapshot *picture;
    uint64_t picture_number;
};

#define MUST(call)                                                           \
    do {                                                                     \
        struct errbuf why_ = { 0 };                                          \
        struct errbuf *const why = &why_;                                    \
        const enum shoal_err rc_ = (call);                                   \
        if (rc_ != SHOAL_OK) {                                               \
            fail_msg("%s: %s: %s", #call, err_word(rc_), err_why(why, rc_)); \
        }                                                                    \
    } while (false)

/* --- life ------------------------------------------------------------------------------------- */

static inline void farm_open(void)
{
    const bool in_memory = access("/dev/shm", W_OK) == 0;
    char path[96];
    (void)snprintf(farm.root, sizeof(farm.root), "%s/shoal-sim-XXXXXX",
                   in_memory ? "/dev/shm" : "/tmp");
    assert_non_null(mkdtemp(farm.root));
    (void)snprintf(path, sizeof(path), "%s/log.mdb", farm.root);
    const struct log_store_config log = { .path = path,
                                          .clock = clock_real(),
                                          .map_bytes_max = 1u << 24 };
    const struct pool_config pool = { .name = "build", .threads_len = 1, .queue_len_max = 1 };
    log_set_level(LOG_LEVEL_OFF); /* each replica would tell of its segments */
    MUST(log_store_open(&log, &farm.log, why));
    MUST(pool_new(&pool, &farm.builders, why));
    (void)snprintf(path, sizeof(path), "%s/reserve", farm.root);
    assert_int_equal(store_reserve_new(path, &farm.reserve), SHOAL_OK);
    for (int i = 0; i < STORES; i++) { /* it stays as long as it ever gets, which saves time */
        store_reserve__join(farm.reserve);
    }
}

/* Also after a failure, when shards are still open. */
static inline void farm_clear(void)
{
    (void)disk_real()->remove_tree(disk_real()->arg, farm.root, NULL);
}

static inline void farm_close(void)
{
    log_store_close(farm.log);
    pool_free(farm.builders);
    store_reserve_free(farm.reserve);
    farm_clear();
}

static inline struct shard_config points_config(uint64_t id, const char *dir,
                                                const struct clock *clock)
{
    return (struct shard_config){ .id = id,
                                  .dir = dir,
                                  .schema = schema_single(SIM_DIM, DISTANCE_DOT),
                                  .options = { .spaces = { { .index = INDEX_FLAT } },
                                               .seal_rows = SEAL_ROWS },
                                  .log = farm.log,
                                  .builders = farm.builders,
                                  .reserve = farm.reserve,
                                  .disk = disk_real(),
                                  .clock = clock,
                                  .rand = rand_system(), /* of what is sampled: nothing is */
                                  .map_bytes = 1u << 20,
                                  .map_bytes_max = 64u << 20 };
}

/* As shard_open does it. */
static inline void points_open(struct points *p, uint64_t id, const struct clock *clock)
{
    const struct shard_config config = points_config(id, p->dir, clock);
    char mark[sizeof(p->dir) + 16];
    assert_null(p->shard);
    MUST(shard__open_offline(&config, &p->shard, why));
    MUST(shard__remove_strays(p->shard, why));
    shard__machine_init(p->shard);
    atomic_store(&p->shard->builder.cancel, false);
    (void)snprintf(mark, sizeof(mark), "%s/" SNAPSHOT_MARK, p->dir);
    (void)unlink(mark);
    p->is_synced = true;
}

static inline void points_drop_build(struct points *p)
{
    generation_unref(p->from);
    p->from = NULL;
}

static inline void points_drop_picture(struct points *p)
{
    shard_snapshot_end(p->picture);
    p->picture = NULL;
}

/* --- the disk --------------------------------------------------------------------------------- */

static inline int points_file(const struct points *p, int flags)
{
    char path[sizeof(p->dir) + 16];
    (void)snprintf(path, sizeof(path), "%s/state.mdb", p->dir);
    const int fd = open(path, flags | O_CLOEXEC);
    assert_true(fd >= 0);
    return fd;
}

static inline size_t metas_len(void)
{
    const size_t len = 2 * (size_t)sysconf(_SC_PAGESIZE);
    assert_true(len <= METAS_MAX);
    return len;
}

static inline void points_keep_metas(struct points *p)
{
    const int fd = points_file(p, O_RDONLY);
    p->metas = p->metas == NULL ? malloc(metas_len()) : p->metas;
    assert_non_null(p->metas);
    assert_int_equal(pread(fd, p->metas, metas_len(), 0), metas_len());
    (void)close(fd);
    p->is_synced = false;
}

/* Ends it wherever it is. */
static inline void points_kill(struct points *p, bool is_power_cut)
{
    if (p->shard == NULL) {
        return;
    }
    points_drop_build(p);
    points_drop_picture(p);
    shard_close(p->shard);
    p->shard = NULL;
    if (is_power_cut && !p->is_synced) {
        const int fd = points_file(p, O_WRONLY);
        assert_int_equal(pwrite(fd, p->metas, metas_len(), 0), metas_len());
        (void)close(fd);
    }
}

/* With its files. */
static inline void points_remove(struct points *p)
{
    points_kill(p, false);
    free(p->metas);
    p->metas = NULL;
    MUST(disk_real()->remove_tree(disk_real()->arg, p->dir, why));
}

/* --- entries ---------------------------------------------------------------------------------- */

static inline uint64_t points_applied(const struct points *p)
{
    return shard_applied(p->shard);
}

static inline void points_apply(struct points *p, const struct rlog_entry *entries, size_t len,
                                struct rlog_result *results)
{
    const struct rlog_machine *m = &p->shard->machine;
    points_keep_metas(p);
    MUST(m->apply(m->arg, entries, len, results, why));
    assert_int_equal(points_applied(p), entries[len - 1].index);
}

/* Returns the entry up to which all is synced. */
static inline uint64_t points_sync(struct points *p)
{
    const struct rlog_machine *m = &p->shard->machine;
    uint64_t durable = 0;
    MUST(m->checkpoint(m->arg, &durable, why));
    p->is_synced = true;
    return durable;
}

/* As sim_model_hash. */
static inline uint64_t points_hash(struct points *p)
{
    struct arena arena;
    struct point_id ids[POINTS];
    struct shard_record records[POINTS];
    const struct shard_fetch what = { .with_payload = true, .spaces = 1 };
    uint64_t hash = CONTENT_SEED;
    arena_init(&arena, 1u << 20);
    for (uint32_t i = 0; i < POINTS; i++) {
        ids[i] = point_id_num(i);
    }
    MUST(shard_fetch(p->shard, ids, POINTS, &what, &arena, records, why));
    for (uint32_t i = 0; i < POINTS; i++) {
        if (records[i].found) {
            hash = sim_hash_point(hash, i, records[i].version, records[i].vectors->of[0],
                                  records[i].payload);
        }
    }
    arena_release(&arena);
    return hash | 1;
}

/* The entry at which the operation was applied first; 0: it is not known. */
static inline uint64_t points_find_op(struct points *p, uint32_t number)
{
    struct store_txn *txn = NULL;
    struct state_outcome outcome = { .index = 0 };
    uint8_t id[OP_ID_LEN] = { 0 };
    bytes_put_le32(id, number + 1);
    MUST(store_read_begin(state_store(p->shard->state), &txn, why));
    (void)state_op_get(p->shard->state, txn, id, &outcome, NULL);
    store_read_end(txn);
    return outcome.index;
}

/* --- segments --------------------------------------------------------------------------------- */

/* Plans what a builder would do next. False: nothing, or one is at it. */
static inline bool points_begin_build(struct points *p)
{
    struct shard_options options;
    struct builder_report report;
    if (p->from != NULL) {
        return false;
    }
    shard__options(p->shard, &options);
    p->from = shard__pin(p->shard);
    build_options_fit(&options, p->from);
    builder_report(&p->shard->builder, p->from, &options, &report);
    p->plan = report.plans[BUILDER_MERGES].kind != BUILD_NOTHING ? report.plans[BUILDER_MERGES]
                                                                 : report.plans[BUILDER_SEALS];
    if (p->plan.kind == BUILD_NOTHING) {
        points_drop_build(p);
    }
    return p->from != NULL;
}

/* Of what was there then; rows may have died since. */
static inline void points_end_build(struct points *p)
{
    struct shard_options options;
    shard__options(p->shard, &options);
    build_options_fit(&options, p->from);
    options.build_threads = 1; /* so that a seed repeats itself */
    MUST(shard__build_run(p->shard, p->from, &p->plan, &options, why));
    points_drop_build(p);
    p->is_synced = true; /* before anything is removed that the state was made of */
}

/* --- whole states ----------------------------------------------------------------------------- */

static inline void points_take_picture(struct points *p, uint64_t number)
{
    char scratch[sizeof(p->dir) + 16];
    points_drop_picture(p);
    (void)snprintf(scratch, sizeof(scratch), "%s-scratch", p->dir);
    MUST(shard_snapshot_begin(p->shard, scratch, NULL, NULL, &p->picture, why));
    p->picture_number = number;
}

static inline enum shoal_err read_picture(void *arg, size_t member, uint64_t offset, void *buf,
                                          size_t len, struct errbuf *why)
{
    return shard_snapshot_read(arg, member, offset, buf, len, why);
}

/* To a place beside the replica's own state. */
static inline void points_fetch(const struct points *p, const struct points *from, uint64_t id,
                                uint64_t index, const struct clock *clock)
{
    char dir[sizeof(p->dir) + 16];
    struct snapshot_info info;
    struct snapshot_info made;
    shard_snapshot_info(from->picture, &info);
    const struct snapshot_source source = { .read = read_picture,
                                            .arg = from->picture,
                                            .members = info.members,
                                            .members_len = info.members_len };
    (void)snprintf(dir, sizeof(dir), "%s-fetched", p->dir);
    const struct shard_config config = points_config(id, dir, clock);
    MUST(disk_real()->remove_tree(disk_real()->arg, dir, why));
    MUST(shard_snapshot_install(&config, &source, NULL, &made, why));
    assert_int_equal(made.applied, index);
}

/* Of a replica that is closed. */
static inline void points_adopt(const struct points *p)
{
    const struct disk *disk = disk_real();
    char dir[sizeof(p->dir) + 16];
    (void)snprintf(dir, sizeof(dir), "%s-fetched", p->dir);
    assert_null(p->shard);
    MUST(disk->remove_tree(disk->arg, p->dir, why));
    MUST(disk->rename(disk->arg, dir, p->dir, why));
}

#endif
