#include "rag/ingest/documents_embed.h"

#include "base/array.h"
#include "base/hash_map.h"
#include "base/json/json_read.h"
#include "base/utf8.h"
#include "models/routing/metered.h"
#include "rag/ingest/documents_head.h"
#include "rag/ingest/documents_reuse.h"
#include "rag/ingest/documents_split.h"
#include "rag/parts.h"
#include "text/chunk/condense.h"

#include <math.h>
#include <string.h>

/* Texts of one call to the embedder. A provider gets those of the backlog in parallel requests. */
#define EMBED_BATCH 128
#define EMBED_BATCH_BACKGROUND 256
#define EMBED_TEXT_MAX (1u << 20)
/* Rows behind so much of a document, or behind its first part, are condensed to be embedded. */
#define WHOLE_BYTES_MAX (256u << 10)
#define TAILS_KEPT 16

/* --- what is there -------------------------------------------------------------------------- */

/* Found are those that are there, in the order asked. */
static enum shoal_err take_former(struct documents_batch *b, struct document_in *d,
                                  struct errbuf *why)
{
    const struct point_id *ids = d->points;
    const struct shard_fetch what = { .with_payload = true, .spaces = 1u << b->space };
    struct query_records found;
    TRY(query_fetch(b->collection, b->ctx, ids, d->chunks_len, &what, &found, why));
    for (size_t k = 0, f = 0; k < d->chunks_len && f < found.len; k++) {
        const struct shard_record *r = &found.records[f];
        if (point_id_compare(&ids[k], &r->id) == 0) {
            const bool same = r->vectors != NULL &&
                              documents_has_chunk(b->collection, r->payload, d, k);
            d->vectors[k] = same ? r->vectors->of[b->space] : d->vectors[k];
            f++;
        }
    }
    return SHOAL_OK;
}

/* Gives the chunks their ids, which were made without the collection. The vectors of the document's
 * former version are looked for by these ids, which needs no digests. A part gets its ids with its
 * revision. */
static enum shoal_err find_former(struct documents_batch *b, struct document_in *d,
                                  struct errbuf *why)
{
    struct documents_head *head = d->former;
    struct arena *arena = b->ctx->arena;
    d->vectors = arena_array(arena, d->chunks_len, sizeof(*d->vectors));
    if (d->vectors == NULL || (d->digests == NULL && documents_digest(b, d) != SHOAL_OK)) {
        return SHOAL_ENOMEM;
    }
    if (d->is_stored || d->chunks_len == 0 || documents_is_one_of_parts(d)) {
        return SHOAL_OK;
    }
    if (!d->is_placed) {
        TRY(documents_place_ids(b->collection, documents_head_id(b->collection, d->key), head,
                                arena, d->points, d->chunks_len));
        d->is_placed = true;
    }
    if (collection_lacks_model(b->collection)) {
        return SHOAL_OK; /* Only a digest tells the vector of a passage from that of its text. */
    }
    /* A change of the embedder replaces vectors, and leaves the heads as they are. */
    const bool is_by_model = slice_equal(head->embedder, b->embedder) ||
                             (head->is_there && schema_knew_standby(&b->collection->schema));
    return is_by_model ? take_former(b, d, why) : SHOAL_OK;
}

/* --- what is not ---------------------------------------------------------------------------- */

/* Looks among the last few chunks of tails for one that has become the same text. */
static const struct chunk_part *find_equal(const struct chunk_part *const tails[TAILS_KEPT],
                                           const struct chunk_part *p)
{
    for (size_t i = 0; p->chunk.is_tail && i < TAILS_KEPT && tails[i] != NULL; i++) {
        if (slice_equal(tails[i]->chunk.text, p->chunk.text) &&
            slice_equal(tails[i]->chunk.heading, p->chunk.heading) &&
            slice_equal(tails[i]->document->title, p->document->title)) {
            return tails[i];
        }
    }
    return NULL;
}

/* Lists the chunks that have no vector yet. Those that get the vector of another are `sharing`. */
static enum shoal_err list_new(struct documents_batch *b, struct chunk_part **out,
                               struct chunk_part **sharing)
{
    const struct chunk_part *tails[TAILS_KEPT] = { NULL };
    size_t tails_len = 0;
    *out = *sharing = NULL;
    for (struct document_in *d = b->in.list; d < b->in.list + b->in.len; d++) {
        for (size_t k = 0; !d->is_stored && d->problem == NULL && k < d->chunks_len; k++) {
            if (d->vectors[k] != NULL || d->chunks[k].text.len == 0) {
                continue;
            }
            *out = arena_alloc(b->ctx->arena, sizeof(**out));
            if (*out == NULL) {
                return SHOAL_ENOMEM;
            }
            **out = (struct chunk_part){ .chunk = d->chunks[k], .document = d, .whole = k };
            const bool is_late = d->part > 0 || d->chunks[k].is_tail ||
                                 d->chunks[k].begin >= WHOLE_BYTES_MAX;
            if (is_late && chunk_condense(&(*out)->chunk, b->ctx->arena) != SHOAL_OK) {
                return SHOAL_ENOMEM;
            }
            struct chunk_part *p = *out;
            p->equal = find_equal(tails, p);
            if (p->equal != NULL) {
                *out = NULL;
                p->next = *sharing;
                *sharing = p;
                continue;
            }
            if (p->chunk.is_tail) {
                tails[tails_len++ % TAILS_KEPT] = p;
            }
            out = &p->next;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err text_of(const struct chunk_part *p, struct arena *arena, struct slice *out)
{
    struct buf text = buf_make(EMBED_TEXT_MAX);
    (void)chunk_put_embedded(&p->chunk, p->document->title, &text);
    return buf_keep(&text, arena, out);
}

static void share_vectors(const struct chunk_part *sharing)
{
    for (const struct chunk_part *p = sharing; p != NULL; p = p->next) {
        const struct document_in *from = p->equal->document;
        p->document->vectors[p->whole] = from->vectors[p->equal->whole];
        if (p->document->vectors[p->whole] == NULL && from->problem != NULL) {
            p->document->problem = from->problem;
        }
    }
}

/* --- by the server's model -------------------------------------------------------------------- */

/* The chunk whose parts are being added up. */
struct chunk_sum {
    float *vector; /* NULL: the next part is the first of its chunk */
    bool is_truncated;
};

/* The vector of a chunk with several parts is the mean of theirs, weighted by their lengths. */
static enum shoal_err take_vector(struct documents_batch *b, const struct chunk_part *part,
                                  const float *vector, struct chunk_sum *sum)
{
    struct document_in *d = part->document;
    const bool is_last = part->next == NULL || part->next->document != d ||
                         part->next->whole != part->whole;
    if (sum->vector == NULL && !is_last) {
        sum->vector = arena_array(b->ctx->arena, b->dim, sizeof(*sum->vector));
        if (sum->vector == NULL) {
            return SHOAL_ENOMEM;
        }
    }
    float square = 0;
    for (size_t i = 0; sum->vector != NULL && i < b->dim; i++) {
        sum->vector[i] += vector[i] * (float)part->chunk.text.len;
        square += sum->vector[i] * sum->vector[i];
    }
    if (is_last) {
        for (size_t i = 0; sum->vector != NULL && square > 0 && i < b->dim; i++) {
            sum->vector[i] /= sqrtf(square);
        }
        d->vectors[part->whole] = square > 0 ? sum->vector : vector;
        d->chunks_truncated += sum->is_truncated;
        *sum = (struct chunk_sum){ .vector = NULL };
    }
    return SHOAL_OK;
}

/* How far the parts are embedded. */
struct embedding_run {
    struct chunk_part *next;
    struct chunk_sum sum;
    size_t len_max; /* of the next call. A refusal halves it, and a success doubles it. */
    size_t len;     /* of the last call */
    size_t limit;   /* of len_max */
};

static enum shoal_err embed_some(struct documents_batch *b, struct embedding_run *run,
                                 struct embed_result *got, struct errbuf *why)
{
    struct slice list[EMBED_BATCH_BACKGROUND];
    struct metered_texts texts = { .collection = b->collection,
                                   .use = TEXT_PASSAGE,
                                   .model = b->embedder,
                                   .list = list,
                                   .long_texts = run->next->is_last_try
                                                     ? LONG_TEXTS_IN_PARTS
                                                     : LONG_TEXTS_MAY_BE_REFUSED };
    for (const struct chunk_part *p = run->next; p != NULL && texts.len < run->len_max;
         p = p->next) {
        const enum shoal_err rc = text_of(p, b->ctx->arena, &list[texts.len++]);
        run->len = texts.len;
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    const enum shoal_err rc = metered_embed(gateway_model_router(b->gateway), b->ctx, &texts, got,
                                            why);
    b->tokens += got->tokens;
    return rc;
}

static enum shoal_err take_vectors(struct documents_batch *b, struct embedding_run *run,
                                   const struct embed_result *got, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    if (got->dim != b->dim) {
        return err_set(why, SHOAL_EINVAL,
                       "the collection's vectors have %u components, the embedder's %u; make a "
                       "collection for documents",
                       b->dim, got->dim);
    }
    for (size_t i = 0; rc == SHOAL_OK && i < run->len; i++, run->next = run->next->next) {
        run->sum.is_truncated |= embed_result_is_truncated(got, i);
        rc = take_vector(b, run->next, got->vectors + i * got->dim, &run->sum);
    }
    run->len_max = 2 * run->len_max < run->limit ? 2 * run->len_max : run->limit;
    return rc;
}

/* A provider does not say which text it refuses, and words its reasons in many ways. So the call is
 * halved until it has one part, and then that part is halved. A text that is refused at every size
 * fails its document. */
static enum shoal_err meet_refusal(struct documents_batch *b, struct embedding_run *run,
                                   enum shoal_err refusal, struct errbuf *why)
{
    struct document_in *d = run->next->document;
    run->len_max = (run->len + 1) / 2;
    const enum shoal_err rc = run->len > 1 ? SHOAL_OK : documents_shrink(b, run->next);
    if (rc != SHOAL_EINVAL) {
        err_clear(why);
        return rc;
    }
    if (!b->skips_errors) {
        return err_prefix(why, refusal, "the embedder refuses the document %.*s",
                          (int)utf8_cut(d->id, JSON_QUOTE_MAX), d->id.data);
    }
    struct errbuf *problem = arena_array(b->ctx->arena, 1, sizeof(*problem));
    if (problem == NULL) {
        return SHOAL_ENOMEM;
    }
    (void)err_set(problem, refusal, "the embedder refuses it: %s", err_why(why, refusal));
    d->problem = problem;
    while (run->next != NULL && run->next->document == d) {
        run->next = run->next->next;
    }
    run->sum = (struct chunk_sum){ .vector = NULL };
    err_clear(why);
    return SHOAL_OK;
}

static enum shoal_err embed_new(struct documents_batch *b, const struct served_model *model,
                                struct errbuf *why)
{
    const bool is_background = b->ctx->flow == EMBED_FLOW_BACKGROUND;
    const size_t limit = is_background ? EMBED_BATCH_BACKGROUND : EMBED_BATCH;
    struct embedding_run run = { .len_max = limit, .limit = limit };
    struct chunk_part *sharing = NULL;
    enum shoal_err rc = list_new(b, &run.next, &sharing);
    rc = rc == SHOAL_OK ? documents_split(b, model, run.next, why) : rc;
    while (rc == SHOAL_OK && run.next != NULL) {
        struct embed_result got = { .tokens = 0 };
        rc = embed_some(b, &run, &got, why);
        if (rc == SHOAL_OK) {
            rc = take_vectors(b, &run, &got, why);
        } else if (model_is_refusal(rc) && model->provider[0] != '\0') {
            rc = meet_refusal(b, &run, rc, why);
        }
    }
    share_vectors(sharing);
    return rc;
}

static enum shoal_err find_embedder(struct documents_batch *b, struct served_model *model,
                                    struct errbuf *why)
{
    const struct slice embedder = slice_from_str(b->collection->embedder);
    struct model_router *models = model_router_for(gateway_model_router(b->gateway), b->ctx,
                                                   b->collection);
    const enum shoal_err rc = model_router_find(models, MODEL_EMBEDDER, embedder, model, why);
    if (rc != SHOAL_OK) {
        metered_note_embedder(models, b->collection, rc, why);
        return rc;
    }
    b->embedder.data = arena_strndup(b->ctx->arena, model->name, strlen(model->name));
    b->embedder.len = strlen(model->name);
    b->is_at_provider = model->provider[0] != '\0';
    return b->embedder.data == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

/* Embeds each text once. A twin whose first one was refused with its document is tried itself. */
static enum shoal_err reuse_or_embed(struct documents_batch *b, const struct served_model *model,
                                     struct errbuf *why)
{
    static const float awaited = 0;
    struct wanted_chunk *wanted = NULL;
    size_t len = 0;
    enum shoal_err rc = documents_reuse_vectors(b, &wanted, &len, why);
    if (rc != SHOAL_OK || b->ticket.len > 0) {
        return rc;
    }
    for (const struct wanted_chunk *w = wanted; w < wanted + len; w++) {
        w->document->vectors[w->chunk] = w->twin != NULL ? &awaited : NULL;
    }
    rc = embed_new(b, model, why);
    for (const struct wanted_chunk *w = wanted; w < wanted + len; w++) {
        if (w->twin != NULL) {
            w->document->vectors[w->chunk] = w->twin->document->vectors[w->twin->chunk];
        }
    }
    return rc == SHOAL_OK ? embed_new(b, model, why) : rc;
}

enum shoal_err documents_embed_missing(struct documents_batch *b, struct errbuf *why)
{
    struct served_model model;
    const enum shoal_err rc = find_embedder(b, &model, why);
    return rc == SHOAL_OK ? reuse_or_embed(b, &model, why) : rc;
}

/* Documents that go to the backlog are stored although the collection's embedder is away. */
static enum shoal_err embed_changed(struct documents_batch *b, struct errbuf *why)
{
    struct served_model model = { .dim = 0 };
    b->embedder = slice_from_str(b->collection->embedder);
    TRY(b->ticket.len > 0 && b->embedder.len > 0 ? SHOAL_OK : find_embedder(b, &model, why));
    for (size_t i = 0; i < b->in.len; i++) {
        TRY(find_former(b, &b->in.list[i], why));
    }
    return reuse_or_embed(b, &model, why);
}

/* Embeds a copy of the batch for the standby's view of the collection. The operator has asked for
 * these vectors, so the sender does not pay for them. */
static enum shoal_err embed_standby(struct documents_batch *b, const struct collection *view,
                                    struct errbuf *why)
{
    struct documents_batch copy = *b;
    struct query_context unpaid = *b->ctx;
    unpaid.budget = NULL;
    unpaid.used = NULL;
    copy.ctx = &unpaid;
    copy.skips_errors = false;
    copy.collection = view;
    (void)schema_find(&view->schema, SLICE_LIT(""), &copy.space);
    copy.dim = view->schema.spaces[copy.space].dim;
    copy.in.list = arena_array(b->ctx->arena, b->in.len, sizeof(*copy.in.list));
    if (copy.in.list == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < b->in.len; i++) {
        copy.in.list[i] = b->in.list[i];
        copy.in.list[i].chunks_truncated = 0;
    }
    const enum shoal_err rc = embed_changed(&copy, why);
    if (rc != SHOAL_OK) {
        return err_prefix(why, rc,
                          "documents need both embedders until `shoal embedder finish` or `cancel`;"
                          " the standby %s",
                          view->embedder);
    }
    for (size_t i = 0; i < b->in.len; i++) {
        struct document_in *d = &b->in.list[i];
        d->standby_vectors = copy.in.list[i].vectors;
        if (d->chunks_truncated < copy.in.list[i].chunks_truncated) {
            d->chunks_truncated = copy.in.list[i].chunks_truncated;
        }
    }
    b->standby_space = copy.space;
    b->standby_dim = copy.dim;
    return SHOAL_OK;
}

/* --- by the caller ---------------------------------------------------------------------------- */

/* The passages of the request, and behind them those that are found to be missing. */
struct known_passages {
    struct given_passage *list;
    size_t len;
    struct hash_map by_text;
};

/* Returns the passage with this text. One that is new is added, without a vector. */
static struct given_passage *find_or_add(struct known_passages *known, struct slice text)
{
    const uint64_t hash = hash_slice(text);
    for (struct hash_cursor c = hash_map_find(&known->by_text, hash); hash_map_next(&c);) {
        if (slice_equal(known->list[c.position].text, text)) {
            return &known->list[c.position];
        }
    }
    hash_map_add(&known->by_text, hash, known->len);
    known->list[known->len].text = text;
    return &known->list[known->len++];
}

static enum shoal_err refuse_missing(const struct documents_batch *b, const struct document_in *d,
                                     struct errbuf *why)
{
    (void)err_set(why, SHOAL_EINVAL,
                  "the collection's embedder is %s, so %.*s needs the caller's vectors: give its "
                  "`vector`, use a client with that embedder, or send `list_missing`",
                  b->collection->embedder, (int)utf8_cut(d->id, JSON_QUOTE_MAX), d->id.data);
    return err_because(why, ERR_CAUSE_VECTOR_MISSING, SHOAL_EINVAL);
}

/* Gives the chunks that still lack a vector those of the request's passages. */
static enum shoal_err take_passages(struct documents_batch *b, struct errbuf *why)
{
    struct arena *arena = b->ctx->arena;
    const size_t room = b->given->len + b->in.chunks_len;
    struct known_passages known = { .list = arena_array(arena, room, sizeof(*known.list)) };
    struct chunk_part *first = NULL;
    struct chunk_part *sharing = NULL;
    size_t missing_cap = 0;
    TRY_ALLOC(known.list);
    TRY(hash_map_init(&known.by_text, arena, room));
    for (size_t i = 0; i < b->given->len; i++) {
        find_or_add(&known, b->given->list[i].text)->vector = b->given->list[i].vector;
    }
    TRY(list_new(b, &first, &sharing));
    for (const struct chunk_part *p = first; p != NULL; p = p->next) {
        const size_t len_before = known.len;
        struct slice text;
        TRY(text_of(p, arena, &text));
        p->document->vectors[p->whole] = find_or_add(&known, text)->vector.values;
        if (known.len > len_before) {
            TRY(b->given->lists_missing ? SHOAL_OK : refuse_missing(b, p->document, why));
            TRY(ARRAY_PUSH(arena, b->missing, b->missing_len, &missing_cap, text));
        }
    }
    share_vectors(sharing);
    return SHOAL_OK;
}

enum shoal_err documents_find_missing(struct documents_batch *b, struct errbuf *why)
{
    for (struct document_in *d = b->in.list; d < b->in.list + b->in.len; d++) {
        TRY_ALLOC(d->vectors = arena_array(b->ctx->arena, d->chunks_len, sizeof(*d->vectors)));
    }
    return take_passages(b, why);
}

static enum shoal_err take_given(struct documents_batch *b, struct errbuf *why)
{
    struct wanted_chunk *wanted = NULL;
    size_t len = 0;
    b->embedder = slice_from_str(b->collection->embedder);
    for (struct document_in *d = b->in.list; d < b->in.list + b->in.len; d++) {
        TRY(find_former(b, d, why));
        for (size_t k = 0; k < d->chunks_len; k++) {
            d->vectors[k] = d->chunks[k].text.len > 0 ? d->vector.values : NULL;
        }
    }
    if (collection_embedder_kind(b->collection) == EMBEDDER_NONE) {
        return SHOAL_OK;
    }
    TRY(documents_reuse_vectors(b, &wanted, &len, why));
    return take_passages(b, why);
}

enum shoal_err documents_embed(struct documents_batch *b, struct errbuf *why)
{
    struct collection view;
    bool needs_vectors = false;
    for (const struct document_in *d = b->in.list; d < b->in.list + b->in.len; d++) {
        needs_vectors |= d->chunks_len > 0 && !d->is_stored;
    }
    if (!needs_vectors) {
        return SHOAL_OK;
    }
    if (collection_lacks_model(b->collection)) {
        return take_given(b, why);
    }
    const enum shoal_err rc = embed_changed(b, why);
    documents_move_refused(&b->in);
    return rc == SHOAL_OK && collection_view_standby(b->collection, &view)
               ? embed_standby(b, &view, why)
               : rc;
}
