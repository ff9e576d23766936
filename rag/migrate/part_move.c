#include "rag/migrate/part_move.h"

#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "base/log.h"
#include "base/order.h"
#include "base/point/hidden_members.h"
#include "base/point/readers_member.h"
#include "rag/document_keys.h"
#include "rag/migrate/stored_point.h"
#include "server/directory/directory_version.h"
#include "server/documents/payload.h"
#include "server/gateway/gateway_config.h"
#include "shard/filter/filter_term.h"

#define MARK "revision"
#define MARK_LEN (2 * (size_t)OP_ID_LEN)
#define UPLOAD_LEN 16 /* of one name in "uploads" */

/* --- heads ------------------------------------------------------------------------------------ */

static bool has(struct json_value head, const char *text_member)
{
    return json_string_or(head, text_member, "").len > 0;
}

/* The mark is the id of a write. A client may have used the member's name for something else. */
static bool is_marked(struct json_value head)
{
    return json_string_or(head, MARK, "").len == MARK_LEN;
}

static size_t count_revisions(struct json_value head)
{
    struct json_value list;
    return json_get(head, STORED_REVISIONS_MEMBER, &list) ? json_len(list) : 0;
}

static bool has_former_parts(struct json_value head)
{
    const uint32_t parts = stored_head_parts(head);
    return json_u32_or(head, MOVE_PARTS, 0) > 0 || (parts > 1 && count_revisions(head) < parts);
}

bool part_move_is_due(struct json_value head)
{
    struct json_value list;
    return json_get(head, STORED_POINTS_MEMBER, &list) &&
           (is_marked(head) || has_former_parts(head));
}

/* Returns the element of "next", or 0. */
static uint64_t next_of(struct json_value head, size_t place)
{
    struct json_value v = head;
    uint64_t number = 0;
    bool is_there = json_get(head, "next", &v);
    struct json_iter it = json_iter(v);
    for (size_t i = 0; is_there && i <= place; i++) {
        is_there = json_next(&it, NULL, &v);
    }
    return is_there && json_u64(v, &number) ? number : 0;
}

/* A marked head names the points of its own version first. */
static size_t count_own(const struct move_head *head)
{
    const struct json_value v = json_root(head->doc);
    const uint64_t first = json_u64_or(v, PAYLOAD_CHUNK, 0);
    const uint64_t end = has(v, "part_hash") ? next_of(v, 0) : json_u64_or(v, "chunks", 0);
    return is_marked(v) && end > first ? min_u64(end - first, head->points.len) : head->points.len;
}

static struct json_kv member_or_null(struct json_value payload, const char *key)
{
    struct json_value v;
    return json_get(payload, key, &v) ? KV(key, v) : KV_NULL(key);
}

static void log_repair(const struct move_step *s, const char *what)
{
    const struct slice id = s->move->key;
    const char *name = arena_strndup(s->ctx.arena, id.data, id.len);
    log_warn("a document was repaired", LOG_STR("collection", s->c->name),
             LOG_STR("document", name != NULL ? name : ""), LOG_STR("why", what));
}

/* --- deleting --------------------------------------------------------------------------------- */

static enum shoal_err delete_page(struct move_step *s, const struct move_head *head,
                                  const struct point_id *ids, size_t len)
{
    const struct shard_fetch what = move_everything(s->c);
    struct point_id doomed[MOVE_PAGE_LEN];
    struct op op = { .kind = OP_DELETE, .points = doomed };
    struct query_records found;
    TRY(query_fetch(s->c, &s->ctx, ids, len, &what, &found, s->why));
    for (const struct shard_record *r = found.records; r < found.records + found.len; r++) {
        SCOPED(json_free) struct json_doc *doc = NULL;
        TRY(payload_parse(r->payload, &doc));
        if (point_id_compare(&r->id, &head->guard.id) != 0 &&
            (move_is_chunk(s, head, &r->id, json_root(doc)) ||
             stored_point_is_blank(r, json_root(doc)))) {
            doomed[op.points_len++] = r->id;
        }
    }
    return op.points_len == 0 ? SHOAL_OK : move_write_op(s, op, &head->guard, 1);
}

/* Deletes the chunks and blanks that the head names from the place `first` on, but not itself. */
static enum shoal_err delete_named(struct move_step *s, const struct move_head *head, size_t first)
{
    const struct named_points *named = &head->points;
    for (size_t at = first; at < named->len; at += MOVE_PAGE_LEN) {
        TRY(delete_page(s, head, named->list + at, min_u64(named->len - at, MOVE_PAGE_LEN)));
    }
    return SHOAL_OK;
}

/* Reads the first point of a part under its former key into s->former. All its points then lie in
 * one shard. */
static enum shoal_err read_part(struct move_step *s, uint32_t part)
{
    const struct unit_move move = { .collection = s->move->collection,
                                    .owner = s->move->owner,
                                    .key = documents_key(s->move->key, part, s->ctx.arena),
                                    .drops_hidden = true };
    const struct move_step start = {
        .gateway = s->gateway, .move = &move, .c = s->c, .ctx = s->ctx, .why = s->why
    };
    TRY_ALLOC(move.key.data);
    TRY(move_run(start, s->unit_step));
    json_free(TAKE(s->former.doc));
    return move_read_head(s, documents_key_id(move.owner, move.key), &s->former);
}

static enum shoal_err delete_part(struct move_step *s, uint32_t part)
{
    TRY(read_part(s, part));
    if (s->former.guard.version == 0) {
        return SHOAL_OK;
    }
    TRY(delete_named(s, &s->former, 0));
    return move_delete_unchanged(s, &s->former.guard, 1);
}

/* --- step 1 ----------------------------------------------------------------------------------- */

/* Only a head that was whole once has "stored", and only a deletion took both its hashes. The parts
 * go first, by the later steps. */
static bool is_being_deleted(struct json_value head)
{
    return is_marked(head) && has(head, "stored") && !has(head, "hash") && !has(head, "part_hash");
}

static enum shoal_err finish_deletion(struct move_step *s)
{
    TRY(delete_named(s, &s->head, 0));
    TRY(move_delete_unchanged(s, &s->head.guard, 1));
    log_repair(s, "its deletion had been begun, and is finished");
    return SHOAL_OK;
}

/* A chunk that both versions have may still be as the former one has stored it. */
static enum shoal_err share_facts(struct move_step *s, size_t own)
{
    const struct json_value head = json_root(s->head.doc);
    struct slice patch;
    struct op op = { .kind = OP_SET_PAYLOAD, .payloads = &patch };
    struct query_records found;
    TRY(move_fetch_chunks(s, &s->head, s->head.points.list + 1, own - 1,
                          (struct shard_fetch){ .with_payload = true }, &found));
    struct point_id *ids = arena_array(s->ctx.arena, found.len, sizeof(*ids));
    TRY_ALLOC(ids);
    for (size_t i = 0; i < found.len; i++) {
        ids[i] = found.records[i].id;
    }
    TRY(JSON_BUILD_IN(s->ctx.arena, &patch, member_or_null(head, READERS_MEMBER),
                      member_or_null(head, "metadata")));
    TRY(filter_build(
        WHERE_ALL(WHERE_HAS_ID(ids, found.len), WHERE_NONE(WHERE_HAS_ID(&s->head.guard.id, 1))),
        s->ctx.arena, &op.filter));
    return move_write_op(s, op, &s->head.guard, 1);
}

static enum shoal_err drop_old_points(struct move_step *s)
{
    const struct json_value head = json_root(s->head.doc);
    const struct named_points own = { .list = s->head.points.list, .len = count_own(&s->head) };
    const bool is_complete = has(head, "hash") || has(head, "part_hash");
    struct slice patch;
    TRY(delete_named(s, &s->head, own.len));
    TRY(is_complete || own.len < 2 ? SHOAL_OK : share_facts(s, own.len));
    TRY(JSON_BUILD_IN(s->ctx.arena, &patch, KV_BY(STORED_POINTS_MEMBER, move_put_ids, &own),
                      KV_NULL(MARK)));
    TRY(move_write_head(s, OP_SET_PAYLOAD, patch));
    if (!is_complete) {
        log_repair(s, "it was half replaced, and has lost the former version; store it again");
    }
    return SHOAL_OK;
}

/* --- step 2 ----------------------------------------------------------------------------------- */

struct part_verdict {
    uint32_t end;     /* of the parts that are there */
    uint32_t present; /* their number, with the head's own */
    uint32_t chained; /* So many are complete, and each begins where the one before it ends. */
    uint64_t next_chunk, next_begin; /* of the last of these */
};

static enum shoal_err note_part(const struct found_head *found, uint32_t part,
                                struct part_verdict *v)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    TRY(payload_parse(found->payload, &doc));
    const struct json_value first = json_root(doc);
    v->end = found->version != 0 ? part + 1 : v->end;
    v->present += found->version != 0;
    if (v->chained == part && has(first, "part_hash") &&
        json_u64_or(first, PAYLOAD_CHUNK, 0) == v->next_chunk &&
        json_u64_or(first, "begin", 0) >= v->next_begin) {
        v->chained++;
        v->next_chunk = next_of(first, 0);
        v->next_begin = next_of(first, 1);
    }
    return SHOAL_OK;
}

static enum shoal_err survey_page(const struct move_step *s, uint32_t first, size_t len,
                                  struct part_verdict *v)
{
    SCOPED(arena_release) struct arena arena = arena_make(MOVE_STEP_BYTES_MAX);
    struct query_context ctx = s->ctx;
    struct slice keys[MOVE_PAGE_LEN];
    struct found_head found[MOVE_PAGE_LEN];
    ctx.arena = &arena;
    for (uint32_t i = 0; i < len; i++) {
        keys[i] = documents_key(s->move->key, first + i, &arena);
        TRY_ALLOC(keys[i].data);
    }
    TRY(former_heads_fetch(s->c, s->move->owner, &ctx, keys, len, found, s->why));
    for (uint32_t i = 0; i < len; i++) {
        TRY(note_part(&found[i], first + i, v));
    }
    return SHOAL_OK;
}

/* A part does not say which upload has brought it, and one of another version may begin at the same
 * offset. So the parts of an unfinished upload count only if the head knows of no other. */
static enum shoal_err judge_parts(struct move_step *s)
{
    const struct json_value head = json_root(s->head.doc);
    const uint32_t parts = stored_head_parts(head);
    struct part_verdict v = { .end = 1 };
    struct slice patch;
    for (uint32_t first = 0; first < parts; first += MOVE_PAGE_LEN) {
        TRY(survey_page(s, first, min_u64(parts - first, MOVE_PAGE_LEN), &v));
    }
    const bool is_whole = has(head, "hash");
    const bool is_first_upload = json_string_or(head, "uploads", "").len == UPLOAD_LEN;
    const uint32_t kept = is_whole ? v.end : is_first_upload && v.chained > 0 ? v.chained : 1;
    /* Without "part_hash", a client has written "parts". */
    const bool lacks_parts = is_whole && v.present < parts && has(head, "part_hash");
    TRY(JSON_BUILD_IN(s->ctx.arena, &patch, KV(STORED_PARTS_MEMBER, kept), KV(MOVE_PARTS, v.end),
                      KV_ARRAY(STORED_REVISIONS_MEMBER, KV(NULL, "")),
                      KV_IF(lacks_parts, KV_NULL("hash"))));
    TRY(move_write_head(s, OP_SET_PAYLOAD, patch));
    if (lacks_parts) {
        log_repair(s, "some of its parts are missing; store it again");
    } else if (kept < v.end && !is_being_deleted(head)) {
        log_repair(s,
                   "it was half replaced, and loses the parts of other versions; store it again");
    }
    return SHOAL_OK;
}

/* --- step 4 ----------------------------------------------------------------------------------- */

/* The part in s->former, on its way. */
struct part_copy {
    char revision[DOCUMENTS_DIGEST_LEN + 1];
    struct named_points ids; /* of the copies, in the order of the originals */
    struct point_id first;
};

static void put_others(struct json_writer *w, const void *doc)
{
    struct slice key;
    struct json_value v;
    for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, &key, &v);) {
        const bool is_mark = slice_is(key, MARK) && is_marked(json_root(doc));
        if (!is_mark && !slice_is(key, STORED_POINTS_MEMBER) && !slice_is(key, READERS_MEMBER) &&
            !slice_is(key, REVISION_MEMBER)) {
            json_key_slice(w, key);
            json_put_value(w, v);
        }
    }
}

static enum shoal_err print_readers(struct move_step *s, const struct json_doc *doc,
                                    struct slice *out)
{
    struct json_value v;
    *out = SLICE_LIT("");
    return json_given(json_root(doc), READERS_MEMBER, &v)
               ? json_keep(&(struct json_reader){ .arena = s->ctx.arena }, v, out)
               : SHOAL_OK;
}

static struct point_id copy_id(const struct move_step *s, const struct part_copy *copy,
                               const struct point_id *old)
{
    return point_id_compare(old, &s->former.guard.id) == 0 ? copy->first : move_new_id(s, old);
}

/* Shoal wrote the readers of a part's points together. So a list that differs from that of the
 * part's first point was set for this point alone, and stays. */
static enum shoal_err make_copy(struct move_step *s, const struct part_copy *copy,
                                struct shard_record *r)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct slice readers;
    struct slice of_part;
    const bool is_first = point_id_compare(&r->id, &s->former.guard.id) == 0;
    TRY(payload_parse(r->payload, &doc));
    TRY(print_readers(s, doc, &readers));
    TRY(print_readers(s, s->former.doc, &of_part));
    if (readers.len == 0 || slice_equal(readers, of_part)) {
        TRY(print_readers(s, s->head.doc, &readers));
    }
    r->id = copy_id(s, copy, &r->id);
    return JSON_BUILD_IN(s->ctx.arena, &r->payload, KV_BY(NULL, put_others, doc),
                         KV_IF(is_first, KV_BY(STORED_POINTS_MEMBER, move_put_ids, &copy->ids)),
                         KV_IF(readers.len > 0, KV_RAW(READERS_MEMBER, readers)),
                         KV(REVISION_MEMBER, copy->revision));
}

/* An earlier try may have copied a chunk that a client has deleted since. */
static enum shoal_err copy_page(struct move_step *s, const struct part_copy *copy, size_t at,
                                size_t len)
{
    const struct point_id *ids = s->former.points.list + at;
    struct point_id gone[MOVE_PAGE_LEN];
    struct op op = { .kind = OP_DELETE, .points = gone };
    struct query_records page;
    TRY(move_fetch_chunks(s, &s->former, ids, len, move_everything(s->c), &page));
    for (size_t i = 0, found = 0; i < len; i++) {
        if (found < page.len && point_id_compare(&ids[i], &page.records[found].id) == 0) {
            TRY(make_copy(s, copy, &page.records[found++]));
        } else {
            gone[op.points_len++] = copy->ids.list[at + i];
        }
    }
    TRY(op.points_len == 0 ? SHOAL_OK : move_write_op(s, op, &s->head.guard, 1));
    return move_upsert(s, page.records, page.len);
}

static void put_revisions(struct json_writer *w, const void *doc)
{
    struct json_value list = json_root(doc);
    struct json_value v;
    (void)json_get(json_root(doc), STORED_REVISIONS_MEMBER, &list);
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        json_put_value(w, v);
    }
}

/* The revision depends only on the head's id and the part's number, so every try makes the same
 * copies. A part that is missing gets its revision too. */
static enum shoal_err copy_part(struct move_step *s, uint32_t part)
{
    const struct point_id *head = &s->head.guard.id;
    struct part_copy copy = { .ids.len = 0 };
    struct slice patch;
    documents_print_digest(
        documents_mix((uint64_t)part << 32, slice_make(head->value.uuid, sizeof(head->value.uuid))),
        copy.revision);
    copy.first = documents_part_id(s->move->owner, head, slice_from_str(copy.revision));
    TRY(read_part(s, part));
    copy.ids.len = count_own(&s->former);
    TRY_ALLOC(copy.ids.list = arena_array(s->ctx.arena, copy.ids.len, sizeof(*head)));
    for (size_t i = 0; i < copy.ids.len; i++) {
        copy.ids.list[i] = copy_id(s, &copy, &s->former.points.list[i]);
    }
    for (size_t at = 0; at < copy.ids.len; at += MOVE_PAGE_LEN) {
        TRY(copy_page(s, &copy, at, min_u64(copy.ids.len - at, MOVE_PAGE_LEN)));
    }
    TRY(JSON_BUILD_IN(s->ctx.arena, &patch,
                      KV_ARRAY(STORED_REVISIONS_MEMBER, KV_BY(NULL, put_revisions, s->head.doc),
                               KV(NULL, copy.revision))));
    TRY(move_write_head(s, OP_SET_PAYLOAD, patch));
    return delete_part(s, part);
}

/* --- steps ------------------------------------------------------------------------------------ */

/* The original of the part that was named last may have outlived the process that copied it. */
static enum shoal_err step_parts(struct move_step *s)
{
    const struct json_value head = json_root(s->head.doc);
    const uint32_t parts = stored_head_parts(head);
    const uint32_t former = (uint32_t)min_u64(json_u32_or(head, MOVE_PARTS, 0), STORED_PARTS_MAX);
    const uint32_t named = (uint32_t)min_u64(count_revisions(head), parts);
    struct slice patch;
    if (former == 0 || named == 0) {
        return judge_parts(s);
    }
    if (former > parts) {
        TRY(delete_part(s, former - 1));
        TRY(JSON_BUILD_IN(s->ctx.arena, &patch, KV(MOVE_PARTS, former - 1)));
        return move_write_head(s, OP_SET_PAYLOAD, patch);
    }
    TRY(named > 1 ? delete_part(s, named - 1) : SHOAL_OK);
    if (named < parts) {
        return copy_part(s, named);
    }
    TRY(JSON_BUILD_IN(s->ctx.arena, &patch, KV_NULL(MOVE_PARTS),
                      KV_IF(parts == 1, KV_NULL(STORED_PARTS_MEMBER)),
                      KV_IF(parts == 1, KV_NULL(STORED_REVISIONS_MEMBER))));
    return move_write_head(s, OP_SET_PAYLOAD, patch);
}

/* A process of 0.6.0 knows no revisions, and may be in the middle of the write that has left the
 * mark. Only blanks are safe to take from it. */
static enum shoal_err step(struct move_step *s)
{
    TRY(move_read_head(s, documents_key_id(s->move->owner, s->move->key), &s->head));
    const struct json_value head = json_root(s->head.doc);
    s->is_done = !part_move_is_due(head);
    if (s->is_done) {
        return SHOAL_OK;
    }
    if (has_former_parts(head) || !has(head, "hash")) {
        TRY(directory_require(gateway_parts(s->gateway)->directory, CLUSTER_0_7,
                              "changing a large document", s->why));
    }
    if (is_marked(head) && !is_being_deleted(head)) {
        TRY(drop_old_points(s));
    } else {
        TRY(has_former_parts(head) ? step_parts(s) : finish_deletion(s));
    }
    s->has_advanced = true;
    s->is_done = s->move->is_brief;
    return SHOAL_OK;
}

enum shoal_err part_move_run(struct move_step start)
{
    return move_run(start, step);
}
