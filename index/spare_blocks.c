#include "index/spare_blocks.h"

#include "base/mem.h"

void *spare_blocks_take(struct spare_blocks *s)
{
    for (size_t i = 0; s->len >= SPARE_BYTES_MIN && i < SPARE_BLOCKS_MAX; i++) {
        void *block = atomic_load_explicit(&s->blocks[i], memory_order_relaxed);
        if (block != NULL && atomic_compare_exchange_strong(&s->blocks[i], &block, NULL)) {
            return block;
        }
    }
    return mem_aligned(s->len);
}

void spare_blocks_give(struct spare_blocks *s, void *block)
{
    for (size_t i = 0; s->len >= SPARE_BYTES_MIN && i < SPARE_BLOCKS_MAX; i++) {
        void *none = NULL;
        if (atomic_compare_exchange_strong(&s->blocks[i], &none, block)) {
            return;
        }
    }
    mem_free(block);
}

size_t spare_blocks_bytes(const struct spare_blocks *s)
{
    size_t bytes = 0;
    for (size_t i = 0; i < SPARE_BLOCKS_MAX; i++) {
        bytes += atomic_load_explicit(&s->blocks[i], memory_order_relaxed) == NULL ? 0 : s->len;
    }
    return bytes;
}

void spare_blocks_release(struct spare_blocks *s)
{
    for (size_t i = 0; i < SPARE_BLOCKS_MAX; i++) {
        mem_free(atomic_exchange(&s->blocks[i], NULL));
    }
}
