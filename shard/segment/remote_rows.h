/* Remote rows: the rows of a remote dense space that a search may return, and where they lie.
 *
 * A filter goes by ordinal, while entries and vectors lie by position. Rows are *located* by
 * reading their positions, which tells how many each list has. Only the runs with some are then
 * fetched. The rows of a tenant lie side by side, and so become one range.
 *
 * Threads: belongs to one search. Errors as remote_round.h. */
#ifndef SHOAL_SHARD_REMOTE_ROWS_H
#define SHOAL_SHARD_REMOTE_ROWS_H

#include "shard/segment/remote_round.h"
#include "shard/segment/segment_remote.h"

/* No run of remote_rows_next has more rows. */
#define REMOTE_RUN_ROWS 1024U

struct remote_rows {
    const struct segment *segment;
    uint32_t i; /* the place of the space in the manifest */
    const struct segment_space *space;
    const struct remote_space *remote;
    uint32_t len;          /* 0: none counts, and the segment may lack the space */
    uint64_t *by_ordinal;  /* NULL: all rows of the space count */
    uint64_t *by_position; /* NULL: they are not located */
};

/* `filter` goes by ordinal, and may be NULL. The caller releases *out whatever the result. */
SHOAL_MUST_CHECK enum shoal_err remote_rows_init(struct remote_rows *out, const struct segment *s,
                                                 uint32_t space, const struct index_filter *filter);
void remote_rows_release(struct remote_rows *r); /* a zeroed one is fine */
SCOPE_VALUE(struct remote_rows, remote_rows_release);

static inline float remote_rows_share(const struct remote_rows *r)
{
    return (float)r->len / (float)r->space->rows;
}

/* Whether so many others are excluded that locating them is likely to pay. */
static inline bool remote_rows_are_selective(const struct remote_rows *r)
{
    return r->len < r->space->rows - (r->space->rows / 16);
}

/* Adds the runs that locate them. Until the round is fetched, no other call here is made. */
SHOAL_MUST_CHECK enum shoal_err remote_rows_locate(struct remote_rows *r,
                                                   struct remote_round *round, struct errbuf *why);
/* Returns how many lie at the positions begin..end-1. It is an estimate unless they are located. */
float remote_rows_count(const struct remote_rows *r, uint32_t begin, uint32_t end);
/* Finds the next run from *at on and before `end` that has some of them, and moves *at behind it.
 * It sets `first` and `len` of `run`, which has its item_bytes. Returns false if there is none. */
bool remote_rows_next(const struct remote_rows *r, uint32_t *at, uint32_t end,
                      struct remote_run *run);
/* Says whether the row of an ordinal that was fetched counts. SHOAL_ECORRUPT: it is none. */
SHOAL_MUST_CHECK enum shoal_err remote_rows_have(const struct remote_rows *r, uint32_t ordinal,
                                                 bool *out, struct errbuf *why);

#endif
