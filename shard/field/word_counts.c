#include "shard/field/word_counts.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/order.h"

#include <assert.h>
#include <stdlib.h>

#define TIMES_BITS 16

uint64_t word_code(struct slice token)
{
    return WORD_CODE_FIRST | (hash64(token.data, token.len) << TIMES_BITS);
}

enum shoal_err word_counts_add(struct word_counts *c, struct slice token)
{
    if (c->len == c->cap) {
        size_t size;
        const size_t cap = c->cap == 0 ? 64 : c->cap * 2;
        uint64_t *grown = size_mul(cap, sizeof(*grown), &size) ? mem_realloc(c->codes, size) : NULL;
        if (grown == NULL) {
            return SHOAL_ENOMEM;
        }
        c->codes = grown;
        c->cap = cap;
    }
    assert(c->len < c->cap);
    c->codes[c->len++] = word_code(token);
    return SHOAL_OK;
}

static void sort(struct word_counts *c)
{
    if (c->len > 1) {
        qsort(c->codes, c->len, sizeof(*c->codes), order_u64);
    }
}

enum shoal_err word_counts_each(struct word_counts *c, word_code_fn *each, void *arg)
{
    if (c->len == 0) {
        return SHOAL_OK;
    }
    enum shoal_err rc = each(arg, c->len);
    if (rc != SHOAL_OK) {
        return rc;
    }
    sort(c);
    for (size_t begin = 0, end = 0; begin < c->len; begin = end) {
        while (end < c->len && c->codes[end] == c->codes[begin]) {
            end++;
        }
        const size_t times = end - begin;
        rc = each(arg, c->codes[begin] + (times < WORD_TIMES_MAX ? times : WORD_TIMES_MAX));
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

void word_counts_settle(struct word_counts *c)
{
    size_t kept = 0;
    sort(c);
    for (size_t i = 0; i < c->len; i++) {
        if (kept == 0 || c->codes[i] != c->codes[kept - 1]) {
            c->codes[kept++] = c->codes[i];
        }
    }
    c->len = kept;
}

void word_counts_release(struct word_counts *c)
{
    mem_free(c->codes);
    *c = (struct word_counts){ .len = 0 };
}
