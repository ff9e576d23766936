#include "shard/segment/word_parts.h"

#include "base/array.h"
#include "base/mem.h"

bool word_parts_copy(const struct word_parts *p, struct word_parts *out)
{
    struct word_part *items = p->len == 0 ? NULL : mem_array(p->len, sizeof(*items));
    *out = (struct word_parts){ .items = items, .serial = p->serial, .dropped = p->dropped };
    for (; items != NULL && out->len < p->len; out->len++) {
        items[out->len] = p->items[out->len];
        (void)word_segment_ref(items[out->len].segment);
        (void)bits_ref(items[out->len].rows);
    }
    return out->len == p->len;
}

void word_parts_release(struct word_parts *p)
{
    for (size_t i = 0; i < p->len; i++) {
        word_segment_unref(p->items[i].segment);
        bits_unref(p->items[i].rows);
    }
    mem_free(p->items);
}

size_t word_parts_find(const struct word_parts *p, uint32_t field, uint64_t block)
{
    size_t low = 0;
    for (size_t high = p->len; low < high;) {
        const size_t middle = low + (high - low) / 2;
        const struct word_part *part = &p->items[middle];
        if (part->field < field || (part->field == field && part->block < block)) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

uint64_t word_parts_bytes(const struct word_parts *p, bool in_files)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < p->len; i++) {
        const struct word_segment *s = p->items[i].segment;
        bytes += s != NULL && (s->file != 0) == in_files ? s->head.bytes : 0;
    }
    return bytes;
}

static uint64_t *words_of(struct bits *rows)
{
    return (void *)rows->bytes;
}

static void recount(struct word_part *part)
{
    part->live = rows_block_dense(part->block, words_of(part->rows)).len;
    part->texts = 0;
    part->tokens = 0;
    if (!word_part_is_pending(part)) {
        const struct rows_block rows = word_part_rows(part);
        word_segment_count(part->segment, &rows, &part->texts, &part->tokens);
    }
}

bool word_parts_add(struct word_parts *p, struct word_part part)
{
    const size_t at = word_parts_find(p, part.field, part.block + 1);
    if (ARRAY_INSERT(NULL, p->items, p->len, NULL, at, part) != SHOAL_OK) {
        return false;
    }
    p->items[at].serial = ++p->serial;
    (void)word_segment_ref(part.segment);
    (void)bits_ref(part.rows);
    recount(&p->items[at]);
    return true;
}

/* The part that has the row, or NULL. *last is the newest part of the row's block, or NULL. */
static struct word_part *part_of(const struct word_parts *p, uint32_t field, uint64_t row,
                                 struct word_part **last)
{
    const uint64_t block = row >> ROWS_BLOCK_BITS;
    *last = NULL;
    for (size_t i = word_parts_find(p, field, block);
         i < p->len && p->items[i].field == field && p->items[i].block == block; i++) {
        *last = &p->items[i];
        if (bits_get((*last)->rows, row % ROWS_BLOCK)) {
            return *last;
        }
    }
    return NULL;
}

bool word_parts_remove_row(struct word_parts *p, uint32_t field, uint64_t row)
{
    struct word_part *last = NULL;
    struct word_part *part = part_of(p, field, row, &last);
    if (part == NULL || !bits_own(&part->rows, ROWS_BLOCK)) {
        return part == NULL;
    }
    const uint32_t length = word_part_is_pending(part)
                                ? 0
                                : word_segment_length(part->segment, row % ROWS_BLOCK);
    bits_clear(part->rows, row % ROWS_BLOCK);
    part->live--;
    part->texts -= length > 0;
    part->tokens -= length;
    part->is_dirty = true;
    return true;
}

bool word_parts_add_row(struct word_parts *p, uint32_t field, uint64_t row, uint64_t published)
{
    struct word_part *last = NULL;
    if (part_of(p, field, row, &last) != NULL) {
        return true;
    }
    if (last != NULL && last->serial > published && last->segment == NULL) {
        bits_set(last->rows, row % ROWS_BLOCK);
        last->live++;
        return true;
    }
    const struct word_part part = { .field = field,
                                    .block = row >> ROWS_BLOCK_BITS,
                                    .rows = bits_new(ROWS_BLOCK, false) };
    if (part.rows == NULL) {
        return false;
    }
    bits_set(part.rows, row % ROWS_BLOCK);
    const bool is_added = word_parts_add(p, part);
    bits_unref(part.rows);
    return is_added;
}

static bool move_rows(struct word_part *from, uint32_t last, uint64_t *to)
{
    if (!bits_own(&from->rows, ROWS_BLOCK)) {
        return false;
    }
    uint64_t *words = words_of(from->rows);
    for (uint32_t i = 0; i <= last / 64; i++) {
        const uint64_t moved = words[i] & UINT64_MAX >> (i < last / 64 ? 0 : 63 - last % 64);
        to[i] |= moved;
        words[i] ^= moved;
        from->live -= (uint32_t)__builtin_popcountll(moved);
    }
    from->is_dirty = true;
    if (from->live > 0) { /* It is indexed in pieces. */
        recount(from);
    }
    return true;
}

bool word_parts_replace(struct word_parts *p, const struct word_part *sources, size_t len,
                        struct word_segment *segment)
{
    const struct word_part part = { .field = sources->field,
                                    .block = sources->block,
                                    .file = segment->file,
                                    .segment = segment,
                                    .rows = bits_new(ROWS_BLOCK, false),
                                    .is_dirty = true };
    const uint32_t last = segment->rows[segment->head.slots - 1];
    const size_t end = word_parts_find(p, part.field, part.block + 1);
    bool has_memory = part.rows != NULL;
    for (size_t i = word_parts_find(p, part.field, part.block); i < end; i++) {
        for (size_t j = 0; has_memory && j < len; j++) {
            if (sources[j].serial == p->items[i].serial) {
                has_memory = move_rows(&p->items[i], last, words_of(part.rows));
            }
        }
    }
    has_memory = has_memory && word_parts_add(p, part);
    bits_unref(part.rows);
    return has_memory;
}

void word_parts_prune(struct word_parts *p)
{
    size_t kept = 0;
    for (size_t i = 0; i < p->len; i++) {
        const struct word_part part = p->items[i];
        if (part.live > 0) {
            p->items[kept++] = part;
            continue;
        }
        p->dropped += part.file != 0;
        word_segment_unref(part.segment);
        bits_unref(part.rows);
    }
    p->len = kept;
}
