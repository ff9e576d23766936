#include "slm/tensor_file.h"

#include "base/mem.h"

#include <assert.h>
#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

#define ROWS_AT_ONCE 64

static bool has_all_bytes(const struct gguf_context *head, size_t file_bytes)
{
    for (int64_t i = 0; i < gguf_get_n_tensors(head); i++) {
        const size_t offset = gguf_get_data_offset(head) + gguf_get_tensor_offset(head, i);
        if (offset % sizeof(float) != 0 || offset > file_bytes ||
            gguf_get_tensor_size(head, i) > file_bytes - offset) {
            return false;
        }
    }
    return true;
}

enum shoal_err tensor_file__open(FILE *stream, struct tensor_file *out, struct errbuf *why)
{
    struct stat st;
    *out = (struct tensor_file){ .head = NULL };
    if (fstat(fileno(stream), &st) != 0) {
        return err_errno(why, errno, "reading the file");
    }
    out->head = gguf_init_from_file_ptr(stream, (struct gguf_init_params){ .no_alloc = true });
    if (fseek(stream, 0, SEEK_SET) != 0) {
        return err_errno(why, errno, "reading the file");
    }
    if (out->head == NULL || !has_all_bytes(out->head, (size_t)st.st_size)) {
        return err_set(why, SHOAL_EINVAL, "no whole GGUF file");
    }
    void *map = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_SHARED, fileno(stream), 0);
    if (map == MAP_FAILED) {
        return err_errno(why, errno, "mapping the file");
    }
    out->map = map;
    out->map_bytes = (size_t)st.st_size;
    return SHOAL_OK;
}

enum shoal_err tensor_file__open_path(const char *path, struct tensor_file *out, struct errbuf *why)
{
    *out = (struct tensor_file){ .head = NULL };
    FILE *stream = fopen(path, "rbe");
    if (stream == NULL) {
        return err_errno(why, errno, "%s", path);
    }
    const enum shoal_err rc = tensor_file__open(stream, out, why);
    (void)fclose(stream);
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "%s", path);
}

void tensor_file__close(struct tensor_file *f)
{
    if (f->map != NULL) {
        (void)munmap(f->map, f->map_bytes);
    }
    gguf_free(f->head);
    *f = (struct tensor_file){ .head = NULL };
}

size_t tensor_file__len(const struct tensor_file *f)
{
    return (size_t)gguf_get_n_tensors(f->head);
}

struct file_tensor tensor_file__at(const struct tensor_file *f, size_t i)
{
    const int64_t id = (int64_t)i;
    const int64_t *shape = gguf_get_tensor_ne(f->head, id);
    return (struct file_tensor){
        .name = gguf_get_tensor_name(f->head, id),
        .type = gguf_get_tensor_type(f->head, id),
        .shape = shape,
        .cols = (size_t)shape[0],
        .rows = (size_t)(shape[1] * shape[2] * shape[3]),
        .data = f->map + gguf_get_data_offset(f->head) + gguf_get_tensor_offset(f->head, id),
        .bytes = gguf_get_tensor_size(f->head, id),
    };
}

bool tensor_file__find(const struct tensor_file *f, const char *name, struct file_tensor *out)
{
    const int64_t id = gguf_find_tensor(f->head, name);
    if (id >= 0) {
        *out = tensor_file__at(f, (size_t)id);
    }
    return id >= 0;
}

uint32_t tensor_file__number(const struct tensor_file *f, const char *name)
{
    const int64_t id = gguf_head__own_key(f->head, name, GGUF_TYPE_UINT32);
    return id < 0 ? 0 : gguf_get_val_u32(f->head, id);
}

bool file_tensor__has_floats(const struct file_tensor *t)
{
    return t->type == GGML_TYPE_F32 || ggml_get_type_traits(t->type)->to_float != NULL;
}

void file_tensor__row(const struct file_tensor *t, size_t row, float *out)
{
    assert(row < t->rows && file_tensor__has_floats(t));
    const char *from = t->data + row * ggml_row_size(t->type, (int64_t)t->cols);
    if (t->type == GGML_TYPE_F32) {
        memcpy(out, from, t->cols * sizeof(*out));
    } else {
        ggml_get_type_traits(t->type)->to_float(from, out, (int64_t)t->cols);
    }
}

/* --- writing ---------------------------------------------------------------------------------- */

/* ggml wants each as a tensor of its own, of which only the shape counts. */
static enum shoal_err list_tensors(const struct tensor_plan *p)
{
    struct ggml_context *shapes = ggml_init((struct ggml_init_params){
        .mem_size = (p->len + 1) * ggml_tensor_overhead(), .no_alloc = true });
    if (shapes == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < p->len; i++) {
        const struct planned_tensor *t = &p->tensors[i];
        if (t->name[0] != '\0') {
            struct ggml_tensor *shape = ggml_new_tensor(shapes, t->type, GGML_MAX_DIMS,
                                                        t->from.shape);
            gguf_add_tensor(p->head, ggml_set_name(shape, t->name));
        }
    }
    ggml_free(shapes);
    return SHOAL_OK;
}

static enum shoal_err write_bytes(const void *data, size_t len, FILE *file, struct errbuf *why)
{
    return fwrite(data, 1, len, file) == len ? SHOAL_OK
                                             : err_errno(why, errno, "writing the model");
}

static enum shoal_err write_rows(const struct planned_tensor *t, FILE *file, struct errbuf *why)
{
    const size_t cols = t->from.cols;
    SCOPED(mem_free) float *rows = mem_array(cols, ROWS_AT_ONCE * sizeof(*rows));
    SCOPED(mem_free) char *packed = mem_array(ggml_row_size(t->type, (int64_t)cols), ROWS_AT_ONCE);
    TRY_ALLOC(rows);
    TRY_ALLOC(packed);
    for (size_t at = 0; at < t->from.rows; at += ROWS_AT_ONCE) {
        const size_t len = t->from.rows - at < ROWS_AT_ONCE ? t->from.rows - at : ROWS_AT_ONCE;
        for (size_t i = 0; i < len; i++) {
            if (t->from.data != NULL) {
                file_tensor__row(&t->from, at + i, rows + i * cols);
            }
            if (t->change != NULL) {
                t->change(t->arg, at + i, rows + i * cols);
            }
        }
        const size_t bytes = ggml_quantize_chunk(t->type, rows, packed, 0, (int64_t)len,
                                                 (int64_t)cols, t->importance);
        TRY(write_bytes(packed, bytes, file, why));
    }
    return SHOAL_OK;
}

/* Each tensor begins at a multiple of the alignment. */
static enum shoal_err write_tensor(const struct planned_tensor *t, FILE *file, struct errbuf *why)
{
    static const char zeros[GGUF_DEFAULT_ALIGNMENT];
    const size_t bytes = t->from.rows * ggml_row_size(t->type, (int64_t)t->from.cols);
    TRY(t->type == t->from.type && t->change == NULL ? write_bytes(t->from.data, bytes, file, why)
                                                     : write_rows(t, file, why));
    return write_bytes(zeros, GGML_PAD(bytes, sizeof(zeros)) - bytes, file, why);
}

enum shoal_err tensor_plan__write(const struct tensor_plan *p, const char *path, struct errbuf *why)
{
    enum shoal_err rc = list_tensors(p);
    if (rc != SHOAL_OK) {
        return rc;
    }
    FILE *file = fopen(path, "wbe");
    if (file == NULL) {
        return err_errno(why, errno, "%s", path);
    }
    if (!gguf_write_to_file_ptr(p->head, file, true)) {
        rc = err_set(why, SHOAL_EIO, "%s cannot be written", path);
    }
    for (size_t i = 0; rc == SHOAL_OK && i < p->len; i++) {
        if (p->step != NULL && p->progress != NULL) {
            p->progress(p->arg, p->step, i, p->len);
        }
        rc = p->tensors[i].name[0] == '\0' ? SHOAL_OK : write_tensor(&p->tensors[i], file, why);
    }
    if (fclose(file) != 0 && rc == SHOAL_OK) {
        rc = err_errno(why, errno, "%s", path);
    }
    return rc;
}
