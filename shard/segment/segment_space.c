#include "shard/segment/segment_space.h"

#include "base/bytes.h"
#include "base/mem.h"
#include "base/scope.h"
#include "index/prior.h"
#include "shard/segment/segment_spill.h"

#include <assert.h>
#include <inttypes.h>

/* A build that spills asks the disk for the vectors of so many rows before it copies them. */
#define AHEAD_ROWS 128u

/* Ordinal of the i-th row of the space, before the index has put them in order. */
static uint32_t listed_at(const struct space_build *s, uint32_t i)
{
    return s->listed == NULL ? i : s->listed[i];
}

static uint32_t ordinal_at(const struct space_build *s, uint32_t position)
{
    return listed_at(s, s->built.order == NULL ? position : s->built.order[position]);
}

static const void *vector_at(const struct space_build *s, uint32_t ordinal, uint32_t *len)
{
    return s->b->vector_of(s->b->arg, s->b->rows[ordinal].origin, s->space->number, len);
}

/* The row of a single vector of a multivector space, by the greatest beginning up to it. */
static uint32_t owner_of(const struct space_build *s, uint32_t item)
{
    uint32_t lo = 0;
    uint32_t hi = s->segment_rows;
    while (hi - lo > 1) {
        const uint32_t middle = lo + (hi - lo) / 2;
        if (s->begins[middle] <= item) {
            lo = middle;
        } else {
            hi = middle;
        }
    }
    return lo;
}

/* --- what is built ---------------------------------------------------------------------------- */

static bool is_by_tenant(const struct space_build *s)
{
    return s->b->tenants != NULL && s->b->tenants->since != 0 && s->space->kind == VECTOR_DENSE;
}

static enum shoal_err list_rows(struct space_build *s, struct errbuf *why)
{
    const bool by_source = s->b->spills && s->space->kind == VECTOR_DENSE && !is_by_tenant(s);
    if (s->space->rows == s->segment_rows && !by_source) {
        return SHOAL_OK;
    }
    s->listed = mem_array(s->space->rows, sizeof(*s->listed));
    if (s->listed == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a list of %" PRIu32 " rows",
                       s->space->rows);
    }
    uint32_t n = 0;
    uint32_t len;
    for (uint32_t i = 0; i < s->segment_rows; i++) {
        if (vector_at(s, i, &len) != NULL) {
            s->listed[n++] = i;
        }
    }
    assert(n == s->space->rows);
    return by_source ? segment__sort_by_source(s->b, s->space->number, s->listed, n, why)
                     : SHOAL_OK;
}

/* The single vectors of all rows in one block, each row's together, as they are listed. */
static enum shoal_err gather(const struct space_build *s, uint32_t items, struct float_block *out,
                             struct errbuf *why)
{
    const struct index_config *index = &s->space->index;
    struct packed row = { .dim = index->dim, .element = index->element };
    struct mem_reader reader = { 0 };
    enum shoal_err rc = float_block_open(s->b, index, items, out, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    float *at = out->floats;
    for (uint32_t i = 0; i < s->space->rows; i++) {
        uint32_t len = 0;
        row.at = vector_at(s, listed_at(s, i), &len);
        if (s->b->spills && !is_by_tenant(s)) {
            mem_reader_at(&reader, row.at);
        }
        const uint32_t vectors = s->space->kind == VECTOR_DENSE ? 1 : len / index->dim;
        packed_open(row, vectors, index->distance, at);
        at += (size_t)vectors * index->dim;
    }
    assert(at == out->floats + (size_t)items * index->dim);
    return SHOAL_OK;
}

static enum shoal_err check_sizes(const struct space_build *s, struct errbuf *why)
{
    const uint64_t max = segment__index_bytes_max(s->is_large, s->space->kind);
    return s->built.bytes_len <= max && s->built.codes_len <= max
               ? SHOAL_OK
               : err_set(why, SHOAL_ETOOBIG, "an index of %zu bytes and codes of %zu",
                         s->built.bytes_len, s->built.codes_len);
}

/* Builds the index of all rows, from that of the prior where it has one for these vectors. */
static enum shoal_err build_common(struct space_build *s, const struct index_config *config,
                                   const float *block, struct errbuf *why)
{
    const struct segment *old = s->prior->segment;
    const uint32_t items = segment__space_items(s->space);
    uint32_t i = 0;
    if (old == NULL || s->space->kind != VECTOR_DENSE ||
        !segment__find_space(old, s->space->number, &i)) {
        struct index_prior none = { .index = NULL };
        return index_build_from(config, &none, s->spill, block, items, s->b->cancel, &s->built,
                                why);
    }
    const struct segment_space *was = &old->m.spaces[i];
    SCOPED(mem_free) uint32_t *row_of = mem_array(was->rows, sizeof(*row_of));
    if (row_of == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a list of %" PRIu32 " rows",
                       was->rows);
    }
    memset(row_of, UINT8_MAX, was->rows * sizeof(*row_of)); /* INDEX_ROW_GONE */
    for (uint32_t row = 0; row < items; row++) {
        uint32_t at = 0;
        if (segment_find(old, s->b->rows[listed_at(s, row)].row, &at) &&
            segment__position_of(old, i, at, &at)) {
            row_of[at] = row;
        }
    }
    struct index_prior prior = { .index = old->spaces[i].index,
                                 .row_of = row_of,
                                 .graph_us = was->graph_us,
                                 .lists_us = was->lists_us };
    TRY(index_build_from(config, &prior, s->spill, block, items, s->b->cancel, &s->built, why));
    s->prior->keeps_recall[was->number] = prior.keeps_recall;
    return SHOAL_OK;
}

/* An index that lays each tenant's rows together, and the graphs of large tenants. */
static enum shoal_err build_by_tenant(struct space_build *s, const float *block, struct errbuf *why)
{
    struct index_config config = s->space->index;
    const uint32_t *home = s->b->tenants->home;
    SCOPED(mem_free) uint32_t *group_of = mem_array(s->space->rows, sizeof(*group_of));
    if (group_of == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for the tenants of rows");
    }
    for (uint32_t i = 0; i < s->space->rows; i++) {
        group_of[i] = home[listed_at(s, i)];
    }
    config.group_of = group_of;
    TRY(build_common(s, &config, block, why));
    const struct index_config *graph = &s->b->graphs[s->space->number];
    if (graph->kind == INDEX_FLAT) {
        return SHOAL_OK;
    }
    const struct tenant_graphs_build graphs = { .config = graph,
                                                .tenants = s->b->tenants,
                                                .vectors = block,
                                                .rows = s->space->rows,
                                                .listed = s->listed,
                                                .rows_min = s->b->tenant_rows,
                                                .alone = config.kind == INDEX_FLAT,
                                                .prior = s->prior->segment,
                                                .space = s->space->number,
                                                .segment_rows = s->b->rows,
                                                .cancel = s->b->cancel };
    return tenant_graphs_build(&graphs, &s->tenants, &s->tenants_len, why);
}

/* A flat index without codes is only a header. A load is sealed and merged as such segments. */
static bool needs_vectors(const struct space_build *s)
{
    const struct index_config *c = &s->space->index;
    return is_by_tenant(s) || c->kind != INDEX_FLAT ||
           index_codec_resolve(c->codec, c->kind, c->distance, c->dim) != INDEX_CODEC_NONE;
}

static enum shoal_err build_index(struct space_build *s, struct errbuf *why)
{
    struct float_block block = { .floats = NULL };
    TRY(needs_vectors(s) ? gather(s, segment__space_items(s->space), &block, why) : SHOAL_OK);
    const enum shoal_err rc = is_by_tenant(s)
                                  ? build_by_tenant(s, block.floats, why)
                                  : build_common(s, &s->space->index, block.floats, why);
    float_block_close(&block);
    TRY(rc);
    s->space->index.kind = s->built.kind;
    s->space->index.codec = s->built.codec;
    s->space->graph_us = s->built.graph_us;
    s->space->lists_us = s->built.lists_us;
    return check_sizes(s, why);
}

/* Where the vectors of each row begin. */
static enum shoal_err count_vectors(struct space_build *s, struct errbuf *why)
{
    const uint32_t dim = s->space->index.dim;
    uint64_t sum = 0;
    s->begins = mem_array(s->segment_rows + 1u, sizeof(*s->begins));
    if (s->begins == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for %" PRIu32 " rows", s->segment_rows);
    }
    for (uint32_t i = 0; i < s->segment_rows; i++) {
        uint32_t len = 0;
        s->begins[i] = (uint32_t)sum;
        sum += vector_at(s, i, &len) == NULL ? 0 : len / dim;
        if (sum > SEGMENT_PART_BYTES_MAX / segment__vector_size(&s->space->index)) {
            return err_set(why, SHOAL_ETOOBIG, "the multivectors take more than one part holds");
        }
    }
    s->begins[s->segment_rows] = (uint32_t)sum;
    s->space->parts[SPACE_VECTORS].len = sum * segment__vector_size(&s->space->index);
    return SHOAL_OK;
}

/* Few vectors are scanned, and without codes there is nothing that an index could go by. */
static enum shoal_err build_multi(struct space_build *s, struct errbuf *why)
{
    struct index_config *index = &s->space->index;
    enum shoal_err rc = count_vectors(s, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (index->kind == INDEX_FLAT || segment__space_items(s->space) < SEGMENT_INDEX_ROWS_MIN) {
        index->kind = INDEX_FLAT;
        index->codec = INDEX_CODEC_NONE;
        return SHOAL_OK;
    }
    if (index_codec_resolve(index->codec, index->kind, index->distance, index->dim) ==
        INDEX_CODEC_NONE) {
        index->codec = INDEX_CODEC_SQ8;
    }
    return build_index(s, why);
}

static enum shoal_err gather_sparse(struct space_build *s, struct errbuf *why)
{
    struct sparse_rows_writer rows = { 0 };
    uint64_t entries = 0;
    uint32_t len = 0;
    for (uint32_t i = 0; i < s->space->rows; i++) {
        (void)vector_at(s, listed_at(s, i), &len);
        entries += len / 2;
    }
    enum shoal_err rc = sparse_rows_writer_init(&rows, s->space->rows, entries, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    for (uint32_t i = 0; i < s->space->rows; i++) {
        const float *vector = vector_at(s, listed_at(s, i), &len);
        const struct sparse_vector row = sparse_of_words(vector, len);
        rc = sparse_rows_writer_add(&rows, &row, why);
        if (rc != SHOAL_OK) {
            goto done;
        }
    }
    rc = sparse_rows_writer_finish(&rows, &s->sparse, &s->sparse_len, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (s->sparse_len > SEGMENT_PART_BYTES_MAX) {
        rc = err_set(why, SHOAL_ETOOBIG, "the sparse vectors take more than one part holds");
    }
done:
    sparse_rows_writer_release(&rows);
    return rc;
}

static enum shoal_err build_sparse(struct space_build *s, struct errbuf *why)
{
    struct sparse_rows rows;
    enum shoal_err rc = gather_sparse(s, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    s->space->parts[SPACE_VECTORS].len = s->sparse_len;
    if (s->space->rows < SEGMENT_INDEX_ROWS_MIN) {
        return SHOAL_OK;
    }
    rc = sparse_rows_open(&rows, s->space->rows, slice_make(s->sparse, s->sparse_len), why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = sparse_build(&rows, s->b->cancel, &s->built.bytes, &s->built.bytes_len, why);
    return rc == SHOAL_OK ? check_sizes(s, why) : rc;
}

enum shoal_err segment__space_build(struct space_build *s, struct errbuf *why)
{
    enum shoal_err rc = list_rows(s, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    switch (s->space->kind) {
    case VECTOR_SPARSE: return build_sparse(s, why);
    case VECTOR_MULTI: return build_multi(s, why);
    case VECTOR_DENSE: break;
    }
    return build_index(s, why);
}

/* Floats that are as they should be are read where they lie. */
enum shoal_err segment__space_encode(struct space_build *s, struct packed vectors,
                                     struct errbuf *why)
{
    const struct segment_space *space = s->space;
    assert(space->kind == VECTOR_DENSE); /* the codes of others do not change */
    struct float_block block = { .floats = NULL };
    enum shoal_err rc = SHOAL_OK;
    if (!element_is_open(vectors.element, space->index.distance)) {
        rc = float_block_open(s->b, &space->index, space->rows, &block, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        packed_open(vectors, space->rows, space->index.distance, block.floats);
    }
    rc = index_encode(&space->index, s->spill, block.floats != NULL ? block.floats : vectors.at,
                      space->rows, s->b->cancel, &s->built.codes, &s->built.codes_len, why);
    float_block_close(&block);
    return rc;
}

void segment__space_release(struct space_build *s)
{
    mem_free(s->listed);
    mem_free(s->begins);
    mem_free(s->sparse);
    mem_free(s->tenants);
    index_spill_release(s->spill, &s->built);
    *s = (struct space_build){ 0 };
}

/* --- its parts -------------------------------------------------------------------------------- */

static void fill_dense(const struct space_build *s, char *room)
{
    const size_t size = segment__vector_size(&s->space->index);
    uint32_t len;
    for (uint32_t at = 0, asked = 0; at < s->space->rows && !segment__is_canceled(s->b); at++) {
        for (; s->b->spills && asked < s->space->rows && asked < at + AHEAD_ROWS; asked++) {
            mem_read_ahead(vector_at(s, ordinal_at(s, asked), &len), size);
        }
        memcpy(room + at * size, vector_at(s, ordinal_at(s, at), &len), size);
    }
}

static void fill_multi(const struct space_build *s, char *room)
{
    const size_t word = element_size(s->space->index.element);
    for (uint32_t i = 0; i < s->space->rows; i++) {
        uint32_t len;
        const void *vectors = vector_at(s, listed_at(s, i), &len);
        memcpy(room, vectors, len * word);
        room += len * word;
    }
}

static void fill_vectors(const struct space_build *s, char *room)
{
    switch (s->space->kind) {
    case VECTOR_DENSE: fill_dense(s, room); break;
    case VECTOR_SPARSE: memcpy(room, s->sparse, s->sparse_len); break;
    case VECTOR_MULTI: fill_multi(s, room); break;
    }
}

static void fill_ordinals(const struct space_build *s, char *room)
{
    const uint32_t items = segment__space_items(s->space);
    for (uint32_t at = 0; at < items; at++) {
        const uint32_t ordinal = s->begins == NULL
                                     ? ordinal_at(s, at)
                                     : owner_of(s,
                                                s->built.order == NULL ? at : s->built.order[at]);
        bytes_put_le32(room + (size_t)at * sizeof(uint32_t), ordinal);
    }
}

static void fill_positions(const struct space_build *s, char *room)
{
    for (uint32_t i = 0; s->begins != NULL && i <= s->segment_rows; i++) {
        bytes_put_le32(room + (size_t)i * sizeof(uint32_t), s->begins[i]);
    }
    if (s->begins != NULL) {
        return;
    }
    memset(room, 0xff, (size_t)s->segment_rows * sizeof(uint32_t)); /* SEGMENT_NO_POSITION */
    for (uint32_t at = 0; at < s->space->rows; at++) {
        bytes_put_le32(room + (size_t)ordinal_at(s, at) * sizeof(uint32_t), at);
    }
}

size_t segment__space_bytes(const struct space_build *s, enum space_part part)
{
    const bool ordered = s->space->kind == VECTOR_MULTI
                             ? s->built.bytes_len > 0
                             : s->listed != NULL || s->built.order != NULL;
    switch (part) {
    case SPACE_INDEX: return s->built.bytes_len;
    case SPACE_CODES: return s->built.codes_len;
    case SPACE_TENANTS: return s->tenants_len;
    default: return (size_t)segment__space_part_len(part, s->space, s->segment_rows, ordered);
    }
}

void segment__space_fill(const struct space_build *s, enum space_part part, char *room)
{
    switch (part) {
    case SPACE_VECTORS: fill_vectors(s, room); break;
    case SPACE_ORDINALS: fill_ordinals(s, room); break;
    case SPACE_POSITIONS: fill_positions(s, room); break;
    case SPACE_INDEX: memcpy(room, s->built.bytes, s->built.bytes_len); break;
    case SPACE_CODES: memcpy(room, s->built.codes, s->built.codes_len); break;
    case SPACE_TENANTS: memcpy(room, s->tenants, s->tenants_len); break;
    case SPACE_PARTS_LEN: assert(false); break;
    }
}
