/* Sources: the numbered evidence that a language model reads, and that its answer cites.
 *
 * They are a context (rag/context/context.h) of hits and of the results of tools.
 *
 * Private to the directory. Threads: that of the answer; blocks. Errors are query_fetch's. */
#ifndef SHOAL_RAG_ASK_SOURCES_H
#define SHOAL_RAG_ASK_SOURCES_H

#include "rag/ask/answer_run.h"
#include "rag/context/context.h"
#include "rag/tables/sql.h"

struct sources {
    const struct answer_run *run;
    struct context_text context;
    bool is_doubtful[PASSAGES_MAX]; /* It is the result of a query that nothing has checked. */
    bool has_unconfirmed;           /* The model was given a result from an unconfirmed table. */
    bool has_mixed_units;           /* It was given one that may add up different units. */
};

/* *s must be zeroed. */
void sources_init(struct sources *s, const struct answer_run *run, struct errbuf *why);
/* Adds hits as context_add_hits() does. None waits for another's section. */
SHOAL_MUST_CHECK enum shoal_err sources_add_hits(struct sources *s, const struct passage *hits,
                                                 size_t len, uint64_t wide_tokens);
/* Adds a text that is no run of chunks, as far as it has room. */
SHOAL_MUST_CHECK enum shoal_err sources_add_text(struct sources *s, struct passage p,
                                                 bool is_doubtful);
/* Adds the result of a query. One that reads no table has only the model's own numbers, so it is no
 * evidence, and no source is added. Nor is one without rows. */
SHOAL_MUST_CHECK enum shoal_err sources_add_rows(struct sources *s, const struct sql_result *r,
                                                 struct table_basis basis);
SHOAL_MUST_CHECK enum shoal_err sources_add_result(struct sources *s, const struct tool_call *call,
                                                   const struct tool_result *result);

/* Marks the sources that the answer so far does not rest on, and gives the others their quotes.
 * Returns the number of the last that it rests on. */
size_t sources_mark_cited(struct sources *s);

#endif
