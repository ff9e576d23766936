/* Answer points: what an answer consists of that says several things, each as a passage says it:
 * the main points of a document, the sides of a comparison, the items of a list.
 *
 * Private to the directory. Threads: any. */
#ifndef SHOAL_SERVER_RAG_ANSWER_ANSWER_POINTS_H
#define SHOAL_SERVER_RAG_ANSWER_ANSWER_POINTS_H

#include "base/buf.h"
#include "base/err.h"
#include "query/query.h"
#include "server/gateway/gateway.h"
#include "server/rag/answer/draft.h"
#include "server/rag/question/question.h"
#include "server/rag/retrieve/passages.h"
#include "server/rag/retrieve/ranking.h"

#include <stddef.h>

#define ANSWER_POINTS_MAX 32
_Static_assert(ANSWER_POINTS_MAX <= ANSWER_DRAFT_SENTENCES_MAX, "a draft holds all points");

struct answer_point {
    size_t passage;     /* index in the list of passages; those that are cited stand first in it */
    struct slice about; /* whom or what it tells of; empty: it says so itself */
    struct slice quote; /* of the passage; empty: none says anything about it */
    bool is_heading;    /* Only `about` is said. It is the heading above the quote. */
};

struct answer_points {
    struct slice heading; /* stands above them; empty: none */
    struct answer_point list[ANSWER_POINTS_MAX];
    size_t len;
    size_t cited_len;                /* passages */
    float confidence;                /* that they answer the question */
    bool is_asked;                   /* They stand under a heading that says just what is asked. */
    struct slice note;               /* what makes them less than they seem; empty: nothing */
    struct trace_candidate *weighed; /* what they were chosen from, for the trace */
    size_t weighed_len;
};

/* What the points of a question are looked for in. */
struct answer_search {
    struct gateway *gateway;
    struct model_router *models; /* the view for the collection */
    const struct collection *collection;
    const struct query_context *ctx;
    struct slice text;           /* the question */
    struct question question;    /* what it wants; answer_points_find() sets it */
    const struct filter *filter; /* NULL: none */
};

/* Finds the points of a question that wants more than a fact (server/rag/question/question.h), and
 * puts the passages that they stand in first in *found. No points: it wants a fact, or may want
 * one, or the documents have nothing of the kind; then it is answered as any other. Blocks.
 * Everything lies in ctx->arena. Errors as passages_find's. */
SHOAL_MUST_CHECK enum shoal_err answer_points_find(struct answer_search *s, struct passages *found,
                                                   struct answer_points *out, struct errbuf *why);

/* Each of these does that for one kind of question. Only a list can be verified. */
typedef enum shoal_err answer_points_fn(const struct answer_search *s, struct passages *found,
                                        struct answer_points *out, struct errbuf *why);
answer_points_fn answer_summary, answer_comparison, answer_list, answer_changes;
/* Makes a list of the sentences of `found` that speak of the subject, if there are several. */
answer_points_fn answer_mentions;

/* Has the reranker give each text a logit for the question. Without a reranker all are 0, and
 * *is_read is false. Errors as ranking_score's. */
SHOAL_MUST_CHECK enum shoal_err answer_points_score(const struct answer_search *s,
                                                    const struct ranking_texts *texts,
                                                    float *logits, bool *is_read,
                                                    struct errbuf *why);

/* Joins two texts in the arena. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err answer_join(struct slice a, const char *between, struct slice b,
                                            struct arena *arena, struct slice *out);

/* Adds a point, for which there must be room, and puts its passage among the cited ones. */
struct answer_point *answer_points_add(struct answer_points *p, struct passages *found,
                                       const struct passage *passage, struct slice quote);

/* Appends the answer's text, with the number of its passage behind each point, and what of it is
 * said on which ground: `said` has room for ANSWER_POINTS_MAX. */
SHOAL_MUST_CHECK enum shoal_err answer_points_put(const struct answer_points *p, struct buf *out,
                                                  struct answer_sentence *said, size_t *said_len);

#endif
