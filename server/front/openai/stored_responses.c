#include "server/front/openai/stored_responses.h"

#include "base/json/json_body.h"
#include "server/front/http/routes.h"
#include "server/front/openai/resource.h"
#include "server/front/openai/responses_request.h"
#include "server/front/openai/subcall.h"
#include "server/rag/ingest/documents_head.h"
#include "server/service/request.h"
#include "server/service/service.h"
#include "shard/filter/filter.h"

#include <stdlib.h>

/* Answers need no node. If none answers in this time, they stop waiting for it for a while. */
#define PUT_TIMEOUT_NS UINT64_C(10000000000)
#define PAUSE_NS UINT64_C(30000000000)

struct response_source {
    const struct retained_link *collection;
    struct slice document, tenant;
    struct point_id *points; /* A source without a document has these, each once. */
    size_t points_len;
    struct response_source *next;
};

/* --- sources ---------------------------------------------------------------------------------- */

static enum shoal_err add_collection(struct call *call, struct response_sources *s,
                                     struct slice name, const struct retained_link **out)
{
    for (*out = s->collections; *out != NULL; *out = (*out)->next) {
        if (slice_equal((*out)->name, name)) {
            return SHOAL_OK;
        }
    }
    const struct collection *c = NULL;
    struct retained_link *link = arena_alloc(call->arena, sizeof(*link));
    const enum shoal_err rc = link == NULL ? SHOAL_ENOMEM
                                           : call_other_collection(call, name, &c, &call->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    s->is_mixed |= s->collections != NULL &&
                   (s->is_local_only != c->local_only || strcmp(s->zones.list, c->zones.list) != 0);
    s->is_local_only |= c->local_only;
    s->zones = zone_set_intersect(&c->zones, call->ctx.zones);
    call->ctx.zones = s->zones.is_limited ? &s->zones : NULL;
    *link = (struct retained_link){ name, slice_from_str(c->name), s->collections };
    *out = s->collections = link;
    return SHOAL_OK;
}

/* Finds or adds the passage's source. Without a passage, *out stays as it is. */
static enum shoal_err add_source(struct call *call, struct response_sources *s,
                                 struct slice collection, const struct passage *passage,
                                 struct response_source **out)
{
    const struct retained_link *link = NULL;
    const enum shoal_err rc = add_collection(call, s, collection, &link);
    if (rc != SHOAL_OK || passage == NULL) {
        return rc;
    }
    for (struct response_source *d = s->documents; d != NULL; d = d->next) {
        if (d->collection == link && slice_equal(d->document, passage->document) &&
            slice_equal(d->tenant, passage->tenant)) {
            *out = d;
            return SHOAL_OK;
        }
    }
    struct response_source *d = arena_alloc(call->arena, sizeof(*d));
    if (d == NULL) {
        return SHOAL_ENOMEM;
    }
    *d = (struct response_source){ link, passage->document, passage->tenant, .next = s->documents };
    *out = s->documents = d;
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
    if (all == NULL) {
        return SHOAL_ENOMEM;
    }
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
    const struct slice heads = SLICE_LIT(
        "{\"should\":[{\"key\":\"chunk\",\"match\":{\"value\":0}},{\"has_id\":[0]}]}");
    struct shard_scroll q = { .limit = OP_POINTS_MAX + 1 };
    struct query_records found;
    if (filter_parse_text(heads, sub->arena, &q.filter, &sub->why) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    const enum shoal_err rc = query_scroll(sub->part, &sub->ctx, &q, &found, &sub->why);
    return rc == SHOAL_OK ? add_points(sub, source, found.records, found.len) : rc;
}

enum shoal_err response_sources_add(struct call *call, struct response_sources *s,
                                    struct slice collection, const struct passage *passage)
{
    struct response_source *d = NULL;
    const enum shoal_err rc = add_source(call, s, collection, passage, &d);
    if (d == NULL || d->document.len > 0) {
        return rc;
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
    enum shoal_err rc = SHOAL_OK;
    if (d->document.len > 0) {
        rc = documents_head_fetch_of(sub->part, d->tenant, &sub->ctx, &d->document, 1, &head,
                                     &sub->why);
    } else if (d->points_len > 0) {
        rc = query_fetch(sub->part, &sub->ctx, d->points, d->points_len, &what, &found, &sub->why);
    }
    return rc == SHOAL_OK && (!head.is_there || found.len < d->points_len) ? SHOAL_ENOTFOUND : rc;
}

static enum shoal_err check_documents(struct call *sub, void *documents)
{
    for (const struct response_source *d = documents; d != NULL; d = d->next) {
        if (!slice_equal(d->collection->name, sub->names[0])) {
            continue;
        }
        const enum shoal_err rc = check_source(sub, d);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err read_source(struct call *call, struct json_value v,
                                  struct response_sources *s)
{
    struct passage p = { .tenant = json_string_or(v, "tenant", "") };
    struct response_source *d = NULL;
    struct slice id;
    const enum shoal_err rc = add_source(call, s, json_string_or(v, "collection", ""),
                                         json_get_string(v, "document", &p.document) ? &p : NULL,
                                         &d);
    if (d == NULL || !json_get(v, "points", &v)) {
        return rc;
    }
    d->points = arena_array(call->arena, json_len(v), sizeof(*d->points));
    d->points_len = 0;
    for (struct json_iter it = json_iter(v); d->points != NULL && json_next(&it, NULL, &v);) {
        if (!json_string(v, &id) || point_id_parse(id, &d->points[d->points_len++]) != SHOAL_OK) {
            return SHOAL_ECORRUPT;
        }
    }
    return d->points == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

static enum shoal_err read_sources(struct call *call, struct json_value stored,
                                   struct response_sources *s)
{
    struct json_value v = stored;
    enum shoal_err rc = json_get(stored, "sources", &v) ? SHOAL_OK : SHOAL_ECORRUPT;
    for (struct json_iter it = json_iter(v); rc == SHOAL_OK && json_next(&it, NULL, &v);) {
        rc = read_source(call, v, s);
    }
    for (const struct retained_link *c = s->collections; rc == SHOAL_OK && c != NULL; c = c->next) {
        rc = subcall_run(call, "show_document", c->name, check_documents, s->documents);
    }
    if (rc == SHOAL_ENOTFOUND || rc == SHOAL_EDENIED) {
        return err_set_about(&call->why, ERR_ABOUT_REQUEST, SHOAL_ENOTFOUND,
                             "the stored response rests on a document that is gone, or that you "
                             "may no longer read; begin a new conversation");
    }
    return rc;
}

/* --- storing ---------------------------------------------------------------------------------- */

enum shoal_err stored_responses_check(const struct call *call, struct errbuf *why)
{
    if (retention_keep_s(call, RETAINED_RESPONSE) == 0) {
        return err_set(why, SHOAL_EUNSUPPORTED, "no response is stored here (--keep-responses)");
    }
    return call->caller->kind == CALLER_READER
               ? err_set(why, SHOAL_EDENIED, "no response is stored for the read-only key")
               : SHOAL_OK;
}

enum shoal_err stored_responses_put(struct call *call, struct slice id,
                                    const struct response_sources *sources, struct json_writer *w)
{
    struct retention *retention = call->service->config.retention;
    struct retained object = { .id = id };
    object.expires_s = retention_now_s(call) + retention->keep_s[RETAINED_RESPONSE];
    json_open_array(w, "sources");
    for (const struct retained_link *c = sources->collections; c != NULL; c = c->next) {
        json_begin_object(w);
        json_member_string(w, "collection", c->name);
        json_end_object(w);
    }
    for (const struct response_source *d = sources->documents; d != NULL; d = d->next) {
        json_begin_object(w);
        json_member_string(w, "collection", d->collection->name);
        json_member_string(w, "document", d->document);
        json_member_string(w, "tenant", d->tenant);
        json_open_array(w, "points");
        for (size_t i = 0; i < d->points_len; i++) {
            char text[POINT_ID_TEXT_MAX];
            json_put_string(w, slice_make(text, point_id_print(&d->points[i], text)));
        }
        json_end_array(w);
        json_end_object(w);
    }
    json_end_array(w);
    json_end_object(w);
    const uint64_t now_ns = clock_mono_ns(call->ctx.clock);
    const uint64_t deadline_ns = call->ctx.deadline_ns;
    enum shoal_err rc = now_ns < retention->paused_until_ns
                            ? err_set(&call->why, SHOAL_EUNAVAILABLE, "the nodes do not answer")
                            : w->out->failed;
    call->ctx.deadline_ns = now_ns + PUT_TIMEOUT_NS;
    if (rc == SHOAL_OK) {
        rc = retention_put(call, RETAINED_RESPONSE, &object, buf_slice(w->out),
                           sources->collections);
    }
    if (rc != SHOAL_OK && clock_mono_ns(call->ctx.clock) >= now_ns + (PUT_TIMEOUT_NS / 2)) {
        retention->paused_until_ns = call->ctx.deadline_ns + PAUSE_NS;
    }
    call->ctx.deadline_ns = deadline_ns;
    buf_release(w->out);
    return rc;
}

enum shoal_err stored_responses_get(struct call *call, struct slice id,
                                    struct response_sources *sources, struct json_value *out)
{
    struct retained object;
    struct slice content;
    enum shoal_err rc = retention_get(call, RETAINED_RESPONSE, id, &object);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = retention_read(call, &object, &content);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = request_parse(call, content, out);
    return rc == SHOAL_OK ? read_sources(call, *out, sources) : rc;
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
    const enum shoal_err rc = sources == NULL
                                  ? SHOAL_ENOMEM
                                  : stored_responses_get(call, call->names[0], sources, &stored);
    if (rc != SHOAL_OK || (r->shows_results && json_get(stored, "with_results", reply))) {
        return rc;
    }
    return json_get(stored, "response", reply) ? SHOAL_OK : SHOAL_ECORRUPT;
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
    .summary = "Gives a stored response.",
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
    .summary = "Deletes a stored response. A tenant's key for reading may delete its own.",
    .reply = &resource_deleted_type,
    .run = delete_response,
};
