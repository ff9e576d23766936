/* A store over sealed tables. The calls on values and cursors branch off where they are defined. */
#include "base/mem.h"
#include "shard/store/store_mdb.h"

enum shoal_err store_open_sealed(struct tables *tables, struct store **out)
{
    struct store *s = *out = mem_calloc(1, sizeof(*s));
    TRY_ALLOC(s);
    s->sealed = tables;
    s->disk = (struct store_disk){ .fd = -1, .read_only = true };
    mutex_init(&s->writer);
    mutex_init(&s->gate);
    cond_init(&s->gate_opened);
    cond_init(&s->readers_left);
    return SHOAL_OK;
}

bool store_is_sealed(const struct store *s)
{
    return s->sealed != NULL;
}

enum shoal_err store__begin_sealed(struct store *s, struct store_txn **out)
{
    SCOPED(mem_free) struct store_txn *txn = NULL;
    TRY(store__txn_new(s, &txn, NULL));
    TRY(tables_begin(s->sealed, &txn->sealed));
    *out = TAKE(txn);
    return SHOAL_OK;
}

void store_announce(struct store_txn *txn, store_table t, const struct slice *keys, size_t len)
{
    if (txn->sealed != NULL) {
        tables_announce(txn->sealed, t, keys, len);
    }
}

bool store_is_remote(const struct store_txn *txn)
{
    return txn->sealed != NULL && tables_are_remote(txn->sealed);
}

void store_expect_range(struct store_txn *txn, store_table t, struct slice first, struct slice last)
{
    if (txn->sealed != NULL) {
        tables_expect_range(txn->sealed, t, first, last);
    }
}
