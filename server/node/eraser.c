#include "server/node/eraser.h"

#include "base/job.h"
#include "base/log.h"
#include "base/mem.h"
#include "server/catalog/catalog.h"
#include "server/directory/record_change.h"
#include "server/node/node_expiry.h"
#include "server/node/stray_copies.h"
#include "shard/log/log_erase.h"
#include "shard/shard_erase.h"

#include <inttypes.h>
#include <stdio.h>

#define WITHIN_MS (UINT64_C(24) * 3600 * 1000)
#define ROUND_MS UINT64_C(2000)
/* A look at all shards costs a transaction for each, so a long wait is measured coarsely. */
#define LOOKS_A_WAIT 64
#define RETRY_MS_MAX 64000
#define FINISH_NS (30 * NS_PER_S)
/* After a start the first requests have the disk to themselves. */
#define START_NS (6 * NS_PER_S)
/* What has an unknown age waits so long after a start, so that an upgrade can end first. */
#define UNKNOWN_WAIT_NS (3600 * NS_PER_S)

struct eraser {
    struct eraser_config config;
    struct job shards_job;
    struct job files_job;
    atomic_bool stopping;
    uint64_t wait_ns;    /* A removal waits so long for its erasure to begin. */
    uint64_t started_ns; /* These two are immutable. */
    uint64_t unknown_due_ns;
    uint64_t look_due_ns; /* The shards' job uses this. */
    /* The files' job uses these. */
    uint64_t catalog_due_ns;
    bool has_wiped;
};

/* --- shards ----------------------------------------------------------------------------------- */

struct erase_choice {
    struct slice collection; /* empty: all */
    bool is_asked;           /* All are erased now, and the three below do not count. */
    uint64_t due_s;          /* Removals up to this time are due. */
    bool takes_unknown;
    bool takes_text; /* of the shards that are not due */
    uint64_t deadline_ns;
};

static uint64_t wall_s(const struct clock *clock)
{
    return clock_wall_ns(clock) / NS_PER_S;
}

/* A time that lies ahead shows that the clock was set back. */
static bool is_due(const struct node *n, const struct erase_choice *c, uint32_t since)
{
    if (since == ERASURE_DONE || since == ERASURE_UNKNOWN) {
        return since == ERASURE_UNKNOWN && (c->is_asked || c->takes_unknown);
    }
    return c->is_asked || since <= c->due_s || since > wall_s(n->config.clock);
}

/* The mutex is held, and given away meanwhile. An open shard keeps its place among the others. */
static enum shoal_err erase_shard(struct node *n, struct node_shard *h,
                                  const struct erase_choice *c, struct errbuf *why)
{
    const uint64_t id = h->id;
    const bool is_open = h->shard != NULL && !h->busy;
    if (!is_open && !(h->busy ? c->is_asked : is_due(n, c, h->unerased_s))) {
        return SHOAL_OK;
    }
    h->refs += is_open;
    mutex_unlock(&n->mutex);
    const uint64_t soon_ns = clock_mono_ns(n->config.clock) + NODE_PROPOSE_WAIT_NS;
    enum shoal_err rc = is_open ? SHOAL_OK : node_shard_acquire(n, id, soon_ns, &h, why);
    if (rc == SHOAL_OK) {
        struct shard *s = node_shard_get(h);
        if (c->is_asked || is_due(n, c, shard_unerased_since(s))) {
            rc = shard_erase(s, c->is_asked ? ERASE_ASKED : ERASE_DUE, c->deadline_ns, why);
        } else if (c->takes_text) {
            rc = shard_erase(s, ERASE_TEXT, c->deadline_ns, why);
        }
        node_shard_release(h);
    }
    mutex_lock(&n->mutex);
    return rc;
}

/* A shard that is leaving goes by itself, and only those who ask wait for that. Returns the last
 * failure; the other shards are erased all the same. */
static enum shoal_err erase_shards(struct node *n, const struct erase_choice *c, struct errbuf *why)
{
    const struct wipe_wait wait = { n->config.clock, c->deadline_ns, NULL };
    enum shoal_err result = SHOAL_OK;
    uint64_t after = 0;
    mutex_lock(&n->mutex);
    for (struct node_shard *h = node_shards__after(&n->shards, 0); h != NULL && !n->stopping;
         h = node_shards__after(&n->shards, after)) {
        struct errbuf cause = { 0 };
        enum shoal_err rc = SHOAL_OK;
        const bool is_meant = c->collection.len == 0 || slice_is(c->collection, h->of->name);
        const bool leaves = h->leaving || h->split_ns != 0;
        after = h->id;
        if (is_meant && c->is_asked && leaves) {
            mutex_unlock(&n->mutex);
            rc = wipe_pause(&wait, WIPE_POLL_MS, &cause);
            mutex_lock(&n->mutex);
            after -= rc == SHOAL_OK;
        } else if (is_meant && c->is_asked && h->is_part) {
            rc = err_set(&cause, SHOAL_EBUSY, "it is being filled by a split");
        } else if (is_meant && !leaves) {
            rc = erase_shard(n, h, c, &cause);
        }
        if (rc != SHOAL_OK) {
            result = err_set(why, rc, "shard %" PRIu64 ": %s", after, err_why(&cause, rc));
        }
    }
    result = n->stopping ? err_set(why, SHOAL_ECANCELED, "the node is stopping") : result;
    mutex_unlock(&n->mutex);
    return result;
}

static enum shoal_err erase_catalog(struct directory *d, bool always, const struct wipe_wait *wait,
                                    struct errbuf *why)
{
    struct catalog *catalog = directory_borrow(d);
    if (catalog == NULL) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = catalog_erase(catalog, always, wait, why);
    directory_give_back(d);
    return rc;
}

/* --- on request ------------------------------------------------------------------------------- */

static enum shoal_err erase_chosen(struct node *n, const struct erase_choice *choice,
                                   const struct wipe_wait *wait, struct errbuf *why)
{
    TRY(erase_shards(n, choice, why));
    /* The catalog has nothing of a document. */
    return choice->collection.len > 0 ? SHOAL_OK
                                      : erase_catalog(n->config.directory, true, wait, why);
}

static enum shoal_err erase_now(struct node *n, const struct stray_sweep *sweep,
                                const struct wipe_wait *wait, struct errbuf *why)
{
    const struct erase_choice choice = { .collection = sweep->collection,
                                         .is_asked = true,
                                         .deadline_ns = wait->deadline_ns };
    const uint64_t soon_ns = clock_mono_ns(wait->clock) + NODE_PROPOSE_WAIT_NS;
    TRY(directory_confirm(n->config.directory, soon_ns, why));
    TRY(node_wait_ready(n, soon_ns, why));
    mutex_lock(&n->mutex);
    node__follow_map(n);
    mutex_unlock(&n->mutex);
    const enum shoal_err rc = erase_chosen(n, &choice, wait, why);
    log_want_wipe(n->config.log); /* An earlier process may have died before its wipe. */
    TRY(rc);
    TRY(log_wipe(n->config.log, wait, why));
    return stray_copies_sweep(n, sweep, why);
}

static enum shoal_err answer_erase(void *node, struct rpc_call *call, struct errbuf *why)
{
    struct kept_copies *kept = call->reply;
    SCOPED(buf_release) struct buf paths = buf_make(WIRE_MESSAGE_MAX);
    const struct wipe_wait wait = { node_clock(node), call->deadline_ns, NULL };
    const struct stray_sweep sweep = { *(const struct slice *)call->request, UINT64_MAX, &paths,
                                       call->arena };
    TRY(erase_now(node, &sweep, &wait, why));
    kept->len = paths.len / sizeof(*kept->paths);
    kept->paths = (const char **)rpc_keep(call, &paths);
    TRY_ALLOC(kept->paths);
    return SHOAL_OK;
}

static const struct json_key kept_keys[] = {
    { JSON_FIELD_LIST("kept", struct kept_copies, paths, len, json_str_type), .required = true },
};
static const struct json_type kept_type = { JSON_OBJECT_TYPE(struct kept_copies, kept_keys) };
const struct rpc node_erase_rpc = { .name = "shard.erase",
                                    .request = RPC_ONE("collection", struct slice, json_slice_type),
                                    .reply = &kept_type,
                                    .handler = answer_erase };

enum shoal_err node_erase_text(struct node *n, struct slice collection, uint64_t deadline_ns,
                               struct errbuf *why)
{
    const struct wipe_wait wait = { n->config.clock, deadline_ns, NULL };
    const struct erase_choice choice = { .collection = collection,
                                         .takes_text = true,
                                         .deadline_ns = deadline_ns };
    TRY(erase_shards(n, &choice, why));
    return log_wipe(n->config.log, &wait, why);
}

/* --- in the background ------------------------------------------------------------------------ */

static enum shoal_err erase_owed(struct eraser *e, struct errbuf *why)
{
    const struct eraser_config *c = &e->config;
    const struct wipe_wait wait = { c->clock, 0, &e->stopping };
    char id[24];
    (void)snprintf(id, sizeof(id), "%" PRIu64, node_id(c->node));
    struct catalog_map *m = directory_map(c->directory);
    const struct catalog_record *r = catalog_records_find(m, ERASURE_OWED_KIND, slice_from_str(id));
    const uint64_t revision = r == NULL ? 0 : r->revision;
    catalog_map_unref(m);
    if (revision == 0) {
        return SHOAL_OK;
    }
    const struct stray_sweep all = { .damaged_until_s = UINT64_MAX };
    TRY(node_expire(c->node, SLICE_LIT(""), clock_mono_ns(c->clock) + FINISH_NS, why));
    TRY(erase_now(c->node, &all, &wait, why));
    log_info("this node has done the erasure that it missed");
    return record_delete(c->directory, ERASURE_OWED_KIND, slice_from_str(id), revision,
                         clock_mono_ns(c->clock) + NODE_PROPOSE_WAIT_NS, why);
}

static struct erase_choice choose_due(const struct eraser *e)
{
    const uint64_t now_s = wall_s(e->config.clock);
    const uint64_t wait_s = e->wait_ns / NS_PER_S;
    return (struct erase_choice){
        .due_s = now_s > wait_s + ERASURE_BEGUN ? now_s - wait_s : ERASURE_BEGUN,
        .takes_unknown = clock_mono_ns(e->config.clock) >= e->unknown_due_ns
    };
}

static enum shoal_err round_of_shards(void *arg, struct errbuf *why)
{
    struct eraser *e = arg;
    const struct erase_choice due = choose_due(e);
    const struct stray_sweep sweep = { .damaged_until_s = due.due_s };
    const enum shoal_err owed = erase_owed(e, why);
    const enum shoal_err swept = stray_copies_sweep(e->config.node, &sweep, why);
    const uint64_t now_ns = clock_mono_ns(e->config.clock);
    enum shoal_err rc = SHOAL_OK;
    if (now_ns >= e->look_due_ns) {
        rc = erase_shards(e->config.node, &due, why);
        e->look_due_ns = rc == SHOAL_OK ? now_ns + (e->wait_ns / LOOKS_A_WAIT) : 0;
    }
    return rc != SHOAL_OK ? rc : (swept != SHOAL_OK ? swept : owed);
}

static enum shoal_err round_of_files(void *arg, struct errbuf *why)
{
    struct eraser *e = arg;
    const struct eraser_config *c = &e->config;
    const struct wipe_wait wait = { c->clock, 0, &e->stopping };
    const uint64_t now_ns = clock_mono_ns(c->clock);
    const bool is_due = now_ns >= e->catalog_due_ns; /* This takes what was overwritten. */
    const enum shoal_err rc = erase_catalog(c->directory, is_due, &wait, why);
    e->catalog_due_ns = is_due ? now_ns + e->wait_ns : e->catalog_due_ns;
    if (!e->has_wiped && now_ns >= e->started_ns + START_NS) {
        log_want_wipe(c->log); /* Nobody knows what earlier processes have left. */
        e->has_wiped = true;
    }
    const enum shoal_err wiped = log_wipe(c->log, &wait, why);
    return wiped != SHOAL_OK ? wiped : rc;
}

/* --- life ------------------------------------------------------------------------------------- */

SCOPE_POINTER(struct eraser, eraser_free);

enum shoal_err eraser_start(const struct eraser_config *config, struct eraser **out,
                            struct errbuf *why)
{
    *out = NULL;
    SCOPED(eraser_free) struct eraser *e = mem_calloc(1, sizeof(*e));
    TRY_ALLOC(e);
    e->config = *config;
    e->wait_ns = (config->within_ms == 0 ? WITHIN_MS : config->within_ms) / 2 * NS_PER_MS;
    e->started_ns = clock_mono_ns(config->clock);
    e->unknown_due_ns = e->started_ns +
                        (e->wait_ns < UNKNOWN_WAIT_NS ? e->wait_ns : UNKNOWN_WAIT_NS);
    e->catalog_due_ns = e->unknown_due_ns;
    e->files_job = (struct job){ .name = "wipe",
                                 .run = round_of_files,
                                 .arg = e,
                                 .first_ms = ROUND_MS,
                                 .every_ms = ROUND_MS,
                                 .retry_ms = 2 * ROUND_MS,
                                 .retry_ms_max = RETRY_MS_MAX,
                                 .group = directory_jobs(config->directory),
                                 .failure = "deleted data is not erased yet; it is tried again" };
    e->shards_job = e->files_job;
    e->shards_job.name = "erase";
    e->shards_job.run = round_of_shards;
    TRY(job_start(&e->files_job, why));
    if (config->node != NULL) {
        TRY(job_start(&e->shards_job, why));
    }
    *out = TAKE(e);
    return SHOAL_OK;
}

void eraser_finish(struct eraser *e)
{
    const struct eraser_config *c = &e->config;
    const struct wipe_wait wait = { c->clock, clock_mono_ns(c->clock) + FINISH_NS, NULL };
    struct erase_choice choice = choose_due(e);
    struct errbuf why = { 0 };
    choice.takes_unknown = true;
    choice.takes_text = true;
    choice.deadline_ns = wait.deadline_ns;
    const enum shoal_err expired =
        c->node == NULL ? SHOAL_OK : node_expire(c->node, SLICE_LIT(""), wait.deadline_ns, &why);
    const enum shoal_err erased = c->node == NULL ? SHOAL_OK : erase_shards(c->node, &choice, &why);
    const enum shoal_err dropped = erase_catalog(c->directory, false, &wait, &why);
    const enum shoal_err wiped = log_wipe(c->log, &wait, &why);
    if (expired != SHOAL_OK || erased != SHOAL_OK || dropped != SHOAL_OK || wiped != SHOAL_OK) {
        log_warn("deleted data stays until the server runs again", LOG_ERR(why.code, &why));
    }
}

void eraser_free(struct eraser *e)
{
    if (e == NULL) {
        return;
    }
    atomic_store(&e->stopping, true);
    job_stop(&e->shards_job);
    job_stop(&e->files_job);
    mem_free(e);
}
