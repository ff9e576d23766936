/* Vitals rule: how a process judges its disk, and which time of day it trusts.
 *
 * A disk's delay is the age of its oldest unfinished sync, or what its last probe took if that is
 * more. A slow disk is sick only beside a much faster one, which must have shown its speed after
 * the trouble began here. So disks that slow down together all stay in service.
 *
 * The trusted time runs by the monotonic clock, and follows the voters' clocks while a majority of
 * them agrees. When those jump, it goes on as before until the new time has lasted: briefly with
 * three voters or more, so that no outdated vote counts, and long with one or two. A clock is given
 * as an offset: its milliseconds since 1970, minus those of the monotonic clock here. 0 is none.
 *
 * Threads: pure functions. The state of each rule begins as zeros. */
#ifndef SHOAL_SERVER_DIRECTORY_VITALS_RULE_H
#define SHOAL_SERVER_DIRECTORY_VITALS_RULE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define DISK_LOOK_MS 1000U
#define DISK_LATE_MS 1000U
#define DISK_FAILED_MS UINT32_MAX
/* Clocks that differ by no more agree. Tokens are given the same leeway. */
#define TIME_SKEW_MS 30000
#define TIME_WAIT_MS 30000U
#define TIME_WAIT_ALONE_MS 600000U

enum disk_verdict { DISK_QUICK, DISK_SLOW, DISK_SICK }; /* The numbers are sent in gossip. */

struct disk_report {
    uint64_t probed_ns; /* when the last finished probe began, by the reader's clock; 0: never */
    uint32_t delay_ms;
    enum disk_verdict verdict;
};

struct disk_rule {
    struct disk_report own; /* The caller sets the first two members. */
    uint64_t late_ns;       /* since when the disk is late; 0: it is not */
    unsigned doubts;        /* looks in a row that contradict the verdict */
};

void disk_rule_look(struct disk_rule *r, const struct disk_report *others, size_t len,
                    uint64_t now_ns);

struct time_rule {
    int64_t trusted;
    int64_t reached; /* by a majority at the last look */
    int64_t pending; /* It has been agreed on from since_ms on, and is trusted after the wait. */
    uint64_t since_ms;
    bool has_agreed; /* at any look */
};

/* In doubt, each use takes the time that loses nothing. */
enum time_use {
    TIME_TO_DELETE, /* the earliest; none until a time is trusted */
    TIME_OF_QUOTAS, /* the trusted one, since a step in either direction would reset them */
    TIME_TO_STAMP,  /* the latest, for dates that are stored and what is compared with them */
    TIME_OF_BACKUPS /* the same, but never that of a clock which no majority has confirmed */
};

bool time_is_near(int64_t a, int64_t b);
/* `clocks` are those of the voters that were heard, and get sorted. `own` need not be a voter's. */
void time_rule_look(struct time_rule *r, int64_t *clocks, size_t len, size_t voters, int64_t own,
                    uint64_t now_ms);
int64_t time_rule_offset(const struct time_rule *r, enum time_use use, int64_t own);
/* Returns the time to trust after a restart, given the rule as it was at the monotonic then_ms. */
int64_t time_rule_recall(const struct time_rule *was, int64_t then_ms, int64_t own, int64_t now_ms);

#endif
