#include "server/catalog/catalog_records.h"

#include "base/array.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/order.h"
#include "server/catalog/catalog_apply.h"

#include <assert.h>
#include <ctype.h>
#include <string.h>

/* A name may take two bytes for each of its own when it is escaped. */
#define RECORD_TEXT_MAX (RECORD_VALUE_MAX + 2 * RECORD_NAME_MAX + RECORD_KIND_MAX + 128)

/* --- one record ------------------------------------------------------------------------------- */

static void record_unref(struct catalog_record *r)
{
    if (atomic_fetch_sub_explicit(&r->refs, 1, memory_order_acq_rel) == 1) {
        mem_free(r);
    }
}

/* A record as its text has it. The value travels as a string, so that no process prints it anew,
 * perhaps in other digits. */
struct stored_record {
    struct slice kind, name, value;
    uint64_t revision;
};
#define STORED(member) JSON_FIELD(#member, struct stored_record, member), .required = true
static const struct json_key stored_keys[] = {
    { STORED(kind) },
    { STORED(name) },
    { STORED(revision) },
    { STORED(value), .min = 1, .max = RECORD_VALUE_MAX },
};
static const struct json_type stored_type = { JSON_OBJECT_TYPE(struct stored_record, stored_keys) };

static enum shoal_err check_key(struct slice kind, struct slice name, struct errbuf *why)
{
    bool fits = kind.len > 0 && kind.len <= RECORD_KIND_MAX;
    for (size_t i = 0; fits && i < kind.len; i++) {
        fits = (kind.data[i] >= 'a' && kind.data[i] <= 'z') || kind.data[i] == '_';
    }
    if (!fits) {
        return err_set(why, SHOAL_EVALIDATION, "a record's kind has 1 to %d small letters or '_'",
                       RECORD_KIND_MAX);
    }
    fits = name.len > 0 && name.len <= RECORD_NAME_MAX;
    for (size_t i = 0; fits && i < name.len; i++) {
        fits = !iscntrl((unsigned char)name.data[i]);
    }
    return fits ? SHOAL_OK
                : err_set(why, SHOAL_EVALIDATION,
                          "name: must be 1 to %d bytes, without control characters",
                          RECORD_NAME_MAX);
}

/* Copies a string to *at, with a NUL, and moves *at behind it. */
static const char *keep(char **at, struct slice s)
{
    char *copy = memcpy(*at, s.data, s.len);
    copy[s.len] = '\0';
    *at += s.len + 1;
    return copy;
}

/* Returns NULL if memory is short. */
static struct catalog_record *record_new(const struct stored_record *s)
{
    SCOPED(buf_release) struct buf text = buf_make((size_t)2 * RECORD_TEXT_MAX);
    if (json_encode(&stored_type, s, &text) != SHOAL_OK) {
        return NULL;
    }
    struct catalog_record *r = mem_alloc(sizeof(*r) + s->kind.len + s->name.len + s->value.len +
                                         text.len + 4);
    if (r != NULL) {
        char *at = r->strings;
        atomic_init(&r->refs, 1);
        r->revision = s->revision;
        r->kind = keep(&at, s->kind);
        r->name = keep(&at, s->name);
        r->value = slice_make(keep(&at, s->value), s->value.len);
        r->text = slice_make(keep(&at, buf_slice(&text)), text.len);
    }
    return r;
}

/* --- the list --------------------------------------------------------------------------------- */

static int compare(struct slice kind, struct slice name, const struct catalog_record *r)
{
    const int order = slice_compare(kind, slice_from_str(r->kind));
    return order != 0 ? order : slice_compare(name, slice_from_str(r->name));
}

static size_t place(const struct catalog_map *m, struct slice kind, struct slice name)
{
    size_t lo = 0;
    LOWER_BOUND(lo, m->records_len, compare(kind, name, m->records[lo]) > 0);
    return lo;
}

static struct catalog_record *find(const struct catalog_map *m, struct slice kind,
                                   struct slice name)
{
    const size_t at = place(m, kind, name);
    return at < m->records_len && compare(kind, name, m->records[at]) == 0 ? m->records[at] : NULL;
}

/* No name is empty, and none has the byte 0xff, as names are UTF-8. */
static size_t span_of(const struct catalog_map *m, struct slice kind, size_t *first)
{
    *first = place(m, kind, SLICE_LIT(""));
    return place(m, kind, SLICE_LIT("\xff")) - *first;
}

const struct catalog_record *catalog_records_find(const struct catalog_map *m, const char *kind,
                                                  struct slice name)
{
    return find(m, slice_from_str(kind), name);
}

struct catalog_record *const *catalog_records_list(const struct catalog_map *m, const char *kind,
                                                   size_t *len)
{
    size_t first = 0;
    *len = span_of(m, slice_from_str(kind), &first);
    return *len == 0 ? NULL : &m->records[first];
}

/* Adds a record whose name is free. */
static enum shoal_err add(struct catalog_map *m, const struct stored_record *s)
{
    TRY(ARRAY_RESERVE(NULL, m->records, m->records_len, &m->records_cap, 1));
    struct catalog_record *r = record_new(s);
    TRY_ALLOC(r);
    const size_t at = place(m, s->kind, s->name);
    return ARRAY_INSERT(NULL, m->records, m->records_len, &m->records_cap, at, r);
}

static void drop(struct catalog_map *m, size_t at)
{
    record_unref(m->records[at]);
    m->records_len--;
    memmove((void *)&m->records[at], (void *)&m->records[at + 1],
            (m->records_len - at) * sizeof(struct catalog_record *));
}

enum shoal_err catalog_records_copy(struct catalog_map *to, const struct catalog_map *from)
{
    assert(to->records == NULL);
    TRY(ARRAY_RESERVE(NULL, to->records, 0, &to->records_cap, from->records_len + 1));
    for (size_t i = 0; i < from->records_len; i++) {
        atomic_fetch_add_explicit(&from->records[i]->refs, 1, memory_order_relaxed);
        to->records[to->records_len++] = from->records[i];
    }
    return SHOAL_OK;
}

void catalog_records_release(struct catalog_map *m)
{
    for (size_t i = 0; i < m->records_len; i++) {
        record_unref(m->records[i]);
    }
    mem_free((void *)m->records);
    m->records = NULL;
    m->records_len = 0;
    m->records_cap = 0;
}

/* --- the command ------------------------------------------------------------------------------ */

enum shoal_err catalog_command_record(struct buf *out, const char *kind, struct slice name,
                                      struct slice value, uint64_t revision)
{
    return CATALOG_PRINT(out, "record", .kind = slice_from_str(kind), .name = name,
                         .revision = revision, .value = value);
}

static enum shoal_err check_value(struct slice value, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    if (value.len > RECORD_VALUE_MAX) {
        return err_set(why, SHOAL_EVALIDATION, "the record has %zu bytes; at most %u are kept",
                       value.len, RECORD_VALUE_MAX);
    }
    const enum shoal_err rc = json_parse(value, &doc, why);
    return rc == SHOAL_EPARSE ? err_prefix(why, SHOAL_EVALIDATION, "the record's value") : rc;
}

/* Spells a kind for people: "model_alias" is "model alias". */
static const char *words_of(struct slice kind, char out[RECORD_KIND_MAX + 1])
{
    (void)slice_put(out, RECORD_KIND_MAX + 1, 0, kind);
    for (char *at = strchr(out, '_'); at != NULL; at = strchr(at, '_')) {
        *at = ' ';
    }
    return out;
}

enum shoal_err catalog_records_apply(struct catalog_map *m, struct catalog_command *cmd,
                                     struct errbuf *why)
{
    const struct slice kind = cmd->kind;
    const struct slice name = cmd->name;
    const struct slice value = cmd->value;
    size_t first = 0;
    char words[RECORD_KIND_MAX + 1];
    TRY(check_key(kind, name, why));
    if (value.len > 0) {
        TRY(check_value(value, why));
    }
    const struct catalog_record *old = find(m, kind, name);
    if (old == NULL && value.len == 0) {
        return err_set(why, SHOAL_ENOTFOUND, "there is no %s \"%.*s\"", words_of(kind, words),
                       (int)name.len, name.data);
    }
    if (cmd->revision != RECORD_ANY && cmd->revision != (old == NULL ? 0 : old->revision)) {
        return err_set(why, SHOAL_ECONFLICT,
                       "\"%.*s\" was changed by somebody else meanwhile; repeat the request",
                       (int)name.len, name.data);
    }
    if (old != NULL) {
        drop(m, place(m, kind, name));
    }
    if (span_of(m, kind, &first) >= RECORDS_OF_KIND_MAX) {
        return err_set(why, SHOAL_EFULL, "there are %d of the kind %s already; delete one first",
                       RECORDS_OF_KIND_MAX, words_of(kind, words));
    }
    return value.len == 0 ? SHOAL_OK
                          : add(m, &(struct stored_record){ kind, name, value, m->epoch + 1 });
}

/* --- keeping ---------------------------------------------------------------------------------- */

void catalog_records_print(struct json_writer *w, const struct catalog_map *m)
{
    if (m->records_len == 0) {
        return;
    }
    json_key(w, "records");
    json_begin_array(w);
    for (size_t i = 0; i < m->records_len; i++) {
        json_put_raw(w, m->records[i]->text);
    }
    json_end_array(w);
}

static enum shoal_err parse(struct json_value v, struct catalog_map *m)
{
    struct stored_record s = { .revision = 0 };
    if (json_decode(&stored_type, v, NULL, &s, NULL) != SHOAL_OK ||
        check_key(s.kind, s.name, NULL) != SHOAL_OK || find(m, s.kind, s.name) != NULL) {
        return SHOAL_ECORRUPT;
    }
    return add(m, &s);
}

enum shoal_err catalog_records_parse(struct json_value root, struct catalog_map *m)
{
    struct json_value list;
    struct json_value v;
    if (!json_get(root, "records", &list)) {
        return SHOAL_OK;
    }
    enum shoal_err rc = json_kind(list) == JSON_ARRAY ? SHOAL_OK : SHOAL_ECORRUPT;
    for (struct json_iter it = json_iter(list); rc == SHOAL_OK && json_next(&it, NULL, &v);) {
        rc = parse(v, m);
    }
    return rc;
}

enum shoal_err catalog_records_parse_one(struct slice text, struct catalog_map *m)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    TRY(catalog_parse_stored(text, &doc, NULL));
    return parse(json_root(doc), m);
}

enum shoal_err catalog_records_compare(const struct catalog_map *was, const struct catalog_map *is,
                                       record_change_fn *each, void *arg, struct errbuf *why)
{
    size_t w = 0;
    size_t i = 0;
    enum shoal_err rc = SHOAL_OK;
    while (rc == SHOAL_OK && (w < was->records_len || i < is->records_len)) {
        const struct catalog_record *old = w < was->records_len ? was->records[w] : NULL;
        const struct catalog_record *new = i < is->records_len ? is->records[i] : NULL;
        int order = old == NULL ? 1 : -1; /* Below 0, only `was` has the next name. */
        if (old == new) {
            order = 0;
        } else {
            if (old != NULL && new != NULL) {
                order = compare(slice_from_str(old->kind), slice_from_str(old->name), new);
            }
            rc = each(arg, order <= 0 ? old : NULL, order >= 0 ? new : NULL, why);
        }
        w += order <= 0;
        i += order >= 0;
    }
    return rc;
}

uint64_t catalog_records_sum(const struct catalog_map *m)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < m->records_len; i++) {
        sum += hash64(m->records[i]->text.data, m->records[i]->text.len);
    }
    return sum;
}

size_t catalog_records_text_len(const struct catalog_map *m)
{
    size_t len = 0;
    for (size_t i = 0; i < m->records_len; i++) {
        len += m->records[i]->text.len + 1;
    }
    return len;
}
