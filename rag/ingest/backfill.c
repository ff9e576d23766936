#include "rag/ingest/backfill.h"

#include "base/hash.h"
#include "base/log.h"
#include "rag/ingest/backfill_pass.h"
#include "rag/payload_index.h"
#include "rag/source/source_settings.h"
#include "server/gateway/gateway_config.h"
#include "shard/filter/filter.h"

#define ROUND_ARENA_MAX (256U << 20)
/* A round that gets on ends after this time, so that new passes join. */
#define ROUND_NS (10 * NS_PER_S)
/* A round that has written nothing is followed by a pause of so many times its length. */
#define IDLE_FACTOR 20
#define IDLE_MAX_NS (60 * NS_PER_S)
/* While requests come, a step is followed by a pause of up to so many times its length. They have
 * ended when none was under way for QUIET_NS. */
#define YIELD_FACTOR 3
#define YIELD_MAX_NS (5 * NS_PER_S)
#define QUIET_NS (NS_PER_S / 5)
/* For this time after a request, a local model gets short pages. A question waits for one. */
#define ALERT_NS (30 * NS_PER_S)
#define ALERT_STEP_NS (NS_PER_S / 5)
#define STEP_NS NS_PER_S
#define LOCK_WAIT_NS (2 * NS_PER_S)
#define FIRST_PAGE_LEN 8
#define BATCH_LEN 32 /* texts of a request to a provider, by default */

struct backfill_round {
    struct backfill *backfill;
    struct gateway *gateway;
    const struct catalog_map *map; /* NULL in the round of a question */
    struct arena arena;
    struct backfill_pass *passes;
    size_t open;   /* passes that are not done */
    bool has_keys; /* Some collection may get a backlog through another gateway. */
};

static uint64_t now_ns(const struct backfill *f)
{
    return clock_mono_ns(gateway_clock(f->gateway));
}

static bool is_stopping(const struct backfill *f)
{
    return atomic_load(gateway_parts(f->gateway)->stopping);
}

/* --- finding work ----------------------------------------------------------------------------- */

static enum shoal_err add_pass(struct backfill_round *r, const char *collection,
                               struct slice ticket, const struct filter *only)
{
    struct backfill_pass *p = arena_alloc(&r->arena, sizeof(*p));
    if (p == NULL) {
        return SHOAL_ENOMEM;
    }
    *p = (struct backfill_pass){ .gateway = r->gateway,
                                 .collection = collection,
                                 .ticket = ticket,
                                 .only = only,
                                 .next = r->passes };
    r->passes = p;
    r->open++;
    return SHOAL_OK;
}

/* Adds a pass for each ticket. Shards tell their indexes without being opened or kept awake. */
static enum shoal_err add_tickets(struct backfill_round *r, const char *name,
                                  const struct filter *only, struct errbuf *why)
{
    const struct query_context ctx = backfill_context(r->gateway, &r->arena);
    const struct filter *parts[2] = { only, NULL };
    struct query_facet facet = { SLICE_LIT(BACKLOG_MEMBER), OP_POINTS_MAX, NULL };
    if (backlog_filter(&r->arena, &parts[1]) != SHOAL_OK ||
        filter_all(parts, 2, &r->arena, &facet.filter) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    struct query_facets tickets = { .len = 0 };
    SCOPED(collection_unref) struct collection *c = NULL;
    struct query_info info;
    TRY(gateway_collection_if_awake(r->gateway, slice_from_str(name), &c, why));
    TRY(query_info(c, &ctx, &info, why));
    const struct shard_field *index = payload_index_find(&info, BACKLOG_MEMBER);
    if (index == NULL) {
        TRY(payload_index_ensure(r->gateway, c, &ctx, BACKLOG_MEMBER, why)); /* It was deleted. */
    } else if (index->points > 0) {
        TRY(query_facet(c, &ctx, &facet, &tickets, why));
    }
    for (size_t i = 0; i < tickets.len; i++) {
        const struct scalar *ticket = &tickets.hits[i].value;
        if (ticket->kind == SCALAR_TEXT && ticket->text.len > 0) {
            TRY(add_pass(r, name, ticket->text, facet.filter));
        }
    }
    return SHOAL_OK;
}

static enum shoal_err add_collection(struct backfill_round *r, const struct catalog_collection *c,
                                     struct errbuf *why)
{
    uint32_t spaces[2];
    struct slice key = { NULL, 0 };
    /* Outside the zones a pass would only record its refusal as the collection's problem. */
    if (schema_find_standby(&c->schema, &spaces[0], &spaces[1]) &&
        gateway_check_zones(r->gateway, &c->zones, NULL) == SHOAL_OK &&
        add_pass(r, c->name, key, NULL) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    const enum shoal_err rc = backlog_key(r->gateway, c->name, &r->arena, &key, why);
    if (rc != SHOAL_OK || key.len == 0) {
        return rc;
    }
    r->has_keys = true;
    atomic_store(&r->backfill->backlog.is_used, true);
    return add_tickets(r, c->name, NULL, why);
}

/* --- questions and other requests ------------------------------------------------------------- */

/* It needs no turn, since the writes are guarded. A candidate that stays without a vector is still
 * found by its words, and the pass of its ticket tells why. */
static void embed_candidates(struct backfill *f, const char *collection, const struct point_id *ids,
                             size_t len)
{
    struct backfill_round r = { .backfill = f, .gateway = f->gateway };
    const struct filter *only = NULL;
    struct errbuf why = { 0 };
    arena_init(&r.arena, ROUND_ARENA_MAX);
    enum shoal_err rc = filter_has_id(ids, len, &r.arena, &only);
    rc = rc == SHOAL_OK ? add_tickets(&r, collection, only, &why) : rc;
    if (rc != SHOAL_OK) {
        log_debug("a question's candidates were not embedded", LOG_ERR(rc, &why));
    }
    for (struct backfill_pass *p = r.passes; p != NULL; p = p->next) {
        p->is_urgent = true;
        while (!p->is_done && !is_stopping(f)) {
            backfill_pass_step(p, BACKLOG_CANDIDATES_MAX, 1);
        }
    }
    arena_release(&r.arena);
}

/* The question may not wait for all its candidates, so the best ones are written first. */
static void serve_question(struct backfill *f, const struct backlog_question *q)
{
    for (size_t at = 0; at < q->len; at += FIRST_PAGE_LEN) {
        const size_t left = q->len - at;
        embed_candidates(f, q->collection, q->ids + at,
                         left < FIRST_PAGE_LEN ? left : FIRST_PAGE_LEN);
    }
}

/* Serves the questions that wait, and those that come until requests have ended or the time is
 * reached. Returns whether requests have come lately. */
static bool pause_until(struct backfill *f, uint64_t until_ns)
{
    struct backlog *b = &f->backlog;
    const uint64_t asked_before = b->served + BACKLOG_QUESTIONS_MAX;
    mutex_lock(&b->mutex);
    while (!is_stopping(f)) {
        const uint64_t now = now_ns(f);
        if (b->served < b->asked && (now < until_ns || b->served < asked_before)) {
            mutex_unlock(&b->mutex); /* Nobody takes the question's place before it is served. */
            serve_question(f, &b->questions[b->served % BACKLOG_QUESTIONS_MAX]);
            mutex_lock(&b->mutex);
            b->served++;
            cond_broadcast(&b->changed);
            continue;
        }
        const uint64_t quiet_ns = (b->foreground > 0 ? now : b->foreground_ns) + QUIET_NS;
        if (now >= until_ns || now >= quiet_ns) {
            break;
        }
        (void)clock_wait_until(gateway_clock(f->gateway), &b->changed, &b->mutex,
                               quiet_ns < until_ns ? quiet_ns : until_ns);
    }
    const bool is_alert = b->foreground > 0 || now_ns(f) < b->foreground_ns + ALERT_NS;
    mutex_unlock(&b->mutex);
    return is_alert;
}

/* --- rounds ----------------------------------------------------------------------------------- */

/* Returns the length of a page that takes as long as questions can wait. Most of the time of a
 * provider's call is latency, which a shorter page would not save. */
static uint32_t page_len(const struct backfill_pace *pace, bool is_alert)
{
    if (pace->len == 0) {
        return FIRST_PAGE_LEN;
    }
    const bool is_at_provider = pace->latency_ns > 0;
    uint64_t aim_ns = is_alert && !is_at_provider ? ALERT_STEP_NS : STEP_NS;
    aim_ns = aim_ns < 2 * pace->latency_ns ? 2 * pace->latency_ns : aim_ns;
    uint64_t len = 4 * pace->took_ns < aim_ns ? 4 * pace->len : pace->len * aim_ns / pace->took_ns;
    const uint64_t unit = is_at_provider ? BATCH_LEN : FIRST_PAGE_LEN;
    len = len < unit ? unit : len / unit * unit;
    return len < BACKFILL_PAGE_MAX ? (uint32_t)len : BACKFILL_PAGE_MAX;
}

/* Pages begin short, and do so again after an error or a change of the embedder. */
static void take_step(struct backfill_round *r, struct backfill_pass *p, bool is_alert)
{
    const struct slice name = slice_from_str(p->collection);
    const uint64_t seed = p->ticket.len == 0 ? 0 : hash64(p->ticket.data, p->ticket.len);
    const uint64_t key = hash64_seeded(name.data, name.len,
                                       seed + catalog_map_find(r->map, name)->schema.version);
    struct backfill_pace *pace = &r->backfill->paces[key % BACKFILL_PACES_MAX];
    const uint64_t before_ns = p->busy_ns;
    *pace = pace->key == key ? *pace : (struct backfill_pace){ .key = key };
    const uint32_t len = page_len(pace, is_alert);
    backfill_pass_step(p, len, r->open);
    const uint64_t took_ns = p->busy_ns - before_ns + 1;
    if (p->is_done && p->problem.code != SHOAL_OK) {
        *pace = (struct backfill_pace){ .key = key };
    } else if (p->has_offset) { /* The page was full. */
        /* A single batch that takes much longer than the first page is bound by throughput. */
        const bool shows_latency = p->has_called_provider && len <= BATCH_LEN &&
                                   (pace->latency_ns == 0 || took_ns < 2 * pace->latency_ns);
        pace->latency_ns = shows_latency ? took_ns : pace->latency_ns;
        pace->len = len;
        pace->took_ns = took_ns;
    }
}

/* A file may have been ignored since it was stored, even while the server was down. */
static bool may_step(const struct backfill_round *r, const char *collection)
{
    struct backlog *b = &r->backfill->backlog;
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(r->gateway);
    size_t len = 0;
    struct catalog_record *const *sources = source_records(m, collection, &len);
    mutex_lock(&b->mutex);
    bool may = len == 0 || b->await_removals != NULL;
    b->awaits_source = true;
    mutex_unlock(&b->mutex);
    for (size_t i = 0; i < len && may; i++) {
        may = b->await_removals(b->sources, sources[i]);
    }
    SCOPED_LOCK(&b->mutex);
    b->awaits_source = false;
    cond_broadcast(&b->changed);
    return may;
}

/* Returns how many points it has written. */
static uint64_t run_passes(struct backfill_round *r)
{
    struct backfill *f = r->backfill;
    const uint64_t end_ns = now_ns(f) + ROUND_NS;
    uint64_t written = 0;
    bool is_alert = pause_until(f, 0);
    while (r->open > 0 && (written == 0 || now_ns(f) < end_ns)) {
        for (struct backfill_pass *p = r->passes; p != NULL; p = p->next) {
            if (p->is_done) {
                continue;
            }
            if (is_stopping(f) ||
                cluster_lock_try(&f->lock, now_ns(f) + LOCK_WAIT_NS, NULL) != SHOAL_OK) {
                return written;
            }
            if (!may_step(r, p->collection)) { /* The next round tries again. */
                p->is_done = true;
                r->open--;
                continue;
            }
            const struct backfill_pass before = *p;
            take_step(r, p, is_alert);
            written += p->written - before.written;
            r->open -= p->is_done;
            const uint64_t yield_ns = (p->busy_ns - before.busy_ns) * YIELD_FACTOR;
            is_alert = pause_until(f,
                                   now_ns(f) + (yield_ns < YIELD_MAX_NS ? yield_ns : YIELD_MAX_NS));
        }
    }
    return written;
}

static bool rests(struct backlog *b, const struct catalog_map *m, const char *collection)
{
    size_t len = 0;
    struct catalog_record *const *sources = source_records(m, collection, &len);
    if (len != 1 || !source_is_on_demand(sources[0])) {
        return false;
    }
    atomic_store(&b->is_used, true);
    mutex_lock(&b->mutex);
    const bool is_open = b->is_source_open != NULL &&
                         b->is_source_open(b->sources, sources[0]->name);
    mutex_unlock(&b->mutex);
    return !is_open;
}

/* Returns how long the pause until the next round may be. */
static uint64_t run_round(struct backfill *f)
{
    struct catalog_map *m = gateway_map(f->gateway);
    struct backfill_round r = { .backfill = f, .gateway = f->gateway, .map = m };
    const uint64_t start_ns = now_ns(f);
    bool has_failed = false;
    arena_init(&r.arena, ROUND_ARENA_MAX);
    for (size_t i = 0; i < m->active_len && !is_stopping(f); i++) {
        const struct catalog_collection *c = m->collections[m->active[i]];
        struct errbuf why = { 0 };
        const enum shoal_err rc = catalog_is_pending(c) || rests(&f->backlog, m, c->name)
                                      ? SHOAL_OK
                                      : add_collection(&r, c, &why);
        if (rc != SHOAL_OK) {
            log_debug("a backlog was not read", LOG_STR("collection", c->name), LOG_ERR(rc, &why));
            has_failed |= rc != SHOAL_EDENIED; /* It is for the gateways in its zones. */
        }
        (void)pause_until(f, 0);
    }
    const uint64_t written = run_passes(&r);
    for (struct backfill_pass *p = r.passes; p != NULL; p = p->next) {
        backfill_pass_end(p);
    }
    cluster_lock_release(&f->lock); /* Another gateway may reach an embedder that this does not. */
    catalog_map_unref(m);
    arena_release(&r.arena);
    if (r.passes == NULL && !has_failed) {
        return r.has_keys ? IDLE_MAX_NS : 60 * IDLE_MAX_NS;
    }
    const uint64_t idle_ns = NS_PER_S + ((now_ns(f) - start_ns) * IDLE_FACTOR);
    if (written > 0) {
        return 0;
    }
    return idle_ns < IDLE_MAX_NS ? idle_ns : IDLE_MAX_NS;
}

/* A question wakes the job too, and causes no round. */
static bool is_round_due(struct backfill *f)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(f->gateway);
    SCOPED_LOCK(&f->backlog.mutex);
    const bool is_due = f->backlog.is_due || m->epoch != f->epoch || now_ns(f) >= f->next_ns;
    f->backlog.is_due = false;
    f->epoch = m->epoch;
    return is_due;
}

static enum shoal_err run(void *arg, struct errbuf *why)
{
    struct backfill *f = arg;
    (void)why;
    (void)pause_until(f, 0);
    if (is_round_due(f)) {
        const uint64_t pause_ns = run_round(f);
        f->next_ns = now_ns(f) + pause_ns;
    }
    job_wake_at(&f->backlog.job, gateway_clock(f->gateway), f->next_ns);
    return SHOAL_OK;
}

void backfill_init(struct backfill *f)
{
    mutex_init(&f->backlog.mutex);
    cond_init(&f->backlog.changed);
}

enum shoal_err backfill_start(struct backfill *f, struct gateway *g)
{
    struct directory *directory = gateway_parts(g)->directory;
    f->gateway = g;
    f->backlog.foreground_ns = now_ns(f); /* A process is often started for a question. */
    cluster_lock_init(&f->lock, directory, "backfill");
    f->backlog.job = (struct job){ .name = "backfill",
                                   .run = run,
                                   .arg = f,
                                   .group = directory_jobs(directory),
                                   .follows_catalog = true };
    return job_start(&f->backlog.job, NULL);
}

void backfill_join(struct backfill *f)
{
    mutex_lock(&f->backlog.mutex);
    cond_broadcast(&f->backlog.changed);
    mutex_unlock(&f->backlog.mutex);
    job_stop(&f->backlog.job);
}

void backfill_release(struct backfill *f)
{
    cond_release(&f->backlog.changed);
    mutex_release(&f->backlog.mutex);
}
