#include "server/rag/answer/answer_points.h"

#include "server/rag/answer/candidate.h"
#include "server/rag/answer/quote.h"

#include <math.h>

enum shoal_err answer_points_find(struct answer_search *s, struct passages *found,
                                  struct answer_points *out, struct errbuf *why)
{
    *out = (struct answer_points){ .confidence = calibration_unverified_max() };
    question_read(s->text, &s->question);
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

struct answer_point *answer_points_add(struct answer_points *p, struct passages *found,
                                       const struct passage *passage, struct slice quote)
{
    assert(p->len < ANSWER_POINTS_MAX);
    const size_t at = passages_bring_forward(found, p->cited_len, passage);
    p->cited_len += at == p->cited_len;
    found->list[at].quote = quote;
    p->list[p->len] = (struct answer_point){ .passage = at, .quote = quote };
    return &p->list[p->len++];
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
