/* Documents write: the guarded ops that change the points of documents
 * (docs/internals/records.md).
 *
 * Each op is guarded by the versions of the points that it was planned from. If another request
 * came first, the op returns SHOAL_EEXISTS, and documents_retry plans it again.
 *
 * An op cannot both add and delete points. So the op that adds the new points also *blanks* the old
 * ones: it leaves them without content, and expired.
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
    const struct collection *collection; /* as the caller sees it; one group of shards, to write */
    struct query_context ctx;            /* reads the latest state, into `scratch` */
    struct arena scratch;                /* of one try */
    uint8_t op_id[OP_ID_LEN];            /* a repeated request has the same */
    bool is_upgraded;                    /* All processes hide points and share metadata. */
    bool has_no_backlog;                 /* That was so after its heads had been read. */
    uint64_t refused_guards;             /* hash of the guards that failed last */
    unsigned refusals;                   /* of those same guards */
    const struct collection *unrestricted; /* see documents_unrestricted; NULL: not made yet */
    struct collection *held;               /* the reference behind it; may be NULL */
};

void documents_writer_init(struct documents_writer *w, const struct documents_batch *b,
                           const struct collection *c, const uint8_t op_id[OP_ID_LEN]);
void documents_writer_release(struct documents_writer *w);
SCOPE_VALUE(struct documents_writer, documents_writer_release);

/* SHOAL_ECONFLICT: a point that the caller cannot see has the id of a head. */
enum shoal_err documents_refuse_taken(struct errbuf *why);
/* Calls `attempt` with empty scratch memory until it returns something else than SHOAL_EEXISTS.
 * SHOAL_ETIMEOUT, and the error above. */
typedef enum shoal_err documents_attempt_fn(struct documents_writer *w, void *arg,
                                            struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err documents_retry(struct documents_writer *w,
                                                documents_attempt_fn *attempt, void *arg,
                                                struct errbuf *why);

/* Reads the latest state of the documents' heads, into the context's arena. One that has expired is
 * not there, but has its version and names its points. */
SHOAL_MUST_CHECK enum shoal_err documents_read_heads(struct documents_writer *w,
                                                     const struct slice *ids, size_t len,
                                                     struct documents_head *out,
                                                     struct errbuf *why);
/* Gives all points of the caller's owner, whoever their readers are. A caller who may change a head
 * thereby reaches all points of its document. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err documents_unrestricted(struct documents_writer *w,
                                                       const struct collection **out,
                                                       struct errbuf *why);

struct guarded_op {
    struct op op; /* without an id it gets a random one */
    const struct shard_guard *guards;
    size_t guards_len;
    bool is_unrestricted;
};
/* `out` may be NULL. */
SHOAL_MUST_CHECK enum shoal_err documents_write(struct documents_writer *w, struct guarded_op op,
                                                struct query_written *out, struct errbuf *why);

/* The points of an upsert, in the writer's scratch memory. */
struct upsert_points {
    struct point_id *ids;
    struct slice *payloads;
    struct vectors *vectors;
    uint32_t len;
};
SHOAL_MUST_CHECK enum shoal_err documents_upsert_init(struct documents_writer *w, size_t room,
                                                      struct upsert_points *out);
/* Adds a point without vectors. */
void documents_upsert_add(struct upsert_points *u, struct point_id id, struct slice payload);
/* Gives the last point the vectors of this chunk. */
void documents_upsert_embed(const struct documents_writer *w, struct upsert_points *u,
                            const struct document_in *d, size_t chunk);
struct op documents_upsert_op(const struct documents_writer *w, const struct upsert_points *u);

/* Deletes the blanks among the points of an upsert that is written. The job that deletes expired
 * points does so otherwise, so a failure is only logged. */
void documents_drop_blanks(struct documents_writer *w, const struct upsert_points *u,
                           const struct query_written *written);

/* Changes members of a head that is there; null takes one away. */
SHOAL_MUST_CHECK enum shoal_err documents_set_members(struct documents_writer *w,
                                                      const struct documents_head *head,
                                                      struct slice json, struct errbuf *why);
/* Gives a head that is there these bytes as its attachment. Its version stays. */
SHOAL_MUST_CHECK enum shoal_err documents_attach(struct documents_writer *w,
                                                 const struct documents_head *head,
                                                 struct slice bytes, struct errbuf *why);

static inline struct shard_guard documents_guard(const struct documents_head *head)
{
    return (struct shard_guard){ .id = head->id, .version = head->version };
}

#endif
