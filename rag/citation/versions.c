#include "rag/citation/versions.h"

#include "base/scope.h"
#include "query/own.h"
#include "rag/ingest/documents_head.h"
#include "server/auth/caller.h"

static enum shoal_err find_head_id(const struct collection *c, const struct passage *p,
                                   struct arena *arena, struct point_id *out)
{
    struct slice owner = collection_owner(c);
    if (p->tenant.len > 0) {
        owner = caller_tenant_members(p->tenant, arena);
        TRY(owner.len > 0 ? SHOAL_OK : SHOAL_ENOMEM);
    }
    *out = documents_key_id(owner, p->document);
    return SHOAL_OK;
}

static const struct shard_record *find_record(const struct query_records *found,
                                              const struct point_id *id)
{
    for (size_t i = 0; i < found->len; i++) {
        if (point_id_compare(&found->records[i].id, id) == 0) {
            return &found->records[i];
        }
    }
    return NULL;
}

/* The payload is an array with the version, which heads of earlier releases lack. */
static enum shoal_err read_version(const struct shard_record *head, uint64_t *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value v;
    TRY(payload_parse(head->payload, &doc));
    struct json_iter it = json_iter(json_root(doc));
    if (!json_next(&it, NULL, &v) || !json_u64(v, out) || *out == 0) {
        *out = 1;
    }
    return SHOAL_OK;
}

enum shoal_err citations_add_versions(const struct collection *c, const struct query_context *ctx,
                                      struct passage *list, size_t len, struct errbuf *why)
{
    struct passage *lacking[PASSAGES_MAX];
    struct point_id ids[2 * PASSAGES_MAX]; /* of each passage, and of its head */
    size_t count = 0;
    assert(len <= PASSAGES_MAX);
    for (struct passage *p = list; p < list + len; p++) {
        if (p->version == 0 && p->document.len > 0 && p->digest.text != 0) {
            ids[2 * count] = p->id;
            TRY(find_head_id(c, p, ctx->arena, &ids[(2 * count) + 1]));
            lacking[count++] = p;
        }
    }
    if (count == 0) {
        return SHOAL_OK;
    }
    const struct shard_fetch what = { .with_payload = true,
                                      .path = SLICE_LIT(DOCUMENT_VERSION_MEMBER) };
    struct query_records found;
    const enum shoal_err rc = query_fetch(c, ctx, ids, 2 * count, &what, &found, why);
    if (query_may_skip(ctx, rc, why)) {
        err_clear(why);
        return SHOAL_OK;
    }
    TRY(rc);
    for (size_t i = 0; i < count; i++) {
        const struct shard_record *chunk = find_record(&found, &ids[2 * i]);
        const struct shard_record *head = find_record(&found, &ids[(2 * i) + 1]);
        /* Under several shard keys, documents of one id are different records. */
        if (chunk != NULL && head != NULL && chunk->shard == head->shard) {
            TRY(read_version(head, &lacking[i]->version));
        }
    }
    return SHOAL_OK;
}
