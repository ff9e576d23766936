/* Keys as whole numbers of the same order, and back. The compiler compares many of those at once,
 * which it must not do with floats. Private to index/. */
#ifndef SHOAL_INDEX_KEY_RANK_H
#define SHOAL_INDEX_KEY_RANK_H

#include <stdint.h>
#include <string.h>

/* Of a key that is a number, it is neither 0 nor UINT32_MAX. */
static inline uint32_t rank_of(float key)
{
    uint32_t bits;
    memcpy(&bits, &key, sizeof(bits));
    return (bits & 0x80000000u) != 0 ? ~bits : bits | 0x80000000u;
}

static inline float key_of(uint32_t rank)
{
    const uint32_t bits = (rank & 0x80000000u) != 0 ? rank & 0x7fffffffu : ~rank;
    float key;
    memcpy(&key, &bits, sizeof(key));
    return key;
}

#endif
