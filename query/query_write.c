/* Writes: check everything, split by shard, propose every part, and tell what became of it. */
#include "base/mem.h"
#include "base/point/hidden_members.h"
#include "base/turnstile.h"
#include "query/fanout.h"
#include "query/op_repeats.h"
#include "query/own.h"
#include "query/query.h"
#include "query/query_read.h"
#include "query/readers.h"
#include "query/readers_change.h"
#include "query/write_meter.h"
#include "shard/filter/filter.h"
#include "wire/frame.h"

#include <assert.h>
#include <inttypes.h>

/* So many writes to one collection are under way. A stalled one leaves places to others. */
#define WRITES_MAX 64
/* A write waits so long until this process and the shards have the same schema. */
#define SCHEMA_WAIT_NS UINT64_C(10000000000)
/* The pause between its attempts doubles from the first length to the second. */
#define SCHEMA_PAUSE_MIN_NS UINT64_C(5000000)
#define SCHEMA_PAUSE_MAX_NS UINT64_C(320000000)

/* One shard's part of an op, encoded. */
struct shard_part {
    struct buf op;
    size_t points_len;
};

/* What a write asks of the shards beside its op. */
struct write_terms {
    enum shard_until until;
    const struct shard_guard *guards;
    size_t guards_len;
    uint32_t schema_tag; /* as in struct shard_request */
    bool is_by_filter;   /* the client has named no points */
};

static enum shoal_err check_point(const struct collection *c, const struct op *op, uint32_t i,
                                  struct errbuf *why)
{
    for (uint32_t n = 0; n < c->schema.spaces_len; n++) {
        const struct space *space = &c->schema.spaces[n];
        const float *vector = op->vectors[i].of[n];
        enum shoal_err rc;
        if (vector == NULL) {
            continue;
        }
        if (op->of[n].kind != space->kind) {
            rc = err_set(why, SHOAL_EINVAL, "the vector is of another kind than the collection's");
        } else if (op->of[n].dim != space->dim) {
            rc = schema_refuse_dim(why, space->dim, op->of[n].dim);
        } else {
            rc = space_check_point(space, vector, op->vectors[i].len[n], why);
        }
        if (rc != SHOAL_OK) {
            return space->name[0] == '\0' ? rc : err_prefix(why, rc, "vector %s", space->name);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err check_vectors(const struct collection *c, const struct op *op,
                                    struct errbuf *why)
{
    for (uint32_t i = 0; i < op->points_len; i++) {
        enum shoal_err rc = check_point(c, op, i, why);
        if (rc == SHOAL_EVALIDATION) {
            char id[POINT_ID_TEXT_MAX];
            (void)point_id_print(&op->points[i], id);
            return err_prefix(why, rc, "point %s (number %u of the batch)", id, i + 1);
        }
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

/* Rather than what holds for all points and those to come. */
static bool is_of_points(enum op_kind kind)
{
    return kind != OP_CREATE_INDEX && kind != OP_DELETE_INDEX && kind != OP_SET_SCHEMA;
}

static enum shoal_err check_op(const struct collection *c, const struct op *op, struct errbuf *why)
{
    if (is_of_points(op->kind) && collection_check_key(c, why) != SHOAL_OK) {
        return SHOAL_EINVAL;
    }
    if (op->points_len > OP_POINTS_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "%u points in one batch; send at most %d at a time",
                       op->points_len, OP_POINTS_MAX);
    }
    enum shoal_err rc = op->vectors != NULL ? check_vectors(c, op, why) : SHOAL_OK;
    if (rc != SHOAL_OK || c->shards_len == 1) {
        return rc;
    }
    /* A shard refuses its own part whole, but the others would have taken theirs. */
    return op_check_payloads(op, why);
}

/* A vector that cosine wants scaled is copied; any other stays where it is. */
static enum shoal_err gather_vectors(const struct collection *c, const struct query_context *ctx,
                                     const struct vectors *from, struct vectors *to)
{
    *to = *from;
    for (uint32_t n = 0; n < c->schema.spaces_len; n++) {
        const struct space *space = &c->schema.spaces[n];
        if (from->of[n] == NULL || !space_wants_scaling(space, from->of[n], from->len[n])) {
            continue;
        }
        const size_t size = schema_vector_bytes(&c->schema, from, n);
        float *row = arena_alloc(ctx->arena, size);
        if (row == NULL) {
            return SHOAL_ENOMEM;
        }
        memcpy(row, from->of[n], size);
        space_normalize(space, row, from->len[n]);
        to->of[n] = row;
    }
    return SHOAL_OK;
}

/* The points of `op` that belong to `shard`, with their vectors and payloads, in their order. */
static enum shoal_err gather_part(const struct collection *c, const struct query_context *ctx,
                                  const struct op *op, size_t shard, const uint16_t *shard_of,
                                  size_t n, struct op *out)
{
    const bool upsert = op->kind == OP_UPSERT;
    const bool vectors = op->vectors != NULL;
    struct point_id *points = arena_array(ctx->arena, n, sizeof(*points));
    struct vectors *rows = vectors ? arena_array(ctx->arena, n, sizeof(*rows)) : NULL;
    struct slice *payloads = upsert ? arena_array(ctx->arena, n, sizeof(*payloads)) : NULL;
    if (points == NULL || (vectors && rows == NULL) || (upsert && payloads == NULL)) {
        return SHOAL_ENOMEM;
    }
    *out = *op;
    size_t at = 0;
    for (uint32_t i = 0; i < op->points_len; i++) {
        if (shard_of[i] != shard) {
            continue;
        }
        points[at] = op->points[i];
        if (vectors && gather_vectors(c, ctx, &op->vectors[i], &rows[at]) != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
        if (upsert) {
            payloads[at] = op->payloads[i];
        }
        at++;
    }
    assert(at == n);
    out->points = points;
    out->points_len = (uint32_t)n;
    out->vectors = rows;
    out->payloads = upsert ? payloads : op->payloads;
    return SHOAL_OK;
}

/* Deals the points among the shards of a group. */
static enum shoal_err split_group(const struct collection *c, const struct query_context *ctx,
                                  const struct op *op, const struct collection_group *group,
                                  uint16_t *shard_of, struct shard_part *parts)
{
    for (uint32_t i = 0; i < op->points_len; i++) {
        shard_of[i] = (uint16_t)collection_shard_of(c, group, &op->points[i]);
        parts[shard_of[i]].points_len++;
    }
    for (size_t s = group->first; s < group->first + group->len; s++) {
        struct op part;
        if (parts[s].points_len == 0) {
            continue;
        }
        enum shoal_err rc = gather_part(c, ctx, op, s, shard_of, parts[s].points_len, &part);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = op_encode(&parts[s].op, &part);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

static bool has_guard(const struct collection *c, const struct write_terms *terms, size_t shard)
{
    for (size_t g = 0; g < c->groups_len; g++) {
        for (size_t i = 0; i < terms->guards_len; i++) {
            if (collection_shard_of(c, &c->groups[g], &terms->guards[i].id) == shard) {
                return true;
            }
        }
    }
    return false;
}

/* Encodes the parts; a shard without one keeps an empty buf. Points go to every group: who chose
 * several keys wants them in each. A guarded filter goes only where a guard can stop it. */
static enum shoal_err split_op(const struct collection *c, const struct query_context *ctx,
                               const struct op *op, const struct write_terms *terms,
                               struct shard_part *parts, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    if (op->points_len == 0) {
        for (size_t s = 0; s < c->shards_len && rc == SHOAL_OK; s++) {
            if (terms->guards_len == 0 || has_guard(c, terms, s)) {
                rc = op_encode(&parts[s].op, op);
            }
        }
        return rc;
    }
    uint16_t *shard_of = arena_array(ctx->arena, op->points_len, sizeof(*shard_of));
    if (shard_of == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t g = 0; g < c->groups_len && rc == SHOAL_OK; g++) {
        rc = split_group(c, ctx, op, &c->groups[g], shard_of, parts);
    }
    return rc == SHOAL_ETOOBIG ? err_set(why, rc,
                                         "the batch is larger than one log entry may be; "
                                         "send fewer points at a time")
                               : rc;
}

/* Better no part of a write than some: a shard that is known not to answer refuses it for all. */
static enum shoal_err check_shards(const struct collection *c, const struct shard_part *parts,
                                   struct errbuf *why)
{
    for (size_t s = 0; s < c->shards_len; s++) {
        if (parts[s].op.len > 0 && channel_is_silent(c->shards[s].channel)) {
            return err_set(why, SHOAL_EUNAVAILABLE,
                           "the process with shard %" PRIu64 " does not answer; nothing is "
                           "written, repeat later",
                           c->shards[s].id);
        }
    }
    return SHOAL_OK;
}

/* Gives the request the guards of the points that its shard has. */
static enum shoal_err add_guards(const struct fanout *f, const struct write_terms *terms,
                                 size_t shard, struct shard_request *q)
{
    const struct collection *c = f->collection;
    const struct collection_group *group = c->groups;
    struct shard_guard *guards = arena_array(f->ctx->arena, terms->guards_len, sizeof(*guards));
    if (guards == NULL) {
        return SHOAL_ENOMEM;
    }
    while (shard >= group->first + group->len) {
        group++;
    }
    for (size_t i = 0; i < terms->guards_len; i++) {
        if (collection_shard_of(c, group, &terms->guards[i].id) == shard) {
            guards[q->write.guards_len++] = terms->guards[i];
        }
    }
    q->write.guards = guards;
    return SHOAL_OK;
}

static enum shoal_err send_parts(struct fanout *f, const struct query_context *ctx,
                                 const struct shard_part *parts, const struct filter *filter,
                                 const struct write_terms *terms)
{
    struct shard_request *list = arena_array(ctx->arena, f->len, sizeof(*list));
    if (list == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t s = 0; s < f->len; s++) {
        if (parts[s].op.len == 0) {
            continue;
        }
        list[s] = (struct shard_request){
            .kind = SHARD_WRITE,
            .deadline_ns = ctx->deadline_ns,
            .trace_id = ctx->trace_id,
            .write = { .op = buf_slice(&parts[s].op),
                       .filter = filter,
                       .until = terms->until,
                       .schema_tag = terms->schema_tag },
        };
        if (terms->guards_len > 0 && add_guards(f, terms, s, &list[s]) != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
        f->requests[s] = &list[s];
    }
    fanout_run(f);
    return SHOAL_OK;
}

/* One answer out of the shards' answers. */
static enum shoal_err sum_up_answers(const struct fanout *f, bool is_by_filter,
                                     struct query_written *out, struct errbuf *why)
{
    size_t asked = 0;
    size_t written = 0;
    uint64_t chosen = 0;
    out->visible = true;
    for (size_t s = 0; s < f->len; s++) {
        const struct shard_answer *r = &f->calls[s].result;
        if (!fanout_asked(f, s)) {
            continue;
        }
        asked++;
        if (r->rc == SHOAL_OK) {
            written++;
            out->changed += r->written.changed;
            chosen += r->written.chosen;
            out->visible = out->visible && r->written.visible;
            out->is_repeat = out->is_repeat || r->written.is_repeat;
            if (r->written.index > out->operation_id) {
                out->operation_id = r->written.index;
            }
        }
    }
    if (is_by_filter && chosen > 1 && f->ctx->stats != NULL) {
        atomic_fetch_add(&f->ctx->stats->points, chosen - 1);
    }
    enum shoal_err rc = fanout_first_error(f, why);
    /* Points that are not there keep no shard from changing those that are: a repeat is no use. */
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND && written > 0) {
        return err_prefix(why, rc,
                          "%zu of %zu shards took their part; repeat the request with the same "
                          "operation id to complete it",
                          written, asked);
    }
    return rc;
}

static enum shoal_err write_once(const struct collection *c, const struct query_context *ctx,
                                 const struct op *op, const struct write_terms *terms,
                                 struct query_written *out, struct errbuf *why)
{
    *out = (struct query_written){ 0 };
    assert(op->filter_json.len == 0); /* the tree counts */
    enum shoal_err rc = check_op(c, op, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct fanout f;
    rc = fanout_init(&f, c, ctx);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct shard_part *parts = arena_array(ctx->arena, c->shards_len, sizeof(*parts));
    if (parts == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t s = 0; s < c->shards_len; s++) {
        buf_init(&parts[s].op, WIRE_MESSAGE_MAX);
    }
    struct op logged = *op;
    rc = filter_print(op->filter, ctx->arena, &logged.filter_json, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = op_repeats_merge(&logged, ctx->arena);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = split_op(c, ctx, &logged, terms, parts, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = check_shards(c, parts, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = send_parts(&f, ctx, parts, op->filter, terms);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = sum_up_answers(&f, terms->is_by_filter, out, why);
done:
    fanout_release(&f);
    for (size_t s = 0; s < c->shards_len; s++) {
        buf_release(&parts[s].op);
    }
    return rc;
}

/* A shard that was split takes no more writes; those that have taken over do. What other shards
 * have taken is not done again, since the operation has an id. */
static enum shoal_err write_op(const struct collection *c, const struct query_context *ctx,
                               const struct op *op, const struct write_terms *terms,
                               struct query_written *out, struct errbuf *why)
{
    struct collection *held = NULL;
    enum shoal_err rc = write_once(c, ctx, op, terms, out, why);
    while (rc == SHOAL_ECONFLICT && op->kind != OP_SET_SCHEMA &&
           clock_mono_ns(ctx->clock) < ctx->deadline_ns) {
        struct collection *newer = NULL;
        c = collection_renew(c, ctx->deadline_ns, ctx->arena, &newer);
        collection_unref(held);
        held = newer;
        if (c == NULL) {
            break;
        }
        err_clear(why);
        rc = write_once(c, ctx, op, terms, out, why);
    }
    collection_unref(held);
    return rc == SHOAL_ECONFLICT && op->kind != OP_SET_SCHEMA
               ? err_set(why, SHOAL_EUNAVAILABLE, "%s", err_why(why, rc))
               : rc;
}

/* A shard that is behind gets the write again. If this process was behind, the vectors have to be
 * made again, which is up to the caller. */
static enum shoal_err write_in_schema(const struct collection *c, const struct query_context *ctx,
                                      const struct op *op, const struct write_terms *terms,
                                      struct query_written *out, struct errbuf *why)
{
    SCOPED(turnstile_leave) struct turnstile *place = NULL;
    TRY(turnstile_enter(c->shards[0].id, WRITES_MAX, c->name, ctx->clock, ctx->deadline_ns, &place,
                        why));
    const uint64_t until_ns = clock_mono_ns(ctx->clock) + SCHEMA_WAIT_NS;
    for (uint64_t pause_ns = SCHEMA_PAUSE_MIN_NS;;) {
        const enum shoal_err rc = write_op(c, ctx, op, terms, out, why);
        if (rc != SHOAL_ESCHEMA) {
            return rc;
        }
        struct collection *newer = NULL;
        (void)collection_renew(c, ctx->deadline_ns, ctx->arena, &newer);
        const bool is_outdated = newer == NULL || newer->schema.version != c->schema.version;
        collection_unref(newer);
        const uint64_t next_ns = clock_mono_ns(ctx->clock) + pause_ns;
        err_clear(why);
        if (is_outdated || next_ns >= until_ns || next_ns >= ctx->deadline_ns) {
            return err_set(why, is_outdated ? SHOAL_ESCHEMA : SHOAL_EUNAVAILABLE, "%s",
                           SHARD_SCHEMA_TEXT);
        }
        clock_pause_until(ctx->clock, next_ns);
        pause_ns *= pause_ns < SCHEMA_PAUSE_MAX_NS ? 2 : 1;
    }
}

/* --- for one owner of many -------------------------------------------------------------------- */

/* Refuses an upsert of which a shard has left points unchanged, because they belong to others. An
 * id that is named twice is changed once. */
static enum shoal_err check_owner(const struct query_context *ctx, const struct op *op,
                                  bool is_repeated_document, uint64_t changed, struct errbuf *why)
{
    size_t len = op->points_len;
    /* A repeated document gets the outcome of its first write, which may have had fewer old points
     * to blank. So only the other points are known to be in that count. */
    for (size_t i = 0; is_repeated_document && op->payloads != NULL && i < op->points_len; i++) {
        changed += slice_is(op->payloads[i], BLANK_PAYLOAD);
    }
    if (changed >= len) {
        return SHOAL_OK;
    }
    struct point_id *ids = arena_array(ctx->arena, len, sizeof(*ids));
    size_t *places = arena_array(ctx->arena, len, sizeof(*places));
    if (ids == NULL || places == NULL) {
        return SHOAL_ENOMEM;
    }
    memcpy(ids, op->points, len * sizeof(*ids));
    const enum shoal_err rc = query__drop_repeats(ctx, ids, &len, places);
    return rc != SHOAL_OK || changed >= len
               ? rc
               : err_set(why, SHOAL_ECONFLICT,
                         "%" PRIu64 " of %zu points are not written: their ids are taken in this "
                         "collection, which others share; use UUIDs",
                         len - changed, len);
}

/* A shard passes over the vectors of others' points, and misses only ids that nobody has. The owner
 * is told of the first id that it does not have itself, so that both look alike. */
static enum shoal_err tell_missing(const struct collection *c, const struct query_context *ctx,
                                   const struct op *op, struct errbuf *why)
{
    static const struct shard_fetch nothing;
    struct query_context fresh = *ctx;
    struct query_records found;
    size_t len = op->points_len;
    struct point_id *ids = arena_array(ctx->arena, len, sizeof(*ids));
    size_t *places = arena_array(ctx->arena, len, sizeof(*places));
    if (ids == NULL || places == NULL) {
        return SHOAL_ENOMEM;
    }
    memcpy(ids, op->points, len * sizeof(*ids));
    fresh.latest = true;
    err_clear(why);
    enum shoal_err rc = query__drop_repeats(ctx, ids, &len, places);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = query_fetch(c, &fresh, ids, len, &nothing, &found, why);
    for (size_t i = 0; rc == SHOAL_OK && i < len; i++) {
        if (i >= found.len || point_id_compare(&ids[i], &found.records[i].id) != 0) {
            char id[POINT_ID_TEXT_MAX];
            (void)point_id_print(&ids[i], id);
            rc = err_set(why, SHOAL_ENOTFOUND, "No point with id %s found", id);
        }
    }
    return rc;
}

static enum shoal_err write_owned(const struct collection *c, const struct query_context *ctx,
                                  const struct op *op, struct write_terms terms,
                                  struct query_written *out, struct errbuf *why)
{
    struct op held;
    terms.is_by_filter = op->points_len == 0;
    if (c->own == NULL) {
        return write_in_schema(c, ctx, op, &terms, out, why);
    }
    enum shoal_err rc = own__hold_op(c->own, op, ctx->arena, &held, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    /* Only what is applied tells how many points were changed. */
    const bool must_change = op->kind == OP_UPSERT && op->mode == OP_MODE_UPSERT &&
                             op->filter == NULL;
    terms.until = must_change ? SHARD_VISIBLE : terms.until;
    rc = write_in_schema(c, ctx, &held, &terms, out, why);
    const bool is_short = rc == SHOAL_OK && out->visible &&
                          out->changed < op->points_len * c->groups_len;
    if (op->kind == OP_UPDATE_VECTORS && (rc == SHOAL_ENOTFOUND || is_short)) {
        const enum shoal_err missing = tell_missing(c, ctx, op, why);
        return missing != SHOAL_OK ? missing : rc;
    }
    return rc == SHOAL_OK && must_change
               ? check_owner(ctx, op, terms.guards_len > 0 && out->is_repeat, out->changed, why)
               : rc;
}

static enum shoal_err write_and_tell(const struct collection *c, const struct query_context *ctx,
                                     const struct op *op, bool sets_list, struct write_terms terms,
                                     struct query_written *out, struct errbuf *why)
{
    SCOPED(readers_change_release) struct readers_change change = { .len = 0 };
    TRY(readers_change_begin(&change, c, ctx, op, sets_list, why));
    TRY(write_owned(c, ctx, op, terms, out, why));
    return readers_change_end(&change, c, ctx, why);
}

/* A change of readers holds from the next request, so it is applied before it is acknowledged. */
static enum shoal_err write_with_readers(const struct collection *c,
                                         const struct query_context *ctx, struct op op,
                                         struct write_terms terms, struct query_written *out,
                                         struct errbuf *why)
{
    struct readers_written readers;
    *out = (struct query_written){ 0 };
    enum shoal_err rc = readers_prepare_op(&op, ctx->arena, &readers, why);
    if (rc == SHOAL_OK && readers.some && c->source.enable_readers != NULL &&
        (!c->takes_readers || (readers.joint && !c->has_joint_readers))) {
        rc = c->source.enable_readers(c->source.arg, c->name, readers.joint, why);
    }
    terms.until = readers.some ? SHARD_VISIBLE : terms.until;
    return rc == SHOAL_OK ? write_and_tell(c, ctx, &op, readers.some, terms, out, why) : rc;
}

struct admitted_write {
    const struct collection *collection;
    const struct query_context *ctx;
    const struct op *op;
    struct write_terms terms;
    struct query_written *out;
};

static enum shoal_err write_admitted(void *arg, struct errbuf *why)
{
    const struct admitted_write *w = arg;
    return write_with_readers(w->collection, w->ctx, *w->op, w->terms, w->out, why);
}

static enum shoal_err write_metered(const struct collection *c, const struct query_context *ctx,
                                    const struct op *op, struct write_terms terms,
                                    struct query_written *out, struct errbuf *why)
{
    struct admitted_write w = { c, ctx, op, terms, out };
    *out = (struct query_written){ 0 };
    return ctx->meter != NULL ? ctx->meter->run(ctx->meter, c, ctx, op, write_admitted, &w, why)
                              : write_admitted(&w, why);
}

enum shoal_err query_write(const struct collection *c, const struct query_context *ctx,
                           const struct op *op, enum shard_until until, struct query_written *out,
                           struct errbuf *why)
{
    struct op both = *op;
    uint32_t active = 0;
    uint32_t standby = 0;
    /* Otherwise the deleted vector would be made again, since the point has the other. */
    if (op->kind == OP_DELETE_VECTORS && schema_find_standby(&c->schema, &active, &standby)) {
        both.spaces |= (op->spaces >> active & 1) << standby;
    }
    return write_metered(c, ctx, &both, (struct write_terms){ .until = until }, out, why);
}

enum shoal_err query_write_guarded(const struct collection *c, const struct query_context *ctx,
                                   const struct op *op, const struct shard_guard *guards,
                                   size_t len, struct query_written *out, struct errbuf *why)
{
    const struct write_terms terms = { .until = SHARD_VISIBLE,
                                       .guards = guards,
                                       .guards_len = len,
                                       .schema_tag = op->vectors != NULL ? c->schema.version + 1
                                                                         : 0 };
    return write_metered(c, ctx, op, terms, out, why);
}

enum shoal_err query_write_schema(const struct collection *c, const struct query_context *ctx,
                                  const uint8_t id[OP_ID_LEN], enum shard_until until,
                                  struct query_written *out, struct errbuf *why)
{
    struct buf text;
    struct json_writer w;
    struct slice payload;
    struct op op = { .kind = OP_SET_SCHEMA, .payloads = &payload };
    if (id != NULL) {
        memcpy(op.id, id, OP_ID_LEN);
    }
    buf_init(&text, SCHEMA_TEXT_MAX);
    json_writer_init(&w, &text);
    schema_print(&w, &c->schema);
    const enum shoal_err rc = buf_keep(&text, ctx->arena, &payload);
    return rc == SHOAL_OK ? query_write(c, ctx, &op, until, out, why) : rc;
}
