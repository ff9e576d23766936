#include "extract/office/compound.h"

#include "base/scan.h"
#include "extract/about.h"
#include "extract/encoding.h"
#include "extract/kind.h"
#include "extract/letter.h"
#include "extract/office/binary.h"
#include "extract/office/compound_face.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#define READ_BYTES (1u << 20)
#define READ_BYTES_PER_BYTE 4
#define SUMMARY_BYTES_MAX (16u << 20) /* it may hold a picture of the first page */
#define SUMMARY_PROPERTIES_MAX 64
#define CODE_PAGE_UTF16 1200
#define FILETIME_PER_S 10000000u
#define FILETIME_1970_S 11644473600

static enum shoal_err damaged(struct errbuf *why)
{
    return err_set(why, SHOAL_EPARSE,
                   "damaged: this file of an old Office program may be cut off; open it there and "
                   "save it again");
}

enum shoal_err compound__refuse_password(struct errbuf *why)
{
    return err_set(why, SHOAL_EDENIED, "it needs a password: save a copy without one");
}

/* --- streams ---------------------------------------------------------------------------------- */

bool compound__has(const struct compound *c, const char *path)
{
    return compound_face_has(c->file, path);
}

struct stream_reading {
    struct compound *compound;
    struct buf *out;
};

static bool take_piece(void *arg, struct slice piece)
{
    const struct stream_reading *r = arg;
    if (piece.len > r->compound->bytes_left) {
        return false;
    }
    r->compound->bytes_left -= piece.len;
    return buf_append_slice(r->out, piece) == SHOAL_OK;
}

enum shoal_err compound__read(struct compound *c, const char *path, struct buf *out,
                              struct errbuf *why)
{
    struct stream_reading r = { c, out };
    buf_reset(out);
    if (!compound__has(c, path)) {
        return SHOAL_ENOTFOUND;
    }
    if (compound_face_read(c->file, path, take_piece, &r)) {
        return SHOAL_OK;
    }
    if (out->failed == SHOAL_ETOOBIG) {
        return err_set(why, SHOAL_ETOOBIG, "a part of it has more than %zu MiB", out->max >> 20);
    }
    return out->failed != SHOAL_OK ? out->failed : damaged(why);
}

struct storage_listing {
    const char *prefix;
    struct buf *out;
    size_t count;
};

static bool take_name(void *arg, struct slice name)
{
    struct storage_listing *l = arg;
    if (line_begins(name, l->prefix)) {
        l->count++;
        if (l->out != NULL) {
            buf_printf(l->out, "%.*s%c", (int)name.len, name.data, '\0');
        }
    }
    return true;
}

size_t compound__list(const struct compound *c, const char *path, const char *prefix,
                      struct buf *out)
{
    struct storage_listing l = { prefix, out, 0 };
    (void)compound_face_list(c->file, path, take_name, &l); /* a missing storage has no entries */
    return l.count;
}

/* --- properties, [MS-OLEPS] ------------------------------------------------------------------- */

void compound__decode(struct slice bytes, uint32_t code_page, struct buf *out)
{
    char label[16];
    if (bytes.len == 0) {
        return;
    }
    bytes.len = strnlen(bytes.data, bytes.len);
    (void)snprintf(label, sizeof(label), "cp%" PRIu32, code_page);
    if (code_page == CODE_PAGE_UTF16 || !encoding_append(bytes, slice_from_str(label), out)) {
        (void)encoding_append(bytes, SLICE_LIT("cp1252"), out);
    }
}

bool compound__date(uint64_t time, char out[COMPOUND_DATE_MAX])
{
    struct tm tm;
    const time_t seconds = (time_t)(time / FILETIME_PER_S) - FILETIME_1970_S;
    return seconds > 0 && gmtime_r(&seconds, &tm) != NULL &&
           strftime(out, COMPOUND_DATE_MAX, "%Y-%m-%dT%H:%M:%SZ", &tm) > 0;
}

enum summary_id { CODE_PAGE = 1, TITLE = 2, AUTHOR = 4, KEYWORDS = 5, COMMENTS = 6, SAVED = 13 };
enum property_type { TYPE_TEXT = 0x1E, TYPE_UTF16 = 0x1F, TYPE_TIME = 0x40 };

/* Returns the property from its type on. */
static struct slice find_property(struct slice set, uint32_t id)
{
    for (size_t i = 0; i < binary__u32(set, 4) && i < SUMMARY_PROPERTIES_MAX; i++) {
        if (binary__u32(set, 8 + 8 * i) == id) {
            return binary__from(set, binary__u32(set, 12 + 8 * i));
        }
    }
    return slice_make("", 0);
}

static void write_summary(struct slice set, struct markup *out)
{
    static const struct {
        enum summary_id id;
        void (*write)(struct markup *out, struct slice text);
    } facts[] = { { TITLE, about__title },
                  { AUTHOR, about__author },
                  { KEYWORDS, about__keywords },
                  { COMMENTS, about__description } };
    const uint32_t code_page = binary__u16(find_property(set, CODE_PAGE), 4);
    struct buf text;
    char date[COMPOUND_DATE_MAX];
    buf_init(&text, SUMMARY_BYTES_MAX);
    for (size_t i = 0; i < sizeof(facts) / sizeof(facts[0]); i++) {
        const struct slice property = find_property(set, facts[i].id);
        const uint32_t type = binary__u16(property, 0);
        buf_reset(&text);
        if (type == TYPE_UTF16 || (type == TYPE_TEXT && code_page == CODE_PAGE_UTF16)) {
            letter__append_utf16(&text, binary__from(property, 8));
        } else if (type == TYPE_TEXT) {
            compound__decode(binary__part(property, 8, binary__u32(property, 4)), code_page, &text);
        }
        if (text.len > 0) {
            facts[i].write(out, buf_slice(&text));
        }
    }
    buf_release(&text);
    const struct slice saved = find_property(set, SAVED);
    if (binary__u16(saved, 0) == TYPE_TIME && compound__date(binary__u64(saved, 4), date)) {
        about__date(out, slice_from_str(date));
    }
}

void compound__about(struct compound *c, struct markup *out)
{
    struct buf stream;
    buf_init(&stream, SUMMARY_BYTES_MAX);
    if (compound__read(c, "\005SummaryInformation", &stream, NULL) == SHOAL_OK) {
        write_summary(binary__from(buf_slice(&stream), binary__u32(buf_slice(&stream), 44)), out);
    }
    buf_release(&stream);
}

/* --- the file --------------------------------------------------------------------------------- */

static enum shoal_err convert(struct compound *c, struct markup *out, struct errbuf *why)
{
    static const struct {
        const char *stream;
        compound_reader *read;
    } readers[] = { { "WordDocument", compound__doc },
                    { "Workbook", compound__xls },
                    { "Book", compound__xls },
                    { "PowerPoint Document", compound__ppt },
                    { "__properties_version1.0", compound__msg } };
    if (compound__has(c, "EncryptedPackage")) {
        return compound__refuse_password(why);
    }
    for (size_t i = 0; i < sizeof(readers) / sizeof(readers[0]); i++) {
        if (compound__has(c, readers[i].stream)) {
            const enum shoal_err rc = readers[i].read(c, out, why);
            return rc == SHOAL_ENOTFOUND ? damaged(why) : rc;
        }
    }
    if (compound__list(c, "/", "__substg1.0_", NULL) > 0) {
        return compound__msg(c, out, why);
    }
    return err_set(why, SHOAL_EUNSUPPORTED,
                   "this is a file of a Microsoft program other than Word, Excel, PowerPoint or "
                   "Outlook");
}

bool kind__is_compound(struct slice bytes)
{
    return bytes.len >= 8 && memcmp(bytes.data, "\xD0\xCF\x11\xE0\xA1\xB1\x1A\xE1", 8) == 0;
}

enum shoal_err kind__compound(struct slice bytes, struct markup *out, struct errbuf *why)
{
    struct compound c = { compound_face_open(bytes),
                          READ_BYTES + READ_BYTES_PER_BYTE * (uint64_t)bytes.len };
    if (c.file == NULL) {
        return damaged(why);
    }
    const enum shoal_err rc = convert(&c, out, why);
    compound_face_close(c.file);
    return rc;
}
