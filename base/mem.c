/* The C library's allocator behind one door. Live blocks are counted in per-thread shards, so that
 * counting does not make threads share a cache line. */
#include "base/mem.h"

#include "base/mem_cache.h"
#include "base/mem_sparse.h"
#include "base/old_glibc.h"

#include <malloc.h>
#include <stdalign.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define SHARDS 16
#define CACHE_LINE 64

struct mem_counter {
    _Alignas(CACHE_LINE) atomic_long live;
};

static struct mem_counter shards[SHARDS];
static atomic_uint next_shard;
static _Thread_local unsigned my_shard;
static struct mem_hook hook;

/* A shard may go below zero when blocks travel between threads; only the sum means anything. */
static void count(long by)
{
    if (my_shard == 0) {
        my_shard = atomic_fetch_add_explicit(&next_shard, 1, memory_order_relaxed) % SHARDS + 1;
    }
    atomic_fetch_add_explicit(&shards[my_shard - 1].live, by, memory_order_relaxed);
}

static bool may_alloc(size_t size)
{
    return hook.may_alloc == NULL || hook.may_alloc(hook.arg, size);
}

void *mem_alloc(size_t size)
{
    if (size == 0 || !may_alloc(size)) {
        return NULL;
    }
    void *block = size < MEM_CACHE_BLOCK_MIN ? NULL : mem_cache_take(size, alignof(max_align_t));
    block = block != NULL ? block : malloc(size);
    if (block != NULL) {
        count(1);
    }
    return block;
}

/* Such blocks malloc keeps at hand for each thread, where calloc does not look. */
#define SMALL_BYTES 1024u

void *mem_calloc(size_t n, size_t size)
{
    size_t total;
    if (!size_mul(n, size, &total) || total == 0 || !may_alloc(total)) {
        return NULL;
    }
    void *block = total <= SMALL_BYTES ? malloc(total) : calloc(n, size);
    if (block != NULL && total <= SMALL_BYTES) {
        explicit_bzero(block, total); /* of a memset the compiler would make calloc again */
    }
    if (block != NULL) {
        count(1);
    }
    return block;
}

/* Returns whether the kernel has dropped the pages, which then read as zeros. It refuses locked
 * ones, and an emulator may only pretend. */
static bool drop_pages(volatile char *pages, size_t len)
{
    pages[len - 1] = 1;
    return madvise((void *)pages, len, MADV_DONTNEED) == 0 && pages[len - 1] == 0;
}

static void *with_zeros(char *block, size_t size)
{
    if (block == NULL) {
        return NULL;
    }
    const size_t page = (size_t)sysconf(_SC_PAGESIZE);
    const size_t head = (page - ((uintptr_t)block % page)) % page;
    const size_t pages_len = size < MEM_CACHE_BLOCK_MIN ? 0 : (size - head) / page * page;
    if (pages_len == 0 || !drop_pages(block + head, pages_len)) {
        return memset(block, 0, size);
    }
    memset(block, 0, head);
    memset(block + head + pages_len, 0, size - head - pages_len);
    return block;
}

void *mem_sparse(size_t size)
{
    return with_zeros(mem_alloc(size), size);
}

void *mem_sparse_calloc(size_t n, size_t size)
{
    size_t total;
    if (!size_mul(n, size, &total)) {
        return NULL;
    }
    return total >= MEM_CACHE_BLOCK_MIN ? with_zeros(malloc(total), total) : calloc(n, size);
}

void *mem_array(size_t n, size_t size)
{
    size_t total;
    return size_mul(n, size, &total) ? mem_alloc(total) : NULL;
}

static void release(void *block)
{
    if (!mem_cache_keep(block)) {
        free(block);
    }
}

/* A spare block may be larger than its owner knows, and then need not grow. */
void *mem_realloc(void *block, size_t size)
{
    if (block == NULL) {
        return mem_alloc(size);
    }
    if (size == 0 || !may_alloc(size)) {
        return NULL;
    }
    const size_t old_size = size < MEM_CACHE_BLOCK_MIN ? SIZE_MAX : malloc_usable_size(block);
    if (size <= old_size) {
        return size >= old_size / 2 && old_size <= MEM_CACHE_BYTES_MAX ? block
                                                                       : realloc(block, size);
    }
    void *larger = mem_cache_take(size, alignof(max_align_t));
    if (larger == NULL) {
        return realloc(block, size);
    }
    memcpy(larger, block, old_size);
    release(block);
    return larger;
}

void *mem_aligned(size_t size)
{
    size_t rounded;
    if (size == 0 || !size_add(size, CACHE_LINE - 1, &rounded) || !may_alloc(size)) {
        return NULL;
    }
    rounded &= ~(size_t)(CACHE_LINE - 1);
    void *block = mem_cache_take(rounded, CACHE_LINE);
    block = block != NULL ? block : aligned_alloc(CACHE_LINE, rounded);
    if (block != NULL) {
        count(1);
    }
    return block;
}

char *mem_strndup(const char *s, size_t len)
{
    size_t size;
    if (!size_add(len, 1, &size)) {
        return NULL;
    }
    char *copy = mem_alloc(size);
    if (copy != NULL) {
        if (len > 0) {
            memcpy(copy, s, len);
        }
        copy[len] = '\0';
    }
    return copy;
}

char *mem_strdup(const char *s)
{
    return mem_strndup(s, strlen(s));
}

void mem_free(void *block)
{
    if (block != NULL) {
        count(-1);
        release(block);
    }
}

void mem_hook_set(const struct mem_hook *new_hook)
{
    hook = new_hook == NULL ? (struct mem_hook){ .may_alloc = NULL } : *new_hook;
}

size_t mem_live(void)
{
    long sum = 0;
    for (size_t i = 0; i < SHARDS; i++) {
        sum += atomic_load_explicit(&shards[i].live, memory_order_relaxed);
    }
    return sum < 0 ? 0 : (size_t)sum;
}

/* Of one call Linux takes no more than a disk's own read-ahead, which is this by default. */
#define WILLNEED_BYTES ((size_t)128 << 10)

void mem_read_ahead(const void *bytes, size_t len)
{
    const uintptr_t before = (uintptr_t)bytes % (uintptr_t)sysconf(_SC_PAGESIZE);
    char *at = (char *)bytes - before;
    for (size_t left = len == 0 ? 0 : len + before; left > 0;) {
        const size_t n = left < WILLNEED_BYTES ? left : WILLNEED_BYTES;
        (void)madvise(at, n, MADV_WILLNEED); /* a hint */
        at += n;
        left -= n;
    }
}

#define READER_LEN_MIN ((size_t)128 << 10)
#define READER_LEN_MAX ((size_t)1 << 20)

void mem_reader_at(struct mem_reader *r, const void *place)
{
    /* As numbers: places before `begin` wrap around, and are far from it. */
    const uintptr_t offset = (uintptr_t)place - (uintptr_t)r->begin;
    if (offset < r->len) {
        return;
    }
    const bool in_order = r->len > 0 && offset < 2 * r->len;
    const size_t longer = r->len < READER_LEN_MAX ? 2 * r->len : READER_LEN_MAX;
    r->begin = place;
    r->len = in_order ? longer : READER_LEN_MIN;
    mem_read_ahead(place, r->len);
}

/* Setting a threshold ends its growing by itself. */
void mem_return_large(void)
{
    (void)mallopt(M_MMAP_THRESHOLD, MEM_CACHE_BLOCK_MIN);
    (void)mallopt(M_TRIM_THRESHOLD, 1 << 20);
}

void mem_return_free(void)
{
    (void)malloc_trim(0);
}

/* Advice is only a hint, so its failure changes nothing. */
static void advise(const void *bytes, size_t len, int advice)
{
    const uintptr_t before = (uintptr_t)bytes % (uintptr_t)sysconf(_SC_PAGESIZE);
    (void)madvise((char *)bytes - before, len + before, advice);
}

void mem_keep_used(const void *bytes, size_t len)
{
    advise(bytes, len, MADV_NORMAL);
}

void mem_page_out(const void *bytes, size_t len)
{
    advise(bytes, len, MADV_PAGEOUT);
}
