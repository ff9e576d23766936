/* SQL memory: the one bound on the memory of all queries of a process.
 *
 * Queries draw on a shared pool. When it is used up, one query at a time may go on to its own
 * limits, and the others wait. That one never waits, so there is no deadlock, and a query that fits
 * alone is not refused because of others. The first mebibyte of each query is free, so small
 * queries never wait either.
 *
 * Threads: any; a share belongs to one. */
#ifndef SHOAL_RAG_TABLES_SQL_MEMORY_H
#define SHOAL_RAG_TABLES_SQL_MEMORY_H

#include <stdbool.h>
#include <stdint.h>

#define SQL_POOL_MIB 128

/* A query begins with a zeroed one. */
struct sql_memory {
    int64_t mib; /* of the pool */
    bool is_large;
};

/* Returns whether the query may hold so many bytes in all. If not, it has to ask again later. */
bool sql_memory_take(struct sql_memory *m, int64_t bytes);
void sql_memory_release(struct sql_memory *m);

#endif
