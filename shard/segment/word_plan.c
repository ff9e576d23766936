#include "shard/segment/word_plan.h"

/* Sizes of one level differ by this many bits, and 2^LEVEL_BITS segments of a level are merged. */
#define LEVEL_BITS 3U
/* A merge is made in memory, from this much at most. Segments of over half of it are mature. */
#define MERGE_BYTES_MAX (64U << 20)

/* The parts of one block of one field. */
struct block_parts {
    const struct word_part *begin, *end;
};

/* Begins with a zeroed *b. Returns false behind the last block. */
static bool next_block(const struct word_parts *p, struct block_parts *b)
{
    const size_t at = b->end == NULL ? 0 : (size_t)(b->end - p->items);
    if (at == p->len) {
        return false;
    }
    b->begin = b->end = &p->items[at];
    while (b->end < p->items + p->len && b->end->field == b->begin->field &&
           b->end->block == b->begin->block) {
        b->end++;
    }
    return true;
}

static uint64_t size_of(const struct word_part *part)
{
    return part->tokens + part->live;
}

static bool is_mergeable(const struct word_part *part)
{
    return !word_part_is_pending(part) && part->segment->head.bytes <= MERGE_BYTES_MAX / 2;
}

static uint64_t memory_of(const struct word_part *part)
{
    return word_part_is_pending(part) || part->file != 0 ? 0 : part->segment->head.bytes;
}

static void take_if(bool is_wanted, const struct word_part *part, struct word_plan *plan)
{
    if (is_wanted && plan->len < WORD_MERGE_MAX &&
        (plan->len == 0 || plan->bytes + part->segment->head.bytes <= MERGE_BYTES_MAX)) {
        plan->sources[plan->len++] = *part;
        plan->bytes += part->segment->head.bytes;
    }
}

/* Begins a plan. Rows that state.mdb lists under a file are left to the upkeep. */
static void plan_pending(const struct word_parts *p, bool is_upkeep, uint64_t published,
                         uint64_t bytes_max, struct word_plan *plan)
{
    const bool has_room = word_parts_bytes(p, false) < bytes_max;
    plan->len = 0;
    plan->bytes = 0;
    for (size_t i = 0; has_room && i < p->len && plan->len == 0; i++) {
        const struct word_part *part = &p->items[i];
        if (word_part_is_pending(part) &&
            (is_upkeep || (part->file == 0 && part->serial > published))) {
            plan->sources[plan->len++] = *part;
        }
    }
    plan->is_pending = plan->len > 0;
}

/* Levels begin at 1. Parts that are not considered have 0. */
static unsigned level_of(const struct word_part *part, bool in_files, uint64_t claimed)
{
    return is_mergeable(part) && (part->file != 0) == in_files && part->serial > claimed
               ? 1 + (63U - (unsigned)__builtin_clzll(size_of(part))) / LEVEL_BITS
               : 0;
}

static void plan_level(const struct block_parts *b, bool in_files, uint64_t claimed,
                       struct word_plan *plan)
{
    unsigned counts[64 / LEVEL_BITS + 2] = { 0 };
    unsigned full = 0;
    for (const struct word_part *part = b->begin; part < b->end && full == 0; part++) {
        const unsigned level = level_of(part, in_files, claimed);
        full = ++counts[level] == 1U << LEVEL_BITS ? level : 0;
    }
    for (const struct word_part *part = b->begin; part < b->end && full != 0; part++) {
        take_if(level_of(part, in_files, claimed) == full, part, plan);
    }
}

void word_plan_writer(const struct word_parts *p, uint64_t published, uint64_t bytes_max,
                      uint64_t claimed, struct word_plan *out)
{
    plan_pending(p, false, published, bytes_max, out);
    for (struct block_parts b = { NULL, NULL }; out->len == 0 && next_block(p, &b);) {
        plan_level(&b, false, claimed, out);
    }
}

static void plan_seal(const struct word_parts *p, struct word_plan *plan)
{
    struct block_parts largest = { NULL, NULL };
    uint64_t most = 0;
    for (struct block_parts b = { NULL, NULL }; next_block(p, &b);) {
        uint64_t bytes = 0;
        for (const struct word_part *part = b.begin; part < b.end; part++) {
            bytes += memory_of(part);
        }
        largest = bytes > most ? b : largest;
        most = bytes > most ? bytes : most;
    }
    for (const struct word_part *part = largest.begin; part != largest.end; part++) {
        take_if(memory_of(part) > 0, part, plan);
    }
}

static void plan_block(const struct block_parts *b, bool is_full, uint64_t compact_to,
                       struct word_plan *plan)
{
    uint64_t total = 0;
    uint64_t most = 0;
    for (const struct word_part *part = b->begin; part < b->end; part++) {
        if (part->is_outdated && !word_part_is_pending(part)) {
            take_if(true, part, plan);
            plan->is_pending = true;
            return;
        }
        const uint64_t size = is_mergeable(part) ? size_of(part) : 0;
        total += size;
        most = size > most ? size : most;
    }
    const bool is_scattered = (is_full || b->begin->serial <= compact_to) && 4 * most < 3 * total;
    for (const struct word_part *part = b->begin; part < b->end; part++) {
        if (word_part_is_pending(part)) {
            continue;
        }
        const bool is_wasteful = part->serial <= compact_to
                                     ? part->file == 0 || word_part_has_dead(part)
                                     : part->file != 0 && 2 * part->live < part->segment->head.rows;
        take_if(is_wasteful || (is_scattered && is_mergeable(part)), part, plan);
    }
    if (plan->len == 0) {
        plan_level(b, true, 0, plan);
    }
}

void word_plan_upkeep(const struct word_parts *p, uint64_t next_row, uint64_t compact_to,
                      struct word_plan *out)
{
    plan_pending(p, true, 0, WORD_MEMORY_MAX, out);
    if (out->len == 0 && word_parts_bytes(p, false) >= WORD_SEAL_BYTES) {
        plan_seal(p, out);
    }
    for (struct block_parts b = { NULL, NULL }; out->len == 0 && next_block(p, &b);) {
        plan_block(&b, b.begin->block < next_row >> ROWS_BLOCK_BITS, compact_to, out);
    }
}
