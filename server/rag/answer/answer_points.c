#include "server/rag/answer/answer_points.h"

#include "server/rag/answer/answer_comparison.h"
#include "server/rag/answer/answer_list.h"
#include "server/rag/answer/answer_summary.h"
#include "server/rag/answer/quote.h"

#include <assert.h>
#include <string.h>

enum shoal_err answer_points_find(struct answer_search *s, struct passages *found,
                                  struct answer_points *out, struct errbuf *why)
{
    *out = (struct answer_points){ .len = 0 };
    question_read(s->text, &s->question);
    switch (s->question.kind) {
    case QUESTION_SUMMARY: return answer_summary(s, found, out, why);
    case QUESTION_COMPARISON: return answer_comparison(s, found, out, why);
    case QUESTION_LIST: return answer_list(s, found, out, why);
    case QUESTION_FACT: break;
    }
    return SHOAL_OK;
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
    const struct passage cited = *passage; /* it may lie in the list */
    size_t at = 0;
    while (at < found->len && point_id_compare(&found->list[at].id, &cited.id) != 0) {
        at++;
    }
    if (at < p->cited_len) {
        return at;
    }
    if (at == PASSAGES_MAX) {
        at--; /* the last one gives way */
    }
    assert(p->cited_len <= at);
    found->len += at == found->len;
    memmove(&found->list[p->cited_len + 1], &found->list[p->cited_len],
            (at - p->cited_len) * sizeof(cited));
    found->list[p->cited_len] = cited;
    return p->cited_len++;
}

static void put_point(const struct answer_point *p, struct buf *out, struct answer_sentence *said,
                      size_t *said_len)
{
    if (p->about.len > 0) {
        (void)buf_append_slice(out, p->about);
        (void)buf_append_str(out, ": ");
    }
    if (p->quote.len == 0) {
        (void)buf_append_str(out, "nothing was found about it.");
        return;
    }
    const size_t begin = out->len;
    quote_put_line(p->quote, out);
    said[(*said_len)++] = (struct answer_sentence){ .begin = begin,
                                                    .end = out->len,
                                                    .citation = p->passage,
                                                    .supported = true,
                                                    .support = 1,
                                                    .quote = p->quote };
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
