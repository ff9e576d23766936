/* Removing a backup with the parts that no other one has. */
#include "server/backup/backup_index.h"
#include "server/backup/backup_parts.h"

#include <stdlib.h>
#include <string.h>

static int by_sum(const void *a, const void *b)
{
    return strcmp(((const struct backup_part *)a)->sha256, ((const struct backup_part *)b)->sha256);
}

/* Appends the parts of the backup's n-th collection. One that was given up may lack their list. */
static enum shoal_err add_parts(struct backup_store *store, const struct backup *backup, size_t n,
                                struct buf *list, struct errbuf *why)
{
    char object[BACKUP_OBJECT_NAME_MAX];
    struct backup_parts parts;
    backup_object(backup, n, object);
    enum shoal_err rc = backup_parts_load(store, object, &parts, why);
    if (rc == SHOAL_ENOTFOUND) {
        err_clear(why);
        return SHOAL_OK;
    }
    rc = rc != SHOAL_OK ? rc : buf_append(list, parts.list, parts.len * sizeof(*parts.list));
    backup_parts_release(&parts);
    return rc;
}

/* Gives all parts of a backup, in the order of their sums. */
static enum shoal_err load_parts(struct backup_store *store, const struct backup *backup,
                                 struct backup_parts *out, struct errbuf *why)
{
    struct buf list;
    enum shoal_err rc = SHOAL_OK;
    buf_init(&list, SIZE_MAX / 2);
    for (size_t n = 0; n < backup->collections_len && rc == SHOAL_OK; n++) {
        rc = add_parts(store, backup, n, &list, why);
    }
    out->list = (void *)buf_detach(&list, &out->len);
    out->len /= sizeof(*out->list);
    if (out->len > 0) {
        qsort(out->list, out->len, sizeof(*out->list), by_sum);
    }
    return rc;
}

/* Removes the parts that only it has. Other backups are read one at a time, as each lists all. */
static enum shoal_err remove_parts(struct backup_store *store, const struct backup_index *index,
                                   const struct backup *gone, struct errbuf *why)
{
    struct backup_parts own;
    enum shoal_err rc = load_parts(store, gone, &own, why);
    for (size_t i = 0; i < index->len && own.len > 0 && rc == SHOAL_OK; i++) {
        struct backup_parts kept = { .list = NULL };
        rc = &index->list[i] == gone ? SHOAL_OK : load_parts(store, &index->list[i], &kept, why);
        const size_t had = own.len;
        own.len = 0;
        for (size_t j = 0; j < had; j++) {
            if (kept.len == 0 ||
                bsearch(&own.list[j], kept.list, kept.len, sizeof(*kept.list), by_sum) == NULL) {
                own.list[own.len++] = own.list[j];
            }
        }
        backup_parts_release(&kept);
    }
    rc = rc != SHOAL_OK ? rc : backup_parts_remove(&own, store, why);
    backup_parts_release(&own);
    return rc;
}

/* It is marked first, so that nobody restores from what is left when this ends half-way. */
enum shoal_err backup_remove(struct backup_index *index, struct backup_store *store,
                             struct backup *gone, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    if (gone->is_whole) {
        gone->is_whole = false;
        rc = backup_index_save(index, store, why);
    }
    if (rc == SHOAL_OK) {
        rc = remove_parts(store, index, gone, why);
    }
    char object[BACKUP_OBJECT_NAME_MAX];
    for (size_t i = 0; i < gone->collections_len && rc == SHOAL_OK; i++) {
        backup_object(gone, i, object);
        rc = store->ops->remove(store, object, why);
    }
    if (rc == SHOAL_OK) {
        backup_catalog_object(gone, object);
        rc = store->ops->remove(store, object, why);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    const size_t at = (size_t)(gone - index->list);
    memmove(gone, gone + 1, (index->len - at - 1) * sizeof(*gone));
    index->len--;
    return backup_index_save(index, store, why);
}
