#include "rag/answer/answer.h"
#include "base/err_json.h"
#include "limit/money.h"
#include "rag/answer/annotation.h"
#include "text/hit_text.h"

bool answer_source_adds(const struct answer *a, const struct passage *source)
{
    if ((a->is_generated && a->sentences_len == 0) ||
        memmem(a->text.data, a->text.len, source->quote.data, source->quote.len) != NULL) {
        return false;
    }
    for (const struct passage *p = a->citations; p < a->citations + a->citations_len; p++) {
        if (!p->is_uncited && point_id_compare(&p->id, &source->id) == 0 &&
            a->verdict == VERDICT_VERIFIED) {
            return false;
        }
    }
    return a->abstained ||
           !hit_text_is_weak((double)source->relevance, (double)a->sources[0].relevance);
}

static const char *const step_words[] = { "understand", "files", "retrieve", "compute",
                                          "points",     "read",  "hop",      "write",
                                          "verify",     "tool",  NULL };
static const struct json_type step_type = { JSON_WORD_TYPE(step_words) };

/* --- passages --------------------------------------------------------------------------------- */

static const struct json_key passages_keys[] = {
    { JSON_FIELD_ARRAY("passages", struct answer, passages.list, passages.len, passage_type),
      .description = "All passages that were found; the cited ones come first." },
    { JSON_FIELD_ARRAY("sources", struct answer, sources, sources_len, passage_type),
      .description = "The three best hits, with or without an answer. The `quote` of each is an "
                     "excerpt of whole blocks around the match." },
    { JSON_FIELD("writing", struct answer, is_writing), .if_empty = JSON_LEFT_OUT,
      .description =
          "A language model is generating the answer, so the stream's text may take time." },
    { JSON_FIELD_AS("coverage", struct answer, passages.coverage, coverage_type) },
    { JSON_FIELD_AS("backlog", struct answer, passages.backlog, backlog_status_type) },
};
static const struct json_type passages_part = { JSON_OBJECT_TYPE(struct answer, passages_keys) };

/* --- citations -------------------------------------------------------------------------------- */

static void write_from_one(struct json_writer *w, const void *index)
{
    json_put_u64(w, *(const size_t *)index + 1);
}

static const struct json_type from_one_type = { .schema = "{\"type\":\"integer\",\"minimum\":1}",
                                                .write = write_from_one };

static const char *const mark_words[] = { "supported", "calculated", "unsupported", "contradicted",
                                          NULL };
static const struct json_type mark_type = { JSON_WORD_TYPE(mark_words) };

static const struct json_key sentence_keys[] = {
    { JSON_FIELD("text", struct answer_sentence, text), .description = "The sentence." },
    { JSON_FIELD_AS("passage", struct answer_sentence, citation, from_one_type),
      .description = "The `number` of the citation that supports it." },
    { JSON_FIELD("supported", struct answer_sentence, supported),
      .description = "Whether its passage supports it and the answer is verified." },
    { JSON_FIELD("support", struct answer_sentence, support),
      .description = "The confidence that the passage supports it, from 0 to 1." },
    { JSON_FIELD("quote", struct answer_sentence, quote),
      .description = "The words of the passage that support it." },
    { JSON_FIELD_AS("mark", struct answer_sentence, mark, mark_type),
      .description =
          "The result of the answer check for this sentence, regardless of the answer's verdict." },
    { JSON_FIELD("not_checked", struct answer_sentence, is_unchecked), .if_empty = JSON_LEFT_OUT,
      .description = "Its mark is `unsupported` only because the check could not judge it." },
    { JSON_FIELD("calculation", struct answer_sentence, calculation), .if_empty = JSON_LEFT_OUT,
      .description = "How its new numbers follow from cited ones." },
    { JSON_FIELD_LIST("cells", struct answer_sentence, cells.list, cells.len, cited_cells_type),
      .if_empty = JSON_LEFT_OUT,
      .description = "In the first sentence of the step `compute`: the cells that were used, for "
                     "each table." },
};
static const struct json_type sentence_type = {
    .name = "Sentence", JSON_OBJECT_TYPE(struct answer_sentence, sentence_keys)
};

static const struct json_key citations_keys[] = {
    { JSON_FIELD_LIST("citations", struct answer, citations, citations_len, passage_citation_type),
      .description = "The passages that the answer is based on." },
    { JSON_FIELD_ARRAY("sentences", struct answer, sentences, sentences_len, sentence_type),
      .description =
          "The sentences that state something about the documents, each with its source." },
    { JSON_FIELD_LIST("annotations", struct answer, annotations, annotations_len, annotation_type),
      .description = "Their citations and marks, as offsets into `answer`." },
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
                                                "words", "hop",    "probe",    "final",
                                                "write", NULL };
static const struct json_type regression_type = { JSON_WORD_TYPE(regression_words) };

static const struct json_key candidate_keys[] = {
    { JSON_FIELD("text", struct trace_candidate, text), .description = "The candidate's text." },
    { JSON_FIELD("document", struct trace_candidate, document),
      .description = "The id of its document." },
    { JSON_FIELD("confidence", struct trace_candidate, confidence),
      .description = "The probability that it is correct, from 0 to 1." },
    { JSON_FIELD_AS("regression", struct trace_candidate, regression, regression_type),
      .description = "The fitted formula that gave the confidence." },
    { JSON_FIELD_AS("features", struct trace_candidate, features, features_type),
      .description = "The inputs of that formula that are not 0." },
};
static const struct json_type candidate_type = { JSON_OBJECT_TYPE(struct trace_candidate,
                                                                  candidate_keys) };

static const struct json_key trace_keys[] = {
    { JSON_FIELD_AS("step", struct trace_step, step, step_type),
      .description = "The step's name." },
    { JSON_FIELD("detail", struct trace_step, detail), .description = "What it did or found." },
    { JSON_FIELD_AS("ms", struct trace_step, took_ns, timing_ms_type),
      .description = "How long it took." },
    { JSON_FIELD_LIST("candidates", struct trace_step, candidates, candidates_len, candidate_type),
      .if_empty = JSON_LEFT_OUT, .description = "The candidate answers that it compared." },
};
static const struct json_type trace_type = { .name = "TraceStep",
                                             JSON_OBJECT_TYPE(struct trace_step, trace_keys) };

/* --- the end ---------------------------------------------------------------------------------- */

static const struct json_key evidence_keys[] = {
    { JSON_FIELD("score", struct evidence, score),
      .description = "The reader's raw score for the words; 0 if it did not read them." },
    { JSON_FIELD("words", struct evidence, words),
      .description = "The answer as it appears in the passage." },
};
static const struct json_type evidence_type = { .name = "Evidence",
                                                JSON_OBJECT_TYPE(struct evidence, evidence_keys) };

static const struct json_key timings_keys[] = {
    { JSON_FIELD_AS(NULL, struct answer, passages.timings, search_timings_type) },
    { JSON_FIELD_AS("prompt_ms", struct answer, prompt_ns, timing_ms_type),
      .description = "The time to build the language model's prompt." },
    { JSON_FIELD_AS("first_token_ms", struct answer, first_token_ns, timing_ms_type),
      .description = "From the question to the first fragment of the answer." },
    { JSON_FIELD_AS("generate_ms", struct answer, generation.total_ns, timing_ms_type),
      .description = "The time that the language model took." },
    { JSON_FIELD_AS("total_ms", struct answer, total_ns, timing_ms_type),
      .description = "From the question to the end." },
    { JSON_FIELD("prompt_tokens", struct answer, generation.prompt_tokens),
      .description = "How many tokens the language model read." },
    { JSON_FIELD("tokens", struct answer, generation.generated_tokens),
      .description = "How many tokens it generated." },
    { JSON_FIELD("tokens_per_second", struct answer, tokens_per_second),
      .description = "The speed of generation." },
};
static const struct json_type timings_type = { .name = "AnswerTimings",
                                               JSON_OBJECT_TYPE(struct answer, timings_keys) };

static const char *const verdict_words[] = { "no_answer", "unverified", "conflicting", "verified",
                                             NULL };
static const struct json_type verdict_type = { JSON_WORD_TYPE(verdict_words) };

static const struct json_key unsure_keys[] = {
    { JSON_FIELD("unsure", struct answer, is_unsure), .if_empty = JSON_LEFT_OUT,
      .description = "The text only refers to the sources, or is an unverified quote." },
};
static const struct json_type unsure_part = { JSON_OBJECT_TYPE(struct answer, unsure_keys) };

static const struct json_key done_keys[] = {
    { JSON_FIELD("abstained", struct answer, abstained),
      .description = "Whether no answer was found in the documents." },
    { JSON_FIELD("answer", struct answer, text),
      .description = "The text. Unless it is bare, it has a mark behind each doubtful sentence, "
                     "and the other notes at its end." },
    { JSON_FIELD_AS("verdict", struct answer, verdict, verdict_type),
      .description = "`verified`: passages support each sentence, and the confidence is high. "
                     "`unverified`: read the citations. `conflicting`: documents disagree." },
    { JSON_FIELD_BY(NULL, unsure_part) },
    { JSON_FIELD("confidence", struct answer, confidence),
      .description = "The probability that the answer is correct, from 0 to 1; without an answer, "
                     "that of the best draft." },
    { JSON_FIELD_AS("step", struct answer, step, step_type),
      .description = "The step that gave the answer, or the best draft." },
    { JSON_FIELD("understood", struct answer, understood), .if_empty = JSON_LEFT_OUT,
      .description = "The question as it was interpreted, if that differs from the request." },
    { JSON_FIELD_ARRAY("notes", struct answer, notes, notes_len, json_slice_type),
      .description = "Reasons why the answer may be incomplete, and the sentences that are "
                     "contradicted or not confirmed." },
    { JSON_FIELD("warning", struct answer, warning), .if_empty = JSON_LEFT_OUT,
      .description =
          "In a stream, the `warning` that an unstreamed reply has beside its `result`." },
    { JSON_FIELD_AS("evidence", struct answer, evidence, evidence_type),
      .description = "The evidence for the best draft." },
    { JSON_FIELD("finish", struct answer, finish),
      .description = "Why the text ended: `stop`, `length`, `canceled` or `abstained`." },
    { JSON_FIELD("generated", struct answer, is_generated),
      .description = "`true` if a language model wrote the text, "
                     "`false` if all of it is from passages." },
    { JSON_FIELD("model", struct answer, generation.model), .if_empty = JSON_LEFT_OUT,
      .description = "The language model, if one was asked." },
    { JSON_FIELD("place", struct answer, generation.place), .if_empty = JSON_LEFT_OUT,
      .description = "The worker or provider that ran it." },
    { JSON_FIELD_AS("cost", struct answer, cost, money_type), .if_empty = JSON_LEFT_OUT,
      .description = "The total cost of the models, if they have prices." },
    { JSON_FIELD_BY("timings", timings_type), .description = "Milliseconds and tokens." },
    { JSON_FIELD_ARRAY("trace", struct answer, trace, trace_len, trace_type),
      .if_empty = JSON_LEFT_OUT, .description = "Each step, with `?trace=true`." },
};
static const struct json_type done_part = { JSON_OBJECT_TYPE(struct answer, done_keys) };

/* --- the whole answer and its events ---------------------------------------------------------- */

static const struct json_key answer_keys[] = {
    { JSON_FIELD_BY(NULL, passages_part) },
    { JSON_FIELD_BY(NULL, citations_part) },
    { JSON_FIELD_BY(NULL, done_part) },
};
const struct json_type answer_type = { .name = "Answer",
                                       JSON_OBJECT_TYPE(struct answer, answer_keys) };

static const struct json_key token_keys[] = {
    { JSON_FIELD("text", struct answer_event, token),
      .description = "The next fragment of the answer." },
    { JSON_FIELD_POINTER(NULL, struct answer_event, answer, unsure_part) },
};
static const struct json_type token_type = { JSON_OBJECT_TYPE(struct answer_event, token_keys) };

static const struct json_key tool_keys[] = {
    { JSON_FIELD("tool", struct answer_event, call.name), .description = "The tool's name." },
    { JSON_FIELD("detail", struct answer_event, call.arguments),
      .description = "Its arguments, as the model wrote them." },
};
static const struct json_type tool_type = { JSON_OBJECT_TYPE(struct answer_event, tool_keys) };

static bool has_new_passages(const void *answer)
{
    return ((const struct answer *)answer)->has_new_passages;
}

static const struct json_key cited_keys[] = {
    { JSON_FIELD_BY(NULL, citations_part) },
    { JSON_FIELD_ARRAY("passages", struct answer, passages.list, passages.len, passage_type),
      .if_empty = JSON_LEFT_OUT, .is_there = has_new_passages,
      .description =
          "The passages that a language model has read. They replace those of the first event." },
};
static const struct json_type cited_type = { JSON_OBJECT_TYPE(struct answer, cited_keys) };

static const struct json_key ended_keys[] = {
    { JSON_FIELD_BY(NULL, done_part) },
    { JSON_FIELD_AS("coverage", struct answer, passages.coverage, coverage_type),
      .description = "It covers all steps, also those after the first event." },
};
static const struct json_type ended_type = { JSON_OBJECT_TYPE(struct answer, ended_keys) };

static const struct json_key error_keys[] = {
    { JSON_FIELD("code", struct answer_event, code),
      .description = "The error's code, as in an error reply." },
    { JSON_FIELD("message", struct answer_event, message), .description = "What went wrong." },
    { JSON_FIELD_AS(NULL, struct answer_event, detail, err_public_type) },
};
static const struct json_type error_type = { JSON_OBJECT_TYPE(struct answer_event, error_keys) };

static const struct json_key event_variants[] = {
    [ANSWER_PASSAGES] = { JSON_FIELD_POINTER("passages", struct answer_event, answer,
                                             passages_part),
                          .description = "The first event, when the search is done." },
    [ANSWER_TOKEN] = { JSON_FIELD_BY("token", token_type),
                       .description = "Any number of these follow the passages." },
    [ANSWER_CITATIONS] = { JSON_FIELD_POINTER("citations", struct answer_event, answer, cited_type),
                           .description = "It follows the text." },
    [ANSWER_DONE] = { JSON_FIELD_POINTER("done", struct answer_event, answer, ended_type),
                      .description = "The last event." },
    [ANSWER_ERROR] = { JSON_FIELD_BY("error", error_type),
                       .description = "Ends the stream if an error occurs." },
    [ANSWER_TOOL] = { JSON_FIELD_BY("step", tool_type),
                      .description = "A capable model calls a tool." },
};
const struct json_type answer_event_type = { JSON_VARIANT_TYPE(struct answer_event,
                                                               event_variants) };
