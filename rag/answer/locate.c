#include "rag/answer/locate.h"

#include "rag/retrieve/ranking.h"

#include <assert.h>
#include <math.h>

#define LOGIT_MAX 8.0f /* The probe is no surer beyond this, either way. */

static void put_line(struct slice text, struct buf *out)
{
    for (size_t i = 0; i < text.len; i++) {
        (void)buf_append_char(out, text.data[i] == '\n' ? ' ' : text.data[i]);
    }
    (void)buf_append_char(out, '\n');
}

/* The first line is what stands above the passage, and each further one is a part. */
static enum shoal_err put_lines(const struct located *l, struct arena *arena, struct slice *out)
{
    struct buf text;
    buf_init(&text, l->above.len + l->parts->text.len + l->parts->len + 2);
    put_line(l->above, &text);
    for (size_t i = 0; i < l->parts->len; i++) {
        put_line(parts_text(l->parts, i), &text);
    }
    return buf_keep(&text, arena, out);
}

static enum shoal_err take_odds(const struct answer_location *found, struct arena *arena,
                                struct located *l)
{
    l->odds = arena_array(arena, l->parts->len + 1, sizeof(*l->odds));
    if (l->odds == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < l->parts->len; i++) {
        const float logit = i + 1 < found->lines_len ? found->lines[i + 1] : -LOGIT_MAX;
        l->odds[i] = expf(fmaxf(-LOGIT_MAX, fminf(LOGIT_MAX, logit)));
        l->likeliest = l->odds[i] > l->odds[l->likeliest] ? i : l->likeliest;
    }
    return SHOAL_OK;
}

enum shoal_err locate_answer(const struct candidates *all, struct located *list, size_t len,
                             struct errbuf *why)
{
    struct slice texts[RERANKER_LOCATE_TEXTS_MAX];
    struct answer_location found[RERANKER_LOCATE_TEXTS_MAX];
    assert(len <= RERANKER_LOCATE_TEXTS_MAX);
    for (size_t i = 0; i < len; i++) {
        TRY(put_lines(&list[i], all->ctx->arena, &texts[i]));
    }
    const struct ranking_texts request = { all->question, all->found->is_english, texts, len, 0 };
    TRY(ranking_locate(all->models, all->ctx, &request, found, why));
    for (size_t i = 0; i < len; i++) {
        TRY(take_odds(&found[i], all->ctx->arena, &list[i]));
    }
    return SHOAL_OK;
}

void locate_describe(const struct located *list, size_t len, size_t own, struct slice quote,
                     float features[FEATURES_LEN])
{
    const struct part_range quoted = parts_in(list[own].parts, quote);
    float in_quote = 0;
    float in_all = 0;
    for (size_t k = 0; k < len; k++) {
        for (size_t i = 0; i < list[k].parts->len; i++) {
            in_quote += k == own && i >= quoted.first && i < quoted.end ? list[k].odds[i] : 0;
            in_all += list[k].odds[i];
        }
    }
    features[FEATURE_LOCATED] = fmaxf(-LOGIT_MAX, logf(in_quote)) / FEATURE_LOGIT_UNIT;
    features[FEATURE_LOCATED_SHARE] = in_quote / in_all;
}
