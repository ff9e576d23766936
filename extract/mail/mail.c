/* Mails (.eml, files of a Maildir) and mailboxes (mbox).
 *
 * A mail is its subject, who wrote it when to whom, the text once even if it was sent in two forms,
 * and its attachments, each converted as a file of its own kind would be. In a mailbox each mail
 * stands under its subject. */
#include "base/scan.h"
#include "extract/attachment.h"
#include "extract/encoding.h"
#include "extract/kind.h"
#include "extract/mail/mail_text.h"
#include "extract/mail/mime.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define PARTS_DEPTH_MAX 20
#define TYPE_BYTES_MAX 256
#define HEADERS_BYTES_MAX (256u << 10) /* that tell a mail from other files */

struct mail {
    struct markup *out;
    struct buf room;  /* a body without its transfer encoding */
    struct buf value; /* of a header */
    struct buf signatures;
};

/* --- mail or not ------------------------------------------------------------------------------ */

/* "From somebody@somewhere Sat Jan  3 01:05:34 1996" begins each mail of a mailbox. Git begins
 * patches with a hash in that place. */
static bool is_envelope(struct slice line)
{
    const char *blank = line.len > 6 ? memchr(line.data + 6, ' ', line.len - 6) : NULL;
    size_t word = blank == NULL ? 0 : (size_t)(blank - line.data) - 5;
    return line.len > 5 && memcmp(line.data, "From ", 5) == 0 && word != 40 &&
           memchr(line.data, ':', line.len) != NULL;
}

/* Apple's mail program puts the number of bytes before the mail, and settings behind it. */
static struct slice without_frame(struct slice bytes)
{
    struct text_lines lines = lines_of(bytes);
    size_t len = 0;
    if (!lines_next(&lines) || line_trim(lines.line).len == 0) {
        return bytes;
    }
    struct slice number = line_trim(lines.line);
    for (size_t i = 0; i < number.len; i++) {
        if (number.data[i] < '0' || number.data[i] > '9' || i > 9) {
            return bytes;
        }
        len = 10 * len + (size_t)(number.data[i] - '0');
    }
    return slice_make(lines.rest.data, len < lines.rest.len ? len : lines.rest.len);
}

/* Who sent it, and two more headers that only mails have together. A page that Word has saved as a
 * web archive has no sender. */
static bool has_headers(struct slice bytes)
{
    static const char *const senders[] = { "From:", "Received:", "Return-Path:", "Delivered-To:",
                                           "Content-Type: multipart/" };
    static const char *const others[] = { "Subject:",      "Date:", "Message-ID:",
                                          "MIME-Version:", "To:",   "Content-Type:" };
    struct text_lines lines = lines_of(without_frame(bytes));
    bool has_sender = false;
    size_t found = 0;
    while (lines_next(&lines) && lines.line.len > 0) {
        size_t name = 0;
        while (name < lines.line.len && lines.line.data[name] > ' ' &&
               lines.line.data[name] != ':') {
            name++;
        }
        bool is_header = name > 0 && name < lines.line.len && lines.line.data[name] == ':';
        bool goes_on = lines.number > 1 && line_has_blank(lines.line, 0);
        if (!is_header && !goes_on && !(lines.number == 1 && is_envelope(lines.line))) {
            return false;
        }
        for (size_t i = 0; i < sizeof(senders) / sizeof(senders[0]); i++) {
            has_sender = has_sender || line_begins(lines.line, senders[i]);
        }
        for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
            found += line_begins(lines.line, others[i]);
        }
    }
    return has_sender && found >= 2;
}

/* Some programs save a whole mail as UTF-16. Returns it as UTF-8, which may lie in `room`. */
static struct slice as_bytes(struct slice bytes, struct buf *room)
{
    struct slice text;
    const bool is_utf16 = bytes.len > 4 &&
                          (line_begins(bytes, "\xFF\xFE") || line_begins(bytes, "\xFE\xFF") ||
                           (bytes.data[0] == '\0') != (bytes.data[1] == '\0'));
    if (is_utf16 && encoding_decode(bytes, slice_make(NULL, 0), room, &text, NULL) == SHOAL_OK) {
        return text;
    }
    return line_from(bytes, line_begins(bytes, "\xEF\xBB\xBF") ? 3 : 0);
}

bool kind__is_mail(struct slice bytes)
{
    struct buf room;
    buf_init(&room, ENCODING_TEXT_BYTES_MAX);
    bytes.len = bytes.len < HEADERS_BYTES_MAX ? bytes.len : HEADERS_BYTES_MAX;
    const bool is_mail = has_headers(as_bytes(bytes, &room));
    buf_release(&room);
    return is_mail;
}

/* --- headers ---------------------------------------------------------------------------------- */

/* "Tue, 1 Jul 2003 10:52:37 +0200" as ISO 8601. False when it is no date. */
static bool format_date(const char *date, char *out, size_t size)
{
    struct tm tm = { .tm_mday = 0 };
    const char *comma = strchr(date, ',');
    const char *rest = strptime(comma == NULL ? date : comma + 1, " %d %b %Y %H:%M", &tm);
    if (rest == NULL) {
        return false;
    }
    if (*rest == ':') {
        rest = strptime(rest, ":%S", &tm);
    }
    bool has_zone = rest != NULL && strptime(rest, " %z", &tm) != NULL;
    long zone = has_zone ? tm.tm_gmtoff / 60 : 0;
    size_t len = strftime(out, size, "%Y-%m-%dT%H:%M:%S", &tm);
    snprintf(out + len, size - len, "%c%02ld:%02ld", zone < 0 ? '-' : '+', labs(zone) / 60,
             labs(zone) % 60);
    return true;
}

static void put_headers(struct mail *mail, const struct mime *m, bool is_alone)
{
    static const char *const shown[] = { "From", "To", "Cc", "Date" };
    char date[64];
    struct buf lines;
    buf_init(&lines, 4 * MIME_HEADER_BYTES_MAX);
    if (is_alone) {
        if (mime_header(m, "From", &mail->value)) {
            markup_meta(mail->out, "author", buf_slice(&mail->value));
        }
        if (mime_header(m, "Date", &mail->value) && buf_cstr(&mail->value) != NULL &&
            format_date(mail->value.data, date, sizeof(date))) {
            markup_meta(mail->out, "date", slice_from_str(date));
        }
        if (mime_header(m, "Subject", &mail->value)) {
            markup_subject(mail->out, buf_slice(&mail->value));
        }
    }
    for (size_t i = 0; i < sizeof(shown) / sizeof(shown[0]); i++) {
        if (mime_header(m, shown[i], &mail->value) && mail->value.len > 0) {
            buf_printf(&lines, "%s%s: ", lines.len == 0 ? "" : "\n", shown[i]);
            buf_append_slice(&lines, buf_slice(&mail->value));
        }
    }
    markup_paragraph(mail->out, buf_slice(&lines));
    buf_release(&lines);
}

/* --- the text of a mail ----------------------------------------------------------------------- */

static enum mail_wrapping wrapping_of(struct mail *mail, const struct mime *m)
{
    (void)mime_parameter(m, "Content-Type", "format", &mail->value);
    if (!line_begins(buf_slice(&mail->value), "flowed")) {
        return MAIL_FIXED;
    }
    (void)mime_parameter(m, "Content-Type", "delsp", &mail->value);
    return line_begins(buf_slice(&mail->value), "yes") ? MAIL_FLOWED_DELSP : MAIL_FLOWED;
}

static void put_text(struct mail *mail, const struct mime *m, const char *type)
{
    struct buf room;
    struct slice text;
    buf_init(&room, ENCODING_TEXT_BYTES_MAX);
    (void)mime_parameter(m, "Content-Type", "charset", &mail->value);
    struct slice body = mime_body(m, &mail->room);
    if (encoding_decode(body, buf_slice(&mail->value), &room, &text, NULL) != SHOAL_OK) {
        markup_warn(mail->out, "a text of the mail is in no known encoding, and is not read");
    } else if (strcmp(type, "text/html") == 0) {
        markup_html(mail->out, text);
    } else {
        mail_text__write(mail->out, text, wrapping_of(mail, m), &mail->signatures);
    }
    buf_release(&room);
}

/* --- attachments ------------------------------------------------------------------------------ */

static bool file_name(struct mail *mail, const struct mime *m)
{
    return mime_parameter(m, "Content-Disposition", "filename", &mail->value) ||
           mime_parameter(m, "Content-Type", "name", &mail->value);
}

static bool is_attachment(struct mail *mail, const struct mime *m, const char *type)
{
    bool is_shown = strcmp(type, "text/plain") == 0 || strcmp(type, "text/html") == 0;
    return !is_shown || file_name(mail, m) ||
           (mime_header(m, "Content-Disposition", &mail->value) &&
            line_begins(buf_slice(&mail->value), "attachment"));
}

/* Pictures within a text, signatures of programs, and what belongs to the form of the mail. */
static bool is_noise(struct mail *mail, const struct mime *m, const char *type)
{
    bool is_inside = strncmp(type, "image/", 6) == 0 &&
                     !(mime_header(m, "Content-Disposition", &mail->value) &&
                       line_begins(buf_slice(&mail->value), "attachment")) &&
                     (mime_header(m, "Content-ID", &mail->value) || !file_name(mail, m));
    return is_inside || strstr(type, "-signature") != NULL ||
           strcmp(type, "text/x-amp-html") == 0 || strcmp(type, "message/delivery-status") == 0 ||
           strcmp(type, "text/css") == 0;
}

/* What has no text is named behind the text of the mail. A picture may be a scan. */
static bool is_media(const char *type)
{
    return strncmp(type, "audio/", 6) == 0 || strncmp(type, "video/", 6) == 0;
}

static void name_media(struct mail *mail, const struct mime *m, const char *type)
{
    struct buf line;
    if (!file_name(mail, m)) {
        buf_append_str(&mail->value, "a recording");
    }
    buf_init(&line, 2 * MIME_HEADER_BYTES_MAX);
    buf_append_str(&line, "Attached: ");
    buf_append_slice(&line, buf_slice(&mail->value));
    markup_paragraph(mail->out, buf_slice(&line));
    markup_warn(mail->out, "%.*s is not read: it is of the type %s", (int)mail->value.len,
                mail->value.data, type);
    buf_release(&line);
}

/* Under its name, which is all there is of one that cannot be read. */
static void put_attachment(struct mail *mail, const struct mime *m, const char *type)
{
    struct buf room;
    struct buf name;
    char full_type[2 * TYPE_BYTES_MAX];
    if (is_noise(mail, m, type)) {
        if (strncmp(type, "image/", 6) == 0) {
            attachment__warn_picture(mail->out, mime_body(m, &mail->room).len);
        }
        return;
    }
    buf_init(&room, ENCODING_TEXT_BYTES_MAX);
    buf_init(&name, MIME_HEADER_BYTES_MAX);
    struct slice body = mime_body(m, &room);
    snprintf(full_type, sizeof(full_type), "%s", type);
    if (mime_parameter(m, "Content-Type", "charset", &mail->value)) {
        snprintf(full_type, sizeof(full_type), "%s; charset=%.*s", type,
                 mail->value.len < 100 ? (int)mail->value.len : 0, mail->value.data);
    }
    if (file_name(mail, m)) {
        buf_append_slice(&name, buf_slice(&mail->value));
    } else if (strcmp(type, "message/rfc822") == 0) {
        struct mime inner = mime_open(body);
        (void)mime_header(&inner, "Subject", &name);
    }
    (void)attachment__write(mail->out, buf_cstr(&name), full_type, body); /* it warns itself */
    buf_release(&name);
    buf_release(&room);
}

/* --- parts ------------------------------------------------------------------------------------ */

/* HTML with pictures is the first part of a multipart/related. */
static bool has_table(struct mail *mail, struct mime part)
{
    struct slice rest = part.body;
    if (mime_parameter(&part, "Content-Type", "boundary", &mail->value) &&
        !mime_next(&rest, buf_slice(&mail->value), &part)) {
        return false;
    }
    return mail_text__has_table(mime_body(&part, &mail->room));
}

/* Of a text in two forms the plain one, unless it says next to nothing or has lost a table. */
static struct mime choose_text(struct mail *mail, struct slice parts, struct slice boundary)
{
    char type[TYPE_BYTES_MAX];
    struct mime part;
    struct mime plain = mime_open(slice_make("", 0));
    struct mime other = plain;
    while (mime_next(&parts, boundary, &part)) {
        mime_type(&part, type, sizeof(type));
        if (strcmp(type, "text/plain") == 0) {
            plain = part;
        } else if (strcmp(type, "text/html") == 0 || strncmp(type, "multipart/", 10) == 0) {
            other = part;
        }
    }
    bool is_enough = !line_is_blank(plain.body) && plain.body.len > other.body.len / 50;
    return other.body.len == 0 || (is_enough && !has_table(mail, other)) ? plain : other;
}

/* Puts either the texts or the attachments: texts come first, as all behind an attachment would
 * stand under its name. */
static void put_part(struct mail *mail, const struct mime *m, bool wants_texts, unsigned depth)
{
    char type[TYPE_BYTES_MAX];
    struct mime part;
    struct slice rest = m->body;
    mime_type(m, type, sizeof(type));
    if (strncmp(type, "multipart/", 10) != 0) {
        bool is_text = !is_attachment(mail, m, type);
        if (is_text && wants_texts) {
            put_text(mail, m, type);
        } else if (is_media(type) && wants_texts) {
            name_media(mail, m, type);
        } else if (!is_text && !is_media(type) && !wants_texts) {
            put_attachment(mail, m, type);
        }
        return;
    }
    struct buf boundary;
    buf_init(&boundary, MIME_HEADER_BYTES_MAX);
    bool is_readable = depth < PARTS_DEPTH_MAX && strcmp(type, "multipart/encrypted") != 0 &&
                       mime_parameter(m, "Content-Type", "boundary", &boundary);
    if (!is_readable) {
        markup_warn(mail->out, "a part of the mail is not read: it is %s",
                    strcmp(type, "multipart/encrypted") == 0 ? "encrypted" : "damaged");
    }
    if (is_readable && wants_texts && strcmp(type, "multipart/alternative") == 0) {
        part = choose_text(mail, rest, buf_slice(&boundary));
        put_part(mail, &part, true, depth + 1);
    } else {
        while (is_readable && markup_is_wanted(mail->out) &&
               mime_next(&rest, buf_slice(&boundary), &part)) {
            part.is_in_digest = strcmp(type, "multipart/digest") == 0;
            put_part(mail, &part, wants_texts, depth + 1);
        }
    }
    buf_release(&boundary);
}

static void put_mail(struct mail *mail, struct slice bytes, bool is_alone)
{
    struct mime m = mime_open(bytes);
    put_headers(mail, &m, is_alone);
    put_part(mail, &m, true, 0);
    put_part(mail, &m, false, 0);
}

/* --- mailboxes -------------------------------------------------------------------------------- */

/* Does a header stand on the line? Below "From here on:" in a text there is none. */
static bool is_header(struct slice line)
{
    const char *colon = memchr(line.data, ':', line.len);
    return colon != NULL && colon > line.data &&
           memchr(line.data, ' ', (size_t)(colon - line.data)) == NULL;
}

/* Takes the next mail of a mailbox off *rest, without its envelope. */
static struct slice next_mail(struct slice *rest)
{
    struct text_lines lines = lines_of(*rest);
    bool after_empty = false;
    (void)lines_next(&lines);
    const char *begin = is_envelope(lines.line) ? lines.rest.data : rest->data;
    const char *end = rest->data + rest->len;
    while (lines_next(&lines)) {
        if (after_empty && is_envelope(lines.line) && is_header(lines_peek(&lines))) {
            end = lines.line.data;
            break;
        }
        after_empty = lines.line.len == 0;
    }
    *rest = slice_make(end, (size_t)(rest->data + rest->len - end));
    return slice_make(begin, (size_t)(end - begin));
}

static void put_mailbox(struct mail *mail, struct slice bytes)
{
    struct buf subject;
    buf_init(&subject, MIME_HEADER_BYTES_MAX);
    while (bytes.len > 0 && markup_is_wanted(mail->out)) {
        struct slice one = next_mail(&bytes);
        struct mime m = mime_open(one);
        (void)mime_header(&m, "Subject", &subject);
        bool has_subject = !line_is_blank(buf_slice(&subject));
        if (markup_inner_begin(mail->out, has_subject ? buf_cstr(&subject) : "(no subject)")) {
            put_mail(mail, one, false);
            markup_inner_end(mail->out);
        } else {
            markup_warn(mail->out, "mails within more than %d other files are not read",
                        MARKUP_INNER_MAX);
        }
    }
    buf_release(&subject);
}

enum shoal_err kind__mail(struct slice bytes, struct markup *out, struct errbuf *why)
{
    (void)why;
    struct mail mail = { .out = out };
    struct buf decoded;
    buf_init(&decoded, ENCODING_TEXT_BYTES_MAX);
    buf_init(&mail.signatures, MAIL_SIGNATURES_BYTES_MAX);
    bytes = without_frame(as_bytes(bytes, &decoded));
    struct slice rest = bytes;
    bool is_mailbox = is_envelope(lines_peek(&(struct text_lines){ .rest = bytes }));
    struct slice first = is_mailbox ? next_mail(&rest) : bytes;
    buf_init(&mail.room, ENCODING_TEXT_BYTES_MAX);
    buf_init(&mail.value, MIME_HEADER_BYTES_MAX);
    if (!is_mailbox || rest.len == 0) {
        put_mail(&mail, first, true);
    } else {
        put_mailbox(&mail, bytes);
    }
    buf_release(&mail.value);
    buf_release(&mail.room);
    buf_release(&mail.signatures);
    buf_release(&decoded);
    return SHOAL_OK;
}
