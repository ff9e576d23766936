/* Table wording: the result of a query as an answer, with its calculation.
 *
 *     Rent of premises, 2025: 395 (in thousands of euros)
 *     Sum of Amount where Customer is Birch Cafe: 120 + 30 + 65 = 215
 *     Change of Insurance, 2025 → 2026: 64 - 58 = 6 (+10.34%)
 *
 * Names and values are the table's own, and the few other words are in the question's language.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_COMPUTE_TABLE_WORDING_H
#define SHOAL_RAG_COMPUTE_TABLE_WORDING_H

#include "base/buf.h"
#include "rag/compute/table_answer.h"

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
/* Appends lines that say why the answer is not verified, if it is not. */
void table_wording_put_notes(const struct table *t, const struct table_answer *a,
                             const struct question_terms *q, struct buf *out);
/* Appends the query in English, for a trace. */
void table_wording_put_query(const struct table *t, const struct table_query *q, struct buf *out);

#endif
