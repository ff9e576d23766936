/* A logistic regression. `bench/tables.py fit` prints its weights. */
#include "server/rag/compute/doubts.h"

#include <math.h>
#include <stddef.h>

static const float bias = 3.09f;
static const struct {
    const char *name;
    float weight;
} weights[DOUBTS] = {
    [DOUBT_UNKNOWN_WORD] = { "unknown_word", 3.57f },
    [DOUBT_UNKNOWN_NAME] = { "unknown_name", 1.95f },
    [DOUBT_PROSE_WORD] = { "prose_word", 2.17f },
    [DOUBT_CAPTION_WORD] = { "caption_word", 0.18f },
    [DOUBT_OTHER_CELL] = { "other_cell", 0.81f },
    [DOUBT_MODIFIER] = { "modifier", 1.60f },
    [DOUBT_STRAY_OPERATOR] = { "stray_operator", 1.36f },
    [DOUBT_MISSING_WORDS] = { "missing_words", 3.75f },
    [DOUBT_DISORDER] = { "disorder", 0.87f },
    [DOUBT_RIVAL_LABEL] = { "rival_label", 1.55f },
    [DOUBT_GUESSED_ROW] = { "guessed_row", 2.02f },
    [DOUBT_GUESSED_COLUMN] = { "guessed_column", 1.69f },
    [DOUBT_GUESSED_PERIOD] = { "guessed_period", 2.27f },
    [DOUBT_GUESSED_OPERATION] = { "guessed_operation", 1.23f },
    [DOUBT_NO_AMOUNT_ASKED] = { "no_amount_asked", 3.03f },
    [DOUBT_UNUSED_PERIOD] = { "unused_period", 2.00f },
    [DOUBT_LOST_FILTER] = { "lost_filter", 2.09f },
    [DOUBT_UNLIKE_ROWS] = { "unlike_rows", 1.78f },
    [DOUBT_MORE_ROWS] = { "more_rows", 1.50f },
    [DOUBT_MORE_COLUMNS] = { "more_columns", 0.89f },
    [DOUBT_NO_ROWS] = { "no_rows", 2.21f },
    [DOUBT_SENTENCE] = { "sentence", 2.12f },
};

float doubts_confidence(const struct doubts *d)
{
    float logit = bias;
    for (size_t i = 0; i < DOUBTS; i++) {
        logit -= weights[i].weight * d->of[i];
    }
    return 1 / (1 + expf(-logit));
}

const char *doubt_name(enum doubt doubt)
{
    return weights[doubt].name;
}
