/* Health: what of a shard is out of service, and why.
 *
 * Whatever goes wrong for good makes the shard red, and the first such report is what users are
 * told. Some reports mean more: the vectors of a segment are lost, because its file could not be
 * opened or was found damaged later. Then the shard refuses writes, builds and searches
 * (health_check), since each would treat the lost points as if they had never been there.
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_HEALTH_H
#define SHOAL_SHARD_HEALTH_H

#include "base/err.h"
#include "base/thread.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define HEALTH_TEXT_MAX 256

/* Embedded in its shard. */
struct health {
    uint64_t shard; /* id, for messages */
    /* Set while the shard is opened, and immutable from then on. */
    uint32_t lost_segments; /* could not be opened */
    uint64_t lost_points;   /* have their vectors there */
    bool lacks_writes;      /* The log has some that cannot be applied without those segments. */

    atomic_bool damaged; /* a segment was found damaged since the shard was opened */
    atomic_bool corrupt; /* anything was, also what leaves the rest in service */
    struct mutex lock;
    char trouble[HEALTH_TEXT_MAX]; /* the first report; empty: none. Guarded by `lock` */
};

void health_init(struct health *h, uint64_t shard);
void health_release(struct health *h);

/* Makes the shard red. Logs the reason, and keeps the first one. */
void health_report(struct health *h, enum shoal_err rc, const struct errbuf *why);
/* The same for vectors that are lost from now on. */
void health_report_damage(struct health *h, enum shoal_err rc, const struct errbuf *why);

/* Whether the shard is red. `text` (may be NULL) is then the first reason, else untouched. */
bool health_is_red(struct health *h, char text[HEALTH_TEXT_MAX]);
/* SHOAL_ECORRUPT with the first reason when vectors are lost. */
SHOAL_MUST_CHECK enum shoal_err health_check(struct health *h, struct errbuf *why);

#endif
