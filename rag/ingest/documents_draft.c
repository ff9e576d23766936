#include "rag/ingest/documents_draft.h"

#include "base/array.h"
#include "base/json/json_literal.h"
#include "base/log.h"
#include "base/point/hidden_members.h"
#include "query/own.h"
#include "server/directory/directory_version.h"
#include "server/documents/payload.h"
#include "server/gateway/gateway_config.h"
#include "shard/filter/filter_term.h"

/* An upload that has stopped can be continued for so long. */
#define UPLOAD_KEPT_S UINT64_C(86400)

/* --- revisions -------------------------------------------------------------------------------- */

bool revisions_have(struct revision_list revisions, struct slice revision)
{
    for (size_t i = 0; i < revisions.len; i++) {
        if (slice_equal(revisions.list[i], revision)) {
            return true;
        }
    }
    return false;
}

void documents_draw_revision(struct gateway *g, char out[DOCUMENTS_DIGEST_LEN + 1])
{
    uint64_t drawn = 0;
    const struct rand_source *r = gateway_rand(g);
    r->fill(r->arg, &drawn, sizeof(drawn));
    documents_print_digest(drawn, out);
}

struct slice documents_revision_of(const struct documents_head *head, size_t part)
{
    if (part == 0) {
        return head->own_revision;
    }
    return part < head->revisions_len ? head->revisions[part] : SLICE_LIT("");
}

enum shoal_err revisions_filter(struct revision_list revisions, struct arena *arena,
                                const struct filter **out)
{
    struct scalar *values = arena_array(arena, revisions.len, sizeof(*values));
    TRY_ALLOC(values);
    for (size_t i = 0; i < revisions.len; i++) {
        values[i] = (struct scalar){ .kind = SCALAR_TEXT, .text = revisions.list[i] };
    }
    return filter_build(WHERE_IN(REVISION_MEMBER, values, revisions.len), arena, out);
}

/* --- the payload ------------------------------------------------------------------------------ */

#define GIVEN(member) JSON_FIELD_OPT(#member, struct document_in, member)
#define GIVEN_JSON(member) \
    JSON_FIELD_AS(#member, struct document_in, member, json_raw_type), .if_empty = JSON_LEFT_OUT
static const struct json_key first_keys[] = {
    { GIVEN(hash) },
    { GIVEN(has_hash) },
    { GIVEN(title) },
    { GIVEN(source) },
    { GIVEN(set) },
    { GIVEN_JSON(readers) },
    { GIVEN_JSON(metadata) },
    { GIVEN_JSON(metadata_change) },
    { GIVEN_JSON(given_fields) },
    { GIVEN_JSON(file_metadata) },
    { GIVEN(keeps_metadata) },
    { GIVEN(drops_file_metadata) },
    { GIVEN(is_update) },
    { GIVEN(has_if_version) },
    { GIVEN(if_version), .max = UINT64_MAX },
    { GIVEN(expires_at), .max = UINT64_MAX },
};
static const struct json_type first_type = { JSON_OBJECT_TYPE(struct document_in, first_keys) };

static const struct json_key upload_keys[] = {
    { JSON_FIELD_AS("first", struct document_upload, first, first_type) },
    { JSON_FIELD_LIST("revisions", struct document_upload, revisions.list, revisions.len,
                      json_slice_type) },
    { JSON_FIELD("parts", struct document_upload, parts) },
    { JSON_FIELD("schema", struct document_upload, schema) },
    { JSON_FIELD("facts", struct document_upload, facts), .max = UINT64_MAX },
    { JSON_FIELD_OPT("lacks_facts", struct document_upload, lacks_facts) },
    { JSON_FIELD_OPT("has_tables", struct document_upload, has_tables) },
};
static const struct json_type upload_type = { JSON_OBJECT_TYPE(struct document_upload,
                                                               upload_keys) };

static const struct json_key draft_keys[] = {
    { JSON_FIELD_LIST(HIDES_MEMBER, struct document_draft, hidden.list, hidden.len,
                      json_slice_type) },
    { JSON_FIELD_AS("upload", struct document_draft, upload, upload_type) },
};
static const struct json_type draft_type = { JSON_OBJECT_TYPE(struct document_draft, draft_keys) };

static enum shoal_err read_draft(const struct documents_writer *w,
                                 const struct documents_head *point, struct document_draft *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    *out = (struct document_draft){ .guard = documents_guard(point) };
    if (!point->is_there) {
        return SHOAL_OK;
    }
    TRY(payload_parse(point->payload, &doc));
    TRY(json_decode(&draft_type, json_root(doc), w->ctx.arena, out, NULL));
    struct document_upload *u = &out->upload;
    out->hidden.cap = out->hidden.len;
    u->revisions.cap = u->revisions.len;
    out->has_had_upload = u->revisions.len > 0;
    out->is_open = out->has_had_upload &&
                   point->expires_at > clock_wall_ns(w->ctx.clock) / NS_PER_S &&
                   u->schema == w->collection->schema.version && u->parts <= u->revisions.len;
    if (!out->is_open) {
        out->upload = (struct document_upload){ .parts = 0 };
    }
    return SHOAL_OK;
}

/* A list that hides nothing would not even hide the draft, so it has a name that no revision has.
 */
static enum shoal_err print_draft(struct documents_writer *w, const struct document_draft *draft,
                                  struct slice *out)
{
    const struct slice none = SLICE_LIT("none");
    const struct revision_list *hidden = &draft->hidden;
    char expiry[JSON_TIME_MAX] = EXPIRED_LONG_AGO;
    if (draft->is_open) {
        json_print_time(clock_wall_ns(w->ctx.clock) / NS_PER_S + UPLOAD_KEPT_S, expiry);
    }
    return JSON_BUILD_IN(&w->scratch, out,
                         hidden->len > 0
                             ? KV_LIST(HIDES_MEMBER, hidden->list, hidden->len, json_slice_type)
                             : KV_LIST(HIDES_MEMBER, &none, 1, json_slice_type),
                         KV(EXPIRES_MEMBER, expiry),
                         KV_IF(draft->is_open, KV_AS("upload", &draft->upload, upload_type)));
}

/* --- reading ---------------------------------------------------------------------------------- */

/* Only a draft makes it matter whether a head is absent or closed to the caller. */
static enum shoal_err find_closed(struct documents_writer *w, const struct collection *all,
                                  struct stored_document *s, struct errbuf *why)
{
    struct documents_head head;
    if (all == w->collection || s->head.version != 0 || s->draft.guard.version == 0) {
        return SHOAL_OK;
    }
    TRY(documents_head_fetch_ids(all, &w->ctx, &s->head.id, 1, &head, why));
    s->is_closed = head.is_there;
    return SHOAL_OK;
}

enum shoal_err documents_read_stored(struct documents_writer *w, struct stored_document *list,
                                     size_t len, struct errbuf *why)
{
    const struct collection *all = NULL;
    struct slice *ids = arena_array(w->ctx.arena, len, sizeof(*ids));
    struct point_id *drafts = arena_array(w->ctx.arena, len, sizeof(*drafts));
    struct documents_head *points = arena_array(w->ctx.arena, len, sizeof(*points));
    if (ids == NULL || drafts == NULL || points == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        ids[i] = list[i].id;
    }
    TRY(documents_read_heads(w, ids, len, points, why));
    for (size_t i = 0; i < len; i++) {
        list[i].head = points[i];
        drafts[i] = documents_draft_id(collection_owner(w->collection), &points[i].id);
    }
    TRY(documents_unrestricted(w, &all, why));
    TRY(documents_head_fetch_ids(all, &w->ctx, drafts, len, points, why));
    for (size_t i = 0; i < len; i++) {
        TRY(read_draft(w, &points[i], &list[i].draft));
        TRY(find_closed(w, all, &list[i], why));
    }
    return SHOAL_OK;
}

/* --- writing ---------------------------------------------------------------------------------- */

enum shoal_err draft_hide(struct document_draft *draft, struct slice revision, struct arena *arena)
{
    return revisions_have(draft->hidden, revision)
               ? SHOAL_OK
               : ARRAY_PUSH(arena, draft->hidden.list, draft->hidden.len, &draft->hidden.cap,
                            revision);
}

enum shoal_err draft_check_retry(const struct document_draft *draft, const struct document_in *d,
                                 struct errbuf *why)
{
    return d->is_retry && draft->is_open && !slice_equal(draft->upload.first.hash, d->hash)
               ? err_set(why, SHOAL_ECONFLICT, "another version of the document is on its way")
               : SHOAL_OK;
}

enum shoal_err draft_check_cluster(struct gateway *g, struct errbuf *why)
{
    return directory_require(gateway_parts(g)->directory, CLUSTER_0_7, "changing a large document",
                             why);
}

enum shoal_err draft_write(struct documents_writer *w, const struct stored_document *s,
                           struct upsert_points *u, const uint8_t *op_id, struct query_written *out,
                           struct errbuf *why)
{
    const struct shard_guard guards[] = { s->draft.guard, documents_guard(&s->head) };
    struct slice payload;
    TRY(draft_check_cluster(w->batch->gateway, why));
    TRY(print_draft(w, &s->draft, &payload));
    documents_upsert_add(u, s->draft.guard.id, payload);
    struct guarded_op op = { documents_upsert_op(w, u), guards, 2, true };
    if (op_id != NULL) {
        memcpy(op.op.id, op_id, OP_ID_LEN);
    }
    return documents_write(w, op, out, why);
}

/* --- sweeping --------------------------------------------------------------------------------- */

/* Leaves the draft with the revisions of its upload, and gives the others. */
static enum shoal_err split_losers(struct document_draft *draft, struct arena *arena,
                                   struct revision_list *losers)
{
    const struct revision_list hidden = draft->hidden;
    draft->hidden = *losers = (struct revision_list){ .len = 0 };
    for (size_t i = 0; i < hidden.len; i++) {
        struct revision_list *to = revisions_have(draft->upload.revisions, hidden.list[i])
                                       ? &draft->hidden
                                       : losers;
        TRY(ARRAY_PUSH(arena, to->list, to->len, &to->cap, hidden.list[i]));
    }
    return SHOAL_OK;
}

static enum shoal_err sweep(struct documents_writer *w, void *arg, struct errbuf *why)
{
    struct stored_document s = { .id = *(const struct slice *)arg };
    struct revision_list losers;
    struct upsert_points u;
    TRY(documents_read_stored(w, &s, 1, why));
    TRY(split_losers(&s.draft, &w->scratch, &losers));
    if (losers.len == 0) {
        return SHOAL_OK;
    }
    struct guarded_op op = { { .kind = OP_DELETE }, &s.draft.guard, 1, true };
    TRY(revisions_filter(losers, &w->scratch, &op.op.filter));
    TRY(documents_write(w, op, NULL, why));
    if (s.draft.is_open) {
        TRY(documents_upsert_init(w, 1, &u));
        return draft_write(w, &s, &u, NULL, NULL, why);
    }
    op.op = (struct op){ .kind = OP_DELETE, .points_len = 1, .points = &s.draft.guard.id };
    return documents_write(w, op, NULL, why);
}

void draft_sweep(struct documents_writer *w, struct slice id)
{
    struct errbuf why = { 0 };
    const enum shoal_err rc = documents_retry(w, sweep, &id, &why);
    if (rc != SHOAL_OK) {
        log_info("replaced points are left to expire", LOG_STR("collection", w->collection->name),
                 LOG_ERR(rc, &why));
    }
}
