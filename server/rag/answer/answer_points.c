#include "server/rag/answer/answer_points.h"

#include "server/rag/answer/answer_changes.h"
#include "server/rag/answer/answer_comparison.h"
#include "server/rag/answer/answer_list.h"
#include "server/rag/answer/answer_summary.h"
#include "server/rag/answer/candidate.h"
#include "server/rag/answer/quote.h"

#include <math.h>

enum shoal_err answer_points_find(struct answer_search *s, struct passages *found,
                                  struct answer_points *out, struct errbuf *why)
{
    *out = (struct answer_points){ .len = 0 };
    question_read(s->text, &s->question);
    if (s->question.kind != QUESTION_FACT) {
        out->weighed = arena_array(s->ctx->arena, ANSWER_POINTS_WEIGHED_MAX, sizeof(*out->weighed));
        if (out->weighed == NULL) {
            return SHOAL_ENOMEM;
        }
    }
    switch (s->question.kind) {
    case QUESTION_SUMMARY: return answer_summary(s, found, out, why);
    case QUESTION_COMPARISON: return answer_comparison(s, found, out, why);
    case QUESTION_LIST: return answer_list(s, found, out, why);
    case QUESTION_CHANGES: return answer_changes(s, found, out, why);
    case QUESTION_FACT: break;
    }
    return SHOAL_OK;
}

enum shoal_err answer_points_score(const struct answer_search *s, const struct ranking_texts *texts,
                                   float *logits, bool *is_read, struct errbuf *why)
{
    bool is_at_provider = false;
    const enum shoal_err rc = ranking_score(s->models, s->ctx, texts, logits, &is_at_provider, why);
    *is_read = rc == SHOAL_OK && !is_at_provider;
    if (rc != SHOAL_OK) {
        memset(logits, 0, texts->len * sizeof(*logits));
    }
    return candidates_can_do_without(rc, why) ? SHOAL_OK : rc;
}

float answer_points_weigh(struct answer_points *p, struct trace_candidate c, bool is_read)
{
    c.features[FEATURE_BIAS] = 1;
    c.confidence = fminf(candidate_weigh(c.regression, c.features),
                         is_read ? 1 : calibration_unverified_max());
    if (p->weighed_len < ANSWER_POINTS_WEIGHED_MAX) {
        p->weighed[p->weighed_len++] = c;
    }
    return c.confidence;
}

enum shoal_err answer_join(struct slice a, const char *between, struct slice b, struct arena *arena,
                           struct slice *out)
{
    struct buf text;
    buf_init(&text, arena->max);
    (void)buf_append_slice(&text, a);
    (void)buf_append_str(&text, between);
    (void)buf_append_slice(&text, b);
    return buf_keep(&text, arena, out);
}

size_t answer_points_cite(struct answer_points *p, struct passages *found,
                          const struct passage *passage)
{
    const size_t at = passages_bring_forward(found, p->cited_len, passage);
    p->cited_len += at == p->cited_len;
    return at;
}

static void put_point(const struct answer_point *p, struct buf *out, struct answer_sentence *said,
                      size_t *said_len)
{
    if (p->about.len > 0 && !p->is_heading) {
        (void)buf_append_slice(out, p->about);
        (void)buf_append_str(out, ": ");
    }
    if (p->quote.len == 0) {
        (void)buf_append_str(out, "nothing was found about it.");
        return;
    }
    const size_t begin = out->len;
    quote_put_line(p->is_heading ? p->about : p->quote, out);
    said[(*said_len)++] = (struct answer_sentence){
        .begin = begin, .end = out->len, .citation = p->passage, .quote = p->quote
    };
    (void)buf_printf(out, " [%zu]", p->passage + 1);
}

enum shoal_err answer_points_put(const struct answer_points *p, struct buf *out,
                                 struct answer_sentence *said, size_t *said_len)
{
    *said_len = 0;
    if (p->heading.len > 0) {
        quote_put_line(p->heading, out);
        (void)buf_append_str(out, ":\n");
    }
    for (size_t i = 0; i < p->len; i++) {
        if (p->len > 1) {
            (void)buf_append_str(out, out->len > 0 ? "\n- " : "- ");
        }
        put_point(&p->list[i], out, said, said_len);
    }
    return out->failed;
}
