/* Values and cursors inside a store's transactions, and LMDB's codes as ours. */
#include "shard/store/store_mdb.h"

#include "base/mem.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#define VALUE_BYTES_MAX UINT32_MAX

struct store_cursor {
    struct store_txn *txn;
    struct tables_cursor *sealed; /* in the place of all the rest, or NULL */
    MDB_cursor *mdb;
    store_table table;
    /* While pages are looked at: the key that it stands on, if any, and a leaf around which all
     * were. */
    uint8_t at[STORE_KEY_MAX];
    size_t at_len;
    struct store_span looked;
    /* With an overlay: the key that it has shown last, and what comes next on either side. */
    bool merges;
    int step;                            /* 1, -1: the direction of that; 0: it is not known */
    struct slice below_key, below_value; /* where `mdb` stands; empty at the end */
    const struct overlay_entry *above;
    uint8_t shown[STORE_KEY_MAX];
    size_t shown_len;
};

/* --- errors ----------------------------------------------------------------------------------- */

static enum shoal_err code_from_mdb(int mrc)
{
    switch (mrc) {
    case MDB_SUCCESS: return SHOAL_OK;
    case MDB_NOTFOUND: return SHOAL_ENOTFOUND;
    case MDB_MAP_FULL:
    case EFBIG: return SHOAL_EFULL; /* EFBIG: a file size limit of the host */
    case MDB_TXN_FULL: return SHOAL_ETOOBIG;
    case MDB_KEYEXIST:
    case MDB_BAD_VALSIZE: return SHOAL_EINVAL;
    case MDB_READERS_FULL:
    case EAGAIN: return SHOAL_EBUSY;
    case MDB_CORRUPTED:
    case MDB_PAGE_NOTFOUND:
    case MDB_PAGE_FULL: /* these two are what only a damaged tree leads to */
    case MDB_CURSOR_FULL:
    case MDB_VERSION_MISMATCH:
    case MDB_INVALID:
    case MDB_INCOMPATIBLE: return SHOAL_ECORRUPT;
    default: return mrc > 0 ? err_errno(NULL, mrc, "lmdb") : SHOAL_EIO;
    }
}

enum shoal_err store__fail(const struct store *s, int mrc, struct errbuf *why, const char *doing)
{
    return err_set(why, code_from_mdb(mrc), "%s: %s: %s", store__path(s), doing, mdb_strerror(mrc));
}

enum shoal_err store__txn_failed(struct store_txn *txn, int mrc, struct errbuf *why,
                                 const char *doing)
{
    assert(mrc != MDB_SUCCESS);
    if (mrc == MDB_BAD_TXN && txn->failed != SHOAL_OK) {
        return err_set(why, txn->failed, "%s: %s: an earlier call of this transaction failed",
                       store__path(txn->store), doing);
    }
    enum shoal_err rc = code_from_mdb(mrc);
    if (rc == SHOAL_ENOTFOUND || rc == SHOAL_EINVAL) {
        return rc == SHOAL_ENOTFOUND ? rc : store__fail(txn->store, mrc, why, doing);
    }
    txn->map_full = txn->map_full || mrc == MDB_MAP_FULL;
    if (rc == SHOAL_ECORRUPT) {
        store__doubt(txn->store);
    }
    if (txn->failed == SHOAL_OK) {
        txn->failed = rc;
    }
    return store__fail(txn->store, mrc, why, doing);
}

/* --- pages ------------------------------------------------------------------------------------ */

static bool is_sound(const struct store_txn *txn)
{
    return atomic_load_explicit(&txn->store->sound, memory_order_relaxed);
}

static enum shoal_err look(struct store_txn *txn, store_table t, enum store_reach reach,
                           struct slice key, struct errbuf *why)
{
    txn->changes += reach == STORE_REACH_AROUND;
    return is_sound(txn) ? SHOAL_OK : store__look_ahead(txn, t, reach, key, NULL, why);
}

/* --- values ----------------------------------------------------------------------------------- */

static MDB_val val_of(struct slice s)
{
    return (MDB_val){ .mv_size = s.len, .mv_data = (void *)(uintptr_t)s.data };
}

static struct slice slice_of(const MDB_val *v)
{
    return slice_make(v->mv_data, v->mv_size);
}

enum shoal_err store_get(struct store_txn *txn, store_table t, struct slice key,
                         struct slice *value)
{
    if (txn->sealed != NULL) {
        return tables_get(txn->sealed, t, key, value);
    }
    MDB_val k = val_of(key);
    MDB_val v = { 0, NULL };
    const struct overlay_entry *e = overlay_find(txn->overlay, t, key);
    *value = e != NULL ? e->value : slice_of(&v);
    if (e != NULL) {
        return e->value.data != NULL ? SHOAL_OK : SHOAL_ENOTFOUND;
    }
    const enum shoal_err rc = look(txn, t, STORE_REACH_KEY, key, NULL);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const int mrc = mdb_get(txn->mdb, t, &k, &v);
    *value = slice_of(&v);
    return mrc == MDB_SUCCESS ? SHOAL_OK : store__txn_failed(txn, mrc, NULL, "get");
}

/* As overlay_put. An append or a key of invalid length returns SHOAL_EFULL, so LMDB runs it. */
static enum shoal_err put_lazily(struct store_txn *txn, store_table t, struct slice key, size_t len,
                                 void **room, bool appends, struct errbuf *why)
{
    struct slice old;
    assert(!txn->reads);
    enum shoal_err rc = appends || key.len == 0 || key.len > STORE_KEY_MAX
                            ? SHOAL_EFULL
                            : store_get(txn, t, key, &old);
    if (rc == SHOAL_ENOTFOUND && room == NULL) {
        return rc;
    }
    rc = rc == SHOAL_OK || rc == SHOAL_ENOTFOUND ? overlay_put(txn->overlay, t, key, old, len, room)
                                                 : rc;
    txn->map_full = txn->map_full || rc == SHOAL_EFULL;
    txn->failed = txn->failed == SHOAL_OK ? rc : txn->failed;
    return rc == SHOAL_OK ? rc
                          : err_set(why, rc, "%s: put: %s", store__path(txn->store), err_text(rc));
}

static enum shoal_err put(struct store_txn *txn, store_table t, struct slice key, MDB_val *v,
                          unsigned flags, struct errbuf *why)
{
    if (v->mv_size > VALUE_BYTES_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "%s: a value of %zu bytes", store__path(txn->store),
                       v->mv_size);
    }
    if (txn->overlay != NULL) {
        const void *value = v->mv_data;
        TRY(put_lazily(txn, t, key, v->mv_size, &v->mv_data, flags == MDB_APPEND, why));
        if (flags != MDB_RESERVE && v->mv_size > 0) {
            memcpy(v->mv_data, value, v->mv_size);
        }
        return SHOAL_OK;
    }
    const enum shoal_err rc = look(txn, t, STORE_REACH_AROUND, key, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    MDB_val k = val_of(key);
    const int mrc = mdb_put(txn->mdb, t, &k, v, flags);
    return mrc == MDB_SUCCESS ? SHOAL_OK : store__txn_failed(txn, mrc, why, "put");
}

enum shoal_err store_put(struct store_txn *txn, store_table t, struct slice key, struct slice value,
                         struct errbuf *why)
{
    MDB_val v = val_of(value);
    return put(txn, t, key, &v, 0, why);
}

enum shoal_err store_put_reserve(struct store_txn *txn, store_table t, struct slice key, size_t len,
                                 void **room, struct errbuf *why)
{
    MDB_val v = { .mv_size = len, .mv_data = NULL };
    enum shoal_err rc = store__allocate_for(txn->store, len, why);
    if (rc == SHOAL_OK) {
        rc = put(txn, t, key, &v, MDB_RESERVE, why);
    }
    *room = rc == SHOAL_OK ? v.mv_data : NULL;
    return rc;
}

enum shoal_err store_append(struct store_txn *txn, store_table t, struct slice key,
                            struct slice value, struct errbuf *why)
{
    MDB_val v = val_of(value);
    return put(txn, t, key, &v, MDB_APPEND, why);
}

enum shoal_err store_delete(struct store_txn *txn, store_table t, struct slice key,
                            struct errbuf *why)
{
    if (txn->overlay != NULL) {
        return put_lazily(txn, t, key, 0, NULL, false, why);
    }
    const enum shoal_err rc = look(txn, t, STORE_REACH_AROUND, key, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    MDB_val k = val_of(key);
    const int mrc = mdb_del(txn->mdb, t, &k, NULL);
    return mrc == MDB_SUCCESS ? SHOAL_OK : store__txn_failed(txn, mrc, why, "delete");
}

enum shoal_err store_clear(struct store_txn *txn, store_table t, struct errbuf *why)
{
    const struct slice all = { NULL, 0 };
    const enum shoal_err rc = txn->overlay != NULL ? put_lazily(txn, t, all, 0, NULL, false, why)
                                                   : look(txn, t, STORE_REACH_ALL, all, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const int mrc = mdb_drop(txn->mdb, t, 0);
    return mrc == MDB_SUCCESS ? SHOAL_OK : store__txn_failed(txn, mrc, why, "clear");
}

enum shoal_err store_count(struct store_txn *txn, store_table t, uint64_t *out)
{
    if (txn->sealed != NULL) {
        *out = tables_count(txn->sealed, t);
        return SHOAL_OK;
    }
    MDB_stat stat = { 0 };
    const int mrc = mdb_stat(txn->mdb, t, &stat);
    *out = stat.ms_entries + (uint64_t)(txn->overlay != NULL ? txn->overlay->tables[t].entries : 0);
    return mrc == MDB_SUCCESS ? SHOAL_OK : store__txn_failed(txn, mrc, NULL, "count");
}

enum shoal_err store_table_bytes(struct store_txn *txn, store_table t, uint64_t *out)
{
    if (txn->sealed != NULL) {
        *out = tables_bytes(txn->sealed, t);
        return SHOAL_OK;
    }
    MDB_stat stat = { 0 };
    const int mrc = mdb_stat(txn->mdb, t, &stat);
    *out = (stat.ms_branch_pages + stat.ms_leaf_pages + stat.ms_overflow_pages) *
               (uint64_t)stat.ms_psize +
           (uint64_t)(txn->overlay != NULL ? txn->overlay->tables[t].bytes : 0);
    return mrc == MDB_SUCCESS ? SHOAL_OK : store__txn_failed(txn, mrc, NULL, "measure");
}

/* --- cursors ---------------------------------------------------------------------------------- */

/* Takes over `c`. */
static enum shoal_err open_sealed(struct store_cursor *c, struct store_cursor **out)
{
    const enum shoal_err rc = tables_cursor_open(c->txn->sealed, c->table, &c->sealed);
    if (rc != SHOAL_OK) {
        mem_free(c);
        return rc;
    }
    *out = c;
    return SHOAL_OK;
}

enum shoal_err store_cursor_open(struct store_txn *txn, store_table t, struct store_cursor **out,
                                 struct errbuf *why)
{
    *out = NULL;
    /* Not cleared: its keys are long, and empty by their lengths. */
    struct store_cursor *c = mem_alloc(sizeof(*c));
    if (c == NULL) {
        return SHOAL_ENOMEM;
    }
    c->txn = txn;
    c->table = t;
    c->sealed = NULL;
    if (txn->sealed != NULL) {
        return open_sealed(c, out);
    }
    c->at_len = c->looked.first_len = c->looked.last_len = c->shown_len = 0;
    c->merges = txn->reads ? overlay_changes(txn->overlay, t) : txn->overlay != NULL;
    c->step = 0;
    const int mrc = mdb_cursor_open(txn->mdb, t, &c->mdb);
    if (mrc != MDB_SUCCESS) {
        mem_free(c);
        return store__txn_failed(txn, mrc, why, "open cursor");
    }
    *out = c;
    return SHOAL_OK;
}

void store_cursor_close(struct store_cursor *c)
{
    if (c != NULL && c->sealed != NULL) {
        tables_cursor_close(c->sealed);
    } else if (c != NULL) {
        mdb_cursor_close(c->mdb);
    }
    mem_free(c);
}

static bool spans(const struct store_span *s, struct slice key)
{
    return s->last_len > 0 && slice_compare(slice_make(s->first, s->first_len), key) <= 0 &&
           slice_compare(key, slice_make(s->last, s->last_len)) <= 0;
}

static void stand_at(struct store_cursor *c, struct slice key)
{
    assert(key.len <= sizeof(c->at));
    memcpy(c->at, key.data, key.len);
    c->at_len = key.len;
}

/* Where a move leads, from the key that it seeks or from the one before. (To ask LMDB where a
 * cursor stands would make it forget that the entry there was deleted.) */
static enum shoal_err cursor_look(struct store_cursor *c, MDB_cursor_op op, struct slice from)
{
    enum store_reach reach = STORE_REACH_AROUND;
    if (op == MDB_SET_RANGE && from.len > 0 && from.len <= STORE_KEY_MAX) {
        stand_at(c, from);
    } else if (op == MDB_FIRST || (op == MDB_NEXT && c->at_len == 0)) {
        reach = STORE_REACH_FIRST;
    } else if (op == MDB_LAST || c->at_len == 0) {
        reach = STORE_REACH_LAST;
    }
    const struct slice at = slice_make(c->at, c->at_len);
    return reach == STORE_REACH_AROUND && spans(&c->looked, at)
               ? SHOAL_OK
               : store__look_ahead(c->txn, c->table, reach, at, &c->looked, NULL);
}

static enum shoal_err cursor_move(struct store_cursor *c, MDB_cursor_op op, MDB_val k,
                                  struct slice *key, struct slice *value)
{
    MDB_val v = { 0, NULL };
    const bool sound = is_sound(c->txn);
    const enum shoal_err rc = sound ? SHOAL_OK : cursor_look(c, op, slice_of(&k));
    *key = (struct slice){ NULL, 0 };
    *value = (struct slice){ NULL, 0 };
    if (rc != SHOAL_OK) {
        return rc;
    }
    const int mrc = mdb_cursor_get(c->mdb, &k, &v, op);
    if (mrc != MDB_SUCCESS) {
        return store__txn_failed(c->txn, mrc, NULL, "move cursor");
    }
    *key = slice_of(&k);
    *value = slice_of(&v);
    if (!sound) {
        stand_at(c, *key);
    }
    return SHOAL_OK;
}

/* Whether a cursor that comes to `from` has left this key behind. */
static bool is_passed(struct slice key, struct slice from, int step, bool includes)
{
    return key.len > 0 && from.len > 0 && step * slice_compare(key, from) < !includes;
}

/* Moves LMDB's cursor to its first key that is not passed, if there is one. */
static enum shoal_err move_below(struct store_cursor *c, struct slice from, int step, bool includes)
{
    const MDB_val none = { 0, NULL };
    struct slice *key = &c->below_key;
    enum shoal_err rc = SHOAL_OK;
    if (c->step != step) {
        rc = from.len > 0 ? cursor_move(c, MDB_SET_RANGE, val_of(from), key, &c->below_value)
                          : SHOAL_ENOTFOUND;
    }
    if (rc == SHOAL_ENOTFOUND && (step < 0 || from.len == 0)) {
        rc = cursor_move(c, step < 0 ? MDB_LAST : MDB_FIRST, none, key, &c->below_value);
    }
    while (rc == SHOAL_OK && is_passed(*key, from, step, includes)) {
        rc = cursor_move(c, step < 0 ? MDB_PREV : MDB_NEXT, none, key, &c->below_value);
    }
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

/* Goes to the nearer of the file's and the overlay's next key, and on past those that are deleted.
 * A writer's overlay may have changed since the last move. */
static enum shoal_err merge(struct store_cursor *c, struct slice from, int step, bool includes,
                            struct slice *key, struct slice *value)
{
    *key = *value = slice_make(NULL, 0);
    for (;; from = c->above->key, includes = false) {
        TRY(move_below(c, from, step, includes));
        if (c->step != step || !c->txn->reads ||
            (c->above != NULL && is_passed(c->above->key, from, step, includes))) {
            c->above = overlay_nearest(c->txn->overlay, c->table, from, step, includes);
        }
        c->step = step;
        const bool is_above = c->above != NULL &&
                              !is_passed(c->below_key, c->above->key, step, true);
        if (!is_above && c->below_key.len == 0) {
            return SHOAL_ENOTFOUND;
        }
        if (!is_above || c->above->value.data != NULL) {
            *key = is_above ? c->above->key : c->below_key;
            *value = is_above ? c->above->value : c->below_value;
            memcpy(c->shown, key->data, key->len);
            c->shown_len = key->len;
            return SHOAL_OK;
        }
    }
}

enum shoal_err store_cursor_seek(struct store_cursor *c, struct slice from, struct slice *key,
                                 struct slice *value)
{
    if (c->sealed != NULL) {
        return tables_cursor_seek(c->sealed, from, key, value);
    }
    c->step = 0;
    return c->merges ? merge(c, from, 1, true, key, value)
                     : cursor_move(c, from.len == 0 ? MDB_FIRST : MDB_SET_RANGE, val_of(from), key,
                                   value);
}

enum shoal_err store_cursor_next(struct store_cursor *c, struct slice *key, struct slice *value)
{
    if (c->sealed != NULL) {
        return tables_cursor_move(c->sealed, 1, key, value);
    }
    return c->merges ? merge(c, slice_make(c->shown, c->shown_len), 1, false, key, value)
                     : cursor_move(c, MDB_NEXT, (MDB_val){ 0, NULL }, key, value);
}

enum shoal_err store_cursor_prev(struct store_cursor *c, struct slice *key, struct slice *value)
{
    if (c->sealed != NULL) {
        return tables_cursor_move(c->sealed, -1, key, value);
    }
    return c->merges ? merge(c, slice_make(c->shown, c->shown_len), -1, false, key, value)
                     : cursor_move(c, MDB_PREV, (MDB_val){ 0, NULL }, key, value);
}

enum shoal_err store_cursor_last(struct store_cursor *c, struct slice *key, struct slice *value)
{
    if (c->sealed != NULL) {
        return tables_cursor_last(c->sealed, key, value);
    }
    c->step = 0;
    return c->merges ? merge(c, slice_make(NULL, 0), -1, true, key, value)
                     : cursor_move(c, MDB_LAST, (MDB_val){ 0, NULL }, key, value);
}

enum shoal_err store_cursor_delete(struct store_cursor *c, struct errbuf *why)
{
    if (c->merges) {
        return store_delete(c->txn, c->table, slice_make(c->shown, c->shown_len), why);
    }
    const enum shoal_err rc = look(c->txn, c->table, STORE_REACH_AROUND,
                                   slice_make(c->at, c->at_len), why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const int mrc = mdb_cursor_del(c->mdb, 0);
    return mrc == MDB_SUCCESS ? SHOAL_OK : store__txn_failed(c->txn, mrc, why, "delete");
}

enum shoal_err store_cursor_delete_next(struct store_cursor *c, struct slice *key,
                                        struct slice *value, struct errbuf *why)
{
    const enum shoal_err rc = store_cursor_delete(c, why);
    return rc != SHOAL_OK ? rc : store_cursor_next(c, key, value);
}

enum shoal_err store_each(struct store_txn *txn, store_table t, struct slice from,
                          store_each_fn *each, void *arg, struct errbuf *why)
{
    struct store_cursor *c = NULL;
    struct slice key;
    struct slice value;
    enum shoal_err rc = store_cursor_open(txn, t, &c, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (rc = store_cursor_seek(c, from, &key, &value); rc == SHOAL_OK;
         rc = store_cursor_next(c, &key, &value)) {
        rc = each(arg, key, value, why);
        if (rc != SHOAL_OK) {
            break;
        }
    }
    store_cursor_close(c);
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}
