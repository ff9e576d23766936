/* Reading postings. */
#include "shard/state/postings.h"

#include "base/array.h"
#include "base/hash.h"
#include "base/order.h"
#include "base/work.h"
#include "shard/state/postings_key.h"

#include <assert.h>

/* The work of reaching an entry of the table. */
#define ENTRY_STEPS 64u
/* The runs of further blocks are fetched when they are read. */
#define EXPECTED_BLOCKS_MAX 1024u

/* --- keys and values -------------------------------------------------------------------------- */

struct posting_key posting__head(uint32_t field, enum posting_kind kind, struct slice value)
{
    assert(value.len <= POSTING_VALUE_MAX);
    struct posting_key k = { .len = POSTING_HEAD_LEN };
    bytes_put_le32(k.bytes, __builtin_bswap32(field));
    k.bytes[4] = (uint8_t)kind;
    k.bytes[5] = 0;
    if (value.len > 0) {
        memcpy(k.bytes + k.len, value.data, value.len);
        k.len += value.len;
    }
    return k;
}

void posting__put_block(struct posting_key *k, uint64_t block)
{
    uint8_t wide[8];
    bytes_put_be64(wide, block);
    memcpy(k->bytes + k->len, wide + 2, POSTING_BLOCK_LEN);
    k->len += POSTING_BLOCK_LEN;
}

uint64_t posting__block_at(const char *bytes)
{
    uint8_t wide[8] = { 0 };
    memcpy(wide + 2, bytes, POSTING_BLOCK_LEN);
    return bytes_get_be64(wide);
}

uint64_t posting__block_of(struct slice key)
{
    return posting__block_at(key.data + key.len - POSTING_BLOCK_LEN);
}

struct posting_key posting__run_key(uint32_t field, uint64_t block, uint64_t code, uint16_t row)
{
    struct posting_key k = posting__head(field, POSTING_CODE, slice_make(NULL, 0));
    posting__put_block(&k, block);
    bytes_put_be64(k.bytes + k.len, code);
    bytes_put_le16(k.bytes + k.len + 8, __builtin_bswap16(row));
    k.len += 8 + 2;
    return k;
}

enum shoal_err posting__unfit(struct errbuf *why)
{
    return err_set(why, SHOAL_ECORRUPT, "state.mdb: a posting is not as it was written");
}

enum shoal_err posting__open_block(struct slice key, struct slice sealed, struct arena *arena,
                                   struct rows_block *out, struct errbuf *why)
{
    struct slice v;
    enum shoal_err rc = state__open(STATE_POSTINGS, key, sealed, &v, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *out = (struct rows_block){ .number = posting__block_of(key), .data = v.data };
    if (v.len != POSTING_BITS_LEN) {
        out->len = (uint32_t)(v.len / sizeof(uint16_t));
        return v.len == 0 || v.len % sizeof(uint16_t) != 0 || out->len > POSTING_LIST_MAX
                   ? posting__unfit(why)
                   : SHOAL_OK;
    }
    out->dense = true;
    out->len = bytes_get_le32(v.data + ROWS_WORDS * sizeof(uint64_t));
    if (out->len == 0 || out->len > ROWS_BLOCK) {
        return posting__unfit(why);
    }
    if ((uintptr_t)v.data % _Alignof(uint64_t) != 0) {
        void *copy = arena_alloc(arena, ROWS_WORDS * sizeof(uint64_t));
        if (copy == NULL) {
            return err_set(why, SHOAL_ENOMEM, "out of memory for rows");
        }
        memcpy(copy, v.data, ROWS_WORDS * sizeof(uint64_t));
        out->data = copy;
    }
    return SHOAL_OK;
}

enum shoal_err posting__open_run(struct slice key, struct slice sealed, struct posting_run *out,
                                 struct errbuf *why)
{
    struct slice v;
    const size_t head = STATE_SEAL_LEN + POSTING_RUN_HEAD_LEN;
    const size_t len = sealed.len < head ? 0 : (sealed.len - head) / POSTING_PAIR_LEN;
    if (key.len != POSTING_RUN_KEY_LEN || len == 0 || len > POSTING_RUN_MAX ||
        sealed.len != head + len * POSTING_PAIR_LEN ||
        posting__block_at(key.data + POSTING_HEAD_LEN) >= POSTING_BLOCKS_MAX) {
        return posting__unfit(why);
    }
    const size_t rows_end = head + len * sizeof(uint16_t);
    enum shoal_err rc = state__open(STATE_POSTINGS, key, slice_make(sealed.data, rows_end), &v,
                                    why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *out = (struct posting_run){
        .block = posting__block_at(key.data + POSTING_HEAD_LEN),
        .first = bytes_get_be64(key.data + POSTING_HEAD_LEN + POSTING_BLOCK_LEN),
        .last = bytes_get_le64(v.data + sizeof(uint64_t)),
        .len = len,
        .rows = (const uint16_t *)(const void *)(v.data + POSTING_RUN_HEAD_LEN),
        .codes = sealed.data + rows_end,
    };
    return SHOAL_OK;
}

enum shoal_err posting__check_codes(const struct posting_run *r, struct errbuf *why)
{
    const char *head = (const char *)r->rows - POSTING_RUN_HEAD_LEN;
    const uint64_t sum = hash64(r->codes, r->len * sizeof(uint64_t));
    return bytes_get_le64(head) == sum && posting__code(r, 0) == r->first &&
                   posting__code(r, r->len - 1) == r->last
               ? SHOAL_OK
               : posting__unfit(why);
}

enum shoal_err posting__open_run_whole(struct slice key, struct slice sealed,
                                       struct posting_run *out, struct errbuf *why)
{
    const enum shoal_err rc = posting__open_run(key, sealed, out, why);
    return rc != SHOAL_OK ? rc : posting__check_codes(out, why);
}

enum shoal_err postings_entry_check(struct slice key, struct slice sealed, struct errbuf *why)
{
    struct posting_run run;
    struct slice inner;
    if (key.len <= POSTING_HEAD_LEN || key.data[4] != POSTING_CODE) {
        return state__open(STATE_POSTINGS, key, sealed, &inner, why);
    }
    return posting__open_run_whole(key, sealed, &run, why);
}

/* --- walking ---------------------------------------------------------------------------------- */

void posting__expect(const struct postings *p, const struct posting_key *head)
{
    if (store_is_remote(p->txn)) {
        struct posting_key last = *head;
        memset(last.bytes + last.len, UINT8_MAX, sizeof(last.bytes) - last.len);
        store_expect_range(p->txn, p->state->tables[STATE_POSTINGS], posting__key(head),
                           slice_make(last.bytes, sizeof(last.bytes)));
    }
}

/* A walk also looks for the block behind the last one. */
void posting__expect_codes(const struct postings *p, uint32_t field, uint64_t low, uint64_t high)
{
    struct state_meta meta;
    if (!store_is_remote(p->txn) || state_meta_get(p->state, p->txn, &meta, NULL) != SHOAL_OK) {
        return;
    }
    const uint64_t blocks = min_u64((meta.next_row >> ROWS_BLOCK_BITS) + 2, EXPECTED_BLOCKS_MAX);
    for (uint64_t block = 0; block < blocks; block++) {
        const struct posting_key first = posting__run_key(field, block, low, 0);
        const struct posting_key last = posting__run_key(field, block, high, UINT16_MAX);
        store_expect_range(p->txn, p->state->tables[STATE_POSTINGS], posting__key(&first),
                           posting__key(&last));
    }
}

enum shoal_err posting__walk_open(struct postings *p, struct slice head, struct posting_walk *w,
                                  struct errbuf *why)
{
    if (p->cursor == NULL) {
        const enum shoal_err rc = store_cursor_open(p->txn, p->state->tables[STATE_POSTINGS],
                                                    &p->cursor, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    *w = (struct posting_walk){ .cursor = p->cursor, .head = head };
    return SHOAL_OK;
}

void postings_end(struct postings *p)
{
    store_cursor_close(p->cursor);
    p->cursor = NULL;
}

bool posting__begins(struct slice key, struct slice head)
{
    return key.len >= head.len && memcmp(key.data, head.data, head.len) == 0;
}

enum shoal_err posting__walk_came(const struct posting_walk *w, enum shoal_err rc,
                                  struct errbuf *why)
{
    if (!work_spend(ENTRY_STEPS + (rc == SHOAL_OK ? w->sealed.len / 4 : 0))) {
        return work_status(why);
    }
    if (rc == SHOAL_OK) {
        return posting__begins(w->key, w->head) ? SHOAL_OK : SHOAL_ENOTFOUND;
    }
    return rc == SHOAL_ENOTFOUND
               ? rc
               : err_set(why, rc, "state.mdb: postings cannot be read: %s", err_text(rc));
}

enum shoal_err posting__walk_seek(struct posting_walk *w, struct slice from, struct errbuf *why)
{
    assert(posting__begins(from, w->head)); /* else the walk ends where it begins */
    return posting__walk_came(w, store_cursor_seek(w->cursor, from, &w->key, &w->sealed), why);
}

enum shoal_err posting__walk_next(struct posting_walk *w, struct errbuf *why)
{
    return posting__walk_came(w, store_cursor_next(w->cursor, &w->key, &w->sealed), why);
}

/* --- values and traits ------------------------------------------------------------------------ */

static enum shoal_err no_memory(struct errbuf *why)
{
    return err_set(why, SHOAL_ENOMEM, "out of memory for the rows of a filter");
}

static bool is_as_said(const struct rows_block *b)
{
    const uint16_t *list = b->data;
    uint32_t faults = 0;
    for (uint32_t i = 1; !b->dense && i < b->len; i++) {
        faults += list[i - 1] >= list[i];
    }
    return b->dense ? rows_block_dense(b->number, b->data).len == b->len : faults == 0;
}

/* Whoever has made a sealed state may have sealed anything, and sets are sized by their lengths. */
static enum shoal_err open_walked(const struct postings *p, const struct posting_walk *w,
                                  struct rows_block *out, struct errbuf *why)
{
    TRY(posting__open_block(w->key, w->sealed, p->arena, out, why));
    return !store_is_sealed(p->state->store) ||
                   (out->number < POSTING_BLOCKS_MAX && is_as_said(out))
               ? SHOAL_OK
               : posting__unfit(why);
}

static enum shoal_err read_value(struct postings *p, const struct posting_key *head,
                                 struct rows *out, struct errbuf *why)
{
    struct posting_walk w;
    struct rows_block b;
    struct rows_block *blocks = NULL;
    size_t len = 0;
    size_t cap = 0;
    *out = rows_none();
    posting__expect(p, head);
    if (p->is_rehearsal) {
        return SHOAL_OK;
    }
    enum shoal_err rc = posting__walk_open(p, posting__key(head), &w, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (rc = posting__walk_seek(&w, w.head, why); rc == SHOAL_OK;
         rc = posting__walk_next(&w, why)) {
        if (w.key.len != w.head.len + POSTING_BLOCK_LEN) {
            return posting__unfit(why);
        }
        rc = open_walked(p, &w, &b, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (ARRAY_PUSH(p->arena, blocks, len, &cap, b) != SHOAL_OK) {
            return no_memory(why);
        }
    }
    *out = (struct rows){ .blocks = blocks, .len = len };
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

enum shoal_err postings_value(struct postings *p, uint32_t field, struct slice value,
                              struct rows *out, struct errbuf *why)
{
    const struct posting_key head = posting__head(field, POSTING_VALUE, value);
    return read_value(p, &head, out, why);
}

enum shoal_err postings_head(struct postings *p, uint32_t field, struct slice uuid,
                             struct rows *out, struct errbuf *why)
{
    const struct posting_key head = posting__head(field, POSTING_HEAD, uuid);
    return read_value(p, &head, out, why);
}

enum shoal_err postings_trait(struct postings *p, uint32_t field, enum posting_trait trait,
                              struct rows *out, struct errbuf *why)
{
    const char value[POSTING_TRAIT_LEN] = { (char)trait };
    const struct posting_key head = posting__head(field, POSTING_TRAIT,
                                                  slice_make(value, sizeof(value)));
    return read_value(p, &head, out, why);
}

enum shoal_err postings_prefix(struct postings *p, uint32_t field, struct slice prefix,
                               struct rows_union *out, struct errbuf *why)
{
    const struct posting_key head = posting__head(field, POSTING_VALUE, prefix);
    struct posting_walk w;
    struct rows_block b;
    posting__expect(p, &head);
    if (p->is_rehearsal) {
        return SHOAL_OK;
    }
    enum shoal_err rc = posting__walk_open(p, posting__key(&head), &w, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (rc = posting__walk_seek(&w, w.head, why); rc == SHOAL_OK;
         rc = posting__walk_next(&w, why)) {
        rc = open_walked(p, &w, &b, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (rows_union_add(out, &b) != SHOAL_OK) {
            return no_memory(why);
        }
    }
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

static enum shoal_err each_value(struct postings *p, uint32_t field, enum posting_kind kind,
                                 struct slice after, posting_value_fn *each, void *arg,
                                 struct errbuf *why)
{
    const struct posting_key head = posting__head(field, kind, slice_make(NULL, 0));
    struct posting_key from = head;
    struct posting_walk w;
    struct rows_block b;
    bool enough = false;
    if (p->is_rehearsal) { /* Other readers than filters may have enough soon. */
        posting__expect(p, &head);
        return SHOAL_OK;
    }
    if (after.len > 0) { /* behind its last block */
        from = posting__head(field, kind, after);
        posting__put_block(&from, UINT64_MAX);
    }
    enum shoal_err rc = posting__walk_open(p, posting__key(&head), &w, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (rc = posting__walk_seek(&w, posting__key(&from), why); rc == SHOAL_OK;
         rc = posting__walk_next(&w, why)) {
        if (w.key.len <= POSTING_HEAD_LEN + POSTING_BLOCK_LEN) {
            return posting__unfit(why);
        }
        const struct slice value = slice_make(w.key.data + POSTING_HEAD_LEN,
                                              w.key.len - POSTING_HEAD_LEN - POSTING_BLOCK_LEN);
        rc = open_walked(p, &w, &b, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = each(arg, value, &b, &enough, why);
        if (rc != SHOAL_OK || enough) {
            return rc;
        }
    }
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

enum shoal_err postings_values(struct postings *p, uint32_t field, struct slice after,
                               posting_value_fn *each, void *arg, struct errbuf *why)
{
    return each_value(p, field, POSTING_VALUE, after, each, arg, why);
}

enum shoal_err postings_files(struct postings *p, uint32_t field, posting_value_fn *each, void *arg,
                              struct errbuf *why)
{
    return each_value(p, field, POSTING_FILE, slice_make(NULL, 0), each, arg, why);
}

enum shoal_err postings_heads(struct postings *p, uint32_t field, posting_value_fn *each, void *arg,
                              struct errbuf *why)
{
    return each_value(p, field, POSTING_HEAD, slice_make(NULL, 0), each, arg, why);
}

/* --- all of a field --------------------------------------------------------------------------- */

static enum shoal_err each_of_block(struct slice key, const struct rows_block *b,
                                    posting_seen_fn *each, void *arg, struct errbuf *why)
{
    const size_t head = POSTING_HEAD_LEN + POSTING_BLOCK_LEN;
    struct posting_seen seen = { .kind = (enum posting_kind)key.data[4],
                                 .value = slice_make(key.data + POSTING_HEAD_LEN, key.len - head) };
    const uint16_t *list = b->data;
    const uint64_t *words = b->data;
    for (uint32_t i = 0; !b->dense && i < b->len; i++) {
        if (i > 0 && list[i] <= list[i - 1]) {
            return posting__unfit(why);
        }
        seen.row = b->number << ROWS_BLOCK_BITS | list[i];
        const enum shoal_err rc = each(arg, &seen, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    uint32_t bits = 0;
    for (uint32_t i = 0; b->dense && i < ROWS_WORDS; i++) {
        for (uint64_t w = words[i]; w != 0; w &= w - 1, bits++) {
            seen.row = b->number << ROWS_BLOCK_BITS | (i * 64 + (uint32_t)__builtin_ctzll(w));
            const enum shoal_err rc = each(arg, &seen, why);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
    }
    return b->dense && bits != b->len ? posting__unfit(why) : SHOAL_OK;
}

static enum shoal_err each_of_run(const struct posting_run *r, posting_seen_fn *each, void *arg,
                                  struct errbuf *why)
{
    for (size_t i = 0; i < r->len; i++) {
        const struct posting_seen seen = { .kind = POSTING_CODE,
                                           .code = posting__code(r, i),
                                           .row = r->block << ROWS_BLOCK_BITS | r->rows[i] };
        if (i > 0 && (seen.code < posting__code(r, i - 1) ||
                      (seen.code == posting__code(r, i - 1) && r->rows[i] <= r->rows[i - 1]))) {
            return posting__unfit(why);
        }
        const enum shoal_err rc = each(arg, &seen, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err each_entry(const struct postings *p, const struct posting_walk *w,
                                 posting_seen_fn *each, void *arg, struct errbuf *why)
{
    struct posting_run run;
    struct rows_block b;
    if (w->key.len < POSTING_HEAD_LEN + POSTING_BLOCK_LEN) {
        return posting__unfit(why);
    }
    if (w->key.data[4] == POSTING_CODE) {
        const enum shoal_err rc = posting__open_run_whole(w->key, w->sealed, &run, why);
        return rc != SHOAL_OK ? rc : each_of_run(&run, each, arg, why);
    }
    const enum shoal_err rc = open_walked(p, w, &b, why);
    return rc != SHOAL_OK ? rc : each_of_block(w->key, &b, each, arg, why);
}

enum shoal_err postings_each(struct postings *p, uint32_t field, posting_seen_fn *each, void *arg,
                             struct errbuf *why)
{
    uint8_t head[sizeof(field)];
    struct posting_walk w;
    bytes_put_le32(head, __builtin_bswap32(field));
    enum shoal_err rc = posting__walk_open(p, slice_make(head, sizeof(head)), &w, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (rc = posting__walk_seek(&w, w.head, why); rc == SHOAL_OK;
         rc = posting__walk_next(&w, why)) {
        rc = each_entry(p, &w, each, arg, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}
