/* Searching lists, from the nearest centroid on.
 *
 * Without a filter a search reads nprobe lists. With a filter it goes on until it has read as many
 * allowed rows as these hold on average: the rows that answer a filtered query lie farther out, by
 * the same factor by which the filter thins the lists, so recall does not fall with the share that
 * is allowed. Lists with guests read fewer (FEWER_ROWS_POWER), and leave small shares to a scan.
 * A search may meet them so rarely that it would take longer than that scan. Its allowed rows then
 * lie far from the query, where the order of the lists says little, and it sweeps (ivf_sweep.h).
 *
 * A filter may also exclude just the nearest rows. The hits then lie behind all these, so each row
 * that the first lists lack of the filter's share counts as one more hit that is wanted. Such
 * a search also goes on for as long as twice the rows still bring new hits. So does one whose
 * caller does not trust nprobe. Only sketches count these hits; other lists then read ROWS_PER_HIT.
 *
 * A patient search (patience.h) counts its work in allowed rows, and follows no links.
 *
 * Queries differ in what they need. One whose k-th hit or first centroid is much nearer than the
 * next centroid will find little more, and one in empty space much. So by cosine lists with guests
 * are read by rows alone, which weigh by these two ratios, to the powers of 3 and 4 that fit words
 * and sentences alike. It saves a fifth of them or more at the same recall.
 *
 * The effort is what finds the k best of this index. A caller that has k hits from others wants
 * only those that are better, which are fewer and lie nearer. So the effort grows with the root of
 * their share of k: several indexes then find about as much as one of all their rows.
 *
 * Where rows have links, a search reads fewer lists by their gain, and then walks from its best
 * rows (ivf_walk.h). So an effort finds about as much with links as without, and one curve of
 * recall serves the searches that cannot follow them, too. */
#include "index/filter.h"
#include "index/ivf/ivf_order.h"
#include "index/ivf/ivf_sift.h"
#include "index/ivf/ivf_sweep.h"
#include "index/ivf/ivf_walk.h"
#include "index/patience.h"
#include "index/progress.h"

#include <math.h>

/* One list in so many is probed: recall@10 of .96 or more on GloVe (340k x 100). */
#define NPROBE_SHARE 24
/* Short lists hardly differ with the rows, and so many of them find as much. */
#define NPROBE_SHORT 16
/* Rows compared for each hit asked for, at least. */
#define ROWS_PER_HIT 16
/* By chance a filter's share of some rows is off by less than so many standard deviations. */
#define DEVIATIONS_BY_CHANCE 4
/* Among a share of the rows that share to this power is read: as an index of them alone would. */
#define FEWER_ROWS_POWER 0.4
/* A scan compares an allowed row in the time in which so many rows of lists are passed. */
#define PASSED_PER_SCANNED 1.5
/* The rate of allowed rows is believed after one in so many of the rows that may be passed. */
#define RATE_KNOWN_SHARE 16
/* The later half of the rows has brought few hits if they are one in so many at most. */
#define HITS_PER_GAIN 8
/* A row weighs 1 where the next centroid is so much farther than the k-th hit and than the first
 * centroid, in squares; and at most so many times more or less. */
#define EVEN_TO_HIT 1.5f
#define EVEN_TO_FIRST 1.5f
#define WEIGHT_MAX 4.0f
#define NEAR_ZERO 1e-6f
/* A list of copies of the query has it for its centroid, which says nothing of the hits behind
 * them. So the first centroid counts as no nearer than this share of the k-th hit. */
#define FIRST_TO_HIT_MIN 0.5f
/* Links are followed for up to so many hits, and if a filter allows this share of the rows. */
#define LINKED_K_MAX 32u
#define LINKED_SHARE_MIN 0.5
/* A walk keeps the hits, or so many rows at least, and one more for so many places that were read.
 */
#define WIDTH_MIN 8
#define PLACES_PER_WIDTH 1000.0
/* The links lead to most of the rows that sketches wrongly leave out, so these may be strict. They
 * allow for so many errors, times the root of the lists. */
#define ERRORS_AWAY_LINKED 0.2
/* Sketches of a patient search allow for the errors whose chance is about the share that it may
 * miss. That quantile of the normal distribution is about so much less than sqrt(-2 ln share). */
#define ERRORS_BELOW_ROOT 0.5f

#define KEYS_BLOCK 256

/* One search. */
struct probing {
    const struct ivf *ivf;
    const struct index_space *space;
    const struct index_query *q;
    struct shortlist *best;
    struct ivf_work *work;
    struct list_order order;
    void *room; /* for the order, and then for the walk */
    struct visited_rows met;
    /* It has read enough with so many lists and rows: */
    size_t lists;
    size_t rows;
    double gain;         /* The links spare it all but one in so many of these rows. */
    double linked_lists; /* how many lists that leaves; 0: it follows no links */
    double passed;       /* the rows and guests of the lists that were read, allowed or not */
    double passed_max;   /* It gives up after so many. */
    double lacking;      /* the most allowed rows that the lists read so far have lacked */
    /* Its rows and gains when it last doubled its rows, and whether that brought few. */
    size_t doubled_rows, doubled_gains;
    struct index_patience patience;
    bool is_settled;
    bool ignores_links;
    bool weighs;
    float first_key; /* of the nearest centroid */
};

/* After a list; `read` of the rows that were passed are allowed. */
static void note_lacking(struct probing *p, size_t read)
{
    if (p->q->filter != NULL) {
        const double share = (double)p->q->filter->allowed_len / (double)p->ivf->rows;
        const double by_chance = DEVIATIONS_BY_CHANCE * sqrt(p->passed * share * (1 - share));
        p->lacking = fmax(p->lacking, p->passed * share - (double)read - by_chance);
    }
}

/* Whether a search without sketches goes on after so many lists and allowed rows. */
static bool reads_on(struct probing *p, size_t lists, size_t read)
{
    note_lacking(p, read);
    if (index_patience_is_due(&p->patience, (double)read)) {
        index_patience_look(&p->patience, p->best, (double)read);
    }
    return lists < p->lists || read < p->rows || (double)read < p->lacking * ROWS_PER_HIT ||
           (double)read < p->patience.until;
}

/* --- every row -------------------------------------------------------------------------------- */

/* Feeds the allowed rows of a list and returns how many there were. */
static size_t scan_list(const struct probing *p, struct ivf_list list)
{
    if (p->q->filter == NULL) {
        space_scan_range(p->space, list.begin, list.end, p->best);
        return list.end - list.begin;
    }
    struct filter_cursor cursor;
    filter_cursor_init_range(&cursor, p->q->filter, p->space->rows->rows, list.begin, list.end);
    uint32_t ids[KEYS_BLOCK];
    size_t total = 0;
    for (size_t n = 0; (n = filter_cursor_next(&cursor, ids, KEYS_BLOCK)) > 0;) {
        space_scan_listed(p->space, ids, n, p->best);
        total += n;
    }
    return total;
}

/* The same for a list with its guests, but for the rows that were met in another. */
static size_t scan_places(struct probing *p, uint32_t number)
{
    const size_t rows = p->ivf->rows;
    const struct ivf_list own = ivf_list_of(p->ivf->begins, rows, number);
    const uint32_t own_len = own.end - own.begin;
    const struct ivf_places places =
        p->ivf->guests != NULL
            ? ivf_places_of(p->ivf, number)
            : (struct ivf_places){ .first = own.begin, .own_len = own_len, .len = own_len };
    uint32_t ids[KEYS_BLOCK];
    size_t allowed = 0;
    p->passed += places.len;
    for (uint32_t at = 0; at < places.len;) {
        size_t len = 0;
        for (; at < places.len && len < KEYS_BLOCK; at++) {
            const uint32_t row = ivf_row_at(&places, at);
            if (row < rows && (p->q->filter == NULL || filter_allows(p->q->filter, rows, row))) {
                ids[len] = row;
                len += visited_add(&p->met, row);
                allowed++;
            }
        }
        space_scan_listed(p->space, ids, len, p->best);
    }
    return allowed;
}

static void probe_unmet(struct probing *p)
{
    list_order_init(&p->order, p->ivf, p->space, NULL, p->room);
    struct near next;
    size_t read = 0;
    for (size_t at = 0; reads_on(p, at, read) || p->best->len < p->q->k; at++) {
        if (!list_order_next(&p->order, &next)) {
            break;
        }
        read += scan_places(p, next.row);
    }
}

static void probe(struct probing *p)
{
    list_order_init(&p->order, p->ivf, p->space, NULL, p->room);
    const uint32_t *begins = p->ivf->begins;
    const size_t rows = p->space->rows->rows;
    struct near next;
    bool has_next = list_order_next(&p->order, &next);
    for (size_t at = 0, read = 0; has_next && reads_on(p, at, read); at++) {
        const struct ivf_list list = ivf_list_of(begins, rows, next.row);
        has_next = list_order_next(&p->order, &next);
        if (has_next) {
            const struct ivf_list after = ivf_list_of(begins, rows, next.row);
            space_prefetch(p->space, after.begin, after.end);
        }
        p->passed += list.end - list.begin;
        read += scan_list(p, list);
    }
}

/* --- by sketches ------------------------------------------------------------------------------ */

/* Unlike fmaxf it is no call. */
static float at_least(float number, float least)
{
    return number > least ? number : least;
}

/* Of the rows that were read, before the list whose centroid has this key. */
static float weight_before(const struct probing *p, float key, float bound)
{
    if (!p->weighs || bound == INFINITY) {
        return 1;
    }
    const float to_hit = (1 + key) / (at_least(1 + bound, NEAR_ZERO) * EVEN_TO_HIT);
    const float first = at_least(1 + p->first_key, FIRST_TO_HIT_MIN * (1 + bound));
    const float to_first = (1 + key) / (at_least(first, NEAR_ZERO) * EVEN_TO_FIRST);
    const float both = to_hit * to_first;
    return code__clamp(both * both * both * to_first, 1 / WEIGHT_MAX, WEIGHT_MAX);
}

/* Returns the share of the effort that is needed, by the hits that were found so far. */
static float effort_share(const struct probing *p, const struct ivf_sift *sift)
{
    return p->q->has_worst ? sqrtf((float)(sift->nearest_len + 1) / (float)(p->q->k + 1)) : 1;
}

/* The rows behind excluded ones lie all around these, so their links spare nothing. */
static float rows_wanted(const struct probing *p, const struct ivf_sift *sift)
{
    const double times = p->lacking > 0 ? sqrt(1 + p->lacking / (double)p->q->k) : 1 / p->gain;
    return (float)p->rows * (float)times * effort_share(p, sift);
}

/* Whether the list at this rank is wanted after so many rows. */
static bool wants(const struct probing *p, const struct ivf_sift *sift, size_t at,
                  const struct near *list, size_t read)
{
    const bool must_settle = p->lacking > 0 || p->q->late_hits_max > 0;
    return at < p->lists || (double)read < p->lacking * ROWS_PER_HIT ||
           (double)read < p->patience.until || (must_settle && !p->is_settled) ||
           (sift->passed_len < p->q->k && !p->q->has_worst) ||
           (float)read * weight_before(p, list->key, sift->bound) < rows_wanted(p, sift);
}

static void note_gains(struct probing *p, const struct ivf_sift *sift, size_t read)
{
    if (read >= 2 * p->doubled_rows && 2 * read >= p->rows) {
        const size_t few = p->q->late_hits_max > 0
                               ? (size_t)(p->q->late_hits_max * (float)sift->nearest_len)
                               : p->q->k / HITS_PER_GAIN;
        p->is_settled = sift->gains - p->doubled_gains <= few;
        p->doubled_rows = read;
        p->doubled_gains = sift->gains;
    }
}

/* Whether it has passed too many rows, or will at the rate at which it has met allowed ones. */
static bool takes_too_long(const struct probing *p, double passed, size_t read)
{
    const bool knows_rate = p->lacking > 0 && passed * RATE_KNOWN_SHARE > p->passed_max;
    const double wanted = fmax((double)p->rows, p->lacking * ROWS_PER_HIT);
    return passed > p->passed_max || (knows_rate && passed * wanted > p->passed_max * (double)read);
}

/* Returns false if it gave up, because a sweep over the allowed rows is better. */
static bool sift_lists(struct probing *p, struct ivf_sift *sift)
{
    struct near next;
    bool has_next = list_order_next(&p->order, &next);
    if (!has_next) { /* Damaged groups may name no list. */
        return true;
    }
    if (p->q->missed_max > 0) {
        sift->query.errors_away = fmaxf(sift->query.errors_away,
                                        sqrtf(-2 * logf(p->q->missed_max)) - ERRORS_BELOW_ROOT);
    }
    const float errors_away = sift->query.errors_away;
    if (p->linked_lists > 0) {
        sift->needs_seeds = true;
        sift->query.errors_away = fminf(errors_away,
                                        (float)(ERRORS_AWAY_LINKED * sqrt(p->linked_lists)));
    }
    p->first_key = next.key;
    ivf_sift_begin(sift, &next);
    for (size_t at = 0, read = 0; has_next && wants(p, sift, at, &next, read); at++) {
        const struct near list = next;
        if (takes_too_long(p, p->passed, read)) {
            return false;
        }
        p->passed += ivf_places_of(p->ivf, list.row).len;
        has_next = list_order_next(&p->order, &next);
        const bool goes_on = has_next &&
                             wants(p, sift, at + 1, &next, read + ivf_sift_len(sift, &list));
        read += ivf_sift_list(sift, &list, goes_on ? &next : NULL);
        if (index_patience_is_due(&p->patience, (double)read)) {
            ivf_sift_flush(sift);
            index_patience_look(&p->patience, p->best, (double)read);
        }
        note_gains(p, sift, read);
        note_lacking(p, read);
        sift->query.errors_away = p->lacking > 0 ? errors_away : sift->query.errors_away;
    }
    return true;
}

static void follow_links(struct probing *p, float share)
{
    const double hits = fmax((double)p->q->k, WIDTH_MIN) * (double)share;
    const struct ivf_walk walk = { .ivf = p->ivf,
                                   .space = p->space,
                                   .q = p->q,
                                   .met = &p->met,
                                   .best = p->best,
                                   .width = (size_t)ceil(hits + p->passed / PLACES_PER_WIDTH) };
    p->work->linked += ivf_walk(&walk, p->room);
}

static enum shoal_err probe_by_sketches(struct probing *p, struct errbuf *why)
{
    struct ivf_sift sift;
    enum shoal_err rc = ivf_sift_init(&sift, p->ivf, p->space, p->q, p->met, p->best, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    list_order_init(&p->order, p->ivf, p->space, &sift.query, p->room);
    if (p->linked_lists > 0) {
        list_order_expect_links(&p->order);
    }
    const bool is_done = sift_lists(p, &sift);
    if (!is_done) {
        rc = ivf_sweep(&sift, why);
        p->work->swept++;
    }
    ivf_sift_finish(&sift);
    p->work->places += (size_t)p->passed;
    p->work->passed += sift.passed_len;
    if (is_done && p->linked_lists > 0) {
        follow_links(p, effort_share(p, &sift));
    }
    return rc;
}

/* --- the search ------------------------------------------------------------------------------- */

static size_t nprobe_default(const struct ivf *ivf, size_t k, double average)
{
    size_t share = ivf->lists / NPROBE_SHARE + 1;
    if (ivf->has_short_lists) {
        const size_t enough = NPROBE_SHORT * IVF_HOSTS_MAX / ivf->hosts;
        share = share < enough ? share : enough;
    }
    size_t for_k = (size_t)ceil((double)(k * ROWS_PER_HIT) / average);
    return share > for_k ? share : for_k;
}

/* A link is of use if the filter allows both its ends. */
static void plan_links(struct probing *p, size_t nprobe, double allowed_share)
{
    if (p->ivf->links != NULL && p->q->k <= LINKED_K_MAX && allowed_share >= LINKED_SHARE_MIN &&
        !p->space->codes_on_disk) {
        p->gain = 1 + ((double)p->ivf->gain - 1) * allowed_share * allowed_share;
        p->linked_lists = (double)nprobe / p->gain;
    }
}

/* Sets the effort; false when comparing all allowed rows takes no longer. */
static bool plan(struct probing *p, bool sifts)
{
    const struct ivf *ivf = p->ivf;
    const struct index_query *q = p->q;
    const double rows = (double)p->space->rows->rows;
    const double allowed = q->filter == NULL ? rows : (double)q->filter->allowed_len;
    const double average = rows / (double)ivf->lists;
    const bool has_guests = ivf->guests != NULL;
    size_t nprobe = q->nprobe == 0 ? nprobe_default(ivf, q->k, average) : q->nprobe;
    if (q->late_hits_max > 0 && !sifts) {
        nprobe = (size_t)fmax((double)nprobe, ceil((double)(q->k * ROWS_PER_HIT) / average));
    }
    /* Short lists owe much to the weights, which only sketches have: without, more must be read. */
    nprobe *= has_guests && !sifts ? ivf->hosts : 1;
    nprobe = nprobe < ivf->lists ? nprobe : ivf->lists;
    if (sifts && !p->ignores_links) {
        plan_links(p, nprobe, allowed / rows);
    }
    p->weighs = sifts && has_guests && distance_is_cosine(p->space->rows->distance);
    double enough = (double)nprobe * average;
    const bool by_rows = q->filter != NULL || p->weighs;
    /* Guests count as rows. Where rows weigh and lists are long, nprobe stands for half the lists,
     * as the curves of recall in segments have it. */
    if (has_guests && by_rows && (ivf->has_short_lists || !p->weighs)) {
        enough *= 1 + ivf->hosts;
    }
    if (has_guests && q->filter != NULL) {
        enough *= pow(allowed / rows, FEWER_ROWS_POWER);
    }
    enough = fmax(ceil(enough), (double)q->k);
    const double passed = enough * rows / allowed; /* allowed or not */
    p->passed_max = q->filter == NULL ? INFINITY : fmax(PASSED_PER_SCANNED * allowed, 2 * passed);
    p->lists = by_rows ? 1 : (size_t)ceil((double)nprobe / p->gain);
    p->rows = by_rows ? (size_t)enough : q->k;
    return nprobe < ivf->lists && enough < allowed &&
           (!has_guests || passed < PASSED_PER_SCANNED * allowed);
}

static size_t order_len(const struct ivf *ivf)
{
    const size_t order = list_order_room_len(ivf);
    const size_t walk = ivf_walk_room_len(ivf);
    return code__round_up(order > walk ? order : walk, sizeof(uint64_t));
}

size_t ivf__search_room_len(const struct ivf *ivf)
{
    return order_len(ivf) + visited_len(ivf->rows);
}

static enum shoal_err search(struct probing *p, struct errbuf *why)
{
    const struct ivf *ivf = p->ivf;
    const bool sifts = ivf->sketches.blocks != NULL && space_takes_sketches(p->space);
    p->gain = 1;
    if (!plan(p, sifts)) {
        space_scan(p->space, p->q->filter, p->best);
        return SHOAL_OK;
    }
    struct index_progress *progress = p->space->progress;
    const bool continues = progress != NULL && progress->own != NULL;
    p->room = continues ? progress->own : spare_blocks_take(ivf->rooms);
    if (p->room == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a search");
    }
    p->met = (continues ? visited_at : visited_empty)((char *)p->room + order_len(ivf), ivf->rows);
    enum shoal_err rc = SHOAL_OK;
    if (sifts) {
        rc = probe_by_sketches(p, why);
    } else if (ivf->guests != NULL || progress != NULL) {
        probe_unmet(p);
    } else {
        probe(p);
    }
    if (progress != NULL) {
        progress->own = p->room;
    } else {
        ivf__end_search(ivf, p->room);
    }
    return rc;
}

void ivf__end_search(const void *state, void *room)
{
    spare_blocks_give(((const struct ivf *)state)->rooms, room);
}

enum shoal_err ivf__search(const void *state, const struct index_space *space,
                           const struct index_query *q, struct shortlist *best, struct errbuf *why)
{
    struct ivf_work work = { 0 };
    struct probing p = { .ivf = state, .space = space, .q = q, .best = best, .work = &work };
    /* Links would flatter the curve of recall (ivf_tune.c). And a walk marks rows as met that it
     * has not compared, which a continued search would miss. */
    p.ignores_links = q->has_left_out || space->progress != NULL || q->missed_max > 0;
    p.patience = index_patience_of(q);
    return search(&p, why);
}

enum shoal_err ivf__search_counting(const struct ivf *ivf, const struct index_space *space,
                                    const struct index_query *q, struct shortlist *best,
                                    struct ivf_work *work, struct errbuf *why)
{
    struct probing p = { .ivf = ivf, .space = space, .q = q, .best = best, .work = work };
    return search(&p, why);
}
