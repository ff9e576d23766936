/* What the store's files share: store.c (environments, tables), store_txn.c (transactions, growth),
 * store_data.c (values, cursors), store_many.c (several values at once), store_look.c (pages before
 * LMDB has them), store_long.c (long readers), store_wipe.c (deleted bytes); the only ones that
 * see LMDB. */
#ifndef SHOAL_SHARD_STORE_MDB_H
#define SHOAL_SHARD_STORE_MDB_H

#include "base/thread.h"
#include "shard/store/overlay.h"
#include "shard/store/sealed_tables.h"
#include "shard/store/store.h"
#include "shard/store/store_check.h"
#include "shard/store/store_disk.h"

#include <lmdb.h>
#include <stdatomic.h>

/* LMDB has two tables of its own. */
#define STORE_TABLE_FIRST 2u

/* What store_wipe.c knows of the pages. */
struct store_marks {
    uint8_t *of;                     /* a mark for each page; under `writer`, as are the next two */
    size_t len;                      /* 0 until the first wipe */
    uint64_t freed;                  /* pages that commits have freed since then */
    _Atomic uint64_t wanted, served; /* calls of store_want_wipe */
};

struct store {
    /* Immutable once open. */
    struct tables *sealed; /* If it is not NULL, there is no environment and no file. */
    MDB_env *env;
    size_t map_bytes_max;
    const struct clock *clock; /* NULL: a growth waits for no reader */
    bool keeps_reserve;
    bool maps_writes;

    struct mutex writer;    /* one write transaction; guards the three below */
    struct store_disk disk; /* its paths never change */
    size_t map_bytes;
    enum shoal_err failed; /* sticky; see the top of store_txn.c */

    struct mutex gate; /* guards readers and growing */
    struct cond gate_opened;
    struct cond readers_left;
    uint32_t readers;
    bool growing;
    struct overlay *overlay; /* changed under both locks; NULL: all is in the file */

    char *tables[STORE_TABLES_MAX]; /* names, in the order of their handles; under `writer` */
    struct store_marks marks;

    _Atomic uint64_t commits;
    _Atomic int condemned; /* an enum shoal_err: damaged pages were found */
    atomic_bool sound;     /* all pages were checked, or are ours: nothing need be looked at */
    atomic_bool on_disk;   /* store_expect_disk */
};

struct store_txn {
    struct store *store;
    struct tables_txn *sealed; /* in the place of `mdb`, or NULL */
    MDB_txn *mdb;
    bool reads;            /* and does not write */
    bool map_full;         /* a call met a full map or overlay: the transaction is run again */
    enum shoal_err failed; /* first failure that spoilt the transaction */
    uint64_t changes;      /* puts and deletes */
    /* A reader's version, or NULL. A lazy writer changes a copy; its `mdb` only reads. */
    struct overlay *overlay;
    /* Of a long reader (store_long.c); else NULL: */
    MDB_env *own;
    MDB_txn *pin;
};

const char *store__path(const struct store *s);
/* LMDB met a page that it cannot use: the next opening looks at all of them. */
void store__doubt(const struct store *s);
/* From now on every transaction is refused with this code. */
void store__condemn(struct store *s, enum shoal_err rc);
enum shoal_err store__check_fit(const struct store *s, struct errbuf *why);

/* What LMDB's table of all others has about this one (store_page.h). Returns LMDB's code. */
int store__table_entry(struct store_txn *txn, store_table t, MDB_val *out);

/* Before LMDB goes to a key of a table, or changes it. The key's leaf spans *span, which may be
 * NULL. A failure is the transaction's. SHOAL_ECORRUPT and SHOAL_EIO condemn the store;
 * SHOAL_ENOMEM. */
enum shoal_err store__look_ahead(struct store_txn *txn, store_table t, enum store_reach reach,
                                 struct slice key, struct store_span *span, struct errbuf *why);

/* A reader that has not begun; a store that is fit has them. SHOAL_ENOMEM, or as store__check_fit.
 */
enum shoal_err store__txn_new(struct store *s, struct store_txn **out, struct errbuf *why);
/* store_read_begin for a sealed store (store_sealed.c). */
enum shoal_err store__begin_sealed(struct store *s, struct store_txn **out);
/* Under `writer`: store_flush. */
enum shoal_err store__flush(struct store *s, struct errbuf *why);
void store__gate_enter(struct store *s);
void store__gate_leave(struct store *s);
void store__long_end(struct store_txn *txn);

/* Brings the marks up to date after a write transaction. The caller still holds `writer`. */
enum store_outcome { STORE_COMMITTED, STORE_ROLLED_BACK, STORE_FAILED };
void store__note_write(const struct store_txn *txn, enum store_outcome outcome);

size_t store__round_to_pages(size_t bytes);
/* Up to the last page that the file's trees may name. */
uint64_t store__bytes_named(struct store *s);
/* With maps_writes: allocates the file for a transaction that puts a value of this length, since a
 * write to a hole of the map is a SIGBUS on a full disk. SHOAL_EFULL, SHOAL_EIO. */
enum shoal_err store__allocate_for(struct store *s, size_t len, struct errbuf *why);
/* Pages that earlier transactions freed. */
uint64_t store__free_pages(struct store_txn *txn);

/* The file as of the last commit, to be read past the map while writes go on. Unlike a read
 * transaction it does not hold up the growth of the map; like one it pins the pages freed since. */
struct store_pin {
    MDB_txn *mdb; /* keeps its pages from reuse; reads nothing */
    int fd;       /* of the data file, the store's */
    size_t metas_len;
    uint8_t metas[]; /* the file's first two pages, as they were */
};
/* Not while this thread writes. Ended by store__unpin before the store is closed. */
enum shoal_err store__pin(struct store *s, struct store_pin **out, struct errbuf *why);
void store__unpin(struct store_pin *pin);

/* Translates LMDB's code and says what was being done. */
enum shoal_err store__fail(const struct store *s, int mrc, struct errbuf *why, const char *doing);

/* The same for a call inside a transaction. LMDB spoils a write transaction at its first failure
 * and answers every later call with MDB_BAD_TXN; then the first cause is repeated. */
enum shoal_err store__txn_failed(struct store_txn *txn, int mrc, struct errbuf *why,
                                 const char *doing);

#endif
