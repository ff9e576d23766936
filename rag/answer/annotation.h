/* Annotations: the citations and marks of an answer, as offsets into its text.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_ANSWER_ANNOTATION_H
#define SHOAL_RAG_ANSWER_ANNOTATION_H

#include "rag/answer/answer.h"

struct annotation {
    const char *type;    /* "citation" or "mark" */
    uint64_t start, end; /* of its sentence, in code points */
    uint64_t number;     /* of a citation, from 1; otherwise 0 */
    const char *mark;    /* NULL for a citation */
};

/* Sets the annotations of an answer that has its text, sentences and citations. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err annotations_make(struct answer *a, struct arena *arena);

extern const struct json_type annotation_type;

#endif
