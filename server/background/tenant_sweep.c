#include "server/background/tenant_sweep.h"

#include "base/scope.h"
#include "server/auth/internal_collection.h"
#include "server/auth/owners.h"
#include "server/backup/backups.h"
#include "server/gateway/gateway_fence.h"
#include "server/gateway/gateway_sleep.h"
#include "server/service/service.h"
#include "shard/filter/filter_term.h"

/* A collection that does not answer takes only so much of the time that all of them have. */
#define ANSWER_WAIT_NS UINT64_C(20000000000)
#define SCRATCH_BYTES_MAX (64U << 20)

/* --- one collection --------------------------------------------------------------------------- */

/* A write to a collection with shard keys has to name them. */
static enum shoal_err choose_all_keys(const struct collection *c, struct arena *arena,
                                      const struct collection **out, struct errbuf *why)
{
    *out = c;
    if (!c->wants_key) {
        return SHOAL_OK;
    }
    struct slice *list = arena_array(arena, c->groups_len, sizeof(*list));
    struct collection_keys keys = { .list = list };
    TRY_ALLOC(list);
    for (size_t g = 0; g < c->groups_len; g++) {
        const struct slice key = collection_group_key(c, g);
        if (key.len > 0) {
            list[keys.len++] = key;
        }
    }
    return collection_choose(c, &keys, arena, out, why);
}

static enum shoal_err choose_points(const struct collection *c, struct slice tenant,
                                    struct arena *arena, const struct filter **out,
                                    struct errbuf *why)
{
    if (owner_has_store(tenant, c->name)) {
        return filter_parse_text(SLICE_LIT("{}"), arena, out, why);
    }
    const struct tenant_text quoted = owner_store_label(tenant);
    const char *label = arena_strndup(arena, quoted.text, strlen(quoted.text));
    TRY_ALLOC(label);
    TRY(filter_build(WHERE_IS(TENANT_MEMBER, tenant), arena, out));
    return collection_is_internal(slice_from_str(c->name))
               ? filter_build(
                     WHERE_ANY(WHERE(*out), WHERE_IS(QUOTED_TENANTS_MEMBER, slice_from_str(label))),
                     arena, out)
               : SHOAL_OK;
}

static enum shoal_err sweep_points(const struct collection *c, const struct query_context *ctx,
                                   struct slice tenant, enum sweep_action action, uint64_t *points,
                                   struct errbuf *why)
{
    struct op op = { .kind = OP_DELETE };
    struct query_context all = *ctx;
    all.sees_hidden = true;
    struct query_context counting = all;
    struct query_written written;
    uint64_t count = 0;
    const uint64_t soon_ns = clock_mono_ns(ctx->clock) + ANSWER_WAIT_NS;
    counting.deadline_ns = soon_ns < ctx->deadline_ns ? soon_ns : ctx->deadline_ns;
    TRY(choose_points(c, tenant, ctx->arena, &op.filter, why));
    TRY(query_count(c, &counting, op.filter, &count, why));
    if (action == SWEEP_COUNT || count == 0) {
        *points += count;
        return SHOAL_OK;
    }
    TRY(choose_all_keys(c, ctx->arena, &c, why));
    TRY(query_write(c, &all, &op, SHARD_VISIBLE, &written, why));
    *points += written.changed;
    return SHOAL_OK;
}

/* A sleeping collection is counted where it is, and wakes only if it has points to delete. */
static enum shoal_err try_sweep(struct call *call, struct slice tenant, enum sweep_action action,
                                struct slice name, uint64_t *points, struct errbuf *why)
{
    SCOPED(collection_unref) struct collection *c = NULL;
    SCOPED(arena_release) struct arena scratch = arena_make(SCRATCH_BYTES_MAX);
    const struct query_context ctx = { .clock = call->ctx.clock,
                                       .deadline_ns = call->ctx.deadline_ns,
                                       .trace_id = call->ctx.trace_id,
                                       .arena = &scratch,
                                       .latest = true };
    TRY(gateway_wake(gateway_parts(call->gateway), name, GATEWAY_LATEST, ctx.deadline_ns, why));
    TRY(gateway_collection(call->gateway, name, &c, why));
    return sweep_points(c, &ctx, tenant, action, points, why);
}

enum shoal_err tenant_sweep_collection(struct call *call, struct slice tenant,
                                       enum sweep_action action, struct slice name,
                                       uint64_t *points, struct errbuf *why)
{
    TRY(gateway_await_copy(call->gateway, name, 0, why)); /* It may yet bring points. */
    const enum shoal_err rc = try_sweep(call, tenant, action, name, points, why);
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(call->gateway);
    const bool was_dropped = rc == SHOAL_ENOTFOUND && catalog_map_resolve(m, name) == NULL;
    return was_dropped ? SHOAL_OK : rc;
}

/* --- all collections -------------------------------------------------------------------------- */

/* The disks may have no room for all sleeping collections at once. */
static enum shoal_err put_back_to_sleep(struct call *call, const char *name)
{
    struct errbuf why = { 0 };
    struct backups *backups = call->service->config.backups;
    const enum shoal_err rc = backups == NULL ? SHOAL_EUNSUPPORTED
                                              : backups_put_to_sleep(backups, slice_from_str(name),
                                                                     call->ctx.deadline_ns, &why);
    return rc == SHOAL_OK
               ? rc
               : call_warn(call, "`%s` was woken, and stays awake: %s", name, err_why(&why, rc));
}

/* A collection that is at hand is visited again, since a JWT may have written to it. */
static bool may_skip(struct call *call, const struct tenant_tombstone *tombstone,
                     const struct catalog_collection *c)
{
    if (catalog_is_pending(c)) {
        return true;
    }
    const bool is_at_hand = !catalog_is_asleep(c) &&
                            gateway_check_zones(call->gateway, &c->zones, NULL) == SHOAL_OK;
    return !is_at_hand && tenant_tombstone_clears(tombstone, c);
}

static enum shoal_err sweep_in_zone(struct call *call, struct slice tenant,
                                    enum sweep_action action, const struct catalog_collection *c,
                                    uint64_t *points, struct errbuf *why)
{
    TRY(gateway_check_zones(call->gateway, &c->zones, why));
    return tenant_sweep_collection(call, tenant, action, slice_from_str(c->name), points, why);
}

enum shoal_err tenant_sweep(struct call *call, struct slice tenant, enum sweep_action action,
                            struct tenant_tombstone *tombstone, struct tenant_sweep *out)
{
    const struct catalog_map *m = call_map(call);
    TRY_ALLOC(m);
    struct slice *left = arena_array(call->arena, m->collections_len + 1, sizeof(*left));
    size_t left_len = 0;
    *out = (struct tenant_sweep){
        .list = arena_array(call->arena, m->collections_len + 1, sizeof(*out->list)),
    };
    TRY_ALLOC(left);
    TRY_ALLOC(out->list);
    for (size_t i = 0; i < m->collections_len; i++) {
        const struct catalog_collection *c = m->collections[i];
        const struct slice name = slice_from_str(c->name);
        struct errbuf why = { 0 };
        uint64_t points = 0;
        if (may_skip(call, tombstone, c)) {
            continue;
        }
        const enum shoal_err rc = sweep_in_zone(call, tenant, action, c, &points, &why);
        if (points > 0) {
            out->list[out->len++] = (struct swept_collection){ c->name, points };
            out->points += points;
        }
        if (rc != SHOAL_OK || (points > 0 && action == SWEEP_COUNT)) {
            left[left_len++] = name;
        }
        if (rc != SHOAL_OK && out->missed.count == 0) {
            (void)err_set(&out->trouble, rc, "%s", err_why(&why, rc));
        }
        if (rc != SHOAL_OK) {
            name_list_add(&out->missed, c->name);
        } else if (catalog_is_asleep(c)) {
            TRY(put_back_to_sleep(call, c->name));
        }
    }
    tombstone->is_swept = true;
    tombstone->left = left;
    tombstone->left_len = left_len;
    return SHOAL_OK;
}
