#include "server/backup/backup_owner.h"

#include "server/backup/migrate/backup_migrate.h"
#include "server/backup/sleep_index.h"

#include <inttypes.h>
#include <stdio.h>

#define MARK_NAME_MAX 32

static bool is_in_line(const struct backup *backup)
{
    return backup->is_whole && !backup->is_detached && !backup_is_empty(backup);
}

/* Returns the last backup of the line, or NULL. */
static const struct backup *find_head(const struct backup_index *index)
{
    for (size_t i = index->len; i-- > 0;) {
        if (is_in_line(&index->list[i])) {
            return &index->list[i];
        }
    }
    return NULL;
}

static void name_heir(uint64_t cluster, char out[MARK_NAME_MAX])
{
    (void)snprintf(out, MARK_NAME_MAX, "heirs/%016" PRIx64, cluster);
}

/* --- who owns the store ----------------------------------------------------------------------- */

static enum shoal_err find_by_sleepers(struct backup_store *store, struct backup_owner *out,
                                       struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(BACKUP_ARENA_MAX);
    struct sleep_index index;
    bool has_own = false;
    bool has_foreign = false;
    TRY(sleep_index_load(store, &arena, &index, why));
    for (size_t i = 0; i < index.len; i++) {
        const struct sleep_copy *copy = &index.list[i];
        if (!copy->is_detached && copy->state != COPY_REMOVING) {
            has_own = has_own || copy->cluster == out->cluster;
            has_foreign = has_foreign || copy->cluster != out->cluster;
        }
    }
    out->is_owner = has_own || !has_foreign || index.owner == out->cluster;
    return SHOAL_OK;
}

enum shoal_err backup_owner_find(const struct backups_config *config, struct backup_store *store,
                                 const struct backup_index *index, struct backup_owner *out,
                                 struct errbuf *why)
{
    char heir[MARK_NAME_MAX];
    const struct backup *head = find_head(index);
    *out = (struct backup_owner){ .cluster = directory_cluster(config->directory) };
    out->is_owner = head != NULL && (head->cluster == 0 || out->cluster == 0
                                         ? backup_migrate_seems_own(config, head)
                                         : head->cluster == out->cluster);
    enum shoal_err rc = head == NULL ? find_by_sleepers(store, out, why) : SHOAL_OK;
    if (rc != SHOAL_OK || out->is_owner) {
        return rc;
    }
    name_heir(out->cluster, heir);
    rc = store->ops->look(store, heir, NULL, why);
    out->is_owner = out->is_heir = rc == SHOAL_OK;
    if (rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    err_clear(why);
    return SHOAL_OK;
}

enum shoal_err backup_owner_inherit(struct backup_owner *owner, struct backup_store *store,
                                    struct errbuf *why)
{
    char heir[MARK_NAME_MAX];
    if (owner->is_owner) {
        return SHOAL_OK;
    }
    if (owner->cluster == 0) {
        return err_set(why, SHOAL_EUNAVAILABLE, "this process has not reached its cluster yet");
    }
    name_heir(owner->cluster, heir);
    const enum shoal_err rc = store->ops->put(store, heir, SLICE_LIT("{}"), why);
    owner->is_owner = owner->is_heir = rc == SHOAL_OK;
    return rc;
}

enum shoal_err backup_owner_tidy(struct backup_owner *owner, struct backup_store *store,
                                 const struct backup_index *index, struct errbuf *why)
{
    char heir[MARK_NAME_MAX];
    const struct backup *head = find_head(index);
    if (!owner->is_heir || (head != NULL && head->cluster != owner->cluster)) {
        return SHOAL_OK;
    }
    name_heir(owner->cluster, heir);
    owner->is_heir = false;
    return store->ops->remove(store, heir, why);
}

bool backup_owner_note_keys(const struct backup_owner *owner, struct backup_store *store,
                            const struct backup_index *index)
{
    char name[MARK_NAME_MAX];
    bool was_owner = owner->is_owner;
    for (size_t i = 0; i < index->len; i++) {
        const struct backup *backup = &index->list[i];
        was_owner = was_owner || (!backup->is_detached && backup->cluster == owner->cluster);
    }
    (void)snprintf(name, sizeof(name), "restored/%016" PRIx64, owner->cluster);
    return !was_owner && store->ops->look(store, name, NULL, NULL) == SHOAL_ENOTFOUND &&
           store->ops->put(store, name, SLICE_LIT("{}"), NULL) == SHOAL_OK;
}

/* --- what follows ----------------------------------------------------------------------------- */

/* Says how well a backup answers to "latest": the higher the better, and 0 is not at all. */
static unsigned rank(const struct backup *backup, uint64_t cluster, struct slice collection)
{
    if (!backup->is_whole || (backup->is_detached && backup->cluster != cluster)) {
        return 0;
    }
    if (collection.len > 0 && backup_has(backup, collection)) {
        return backup->is_detached ? 4 : 5;
    }
    if (!is_in_line(backup)) {
        return 1;
    }
    return backup->is_of_all ? 3 : 2;
}

static bool is_damaged(const struct backup *backup, struct slice collection)
{
    const struct backup_collection *c = backup_find(backup, collection);
    return collection.len == 0 ? backup->is_damaged : c != NULL && c->is_damaged;
}

const struct backup *backup_owner_latest(const struct backup_index *index, uint64_t cluster,
                                         struct slice collection)
{
    const struct backup *latest = NULL;
    unsigned best = 0;
    for (size_t i = index->len; i-- > 0;) {
        const struct backup *backup = &index->list[i];
        const unsigned r = rank(backup, cluster, collection);
        if (r > best || (r > 0 && r == best && is_damaged(latest, collection) &&
                         !is_damaged(backup, collection) && !backup_is_empty(backup))) {
            latest = backup;
            best = r;
        }
    }
    return latest;
}

/* Tells whether a backup is of the kind that this cluster makes now. */
static bool is_current(const struct backup_owner *owner, const struct backup *backup)
{
    return backup->is_whole && backup_owner_may_prune(owner, backup) &&
           backup->is_detached != owner->is_owner;
}

struct backup *backup_owner_last(const struct backup_owner *owner, const struct backup_index *index,
                                 bool is_scheduled)
{
    for (size_t i = index->len; i-- > 0;) {
        struct backup *backup = &index->list[i];
        if (is_current(owner, backup) &&
            (is_scheduled ? backup->is_scheduled : backup->is_of_all)) {
            return backup;
        }
    }
    return NULL;
}

bool backup_owner_may_prune(const struct backup_owner *owner, const struct backup *backup)
{
    return backup->is_detached ? backup->cluster == owner->cluster : owner->is_owner;
}

/* Zones that keep a collection out of the store are no failure. */
static bool has_everything(const struct backup *backup)
{
    for (size_t i = 0; i < backup->gaps_len; i++) {
        if (!backup->gaps[i].is_denied) {
            return false;
        }
    }
    return backup->is_of_all && !backup->is_damaged && !backup_is_empty(backup);
}

void backup_owner_expire(const struct backup_owner *owner, struct backup_index *index,
                         uint32_t keep)
{
    size_t newer = 0;
    size_t newer_filled = 0;
    bool has_newer_complete = false;
    for (size_t i = index->len; i-- > 0 && keep > 0;) {
        struct backup *backup = &index->list[i];
        const bool is_empty = backup_is_empty(backup);
        const bool is_last_complete = !has_newer_complete && is_current(owner, backup) &&
                                      has_everything(backup);
        has_newer_complete = has_newer_complete || is_last_complete;
        if (backup->is_scheduled && backup_owner_may_prune(owner, backup) && !is_last_complete &&
            (is_empty ? newer : newer_filled) >= keep) {
            backup->is_whole = false;
        } else if (backup->is_scheduled && is_current(owner, backup)) {
            newer++;
            newer_filled += !is_empty;
        }
    }
}
