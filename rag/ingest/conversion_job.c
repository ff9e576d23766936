#include "rag/ingest/conversion_job.h"

#include "base/json/json_members.h"
#include "base/log.h"
#include "query/own.h"
#include "rag/backlog.h"
#include "rag/ingest/backfill_pass.h"
#include "rag/ingest/converter.h"
#include "rag/ingest/pending_conversion.h"
#include "rag/parts.h"
#include "rag/payload_index.h"
#include "server/auth/auth_method.h"
#include "server/auth/ticket.h"
#include "server/service/service.h"
#include "shard/filter/filter_term.h"

#define ARENA_BYTES_MAX (512U << 20)
/* The longest `timeout` of a converter fits, beside the wait for a turn and the embedding. */
#define TRY_NS (NS_PER_S * 3 * 3600)
#define TURN_FILES 8
#define LOCK_WAIT_NS (2 * NS_PER_S)
#define PAUSE_MAX_NS (3600 * NS_PER_S)

/* The files of one payer and owner in a collection that are due. */
struct conversion_turn {
    struct conversion_job *job;
    const char *collection;
    struct slice key, ticket;
    const struct filter *due;
};

struct conversion_call {
    struct call base;
    const struct conversion_turn *turn;
    struct caller payer;
    struct caller_grant grant;
    struct zone_set zones;
    bool has_tried;
};

static struct gateway *gateway_of(const struct conversion_job *j)
{
    return j->service->config.gateway;
}

static uint64_t now_ns(const struct conversion_job *j)
{
    return clock_mono_ns(gateway_clock(gateway_of(j)));
}

static bool is_stopping(const struct conversion_job *j)
{
    return job_is_cancelled(&j->job) || rag_parts(gateway_of(j))->converters->is_stopping;
}

/* --- one file --------------------------------------------------------------------------------- */

/* A backend may pay for a tenant's documents, and then the zones of both hold. */
static enum shoal_err add_owners_zones(struct conversion_call *call, const struct catalog_map *m)
{
    const struct auth_request request = { .map = m, .arena = call->base.arena };
    SCOPED(json_free) struct json_doc *members = NULL;
    struct caller owner = { .kind = CALLER_TENANT };
    bool ok = true;
    TRY(json_parse(call->grant.own, &members, &call->base.why));
    caller_set_tenant(&owner, &request, json_string_or(json_root(members), TENANT_MEMBER, ""), &ok);
    call->zones = zone_set_intersect(call->payer.zones, owner.zones);
    call->payer.zones = call->zones.is_limited ? &call->zones : NULL;
    return ok ? SHOAL_OK : SHOAL_ENOMEM;
}

/* The payer gets the owner's points, whoever their readers are, as with a key that manages. */
static enum shoal_err admit(struct conversion_call *call)
{
    const struct conversion_turn *t = call->turn;
    const struct catalog_map *m = call_map(&call->base);
    struct caller *payer = &call->payer;
    TRY_ALLOC(m);
    call->grant =
        (struct caller_grant){ .pattern = t->collection, .is_name = true, .right = ACCESS_MANAGE };
    TRY(ticket_read(t->key, t->ticket, m, call->base.arena, payer, &call->grant.own,
                    &call->base.why));
    TRY(call->grant.own.len > 0 ? add_owners_zones(call, m) : SHOAL_OK);
    (void)slice_put(payer->name, sizeof(payer->name), 0,
                    payer->account.len > 0 ? payer->account : SLICE_LIT("operator"));
    payer->kind = CALLER_TENANT;
    payer->has_tenant_key = true;
    payer->grants = &call->grant;
    payer->grants_len = 1;
    if (catalog_tenants_find(m, payer->tenant) == NULL) {
        payer->owners_len = 0; /* A retry adds no document that an erasure could have missed. */
    }
    return service_admit_as(&call->base, payer);
}

/* Under each shard key a document has a head of its own. */
static enum shoal_err retry_first(struct call *base)
{
    struct conversion_call *call = (struct conversion_call *)base;
    struct collection *c = NULL;
    struct shard_scroll scroll = { .limit = 1, .what.with_payload = true };
    struct query_records found = { .len = 0 };
    struct strict_request r = { .ctx = &base->ctx, .why = &base->why };
    uint8_t op_id[OP_ID_LEN];
    TRY(call_collection(base, &c));
    TRY(filter_build(
        WHERE_ALL(WHERE_IS(PENDING_CONVERSION_TICKET, call->turn->ticket), WHERE(call->turn->due)),
        base->arena, &scroll.filter));
    for (size_t group = 0; group < c->groups_len && found.len == 0; group++) {
        r.collection = c;
        if (c->wants_key) {
            const struct slice key = collection_group_key(c, group);
            const struct collection_keys keys = { .list = &key, .len = 1 };
            TRY(collection_choose(c, &keys, base->arena, &r.collection, r.why));
        }
        TRY(query_scroll(r.collection, r.ctx, &scroll, &found, r.why));
    }
    call_write_id(base, op_id);
    TRY(found.len == 0 ? SHOAL_OK
                       : pending_conversion_retry(base->gateway, r, found.records, op_id));
    call->has_tried = found.len > 0;
    return SHOAL_OK;
}

/* Returns whether a file was converted or postponed. */
static bool retry_next(const struct conversion_turn *t)
{
    SCOPED(arena_release) struct arena arena = arena_make(ARENA_BYTES_MAX);
    struct conversion_call call = { .turn = t };
    service_begin(t->job->service, &call.base, operation_named("put_documents"), &arena,
                  now_ns(t->job) + TRY_NS);
    call.base.names[0] = slice_from_str(t->collection);
    call.base.peer = "retry";
    call.base.deadline_is_given = true;
    call.base.options.latest = true;
    const enum shoal_err admitted = admit(&call);
    const enum shoal_err rc = admitted == SHOAL_OK ? service_run(&call.base, retry_first)
                                                   : admitted;
    if (rc != SHOAL_OK && rc != SHOAL_ECANCELED) {
        log_info("pending conversions were not tried", LOG_STR("collection", t->collection),
                 LOG_ERR(rc, &call.base.why));
    }
    service_finish(&call.base, service_status(rc));
    return call.has_tried;
}

/* --- rounds ----------------------------------------------------------------------------------- */

/* Shards tell their indexes without being opened, so only a collection with such files is read. */
static enum shoal_err find_tickets(struct conversion_turn *t, struct arena *arena,
                                   struct query_facets *out, struct errbuf *why)
{
    struct gateway *g = gateway_of(t->job);
    const struct query_context ctx = backfill_context(g, arena);
    SCOPED(collection_unref) struct collection *c = NULL;
    struct query_info info;
    TRY(backlog_key(g, t->collection, arena, &t->key, why));
    if (t->key.len == 0) {
        return SHOAL_OK;
    }
    TRY(gateway_collection_if_awake(g, slice_from_str(t->collection), &c, why));
    TRY(query_info(c, &ctx, &info, why));
    const struct shard_field *index = payload_index_find(&info, PENDING_CONVERSION_TICKET);
    if (index == NULL || index->points == 0) {
        return SHOAL_OK;
    }
    TRY(pending_conversions_filter(g, t->job->started_ms, arena, &t->due));
    const struct query_facet facet = { SLICE_LIT(PENDING_CONVERSION_TICKET), OP_POINTS_MAX,
                                       t->due };
    return query_facet(c, &ctx, &facet, out, why);
}

/* Gives each ticket one turn. SHOAL_EEXISTS: another gateway is at work. */
static enum shoal_err retry_collection(struct conversion_job *j, const char *name, size_t *tried,
                                       struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(ARENA_BYTES_MAX);
    struct conversion_turn t = { .job = j, .collection = name };
    struct query_facets tickets = { .len = 0 };
    TRY(find_tickets(&t, &arena, &tickets, why));
    for (size_t k = 0; k < tickets.len; k++) {
        const struct query_facet_hit *h = &tickets.hits[k];
        TRY(cluster_lock_try(&j->lock, now_ns(j) + LOCK_WAIT_NS, why));
        t.ticket = h->value.kind == SCALAR_TEXT ? h->value.text : SLICE_LIT("");
        for (size_t i = 0; i < h->count && i < TURN_FILES && !is_stopping(j) && retry_next(&t);
             i++) {
            ++*tried;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err run(void *arg, struct errbuf *why)
{
    struct conversion_job *j = arg;
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(gateway_of(j));
    size_t tried = 0;
    (void)why;
    for (size_t i = 0; i < m->active_len && !is_stopping(j); i++) {
        const struct catalog_collection *c = m->collections[m->active[i]];
        struct errbuf trouble = { 0 };
        const enum shoal_err rc = catalog_is_pending(c)
                                      ? SHOAL_OK
                                      : retry_collection(j, c->name, &tried, &trouble);
        if (rc != SHOAL_OK) { /* A shard that cannot be read is a problem of its own. */
            log_debug("pending conversions were not read", LOG_STR("collection", c->name),
                      LOG_ERR(rc, &trouble));
        }
    }
    cluster_lock_release(&j->lock);
    if (tried > 0) {
        j->active_ns = now_ns(j);
        job_wake(&j->job);
        return SHOAL_OK;
    }
    const uint64_t active_ns = j->active_ns;
    const uint64_t pause_ns = NS_PER_S + (now_ns(j) - active_ns);
    job_wake_in(&j->job, (pause_ns < PAUSE_MAX_NS ? pause_ns : PAUSE_MAX_NS) / NS_PER_MS);
    return SHOAL_OK;
}

enum shoal_err conversion_job_start(struct conversion_job *j, struct service *service,
                                    struct errbuf *why)
{
    struct gateway *g = service->config.gateway;
    j->service = service;
    j->started_ms = clock_wall_ns(gateway_clock(g)) / NS_PER_MS;
    j->active_ns = now_ns(j);
    cluster_lock_init(&j->lock, gateway_parts(g)->directory, "conversions");
    j->job = (struct job){ .name = "conversions",
                           .run = run,
                           .arg = j,
                           .group = directory_jobs(gateway_parts(g)->directory),
                           .follows_catalog = true };
    return job_start(&j->job, why);
}

void conversion_job_stop(struct conversion_job *j)
{
    job_stop(&j->job);
}
