/* Store over LMDB: environments and their tables. See store.h for the contract; store_txn.c has the
 * transactions, and the locks. */
#include "base/temporary_directory.h"
#include "shard/store/store_doubt.h"
#include "shard/store/store_mdb.h"

#include "base/disk.h"
#include "base/mem.h"

#include <assert.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

/* What a transaction may add to the file beside one long value. */
#define TRANSACTION_BYTES ((uint64_t)1 << 20)

const char *store__path(const struct store *s)
{
    return s->disk.path;
}

void store__doubt(const struct store *s)
{
    if (!s->disk.read_only) {
        (void)store_doubt(s->disk.path, NULL); /* without it, the same is met again */
    }
}

void store__condemn(struct store *s, enum shoal_err rc)
{
    atomic_store(&s->condemned, (int)rc);
}

enum shoal_err store__check_fit(const struct store *s, struct errbuf *why)
{
    const enum shoal_err rc = (enum shoal_err)atomic_load_explicit(&s->condemned,
                                                                   memory_order_relaxed);
    return rc == SHOAL_OK ? rc
                          : err_set(why, rc,
                                    "%s has damaged pages; put a sound copy of the file in its "
                                    "place and start again",
                                    s->disk.path);
}

/* --- open and close --------------------------------------------------------------------------- */

size_t store__round_to_pages(size_t bytes)
{
    const size_t page = (size_t)sysconf(_SC_PAGESIZE);
    size_t rounded = 0;
    if (!size_add(bytes, page - 1, &rounded)) {
        return SIZE_MAX / page * page;
    }
    return rounded / page * page;
}

static unsigned env_flags(const struct store_config *config)
{
    unsigned flags = MDB_NOSUBDIR | MDB_NOTLS | MDB_NORDAHEAD;
    if (config->read_only) {
        return flags | MDB_RDONLY | MDB_NOLOCK;
    }
    if (temporary_directory_holds(config->path)) {
        flags |= MDB_NOSYNC;
    }
    switch (config->sync) {
    case STORE_SYNC_FULL: break;
    case STORE_SYNC_NO_META: flags |= MDB_NOMETASYNC; break;
    case STORE_SYNC_BUILD: flags |= MDB_NOSYNC | (config->maps_writes ? MDB_WRITEMAP : 0); break;
    }
    return flags;
}

static enum shoal_err env_create(struct store *s, MDB_env **out, struct errbuf *why)
{
    const int mrc = mdb_env_create(out);
    if (mrc != MDB_SUCCESS) {
        *out = NULL;
        return store__fail(s, mrc, why, "create environment");
    }
    return SHOAL_OK;
}

/* See store_disk.c. Nobody else has the file, so it needs no lock. */
static enum shoal_err file_make(struct store *s, struct errbuf *why)
{
    MDB_env *env = NULL;
    const char *aside = s->disk.aside_path;
    (void)unlink(aside); /* of a process that was killed here */
    enum shoal_err rc = env_create(s, &env, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    int mrc = mdb_env_open(env, aside, MDB_NOSUBDIR | MDB_NOLOCK, DISK_FILE_MODE);
    if (mrc == MDB_SUCCESS) {
        mrc = mdb_env_sync(env, 1);
    }
    mdb_env_close(env);
    rc = mrc == MDB_SUCCESS ? store_disk__take(&s->disk, why) : store__fail(s, mrc, why, "make");
    if (rc != SHOAL_OK) {
        (void)unlink(aside);
    }
    return rc;
}

static enum shoal_err env_open(struct store *s, const struct store_config *config,
                               struct errbuf *why)
{
    enum shoal_err rc = env_create(s, &s->env, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    /* LMDB raises it to what the file already uses; a read-only map is exactly that. */
    const size_t map_bytes = s->disk.read_only ? 1 : config->map_bytes;
    int mrc = mdb_env_set_maxreaders(s->env, STORE_READERS_MAX);
    if (mrc != MDB_SUCCESS) {
        return store__fail(s, mrc, why, "open");
    }
    mrc = mdb_env_set_maxdbs(s->env, config->tables_max);
    if (mrc != MDB_SUCCESS) {
        return store__fail(s, mrc, why, "open");
    }
    mrc = mdb_env_set_mapsize(s->env, store__round_to_pages(map_bytes));
    if (mrc != MDB_SUCCESS) {
        return store__fail(s, mrc, why, "open");
    }
    mrc = mdb_env_open(s->env, s->disk.path, env_flags(config), DISK_FILE_MODE);
    return mrc == MDB_SUCCESS ? SHOAL_OK : store__fail(s, mrc, why, "open");
}

uint64_t store__bytes_named(struct store *s)
{
    MDB_envinfo info;
    MDB_stat stat;
    mdb_env_info(s->env, &info);
    mdb_env_stat(s->env, &stat);
    return ((uint64_t)info.me_last_pgno + 1) * stat.ms_psize;
}

enum shoal_err store__allocate_for(struct store *s, size_t len, struct errbuf *why)
{
    return s->maps_writes ? store_disk__allocate(
                                s->disk.path, store__bytes_named(s) + len + TRANSACTION_BYTES, why)
                          : SHOAL_OK;
}

static enum shoal_err open_all(struct store *s, const struct store_config *config,
                               struct errbuf *why)
{
    enum shoal_err rc = store_disk__open(&s->disk, config->path, config->read_only, config->reserve,
                                         why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    bool passed = false;
    if (!s->disk.is_new) {
        rc = store_check_version(s->disk.fd, s->disk.path, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        const struct store_check pages = { .fd = s->disk.fd,
                                           .path = s->disk.path,
                                           .passed = &passed };
        rc = config->read_only ? store_check(&pages, why) : store_doubt__settle(&pages, why);
    }
    atomic_store(&s->sound, !passed);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const bool is_durable = s->keeps_reserve && !temporary_directory_holds(s->disk.path);
    const bool is_made = s->disk.is_new && is_durable; /* here, with its name */
    if (is_made) {
        rc = file_make(s, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    rc = env_open(s, config, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = store_disk__lengthen(&s->disk, store__bytes_named(s), why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    /* Of a file that was there, too: whoever made it may have been killed before this. */
    if (is_durable && !is_made) {
        rc = store_disk__sync_name(&s->disk, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    /* The last writer may have been killed between writing a commit and syncing it. Readers find
     * that commit, and take it for durable. */
    if (is_durable && !is_made && config->sync == STORE_SYNC_FULL) {
        rc = store_sync(s, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    MDB_envinfo info;
    mdb_env_info(s->env, &info);
    s->map_bytes = info.me_mapsize;
    store_reader_check(s);
    return SHOAL_OK;
}

enum shoal_err store_open(const struct store_config *config, struct store **out, struct errbuf *why)
{
    *out = NULL;
    if (config->path == NULL || config->tables_max == 0 || config->tables_max > STORE_TABLES_MAX) {
        return err_set(why, SHOAL_EINVAL, "store: a path and 1..%d tables are needed",
                       STORE_TABLES_MAX);
    }
    struct store *s = mem_calloc(1, sizeof(*s));
    if (s == NULL) {
        return SHOAL_ENOMEM;
    }
    s->keeps_reserve = !config->read_only && config->sync != STORE_SYNC_BUILD;
    s->maps_writes = config->maps_writes && config->sync == STORE_SYNC_BUILD;
    s->clock = config->clock;
    s->map_bytes_max = store__round_to_pages(config->map_bytes_max);
    mutex_init(&s->writer);
    mutex_init(&s->gate);
    cond_init(&s->gate_opened);
    cond_init(&s->readers_left);
    enum shoal_err rc = open_all(s, config, why);
    if (rc != SHOAL_OK) {
        store_close(s);
        return rc;
    }
    *out = s;
    return SHOAL_OK;
}

void store_close(struct store *s)
{
    if (s == NULL) {
        return;
    }
    assert(s->readers == 0);
    overlay_unref(s->overlay);
    if (s->env != NULL) {
        mdb_env_close(s->env);
    }
    cond_release(&s->readers_left);
    cond_release(&s->gate_opened);
    mutex_release(&s->gate);
    mutex_release(&s->writer);
    store_disk__release(&s->disk);
    for (size_t i = 0; i < STORE_TABLES_MAX; i++) {
        mem_free(s->tables[i]);
    }
    mem_free(s->marks.of);
    mem_free(s);
}

/* --- tables ----------------------------------------------------------------------------------- */

struct tables_opening {
    const char *const *names;
    size_t len;
    MDB_dbi dbis[STORE_TABLES_MAX];
};

static enum shoal_err tables_make_in_txn(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct tables_opening *o = arg;
    for (size_t i = 0; i < o->len; i++) {
        const int mrc = mdb_dbi_open(txn->mdb, o->names[i], MDB_CREATE, &o->dbis[i]);
        if (mrc != MDB_SUCCESS) {
            return store__txn_failed(txn, mrc, why, "open table");
        }
    }
    return SHOAL_OK;
}

static enum shoal_err keep_names(struct store *s, const struct tables_opening *o,
                                 struct errbuf *why)
{
    assert(mutex_is_held(&s->writer));
    for (size_t i = 0; i < o->len; i++) {
        assert(o->dbis[i] >= STORE_TABLE_FIRST &&
               o->dbis[i] - STORE_TABLE_FIRST < STORE_TABLES_MAX);
        char **name = &s->tables[o->dbis[i] - STORE_TABLE_FIRST];
        if (*name == NULL) {
            *name = mem_strdup(o->names[i]);
        }
        if (*name == NULL) {
            return err_set(why, SHOAL_ENOMEM, "out of memory for table %s", o->names[i]);
        }
    }
    return SHOAL_OK;
}

/* Handles opened in a read transaction stay when that is committed rather than aborted. */
static enum shoal_err tables_find(struct store *s, struct tables_opening *o, struct errbuf *why)
{
    assert(mutex_is_held(&s->writer));
    MDB_txn *txn = NULL;
    int mrc = mdb_txn_begin(s->env, NULL, MDB_RDONLY, &txn);
    if (mrc != MDB_SUCCESS) {
        return store__fail(s, mrc, why, "begin reading");
    }
    for (size_t i = 0; i < o->len; i++) {
        mrc = mdb_dbi_open(txn, o->names[i], 0, &o->dbis[i]);
        if (mrc != MDB_SUCCESS) {
            mdb_txn_abort(txn);
            return mrc == MDB_NOTFOUND ? err_set(why, SHOAL_ENOTFOUND, "%s has no table %s",
                                                 s->disk.path, o->names[i])
                                       : store__fail(s, mrc, why, "open table");
        }
    }
    mrc = mdb_txn_commit(txn);
    return mrc == MDB_SUCCESS ? keep_names(s, o, why) : store__fail(s, mrc, why, "open table");
}

enum shoal_err store_tables_open(struct store *s, const char *const *names, size_t len,
                                 store_table *out, struct errbuf *why)
{
    assert(len <= STORE_TABLES_MAX);
    struct tables_opening o = { .names = names, .len = len };
    memset(out, 0, len * sizeof(*out));
    mutex_lock(&s->writer); /* LMDB opens one handle at a time */
    enum shoal_err rc = tables_find(s, &o, why);
    mutex_unlock(&s->writer);
    /* Only now: tables that are there open on a full disk, too. */
    if (rc == SHOAL_ENOTFOUND && !s->disk.read_only) {
        err_clear(why);
        rc = store_write(s, tables_make_in_txn, &o, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        mutex_lock(&s->writer);
        rc = keep_names(s, &o, why);
        mutex_unlock(&s->writer);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < len; i++) {
        out[i] = o.dbis[i];
    }
    return SHOAL_OK;
}

enum shoal_err store_table_open(struct store *s, const char *name, store_table *out,
                                struct errbuf *why)
{
    return store_tables_open(s, &name, 1, out, why);
}

/* --- the rest --------------------------------------------------------------------------------- */

enum shoal_err store_sync(struct store *s, struct errbuf *why)
{
    if (s->disk.read_only) {
        return SHOAL_OK;
    }
    mutex_lock(&s->writer);
    enum shoal_err rc = s->failed;
    if (rc != SHOAL_OK) {
        rc = err_set(why, rc, "%s: an earlier write failed; open it again", s->disk.path);
        goto done;
    }
    rc = store__flush(s, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    /* To write through the map, LMDB has made the file as long as the map. */
    rc = s->maps_writes ? store_disk__resize(&s->disk, store__bytes_named(s), why)
                        : store_disk__lengthen(&s->disk, store__bytes_named(s), why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    const int mrc = temporary_directory_holds(s->disk.path) ? MDB_SUCCESS : mdb_env_sync(s->env, 1);
    if (mrc != MDB_SUCCESS) {
        rc = store__fail(s, mrc, why, "sync");
        s->failed = SHOAL_EIO; /* commits that returned may be lost: no later one may follow */
    }
done:
    mutex_unlock(&s->writer);
    return rc;
}

uint64_t store_commits(const struct store *s)
{
    return atomic_load(&s->commits);
}

void store_stats(struct store *s, struct store_stats *out)
{
    *out = (struct store_stats){ .commits = store_commits(s) };
    struct store_txn *txn = NULL;
    if (store_read_begin(s, &txn, NULL) != SHOAL_OK) {
        return;
    }
    assert(txn != NULL);
    MDB_envinfo info;
    MDB_stat stat;
    mdb_env_info(s->env, &info);
    mdb_env_stat(s->env, &stat);
    out->map_bytes = info.me_mapsize;
    out->used_bytes = store__bytes_named(s);
    out->free_bytes = store__free_pages(txn) * stat.ms_psize;
    out->file_bytes_max = store_disk__file_bytes_max();
    store_read_end(txn);
    mutex_lock(&s->gate);
    out->readers = s->readers;
    mutex_unlock(&s->gate);
}

void store_reader_check(struct store *s)
{
    int dead = 0;
    (void)mdb_reader_check(s->env, &dead); /* nothing to do about a failure: it is asked again */
}
