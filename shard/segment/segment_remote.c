#include "shard/segment/segment_remote.h"

#include "base/mem.h"
#include "base/thread.h"
#include "shard/segment/contrast.h"
#include "shard/segment/rows.h"
#include "shard/segment/segment_file.h"

#include <inttypes.h>

/* The ids are held whole after so many single reads, or so many that were not announced and
 * have cost a round. */
#define ID_READS_MAX 4096U
#define ID_FETCHES_MAX 2U

struct segment_remote {
    struct sealed_reader *reader;
    const struct block_stream *parts;
    uint64_t *rows;            /* owned; NULL: the notes have them, or there is no gap */
    _Atomic(const char *) ids; /* NULL until they are held */
    _Atomic uint32_t id_cost;  /* of the single reads so far */
    atomic_bool expects_ids;   /* Some were announced since an id was last fetched. */
    struct mutex lock;         /* of whoever fetches a whole part */
    struct remote_space spaces[];
};

static size_t bitmap_bytes(uint64_t bits)
{
    return (size_t)((bits / 64) + (bits % 64 != 0)) * sizeof(uint64_t);
}

static bool rows_are_bits(const struct segment_manifest *m)
{
    return bitmap_bytes(m->row_end - m->row_begin) < m->rows * sizeof(uint64_t);
}

/* --- notes ------------------------------------------------------------------------------------ */

enum shoal_err segment_note_rows(const struct segment *s, struct buf *out)
{
    const uint64_t range = s->m.row_end - s->m.row_begin;
    if (range == s->m.rows) {
        return SHOAL_OK;
    }
    if (!rows_are_bits(&s->m)) {
        return buf_append_slice(out, s->parts[SEGMENT_ROWS]);
    }
    SCOPED(mem_free) uint64_t *bits = mem_calloc(1, bitmap_bytes(range));
    TRY_ALLOC(bits);
    for (uint32_t at = 0; at < s->m.rows; at++) {
        const uint64_t bit = segment_row(s, at) - s->m.row_begin;
        bits[bit / 64] |= UINT64_C(1) << (bit % 64);
    }
    return buf_append(out, bits, bitmap_bytes(range));
}

enum shoal_err segment_note_present(const struct segment *s, const struct segment_space *space,
                                    struct buf *out)
{
    if (space->rows == s->m.rows) {
        return SHOAL_OK;
    }
    SCOPED(mem_free) uint64_t *bits = mem_calloc(1, bitmap_bytes(s->m.rows));
    TRY_ALLOC(bits);
    for (uint32_t at = 0; at < s->m.rows; at++) {
        bits[at / 64] |= (uint64_t)segment_has_vector(s, space->number, at) << (at % 64);
    }
    return buf_append(out, bits, bitmap_bytes(s->m.rows));
}

/* --- opening ---------------------------------------------------------------------------------- */

/* Whether the bytes are a bitmap of `bits` bits, of which so many are set. */
static bool is_bitmap(struct slice bytes, uint64_t bits, uint64_t set)
{
    const uint64_t *words = (const void *)bytes.data;
    if (bytes.len != bitmap_bytes(bits) || (bits % 64 != 0 && words[bits / 64] >> bits % 64 != 0)) {
        return false;
    }
    for (size_t i = 0; i < bytes.len / sizeof(*words); i++) {
        set -= (uint64_t)__builtin_popcountll(words[i]);
    }
    return set == 0;
}

static bool are_numbers(struct slice bytes, const struct segment_manifest *m)
{
    const uint64_t *rows = (const void *)bytes.data;
    bool ascends = bytes.len == m->rows * sizeof(*rows) && rows[0] >= m->row_begin &&
                   rows[m->rows - 1] < m->row_end;
    for (uint32_t i = 1; ascends && i < m->rows; i++) {
        ascends = rows[i - 1] < rows[i];
    }
    return ascends;
}

static enum shoal_err list_rows(struct segment *s, struct slice bitmap)
{
    const uint64_t *words = (const void *)bitmap.data;
    uint64_t *rows = s->remote->rows = mem_array(s->m.rows, sizeof(*rows));
    TRY_ALLOC(rows);
    s->parts[SEGMENT_ROWS] = slice_make(rows, s->m.rows * sizeof(*rows));
    for (size_t i = 0; i < bitmap.len / sizeof(*words); i++) {
        for (uint64_t w = words[i]; w != 0; w &= w - 1) {
            *rows++ = s->m.row_begin + (i * 64) + (uint64_t)__builtin_ctzll(w);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err take_rows(struct segment *s, struct slice notes, struct errbuf *why)
{
    const uint64_t range = s->m.row_end - s->m.row_begin;
    if (range == s->m.rows && notes.len == 0) {
        return SHOAL_OK;
    }
    if (rows_are_bits(&s->m) && is_bitmap(notes, range, s->m.rows)) {
        return list_rows(s, notes);
    }
    s->parts[SEGMENT_ROWS] = notes;
    return are_numbers(notes, &s->m) ? SHOAL_OK
                                     : segment__unfit(s, why, "rows", "their notes are malformed");
}

static enum shoal_err take_lists(struct segment *s, uint32_t i, struct errbuf *why)
{
    const struct segment_space *m = &s->m.spaces[i];
    struct remote_space *space = &s->remote->spaces[i];
    const struct remote_space_notes *notes = &space->notes;
    TRY(ranged_lists_open(&m->index, m->rows, notes->guide, &space->lists, why));
    if (notes->entries.len != m->rows * ranged_lists_entry_bytes(space->lists) ||
        !sealed_reader_has(s->remote->reader, notes->entries) ||
        (notes->curve.len != 0 && notes->curve.len != sizeof(*space->curve))) {
        return segment__unfit_space(s, why, i, SPACE_CODES, "their notes are malformed");
    }
    if (notes->curve.len == 0) {
        return SHOAL_OK;
    }
    space->curve = (const void *)notes->curve.data;
    return contrast_load(s, m->number, notes->contrast, why);
}

static enum shoal_err take_space(struct segment *s, uint32_t i,
                                 const struct remote_space_notes *notes, struct errbuf *why)
{
    const struct segment_space *m = &s->m.spaces[i];
    struct remote_space *space = &s->remote->spaces[i];
    space->notes = *notes;
    if (m->rows < s->m.rows) {
        if (!is_bitmap(notes->present, s->m.rows, m->rows)) {
            return segment__unfit_space(s, why, i, SPACE_VECTORS, "their notes are malformed");
        }
        space->present = (const void *)notes->present.data;
    }
    return m->kind == VECTOR_DENSE ? take_lists(s, i, why) : SHOAL_OK;
}

enum shoal_err segment_open_remote(const struct segment_manifest *m,
                                   const struct remote_notes *notes, struct segment **out,
                                   struct errbuf *why)
{
    SCOPED(segment_unref) struct segment *s = segment__new(m);
    *out = NULL;
    TRY_ALLOC(s);
    s->remote = mem_calloc(1, sizeof(*s->remote) + (m->spaces_len * sizeof(struct remote_space)));
    TRY_ALLOC(s->remote);
    mutex_init(&s->remote->lock);
    s->remote->reader = notes->reader;
    s->remote->parts = notes->parts;
    TRY(take_rows(s, notes->rows, why));
    for (uint32_t i = 0; i < m->spaces_len; i++) {
        TRY(take_space(s, i, &notes->spaces[i], why));
    }
    *out = TAKE(s);
    return SHOAL_OK;
}

void segment__remote_free(struct segment *s)
{
    struct segment_remote *r = TAKE(s->remote);
    if (r == NULL) {
        return;
    }
    for (uint32_t i = 0; i < s->m.spaces_len; i++) {
        ranged_lists_free(r->spaces[i].lists);
        segment_unref(atomic_load(&r->spaces[i].whole));
    }
    mutex_release(&r->lock);
    mem_free(r->rows);
    mem_free(r);
}

const struct remote_space *segment__remote_space(const struct segment *s, uint32_t i)
{
    return &s->remote->spaces[i];
}

struct sealed_reader *segment__reader(const struct segment *s)
{
    return s->remote->reader;
}

bool segment_has_remote_curve(const struct segment *s, uint32_t space)
{
    uint32_t i = 0;
    return segment__find_space(s, space, &i) && s->remote->spaces[i].curve != NULL;
}

/* --- ids -------------------------------------------------------------------------------------- */

static struct pack_range id_range(const struct segment_remote *r, uint32_t ordinal, void *out)
{
    return (struct pack_range){ r->parts[SEGMENT_IDS], (uint64_t)ordinal * SEGMENT_ID_LEN,
                                SEGMENT_ID_LEN, out };
}

void segment_announce_id(const struct segment *s, uint32_t ordinal)
{
    if (s->remote != NULL && atomic_load(&s->remote->ids) == NULL) {
        const struct pack_range range = id_range(s->remote, ordinal, NULL);
        sealed_reader_announce(s->remote->reader, &range, 1);
        atomic_store(&s->remote->expects_ids, true);
    }
}

static uint64_t fetched_bytes(const struct segment_remote *r)
{
    struct sealed_reader_stats stats;
    sealed_reader_stats(r->reader, &stats);
    return stats.fetched_bytes;
}

/* Without room for them they are still read one by one. The request keeps a failed read. */
static void hold_ids(struct segment_remote *r)
{
    struct slice ids;
    SCOPED_LOCK(&r->lock);
    if (atomic_exchange(&r->id_cost, 0) >= ID_READS_MAX && atomic_load(&r->ids) == NULL &&
        sealed_reader_hold(r->reader, &r->parts[SEGMENT_IDS], 1, NULL, &ids, NULL) == SHOAL_OK) {
        atomic_store(&r->ids, ids.data);
    }
}

const char *segment__remote_id(const struct segment *s, uint32_t ordinal, char room[SEGMENT_ID_LEN])
{
    struct segment_remote *r = s->remote;
    if (atomic_load(&r->id_cost) >= ID_READS_MAX) {
        hold_ids(r);
    }
    const char *ids = atomic_load(&r->ids);
    if (ids != NULL) {
        return ids + ((size_t)ordinal * SEGMENT_ID_LEN);
    }
    const struct pack_range range = id_range(r, ordinal, room);
    const uint64_t before = fetched_bytes(r);
    if (sealed_reader_read(r->reader, &range, 1, BLOCK_LOOKUP, NULL) != SHOAL_OK) {
        return NULL;
    }
    const bool took_round = fetched_bytes(r) > before && !atomic_exchange(&r->expects_ids, false);
    atomic_fetch_add(&r->id_cost, took_round ? ID_READS_MAX / ID_FETCHES_MAX : 1);
    return room;
}

/* --- dense vectors ---------------------------------------------------------------------------- */

static uint32_t place_of(const struct remote_vector *v)
{
    uint32_t i = 0;
    const bool has_space = segment__find_space(v->segment, v->space, &i);
    assert(has_space && v->segment->m.spaces[i].kind == VECTOR_DENSE);
    (void)has_space;
    return i;
}

static enum shoal_err find_positions(struct remote_vector *vectors, size_t len,
                                     struct pack_range *ranges, struct errbuf *why)
{
    size_t ranges_len = 0;
    for (struct remote_vector *v = vectors; v < vectors + len; v++) {
        const struct block_stream *parts = v->segment->remote->spaces[place_of(v)].notes.parts;
        if (v->position == SEGMENT_NO_POSITION && parts[SPACE_POSITIONS].len == 0) {
            v->position = v->ordinal;
        } else if (v->position == SEGMENT_NO_POSITION) {
            ranges[ranges_len++] = (struct pack_range){ parts[SPACE_POSITIONS],
                                                        v->ordinal * sizeof(v->position),
                                                        sizeof(v->position), &v->position };
        }
    }
    return ranges_len == 0 ? SHOAL_OK
                           : sealed_reader_read(segment__reader(vectors->segment), ranges,
                                                ranges_len, BLOCK_LOOKUP, why);
}

/* The reader refuses a position beyond the vectors. */
enum shoal_err segment_fetch_dense(struct remote_vector *vectors, size_t len, struct errbuf *why)
{
    if (len == 0) {
        return SHOAL_OK;
    }
    SCOPED(mem_free) struct pack_range *ranges = mem_array(len, sizeof(*ranges));
    TRY_ALLOC(ranges);
    TRY(find_positions(vectors, len, ranges, why));
    for (size_t at = 0; at < len; at++) {
        const struct remote_vector *v = &vectors[at];
        const uint32_t i = place_of(v);
        const size_t size = segment__vector_size(&v->segment->m.spaces[i].index);
        ranges[at] = (struct pack_range){ v->segment->remote->spaces[i].notes.parts[SPACE_VECTORS],
                                          (uint64_t)v->position * size, size, v->out };
    }
    return sealed_reader_read(segment__reader(vectors->segment), ranges, len, BLOCK_LOOKUP, why);
}

enum shoal_err segment_fetch_vectors(const struct segment *s, uint32_t ordinal, uint32_t spaces,
                                     struct arena *arena, struct vectors *out)
{
    struct remote_vector dense[SPACES_MAX];
    size_t len = 0;
    *out = (struct vectors){ .of = { NULL } };
    for (const struct segment_space *m = s->m.spaces; m < s->m.spaces + s->m.spaces_len; m++) {
        if ((spaces >> m->number & 1) == 0 || !segment_has_vector(s, m->number, ordinal)) {
            continue;
        }
        if (m->kind != VECTOR_DENSE) {
            out->of[m->number] = segment_vector(s, m->number, ordinal, &out->len[m->number]);
            continue;
        }
        void *copy = arena_alloc(arena, segment__vector_size(&m->index));
        TRY_ALLOC(copy);
        out->of[m->number] = copy;
        dense[len++] = (struct remote_vector){ s, m->number, ordinal, SEGMENT_NO_POSITION, copy };
    }
    return segment_fetch_dense(dense, len, NULL);
}

/* --- whole spaces ----------------------------------------------------------------------------- */

static enum shoal_err open_whole(const struct segment *s, uint32_t i, const struct slice *bytes,
                                 struct errbuf *why)
{
    struct segment_manifest m = s->m;
    struct segment_parts parts = { 0 };
    SCOPED(segment_unref) struct segment *whole = NULL;
    m.spaces[0] = s->m.spaces[i];
    m.spaces_len = 1;
    memcpy(parts.parts, bytes, sizeof(parts.parts));
    memcpy(parts.spaces[0], bytes + SEGMENT_PARTS_LEN, sizeof(parts.spaces[0]));
    TRY(segment_open_parts(&m, &parts, &whole, why));
    TRY(segment_verify(whole, why));
    atomic_store(&s->remote->ids, parts.parts[SEGMENT_IDS].data);
    atomic_store(&s->remote->spaces[i].whole, TAKE(whole));
    return SHOAL_OK;
}

/* The reader keeps what it has held until the shard closes, so bad bytes are fetched only once. */
static enum shoal_err fetch_whole(const struct segment *s, uint32_t i, struct errbuf *why)
{
    struct segment_remote *r = s->remote;
    struct remote_space *space = &r->spaces[i];
    struct block_stream streams[(size_t)SEGMENT_PARTS_LEN + SPACE_PARTS_LEN];
    struct slice bytes[(size_t)SEGMENT_PARTS_LEN + SPACE_PARTS_LEN];
    TRY(sealed_request_status(why));
    SCOPED_LOCK(&r->lock);
    if (atomic_load(&space->whole) != NULL) {
        return SHOAL_OK;
    }
    if (space->is_refused) {
        return segment__unfit_space(s, why, i, SPACE_VECTORS, "they or their index are malformed");
    }
    memcpy(streams, r->parts, SEGMENT_PARTS_LEN * sizeof(*streams));
    memcpy(streams + SEGMENT_PARTS_LEN, space->notes.parts, SPACE_PARTS_LEN * sizeof(*streams));
    TRY(sealed_reader_hold(r->reader, streams, (size_t)SEGMENT_PARTS_LEN + SPACE_PARTS_LEN, NULL,
                           bytes, why));
    const enum shoal_err rc = open_whole(s, i, bytes, why);
    space->is_refused = rc == SHOAL_ECORRUPT;
    return rc;
}

enum shoal_err segment__make_whole(const struct segment **s, uint32_t space, struct errbuf *why)
{
    uint32_t i = 0;
    if ((*s)->remote == NULL || !segment__find_space(*s, space, &i)) {
        return SHOAL_OK;
    }
    assert((*s)->m.spaces[i].kind != VECTOR_DENSE);
    struct errbuf failure = { 0 };
    const struct remote_space *remote = segment__remote_space(*s, i);
    failure.code = atomic_load(&remote->whole) == NULL ? fetch_whole(*s, i, &failure) : SHOAL_OK;
    if (failure.code != SHOAL_OK) {
        (void)sealed_request_fail(failure.code, &failure);
        return err_pass(why, &failure);
    }
    *s = atomic_load(&remote->whole);
    return SHOAL_OK;
}
