/* Removing a backup with the parts that no other one has. */
#include "base/mem.h"
#include "server/backup/backup_index.h"
#include "server/backup/backup_parts.h"

#include <stdlib.h>
#include <string.h>

/* By their sums, in order once they are all there. */
struct part_names {
    char (*list)[DIGEST_HEX_LEN + 1];
    size_t len;
    size_t cap;
};

static int by_name(const void *a, const void *b)
{
    return memcmp(a, b, DIGEST_HEX_LEN);
}

static enum shoal_err names_add(struct part_names *s, const struct backup_parts *parts)
{
    if (s->len + parts->len > s->cap) {
        const size_t cap = 2 * (s->len + parts->len);
        void *grown = mem_realloc(s->list, cap * sizeof(*s->list));
        if (grown == NULL) {
            return SHOAL_ENOMEM;
        }
        s->list = grown;
        s->cap = cap;
    }
    for (size_t i = 0; i < parts->len; i++) {
        memcpy(s->list[s->len++], parts->list[i].sha256, sizeof(*s->list));
    }
    return SHOAL_OK;
}

/* Adds what the backup has. One that was given up may lack objects. */
static enum shoal_err add_backup(struct backup_store *store, const struct backup *backup,
                                 struct part_names *names, struct errbuf *why)
{
    for (size_t i = 0; i < backup->collections_len; i++) {
        char object[BACKUP_OBJECT_NAME_MAX];
        struct backup_parts parts;
        backup_object(backup, i, object);
        enum shoal_err rc = backup_parts_load(store, object, &parts, why);
        if (rc == SHOAL_ENOTFOUND) {
            err_clear(why);
            continue;
        }
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = names_add(names, &parts);
        backup_parts_release(&parts);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

/* Removes the parts that only it has. */
static enum shoal_err remove_parts(struct backup_store *store, const struct backup_index *index,
                                   const struct backup *gone, struct errbuf *why)
{
    struct part_names own = { .list = NULL };
    struct part_names kept = { .list = NULL };
    enum shoal_err rc = add_backup(store, gone, &own, why);
    for (size_t i = 0; i < index->len && rc == SHOAL_OK; i++) {
        rc = &index->list[i] == gone ? SHOAL_OK : add_backup(store, &index->list[i], &kept, why);
    }
    if (rc == SHOAL_OK && kept.len > 0) {
        qsort(kept.list, kept.len, sizeof(*kept.list), by_name);
    }
    for (size_t i = 0; i < own.len && rc == SHOAL_OK; i++) {
        char name[BACKUP_PART_NAME_MAX];
        if (kept.len == 0 ||
            bsearch(own.list[i], kept.list, kept.len, sizeof(*kept.list), by_name) == NULL) {
            backup_part_name(own.list[i], name);
            rc = store->ops->remove(store, name, why);
        }
    }
    mem_free(own.list);
    mem_free(kept.list);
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
