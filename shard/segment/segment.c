/* An open segment: slices of a mapping, or of one read transaction that lasts as long as the
 * segment. The file has no writer, so that transaction pins nothing. */
#include "shard/segment/segment.h"

#include "base/bytes.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/order.h"
#include "shard/segment/row_map.h"
#include "shard/segment/segment_file.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

enum shoal_err segment__unfit(const struct segment *s, struct errbuf *why, const char *part,
                              const char *what)
{
    return err_set(why, SHOAL_ECORRUPT, "segment %" PRIu64 ": %s: %s", s->m.id, part, what);
}

enum shoal_err segment__unfit_space(const struct segment *s, struct errbuf *why, uint32_t i,
                                    enum space_part part, const char *what)
{
    char name[SEGMENT_PART_NAME_MAX];
    return segment__unfit(s, why, segment__space_part_name(part, s->m.spaces[i].number, name),
                          what);
}

/* --- open and close --------------------------------------------------------------------------- */

/* 0: there is no such file. */
static uint64_t inode_of(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 ? (uint64_t)status.st_ino : 0;
}

static void segment_free(struct segment *s)
{
    for (uint32_t i = 0; s->spaces != NULL && i < s->m.spaces_len; i++) {
        index_close(s->spaces[i].index);
        mem_free(atomic_load(&s->spaces[i].contrast));
        filter_cache_release(&s->spaces[i].filters);
        tenant_graphs_close(s->spaces[i].tenants);
        segment__close_sparse(&s->spaces[i]);
    }
    segment__remote_free(s);
    /* A snapshot may outlive its shard, and by then the name may be another segment's. While the
     * file is open no other one has its inode. */
    const bool removes = atomic_load(&s->retired) && s->path != NULL &&
                         inode_of(s->path) == atomic_load(&s->retired_inode);
    store_read_end(s->txn);
    store_close(s->store);
    if (s->map != NULL) {
        (void)munmap(s->map, s->map_len);
    }
    if (removes) {
        struct errbuf why;
        err_clear(&why);
        enum shoal_err rc = s->disk->remove_file(s->disk->arg, s->path, &why);
        if (rc != SHOAL_OK) { /* the next opening of the shard removes it */
            log_warn("a retired segment could not be removed", LOG_STR("path", s->path),
                     LOG_ERR(rc, &why));
        }
    }
    row_map_free(atomic_load(&s->row_map));
    mem_free(s->path);
    mem_free(s->spaces);
    mem_free(s);
}

/* Derived parts: the vectors can do without. */
enum shoal_err segment__do_without(const struct segment *s, uint32_t i, enum space_part part,
                                   enum shoal_err rc, const struct errbuf *part_why,
                                   struct errbuf *why)
{
    char name[SEGMENT_PART_NAME_MAX];
    (void)segment__space_part_name(part, s->m.spaces[i].number, name);
    if (rc != SHOAL_ECORRUPT) {
        return err_set(why, rc, "segment %" PRIu64 ": %s: %s", s->m.id, name,
                       err_why(part_why, rc));
    }
    log_warn("a derived part of a segment is unfit; searches do without until it is rebuilt",
             LOG_U64("segment", s->m.id), LOG_STR("part", name), LOG_ERR(rc, part_why));
    return SHOAL_OK;
}

static enum shoal_err open_index(struct segment *s, uint32_t i, struct errbuf *why)
{
    struct open_space *space = &s->spaces[i];
    const struct segment_space *m = &s->m.spaces[i];
    struct errbuf part_why;
    err_clear(&part_why);
    enum shoal_err rc = index_open(&m->index, segment__vectors(s, i).at, m->rows,
                                   space->parts[SPACE_INDEX], &space->index, &part_why);
    if (rc != SHOAL_OK) {
        space->lacks_index = true;
        return segment__do_without(s, i, SPACE_INDEX, rc, &part_why, why);
    }
    if (m->index.codec == INDEX_CODEC_NONE) {
        return SHOAL_OK;
    }
    rc = index_add_codes(space->index, &m->index, space->parts[SPACE_CODES], &part_why);
    space->lacks_codes = rc != SHOAL_OK;
    return rc == SHOAL_OK ? rc : segment__do_without(s, i, SPACE_CODES, rc, &part_why, why);
}

static enum shoal_err open_tenants(struct segment *s, uint32_t i, struct errbuf *why)
{
    struct open_space *space = &s->spaces[i];
    struct errbuf part_why;
    err_clear(&part_why);
    if (space->parts[SPACE_TENANTS].len == 0) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = tenant_graphs_open(&s->m.spaces[i].index, space->parts[SPACE_TENANTS],
                                                 &space->tenants, &part_why);
    space->lacks_tenants = rc != SHOAL_OK;
    return rc == SHOAL_OK ? rc : segment__do_without(s, i, SPACE_TENANTS, rc, &part_why, why);
}

static enum shoal_err take_space(struct segment *s, uint32_t i,
                                 const struct slice parts[SPACE_PARTS_LEN], struct errbuf *why)
{
    for (int p = 0; p < SPACE_PARTS_LEN; p++) {
        const enum space_part part = (enum space_part)p;
        const uint64_t len = s->m.spaces[i].parts[p].len;
        if (parts[p].len < len) {
            return segment__unfit_space(s, why, i, part, "it is shorter than the manifest says");
        }
        if (len > 0 && (uintptr_t)parts[p].data % sizeof(uint64_t) != 0) {
            return segment__unfit_space(s, why, i, part, "it is not aligned");
        }
        s->spaces[i].parts[p] = slice_make(parts[p].data, (size_t)len);
    }
    switch (s->m.spaces[i].kind) {
    case VECTOR_SPARSE: return segment__open_sparse(s, i, why);
    case VECTOR_MULTI: return segment__open_multi(s, i, why);
    case VECTOR_DENSE: break;
    }
    const enum shoal_err rc = open_index(s, i, why);
    return rc == SHOAL_OK ? open_tenants(s, i, why) : rc;
}

static enum shoal_err take_parts(struct segment *s, const struct segment_parts *parts,
                                 struct errbuf *why)
{
    for (int p = 0; p < SEGMENT_PARTS_LEN; p++) {
        const char *name = segment__part_name((enum segment_part)p);
        if (parts->parts[p].len < s->m.parts[p].len) {
            return segment__unfit(s, why, name, "it is shorter than the manifest says");
        }
        if (p == SEGMENT_ROWS && (uintptr_t)parts->parts[p].data % sizeof(uint64_t) != 0) {
            return segment__unfit(s, why, name, "it is not aligned");
        }
        s->parts[p] = slice_make(parts->parts[p].data, (size_t)s->m.parts[p].len);
    }
    for (uint32_t i = 0; i < s->m.spaces_len; i++) {
        enum shoal_err rc = take_space(s, i, parts->spaces[i], why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

struct segment *segment__new(const struct segment_manifest *m)
{
    struct segment *s = mem_calloc(1, sizeof(*s));
    if (s == NULL) {
        return NULL;
    }
    s->m = *m;
    atomic_init(&s->refs, 1);
    atomic_init(&s->retired, false);
    atomic_init(&s->spoilt, false);
    atomic_init(&s->checked_ms, 1);
    s->spaces = mem_calloc(m->spaces_len + 1u, sizeof(*s->spaces));
    if (s->spaces == NULL) {
        mem_free(s);
        return NULL;
    }
    return s;
}

enum shoal_err segment_open_parts(const struct segment_manifest *m,
                                  const struct segment_parts *parts, struct segment **out,
                                  struct errbuf *why)
{
    *out = NULL;
    struct segment *s = segment__new(m);
    if (s == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a segment");
    }
    enum shoal_err rc = take_parts(s, parts, why);
    if (rc != SHOAL_OK) {
        segment_free(s);
        return rc;
    }
    *out = s;
    return SHOAL_OK;
}

static enum shoal_err cut_short(const struct segment *s, struct errbuf *why)
{
    return err_set(why, SHOAL_ECORRUPT, "%s is cut short: it has %zu bytes", s->path, s->map_len);
}

static enum shoal_err map_file(struct segment *s, int fd, struct errbuf *why)
{
    struct stat status;
    if (fstat(fd, &status) != 0) {
        return err_errno(why, errno, "stat of %s", s->path);
    }
    s->map_len = S_ISREG(status.st_mode) ? (size_t)status.st_size : 0;
    if (s->map_len == 0) {
        return cut_short(s, why);
    }
    void *map = mmap(NULL, s->map_len, PROT_READ, MAP_SHARED, fd, 0);
    if (map == MAP_FAILED) {
        return err_errno(why, errno, "map of %s", s->path);
    }
    s->map = map;
    (void)madvise(map, s->map_len, MADV_RANDOM); /* Readers ask for what they need ahead. */
    return SHOAL_OK;
}

/* Finds the parts of a file in the manifest's order. */
struct part_reader {
    const struct segment *s;
    store_table table; /* version 5 */
    uint64_t next_at;  /* version 6 */
};

static enum shoal_err open_parts(struct segment *s, struct part_reader *r, struct errbuf *why)
{
    if (!s->m.is_large) {
        const struct store_config config = { .path = s->path, .read_only = true, .tables_max = 1 };
        TRY(store_open(&config, &s->store, why));
        TRY(store_table_open(s->store, SEGMENT_TABLE, &r->table, why));
        return store_read_begin(s->store, &s->txn, why);
    }
    const int fd = open(s->path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return err_errno(why, errno, "open of %s", s->path);
    }
    const enum shoal_err rc = map_file(s, fd, why);
    close(fd);
    return rc;
}

/* Parts without a byte are not in the file. */
static enum shoal_err read_part(struct part_reader *r, const char *name, uint64_t len,
                                struct slice *out, struct errbuf *why)
{
    const struct segment *s = r->s;
    if (len == 0) {
        return SHOAL_OK;
    }
    if (s->m.is_large) {
        const uint64_t at = r->next_at;
        r->next_at = segment__offset_after(at + len);
        if (r->next_at > s->map_len) {
            return cut_short(s, why);
        }
        *out = slice_make(s->map + at, (size_t)len);
        return SHOAL_OK;
    }
    const enum shoal_err rc = store_get(s->txn, r->table, slice_from_str(name), out);
    return rc == SHOAL_OK ? rc
                          : err_set(why, rc == SHOAL_ENOTFOUND ? SHOAL_ECORRUPT : rc,
                                    "%s: %s cannot be read", s->path, name);
}

static enum shoal_err read_parts(struct part_reader *r, struct segment_parts *parts,
                                 struct errbuf *why)
{
    const struct segment_manifest *m = &r->s->m;
    struct slice stored = { 0 };
    uint8_t expected[SEGMENT_MANIFEST_MAX];
    const size_t len = segment_manifest_encode(m, expected);
    TRY(read_part(r, SEGMENT_MANIFEST_KEY, len, &stored, why));
    if (!slice_equal(stored, slice_make(expected, len))) {
        return err_set(why, SHOAL_ECORRUPT, "%s: its manifest is not the one that was published",
                       r->s->path);
    }
    for (int p = 0; p < SEGMENT_PARTS_LEN; p++) {
        const char *name = segment__part_name((enum segment_part)p);
        TRY(read_part(r, name, m->parts[p].len, &parts->parts[p], why));
    }
    for (uint32_t i = 0; i < m->spaces_len; i++) {
        for (int p = 0; p < SPACE_PARTS_LEN; p++) {
            char name[SEGMENT_PART_NAME_MAX];
            (void)segment__space_part_name((enum space_part)p, m->spaces[i].number, name);
            TRY(read_part(r, name, m->spaces[i].parts[p].len, &parts->spaces[i][p], why));
        }
    }
    return SHOAL_OK;
}

static enum shoal_err open_file(struct segment *s, const char *dir, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    if (segment_path(dir, s->m.id, path) != SHOAL_OK) {
        return err_set(why, SHOAL_ETOOBIG, "the path of a segment in %s is too long", dir);
    }
    s->path = mem_strdup(path);
    if (s->path == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a segment");
    }
    struct part_reader reader = { .s = s };
    struct segment_parts parts = { 0 };
    TRY(open_parts(s, &reader, why));
    TRY(read_parts(&reader, &parts, why));
    return take_parts(s, &parts, why);
}

enum shoal_err segment_open(const char *dir, const struct disk *disk,
                            const struct segment_manifest *m, struct segment **out,
                            struct errbuf *why)
{
    *out = NULL;
    struct segment *s = segment__new(m);
    if (s == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a segment");
    }
    s->disk = disk;
    enum shoal_err rc = open_file(s, dir, why);
    if (rc != SHOAL_OK) {
        segment_free(s);
        return err_prefix(why, rc, "segment %" PRIu64, m->id);
    }
    *out = s;
    return SHOAL_OK;
}

struct segment *segment_ref(struct segment *s)
{
    size_t before = atomic_fetch_add_explicit(&s->refs, 1, memory_order_relaxed);
    assert(before > 0);
    (void)before;
    return s;
}

void segment_unref(struct segment *s)
{
    if (s != NULL && atomic_fetch_sub_explicit(&s->refs, 1, memory_order_acq_rel) == 1) {
        segment_free(s);
    }
}

void segment_retire(struct segment *s)
{
    atomic_store(&s->retired_inode, s->path != NULL ? inode_of(s->path) : 0);
    atomic_store(&s->retired, true);
}

/* --- look-up ---------------------------------------------------------------------------------- */

const struct segment_manifest *segment_info(const struct segment *s)
{
    return &s->m;
}

bool segment_is_remote(const struct segment *s)
{
    return s->remote != NULL;
}

uint64_t segment_bytes(const struct segment *s)
{
    uint64_t sum = 0;
    for (int p = 0; p < SEGMENT_PARTS_LEN; p++) {
        sum += s->m.parts[p].len;
    }
    for (uint32_t i = 0; i < s->m.spaces_len; i++) {
        for (int p = 0; p < SPACE_PARTS_LEN; p++) {
            sum += s->m.spaces[i].parts[p].len;
        }
    }
    return sum;
}

uint64_t segment_checked(const struct segment *s)
{
    return atomic_load(&s->checked_ms);
}

void segment_set_checked(struct segment *s, uint64_t ms)
{
    atomic_store(&s->checked_ms, ms);
}

bool segment_lacks_sketches(const struct segment *s, uint32_t space, enum index_codec codec)
{
    uint32_t i = 0;
    return segment__find_space(s, space, &i) && s->spaces[i].index != NULL &&
           index_lacks_sketches(s->spaces[i].index, codec);
}

bool segment_needs_rebuild(const struct segment *s)
{
    if (segment_is_spoilt(s)) {
        return true;
    }
    for (uint32_t i = 0; i < s->m.spaces_len; i++) {
        if (s->spaces[i].lacks_index || s->spaces[i].lacks_codes || s->spaces[i].lacks_tenants) {
            return true;
        }
    }
    return false;
}

const uint64_t *segment_rows(const struct segment *s)
{
    return (const uint64_t *)(const void *)s->parts[SEGMENT_ROWS].data;
}

uint64_t segment_row(const struct segment *s, uint32_t ordinal)
{
    return s->m.row_end - s->m.row_begin == s->m.rows ? s->m.row_begin + ordinal
                                                      : segment_rows(s)[ordinal];
}

bool segment_has_gaps(const struct segment *s)
{
    return segment_row(s, s->m.rows - 1) - segment_row(s, 0) != s->m.rows - 1;
}

/* Two readers may make one at the same time; the first one stays. */
const struct row_map *segment_row_map(struct segment *s)
{
    struct row_map *map = atomic_load_explicit(&s->row_map, memory_order_acquire);
    if (map != NULL) {
        return map;
    }
    struct row_map *made = row_map_new(segment_rows(s), s->m.rows);
    if (made == NULL || atomic_compare_exchange_strong(&s->row_map, &map, made)) {
        return made;
    }
    row_map_free(made);
    return map;
}

bool segment_find(const struct segment *s, uint64_t row, uint32_t *ordinal)
{
    uint32_t lo = 0;
    uint32_t hi = s->m.rows;
    if (row >= s->m.row_begin && row < s->m.row_end) { /* Only the gaps leave its place open. */
        const uint64_t before = row - s->m.row_begin;
        const uint64_t from = s->m.row_end - row;
        lo = from < hi ? hi - (uint32_t)from : 0;
        hi = before < hi ? (uint32_t)before : hi;
    }
    LOWER_BOUND(lo, hi, segment_row(s, lo) < row);
    *ordinal = lo;
    return lo < s->m.rows && segment_row(s, lo) == row;
}

bool segment__find_space(const struct segment *s, uint32_t number, uint32_t *out)
{
    for (uint32_t i = 0; i < s->m.spaces_len; i++) {
        if (s->m.spaces[i].number == number) {
            *out = i;
            return true;
        }
    }
    return false;
}

/* The file is trusted no further than its lengths. */
bool segment__position_of(const struct segment *s, uint32_t i, uint32_t ordinal, uint32_t *position)
{
    const uint32_t *positions = segment__places(s, i, SPACE_POSITIONS);
    assert(ordinal < s->m.rows && s->remote == NULL);
    *position = positions == NULL ? ordinal : positions[ordinal];
    return *position < s->m.spaces[i].rows;
}

static const void *vector_in(const struct segment *s, uint32_t i, uint32_t ordinal, uint32_t *len)
{
    uint32_t position;
    *len = 0;
    switch (s->m.spaces[i].kind) {
    case VECTOR_SPARSE: return segment__sparse_vector(s, i, ordinal, len);
    case VECTOR_MULTI: return segment__multi_vector(s, i, ordinal, len);
    case VECTOR_DENSE: break;
    }
    return segment__position_of(s, i, ordinal, &position)
               ? packed_from(segment__vectors(s, i), position).at
               : NULL;
}

const struct recall_curve *segment_recall(const struct segment *s, uint32_t space)
{
    static const struct recall_curve none;
    uint32_t i;
    return segment__find_space(s, space, &i) ? &s->spaces[i].recall : &none;
}

void segment_set_recall(struct segment *s, uint32_t space, const struct recall_curve *c)
{
    assert(atomic_load(&s->refs) == 1);
    uint32_t i;
    if (segment__find_space(s, space, &i)) {
        s->spaces[i].recall = *c;
    }
}

bool segment_is_of(const struct segment *s, uint32_t space, enum distance distance)
{
    uint32_t i;
    return !segment__find_space(s, space, &i) ||
           distance_equal(s->m.spaces[i].index.distance, distance);
}

enum element segment_element(const struct segment *s, uint32_t space)
{
    uint32_t i;
    return segment__find_space(s, space, &i) ? s->m.spaces[i].index.element : ELEMENT_F32;
}

bool segment_has_vector(const struct segment *s, uint32_t space, uint32_t ordinal)
{
    uint32_t i;
    uint32_t len;
    if (!segment__find_space(s, space, &i)) {
        return false;
    }
    if (s->remote == NULL) {
        return vector_in(s, i, ordinal, &len) != NULL;
    }
    const uint64_t *present = segment__remote_space(s, i)->present;
    return present == NULL || (present[ordinal / 64] >> (ordinal % 64) & 1) != 0;
}

const void *segment_vector(const struct segment *s, uint32_t space, uint32_t ordinal, uint32_t *len)
{
    uint32_t i;
    *len = 0;
    if (s->remote != NULL && segment__make_whole(&s, space, NULL) != SHOAL_OK) {
        return NULL;
    }
    return segment__find_space(s, space, &i) ? vector_in(s, i, ordinal, len) : NULL;
}

struct packed segment_dense_vectors(const struct segment *s, uint32_t space)
{
    uint32_t i;
    return segment__find_space(s, space, &i) ? segment__vectors(s, i) : (struct packed){ 0 };
}

void segment_vectors(const struct segment *s, uint32_t ordinal, struct vectors *out)
{
    assert(s->remote == NULL);
    *out = (struct vectors){ .of = { NULL } };
    for (uint32_t i = 0; i < s->m.spaces_len; i++) {
        const uint32_t number = s->m.spaces[i].number;
        out->of[number] = vector_in(s, i, ordinal, &out->len[number]);
    }
}

enum shoal_err segment_id(const struct segment *s, uint32_t ordinal, struct point_id *out)
{
    assert(ordinal < s->m.rows);
    char room[SEGMENT_ID_LEN];
    const char *key = segment__id_key(s, ordinal, room);
    if (key == NULL) {
        return SHOAL_EUNAVAILABLE; /* The request has kept the reason. */
    }
    return point_id_from_key(key, key[0] == POINT_ID_NUM ? 9 : SEGMENT_ID_LEN, out);
}
