/* Store: LMDB behind our errors; store_mdb.h is the only file that includes lmdb.h.
 *
 * A store is one environment: one file with a number of named tables of ordered keys. Keys are
 * 1..STORE_KEY_MAX bytes, compared as bytes; values up to 4 GiB. No duplicate keys.
 *
 * Threads: one write transaction at a time per store (a second one waits); any number of read
 * transactions beside it, each used by one thread at a time but free to move between threads.
 * Slices borrowed from a transaction die with it, and those from a write transaction also die at
 * the next put or delete. A read transaction must be short: a long one pins freed pages.
 *
 * A file is open once at a time, over all processes; any number may open it read-only while no
 * writer has it. The map grows by itself: a write that meets a full map is rolled back, the map is
 * grown between transactions up to map_bytes_max, and the write is run again; so a store_write_fn
 * must be repeatable. Growth waits for the readers inside and holds new ones back: a thread that
 * has a read transaction open must neither write nor begin another one (the growth gives up after
 * a while with SHOAL_EFULL; without growth it would work, which makes it easy to miss).
 *
 * What store_write_lazily changes stays in an overlay in memory (overlay.h), and all transactions
 * see it as if it were in the file. Every other write, and store_sync, flushes the overlay first.
 *
 * A sealed store has no file: it reads sealed tables (shard/store/sealed_tables.h), by the calls
 * for read transactions alone. These may then block on the network, and fail as that does. Some of
 * its tables lend their slices only for STORE_SEALED_STEPS further lookups or moves in the same
 * table.
 *
 * Values begin at even addresses only; those that fill more than half a page begin 16 bytes into
 * one. */
#ifndef SHOAL_SHARD_STORE_H
#define SHOAL_SHARD_STORE_H

#include "base/err.h"
#include "base/scope.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define STORE_KEY_MAX 511
#define STORE_TABLES_MAX 32
#define STORE_READERS_MAX 1024
#define STORE_MANY_MAX 16
#define STORE_SEALED_STEPS 256u
/* Kept back for store_write_freeing, in the map and (store_reserve.h) on the disk: deleting copies
 * pages before it frees any. */
#define STORE_RESERVE_BYTES (4u << 20)

struct clock;
struct store_reserve;
struct tables;

enum store_sync {
    STORE_SYNC_FULL,    /* a commit that returned or was found at opening survives power loss */
    STORE_SYNC_NO_META, /* power loss may undo the last commit, never an earlier one */
    STORE_SYNC_BUILD /* no sync until store_sync: for a file written aside that is not yet real */
};

struct store_config {
    const char *path;     /* of the file itself; created unless read_only */
    size_t map_bytes;     /* first size of the map; rounded up to pages */
    size_t map_bytes_max; /* ceiling when it grows */
    enum store_sync sync;
    /* With STORE_SYNC_BUILD: values go straight into the mapped file and take no private memory.
     * Each transaction puts one value at most, and a long one by store_put_reserve. */
    bool maps_writes;
    bool read_only;            /* no lock file; the file must not change while open */
    uint32_t tables_max;       /* 1..STORE_TABLES_MAX */
    const struct clock *clock; /* of waiting for readers; NULL: nobody reads beside the writer */
    struct store_reserve *reserve; /* outlives the store; NULL: it has one of its own */
};

struct store;
struct store_txn;
struct store_cursor;

/* A table's handle, found once after opening. */
typedef uint32_t store_table;

struct store_stats {
    uint64_t map_bytes;
    uint64_t used_bytes; /* pages up to the last one in use, free pages inside included */
    uint64_t free_bytes; /* pages that earlier transactions freed; readers may pin some of them */
    uint64_t file_bytes_max; /* the host's limit on a file of this process; UINT64_MAX: none */
    uint32_t readers;        /* read transactions open now */
    uint64_t commits;        /* as store_commits */
};

/* SHOAL_ENOTFOUND (read only and missing, or no such directory), SHOAL_ECORRUPT (no LMDB file, a
 * bad version, or a read-only file cut short), SHOAL_EBUSY (it is open already), SHOAL_EIO,
 * SHOAL_EFULL, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err store_open(const struct store_config *config, struct store **out,
                                           struct errbuf *why);
/* The tables outlive the store, and give the handles. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err store_open_sealed(struct tables *tables, struct store **out);
bool store_is_sealed(const struct store *s);
/* All transactions have ended. Flushes and syncs nothing. NULL is fine. */
void store_close(struct store *s);
/* Makes or finds tables, all in one transaction; not while a write transaction is open. On failure
 * none is found. */
SHOAL_MUST_CHECK enum shoal_err store_tables_open(struct store *s, const char *const *names,
                                                  size_t len, store_table *out, struct errbuf *why);
/* One of them. */
SHOAL_MUST_CHECK enum shoal_err store_table_open(struct store *s, const char *name,
                                                 store_table *out, struct errbuf *why);

/* Runs fn in one write transaction and commits when it returns SHOAL_OK; any other code rolls
 * back and is returned. fn may run more than once (see map growth above). Blocks for the sync.
 * SHOAL_EFULL: the disk is full, or the map is at its ceiling; nothing was written. */
typedef enum shoal_err store_write_fn(void *arg, struct store_txn *txn, struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err store_write(struct store *s, store_write_fn *fn, void *arg,
                                            struct errbuf *why);
/* The same for transactions that only take away: they still work when the map is at its ceiling or
 * the disk is full. */
SHOAL_MUST_CHECK enum shoal_err store_write_freeing(struct store *s, store_write_fn *fn, void *arg,
                                                    struct errbuf *why);
/* As store_write, for changes that the caller can make again after a crash. They go to the overlay,
 * unless they are too many for it or the disk is nearly full. */
SHOAL_MUST_CHECK enum shoal_err store_write_lazily(struct store *s, store_write_fn *fn, void *arg,
                                                   struct errbuf *why);
/* Commits the overlay, as store_write_freeing would. After a failure it is still there. */
SHOAL_MUST_CHECK enum shoal_err store_flush(struct store *s, struct errbuf *why);
/* Counts the commits to the file since the opening. */
uint64_t store_commits(const struct store *s);

SHOAL_MUST_CHECK enum shoal_err store_read_begin(struct store *s, struct store_txn **out,
                                                 struct errbuf *why);
/* The same for whoever reads for longer than a moment: the map grows beside it, where an ordinary
 * reader holds up the growth, and with it all that begin to read. Takes 0.1 ms more, and waits for
 * the write transaction under way; not while this thread writes. It pins freed pages all the same.
 */
SHOAL_MUST_CHECK enum shoal_err store_read_begin_long(struct store *s, struct store_txn **out,
                                                      struct errbuf *why);
void store_read_end(struct store_txn *txn); /* NULL is fine; of either kind */
SCOPE_POINTER(struct store_txn, store_read_end);

/* SHOAL_ENOTFOUND when absent. */
enum shoal_err store_get(struct store_txn *txn, store_table t, struct slice key,
                         struct slice *value);
/* The same for up to STORE_MANY_MAX keys, in a fraction of the time. The value of a key that is
 * absent has NULL for its data. */
enum shoal_err store_get_many(struct store_txn *txn, store_table t, const struct slice *keys,
                              size_t len, struct slice *values);
/* Says that this thread will soon look these keys up, in any transaction. A sealed store fetches
 * them in one round with whatever the thread reads next. Others do nothing. */
void store_announce(struct store_txn *txn, store_table t, const struct slice *keys, size_t len);
/* Says that cursors of this transaction will soon read the keys from `first` to `last`. A sealed
 * store fetches all such ranges of a table in one round, when it first lacks a page of it. */
void store_expect_range(struct store_txn *txn, store_table t, struct slice first,
                        struct slice last);
/* Whether the transaction is of a sealed store that has no local copy, so that reads cost rounds.
 */
bool store_is_remote(const struct store_txn *txn);
/* Whether store_get_many should expect its pages on the disk, and ask for them together. */
void store_expect_disk(struct store *s, bool on_disk);
enum shoal_err store_put(struct store_txn *txn, store_table t, struct slice key, struct slice value,
                         struct errbuf *why);
/* Gives room for a value to be written in place before the next store call on this txn. */
enum shoal_err store_put_reserve(struct store_txn *txn, store_table t, struct slice key, size_t len,
                                 void **room, struct errbuf *why);
/* As store_put, for a key greater than every key of the table: packs pages full. */
enum shoal_err store_append(struct store_txn *txn, store_table t, struct slice key,
                            struct slice value, struct errbuf *why);
/* SHOAL_ENOTFOUND when absent, without touching `why`. */
enum shoal_err store_delete(struct store_txn *txn, store_table t, struct slice key,
                            struct errbuf *why);
/* Empties the table. */
enum shoal_err store_clear(struct store_txn *txn, store_table t, struct errbuf *why);
enum shoal_err store_count(struct store_txn *txn, store_table t, uint64_t *out);
/* Of the pages that the table fills, and of what the overlay adds to it. */
enum shoal_err store_table_bytes(struct store_txn *txn, store_table t, uint64_t *out);

/* Calls `each` with the entries whose keys are `from` or greater (an empty slice: with all), in
 * order, until it fails. SHOAL_ENOTFOUND from it means that it has seen enough: then this succeeds.
 */
typedef enum shoal_err store_each_fn(void *arg, struct slice key, struct slice value,
                                     struct errbuf *why);
enum shoal_err store_each(struct store_txn *txn, store_table t, struct slice from,
                          store_each_fn *each, void *arg, struct errbuf *why);

enum shoal_err store_cursor_open(struct store_txn *txn, store_table t, struct store_cursor **out,
                                 struct errbuf *why);
void store_cursor_close(struct store_cursor *c); /* before its transaction ends */
/* First key >= `from` (an empty slice: the first key), the next, the previous, the last.
 * SHOAL_ENOTFOUND at the end. Key and value are empty after any failure. */
enum shoal_err store_cursor_seek(struct store_cursor *c, struct slice from, struct slice *key,
                                 struct slice *value);
enum shoal_err store_cursor_next(struct store_cursor *c, struct slice *key, struct slice *value);
enum shoal_err store_cursor_prev(struct store_cursor *c, struct slice *key, struct slice *value);
enum shoal_err store_cursor_last(struct store_cursor *c, struct slice *key, struct slice *value);
/* Deletes the entry it stands on; store_cursor_next then gives the one after. */
enum shoal_err store_cursor_delete(struct store_cursor *c, struct errbuf *why);
/* Does both. SHOAL_ENOTFOUND: the deleted entry was the last. */
enum shoal_err store_cursor_delete_next(struct store_cursor *c, struct slice *key,
                                        struct slice *value, struct errbuf *why);

/* fsync of what STORE_SYNC_NO_META and STORE_SYNC_BUILD left open. */
SHOAL_MUST_CHECK enum shoal_err store_sync(struct store *s, struct errbuf *why);

void store_stats(struct store *s, struct store_stats *out);
/* Frees the slots of readers whose process died; called at open and now and then. */
void store_reader_check(struct store *s);

#endif
