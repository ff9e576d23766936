/* The operations of /v1/files keep uploads (rag/background/retention.h) for vector stores. They
 * also serve the other documents that citations name (document_file.h). */
#include "rag/background/retention.h"
#include "rag/front/openai/document_file.h"
#include "rag/front/openai/store_files.h"
#include "rag/front/routes.h"
#include "server/front/http/args.h"
#include "server/front/http/call.h"
#include "server/front/http/multipart.h"
#include "server/front/v1/typed.h"

#include <inttypes.h>

#define FILENAME_BYTES_MAX 900
#define FILES_PAGE_MAX 10000

CONSTANT_TYPE(const_file, "\"file\"");
CONSTANT_TYPE(const_processed, "\"processed\"");

static const struct json_key file_keys[] = {
    { JSON_FIELD("id", struct retained, id), .description = "The file's id." },
    { JSON_FIELD_BY("object", const_file) },
    { JSON_FIELD_AS("filename", struct retained, document, file_name_type) },
    { JSON_FIELD("bytes", struct retained, bytes), .description = "Its size." },
    { JSON_FIELD("purpose", struct retained, purpose), .description = "The value that was given." },
    { JSON_FIELD("created_at", struct retained, created_s), .description = "Seconds since 1970." },
    { JSON_FIELD_OPT("expires_at", struct retained, expires_s),
      .description = "Seconds since 1970." },
    { JSON_FIELD_BY("status", const_processed) },
};
static const struct json_type file_type = { .name = "UploadedFile",
                                            JSON_OBJECT_TYPE(struct retained, file_keys) };

/* --- uploads ---------------------------------------------------------------------------------- */

struct upload_form {
    struct multipart_part file;
    struct slice purpose;
    uint64_t keep_s;
};

static enum shoal_err take_field(void *arg, const struct multipart_part *part, struct errbuf *why)
{
    struct upload_form *form = arg;
    const uint64_t keep_s_max = form->keep_s;
    if (slice_is(part->name, "file") && form->file.name.len == 0) {
        form->file = *part;
    } else if (slice_is(part->name, "purpose")) {
        form->purpose = part->bytes;
    } else if (slice_is(part->name, "expires_after[seconds]")) {
        if (!rest_read_number(part->bytes, keep_s_max, &form->keep_s) || form->keep_s == 0) {
            return err_set(why, SHOAL_EINVAL,
                           "expires_after: seconds must be from 1 to %" PRIu64 " (--keep-uploads)",
                           keep_s_max);
        }
    } else if (!slice_is(part->name, "expires_after[anchor]") ||
               !slice_is(part->bytes, "created_at")) {
        return err_set(why, SHOAL_EINVAL, "%.*s: the form takes no such field or value",
                       (int)part->name.len, part->name.data);
    }
    return SHOAL_OK;
}

static enum shoal_err read_form(struct rest_call *call, struct upload_form *out)
{
    struct errbuf *why = &call->base.why;
    struct slice type = SLICE_LIT("");
    (void)http_request_field(call->req, "Content-Type", &type);
    TRY(multipart_split(type, call->req->body, take_field, out, why));
    const struct slice name = out->file.filename;
    if (name.len == 0 || name.len > FILENAME_BYTES_MAX || !json_is_utf8(name)) {
        return err_set(why, SHOAL_EINVAL, "file: needs a filename of 1 to %d bytes in UTF-8",
                       FILENAME_BYTES_MAX);
    }
    return slice_is(out->purpose, "assistants") || slice_is(out->purpose, "user_data")
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL, "purpose: must be assistants or user_data");
}

enum shoal_err rest_upload_file(struct rest_call *call)
{
    struct call *base = &call->base;
    struct upload_form form = { .keep_s = retention_keep_s(base, RETAINED_FILE) };
    struct retained file = { .bytes = 0 };
    if (form.keep_s == 0) {
        return err_set(&base->why, SHOAL_EUNSUPPORTED, "uploads; see --keep-uploads");
    }
    TRY(read_form(call, &form));
    TRY(retention_new_id(base, FILE_ID_PREFIX, &file.id));
    char document[DOCUMENT_ID_MAX];
    (void)snprintf(document, sizeof(document), "%s/%.*s", file.id.data, (int)form.file.filename.len,
                   form.file.filename.data);
    file.document = slice_from_str(document);
    file.purpose = form.purpose;
    file.created_s = retention_id_time_s(file.id);
    file.expires_s = file.created_s + form.keep_s;
    TRY(retention_put(base, RETAINED_FILE, &file, form.file.bytes, NULL));
    json_type_write(&call->w, &file_type, &file);
    return SHOAL_OK;
}

const struct handler create_upload_handler = {
    .summary = "Uploads a file for vector stores. The form has `file`, `purpose` and optionally "
               "`expires_after[seconds]`.",
    .request = JSON_OBJECT_OF(
        { JSON_FIELD_BY("file",
                        *JSON_TYPE(.schema = "{\"type\":\"string\",\"format\":\"binary\"}")),
          .description = "Up to 31 MiB." },
        { JSON_FIELD_BY("purpose", *JSON_ENUM("assistants", "user_data")),
          .description = "Both values mean the same." }),
    .request_media = "multipart/form-data",
    .reply = &file_type,
};

/* --- the other operations --------------------------------------------------------------------- */

static enum shoal_err list(struct call *call, const void *request, void *reply)
{
    const struct resource_query *q = request;
    struct resource_page *page = reply;
    struct retained *files = NULL;
    size_t len = 0;
    TRY(retention_list(call, RETAINED_FILE, &files, &len));
    for (size_t i = 0; i < len; i++) {
        if (q->purpose.len == 0 || slice_equal(q->purpose, files[i].purpose)) {
            files[page->len++] = files[i];
        }
    }
    page->items = files;
    return resource_page_cut(q, sizeof(*files), page, &call->why);
}

static const struct json_key list_keys[] = {
    PAGE_KEYS(FILES_PAGE_MAX),
    { JSON_FIELD_OPT("purpose", struct resource_query, purpose),
      .description = "Only the files with this purpose." },
};

const struct handler list_uploads_handler = {
    .summary = "Lists the caller's uploaded files.",
    .request = JSON_TYPE(JSON_OBJECT_TYPE(struct resource_query, list_keys),
                         .defaults = &(const struct resource_query){ .limit = FILES_PAGE_MAX }),
    .reply = JSON_TYPE(PAGE_OF(file_type)),
    .run = list,
};

static enum shoal_err get(struct call *call, const void *request, void *reply)
{
    (void)request;
    const struct slice id = call->names[0];
    return file_id_has_place(id) ? document_file_get(call, id, reply, NULL)
                                 : retention_get(call, RETAINED_FILE, id, reply);
}

const struct handler get_upload_handler = { .summary = "Describes an upload or a cited document.",
                                            .reply = &file_type,
                                            .run = get };

static enum shoal_err get_content(struct call *call, struct slice *out)
{
    struct retained file;
    if (file_id_has_place(call->names[0])) {
        return document_file_get(call, call->names[0], &file, out);
    }
    TRY(get(call, NULL, &file));
    return retention_read(call, &file, out);
}

enum shoal_err rest_read_upload(struct rest_call *call)
{
    return rest_send_bytes(call, "application/octet-stream", get_content);
}

const struct handler read_upload_handler = { .summary = "Downloads an upload or a cited document.",
                                             .reply_media = "application/octet-stream" };

static enum shoal_err delete_upload(struct call *call, const void *request, void *reply)
{
    struct retained file;
    struct slice key;
    struct json_value v;
    TRY(get(call, request, &file));
    struct file_place place = { .document = file.document };
    *(struct resource_deleted *)reply = (struct resource_deleted){ file.id, "file" };
    if (file_id_has_place(file.id)) {
        TRY(file_id_read(file.id, call->arena, &place, &call->why));
        return store_files_remove(call, &place);
    }
    for (struct json_iter it = json_iter(file.payload); json_next(&it, &key, &v);) {
        const size_t len = strlen(RETAINED_LINK_PREFIX);
        if (key.len > len && memcmp(key.data, RETAINED_LINK_PREFIX, len) == 0 &&
            json_string(v, &place.store)) {
            const enum shoal_err rc = store_files_remove(call, &place);
            TRY(rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc);
        }
    }
    return retention_delete(call, &file);
}

const struct handler delete_upload_handler = {
    .summary = "Deletes an upload from all vector stores too, or deletes a cited document.",
    .reply = &resource_deleted_type,
    .run = delete_upload,
};
