#include "client/embedder.h"

#include "base/base64.h"
#include "base/err_cause.h"
#include "base/json/json_members.h"
#include "base/mem.h"
#include "base/point/distance.h"
#include "base/point/embedder_name.h"
#include "base/scope.h"
#include "client/download_wait.h"

#include <string.h>

/* A second round is needed only if others have deleted stored passages meanwhile. */
#define ROUNDS_MAX 4
#define ARENA_MAX (SIZE_MAX / 2)
/* Its vector tells the dimension of a new collection. */
#define PROBE_TEXT "Shoal"

struct handle_embedder {
    atomic_uint refs;
    atomic_uint dim; /* as given, or of the first vectors; 0: not known yet */
    bool (*embed)(void *arg, struct shoal_embedding *job);
    void *arg;
    char name[];
};

enum shoal_err embedder__new(const struct shoal_embedder *given, struct handle_embedder **out,
                             struct errbuf *why)
{
    const struct slice name = slice_from_str(given->name);
    if (name.len == 0) {
        return err_set(why, SHOAL_EINVAL, "an embedder needs a name");
    }
    const bool lacks_prefix = given->embed != NULL && embedder_kind_of(name) != EMBEDDER_OF_CALLER;
    const size_t room = sizeof(EMBEDDER_CALLER_PREFIX) + name.len;
    struct handle_embedder *e = mem_alloc(sizeof(*e) + room);
    TRY_ALLOC(e);
    atomic_init(&e->refs, 1);
    atomic_init(&e->dim, given->dim);
    e->embed = given->embed;
    e->arg = given->arg;
    (void)snprintf(e->name, room, "%s%s", lacks_prefix ? EMBEDDER_CALLER_PREFIX : "", given->name);
    *out = e;
    return SHOAL_OK;
}

struct handle_embedder *embedder__ref(struct handle_embedder *e)
{
    if (e != NULL) {
        atomic_fetch_add(&e->refs, 1);
    }
    return e;
}

void embedder__unref(struct handle_embedder *e)
{
    if (e != NULL && atomic_fetch_sub(&e->refs, 1) == 1) {
        mem_free(e);
    }
}

/* --- the callback ----------------------------------------------------------------------------- */

struct embedding_job {
    struct shoal_embedding shown; /* shoal_embedding_rows expects it first. */
    struct arena *arena;
    float *rows;
    uint32_t dim;
};

float *shoal_embedding_rows(struct shoal_embedding *job, uint32_t dim)
{
    struct embedding_job *whole = (struct embedding_job *)job;
    whole->dim = dim;
    whole->rows = dim < 1 || dim > VECTOR_DIM_MAX
                      ? NULL
                      : arena_array(whole->arena, job->len, dim * sizeof(*whole->rows));
    return whole->rows;
}

static enum shoal_err run_job(struct handle_embedder *e, struct embedding_job *job,
                              struct errbuf *why)
{
    unsigned known = 0;
    if (!e->embed(e->arg, &job->shown)) {
        return err_set(why, SHOAL_ECANCELED, "the embedder %s has failed", e->name);
    }
    if (job->rows == NULL) {
        return err_set(why, SHOAL_EINVAL, "the embedder %s gave no vectors of 1 to %d dimensions",
                       e->name, VECTOR_DIM_MAX);
    }
    if (!atomic_compare_exchange_strong(&e->dim, &known, job->dim) && known != job->dim) {
        (void)err_set(why, SHOAL_EINVAL, "the embedder %s gave vectors of %u dimensions, not %u",
                      e->name, job->dim, known);
        return err_because(why, ERR_CAUSE_VECTOR_DIM, SHOAL_EINVAL);
    }
    return SHOAL_OK;
}

static enum shoal_err embed_one(struct handle_embedder *e, struct slice text, bool is_query,
                                struct arena *arena, const float **out, struct errbuf *why)
{
    const char *copy = arena_strndup(arena, text.data, text.len);
    struct embedding_job job = { .shown = { &copy, 1, is_query }, .arena = arena };
    TRY_ALLOC(copy);
    TRY(run_job(e, &job, why));
    *out = job.rows;
    return SHOAL_OK;
}

static enum shoal_err learn_dim(struct handle_embedder *e, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(ARENA_MAX);
    const float *vector = NULL;
    return e->embed == NULL || e->dim > 0
               ? SHOAL_OK
               : embed_one(e, SLICE_LIT(PROBE_TEXT), false, &arena, &vector, why);
}

/* --- bodies ----------------------------------------------------------------------------------- */

/* Base64 is short and exact, and carries a NaN to the server, which refuses it. */
static void put_vector(struct json_writer *w, const struct json_kv *kv)
{
    SCOPED(buf_release) struct buf text = buf_make(HANDLE_BODY_MAX);
    base64_encode(slice_make(kv->at, kv->len * sizeof(float)), &text);
    json_put_string(w, buf_slice(&text));
    w->out->failed = w->out->failed != SHOAL_OK ? w->out->failed : text.failed;
}

struct json_kv embedder__vector_member(const float *values, uint32_t dim)
{
    return KV_IF(
        values != NULL,
        ((struct json_kv){ .key = "vector", .put = put_vector, .at = values, .len = dim }));
}

static bool has(struct json_value object, const char *key)
{
    struct json_value v;
    return json_given(object, key, &v);
}

/* Parses a body that the embedder is to complete. *doc stays NULL if it names another embedder, or
 * is no object, which the server will say. */
static enum shoal_err parse_body(const struct handle_embedder *e, struct slice body,
                                 struct json_doc **doc)
{
    SCOPED(json_free) struct json_doc *parsed = NULL;
    const enum shoal_err rc = json_parse(body.len > 0 ? body : SLICE_LIT("{}"), &parsed, NULL);
    if (rc == SHOAL_OK && json_kind(json_root(parsed)) == JSON_OBJECT &&
        slice_is(json_string_or(json_root(parsed), "embedder", e->name), e->name)) {
        *doc = TAKE(parsed);
    }
    return rc == SHOAL_ENOMEM ? rc : SHOAL_OK;
}

/* Prints the body with the embedder's name and further members. */
static enum shoal_err extend(const struct handle_embedder *e, struct json_value body,
                             const struct json_kv *more, struct buf *out)
{
    struct json_writer w;
    struct slice key;
    struct json_value v;
    json_writer_init(&w, out);
    json_begin_object(&w);
    for (struct json_iter it = json_iter(body); json_next(&it, &key, &v);) {
        if (json_kind(v) != JSON_NULL) {
            json_key_slice(&w, key);
            json_put_value(&w, v);
        }
    }
    JSON_ADD(&w, KV_IF(!has(body, "embedder"), KV("embedder", e->name)));
    json_put_kvs(&w, more);
    json_end_object(&w);
    return out->failed;
}

static struct json_kv dim_member(const struct handle_embedder *e, struct json_value body)
{
    const unsigned dim = e->dim;
    return KV_IF(dim > 0 && !has(body, "dimensions"), KV("dimensions", dim));
}

/* --- queries ---------------------------------------------------------------------------------- */

static struct slice text_of_query(struct json_value body)
{
    struct slice text = { NULL, 0 };
    struct json_value v;
    if (json_get(body, "messages", &v) && json_kind(v) == JSON_ARRAY) {
        for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
            text = json_has_string(v, "role", "user") ? json_string_or(v, "content", "") : text;
        }
    }
    (void)(text.len > 0 || json_get_string(body, "question", &text) ||
           json_get_string(body, "text", &text));
    return text;
}

enum shoal_err embedder__complete_query(struct shoal *db, struct slice body, struct buf *out,
                                        struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(arena_release) struct arena arena = arena_make(ARENA_MAX);
    struct handle_embedder *e = db->embedder;
    struct json_value weights;
    const float *vector = NULL;
    TRY(e != NULL ? parse_body(e, body, &doc) : SHOAL_OK);
    if (doc == NULL) {
        return buf_append_slice(out, body);
    }
    const struct json_value query = json_root(doc);
    const struct slice text = text_of_query(query);
    const bool is_by_words = json_get(query, "weights", &weights) &&
                             json_f64_or(weights, "vectors", 1) == 0;
    if (e->embed != NULL && text.len > 0 && !is_by_words && !has(query, "vector")) {
        TRY(embed_one(e, text, true, &arena, &vector, why));
    }
    return extend(e, query, JSON_KVS(embedder__vector_member(vector, e->dim)), out);
}

/* --- writes ----------------------------------------------------------------------------------- */

/* Embeds the texts in one call, and adds them to the array that is open. */
static enum shoal_err embed_missing(struct handle_embedder *e, struct json_value missing,
                                    struct json_writer *w, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(ARENA_MAX);
    const size_t len = json_len(missing);
    const char **texts = arena_array(&arena, len, sizeof(*texts));
    struct slice *whole = arena_array(&arena, len, sizeof(*whole));
    struct embedding_job job = { .shown = { texts, len, false }, .arena = &arena };
    struct json_value v;
    size_t i = 0;
    TRY_ALLOC(texts);
    TRY_ALLOC(whole);
    if (len * BASE64_LEN(e->dim * sizeof(float)) > HANDLE_BODY_MAX) {
        return err_set(why, SHOAL_ETOOBIG,
                       "the vectors of %zu passages exceed a request's 32 MiB; store the text as "
                       "several documents, or raise the collection's chunk_words",
                       len);
    }
    for (struct json_iter it = json_iter(missing); json_next(&it, NULL, &v); i++) {
        if (!json_string(v, &whole[i])) {
            return err_set(why, SHOAL_EPROTO, "the answer lists a missing passage that is no text");
        }
        TRY_ALLOC(texts[i] = arena_strndup(&arena, whole[i].data, whole[i].len));
    }
    TRY(run_job(e, &job, why));
    for (i = 0; i < len; i++) {
        JSON_PUT(w, KV("text", whole[i]), embedder__vector_member(job.rows + i * job.dim, job.dim));
    }
    return w->out->failed;
}

struct embedded_write {
    struct shoal *db;
    const char *method, *path;
    struct json_value body;
    struct buf *vectors; /* a JSON array without its end */
};

static enum shoal_err send_write(const struct embedded_write *write, char **json,
                                 struct errbuf *why)
{
    SCOPED(buf_release) struct buf body = buf_make(ARENA_MAX);
    const struct handle_embedder *e = write->db->embedder;
    struct buf *vectors = write->vectors;
    const bool lists = e->embed != NULL && !has(write->body, "list_missing") &&
                       !has(write->body, "vectors");
    TRY(buf_append_char(vectors, ']'));
    TRY(extend(e, write->body,
               JSON_KVS(dim_member(e, write->body), KV_IF(lists, KV_BOOL("list_missing", true)),
                        KV_IF(vectors->len > strlen("[]"), KV_RAW("vectors", buf_slice(vectors)))),
               &body));
    vectors->len--;
    return download_wait_call(write->db, write->method, write->path, buf_slice(&body), json, why);
}

/* A first write that has no passage cannot learn the dimension from one. */
static enum shoal_err send_or_create(const struct embedded_write *write, char **json,
                                     struct errbuf *why)
{
    struct handle_embedder *e = write->db->embedder;
    const bool lacks_dim = e->embed != NULL && e->dim == 0;
    const enum shoal_err rc = send_write(write, json, why);
    if (rc != SHOAL_ENOTFOUND || !lacks_dim || !err_has_cause(why, ERR_CAUSE_COLLECTION_MISSING)) {
        return rc;
    }
    err_clear(why);
    TRY(learn_dim(e, why));
    return send_write(write, json, why);
}

static enum shoal_err write_with_vectors(struct embedded_write write, char **json,
                                         struct errbuf *why)
{
    SCOPED(buf_release) struct buf vectors = buf_make(ARENA_MAX);
    struct json_writer w;
    write.vectors = &vectors;
    json_writer_init(&w, &vectors);
    json_begin_array(&w);
    for (unsigned round = 0; round < ROUNDS_MAX; round++) {
        SCOPED(mem_free) char *reply = NULL;
        SCOPED(json_free) struct json_doc *doc = NULL;
        struct json_value v;
        TRY(send_or_create(&write, &reply, why));
        TRY_PREFIX(json_parse(slice_from_str(reply), &doc, why), why, "the answer");
        if (write.db->embedder->embed == NULL || has(write.body, "list_missing") ||
            !json_get(json_root(doc), "result", &v) || !json_get(v, "missing", &v)) {
            *json = TAKE(reply);
            return SHOAL_OK;
        }
        TRY(embed_missing(write.db->embedder, v, &w, why));
    }
    return err_set(why, SHOAL_ECONFLICT,
                   "nothing is stored, since the server asked for other passages in each of %d "
                   "tries; a converter must give the same text each time",
                   ROUNDS_MAX);
}

/* --- routes ----------------------------------------------------------------------------------- */

enum embedded_route { ROUTE_OTHER, ROUTE_CREATE, ROUTE_WRITE, ROUTE_QUERY };

static enum embedded_route route_of(const char *method, const char *path)
{
    static const char prefix[] = "/v1/collections/";
    static const struct {
        const char *method, *rest;
        enum embedded_route route;
    } routes[] = { { "PUT", "", ROUTE_CREATE },
                   { "PUT", "/documents", ROUTE_WRITE },
                   { "POST", "/documents", ROUTE_WRITE },
                   { "POST", "/documents/update", ROUTE_WRITE },
                   { "POST", "/documents/mirror", ROUTE_WRITE },
                   { "POST", "/search", ROUTE_QUERY },
                   { "POST", "/context", ROUTE_QUERY },
                   { "POST", "/ask", ROUTE_QUERY } };
    if (strncmp(path, prefix, strlen(prefix)) != 0) {
        return ROUTE_OTHER;
    }
    const char *name = path + strlen(prefix);
    const char *after = name + strcspn(name, "/?");
    const struct slice rest = slice_make(after, strcspn(after, "?"));
    for (size_t i = 0; i < sizeof(routes) / sizeof(routes[0]); i++) {
        if (strcmp(method, routes[i].method) == 0 && slice_is(rest, routes[i].rest)) {
            return routes[i].route;
        }
    }
    return ROUTE_OTHER;
}

enum shoal_err embedder__call(struct shoal *db, const char *method, const char *path,
                              struct slice body, char **json, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(buf_release) struct buf whole = buf_make(ARENA_MAX);
    struct handle_embedder *e = db->embedder;
    const enum embedded_route route = e != NULL ? route_of(method, path) : ROUTE_OTHER;
    if (route == ROUTE_QUERY) {
        TRY(embedder__complete_query(db, body, &whole, why));
        return download_wait_call(db, method, path, buf_slice(&whole), json, why);
    }
    TRY(route != ROUTE_OTHER ? parse_body(e, body, &doc) : SHOAL_OK);
    if (doc == NULL) {
        return download_wait_call(db, method, path, body, json, why);
    }
    const struct json_value given = json_root(doc);
    if (route == ROUTE_WRITE) {
        return write_with_vectors((struct embedded_write){ db, method, path, given, NULL }, json,
                                  why);
    }
    if (has(given, "vectors") || has(given, "init_from")) { /* These settle the embedder. */
        return download_wait_call(db, method, path, body, json, why);
    }
    TRY(has(given, "dimensions") ? SHOAL_OK : learn_dim(e, why));
    TRY(extend(e, given, JSON_KVS(dim_member(e, given)), &whole));
    return download_wait_call(db, method, path, buf_slice(&whole), json, why);
}
