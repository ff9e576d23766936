#include "extract/zip.h"

#include "base/arena.h"
#include "base/bytes.h"
#include "base/mem.h"
#include "base/utf8.h"

#include <libdeflate.h>
#include <stdint.h>
#include <stdlib.h>
#include <strings.h>
#include <unzip.h>

#define NAME_BYTES_MAX 1024
#define NAMES_BYTES_MAX (64u << 20)
#define PIECE_BYTES (64u << 10)
#define IS_ENCRYPTED 1u /* of a file's flags */
/* The extra field with a file's name in UTF-8 (APPNOTE.TXT 4.6.9). Its head is a version, which is
 * 1, and the CRC of the name that it stands for. */
#define UNICODE_PATH 0x7075u
#define UNICODE_PATH_HEAD_BYTES 5
#define UNICODE_PATH_BYTES_MAX (4 * (size_t)NAME_BYTES_MAX)
#define METHOD_STORED 0

struct member {
    const char *name;
    unz64_file_pos place;
    uint64_t size;
};

struct zip {
    struct slice bytes;
    size_t at; /* where the next byte is read */
    unzFile file;
    struct arena arena;
    struct member *members; /* by name */
    size_t members_len;
    uint64_t bytes_left; /* to unpack */
};

/* --- the archive as minizip reads it: not from a file ----------------------------------------- */

static voidpf open_bytes(voidpf opaque, const void *name, int mode)
{
    (void)name;
    (void)mode;
    return opaque;
}

static uLong read_bytes(voidpf opaque, voidpf stream, void *out, uLong len)
{
    (void)stream;
    struct zip *zip = opaque;
    size_t left = zip->bytes.len - zip->at;
    size_t n = len < left ? len : left;
    if (n > 0) {
        memcpy(out, zip->bytes.data + zip->at, n);
    }
    zip->at += n;
    return n;
}

static ZPOS64_T tell_bytes(voidpf opaque, voidpf stream)
{
    (void)stream;
    const struct zip *zip = opaque;
    return zip->at;
}

static long seek_bytes(voidpf opaque, voidpf stream, ZPOS64_T offset, int origin)
{
    (void)stream;
    struct zip *zip = opaque;
    size_t from = origin == ZLIB_FILEFUNC_SEEK_SET   ? 0
                  : origin == ZLIB_FILEFUNC_SEEK_CUR ? zip->at
                                                     : zip->bytes.len;
    /* The sum wraps on purpose: minizip steps back over extra fields by a negative offset. */
    const uint64_t at = from + offset;
    if (at > zip->bytes.len) {
        return -1;
    }
    zip->at = (size_t)at;
    return 0;
}

static int close_bytes(voidpf opaque, voidpf stream)
{
    (void)opaque;
    (void)stream;
    return 0;
}

/* --- its files -------------------------------------------------------------------------------- */

static int compare_names(const void *a, const void *b)
{
    const struct member *p = a;
    const struct member *q = b;
    return strcasecmp(p->name, q->name);
}

static enum shoal_err damaged(struct errbuf *why)
{
    return err_set(why, SHOAL_EPARSE,
                   "damaged or incomplete: get a new copy of the file, or repair it in the "
                   "program that made it");
}

/* Returns the data of an extra field, which are empty if the file has no such field. */
static struct slice find_extra_field(struct slice extra, uint32_t id)
{
    while (extra.len >= 4) {
        const size_t len = bytes_get_le16(extra.data + 2);
        if (len > extra.len - 4) {
            break;
        }
        if (bytes_get_le16(extra.data) == id) {
            return slice_make(extra.data + 4, len);
        }
        extra = slice_make(extra.data + 4 + len, extra.len - 4 - len);
    }
    return SLICE_LIT("");
}

/* Returns the Unicode path if the file has a valid one, and otherwise `name`. The CRC differs if a
 * program that does not know the field has renamed the file. */
static struct slice choose_name(struct slice name, struct slice extra)
{
    const struct slice field = find_extra_field(extra, UNICODE_PATH);
    if (field.len <= UNICODE_PATH_HEAD_BYTES || field.data[0] != 1 ||
        bytes_get_le32(field.data + 1) != libdeflate_crc32(0, name.data, name.len)) {
        return name;
    }
    const struct slice path = slice_make(field.data + UNICODE_PATH_HEAD_BYTES,
                                         field.len - UNICODE_PATH_HEAD_BYTES);
    const bool is_valid = path.len <= UNICODE_PATH_BYTES_MAX && utf8_valid(path) &&
                          memchr(path.data, '\0', path.len) == NULL;
    return is_valid ? path : name;
}

static enum shoal_err list_members(struct zip *zip, struct errbuf *why)
{
    unz_global_info64 info;
    if (unzGetGlobalInfo64(zip->file, &info) != UNZ_OK) {
        return damaged(why);
    }
    if (info.number_entry > ZIP_FILES_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "an archive of more than %u files", ZIP_FILES_MAX);
    }
    zip->members = arena_array(&zip->arena, info.number_entry, sizeof(*zip->members));
    if (zip->members == NULL) {
        return SHOAL_ENOMEM;
    }
    int rc = unzGoToFirstFile(zip->file);
    while (rc == UNZ_OK && zip->members_len < info.number_entry) {
        char name[NAME_BYTES_MAX] = "";
        char extra[UINT16_MAX];
        unz_file_info64 file;
        struct member *m = &zip->members[zip->members_len];
        if (unzGetCurrentFileInfo64(zip->file, &file, name, sizeof(name) - 1, extra, sizeof(extra),
                                    NULL, 0) != UNZ_OK ||
            unzGetFilePos64(zip->file, &m->place) != UNZ_OK) {
            return damaged(why);
        }
        const struct slice chosen = choose_name(slice_from_str(name),
                                                slice_make(extra, file.size_file_extra));
        char *path = arena_strndup(&zip->arena, chosen.data, chosen.len);
        if (path == NULL) {
            return SHOAL_ENOMEM;
        }
        for (char *c = path; *c != '\0'; c++) {
            *c = *c == '\\' ? '/' : *c; /* written by some programs for Windows */
        }
        m->name = path;
        m->size = file.uncompressed_size;
        zip->members_len++;
        rc = unzGoToNextFile(zip->file);
    }
    qsort(zip->members, zip->members_len, sizeof(*zip->members), compare_names);
    return SHOAL_OK;
}

enum shoal_err zip__open(struct slice bytes, struct zip **out, struct errbuf *why)
{
    *out = NULL;
    struct zip *zip = mem_calloc(1, sizeof(*zip));
    if (zip == NULL) {
        return SHOAL_ENOMEM;
    }
    zip->bytes = bytes;
    zip->bytes_left = ZIP_UNPACKED_BYTES + ZIP_UNPACKED_PER_BYTE * (uint64_t)bytes.len;
    arena_init(&zip->arena, NAMES_BYTES_MAX);
    zlib_filefunc64_def functions = { .zopen64_file = open_bytes,
                                      .zread_file = read_bytes,
                                      .ztell64_file = tell_bytes,
                                      .zseek64_file = seek_bytes,
                                      .zclose_file = close_bytes,
                                      .zerror_file = close_bytes,
                                      .opaque = zip };
    zip->file = unzOpen2_64("", &functions);
    enum shoal_err rc = zip->file == NULL ? damaged(why) : list_members(zip, why);
    if (rc != SHOAL_OK) {
        zip__close(zip);
        return rc;
    }
    *out = zip;
    return SHOAL_OK;
}

void zip__close(struct zip *zip)
{
    if (zip == NULL) {
        return;
    }
    if (zip->file != NULL) {
        unzClose(zip->file);
    }
    arena_release(&zip->arena);
    mem_free(zip);
}

bool zip__holds(struct slice bytes, const char *name)
{
    struct zip *zip;
    if (bytes.len < 4 || memcmp(bytes.data, "PK\3\4", 4) != 0 ||
        zip__open(bytes, &zip, NULL) != SHOAL_OK) {
        return false;
    }
    bool holds = false;
    for (size_t i = 0; i < zip->members_len && !holds; i++) {
        holds = strncasecmp(zip->members[i].name, name, strlen(name)) == 0;
    }
    zip__close(zip);
    return holds;
}

static const struct member *find(const struct zip *zip, const char *name)
{
    const struct member wanted = { .name = name };
    return bsearch(&wanted, zip->members, zip->members_len, sizeof(wanted), compare_names);
}

const char *zip__name(const struct zip *zip, size_t number)
{
    return number < zip->members_len ? zip->members[number].name : NULL;
}

uint64_t zip__size(const struct zip *zip, size_t number)
{
    return number < zip->members_len ? zip->members[number].size : 0;
}

bool zip__has(const struct zip *zip, const char *name)
{
    return find(zip, name) != NULL;
}

/* --- unpacking -------------------------------------------------------------------------------- */

/* The numbers are those of APPNOTE.TXT 4.4.5. */
static enum shoal_err refuse_method(unsigned long method, struct errbuf *why)
{
    static const char *const names[] = {
        [1] = "Shrink",     [6] = "Implode", [9] = "Deflate64", [12] = "bzip2",   [14] = "LZMA",
        [93] = "Zstandard", [95] = "XZ",     [96] = "JPEG",     [97] = "WavPack", [98] = "PPMd",
    };
    const char *name = method < sizeof(names) / sizeof(names[0]) ? names[method] : NULL;
    return err_set(why, SHOAL_EUNSUPPORTED,
                   "it is packed by %s (ZIP method %lu): unpack it, or pack it again by Deflate",
                   name != NULL ? name : "an unknown method", method);
}

static enum shoal_err open_member(struct zip *zip, const struct member *m, struct errbuf *why)
{
    unz_file_info64 info;
    unz64_file_pos place = m->place;
    if (unzGoToFilePos64(zip->file, &place) != UNZ_OK ||
        unzGetCurrentFileInfo64(zip->file, &info, NULL, 0, NULL, 0, NULL, 0) != UNZ_OK) {
        return damaged(why);
    }
    if ((info.flag & IS_ENCRYPTED) != 0) {
        return err_set(why, SHOAL_EDENIED, "it needs a password: save a copy without one");
    }
    if (info.compression_method != METHOD_STORED && info.compression_method != Z_DEFLATED) {
        return refuse_method(info.compression_method, why);
    }
    return unzOpenCurrentFile(zip->file) == UNZ_OK ? SHOAL_OK : damaged(why);
}

static enum shoal_err read_piece(struct zip *zip, char *out, size_t *len, struct errbuf *why)
{
    int n = unzReadCurrentFile(zip->file, out, PIECE_BYTES);
    if (n < 0) {
        return damaged(why);
    }
    if ((uint64_t)n > zip->bytes_left) {
        return err_set(why, SHOAL_ETOOBIG, "it unpacks to far more than a document has");
    }
    zip->bytes_left -= (uint64_t)n;
    *len = (size_t)n;
    return SHOAL_OK;
}

static enum shoal_err stream(struct zip *zip, const struct member *m,
                             enum shoal_err (*take)(void *arg, struct slice piece, bool is_last,
                                                    struct errbuf *why),
                             void *arg, struct errbuf *why)
{
    char piece[PIECE_BYTES];
    size_t len = 0;
    enum shoal_err rc = open_member(zip, m, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    do {
        rc = read_piece(zip, piece, &len, why);
        rc = rc == SHOAL_OK ? take(arg, slice_make(piece, len), len == 0, why) : rc;
    } while (rc == SHOAL_OK && len > 0);
    int closed = unzCloseCurrentFile(zip->file);
    return rc == SHOAL_OK && closed == UNZ_CRCERROR ? damaged(why) : rc;
}

enum shoal_err zip__stream(struct zip *zip, const char *name,
                           enum shoal_err (*take)(void *arg, struct slice piece, bool is_last,
                                                  struct errbuf *why),
                           void *arg, struct errbuf *why)
{
    const struct member *m = find(zip, name);
    return m == NULL ? err_set(why, SHOAL_ENOTFOUND, "it has no part %s", name)
                     : stream(zip, m, take, arg, why);
}

static enum shoal_err append(void *arg, struct slice piece, bool is_last, struct errbuf *why)
{
    (void)is_last;
    (void)why;
    return buf_append_slice(arg, piece);
}

enum shoal_err zip__read(struct zip *zip, const char *name, struct buf *out, struct errbuf *why)
{
    return zip__stream(zip, name, append, out, why);
}

enum shoal_err zip__read_at(struct zip *zip, size_t number, struct buf *out, struct errbuf *why)
{
    return number < zip->members_len ? stream(zip, &zip->members[number], append, out, why)
                                     : SHOAL_ENOTFOUND;
}
