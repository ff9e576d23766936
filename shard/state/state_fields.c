#include "shard/state/state_fields.h"

#include "base/bytes.h"
#include "shard/state/state_tables.h"

#include <inttypes.h>

/* No path begins so. */
#define NEXT_KEY "\001next"
/* number u32, version u32, changed u64, then the definition. */
#define RECORD_LEN 16
/* Of what a definition means, where that has changed. UUIDs: 0 for a field that is `spelled`, 1 for
 * others. Texts: 2 less their rules' age. 0 for all others. */
#define VERSION_MAX 2u
#define TEXT_VERSION 2u
/* In the version: `unfilled` stands before the definition, u64. Releases before 0.6.0 refuse it. */
#define UNFILLED_FLAG (1u << 31)

static enum shoal_err no_memory(struct errbuf *why)
{
    return err_set(why, SHOAL_ENOMEM, "out of memory for the definitions of fields");
}

static uint32_t version_of(const struct field *f)
{
    if (f->type == FIELD_UUID) {
        return f->spelled ? 0 : 1;
    }
    return f->type == FIELD_TEXT && text_rules_have_aged(&f->text)
               ? TEXT_VERSION - (uint32_t)f->text.age
               : 0;
}

static void set_version(struct field *f, uint32_t version)
{
    f->spelled = f->type == FIELD_UUID && version == 0;
    if (f->type == FIELD_TEXT && text_rules_have_aged(&f->text)) {
        f->text.age = (enum text_age)(TEXT_VERSION - version);
    }
}

static enum shoal_err from_record(struct slice name, struct slice v, struct arena *arena,
                                  struct field *out, struct errbuf *why)
{
    const uint32_t flagged = v.len < RECORD_LEN ? 0 : bytes_get_le32(v.data + 4);
    const uint32_t version = flagged & ~UNFILLED_FLAG;
    const size_t head = RECORD_LEN + (flagged != version ? sizeof(uint64_t) : 0);
    if (v.len < head || bytes_get_le32(v.data) == 0 || version > VERSION_MAX) {
        return err_set(why, SHOAL_ECORRUPT,
                       "state.mdb: a value of fields is not as it was "
                       "written");
    }
    char *path = arena_strndup(arena, name.data, name.len);
    char *schema = arena_strndup(arena, v.data + head, v.len - head);
    if (path == NULL || schema == NULL) {
        return no_memory(why);
    }
    const uint32_t number = bytes_get_le32(v.data);
    const uint64_t changed = bytes_get_le64(v.data + 8);
    enum shoal_err rc = field_define(slice_make(path, name.len), slice_make(schema, v.len - head),
                                     arena, out, why);
    out->number = number;
    out->changed = changed;
    out->unfilled = head > RECORD_LEN ? bytes_get_le64(v.data + RECORD_LEN) : 0;
    if (rc != SHOAL_OK && rc != SHOAL_ENOMEM) {
        return err_prefix(why, SHOAL_ECORRUPT, "state.mdb: the definition of a field");
    }
    set_version(out, version);
    return rc;
}

enum shoal_err state_field_get(const struct state *s, struct store_txn *txn, struct slice name,
                               struct arena *arena, struct field *out, struct errbuf *why)
{
    struct slice v;
    if (name.len > FIELD_NAME_MAX) {
        return SHOAL_ENOTFOUND;
    }
    enum shoal_err rc = state__get(s, txn, STATE_FIELDS, name, &v, why);
    return rc == SHOAL_OK ? from_record(name, v, arena, out, why) : rc;
}

enum shoal_err state_field_find(struct field_finder *f, struct slice name, const struct field **out,
                                struct errbuf *why)
{
    *out = NULL;
    for (size_t i = 0; i < f->len; i++) {
        if (slice_equal(f->found[i]->name, name)) {
            *out = f->found[i];
            return SHOAL_OK;
        }
    }
    if (f->found == NULL) {
        f->found = arena_alloc(f->arena, FIELDS_MAX * sizeof(struct field *));
    }
    struct field *field = arena_array(f->arena, 1, sizeof(*field));
    if (f->found == NULL || field == NULL) {
        return no_memory(why);
    }
    const enum shoal_err rc = state_field_get(f->state, f->txn, name, f->arena, field, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (f->len < FIELDS_MAX) {
        f->found[f->len++] = field;
    }
    *out = field;
    return SHOAL_OK;
}

const struct field *fields_numbered(const struct fields *fields, uint32_t number)
{
    for (size_t i = 0; i < fields->len; i++) {
        if (fields->items[i].number == number) {
            return &fields->items[i];
        }
    }
    return NULL;
}

struct field *fields_unfilled(const struct fields *fields)
{
    struct field *first = NULL;
    for (size_t i = 0; i < fields->len; i++) {
        struct field *f = &fields->items[i];
        first = f->unfilled != 0 && (first == NULL || f->number < first->number) ? f : first;
    }
    return first;
}

struct fields_loading {
    struct arena *arena;
    struct fields *out;
    size_t len_max;
};

static enum shoal_err field_seen(void *arg, struct slice key, struct slice sealed,
                                 struct errbuf *why)
{
    const struct fields_loading *l = arg;
    struct fields *out = l->out;
    struct slice v;
    enum shoal_err rc = state__open(STATE_FIELDS, key, sealed, &v, why);
    if (rc != SHOAL_OK || slice_is(key, NEXT_KEY)) {
        return rc;
    }
    if (out->len == l->len_max) {
        return err_set(why, SHOAL_ECORRUPT, "state.mdb: over %zu fields", l->len_max);
    }
    rc = from_record(key, v, l->arena, &out->items[out->len], why);
    out->len += rc == SHOAL_OK;
    return rc;
}

enum shoal_err state_fields_load(const struct state *s, struct store_txn *txn, struct arena *arena,
                                 struct fields *out, struct errbuf *why)
{
    uint64_t n = 0;
    *out = (struct fields){ .len = 0 };
    enum shoal_err rc = store_count(txn, s->tables[STATE_FIELDS], &n);
    if (rc != SHOAL_OK) {
        return err_set(why, rc, "state.mdb: fields cannot be read: %s", err_text(rc));
    }
    if (n == 0) {
        return SHOAL_OK;
    }
    struct fields_loading l = { arena, out, n < FIELDS_MAX ? n : FIELDS_MAX };
    out->items = arena_array(arena, l.len_max, sizeof(*out->items));
    if (out->items == NULL) {
        return no_memory(why);
    }
    return store_each(txn, s->tables[STATE_FIELDS], slice_make(NULL, 0), field_seen, &l, why);
}

enum shoal_err state_field_put(const struct state *s, struct store_txn *txn, const struct field *f,
                               struct errbuf *why)
{
    uint8_t *room = NULL;
    const size_t head = RECORD_LEN + (f->unfilled != 0 ? sizeof(uint64_t) : 0);
    const size_t len = head + f->schema.len;
    enum shoal_err rc = state__reserve(s, txn, STATE_FIELDS, f->name, len, &room, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    memset(room, 0, RECORD_LEN);
    bytes_put_le32(room, f->number);
    bytes_put_le32(room + 4, version_of(f) | (f->unfilled != 0 ? UNFILLED_FLAG : 0));
    bytes_put_le64(room + 8, f->changed);
    if (f->unfilled != 0) {
        bytes_put_le64(room + RECORD_LEN, f->unfilled);
    }
    memcpy(room + head, f->schema.data, f->schema.len);
    state__seal(f->name, room, len);
    return SHOAL_OK;
}

enum shoal_err state_field_delete(const struct state *s, struct store_txn *txn, struct slice name,
                                  struct errbuf *why)
{
    if (name.len > FIELD_NAME_MAX) {
        return SHOAL_ENOTFOUND;
    }
    return store_delete(txn, s->tables[STATE_FIELDS], name, why);
}

enum shoal_err state_field_number(const struct state *s, struct store_txn *txn, uint32_t *out,
                                  struct errbuf *why)
{
    struct slice v;
    uint8_t next[sizeof(*out)];
    *out = 1;
    enum shoal_err rc = state__get(s, txn, STATE_FIELDS, SLICE_LIT(NEXT_KEY), &v, why);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    if (rc != SHOAL_ENOTFOUND) { /* else this is the first one */
        *out = v.len == sizeof(next) ? bytes_get_le32(v.data) : 0;
    }
    if (*out == 0 || *out == UINT32_MAX) {
        return err_set(why, SHOAL_ECORRUPT, "state.mdb: the number of the next field is damaged");
    }
    bytes_put_le32(next, *out + 1);
    return state__put(s, txn, STATE_FIELDS, SLICE_LIT(NEXT_KEY), slice_make(next, sizeof(next)),
                      why);
}
