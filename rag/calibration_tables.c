/* The values for answers from tables. calibration_tables.h says what each decides. */
#include "rag/calibration_tables.h"

const struct calibration_tables calibration_tables = {
    .fitted = {
        .bias = 2.97f,
        .weights = {
            [DOUBT_UNKNOWN_WORD] = 3.19f,
            [DOUBT_PROSE_WORD] = 2.18f,
            [DOUBT_CAPTION_WORD] = 0.17f,
            [DOUBT_OTHER_CELL] = 0.67f,
            [DOUBT_MISSING_WORDS] = 3.69f,
            [DOUBT_DISORDER] = 0.58f,
            [DOUBT_RIVAL_LABEL] = 1.68f,
            [DOUBT_GUESSED_ROW] = 2.22f,
            [DOUBT_GUESSED_COLUMN] = 1.58f,
            [DOUBT_GUESSED_PERIOD] = 2.07f,
            [DOUBT_GUESSED_OPERATION] = 1.15f,
            [DOUBT_NO_AMOUNT_ASKED] = 2.67f,
            [DOUBT_UNUSED_PERIOD] = 1.93f,
            [DOUBT_LOST_FILTER] = 2.22f,
            [DOUBT_UNLIKE_ROWS] = 1.57f,
            [DOUBT_MORE_ROWS] = 1.66f,
            [DOUBT_MORE_COLUMNS] = 0.62f,
            [DOUBT_NO_ROWS] = 2.19f,
            [DOUBT_SENTENCE] = 2.00f,
        },
    },
    .linking = {
        .aside_weight = 0.15f,
        .missing_max = 0.76f,
        .topic_missing_min = 0.3f,
        .missing_penalty = 0.7f,
        .disorder_penalty = 0.3f,
        .weak_max = 0.5f,
    },
    .doubt = { .slight = 0.4f, .grave = 3.0f, .name_share = 0.5f, .alike_rows_max = 3 },
    .free_text = { .words_min = 4, .gain_share = 0.25f, .doubt = 0.7f },
    .choice = {
        .linked_missing_max = 0.5f,
        .other_document_factor = 0.9f,
        .verified_min = 0.92f,
        .rival_margin = 0.02f,
    },
};
