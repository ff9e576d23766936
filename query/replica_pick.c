#include "query/replica_pick.h"

#include "base/clock.h"

#include <assert.h>

/* Before anything was asked of a replica. */
#define UNKNOWN_NS NS_PER_MS
#define HALF_NS (2000 * NS_PER_MS)
/* A failure counts as much as an answer that took so long. */
#define FAILED_NS (1000 * NS_PER_MS)
/* To wait for another answer costs some tenths of this. */
#define PATIENCE_LEAST_NS NS_PER_MS
/* The first answer tells little about the others: so many times as long is late. */
#define PATIENCE_FIRST 4u
/* The 95th percentile moves up by 19 steps when an answer comes later and down by one when it comes
 * earlier, so it rests where one of 20 is later. A step is this part of it. */
#define STEP_PART 256u
#define STEPS_UP 19u
/* A replica that needs a message of its own must be so many times as fast as one that does not. */
#define MESSAGE_FACTOR 2u

void replica_pick_init(struct replica_pick *p, size_t len, size_t own, unsigned cores,
                       uint64_t seed)
{
    assert(len > 0 && len <= REPLICA_PICK_MAX && own <= len && cores > 0);
    *p = (struct replica_pick){ .len = len, .own = own, .cores = cores };
    rand_seeded_init(&p->draws, seed);
}

/* --- choosing --------------------------------------------------------------------------------- */

/* How often what is known of a replica has lost half of its weight since it changed last. */
static unsigned halves(const struct replica_record *r, uint64_t now_ns)
{
    const uint64_t idle_ns = now_ns > r->heard_ns ? now_ns - r->heard_ns : 0;
    return idle_ns / HALF_NS < 63 ? (unsigned)(idle_ns / HALF_NS) : 63;
}

static uint64_t expected_ns(const struct replica_pick *p, size_t i, unsigned kind, uint64_t now_ns)
{
    const struct replica_record *r = &p->list[i];
    const unsigned by = halves(r, now_ns);
    const uint64_t took_ns = r->took_ns[kind] == 0 ? UNKNOWN_NS : r->took_ns[kind] >> by;
    const unsigned load = i == p->own && p->own_reads > r->under_way ? p->own_reads : r->under_way;
    return (took_ns + (r->bad_ns >> by)) * (1 + load / p->cores);
}

static bool has(replica_set set, size_t i)
{
    return (set >> i & 1) != 0;
}

static size_t draw(struct replica_pick *p, replica_set left_out)
{
    size_t left = 0;
    for (size_t i = 0; i < p->len; i++) {
        left += !has(left_out, i);
    }
    if (left == 0) {
        return p->len;
    }
    size_t skip = left == 1 ? 0 : (size_t)rand_below(&p->draws.source, left);
    size_t i = 0;
    while (has(left_out, i) || skip-- > 0) {
        i++;
    }
    return i;
}

static size_t draw_preferring(struct replica_pick *p, replica_set left_out, replica_set asked)
{
    return draw(p, (asked & ~left_out) != 0 ? left_out | ~asked : left_out);
}

size_t replica_pick_first(struct replica_pick *p, unsigned kind, replica_set left_out,
                          replica_set asked, uint64_t now_ns)
{
    const bool has_own = p->own < p->len && !has(left_out, p->own);
    const size_t a = has_own ? p->own : draw_preferring(p, left_out, asked);
    if (a == p->len) {
        return draw(p, 0);
    }
    const size_t b = draw_preferring(p, left_out | 1u << a, asked);
    const uint64_t a_ns = expected_ns(p, a, kind, now_ns);
    const uint64_t b_ns = b < p->len ? expected_ns(p, b, kind, now_ns) : UINT64_MAX;
    const uint64_t least_ns = b_ns < a_ns ? b_ns : a_ns;
    if (least_ns > replica_pick_patience(p, kind)) {
        const size_t best = replica_pick_next(p, kind, left_out, now_ns);
        if (expected_ns(p, best, kind, now_ns) < least_ns / 2) {
            return best;
        }
    }
    const bool costs_a_message = has(asked, a) && !has(asked, b);
    return b_ns < (costs_a_message ? a_ns / MESSAGE_FACTOR : a_ns) ? b : a;
}

size_t replica_pick_next(const struct replica_pick *p, unsigned kind, replica_set left_out,
                         uint64_t now_ns)
{
    size_t best = p->len;
    for (size_t i = 0; i < p->len; i++) {
        if (!has(left_out, i) && (best == p->len || expected_ns(p, i, kind, now_ns) <
                                                        expected_ns(p, best, kind, now_ns))) {
            best = i;
        }
    }
    return best;
}

uint64_t replica_pick_patience_for(const struct replica_pick *p, unsigned kind, uint32_t reads)
{
    const bool is_new = kind == REPLICA_PICK_TOGETHER && p->late_ns[kind] == 0;
    const uint64_t late_ns = p->late_ns[is_new ? SHARD_SEARCH : kind] * reads;
    if (late_ns == 0) {
        return UINT64_MAX;
    }
    return late_ns > PATIENCE_LEAST_NS ? late_ns : PATIENCE_LEAST_NS;
}

uint64_t replica_pick_patience(const struct replica_pick *p, unsigned kind)
{
    return replica_pick_patience_for(p, kind, 1);
}

bool replica_pick_may_repeat(struct replica_pick *p)
{
    const bool may = p->saved >= REPLICA_PICK_CALLS;
    p->saved -= may ? REPLICA_PICK_CALLS : 0;
    return may;
}

bool replica_pick_may_borrow(struct replica_pick *p)
{
    if (replica_pick_may_repeat(p)) {
        return true;
    }
    const bool may = p->owed + REPLICA_PICK_CALLS <= REPLICA_PICK_CALLS * REPLICA_PICK_OWED_MAX;
    p->owed += may ? REPLICA_PICK_CALLS : 0;
    return may;
}

/* --- learning --------------------------------------------------------------------------------- */

/* What is known is brought to the present before something is added. */
static struct replica_record *hear(struct replica_pick *p, size_t i, uint64_t now_ns)
{
    struct replica_record *r = &p->list[i];
    const unsigned by = halves(r, now_ns);
    for (size_t kind = 0; kind < REPLICA_PICK_KINDS && by > 0; kind++) {
        r->took_ns[kind] = r->took_ns[kind] == 0 ? 0 : (r->took_ns[kind] >> by) + 1;
    }
    r->bad_ns >>= by;
    r->heard_ns = now_ns;
    return r;
}

void replica_pick_begin(struct replica_pick *p, size_t i)
{
    assert(i < p->len);
    p->list[i].under_way++;
}

static void end(struct replica_pick *p, size_t i)
{
    assert(p->list[i].under_way > 0);
    p->list[i].under_way--;
}

void replica_pick_answered(struct replica_pick *p, size_t i, unsigned kind, uint64_t took_ns,
                           uint64_t now_ns)
{
    struct replica_record *r = hear(p, i, now_ns);
    const uint64_t was_ns = r->took_ns[kind] == 0 ? took_ns : r->took_ns[kind];
    r->took_ns[kind] = (3 * was_ns + took_ns) / 4 + 1;
    r->bad_ns /= 2;
    end(p, i);
}

void replica_pick_failed(struct replica_pick *p, size_t i, uint64_t now_ns)
{
    struct replica_record *r = hear(p, i, now_ns);
    r->bad_ns = r->bad_ns > FAILED_NS ? r->bad_ns : FAILED_NS;
    end(p, i);
}

void replica_pick_dropped(struct replica_pick *p, size_t i)
{
    end(p, i);
}

void replica_pick_late(struct replica_pick *p, size_t i, uint64_t waited_ns, uint64_t now_ns)
{
    struct replica_record *r = hear(p, i, now_ns);
    r->bad_ns = r->bad_ns > waited_ns ? r->bad_ns : waited_ns;
}

void replica_pick_learn(struct replica_pick *p, unsigned kind, uint64_t first_ns)
{
    uint64_t *late_ns = &p->late_ns[kind];
    const uint64_t step_ns = *late_ns / STEP_PART + 1;
    if (*late_ns == 0) {
        *late_ns = PATIENCE_FIRST * first_ns + 1;
    } else if (first_ns > *late_ns) {
        *late_ns += STEPS_UP * step_ns;
    } else {
        *late_ns -= step_ns < *late_ns ? step_ns : 0;
    }
    if (p->owed > 0) {
        p->owed--;
    } else {
        p->saved += p->saved < REPLICA_PICK_CALLS * REPLICA_PICK_SAVED_MAX;
    }
}
