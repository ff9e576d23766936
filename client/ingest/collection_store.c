#include "client/ingest/collection_store.h"

#include "base/json/json_literal.h"
#include "base/scope.h"
#include "base/shard_key.h"
#include "client/handle.h"

#define BODY_MAX (1u << 20)

static const struct collection_store *whole_of(const struct document_store *s)
{
    return (const struct collection_store *)s;
}

/* Calls "/v1/collections/NAME<rest>". */
static enum shoal_err call_v1(const struct document_store *s, struct shoal *db, const char *method,
                              const char *rest, const struct buf *body, struct json_doc **doc,
                              struct json_value *result, struct errbuf *why)
{
    char path[sizeof("/v1") + HANDLE_PATH_MAX] = "/v1";
    *doc = NULL;
    const enum shoal_err rc = handle__path(path + strlen(path), s->collection, rest, why);
    return rc == SHOAL_OK ? handle__call_path(db, method, path, body, doc, result, why) : rc;
}

static enum shoal_err call(const struct document_store *s, enum store_operation operation,
                           const struct buf *request, struct json_doc **doc,
                           struct json_value *reply, struct errbuf *why)
{
    static const char *const paths[] = {
        [STORE_LIST] = "/documents/list",           [STORE_PUT] = "/documents",
        [STORE_SET_READERS] = "/documents/readers", [STORE_SET_METADATA] = "/documents/metadata",
        [STORE_MIRROR] = "/documents/mirror",       [STORE_BACKLOG] = "/backlog",
        [STORE_CONVERTERS] = "/converters",         [STORE_DELETE] = "/documents/delete"
    };
    if (operation == STORE_COUNT) {
        return handle__call(whole_of(s)->db, "POST", s->collection, "/points/count", request, doc,
                            reply, why);
    }
    struct shoal db = *whole_of(s)->db;
    db.shows_downloads = true; /* sync/send.c */
    return call_v1(s, &db,
                   operation == STORE_PUT                                        ? "PUT"
                   : operation == STORE_BACKLOG || operation == STORE_CONVERTERS ? "GET"
                                                                                 : "POST",
                   paths[operation], request, doc, reply, why);
}

static enum shoal_err create(const struct document_store *s, struct errbuf *why)
{
    SCOPED(buf_release) struct buf body = buf_make(BODY_MAX);
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value result;
    (void)JSON_BUILD(&body, KV_IF(s->shards > 0, KV("shard_number", s->shards)),
                     KV_IF(s->shard_key != NULL, KV("sharding_method", "custom")));
    struct shoal db = handle__as_itself(whole_of(s)->db); /* A user cannot manage collections. */
    return call_v1(s, &db, "PUT", "", &body, &doc, &result, why);
}

/* --- the shard key -------------------------------------------------------------------------- */

/* Whether the list of a collection's keys has the one that stands in the body. */
static bool has_key(struct json_value result, struct slice body)
{
    struct json_value list;
    struct json_value item;
    struct json_value key;
    if (!json_get(result, "shard_keys", &list)) {
        return false;
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &item);) {
        SCOPED(buf_release) struct buf text = buf_make(BODY_MAX);
        if (json_get(item, "key", &key) && JSON_BUILD(&text, KV("shard_key", key)) == SHOAL_OK &&
            slice_equal(buf_slice(&text), body)) {
            return true;
        }
    }
    return false;
}

static enum shoal_err get(const struct document_store *s, const char *rest, struct json_doc **doc,
                          struct json_value *result, struct errbuf *why)
{
    const struct buf none = buf_make(1);
    struct shoal db = handle__as_itself(whole_of(s)->db);
    return handle__call(&db, "GET", s->collection, rest, &none, doc, result, why);
}

/* Makes the shard key when it is not there. */
static enum shoal_err ensure_key(const struct document_store *s, struct errbuf *why)
{
    SCOPED(buf_release) struct buf body = buf_make(BODY_MAX);
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value result;
    (void)JSON_BUILD(&body, shard_key_member(s->shard_key));
    TRY(get(s, "/shards", &doc, &result, why));
    if (has_key(result, buf_slice(&body))) {
        return SHOAL_OK;
    }
    struct shoal db = handle__as_itself(whole_of(s)->db);
    const enum shoal_err rc = handle__call_plain(&db, "PUT", s->collection, "/shards", &body, why);
    return rc == SHOAL_EEXISTS ? SHOAL_OK : rc; /* somebody else was faster */
}

static enum shoal_err find(const struct document_store *s, bool *is_there, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value result;
    *is_there = false;
    TRY(get(s, "/exists", &doc, &result, why));
    *is_there = json_is_true(result, "exists");
    return *is_there && s->shard_key != NULL ? ensure_key(s, why) : SHOAL_OK;
}

struct collection_store collection_store_of(struct shoal *db, const char *collection,
                                            const char *shard_key, uint32_t shards)
{
    return (struct collection_store){ { collection, shard_key, db->clock, find, create, call,
                                        .shards = shards, .wait_ms = db->timeout_ms,
                                        .may_convert = true },
                                      db };
}
