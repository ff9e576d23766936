/* Giving a store its key, and wrapping that by another master key.
 *
 * The key is saved first, marked as converting. Then the JSON objects that the store has are
 * encrypted in place, each kind under the lock of its writers, who look for the key after they take
 * that lock. At last the mark goes, and no plain JSON object is accepted any more. After a kill all
 * is repeated. Plain parts stay, and their encrypted lists vouch for them. */
#include "base/log.h"
#include "base/pool_each.h"
#include "server/backup/backups_private.h"
#include "server/backup/sleep_index.h"
#include "server/backup/sleep_store.h"
#include "server/directory/directory_version.h"

/* --- converting ------------------------------------------------------------------------------- */

#define NAME_BYTES_MAX SLEEP_OBJECT_NAME_MAX
static_assert(BACKUP_OBJECT_NAME_MAX <= NAME_BYTES_MAX, "all names fit");

struct store_conversion {
    struct store_cipher *store;
    const atomic_bool *stopping;
    struct buf names; /* of NAME_BYTES_MAX each */
    atomic_bool has_failed;
    struct errbuf failure; /* the first one's, who sets has_failed */
};

static struct store_conversion begin_conversion(const struct backups_work *work)
{
    struct backup_target *t = work->site->target;
    return (struct store_conversion){ .store = &t->channels[CHANNEL_BACKUPS].cipher,
                                      .stopping = &t->all->stopping,
                                      .names = buf_make(SIZE_MAX / 2) };
}

static void conversion_release(struct store_conversion *c)
{
    buf_release(&c->names);
}
SCOPE_VALUE(struct store_conversion, conversion_release);

/* The buffer keeps a failure. */
static void add_name(struct store_conversion *c, const char *name)
{
    char padded[NAME_BYTES_MAX] = "";
    (void)slice_put(padded, sizeof(padded), 0, slice_from_str(name));
    (void)buf_append(&c->names, padded, sizeof(padded));
}

static bool convert_one(void *arg, size_t i, unsigned worker)
{
    struct store_conversion *c = arg;
    struct errbuf why = {};
    (void)worker;
    const enum shoal_err rc = atomic_load(c->stopping)
                                  ? SHOAL_ECANCELED
                                  : store_cipher_convert(
                                        c->store, c->names.data + (i * NAME_BYTES_MAX), &why);
    if (rc != SHOAL_OK && !atomic_exchange(&c->has_failed, true)) {
        (void)err_set(&c->failure, rc, "%s", err_why(&why, rc));
    }
    return rc == SHOAL_OK;
}

static enum shoal_err convert_named(struct store_conversion *c, struct errbuf *why)
{
    const struct pool_config config = { .name = "encrypt",
                                        .threads_len = BACKUP_CALLS_MAX - 1,
                                        .queue_len_max = BACKUP_CALLS_MAX };
    const size_t len = c->names.len / NAME_BYTES_MAX;
    struct pool *pool = NULL; /* Few objects are not worth threads. */
    TRY(c->names.failed);
    TRY(len > BACKUP_CALLS_MAX ? pool_new(&config, &pool, why) : SHOAL_OK);
    pool_each(pool, config.threads_len, len, convert_one, c);
    pool_free(pool);
    return c->failure.code == SHOAL_OK ? SHOAL_OK : err_pass(why, &c->failure);
}

static enum shoal_err convert_backups(const struct backups_work *work, struct errbuf *why)
{
    SCOPED(conversion_release) struct store_conversion c = begin_conversion(work);
    char name[BACKUP_OBJECT_NAME_MAX];
    add_name(&c, BACKUP_INDEX);
    add_name(&c, BACKUP_INDEX_COPY);
    add_name(&c, BACKUP_CHECKS);
    for (const struct backup *b = work->index.list; b < work->index.list + work->index.len; b++) {
        backup_catalog_object(b, name);
        add_name(&c, name);
        for (size_t n = 0; n < b->collections_len; n++) {
            backup_object(b, n, name);
            add_name(&c, name);
        }
    }
    return convert_named(&c, why);
}

static void add_sleeper(struct store_conversion *c, uint64_t object)
{
    char name[SLEEP_OBJECT_NAME_MAX];
    sleep_store_name(object, SLEEP_PARTS, name);
    add_name(c, name);
    sleep_store_name(object, SLEEP_DESCRIPTION, name);
    add_name(c, name);
}

/* The catalog knows snapshots that a damaged list lacks, and those that were given up half-way. */
static enum shoal_err convert_sleepers(const struct backups_work *work, struct sleep_index *listed,
                                       struct errbuf *why)
{
    SCOPED(conversion_release) struct store_conversion c = begin_conversion(work);
    struct directory *d = work->site->backups->config.directory;
    TRY(directory_confirm(d, work->deadline_ns, why));
    TRY(sleep_index_load(work->store, work->arena, listed, why));
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(d);
    add_name(&c, SLEEP_INDEX);
    for (size_t page = 0; listed->is_split && page < SLEEP_PAGES; page++) {
        char name[SLEEP_PAGE_NAME_MAX];
        sleep_page_name(page, name);
        add_name(&c, name);
    }
    for (size_t i = 0; i < listed->len; i++) {
        add_sleeper(&c, listed->list[i].object);
    }
    for (size_t i = 0; i < m->collections_len; i++) {
        const uint64_t object = m->collections[i]->sleep.object;
        if (object != 0 && !sleep_index_keeps(listed, object)) {
            add_sleeper(&c, object);
        }
    }
    for (size_t i = 0; i < m->discarded_len; i++) {
        add_sleeper(&c, m->discarded[i]);
    }
    return convert_named(&c, why);
}

static enum shoal_err convert_all(const struct backups_work *work, struct errbuf *why)
{
    struct backup_target *t = work->site->target;
    struct sleep_index sleepers;
    TRY(convert_backups(work, why));
    TRY(backup_target_begin(t, CHANNEL_SLEEP, work->deadline_ns, why));
    const enum shoal_err rc = convert_sleepers(work, &sleepers, why);
    backup_target_end(t, CHANNEL_SLEEP);
    TRY(rc);
    TRY(backups__convert_protections(work, &sleepers, why));
    if (work->index.len + sleepers.len > 0) {
        log_warn("the store had no key; what it has now stays unencrypted until it is removed",
                 LOG_STR("store", t->url), LOG_U64("backups", work->index.len),
                 LOG_U64("sleeping", sleepers.len));
    }
    return SHOAL_OK;
}

/* --- the key ---------------------------------------------------------------------------------- */

static struct backup_store *bare_store(const struct backups_work *work)
{
    return &work->site->target->channels[CHANNEL_BACKUPS].base;
}

/* A change of the key would lock the owner out. */
static enum shoal_err check_owner(const struct backups_work *work, struct errbuf *why)
{
    return work->owner.is_owner
               ? SHOAL_OK
               : err_set(why, SHOAL_ECONFLICT,
                         "only the cluster that owns a store encrypts it or rotates its key; take "
                         "it over by `shoal snapshot restore latest` or `shoal snapshot adopt`");
}

/* Reading the lists, here and for the work, fails if the store has only lost its key. */
static enum shoal_err draw_key(const struct backups_work *work, struct store_key *out,
                               struct errbuf *why)
{
    struct sleep_index sleepers;
    TRY(directory_require(work->site->backups->config.directory, CLUSTER_0_7, "encrypting a store",
                          why));
    TRY(check_owner(work, why));
    TRY(sleep_index_load(work->store, work->arena, &sleepers, why));
    TRY(cipher_key_draw(&out->key, why));
    out->is_converting = true;
    return store_keys_save(&work->site->target->keys, bare_store(work), out, NULL, why);
}

enum shoal_err backups__encrypt(const struct backups_work *work, struct errbuf *why)
{
    struct store_keys *keys = &work->site->target->keys;
    SCOPED(store_key_wipe) struct store_key key = store_keys_known(keys);
    if (!store_keys_are_pending(keys)) {
        return SHOAL_OK;
    }
    TRY(cipher_key_is_set(&key.key) ? store_keys_mend(keys, bare_store(work), why)
                                    : draw_key(work, &key, why));
    if (!key.is_converting) {
        return SHOAL_OK;
    }
    TRY(check_owner(work, why));
    TRY_PREFIX(convert_all(work, why), why, "encrypting the store");
    key.is_converting = false;
    return store_keys_save(keys, bare_store(work), &key, NULL, why);
}

bool backups__must_encrypt(const struct backups_work *work)
{
    return work->owner.is_owner && store_keys_are_pending(&work->site->target->keys);
}

enum shoal_err backups__encrypt_site(struct backup_site *site, uint64_t deadline_ns,
                                     struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(BACKUP_ARENA_MAX);
    struct backups_work work;
    if (!store_keys_are_pending(&site->target->keys)) {
        return SHOAL_OK;
    }
    TRY(backups__begin(site, deadline_ns, &arena, &work, why));
    const enum shoal_err rc = backups__encrypt(&work, why);
    backups__end(&work);
    return rc;
}

/* --- rotating --------------------------------------------------------------------------------- */

static enum shoal_err rotate_in_turn(const struct backups_work *work, struct key_rotation *out,
                                     struct errbuf *why)
{
    struct store_keys *keys = &work->site->target->keys;
    TRY(check_owner(work, why));
    TRY(backups__encrypt(work, why));
    bool has_changed = false;
    TRY(store_keys_rotate(keys, bare_store(work), out->master_key, &has_changed, &out->keys, why));
    log_info("the key of a store was wrapped anew", LOG_STR("store", work->site->target->url),
             LOG_STR("master_key_id", out->master_key));
    out->stores++;
    out->rotated += has_changed;
    return SHOAL_OK;
}

static enum shoal_err rotate_site(struct backup_site *site, uint64_t deadline_ns,
                                  struct key_rotation *out, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(BACKUP_ARENA_MAX);
    struct backups_work work;
    TRY(backups__begin(site, deadline_ns, &arena, &work, why));
    const enum shoal_err rc = rotate_in_turn(&work, out, why);
    backups__end(&work);
    return rc;
}

enum shoal_err backups_rotate_key(struct backups *b, uint64_t deadline_ns, struct key_rotation *out,
                                  struct errbuf *why)
{
    struct errbuf failure = {};
    *out = (struct key_rotation){};
    if (!store_keys_have_master(&b->targets.list[0].keys)) {
        return err_refuse(why, "this process has no master key; give it by " STORE_KEY_OPTIONS);
    }
    for (size_t i = 0; i < b->targets.len; i++) {
        struct errbuf cause = {};
        const enum shoal_err rc = rotate_site(&b->sites[i], deadline_ns, out, &cause);
        if (backups__name_store(&b->sites[i], rc, &cause) != SHOAL_OK) {
            (void)err_set(&failure, rc, "keep the former master key, and repeat the rotation: %s",
                          err_why(&cause, rc));
        }
    }
    return failure.code == SHOAL_OK ? SHOAL_OK : err_pass(why, &failure);
}
