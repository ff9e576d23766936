/* Tests of places: geo_radius, geo_bounding_box, geo_polygon. */
#include "shard/field/geo_cells.h"
#include "shard/filter/filter_parser.h"
#include "shard/filter/filter_verdict.h"

#include <assert.h>

#define POLYGON_POINTS_MIN 4

/* --- what all have ---------------------------------------------------------------------------- */

struct point_members {
    struct geo_point point;
    bool has_lon, has_lat;
};

static enum shoal_err point_member(struct filter_parser *p, struct slice key, struct json_value v,
                                   void *out)
{
    struct point_members *m = out;
    if (slice_is(key, "lon")) {
        m->has_lon = true;
        return filter__number(p, v, &m->point.lon);
    }
    if (slice_is(key, "lat")) {
        m->has_lat = true;
        return filter__number(p, v, &m->point.lat);
    }
    return filter__unknown_key(p, key);
}

static enum shoal_err parse_point(struct filter_parser *p, struct json_value v,
                                  struct geo_point *out)
{
    struct point_members m = { .has_lon = false };
    enum shoal_err rc = filter__members(p, v, point_member, &m);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!m.has_lon || !m.has_lat || !geo_point_valid(m.point)) {
        return filter__refuse(p, SHOAL_EPARSE, "lon in -180..180 and lat in -90..90 are expected");
    }
    *out = m.point;
    return SHOAL_OK;
}

static void print_point(struct json_writer *w, struct geo_point point)
{
    json_begin_object(w);
    json_key(w, "lon");
    json_put_f64(w, point.lon);
    json_key(w, "lat");
    json_put_f64(w, point.lat);
    json_end_object(w);
}

struct placing {
    const struct geo_shape *shape;
    struct rows_union *sure, *maybe;
    bool exact;
};

/* A place of a cell that the shape's edge crosses. */
static enum shoal_err place_row(void *arg, uint64_t code, uint64_t row)
{
    struct placing *p = arg;
    const enum geo_side side = geo_code_side(p->shape, code);
    if (side == GEO_OUTSIDE) {
        return SHOAL_OK;
    }
    uint64_t *words = rows_union_words(side == GEO_INSIDE ? p->sure : p->maybe,
                                       row >> ROWS_BLOCK_BITS);
    if (words == NULL) {
        return SHOAL_ENOMEM;
    }
    words[(uint16_t)row / 64] |= (uint64_t)1 << (row % 64);
    p->exact = p->exact && side == GEO_INSIDE;
    return SHOAL_OK;
}

static enum shoal_err look_up_shape(const struct test_lookup *l, const struct geo_shape *shape,
                                    struct verdict *out, struct errbuf *why)
{
    struct arena *arena = l->postings->arena;
    const uint32_t field = l->field->number;
    struct rows_union sure = { .arena = arena };
    struct rows_union maybe = { .arena = arena };
    struct placing placing = { .shape = shape, .sure = &sure, .maybe = &maybe, .exact = true };
    struct rows odd;
    if (l->field->type != FIELD_GEO) {
        return SHOAL_OK;
    }
    struct geo_range *ranges = arena_alloc(arena, GEO_RANGES_MAX * sizeof(*ranges));
    if (ranges == NULL) {
        return verdict__no_memory(why);
    }
    enum shoal_err rc = postings_trait(l->postings, field, POSTING_ODD, &odd, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const size_t len = geo_cover(shape, ranges);
    assert(len <= GEO_RANGES_MAX);
    for (size_t i = 0; i < len; i++) {
        const struct geo_range *r = &ranges[i];
        rc = r->inside
                 ? postings_range(l->postings, field, r->low, r->high, &sure, why)
                 : postings_pairs(l->postings, field, r->low, r->high, place_row, &placing, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    if (rows_union_finish(&sure, &out->sure) != SHOAL_OK ||
        rows_union_finish(&maybe, &out->maybe) != SHOAL_OK ||
        rows_or(arena, &out->maybe, &out->sure, &out->maybe) != SHOAL_OK ||
        rows_or(arena, &out->maybe, &odd, &out->maybe) != SHOAL_OK) {
        return verdict__no_memory(why);
    }
    out->exact = placing.exact && odd.len == 0;
    return SHOAL_OK;
}

static unsigned needs_places(const void *test)
{
    (void)test;
    return NEEDS_PLACES;
}

/* --- geo_radius ------------------------------------------------------------------------------- */

struct circle_members {
    struct geo_circle circle;
    bool has_center, has_radius;
};

static enum shoal_err circle_member(struct filter_parser *p, struct slice key, struct json_value v,
                                    void *out)
{
    struct circle_members *m = out;
    if (slice_is(key, "center")) {
        m->has_center = true;
        return parse_point(p, v, &m->circle.center);
    }
    if (slice_is(key, "radius")) {
        m->has_radius = true;
        return filter__number(p, v, &m->circle.radius_m);
    }
    return filter__unknown_key(p, key);
}

static enum shoal_err parse_circle(struct filter_parser *p, struct json_value v, void *test)
{
    struct circle_members m = { .has_center = false };
    enum shoal_err rc = filter__members(p, v, circle_member, &m);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!m.has_center || !m.has_radius) {
        return filter__refuse(p, SHOAL_EPARSE, "center and radius are expected");
    }
    if (m.circle.radius_m < 0) {
        return filter__refuse(p, SHOAL_EVALIDATION, "the radius must not be negative");
    }
    *(struct geo_circle *)test = m.circle;
    return SHOAL_OK;
}

static void print_circle(struct json_writer *w, const void *test)
{
    const struct geo_circle *c = test;
    json_begin_object(w);
    json_key(w, "center");
    print_point(w, c->center);
    json_key(w, "radius");
    json_put_f64(w, c->radius_m);
    json_end_object(w);
}

static bool is_in_circle(const void *test, const void *bound, struct json_value v)
{
    struct geo_point point;
    (void)bound;
    return field_place(v, &point) && geo_circle_has(test, point);
}

static enum shoal_err look_up_circle(const struct test_lookup *l, const void *test,
                                     struct verdict *out, struct errbuf *why)
{
    return look_up_shape(l, &(struct geo_shape){ .circle = test }, out, why);
}

const struct filter_test_kind filter_test_geo_radius = {
    .key = "geo_radius",
    .size = sizeof(struct geo_circle),
    .parse = parse_circle,
    .print = print_circle,
    .holds = is_in_circle,
    .look_up = look_up_circle,
    .needs = needs_places,
};

/* --- geo_bounding_box ------------------------------------------------------------------------- */

struct box_members {
    struct geo_box box;
    bool has_top_left, has_bottom_right;
};

static enum shoal_err box_member(struct filter_parser *p, struct slice key, struct json_value v,
                                 void *out)
{
    struct box_members *m = out;
    if (slice_is(key, "top_left")) {
        m->has_top_left = true;
        return parse_point(p, v, &m->box.top_left);
    }
    if (slice_is(key, "bottom_right")) {
        m->has_bottom_right = true;
        return parse_point(p, v, &m->box.bottom_right);
    }
    return filter__unknown_key(p, key);
}

static enum shoal_err parse_box(struct filter_parser *p, struct json_value v, void *test)
{
    struct box_members m = { .has_top_left = false };
    enum shoal_err rc = filter__members(p, v, box_member, &m);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!m.has_top_left || !m.has_bottom_right) {
        return filter__refuse(p, SHOAL_EPARSE, "top_left and bottom_right are expected");
    }
    *(struct geo_box *)test = m.box;
    return SHOAL_OK;
}

static void print_box(struct json_writer *w, const void *test)
{
    const struct geo_box *b = test;
    json_begin_object(w);
    json_key(w, "top_left");
    print_point(w, b->top_left);
    json_key(w, "bottom_right");
    print_point(w, b->bottom_right);
    json_end_object(w);
}

static bool is_in_box(const void *test, const void *bound, struct json_value v)
{
    struct geo_point point;
    (void)bound;
    return field_place(v, &point) && geo_box_has(test, point);
}

static enum shoal_err look_up_box(const struct test_lookup *l, const void *test,
                                  struct verdict *out, struct errbuf *why)
{
    return look_up_shape(l, &(struct geo_shape){ .box = test }, out, why);
}

const struct filter_test_kind filter_test_geo_bounding_box = {
    .key = "geo_bounding_box",
    .size = sizeof(struct geo_box),
    .parse = parse_box,
    .print = print_box,
    .holds = is_in_box,
    .look_up = look_up_box,
    .needs = needs_places,
};

/* --- geo_polygon ------------------------------------------------------------------------------ */

static enum shoal_err ring_element(struct filter_parser *p, size_t i, struct json_value v,
                                   void *out)
{
    struct geo_point *points = out;
    return parse_point(p, v, &points[i]);
}

static enum shoal_err ring_points(struct filter_parser *p, struct json_value v,
                                  struct geo_ring *out)
{
    size_t len = json_kind(v) == JSON_ARRAY ? json_len(v) : 0;
    enum shoal_err rc = SHOAL_OK;
    struct geo_point *points = filter__take(p, len, sizeof(*points), &rc);
    if (points == NULL) {
        return rc;
    }
    rc = filter__elements(p, v, ring_element, points);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (len < POLYGON_POINTS_MIN || points[0].lon != points[len - 1].lon ||
        points[0].lat != points[len - 1].lat) {
        return filter__refuse(p, SHOAL_EVALIDATION,
                              "a line of at least %d points is expected, the last the same as the "
                              "first",
                              POLYGON_POINTS_MIN);
    }
    *out = (struct geo_ring){ .points = points, .len = len };
    return SHOAL_OK;
}

static enum shoal_err ring_member(struct filter_parser *p, struct slice key, struct json_value v,
                                  void *out)
{
    return slice_is(key, "points") ? ring_points(p, v, out) : filter__unknown_key(p, key);
}

static enum shoal_err parse_ring(struct filter_parser *p, struct json_value v, struct geo_ring *out)
{
    enum shoal_err rc = filter__members(p, v, ring_member, out);
    return rc == SHOAL_OK && out->len == 0 ? filter__refuse(p, SHOAL_EPARSE, "points are expected")
                                           : rc;
}

static enum shoal_err interior_element(struct filter_parser *p, size_t i, struct json_value v,
                                       void *out)
{
    struct geo_ring *rings = out;
    return parse_ring(p, v, &rings[i]);
}

static enum shoal_err parse_interiors(struct filter_parser *p, struct json_value v,
                                      struct geo_polygon *out)
{
    if (json_kind(v) == JSON_NULL) {
        return SHOAL_OK;
    }
    size_t len = json_kind(v) == JSON_ARRAY ? json_len(v) : 0;
    enum shoal_err rc = SHOAL_OK;
    struct geo_ring *rings = filter__take(p, len, sizeof(*rings), &rc);
    if (rings == NULL) {
        return rc;
    }
    out->interiors = rings;
    out->interiors_len = len;
    return filter__elements(p, v, interior_element, rings);
}

static enum shoal_err polygon_member(struct filter_parser *p, struct slice key, struct json_value v,
                                     void *out)
{
    struct geo_polygon *g = out;
    if (slice_is(key, "exterior")) {
        return parse_ring(p, v, &g->exterior);
    }
    return slice_is(key, "interiors") ? parse_interiors(p, v, g) : filter__unknown_key(p, key);
}

static enum shoal_err parse_polygon(struct filter_parser *p, struct json_value v, void *test)
{
    const struct geo_polygon *g = test;
    enum shoal_err rc = filter__members(p, v, polygon_member, test);
    return rc == SHOAL_OK && g->exterior.len == 0
               ? filter__refuse(p, SHOAL_EPARSE, "exterior is expected")
               : rc;
}

static void print_ring(struct json_writer *w, const struct geo_ring *ring)
{
    json_begin_object(w);
    json_key(w, "points");
    json_begin_array(w);
    for (size_t i = 0; i < ring->len; i++) {
        print_point(w, ring->points[i]);
    }
    json_end_array(w);
    json_end_object(w);
}

static void print_polygon(struct json_writer *w, const void *test)
{
    const struct geo_polygon *g = test;
    json_begin_object(w);
    json_key(w, "exterior");
    print_ring(w, &g->exterior);
    json_key(w, "interiors");
    json_begin_array(w);
    for (size_t i = 0; i < g->interiors_len; i++) {
        print_ring(w, &g->interiors[i]);
    }
    json_end_array(w);
    json_end_object(w);
}

static bool is_in_polygon(const void *test, const void *bound, struct json_value v)
{
    struct geo_point point;
    (void)bound;
    return field_place(v, &point) && geo_polygon_has(test, point);
}

static enum shoal_err look_up_polygon(const struct test_lookup *l, const void *test,
                                      struct verdict *out, struct errbuf *why)
{
    return look_up_shape(l, &(struct geo_shape){ .polygon = test }, out, why);
}

static size_t polygon_weight(const void *test)
{
    const struct geo_polygon *g = test;
    size_t corners = g->exterior.len;
    for (size_t i = 0; i < g->interiors_len; i++) {
        corners += g->interiors[i].len;
    }
    return corners / 8;
}

const struct filter_test_kind filter_test_geo_polygon = {
    .key = "geo_polygon",
    .size = sizeof(struct geo_polygon),
    .parse = parse_polygon,
    .print = print_polygon,
    .holds = is_in_polygon,
    .look_up = look_up_polygon,
    .weight = polygon_weight,
    .needs = needs_places,
};
