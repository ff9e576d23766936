#include "shard/field/geo_cells.h"

#include "base/work.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#define LEVELS 32u
/* A place may be rounded into the neighbour of its cell: degrees, far more than an ulp. */
#define SLACK_DEG 1e-9
/* What the distance's own rounding may come to. */
#define SLACK_M 1e-3
#define SLACK_RELATIVE 1e-9
#define RADIANS (3.14159265358979323846 / 180.0)

struct rect {
    double west, east, south, north;
};

struct geo_cell {
    uint64_t code; /* of its south-west corner */
    unsigned level;
};

/* --- codes ------------------------------------------------------------------------------------ */

/* Every bit moves to twice its place. */
static uint64_t spread(uint32_t x)
{
    uint64_t v = x;
    v = (v | v << 16) & 0x0000ffff0000ffffu;
    v = (v | v << 8) & 0x00ff00ff00ff00ffu;
    v = (v | v << 4) & 0x0f0f0f0f0f0f0f0fu;
    v = (v | v << 2) & 0x3333333333333333u;
    v = (v | v << 1) & 0x5555555555555555u;
    return v;
}

static uint32_t gather(uint64_t v)
{
    v &= 0x5555555555555555u;
    v = (v | v >> 1) & 0x3333333333333333u;
    v = (v | v >> 2) & 0x0f0f0f0f0f0f0f0fu;
    v = (v | v >> 4) & 0x00ff00ff00ff00ffu;
    v = (v | v >> 8) & 0x0000ffff0000ffffu;
    v = (v | v >> 16) & 0x00000000ffffffffu;
    return (uint32_t)v;
}

static uint32_t step_of(double x, double begin, double span)
{
    const double at = floor((x - begin) / span * 4294967296.0);
    return at >= 4294967295.0 ? UINT32_MAX : (uint32_t)at; /* the east and north edge */
}

uint64_t geo_code(struct geo_point p)
{
    assert(geo_point_valid(p));
    return spread(step_of(p.lon, -180, 360)) << 1 | spread(step_of(p.lat, -90, 180));
}

static struct rect rect_of(const struct geo_cell *c)
{
    const double size = ldexp(1, -(int)c->level);
    const double x = gather(c->code >> 1) / 4294967296.0;
    const double y = gather(c->code) / 4294967296.0;
    return (struct rect){ .west = x * 360 - 180 - SLACK_DEG,
                          .east = (x + size) * 360 - 180 + SLACK_DEG,
                          .south = y * 180 - 90 - SLACK_DEG,
                          .north = (y + size) * 180 - 90 + SLACK_DEG };
}

/* --- boxes ------------------------------------------------------------------------------------ */

static enum geo_side box_side(const struct geo_box *b, const struct rect *r)
{
    const double left = b->top_left.lon;
    const double right = b->bottom_right.lon;
    const bool wraps = left > right;
    const bool behind_left = r->west > left;
    const bool before_right = r->east < right;
    const bool left_out = r->east <= left;
    const bool right_out = r->west >= right;
    if (r->south >= b->top_left.lat || r->north <= b->bottom_right.lat ||
        (wraps ? left_out && right_out : left_out || right_out)) {
        return GEO_OUTSIDE;
    }
    const bool in = wraps ? behind_left || before_right : behind_left && before_right;
    return in && r->north < b->top_left.lat && r->south > b->bottom_right.lat ? GEO_INSIDE
                                                                              : GEO_CROSSING;
}

/* --- circles ---------------------------------------------------------------------------------- */

/* Degrees of longitude between two meridians, 0..180. */
static double meridians_apart(double a, double b)
{
    const double apart = fabs(fmod(a - b, 360));
    return apart > 180 ? 360 - apart : apart;
}

static bool has_meridian(const struct rect *r, double lon)
{
    return (lon >= r->west && lon <= r->east) || (lon + 360 >= r->west && lon + 360 <= r->east) ||
           (lon - 360 >= r->west && lon - 360 <= r->east);
}

static double distance_at(const struct geo_circle *c, double apart, double lat)
{
    return geo_distance_m(c->center,
                          (struct geo_point){ .lon = c->center.lon + apart, .lat = lat });
}

/* Along a parallel the distance grows with the difference in longitude. Along a meridian its cosine
 * is A sin(lat) + B cos(lat), which has one top, at atan2(A, B), and one bottom, opposite: so the
 * nearest and the farthest place of a rectangle are at its corners or at these latitudes. */
static double nearest(const struct geo_circle *c, const struct rect *r)
{
    double apart = fmin(meridians_apart(r->west, c->center.lon),
                        meridians_apart(r->east, c->center.lon));
    apart = has_meridian(r, c->center.lon) ? 0 : apart;
    const double top = atan2(sin(c->center.lat * RADIANS),
                             cos(c->center.lat * RADIANS) * cos(apart * RADIANS)) /
                       RADIANS;
    double least = fmin(distance_at(c, apart, r->south), distance_at(c, apart, r->north));
    if (top > r->south && top < r->north) {
        least = fmin(least, distance_at(c, apart, top));
    }
    return least;
}

static double farthest(const struct geo_circle *c, const struct rect *r)
{
    double apart = fmax(meridians_apart(r->west, c->center.lon),
                        meridians_apart(r->east, c->center.lon));
    apart = has_meridian(r, c->center.lon + 180) ? 180 : apart;
    double bottom = atan2(sin(c->center.lat * RADIANS),
                          cos(c->center.lat * RADIANS) * cos(apart * RADIANS)) /
                        RADIANS +
                    180;
    bottom = bottom > 180 ? bottom - 360 : bottom;
    double most = fmax(distance_at(c, apart, r->south), distance_at(c, apart, r->north));
    if (bottom > r->south && bottom < r->north) {
        most = fmax(most, distance_at(c, apart, bottom));
    }
    return most;
}

static enum geo_side circle_side(const struct geo_circle *c, const struct rect *r)
{
    if (nearest(c, r) * (1 - SLACK_RELATIVE) - SLACK_M >= c->radius_m) {
        return GEO_OUTSIDE;
    }
    return farthest(c, r) * (1 + SLACK_RELATIVE) + SLACK_M < c->radius_m ? GEO_INSIDE
                                                                         : GEO_CROSSING;
}

/* --- polygons --------------------------------------------------------------------------------- */

/* Which side of the line from a to b a point lies on. */
static double turn(struct geo_point a, struct geo_point b, double lon, double lat)
{
    return (b.lon - a.lon) * (lat - a.lat) - (b.lat - a.lat) * (lon - a.lon);
}

/* Never false for an edge that touches the rectangle. */
static bool edge_touches(struct geo_point a, struct geo_point b, const struct rect *r)
{
    if (fmax(a.lon, b.lon) < r->west || fmin(a.lon, b.lon) > r->east ||
        fmax(a.lat, b.lat) < r->south || fmin(a.lat, b.lat) > r->north) {
        return false;
    }
    const double corners[] = { turn(a, b, r->west, r->south), turn(a, b, r->west, r->north),
                               turn(a, b, r->east, r->south), turn(a, b, r->east, r->north) };
    bool above = false;
    bool below = false;
    for (size_t i = 0; i < 4; i++) {
        above = above || corners[i] >= -SLACK_DEG * SLACK_DEG;
        below = below || corners[i] <= SLACK_DEG * SLACK_DEG;
    }
    return above && below;
}

static bool ring_touches(const struct geo_ring *ring, const struct rect *r)
{
    if (!work_spend(4 * ring->len)) {
        return false;
    }
    for (size_t i = 0; i + 1 < ring->len; i++) {
        if (edge_touches(ring->points[i], ring->points[i + 1], r)) {
            return true;
        }
    }
    return false;
}

/* Without an edge in it a rectangle is all on one side. */
static enum geo_side polygon_side(const struct geo_polygon *g, const struct rect *r)
{
    bool touched = ring_touches(&g->exterior, r);
    for (size_t i = 0; i < g->interiors_len && !touched; i++) {
        touched = ring_touches(&g->interiors[i], r);
    }
    if (touched) {
        return GEO_CROSSING;
    }
    const struct geo_point middle = { .lon = (r->west + r->east) / 2,
                                      .lat = (r->south + r->north) / 2 };
    return geo_polygon_has(g, middle) ? GEO_INSIDE : GEO_OUTSIDE;
}

/* --- covers ----------------------------------------------------------------------------------- */

static enum geo_side cell_side(const struct geo_shape *shape, const struct geo_cell *c)
{
    const struct rect r = rect_of(c);
    if (shape->circle != NULL) {
        return circle_side(shape->circle, &r);
    }
    return shape->box != NULL ? box_side(shape->box, &r) : polygon_side(shape->polygon, &r);
}

enum geo_side geo_code_side(const struct geo_shape *shape, uint64_t code)
{
    const struct geo_cell c = { .code = code, .level = LEVELS };
    return cell_side(shape, &c);
}

static struct geo_range range_of(const struct geo_cell *c, bool inside)
{
    assert(c->level <= LEVELS);
    const uint64_t rest = c->level == 0 ? UINT64_MAX : UINT64_MAX >> (2 * c->level - 1) >> 1;
    assert((c->code & rest) == 0); /* a corner of the level's grid */
    return (struct geo_range){ .low = c->code, .high = c->code | rest, .inside = inside };
}

static int compare_ranges(const void *a, const void *b)
{
    const struct geo_range *x = a;
    const struct geo_range *y = b;
    return (x->low > y->low) - (x->low < y->low);
}

/* Neighbours of one kind become one range. */
static size_t join(struct geo_range *ranges, size_t len)
{
    size_t kept = 0;
    qsort(ranges, len, sizeof(*ranges), compare_ranges);
    for (size_t i = 0; i < len; i++) {
        struct geo_range *last = kept == 0 ? NULL : &ranges[kept - 1];
        if (last != NULL && last->high + 1 == ranges[i].low && last->inside == ranges[i].inside) {
            last->high = ranges[i].high;
        } else {
            ranges[kept++] = ranges[i];
        }
    }
    return kept;
}

_Static_assert(GEO_RANGES_MAX >= 4 * GEO_CELLS_MAX + 3 * GEO_CELLS_MAX * 16,
               "crossed cells of the last step, and those inside of the steps before");

size_t geo_cover(const struct geo_shape *shape, struct geo_range ranges[GEO_RANGES_MAX])
{
    struct geo_cell crossed[4 * GEO_CELLS_MAX] = { { .code = 0 } };
    size_t crossed_len = 1;
    size_t len = 0;
    while (crossed_len > 0 && crossed_len <= GEO_CELLS_MAX && crossed[0].level < LEVELS &&
           len + 8 * GEO_CELLS_MAX <= GEO_RANGES_MAX) {
        struct geo_cell next[4 * GEO_CELLS_MAX];
        size_t next_len = 0;
        const unsigned level = crossed[0].level + 1;
        for (size_t i = 0; i < 4 * crossed_len; i++) {
            const uint64_t quarter = (uint64_t)(i % 4) << (64 - 2 * level);
            const struct geo_cell c = { .code = crossed[i / 4].code | quarter, .level = level };
            const enum geo_side side = cell_side(shape, &c);
            if (side == GEO_CROSSING) {
                next[next_len++] = c;
            } else if (side == GEO_INSIDE) {
                ranges[len++] = range_of(&c, true);
            }
        }
        assert(next_len <= 4 * GEO_CELLS_MAX && len + next_len <= GEO_RANGES_MAX);
        memcpy(crossed, next, next_len * sizeof(*next));
        crossed_len = next_len;
    }
    for (size_t i = 0; i < crossed_len; i++) {
        ranges[len++] = range_of(&crossed[i], false);
    }
    return join(ranges, len);
}
