/* Piece: one numbered passage of a context (context.h). It is a hit, a run of a document's chunks,
 * or a text such as the result of a tool.
 *
 * A piece is made in a scratch arena, and may be printed and cut there many times. Only one that
 * stays becomes a passage of the result. A model reads a piece as Markdown. That passage has the
 * stored text, so quotes are exact and can be found on their pages.
 *
 * Pure. Threads: any. The only error is SHOAL_ENOMEM. */
#ifndef SHOAL_RAG_CONTEXT_PIECE_H
#define SHOAL_RAG_CONTEXT_PIECE_H

#include "rag/ingest/documents_excerpt.h"
#include "rag/retrieve/passages.h"

struct piece {
    struct passage head;    /* It has the place, and the lines of `context` before the text. */
    struct document blocks; /* of its text */
    struct slice text;      /* It lies in blocks.text. */
    bool is_plain;          /* It is printed as it is. */
    bool is_cut;
    bool is_torn; /* It is cut within a sentence, a row or a line. */

    /* A piece of a run has these. */
    const struct fragment *fragments;
    const struct shard_record *records;
    size_t chunks_len;
};

/* The chunks that a passage is made of. Their texts lie in that of the passage. */
struct piece_origin {
    struct passage *chunks;
    size_t len;
};

/* Appends the piece under head.number. Errors stay in out->failed. */
typedef void piece_layout_fn(const struct piece *p, struct arena *scratch, struct buf *out);
/* This is the form of a prompt. */
piece_layout_fn piece_put;

/* A piece borrows from what it is made of. */
SHOAL_MUST_CHECK enum shoal_err piece_of_hit(const struct passage *hit, struct arena *scratch,
                                             struct piece *out);
/* Takes the chunks [first, end) of the excerpt. `hit` gives the document and the scores. */
SHOAL_MUST_CHECK enum shoal_err piece_of_run(const struct passage *hit, const struct excerpt *e,
                                             size_t first, size_t end, struct arena *scratch,
                                             struct piece *out);
/* Keeps at most `bytes` of the text around `match`, in whole sentences, rows or lines. If not one
 * fits, it keeps the words around `word`. Both lie in the text, or are empty. */
SHOAL_MUST_CHECK enum shoal_err piece_cut(const struct piece *whole, struct slice match,
                                          struct slice word, size_t bytes, struct arena *scratch,
                                          struct piece *out);
/* Makes its passage in the arena. A piece that is cut or plain has no chunks. */
SHOAL_MUST_CHECK enum shoal_err piece_keep(const struct piece *p, const struct collection *c,
                                           struct arena *arena, struct passage *out,
                                           struct piece_origin *origin);
/* Narrows the place of such a passage to its quotes, as spans_narrow() does. */
SHOAL_MUST_CHECK enum shoal_err piece_locate(const struct piece_origin *origin,
                                             struct passage *citation, const struct slice *quotes,
                                             size_t len, struct arena *arena);

#endif
