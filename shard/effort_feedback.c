#include "shard/effort_feedback.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/order.h"
#include "base/scope.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

/* The latest samples that a control keeps. So many can prove a recall of .95 where it is .965. */
#define SAMPLES_MAX 512U
#define NEIGHBOURS_MIN (10 * EFFORT_SAMPLES_MIN)
/* A level is enough if its samples have this part of the misses that are allowed, at most. For the
 * default that is .965, so that their noise does not lead below .95. */
#define MISSES_AIMED 0.7F
/* A bet stakes this part of its capital on each sample, and is won when that has grown so many
 * times. The chance of this is one in as many at most, if the level misses too much. It takes 77
 * samples that miss nothing to prove .95. */
#define STAKE 0.8F
#define WINNINGS 20.0F
/* The queries have changed if the latest samples exceed the allowed misses by all neighbours of one
 * query, and by so many single ones. A recall that falls to .8 does so in eight samples. */
#define CHANGE_NEIGHBOURS 2.0F
/* One query in so many is too hard for a discount. */
#define HARD_SHARE 64U
#define LAPSE_NS (120 * NS_PER_S)

struct kept_sample {
    uint32_t number;
    uint32_t query;
    float allowed; /* share of the neighbours that may be missed */
    float hardness;
    uint8_t neighbours;
    uint8_t missed[EFFORT_LEVELS];
    bool is_repeat; /* Its query was among the samples already, so it proves nothing. */
};

struct effort_history {
    bool is_common; /* to all callers and a range of k; such a control gives no discount */
    /* The level without a discount, which may lie between two, and the lowest that searches get. */
    float level, lowest;
    size_t len;
    struct kept_sample samples[SAMPLES_MAX]; /* the oldest first */
};

float effort_level_factor(unsigned level)
{
    assert(level < EFFORT_LEVELS);
    return (float)(1U << (level / 2)) * (level % 2 == 0 ? 1 : (float)M_SQRT2) /
           (float)(1U << (EFFORT_LEVEL_PLAIN / 2));
}

static float between(float below, float above, float level)
{
    return below + ((above - below) * (level - floorf(level)));
}

static float factor_at(float level)
{
    return between(effort_level_factor((unsigned)level),
                   effort_level_factor((unsigned)ceilf(level)), level);
}

void effort_feedback_init(struct effort_feedback *f, const struct clock *clock)
{
    *f = (struct effort_feedback){ .clock = clock };
}

void effort_feedback_release(struct effort_feedback *f)
{
    for (size_t i = 0; i < EFFORT_CONTROLS; i++) {
        mem_free(TAKE(f->controls[i].history));
    }
}

/* --- finding a control ------------------------------------------------------------------------ */

static uint64_t own_key(const struct effort_kind *kind)
{
    uint32_t words[5] = { kind->space, kind->k, kind->of };
    memcpy(&words[3], &kind->share, sizeof(float));
    memcpy(&words[4], &kind->recall, sizeof(float));
    return hash64_seeded(words, sizeof(words), kind->flow) | 1;
}

/* The curve for 10 hits serves up to 10, and the curve for 100 serves all beyond. */
static uint64_t common_key(const struct effort_kind *kind)
{
    const uint64_t range = 1U + (kind->k >= 10) + (kind->k >= 11) + (kind->k >= 50);
    return (uint64_t)kind->space << 32 | (uint64_t)kind->of << 8 | range << 1;
}

/* Returns EFFORT_CONTROLS if none has the key. */
static size_t find(const struct effort_feedback *f, uint64_t key)
{
    for (size_t i = 0; i < EFFORT_CONTROLS; i++) {
        const uint64_t own = f->controls[i].key;
        if (own == key || own == 0) {
            return own == key ? i : EFFORT_CONTROLS;
        }
    }
    return EFFORT_CONTROLS;
}

/* Many callers who each ask seldom must not displace what is common to all. */
static bool is_worth_less(const struct effort_history *a, const struct effort_history *b)
{
    return a->is_common != b->is_common
               ? b->is_common
               : a->samples[a->len - 1].number < b->samples[b->len - 1].number;
}

static struct effort_control *find_room(struct effort_feedback *f)
{
    struct effort_control *least = f->controls;
    for (struct effort_control *c = f->controls; c < f->controls + EFFORT_CONTROLS; c++) {
        if (c->history == NULL) {
            return c;
        }
        least = is_worth_less(c->history, least->history) ? c : least;
    }
    return least;
}

/* Returns NULL without memory. */
static struct effort_control *find_or_add(struct effort_feedback *f, uint64_t key, bool is_common)
{
    const size_t at = find(f, key);
    if (at < EFFORT_CONTROLS) {
        return &f->controls[at];
    }
    struct effort_control *c = find_room(f);
    if (c->history == NULL && (c->history = mem_alloc(sizeof(*c->history))) == NULL) {
        return NULL;
    }
    c->history->is_common = is_common;
    c->history->level = c->history->lowest = EFFORT_LEVEL_PLAIN;
    c->history->len = 0;
    c->lapses_ns = 0;
    c->factor = 1;
    c->key = key;
    return c;
}

/* --- advice ----------------------------------------------------------------------------------- */

struct effort_advice effort_feedback_advise(const struct effort_feedback *f,
                                            const struct effort_kind *kind)
{
    struct effort_advice advice = { .factor = 1 };
    const size_t common = find(f, common_key(kind));
    if (common < EFFORT_CONTROLS) {
        advice.factor = f->controls[common].factor;
    }
    const size_t own = find(f, own_key(kind));
    if (own == EFFORT_CONTROLS) {
        return advice;
    }
    const struct effort_control *c = &f->controls[own];
    advice.factor = fmaxf(advice.factor, c->factor);
    if (clock_mono_ns(f->clock) < c->lapses_ns) {
        for (size_t level = 0; level < EFFORT_LEVEL_PLAIN; level++) {
            advice.proven_since[level] = c->proven_since[level];
        }
        advice.hardness_max = c->hardness_max;
    }
    return advice;
}

float effort_advice_factor(const struct effort_advice *advice, uint32_t first_sample)
{
    for (unsigned level = 0; first_sample > 0 && level < EFFORT_LEVEL_PLAIN; level++) {
        if (first_sample <= advice->proven_since[level]) {
            return effort_level_factor(level);
        }
    }
    return advice->factor;
}

/* --- the samples of a control ----------------------------------------------------------------- */

/* By what share of its neighbours it has missed more than it may. */
static float excess_of(const struct kept_sample *s, unsigned level)
{
    return ((float)s->missed[level] / (float)s->neighbours) - s->allowed;
}

static void forget_first(struct effort_history *h, size_t len)
{
    h->len -= len;
    memmove(h->samples, h->samples + len, h->len * sizeof(*h->samples));
}

static void keep(struct effort_history *h, const struct effort_sample *sample)
{
    if (h->len == SAMPLES_MAX) {
        forget_first(h, 1);
    }
    struct kept_sample s = { .number = sample->number,
                             .query = sample->query,
                             .allowed = 1 - sample->kind.recall,
                             .hardness = sample->hardness,
                             .neighbours = sample->neighbours };
    memcpy(s.missed, sample->missed, sizeof(s.missed));
    for (size_t i = 0; i < h->len; i++) {
        s.is_repeat = s.is_repeat || (h->samples[i].query == s.query && !h->samples[i].is_repeat);
    }
    h->samples[h->len++] = s;
}

/* Returns whether the latest samples show a change. Then only they are left. */
static bool forget_before_change(struct effort_history *h)
{
    const unsigned below = (unsigned)h->lowest;
    const unsigned above = (unsigned)ceilf(h->lowest);
    float sum = 0;
    float greatest = 0;
    size_t first = 0;
    for (size_t i = h->len; i-- > 0;) {
        const struct kept_sample *s = &h->samples[i];
        sum += between(excess_of(s, below), excess_of(s, above), h->lowest);
        first = sum > greatest ? i : first;
        greatest = fmaxf(greatest, sum);
    }
    if (greatest <= 1 + (CHANGE_NEIGHBOURS / (float)h->samples[first].neighbours)) {
        return false;
    }
    forget_first(h, first);
    return true;
}

static bool has_a_mean(const struct effort_history *h)
{
    size_t neighbours = 0;
    for (size_t i = 0; i < h->len; i++) {
        neighbours += h->samples[i].neighbours;
    }
    return h->len >= EFFORT_SAMPLES_MIN && neighbours >= NEIGHBOURS_MIN;
}

/* As a multiple of those that are aimed at. The level is enough up to 1. */
static float misses_of(const struct effort_history *h, unsigned level)
{
    float missed = 0;
    float allowed = 0;
    for (size_t i = 0; i < h->len; i++) {
        missed += (float)h->samples[i].missed[level] / (float)h->samples[i].neighbours;
        allowed += h->samples[i].allowed;
    }
    return missed / (MISSES_AIMED * allowed);
}

/* The logarithm of what the sample multiplies the capital by. */
static float gain_of(const struct kept_sample *s, unsigned level)
{
    return s->is_repeat ? 0 : log1pf(-STAKE * excess_of(s, level));
}

/* The latest number from which on the samples prove a level, as do all that begin earlier; 0:
 * none. */
static uint32_t proven_since(const struct effort_history *h, unsigned level)
{
    float gain = 0;
    for (size_t i = 0; i < h->len; i++) {
        gain += gain_of(&h->samples[i], level);
    }
    uint32_t since = 0;
    for (size_t i = 0; i < h->len && gain >= logf(WINNINGS); i++) {
        since = h->samples[i].number;
        gain -= gain_of(&h->samples[i], level);
    }
    return since;
}

static float usual_hardness(const struct effort_history *h)
{
    double all[SAMPLES_MAX];
    for (size_t i = 0; i < h->len; i++) {
        all[i] = (double)h->samples[i].hardness;
    }
    qsort(all, h->len, sizeof(*all), order_f64);
    return (float)all[h->len - 1 - (h->len / HARD_SHARE)];
}

/* --- decisions -------------------------------------------------------------------------------- */

/* Misses fall ever more slowly. Their root is nearly straight between two levels, and still errs
 * towards more effort. */
static float level_needed(const struct effort_history *h)
{
    float below = sqrtf(misses_of(h, EFFORT_LEVEL_PLAIN));
    if (below <= 1) {
        return EFFORT_LEVEL_PLAIN;
    }
    for (unsigned level = EFFORT_LEVEL_PLAIN; level + 1 < EFFORT_LEVELS; level++) {
        const float above = sqrtf(misses_of(h, level + 1));
        if (above <= 1) {
            return (float)level + ((below - 1) / (below - above));
        }
        below = above;
    }
    return EFFORT_LEVELS - 1;
}

/* A few samples that show a change may raise the level, but not lower it. */
static void choose_level(struct effort_control *c, bool has_changed)
{
    struct effort_history *h = c->history;
    const float level = level_needed(h);
    if (has_a_mean(h) || (has_changed && level > h->level)) {
        h->level = level;
        c->factor = factor_at(level);
    }
    h->lowest = h->level;
}

/* A level is tested only if the one above it is proven, so the tests share one chance of error. */
static void choose_discounts(struct effort_control *c, uint64_t now_ns)
{
    struct effort_history *h = c->history;
    uint32_t since = h->level == EFFORT_LEVEL_PLAIN ? UINT32_MAX : 0;
    for (unsigned level = EFFORT_LEVEL_PLAIN; level-- > 0;) {
        const bool is_tested = since > 0 && misses_of(h, level) <= 1;
        const uint32_t own = is_tested ? proven_since(h, level) : 0;
        since = own < since ? own : since;
        c->proven_since[level] = since;
        h->lowest = since > 0 ? (float)level : h->lowest;
    }
    c->hardness_max = usual_hardness(h);
    c->lapses_ns = h->lowest < EFFORT_LEVEL_PLAIN ? now_ns + LAPSE_NS : 0;
}

static enum shoal_err add_to(struct effort_feedback *f, const struct effort_sample *sample,
                             bool is_common)
{
    const struct effort_kind *kind = &sample->kind;
    struct effort_control *c = find_or_add(f, (is_common ? common_key : own_key)(kind), is_common);
    if (c == NULL) {
        return SHOAL_ENOMEM;
    }
    keep(c->history, sample);
    choose_level(c, forget_before_change(c->history));
    if (!is_common && kind->of != EFFORT_PATIENT) {
        choose_discounts(c, clock_mono_ns(f->clock));
    }
    return SHOAL_OK;
}

enum shoal_err effort_feedback_add(struct effort_feedback *f, const struct effort_sample *sample)
{
    assert(sample->number > 0 && sample->neighbours > 0 && sample->kind.recall < 1);
    assert(!isnan(sample->hardness));
    TRY(add_to(f, sample, true));
    return add_to(f, sample, false);
}

float effort_feedback_greatest(const struct effort_feedback *f)
{
    float greatest = 0;
    for (size_t i = 0; i < EFFORT_CONTROLS && f->controls[i].history != NULL; i++) {
        const struct effort_history *h = f->controls[i].history;
        if (h->lowest != EFFORT_LEVEL_PLAIN || (!h->is_common && has_a_mean(h))) {
            greatest = fmaxf(greatest, factor_at(h->lowest));
        }
    }
    return greatest > 0 ? greatest : 1;
}
