/* Premise: the few sentences and rows of all passages that a claim most likely rests on.
 *
 * The one with most of the claim's rare words and numbers is taken first, and then those that add
 * most of the rest. So its length does not depend on that of the passages.
 *
 * Private to the directory. Pure. Threads: any. */
#ifndef SHOAL_RAG_ANSWER_PREMISE_H
#define SHOAL_RAG_ANSWER_PREMISE_H

#include "rag/answer/arithmetic.h"
#include "rag/retrieve/passages.h"

/* The pieces of the passages, which are read once for a reply. It begins zeroed. */
struct premise_index {
    struct premise_piece *first, *last;
    size_t len, passages_len;
    uint64_t cited; /* by any claim so far. While it is 0, all passages count as cited. */
};

struct premise {
    size_t passage;       /* index of the one that has the best piece */
    struct slice best;    /* that piece */
    struct slice quote;   /* It includes the chosen pieces near it. */
    struct slice text;    /* all chosen pieces under their headings; empty: the claim is too long */
    struct amounts said;  /* of the claim, with the origins of those that are copied */
    struct amounts near;  /* of the chosen pieces */
    bool needs_all;       /* The best piece lacks some of the numbers. */
    bool has_wrong_row;   /* A number seems to be of another row than the one that it names. */
    bool has_unnamed_row; /* A piece is chosen only for its number. */
    bool lacks_name, lacks_code; /* No passage has one of its names, or a number like "2.4.0". */
};

/* Adds the passages that the index does not have yet, and borrows their texts. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err premise_index_extend(struct premise_index *index,
                                                     const struct passage *passages, size_t len,
                                                     struct arena *arena);
/* Bit i of `cited` is set if the claim cites passage i. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err premise_choose(struct premise_index *index, struct slice claim,
                                               struct slice question, uint64_t cited,
                                               struct arena *arena, struct premise *out);

#endif
