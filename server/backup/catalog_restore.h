/* Catalog restore: brings the aliases and tenants of a backup (backup_catalog.h) into the cluster's
 * catalog, by the commands that an operator would give. Each call can be repeated.
 *
 * A restore takes nothing away and gives back no tenant that was erased, and no key or secret that
 * has ended. A tenant that the cluster has keeps its limits and its keys.
 *
 * Threads: any. Calls block. */
#ifndef SHOAL_SERVER_CATALOG_RESTORE_H
#define SHOAL_SERVER_CATALOG_RESTORE_H

#include "server/backup/backup_report.h"
#include "server/directory/directory.h"

/* The catalog has a record of this kind for each deleted tenant. */
#define TENANT_TOMBSTONE_KIND "deleted_tenant"

struct protections;

struct catalog_restore {
    struct directory *directory;
    const struct catalog_map *saved;
    uint64_t saved_us;                     /* It has obeyed the protections up to this time. */
    const struct protections *protections; /* indexed */
    /* The catalog of a later backup, or NULL. A key that its tenant lacks there was revoked. */
    const struct catalog_map *later;
    uint64_t deadline_ns;
    struct backup_report *report;
    struct arena *arena; /* of the report */
};

/* With an empty `collection` all aliases lead where they led. Otherwise only the aliases of that
 * collection are made, where their names are free. */
SHOAL_MUST_CHECK enum shoal_err catalog_restore_aliases(const struct catalog_restore *r,
                                                        struct slice collection,
                                                        struct errbuf *why);
/* Notes the saved tenants that this cluster has deleted since, whose points a restore brings back.
 * `saved` is of this cluster. */
void catalog_restore_note_deleted(const struct catalog_restore *r);
/* Makes the records that the cluster lacks. */
SHOAL_MUST_CHECK enum shoal_err catalog_restore_records(const struct catalog_restore *r,
                                                        struct errbuf *why);
/* Makes the tenants that the cluster lacks, and begins the report's list of keys. */
SHOAL_MUST_CHECK enum shoal_err catalog_restore_tenants(const struct catalog_restore *r,
                                                        struct errbuf *why);
/* Looks at the saved keys that the cluster's tenants lack. With `adds` it gives them these keys,
 * which is safe only in a cluster that never had them. The report notes the keys left out. It
 * follows catalog_restore_tenants. */
SHOAL_MUST_CHECK enum shoal_err catalog_restore_keys(const struct catalog_restore *r, bool adds,
                                                     struct errbuf *why);

#endif
