/* Log delay: how the disk treats the log store. Threads: any. The call never blocks. */
#ifndef SHOAL_SHARD_LOG_DELAY_H
#define SHOAL_SHARD_LOG_DELAY_H

#include "shard/log/log_store.h"

/* Returns the age of the unfinished commit, or 0. UINT64_MAX: the store has failed for good. */
uint64_t log_store_delay_ms(struct log_store *s);

#endif
