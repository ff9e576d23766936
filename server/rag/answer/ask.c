#include "server/rag/answer/ask.h"

#include "server/rag/answer/answer_run.h"
#include "server/rag/answer/quote.h"
#include "server/rag/calibration.h"
#include "server/rag/ingest/documents.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* --- what the documents have ---------------------------------------------------------------- */

static enum shoal_err find_once(struct answer_run *a, const struct collection *c,
                                struct errbuf *why)
{
    const struct passages_query q = {
        .text = a->question,
        .limit = a->request->limit,
        .filter = a->request->filter,
        .rerank = PASSAGES_RERANK,
    };
    bool is_prose = false;
    enum shoal_err rc = passages_find(a->gateway, c, a->ctx, &q, a->passages, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = evidence_find(a->gateway, a->ctx, a->question, a->passages, &a->evidence, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = quote_is_prose(a->evidence.quote, a->ctx->arena, &is_prose);
    a->is_found = a->passages->len > 0 &&
                  a->evidence.confidence >=
                      (is_prose ? calibration.abstain.prose_min : calibration.abstain.other_min);
    return rc;
}

static enum shoal_err find_evidence(struct answer_run *a, const struct collection *c,
                                    struct errbuf *why)
{
    enum shoal_err rc = find_once(a, c, why);
    const size_t earlier = a->request->earlier.len;
    if (rc != SHOAL_OK || a->is_found || earlier == 0 ||
        earlier + 1 + a->question.len > ASK_QUESTION_MAX) {
        return rc;
    }
    /* The earlier question gives the subject of one that says too little by itself. */
    rc = answer_join(a->request->earlier, " ", a->question, a->ctx->arena, &a->question);
    return rc == SHOAL_OK ? find_once(a, c, why) : rc;
}

/* A question that wants more than a fact gets points, if the documents have them. */
static enum shoal_err find_points_or_evidence(struct answer_run *a, const struct collection *c,
                                              struct errbuf *why)
{
    struct answer_search s = { .gateway = a->gateway,
                               .models = a->models,
                               .collection = c,
                               .ctx = a->ctx,
                               .text = a->question,
                               .filter = a->request->filter };
    const enum shoal_err rc = answer_points_find(&s, a->passages, &a->points, why);
    if (rc != SHOAL_OK || a->points.len == 0) {
        return rc != SHOAL_OK ? rc : find_evidence(a, c, why);
    }
    a->evidence = (struct evidence){ .body = a->passages->list[0].text, .confidence = 1 };
    return SHOAL_OK;
}

static enum shoal_err abstain(struct answer_run *a)
{
    a->out->abstained = true;
    return answer__say(a, SLICE_LIT(ASK_ABSTAIN_TEXT));
}

/* --- the answer ----------------------------------------------------------------------------- */

/* Says each point as its passage does, unless a larger model puts them into its own words. */
static enum shoal_err answer_points(struct answer_run *a, struct errbuf *why)
{
    struct buf text;
    enum shoal_err rc = answer__try_model(a, why);
    if (rc != SHOAL_OK || a->stopped || a->out->sentences_len > 0) {
        return rc;
    }
    a->prompt.used_len = a->points.cited_len;
    for (size_t i = 0; i < a->points.cited_len; i++) {
        a->prompt.used[i] = (uint32_t)i;
    }
    buf_init(&text, ANSWER_BYTES_MAX);
    rc = answer_points_put(&a->points, &text, a->out->sentences, &a->out->sentences_len);
    rc = rc == SHOAL_OK ? answer__say(a, buf_slice(&text)) : rc;
    buf_release(&text);
    return rc;
}

/* A larger model is told to say so when it finds no answer. */
static bool model_refuses(const struct answer_run *a)
{
    const size_t len = strlen(ASK_ABSTAIN_TEXT) - 1; /* without its full stop */
    return !a->is_single && a->draft.len >= len &&
           memcmp(a->draft.data, ASK_ABSTAIN_TEXT, len) == 0;
}

static enum shoal_err answer_fact(struct answer_run *a, struct errbuf *why)
{
    bool has_lines = false;
    a->prompt.used_len = 1; /* the evidence's, unless a prompt has more */
    enum shoal_err rc = quote_has_lines(a->evidence.quote, a->ctx->arena, &has_lines);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!has_lines) {
        rc = answer__try_model(a, why);
    }
    if (rc != SHOAL_OK || a->stopped || a->out->sentences_len > 0) {
        return rc;
    }
    if (model_refuses(a) && a->evidence.words_confidence < calibration.abstain.overrule_model_min) {
        return abstain(a);
    }
    return !has_lines && a->evidence.words_confidence >= calibration.form.sentence_min
               ? answer__say_words(a)
               : answer__say_quote(a);
}

/* --- notes ---------------------------------------------------------------------------------- */

static enum shoal_err note(struct answer_run *a, const char *text)
{
    char *copy = arena_strndup(a->ctx->arena, text, strlen(text));
    if (copy == NULL) {
        return SHOAL_ENOMEM;
    }
    assert(a->out->notes_len < ANSWER_NOTES_MAX);
    a->out->notes[a->out->notes_len++] = slice_make(copy, strlen(text));
    const enum shoal_err rc = answer__say(a, SLICE_LIT("\n\n"));
    return rc == SHOAL_OK ? answer__say(a, a->out->notes[a->out->notes_len - 1]) : rc;
}

static enum shoal_err add_notes(struct answer_run *a, const struct collection *c)
{
    const struct query_coverage *coverage = &a->passages->coverage;
    uint64_t done = 0;
    uint64_t total = 0;
    char text[ERRBUF_TEXT_MAX + 64];
    enum shoal_err rc = a->points.note.len > 0 ? note(a, a->points.note.data) : SHOAL_OK;
    if (rc == SHOAL_OK && a->passages->truncated) {
        rc = note(a, "(The question is too long for the embedder, which has read its beginning.)");
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (a->model_trouble.code != SHOAL_OK) {
        snprintf(text, sizeof(text), "(No language model has written this: %s.)",
                 a->model_trouble.text);
        rc = note(a, text);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    if (coverage->answered < coverage->asked) {
        snprintf(text, sizeof(text),
                 "(Only %u of %u parts of the collection could be searched; the answer may lie in "
                 "another.)",
                 coverage->answered, coverage->asked);
        rc = note(a, text);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    if (documents_progress(a->ingests, c, answer__now_ns(a), &done, &total)) {
        snprintf(text, sizeof(text),
                 "(Documents are still being stored, %" PRIu64 " of %" PRIu64
                 " files so far; ask again later.)",
                 done, total);
        rc = note(a, text);
    }
    return rc;
}

/* --- the whole ------------------------------------------------------------------------------ */

static enum shoal_err list_citations(struct answer_run *a)
{
    struct answer *out = a->out;
    const size_t len = out->abstained ? 0 : a->prompt.used_len;
    out->citations = arena_array(a->ctx->arena, len + 1, sizeof(*out->citations));
    if (out->citations == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        out->citations[i] = a->passages->list[a->prompt.used[i]];
        out->citations[i].number = i + 1;
    }
    out->citations_len = len;
    return SHOAL_OK;
}

static enum shoal_err finish(struct answer_run *a)
{
    struct answer *out = a->out;
    const struct generate_stats *g = &out->generation;
    enum shoal_err rc = list_citations(a);
    rc = rc == SHOAL_OK ? buf_keep(&a->text, a->ctx->arena, &out->text) : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < out->sentences_len; i++) {
        struct answer_sentence *s = &out->sentences[i];
        s->text = slice_make(out->text.data + s->begin, s->end - s->begin);
        out->supported += s->supported;
    }
    out->unsupported = out->sentences_len - out->supported;
    out->evidence = a->evidence;
    const char *reason = g->finish[0] == '\0' ? "stop" : g->finish; /* if no model was asked */
    out->finish = out->abstained ? "abstained" : reason;
    const uint64_t writing_ns = g->total_ns - g->first_token_ns;
    if (g->generated_tokens > 1 && writing_ns > 0) {
        out->tokens_per_second = (double)(g->generated_tokens - 1) * 1e9 / (double)writing_ns;
    }
    out->total_ns = answer__now_ns(a) - a->start_ns;
    answer__emit(a, (struct answer_event){ .kind = ANSWER_CITATIONS });
    answer__emit(a, (struct answer_event){ .kind = ANSWER_DONE });
    return SHOAL_OK;
}

static enum shoal_err answer_question(struct answer_run *a, const struct collection *c, bool *begun,
                                      struct errbuf *why)
{
    enum shoal_err rc = find_points_or_evidence(a, c, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *begun = true;
    a->out->passages = *a->passages; /* The whole answer shows them as this event does. */
    for (size_t i = 0; i < a->passages->len; i++) {
        a->out->passages.list[i].number = i + 1;
    }
    answer__emit(a, (struct answer_event){ .kind = ANSWER_PASSAGES });
    rc = a->points.len > 0 ? answer_points(a, why) : a->is_found ? answer_fact(a, why) : abstain(a);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = add_notes(a, c);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return finish(a);
}

enum shoal_err ask_run(struct gateway *g, struct document_progress *ingests,
                       const struct collection *c, const struct query_context *ctx,
                       const struct ask_request *request, const struct ask_listener *listener,
                       struct answer *out, struct errbuf *why)
{
    struct answer_run *a = arena_array(ctx->arena, 1, sizeof(*a));
    struct passages *passages = arena_array(ctx->arena, 1, sizeof(*passages));
    bool begun = false;
    memset(out, 0, sizeof(*out));
    if (a == NULL || passages == NULL) {
        return SHOAL_ENOMEM;
    }
    *a = (struct answer_run){ .gateway = g,
                              .models = model_router_for(gateway_model_router(g), c),
                              .ingests = ingests,
                              .ctx = ctx,
                              .request = request,
                              .listener = listener,
                              .out = out,
                              .question = request->question,
                              .passages = passages };
    a->start_ns = answer__now_ns(a);
    buf_init(&a->text, ANSWER_BYTES_MAX);
    buf_init(&a->draft, ANSWER_BYTES_MAX);
    const enum shoal_err rc = answer_question(a, c, &begun, why);
    if (rc != SHOAL_OK && begun) {
        answer__emit(a, (struct answer_event){ .kind = ANSWER_ERROR,
                                               .code = err_word(rc),
                                               .message = err_why(why, rc) });
    }
    buf_release(&a->draft);
    buf_release(&a->text);
    return rc;
}
