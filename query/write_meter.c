#include "query/write_meter.h"

#include "base/point/backlog_member.h"

static bool awaits_vector(struct slice payload)
{
    static const char member[] = "\"" BACKLOG_MEMBER "\":";
    return payload.len > 0 && memmem(payload.data, payload.len, member, strlen(member)) != NULL;
}

/* The vectors of a second embedder are the operator's doing, and replace the first ones. */
uint64_t write_meter_point_bytes(const struct schema *schema, struct slice payload,
                                 const struct vectors *vectors)
{
    uint64_t bytes = payload.len;
    uint32_t active = 0;
    uint32_t standby = 0;
    const bool has_standby = schema_find_standby(schema, &active, &standby);
    for (uint32_t n = 0; n < schema->spaces_len; n++) {
        const struct space *space = &schema->spaces[n];
        if (has_standby && n == standby) {
            continue;
        }
        if (vectors != NULL && vectors->of[n] != NULL) {
            bytes += schema_vector_bytes(schema, vectors, n);
        } else if (space->name[0] == '\0' && awaits_vector(payload)) {
            bytes += (uint64_t)space->dim * sizeof(float);
        }
    }
    return bytes;
}

static uint64_t bytes_of_points(const struct schema *schema, const struct op *op)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < op->points_len; i++) {
        bytes += write_meter_point_bytes(schema,
                                         op->kind == OP_UPSERT ? op->payloads[i] : SLICE_LIT(""),
                                         op->vectors != NULL ? &op->vectors[i] : NULL);
    }
    return bytes;
}

enum shoal_err write_meter_op_bytes(const struct collection *c, const struct query_context *ctx,
                                    const struct op *op, uint64_t *out, struct errbuf *why)
{
    struct query_context counting = *ctx;
    uint64_t points = op->points_len;
    *out = 0;
    switch (op->kind) {
    case OP_UPSERT:
    case OP_UPDATE_VECTORS: *out = bytes_of_points(&c->schema, op); break;
    case OP_SET_PAYLOAD:
    case OP_OVERWRITE_PAYLOAD:
    case OP_MERGE_PAYLOAD:
    case OP_ATTACH:
        if (points == 0) {
            counting.latest = true;
            TRY(query_count(c, &counting, op->filter, &points, why));
        }
        *out = (points * op->payloads[0].len) + op->patches.len;
        break;
    default: return SHOAL_OK;
    }
    *out *= op->points_len > 0 ? c->groups_len : 1; /* Each shard key gets the named points. */
    return SHOAL_OK;
}
