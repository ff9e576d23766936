#include "server/catalog/source_records.h"

#include <string.h>

struct catalog_record *const *source_records(const struct catalog_map *m, const char *collection,
                                             size_t *len)
{
    const size_t name_len = strlen(collection);
    size_t all_len = 0;
    struct catalog_record *const *all = catalog_records_list(m, SOURCE_KIND, &all_len);
    struct catalog_record *const *first = NULL;
    *len = 0;
    for (size_t i = 0; i < all_len; i++) {
        if (strncmp(all[i]->name, collection, name_len) == 0 && all[i]->name[name_len] == '/') {
            first = (*len)++ == 0 ? &all[i] : first;
        }
    }
    return first;
}

/* A record is compact JSON, and the quotation marks within its strings are escaped. */
bool source_is_on_demand(const struct catalog_record *r)
{
    return strstr(r->value.data, "\"on_demand\":true") != NULL;
}

bool source_is_mirror(const struct catalog_record *r)
{
    return strstr(r->value.data, "\"mirror\":true") != NULL;
}

bool source_is_local(const struct catalog_record *r)
{
    return strstr(r->value.data, "\"address\":\"/") != NULL;
}

bool source_has_rules(const struct catalog_record *r)
{
    return strstr(r->value.data, "\"readers\":[") != NULL;
}

/* A name has no control characters, so each escape is a backslash before the byte itself. */
struct tenant_text source_tenant(const struct catalog_record *r)
{
    static const char key[] = "\"tenant\":\"";
    struct tenant_text out;
    size_t len = 0;
    const char *at = strstr(r->value.data, key);
    for (at = at == NULL ? "\"" : at + strlen(key); *at != '"' && len < TENANT_NAME_MAX;) {
        at += *at == '\\';
        out.text[len++] = *at++;
    }
    out.text[len] = '\0';
    return out;
}

bool source_is_folder_index(const struct catalog_map *m, const char *collection)
{
    size_t len = 0;
    struct catalog_record *const *sources = source_records(m, collection, &len);
    return len == 1 && source_is_on_demand(sources[0]);
}
