/* The disks and clocks of a simulated cluster, as server/directory/vitals.c judges them. While at
 * most one clock is wrong, no process may delete early or count quotas in another period. */
#ifndef SHOAL_TESTS_SIM_VITALS_H
#define SHOAL_TESTS_SIM_VITALS_H

#include "tests/sim/machine.h"

#include "server/catalog/catalog_plan.h"

/* The offset of a clock that is right. */
#define TRUE_CLOCK INT64_C(1800000000000)
#define NOTICE_NS (20000 * MS)

static bool is_heard(const struct process *p, size_t of)
{
    return p->heard[of].at_ns != 0 && p->heard[of].at_ns + NOTICE_NS > now_ns(p->world);
}

static void tell_vitals(struct process *from, struct process *to)
{
    from->heard[from->number] = (struct heard){ now_ns(from->world), from->disk_rule.own,
                                                TRUE_CLOCK + from->ahead_ms };
    for (size_t i = 0; i < PROCESSES; i++) {
        to->heard[i] = from->heard[i].at_ns > to->heard[i].at_ns ? from->heard[i] : to->heard[i];
    }
    to->time.trusted = to->time.trusted == 0 ? from->time.trusted : to->time.trusted;
}

static bool is_sick(const struct process *p, const struct process *other)
{
    return other == p ? p->disk_rule.own.verdict == DISK_SICK
                      : other != NULL && is_heard(p, other->number) &&
                            p->heard[other->number].disk.verdict == DISK_SICK;
}

static void hand_over(struct process *p, struct replica *r, const struct catalog_shard *group)
{
    uint64_t heirs[CATALOG_REPLICAS_MAX];
    size_t len = 0;
    for (size_t i = 0; group != NULL && i < group->replicas_len; i++) {
        heirs[len] = group->replicas[i].member;
        len += !is_sick(p, process_of(p, catalog_group_identity(p->map, &group->replicas[i])));
    }
    if (r->is_open) {
        (void)rlog_core_resign(&r->core, heirs, len);
        replica_run(r);
    }
}

static void judge_disk(struct process *p)
{
    struct world *w = p->world;
    struct disk_report others[PROCESSES];
    struct disk_report *own = &p->disk_rule.own;
    size_t len = 0;
    for (size_t i = 0; i < PROCESSES; i++) {
        others[len] = p->heard[i].disk;
        len += i != p->number && is_heard(p, i);
    }
    const uint64_t delay_ns = p->hung_ns != 0 ? now_ns(w) - p->hung_ns : p->slow_ns;
    own->delay_ms = p->disk == DISK_FAILS ? DISK_FAILED_MS : (uint32_t)(delay_ns / MS);
    own->probed_ns = delay_ns < now_ns(w) ? now_ns(w) - delay_ns : 0;
    const bool was_sick = is_sick(p, p);
    disk_rule_look(&p->disk_rule, others, len, now_ns(w));
    if (is_sick(p, p) != was_sick) {
        tell(w, "process %zu is %s", p->number, was_sick ? "well" : "sick");
        w->sick += !was_sick;
    }
    for (size_t i = 0; i < w->groups_len && is_sick(p, p); i++) {
        const struct catalog_collection *of = NULL;
        const uint64_t id = w->groups[i].id;
        hand_over(p, replica_of(p, id),
                  i == 0 ? &p->map->group.seats : find_shard(p->map, id, &of));
    }
    const struct catalog_node *self = catalog_map_identity(p->map, p->identity);
    if (self != NULL && self->is_full != is_sick(p, p)) {
        struct buf command = buf_make(CATALOG_COMMAND_MAX);
        (void)catalog_command_mark(&command, self->id, CATALOG_MARK_FULL, is_sick(p, p));
        propose(p, &command);
    }
}

static void judge_time(struct process *p)
{
    const int64_t own = TRUE_CLOCK + p->ahead_ms;
    int64_t clocks[CATALOG_NODES_MAX];
    size_t len = 0;
    size_t silent = 0;
    for (size_t i = 0; i < p->map->nodes_len; i++) {
        const struct process *q = process_of(p, p->map->nodes[i].identity);
        if (q == p || (q != NULL && is_heard(p, q->number))) {
            clocks[len++] = q == p ? own : p->heard[q->number].clock;
        } else {
            silent += !p->map->nodes[i].is_lost;
        }
    }
    time_rule_look(&p->time, clocks, len, len + silent, own, now_ns(p->world) / MS);
    assert_true(time_rule_offset(&p->time, TIME_TO_DELETE, own) <= TRUE_CLOCK);
    if (p->time.trusted != 0) {
        /* A start with a wrong clock loses the time for which the process was down. */
        const int64_t least = TRUE_CLOCK - (int64_t)(now_ns(p->world) / MS);
        assert_in_range(time_rule_offset(&p->time, TIME_OF_QUOTAS, own), least, TRUE_CLOCK);
        assert_true(time_rule_offset(&p->time, TIME_TO_STAMP, own) >= least);
    }
}

static void look_at_vitals(struct process *p)
{
    if (now_ns(p->world) >= p->vitals_ns) {
        p->vitals_ns = now_ns(p->world) + (DISK_LOOK_MS * MS);
        judge_disk(p);
        judge_time(p);
    }
}

/* A start ends a hang, and keeps nothing but the time. */
static void start_vitals(struct process *p)
{
    const int64_t then_ms = (int64_t)(p->vitals_ns / MS) - DISK_LOOK_MS;
    const int64_t trusted = time_rule_recall(&p->time, then_ms, TRUE_CLOCK + p->ahead_ms,
                                             (int64_t)(now_ns(p->world) / MS));
    p->time = (struct time_rule){ .trusted = trusted };
    p->disk_rule = (struct disk_rule){ .doubts = 0 };
    p->hung_ns = 0;
    memset(p->heard, 0, sizeof(p->heard));
}

#endif
