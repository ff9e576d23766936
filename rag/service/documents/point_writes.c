#include "rag/service/documents/point_writes.h"

#include "base/array.h"
#include "base/json/json_members.h"
#include "base/order.h"
#include "base/point/hidden_members.h"
#include "query/own.h"
#include "rag/backlog.h"
#include "rag/document_keys.h"
#include "rag/ingest/documents.h"
#include "rag/migrate/former_ids.h"
#include "rag/migrate/stored_point.h"
#include "rag/payload_index.h"
#include "rag/service/documents/point_change.h"
#include "rag/service/documents/point_import.h"
#include "server/directory/directory_version.h"
#include "server/documents/layout.h"
#include "server/documents/payload.h"
#include "shard/filter/filter_lookup.h"
#include "shard/filter/filter_term.h"

#include <stdlib.h>

#define PAGE_LEN 256

/* One op under one shard key. */
struct point_write {
    struct call *call;
    const struct collection *c;
    const struct op *op;
    const struct filter *chosen; /* the points that the op means, of those that need a look */
    struct query_context ctx;    /* reads the latest state */
    struct query_written *out;
    struct errbuf *why;
    struct point_import *import; /* of the upsert that is being tried */
};

struct id_list {
    struct point_id *list;
    size_t len, cap;
};

/* --- ops and pages ---------------------------------------------------------------------------- */

static void add_written(struct point_write *w, const struct query_written *more)
{
    w->out->operation_id = max_u64(w->out->operation_id, more->operation_id);
    w->out->changed += more->changed;
    w->out->visible = w->out->visible && more->visible;
    w->out->is_repeat = w->out->is_repeat || more->is_repeat;
}

static enum shoal_err write_op(struct point_write *w, const struct op *op,
                               const struct shard_guard *guards, size_t len)
{
    struct query_written written;
    TRY(len > 0 ? query_write_guarded(w->c, &w->ctx, op, guards, len, &written, w->why)
                : query_write(w->c, &w->ctx, op, call_until(w->call), &written, w->why));
    add_written(w, &written);
    return SHOAL_OK;
}

static void vary_id(uint8_t op_id[OP_ID_LEN], uint64_t by)
{
    for (size_t i = 0; i < sizeof(by); i++) {
        op_id[OP_ID_LEN - 1 - i] ^= (uint8_t)(by >> (8 * i));
    }
}

/* Makes the client's op by a filter for some of its points, with an id of its own that a repeat has
 * too. */
static enum shoal_err narrow_op(const struct point_write *w, const struct id_list *ids,
                                struct op *out)
{
    *out = *w->op;
    for (size_t i = 0; i < ids->len; i++) {
        vary_id(out->id, point_id_hash(&ids->list[i]));
    }
    return filter_build(WHERE_ALL(WHERE_HAS_ID(ids->list, ids->len), WHERE(w->op->filter)),
                        w->ctx.arena, &out->filter);
}

static enum shoal_err add_id(const struct point_write *w, struct id_list *ids, struct point_id id)
{
    return ARRAY_PUSH(w->ctx.arena, ids->list, ids->len, &ids->cap, id);
}

/* Reads those of the points that are there and match the filter, which may be NULL. */
static enum shoal_err fetch(const struct point_write *w, const struct point_id *ids, size_t len,
                            const struct filter *filter, struct query_records *out)
{
    struct shard_scroll q = { .limit = (uint32_t)len, .what.with_payload = true };
    *out = (struct query_records){ .len = 0 };
    if (len == 0 || filter == NULL) {
        return len == 0 ? SHOAL_OK : query_fetch(w->c, &w->ctx, ids, len, &q.what, out, w->why);
    }
    TRY(filter_build(WHERE_ALL(WHERE_HAS_ID(ids, len), WHERE(filter)), w->ctx.arena, &q.filter));
    return query_scroll(w->c, &w->ctx, &q, out, w->why);
}

/* SHOAL_EEXISTS has the page read again. */
typedef enum shoal_err page_fn(struct point_write *w, const struct query_records *page);

/* Runs `visit` on the chosen points that also meet `term`. */
static enum shoal_err each_page(const struct point_write *whole, struct filter_term term,
                                page_fn *visit)
{
    struct shard_scroll q = { .limit = PAGE_LEN, .what.with_payload = true };
    struct point_id offset;
    TRY(filter_build(WHERE_ALL(WHERE(whole->chosen), term), whole->ctx.arena, &q.filter));
    for (;;) {
        SCOPED(arena_release) struct arena arena = arena_make(whole->ctx.arena->max);
        struct point_write w = *whole;
        struct query_records page;
        w.ctx.arena = &arena;
        TRY(query_scroll(w.c, &w.ctx, &q, &page, w.why));
        const enum shoal_err rc = page.len == 0 ? SHOAL_OK : visit(&w, &page);
        if (rc == SHOAL_EEXISTS) {
            err_clear(w.why);
        } else if (rc != SHOAL_OK || !page.has_next) {
            return rc;
        } else {
            offset = page.next;
            q.offset = &offset;
        }
    }
}

#define WHERE_HAS(member) WHERE_NONE(WHERE_EMPTY(member))
#define WHERE_LIKE_PASSAGE                                        \
    WHERE_ANY(                                                    \
        WHERE_HAS(STORED_POINTS_MEMBER), WHERE_HAS(HIDES_MEMBER), \
        WHERE_ALL(WHERE_HAS(PAYLOAD_DOCUMENT), WHERE_HAS(PAYLOAD_CHUNK), WHERE_HAS("chunks")))

/* Writes an op by a filter to the points that cannot belong to a document. */
static enum shoal_err write_others(struct point_write *w)
{
    struct op op = *w->op;
    TRY(filter_build(WHERE_ALL(WHERE(op.filter), WHERE_NONE(WHERE_LIKE_PASSAGE)), w->ctx.arena,
                     &op.filter));
    return write_op(w, &op, NULL, 0);
}

/* --- deletions -------------------------------------------------------------------------------- */

/* The caller has seen the heads. Those of another owner than itself are deleted as that owner. */
static enum shoal_err open_part(const struct point_write *w, struct slice owner,
                                struct collection **held, const struct collection **out)
{
    const struct slice key = collection_group_key(w->c, 0);
    struct collection *part = NULL;
    *out = w->c;
    if (slice_equal(owner, collection_owner(w->c))) {
        return SHOAL_OK;
    }
    TRY(gateway_collection(w->call->gateway, slice_from_str(w->c->name), held, w->why));
    part = *held;
    TRY(owner.len == 0 ? SHOAL_OK : collection_confine(*held, owner, &part, w->why));
    *out = *held = part;
    const struct collection_keys keys = { .list = &key, .len = 1 };
    return part->wants_key ? collection_choose(part, &keys, w->ctx.arena, out, w->why) : SHOAL_OK;
}

struct doomed {
    struct slice owner, document;
};

static int compare_owners(const void *a, const void *b)
{
    return slice_compare(((const struct doomed *)a)->owner, ((const struct doomed *)b)->owner);
}

/* All documents have the same owner. */
static enum shoal_err delete_of_owner(struct point_write *w, const struct doomed *list, size_t len)
{
    SCOPED(collection_unref) struct collection *held = NULL;
    struct strict_request r = { .ctx = &w->ctx, .why = w->why };
    struct document_in *documents = arena_array(w->ctx.arena, len, sizeof(*documents));
    const struct documents_request request = { .list = documents, .len = len };
    struct query_written written = { .visible = true };
    uint8_t op_id[OP_ID_LEN];
    TRY_ALLOC(documents);
    for (size_t i = 0; i < len; i++) {
        documents[i].id = list[i].document;
    }
    memcpy(op_id, w->op->id, sizeof(op_id));
    vary_id(op_id, documents_mix(0, list->owner)); /* Owners may use the same ids. */
    TRY(open_part(w, list->owner, &held, &r.collection));
    TRY(documents_delete(w->call->gateway, r, &request, op_id, &written.changed));
    add_written(w, &written);
    return SHOAL_OK;
}

/* Gives the document of which the point is the head; document.data is NULL if it is none. */
static enum shoal_err read_doomed(const struct point_write *w, const struct shard_record *r,
                                  struct doomed *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(buf_release) struct buf owner = buf_make(STORED_OWNER_BYTES_MAX);
    *out = (struct doomed){ .owner = SLICE_LIT("") };
    TRY(payload_parse(r->payload, &doc));
    if (!stored_point_is_head(&r->id, json_root(doc), &owner)) {
        return owner.failed == SHOAL_ENOMEM ? SHOAL_ENOMEM : SHOAL_OK;
    }
    const struct slice id = json_string_or(json_root(doc), PAYLOAD_DOCUMENT, "");
    out->document = slice_make(arena_strndup(w->ctx.arena, id.data, id.len), id.len);
    TRY_ALLOC(out->document.data);
    return owner.len == 0 ? SHOAL_OK : buf_keep(&owner, w->ctx.arena, &out->owner);
}

/* Deletes the documents of the heads, and lists the other points. */
static enum shoal_err delete_documents(struct point_write *w, const struct query_records *page,
                                       struct id_list *others)
{
    struct doomed *list = arena_array(w->ctx.arena, page->len, sizeof(*list));
    size_t len = 0;
    TRY_ALLOC(list);
    for (size_t i = 0; i < page->len; i++) {
        TRY(read_doomed(w, &page->records[i], &list[len]));
        if (list[len].document.data != NULL) {
            len++;
        } else {
            TRY(add_id(w, others, page->records[i].id));
        }
    }
    qsort(list, len, sizeof(*list), compare_owners);
    for (size_t first = 0, end = 1; first < len; first = end++) {
        while (end < len && end - first < PAGE_LEN &&
               compare_owners(&list[first], &list[end]) == 0) {
            end++;
        }
        TRY(delete_of_owner(w, list + first, end - first));
    }
    return SHOAL_OK;
}

static enum shoal_err delete_heads(struct point_write *w, const struct query_records *page)
{
    struct id_list others = { .len = 0 };
    return delete_documents(w, page, &others);
}

/* A point that begins a part alone names the part's passages. */
static enum shoal_err check_part(struct point_write *w, const struct shard_record *r,
                                 const struct filter *staying)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(buf_release) struct buf owner = buf_make(STORED_OWNER_BYTES_MAX);
    struct query_records found;
    struct json_value list;
    char text[POINT_ID_TEXT_MAX];
    TRY(payload_parse(r->payload, &doc));
    const struct json_value payload = json_root(doc);
    if (!json_get(payload, STORED_POINTS_MEMBER, &list) ||
        json_u64_or(payload, PAYLOAD_CHUNK, 0) == 0 || !stored_point_is_passage(&r->id, payload) ||
        !stored_point_find_owner(&r->id, payload, &owner)) {
        return owner.failed == SHOAL_ENOMEM ? SHOAL_ENOMEM : SHOAL_OK;
    }
    const struct slice document = json_string_or(payload, PAYLOAD_DOCUMENT, "");
    const struct point_id head = documents_key_id(buf_slice(&owner), document);
    TRY(fetch(w, &head, 1, staying, &found));
    (void)point_id_print(&r->id, text);
    return found.len == 0 ? SHOAL_OK
                          : err_set(w->why, SHOAL_EINVAL,
                                    "point %s holds a part of a document together; store or delete "
                                    "the document `%.*s` instead",
                                    text, (int)document.len, document.data);
}

static enum shoal_err check_parts(struct point_write *w, const struct query_records *page)
{
    const struct filter *staying = NULL;
    TRY(filter_build(WHERE_NONE(WHERE(w->chosen)), w->ctx.arena, &staying));
    for (size_t i = 0; i < page->len; i++) {
        TRY(check_part(w, &page->records[i], staying));
    }
    return SHOAL_OK;
}

/* Heads and parts that are met here were stored since the first passes. */
static enum shoal_err delete_rest(struct point_write *w, const struct query_records *page)
{
    struct id_list others = { .len = 0 };
    struct op op;
    TRY(check_parts(w, page));
    TRY(delete_documents(w, page, &others));
    if (others.len == 0) {
        return SHOAL_OK;
    }
    TRY(narrow_op(w, &others, &op));
    return write_op(w, &op, NULL, 0);
}

static enum shoal_err delete_by_filter(struct point_write *w)
{
    w->ctx.deadline_ns = call_patient_deadline(w->call);
    TRY(each_page(w, WHERE_ALL(WHERE_HAS(STORED_POINTS_MEMBER), WHERE_ABOVE(PAYLOAD_CHUNK, 0)),
                  check_parts));
    TRY(each_page(w, WHERE_EQUALS(PAYLOAD_CHUNK, 0), delete_heads));
    TRY(write_others(w));
    return each_page(w, WHERE_LIKE_PASSAGE, delete_rest);
}

/* Of the ids that a document may have, the op keeps only those of other points that are there. A
 * head could be stored under the rest meanwhile. */
static enum shoal_err delete_by_ids(struct point_write *w, const struct id_list *ids)
{
    struct id_list others = { .len = 0 };
    struct query_records found;
    struct op op = *w->op;
    for (uint32_t i = 0; i < op.points_len; i++) {
        TRY(stored_id_may_be_ours(&op.points[i]) ? SHOAL_OK : add_id(w, &others, op.points[i]));
    }
    TRY(filter_has_id(ids->list, ids->len, w->ctx.arena, &w->chosen));
    TRY(fetch(w, ids->list, ids->len, NULL, &found));
    TRY(check_parts(w, &found));
    TRY(delete_documents(w, &found, &others));
    op.points = others.list;
    op.points_len = (uint32_t)others.len;
    return others.len == 0 ? SHOAL_OK : write_op(w, &op, NULL, 0);
}

/* --- upserts over heads ----------------------------------------------------------------------- */

/* Adds the ids of the first list that the second lacks. It sorts the second. */
static enum shoal_err add_dropped(const struct point_write *w, const struct point_id *before,
                                  size_t before_len, struct point_id *after, size_t after_len,
                                  struct id_list *out)
{
    if (after_len > 0) {
        qsort(after, after_len, sizeof(*after), filter_id_compare);
    }
    for (size_t i = 0; i < before_len; i++) {
        if (after_len == 0 ||
            bsearch(&before[i], after, after_len, sizeof(*after), filter_id_compare) == NULL) {
            TRY(add_id(w, out, before[i]));
        }
    }
    return SHOAL_OK;
}

static enum shoal_err add_dropped_points(const struct point_write *w, struct slice before,
                                         struct slice after, struct id_list *out)
{
    SCOPED(json_free) struct json_doc *a = NULL;
    SCOPED(json_free) struct json_doc *b = NULL;
    struct named_points old;
    struct named_points next;
    TRY(payload_parse(before, &a));
    TRY(payload_parse(after, &b));
    TRY(former_points_read(json_root(a), w->ctx.arena, &old));
    TRY(former_points_read(json_root(b), w->ctx.arena, &next));
    return add_dropped(w, old.list, old.len + old.spare, next.list, next.len + next.spare, out);
}

/* Whoever writes a list can name any point in it, so only those of the document go. They become
 * blanks in the upsert itself, so that no read sees a part of either version. An upsert that
 * cannot take blanks has them deleted before it, so that a failure leaves no orphans. */
static enum shoal_err delete_dropped(struct point_write *w, const struct shard_guard *guard,
                                     struct slice document, const struct id_list *ids)
{
    struct op op = { .kind = OP_DELETE };
    struct query_written written;
    if (ids->len == 0) {
        return SHOAL_OK;
    }
    TRY(filter_build(
        WHERE_ALL(WHERE_HAS_ID(ids->list, ids->len), WHERE_IS(PAYLOAD_DOCUMENT, document)),
        w->ctx.arena, &op.filter));
    if (w->op->mode != OP_MODE_UPSERT || w->op->filter != NULL ||
        directory_version(call_directory(w->call)) < CLUSTER_0_7) {
        return query_write_guarded(w->c, &w->ctx, &op, guard, 1, &written, w->why);
    }
    const struct shard_scroll q = { .limit = (uint32_t)ids->len, .filter = op.filter };
    struct query_records found;
    TRY(query_scroll(w->c, &w->ctx, &q, &found, w->why));
    if (found.len > point_import_room(w->import)) {
        return err_set(w->why, SHOAL_ETOOBIG,
                       "the stored document `%.*s` has more passages than one upsert can replace, "
                       "and stays as it is; delete it first",
                       (int)document.len, document.data);
    }
    for (size_t i = 0; i < found.len; i++) {
        TRY(point_import_add(w->import, found.records[i].id, SLICE_LIT(BLANK_PAYLOAD)));
    }
    return SHOAL_OK;
}

/* Deletes the passages and the parts that the stored point names and the next one does not. */
static enum shoal_err drop_replaced(struct point_write *w, const struct shard_record *stored,
                                    struct slice next)
{
    SCOPED(json_free) struct json_doc *before = NULL;
    SCOPED(json_free) struct json_doc *after = NULL;
    SCOPED(buf_release) struct buf owner = buf_make(STORED_OWNER_BYTES_MAX);
    const struct shard_guard guard = { .id = stored->id, .version = stored->version };
    struct id_list parts[3] = { { .len = 0 } }; /* before, after, and dropped */
    struct id_list points = { .len = 0 };
    TRY(payload_parse(stored->payload, &before));
    TRY(payload_parse(next, &after));
    const struct slice document = json_string_or(json_root(before), PAYLOAD_DOCUMENT, "");
    if (stored_point_is_head(&stored->id, json_root(before), &owner)) {
        TRY(stored_head_list_parts(&stored->id, json_root(before), buf_slice(&owner), w->ctx.arena,
                                   &parts[0].list, &parts[0].len));
        TRY(stored_head_list_parts(&stored->id, json_root(after), buf_slice(&owner), w->ctx.arena,
                                   &parts[1].list, &parts[1].len));
        TRY(add_dropped(w, parts[0].list, parts[0].len, parts[1].list, parts[1].len, &parts[2]));
    }
    TRY(owner.failed == SHOAL_ENOMEM ? SHOAL_ENOMEM : SHOAL_OK);
    for (size_t i = 0; i < parts[2].len; i++) {
        struct query_records first;
        struct id_list named = { .len = 0 };
        TRY(fetch(w, &parts[2].list[i], 1, NULL, &first));
        if (first.len > 0) {
            const struct shard_guard part = { .id = parts[2].list[i],
                                              .version = first.records->version };
            TRY(add_dropped_points(w, first.records->payload, SLICE_LIT(""), &named));
            TRY(delete_dropped(w, &part, document, &named));
        }
    }
    TRY(add_dropped_points(w, stored->payload, next, &points));
    return delete_dropped(w, &guard, document, &points);
}

/* --- changes ---------------------------------------------------------------------------------- */

/* Returns the place of the id that counts in an upsert, which is its last. */
static size_t place_of(const struct op *op, const struct point_id *id)
{
    size_t place = op->kind == OP_UPSERT ? op->points_len - 1 : 0;
    while (place > 0 && point_id_compare(&op->points[place], id) != 0) {
        place--;
    }
    return place;
}

/* Refuses what breaks a document, and guards the op by the points of documents. */
static enum shoal_err check_changes(const struct point_write *w, const struct query_records *page,
                                    struct point_guards *out)
{
    *out = (struct point_guards){ .list = arena_array(w->ctx.arena, page->len, sizeof(*out->list)),
                                  .cap = page->len };
    TRY_ALLOC(out->list);
    for (const struct shard_record *r = page->records; r < page->records + page->len; r++) {
        bool is_ours = false;
        TRY(point_change_check(w->c, w->op, place_of(w->op, &r->id), r, w->ctx.arena, &is_ours,
                               w->why));
        if (is_ours) {
            out->list[out->len++] = (struct shard_guard){ .id = r->id, .version = r->version };
        }
    }
    return SHOAL_OK;
}

static enum shoal_err check_page(struct point_write *w, const struct query_records *page)
{
    struct point_guards guards;
    return check_changes(w, page, &guards);
}

/* A guarded op by a filter reaches only the shards of its guards, so each point has one. */
static enum shoal_err change_page(struct point_write *w, const struct query_records *page)
{
    struct id_list ids = { .len = 0 };
    struct shard_guard guards[PAGE_LEN];
    struct op op;
    TRY(check_page(w, page));
    for (size_t i = 0; i < page->len; i++) {
        const struct shard_record *r = &page->records[i];
        guards[i] = (struct shard_guard){ .id = r->id, .version = r->version };
        TRY(add_id(w, &ids, r->id));
    }
    TRY(narrow_op(w, &ids, &op));
    return write_op(w, &op, guards, page->len);
}

static enum shoal_err change_by_filter(struct point_write *w)
{
    TRY(each_page(w, WHERE_LIKE_PASSAGE, check_page));
    TRY(each_page(w, WHERE_LIKE_PASSAGE, change_page));
    return write_others(w);
}

static enum shoal_err try_change(struct point_write w, const struct id_list *ids)
{
    SCOPED(arena_release) struct arena arena = arena_make(w.ctx.arena->max);
    struct query_records found;
    struct point_guards guards;
    w.ctx.arena = &arena;
    TRY(fetch(&w, ids->list, w.op->mode == OP_MODE_INSERT ? 0 : ids->len, w.op->filter, &found));
    TRY(check_changes(&w, &found, &guards));
    struct op op = *w.op;
    const size_t replaced = op.kind == OP_UPSERT ? guards.len : 0;
    struct point_import import = { .call = w.call,
                                   .collection = w.c,
                                   .ctx = &w.ctx,
                                   .why = w.why,
                                   .op = &op,
                                   .guards = &guards,
                                   .has_new_points = found.len < ids->len };
    w.import = &import;
    TRY(op.kind == OP_UPSERT ? point_import_prepare(&import) : SHOAL_OK);
    for (size_t i = 0, g = 0; g < replaced; i++) {
        const struct shard_record *r = &found.records[i];
        if (point_id_compare(&r->id, &guards.list[g].id) == 0) {
            TRY(drop_replaced(&w, r, w.op->payloads[place_of(w.op, &r->id)]));
            g++;
        }
    }
    TRY(point_import_finish(&import));
    TRY(write_op(&w, &op, guards.list, guards.len));
    if (import.has_pending) {
        backlog_wake(w.call->gateway);
    }
    return SHOAL_OK;
}

static enum shoal_err change_by_ids(struct point_write *w, const struct id_list *ids)
{
    for (;;) { /* The deadline ends it. */
        const enum shoal_err rc = try_change(*w, ids);
        if (rc != SHOAL_EEXISTS) {
            return rc;
        }
        err_clear(w->why);
    }
}

/* --- the hook --------------------------------------------------------------------------------- */

/* Without an embedder, only the index of digests tells that a collection was given documents. */
static enum shoal_err may_have_documents(const struct point_write *w, bool *out)
{
    struct query_info info;
    uint32_t space = 0;
    *out = w->c->embedder[0] != '\0';
    if (*out || passages_space(w->c, &space, NULL) != SHOAL_OK) {
        return SHOAL_OK;
    }
    TRY(query_info(collection_whole(w->c), &w->call->ctx, &info, w->why));
    *out = payload_index_find(&info, DOCUMENTS_DIGEST) != NULL;
    return SHOAL_OK;
}

/* Gives whether the op may break a document, and the ids by which it may. */
static enum shoal_err needs_look(const struct point_write *w, struct id_list *ids, bool *out)
{
    const struct op *op = w->op;
    const bool edits = op->kind == OP_SET_PAYLOAD || op->kind == OP_MERGE_PAYLOAD ||
                       op->kind == OP_DELETE_PAYLOAD;
    *out = !w->c->wants_key && (edits || op->kind == OP_DELETE || op_replaces_payloads(op->kind));
    for (uint32_t i = 0; *out && i < op->points_len; i++) {
        TRY(stored_id_may_be_ours(&op->points[i]) ? add_id(w, ids, op->points[i]) : SHOAL_OK);
    }
    *out = *out && op->points_len <= OP_POINTS_MAX && (op->points_len == 0 || ids->len > 0);
    TRY(*out && edits ? point_change_may_matter(op, w->ctx.arena, out) : SHOAL_OK);
    return *out && op->points_len == 0 ? may_have_documents(w, out) : SHOAL_OK;
}

static enum shoal_err write_group(struct point_write w, const struct id_list *ids)
{
    if (w.op->kind != OP_DELETE) {
        return ids->len > 0 ? change_by_ids(&w, ids) : change_by_filter(&w);
    }
    return ids->len > 0 ? delete_by_ids(&w, ids) : delete_by_filter(&w);
}

enum shoal_err point_writes_run(struct call *call, const struct collection *c, const struct op *op,
                                struct query_written *out)
{
    struct point_write w = { .call = call,
                             .c = c,
                             .op = op,
                             .chosen = op->filter,
                             .ctx = call->ctx,
                             .out = out,
                             .why = &call->why };
    struct id_list ids = { .len = 0 };
    bool looks = false;
    TRY(needs_look(&w, &ids, &looks));
    if (!looks) {
        return query_write(c, &call->ctx, op, call_until(call), out, &call->why);
    }
    w.ctx.latest = true;
    *out = (struct query_written){ .visible = true };
    for (size_t i = 0; i < c->groups_len; i++) {
        const struct slice key = collection_group_key(c, i);
        const struct collection_keys keys = { .list = &key, .len = 1 };
        TRY(c->groups_len > 1 ? collection_choose(c, &keys, w.ctx.arena, &w.c, w.why) : SHOAL_OK);
        TRY(write_group(w, &ids));
    }
    return SHOAL_OK;
}
