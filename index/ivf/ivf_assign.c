#include "index/ivf/ivf_assign.h"

#include "base/mem.h"
#include "index/kernel/kernel.h"
#include "index/near_heap.h"
#include "index/shortlist.h"
#include "index/sketch/sketch.h"
#include "index/team.h"

#include <inttypes.h>
#include <math.h>
#include <stdatomic.h>

#define CANCEL_ROWS 256
/* The host is one of so many nearest centroids. */
#define NEAREST 16
/* With 2 or 3 a search of sentences reads a fortieth less than with 1. */
#define ALONG_WEIGHT 2

struct assigning {
    const struct ivf_assignment *a;
    unsigned workers;
    atomic_bool no_memory;
};

/* What one worker has for itself. */
struct assigner {
    float *keys;    /* lists */
    float *rest;    /* dim */
    char *prepared; /* a row, for the codes of the centroids */
};

static uint32_t nearest_of(const struct shortlist *s)
{
    struct near least = { .key = s->keys[0], .row = s->rows[0] };
    for (size_t i = 1; i < s->len; i++) {
        const struct near other = { .key = s->keys[i], .row = s->rows[i] };
        least = near_before(other, least) ? other : least;
    }
    return least.row;
}

/* With r the rest beside the home and s that beside another centroid, the one with the least
 * |s|^2 + ALONG_WEIGHT x (r . s)^2 / |r|^2. Rests are those of sketch_lists.h. */
static uint32_t find_host(const struct ivf_assignment *a, const float *row, uint32_t home,
                          const struct shortlist *nearest, float *rest)
{
    const size_t dim = a->config->dim;
    const bool euclid = a->config->distance == DISTANCE_EUCLID;
    const struct kernel *dot = kernel_for(DISTANCE_DOT, ELEMENT_F32);
    const float *centroid = a->centroids + home * dim;
    const float along = euclid ? 1 : sketch_dot(row, centroid, dim);
    float row_keys[NEAREST];
    float rest_keys[NEAREST];
    for (size_t j = 0; j < dim; j++) {
        rest[j] = row[j] - along * centroid[j];
    }
    const float rest_squares = sketch_dot(rest, rest, dim);
    const float rest_row = sketch_dot(rest, row, dim);
    (euclid ? kernel_for(DISTANCE_EUCLID, ELEMENT_F32) : dot)
        ->gather(row, a->centroids, dim, nearest->rows, nearest->len, row_keys);
    dot->gather(rest, a->centroids, dim, nearest->rows, nearest->len, rest_keys);
    uint32_t host = home;
    float least = INFINITY;
    for (size_t i = 0; i < nearest->len; i++) {
        const float times = euclid ? 1 : -row_keys[i]; /* of this centroid in the row */
        const float squares = euclid ? row_keys[i] : -times * times; /* but for what all share */
        const float product = rest_row + times * rest_keys[i];
        const float loss = squares +
                           (rest_squares > 0 ? ALONG_WEIGHT * product * product / rest_squares : 0);
        if (nearest->rows[i] != home && loss < least) {
            least = loss;
            host = nearest->rows[i];
        }
    }
    return host;
}

/* The home is found by the same comparison that a search ranks the lists by. So a vector that is
 * asked for by itself lies in the first list that is read; by the centroids' floats it may lie in
 * the second or third. */
static void assign_row(const struct ivf_assignment *a, const struct assigner *own, size_t row)
{
    const struct codes *c = a->codes;
    const float *vector = a->vectors + row * c->dim;
    _Alignas(64) char room[SHORTLIST_BYTES(NEAREST)];
    struct shortlist nearest;
    c->ops->prepare(c, vector, own->prepared);
    c->kernel->span((void *)own->prepared, c->rows, c->row_len, c->dim, 0, a->lists, own->keys);
    shortlist_init(&nearest, a->hosts == NULL ? 1 : NEAREST, room);
    shortlist_push_range(&nearest, 0, own->keys, a->lists);
    shortlist_trim(&nearest);
    a->homes[row] = nearest_of(&nearest);
    if (a->hosts != NULL) {
        a->hosts[row] = find_host(a, vector, a->homes[row], &nearest, own->rest);
    }
}

/* A worker's share of the rows. */
static void assign_share(void *arg, unsigned worker)
{
    struct assigning *all = arg;
    const struct ivf_assignment *a = all->a;
    const struct codes *c = a->codes;
    const struct assigner own = {
        .keys = mem_array(a->lists, sizeof(float)),
        .rest = mem_array(c->dim, sizeof(float)),
        .prepared = mem_aligned(code__round_up(c->ops->query_len(c->dim), CODES_PAD)),
    };
    size_t end = a->rows * (worker + 1) / all->workers;
    if (own.keys == NULL || own.rest == NULL || own.prepared == NULL) {
        atomic_store(&all->no_memory, true);
        end = 0;
    }
    for (size_t i = a->rows * worker / all->workers; i < end; i++) {
        if (i % CANCEL_ROWS == 0 && index__canceled(a->cancel)) {
            break;
        }
        assign_row(a, &own, i);
    }
    mem_free(own.keys);
    mem_free(own.rest);
    mem_free(own.prepared);
}

enum shoal_err ivf__assign(const struct ivf_assignment *a, struct errbuf *why)
{
    struct team *team = NULL;
    const enum shoal_err rc = team_new(a->config->threads, &team, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct assigning all = { .a = a, .workers = team_len(team) };
    team_run(team, assign_share, &all);
    team_free(team);
    if (atomic_load(&all.no_memory)) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for %" PRIu32 " lists", a->lists);
    }
    return index__canceled(a->cancel) ? err_set(why, SHOAL_ECANCELED, "the build was cancelled")
                                      : SHOAL_OK;
}
