/* Counts how many rows have an index of a sparse space, from which the weights of a query are
 * computed (idf).
 *
 * Segments are counted by their lists, which include dead rows until the next merge. With many rows
 * this changes little, since both numbers include them. Growing rows are counted one by one, and so
 * are all rows that match a filter. */
#include "shard/filter_rows.h"
#include "shard/hiding.h"
#include "shard/shard_view.h"

static void count_row(const struct shard_count_terms *q, const float *row, uint32_t len,
                      struct shard_terms *out)
{
    if (row != NULL && len > 0) {
        const struct sparse_vector v = sparse_of_words(row, len);
        out->rows++;
        sparse_count_terms(&v, q->terms, q->len, out->counts);
    }
}

/* `bits` NULL: all rows. */
static void count_chunk(const struct shard_count_terms *q, const struct schema *schema,
                        const struct chunk_view *v, const uint8_t *bits, struct shard_terms *out)
{
    for (uint32_t at = 0; v->chunk != NULL && at < v->rows; at++) {
        if (bits == NULL || (bits[at / 8] >> (at % 8) & 1) != 0) {
            uint32_t len;
            const float *row = chunk_vector(v->chunk, schema, q->space, at, &len);
            count_row(q, row, len, out);
        }
    }
}

static void count_all(const struct shard_count_terms *q, const struct generation *g,
                      struct shard_terms *out)
{
    for (size_t i = 0; i < g->segments_len; i++) {
        if (generation_segment_counts(g, i, q->space)) {
            out->rows += segment_sparse_terms(g->segments[i].segment, q->space, q->terms, q->len,
                                              out->counts);
        }
    }
    for (size_t i = 0; i < g->chunks_len; i++) {
        const struct bits *alive = g->chunks[i].alive;
        count_chunk(q, &g->schema, &g->chunks[i], alive == NULL ? NULL : alive->bytes, out);
    }
}

static enum shoal_err count_matching(struct shard *s, struct generation *of,
                                     const struct shard_count_terms *q, struct shard_terms *out,
                                     struct errbuf *why)
{
    struct generation *g = generation_ref(of);
    struct filter_result result;
    struct row_set rows;
    enum shoal_err rc = filter_rows(s, q->filter, NULL, q->deadline_ns, &g, &rows, &result, why);
    if (rc != SHOAL_OK) {
        generation_unref(g);
        return rc;
    }
    for (size_t i = 0; i < g->segments_len; i++) {
        const struct row_set_part *part = row_set_segment(&rows, i);
        const struct segment *segment = g->segments[i].segment;
        rc = shard__check_deadline(s, q->deadline_ns, why);
        if (rc != SHOAL_OK) {
            goto done;
        }
        const bool counts = part->len > 0 && generation_segment_counts(g, i, q->space);
        for (uint32_t at = 0; counts && at < segment_info(segment)->rows; at++) {
            if ((part->bits[at / 8] >> (at % 8) & 1) != 0) {
                uint32_t len;
                const float *row = segment_vector(segment, q->space, at, &len);
                count_row(q, row, len, out);
            }
        }
    }
    for (size_t i = 0; i < g->chunks_len; i++) {
        const struct row_set_part *part = row_set_chunk(&rows, i);
        if (part->len > 0) {
            count_chunk(q, &g->schema, &g->chunks[i], part->bits, out);
        }
    }
done:
    row_set_release(&rows);
    generation_unref(g);
    return rc;
}

enum shoal_err shard_terms(struct shard *s, const struct shard_count_terms *q,
                           struct shard_terms *out, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    memset(out->counts, 0, q->len * sizeof(*out->counts));
    out->rows = 0;
    struct generation *g = shard__enter(s);
    const struct space *space = q->space < g->schema.spaces_len ? &g->schema.spaces[q->space]
                                                                : NULL;
    if (space == NULL || space->kind != VECTOR_SPARSE || space_is_gone(space)) {
        rc = err_set(why, SHOAL_EINVAL, "vector number %u is not sparse", (unsigned)q->space);
        goto done;
    }
    rc = shard__check_health(s, why);
    rc = rc == SHOAL_OK ? hiding_narrow(s, &g, why) : rc;
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (filter_is_empty(q->filter)) {
        count_all(q, g, out);
    } else {
        rc = count_matching(s, g, q, out, why);
    }
done:
    shard__leave(s, g);
    return shard__note_damage(s, rc, why);
}
