#include "server/rag/answer/evidence.h"

#include "base/buf.h"
#include "server/models/model_router.h"
#include "server/rag/answer/focus.h"
#include "server/rag/answer/quote.h"
#include "server/rag/calibration.h"
#include "server/rag/retrieve/english.h"
#include "server/rag/retrieve/ranking.h"
#include "text/code.h"
#include "text/snippet.h"

#include <math.h>
#include <string.h>

#define READ_MAX 2

static float logit(float p)
{
    const float edge = 1e-4f;
    p = p < edge ? edge : p > 1 - edge ? 1 - edge : p;
    return logf(p / (1 - p));
}

static float confidence(const struct confidence_weights *w, float relevance, float reader_score)
{
    return ranking_probability(w->bias + w->relevance * logit(relevance) +
                               w->reader * reader_score);
}

/* The headings of its section's path stand before the text, each on a line, but for the title. */
static enum shoal_err put_body(const struct passage *p, struct arena *arena, struct slice *out)
{
    static const char separator[] = " > ";
    struct slice path = p->section;
    struct buf text;
    buf_init(&text, p->text.len + 2 * path.len + 2);
    while (path.len > 0) {
        const char *end = memmem(path.data, path.len, separator, 3);
        const size_t len = end == NULL ? path.len : (size_t)(end - path.data);
        const struct slice heading = slice_make(path.data, len);
        if (!slice_equal(heading, p->title)) {
            (void)buf_append_slice(&text, heading);
            (void)buf_append_str(&text, "\n\n");
        }
        path = end == NULL ? (struct slice){ NULL, 0 } : slice_make(end + 3, path.len - len - 3);
    }
    (void)buf_append_slice(&text, p->text);
    return buf_keep(&text, arena, out);
}

/* If no model has judged a passage, the part with most of the question's words is quoted. */
static enum shoal_err quote_by_words(const struct query_context *ctx, struct slice question,
                                     struct evidence *out)
{
    const enum shoal_err rc = focus_find(question, out->body, ctx->arena, &out->quote);
    out->words = out->quote;
    return rc;
}

/* The same bytes, which both the passage's text and the end of the body have. */
static size_t place_in_body(const struct passage *p, const struct evidence *e, const char *at)
{
    return e->body.len - p->text.len + (size_t)(at - p->text.data);
}

/* What the passage says to the question. */
static enum shoal_err read_passage(struct gateway *g, const struct query_context *ctx,
                                   struct slice question, const struct passage *p,
                                   struct evidence *out, struct errbuf *why)
{
    const struct slice part = p->snippet.text;
    struct slice text;
    struct slice words;
    *out = (struct evidence){ .confidence = p->relevance };
    enum shoal_err rc = put_body(p, ctx->arena, &out->body);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (part.len == 0) {
        return quote_by_words(ctx, question, out);
    }
    const size_t at = place_in_body(p, out, part.data);
    if (english_of(question) != ENGLISH) { /* the reading model knows no other language */
        out->words = slice_make(out->body.data + at, part.len);
        out->words_confidence = p->relevance;
        return focus_around(out->body, at, at + part.len, ctx->arena, &out->quote);
    }
    bool is_code = false;
    rc = quote_has_code(part, ctx->arena, &is_code);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = snippet_join(&p->snippet, ctx->arena, &text);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct model_wait wait = { ctx->deadline_ns, ctx->flow };
    rc = model_router_read(gateway_model_router(g), question, text, wait, &words, &out->score, why);
    if (rc != SHOAL_OK && rc != SHOAL_EUNAVAILABLE) {
        return rc;
    }
    size_t begin = at;
    size_t end = at + part.len;
    if (rc == SHOAL_OK) {
        out->confidence = confidence(&calibration.confidence.passage, p->relevance, out->score);
        out->words_confidence = confidence(&calibration.confidence.words, p->relevance, out->score);
        const char *part_read = text.data + (text.len - part.len);
        if (words.len > 0 && words.data >= part_read && !is_code) {
            begin += (size_t)(words.data - part_read);
            end = begin + words.len;
        }
    }
    out->words = slice_make(out->body.data + begin, end - begin);
    return focus_around(out->body, begin, end, ctx->arena, &out->quote);
}

enum shoal_err evidence_find(struct gateway *g, const struct query_context *ctx,
                             struct slice question, struct passages *found, struct evidence *out,
                             struct errbuf *why)
{
    size_t best = 0;
    *out = (struct evidence){ .confidence = 0 };
    for (size_t i = 0;
         i < found->len && i < READ_MAX && out->confidence < calibration.confidence.enough; i++) {
        struct evidence e;
        const enum shoal_err rc = read_passage(g, ctx, question, &found->list[i], &e, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (e.confidence < calibration.confidence.with_code && code_is_in(question, e.body)) {
            e.confidence = calibration.confidence.with_code;
        }
        if (i == 0 || e.confidence > out->confidence) {
            *out = e;
            best = i;
        }
    }
    if (found->len > 0) {
        const struct passage held = found->list[best];
        memmove(&found->list[1], &found->list[0], best * sizeof(held));
        found->list[0] = held;
        found->list[0].quote = out->quote;
    }
    return SHOAL_OK;
}
