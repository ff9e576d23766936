/* Whether an op that decodes means something: before it is proposed, and again when it is applied.
 */
#include "shard/state/op.h"

#include "base/json/json.h"
#include "shard/field/field.h"
#include "shard/filter/filter.h"
#include "shard/log/rlog.h"
#include "shard/state/payload.h"
#include "shard/state/payload_edit.h"
#include "shard/state/state.h"

#include <assert.h>
#include <inttypes.h>

static enum shoal_err check_object(struct slice text, struct errbuf *why)
{
    struct json_doc *doc = NULL;
    enum shoal_err rc = json_parse(text, &doc, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    enum json_kind kind = json_kind(json_root(doc));
    json_free(doc);
    if (kind != JSON_OBJECT) {
        return err_set(why, SHOAL_EPARSE, "%s where an object is expected", json_kind_name(kind));
    }
    return SHOAL_OK;
}

static enum shoal_err check_spaces(const struct op *op, const struct schema *schema,
                                   struct errbuf *why)
{
    for (uint32_t i = 0; i < SPACES_MAX; i++) {
        const struct op_space *of = &op->of[i];
        const bool named = of->dim != 0 || (op->spaces >> i & 1) != 0;
        if (named && (i >= schema->spaces_len || space_is_gone(&schema->spaces[i]))) {
            return err_set(why, SHOAL_EINVAL, "there is no vector number %" PRIu32, i);
        }
        if (of->dim != 0 && of->kind != schema->spaces[i].kind) {
            return err_set(why, SHOAL_EINVAL, "vector number %" PRIu32 " is of another kind", i);
        }
        if (of->dim != 0 && of->dim != schema->spaces[i].dim) {
            return schema_refuse_dim(why, schema->spaces[i].dim, of->dim);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err check_point_payload(const struct op *op, uint32_t i, struct errbuf *why)
{
    if (op->kind != OP_UPSERT || op->payloads[i].len == 0) {
        return SHOAL_OK;
    }
    enum shoal_err rc = check_object(op->payloads[i], why);
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "payload");
}

static enum shoal_err check_point(const struct op *op, uint32_t i, const struct schema *schema,
                                  struct errbuf *why)
{
    for (uint32_t n = 0; n < schema->spaces_len; n++) {
        const struct space *space = &schema->spaces[n];
        const float *vector = op->vectors[i].of[n];
        const uint32_t len = op->vectors[i].len[n];
        if (vector == NULL) {
            continue;
        }
        enum shoal_err rc = space_check_point(space, vector, len, why);
        if (rc == SHOAL_OK && !space_is_normal(space, vector, len)) {
            rc = err_set(why, SHOAL_EVALIDATION,
                         "the vector's length is not 1; cosine wants vectors scaled to that");
        }
        if (rc != SHOAL_OK) {
            return space->name[0] == '\0' ? rc : err_prefix(why, rc, "vector %s", space->name);
        }
    }
    return check_point_payload(op, i, why);
}

static enum shoal_err of_point(const struct op *op, uint32_t i, enum shoal_err rc,
                               struct errbuf *why)
{
    char id[POINT_ID_TEXT_MAX];
    (void)point_id_print(&op->points[i], id);
    return err_prefix(why, rc, "point %s (number %" PRIu32 " of the batch)", id, i + 1);
}

static enum shoal_err check_points(const struct op *op, const struct schema *schema,
                                   struct errbuf *why)
{
    for (uint32_t i = 0; i < op->points_len; i++) {
        enum shoal_err rc = check_point(op, i, schema, why);
        if (rc != SHOAL_OK) {
            return of_point(op, i, rc, why);
        }
    }
    return SHOAL_OK;
}

enum shoal_err op_check_payloads(const struct op *op, struct errbuf *why)
{
    for (uint32_t i = 0; i < op->points_len; i++) {
        enum shoal_err rc = check_point_payload(op, i, why);
        if (rc != SHOAL_OK) {
            return of_point(op, i, rc, why);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err check_payload(const struct op *op, struct errbuf *why)
{
    struct arena arena;
    struct payload_keys *keys = NULL;
    struct payload_patch patch;
    enum shoal_err rc = SHOAL_OK;
    arena_init(&arena, 2 * RLOG_ENTRY_MAX);
    if (op->kind == OP_DELETE_PAYLOAD) {
        rc = payload_keys_parse(op->payloads[0], &arena, &keys, why);
    } else if (op->kind == OP_MERGE_PAYLOAD) {
        rc = payload_patch_parse(op->payloads[0], &arena, &patch, why);
        rc = rc == SHOAL_OK ? check_object(patch.payload, why) : rc;
    } else if (op_payloads_len(op->kind, op->points_len) > 0) {
        rc = check_object(op->payloads[0], why);
    }
    if (rc == SHOAL_OK && op->patches.len > 0) {
        struct payload_edit edit;
        rc = payload_edit_parse(op, &arena, &edit, why);
    }
    arena_release(&arena);
    return rc == SHOAL_OK ? SHOAL_OK : err_prefix(why, rc, "payload");
}

static enum shoal_err check_index(const struct op *op, struct errbuf *why)
{
    struct arena arena;
    struct field field;
    arena_init(&arena, RLOG_ENTRY_MAX);
    enum shoal_err rc = field_define_json(op->payloads[0], op->kind == OP_CREATE_INDEX, &arena,
                                          &field, why);
    arena_release(&arena);
    return rc;
}

enum shoal_err op_read_schema(const struct op *op, struct schema *out, struct errbuf *why)
{
    struct json_doc *doc = NULL;
    assert(op->kind == OP_SET_SCHEMA);
    enum shoal_err rc = json_parse(op->payloads[0], &doc, why);
    if (rc == SHOAL_OK && !schema_parse(json_root(doc), out)) {
        rc = err_set(why, SHOAL_EPARSE, "it is no schema");
    }
    json_free(doc);
    return rc;
}

enum shoal_err op_read_closed(const struct op *op, uint64_t *turn, bool *closed, struct errbuf *why)
{
    struct json_doc *doc = NULL;
    struct json_value v;
    assert(op->kind == OP_SET_CLOSED);
    enum shoal_err rc = json_parse(op->payloads[0], &doc, why);
    if (rc == SHOAL_OK && (!json_get_u64(json_root(doc), "turn", turn) ||
                           !json_get(json_root(doc), "closed", &v) || !json_bool(v, closed))) {
        rc = err_set(why, SHOAL_EPARSE, "it does not say whether a shard is closed");
    }
    json_free(doc);
    return rc;
}

static enum shoal_err parse_filter(struct op *op, struct arena *arena, struct errbuf *why)
{
    return op->filter != NULL || op->filter_json.len == 0
               ? SHOAL_OK
               : filter_parse_text(op->filter_json, arena, &op->filter, why);
}

enum shoal_err op_check(struct op *op, const struct schema *schema, struct arena *arena,
                        struct errbuf *why)
{
    enum shoal_err rc = check_spaces(op, schema, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (op_carries_vectors(op->kind)) {
        rc = check_points(op, schema, why);
        return rc == SHOAL_OK ? parse_filter(op, arena, why) : rc;
    }
    if (op->kind == OP_SET_SCHEMA) {
        struct schema next;
        return op_read_schema(op, &next, why);
    }
    if (op->kind == OP_ATTACH) {
        return SHOAL_OK;
    }
    if (op->kind == OP_KNOW) {
        return state_known_fits(op->payloads[0])
                   ? SHOAL_OK
                   : err_set(why, SHOAL_EPARSE, "it is no list of operations");
    }
    if (op->kind == OP_SET_CLOSED) {
        uint64_t turn = 0;
        bool closed = false;
        return op_read_closed(op, &turn, &closed, why);
    }
    if (op_is_of_shard(op->kind)) {
        return check_index(op, why);
    }
    rc = check_payload(op, why);
    return rc == SHOAL_OK ? parse_filter(op, arena, why) : rc;
}
