#include "rag/embed_queries.h"

#include "base/utf8.h"

/* Every embedder reads a text of so many bytes, so its length is not why it was refused. */
#define SHORT_BYTES 128

/* Returns false if all texts are short. */
static bool halve_longest(struct slice *list, size_t len)
{
    size_t longest = 0;
    for (size_t i = 0; i < len; i++) {
        longest = list[i].len > longest ? list[i].len : longest;
    }
    for (size_t i = 0; longest > SHORT_BYTES && i < len; i++) {
        list[i].len = utf8_cut(list[i], longest / 2);
    }
    return longest > SHORT_BYTES;
}

enum shoal_err embed_queries(struct model_router *router, const struct query_context *ctx,
                             const struct metered_texts *texts, struct embed_result *out,
                             struct errbuf *why)
{
    enum shoal_err rc = metered_embed(router, ctx, texts, out, why);
    if (!embed_is_refusal(rc)) {
        return rc;
    }
    struct metered_texts shorter = *texts;
    struct slice *list = arena_array(ctx->arena, texts->len, sizeof(*list));
    char *truncated = arena_array(ctx->arena, texts->len, 1);
    if (list == NULL || truncated == NULL) {
        return SHOAL_ENOMEM;
    }
    shorter.list = memcpy(list, texts->list, texts->len * sizeof(*list));
    while (embed_is_refusal(rc) && halve_longest(list, texts->len)) {
        err_clear(why);
        rc = metered_embed(router, ctx, &shorter, out, why);
    }
    for (size_t i = 0; i < texts->len; i++) {
        truncated[i] = (char)(list[i].len < texts->list[i].len ||
                              embed_result_is_truncated(out, i));
    }
    out->truncated = slice_make(truncated, texts->len);
    return rc;
}
