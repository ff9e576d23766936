/* Context: fills a budget of tokens with numbered passages, for a language model to read. The
 * operation `context`, MCP's search and the prompts of answers are all made here.
 *
 *  1. Hits are taken whole, in the order of their rank. One that has no room is passed over.
 *  2. A hit that borders on a passage of its section joins it, so their overlap stands once. A copy
 *     of an earlier hit, under the same title and headings, is dropped.
 *  3. If all have found room, each passage grows to its section, or else to its table, list or
 *     listing, as far as the budget goes.
 *
 * Only a first passage that alone exceeds the budget is cut. Tokens are those of
 * prompt_count_tokens() in the printed text, so the headers count too.
 *
 * Threads: that of the request; blocks. Results lie in ctx->arena. Errors are query_fetch's. */
#ifndef SHOAL_RAG_CONTEXT_CONTEXT_H
#define SHOAL_RAG_CONTEXT_CONTEXT_H

#include "rag/context/piece.h"

/* Without a limit, so many hits come before any section. Later ones seldom have the answer. */
#define CONTEXT_HITS_FIRST 24

struct context_text {
    /* The caller sets these, and zeroes the rest. */
    const struct collection *collection;
    const struct query_context *ctx;
    const struct filter *filter; /* It holds for the neighbours of hits too; NULL: none. */
    struct slice question;       /* A passage that is cut keeps what fits this best. */
    piece_layout_fn *layout;
    struct errbuf *why;

    /* The caller sets these for each message. */
    struct buf *out;     /* New passages are appended to it. */
    uint64_t tokens_max; /* that they may still take */
    size_t left_out;     /* counts what has found no room */

    /* These are the passages of all messages. No chunk is in two of them. */
    struct passages passages;
    struct piece_origin origins[PASSAGES_MAX];
    bool has_cut;

    /* The caller may set this: a JSON array of the fields of the metadata that are printed. */
    struct slice show_metadata;
};

/* Returns the budget that a search is told of, so that it reranks only hits that may lack room. */
struct passages_budget context_budget(uint64_t tokens, struct slice show_metadata);
/* Adds hits, best first. Passages grow after the first `first_len` hits, while all new ones
 * together stay within `wide_tokens`. The later hits get what is left then. */
SHOAL_MUST_CHECK enum shoal_err context_add_hits(struct context_text *c, const struct passage *hits,
                                                 size_t len, size_t first_len,
                                                 uint64_t wide_tokens);
/* Adds one piece, which is cut if it must be. */
SHOAL_MUST_CHECK enum shoal_err context_add_piece(struct context_text *c, const struct piece *p);
/* Returns the number of the passage that has the chunk, or 0. */
size_t context_number_of(const struct context_text *c, const struct point_id *id);

#endif
