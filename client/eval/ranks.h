/* Ranks: scores a list of passages by the judgments of their documents. A document has the rank of
 * its first passage among the distinct documents. The figures are those of trec_eval: ndcg_cut with
 * the grade as the gain, and recall, P and recip_rank with each grade above 0 as relevant.
 *
 * Threads: pure functions. */
#ifndef SHOAL_CLIENT_EVAL_RANKS_H
#define SHOAL_CLIENT_EVAL_RANKS_H

#include "base/arena.h"
#include "base/json/json.h"
#include "client/eval/notes.h"

struct eval_judgment {
    struct slice document;
    uint32_t grade;
    bool is_exact; /* Otherwise it also means a document whose path ends with it. */
};

struct eval_judgments {
    struct eval_judgment *list;
    size_t len, cap;
};

/* Keeps the highest grade of each document, and sorts the best first, as eval_rank() needs them. */
void eval_judgments_settle(struct eval_judgments *j, struct eval_tally *repeated);

/* The distinct documents of some passages, in their order. */
struct eval_documents {
    struct slice *list;
    size_t len;
};

/* Reads the member "passages" of a reply, which may be missing. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err eval_documents_of(struct json_value reply, struct arena *arena,
                                                  struct eval_documents *out);

/* All are 0 if no document is relevant. */
struct eval_ranks {
    double ndcg, recall, reciprocal_rank;
    double precision; /* among the documents that were found */
    size_t found, relevant;
};

/* Scores the first `cutoff` documents. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err eval_rank(const struct eval_judgments *j,
                                          struct eval_documents found, size_t cutoff,
                                          struct eval_ranks *out);

#endif
