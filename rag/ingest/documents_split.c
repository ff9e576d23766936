/* Each round counts the tokens of the chunks that are not known to fit, and halves those that do
 * not. Most batches need one round, and none needs more than the logarithm of a chunk's length. */
#include "rag/ingest/documents_split.h"

#include "models/routing/model_router.h"
#include "rag/parts.h"
#include "text/chunk/halve.h"

#define COUNTED_BYTES_MAX (4u << 20) /* of one call */
#define TEXT_BYTES_MAX (1u << 20)

struct splitter {
    struct documents_batch *batch;
    struct model_router *router;
    struct buf texts; /* of the chunks that wait to be counted, one behind the other */
    struct slice list[WORKER_TEXTS_MAX];
    struct chunk_part *waiting[WORKER_TEXTS_MAX];
    size_t len;
    bool has_halved; /* in this round */
};

static enum shoal_err halve(struct documents_batch *b, struct chunk_part *c)
{
    struct text_chunk halves[2];
    struct chunk_part *second = arena_array(b->ctx->arena, 1, sizeof(*second));
    TRY_ALLOC(second);
    TRY(chunk_halve(&c->chunk, b->ctx->arena, halves));
    *second = (struct chunk_part){
        .chunk = halves[1], .document = c->document, .whole = c->whole, .next = c->next
    };
    c->chunk = halves[0];
    c->is_settled = false;
    c->next = second;
    return SHOAL_OK;
}

enum shoal_err documents_shrink(struct documents_batch *b, struct chunk_part *part)
{
    const struct text_chunk *chunk = &part->chunk;
    const size_t span = chunk->end - chunk->begin;
    const size_t own = span < chunk->text.len ? span : chunk->text.len;
    const size_t around = chunk->text.len - own + part->document->title.len + chunk->heading.len;
    if (own >= CHUNK_HALVE_BYTES_MIN && around <= 3 * own) {
        return halve(b, part);
    }
    if (part->is_last_try) {
        return SHOAL_EINVAL;
    }
    part->is_last_try = true;
    return SHOAL_OK;
}

static enum shoal_err count_waiting(struct splitter *s, struct errbuf *why)
{
    const struct documents_batch *b = s->batch;
    uint32_t tokens[WORKER_TEXTS_MAX];
    uint32_t tokens_max = 0;
    const struct worker_texts texts = { .model = b->embedder,
                                        .list = s->list,
                                        .len = s->len,
                                        .wait = { b->ctx->deadline_ns, b->ctx->flow } };
    for (size_t i = 0, at = 0; i < s->len; at += s->list[i++].len) {
        s->list[i].data = s->texts.data + at;
    }
    enum shoal_err rc = model_router_count(s->router, &texts, tokens, &tokens_max, why);
    for (size_t i = 0; rc == SHOAL_OK && i < s->len; i++) {
        if (tokens[i] > tokens_max) {
            rc = halve(s->batch, s->waiting[i]);
            s->has_halved = true;
        }
    }
    s->len = 0;
    buf_reset(&s->texts);
    return rc;
}

/* Halving helps only while the chunk's own text is a good part of what is embedded. */
static enum shoal_err add_waiting(struct splitter *s, struct chunk_part *c)
{
    const size_t before = s->texts.len;
    const size_t own = c->chunk.end - c->chunk.begin;
    c->is_settled = true;
    if (own < CHUNK_HALVE_BYTES_MIN || c->document->title.len + c->chunk.heading.len > 3 * own) {
        return SHOAL_OK;
    }
    (void)buf_append_str(&s->texts, s->batch->collection->passage_prefix);
    (void)chunk_put_embedded(&c->chunk, c->document->title, &s->texts);
    s->list[s->len].len = s->texts.len - before;
    s->waiting[s->len++] = c;
    return s->texts.failed;
}

static enum shoal_err run_rounds(struct splitter *s, struct chunk_part *first, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    do {
        s->has_halved = false;
        for (struct chunk_part *c = first; rc == SHOAL_OK && c != NULL; c = c->next) {
            rc = c->is_settled ? SHOAL_OK : add_waiting(s, c);
            if (rc == SHOAL_OK &&
                (s->len == WORKER_TEXTS_MAX || s->texts.len > COUNTED_BYTES_MAX)) {
                rc = count_waiting(s, why);
            }
        }
        rc = rc == SHOAL_OK && s->len > 0 ? count_waiting(s, why) : rc;
    } while (rc == SHOAL_OK && s->has_halved);
    return rc;
}

enum shoal_err documents_split(struct documents_batch *b, const struct served_model *embedder,
                               struct chunk_part *first, struct errbuf *why)
{
    if (first == NULL || embedder->provider[0] != '\0') {
        return SHOAL_OK;
    }
    struct splitter s = { .batch = b,
                          .router = model_router_for(gateway_model_router(b->gateway), b->ctx,
                                                     b->collection) };
    buf_init(&s.texts, COUNTED_BYTES_MAX + TEXT_BYTES_MAX);
    const enum shoal_err rc = run_rounds(&s, first, why);
    buf_release(&s.texts);
    return rc;
}
