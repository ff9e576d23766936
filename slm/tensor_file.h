/* Tensor file: a GGUF file that is mapped, so that its keys and the rows of its tensors can be read
 * without libllama; and the writing of such a file. Private to the room.
 *
 * Threads: any; it is immutable after tensor_file__open. */
#ifndef SHOAL_SLM_TENSOR_FILE_H
#define SHOAL_SLM_TENSOR_FILE_H

#include "base/err.h"
#include "slm/gguf_head.h"

#include <stdbool.h>
#include <stdio.h>

struct tensor_file {
    struct gguf_context *head;
    char *map;
    size_t map_bytes;
};

/* It is borrowed from the file. */
struct file_tensor {
    const char *name;
    enum ggml_type type;
    const int64_t *shape; /* GGML_MAX_DIMS numbers, of which the first is `cols` */
    size_t cols;
    size_t rows; /* of all further dimensions together */
    const char *data;
    size_t bytes;
};

/* Maps the file, checks that it has all bytes of its tensors, and leaves the stream at its
 * beginning. The stream may then be closed. The caller closes *out after a failure, too.
 * SHOAL_EINVAL it is no whole GGUF file; the errors of err_errno(). */
SHOAL_MUST_CHECK enum shoal_err tensor_file__open(FILE *stream, struct tensor_file *out,
                                                  struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err tensor_file__open_path(const char *path, struct tensor_file *out,
                                                       struct errbuf *why);
/* A zeroed file is fine. */
void tensor_file__close(struct tensor_file *f);

size_t tensor_file__len(const struct tensor_file *f);
struct file_tensor tensor_file__at(const struct tensor_file *f, size_t i);
/* Returns false if the file has no tensor of this name. */
bool tensor_file__find(const struct tensor_file *f, const char *name, struct file_tensor *out);

/* Returns the number under "ARCHITECTURE.name", or 0 if there is none. */
uint32_t tensor_file__number(const struct tensor_file *f, const char *name);

/* Returns whether file_tensor__row can read the tensor. */
bool file_tensor__has_floats(const struct file_tensor *t);
/* Writes a row as t->cols floats. */
void file_tensor__row(const struct file_tensor *t, size_t row, float *out);

struct planned_tensor {
    char name[GGML_MAX_NAME]; /* empty: the tensor is left out */
    struct file_tensor from;  /* If it has no data, `change` fills the rows. */
    enum ggml_type type;
    const float *importance; /* of each column, for the quantizer; may be NULL */
    /* Changes a row before it is quantized. It may be NULL. */
    void (*change)(void *arg, size_t row, float *values);
    void *arg;
};

/* The plan of a new file. It is written a few rows at a time. */
struct tensor_plan {
    struct gguf_context *head; /* has the keys, and gets the list of the tensors */
    const struct planned_tensor *tensors;
    size_t len;
    const char *step; /* If this and `progress` are set, each tensor is reported. */
    void (*progress)(void *arg, const char *step, size_t done, size_t total);
    void *arg;
};

/* SHOAL_ENOMEM, SHOAL_EIO and the errors of err_errno(). */
SHOAL_MUST_CHECK enum shoal_err tensor_plan__write(const struct tensor_plan *p, const char *path,
                                                   struct errbuf *why);

#endif
