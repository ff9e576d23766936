/* Changes of the members, and of who leads them.
 *
 * Raft takes no proposals while it transfers the lead, and gives a transfer up only after an
 * election's time. So a leader that is to hand over calls the roll first, and chooses among those
 * that answer. A member whose transfer failed is passed over for a while. Proposals wait during a
 * transfer; afterwards they are taken, or sent to the new leader. */
#include "base/scope.h"
#include "shard/log/rlog_core_parts.h"

#include <string.h>

/* So long new members wait for each other before they vote. */
#define GROW_TICKS 30u
/* A handover ends so long after it was last asked for. */
#define HANDOVER_TICKS 30u
/* A member that lives has answered a roll call after so long. */
#define ROLL_CALL_TICKS 3u
/* So long a member is passed over after its transfer failed. */
#define PASS_OVER_TICKS 50u

/* --- handing over ----------------------------------------------------------------------------- */

static void call_roll(struct rlog_core *c)
{
    raft_node_roll_call(c->node);
    c->handover.called_tick = c->ticks;
}

static bool may_inherit(const struct rlog_core *c, uint64_t id)
{
    return id != c->config.node && raft_ids_have(&c->members.voters, id);
}

/* Returns the answering member with the most entries, or 0 if there is none. */
static uint64_t choose_heir(const struct rlog_core *c)
{
    const struct rlog_handover *h = &c->handover;
    uint64_t best = 0;
    for (size_t i = 0; i < h->heirs.len; i++) {
        const uint64_t id = h->heirs.ids[i];
        if (may_inherit(c, id) && !raft_ids_have(&h->failed, id) &&
            raft_node_has_answered(c->node, id) && raft_node_keeps_up(c->node, id) &&
            (best == 0 || raft_node_matched(c->node, id) > raft_node_matched(c->node, best))) {
            best = id;
        }
    }
    return best;
}

void rlog__hand_over(struct rlog_core *c)
{
    struct rlog_handover *h = &c->handover;
    struct raft_node_status s;
    if (h->heirs.len == 0) {
        return;
    }
    raft_node_status(c->node, &s);
    if (s.transferee != 0) {
        return;
    }
    if (!s.is_leader || c->ticks >= h->until_tick) {
        *h = (struct rlog_handover){ .heir = 0 };
        return;
    }
    if (h->heir != 0) {
        (void)raft_ids_add(&h->failed, h->heir);
        call_roll(c);
    } else if (h->failed.len > 0 && c->ticks >= h->called_tick + PASS_OVER_TICKS) {
        h->failed.len = 0;
        call_roll(c);
    }
    h->heir = choose_heir(c);
    if (h->heir != 0) {
        raft_node_lead(c->node, h->heir);
    }
}

bool rlog_core_resign(struct rlog_core *c, const uint64_t *heirs, size_t len)
{
    struct rlog_handover *h = &c->handover;
    struct raft_ids voters = { .len = 0 };
    struct raft_node_status s;
    if (heirs == NULL) {
        heirs = c->members.voters.ids;
        len = c->members.voters.len;
    }
    for (size_t i = 0; i < len; i++) {
        if (may_inherit(c, heirs[i])) {
            (void)raft_ids_add(&voters, heirs[i]);
        }
    }
    raft_node_status(c->node, &s);
    /* A member that cannot apply hears no answers. It sends no heartbeats, so another is elected.
     */
    if (!s.is_leader || c->stopped != SHOAL_OK || c->apply_retry.due_ns != 0 || voters.len == 0) {
        return false;
    }
    if (h->heirs.len == 0) {
        raft_node_wake(c->node, 0);
        call_roll(c);
    }
    h->heirs = voters;
    h->until_tick = c->ticks + HANDOVER_TICKS;
    rlog__hand_over(c);
    return h->heir != 0 || c->ticks < h->called_tick + ROLL_CALL_TICKS;
}

/* --- members ---------------------------------------------------------------------------------- */

static bool same_ids(const struct raft_ids *a, const struct raft_ids *b)
{
    return a->len == b->len && memcmp(a->ids, b->ids, a->len * sizeof(a->ids[0])) == 0;
}

static bool same_members(const struct raft_members *a, const struct raft_members *b)
{
    return same_ids(&a->voters, &b->voters) && same_ids(&a->learners, &b->learners);
}

/* Raft counts the answers that a member gave before it was found to differ. */
static bool follows(const struct rlog_core *c, uint64_t id)
{
    return raft_node_keeps_up(c->node, id) && !raft_ids_have(&c->rivals.differing, id);
}

/* The next members on the way: new voters only follow until they have caught up, and nobody leaves
 * before they vote. Several new ones vote at the same time, since two of three to be would need
 * each other; but not for ever, or one that is away would keep the rest from holding what is
 * acknowledged. Nobody leaves either until a majority of the wanted voters keeps up, since the one
 * that leaves may have the only other copy of an entry. */
static void step_members(const struct rlog_core *c, const struct raft_members *wanted,
                         struct raft_members *out)
{
    const bool is_patient = c->ticks < c->grows_until;
    const struct raft_ids *now = &c->members.voters;
    size_t keeping_up = 0;
    *out = (struct raft_members){ .index = 0 };
    for (size_t i = 0; i < wanted->voters.len; i++) {
        const uint64_t id = wanted->voters.ids[i];
        const bool keeps_up = id == c->config.node || follows(c, id);
        keeping_up += keeps_up;
        if (raft_ids_have(now, id) || keeps_up) {
            (void)raft_ids_add(&out->voters, id);
        }
    }
    const bool is_last = out->voters.len == wanted->voters.len &&
                         keeping_up * 2 > wanted->voters.len;
    if (is_patient && !is_last) {
        out->voters.len = 0;
    }
    for (size_t i = 0; i < now->len && !is_last; i++) {
        (void)raft_ids_add(&out->voters, now->ids[i]);
    }
    const struct raft_ids *const all[] = { &wanted->voters, &wanted->learners };
    for (size_t k = 0; k < 2; k++) {
        for (size_t i = 0; i < all[k]->len; i++) {
            if (!raft_ids_have(&out->voters, all[k]->ids[i])) {
                (void)raft_ids_add(&out->learners, all[k]->ids[i]);
            }
        }
    }
}

/* A leader hands over before it leaves. False: `next` is to be proposed. If no voter that stays
 * takes over, `next` is changed so that the new voters come first, and one of them can. */
static bool waits_for_heir(struct rlog_core *c, struct raft_members *next)
{
    const struct raft_ids *now = &c->members.voters;
    struct raft_ids both = *now;
    for (size_t i = 0; i < next->voters.len; i++) {
        (void)raft_ids_add(&both, next->voters.ids[i]);
    }
    const bool none_stays = both.len == now->len + next->voters.len;
    if (raft_ids_have(&next->voters, c->config.node) || none_stays) {
        return false;
    }
    if (rlog_core_resign(c, next->voters.ids, next->voters.len) || both.len == now->len) {
        return true;
    }
    const struct raft_ids learners = next->learners;
    *next = (struct raft_members){ .voters = both };
    for (size_t i = 0; i < learners.len; i++) {
        if (!raft_ids_have(&both, learners.ids[i])) {
            (void)raft_ids_add(&next->learners, learners.ids[i]);
        }
    }
    return false;
}

/* The last entries before a change were committed by the former voters, and new ones may still lack
 * them. Until they have them, the group survives fewer losses than its members suggest. */
static bool majority_has(const struct rlog_core *c, uint64_t index)
{
    const struct raft_ids *voters = &c->members.voters;
    size_t having = 0;
    for (size_t i = 0; i < voters->len; i++) {
        const uint64_t id = voters->ids[i];
        having += id == c->config.node || raft_node_matched(c->node, id) >= index;
    }
    return having * 2 > voters->len;
}

enum shoal_err rlog_core_set_members(struct rlog_core *c, const struct raft_members *wanted)
{
    struct raft_node_status s;
    struct raft_members next;
    const bool is_joint = c->members.voters_before.len > 0;
    raft_node_status(c->node, &s);
    if (is_forcing(c)) {
        return SHOAL_EBUSY;
    }
    /* A follower may not have heard of the last change, and a new leader may have it in its log. */
    if (s.is_leader && !is_joint && same_members(&c->members, wanted)) {
        c->grows_until = 0;
        return s.members_change || !majority_has(c, s.commit) ? SHOAL_EBUSY : SHOAL_OK;
    }
    if (is_joint || !same_members(&c->members, wanted)) {
        raft_node_wake(c->node, 0);
    }
    c->grows_until = c->grows_until == 0 ? c->ticks + GROW_TICKS : c->grows_until;
    TRY(rlog__refusal(c, &s));
    c->rests = false;          /* a leader changes members once its own first entry is applied */
    if (c->first_index == 1) { /* who comes shall begin with the whole state */
        c->must_cut = true;
        return SHOAL_EBUSY;
    }
    step_members(c, wanted, &next);
    if (is_joint || (!same_members(&c->members, &next) && !waits_for_heir(c, &next))) {
        (void)raft_node_propose_members(c->node, &next);
    }
    return SHOAL_EBUSY;
}
