/* A shard with all it stands on, for programs that measure one without a server. */
#ifndef SHOAL_BENCH_SHARD_RIG_H
#define SHOAL_BENCH_SHARD_RIG_H

#include "base/buf.h"
#include "base/clock.h"
#include "base/mem.h"
#include "shard/log/log_store.h"
#include "shard/shard.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define RIG_BATCH_MAX 1000
#define RIG_ENTRY_MAX (64u << 20)

struct rig_rows {
    float *data;
    size_t len;
};

struct rig {
    const char *name; /* of the program, for messages */
    char dir[64];
    uint32_t dim;
    struct log_store *log;
    struct pool *builders;
    struct shard_config config;
    struct shard *shard;
};

static inline _Noreturn void rig_die(const char *what, const char *why)
{
    (void)fprintf(stderr, "%s: %s\n", what, why);
    exit(1);
}

static inline uint64_t rig_now_ns(void)
{
    return clock_mono_ns(clock_real());
}

/* Rows of little-endian floats; `max` 0: all of them. */
static inline struct rig_rows rig_read(const char *path, size_t dim, size_t max)
{
    FILE *f = fopen(path, "rb");
    if (f == NULL || fseek(f, 0, SEEK_END) != 0) {
        rig_die(path, "cannot be read");
    }
    struct rig_rows r = { .len = (size_t)ftell(f) / (dim * sizeof(float)) };
    r.len = max != 0 && r.len > max ? max : r.len;
    r.data = mem_aligned(r.len * dim * sizeof(float));
    rewind(f);
    if (r.data == NULL || r.len == 0 || fread(r.data, dim * sizeof(float), r.len, f) != r.len) {
        rig_die(path, "cannot be read");
    }
    (void)fclose(f);
    return r;
}

/* In a fresh directory below `work`, with the defaults of a collection. */
static inline void rig_open(struct rig *r, const char *work, uint32_t dim, enum index_kind index)
{
    struct errbuf why = { 0 };
    char path[128];
    (void)snprintf(r->dir, sizeof(r->dir), "%.40s/shard.XXXXXX", work);
    if (mkdtemp(r->dir) == NULL) {
        rig_die(r->dir, "cannot be made");
    }
    (void)snprintf(path, sizeof(path), "%s/log.mdb", r->dir);
    const struct log_store_config log = { .path = path, .clock = clock_real() };
    const struct pool_config pool = { .name = "build",
                                      .threads_len = 2,
                                      .queue_len_max = 8,
                                      .low_priority = true,
                                      .clock = clock_real() };
    if (log_store_open(&log, &r->log, &why) != SHOAL_OK ||
        pool_new(&pool, &r->builders, &why) != SHOAL_OK) {
        rig_die("open", why.text);
    }
    r->dim = dim;
    r->config.id = 1;
    r->config.dir = r->dir;
    r->config.schema = schema_single(dim, DISTANCE_COSINE);
    r->config.options.spaces[0].index = index;
    r->config.options.spaces[0].codec = INDEX_CODEC_AUTO;
    r->config.log = r->log;
    r->config.builders = r->builders;
    r->config.disk = disk_real();
    r->config.clock = clock_real();
    r->config.rand = rand_system();
    if (shard_open(&r->config, &r->shard, &why) != SHOAL_OK) {
        rig_die("open", why.text);
    }
}

/* Removes all that was made. */
static inline void rig_close(struct rig *r)
{
    shard_close(r->shard);
    log_store_close(r->log);
    pool_free(r->builders);
    (void)disk_real()->remove_tree(NULL, r->dir, NULL);
}

static inline void rig_write(struct rig *r, const struct op *op, enum shard_until until)
{
    struct errbuf why = { 0 };
    struct shard_written written;
    struct buf b;
    buf_init(&b, RIG_ENTRY_MAX);
    if (op_encode(&b, op) != SHOAL_OK ||
        shard_write(r->shard, buf_slice(&b), until, rig_now_ns() + 60000000000ull, &written,
                    &why) != SHOAL_OK) {
        rig_die("write", why.text);
    }
    buf_release(&b);
}

/* Points id..id+len-1 with these vectors; `payloads` may be NULL. */
static inline void rig_upsert(struct rig *r, uint64_t id, const float *vectors, size_t len,
                              const struct slice *payloads, enum shard_until until)
{
    static const struct slice none[RIG_BATCH_MAX];
    struct point_id ids[RIG_BATCH_MAX];
    struct vectors rows[RIG_BATCH_MAX];
    for (size_t i = 0; i < len; i++) {
        ids[i] = point_id_num(id + i);
        rows[i] = vectors_single(vectors + i * r->dim);
    }
    const struct op op = { .kind = OP_UPSERT,
                           .points_len = (uint32_t)len,
                           .points = ids,
                           .of = { { .dim = r->dim } },
                           .vectors = rows,
                           .payloads = payloads == NULL ? none : payloads };
    rig_write(r, &op, until);
}

static inline void rig_optimize(struct rig *r)
{
    struct errbuf why = { 0 };
    if (shard_optimize(r->shard, rig_now_ns() + 3600000000000ull, &why) != SHOAL_OK) {
        rig_die("optimize", why.text);
    }
}

static inline struct shard_info rig_info(struct rig *r)
{
    struct shard_info info;
    shard_info(r->shard, &info);
    return info;
}

#endif
