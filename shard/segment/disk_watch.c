#include "shard/segment/disk_watch.h"

#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>

/* A read from the disk takes about as long as asking for a hundred pages that are in memory. So it
 * pays to ask as soon as one of these pages is missing. */
#define SAMPLED_PAGES 32u

/* Each thread draws by itself, so that searches share no cache line that is written. The numbers
 * change no result. The generator is Knuth's MMIX. */
static uint32_t draw(void)
{
    static _Thread_local uint64_t state;
    state = state * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (uint32_t)(state >> 32);
}

/* A page that the system cannot tell about counts as being in memory. */
static bool lacks_a_page(struct slice part)
{
    const size_t page = (size_t)sysconf(_SC_PAGESIZE);
    for (uint32_t i = 0; i < SAMPLED_PAGES && part.len > 0; i++) {
        const char *at = part.data + draw() % part.len;
        unsigned char resident = 1;
        if (mincore((char *)at - (uintptr_t)at % page, 1, &resident) == 0 && (resident & 1) == 0) {
            return true;
        }
    }
    return false;
}

bool disk_watch_is_on_disk(struct disk_watch *w, struct slice part)
{
    if (!atomic_load_explicit(&w->has_looked, memory_order_relaxed) ||
        draw() % DISK_WATCH_CALLS == 0) {
        atomic_store_explicit(&w->on_disk, lacks_a_page(part), memory_order_relaxed);
        atomic_store_explicit(&w->has_looked, true, memory_order_relaxed);
    }
    return atomic_load_explicit(&w->on_disk, memory_order_relaxed);
}
