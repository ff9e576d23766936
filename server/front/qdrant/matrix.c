/* Routes of matrices: how near some points, drawn at random, are to each other; as pairs, or as the
 * columns of a sparse matrix. */
#include "query/matrix.h"
#include "server/collection/strict_hold.h"
#include "server/front/http/routes.h"
#include "server/front/qdrant/points.h"
#include "server/front/qdrant/take.h"

#define SAMPLE_DEFAULT 10
#define NEAR_DEFAULT 3
/* More points, each compared with all others, take longer than searches may wait. */
#define SAMPLE_QUICK_MAX 256

static const struct json_key matrix_keys[] = {
    { REQUEST_FILTER("filter", struct query_sample, filter) },
    { JSON_TO_U32("sample", struct query_sample, len, 2, SEARCH_K_MAX),
      .description = "How many points are drawn; 10 by default." },
    { REST_TO_LIMIT("limit", struct query_sample, near),
      .description = "How many neighbours each gets among them; 3 by default." },
    { JSON_TO(uint32_t, "using", struct query_sample, space, rest_take_using),
      .type = &json_slice_type,
      .description = "The name of the vector; by default the one without a name." },
    { REQUEST_SHARD_KEY },
};
const struct json_type qdrant_matrix_type = { .name = "MatrixRequest", JSON_KEYS(matrix_keys) };

static enum shoal_err parse(struct json_reader *r, struct json_value body, struct query_sample *out)
{
    struct json_value using;
    *out = (struct query_sample){ .len = SAMPLE_DEFAULT, .near = NEAR_DEFAULT };
    enum shoal_err rc = JSON_READ(r, body, matrix_keys, out);
    return rc == SHOAL_OK && !json_given(body, "using", &using)
               ? rest_find_space(r, SLICE_LIT(""), &out->space)
               : rc;
}

static enum shoal_err find(struct rest_call *call, struct query_matrix *out)
{
    struct rest_points points;
    struct query_sample q;
    enum shoal_err rc = rest_points_begin(call, &points);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = parse(&points.reader, points.body, &q);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (q.len > SAMPLE_QUICK_MAX && !call_may_wait(&call->base)) {
        return SHOAL_EBUSY;
    }
    const struct strict_read read = { .limit = (uint64_t)q.len * q.near,
                                      .filter = q.filter,
                                      .cost = 1 };
    rc = strict_hold_read(call_strict(&call->base), &read);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = query_matrix(points.collection, &call->base.ctx, &q, out, &call->base.why);
    call->base.coverage = out->coverage;
    return rc;
}

enum shoal_err rest_matrix_pairs(struct rest_call *call)
{
    struct json_writer *w = &call->w;
    struct query_matrix m;
    enum shoal_err rc = find(call, &m);
    if (rc != SHOAL_OK) {
        return rc;
    }
    json_begin_object(w);
    json_key(w, "pairs");
    json_begin_array(w);
    for (size_t i = 0; i < m.len; i++) {
        for (size_t k = 0; k < m.near_len[i]; k++) {
            const struct scan_hit *hit = &m.near[i * m.stride + k];
            json_begin_object(w);
            json_key(w, "a");
            point_id_put(w, &m.ids[i]);
            json_key(w, "b");
            point_id_put(w, &m.ids[hit->row]);
            json_member_f32(w, "score", hit->score);
            json_end_object(w);
        }
    }
    json_end_array(w);
    json_end_object(w);
    return SHOAL_OK;
}

/* What a column holds of the k-th neighbour of point i. */
enum matrix_column { COLUMN_ROW, COLUMN_COL, COLUMN_SCORE };

static void put_column(struct json_writer *w, const struct query_matrix *m, const char *name,
                       enum matrix_column column)
{
    json_key(w, name);
    json_begin_array(w);
    for (size_t i = 0; i < m->len; i++) {
        for (size_t k = 0; k < m->near_len[i]; k++) {
            const struct scan_hit *hit = &m->near[i * m->stride + k];
            if (column == COLUMN_SCORE) {
                json_put_f32(w, hit->score);
            } else {
                json_put_u64(w, column == COLUMN_ROW ? i : hit->row);
            }
        }
    }
    json_end_array(w);
}

enum shoal_err rest_matrix_offsets(struct rest_call *call)
{
    struct json_writer *w = &call->w;
    struct query_matrix m;
    enum shoal_err rc = find(call, &m);
    if (rc != SHOAL_OK) {
        return rc;
    }
    json_begin_object(w);
    put_column(w, &m, "offsets_row", COLUMN_ROW);
    put_column(w, &m, "offsets_col", COLUMN_COL);
    put_column(w, &m, "scores", COLUMN_SCORE);
    json_key(w, "ids");
    json_begin_array(w);
    for (size_t i = 0; i < m.len; i++) {
        point_id_put(w, &m.ids[i]);
    }
    json_end_array(w);
    json_end_object(w);
    return SHOAL_OK;
}
