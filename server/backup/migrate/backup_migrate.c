#include "server/backup/migrate/backup_migrate.h"

#include "base/json/json_members.h"

void backup_migrate_entry(struct json_value entry, struct backup *backup)
{
    if (!json_get_bool(entry, "of_all", &backup->is_of_all)) {
        backup->is_of_all = backup->is_scheduled || backup->collections_len > 1;
    }
    for (size_t i = 0; i < backup->collections_len; i++) {
        struct backup_collection *c = &backup->collections[i];
        c->saved_ms = c->saved_ms == BACKUP_SAVED_UNKNOWN ? backup->created_s * 1000 : c->saved_ms;
    }
}

/* It is if this data directory was there at the time, and the cluster still has one of its
 * collections. Names alone would not do, since programs make their collections anew in an empty
 * successor. */
bool backup_migrate_seems_own(const struct backups_config *config, const struct backup *backup)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(config->directory);
    for (size_t i = 0; i < backup->collections_len; i++) {
        const struct slice name = slice_from_str(backup->collections[i].name);
        if (catalog_map_find(m, name) != NULL &&
            snapshots_could_have_taken(config->snapshots, name, backup->created_s)) {
            return true;
        }
    }
    return false;
}
