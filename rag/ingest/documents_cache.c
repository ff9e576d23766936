#include "rag/ingest/documents_cache.h"

#include "base/digest.h"
#include "base/log.h"
#include "query/own.h"
#include "rag/ingest/documents_reuse.h"
#include "rag/ingest/vector_cache.h"
#include "rag/retrieve/passages.h"
#include "server/documents/payload.h"

#include <unistd.h>

#define PAGE_LEN 256
#define SCRATCH_BYTES_MAX (256U << 20)

struct embedded_text {
    struct slice tenant, title, heading, text;
};

/* The default embedder may change, and then its vectors are of no use. */
static bool is_used(const struct documents_batch *b)
{
    return b->cache != NULL && b->collection->embedder[0] != '\0';
}

static void make_key(const struct collection *c, struct embedded_text t,
                     char out[DIGEST_HEX_LEN + 1])
{
    const struct slice owner = collection_owner(c);
    const struct slice parts[] = { slice_from_str(c->embedder),
                                   slice_from_str(c->passage_prefix),
                                   slice_from_str(c->fingerprint),
                                   owner,
                                   owner.len > 0 ? SLICE_LIT("") : t.tenant,
                                   t.title,
                                   t.heading,
                                   t.text };
    struct digest d;
    digest_init(&d);
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        digest_update(&d, &parts[i].len, sizeof(parts[i].len));
        digest_update(&d, parts[i].len > 0 ? parts[i].data : "", parts[i].len);
    }
    digest_end(&d, out);
}

static bool stays(const struct document_in *next, uint64_t digest)
{
    for (size_t k = 0; next != NULL && next->digests != NULL && k < next->chunks_len; k++) {
        if (next->digests[k] == digest) {
            return true;
        }
    }
    return false;
}

static enum shoal_err save_point(const struct documents_writer *w, const struct shard_record *r,
                                 uint32_t space, const struct document_in *next, struct errbuf *why)
{
    if (r->vectors == NULL || r->vectors->of[space] == NULL || r->payload.len == 0) {
        return SHOAL_OK;
    }
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct passage_payload p;
    char key[DIGEST_HEX_LEN + 1];
    TRY(json_parse(r->payload, &doc, why));
    if (stays(next, documents_read_digest(json_root(doc)))) {
        return SHOAL_OK;
    }
    TRY(payload_read(json_root(doc), NULL, &p));
    const struct embedded_text text = { p.tenant, passage_own_title(p.title, p.document), p.section,
                                        p.text };
    make_key(w->collection, text, key);
    return vector_cache_put(w->batch->cache, key, r->vectors->of[space],
                            w->collection->schema.spaces[space].dim, why);
}

void documents_cache_save(const struct documents_writer *w, const struct documents_head *head,
                          const struct document_in *next)
{
    if (!is_used(w->batch) || head->points_len == 0) {
        return;
    }
    struct errbuf why = { 0 };
    struct arena scratch;
    struct query_context ctx = w->ctx;
    uint32_t space = 0;
    arena_init(&scratch, SCRATCH_BYTES_MAX);
    ctx.arena = &scratch;
    enum shoal_err rc = passages_space(w->collection, &space, &why);
    const struct shard_fetch what = { .with_payload = true, .spaces = 1U << space };
    for (size_t at = 0; rc == SHOAL_OK && at < head->points_len; at += PAGE_LEN) {
        const size_t len = head->points_len - at < PAGE_LEN ? head->points_len - at : PAGE_LEN;
        struct query_records page = { .len = 0 };
        arena_reset(&scratch);
        rc = query_fetch(w->collection, &ctx, head->points + at, len, &what, &page, &why);
        for (size_t i = 0; rc == SHOAL_OK && i < page.len; i++) {
            rc = save_point(w, &page.records[i], space, next, &why);
        }
    }
    arena_release(&scratch);
    if (rc != SHOAL_OK) {
        log_warn("replaced vectors are not kept for reuse",
                 LOG_STR("collection", w->collection->name), LOG_ERR(rc, &why));
    }
}

enum shoal_err documents_cache_load(const struct documents_batch *b,
                                    const struct wanted_chunk *list, size_t len)
{
    if (!is_used(b) || access(b->cache->dir, F_OK) != 0) { /* A new folder has no directory. */
        return SHOAL_OK;
    }
    float *vector = NULL;
    for (const struct wanted_chunk *w = list; w < list + len; w++) {
        const struct document_in *d = w->document;
        const struct embedded_text text = { d->tenant, passage_own_title(d->title, d->id),
                                            d->chunks[w->chunk].heading, d->chunks[w->chunk].text };
        char key[DIGEST_HEX_LEN + 1];
        vector = vector != NULL ? vector : arena_array(b->ctx->arena, b->dim, sizeof(*vector));
        if (vector == NULL) {
            return SHOAL_ENOMEM;
        }
        make_key(b->collection, text, key);
        if (vector_cache_get(b->cache, key, vector, b->dim)) {
            d->vectors[w->chunk] = vector;
            vector = NULL;
        }
    }
    return SHOAL_OK;
}
