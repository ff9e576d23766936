#include "shard/upkeep/health.h"

#include "base/log.h"

#include <inttypes.h>
#include <stdio.h>

void health_init(struct health *h, uint64_t shard)
{
    *h = (struct health){ .shard = shard };
    atomic_init(&h->damaged, false);
    atomic_init(&h->corrupt, false);
    mutex_init(&h->lock);
}

void health_release(struct health *h)
{
    mutex_release(&h->lock);
}

/* The flags change under the lock, so whoever sees the shard red finds them set. */
static void report(struct health *h, enum shoal_err rc, const struct errbuf *why, bool is_damage)
{
    log_error("a part of a shard is out of service", LOG_U64("shard", h->shard), LOG_ERR(rc, why));
    mutex_lock(&h->lock);
    if (h->trouble[0] == '\0') {
        (void)snprintf(h->trouble, sizeof(h->trouble), "%s", err_why(why, rc));
    }
    if (rc == SHOAL_ECORRUPT) {
        atomic_store(&h->corrupt, true);
    }
    if (is_damage) {
        atomic_store(&h->damaged, true);
    }
    mutex_unlock(&h->lock);
}

void health_report(struct health *h, enum shoal_err rc, const struct errbuf *why)
{
    report(h, rc, why, false);
}

void health_report_damage(struct health *h, enum shoal_err rc, const struct errbuf *why)
{
    report(h, rc, why, true);
}

bool health_is_red(struct health *h, char text[HEALTH_TEXT_MAX])
{
    mutex_lock(&h->lock);
    const bool is_red = h->trouble[0] != '\0';
    if (is_red && text != NULL) {
        (void)snprintf(text, HEALTH_TEXT_MAX, "%s", h->trouble);
    }
    mutex_unlock(&h->lock);
    return is_red;
}

enum shoal_err health_check(struct health *h, struct errbuf *why)
{
    char text[HEALTH_TEXT_MAX] = "";
    if (h->lost_segments == 0 && !atomic_load_explicit(&h->damaged, memory_order_relaxed)) {
        return SHOAL_OK;
    }
    (void)health_is_red(h, text);
    return err_set(why, SHOAL_ECORRUPT, "shard %" PRIu64 " is read-only: %s", h->shard, text);
}
