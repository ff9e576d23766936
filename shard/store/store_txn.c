/* Transactions of a store, and the growth of its map.
 *
 * Locks, in the order they are taken: `writer`, then `gate`. `writer` is held for the whole of a
 * write transaction, its sync included: LMDB has one writer, and waiting here rather than on LMDB's
 * own process-shared mutex keeps the map's growth under the same lock. `gate` is held for a few
 * instructions only.
 *
 * Growth. LMDB cannot move its map while any transaction of the process is live, and does not check
 * that. So every reader passes the gate: it counts itself in, and a grower, who holds `writer` and
 * has ended its own transaction, closes the gate, waits until the count is zero, moves the map and
 * opens the gate again. A reader that does not leave in time (GROW_WAIT_NS) makes the growth fail
 * with SHOAL_EFULL instead of stopping the store for ever; that happens when a thread writes while
 * it reads.
 *
 * After a failed write or sync. LMDB leaves the old state standing when a commit fails before its
 * meta page is written. With "no space" the store goes on; with any other failure what the disk
 * holds is unknown (the kernel may have dropped pages it could not write), so the store refuses all
 * later writes. Two cases need a closer look (write_failed). A failed meta page makes LMDB itself
 * refuse, also when space was the cause. And LMDB calls a write that a full disk cut short EIO. At
 * a commit errno tells the two apart, even if the disk has room again by now. Otherwise
 * store_disk.c looks whether the disk is full and nothing else went wrong.
 *
 * Room for deletes. Deleting copies pages before it frees any. So ordinary writes stop
 * STORE_RESERVE_BYTES early, in the map and on the disk, and store_write_freeing goes on.
 *
 * The overlay. Every commit flushes it first, so it always changes the file's last commit. A reader
 * takes the overlay and then begins its transaction. If that shows a later commit, the overlay has
 * been flushed in between, and the reader does without it. */
#include "shard/store/store_mdb.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/memory_budget.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* How long a growth waits for readers to leave. */
#define GROW_WAIT_NS 10000000000ull
/* With less room than this in the map or on the disk, no write is lazy. */
#define LAZY_ROOM_BYTES (4 * (uint64_t)STORE_RESERVE_BYTES)

/* --- the gate and growth ---------------------------------------------------------------------- */

/* `overlay` may be NULL. */
static void gate_enter(struct store *s, struct overlay **overlay)
{
    mutex_lock(&s->gate);
    while (s->growing) { /* ends within GROW_WAIT_NS */
        cond_wait(&s->gate_opened, &s->gate);
    }
    s->readers++;
    memory_thread.reads++;
    if (overlay != NULL) {
        *overlay = overlay_ref(s->overlay);
    }
    mutex_unlock(&s->gate);
}

void store__gate_enter(struct store *s)
{
    gate_enter(s, NULL);
}

void store__gate_leave(struct store *s)
{
    mutex_lock(&s->gate);
    assert(s->readers > 0);
    memory_thread.reads--;
    if (--s->readers == 0) {
        cond_signal(&s->readers_left);
    }
    mutex_unlock(&s->gate);
}

/* Whether the address space has room for a map of this size: LMDB gives its old map up before it
 * asks for the new one, and has none at all when that fails. */
static bool address_space_has(size_t bytes)
{
    void *probe = mmap(NULL, bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (probe == MAP_FAILED) {
        return false;
    }
    munmap(probe, bytes);
    return true;
}

static enum shoal_err map_move(struct store *s, size_t bytes, struct errbuf *why)
{
    assert(mutex_is_held(&s->gate));
    assert(s->growing && s->readers == 0);
    if (!address_space_has(bytes)) {
        return err_set(why, SHOAL_ENOMEM, "%s: no address space for a map of %zu bytes",
                       s->disk.path, bytes);
    }
    const int mrc = mdb_env_set_mapsize(s->env, bytes);
    if (mrc != MDB_SUCCESS) {
        s->failed = SHOAL_EIO; /* the map is gone */
        return err_set(why, SHOAL_EIO, "%s: map of %zu bytes: %s", s->disk.path, bytes,
                       mdb_strerror(mrc));
    }
    s->map_bytes = bytes;
    return SHOAL_OK;
}

/* Called by the writer between two transactions. */
static enum shoal_err map_grow(struct store *s, size_t ceiling, struct errbuf *why)
{
    assert(mutex_is_held(&s->writer));
    if (s->map_bytes >= ceiling) {
        return err_set(why, SHOAL_EFULL,
                       "%s is full: %zu bytes is the most it may hold; delete "
                       "something or raise the limit",
                       s->disk.path, ceiling);
    }
    size_t bytes = 0;
    if (!size_mul(s->map_bytes, 2, &bytes) || bytes > ceiling) {
        bytes = ceiling;
    }
    const uint64_t until_ns = s->clock == NULL ? 0 : clock_mono_ns(s->clock) + GROW_WAIT_NS;
    bool in_time = s->clock != NULL;
    mutex_lock(&s->gate);
    assert(!s->growing);
    s->growing = true;
    while (s->readers > 0 && in_time) {
        memory_budget_evict_readers(1);
        in_time = clock_wait_until(s->clock, &s->readers_left, &s->gate, until_ns);
        memory_budget_evict_readers(-1);
    }
    const enum shoal_err rc = s->readers == 0
                                  ? map_move(s, bytes, why)
                                  : err_set(why, SHOAL_EFULL,
                                            "%s: the map cannot grow while a reader stays open",
                                            s->disk.path);
    s->growing = false;
    cond_broadcast(&s->gate_opened);
    mutex_unlock(&s->gate);
    return rc;
}

/* --- transactions ----------------------------------------------------------------------------- */

/* After a write transaction that failed with rc and is ended. What it wrote before the meta page
 * is of no account, so a lack of space or memory needs no more than another try. */
static enum shoal_err write_failed(struct store *s, enum shoal_err rc, struct errbuf *why)
{
    assert(mutex_is_held(&s->writer));
    if (rc == SHOAL_EIO && store_disk__is_full(&s->disk)) {
        rc = err_set(why, SHOAL_EFULL, "%s: no space left on its disk", s->disk.path);
    }
    MDB_txn *probe = NULL;
    const bool usable = mdb_txn_begin(s->env, NULL, 0, &probe) == MDB_SUCCESS;
    if (usable) {
        mdb_txn_abort(probe);
    }
    if (usable && rc != SHOAL_EIO && rc != SHOAL_ECORRUPT) {
        return rc;
    }
    s->failed = rc == SHOAL_ECORRUPT ? rc : SHOAL_EIO;
    return err_prefix(why, s->failed, "no more writes until it is opened again");
}

static enum shoal_err write_once(struct store *s, store_write_fn *fn, void *arg, bool *map_full,
                                 struct errbuf *why)
{
    assert(mutex_is_held(&s->writer));
    *map_full = false;
    if (s->failed != SHOAL_OK) {
        return err_set(why, s->failed, "%s: an earlier write failed; open it again", s->disk.path);
    }
    enum shoal_err rc = store__allocate_for(s, 0, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct store_txn txn = { .store = s };
    int mrc = mdb_txn_begin(s->env, NULL, 0, &txn.mdb);
    if (mrc != MDB_SUCCESS) {
        return write_failed(s, store__fail(s, mrc, why, "begin writing"), why);
    }
    rc = fn(arg, &txn, why);
    if (rc == SHOAL_OK) {
        rc = txn.failed; /* fn may have passed over it; LMDB does not commit such a transaction */
    }
    if (rc == SHOAL_OK) {
        rc = store_disk__check_named(&s->disk, why);
    }
    *map_full = txn.map_full;
    if (rc != SHOAL_OK) {
        mdb_txn_abort(txn.mdb);
        store__note_write(&txn, STORE_ROLLED_BACK);
        /* Pages are also written before the commit, when there are many. */
        return txn.failed == SHOAL_EIO ? write_failed(s, SHOAL_EIO, why) : rc;
    }
    errno = 0;
    mrc = mdb_txn_commit(txn.mdb); /* ends the transaction in any case */
    if (mrc == EIO && errno == 0) {
        mrc = ENOSPC; /* No call has failed, so a write was cut short. */
    }
    store__note_write(&txn, mrc == MDB_SUCCESS ? STORE_COMMITTED : STORE_FAILED);
    if (mrc == MDB_MAP_FULL) { /* the list of free pages is written at the commit */
        *map_full = true;
        return store__fail(s, mrc, why, "commit");
    }
    if (mrc != MDB_SUCCESS) {
        return write_failed(s, store__fail(s, mrc, why, "commit"), why);
    }
    atomic_fetch_add(&s->commits, 1);
    return SHOAL_OK;
}

static enum shoal_err write_growing(struct store *s, size_t ceiling, store_write_fn *fn, void *arg,
                                    struct errbuf *why)
{
    bool map_full = false;
    enum shoal_err rc = write_once(s, fn, arg, &map_full, why);
    while (map_full) { /* each round at least doubles the map or ends */
        err_clear(why);
        rc = map_grow(s, ceiling, why);
        if (rc != SHOAL_OK) {
            break;
        }
        rc = write_once(s, fn, arg, &map_full, why);
    }
    return rc;
}

static enum shoal_err check_writable(const struct store *s, struct errbuf *why)
{
    if (s->sealed != NULL) {
        return err_set(why, SHOAL_EINVAL, "sealed tables can only be read");
    }
    return s->disk.read_only
               ? err_set(why, SHOAL_EINVAL, "%s is open for reading only", s->disk.path)
               : store__check_fit(s, why);
}

/* Each value of LMDB's own table 0 begins with the number of pages it names. */
uint64_t store__free_pages(struct store_txn *txn)
{
    MDB_cursor *cursor = NULL;
    if (mdb_cursor_open(txn->mdb, 0, &cursor) != MDB_SUCCESS) {
        return 0;
    }
    uint64_t pages = 0;
    MDB_val k;
    MDB_val v;
    while (mdb_cursor_get(cursor, &k, &v, MDB_NEXT) == MDB_SUCCESS) {
        size_t n = 0;
        if (v.mv_size >= sizeof(n)) {
            memcpy(&n, v.mv_data, sizeof(n));
            pages += n;
        }
    }
    mdb_cursor_close(cursor);
    return pages;
}

static uint64_t free_bytes_inside(struct store *s)
{
    struct store_txn *txn = NULL;
    if (store_read_begin(s, &txn, NULL) != SHOAL_OK) {
        return 0;
    }
    assert(txn != NULL);
    MDB_stat stat;
    mdb_env_stat(s->env, &stat);
    const uint64_t bytes = store__free_pages(txn) * stat.ms_psize;
    store_read_end(txn);
    return bytes;
}

/* Whether an ordinary write leaves enough for deletes: the reserve on the disk, or, on a disk that
 * stays full, as much in free pages of the file itself. */
static enum shoal_err reserve_ensure(struct store *s, struct errbuf *why)
{
    assert(mutex_is_held(&s->writer));
    enum shoal_err rc = s->keeps_reserve ? store_reserve__fill(s->disk.reserve, why) : SHOAL_OK;
    if (rc == SHOAL_EFULL && free_bytes_inside(s) >= STORE_RESERVE_BYTES) {
        err_clear(why);
        rc = SHOAL_OK;
    }
    return rc;
}

static enum shoal_err write_freeing(struct store *s, store_write_fn *fn, void *arg,
                                    struct errbuf *why)
{
    size_t ceiling = 0;
    if (!size_add(s->map_bytes_max, store__round_to_pages(STORE_RESERVE_BYTES), &ceiling)) {
        ceiling = s->map_bytes_max;
    }
    enum shoal_err rc = write_growing(s, ceiling, fn, arg, why);
    /* Whoever has filled the disk takes what is given and not used, so the steps begin small. */
    for (uint64_t step = STORE_RESERVE_BYTES / 64;
         rc == SHOAL_EFULL && step <= STORE_RESERVE_BYTES &&
         store_reserve__give(s->disk.reserve, step);
         step *= 2) {
        err_clear(why);
        rc = write_growing(s, ceiling, fn, arg, why);
    }
    return rc;
}

enum shoal_err store_write(struct store *s, store_write_fn *fn, void *arg, struct errbuf *why)
{
    TRY(check_writable(s, why));
    SCOPED_LOCK(&s->writer);
    TRY(store__flush(s, why));
    TRY(reserve_ensure(s, why));
    return write_growing(s, s->map_bytes_max, fn, arg, why);
}

enum shoal_err store_write_freeing(struct store *s, store_write_fn *fn, void *arg,
                                   struct errbuf *why)
{
    TRY(check_writable(s, why));
    SCOPED_LOCK(&s->writer);
    TRY(store__flush(s, why));
    return write_freeing(s, fn, arg, why);
}

/* --- the overlay ------------------------------------------------------------------------------ */

/* Takes over the reference. */
static void replace_overlay(struct store *s, struct overlay *next)
{
    struct overlay *old = s->overlay;
    mutex_lock(&s->gate);
    s->overlay = next;
    mutex_unlock(&s->gate);
    overlay_unref(old);
}

static enum shoal_err put_overlay(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct overlay *o = arg;
    for (size_t i = 0; i < o->len; i++) {
        const struct overlay_entry *e = o->entries[i];
        const enum shoal_err rc = e->value.data == NULL
                                      ? store_delete(txn, e->table, e->key, why)
                                      : store_put(txn, e->table, e->key, e->value, why);
        TRY(rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc); /* It never was in the file. */
    }
    return SHOAL_OK;
}

enum shoal_err store__flush(struct store *s, struct errbuf *why)
{
    assert(mutex_is_held(&s->writer));
    if (s->overlay != NULL) {
        TRY(check_writable(s, why));
        TRY(write_freeing(s, put_overlay, s->overlay, why));
        replace_overlay(s, NULL);
    }
    return SHOAL_OK;
}

enum shoal_err store_flush(struct store *s, struct errbuf *why)
{
    SCOPED_LOCK(&s->writer);
    return store__flush(s, why);
}

/* *is_done stays false if the transaction is to be committed to the file instead. */
static enum shoal_err write_overlay(struct store *s, store_write_fn *fn, void *arg, bool *is_done,
                                    struct errbuf *why)
{
    struct store_txn txn = { .store = s };
    SCOPED_LOCK(&s->writer);
    if (s->overlay != NULL && s->overlay->weight > OVERLAY_WEIGHT_MAX - OVERLAY_WEIGHT_MAX / 8) {
        TRY(store__flush(s, why));
    }
    const uint64_t bytes = s->failed == SHOAL_OK ? store__bytes_named(s) : s->map_bytes_max;
    if (bytes + LAZY_ROOM_BYTES > s->map_bytes_max ||
        !store_disk__has_room(&s->disk, bytes, LAZY_ROOM_BYTES) ||
        store_reserve__fill(s->disk.reserve, NULL) != SHOAL_OK ||
        mdb_txn_begin(s->env, NULL, MDB_RDONLY, &txn.mdb) != MDB_SUCCESS) {
        return SHOAL_OK;
    }
    const uint64_t commit = mdb_txn_id(txn.mdb);
    txn.overlay = overlay_copy(s->overlay);
    enum shoal_err rc = txn.overlay == NULL ? SHOAL_ENOMEM : fn(arg, &txn, why);
    mdb_txn_abort(txn.mdb);
    rc = rc != SHOAL_OK ? rc : txn.failed;
    rc = rc != SHOAL_OK ? rc : store_disk__check_named(&s->disk, why);
    *is_done = !txn.map_full;
    if (rc != SHOAL_OK) {
        overlay_unref(txn.overlay);
        return *is_done ? rc : SHOAL_OK;
    }
    txn.overlay->commit = commit;
    replace_overlay(s, txn.overlay);
    return SHOAL_OK;
}

enum shoal_err store_write_lazily(struct store *s, store_write_fn *fn, void *arg,
                                  struct errbuf *why)
{
    bool is_done = false;
    TRY(check_writable(s, why));
    TRY(write_overlay(s, fn, arg, &is_done, why));
    err_clear(why);
    return is_done ? SHOAL_OK : store_write(s, fn, arg, why);
}

/* --- readers ---------------------------------------------------------------------------------- */

enum shoal_err store__txn_new(struct store *s, struct store_txn **out, struct errbuf *why)
{
    const enum shoal_err rc = store__check_fit(s, why);
    *out = rc == SHOAL_OK ? mem_calloc(1, sizeof(**out)) : NULL;
    if (*out == NULL) {
        return rc == SHOAL_OK ? SHOAL_ENOMEM : rc;
    }
    (*out)->store = s;
    (*out)->reads = true;
    return SHOAL_OK;
}

/* LMDB gives a reader the number of the last commit, and then copies that commit's meta page, which
 * the next commit but one overwrites. A reader that is held up in between has a later state than
 * its number says. So it begins anew unless at most one commit can have come. */
static int begin_numbered(struct store *s, MDB_txn **out)
{
    for (;;) {
        const uint64_t commits = atomic_load(&s->commits);
        const int mrc = mdb_txn_begin(s->env, NULL, MDB_RDONLY, out);
        if (mrc != MDB_SUCCESS || atomic_load(&s->commits) == commits) {
            return mrc;
        }
        mdb_txn_abort(*out);
    }
}

enum shoal_err store_read_begin(struct store *s, struct store_txn **out, struct errbuf *why)
{
    struct store_txn *txn = NULL;
    *out = NULL;
    if (s->sealed != NULL) {
        return store__begin_sealed(s, out);
    }
    const enum shoal_err rc = store__txn_new(s, &txn, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    gate_enter(s, &txn->overlay);
    const int mrc = begin_numbered(s, &txn->mdb);
    if (txn->overlay != NULL &&
        (mrc != MDB_SUCCESS || mdb_txn_id(txn->mdb) != txn->overlay->commit)) {
        overlay_unref(TAKE(txn->overlay));
    }
    if (mrc != MDB_SUCCESS) {
        store__gate_leave(s);
        mem_free(txn);
        return store__fail(s, mrc, why, "begin reading");
    }
    *out = txn;
    return SHOAL_OK;
}

void store_read_end(struct store_txn *txn)
{
    if (txn == NULL) {
        return;
    }
    if (txn->sealed != NULL) {
        tables_end(txn->sealed);
    } else if (txn->own != NULL) {
        store__long_end(txn);
    } else {
        mdb_txn_abort(txn->mdb);
        store__gate_leave(txn->store);
    }
    overlay_unref(txn->overlay);
    mem_free(txn);
}

/* --- pins ------------------------------------------------------------------------------------- */

static size_t metas_len(struct store *s)
{
    MDB_stat stat;
    store__gate_enter(s);
    mdb_env_stat(s->env, &stat);
    store__gate_leave(s);
    return 2 * (size_t)stat.ms_psize;
}

/* With `writer` held no commit is under way, so that the two meta pages and the transaction are of
 * one time. The gate is passed for the beginning only: a transaction that is never read from does
 * not mind that the map moves, and its end touches its slot in the lock file alone. */
static enum shoal_err pin_begin(struct store *s, struct store_pin *pin, struct errbuf *why)
{
    mutex_lock(&s->writer);
    store__gate_enter(s);
    const int mrc = mdb_txn_begin(s->env, NULL, MDB_RDONLY, &pin->mdb);
    store__gate_leave(s);
    pin->fd = s->disk.fd;
    enum shoal_err rc = SHOAL_OK;
    if (mrc != MDB_SUCCESS) {
        rc = store__fail(s, mrc, why, "begin reading");
    } else if (pread(pin->fd, pin->metas, pin->metas_len, 0) != (ssize_t)pin->metas_len) {
        mdb_txn_abort(pin->mdb);
        rc = err_set(why, SHOAL_EIO, "%s: its first pages cannot be read", s->disk.path);
    }
    mutex_unlock(&s->writer);
    return rc;
}

enum shoal_err store__pin(struct store *s, struct store_pin **out, struct errbuf *why)
{
    *out = NULL;
    const size_t len = metas_len(s);
    struct store_pin *pin = mem_calloc(1, sizeof(*pin) + len);
    if (pin == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for reading %s", store__path(s));
    }
    pin->metas_len = len;
    const enum shoal_err rc = pin_begin(s, pin, why);
    if (rc != SHOAL_OK) {
        mem_free(pin);
        return rc;
    }
    *out = pin;
    return SHOAL_OK;
}

void store__unpin(struct store_pin *pin)
{
    mdb_txn_abort(pin->mdb);
    mem_free(pin);
}
