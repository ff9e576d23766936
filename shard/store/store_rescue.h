/* Rescue: what can still be read of a damaged store, page by page, without its trees.
 *
 * LMDB never writes over a page that is in use, so beside the entries of the last commit there are
 * older ones, of pages that are free by now, and perhaps those of a commit that did not come to its
 * end. Who asks must know by the entries themselves which are sound and which are the latest.
 *
 * Threads: one at a time. */
#ifndef SHOAL_SHARD_STORE_RESCUE_H
#define SHOAL_SHARD_STORE_RESCUE_H

#include "base/err.h"
#include "base/slice.h"

struct store_rescue;

/* Locks the file as an open store does. SHOAL_EBUSY (somebody has it, or has replaced it just now),
 * SHOAL_EUNSUPPORTED (another version of LMDB wrote it), SHOAL_EIO, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err store_rescue_open(const char *path, struct store_rescue **out,
                                                  struct errbuf *why);
void store_rescue_close(struct store_rescue *r); /* NULL is fine */

/* Each entry of each leaf that can be read, in no order; some come several times. Ends with the
 * first code that is not SHOAL_OK. What cannot be read is passed over. */
typedef enum shoal_err store_rescue_fn(void *arg, struct slice key, struct slice value,
                                       struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err store_rescue_each(struct store_rescue *r, store_rescue_fn *each,
                                                  void *arg, struct errbuf *why);

/* Puts a closed and synced store in the place of the damaged one, which keeps its bytes under
 * another name: `kept`. SHOAL_EIO, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err store_rescue_replace(struct store_rescue *r, const char *by,
                                                     char *kept, size_t kept_size,
                                                     struct errbuf *why);

#endif
