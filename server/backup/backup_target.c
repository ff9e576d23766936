#include "server/backup/backup_target.h"

#include "base/hash.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/order.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A channel stalls when it has calls, and none has ended for this long. */
#define STALL_NS (1000 * NS_PER_MS)
#define WAIT_STEP_NS (200 * NS_PER_MS)
/* The turn that another process has is asked for so often. */
#define ASK_NS (500 * NS_PER_MS)
/* This is a quarter of the threads that slow requests share. */
#define STALLED_WAITERS_MAX 4u
#define ZONE_OPTION ",zone="
#define OBJECT_TAG_MASK UINT64_C(0xffffff)

static uint64_t now_ns(const struct backup_target *t)
{
    return clock_mono_ns(t->config->clock);
}

/* --- channels --------------------------------------------------------------------------------- */

static struct backup_store *begin_call(struct backup_store *base)
{
    struct store_channel *c = (struct store_channel *)base;
    if (atomic_load(&c->calls) == 0) {
        atomic_store(&c->progress_ns, now_ns(c->target));
    }
    atomic_fetch_add(&c->calls, 1);
    return c->inner;
}

static enum shoal_err end_call(struct backup_store *base, enum shoal_err rc)
{
    struct store_channel *c = (struct store_channel *)base;
    atomic_store(&c->progress_ns, now_ns(c->target));
    atomic_fetch_sub(&c->calls, 1);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        atomic_store(&c->target->has_failed_call, true);
    }
    return rc;
}

static enum shoal_err check_turn(struct backup_store *base, struct errbuf *why)
{
    struct store_channel *c = (struct store_channel *)base;
    return atomic_load(&c->may_write_freely) || cluster_lock_is_held(&c->turn)
               ? SHOAL_OK
               : err_set(why, SHOAL_EUNAVAILABLE,
                         "this process has lost touch with the catalog, and another one may work "
                         "at the backups by now");
}

static enum shoal_err pass_put(struct backup_store *base, const char *name, struct slice bytes,
                               struct errbuf *why)
{
    TRY(check_turn(base, why));
    struct backup_store *inner = begin_call(base);
    return end_call(base, inner->ops->put(inner, name, bytes, why));
}

static enum shoal_err pass_get(struct backup_store *base, const char *name, struct buf *out,
                               struct errbuf *why)
{
    struct backup_store *inner = begin_call(base);
    return end_call(base, inner->ops->get(inner, name, out, why));
}

static enum shoal_err pass_look(struct backup_store *base, const char *name,
                                struct stored_object *out, struct errbuf *why)
{
    struct backup_store *inner = begin_call(base);
    return end_call(base, inner->ops->look(inner, name, out, why));
}

static enum shoal_err pass_copy(struct backup_store *base, const char *from, const char *to,
                                bool may_share, struct errbuf *why)
{
    TRY(check_turn(base, why));
    struct backup_store *inner = begin_call(base);
    return end_call(base, inner->ops->copy(inner, from, to, may_share, why));
}

static enum shoal_err pass_remove(struct backup_store *base, const char *name, struct errbuf *why)
{
    TRY(check_turn(base, why));
    struct backup_store *inner = begin_call(base);
    return end_call(base, inner->ops->remove(inner, name, why));
}

static void free_inner(struct backup_store *base)
{
    struct backup_store *inner = ((struct store_channel *)base)->inner;
    if (inner != NULL) {
        inner->ops->free(inner);
    }
}

struct backup_store *backup_target_store(struct backup_target *t, enum channel_use use)
{
    return &t->channels[use].cipher.base;
}

enum shoal_err backup_target_renew_keys(struct backup_target *t, enum channel_use use,
                                        struct errbuf *why)
{
    return store_keys_renew(&t->keys, &t->channels[use].base, why);
}

bool store_channel_stalls(struct store_channel *channel)
{
    return atomic_load(&channel->calls) > 0 &&
           atomic_load(&channel->progress_ns) + STALL_NS < now_ns(channel->target);
}

enum shoal_err store_channel_read(struct store_channel *channel, bool is_for_request,
                                  struct range_get *gets, size_t len, struct errbuf *why)
{
    if (is_for_request && atomic_load(&channel->calls) >= STALLED_WAITERS_MAX &&
        store_channel_stalls(channel)) {
        return err_set(why, SHOAL_EUNAVAILABLE, "the store is slow; repeat the request");
    }
    struct backup_store *inner = begin_call(&channel->base);
    return end_call(&channel->base, range_source_read(inner->ranges, gets, len, why));
}

/* --- waiting ---------------------------------------------------------------------------------- */

enum shoal_err store_wait_step(struct store_wait *w, struct cond *cond, struct mutex *mutex)
{
    struct backup_target *t = w->channel->target;
    const uint64_t begun_ns = now_ns(t);
    if (atomic_load(&t->all->stopping)) {
        return SHOAL_ECANCELED;
    }
    if (begun_ns >= w->deadline_ns) {
        return SHOAL_ETIMEOUT;
    }
    if (!w->is_counted && store_channel_stalls(w->channel)) {
        w->is_counted = true;
        if (atomic_fetch_add(&t->all->stalled_waiters, 1) >= STALLED_WAITERS_MAX) {
            return SHOAL_EUNAVAILABLE;
        }
    }
    const uint64_t step_ns = begun_ns + WAIT_STEP_NS;
    (void)clock_wait_until(t->config->clock, cond, mutex,
                           step_ns < w->deadline_ns ? step_ns : w->deadline_ns);
    return SHOAL_OK;
}

void store_wait_end(struct store_wait *w)
{
    if (w->is_counted) {
        atomic_fetch_sub(&w->channel->target->all->stalled_waiters, 1);
    }
}

enum shoal_err backup_target_lock(struct backup_target *t, enum channel_use use,
                                  uint64_t deadline_ns, struct errbuf *why)
{
    static const char *const holders[] = {
        [CHANNEL_BACKUPS] = "another backup is still being made",
        [CHANNEL_SLEEP] = "another collection is still falling asleep",
        [CHANNEL_READ] = "the store of the backups has not answered yet",
    };
    assert(use < CHANNEL_WAKE);
    struct store_wait w = { .channel = &t->channels[use], .deadline_ns = deadline_ns };
    enum shoal_err rc = atomic_load(&t->all->stopping) ? SHOAL_ECANCELED : SHOAL_OK;
    mutex_lock(&t->mutex);
    while (rc == SHOAL_OK && w.channel->is_locked) {
        rc = store_wait_step(&w, &t->unlocked, &t->mutex);
    }
    if (rc == SHOAL_OK) {
        w.channel->is_locked = true;
        atomic_store(&w.channel->deadline_ns, deadline_ns);
    }
    mutex_unlock(&t->mutex);
    store_wait_end(&w);
    if (rc == SHOAL_EUNAVAILABLE) {
        return err_set(why, rc, "the store of the backups is slow; repeat the request");
    }
    return rc == SHOAL_ETIMEOUT ? err_set(why, rc, "%s", holders[use]) : rc;
}

void backup_target_unlock(struct backup_target *t, enum channel_use use)
{
    mutex_lock(&t->mutex);
    assert(t->channels[use].is_locked);
    t->channels[use].is_locked = false;
    cond_broadcast(&t->unlocked);
    mutex_unlock(&t->mutex);
}

/* Waits until other processes are done. */
static enum shoal_err take_turn(struct store_channel *c, uint64_t deadline_ns, struct errbuf *why)
{
    struct backup_target *t = c->target;
    enum shoal_err rc;
    while ((rc = cluster_lock_try(&c->turn, deadline_ns, why)) == SHOAL_EEXISTS) {
        const uint64_t next_ns = now_ns(t) + ASK_NS;
        if (next_ns >= deadline_ns) {
            return err_set(why, SHOAL_ETIMEOUT, "another process still works at the backups");
        }
        err_clear(why);
        clock_pause_until(t->config->clock, next_ns);
        if (atomic_load(&t->all->stopping)) {
            return SHOAL_ECANCELED;
        }
    }
    if (rc != SHOAL_EPROTO) {
        return rc;
    }
    err_clear(why); /* The cluster is being upgraded. */
    log_warn("the catalog's process is of a version that does not keep two backups apart");
    atomic_store(&c->may_write_freely, true);
    return SHOAL_OK;
}

enum shoal_err backup_target_begin(struct backup_target *t, enum channel_use use,
                                   uint64_t deadline_ns, struct errbuf *why)
{
    TRY(backup_target_lock(t, use, deadline_ns, why));
    const enum shoal_err rc = take_turn(&t->channels[use], deadline_ns, why);
    if (rc != SHOAL_OK) {
        backup_target_unlock(t, use);
        return rc;
    }
    const enum shoal_err renewed = backup_target_renew_keys(t, use, why);
    if (renewed != SHOAL_OK) {
        backup_target_end(t, use);
    }
    return renewed;
}

void backup_target_end(struct backup_target *t, enum channel_use use)
{
    atomic_store(&t->channels[use].may_write_freely, false);
    cluster_lock_release(&t->channels[use].turn);
    backup_target_unlock(t, use);
}

/* --- zones ------------------------------------------------------------------------------------ */

struct backup_target *backup_targets_choose(struct backup_targets *all,
                                            const struct zone_set *zones)
{
    for (size_t i = 0; i < all->len; i++) {
        if (zone_set_allows(zones, all->list[i].zone)) {
            return &all->list[i];
        }
    }
    return NULL;
}

enum shoal_err backup_target_admit(const struct backup_target *t,
                                   const struct catalog_collection *c, struct errbuf *why)
{
    if (!zone_set_allows(&c->zones, t->zone)) {
        return err_set(why, SHOAL_EDENIED,
                       "it must stay in the zones [%s], and the store of backups is outside them; "
                       "add --backup-to URL,zone=NAME, or if it is inside, say so by --backup-zone",
                       c->zones.list);
    }
    return gateway_check_zones(t->config->gateway, &c->zones, why);
}

/* All objects of versions up to 0.3.0 are odd, like those of a store without a zone. */
static uint64_t object_tag(const struct backup_target *t)
{
    return (hash64(t->zone, strlen(t->zone)) << 1) & OBJECT_TAG_MASK;
}

uint64_t backup_target_draw_object(const struct backup_target *t)
{
    const uint64_t drawn = rand_u64(t->config->rand) | (OBJECT_TAG_MASK + 1);
    return t->zone[0] == '\0' ? drawn | 1u : (drawn & ~OBJECT_TAG_MASK) | object_tag(t);
}

bool backup_target_drew(const struct backup_target *t, uint64_t object)
{
    return t->zone[0] == '\0' ? (object & 1u) != 0 : (object & OBJECT_TAG_MASK) == object_tag(t);
}

struct backup_target *backup_targets_locate(struct backup_targets *all,
                                            const struct catalog_collection *asleep)
{
    for (size_t i = 0; i < all->len; i++) {
        if (backup_target_drew(&all->list[i], asleep->sleep.object) &&
            zone_set_allows(&asleep->zones, all->list[i].zone)) {
            return &all->list[i];
        }
    }
    struct backup_target *chosen = backup_targets_choose(all, &asleep->zones);
    return chosen != NULL ? chosen : &all->list[0];
}

/* --- health ----------------------------------------------------------------------------------- */

void backup_target_set_trouble(struct backup_target *t, enum store_trouble kind, const char *text)
{
    mutex_lock(&t->mutex);
    (void)slice_put(t->troubles[kind], sizeof(t->troubles[kind]), 0, slice_from_str(text));
    mutex_unlock(&t->mutex);
}

static bool is_lost(const struct backup_target *t, uint64_t object)
{
    for (size_t i = 0; i < t->suspects_len; i++) {
        if (t->suspects[i] == object) {
            return true;
        }
    }
    return t->lost_len > 0 &&
           bsearch(&object, t->lost, t->lost_len, sizeof(object), order_u64) != NULL;
}

bool backup_target_suspect(struct backup_target *t, uint64_t object)
{
    SCOPED_LOCK(&t->mutex);
    if (!is_lost(t, object) && t->suspects_len < BACKUP_SUSPECTS_MAX) {
        t->suspects[t->suspects_len++] = object;
        job_wake(t->scrub);
    }
    return is_lost(t, object);
}

size_t backup_target_suspects(struct backup_target *t, uint64_t out[BACKUP_SUSPECTS_MAX])
{
    SCOPED_LOCK(&t->mutex);
    memcpy(out, t->suspects, sizeof(t->suspects));
    return t->suspects_len;
}

void backup_target_clear_suspects(struct backup_target *t, size_t len)
{
    SCOPED_LOCK(&t->mutex);
    assert(len <= t->suspects_len);
    t->suspects_len -= len;
    memmove(t->suspects, t->suspects + len, t->suspects_len * sizeof(*t->suspects));
}

enum shoal_err backup_target_set_lost(struct backup_target *t, const struct backup_loss *losses,
                                      size_t len)
{
    uint64_t *lost = mem_array(len + 1, sizeof(*lost));
    TRY_ALLOC(lost);
    SCOPED_LOCK(&t->mutex);
    mem_free(t->lost);
    t->lost = lost;
    t->lost_len = 0;
    for (size_t i = 0; i < len; i++) {
        if (losses[i].object != 0) {
            lost[t->lost_len++] = losses[i].object;
        }
    }
    qsort(lost, t->lost_len, sizeof(*lost), order_u64);
    return SHOAL_OK;
}

bool backup_target_has_lost(struct backup_target *t, uint64_t object)
{
    SCOPED_LOCK(&t->mutex);
    return is_lost(t, object);
}

size_t backup_target_count_lost(struct backup_target *t, const struct catalog_map *m)
{
    size_t count = 0;
    SCOPED_LOCK(&t->mutex);
    for (size_t i = 0; i < m->collections_len && t->lost_len + t->suspects_len > 0; i++) {
        const struct catalog_collection *c = m->collections[i];
        count += catalog_is_asleep(c) && is_lost(t, c->sleep.object);
    }
    return count;
}

void backup_target_note_removal(struct backup_target *t)
{
    SCOPED_LOCK(&t->mutex);
    if (t->lost_len > 0) {
        job_wake(t->scrub);
    }
}

/* --- lifecycle rules -------------------------------------------------------------------------- */

/* One object stands for all that expire, until it is seen without a date. */
static void note_expiry(void *arg, const char *name, const char *expiry)
{
    struct backup_target *t = arg;
    char *trouble = t->troubles[TROUBLE_EXPIRY];
    SCOPED_LOCK(&t->mutex);
    if (expiry[0] == '\0' && strcmp(name, t->expiring) == 0) {
        t->expiring[0] = trouble[0] = '\0';
    } else if (expiry[0] != '\0' && t->expiring[0] == '\0') {
        (void)slice_put(t->expiring, sizeof(t->expiring), 0, slice_from_str(name));
        (void)snprintf(trouble, ERRBUF_TEXT_MAX,
                       "a lifecycle rule of the bucket will delete objects that are still needed, "
                       "such as %s (%s); exempt the store from it",
                       t->expiring, expiry);
    }
}

void backup_target_expiring(struct backup_target *t, char out[BACKUP_EXPIRING_MAX])
{
    SCOPED_LOCK(&t->mutex);
    memcpy(out, t->expiring, sizeof(t->expiring));
}

void backup_target_look_at_expiring(struct backup_target *t, struct backup_store *store,
                                    const char *recorded)
{
    char known[BACKUP_EXPIRING_MAX];
    backup_target_expiring(t, known);
    const char *name = known[0] != '\0' ? known : recorded;
    if (name[0] != '\0' && store->ops->look(store, name, NULL, NULL) == SHOAL_ENOTFOUND) {
        note_expiry(t, name, "");
    }
}

enum shoal_err backup_target_check_expiry(struct backup_target *t, struct errbuf *why)
{
    SCOPED_LOCK(&t->mutex);
    return t->expiring[0] == '\0' ? SHOAL_OK
                                  : err_set(why, SHOAL_EINVAL, "%s", t->troubles[TROUBLE_EXPIRY]);
}

/* --- life ------------------------------------------------------------------------------------- */

/* `turn` names the turn that the channel needs, or is NULL. */
static enum shoal_err open_channel(struct backup_target *t, enum channel_use use, const char *turn,
                                   struct errbuf *why)
{
    static const struct backup_store_ops ops = { .put = pass_put,
                                                 .get = pass_get,
                                                 .look = pass_look,
                                                 .copy = pass_copy,
                                                 .remove = pass_remove,
                                                 .free = free_inner };
    const struct backups_config *config = t->config;
    struct store_channel *c = &t->channels[use];
    const struct backup_store_config store = { .disk = config->disk,
                                               .clock = config->clock,
                                               .rand = config->rand,
                                               .cancel = &t->all->stopping,
                                               .deadline_ns = &c->deadline_ns,
                                               .note_expiry = note_expiry,
                                               .arg = t };
    c->base.ops = &ops;
    c->cipher = store_cipher_make(&c->base, &t->keys);
    c->target = t;
    atomic_init(&c->deadline_ns, UINT64_MAX);
    atomic_init(&c->may_write_freely, turn == NULL);
    if (turn != NULL) {
        cluster_lock_init(&c->turn, config->directory, turn);
    }
    return backup_store_open(t->url, &store, &c->inner, why);
}

/* Takes ",zone=NAME" out of the URL. */
static enum shoal_err take_zone(struct backup_target *t, struct errbuf *why)
{
    char *option = strstr(t->url, ZONE_OPTION);
    const char *name = option == NULL ? t->config->zone : option + strlen(ZONE_OPTION);
    if (name == NULL || (option == NULL && name[0] == '\0')) {
        return SHOAL_OK;
    }
    const struct slice zone = slice_make(name, strcspn(name, ","));
    if (zone_check_name(zone, why) != SHOAL_OK) {
        return SHOAL_EINVAL;
    }
    (void)slice_put(t->zone, sizeof(t->zone), 0, zone);
    if (option != NULL) {
        memmove(option, name + zone.len, strlen(name + zone.len) + 1);
    }
    return SHOAL_OK;
}

static enum shoal_err add_target(struct backup_targets *all, const struct backups_config *config,
                                 struct slice url, struct errbuf *why)
{
    if (all->len == BACKUP_STORES_MAX) {
        return err_set(why, SHOAL_EINVAL, "give at most %d stores", BACKUP_STORES_MAX);
    }
    struct backup_target *t = &all->list[all->len++];
    t->config = config;
    t->all = all;
    t->url = mem_strndup(url.data, url.len);
    mutex_init(&t->mutex);
    cond_init(&t->unlocked);
    TRY(store_keys_init(&t->keys, config->key_source, why));
    TRY_ALLOC(t->url);
    TRY(take_zone(t, why));
    for (const struct backup_target *other = all->list; other < t; other++) {
        if (strcmp(other->zone, t->zone) == 0 || strcmp(other->url, t->url) == 0) {
            return err_set(why, SHOAL_EINVAL, "each zone has one store, and each store one zone");
        }
    }
    /* The turns of the main store have the names that earlier versions give them. */
    char sleep_turn[ZONE_NAME_MAX + 16];
    (void)snprintf(sleep_turn, sizeof(sleep_turn), "sleeping%s", t == all->list ? "" : t->zone);
    const char *const turns[CHANNELS_LEN] = {
        [CHANNEL_BACKUPS] = t->url, [CHANNEL_SLEEP] = sleep_turn
    };
    for (enum channel_use use = 0; use < CHANNELS_LEN; use++) {
        TRY(open_channel(t, use, turns[use], why));
    }
    return SHOAL_OK;
}

static struct slice next_line(const char **text)
{
    const struct slice line = slice_make(*text, strcspn(*text, "\n"));
    *text += line.len + (line.data[line.len] == '\n');
    return line;
}

static bool has_zone(struct slice url)
{
    return memmem(url.data, url.len, ZONE_OPTION, strlen(ZONE_OPTION)) != NULL;
}

enum shoal_err backup_targets_open(struct backup_targets *all, const struct backups_config *config,
                                   struct errbuf *why)
{
    /* Among the URLs without a zone the last one counts, as it does for other options. */
    struct slice main_url = SLICE_LIT("");
    bool has_zones = false;
    for (const char *rest = config->url; *rest != '\0';) {
        const struct slice url = next_line(&rest);
        main_url = has_zone(url) ? main_url : url;
        has_zones = has_zones || has_zone(url);
    }
    all->token = rand_u64(config->rand);
    enum shoal_err rc = main_url.len > 0 || !has_zones ? add_target(all, config, main_url, why)
                                                       : SHOAL_OK;
    for (const char *rest = config->url; *rest != '\0' && rc == SHOAL_OK;) {
        const struct slice url = next_line(&rest);
        rc = has_zone(url) ? add_target(all, config, url, why) : SHOAL_OK;
    }
    return rc;
}

void backup_targets_stop(struct backup_targets *all)
{
    atomic_store(&all->stopping, true);
}

void backup_targets_release(struct backup_targets *all)
{
    for (size_t i = 0; i < all->len; i++) {
        struct backup_target *t = &all->list[i];
        for (size_t use = 0; use < CHANNELS_LEN; use++) {
            free_inner(&t->channels[use].base);
        }
        store_keys_release(&t->keys);
        mem_free(t->url);
        mem_free(t->lost);
        cond_release(&t->unlocked);
        mutex_release(&t->mutex);
    }
}
