#include "base/mem_cache.h"

#include <malloc.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define BLOCKS_MAX 32
#define BLOCK_BYTES_MAX (MEM_CACHE_BYTES_MAX / 4)

struct spare {
    void *block;
    size_t bytes;
};

static _Atomic(void (*)(void)) announce;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards all below */
static struct spare spares[BLOCKS_MAX];                  /* the oldest first */
static size_t spares_len, spares_bytes;
static size_t aged_len; /* So many were there at the last call of mem_cache_age. */

static void *remove_at(size_t i)
{
    void *block = spares[i].block;
    spares_bytes -= spares[i].bytes;
    aged_len -= i < aged_len;
    memmove(&spares[i], &spares[i + 1], (--spares_len - i) * sizeof(spares[0]));
    return block;
}

/* Unmapping is slow, so it is done without the lock. */
static void unlock_and_free(void **blocks, size_t len)
{
    (void)pthread_mutex_unlock(&lock);
    for (size_t i = 0; i < len; i++) {
        free(blocks[i]);
    }
}

bool mem_cache_age(void)
{
    void *unused[BLOCKS_MAX];
    size_t len = 0;
    (void)pthread_mutex_lock(&lock);
    while (aged_len > 0) {
        unused[len++] = remove_at(0);
    }
    aged_len = spares_len;
    const bool has_more = spares_len > 0;
    unlock_and_free(unused, len);
    return has_more;
}

void mem_cache_enable(void (*on_first)(void))
{
#ifdef __SANITIZE_ADDRESS__
    on_first = NULL; /* The sanitizer would not notice the use of a spare block. */
#endif
    atomic_store(&announce, on_first);
    if (on_first == NULL && mem_cache_age()) {
        (void)mem_cache_age();
    }
}

void *mem_cache_take(size_t size, size_t alignment)
{
    if (size < MEM_CACHE_BLOCK_MIN ||
        atomic_load_explicit(&announce, memory_order_relaxed) == NULL) {
        return NULL;
    }
    (void)pthread_mutex_lock(&lock);
    size_t best = spares_len;
    for (size_t i = 0; i < spares_len; i++) {
        if (spares[i].bytes >= size && spares[i].bytes / 2 <= size &&
            (uintptr_t)spares[i].block % alignment == 0 &&
            (best == spares_len || spares[i].bytes <= spares[best].bytes)) {
            best = i;
        }
    }
    void *block = best < spares_len ? remove_at(best) : NULL;
    (void)pthread_mutex_unlock(&lock);
    return block;
}

bool mem_cache_keep(void *block)
{
    void (*const on_first)(void) = atomic_load_explicit(&announce, memory_order_relaxed);
    const size_t bytes = on_first == NULL ? 0 : malloc_usable_size(block);
    if (bytes < MEM_CACHE_BLOCK_MIN || bytes > BLOCK_BYTES_MAX) {
        return false;
    }
    void *oldest[BLOCKS_MAX];
    size_t len = 0;
    (void)pthread_mutex_lock(&lock);
    const bool is_first = spares_len == 0;
    while (spares_len == BLOCKS_MAX || spares_bytes + bytes > MEM_CACHE_BYTES_MAX) {
        oldest[len++] = remove_at(0);
    }
    spares[spares_len++] = (struct spare){ block, bytes };
    spares_bytes += bytes;
    unlock_and_free(oldest, len);
    if (is_first) {
        on_first();
    }
    return true;
}
