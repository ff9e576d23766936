#include "server/service/points/expiry_check.h"

#include "base/point/hidden_members.h"
#include "base/scope.h"
#include "server/directory/directory_version.h"
#include "shard/field/datetime.h"
#include "shard/field/json_path.h"
#include "shard/state/marks.h"

static enum shoal_err refuse_hides(struct errbuf *why)
{
    return err_set(why, SHOAL_EVALIDATION,
                   HIDES_MEMBER ": this member of a payload is Shoal's own; choose another name");
}

static enum shoal_err refuse_time(struct errbuf *why)
{
    return err_set(why, SHOAL_EVALIDATION,
                   EXPIRES_MEMBER ": must be a time such as \"2030-01-31T12:00:00Z\", or null");
}

static enum shoal_err check_members(struct json_value payload, bool *expires, struct errbuf *why)
{
    struct slice key;
    struct slice text;
    struct json_value v;
    int64_t us = 0;
    for (struct json_iter it = json_iter(payload); json_next(&it, &key, &v);) {
        if (json_kind(v) != JSON_NULL && slice_is(key, HIDES_MEMBER)) {
            return refuse_hides(why);
        }
        if (json_kind(v) != JSON_NULL && slice_is(key, EXPIRES_MEMBER)) {
            TRY(json_string(v, &text) && datetime_parse(text, &us) ? SHOAL_OK : refuse_time(why));
            *expires = true;
        }
    }
    return SHOAL_OK;
}

/* A merge below a member makes an object or a list of it. A wrong path is refused later. */
static enum shoal_err check_path(struct call *call, struct json_value patch)
{
    struct slice text;
    struct json_path path;
    const enum shoal_err rc = json_get_string(patch, "key", &text)
                                  ? json_path_parse(text, call->arena, &path, NULL)
                                  : SHOAL_EPARSE;
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOMEM ? rc : SHOAL_OK;
    }
    if (slice_is(path.steps[0].key, HIDES_MEMBER)) {
        return refuse_hides(&call->why);
    }
    return slice_is(path.steps[0].key, EXPIRES_MEMBER) ? refuse_time(&call->why) : SHOAL_OK;
}

static enum shoal_err check_payload(struct call *call, enum op_kind kind, struct slice payload,
                                    bool *expires)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    TRY(json_parse(payload, &doc, &call->why));
    if (json_kind(json_root(doc)) != JSON_OBJECT) {
        return SHOAL_OK;
    }
    return kind == OP_MERGE_PAYLOAD ? check_path(call, json_root(doc))
                                    : check_members(json_root(doc), expires, &call->why);
}

enum shoal_err expiry_check_op(struct call *call, const struct op *op)
{
    const bool writes = op->payloads != NULL &&
                        (op->kind == OP_UPSERT || op->kind == OP_SET_PAYLOAD ||
                         op->kind == OP_OVERWRITE_PAYLOAD || op->kind == OP_MERGE_PAYLOAD);
    bool expires = false;
    for (uint32_t i = 0; writes && i < op_payloads_len(op->kind, op->points_len); i++) {
        if (op->kind == OP_MERGE_PAYLOAD || marks_may_be_in(op->payloads[i])) {
            TRY(check_payload(call, op->kind, op->payloads[i], &expires));
        }
    }
    return expires
               ? directory_require(call_directory(call), CLUSTER_0_7, EXPIRES_MEMBER, &call->why)
               : SHOAL_OK;
}
