/* Making the point of a row by a mapping. */
#include "base/bytes.h"
#include "base/point/name_id.h"
#include "base/scan.h"
#include "client/cli/transfer/mapping.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

/* Doubles keep each integer up to this one. */
#define DOUBLE_INTEGER_MAX 0x1p53
/* Of the vectors, the id, the shard key and the description. */
#define TAKEN_MAX (TRANSFER_VECTORS_MAX + 4)

/* The paths that do not go into the payload. */
struct taken {
    struct slice paths[TAKEN_MAX];
    size_t len;
};

/* --- ids -------------------------------------------------------------------------------------- */

/* Sets *is_exact if the id shows the text as it is. Digits with a leading zero are no number. */
static enum shoal_err take_text_id(struct slice text, struct shoal_id *out, bool *is_exact)
{
    char given[2 * TRANSFER_ID_TEXT_MAX];
    char shown[TRANSFER_ID_TEXT_MAX];
    if (slice_put(given, sizeof(given), 0, text) == text.len && strlen(given) == text.len &&
        shoal_id_parse(given, out) == SHOAL_E_OK) {
        shoal_id_print(out, shown);
        *is_exact = strcmp(given, shown) == 0;
        if (*is_exact || out->is_uuid) {
            return SHOAL_OK;
        }
    }
    *out = (struct shoal_id){ .is_uuid = true };
    return name_id_make(text, out->uuid);
}

static enum shoal_err take_id(struct json_value v, struct shoal_id *out, bool *is_exact,
                              struct errbuf *why)
{
    char digits[TRANSFER_ID_TEXT_MAX];
    struct slice text;
    uint64_t number = 0;
    int64_t negative = 0;
    double x = 0;
    *is_exact = false;
    if (json_string(v, &text) && text.len > 0) {
        return take_text_id(text, out, is_exact);
    }
    if (json_u64(v, &number)) {
        *out = shoal_id_number(number);
        *is_exact = true;
        return SHOAL_OK;
    }
    /* Data frames turn a column of integers into floats when a cell is empty. */
    if (!json_i64(v, &negative) && json_f64(v, &x) && x == trunc(x) &&
        fabs(x) < DOUBLE_INTEGER_MAX) {
        negative = (int64_t)x;
    } else if (json_kind(v) != JSON_I64) {
        return err_set(why, SHOAL_EVALIDATION, "its id is neither a whole number nor a text");
    }
    (void)snprintf(digits, sizeof(digits), "%" PRId64, negative);
    return take_text_id(slice_from_str(digits), out, is_exact);
}

/* The UUID begins with the row's number, so that points are listed in the order of the file. The
 * rest is a hash of all that the point has. So a repeated import changes nothing, and a row
 * replaces only its equal. */
static void derive_id(struct row_point *p)
{
    uint64_t hash = hash_slice(p->payload);
    for (const struct point_vector *v = p->vectors; v < p->vectors + p->vectors_len; v++) {
        hash = hash64_seeded(v->name.data, v->name.len, hash);
        hash = hash64_seeded(v->values, v->len * sizeof(float), hash);
        hash = v->kind == SHOAL_SPARSE ? hash64_seeded(v->indices, v->len * sizeof(uint32_t), hash)
                                       : hash;
    }
    p->id = (struct shoal_id){ .is_uuid = true };
    bytes_put_be64(p->id.uuid, p->origin.number << 16U);
    bytes_put_be64(p->id.uuid + 8, hash);
    p->id.uuid[6] = 0x40; /* the version */
    p->id.uuid[7] = p->id.uuid[8];
    p->id.uuid[8] = 0x80; /* the variant */
}

/* --- vectors ---------------------------------------------------------------------------------- */

static enum shoal_err add_vector(struct row_point *p, enum shoal_err rc, struct slice name,
                                 const struct cell_vector *cell)
{
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
    }
    TRY(p->vectors_len < TRANSFER_VECTORS_MAX ? SHOAL_OK : SHOAL_ETOOBIG);
    p->vectors[p->vectors_len] = cell->vector;
    p->vectors[p->vectors_len++].name = name;
    return SHOAL_OK;
}

static enum shoal_err take_vectors(const struct mapping *m, const struct row_reader *r,
                                   struct arena *scratch, struct row_point *p, struct taken *taken,
                                   struct errbuf *why)
{
    const struct slice group = SLICE_LIT(TRANSFER_VECTOR);
    struct cell_vector cell;
    struct json_value named;
    struct json_value v;
    struct slice name;
    const bool has_named = m->takes_named_vectors && json_get_slice(r->fields, group, &named) &&
                           json_kind(named) == JSON_OBJECT && !cell_is_sparse(named);
    p->vectors_len = 0;
    if (has_named) {
        taken->paths[taken->len++] = group;
        for (struct json_iter it = json_iter(named); json_next(&it, &name, &v);) {
            TRY_PREFIX(add_vector(p, cell_read_value(v, scratch, &cell, why), name, &cell), why,
                       TRANSFER_VECTOR ".%.*s", SLICE_ARGS(name));
        }
    }
    bool is_group_read = has_named || !m->takes_named_vectors;
    for (size_t i = 0; i < m->vectors_len; i++) {
        const struct mapped_vector *to = &m->vectors[i];
        const struct slice path = to->source.path;
        is_group_read |= slice_equal(path, group);
        if (!has_named || (!slice_equal(path, group) && !cell_path_enters(path, group, &name))) {
            taken->paths[taken->len++] = path;
            TRY_PREFIX(add_vector(p, cell_read_vector(r, &to->source, scratch, &cell, why),
                                  to->described.name, &cell),
                       why, "%s", path.data);
        }
    }
    if (!is_group_read && json_get_slice(r->fields, group, &v)) {
        taken->paths[taken->len++] = group;
        TRY_PREFIX(add_vector(p, cell_read_value(v, scratch, &cell, why), SLICE_LIT(""), &cell),
                   why, TRANSFER_VECTOR);
    }
    return SHOAL_OK;
}

/* --- payloads --------------------------------------------------------------------------------- */

/* Returns whether the member is taken, and else gives the taken paths within it. */
static bool is_taken(const struct taken *taken, struct slice step, struct taken *within)
{
    within->len = 0;
    for (size_t i = 0; i < taken->len; i++) {
        if (slice_equal(taken->paths[i], step)) {
            return true;
        }
        within->len += cell_path_enters(taken->paths[i], step, &within->paths[within->len]);
    }
    return false;
}

static void put_members(struct json_writer *w, struct json_value container,
                        const struct taken *taken);

static void put_value(struct json_writer *w, struct json_value v, const struct taken *taken)
{
    if (taken->len == 0 || json_len(v) == 0) {
        json_put_value(w, v);
    } else if (json_kind(v) == JSON_ARRAY) {
        json_begin_array(w);
        put_members(w, v, taken);
        json_end_array(w);
    } else {
        json_begin_object(w);
        put_members(w, v, taken);
        json_end_object(w);
    }
}

static void put_members(struct json_writer *w, struct json_value container,
                        const struct taken *taken)
{
    char room[SLICE_DECIMAL_MAX];
    struct taken within;
    struct slice key;
    struct json_value v;
    size_t i = 0;
    for (struct json_iter it = json_iter(container); json_next(&it, &key, &v); i++) {
        if (is_taken(taken, cell_step(container, key, i, room), &within)) {
            continue;
        }
        if (json_kind(container) == JSON_OBJECT) {
            json_key_slice(w, key);
        }
        put_value(w, v, &within);
    }
}

/* Replaces a text by the JSON that it has, which then lies in *doc. Another text stays. */
static enum shoal_err open_text(const struct mapping *m, struct slice column, struct json_value *v,
                                struct json_doc **doc)
{
    struct slice text;
    if (!mapping_is_json_column(m, column) || !json_string(*v, &text) ||
        !(slice_begins(text, "{") || slice_begins(text, "["))) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = json_parse(text, doc, NULL);
    *v = rc == SHOAL_OK ? json_root(*doc) : *v;
    return rc == SHOAL_ENOMEM ? rc : SHOAL_OK;
}

/* Returns whether the column lies in a range FIRST..LAST. *last is empty outside of one. */
static bool is_in_range(const struct taken *taken, struct slice column, struct slice *last)
{
    struct slice first;
    struct slice end;
    for (size_t i = 0; last->len == 0 && i < taken->len; i++) {
        if (cell_split_range(taken->paths[i], &first, &end) && slice_equal(first, column)) {
            *last = end;
        }
    }
    const bool is_in = last->len > 0;
    last->len = slice_equal(*last, column) ? 0 : last->len;
    return is_in;
}

struct payload_writer {
    struct json_writer w;
    struct point_maker *maker;
    bool has_inner;
    struct json_value inner; /* the object in the column `payload` */
};

static enum shoal_err put_key(struct payload_writer *p, struct slice key)
{
    SCOPED(buf_release) struct buf name = buf_make(TRANSFER_LINE_MAX);
    struct json_value v;
    while (p->has_inner && json_get_slice(p->inner, key, &v)) {
        p->maker->has_renamed = true;
        (void)buf_printf(&name, MAPPING_RENAMED "%.*s", SLICE_ARGS(key));
        TRY(buf_keep(&name, &p->maker->scratch, &key));
        name = buf_make(TRANSFER_LINE_MAX);
    }
    json_key_slice(&p->w, key);
    return SHOAL_OK;
}

/* A constant gives way to a column of its name. */
static enum shoal_err put_constants(const struct mapping *m, struct json_value row,
                                    struct payload_writer *p)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct slice key;
    struct json_value v;
    struct json_value own;
    TRY(json_parse(m->constants, &doc, NULL));
    for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, &key, &v);) {
        if (!json_get_slice(row, key, &own)) {
            TRY(put_key(p, key));
            json_put_value(&p->w, v);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err take_payload(const struct mapping *m, struct json_value row,
                                   const struct taken *taken, struct point_maker *maker)
{
    SCOPED(json_free) struct json_doc *inner = NULL;
    struct payload_writer p = { .maker = maker };
    struct taken within;
    struct slice range_end = { .len = 0 };
    struct slice key;
    struct json_value v;
    if (json_get(row, TRANSFER_PAYLOAD, &p.inner)) {
        TRY(open_text(m, SLICE_LIT(TRANSFER_PAYLOAD), &p.inner, &inner));
        p.has_inner = json_kind(p.inner) == JSON_OBJECT || json_kind(p.inner) == JSON_NULL;
    }
    buf_reset(&maker->payload);
    json_writer_init(&p.w, &maker->payload);
    json_begin_object(&p.w);
    for (struct json_iter it = json_iter(row); json_next(&it, &key, &v);) {
        SCOPED(json_free) struct json_doc *doc = NULL;
        if (is_in_range(taken, key, &range_end) || is_taken(taken, key, &within)) {
            continue;
        }
        if (p.has_inner && slice_is(key, TRANSFER_PAYLOAD)) {
            put_members(&p.w, p.inner, &within);
            continue;
        }
        TRY(open_text(m, key, &v, &doc));
        TRY(put_key(&p, key));
        put_value(&p.w, v, &within);
    }
    TRY(m->constants.len > 0 ? put_constants(m, row, &p) : SHOAL_OK);
    json_end_object(&p.w);
    return maker->payload.failed;
}

/* --- points ----------------------------------------------------------------------------------- */

static enum shoal_err take_shard_key(struct json_value row, struct arena *scratch,
                                     struct row_point *p)
{
    SCOPED(buf_release) struct buf text = buf_make(TRANSFER_LINE_MAX);
    struct json_value key;
    if (!json_get(row, TRANSFER_SHARD_KEY, &key) || json_kind(key) == JSON_NULL) {
        return SHOAL_OK;
    }
    TRY(json_print(key, &text));
    return buf_keep(&text, scratch, &p->shard_key);
}

enum shoal_err mapping_make_point(const struct mapping *m, const struct row_reader *r,
                                  struct point_maker *maker, struct row_point *out,
                                  struct errbuf *why)
{
    struct taken taken;
    struct json_value id;
    bool is_exact = false;
    taken.paths[0] = SLICE_LIT(DESCRIPTION_KEY);
    taken.len = 1;
    arena_reset(&maker->scratch);
    if (m->id.len > 0) {
        if (!cell_find(r->fields, m->id, &id) || json_kind(id) == JSON_NULL) {
            return err_set(why, SHOAL_EVALIDATION, "it has no %s, as other rows do", m->id.data);
        }
        TRY(take_id(id, &out->id, &is_exact, why));
    }
    if (is_exact) {
        taken.paths[taken.len++] = m->id;
    }
    out->shard_key = SLICE_LIT("");
    if (m->takes_shard_key) {
        taken.paths[taken.len++] = SLICE_LIT(TRANSFER_SHARD_KEY);
        TRY(take_shard_key(r->fields, &maker->scratch, out));
    }
    TRY(take_vectors(m, r, &maker->scratch, out, &taken, why));
    TRY(take_payload(m, r->fields, &taken, maker));
    out->payload = buf_slice(&maker->payload);
    out->must_be_new = m->id.len == 0 && m->counts_rows && !maker->may_replace;
    if (m->id.len == 0 && m->counts_rows) {
        out->id = shoal_id_number(maker->first_id + out->origin.position - 1);
        if (out->id.number < maker->first_id) {
            return err_set(why, SHOAL_EVALIDATION, "no number is left for it; give --first-id");
        }
    } else if (m->id.len == 0) {
        derive_id(out);
    }
    return SHOAL_OK;
}
