/* Index ops: the functions that each kind of index provides to index.c. Private to index/.
 *
 * index.c has checked the arguments: the config is in range, rows in 1..INDEX_ROWS_MAX, k in
 * 1..SEARCH_K_MAX, ef and nprobe within their limits, and a filter allows some rows but not all.
 * Exact searches never get here. With codes, k is the number of rows to rescore, up to
 * INDEX_EF_MAX. / */
#ifndef SHOAL_INDEX_INDEX_OPS_H
#define SHOAL_INDEX_INDEX_OPS_H

#include "index/prior.h"
#include "index/space.h"

/* A prior (prior.h) that was validated, as its kind sees it. */
struct reuse {
    struct index_spill *spill; /* of the build (spill.h); may be NULL */
    const void *state;
    const uint32_t *row_of;
    bool adds_rows; /* The build has rows that the prior lacks. */
    bool is_close;  /* It has none, and lacks so few that what was measured and tuned holds. */
};

struct index_ops {
    const char *name; /* on the wire and in configurations: never rename */
    enum index_kind kind;
    /* As index_build, but it may leave the codes out, and may ignore the spill. On failure *out may
     * be half filled, and the caller releases it. */
    enum shoal_err (*build)(const struct index_config *config, struct index_spill *spill,
                            const float *vectors, size_t rows, const atomic_bool *cancel,
                            struct index_built *out, struct errbuf *why);
    /* As build, from a prior. Leaves out->bytes NULL if that does not suit the rows. May be NULL.
     */
    enum shoal_err (*rebuild)(const struct index_config *config, const struct reuse *from,
                              const float *vectors, size_t rows, const atomic_bool *cancel,
                              struct index_built *out, struct errbuf *why);
    /* As index_open; *state belongs to the caller, who ends it with close. NULL is a valid state
     * for a kind that needs none. */
    enum shoal_err (*open)(const struct index_config *config, const struct index_rows *rows,
                           struct slice bytes, void **state, struct errbuf *why);
    void (*close)(void *state);
    /* Pushes rows that may be among the best to `best`, with their keys from `space`. The k of
     * `best` may be greater than q->k. The query's settings about codes are in `space` already.
     * Safe beside other searches. */
    enum shoal_err (*search)(const void *state, const struct index_space *space,
                             const struct index_query *q, struct shortlist *best,
                             struct errbuf *why);
    /* The rows among which all copies of a row's vector lie (copies.h). NULL if `search` finds all
     * copies of a row that it finds. */
    struct row_range (*home_of)(const void *state, uint32_t row);
    /* Releases what `search` has kept in the space's progress (progress.h). May be NULL. */
    void (*end)(const void *state, void *own);
    enum shoal_err (*validate)(const void *state, const struct index_rows *rows,
                               struct errbuf *why);
    uint64_t (*private_bytes)(const void *state);
};

extern const struct index_ops index__flat;
extern const struct index_ops index__hnsw;
extern const struct index_ops index__ivf;

static inline bool index__canceled(const atomic_bool *cancel)
{
    return cancel != NULL && atomic_load_explicit(cancel, memory_order_relaxed);
}

#endif
