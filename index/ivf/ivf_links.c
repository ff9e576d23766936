#include "index/ivf/ivf_links.h"

#include "base/mem.h"
#include "index/kernel/row_prefetch.h"
#include "index/near_list.h"
#include "index/quantize/rabitq.h"
#include "index/team.h"
#include "index/visited.h"

/* So many nearest rows are kept for each row. */
#define NEIGHBOURS 32U
/* So many of them become links at most, which leaves room for links back. */
#define FORWARD_MAX 24U
/* A row is compared with the links of so many of its own links. */
#define DESCENT_LINKS 12U
/* A neighbour is left out if its squared distance from a link is so many times less than from the
 * row. */
#define PRUNE_FACTOR 1.1F
/* A longer list is compared in parts, so that the time grows only with the rows. */
#define PART_ROWS 512U

struct linking {
    const struct ivf *ivf;
    const struct codes *codes;
    const atomic_bool *cancel;
    struct team *team;
    float *squares; /* What the keys of each row lack, as rabitq4_query_of_row says. */
    /* Each row has NEIGHBOURS, the nearest first. Unused ones have an infinite key. */
    struct near *neighbours;
    uint32_t *links;
    uint8_t *links_len;
    char *rooms; /* Each worker has room_len bytes: a query, and then a set of rows. */
    size_t query_len;
    size_t room_len;
    void (*visit)(const struct linking *l, uint32_t row, char *room);
};

static struct near *neighbours_of(const struct linking *l, uint32_t row)
{
    return l->neighbours + (size_t)row * NEIGHBOURS;
}

static uint32_t *links_of(const struct linking *l, uint32_t row)
{
    return l->links + (size_t)row * IVF_LINKS;
}

/* A worker changes only what belongs to its own rows. */
static struct ivf_list rows_of_worker(const struct linking *l, unsigned worker)
{
    const size_t workers = team_len(l->team);
    return (struct ivf_list){ .begin = (uint32_t)(l->ivf->rows * worker / workers),
                              .end = (uint32_t)(l->ivf->rows * (worker + 1) / workers) };
}

static void visit_share(void *arg, unsigned worker)
{
    const struct linking *l = arg;
    const struct ivf_list own = rows_of_worker(l, worker);
    for (uint32_t row = own.begin; row < own.end && !index__canceled(l->cancel); row++) {
        l->visit(l, row, l->rooms + worker * l->room_len);
    }
}

static void visit_rows(struct linking *l, void (*visit)(const struct linking *, uint32_t, char *))
{
    l->visit = visit;
    team_run(l->team, visit_share, l);
}

/* --- neighbours ------------------------------------------------------------------------------- */

static void begin_row(const struct linking *l, uint32_t row, char *room)
{
    const bool euclid = l->codes->distance == DISTANCE_EUCLID;
    l->squares[row] = euclid ? 0 : rabitq4_query_of_row(l->codes, row, room)->base;
    for (size_t i = 0; i < NEIGHBOURS; i++) {
        neighbours_of(l, row)[i] = (struct near){ .key = INFINITY, .row = row };
    }
}

/* Fills `keys` with the squared distances of the others from the row. */
static void measure(const struct linking *l, uint32_t row, const uint32_t *others, size_t len,
                    float *keys, char *room)
{
    const struct codes *c = l->codes;
    c->kernel->gather(rabitq4_query_of_row(c, row, room), c->rows, c->row_len, c->dim, others, len,
                      keys);
    for (size_t i = 0; i < len; i++) {
        keys[i] += l->squares[others[i]];
    }
}

/* Two rows always have the same key. So a key that is known belongs to a neighbour that was met
 * before, or to a copy of it, which is no better a link. */
static void compare(const struct linking *l, uint32_t row, const uint32_t *others, size_t len,
                    char *room)
{
    struct near_list nearest = { .items = neighbours_of(l, row),
                                 .len = NEIGHBOURS,
                                 .max = NEIGHBOURS };
    float keys[PART_ROWS];
    run_prefetch((const char *)nearest.items, NEIGHBOURS * sizeof(*nearest.items));
    measure(l, row, others, len, keys, room);
    for (size_t i = 0; i < len; i++) {
        if (!near_list_wants(&nearest, keys[i]) || others[i] == row) {
            continue;
        }
        const size_t at = near_list_place(&nearest, keys[i]);
        if (at == 0 || nearest.items[at - 1].key != keys[i]) {
            near_list_insert(&nearest, keys[i], others[i]);
        }
    }
}

static void compare_within_lists(void *arg, unsigned worker)
{
    const struct linking *l = arg;
    const struct ivf_list own = rows_of_worker(l, worker);
    for (uint32_t list = 0; list < l->ivf->lists; list++) {
        const struct ivf_places places = ivf_places_of(l->ivf, list);
        const uint32_t parts = places.len / PART_ROWS + 1;
        for (uint32_t part = 0; part < parts && !index__canceled(l->cancel); part++) {
            uint32_t rows[PART_ROWS];
            size_t len = 0;
            for (size_t at = part; at < places.len; at += parts) {
                rows[len++] = ivf_row_at(&places, (uint32_t)at);
            }
            for (size_t i = 0; i < len; i++) {
                if (rows[i] >= own.begin && rows[i] < own.end) {
                    compare(l, rows[i], rows, len, l->rooms + worker * l->room_len);
                }
            }
        }
    }
}

static void descend(const struct linking *l, uint32_t row, char *room)
{
    _Static_assert((DESCENT_LINKS + 1) * IVF_LINKS <= PART_ROWS, "one comparison takes them all");
    struct visited_rows met = visited_empty(room + l->query_len, l->ivf->rows);
    uint32_t others[PART_ROWS];
    size_t len = 0;
    for (size_t i = 0; i < DESCENT_LINKS; i++) {
        run_prefetch((const char *)links_of(l, links_of(l, row)[i]), IVF_LINKS * sizeof(uint32_t));
    }
    for (size_t i = 0; i < NEIGHBOURS; i++) {
        (void)visited_add(&met, neighbours_of(l, row)[i].row);
    }
    for (size_t i = 0; i <= DESCENT_LINKS; i++) {
        const uint32_t *links = links_of(l, i == 0 ? row : links_of(l, row)[i - 1]);
        for (size_t j = 0; j < IVF_LINKS; j++) {
            others[len] = links[j];
            len += visited_add(&met, links[j]);
        }
    }
    compare(l, row, others, len, room);
}

static void prune(const struct linking *l, uint32_t row, char *room)
{
    struct near *nearest = neighbours_of(l, row);
    size_t len = NEIGHBOURS;
    for (size_t kept = 1; kept < len && kept < FORWARD_MAX; kept++) {
        uint32_t others[NEIGHBOURS];
        float keys[NEIGHBOURS];
        const size_t later = len - kept;
        for (size_t i = 0; i < later; i++) {
            others[i] = nearest[kept + i].row;
        }
        measure(l, nearest[kept - 1].row, others, later, keys, room);
        len = kept;
        for (size_t i = 0; i < later; i++) {
            nearest[len] = nearest[kept + i];
            len += PRUNE_FACTOR * keys[i] > nearest[len].key;
        }
    }
    for (; len < NEIGHBOURS; len++) {
        nearest[len] = (struct near){ .key = INFINITY, .row = row };
    }
}

/* --- links ------------------------------------------------------------------------------------ */

static void add_link(const struct linking *l, uint32_t from, uint32_t to)
{
    if (l->links_len[from] == IVF_LINKS) {
        return;
    }
    uint32_t *links = links_of(l, from);
    uint32_t known = 0;
    for (size_t i = 0; i < IVF_LINKS; i++) {
        known += links[i] == to;
    }
    if (known == 0) {
        links[l->links_len[from]++] = to;
    }
}

/* All rows get their nearest neighbour before any gets its second, so links lead to outliers too.
 */
static void link_neighbours(const struct linking *l)
{
    for (uint32_t row = 0; row < l->ivf->rows; row++) {
        l->links_len[row] = 0;
        for (size_t i = 0; i < IVF_LINKS; i++) {
            links_of(l, row)[i] = row;
        }
    }
    for (size_t rank = 0; rank < FORWARD_MAX && !index__canceled(l->cancel); rank++) {
        for (uint32_t row = 0; row < l->ivf->rows; row++) {
            const uint32_t other = neighbours_of(l, row)[rank].row;
            add_link(l, row, other);
            add_link(l, other, row);
        }
    }
}

enum shoal_err ivf__find_links(const struct ivf *ivf, const struct codes *codes, unsigned threads,
                               const atomic_bool *cancel, uint32_t *links, struct errbuf *why)
{
    struct linking l = { .ivf = ivf, .codes = codes, .cancel = cancel, .links = links };
    enum shoal_err rc = team_new(threads, &l.team, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    l.query_len = code__round_up(codes->ops->query_len(codes->dim), CACHE_LINE);
    l.room_len = l.query_len + code__round_up(visited_len(ivf->rows), CACHE_LINE);
    l.rooms = mem_aligned(team_len(l.team) * l.room_len);
    l.squares = mem_array(ivf->rows, sizeof(*l.squares));
    l.neighbours = mem_array(ivf->rows, NEIGHBOURS * sizeof(*l.neighbours));
    l.links_len = mem_array(ivf->rows, sizeof(*l.links_len));
    if (l.rooms == NULL || l.squares == NULL || l.neighbours == NULL || l.links_len == NULL) {
        rc = err_set(why, SHOAL_ENOMEM, "out of memory for the links of %zu rows", ivf->rows);
        goto done;
    }
    /* Once the build is cancelled, no step reads what an earlier one has left undone. */
    visit_rows(&l, begin_row);
    team_run(l.team, compare_within_lists, &l);
    link_neighbours(&l);
    visit_rows(&l, descend);
    visit_rows(&l, prune);
    link_neighbours(&l);
    if (index__canceled(cancel)) {
        rc = err_set(why, SHOAL_ECANCELED, "the build was cancelled");
    }
done:
    mem_free(l.rooms);
    mem_free(l.squares);
    mem_free(l.neighbours);
    mem_free(l.links_len);
    team_free(l.team);
    return rc;
}
