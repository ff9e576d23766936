#include "rag/migrate/unit_move.h"

#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "query/own.h"
#include "query/own_id.h"
#include "query/readers.h"
#include "rag/document_keys.h"
#include "rag/retrieve/passages.h"
#include "server/documents/payload.h"

#define PAGE_LEN 128 /* points in one op */
#define STEP_BYTES_MAX (1U << 30)
/* A move takes seven steps. Beyond so many, others keep changing the unit, or a point that its
 * owner cannot see has the id of its head. */
#define STEPS_MAX 64

/* A head as one step has read it. */
struct move_head {
    struct shard_guard guard;
    struct shard_record record;
    struct json_doc *doc;
    struct named_points points;
};

struct move_step {
    struct gateway *gateway;
    const struct unit_move *move;
    const struct collection *c; /* the owner's part under one shard key */
    struct query_context ctx;
    struct errbuf *why;
    struct move_head head, former;
    bool is_done;
};

static void release_step(struct move_step *s)
{
    json_free(s->head.doc);
    json_free(s->former.doc);
}
SCOPE_VALUE(struct move_step, release_step);

/* --- ops -------------------------------------------------------------------------------------- */

static enum shoal_err write_op(struct move_step *s, struct op op, const struct shard_guard *guards,
                               size_t len)
{
    struct query_written written;
    const struct rand_source *r = gateway_rand(s->gateway);
    r->fill(r->arg, op.id, sizeof(op.id));
    return query_write_guarded(s->c, &s->ctx, &op, guards, len, &written, s->why);
}

static enum shoal_err write_head(struct move_step *s, enum op_kind kind, struct slice payload)
{
    const struct op op = {
        .kind = kind, .points_len = 1, .points = &s->head.guard.id, .payloads = &payload
    };
    return write_op(s, op, &s->head.guard, 1);
}

/* Writes up to PAGE_LEN points, if the head is unchanged. */
static enum shoal_err upsert(struct move_step *s, const struct shard_record *records, size_t len)
{
    struct point_id ids[PAGE_LEN];
    struct slice payloads[PAGE_LEN];
    struct vectors *rows = arena_array(s->ctx.arena, len, sizeof(*rows));
    struct op op = { .kind = OP_UPSERT,
                     .points_len = (uint32_t)len,
                     .points = ids,
                     .vectors = rows,
                     .payloads = payloads };
    TRY_ALLOC(rows);
    for (size_t i = 0; i < len; i++) {
        ids[i] = records[i].id;
        payloads[i] = records[i].payload;
        rows[i] = records[i].vectors != NULL ? *records[i].vectors : rows[i];
        for (uint32_t k = 0; k < s->c->schema.spaces_len; k++) {
            const struct space *space = &s->c->schema.spaces[k];
            if (rows[i].of[k] != NULL) {
                op.of[k] = (struct op_space){ .kind = space->kind, .dim = space->dim };
            }
        }
    }
    return len == 0 ? SHOAL_OK : write_op(s, op, &s->head.guard, 1);
}

static enum shoal_err delete_unchanged(struct move_step *s, const struct shard_guard *points,
                                       size_t len)
{
    for (size_t at = 0; at < len; at += PAGE_LEN) {
        struct point_id ids[PAGE_LEN];
        struct op op = { .kind = OP_DELETE, .points = ids };
        for (; op.points_len < PAGE_LEN && at + op.points_len < len; op.points_len++) {
            ids[op.points_len] = points[at + op.points_len].id;
        }
        TRY(write_op(s, op, points + at, op.points_len));
    }
    return SHOAL_OK;
}

/* --- reading ---------------------------------------------------------------------------------- */

static struct shard_fetch everything(const struct collection *c)
{
    struct shard_fetch what = { .with_payload = true };
    for (uint32_t i = 0; i < c->schema.spaces_len; i++) {
        what.spaces |= (uint32_t)!space_is_gone(&c->schema.spaces[i]) << i;
    }
    return what;
}

static enum shoal_err read_head(struct move_step *s, struct point_id id, struct move_head *out)
{
    const struct shard_fetch what = everything(s->c);
    struct query_records found;
    TRY(query_fetch(s->c, &s->ctx, &id, 1, &what, &found, s->why));
    out->record = found.len > 0 ? found.records[0] : (struct shard_record){ .id = id };
    out->guard = (struct shard_guard){ .id = id, .version = out->record.version };
    TRY(payload_parse(out->record.payload, &out->doc));
    return former_points_read(json_root(out->doc), s->ctx.arena, &out->points);
}

/* Anybody who writes a head can name any point in it, so only the document's chunks are touched. */
static enum shoal_err keep_chunks(const struct move_step *s, struct query_records *found)
{
    const struct slice tenant = json_string_or(json_root(s->head.doc), READERS_TENANT, "");
    size_t kept = 0;
    for (size_t i = 0; i < found->len; i++) {
        const struct shard_record *r = &found->records[i];
        SCOPED(json_free) struct json_doc *doc = NULL;
        TRY(payload_parse(r->payload, &doc));
        if (slice_equal(json_string_or(json_root(doc), PAYLOAD_DOCUMENT, ""),
                        documents_key_document(s->move->key)) &&
            slice_equal(json_string_or(json_root(doc), READERS_TENANT, ""), tenant) &&
            (s->move->owner.len > 0 || !own_id_is_owned(&r->id))) {
            found->records[kept++] = *r;
        }
    }
    found->len = kept;
    return SHOAL_OK;
}

static enum shoal_err fetch_chunks(struct move_step *s, const struct point_id *ids, size_t len,
                                   struct shard_fetch what, struct query_records *out)
{
    *out = (struct query_records){ .len = 0 };
    TRY(len == 0 ? SHOAL_OK : query_fetch(s->c, &s->ctx, ids, len, &what, out, s->why));
    return keep_chunks(s, out);
}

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

static void put_ids(struct json_writer *w, const void *points)
{
    const struct named_points *p = points;
    json_begin_array(w);
    for (size_t i = 0; i < p->len + p->spare; i++) {
        char text[POINT_ID_TEXT_MAX];
        json_put_string(w, slice_make(text, point_id_print(&p->list[i], text)));
    }
    json_end_array(w);
}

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
    TRY(JSON_BUILD_IN(s->ctx.arena, &patch, KV_BY("chunk_ids", put_ids, points),
                      points->spare > 0 ? KV(MOVE_SPARE, points->spare) : KV_NULL(MOVE_SPARE),
                      KV_NULL(MOVE_VERSION)));
    return write_head(s, OP_SET_PAYLOAD, patch);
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
    return upsert(s, &blank, 1);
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
    TRY(file.len == 0 ? SHOAL_OK : write_head(s, OP_ATTACH, file));
    return write_head(s, OP_SET_PAYLOAD, SLICE_LIT("{\"revision\":null}"));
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
                      KV_BY("chunk_ids", put_ids, points), KV("revision", MOVE_REVISION),
                      KV(MOVE_VERSION, s->former.guard.version)));
    return upsert(s, &copy, 1);
}

static enum shoal_err drop_hidden(struct move_step *s)
{
    const struct named_points *kept = &s->head.points;
    struct query_records found;
    size_t len = 0;
    TRY(fetch_chunks(s, s->former.points.list, s->former.points.len,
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
    TRY(delete_unchanged(s, hidden, len));
    return delete_unchanged(s, &s->former.guard, 1);
}

/* --- the chunks ------------------------------------------------------------------------------- */

/* It depends only on the two ids, so every process moves a chunk to the same place. */
static struct point_id new_id(const struct move_step *s, const struct point_id *old)
{
    struct point_id id = *old;
    do {
        id = documents_key_id(s->move->owner, slice_make(id.value.uuid, sizeof(id.value.uuid)));
    } while (!documents_move_to_slot(&id, documents_slot(&s->head.guard.id)));
    return id;
}

/* Chunks with the versions that they were read at. */
struct read_chunks {
    struct shard_guard *list;
    size_t len;
};

/* Adds the chunks of up to PAGE_LEN ids. With `copies` they get their copies, except for those
 * whose copies the head does not name. */
static enum shoal_err visit_page(struct move_step *s, const struct point_id *ids, size_t len,
                                 bool copies, struct read_chunks *out)
{
    const struct named_points *named = &s->head.points;
    const size_t named_len = named->len + named->spare;
    struct query_records page;
    size_t copied = 0;
    TRY(fetch_chunks(s, ids, len,
                     copies ? everything(s->c) : (struct shard_fetch){ .with_payload = true },
                     &page));
    for (size_t i = 0; i < page.len; i++) {
        struct shard_record r = page.records[i];
        out->list[out->len++] = (struct shard_guard){ .id = r.id, .version = r.version };
        r.id = copies ? new_id(s, &r.id) : r.id;
        if (copies && find_id(named->list, named_len, &r.id) < named_len) {
            TRY(add_digest(s, &r.payload));
            page.records[copied++] = r;
        }
    }
    return upsert(s, page.records, copied);
}

static enum shoal_err visit(struct move_step *s, const struct point_id *ids, size_t len,
                            bool copies, struct read_chunks *out)
{
    *out = (struct read_chunks){ .list = arena_array(s->ctx.arena, len, sizeof(*out->list)) };
    TRY_ALLOC(out->list);
    for (size_t at = 0; at < len; at += PAGE_LEN) {
        TRY(visit_page(s, ids + at, len - at < PAGE_LEN ? len - at : PAGE_LEN, copies, out));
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
        const struct point_id id = new_id(s, &ids[i]);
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
        const struct point_id to = new_id(s, from);
        next.list[find_id(next.list, next.len, from)] = to;
        spare[find_id(spare, next.spare, &to)] = *from;
    }
    TRY(name_points(s, &next));
    return delete_unchanged(s, copied.list, copied.len);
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
    TRY(delete_unchanged(s, left.list, left.len));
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
    TRY(read_head(s, documents_key_id(move->owner, move->key), &s->head));
    if (move->owner.len > 0) {
        TRY(read_head(s, former_head_id(move->owner, move->key), &s->former));
    }
    const struct json_value head = json_root(s->head.doc);
    const uint64_t copied = json_u64_or(head, MOVE_VERSION, 0);
    if (s->former.guard.version == 0) {
        return former_head_is_marked(head) ? delete_unchanged(s, &s->head.guard, 1)
                                           : step_chunks(s);
    }
    if (s->head.guard.version == 0) {
        return reserve_head(s);
    }
    if (copied == s->former.guard.version) {
        return former_head_is_marked(head) ? confirm_head(s)
                                           : delete_unchanged(s, &s->former.guard, 1);
    }
    if (copied != 0 || former_head_is_awaited(head)) {
        return copy_head(s);
    }
    return move->drops_hidden ? drop_hidden(s) : step_chunks(s);
}

static enum shoal_err move_under_key(struct move_step start)
{
    for (unsigned i = 0; i < STEPS_MAX; i++) {
        SCOPED(arena_release) struct arena arena = arena_make(STEP_BYTES_MAX);
        SCOPED(release_step) struct move_step s = start;
        s.ctx.arena = &arena;
        const enum shoal_err rc = step(&s);
        if (rc != SHOAL_EEXISTS && (rc != SHOAL_OK || s.is_done)) {
            return rc;
        }
        err_clear(s.why);
    }
    return err_set(start.why, SHOAL_ECONFLICT,
                   "the document keeps changing, or the id of its first point is taken");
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
    SCOPED(arena_release) struct arena arena = arena_make(STEP_BYTES_MAX);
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
        };
        if (part->wants_key) {
            const struct collection_keys keys = { .list = &key, .len = 1 };
            TRY(collection_choose(part, &keys, &arena, &start.c, why));
        }
        TRY(move_under_key(start));
    }
    return SHOAL_OK;
}

/* --- for writes ------------------------------------------------------------------------------- */

static enum shoal_err read_points(const struct found_head *head, struct arena *arena,
                                  struct named_points *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    *out = (struct named_points){ .len = 0 };
    if (head->payload.len == 0) {
        return SHOAL_OK;
    }
    TRY(payload_parse(head->payload, &doc));
    return former_points_read(json_root(doc), arena, out);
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
        struct named_points points;
        TRY(read_points(&out[i], ctx->arena, &points));
        if (!out[i].has_former && !former_layout_remains(owner, &out[i].id, &points)) {
            continue;
        }
        const struct unit_move move = {
            .collection = c, .owner = owner, .key = keys[i], .drops_hidden = out[i].has_former
        };
        TRY(unit_move(g, &move, ctx->deadline_ns, why));
        TRY(former_heads_fetch(c, owner, &latest, &keys[i], 1, &out[i], why));
        TRY(read_points(&out[i], ctx->arena, &points));
        if (out[i].has_former || points.is_moving) {
            return err_set_about(why, ERR_ABOUT_REQUEST, SHOAL_EUNAVAILABLE,
                                 "points of the document are being imported; repeat the request");
        }
    }
    return SHOAL_OK;
}
