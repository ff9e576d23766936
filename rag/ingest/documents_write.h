/* Documents write: the guarded writes that replace and delete the points of documents.
 *
 * A *unit* is a document, or one part of a large one: a head and the points that it names. All
 * points of a unit have the slot of its head, so one shard has them, however it is split. Each
 * write is guarded by the version of the head that it was planned from. If another request came
 * first, the write returns SHOAL_EEXISTS, and documents_retry plans it again.
 *
 * An op cannot both add and delete points. So the op that adds the new points also *blanks* the old
 * ones: it leaves them with nothing but their readers. A second op deletes them.
 *
 * Private to documents*.c. Threads: as the request. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_WRITE_H
#define SHOAL_RAG_INGEST_DOCUMENTS_WRITE_H

#include "rag/ingest/documents_head.h"
#include "rag/ingest/documents_store.h"

/* The estimated bytes of one op. The rest of an entry of the log is for blanks and escapes. */
#define DOCUMENTS_OP_BYTES_MAX (24u << 20)

/* Changes some documents of a batch. */
struct documents_writer {
    const struct documents_batch *batch;
    const struct collection *collection; /* has one group of shards */
    struct query_context ctx;            /* reads the latest state, into `scratch` */
    struct arena scratch;                /* of one try */
    uint8_t op_id[OP_ID_LEN];            /* of the first write; a repeated request has the same */
    char revision[2 * OP_ID_LEN + 1];    /* the same as text: marks the heads that are unfinished */
    uint64_t refused_guards;             /* hash of the guards that failed last */
    unsigned refusals;                   /* of those same guards */
};

/* One unit as it was read in this try. */
struct document_unit {
    struct slice id;                /* of the document; the caller sets it if it needs it */
    const struct document_in *next; /* the version to store; NULL: the unit is deleted */
    struct documents_head head;
    struct slice readers;              /* of the next version, as in struct documents_head */
    struct document_metadata metadata; /* of the next version */
    struct shard_guard guard;
    struct point_id *old; /* the points that go, except the head */
    size_t old_len;
};

void documents_writer_init(struct documents_writer *w, const struct documents_batch *b,
                           const struct collection *c, const uint8_t op_id[OP_ID_LEN]);
void documents_writer_release(struct documents_writer *w);

/* Calls `attempt` with empty scratch memory until it returns something else than SHOAL_EEXISTS.
 * SHOAL_ETIMEOUT; SHOAL_ECONFLICT: a point that the caller cannot see has the id of a head. */
typedef enum shoal_err documents_attempt_fn(struct documents_writer *w, void *arg,
                                            struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err documents_retry(struct documents_writer *w,
                                                documents_attempt_fn *attempt, void *arg,
                                                struct errbuf *why);

/* Reads the latest state of the heads, into the scratch memory. */
SHOAL_MUST_CHECK enum shoal_err documents_read_heads(struct documents_writer *w,
                                                     const struct slice *keys, size_t len,
                                                     struct documents_head *out,
                                                     struct errbuf *why);
/* Finds the guard and the old points. Their vectors go to the batch's cache. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err documents_plan(struct documents_writer *w,
                                               const struct document_in *next,
                                               const struct documents_head *head,
                                               struct document_unit *out);
/* Returns the readers that the version `d` gets in the place of that with this head. */
struct slice documents_next_readers(const struct document_in *d, const struct documents_head *head);
/* Makes the payload that has only these readers; it is empty without any. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err documents_blank(struct slice readers, struct arena *arena,
                                                struct slice *out);
/* Whether this writer has begun to change the head, and no later version has replaced it. */
bool documents_is_unfinished(const struct documents_writer *w, const struct documents_head *head);
/* The estimated bytes of a version in an op. */
size_t documents_bytes(const struct documents_batch *b, const struct document_in *d);

/* Stores the next versions by one op, which has the writer's id. *is_done false: some heads are
 * unfinished. They name what is left of the old versions, until documents_finish. */
SHOAL_MUST_CHECK enum shoal_err documents_begin(struct documents_writer *w,
                                                const struct document_unit *units, size_t len,
                                                bool *is_done, struct errbuf *why);
/* Deletes the units by one op. Those that need several ops are only marked as unfinished. */
SHOAL_MUST_CHECK enum shoal_err documents_begin_delete(struct documents_writer *w,
                                                       const struct document_unit *units,
                                                       size_t len, bool *is_done,
                                                       struct errbuf *why);
/* Deletes the old points, and then completes or deletes the heads. The units are all stored or all
 * deleted. The caller has deleted the parts that go. */
SHOAL_MUST_CHECK enum shoal_err documents_finish(struct documents_writer *w,
                                                 const struct document_unit *units, size_t len,
                                                 struct errbuf *why);

/* Deletes the parts from `first` on of the document with this head, while the head stays. */
SHOAL_MUST_CHECK enum shoal_err documents_delete_parts(struct documents_writer *w, struct slice id,
                                                       const struct documents_head *head,
                                                       uint32_t first, uint32_t end,
                                                       struct errbuf *why);
/* Changes members of a head that is there; null takes one away. */
SHOAL_MUST_CHECK enum shoal_err documents_set_members(struct documents_writer *w,
                                                      const struct documents_head *head,
                                                      struct slice json, struct errbuf *why);
/* Changes members of all points of these heads, which are there. */
SHOAL_MUST_CHECK enum shoal_err documents_set_in_units(struct documents_writer *w,
                                                       const struct documents_head *heads,
                                                       size_t len, struct slice json,
                                                       struct errbuf *why);
/* Gives a head that is there these bytes as its attachment. Its version stays. */
SHOAL_MUST_CHECK enum shoal_err documents_attach(struct documents_writer *w,
                                                 const struct documents_head *head,
                                                 struct slice bytes, struct errbuf *why);
/* Writes a blank point with an id that no point has yet. */
SHOAL_MUST_CHECK enum shoal_err documents_reserve(struct documents_writer *w, struct point_id id,
                                                  struct slice readers, struct errbuf *why);

#endif
