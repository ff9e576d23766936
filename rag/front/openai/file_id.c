#include "rag/front/openai/file_id.h"

#include "base/buf.h"
#include "base/hex.h"
#include "base/scope.h"
#include "rag/background/retention.h"

#include <string.h>

#define PLACE_PREFIX FILE_ID_PREFIX "doc-"
#define UPLOAD_ID_LEN (sizeof(FILE_ID_PREFIX) - 1 + RETAINED_ID_DIGITS)

bool file_is_upload(struct slice document)
{
    return document.len > UPLOAD_ID_LEN && document.data[UPLOAD_ID_LEN] == '/' &&
           slice_begins(document, FILE_ID_PREFIX) &&
           retention_id_time_s(slice_make(document.data, UPLOAD_ID_LEN)) > 0;
}

struct slice file_name_of(struct slice document)
{
    const size_t skipped = file_is_upload(document) ? UPLOAD_ID_LEN + 1 : 0;
    return slice_make(document.data + skipped, document.len - skipped);
}

static void write_name(struct json_writer *w, const void *document)
{
    json_put_string(w, file_name_of(*(const struct slice *)document));
}

const struct json_type file_name_type = { .schema = "{\"type\":\"string\"}",
                                          .write = write_name,
                                          .description = "The file's name, or the document's id." };

static void put_hex(struct buf *out, struct slice bytes)
{
    for (size_t i = 0; i < bytes.len; i++) {
        (void)buf_printf(out, "%02x", (unsigned char)bytes.data[i]);
    }
}

enum shoal_err file_id_make(const struct file_place *place, struct arena *arena, struct slice *out)
{
    if (file_is_upload(place->document)) {
        *out = slice_make(place->document.data, UPLOAD_ID_LEN);
        return SHOAL_OK;
    }
    SCOPED(buf_release) struct buf id = buf_make(arena->max);
    (void)buf_append_str(&id, PLACE_PREFIX);
    put_hex(&id, place->store);
    (void)buf_append_str(&id, "00");
    put_hex(&id, place->tenant);
    (void)buf_append_str(&id, "00");
    put_hex(&id, place->document);
    return buf_keep(&id, arena, out);
}

bool file_id_has_place(struct slice id)
{
    return slice_begins(id, PLACE_PREFIX);
}

enum shoal_err file_id_read(struct slice id, struct arena *arena, struct file_place *out,
                            struct errbuf *why)
{
    const size_t skipped = strlen(PLACE_PREFIX);
    const struct slice digits = slice_make(id.data + skipped, id.len - skipped);
    const size_t len = digits.len / 2;
    char *bytes = arena_array(arena, len + 3, 1); /* The zeros end each text that is missing. */
    TRY_ALLOC(bytes);
    const bool is_hex = hex_parse(digits, bytes);
    out->store = slice_from_str(bytes);
    out->tenant = slice_from_str(bytes + out->store.len + 1);
    const size_t at = out->store.len + out->tenant.len + 2;
    if (!is_hex || out->store.len == 0 || at >= len) {
        return err_set_about(why, ERR_ABOUT_REQUEST, SHOAL_ENOTFOUND, "no file has this id");
    }
    out->document = slice_make(bytes + at, len - at);
    return SHOAL_OK;
}
