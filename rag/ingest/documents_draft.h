/* Documents draft: the point that hides those revisions of a document which do not count
 * (docs/internals/records.md). They are staged by the draft's upload, or have lost.
 *
 * Only a document that is being uploaded, or whose losers are not swept yet, has a draft. Every op
 * on hidden points is guarded by it, and has the rights of documents_unrestricted.
 *
 * Private to documents*.c. Threads: as the request. Results lie in the writer's arena. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_DRAFT_H
#define SHOAL_RAG_INGEST_DOCUMENTS_DRAFT_H

#include "rag/ingest/documents_write.h"

struct revision_list {
    struct slice *list;
    size_t len;
    size_t cap; /* as in base/array.h */
};

/* A version that is on its way. */
struct document_upload {
    struct document_in first; /* what part 0 has said of the whole document */
    /* Of each part: a staged revision, or one of the stored version that is kept. Those from
     * `parts` on are not complete, or are left from an earlier upload, and may be taken over. */
    struct revision_list revisions;
    uint32_t parts;
    uint32_t schema;  /* the version for which the vectors were made */
    uint64_t facts;   /* documents_facts_digest of the staged chunks */
    bool lacks_facts; /* Some of them may not have those facts yet. */
    bool has_tables;
};

struct document_draft {
    struct shard_guard guard;
    struct revision_list hidden;
    bool is_open;        /* It has an upload. */
    bool has_had_upload; /* That may have expired, or have vectors of former embedders. */
    struct document_upload upload;
};

/* A document as it was read in one try. */
struct stored_document {
    struct slice id;
    struct documents_head head;
    struct document_draft draft;
    bool is_closed; /* It has a head that the caller may not see. */
};

/* Reads the documents whose ids are set. */
SHOAL_MUST_CHECK enum shoal_err documents_read_stored(struct documents_writer *w,
                                                      struct stored_document *list, size_t len,
                                                      struct errbuf *why);
/* A retry in the background gives way to a version that a client is sending. SHOAL_ECONFLICT. */
SHOAL_MUST_CHECK enum shoal_err draft_check_retry(const struct document_draft *draft,
                                                  const struct document_in *d, struct errbuf *why);

bool revisions_have(struct revision_list revisions, struct slice revision);
/* Makes a new revision. */
void documents_draw_revision(struct gateway *g, char out[DOCUMENTS_DIGEST_LEN + 1]);
/* Returns the revision of a part of the stored version; empty: it has none. */
struct slice documents_revision_of(const struct documents_head *head, size_t part);
/* Makes the condition for the points of these revisions. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err revisions_filter(struct revision_list revisions,
                                                 struct arena *arena, const struct filter **out);

/* Adds a revision to those that the draft hides. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err draft_hide(struct document_draft *draft, struct slice revision,
                                           struct arena *arena);
/* Writes the points and, in the same op, the draft as it is in `s`. `u` has room for that, and the
 * op is guarded by the head too. `op_id` and `out` may be NULL. SHOAL_EUNAVAILABLE during a rolling
 * upgrade. */
SHOAL_MUST_CHECK enum shoal_err draft_write(struct documents_writer *w,
                                            const struct stored_document *s,
                                            struct upsert_points *u, const uint8_t *op_id,
                                            struct query_written *out, struct errbuf *why);
/* SHOAL_EUNAVAILABLE: some node would not hide what is staged. */
SHOAL_MUST_CHECK enum shoal_err draft_check_cluster(struct gateway *g, struct errbuf *why);
/* Deletes the revisions that have lost, and a draft without an upload. The job that deletes expired
 * points does so otherwise, so a failure is only logged. It resets the writer's scratch memory. */
void draft_sweep(struct documents_writer *w, struct slice id);

#endif
