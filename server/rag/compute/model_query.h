/* Model query: a language model chooses the query on a table where the planner is unsure.
 *
 * The model sees the names of the columns and a few of their values. A JSON schema allows it only
 * these columns and the operations of table_query.h. Each value and number that it names must stand
 * in the table or in the question. It never sees the result.
 *
 * Threads: any; blocks. */
#ifndef SHOAL_SERVER_RAG_COMPUTE_MODEL_QUERY_H
#define SHOAL_SERVER_RAG_COMPUTE_MODEL_QUERY_H

#include "server/rag/compute/compute.h"
#include "server/rag/compute/table_answer.h"

/* Replaces the planner's answer if the model's query is sound. It stays as it is if the question
 * asks for prose or asks records what may be, if the table has only a few rows of words, if there
 * is no model or only a small one, or if the model finds no query. Errors are those of
 * metered_chat(). */
SHOAL_MUST_CHECK enum shoal_err model_query_answer(const struct compute_request *r,
                                                   const struct table *t,
                                                   const struct question_terms *question,
                                                   struct table_answer *answer, struct errbuf *why);

/* Reads the JSON of a model. Returns false if it is no query on this table. Pure. */
bool model_query_read(const struct table *t, const struct question_terms *question,
                      struct json_value json, struct table_query *out);

#endif
