#include "server/backup/store_mark.h"

#include "base/hash.h"
#include "server/directory/directory_version.h"
#include "server/directory/record_change.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define MARK_KIND "store_mark"
#define MARK_NAME_MAX 17

/* Returns NULL for a bucket. */
static const char *directory_of(const struct backup_target *t)
{
    const bool has_scheme = slice_begins(slice_from_str(t->url), "file://");
    const char *path = t->url + (has_scheme ? strlen("file://") : 0);
    return path[0] == '/' ? path : NULL;
}

static bool is_recorded(const struct backup_target *t, const char *dir, char name[MARK_NAME_MAX])
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(t->config->directory);
    (void)snprintf(name, MARK_NAME_MAX, "%016" PRIx64, hash64(dir, strlen(dir)));
    return catalog_records_find(m, MARK_KIND, slice_from_str(name)) != NULL;
}

enum shoal_err store_mark_set(struct backup_target *t, uint64_t deadline_ns, struct errbuf *why)
{
    struct backup_store *store = &t->channels[CHANNEL_READ].base;
    const char *dir = directory_of(t);
    char name[MARK_NAME_MAX];
    if (dir == NULL || is_recorded(t, dir, name) ||
        directory_version(t->config->directory) < CLUSTER_0_7) {
        return SHOAL_OK;
    }
    TRY(backup_target_lock(t, CHANNEL_READ, deadline_ns, why));
    const enum shoal_err written = store->ops->put(store, STORE_MARK, SLICE_LIT(""), why);
    backup_target_unlock(t, CHANNEL_READ);
    TRY(written);
    return record_put(t->config->directory, MARK_KIND, slice_from_str(name), SLICE_LIT("{}"),
                      RECORD_ANY, deadline_ns, why);
}

enum shoal_err store_mark_check(struct backup_target *t, enum channel_use use, struct errbuf *why)
{
    struct backup_store *store = &t->channels[use].base;
    const char *dir = directory_of(t);
    char name[MARK_NAME_MAX];
    if (dir == NULL || !is_recorded(t, dir, name)) {
        return SHOAL_OK;
    }
    const enum shoal_err found = store->ops->look(store, STORE_MARK, NULL, why);
    return found != SHOAL_ENOTFOUND
               ? found
               : err_set(why, SHOAL_EUNAVAILABLE,
                         "nothing falls asleep while the store lacks its mark: it is not mounted, "
                         "or was emptied. Bring it back, or create the empty file %s/" STORE_MARK,
                         dir);
}
