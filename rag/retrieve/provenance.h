/* Provenance: the documents whose content has gone into a result, whether it cites them or not.
 * Whoever keeps the result shows it only to those who may still read them all.
 *
 * It errs on the safe side: without room or memory for a document, it covers all documents.
 *
 * Threads: one at a time. It begins zeroed, and borrows the texts of its passages. */
#ifndef SHOAL_RAG_RETRIEVE_PROVENANCE_H
#define SHOAL_RAG_RETRIEVE_PROVENANCE_H

#include "rag/retrieve/passages.h"

/* Each document that is named costs a request to a shard when it is checked. */
#define PROVENANCE_DOCUMENTS_MAX 1000

struct provenance_entry {
    struct slice document, tenant;
    struct point_id id; /* It stands for a passage without a document. */
    struct provenance_entry *next;
};

struct provenance {
    struct provenance_entry *first;
    size_t len;
    bool covers_all; /* The result may tell of any document that its caller can read. */
};

/* Adds a copy of the entry, unless its document is there already. */
void provenance_add(struct provenance *p, struct provenance_entry entry, struct arena *arena);
void provenance_add_passages(struct provenance *p, const struct passage *list, size_t len,
                             struct arena *arena);
void provenance_merge(struct provenance *p, const struct provenance *more, struct arena *arena);

#endif
