/* State: state.mdb, which has everything that was applied to a shard but the vectors of segments.
 *
 *     meta       the schema; applied index and counters; of a shard that was closed, when;
 *                the attachments of points (state_attachments.h)
 *     points     id key -> row number, version, the spaces in which it has a vector
 *     rows       row number (big-endian) -> id, vectors; growing rows only
 *     payloads   row number -> a record: id, version, spaces, JSON text; points that have a payload
 *     segments   segment id (big-endian) -> manifest
 *     dead       segment id, ordinal (both big-endian) -> nothing
 *     recall     segment id, space (both big-endian) -> its recall curve
 *     checked    segment id (big-endian) -> when its file was last read whole
 *     ops        operation id -> its outcome
 *     op_ring    log index (big-endian) -> operation id, to find the oldest ones
 *     fields     path -> payload index (state_fields.h)
 *     postings   number of a payload index, value -> row numbers (postings.h)
 *
 * A point refers to its row number, which stays the same when the row moves to a segment. So
 * sealing and merging only change the list of segments and meta, in one small transaction. Entries
 * that it makes useless (rows below growing_begin, dead rows of removed segments) are removed
 * later, piece by piece (state_trim).
 *
 * LMDB has no checksums. So every value begins with a checksum of itself and its key.
 * SHOAL_ECORRUPT means that a value was damaged, or lies under another key because a page was.
 *
 * A power loss may undo the last commit, but no earlier one. Applied entries are then applied
 * again, since the log is cut only after store_sync. Before the file of a replaced segment is
 * removed, store_sync must be called as well: otherwise the old list of segments could come back.
 *
 * Threads: one writer at a time and any number of readers, as in store.h. Slices belong to the
 * transaction. */
#ifndef SHOAL_SHARD_STATE_H
#define SHOAL_SHARD_STATE_H

#include "base/err.h"
#include "base/point/point_id.h"
#include "shard/field/schema.h"
#include "shard/log/rlog.h"
#include "shard/segment/generation.h"
#include "shard/segment/recall.h"
#include "shard/segment/segment.h"
#include "shard/state/erasure_state.h"
#include "shard/state/op.h"
#include "shard/store/store.h"

/* How many operation ids are remembered. An older operation that is repeated is applied again. */
#define STATE_OPS_MAX 65536u

struct state;

struct state_meta {
    uint64_t applied;
    uint64_t next_row;
    uint64_t growing_begin;
    uint64_t next_segment;
    uint64_t points;
    uint64_t ops;        /* entries of op_ring */
    uint32_t unerased_s; /* since when removed data waits, as erasure_state.h says */
};

struct state_point {
    uint64_t row;
    uint64_t version; /* log index of its last change */
    uint32_t spaces;  /* a bit for each space in which it has a vector */
};

/* The outcome of an operation. */
struct state_outcome {
    uint64_t index;
    struct rlog_result result;
};

struct state_config {
    const char *path;
    size_t map_bytes; /* at first; it grows by itself */
    size_t map_bytes_max;
    const struct clock *clock;     /* as in struct store_config */
    struct store_reserve *reserve; /* likewise */
    bool is_for_earlier; /* A new file gets the last release's format (migrate/old_payloads.h). */
};

/* Opens the file, or creates it with this schema, and reads *meta. The file may have another
 * version of the schema (state_schema_get). SHOAL_ECONFLICT (it belongs to another collection),
 * SHOAL_EUNSUPPORTED (another format), SHOAL_ECORRUPT, and the errors of store_open. */
SHOAL_MUST_CHECK enum shoal_err state_open(const struct state_config *config,
                                           const struct schema *schema, struct state_meta *meta,
                                           struct state **out, struct errbuf *why);
void state_close(struct state *s); /* NULL is fine */
struct store *state_store(struct state *s);

enum shoal_err state_meta_get(const struct state *s, struct store_txn *txn, struct state_meta *out,
                              struct errbuf *why);
enum shoal_err state_meta_put(const struct state *s, struct store_txn *txn,
                              const struct state_meta *m, struct errbuf *why);

enum shoal_err state_schema_get(const struct state *s, struct store_txn *txn, struct schema *out,
                                struct errbuf *why);
enum shoal_err state_schema_put(const struct state *s, struct store_txn *txn,
                                const struct schema *schema, struct errbuf *why);

/* Zeros when this shard was never closed: one that was made from its snapshot was not. */
enum shoal_err state_closing_get(const struct state *s, struct store_txn *txn, uint64_t shard,
                                 struct closing *out, struct errbuf *why);
enum shoal_err state_closing_put(const struct state *s, struct store_txn *txn, uint64_t shard,
                                 const struct closing *c, struct errbuf *why);

/* --- points and payloads ---------------------------------------------------------------------- */

struct state_seen {
    struct point_id id;
    struct state_point point;
    struct slice payload; /* empty: none, or not asked for */
};

/* SHOAL_ENOTFOUND (without touching `why`), SHOAL_ECORRUPT. */
enum shoal_err state_point_get(const struct state *s, struct store_txn *txn,
                               const struct point_id *id, struct state_point *out,
                               struct errbuf *why);
/* Writes a point with its payload, which must not be a slice of the transaction. An empty object
 * is no payload. `row_before` is the row that the point has had, or 0 for a new point. The
 * transaction calls state_meta_put afterwards. */
enum shoal_err state_point_put(const struct state *s, struct store_txn *txn,
                               const struct state_seen *now, uint64_t row_before,
                               struct errbuf *why);
/* Deletes its payload too. SHOAL_ENOTFOUND. */
enum shoal_err state_point_delete(const struct state *s, struct store_txn *txn,
                                  const struct point_id *id, uint64_t row, struct errbuf *why);

/* These three give an empty slice when there is no payload. This one is for a point whose row is
 * known in this transaction. */
enum shoal_err state_payload_of(const struct state *s, struct store_txn *txn,
                                const struct point_id *id, uint64_t row, struct slice *out,
                                struct errbuf *why);
/* For a row of the generation that agrees with the transaction. */
enum shoal_err state_payload_at(const struct state *s, struct store_txn *txn,
                                const struct generation *g, uint64_t row, struct slice *out,
                                struct errbuf *why);
/* For an id alone, which takes a second lookup. */
enum shoal_err state_payload_get(const struct state *s, struct store_txn *txn,
                                 const struct point_id *id, struct slice *out, struct errbuf *why);

/* The bytes of the pages and files that payloads and attachments fill, and the number of payloads.
 * SHOAL_EIO. */
enum shoal_err state_payload_bytes(const struct state *s, struct store_txn *txn, uint64_t *out);
enum shoal_err state_payload_count(const struct state *s, struct store_txn *txn, uint64_t *out);

/* Calls `each` with the points that have a payload, in the order in which these are stored. */
typedef enum shoal_err state_seen_fn(void *arg, const struct state_seen *seen, struct errbuf *why);
enum shoal_err state_payloads_each(const struct state *s, struct store_txn *txn,
                                   state_seen_fn *each, void *arg, struct errbuf *why);

/* Points that are looked up together, which takes a fraction of the time. */
#define STATE_BATCH_MAX 16
struct state_batch {
    size_t len;
    struct state_seen seen[STATE_BATCH_MAX];
    bool found[STATE_BATCH_MAX];
};

/* Finds the points that have these b->len rows, by their records. It does not find a point without
 * a payload, and leaves its entry as it is. Row 0 is none. SHOAL_ECORRUPT, SHOAL_EIO. */
enum shoal_err state_batch_records(const struct state *s, struct store_txn *txn,
                                   const uint64_t *rows, struct state_batch *b, struct errbuf *why);
/* Looks up the ids of the entries that are not found yet. SHOAL_ECORRUPT, SHOAL_EIO. */
enum shoal_err state_batch_get(const struct state *s, struct store_txn *txn, struct state_batch *b,
                               bool payloads, struct errbuf *why);

/* How far a walk has announced its points (state_announce.h). Zeroed at first. */
struct state_window {
    size_t next; /* The walk's owner may set how many points it expects. */
    size_t left;
};

/* Goes through the points in the order of their ids, with or without payloads. Nothing may be
 * written meanwhile. */
struct state_walk {
    const struct state *state;
    struct store_txn *txn;
    struct store_cursor *points;
    bool payloads, begun, is_over;
    struct slice from;
    uint8_t from_key[POINT_ID_KEY_MAX];
    /* With payloads: the next points, and their records as they are stored. */
    struct state_window window;
    size_t at, len;
    struct state_seen ahead[STATE_BATCH_MAX];
    struct slice records[STATE_BATCH_MAX];
};

enum shoal_err state_walk_begin(struct state_walk *w, const struct state *s, struct store_txn *txn,
                                const struct point_id *from, bool payloads, struct errbuf *why);
/* SHOAL_ENOTFOUND at the end (without touching `why`). */
enum shoal_err state_walk_next(struct state_walk *w, struct state_seen *out, struct errbuf *why);
void state_walk_end(struct state_walk *w); /* before the transaction ends; once begun or not */

/* --- growing rows ----------------------------------------------------------------------------- */

/* Row numbers must ascend. Vectors are packed as the schema says, here and below. */
enum shoal_err state_row_append(const struct state *s, struct store_txn *txn,
                                const struct schema *schema, uint64_t row,
                                const struct point_id *id, const struct vectors *vectors,
                                struct errbuf *why);
enum shoal_err state_row_delete(const struct state *s, struct store_txn *txn, uint64_t row,
                                struct errbuf *why);
/* Calls `each` with the rows from `from` on, ascending, without vectors of removed spaces.
 * `vectors` are valid during the call. SHOAL_ENOMEM. */
typedef enum shoal_err state_row_fn(void *arg, uint64_t row, const struct point_id *id,
                                    const struct vectors *vectors, struct errbuf *why);
enum shoal_err state_rows_each(const struct state *s, struct store_txn *txn,
                               const struct schema *schema, uint64_t from, state_row_fn *each,
                               void *arg, struct errbuf *why);

/* --- segments --------------------------------------------------------------------------------- */

enum shoal_err state_segment_put(const struct state *s, struct store_txn *txn,
                                 const struct segment_manifest *m, struct errbuf *why);
/* With its recall and when it was checked. SHOAL_ENOTFOUND. */
enum shoal_err state_segment_delete(const struct state *s, struct store_txn *txn, uint64_t id,
                                    struct errbuf *why);
/* Ascending by id. */
typedef enum shoal_err state_segment_fn(void *arg, const struct segment_manifest *m,
                                        struct errbuf *why);
enum shoal_err state_segments_each(const struct state *s, struct store_txn *txn,
                                   state_segment_fn *each, void *arg, struct errbuf *why);

enum shoal_err state_dead_put(const struct state *s, struct store_txn *txn, uint64_t segment,
                              uint32_t ordinal, struct errbuf *why);
typedef enum shoal_err state_dead_fn(void *arg, uint32_t ordinal, struct errbuf *why);
enum shoal_err state_dead_each(const struct state *s, struct store_txn *txn, uint64_t segment,
                               state_dead_fn *each, void *arg, struct errbuf *why);

/* The measured recall of a segment's index; zeros when there is none. */
enum shoal_err state_recall_get(const struct state *s, struct store_txn *txn, uint64_t segment,
                                uint32_t space, struct recall_curve *out, struct errbuf *why);
enum shoal_err state_recall_put(const struct state *s, struct store_txn *txn, uint64_t segment,
                                uint32_t space, const struct recall_curve *c, struct errbuf *why);

/* When all of a segment's file was last read and found intact, in ms since 1970. 0: it is damaged;
 * 1: it was never read. For a segment that is not listed nothing is stored. */
enum shoal_err state_checked_get(const struct state *s, struct store_txn *txn, uint64_t segment,
                                 uint64_t *ms, struct errbuf *why);
enum shoal_err state_checked_put(const struct state *s, struct store_txn *txn, uint64_t segment,
                                 uint64_t ms, struct errbuf *why);

/* A store_entry_fn that checks an entry; `errbuf` gets the first damaged one. This finds keys with
 * a flipped bit, which a lookup would only miss. */
void state_entry_check(void *errbuf, const char *table, struct slice key, struct slice value);

/* Removes useless entries, in transactions of a few thousand. Everything else may go on meanwhile.
 */
SHOAL_MUST_CHECK enum shoal_err state_trim(struct state *s, struct errbuf *why);

/* --- operations ------------------------------------------------------------------------------- */

/* SHOAL_ENOTFOUND when the operation was never applied, or is no longer remembered. */
enum shoal_err state_op_get(const struct state *s, struct store_txn *txn,
                            const uint8_t id[OP_ID_LEN], struct state_outcome *out,
                            struct errbuf *why);
/* Stores the outcome, and removes the oldest one beyond STATE_OPS_MAX. Changes meta->ops. */
enum shoal_err state_op_put(const struct state *s, struct store_txn *txn, struct state_meta *meta,
                            const uint8_t id[OP_ID_LEN], const struct state_outcome *outcome,
                            struct errbuf *why);

/* Operations that one shard has applied, as a list that another one can take over: who repeats one
 * of them there is answered as before. */
#define STATE_KNOWN_MAX 8192u /* of a list */
/* Where the next list begins; zeros: with the oldest. */
struct state_known_at {
    uint8_t key[24];
    size_t len;
};
/* Appends those up to the log entry `through`; nothing: there are no others. */
enum shoal_err state_known_print(const struct state *s, struct store_txn *txn, uint64_t through,
                                 struct state_known_at *at, struct buf *out, struct errbuf *why);
bool state_known_fits(struct slice list);
/* The list fits; `index` is of the log entry that has it. */
enum shoal_err state_known_put(const struct state *s, struct store_txn *txn,
                               struct state_meta *meta, uint64_t index, struct slice list,
                               struct errbuf *why);

#endif
