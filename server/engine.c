#include "server/engine.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/scan.h"
#include "base/thread.h"
#include "server/crash_mark.h"
#include "server/directory/directory_version.h"
#include "server/directory/vitals.h"
#include "server/gateway/gateway_config.h"
#include "server/node/eraser.h"
#include "server/node/log_loss.h"
#include "server/publication/publications.h"
#include "server/snapshot/snapshots.h"

#include <assert.h>
#include <stdio.h>

/* Jobs that may wait for a builder: more than there can be shards, each of which has a few at most.
 * A shard that found no place would wait for its next write to be sealed. */
#define BUILD_QUEUE_MAX (1u << 20)
/* More than there are cores: those that write wait for the disk most of the time. */
#define HELPERS_LEN 16
#define HELP_QUEUE_MAX 1024
#define IDENTITY_LEN 16
/* Enough for a transfer of the lead that fails and a second one. */
#define RESIGN_NS UINT64_C(1500000000)
#define RESIGN_STEP_NS UINT64_C(5000000)

struct engine {
    const struct clock *clock;
    struct log_store *log;
    struct pool *builders;
    struct pool *awaited_builders;
    struct pool *helpers; /* of requests to several shards */
    struct build_budget *budget;
    struct directory *directory;
    struct catalog_seat *seat; /* NULL without data */
    struct node *node;
    struct eraser *eraser;
    struct store_cache *store_cache;
    struct gateway *gateway;
    struct snapshots *snapshots;
    struct publications *publications;
    char identity[IDENTITY_LEN + 1];
    bool is_new; /* the identity was made now */
    char name[CATALOG_NAME_MAX + 1];
    atomic_bool stopping;
};

/* --- identity ------------------------------------------------------------------------------- */

static enum shoal_err load_identity(struct engine *e, const struct engine_config *config,
                                    struct errbuf *why)
{
    const struct disk *disk = disk_real();
    char path[DISK_PATH_MAX];
    enum shoal_err rc = disk_join(path, sizeof(path), config->data_dir, "identity");
    if (rc != SHOAL_OK) {
        return err_set(why, rc, "the data directory's path is too long");
    }
    SCOPED(buf_release) struct buf text = buf_make(256);
    rc = disk->read_whole(disk->arg, path, &text, why);
    if (rc == SHOAL_ENOTFOUND) { /* the first start */
        snprintf(e->identity, sizeof(e->identity), "%016llx",
                 (unsigned long long)rand_u64(config->rand));
        e->is_new = true;
        return disk->write_whole(disk->arg, path, e->identity, IDENTITY_LEN, why);
    }
    TRY(rc);
    if (!hex_read_u64(buf_slice(&text), &(uint64_t){ 0 })) {
        return err_set(why, SHOAL_ECORRUPT, "%s does not hold %d hex digits", path, IDENTITY_LEN);
    }
    memcpy(e->identity, text.data, IDENTITY_LEN);
    return SHOAL_OK;
}

/* --- opening -------------------------------------------------------------------------------- */

static enum shoal_err open_log(struct engine *e, const struct engine_config *config,
                               struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    enum shoal_err rc = disk_join(path, sizeof(path), config->data_dir, "log.mdb");
    if (rc != SHOAL_OK) {
        return err_set(why, rc, "the data directory's path is too long");
    }
    rc = e->is_new ? SHOAL_OK : log_loss_note(disk_real(), config->data_dir, path, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct log_store_config log = { .path = path, .clock = config->clock };
    rc = log_store_open(&log, &e->log, why);
    return rc == SHOAL_EBUSY
               ? err_prefix(why, rc,
                            "%s is in use by another process; stop it, or give this one "
                            "another --data",
                            config->data_dir)
               : rc;
}

static uint64_t replace_after_ms(const struct engine_config *config)
{
    return config->replace_after_ms == 0 ? ENGINE_REPLACE_AFTER_MS : config->replace_after_ms;
}

static enum shoal_err open_directory(struct engine *e, const struct engine_config *config,
                                     struct errbuf *why)
{
    const bool has_data = e->log != NULL;
    const struct directory_config directory = {
        .transport = config->transport,
        .clock = config->clock,
        .rand = config->rand,
        .identity = e->identity,
        .url = config->url,
        .join = config->catalog_url,
        /* A directory without shards has nothing to lose, and may join any cluster. */
        .cluster = node_has_shards(disk_real(), config->data_dir)
                       ? node_read_cluster(disk_real(), config->data_dir)
                       : 0,
        .keeps_map = (config->roles & ENGINE_NODE) != 0,
        .dir = config->data_dir,
    };
    const enum shoal_err rc = directory_open(&directory, &e->directory, why);
    if (rc != SHOAL_OK || !has_data) {
        return rc;
    }
    const struct catalog_seat_config seat = {
        .dir = config->data_dir,
        .identity = e->identity,
        .url = config->url,
        .begins = (config->roles & ENGINE_CATALOG) != 0 || directory_is_first_seed(e->directory),
        .replace_after_ms = replace_after_ms(config),
        .directory = e->directory,
        .breaker = config->breaker == NULL ? config->transport : config->breaker,
        .log = e->log,
        .clock = config->clock,
        .rand = config->rand,
    };
    return catalog_seat_open(&seat, &e->seat, why);
}

static enum shoal_err open_node(struct engine *e, const struct engine_config *config,
                                struct errbuf *why)
{
    struct build_budget_config budget = config->budget;
    budget.merges_max = config->builder_threads == 0 ? 1 : config->builder_threads;
    const unsigned threads = budget.merges_max + 2; /* long merges leave two: see builder.h */
    const struct pool_config builders = {
        .name = "build",
        .threads_len = threads < POOL_THREADS_MAX ? threads : POOL_THREADS_MAX,
        .queue_len_max = BUILD_QUEUE_MAX,
        .low_priority = true,
        .clock = config->clock,
    };
    struct pool_config awaited = builders;
    awaited.name = "build-awaited";
    awaited.low_priority = false;
    const struct pool_config helpers = { .name = "helper",
                                         .threads_len = HELPERS_LEN,
                                         .queue_len_max = HELP_QUEUE_MAX };
    TRY(build_budget_new(&budget, &e->budget));
    TRY(pool_new(&builders, &e->builders, why));
    TRY(pool_new(&awaited, &e->awaited_builders, why));
    TRY(pool_new(&helpers, &e->helpers, why));
    const struct node_config node = {
        .name = e->name,
        .identity = e->identity,
        .url = config->url,
        .dir = config->data_dir,
        .is_new = e->is_new,
        .directory = e->directory,
        .transport = config->transport,
        .breaker = config->breaker == NULL ? config->transport : config->breaker,
        .log = e->log,
        .builders = e->builders,
        .awaited_builders = e->awaited_builders,
        .budget = e->budget,
        .scrub = config->scrub,
        .log_bytes_keep = config->log_bytes_keep,
        .copy_bytes_per_s = config->copy_bytes_per_s,
        .replace_after_ms = replace_after_ms(config),
        .disk = disk_real(),
        .clock = config->clock,
        .rand = config->rand,
        .metrics = config->metrics,
    };
    return node_open(&node, &e->node, why);
}

static enum shoal_err open_gateway(struct engine *e, const struct engine_config *config)
{
    const struct gateway_config gateway = {
        .seat = e->seat,
        .directory = e->directory,
        .node = e->node,
        .peers = config->peers,
        .zone = config->transport == NULL ? NULL : config->transport->zone,
        .limiter = config->limiter,
        .helpers = e->helpers,
        .module = config->module,
        .store_cache = e->store_cache,
        .metrics = config->metrics,
        .clock = config->clock,
        .rand = config->rand,
        .stopping = &e->stopping,
    };
    return gateway_new(&gateway, &e->gateway);
}

static enum shoal_err open_snapshots(struct engine *e, const struct engine_config *config,
                                     struct errbuf *why)
{
    const struct snapshots_config snapshots = {
        .dir = config->data_dir,
        .identity = e->identity,
        .directory = e->directory,
        .node = e->node,
        .peers = config->peers,
        .gateway = e->gateway,
        .disk = disk_real(),
        .clock = config->clock,
        .rand = config->rand,
    };
    return snapshots_new(&snapshots, &e->snapshots, why);
}

static enum shoal_err open_parts(struct engine *e, const struct engine_config *config,
                                 struct errbuf *why)
{
    const struct disk *disk = disk_real();
    TRY(disk->make_dir(disk->arg, config->data_dir, why));
    TRY(node_check_expelled(disk, config->data_dir, why));
    TRY(load_identity(e, config, why));
    crash_mark_settle(disk, config->data_dir);
    if (config->name != NULL) {
        snprintf(e->name, sizeof(e->name), "%s", config->name);
    } else {
        snprintf(e->name, sizeof(e->name), "node-%.8s", e->identity);
    }
    if ((config->roles & (ENGINE_NODE | ENGINE_CATALOG)) != 0) {
        TRY(open_log(e, config, why));
    }
    TRY(open_directory(e, config, why));
    /* Handshakes fail until the process knows its cluster, if it has one. */
    if (config->transport != NULL) {
        atomic_store(&config->transport->node, identity_number(e->identity));
    }
    if ((config->roles & ENGINE_NODE) == 0) {
        directory_announce(e->directory);
    } else {
        TRY(open_node(e, config, why));
    }
    const struct eraser_config eraser = { e->node, e->directory, e->log, config->clock,
                                          config->erase_within_ms };
    if (e->log != NULL) {
        TRY(eraser_start(&eraser, &e->eraser, why));
    }
    const bool is_gateway = (config->roles & ENGINE_GATEWAY) != 0;
    TRY(directory_start_vitals(e->directory, e->name, e->log, is_gateway, why));
    if (!is_gateway) {
        return SHOAL_OK;
    }
    TRY(store_cache_new(&config->store_cache, config->data_dir, config->budget.disk_bytes_max,
                        &e->store_cache, why));
    TRY(open_gateway(e, config));
    TRY(publications_new(e->gateway, config->publication_roots, config->publication_keys,
                         &e->publications, why));
    return open_snapshots(e, config, why);
}

enum shoal_err engine_open(const struct engine_config *config, struct engine **out,
                           struct errbuf *why)
{
    *out = NULL;
    assert(config->roles != 0 && config->clock != NULL && config->rand != NULL);
    assert((config->roles & ENGINE_CATALOG) != 0 || config->catalog_url != NULL);
    struct engine *e = mem_calloc(1, sizeof(*e));
    if (e == NULL) {
        return SHOAL_ENOMEM;
    }
    e->clock = config->clock;
    enum shoal_err rc = open_parts(e, config, why);
    if (rc != SHOAL_OK) {
        engine_close(e);
        return rc;
    }
    *out = e;
    return SHOAL_OK;
}

void engine_finish_erasing(struct engine *e)
{
    if (e->eraser != NULL) {
        eraser_finish(e->eraser);
    }
}

void engine_stop(struct engine *e)
{
    if (atomic_exchange(&e->stopping, true)) {
        return;
    }
    if (e->snapshots != NULL) {
        snapshots_stop(e->snapshots);
    }
    if (e->directory != NULL) {
        directory_stop(e->directory);
    }
    if (e->node != NULL) {
        node_stop(e->node);
    }
}

/* Returns whether a handover is under way. */
static bool resign_once(struct engine *e)
{
    bool is_under_way = e->node != NULL && node_resign(e->node);
    struct catalog *catalog = directory_borrow(e->directory);
    if (catalog != NULL) {
        is_under_way = catalog_resign(catalog) || is_under_way;
        directory_give_back(e->directory);
    }
    return is_under_way;
}

void engine_resign(struct engine *e)
{
    const uint64_t until_ns = clock_mono_ns(e->clock) + RESIGN_NS;
    while (resign_once(e) && clock_mono_ns(e->clock) < until_ns) {
        clock_pause_until(e->clock, clock_mono_ns(e->clock) + RESIGN_STEP_NS);
    }
}

void engine_close(struct engine *e)
{
    if (e == NULL) {
        return;
    }
    engine_stop(e);
    eraser_free(e->eraser);
    snapshots_free(e->snapshots);
    publications_free(e->publications);
    gateway_free(e->gateway);
    store_cache_free(e->store_cache);
    node_close(e->node);
    catalog_seat_close(e->seat);
    directory_close(e->directory);
    pool_free(e->helpers);
    pool_free(e->builders);
    pool_free(e->awaited_builders);
    build_budget_free(e->budget);
    log_store_close(e->log);
    mem_free(e);
}

/* --- use ------------------------------------------------------------------------------------ */

enum shoal_err engine_wait_ready(struct engine *e, uint64_t deadline_ns, struct errbuf *why)
{
    enum shoal_err rc = directory_wait(e->directory, 0, deadline_ns);
    if (rc == SHOAL_ETIMEOUT) {
        return err_set(why, rc, "the catalog has not answered yet");
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (e->node == NULL) { /* Without a leader it serves all the same, and /readyz says so. */
        rc = directory_raise_version(e->directory, false, deadline_ns, why);
        if (rc == SHOAL_EVALIDATION) {
            return rc;
        }
        err_clear(why);
        rc = directory_confirm(e->directory, deadline_ns, NULL);
        return rc == SHOAL_ECANCELED ? rc : SHOAL_OK;
    }
    return node_wait_ready(e->node, deadline_ns, why);
}

struct gateway *engine_gateway(struct engine *e)
{
    return e->gateway;
}

struct snapshots *engine_snapshots(struct engine *e)
{
    return e->snapshots;
}

struct publications *engine_publications(struct engine *e)
{
    return e->publications;
}

struct node *engine_node(struct engine *e)
{
    return e->node;
}

struct catalog_seat *engine_seat(struct engine *e)
{
    return e->seat;
}

struct directory *engine_directory(struct engine *e)
{
    return e->directory;
}

const char *engine_name(const struct engine *e)
{
    return e->name;
}
