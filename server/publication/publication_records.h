/* Publication records: what the catalog knows of publications. Both kinds need CLUSTER_0_7.
 *
 * An attachment is named as the collection that it is served as. The record of a published
 * collection is named COLLECTION/HASH, by its address, and outlasts the collection, as the
 * publication does.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_PUBLICATION_PUBLICATION_RECORDS_H
#define SHOAL_SERVER_PUBLICATION_PUBLICATION_RECORDS_H

#include "base/json/json_type.h"
#include "server/catalog/catalog_records.h"
#include "server/gateway/write_mark.h"
#include "server/publication/publication_place.h"

#define ATTACHMENT_KIND "attachment"
#define PUBLISHED_KIND "published"
#define ATTACHMENTS_MAX 1000U

/* It is the body of the request too. */
struct attachment_record {
    char address[PUBLICATION_ADDRESS_MAX + 1];
    uint64_t every_s, max_age_s;
    bool is_encrypted; /* A plain publication is refused. */
};
extern const struct json_type attachment_record_type;

struct published_record {
    char collection[CATALOG_NAME_MAX + 1];
    char address[PUBLICATION_ADDRESS_MAX + 1];
    /* These describe the last publish that has succeeded. */
    char published_at[JSON_TIME_MAX]; /* empty: none has */
    uint64_t points, bytes;
    char write_mark[WRITE_MARK_MAX];
    bool is_encrypted;
};
extern const struct json_type published_record_type;

/* Reads a record's value by one of these types. SHOAL_ECORRUPT. */
SHOAL_MUST_CHECK enum shoal_err publication_record_read(const struct json_type *type,
                                                        struct slice value, void *out,
                                                        struct errbuf *why);
/* Returns the record of the publication that this name means, or NULL. A collection or an alias of
 * the same name, as a restore may bring, comes first. */
const struct catalog_record *attachment_find(const struct catalog_map *m, struct slice name);

#endif
