#include "shard/row_set.h"

#include "base/mem.h"
#include "shard/segment/row_map.h"

#include <assert.h>
#include <string.h>

/* Whole words, so that a bitmap may be read in words. */
static size_t bitmap_bytes(uint32_t rows)
{
    return ((size_t)rows + 63) / 64 * sizeof(uint64_t);
}

static uint32_t part_rows(const struct generation *g, size_t part)
{
    return part < g->segments_len ? segment_info(g->segments[part].segment)->rows : CHUNK_ROWS;
}

/* One block for all parts, each of which takes as much as `bytes` says of it, or a bitmap. */
static enum shoal_err make_parts(struct row_set *set, const struct generation *g,
                                 const size_t *bytes, struct errbuf *why)
{
    *set = (struct row_set){ .segments_len = g->segments_len };
    const size_t parts_len = g->segments_len + g->chunks_len;
    const size_t head = (parts_len + 1) * sizeof(*set->parts);
    size_t size = head;
    for (size_t i = 0; i < parts_len; i++) {
        const size_t part = bytes != NULL && i < g->segments_len ? bytes[i]
                                                                 : bitmap_bytes(part_rows(g, i));
        if (!size_add(size, part, &size)) {
            return err_set(why, SHOAL_ENOMEM, "out of memory for the rows of a filter");
        }
    }
    set->memory = bits_new(8 * size, false);
    if (set->memory == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for the rows of a filter");
    }
    uint8_t *block = set->memory->bytes;
    set->parts = (struct row_set_part *)(void *)block;
    block += head;
    for (size_t i = 0; i < parts_len; i++) {
        set->parts[i].bits = block;
        block += bytes != NULL && i < g->segments_len ? bytes[i] : bitmap_bytes(part_rows(g, i));
    }
    return SHOAL_OK;
}

enum shoal_err row_set_init(struct row_set *set, const struct generation *g, struct errbuf *why)
{
    return make_parts(set, g, NULL, why);
}

void row_set_release(struct row_set *set)
{
    bits_unref(set->memory);
    *set = (struct row_set){ .parts = NULL };
}

struct row_set row_set_share(const struct row_set *set)
{
    (void)bits_ref(set->memory);
    return *set;
}

static struct row_set_part *part_of(const struct row_set *set, const struct row_place *place)
{
    const bool growing = place->segment == SIZE_MAX;
    return &set->parts[growing ? set->segments_len + place->chunk : place->segment];
}

void row_set_add(struct row_set *set, const struct row_place *place)
{
    struct row_set_part *part = part_of(set, place);
    uint8_t *byte = &part->bits[place->at / 8];
    const uint8_t bit = (uint8_t)(1u << (place->at % 8));
    const uint32_t added = (*byte & bit) == 0;
    *byte = (uint8_t)(*byte | bit);
    part->len += added;
    set->len += added;
}

void row_set_remove(struct row_set *set, const struct row_place *place)
{
    struct row_set_part *part = part_of(set, place);
    part->bits[place->at / 8] &= (uint8_t) ~(1U << (place->at % 8));
    part->len--;
    set->len--;
}

bool row_set_has(const struct row_set *set, const struct row_place *place)
{
    return (part_of(set, place)->bits[place->at / 8] >> (place->at % 8) & 1) != 0;
}

/* --- from row numbers ------------------------------------------------------------------------- */

/* ANDs with the living rows, and counts. */
static uint32_t keep_living(uint64_t *words, uint32_t rows, const struct bits *alive)
{
    uint32_t len = 0;
    const size_t whole = rows / 64;
    for (size_t i = 0; i < whole + (rows % 64 != 0); i++) {
        if (alive != NULL) {
            uint64_t w = UINT64_MAX;
            const size_t at = i * sizeof(w);
            const size_t n = (alive->len + 7) / 8 - at;
            memcpy(&w, alive->bytes + at, n < sizeof(w) ? n : sizeof(w));
            words[i] &= w;
        }
        len += (uint32_t)__builtin_popcountll(words[i]);
    }
    return len;
}

static void fill_segment(struct segment *segment, const struct rows *rows, uint64_t *words)
{
    const uint32_t len = segment_info(segment)->rows;
    if (!segment_has_gaps(segment)) {
        rows_bits(rows, segment_row(segment, 0), len, words);
        return;
    }
    const struct row_map *map = segment_row_map(segment);
    if (map != NULL) {
        row_map_gather(map, rows, words);
        return;
    }
    for (uint32_t i = 0; i < len; i++) { /* slow, and without memory */
        words[i / 64] |= (uint64_t)rows_has(rows, segment_row(segment, i)) << (i % 64);
    }
}

static void fill_part(struct row_set *set, struct row_set_part *part, uint32_t rows,
                      const struct bits *alive)
{
    part->len = keep_living((uint64_t *)(void *)part->bits, rows, alive);
    set->len += part->len;
}

static void fill_chunks(struct row_set *set, const struct generation *g, const struct rows *rows)
{
    for (size_t i = 0; i < g->chunks_len; i++) {
        const struct chunk_view *v = &g->chunks[i];
        struct row_set_part *part = &set->parts[set->segments_len + i];
        if (v->chunk != NULL && v->rows > 0) {
            rows_bits(rows, generation_chunk_row(g, i), v->rows, (uint64_t *)(void *)part->bits);
            fill_part(set, part, v->rows, v->alive);
        }
    }
}

static void fill_bitmap(struct row_set *set, const struct generation *g, size_t i,
                        const struct rows *rows)
{
    const struct segment_view *v = &g->segments[i];
    fill_segment(v->segment, rows, (uint64_t *)(void *)set->parts[i].bits);
    fill_part(set, &set->parts[i], segment_info(v->segment)->rows, v->alive);
}

void row_set_fill(struct row_set *set, const struct generation *g, const struct rows *rows)
{
    assert(set->len == 0);
    for (size_t i = 0; i < g->segments_len; i++) {
        fill_bitmap(set, g, i, rows);
    }
    fill_chunks(set, g, rows);
}

/* --- without a bitmap ------------------------------------------------------------------------- */

struct row_listing {
    const struct segment_view *view;
    const struct row_map *map; /* NULL: the segment has no gaps */
    struct row_set_part *part;
};

static void list_row(void *arg, uint64_t row)
{
    struct row_listing *l = arg;
    uint32_t at = (uint32_t)(row - segment_row(l->view->segment, 0));
    const bool there = l->map != NULL ? row_map_find(l->map, row, &at)
                                      : at < segment_info(l->view->segment)->rows;
    if (there && (l->view->alive == NULL || bits_get(l->view->alive, at))) {
        l->part->listed[l->part->len++] = at;
    }
}

static void list_part(const struct segment_view *v, const struct row_map *map,
                      const struct rows *rows, struct row_set_part *part)
{
    const struct segment_manifest *m = segment_info(v->segment);
    struct row_listing l = { .view = v, .map = map, .part = part };
    part->listed = (uint32_t *)(void *)part->bits;
    part->bits = NULL;
    rows_each_between(rows, m->row_begin, m->row_end, list_row, &l);
}

/* Whether the rows of a tenant are known in a segment by a graph, and are all that is wanted. */
static bool is_known(const struct segment *segment, const struct row_set_tenant *t)
{
    uint32_t number;
    return t != NULL && t->alone && t->since != 0 && segment_info(segment)->tenants == t->since &&
           segment_find_tenant(segment, t->space, t->distance, t->value, &number);
}

/* What a segment has of the rows, and how many bytes it takes to say so. */
struct share {
    uint64_t rows;
    bool known, listed;
};

static enum shoal_err make_shares(struct row_set *set, const struct generation *g,
                                  const struct rows *rows, struct share *shares, size_t *bytes,
                                  struct errbuf *why)
{
    enum shoal_err rc = make_parts(set, g, bytes, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < g->segments_len; i++) {
        struct segment *segment = g->segments[i].segment;
        struct row_set_part *part = &set->parts[i];
        if (shares[i].known) {
            *part = (struct row_set_part){ .len = (uint32_t)shares[i].rows };
            set->len += part->len;
            continue;
        }
        if (!shares[i].listed) {
            fill_bitmap(set, g, i, rows);
            continue;
        }
        const bool gaps = segment_has_gaps(segment);
        const struct row_map *map = gaps ? segment_row_map(segment) : NULL;
        if (gaps && map == NULL) {
            return err_set(why, SHOAL_ENOMEM, "out of memory for the rows of a segment");
        }
        list_part(&g->segments[i], map, rows, part);
        set->len += part->len;
    }
    fill_chunks(set, g, rows);
    return SHOAL_OK;
}

enum shoal_err row_set_make(struct row_set *set, const struct generation *g,
                            const struct rows *rows, uint32_t listed_max,
                            const struct row_set_tenant *tenant, struct errbuf *why)
{
    *set = (struct row_set){ .parts = NULL };
    struct share *shares = mem_calloc(g->segments_len + 1, sizeof(*shares) + sizeof(size_t));
    if (shares == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for the rows of a filter");
    }
    size_t *bytes = (size_t *)(void *)(shares + g->segments_len + 1);
    for (size_t i = 0; i < g->segments_len; i++) {
        const struct segment_manifest *m = segment_info(g->segments[i].segment);
        struct share *s = &shares[i];
        bytes[i] = bitmap_bytes(m->rows);
        if (rows->others) {
            continue;
        }
        s->rows = rows_count_between(rows, m->row_begin, m->row_end);
        s->known = s->rows > 0 && is_known(g->segments[i].segment, tenant);
        s->listed = !s->known && s->rows <= listed_max;
        if (s->known || s->listed) {
            bytes[i] = s->known ? 0 : (s->rows * sizeof(uint32_t) + 7) / 8 * 8;
        }
    }
    const enum shoal_err rc = make_shares(set, g, rows, shares, bytes, why);
    mem_free(shares);
    if (rc != SHOAL_OK) {
        row_set_release(set);
    }
    return rc;
}

/* --- to row numbers --------------------------------------------------------------------------- */

static enum shoal_err put_number(struct rows_union *u, uint64_t row)
{
    uint64_t *words = rows_union_words(u, row >> ROWS_BLOCK_BITS);
    if (words == NULL) {
        return SHOAL_ENOMEM;
    }
    const uint16_t low = (uint16_t)row;
    words[low / 64] |= (uint64_t)1 << (low % 64);
    return SHOAL_OK;
}

/* `numbers` of a segment's rows, or NULL: they follow each other from `first` on. */
static enum shoal_err put_part(struct rows_union *u, const struct row_set_part *part,
                               const uint64_t *numbers, uint64_t first)
{
    const uint64_t *words = (const uint64_t *)(const void *)part->bits;
    for (uint32_t left = part->len, i = 0; left > 0; i++) {
        for (uint64_t w = words[i]; w != 0; w &= w - 1, left--) {
            const uint32_t at = i * 64 + (uint32_t)__builtin_ctzll(w);
            enum shoal_err rc = put_number(u, numbers != NULL ? numbers[at] : first + at);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
    }
    return SHOAL_OK;
}

enum shoal_err row_set_numbers(const struct row_set *set, const struct generation *g,
                               struct arena *arena, struct rows *out)
{
    struct rows_union u = { .arena = arena };
    *out = rows_none();
    assert(set->segments_len == g->segments_len);
    for (size_t i = 0; i < g->segments_len; i++) {
        const struct segment *segment = g->segments[i].segment;
        enum shoal_err rc = put_part(&u, row_set_segment(set, i), segment_rows(segment),
                                     segment_info(segment)->row_begin);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    for (size_t i = 0; i < g->chunks_len; i++) {
        enum shoal_err rc = put_part(&u, row_set_chunk(set, i), NULL, generation_chunk_row(g, i));
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return rows_union_finish(&u, out);
}
