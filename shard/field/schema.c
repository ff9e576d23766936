#include "shard/field/schema.h"

#include "base/err_cause.h"
#include "base/json/json_members.h"
#include "index/max_sim.h"
#include "index/scan.h"
#include "index/sparse/sparse.h"

#include <assert.h>
#include <string.h>

/* A cosine vector was scaled in float; what is farther from length 1 was not scaled at all. */
#define NORM_SQUARE_SLACK 1e-3

bool schema_find(const struct schema *s, struct slice name, uint32_t *number)
{
    for (uint32_t i = 0; i < s->spaces_len; i++) {
        if (slice_is(name, s->spaces[i].name) && !space_is_gone(&s->spaces[i])) {
            *number = i;
            return true;
        }
    }
    return false;
}

bool schema_find_standby(const struct schema *s, uint32_t *active, uint32_t *standby)
{
    return schema_find(s, SLICE_LIT(SPACE_STANDBY), standby) &&
           schema_find(s, SLICE_LIT(""), active);
}

void schema_swap_standby(struct schema *s)
{
    uint32_t active = 0;
    uint32_t standby = 0;
    const bool has_both = schema_find_standby(s, &active, &standby);
    assert(has_both);
    (void)has_both;
    memcpy(s->spaces[active].name, SPACE_STANDBY, sizeof(SPACE_STANDBY));
    memset(s->spaces[standby].name, 0, sizeof(SPACE_STANDBY));
}

bool schema_knew_standby(const struct schema *s)
{
    for (uint32_t i = 0; i < s->spaces_len; i++) {
        if (strcmp(s->spaces[i].name, SPACE_STANDBY) == 0) {
            return true;
        }
    }
    return false;
}

enum shoal_err schema_refuse_name(struct errbuf *why, struct slice name)
{
    return err_set(why, SHOAL_EINVAL, "there is no vector \"%.*s\"", (int)name.len, name.data);
}

enum shoal_err schema_refuse_dim(struct errbuf *why, size_t expected, size_t got)
{
    (void)err_set(why, SHOAL_EINVAL, "a vector of another dimension: expected dim: %zu, got %zu",
                  expected, got);
    return err_because(why, ERR_CAUSE_VECTOR_DIM, SHOAL_EINVAL);
}

static bool is_same(const struct space *a, const struct space *b)
{
    return a->kind == b->kind && a->dim == b->dim && a->distance == b->distance &&
           a->element == b->element && strcmp(a->name, b->name) == 0;
}

static bool may_trade_name(const struct space *s)
{
    return s->name[0] == '\0' || strcmp(s->name, SPACE_STANDBY) == 0;
}

/* Of the same vectors, which are kept and compared in one way or another. */
static bool is_akin(const struct space *a, const struct space *b)
{
    return is_same(a, b) ||
           (a->kind == b->kind && a->kind != VECTOR_SPARSE && a->dim == b->dim &&
            space_is_scaled(a) == space_is_scaled(b) &&
            (strcmp(a->name, b->name) == 0 || (may_trade_name(a) && may_trade_name(b))));
}

bool schema_fits(const struct schema *a, const struct schema *b)
{
    for (uint32_t i = 0; i < a->spaces_len && i < b->spaces_len; i++) {
        if (!is_akin(&a->spaces[i], &b->spaces[i])) {
            return false;
        }
    }
    return true;
}

bool schema_equal(const struct schema *a, const struct schema *b)
{
    if (a->spaces_len != b->spaces_len || schema_spaces(a) != schema_spaces(b)) {
        return false;
    }
    for (uint32_t i = 0; i < a->spaces_len; i++) {
        if (!is_same(&a->spaces[i], &b->spaces[i])) {
            return false;
        }
    }
    return true;
}

bool schema_follows(const struct schema *next, const struct schema *s)
{
    return next->version == s->version
               ? schema_equal(next, s)
               : next->version == s->version + 1 && next->spaces_len >= s->spaces_len &&
                     schema_fits(next, s);
}

uint32_t schema_spaces(const struct schema *s)
{
    uint32_t spaces = 0;
    for (uint32_t i = 0; i < s->spaces_len; i++) {
        spaces |= (uint32_t)!space_is_gone(&s->spaces[i]) << i;
    }
    return spaces;
}

uint32_t schema_spaces_at(const struct schema *s, uint64_t row, uint32_t spaces)
{
    for (uint32_t i = 0; i < s->spaces_len; i++) {
        spaces &= row < s->spaces[i].first_row ? ~(UINT32_C(1) << i) : UINT32_MAX;
    }
    return spaces;
}

void schema_drop_gone(const struct schema *s, uint64_t row, struct vectors *vectors)
{
    for (uint32_t i = 0; i < s->spaces_len; i++) {
        if (row < s->spaces[i].first_row) {
            vectors->of[i] = NULL;
        }
    }
}

enum shoal_err schema_add(struct schema *s, const struct space *space, uint32_t *number,
                          struct errbuf *why)
{
    assert(s->spaces_len <= SPACES_MAX);
    uint32_t i = 0;
    while (i < s->spaces_len && !(space_is_gone(&s->spaces[i]) && is_same(&s->spaces[i], space))) {
        i++;
    }
    if (i == SPACES_MAX) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "more than %d vectors in the life of a collection, those that were taken "
                       "away included; copy its points to a new one",
                       SPACES_MAX);
    }
    s->spaces[i] = *space;
    s->spaces[i].first_row = 0;
    s->spaces[i].since = s->version + 1;
    s->spaces_len += i == s->spaces_len;
    *number = i;
    return SHOAL_OK;
}

/* --- JSON ------------------------------------------------------------------------------------- */

static const char *const kind_names[VECTOR_KINDS] = {
    [VECTOR_DENSE] = "dense", [VECTOR_SPARSE] = "sparse", [VECTOR_MULTI] = "multi"
};

void space_print(struct json_writer *w, const struct space *space)
{
    json_key(w, "name");
    json_put_str(w, space->name);
    json_key(w, "kind");
    json_put_str(w, kind_names[space->kind]);
    json_key(w, "dim");
    json_put_u64(w, space->dim);
    json_key(w, "distance");
    json_put_str(w, distance_name(space->distance));
    json_key(w, "element");
    json_put_str(w, element_name(space->element));
    json_key(w, "since");
    json_put_u64(w, space->since);
    json_key(w, "gone");
    json_put_bool(w, space_is_gone(space));
}

void schema_print(struct json_writer *w, const struct schema *s)
{
    json_begin_object(w);
    json_key(w, "version");
    json_put_u64(w, s->version);
    json_key(w, "spaces");
    json_begin_array(w);
    for (uint32_t i = 0; i < s->spaces_len; i++) {
        json_begin_object(w);
        space_print(w, &s->spaces[i]);
        json_end_object(w);
    }
    json_end_array(w);
    json_end_object(w);
}

static bool get_kind(struct json_value v, enum vector_kind *out)
{
    struct slice name;
    int kind = 0;
    if (!json_get_string(v, "kind", &name)) {
        return false;
    }
    while (kind < VECTOR_KINDS && !slice_is(name, kind_names[kind])) {
        kind++;
    }
    *out = (enum vector_kind)kind;
    return kind < VECTOR_KINDS;
}

/* What was written by earlier versions does not say. */
static bool get_since(struct json_value v, uint32_t *out)
{
    struct json_value member;
    *out = 0;
    return !json_get(v, "since", &member) || json_get_u32(v, "since", out);
}

/* Nor here: floats. */
static bool get_element(struct json_value v, enum element *out)
{
    struct json_value member;
    struct slice name;
    *out = ELEMENT_F32;
    return !json_get(v, "element", &member) ||
           (json_string(member, &name) && element_parse(name, out) == SHOAL_OK);
}

bool space_parse(struct json_value v, struct space *out)
{
    struct slice name;
    struct slice distance;
    struct json_value gone;
    bool is_gone = false;
    *out = (struct space){ .dim = 0 };
    if (!json_get_string(v, "name", &name) || name.len > SPACE_NAME_MAX ||
        memchr(name.data, '\0', name.len) != NULL || !get_kind(v, &out->kind) ||
        !get_element(v, &out->element) || !get_since(v, &out->since) ||
        !json_get_u32(v, "dim", &out->dim) || out->dim == 0 || out->dim > VECTOR_DIM_MAX ||
        !json_get_string(v, "distance", &distance) ||
        distance_parse(distance, &out->distance) != SHOAL_OK || !json_get(v, "gone", &gone) ||
        !json_bool(gone, &is_gone)) {
        return false;
    }
    memcpy(out->name, name.data, name.len);
    out->first_row = is_gone ? SPACE_GONE : 0;
    return true;
}

bool schema_parse(struct json_value v, struct schema *out)
{
    struct json_value spaces;
    struct json_value item;
    uint32_t other;
    *out = (struct schema){ .spaces_len = 0 };
    if (!json_get_u32(v, "version", &out->version) || !json_get(v, "spaces", &spaces) ||
        json_kind(spaces) != JSON_ARRAY || json_len(spaces) > SPACES_MAX) {
        return false;
    }
    for (struct json_iter it = json_iter(spaces); json_next(&it, NULL, &item);) {
        struct space *space = &out->spaces[out->spaces_len];
        if (!space_parse(item, space) ||
            (!space_is_gone(space) && schema_find(out, slice_from_str(space->name), &other))) {
            return false;
        }
        out->spaces_len++;
    }
    return true;
}

/* --- vectors ---------------------------------------------------------------------------------- */

size_t schema_vector_bytes(const struct schema *s, const struct vectors *v, uint32_t number)
{
    const struct space *space = &s->spaces[number];
    return v->of[number] == NULL ? 0 : vector_bytes(space->kind, space->dim, v->len[number]);
}

/* Dense vectors in what a space of another kind than sparse holds. */
static size_t dense_len(const struct space *space, uint32_t len)
{
    return space->kind == VECTOR_DENSE ? 1 : len / space->dim;
}

static enum shoal_err check_sparse(const float *vector, uint32_t len, struct errbuf *why)
{
    const uint32_t n = len / 2;
    return sparse_check((const uint32_t *)(const void *)vector, n, vector + n, n, NULL, why);
}

enum shoal_err space_check(const struct space *space, const float *vector, uint32_t len,
                           struct errbuf *why)
{
    if (!vector_len_fits(space->kind, space->dim, len)) {
        return err_set(why, SHOAL_EVALIDATION, "the vector is empty or too long");
    }
    if (space->kind == VECTOR_SPARSE) {
        return check_sparse(vector, len, why);
    }
    const size_t n = dense_len(space, len);
    for (size_t i = 0; i < n; i++) {
        const enum shoal_err rc = vector_check(vector + i * space->dim, space->dim, why);
        if (rc != SHOAL_OK) {
            return n > 1 ? err_prefix(why, rc, "vector %zu of the multivector", i) : rc;
        }
    }
    return SHOAL_OK;
}

static bool is_normal(const float *vector, uint32_t dim)
{
    const double square = vector_square(vector, dim);
    return square == 0 || fabs(square - 1) <= NORM_SQUARE_SLACK;
}

enum shoal_err space_check_point(const struct space *space, const float *vector, uint32_t len,
                                 struct errbuf *why)
{
    enum shoal_err rc = space_check(space, vector, len, why);
    if (rc != SHOAL_OK || space->element == ELEMENT_F32) {
        return rc;
    }
    return element_check(space->element, vector, dense_len(space, len) * space->dim,
                         space->distance, why);
}

bool space_is_scaled(const struct space *space)
{
    return space->kind != VECTOR_SPARSE && element_is_scaled(space->element, space->distance);
}

bool space_is_normal(const struct space *space, const float *vector, uint32_t len)
{
    if (!space_is_scaled(space)) {
        return true;
    }
    const size_t n = dense_len(space, len);
    for (size_t i = 0; i < n; i++) {
        if (!is_normal(vector + i * space->dim, space->dim)) {
            return false;
        }
    }
    return true;
}

/* What was kept as halves is as long as halves can tell. */
bool space_wants_scaling(const struct space *space, const float *vector, uint32_t len)
{
    return space_is_scaled(space) &&
           !(space->element == ELEMENT_F16 && space_is_normal(space, vector, len));
}

void space_normalize(const struct space *space, float *vector, uint32_t len)
{
    if (space->kind == VECTOR_SPARSE || !distance_is_cosine(space->distance)) {
        return;
    }
    const size_t n = dense_len(space, len);
    for (size_t i = 0; i < n; i++) {
        vector_normalize(vector + i * space->dim, space->dim);
    }
}

bool space_score(const struct space *space, const float *query, uint32_t query_len, const void *row,
                 uint32_t row_len, float *score)
{
    const uint32_t dim = space->dim;
    switch (space->kind) {
    case VECTOR_SPARSE: {
        const struct sparse_vector a = sparse_of_words(query, query_len);
        const struct sparse_vector b = sparse_of_words(row, row_len);
        return sparse_dot(&a, &b, score);
    }
    case VECTOR_MULTI:
        *score = max_sim(space->distance, query, query_len / dim, space_packed(space, row),
                         row_len / dim);
        return true;
    case VECTOR_DENSE: break;
    }
    *score = scan_score(space->distance, query, space_packed(space, row));
    return true;
}

float space_similarity(const struct space *space, const float *query, uint32_t query_len,
                       const void *row, uint32_t row_len)
{
    float score = 0;
    if (space->kind == VECTOR_DENSE) {
        return scan_similarity(space->distance, query, space_packed(space, row));
    }
    (void)space_score(space, query, query_len, row, row_len, &score);
    switch (space->distance) {
    case DISTANCE_EUCLID: return -score * score;
    case DISTANCE_MANHATTAN: return -score;
    default: return score;
    }
}

/* --- packed ----------------------------------------------------------------------------------- */

size_t schema_packed_bytes(const struct schema *s, const struct vectors *v, uint32_t number)
{
    const size_t words = schema_vector_bytes(s, v, number) / sizeof(float);
    return words * element_size(s->spaces[number].element);
}

static enum shoal_err pack(const struct schema *s, struct vectors *v, struct arena *arena)
{
    for (uint32_t i = 0; i < s->spaces_len; i++) {
        if (v->of[i] == NULL || s->spaces[i].element == ELEMENT_F32) {
            continue;
        }
        void *to = arena_alloc(arena, schema_packed_bytes(s, v, i));
        if (to == NULL) {
            return SHOAL_ENOMEM;
        }
        element_pack(s->spaces[i].element, v->of[i], schema_vector_bytes(s, v, i) / sizeof(float),
                     to);
        v->of[i] = to;
    }
    return SHOAL_OK;
}

enum shoal_err schema_pack(const struct schema *s, const struct vectors *from, size_t len,
                           struct arena *arena, const struct vectors **out)
{
    bool any = false;
    *out = from;
    for (uint32_t i = 0; i < s->spaces_len; i++) {
        any = any || s->spaces[i].element != ELEMENT_F32;
    }
    if (!any || from == NULL) {
        return SHOAL_OK;
    }
    struct vectors *packed = arena_array(arena, len, sizeof(*packed));
    if (packed == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        packed[i] = from[i];
        const enum shoal_err rc = pack(s, &packed[i], arena);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    *out = packed;
    return SHOAL_OK;
}

void schema_unpack(const struct schema *s, const struct vectors *from, uint32_t number, float *to)
{
    element_unpack(s->spaces[number].element, from->of[number],
                   schema_vector_bytes(s, from, number) / sizeof(float), to);
}
