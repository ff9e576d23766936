#include "extract/encoding.h"

#include "base/json/json.h"
#include "base/utf8.h"
#include "extract/encoding_face.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#define UTF_8 65001
#define UTF_16LE 1200
#define UTF_16BE 1201
#define UTF_32LE 12000
#define UTF_32BE 12001
#define GB18030 54936
#define ISO_2022_JP 50220
#define WINDOWS_1252 1252
#define MOSTLY_UTF_8 1 /* no code page has this number */

#define DECLARATION_BYTES 4096  /* how far down a declaration is looked for */
#define SAMPLE_BYTES (1u << 20) /* what a guess is made from */

/* --- Unicode ---------------------------------------------------------------------------------- */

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

static uint32_t unit_at(const unsigned char *at, size_t width, bool is_little)
{
    uint32_t unit = 0;
    for (size_t i = 0; i < width; i++) {
        unit |= (uint32_t)at[i] << (8 * (is_little ? i : width - 1 - i));
    }
    return unit;
}

/* How many characters of ASCII has it, read as UTF-16 or UTF-32? 0 when it cannot be that. */
static size_t count_ascii(struct slice sample, size_t width, bool is_little)
{
    size_t ascii = 0;
    for (size_t at = 0; at + width <= sample.len; at += width) {
        uint32_t unit = unit_at((const unsigned char *)sample.data + at, width, is_little);
        if (unit == 0 || unit > 0x10FFFF || (unit & 0xFFFE) == 0xFFFE) {
            return 0;
        }
        ascii += unit < 0x7F && (unit >= ' ' || isspace((int)unit));
    }
    return ascii;
}

/* UTF-16 and UTF-32 without a mark have zeros in each blank and line end. */
static uint16_t find_wide(struct slice bytes)
{
    static const uint16_t pages[2][2] = { { UTF_16BE, UTF_16LE }, { UTF_32BE, UTF_32LE } };
    struct slice sample = slice_make(bytes.data,
                                     bytes.len < SAMPLE_BYTES ? bytes.len : SAMPLE_BYTES);
    size_t best = 0;
    uint16_t page = 0;
    size_t printable = 0; /* of bytes: at most half in UTF-16 */
    for (size_t i = 0; i < sample.len; i++) {
        printable += isprint((unsigned char)sample.data[i]) != 0;
    }
    if (printable > sample.len / 4 * 3) {
        return 0; /* a text of bytes with a zero in it */
    }
    for (size_t width = 2; width <= 4 && bytes.len % width == 0; width += 2) {
        for (int is_little = 0; is_little <= 1; is_little++) {
            size_t ascii = count_ascii(sample, width, is_little == 1);
            if (ascii > best && ascii > 1 + sample.len / width / 50) {
                best = ascii;
                page = pages[width / 2 - 1][is_little];
            }
        }
    }
    return page;
}

/* Bytes of the character of UTF-8 that stands here; 0 when there is none. */
static size_t character_len(const unsigned char *at, size_t left)
{
    const struct utf8_step step = utf8_step((const char *)at, left);
    return step.kind == UTF8_CHAR ? step.len : 0;
}

/* Logs and mailboxes gather lines from many programs, and some cut a character in two. */
static bool is_mostly_utf_8(struct slice bytes)
{
    size_t right = 0;
    size_t wrong = 0;
    for (size_t at = 0; at < bytes.len;) {
        size_t len = character_len((const unsigned char *)bytes.data + at, bytes.len - at);
        right += len > 1;
        wrong += len == 0;
        at += len == 0 ? 1 : len;
    }
    return right > 8 * wrong;
}

/* --- other encodings -------------------------------------------------------------------------- */

static void put_text(void *arg, struct slice text)
{
    buf_append_slice(arg, text);
}

/* Characters of UTF-8 as they are, other bytes as Windows has them in the West. */
static void append_mixed(struct slice bytes, struct buf *out)
{
    size_t begin = 0;
    for (size_t at = 0; at < bytes.len;) {
        size_t len = character_len((const unsigned char *)bytes.data + at, bytes.len - at);
        if (len == 0) {
            buf_append(out, bytes.data + begin, at - begin);
            encoding_face_decode(WINDOWS_1252, slice_make(bytes.data + at, 1), put_text, out);
            begin = at + 1;
        }
        at += len == 0 ? 1 : len;
    }
    buf_append(out, bytes.data + begin, bytes.len - begin);
}

static struct slice skip(struct slice text, const char *chars)
{
    while (text.len > 0 && text.data[0] != '\0' && strchr(chars, text.data[0]) != NULL) {
        text = slice_make(text.data + 1, text.len - 1);
    }
    return text;
}

/* The label behind "charset=", "coding: " and the like; `rest` begins behind the word. */
static uint16_t read_label(struct slice rest)
{
    struct slice label = skip(rest, " \t");
    if (label.len == 0 || strchr("=:\"'", label.data[0]) == NULL) {
        return 0;
    }
    label = skip(label, "=:\"' \t");
    size_t len = 0;
    while (len < label.len && (isalnum((unsigned char)label.data[len]) ||
                               (label.data[len] != '\0' && strchr("-_.+", label.data[len])))) {
        len++;
    }
    return encoding_face_find(slice_make(label.data, len));
}

/* What HTML, XML, style sheets, Python, Emacs, Vim, PO files and mails write near their beginning:
 * charset=x, encoding="x", coding: x. */
static uint16_t find_declaration(struct slice bytes)
{
    static const char *const words[] = { "charset", "coding", "fenc" };
    size_t end = bytes.len < DECLARATION_BYTES ? bytes.len : DECLARATION_BYTES;
    for (size_t at = 0; at < end; at++) {
        for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
            size_t len = strlen(words[i]);
            if (end - at <= len || strncasecmp(bytes.data + at, words[i], len) != 0) {
                continue;
            }
            uint16_t page = read_label(slice_make(bytes.data + at + len, end - at - len));
            if (page != 0) {
                return page;
            }
        }
    }
    return 0;
}

/* Labels that say nothing about bytes which are no UTF-8 and have no zeros. */
static bool is_of_no_use(uint16_t page, struct slice label)
{
    return page == 0 || page == UTF_8 || page == UTF_16LE || page == UTF_16BE || page == UTF_32LE ||
           page == UTF_32BE || (label.len >= 5 && strncasecmp(label.data, "us-as", 5) == 0) ||
           (label.len == 5 && strncasecmp(label.data, "ascii", 5) == 0);
}

/* The bytes around the first one that is no ASCII: what stands before tells nothing. */
static struct slice sample_of(struct slice bytes)
{
    size_t begin = 0;
    while (begin < bytes.len && (unsigned char)bytes.data[begin] < 0x80) {
        begin++;
    }
    begin -= begin < 64 ? begin : 64;
    size_t len = bytes.len - begin;
    return slice_make(bytes.data + begin, len < SAMPLE_BYTES ? len : SAMPLE_BYTES);
}

static uint16_t find_older(struct slice bytes, struct slice declared)
{
    uint16_t page = encoding_face_find(declared);
    if (!is_of_no_use(page, declared)) {
        return page;
    }
    page = find_declaration(bytes);
    return is_of_no_use(page, slice_make(NULL, 0)) ? encoding_face_guess(sample_of(bytes)) : page;
}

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

static bool has_iso_2022_jp(struct slice bytes)
{
    return memmem(bytes.data, bytes.len, "\x1B$B", 3) != NULL ||
           memmem(bytes.data, bytes.len, "\x1B$@", 3) != NULL;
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

/* What bytes without a mark are in. 0: they are no text. */
static uint16_t find_page(struct slice bytes, struct slice declared)
{
    uint16_t page = memchr(bytes.data, '\0', bytes.len) == NULL ? 0 : find_wide(bytes);
    if (page != 0) {
        return page;
    }
    if (is_binary(bytes)) {
        return 0;
    }
    if (has_iso_2022_jp(bytes)) {
        return ISO_2022_JP;
    }
    if (json_is_utf8(bytes)) {
        return UTF_8;
    }
    return is_mostly_utf_8(bytes) ? MOSTLY_UTF_8 : find_older(bytes, declared);
}

enum shoal_err encoding_decode(struct slice bytes, struct slice declared, struct buf *room,
                               struct slice *out, struct errbuf *why)
{
    size_t mark_len;
    size_t wrong = 0;
    uint16_t page = find_mark(bytes, &mark_len);
    bytes = slice_make(bytes.data + mark_len, bytes.len - mark_len);
    *out = bytes;
    if (bytes.len == 0) {
        return SHOAL_OK;
    }
    if (page == 0 || page == UTF_8) {
        page = find_page(bytes, declared);
    }
    if (page == 0) {
        return err_set(why, SHOAL_EUNSUPPORTED, "this is no text");
    }
    if (page == MOSTLY_UTF_8) {
        append_mixed(bytes, room);
    } else if (page != UTF_8) {
        wrong = encoding_face_decode(page, bytes, put_text, room);
    }
    if (page != UTF_8) {
        *out = buf_slice(room);
    }
    end_lines(out, room);
    if (room->failed != SHOAL_OK) {
        return err_set(why, room->failed, "%s; text of this size must be in UTF-8",
                       err_text(room->failed));
    }
    if (wrong > 1 + bytes.len / 100 || (page != UTF_8 && is_binary(*out))) {
        return err_set(why, SHOAL_EPARSE,
                       "this is text in no encoding that is known; save it as UTF-8");
    }
    return SHOAL_OK;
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
