#include "server/backup/waker.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/pool.h"
#include "base/thread.h"
#include "server/backup/migrate/old_sleep.h"
#include "server/backup/sealed_copy.h"
#include "server/backup/sleep_reader.h"

#include <inttypes.h>

#define THREADS 4
#define RESTORE_NS (3600 * NS_PER_S)
#define REFUSAL_NS NS_PER_S

struct waking {
    struct pool_job job;
    struct waker *waker;
    struct backup_target *target;
    struct catalog_collection *asleep; /* a reference */
    /* guarded by the waker's mutex */
    struct waking *next;
    size_t waiting;    /* requests */
    uint64_t ended_ns; /* 0: it is under way */
    enum shoal_err rc;
    struct errbuf why;
};

struct waker {
    const struct backups_config *config;
    struct backup_targets *targets;
    struct pool *pools[BACKUP_STORES_MAX]; /* one for each target */
    struct metric_histogram *seconds;
    struct metric_counter *failures;
    struct mutex mutex;
    struct cond ended;
    struct waking *list; /* guarded by mutex */
};

/* --- one restore ------------------------------------------------------------------------------ */

static void run(void *arg)
{
    struct waking *waking = arg;
    struct waker *w = waking->waker;
    const struct catalog_collection *c = waking->asleep;
    const uint64_t begun_ns = clock_mono_ns(w->config->clock);
    struct errbuf cause = { 0 };
    struct errbuf why = { 0 };
    enum shoal_err rc = c->sleep.is_sealed
                            ? sealed_copy_wake(waking->target, c, begun_ns + RESTORE_NS, &cause)
                            : old_sleep_wake(waking->target, c, begun_ns + RESTORE_NS, &cause);
    const uint64_t ended_ns = clock_mono_ns(w->config->clock);
    if (rc == SHOAL_OK) {
        metric_observe(w->seconds, (double)(ended_ns - begun_ns) / (double)NS_PER_S);
        log_info("a collection woke", LOG_STR("collection", c->name));
    } else if (!sleep_reader_is_current(w->config, c->name, c->sleep.object)) {
        rc = SHOAL_ECONFLICT; /* Another gateway has woken it, and may have removed the copy. */
    } else {
        const bool lasts = rc == SHOAL_ECORRUPT || rc == SHOAL_EFULL;
        rc = err_set(&why, lasts ? rc : SHOAL_EUNAVAILABLE,
                     "`%s` cannot wake from sleeping/%016" PRIx64 ".*: %s%s", c->name,
                     c->sleep.object, err_why(&cause, rc),
                     rc == SHOAL_ECORRUPT ? "; " BACKUP_LOST_ADVICE : "");
        if (rc == SHOAL_ECORRUPT) {
            (void)backup_target_suspect(waking->target, c->sleep.object);
        }
        metric_add(w->failures, 1);
        log_error("a collection sleeps on", LOG_ERR(rc, &why));
    }
    mutex_lock(&w->mutex);
    waking->rc = rc;
    waking->why = why;
    waking->ended_ns = ended_ns;
    cond_broadcast(&w->ended);
    mutex_unlock(&w->mutex);
}

/* --- requests --------------------------------------------------------------------------------- */

static void waking_free(struct waking *waking)
{
    catalog_collection_unref(waking->asleep);
    mem_free(waking);
}

/* Finds the restore of the object, and drops those that have ended a while ago. */
static struct waking *find(struct waker *w, uint64_t object)
{
    const uint64_t now_ns = clock_mono_ns(w->config->clock);
    struct waking *found = NULL;
    struct waking **at = &w->list;
    while (*at != NULL) {
        struct waking *waking = *at;
        if (waking->ended_ns != 0 && waking->waiting == 0 &&
            waking->ended_ns + REFUSAL_NS < now_ns) {
            *at = waking->next;
            waking_free(waking);
            continue;
        }
        found = waking->asleep->sleep.object == object ? waking : found;
        at = &waking->next;
    }
    return found;
}

/* Returns NULL without memory, or when too many wait. */
static struct waking *begin(struct waker *w, const struct catalog_collection *c)
{
    struct waking *waking = mem_calloc(1, sizeof(*waking));
    if (waking == NULL) {
        return NULL;
    }
    waking->job = (struct pool_job){ .run = run, .arg = waking };
    waking->waker = w;
    waking->target = backup_targets_locate(w->targets, c);
    waking->asleep = (struct catalog_collection *)c;
    catalog_collection_ref(waking->asleep);
    if (pool_submit(w->pools[waking->target - w->targets->list], &waking->job) != SHOAL_OK) {
        waking_free(waking);
        return NULL;
    }
    waking->next = w->list;
    w->list = waking;
    return waking;
}

static enum shoal_err await(struct waker *w, struct waking *waking, uint64_t deadline_ns,
                            struct errbuf *why)
{
    struct store_wait wait = { .channel = &waking->target->channels[CHANNEL_WAKE],
                               .deadline_ns = deadline_ns };
    enum shoal_err rc = SHOAL_OK;
    waking->waiting++;
    while (waking->ended_ns == 0 && rc == SHOAL_OK) {
        rc = store_wait_step(&wait, &w->ended, &w->mutex);
    }
    waking->waiting--;
    store_wait_end(&wait);
    if (waking->ended_ns == 0) {
        return err_set(why, SHOAL_EUNAVAILABLE, "`%s` is still waking%s; repeat the request",
                       waking->asleep->name,
                       store_channel_stalls(wait.channel) ? ", and its store is slow" : "");
    }
    return waking->rc == SHOAL_OK
               ? SHOAL_OK
               : err_set(why, waking->rc, "%s", err_why(&waking->why, waking->rc));
}

static enum shoal_err wake(void *arg, const struct catalog_collection *c, uint64_t deadline_ns,
                           struct errbuf *why)
{
    struct waker *w = arg;
    if (gateway_check_zones(w->config->gateway, &c->zones, why) != SHOAL_OK) {
        return SHOAL_EDENIED;
    }
    SCOPED_LOCK(&w->mutex);
    struct waking *waking = find(w, c->sleep.object);
    waking = waking != NULL ? waking : begin(w, c);
    return waking != NULL ? await(w, waking, deadline_ns, why)
                          : err_set(why, SHOAL_EUNAVAILABLE,
                                    "too many collections are waking; repeat the request");
}

/* --- life ------------------------------------------------------------------------------------- */

SCOPE_POINTER(struct waker, waker_free);

enum shoal_err waker_new(struct backup_targets *targets, struct waker **out, struct errbuf *why)
{
    const struct backups_config *config = targets->list[0].config;
    static const struct metric_desc seconds = {
        .name = "shoal_collection_wake_seconds",
        .help = "How long it took to restore a sleeping collection."
    };
    static const struct metric_desc failures = {
        .name = "shoal_collection_wake_failures_total",
        .help = "Attempts to restore a sleeping collection that failed."
    };
    const struct pool_config pool = { .name = "wake",
                                      .threads_len = THREADS,
                                      .queue_len_max = CATALOG_WAKING_MAX };
    SCOPED(waker_free) struct waker *w = mem_calloc(1, sizeof(*w));
    *out = NULL;
    TRY_ALLOC(w);
    *w = (struct waker){ .config = config, .targets = targets };
    mutex_init(&w->mutex);
    cond_init(&w->ended);
    for (size_t i = 0; i < targets->len; i++) {
        TRY(pool_new(&pool, &w->pools[i], why));
    }
    (void)metrics_seconds(config->metrics, &seconds, &w->seconds); /* NULL does nothing. */
    (void)metrics_counter(config->metrics, &failures, &w->failures);
    gateway_set_waker(config->gateway, wake, w);
    *out = TAKE(w);
    return SHOAL_OK;
}

bool waker_is_busy(struct waker *w)
{
    bool is_busy = false;
    mutex_lock(&w->mutex);
    for (const struct waking *waking = w->list; waking != NULL; waking = waking->next) {
        is_busy = is_busy || waking->ended_ns == 0;
    }
    mutex_unlock(&w->mutex);
    return is_busy;
}

void waker_free(struct waker *w)
{
    if (w == NULL) {
        return;
    }
    for (size_t i = 0; i < w->targets->len; i++) {
        pool_free(w->pools[i]);
    }
    while (w->list != NULL) {
        struct waking *waking = w->list;
        w->list = waking->next;
        waking_free(waking);
    }
    cond_release(&w->ended);
    mutex_release(&w->mutex);
    mem_free(w);
}
