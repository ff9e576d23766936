#include "server/service/points/points.h"

#include "base/scope.h"
#include "query/readers.h"
#include "server/auth/ticket.h"
#include "server/directory/directory_version.h"
#include "server/module.h"
#include "server/service/points/expiry_check.h"
#include "shard/filter/filter.h"

/* Payloads had a member of this name before it meant anything, so any value is stored. */
static bool has_odd_readers(const struct op *op)
{
    const uint32_t len = op->payloads == NULL ? 0 : op_payloads_len(op->kind, op->points_len);
    for (uint32_t i = 0; i < len; i++) {
        const struct slice *p = &op->payloads[i];
        SCOPED(json_free) struct json_doc *doc = NULL;
        struct json_value list;
        if (p->len > 0 && memmem(p->data, p->len, READERS_MEMBER, strlen(READERS_MEMBER)) != NULL &&
            memmem(p->data, p->len, READERS_FIRST, strlen(READERS_FIRST)) == NULL &&
            json_parse(*p, &doc, NULL) == SHOAL_OK &&
            json_given(json_root(doc), READERS_MEMBER, &list) &&
            readers_check(list, NULL) != SHOAL_OK) {
            return true;
        }
    }
    return false;
}

enum shoal_err points_prepare_op(struct call *call, struct op *op)
{
    TRY(expiry_check_op(call, op));
    const enum shoal_err rc = MODULE_HOOK(check_vectors, call, op, NULL);
    return rc == SHOAL_OK && has_odd_readers(op)
               ? call_warn(call, READERS_MEMBER " says who may read a point: what is not "
                                                "\"user:NAME\" or \"group:NAME\" names nobody")
               : rc;
}

enum shoal_err points_write(struct call *call, const struct collection *c, struct op *op,
                            uint64_t nth, struct query_written *out)
{
    *out = (struct query_written){ .visible = true };
    if (op->points_len == 0 && (op->filter == NULL || op_carries_vectors(op->kind))) {
        return SHOAL_OK; /* The list of points is empty. */
    }
    call_write_id(call, op->id);
    for (size_t i = 0; i < sizeof(nth); i++) {
        op->id[i] ^= (uint8_t)(nth >> 8 * i);
    }
    op->keeps_readers = c->has_readers && op_replaces_payloads(op->kind) &&
                        directory_version(call_directory(call)) >= CLUSTER_0_7;
    const enum shoal_err rc = server_module.write_points != NULL
                                  ? server_module.write_points(call, c, op, out)
                                  : query_write(c, &call->ctx, op, call_until(call), out,
                                                &call->why);
    call_lap(call, STAGE_SHARDS);
    return rc;
}

enum shoal_err points_query(struct call *call, const struct collection *c,
                            const struct query_plan *plan, struct query_answer *out)
{
    *out = (struct query_answer){ .len = 0 };
    const enum shoal_err rc = query_run(c, &call->ctx, plan, out, &call->why);
    call_lap(call, STAGE_SHARDS);
    call->stage_ns[STAGE_SHARDS] -= out->merge_ns;
    call->stage_ns[STAGE_MERGE] += out->merge_ns;
    if (rc == SHOAL_OK) {
        call_cover(call, &out->coverage);
    }
    return rc;
}

enum shoal_err points_query_all(struct call *call, const struct collection *c,
                                const struct query_plan *plans, size_t len,
                                struct query_answer *answers)
{
    for (size_t i = 0; i < len; i++) {
        const enum shoal_err rc = points_query(call, c, &plans[i], &answers[i]);
        if (rc != SHOAL_OK) {
            return len > 1 ? err_at(&call->why, rc, "searches[%zu]", i) : rc;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err find_space(struct call *call, struct slice name, uint32_t *space)
{
    return schema_find(&call->collection->schema, name, space)
               ? SHOAL_OK
               : schema_refuse_name(&call->why, name);
}

/* Puts the vectors from the request's order of spaces into the collection's. */
static enum shoal_err place_vectors(struct call *call, const struct points_upsert *request,
                                    struct op *op)
{
    struct vectors *vectors = arena_array(call->arena, request->len, sizeof(*vectors));
    TRY_ALLOC(vectors);
    for (uint32_t i = 0; i < request->spaces.len; i++) {
        uint32_t space = 0;
        TRY(find_space(call, request->spaces.list[i].name, &space));
        op->of[space] = (struct op_space){ .kind = request->spaces.list[i].kind,
                                           .dim = request->spaces.list[i].dim };
        for (uint32_t p = 0; p < request->len; p++) {
            vectors[p].of[space] = request->vectors[p].of[i];
            vectors[p].len[space] = request->vectors[p].len[i];
        }
    }
    op->vectors = vectors;
    return SHOAL_OK;
}

enum shoal_err points_upsert(struct call *call, const struct points_upsert *request,
                             struct query_written *out)
{
    struct collection *c = NULL;
    struct op op = { .kind = OP_UPSERT,
                     .points_len = request->len,
                     .points = request->ids,
                     .payloads = request->payloads };
    TRY(call_collection(call, &c));
    TRY(place_vectors(call, request, &op));
    TRY(points_prepare_op(call, &op));
    TRY(strict_hold_updates(call_strict(call), &op, 1));
    return points_write(call, c, &op, 0, out);
}

static enum shoal_err resolve_search(struct call *call, const struct points_search *request,
                                     struct query_search *out)
{
    *out = request->search;
    TRY(find_space(call, request->using, &out->space));
    const struct space *space = &call->collection->schema.spaces[out->space];
    if (request->kind != space->kind) {
        return err_set(&call->why, SHOAL_EINVAL,
                       "the vector is of another kind than the collection's");
    }
    if (request->dim != space->dim) {
        return schema_refuse_dim(&call->why, space->dim, request->dim);
    }
    out->what.spaces = request->with_vector ? 1u << out->space : 0;
    if (request->filter.len == 0) {
        return SHOAL_OK;
    }
    TRY(filter_parse_text(request->filter, call->arena, &out->filter, &call->why));
    return ticket_hide_spent(&out->filter, call->arena);
}

static enum shoal_err make_answer(struct call *call, const struct query_answer *found,
                                  bool with_vector, struct shard_answer *out)
{
    const struct schema *schema = &call->collection->schema;
    *out = (struct shard_answer){
        .records = arena_array(call->arena, found->len, sizeof(*out->records)),
        .len = found->len,
        .spaces.len = with_vector ? schema->spaces_len : 0,
        .shards_asked = found->coverage.asked,
        .shards_answered = found->coverage.answered,
        .took_ns = call->lap_ns - call->start_ns,
    };
    if (out->records == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < found->len; i++) {
        const struct query_hit *h = &found->hits[i];
        out->records[i] = (struct shard_record){ .id = h->id,
                                                 .version = h->version,
                                                 .score = h->score,
                                                 .payload = h->payload,
                                                 .vectors = h->vectors };
    }
    for (uint32_t i = 0; i < out->spaces.len; i++) {
        const struct space *s = &schema->spaces[i];
        out->spaces.list[i] = (struct vector_space){ slice_from_str(s->name), s->kind, s->dim };
    }
    memcpy(out->plan.text, found->shards[0].plan, sizeof(out->plan.text));
    return SHOAL_OK;
}

enum shoal_err points_search(struct call *call, const struct points_search *request,
                             struct shard_answer *out)
{
    struct collection *c = NULL;
    struct query_search search;
    struct query_input input;
    struct query_answer found;
    TRY(call_collection(call, &c));
    TRY(resolve_search(call, request, &search));
    struct query_plan plan = query_search_plan(&search, &input);
    const struct query_node *root = &plan.root;
    TRY(MODULE_HOOK(check_vectors, call, NULL, &plan.root));
    TRY(strict_hold_queries(call_strict(call), &root, 1));
    TRY(points_query(call, c, &plan, &found));
    return make_answer(call, &found, request->with_vector, out);
}
