/* Rows that are equal, bit by bit or but for rounding: only the first of them enters the graph
 * (hnsw_graph.h). */
#include "base/hash_map.h"
#include "index/hnsw/hnsw_build.h"
#include "index/index_ops.h"

#include <string.h>

/* Rows between two looks at the cancel flag. */
#define CANCEL_ROWS 4096
#define TWIN_LENGTH 1e-5

bool hnsw__are_twins(const float *a, const float *b, size_t dim)
{
    double difference = 0;
    double length = 0;
    for (size_t i = 0; i < dim; i++) {
        const double step = (double)a[i] - (double)b[i];
        difference += step * step;
        length += (double)a[i] * (double)a[i];
    }
    return difference <= TWIN_LENGTH * TWIN_LENGTH * length;
}

enum shoal_err hnsw__find_copies(const float *vectors, size_t rows, size_t dim,
                                 const atomic_bool *cancel, uint32_t *first_of, size_t *copies_out,
                                 struct errbuf *why)
{
    SCOPED(hash_map_release) struct hash_map firsts = { .len = 0 };
    if (hash_map_reserve(&firsts, rows) != SHOAL_OK) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a table of %zu rows", rows);
    }
    size_t row_bytes = dim * sizeof(float);
    *copies_out = 0;
    for (size_t row = 0; row < rows; row++) {
        if (row % CANCEL_ROWS == 0 && index__canceled(cancel)) {
            return err_set(why, SHOAL_ECANCELED, "the build was cancelled");
        }
        const float *vector = vectors + row * dim;
        const uint64_t hash = hash64(vector, row_bytes);
        size_t first = row;
        for (struct hash_cursor c = hash_map_find(&firsts, hash); hash_map_next(&c);) {
            first = memcmp(vectors + c.position * dim, vector, row_bytes) == 0 ? c.position : first;
        }
        if (first == row) {
            hash_map_add(&firsts, hash, row);
        }
        *copies_out += first != row;
        first_of[row] = (uint32_t)first;
    }
    return SHOAL_OK;
}
