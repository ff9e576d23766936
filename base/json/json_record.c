#include "base/json/json_record.h"

#include <assert.h>
#include <string.h>

/* --- what was given --------------------------------------------------------------------------- */

static struct json_member *member_at(const struct json_record *record, size_t at)
{
    for (size_t i = 0; i < record->len; i++) {
        if (record->members[i].at == at) {
            return &record->members[i];
        }
    }
    return NULL;
}

static struct json_member *other_named(const struct json_record *record, struct slice name)
{
    for (size_t i = 0; i < record->len; i++) {
        if (record->members[i].at == 0 && slice_equal(record->members[i].name, name)) {
            return &record->members[i];
        }
    }
    return NULL;
}

/* Of several names for one member, the first. */
const struct json_key *json_key_at(const struct json_table *t, size_t at)
{
    size_t i = 0;
    while (i < t->keys_len && (t->keys[i].at != at || t->keys[i].put == NULL)) {
        i++;
    }
    assert(i < t->keys_len && "the table has every member of the struct");
    return &t->keys[i];
}

bool json_record_has(const void *record, size_t at)
{
    const struct json_member *m = member_at(record, at);
    return m != NULL && !m->null;
}

bool json_record_lists(const void *record, size_t at)
{
    return member_at(record, at) != NULL;
}

const struct json_member *json_record_find(const struct json_table *t, const void *record,
                                           const char *name)
{
    const struct json_key *key = json_find_key(t->keys, t->keys_len, slice_from_str(name));
    assert(key != NULL && key->put != NULL);
    const struct json_member *m = member_at(record, key->at);
    return m != NULL && !m->null ? m : NULL;
}

/* Room for so many members more. */
static enum shoal_err grow(struct json_record *record, size_t more, struct arena *arena)
{
    struct json_member *members = arena_array(arena, record->len + more, sizeof(*members));
    if (members == NULL) {
        return SHOAL_ENOMEM;
    }
    if (record->len > 0) {
        memcpy(members, record->members, record->len * sizeof(*members));
    }
    record->members = members;
    return SHOAL_OK;
}

enum shoal_err json_record_add(void *record, size_t at, struct arena *arena)
{
    assert(at != 0); /* which stands for a member that the table does not have */
    struct json_record *given = record;
    struct json_member *m = member_at(given, at);
    if (m != NULL) {
        m->null = false;
        return SHOAL_OK;
    }
    const enum shoal_err rc = grow(given, 1, arena);
    if (rc != SHOAL_OK) {
        return rc;
    }
    given->members[given->len++] = (struct json_member){ .at = at };
    return SHOAL_OK;
}

static void drop(const struct json_table *t, void *record, struct json_member *m)
{
    struct json_record *given = record;
    assert(m >= given->members && m < given->members + given->len);
    if (m->at != 0) {
        memset((char *)record + m->at, 0, json_key_at(t, m->at)->size);
    }
    const size_t behind = (size_t)(given->members + given->len - (m + 1));
    memmove(m, m + 1, behind * sizeof(*m));
    given->len--;
}

void json_record_drop(const struct json_table *t, void *record, size_t at)
{
    struct json_member *m = member_at(record, at);
    if (m != NULL) {
        drop(t, record, m);
    }
}

static void copy_value(const struct json_table *t, void *record, const void *from, size_t at)
{
    memcpy((char *)record + at, (const char *)from + at, json_key_at(t, at)->size);
}

enum shoal_err json_record_copy(const struct json_table *t, void *record, const void *from,
                                size_t at, struct arena *arena)
{
    assert(json_record_has(from, at));
    copy_value(t, record, from, at);
    return json_record_add(record, at, arena);
}

enum shoal_err json_record_change(const struct json_table *t, void *record, const void *changes,
                                  bool nulls_remove, struct arena *arena)
{
    struct json_record *given = record;
    const struct json_record *new = changes;
    enum shoal_err rc = grow(given, new->len, arena);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < new->len; i++) {
        const struct json_member *change = &new->members[i];
        struct json_member *m = change->at != 0 ? member_at(given, change->at)
                                                : other_named(given, change->name);
        if (change->null) {
            if (nulls_remove && m != NULL) {
                drop(t, record, m);
            }
            continue;
        }
        if (change->at != 0) {
            copy_value(t, record, changes, change->at);
        }
        m = m == NULL ? &given->members[given->len++] : m;
        *m = *change;
    }
    return SHOAL_OK;
}

/* --- reading ---------------------------------------------------------------------------------- */

static enum shoal_err keep_other(struct json_reader *r, const struct json_table *t,
                                 struct slice name, struct json_value v, struct json_record *record)
{
    if (t->marked && (name.len == 0 || name.data[0] != JSON_OTHER)) {
        return SHOAL_OK;
    }
    struct json_member m = { .null = json_kind(v) == JSON_NULL };
    const size_t mark = t->marked ? 0 : 1;
    char *text = arena_alloc(r->arena, name.len + mark);
    if (text == NULL) {
        return SHOAL_ENOMEM;
    }
    text[0] = JSON_OTHER;
    memcpy(text + mark, name.data, name.len);
    m.name = slice_make(text, name.len + mark);
    const enum shoal_err rc = json_keep(r, v, &m.json);
    if (rc != SHOAL_OK) {
        return rc;
    }
    record->members[record->len++] = m;
    return SHOAL_OK;
}

static enum shoal_err keep_members(struct json_reader *r, struct json_value v,
                                   const struct json_table *t, struct json_record *record)
{
    struct slice name;
    struct json_value member;
    *record = (struct json_record){ .len = 0 };
    enum shoal_err rc = grow(record, json_len(v), r->arena);
    for (struct json_iter it = json_iter(v); rc == SHOAL_OK && json_next(&it, &name, &member);) {
        const struct json_key *key = json_find_key(t->keys, t->keys_len, name);
        if (key == NULL) {
            rc = keep_other(r, t, name, member, record);
            continue;
        }
        if (key->put == NULL) {
            continue;
        }
        const bool null = json_kind(member) == JSON_NULL;
        struct json_member *twice = member_at(record, key->at);
        if (twice != NULL) {
            twice->null = twice->null && null;
        } else {
            record->members[record->len++] = (struct json_member){ .at = key->at, .null = null };
        }
    }
    return rc;
}

enum shoal_err json_read_record(struct json_reader *r, struct json_value v,
                                const struct json_table *t, void *record)
{
    const enum shoal_err rc = t->closed ? json_read_closed(r, v, t->keys, t->keys_len, record)
                                        : json_read(r, v, t->keys, t->keys_len, record);
    return rc == SHOAL_OK ? keep_members(r, v, t, record) : rc;
}

/* --- printing --------------------------------------------------------------------------------- */

void json_put_member(struct json_writer *w, const struct json_table *t, const void *record,
                     const struct json_member *m)
{
    if (m->null) {
        json_put_null(w);
        return;
    }
    if (m->at == 0) {
        json_put_raw(w, m->json);
        return;
    }
    const struct json_key *key = json_key_at(t, m->at);
    key->put(w, key, (const char *)record + m->at);
}

struct slice json_member_name(const struct json_table *t, const struct json_member *m)
{
    if (m->at != 0) {
        return slice_from_str(json_key_at(t, m->at)->name);
    }
    return t->marked ? m->name : slice_make(m->name.data + 1, m->name.len - 1);
}

void json_put_record(struct json_writer *w, const struct json_table *t, const void *record)
{
    const struct json_record *given = record;
    json_begin_object(w);
    for (size_t i = 0; i < given->len; i++) {
        const struct json_member *m = &given->members[i];
        json_key_slice(w, json_member_name(t, m));
        json_put_member(w, t, record, m);
    }
    json_end_object(w);
}

/* --- members ---------------------------------------------------------------------------------- */

enum shoal_err json_take_number(struct json_reader *r, struct json_value v, void *number_out)
{
    struct json_number *out = number_out;
    int64_t below = 0;
    *out = (struct json_number){ .kind = json_kind(v) };
    if (!json_f64(v, &out->value)) {
        return json_wrong(r, v, "a number");
    }
    if (!json_u64(v, &out->whole) && json_i64(v, &below)) {
        out->whole = (uint64_t)below;
    }
    return SHOAL_OK;
}

enum shoal_err json_take_word(struct json_reader *r, struct json_value v, void *index_out)
{
    const struct json_words *words = r->key->of;
    unsigned *out = index_out;
    struct slice word;
    for (size_t i = 0; json_string(v, &word) && i < words->len; i++) {
        if (slice_is(word, words->list[i])) {
            *out = (unsigned)i;
            return SHOAL_OK;
        }
    }
    return json_wrong(r, v, words->wanted);
}

enum shoal_err json_take_kept_text(struct json_reader *r, struct json_value v, void *slice_out)
{
    struct slice *out = slice_out;
    struct slice text;
    if (!json_string(v, &text)) {
        return json_wrong(r, v, "a string");
    }
    *out = slice_make(arena_strndup(r->arena, text.data, text.len), text.len);
    return out->data != NULL ? SHOAL_OK : SHOAL_ENOMEM;
}

enum shoal_err json_take_record(struct json_reader *r, struct json_value v, void *pointer_out)
{
    const struct json_table *t = r->key->of;
    void *record = arena_array(r->arena, 1, t->size);
    if (record == NULL) {
        return SHOAL_ENOMEM;
    }
    memcpy(pointer_out, &record, sizeof(record));
    return json_read_record(r, v, t, record);
}

const struct json_table json_any_object = { .size = sizeof(struct json_record) };

enum shoal_err json_take_any_object(struct json_reader *r, struct json_value v, void *pointer_out)
{
    struct json_record **out = pointer_out;
    if (json_kind(v) != JSON_OBJECT) {
        return json_wrong(r, v, "an object");
    }
    *out = arena_array(r->arena, 1, sizeof(**out));
    return *out != NULL ? keep_members(r, v, &json_any_object, *out) : SHOAL_ENOMEM;
}

void json_put_kept_bool(struct json_writer *w, const struct json_key *key, const void *member)
{
    const bool *v = member;
    (void)key;
    json_put_bool(w, *v);
}

void json_put_kept_u64(struct json_writer *w, const struct json_key *key, const void *member)
{
    const uint64_t *v = member;
    (void)key;
    json_put_u64(w, *v);
}

void json_put_kept_number(struct json_writer *w, const struct json_key *key, const void *member)
{
    const struct json_number *v = member;
    (void)key;
    switch (v->kind) {
    case JSON_U64: json_put_u64(w, v->whole); break;
    case JSON_I64: json_put_i64(w, (int64_t)v->whole); break;
    default: json_put_f64(w, v->value); break;
    }
}

void json_put_kept_word(struct json_writer *w, const struct json_key *key, const void *member)
{
    const struct json_words *words = key->of;
    const unsigned *v = member;
    assert(*v < words->len);
    json_put_str(w, words->list[*v]);
}

void json_put_kept_text(struct json_writer *w, const struct json_key *key, const void *member)
{
    const struct slice *v = member;
    (void)key;
    json_put_string(w, *v);
}

void json_put_kept_record(struct json_writer *w, const struct json_key *key, const void *member)
{
    void *record;
    memcpy(&record, member, sizeof(record));
    json_put_record(w, key->of, record);
}
