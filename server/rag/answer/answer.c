#include "server/rag/answer/answer.h"
#include "limit/money.h"

static const char *const step_words[] = { "understand", "files",  "retrieve", "compute",
                                          "points",     "read",   "hop",      "entail",
                                          "write",      "verify", NULL };
static const struct json_type step_type = { JSON_WORD_TYPE(step_words) };

/* --- passages --------------------------------------------------------------------------------- */

static const struct json_key passages_keys[] = {
    { JSON_OUT_ARRAY("passages", struct answer, passages.list, passages.len, passage_type) },
    { JSON_OUT_AS("coverage", struct answer, passages.coverage, coverage_type) },
};
static const struct json_type passages_part = { JSON_OBJECT_TYPE(struct answer, passages_keys) };

/* --- citations -------------------------------------------------------------------------------- */

static void write_from_one(struct json_writer *w, const void *index)
{
    json_put_u64(w, *(const size_t *)index + 1);
}

static const struct json_type from_one_type = { .schema = "{\"type\":\"integer\",\"minimum\":1}",
                                                .write = write_from_one };

static const struct json_key sentence_keys[] = {
    { JSON_OUT("text", struct answer_sentence, text) },
    { JSON_OUT_AS("passage", struct answer_sentence, citation, from_one_type) },
    { JSON_OUT("supported", struct answer_sentence, supported) },
    { JSON_OUT("support", struct answer_sentence, support) },
    { JSON_OUT("quote", struct answer_sentence, quote) },
};
static const struct json_type sentence_type = {
    .name = "Sentence", JSON_OBJECT_TYPE(struct answer_sentence, sentence_keys)
};

static const struct json_key citations_keys[] = {
    { JSON_OUT_LIST("citations", struct answer, citations, citations_len, passage_citation_type) },
    { JSON_OUT_ARRAY("sentences", struct answer, sentences, sentences_len, sentence_type) },
    { JSON_OUT("supported", struct answer, supported) },
    { JSON_OUT("unsupported", struct answer, unsupported) },
};
static const struct json_type citations_part = { JSON_OBJECT_TYPE(struct answer, citations_keys) };

/* --- the trace -------------------------------------------------------------------------------- */

static void write_features(struct json_writer *w, const void *value)
{
#define FEATURE_NAME(constant, name) #name,
    static const char *const names[FEATURES_LEN] = { FEATURES(FEATURE_NAME) };
    const float *features = value;
    json_begin_object(w);
    for (size_t i = 0; i < FEATURES_LEN; i++) {
        if (features[i] != 0) {
            json_member_f32(w, names[i], features[i]);
        }
    }
    json_end_object(w);
}

static const struct json_type features_type = {
    .schema = "{\"type\":\"object\",\"additionalProperties\":{\"type\":\"number\"}}",
    .write = write_features
};

static const char *const regression_words[] = { "full",  "reader", "reranker", "multilingual",
                                                "words", "hop",    "yes_no",   "probe",
                                                "final", "write",  "list",     "side",
                                                NULL };
static const struct json_type regression_type = { JSON_WORD_TYPE(regression_words) };

static const struct json_key candidate_keys[] = {
    { JSON_OUT("text", struct trace_candidate, text) },
    { JSON_OUT("document", struct trace_candidate, document) },
    { JSON_OUT("confidence", struct trace_candidate, confidence) },
    { JSON_OUT_AS("regression", struct trace_candidate, regression, regression_type) },
    { JSON_OUT_AS("features", struct trace_candidate, features, features_type) },
};
static const struct json_type candidate_type = { JSON_OBJECT_TYPE(struct trace_candidate,
                                                                  candidate_keys) };

static const struct json_key trace_keys[] = {
    { JSON_OUT_AS("step", struct trace_step, step, step_type) },
    { JSON_OUT("detail", struct trace_step, detail) },
    { JSON_OUT_AS("ms", struct trace_step, took_ns, passages_ms_type) },
    { JSON_OUT_LIST("candidates", struct trace_step, candidates, candidates_len, candidate_type),
      .if_empty = JSON_LEFT_OUT },
};
static const struct json_type trace_type = { .name = "TraceStep",
                                             JSON_OBJECT_TYPE(struct trace_step, trace_keys) };

/* --- the end ---------------------------------------------------------------------------------- */

static const struct json_key evidence_keys[] = {
    { JSON_OUT("sure", struct evidence, confidence) },
    { JSON_OUT("score", struct evidence, score) },
    { JSON_OUT("words", struct evidence, words) },
    { JSON_OUT("words_sure", struct evidence, confidence) },
};
static const struct json_type evidence_type = { .name = "Evidence",
                                                JSON_OBJECT_TYPE(struct evidence, evidence_keys) };

static const struct json_key timings_keys[] = {
    { JSON_OUT_AS(NULL, struct answer, passages, passages_timings_type) },
    { JSON_OUT_AS("prompt_ms", struct answer, prompt_ns, passages_ms_type) },
    { JSON_OUT_AS("first_token_ms", struct answer, first_token_ns, passages_ms_type) },
    { JSON_OUT_AS("generate_ms", struct answer, generation.total_ns, passages_ms_type) },
    { JSON_OUT_AS("total_ms", struct answer, total_ns, passages_ms_type) },
    { JSON_OUT("prompt_tokens", struct answer, generation.prompt_tokens) },
    { JSON_OUT("tokens", struct answer, generation.generated_tokens) },
    { JSON_OUT("tokens_per_second", struct answer, tokens_per_second) },
};
static const struct json_type timings_type = { .name = "AnswerTimings",
                                               JSON_OBJECT_TYPE(struct answer, timings_keys) };

static const char *const verdict_words[] = { "no_answer", "unverified", "conflicting", "verified",
                                             NULL };
static const struct json_type verdict_type = { JSON_WORD_TYPE(verdict_words) };

static const struct json_key done_keys[] = {
    { JSON_OUT("abstained", struct answer, abstained) },
    { JSON_OUT("answer", struct answer, text) },
    { JSON_OUT_AS("verdict", struct answer, verdict, verdict_type) },
    { JSON_OUT("confidence", struct answer, confidence) },
    { JSON_OUT_AS("step", struct answer, step, step_type) },
    { JSON_OUT("understood", struct answer, understood), .if_empty = JSON_LEFT_OUT },
    { JSON_OUT_POINTER("nearest", struct answer, nearest, passage_citation_type),
      .if_empty = JSON_LEFT_OUT },
    { JSON_OUT_ARRAY("notes", struct answer, notes, notes_len, json_slice_type) },
    { JSON_OUT_AS("evidence", struct answer, evidence, evidence_type) },
    { JSON_OUT("finish", struct answer, finish) },
    { JSON_OUT("generated", struct answer, is_generated) },
    { JSON_OUT("model", struct answer, generation.model), .if_empty = JSON_LEFT_OUT },
    { JSON_OUT("place", struct answer, generation.place), .if_empty = JSON_LEFT_OUT },
    { JSON_OUT_AS("cost", struct answer, cost, money_type), .if_empty = JSON_LEFT_OUT },
    { JSON_OUT_BY("timings", timings_type) },
    { JSON_OUT_ARRAY("trace", struct answer, trace, trace_len, trace_type),
      .if_empty = JSON_LEFT_OUT },
};
static const struct json_type done_part = { JSON_OBJECT_TYPE(struct answer, done_keys) };

/* --- the whole answer and its events ---------------------------------------------------------- */

static const struct json_key answer_keys[] = {
    { JSON_OUT_BY(NULL, passages_part) },
    { JSON_OUT_BY(NULL, citations_part) },
    { JSON_OUT_BY(NULL, done_part) },
};
const struct json_type answer_type = { .name = "Answer",
                                       JSON_OBJECT_TYPE(struct answer, answer_keys) };

static const struct json_key token_keys[] = { { JSON_OUT("text", struct answer_event, token) } };
static const struct json_type token_type = { JSON_OBJECT_TYPE(struct answer_event, token_keys) };

static const struct json_key error_keys[] = {
    { JSON_OUT("code", struct answer_event, code) },
    { JSON_OUT("message", struct answer_event, message) },
};
static const struct json_type error_type = { JSON_OBJECT_TYPE(struct answer_event, error_keys) };

static const struct json_key event_variants[] = {
    [ANSWER_PASSAGES] = { JSON_OUT_POINTER("passages", struct answer_event, answer,
                                           passages_part) },
    [ANSWER_TOKEN] = { JSON_OUT_BY("token", token_type) },
    [ANSWER_CITATIONS] = { JSON_OUT_POINTER("citations", struct answer_event, answer,
                                            citations_part) },
    [ANSWER_DONE] = { JSON_OUT_POINTER("done", struct answer_event, answer, done_part) },
    [ANSWER_ERROR] = { JSON_OUT_BY("error", error_type) },
};
const struct json_type answer_event_type = { JSON_VARIANT_TYPE(struct answer_event,
                                                               event_variants) };
