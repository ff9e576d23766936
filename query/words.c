#include "query/words.h"

#include "base/order.h"
#include "index/sparse/sparse.h"
#include "query/query_read.h"

#include <stdlib.h>

struct shard_request words_request(const struct collection *c, const struct query_context *ctx,
                                   const struct query_text *text)
{
    return (struct shard_request){ .kind = SHARD_WORDS,
                                   .deadline_ns = fanout_deadline(c, ctx),
                                   .trace_id = ctx->trace_id,
                                   .words = { .key = text->key, .text = text->text } };
}

/* In a partial result, the texts of the shards that answer stand for all. While an index is being
 * replaced, shards may cut the query differently, and the words of the first one count. */
enum shoal_err words_sum(const struct fanout *f, struct shard_words *all, struct errbuf *why)
{
    const struct query_context *ctx = f->ctx;
    *all = (struct shard_words){ .len = 0 };
    struct query_coverage coverage = coverage_of(f->collection, NULL);
    TRY(fanout_judge(f, &coverage, why));
    bool first = true;
    for (size_t s = 0; s < f->len; s++) {
        const struct shard_answer *r = &f->calls[s].result;
        const struct shard_words *one = &r->words;
        const size_t size = one->len * sizeof(uint64_t);
        if (r->rc != SHOAL_OK) {
            continue;
        }
        if (first) {
            all->len = one->len;
            all->codes = arena_array(ctx->arena, one->len, sizeof(uint64_t));
            all->counts = arena_array(ctx->arena, one->len, sizeof(uint64_t));
            if (all->codes == NULL || all->counts == NULL) {
                return SHOAL_ENOMEM;
            }
            if (size > 0) {
                memcpy(all->codes, one->codes, size);
            }
            first = false;
        }
        all->texts += one->texts;
        all->tokens += one->tokens;
        for (size_t i = 0; i < one->len; i++) {
            const uint64_t *code = bsearch(&one->codes[i], all->codes, all->len, sizeof(*code),
                                           order_u64);
            if (code != NULL) {
                all->counts[code - all->codes] += one->counts[i];
            }
        }
    }
    return SHOAL_OK;
}

enum shoal_err words_weigh_counts(const struct query_text *text, struct shard_words *all,
                                  struct arena *arena, struct shard_text *out)
{
    float *weights = arena_array(arena, all->len, sizeof(*weights));
    TRY_ALLOC(weights);
    size_t len = 0; /* A word that no text has would be looked for in every block of rows. */
    for (size_t i = 0; i < all->len; i++) {
        all->codes[len] = all->codes[i];
        weights[len] = sparse_idf(all->texts, all->counts[i]);
        len += all->counts[i] > 0;
    }
    *out = (struct shard_text){
        .key = text->key,
        .codes = all->codes,
        .weights = weights,
        .len = all->texts > 0 ? len : 0,
        .k = text->k,
        .b = text->b,
        .mean = all->texts > 0 ? (float)((double)all->tokens / (double)all->texts) : 0,
    };
    return SHOAL_OK;
}

enum shoal_err words_weigh(const struct collection *c, const struct query_context *ctx,
                           const struct query_text *text, struct shard_text *out,
                           struct errbuf *why)
{
    const struct shard_request request = words_request(c, ctx, text);
    SCOPED(fanout_release) struct fanout f = { 0 };
    struct shard_words all;
    TRY(fanout_ask_all(&f, c, ctx, &request));
    TRY(words_sum(&f, &all, why));
    return words_weigh_counts(text, &all, ctx->arena, out);
}
