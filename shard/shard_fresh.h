/* The read lease of a replica: it answers reads by itself only while it was lately in contact with
 * its group. Its node renews the lease. One that has run out is not renewed: the replica has to
 * catch up with a leader first, as after its opening (shard_catch_up).
 *
 * Threads: any; nothing here blocks. */
#ifndef SHOAL_SHARD_SHARD_FRESH_H
#define SHOAL_SHARD_SHARD_FRESH_H

#include <stdbool.h>

/* A replica that is cut off refuses reads after so long at most. */
#define SHARD_CUT_OFF_MS 10000U

struct shard;

/* Call it about once a second. `may_be_replaced` says that the others may have been forced to go on
 * without this replica, so that even one of two may lack writes. */
void shard_renew_lease(struct shard *s, bool may_be_replaced);
/* Tells whether it has applied every acknowledged write although it has no leader: nothing is
 * acknowledged without it, and it has applied its whole log. */
bool shard_has_all_alone(struct shard *s);

#endif
