#include "sync/stored.h"

#include "base/json/json_literal.h"
#include "base/scope.h"
#include "base/shard_key.h"

#include <time.h>

#define BODY_MAX (32u << 20)
#define DOCUMENTS_PER_PAGE 1000

int64_t stored_time(struct json_value document)
{
    char text[32];
    struct tm parts = { 0 };
    (void)slice_put(text, sizeof(text), 0, json_string_or(document, "stored", ""));
    return strptime(text, "%Y-%m-%dT%H:%M:%S", &parts) == NULL ? 0 : timegm(&parts);
}

enum shoal_err stored_list(const struct document_store *from, const char *key, struct slice json,
                           stored_take_fn *take, void *arg, struct errbuf *why)
{
    char offset[64] = "";
    do {
        SCOPED(buf_release) struct buf body = buf_make(BODY_MAX);
        SCOPED(json_free) struct json_doc *doc = NULL;
        struct json_value page;
        struct json_value v;
        (void)JSON_BUILD(&body, KV_INT("limit", DOCUMENTS_PER_PAGE),
                         KV_IF(offset[0] != '\0', KV("offset", offset)), KV_RAW(key, json),
                         shard_key_member(from->shard_key));
        TRY(from->call(from, STORE_LIST, &body, &doc, &page, why));
        (void)slice_put(offset, sizeof(offset), 0, json_string_or(page, "next_offset", ""));
        if (json_get(page, "documents", &v)) {
            for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
                TRY(take(arg, v));
            }
        }
    } while (offset[0] != '\0');
    return SHOAL_OK;
}

enum shoal_err stored_change(const struct document_store *in, enum store_operation operation,
                             const char *const *ids, size_t len, const char *json,
                             uint64_t *removed, struct errbuf *why)
{
    SCOPED(buf_release) struct buf body = buf_make(BODY_MAX);
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value result;
    if (len == 0 || (json == NULL && operation != STORE_DELETE)) {
        return SHOAL_OK;
    }
    (void)JSON_BUILD(
        &body, KV_LIST("documents", (const void *)ids, len, json_str_type),
        KV_IF(json != NULL, KV_RAW(operation == STORE_SET_READERS ? "readers" : "metadata",
                                   slice_from_str(json))),
        shard_key_member(in->shard_key));
    TRY(in->call(in, operation, &body, &doc, &result, why));
    if (removed != NULL) {
        *removed += json_u64_or(result, "deleted", 0);
    }
    return SHOAL_OK;
}
