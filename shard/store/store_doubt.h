/* Doubt: when the pages of a store are checked (store_check.h), and what comes of it.
 *
 * LMDB believes its pages. A damaged one can end the process, at every start anew, and take all
 * other stores with it; and one that LMDB can live with may hide entries, so that what is there is
 * said not to be. So pages are checked:
 *
 * - Before LMDB has the file, the tables of at most DOUBT_TREE_PAGES pages are always checked,
 *   which takes 2.5 us a page. All pages are checked then if the file is in doubt.
 * - Before LMDB goes to a key, the pages that lead there are checked (store_look.c), until all
 *   pages have been.
 * - While the file is in use, store_scrub checks all pages, soon after the opening.
 *
 * A file is in doubt when `<path>-doubt` lies beside it. A process that a fault has ended leaves
 * that (server/crash_mark.h), and so does a store in which a page was met that cannot be used. What
 * is found is written into it, and the store is refused with the same words, without being read
 * again, until the file is another one. So a damaged page keeps one store out of service, and no
 * more. */
#ifndef SHOAL_SHARD_STORE_DOUBT_H
#define SHOAL_SHARD_STORE_DOUBT_H

#include "base/err.h"
#include "shard/store/store_check.h"

#include <stdatomic.h>

/* Few: from a disk each page costs its latency, and a start is to take no longer for it. */
#define DOUBT_TREE_PAGES 32u

struct store;

/* `path`: of a store's file. One that is not there is fine. SHOAL_EIO, SHOAL_EFULL, SHOAL_ETOOBIG.
 */
enum shoal_err store_doubt(const char *path, struct errbuf *why);

/* Called with the file open and locked, before LMDB has it; how much is checked is chosen here.
 * SHOAL_OK: no doubt is left. SHOAL_ECORRUPT, SHOAL_EIO, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err store_doubt__settle(const struct store_check *pages,
                                                    struct errbuf *why);

/* Checks the pages of an open store, beside reads and writes; those that are freed meanwhile are
 * not used again before the end. A damaged store is in doubt from then on, and answers no call any
 * more. SHOAL_ECORRUPT, SHOAL_EIO; SHOAL_ENOMEM, SHOAL_ECANCELED: nothing is known. */
SHOAL_MUST_CHECK enum shoal_err store_scrub(struct store *s, const atomic_bool *cancel,
                                            store_entry_fn *entry, void *arg, struct errbuf *why);
/* For a store that nobody will scrub: nothing is looked at any more. */
void store_trust(struct store *s);
bool store_is_trusted(const struct store *s); /* also after store_scrub */

#endif
