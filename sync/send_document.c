/* One document of a sender's request, as JSON. */
#include "base/base64.h"
#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "base/scope.h"
#include "sync/send.h"

static void put_original(struct json_writer *w, const void *bytes)
{
    SCOPED(buf_release) struct buf text = buf_make(SEND_BODY_MAX);
    base64_encode(buf_slice(bytes), &text);
    json_put_string(w, buf_slice(&text));
    w->out->failed = w->out->failed != SHOAL_OK ? w->out->failed : text.failed;
}

static void put_warnings(struct json_writer *w, const void *lines)
{
    json_put_lines(w, buf_slice(lines));
}

void sender__put_document(struct json_writer *w, const struct send_text *t)
{
    const struct ingest_file *f = t->file;
    const bool has_reader = t->reader.len > 0;
    const bool has_readers = f->readers != NULL && t->kind != SEND_ORIGINAL;
    const bool is_copy = t->kind == SEND_COPY;
    const bool is_file = t->name != NULL;
    const bool has_text = !is_copy && !is_file && t->kind != SEND_ORIGINAL;
    JSON_PUT(
        w, KV("id", f->id), KV_IF(f->address != NULL, KV("source", f->address)),
        KV("type", t->type), KV("hash", t->is_part ? t->hash : f->hash), KV("size", f->bytes),
        f->members, KV_IF(f->set != NULL, KV("set", f->set)),
        KV_IF(f->moved_from != NULL && t->kind != SEND_ORIGINAL, KV("moved_from", f->moved_from)),
        KV_IF(f->may_be_empty, KV_BOOL("allow_empty", true)),
        KV_IF(has_readers, KV_RAW("readers", slice_from_str(f->readers))),
        KV_IF(f->metadata != NULL, KV_RAW("metadata", slice_from_str(f->metadata))),
        KV_IF(f->original != NULL && !t->is_part, KV_RAW("original", slice_from_str(f->original))),
        KV_IF(f->modified_s > 0, KV("modified", f->modified_s)),
        KV_IF(t->line > 0, KV("line", t->line)), KV_IF(t->is_part, KV("part", t->part)),
        KV_IF(t->is_part, KV("last", t->is_last)),
        KV_IF(has_reader, KV("reader", buf_slice(&t->reader))),
        KV_IF(has_reader, KV("pages", t->pages)),
        KV_IF(t->original.len > 0, KV_BY("file", put_original, &t->original)),
        KV_IF(t->file_follows, KV_BOOL("file_follows", true)),
        KV_IF(t->warnings.len > 0, KV_BY("warnings", put_warnings, &t->warnings)),
        KV_IF(is_copy, KV_BOOL("reuse_ocr", true)), KV_IF(is_copy || is_file, KV("ocr", t->ocr)),
        KV_IF(is_file, KV_BY("data", put_original, &t->text)), KV_IF(is_file, KV("name", t->name)),
        KV_IF(is_file && t->encoding != NULL, KV("encoding", t->encoding)),
        KV_IF(is_file && !t->keeps_text, KV_BOOL("drop_original", true)),
        KV_IF(has_text, KV("text", buf_slice(&t->text))));
}
