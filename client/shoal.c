/* The public calls but those on points. Everything but a stream is a route of the HTTP API, made
 * and read here as JSON, so that C and HTTP users get the same answers. */
#include "client/shoal.h"

#include "base/err_json.h"
#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "base/mem.h"
#include "base/percent.h"
#include "base/publication_address.h"
#include "base/scope.h"
#include "client/block.h"
#include "client/download_wait.h"
#include "client/embedder.h"
#include "client/handle.h"
#include "wire/acting.h"
#include "wire/message.h"

#include <stdio.h>
#include <string.h>

#define DEFAULT_TIMEOUT_MS 30000

static const char *const distances[] = { "Cosine", "Dot", "Euclid", "Manhattan" };
static const char *const datatypes[] = { "float32", "float16", "uint8" };

static _Thread_local struct shoal_error last_error = { .cause = "" };

struct shoal_error shoal_last_error(void)
{
    return last_error;
}

int handle__finish(enum shoal_err rc, const struct errbuf *from, char *why)
{
    if (rc != SHOAL_OK) {
        const struct err_detail told = from != NULL ? from->detail : (struct err_detail){ 0 };
        last_error = (struct shoal_error){ err_cause_word(told.cause), told.retry_after_s };
    }
    if (why != NULL) {
        (void)slice_put(why, SHOAL_WHY_MAX, 0,
                        slice_from_str(rc == SHOAL_OK ? "" : err_why(from, rc)));
    }
    switch (rc) {
    case SHOAL_EVALIDATION:
    case SHOAL_ECONFLICT:
    case SHOAL_ESESSION:
    case SHOAL_EPARSE: return SHOAL_E_INVALID;
    case SHOAL_ENOTLEADER: return SHOAL_E_UNAVAILABLE;
    default: return (int)rc;
    }
}

const char *shoal_version(void)
{
    return "libshoal " SHOAL_VERSION;
}

const char *shoal_status_text(int status)
{
    return err_text(err_from_number((unsigned)status));
}

int shoal_open(const char *url, const struct shoal_options *options, struct shoal **out, char *why)
{
    *out = NULL;
    struct errbuf err = { 0 };
    const struct shoal_options given = options != NULL ? *options : (struct shoal_options){ 0 };
    const bool chooses_models = given.providers != NULL || given.model != NULL ||
                                given.no_local_models;
    const bool is_http = url != NULL &&
                         (strncmp(url, "http://", 7) == 0 || strncmp(url, "https://", 8) == 0);
    const bool is_temporary = url != NULL && strcmp(url, "temporary://") == 0;
    const bool is_publication = slice_begins(slice_from_str(url), PUBLICATION_SCHEME);
    const bool is_embedded = is_temporary || is_publication ||
                             (url != NULL && strncmp(url, "file://", 7) == 0);
    const char *key = is_publication ? NULL : given.api_key; /* Its backend takes that one. */
    if (key != NULL && is_embedded) {
        return handle__finish(err_set(&err, SHOAL_EUNSUPPORTED,
                                      "a data directory has no API keys, only a server has"),
                              &err, why);
    }
    struct shoal *db = mem_calloc(1, sizeof(*db));
    if (db == NULL) {
        return handle__finish(SHOAL_ENOMEM, NULL, why);
    }
    db->clock = clock_real();
    db->rand = rand_system();
    db->timeout_ms = given.timeout_ms > 0 ? given.timeout_ms : DEFAULT_TIMEOUT_MS;
    enum shoal_err rc;
    db->key = key == NULL ? NULL : mem_strdup(key);
    if (key != NULL && db->key == NULL) {
        rc = SHOAL_ENOMEM;
    } else if (is_http && key != NULL && strpbrk(key, "\r\n") != NULL) {
        rc = err_set(&err, SHOAL_EINVAL, "the API key has a line break");
    } else if (url == NULL) {
        rc = err_set(&err, SHOAL_EINVAL,
                     "an address is needed: shoal://HOST:PORT or file:///DIR, or http://HOST:PORT");
    } else if (chooses_models && !is_embedded) {
        rc = err_set(&err, SHOAL_EUNSUPPORTED,
                     "a server has its own models; start it with --provider or --models");
    } else if (strncmp(url, "shoal://", 8) == 0) {
        rc = backend_remote_open(url + 8, db->clock, &db->backend, &err);
    } else if (strncmp(url, "ipc://", 6) == 0) {
        rc = backend_socket_open(url + 6, db->clock, &db->backend, &err);
    } else if (is_publication) {
        rc = backend_publication_open(url + strlen(PUBLICATION_SCHEME), &given, db->clock,
                                      &db->backend, &err);
    } else if (is_embedded) {
        rc = backend_embedded_open(is_temporary ? NULL : url + 7, &given, db->clock, &db->backend,
                                   &err);
    } else if (is_http) {
        rc = backend_http_open(url, &db->backend, &err);
    } else {
        rc = err_set(&err, SHOAL_EINVAL,
                     "\"%s\" is no address; give shoal://HOST:PORT or file:///DIR, or "
                     "http://HOST:PORT",
                     url);
    }
    if (rc != SHOAL_OK) {
        mem_free(db->key);
        mem_free(db);
        return handle__finish(rc, &err, why);
    }
    *out = db;
    return SHOAL_E_OK;
}

struct shoal handle__as_itself(const struct shoal *db)
{
    const bool has_key = db->key != NULL && db->key[db->own_key_at] != '\0';
    return (struct shoal){ db->backend,
                           db->clock,
                           db->rand,
                           db->timeout_ms,
                           .key = has_key ? db->key + db->own_key_at : NULL,
                           .embedder = db->embedder };
}

/* Makes another handle to the backend. Its credential is `acting`, followed by that of `db`. */
static enum shoal_err derive(const struct shoal *db, struct buf *acting, struct shoal **out)
{
    size_t len = acting->len;
    SCOPED(mem_free) struct shoal *other = mem_alloc(sizeof(*other));
    *out = NULL;
    TRY_ALLOC(other);
    *other = (struct shoal){ db->backend,
                             db->clock,
                             db->rand,
                             db->timeout_ms,
                             .own_key_at = len + db->own_key_at,
                             .partial = db->partial };
    (void)buf_append_slice(acting, slice_from_str(db->key));
    TRY(buf_cstr(acting) == NULL ? acting->failed : SHOAL_OK);
    other->key = acting->len > 0 ? buf_detach(acting, &len) : NULL;
    other->embedder = embedder__ref(db->embedder);
    atomic_fetch_add(&db->backend->shares, 1);
    *out = TAKE(other);
    return SHOAL_OK;
}

int shoal_share(struct shoal *db, uint32_t timeout_ms, struct shoal **out, char *why)
{
    SCOPED(buf_release) struct buf nobody = buf_make(HANDLE_BODY_MAX);
    const enum shoal_err rc = derive(db, &nobody, out);
    if (rc == SHOAL_OK) {
        (*out)->timeout_ms = timeout_ms > 0 ? timeout_ms : DEFAULT_TIMEOUT_MS;
    }
    return handle__finish(rc, NULL, why);
}

int shoal_partial(struct shoal *db, struct shoal **out, char *why)
{
    const int status = shoal_share(db, db->timeout_ms, out, why);
    if (status == SHOAL_E_OK) {
        (*out)->partial = true;
        shoal_read_latest(*out, atomic_load(&db->latest));
    }
    return status;
}

int shoal_with_embedder(struct shoal *db, const struct shoal_embedder *embedder, struct shoal **out,
                        char *why)
{
    struct errbuf err = { 0 };
    struct handle_embedder *own = NULL;
    *out = NULL;
    const enum shoal_err rc = embedder__new(embedder, &own, &err);
    if (rc != SHOAL_OK) {
        return handle__finish(rc, &err, why);
    }
    const int status = shoal_share(db, db->timeout_ms, out, why);
    if (status != SHOAL_E_OK) {
        embedder__unref(own);
        return status;
    }
    embedder__unref((*out)->embedder);
    (*out)->embedder = own;
    shoal_read_latest(*out, atomic_load(&db->latest));
    return SHOAL_E_OK;
}

static void add_name(struct buf *acting, const char *field, const char *name)
{
    (void)buf_printf(acting, "%s%s=", acting->len > strlen(ACTING_PREFIX) ? "&" : "", field);
    percent_encode(acting, slice_from_str(name));
}

/* A proxy may put its own key in the place of this credential, and the user would then get all the
 * rights of that key. */
static enum shoal_err check_acting(struct shoal *db, struct errbuf *why)
{
    const struct buf none = buf_make(1);
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value caller;
    if (!atomic_load(&db->backend->can_act)) {
        TRY_PREFIX(handle__call_path(db, "GET", "/v1/caller", &none, &doc, &caller, why), why,
                   "the server refuses to act for this user");
        if (!slice_is(json_string_or(caller, "role", ""), "tenant")) {
            return err_set(why, SHOAL_EUNSUPPORTED,
                           "the server does not act for this user; a proxy must pass the "
                           "credential on unchanged");
        }
        atomic_store(&db->backend->can_act, true);
    }
    return SHOAL_OK;
}

int shoal_acting_for(struct shoal *db, const struct shoal_user *user, struct shoal **out, char *why)
{
    SCOPED(buf_release) struct buf acting = buf_make(WIRE_CREDENTIAL_MAX);
    (void)buf_append_str(&acting, ACTING_PREFIX);
    if (user->tenant != NULL) {
        add_name(&acting, "tenant", user->tenant);
    }
    if (user->name != NULL) {
        add_name(&acting, "user", user->name);
    }
    for (size_t i = 0; i < user->groups_len; i++) {
        add_name(&acting, "group", user->groups[i]);
    }
    (void)buf_append_char(&acting, ':');
    struct errbuf err = { 0 };
    enum shoal_err rc = derive(db, &acting, out);
    rc = rc == SHOAL_OK ? check_acting(*out, &err) : rc;
    if (rc == SHOAL_OK) {
        shoal_read_latest(*out, atomic_load(&db->latest));
    } else {
        shoal_close(*out);
        *out = NULL;
    }
    return handle__finish(rc, &err, why);
}

void shoal_close(struct shoal *db)
{
    if (db == NULL) {
        return;
    }
    if (atomic_fetch_sub(&db->backend->shares, 1) == 0) {
        db->backend->ops->close(db->backend);
    }
    embedder__unref(db->embedder);
    mem_free(db->key);
    mem_free(db);
}

void shoal_read_latest(struct shoal *db, bool latest)
{
    atomic_store(&db->latest, latest);
}

/* --- paths and calls ------------------------------------------------------------------------ */

enum shoal_err handle__path(char out[HANDLE_PATH_MAX], const char *name, const char *rest,
                            struct errbuf *why)
{
    if (name == NULL || name[0] == '\0') {
        return err_set(why, SHOAL_EINVAL, "a collection's name is needed");
    }
    SCOPED(buf_release) struct buf encoded = buf_make(HANDLE_BODY_MAX);
    percent_encode(&encoded, slice_from_str(name));
    TRY(buf_cstr(&encoded) == NULL ? encoded.failed : SHOAL_OK);
    return snprintf(out, HANDLE_PATH_MAX, "/collections/%s%s", encoded.data, rest) < HANDLE_PATH_MAX
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL, "the collection's name is too long");
}

enum shoal_err handle__call_path(struct shoal *db, const char *method, const char *path,
                                 const struct buf *body, struct json_doc **doc,
                                 struct json_value *result, struct errbuf *why)
{
    SCOPED(mem_free) char *json = NULL;
    SCOPED(json_free) struct json_doc *answer = NULL;
    *doc = NULL;
    if (body->failed != SHOAL_OK) {
        return err_set(why, body->failed, "the request: %s", err_text(body->failed));
    }
    TRY(embedder__call(db, method, path, buf_slice(body), &json, why));
    const enum shoal_err rc = json_parse(slice_from_str(json), &answer, why);
    TRY(rc == SHOAL_EPARSE ? err_prefix(why, SHOAL_EPROTO, "the answer") : rc);
    if (!json_get(json_root(answer), "result", result)) {
        return err_set(why, SHOAL_EPROTO, "the answer has no result");
    }
    *doc = TAKE(answer);
    return SHOAL_OK;
}

enum shoal_err handle__call(struct shoal *db, const char *method, const char *name,
                            const char *rest, const struct buf *body, struct json_doc **doc,
                            struct json_value *result, struct errbuf *why)
{
    char path[HANDLE_PATH_MAX];
    *doc = NULL;
    const enum shoal_err rc = handle__path(path, name, rest, why);
    return rc == SHOAL_OK ? handle__call_path(db, method, path, body, doc, result, why) : rc;
}

enum shoal_err handle__read_path(char out[HANDLE_PATH_MAX], const char *name, const char *rest,
                                 struct backend_reading how, struct errbuf *why)
{
    char whole[HANDLE_PATH_MAX];
    (void)snprintf(whole, sizeof(whole), "%s%s%s", rest, how.latest ? "&consistency=majority" : "",
                   how.partial ? "&partial=true" : "");
    char *first = strpbrk(whole, "?&");
    if (first != NULL) {
        *first = '?';
    }
    return handle__path(out, name, whole, why);
}

enum shoal_err handle__read(struct shoal *db, const char *name, const char *rest,
                            const struct buf *body, struct json_doc **doc,
                            struct json_value *result, struct errbuf *why)
{
    char path[HANDLE_PATH_MAX];
    *doc = NULL;
    const enum shoal_err rc = handle__read_path(path, name, rest, handle__reading(db), why);
    return rc == SHOAL_OK ? handle__call_path(db, "POST", path, body, doc, result, why) : rc;
}

enum shoal_err handle__call_plain(struct shoal *db, const char *method, const char *name,
                                  const char *rest, const struct buf *body, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value result;
    return handle__call(db, method, name, rest, body, &doc, &result, why);
}

int shoal_call(struct shoal *db, const char *method, const char *path, const char *body,
               char **json, char *why)
{
    *json = NULL;
    struct errbuf err = { 0 };
    if (method == NULL || path == NULL || path[0] != '/') {
        return handle__finish(err_set(&err, SHOAL_EINVAL,
                                      "a method and a path that begins with / are "
                                      "needed"),
                              &err, why);
    }
    enum shoal_err rc = embedder__call(db, method, path, slice_from_str(body), json, &err);
    return handle__finish(rc, &err, why);
}

void shoal_text_free(char *text)
{
    mem_free(text);
}

/* --- collections ---------------------------------------------------------------------------- */

int shoal_collection_create(struct shoal *db, const char *name, const struct shoal_collection *c,
                            char *why)
{
    struct errbuf err = { 0 };
    if ((unsigned)c->distance > SHOAL_MANHATTAN) {
        return handle__finish(err_set(&err, SHOAL_EINVAL, "unknown distance"), &err, why);
    }
    if ((unsigned)c->datatype > SHOAL_UINT8) {
        return handle__finish(err_set(&err, SHOAL_EINVAL, "unknown datatype"), &err, why);
    }
    SCOPED(buf_release) struct buf body = buf_make(HANDLE_BODY_MAX);
    const bool has_hnsw = c->m != 0 || c->ef_construction != 0;
    const uint32_t ef = c->ef_construction == 0 ? 100 : c->ef_construction;
    (void)JSON_BUILD(
        &body,
        KV_OBJECT("vectors", KV("size", c->dim), KV("distance", distances[c->distance]),
                  KV_IF(c->datatype != SHOAL_FLOAT32, KV("datatype", datatypes[c->datatype]))),
        KV("shard_number", c->shards == 0 ? 1 : c->shards),
        KV_IF(has_hnsw,
              KV_OBJECT("hnsw_config", KV("m", c->m == 0 ? 16 : c->m), KV("ef_construct", ef))));
    return handle__finish(handle__call_plain(db, "PUT", name, "", &body, &err), &err, why);
}

int shoal_collection_delete(struct shoal *db, const char *name, char *why)
{
    struct errbuf err = { 0 };
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value result;
    const struct buf none = buf_make(1);
    bool deleted = false;
    enum shoal_err rc = handle__call(db, "DELETE", name, "", &none, &doc, &result, &err);
    if (rc == SHOAL_OK && (!json_bool(result, &deleted) || !deleted)) {
        rc = err_because(&err, ERR_CAUSE_COLLECTION_MISSING,
                         err_set(&err, SHOAL_ENOTFOUND, "Collection `%s` doesn't exist!", name));
    }
    return handle__finish(rc, &err, why);
}

int shoal_collection_info(struct shoal *db, const char *name, char **json, char *why)
{
    *json = NULL;
    struct errbuf err = { 0 };
    char path[HANDLE_PATH_MAX];
    enum shoal_err rc = handle__path(path, name, "", &err);
    return rc != SHOAL_OK ? handle__finish(rc, &err, why)
                          : shoal_call(db, "GET", path, NULL, json, why);
}

int shoal_collection_list(struct shoal *db, char **json, char *why)
{
    return shoal_call(db, "GET", "/collections", NULL, json, why);
}

/* --- ids ------------------------------------------------------------------------------------ */

struct shoal_id shoal_id_number(uint64_t number)
{
    return (struct shoal_id){ .number = number };
}

int shoal_id_parse(const char *text, struct shoal_id *out)
{
    struct point_id id;
    if (point_id_parse(slice_from_str(text), &id) != SHOAL_OK) {
        return SHOAL_E_INVALID;
    }
    *out = id_to_public(&id);
    return SHOAL_E_OK;
}

void shoal_id_print(const struct shoal_id *id, char out[37])
{
    struct point_id inner = id_from_public(id);
    (void)point_id_print(&inner, out);
}

static void put_id(struct json_writer *w, const void *value)
{
    const struct shoal_id *id = value;
    char text[POINT_ID_TEXT_MAX];
    if (id->is_uuid) {
        shoal_id_print(id, text);
        json_put_str(w, text);
    } else {
        json_put_u64(w, id->number);
    }
}

const struct json_type id__type = { .size = sizeof(struct shoal_id), .write = put_id };

bool id__get(struct json_value v, struct shoal_id *out)
{
    struct slice text;
    struct point_id id;
    uint64_t number;
    if (json_u64(v, &number)) {
        *out = shoal_id_number(number);
        return true;
    }
    if (!json_string(v, &text) || point_id_parse_uuid(text, &id) != SHOAL_OK) {
        return false;
    }
    *out = id_to_public(&id);
    return true;
}

/* --- contexts ------------------------------------------------------------------------------- */

static enum shoal_err get_context(struct shoal *db, const char *collection,
                                  const struct shoal_context_query *q, char **text, char **json,
                                  struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *filter = NULL;
    SCOPED(json_free) struct json_doc *recency = NULL;
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(buf_release) struct buf body = buf_make(HANDLE_BODY_MAX);
    char path[3 + HANDLE_PATH_MAX] = "/v1";
    struct json_value result;
    TRY(handle__read_path(path + 3, collection, "/context", handle__reading(db), why));
    TRY_PREFIX(json_parse(slice_from_str(q->filter != NULL ? q->filter : "{}"), &filter, why), why,
               "filter");
    TRY_PREFIX(json_parse(slice_from_str(q->recency != NULL ? q->recency : "{}"), &recency, why),
               why, "recency");
    TRY(JSON_BUILD(&body, KV("text", slice_from_str(q->text)),
                   embedder__vector_member(q->vector, q->dim),
                   KV_IF(q->recency != NULL, KV("recency", json_root(recency))),
                   KV_IF(q->max_tokens > 0, KV("max_tokens", q->max_tokens)),
                   KV_IF(q->limit > 0, KV("limit", q->limit)),
                   KV_IF(q->filter != NULL, KV("filter", json_root(filter)))));
    TRY(handle__call_path(db, "POST", path, &body, &doc, &result, why));
    if (json != NULL) {
        SCOPED(buf_release) struct buf whole = buf_make(SIZE_MAX / 2);
        TRY(json_print(json_root(doc), &whole));
        *json = mem_strndup(whole.data, whole.len);
        TRY_ALLOC(*json);
    }
    const struct slice made = json_string_or(result, "text", "");
    *text = mem_strndup(made.data, made.len);
    return *text != NULL ? SHOAL_OK : SHOAL_ENOMEM;
}

int shoal_context(struct shoal *db, const char *collection, const struct shoal_context_query *query,
                  char **text, char **json, char *why)
{
    struct errbuf err = { 0 };
    char *whole = NULL;
    *text = NULL;
    const enum shoal_err rc = get_context(db, collection, query, text, json != NULL ? &whole : NULL,
                                          &err);
    if (json != NULL) {
        *json = rc == SHOAL_OK ? TAKE(whole) : NULL;
    }
    mem_free(whole);
    return handle__finish(rc, &err, why);
}

/* --- asking --------------------------------------------------------------------------------- */

struct client_listener {
    bool (*event)(void *arg, const char *json);
    void *arg;
    bool is_polled;
    bool has_begun; /* An event has been handed on, so the request cannot be repeated. */
    struct download_wait download;
    enum shoal_err rc;
    struct errbuf *why;
};

/* What goes wrong after a stream was opened comes as its last event: {"type": "error", "code",
 * "message"}. SHOAL_OK for any other. */
static enum shoal_err take_error(struct slice event, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    if (json_parse(event, &doc, why) != SHOAL_OK) {
        return err_prefix(why, SHOAL_EPROTO, "an event");
    }
    if (!json_has_string(json_root(doc), "type", "error")) {
        return SHOAL_OK;
    }
    const struct slice code = json_string_or(json_root(doc), "code", "");
    const struct slice message = json_string_or(json_root(doc), "message", "the answer failed");
    return err_receive(why, err_from_word(code.data, code.len), message,
                       err_detail_of(json_root(doc)));
}

static bool on_piece(void *arg, struct slice json)
{
    struct client_listener *l = arg;
    if (json.len == 0) {
        return !l->is_polled || l->event(l->arg, NULL);
    }
    l->rc = take_error(json, l->why);
    if (l->rc != SHOAL_OK) {
        return false;
    }
    char *text = mem_strndup(json.data, json.len);
    if (text == NULL) {
        l->rc = SHOAL_ENOMEM;
        return false;
    }
    download_wait_hide(&l->download);
    l->has_begun = true;
    bool more = l->event(l->arg, text);
    mem_free(text);
    return more;
}

int shoal_ask(struct shoal *db, const char *collection, const char *json_request, uint32_t flags,
              bool (*event)(void *arg, const char *json), void *arg, char *why)
{
    struct errbuf err = { 0 };
    char route[sizeof("/ask&trace=true&timeout=4294967295")];
    const size_t len = slice_put(
        route, sizeof(route), 0,
        slice_from_str((flags & SHOAL_ASK_TRACE) != 0 ? "/ask&trace=true" : "/ask"));
    if ((flags & SHOAL_ASK_DEADLINE) != 0) {
        const unsigned seconds = db->timeout_ms < 1000 ? 1 : db->timeout_ms / 1000;
        (void)snprintf(route + len, sizeof(route) - len, "&timeout=%u", seconds);
    }
    char path[3 + HANDLE_PATH_MAX] = "/v1";
    enum shoal_err rc = handle__read_path(path + 3, collection, route, handle__reading(db), &err);
    SCOPED(buf_release) struct buf body = buf_make(HANDLE_BODY_MAX);
    if (rc == SHOAL_OK) {
        rc = embedder__complete_query(db, slice_from_str(json_request), &body, &err);
    }
    if (rc != SHOAL_OK) {
        return handle__finish(rc, &err, why);
    }
    struct client_listener l = { .event = event,
                                 .arg = arg,
                                 .is_polled = (flags & SHOAL_ASK_POLL) != 0,
                                 .download.db = db,
                                 .why = &err };
    do {
        l.rc = SHOAL_OK;
        rc = db->backend->ops->stream(db->backend, "POST", path, buf_slice(&body),
                                      handle__terms(db, db->timeout_ms), on_piece, &l, &err);
        rc = l.rc != SHOAL_OK ? l.rc : rc;
    } while (!l.has_begun && download_wait_again(&l.download, &rc, &err));
    return handle__finish(rc, &err, why);
}
