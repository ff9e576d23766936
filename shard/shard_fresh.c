/* How new a read is. Every replica applies all that is acknowledged, each a moment later than the
 * leader. Who wants to see an entry waits for it. Who wants to see all of them asks the leader
 * which is the last, and waits for that one (rlog_read_wait). */
#include "shard/shard_fresh.h"

#include "base/pool_wait.h"
#include "shard/shard_copy.h"
#include "shard/shard_private.h"

#include <inttypes.h>

/* What is acknowledged is here within some milliseconds, unless this replica is cut off. */
#define FOLLOW_MS 50u
/* So long the leader has for its answer, when others may have what is to be seen; and when only the
 * leader knows what that is, which may be an entry that waits to be applied. */
#define LEADER_MS 300u
#define LATEST_MS 2000u
#define LEASE_MS (SHARD_CUT_OFF_MS - RLOG_CONTACT_MS)

uint64_t shard_applied(struct shard *s)
{
    struct generation *g = shard__pin(s);
    const uint64_t index = g->applied;
    generation_unref(g);
    return index;
}

static uint64_t left_ns(const struct shard *s, uint64_t deadline_ns)
{
    const uint64_t now_ns = clock_mono_ns(s->config.clock);
    return deadline_ns == 0 ? UINT32_MAX * UINT64_C(1000000)
                            : (deadline_ns > now_ns ? deadline_ns - now_ns : 0);
}

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* --- the lease -------------------------------------------------------------------------------- */

static bool has_lease(const struct shard *s)
{
    return clock_mono_ns(s->config.clock) <
           atomic_load_explicit(&s->lease_ns, memory_order_relaxed);
}

static void extend_lease(struct shard *s)
{
    atomic_store(&s->lease_ns, clock_mono_ns(s->config.clock) + LEASE_MS * NS_PER_MS);
}

static void note_caught_up(struct shard *s)
{
    extend_lease(s);
    atomic_store(&s->has_caught_up, true);
}

static enum rlog_contact contact_of(struct shard *s)
{
    const enum rlog_contact contact = rlog_contact(s->rlog);
    return contact == RLOG_CONTACT_NEEDED && atomic_load(&s->may_be_replaced) ? RLOG_CONTACT_CUT_OFF
                                                                              : contact;
}

void shard_renew_lease(struct shard *s, bool may_be_replaced)
{
    atomic_store(&s->may_be_replaced, may_be_replaced);
    const enum rlog_contact contact = s->rlog == NULL ? RLOG_CONTACT_CUT_OFF : contact_of(s);
    if (contact == RLOG_CONTACT_NEEDED || (contact == RLOG_CONTACT_LED && has_lease(s))) {
        extend_lease(s);
    }
}

bool shard_has_all_alone(struct shard *s)
{
    struct rlog_status status;
    if (s->rlog == NULL || !atomic_load(&s->has_caught_up) ||
        contact_of(s) != RLOG_CONTACT_NEEDED) {
        return false;
    }
    rlog_status(s->rlog, &status);
    return !status.has_forgotten && shard_applied(s) >= status.last_index;
}

/* Whether it has caught up once, and has been out of contact since. */
static bool has_lapsed(const struct shard *s)
{
    return s->config.group != NULL && s->rlog != NULL &&
           atomic_load_explicit(&s->has_caught_up, memory_order_relaxed) && !has_lease(s);
}

/* --- catching up ------------------------------------------------------------------------------ */

/* Where there are other replicas, they have half of the time that is left, at least. */
static enum shoal_err ask_leader(struct shard *s, bool latest, uint64_t deadline_ns,
                                 struct errbuf *why)
{
    const uint64_t left = left_ns(s, deadline_ns);
    const uint64_t most_ns = (latest ? LATEST_MS : LEADER_MS) * NS_PER_MS;
    const uint64_t wait_ns = s->config.group == NULL ? left : least(left / 2, most_ns);
    const uint64_t until_ns = clock_mono_ns(s->config.clock) + wait_ns;
    const enum shoal_err rc = s->rlog == NULL ? SHOAL_ENOTLEADER
                                              : rlog_read_wait(s->rlog, until_ns, why);
    if (rc == SHOAL_ETIMEOUT && s->config.group == NULL) { /* There is no other replica to ask. */
        return err_set(why, rc, "the deadline passed while earlier writes were applied");
    }
    if (rc != SHOAL_OK) {
        return err_set(why, SHOAL_ENOTLEADER, "this replica has not caught up with the others yet");
    }
    note_caught_up(s);
    return SHOAL_OK;
}

static void on_followed(void *arg, enum shoal_err rc, uint64_t index,
                        const struct rlog_result *result)
{
    struct shard *s = arg;
    (void)index;
    (void)result;
    if (rc == SHOAL_OK) {
        note_caught_up(s);
    }
    atomic_store(&s->is_following, false);
}

bool shard_follow(struct shard *s)
{
    const bool is_behind = !atomic_load(&s->has_caught_up) || has_lapsed(s);
    const bool asks = is_behind && s->rlog != NULL && shard_is_led(s) &&
                      !atomic_exchange(&s->is_following, true);
    if (asks && rlog_read(s->rlog, on_followed, s) != SHOAL_OK) {
        atomic_store(&s->is_following, false); /* the next call asks again */
    }
    return atomic_load(&s->has_caught_up);
}

/* Whether only the leader can tell what is to be seen. */
static bool needs_leader(const struct shard *s, const struct shard_fresh *fresh)
{
    if (s->rlog == NULL) { /* damaged, and only read: without other replicas it has all there is */
        return fresh->latest && s->config.group != NULL;
    }
    return fresh->latest || (s->config.group != NULL &&
                             !atomic_load_explicit(&s->has_caught_up, memory_order_relaxed));
}

enum shoal_err shard_catch_up(struct shard *s, const struct shard_fresh *fresh,
                              uint64_t deadline_ns, uint64_t *seen, struct errbuf *why)
{
    atomic_fetch_add_explicit(&s->reads, 1, memory_order_relaxed);
    metric_add(s->metrics.reads, 1);
    if (atomic_load_explicit(&s->is_outvoted, memory_order_relaxed)) {
        return err_set(why, SHOAL_ENOTLEADER, "this replica differs from the others");
    }
    if (s->health.lacks_writes) {
        return err_prefix(why, health_check(&s->health, why), "its last writes cannot be applied");
    }
    bool asks = needs_leader(s, fresh);
    if (!fresh->latest && has_lapsed(s)) {
        const enum rlog_contact contact = contact_of(s);
        if (contact == RLOG_CONTACT_CUT_OFF) { /* No leader will answer, so nobody waits for one. */
            return err_set(why, SHOAL_EUNAVAILABLE,
                           "this replica is cut off from the others, and may lack writes");
        }
        asks = contact != RLOG_CONTACT_NEEDED;
    }
    if (!asks && s->sealed == NULL && shard_applied(s) < fresh->since) {
        const uint64_t wait_ns = least(left_ns(s, deadline_ns), FOLLOW_MS * NS_PER_MS);
        POOL_WAITING();
        current_wait_applied(&s->current, fresh->since, s->config.clock,
                             clock_mono_ns(s->config.clock) + wait_ns);
        asks = shard_applied(s) < fresh->since;
    }
    const enum shoal_err rc = asks ? ask_leader(s, fresh->latest, deadline_ns, why) : SHOAL_OK;
    *seen = shard_applied(s);
    if (rc == SHOAL_OK && fresh->latest && shard_is_closed(s)) {
        return err_set(why, SHOAL_ECONFLICT, "%s", SHARD_CLOSED_TEXT);
    }
    if (rc != SHOAL_OK || *seen >= fresh->since) {
        return rc;
    }
    return err_set(why, SHOAL_ESESSION,
                   "the session has seen write %" PRIu64 " of shard %" PRIu64
                   ", whose last one is %" PRIu64 ": it began with other data",
                   fresh->since, s->config.id, *seen);
}
