#include "server/catalog/migrate/catalog_migrate.h"

#include "server/catalog/catalog_replicas.h"
#include "server/catalog/settings.h"
#include "server/catalog/settings_member.h"

bool catalog_migrate_is_whole(uint64_t format)
{
    return format == 1 || format == 3 || format == 8;
}

void catalog_migrate_shard(struct catalog_shard *shard)
{
    catalog_shard_keep_one(shard);
}

enum shoal_err catalog_migrate_settings(struct json_value object, struct buf *out,
                                        struct errbuf *why)
{
    struct json_value params;
    if (!json_get(object, "params", &params) || json_kind(params) != JSON_OBJECT) {
        return err_set(why, SHOAL_EPROTO, "a collection has no settings");
    }
    SCOPED(arena_release) struct arena arena = arena_make(SETTINGS_ARENA_MAX);
    struct collection_settings settings;
    TRY(settings_member_check_depth(json_depth(params), why));
    TRY(settings_parse_earlier(params, &arena, &settings, why));
    return settings_print(&settings, out);
}
