#include "models/routing/rollout_rule.h"

#include <assert.h>
#include <math.h>
#include <stddef.h>

/* All tests for harm, of all stages, share a chance of 1 in 100. */
#define HARM_WEALTH (100.0 * ROLLOUT_STAGES * (double)ROLLOUT_MEASURES)
#define PASS_WEALTH 20.0
/* A stage does not wait for answers to questions if they are fewer than one in so many requests. */
#define ANSWERS_RARE 10

/* By how much a pair may be likelier worse than better. */
static const double margins[ROLLOUT_MEASURES] = {
    [ROLLOUT_ERRORS] = 0.05, [ROLLOUT_SPEED] = 0.1, [ROLLOUT_VERIFIED] = 0.1
};
static const uint32_t later_shares[ROLLOUT_STAGES] = { 0, 20, ROLLOUT_SHARE_MAX };

/* Returns the wealth after betting on each pair, which pays as given for each unit staked. The
 * start is 1, divided among several stakes, since the best one is not known. */
static double wealth(const struct rollout_pairs *p, double if_worse, double if_better,
                     double if_tied)
{
    static const double stakes[] = { 0.1, 0.25, 0.5, 0.9 };
    const size_t len = sizeof(stakes) / sizeof(stakes[0]);
    double sum = 0;
    for (size_t i = 0; i < len; i++) {
        const double logarithm = ((double)p->worse * log1p(stakes[i] * if_worse)) +
                                 ((double)p->better * log1p(stakes[i] * if_better)) +
                                 ((double)p->tied * log1p(stakes[i] * if_tied));
        sum += exp(fmin(logarithm, 100));
    }
    return sum / (double)len;
}

static uint64_t pairs_len(const struct rollout_pairs *p)
{
    return p->worse + p->better + p->tied;
}

static bool passes(const struct rollout_counts *c, unsigned measure)
{
    const double margin = margins[measure];
    if (measure == ROLLOUT_VERIFIED &&
        pairs_len(&c->pairs[measure]) * ANSWERS_RARE < pairs_len(&c->pairs[ROLLOUT_ERRORS])) {
        return true;
    }
    return wealth(&c->pairs[measure], margin - 1, margin + 1, margin) >= PASS_WEALTH;
}

uint32_t rollout_rule_share(const struct rollout_machine *m)
{
    if (m->state != ROLLOUT_RUNNING) {
        return m->state == ROLLOUT_COMPLETE ? 100 : 0;
    }
    assert(m->stage < ROLLOUT_STAGES);
    return later_shares[m->stage] > m->first_share ? later_shares[m->stage] : m->first_share;
}

bool rollout_rule_offers(const struct rollout_machine *m, int32_t *owed,
                         const struct rand_source *rand)
{
    *owed += (int32_t)rollout_rule_share(m);
    const bool offers = *owed > (int32_t)rand_below(rand, 100);
    *owed -= offers ? 100 : 0;
    return offers;
}

void rollout_rule_step(struct rollout_machine *m, const struct rollout_counts *more)
{
    bool all_pass = true;
    assert(m->state == ROLLOUT_RUNNING);
    m->counts.old_requests += more->old_requests;
    m->counts.new_requests += more->new_requests;
    for (unsigned i = 0; i < ROLLOUT_MEASURES; i++) {
        struct rollout_pairs *p = &m->counts.pairs[i];
        p->worse += more->pairs[i].worse;
        p->better += more->pairs[i].better;
        p->tied += more->pairs[i].tied;
        if (m->state == ROLLOUT_RUNNING && wealth(p, 1, -1, 0) >= HARM_WEALTH) {
            m->state = ROLLOUT_ROLLED_BACK;
            m->cause = i;
        }
        all_pass = all_pass && passes(&m->counts, i);
    }
    if (m->state != ROLLOUT_RUNNING || !all_pass) {
        return;
    }
    if (m->stage + 1 == ROLLOUT_STAGES) {
        m->state = ROLLOUT_COMPLETE;
        return;
    }
    /* A model may bear a small share and fail under a larger one, so each stage begins anew. */
    m->stage++;
    m->counts = (struct rollout_counts){ .old_requests = m->counts.old_requests,
                                         .new_requests = m->counts.new_requests };
}

void rollout_tally_add(struct rollout_tally *t, enum rollout_measure measure, bool is_new,
                       double loss)
{
    if (measure == ROLLOUT_ERRORS) {
        ++*(is_new ? &t->counts.new_requests : &t->counts.old_requests);
    }
    t->waiting[measure][is_new].loss = loss;
    t->waiting[measure][is_new].is_there = !t->waiting[measure][!is_new].is_there;
    if (t->waiting[measure][is_new].is_there) {
        return;
    }
    const double difference = t->waiting[measure][1].loss - t->waiting[measure][0].loss;
    struct rollout_pairs *p = &t->counts.pairs[measure];
    t->waiting[measure][!is_new].is_there = false;
    p->worse += difference > 0;
    p->better += difference < 0;
    p->tied += difference == 0;
}
