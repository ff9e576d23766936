/* Table wording: the result of a query as an answer, with its calculation.
 *
 *     Rent of premises, 2025: 395 (in thousands of euros)
 *     Sum (Amount; Customer: Birch Cafe): 120 + 30 + 65 = 215
 *     Insurance, 2025 → 2026: 64 - 58 = 6 (+10.34%)
 *
 * Names and values are the table's own, and the few other words are in the question's language.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_SERVER_RAG_COMPUTE_TABLE_WORDING_H
#define SHOAL_SERVER_RAG_COMPUTE_TABLE_WORDING_H

#include "base/buf.h"
#include "server/rag/compute/lexicon.h"
#include "server/rag/compute/table_query.h"
#include "server/rag/compute/terms.h"

#define WORDING_SOURCES_MAX (2 * SELECTED_ITEMS_MAX)

/* The text from byte `begin` up to `end` rests on this row. */
struct worded_source {
    size_t begin, end;
    size_t row;
};

struct table_wording {
    struct buf text; /* The caller initialises and releases it. Errors stay in it. */
    struct worded_source sources[WORDING_SOURCES_MAX]; /* in the order of the text */
    size_t sources_len;
};

void table_wording_put(const struct table *t, const struct table_query *q,
                       const struct table_result *r, enum lexicon_language language,
                       struct table_wording *out);
/* Appends a line for each of these words of the question, which says that it was left out. */
void table_wording_put_left_out(const struct question_terms *q, term_set terms, struct buf *out);
/* Appends a line for each of these words of the question that a value of the query has with a
 * typing error, which says how it was read. */
void table_wording_put_mended(const struct table *t, const struct table_query *query,
                              const struct question_terms *q, term_set terms, struct buf *out);
/* Appends the query in a notation like SQL's, for a trace. */
void table_wording_put_query(const struct table *t, const struct table_query *q, struct buf *out);

#endif
