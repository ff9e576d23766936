/* Mails that Outlook has saved (.msg), after [MS-OXMSG], written like those of mail.c.
 *
 * A message, a recipient or an attachment is a storage. Each of its properties of variable length
 * is a stream that is named by its id and its type, and the others stand in one list. */
#include "base/scan.h"
#include "extract/attachment.h"
#include "extract/encoding.h"
#include "extract/kind.h"
#include "extract/letter.h"
#include "extract/mail/mail_text.h"
#include "extract/office/binary.h"
#include "extract/office/compound.h"

#include <stdio.h>

#define PATH_BYTES_MAX 1024
#define WINDOW_BYTES 4096

enum msg_property {
    MSG_SUBJECT = 0x0037,
    MSG_SENT = 0x0039,
    MSG_RECIPIENT_TYPE = 0x0C15,
    MSG_SENDER_NAME = 0x0C1A,
    MSG_SENDER_ADDRESS = 0x0C1F,
    MSG_DISPLAY_CC = 0x0E03,
    MSG_DISPLAY_TO = 0x0E04,
    MSG_DELIVERED = 0x0E06,
    MSG_BODY = 0x1000,
    MSG_RTF = 0x1009,
    MSG_HTML = 0x1013,
    MSG_NAME = 0x3001,
    MSG_ADDRESS = 0x3003,
    MSG_DATA = 0x3701,
    MSG_SHORT_FILE_NAME = 0x3704,
    MSG_FILE_NAME = 0x3707,
    MSG_MEDIA_TYPE = 0x370E,
    MSG_CONTENT_ID = 0x3712,
    MSG_SMTP_ADDRESS = 0x39FE,
    MSG_INTERNET_CODE_PAGE = 0x3FDE,
    MSG_CODE_PAGE = 0x3FFD,
    MSG_SENDER_SMTP_ADDRESS = 0x5D01,
};

enum msg_type { MSG_STORAGE = 0x000D, MSG_TEXT = 0x001E, MSG_UTF16 = 0x001F, MSG_BYTES = 0x0102 };

/* Bytes before the list of properties. */
enum msg_head { HEAD_OF_FILE = 32, HEAD_OF_ATTACHED = 24, HEAD_OF_OTHER = 8 };

struct msg {
    struct compound *file;
    struct markup *out;
    uint32_t code_page; /* 0: not known */
    struct buf stream;
    struct buf value;
};

/* --- properties ------------------------------------------------------------------------------- */

static bool join(char out[PATH_BYTES_MAX], const char *storage, const char *name)
{
    return snprintf(out, PATH_BYTES_MAX, "%s/%s", storage, name) < PATH_BYTES_MAX;
}

static bool path_of(char out[PATH_BYTES_MAX], const char *storage, enum msg_property id,
                    enum msg_type type)
{
    char name[32];
    (void)snprintf(name, sizeof(name), "__substg1.0_%04X%04X", (unsigned)id, (unsigned)type);
    return join(out, storage, name);
}

static bool read_path(struct msg *m, const char *path, struct buf *out)
{
    struct errbuf why = { .code = SHOAL_OK };
    const enum shoal_err rc = compound__read(m->file, path, out, &why);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        markup_warn(m->out, "a part of the mail is not read: %s", err_why(&why, rc));
    }
    return rc == SHOAL_OK;
}

static bool read_bytes(struct msg *m, const char *storage, enum msg_property id, enum msg_type type,
                       struct buf *out)
{
    char path[PATH_BYTES_MAX];
    return path_of(path, storage, id, type) && read_path(m, path, out);
}

/* Text that is not Unicode is in the code page of the mail. */
static void decode(struct msg *m, struct slice bytes, struct buf *out)
{
    char label[16] = "";
    struct buf room;
    struct slice text;
    buf_init(&room, ENCODING_TEXT_BYTES_MAX);
    if (m->code_page != 0) {
        (void)snprintf(label, sizeof(label), "cp%u", (unsigned)m->code_page);
    }
    bytes.len = bytes.len == 0 ? 0 : strnlen(bytes.data, bytes.len);
    if (encoding_read(m->out, bytes, slice_from_str(label), &room, &text, NULL) == SHOAL_OK) {
        buf_append_slice(out, text);
    } else {
        markup_warn(m->out, "a text of the mail is in no known encoding, and is not read");
    }
    buf_release(&room);
}

/* Empties *out and puts the text there. False when it is missing or blank. */
static bool read_text(struct msg *m, const char *storage, enum msg_property id, struct buf *out)
{
    buf_reset(out);
    if (read_bytes(m, storage, id, MSG_UTF16, &m->stream)) {
        letter__append_utf16(out, buf_slice(&m->stream));
    } else if (read_bytes(m, storage, id, MSG_TEXT, &m->stream)) {
        decode(m, buf_slice(&m->stream), out);
    }
    return !line_is_blank(buf_slice(out));
}

static struct slice read_list(struct msg *m, const char *storage, enum msg_head head)
{
    char path[PATH_BYTES_MAX];
    return join(path, storage, "__properties_version1.0") && read_path(m, path, &m->stream)
               ? binary__from(buf_slice(&m->stream), head)
               : slice_make("", 0);
}

static uint64_t number_in(struct slice list, enum msg_property id)
{
    for (size_t at = 0; at < list.len; at += 16) {
        if (binary__u16(list, at + 2) == id) {
            return binary__u64(list, at + 8);
        }
    }
    return 0;
}

/* --- headers ---------------------------------------------------------------------------------- */

/* "Ada <ada@example.org>". Exchange has addresses of its own too, which say nothing to people. */
static void append_person(struct msg *m, const char *storage, const enum msg_property ids[3],
                          struct buf *to)
{
    const size_t begin = to->len;
    if (read_text(m, storage, ids[0], &m->value)) {
        buf_append_slice(to, buf_slice(&m->value));
    }
    for (size_t i = 1; i < 3; i++) {
        if (!read_text(m, storage, ids[i], &m->value) ||
            memchr(m->value.data, '@', m->value.len) == NULL) {
            continue;
        }
        if (to->len == begin) {
            buf_append_slice(to, buf_slice(&m->value));
        } else if (memmem(to->data + begin, to->len - begin, m->value.data, m->value.len) == NULL) {
            buf_printf(to, " <%.*s>", (int)m->value.len, m->value.data);
        }
        return;
    }
}

static void append_recipients(struct msg *m, const char *storage, uint32_t type, struct buf *to)
{
    static const enum msg_property ids[] = { MSG_NAME, MSG_SMTP_ADDRESS, MSG_ADDRESS };
    const char *before = type == 1 ? "\nTo: " : "\nCc: ";
    const size_t begin = to->len;
    struct buf names;
    buf_init(&names, COMPOUND_STREAM_BYTES_MAX);
    (void)compound__list(m->file, storage, "__recip_version1.0_", &names);
    for (size_t at = 0; at < names.len; at += strlen(names.data + at) + 1) {
        char path[PATH_BYTES_MAX];
        if (join(path, storage, names.data + at) &&
            (number_in(read_list(m, path, HEAD_OF_OTHER), MSG_RECIPIENT_TYPE) & 0xF) == type) {
            buf_append_str(to, to->len == begin ? before : ", ");
            append_person(m, path, ids, to);
        }
    }
    buf_release(&names);
    if (to->len == begin &&
        read_text(m, storage, type == 1 ? MSG_DISPLAY_TO : MSG_DISPLAY_CC, &m->value)) {
        buf_printf(to, "%s%.*s", before, (int)m->value.len, m->value.data);
    }
}

static void put_headers(struct msg *m, const char *storage, uint64_t time)
{
    static const enum msg_property ids[] = { MSG_SENDER_NAME, MSG_SENDER_SMTP_ADDRESS,
                                             MSG_SENDER_ADDRESS };
    static const char from[] = "From: ";
    char date[COMPOUND_DATE_MAX];
    struct buf lines;
    buf_init(&lines, COMPOUND_STREAM_BYTES_MAX);
    buf_append_str(&lines, from);
    append_person(m, storage, ids, &lines);
    markup_meta(m->out, "author", line_from(buf_slice(&lines), strlen(from)));
    lines.len = lines.len == strlen(from) ? 0 : lines.len;
    append_recipients(m, storage, 1, &lines);
    append_recipients(m, storage, 2, &lines);
    if (compound__date(time, date)) {
        markup_meta(m->out, "date", slice_from_str(date));
        buf_printf(&lines, "\nDate: %s", date);
    }
    if (read_text(m, storage, MSG_SUBJECT, &m->value)) {
        markup_subject(m->out, buf_slice(&m->value));
    }
    markup_paragraph(m->out, buf_slice(&lines));
    buf_release(&lines);
}

/* --- the text --------------------------------------------------------------------------------- */

/* [MS-OXRTFCP]: each bit of a byte announces a literal byte, or a reference into a window that
 * begins with these words. A reference to the place of writing ends it. */
static void unpack_rtf(struct slice packed, struct buf *out)
{
    static const char words[] =
        "{\\rtf1\\ansi\\mac\\deff0\\deftab720{\\fonttbl;}{\\f0\\fnil \\froman \\fswiss \\fmodern "
        "\\fscript \\fdecor MS Sans SerifSymbolArialTimes New RomanCourier{\\colortbl\\red0\\green0"
        "\\blue0\r\n\\par \\pard\\plain\\f0\\fs20\\b\\i\\u\\tab\\tx";
    _Static_assert(sizeof(words) == 207 + 1, "the window begins with 207 bytes");
    char window[WINDOW_BYTES] = { 0 };
    size_t end = sizeof(words) - 1;
    if (line_begins(binary__from(packed, 8), "MELA")) { /* not packed */
        buf_append_slice(out, binary__from(packed, 16));
        return;
    }
    memcpy(window, words, end);
    uint32_t bits = 1; /* those still to come, below a 1 */
    for (size_t at = 16; at < packed.len; bits >>= 1) {
        bits = bits == 1 ? 0x100 | binary__u8(packed, at++) : bits;
        const uint32_t byte = binary__u8(packed, at++);
        const uint32_t reference = (bits & 1) != 0 ? byte << 8 | binary__u8(packed, at++) : 0;
        if ((bits & 1) != 0 && reference >> 4 == end) {
            return;
        }
        for (size_t i = 0; i < ((bits & 1) != 0 ? (reference & 0xF) + 2 : 1); i++) {
            window[end] = (bits & 1) != 0 ? window[((reference >> 4) + i) % WINDOW_BYTES]
                                          : (char)byte;
            buf_append_char(out, window[end]);
            end = (end + 1) % WINDOW_BYTES;
        }
    }
}

/* The plain text is taken, unless it has lost a table. RTF may have HTML within it. */
static void put_body(struct msg *m, const char *storage)
{
    struct errbuf why = { .code = SHOAL_OK };
    struct buf rich;
    buf_init(&rich, COMPOUND_STREAM_BYTES_MAX);
    if (!read_text(m, storage, MSG_HTML, &rich) &&
        read_bytes(m, storage, MSG_HTML, MSG_BYTES, &m->stream)) {
        decode(m, buf_slice(&m->stream), &rich);
    }
    const bool is_rtf = line_is_blank(buf_slice(&rich)) &&
                        read_bytes(m, storage, MSG_RTF, MSG_BYTES, &m->stream);
    if (is_rtf) {
        buf_reset(&rich);
        unpack_rtf(buf_slice(&m->stream), &rich);
    }
    const struct slice text = buf_slice(&rich);
    const bool is_richer = mail_text__needs_html(text) ||
                           (kind__is_rtf(text) &&
                            (slice_contains(text, "\\trowd") || slice_contains(text, "\\strike")));
    if (!is_richer && read_text(m, storage, MSG_BODY, &m->value)) {
        mail_text__write(m->out, buf_slice(&m->value), MAIL_FIXED, NULL);
    } else if (!is_rtf && text.len > 0) {
        markup_html(m->out, text);
    } else if (is_rtf && (!kind__is_rtf(text) || kind__rtf(text, m->out, &why) != SHOAL_OK)) {
        markup_warn(m->out, "the text of the mail is damaged, and not read");
    }
    markup_fail(m->out, rich.failed);
    buf_release(&rich);
}

/* --- attachments ------------------------------------------------------------------------------ */

static void put_message(struct msg *m, const char *storage, enum msg_head head);

/* A storage in place of the data is a message, or the object of another program. */
static void put_storage(struct msg *m, const char *storage, struct buf *name)
{
    if (compound__list(m->file, storage, "__substg1.0_", NULL) == 0) {
        attachment__warn_embedded(m->out, 1);
        return;
    }
    (void)read_text(m, storage, MSG_SUBJECT, name);
    if (!markup_inner_begin(m->out, buf_cstr(name))) {
        markup_warn(m->out, "a mail within more than %d others is not read", MARKUP_INNER_MAX);
        return;
    }
    const uint32_t code_page = m->code_page;
    put_message(m, storage, HEAD_OF_ATTACHED);
    m->code_page = code_page;
    markup_inner_end(m->out);
}

static void put_attachment(struct msg *m, const char *storage)
{
    char path[PATH_BYTES_MAX];
    struct buf name;
    struct buf type;
    buf_init(&name, COMPOUND_STREAM_BYTES_MAX);
    buf_init(&type, COMPOUND_STREAM_BYTES_MAX);
    (void)(read_text(m, storage, MSG_FILE_NAME, &name) ||
           read_text(m, storage, MSG_SHORT_FILE_NAME, &name) ||
           read_text(m, storage, MSG_NAME, &name));
    const bool is_picture = read_text(m, storage, MSG_MEDIA_TYPE, &type) &&
                            line_begins(buf_slice(&type), "image/");
    const bool is_in_text = is_picture && read_text(m, storage, MSG_CONTENT_ID, &m->value);
    if (path_of(path, storage, MSG_DATA, MSG_STORAGE) && compound__has(m->file, path)) {
        put_storage(m, path, &name);
    } else if (is_in_text && read_bytes(m, storage, MSG_DATA, MSG_BYTES, &m->stream)) {
        attachment__warn_picture(m->out, m->stream.len);
    } else if (!is_in_text && read_bytes(m, storage, MSG_DATA, MSG_BYTES, &m->stream)) {
        (void)attachment__write(m->out, buf_cstr(&name), buf_cstr(&type), buf_slice(&m->stream));
    } else if (!is_in_text) {
        markup_warn(m->out, "%.*s is not read: the mail only refers to it", (int)name.len,
                    name.len == 0 ? "" : name.data);
    }
    buf_release(&name);
    buf_release(&type);
}

static void put_message(struct msg *m, const char *storage, enum msg_head head)
{
    const struct slice list = read_list(m, storage, head);
    const uint64_t sent = number_in(list, MSG_SENT);
    const uint32_t code_page = (uint32_t)number_in(list, MSG_CODE_PAGE);
    m->code_page = code_page != 0 ? code_page : (uint32_t)number_in(list, MSG_INTERNET_CODE_PAGE);
    put_headers(m, storage, sent != 0 ? sent : number_in(list, MSG_DELIVERED));
    put_body(m, storage);
    struct buf names;
    buf_init(&names, COMPOUND_STREAM_BYTES_MAX);
    (void)compound__list(m->file, storage, "__attach_version1.0_", &names);
    for (size_t at = 0; at < names.len && markup_is_wanted(m->out);
         at += strlen(names.data + at) + 1) {
        char path[PATH_BYTES_MAX];
        if (join(path, storage, names.data + at)) {
            put_attachment(m, path);
        }
    }
    buf_release(&names);
}

enum shoal_err compound__msg(struct compound *c, struct markup *out, struct errbuf *why)
{
    (void)why;
    struct msg m = { .file = c, .out = out };
    buf_init(&m.stream, COMPOUND_STREAM_BYTES_MAX);
    buf_init(&m.value, COMPOUND_STREAM_BYTES_MAX);
    put_message(&m, ".", HEAD_OF_FILE);
    buf_release(&m.stream);
    buf_release(&m.value);
    return SHOAL_OK;
}
