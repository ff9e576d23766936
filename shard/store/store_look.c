/* Looking ahead. Of a large table not all pages were checked before LMDB had the file
 * (store_doubt.h), and it believes what they say. So until store_scrub has been through, whatever a
 * call leads to is checked just before LMDB goes there: a damaged page neither ends the process nor
 * hides what is there. That costs 15 us to read a value, up to 120 to write one, and nothing from
 * then on.
 *
 * What is walked through is the tree of the commit that the transaction began with: for a reader
 * that is what LMDB reads, and a writer changes copies of its pages, and those beside them, which
 * are looked at with them. */
#include "shard/store/store_mdb.h"
#include "shard/store/store_page.h"

#include "base/log.h"

#include <assert.h>
#include <string.h>

/* LMDB's own table of all others. */
#define TABLE_OF_TABLES 1u

int store__table_entry(struct store_txn *txn, store_table t, MDB_val *out)
{
    assert(t >= STORE_TABLE_FIRST && t - STORE_TABLE_FIRST < STORE_TABLES_MAX);
    char *name = txn->store->tables[t - STORE_TABLE_FIRST];
    MDB_val k = { .mv_size = strlen(name), .mv_data = name };
    return mdb_get(txn->mdb, TABLE_OF_TABLES, &k, out);
}

/* Where the table begins; its depth is 0 when this transaction makes it. */
static enum shoal_err find_tree(struct store_txn *txn, store_table t, struct store_tree *out,
                                struct errbuf *why)
{
    MDB_val v = { 0, NULL };
    const int mrc = store__table_entry(txn, t, &v);
    *out = (struct store_tree){ .root = TREE_NO_ROOT };
    if (mrc == MDB_NOTFOUND) {
        return SHOAL_OK;
    }
    if (mrc != MDB_SUCCESS || v.mv_size != TREE_BYTES) {
        return store__txn_failed(txn, mrc != MDB_SUCCESS ? mrc : MDB_CORRUPTED, why, "find table");
    }
    *out = tree_from(v.mv_data);
    return SHOAL_OK;
}

enum shoal_err store__look_ahead(struct store_txn *txn, store_table t, enum store_reach reach,
                                 struct slice key, struct store_span *span, struct errbuf *why)
{
    struct store *s = txn->store;
    struct store_tree tree;
    struct errbuf found = { 0 };
    enum shoal_err rc = find_tree(txn, t, &tree, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    MDB_env *env = mdb_txn_env(txn->mdb);
    MDB_envinfo info;
    MDB_stat stat;
    mdb_env_info(env, &info);
    mdb_env_stat(env, &stat);
    const struct store_way way = { .fd = s->disk.fd,
                                   .path = s->disk.path,
                                   .table = s->tables[t - STORE_TABLE_FIRST],
                                   .tree = &tree,
                                   .page_bytes = stat.ms_psize,
                                   .last_page = info.me_last_pgno,
                                   .reach = reach,
                                   .key = key };
    rc = store_check_way(&way, span, &found);
    if (rc == SHOAL_OK) {
        return rc;
    }
    if (rc != SHOAL_ENOMEM) {
        log_error("a damaged page was met", LOG_ERR(rc, &found));
        store__condemn(s, rc);
        store__doubt(s);
    }
    txn->failed = txn->failed == SHOAL_OK ? rc : txn->failed;
    return err_set(why, rc, "%s", err_why(&found, rc));
}
