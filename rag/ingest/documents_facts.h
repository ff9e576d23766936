/* Documents facts: what the next version of a document takes from the request and from the stored
 * version, and whether the two differ.
 *
 * Private to documents*.c. Threads: pure functions. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_FACTS_H
#define SHOAL_RAG_INGEST_DOCUMENTS_FACTS_H

#include "rag/ingest/documents_write.h"

/* What a record says beside its content. Each text may be empty. */
struct document_facts {
    struct slice readers; /* a JSON list */
    struct document_metadata metadata;
    struct slice chunk_metadata; /* what the other chunks have of them; only of next facts */
    struct slice source, set;
    uint64_t expires_at; /* seconds since 1970; 0: never */
};

struct document_facts documents_facts_of(const struct documents_head *head);
/* Sets those that `d` names, but for the metadata. */
void documents_facts_take(const struct document_in *d, struct document_facts *f);
/* Gives the facts of the version `d` in the place of that with this head. SHOAL_ECONFLICT:
 * `if_version`. SHOAL_ENOTFOUND: there is nothing to update. SHOAL_EVALIDATION: a blank file would
 * replace a text. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err documents_facts_next(const struct documents_writer *w,
                                                     const struct document_in *d,
                                                     const struct documents_head *head,
                                                     struct document_facts *out,
                                                     struct errbuf *why);
/* Returns a digest of the facts that chunks copy. It is never 0. */
uint64_t documents_facts_digest(const struct document_facts *f);

/* Sets d->part_hash, of the chunks as they would be stored, and d->reading_hash, of what the head
 * says of their file. So a change of the chunking is a change. */
void documents_hash(struct document_in *d);
/* Counts the chunks that are still in the backlog: those of the part with this first point, or with
 * NULL all of the owner's. Errors as query_count. */
SHOAL_MUST_CHECK enum shoal_err documents_count_waiting(struct documents_writer *w,
                                                        const struct documents_head *first,
                                                        uint64_t *out, struct errbuf *why);
/* Tells whether the part with this first point has the chunks of `d`, and the vectors that the
 * batch promises. It sets d->chunks_waiting then. Errors as query_count. */
SHOAL_MUST_CHECK enum shoal_err documents_has_part(struct documents_writer *w,
                                                   struct document_in *d,
                                                   const struct documents_head *first, bool *out,
                                                   struct errbuf *why);
/* Returns whether the head has these facts, and says of its file what `d` does. */
bool documents_has_record(const struct document_in *d, const struct document_facts *f,
                          const struct documents_head *head);
/* Prints what a head that is written under `if_version` remembers of its request. */
void documents_print_request(const struct documents_batch *b, char out[DOCUMENTS_DIGEST_LEN + 1]);
/* Returns whether this very request has written the head, in an earlier run. */
bool documents_is_repeat(const struct documents_batch *b, const struct documents_head *head);

#endif
