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

static enum shoal_err list(const struct document_store *from, const char *key, struct slice json,
                           bool with_traces, stored_take_fn *take, void *arg, struct errbuf *why)
{
    char offset[64] = "";
    do {
        SCOPED(buf_release) struct buf body = buf_make(BODY_MAX);
        SCOPED(json_free) struct json_doc *doc = NULL;
        struct json_value page;
        struct json_value v;
        (void)JSON_BUILD(&body, KV_INT("limit", DOCUMENTS_PER_PAGE),
                         KV_IF(offset[0] != '\0', KV("offset", offset)), KV_RAW(key, json),
                         KV_IF(with_traces, KV_BOOL("with_traces", true)),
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

enum shoal_err stored_list(const struct document_store *from, const char *key, struct slice json,
                           stored_take_fn *take, void *arg, struct errbuf *why)
{
    return list(from, key, json, false, take, arg, why);
}

enum shoal_err stored_list_with_traces(const struct document_store *from, struct slice filter,
                                       stored_take_fn *take, void *arg, struct errbuf *why)
{
    return list(from, "filter", filter, true, take, arg, why);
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

struct file_removal {
    const char *const *ids;
    size_t len;
    const char *open[STORED_IDS_MAX];
    size_t open_len, closed_len;
    struct json_writer traces; /* It has an open array. */
};

static enum shoal_err take_removed(void *removal, struct json_value document)
{
    struct file_removal *r = removal;
    struct json_value readers;
    const struct slice id = json_string_or(document, "id", "");
    if (!json_get(document, "readers", &readers)) {
        for (size_t i = 0; i < r->len && r->open_len < r->len; i++) {
            r->open[r->open_len] = r->ids[i];
            r->open_len += slice_is(id, r->ids[i]);
        }
        return SHOAL_OK;
    }
    char hash[64] = STORE_TRACE;
    const struct slice source = json_string_or(document, "source", "");
    (void)slice_put(hash, sizeof(hash), strlen(hash), json_string_or(document, "hash", ""));
    /* With a `line` it counts as a file's text, so the given metadata stay too. */
    JSON_PUT(&r->traces, KV("id", id), KV("hash", hash), KV("text", ""), KV_INT("line", 1),
             KV_BOOL("allow_empty", true), KV_IF(source.len > 0, KV("source", source)));
    r->closed_len++;
    return SHOAL_OK;
}

enum shoal_err stored_remove_files(const struct document_store *in, const char *const *ids,
                                   size_t len, uint64_t *removed, struct errbuf *why)
{
    SCOPED(buf_release) struct buf asked = buf_make(BODY_MAX);
    SCOPED(buf_release) struct buf traces = { 0 };
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct file_removal r = { .ids = ids, .len = len };
    struct json_writer w;
    struct json_value result;
    json_writer_init(&w, &asked);
    JSON_ADD(&w, KV_LIST(NULL, (const void *)ids, len, json_str_type));
    TRY(asked.failed);
    json_begin_body(&r.traces, &traces, BODY_MAX);
    json_open_array(&r.traces, "documents");
    TRY(len == 0 ? SHOAL_OK
                 : stored_list(in, "documents", buf_slice(&asked), take_removed, &r, why));
    json_end_array(&r.traces);
    JSON_ADD(&r.traces, shard_key_member(in->shard_key));
    json_end_object(&r.traces);
    TRY(stored_change(in, STORE_DELETE, r.open, r.open_len, NULL, removed, why));
    TRY(r.closed_len == 0 ? SHOAL_OK : in->call(in, STORE_PUT, &traces, &doc, &result, why));
    *removed += r.closed_len;
    return SHOAL_OK;
}
