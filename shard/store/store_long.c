/* Long readers.
 *
 * The map moves when it grows, and LMDB needs that nobody reads through it then. So a long reader
 * has a map of its own: an environment of its own over the same file, open for reading and without
 * LMDB's lock file, which is why it may stand beside the first one. What keeps its pages from being
 * used again is a transaction of the first environment, which reads nothing (as that of a pin
 * does). Both begin while no commit is under way, so they are of one moment. */
#include "shard/store/store_mdb.h"

#include "base/mem.h"

#include <assert.h>

/* Handles are given in the order of opening: so they are the same in both environments. */
static int open_tables(const struct store *s, MDB_txn *mdb)
{
    int mrc = MDB_SUCCESS;
    for (unsigned i = 0; i < STORE_TABLES_MAX && s->tables[i] != NULL && mrc == MDB_SUCCESS; i++) {
        MDB_dbi dbi = 0;
        mrc = mdb_dbi_open(mdb, s->tables[i], 0, &dbi);
        assert(mrc != MDB_SUCCESS || dbi == i + STORE_TABLE_FIRST);
    }
    return mrc;
}

static int open_own(const struct store *s, struct store_txn *txn)
{
    const unsigned flags = MDB_NOSUBDIR | MDB_NOTLS | MDB_NORDAHEAD | MDB_RDONLY | MDB_NOLOCK;
    int mrc = mdb_env_create(&txn->own);
    if (mrc != MDB_SUCCESS) {
        txn->own = NULL;
        return mrc;
    }
    mrc = mdb_env_set_maxdbs(txn->own, STORE_TABLES_MAX);
    if (mrc != MDB_SUCCESS) {
        return mrc;
    }
    mrc = mdb_env_set_mapsize(txn->own, store__round_to_pages(1)); /* raised to what is in use */
    if (mrc != MDB_SUCCESS) {
        return mrc;
    }
    mrc = mdb_env_open(txn->own, s->disk.path, flags, 0);
    if (mrc != MDB_SUCCESS) {
        return mrc;
    }
    mrc = mdb_txn_begin(txn->own, NULL, MDB_RDONLY, &txn->mdb);
    return mrc == MDB_SUCCESS ? open_tables(s, txn->mdb) : mrc;
}

static int begin_pin(struct store *s, struct store_txn *txn)
{
    store__gate_enter(s);
    const int mrc = mdb_txn_begin(s->env, NULL, MDB_RDONLY, &txn->pin);
    store__gate_leave(s);
    return mrc;
}

enum shoal_err store_read_begin_long(struct store *s, struct store_txn **out, struct errbuf *why)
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
    mutex_lock(&s->writer);
    int mrc = begin_pin(s, txn);
    if (mrc == MDB_SUCCESS) {
        mrc = open_own(s, txn);
    }
    txn->overlay = mrc == MDB_SUCCESS ? overlay_ref(s->overlay) : NULL;
    mutex_unlock(&s->writer);
    if (mrc != MDB_SUCCESS) {
        store__long_end(txn);
        mem_free(txn);
        return store__fail(s, mrc, why, "begin reading");
    }
    *out = txn;
    return SHOAL_OK;
}

/* Also of one that was begun in part. */
void store__long_end(struct store_txn *txn)
{
    if (txn->mdb != NULL) {
        mdb_txn_abort(txn->mdb);
    }
    if (txn->own != NULL) {
        mdb_env_close(txn->own);
    }
    if (txn->pin != NULL) {
        mdb_txn_abort(txn->pin);
    }
}
