/* Lexicon: the words with which people ask about tables and files, in each language that the
 * planner knows. A new language is a column in the tables of lexicon.c.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_COMPUTE_LEXICON_H
#define SHOAL_RAG_COMPUTE_LEXICON_H

#include "rag/compute/token.h"

enum lexicon_language { IN_ENGLISH, IN_GERMAN, IN_FRENCH, IN_SPANISH, LEXICON_LANGUAGES };

enum word_role {
    ROLE_CONTENT, /* The lexicon does not have the word. */

    /* Words that join others. They match no cell. */
    ROLE_STOP,
    ROLE_AND,
    ROLE_TO,
    ROLE_BETWEEN,
    ROLE_EACH,
    ROLE_WHICH,
    ROLE_WHAT,
    ROLE_WHEN,
    ROLE_HOW_MANY,
    ROLE_HOW_MUCH,

    /* Words that may match a cell, but need not. */
    ROLE_LIGHT,
    ROLE_MONEY,
    ROLE_YEAR,
    ROLE_MONTH,
    ROLE_ROW,
    ROLE_PARTS, /* as in "the components of" */
    ROLE_FILE,
    ROLE_RESPECTIVELY,
    ROLE_THOUSAND,
    ROLE_MILLION,
    ROLE_BILLION,

    /* Operators: a query that neither uses one nor finds it in a label answers something else. */
    ROLE_PROSE, /* It asks for a reason, a manner or a meaning. */
    ROLE_NOT,
    ROLE_NUMBER_OF,
    ROLE_SUM,
    ROLE_AVERAGE,
    ROLE_MAX,
    ROLE_MIN,
    ROLE_LATEST,
    ROLE_EARLIEST,
    ROLE_DIFFERENCE,
    ROLE_CHANGE,
    ROLE_PERCENT,
    ROLE_RATIO,
    ROLE_SHARE,
    ROLE_MORE,
    ROLE_LESS,
    ROLE_AT_LEAST,
    ROLE_AT_MOST,
    ROLE_AFTER,
    ROLE_BEFORE,
    ROLE_SINCE,
    ROLE_UNTIL,
    ROLE_NEGATIVE,
    ROLE_YEAR_BEFORE, /* Only a change can use it. */
    ROLE_UNSUPPORTED, /* an operation that the planner does not have */
    WORD_ROLES
};

static inline bool role_joins(enum word_role role)
{
    return role >= ROLE_STOP && role < ROLE_LIGHT;
}

static inline bool role_operates(enum word_role role)
{
    return role >= ROLE_PROSE;
}

static inline bool role_spans_rows(enum word_role role)
{
    return role >= ROLE_SUM;
}

static inline bool role_ranks(enum word_role role)
{
    return role >= ROLE_MAX && role <= ROLE_EARLIEST;
}

static inline bool role_compares(enum word_role role)
{
    return role >= ROLE_MORE && role <= ROLE_AT_MOST;
}

/* Finds the longest phrase that the tokens begin with, and returns how many of them it has. If
 * there is none, that is 0 and *role is ROLE_CONTENT. */
size_t lexicon_match(enum lexicon_language language, const struct word_token *tokens, size_t len,
                     enum word_role *role);
/* Returns whether the token alone is a phrase of this role. */
bool lexicon_has(enum lexicon_language language, enum word_role role,
                 const struct word_token *token);

/* Words that are known by their place, and words that answers are written with. */
enum lexicon_list {
    LIST_YES_NO_OPENERS,
    LIST_YES, /* in a cell */
    LIST_NO,
    LIST_NEGATING_PREFIXES,
    LIST_MENTIONS, /* what files do with a subject */
    LIST_CONTAINS, /* the same, but manuals say it of other files too */
    LIST_OR,
    LIST_WITH,
    LIST_PREDICATES, /* verbs between a whole and what is said of a share of it */
    LIST_RELATIVES,  /* words that open a clause about the noun before them */
    LIST_AGAINST,    /* words before what a number is compared with */
    LIST_WHO,
    LIST_DISTINCT,
    LIST_COLUMN, /* beside the name of one */
    LIST_DAYS,   /* further words for what a column of dates holds */
    LIST_EDITIONS,
    LIST_MEETINGS,     /* words for a meeting and for its record */
    LIST_STORED,       /* what is said of files that are in the collection */
    LIST_ALL_FILES,    /* the further phrases that a question for all files may have */
    LIST_MODALS,       /* small words that ask what may or must be, and not what is */
    LIST_MONEY_NAMES,  /* further words in the name of a column of money */
    LIST_ANY_AMOUNT,   /* words for money that fit every row of a report */
    LIST_QUANTITIES,   /* words in the name of a column that says how many there are of a thing */
    LIST_THINGS,       /* words in the name of a column that says what the thing is */
    LIST_NUMBERS,      /* from two on */
    LIST_BY_PRICE,     /* superlatives that rank by money */
    LIST_BY_QUANTITY,  /* those that rank by how much there is of something */
    LIST_PREPOSITIONS, /* between a participle and its object */
    LIST_PARTICIPLES,  /* the irregular ones that have no role */
    LEXICON_LISTS
};
/* Returns the place of the word in the list, from 1, or 0 if it is not there. */
size_t lexicon_place(enum lexicon_language language, enum lexicon_list list, struct slice word);
/* Returns the number of tokens in the longest phrase of the list that they begin with. */
size_t lexicon_match_list(enum lexicon_language language, enum lexicon_list list,
                          const struct word_token *tokens, size_t len);
/* Returns whether the token looks like a past participle. Only English ones are known. */
bool lexicon_is_participle(enum lexicon_language language, const struct word_token *token);

enum answer_word {
    SAY_COUNT,
    SAY_SUM,
    SAY_AVERAGE,
    SAY_NONE,
    SAY_HIGHEST,
    SAY_LOWEST,
    SAY_VALUES,
    SAY_BY,
    SAY_WHERE,
    SAY_IS,
    SAY_IS_NOT,
    SAY_AND,
    SAY_OR,
    SAY_IN_MONTH,
    SAY_CHANGE,
    SAY_CELLS,
    SAY_VALUE,
    SAY_ROW,
    SAY_ROWS,
    SAY_MORE,
    SAY_POINTS,
    SAY_DOCUMENTS,
    SAY_COVERS,
    ANSWER_WORDS
};
const char *lexicon_say(enum lexicon_language language, enum answer_word word);

#endif
