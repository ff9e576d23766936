/* Memory cache: large blocks that were freed a moment ago, for the next request of about that size.
 *
 * After mem_return_large(), each large block is mapped anew, and each of its pages costs a fault.
 * That was over half of a server's CPU time in a bulk load. So base/mem.h keeps a few of them here,
 * until they have been unused for a while.
 *
 * Threads: any. */
#ifndef SHOAL_BASE_MEM_CACHE_H
#define SHOAL_BASE_MEM_CACHE_H

#include <stdbool.h>
#include <stddef.h>

#define MEM_CACHE_BLOCK_MIN (256u << 10)
#define MEM_CACHE_BYTES_MAX (48u << 20) /* of all together */

/* Begins to keep blocks. `on_first` is called, under any lock, when a block is kept and there was
 * none. It must have mem_cache_age() called in a while. NULL frees all, and keeps no more. */
void mem_cache_enable(void (*on_first)(void));
/* Frees the blocks that were there at the last call. Returns whether others are left. */
bool mem_cache_age(void);

/* --- for base/mem.c and deps/raft/src/allocator.rs -------------------------------------------- */

/* Returns a block of malloc with `size` to twice as many bytes, or NULL. */
void *mem_cache_take(size_t size, size_t alignment);
/* Returns false if the caller must free the block. */
bool mem_cache_keep(void *block);

#endif
