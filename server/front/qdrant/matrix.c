/* Routes of matrices: how near some points, drawn at random, are to each other; as pairs, or as the
 * columns of a sparse matrix. */
#include "query/matrix.h"
#include "base/json/json_view.h"
#include "base/scope.h"
#include "server/collection/strict_hold.h"
#include "server/front/http/routes.h"
#include "server/front/qdrant/points.h"
#include "server/front/qdrant/take.h"

#define SAMPLE_DEFAULT 10
#define NEAR_DEFAULT 3
/* More points, each compared with all others, take longer than searches may wait. */
#define SAMPLE_QUICK_MAX 256

static const struct json_key matrix_keys[] = {
    { REQUEST_POINT_FILTER("filter", struct query_sample, filter) },
    { JSON_FIELD_OPT("sample", struct query_sample, len), .min = 2, .max = SEARCH_K_MAX,
      .description = "How many points are sampled; 10 by default." },
    { REST_TO_LIMIT("limit", struct query_sample, near),
      .description = "How many neighbours each gets among them; 3 by default." },
    { JSON_FIELD_AS("using", struct query_sample, space, json_slice_type), .take = rest_take_using,
      .description = "The name of the vector; by default the one without a name." },
    { REQUEST_SHARD_KEY },
};
const struct json_type qdrant_matrix_type = { .name = "MatrixRequest", JSON_KEYS(matrix_keys) };

/* A point of the sample with one of its neighbours. */
struct matrix_pair {
    const struct point_id *a, *b;
    uint64_t row, column;
    float score;
};

static void each_pair(const struct json_rows *out, const void *matrix)
{
    const struct query_matrix *m = matrix;
    for (size_t i = 0; i < m->len; i++) {
        for (size_t k = 0; k < m->near_len[i]; k++) {
            const struct scan_hit *hit = &m->near[i * m->stride + k];
            json_row(out, &(struct matrix_pair){ &m->ids[i], &m->ids[hit->row], i, hit->row,
                                                 hit->score });
        }
    }
}

/* A score that is not finite is written as null. */
#define SCORE(key)                                                       \
    JSON_FIELD_DESCRIBED(key, struct matrix_pair, score, &json_f32_type, \
                         JSON_OR_NULL(&json_f64_type))

static const struct json_key pair_keys[] = {
    { JSON_FIELD_POINTER("a", struct matrix_pair, a, request_id_type),
      .description = "A point of the sample." },
    { JSON_FIELD_POINTER("b", struct matrix_pair, b, request_id_type),
      .description = "Its neighbour." },
    { SCORE("score"), .description = "Their similarity or distance." },
};
const struct json_type qdrant_pairs_type = {
    JSON_MEMBERS({ JSON_FIELD_ROWS("pairs", each_pair, JSON_TYPE(JSON_KEYS(pair_keys))),
                   .description = "Each point of the sample with each of its neighbours." }),
};

/* A list of one member of each pair. */
#define COLUMN(key, ...) \
    JSON_FIELD_ROWS(key, each_pair, JSON_TYPE(.bare = &(const struct json_key){ __VA_ARGS__ }))

static const struct json_key offsets_keys[] = {
    { COLUMN("offsets_row", JSON_FIELD(NULL, struct matrix_pair, row)),
      .description = "For each pair, the index in `ids` of its point." },
    { COLUMN("offsets_col", JSON_FIELD(NULL, struct matrix_pair, column)),
      .description = "For each pair, the index in `ids` of the neighbour." },
    { COLUMN("scores", SCORE(NULL)), .description = "The score of each pair." },
    { JSON_FIELD_LIST("ids", struct query_matrix, ids, len, request_id_type),
      .description = "The points of the sample." },
};
const struct json_type qdrant_offsets_type = { JSON_KEYS(offsets_keys) };

static enum shoal_err answer(struct rest_call *call, const struct json_type *form)
{
    struct query_matrix m;
    struct rest_points points;
    struct query_sample q = { .len = SAMPLE_DEFAULT, .near = NEAR_DEFAULT };
    struct json_value using;
    TRY(rest_points_begin(call, &points));
    TRY(JSON_READ(&points.reader, points.body, matrix_keys, &q));
    if (!json_given(points.body, "using", &using)) {
        TRY(rest_find_space(&points.reader, SLICE_LIT(""), &q.space));
    }
    if (q.len > SAMPLE_QUICK_MAX && !call_may_wait(&call->base)) {
        return SHOAL_EBUSY;
    }
    const struct strict_read read = { .limit = (uint64_t)q.len * q.near,
                                      .filter = q.filter,
                                      .cost = 1 };
    TRY(strict_hold_read(call_strict(&call->base), &read));
    const enum shoal_err rc = query_matrix(points.collection, &call->base.ctx, &q, &m,
                                           &call->base.why);
    call->base.coverage = m.coverage;
    TRY(rc);
    return rest_answer(call, form, &m);
}

enum shoal_err rest_matrix_pairs(struct rest_call *call)
{
    return answer(call, &qdrant_pairs_type);
}

enum shoal_err rest_matrix_offsets(struct rest_call *call)
{
    return answer(call, &qdrant_offsets_type);
}
