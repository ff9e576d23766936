/* Clause: the number and the title that a text begins with, as in "3.1 Fees. The client pays".
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_CLAUSE_H
#define SHOAL_TEXT_CLAUSE_H

#include "base/slice.h"

#define CLAUSE_DEPTH_MAX 5

/* "3.", "3.1", "IV.", "B.", or one of these behind a word: "Article IV", "§ 3", "Annex B". */
struct clause_number {
    struct slice label;
    uint16_t parts[CLAUSE_DEPTH_MAX];
    uint32_t depth;     /* how many parts it has; 0: the text begins with no number */
    uint32_t end, rest; /* behind its full stop, and where the next word begins */
    bool has_stop;
    bool is_letter; /* without a label: "B." */
};

/* A phrase is a title or a short sentence: "Governing law", "Open the lid". */
enum clause_form { CLAUSE_UNTITLED, CLAUSE_PHRASE, CLAUSE_TITLED };

struct clause_title {
    enum clause_form form;
    uint32_t end, rest; /* behind its full stop, and where the clause's text begins */
    bool is_alone;      /* It fills its line. */
};

struct clause_number clause_number(struct slice text);
/* Tells whether the numbers differ only in their last parts. */
bool clause_is_sibling(const struct clause_number *a, const struct clause_number *b);
/* Tells whether `n` extends `outer`, as 3.1 does 3. */
bool clause_is_within(const struct clause_number *n, const struct clause_number *outer);
/* Tells whether the text has a word, as a title has and a formula or a row of numbers has not. */
bool clause_has_word(struct slice text);
/* The text is what follows a number. */
struct clause_title clause_title(struct slice text);

#endif
