#include "client/ingest/collection_store.h"

#include "client/handle.h"
#include "sync/shard_key.h"

#define BODY_MAX (1u << 20)

static const struct collection_store *whole_of(const struct document_store *s)
{
    return (const struct collection_store *)s;
}

/* Calls "/v1/collections/NAME<rest>". */
static enum shoal_err call_v1(const struct document_store *s, const char *method, const char *rest,
                              const struct buf *body, struct json_doc **doc,
                              struct json_value *result, struct errbuf *why)
{
    char path[sizeof("/v1") + HANDLE_PATH_MAX] = "/v1";
    *doc = NULL;
    const enum shoal_err rc = handle__path(path + strlen(path), s->collection, rest, why);
    return rc == SHOAL_OK ? handle__call_path(whole_of(s)->db, method, path, body, doc, result, why)
                          : rc;
}

static enum shoal_err call(const struct document_store *s, enum store_operation operation,
                           const struct buf *request, struct json_doc **doc,
                           struct json_value *reply, struct errbuf *why)
{
    static const char *const paths[] = { [STORE_LIST] = "/documents/list",
                                         [STORE_PUT] = "/documents",
                                         [STORE_SET_READERS] = "/documents/readers",
                                         [STORE_DELETE] = "/documents/delete" };
    return call_v1(s, operation == STORE_PUT ? "PUT" : "POST", paths[operation], request, doc,
                   reply, why);
}

static enum shoal_err create(const struct document_store *s, struct errbuf *why)
{
    struct buf body;
    struct json_doc *doc = NULL;
    struct json_value result;
    buf_init(&body, BODY_MAX);
    (void)buf_printf(&body, "{\"shard_number\":%u%s}",
                     whole_of(s)->shards == 0 ? 1 : whole_of(s)->shards,
                     s->shard_key == NULL ? "" : ",\"sharding_method\":\"custom\"");
    const enum shoal_err rc = call_v1(s, "PUT", "", &body, &doc, &result, why);
    json_free(doc);
    buf_release(&body);
    return rc;
}

/* --- the shard key -------------------------------------------------------------------------- */

/* Whether the list of a collection's keys has the one that stands in the body. */
static bool has_key(struct json_value result, struct slice body)
{
    struct json_value list;
    struct json_value item;
    struct json_value key;
    bool found = false;
    if (!json_get(result, "shard_keys", &list)) {
        return false;
    }
    for (struct json_iter it = json_iter(list); !found && json_next(&it, NULL, &item);) {
        struct buf text;
        buf_init(&text, BODY_MAX);
        (void)buf_append_str(&text, "{\"shard_key\":");
        if (json_get(item, "key", &key)) {
            (void)json_print(key, &text);
        }
        (void)buf_append_char(&text, '}');
        found = slice_equal(buf_slice(&text), body);
        buf_release(&text);
    }
    return found;
}

/* Makes the shard key, where one is given, when it is not there. */
static enum shoal_err ensure_key(const struct document_store *s, struct errbuf *why)
{
    struct buf none;
    struct buf body;
    struct json_writer w;
    struct json_doc *doc;
    struct json_value result;
    if (s->shard_key == NULL) {
        return SHOAL_OK;
    }
    buf_init(&none, 1);
    json_begin_body(&w, &body, BODY_MAX);
    shard_key_put(&w, s->shard_key);
    json_end_object(&w);
    enum shoal_err rc = handle__call(whole_of(s)->db, "GET", s->collection, "/shards", &none, &doc,
                                     &result, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (!has_key(result, buf_slice(&body))) {
        rc = handle__call_plain(whole_of(s)->db, "PUT", s->collection, "/shards", &body, why);
        rc = rc == SHOAL_EEXISTS ? SHOAL_OK : rc; /* somebody else was faster */
    }
done:
    json_free(doc);
    buf_release(&body);
    return rc;
}

static enum shoal_err find(const struct document_store *s, bool *is_there, struct errbuf *why)
{
    static const struct buf none;
    struct json_doc *doc;
    struct json_value v;
    const enum shoal_err rc = handle__call(whole_of(s)->db, "GET", s->collection, "/exists", &none,
                                           &doc, &v, why);
    *is_there = false;
    if (rc == SHOAL_OK && json_get(v, "exists", &v)) {
        (void)json_bool(v, is_there);
    }
    json_free(doc);
    return rc == SHOAL_OK && *is_there ? ensure_key(s, why) : rc;
}

struct collection_store collection_store_of(struct shoal *db, const char *collection,
                                            const char *shard_key, uint32_t shards)
{
    return (struct collection_store){
        { collection, shard_key, db->clock, find, create, call, false, NULL }, db, shards
    };
}
