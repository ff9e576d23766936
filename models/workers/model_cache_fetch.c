/* The downloads of the model cache. Missing models are fetched one after the other, in the order in
 * which they are needed, and the default of each kind is loaded as it arrives. Language models have
 * a queue of their own, so that no search waits behind their gigabytes. */
#include "base/err_cause.h"
#include "base/job.h"
#include "base/log.h"
#include "base/mem.h"
#include "models/best_embedder.h"
#include "models/embedder_names.h"
#include "models/workers/model_cache_private.h"
#include "models/workers/model_transfer.h"

#include <stdio.h>
#include <string.h>

void model_cache__set_fetch_state(struct model_cache_slot *m, const char *state)
{
    (void)snprintf(m->fetch, sizeof(m->fetch), "%s", state);
    const bool has_begun = strcmp(state, PULL_WAITING) != 0;
    (void)err_set(&m->why, SHOAL_EUNAVAILABLE, "the model %s is being downloaded%s%s", m->file.name,
                  has_begun ? ": " : "", has_begun ? state : "");
    m->why.detail = (struct err_detail){ .cause = ERR_CAUSE_MODEL_COMING, .retry_after_s = 1 };
}

/* During the pause after a failure, the request is told of that failure. */
void model_cache__request_fetch(struct model_cache *cache, struct model_cache_slot *m)
{
    if (m->is_requested || clock_mono_ns(cache->clock) < m->fetch_again_ns) {
        return;
    }
    if (strcmp(m->fetch, PULL_GIVEN_UP) == 0) {
        model_cache__set_fetch_state(m, PULL_WAITING);
    }
    m->is_requested = true;
    m->is_on_demand = false;
    cache->changes++;
    cond_broadcast(&cache->changed);
}

static bool is_missing(struct model_cache *cache, const struct model_cache_slot *m)
{
    mutex_lock(&cache->lock);
    const bool missing = m->state == SLOT_MISSING;
    mutex_unlock(&cache->lock);
    return missing;
}

/* Loads the first model of each of these kinds, in the order of the list. A failure is logged. */
static void load_kinds(struct model_cache *cache, unsigned kinds)
{
    for (size_t i = 0; i < cache->first_len; i++) {
        struct model_handle handle;
        const struct listed_model *file = &cache->models[i].file;
        if (cache->models[i].is_default && (kinds >> file->kind & 1) != 0 &&
            !is_missing(cache, &cache->models[i]) &&
            model_cache_acquire(cache, file->kind, slice_from_str(file->name), UINT64_MAX, &handle,
                                NULL) == SHOAL_OK) {
            model_cache_release(cache, &handle);
        }
    }
}

/* A search by text waits for the embedder and the reranker. So these come first, side by side. */
static void load_for_searches(void *cache, size_t i)
{
    load_kinds(cache, 1U << (i == 0 ? MODEL_EMBEDDER : MODEL_RERANKER));
}

struct fetching {
    struct model_cache *cache;
    struct model_cache_slot *model;
    struct pull_meter meter;
};

static bool on_progress(void *arg, const char *step, uint64_t done, uint64_t total)
{
    struct fetching *f = arg;
    char state[PULL_STATE_MAX];
    pull_meter_print(&f->meter, clock_mono_ns(f->cache->clock), step, done, total, state);
    mutex_lock(&f->cache->lock);
    model_cache__set_fetch_state(f->model, state);
    const bool going = !f->cache->stopped;
    mutex_unlock(&f->cache->lock);
    return going;
}

/* Returns whether the user's store has a file of this model. `out` may be NULL. */
static bool is_pulled(const struct listed_model *file, struct listed_model *out)
{
    char dir[DISK_PATH_MAX];
    struct models *list = mem_calloc(1, sizeof(*list));
    const bool is_read = list != NULL && store_own_dir(dir, NULL) == SHOAL_OK &&
                         store_read(dir, list, NULL) == SHOAL_OK;
    const struct listed_model *found =
        is_read ? store_find(list, file->kind, slice_from_str(file->name)) : NULL;
    const bool has_file = found != NULL && found->path[0] != '\0';
    if (has_file && out != NULL) {
        *out = *found;
    }
    mem_free(list);
    return has_file;
}

static enum shoal_err copy_from_peers(struct fetching *f, const char *dir, struct listed_model *out)
{
    const struct model_transfer_config config = { .peers = f->cache->peers,
                                                  .name = f->model->file.name,
                                                  .source = f->model->file.source,
                                                  .dir = dir,
                                                  .keys = f->cache->keys,
                                                  .progress = on_progress,
                                                  .arg = f };
    return config.peers == NULL ? SHOAL_ENOTFOUND : model_transfer_fetch(&config, out, NULL);
}

/* Tries the download once; the next try resumes it. With `is_new` the store did not have the model
 * at the start, so a file that it has now was fetched by another process and will do. */
static enum shoal_err download(struct model_cache *cache, struct model_cache_slot *m, bool is_new,
                               struct listed_model *out, struct errbuf *why)
{
    char dir[DISK_PATH_MAX];
    struct fetching fetching = { .cache = cache, .model = m };
    const struct pull_config config = {
        .reference = m->file.source,
        .dir = dir,
        .main_sha256 = m->file.weights_sha256[0] == '\0' ? NULL : m->file.weights_sha256,
        .only_if_missing = is_new,
        .progress = on_progress,
        .arg = &fetching,
        .clock = cache->clock,
    };
    TRY_ALLOC(out);
    TRY(store_own_dir(dir, why));
    if (is_new && is_pulled(&m->file, out)) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = is_new ? copy_from_peers(&fetching, dir, out) : SHOAL_ENOTFOUND;
    if (rc == SHOAL_OK || rc == SHOAL_EBUSY || rc == SHOAL_ECANCELED) {
        TRY(rc);
    } else if (trusted_keys_allow(cache->keys, "")) { /* What comes from the hub is unsigned. */
        log_info("fetching a model", LOG_STR("model", m->file.source), LOG_STR("to", dir));
        TRY(pull_model(&config, out, why));
    } else if (!is_pulled(&m->file, out)) {
        return err_set(why, SHOAL_EDENIED, "no worker has given a copy that --model-keys allows");
    }
    return out->kind == m->file.kind ? SHOAL_OK
                                     : err_set(why, SHOAL_EINVAL, "%s is no %s", m->file.source,
                                               model_kind_word(m->file.kind));
}

static const char *way_around(enum model_kind kind)
{
    switch (kind) {
    case MODEL_EMBEDDER: return "go by words alone (`partial`, or the embedder `none`)";
    case MODEL_RERANKER: return "do without it by `rerank: false` or `partial`";
    case MODEL_GENERATOR: return "ask with the effort `quick`";
    default: return "ask without it by `partial`";
    }
}

/* The caller holds the lock. */
static void note_failure(struct model_cache *cache, struct model_cache_slot *m, const char *reason)
{
    const uint64_t pause_ms = m->fetch_pause_ms == 0 ? MODEL_CACHE_PULL_AGAIN_MS
                                                     : 2 * m->fetch_pause_ms;
    m->fetch_pause_ms = pause_ms < MODEL_CACHE_PULL_AGAIN_MAX_MS ? pause_ms
                                                                 : MODEL_CACHE_PULL_AGAIN_MAX_MS;
    m->fetch_again_ns = clock_mono_ns(cache->clock) + (m->fetch_pause_ms * NS_PER_MS);
    m->is_requested = false;
    (void)snprintf(m->fetch, sizeof(m->fetch), "%s", PULL_GIVEN_UP);
    /* The source with its revision, which precedes the reason, would crowd out the ways. */
    const size_t named = strlen(m->file.source);
    if (strncmp(reason, m->file.source, named) == 0 && strncmp(reason + named, ": ", 2) == 0) {
        reason += named + 2;
    }
    (void)err_set(&m->why, SHOAL_EUNAVAILABLE,
                  "%s cannot be fetched: %s. Fix that, use `shoal model install`, or %s",
                  m->file.name, reason, way_around(m->file.kind));
    m->why.detail = (struct err_detail){ .cause = ERR_CAUSE_MODEL_MISSING,
                                         .retry_after_s = (uint32_t)(m->fetch_pause_ms / 1000) };
    cache->changes++;
}

/* Downloads the model, and notes the outcome in its slot. */
static enum shoal_err pull(struct model_cache *cache, struct model_cache_slot *m, bool is_new)
{
    struct errbuf why = { 0 };
    SCOPED(mem_free) struct listed_model *pulled = mem_calloc(1, sizeof(*pulled));
    const enum shoal_err rc = download(cache, m, is_new, pulled, &why);
    mutex_lock(&cache->lock);
    if (rc == SHOAL_OK) {
        memcpy(m->file.path, pulled->path, sizeof(m->file.path));
        memcpy(m->file.sha256, pulled->sha256, sizeof(m->file.sha256));
        memcpy(m->file.signature, pulled->signature, sizeof(m->file.signature));
        m->state = SLOT_ASLEEP;
        m->fetch[0] = '\0';
        cache->changes++;
        model_cache__describe(cache, m);
    } else if (rc == SHOAL_EBUSY) {
        model_cache__set_fetch_state(m, "another process is fetching it");
    } else if (rc != SHOAL_ECANCELED) {
        note_failure(cache, m, err_why(&why, rc));
    }
    mutex_unlock(&cache->lock);
    const bool has_failed = rc != SHOAL_OK && rc != SHOAL_ECANCELED && rc != SHOAL_EBUSY;
    if (has_failed && m->is_prefetched) {
        log_error("a model cannot be fetched", LOG_ERR(rc, &why));
    } else if (has_failed) { /* The request is told, so a program needs no log line beside that. */
        log_info("a model cannot be fetched", LOG_ERR(rc, &why));
    }
    return rc;
}

/* --- the order -------------------------------------------------------------------------------- */

/* Returns the step at which a first question to new documents needs the model. */
static int step_of(const struct listed_model *file)
{
    static const int steps[] = { [MODEL_EMBEDDER] = 1,
                                 [MODEL_RERANKER] = 2,
                                 [MODEL_READER] = 3,
                                 [MODEL_ENTAILMENT] = 4,
                                 [MODEL_GENERATOR] = 6 };
    if (best_embedder_of_name(file->name) != NULL) {
        return -1; /* It is due only if documents are to get it. */
    }
    /* Most questions need neither of these. A request for one moves it to the front. */
    return strcmp(file->name, SMALL_EMBEDDER) == 0 || strcmp(file->name, DOCUMENT_EMBEDDER) == 0
               ? 5
               : steps[file->kind];
}

/* Requests come first. Otherwise one that has failed comes after those that have not been tried. */
static bool is_fetched_sooner(const struct model_cache_slot *a, const struct model_cache_slot *b)
{
    if (a->is_requested != b->is_requested) {
        return a->is_requested;
    }
    return a->fetch_again_ns != b->fetch_again_ns ? a->fetch_again_ns < b->fetch_again_ns
                                                  : step_of(&a->file) < step_of(&b->file);
}

/* Waits until a download of the queue is due, and at least until `earliest_ns`. Returns NULL if
 * none of its models is missing, or if the cache has stopped. The caller holds the lock. */
static struct model_cache_slot *await_next(struct model_cache *cache, bool of_generators,
                                           uint64_t earliest_ns)
{
    while (!cache->stopped) {
        struct model_cache_slot *next = NULL;
        bool lacks_any = false;
        for (size_t i = 0; i < cache->first_len; i++) {
            struct model_cache_slot *m = &cache->models[i];
            if (m->state != SLOT_MISSING || (m->file.kind == MODEL_GENERATOR) != of_generators) {
                continue;
            }
            lacks_any = true;
            if ((m->is_prefetched || m->is_requested) &&
                (next == NULL || is_fetched_sooner(m, next))) {
                next = m;
            }
        }
        if (!lacks_any) {
            return NULL;
        }
        if (next == NULL) {
            cond_wait(&cache->changed, &cache->lock);
            continue;
        }
        const uint64_t due_ns = next->fetch_again_ns > earliest_ns ? next->fetch_again_ns
                                                                   : earliest_ns;
        if (clock_mono_ns(cache->clock) >= due_ns) {
            return next;
        }
        (void)clock_wait_until(cache->clock, &cache->changed, &cache->lock, due_ns);
    }
    return NULL;
}

struct download_queues {
    struct model_cache *cache;
    bool is_new[MODELS_MAX]; /* The store did not have the model at the start. */
};

/* A download that fails holds up no other. One that another process is making does, or the model
 * that is needed first would have to wait for those behind it. */
static void run_queue(void *arg, size_t number)
{
    const struct download_queues *q = arg;
    struct model_cache *cache = q->cache;
    for (uint64_t earliest_ns = 0;;) {
        mutex_lock(&cache->lock);
        struct model_cache_slot *m = await_next(cache, number == 1, earliest_ns);
        mutex_unlock(&cache->lock);
        if (m == NULL) {
            return;
        }
        const enum shoal_err rc = pull(cache, m, q->is_new[m - cache->models]);
        if (rc == SHOAL_OK) {
            load_kinds(cache, 1U << m->file.kind);
        } else if (rc == SHOAL_EBUSY) {
            earliest_ns = clock_mono_ns(cache->clock) + (MODEL_CACHE_PULL_LOOK_MS * NS_PER_MS);
        }
    }
}

void model_cache_load_defaults(struct model_cache *cache)
{
    struct download_queues queues = { .cache = cache };
    for (size_t i = 0; i < cache->first_len; i++) {
        const struct model_cache_slot *m = &cache->models[i];
        queues.is_new[i] = is_missing(cache, m) && !is_pulled(&m->file, NULL);
    }
    job_each("load", 2, load_for_searches, cache);
    load_kinds(cache, ~(1U << MODEL_EMBEDDER | 1U << MODEL_RERANKER));
    job_each("fetch", 2, run_queue, &queues);
}
