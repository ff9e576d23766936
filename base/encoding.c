#include "base/encoding.h"

#include "base/encoding_face.h"
#include "base/json/json.h"
#include "base/scan.h"
#include "base/scope.h"

#include <ctype.h>
#include <string.h>

#include <uchardet/uchardet.h>

#define UTF_8 65001
#define UTF_16LE 1200
#define UTF_16BE 1201
#define UTF_32LE 12000
#define UTF_32BE 12001
#define GB18030 54936

#define SAMPLE_BYTES (256u << 10) /* what a guess is made from */

/* --- text or not ------------------------------------------------------------------------------ */

/* Control characters that texts have: white space, backspaces of manual pages, colours of
 * terminals, the end that DOS writes. */
static bool is_odd(unsigned char c)
{
    return c < ' ' && c != '\0' && (c < '\b' || c > '\r') && c != 0x1A && c != 0x1B;
}

/* Has it more control characters than a text with an accident? A run of zeros counts once: a power
 * cut leaves one in a log. */
static bool is_binary(struct slice bytes)
{
    size_t odd = 0;
    size_t zeros = 0;
    for (size_t i = 0; i < bytes.len; i++) {
        odd += is_odd((unsigned char)bytes.data[i]);
        odd += bytes.data[i] == '\0' && (i == 0 || bytes.data[i - 1] != '\0');
        zeros += bytes.data[i] == '\0';
    }
    return odd > 1 + bytes.len / 200 || zeros > bytes.len / 2;
}

static bool is_wide(uint16_t page)
{
    return page == UTF_16LE || page == UTF_16BE || page == UTF_32LE || page == UTF_32BE;
}

/* --- which encoding --------------------------------------------------------------------------- */

/* The encoding that the bytes begin with the mark of; 0: none. */
static uint16_t find_mark(struct slice bytes, size_t *len_out)
{
    static const struct {
        const char *mark;
        size_t len;
        uint16_t page;
    } marks[] = { /* UTF-16's is the beginning of UTF-32's */
                  { "\xFF\xFE\0\0", 4, UTF_32LE },    { "\0\0\xFE\xFF", 4, UTF_32BE },
                  { "\x84\x31\x95\x33", 4, GB18030 }, { "\xEF\xBB\xBF", 3, UTF_8 },
                  { "\xFF\xFE", 2, UTF_16LE },        { "\xFE\xFF", 2, UTF_16BE }
    };
    for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]); i++) {
        if (bytes.len >= marks[i].len && memcmp(bytes.data, marks[i].mark, marks[i].len) == 0) {
            *len_out = marks[i].len;
            return marks[i].page;
        }
    }
    *len_out = 0;
    return 0;
}

size_t encoding_ascii_len(struct slice bytes)
{
    size_t len = 0;
    while (len < bytes.len && (unsigned char)bytes.data[len] < 0x80) {
        len++;
    }
    return len;
}

/* UTF-16, with its zeros, and ISO-2022-JP, with its escapes, can consist of bytes of ASCII. */
static bool may_hide_encoding(struct slice utf8)
{
    return (memchr(utf8.data, '\0', utf8.len) != NULL ||
            memchr(utf8.data, '\x1B', utf8.len) != NULL) &&
           encoding_ascii_len(utf8) == utf8.len;
}

/* Returns the code page, or 0. */
static uint16_t take_label(struct slice label, enum encoding_origin origin,
                           struct decoded_text *out)
{
    out->origin = origin;
    (void)slice_put(out->label, sizeof(out->label), 0, label);
    for (char *c = out->label; *c != '\0'; c++) {
        *c = (char)tolower((unsigned char)*c);
    }
    return encoding_face_find(label);
}

/* The sample lies around the first byte that is no ASCII. */
static enum shoal_err guess(struct slice bytes, uint16_t *page, struct decoded_text *out)
{
    const size_t first = encoding_ascii_len(bytes) % bytes.len;
    bytes = line_from(bytes, first > SAMPLE_BYTES / 2 ? first - (SAMPLE_BYTES / 2) : 0);
    const size_t len = bytes.len < SAMPLE_BYTES ? bytes.len : SAMPLE_BYTES;
    uchardet_t detector = uchardet_new();
    const bool has_room = uchardet_handle_data(detector, bytes.data, len) == 0;
    uchardet_data_end(detector);
    *page = take_label(slice_from_str(uchardet_get_charset(detector)), ENCODING_GUESSED, out);
    uchardet_delete(detector);
    return has_room ? SHOAL_OK : SHOAL_ENOMEM;
}

/* Returns 0 if nobody names an encoding. */
static uint16_t find_named(const struct encoding_labels *labels, struct decoded_text *out)
{
    for (size_t i = 0; i < sizeof(labels->declared) / sizeof(labels->declared[0]); i++) {
        const uint16_t page = encoding_face_find(labels->declared[i]);
        if (page != 0 && page != UTF_8) {
            return page;
        }
    }
    return labels->given.len > 0 ? take_label(labels->given, ENCODING_GIVEN, out) : 0;
}

/* --- decoding --------------------------------------------------------------------------------- */

static void put_text(void *arg, struct slice text)
{
    buf_append_slice(arg, text);
}

/* The old Macintosh ended lines with a carriage return alone. */
static void end_lines(struct slice *text, struct buf *room)
{
    if (text->len == 0 || memchr(text->data, '\r', text->len) == NULL ||
        memchr(text->data, '\n', text->len) != NULL) {
        return;
    }
    if (text->data != room->data) {
        buf_append_slice(room, *text);
        *text = buf_slice(room);
    }
    for (size_t i = 0; i < room->len; i++) {
        room->data[i] = room->data[i] == '\r' ? '\n' : room->data[i];
    }
}

enum shoal_err encoding_decode(struct slice bytes, const struct encoding_labels *labels,
                               struct buf *room, struct decoded_text *out, struct errbuf *why)
{
    size_t mark_len = 0;
    uint16_t page = find_mark(bytes, &mark_len);
    bytes = line_from(bytes, mark_len);
    *out = (struct decoded_text){ .text = bytes };
    if (bytes.len == 0) {
        return SHOAL_OK;
    }
    const bool is_utf8 = json_is_utf8(bytes);
    if (page == 0 && is_utf8 && !may_hide_encoding(bytes)) {
        page = UTF_8;
    } else if (page == 0 && labels != NULL) {
        page = find_named(labels, out);
    }
    if (!is_wide(page) && is_binary(bytes)) {
        return err_set(why, SHOAL_EUNSUPPORTED, "this is no text");
    }
    TRY(page == 0 ? guess(bytes, &page, out) : SHOAL_OK);
    if (is_utf8 && (page == UTF_8 || (page == 0 && out->label[0] == '\0'))) {
        *out = (struct decoded_text){ .text = bytes };
    } else if (page != 0) {
        out->replaced = encoding_face_decode(page, bytes, put_text, room);
        out->text = buf_slice(room);
    } else {
        return err_set(why, SHOAL_EPARSE, "its encoding is not known; save it as UTF-8");
    }
    end_lines(&out->text, room);
    if (room->failed != SHOAL_OK) {
        return err_set(why, room->failed, "%s; text of this size must be in UTF-8",
                       err_text(room->failed));
    }
    if (out->replaced > 1 + (bytes.len / 100) || (is_wide(page) && is_binary(out->text))) {
        return err_set(why, SHOAL_EPARSE, "much of it is not in %s; save it as UTF-8",
                       out->label[0] != '\0' ? out->label : "the encoding that it declares");
    }
    return SHOAL_OK;
}

enum shoal_err encoding_decode_strictly(struct buf *bytes, bool *is_guess, struct errbuf *why)
{
    SCOPED(buf_release) struct buf room = buf_make(bytes->max);
    struct decoded_text d;
    const enum shoal_err rc = encoding_decode(buf_slice(bytes), NULL, &room, &d, why);
    TRY(rc == SHOAL_EUNSUPPORTED ? SHOAL_OK : rc);
    if (is_guess != NULL) {
        *is_guess = d.origin == ENCODING_GUESSED;
    }
    if (bytes->len == 0) {
        return SHOAL_OK;
    }
    /* Windows' shells append lines in their own encoding, whatever a file has. UTF-16 then leaves
     * zeros in UTF-8, and the last newline of UTF-8 vanishes in UTF-16. */
    const bool ends_line = d.text.len > 0 && d.text.data[d.text.len - 1] == '\n';
    if (rc != SHOAL_OK || d.replaced > 0 || memchr(d.text.data, '\0', d.text.len) != NULL ||
        (bytes->data[bytes->len - 1] == '\n' && !ends_line)) {
        return err_set(why, SHOAL_EPARSE,
                       "it is damaged, mixes encodings, or is UTF-16 without a byte order mark; "
                       "save it as UTF-8");
    }
    if (d.text.data == room.data) {
        bytes->len = 0;
        return buf_append_slice(bytes, d.text);
    }
    memmove(bytes->data, d.text.data, d.text.len);
    bytes->len = d.text.len;
    return SHOAL_OK;
}

enum shoal_err encoding_check(const char *label, struct errbuf *why)
{
    static const char chars[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";
    const struct slice text = slice_from_str(label);
    if (label == NULL || (text.len <= ENCODING_LABEL_BYTES_MAX && line_has_only(text, chars) &&
                          encoding_face_find(text) != 0)) {
        return SHOAL_OK;
    }
    return err_set(why, SHOAL_EINVAL,
                   "encoding: give a name such as windows-1252, macintosh, cp850, shift_jis or "
                   "utf-16le");
}

bool encoding_append(struct slice bytes, struct slice label, struct buf *out)
{
    uint16_t page = encoding_face_find(label);
    if (page == 0) {
        return false;
    }
    encoding_face_decode(page, bytes, put_text, out);
    return true;
}
