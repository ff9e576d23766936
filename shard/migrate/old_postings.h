/* Old postings: releases up to 0.3.0 kept the words of a text index among the postings of
 * state.mdb, where word segments (shard/state/word_index.h) now have them.
 *
 * Nothing reads those postings. When a shard opens, which a restored one does too, their rows have
 * no segment and so are indexed anew from the payloads. After that the postings are removed, piece
 * by piece. Each piece is one transaction that may use the store's reserve, so the work goes on
 * after a kill, and makes room on a full disk.
 *
 * Threads: as shard/state/state.h. */
#ifndef SHOAL_SHARD_MIGRATE_OLD_POSTINGS_H
#define SHOAL_SHARD_MIGRATE_OLD_POSTINGS_H

#include "shard/state/postings.h"
#include "shard/store/store_wipe.h"

/* Tells whether a text index among the fields has some. */
SHOAL_MUST_CHECK enum shoal_err old_postings_find(const struct state *s, struct store_txn *txn,
                                                  const struct fields *fields, bool *found,
                                                  struct errbuf *why);
/* Removes a piece in a transaction of its own, and gives its room back to the file system.
 * *are_left: more may remain, as they do after a failure. */
SHOAL_MUST_CHECK enum shoal_err old_postings_remove(struct state *s, const struct wipe_wait *wait,
                                                    bool *are_left, struct errbuf *why);

#endif
