#include "server/gateway/gateway_seal.h"

#include "base/json/json_codec.h"
#include "server/catalog/catalog_records.h"

static const struct json_key seal_keys[] = {
    { JSON_FIELD("first_shard", struct seal, first_shard) },
    { JSON_FIELD("shards", struct seal, shards_len) },
    { JSON_FIELD("taken_us", struct seal, taken_us) },
    { JSON_FIELD("cluster", struct seal, cluster) },
    { JSON_FIELD("saved_name", struct seal, saved_name) },
};
const struct json_type seal_type = { JSON_OBJECT_TYPE(struct seal, seal_keys) };

enum shoal_err seal_check(const struct catalog_map *m, struct slice name, struct errbuf *why)
{
    size_t len = 0;
    struct catalog_record *const *records = catalog_records_list(m, SEAL_KIND, &len);
    const struct catalog_collection *c = len == 0 ? NULL : catalog_map_resolve(m, name);
    for (size_t i = 0; c != NULL && i < len; i++) {
        SCOPED(arena_release) struct arena arena = arena_make(RECORD_VALUE_MAX * 16);
        struct seal seal = { .shards_len = 0 };
        TRY(json_decode_text(&seal_type, records[i]->value, &arena, &seal, why));
        for (size_t s = 0; s < c->shards_len; s++) {
            if (seal_covers(&seal, c->shards[s].id)) {
                return err_set(why, SHOAL_EUNAVAILABLE,
                               "a restore is still applying later erasures and readers to `%s`; "
                               "repeat later, or restore it again if that gateway is gone",
                               c->name);
            }
        }
    }
    return SHOAL_OK;
}

enum shoal_err seal_await(struct directory *d, struct slice name, uint64_t deadline_ns,
                          struct errbuf *why)
{
    for (;;) {
        SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(d);
        if (seal_check(m, name, NULL) == SHOAL_OK) {
            return SHOAL_OK;
        }
        if (deadline_ns == 0 || directory_wait(d, m->epoch, deadline_ns) != SHOAL_OK) {
            return seal_check(m, name, why);
        }
    }
}
