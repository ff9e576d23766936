#include "server/rag/answer/parallel.h"

#include "server/rag/calibration.h"
#include "text/words.h"

#include <math.h>

#define TEXTS_MAX 16 /* They are the new word and the first telling ones of the last question. */

/* Returns the index of the vector that is clearly the nearest to the first one, or 0. */
static size_t find_likest(const struct embed_result *got, size_t len)
{
    float best = -1;
    float second = -1;
    size_t likest = 0;
    for (size_t i = 1; i < len; i++) {
        float cosine = 0;
        for (size_t k = 0; k < got->dim; k++) {
            cosine += got->vectors[k] * got->vectors[i * got->dim + k];
        }
        likest = cosine > best ? i : likest;
        second = fmaxf(second, fminf(best, cosine));
        best = fmaxf(best, cosine);
    }
    return best - second >= calibration.parallel.margin ? likest : 0;
}

enum shoal_err parallel_replace(struct model_router *models, const struct collection *c,
                                const struct query_context *ctx, struct follow_up *f,
                                struct errbuf *why)
{
    struct slice list[TEXTS_MAX] = { f->other };
    struct metered_texts texts = { .collection = c, .use = TEXT_QUERY, .list = list, .len = 1 };
    struct words words = { .len = 0 };
    enum shoal_err rc = f->other.len == 0 ? SHOAL_OK : words_of(f->topic, ctx->arena, &words);
    for (size_t i = 0; rc == SHOAL_OK && i < words.len; i++) {
        const struct word *w = &words.list[i];
        if (w->content && texts.len < TEXTS_MAX) {
            list[texts.len++] = slice_make(f->topic.data + w->begin, w->end - w->begin);
        }
    }
    if (rc != SHOAL_OK || texts.len < 3) {
        return rc;
    }
    struct embed_result got;
    rc = metered_embed(models, ctx, &texts, &got, why);
    const size_t likest = rc == SHOAL_OK ? find_likest(&got, texts.len) : 0;
    return likest == 0 ? rc : conversation_replace(f, list[likest], ctx->arena);
}
