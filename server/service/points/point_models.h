/* What a request on points may ask of models: texts in the place of vectors, and a reranking of its
 * hits. The fronts decode these, and the module (server/module.h) runs the models.
 *
 * Threads: as call.h. */
#ifndef SHOAL_SERVER_SERVICE_POINTS_POINT_MODELS_H
#define SHOAL_SERVER_SERVICE_POINTS_POINT_MODELS_H

#include "query/plan/plan.h"
#include "server/service/call.h"

#define RERANK_CANDIDATES_MAX 100

/* A text that stands for a dense vector of the call's collection. A front lists these while it
 * decodes a request, and puts their rows into its ops and plans. */
struct text_vector {
    struct slice text;
    struct slice model;
    uint32_t space;
    bool is_image; /* The text is the URL of an image. */
    float *row;    /* has room for the space's dimension */
    struct text_vector *next;
};

/* Returns SHOAL_EBUSY if there are texts and the call may not wait here (call_may_wait). Ask this
 * before anything is counted against the request, or it will be counted twice. */
SHOAL_MUST_CHECK enum shoal_err text_vectors_may_fill(struct call *call,
                                                      const struct text_vector *list);
/* Fills the rows of the list, which may be NULL, and sets call->truncated. It blocks. Errors are
 * those of text_vectors_may_fill and of the module. */
SHOAL_MUST_CHECK enum shoal_err text_vectors_fill(struct call *call,
                                                  const struct text_vector *list);

struct rerank {
    struct slice question; /* If it is empty, nothing is reranked. */
    struct slice field;    /* the path of the text in a payload */
    uint32_t candidates;   /* 1..RERANK_CANDIDATES_MAX; 0: the default */
    uint32_t limit;        /* rerank_plan sets it to the limit that the plan had. */
};

/* Widens the plan, so that it finds the candidates with their payloads. SHOAL_EVALIDATION. */
SHOAL_MUST_CHECK enum shoal_err rerank_plan(struct rerank *by, struct query_plan *plan,
                                            struct errbuf *why);

#endif
