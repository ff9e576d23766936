/* The step "retrieve": the passages for a question. */
#include "rag/ask/step.h"
#include "rag/question/question.h"
#include "rag/retrieve/spelling.h"

/* So many passages are looked at, though the request may want to see fewer. */
#define PASSAGES_WORKED_WITH 8
#define PASSAGES_FOR_SECTIONS 16 /* One document of short sections can fill fewer. */

enum shoal_err step__join(struct slice a, struct slice b, struct arena *arena, struct slice *out)
{
    struct buf text;
    buf_init(&text, arena->max);
    (void)buf_printf(&text, "%.*s %.*s", STEP_TEXT(a), STEP_TEXT(b));
    return buf_keep(&text, arena, out);
}

static enum shoal_err search(struct step_state *s, struct passages_query *q, struct errbuf *why)
{
    const struct answer_run *a = s->run;
    q->text = a->question;
    TRY(s->topic.len == 0 ? SHOAL_OK : step__join(s->topic, a->question, a->ctx->arena, &q->words));
    return passages_find(a->gateway, a->collection, a->ctx, q, s->found, why);
}

enum shoal_err step__retrieve(struct step_state *s, struct errbuf *why)
{
    struct answer_run *a = s->run;
    const uint32_t limit = a->request->limit;
    const bool wants_section = answer_kind_wants_section(a->question);
    const uint32_t least = wants_section ? PASSAGES_FOR_SECTIONS : PASSAGES_WORKED_WITH;
    struct passages_query q = {
        .topic = s->topic,
        .limit = limit == 0 || limit > least ? limit : least,
        .filter = s->filter,
        .rerank = PASSAGES_RERANK,
        .tuning = a->request->tuning,
        .names_subject = wants_section,
    };
    struct slice mended = a->question;
    TRY(search(s, &q, why));
    TRY(spelling_mend(a->gateway, a->collection, a->ctx, &q, question_matter(q.text), s->found,
                      &mended, why));
    if (!slice_equal(mended, a->question)) {
        a->question = mended;
        (void)answer__trace(a, ANSWER_STEP_UNDERSTAND, "spelled as \"%.*s\"", STEP_TEXT(mended));
        TRY(search(s, &q, why));
    }
    const struct slice first = s->found->len > 0 ? s->found->list[0].document : SLICE_LIT("none");
    (void)answer__trace(a, ANSWER_STEP_RETRIEVE, "%zu passages, %s; the first is of %.*s",
                        s->found->len, s->found->is_reranked ? "reranked" : "not reranked",
                        STEP_TEXT(first));
    return SHOAL_OK;
}
