#include "shard/state/state.h"

#include "base/bytes.h"
#include "base/disk.h"
#include "base/hash.h"
#include "base/mem.h"
#include "shard/state/migrate/old_payloads.h"
#include "shard/state/postings.h"
#include "shard/state/state_tables.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

/* Of a file with nothing but its tables. */
#define NEW_FILE_BYTES ((size_t)1 << 20)
#define SCHEMA_KEY "schema"
#define SCHEMA_HEAD_LEN 8
#define SPACE_HEAD_LEN 28
#define SCHEMA_SPACE_LEN (SPACE_HEAD_LEN + SPACE_NAME_MAX)
#define SCHEMA_LEN_MAX (SCHEMA_HEAD_LEN + SPACES_MAX * SCHEMA_SPACE_LEN)

static const char *const names[STATE_TABLES_LEN] = {
    [STATE_META] = "meta",         [STATE_POINTS] = "points",     [STATE_ROWS] = "rows",
    [STATE_PAYLOADS] = "payloads", [STATE_SEGMENTS] = "segments", [STATE_DEAD] = "dead",
    [STATE_OPS] = "ops",           [STATE_OP_RING] = "op_ring",   [STATE_FIELDS] = "fields",
    [STATE_POSTINGS] = "postings", [STATE_RECALL] = "recall",     [STATE_CHECKED] = "checked",
};

const char *state__table_name(enum state_table t)
{
    return names[t];
}

/* --- keys and seals --------------------------------------------------------------------------- */

struct state_key state__id_key(const struct point_id *id)
{
    struct state_key k;
    k.len = point_id_key(id, k.bytes);
    return k;
}

struct state_key state__u64_key(uint64_t n)
{
    struct state_key k = { .len = sizeof(n) };
    bytes_put_be64(k.bytes, n);
    return k;
}

struct state_key state__dead_key(uint64_t segment, uint32_t ordinal)
{
    struct state_key k = { .len = sizeof(segment) + sizeof(ordinal) };
    bytes_put_be64(k.bytes, segment);
    bytes_put_le32(k.bytes + sizeof(segment), __builtin_bswap32(ordinal));
    return k;
}

uint64_t state__seal_of(struct slice key, struct slice value)
{
    return hash64_seeded(value.data, value.len, hash64(key.data, key.len));
}

enum shoal_err state__reserve(const struct state *s, struct store_txn *txn, enum state_table t,
                              struct slice key, size_t len, uint8_t **room, struct errbuf *why)
{
    void *value = NULL;
    enum shoal_err rc = store_put_reserve(txn, s->tables[t], key, STATE_SEAL_LEN + len, &value,
                                          why);
    *room = rc == SHOAL_OK ? (uint8_t *)value + STATE_SEAL_LEN : NULL;
    return rc;
}

void state__seal(struct slice key, uint8_t *room, size_t len)
{
    bytes_put_le64(room - STATE_SEAL_LEN, state__seal_of(key, slice_make(room, len)));
}

enum shoal_err state__put(const struct state *s, struct store_txn *txn, enum state_table t,
                          struct slice key, struct slice value, struct errbuf *why)
{
    uint8_t *room = NULL;
    const enum shoal_err rc = state__reserve(s, txn, t, key, value.len, &room, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    memcpy(room, value.data, value.len);
    state__seal(key, room, value.len);
    return SHOAL_OK;
}

enum shoal_err state__open(enum state_table t, struct slice key, struct slice sealed,
                           struct slice *out, struct errbuf *why)
{
    const struct slice value = { sealed.data + STATE_SEAL_LEN, sealed.len - STATE_SEAL_LEN };
    if (sealed.len < STATE_SEAL_LEN || bytes_get_le64(sealed.data) != state__seal_of(key, value)) {
        return err_set(why, SHOAL_ECORRUPT, "state.mdb: a value of %s is damaged", names[t]);
    }
    *out = value;
    return SHOAL_OK;
}

void state_entry_check(void *errbuf, const char *table, struct slice key, struct slice value)
{
    struct errbuf *why = errbuf;
    struct slice inner;
    size_t t = 0;
    while (t < STATE_TABLES_LEN && strcmp(names[t], table) != 0) {
        t++;
    }
    if (why->code != SHOAL_OK || t == STATE_TABLES_LEN) {
        return;
    }
    (void)(t == STATE_POSTINGS ? postings_entry_check(key, value, why)
                               : state__open((enum state_table)t, key, value, &inner, why));
}

enum shoal_err state__get(const struct state *s, struct store_txn *txn, enum state_table t,
                          struct slice key, struct slice *out, struct errbuf *why)
{
    struct slice sealed;
    enum shoal_err rc = store_get(txn, s->tables[t], key, &sealed);
    if (rc == SHOAL_ENOTFOUND) {
        return rc;
    }
    if (rc != SHOAL_OK) {
        return err_set(why, rc, "state.mdb: %s cannot be read: %s", names[t], err_text(rc));
    }
    return state__open(t, key, sealed, out, why);
}

static enum shoal_err damaged(struct errbuf *why, enum state_table t)
{
    return err_set(why, SHOAL_ECORRUPT, "state.mdb: a value of %s has another length", names[t]);
}

/* --- meta ------------------------------------------------------------------------------------- */

enum shoal_err state_meta_get(const struct state *s, struct store_txn *txn, struct state_meta *out,
                              struct errbuf *why)
{
    struct slice v;
    enum shoal_err rc = state__get(s, txn, STATE_META, SLICE_LIT(STATE_COUNTERS_KEY), &v, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const char *b = v.data;
    const uint32_t version = v.len >= 4 ? bytes_get_le32(b) : 0;
    if ((version < STATE_FORMAT_MIN || version > STATE_FORMAT) && version != 0) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "state.mdb: format %" PRIu32 " was written by %s version of the program",
                       version, version > STATE_FORMAT ? "a later" : "an earlier");
    }
    if (v.len != STATE_COUNTERS_LEN || version == 0) {
        return damaged(why, STATE_META);
    }
    *out = (struct state_meta){ .applied = bytes_get_le64(b + 8),
                                .next_row = bytes_get_le64(b + 16),
                                .growing_begin = bytes_get_le64(b + 24),
                                .next_segment = bytes_get_le64(b + 32),
                                .points = bytes_get_le64(b + 40),
                                .ops = bytes_get_le64(b + 48),
                                .unerased_s = bytes_get_le32(b + 4) };
    return SHOAL_OK;
}

enum shoal_err state_meta_put(const struct state *s, struct store_txn *txn,
                              const struct state_meta *m, struct errbuf *why)
{
    assert(m->growing_begin <= m->next_row && m->points <= m->next_row);
    const struct slice key = SLICE_LIT(STATE_COUNTERS_KEY);
    uint8_t b[STATE_COUNTERS_LEN] = { 0 };
    bytes_put_le32(b, old_payloads_format(s));
    bytes_put_le32(b + 4, m->unerased_s);
    bytes_put_le64(b + 8, m->applied);
    bytes_put_le64(b + 16, m->next_row);
    bytes_put_le64(b + 24, m->growing_begin);
    bytes_put_le64(b + 32, m->next_segment);
    bytes_put_le64(b + 40, m->points);
    bytes_put_le64(b + 48, m->ops);
    return state__put(s, txn, STATE_META, key, slice_make(b, sizeof(b)), why);
}

/* --- schema ----------------------------------------------------------------------------------- */

/* Its version u32, how many spaces u32, then for each its dim, distance, kind, element and the
 * length of its name, each u32, its first row u64, and the name. */
enum shoal_err state_schema_put(const struct state *s, struct store_txn *txn,
                                const struct schema *schema, struct errbuf *why)
{
    uint8_t b[SCHEMA_LEN_MAX];
    uint8_t *at = b + SCHEMA_HEAD_LEN;
    bytes_put_le32(b, schema->version);
    bytes_put_le32(b + 4, schema->spaces_len);
    for (uint32_t i = 0; i < schema->spaces_len; i++) {
        const struct space *space = &schema->spaces[i];
        const size_t name_len = strlen(space->name);
        assert(name_len <= SPACE_NAME_MAX);
        bytes_put_le32(at, space->dim);
        bytes_put_le32(at + 4, (uint32_t)space->distance);
        bytes_put_le32(at + 8, (uint32_t)space->kind);
        bytes_put_le32(at + 12, (uint32_t)space->element);
        bytes_put_le32(at + 16, (uint32_t)name_len);
        bytes_put_le64(at + 20, space->first_row);
        memcpy(at + SPACE_HEAD_LEN, space->name, name_len);
        at += SPACE_HEAD_LEN + name_len;
    }
    return state__put(s, txn, STATE_META, SLICE_LIT(SCHEMA_KEY), slice_make(b, (size_t)(at - b)),
                      why);
}

static bool schema_from(struct slice v, struct schema *out)
{
    *out = (struct schema){ .spaces_len = SPACES_MAX + 1 };
    if (v.len >= SCHEMA_HEAD_LEN) {
        out->version = bytes_get_le32(v.data);
        out->spaces_len = bytes_get_le32(v.data + 4);
    }
    if (out->spaces_len > SPACES_MAX) {
        return false;
    }
    const char *at = v.data + SCHEMA_HEAD_LEN;
    size_t left = v.len - SCHEMA_HEAD_LEN;
    for (uint32_t i = 0; i < out->spaces_len; i++) {
        const uint32_t name_len = left >= SPACE_HEAD_LEN ? bytes_get_le32(at + 16) : UINT32_MAX;
        if (name_len > SPACE_NAME_MAX || name_len > left - SPACE_HEAD_LEN ||
            bytes_get_le32(at + 8) >= VECTOR_KINDS || bytes_get_le32(at + 12) >= ELEMENTS) {
            return false;
        }
        struct space *space = &out->spaces[i];
        space->dim = bytes_get_le32(at);
        space->distance = (enum distance)bytes_get_le32(at + 4);
        space->kind = (enum vector_kind)bytes_get_le32(at + 8);
        space->element = (enum element)bytes_get_le32(at + 12);
        space->first_row = bytes_get_le64(at + 20);
        memcpy(space->name, at + SPACE_HEAD_LEN, name_len);
        at += SPACE_HEAD_LEN + name_len;
        left -= SPACE_HEAD_LEN + name_len;
    }
    return left == 0;
}

enum shoal_err state_schema_get(const struct state *s, struct store_txn *txn, struct schema *out,
                                struct errbuf *why)
{
    struct slice v;
    enum shoal_err rc = state__get(s, txn, STATE_META, SLICE_LIT(SCHEMA_KEY), &v, why);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    return rc == SHOAL_OK && schema_from(v, out) ? SHOAL_OK : damaged(why, STATE_META);
}

/* The shard's id, turn, closed at, opened at: u64 each. */
#define CLOSING_LEN 32

enum shoal_err state_closing_get(const struct state *s, struct store_txn *txn, uint64_t shard,
                                 struct closing *out, struct errbuf *why)
{
    struct slice v;
    *out = (struct closing){ .turn = 0 };
    const enum shoal_err rc = state__get(s, txn, STATE_META, SLICE_LIT(STATE_CLOSING_KEY), &v, why);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
    }
    if (v.len != CLOSING_LEN) {
        return damaged(why, STATE_META);
    }
    if (bytes_get_le64(v.data) == shard) {
        *out = (struct closing){ .turn = bytes_get_le64(v.data + 8),
                                 .closed_at = bytes_get_le64(v.data + 16),
                                 .opened_at = bytes_get_le64(v.data + 24) };
    }
    return SHOAL_OK;
}

enum shoal_err state_closing_put(const struct state *s, struct store_txn *txn, uint64_t shard,
                                 const struct closing *c, struct errbuf *why)
{
    uint8_t b[CLOSING_LEN];
    bytes_put_le64(b, shard);
    bytes_put_le64(b + 8, c->turn);
    bytes_put_le64(b + 16, c->closed_at);
    bytes_put_le64(b + 24, c->opened_at);
    return state__put(s, txn, STATE_META, SLICE_LIT(STATE_CLOSING_KEY), slice_make(b, sizeof(b)),
                      why);
}

static const char *const kind_names[VECTOR_KINDS] = {
    [VECTOR_DENSE] = "", [VECTOR_SPARSE] = "sparse ", [VECTOR_MULTI] = "several "
};

/* What the shard was made for, and where it begins to differ from what is asked for. */
static enum shoal_err schema_conflict(const struct schema *stored, const struct schema *asked,
                                      struct errbuf *why)
{
    for (uint32_t i = 0; i < stored->spaces_len && i < asked->spaces_len; i++) {
        const struct space *x = &stored->spaces[i];
        const struct space *y = &asked->spaces[i];
        if (x->kind != y->kind || x->dim != y->dim || x->distance != y->distance ||
            x->element != y->element || strcmp(x->name, y->name) != 0) {
            return err_set(why, SHOAL_ECONFLICT,
                           "the shard was made for %s%s vectors of dim %" PRIu32 " in %s under "
                           "the name \"%s\", not for %s%s vectors of dim %" PRIu32
                           " in %s under \"%s\"",
                           kind_names[x->kind], distance_name(x->distance), x->dim,
                           element_name(x->element), x->name, kind_names[y->kind],
                           distance_name(y->distance), y->dim, element_name(y->element), y->name);
        }
    }
    return err_set(why, SHOAL_ECONFLICT,
                   "the shard was made for %" PRIu32 " vectors a point, not for %" PRIu32,
                   stored->spaces_len, asked->spaces_len);
}

/* --- open and close --------------------------------------------------------------------------- */

struct creation {
    const struct state *state;
    const struct schema *schema;
};

static enum shoal_err create(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct creation *c = arg;
    /* Row numbers and segment ids begin at 1, so that 0 is never one of them. */
    const struct state_meta meta = {
        .next_row = 1, .growing_begin = 1, .next_segment = 1, .unerased_s = ERASURE_DONE
    };
    enum shoal_err rc = state_schema_put(c->state, txn, c->schema, why);
    return rc == SHOAL_OK ? state_meta_put(c->state, txn, &meta, why) : rc;
}

/* Durable when it returns: what the log holds of a shard means something by its first schema. */
static enum shoal_err begin(struct state *s, const struct schema *schema, struct errbuf *why)
{
    struct creation c = { .state = s, .schema = schema };
    enum shoal_err rc = store_tables_open(s->store, names, STATE_TABLES_LEN, s->tables, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = store_write(s->store, create, &c, why);
    return rc == SHOAL_OK ? store_sync(s->store, why) : rc;
}

/* What is free on a full disk are the reserves that log and catalog have just given back, to delete
 * (store_reserve.h). A new shard must not take them, and will need one of its own. */
static enum shoal_err check_room(const char *path, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    const unsigned least = 3 * STORE_RESERVE_BYTES;
    struct disk_space space;
    const enum shoal_err rc = disk->space(disk->arg, path, &space, why);
    if (rc != SHOAL_OK || space.free_bytes >= least) {
        return rc;
    }
    return err_set(why, SHOAL_EFULL, "a new shard needs %u MiB free on the disk", least >> 20);
}

/* Made aside, with its tables and first records, a file takes one sync; made in its place it would
 * take one for each step. */
static enum shoal_err make_file(const struct state_config *c, const struct schema *schema,
                                struct errbuf *why)
{
    const char *path = c->path;
    char aside[DISK_PATH_MAX];
    struct state s = { .keeps_old_form = c->is_for_earlier };
    if (snprintf(aside, sizeof(aside), "%s.tmp", path) >= (int)sizeof(aside)) {
        return err_set(why, SHOAL_ETOOBIG, "the path of %s is too long", path);
    }
    (void)unlink(aside); /* of a process that was killed here */
    const struct store_config config = { .path = aside,
                                         .map_bytes = NEW_FILE_BYTES,
                                         .map_bytes_max = NEW_FILE_BYTES,
                                         .sync = STORE_SYNC_BUILD,
                                         .tables_max = STATE_TABLES_LEN };
    enum shoal_err rc = store_open(&config, &s.store, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = check_room(aside, why);
    if (rc == SHOAL_OK) {
        rc = begin(&s, schema, why);
    }
    store_close(s.store);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    if (rename(aside, path) != 0) { /* store_open syncs the name */
        rc = err_errno(why, errno, "rename of %s", aside);
        goto fail;
    }
    return SHOAL_OK;
fail:
    (void)unlink(aside);
    return rc;
}

/* Whoever asks may have seen an earlier version, or a later one, which the log brings. */
static enum shoal_err read_meta(struct state *s, const struct schema *asked, struct state_meta *out,
                                struct errbuf *why)
{
    struct store_txn *txn = NULL;
    struct schema stored;
    enum shoal_err rc = store_read_begin(s->store, &txn, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = state_meta_get(s, txn, out, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = state_schema_get(s, txn, &stored, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    const bool fits = stored.version == asked->version ? schema_equal(&stored, asked)
                                                       : schema_fits(&stored, asked);
    rc = fits ? old_payloads_look(s, txn, why) : schema_conflict(&stored, asked, why);
done:
    store_read_end(txn);
    return rc;
}

enum shoal_err state_open(const struct state_config *c, const struct schema *schema,
                          struct state_meta *meta, struct state **out, struct errbuf *why)
{
    *out = NULL;
    struct state *s = mem_calloc(1, sizeof(*s));
    if (s == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a shard's state");
    }
    const struct store_config config = {
        .path = c->path,
        .map_bytes = c->map_bytes_max < c->map_bytes ? c->map_bytes_max : c->map_bytes,
        .map_bytes_max = c->map_bytes_max,
        .sync = STORE_SYNC_NO_META,
        .tables_max = STATE_TABLES_LEN,
        .clock = c->clock,
        .reserve = c->reserve,
    };
    struct stat st;
    state__place_attachments(s, c->path);
    enum shoal_err rc = stat(c->path, &st) != 0 || st.st_size == 0 ? make_file(c, schema, why)
                                                                   : SHOAL_OK;
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = store_open(&config, &s->store, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = store_tables_open(s->store, names, STATE_TABLES_LEN, s->tables, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = read_meta(s, schema, meta, why);
    if (rc == SHOAL_ENOTFOUND) { /* made in its place, by an earlier version that was killed */
        atomic_store(&s->keeps_old_form, c->is_for_earlier);
        rc = begin(s, schema, why);
        if (rc != SHOAL_OK) {
            goto fail;
        }
        rc = read_meta(s, schema, meta, why);
    }
    if (rc != SHOAL_OK) {
        goto fail;
    }
    *out = s;
    return SHOAL_OK;
fail:
    state_close(s);
    return rc;
}

void state_close(struct state *s)
{
    if (s != NULL) {
        store_close(s->store);
        mem_free(s);
    }
}

struct store *state_store(struct state *s)
{
    return s->store;
}
