#include "index/ivf/ivf_assign.h"

#include "base/mem.h"
#include "index/ivf/ivf_order.h"
#include "index/kernel/kernel.h"
#include "index/sketch/sketch.h"
#include "index/team.h"

#include <inttypes.h>
#include <math.h>
#include <stdatomic.h>

#define CANCEL_ROWS 256
/* One host is among so many nearest centroids, and several are among so many. */
#define NEAREST_OF_ONE 16
#define NEAREST 24
/* With 2 or 3 a search of sentences reads a fortieth less than with 1. Several hosts gain by lying
 * farther apart. */
#define ALONG_WEIGHT_OF_ONE 2
#define ALONG_WEIGHT 6.0f

struct assigning {
    const struct ivf_assignment *a;
    unsigned workers;
    atomic_bool no_memory;
};

/* What one worker has for itself. */
struct assigner {
    float *rest; /* dim */
    void *room;  /* for the order of the lists */
};

/* The lists near one row; the first is its home. Rests are those of sketch_lists.h. */
struct near_lists {
    size_t len;
    uint32_t lists[NEAREST];
    float times[NEAREST];   /* how much of each centroid is taken from the row to leave its rest */
    float squares[NEAREST]; /* of that rest, but for what all share */
    float along[NEAREST];   /* the most that it has along a chosen rest, squared */
};

static void measure(const struct ivf_assignment *a, const float *row, struct near_lists *c)
{
    const bool euclid = a->config->distance == DISTANCE_EUCLID;
    float keys[NEAREST];
    kernel_for(euclid ? DISTANCE_EUCLID : DISTANCE_DOT, ELEMENT_F32)
        ->gather(row, a->centroids, a->config->dim, c->lists, c->len, keys);
    for (size_t i = 0; i < c->len; i++) {
        c->times[i] = euclid ? 1 : -keys[i];
        c->squares[i] = euclid ? keys[i] : -keys[i] * keys[i];
        c->along[i] = 0;
    }
}

/* With r the rest beside a chosen centroid and s that beside another one, the candidate with the
 * least |s|^2 + weight x (r . s)^2 / |r|^2 for the worst r. `last` was chosen last. */
static size_t choose_host(const struct ivf_assignment *a, const float *row, size_t last,
                          struct near_lists *c, float *rest)
{
    const size_t dim = a->config->dim;
    const float *centroid = a->centroids + c->lists[last] * dim;
    const float weight = a->hosts == 1 ? ALONG_WEIGHT_OF_ONE : ALONG_WEIGHT;
    float keys[NEAREST];
    for (size_t j = 0; j < dim; j++) {
        rest[j] = row[j] - c->times[last] * centroid[j];
    }
    const float rest_squares = sketch_dot(rest, rest, dim);
    const float rest_row = sketch_dot(rest, row, dim);
    kernel_for(DISTANCE_DOT, ELEMENT_F32)->gather(rest, a->centroids, dim, c->lists, c->len, keys);
    c->squares[last] = INFINITY;
    size_t host = 0;
    float least = INFINITY;
    for (size_t i = 0; i < c->len; i++) {
        const float product = rest_row + c->times[i] * keys[i];
        c->along[i] = fmaxf(c->along[i], rest_squares > 0 ? product * product / rest_squares : 0);
        const float loss = c->squares[i] + weight * c->along[i];
        if (loss < least) {
            least = loss;
            host = i;
        }
    }
    return host;
}

/* The home is the list that a search for the row reads first. By the centroids' floats it might be
 * the second or third. */
static void assign_row(const struct ivf_assignment *a, const struct assigner *own, size_t at)
{
    const float *row = a->vectors + (a->sample == NULL ? at : a->sample[at]) * a->config->dim;
    const size_t wanted = a->hosts == 0 ? 1 : a->hosts == 1 ? NEAREST_OF_ONE : NEAREST;
    const struct index_space space = { .query = row };
    struct list_order order;
    list_order_init(&order, a->ivf, &space, NULL, own->room);
    struct near_lists c = { .len = 0 };
    for (struct near next; c.len < wanted && list_order_next(&order, &next);) {
        c.lists[c.len++] = next.row;
    }
    a->lists[at] = c.lists[0];
    if (a->hosts > 0) {
        measure(a, row, &c);
    }
    for (size_t host = 1, chosen = 0; host <= a->hosts; host++) {
        chosen = choose_host(a, row, chosen, &c, own->rest);
        a->lists[host * a->len + at] = c.lists[chosen];
    }
}

/* A worker's share of the rows. */
static void assign_share(void *arg, unsigned worker)
{
    struct assigning *all = arg;
    const struct ivf_assignment *a = all->a;
    const struct assigner own = { .rest = mem_array(a->config->dim, sizeof(float)),
                                  .room = mem_aligned(list_order_room_len(a->ivf)) };
    size_t end = a->len * (worker + 1) / all->workers;
    if (own.rest == NULL || own.room == NULL) {
        atomic_store(&all->no_memory, true);
        end = 0;
    }
    for (size_t i = a->len * worker / all->workers; i < end; i++) {
        if (i % CANCEL_ROWS == 0 && index__canceled(a->cancel)) {
            break;
        }
        assign_row(a, &own, i);
    }
    mem_free(own.rest);
    mem_free(own.room);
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
        return err_set(why, SHOAL_ENOMEM, "out of memory for %" PRIu32 " lists", a->ivf->lists);
    }
    return index__canceled(a->cancel) ? err_set(why, SHOAL_ECANCELED, "the build was cancelled")
                                      : SHOAL_OK;
}
