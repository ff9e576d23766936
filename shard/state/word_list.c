#include "shard/state/word_list.h"

#include "base/mem.h"
#include "shard/field/word_counts.h"
#include "shard/state/postings_key.h"

#include <math.h>

/* A group with so many rows is a bitmap, in which a row is found in one step. */
#define BITMAP_ROWS_MIN 2048U
#define BITMAP_BYTES (ROWS_WORDS * sizeof(uint64_t))

static enum shoal_err no_memory(struct errbuf *why)
{
    return err_set(why, SHOAL_ENOMEM, "out of memory for the list of a word");
}

void word_list_release(struct word_list *list)
{
    mem_free(list->memory);
    *list = (struct word_list){ .len = 0 };
}

/* --- lengths ---------------------------------------------------------------------------------- */

static enum shoal_err take_lengths(void *arg, const struct posting_span *span, struct errbuf *why)
{
    struct word_list *list = arg;
    float *lengths = list->memory;
    for (uint32_t i = 0; i < span->len; i++) {
        if (span->rows[i] >= list->lengths_len) {
            return posting__unfit(why);
        }
        lengths[span->rows[i]] = (float)span->code;
    }
    list->len += span->len;
    list->tokens += span->code * span->len;
    return SHOAL_OK;
}

enum shoal_err word_list_read_lengths(struct postings *p, const struct word_key *key, uint32_t rows,
                                      struct word_list *out, struct errbuf *why)
{
    float *lengths = mem_calloc(rows, sizeof(*lengths));
    *out = (struct word_list){
        .memory = lengths, .bytes = rows * sizeof(*lengths), .lengths = lengths, .lengths_len = rows
    };
    if (lengths == NULL) {
        return no_memory(why);
    }
    const struct posting_codes codes = { key->field, key->block, 1, WORD_CODE_FIRST - 1 };
    const enum shoal_err rc = postings_spans(p, &codes, take_lengths, out, why);
    if (out->len == 0) { /* A block whose rows are all deleted needs no memory. */
        word_list_release(out);
    }
    return rc;
}

/* --- words ------------------------------------------------------------------------------------ */

struct spans {
    struct posting_span *items;
    size_t len, cap;
};

static enum shoal_err keep_span(void *arg, const struct posting_span *span, struct errbuf *why)
{
    struct spans *s = arg;
    if (s->len == s->cap) {
        const size_t cap = s->cap == 0 ? 16 : s->cap * 2;
        struct posting_span *grown = mem_realloc(s->items, cap * sizeof(*grown));
        if (grown == NULL) {
            return no_memory(why);
        }
        s->items = grown;
        s->cap = cap;
    }
    s->items[s->len++] = *span;
    return SHOAL_OK;
}

/* Returns the end of the spans that have the code of the one at `begin`, and counts their rows. */
static size_t group_end(const struct spans *s, size_t begin, uint32_t *rows)
{
    size_t end = begin;
    for (*rows = 0; end < s->len && s->items[end].code == s->items[begin].code; end++) {
        *rows += s->items[end].len;
    }
    return end;
}

/* It is a multiple of eight, so that bitmaps are aligned. */
static size_t group_bytes(uint32_t rows)
{
    return rows >= BITMAP_ROWS_MIN ? BITMAP_BYTES : ((size_t)rows * sizeof(uint16_t) + 7) / 8 * 8;
}

/* Returns false if a row lies behind the last one of the block. */
static bool add_span(struct word_group *g, void *room, const struct posting_span *span,
                     const struct word_list *lengths)
{
    uint64_t *words = room;
    uint16_t *listed = room;
    float least = g->length_min;
    for (uint32_t i = 0; i < span->len; i++) {
        const uint16_t row = span->rows[i];
        if (row >= lengths->lengths_len) {
            return false;
        }
        least = lengths->lengths[row] < least ? lengths->lengths[row] : least;
        if (g->rows.dense) {
            words[row / 64] |= (uint64_t)1 << (row % 64);
        } else {
            listed[g->rows.len + i] = row;
        }
    }
    g->length_min = least;
    g->rows.len += span->len;
    return true;
}

static enum shoal_err make_groups(const struct spans *s, uint64_t block,
                                  const struct word_list *lengths, struct word_list *out,
                                  struct errbuf *why)
{
    uint32_t rows = 0;
    for (size_t at = 0; at < s->len; out->groups_len++) {
        at = group_end(s, at, &rows);
        out->len += rows;
        out->bytes += sizeof(struct word_group) + group_bytes(rows);
    }
    struct word_group *g = mem_calloc(1, out->bytes);
    if (g == NULL) {
        return no_memory(why);
    }
    out->memory = g;
    out->groups = g;
    char *room = (char *)(g + out->groups_len);
    for (size_t at = 0; at < s->len; g++) {
        const size_t end = group_end(s, at, &rows);
        *g = (struct word_group){
            .rows = { .number = block, .dense = rows >= BITMAP_ROWS_MIN, .data = room },
            .times = (float)(s->items[at].code & WORD_TIMES_MAX),
            .length_min = INFINITY,
        };
        for (; at < end; at++) {
            if (!add_span(g, room, &s->items[at], lengths)) {
                return posting__unfit(why);
            }
        }
        room += group_bytes(rows);
    }
    return SHOAL_OK;
}

enum shoal_err word_list_read(struct postings *p, const struct word_key *key,
                              const struct word_list *lengths, struct word_list *out,
                              struct errbuf *why)
{
    const struct posting_codes codes = { key->field, key->block, key->code + 1,
                                         key->code + WORD_TIMES_MAX };
    struct spans spans = { .len = 0 };
    *out = (struct word_list){ .len = 0 };
    enum shoal_err rc = postings_spans(p, &codes, keep_span, &spans, why);
    if (rc == SHOAL_OK && spans.len > 0) {
        rc = make_groups(&spans, key->block, lengths, out, why);
    }
    mem_free(spans.items);
    return rc;
}
