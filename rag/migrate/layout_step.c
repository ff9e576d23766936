#include "rag/migrate/layout_step.h"

#include "base/json/json_members.h"
#include "query/own.h"
#include "rag/document_keys.h"
#include "rag/migrate/former_ids.h"
#include "rag/migrate/unit_move.h"
#include "rag/payload_index.h"
#include "server/documents/layout.h"
#include "server/documents/payload.h"

#define PAGE_LEN 64
#define PAGE_BYTES_MAX (1U << 30)
#define OWNER_BYTES_MAX (64U << 10)

/* Collections that were made for documents have the index of first chunks. Chunks have had digests
 * since long after their ids changed. */
static bool may_be_due(const struct query_info *info)
{
    const struct shard_field *chunks = payload_index_find(info, PAYLOAD_CHUNK);
    const struct shard_field *digests = payload_index_find(info, DOCUMENTS_DIGEST);
    return chunks != NULL && chunks->points > (digests == NULL ? 0 : digests->points);
}

static bool is_head_of(struct slice owner, struct slice document, const struct point_id *id)
{
    const struct point_id present = documents_key_id(owner, document);
    const struct point_id former = former_head_id(owner, document);
    return point_id_compare(id, &present) == 0 || point_id_compare(id, &former) == 0;
}

/* Prints `len` members from the iterator's place as an object. Returns false if they are fewer, or
 * if one could not tell an owner. */
static bool print_members(struct json_iter it, size_t len, struct buf *out)
{
    struct json_writer w;
    struct slice key;
    struct json_value v;
    buf_reset(out);
    json_writer_init(&w, out);
    json_begin_object(&w);
    for (size_t i = 0; i < len; i++) {
        if (!json_next(&it, &key, &v) || json_kind(v) == JSON_ARRAY ||
            json_kind(v) == JSON_OBJECT) {
            return false;
        }
        json_key_slice(&w, key);
        json_put_value(&w, v);
    }
    json_end_object(&w);
    return out->failed == SHOAL_OK;
}

/* No payload says which of its members are its owner's, but they stand together, and the head's id
 * was made from them. Returns false for a point that is no head, and for one whose members a client
 * has reordered. Its owner's next write moves that. */
static bool find_owner(struct json_value payload, const struct point_id *id, struct slice document,
                       struct buf *out)
{
    struct json_value v;
    if (is_head_of(SLICE_LIT(""), document, id)) {
        return true;
    }
    struct json_iter it = json_iter(payload);
    do {
        for (size_t len = 1; len <= OWN_MEMBERS_MAX && print_members(it, len, out); len++) {
            if (is_head_of(buf_slice(out), document, id)) {
                return true;
            }
        }
    } while (json_next(&it, NULL, &v));
    return false;
}

static enum shoal_err move_document(struct migration_run *run, const struct collection *c,
                                    const struct shard_record *head, struct arena *arena)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(buf_release) struct buf owner = buf_make(OWNER_BYTES_MAX);
    struct named_points points;
    TRY(payload_parse(head->payload, &doc));
    const struct slice document = json_string_or(json_root(doc), PAYLOAD_DOCUMENT, "");
    TRY(former_points_read(json_root(doc), arena, &points));
    if (points.len == 0 || !find_owner(json_root(doc), &head->id, document, &owner)) {
        return owner.failed == SHOAL_ENOMEM ? SHOAL_ENOMEM : SHOAL_OK;
    }
    struct unit_move move = { .collection = c, .owner = buf_slice(&owner) };
    const bool is_due = former_layout_remains(move.owner, &head->id, &points);
    const uint32_t parts = json_u32_or(json_root(doc), "parts", 1); /* A client may write any. */
    for (uint32_t part = is_due ? 0 : 1;
         part == 0 || (part < parts && part < run->info->sum.points); part++) {
        TRY(migration_run_continue(run));
        move.key = documents_key(document, part, arena);
        TRY_ALLOC(move.key.data);
        TRY_PREFIX(unit_move(run->gateway, &move, migration_run_deadline_ns(run), run->why),
                   run->why, "document `%.*s`", (int)document.len, document.data);
    }
    return SHOAL_OK;
}

static enum shoal_err move_group(struct migration_run *run, const struct collection *c)
{
    struct query_records page = { .has_next = true };
    struct point_id offset;
    for (bool is_first = true; page.has_next; is_first = false) {
        SCOPED(arena_release) struct arena arena = arena_make(PAGE_BYTES_MAX);
        const struct query_context ctx = { .clock = gateway_clock(run->gateway),
                                           .deadline_ns = migration_run_deadline_ns(run),
                                           .arena = &arena,
                                           .latest = true };
        struct shard_scroll scroll = { .offset = is_first ? NULL : &offset,
                                       .limit = PAGE_LEN,
                                       .what.with_payload = true };
        TRY(migration_run_continue(run));
        TRY(documents_beginnings(NULL, &arena, &scroll.filter));
        TRY(query_scroll(c, &ctx, &scroll, &page, run->why));
        offset = page.next;
        for (size_t i = 0; i < page.len; i++) {
            TRY(move_document(run, c, &page.records[i], &arena));
        }
    }
    return SHOAL_OK;
}

static enum shoal_err move_all(struct migration_run *run)
{
    const struct collection *all = run->collection;
    for (size_t i = 0; i < all->groups_len; i++) {
        SCOPED(arena_release) struct arena arena = arena_make(PAGE_BYTES_MAX);
        const struct slice key = collection_group_key(all, i);
        const struct collection_keys keys = { .list = &key, .len = 1 };
        const struct collection *c = all;
        TRY(all->wants_key ? collection_choose(all, &keys, &arena, &c, run->why) : SHOAL_OK);
        TRY(move_group(run, c));
    }
    return SHOAL_OK;
}

const struct migration_step layout_step = { .may_be_due = may_be_due, .run = move_all };
