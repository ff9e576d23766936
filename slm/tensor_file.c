#include "slm/tensor_file.h"

#include <assert.h>
#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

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

const char *tensor_file__string(const struct tensor_file *f, const char *key)
{
    const int64_t id = gguf_find_key(f->head, key);
    return id >= 0 && gguf_get_kv_type(f->head, id) == GGUF_TYPE_STRING
               ? gguf_get_val_str(f->head, id)
               : "";
}

const char *tensor_file__own_key(const struct tensor_file *f, const char *name,
                                 char out[TENSOR_FILE_KEY_MAX])
{
    (void)snprintf(out, TENSOR_FILE_KEY_MAX, "%.64s.%s",
                   tensor_file__string(f, "general.architecture"), name);
    return out;
}

uint32_t tensor_file__number(const struct tensor_file *f, const char *name)
{
    char key[TENSOR_FILE_KEY_MAX];
    const int64_t id = gguf_find_key(f->head, tensor_file__own_key(f, name, key));
    return id >= 0 && gguf_get_kv_type(f->head, id) == GGUF_TYPE_UINT32
               ? gguf_get_val_u32(f->head, id)
               : 0;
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
