/* Any bytes as the request of a call of gRPC, which the first byte chooses: what is not refused
 * with a text is a target and a JSON object. The same bytes are also tried as the JSON of a reply,
 * which must become whole records, and as the beginning of a connection. */
#include "server/front/grpc/decode.h"
#include "server/front/grpc/encode.h"
#include "server/front/grpc/protobuf.h"
#include "server/service/operation.h"
#include "wire/first_bytes.h"

#include <stdint.h>
#include <stdlib.h>

#define BYTES_MAX (4u << 20)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void check(bool holds)
{
    if (!holds) {
        abort();
    }
}

static bool understood(enum shoal_err rc, const struct errbuf *why)
{
    check(rc == SHOAL_OK || ((rc == SHOAL_EINVAL || rc == SHOAL_ETOOBIG) && why->text[0] != '\0'));
    return rc == SHOAL_OK;
}

static void try_request(const struct grpc_method *method, struct slice message, struct buf *out)
{
    struct errbuf why = { 0 };
    struct json_builder builder;
    struct json_value body;
    struct json_doc *doc = NULL;
    const char *path = operation_named(method->operation)->path;
    if (understood(grpc_decode_target(method->request, message, path, out, &why), &why)) {
        for (size_t i = 0; i < out->len; i++) {
            check(out->data[i] > ' ' && out->data[i] <= '~');
        }
    }
    buf_reset(out);
    err_clear(&why);
    json_builder_init(&builder, BYTES_MAX);
    if (understood(grpc_decode_body(method->request, message, &builder, &body, &why), &why) &&
        json_print(body, out) == SHOAL_OK) {
        check(json_kind(body) == JSON_OBJECT);
        check(json_parse(buf_slice(out), &doc, &why) == SHOAL_OK);
        check(json_len(json_root(doc)) == json_len(body));
    }
    json_builder_release(&builder);
    json_free(doc);
}

static void try_reply(const struct grpc_method *method, struct slice text, struct buf *out)
{
    struct json_doc *doc = NULL;
    struct protobuf_record record;
    if (!method->is_typed && json_parse(text, &doc, NULL) == SHOAL_OK &&
        grpc_encode(method->reply, json_root(doc), out, NULL) == SHOAL_OK) {
        for (struct slice rest = buf_slice(out); rest.len > 0;) {
            check(protobuf_take(&rest, &record));
        }
    }
    json_free(doc);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct buf out;
    if (len == 0) {
        return 0;
    }
    const struct grpc_method *method = &grpc_methods[data[0] % grpc_methods_len];
    const struct slice bytes = slice_make(data + 1, len - 1);
    buf_init(&out, BYTES_MAX);
    try_request(method, bytes, &out);
    buf_reset(&out);
    try_reply(method, bytes, &out);
    buf_release(&out);
    check(first_bytes_needed(bytes) <= FIRST_BYTES_MAX);
    check(first_bytes_judge(bytes) != FIRST_BYTES_HTTP2 || bytes.data[0] == 'P');
    return 0;
}
