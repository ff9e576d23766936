/* Expiry: deletes the points whose time has come (base/point/hidden_members.h).
 *
 * The replica that leads does it, by ordinary writes. An expired draft goes last, and only when it
 * hides nothing any more, so that no point is ever uncovered. Times are microseconds since 1970.
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_SHARD_EXPIRY_H
#define SHOAL_SHARD_SHARD_EXPIRY_H

#include "shard/shard.h"

#define EXPIRY_NEVER INT64_MAX

/* The time by which reads leave points out. It never blocks for long. */
struct expiry_clock {
    int64_t (*now_us)(void *arg);
    void *arg; /* outlives the shard */
};

/* Before its first read. Without this the wall time of the shard's own clock counts. */
void shard_set_expiry_clock(struct shard *s, struct expiry_clock clock);

/* Returns a time before which no point expires, at once. It may be too early. */
int64_t shard_expiry_bound(struct shard *s);
/* Returns when the first point expires or has expired, or EXPIRY_NEVER. It reads state.mdb, and
 * returns 0 if that fails. */
int64_t shard_first_expiry(struct shard *s);

/* Deletes what has expired up to `until_us`, and blocks until that is applied. A shard that is
 * being copied as the part of another must not be given. Errors as shard_write. */
SHOAL_MUST_CHECK enum shoal_err shard_expire(struct shard *s, int64_t until_us,
                                             uint64_t deadline_ns, struct errbuf *why);

/* --- inside the shard ------------------------------------------------------------------------- */

/* Deletes those of the points that have expired at `until_us` and are no drafts. */
SHOAL_MUST_CHECK enum shoal_err shard__delete_expired(struct shard *s, const struct point_id *ids,
                                                      size_t len, int64_t until_us,
                                                      uint64_t deadline_ns, struct errbuf *why);
/* Makes the filter for the points that have expired at `until_us`. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err shard__expired_filter(int64_t until_us, struct arena *arena,
                                                      const struct filter **out,
                                                      struct errbuf *why);

#endif
