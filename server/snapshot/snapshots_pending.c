/* The pending collections of this process. Each belongs to a restore that runs, or is given up.
 *
 * A restore cannot always do that itself: its process may die, and a catalog that did not answer
 * in time may commit the restore's beginning at any later time. */
#include "base/log.h"
#include "base/rand.h"
#include "server/catalog/catalog_records.h"
#include "server/snapshot/snapshots_private.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define PROPOSE_NS UINT64_C(10000000000)

void snapshots__pending_begin(struct snapshots *s, struct snapshots_pending *p)
{
    (void)snprintf(p->name, sizeof(p->name), "%s%016" PRIx64, s->owner, rand_u64(s->config.rand));
    mutex_lock(&s->mutex);
    p->next = s->running;
    s->running = p;
    mutex_unlock(&s->mutex);
}

void snapshots__pending_end(struct snapshots *s, struct snapshots_pending *p)
{
    mutex_lock(&s->mutex);
    struct snapshots_pending **at = &s->running;
    while (*at != p) {
        at = &(*at)->next;
    }
    *at = p->next;
    mutex_unlock(&s->mutex);
}

void snapshots__abandon(struct snapshots *s, struct slice pending)
{
    struct buf command;
    struct errbuf why = { 0 };
    uint64_t value = 0;
    buf_init(&command, SNAPSHOTS_COMMAND_MAX);
    (void)catalog_command_delete(&command, pending, 0);
    const enum shoal_err rc = directory_propose_printed(
        s->config.directory, &command, clock_mono_ns(s->config.clock) + PROPOSE_NS, &value, &why);
    if (rc == SHOAL_OK) {
        log_info("an unfinished restore is given up");
    } else if (rc != SHOAL_ENOTFOUND) {
        log_warn("a restore could not be given up yet", LOG_ERR(rc, &why));
    }
}

static bool is_orphan(struct snapshots *s, const char *name)
{
    if (strncmp(name, s->owner, strlen(s->owner)) != 0) {
        return false;
    }
    mutex_lock(&s->mutex);
    const struct snapshots_pending *p = s->running;
    while (p != NULL && strcmp(p->name, name) != 0) {
        p = p->next;
    }
    const bool is_running = p != NULL;
    mutex_unlock(&s->mutex);
    return !is_running;
}

enum shoal_err snapshots__clean(void *arg, struct errbuf *why)
{
    struct snapshots *s = arg;
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(s->config.directory);
    size_t len = 0;
    struct catalog_record *const *seals = catalog_records_list(m, SEAL_KIND, &len);
    enum shoal_err failure = SHOAL_OK;
    for (size_t a = 0; a < m->active_len && !atomic_load(&s->stop); a++) {
        const size_t i = m->active[a];
        if (is_orphan(s, m->collections[i]->name)) {
            snapshots__abandon(s, slice_from_str(m->collections[i]->name));
        }
    }
    for (size_t i = 0; i < len && !atomic_load(&s->stop); i++) {
        const enum shoal_err rc = is_orphan(s, seals[i]->name)
                                      ? snapshots__finish_sealed(s, seals[i]->name, why)
                                      : SHOAL_OK;
        failure = rc != SHOAL_OK ? rc : failure;
    }
    return failure;
}
