#include "client/ingest/ingest_target.h"
#include "client/shard_key.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BODY_MAX (1u << 20)

/* --- requests ------------------------------------------------------------------------------- */

static enum shoal_err path_under(const struct ingest_target *t, const char *root, const char *rest,
                                 char out[HANDLE_PATH_MAX], struct errbuf *why)
{
    char path[HANDLE_PATH_MAX];
    const enum shoal_err rc = handle__path(path, t->collection, rest, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const int n = snprintf(out, HANDLE_PATH_MAX, "%s%s", root, path);
    return n > 0 && n < HANDLE_PATH_MAX
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL, "the collection's name is too long");
}

enum shoal_err target_path(const struct ingest_target *t, const char *rest,
                           char out[HANDLE_PATH_MAX], struct errbuf *why)
{
    char route[64];
    (void)snprintf(route, sizeof(route), "/documents%s", rest);
    return path_under(t, "/v1", route, out, why);
}

struct slice target_text(struct json_value v, const char *key)
{
    struct json_value member;
    struct slice s = SLICE_LIT("");
    if (json_get(v, key, &member)) {
        (void)json_string(member, &s);
    }
    return s;
}

uint64_t target_number(struct json_value v, const char *key)
{
    struct json_value member;
    uint64_t n = 0;
    if (json_get(v, key, &member)) {
        (void)json_u64(member, &n);
    }
    return n;
}

/* --- the collection ------------------------------------------------------------------------- */

static enum shoal_err exists(const struct ingest_target *t, bool *out, struct errbuf *why)
{
    struct buf none;
    struct json_doc *doc;
    struct json_value result;
    struct json_value v;
    *out = false;
    buf_init(&none, 1);
    const enum shoal_err rc = handle__call(t->db, "GET", t->collection, "/exists", &none, &doc,
                                           &result, why);
    if (rc == SHOAL_OK && json_get(result, "exists", &v)) {
        (void)json_bool(v, out);
    }
    json_free(doc);
    return rc;
}

/* Somebody else may have made it meanwhile. */
static enum shoal_err make(const struct ingest_target *t, struct errbuf *why)
{
    char path[HANDLE_PATH_MAX];
    char text[HANDLE_PATH_MAX];
    struct buf body;
    struct json_writer w;
    struct json_doc *doc = NULL;
    struct json_value result;
    enum shoal_err rc = path_under(t, "/v1", "", path, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    buf_init(&body, BODY_MAX);
    json_writer_init(&w, &body);
    json_begin_object(&w);
    json_key(&w, "shard_number");
    json_put_u64(&w, t->shards == 0 ? 1 : t->shards);
    if (t->shard_key != NULL) {
        json_key(&w, "sharding_method");
        json_put_str(&w, "custom");
    }
    json_end_object(&w);
    rc = handle__call_path(t->db, "PUT", path, &body, &doc, &result, why);
    json_free(doc);
    buf_release(&body);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_EEXISTS ? SHOAL_OK : rc;
    }
    (void)snprintf(text, sizeof(text), "created the collection %s", t->collection);
    report_note(t->report, NULL, text);
    return SHOAL_OK;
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
static enum shoal_err ensure_key(const struct ingest_target *t, struct errbuf *why)
{
    struct buf none;
    struct buf body;
    struct json_writer w;
    struct json_doc *doc;
    struct json_value result;
    if (t->shard_key == NULL) {
        return SHOAL_OK;
    }
    buf_init(&none, 1);
    buf_init(&body, BODY_MAX);
    json_writer_init(&w, &body);
    json_begin_object(&w);
    shard_key_put(&w, t->shard_key);
    json_end_object(&w);
    enum shoal_err rc = handle__call(t->db, "GET", t->collection, "/shards", &none, &doc, &result,
                                     why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (!has_key(result, buf_slice(&body))) {
        rc = handle__call_plain(t->db, "PUT", t->collection, "/shards", &body, why);
        rc = rc == SHOAL_EEXISTS ? SHOAL_OK : rc; /* somebody else was faster */
    }
done:
    json_free(doc);
    buf_release(&body);
    return rc;
}

enum shoal_err target_find(const struct ingest_target *t, bool *is_there, struct errbuf *why)
{
    const enum shoal_err rc = exists(t, is_there, why);
    return rc == SHOAL_OK && *is_there ? ensure_key(t, why) : rc;
}

enum shoal_err target_ensure(const struct ingest_target *t, struct errbuf *why)
{
    bool is_there;
    enum shoal_err rc = target_find(t, &is_there, why);
    if (rc != SHOAL_OK || is_there) {
        return rc;
    }
    rc = make(t, why);
    return rc == SHOAL_OK ? ensure_key(t, why) : rc;
}
