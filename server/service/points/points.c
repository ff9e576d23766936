#include "server/service/points/points.h"

#include "base/scope.h"
#include "base/thread.h"
#include "query/readers.h"
#include "server/directory/directory_version.h"
#include "server/module.h"
#include "server/service/points/expiry_check.h"
#include "server/service/points/point_batch.h"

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

struct kept_answers {
    const struct collection *collection;
    struct query_answer *answers;
    struct arena *arenas; /* of each thread */
};

static enum shoal_err keep_answer(void *arg, struct batch_result *r)
{
    const struct kept_answers *kept = arg;
    TRY(r->rc);
    return query_batch_keep(kept->collection, &r->answer, &kept->arenas[r->worker],
                            &kept->answers[r->index]);
}

static void release_arena(void *arena)
{
    arena_release(arena);
}

enum shoal_err points_query_all(struct call *call, const struct collection *c,
                                const struct query_plan *plans, size_t len,
                                struct query_answer *answers)
{
    if (len == 1) {
        return points_query(call, c, plans, answers);
    }
    const unsigned threads = thread_cores();
    struct batch_query *queries = arena_array(call->arena, len, sizeof(*queries));
    struct kept_answers kept = { c, answers,
                                 arena_array(call->arena, threads, sizeof(*kept.arenas)) };
    if (queries == NULL || kept.arenas == NULL) {
        return SHOAL_ENOMEM;
    }
    for (unsigned i = 0; i < threads; i++) {
        arena_init(&kept.arenas[i], call->arena->max);
        TRY(call_defer(call, release_arena, &kept.arenas[i]));
    }
    for (size_t i = 0; i < len; i++) {
        queries[i] = (struct batch_query){ .collection = c, .plan = &plans[i] };
    }
    const struct points_batch batch = { .queries = queries,
                                        .len = len,
                                        .pool = c->helpers,
                                        .threads = threads,
                                        .take = keep_answer,
                                        .arg = &kept };
    return points_run_batch(call, &batch);
}
