/* state.mdb notes since when removed data waits to be erased (shard_erase.h), in seconds since
 * 1970. These values stand in the place of a time. They are stored: never renumber. */
#ifndef SHOAL_SHARD_ERASURE_STATE_H
#define SHOAL_SHARD_ERASURE_STATE_H

#define ERASURE_UNKNOWN 0U /* Earlier releases write this. */
#define ERASURE_DONE 1U
#define ERASURE_BEGUN 2U

#endif
