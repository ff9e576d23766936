/* A whole file: first the two pages that it begins with, then the tree of tables, each table, and
 * the tree of free pages (store_walk.h). There is a bit in memory for each page of the file. */
#include "shard/store/store_walk.h"

#include "base/mem.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Room for pages that were free when their commit was written, and so never were. */
#define UNWRITTEN_BYTES_MAX ((uint64_t)64 << 30)

/* --- metas ------------------------------------------------------------------------------------ */

static enum shoal_err read_meta(struct store_checking *c, uint64_t number, uint64_t at,
                                struct store_meta *out)
{
    uint8_t page[PAGE_HEAD + META_BYTES];
    enum shoal_err rc = SHOAL_OK;
    if (c->of->metas == NULL) {
        rc = store_walk__read(c, page, sizeof(page), at);
    } else if (at + sizeof(page) <= c->of->metas_len) {
        memcpy(page, c->of->metas + at, sizeof(page));
    } else {
        memset(page, 0, sizeof(page));
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    const uint8_t *meta = page + PAGE_HEAD;
    *out = meta_from(meta);
    const uint32_t bytes = out->page_bytes;
    if (page_number(page) != number || page_flags(page) != PAGE_META ||
        bytes_get_le32(meta) != META_MAGIC || bytes_get_le32(meta + 4) != META_VERSION ||
        bytes < PAGE_BYTES_MIN || bytes > PAGE_BYTES_MAX || (bytes & (bytes - 1)) != 0 ||
        (out->commit != 0 && out->commit % 2 != number)) {
        return err_set(c->why, SHOAL_ECORRUPT, "%s is damaged: page %" PRIu64 " is no beginning",
                       c->of->path, number);
    }
    return SHOAL_OK;
}

/* Every version of LMDB has its magic and its version near the start of both metas. The size of
 * pages is not known yet, so each is tried. One meta of our version proves that the file is ours.
 */
enum shoal_err store_check_version(int fd, const char *path, struct errbuf *why)
{
    uint32_t other = 0;
    bool has_other = false;
    for (size_t at = 0; at <= PAGE_BYTES_MAX; at = at == 0 ? PAGE_BYTES_MIN : 2 * at) {
        uint8_t head[4 * PAGE_HEAD] = { 0 };
        if (pread(fd, head, sizeof(head), (off_t)at) < 0) {
            continue; /* Whoever reads the pages next reports that. */
        }
        for (size_t i = 0; page_number(head) == (at > 0) && i + 8 <= sizeof(head); i += 4) {
            if (bytes_get_le32(head + i) == META_MAGIC) {
                other = bytes_get_le32(head + i + 4);
                has_other = true;
                if (i == PAGE_HEAD && other == META_VERSION) {
                    return SHOAL_OK;
                }
            }
        }
    }
    return has_other
               ? err_set(why, SHOAL_EUNSUPPORTED,
                         "%s has LMDB's format %" PRIu32 ", and Shoal reads only format 1, of "
                         "LMDB 0.9. The file is left as it is",
                         path, other)
               : SHOAL_OK;
}

/* The later one is where LMDB begins, the first of equals. The other is of the commit before: or of
 * one that failed, which LMDB gives the number that it had, but leaves its trees there. */
static enum shoal_err choose_meta(struct store_checking *c)
{
    struct store_meta other;
    enum shoal_err rc = read_meta(c, 0, 0, &c->meta);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = read_meta(c, 1, c->meta.page_bytes, &other);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const bool first_counts = c->meta.commit >= other.commit;
    const uint64_t apart = first_counts ? c->meta.commit - other.commit
                                        : other.commit - c->meta.commit;
    if (apart > 1 || c->meta.page_bytes != other.page_bytes) {
        return err_set(c->why, SHOAL_ECORRUPT, "%s is damaged: its two beginnings do not fit",
                       c->of->path);
    }
    c->meta = first_counts ? c->meta : other;
    if (c->meta.last_page > (c->file_bytes + UNWRITTEN_BYTES_MAX) / c->meta.page_bytes) {
        return err_set(c->why, SHOAL_ECORRUPT, "%s is damaged: it names pages far beyond its end",
                       c->of->path);
    }
    return SHOAL_OK;
}

/* --- trees ------------------------------------------------------------------------------------ */

/* Pages that a commit took and gave back are never written: all that lie beyond the file's end are
 * free. Else it names more than there are, and LMDB would put new ones behind these. */
static enum shoal_err check_end(const struct store_checking *c)
{
    uint64_t page = c->file_bytes / c->meta.page_bytes;
    while (page <= c->meta.last_page && bits_get(c->used, page)) {
        page++;
    }
    return page > c->meta.last_page
               ? SHOAL_OK
               : err_set(c->why, SHOAL_ECORRUPT,
                         "%s is damaged: page %" PRIu64 " is beyond its end and not free",
                         c->of->path, page);
}

static enum shoal_err check_trees(struct store_checking *c)
{
    enum shoal_err rc = store_walk__tree(c, TREE_OF_TABLES, "the list of tables", &c->meta.tables);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < c->tables_len; i++) {
        rc = store_walk__tree(c, TREE_OF_VALUES, c->tables[i].name, &c->tables[i].tree);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    rc = store_walk__tree(c, TREE_OF_FREE_PAGES, "the list of free pages", &c->meta.free);
    return rc == SHOAL_OK ? check_end(c) : rc;
}

/* --- all of it -------------------------------------------------------------------------------- */

static enum shoal_err make_room(struct store_checking *c)
{
    const size_t page = c->meta.page_bytes;
    c->used = bits_new((size_t)c->meta.last_page + 1, false);
    c->levels = mem_alloc(TREE_DEPTH_MAX * page);
    c->starts = mem_calloc(page / 2, sizeof(*c->starts));
    c->piece = mem_alloc(STORE_PIECE_BYTES);
    return c->used == NULL || c->levels == NULL || c->starts == NULL || c->piece == NULL
               ? err_set(c->why, SHOAL_ENOMEM, "out of memory for checking %s", c->of->path)
               : SHOAL_OK;
}

enum shoal_err store_check(const struct store_check *of, struct errbuf *why)
{
    struct stat st;
    if (fstat(of->fd, &st) != 0) {
        return err_errno(why, errno, "stat of %s", of->path);
    }
    struct store_checking *c = mem_calloc(1, sizeof(*c));
    if (c == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for checking %s", of->path);
    }
    c->of = of;
    c->why = why;
    c->file_bytes = (uint64_t)st.st_size;
    enum shoal_err rc = choose_meta(c);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = make_room(c);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = check_trees(c);
done:
    bits_unref(c->used);
    mem_free(c->levels);
    mem_free(c->starts);
    mem_free(c->piece);
    mem_free(c);
    return rc;
}
