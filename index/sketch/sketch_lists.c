#include "index/sketch/sketch_lists.h"

#include "base/mem.h"
#include "index/index_ops.h"
#include "index/kernel/clones.h"
#include "index/spill.h"

#include <assert.h>
#include <math.h>
#include <string.h>

/* By how many errors a row may be nearer than its sketch says. On GloVe recall@10 is .9529,
 * .9547 and .9554 at 1.2, 1.5 and 1.8. */
#define ERRORS_AWAY 1.6f
/* A row that is a guest as well has two sketches with errors of their own, and either lets it pass.
 */
#define ERRORS_AWAY_TWICE 1.2f
/* Twice the error of codes of four bits, for a query and a row of length 1, times the root of dim.
 * It covers the errors of centroids and of numbers in 16 bits, too. */
#define CODES_ERRORS 0.2f
/* Of the query's length, what rounding its table makes of an error. */
#define TABLE_SHARE 0.02f
/* Rows between two looks at the cancel flag. */
#define CANCEL_ROWS 4096
/* Components of a half of a byte. */
#define FOUR 4

static size_t bytes_for(size_t bits)
{
    return (bits + 7) / 8;
}

static size_t block_len_for(size_t bits)
{
    return SKETCH_BLOCK_HEAD + PQ_BLOCK * bytes_for(bits);
}

size_t sketch_lists_len(size_t dim, size_t bits, size_t rows, size_t lists)
{
    return sketch_frame_len(dim) + (rows / PQ_BLOCK + lists) * block_len_for(bits);
}

size_t sketch_lists_centroids_len(size_t bits, size_t lists)
{
    return (lists + PQ_BLOCK - 1) / PQ_BLOCK * block_len_for(bits);
}

static uint32_t upper_half(float number)
{
    uint32_t bits;
    memcpy(&bits, &number, sizeof(bits));
    return (bits + 0x8000u) >> 16;
}

static float float_of(uint32_t bits)
{
    float number;
    memcpy(&number, &bits, sizeof(number));
    return number;
}

/* --- writing ---------------------------------------------------------------------------------- */

/* Writes a place of a list. `row` and `centroid` are turned; `rest` is room for 2 x dim floats. */
CLONED static void write_row(bool euclid, const float *centroid, const float *row, float *rest,
                             size_t dim, size_t bits, char *blocks, size_t place)
{
    char *block = blocks + place / PQ_BLOCK * block_len_for(bits);
    const size_t at = place % PQ_BLOCK;
    const float along = euclid ? 1 : sketch_dot(row, centroid, dim);
    float *signs = rest + dim;
    for (size_t j = 0; j < dim; j++) {
        rest[j] = row[j] - along * centroid[j];
    }
    sketch_signs(rest, bits, signs, (uint8_t *)block + SKETCH_BLOCK_HEAD + at, PQ_BLOCK);
    const float scale = sketch_scale(rest, dim, signs, bits);
    const float signs_along = sketch_dot(signs, centroid, bits);
    const float own = euclid ? sketch_dot(rest, rest, dim) + 2 * scale * signs_along
                             : along - scale * signs_along;
    ((uint32_t *)(void *)block)[at] = upper_half(scale) << 16 | upper_half(own);
}

struct sketching {
    const struct sketch_lists_source *from;
    const atomic_bool *cancel;
    struct sketch_frame frame;
    bool euclid;
    const float *centroids; /* turned */
    float *turned;          /* room for a row, and for 2 x dim floats behind it */
};

static enum shoal_err write_blocks(void *arg, char *window, size_t begin, size_t end,
                                   struct errbuf *why)
{
    const struct sketching *s = arg;
    const struct sketch_lists_source *from = s->from;
    const size_t dim = s->frame.dim;
    for (size_t row = 0; row < from->rows; row++) {
        if (row % CANCEL_ROWS == 0 && index__canceled(s->cancel)) {
            return err_set(why, SHOAL_ECANCELED, "the build was cancelled");
        }
        bool is_turned = false;
        for (size_t i = row; i < from->copies * from->rows; i += from->rows) {
            const size_t list = from->list_of[i];
            const size_t place = (from->begins[list] / PQ_BLOCK + list) * PQ_BLOCK +
                                 from->place_of[i];
            if (place < begin * PQ_BLOCK || place >= end * PQ_BLOCK) {
                continue;
            }
            if (!is_turned) {
                (void)sketch_turn(&s->frame, from->vectors + row * dim, s->turned);
                is_turned = true;
            }
            write_row(s->euclid, s->centroids + list * dim, s->turned, s->turned + dim, dim,
                      from->bits, window, place - begin * PQ_BLOCK);
        }
    }
    return SHOAL_OK;
}

enum shoal_err sketch_lists_write(const struct index_config *config,
                                  const struct sketch_lists_source *from, const atomic_bool *cancel,
                                  char *bytes, struct errbuf *why)
{
    const size_t dim = config->dim;
    const size_t bits = from->bits;
    const bool euclid = config->distance == DISTANCE_EUCLID;
    SCOPED(mem_free) float *centroids = mem_array(from->lists + 3, dim * sizeof(float));
    if (centroids == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for sketches");
    }
    struct sketching s = {
        .from = from,
        .cancel = cancel,
        .frame = sketch_frame_write(bytes, config->dim, euclid ? from->vectors : NULL, from->rows),
        .euclid = euclid,
        .centroids = centroids,
        .turned = centroids + from->lists * dim,
    };
    for (size_t list = 0; list < from->lists; list++) {
        (void)sketch_turn(&s.frame, from->centroids + list * dim, centroids + list * dim);
    }
    const size_t places = from->begins[from->lists];
    TRY(spill__fill(from->spill, bytes + sketch_frame_len(dim), places / PQ_BLOCK + from->lists,
                    block_len_for(bits), write_blocks, &s, why));
    if (from->centre != NULL) {
        char *blocks = bytes + sketch_lists_len(dim, bits, places, from->lists);
        (void)sketch_turn(&s.frame, from->centre, s.turned);
        for (size_t list = 0; list < from->lists; list++) {
            write_row(euclid, s.turned, centroids + list * dim, s.turned + dim, dim, bits, blocks,
                      list);
        }
    }
    return SHOAL_OK;
}

/* --- searching -------------------------------------------------------------------------------- */

static uint32_t sift_plainly(const struct sketch_lists_terms *t, const char *block,
                             const char *next, float bound, float least[PQ_BLOCK])
{
    const uint32_t *heads = (const void *)block;
    const uint8_t *signs = (const uint8_t *)block + SKETCH_BLOCK_HEAD;
    uint32_t near = 0;
    run_prefetch(next, SKETCH_BLOCK_HEAD + PQ_BLOCK * t->bytes);
    for (size_t at = 0; at < PQ_BLOCK; at++) {
        const float product = t->factor * (float)pq_sum(t->products, signs, t->bytes, at) +
                              t->offset;
        const float key = t->plus + t->times * float_of(heads[at] << 16) -
                          float_of(heads[at] & 0xffff0000u) * product;
        least[at] = key;
        near |= (uint32_t) !(key > bound) << at;
    }
    return near;
}

sketch_lists_fn *sketch_lists_kernel_at(size_t level)
{
    static sketch_lists_fn *const kernels[CODE_LEVELS_MAX] = {
        sift_plainly,
#if defined(__x86_64__)
        sketch_lists__avx2,
        sketch_lists__avx512,
        sketch_lists__avx512,
#elif defined(__aarch64__)
        sketch_lists__neon,
#endif
    };
    assert(level < code__levels());
    return kernels[level];
}

struct sketch_lists sketch_lists_at(const char *bytes, const struct index_config *config,
                                    uint32_t bits)
{
    return (struct sketch_lists){ .frame = sketch_frame_at(bytes, config->dim),
                                  .bits = bits,
                                  .euclid = config->distance == DISTANCE_EUCLID,
                                  .blocks = bytes + sketch_frame_len(config->dim),
                                  .block_len = block_len_for(bits),
                                  .kernel = sketch_lists_kernel_at(code__levels() - 1) };
}

/* The products, then the query with eight components for each byte. */
size_t sketch_lists_room_len(size_t dim)
{
    return pq_products_len(bytes_for(dim)) + 8 * bytes_for(dim) * sizeof(float);
}

typedef float eight __attribute__((vector_size(32)));
typedef int32_t eight_ints __attribute__((vector_size(32)));
typedef uint8_t bytes32 __attribute__((vector_size(32)));

/* The greatest sum of the sizes of four components that share a half of a byte, and that of all. */
CLONED static float widest_four(const float *own, size_t bytes, float *sum_out)
{
    eight_ints widest = { 0 }; /* floats that are not negative are in the order of their bits */
    eight sum = { 0 };
    for (size_t b = 0; b < bytes; b++) {
        eight_ints bits;
        memcpy(&bits, own + 2 * FOUR * b, sizeof(bits));
        eight width = (eight)(bits & INT32_MAX);
        width += __builtin_shufflevector(width, width, 1, 0, 3, 2, 5, 4, 7, 6);
        width += __builtin_shufflevector(width, width, 2, 3, 0, 1, 6, 7, 4, 5);
        const eight_ints wider = (eight_ints)width > widest;
        widest = (wider & (eight_ints)width) | (~wider & widest);
        sum += width;
    }
    *sum_out = sum[0] + sum[FOUR];
    return ((eight)widest)[widest[0] > widest[FOUR] ? 0 : FOUR];
}

/* The product of some signs is the sum of the sizes of those components that they agree with: of
 * the negative ones, and for each sign that is set its component more. The components are numbers,
 * and none of the sums is beyond PQ_PRODUCT_MAX. */
CLONED static void write_products(const float *own, size_t fours, float per_unit, uint8_t *products)
{
    const eight first = { 0, 1, 0, 1, 0, 1, 0, 1 };
    const eight second = { 0, 0, 1, 1, 0, 0, 1, 1 };
    const eight third = { 0, 0, 0, 0, 1, 1, 1, 1 };
    for (size_t f = 0; f < fours; f++) {
        const float *v = own + FOUR * f;
        const float sizes = (fabsf(v[0]) + fabsf(v[1])) + (fabsf(v[2]) + fabsf(v[3]));
        const float negative = (sizes - ((v[0] + v[1]) + (v[2] + v[3]))) / 2;
        const eight sums = (negative + v[0] * first) + (v[1] * second + v[2] * third);
        const bytes32 low = (bytes32) __builtin_convertvector(sums * per_unit + 0.5f, eight_ints);
        const bytes32 high = (bytes32) __builtin_convertvector((sums + v[3]) * per_unit + 0.5f,
                                                               eight_ints);
        const bytes32 twice = __builtin_shufflevector(low, high, 0, 4, 8, 12, 16, 20, 24, 28, 32,
                                                      36, 40, 44, 48, 52, 56, 60, 0, 4, 8, 12, 16,
                                                      20, 24, 28, 32, 36, 40, 44, 48, 52, 56, 60);
        memcpy(products + pq_products_at(f / 2, f % 2), &twice, sizeof(twice));
    }
}

static float errors_away(const struct sketch_lists *s)
{
    return s->has_twice ? ERRORS_AWAY_TWICE : ERRORS_AWAY;
}

struct sketch_lists_query sketch_lists_prepare(const struct sketch_lists *s, const float *query,
                                               const float *rotated, void *room)
{
    const size_t dim = s->frame.dim;
    const size_t bytes = bytes_for(s->bits);
    float *own = (void *)((char *)room + pq_products_len(bytes));
    memset(room, 0, pq_products_len(bytes));
    memset(own + dim, 0, (8 * bytes_for(dim) - dim) * sizeof(*own));
    if (rotated != NULL && !s->euclid) { /* the centre is the origin */
        memcpy(own, rotated, dim * sizeof(*own));
    } else {
        (void)sketch_turn(&s->frame, query, own);
    }
    const float squares = sketch_dot(own, own, dim);
    float sum = 0;
    const float unit = widest_four(own, bytes, &sum) / PQ_PRODUCT_MAX;
    if (isfinite(sum) && isnormal(unit)) {
        write_products(own, 2 * bytes, 1 / unit, room);
    }
    const float both = s->euclid ? 2 : 1;
    return (struct sketch_lists_query){
        .terms = { .products = room,
                   .bytes = bytes,
                   .factor = 2 * both * unit, /* a sign that disagrees counts less than nothing */
                   .offset = -both * sum },
        .euclid = s->euclid,
        .error = sketch_error(s->bits, dim),
        .errors_away = errors_away(s),
        .squares = squares,
        .slack = CODES_ERRORS / sqrtf((float)dim) * (s->euclid ? 2 * squares : sqrtf(squares)),
    };
}

struct sketch_lists_query sketch_lists_borrow(const struct sketch_lists *s,
                                              const struct sketch_lists_query *prepared)
{
    assert(!s->euclid && !prepared->euclid);
    struct sketch_lists_query q = *prepared;
    q.errors_away = errors_away(s);
    return q;
}

struct sketch_lists_terms sketch_lists_terms(const struct sketch_lists_query *q, float key)
{
    struct sketch_lists_terms t = q->terms;
    /* What is left of the query beside the centroid, squared. */
    const float rest = q->euclid ? key : q->squares - key * key;
    const float length = sqrtf(rest > 0 ? rest : 0) + TABLE_SHARE * sqrtf(q->squares);
    t.plus = q->euclid ? key - q->slack : 0;
    t.times = q->euclid ? 1 : key - q->slack;
    t.offset += q->errors_away * (q->euclid ? 2 : 1) * q->error * length;
    return t;
}
