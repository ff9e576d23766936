/* Calibration of tables: every tuned number that decides how a question is read against a table,
 * and whether the answer is given (compute/). Whether it is verified is not fitted. The values are
 * in calibration_tables.c, and depend on no model. They are of three kinds:
 *
 * - `bench/tables.py fit` fits those of `fitted` to labelled questions, and writes them there.
 * - `bench/tables.py search` tries other values for those of `linking` and `doubt`.
 * - Those of `free_text` and `choice` are chosen by hand. Each group says why.
 *
 * The bounds of the verdicts are those of all answers (calibration.h).
 *
 * Threads: it is constant. */
#ifndef SHOAL_RAG_CALIBRATION_TABLES_H
#define SHOAL_RAG_CALIBRATION_TABLES_H

#include "rag/calibration.h"

/* The reasons to distrust a query. The first four count words of the question that it does not use,
 * the last four tell what came out, and the others how its rows and columns were chosen. */
#define DOUBT_LIST(X)                                                                          \
    X(UNKNOWN_WORD, unknown_word)   /* It is an operator, or nothing near the table has it. */ \
    X(PROSE_WORD, prose_word)       /* Only the prose beside the table has it. */              \
    X(CAPTION_WORD, caption_word)   /* The caption, the title or the head has it. */           \
    X(OTHER_CELL, other_cell)       /* Other rows or columns have it. */                       \
    X(MISSING_WORDS, missing_words) /* the largest share of a label that the question lacks */ \
    X(DISORDER, disorder)           /* The words of a label are apart or mistyped. */          \
    X(RIVAL_LABEL, rival_label)     /* The query leaves out a further row that is named. */    \
    X(GUESSED_ROW, guessed_row)                                                                \
    X(GUESSED_COLUMN, guessed_column)                                                          \
    X(GUESSED_PERIOD, guessed_period)                                                          \
    X(GUESSED_OPERATION, guessed_operation)                                                    \
    X(NO_AMOUNT_ASKED, no_amount_asked) /* The question may ask what a row means. */           \
    X(UNUSED_PERIOD, unused_period)     /* Only the text around the table has it. */           \
    X(LOST_FILTER, lost_filter) /* An unused word may restrict what is summed or counted. */   \
    X(UNLIKE_ROWS, unlike_rows) /* Rows of a report are summed, counted or ranked. */          \
    X(MORE_ROWS, more_rows)     /* than the question names */                                  \
    X(MORE_COLUMNS, more_columns)                                                              \
    X(NO_ROWS, no_rows)                                                                        \
    X(SENTENCE, sentence) /* A sentence beside the table has all words of the question. */

#define DOUBT_CONSTANT(constant, name) DOUBT_##constant,
enum doubt { DOUBT_LIST(DOUBT_CONSTANT) DOUBTS };

struct calibration_tables {
    /* The logit of an answer's confidence is the bias, less each doubt times its weight. */
    struct {
        float bias, weights[DOUBTS];
    } fitted;

    /* These choose the labels that a question names (compute/linking.c). */
    struct {
        float aside_weight;      /* in place of 1, of a word in brackets that people leave out */
        float missing_max;       /* A label is not named if the question lacks this share of it. */
        float topic_missing_min; /* Words of the caption do name a label that lacks no more. */
        /* A link gains 1 for each of its words, less the first times the share that is missing. It
         * loses the second for each word that stands in between or is mistyped. */
        float missing_penalty, disorder_penalty;
        float weak_max; /* A link of so few words, times their share of its label, is no operand. */
    } linking;

    /* A doubt is 1, which is a guess, unless the planner calls it slight or grave. */
    struct {
        float slight, grave;
        /* What a column's name or a record's value lacks counts only by this share, because they
         * are often given in part. */
        float name_share;
        unsigned alike_rows_max; /* Of so many rows with one name, the first may be an operand. */
    } doubt;

    /* A few words of a note may be in a question by chance. No labelled sheet has notes. */
    struct {
        unsigned words_min; /* in lower case, of a cell of free text; a long name has capitals */
        float gain_share;   /* A link to a part of it gains only so much. */
        float doubt;        /* It counts as so much of a guessed row. */
    } free_text;

    /* These choose among tables (compute/compute.c). A labelled question has only one document. */
    struct {
        float linked_missing_max;    /* A table is read whole if a label of it lacks no more. */
        float other_document_factor; /* of the confidence, if the search prefers another document */
        float verified_min; /* of an answer without a guess, which that factor leaves verified */
        float rival_margin; /* Answers whose confidence differs by less are shown side by side. */
    } choice;
};

extern const struct calibration_tables calibration_tables;

/* No regression judges an answer about the files. These return the middle of the confidence of
 * verified answers, and of unverified ones. */
static inline float calibration_verified(void)
{
    return (calibration.fitted.verified_min + 1) / 2;
}

static inline float calibration_unverified(void)
{
    return (calibration.fitted.answer_min + calibration.fitted.verified_min) / 2;
}

#endif
