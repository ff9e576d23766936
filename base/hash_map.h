/* Hash map: finds positions in a list by the hashes of their keys. The caller owns the list and the
 * keys, so it compares the candidates, and an outdated position does no harm.
 *
 *     for (struct hash_cursor c = hash_map_find(&map, hash); hash_map_next(&c);) {
 *         if (slice_equal(list[c.position].name, name)) {
 *             return &list[c.position];
 *         }
 *     }
 *
 * Threads: one writer, or any number of readers. */
#ifndef SHOAL_BASE_HASH_MAP_H
#define SHOAL_BASE_HASH_MAP_H

#include "base/arena.h"
#include "base/err.h"
#include "base/hash.h"

/* A zeroed map is empty, and has no room. */
struct hash_map {
    struct arena *arena; /* provides the memory; NULL: hash_map_release frees it */
    struct hash_slot *slots;
    size_t len, cap;
};

struct hash_cursor {
    size_t position; /* of the candidate */
    const struct hash_map *map;
    size_t at;
    uint32_t tag;
};

/* Makes an empty map with room for `room` entries. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err hash_map_init(struct hash_map *m, struct arena *arena, size_t room);
void hash_map_release(struct hash_map *m);
SCOPE_VALUE(struct hash_map, hash_map_release);
/* Removes all entries, and keeps the room. */
void hash_map_clear(struct hash_map *m);
/* Makes room for `more` further entries. SHOAL_ENOMEM changes nothing. */
SHOAL_MUST_CHECK enum shoal_err hash_map_reserve(struct hash_map *m, size_t more);
/* Needs room, and a position below UINT32_MAX. One hash may have several entries. */
void hash_map_add(struct hash_map *m, uint64_t hash, size_t position);

/* The cursor gives the positions that were added with this hash, in that order, and rarely others.
 * It is valid until the map changes. */
struct hash_cursor hash_map_find(const struct hash_map *m, uint64_t hash);
bool hash_map_next(struct hash_cursor *c);

static inline uint64_t hash_slice(struct slice s)
{
    return hash64(s.data, s.len);
}

#endif
