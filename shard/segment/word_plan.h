/* Word plan: which word parts become one segment next.
 *
 * Each write adds a small segment in memory. Segments of like size are merged eight at a time: in
 * memory by the writer, in files by the upkeep. When a shard has WORD_SEAL_BYTES in memory, the
 * block with the most is sealed into a file. A block that is full is merged into one segment, and
 * again only when a quarter of it lies elsewhere or half of it is dead. Blocks are never merged
 * with each other, so a posting is written about three times, however large the shard grows.
 *
 * An outdated part is indexed again from its payloads before anything else of its block is merged,
 * since that merge would lose the positions of the others. It serves searches meanwhile.
 *
 * Threads: pure functions. A plan borrows from its parts. */
#ifndef SHOAL_SHARD_WORD_PLAN_H
#define SHOAL_SHARD_WORD_PLAN_H

#include "shard/segment/word_writer.h"

/* This much is indexed again after a restart, which takes some tens of milliseconds. */
#define WORD_SEAL_BYTES (1U << 20)
/* With more in memory new rows stay pending, until sealing has caught up. */
#define WORD_MEMORY_MAX (16U << 20)

struct word_plan {
    struct word_part sources[WORD_MERGE_MAX];
    size_t len;      /* 0: there is nothing to do */
    uint64_t bytes;  /* of their segments */
    bool is_pending; /* The one source is indexed from its payloads. Otherwise they are merged. */
};

/* For the writer, whose results stay in memory. It indexes the pending parts behind the serial
 * number `published` while there are less than `bytes_max` in memory, and merges parts behind
 * `claimed`. */
void word_plan_writer(const struct word_parts *p, uint64_t published, uint64_t bytes_max,
                      uint64_t claimed, struct word_plan *out);
/* For the upkeep, whose merges go to files. Parts up to the serial number `compact_to` may neither
 * stay in memory nor keep dead rows, and their blocks count as full. */
void word_plan_upkeep(const struct word_parts *p, uint64_t next_row, uint64_t compact_to,
                      struct word_plan *out);

#endif
