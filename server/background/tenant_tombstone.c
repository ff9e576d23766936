#include "server/background/tenant_tombstone.h"

#include "base/json/json_codec.h"
#include "base/scope.h"
#include "server/directory/record_change.h"

static bool is_swept(const void *tombstone)
{
    return ((const struct tenant_tombstone *)tombstone)->is_swept;
}

static const struct json_key tombstone_keys[] = {
    { JSON_FIELD("erases", struct tenant_tombstone, erases) },
    { JSON_FIELD("limits", struct tenant_tombstone, limits) },
    { JSON_FIELD_LIST("left", struct tenant_tombstone, left, left_len, json_slice_type),
      .if_empty = JSON_LEFT_OUT, .is_there = is_swept },
};
static const struct json_type tombstone_type = { JSON_OBJECT_TYPE(struct tenant_tombstone,
                                                                  tombstone_keys) };

enum shoal_err tenant_tombstone_read(struct call *call, struct slice tenant,
                                     struct tenant_tombstone *out)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(call->gateway);
    const struct catalog_record *record = catalog_records_find(m, TENANT_TOMBSTONE_KIND, tenant);
    *out = (struct tenant_tombstone){ .limits = SLICE_LIT("") };
    if (record == NULL) {
        return SHOAL_OK;
    }
    TRY(json_decode_text(&tombstone_type, record->value, call->arena, out, &call->why));
    out->revision = record->revision;
    out->is_swept = out->left != NULL;
    return SHOAL_OK;
}

static enum shoal_err put(struct call *call, struct slice tenant, struct tenant_tombstone t,
                          struct errbuf *why)
{
    SCOPED(buf_release) struct buf text = buf_make(RECORD_VALUE_MAX);
    const enum shoal_err rc = json_encode(&tombstone_type, &t, &text);
    if (rc == SHOAL_ETOOBIG && t.is_swept) { /* The next sweep then visits all collections. */
        t.is_swept = false;
        return put(call, tenant, t, why);
    }
    TRY(rc);
    return record_put(call_directory(call), TENANT_TOMBSTONE_KIND, tenant, buf_slice(&text),
                      t.revision, call->ctx.deadline_ns, why);
}

enum shoal_err tenant_tombstone_write(struct call *call, struct slice tenant,
                                      const struct tenant_tombstone *t)
{
    struct errbuf why = { 0 };
    const enum shoal_err rc = put(call, tenant, *t, &why);
    if (rc == SHOAL_EFULL) {
        return call_warn(call,
                         "a new tenant of this name will get what is left of this one, unasked: %s",
                         err_why(&why, rc));
    }
    return rc == SHOAL_OK ? rc : err_set(&call->why, rc, "%s", err_why(&why, rc));
}

bool tenant_tombstone_clears(const struct tenant_tombstone *t, const struct catalog_collection *c)
{
    for (size_t i = 0; i < t->left_len; i++) {
        if (slice_is(t->left[i], c->name)) {
            return false;
        }
    }
    return t->is_swept && c->revision < t->revision;
}
