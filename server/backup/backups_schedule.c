/* The schedule of one store. It makes a backup when one is due. Between two backups it tries the
 * collections again that the last one could not save, also those that another gateway had to leave
 * out because of its zone. */
#include "base/log.h"
#include "base/order.h"
#include "server/backup/backups_private.h"

/* A backup that the schedule makes may take so long. */
#define SCHEDULED_NS (UINT64_C(24) * 3600 * 1000 * NS_PER_MS)
/* After a failure the schedule tries again, at the latest after this. */
#define RETRY_MS_MAX (UINT64_C(5) * 60 * 1000)

static uint64_t retry_ms(const struct backups *b)
{
    return min_u64(b->config.every_ms, RETRY_MS_MAX);
}

static bool has_nothing(const struct backups *b)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(b->config.directory);
    return m->collections_len == 0 && m->tenants_len == 0 && m->records_len == 0;
}

/* Returns the milliseconds until the schedule is to look again; 0: a backup is due. An empty
 * successor leaves the store alone. */
static uint64_t due_in(const struct backups_work *work)
{
    const struct backups *b = work->site->backups;
    const struct backup *last = backup_owner_last(&work->owner, &work->index, true);
    if (!work->owner.is_owner && has_nothing(b)) {
        log_warn("this cluster is empty and makes no backups: " BACKUP_DETACHED_ADVICE);
        return retry_ms(b);
    }
    const uint64_t now_ms = directory_time_ns(b->config.directory, TIME_OF_BACKUPS) / NS_PER_MS;
    const uint64_t due_ms = last == NULL ? 0 : (last->created_s * 1000) + b->config.every_ms;
    const bool is_ahead = due_ms > now_ms + b->config.every_ms + TIME_SKEW_MS; /* a wrong date */
    return due_ms <= now_ms || is_ahead ? 0 : min_u64(due_ms - now_ms, b->config.every_ms);
}

/* Returns the last backup if this gateway may be able to complete it. */
static struct backup *find_incomplete(const struct backups_work *work)
{
    struct backup *last = backup_owner_last(&work->owner, &work->index, false);
    return last != NULL && backups__can_complete(work, last) ? last : NULL;
}

static enum shoal_err make_or_complete(struct backups_work *work, uint64_t *pause_ms,
                                       struct errbuf *why)
{
    const struct backups *b = work->site->backups;
    const struct backup_order order = { .created_s = backups__now_s(b),
                                        .is_scheduled = true,
                                        .is_partial = true };
    const uint64_t begun_ms = clock_mono_ms(b->config.clock);
    struct backup *incomplete = find_incomplete(work);
    struct backup made;
    uint64_t sent = 0;
    *pause_ms = due_in(work);
    if (*pause_ms > 0) {
        return incomplete == NULL ? SHOAL_OK : backups__complete(work, incomplete, why);
    }
    const enum shoal_err rc = backups__make(work, &order, &made, &sent, why);
    const uint64_t took_ms = clock_mono_ms(b->config.clock) - begun_ms;
    *pause_ms = b->config.every_ms - min_u64(took_ms, b->config.every_ms / 2);
    backups__note_outcome(work->site, rc, why);
    return rc;
}

/* It looks without the turn first, and again with it: another process may have been faster. */
static enum shoal_err work_when_due(struct backup_site *site, struct arena *arena,
                                    uint64_t *pause_ms, struct errbuf *why)
{
    const uint64_t deadline_ns = clock_mono_ns(site->backups->config.clock) + SCHEDULED_NS;
    struct backups_work work;
    enum shoal_err rc = backups__look(site, deadline_ns, arena, &work, why);
    if (rc != SHOAL_OK) {
        metric_add(site->failures, rc != SHOAL_ECANCELED);
        return rc;
    }
    *pause_ms = due_in(&work);
    if (*pause_ms > 0 && find_incomplete(&work) == NULL) {
        return SHOAL_OK;
    }
    arena_reset(arena);
    rc = backups__begin(site, deadline_ns, arena, &work, why);
    if (rc != SHOAL_OK) {
        metric_add(site->failures, rc != SHOAL_ECANCELED);
        return rc;
    }
    rc = make_or_complete(&work, pause_ms, why);
    if (find_incomplete(&work) != NULL) {
        *pause_ms = min_u64(*pause_ms, retry_ms(site->backups));
    }
    backups__end(&work);
    return rc;
}

enum shoal_err backups__run_schedule(void *arg, struct errbuf *why)
{
    struct backup_site *site = arg;
    SCOPED(arena_release) struct arena arena = arena_make(BACKUP_ARENA_MAX);
    uint64_t pause_ms = 0;
    if (atomic_load(&site->backups->targets.stopping)) {
        return SHOAL_ECANCELED;
    }
    const enum shoal_err rc = work_when_due(site, &arena, &pause_ms, why);
    pause_ms = rc == SHOAL_OK ? pause_ms : retry_ms(site->backups);
    if (rc != SHOAL_OK && rc != SHOAL_ECANCELED) {
        log_error("no backup was made on schedule; it is tried again",
                  LOG_STR("store", site->target->url), LOG_ERR(rc, why),
                  LOG_U64("after_ms", pause_ms));
    }
    job_wake_in(&site->schedule, pause_ms);
    return rc;
}
