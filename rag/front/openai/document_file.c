#include "rag/front/openai/document_file.h"

#include "base/scope.h"
#include "rag/front/openai/file_id.h"
#include "rag/front/openai/subcall.h"
#include "rag/ingest/documents.h"
#include "server/service/request.h"

#include <string.h>

#define TEXT_ENDING ".txt"

struct file_opening {
    struct file_place place;
    struct retained *file;
    struct slice *content;
};

static enum shoal_err find(struct call *sub, struct file_opening *r, bool with_text,
                           struct document_info *out)
{
    const struct documents_query one = { .limit = 1,
                                         .ids = { .list = &r->place.document, .len = 1 },
                                         .with_text = with_text };
    struct documents_page page = { .len = 0 };
    TRY(documents_list(call_strict(sub), &one, &page));
    if (page.len == 0) {
        return request_not_found(sub, "file", r->file->id);
    }
    *out = page.list[0];
    return SHOAL_OK;
}

static enum shoal_err size_of(struct call *sub, const struct document_info *d, uint64_t *out)
{
    struct json_value size;
    *out = 0;
    if (d->size.len > 0) {
        TRY(request_parse(sub, d->size, &size));
        (void)json_u64(size, out); /* A client may have changed the payload. */
    }
    return SHOAL_OK;
}

static bool has_text_ending(struct slice name)
{
    const size_t len = strlen(TEXT_ENDING);
    return name.len >= len && slice_is(slice_make(name.data + name.len - len, len), TEXT_ENDING);
}

static enum shoal_err take_text(struct call *sub, struct file_opening *r, struct slice text)
{
    struct retained *file = r->file;
    if (text.len != file->bytes && !has_text_ending(file->document)) {
        SCOPED(buf_release) struct buf name = buf_make(sub->arena->max);
        (void)buf_append_slice(&name, file->document);
        (void)buf_append_str(&name, TEXT_ENDING);
        TRY(buf_keep(&name, sub->arena, &file->document));
    }
    file->bytes = text.len;
    if (r->content != NULL) {
        *r->content = text;
    }
    return SHOAL_OK;
}

static enum shoal_err read_document(struct call *sub, void *arg)
{
    struct file_opening *r = arg;
    struct document_info d = { .version = 0 };
    TRY(find(sub, r, false, &d));
    const bool is_kept = d.file.len > 0;
    if (!is_kept) {
        TRY(find(sub, r, true, &d));
    }
    r->file->document = r->place.document;
    r->file->created_s = (uint64_t)d.created_us / 1000000;
    r->file->expires_s = d.expires_at;
    TRY(size_of(sub, &d, &r->file->bytes));
    if (!is_kept) {
        return take_text(sub, r, d.text);
    }
    return r->content == NULL
               ? SHOAL_OK
               : documents_get_original(call_strict(sub), r->place.document, r->content);
}

enum shoal_err document_file_get(struct call *call, struct slice id, struct retained *out,
                                 struct slice *content)
{
    struct file_opening r = { .file = out, .content = content };
    *out = (struct retained){ .id = id, .purpose = SLICE_LIT("assistants") };
    TRY(file_id_read(id, call->arena, &r.place, &call->why));
    return subcall_run_at(call, "get_file", &r.place, read_document, &r);
}
