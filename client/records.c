/* The calls that get, list, count, update and delete documents. Each is one request. */
#include "client/records.h"

#include "base/json/json_members.h"
#include "base/mem.h"
#include "base/scope.h"
#include "base/shard_key.h"
#include "client/embedder.h"

struct reply {
    struct json_doc *doc;
    struct json_value result;
};

static void reply_release(struct reply *r)
{
    json_free(r->doc);
}
SCOPE_VALUE(struct reply, reply_release);

static enum shoal_err post(struct shoal *db, const char *collection, const char *rest, bool reads,
                           const struct json_kv *members, struct reply *out, struct errbuf *why)
{
    SCOPED(buf_release) struct buf body = buf_make(HANDLE_BODY_MAX);
    char path[sizeof("/v1") + HANDLE_PATH_MAX] = "/v1";
    const struct backend_reading how = { .latest = reads && handle__reading(db).latest };
    TRY(handle__read_path(path + strlen(path), collection, rest, how, why));
    (void)json_build(&body, members);
    return handle__call_path(db, "POST", path, &body, &out->doc, &out->result, why);
}

enum shoal_err records__check_json(const char *name, const char *text, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    const enum shoal_err rc = text == NULL ? SHOAL_OK : json_parse(slice_from_str(text), &doc, why);
    return rc == SHOAL_OK ? rc : err_at(why, rc, "%s", name);
}

static struct json_kv json_if_given(const char *key, const char *json)
{
    return KV_IF(json != NULL, KV_RAW(key, slice_from_str(json)));
}

static struct json_kv text_if_given(const char *key, const char *text)
{
    return KV_IF(text != NULL, KV(key, text));
}

static enum shoal_err print(struct json_value v, char **out)
{
    SCOPED(buf_release) struct buf text = buf_make(SIZE_MAX / 2);
    TRY(json_print(v, &text));
    *out = mem_strndup(text.data, text.len);
    return *out != NULL ? SHOAL_OK : SHOAL_ENOMEM;
}

/* --- reading ---------------------------------------------------------------------------------- */

/* An offset is the JSON of "next_offset", which may be a number or a string. */
static enum shoal_err list_page(struct shoal *db, const char *collection,
                                const struct shoal_list *l, char **json, char **next,
                                struct errbuf *why)
{
    SCOPED(reply_release) struct reply reply = { 0 };
    SCOPED(mem_free) char *offset = NULL;
    struct json_value v;
    const uint64_t limit = l->limit == 0 && l->ids != NULL ? l->ids_len : l->limit;
    TRY(records__check_json("filter", l->filter, why));
    TRY(records__check_json("offset", l->offset, why));
    TRY(post(db, collection, "/documents/list", true,
             JSON_KVS(KV_IF(l->ids != NULL,
                            KV_LIST("documents", (const void *)l->ids, l->ids_len, json_str_type)),
                      json_if_given("filter", l->filter), json_if_given("offset", l->offset),
                      text_if_given("order_by", l->order_by), KV_IF(limit > 0, KV("limit", limit)),
                      KV_IF(l->descending, KV_BOOL("descending", true)),
                      KV_IF(l->with_text, KV_BOOL("with_text", true)),
                      shard_key_member(l->shard_key)),
             &reply, why));
    if (json_get(reply.result, "next_offset", &v) && json_kind(v) != JSON_NULL) {
        TRY(print(v, &offset));
    }
    TRY(print(json_root(reply.doc), json));
    *next = TAKE(offset);
    return SHOAL_OK;
}

int shoal_list_documents(struct shoal *db, const char *collection, const struct shoal_list *list,
                         char **json, char **next, char *why)
{
    struct errbuf err = { 0 };
    *json = *next = NULL;
    return handle__finish(list_page(db, collection, list, json, next, &err), &err, why);
}

static enum shoal_err count_matching(struct shoal *db, const char *collection, const char *filter,
                                     struct reply *reply, struct errbuf *why)
{
    TRY(records__check_json("filter", filter, why));
    return post(db, collection, "/documents/count", true, JSON_KVS(json_if_given("filter", filter)),
                reply, why);
}

int shoal_count_documents(struct shoal *db, const char *collection, const char *filter,
                          uint64_t *out, char *why)
{
    SCOPED(reply_release) struct reply reply = { 0 };
    struct errbuf err = { 0 };
    const enum shoal_err rc = count_matching(db, collection, filter, &reply, &err);
    *out = rc == SHOAL_OK ? json_u64_or(reply.result, "count", 0) : 0;
    return handle__finish(rc, &err, why);
}

/* --- writing ---------------------------------------------------------------------------------- */

void records__put_fields(struct json_writer *w, const void *fields)
{
    const struct shoal_fields *f = fields;
    JSON_ADD(w, text_if_given("title", f->title), text_if_given("source", f->source),
             text_if_given("expires_at", f->expires_at), KV_IF(f->ttl_s > 0, KV("ttl", f->ttl_s)),
             KV_IF(f->allow_empty, KV_BOOL("allow_empty", true)),
             KV_IF(f->if_version != NULL, KV("if_version", *f->if_version)),
             embedder__vector_member(f->vector, f->dim));
}

static enum shoal_err update_one(struct shoal *db, const char *collection,
                                 const struct shoal_update *u, uint64_t *version,
                                 struct errbuf *why)
{
    SCOPED(reply_release) struct reply reply = { 0 };
    struct json_value v;
    TRY(records__check_json("metadata", u->labels.metadata, why));
    TRY(records__check_json("readers", u->labels.readers, why));
    TRY(post(
        db, collection, "/documents/update", false,
        JSON_KVS(KV_ARRAY("documents",
                          KV_OBJECT(NULL, text_if_given("id", u->id),
                                    text_if_given("text", u->text), text_if_given("type", u->type),
                                    json_if_given("metadata", u->labels.metadata),
                                    json_if_given("readers", u->labels.readers),
                                    KV_BY(NULL, records__put_fields, &u->fields))),
                 shard_key_member(u->shard_key)),
        &reply, why));
    if (json_get(reply.result, "documents", &v)) {
        struct json_iter it = json_iter(v);
        if (json_next(&it, NULL, &v) && json_get_u64(v, "version", version)) {
            return SHOAL_OK;
        }
    }
    return err_set(why, SHOAL_EPROTO, "the answer has no version");
}

int shoal_update_document(struct shoal *db, const char *collection,
                          const struct shoal_update *update, uint64_t *version, char *why)
{
    struct errbuf err = { 0 };
    uint64_t unwanted = 0;
    version = version != NULL ? version : &unwanted;
    *version = 0;
    return handle__finish(update_one(db, collection, update, version, &err), &err, why);
}

static void put_ids(struct json_writer *w, const void *deletion)
{
    const struct shoal_deletion *d = deletion;
    json_begin_array(w);
    for (size_t i = 0; i < d->ids_len; i++) {
        JSON_ADD(w, d->if_versions == NULL ? KV(NULL, d->ids[i])
                                           : KV_OBJECT(NULL, KV("id", d->ids[i]),
                                                       KV("if_version", d->if_versions[i])));
    }
    json_end_array(w);
}

static enum shoal_err delete_chosen(struct shoal *db, const char *collection,
                                    const struct shoal_deletion *d, struct reply *reply,
                                    struct errbuf *why)
{
    if ((d->ids != NULL) + (d->filter != NULL) + d->all != 1 ||
        (d->if_versions != NULL && d->ids == NULL)) {
        return err_set(why, SHOAL_EINVAL, "give one of ids, filter and all; versions go with ids");
    }
    TRY(records__check_json("filter", d->filter, why));
    return post(db, collection, "/documents/delete", false,
                JSON_KVS(KV_IF(d->ids != NULL, KV_BY("documents", put_ids, d)),
                         json_if_given("filter", d->filter), KV_IF(d->all, KV_BOOL("all", true)),
                         shard_key_member(d->shard_key)),
                reply, why);
}

int shoal_delete_documents(struct shoal *db, const char *collection,
                           const struct shoal_deletion *deletion, uint64_t *deleted, char *why)
{
    SCOPED(reply_release) struct reply reply = { 0 };
    struct errbuf err = { 0 };
    const enum shoal_err rc = delete_chosen(db, collection, deletion, &reply, &err);
    if (deleted != NULL) {
        *deleted = rc == SHOAL_OK ? json_u64_or(reply.result, "deleted", 0) : 0;
    }
    return handle__finish(rc, &err, why);
}
