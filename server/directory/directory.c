/* One map, one condition, and a thread that follows the catalog: the copy here by its listener, or
 * another process by a watch. It is also the clock that ends overdue watches of others, which are
 * parked here. It blocks in no call, so whichever source has news is heard at once. */
#include "base/log.h"
#include "base/mem.h"
#include "base/mem_sparse.h"
#include "server/catalog/catalog_map.h"
#include "server/catalog/catalog_tenants.h"
#include "server/catalog/cluster_version.h"
#include "server/directory/directory_private.h"

#include <assert.h>
#include <string.h>

/* Between two looks at what nobody tells of: a leader that is missed, watches that are overdue. */
#define LOOK_MS 500u

uint64_t directory__after_ms(const struct directory *d, uint64_t ms)
{
    return clock_mono_ns(d->config.clock) + ms * 1000000u;
}

/* --- maps ----------------------------------------------------------------------------------- */

/* Mutex held. */
static void belong_to(struct directory *d, uint64_t cluster)
{
    d->cluster = cluster;
    if (d->config.transport != NULL) {
        atomic_store(&d->config.transport->cluster, cluster);
    }
}

/* Returns whether a process beside this one has a shard or the catalog. */
static bool has_other_member(const struct directory *d, const struct catalog_map *m)
{
    const struct catalog_node home = { .identity = m->group.home_identity };
    for (size_t i = 0; i < m->nodes_len; i++) {
        if (!directory_is_self(d, &m->nodes[i])) {
            return true;
        }
    }
    return catalog_shard_on(&m->group.seats, 0) != NULL && !directory_is_self(d, &home);
}

static bool has_tenant_key(const struct catalog_map *m)
{
    for (size_t i = 0; i < m->tenants_len; i++) {
        if (m->tenants[i]->keys_len > 0) {
            return true;
        }
    }
    return false;
}

/* Mutex held. Tells whom the map lets in. */
static void set_admission(struct directory *d, const struct catalog_map *m)
{
    struct transport *t = d->config.transport;
    d->has_tenant_keys = has_tenant_key(m);
    if (t != NULL) {
        t->bars_other_machines = d->has_tenant_keys;
        t->may_meet_earlier = m->cluster_version < CLUSTER_0_7 && has_other_member(d, m);
    }
}

bool directory_has_tenant_keys(struct directory *d)
{
    return d->has_tenant_keys;
}

/* Mutex held. Takes over the reference. */
static void take_map(struct directory *d, struct catalog_map *m)
{
    assert(mutex_is_held(&d->mutex));
    catalog_map_unref(d->map);
    d->map = m;
    set_admission(d, m);
    if (m->cluster != 0) {
        belong_to(d, m->cluster);
    }
    cond_broadcast(&d->changed);
    job_group_wake(&d->jobs);
}

enum catalog_news directory__offer(struct directory *d, struct catalog_map *m)
{
    const enum catalog_news news = catalog_news(d->cluster, d->map, m);
    if (news == CATALOG_NEWER) {
        take_map(d, m);
    } else {
        catalog_map_unref(m);
    }
    return news;
}

bool directory__is_blank(const struct directory *d)
{
    assert(mutex_is_held(&d->mutex));
    return d->cluster == 0 && d->map->epoch == 0 && !d->had_members;
}

/* Mutex held, and given away meanwhile. Whoever has a copy by the map is asked from now on. */
static void follow_members(struct directory *d)
{
    assert(mutex_is_held(&d->mutex));
    if (catalog_route_follow(&d->route, d->map, d->config.identity, &d->seeds, &d->book,
                             clock_mono_ns(d->config.clock))) {
        mutex_unlock(&d->mutex);
        directory__keep_route(d);
        mutex_lock(&d->mutex);
    }
}

/* --- the copy here -------------------------------------------------------------------------- */

static void on_catalog_changed(void *arg)
{
    struct directory *d = arg;
    mutex_lock(&d->mutex);
    d->dirty = true;
    cond_broadcast(&d->changed);
    mutex_unlock(&d->mutex);
}

/* Mutex held. Takes over the map of the copy here, and says whether that is the present one. */
static bool offer_own(struct directory *d, struct catalog_map *m)
{
    const bool is_alone = m->group.seats.replicas_len <= 1;
    /* At a start, --join may have led to another cluster, whose map would remove this copy. */
    if (m->cluster != 0 && m->cluster != d->cluster) {
        catalog_map_ref(m);
        take_map(d, m);
    }
    const enum catalog_news news = directory__offer(d, m);
    const bool is_present = news == CATALOG_NEWER || news == CATALOG_KNOWN;
    if (atomic_exchange(&d->is_sole, is_present && is_alone) && is_present) {
        directory__note_current(d, clock_mono_ns(d->config.clock));
    }
    return is_present;
}

struct catalog *directory_borrow(struct directory *d)
{
    mutex_lock(&d->mutex);
    struct catalog *c = d->catalog;
    d->catalog_users += c != NULL;
    mutex_unlock(&d->mutex);
    return c;
}

static void leave_catalog(struct directory *d)
{
    assert(mutex_is_held(&d->mutex) && d->catalog_users > 0);
    if (--d->catalog_users == 0 && d->catalog == NULL) {
        cond_broadcast(&d->changed); /* Only directory_seat waits for this. */
    }
}

void directory_give_back(struct directory *d)
{
    mutex_lock(&d->mutex);
    leave_catalog(d);
    mutex_unlock(&d->mutex);
}

void directory_seat(struct directory *d, struct catalog *catalog)
{
    mutex_lock(&d->mutex);
    struct catalog *former = d->catalog;
    assert(former == NULL || catalog == NULL);
    d->catalog = NULL;
    while (d->catalog_users > 0) {
        cond_wait(&d->changed, &d->mutex);
    }
    atomic_store(&d->is_sole, false);
    mutex_unlock(&d->mutex);
    if (former != NULL) {
        catalog_listen(former, NULL, NULL);
    }
    if (catalog == NULL) {
        return;
    }
    catalog_listen(catalog, on_catalog_changed, d);
    mutex_lock(&d->mutex);
    d->catalog = catalog;
    struct catalog_map *m = catalog_map_get(catalog); /* after it listens, or a change is missed */
    if (m->cluster != 0 && d->map->cluster != 0 && m->cluster != d->map->cluster) {
        log_warn("--join names a process of another cluster; this one stays with its own");
    }
    (void)offer_own(d, m);
    cond_broadcast(&d->changed);
    mutex_unlock(&d->mutex);
}

/* Mutex held, and given away meanwhile. True: the copy here has the present map, and hears of the
 * next. */
static bool follow_own(struct directory *d)
{
    assert(mutex_is_held(&d->mutex));
    struct catalog *c = d->catalog;
    d->dirty = false; /* A parked watch sets it, also where there is no copy. */
    if (c == NULL) {
        return false;
    }
    d->catalog_users++;
    mutex_unlock(&d->mutex);
    struct catalog_map *m = catalog_map_get(c);
    const bool hears = catalog_leader(c) != 0;
    const uint64_t term = catalog_leads(c);
    mutex_lock(&d->mutex);
    directory__lead_turns(d, term);
    const bool is_present = offer_own(d, m);
    leave_catalog(d);
    return hears && is_present && d->self.disk.own.verdict != DISK_SICK;
}

/* --- the copy of another process -------------------------------------------------------------- */

static void on_watched(void *arg, enum shoal_err rc, struct transport_reply *reply)
{
    struct directory *d = arg;
    mutex_lock(&d->mutex);
    assert(d->watch == WATCH_ASKED);
    d->watch = WATCH_ANSWERED;
    d->watch_rc = rc;
    d->watch_reply = reply;
    cond_broadcast(&d->changed);
    mutex_unlock(&d->mutex);
}

static enum shoal_err call_watch(struct directory *d)
{
    const struct watch_request request = WATCH_REQUEST(d->watch_base->epoch,
                                                       d->watch_base->collections_sum);
    const struct rpc_call call = { &directory_watch_rpc, .request = &request };
    SCOPED(buf_release) struct buf out = buf_make(WIRE_MESSAGE_MAX);
    TRY(rpc_encode(&call, 2 * DIRECTORY_WATCH_MS, &out));
    return transport_call(d->line->peer, buf_slice(&out), 2 * DIRECTORY_WATCH_MS, on_watched, d);
}

/* Mutex held, and given away meanwhile. */
static void ask(struct directory *d)
{
    assert(mutex_is_held(&d->mutex) && d->watch == WATCH_NONE);
    const uint64_t now_ns = clock_mono_ns(d->config.clock);
    const char *url = catalog_route_now(&d->route, now_ns);
    if (url == NULL) {
        return;
    }
    catalog_map_ref(d->map);
    d->watch_base = d->map;
    d->watch = WATCH_ASKED;
    mutex_unlock(&d->mutex);
    d->line = directory__line(d, url); /* the route is this thread's to change */
    const enum shoal_err rc = d->line == NULL ? SHOAL_ENOMEM : call_watch(d);
    mutex_lock(&d->mutex);
    if (rc != SHOAL_OK) {
        d->watch = WATCH_ANSWERED;
        d->watch_rc = rc;
    }
}

enum shoal_err directory__read_map(struct directory *d, struct slice json,
                                   const struct catalog_map *base, struct catalog_map **out,
                                   struct errbuf *why)
{
    TRY(catalog_map_parse_since(json, base, out, why));
    SCOPED(catalog_map_unref) struct catalog_map *last = directory_map(d);
    catalog_map_share(*out, last);
    return SHOAL_OK;
}

static enum shoal_err read_reply(struct directory *d, const struct transport_reply *reply,
                                 struct catalog_map **out, struct errbuf *why)
{
    struct slice json;
    struct rpc_call call = { &directory_watch_rpc, .reply = &json };
    TRY(rpc_decode(&call, transport_reply_bytes(reply), why));
    return directory__read_map(d, json, d->watch_base, out, why);
}

/* Mutex held. */
static void note_answer(struct directory *d, enum shoal_err rc, enum catalog_news news,
                        const struct errbuf *why)
{
    const bool is_foreign = rc == SHOAL_OK && news == CATALOG_FOREIGN;
    if (rc == SHOAL_OK && (news == CATALOG_NEWER || news == CATALOG_KNOWN)) {
        catalog_route_answered(&d->route);
    } else {
        catalog_route_failed(&d->route, clock_mono_ns(d->config.clock));
    }
    if (is_foreign && !d->is_told) {
        log_warn("a process of another cluster has the address of one with the catalog",
                 LOG_STR("url", d->line->peer->url));
    }
    d->is_told = is_foreign;
    const bool is_away = rc != SHOAL_OK && (d->is_away || d->route.failed >= d->route.len);
    if (is_away && !d->is_away && rc != SHOAL_ECANCELED) {
        log_warn("catalog cannot be reached; going on with the last map", LOG_ERR(rc, why));
    } else if (d->is_away && !is_away) {
        log_info("catalog answers again");
    }
    d->is_away = is_away;
}

/* Mutex held. A watch that began before the only copy of the catalog was opened here brings back a
 * map of that very copy. If the copy was put back to an earlier state, the map has shards that the
 * catalog no longer knows, and this node must not create them. */
static bool is_echo(const struct directory *d, const struct catalog_map *m)
{
    return atomic_load(&d->is_sole) && d->map->group.cluster == 0 && m->group.cluster == 0 &&
           !catalog_is_worth_fetching(d->map, m->epoch);
}

/* Mutex held, and given away meanwhile. */
static void hear(struct directory *d)
{
    assert(mutex_is_held(&d->mutex) && d->watch == WATCH_ANSWERED);
    struct transport_reply *reply = d->watch_reply;
    struct catalog_map *m = NULL;
    struct errbuf why = { 0 };
    enum shoal_err rc = d->watch_rc;
    const bool was_answered = rc == SHOAL_OK;
    enum catalog_news news = CATALOG_OLDER;
    d->watch_reply = NULL;
    mutex_unlock(&d->mutex);
    if (rc == SHOAL_OK) {
        rc = read_reply(d, reply, &m, &why);
    }
    transport_reply_free(reply);
    catalog_map_unref(TAKE(d->watch_base));
    mutex_lock(&d->mutex);
    if (rc == SHOAL_OK && is_echo(d, m)) {
        catalog_map_unref(m);
    } else if (rc == SHOAL_OK) {
        news = directory__offer(d, m);
    }
    note_answer(d, rc, news, &why);
    struct directory_line *line = d->line;
    d->line = NULL;
    d->watch = WATCH_NONE;
    mutex_unlock(&d->mutex);
    directory__hang_up(d, line, was_answered);
    mutex_lock(&d->mutex);
}

/* --- following ------------------------------------------------------------------------------ */

static void follow(void *arg)
{
    struct directory *d = arg;
    mutex_lock(&d->mutex);
    while (!d->stopping) {
        const bool is_fed = follow_own(d);
        if (d->watch == WATCH_ANSWERED) {
            hear(d);
        }
        follow_members(d);
        if (d->watch == WATCH_NONE && !is_fed && !d->stopping) {
            ask(d);
        }
        mutex_unlock(&d->mutex);
        directory__answer_due(d);
        mutex_lock(&d->mutex);
        if (!d->stopping && !d->dirty && d->watch != WATCH_ANSWERED) {
            uint64_t until_ns = directory__after_ms(d, LOOK_MS);
            if (d->watch == WATCH_NONE && !is_fed && d->route.due_ns > 0 &&
                d->route.due_ns < until_ns) {
                until_ns = d->route.due_ns;
            }
            (void)clock_wait_until(d->config.clock, &d->changed, &d->mutex, until_ns);
        }
    }
    mutex_unlock(&d->mutex);
    directory__answer_due(d);
}

/* --- life ----------------------------------------------------------------------------------- */

static enum shoal_err copy_text(const char **text)
{
    *text = *text == NULL ? NULL : mem_strdup(*text);
    return *text == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

static enum shoal_err copy_config(struct directory *d, const struct directory_config *config)
{
    d->config = *config;
    d->config.join = NULL; /* The seeds have it. */
    const char **const texts[] = { &d->config.identity, &d->config.url, &d->config.dir };
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        if (*texts[i] != NULL && copy_text(texts[i]) != SHOAL_OK) {
            rc = SHOAL_ENOMEM;
        }
    }
    return rc;
}

SCOPE_POINTER(struct directory, directory_close);

enum shoal_err directory_open(const struct directory_config *config, struct directory **out,
                              struct errbuf *why)
{
    *out = NULL;
    SCOPED(directory_close) struct directory *d = mem_sparse(sizeof(*d));
    TRY_ALLOC(d);
    d->jobs = (struct job_group){ .report = directory__report_job, .arg = d };
    mutex_init(&d->mutex);
    mutex_init(&d->file_mutex);
    cond_init(&d->changed);
    TRY(copy_config(d, config));
    TRY(catalog_map_new(&d->map));
    TRY(catalog_seeds_parse(config->join, config->url, &d->seeds, why));
    belong_to(d, config->cluster);
    TRY(directory__load_route(d));
    directory__recall_time(d);
    TRY(thread_start(&d->follower, "directory", follow, d, why));
    TRY(thread_start(&d->heartbeat, "heartbeat", directory__run_heartbeat, d, why));
    *out = TAKE(d);
    return SHOAL_OK;
}

void directory_stop(struct directory *d)
{
    job_group_cancel(&d->jobs);
    mutex_lock(&d->mutex);
    d->stopping = true;
    cond_broadcast(&d->changed);
    for (struct directory_line *l = d->lines; l != NULL; l = l->next) {
        l->users++; /* it stays in the list meanwhile */
        mutex_unlock(&d->mutex);
        transport_peer_close(l->peer); /* ends the calls under way */
        mutex_lock(&d->mutex);
        l->users--;
    }
    mutex_unlock(&d->mutex);
}

void directory_close(struct directory *d)
{
    if (d == NULL) {
        return;
    }
    directory_stop(d);
    job_stop(&d->self.look);
    job_stop(&d->self.probe);
    thread_join(&d->heartbeat);
    thread_join(&d->follower);
    assert(d->watches_len == 0 && d->catalog == NULL);
    directory__free_lines(d);
    directory__free_problems(d);
    transport_reply_free(d->watch_reply);
    catalog_map_unref(d->watch_base);
    for (size_t i = 0; i < DIRECTORY_TOLD_MAX; i++) {
        catalog_map_unref(d->told[i]);
    }
    catalog_route_release(&d->route);
    catalog_map_unref(d->map);
    cond_release(&d->changed);
    mutex_release(&d->file_mutex);
    mutex_release(&d->mutex);
    mem_free((char *)d->config.identity);
    mem_free((char *)d->config.url);
    mem_free((char *)d->config.dir);
    mem_free(d);
}

/* --- use ------------------------------------------------------------------------------------ */

struct job_group *directory_jobs(struct directory *d)
{
    return &d->jobs;
}

bool directory_knows_others(struct directory *d)
{
    SCOPED_LOCK(&d->mutex);
    return d->route.len > 0;
}

bool directory_is_first_seed(const struct directory *d)
{
    return d->seeds.is_first;
}

bool directory_may_begin(struct directory *d)
{
    SCOPED_LOCK(&d->mutex);
    return d->seeds.is_first && d->seeds_are_blank && directory__is_blank(d);
}

void directory_announce(struct directory *d)
{
    mutex_lock(&d->mutex);
    d->announces = d->config.identity != NULL && d->config.url != NULL &&
                   catalog_url_is_open(d->config.url);
    mutex_unlock(&d->mutex);
}

struct address directory_address(struct directory *d, const char *url, const char *identity)
{
    SCOPED_LOCK(&d->mutex);
    return address_book_find(&d->book, url, identity, clock_mono_ns(d->config.clock));
}

uint64_t directory_cluster(struct directory *d)
{
    SCOPED_LOCK(&d->mutex);
    return d->cluster;
}

bool directory_is_self(const struct directory *d, const struct catalog_node *n)
{
    return d->config.identity != NULL && strcmp(n->identity, d->config.identity) == 0;
}

struct catalog_map *directory_map(struct directory *d)
{
    mutex_lock(&d->mutex);
    struct catalog_map *m = d->map;
    catalog_map_ref(m);
    mutex_unlock(&d->mutex);
    return m;
}

enum shoal_err directory_wait(struct directory *d, uint64_t epoch, uint64_t deadline_ns)
{
    bool in_time = true;
    SCOPED_LOCK(&d->mutex);
    while (d->map->epoch <= epoch && !d->stopping && in_time) {
        in_time = clock_wait_until(d->config.clock, &d->changed, &d->mutex, deadline_ns);
    }
    if (d->stopping) {
        return SHOAL_ECANCELED;
    }
    return d->map->epoch <= epoch ? SHOAL_ETIMEOUT : SHOAL_OK;
}
