/* A logistic regression. `bench/tables.py fit` prints its weights. */
#include "server/rag/compute/doubts.h"

#include <math.h>
#include <stddef.h>

static const float bias = 3.01f;
static const struct {
    const char *name;
    float weight;
} weights[DOUBTS] = {
    [DOUBT_UNKNOWN_WORD] = { "unknown_word", 3.14f },
    [DOUBT_UNKNOWN_NAME] = { "unknown_name", 1.91f },
    [DOUBT_PROSE_WORD] = { "prose_word", 2.17f },
    [DOUBT_CAPTION_WORD] = { "caption_word", 0.21f },
    [DOUBT_OTHER_CELL] = { "other_cell", 0.83f },
    [DOUBT_MODIFIER] = { "modifier", 1.41f },
    [DOUBT_STRAY_OPERATOR] = { "stray_operator", 1.44f },
    [DOUBT_MISSING_WORDS] = { "missing_words", 3.75f },
    [DOUBT_DISORDER] = { "disorder", 0.79f },
    [DOUBT_RIVAL_LABEL] = { "rival_label", 0.97f },
    [DOUBT_GUESSED_ROW] = { "guessed_row", 1.76f },
    [DOUBT_GUESSED_COLUMN] = { "guessed_column", 1.60f },
    [DOUBT_GUESSED_PERIOD] = { "guessed_period", 2.03f },
    [DOUBT_GUESSED_OPERATION] = { "guessed_operation", 1.64f },
    [DOUBT_NO_AMOUNT_ASKED] = { "no_amount_asked", 2.54f },
    [DOUBT_UNUSED_PERIOD] = { "unused_period", 1.84f },
    [DOUBT_LOST_FILTER] = { "lost_filter", 2.16f },
    [DOUBT_UNLIKE_ROWS] = { "unlike_rows", 1.79f },
    [DOUBT_MORE_ROWS] = { "more_rows", 1.18f },
    [DOUBT_MORE_COLUMNS] = { "more_columns", 0.87f },
    [DOUBT_NO_ROWS] = { "no_rows", 2.20f },
    [DOUBT_SENTENCE] = { "sentence", 1.26f },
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
