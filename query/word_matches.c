#include "query/word_matches.h"

#include "base/order.h"
#include "query/query_read.h"
#include "query/words.h"
#include "shard/bm25.h"

#include <math.h>
#include <stdlib.h>

/* The requests of one call: each shard is asked for each text, with its own points. */
struct word_round {
    const struct collection *collection;
    const struct query_context *ctx;
    const struct word_matches_query *query;
    struct query_split split;
    struct fanout **fanouts;
    size_t len; /* that must be released */
};

static void word_round_release(struct word_round *r)
{
    for (size_t i = 0; i < r->len; i++) {
        fanout_release(r->fanouts[i]);
    }
}
SCOPE_VALUE(struct word_round, word_round_release);

size_t word_matches_place(const struct word_matches *m, uint64_t code)
{
    const uint64_t *found = m->len == 0 ? NULL
                                        : bsearch(&code, m->codes, m->len, sizeof(code), order_u64);
    return found == NULL ? m->len : (size_t)(found - m->codes);
}

/* A shard without any of the points is asked too, since its words count. */
static enum shoal_err add_requests(struct word_round *r, const struct query_text *text)
{
    const struct collection *c = r->collection;
    struct shard_request *list = arena_array(r->ctx->arena, c->shards_len, sizeof(*list));
    struct fanout *f = arena_array(r->ctx->arena, 1, sizeof(*f));
    TRY_ALLOC(list);
    TRY_ALLOC(f);
    r->fanouts[r->len++] = f;
    TRY(fanout_init(f, c, r->ctx));
    for (size_t s = 0; s < c->shards_len; s++) {
        list[s] = words_request(c, r->ctx, text);
        list[s].words.ids = r->split.ids + r->split.first[s];
        list[s].words.ids_len = r->split.first[s + 1] - r->split.first[s];
        f->requests[s] = &list[s];
    }
    return SHOAL_OK;
}

/* Of points with one id in several groups of shards, the best counts. */
static enum shoal_err take_postings(const struct word_round *r, size_t shard,
                                    const struct shard_words *one, const struct shard_text *text,
                                    struct word_matches *out, struct errbuf *why)
{
    const size_t *points = r->split.place + r->split.first[shard];
    if (one->listed != r->split.first[shard + 1] - r->split.first[shard]) {
        return err_set(why, SHOAL_EUNSUPPORTED, "a node of an earlier version sends no postings");
    }
    float *sums = arena_array(r->ctx->arena, one->listed, sizeof(*sums));
    size_t *words = arena_array(r->ctx->arena, one->len, sizeof(*words));
    TRY_ALLOC(sums);
    TRY_ALLOC(words);
    for (size_t i = 0; i < one->len; i++) {
        words[i] = word_matches_place(out, one->codes[i]);
    }
    for (size_t i = 0; i < one->postings_len; i++) {
        const struct shard_posting p = one->postings[i];
        if (p.point >= one->listed || p.word >= one->len) {
            return err_set(why, SHOAL_EPROTO, "a shard has sent a posting that was not asked for");
        }
        const size_t word = words[p.word];
        if (word < out->len) {
            const float norm = bm25_norm(text, (float)one->lengths[p.point]);
            sums[p.point] += bm25_score(text, text->weights[word], (float)p.times, norm);
            out->has[word * r->query->ids_len + points[p.point]] = true;
        }
    }
    for (size_t i = 0; i < one->listed; i++) {
        out->scores[points[i]] = fmaxf(out->scores[points[i]], sums[i]);
    }
    return SHOAL_OK;
}

static enum shoal_err take_answers(const struct word_round *r, size_t i, struct word_matches *out,
                                   struct errbuf *why)
{
    const struct fanout *f = r->fanouts[i];
    struct shard_words all;
    struct shard_text text;
    *out = (struct word_matches){ .len = 0 };
    const enum shoal_err rc = words_sum(f, &all, why);
    if (rc == SHOAL_EINVAL) { /* The field has no such index. */
        err_clear(why);
        return SHOAL_OK;
    }
    TRY(rc);
    TRY(words_weigh_counts(&r->query->texts[i], &all, r->ctx->arena, &text));
    *out = (struct word_matches){
        .scores = arena_array(r->ctx->arena, r->query->ids_len, sizeof(*out->scores)),
        .codes = text.codes,
        .len = text.len,
        .has = arena_array(r->ctx->arena, text.len * r->query->ids_len, sizeof(*out->has)),
    };
    TRY_ALLOC(out->scores);
    TRY_ALLOC(out->has);
    for (size_t s = 0; s < f->len; s++) {
        if (f->calls[s].result.rc == SHOAL_OK) {
            TRY(take_postings(r, s, &f->calls[s].result.words, &text, out, why));
        }
    }
    return SHOAL_OK;
}

enum shoal_err word_matches_find(const struct collection *c, const struct query_context *ctx,
                                 const struct word_matches_query *q, struct word_matches *out,
                                 struct errbuf *why)
{
    SCOPED(word_round_release) struct word_round r = { c, ctx, q, .len = 0 };
    const struct query_points points = {
        .ids = arena_array(ctx->arena, q->ids_len, sizeof(*q->ids)), .len = q->ids_len
    };
    r.fanouts = (struct fanout **)arena_array(ctx->arena, q->texts_len, sizeof(*r.fanouts));
    TRY_ALLOC(points.ids);
    TRY_ALLOC(r.fanouts);
    memcpy(points.ids, q->ids, q->ids_len * sizeof(*q->ids));
    TRY(query__split(c, ctx, &points, &r.split));
    for (size_t i = 0; i < q->texts_len; i++) {
        TRY(add_requests(&r, &q->texts[i]));
    }
    fanouts_run(r.fanouts, r.len, c->helpers);
    for (size_t i = 0; i < q->texts_len; i++) {
        TRY(take_answers(&r, i, &out[i], why));
    }
    return SHOAL_OK;
}
