#include "shard/store/store_rescue.h"

#include "base/array.h"
#include "base/disk.h"
#include "base/mem.h"
#include "shard/store/store_check.h"
#include "shard/store/store_disk.h"
#include "shard/store/store_page.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define KEPT_MAX 1000

#define SAMPLED_PAGES 256

struct store_rescue {
    struct store_disk disk;
    uint64_t bytes;    /* of the file */
    size_t page_bytes; /* of the host that made the file */
    uint8_t *page;
    uint16_t *starts;
    uint8_t *value; /* a long one */
    size_t value_cap;
};

/* A file may come from a host with other pages, and its head may be what is damaged. A page begins
 * with its number, so the right size is the one at which the most pages do. */
static size_t find_page_bytes(const struct store_rescue *r)
{
    size_t best = 4096;
    size_t best_len = 0;
    for (size_t bytes = 4096; bytes <= PAGE_BYTES_MAX; bytes *= 2) {
        size_t len = 0;
        for (uint64_t number = 1; number <= SAMPLED_PAGES; number++) {
            uint8_t head[PAGE_HEAD];
            len += pread(r->disk.fd, head, sizeof(head), (off_t)(number * bytes)) == PAGE_HEAD &&
                   page_number(head) == number;
        }
        if (len > best_len) {
            best = bytes;
            best_len = len;
        }
    }
    return best;
}

enum shoal_err store_rescue_open(const char *path, struct store_rescue **out, struct errbuf *why)
{
    struct stat st;
    *out = NULL;
    struct store_rescue *r = mem_calloc(1, sizeof(*r));
    if (r == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for the rescue of %s", path);
    }
    enum shoal_err rc = store_disk__open(&r->disk, path, false, NULL, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = store_check_version(r->disk.fd, path, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    if (fstat(r->disk.fd, &st) != 0) {
        rc = err_errno(why, errno, "stat of %s", path);
        goto fail;
    }
    r->bytes = (uint64_t)st.st_size;
    r->page_bytes = find_page_bytes(r);
    r->page = mem_alloc(r->page_bytes);
    r->starts = mem_calloc(r->page_bytes / 2, sizeof(*r->starts));
    if (r->page == NULL || r->starts == NULL) {
        rc = err_set(why, SHOAL_ENOMEM, "out of memory for the rescue of %s", path);
        goto fail;
    }
    *out = r;
    return SHOAL_OK;
fail:
    store_rescue_close(r);
    return rc;
}

void store_rescue_close(struct store_rescue *r)
{
    if (r != NULL) {
        store_disk__release(&r->disk);
        mem_free(r->page);
        mem_free(r->starts);
        mem_free(r->value);
        mem_free(r);
    }
}

/* --- reading ---------------------------------------------------------------------------------- */

static bool read_at(const struct store_rescue *r, void *to, size_t len, uint64_t at)
{
    return disk_read_all(r->disk.fd, to, len, &at) == 0;
}

/* False: it cannot be read, or its pages are another's by now. */
static enum shoal_err read_long(struct store_rescue *r, const uint8_t *node, bool *found,
                                struct errbuf *why)
{
    const uint64_t number = bytes_get_le64(node_value(node));
    const size_t len = node_value_len(node);
    uint8_t head[PAGE_HEAD];
    *found = false;
    if (number >= r->bytes / r->page_bytes || len > r->bytes - number * r->page_bytes - PAGE_HEAD ||
        !read_at(r, head, sizeof(head), number * r->page_bytes) || page_number(head) != number ||
        page_flags(head) != PAGE_LONG || PAGE_HEAD + len > page_run(head) * r->page_bytes) {
        return SHOAL_OK;
    }
    if (ARRAY_RESERVE(NULL, r->value, 0, &r->value_cap, len) != SHOAL_OK) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a value of %zu bytes", len);
    }
    *found = read_at(r, r->value, len, number * r->page_bytes + PAGE_HEAD);
    return SHOAL_OK;
}

static enum shoal_err tell_node(struct store_rescue *r, const uint8_t *node, store_rescue_fn *each,
                                void *arg, struct errbuf *why)
{
    const struct slice key = slice_make(node_key(node), node_key_len(node));
    struct slice value = slice_make(node_value(node), node_value_len(node));
    if ((node_flags(node) & NODE_LONG) != 0) {
        bool found = false;
        const enum shoal_err rc = read_long(r, node, &found, why);
        if (rc != SHOAL_OK || !found) {
            return rc;
        }
        value = slice_make(r->value, node_value_len(node));
    }
    return each(arg, key, value, why);
}

/* The first page from `number` on that was written. A wrong page number may have made LMDB write
 * far beyond the file's end, and the hole before that can be longer than anybody reads. */
static uint64_t next_written(const struct store_rescue *r, uint64_t number)
{
    const off_t at = lseek(r->disk.fd, (off_t)(number * r->page_bytes), SEEK_DATA);
    if (at < 0) {
        return errno == ENXIO ? UINT64_MAX : number; /* nothing follows; or the host cannot tell */
    }
    return (uint64_t)at / r->page_bytes;
}

enum shoal_err store_rescue_each(struct store_rescue *r, store_rescue_fn *each, void *arg,
                                 struct errbuf *why)
{
    const uint64_t end = r->bytes / r->page_bytes;
    for (uint64_t number = next_written(r, 2); number < end; number = next_written(r, number + 1)) {
        if (!read_at(r, r->page, r->page_bytes, number * r->page_bytes) ||
            page_number(r->page) != number || page_flags(r->page) != PAGE_LEAF ||
            !page_is_filled(r->page, r->page_bytes, true, r->starts)) {
            continue;
        }
        for (size_t i = 0; i < page_nodes(r->page); i++) {
            const enum shoal_err rc = tell_node(r, page_node(r->page, i), each, arg, why);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
    }
    return SHOAL_OK;
}

/* --- replacing -------------------------------------------------------------------------------- */

/* A second name for the damaged file comes first, so that there is always one under its own. */
enum shoal_err store_rescue_replace(struct store_rescue *r, const char *by, char *kept,
                                    size_t kept_size, struct errbuf *why)
{
    const char *path = r->disk.path;
    int failure = EEXIST;
    for (int i = 1; i <= KEPT_MAX && failure == EEXIST; i++) {
        const int len = snprintf(kept, kept_size, "%s-damaged-%d", path, i);
        if (len < 0 || (size_t)len >= kept_size) {
            return err_set(why, SHOAL_ETOOBIG, "the path of %s is too long", path);
        }
        failure = link(path, kept) == 0 ? 0 : errno;
    }
    if (failure != 0) {
        return err_errno(why, failure, "cannot keep %s", path);
    }
    if (rename(by, path) != 0) {
        return err_errno(why, errno, "rename of %s", by);
    }
    return store_disk__sync_name(&r->disk, why);
}
