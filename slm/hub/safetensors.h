/* Safetensors: a model's weights as its publisher stores them. A head of JSON names element type,
 * shape and place of each tensor; their bytes follow. Large models are in several such files, which
 * model.safetensors.index.json lists.
 *
 * The files are mapped: nothing is in memory before it is read.
 *
 * Threads: immutable after open. */
#ifndef SHOAL_SLM_HUB_SAFETENSORS_H
#define SHOAL_SLM_HUB_SAFETENSORS_H

#include "base/err.h"
#include "base/slice.h"

#include <stddef.h>
#include <stdint.h>

#define SAFETENSORS_NAME "model.safetensors"
#define SAFETENSORS_INDEX_NAME "model.safetensors.index.json"
#define SAFETENSORS_MAX 100000 /* tensors of a model */

enum tensor_element { ELEMENT_F32, ELEMENT_F16, ELEMENT_BF16, ELEMENT_OTHER };

struct safetensor {
    struct slice name;
    enum tensor_element element;
    uint64_t rows; /* 1 for a vector */
    uint64_t cols;
    unsigned dims;
    const void *data;
};

struct safetensors;

/* Opens those in the directory. SHOAL_ENOTFOUND, SHOAL_EIO; SHOAL_ECORRUPT a head or a length that
 * is wrong; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err safetensors_open(const char *dir, struct safetensors **out,
                                                 struct errbuf *why);
/* Opens one file of any name. */
SHOAL_MUST_CHECK enum shoal_err safetensors_open_file(const char *path, struct safetensors **out,
                                                      struct errbuf *why);
size_t safetensors_len(const struct safetensors *s); /* of tensors */
void safetensors_close(struct safetensors *s);       /* NULL is fine */

/* NULL when there is none of the name. Valid until close. */
const struct safetensor *safetensors_find(const struct safetensors *s, struct slice name);

/* One row as floats, cols of them. The element is one of the first three. */
void safetensor_row(const struct safetensor *t, uint64_t row, float *out);

/* Calls `each` once with each file name that the directory's index lists, until it fails. */
SHOAL_MUST_CHECK enum shoal_err safetensors_each_file(
    const char *dir,
    enum shoal_err (*each)(void *arg, const char *dir, const char *name, struct errbuf *why),
    void *arg, struct errbuf *why);

#endif
