#include "rag/front/openai/stored_responses.h"

#include "base/array.h"
#include "base/json/json_codec.h"
#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "base/scan.h"
#include "rag/front/openai/resource.h"
#include "rag/front/openai/responses_request.h"
#include "rag/front/openai/subcall.h"
#include "rag/front/routes.h"
#include "rag/ingest/documents_head.h"
#include "rag/parts.h"
#include "server/documents/payload.h"
#include "server/service/request.h"
#include "server/service/service.h"
#include "shard/filter/filter_term.h"

#include <stdio.h>
#include <stdlib.h>

/* Answers need no node. If none answers in this time, they stop waiting for it for a while. */
#define PUT_TIMEOUT_NS UINT64_C(10000000000)
#define PAUSE_NS UINT64_C(30000000000)

struct response_source {
    struct slice collection, document, tenant;
    struct point_id *points; /* A source without a document has these, each once. */
    size_t points_len;
    struct response_source *next;
};

static void write_point(struct json_writer *w, const void *id)
{
    char text[POINT_ID_TEXT_MAX];
    json_put_string(w, slice_make(text, point_id_print(id, text)));
}

static enum shoal_err take_point(struct json_reader *r, struct json_value v, void *id)
{
    struct slice text;
    TRY(json_take_text(r, v, &text));
    return point_id_parse(text, id);
}

static const struct json_type point_type = { .size = sizeof(struct point_id),
                                             .write = write_point,
                                             .take = take_point };
static const struct json_key source_keys[] = {
    { JSON_FIELD("collection", struct response_source, collection), .required = true },
    { JSON_FIELD("document", struct response_source, document) },
    { JSON_FIELD("tenant", struct response_source, tenant) },
    { JSON_FIELD_LIST("points", struct response_source, points, points_len, point_type),
      .is_checked = true },
};
static const struct json_type source_type = { JSON_OBJECT_TYPE(struct response_source,
                                                               source_keys) };

/* --- sources ---------------------------------------------------------------------------------- */

static enum shoal_err add_collection(struct call *call, struct response_sources *s,
                                     struct slice name)
{
    for (const struct retained_link *known = s->collections; known != NULL; known = known->next) {
        if (slice_equal(known->name, name)) {
            return SHOAL_OK;
        }
    }
    const struct collection *c = NULL;
    struct retained_link *link = arena_alloc(call->arena, sizeof(*link));
    TRY_ALLOC(link);
    TRY(call_other_collection(call, name, &c, &call->why));
    s->is_mixed |= s->collections != NULL &&
                   (s->is_local_only != c->local_only || strcmp(s->zones.list, c->zones.list) != 0);
    s->is_local_only |= c->local_only;
    s->zones = zone_set_intersect(&c->zones, call->ctx.zones);
    call->ctx.zones = s->zones.is_limited ? &s->zones : NULL;
    *link = (struct retained_link){ name, slice_from_str(c->name), s->collections };
    s->collections = link;
    return SHOAL_OK;
}

/* Gives the listed source of this collection, document and tenant. A new one is added. */
static enum shoal_err add_source(struct call *call, struct response_sources *s,
                                 struct response_source wanted, struct response_source **out)
{
    for (*out = s->documents; *out != NULL; *out = (*out)->next) {
        if (slice_equal((*out)->collection, wanted.collection) &&
            slice_equal((*out)->document, wanted.document) &&
            slice_equal((*out)->tenant, wanted.tenant)) {
            return SHOAL_OK;
        }
    }
    *out = arena_alloc(call->arena, sizeof(**out));
    TRY_ALLOC(*out);
    wanted.next = s->documents;
    **out = wanted;
    s->documents = *out;
    return SHOAL_OK;
}

static int by_id(const void *a, const void *b)
{
    return point_id_compare(a, b);
}

static enum shoal_err add_points(struct call *call, struct response_source *d,
                                 const struct shard_record *more, size_t more_len)
{
    const size_t len = d->points_len + more_len;
    struct point_id *all = arena_array(call->arena, len, sizeof(*all));
    TRY_ALLOC(all);
    for (size_t i = 0; i < len; i++) {
        all[i] = i < more_len ? more[i].id : d->points[i - more_len];
    }
    qsort(all, len, sizeof(*all), by_id);
    d->points = all;
    d->points_len = 0;
    for (size_t i = 0; i < len; i++) {
        if (i == 0 || by_id(&all[d->points_len - 1], &all[i]) != 0) {
            all[d->points_len++] = all[i];
        }
    }
    return d->points_len <= OP_POINTS_MAX
               ? SHOAL_OK
               : err_set(&call->why, SHOAL_ETOOBIG, "it rests on more than %d documents",
                         OP_POINTS_MAX);
}

/* A passage of point 0 looks like one without a point, so that point is added too. */
static enum shoal_err add_all_documents(struct call *sub, void *source)
{
    const struct point_id zero = { .kind = POINT_ID_NUM };
    struct shard_scroll q = { .limit = OP_POINTS_MAX + 1 };
    struct query_records found;
    TRY(filter_build(WHERE_ANY(WHERE_EQUALS(PAYLOAD_CHUNK, 0), WHERE_HAS_ID(&zero, 1)), sub->arena,
                     &q.filter));
    TRY(query_scroll(sub->part, &sub->ctx, &q, &found, &sub->why));
    return add_points(sub, source, found.records, found.len);
}

enum shoal_err response_sources_add(struct call *call, struct response_sources *s,
                                    struct slice collection, const struct passage *passage)
{
    TRY(add_collection(call, s, collection));
    if (passage == NULL) {
        return SHOAL_OK;
    }
    const struct response_source wanted = { collection, passage->document, passage->tenant,
                                            .next = NULL };
    struct response_source *d = NULL;
    TRY(add_source(call, s, wanted, &d));
    if (d->document.len > 0) {
        return SHOAL_OK;
    }
    return passage->id.kind == POINT_ID_NUM && passage->id.value.num == 0
               ? subcall_run(call, "list_documents", collection, add_all_documents, d)
               : add_points(call, d, &(struct shard_record){ .id = passage->id }, 1);
}

static enum shoal_err check_source(struct call *sub, const struct response_source *d)
{
    const struct shard_fetch what = { .with_payload = false };
    struct query_records found = { .len = 0 };
    struct documents_head head = { .is_there = true };
    if (d->document.len > 0) {
        TRY(documents_head_fetch_of(sub->part, d->tenant, &sub->ctx, &d->document, 1, &head,
                                    &sub->why));
    } else if (d->points_len > 0) {
        TRY(query_fetch(sub->part, &sub->ctx, d->points, d->points_len, &what, &found, &sub->why));
    }
    return !head.is_there || found.len < d->points_len ? SHOAL_ENOTFOUND : SHOAL_OK;
}

static enum shoal_err check_documents(struct call *sub, void *documents)
{
    for (const struct response_source *d = documents; d != NULL; d = d->next) {
        if (slice_equal(d->collection, sub->names[0])) {
            TRY(check_source(sub, d));
        }
    }
    return SHOAL_OK;
}

/* Adds the sources of a stored response. Another response may have had other points. */
static enum shoal_err read_sources(struct call *call, struct json_value stored,
                                   struct response_sources *s)
{
    struct json_value v;
    if (!json_get(stored, "sources", &v)) {
        return SHOAL_ECORRUPT;
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
        struct response_source source = { .next = NULL };
        struct response_source *d = NULL;
        const enum shoal_err rc = json_decode(&source_type, v, call->arena, &source, NULL);
        TRY(rc == SHOAL_EPROTO ? SHOAL_ECORRUPT : rc);
        TRY(add_collection(call, s, source.collection));
        if (source.document.data != NULL) {
            TRY(add_source(call, s, source, &d));
        }
        if (d != NULL && source.points_len > 0 && d->points != source.points) {
            struct shard_record *more = arena_array(call->arena, source.points_len, sizeof(*more));
            TRY_ALLOC(more);
            for (size_t i = 0; i < source.points_len; i++) {
                more[i].id = source.points[i];
            }
            TRY(add_points(call, d, more, source.points_len));
        }
    }
    return SHOAL_OK;
}

/* The error does not tell which source it is about. */
static enum shoal_err hide_source(struct call *call, enum shoal_err rc)
{
    if (rc == SHOAL_ENOTFOUND || rc == SHOAL_EDENIED) {
        return err_set_about(&call->why, ERR_ABOUT_REQUEST, SHOAL_ENOTFOUND,
                             "the stored response rests on a document that is gone, or that you "
                             "may no longer read; begin a new conversation");
    }
    return rc;
}

/* Checks that the caller can still read all sources. */
static enum shoal_err check_sources(struct call *call, struct response_sources *s)
{
    for (const struct retained_link *c = s->collections; c != NULL; c = c->next) {
        TRY(hide_source(
            call, subcall_run(call, "show_document", c->name, check_documents, s->documents)));
    }
    return SHOAL_OK;
}

/* --- storing ---------------------------------------------------------------------------------- */

enum shoal_err stored_responses_check(const struct call *call, struct errbuf *why)
{
    if (retention_keep_s(call, RETAINED_RESPONSE) == 0) {
        return err_set(why, SHOAL_EUNSUPPORTED, "no response is stored here (--keep-responses)");
    }
    return caller_backend(call->caller)->kind == CALLER_READER
               ? err_set(why, SHOAL_EDENIED, "no response is stored for the read-only key")
               : SHOAL_OK;
}

void response_sources_put(struct json_writer *w, const void *sources)
{
    const struct response_sources *s = sources;
    for (const struct retained_link *c = s->collections; c != NULL; c = c->next) {
        JSON_PUT(w, KV("collection", c->name));
    }
    for (const struct response_source *d = s->documents; d != NULL; d = d->next) {
        json_type_write(w, &source_type, d);
    }
}

static enum shoal_err add_quoted(struct retained *object, struct slice label, size_t *cap,
                                 struct arena *arena)
{
    if (label.len == 0 ||
        (object->quoted_len > 0 && slice_equal(label, object->quoted[object->quoted_len - 1]))) {
        return SHOAL_OK;
    }
    const struct slice kept = slice_make(arena_strndup(arena, label.data, label.len), label.len);
    TRY_ALLOC(kept.data);
    return ARRAY_PUSH(arena, object->quoted, object->quoted_len, cap, kept);
}

/* Lists the tenants of the documents and vector stores that were read. */
static enum shoal_err list_tenants(const struct response_sources *s, struct arena *arena,
                                   struct retained *object)
{
    size_t cap = 0;
    for (const struct response_source *d = s->documents; d != NULL; d = d->next) {
        if (d->tenant.len > 0) {
            TRY(add_quoted(object, slice_from_str(owner_store_label(d->tenant).text), &cap, arena));
        }
    }
    for (const struct retained_link *c = s->collections; c != NULL; c = c->next) {
        TRY(add_quoted(object, owner_label_in(c->target.data), &cap, arena));
    }
    return SHOAL_OK;
}

enum shoal_err stored_responses_put(struct call *call, struct slice id,
                                    const struct response_sources *sources, struct slice json)
{
    struct retention *retention = rag_parts(call->gateway)->retention;
    struct retained object = { .id = id };
    object.expires_s = retention_now_s(call) + retention->keep_s[RETAINED_RESPONSE];
    const uint64_t now_ns = clock_mono_ns(call->ctx.clock);
    const uint64_t deadline_ns = call->ctx.deadline_ns;
    if (now_ns < retention->paused_until_ns) {
        return err_set(&call->why, SHOAL_EUNAVAILABLE, "the nodes do not answer");
    }
    TRY(list_tenants(sources, call->arena, &object));
    call->ctx.deadline_ns = now_ns + PUT_TIMEOUT_NS;
    const enum shoal_err rc = retention_put(call, RETAINED_RESPONSE, &object, json,
                                            sources->collections);
    if (rc != SHOAL_OK && clock_mono_ns(call->ctx.clock) >= now_ns + (PUT_TIMEOUT_NS / 2)) {
        retention->paused_until_ns = call->ctx.deadline_ns + PAUSE_NS;
    }
    call->ctx.deadline_ns = deadline_ns;
    return rc;
}

static enum shoal_err load(struct call *call, struct slice id, struct json_value *out)
{
    struct retained object;
    struct slice content;
    TRY(retention_get(call, RETAINED_RESPONSE, id, &object));
    TRY(retention_read(call, &object, &content));
    return request_parse(call, content, out);
}

enum shoal_err stored_responses_get(struct call *call, struct slice id,
                                    struct response_sources *sources, struct json_value *out)
{
    TRY(load(call, id, out));
    TRY(hide_source(call, read_sources(call, *out, sources)));
    return check_sources(call, sources);
}

/* --- items ------------------------------------------------------------------------------------ */

enum shoal_err stored_responses_item_id(struct call *call, const char *prefix,
                                        struct slice response, size_t number, struct slice *out)
{
    struct buf id = buf_make(CATALOG_NAME_MAX);
    (void)buf_printf(&id, "%s%04zx%.*s", prefix, number, RETAINED_ID_DIGITS,
                     response.data + response.len - RETAINED_ID_DIGITS);
    return buf_keep(&id, call->arena, out);
}

bool stored_responses_is_reference(struct json_value item)
{
    struct json_value v;
    return json_given(item, "type", &v)
               ? json_has_string(item, "type", "item_reference")
               : json_given(item, "id", &v) && !json_given(item, "role", &v);
}

/* Gives the item, and the stored response that has it. */
static enum shoal_err find_item(struct call *call, struct slice id, struct json_value *stored,
                                struct json_value *out)
{
    char response[sizeof("resp_") + RETAINED_ID_DIGITS];
    const struct slice digits = line_from(id, id.len - RETAINED_ID_DIGITS);
    (void)snprintf(response, sizeof(response), "resp_%.*s", (int)digits.len, digits.data);
    const enum shoal_err rc = load(call, slice_from_str(response), stored);
    if (rc == SHOAL_OK && json_get(*stored, "response", out) && json_get(*out, "output", out)) {
        for (struct json_iter it = json_iter(*out); json_next(&it, NULL, out);) {
            if (slice_equal(json_string_or(*out, "id", ""), id)) {
                return SHOAL_OK;
            }
        }
    }
    return rc == SHOAL_OK || rc == SHOAL_ENOTFOUND ? request_not_found(call, "stored item", id)
                                                   : rc;
}

enum shoal_err stored_responses_resolve(struct call *call, struct response_sources *sources,
                                        struct json_value *items, bool *takes_default)
{
    SCOPED(buf_release) struct buf text = buf_make(call->arena->max);
    struct json_value item;
    struct json_value stored;
    struct slice resolved;
    for (struct json_iter it = json_iter(*items); json_next(&it, NULL, &item);) {
        if (stored_responses_is_reference(item)) {
            TRY(find_item(call, json_string_or(item, "id", ""), &stored, &item));
            *takes_default |= json_is_true(stored, "takes_default");
            TRY(hide_source(call, read_sources(call, stored, sources)));
        }
        (void)buf_append_char(&text, text.len == 0 ? '[' : ',');
        (void)json_print(item, &text);
    }
    (void)buf_append_char(&text, ']');
    TRY(check_sources(call, sources));
    TRY(buf_keep(&text, call->arena, &resolved));
    return request_parse(call, resolved, items);
}

/* --- operations ------------------------------------------------------------------------------- */

struct response_retrieval {
    bool shows_results;
    unsigned streams;
};

/* Probabilities are there if the response was made with them. */
static enum shoal_err take_include(struct json_reader *r, struct json_value v, void *out)
{
    struct slice word = { NULL, 0 };
    const enum shoal_err rc = json_take_text(r, v, &word);
    ((struct response_retrieval *)out)->shows_results |= slice_is(word, RESPONSES_INCLUDE_RESULTS);
    return rc;
}

static enum shoal_err get(struct call *call, const void *request, void *reply)
{
    const struct response_retrieval *r = request;
    struct response_sources *sources = arena_array(call->arena, 1, sizeof(*sources));
    struct json_value stored;
    TRY_ALLOC(sources);
    TRY(stored_responses_get(call, call->names[0], sources, &stored));
    const bool is_found = (r->shows_results && json_get(stored, "with_results", reply)) ||
                          json_get(stored, "response", reply);
    return is_found ? SHOAL_OK : SHOAL_ECORRUPT;
}

static void write_stored(struct json_writer *w, const void *response)
{
    json_put_value(w, *(const struct json_value *)response);
}

static const struct json_key retrieval_keys[] = {
    { JSON_BY("include[]", take_include), .type = &json_slice_type,
      .description = "`" RESPONSES_INCLUDE_RESULTS "` adds the passages that were found." },
    { WORD_KEY("stream", struct response_retrieval, streams, "false"),
      .description = "A stored response is not streamed." },
};

const struct handler get_response_handler = {
    .summary = "Returns a stored response.",
    .request = JSON_TYPE(JSON_OBJECT_TYPE(struct response_retrieval, retrieval_keys),
                         .manner = JSON_OF_SETTINGS),
    .reply = JSON_TYPE(.size = sizeof(struct json_value), .schema = "{\"type\":\"object\"}",
                       .in_full = &responses_reply_type, .write = write_stored),
    .run = get,
};

static enum shoal_err delete_response(struct call *call, const void *request, void *reply)
{
    struct retained object;
    const enum shoal_err rc = retention_get(call, RETAINED_RESPONSE, call->names[0], &object);
    (void)request;
    *(struct resource_deleted *)reply = (struct resource_deleted){ call->names[0], "response" };
    return rc == SHOAL_OK ? retention_delete(call, &object) : rc;
}

const struct handler delete_response_handler = {
    .summary = "Deletes a stored response. A tenant's read-only key may delete its own.",
    .reply = &resource_deleted_type,
    .run = delete_response,
};
