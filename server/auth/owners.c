#include "server/auth/owners.h"

#include "base/digest.h"
#include "base/json/json_members.h"
#include "server/auth/internal_collection.h"
#include "server/catalog/erased_tenants.h"

#include <stdio.h>

/* So much is left of a private store's name. */
#define LABEL_BYTES_MAX (CATALOG_NAME_MAX - sizeof(PRIVATE_STORE "~~") - (2 * STORE_ID_DIGITS))

struct tenant_text owner_store_label(struct slice tenant)
{
    struct tenant_text out = tenant_label(tenant.len > LABEL_BYTES_MAX ? SLICE_LIT("") : tenant);
    if (tenant.len > LABEL_BYTES_MAX || strlen(out.text) > LABEL_BYTES_MAX) {
        out.text[0] = out.text[1] = '='; /* No label begins with two escapes. */
        digest_of(tenant.data, tenant.len, out.text + 2);
    }
    memcpy(out.text + strlen(out.text), "~", sizeof("~"));
    return out;
}

struct slice owner_label_in(const char *collection)
{
    const struct slice name = slice_from_str(collection);
    if (!slice_begins(name, STORE_PREFIX)) {
        return SLICE_LIT("");
    }
    const bool is_private = collection_is_private(name);
    const char *label = collection + strlen(is_private ? PRIVATE_STORE : STORE_PREFIX);
    const char *rest = strchr(label, '~');
    const size_t len = is_private ? 2 * (1 + STORE_ID_DIGITS) : 1 + STORE_ID_DIGITS;
    return rest != NULL && strlen(rest) == len && strspn(rest, "0123456789abcdef~") == len
               ? slice_make(label, (size_t)(rest + 1 - label))
               : SLICE_LIT("");
}

bool owner_has_store(struct slice tenant, const char *collection)
{
    const struct slice label = owner_label_in(collection);
    return label.len > 0 && slice_is(label, owner_store_label(tenant).text);
}

enum shoal_err owners_check_token(const struct caller *c, const struct catalog_map *m,
                                  struct json_value claims, struct errbuf *why)
{
    for (const struct slice *owner = c->owners; owner < c->owners + c->owners_len; owner++) {
        const struct catalog_record *erased = catalog_records_find(m, ERASED_TENANT_KIND, *owner);
        if (erased != NULL &&
            json_f64_or(claims, "iat", 0) * 1000 <= (double)erased_tenant_time_ms(erased)) {
            return err_set(why, SHOAL_ENOKEY,
                           "the tenant \"%s\" was erased; its tokens need an \"iat\" after that",
                           erased->name);
        }
    }
    return SHOAL_OK;
}

bool owner_was_erased(const struct caller *c, const struct catalog_map *m, struct slice tenant)
{
    const struct catalog_record *erased = catalog_records_find(m, ERASED_TENANT_KIND, tenant);
    return erased != NULL && erased->revision > c->who.epoch;
}
