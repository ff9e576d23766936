/* Compute: answers that are looked up or calculated in a table, and not read from prose.
 *
 * The question becomes a typed query on one of the tables that the passages show. It runs over all
 * rows, also those in chunks and files that the search has not found (table_choice.h).
 *
 * Threads: any; blocks. Results lie in ctx->arena. */
#ifndef SHOAL_RAG_COMPUTE_COMPUTE_H
#define SHOAL_RAG_COMPUTE_COMPUTE_H

#include "base/err.h"
#include "models/routing/model_router.h"
#include "query/query.h"
#include "rag/compute/cited_cells.h"
#include "rag/earlier.h"
#include "rag/retrieve/provenance.h"
#include "rag/tables/table_list.h"
#include "server/gateway/gateway.h"

struct compute_request {
    struct gateway *gateway;
    const struct collection *collection;
    const struct query_context *ctx;
    const struct filter *filter; /* NULL: none */
    struct slice question;
    struct earlier_questions earlier;
    struct provenance *provenance; /* It gets the documents that a result has drawn on. */
};

#define COMPUTED_SENTENCES_MAX 64 /* Further ones are in the text alone. */

/* A line of the answer that cites a passage, without its dash and its [n]. */
struct computed_sentence {
    size_t begin, end;         /* in the answer's text */
    size_t citation;           /* the index in found->list of the first passage that it cites */
    struct slice quote;        /* the rows or the words that it rests on */
    struct cited_tables cells; /* of the whole calculation, in its first sentence */
};

/* A table that the question is about, and for which the planner has no verified answer. */
struct unsolved_table {
    struct table_series series; /* empty: there is none */
    struct slice schema;        /* see rag/tables/sql_schema.h */
    struct slice word;          /* of the question, which the planner has left over; may be empty */
    struct table_basis basis;   /* of a query on the series */
};

struct computation {
    struct slice text;    /* the answer with its calculation, and [n] for the cited passages */
    size_t cited_len;     /* The first so many of found->list are cited. */
    struct slice quote;   /* the rows or cells that were used */
    struct slice query;   /* for the trace */
    struct slice dropped; /* for the trace: the best query and its doubts, if it gives no answer */
    float confidence;     /* 0..1 */
    bool is_conflict;     /* Tables answer equally well, and their results differ. */
    bool needs_calculation; /* No single row of the likeliest table is the answer. */
    struct unsolved_table unsolved;
    struct computed_sentence sentences[COMPUTED_SENTENCES_MAX];
    size_t sentences_len;
};

/* Answers from the tables among `found`, and moves the passages that it cites to the front of that
 * list, adding them if need be. An empty out->text means that no table answers; `found` is then
 * unchanged. Without a table among the passages, it fetches nothing. Errors are those of
 * query_fetch() and metered_chat(). */
SHOAL_MUST_CHECK enum shoal_err compute_answer(const struct compute_request *r,
                                               struct passages *found, struct computation *out,
                                               struct errbuf *why);

#endif
