/* The values for reranking, for confidence and for when to abstain. calibration.h says what each
 * decides, and which models it was fitted with. */
#include "server/rag/calibration.h"

const struct calibration calibration = {
    .reranking = {
        .overlap_weight = 0.7f,
        .reranker_weight = 0.2f,
        .margin = 0.15f,
        .relevant_min = 0.5f,
        .snippet_overlap_weight = 0.5f,
        .context_gain_min = 0.02f,
        .other_code_penalty = 6.0f,
        .late_logit = -5.0f,
        .unread_logit = -11.0f,
        .retrieved = { .bias = -7.2f, .cosine = 6.6f, .overlap = 8.0f },
        .reranked = { .bias = -1.07f, .logit = 0.45f },
    },
    .confidence = {
        .passage = { .bias = 0.2f, .relevance = 0.74f, .reader = 0.3f },
        .words = { .bias = -0.27f, .relevance = 0.6f, .reader = 0.27f },
        .enough = 0.8f,
        .with_code = 0.5f,
    },
    .abstain = { .prose_min = 0.37f, .other_min = 0.15f, .overrule_model_min = 0.65f },
    .form = { .sentence_min = 0.28f, .row_min = 0.4f, .rephrase_min = 0.65f },
    .support = {
        .window_share = 0.7f,
        .subject_free = 0.4f,
        .other_subject = 0.5f,
        .min = 0.6f,
        .small_model_min = 0.8f,
    },
    .focus_above_weight = 0.8,
    .document_name_min = 0.75f,
    .summary = {
        .subject_min = 0.25f,
        .first_bonus = 0.15f,
        .section_first_bonus = 0.08f,
        .repeat_penalty = 0.7f,
        .same_section_penalty = 0.1f,
    },
    .comparison = { .likely_min = 0.1f, .begins_bonus = 0.2f, .alone_bonus = 0.2f },
    .list = {
        .whole_min = 0.7f,
        .headings_min = 0.3f,
        .headings_weight = 0.4f,
        .nearest_weight = 0.3f,
        .margin = 0.1f,
        .likely_min = 0.2f,
    },
};
