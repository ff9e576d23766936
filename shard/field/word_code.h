/* Word code: the number by which a word is looked up, and by which queries name it to all shards.
 * It has its top bit set, then 47 bits of the word's hash, then 16 zeros. It is part of messages,
 * so it never changes.
 *
 * Two words share a code with a probability of 1 in 10^14. BM25 then takes them for one word, and
 * filters tell them apart by the payloads.
 *
 * Threads: a pure function. */
#ifndef SHOAL_SHARD_WORD_CODE_H
#define SHOAL_SHARD_WORD_CODE_H

#include "base/hash.h"
#include "base/slice.h"

#define WORD_CODE_FIRST (UINT64_C(1) << 63)

static inline uint64_t word_code(struct slice token)
{
    return WORD_CODE_FIRST | hash64(token.data, token.len) << 16;
}

#endif
