/* Mails (.eml, files of a Maildir) and mailboxes (mbox).
 *
 * A mail is its subject, who wrote it when to whom, the text once even if it was sent in two forms,
 * and its attachments, each converted as a file of its own kind would be. In a mailbox each mail
 * stands under its subject. */
#include "base/scan.h"
#include "base/scope.h"
#include "extract/attachment.h"
#include "extract/encoding.h"
#include "extract/kind.h"
#include "extract/mail/mail_text.h"
#include "extract/mail/mime_face.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define PARTS_DEPTH_MAX 20
#define TYPE_BYTES_MAX 256
#define DATE_BYTES_MAX 128
#define HEADERS_BYTES_MAX (256u << 10) /* that tell a mail from other files */

struct mail {
    struct markup *out;
    struct buf room; /* a body without its transfer encoding */
    struct buf signatures;
};

SCOPE_POINTER(struct mime_mail, mime_face_close);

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
    struct decoded_text decoded;
    const bool is_utf16 = line_begins(bytes, "\xFF\xFE") || line_begins(bytes, "\xFE\xFF");
    if (is_utf16 && encoding_decode(bytes, NULL, room, &decoded, NULL) == SHOAL_OK) {
        return decoded.text;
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

struct header_decoding {
    struct markup *out;
    struct buf *room;
};

static bool convert_header(void *arg, struct slice bytes, struct slice charset, struct slice *out)
{
    const struct header_decoding *d = arg;
    buf_reset(d->room);
    return encoding_read(d->out, bytes, charset, d->room, out, NULL) == SHOAL_OK;
}

static struct mime_mail *open_mail(struct markup *out, struct slice bytes)
{
    SCOPED(buf_release) struct buf room = buf_make(ENCODING_TEXT_BYTES_MAX);
    return mime_face_open(bytes, convert_header, &(struct header_decoding){ out, &room });
}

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

static void put_headers(struct mail *mail, const struct mime_mail *m, bool is_alone)
{
    const struct {
        const char *name;
        struct slice value;
    } shown[] = { { "From", m->from }, { "To", m->to }, { "Cc", m->cc }, { "Date", m->date } };
    SCOPED(buf_release) struct buf lines = buf_make(ENCODING_TEXT_BYTES_MAX);
    if (is_alone) {
        char written[DATE_BYTES_MAX];
        char date[DATE_BYTES_MAX];
        snprintf(written, sizeof(written), "%.*s", (int)m->date.len, m->date.data);
        markup_meta(mail->out, "author", m->from);
        if (format_date(written, date, sizeof(date))) {
            markup_meta(mail->out, "date", slice_from_str(date));
        }
        if (m->subject.len > 0) {
            markup_subject(mail->out, m->subject);
        }
    }
    for (size_t i = 0; i < sizeof(shown) / sizeof(shown[0]); i++) {
        if (shown[i].value.len > 0) {
            buf_printf(&lines, "%s%s: ", lines.len == 0 ? "" : "\n", shown[i].name);
            buf_append_slice(&lines, shown[i].value);
        }
    }
    markup_fail(mail->out, lines.failed);
    markup_paragraph(mail->out, buf_slice(&lines));
}

/* --- the text of a mail ----------------------------------------------------------------------- */

static void put_bytes(void *arg, struct slice bytes)
{
    buf_append_slice(arg, bytes);
}

/* The body without its transfer encoding. It lies in the mail, or in its room until the next. */
static struct slice body_of(struct mail *mail, const struct mime_part *part)
{
    if (part->transfer == MIME_AS_IT_IS) {
        return part->body;
    }
    buf_reset(&mail->room);
    mime_face_decode(part->transfer, part->body, put_bytes, &mail->room);
    markup_fail(mail->out, mail->room.failed);
    return buf_slice(&mail->room);
}

static enum mail_wrapping wrapping_of(const struct mime_part *part)
{
    if (!part->is_flowed) {
        return MAIL_FIXED;
    }
    return part->deletes_blanks ? MAIL_FLOWED_DELSP : MAIL_FLOWED;
}

static void put_text(struct mail *mail, const struct mime_part *part)
{
    SCOPED(buf_release) struct buf room = buf_make(ENCODING_TEXT_BYTES_MAX);
    struct slice text;
    const struct slice body = body_of(mail, part);
    if (encoding_read(mail->out, body, part->charset, &room, &text, NULL) != SHOAL_OK) {
        markup_warn(mail->out, "a text of the mail is in no known encoding, and is not read");
    } else if (slice_is(part->type, "text/html")) {
        markup_html(mail->out, text);
    } else {
        mail_text__write(mail->out, text, wrapping_of(part), &mail->signatures);
    }
}

/* --- attachments ------------------------------------------------------------------------------ */

static bool is_attachment(const struct mime_part *part)
{
    bool is_shown = slice_is(part->type, "text/plain") || slice_is(part->type, "text/html");
    return !is_shown || part->name.len > 0 || part->is_attached;
}

/* Pictures within a text, signatures of programs, and what belongs to the form of the mail. */
static bool is_noise(const struct mime_part *part)
{
    const struct slice type = part->type;
    bool is_inside = slice_begins(type, "image/") && !part->is_attached &&
                     (part->has_id || part->name.len == 0);
    return is_inside || slice_contains(type, "-signature") || slice_is(type, "text/x-amp-html") ||
           slice_is(type, "message/delivery-status") || slice_is(type, "text/css");
}

/* What has no text is named behind the text of the mail. A picture may be a scan. */
static bool is_media(const struct mime_part *part)
{
    return slice_begins(part->type, "audio/") || slice_begins(part->type, "video/");
}

static void name_media(struct mail *mail, const struct mime_part *part)
{
    const struct slice name = part->name.len > 0 ? part->name : SLICE_LIT("a recording");
    SCOPED(buf_release) struct buf line = buf_make(ENCODING_TEXT_BYTES_MAX);
    buf_append_str(&line, "Attached: ");
    buf_append_slice(&line, name);
    markup_paragraph(mail->out, buf_slice(&line));
    markup_warn(mail->out, "%.*s is not read: it is of the type %.*s", (int)name.len, name.data,
                (int)part->type.len, part->type.data);
}

/* Under its name, which is all there is of one that cannot be read. */
static void put_attachment(struct mail *mail, const struct mime_part *part)
{
    char type[2 * TYPE_BYTES_MAX];
    if (is_noise(part)) {
        if (slice_begins(part->type, "image/")) {
            attachment__warn_picture(mail->out, body_of(mail, part).len);
        }
        return;
    }
    SCOPED(buf_release) struct buf name = buf_make(ENCODING_TEXT_BYTES_MAX);
    const struct slice body = body_of(mail, part);
    snprintf(type, sizeof(type), "%.*s%s%.*s", (int)part->type.len, part->type.data,
             part->charset.len > 0 ? "; charset=" : "", (int)part->charset.len, part->charset.data);
    buf_append_slice(&name, part->name);
    if (name.len == 0 && slice_is(part->type, "message/rfc822")) {
        SCOPED(mime_face_close) struct mime_mail *inner = open_mail(mail->out, body);
        buf_append_slice(&name, inner == NULL ? SLICE_LIT("") : inner->subject);
    }
    (void)attachment__write(mail->out, buf_cstr(&name), type, body); /* it warns itself */
}

/* --- parts ------------------------------------------------------------------------------------ */

/* HTML with pictures is the first part of a multipart/related. */
static bool needs_html(struct mail *mail, const struct mime_part *part)
{
    return mail_text__needs_html(body_of(mail, part->parts_len > 0 ? &part->parts[0] : part));
}

/* Of a text in two forms the plain one, unless it says next to nothing or has lost a table or a
 * strike. NULL: it has neither. */
static const struct mime_part *choose_text(struct mail *mail, const struct mime_part *forms)
{
    const struct mime_part *plain = NULL;
    const struct mime_part *other = NULL;
    for (size_t i = 0; i < forms->parts_len; i++) {
        const struct mime_part *part = &forms->parts[i];
        if (slice_is(part->type, "text/plain")) {
            plain = part;
        } else if (slice_is(part->type, "text/html") || slice_begins(part->type, "multipart/")) {
            other = part;
        }
    }
    if (plain == NULL || other == NULL || other->body.len == 0) {
        return plain == NULL ? other : plain;
    }
    bool is_enough = !line_is_blank(plain->body) && plain->body.len > other->body.len / 50;
    return is_enough && !needs_html(mail, other) ? plain : other;
}

static void put_leaf(struct mail *mail, const struct mime_part *part, bool wants_texts)
{
    if (!is_attachment(part)) {
        if (wants_texts) {
            put_text(mail, part);
        }
    } else if (is_media(part)) {
        if (wants_texts) {
            name_media(mail, part);
        }
    } else if (!wants_texts) {
        put_attachment(mail, part);
    }
}

/* Puts either the texts or the attachments: texts come first, as all behind an attachment would
 * stand under its name. */
static void put_part(struct mail *mail, const struct mime_part *part, bool wants_texts,
                     unsigned depth)
{
    const bool is_encrypted = slice_is(part->type, "multipart/encrypted");
    if (!slice_begins(part->type, "multipart/")) {
        put_leaf(mail, part, wants_texts);
    } else if (is_encrypted || depth >= PARTS_DEPTH_MAX) {
        markup_warn(mail->out, "a part of the mail is not read: it is %s",
                    is_encrypted ? "encrypted" : "damaged");
    } else if (part->parts_len == 0) {
        if (wants_texts && !line_is_blank(part->body)) {
            markup_warn(mail->out, "the parts of the mail cannot be told apart, and are read as "
                                   "one text: an attachment among them is not read");
            put_text(mail, part);
        }
    } else if (wants_texts && slice_is(part->type, "multipart/alternative")) {
        const struct mime_part *text = choose_text(mail, part);
        if (text != NULL) {
            put_part(mail, text, true, depth + 1);
        }
    } else {
        for (size_t i = 0; i < part->parts_len && markup_is_wanted(mail->out); i++) {
            put_part(mail, &part->parts[i], wants_texts, depth + 1);
        }
    }
}

/* NULL is a mail with nothing in it. */
static void put_mail(struct mail *mail, const struct mime_mail *m, bool is_alone)
{
    if (m == NULL) {
        return;
    }
    if (m->is_over_limit) {
        markup_warn(mail->out, "some of the mail is not read: it has too many parts or headers");
    }
    put_headers(mail, m, is_alone);
    put_part(mail, &m->root, true, 0);
    put_part(mail, &m->root, false, 0);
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
    buf_init(&subject, ENCODING_TEXT_BYTES_MAX);
    while (bytes.len > 0 && markup_is_wanted(mail->out)) {
        SCOPED(mime_face_close) struct mime_mail *m = open_mail(mail->out, next_mail(&bytes));
        buf_reset(&subject);
        buf_append_slice(&subject, m == NULL ? SLICE_LIT("") : m->subject);
        bool has_subject = !line_is_blank(buf_slice(&subject));
        if (markup_inner_begin(mail->out, has_subject ? buf_cstr(&subject) : "(no subject)")) {
            put_mail(mail, m, false);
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
    if (!is_mailbox || rest.len == 0) {
        SCOPED(mime_face_close) struct mime_mail *m = open_mail(out, first);
        put_mail(&mail, m, true);
    } else {
        put_mailbox(&mail, bytes);
    }
    buf_release(&mail.room);
    buf_release(&mail.signatures);
    buf_release(&decoded);
    return SHOAL_OK;
}
