/* Old payloads: releases up to 0.6.0 (format 5 of state.mdb) keyed a payload by its point's id, and
 * stored the text alone. Now it is a record under the point's row.
 *
 * Both forms share the table `payloads`, where the old keys sort first. So a state opens without a
 * write, even on a full disk, and a point has its payload in one of the forms at any time. A row
 * without a record is looked up in the old form, and a write replaces the old form by a record.
 * The rest is converted in the background. Each piece is one transaction that takes the first old
 * keys, so the work goes on after a kill, or when the disk has room again.
 *
 * Until its first piece, a state of format 5 is also written in that format. So while a cluster has
 * processes of 0.6.0, those can take copies and snapshots, and a node can go back. Each transaction
 * that writes points ends with state_meta_put, so no file of format 5 has a record.
 *
 * Threads: as shard/state/state.h. Errors: those of the store, and SHOAL_ECORRUPT. */
#ifndef SHOAL_SHARD_STATE_MIGRATE_OLD_PAYLOADS_H
#define SHOAL_SHARD_STATE_MIGRATE_OLD_PAYLOADS_H

#include "shard/state/state.h"

#include <stdatomic.h>

/* --- for shard/state/ ------------------------------------------------------------------------- */

/* Sets the members of a state that is being opened. Its counters have been checked. */
SHOAL_MUST_CHECK enum shoal_err old_payloads_look(struct state *s, struct store_txn *txn,
                                                  struct errbuf *why);
/* Whether writes keep to the old form, and the format that the state has therefore. */
bool old_payloads_are_written(const struct state *s);
uint32_t old_payloads_format(const struct state *s);
SHOAL_MUST_CHECK enum shoal_err old_payloads_put(const struct state *s, struct store_txn *txn,
                                                 const struct state_seen *seen, struct errbuf *why);

/* Tells whether the state has any. */
SHOAL_MUST_CHECK enum shoal_err old_payloads_find(const struct state *s, struct store_txn *txn,
                                                  bool *found, struct errbuf *why);
/* Both give an empty slice if the point has none. */
SHOAL_MUST_CHECK enum shoal_err old_payloads_get(const struct state *s, struct store_txn *txn,
                                                 const struct point_id *id, struct slice *out,
                                                 struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err old_payloads_at(const struct state *s, struct store_txn *txn,
                                                const struct generation *g, uint64_t row,
                                                struct slice *out, struct errbuf *why);
/* The point need not have one. */
SHOAL_MUST_CHECK enum shoal_err old_payloads_delete(const struct state *s, struct store_txn *txn,
                                                    const struct point_id *id, struct errbuf *why);
/* Reads an entry of the table that is no record, with its point. */
SHOAL_MUST_CHECK enum shoal_err old_payloads_open(const struct state *s, struct store_txn *txn,
                                                  struct slice key, struct slice sealed,
                                                  struct state_seen *out, struct errbuf *why);

/* --- converting ------------------------------------------------------------------------------- */

/* False if the state was converted before it was opened. */
bool old_payloads_may_exist(const struct state *s);
/* Converts a piece in a transaction of its own. *are_left: more may remain, as they do after a
 * failure. SHOAL_EFULL leaves the store's reserve untouched. */
SHOAL_MUST_CHECK enum shoal_err old_payloads_convert(struct state *s, bool *are_left,
                                                     struct errbuf *why);
/* Converts all that remain. SHOAL_ECANCELED; `cancel` may be NULL. */
SHOAL_MUST_CHECK enum shoal_err old_payloads_convert_all(struct state *s, const atomic_bool *cancel,
                                                         struct errbuf *why);

#endif
