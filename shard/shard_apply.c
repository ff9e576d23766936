/* Applies log entries to state.mdb and to the next generation.
 *
 * An operation may be refused. That depends only on the operation and on what was applied before,
 * so all replicas refuse the same ones. The refusal must come before the operation's first change,
 * since a part of a transaction cannot be undone. It is stored under the operation's id like any
 * outcome.
 *
 * Every other failure fails the whole batch. When memory or disk space is short, the log tries
 * again; damaged data stops it. A long batch is canceled when the process stops, and applied after
 * the next start. No limit of work refuses anything here: the leader sees to that before the log
 * (write_survey.h). */
#include "shard/shard_apply.h"
#include "base/array.h"
#include "shard/filter_walk.h"
#include "shard/state/field_index.h"
#include "shard/state/kept_readers.h"
#include "shard/state/payload_edit.h"
#include "shard/state/tenants_read.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

/* The work of ending a row. */
#define ROW_STEPS 2048u
/* A batch of up to so many steps is finished although the process stops. */
#define UNCUT_STEPS (UINT64_C(1) << 27)

/* Which points an operation is about. */
struct targets {
    const struct point_id *ids;
    size_t len;
};

enum shoal_err applying__refuse(struct applying *a, enum shoal_err rc, const struct errbuf *why)
{
    assert(rc != SHOAL_OK);
    a->result->rc = rc;
    a->result->value = 0;
    (void)snprintf(a->result->text, sizeof(a->result->text), "%s", err_why(why, rc));
    return SHOAL_OK;
}

static bool is_refused(const struct applying *a)
{
    return a->result->rc != SHOAL_OK;
}

/* Whether this run of the transaction has changed as many points as it may, and others are left. */
static bool is_enough(struct applying *a)
{
    a->is_part = a->result->value - a->changed_before >= a->part_max;
    return a->is_part;
}

/* --- rows ------------------------------------------------------------------------------------- */

/* `removes` false: the point loses nothing by that, so there is nothing to erase. */
static enum shoal_err kill_row(struct applying *a, uint64_t row, bool removes, struct errbuf *why)
{
    struct row_place place;
    const struct state *state = a->s->state;
    if (!work_spend(ROW_STEPS)) {
        return work_status(why);
    }
    if (removes) {
        applying__note_removal(a);
    }
    enum shoal_err rc = generation_kill(a->g, row, &place);
    if (rc == SHOAL_ENOTFOUND) {
        return err_set(why, SHOAL_ECORRUPT, "a point's row %" PRIu64 " is nowhere", row);
    }
    if (rc != SHOAL_OK) {
        return err_set(why, rc, "out of memory for dead rows");
    }
    if (place.segment != SIZE_MAX) {
        const struct segment_view *v = &a->g->segments[place.segment];
        return state_dead_put(state, a->txn, segment_info(v->segment)->id, place.at, why);
    }
    rc = state_row_delete(state, a->txn, row, why);
    return rc == SHOAL_ENOTFOUND
               ? err_set(why, SHOAL_ECORRUPT, "growing row %" PRIu64 " is not in state.mdb", row)
               : rc;
}

/* Counts a point once, however often the operation names it. */
static void count_change(struct applying *a, uint64_t version_before)
{
    a->result->value += version_before != a->index;
}

/* A new row for a point; *p says which. */
static enum shoal_err append_row(struct applying *a, const struct point_id *id,
                                 const struct vectors *vectors, struct state_point *p,
                                 struct errbuf *why)
{
    const struct state *state = a->s->state;
    enum shoal_err rc = generation_append(a->g, id, vectors, &p->row);
    if (rc != SHOAL_OK) {
        return err_set(why, rc, "out of memory for growing rows");
    }
    p->spaces = vectors_spaces(vectors);
    return state_row_append(state, a->txn, &a->g->schema, p->row, id, vectors, why);
}

/* --- payload indexes -------------------------------------------------------------------------- */

/* The row's payload, as it still is, no longer counts. */
static enum shoal_err unindex(struct applying *a, const struct point_id *id, uint64_t row,
                              struct errbuf *why)
{
    struct slice old;
    enum shoal_err rc = state_payload_of(a->s->state, a->txn, id, row, &old, why);
    return rc == SHOAL_OK ? field_index_remove(&a->fields, row, old, why) : rc;
}

/* The point's payload, as it is now, is this row's. */
static enum shoal_err reindex(struct applying *a, const struct point_id *id, uint64_t row,
                              struct errbuf *why)
{
    struct slice now;
    enum shoal_err rc = state_payload_of(a->s->state, a->txn, id, row, &now, why);
    return rc == SHOAL_OK ? field_index_add(&a->fields, row, now, why) : rc;
}

/* --- readers ---------------------------------------------------------------------------------- */

/* Gives the payload that replaces a point's the readers that the op keeps, in `text`. */
static enum shoal_err keep_readers(struct applying *a, const struct op *op,
                                   const struct point_id *id, struct slice *next, struct buf *text,
                                   struct errbuf *why)
{
    struct slice old;
    if (!op->keeps_readers) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = state_payload_get(a->s->state, a->txn, id, &old, why);
    return rc == SHOAL_OK ? kept_readers_add(old, next, text, why) : rc;
}

/* --- upsert ----------------------------------------------------------------------------------- */

static enum shoal_err upsert_point(struct applying *a, const struct op *op, uint32_t i,
                                   struct errbuf *why)
{
    const struct state *state = a->s->state;
    const struct point_id *id = &op->points[i];
    struct state_point p = { .version = 0 };
    assert(i < op->points_len);
    SCOPED(buf_release) struct buf kept = buf_make(SCRATCH_BYTES_MAX);
    struct slice payload = op->payloads[i];
    enum shoal_err rc = state_point_get(state, a->txn, id, &p, why);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    const uint64_t old_row = p.row;
    if (rc == SHOAL_OK) { /* it replaces another version */
        TRY(keep_readers(a, op, id, &payload, &kept, why));
        rc = kill_row(a, p.row, true, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = unindex(a, id, p.row, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = state_attachment_put(state, a->txn, id, slice_make(NULL, 0), why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    count_change(a, p.version);
    p.version = a->index;
    rc = append_row(a, id, &op->vectors[i], &p, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = state_point_put(state, a->txn, &(struct state_seen){ *id, p, payload }, old_row, why);
    return rc == SHOAL_OK ? field_index_add(&a->fields, p.row, payload, why) : rc;
}

/* In order, so that of two equal ids the later one stays. */
static enum shoal_err upsert(struct applying *a, const struct op *op, struct errbuf *why)
{
    const bool *kept = NULL;
    enum shoal_err rc = shard__conditions(a->s->state, &a->g->schema, a->txn, op, &a->arena, &kept,
                                          why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (uint32_t i = 0; i < op->points_len; i++) {
        if (kept != NULL && !kept[i]) {
            continue;
        }
        rc = upsert_point(a, op, i, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

/* --- whom an operation is about --------------------------------------------------------------- */

static enum shoal_err add_chosen(struct applying *a, const struct point_id *id, struct errbuf *why)
{
    const enum shoal_err rc = ARRAY_PUSH(NULL, a->chosen, a->chosen_len, &a->chosen_cap, *id);
    return rc == SHOAL_OK ? rc : err_set(why, rc, "out of memory for the points of a filter");
}

/* All before the first change: what a cursor shows is gone when something is written. */
static enum shoal_err choose_by_filter(struct applying *a, const struct filter *filter,
                                       struct errbuf *why)
{
    struct filter_walk walk;
    struct state_seen seen;
    a->chosen_len = 0;
    enum shoal_err rc = field_index_flush(&a->fields, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = filter_walk_begin(&walk, a->s->state, a->txn, NULL, a->g, filter, NULL, false, why);
    while (rc == SHOAL_OK) {
        rc = filter_walk_next(&walk, &seen, why);
        if (rc != SHOAL_OK) {
            break;
        }
        rc = add_chosen(a, &seen.id, why);
    }
    filter_walk_end(&walk);
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

static enum shoal_err choose(struct applying *a, const struct op *op, struct targets *out,
                             struct errbuf *why)
{
    *out = (struct targets){ .ids = op->points, .len = op->points_len };
    if (op->points_len > 0) {
        return SHOAL_OK;
    }
    enum shoal_err rc = choose_by_filter(a, op->filter, why);
    *out = (struct targets){ .ids = a->chosen, .len = a->chosen_len };
    return rc;
}

static enum shoal_err delete_point(struct applying *a, const struct point_id *id,
                                   struct errbuf *why)
{
    const struct state *state = a->s->state;
    struct state_point p;
    enum shoal_err rc = state_point_get(state, a->txn, id, &p, why);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc; /* or named twice */
    }
    a->result->value++;
    rc = kill_row(a, p.row, true, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = unindex(a, id, p.row, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = state_attachment_put(state, a->txn, id, slice_make(NULL, 0), why);
    return rc == SHOAL_OK ? state_point_delete(state, a->txn, id, p.row, why) : rc;
}

static enum shoal_err delete_points(struct applying *a, const struct op *op, struct errbuf *why)
{
    struct targets t;
    enum shoal_err rc = choose(a, op, &t, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < t.len && !is_enough(a); i++) {
        rc = delete_point(a, &t.ids[i], why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

/* --- rows that move --------------------------------------------------------------------------- */

/* The vectors that the i-th target has after the operation. */
static void changed_vectors(const struct op *op, size_t i, struct vectors *v)
{
    for (uint32_t space = 0; space < SPACES_MAX; space++) {
        if (op->kind == OP_DELETE_VECTORS) {
            v->of[space] = (op->spaces >> space & 1) != 0 ? NULL : v->of[space];
        } else if (op->kind == OP_UPDATE_VECTORS && op->vectors[i].of[space] != NULL) {
            v->of[space] = op->vectors[i].of[space];
            v->len[space] = op->vectors[i].len[space];
        }
    }
}

/* Rows never change: the i-th target gets a new one, p->row, and the old one dies. */
static enum shoal_err move_point(struct applying *a, const struct op *op, size_t i,
                                 const struct point_id *id, struct state_point *p,
                                 struct errbuf *why)
{
    struct row_place place;
    struct vectors vectors;
    const uint64_t old_row = p->row;
    if (!generation_find(a->g, old_row, &place)) {
        return err_set(why, SHOAL_ECORRUPT, "a point's row %" PRIu64 " is nowhere", old_row);
    }
    struct arena arena; /* an operation may move all points */
    arena_init(&arena, SCRATCH_BYTES_MAX);
    enum shoal_err rc = generation_take_vectors(a->g, &place, SPACES_ALL, &arena, &vectors);
    if (rc != SHOAL_OK) {
        rc = err_set(why, rc, "out of memory for a point's vectors");
        goto done;
    }
    const bool had_vectors = p->spaces != 0;
    changed_vectors(op, i, &vectors);
    rc = append_row(a, id, &vectors, p, why);
    rc = rc == SHOAL_OK ? kill_row(a, old_row, had_vectors, why) : rc;
done:
    arena_release(&arena);
    return rc;
}

/* Whether a point moves for its next payload, since it names other tenants (tenants.h). When so
 * many points change that they stay, what is known of tenants is void instead. */
static enum shoal_err changes_tenant(struct applying *a, const struct targets *t,
                                     const struct point_id *id, struct slice next, bool *out,
                                     struct errbuf *why)
{
    struct slice old;
    const struct field *field = tenants_field(&a->fields.fields);
    *out = false;
    if (field == NULL) {
        return SHOAL_OK;
    }
    enum shoal_err rc = state_payload_get(a->s->state, a->txn, id, &old, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = tenants_differ(field, old, next, out, why);
    if (*out && t->len > TENANT_MOVES_MAX) {
        a->fields.fields.items[field - a->fields.fields.items].dirty = true;
        *out = false;
    }
    return rc;
}

/* --- payloads --------------------------------------------------------------------------------- */

/* Notes the first point that is not there. The others are changed all the same, as they are when
 * another shard has them. */
static void miss(struct applying *a, const struct point_id *id)
{
    applying__note_removal(a); /* The entry may have data of a point that was erased before. */
    if (!a->misses) {
        a->misses = true;
        a->missed = *id;
    }
}

static enum shoal_err tell_missed(struct applying *a)
{
    struct errbuf refusal;
    char name[POINT_ID_TEXT_MAX];
    if (!a->misses) {
        return SHOAL_OK;
    }
    (void)point_id_print(&a->missed, name);
    err_set(&refusal, SHOAL_ENOTFOUND, "No point with id %s found", name);
    return applying__refuse(a, SHOAL_ENOTFOUND, &refusal);
}

/* Refuses what would make a payload too large, before the first one is changed. */
static enum shoal_err check_payload(struct applying *a, const struct payload_edit *edit,
                                    const struct point_id *id, struct errbuf *why)
{
    struct slice old;
    struct errbuf refusal;
    char name[POINT_ID_TEXT_MAX];
    bool fits = true;
    enum shoal_err rc = state_payload_get(a->s->state, a->txn, id, &old, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = payload_edit_fits(edit, old, MERGE_BYTES_MAX, &a->scratch, &a->text, &fits, why);
    if (rc != SHOAL_OK || fits) {
        return rc;
    }
    (void)point_id_print(id, name);
    err_set(&refusal, SHOAL_ETOOBIG, "the payload of point %s would have over %u bytes", name,
            MERGE_BYTES_MAX);
    return applying__refuse(a, SHOAL_ETOOBIG, &refusal);
}

static enum shoal_err change_payload(struct applying *a, const struct op *op,
                                     const struct payload_edit *edit, const struct targets *t,
                                     size_t i, struct errbuf *why)
{
    const struct state *state = a->s->state;
    const struct point_id *id = &t->ids[i];
    bool moves = false;
    struct state_point p;
    struct slice text = slice_make(NULL, 0);
    enum shoal_err rc = state_point_get(state, a->txn, id, &p, why);
    if (rc == SHOAL_ENOTFOUND) {
        miss(a, id);
        return SHOAL_OK;
    }
    if (rc != SHOAL_OK || p.version == a->index) { /* named twice: done */
        return rc;
    }
    count_change(a, p.version);
    p.version = a->index;
    applying__note_removal(a);
    rc = unindex(a, id, p.row, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (payload_edit_reads(edit)) {
        rc = state_payload_of(state, a->txn, id, p.row, &text, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    rc = payload_edit_run(edit, text, &a->scratch, &a->text, &text, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    SCOPED(buf_release) struct buf kept = buf_make(SCRATCH_BYTES_MAX);
    TRY(keep_readers(a, op, id, &text, &kept, why));
    rc = changes_tenant(a, t, id, text, &moves, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const uint64_t old_row = p.row;
    if (moves) {
        rc = move_point(a, op, i, id, &p, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    rc = state_point_put(state, a->txn, &(struct state_seen){ *id, p, text }, old_row, why);
    return rc == SHOAL_OK ? reindex(a, id, p.row, why) : rc;
}

static enum shoal_err change_payloads(struct applying *a, const struct op *op, struct errbuf *why)
{
    struct payload_edit edit;
    struct targets t;
    enum shoal_err rc = choose(a, op, &t, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = payload_edit_parse(op, &a->arena, &edit, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < t.len; i++) {
        const struct payload_edit own = payload_edit_of(&edit, &t.ids[i]);
        rc = check_payload(a, &own, &t.ids[i], why);
        if (rc != SHOAL_OK || is_refused(a)) {
            return rc;
        }
    }
    for (size_t i = 0; i < t.len && !is_enough(a); i++) {
        const struct payload_edit own = payload_edit_of(&edit, &t.ids[i]);
        rc = change_payload(a, op, &own, &t, i, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        assert(!is_refused(a)); /* all of them were checked before the first change */
    }
    return a->is_part ? SHOAL_OK : tell_missed(a);
}

static enum shoal_err attach(struct applying *a, const struct op *op, struct errbuf *why)
{
    struct state_point p;
    const enum shoal_err rc = state_point_get(a->s->state, a->txn, op->points, &p, why);
    if (rc == SHOAL_ENOTFOUND) {
        miss(a, op->points);
        return tell_missed(a);
    }
    applying__note_removal(a); /* It may have had another attachment. */
    return rc == SHOAL_OK
               ? state_attachment_put(a->s->state, a->txn, op->points, op->payloads[0], why)
               : rc;
}

/* --- vectors ---------------------------------------------------------------------------------- */

/* Stores a point that has a new row, with the payload of its old one. */
static enum shoal_err move_payload(struct applying *a, const struct point_id *id, uint64_t old_row,
                                   const struct state_point *p, struct errbuf *why)
{
    SCOPED(buf_release) struct buf copy = buf_make(SCRATCH_BYTES_MAX);
    struct state_seen now = { .id = *id, .point = *p };
    TRY(state_payload_of(a->s->state, a->txn, id, old_row, &now.payload, why));
    TRY_PREFIX(buf_append_slice(&copy, now.payload), why, "a copy of a payload");
    now.payload = buf_slice(&copy);
    TRY(field_index_remove(&a->fields, old_row, now.payload, why));
    TRY(state_point_put(a->s->state, a->txn, &now, old_row, why));
    return field_index_add(&a->fields, p->row, now.payload, why);
}

static enum shoal_err change_point(struct applying *a, const struct op *op, size_t i,
                                   const struct point_id *id, struct errbuf *why)
{
    struct state_point p;
    enum shoal_err rc = state_point_get(a->s->state, a->txn, id, &p, why);
    if (rc == SHOAL_ENOTFOUND) {
        miss(a, id);
        return SHOAL_OK;
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    const uint64_t old_row = p.row;
    count_change(a, p.version);
    p.version = a->index;
    rc = move_point(a, op, i, id, &p, why);
    return rc == SHOAL_OK ? move_payload(a, id, old_row, &p, why) : rc;
}

static enum shoal_err change_vectors(struct applying *a, const struct op *op, struct errbuf *why)
{
    struct targets t;
    const bool *kept = NULL;
    enum shoal_err rc = choose(a, op, &t, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (op->kind == OP_UPDATE_VECTORS) {
        assert(t.ids == op->points); /* each has vectors of its own */
        rc = shard__conditions(a->s->state, &a->g->schema, a->txn, op, &a->arena, &kept, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    for (size_t i = 0; i < t.len; i++) {
        if (kept != NULL && !kept[i]) {
            continue;
        }
        rc = change_point(a, op, i, &t.ids[i], why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return tell_missed(a);
}

/* --- entries ---------------------------------------------------------------------------------- */

/* From here on the vectors are as the shard keeps them. */
static enum shoal_err run_op(struct applying *a, struct op *op, struct errbuf *why)
{
    struct errbuf refusal;
    const struct schema *schema = &a->g->schema;
    err_clear(&refusal);
    a->misses = false;
    if (!shard__takes(a->g, op->kind)) {
        return applying__refuse(a, err_set(&refusal, SHOAL_ECONFLICT, "%s", SHARD_CLOSED_TEXT),
                                &refusal);
    }
    enum shoal_err rc = op_check(op, schema, &a->arena, &refusal);
    if (rc == SHOAL_ENOMEM) {
        return err_set(why, rc, "out of memory for an operation");
    }
    if (rc != SHOAL_OK) {
        return applying__refuse(a, rc, &refusal);
    }
    rc = schema_pack(schema, op->vectors, op->points_len, &a->arena, &op->vectors);
    if (rc != SHOAL_OK) {
        return err_set(why, rc, "out of memory for an operation");
    }
    switch (op->kind) {
    case OP_UPSERT: return upsert(a, op, why);
    case OP_DELETE: return delete_points(a, op, why);
    case OP_SET_PAYLOAD:
    case OP_MERGE_PAYLOAD:
    case OP_OVERWRITE_PAYLOAD:
    case OP_DELETE_PAYLOAD:
    case OP_CLEAR_PAYLOAD: return change_payloads(a, op, why);
    case OP_UPDATE_VECTORS:
    case OP_DELETE_VECTORS: return change_vectors(a, op, why);
    case OP_CREATE_INDEX:
    case OP_DELETE_INDEX: return applying__change_indexes(a, op, why);
    case OP_SET_SCHEMA: return applying__change_schema(a, op, why);
    case OP_SET_CLOSED: return applying__change_closed(a, op, why);
    case OP_ATTACH: return attach(a, op, why);
    case OP_KNOW:
        return state_known_put(a->s->state, a->txn, &a->meta, a->index, op->payloads[0], why);
    }
    return err_set(why, SHOAL_ECORRUPT, "an operation of kind %u", (unsigned)op->kind);
}

bool shard__op_has_id(const struct op *op)
{
    static const uint8_t none[OP_ID_LEN];
    return memcmp(op->id, none, OP_ID_LEN) != 0;
}

/* Applies an operation that was not applied before; of one that was, a->result is what came of it.
 */
static enum shoal_err run_once(struct applying *a, struct slice data, struct errbuf *why)
{
    struct op op;
    struct state_outcome outcome = { .index = a->index };
    arena_reset(&a->arena);
    enum shoal_err rc = op_decode(data, &a->arena, &op, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!shard__op_has_id(&op)) {
        return run_op(a, &op, why);
    }
    rc = state_op_get(a->s->state, a->txn, op.id, &outcome, why);
    if (rc == SHOAL_OK) {
        *a->result = outcome.result;
        a->result->is_repeat = true;
        return SHOAL_OK;
    }
    if (rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    rc = run_op(a, &op, why);
    if (rc != SHOAL_OK || a->is_part || a->result->rc == SHOAL_ECONFLICT) {
        return rc; /* what moved is not remembered: the shard may be opened again */
    }
    outcome.result = *a->result;
    return state_op_put(a->s->state, a->txn, &a->meta, op.id, &outcome, why);
}

static enum shoal_err apply_entry(struct applying *a, const struct rlog_entry *entry,
                                  struct rlog_result *result, struct errbuf *why)
{
    assert(entry->index > a->meta.applied);
    a->index = entry->index;
    a->fields.index = entry->index;
    a->result = result;
    a->is_part = false;
    *result = (struct rlog_result){ .rc = SHOAL_OK, .value = a->changed_before };
    if (entry->data.len > 0) {
        const enum shoal_err rc = run_once(a, entry->data, why);
        if (rc != SHOAL_OK) {
            return err_prefix(why, rc, "entry %" PRIu64 " of the log", a->index);
        }
    }
    if (!a->is_part) {
        a->meta.applied = entry->index;
    }
    return SHOAL_OK;
}

static enum shoal_err apply_entries(struct applying *a, struct store_txn *txn, struct errbuf *why)
{
    a->txn = txn;
    generation_unref(a->g); /* of a run before */
    enum shoal_err rc = generation_copy(a->s->current.generation, &a->g);
    if (rc != SHOAL_OK) {
        return err_set(why, rc, "out of memory for a generation");
    }
    rc = state_meta_get(a->s->state, txn, &a->meta, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    assert(a->meta.applied == a->g->applied && a->meta.next_row == a->g->next_row);
    a->fields.g = a->g;
    a->fields.published = a->g->words.serial;
    rc = field_index_begin(&a->fields, a->s->state, txn, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < a->len; i++) {
        rc = apply_entry(a, &a->entries[i], &a->results[i], why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    rc = field_index_finish(&a->fields, atomic_load(&a->s->words.claimed), why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    a->g->applied = a->meta.applied;
    a->g->tenants = tenants_since(tenants_field(&a->fields.fields));
    a->meta.next_row = a->g->next_row;
    a->meta.points = a->g->points;
    return state_meta_put(a->s->state, txn, &a->meta, why);
}

enum shoal_err applying__run(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct applying *a = arg;
    struct shard_work work;
    shard__work_begin(a->s, 0, &work);
    work.meter.next_check = UNCUT_STEPS;
    return work_end(&work.meter, apply_entries(a, txn, why), why);
}
