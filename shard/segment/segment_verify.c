/* Checking a segment: all of its bytes against their checksums, and that they can be right. */
#include "shard/segment/segment.h"

#include "base/hash.h"
#include "base/log.h"
#include "base/mem.h"
#include "shard/segment/segment_file.h"

#include <assert.h>
#include <inttypes.h>

#define PIECE_BYTES ((size_t)1 << 20)

struct slice segment__piece_at(struct slice part, size_t at)
{
    const size_t left = part.len - at;
    const size_t len = left < PIECE_BYTES ? left : PIECE_BYTES;
    if (left == 0) {
        return (struct slice){ 0 };
    }
    const size_t from = at == 0 ? 0 : len;
    mem_read_ahead(part.data + at + from, (left < 2 * PIECE_BYTES ? left : 2 * PIECE_BYTES) - from);
    return slice_make(part.data + at, len);
}

uint64_t segment__checksum(struct slice part)
{
    struct hash64_stream hash;
    struct slice piece;
    hash64_init(&hash);
    for (size_t at = 0; (piece = segment__piece_at(part, at)).len > 0; at += piece.len) {
        hash64_update(&hash, piece.data, piece.len);
    }
    return hash64_value(&hash);
}

static bool checksum_fits(struct slice part, const struct segment_part_info *info)
{
    return segment__checksum(part) == info->checksum;
}

/* Searches do without what is derived until it is built anew. */
static void spoil(struct segment *s, uint32_t i, enum space_part part)
{
    char name[SEGMENT_PART_NAME_MAX];
    log_warn("a derived part of a segment is damaged; searches do without until it is rebuilt",
             LOG_U64("segment", s->m.id),
             LOG_STR("part", segment__space_part_name(part, s->m.spaces[i].number, name)));
    atomic_store(&s->spoilt, true);
}

static bool space_part_fits(const struct segment *s, uint32_t i, int part)
{
    const struct segment_part_info *info = &s->m.spaces[i].parts[part];
    return info->len == 0 || checksum_fits(s->spaces[i].parts[part], info);
}

/* Those from `first` up to `end`. */
static enum shoal_err verify_checksums(const struct segment *s, uint32_t i, int first, int end,
                                       struct errbuf *why)
{
    for (int p = first; p < end; p++) {
        if (!space_part_fits(s, i, p)) {
            return segment__unfit_space(s, why, i, (enum space_part)p, "its checksum does not fit");
        }
    }
    return SHOAL_OK;
}

enum shoal_err segment_verify_truth(const struct segment *s, struct errbuf *why)
{
    for (int p = 0; p < SEGMENT_PARTS_LEN; p++) {
        if (!checksum_fits(s->parts[p], &s->m.parts[p])) {
            return segment__unfit(s, why, segment__part_name((enum segment_part)p),
                                  "its checksum does not fit");
        }
    }
    for (uint32_t i = 0; i < s->m.spaces_len; i++) {
        enum shoal_err rc = verify_checksums(s, i, 0, SPACE_INDEX, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

enum shoal_err segment_verify_bytes(struct segment *s, struct errbuf *why)
{
    enum shoal_err rc = segment_verify_truth(s, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (uint32_t i = 0; i < s->m.spaces_len; i++) {
        for (int p = SPACE_INDEX; p < SPACE_PARTS_LEN; p++) {
            if (!space_part_fits(s, i, p)) {
                spoil(s, i, (enum space_part)p);
            }
        }
    }
    return SHOAL_OK;
}

/* --- little by little ------------------------------------------------------------------------- */

struct segment_scrub {
    struct hash64_stream hash; /* of the part under way, up to `at` */
    struct segment *segment;   /* referenced */
    size_t part;               /* the segment's own come first, then those of each space */
    size_t at;
};

static size_t parts_len(const struct segment *s)
{
    return SEGMENT_PARTS_LEN + (size_t)s->m.spaces_len * SPACE_PARTS_LEN;
}

static void split_part(size_t part, uint32_t *space, enum space_part *of)
{
    assert(part >= SEGMENT_PARTS_LEN);
    *space = (uint32_t)((part - SEGMENT_PARTS_LEN) / SPACE_PARTS_LEN);
    *of = (enum space_part)((part - SEGMENT_PARTS_LEN) % SPACE_PARTS_LEN);
}

static struct slice part_bytes(const struct segment *s, size_t part, uint64_t *checksum)
{
    uint32_t i;
    enum space_part p;
    if (part < SEGMENT_PARTS_LEN) {
        *checksum = s->m.parts[part].checksum;
        return s->parts[part];
    }
    split_part(part, &i, &p);
    *checksum = s->m.spaces[i].parts[p].checksum;
    return s->spaces[i].parts[p];
}

/* What a damaged part means: SHOAL_ECORRUPT for the truth, a spoilt segment for what is derived. */
static enum shoal_err judge_damage(struct segment *s, size_t part, struct errbuf *why)
{
    static const char what[] = "its checksum does not fit";
    uint32_t i;
    enum space_part p;
    if (part < SEGMENT_PARTS_LEN) {
        return segment__unfit(s, why, segment__part_name((enum segment_part)part), what);
    }
    split_part(part, &i, &p);
    if (p < SPACE_INDEX) {
        return segment__unfit_space(s, why, i, p, what);
    }
    spoil(s, i, p);
    return SHOAL_OK;
}

enum shoal_err segment_scrub_begin(struct segment *s, struct segment_scrub **out)
{
    struct segment_scrub *r = mem_aligned(sizeof(*r));
    *out = r;
    if (r == NULL) {
        return SHOAL_ENOMEM;
    }
    r->segment = segment_ref(s);
    r->part = 0;
    r->at = 0;
    hash64_init(&r->hash);
    return SHOAL_OK;
}

struct segment *segment_scrub_of(const struct segment_scrub *r)
{
    return r->segment;
}

enum shoal_err segment_scrub_next(struct segment_scrub *r, size_t *bytes, struct errbuf *why)
{
    struct segment *s = r->segment;
    *bytes = 0;
    while (r->part < parts_len(s)) {
        if (atomic_load(&s->retired)) {
            return err_set(why, SHOAL_ECANCELED, "the segment is no longer read");
        }
        uint64_t checksum = 0;
        const struct slice part = part_bytes(s, r->part, &checksum);
        if (r->at < part.len) {
            *bytes = segment__piece_at(part, r->at).len;
            hash64_update(&r->hash, part.data + r->at, *bytes);
            r->at += *bytes;
            return SHOAL_OK;
        }
        if (part.len > 0 && hash64_value(&r->hash) != checksum) {
            const enum shoal_err rc = judge_damage(s, r->part, why);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
        hash64_init(&r->hash);
        r->at = 0;
        r->part++;
    }
    return SHOAL_OK;
}

void segment_scrub_end(struct segment_scrub *r)
{
    if (r != NULL) {
        segment_unref(r->segment);
        mem_free(r);
    }
}

bool segment_is_spoilt(const struct segment *s)
{
    return atomic_load_explicit(&s->spoilt, memory_order_relaxed);
}

/* --- all at once ------------------------------------------------------------------------------ */

static enum shoal_err verify_rows(const struct segment *s, struct errbuf *why)
{
    const uint64_t *rows = segment_rows(s);
    for (uint32_t i = 0; i < s->m.rows; i++) {
        struct point_id id;
        if (rows[i] < s->m.row_begin || rows[i] >= s->m.row_end ||
            (i > 0 && rows[i] <= rows[i - 1])) {
            return segment__unfit(s, why, "rows", "not ascending within the segment's range");
        }
        if (segment_id(s, i, &id) != SHOAL_OK) {
            return segment__unfit(s, why, "ids", "an id is none");
        }
    }
    return SHOAL_OK;
}

/* Each position has an ordinal, whose position it is; and no other row has one. */
static enum shoal_err verify_places(const struct segment *s, uint32_t i, struct errbuf *why)
{
    const uint32_t *ordinals = segment__places(s, i, SPACE_ORDINALS);
    const uint32_t *positions = segment__places(s, i, SPACE_POSITIONS);
    const uint32_t rows = s->m.spaces[i].rows;
    if (ordinals == NULL) {
        return SHOAL_OK;
    }
    for (uint32_t at = 0; at < rows; at++) {
        if (ordinals[at] >= s->m.rows || positions[ordinals[at]] != at) {
            return segment__unfit_space(s, why, i, SPACE_ORDINALS,
                                        "they are not the positions' inverse");
        }
    }
    uint32_t placed = 0;
    for (uint32_t ordinal = 0; ordinal < s->m.rows; ordinal++) {
        placed += positions[ordinal] != SEGMENT_NO_POSITION;
    }
    return placed == rows
               ? SHOAL_OK
               : segment__unfit_space(s, why, i, SPACE_POSITIONS, "there are others beside");
}

static enum shoal_err verify_vectors(const struct segment *s, uint32_t i, struct errbuf *why)
{
    for (uint32_t at = 0; at < s->m.spaces[i].rows; at++) {
        if (packed_check(packed_from(segment__vectors(s, i), at), why) != SHOAL_OK) {
            return segment__unfit_space(s, why, i, SPACE_VECTORS, "one is not fit to be searched");
        }
    }
    return SHOAL_OK;
}

static enum shoal_err verify_index(const struct segment *s, uint32_t i, struct errbuf *why)
{
    enum shoal_err rc = index_validate(s->spaces[i].index, why);
    if (rc != SHOAL_OK) {
        char name[SEGMENT_PART_NAME_MAX];
        (void)segment__space_part_name(SPACE_INDEX, s->m.spaces[i].number, name);
        return err_prefix(why, rc, "segment %" PRIu64 ": %s", s->m.id, name);
    }
    return rc;
}

static enum shoal_err verify_dense(const struct segment *s, uint32_t i, struct errbuf *why)
{
    enum shoal_err rc = verify_places(s, i, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = verify_vectors(s, i, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = verify_index(s, i, why);
    return rc == SHOAL_OK && s->spaces[i].tenants != NULL
               ? tenant_graphs_validate(s->spaces[i].tenants, s->m.rows, why)
               : rc;
}

static enum shoal_err verify_space(const struct segment *s, uint32_t i, struct errbuf *why)
{
    enum shoal_err rc = verify_checksums(s, i, SPACE_INDEX, SPACE_PARTS_LEN, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (s->spaces[i].lacks_index) {
        return segment__unfit_space(s, why, i, SPACE_INDEX, "its header is unfit");
    }
    if (s->spaces[i].lacks_codes) {
        return segment__unfit_space(s, why, i, SPACE_CODES, "its header is unfit");
    }
    if (s->spaces[i].lacks_tenants) {
        return segment__unfit_space(s, why, i, SPACE_TENANTS, "they cannot be opened");
    }
    switch (s->m.spaces[i].kind) {
    case VECTOR_SPARSE: rc = verify_places(s, i, why); break;
    case VECTOR_MULTI: return segment__verify_multi(s, i, why);
    case VECTOR_DENSE: return verify_dense(s, i, why);
    }
    return rc == SHOAL_OK ? segment__verify_sparse(s, i, why) : rc;
}

enum shoal_err segment_verify(const struct segment *s, struct errbuf *why)
{
    enum shoal_err rc = segment_verify_truth(s, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = verify_rows(s, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (uint32_t i = 0; i < s->m.spaces_len; i++) {
        rc = verify_space(s, i, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}
