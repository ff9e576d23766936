/* Tenant record: a tenant with its keys as the JSON that commands carry and the catalog keeps.
 * Private to the catalog. */
#ifndef SHOAL_SERVER_TENANT_RECORD_H
#define SHOAL_SERVER_TENANT_RECORD_H

#include "base/json/json_type.h"
#include "server/catalog/catalog_tenants.h"

/* Of one record. */
#define TENANT_TEXT_MAX (1u << 20)

extern const struct json_type tenant_record_type;
/* Writes the member `patterns` of a key, given by its address, as an array. */
void tenant_record_write_patterns(struct json_writer *w, const void *patterns);
/* With a reference for the caller. `text`: as it was kept; empty: it is printed anew.
 * SHOAL_ECORRUPT says what is wrong, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err tenant_record_read(struct json_value v, struct slice text,
                                                   uint64_t revision, struct catalog_tenant **out,
                                                   struct errbuf *why);
void tenant_record_ref(struct catalog_tenant *t);
void tenant_record_unref(struct catalog_tenant *t); /* NULL is fine */
SCOPE_POINTER(struct catalog_tenant, tenant_record_unref);

#endif
