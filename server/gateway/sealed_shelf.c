#include "server/gateway/sealed_shelf.h"

#include "base/array.h"
#include "base/hash_map.h"
#include "base/job.h"
#include "base/mem.h"
#include "base/order.h"
#include "base/work.h"
#include "server/gateway/collection_cache.h"
#include "server/gateway/store_cache.h"

#define TIDY_MS 1000U
#define COPIERS_LEN 2U
/* So many collections are taken off the shelf while its mutex is held. */
#define CLOSING_MAX 64U

/* It stays while its collection is open or in use, and while the cache has blocks of it. */
struct shelf_entry {
    const void *keeper;
    uint64_t owner;
    char *name;
    struct collection *collection;    /* a reference; NULL: it is closed */
    struct sealed_collection *sealed; /* behind that one's channels */
    uint64_t version;
    uint64_t used_ns;
    atomic_uint alive; /* its sealed collections that are not freed yet */
    unsigned visitors; /* calls of sealed_shelf_open that load or wait */
    bool is_loading;
    uint64_t loads;         /* that have ended */
    struct errbuf *failure; /* of the last one, while there are visitors; NULL: none */
};

struct sealed_shelf {
    struct collection_cache *cache;
    const struct gateway_config *gateway;
    struct mutex mutex; /* guards what follows, and the entries */
    struct cond loaded;
    struct shelf_entry **entries; /* ascending by owner */
    size_t len, cap;
    struct shelf_entry *open[SEALED_SHELF_SHARDS_MAX + 1];
    size_t open_len;
    struct pool *copiers; /* The first collection starts it, and the job. */
    struct job tidier;
    bool has_tidier;
};

/* Freeing a collection may block, so it is done when the mutex was given back. */
struct shelf_closing {
    struct collection *list[CLOSING_MAX];
    size_t len;
};

static void closing_end(struct shelf_closing *closing)
{
    while (closing->len > 0) {
        collection_unref(closing->list[--closing->len]);
    }
}
SCOPE_VALUE(struct shelf_closing, closing_end);

static uint64_t now_ns(const struct sealed_shelf *s)
{
    return clock_mono_ns(s->gateway->clock);
}

/* --- closing ---------------------------------------------------------------------------------- */

static void close_entry(struct sealed_shelf *s, struct shelf_entry *e,
                        struct shelf_closing *closing)
{
    size_t at = 0;
    while (s->open[at] != e) {
        at++;
    }
    s->open[at] = s->open[--s->open_len];
    closing->list[closing->len++] = TAKE(e->collection);
    e->sealed = NULL;
}

/* Returns the collection that is to be closed next, or NULL. The last used one may be too large. */
static struct shelf_entry *find_surplus(const struct sealed_shelf *s)
{
    const uint64_t now = now_ns(s);
    struct shelf_entry *oldest = NULL;
    uint64_t bytes = 0;
    size_t shards = 0;
    for (size_t i = 0; i < s->open_len; i++) {
        struct shelf_entry *e = s->open[i];
        const struct sealed_use use = sealed_collection_use(e->sealed);
        if (use.should_close || e->used_ns + SEALED_SHELF_IDLE_NS < now) {
            return e;
        }
        bytes += use.memory_bytes;
        shards += sealed_collection_len(e->sealed);
        oldest = oldest == NULL || e->used_ns < oldest->used_ns ? e : oldest;
    }
    const bool is_full = bytes > SEALED_SHELF_MEMORY_MAX || shards > SEALED_SHELF_SHARDS_MAX;
    return is_full && s->open_len > 1 ? oldest : NULL;
}

static void close_surplus(struct sealed_shelf *s, struct shelf_closing *closing)
{
    while (closing->len < CLOSING_MAX) {
        struct shelf_entry *e = find_surplus(s);
        if (e == NULL) {
            return;
        }
        close_entry(s, e, closing);
    }
}

static enum shoal_err tidy(void *shelf, struct errbuf *why)
{
    struct sealed_shelf *s = shelf;
    SCOPED(closing_end) struct shelf_closing closing = { .len = 0 };
    SCOPED_LOCK(&s->mutex);
    (void)why;
    close_surplus(s, &closing);
    if (s->open_len > 0) {
        job_wake_in(&s->tidier, TIDY_MS);
    }
    return SHOAL_OK;
}

/* --- opening ---------------------------------------------------------------------------------- */

static void entry_free(struct shelf_entry *e)
{
    mem_free(e->name);
    mem_free(e->failure);
    mem_free(e);
}
SCOPE_POINTER(struct shelf_entry, entry_free);

static enum shoal_err find_entry(struct sealed_shelf *s, const struct sealed_order *order,
                                 struct shelf_entry **out)
{
    size_t at = 0;
    LOWER_BOUND(at, s->len, s->entries[at]->owner < order->owner);
    if (at < s->len && s->entries[at]->owner == order->owner) {
        *out = s->entries[at];
        return SHOAL_OK;
    }
    SCOPED(entry_free) struct shelf_entry *e = mem_calloc(1, sizeof(*e));
    TRY_ALLOC(e);
    e->keeper = order->keeper;
    e->owner = order->owner;
    e->name = mem_strdup(order->as->name);
    TRY_ALLOC(e->name);
    TRY(ARRAY_INSERT(NULL, s->entries, s->len, &s->cap, at, e));
    *out = TAKE(e);
    return SHOAL_OK;
}

static enum shoal_err start_helpers(struct sealed_shelf *s, struct errbuf *why)
{
    const struct pool_config copiers = { .name = "sealed-copy",
                                         .threads_len = COPIERS_LEN,
                                         .queue_len_max = SEALED_SHELF_SHARDS_MAX,
                                         .low_priority = true };
    TRY(s->copiers == NULL ? pool_new(&copiers, &s->copiers, why) : SHOAL_OK);
    TRY(s->has_tidier ? SHOAL_OK : job_start(&s->tidier, why));
    s->has_tidier = true;
    return SHOAL_OK;
}

struct load_limit {
    const struct clock *clock;
    uint64_t deadline_ns;
};

static enum shoal_err check_deadline(const void *arg)
{
    const struct load_limit *limit = arg;
    return clock_mono_ns(limit->clock) < limit->deadline_ns ? SHOAL_OK : SHOAL_ETIMEOUT;
}

/* The mutex is not held. *sealed_out lives as long as *out. */
static enum shoal_err load(struct sealed_shelf *s, const struct sealed_order *order,
                           struct shelf_entry *e, struct sealed_collection **sealed_out,
                           struct collection **out, struct errbuf *why)
{
    const struct sealed_collection_config config = {
        .gateway = s->gateway, .as = order->as, .copiers = s->copiers, .alive = &e->alive
    };
    const struct load_limit limit = { s->gateway->clock, order->deadline_ns };
    struct work_meter meter = { .check = check_deadline, .arg = &limit };
    SCOPED(sealed_origin_release) struct sealed_origin origin = { .arg = NULL };
    SCOPED(sealed_collection_unref) struct sealed_collection *sealed = NULL;
    work_begin(&meter);
    const enum shoal_err loaded = order->load(order->arg, &origin, why);
    (void)work_end(&meter, loaded, NULL); /* The load knows best why its time has run out. */
    TRY(loaded);
    origin.place.cache = s->gateway->store_cache->blocks;
    origin.place.owner = order->owner;
    if (origin.place.tenant == 0) {
        origin.place.tenant = hash_slice(slice_from_str(order->as->name));
    }
    TRY(sealed_collection_new(&config, &origin, &sealed, why));
    *sealed_out = sealed;
    return collection_cache_make_sealed(s->cache, order->as, sealed, out, why);
}

/* The mutex is held, and given away meanwhile. */
static enum shoal_err load_entry(struct sealed_shelf *s, const struct sealed_order *order,
                                 struct shelf_entry *e, struct shelf_closing *closing,
                                 struct errbuf *why)
{
    struct sealed_collection *sealed = NULL;
    struct collection *collection = NULL;
    struct errbuf cause = { 0 };
    TRY(start_helpers(s, why));
    e->is_loading = true;
    mutex_unlock(&s->mutex);
    const enum shoal_err rc = load(s, order, e, &sealed, &collection, &cause);
    mutex_lock(&s->mutex);
    e->is_loading = false;
    e->loads++;
    mem_free(TAKE(e->failure));
    cond_broadcast(&s->loaded);
    if (rc != SHOAL_OK) {
        cause.code = rc;
        /* Another request may have more time. Without memory each loads for itself. */
        e->failure = rc == SHOAL_ETIMEOUT ? NULL : mem_alloc(sizeof(cause));
        if (e->failure != NULL) {
            *e->failure = cause;
        }
        return err_pass(why, &cause);
    }
    if (e->collection != NULL) {
        close_entry(s, e, closing);
    }
    e->collection = collection;
    e->sealed = sealed;
    e->version = order->version;
    e->used_ns = now_ns(s);
    s->open[s->open_len++] = e;
    job_wake_in(&s->tidier, TIDY_MS);
    return SHOAL_OK;
}

static enum shoal_err wait_for_load(struct sealed_shelf *s, const struct sealed_order *order,
                                    struct errbuf *why)
{
    if (order->wait != NULL) {
        return order->wait(order->arg, &s->loaded, &s->mutex, why);
    }
    if (now_ns(s) >= order->deadline_ns) {
        return err_set(why, SHOAL_ETIMEOUT, "`%s` is still being opened", order->as->name);
    }
    (void)clock_wait_until(s->gateway->clock, &s->loaded, &s->mutex, order->deadline_ns);
    return SHOAL_OK;
}

static bool has_version(const struct shelf_entry *e, const struct sealed_order *order)
{
    return e->collection != NULL && e->version == order->version;
}

static enum shoal_err visit(struct sealed_shelf *s, const struct sealed_order *order,
                            struct shelf_entry *e, struct shelf_closing *closing,
                            struct errbuf *why)
{
    const uint64_t loads = e->loads;
    while (!has_version(e, order)) {
        if (e->loads != loads && e->failure != NULL) {
            return err_pass(why, e->failure);
        }
        TRY(e->is_loading ? wait_for_load(s, order, why) : load_entry(s, order, e, closing, why));
    }
    return SHOAL_OK;
}

enum shoal_err sealed_shelf_open(struct sealed_shelf *s, const struct sealed_order *order,
                                 struct collection **out, struct errbuf *why)
{
    struct shelf_entry *e = NULL;
    *out = NULL;
    SCOPED(closing_end) struct shelf_closing closing = { .len = 0 };
    SCOPED_LOCK(&s->mutex);
    TRY(find_entry(s, order, &e));
    const bool was_open = has_version(e, order);
    e->visitors++;
    const enum shoal_err rc = visit(s, order, e, &closing, why);
    if (--e->visitors == 0) {
        mem_free(TAKE(e->failure));
    }
    TRY(rc);
    e->used_ns = now_ns(s);
    collection_ref(e->collection);
    *out = e->collection;
    if (!was_open) {
        close_surplus(s, &closing);
    }
    return SHOAL_OK;
}

/* --- dropping --------------------------------------------------------------------------------- */

struct shelf_choice {
    const void *keeper;
    sealed_keeps_fn *keeps;
    void *arg;
};

static bool is_unwanted(const struct shelf_choice *c, const struct shelf_entry *e)
{
    return e->keeper == c->keeper && (c->keeps == NULL || !c->keeps(c->arg, e->name, e->owner));
}

/* Returns whether there may be more. */
static bool close_unwanted(struct sealed_shelf *s, const struct shelf_choice *choice)
{
    SCOPED(closing_end) struct shelf_closing closing = { .len = 0 };
    SCOPED_LOCK(&s->mutex);
    for (size_t i = s->open_len; i-- > 0 && closing.len < CLOSING_MAX;) {
        if (is_unwanted(choice, s->open[i])) {
            close_entry(s, s->open[i], &closing);
        }
    }
    return closing.len == CLOSING_MAX;
}

static enum shoal_err wipe(const struct sealed_shelf *s, const struct shelf_entry *e,
                           struct errbuf *why)
{
    if (e->visitors > 0 || atomic_load(&e->alive) > 0) {
        return err_set(why, SHOAL_EBUSY, "requests still read a former state of `%s`", e->name);
    }
    return block_cache_drop(s->gateway->store_cache->blocks, e->owner, NULL, 0, why);
}

enum shoal_err sealed_shelf_drop(struct sealed_shelf *s, const void *keeper, sealed_keeps_fn *keeps,
                                 void *arg, struct errbuf *why)
{
    const struct shelf_choice choice = { keeper, keeps, arg };
    struct errbuf failure = { 0 };
    while (close_unwanted(s, &choice)) {
    }
    SCOPED_LOCK(&s->mutex);
    const size_t had = s->len;
    s->len = 0;
    for (size_t i = 0; i < had; i++) {
        struct shelf_entry *e = s->entries[i];
        if (is_unwanted(&choice, e) && wipe(s, e, &failure) == SHOAL_OK) {
            entry_free(e);
        } else {
            s->entries[s->len++] = e;
        }
    }
    return failure.code == SHOAL_OK ? SHOAL_OK : err_pass(why, &failure);
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err sealed_shelf_new(struct collection_cache *cache, struct sealed_shelf **out)
{
    struct sealed_shelf *s = mem_calloc(1, sizeof(*s));
    TRY_ALLOC(s);
    s->cache = cache;
    s->gateway = cache->config;
    s->tidier =
        (struct job){ .name = "sealed-shelf", .run = tidy, .arg = s, .first_ms = JOB_WHEN_WOKEN };
    mutex_init(&s->mutex);
    cond_init(&s->loaded);
    *out = s;
    return SHOAL_OK;
}

void sealed_shelf_free(struct sealed_shelf *s)
{
    if (s == NULL) {
        return;
    }
    job_stop(&s->tidier);
    for (size_t i = 0; i < s->len; i++) {
        collection_unref(s->entries[i]->collection);
        entry_free(s->entries[i]);
    }
    mem_free((void *)s->entries);
    pool_free(s->copiers);
    cond_release(&s->loaded);
    mutex_release(&s->mutex);
    mem_free(s);
}
