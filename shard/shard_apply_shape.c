#include "shard/field/schema_change.h"
#include "shard/shard_apply.h"

/* --- payload indexes -------------------------------------------------------------------------- */

enum shoal_err applying__change_indexes(struct applying *a, const struct op *op, struct errbuf *why)
{
    struct field field;
    bool found = false;
    const bool create = op->kind == OP_CREATE_INDEX;
    enum shoal_err rc = field_define_json(op->payloads[0], create, &a->arena, &field, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!create) {
        rc = field_index_delete(&a->fields, field.name, &found, why);
        a->result->value = found;
        return rc;
    }
    rc = field_index_create(&a->fields, &field, a->s->config.fill_rows, why);
    if (rc == SHOAL_EINVAL) {
        rc = applying__refuse(a, rc, why);
        err_clear(why);
    }
    return rc;
}

/* --- spaces ----------------------------------------------------------------------------------- */

/* Whether the shard's spaces can become those of the next schema. */
static bool may_become(const struct schema *is, const struct schema *next)
{
    bool may = schema_fits(is, next) && next->spaces_len >= is->spaces_len;
    for (uint32_t i = 0; i < is->spaces_len && may; i++) {
        may = element_may_become(is->spaces[i].element, next->spaces[i].element);
    }
    return may;
}

/* The growing rows, as the generation has them now. */
static enum shoal_err store_growing(const struct applying *a, struct errbuf *why)
{
    for (size_t i = 0; i < a->g->chunks_len; i++) {
        const struct chunk_view *v = &a->g->chunks[i];
        const uint64_t begin = generation_chunk_row(a->g, i);
        for (uint32_t at = 0; v->chunk != NULL && at < v->rows; at++) {
            struct vectors vectors;
            if (v->alive != NULL && !bits_get(v->alive, at)) {
                continue;
            }
            chunk_vectors(v->chunk, &a->g->schema, at, &vectors);
            enum shoal_err rc = state_row_append(a->s->state, a->txn, &a->g->schema, begin + at,
                                                 &v->chunk->ids[at], &vectors, why);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
    }
    return SHOAL_OK;
}

/* Rows stay as they are, but for what they are packed as (schema_change.h): from which of them on a
 * space counts is part of the schema. */
enum shoal_err applying__change_schema(struct applying *a, const struct op *op, struct errbuf *why)
{
    struct schema next;
    struct errbuf refusal;
    err_clear(&refusal);
    enum shoal_err rc = op_read_schema(op, &next, &refusal);
    if (rc == SHOAL_ENOMEM) {
        return err_set(why, rc, "out of memory for a schema");
    }
    if (rc != SHOAL_OK) {
        return applying__refuse(a, rc, &refusal);
    }
    if (next.version <= a->g->schema.version) {
        return SHOAL_OK; /* told before */
    }
    if (!may_become(&a->g->schema, &next)) {
        rc = err_set(&refusal, SHOAL_ECONFLICT, "the vectors of another collection");
        return applying__refuse(a, rc, &refusal);
    }
    for (uint32_t i = 0; i < a->g->schema.spaces_len; i++) {
        if (space_is_gone(&next.spaces[i]) && !space_is_gone(&a->g->schema.spaces[i])) {
            applying__note_removal(a);
        }
    }
    const bool repacked = schema_repacks(&a->g->schema, &next);
    rc = generation_set_schema(a->g, &next);
    if (rc != SHOAL_OK) {
        return err_set(why, rc, "out of memory for a schema");
    }
    rc = repacked ? store_growing(a, why) : SHOAL_OK;
    if (rc != SHOAL_OK) {
        return rc;
    }
    a->result->value = 1;
    return state_schema_put(a->s->state, a->txn, &a->g->schema, why);
}

/* --- closing ---------------------------------------------------------------------------------- */

enum shoal_err applying__change_closed(struct applying *a, const struct op *op, struct errbuf *why)
{
    uint64_t turn = 0;
    bool closed = false;
    struct errbuf refusal;
    struct closing *c = &a->g->closing;
    err_clear(&refusal);
    enum shoal_err rc = op_read_closed(op, &turn, &closed, &refusal);
    if (rc == SHOAL_ENOMEM) {
        return err_set(why, rc, "out of memory for an operation");
    }
    if (rc == SHOAL_OK && turn < c->turn) {
        rc = err_set(&refusal, SHOAL_ECONFLICT, "the shard was closed or opened for others since");
    }
    if (rc != SHOAL_OK) {
        return applying__refuse(a, rc, &refusal);
    }
    c->turn = turn;
    if (closed != generation_is_closed(a->g)) {
        *(closed ? &c->closed_at : &c->opened_at) = a->index;
    }
    a->result->value = 1;
    return state_closing_put(a->s->state, a->txn, a->s->config.id, c, why);
}
