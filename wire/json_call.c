#include "wire/json_call.h"

enum shoal_err json_call_read(struct slice message, struct slice *json, struct errbuf *why)
{
    struct arena unused; /* Only lists are allocated, and this reply has none. */
    arena_init(&unused, WIRE_MESSAGE_MAX);
    const enum shoal_err rc = wire_read_json(message, &unused, json, why);
    arena_release(&unused);
    return rc;
}

enum shoal_err json_call_parse(struct slice message, struct json_doc **out, struct errbuf *why)
{
    struct slice json;
    *out = NULL;
    const enum shoal_err rc = json_call_read(message, &json, why);
    return rc == SHOAL_OK ? json_parse(json, out, why) : rc;
}

enum shoal_err json_call_wait(struct transport_peer *peer, const char *op, struct slice json,
                              uint32_t timeout_ms, struct json_doc **out, struct errbuf *why)
{
    const struct wire_meta meta = { .timeout_ms = timeout_ms };
    const struct wire_call call = { .op = slice_from_str(op), .json = json };
    struct transport_reply *reply = NULL;
    struct buf request;
    *out = NULL;
    buf_init(&request, WIRE_MESSAGE_MAX);
    enum shoal_err rc = wire_encode_call(&request, WIRE_CALL, &meta, &call);
    if (rc == SHOAL_OK) {
        rc = transport_call_wait(peer, buf_slice(&request), timeout_ms, &reply, why);
    }
    buf_release(&request);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = json_call_parse(transport_reply_bytes(reply), out, why);
    transport_reply_free(reply);
    return rc;
}
