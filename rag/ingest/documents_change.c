#include "rag/ingest/documents_change.h"

#include "base/array.h"
#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "base/point/hidden_members.h"
#include "base/scope.h"
#include "query/readers.h"
#include "rag/ingest/documents_facts.h"
#include "rag/ingest/documents_write.h"
#include "server/directory/directory_version.h"
#include "server/documents/payload.h"
#include "server/gateway/gateway_config.h"
#include "shard/filter/filter_term.h"

#define GROUP_MAX 32 /* documents whose heads are read together */
/* An op takes no further document once the patches of its heads have so many bytes. */
#define HEAD_PATCHES_BYTES (4U << 20)

/* One document in one try. */
struct change_plan {
    struct slice id;
    const struct documents_head *head;
    struct document_outcome *outcome;
    struct slice for_all, for_head; /* JSON objects */
    uint64_t version;
    bool is_alone; /* It is large, or another's conflict must not leave its outcome open. */
};

struct change_group {
    const struct documents_request *request;
    size_t first, len; /* in the request */
    struct document_outcome *outcomes;
    bool is_done[GROUP_MAX];
    uint64_t tried[GROUP_MAX]; /* the version that an op was to give; 0: none */
};

/* --- plans ------------------------------------------------------------------------------------ */

static struct slice or_null(struct slice json)
{
    return json.len == 0 ? SLICE_LIT("null") : json;
}

static enum shoal_err check(const struct documents_writer *w, const struct document_in *d,
                            const struct documents_head *head, struct errbuf *why)
{
    if (d->problem != NULL) {
        return err_pass(why, d->problem);
    }
    TRY(documents_check_version(d, head, why));
    if (!head->is_there) {
        return d->is_update ? err_set(why, SHOAL_ENOTFOUND, "no document `%.*s` is stored",
                                      (int)d->id.len, d->id.data)
                            : SHOAL_OK;
    }
    TRY(document_check_lengths(d, why));
    if (d->title.len > 0 && !slice_equal(d->title, head->title)) {
        return err_refuse(why, "title: it is embedded with each passage, so give the text as well");
    }
    return d->expires_at == 0 && d->set.len == 0 && !d->has_if_version
               ? SHOAL_OK
               : directory_require(gateway_parts(w->batch->gateway)->directory, CLUSTER_0_7,
                                   "expires_at, set or if_version", why);
}

static enum shoal_err put_metadata(struct documents_writer *w, const struct document_in *d,
                                   bool replaces, const struct documents_head *head,
                                   struct json_writer *for_all, struct json_writer *for_head,
                                   struct errbuf *why)
{
    struct arena *arena = &w->scratch;
    struct document_metadata next = head->metadata;
    bool is_changed = false;
    const enum shoal_err changed = documents_metadata_change(d->metadata, replaces, arena, &next,
                                                             &is_changed);
    TRY(changed == SHOAL_ETOOBIG
            ? err_set(why, changed, "metadata: `%.*s` would have over %u bytes", (int)d->id.len,
                      d->id.data, DOCUMENT_METADATA_MAX)
            : changed);
    if (!is_changed) {
        return SHOAL_OK;
    }
    struct slice of_chunks = next.all;
    TRY(w->is_upgraded ? documents_chunk_metadata(next.all, &head->id, arena, &of_chunks)
                       : SHOAL_OK);
    json_member_raw(for_all, "metadata", or_null(of_chunks));
    JSON_ADD(for_head, KV_IF(!slice_equal(of_chunks, next.all), KV_RAW("metadata", next.all)),
             KV_RAW(DOCUMENT_GIVEN_FIELDS, or_null(next.given_fields)));
    return SHOAL_OK;
}

/* Leaves plan->version 0 if nothing changes. */
static enum shoal_err make_plan(struct documents_writer *w, const struct change_group *group,
                                const struct document_in *d, uint64_t now_ns,
                                struct change_plan *plan, struct errbuf *why)
{
    const struct documents_head *head = plan->head;
    struct document_facts next = documents_facts_of(head);
    char expiry[JSON_TIME_MAX];
    SCOPED(buf_release) struct buf all_text = { 0 };
    SCOPED(buf_release) struct buf head_text = { 0 };
    struct json_writer for_all;
    struct json_writer for_head;
    TRY(check(w, d, head, why));
    if (!head->is_there) {
        return SHOAL_OK;
    }
    json_begin_body(&for_all, &all_text, w->scratch.max);
    json_begin_body(&for_head, &head_text, w->scratch.max);
    TRY(d->metadata.len > 0
            ? put_metadata(w, d, group->request->replaces, head, &for_all, &for_head, why)
            : SHOAL_OK);
    documents_facts_take(d, &next);
    json_print_time(next.expires_at, expiry);
    JSON_ADD(&for_all,
             KV_IF(!slice_equal(next.readers, head->readers),
                   KV_RAW(READERS_MEMBER, or_null(next.readers))),
             KV_IF(next.expires_at != head->expires_at,
                   KV(EXPIRES_MEMBER, next.expires_at > 0 ? expiry : NULL)),
             KV_IF(!slice_equal(next.source, head->source), KV(PAYLOAD_SOURCE, next.source)));
    JSON_ADD(&for_head,
             KV_IF(!slice_equal(next.set, head->set), KV(DOCUMENT_SET_MEMBER, next.set)));
    if (all_text.len + head_text.len > 2 * strlen("{")) {
        plan->version = documents_next_version(head, now_ns);
        documents_put_version(&for_head, plan->version);
        char request[DOCUMENTS_DIGEST_LEN + 1];
        documents_print_request(w->batch, request);
        JSON_ADD(&for_head, KV_IF(d->has_if_version, KV("request", request)));
    }
    json_end_object(&for_all);
    json_end_object(&for_head);
    TRY(buf_keep(&all_text, &w->scratch, &plan->for_all));
    TRY(buf_keep(&head_text, &w->scratch, &plan->for_head));
    return w->is_upgraded
               ? SHOAL_OK
               : documents_merge(plan->for_head, plan->for_all, &w->scratch, &plan->for_all);
}

/* --- ops -------------------------------------------------------------------------------------- */

struct point_list {
    struct point_id *ids;
    size_t len, cap;
};

static enum shoal_err add_points(struct point_list *l, const struct documents_head *first,
                                 struct arena *arena)
{
    return ARRAY_SPLICE(arena, l->ids, l->len, &l->cap, l->len, first->points, first->points_len);
}

/* A part does not change while it has its revision, so the head's guard covers its ids. */
static enum shoal_err add_parts(struct documents_writer *w, const struct documents_head *head,
                                struct point_list *l, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(w->scratch.max);
    struct query_context ctx = w->ctx;
    const struct collection *all = NULL;
    ctx.arena = &arena;
    TRY(documents_unrestricted(w, &all, why));
    for (uint32_t number = 1; number < head->revisions_len; number++, arena_reset(&arena)) {
        struct documents_head part;
        TRY(documents_head_fetch_part(all, &ctx, head, number, &part, why));
        TRY(add_points(l, &part, &w->scratch));
    }
    return SHOAL_OK;
}

/* Selects the points that the plans change, which all have the same `for_all`. A head cannot claim
 * the points of another document. */
static enum shoal_err select_points(struct documents_writer *w, const struct change_plan *plans,
                                    size_t len, const struct filter **out, struct errbuf *why)
{
    struct point_list l = { .len = 0 };
    struct point_id heads[GROUP_MAX];
    struct scalar *names = arena_array(&w->scratch, len, sizeof(*names));
    TRY_ALLOC(names);
    for (const struct change_plan *p = plans; p < plans + len; p++) {
        heads[p - plans] = p->head->id;
        names[p - plans] = (struct scalar){ .kind = SCALAR_TEXT, .text = p->id };
        TRY(ARRAY_PUSH(&w->scratch, l.ids, l.len, &l.cap, p->head->id));
        if (!slice_is(p->for_all, "{}")) {
            TRY(add_points(&l, p->head, &w->scratch));
            TRY(add_parts(w, p->head, &l, why));
        }
    }
    return filter_build(
        WHERE_ALL(WHERE_HAS_ID(l.ids, l.len),
                  WHERE_ANY(WHERE_HAS_ID(heads, len), WHERE_IN(PAYLOAD_DOCUMENT, names, len))),
        &w->scratch, out);
}

static enum shoal_err write_plans(struct documents_writer *w, const struct change_plan *plans,
                                  size_t len, struct errbuf *why)
{
    struct op op = { .kind = OP_SET_PAYLOAD, .payloads = &plans->for_all };
    struct shard_guard guards[GROUP_MAX];
    SCOPED(buf_release) struct buf patches = { 0 };
    struct json_writer json;
    json_begin_body(&json, &patches, w->scratch.max);
    for (size_t i = 0; i < len; i++) {
        char id[POINT_ID_TEXT_MAX];
        (void)point_id_print(&plans[i].head->id, id);
        json_member_raw(&json, id, plans[i].for_head);
        guards[i] = documents_guard(plans[i].head);
    }
    json_end_object(&json);
    TRY(patches.failed);
    op.patches = w->is_upgraded ? buf_slice(&patches) : op.patches;
    TRY(select_points(w, plans, len, &op.filter, why));
    return documents_write(w, (struct guarded_op){ op, guards, len, true }, NULL, why);
}

/* Returns how many of the plans share an op with the first. */
static size_t count_alike(const struct change_plan *plans, size_t len)
{
    size_t bytes = plans->for_head.len;
    size_t alike = 1;
    while (alike < len && !plans->is_alone && !plans[alike].is_alone &&
           bytes < HEAD_PATCHES_BYTES && slice_equal(plans[alike].for_all, plans->for_all)) {
        bytes += plans[alike++].for_head.len;
    }
    return alike;
}

/* --- requests --------------------------------------------------------------------------------- */

static bool is_refusal(enum shoal_err rc)
{
    return rc == SHOAL_EINVAL || rc == SHOAL_EVALIDATION || rc == SHOAL_ECONFLICT ||
           rc == SHOAL_ENOTFOUND || rc == SHOAL_ETOOBIG || rc == SHOAL_EPARSE ||
           rc == SHOAL_EDENIED;
}

static enum shoal_err skip(struct documents_writer *w, enum shoal_err code,
                           struct document_outcome *outcome, struct errbuf *why)
{
    const char *text = err_why(why, code);
    outcome->version = 0;
    outcome->code = err_word(code);
    TRY_ALLOC(outcome->error = arena_strndup(w->batch->ctx->arena, text, strlen(text)));
    err_clear(why);
    return SHOAL_OK;
}

/* An op goes to several shards, and some may apply it while the guards of others fail. */
static enum shoal_err change_group(struct documents_writer *w, void *arg, struct errbuf *why)
{
    struct change_group *group = arg;
    const struct document_in *list = group->request->list + group->first;
    const uint64_t now_ns = clock_wall_ns(w->ctx.clock);
    struct slice ids[GROUP_MAX];
    struct documents_head heads[GROUP_MAX];
    struct change_plan plans[GROUP_MAX];
    size_t len = 0;
    for (size_t i = 0; i < group->len; i++) {
        ids[i] = list[i].id;
    }
    TRY(documents_read_heads(w, ids, group->len, heads, why));
    for (size_t i = 0; i < group->len; i++) {
        struct document_outcome *outcome = &group->outcomes[i];
        if (group->is_done[i] || (heads[i].is_there && !list[i].has_if_version &&
                                  heads[i].record_version == group->tried[i])) {
            continue;
        }
        *outcome = (struct document_outcome){ .id = ids[i], .change = DOCUMENT_UNCHANGED };
        outcome->version = heads[i].is_there ? heads[i].record_version : 0;
        if (list[i].has_if_version && documents_is_repeat(w->batch, &heads[i])) {
            outcome->change = DOCUMENT_REPLACED;
            continue;
        }
        plans[len] = (struct change_plan){
            ids[i], &heads[i], outcome, .is_alone = list[i].has_if_version || heads[i].parts > 1
        };
        const enum shoal_err planned = make_plan(w, group, &list[i], now_ns, &plans[len], why);
        TRY(group->request->skip_errors && is_refusal(planned) ? skip(w, planned, outcome, why)
                                                               : planned);
        len += planned == SHOAL_OK && plans[len].version > 0;
    }
    for (size_t at = 0, alike = 0; at < len; at += alike) {
        alike = count_alike(plans + at, len - at);
        for (const struct change_plan *p = plans + at; p < plans + at + alike; p++) {
            p->outcome->change = DOCUMENT_REPLACED;
            p->outcome->version = group->tried[p->head - heads] = p->version;
        }
        TRY(write_plans(w, plans + at, alike, why));
        for (const struct change_plan *p = plans + at; p < plans + at + alike; p++) {
            group->is_done[p->head - heads] = true;
        }
    }
    return SHOAL_OK;
}

/* A group has no id twice, so that a later entry builds on the earlier one. */
static size_t count_group(const struct document_in *list, size_t len)
{
    for (size_t end = 1; end < len && end < GROUP_MAX; end++) {
        for (size_t i = 0; i < end; i++) {
            if (slice_equal(list[i].id, list[end].id)) {
                return end;
            }
        }
    }
    return len < GROUP_MAX ? len : GROUP_MAX;
}

enum shoal_err documents_change(struct gateway *g, struct strict_request r,
                                const struct documents_request *request,
                                const uint8_t op_id[OP_ID_LEN], struct documents_stored *out)
{
    const struct documents_batch b = {
        .gateway = g, .request = r, .ctx = r.ctx, .collection = r.collection, .op_id = op_id
    };
    const struct op cost = { .kind = OP_SET_PAYLOAD, .points_len = (uint32_t)request->len };
    *out = (struct documents_stored){ .len = request->len };
    TRY_ALLOC(out->list = arena_array(r.ctx->arena, out->len, sizeof(*out->list)));
    if (r.collection->wants_key || r.collection->groups_len > 1) {
        return err_refuse(r.why, "shard_key: documents are changed under one key at a time");
    }
    TRY(strict_hold_updates(r, &cost, 1));
    SCOPED(documents_writer_release) struct documents_writer w;
    documents_writer_init(&w, &b, r.collection, op_id);
    for (size_t first = 0; first < request->len;) {
        struct change_group group = {
            .request = request,
            .first = first,
            .len = count_group(request->list + first, request->len - first),
            .outcomes = out->list + first,
        };
        TRY(documents_retry(&w, change_group, &group, r.why));
        first += group.len;
    }
    return SHOAL_OK;
}

enum shoal_err documents_change_alike(struct gateway *g, struct strict_request r,
                                      const struct documents_request *request,
                                      const uint8_t op_id[OP_ID_LEN], uint64_t *found)
{
    struct documents_in in;
    struct documents_stored changed;
    TRY(documents_prepare_delete(request, r.ctx->arena, &in));
    for (size_t i = 0; i < in.len; i++) {
        in.list[i].readers = request->readers;
        in.list[i].metadata = request->metadata;
    }
    struct documents_request each = *request;
    each.list = in.list;
    each.len = in.len;
    TRY(documents_change(g, r, &each, op_id, &changed));
    *found = 0;
    for (size_t i = 0; i < changed.len; i++) {
        *found += changed.list[i].version > 0;
    }
    return SHOAL_OK;
}
