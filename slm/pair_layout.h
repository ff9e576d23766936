/* Pair layout: the tokens that a classifier wants around and between two texts. Private to the
 * room.
 *
 *     BERT, DeBERTa             [CLS] first [SEP] second [SEP]
 *     RoBERTa, XLM-RoBERTa      <s> first </s></s> second </s>
 *     a language model          its template "rerank", with {query} and {document}
 *
 * BERT was also trained with one vector added to the tokens up to the first [SEP] and another to
 * those behind it, and is hardly better than chance without that. libllama adds the first to all.
 * So a file of slm/hub/ has each token a second time, with the difference in it.
 *
 * The texts are tokenized by themselves, so they cannot spell a control token.
 *
 * Threads: it is immutable after init. */
#ifndef SHOAL_SLM_PAIR_LAYOUT_H
#define SHOAL_SLM_PAIR_LAYOUT_H

#include "slm/encoder/encoder_pass.h"
#include "slm/token_parts.h"

struct token_run {
    llama_token *list; /* mem_free */
    size_t len;
};

static inline struct token_run token_run_part(struct token_run run, struct token_parts parts,
                                              size_t i)
{
    const struct token_range range = token_parts_at(parts, i);
    return (struct token_run){ range.len > 0 ? run.list + range.begin : NULL, range.len };
}

struct pair_layout {
    const struct model *model;
    struct token_run marks[3]; /* before, between and behind the texts */
    /* White space of a template that becomes one token with a text's first or last word. */
    struct slice before[2];
    struct slice behind[2];
    llama_token second_offset; /* It is added to the tokens behind the second mark. */
    bool has_second_type;      /* Those tokens get the model's second vector of types. */
};

/* The model outlives the layout. The caller releases a zeroed *l after a failure, too. SHOAL_EINVAL
 * the model names no marks; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pair_layout__init(struct pair_layout *l, const struct model *m,
                                                  struct errbuf *why);
void pair_layout__release(struct pair_layout *l);

size_t pair_layout__marks_len(const struct pair_layout *l);
/* Tokenizes the text of place 0 or 1. Errors as model__tokenize's. */
SHOAL_MUST_CHECK enum shoal_err pair_layout__tokenize(const struct pair_layout *l, size_t place,
                                                      struct slice text, struct token_run *out);
/* Makes the pair the batch of the pass, which has room for it. */
void pair_layout__put(const struct pair_layout *l, struct token_run first, struct token_run second,
                      struct encoder_pass *pass);

#endif
