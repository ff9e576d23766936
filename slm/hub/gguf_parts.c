#include "slm/hub/gguf_parts.h"

#include "base/mem.h"
#include "slm/gguf_head.h"
#include "slm/model.h"

#include <errno.h>
#include <fnmatch.h>
#include <ggml.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DIGITS "[0-9][0-9][0-9][0-9][0-9]"
#define COPY_BYTES (1u << 20)

/* --- names ------------------------------------------------------------------------------------ */

unsigned gguf_parts_count(const char *path)
{
    if (fnmatch("*-" DIGITS "-of-" DIGITS ".gguf", path, 0) != 0) {
        return 0;
    }
    const unsigned long count = strtoul(path + strlen(path) - strlen("00003.gguf"), NULL, 10);
    return count <= GGUF_PARTS_MAX ? (unsigned)count : 0;
}

unsigned gguf_parts_len(const char *path)
{
    const unsigned count = gguf_parts_count(path);
    return count == 0 ? 1 : count;
}

void gguf_parts_path(const char *path, unsigned part, char out[DISK_PATH_MAX])
{
    const unsigned count = gguf_parts_count(path);
    if (count == 0) {
        (void)snprintf(out, DISK_PATH_MAX, "%s", path);
    } else {
        (void)snprintf(out, DISK_PATH_MAX, "%.*s-%05u-of-%05u.gguf",
                       (int)(strlen(path) - GGUF_PART_SUFFIX_LEN), path, part + 1, count);
    }
}

/* --- heads ------------------------------------------------------------------------------------ */

struct gguf_part {
    char path[DISK_PATH_MAX];
    struct gguf_context *head;
    struct ggml_context *tensors; /* without their data */
};

static unsigned split_number(const struct gguf_context *head, const char *key, unsigned fallback)
{
    const int64_t id = gguf_head__key(head, key, GGUF_TYPE_UINT16);
    return id < 0 ? fallback : gguf_get_val_u16(head, id);
}

/* The caller closes the part, after a failure too. */
static enum shoal_err part_open(const char *any, unsigned number, struct gguf_part *out,
                                struct errbuf *why)
{
    uint64_t bytes = 0;
    *out = (struct gguf_part){ .head = NULL };
    gguf_parts_path(any, number, out->path);
    const char *slash = strrchr(out->path, '/');
    const char *name = slash == NULL ? out->path : slash + 1;
    TRY(disk_real()->size(NULL, out->path, &bytes, why));
    out->head = gguf_init_from_file(
        out->path, (struct gguf_init_params){ .no_alloc = true, .ctx = &out->tensors });
    if (out->head == NULL) {
        return err_set(why, SHOAL_EINVAL, "%s is no GGUF file that llama.cpp can read", name);
    }
    const unsigned count = split_number(out->head, "split.count", 1);
    if (split_number(out->head, "split.no", 0) != number ||
        (count == 0 ? 1 : count) != gguf_parts_len(any)) {
        return err_set(why, SHOAL_EINVAL, "%s is not the part that its name says", name);
    }
    for (int64_t i = 0; i < gguf_get_n_tensors(out->head); i++) {
        const uint64_t end = gguf_get_data_offset(out->head) +
                             gguf_get_tensor_offset(out->head, i) +
                             gguf_get_tensor_size(out->head, i);
        if (end > bytes) {
            return err_set(why, SHOAL_EINVAL, "%s is no whole GGUF file: its end is missing", name);
        }
    }
    return SHOAL_OK;
}

static void part_close(struct gguf_part *part)
{
    if (part->head != NULL) {
        gguf_free(part->head);
        ggml_free(part->tensors);
    }
}

static enum shoal_err add_head(const struct gguf_part *part, unsigned number,
                               struct gguf_context *whole, struct errbuf *why)
{
    static const char *const dropped[] = { "split.no", "split.count", "split.tensors.count",
                                           GGUF_KEY_GENERAL_ALIGNMENT };
    if (number == 0) {
        gguf_set_kv(whole, part->head);
        for (size_t i = 0; i < sizeof(dropped) / sizeof(dropped[0]); i++) {
            (void)gguf_remove_key(whole, dropped[i]);
        }
    }
    for (struct ggml_tensor *t = ggml_get_first_tensor(part->tensors); t != NULL;
         t = ggml_get_next_tensor(part->tensors, t)) {
        if (gguf_find_tensor(whole, t->name) >= 0) {
            return err_set(why, SHOAL_EINVAL, "two parts have the tensor %s", t->name);
        }
        gguf_add_tensor(whole, t);
    }
    return SHOAL_OK;
}

enum shoal_err gguf_parts_head(const char *path, struct gguf_context **out, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    model__set_up(); /* What libllama says goes to the log. */
    *out = gguf_init_empty();
    for (unsigned i = 0; rc == SHOAL_OK && i < gguf_parts_len(path); i++) {
        struct gguf_part part;
        rc = part_open(path, i, &part, why);
        rc = rc == SHOAL_OK ? add_head(&part, i, *out, why) : rc;
        part_close(&part);
    }
    if (rc != SHOAL_OK) {
        gguf_free(*out);
        *out = NULL;
    }
    return rc;
}

/* --- joining ---------------------------------------------------------------------------------- */

/* Copies one tensor, and fills up to the alignment with zeros. */
static bool copy_tensor(FILE *from, size_t len, char *room, FILE *to)
{
    const size_t padding = GGML_PAD(len, (size_t)GGUF_DEFAULT_ALIGNMENT) - len;
    while (len > 0) {
        const size_t n = len < COPY_BYTES ? len : COPY_BYTES;
        if (fread(room, 1, n, from) != n || fwrite(room, 1, n, to) != n) {
            return false;
        }
        len -= n;
    }
    memset(room, 0, padding);
    return fwrite(room, 1, padding, to) == padding;
}

static enum shoal_err copy_tensors(const struct gguf_part *part, FILE *to, struct errbuf *why)
{
    FILE *from = fopen(part->path, "rbe");
    if (from == NULL) {
        return err_errno(why, errno, "%s", part->path);
    }
    char *room = mem_alloc(COPY_BYTES);
    enum shoal_err rc = room == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    for (int64_t i = 0; rc == SHOAL_OK && i < gguf_get_n_tensors(part->head); i++) {
        const size_t at = gguf_get_data_offset(part->head) + gguf_get_tensor_offset(part->head, i);
        errno = EIO; /* A file that has become shorter sets none. */
        if (fseeko(from, (off_t)at, SEEK_SET) != 0 ||
            !copy_tensor(from, gguf_get_tensor_size(part->head, i), room, to)) {
            rc = err_errno(why, errno, "copying %s", part->path);
        }
    }
    mem_free(room);
    (void)fclose(from);
    return rc;
}

enum shoal_err gguf_parts_join(const char *path, const char *to, bool consumes, struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    struct gguf_context *whole = NULL;
    enum shoal_err rc = gguf_parts_head(path, &whole, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    FILE *file = fopen(to, "wbe");
    if (file == NULL || !gguf_write_to_file_ptr(whole, file, true)) {
        rc = err_errno(why, errno, "%s", to);
    }
    gguf_free(whole);
    for (unsigned i = 0; rc == SHOAL_OK && i < gguf_parts_len(path); i++) {
        struct gguf_part part;
        rc = part_open(path, i, &part, why);
        rc = rc == SHOAL_OK ? copy_tensors(&part, file, why) : rc;
        rc = rc == SHOAL_OK && consumes ? disk->remove_file(disk->arg, part.path, why) : rc;
        part_close(&part);
    }
    if (file != NULL && fclose(file) != 0 && rc == SHOAL_OK) {
        rc = err_errno(why, errno, "%s", to);
    }
    return rc;
}
