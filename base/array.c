#include "base/array.h"

#include "base/mem.h"

#include <assert.h>
#include <string.h>

#define FIRST_CAP 8

enum shoal_err array_reserve(struct arena *arena, void *items, size_t len, size_t *cap, size_t more,
                             size_t size)
{
    void *old;
    memcpy((void *)&old, items, sizeof(old));
    if (old != NULL && more <= (cap == NULL ? 0 : *cap - len)) {
        return SHOAL_OK;
    }
    const size_t least = cap == NULL ? 1 : *cap == 0 ? FIRST_CAP : 2 * *cap;
    size_t room = 0;
    size_t bytes = 0;
    if (!size_add(len, more, &room) || !size_mul(room < least ? least : room, size, &bytes)) {
        return SHOAL_ENOMEM;
    }
    void *grown = arena == NULL ? mem_realloc(old, bytes) : arena_alloc(arena, bytes);
    TRY_ALLOC(grown);
    if (arena != NULL && old != NULL) {
        memcpy(grown, old, len * size);
    }
    memcpy(items, (const void *)&grown, sizeof(grown));
    if (cap != NULL) {
        *cap = bytes / size;
    }
    return SHOAL_OK;
}

enum shoal_err array_splice(struct arena *arena, void *items, size_t *len, size_t *cap, size_t at,
                            const void *from, size_t more, size_t size)
{
    assert(at <= *len && (cap == NULL || *len <= *cap));
    TRY(array_reserve(arena, items, *len, cap, more, size));
    char *first;
    memcpy((void *)&first, items, sizeof(first));
    if (more > 0) {
        memmove(first + ((at + more) * size), first + (at * size), (*len - at) * size);
        memcpy(first + (at * size), from, more * size);
    }
    *len += more;
    return SHOAL_OK;
}
