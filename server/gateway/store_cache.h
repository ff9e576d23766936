/* Store cache: what a gateway has for reading sealed shards from a store or a publication: the one
 * cache of blocks, its directory, and the bound on a request's bytes. gateway_parts gives it.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_GATEWAY_STORE_CACHE_H
#define SHOAL_SERVER_GATEWAY_STORE_CACHE_H

#include "base/config.h"
#include "base/disk.h"
#include "base/metrics.h"
#include "base/thread.h"
#include "shard/blocks/block_cache.h"

/* A zeroed one has the defaults. */
struct store_cache_config {
    uint64_t bytes_max;
    char dir[DISK_PATH_MAX];
    uint64_t fetch_bytes_max;
};

/* Rows of a table of options. */
/* clang-format off */
#define STORE_CACHE_OPTIONS                                                                       \
    { .key = "store-cache", .kind = CONFIG_BYTES, .fallback = "0", .value = "BYTES",              \
      .section = "Resources",                                                                     \
      .help = "Disk space for what is read of sleeping and published collections. 0: a tenth of " \
              "the disk or of --disk-max, and at most 32GiB and half of what is free." },         \
    { .key = "store-cache-dir", .kind = CONFIG_STRING, .value = "DIR", .section = "Resources",    \
      .help = "Where that cache lies; the folder cache of the data directory if not given." },    \
    { .key = "fetch-max", .kind = CONFIG_BYTES, .fallback = "1GiB", .value = "BYTES",             \
      .section = "Resources", .min = 1,                                                           \
      .help = "A read that would fetch more than this from stores is refused." }
/* clang-format on */

/* Takes those options. SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err store_cache_configure(const struct config *c,
                                                      struct store_cache_config *out,
                                                      struct errbuf *why);
/* The same from their SHOALD_ variables, for an engine without a command line. */
SHOAL_MUST_CHECK enum shoal_err store_cache_configure_by_variables(struct store_cache_config *out,
                                                                   struct errbuf *why);

struct store_cache {
    struct block_cache *blocks;
    char dir[DISK_PATH_MAX]; /* also for the files of local copies; it may not exist yet */
    uint64_t fetch_bytes_max;
    struct mutex observing; /* private */
};

/* `disk_bytes_max` is the limit of the data directory, or 0. A directory of the cache's own is made
 * at once, so that a wrong one is refused. */
SHOAL_MUST_CHECK enum shoal_err store_cache_new(const struct store_cache_config *config,
                                                const char *data_dir, uint64_t disk_bytes_max,
                                                struct store_cache **out, struct errbuf *why);
void store_cache_free(struct store_cache *c); /* NULL is fine */
SCOPE_POINTER(struct store_cache, store_cache_free);

/* Returns zeros for NULL. */
struct block_cache_stats store_cache_stats(const struct store_cache *c);
/* Brings the metrics up to date. NULL is fine. */
void store_cache_observe(struct store_cache *c, struct metrics *metrics);

#endif
