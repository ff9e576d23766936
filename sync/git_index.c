#include "sync/git_index.h"

#include "base/digest.h"
#include "base/order.h"
#include "base/scan.h"
#include "base/scope.h"
#include "sync/regular_file.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#define FILE_BYTES_MAX (512U << 20)
#define ARENA_BYTES_MAX (512U << 20)
#define SHA1_LEN 20
#define MODE_AT 24 /* in an entry, whose first 40 bytes are those of stat(2) */
#define STAT_BYTES 40
#define FLAG_EXTENDED 0x4000U
#define FLAG_PATH_LEN 0x0FFFU
#define TYPE_LINK 0xAU
#define TYPE_SUBMODULE 0xEU

struct index_reader {
    struct slice rest;
    bool is_damaged; /* Everything reads as empty from then on. */
};

/* One file of an index. A split index has two. */
struct index_file {
    struct slice *paths; /* in the file's order; one that does not count is empty */
    size_t len;
    struct slice link; /* the extension that names the shared file; empty: none */
};

static struct slice take(struct index_reader *r, uint64_t len)
{
    r->is_damaged |= len > r->rest.len;
    const struct slice taken = slice_make(r->rest.data, r->is_damaged ? 0 : (size_t)len);
    r->rest = line_from(r->rest, taken.len);
    return taken;
}

static uint64_t take_number(struct index_reader *r, size_t bytes)
{
    const struct slice digits = take(r, bytes);
    uint64_t n = 0;
    for (size_t i = 0; i < digits.len; i++) {
        n = n << 8U | (uint8_t)digits.data[i];
    }
    return n;
}

/* Git's encoding adds one for each byte that continues the number. */
static uint64_t take_varint(struct index_reader *r)
{
    uint64_t byte = take_number(r, 1);
    uint64_t n = byte & 0x7FU;
    while (byte > 0x7F && n < UINT32_MAX) {
        byte = take_number(r, 1);
        n = (n + 1) << 7U | (byte & 0x7FU);
    }
    return n;
}

/* `path` has that of the entry before, of which version 4 keeps a prefix. Returns the file type. */
static uint64_t take_entry(struct index_reader *r, uint64_t version, size_t hash_len,
                           struct buf *path)
{
    const size_t before = r->rest.len;
    (void)take(r, MODE_AT);
    const uint64_t type = take_number(r, 4) >> 12U;
    (void)take(r, STAT_BYTES - MODE_AT - 4 + hash_len);
    const uint64_t flags = take_number(r, 2);
    (void)take(r, (flags & FLAG_EXTENDED) != 0 ? 2 : 0);
    const uint64_t dropped = version == 4 ? take_varint(r) : path->len;
    r->is_damaged |= dropped > path->len;
    path->len -= r->is_damaged ? 0 : (size_t)dropped;
    (void)buf_append_slice(path, take(r, strnlen(r->rest.data, r->rest.len)));
    (void)take(r, version == 4 ? 1 : 8 - ((before - r->rest.len) % 8));
    r->is_damaged |= (flags & FLAG_PATH_LEN) !=
                     (path->len < FLAG_PATH_LEN ? path->len : FLAG_PATH_LEN);
    return type;
}

static enum shoal_err take_entries(struct index_reader *r, uint64_t version, size_t hash_len,
                                   struct arena *arena, struct index_file *out)
{
    SCOPED(buf_release) struct buf path = buf_make(FILE_BYTES_MAX);
    out->paths = arena_array(arena, out->len, sizeof(*out->paths));
    TRY_ALLOC(out->paths);
    for (size_t i = 0; i < out->len && !r->is_damaged; i++) {
        const uint64_t type = take_entry(r, version, hash_len, &path);
        char *copy = arena_strndup(arena, path.len > 0 ? path.data : "", path.len);
        TRY_ALLOC(copy);
        TRY(path.failed);
        if (path.len > 0 && type != TYPE_LINK) {
            copy[path.len] = '/';
            out->paths[i] = slice_make(copy, path.len + (type == TYPE_SUBMODULE));
        }
    }
    return SHOAL_OK;
}

/* The checksum at the end is not compared: Git replaces the file as a whole, and may omit it. */
static enum shoal_err parse(struct slice bytes, size_t hash_len, struct arena *arena,
                            struct index_file *out)
{
    struct index_reader r = { .rest = bytes };
    const bool has_magic = slice_is(take(&r, 4), "DIRC");
    const uint64_t version = take_number(&r, 4);
    *out = (struct index_file){ .len = (size_t)take_number(&r, 4) };
    if (!has_magic || version < 2 || version > 4 || out->len > bytes.len / STAT_BYTES) {
        return SHOAL_ECORRUPT;
    }
    TRY(take_entries(&r, version, hash_len, arena, out));
    while (!r.is_damaged && r.rest.len > hash_len) {
        const bool is_link = slice_is(take(&r, 4), "link");
        const struct slice extension = take(&r, take_number(&r, 4));
        out->link = is_link ? extension : out->link;
    }
    return r.is_damaged || r.rest.len != hash_len ? SHOAL_ECORRUPT : SHOAL_OK;
}

/* Empties the paths whose bits are set in an EWAH bitmap. Each of its markers has a run of equal
 * words, and the number of literal words that follow. */
static void delete_paths(struct index_reader *r, struct index_file *shared)
{
    (void)take(r, 4);
    struct index_reader words = { .rest = take(r, 8 * take_number(r, 4)) };
    for (uint64_t at = 0; words.rest.len > 0 && !words.is_damaged && at < shared->len;) {
        const uint64_t marker = take_number(&words, 8);
        const uint64_t run = marker >> 1U & UINT32_MAX;
        for (uint64_t i = 0; i < run + (marker >> 33U) && at < shared->len; i++) {
            const uint64_t bits = i < run ? 0 - (marker & 1U) : take_number(&words, 8);
            for (unsigned bit = 0; bit < 64 && at < shared->len; bit++, at++) {
                shared->paths[at].len *= (bits >> bit & 1U) == 0;
            }
        }
    }
    r->is_damaged |= words.is_damaged;
}

static enum shoal_err read_shared(const char *git_dir, struct slice link, size_t hash_len,
                                  struct arena *arena, struct index_file *out, struct errbuf *why)
{
    struct index_reader r = { .rest = link };
    char hex[DIGEST_HEX_LEN + 1];
    char path[PATH_MAX + sizeof(hex) + 16];
    for (size_t i = 0; i < hash_len; i++) {
        (void)snprintf(hex + (2 * i), 3, "%02x", (uint8_t)take_number(&r, 1));
    }
    if (strspn(hex, "0") == 2 * hash_len) { /* There is no link, or it names no file. */
        return SHOAL_OK;
    }
    struct buf bytes;
    buf_init(&bytes, FILE_BYTES_MAX);
    (void)snprintf(path, sizeof(path), "%s/sharedindex.%s", git_dir, hex);
    enum shoal_err rc = regular_file_read(path, &bytes, why);
    if (rc == SHOAL_OK) {
        rc = parse(buf_slice(&bytes), hash_len, arena, out);
    }
    buf_release(&bytes);
    if (rc == SHOAL_OK && r.rest.len > 0) {
        delete_paths(&r, out);
    }
    return r.is_damaged ? SHOAL_ECORRUPT : rc;
}

static enum shoal_err merge(const struct index_file files[2], struct git_index *out)
{
    out->paths = arena_array(&out->arena, files[0].len + files[1].len, sizeof(*out->paths));
    if (out->paths == NULL) {
        return SHOAL_ENOMEM;
    }
    for (const struct index_file *f = files; f < files + 2; f++) {
        for (size_t i = 0; i < f->len; i++) {
            out->paths[out->len] = f->paths[i];
            out->len += f->paths[i].len > 0;
        }
    }
    qsort(out->paths, out->len, sizeof(*out->paths), order_slice);
    return SHOAL_OK;
}

/* Only the repository's configuration names the hash function, so both are tried. */
static enum shoal_err load(const char *git_dir, struct slice bytes, struct git_index *out,
                           struct errbuf *why)
{
    struct index_file files[2] = { { .len = 0 } };
    size_t hash_len = SHA1_LEN;
    enum shoal_err rc = parse(bytes, hash_len, &out->arena, &files[0]);
    if (rc == SHOAL_ECORRUPT) {
        hash_len = DIGEST_LEN;
        arena_reset(&out->arena);
        rc = parse(bytes, hash_len, &out->arena, &files[0]);
    }
    if (rc == SHOAL_OK && files[0].link.len > 0) {
        rc = read_shared(git_dir, files[0].link, hash_len, &out->arena, &files[1], why);
    }
    if (rc == SHOAL_ECORRUPT) {
        return err_set(why, rc, "it is damaged, or has an unknown format");
    }
    return rc == SHOAL_OK ? merge(files, out) : rc;
}

enum shoal_err git_index_read(const char *git_dir, struct git_index *out, struct errbuf *why)
{
    char path[PATH_MAX + 8];
    SCOPED(buf_release) struct buf bytes = buf_make(FILE_BYTES_MAX);
    *out = (struct git_index){ .arena = arena_make(ARENA_BYTES_MAX) };
    (void)snprintf(path, sizeof(path), "%s/index", git_dir);
    TRY(regular_file_read(path, &bytes, why));
    return bytes.len > 0 ? load(git_dir, buf_slice(&bytes), out, why) : SHOAL_OK;
}

void git_index_release(struct git_index *index)
{
    arena_release(&index->arena);
}

bool git_index_has(const struct git_index *index, struct slice path)
{
    size_t first = 0;
    LOWER_BOUND(first, index->len, slice_compare(index->paths[first], path) < 0);
    struct slice found = first < index->len ? index->paths[first] : SLICE_LIT("");
    if (line_ends_with_any(path, "/") && found.len > path.len) {
        found.len = path.len;
    }
    return slice_equal(found, path);
}

bool git_index_equal(const struct git_index *a, const struct git_index *b)
{
    bool is_equal = a->len == b->len;
    for (size_t i = 0; is_equal && i < a->len; i++) {
        is_equal = slice_equal(a->paths[i], b->paths[i]);
    }
    return is_equal;
}
