/* Work: counts what a thread does for a request, and tells it when to give up.
 *
 * The cost of a filter is a product of the request and the data, so no loop knows alone how long
 * the whole takes. Each loop reports its steps with work_spend. The thread's meter adds them up and
 * looks at the deadline about once a millisecond. A step is about a nanosecond of a core.
 *
 * Code that cannot fail returns any result once work_spend says no. The owner of the meter must
 * therefore ask work_status before it uses a result. Without a meter nothing is counted or stopped.
 *
 * Threads: a meter belongs to the thread that began it. Meters nest. */
#ifndef SHOAL_BASE_WORK_H
#define SHOAL_BASE_WORK_H

#include "base/err.h"

#include <stdbool.h>
#include <stdint.h>

/* Returns SHOAL_OK while the work may go on. */
typedef enum shoal_err work_check_fn(const void *arg);

/* The owner sets the first three members and zeroes the others. */
struct work_meter {
    work_check_fn *check; /* NULL: none. The checks of the outer meters are asked, too */
    const void *arg;
    uint64_t steps_max;  /* more steps stop the work with SHOAL_ETOOBIG; 0: no limit */
    uint64_t next_check; /* at these steps; the owner may raise it after work_begin */
    uint64_t steps;
    enum shoal_err stopped;
    struct work_meter *outer;
};

void work_begin(struct work_meter *m);
/* Adds the steps to the outer meter. Returns why the work was stopped, or else `rc`. */
enum shoal_err work_end(struct work_meter *m, enum shoal_err rc, struct errbuf *why);
/* For a thread that changes between tasks: replaces its innermost meter, and returns the former.
 * NULL: none. */
struct work_meter *work_exchange(struct work_meter *m);

/* False: the work is stopped, now and for all later calls. */
bool work_spend(uint64_t steps);
/* SHOAL_OK, or why the work is stopped. */
SHOAL_MUST_CHECK enum shoal_err work_status(struct errbuf *why);
/* The same, after a look at the deadline. A thread that waits spends no steps, and asks this. */
SHOAL_MUST_CHECK enum shoal_err work_poll(struct errbuf *why);

#endif
