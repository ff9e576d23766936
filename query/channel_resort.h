/* Last resort: while `is_last` says so, a replica gets only the reads that no other one answers.
 * Each read calls it, on any thread. Set it before the channel is used. */
#ifndef SHOAL_QUERY_CHANNEL_RESORT_H
#define SHOAL_QUERY_CHANNEL_RESORT_H

#include "query/channel.h"

struct channel_resort {
    bool (*is_last)(void *arg, uint64_t process); /* NULL: never */
    void *arg;
    uint64_t process;
};
void channel_set_resort(struct channel *ch, struct channel_resort resort);

#endif
