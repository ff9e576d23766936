/* Reading the pairs whose codes are in a range. */
#include "shard/state/postings.h"

#include "base/order.h"
#include "shard/state/postings_key.h"

/* So many rows are sorted faster than a bitmap is cleared and searched for them. */
#define FEW_MAX 128u

struct few_rows {
    size_t len; /* over FEW_MAX: there were more, and the union has all */
    uint64_t rows[FEW_MAX];
};

struct posting_range {
    uint32_t field;
    uint64_t low, high;
    struct few_rows *few;   /* takes the rows before the union does; may be NULL */
    struct rows_union *out; /* NULL: `each` is shown the pairs */
    posting_pair_fn *each;
    void *arg;
};

static enum shoal_err no_memory(struct errbuf *why)
{
    return err_set(why, SHOAL_ENOMEM, "out of memory for the rows of a filter");
}

/* How many of a run's codes are below `code`. */
static size_t below(const struct posting_run *r, uint64_t code)
{
    size_t begin = 0;
    LOWER_BOUND(begin, r->len, posting__code(r, begin) < code);
    return begin;
}

static enum shoal_err give_up_few(struct few_rows *few, struct rows_union *out)
{
    for (size_t i = 0; i < few->len; i++) {
        const uint16_t row = (uint16_t)few->rows[i];
        uint64_t *words = rows_union_words(out, few->rows[i] >> ROWS_BLOCK_BITS);
        if (words == NULL) {
            return SHOAL_ENOMEM;
        }
        words[row / 64] |= (uint64_t)1 << (row % 64);
    }
    few->len = FEW_MAX + 1;
    return SHOAL_OK;
}

static enum shoal_err take_rows(const struct posting_range *range, const struct posting_run *r,
                                size_t begin, size_t end)
{
    struct few_rows *few = range->few;
    if (few != NULL && few->len + (end - begin) <= FEW_MAX) {
        for (size_t i = begin; i < end; i++) {
            few->rows[few->len++] = r->block << ROWS_BLOCK_BITS | r->rows[i];
        }
        return SHOAL_OK;
    }
    if (few != NULL && few->len <= FEW_MAX && give_up_few(few, range->out) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    uint64_t *words = rows_union_words(range->out, r->block);
    if (words == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = begin; i < end; i++) {
        const uint16_t row = r->rows[i];
        words[row / 64] |= (uint64_t)1 << (row % 64);
    }
    return SHOAL_OK;
}

static enum shoal_err show_pairs(const struct posting_range *range, const struct posting_run *r,
                                 size_t begin, size_t end)
{
    for (size_t i = begin; i < end; i++) {
        const uint64_t row = r->block << ROWS_BLOCK_BITS | r->rows[i];
        const enum shoal_err rc = range->each(range->arg, posting__code(r, i), row);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

/* *past: the run ends beyond the range. */
static enum shoal_err take_run(const struct posting_range *range, const struct posting_run *r,
                               bool *past, struct errbuf *why)
{
    size_t begin = 0;
    size_t end = r->len;
    *past = r->last > range->high;
    if (r->first < range->low || *past || range->out == NULL) {
        enum shoal_err rc = posting__check_codes(r, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    if (r->first < range->low) {
        begin = below(r, range->low);
    }
    if (*past) {
        end = below(r, range->high + 1); /* some code is above it: no overflow */
    }
    if (begin >= end) {
        return SHOAL_OK;
    }
    enum shoal_err rc = range->out != NULL ? take_rows(range, r, begin, end)
                                           : show_pairs(range, r, begin, end);
    return rc == SHOAL_OK ? rc : no_memory(why);
}

/* To the run that holds the first pair at or above `low` in this block, or the block's first one.
 */
static enum shoal_err seek_run(struct posting_walk *w, const struct posting_range *range,
                               uint64_t block, struct errbuf *why)
{
    const struct posting_key from = posting__run_key(range->field, block, range->low, 0);
    const struct slice same_block = slice_make(from.bytes, POSTING_HEAD_LEN + POSTING_BLOCK_LEN);
    enum shoal_err rc = store_cursor_seek(w->cursor, posting__key(&from), &w->key, &w->sealed);
    if (slice_equal(w->key, posting__key(&from))) {
        return SHOAL_OK;
    }
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        return posting__walk_came(w, rc, why);
    }
    const bool at_end = rc == SHOAL_ENOTFOUND;
    rc = at_end ? store_cursor_last(w->cursor, &w->key, &w->sealed)
                : store_cursor_prev(w->cursor, &w->key, &w->sealed);
    if (posting__begins(w->key, same_block)) {
        return SHOAL_OK;
    }
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        return posting__walk_came(w, rc, why);
    }
    return at_end ? SHOAL_ENOTFOUND : posting__walk_seek(w, posting__key(&from), why);
}

static enum shoal_err read_range(struct postings *p, const struct posting_range *range,
                                 struct errbuf *why)
{
    const struct posting_key head = posting__head(range->field, POSTING_CODE, slice_make(NULL, 0));
    struct posting_walk w;
    if (range->low > range->high) {
        return SHOAL_OK;
    }
    posting__expect_codes(p, range->field, range->low, range->high);
    if (p->is_rehearsal) {
        return SHOAL_OK;
    }
    enum shoal_err rc = posting__walk_open(p, posting__key(&head), &w, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    uint64_t block = 0; /* whose runs are read */
    rc = seek_run(&w, range, block, why);
    while (rc == SHOAL_OK) {
        struct posting_run run;
        bool past = false;
        rc = posting__open_run(w.key, w.sealed, &run, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (run.block != block && run.first < range->low) {
            block = run.block; /* a new one, entered before the range */
            rc = seek_run(&w, range, block, why);
            continue;
        }
        block = run.block;
        rc = take_run(range, &run, &past, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = past ? seek_run(&w, range, ++block, why) : posting__walk_next(&w, why);
    }
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

enum shoal_err postings_range(struct postings *p, uint32_t field, uint64_t low, uint64_t high,
                              struct rows_union *out, struct errbuf *why)
{
    const struct posting_range range = { .field = field, .low = low, .high = high, .out = out };
    return read_range(p, &range, why);
}

/* Sorts rows of one block into `out`, each once, and returns how many there are. A row's place is
 * the number of smaller ones, which the processor counts many at a time and without a branch. */
static uint32_t sort_block(const uint64_t *rows, size_t len, uint16_t *out)
{
    uint16_t lows[FEW_MAX];
    bool taken[FEW_MAX] = { false };
    memset(lows, 0xff, sizeof(lows)); /* smaller than none */
    for (size_t i = 0; i < len; i++) {
        lows[i] = (uint16_t)rows[i];
    }
    for (size_t i = 0; i < len; i++) {
        uint16_t place = 0;
        for (size_t j = 0; j < FEW_MAX; j++) {
            place = (uint16_t)(place + (lows[j] < lows[i]));
        }
        out[place] = lows[i];
        taken[place] = true;
    }
    uint32_t kept = 0;
    for (size_t i = 0; i < len; i++) {
        if (taken[i]) {
            out[kept++] = out[i];
        }
    }
    return kept;
}

/* They came block after block. */
static enum shoal_err list_few(const struct few_rows *few, struct arena *arena, struct rows *out)
{
    size_t blocks_len = 0;
    for (size_t i = 0; i < few->len; i++) {
        blocks_len += i == 0 || (few->rows[i] ^ few->rows[i - 1]) >> ROWS_BLOCK_BITS != 0;
    }
    struct rows_block *blocks = arena_array(arena, blocks_len, sizeof(*blocks));
    uint16_t *lows = arena_alloc(arena, few->len * sizeof(*lows));
    if (blocks == NULL || lows == NULL) {
        return SHOAL_ENOMEM;
    }
    *out = (struct rows){ .blocks = blocks, .len = blocks_len };
    for (size_t begin = 0, end = 0; begin < few->len; begin = end) {
        const uint64_t number = few->rows[begin] >> ROWS_BLOCK_BITS;
        while (end < few->len && few->rows[end] >> ROWS_BLOCK_BITS == number) {
            end++;
        }
        *blocks++ = (struct rows_block){
            .number = number,
            .len = sort_block(few->rows + begin, end - begin, lows + begin),
            .data = lows + begin,
        };
    }
    return SHOAL_OK;
}

enum shoal_err postings_between(struct postings *p, uint32_t field, uint64_t low, uint64_t high,
                                struct rows *out, struct errbuf *why)
{
    struct few_rows few;
    struct rows_union all = { .arena = p->arena };
    const struct posting_range range = {
        .field = field, .low = low, .high = high, .few = &few, .out = &all
    };
    few.len = 0;
    *out = rows_none();
    enum shoal_err rc = read_range(p, &range, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = few.len <= FEW_MAX ? list_few(&few, p->arena, out) : rows_union_finish(&all, out);
    return rc == SHOAL_OK ? rc : no_memory(why);
}

enum shoal_err postings_pairs(struct postings *p, uint32_t field, uint64_t low, uint64_t high,
                              posting_pair_fn *each, void *arg, struct errbuf *why)
{
    const struct posting_range range = {
        .field = field, .low = low, .high = high, .each = each, .arg = arg
    };
    return read_range(p, &range, why);
}
