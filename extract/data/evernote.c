/* Evernote's export (.enex): each note stands under its title, with its properties, its text, and
 * its attached files, each read as its own kind. */
#include "base/scan.h"
#include "extract/attachment.h"
#include "extract/encoding.h"
#include "extract/kind.h"
#include "extract/mail/mime_face.h"
#include "extract/xml.h"

#include <stdio.h>

struct evernote {
    struct markup *out;
    struct buf text;       /* of the last element */
    struct buf title;      /* of the open note */
    struct buf file, name; /* of the open attachment */
    bool is_in_note;
    bool is_in_file;
};

static void open_element(void *arg, struct xml *xml, const char *name)
{
    struct evernote *e = arg;
    e->is_in_file = e->is_in_file || strcmp(name, "resource") == 0;
    e->text.len = 0;
    xml__gather(xml, strcmp(name, "file-name") == 0 ? &e->name : &e->text);
}

/* Times are written as 20250304T103000Z. */
static void put_property(struct evernote *e, const char *name, struct slice value)
{
    char time[] = "YYYY-MM-DD HH:MM UTC";
    if (value.len == 16 && value.data[8] == 'T' && line_has_only(value, "0123456789TZ")) {
        (void)snprintf(time, sizeof(time), "%.4s-%.2s-%.2s %.2s:%.2s UTC", value.data,
                       value.data + 4, value.data + 6, value.data + 9, value.data + 11);
        value = slice_from_str(time);
    }
    markup_labelled(e->out, slice_from_str(name), value);
}

static void put_bytes(void *arg, struct slice bytes)
{
    buf_append_slice(arg, bytes);
}

static void close_element(void *arg, const char *name)
{
    struct evernote *e = arg;
    const struct slice text = line_trim(buf_slice(&e->text));
    if (strcmp(name, "title") == 0 && !e->is_in_note) {
        buf_reset(&e->title);
        buf_append_slice(&e->title, text.len > 0 ? text : SLICE_LIT("(no title)"));
        e->is_in_note = markup_inner_begin(e->out, buf_cstr(&e->title));
    } else if (strcmp(name, "note") == 0 && e->is_in_note) {
        markup_inner_end(e->out);
        e->is_in_note = false;
    } else if (strcmp(name, "content") == 0) {
        markup_html(e->out, text);
    } else if (strcmp(name, "data") == 0) {
        mime_face_decode(MIME_BASE64, text, put_bytes, &e->file);
    } else if (strcmp(name, "resource") == 0) {
        markup_fail(e->out, e->file.failed);
        (void)attachment__write(e->out, buf_cstr(&e->name), NULL, buf_slice(&e->file));
        buf_reset(&e->file);
        buf_reset(&e->name);
        e->is_in_file = false;
    } else if (text.len > 0 && !e->is_in_file) {
        put_property(e, name, text);
    }
    e->text.len = 0;
}

enum shoal_err kind__evernote(struct slice bytes, struct markup *out, struct errbuf *why)
{
    struct evernote e = { .out = out };
    struct buf *const bufs[] = { &e.text, &e.title, &e.file, &e.name };
    const struct xml_reader reader = { .open = open_element, .close = close_element, .arg = &e };
    for (size_t i = 0; i < sizeof(bufs) / sizeof(bufs[0]); i++) {
        buf_init(bufs[i], ENCODING_TEXT_BYTES_MAX);
    }
    markup_title_file(out);
    enum shoal_err rc = xml__read_text(line_trim(bytes), &reader, why);
    if (rc == SHOAL_EPARSE && e.title.len > 0) { /* The notes so far are worth keeping. */
        markup_warn(out, "the rest of the export is not read: %s", err_why(why, rc));
        rc = SHOAL_OK;
    }
    if (e.is_in_note) {
        markup_inner_end(out);
    }
    for (size_t i = 0; i < sizeof(bufs) / sizeof(bufs[0]); i++) {
        markup_fail(out, bufs[i]->failed);
        buf_release(bufs[i]);
    }
    return rc;
}
