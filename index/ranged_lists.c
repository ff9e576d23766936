#include "index/ranged_lists.h"

#include "base/bytes.h"
#include "base/mem.h"
#include "base/order.h"
#include "index/index_parts.h"
#include "index/near_heap.h"
#include "index/quantize/rabitq.h"

#include <math.h>

/* The table of new codes is trained with so many rows. */
#define TRAINED_ROWS 1024U
#define COMPARED_ROWS 256U

static_assert(RANGED_ENTRIES_PAD >= CODES_PAD);

struct guide_head {
    uint32_t codec, centroids_codec, lists;
};

struct ranged_lists {
    struct codes codes; /* without rows */
    struct codes centroids;
    const uint32_t *begins;
    uint32_t len;
};

struct ranged_query {
    const struct ranged_lists *lists;
    struct code_query *prepared;
    float error; /* for each unit of a row's scale */
    /* A heap of the lists that have no rank yet. The others lie behind it, the nearest last. */
    struct near *order;
    uint32_t ranked;
};

static bool is_fine(uint32_t codec)
{
    return codec == INDEX_CODEC_RABITQ4 || codec == INDEX_CODEC_SQ8;
}

static bool has_fine_codes(const struct index_parts *p)
{
    return p->codes->ops != NULL && is_fine(p->codes->ops->codec);
}

/* --- writing ---------------------------------------------------------------------------------- */

static enum index_codec codec_for(const struct index_parts *p)
{
    if (has_fine_codes(p)) {
        return p->codes->ops->codec;
    }
    const enum index_codec fastest = index_codec_resolve(INDEX_CODEC_AUTO, INDEX_IVF_FLAT,
                                                         p->rows->distance, p->rows->vectors.dim);
    return is_fine(fastest) ? fastest : INDEX_CODEC_SQ8;
}

static enum shoal_err train_table(const struct index_rows *rows, const struct codec_ops *ops,
                                  struct buf *out, struct errbuf *why)
{
    const struct index_config config = { .dim = rows->vectors.dim };
    const size_t len = min_u64(rows->rows, TRAINED_ROWS);
    SCOPED(mem_free) float *sample = mem_array(len, config.dim * sizeof(*sample));
    SCOPED(mem_free) char *table = mem_calloc(1, ops->table_len(config.dim));
    TRY_ALLOC(sample);
    TRY_ALLOC(table);
    for (size_t i = 0; i < len; i++) {
        packed_open(packed_from(rows->vectors, i * rows->rows / len), 1, rows->distance,
                    sample + (i * config.dim));
    }
    TRY(ops->train(&config, sample, len, NULL, NULL, table, why));
    return buf_append(out, table, ops->table_len(config.dim));
}

static enum shoal_err put_lists(const struct ivf *ivf, struct buf *out)
{
    static const char zeros[CODES_PAD];
    const struct codes *c = &ivf->centroids;
    TRY(buf_append(out, ivf->begins, ((size_t)ivf->lists + 1) * sizeof(*ivf->begins)));
    TRY(buf_append(out, c->table, c->ops->table_len(c->dim)));
    TRY(buf_append(out, c->rows, ivf->lists * c->row_len));
    return buf_append(out, zeros, sizeof(zeros));
}

enum shoal_err ranged_lists_describe(const struct index *ix, struct buf *guide, struct errbuf *why)
{
    const struct index_parts p = index__parts(ix);
    const struct codec_ops *ops = codec__ops(codec_for(&p));
    const bool has_lists = p.ivf != NULL && p.ivf->lists > 1;
    const struct guide_head head = { .codec = ops->codec,
                                     .centroids_codec = has_lists ? p.ivf->centroids.ops->codec : 0,
                                     .lists = has_lists ? p.ivf->lists : 1 };
    const uint32_t one_list[] = { 0, (uint32_t)p.rows->rows };
    TRY(buf_append(guide, &head, sizeof(head)));
    TRY(has_fine_codes(&p) ? buf_append(guide, p.codes->table, ops->table_len(p.codes->dim))
                           : train_table(p.rows, ops, guide, why));
    return has_lists ? put_lists(p.ivf, guide) : buf_append(guide, one_list, sizeof(one_list));
}

enum shoal_err ranged_lists_pack(const struct ranged_lists *l, const struct index *ix,
                                 const uint32_t *labels, uint32_t first, uint32_t len, char *out)
{
    const struct index_parts p = index__parts(ix);
    const struct codes *c = &l->codes;
    SCOPED(mem_free) float *vector = mem_array(c->dim, sizeof(*vector));
    SCOPED(mem_free) void *room = mem_aligned(c->ops->room_len(c->dim));
    TRY_ALLOC(vector);
    TRY_ALLOC(room);
    for (uint32_t row = first; row < first + len; row++, out += ranged_lists_entry_bytes(l)) {
        if (has_fine_codes(&p)) {
            memcpy(out, p.codes->rows + (row * c->row_len), c->row_len);
        } else {
            memset(out, 0, c->row_len);
            packed_open(packed_from(p.rows->vectors, row), 1, p.rows->distance, vector);
            c->ops->encode(c->distance, c->table, vector, c->dim, room, out, 0);
        }
        bytes_put_le32(out + c->row_len, labels != NULL ? labels[row] : row);
    }
    return SHOAL_OK;
}

/* --- opening ---------------------------------------------------------------------------------- */

/* Takes the first bytes away. Returns NULL if there are too few. */
static const void *take(struct slice *from, size_t len)
{
    const char *taken = from->data;
    if (len > from->len) {
        return NULL;
    }
    *from = slice_make(taken + len, from->len - len);
    return taken;
}

static bool take_table(struct slice *from, uint32_t codec, const struct index_config *config,
                       struct codes *out)
{
    if (!is_fine(codec) || !index_codec_fits((enum index_codec)codec, config->distance)) {
        return false;
    }
    const struct codec_ops *ops = codec__ops((enum index_codec)codec);
    *out = (struct codes){ .ops = ops,
                           .kernel = codec__kernel_at(ops, code__levels() - 1, config->distance),
                           .table = take(from, ops->table_len(config->dim)),
                           .row_len = ops->row_len(config->distance, config->dim),
                           .dim = config->dim,
                           .distance = config->distance };
    return out->table != NULL && ops->valid_table(out);
}

static bool take_begins(struct slice *from, uint32_t rows, struct ranged_lists *l)
{
    l->begins = take(from, ((size_t)l->len + 1) * sizeof(*l->begins));
    bool ascends = l->begins != NULL && l->begins[0] == 0 && l->begins[l->len] == rows;
    for (uint32_t i = 0; ascends && i < l->len; i++) {
        ascends = l->begins[i] <= l->begins[i + 1];
    }
    return ascends;
}

static bool take_guide(struct slice from, const struct index_config *config, uint32_t rows,
                       struct ranged_lists *l)
{
    const struct guide_head *head = take(&from, sizeof(*head));
    if (head == NULL || head->lists == 0 || head->lists > INDEX_NLIST_MAX) {
        return false;
    }
    l->len = head->lists;
    if (!take_table(&from, head->codec, config, &l->codes) || !take_begins(&from, rows, l)) {
        return false;
    }
    if (l->len == 1) {
        return from.len == 0;
    }
    if (!take_table(&from, head->centroids_codec, config, &l->centroids)) {
        return false;
    }
    l->centroids.rows = from.data;
    return from.len == (l->len * l->centroids.row_len) + CODES_PAD;
}

enum shoal_err ranged_lists_open(const struct index_config *config, uint32_t rows,
                                 struct slice guide, struct ranged_lists **out, struct errbuf *why)
{
    const struct index_config own = index__config_of_floats(config);
    SCOPED(mem_free) struct ranged_lists *l = mem_calloc(1, sizeof(*l));
    *out = NULL;
    TRY_ALLOC(l);
    assert((uintptr_t)guide.data % sizeof(uint32_t) == 0);
    if (!take_guide(guide, &own, rows, l)) {
        return err_set(why, SHOAL_ECORRUPT, "the guide to its lists is malformed");
    }
    *out = TAKE(l);
    return SHOAL_OK;
}

void ranged_lists_free(struct ranged_lists *l)
{
    mem_free(l);
}

uint32_t ranged_lists_len(const struct ranged_lists *l)
{
    return l->len;
}

const uint32_t *ranged_lists_begins(const struct ranged_lists *l)
{
    return l->begins;
}

size_t ranged_lists_entry_bytes(const struct ranged_lists *l)
{
    return l->codes.row_len + sizeof(uint32_t);
}

/* --- searching -------------------------------------------------------------------------------- */

static enum shoal_err compare_centroids(struct ranged_query *q, const float *vector)
{
    const struct codes *c = &q->lists->centroids;
    const uint32_t len = q->lists->len;
    SCOPED(mem_free) struct code_query *prepared = mem_aligned(c->ops->query_len(c->dim));
    SCOPED(mem_free) float *keys = mem_array(len, sizeof(*keys));
    TRY_ALLOC(prepared);
    TRY_ALLOC(keys);
    c->ops->prepare(c, vector, prepared);
    c->kernel->span(prepared, c->rows, c->row_len, c->dim, 0, len, keys);
    for (uint32_t i = 0; i < len; i++) {
        const struct near list = { .key = kernel_key_sane(keys[i]), .row = i };
        near_heap_push(NEAR_MIN, q->order, i, list);
    }
    return SHOAL_OK;
}

enum shoal_err ranged_query_new(const struct ranged_lists *l, const float *vector,
                                struct ranged_query **out)
{
    const struct codes *c = &l->codes;
    SCOPED(ranged_query_free) struct ranged_query *q = mem_calloc(1, sizeof(*q));
    *out = NULL;
    TRY_ALLOC(q);
    q->lists = l;
    q->prepared = mem_aligned(c->ops->query_len(c->dim));
    q->order = mem_calloc(l->len, sizeof(*q->order));
    TRY_ALLOC(q->prepared);
    TRY_ALLOC(q->order);
    c->ops->prepare(c, vector, q->prepared);
    q->error = c->ops->codec == INDEX_CODEC_RABITQ4 ? rabitq4_error(c, q->prepared) : 0;
    TRY(l->len > 1 ? compare_centroids(q, vector) : SHOAL_OK);
    *out = TAKE(q);
    return SHOAL_OK;
}

void ranged_query_free(struct ranged_query *q)
{
    if (q != NULL) {
        mem_free(q->prepared);
        mem_free(q->order);
        mem_free(q);
    }
}

uint32_t ranged_query_list(struct ranged_query *q, uint32_t rank)
{
    const uint32_t len = q->lists->len;
    assert(rank < len);
    for (; q->ranked <= rank; q->ranked++) {
        const struct near next = near_heap_pop(NEAR_MIN, q->order, len - q->ranked);
        q->order[len - 1 - q->ranked] = next;
    }
    return q->order[len - 1 - rank].row;
}

void ranged_query_compare(const struct ranged_query *q, const char *entries, size_t len,
                          struct ranged_estimate *out)
{
    const struct codes *c = &q->lists->codes;
    const size_t entry_bytes = ranged_lists_entry_bytes(q->lists);
    float keys[COMPARED_ROWS];
    for (size_t first = 0; first < len; first += COMPARED_ROWS) {
        const size_t some = min_u64(len - first, COMPARED_ROWS);
        c->kernel->span(q->prepared, entries, entry_bytes, c->dim, first, some, keys);
        for (size_t i = 0; i < some; i++) {
            const char *entry = entries + ((first + i) * entry_bytes);
            const float error = q->error * code_row_scale(entry);
            *out++ = (struct ranged_estimate){ .key = kernel_key_sane(keys[i]),
                                               .error = error > 0 ? error : 0,
                                               .label = bytes_get_le32(entry + c->row_len) };
        }
    }
}

float ranged_score(enum distance distance, float key)
{
    return kernel_score(distance, key);
}
