/* One map, one condition, and a thread that follows the catalog: the copy here by its listener, or
 * another process by a watch. It is also the clock that ends overdue watches of others, which are
 * parked here. It blocks in no call, so whichever source has news is heard at once. */
#include "base/disk.h"
#include "base/log.h"
#include "base/mem.h"
#include "server/catalog/catalog_group.h"
#include "server/catalog/catalog_map.h"
#include "server/catalog/directory_private.h"
#include "wire/message.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

/* Between two looks at what nobody tells of: a leader that is missed, watches that are overdue. */
#define LOOK_MS 500u
#define KEPT "catalog.members"
#define KEPT_BYTES_MAX (64u << 10)

uint64_t directory__after_ms(const struct directory *d, uint64_t ms)
{
    return clock_mono_ns(d->config.clock) + ms * 1000000u;
}

/* --- maps ----------------------------------------------------------------------------------- */

enum news { IS_NEWER, IS_KNOWN, IS_OLDER, IS_FOREIGN };

/* While there is one copy, it is believed: it may have been put back to an earlier state. */
static enum news compare(const struct catalog_map *was, const struct catalog_map *is)
{
    if (was->group.cluster == 0) {
        return was->epoch == is->epoch ? IS_KNOWN : IS_NEWER;
    }
    if (is->group.cluster != was->group.cluster) { /* 0: it may be of the time before the copies */
        return is->group.cluster != 0 || is->epoch > was->epoch ? IS_FOREIGN : IS_OLDER;
    }
    if (is->epoch > was->epoch) {
        return IS_NEWER;
    }
    return is->epoch == was->epoch ? IS_KNOWN : IS_OLDER;
}

/* Mutex held. Takes over the reference. */
static enum news offer(struct directory *d, struct catalog_map *m)
{
    assert(mutex_is_held(&d->mutex));
    const enum news news = compare(d->map, m);
    if (news == IS_NEWER) {
        struct catalog_map *old = d->map;
        d->map = m;
        m = old;
        cond_broadcast(&d->changed);
    }
    catalog_map_unref(m);
    return news;
}

/* Others than this process that have a copy. Borrowed from the map. */
static size_t list_others(const struct directory *d, const struct catalog_map *m,
                          const char *urls[CATALOG_REPLICAS_MAX])
{
    const struct catalog_shard *seats = &m->group.seats;
    size_t len = 0;
    for (size_t i = 0; i < seats->replicas_len; i++) {
        const char *identity = catalog_group_identity(m, &seats->replicas[i]);
        const char *url = catalog_group_url(m, &seats->replicas[i]);
        const bool is_self = identity != NULL && d->config.identity != NULL &&
                             strcmp(identity, d->config.identity) == 0;
        if (url != NULL && !is_self) {
            urls[len++] = url;
        }
    }
    return len;
}

/* --- addresses that are kept ------------------------------------------------------------------ */

static enum shoal_err kept_path(const struct directory *d, char path[DISK_PATH_MAX])
{
    return disk_join(path, DISK_PATH_MAX, d->config.dir, KEPT);
}

/* One in a line. The one that was given comes first: others may be of an earlier life. */
static enum shoal_err load_route(struct directory *d)
{
    const struct disk *disk = disk_real();
    const char *urls[CATALOG_ROUTE_MAX];
    char path[DISK_PATH_MAX];
    struct buf text;
    size_t len = 0;
    if (d->config.join != NULL) {
        urls[len++] = d->config.join;
    }
    buf_init(&text, KEPT_BYTES_MAX);
    if (d->config.dir != NULL && kept_path(d, path) == SHOAL_OK &&
        disk->read_whole(disk->arg, path, &text, NULL) == SHOAL_OK && buf_cstr(&text) != NULL) {
        char *rest = text.data;
        for (char *url = strtok_r(rest, "\n", &rest); url != NULL && len < CATALOG_ROUTE_MAX;
             url = strtok_r(NULL, "\n", &rest)) {
            urls[len++] = url;
        }
    }
    const enum shoal_err rc = catalog_route_set(&d->route, urls, len, 0);
    buf_release(&text);
    return rc;
}

static void keep_route(const struct directory *d, const char *const *urls, size_t len)
{
    const struct disk *disk = disk_real();
    struct errbuf why = { 0 };
    char path[DISK_PATH_MAX];
    struct buf text;
    if (d->config.dir == NULL || kept_path(d, path) != SHOAL_OK) {
        return;
    }
    buf_init(&text, KEPT_BYTES_MAX);
    for (size_t i = 0; i < len; i++) {
        (void)buf_printf(&text, "%s\n", urls[i]);
    }
    enum shoal_err rc = text.failed;
    if (rc == SHOAL_OK) {
        rc = disk->write_whole(disk->arg, path, text.data, text.len, &why);
    }
    if (rc != SHOAL_OK) { /* with the next change again */
        log_warn("the addresses of the catalog could not be kept for the next start",
                 LOG_ERR(rc, &why));
    }
    buf_release(&text);
}

static bool is_on_route(const struct catalog_route *r, const char *const *urls, size_t len)
{
    bool same = r->copies_len == len;
    for (size_t i = 0; i < len && same; i++) {
        same = strcmp(r->urls[i], urls[i]) == 0;
    }
    return same;
}

/* Mutex held, and given away meanwhile. Whoever has a copy by the map is asked from now on. */
static void follow_members(struct directory *d)
{
    assert(mutex_is_held(&d->mutex));
    const char *urls[CATALOG_REPLICAS_MAX + 1];
    struct catalog_map *m = d->map;
    const size_t len = list_others(d, m, urls);
    urls[len] = d->config.join; /* the last resort */
    if (len == 0 || is_on_route(&d->route, urls, len) ||
        catalog_route_set(&d->route, urls, len + (d->config.join != NULL), len) != SHOAL_OK) {
        return;
    }
    catalog_map_ref(m);
    mutex_unlock(&d->mutex);
    keep_route(d, urls, len);
    catalog_map_unref(m);
    mutex_lock(&d->mutex);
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

struct catalog *directory_borrow(struct directory *d)
{
    mutex_lock(&d->mutex);
    struct catalog *c = d->catalog;
    d->catalog_users += c != NULL;
    mutex_unlock(&d->mutex);
    return c;
}

void directory_give_back(struct directory *d)
{
    mutex_lock(&d->mutex);
    assert(d->catalog_users > 0);
    d->catalog_users--;
    cond_broadcast(&d->changed);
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
    if (m->group.cluster != 0 && compare(d->map, m) == IS_FOREIGN) {
        /* At a start, --join has led to another cluster. By that map this copy would be removed. */
        struct catalog_map *foreign = d->map;
        d->map = m;
        catalog_map_unref(foreign);
        log_warn("--join names a process of another cluster; this one stays with its own");
    } else {
        (void)offer(d, m);
    }
    cond_broadcast(&d->changed);
    mutex_unlock(&d->mutex);
}

/* Mutex held, and given away meanwhile. True: the copy here has the present map, and hears of the
 * next. */
static bool follow_own(struct directory *d)
{
    assert(mutex_is_held(&d->mutex));
    struct catalog *c = d->catalog;
    if (c == NULL) {
        return false;
    }
    d->catalog_users++;
    d->dirty = false;
    mutex_unlock(&d->mutex);
    struct catalog_map *m = catalog_map_get(c);
    const bool hears = catalog_leader(c) != 0;
    const uint64_t term = catalog_leads(c);
    mutex_lock(&d->mutex);
    directory__lead_turns(d, term);
    const enum news news = offer(d, m);
    d->catalog_users--;
    cond_broadcast(&d->changed);
    return hears && (news == IS_NEWER || news == IS_KNOWN);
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

static enum shoal_err call_watch(struct directory *d, uint64_t epoch)
{
    char text[48];
    struct buf out;
    const int n = snprintf(text, sizeof(text), "{\"epoch\":%llu,\"settings\":1}",
                           (unsigned long long)epoch);
    const struct wire_meta meta = { .timeout_ms = 2 * DIRECTORY_WATCH_MS };
    const struct wire_call call = { .op = SLICE_LIT("catalog.watch"),
                                    .json = slice_make(text, (size_t)n) };
    buf_init(&out, WIRE_MESSAGE_MAX);
    enum shoal_err rc = wire_encode_call(&out, WIRE_CALL, &meta, &call);
    if (rc == SHOAL_OK) {
        rc = transport_call(d->line->peer, buf_slice(&out), meta.timeout_ms, on_watched, d);
    }
    buf_release(&out);
    return rc;
}

/* Mutex held, and given away meanwhile. */
static void ask(struct directory *d)
{
    assert(mutex_is_held(&d->mutex) && d->watch == WATCH_NONE);
    const uint64_t now_ns = clock_mono_ns(d->config.clock);
    const char *url = catalog_route_now(&d->route, now_ns);
    const uint64_t epoch = d->map->epoch;
    if (url == NULL) {
        return;
    }
    d->watch = WATCH_ASKED;
    mutex_unlock(&d->mutex);
    d->line = directory__line(d, url); /* the route is this thread's to change */
    const enum shoal_err rc = d->line == NULL ? SHOAL_ENOMEM : call_watch(d, epoch);
    mutex_lock(&d->mutex);
    if (rc != SHOAL_OK) {
        d->watch = WATCH_ANSWERED;
        d->watch_rc = rc;
    }
}

static enum shoal_err read_map(struct directory *d, struct transport_reply *reply,
                               struct catalog_map **out, struct errbuf *why)
{
    struct arena arena;
    struct slice json;
    arena_init(&arena, WIRE_MESSAGE_MAX);
    enum shoal_err rc = wire_read_json(transport_reply_bytes(reply), &arena, &json, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = catalog_map_parse(json, out, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    struct catalog_map *last = directory_map(d);
    catalog_map_share(*out, last);
    catalog_map_unref(last);
done:
    arena_release(&arena);
    return rc;
}

/* Mutex held. */
static void note_answer(struct directory *d, enum shoal_err rc, enum news news,
                        const struct errbuf *why)
{
    const bool is_foreign = rc == SHOAL_OK && news == IS_FOREIGN;
    if (rc == SHOAL_OK && (news == IS_NEWER || news == IS_KNOWN)) {
        catalog_route_answered(&d->route);
    } else {
        catalog_route_failed(&d->route, clock_mono_ns(d->config.clock));
    }
    if (is_foreign && !d->is_told) {
        log_warn("a process of another cluster has the address of one with the catalog",
                 LOG_STR("url", d->line->url));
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

/* Mutex held, and given away meanwhile. */
static void hear(struct directory *d)
{
    assert(mutex_is_held(&d->mutex) && d->watch == WATCH_ANSWERED);
    struct transport_reply *reply = d->watch_reply;
    struct catalog_map *m = NULL;
    struct errbuf why = { 0 };
    enum shoal_err rc = d->watch_rc;
    enum news news = IS_OLDER;
    d->watch_reply = NULL;
    mutex_unlock(&d->mutex);
    if (rc == SHOAL_OK) {
        rc = read_map(d, reply, &m, &why);
    }
    transport_reply_free(reply);
    mutex_lock(&d->mutex);
    if (rc == SHOAL_OK) {
        news = offer(d, m);
    }
    note_answer(d, rc, news, &why);
    struct directory_line *line = d->line;
    d->line = NULL;
    d->watch = WATCH_NONE;
    mutex_unlock(&d->mutex);
    directory__hang_up(d, line);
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
    const char **const texts[] = { &d->config.identity, &d->config.join, &d->config.dir };
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        if (*texts[i] != NULL && copy_text(texts[i]) != SHOAL_OK) {
            rc = SHOAL_ENOMEM;
        }
    }
    return rc;
}

enum shoal_err directory_open(const struct directory_config *config, struct directory **out,
                              struct errbuf *why)
{
    *out = NULL;
    struct directory *d = mem_calloc(1, sizeof(*d));
    if (d == NULL) {
        return SHOAL_ENOMEM;
    }
    mutex_init(&d->mutex);
    cond_init(&d->changed);
    enum shoal_err rc = copy_config(d, config);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = catalog_map_new(&d->map);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = load_route(d);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = thread_start(&d->follower, "directory", follow, d, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    *out = d;
    return SHOAL_OK;
fail:
    directory_close(d);
    return rc;
}

void directory_stop(struct directory *d)
{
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
    thread_join(&d->follower);
    assert(d->watches_len == 0 && d->catalog == NULL);
    directory__free_lines(d);
    transport_reply_free(d->watch_reply);
    catalog_route_release(&d->route);
    catalog_map_unref(d->map);
    cond_release(&d->changed);
    mutex_release(&d->mutex);
    mem_free((char *)d->config.identity);
    mem_free((char *)d->config.join);
    mem_free((char *)d->config.dir);
    mem_free(d);
}

/* --- use ------------------------------------------------------------------------------------ */

bool directory_knows_others(struct directory *d)
{
    mutex_lock(&d->mutex);
    const bool knows = d->route.len > 0;
    mutex_unlock(&d->mutex);
    return knows;
}

uint64_t directory_cluster(struct directory *d)
{
    mutex_lock(&d->mutex);
    const uint64_t cluster = d->map->cluster;
    mutex_unlock(&d->mutex);
    return cluster;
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
    mutex_lock(&d->mutex);
    while (d->map->epoch <= epoch && !d->stopping && in_time) {
        in_time = clock_wait_until(d->config.clock, &d->changed, &d->mutex, deadline_ns);
    }
    enum shoal_err rc = SHOAL_OK;
    if (d->stopping) {
        rc = SHOAL_ECANCELED;
    } else if (d->map->epoch <= epoch) {
        rc = SHOAL_ETIMEOUT;
    }
    mutex_unlock(&d->mutex);
    return rc;
}
