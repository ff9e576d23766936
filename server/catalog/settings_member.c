#include "server/catalog/settings_member.h"

#include "base/json/json_members.h"
#include "server/catalog/migrate/catalog_migrate.h"
#include "server/catalog/zones_json.h"

enum shoal_err settings_member_check_depth(size_t depth, struct errbuf *why)
{
    return depth <= SETTINGS_DEPTH_MAX
               ? SHOAL_OK
               : err_set(why, SHOAL_EVALIDATION,
                         "the collection's parameters are nested deeper than %d",
                         SETTINGS_DEPTH_MAX);
}

enum shoal_err settings_member_get(struct json_value object, struct buf *out, struct errbuf *why)
{
    struct json_value v;
    if (!json_get(object, "settings", &v) || json_kind(v) != JSON_OBJECT) {
        return catalog_migrate_settings(object, out, why);
    }
    TRY(settings_member_check_depth(json_depth(v) - 1, why)); /* The version stands around them. */
    return json_print(v, out);
}

enum shoal_err settings_member_zones(const char *settings, struct zone_set *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value v;
    *out = (struct zone_set){ .is_limited = false };
    if (strstr(settings, "\"zones\"") == NULL) { /* Most collections need no parsing. */
        return SHOAL_OK;
    }
    if (json_parse(slice_from_str(settings), &doc, NULL) != SHOAL_OK) {
        return SHOAL_ENOMEM; /* The text was printed from JSON. */
    }
    if (json_get(json_root(doc), "given", &v) && json_given(v, "zones", &v) &&
        zones_json_read(v, out, NULL) != SHOAL_OK) {
        out->is_limited = true;
    }
    return SHOAL_OK;
}

enum shoal_err settings_member_has_readers(const char *settings, bool *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value v;
    if (json_parse(slice_from_str(settings), &doc, NULL) != SHOAL_OK) {
        return SHOAL_ENOMEM; /* The text was printed from JSON. */
    }
    *out = json_get(json_root(doc), "takes_readers", &v);
    return SHOAL_OK;
}
