/* PQ: product quantization (Jegou, Douze and Schmid 2011) of a row's direction, in the form that
 * scans fast (pq.h).
 *
 * A row less the centre is brought to one length, that of dim components of about 1, and each two
 * of its components are replaced by the nearest of 16 centroids, which k-means found for these two
 * among some rows. The row's scale is |x|^2 / (x . code), as in RaBitQ: so rows of any length are
 * served alike, and their estimates have no bias.
 *
 * Table: f32[dim], the centre; f32[pairs][16][2], the centroids. Components past dim are zero. */
#include "index/quantize/pq.h"

#include "base/mem.h"
#include "index/faiss_shim.h"
#include "index/index_ops.h"
#include "index/quantize/codec.h"

#include <assert.h>
#include <math.h>
#include <string.h>

/* k-means takes 64 rows a centroid. */
#define SAMPLE_ROWS_MAX 1024
#define ITERATIONS 10
/* Of no meaning: codes depend on the rows alone. */
#define SEED 1

#define OVERSAMPLING 32.0f

static bool pq_fits(enum distance d)
{
    return d != DISTANCE_MANHATTAN; /* which is no matter of products */
}

static float pq_oversampling(size_t dim)
{
    (void)dim;
    return OVERSAMPLING;
}

static size_t centroids_len(size_t dim)
{
    return PQ_PAIRS(dim) * PQ_CENTROIDS * PQ_PAIR;
}

static size_t pq_table_len(size_t dim)
{
    return (dim + centroids_len(dim)) * sizeof(float);
}

static const float *centroids_of(const char *table, size_t dim)
{
    return (const float *)(const void *)table + dim;
}

static size_t pq_row_len(enum distance d, size_t dim)
{
    return PQ_HEAD(code__metric(d)) + PQ_BLOCK * PQ_BYTES(dim);
}

/* A row with its components past dim. */
static size_t pq_room_len(size_t dim)
{
    return PQ_PAIRS(dim) * PQ_PAIR * sizeof(float);
}

/* The products as bytes, then as floats, then the query with its components past dim. */
static size_t pq_query_len(size_t dim)
{
    return code__round_up(sizeof(struct code_query), 64) + PQ_PRODUCTS_LEN(dim) +
           PQ_PAIRS(dim) * PQ_CENTROIDS * sizeof(float) + pq_room_len(dim);
}

/* Fills `own` with the row less the centre and returns its squared length. */
static double own_of_row(const char *table, const float *vector, size_t dim, float *own)
{
    const float *centre = (const void *)table;
    double squares = 0;
    memset(own, 0, pq_room_len(dim));
    for (size_t j = 0; j < dim; j++) {
        own[j] = vector[j] - centre[j];
        squares += (double)own[j] * (double)own[j];
    }
    return squares;
}

/* What brings a row of that length to the length that the centroids are for; 0 for no length. */
static float unit_for(double squares, size_t dim)
{
    float unit = squares > 0 ? (float)(sqrt((double)dim) / sqrt(squares)) : 0;
    return isfinite(unit) ? unit : 0;
}

/* k-means of one pair over the sample, `pair` being the first's place in each of its rows. */
static enum shoal_err train_pair(const float *sample, size_t len, size_t stride, size_t pair,
                                 float *points, float *centroids, struct errbuf *why)
{
    for (size_t i = 0; i < len; i++) {
        memcpy(points + PQ_PAIR * i, sample + i * stride + pair, PQ_PAIR * sizeof(*points));
    }
    size_t lists = len < PQ_CENTROIDS ? len : PQ_CENTROIDS;
    struct faiss_kmeans_config kmeans = {
        .vectors = points,
        .rows = len,
        .dim = PQ_PAIR,
        .lists = lists,
        .iterations = ITERATIONS,
        .threads = 1,
        .seed = SEED,
    };
    enum shoal_err rc = faiss_kmeans_train(&kmeans, centroids, why);
    for (size_t c = lists; c < PQ_CENTROIDS && rc == SHOAL_OK; c++) {
        memcpy(centroids + PQ_PAIR * c, centroids, PQ_PAIR * sizeof(*centroids));
    }
    return rc;
}

static enum shoal_err train_pairs(const float *sample, size_t len, size_t dim,
                                  const atomic_bool *cancel, float *points, float *centroids,
                                  struct errbuf *why)
{
    size_t stride = PQ_PAIRS(dim) * PQ_PAIR;
    for (size_t pair = 0; pair < stride; pair += PQ_PAIR) {
        if (index__canceled(cancel)) {
            return err_set(why, SHOAL_ECANCELED, "the build was cancelled");
        }
        enum shoal_err rc = train_pair(sample, len, stride, pair, points,
                                       centroids + pair * PQ_CENTROIDS, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err pq_train(const struct index_config *config, const float *vectors, size_t rows,
                               const uint32_t *order, const atomic_bool *cancel, char *table,
                               struct errbuf *why)
{
    size_t dim = config->dim;
    size_t stride = PQ_PAIRS(dim) * PQ_PAIR;
    size_t len = rows < SAMPLE_ROWS_MAX ? rows : SAMPLE_ROWS_MAX;
    float *sample = mem_array(len * stride, sizeof(*sample));
    float *points = mem_array(len * PQ_PAIR, sizeof(*points));
    if (sample == NULL || points == NULL) {
        mem_free(sample);
        mem_free(points);
        return err_set(why, SHOAL_ENOMEM, "out of memory for the training of codes");
    }
    float *centre = (void *)table;
    code__centre(vectors, rows, order, dim, centre);
    for (size_t i = 0; i < len; i++) {
        size_t at = i * rows / len;
        const float *vector = vectors + (order == NULL ? at : order[at]) * dim;
        float *own = sample + i * stride;
        float unit = unit_for(own_of_row(table, vector, dim, own), dim);
        for (size_t j = 0; j < dim; j++) {
            own[j] *= unit;
        }
    }
    enum shoal_err rc = train_pairs(sample, len, dim, cancel, points, centre + dim, why);
    mem_free(sample);
    mem_free(points);
    return rc;
}

static unsigned nearest_centroid(const float *centroids, float x, float y)
{
    unsigned best = 0;
    float best_key = INFINITY;
    for (unsigned c = 0; c < PQ_CENTROIDS; c++) {
        float dx = x - centroids[PQ_PAIR * c];
        float dy = y - centroids[PQ_PAIR * c + 1];
        float key = dx * dx + dy * dy;
        if (key < best_key) {
            best_key = key;
            best = c;
        }
    }
    return best;
}

static void pq_encode(enum distance d, const char *table, const float *vector, size_t dim,
                      void *room, char *codes, size_t row)
{
    float *own = room;
    double squares = own_of_row(table, vector, dim, own);
    float unit = unit_for(squares, dim);
    const float *centroids = centroids_of(table, dim);
    char *block = codes + row / PQ_BLOCK * pq_row_len(d, dim);
    uint8_t *bytes = (uint8_t *)block + PQ_HEAD(code__metric(d)) + row % PQ_BLOCK;
    double product = 0;
    for (size_t p = 0; p < PQ_PAIRS(dim); p++) {
        const float *pair = own + PQ_PAIR * p;
        const float *sixteen = centroids + p * PQ_CENTROIDS * PQ_PAIR;
        unsigned code = nearest_centroid(sixteen, pair[0] * unit, pair[1] * unit);
        bytes[p / 2 * PQ_BLOCK] |= (uint8_t)(p % 2 == 0 ? code : code << 4);
        const float *centroid = sixteen + PQ_PAIR * code;
        product += (double)pair[0] * (double)centroid[0] + (double)pair[1] * (double)centroid[1];
    }
    float *head = (float *)(void *)block + row % PQ_BLOCK;
    head[0] = product > 0 ? (float)(squares / product) : 0;
    if (code__metric(d) == CODE_SQUARE) {
        head[PQ_BLOCK] = (float)squares;
    }
}

static const struct code_kernel *pq_kernel_at(size_t level, enum distance d)
{
    static const struct code_kernel *const sets[CODE_LEVELS_MAX] = {
        pq__scalar,
#if defined(__x86_64__)
        pq__avx2,
        pq__avx512,
        pq__avx512,
#elif defined(__aarch64__)
        pq__neon,
#endif
    };
    assert(level < CODE_LEVELS_MAX && pq_fits(d));
    return &sets[level][code__metric(d)];
}

/* Fills the dot products of the query with all centroids, makes the smallest of each pair zero, and
 * returns the sum of what was taken off; *range_out is the largest that is left. */
static double multiply(const float *centroids, const float *own, size_t pairs, float *products,
                       float *range_out)
{
    double offset = 0;
    float range = 0;
    for (size_t p = 0; p < pairs; p++) {
        float *sixteen = products + p * PQ_CENTROIDS;
        float least = INFINITY;
        float most = -INFINITY;
        for (size_t c = 0; c < PQ_CENTROIDS; c++) {
            const float *centroid = centroids + (p * PQ_CENTROIDS + c) * PQ_PAIR;
            sixteen[c] = own[PQ_PAIR * p] * centroid[0] + own[PQ_PAIR * p + 1] * centroid[1];
            least = sixteen[c] < least ? sixteen[c] : least;
            most = sixteen[c] > most ? sixteen[c] : most;
        }
        for (size_t c = 0; c < PQ_CENTROIDS; c++) {
            sixteen[c] -= least;
        }
        range = most - least > range ? most - least : range;
        offset += (double)least;
    }
    *range_out = range;
    return offset;
}

/* Writes the products as bytes, where kernels look for them. */
static void write_products(const float *products, size_t dim, float per_unit, uint8_t *bytes)
{
    memset(bytes, 0, PQ_PRODUCTS_LEN(dim)); /* an odd byte has no other beside it */
    for (size_t p = 0; p < PQ_PAIRS(dim); p++) {
        uint8_t *sixteen = bytes + pq_products_at(p / 2, p % 2);
        for (size_t c = 0; c < PQ_CENTROIDS; c++) {
            float product = rintf(products[p * PQ_CENTROIDS + c] * per_unit);
            sixteen[c] = (uint8_t)code__clamp(product, 0, PQ_PRODUCT_MAX);
        }
        memcpy(sixteen + PQ_CENTROIDS, sixteen, PQ_CENTROIDS);
    }
}

static void pq_prepare(const struct codes *c, const float *query, void *room)
{
    enum code_metric metric = code__metric(c->distance);
    struct code_query *q = room;
    uint8_t *bytes = (uint8_t *)room + code__round_up(sizeof(*q), 64);
    float *products = (void *)(bytes + PQ_PRODUCTS_LEN(c->dim));
    float *own = products + PQ_PAIRS(c->dim) * PQ_CENTROIDS;
    memset(own, 0, pq_room_len(c->dim));
    float base = code__recentre(metric, query, (const void *)c->table, c->dim, own);
    float range = 0;
    double offset = multiply(centroids_of(c->table, c->dim), own, PQ_PAIRS(c->dim), products,
                             &range);
    float unit = range / PQ_PRODUCT_MAX;
    /* Centroids of bytes that were never validated may be any: then nothing is told apart. */
    float per_unit = unit > 0 && isfinite(unit) && isfinite(1 / unit) ? 1 / unit : 0;
    write_products(products, c->dim, per_unit, bytes);
    float both = metric == CODE_SQUARE ? 2 : 1;
    *q = (struct code_query){ .base = base,
                              .factor = per_unit > 0 ? both * unit : 0,
                              .offset = both * (float)offset,
                              .products = bytes };
}

static bool pq_valid_table(const struct codes *c)
{
    const float *centroids = centroids_of(c->table, c->dim);
    for (size_t i = 0; i < centroids_len(c->dim); i++) {
        if (!isfinite(centroids[i])) {
            return false;
        }
    }
    return code__centre_valid((const void *)c->table, c->dim);
}

static bool pq_valid_row(const struct codes *c, size_t row)
{
    const float *head = (const void *)(c->rows + row / PQ_BLOCK * c->row_len);
    bool good = head[row % PQ_BLOCK] >= 0;
    return good &&
           (code__metric(c->distance) != CODE_SQUARE || head[PQ_BLOCK + row % PQ_BLOCK] >= 0);
}

const struct codec_ops codec__pq = {
    .name = "pq",
    .codec = INDEX_CODEC_PQ,
    .fits = pq_fits,
    .is_coarse = true,
    .oversampling = pq_oversampling,
    .table_len = pq_table_len,
    .row_len = pq_row_len,
    .rows_together = PQ_BLOCK,
    .query_len = pq_query_len,
    .room_len = pq_room_len,
    .train = pq_train,
    .encode = pq_encode,
    .kernel_at = pq_kernel_at,
    .prepare = pq_prepare,
    .valid_table = pq_valid_table,
    .valid_row = pq_valid_row,
};
