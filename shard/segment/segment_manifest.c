/* The manifest's bytes, which docs/internals/segment-format.md describes. */
#include "shard/segment/segment_file.h"

#include "base/bytes.h"
#include "base/hash.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define MAGIC "SHOALSEG"
#define VERSION 5u
#define LARGE_VERSION 6u
/* The sum of all parts cannot overflow. */
#define LARGE_PART_BYTES_MAX (UINT64_C(1) << 48)
#define HEAD_LEN 88u
#define SPACE_LEN 152u
#define SPACE_HEAD_LEN 56u

_Static_assert(SEGMENT_MANIFEST_LEN(1) == HEAD_LEN + SPACE_LEN + 8, "as documented");

static const char *const part_names[SEGMENT_PARTS_LEN] = {
    [SEGMENT_IDS] = "ids",
    [SEGMENT_ROWS] = "rows",
};

static const char *const space_part_names[SPACE_PARTS_LEN] = {
    [SPACE_VECTORS] = "vectors", [SPACE_ORDINALS] = "ordinals", [SPACE_POSITIONS] = "positions",
    [SPACE_INDEX] = "index",     [SPACE_CODES] = "codes",       [SPACE_TENANTS] = "tenants",
};

/* --- encode ----------------------------------------------------------------------------------- */

static uint8_t *put_parts(uint8_t *b, const struct segment_part_info *parts, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        bytes_put_le64(b, parts[i].len);
        bytes_put_le64(b + 8, parts[i].checksum);
        b += 16;
    }
    return b;
}

static void put_float(uint8_t *b, float v)
{
    uint32_t bits;
    memcpy(&bits, &v, sizeof(bits));
    bytes_put_le32(b, bits);
}

static uint8_t *put_space(uint8_t *b, const struct segment_space *s)
{
    bytes_put_le32(b, s->number);
    bytes_put_le32(b + 4, s->rows);
    bytes_put_le32(b + 8, s->index.dim);
    bytes_put_le32(b + 12, (uint32_t)s->index.distance);
    bytes_put_le32(b + 16, (uint32_t)s->index.kind);
    bytes_put_le32(b + 20, s->index.m);
    bytes_put_le32(b + 24, s->index.ef_construction);
    bytes_put_le32(b + 28, s->index.nlist);
    bytes_put_le32(b + 32, (uint32_t)s->index.codec);
    bytes_put_le32(b + 36, (uint32_t)s->kind);
    bytes_put_le32(b + 40, (uint32_t)s->index.element);
    put_float(b + 44, s->graph_us);
    put_float(b + 48, s->lists_us);
    return put_parts(b + SPACE_HEAD_LEN, s->parts, SPACE_PARTS_LEN);
}

size_t segment_manifest_encode(const struct segment_manifest *m, uint8_t out[SEGMENT_MANIFEST_MAX])
{
    assert(m->spaces_len <= SPACES_MAX);
    const size_t len = SEGMENT_MANIFEST_LEN(m->spaces_len);
    memset(out, 0, len);
    memcpy(out, MAGIC, 8);
    bytes_put_le32(out + 8, m->is_large ? LARGE_VERSION : VERSION);
    bytes_put_le32(out + 12, m->rows);
    bytes_put_le64(out + 16, m->id);
    bytes_put_le64(out + 24, m->row_begin);
    bytes_put_le64(out + 32, m->row_end);
    bytes_put_le32(out + 40, m->spaces_len);
    (void)put_parts(out + 48, m->parts, SEGMENT_PARTS_LEN);
    bytes_put_le64(out + 80, m->tenants);
    uint8_t *b = out + HEAD_LEN;
    for (uint32_t i = 0; i < m->spaces_len; i++) {
        b = put_space(b, &m->spaces[i]);
    }
    bytes_put_le64(b, hash64(out, len - 8));
    assert(b + 8 == out + len);
    return len;
}

/* --- decode ----------------------------------------------------------------------------------- */

static enum shoal_err bad(struct errbuf *why, const char *what)
{
    return err_set(why, SHOAL_ECORRUPT, "segment manifest: %s", what);
}

static const uint8_t *get_parts(const uint8_t *b, struct segment_part_info *parts, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        parts[i].len = bytes_get_le64(b);
        parts[i].checksum = bytes_get_le64(b + 8);
        b += 16;
    }
    return b;
}

static float get_float(const uint8_t *b)
{
    const uint32_t bits = bytes_get_le32(b);
    float v;
    memcpy(&v, &bits, sizeof(v));
    return v;
}

static const uint8_t *get_space(const uint8_t *b, struct segment_space *s)
{
    s->number = bytes_get_le32(b);
    s->rows = bytes_get_le32(b + 4);
    s->kind = (enum vector_kind)bytes_get_le32(b + 36);
    s->index = (struct index_config){ .dim = bytes_get_le32(b + 8),
                                      .distance = (enum distance)bytes_get_le32(b + 12),
                                      .kind = (enum index_kind)bytes_get_le32(b + 16),
                                      .m = bytes_get_le32(b + 20),
                                      .ef_construction = bytes_get_le32(b + 24),
                                      .nlist = bytes_get_le32(b + 28),
                                      .codec = (enum index_codec)bytes_get_le32(b + 32),
                                      .element = (enum element)bytes_get_le32(b + 40) };
    s->graph_us = get_float(b + 44);
    s->lists_us = get_float(b + 48);
    return get_parts(b + SPACE_HEAD_LEN, s->parts, SPACE_PARTS_LEN);
}

/* What follows from the kind: how long the vectors are, and whether there is an index at all. */
static bool kind_fits(const struct segment_space *s)
{
    const struct index_config *index = &s->index;
    const uint64_t len = s->parts[SPACE_VECTORS].len;
    switch (s->kind) {
    case VECTOR_DENSE: return true;
    case VECTOR_SPARSE:
        return index->dim == 1 && index->distance == DISTANCE_DOT &&
               index->element == ELEMENT_F32 && index->codec == INDEX_CODEC_NONE && len > 0 &&
               len <= SEGMENT_PART_BYTES_MAX;
    case VECTOR_MULTI:
        return len <= SEGMENT_PART_BYTES_MAX && len % segment__vector_size(index) == 0 &&
               segment__space_items(s) >= s->rows &&
               (index->codec != INDEX_CODEC_NONE) == (s->parts[SPACE_INDEX].len > 0) &&
               (s->parts[SPACE_ORDINALS].len > 0) == (s->parts[SPACE_INDEX].len > 0);
    }
    return false;
}

uint64_t segment__index_bytes_max(bool is_large, enum vector_kind kind)
{
    return is_large && kind == VECTOR_DENSE ? LARGE_PART_BYTES_MAX : SEGMENT_PART_BYTES_MAX;
}

/* The most rows that version 5 holds. */
static uint64_t small_rows_max(uint32_t dim)
{
    assert(dim <= VECTOR_DIM_MAX);
    const uint64_t vector_bytes = (uint64_t)dim * sizeof(float);
    return vector_bytes > SEGMENT_ID_LEN ? SEGMENT_PART_BYTES_MAX / vector_bytes : SEGMENT_ROWS_MAX;
}

static bool parts_fit(const struct segment_manifest *m, const struct segment_space *s)
{
    const bool ordered = s->parts[SPACE_ORDINALS].len != 0;
    if (!ordered && s->rows != m->rows && s->kind != VECTOR_MULTI) {
        return false;
    }
    for (int part = 0; part < SPACE_INDEX; part++) {
        if (s->parts[part].len !=
            segment__space_part_len((enum space_part)part, s, m->rows, ordered)) {
            return false;
        }
    }
    const uint64_t bytes_max = segment__index_bytes_max(m->is_large, s->kind);
    return s->parts[SPACE_INDEX].len <= bytes_max && s->parts[SPACE_CODES].len <= bytes_max &&
           s->parts[SPACE_TENANTS].len <= SEGMENT_PART_BYTES_MAX &&
           (s->parts[SPACE_TENANTS].len == 0 || (m->tenants != 0 && s->kind == VECTOR_DENSE)) &&
           (s->parts[SPACE_CODES].len > 0) == (s->index.codec != INDEX_CODEC_NONE);
}

static bool space_fits(const struct segment_manifest *m, const struct segment_space *s)
{
    const struct index_config *index = &s->index;
    return s->number < SPACES_MAX && (unsigned)s->kind < VECTOR_KINDS && index->dim >= 1 &&
           index->dim <= VECTOR_DIM_MAX && distance_name(index->distance) != NULL &&
           index_kind_name(index->kind) != NULL && index->kind != INDEX_AUTO &&
           index_codec_name(index->codec) != NULL && index->codec != INDEX_CODEC_AUTO &&
           element_name(index->element) != NULL && s->graph_us >= 0 && s->graph_us < INFINITY &&
           s->lists_us >= 0 && s->lists_us < INFINITY && s->rows >= 1 && s->rows <= m->rows &&
           m->rows <= small_rows_max(m->is_large ? 0 : index->dim) && kind_fits(s) &&
           parts_fit(m, s);
}

static bool fits(const struct segment_manifest *m)
{
    if (m->id == 0 || m->rows == 0 || m->rows > INDEX_ROWS_MAX || m->row_begin >= m->row_end ||
        m->row_end - m->row_begin < m->rows) {
        return false;
    }
    for (int part = 0; part < SEGMENT_PARTS_LEN; part++) {
        if (m->parts[part].len != segment__part_len((enum segment_part)part, m->rows)) {
            return false;
        }
    }
    for (uint32_t i = 0; i < m->spaces_len; i++) {
        if (!space_fits(m, &m->spaces[i]) ||
            (i > 0 && m->spaces[i].number <= m->spaces[i - 1].number)) {
            return false;
        }
    }
    return true;
}

/* What can be said before the checksum. */
static enum shoal_err check_head(struct slice bytes, struct errbuf *why)
{
    const uint8_t *b = (const uint8_t *)bytes.data;
    if (bytes.len < HEAD_LEN || memcmp(b, MAGIC, 8) != 0) {
        return bad(why, "this is none");
    }
    const uint32_t version = bytes_get_le32(b + 8);
    if (version != VERSION && version != LARGE_VERSION) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "segment manifest: version %" PRIu32 " was written by %s version of the "
                       "program; this one reads versions %u and %u",
                       version, version > VERSION ? "a later" : "an earlier", VERSION,
                       LARGE_VERSION);
    }
    const uint32_t spaces = bytes_get_le32(b + 40);
    if (spaces > SPACES_MAX || bytes.len != SEGMENT_MANIFEST_LEN(spaces) ||
        bytes_get_le64(b + bytes.len - 8) != hash64(b, bytes.len - 8)) {
        return bad(why, "its checksum does not fit");
    }
    return SHOAL_OK;
}

enum shoal_err segment_manifest_decode(struct slice bytes, struct segment_manifest *out,
                                       struct errbuf *why)
{
    *out = (struct segment_manifest){ 0 };
    enum shoal_err rc = check_head(bytes, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const uint8_t *b = (const uint8_t *)bytes.data;
    struct segment_manifest m = { .rows = bytes_get_le32(b + 12),
                                  .id = bytes_get_le64(b + 16),
                                  .row_begin = bytes_get_le64(b + 24),
                                  .row_end = bytes_get_le64(b + 32),
                                  .tenants = bytes_get_le64(b + 80),
                                  .is_large = bytes_get_le32(b + 8) == LARGE_VERSION,
                                  .spaces_len = bytes_get_le32(b + 40) };
    (void)get_parts(b + 48, m.parts, SEGMENT_PARTS_LEN);
    b += HEAD_LEN;
    for (uint32_t i = 0; i < m.spaces_len; i++) {
        b = get_space(b, &m.spaces[i]);
    }
    if (!fits(&m)) {
        return bad(why, "a field is out of its range");
    }
    *out = m;
    return SHOAL_OK;
}

/* --- what follows from it --------------------------------------------------------------------- */

bool segment_space_is_plain(const struct segment_space *space)
{
    return space->kind == VECTOR_SPARSE || segment__space_items(space) < SEGMENT_INDEX_ROWS_MIN;
}

const struct segment_space *segment_manifest_space(const struct segment_manifest *m,
                                                   uint32_t number)
{
    for (uint32_t i = 0; i < m->spaces_len; i++) {
        if (m->spaces[i].number == number) {
            return &m->spaces[i];
        }
    }
    return NULL;
}

uint64_t segment_large_above(uint32_t dim)
{
    const char *text = getenv("SHOAL_TEST_SEGMENT_ROWS");
    const uint64_t lowered = text == NULL ? 0 : strtoull(text, NULL, 10);
    return lowered > 0 && lowered < small_rows_max(dim) ? lowered : small_rows_max(dim);
}

uint64_t segment__part_len(enum segment_part part, uint32_t rows)
{
    switch (part) {
    case SEGMENT_IDS: return (uint64_t)rows * SEGMENT_ID_LEN;
    case SEGMENT_ROWS: return (uint64_t)rows * sizeof(uint64_t);
    case SEGMENT_PARTS_LEN: break;
    }
    return 0;
}

uint64_t segment__space_part_len(enum space_part part, const struct segment_space *space,
                                 uint32_t segment_rows, bool ordered)
{
    const bool multi = space->kind == VECTOR_MULTI;
    switch (part) {
    case SPACE_VECTORS:
        return space->kind == VECTOR_DENSE
                   ? (uint64_t)space->rows * segment__vector_size(&space->index)
                   : space->parts[SPACE_VECTORS].len; /* nothing else says it */
    case SPACE_ORDINALS:
        return ordered ? (uint64_t)segment__space_items(space) * sizeof(uint32_t) : 0;
    case SPACE_POSITIONS:
        return ordered || multi ? ((uint64_t)segment_rows + multi) * sizeof(uint32_t) : 0;
    case SPACE_INDEX:
    case SPACE_CODES:
    case SPACE_TENANTS:
    case SPACE_PARTS_LEN: break;
    }
    return 0;
}

enum shoal_err segment_path(const char *dir, uint64_t id, char out[DISK_PATH_MAX])
{
    char name[32];
    (void)snprintf(name, sizeof(name), "%" PRIu64 ".mdb", id);
    return disk_join(out, DISK_PATH_MAX, dir, name);
}

const char *segment__part_name(enum segment_part part)
{
    assert(part < SEGMENT_PARTS_LEN);
    return part_names[part];
}

const char *segment__space_part_name(enum space_part part, uint32_t space,
                                     char out[SEGMENT_PART_NAME_MAX])
{
    assert(part < SPACE_PARTS_LEN && space < SPACES_MAX);
    (void)snprintf(out, SEGMENT_PART_NAME_MAX, "%s.%" PRIu32, space_part_names[part], space);
    return out;
}
