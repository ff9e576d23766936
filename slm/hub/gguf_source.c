#include "slm/hub/gguf_source.h"

#include "base/json/json_members.h"
#include "base/json/json_read.h"
#include "slm/hub/gguf_parts.h"
#include "slm/hub/trial.h"
#include "slm/model.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

#define LISTING_BYTES_MAX (16u << 20)
/* A head is mostly its vocabulary, which has up to some 15 MB. Each request asks for as much again
 * as has come. */
#define HEAD_BYTES_FIRST (64u << 10)
#define HEAD_BYTES_MAX (256u << 20)

/* --- choosing --------------------------------------------------------------------------------- */

/* "q4_0" is not found in "q4_0_4_4", nor "f16" in "bf16". The empty size is found in every name. */
static bool has_size(const char *file, const char *size)
{
    const size_t len = strlen(size);
    for (const char *at = file; len > 0 && (at = strcasestr(at, size)) != NULL; at++) {
        if ((at == file || isalnum((unsigned char)at[-1]) == 0) &&
            isalnum((unsigned char)at[len]) == 0 && at[len] != '_') {
            return true;
        }
    }
    return len == 0;
}

static bool is_listed(struct json_value files, const char *file)
{
    struct json_value v;
    for (struct json_iter it = json_iter(files); json_next(&it, NULL, &v);) {
        if (json_has_string(v, "rfilename", file)) {
            return true;
        }
    }
    return false;
}

/* What reads pictures for a model, and the statistics of its quantization, are GGUF files too. */
static bool is_whole_model(struct json_value files, const char *file)
{
    if (!reference_is_gguf(file) || strcasestr(file, "mmproj") != NULL ||
        strcasestr(file, "imatrix.gguf") != NULL || strcasestr(file, "imatrix_") == file) {
        return false;
    }
    for (unsigned i = 0; i < gguf_parts_count(file); i++) {
        char part[DISK_PATH_MAX];
        gguf_parts_path(file, i, part);
        if (!is_listed(files, part)) {
            return false;
        }
    }
    return true;
}

static bool find_size(struct json_value files, const char *size, char file[REFERENCE_PATH_MAX])
{
    struct json_value v;
    for (struct json_iter it = json_iter(files); json_next(&it, NULL, &v);) {
        if (json_copy_string(v, "rfilename", file, REFERENCE_PATH_MAX) && has_size(file, size) &&
            is_whole_model(files, file)) {
            return true;
        }
    }
    file[0] = '\0';
    return false;
}

enum shoal_err gguf_source_choose(struct fetch *f, enum model_kind kind,
                                  char file[REFERENCE_PATH_MAX], struct errbuf *why)
{
    /* Language models begin at the fourth. libllama is fastest with q4_0. */
    static const char *const sizes[] = { "q8_0",   "f16",     "bf16",   "q4_0",   "q4_k_m",
                                         "q4_k_s", "q4_k_xl", "q4_k",   "q4_1",   "iq4_nl",
                                         "iq4_xs", "mxfp4",   "q5_k_m", "q5_k_s", "q5_0",
                                         "q6_k",   "q8_0",    "bf16",   "f16",    "" };
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value files;
    file[0] = '\0';
    SCOPED(buf_release) struct buf text = buf_make(LISTING_BYTES_MAX);
    TRY(fetch_listing(f, &text, why));
    TRY(json_parse(buf_slice(&text), &doc, why));
    if (json_given(json_root(doc), "siblings", &files)) {
        size_t i = kind == MODEL_GENERATOR ? 3 : 0;
        while (i < sizeof(sizes) / sizeof(sizes[0]) && !find_size(files, sizes[i], file)) {
            i++;
        }
    }
    return SHOAL_OK;
}

/* --- heads ------------------------------------------------------------------------------------ */

struct remote_head {
    struct fetch *fetch;
    const char *file;
    uint64_t size;    /* of the whole file */
    struct buf bytes; /* its beginning */
    enum shoal_err rc;
    struct errbuf *why;
};

static size_t read_remote(void *arg, void *out, uint64_t offset, size_t len)
{
    struct remote_head *h = arg;
    const uint64_t end = h->size < HEAD_BYTES_MAX ? h->size : HEAD_BYTES_MAX;
    if (offset > end || len > end - offset) {
        return 0;
    }
    while (h->rc == SHOAL_OK && h->bytes.len < offset + len) {
        const uint64_t more = h->bytes.len < HEAD_BYTES_FIRST ? HEAD_BYTES_FIRST : h->bytes.len;
        const uint64_t left = end - h->bytes.len;
        h->rc = fetch_range(h->fetch, h->file, h->bytes.len, more < left ? more : left, &h->bytes,
                            h->why);
    }
    if (h->rc != SHOAL_OK || len == 0) {
        return 0;
    }
    memcpy(out, h->bytes.data + offset, len);
    return len;
}

/* The file gets the head and the size of the hub's. Its tensors are a hole, which takes no room. */
static enum shoal_err write_head(struct fetch *f, const char *file, const char *path,
                                 struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    struct fetch_size size;
    enum shoal_err rc = fetch_ask_size(f, file, NULL, &size, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct remote_head h = { .fetch = f, .file = file, .size = size.whole, .why = why };
    buf_init(&h.bytes, HEAD_BYTES_MAX);
    struct gguf_context *head = gguf_init_from_callback(
        read_remote, &h, 0, size.whole, (struct gguf_init_params){ .no_alloc = true });
    if (head == NULL) {
        rc = h.rc != SHOAL_OK
                 ? h.rc
                 : err_set(why, SHOAL_EINVAL, "%s is no GGUF file that llama.cpp can read", file);
    } else {
        gguf_free(head);
        rc = disk->write_whole(disk->arg, path, h.bytes.data, h.bytes.len, why);
    }
    buf_release(&h.bytes);
    return rc == SHOAL_OK && truncate(path, (off_t)size.whole) != 0
               ? err_errno(why, errno, "%s", path)
               : rc;
}

enum shoal_err gguf_source_check(struct fetch *f, const char *file, const char *dir,
                                 enum model_kind *kind, struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    const char *slash = strrchr(file, '/');
    char heads[DISK_PATH_MAX];
    char any[DISK_PATH_MAX];
    model__set_up();
    if (disk_join(heads, sizeof(heads), dir, ".heads") != SHOAL_OK ||
        disk_join(any, sizeof(any), heads, slash == NULL ? file : slash + 1) != SHOAL_OK) {
        return err_set(why, SHOAL_ETOOBIG, "the store's path is too long");
    }
    enum shoal_err rc = disk->make_dir(disk->arg, heads, why);
    for (unsigned i = 0; rc == SHOAL_OK && i < gguf_parts_len(file); i++) {
        char part[DISK_PATH_MAX];
        char path[DISK_PATH_MAX];
        gguf_parts_path(file, i, part);
        gguf_parts_path(any, i, path);
        rc = write_head(f, part, path, why);
    }
    rc = rc == SHOAL_OK ? trial_of_head(any, kind, why) : rc;
    (void)disk->remove_tree(disk->arg, heads, NULL);
    return rc;
}

/* --- the download ----------------------------------------------------------------------------- */

enum shoal_err gguf_source_fetch(struct fetch *f, const char *file, const char *dir,
                                 struct errbuf *why)
{
    const unsigned len = gguf_parts_len(file);
    char part[DISK_PATH_MAX];
    uint64_t missing = 0;
    uint64_t largest = 0;
    for (unsigned i = 0; len > 1 && i < len; i++) {
        struct fetch_size size;
        gguf_parts_path(file, i, part);
        TRY(fetch_ask_size(f, part, dir, &size, why));
        missing += size.missing;
        largest = size.whole > largest ? size.whole : largest;
    }
    TRY(fetch_check_room(dir, missing + largest, why));
    for (unsigned i = 0; i < len; i++) {
        gguf_parts_path(file, i, part);
        TRY(fetch_file(f, part, dir, why));
    }
    return SHOAL_OK;
}
