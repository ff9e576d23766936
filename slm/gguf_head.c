#include "slm/gguf_head.h"

#include "base/buf.h"
#include "base/bytes.h"
#include "slm/model.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

/* A file begins with its magic, its version, and the numbers of its tensors and of its keys. */
#define KEYS_LEN_AT 16
#define TOKENS_KEY "tokenizer.ggml.tokens"

/* ggml reads `kept` and then `rest` as one file. */
struct head_reader {
    struct buf kept;
    struct slice rest; /* what has not been looked at */
    bool is_broken;    /* Once it is set, everything that is taken is empty or 0. */
};

static struct slice take(struct head_reader *r, uint64_t len)
{
    r->is_broken = r->is_broken || len > r->rest.len;
    const struct slice taken = { r->rest.data, r->is_broken ? 0 : len };
    r->rest.data += taken.len;
    r->rest.len -= taken.len;
    return taken;
}

static uint64_t take_number(struct head_reader *r, size_t bytes)
{
    const struct slice taken = take(r, bytes);
    if (r->is_broken) {
        return 0;
    }
    return bytes == sizeof(uint32_t) ? bytes_get_le32(taken.data) : bytes_get_le64(taken.data);
}

static void skip_values(struct head_reader *r, uint64_t type, uint64_t len)
{
    static const uint8_t sizes[GGUF_TYPE_COUNT] = {
        [GGUF_TYPE_UINT8] = 1,  [GGUF_TYPE_INT8] = 1,    [GGUF_TYPE_BOOL] = 1,
        [GGUF_TYPE_UINT16] = 2, [GGUF_TYPE_INT16] = 2,   [GGUF_TYPE_UINT32] = 4,
        [GGUF_TYPE_INT32] = 4,  [GGUF_TYPE_FLOAT32] = 4, [GGUF_TYPE_UINT64] = 8,
        [GGUF_TYPE_INT64] = 8,  [GGUF_TYPE_FLOAT64] = 8,
    };
    if (type == GGUF_TYPE_STRING) {
        for (uint64_t i = 0; i < len && !r->is_broken; i++) {
            (void)take(r, take_number(r, sizeof(uint64_t)));
        }
    } else if (type < GGUF_TYPE_COUNT && sizes[type] > 0 && len <= r->rest.len) {
        (void)take(r, len * sizes[type]);
    } else {
        r->is_broken = true;
    }
}

/* Goes through all keys, and keeps those with a single value. Returns whether it could. */
static bool keep_single_values(struct head_reader *r, uint64_t *vocabulary_len)
{
    (void)buf_append_slice(&r->kept, take(r, KEYS_LEN_AT + sizeof(uint64_t)));
    if (r->is_broken || r->kept.failed != SHOAL_OK || memcmp(r->kept.data, GGUF_MAGIC, 4) != 0) {
        return false;
    }
    uint64_t kept_len = 0;
    for (uint64_t n = bytes_get_le64(r->kept.data + KEYS_LEN_AT); n > 0 && !r->is_broken; n--) {
        const char *begin = r->rest.data;
        const struct slice key = take(r, take_number(r, sizeof(uint64_t)));
        const uint64_t type = take_number(r, sizeof(uint32_t));
        if (type != GGUF_TYPE_ARRAY) {
            skip_values(r, type, 1);
            (void)buf_append(&r->kept, begin, (size_t)(r->rest.data - begin));
            kept_len++;
            continue;
        }
        const uint64_t element_type = take_number(r, sizeof(uint32_t));
        const uint64_t len = take_number(r, sizeof(uint64_t));
        skip_values(r, element_type, len);
        if (vocabulary_len != NULL && slice_is(key, TOKENS_KEY)) {
            *vocabulary_len = len;
        }
    }
    bytes_put_le64(r->kept.data + KEYS_LEN_AT, kept_len);
    return !r->is_broken && r->kept.failed == SHOAL_OK;
}

static size_t read_at(void *arg, void *out, uint64_t offset, size_t len)
{
    const struct head_reader *r = arg;
    const struct slice parts[] = { buf_slice(&r->kept), r->rest };
    size_t done = 0;
    for (size_t i = 0; i < 2; i++) {
        const size_t skipped = offset < parts[i].len ? offset : parts[i].len;
        const size_t n = len - done < parts[i].len - skipped ? len - done : parts[i].len - skipped;
        memcpy((char *)out + done, parts[i].data + skipped, n);
        offset -= skipped;
        done += n;
    }
    return done;
}

static struct gguf_context *read_all(const char *path, uint64_t *vocabulary_len)
{
    struct gguf_context *head = gguf_init_from_file(path,
                                                    (struct gguf_init_params){ .no_alloc = true });
    const int64_t id = head == NULL ? -1 : gguf_find_key(head, TOKENS_KEY);
    if (vocabulary_len != NULL && id >= 0 && gguf_get_kv_type(head, id) == GGUF_TYPE_ARRAY) {
        *vocabulary_len = gguf_get_arr_n(head, id);
    }
    return head;
}

struct gguf_context *gguf_head__read(const char *path, uint64_t *vocabulary_len)
{
    struct stat st;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return NULL;
    }
    const size_t bytes = fstat(fd, &st) == 0 ? (size_t)st.st_size : 0;
    void *map = mmap(NULL, bytes, PROT_READ, MAP_PRIVATE, fd, 0);
    (void)close(fd);
    model__set_up();
    if (map == MAP_FAILED) { /* Some file systems map nothing, and libllama can do without. */
        return read_all(path, vocabulary_len);
    }
    struct head_reader r = { .rest = slice_make(map, bytes) };
    struct gguf_context *head = NULL;
    buf_init(&r.kept, bytes);
    if (keep_single_values(&r, vocabulary_len)) {
        head = gguf_init_from_callback(read_at, &r, 0, bytes,
                                       (struct gguf_init_params){ .no_alloc = true });
    }
    buf_release(&r.kept);
    (void)munmap(map, bytes);
    return head;
}
