#include "server/background/health.h"

#include "base/patience.h"
#include "base/scope.h"
#include "server/auth/oidc.h"
#include "server/background/unfinished_copy.h"
#include "server/backup/backups_status.h"
#include "server/catalog/replica_placement.h"
#include "server/gateway/gateway_config.h"
#include "server/gateway/store_cache.h"
#include "server/module.h"
#include "server/node/node_health.h"
#include "server/service/operation_counters.h"

#include <stdio.h>

#define ROUND_MS 2000
#define ARENA_BYTES_MAX ((size_t)256 << 20)
#define OTHERS_NAMED 16
/* A failing embedder is called again after so long: for the status, and by the monitor. */
#define RETRY_ASKED_NS (5 * NS_PER_S)
#define RETRY_NS (60 * NS_PER_S)
/* A dependency's last failure is listed so long, unless a call succeeds. */
#define DEPENDENCY_FAILURE_NS (600 * NS_PER_S)
#define REFUSAL_NS (30 * NS_PER_S) /* A process that is refused asks again sooner. */

/* An empty cause clears the collection's problem. */
static void set(struct call *call, enum problem_kind kind, const char *collection,
                const char *cause)
{
    if (cause[0] == '\0') {
        problem_clear(call_directory(call), kind, collection, "");
    } else {
        problem_report(call_directory(call), kind, collection, "", "%s", cause);
    }
}

/* --- nodes and collections -------------------------------------------------------------------- */

/* Takes the view, and gives the list with what the nodes report of themselves. */
static enum shoal_err check_nodes(struct call *call, const struct catalog_map *m,
                                  struct cluster_view *v, struct problem_list *known)
{
    struct directory *d = call_directory(call);
    const uint64_t began_ns = clock_mono_ns(call->ctx.clock);
    cluster_view_take(v, call->gateway, m);
    node_check_disk(gateway_parts(call->gateway)->node);
    set(call, PROBLEM_CATALOG, "",
        directory_is_current(d) ? ""
                                : "the catalog has lost its majority, or is cut off from here");
    TRY(problems_list(d, call->arena, known));
    for (size_t i = 0; i < m->nodes_len; i++) {
        const struct catalog_node *n = &m->nodes[i];
        if (!v->answers[i]) {
            problem_report(d, PROBLEM_NODE_DOWN, "", n->name, "it does not answer at %s", n->url);
        } else if (v->is_full[i] && !problems_have(*known, PROBLEM_DISK_FULL, "", n->name)) {
            problem_report(d, PROBLEM_DISK_LOW, "", n->name, "it has no space for new shards");
        }
    }
    problems_sweep(d, PROBLEM_NODE_DOWN, began_ns);
    problems_sweep(d, PROBLEM_DISK_LOW, began_ns);
    return SHOAL_OK;
}

/* The shards of a collection that have one kind of problem. */
struct affected {
    char cause[256];
    size_t len;
};

/* The first shard is described, and the others are named. */
static void add_affected(struct affected *a, size_t shard, const char *cause)
{
    if (cause[0] == '\0') {
        return;
    }
    const size_t used = strlen(a->cause);
    if (a->len == 0) {
        (void)slice_put(a->cause, sizeof(a->cause), 0, slice_from_str(cause));
    } else if (a->len <= OTHERS_NAMED) {
        (void)snprintf(a->cause + used, sizeof(a->cause) - used, "%s %zu",
                       a->len == 1 ? "; other shards affected:" : ",", shard);
    } else if (a->len == OTHERS_NAMED + 1) {
        (void)slice_put(a->cause, sizeof(a->cause), used, SLICE_LIT(" and more"));
    }
    a->len++;
}

/* Sets the first text if the shard has no majority, and the second if it refuses writes. */
static void check_shard(const struct cluster_view *v, struct problem_list known,
                        const struct catalog_collection *c, size_t at, struct errbuf *no_majority,
                        struct errbuf *read_only)
{
    const struct catalog_shard *shard = &c->shards[at];
    struct catalog_health health;
    size_t voters = 0;
    size_t reachable = 0;
    size_t working = 0;
    size_t writable = 0;
    size_t syncing = 0;
    bool has_full = false;
    for (size_t i = 0; i < shard->replicas_len; i++) {
        const struct catalog_node *n = catalog_map_node(v->map, shard->replicas[i].node);
        const bool votes = !shard->replicas[i].comes && !shard->replicas[i].is_gone;
        const bool answers = votes && v->answers[n - v->map->nodes];
        const bool works = answers && !problems_have(known, PROBLEM_NO_LEADER, c->name, n->name);
        voters += votes;
        reachable += answers;
        working += works;
        /* Once most replicas are low on space, any of those may lead (node_health.c). */
        const bool is_full = works && problems_have(known, PROBLEM_DISK_FULL, "", n->name);
        writable += works && !is_full && !n->is_full;
        syncing += works && !problems_have(known, PROBLEM_DISK_FAILING, "", n->name);
        has_full = has_full || is_full;
    }
    catalog_shard_health(v->map, shard, &health);
    if (health.there == 0) {
        (void)err_set(no_majority, SHOAL_EUNAVAILABLE, "shard %zu has no copy but on lost nodes",
                      at);
    } else if (working * 2 <= voters) {
        (void)err_set(no_majority, SHOAL_EUNAVAILABLE,
                      "shard %zu has no majority: %zu of %zu copies can be reached%s", at,
                      reachable, voters,
                      reachable * 2 > voters ? ", but too few have a leader" : "");
    } else if (syncing * 2 <= voters) {
        (void)err_set(read_only, SHOAL_EUNAVAILABLE,
                      "shard %zu takes no writes: %zu of %zu replicas have a disk that works", at,
                      syncing, voters);
    } else if (has_full && writable * 2 <= voters) {
        (void)err_set(read_only, SHOAL_EFULL,
                      "shard %zu takes only deletes: %zu of %zu replicas have disk space", at,
                      writable, voters);
    } else if (voters == 1 && problems_have(known, PROBLEM_CATALOG, "", "")) {
        (void)err_set(read_only, SHOAL_EUNAVAILABLE,
                      "shard %zu has one replica, which takes no writes without the catalog", at);
    }
}

static void check_collection(struct call *call, const struct cluster_view *v,
                             struct problem_list known, const struct catalog_collection *c)
{
    struct backups *backups = call->service->config.backups;
    struct affected no_majority = { 0 };
    struct affected read_only = { 0 };
    for (size_t i = 0, len = catalog_serving_len(c); i < len; i++) {
        struct errbuf why_no_majority = { 0 };
        struct errbuf why_read_only = { 0 };
        check_shard(v, known, c, i, &why_no_majority, &why_read_only);
        add_affected(&no_majority, i, why_no_majority.text);
        add_affected(&read_only, i, why_read_only.text);
    }
    set(call, PROBLEM_NO_MAJORITY, c->name, no_majority.cause);
    set(call, PROBLEM_READ_ONLY, c->name, read_only.cause);
    set(call, PROBLEM_SNAPSHOT_LOST, c->name,
        catalog_is_asleep(c) && backups != NULL && backups_have_lost(backups, c)
            ? "its snapshot is lost or damaged; " BACKUP_LOST_ADVICE
            : "");
    if (catalog_is_asleep(c)) {
        set(call, PROBLEM_SHARD_FAILED, c->name, "");
        set(call, PROBLEM_SHARD_UNAVAILABLE, c->name, "");
        set(call, PROBLEM_SHARD_DEGRADED, c->name, "");
    }
    (void)unfinished_copy_check(call->service, c);
}

void health_note_shards(struct call *call, const char *collection, enum shoal_err rc,
                        const struct query_info *info, const struct errbuf *why)
{
    const bool is_red = rc != SHOAL_OK || info->sum.status == SHARD_RED;
    const char *cause = rc != SHOAL_OK ? err_why(why, rc) : info->sum.trouble;
    bool has_failed = rc != SHOAL_OK && !patience_helps((int)rc);
    for (size_t i = 0; rc == SHOAL_OK && i < info->coverage.asked; i++) {
        has_failed = has_failed || info->shards[i].info.status == SHARD_RED;
    }
    set(call, PROBLEM_SHARD_FAILED, collection, has_failed ? cause : "");
    set(call, PROBLEM_SHARD_UNAVAILABLE, collection, is_red && !has_failed ? cause : "");
    set(call, PROBLEM_SHARD_DEGRADED, collection, is_red ? "" : cause);
}

/* --- outside services ------------------------------------------------------------------------- */

static enum shoal_err check_backups(struct call *call)
{
    const uint64_t began_ns = clock_mono_ns(call->ctx.clock);
    struct backups *backups = call->service->config.backups;
    struct backup_status *list = NULL;
    size_t len = 0;
    if (backups != NULL && backups_status(backups, call->arena, &list, &len) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        const struct backup_status *s = &list[i];
        bool is_echo = false; /* Gateways that share a store tell the same of it. */
        for (size_t k = 0; k < i && s->store[0] == '\0'; k++) {
            is_echo = is_echo || strcmp(list[k].trouble, s->trouble) == 0;
        }
        if (s->state > BACKUPS_NONE && !is_echo) {
            problem_report(call_directory(call), PROBLEM_BACKUP, "",
                           s->store[0] != '\0' ? s->store : s->gateway, "%s", s->trouble);
        }
    }
    problems_sweep(call_directory(call), PROBLEM_BACKUP, began_ns);
    return SHOAL_OK;
}

static void check_issuer(struct call *call)
{
    struct directory *d = call_directory(call);
    const uint64_t began_ns = clock_mono_ns(call->ctx.clock);
    struct oidc_status issuer = { .state = OIDC_UP };
    if (call->service->config.keys.oidc != NULL) {
        oidc_get_status(call->service->config.keys.oidc, &issuer);
    }
    if (issuer.state != OIDC_UP) {
        problem_report(d, PROBLEM_ISSUER, "", issuer.url, "%s",
                       issuer.trouble[0] != '\0' ? issuer.trouble : "its keys are not fetched yet");
    }
    problems_sweep(d, PROBLEM_ISSUER, began_ns);
}

static void check_store_cache(struct call *call)
{
    const struct store_cache *cache = gateway_parts(call->gateway)->store_cache;
    const char *name = call->service->config.name;
    if (cache != NULL && store_cache_stats(cache).is_disk_failing) {
        problem_report(call_directory(call), PROBLEM_CACHE_DISK, "", name,
                       "%s cannot be written, so reads fetch their blocks again", cache->dir);
    } else {
        problem_clear(call_directory(call), PROBLEM_CACHE_DISK, "", name);
    }
}

/* --- all checks ------------------------------------------------------------------------------- */

static void expire(struct call *call, enum problem_kind kind, uint64_t age_ns)
{
    const uint64_t now_ns = clock_mono_ns(call->ctx.clock);
    problems_sweep(call_directory(call), kind, now_ns > age_ns ? now_ns - age_ns : 0);
}

/* Sleepers may be many. A lost one makes the backups fail, so a round of the monitor passes over
 * them while there is no problem. */
static enum shoal_err check_all(struct call *call, const struct catalog_map *m, bool is_round,
                                uint64_t retry_ns, struct cluster_view *v)
{
    struct problem_list known;
    size_t shortfalls = 0;
    char cause[64];
    TRY(check_nodes(call, m, v, &known));
    const bool skips_sleepers = is_round && known.len == 0;
    for (size_t i = 0; i < (skips_sleepers ? m->active_len : m->collections_len); i++) {
        const struct catalog_collection *c = m->collections[skips_sleepers ? m->active[i] : i];
        if (!catalog_is_pending(c)) {
            check_collection(call, v, known, c);
            shortfalls += cluster_view_count_shortfalls(v, c);
        }
    }
    (void)snprintf(cause, sizeof(cause), "%zu %s too few replicas", shortfalls,
                   shortfalls == 1 ? "shard has" : "shards have");
    set(call, PROBLEM_UNDER_REPLICATED, "", shortfalls > 0 ? cause : "");
    check_issuer(call);
    check_store_cache(call);
    expire(call, PROBLEM_PROVIDER_CALL, DEPENDENCY_FAILURE_NS);
    expire(call, PROBLEM_CONVERTER, DEPENDENCY_FAILURE_NS);
    expire(call, PROBLEM_EXTRACTOR, DEPENDENCY_FAILURE_NS);
    expire(call, PROBLEM_TOO_OLD, REFUSAL_NS);
    expire(call, PROBLEM_REQUESTS, OPERATION_FAILURE_NS);
    TRY(MODULE_HOOK(check_health, call, m, retry_ns));
    return check_backups(call);
}

enum shoal_err health_survey(struct call *call, bool retries, struct cluster_view *view,
                             struct problem_list *out)
{
    const struct catalog_map *m = call_map(call);
    return m != NULL && check_all(call, m, false, retries ? RETRY_ASKED_NS : 0, view) == SHOAL_OK
               ? problems_list(call_directory(call), call->arena, out)
               : SHOAL_ENOMEM;
}

static enum shoal_err monitor(void *arg, struct errbuf *why)
{
    struct service *s = arg;
    SCOPED(arena_release) struct arena arena = arena_make(ARENA_BYTES_MAX);
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(s->config.gateway);
    struct call call;
    struct cluster_view view;
    (void)why;
    service_begin(s, &call, NULL, &arena, UINT64_MAX);
    TRY(check_all(&call, m, true, RETRY_NS, &view));
    for (size_t i = 0; i < m->active_len; i++) {
        const struct catalog_collection *c = m->collections[m->active[i]];
        if (!catalog_is_pending(c) && unfinished_copy_check(s, c)) {
            unfinished_copy_collect(s, c);
        }
    }
    return SHOAL_OK;
}

enum shoal_err health_start(struct service *s, struct errbuf *why)
{
    s->monitor = (struct job){ .name = "health",
                               .run = monitor,
                               .arg = s,
                               .every_ms = ROUND_MS,
                               .group = directory_jobs(gateway_parts(s->config.gateway)->directory),
                               .failure = "the list of problems is not brought up to date" };
    return job_start(&s->monitor, why);
}

void health_stop(struct service *s)
{
    if (s != NULL) {
        job_stop(&s->monitor);
    }
}

/* --- what derives from the list --------------------------------------------------------------- */

static const struct problem *first_error(struct problem_list problems)
{
    for (size_t i = 0; i < problems.len; i++) {
        if (problem_classes[problems.items[i].kind].is_error) {
            return &problems.items[i];
        }
    }
    return NULL;
}

enum shard_status health_colour(struct problem_list problems)
{
    if (problems.len == 0) {
        return SHARD_GREEN;
    }
    return first_error(problems) != NULL ? SHARD_RED : SHARD_YELLOW;
}

void health_apply(struct problem_list all, const char *collection, struct shard_info *sum)
{
    const struct problem_list own = problems_of(all, collection);
    const struct problem *error = first_error(own);
    const enum shard_status colour = health_colour(own);
    sum->status = colour > sum->status ? colour : sum->status;
    if (error != NULL) {
        (void)snprintf(sum->trouble, sizeof(sum->trouble), "%s", error->cause);
    }
}

enum shoal_err health_collection_info(struct call *call, bool is_confined, uint64_t deadline_ns,
                                      struct query_info *out)
{
    struct problem_list all;
    struct cluster_view view;
    enum shoal_err rc = gateway_collection_info(call->gateway, call->names[0], deadline_ns,
                                                call->arena, out, &call->why);
    const struct catalog_map *m = call_map(call);
    const struct catalog_collection *c = m == NULL ? NULL : catalog_map_resolve(m, call->names[0]);
    if (rc != SHOAL_OK || c == NULL) {
        return m == NULL ? SHOAL_ENOMEM : rc;
    }
    health_note_shards(call, c->name, rc, out, NULL);
    (void)unfinished_copy_check(call->service, c);
    rc = problems_list(call_directory(call), call->arena, &all);
    /* Clients poll this, so a healthy collection relies on the monitor's last round. */
    if (rc == SHOAL_OK && problems_of(all, c->name).len > 0) {
        rc = health_survey(call, false, &view, &all);
    }
    if (rc == SHOAL_OK && (!is_confined || first_error(problems_of(all, c->name)) != NULL)) {
        health_apply(all, c->name, &out->sum);
    }
    return rc;
}

enum shoal_err health_observe(struct call *call)
{
    struct cluster_view view;
    struct problem_list all;
    size_t counts[PROBLEM_KINDS_LEN] = { 0 };
    if (health_survey(call, false, &view, &all) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    cluster_view_observe(&view, call->gateway);
    store_cache_observe(gateway_parts(call->gateway)->store_cache, gateway_metrics(call->gateway));
    for (size_t i = 0; i < all.len; i++) {
        counts[all.items[i].kind]++;
    }
    for (size_t i = 0; i < PROBLEM_KINDS_LEN; i++) {
        const struct metric_label labels[] = { { "kind", problem_classes[i].name },
                                               { "severity",
                                                 problem_severity(&problem_classes[i]) } };
        const struct metric_desc desc = { "shoal_problems", "Current problems of the cluster.",
                                          labels, 2 };
        struct metric_gauge *gauge = NULL;
        (void)metrics_gauge(gateway_metrics(call->gateway), &desc, &gauge); /* NULL is ignored. */
        metric_set(gauge, (double)counts[i]);
    }
    return SHOAL_OK;
}
