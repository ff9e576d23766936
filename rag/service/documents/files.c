#include "rag/service/documents/files.h"

#include "base/scope.h"
#include "rag/ingest/extractor.h"
#include "rag/service/documents/plain_id.h"

enum shoal_err files_put(struct call *call, struct slice bytes, struct document_outcome *out)
{
    struct collection *c = NULL;
    uint8_t op_id[OP_ID_LEN];
    TRY(call_collection(call, &c));
    TRY(plain_id_check(c, call->names[1], &call->why));
    call_write_id(call, op_id);
    return documents_put_file(call->gateway, call->caller, call_strict(call), call->names[1], bytes,
                              op_id, out);
}

enum shoal_err files_get(struct call *call, struct slice *out)
{
    struct collection *c = NULL;
    const enum shoal_err rc = call_collection(call, &c);
    return rc == SHOAL_OK ? documents_get_original(call_strict(call), call->names[1], out) : rc;
}

enum shoal_err files_get_page(struct call *call, struct slice *out)
{
    struct point_id page;
    struct slice file;
    if (point_id_parse(call->names[2], &page) != SHOAL_OK || page.kind != POINT_ID_NUM ||
        page.value.num > UINT32_MAX) {
        return err_set(&call->why, SHOAL_EINVAL, "page: must be a whole number from 1");
    }
    TRY(files_get(call, &file));
    if (!documents_is_pdf(call->names[1], file)) {
        return err_set(&call->why, SHOAL_EINVAL, "only a PDF file has pictures of its pages");
    }
    SCOPED(buf_release) struct buf png = buf_make(EXTRACT_PAGE_BYTES_MAX);
    const enum shoal_err rc = extractor_render(call->gateway, &call->ctx, file,
                                               (uint32_t)page.value.num, &png, &call->why);
    return rc == SHOAL_OK ? buf_keep(&png, call->arena, out)
                          : documents_refuse_file(rc, &call->why);
}
