/* Terms: a question as a row of tokens, each with the role that the lexicon gives it, and the dates
 * that it names.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_COMPUTE_TERMS_H
#define SHOAL_RAG_COMPUTE_TERMS_H

#include "rag/compute/lexicon.h"
#include "rag/earlier.h"
#include "text/date.h"
#include "text/number.h"

#include <stdint.h>

#define TERMS_MAX 64
#define TERMS_DATES_MAX 8
#define TERM_NONE SIZE_MAX

/* A set of the terms of a question, a bit for each. */
typedef uint64_t term_set;

struct term_date {
    struct date date;
    term_set all;  /* its terms */
    term_set year; /* that of its year */
};

struct question_terms {
    struct slice text; /* borrowed */
    enum lexicon_language language;
    struct word_token tokens[TERMS_MAX];
    enum word_role roles[TERMS_MAX];
    term_set phrases[TERMS_MAX]; /* for each term, those that make a phrase with it */
    size_t len;
    struct term_date dates[TERMS_DATES_MAX];
    size_t dates_len;
    bool is_yes_no;
    struct earlier_questions earlier; /* The caller sets them; terms_read() leaves none. */
};

/* Returns false if the question is empty, or has more terms or dates than fit. */
bool terms_read(struct slice question, struct question_terms *out);

/* Returns the terms whose role passes the test. */
term_set terms_where(const struct question_terms *q, bool (*test)(enum word_role));
term_set terms_with(const struct question_terms *q, enum word_role role);
/* Returns the modal verbs that ask what may or must be. Those in "can you" and before the word that
 * asks are only polite. */
term_set terms_modals(const struct question_terms *q);
/* Returns the number that belongs to a term, as in "more than $5" and "5 or more", or TERM_NONE. */
size_t terms_operand(const struct question_terms *q, size_t term);

static inline enum decimal_mark terms_decimal_mark(const struct question_terms *q)
{
    return q->language == IN_ENGLISH ? DECIMAL_POINT : DECIMAL_COMMA;
}

static inline term_set term_bit(size_t i)
{
    return i < TERMS_MAX ? UINT64_C(1) << i : 0;
}

/* The set must not be empty. */
static inline size_t terms_first(term_set s)
{
    return (size_t)__builtin_ctzll(s);
}

static inline size_t terms_last(term_set s)
{
    return TERMS_MAX - 1 - (size_t)__builtin_clzll(s);
}

static inline size_t terms_count(term_set s)
{
    return (size_t)__builtin_popcountll(s);
}

/* Returns the terms that stand behind term a and before term b. */
static inline term_set terms_between(size_t a, size_t b)
{
    return a + 1 >= b ? 0 : (term_bit(b) - 1) & ~(term_bit(a + 1) - 1);
}

#endif
