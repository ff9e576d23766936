/* How old the map may be. A process that hears nothing cannot tell a quiet catalog from a cut link,
 * so once a second it asks for the catalog's present epoch, by a read that the leader confirms with
 * a majority. The question goes the way of changes, and is not written down.
 *
 * The same thread gossips: with one other process in turn while all is well, and with all while the
 * catalog does not answer or has another address of this process. */
#include "base/log.h"
#include "server/directory/directory_private.h"

#include <string.h>

#define BEAT_MS 1000u
#define TROUBLED_BEAT_MS 200u
#define CONFIRM_MS 1500u
#define OVERDUE_MS (2 * BEAT_MS)
/* The catalog has so long after a start, before the map from before the start is used. */
#define RECALL_MS 3000u

void directory__note_current(struct directory *d, uint64_t asked_ns)
{
    uint64_t until_ns = atomic_load(&d->current_until_ns);
    const uint64_t next_ns = asked_ns + DIRECTORY_AGE_MAX_MS * NS_PER_MS;
    while (until_ns < next_ns &&
           !atomic_compare_exchange_weak(&d->current_until_ns, &until_ns, next_ns)) {
    }
}

bool directory_is_current(struct directory *d)
{
    return atomic_load_explicit(&d->is_sole, memory_order_relaxed) ||
           clock_mono_ns(d->config.clock) < atomic_load(&d->current_until_ns);
}

enum shoal_err directory_check_known(struct directory *d, struct errbuf *why)
{
    struct catalog_map *m = directory_map(d);
    const bool is_empty = m->epoch == 0;
    catalog_map_unref(m);
    return !is_empty || directory_is_current(d)
               ? SHOAL_OK
               : err_set(why, SHOAL_EUNAVAILABLE,
                         "this process has not reached its cluster yet, and knows no collections; "
                         "repeat later, or ask another one");
}

enum shoal_err directory_confirm(struct directory *d, uint64_t deadline_ns, struct errbuf *why)
{
    const uint64_t asked_ns = clock_mono_ns(d->config.clock);
    struct directory_answer answer = { .epoch = 0 };
    enum shoal_err rc = atomic_load(&d->is_sole)
                            ? SHOAL_OK
                            : directory__change(d, DIRECTORY_READ, deadline_ns, &answer, why);
    if (rc == SHOAL_OK && answer.epoch > 0) {
        rc = directory_wait(d, answer.epoch - 1, deadline_ns);
    }
    if (rc == SHOAL_OK) {
        directory__note_current(d, asked_ns);
    }
    return rc;
}

void directory_catch_up(struct directory *d, uint64_t deadline_ns)
{
    const uint64_t until_ns = atomic_load(&d->current_until_ns);
    if (!atomic_load(&d->is_answered) ||
        until_ns > directory__after_ms(d, DIRECTORY_AGE_MAX_MS - OVERDUE_MS)) {
        return;
    }
    const uint64_t soon_ns = directory__after_ms(d, CONFIRM_MS);
    const uint64_t halfway_ns = clock_mono_ns(d->config.clock) / 2 + deadline_ns / 2;
    if (directory_confirm(d, soon_ns < halfway_ns ? soon_ns : halfway_ns, NULL) != SHOAL_OK) {
        atomic_store(&d->is_answered, false);
    }
}

/* --- the thread ------------------------------------------------------------------------------- */

struct heartbeat {
    struct directory *d;
    uint64_t begun_ns;
    uint64_t due_ns;
    size_t beats;
    bool is_troubled;
    bool has_recalled;
    bool is_told;        /* that the map is too old */
    uint64_t kept_epoch; /* of the map in the file; UINT64_MAX: there is no file */
};

static bool has_moved(const struct directory *d, const struct catalog_map *m)
{
    const struct catalog_node *self = d->config.identity == NULL
                                          ? NULL
                                          : catalog_map_identity(m, d->config.identity);
    return self != NULL && d->config.url != NULL && strcmp(self->url, d->config.url) != 0;
}

static void tell_age(struct heartbeat *h, const struct catalog_map *m)
{
    const bool is_old = m->epoch > 0 && !directory_is_current(h->d) &&
                        clock_mono_ns(h->d->config.clock) >=
                            h->begun_ns + DIRECTORY_AGE_MAX_MS * NS_PER_MS;
    if (is_old && !h->is_told) {
        log_warn("the catalog has not answered for too long: this process is not ready, and "
                 "refuses aliases and tenants' keys. If most nodes are lost for good, see `shoal "
                 "cluster recover`");
    } else if (h->is_told && !is_old) {
        log_info("the map of the catalog is current again");
    }
    h->is_told = is_old;
}

static void beat(struct heartbeat *h, const struct catalog_map *m)
{
    struct directory *d = h->d;
    const bool was_troubled = h->is_troubled;
    if (m->epoch > 0 && !h->is_troubled) {
        h->is_troubled = directory_confirm(d, directory__after_ms(d, CONFIRM_MS), NULL) != SHOAL_OK;
        const bool with_all = h->is_troubled || h->beats == 0 || has_moved(d, m);
        directory__gossip(d, with_all ? GOSSIP_WITH_ALL : h->beats);
        h->beats++;
    } else {
        directory__gossip(d, GOSSIP_WITH_ALL);
        h->is_troubled = m->epoch > 0 &&
                         directory_confirm(d, directory__after_ms(d, CONFIRM_MS), NULL) != SHOAL_OK;
    }
    if (m->epoch == 0 && !h->has_recalled &&
        clock_mono_ns(d->config.clock) >= h->begun_ns + RECALL_MS * NS_PER_MS) {
        h->has_recalled = true;
        directory__recall_map(d);
    }
    if (!h->is_troubled || was_troubled) { /* One failure may come from a pause of this process. */
        atomic_store(&d->is_answered, m->epoch > 0 && !h->is_troubled);
    }
    tell_age(h, m);
    const bool is_well = m->epoch > 0 && !h->is_troubled && !has_moved(d, m);
    h->due_ns = directory__after_ms(d, is_well ? BEAT_MS : TROUBLED_BEAT_MS);
}

static void keep_map(struct heartbeat *h, const struct catalog_map *m, bool has_copy)
{
    struct errbuf why = { 0 };
    const uint64_t epoch = has_copy ? UINT64_MAX : m->epoch;
    if (!h->d->config.keeps_map || m->epoch == 0 || epoch == h->kept_epoch) {
        return;
    }
    h->kept_epoch = epoch;
    if (has_copy) {
        directory__forget_map(h->d);
        return;
    }
    const enum shoal_err rc = directory_keep_map(h->d, &why);
    if (rc != SHOAL_OK) { /* The next map tries again. */
        log_warn("the map of the catalog could not be kept for a recovery", LOG_ERR(rc, &why));
    }
}

void directory__run_heartbeat(void *arg)
{
    struct directory *d = arg;
    struct heartbeat h = { .d = d, .begun_ns = clock_mono_ns(d->config.clock) };
    enum shoal_err rc = SHOAL_OK;
    while (rc != SHOAL_ECANCELED) {
        struct catalog_map *m = directory_map(d);
        mutex_lock(&d->mutex);
        const bool has_copy = d->catalog != NULL;
        mutex_unlock(&d->mutex);
        keep_map(&h, m, has_copy);
        const bool is_first_map = m->epoch > 0 && h.beats == 0;
        if (is_first_map || clock_mono_ns(d->config.clock) >= h.due_ns) {
            beat(&h, m);
        }
        const uint64_t epoch = m->epoch;
        catalog_map_unref(m);
        rc = directory_wait(d, epoch, h.due_ns);
    }
}
