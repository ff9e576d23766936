#include "query/shard_calls.h"

#include "base/json/json.h"
#include "query/info_json.h"
#include "query/segments.h"

#include <inttypes.h>
#include <stdio.h>

static const char *const names[SHARD_REQUEST_KINDS] = {
    [SHARD_INFO] = "shard.info",
    [SHARD_SEGMENTS] = "shard.segments",
    [SHARD_OPTIMIZE] = "shard.optimize",
    [SHARD_VERIFY] = "shard.verify",
};

const char *shard_call_name(enum shard_request_kind kind)
{
    return names[kind];
}

enum shoal_err shard_call_encode(struct buf *out, const struct wire_meta *meta,
                                 const struct shard_request *q)
{
    char json[48];
    const int n = snprintf(json, sizeof(json), "{\"shard\":%" PRIu64 "}", q->shard);
    const struct wire_call call = { .op = slice_from_str(names[q->kind]),
                                    .json = slice_make(json, (size_t)n) };
    return wire_encode_call(out, WIRE_CALL, meta, &call);
}

enum shoal_err shard_call_parse(const struct wire_call *call, struct shard_request *q,
                                struct errbuf *why)
{
    struct json_doc *doc = NULL;
    struct json_value v;
    enum shard_request_kind kind = 0;
    while (kind < SHARD_REQUEST_KINDS &&
           (names[kind] == NULL || !slice_is(call->op, names[kind]))) {
        kind++;
    }
    if (kind == SHARD_REQUEST_KINDS) {
        return err_set(why, SHOAL_EPROTO, "unknown call \"%.*s\"", (int)call->op.len,
                       call->op.data);
    }
    *q = (struct shard_request){ .kind = kind };
    enum shoal_err rc = json_parse(call->json, &doc, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!json_get(json_root(doc), "shard", &v) || !json_u64(v, &q->shard)) {
        rc = err_set(why, SHOAL_EPROTO, "a call about a shard wants {\"shard\": id}");
    }
    json_free(doc);
    return rc;
}

enum shoal_err shard_call_print(enum shard_request_kind kind, const struct shard_answer *a,
                                struct buf *json)
{
    switch (kind) {
    case SHARD_INFO: return shard_info_print(&a->info, a->fields, a->fields_len, json);
    case SHARD_SEGMENTS: return shard_segments_print(a->segments, a->len, json);
    default: return buf_append_str(json, "{}");
    }
}

enum shoal_err shard_call_read(enum shard_request_kind kind, struct slice json, struct arena *arena,
                               struct shard_answer *a)
{
    switch (kind) {
    case SHARD_INFO:
        return shard_info_parse(json, arena, &a->info, &a->fields, &a->fields_len, &a->why);
    case SHARD_SEGMENTS: return shard_segments_parse(json, arena, &a->segments, &a->len, &a->why);
    default: return SHOAL_OK;
    }
}
