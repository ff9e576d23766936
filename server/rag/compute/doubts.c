/* A logistic regression. `bench/tables.py fit` prints its weights. */
#include "server/rag/compute/doubts.h"

#include <math.h>
#include <stddef.h>

static const float bias = 3.10f;
static const struct {
    const char *name;
    float weight;
} weights[DOUBTS] = {
    [DOUBT_UNKNOWN_WORD] = { "unknown_word", 3.58f },
    [DOUBT_PROSE_WORD] = { "prose_word", 2.20f },
    [DOUBT_CAPTION_WORD] = { "caption_word", 0.16f },
    [DOUBT_OTHER_CELL] = { "other_cell", 0.82f },
    [DOUBT_MODIFIER] = { "modifier", 1.58f },
    [DOUBT_STRAY_OPERATOR] = { "stray_operator", 1.18f },
    [DOUBT_MISSING_WORDS] = { "missing_words", 3.68f },
    [DOUBT_DISORDER] = { "disorder", 0.89f },
    [DOUBT_RIVAL_LABEL] = { "rival_label", 1.55f },
    [DOUBT_GUESSED_ROW] = { "guessed_row", 1.94f },
    [DOUBT_GUESSED_COLUMN] = { "guessed_column", 1.61f },
    [DOUBT_GUESSED_PERIOD] = { "guessed_period", 2.30f },
    [DOUBT_GUESSED_OPERATION] = { "guessed_operation", 1.24f },
    [DOUBT_NO_AMOUNT_ASKED] = { "no_amount_asked", 3.06f },
    [DOUBT_UNUSED_PERIOD] = { "unused_period", 1.89f },
    [DOUBT_LOST_FILTER] = { "lost_filter", 2.11f },
    [DOUBT_UNLIKE_ROWS] = { "unlike_rows", 1.90f },
    [DOUBT_MORE_ROWS] = { "more_rows", 1.59f },
    [DOUBT_MORE_COLUMNS] = { "more_columns", 0.89f },
    [DOUBT_NO_ROWS] = { "no_rows", 2.21f },
    [DOUBT_SENTENCE] = { "sentence", 2.03f },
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

void doubts_put(const struct doubts *d, struct buf *out)
{
    const char *comma = "";
    for (size_t i = 0; i < DOUBTS; i++) {
        if (d->of[i] > 0) {
            (void)buf_printf(out, "%s%s", comma, weights[i].name);
            comma = ", ";
        }
    }
}
