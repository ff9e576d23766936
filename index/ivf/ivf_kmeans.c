#include "index/ivf/ivf_kmeans.h"

#include <math.h>
#include <string.h>

/* One row is drawn from each of `len` equal stretches, since rows often come sorted by subject. */
void ivf_kmeans_draw(struct ivf_kmeans *k, uint32_t *sample, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        const size_t begin = i * k->rows / len;
        const size_t end = (i + 1) * k->rows / len;
        sample[i] = (uint32_t)(begin + rand_below(&k->rand.source, end - begin));
    }
}

void ivf_kmeans_move(struct ivf_kmeans *k, uint32_t list, const uint32_t *rows, size_t len)
{
    const size_t dim = k->config->dim;
    uint32_t any;
    if (len == 0) {
        ivf_kmeans_draw(k, &any, 1);
        rows = &any;
        len = 1;
    }
    double *sums = k->sums;
    memset(sums, 0, dim * sizeof(*sums));
    for (size_t i = 0; i < len; i++) {
        const float *row = k->vectors + rows[i] * dim;
        for (size_t j = 0; j < dim; j++) {
            sums[j] += (double)row[j];
        }
    }
    double squares = 0;
    for (size_t j = 0; j < dim; j++) {
        squares += sums[j] * sums[j];
    }
    const double divisor = k->config->distance == DISTANCE_EUCLID ? (double)len : sqrt(squares);
    for (size_t j = 0; j < dim; j++) {
        k->centroids[list * dim + j] = divisor > 0 ? (float)(sums[j] / divisor) : 0;
    }
}
