#include "shard/segment/remote_rows.h"

#include "base/mem.h"
#include "base/order.h"
#include "shard/segment/segment_file.h"

#define RUN_BYTES_MAX (1U << 20)
/* A run goes on over a gap of so many bytes, since blocks are read whole anyway. */
#define GAP_BYTES_MAX (BLOCK_DATA_BYTES / 4)

static size_t words_for(uint32_t bits)
{
    return ((size_t)bits + 63) / 64;
}

static bool has_bit(const uint64_t *words, uint32_t bit)
{
    return (words[bit / 64] >> (bit % 64) & 1) != 0;
}

static void set_bit(uint64_t *words, uint32_t bit)
{
    words[bit / 64] |= UINT64_C(1) << (bit % 64);
}

/* Returns the first bit that is set from `at` on, or `end`. Without a bitmap all are set. */
static uint32_t next_bit(const uint64_t *words, uint32_t at, uint32_t end)
{
    while (words != NULL && at < end && !has_bit(words, at)) {
        const uint64_t rest = words[at / 64] >> (at % 64);
        at += rest != 0 ? (uint32_t)__builtin_ctzll(rest) : 64 - (at % 64);
    }
    return at < end ? at : end;
}

static bool next_run(const uint64_t *words, uint32_t *at, uint32_t end, struct remote_run *run)
{
    const size_t rows_max = min_u64(REMOTE_RUN_ROWS, RUN_BYTES_MAX / run->item_bytes);
    run->first = next_bit(words, *at, end);
    end = (uint32_t)min_u64(end, run->first + rows_max);
    *at = words == NULL ? end : run->first;
    for (uint32_t next = *at; next < end && (next - *at) * run->item_bytes <= GAP_BYTES_MAX;) {
        *at = next + 1;
        next = next_bit(words, *at, end);
    }
    run->len = *at - run->first;
    return run->len > 0;
}

static enum shoal_err take_filter(struct remote_rows *r, const struct index_filter *filter)
{
    const uint32_t rows = r->segment->m.rows;
    uint64_t *words = r->by_ordinal = mem_calloc(words_for(rows), sizeof(*words));
    TRY_ALLOC(words);
    if (filter->listed == NULL) {
        memcpy(words, filter->allowed, ((size_t)rows + 7) / 8);
        words[(rows - 1) / 64] &= UINT64_MAX >> (63 - ((rows - 1) % 64));
    }
    for (size_t i = 0; filter->listed != NULL && i < filter->listed_len; i++) {
        set_bit(words, filter->listed[i]);
    }
    r->len = 0;
    for (size_t i = 0; i < words_for(rows); i++) {
        words[i] &= r->remote->present != NULL ? r->remote->present[i] : UINT64_MAX;
        r->len += (uint32_t)__builtin_popcountll(words[i]);
    }
    return SHOAL_OK;
}

enum shoal_err remote_rows_init(struct remote_rows *out, const struct segment *s, uint32_t space,
                                const struct index_filter *filter)
{
    *out = (struct remote_rows){ .segment = s };
    if (!segment__find_space(s, space, &out->i)) {
        return SHOAL_OK;
    }
    out->space = &s->m.spaces[out->i];
    out->remote = segment__remote_space(s, out->i);
    out->len = out->space->rows;
    assert(out->space->kind == VECTOR_DENSE);
    return filter != NULL && (filter->allowed != NULL || filter->listed != NULL)
               ? take_filter(out, filter)
               : SHOAL_OK;
}

void remote_rows_release(struct remote_rows *r)
{
    mem_free(TAKE(r->by_ordinal));
    mem_free(TAKE(r->by_position));
}

static enum shoal_err take_positions(const struct remote_run *run, const void *items,
                                     struct errbuf *why)
{
    struct remote_rows *r = run->arg;
    const uint32_t *positions = items;
    for (uint32_t i = 0; i < run->len; i++) {
        if (!has_bit(r->by_ordinal, run->first + i)) {
            continue;
        }
        if (positions[i] >= r->space->rows) {
            return segment__unfit_space(r->segment, why, r->i, SPACE_POSITIONS,
                                        "one is out of range");
        }
        set_bit(r->by_position, positions[i]);
    }
    return SHOAL_OK;
}

enum shoal_err remote_rows_locate(struct remote_rows *r, struct remote_round *round,
                                  struct errbuf *why)
{
    const size_t words = words_for(r->space->rows);
    struct remote_run run = { .stream = r->remote->notes.parts[SPACE_POSITIONS],
                              .item_bytes = sizeof(uint32_t),
                              .take = take_positions,
                              .arg = r };
    assert(r->by_ordinal != NULL && r->by_position == NULL);
    r->by_position = mem_calloc(words, sizeof(*r->by_position));
    TRY_ALLOC(r->by_position);
    if (run.stream.len == 0) {
        memcpy(r->by_position, r->by_ordinal, words * sizeof(*r->by_position));
        return SHOAL_OK;
    }
    for (uint32_t at = 0; next_run(r->by_ordinal, &at, r->segment->m.rows, &run);) {
        TRY(remote_round_add(round, run, why));
    }
    return SHOAL_OK;
}

float remote_rows_count(const struct remote_rows *r, uint32_t begin, uint32_t end)
{
    if (r->by_position == NULL) {
        return (float)(end - begin) * remote_rows_share(r);
    }
    uint32_t len = 0;
    for (uint32_t at = begin; (at = next_bit(r->by_position, at, end)) < end; at++) {
        len++;
    }
    return (float)len;
}

bool remote_rows_next(const struct remote_rows *r, uint32_t *at, uint32_t end,
                      struct remote_run *run)
{
    return next_run(r->by_position, at, end, run);
}

enum shoal_err remote_rows_have(const struct remote_rows *r, uint32_t ordinal, bool *out,
                                struct errbuf *why)
{
    if (ordinal >= r->segment->m.rows) {
        return segment__unfit_space(r->segment, why, r->i, SPACE_ORDINALS, "one is out of range");
    }
    *out = r->by_ordinal == NULL || has_bit(r->by_ordinal, ordinal);
    return SHOAL_OK;
}
