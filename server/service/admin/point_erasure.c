#include "server/service/admin/point_erasure.h"

#include "base/json/json_members.h"
#include "query/own.h"
#include "query/readers.h"
#include "server/gateway/protected_point.h"
#include "server/service/admin/erasure.h"
#include "server/service/points/points.h"
#include "server/service/request.h"

#define POINTS_MAX 1000

/* --- documents -------------------------------------------------------------------------------- */

static struct protection erasure_in(struct call *call, const struct collection *c)
{
    return (struct protection){
        .scope = protection_scope(PROTECT_ERASURES, slice_from_str(c->name)),
        .time_us = protection_log_now(call_directory(call)),
        .value = PROTECTION_ERASED,
    };
}

static enum shoal_err log_erasure(struct call *call, const struct collection *c,
                                  struct protections *p)
{
    TRY_PREFIX(protection_log_write(call_directory(call), p, call->ctx.deadline_ns, &call->why),
               &call->why, "a restore would undo the erasure");
    return protected_points_check(call_directory(call), c, &call->why);
}

enum shoal_err erasure_log_documents(struct call *call, const struct slice *ids, size_t len)
{
    SCOPED(protections_release) struct protections p = protections_make();
    const struct collection *c = call->part;
    struct protection entry = erasure_in(call, c);
    struct slice tenant = SLICE_LIT("");
    struct json_value owner;
    if (collection_owner(c).len > 0) {
        TRY(request_parse(call, collection_owner(c), &owner));
        tenant = json_string_or(owner, READERS_TENANT, "");
    }
    for (size_t g = 0; g < c->groups_len; g++) {
        for (size_t i = 0; i < len; i++) {
            entry.key = protected_document_key(collection_group_key(c, g), tenant, ids[i]);
            TRY(protections_add(&p, entry));
        }
    }
    return log_erasure(call, c, &p);
}

/* --- points ----------------------------------------------------------------------------------- */

struct point_erasure {
    struct point_id *ids;
    size_t len;
};

static const struct json_type id_type = { .size = sizeof(struct point_id),
                                          .schema = "{\"type\":[\"integer\",\"string\"]}",
                                          .take = request_take_id };

static const struct json_key request_keys[] = {
    { JSON_FIELD_LIST("points", struct point_erasure, ids, len, id_type), .required = true,
      .description = "The ids of up to 1,000 points." },
    { REQUEST_SHARD_KEY },
};

/* The deletion of a head takes its document along, and so must a restore. */
static enum shoal_err add_heads(struct call *call, const struct collection *c,
                                const struct query_records *found, struct protection entry,
                                struct protections *p)
{
    for (size_t i = 0; i < found->len; i++) {
        struct protected_point point;
        TRY(protected_point_read(c, &found->records[i], call->arena, &point));
        entry.key = point.document;
        TRY(point.is_head ? protections_add(p, entry) : SHOAL_OK);
    }
    return SHOAL_OK;
}

static enum shoal_err log_points(struct call *call, const struct collection *c,
                                 const struct point_id *ids, size_t len,
                                 const struct query_records *found)
{
    SCOPED(protections_release) struct protections p = protections_make();
    struct protection entry = erasure_in(call, c);
    TRY(add_heads(call, c, found, entry, &p));
    for (size_t g = 0; g < c->groups_len; g++) {
        for (size_t i = 0; i < len; i++) {
            entry.key = protected_point_key(collection_group_key(c, g), &ids[i]);
            TRY(protections_add(&p, entry));
        }
    }
    return log_erasure(call, c, &p);
}

static enum shoal_err erase_points(struct call *call, const void *request, void *reply)
{
    const struct point_erasure *in = request;
    struct documents_erased *out = reply;
    struct op op = { .kind = OP_DELETE, .points = in->ids, .points_len = (uint32_t)in->len };
    struct query_records found;
    struct query_written written;
    if (in->len == 0 || in->len > POINTS_MAX) {
        return err_set(&call->why, SHOAL_EVALIDATION, "points: give from 1 to %d ids", POINTS_MAX);
    }
    call->ctx.latest = true;
    call->options.wait = true;
    TRY(query_fetch(call->part, &call->ctx, in->ids, in->len,
                    &(struct shard_fetch){ .with_payload = true }, &found, &call->why));
    TRY(points_prepare_op(call, &op));
    TRY(points_write(call, call->part, &op, 0, &written));
    out->deleted = found.len;
    TRY(log_points(call, call->part, in->ids, in->len, &found));
    return erasure_run(call, slice_from_str(call->part->name), &out->receipt);
}

enum shoal_err erasure_log_matching(struct call *call, const struct collection *c,
                                    const struct filter *filter)
{
    struct query_context ctx = call->ctx;
    struct shard_scroll q = { .limit = OP_POINTS_MAX, .filter = filter };
    struct point_id next;
    ctx.latest = true;
    for (struct query_records page = { .has_next = true }; page.has_next;) {
        TRY(query_scroll(c, &ctx, &q, &page, &call->why));
        struct point_id *ids = arena_array(call->arena, page.len + 1, sizeof(*ids));
        TRY_ALLOC(ids);
        for (size_t i = 0; i < page.len; i++) {
            ids[i] = page.records[i].id;
        }
        TRY(log_points(call, c, ids, page.len, &(struct query_records){ .len = 0 }));
        next = page.next;
        q.offset = &next;
    }
    return SHOAL_OK;
}

const struct handler erase_points_handler = {
    .summary = "Deletes points, erases them from the disks of all nodes, and returns a receipt.",
    .request = &(const struct json_type){ JSON_OBJECT_TYPE(struct point_erasure, request_keys),
                                          .manner = JSON_OF_SETTINGS },
    .reply = &documents_erased_type,
    .in_collection = true,
    .run = erase_points,
    .example = "{\"points\": [4711]}",
};
