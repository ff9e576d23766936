#include "server/directory/vitals_rule.h"

#include <stdlib.h>

/* So many looks in a row change a verdict. A pause of the process is only one. */
#define DOUBTS_MAX 5U
/* An older probe proves nothing: its process may be gone. */
#define PROOF_NS UINT64_C(10000000000)
/* After a reboot nothing tells how long the machine was off. So much is believed at once. */
#define REBOOT_MS 3600000

/* Both thresholds are halved once they are passed, so a disk near one does not flap. */
void disk_rule_look(struct disk_rule *r, const struct disk_report *others, size_t len,
                    uint64_t now_ns)
{
    const bool is_late = r->own.delay_ms >= DISK_LATE_MS / (r->own.verdict == DISK_QUICK ? 1 : 2);
    const uint32_t faster_ms = r->own.delay_ms / (r->own.verdict == DISK_SICK ? 2 : 4);
    enum disk_verdict found = is_late ? DISK_SLOW : DISK_QUICK;
    r->late_ns = !is_late ? 0 : r->late_ns == 0 ? now_ns : r->late_ns;
    for (const struct disk_report *o = others; o < others + len && is_late; o++) {
        const bool is_proved = o->probed_ns >= r->late_ns && o->probed_ns + PROOF_NS > now_ns;
        found = is_proved && o->delay_ms <= faster_ms ? DISK_SICK : found;
    }
    r->doubts = found == r->own.verdict ? 0 : r->doubts + 1;
    if (r->doubts == DOUBTS_MAX) {
        r->own.verdict = found;
        r->doubts = 0;
    }
}

bool time_is_near(int64_t a, int64_t b)
{
    return llabs(a - b) <= TIME_SKEW_MS;
}

static int latest_first(const void *a, const void *b)
{
    const int64_t x = *(const int64_t *)a;
    return (x < *(const int64_t *)b) - (x > *(const int64_t *)b);
}

/* Further jumps in one direction do not prolong the wait, so a laptop that often sleeps gets on. */
void time_rule_look(struct time_rule *r, int64_t *clocks, size_t len, size_t voters, int64_t own,
                    uint64_t now_ms)
{
    const size_t majority = (voters / 2) + 1;
    size_t near = 0;
    qsort(clocks, len, sizeof(*clocks), latest_first);
    r->reached = len < majority ? 0 : clocks[majority - 1];
    for (size_t i = 0; i < len; i++) {
        near += time_is_near(clocks[i], r->reached);
    }
    if (near < majority) {
        r->pending = 0;
        return;
    }
    r->reached = time_is_near(own, r->reached) ? own : r->reached;
    const bool lasts = r->pending != 0 && (time_is_near(r->pending, r->reached) ||
                                           (r->pending > r->trusted) == (r->reached > r->pending));
    if (r->trusted == 0 || (voters >= 3 && !r->has_agreed) ||
        time_is_near(r->reached, r->trusted)) {
        r->trusted = r->reached;
        r->pending = 0;
    } else if (!lasts) {
        r->pending = r->reached;
        r->since_ms = now_ms;
    } else if (now_ms - r->since_ms >= (voters >= 3 ? TIME_WAIT_MS : TIME_WAIT_ALONE_MS)) {
        r->trusted = r->pending;
        r->pending = 0;
    }
    r->has_agreed = true;
}

int64_t time_rule_offset(const struct time_rule *r, enum time_use use, int64_t own)
{
    const int64_t shown = r->reached != 0 ? r->reached : own;
    if (r->trusted == 0) {
        return use == TIME_TO_DELETE ? 0 : own;
    }
    const bool takes_later = use == TIME_TO_STAMP || (use == TIME_OF_BACKUPS && r->reached != 0);
    const bool takes_shown = shown < r->trusted ? use == TIME_TO_DELETE : takes_later;
    return takes_shown ? shown : r->trusted;
}

/* The monotonic clock runs on between two processes, so it bounds the time that has passed. A
 * server that runs only for moments ends its wait for a jump ahead at a later start. */
int64_t time_rule_recall(const struct time_rule *was, int64_t then_ms, int64_t own, int64_t now_ms)
{
    const int64_t wall_ms = own + now_ms;
    const int64_t passed_ms = now_ms >= then_ms ? now_ms - then_ms : REBOOT_MS;
    const bool has_waited = was->pending > was->trusted &&
                            wall_ms >= was->pending + then_ms + TIME_WAIT_ALONE_MS;
    const int64_t kept_ms = (has_waited ? was->pending : was->trusted) + then_ms;
    const bool fits = wall_ms >= kept_ms && wall_ms <= kept_ms + passed_ms + TIME_SKEW_MS;
    return was->trusted == 0 ? 0 : (fits ? wall_ms : kept_ms) - now_ms;
}
