#include "server/backup/sleep_reader.h"

#include "base/hash_map.h"
#include "base/mem.h"
#include "server/auth/owners.h"
#include "server/backup/sealed_copy.h"
#include "server/backup/store_sharing.h"
#include "server/directory/directory_notices.h"
#include "server/gateway/sealed_shelf.h"

#define LOOK_MS 1000U
#define AGAIN_MS 100U
#define CONFIRM_NS (2 * NS_PER_S)
#define REASSESS_NS (10 * NS_PER_S)

_Static_assert(DIRECTORY_AGE_MAX_MS + LOOK_MS < NOTICE_LIFE_MS, "a silent gateway has no cache");

struct sleep_reader {
    const struct backups_config *config;
    struct backup_targets *targets;
    struct job dropper;
    atomic_bool has_opened;
    _Atomic uint64_t reassess_ns; /* Before then, no read has the scrub assess a loss again. */
};

static bool names_copy(void *map, const char *name, uint64_t object)
{
    const struct catalog_collection *c = catalog_map_find(map, slice_from_str(name));
    return c != NULL && catalog_is_asleep(c) && c->sleep.object == object;
}

static enum shoal_err check_current(struct directory *d, const char *name, uint64_t object,
                                    struct errbuf *why)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(d);
    if (!directory_is_current(d)) {
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "this process has not heard from the catalog for %u s, so it does not know "
                       "whether `%s` still sleeps; repeat later, or ask another one",
                       DIRECTORY_AGE_MAX_MS / 1000, name);
    }
    return names_copy(m, name, object)
               ? SHOAL_OK
               : err_set(why, SHOAL_ECONFLICT, "`%s` has woken; repeat the request", name);
}

bool sleep_reader_is_current(const struct backups_config *config, const char *name, uint64_t object)
{
    const uint64_t deadline_ns = clock_mono_ns(config->clock) + CONFIRM_NS;
    return directory_confirm(config->directory, deadline_ns, NULL) != SHOAL_OK ||
           check_current(config->directory, name, object, NULL) != SHOAL_ECONFLICT;
}

/* --- an open collection ----------------------------------------------------------------------- */

struct open_sleeper {
    const struct backups_config *config;
    struct sealed_copy *copy;
    uint64_t object;
    char name[CATALOG_NAME_MAX + 1];
};

static enum shoal_err confirm(void *sleeper, uint64_t deadline_ns, struct errbuf *why)
{
    const struct open_sleeper *s = sleeper;
    TRY(directory_confirm(s->config->directory, deadline_ns, why));
    return check_current(s->config->directory, s->name, s->object, why);
}

static bool note_damage(void *sleeper, bool is_first_try, struct errbuf *why)
{
    const struct open_sleeper *s = sleeper;
    if (is_first_try) {
        sealed_copy_note_damage(s->copy);
    } else {
        (void)err_set(why, SHOAL_ECORRUPT, "%s; " BACKUP_LOST_ADVICE, err_why(why, SHOAL_ECORRUPT));
    }
    return true;
}

static void free_sleeper(void *sleeper)
{
    sealed_copy_free(((struct open_sleeper *)sleeper)->copy);
    mem_free(sleeper);
}

/* --- opening ---------------------------------------------------------------------------------- */

struct sleeper_opening {
    struct sleep_reader *reader;
    const struct catalog_collection *c;
    struct backup_target *target;
    struct store_wait wait;
};

/* A copy that counts as lost and opens may be back. The scrub decides, since parts may be bad. */
static void reassess_if_lost(struct sleep_reader *r, struct backup_target *t, uint64_t object)
{
    const uint64_t now_ns = clock_mono_ns(r->config->clock);
    if (now_ns >= atomic_load(&r->reassess_ns) && backup_target_has_lost(t, object)) {
        atomic_store(&r->reassess_ns, now_ns + REASSESS_NS);
        job_wake(t->scrub);
    }
}

static enum shoal_err load(void *opening, struct sealed_origin *out, struct errbuf *why)
{
    const struct sleeper_opening *o = opening;
    const struct catalog_collection *c = o->c;
    const struct backups_config *config = o->reader->config;
    atomic_store(&o->reader->has_opened, true);
    job_wake_in(&o->reader->dropper, LOOK_MS);
    /* The shelf knows of the copy by now, so whoever drops by a later map than this one finds it.
     */
    TRY(check_current(config->directory, c->name, c->sleep.object, why));
    struct open_sleeper *s = mem_calloc(1, sizeof(*s));
    TRY_ALLOC(s);
    *s = (struct open_sleeper){ .config = config, .object = c->sleep.object };
    (void)slice_put(s->name, sizeof(s->name), 0, slice_from_str(c->name));
    *out = (struct sealed_origin){ .head = buf_make(COLLECTION_HEAD_BYTES_MAX),
                                   .confirm = confirm,
                                   .note_damage = note_damage,
                                   .free = free_sleeper,
                                   .arg = s };
    TRY(sealed_copy_new(o->target, c->sleep.object, true, &s->copy));
    const enum shoal_err rc = sealed_copy_read_head(s->copy, c->sleep.sha256, &out->head, why);
    if (rc == SHOAL_ECORRUPT && !sleep_reader_is_current(config, c->name, c->sleep.object)) {
        return SHOAL_ECONFLICT;
    }
    if (rc != SHOAL_OK) {
        return err_set(why,
                       rc == SHOAL_ECORRUPT || rc == SHOAL_EUNSUPPORTED ? rc : SHOAL_EUNAVAILABLE,
                       "`%s` cannot be read where it sleeps: %s%s", c->name, err_why(why, rc),
                       rc == SHOAL_ECORRUPT ? "; " BACKUP_LOST_ADVICE : "");
    }
    reassess_if_lost(o->reader, o->target, c->sleep.object);
    const struct slice tenant = owner_label_in(c->name);
    out->place = sealed_copy_place(s->copy);
    out->place.tenant = tenant.len == 0 ? 0 : hash_slice(tenant);
    return SHOAL_OK;
}

static enum shoal_err wait_for_load(void *opening, struct cond *cond, struct mutex *mutex,
                                    struct errbuf *why)
{
    struct sleeper_opening *o = opening;
    return store_wait_step(&o->wait, cond, mutex) == SHOAL_OK
               ? SHOAL_OK
               : err_set(why, SHOAL_EUNAVAILABLE,
                         "`%s` is still being opened%s; repeat the request", o->c->name,
                         store_channel_stalls(o->wait.channel) ? ", and its store is slow" : "");
}

static enum shoal_err read_sleeper(void *reader, const struct catalog_collection *c,
                                   uint64_t deadline_ns, struct collection **out,
                                   struct errbuf *why)
{
    struct sleep_reader *r = reader;
    struct backup_target *t = backup_targets_locate(r->targets, c);
    struct sleeper_opening opening = {
        r, c, t, { .channel = &t->channels[CHANNEL_WAKE], .deadline_ns = deadline_ns }
    };
    const struct sealed_order order = { .keeper = r,
                                        .owner = c->sleep.object,
                                        .version = c->revision,
                                        .as = c,
                                        .load = load,
                                        .wait = wait_for_load,
                                        .arg = &opening,
                                        .deadline_ns = deadline_ns };
    TRY(check_current(r->config->directory, c->name, c->sleep.object, why));
    const enum shoal_err rc = sealed_shelf_open(gateway_shelf(r->config->gateway), &order, out,
                                                why);
    store_wait_end(&opening.wait);
    return rc == SHOAL_ETIMEOUT
               ? err_set(why, SHOAL_EUNAVAILABLE,
                         "the store in which `%s` sleeps has not answered in time", c->name)
               : rc;
}

/* --- dropping --------------------------------------------------------------------------------- */

static enum shoal_err drop_former(void *reader, struct errbuf *why)
{
    struct sleep_reader *r = reader;
    struct directory *d = r->config->directory;
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(d);
    const bool is_current = directory_is_current(d);
    if (atomic_load(&r->has_opened)) {
        job_wake_in(&r->dropper, LOOK_MS);
    }
    if (is_current && atomic_load(&r->targets->dropped_epoch) == m->epoch) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = sealed_shelf_drop(gateway_shelf(r->config->gateway), r,
                                                is_current ? names_copy : NULL, m, why);
    if (rc == SHOAL_OK) {
        atomic_store(&r->targets->dropped_epoch, m->epoch);
    } else if (rc == SHOAL_EBUSY) {
        job_wake_in(&r->dropper, AGAIN_MS);
    }
    return rc == SHOAL_EBUSY ? SHOAL_OK : rc;
}

/* Counts the gateways that are behind the map, and names them unless `each` is NULL. */
static enum shoal_err find_stale(const struct sleep_reader *r, uint64_t epoch, stale_cache_fn *each,
                                 void *arg, size_t *count)
{
    SCOPED(gateway_notices_release) struct gateway_notices others = { .list = NULL };
    TRY(store_sharing_read(r->config, &others));
    *count = atomic_load(&r->targets->dropped_epoch) < epoch;
    if (*count > 0 && each != NULL) {
        each(arg, r->config->name);
    }
    for (size_t i = 0; i < others.len; i++) {
        const bool is_stale = others.list[i].reads_sleepers && others.list[i].dropped_epoch < epoch;
        *count += is_stale;
        if (is_stale && each != NULL) {
            each(arg, others.list[i].name);
        }
    }
    return SHOAL_OK;
}

enum shoal_err sleep_reader_await(struct sleep_reader *r, uint64_t epoch, uint64_t deadline_ns,
                                  stale_cache_fn *each, void *arg)
{
    const struct clock *clock = r->config->clock;
    size_t count = 0;
    TRY(find_stale(r, epoch, NULL, NULL, &count));
    while (count > 0 && clock_mono_ns(clock) < deadline_ns && !atomic_load(&r->targets->stopping)) {
        clock_pause_until(clock, clock_mono_ns(clock) + (AGAIN_MS * NS_PER_MS));
        directory_gossip(r->config->directory);
        TRY(find_stale(r, epoch, NULL, NULL, &count));
    }
    return count == 0 ? SHOAL_OK : find_stale(r, epoch, each, arg, &count);
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err sleep_reader_new(struct backup_targets *targets, struct sleep_reader **out,
                                struct errbuf *why)
{
    const struct backups_config *config = targets->list[0].config;
    SCOPED(mem_free) struct sleep_reader *r = mem_calloc(1, sizeof(*r));
    TRY_ALLOC(r);
    r->config = config;
    r->targets = targets;
    r->dropper = (struct job){ .name = "sleep-cache",
                               .run = drop_former,
                               .arg = r,
                               .retry_ms = LOOK_MS,
                               .group = directory_jobs(config->directory),
                               .follows_catalog = true,
                               .failure = "the cache still has blocks of collections that woke" };
    TRY(job_start(&r->dropper, why));
    gateway_set_reader(config->gateway, read_sleeper, r);
    *out = TAKE(r);
    return SHOAL_OK;
}

void sleep_reader_free(struct sleep_reader *r)
{
    if (r == NULL) {
        return;
    }
    job_stop(&r->dropper);
    gateway_set_reader(r->config->gateway, NULL, NULL);
    /* Its shards read from the targets. Blocks that stay end with the process. */
    (void)!sealed_shelf_drop(gateway_shelf(r->config->gateway), r, NULL, NULL, NULL);
    mem_free(r);
}
