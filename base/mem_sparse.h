/* Large zeroed blocks of which little is used, such as tables with a fixed limit.
 *
 * Once a process has freed a large block, calloc takes the next from the heap and writes all its
 * zeros. shoald prevents that (mem_return_large), but a library may not change its host's
 * allocator. These calls leave the zeros to the kernel, so a page costs nothing until it is used.
 *
 * Threads: any. */
#ifndef SHOAL_BASE_MEM_SPARSE_H
#define SHOAL_BASE_MEM_SPARSE_H

#include <stddef.h>

/* As mem_calloc(1, size). */
void *mem_sparse(size_t size);
/* Stands for calloc in LMDB (deps/lmdb.sh), which takes 2 MiB for each file that it opens. The
 * block is released by free(). */
void *mem_sparse_calloc(size_t n, size_t size);

#endif
