#include "rag/migrate/move_step.h"

#include "base/json/json_members.h"
#include "query/own_id.h"
#include "query/readers.h"
#include "rag/document_keys.h"
#include "server/documents/payload.h"

/* The move of a unit takes seven steps. Beyond so many, others keep changing it, or a point that
 * its owner cannot see has the id of its head. */
#define STEPS_MAX 64

static void release_step(struct move_step *s)
{
    json_free(s->head.doc);
    json_free(s->former.doc);
}
SCOPE_VALUE(struct move_step, release_step);

enum shoal_err move_run(struct move_step start, move_step_fn *step)
{
    for (unsigned idle = 0; idle < STEPS_MAX;) {
        SCOPED(arena_release) struct arena arena = arena_make(MOVE_STEP_BYTES_MAX);
        SCOPED(release_step) struct move_step s = start;
        s.ctx.arena = &arena;
        const enum shoal_err rc = step(&s);
        if (rc != SHOAL_EEXISTS && (rc != SHOAL_OK || s.is_done)) {
            return rc;
        }
        err_clear(s.why);
        idle = s.has_advanced ? 0 : idle + 1;
    }
    return err_set(start.why, SHOAL_ECONFLICT,
                   "the document keeps changing, or the id of its first point is taken");
}

/* --- ops -------------------------------------------------------------------------------------- */

enum shoal_err move_write_op(struct move_step *s, struct op op, const struct shard_guard *guards,
                             size_t len)
{
    struct query_written written;
    const struct rand_source *r = gateway_rand(s->gateway);
    r->fill(r->arg, op.id, sizeof(op.id));
    return query_write_guarded(s->c, &s->ctx, &op, guards, len, &written, s->why);
}

enum shoal_err move_write_head(struct move_step *s, enum op_kind kind, struct slice payload)
{
    const struct op op = {
        .kind = kind, .points_len = 1, .points = &s->head.guard.id, .payloads = &payload
    };
    return move_write_op(s, op, &s->head.guard, 1);
}

enum shoal_err move_upsert(struct move_step *s, const struct shard_record *records, size_t len)
{
    struct point_id ids[MOVE_PAGE_LEN];
    struct slice payloads[MOVE_PAGE_LEN];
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
    return len == 0 ? SHOAL_OK : move_write_op(s, op, &s->head.guard, 1);
}

enum shoal_err move_delete_unchanged(struct move_step *s, const struct shard_guard *points,
                                     size_t len)
{
    for (size_t at = 0; at < len; at += MOVE_PAGE_LEN) {
        struct point_id ids[MOVE_PAGE_LEN];
        struct op op = { .kind = OP_DELETE, .points = ids };
        for (; op.points_len < MOVE_PAGE_LEN && at + op.points_len < len; op.points_len++) {
            ids[op.points_len] = points[at + op.points_len].id;
        }
        TRY(move_write_op(s, op, points + at, op.points_len));
    }
    return SHOAL_OK;
}

/* --- reading ---------------------------------------------------------------------------------- */

struct shard_fetch move_everything(const struct collection *c)
{
    struct shard_fetch what = { .with_payload = true };
    for (uint32_t i = 0; i < c->schema.spaces_len; i++) {
        what.spaces |= (uint32_t)!space_is_gone(&c->schema.spaces[i]) << i;
    }
    return what;
}

enum shoal_err move_read_head(struct move_step *s, struct point_id id, struct move_head *out)
{
    const struct shard_fetch what = move_everything(s->c);
    struct query_records found;
    TRY(query_fetch(s->c, &s->ctx, &id, 1, &what, &found, s->why));
    out->record = found.len > 0 ? found.records[0] : (struct shard_record){ .id = id };
    out->guard = (struct shard_guard){ .id = id, .version = out->record.version };
    TRY(payload_parse(out->record.payload, &out->doc));
    return former_points_read(json_root(out->doc), s->ctx.arena, &out->points);
}

bool move_is_chunk(const struct move_step *s, const struct move_head *head,
                   const struct point_id *id, struct json_value payload)
{
    return slice_equal(json_string_or(payload, PAYLOAD_DOCUMENT, ""),
                       documents_key_document(s->move->key)) &&
           slice_equal(json_string_or(payload, READERS_TENANT, ""),
                       json_string_or(json_root(head->doc), READERS_TENANT, "")) &&
           (s->move->owner.len > 0 || !own_id_is_owned(id));
}

enum shoal_err move_fetch_chunks(struct move_step *s, const struct move_head *head,
                                 const struct point_id *ids, size_t len, struct shard_fetch what,
                                 struct query_records *out)
{
    size_t kept = 0;
    *out = (struct query_records){ .len = 0 };
    TRY(len == 0 ? SHOAL_OK : query_fetch(s->c, &s->ctx, ids, len, &what, out, s->why));
    for (size_t i = 0; i < out->len; i++) {
        const struct shard_record *r = &out->records[i];
        SCOPED(json_free) struct json_doc *doc = NULL;
        TRY(payload_parse(r->payload, &doc));
        if (move_is_chunk(s, head, &r->id, json_root(doc))) {
            out->records[kept++] = *r;
        }
    }
    out->len = kept;
    return SHOAL_OK;
}

/* --- ids -------------------------------------------------------------------------------------- */

struct point_id move_new_id(const struct move_step *s, const struct point_id *old)
{
    struct point_id id = *old;
    do {
        id = documents_key_id(s->move->owner, slice_make(id.value.uuid, sizeof(id.value.uuid)));
    } while (!documents_move_to_slot(&id, documents_slot(&s->head.guard.id)));
    return id;
}

void move_put_ids(struct json_writer *w, const void *points)
{
    const struct named_points *p = points;
    json_begin_array(w);
    for (size_t i = 0; i < p->len + p->spare; i++) {
        char text[POINT_ID_TEXT_MAX];
        json_put_string(w, slice_make(text, point_id_print(&p->list[i], text)));
    }
    json_end_array(w);
}
