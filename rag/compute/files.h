/* Files: questions about the documents themselves, which the list of documents and grep.h answer.
 *
 * Threads: any; blocks. Results lie in ctx->arena. */
#ifndef SHOAL_RAG_COMPUTE_FILES_H
#define SHOAL_RAG_COMPUTE_FILES_H

#include "rag/compute/compute.h"

/* Answers "which files mention X", "which files do you have" and "how many documents are there". It
 * needs no search before it: `found` may be empty. The result and `found` are as compute_answer()
 * leaves them, and an answer may cite nothing. Any other question costs no read, and leaves
 * out->text empty. Errors are those of query_scroll(). */
SHOAL_MUST_CHECK enum shoal_err files_answer(const struct compute_request *r,
                                             struct passages *found, struct computation *out,
                                             struct errbuf *why);

struct file_choice {
    struct slice document;       /* its id; empty: the question chooses none */
    struct slice question;       /* without the word that chose it, such as "latest" */
    const struct filter *filter; /* the request's filter, narrowed to the document */
    struct slice answer;         /* its date and id, if only that date is asked for; or empty */
    float confidence;            /* of that answer */
};

/* Finds the one document that "the latest minutes" or "the first report" means, by the dates in the
 * paths, titles and metadata of the documents with that word in their path or title. A question
 * without such a phrase costs no read. Errors are those of query_scroll(). */
SHOAL_MUST_CHECK enum shoal_err files_choose(const struct compute_request *r,
                                             struct file_choice *out, struct errbuf *why);

#endif
