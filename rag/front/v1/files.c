/* The routes whose request or reply is the bytes of a file (rag/service/documents/files.h). */
#include "rag/service/documents/files.h"
#include "base/scope.h"
#include "rag/front/routes.h"
#include "rag/service/documents/documents.h"
#include "server/front/http/call.h"
#include "server/front/v1/typed.h"

#include <ctype.h>

#define DISPOSITION_MAX (3 * DOCUMENT_ID_MAX + 64)

const struct handler put_file_handler = {
    .summary = "Parses the file in the body, stores it as a document, and keeps its original.",
    .request_media = "application/octet-stream",
    .reply = &document_outcome_type,
};

const struct handler get_file_handler = {
    .summary = "Downloads the original of a document.",
    .reply_media = "application/octet-stream",
};

const struct handler get_page_handler = {
    .summary = "Renders a page of a document's original PDF file as a PNG image.",
    .reply_media = "image/png",
};

enum shoal_err rest_put_file(struct rest_call *call)
{
    struct document_outcome outcome;
    TRY(files_put(&call->base, call->req->body, &outcome));
    json_type_write(&call->w, &document_outcome_type, &outcome);
    return SHOAL_OK;
}

/* The bytes come from whoever may write. A browser must not guess their type, run them as a page of
 * this origin, or keep them for its next user. */
enum shoal_err rest_send_bytes(struct rest_call *call, const char *type,
                               enum shoal_err (*get)(struct call *call, struct slice *out))
{
    struct slice bytes;
    if (call->res == NULL) {
        return err_set(&call->base.why, SHOAL_EUNSUPPORTED, "files are downloaded by HTTP");
    }
    TRY(get(&call->base, &bytes));
    call->res->content_type = type;
    http_response_field(call->res, "X-Content-Type-Options", "nosniff");
    http_response_field(call->res, "Content-Security-Policy", "default-src 'none'; sandbox");
    http_response_field(call->res, "Cache-Control", "no-store");
    return buf_append_slice(call->body, bytes);
}

/* Names the download after the id's last part, escaped as RFC 8187 says. */
static enum shoal_err add_disposition(struct rest_call *call, struct slice id)
{
    const char *slash = memrchr(id.data, '/', id.len);
    struct buf text;
    struct slice value;
    buf_init(&text, DISPOSITION_MAX);
    (void)buf_append_str(&text, "attachment; filename*=UTF-8''");
    for (const char *at = slash == NULL ? id.data : slash + 1; at < id.data + id.len; at++) {
        const unsigned char c = (unsigned char)*at;
        const bool is_plain = (c < 0x80 && isalnum(c)) || c == '.' || c == '-' || c == '_';
        (void)(is_plain ? buf_append(&text, at, 1) : buf_printf(&text, "%%%02X", c));
    }
    TRY(buf_keep(&text, call->base.arena, &value));
    http_response_field(call->res, "Content-Disposition", value.data);
    return SHOAL_OK;
}

enum shoal_err rest_get_file(struct rest_call *call)
{
    TRY(rest_send_bytes(call, "application/octet-stream", files_get));
    return add_disposition(call, call->base.names[1]);
}

enum shoal_err rest_get_page(struct rest_call *call)
{
    return rest_send_bytes(call, "image/png", files_get_page);
}
