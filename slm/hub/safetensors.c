#include "slm/hub/safetensors.h"

#include "base/array.h"
#include "base/disk.h"
#include "base/mem.h"
#include "slm/hub/given.h"

#include <assert.h>
#include <ggml.h>

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILES_MAX 512
#define HALVES_AT_ONCE 512
#define HEAD_BYTES_MAX (100u << 20) /* the format's own limit */
#define INDEX_BYTES_MAX (64u << 20)

struct mapped {
    const char *data;
    size_t len;
    struct json_doc *head; /* the tensors' names are in it */
};

struct safetensors {
    struct mapped files[FILES_MAX];
    size_t files_len;
    struct safetensor *list; /* by name */
    size_t len;
};

/* --- one file --------------------------------------------------------------------------------- */

static enum shoal_err map_file(const char *path, struct mapped *out, struct errbuf *why)
{
    struct stat st;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return err_errno(why, errno, "%s", path);
    }
    enum shoal_err rc = SHOAL_OK;
    void *data = MAP_FAILED;
    if (fstat(fd, &st) != 0 || st.st_size <= 8) {
        rc = err_set(why, SHOAL_ECORRUPT, "%s is no safetensors file", path);
    } else {
        data = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
        rc = data == MAP_FAILED ? err_errno(why, errno, "%s", path) : SHOAL_OK;
    }
    close(fd);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *out = (struct mapped){ .data = data, .len = (size_t)st.st_size };
    return SHOAL_OK;
}

static enum tensor_element element_of(struct slice word, size_t *bytes)
{
    *bytes = slice_is(word, "F32") ? 4 : 2;
    return slice_is(word, "F32")    ? ELEMENT_F32
           : slice_is(word, "F16")  ? ELEMENT_F16
           : slice_is(word, "BF16") ? ELEMENT_BF16
                                    : ELEMENT_OTHER;
}

/* The tensor that an entry of the head describes; false when it does not lie within the body. */
static bool take_tensor(struct json_value entry, const char *body, size_t body_len,
                        struct safetensor *out)
{
    struct json_value v;
    struct json_value n;
    struct slice element;
    uint64_t shape[2] = { 1, 1 };
    uint64_t place[2] = { 0, 0 };
    size_t element_bytes = 0;
    size_t bytes = 0;
    if (!json_get(entry, "dtype", &v) || !json_string(v, &element) ||
        !json_get(entry, "shape", &v)) {
        return false;
    }
    out->element = element_of(element, &element_bytes);
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &n); out->dims++) {
        if (out->dims == 2) { /* such are kept for their name alone */
            out->element = ELEMENT_OTHER;
        } else if (!json_u64(n, &shape[out->dims])) {
            return false;
        }
    }
    out->rows = out->dims == 2 ? shape[0] : 1;
    out->cols = out->dims == 2 ? shape[1] : shape[0];
    size_t i = 0;
    if (!json_get(entry, "data_offsets", &v) || json_len(v) != 2) {
        return false;
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &n); i++) {
        if (!json_u64(n, &place[i])) {
            return false;
        }
    }
    out->data = body + place[0];
    return place[0] <= place[1] && place[1] <= body_len &&
           (out->element == ELEMENT_OTHER ||
            (size_mul(out->rows, out->cols, &bytes) && size_mul(bytes, element_bytes, &bytes) &&
             bytes == place[1] - place[0]));
}

static enum shoal_err read_tensors(struct safetensors *s, const struct mapped *file,
                                   const char *body, struct errbuf *why)
{
    struct slice name;
    struct json_value entry;
    const size_t more = json_len(json_root(file->head));
    if (more > SAFETENSORS_MAX - s->len) {
        return err_set(why, SHOAL_ETOOBIG, "over %d tensors", SAFETENSORS_MAX);
    }
    TRY(ARRAY_RESERVE(NULL, s->list, s->len, NULL, more));
    for (struct json_iter it = json_iter(json_root(file->head)); json_next(&it, &name, &entry);) {
        struct safetensor *t = &s->list[s->len];
        *t = (struct safetensor){ .name = name };
        if (slice_is(name, "__metadata__")) {
            continue;
        }
        if (!take_tensor(entry, body, (size_t)(file->data + file->len - body), t)) {
            return err_set(why, SHOAL_ECORRUPT, "the entry of %.*s is malformed", (int)name.len,
                           name.data);
        }
        s->len++;
    }
    return SHOAL_OK;
}

static enum shoal_err add_file(struct safetensors *s, const char *path, struct errbuf *why)
{
    if (s->files_len == FILES_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "over %d files", FILES_MAX);
    }
    struct mapped *file = &s->files[s->files_len];
    enum shoal_err rc = map_file(path, file, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    s->files_len++;
    uint64_t head_len = 0;
    memcpy(&head_len, file->data, sizeof(head_len)); /* little-endian, as this machine */
    if (head_len > HEAD_BYTES_MAX || head_len > file->len - sizeof(head_len)) {
        return err_set(why, SHOAL_ECORRUPT, "%s is no safetensors file, or cut off", path);
    }
    const char *head = file->data + sizeof(head_len);
    rc = json_parse(slice_make(head, head_len), &file->head, why);
    rc = rc == SHOAL_OK ? read_tensors(s, file, head + head_len, why) : rc;
    return rc == SHOAL_OK || rc == SHOAL_ENOMEM ? rc : err_prefix(why, SHOAL_ECORRUPT, "%s", path);
}

/* --- a model ---------------------------------------------------------------------------------- */

static int compare_names(const void *a, const void *b)
{
    return slice_compare(((const struct safetensor *)a)->name,
                         ((const struct safetensor *)b)->name);
}

/* The index names for each tensor the file that it is in. */
enum shoal_err safetensors_each_file(const char *dir,
                                     enum shoal_err (*each)(void *arg, const char *dir,
                                                            const char *name, struct errbuf *why),
                                     void *arg, struct errbuf *why)
{
    SCOPED(buf_release) struct buf index = buf_make(INDEX_BYTES_MAX);
    SCOPED(mem_free) char(*seen)[256] = mem_calloc(FILES_MAX, sizeof(*seen));
    SCOPED(json_free) struct json_doc *doc = NULL;
    size_t len = 0;
    struct json_value map;
    struct json_value v;
    struct slice name;
    TRY_ALLOC(seen);
    TRY(given_read(dir, SAFETENSORS_INDEX_NAME, &index, why));
    TRY(json_parse(buf_slice(&index), &doc, why));
    if (!json_get(json_root(doc), "weight_map", &map)) {
        return err_set(why, SHOAL_ECORRUPT, "%s has no weight_map", SAFETENSORS_INDEX_NAME);
    }
    for (struct json_iter it = json_iter(map); json_next(&it, NULL, &v);) {
        size_t i = 0;
        if (!json_string(v, &name) || name.len >= sizeof(*seen) ||
            memchr(name.data, '/', name.len) != NULL || len == FILES_MAX) {
            return err_set(why, SHOAL_ECORRUPT, "%s names no proper files", SAFETENSORS_INDEX_NAME);
        }
        while (i < len && !slice_is(name, seen[i])) {
            i++;
        }
        if (i == len) {
            memcpy(seen[len], name.data, name.len);
            TRY(each(arg, dir, seen[len++], why));
        }
    }
    return SHOAL_OK;
}

static enum shoal_err add_named(void *s, const char *dir, const char *name, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    const enum shoal_err rc = disk_join(path, sizeof(path), dir, name);
    return rc == SHOAL_OK ? add_file(s, path, why) : rc;
}

/* One file, or those of the index when there is no such one. */
static enum shoal_err add_files(struct safetensors *s, const char *dir, struct errbuf *why)
{
    const enum shoal_err rc = add_named(s, dir, SAFETENSORS_NAME, why);
    return rc == SHOAL_ENOTFOUND ? safetensors_each_file(dir, add_named, s, why) : rc;
}

static enum shoal_err open_with(enum shoal_err (*add)(struct safetensors *s, const char *path,
                                                      struct errbuf *why),
                                const char *path, struct safetensors **out, struct errbuf *why)
{
    *out = NULL;
    struct safetensors *s = mem_calloc(1, sizeof(*s));
    if (s == NULL) {
        return SHOAL_ENOMEM;
    }
    const enum shoal_err rc = add(s, path, why);
    if (rc != SHOAL_OK) {
        safetensors_close(s);
        return rc;
    }
    qsort(s->list, s->len, sizeof(*s->list), compare_names);
    *out = s;
    return SHOAL_OK;
}

enum shoal_err safetensors_open(const char *dir, struct safetensors **out, struct errbuf *why)
{
    return open_with(add_files, dir, out, why);
}

enum shoal_err safetensors_open_file(const char *path, struct safetensors **out, struct errbuf *why)
{
    return open_with(add_file, path, out, why);
}

size_t safetensors_len(const struct safetensors *s)
{
    return s->len;
}

void safetensors_close(struct safetensors *s)
{
    if (s == NULL) {
        return;
    }
    for (size_t i = 0; i < s->files_len; i++) {
        json_free(s->files[i].head);
        (void)munmap((void *)(uintptr_t)s->files[i].data, s->files[i].len);
    }
    mem_free(s->list);
    mem_free(s);
}

const struct safetensor *safetensors_find(const struct safetensors *s, struct slice name)
{
    const struct safetensor wanted = { .name = name };
    return s->len == 0 ? NULL : bsearch(&wanted, s->list, s->len, sizeof(*s->list), compare_names);
}

/* The format promises no alignment. */
void safetensor_row(const struct safetensor *t, uint64_t row, float *out)
{
    assert(row < t->rows && t->element != ELEMENT_OTHER);
    const char *from = (const char *)t->data + row * t->cols * (t->element == ELEMENT_F32 ? 4 : 2);
    if (t->element == ELEMENT_F32) {
        memcpy(out, from, t->cols * sizeof(*out));
        return;
    }
    for (uint64_t at = 0; at < t->cols; at += HALVES_AT_ONCE) {
        union {
            ggml_fp16_t f16[HALVES_AT_ONCE];
            ggml_bf16_t bf16[HALVES_AT_ONCE];
        } halves;
        const size_t len = t->cols - at < HALVES_AT_ONCE ? (size_t)(t->cols - at) : HALVES_AT_ONCE;
        memcpy(&halves, from + 2 * at, 2 * len);
        if (t->element == ELEMENT_F16) {
            ggml_fp16_to_fp32_row(halves.f16, out + at, (int64_t)len);
        } else {
            ggml_bf16_to_fp32_row(halves.bf16, out + at, (int64_t)len);
        }
    }
}
