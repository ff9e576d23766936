/* Sealed tables: ordered keys and values in the streams of a pack, which shard/store/ reads in the
 * place of an LMDB file. The calls on transactions and cursors are as their namesakes in store.h.
 *
 * Their bytes (table_page.h) may be foreign: what is malformed is SHOAL_ECORRUPT when it is read.
 * Other errors are SHOAL_ENOMEM, SHOAL_ETOOBIG and those of sealed_reader_read.
 *
 * Threads: any; a transaction is used by one thread at a time. */
#ifndef SHOAL_SHARD_STORE_SEALED_TABLES_H
#define SHOAL_SHARD_STORE_SEALED_TABLES_H

#include "shard/store/sealed_reader.h"
#include "shard/store/store.h"

struct tables;
struct tables_txn;
struct tables_cursor;

/* A table that the reader knows. Its place in the list is its handle. */
struct table_use {
    const char *name;
    /* Its slices live through so many lookups or moves in it. 0: as long as their transaction. */
    uint32_t lifetime;
    bool stays_remote; /* tables_hold leaves it out. */
};

/* `section` is what table_writer_finish has made, at a multiple of 8. It and the reader outlive the
 * tables. One that is not there is empty. SHOAL_EUNSUPPORTED: there is an unknown one. */
SHOAL_MUST_CHECK enum shoal_err tables_open(struct slice section, struct sealed_reader *reader,
                                            const struct table_use *uses, size_t len,
                                            struct tables **out, struct errbuf *why);
void tables_close(struct tables *t); /* NULL is fine */

/* Lists the streams of a local copy, up to STORE_TABLES_MAX, and returns their number. */
size_t tables_streams(const struct tables *t, struct block_stream *out);
/* Takes the bytes of these streams, once. Transactions that begin later read them in place. */
void tables_hold(struct tables *t, const struct slice *bytes);

SHOAL_MUST_CHECK enum shoal_err tables_begin(struct tables *t, struct tables_txn **out);
void tables_end(struct tables_txn *txn);

enum shoal_err tables_get(struct tables_txn *txn, store_table t, struct slice key,
                          struct slice *value);
enum shoal_err tables_get_many(struct tables_txn *txn, store_table t, const struct slice *keys,
                               size_t len, struct slice *values);
void tables_announce(struct tables_txn *txn, store_table t, const struct slice *keys, size_t len);
void tables_expect_range(struct tables_txn *txn, store_table t, struct slice first,
                         struct slice last);
bool tables_are_remote(const struct tables_txn *txn);
uint64_t tables_count(const struct tables_txn *txn, store_table t);
uint64_t tables_bytes(const struct tables_txn *txn, store_table t);

SHOAL_MUST_CHECK enum shoal_err tables_cursor_open(struct tables_txn *txn, store_table t,
                                                   struct tables_cursor **out);
void tables_cursor_close(struct tables_cursor *c);
enum shoal_err tables_cursor_seek(struct tables_cursor *c, struct slice from, struct slice *key,
                                  struct slice *value);
/* `step` is 1 or -1. */
enum shoal_err tables_cursor_move(struct tables_cursor *c, int step, struct slice *key,
                                  struct slice *value);
enum shoal_err tables_cursor_last(struct tables_cursor *c, struct slice *key, struct slice *value);

#endif
