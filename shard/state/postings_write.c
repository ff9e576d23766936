/* Changing postings.
 *
 * Gathered changes are sorted as the keys of the store are, then by row, so that all of one key are
 * next to each other: each entry is read once, changed in memory and written once, in the order of
 * the tree. An entry that comes out as it was is not written. */
#include "base/array.h"
#include "base/hash.h"
#include "base/mem.h"
#include "shard/state/marks.h"
#include "shard/state/postings_key.h"

#include <assert.h>
#include <stdlib.h>

struct code_pair {
    uint64_t code;
    uint16_t row;
};

/* Of one flush. */
struct flush {
    const struct state *state;
    struct store_txn *txn;
    struct arena scratch;        /* copies of words that lie askew */
    uint64_t words[ROWS_WORDS];  /* the block under way */
    uint16_t list[ROWS_BLOCK];   /* the same, listed */
    struct store_cursor *cursor; /* among runs; NULL until the first one */
    struct code_pair *pairs;     /* the run under way */
    size_t pairs_cap;
};

/* --- gathering -------------------------------------------------------------------------------- */

/* A batch is bounded by the log's entries, a back-filling by its pieces. */
#define VALUES_BYTES_MAX ((size_t)1 << 40)

void posting_changes_init(struct posting_changes *c)
{
    *c = (struct posting_changes){ .len = 0 };
    arena_init(&c->values, VALUES_BYTES_MAX);
}

void posting_changes_release(struct posting_changes *c)
{
    arena_release(&c->values);
    mem_free(c->items);
    c->items = NULL;
    c->len = 0;
    c->cap = 0;
}

void posting_changes_reset(struct posting_changes *c)
{
    arena_reset(&c->values);
    c->len = 0;
}

enum shoal_err posting_changes_add(struct posting_changes *c, const struct posting_change *change)
{
    assert(change->value.len <= POSTING_VALUE_MAX && change->value.len % 2 == 0);
    if (ARRAY_RESERVE(NULL, c->items, c->len, &c->cap, 1) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    struct posting_change *item = &c->items[c->len];
    *item = *change;
    item->order = c->len;
    if (change->value.len > 0) {
        char *copy = arena_strndup(&c->values, change->value.data, change->value.len);
        if (copy == NULL) {
            return SHOAL_ENOMEM;
        }
        item->value.data = copy;
    }
    c->len++;
    return SHOAL_OK;
}

/* --- order ------------------------------------------------------------------------------------ */

static int compare_u64(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static bool same_entry(const struct posting_change *a, const struct posting_change *b)
{
    return a->field == b->field && a->kind == b->kind &&
           a->row >> ROWS_BLOCK_BITS == b->row >> ROWS_BLOCK_BITS &&
           slice_equal(a->value, b->value);
}

static int compare_changes(const void *x, const void *y)
{
    const struct posting_change *a = x;
    const struct posting_change *b = y;
    if (a->field != b->field) {
        return compare_u64(a->field, b->field);
    }
    if (a->kind != b->kind) {
        return a->kind < b->kind ? -1 : 1;
    }
    int order = a->kind == POSTING_TRAIT ? a->value.data[0] - b->value.data[0] /* most changes */
                                         : slice_compare(a->value, b->value);
    if (order == 0) {
        order = compare_u64(a->row >> ROWS_BLOCK_BITS, b->row >> ROWS_BLOCK_BITS);
    }
    if (order == 0 && a->kind == POSTING_CODE) {
        order = compare_u64(a->code, b->code);
    }
    if (order == 0) {
        order = compare_u64(a->row, b->row);
    }
    return order != 0 ? order : compare_u64(a->order, b->order);
}

void posting_changes_settle(struct posting_changes *c)
{
    struct posting_change *items = c->items;
    size_t kept = 0;
    if (c->len > 1) {
        qsort(items, c->len, sizeof(*items), compare_changes);
    }
    for (size_t i = 0; i < c->len; i++) {
        const struct posting_change *next = i + 1 < c->len ? &items[i + 1] : NULL;
        if (next != NULL && same_entry(&items[i], next) && items[i].row == next->row &&
            items[i].code == next->code) {
            continue;
        }
        items[kept++] = items[i];
    }
    c->len = kept;
}

/* --- values and traits ------------------------------------------------------------------------ */

static enum shoal_err put_list(const struct flush *f, struct slice key, uint32_t len,
                               struct errbuf *why)
{
    if (len == 0) {
        return store_delete(f->txn, f->state->tables[STATE_POSTINGS], key, why);
    }
    return state__put(f->state, f->txn, STATE_POSTINGS, key,
                      slice_make(f->list, len * sizeof(f->list[0])), why);
}

static enum shoal_err put_words(const struct flush *f, struct slice key, uint32_t len,
                                struct errbuf *why)
{
    uint8_t *room = NULL;
    const enum shoal_err rc = state__reserve(f->state, f->txn, STATE_POSTINGS, key,
                                             POSTING_BITS_LEN, &room, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    memcpy(room, f->words, sizeof(f->words));
    bytes_put_le32(room + sizeof(f->words), len);
    state__seal(key, room, POSTING_BITS_LEN);
    return SHOAL_OK;
}

/* Writes f->words, as a list if it has few rows. */
static enum shoal_err put_bitmap(struct flush *f, struct slice key, uint32_t rows,
                                 struct errbuf *why)
{
    if (rows >= POSTING_LIST_AGAIN) {
        return put_words(f, key, rows, why);
    }
    uint32_t listed = 0;
    for (uint32_t i = 0; i < ROWS_WORDS; i++) {
        for (uint64_t w = f->words[i]; w != 0; w &= w - 1) {
            f->list[listed++] = (uint16_t)(i * 64 + (uint32_t)__builtin_ctzll(w));
        }
    }
    return put_list(f, key, listed, why);
}

enum shoal_err postings_put_file(const struct state *s, struct store_txn *txn, uint32_t field,
                                 uint64_t file, const struct rows_block *rows, struct errbuf *why)
{
    const struct state_key name = state__u64_key(file);
    struct posting_key k = posting__head(field, POSTING_FILE, state__key(&name));
    struct flush *f = mem_alloc(sizeof(*f));
    if (f == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for postings");
    }
    f->state = s;
    f->txn = txn;
    memcpy(f->words, rows->data, sizeof(f->words));
    posting__put_block(&k, rows->number);
    const enum shoal_err rc = rows->len > 0 ? put_bitmap(f, posting__key(&k), rows->len, why)
                                            : put_list(f, posting__key(&k), 0, why);
    mem_free(f);
    /* A segment whose rows all died while it was written has never been listed. */
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

static enum shoal_err change_words(struct flush *f, struct slice key, const struct rows_block *old,
                                   const struct posting_change *c, size_t len, struct errbuf *why)
{
    uint32_t rows = old->len;
    memcpy(f->words, old->data, sizeof(f->words));
    bool changed = false;
    for (size_t i = 0; i < len; i++) {
        const uint16_t low = (uint16_t)c[i].row;
        const uint64_t bit = (uint64_t)1 << (low % 64);
        if (((f->words[low / 64] & bit) != 0) != c[i].add) {
            f->words[low / 64] ^= bit;
            rows = c[i].add ? rows + 1 : rows - 1;
            changed = true;
        }
    }
    return changed ? put_bitmap(f, key, rows, why) : SHOAL_OK;
}

/* Merges changes, ascending by row, into a list; says whether anything came of it. */
static bool merge_list(struct flush *f, const struct rows_block *old,
                       const struct posting_change *c, size_t len, uint32_t *out_len)
{
    const uint16_t *list = old->data;
    uint32_t at = 0;
    uint32_t n = 0;
    bool changed = false;
    for (size_t i = 0; i < len; i++) {
        const uint16_t low = (uint16_t)c[i].row;
        while (at < old->len && list[at] < low) {
            f->list[n++] = list[at++];
        }
        const bool was = at < old->len && list[at] == low;
        at += was;
        if (c[i].add) {
            f->list[n++] = low;
        }
        changed = changed || was != c[i].add;
    }
    while (at < old->len) {
        f->list[n++] = list[at++];
    }
    *out_len = n;
    return changed;
}

static enum shoal_err change_block(struct flush *f, const struct posting_change *c, size_t len,
                                   struct errbuf *why)
{
    assert(same_entry(&c[0], &c[len - 1]));
    struct posting_key k = posting__head(c->field, c->kind, c->value);
    struct rows_block old = { .len = 0 };
    struct slice sealed;
    posting__put_block(&k, c->row >> ROWS_BLOCK_BITS);
    const struct slice key = posting__key(&k);
    arena_reset(&f->scratch);
    enum shoal_err rc = store_get(f->txn, f->state->tables[STATE_POSTINGS], key, &sealed);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        return err_set(why, rc, "state.mdb: postings cannot be read: %s", err_text(rc));
    }
    if (rc != SHOAL_ENOTFOUND) { /* else the block is new */
        rc = posting__open_block(key, sealed, &f->scratch, &old, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    if (old.dense) {
        return change_words(f, key, &old, c, len, why);
    }
    uint32_t rows = 0;
    if (!merge_list(f, &old, c, len, &rows)) {
        return SHOAL_OK;
    }
    if (rows <= POSTING_LIST_MAX) {
        return put_list(f, key, rows, why);
    }
    memset(f->words, 0, sizeof(f->words));
    for (uint32_t i = 0; i < rows; i++) {
        f->words[f->list[i] / 64] |= (uint64_t)1 << (f->list[i] % 64);
    }
    return put_words(f, key, rows, why);
}

/* --- runs ------------------------------------------------------------------------------------- */

static bool pair_below(const struct code_pair *a, const struct code_pair *b)
{
    return a->code != b->code ? a->code < b->code : a->row < b->row;
}

static struct code_pair pair_of(const struct posting_change *c)
{
    return (struct code_pair){ .code = c->code, .row = (uint16_t)c->row };
}

/* A run as it was found, copied: what a cursor shows is gone at the next write. */
struct found_run {
    struct posting_key key;
    bool found;
    size_t len;
    uint64_t codes[POSTING_RUN_MAX];
    uint16_t rows[POSTING_RUN_MAX];
    bool bounded; /* another run of the block follows */
    struct code_pair bound;
};

static bool in_block(struct slice key, const struct posting_key *target)
{
    const size_t head = POSTING_HEAD_LEN + POSTING_BLOCK_LEN;
    return key.len == POSTING_RUN_KEY_LEN && memcmp(key.data, target->bytes, head) == 0;
}

static enum shoal_err copy_run(struct slice key, struct slice sealed, struct found_run *out,
                               struct errbuf *why)
{
    struct posting_run r;
    const enum shoal_err rc = posting__open_run_whole(key, sealed, &r, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    assert(r.len <= POSTING_RUN_MAX);
    out->found = true;
    out->len = r.len;
    memcpy(out->key.bytes, key.data, key.len);
    out->key.len = key.len;
    memcpy(out->codes, r.codes, r.len * sizeof(out->codes[0]));
    memcpy(out->rows, r.rows, r.len * sizeof(out->rows[0]));
    return SHOAL_OK;
}

static void take_bound(struct slice key, struct found_run *out)
{
    const char *at = key.data + POSTING_HEAD_LEN + POSTING_BLOCK_LEN;
    out->bounded = true;
    out->bound = (struct code_pair){ .code = bytes_get_be64(at),
                                     .row = __builtin_bswap16(bytes_get_le16(at + 8)) };
}

/* The run that the target belongs to: the last one that begins at or before it, or else the
 * block's first; and where the one behind it begins. */
static enum shoal_err find_run(struct flush *f, const struct posting_key *target,
                               struct found_run *out, struct errbuf *why)
{
    struct slice key;
    struct slice sealed;
    out->found = false;
    out->bounded = false;
    enum shoal_err rc = store_cursor_seek(f->cursor, posting__key(target), &key, &sealed);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    if (!slice_equal(key, posting__key(target))) {
        const struct slice after = key;
        const bool has_after = in_block(after, target);
        rc = rc == SHOAL_ENOTFOUND ? store_cursor_last(f->cursor, &key, &sealed)
                                   : store_cursor_prev(f->cursor, &key, &sealed);
        if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
            return rc;
        }
        if (in_block(key, target)) {
            if (has_after) {
                take_bound(after, out);
            }
            return copy_run(key, sealed, out, why);
        }
        if (!has_after) {
            return SHOAL_OK; /* the block has no run */
        }
        rc = store_cursor_seek(f->cursor, posting__key(target), &key, &sealed);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    rc = copy_run(key, sealed, out, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = store_cursor_next(f->cursor, &key, &sealed);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    if (in_block(key, target)) {
        take_bound(key, out);
    }
    return SHOAL_OK;
}

/* Merges changes into the run; `taken` of them lie before the next run. */
static size_t merge_run(struct flush *f, const struct found_run *run,
                        const struct posting_change *c, size_t len, size_t *taken, bool *changed)
{
    size_t at = 0;
    size_t n = 0;
    size_t i = 0;
    *changed = false;
    for (; i < len; i++) {
        const struct code_pair p = pair_of(&c[i]);
        if (run->bounded && !pair_below(&p, &run->bound)) {
            break;
        }
        struct code_pair old = { .code = 0 };
        bool was = false;
        while (run->found && at < run->len) {
            old = (struct code_pair){ .code = run->codes[at], .row = run->rows[at] };
            if (!pair_below(&old, &p)) {
                was = old.code == p.code && old.row == p.row;
                break;
            }
            f->pairs[n++] = old;
            at++;
        }
        at += was;
        if (c[i].add) {
            f->pairs[n++] = p;
        }
        *changed = *changed || was != c[i].add;
    }
    while (run->found && at < run->len) {
        f->pairs[n++] = (struct code_pair){ .code = run->codes[at], .row = run->rows[at] };
        at++;
    }
    *taken = i;
    return n;
}

static enum shoal_err put_run(struct flush *f, const struct posting_change *c,
                              const struct code_pair *pairs, size_t len, struct errbuf *why)
{
    assert(len > 0 && len <= POSTING_RUN_MAX);
    const struct posting_key k = posting__run_key(c->field, c->row >> ROWS_BLOCK_BITS,
                                                  pairs[0].code, pairs[0].row);
    const struct slice key = posting__key(&k);
    uint8_t *room = NULL;
    enum shoal_err rc = state__reserve(f->state, f->txn, STATE_POSTINGS, key,
                                       POSTING_RUN_HEAD_LEN + len * POSTING_PAIR_LEN, &room, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    uint8_t *rows = room + POSTING_RUN_HEAD_LEN;
    uint8_t *codes = rows + len * sizeof(uint16_t);
    for (size_t i = 0; i < len; i++) {
        bytes_put_le16(rows + i * sizeof(uint16_t), pairs[i].row);
        bytes_put_le64(codes + i * sizeof(uint64_t), pairs[i].code);
    }
    bytes_put_le64(room, hash64(codes, len * sizeof(uint64_t)));
    bytes_put_le64(room + sizeof(uint64_t), pairs[len - 1].code);
    state__seal(key, room, (size_t)(codes - room));
    return SHOAL_OK;
}

/* Writes what a run became, as one run or several. Codes that only ever grow (moments) would leave
 * runs half full if those were cut in the middle: what was added at the end is cut into full ones.
 */
static enum shoal_err put_runs(struct flush *f, const struct posting_change *c,
                               const struct found_run *run, size_t len, struct errbuf *why)
{
    const struct code_pair first = pair_of(c);
    const bool at_end = run->found && run->len > 0 &&
                        pair_below(&(struct code_pair){ .code = run->codes[run->len - 1],
                                                        .row = run->rows[run->len - 1] },
                                   &first);
    const size_t pieces = (len + POSTING_RUN_MAX - 1) / POSTING_RUN_MAX;
    const size_t piece = at_end || !run->found || pieces == 0 ? POSTING_RUN_MAX
                                                              : (len + pieces - 1) / pieces;
    if (run->found) {
        const enum shoal_err rc = store_delete(f->txn, f->state->tables[STATE_POSTINGS],
                                               posting__key(&run->key), why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    for (size_t at = 0; at < len; at += piece) {
        const size_t n = len - at < piece ? len - at : piece;
        const enum shoal_err rc = put_run(f, c, f->pairs + at, n, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err change_runs(struct flush *f, const struct posting_change *c, size_t len,
                                  struct errbuf *why)
{
    enum shoal_err rc = ARRAY_RESERVE(NULL, f->pairs, 0, &f->pairs_cap, POSTING_RUN_MAX + len);
    if (rc != SHOAL_OK) {
        return err_set(why, rc, "out of memory for postings");
    }
    if (f->cursor == NULL) {
        rc = store_cursor_open(f->txn, f->state->tables[STATE_POSTINGS], &f->cursor, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    for (size_t taken = 0; len > 0; c += taken, len -= taken) {
        struct found_run run;
        bool changed = false;
        const struct posting_key target = posting__run_key(c->field, c->row >> ROWS_BLOCK_BITS,
                                                           c->code, (uint16_t)c->row);
        rc = find_run(f, &target, &run, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        const size_t n = merge_run(f, &run, c, len, &taken, &changed);
        assert(taken > 0 && n <= f->pairs_cap);
        if (!changed) {
            continue;
        }
        rc = put_runs(f, c, &run, n, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

/* --- flush ------------------------------------------------------------------------------------ */

enum shoal_err posting_changes_flush(struct posting_changes *c, const struct state *s,
                                     struct store_txn *txn, struct errbuf *why)
{
    if (c->len == 0) {
        return SHOAL_OK;
    }
    struct flush *f = mem_calloc(1, sizeof(*f));
    if (f == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for postings");
    }
    f->state = s;
    f->txn = txn;
    arena_init(&f->scratch, sizeof(f->words) * 2);
    posting_changes_settle(c);
    enum shoal_err rc = SHOAL_OK;
    for (size_t begin = 0, end = 0; begin < c->len && rc == SHOAL_OK; begin = end) {
        const struct posting_change *first = &c->items[begin];
        while (end < c->len && same_entry(first, &c->items[end])) {
            end++;
        }
        rc = first->kind == POSTING_CODE ? change_runs(f, first, end - begin, why)
                                         : change_block(f, first, end - begin, why);
    }
    store_cursor_close(f->cursor);
    arena_release(&f->scratch);
    mem_free(f->pairs);
    mem_free(f);
    posting_changes_reset(c);
    return rc;
}

/* --- trimming --------------------------------------------------------------------------------- */

enum shoal_err postings_trim(const struct state *s, struct store_txn *txn,
                             const struct fields *fields, uint32_t *left, struct errbuf *why)
{
    struct store_cursor *c = NULL;
    struct slice key;
    struct slice value;
    enum shoal_err rc = store_cursor_open(txn, s->tables[STATE_POSTINGS], &c, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = store_cursor_seek(c, slice_make(NULL, 0), &key, &value);
    while (rc == SHOAL_OK && *left > 0) {
        const uint32_t number = key.len < POSTING_HEAD_LEN
                                    ? 0
                                    : __builtin_bswap32(bytes_get_le32(key.data));
        if (fields_numbered(fields, number) != NULL ||
            (number >= MARK_EXPIRY && number <= MARK_REVISION)) {
            uint8_t next[sizeof(number)];
            bytes_put_le32(next, __builtin_bswap32(number + 1));
            rc = store_cursor_seek(c, slice_make(next, sizeof(next)), &key, &value);
            continue;
        }
        rc = store_cursor_delete_next(c, &key, &value, why);
        (*left)--;
    }
    store_cursor_close(c);
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}
