/* View: one moment of a shard, for the files that read it. They know struct shard by name alone.
 *
 *     shard_read.c       points by id: fetch, scroll, count
 *     shard_order.c      points in the order of a field
 *     shard_facet.c      values of a field with their numbers of points
 *     shard_terms.c      how common the indices of sparse vectors are
 *     shard_condition.c  whether a single point matches a filter
 *     filter_rows.c      the rows that a filter lets through
 *     filter_walk.c      the points that a filter lets through, by id
 *     search/            searches
 *
 * Vectors lie in the generation; ids, versions and payloads in state.mdb. A writer changes the two
 * one after the other, so a view takes both at the same applied index. In a thread that answers a
 * read, its generation lacks the hidden points (hiding.h).
 *
 * Threads: a view belongs to one call. While it is open its thread writes nothing (store.h). */
#ifndef SHOAL_SHARD_SHARD_VIEW_H
#define SHOAL_SHARD_SHARD_VIEW_H

#include "base/work.h"
#include "shard/field/field.h"
#include "shard/field/json_path.h"
#include "shard/filter/filter.h"
#include "shard/segment/generation.h"
#include "shard/shard.h"
#include "shard/state/state.h"

struct range_cache;

/* Every public call is between these two, so that closing the shard waits for it. The generation is
 * the caller's until then. */
struct generation *shard__enter(struct shard *s);
void shard__leave(struct shard *s, struct generation *g);
/* The current generation, with a reference for the caller (generation_unref). */
struct generation *shard__pin(struct shard *s);

/* Gives `rc` back. Where it is SHOAL_ECORRUPT, stored data was damaged: a live shard is red from
 * then on. */
enum shoal_err shard__note_damage(struct shard *s, enum shoal_err rc, const struct errbuf *why);
/* As builder_note_search. */
void shard__note_search(struct shard *s);
/* SHOAL_ECORRUPT when vectors of the shard are lost (upkeep/health.h). */
enum shoal_err shard__check_health(struct shard *s, struct errbuf *why);
/* SHOAL_ETIMEOUT when the deadline has passed (0: none), SHOAL_ECANCELED when the shard closes. */
enum shoal_err shard__check_deadline(const struct shard *s, uint64_t deadline_ns,
                                     struct errbuf *why);
/* A work meter (base/work.h) that stops at the deadline (0: none), when the shard closes, and soon
 * after the process begins to stop. The caller ends it with work_end. */
struct shard_work {
    struct work_meter meter;
    const struct shard *shard;
    uint64_t deadline_ns;
};
void shard__work_begin(const struct shard *s, uint64_t deadline_ns, struct shard_work *w);
/* Whether the generations have a row for every point. Not when a segment could not be opened. */
bool shard__has_all_rows(const struct shard *s);
/* Points of the generation and those whose rows it lacks. */
uint64_t shard__points(const struct shard *s, const struct generation *g);

const struct shard_config *shard__config(const struct shard *s);
/* The options of a space that are in force. */
void shard__space_options(struct shard *s, uint32_t space, struct space_options *out);
/* state.mdb, for reads that need no generation of the same applied index. */
struct state *shard__state(struct shard *s);

/* --- sealed shards ---------------------------------------------------------------------------- */

/* What a sealed shard (sealed/sealed.h) does otherwise than a live one. */
struct sealed_calls {
    /* It takes the place of shard_answer, and calls shard__answer. */
    enum shoal_err (*answer)(struct shard *s, struct shard_request *q, struct arena *arena,
                             struct shard_answer *out);
    /* It takes the place of segment_open. */
    enum shoal_err (*open_segment)(const struct shard *s, const struct segment_manifest *m,
                                   struct segment **out, struct errbuf *why);
    void (*stop)(struct shard *s);    /* ends its job when the shard closes */
    void (*release)(struct shard *s); /* when its generations and its state are gone */
};
/* NULL for a live shard. */
const struct sealed_calls *shard__sealed(const struct shard *s);
SHOAL_MUST_CHECK enum shoal_err shard__answer(struct shard *s, struct shard_request *q,
                                              struct arena *arena, struct shard_answer *out);

/* --- live recall ------------------------------------------------------------------------------ */

struct effort_feedback;
struct recall_answer;

const struct effort_feedback *shard__feedback(const struct shard *s);
/* Called after a search that an index answered. Now and then the search is repeated later, by a
 * scan, to measure recall (recall_sampler.h) and, if it gives feedback, to adjust the effort. */
void shard__offer_sample(struct shard *s, const struct recall_answer *answer);

/* --- views ------------------------------------------------------------------------------------ */

/* From so many payloads on, a read takes a long view. */
#define SHARD_LONG_POINTS 100000u
/* A heavier filter may take long over few points, too. */
#define SHARD_LONG_WEIGHT 256u

struct shard_view {
    struct generation *g;
    struct store_txn *txn; /* of `state` */
    const struct state *state;
    struct range_cache *ranges;
};

/* Zeroed on failure. A builder may have published between the two, which moves rows from state.mdb
 * into segments; points, payloads and row numbers stay. SHOAL_ECORRUPT, SHOAL_ENOMEM, SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err shard__view_begin(struct shard *s, struct shard_view *v,
                                                  struct errbuf *why);
/* For a read that takes long: state.mdb can grow beside it. Waits for a commit under way, and then
 * nothing is published in between. */
SHOAL_MUST_CHECK enum shoal_err shard__view_begin_long(struct shard *s, struct shard_view *v,
                                                       struct errbuf *why);
/* For a read of all points that match a filter (NULL: of all). Takes a long view if that means to
 * read many payloads. */
SHOAL_MUST_CHECK enum shoal_err shard__view_begin_filtered(struct shard *s, const struct filter *f,
                                                           struct shard_view *v,
                                                           struct errbuf *why);
void shard__view_end(struct shard_view *v); /* a zeroed one is fine */

/* The payload index at a path, in the arena. SHOAL_ENOTFOUND without touching `why`; SHOAL_EPARSE
 * when it is no path; SHOAL_EUNAVAILABLE when it is not filled, if the view has a generation. */
enum shoal_err shard__field(const struct shard_view *v, struct slice path, struct arena *arena,
                            struct field *out, struct errbuf *why);

/* --- filters (shard_condition.c) -------------------------------------------------------------- */

/* Whether a point with this stored payload (may be empty) matches. SHOAL_ECORRUPT when the payload
 * is no JSON object. */
enum shoal_err shard__matches(const struct filter_bound *f, const struct filter_point *point,
                              struct slice payload, bool *out, struct errbuf *why);

/* A filter for single points. */
struct shard_test {
    const struct state *state;
    const struct schema *schema;
    struct store_txn *txn;
    const struct filter *filter; /* NULL: all match */
    struct slice payload;        /* of the point that is asked, if the caller has it; else empty */
    /* Set when the first point is asked. */
    struct arena arena;
    struct filter_bound bound;
};

/* Whether a stored point matches. */
enum shoal_err shard__is_met(struct shard_test *t, const struct point_id *id,
                             const struct state_point *p, bool *out, struct errbuf *why);
void shard__test_end(struct shard_test *t); /* whatever happened */
SCOPE_VALUE(struct shard_test, shard__test_end);

/* Which points of a write count, by its mode and its filter: one truth value for each point, in the
 * arena, or NULL when all count. Asked in the transaction that applies the write, before its first
 * change. SHOAL_ECORRUPT, SHOAL_ENOMEM, SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err shard__conditions(const struct state *state,
                                                  const struct schema *schema,
                                                  struct store_txn *txn, const struct op *op,
                                                  struct arena *arena, const bool **out,
                                                  struct errbuf *why);

/* --- records (shard_read.c) ------------------------------------------------------------------- */

/* A view, and what a record is to have. */
struct shard_reading {
    struct shard *s;
    struct shard_view view;
    struct shard_fetch what;
    const struct json_path *path; /* what.path; NULL: the whole payload */
    struct arena *arena;
    /* The records whose vectors lie in a store, and their rows. Both are in the arena. */
    struct shard_record **waiting;
    uint64_t *waiting_rows;
    size_t waiting_len, waiting_cap, waiting_rows_cap;
};

/* Completes the records of shard__fetch_one with the vectors that lie in a store, all together. */
enum shoal_err shard__fetch_waiting(struct shard_reading *r, struct errbuf *why);
/* Reads one point; out->found says whether it is there. */
enum shoal_err shard__fetch_one(struct shard_reading *r, const struct point_id *id,
                                struct shard_record *out, struct errbuf *why);

/* As shard_count, between shard__enter and shard__leave. */
enum shoal_err shard__count(struct shard *s, const struct filter *filter, uint64_t *out,
                            struct errbuf *why);

/* Calls `found` with the values that a row's payload has at the path; NULL: with all of it. */
enum shoal_err shard__view_values(const struct shard_view *v, uint64_t row,
                                  const struct json_path *path, json_path_found *found, void *arg,
                                  struct errbuf *why);

#endif
