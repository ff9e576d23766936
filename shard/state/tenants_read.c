#include "shard/state/tenants_read.h"

#include "base/array.h"
#include "base/buf.h"
#include "base/hash_map.h"
#include "base/mem.h"
#include "shard/state/field_keys.h"

#include <assert.h>
#include <string.h>

/* Payloads read in one transaction: a long one keeps pages from being used again. */
#define TXN_ROWS 4096u
/* Of what two payloads say of their tenants. */
#define NAMED_BYTES_MAX ((size_t)1 << 40)

const struct field *tenants_field(const struct fields *fields)
{
    const struct field *first = NULL;
    for (size_t i = 0; i < fields->len; i++) {
        const struct field *f = &fields->items[i];
        if (f->tenant && (first == NULL || f->number < first->number)) {
            first = f;
        }
    }
    return first;
}

uint64_t tenants_since(const struct field *field)
{
    return field == NULL ? 0 : field->changed;
}

/* --- reading ---------------------------------------------------------------------------------- */

struct tenant_row {
    uint32_t tenant, row;
};

struct tenants_reading {
    struct state *state;
    const struct field *field;
    struct tenants *out;
    size_t values_cap, last_cap;
    uint32_t *last;           /* by tenant: 1 + the row that named it last */
    struct hash_map tenants;  /* by value */
    struct tenant_row *pairs; /* ascending by row */
    size_t len, cap;
    uint32_t row;
};

static bool number_of(struct tenants_reading *r, struct slice value, uint32_t *out)
{
    struct tenants *t = r->out;
    const uint64_t hash = hash_slice(value);
    for (struct hash_cursor c = hash_map_find(&r->tenants, hash); hash_map_next(&c);) {
        if (slice_equal(t->values[c.position], value)) {
            *out = (uint32_t)c.position;
            return true;
        }
    }
    const char *copy = arena_strndup(&t->arena, value.data, value.len);
    if (copy == NULL || hash_map_reserve(&r->tenants, 1) != SHOAL_OK ||
        ARRAY_RESERVE(NULL, t->values, t->len, &r->values_cap, 1) != SHOAL_OK ||
        ARRAY_RESERVE(NULL, r->last, t->len, &r->last_cap, 1) != SHOAL_OK) {
        return false;
    }
    hash_map_add(&r->tenants, hash, t->len);
    r->last[t->len] = 0;
    t->values[t->len] = slice_make(copy, value.len);
    *out = t->len++;
    return true;
}

static enum shoal_err take_key(void *arg, enum posting_kind kind, struct slice value, uint64_t code)
{
    struct tenants_reading *r = arg;
    struct tenant_row pair = { .row = r->row };
    (void)code;
    if (kind != POSTING_VALUE) {
        return SHOAL_OK;
    }
    if (!number_of(r, value, &pair.tenant)) {
        return SHOAL_ENOMEM;
    }
    if (r->last[pair.tenant] == 1 + r->row) { /* named twice */
        return SHOAL_OK;
    }
    r->last[pair.tenant] = 1 + r->row;
    return ARRAY_PUSH(NULL, r->pairs, r->len, &r->cap, pair);
}

/* `each` of every key that a payload has at the field. */
static enum shoal_err read_keys(const struct field *field, struct slice payload, field_key_fn *each,
                                void *arg, struct errbuf *why)
{
    struct json_doc *doc = NULL;
    if (payload.len == 0) {
        return SHOAL_OK;
    }
    enum shoal_err rc = json_parse(payload, &doc, why);
    if (rc != SHOAL_OK) {
        return err_prefix(why, rc == SHOAL_ENOMEM ? rc : SHOAL_ECORRUPT, "a payload");
    }
    rc = field_keys_each(field, json_root(doc), each, arg);
    json_free(doc);
    return rc == SHOAL_OK ? rc : err_set(why, rc, "out of memory for the tenants of rows");
}

static enum shoal_err read_some(struct tenants_reading *r, const struct segment_row *rows,
                                size_t begin, size_t end, struct errbuf *why)
{
    struct store_txn *txn = NULL;
    enum shoal_err rc = store_read_begin(state_store(r->state), &txn, why);
    for (size_t i = begin; i < end && rc == SHOAL_OK; i++) {
        struct slice payload;
        r->row = (uint32_t)i;
        rc = state_payload_of(r->state, txn, &rows[i].id, rows[i].row, &payload, why);
        if (rc == SHOAL_OK) {
            rc = read_keys(r->field, payload, take_key, r, why);
        }
        if (rc == SHOAL_ECORRUPT) { /* for whoever asks for the payload, not for who seals rows */
            err_clear(why);
            rc = SHOAL_OK;
        }
    }
    store_read_end(txn);
    return rc;
}

/* By tenant what was read by row. */
static enum shoal_err turn_round(const struct tenants_reading *r, size_t rows, struct errbuf *why)
{
    struct tenants *t = r->out;
    t->begins = mem_calloc(t->len + 2u, sizeof(*t->begins));
    t->rows = mem_array(r->len + 1, sizeof(*t->rows));
    t->home = mem_calloc(rows + 1, sizeof(*t->home)); /* also where all rows are dead */
    if (t->begins == NULL || t->rows == NULL || t->home == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for the tenants of %zu rows", rows);
    }
    uint32_t *next = t->begins + 1; /* where the next row of each goes; in the end, where it ends */
    for (size_t i = 0; i < r->len; i++) {
        next[r->pairs[i].tenant + 1]++;
    }
    for (uint32_t i = 0; i < t->len; i++) {
        next[i + 1] += next[i];
    }
    for (size_t i = 0; i < r->len; i++) {
        const struct tenant_row *p = &r->pairs[i];
        t->rows[next[p->tenant]++] = p->row;
        t->home[p->row] = t->home[p->row] == 0 ? 1 + p->tenant : t->home[p->row];
    }
    assert(t->begins[t->len] == r->len);
    return SHOAL_OK;
}

static enum shoal_err read_field(struct state *state, struct arena *arena, const struct field **out,
                                 struct errbuf *why)
{
    struct store_txn *txn = NULL;
    struct fields fields;
    *out = NULL;
    enum shoal_err rc = store_read_begin(state_store(state), &txn, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = state_fields_load(state, txn, arena, &fields, why);
    store_read_end(txn);
    *out = rc == SHOAL_OK ? tenants_field(&fields) : NULL;
    return rc;
}

enum shoal_err tenants_read(struct state *state, const struct segment_row *rows, size_t len,
                            const atomic_bool *cancel, struct tenants *out, struct errbuf *why)
{
    struct tenants_reading r = { .state = state, .out = out };
    *out = (struct tenants){ .since = 0 };
    arena_init(&out->arena, SIZE_MAX);
    enum shoal_err rc = read_field(state, &out->arena, &r.field, why);
    if (rc != SHOAL_OK || r.field == NULL) {
        return rc;
    }
    out->since = tenants_since(r.field);
    for (size_t at = 0; at < len; at += TXN_ROWS) {
        if (cancel != NULL && atomic_load_explicit(cancel, memory_order_relaxed)) {
            rc = err_set(why, SHOAL_ECANCELED, "the build was canceled");
            goto done;
        }
        rc = read_some(&r, rows, at, len - at < TXN_ROWS ? len : at + TXN_ROWS, why);
        if (rc != SHOAL_OK) {
            goto done;
        }
    }
    rc = turn_round(&r, len, why);
done:
    mem_free(r.pairs);
    mem_free(r.last);
    hash_map_release(&r.tenants);
    return rc;
}

/* --- comparing -------------------------------------------------------------------------------- */

/* No value is the beginning of another, so what is one after the other is told apart. */
static enum shoal_err name_key(void *arg, enum posting_kind kind, struct slice value, uint64_t code)
{
    (void)code;
    return kind == POSTING_VALUE ? buf_append_slice(arg, value) : SHOAL_OK;
}

enum shoal_err tenants_differ(const struct field *field, struct slice a, struct slice b, bool *out,
                              struct errbuf *why)
{
    struct buf of_a;
    struct buf of_b;
    *out = false;
    buf_init(&of_a, NAMED_BYTES_MAX);
    buf_init(&of_b, NAMED_BYTES_MAX);
    enum shoal_err rc = read_keys(field, a, name_key, &of_a, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = read_keys(field, b, name_key, &of_b, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    *out = !slice_equal(buf_slice(&of_a), buf_slice(&of_b));
done:
    buf_release(&of_a);
    buf_release(&of_b);
    return rc;
}
