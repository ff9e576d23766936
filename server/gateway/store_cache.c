#include "server/gateway/store_cache.h"

#include "base/mem.h"
#include "base/order.h"

#include <unistd.h>

/* The cache needs 3.5 MiB of memory for each GiB that it holds. */
#define DEFAULT_BYTES_MAX (UINT64_C(32) << 30)
#define DEFAULT_BYTES_MIN (UINT64_C(16) << 20)
#define DEFAULT_FETCH_BYTES (UINT64_C(1) << 30)

enum shoal_err store_cache_configure(const struct config *c, struct store_cache_config *out,
                                     struct errbuf *why)
{
    const struct slice dir = slice_from_str(config_string(c, "store-cache-dir"));
    out->bytes_max = config_u64(c, "store-cache");
    out->fetch_bytes_max = config_u64(c, "fetch-max");
    return slice_put(out->dir, sizeof(out->dir), 0, dir) == dir.len
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL, "the path of --store-cache-dir is too long");
}

SCOPE_POINTER(struct config, config_free);

enum shoal_err store_cache_configure_by_variables(struct store_cache_config *out,
                                                  struct errbuf *why)
{
    static const struct config_option options[] = { STORE_CACHE_OPTIONS };
    enum { OPTIONS_LEN = sizeof(options) / sizeof(options[0]) };
    char *own[OPTIONS_LEN + 1] = {};
    size_t len = 0;
    for (char **e = environ; e != NULL && *e != NULL && len < OPTIONS_LEN; e++) {
        const struct slice variable = slice_from_str(*e);
        if (slice_begins(variable, "SHOALD_STORE_CACHE") ||
            slice_begins(variable, "SHOALD_FETCH_MAX=")) {
            own[len++] = *e;
        }
    }
    SCOPED(config_free) struct config *c = NULL;
    TRY(config_new(options, OPTIONS_LEN, "SHOALD_", &c));
    TRY(config_load_env(c, own, why));
    return store_cache_configure(c, out, why);
}

static enum shoal_err default_bytes(const char *dir, uint64_t disk_bytes_max, uint64_t *out,
                                    struct errbuf *why)
{
    struct disk_space space;
    TRY(disk_real()->space(disk_real()->arg, dir, &space, why));
    const uint64_t whole = disk_bytes_max == 0 ? space.total_bytes
                                               : min_u64(disk_bytes_max, space.total_bytes);
    *out = max_u64(DEFAULT_BYTES_MIN,
                   min_u64(DEFAULT_BYTES_MAX, min_u64(whole / 10, space.free_bytes / 2)));
    return SHOAL_OK;
}

enum shoal_err store_cache_new(const struct store_cache_config *config, const char *data_dir,
                               uint64_t disk_bytes_max, struct store_cache **out,
                               struct errbuf *why)
{
    const bool is_apart = config->dir[0] != '\0';
    SCOPED(store_cache_free) struct store_cache *c = mem_calloc(1, sizeof(*c));
    TRY_ALLOC(c);
    mutex_init(&c->observing);
    c->fetch_bytes_max = config->fetch_bytes_max == 0 ? DEFAULT_FETCH_BYTES
                                                      : config->fetch_bytes_max;
    if (is_apart) {
        memcpy(c->dir, config->dir, sizeof(c->dir));
        TRY_PREFIX(disk_real()->make_dir(disk_real()->arg, c->dir, why), why, "--store-cache-dir");
    } else {
        TRY_PREFIX(disk_join(c->dir, sizeof(c->dir), data_dir, "cache"), why, "%s", data_dir);
    }
    uint64_t bytes = config->bytes_max;
    if (bytes == 0) {
        TRY(default_bytes(is_apart ? c->dir : data_dir, is_apart ? 0 : disk_bytes_max, &bytes,
                          why));
    }
    TRY(block_cache_new(c->dir, bytes, &c->blocks));
    *out = TAKE(c);
    return SHOAL_OK;
}

void store_cache_free(struct store_cache *c)
{
    if (c != NULL) {
        block_cache_free(c->blocks);
        mutex_release(&c->observing);
        mem_free(c);
    }
}

struct block_cache_stats store_cache_stats(const struct store_cache *c)
{
    struct block_cache_stats stats = {};
    if (c != NULL) {
        block_cache_stats(c->blocks, &stats);
    }
    return stats;
}

static void set_gauge(struct metrics *m, const char *name, const char *help, uint64_t value)
{
    struct metric_gauge *gauge = NULL;
    (void)metrics_gauge(m, &(struct metric_desc){ .name = name, .help = help }, &gauge);
    metric_set(gauge, (double)value);
}

static void set_counter(struct metrics *m, const char *name, const char *help, uint64_t value)
{
    struct metric_counter *counter = NULL;
    (void)metrics_counter(m, &(struct metric_desc){ .name = name, .help = help }, &counter);
    metric_add(counter, value - metric_counter_value(counter));
}

void store_cache_observe(struct store_cache *c, struct metrics *metrics)
{
    if (c == NULL) {
        return;
    }
    SCOPED_LOCK(&c->observing);
    const struct block_cache_stats s = store_cache_stats(c);
    set_gauge(metrics, "shoal_store_cache_limit_bytes", "The size of the store cache.",
              s.bytes_max);
    set_gauge(metrics, "shoal_store_cache_block_bytes", "Blocks in the store cache.",
              s.block_bytes);
    set_gauge(metrics, "shoal_store_cache_copy_bytes", "Whole copies in the store cache.",
              s.room_bytes);
    set_counter(metrics, "shoal_store_cache_hits_total", "Blocks that the cache had.", s.hits);
    set_counter(metrics, "shoal_store_cache_misses_total", "Blocks that it lacked.", s.misses);
    set_counter(metrics, "shoal_store_cache_evictions_total", "Blocks that it gave up for room.",
                s.evictions);
    set_counter(metrics, "shoal_store_cache_disk_failures_total",
                "Failed reads and writes of the cache's file.", s.disk_failures);
    set_counter(metrics, "shoal_store_rounds_total", "Rounds of requests for sealed shards.",
                s.rounds);
    set_counter(metrics, "shoal_store_requests_total",
                "Their requests, without repeats and hedges.", s.requests);
    set_counter(metrics, "shoal_store_fetched_bytes_total", "Bytes that they brought.",
                s.fetched_bytes);
    set_counter(metrics, "shoal_store_damaged_total", "Rounds with a bad or missing block.",
                s.damaged);
}
