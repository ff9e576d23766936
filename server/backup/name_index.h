/* Name index: a hash table of positions in a list of named things. It keeps no names, so the caller
 * compares those of the candidates. A position that is outdated does no harm.
 *
 * Threads: one writer, or any number of readers. */
#ifndef SHOAL_SERVER_BACKUP_NAME_INDEX_H
#define SHOAL_SERVER_BACKUP_NAME_INDEX_H

#include "base/arena.h"
#include "base/hash.h"
#include "base/slice.h"

#include <assert.h>

/* Embedded. A zeroed one is empty, and has no room. */
struct name_index {
    uint32_t *slots; /* a position plus one; 0: free */
    size_t len;
};

/* Makes it empty, with room for so many calls of name_index_add. Returns false without memory. */
static inline bool name_index_init(struct name_index *x, struct arena *arena, size_t room)
{
    x->slots = arena_array(arena, (2 * room) + 1, sizeof(*x->slots));
    x->len = x->slots == NULL ? 0 : (2 * room) + 1;
    for (size_t i = 0; i < x->len; i++) {
        x->slots[i] = 0;
    }
    return x->slots != NULL;
}

/* Gives the candidates for a name in the order in which they were added. *probe starts at 0. */
static inline bool name_index_next(const struct name_index *x, struct slice name, size_t *probe,
                                   size_t *position)
{
    if (x->len == 0) {
        return false;
    }
    const size_t slot = x->slots[((hash64(name.data, name.len) % x->len) + *probe) % x->len];
    *probe += slot != 0;
    *position = slot - 1;
    return slot != 0;
}

static inline void name_index_add(struct name_index *x, struct slice name, size_t position)
{
    assert(x->len > 0);
    size_t at = hash64(name.data, name.len) % x->len;
    while (x->slots[at] != 0) {
        at = (at + 1) % x->len;
    }
    x->slots[at] = (uint32_t)position + 1;
}

#endif
