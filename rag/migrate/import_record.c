#include "rag/migrate/import_record.h"

#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "server/directory/record_change.h"
#include "server/documents/payload.h"
#include "server/gateway/gateway_config.h"

#define KEPT_S UINT64_C(86400)

static uint64_t now_s(struct gateway *g)
{
    return clock_wall_ns(gateway_clock(g)) / NS_PER_S;
}

static enum shoal_err read_until(struct gateway *g, const char *collection, uint64_t *until)
{
    SCOPED(catalog_map_unref) struct catalog_map *map = gateway_map(g);
    SCOPED(json_free) struct json_doc *doc = NULL;
    const struct catalog_record *r = catalog_records_find(map, IMPORT_RECORD_KIND,
                                                          slice_from_str(collection));
    *until = 0;
    if (r != NULL) {
        TRY(payload_parse(r->value, &doc));
        *until = json_u64_or(json_root(doc), "until", 0);
    }
    return SHOAL_OK;
}

enum shoal_err import_record_left(struct gateway *g, const char *collection, uint64_t *left_s)
{
    uint64_t until = 0;
    TRY(read_until(g, collection, &until));
    const uint64_t now = now_s(g);
    *left_s = until > now ? until - now : 0;
    return SHOAL_OK;
}

enum shoal_err import_record_ended(struct gateway *g, const char *collection, uint64_t *end_s)
{
    TRY(read_until(g, collection, end_s));
    *end_s = *end_s <= now_s(g) ? *end_s : 0;
    return SHOAL_OK;
}

enum shoal_err import_record_renew(struct gateway *g, const char *collection, uint64_t deadline_ns,
                                   struct errbuf *why)
{
    SCOPED(buf_release) struct buf value = buf_make(RECORD_VALUE_MAX);
    uint64_t left_s = 0;
    TRY(import_record_left(g, collection, &left_s));
    if (left_s > KEPT_S / 2) {
        return SHOAL_OK;
    }
    TRY(JSON_BUILD(&value, KV("until", now_s(g) + KEPT_S)));
    return record_put(gateway_parts(g)->directory, IMPORT_RECORD_KIND, slice_from_str(collection),
                      buf_slice(&value), RECORD_ANY, deadline_ns, why);
}
