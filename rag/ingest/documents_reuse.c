#include "rag/ingest/documents_reuse.h"

#include "base/json/json_members.h"
#include "base/log.h"
#include "models/embedder_fingerprint.h"
#include "query/own.h"
#include "rag/ingest/documents_cache.h"
#include "rag/ingest/documents_named.h"
#include "rag/payload_index.h"
#include "rag/retrieve/passages.h"
#include "server/auth/caller.h"
#include "server/documents/payload.h"
#include "shard/filter/filter_term.h"

#include <stdlib.h>

/* A write needs only its own shards, so it does not wait long for the others. */
#define LOOKUP_NS UINT64_C(10000000000)
#define PAGE_LEN 1024

/* --- digests ---------------------------------------------------------------------------------- */

enum shoal_err documents_digest(const struct documents_batch *b, struct document_in *d)
{
    /* The default embedder may change, and then its vectors are of no use. Nor is the vector of a
     * whole text that of a passage which stands in another. */
    const struct slice model = b->collection->embedder[0] == '\0' ? b->embedder
                                                                  : given_vector_bytes(d->vector);
    const uint64_t seed = documents_digest_seed(collection_owner(b->collection), model,
                                                passage_own_title(d->title, d->id));
    d->digests = arena_array(b->ctx->arena, d->chunks_len, sizeof(*d->digests));
    for (size_t k = 0; d->digests != NULL && k < d->chunks_len; k++) {
        d->digests[k] = documents_chunk_digest(seed, d->chunks[k].heading, d->chunks[k].text);
    }
    return d->digests == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

uint64_t documents_scan_digest(const struct collection *c, struct slice file_hash)
{
    return documents_mix(documents_mix(1, collection_owner(c)), file_hash);
}

/* --- lookups ---------------------------------------------------------------------------------- */

static struct query_context brief_context(const struct query_context *ctx)
{
    struct query_context brief = *ctx;
    const uint64_t now_ns = clock_mono_ns(ctx->clock);
    const uint64_t half_ns = ctx->deadline_ns > now_ns ? (ctx->deadline_ns - now_ns) / 2 : 0;
    brief.deadline_ns = now_ns + (half_ns < LOOKUP_NS ? half_ns : LOOKUP_NS);
    return brief;
}

const struct collection *documents_reuse_source(struct gateway *g, const struct collection *c,
                                                const struct query_context *ctx)
{
    struct errbuf why = { 0 };
    const struct query_context brief = brief_context(ctx);
    const enum shoal_err rc = payload_index_ensure_hashes(g, c, &brief, DOCUMENTS_DIGEST, &why);
    if (rc != SHOAL_OK) {
        log_info("stored vectors are not reused", LOG_STR("collection", c->name),
                 LOG_ERR(rc, &why));
    }
    return rc == SHOAL_OK ? c : NULL;
}

enum shoal_err documents_find_digests(const struct collection *c, const struct query_context *ctx,
                                      const uint64_t *digests, size_t len,
                                      struct shard_scroll scroll, struct query_records *out,
                                      struct errbuf *why)
{
    const struct query_context brief = brief_context(ctx);
    struct scalar *values = arena_array(ctx->arena, len, sizeof(*values));
    char *texts = arena_array(ctx->arena, len, DOCUMENTS_DIGEST_LEN + 1);
    if (values == NULL || texts == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++, texts += DOCUMENTS_DIGEST_LEN + 1) {
        documents_print_digest(digests[i], texts);
        values[i] = (struct scalar){ .kind = SCALAR_TEXT, .text = slice_from_str(texts) };
    }
    TRY(filter_build(WHERE_ALL(WHERE_IN(DOCUMENTS_DIGEST, values, len), WHERE(scroll.filter)),
                     ctx->arena, &scroll.filter));
    scroll.what.with_payload = true;
    const enum shoal_err rc = query_scroll(c, &brief, &scroll, out, why);
    if (rc != SHOAL_EUNAVAILABLE && rc != SHOAL_ETIMEOUT) {
        return rc;
    }
    log_info("stored vectors are not reused", LOG_STR("collection", c->name), LOG_ERR(rc, why));
    err_clear(why);
    *out = (struct query_records){ .len = 0 };
    return SHOAL_OK;
}

/* --- vectors ---------------------------------------------------------------------------------- */

/* A caller who sees all points takes no vector from a tenant, who could have written any. */
static bool has_chunk(const struct collection *c, struct json_value payload,
                      const struct document_in *d, size_t chunk)
{
    struct passage_payload p;
    return payload_read(payload, NULL, &p) == SHOAL_OK &&
           slice_equal(p.text, d->chunks[chunk].text) &&
           slice_equal(p.section, d->chunks[chunk].heading) &&
           slice_equal(passage_own_title(p.title, p.document),
                       passage_own_title(d->title, d->id)) &&
           (collection_owner(c).len > 0 || slice_equal(p.tenant, d->tenant));
}

bool documents_has_chunk(const struct collection *c, struct slice payload,
                         const struct document_in *d, size_t chunk)
{
    struct json_doc *doc = NULL;
    const bool has = payload.len > 0 && json_parse(payload, &doc, NULL) == SHOAL_OK &&
                     has_chunk(c, json_root(doc), d, chunk);
    json_free(doc);
    return has;
}

static int compare_wanted(const void *a, const void *b)
{
    const struct wanted_chunk *x = a;
    const struct wanted_chunk *y = b;
    return (x->digest > y->digest) - (x->digest < y->digest);
}

static const float **vector_of(const struct wanted_chunk *w)
{
    return &w->document->vectors[w->chunk];
}

uint64_t documents_read_digest(struct json_value payload)
{
    struct json_value v;
    struct slice text = { NULL, 0 };
    char digits[DOCUMENTS_DIGEST_LEN + 1];
    if (json_get(payload, DOCUMENTS_DIGEST, &v) && !json_string(v, &text)) {
        struct json_iter it = json_iter(v);
        (void)(json_next(&it, NULL, &v) && json_string(v, &text));
    }
    (void)slice_put(digits, sizeof(digits), 0, text);
    return strtoull(digits, NULL, 16);
}

static enum shoal_err share_vector(const struct collection *c, const struct shard_record *r,
                                   const float *vector, struct wanted_chunk *list, size_t len)
{
    struct json_doc *doc = NULL;
    TRY(json_parse(r->payload, &doc, NULL));
    const struct json_value payload = json_root(doc);
    const struct wanted_chunk key = { .digest = documents_read_digest(payload) };
    const struct wanted_chunk *w = bsearch(&key, list, len, sizeof(key), compare_wanted);
    while (w != NULL && w > list && w[-1].digest == key.digest) {
        w--;
    }
    for (; w != NULL && w < list + len && w->digest == key.digest && *vector_of(w) == NULL; w++) {
        if (has_chunk(c, payload, w->document, w->chunk)) {
            *vector_of(w) = vector;
        }
    }
    json_free(doc);
    return SHOAL_OK;
}

static void drop_found(struct wanted_chunk *list, size_t *len)
{
    size_t kept = 0;
    for (size_t i = 0; i < *len; i++) {
        list[kept] = list[i];
        kept += *vector_of(&list[i]) == NULL;
    }
    *len = kept;
}

/* Each page asks only for what is still wanted, so the many copies of a text are not all read. */
static enum shoal_err take_vectors(const struct documents_batch *b, const struct collection *from,
                                   struct wanted_chunk *list, size_t *len, struct errbuf *why)
{
    uint32_t space = 0;
    struct query_records page = { .has_next = true };
    struct point_id offset;
    struct shard_scroll scroll = { .limit = PAGE_LEN };
    uint64_t *digests = arena_array(b->ctx->arena, *len, sizeof(*digests));
    /* The batch's collection may be the view of a standby, in which the names are swapped. */
    const struct slice name = from->name == b->collection->name
                                  ? slice_from_str(from->schema.spaces[b->space].name)
                                  : SLICE_LIT("");
    if (digests == NULL || filter_has_vector(name, b->ctx->arena, &scroll.filter) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    if (!schema_find(&from->schema, name, &space) || from->schema.spaces[space].dim != b->dim) {
        return SHOAL_OK;
    }
    scroll.what.spaces = 1U << space;
    while (page.has_next && *len > 0) {
        for (size_t i = 0; i < *len; i++) {
            digests[i] = list[i].digest;
        }
        TRY(documents_find_digests(from, b->ctx, digests, *len, scroll, &page, why));
        for (size_t i = 0; i < page.len; i++) {
            const struct shard_record *r = &page.records[i];
            TRY(r->vectors == NULL ? SHOAL_OK
                                   : share_vector(from, r, r->vectors->of[space], list, *len));
        }
        drop_found(list, len);
        offset = page.next;
        scroll.offset = &offset;
    }
    return SHOAL_OK;
}

static bool has_same_embedder(const struct collection *a, const struct collection *b)
{
    return strcmp(a->embedder, b->embedder) == 0 &&
           strcmp(a->passage_prefix, b->passage_prefix) == 0 &&
           (strcmp(a->fingerprint, b->fingerprint) == 0 ||
            (a->fingerprint[0] != '\0' && b->fingerprint[0] != '\0' &&
             fingerprint_similarity(a->fingerprint, b->fingerprint) >= FINGERPRINT_SIMILARITY_MIN));
}

static bool are_twins(const struct wanted_chunk *a, const struct wanted_chunk *b)
{
    return a->digest == b->digest && slice_equal(a->document->tenant, b->document->tenant) &&
           slice_equal(a->document->chunks[a->chunk].text, b->document->chunks[b->chunk].text);
}

enum shoal_err documents_reuse_vectors(struct documents_batch *b, struct wanted_chunk **out,
                                       size_t *len, struct errbuf *why)
{
    struct wanted_chunk *list = arena_array(b->ctx->arena, b->in.chunks_len, sizeof(*list));
    *out = list;
    *len = 0;
    if (list == NULL) {
        return SHOAL_ENOMEM;
    }
    for (struct document_in *d = b->in.list; d < b->in.list + b->in.len; d++) {
        for (size_t k = 0; !d->is_stored && d->digests != NULL && k < d->chunks_len; k++) {
            if (d->vectors[k] == NULL && d->chunks[k].text.len > 0) {
                list[(*len)++] = (struct wanted_chunk){ d->digests[k], d, k, NULL };
            }
        }
    }
    qsort(list, *len, sizeof(*list), compare_wanted);
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i <= DOCUMENTS_OTHERS_MAX && rc == SHOAL_OK; i++) {
        if (b->sources[i] != NULL && (i == 0 || has_same_embedder(b->collection, b->sources[i]))) {
            rc = take_vectors(b, b->sources[i], list, len, why);
        }
    }
    rc = rc == SHOAL_OK ? documents_cache_load(b, list, *len) : rc;
    drop_found(list, len);
    for (size_t i = 1; i < *len; i++) {
        list[i].twin = are_twins(&list[i - 1], &list[i]) ? &list[i - 1] : NULL;
    }
    return rc;
}
