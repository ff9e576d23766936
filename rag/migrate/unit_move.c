#include "rag/migrate/unit_move.h"

#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "query/own.h"
#include "query/readers.h"
#include "rag/document_keys.h"
#include "rag/migrate/move_step.h"
#include "rag/migrate/part_move.h"
#include "rag/retrieve/passages.h"
#include "server/documents/payload.h"

/* Returns `len` if the list lacks the id. */
static size_t find_id(const struct point_id *list, size_t len, const struct point_id *id)
{
    size_t at = 0;
    while (at < len && point_id_compare(&list[at], id) != 0) {
        at++;
    }
    return at;
}

/* --- payloads --------------------------------------------------------------------------------- */

static void put_members(struct json_writer *w, const void *doc)
{
    struct slice key;
    struct json_value v;
    for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, &key, &v);) {
        if (!slice_is(key, "chunk_ids") && !slice_is(key, "revision") &&
            !slice_is(key, MOVE_VERSION)) {
            json_key_slice(w, key);
            json_put_value(w, v);
        }
    }
}

/* The head's original is gone by now, so its mark goes too. */
static enum shoal_err name_points(struct move_step *s, const struct named_points *points)
{
    struct slice patch;
    TRY(JSON_BUILD_IN(s->ctx.arena, &patch, KV_BY("chunk_ids", move_put_ids, points),
                      points->spare > 0 ? KV(MOVE_SPARE, points->spare) : KV_NULL(MOVE_SPARE),
                      KV_NULL(MOVE_VERSION)));
    return move_write_head(s, OP_SET_PAYLOAD, patch);
}

/* The next version of the document found a chunk's vector by its id. Now it needs a digest. */
static enum shoal_err add_digest(struct move_step *s, struct slice *payload)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct passage_payload p;
    struct json_value present;
    char digest[DOCUMENTS_DIGEST_LEN + 1];
    const struct slice made_by = json_string_or(json_root(s->head.doc), "embedder", "");
    const bool names_embedder = s->c->embedder[0] != '\0';
    const bool is_reusable = names_embedder ? slice_is(made_by, s->c->embedder) ||
                                                  schema_knew_standby(&s->c->schema)
                                            : made_by.len > 0;
    TRY(payload_parse(*payload, &doc));
    if (!is_reusable || json_get(json_root(doc), DOCUMENTS_DIGEST, &present)) {
        return SHOAL_OK;
    }
    TRY(payload_read(json_root(doc), NULL, &p));
    const uint64_t seed = documents_digest_seed(s->move->owner,
                                                names_embedder ? SLICE_LIT("") : made_by,
                                                passage_own_title(p.title, p.document));
    documents_print_digest(documents_chunk_digest(seed, p.section, p.text), digest);
    return JSON_BUILD_IN(s->ctx.arena, payload, KV_BY(NULL, put_members, doc),
                         KV(DOCUMENTS_DIGEST, digest));
}

/* --- the head --------------------------------------------------------------------------------- */

/* Whoever writes the document from now on changes this blank, so a copy cannot undo that. */
static enum shoal_err reserve_head(struct move_step *s)
{
    struct shard_record blank = { .id = s->head.guard.id };
    struct json_value readers;
    struct slice list = { 0 };
    if (json_get(json_root(s->former.doc), READERS_MEMBER, &readers)) {
        TRY(json_keep(&(struct json_reader){ .arena = s->ctx.arena }, readers, &list));
    }
    TRY(JSON_BUILD_IN(s->ctx.arena, &blank.payload, KV("revision", MOVE_REVISION),
                      KV_IF(list.len > 0, KV_RAW(READERS_MEMBER, list))));
    return move_upsert(s, &blank, 1);
}

static enum shoal_err confirm_head(struct move_step *s)
{
    const struct shard_fetch what = { .attachment = true };
    struct query_records found;
    TRY(query_fetch(s->c, &s->ctx, &s->former.guard.id, 1, &what, &found, s->why));
    if (found.len == 0) {
        return SHOAL_EEXISTS;
    }
    const struct slice file = found.records[0].payload;
    TRY(file.len == 0 ? SHOAL_OK : move_write_head(s, OP_ATTACH, file));
    return move_write_head(s, OP_SET_PAYLOAD, SLICE_LIT("{\"revision\":null}"));
}

static enum shoal_err copy_head(struct move_step *s)
{
    struct shard_record copy = s->former.record;
    struct named_points *points = &s->former.points;
    const size_t own = find_id(points->list, points->len, &copy.id);
    copy.id = s->head.guard.id;
    if (own < points->len) {
        points->list[own] = copy.id;
    }
    TRY(JSON_BUILD_IN(s->ctx.arena, &copy.payload, KV_BY(NULL, put_members, s->former.doc),
                      KV_BY("chunk_ids", move_put_ids, points), KV("revision", MOVE_REVISION),
                      KV(MOVE_VERSION, s->former.guard.version)));
    return move_upsert(s, &copy, 1);
}

static enum shoal_err drop_hidden(struct move_step *s)
{
    const struct named_points *kept = &s->head.points;
    struct query_records found;
    size_t len = 0;
    TRY(move_fetch_chunks(s, &s->head, s->former.points.list, s->former.points.len,
                          (struct shard_fetch){ .with_payload = true }, &found));
    struct shard_guard *hidden = arena_array(s->ctx.arena, found.len, sizeof(*hidden));
    TRY_ALLOC(hidden);
    for (size_t i = 0; i < found.len; i++) {
        const struct shard_record *r = &found.records[i];
        if (find_id(kept->list, kept->len, &r->id) == kept->len &&
            point_id_compare(&r->id, &s->former.guard.id) != 0) {
            hidden[len++] = (struct shard_guard){ .id = r->id, .version = r->version };
        }
    }
    TRY(move_delete_unchanged(s, hidden, len));
    return move_delete_unchanged(s, &s->former.guard, 1);
}

/* --- the chunks ------------------------------------------------------------------------------- */

/* Chunks with the versions that they were read at. */
struct read_chunks {
    struct shard_guard *list;
    size_t len;
};

/* Adds the chunks of up to MOVE_PAGE_LEN ids. With `copies` they get their copies, except for those
 * whose copies the head does not name. */
static enum shoal_err visit_page(struct move_step *s, const struct point_id *ids, size_t len,
                                 bool copies, struct read_chunks *out)
{
    const struct named_points *named = &s->head.points;
    const size_t named_len = named->len + named->spare;
    struct query_records page;
    size_t copied = 0;
    TRY(move_fetch_chunks(
        s, &s->head, ids, len,
        copies ? move_everything(s->c) : (struct shard_fetch){ .with_payload = true }, &page));
    for (size_t i = 0; i < page.len; i++) {
        struct shard_record r = page.records[i];
        out->list[out->len++] = (struct shard_guard){ .id = r.id, .version = r.version };
        r.id = copies ? move_new_id(s, &r.id) : r.id;
        if (copies && find_id(named->list, named_len, &r.id) < named_len) {
            TRY(add_digest(s, &r.payload));
            page.records[copied++] = r;
        }
    }
    return move_upsert(s, page.records, copied);
}

static enum shoal_err visit(struct move_step *s, const struct point_id *ids, size_t len,
                            bool copies, struct read_chunks *out)
{
    *out = (struct read_chunks){ .list = arena_array(s->ctx.arena, len, sizeof(*out->list)) };
    TRY_ALLOC(out->list);
    for (size_t at = 0; at < len; at += MOVE_PAGE_LEN) {
        TRY(visit_page(s, ids + at, len - at < MOVE_PAGE_LEN ? len - at : MOVE_PAGE_LEN, copies,
                       out));
    }
    return SHOAL_OK;
}

/* Steps 5 and 6 for these chunks, which are there and have to move. */
static enum shoal_err move_chunks(struct move_step *s, const struct read_chunks *old)
{
    struct named_points next = s->head.points;
    struct read_chunks copied;
    struct point_id *ids = arena_array(s->ctx.arena, old->len, sizeof(*ids));
    next.list = arena_array(s->ctx.arena, next.len + next.spare + old->len, sizeof(*next.list));
    TRY_ALLOC(ids);
    TRY_ALLOC(next.list);
    memcpy(next.list, s->head.points.list, (next.len + next.spare) * sizeof(*next.list));
    struct point_id *spare = next.list + next.len;
    for (size_t i = 0; i < old->len; i++) {
        ids[i] = old->list[i].id;
        const struct point_id id = move_new_id(s, &ids[i]);
        if (find_id(spare, next.spare, &id) == next.spare) {
            spare[next.spare++] = id;
        }
    }
    if (next.spare > s->head.points.spare) {
        return name_points(s, &next);
    }
    TRY(visit(s, ids, old->len, true, &copied));
    for (size_t i = 0; i < copied.len; i++) {
        const struct point_id *from = &copied.list[i].id;
        const struct point_id to = move_new_id(s, from);
        next.list[find_id(next.list, next.len, from)] = to;
        spare[find_id(spare, next.spare, &to)] = *from;
    }
    TRY(name_points(s, &next));
    return move_delete_unchanged(s, copied.list, copied.len);
}

/* Step 7. An original that is still there may have changed, so it is copied again. */
static enum shoal_err drop_spare(struct move_step *s)
{
    struct named_points next = s->head.points;
    struct read_chunks left;
    size_t len = 0;
    struct point_id *ids = arena_array(s->ctx.arena, next.spare, sizeof(*ids));
    TRY_ALLOC(ids);
    for (size_t i = next.len; i < next.len + next.spare; i++) {
        ids[len] = next.list[i];
        len += find_id(next.list, next.len, &ids[len]) == next.len;
    }
    TRY(visit(s, ids, len, true, &left));
    TRY(move_delete_unchanged(s, left.list, left.len));
    next.spare = 0;
    return name_points(s, &next);
}

static enum shoal_err step_chunks(struct move_step *s)
{
    const struct named_points *points = &s->head.points;
    struct read_chunks old;
    size_t len = 0;
    struct point_id *ids = arena_array(s->ctx.arena, points->len, sizeof(*ids));
    TRY_ALLOC(ids);
    for (size_t i = 0; i < points->len; i++) {
        ids[len] = points->list[i];
        len += !former_id_fits(s->move->owner, &s->head.guard.id, &ids[len]) &&
               find_id(ids, len, &ids[len]) == len;
    }
    TRY(visit(s, ids, len, false, &old));
    if (old.len > 0) {
        return move_chunks(s, &old);
    }
    s->is_done = !points->is_moving;
    return s->is_done ? SHOAL_OK : drop_spare(s);
}

/* --- steps ------------------------------------------------------------------------------------ */

/* The former head is read second. If it is there, nobody has deleted the document before the
 * version of today's head that guards this step. */
static enum shoal_err step(struct move_step *s)
{
    const struct unit_move *move = s->move;
    TRY(move_read_head(s, documents_key_id(move->owner, move->key), &s->head));
    if (move->owner.len > 0) {
        TRY(move_read_head(s, former_head_id(move->owner, move->key), &s->former));
    }
    const struct json_value head = json_root(s->head.doc);
    const uint64_t copied = json_u64_or(head, MOVE_VERSION, 0);
    if (s->former.guard.version == 0) {
        return former_head_is_marked(head) ? move_delete_unchanged(s, &s->head.guard, 1)
                                           : step_chunks(s);
    }
    if (s->head.guard.version == 0) {
        return reserve_head(s);
    }
    if (copied == s->former.guard.version) {
        return former_head_is_marked(head) ? confirm_head(s)
                                           : move_delete_unchanged(s, &s->former.guard, 1);
    }
    if (copied != 0 || former_head_is_awaited(head)) {
        return copy_head(s);
    }
    return move->drops_hidden ? drop_hidden(s) : step_chunks(s);
}

static enum shoal_err open_part(struct gateway *g, const struct unit_move *move,
                                struct collection **out, struct errbuf *why)
{
    TRY(gateway_collection(g, slice_from_str(move->collection->name), out, why));
    struct collection *part = *out;
    TRY(move->owner.len == 0 ? SHOAL_OK : collection_confine(*out, move->owner, &part, why));
    *out = part;
    return SHOAL_OK;
}

enum shoal_err unit_move(struct gateway *g, const struct unit_move *move, uint64_t deadline_ns,
                         struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(MOVE_STEP_BYTES_MAX);
    SCOPED(collection_unref) struct collection *part = NULL;
    TRY(open_part(g, move, &part, why));
    for (size_t i = 0; i < move->collection->groups_len; i++) {
        const struct slice key = collection_group_key(move->collection, i);
        struct move_step start = {
            .gateway = g,
            .move = move,
            .c = part,
            .ctx = { .clock = gateway_clock(g), .deadline_ns = deadline_ns, .latest = true },
            .why = why,
            .unit_step = step,
        };
        if (part->wants_key) {
            const struct collection_keys keys = { .list = &key, .len = 1 };
            TRY(collection_choose(part, &keys, &arena, &start.c, why));
        }
        TRY(move_run(start, step));
        TRY(move->is_whole ? part_move_run(start) : SHOAL_OK);
    }
    return SHOAL_OK;
}

/* --- for writes ------------------------------------------------------------------------------- */

/* What is left to do for a head. */
struct move_need {
    struct named_points points;
    bool of_parts;
};

static enum shoal_err read_need(const struct found_head *head, struct arena *arena,
                                struct move_need *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    *out = (struct move_need){ .of_parts = false };
    if (head->payload.len == 0) {
        return SHOAL_OK;
    }
    TRY(payload_parse(head->payload, &doc));
    out->of_parts = part_move_is_due(json_root(doc));
    return former_points_read(json_root(doc), arena, &out->points);
}

enum shoal_err unit_move_fetch(struct gateway *g, const struct collection *c,
                               const struct query_context *ctx, const struct slice *keys,
                               size_t len, struct found_head *out, struct errbuf *why)
{
    const struct slice owner = collection_owner(c);
    struct query_context latest = *ctx;
    latest.latest = true;
    TRY(former_heads_fetch(c, owner, ctx, keys, len, out, why));
    for (size_t i = 0; i < len; i++) {
        struct move_need need;
        TRY(read_need(&out[i], ctx->arena, &need));
        if (!out[i].has_former && !need.of_parts &&
            !former_layout_remains(owner, &out[i].id, &need.points)) {
            continue;
        }
        const struct unit_move move = { .collection = c,
                                        .owner = owner,
                                        .key = keys[i],
                                        .drops_hidden = out[i].has_former,
                                        .is_whole = true };
        TRY(unit_move(g, &move, ctx->deadline_ns, why));
        TRY(former_heads_fetch(c, owner, &latest, &keys[i], 1, &out[i], why));
        TRY(read_need(&out[i], ctx->arena, &need));
        if (out[i].has_former || need.of_parts || need.points.is_moving) {
            return err_set_about(why, ERR_ABOUT_REQUEST, SHOAL_EUNAVAILABLE,
                                 "points of the document are being imported; repeat the request");
        }
    }
    return SHOAL_OK;
}
