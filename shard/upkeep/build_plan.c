#include "shard/upkeep/build_plan.h"

#include "base/mem.h"

#include <assert.h>
#include <inttypes.h>

/* A sparse vector has any length: that of a text of some paragraphs. */
#define SPARSE_BYTES_GUESS 1024u

/* The sizes to which segments without a graph are merged during a load: the first has the rows of
 * so many sealings, and each further one so many times more. */
struct merge_levels {
    uint64_t first_sealings, times;
};

static const struct merge_levels levels_searched = { .first_sealings = 4, .times = 8 };
static const struct merge_levels levels_unsearched = { .first_sealings = 32, .times = 16 };

uint64_t build_few_rows(const struct schema *schema, uint32_t kilobytes)
{
    uint64_t largest = 1;
    for (uint32_t i = 0; i < schema->spaces_len; i++) {
        const struct space *space = &schema->spaces[i];
        const uint64_t bytes = space->kind == VECTOR_SPARSE
                                   ? SPARSE_BYTES_GUESS
                                   : space->dim * element_size(space->element);
        largest = bytes > largest && !space_is_gone(space) ? bytes : largest;
    }
    return ((uint64_t)kilobytes * 1024 + largest - 1) / largest;
}

/* --- choosing --------------------------------------------------------------------------------- */

/* The segments among which a merge is chosen. */
struct segment_span {
    size_t begin, end;
};

/* How many segments begin before this row. */
static size_t segments_before(const struct generation *g, uint64_t row)
{
    size_t len = 0;
    while (len < g->segments_len && segment_info(g->segments[len].segment)->row_begin < row) {
        len++;
    }
    return len;
}

static struct build_plan merge_of(const struct generation *g, size_t first, size_t len)
{
    assert(len >= 1 && first + len <= g->segments_len);
    return (struct build_plan){
        .kind = BUILD_MERGE,
        .row_begin = segment_info(g->segments[first].segment)->row_begin,
        .row_end = segment_info(g->segments[first + len - 1].segment)->row_end,
        .first = first,
        .len = len,
    };
}

static bool is_small(const struct generation *g, size_t segment, const struct build_rules *rules)
{
    return g->segments[segment].live < rules->seal_rows;
}

/* Whether a small segment more may stand last. */
static bool may_add_small(const struct generation *g, const struct build_rules *rules)
{
    size_t small = 0;
    while (small < g->segments_len && is_small(g, g->segments_len - 1 - small, rules)) {
        small++;
    }
    return small < BUILD_SMALL_MAX;
}

static bool choose_seal(const struct generation *g, const struct build_rules *rules,
                        struct build_plan *out)
{
    const uint64_t growing = generation_growing_rows(g);
    const bool worth_it = growing >= rules->seal_rows ||
                          (growing >= rules->few_rows && may_add_small(g, rules));
    uint64_t end = worth_it ? g->next_row : rules->seal_to;
    if (end > g->growing_begin + rules->rows_max) {
        end = g->growing_begin + rules->rows_max;
    }
    if (end <= g->growing_begin) {
        return false;
    }
    *out = (struct build_plan){ .kind = BUILD_SEAL,
                                .row_begin = g->growing_begin,
                                .row_end = end < g->next_row ? end : g->next_row };
    return out->row_begin < out->row_end;
}

/* Laid out by tenants as they are no more, or without regard to them. What tells tenants apart may
 * be gone without any harm. */
static bool is_astray(const struct generation *g, const struct segment_view *v)
{
    return g->tenants != 0 && segment_info(v->segment)->tenants != g->tenants;
}

/* Enough of its rows are dead. */
static bool is_worn(const struct segment_view *v, const struct build_rules *rules)
{
    const uint32_t rows = segment_info(v->segment)->rows;
    const uint32_t dead = rows - v->live;
    const bool keeps_none = rules->merge_all || segment_info(v->segment)->id < rules->erase_below;
    return v->live == 0 || dead > rows / 3 || (keeps_none && dead > 0);
}

static bool wants_rewriting(const struct generation *g, size_t segment,
                            const struct build_rules *rules)
{
    const struct segment_view *v = &g->segments[segment];
    return is_worn(v, rules) || build_fit_of(g, segment, rules->options) == BUILD_MISFIT ||
           is_astray(g, v);
}

/* The worn segment of which least is left: that takes the least room, or none, before its file goes
 * and makes room for the next. */
static bool choose_freeing(const struct generation *g, const struct build_rules *rules,
                           struct segment_span in, struct build_plan *out)
{
    uint64_t least = UINT64_MAX;
    for (size_t i = in.begin; i < in.end; i++) {
        const struct segment_view *v = &g->segments[i];
        if (is_worn(v, rules) && v->live < least) {
            least = v->live;
            *out = merge_of(g, i, 1);
            out->frees = true;
        }
    }
    return least != UINT64_MAX;
}

static bool choose_rewrite(const struct generation *g, const struct build_rules *rules,
                           struct segment_span in, struct build_plan *out)
{
    for (size_t i = in.begin; i < in.end; i++) {
        if (wants_rewriting(g, i, rules)) {
            *out = merge_of(g, i, 1);
            return true;
        }
    }
    return false;
}

static bool choose_recode(const struct generation *g, const struct build_rules *rules,
                          struct segment_span in, struct build_plan *out)
{
    for (size_t i = in.begin; i < in.end; i++) {
        if (build_fit_of(g, i, rules->options) == BUILD_FITS_BUT_PARTS) {
            *out = merge_of(g, i, 1);
            out->kind = BUILD_RECODE;
            return true;
        }
    }
    return false;
}

static bool has_graph(const struct segment *s)
{
    const struct segment_manifest *m = segment_info(s);
    bool graph = false;
    for (uint32_t i = 0; i < m->spaces_len; i++) {
        const struct segment_space *space = &m->spaces[i];
        graph |= space->index.kind == INDEX_HNSW || space->parts[SPACE_TENANTS].len > 0;
    }
    return graph;
}

bool build_has_lists(const struct segment *s)
{
    const struct segment_manifest *m = segment_info(s);
    bool lists = false;
    for (uint32_t i = 0; i < m->spaces_len; i++) {
        lists |= m->spaces[i].index.kind == INDEX_IVF_FLAT;
    }
    return lists && !has_graph(s);
}

bool build_merges_by_levels(const struct segment *s)
{
    const struct segment_manifest *m = segment_info(s);
    bool plain = true;
    for (uint32_t i = 0; i < m->spaces_len; i++) {
        plain &= segment_space_is_plain(&m->spaces[i]);
    }
    return !plain && !has_graph(s);
}

bool build_keeps_tidy(const struct generation *g, uint64_t pace_rows)
{
    return g->points <= pace_rows * BUILD_TIDY_SEALINGS_MAX;
}

/* Adjacent segments, from `first` on. */
struct segment_run {
    size_t first, len;
    uint64_t rows;
    const struct segment_view *largest; /* NULL: the run is empty */
};

static void run_extend(struct segment_run *run, const struct generation *g)
{
    const struct segment_view *v = &g->segments[run->first + run->len++];
    run->rows += v->live;
    run->largest = run->largest == NULL || v->live > run->largest->live ? v : run->largest;
}

/* Whether the largest segment at least doubles when the run is merged. */
static bool run_doubles(const struct segment_run *run)
{
    return run->len >= 2 && run->largest->live <= run->rows - run->largest->live;
}

/* The run of MERGE_WIDTH that costs least. Levels and tidyings may need more room on the disk. */
static bool choose_run(const struct generation *g, const struct build_rules *rules,
                       struct segment_span in, struct build_plan *out)
{
    uint64_t best = UINT64_MAX;
    for (size_t first = in.begin; first + BUILD_MERGE_WIDTH <= in.end; first++) {
        struct segment_run run = { .first = first };
        while (run.len < BUILD_MERGE_WIDTH) {
            run_extend(&run, g);
        }
        if (run_doubles(&run) && run.rows <= rules->rows_max && run.rows < best &&
            (rules->short_of_room || !build_merges_by_levels(run.largest->segment))) {
            best = run.rows;
            *out = merge_of(g, first, BUILD_MERGE_WIDTH);
        }
    }
    return best != UINT64_MAX;
}

/* The first run of segments below a level that reaches it together, or that fills a segment. It
 * ends at twice the level, so that a backlog is worked off in merges of a known length. */
static bool choose_level(const struct generation *g, const struct build_rules *rules,
                         struct segment_span in, uint64_t level_rows, struct build_plan *out)
{
    const uint64_t rows_max = level_rows > rules->rows_max / 2 ? rules->rows_max : 2 * level_rows;
    for (size_t first = in.begin; first < in.end; first++) {
        struct segment_run run = { .first = first };
        bool is_full = false;
        while (first + run.len < in.end && !is_full) {
            const struct segment_view *next = &g->segments[first + run.len];
            if (next->live >= level_rows || has_graph(next->segment)) {
                break;
            }
            is_full = run.rows + next->live > rows_max;
            if (!is_full) {
                run_extend(&run, g);
            }
        }
        if ((is_full || run.rows >= level_rows) && run_doubles(&run) &&
            build_merges_by_levels(run.largest->segment)) {
            *out = merge_of(g, first, run.len);
            return true;
        }
    }
    return false;
}

/* A higher level comes first, as it saves the merges of its parts. The highest is a full segment,
 * and takes the place of a level of which not even two would fit into one. */
static bool choose_levels(const struct generation *g, const struct build_rules *rules,
                          struct segment_span in, struct build_plan *out)
{
    const struct merge_levels *levels = rules->searched ? &levels_searched : &levels_unsearched;
    bool found = false;
    for (uint64_t rows = rules->seal_rows * levels->first_sealings; rows < rules->rows_max / 2;
         rows *= levels->times) {
        found |= choose_level(g, rules, in, rows, out);
    }
    return choose_level(g, rules, in, rules->rows_max, out) || found;
}

/* From a small segment on, until they are no longer small together. Those that stand last may stay
 * as they are. */
static bool choose_small(const struct generation *g, const struct build_rules *rules,
                         struct segment_span in, struct build_plan *out)
{
    for (size_t first = in.begin; first < in.end; first++) {
        uint64_t sum = 0;
        size_t len = 0;
        while (first + len < in.end && sum < rules->seal_rows &&
               sum + g->segments[first + len].live <= rules->rows_max) {
            sum += g->segments[first + len].live;
            len++;
        }
        if (len >= 2 && (sum >= rules->seal_rows || len >= BUILD_SMALL_MAX)) {
            *out = merge_of(g, first, len);
            return true;
        }
    }
    return false;
}

/* A scan takes as long in one segment as in several, so flat ones only have to stay few. */
static bool is_untidy(const struct segment_run *run)
{
    const uint64_t largest = run->largest->live;
    const uint64_t others = run->rows - largest;
    if (largest * (BUILD_MERGE_WIDTH - 1) <= others) {
        return build_merges_by_levels(run->largest->segment);
    }
    return largest <= BUILD_TIDY_TIMES * others && build_has_lists(run->largest->segment);
}

/* The longest run whose largest segment has no graph, and not too many rows for the others. */
static bool choose_tidying(const struct generation *g, const struct build_rules *rules,
                           struct segment_span in, struct build_plan *out)
{
    size_t longest = 1;
    for (size_t first = in.begin; first + longest < in.end; first++) {
        struct segment_run run = { .first = first };
        while (first + run.len < in.end && run.rows <= rules->rows_max) {
            run_extend(&run, g);
            if (run.len > longest && run.rows <= rules->rows_max && is_untidy(&run)) {
                longest = run.len;
                *out = merge_of(g, first, run.len);
                out->tidies = true;
            }
        }
    }
    return longest > 1;
}

/* The first run of two or more that fits one segment, as long as it goes. */
static bool choose_all(const struct generation *g, const struct build_rules *rules,
                       struct segment_span in, struct build_plan *out)
{
    for (size_t first = in.begin; first + 1 < in.end; first++) {
        uint64_t sum = 0;
        size_t len = 0;
        while (first + len < in.end && sum + g->segments[first + len].live <= rules->rows_max) {
            sum += g->segments[first + len].live;
            len++;
        }
        if (len >= 2) {
            *out = merge_of(g, first, len);
            return true;
        }
    }
    return false;
}

struct build_plan build_plan_seal(const struct generation *g, const struct build_rules *rules)
{
    assert(rules->seal_rows >= 1 && rules->few_rows >= 1 && rules->rows_max >= 1);
    struct build_plan plan = { .kind = BUILD_NOTHING };
    (void)choose_seal(g, rules, &plan);
    plan.defers = rules->defers;
    return plan;
}

static bool is_long(const struct generation *g, const struct build_rules *rules,
                    const struct build_plan *plan)
{
    return rules->short_rows > 0 && build_plan_rows(g, plan) > rules->short_rows;
}

static struct build_rules short_rules(const struct build_rules *rules)
{
    struct build_rules cut = *rules;
    if (rules->short_rows > 0 && rules->short_rows < rules->rows_max) {
        cut.rows_max = rules->short_rows;
    }
    return cut;
}

/* The merges that keep the number of segments logarithmic. */
static bool choose_tier(const struct generation *g, const struct build_rules *rules,
                        struct segment_span in, struct build_plan *out)
{
    return (!rules->short_of_room && choose_levels(g, rules, in, out)) ||
           choose_run(g, rules, in, out) ||
           (rules->few_rows < rules->seal_rows && choose_small(g, rules, in, out));
}

typedef bool choose_fn(const struct generation *g, const struct build_rules *rules,
                       struct segment_span in, struct build_plan *out);

/* While indexing is paused, no merge joins indexed segments with the new ones behind them. */
static bool choose_by(choose_fn *choose, const struct generation *g,
                      const struct build_rules *rules, struct segment_span in,
                      struct build_plan *out)
{
    const size_t line = build_paused_from(g, rules->options);
    if (line <= in.begin || line >= in.end) {
        return choose(g, rules, in, out);
    }
    return choose(g, rules, (struct segment_span){ in.begin, line }, out) ||
           choose(g, rules, (struct segment_span){ line, in.end }, out);
}

/* Whether a run that is indexed takes in its neighbour. During a load a large one would be built
 * again and again. */
static bool takes_in(const struct generation *g, const struct build_rules *rules,
                     const struct segment_run *run, size_t neighbour)
{
    const struct segment_view *v = &g->segments[neighbour];
    const uint64_t most = rules->loading                ? run->rows / BUILD_TIDY_TIMES
                          : build_has_lists(v->segment) ? run->rows * BUILD_TIDY_TIMES
                                                        : run->rows;
    return run->rows + v->live <= rules->rows_max &&
           (v->live <= most || build_lacks_index(g, neighbour, rules->options));
}

/* The merge that indexes the first segments which lack an index. Until it may begin, others keep
 * those segments few. */
static bool choose_indexing(const struct generation *g, const struct build_rules *rules,
                            struct segment_span in, struct build_plan *out)
{
    struct segment_run run = { .first = in.begin };
    while (run.first < in.end && !build_lacks_index(g, run.first, rules->options)) {
        run.first++;
    }
    if (run.first == in.end) {
        return false;
    }
    if (rules->defers && choose_tier(g, rules, (struct segment_span){ run.first, in.end }, out)) {
        out->defers = true;
        return true;
    }
    do {
        run_extend(&run, g);
    } while (run.first + run.len < in.end && takes_in(g, rules, &run, run.first + run.len));
    for (; run.first > in.begin && takes_in(g, rules, &run, run.first - 1); run.len++) {
        run.rows += g->segments[--run.first].live;
    }
    *out = merge_of(g, run.first, run.len);
    out->may_wait = rules->defers;
    return true;
}

static struct build_plan choose_merge(const struct generation *g, const struct build_rules *rules,
                                      struct segment_span in)
{
    struct build_plan plan = { .kind = BUILD_NOTHING };
    struct build_plan tidying = plan;
    if ((rules->short_of_room && choose_freeing(g, rules, in, &plan)) ||
        (rules->merge_all && choose_by(choose_all, g, rules, in, &plan)) ||
        (!rules->short_of_room && choose_indexing(g, rules, in, &plan)) ||
        choose_rewrite(g, rules, in, &plan)) {
        return plan;
    }
    const bool tidies_long = !rules->short_of_room &&
                             choose_by(choose_tidying, g, rules, in, &tidying) &&
                             is_long(g, rules, &tidying);
    if (tidies_long && !rules->loading) {
        return tidying;
    }
    const struct build_rules cut = short_rules(rules);
    if (choose_by(choose_tier, g, rules, in, &plan) || choose_recode(g, rules, in, &plan) ||
        (tidies_long && choose_by(choose_tidying, g, &cut, in, &plan))) {
        return plan;
    }
    return tidying;
}

static struct build_plan with_urgency(const struct generation *g, const struct build_rules *rules,
                                      struct build_plan plan)
{
    const bool keeps_tidy = rules->searched && build_keeps_tidy(g, rules->options->pace_rows);
    plan.is_long = is_long(g, rules, &plan);
    plan.may_wait |= plan.tidies && (plan.is_long || !keeps_tidy);
    return plan;
}

struct build_plan build_plan_merge(const struct generation *g, const struct build_rules *rules)
{
    const struct segment_span in = { .end = rules->merge_to == 0
                                                ? g->segments_len
                                                : segments_before(g, rules->merge_to) };
    return with_urgency(g, rules, choose_merge(g, rules, in));
}

struct build_plan build_plan_behind(const struct generation *g, const struct build_rules *rules,
                                    uint64_t row)
{
    const struct segment_span in = { .begin = segments_before(g, row), .end = g->segments_len };
    const struct build_rules cut = short_rules(rules);
    struct build_plan plan = { .kind = BUILD_NOTHING };
    if (!rules->short_of_room && !choose_by(choose_tier, g, &cut, in, &plan)) {
        (void)choose_by(choose_tidying, g, &cut, in, &plan);
    }
    plan.defers = rules->defers;
    return with_urgency(g, rules, plan);
}

struct build_plan build_plan_in(const struct generation *g, const struct build_plan *plan)
{
    struct build_plan moved = *plan;
    if (plan->len > 0) {
        moved.first = segments_before(g, plan->row_begin);
        moved.len = segments_before(g, plan->row_end) - moved.first;
    }
    return moved;
}

uint64_t build_plan_rows(const struct generation *g, const struct build_plan *plan)
{
    uint64_t rows = plan->kind == BUILD_SEAL ? plan->row_end - plan->row_begin : 0;
    for (size_t i = plan->first; i < plan->first + plan->len; i++) {
        rows += g->segments[i].live;
    }
    return rows;
}

/* --- gathering -------------------------------------------------------------------------------- */

/* Where a row's vectors are: a segment of the generation in the upper half and the ordinal in the
 * lower, or GROWING and the row's place among those of the chunks. */
#define GROWING UINT32_MAX

static uint64_t origin_of(uint32_t segment, uint32_t at, size_t chunk)
{
    assert(chunk * CHUNK_ROWS + at <= UINT32_MAX);
    return (uint64_t)segment << 32 | (chunk * CHUNK_ROWS + at);
}

static bool is_alive(const struct bits *alive, uint32_t at)
{
    return alive == NULL || bits_get(alive, at);
}

/* Chunks with rows of a seal, from the first chunk on. */
static size_t chunks_of(const struct build_plan *plan)
{
    return (size_t)((plan->row_end - 1) / CHUNK_ROWS - plan->row_begin / CHUNK_ROWS) + 1;
}

static size_t gather_growing(const struct generation *g, const struct build_plan *plan,
                             struct segment_row *rows)
{
    size_t n = 0;
    assert(plan->row_begin == g->growing_begin && plan->row_end <= g->next_row);
    for (size_t c = 0; c < chunks_of(plan); c++) {
        const struct chunk_view *v = &g->chunks[c];
        const uint64_t begin = generation_chunk_row(g, c);
        for (uint32_t at = 0; v->chunk != NULL && at < v->rows && begin + at < plan->row_end;
             at++) {
            if (is_alive(v->alive, at)) {
                rows[n++] = (struct segment_row){ .row = begin + at,
                                                  .id = v->chunk->ids[at],
                                                  .origin = origin_of(GROWING, at, c) };
            }
        }
    }
    return n;
}

static enum shoal_err gather_segment(const struct generation *g, size_t segment,
                                     struct segment_row *rows, size_t *n, struct errbuf *why)
{
    const struct segment_view *v = &g->segments[segment];
    const struct segment_manifest *m = segment_info(v->segment);
    for (uint32_t at = 0; at < m->rows; at++) {
        struct segment_row *row = &rows[*n];
        if (!is_alive(v->alive, at)) {
            continue;
        }
        *row = (struct segment_row){ .row = segment_rows(v->segment)[at],
                                     .origin = origin_of((uint32_t)segment, at, 0) };
        if (segment_id(v->segment, at, &row->id) != SHOAL_OK) {
            return err_set(why, SHOAL_ECORRUPT, "segment %" PRIu64 ": an id is damaged", m->id);
        }
        ++*n;
    }
    return SHOAL_OK;
}

const void *build_row_vector(const void *arg, uint64_t origin, uint32_t space, uint32_t *len)
{
    const struct generation *g = arg;
    const uint32_t at = (uint32_t)origin;
    if (origin >> 32 != GROWING) {
        return generation_segment_counts(g, origin >> 32, space)
                   ? segment_vector(g->segments[origin >> 32].segment, space, at, len)
                   : NULL;
    }
    struct vectors v;
    chunk_vectors(g->chunks[at / CHUNK_ROWS].chunk, &g->schema, at % CHUNK_ROWS, &v);
    *len = v.len[space];
    return v.of[space];
}

enum element build_row_element(const struct generation *g, uint64_t origin, uint32_t space)
{
    return origin >> 32 != GROWING ? segment_element(g->segments[origin >> 32].segment, space)
                                   : g->schema.spaces[space].element;
}

static uint64_t rows_bound(const struct generation *g, const struct build_plan *plan)
{
    if (plan->kind == BUILD_SEAL) {
        return plan->row_end - plan->row_begin;
    }
    uint64_t sum = 0;
    for (size_t i = plan->first; i < plan->first + plan->len; i++) {
        sum += segment_info(g->segments[i].segment)->rows;
    }
    return sum;
}

enum shoal_err build_rows_gather(const struct generation *g, const struct build_plan *plan,
                                 struct segment_row **rows, size_t *len, struct errbuf *why)
{
    assert(plan->kind != BUILD_NOTHING);
    *len = 0;
    const uint64_t bound = rows_bound(g, plan);
    *rows = mem_array(bound, sizeof(**rows));
    if (*rows == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a list of %" PRIu64 " rows", bound);
    }
    size_t n = plan->kind == BUILD_SEAL ? gather_growing(g, plan, *rows) : 0;
    for (size_t i = plan->first; i < plan->first + plan->len; i++) {
        enum shoal_err rc = gather_segment(g, i, *rows, &n, why);
        if (rc != SHOAL_OK) {
            mem_free(*rows);
            *rows = NULL;
            return rc;
        }
    }
    assert(n <= bound);
    *len = n;
    return SHOAL_OK;
}

/* --- what died meanwhile ---------------------------------------------------------------------- */

static void chunk_died(const struct generation *then, const struct chunk_view *now, size_t chunk,
                       uint64_t row_end, build_died_fn *died, void *arg)
{
    const struct chunk_view *v = &then->chunks[chunk];
    const uint64_t begin = generation_chunk_row(then, chunk);
    if (v->chunk == NULL || (now->chunk == v->chunk && now->alive == v->alive)) {
        return;
    }
    for (uint32_t at = 0; at < v->rows && begin + at < row_end; at++) {
        const bool lives = now->chunk != NULL && is_alive(now->alive, at);
        if (is_alive(v->alive, at) && !lives) {
            died(arg, begin + at);
        }
    }
}

static void segment_died(const struct segment_view *then, const struct segment_view *now,
                         build_died_fn *died, void *arg)
{
    assert(then->segment == now->segment);
    if (then->alive == now->alive) {
        return;
    }
    const uint32_t rows = segment_info(then->segment)->rows;
    for (uint32_t at = 0; at < rows; at++) {
        if (is_alive(then->alive, at) && !is_alive(now->alive, at)) {
            died(arg, segment_rows(then->segment)[at]);
        }
    }
}

void build_rows_died(const struct generation *then, const struct generation *now,
                     const struct build_plan *plan, build_died_fn *died, void *arg)
{
    assert(plan->kind != BUILD_SEAL || then->growing_begin == now->growing_begin);
    const struct build_plan moved = build_plan_in(now, plan);
    assert(moved.len == plan->len);
    for (size_t i = 0; i < plan->len; i++) {
        segment_died(&then->segments[plan->first + i], &now->segments[moved.first + i], died, arg);
    }
    const size_t chunks = plan->kind == BUILD_SEAL ? chunks_of(plan) : 0;
    for (size_t c = 0; c < chunks; c++) {
        chunk_died(then, &now->chunks[c], c, plan->row_end, died, arg);
    }
}
