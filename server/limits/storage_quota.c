#include "server/limits/storage_quota.h"

#include "base/array.h"
#include "base/err_cause.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/order.h"
#include "server/catalog/catalog_tenants.h"
#include "server/gateway/gateway_config.h"
#include "server/limits/storage_survey.h"

#include <inttypes.h>

/* Beyond so many tenants, those without a write under way are forgotten. */
#define USES_MAX 100000
#define FRESH_NS NS_PER_S
/* A measurement is fresh for so many times as long as it took. */
#define FRESH_FACTOR 20
/* A tenant whose writes are refused takes at most this part of the job's time. */
#define REST_FACTOR 5
#define WAIT_NS (5 * NS_PER_S)
/* A write that the last measurement allows waits only so long for the next. */
#define SHORT_WAIT_NS (200 * NS_PER_MS)

struct collection_use {
    uint64_t name_hash, bytes;
};

struct storage_use {
    /* The mutex guards these. */
    uint64_t measured;
    uint64_t added;             /* by writes that have ended since the measurement began */
    uint64_t pending;           /* by those under way */
    uint64_t begun_ns, took_ns; /* of the last measurement; 0: there was none */
    uint64_t first_wanted_ns, last_wanted_ns; /* when the next was asked for; 0: it was not */
    size_t holders;
    /* The job alone uses these. */
    struct collection_use *collections;
    size_t collections_len;
    char tenant[];
};

struct storage_quotas {
    struct gateway *gateway;
    const struct clock *clock;
    struct job job;
    struct mutex mutex;
    struct cond measured;
    bool is_started;
    struct storage_use **uses; /* sorted by tenant */
    size_t uses_len, uses_cap;
};

/* --- the list --------------------------------------------------------------------------------- */

static void use_free(struct storage_use *u)
{
    mem_free(u->collections);
    mem_free(u);
}

static void forget_idle(struct storage_quotas *q)
{
    size_t kept = 0;
    for (size_t i = 0; i < q->uses_len; i++) {
        if (q->uses[i]->holders > 0 || q->uses[i]->first_wanted_ns != 0) {
            q->uses[kept++] = q->uses[i];
        } else {
            use_free(q->uses[i]);
        }
    }
    q->uses_len = kept;
}

/* The mutex is held. The caller becomes a holder. */
static enum shoal_err hold_use(struct storage_quotas *q, struct slice tenant,
                               struct storage_hold *hold, struct errbuf *why)
{
    size_t at = 0;
    if (!q->is_started) {
        TRY(job_start(&q->job, why));
        q->is_started = true;
    }
    if (q->uses_len >= USES_MAX) {
        forget_idle(q);
    }
    LOWER_BOUND(at, q->uses_len, slice_compare(tenant, slice_from_str(q->uses[at]->tenant)) > 0);
    if (at == q->uses_len || !slice_is(tenant, q->uses[at]->tenant)) {
        struct storage_use *u = mem_calloc(1, sizeof(*u) + tenant.len + 1);
        TRY_ALLOC(u);
        memcpy(u->tenant, tenant.data, tenant.len);
        if (ARRAY_INSERT(NULL, q->uses, q->uses_len, &q->uses_cap, at, u) != SHOAL_OK) {
            use_free(u);
            return SHOAL_ENOMEM;
        }
    }
    q->uses[at]->holders++;
    hold->quotas = q;
    hold->uses[hold->len++] = q->uses[at];
    return SHOAL_OK;
}

void storage_hold_release(struct storage_hold *hold)
{
    if (hold->len == 0) {
        return;
    }
    SCOPED_LOCK(&hold->quotas->mutex);
    for (; hold->len > 0; hold->len--) {
        struct storage_use *u = hold->uses[hold->len - 1];
        u->pending -= hold->bytes;
        u->added += hold->is_written ? hold->bytes : 0;
        u->holders--;
    }
}

/* --- measuring -------------------------------------------------------------------------------- */

static uint64_t last_bytes(const struct storage_use *u, uint64_t name_hash)
{
    for (size_t i = 0; i < u->collections_len; i++) {
        if (u->collections[i].name_hash == name_hash) {
            return u->collections[i].bytes;
        }
    }
    return 0;
}

static size_t list_family(const struct catalog_map *m, const char *tenant, struct scalar *out)
{
    size_t len = 0;
    out[len++] = (struct scalar){ .kind = SCALAR_TEXT, .text = slice_from_str(tenant) };
    for (size_t i = 0; i < m->tenants_len; i++) {
        if (strcmp(m->tenants[i]->parent, tenant) == 0) {
            out[len++] = (struct scalar){ .kind = SCALAR_TEXT,
                                          .text = slice_from_str(m->tenants[i]->name) };
        }
    }
    return len;
}

/* Returns whether the collection has answered. One that is not at hand is no failure. */
static bool survey(struct storage_quotas *q, const struct catalog_collection *c,
                   const struct scalar *family, size_t len, uint64_t *bytes, struct errbuf *failure)
{
    struct errbuf why = { 0 };
    if (catalog_is_pending(c) || catalog_is_asleep(c) ||
        gateway_check_zones(q->gateway, &c->zones, NULL) != SHOAL_OK) {
        return false;
    }
    const enum shoal_err rc = storage_survey(q->gateway, &q->job, c->name, family, len, bytes,
                                             &why);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        (void)err_set(failure, rc, "`%s`: %s", c->name, err_why(&why, rc));
    }
    return rc == SHOAL_OK;
}

/* Renews the figure of each collection that answers, and returns the last failure. */
static enum shoal_err measure(struct storage_quotas *q, struct storage_use *u, struct errbuf *why)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(q->gateway);
    SCOPED(mem_free) struct scalar *family = mem_array(m->tenants_len + 1, sizeof(*family));
    SCOPED(mem_free) struct collection_use *found = NULL;
    size_t len = 0;
    size_t cap = 0;
    struct errbuf failure = { 0 };
    TRY_ALLOC(family);
    const size_t family_len = list_family(m, u->tenant, family);
    for (size_t i = 0; i < m->collections_len; i++) {
        const struct catalog_collection *c = m->collections[i];
        struct collection_use use = { hash64(c->name, strlen(c->name)), 0 };
        if (!survey(q, c, family, family_len, &use.bytes, &failure)) {
            use.bytes = last_bytes(u, use.name_hash);
        }
        TRY(use.bytes > 0 ? ARRAY_PUSH(NULL, found, len, &cap, use) : SHOAL_OK);
    }
    mem_free(u->collections);
    u->collections = TAKE(found);
    u->collections_len = len;
    return failure.code == SHOAL_OK ? SHOAL_OK : err_repeat(why, failure.code, &failure);
}

static uint64_t due_ns(const struct storage_use *u)
{
    const uint64_t rested_ns = u->begun_ns + (REST_FACTOR * u->took_ns);
    return rested_ns > u->first_wanted_ns ? rested_ns : u->first_wanted_ns;
}

/* Returns the use that is due first, or NULL and wakes the job when one will be. */
static struct storage_use *take_due(struct storage_quotas *q, uint64_t now_ns, uint64_t *added)
{
    SCOPED_LOCK(&q->mutex);
    struct storage_use *next = NULL;
    for (size_t i = 0; i < q->uses_len; i++) {
        if (q->uses[i]->first_wanted_ns != 0 &&
            (next == NULL || due_ns(q->uses[i]) < due_ns(next))) {
            next = q->uses[i];
        }
    }
    if (next == NULL) {
        return NULL;
    }
    job_wake_at(&q->job, q->clock, due_ns(next));
    *added = next->added;
    return due_ns(next) <= now_ns ? next : NULL;
}

/* A write that has ended during the measurement counts twice until the next one. */
static enum shoal_err measure_next(void *arg, struct errbuf *why)
{
    struct storage_quotas *q = arg;
    const uint64_t begun_ns = clock_mono_ns(q->clock);
    uint64_t added = 0;
    struct storage_use *u = take_due(q, begun_ns, &added);
    if (u == NULL) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = measure(q, u, why);
    SCOPED_LOCK(&q->mutex);
    u->measured = 0;
    for (size_t i = 0; i < u->collections_len; i++) {
        u->measured += u->collections[i].bytes;
    }
    u->added -= rc == SHOAL_OK ? added : 0;
    u->begun_ns = begun_ns;
    u->took_ns = clock_mono_ns(q->clock) - begun_ns;
    u->first_wanted_ns = u->last_wanted_ns > begun_ns ? u->last_wanted_ns : 0;
    cond_broadcast(&q->measured);
    return rc;
}

/* Waits for a measurement that begins now or later. One that is overdue holds nobody up. */
static void await_measurement(struct storage_quotas *q, struct storage_use *u, uint64_t wait_ns,
                              uint64_t deadline_ns)
{
    const uint64_t now_ns = clock_mono_ns(q->clock);
    u->first_wanted_ns = u->first_wanted_ns != 0 ? u->first_wanted_ns : now_ns;
    u->last_wanted_ns = now_ns;
    job_wake(&q->job);
    const uint64_t until_ns = u->first_wanted_ns + wait_ns;
    while (u->begun_ns < now_ns &&
           clock_wait_until(q->clock, &q->measured, &q->mutex,
                            until_ns < deadline_ns ? until_ns : deadline_ns)) {
    }
}

/* --- rules ------------------------------------------------------------------------------------ */

static bool has_quota(const struct limit_rules *rules)
{
    return limit_rules_count(rules, LIMIT_STORED_BYTES);
}

/* Lists those of the tenant and its parent that have a quota. Their rules live as long as `m`. */
static size_t list_levels(struct storage_quotas *q, const struct catalog_map *m,
                          struct slice tenant, struct limit_level out[2])
{
    const struct limiter *limiter = gateway_limiter(q->gateway);
    if (limiter == NULL || tenant.len == 0 || tenant.len > TENANT_NAME_MAX) {
        return 0;
    }
    const struct catalog_tenant *t = catalog_tenants_find(m, tenant);
    const struct catalog_tenant *parent = t == NULL
                                              ? NULL
                                              : catalog_tenants_find(m, slice_from_str(t->parent));
    const struct limit_rules *own = t != NULL && t->rules != NULL ? t->rules
                                                                  : limiter_rules(limiter);
    size_t len = 0;
    if (has_quota(own)) {
        out[len++] = (struct limit_level){ LIMIT_TENANT, tenant, own };
    }
    if (parent != NULL && has_quota(parent->rules)) {
        out[len++] = (struct limit_level){ LIMIT_ORGANISATION, slice_from_str(parent->name),
                                           parent->rules };
    }
    return len;
}

bool storage_quotas_bind(struct storage_quotas *q, struct slice tenant)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(q->gateway);
    struct limit_level levels[2];
    return list_levels(q, m, tenant, levels) > 0;
}

static uint64_t used_bytes(const struct storage_use *u)
{
    return u->measured + u->added + u->pending;
}

/* What a request was excused does not stop its further writes. */
static uint64_t judged_bytes(const struct storage_use *u, uint64_t bytes, uint64_t excused)
{
    const uint64_t used = used_bytes(u);
    return (used > excused ? used - excused : 0) + bytes;
}

/* Returns the rule that so many bytes exceed, or NULL. An enforced one comes first. */
static const struct limit_rule *find_exceeded(const struct limit_rules *rules, uint64_t bytes)
{
    const struct limit_rule *found = NULL;
    for (const struct limit_rule *r = rules->rules; r < rules->rules + rules->len; r++) {
        if (r->unit == LIMIT_STORED_BYTES && bytes > r->quota && (found == NULL || !r->dry_run)) {
            found = r;
        }
    }
    return found;
}

static void refresh(struct storage_quotas *q, struct storage_use *u,
                    const struct limit_rules *rules, uint64_t bytes, uint64_t excused,
                    uint64_t deadline_ns)
{
    const struct limit_rule *exceeded = find_exceeded(rules, judged_bytes(u, bytes, excused));
    const uint64_t age_ns = clock_mono_ns(q->clock) - u->begun_ns;
    if (u->begun_ns == 0 || (exceeded != NULL && !exceeded->dry_run)) {
        await_measurement(q, u, WAIT_NS, deadline_ns);
    } else if (age_ns > FRESH_NS && age_ns > FRESH_FACTOR * u->took_ns) {
        await_measurement(q, u, SHORT_WAIT_NS, deadline_ns);
    }
}

static enum shoal_err judge(struct storage_quotas *q, const struct storage_use *u,
                            struct limit_level level, uint64_t bytes, uint64_t excused,
                            struct errbuf *why)
{
    const struct limit_rule *rule = find_exceeded(level.rules, judged_bytes(u, bytes, excused));
    if (rule == NULL) {
        return SHOAL_OK;
    }
    const struct tenant_text account = tenant_account(level.name);
    level.name = slice_from_str(account.text);
    limiter_count_refusal(gateway_limiter(q->gateway), &level, rule);
    return rule->dry_run ? SHOAL_OK
                         : err_set(why, SHOAL_ELIMITED,
                                   "the limit \"%s\" of the %s allows %" PRIu64
                                   " stored_bytes; it has %" PRIu64 ", and this write has %" PRIu64
                                   ". Delete data first",
                                   rule->name, limit_kind_name(level.kind), rule->quota,
                                   used_bytes(u), bytes);
}

enum shoal_err storage_quotas_admit(struct storage_quotas *q, struct slice tenant, uint64_t bytes,
                                    uint64_t deadline_ns, struct storage_hold *out,
                                    struct errbuf *why)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(q->gateway);
    struct limit_level levels[2];
    const size_t len = bytes > 0 ? list_levels(q, m, tenant, levels) : 0;
    if (len == 0) {
        return SHOAL_OK;
    }
    SCOPED_LOCK(&q->mutex);
    for (size_t i = 0; i < len; i++) {
        TRY(hold_use(q, levels[i].name, out, why));
    }
    for (size_t i = 0; i < len && !out->may_exceed; i++) {
        refresh(q, out->uses[i], levels[i].rules, bytes, out->excused, deadline_ns);
    }
    for (size_t i = 0; i < len && !out->may_exceed; i++) {
        TRY(judge(q, out->uses[i], levels[i], bytes, out->excused, why));
    }
    for (size_t i = 0; i < len; i++) {
        out->uses[i]->pending += bytes;
    }
    out->bytes = bytes;
    return SHOAL_OK;
}

static void add_uses(const struct limit_level *level, uint64_t bytes, struct limit_uses *uses)
{
    const struct tenant_text account = tenant_account(level->name);
    for (size_t i = 0; i < level->rules->len; i++) {
        const struct limit_rule *rule = &level->rules->rules[i];
        const struct limit_use use = { .kind = level->kind,
                                       .rule = *rule,
                                       .remaining = bytes < rule->quota ? rule->quota - bytes : 0,
                                       .reset_after_ms = LIMIT_NEVER };
        if (rule->unit == LIMIT_STORED_BYTES) {
            limit_uses_add(uses, slice_from_str(account.text), &use);
        }
    }
}

enum shoal_err storage_quotas_list(struct storage_quotas *q, struct slice tenant,
                                   uint64_t deadline_ns, struct limit_uses *uses,
                                   struct errbuf *why)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(q->gateway);
    SCOPED(storage_hold_release) struct storage_hold hold = { .len = 0 };
    struct limit_level levels[2];
    const size_t len = list_levels(q, m, tenant, levels);
    SCOPED_LOCK(&q->mutex);
    for (size_t i = 0; i < len; i++) {
        TRY(hold_use(q, levels[i].name, &hold, why));
        await_measurement(q, hold.uses[i], WAIT_NS, deadline_ns);
        add_uses(&levels[i], used_bytes(hold.uses[i]), uses);
    }
    limit_uses_sort(uses);
    return SHOAL_OK;
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err storage_quotas_new(struct gateway *g, struct storage_quotas **out)
{
    struct storage_quotas *q = *out = mem_calloc(1, sizeof(*q));
    TRY_ALLOC(q);
    q->gateway = g;
    q->clock = gateway_clock(g);
    q->job = (struct job){ .name = "stored-bytes",
                           .run = measure_next,
                           .arg = q,
                           .first_ms = JOB_WHEN_WOKEN,
                           .group = directory_jobs(gateway_parts(g)->directory),
                           .failure = "the stored bytes of a tenant are not measured" };
    mutex_init(&q->mutex);
    cond_init(&q->measured);
    return SHOAL_OK;
}

void storage_quotas_free(struct storage_quotas *q)
{
    if (q == NULL) {
        return;
    }
    job_stop(&q->job);
    for (size_t i = 0; i < q->uses_len; i++) {
        use_free(q->uses[i]);
    }
    mem_free(q->uses);
    cond_release(&q->measured);
    mutex_release(&q->mutex);
    mem_free(q);
}
