/* Removing a backup with the parts that no other one has. */
#include "base/log.h"
#include "server/backup/backup_index.h"
#include "server/backup/backup_parts.h"

#include <stdlib.h>
#include <string.h>

/* Appends the parts of the backup's n-th collection. One that was given up may lack their list. A
 * whole one whose list is lost or damaged may need any part, since the list can be put back. */
static enum shoal_err add_parts(struct backup_store *store, const struct backup *backup, size_t n,
                                struct buf *list, struct errbuf *why)
{
    char object[BACKUP_OBJECT_NAME_MAX];
    SCOPED(backup_parts_release) struct backup_parts parts = { .list = NULL };
    backup_object(backup, n, object);
    const enum shoal_err rc = backup_parts_load(store, object, &parts, why);
    if ((rc == SHOAL_ENOTFOUND || rc == SHOAL_ECORRUPT) && backup->is_whole &&
        backup->collections[n].bytes > 0) {
        return err_set(why, SHOAL_ECONFLICT,
                       "%s is lost or damaged; the parts of deleted backups stay until you put it "
                       "back or delete the backup %s",
                       object, backup->name);
    }
    if (rc == SHOAL_ECORRUPT) {
        log_warn("parts that only a damaged list names stay in the store", LOG_ERR(rc, why));
    }
    if (rc == SHOAL_ENOTFOUND || rc == SHOAL_ECORRUPT) {
        err_clear(why);
        return SHOAL_OK;
    }
    return rc != SHOAL_OK ? rc : buf_append(list, parts.list, parts.len * sizeof(*parts.list));
}

/* Gives all parts of a backup, in the order of their sums. */
static enum shoal_err load_parts(struct backup_store *store, const struct backup *backup,
                                 struct backup_parts *out, struct errbuf *why)
{
    SCOPED(buf_release) struct buf list = buf_make(SIZE_MAX / 2);
    for (size_t n = 0; n < backup->collections_len; n++) {
        TRY(add_parts(store, backup, n, &list, why));
    }
    out->list = (void *)buf_detach(&list, &out->len);
    out->len /= sizeof(*out->list);
    if (out->len > 0) {
        qsort(out->list, out->len, sizeof(*out->list), backup_part_order);
    }
    return SHOAL_OK;
}

/* Removes the parts that only it has. Other backups are read one at a time, as each lists all. */
static enum shoal_err remove_parts(struct backup_store *store, const struct backup_index *index,
                                   const struct backup *gone, struct errbuf *why)
{
    SCOPED(backup_parts_release) struct backup_parts own = { .list = NULL };
    TRY(load_parts(store, gone, &own, why));
    for (size_t i = 0; i < index->len && own.len > 0; i++) {
        SCOPED(backup_parts_release) struct backup_parts kept = { .list = NULL };
        TRY(&index->list[i] == gone ? SHOAL_OK : load_parts(store, &index->list[i], &kept, why));
        const size_t had = own.len;
        own.len = 0;
        for (size_t j = 0; j < had; j++) {
            if (kept.len == 0 || bsearch(&own.list[j], kept.list, kept.len, sizeof(*kept.list),
                                         backup_part_order) == NULL) {
                own.list[own.len++] = own.list[j];
            }
        }
    }
    return backup_parts_remove(&own, store, why);
}

/* It is marked first, so that nobody restores from what is left when this ends half-way. */
enum shoal_err backup_remove(struct backup_index *index, struct backup_store *store,
                             struct backup *gone, struct errbuf *why)
{
    char object[BACKUP_OBJECT_NAME_MAX];
    if (gone->is_whole) {
        gone->is_whole = false;
        TRY(backup_index_save(index, store, why));
    }
    TRY(remove_parts(store, index, gone, why));
    for (size_t i = 0; i < gone->collections_len; i++) {
        backup_object(gone, i, object);
        TRY(store->ops->remove(store, object, why));
    }
    backup_catalog_object(gone, object);
    TRY(store->ops->remove(store, object, why));
    const size_t at = (size_t)(gone - index->list);
    memmove(gone, gone + 1, (index->len - at - 1) * sizeof(*gone));
    index->len--;
    return backup_index_save(index, store, why);
}
