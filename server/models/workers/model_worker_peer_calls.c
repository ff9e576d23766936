#include "server/models/workers/model_worker_peer_calls.h"

#include "base/json/json_members.h"
#include "server/models/workers/model_transfer.h"

static enum shoal_err run(struct model_cache *cache, struct lent_parts *lent,
                          const struct wire_worker_call *call, struct json_value arg,
                          struct buf *out, struct errbuf *why)
{
    if (lent_parts_is_call(call->op)) {
        return lent_parts_answer(lent, call, arg, out, why);
    }
    struct listed_model file;
    const bool has_file = model_cache_file(cache, json_string_or(arg, "name", ""), &file);
    return model_transfer_answer(has_file ? &file : NULL, call->op, arg, out, why);
}

enum shoal_err peer_call_answer(struct model_cache *cache, struct lent_parts *lent,
                                const struct frame *f, struct arena *arena, struct buf *reply,
                                struct errbuf *why)
{
    struct wire_worker_call call;
    struct json_doc *arg = NULL;
    enum shoal_err rc = wire_decode_worker_call(f, arena, &call, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = json_parse(call.json, &arg, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct buf out;
    buf_init(&out, WIRE_PIECE_MAX);
    rc = run(cache, lent, &call, json_root(arg), &out, why);
    if (rc == SHOAL_OK) {
        const struct slice bytes = buf_slice(&out);
        rc = wire_reply_piece_reply(reply, f->kind, f->trace_id, &bytes);
    }
    buf_release(&out);
    json_free(arg);
    return rc;
}
