#include "rag/service/documents/point_stage.h"

#include "base/array.h"
#include "base/json/json_literal.h"
#include "base/point/hidden_members.h"
#include "query/own.h"
#include "rag/document_keys.h"
#include "rag/ingest/documents_draft.h"
#include "rag/migrate/stored_point.h"
#include "server/documents/payload.h"

#include <stdlib.h>

#define KEPT_S UINT64_C(86400)
#define UPLOAD_MEMBER "upload"

/* One document of the upsert. */
struct stage {
    struct point_import *import;
    const struct collection *whole; /* Readers and owners hide no head or draft in it. */
    struct query_context ctx;       /* sees hidden points */
    struct slice owner;
    struct shard_record head, draft; /* as they are stored; version 0: absent */
    struct revision_list hidden;
};

static enum shoal_err add_revision(struct revision_list *list, struct slice revision,
                                   struct arena *arena)
{
    if (revision.len == 0 || revisions_have(*list, revision)) {
        return SHOAL_OK;
    }
    TRY_ALLOC(revision.data = arena_strndup(arena, revision.data, revision.len));
    return ARRAY_PUSH(arena, list->list, list->len, &list->cap, revision);
}

/* Adds the payload's own revision, and those that it lists in `member`. */
static enum shoal_err read_revisions(struct slice payload, const char *member, struct arena *arena,
                                     struct revision_list *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value list;
    struct json_value v;
    struct slice revision;
    TRY(payload_parse(payload, &doc));
    if (json_get_string(json_root(doc), REVISION_MEMBER, &revision)) {
        TRY(add_revision(out, revision, arena));
    }
    if (!json_get(json_root(doc), member, &list)) {
        return SHOAL_OK;
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        TRY(json_string(v, &revision) ? add_revision(out, revision, arena) : SHOAL_OK);
    }
    return SHOAL_OK;
}

static enum shoal_err fetch_stored(struct stage *s, struct point_id head)
{
    const struct point_id ids[] = { head, documents_draft_id(s->owner, &head) };
    struct query_records found;
    s->head = (struct shard_record){ .id = ids[0] };
    s->draft = (struct shard_record){ .id = ids[1] };
    TRY(query_fetch(s->whole, &s->ctx, ids, 2, &(struct shard_fetch){ .with_payload = true },
                    &found, s->import->why));
    for (size_t i = 0; i < found.len; i++) {
        *(point_id_compare(&found.records[i].id, &head) == 0 ? &s->head
                                                             : &s->draft) = found.records[i];
    }
    return read_revisions(s->draft.payload, HIDES_MEMBER, s->ctx.arena, &s->hidden);
}

/* A draft hides a revision in all documents of its shard. So a caller who may not change all points
 * must not name one that is visible. */
static enum shoal_err check_unused(const struct stage *s, struct revision_list revisions)
{
    const struct filter *filter = NULL;
    uint64_t visible = 0;
    if (revisions.len == 0 || !collection_is_confined(s->import->collection)) {
        return SHOAL_OK;
    }
    TRY(revisions_filter(revisions, s->ctx.arena, &filter));
    TRY(query_count(s->whole, s->import->ctx, filter, &visible, s->import->why));
    return visible == 0 ? SHOAL_OK
                        : err_set(s->import->why, SHOAL_ECONFLICT,
                                  "a passage has the \"" REVISION_MEMBER "\" of stored ones, which "
                                  "its document's head does not name; delete the document first");
}

/* The draft gets its owner's members, so that the owner's own requests find it. An upload that it
 * has stays open. A list that hides nothing would not even hide the draft. */
static enum shoal_err write_draft(const struct stage *s, bool is_needed)
{
    SCOPED(json_free) struct json_doc *owner = NULL;
    SCOPED(json_free) struct json_doc *stored = NULL;
    SCOPED(buf_release) struct buf text = buf_make(s->ctx.arena->max);
    const struct slice none = SLICE_LIT("none");
    char expiry[JSON_TIME_MAX] = EXPIRED_LONG_AGO;
    struct json_writer w;
    struct slice key;
    struct json_value v;
    TRY(draft_check_cluster(s->import->call->gateway, s->import->why));
    TRY(payload_parse(s->owner, &owner));
    TRY(payload_parse(s->draft.payload, &stored));
    const bool has_upload = json_get(json_root(stored), UPLOAD_MEMBER, &v);
    if (is_needed || has_upload) {
        json_print_time((clock_wall_ns(s->ctx.clock) / NS_PER_S) + KEPT_S, expiry);
    }
    json_writer_init(&w, &text);
    json_begin_object(&w);
    JSON_ADD(&w,
             s->hidden.len > 0
                 ? KV_LIST(HIDES_MEMBER, s->hidden.list, s->hidden.len, json_slice_type)
                 : KV_LIST(HIDES_MEMBER, &none, 1, json_slice_type),
             KV(EXPIRES_MEMBER, expiry), KV_IF(has_upload, KV(UPLOAD_MEMBER, v)));
    for (struct json_iter it = json_iter(json_root(owner)); json_next(&it, &key, &v);) {
        json_key_slice(&w, key);
        json_put_value(&w, v);
    }
    json_end_object(&w);
    struct slice payload;
    TRY(buf_keep(&text, s->ctx.arena, &payload));
    TRY(point_import_add(s->import, s->draft.id, payload));
    TRY(point_import_guard(s->import, &s->draft));
    return point_import_guard(s->import, &s->head);
}

static enum shoal_err hide(struct stage *s, const struct staged_passage *passages, size_t len)
{
    struct revision_list live = { .len = 0 };
    struct revision_list added = { .len = 0 };
    bool is_staged = false;
    TRY(read_revisions(s->head.payload, STORED_REVISIONS_MEMBER, s->ctx.arena, &live));
    for (const struct staged_passage *p = passages; p < passages + len; p++) {
        if (revisions_have(live, p->revision)) {
            continue;
        }
        is_staged = true;
        if (!revisions_have(s->hidden, p->revision)) {
            TRY(add_revision(&added, p->revision, s->ctx.arena));
            TRY(add_revision(&s->hidden, p->revision, s->ctx.arena));
        }
    }
    TRY(check_unused(s, added));
    return is_staged ? write_draft(s, true) : SHOAL_OK;
}

static enum shoal_err commit(struct stage *s, struct slice head)
{
    struct revision_list named = { .len = 0 };
    size_t len = 0;
    TRY(read_revisions(head, STORED_REVISIONS_MEMBER, s->ctx.arena, &named));
    for (size_t i = 0; i < s->hidden.len; i++) {
        if (!revisions_have(named, s->hidden.list[i])) {
            s->hidden.list[len++] = s->hidden.list[i];
        }
    }
    const bool is_changed = len < s->hidden.len;
    s->hidden.len = len;
    return is_changed ? write_draft(s, len > 0) : SHOAL_OK;
}

static int compare_heads(const void *a, const void *b)
{
    return point_id_compare(&((const struct staged_passage *)a)->head,
                            &((const struct staged_passage *)b)->head);
}

enum shoal_err point_stage_prepare(struct point_import *import, struct staged_passage *passages,
                                   size_t len)
{
    const struct collection *c = import->collection;
    const struct collection *whole = collection_whole(c);
    if (len == 0) {
        return SHOAL_OK;
    }
    if (whole->wants_key) {
        const struct slice key = collection_group_key(c, 0);
        TRY(collection_choose(whole, &(struct collection_keys){ .list = &key, .len = 1 },
                              import->ctx->arena, &whole, import->why));
    }
    qsort(passages, len, sizeof(*passages), compare_heads);
    for (size_t first = 0, end = 0; first < len; first = end) {
        struct stage s = {
            .import = import, .whole = whole, .ctx = *import->ctx, .owner = passages[first].owner
        };
        struct slice head = { .len = 0 };
        s.ctx.sees_hidden = true;
        for (; end < len && compare_heads(&passages[first], &passages[end]) == 0; end++) {
            head = passages[end].head_payload.len > 0 ? passages[end].head_payload : head;
        }
        TRY(fetch_stored(&s, passages[first].head));
        TRY(head.len > 0 ? commit(&s, head) : hide(&s, passages + first, end - first));
    }
    return SHOAL_OK;
}
