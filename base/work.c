#include "base/work.h"

#include <assert.h>

/* The first check comes soon, because a request may have thousands of parts with a meter each. */
#define FIRST_CHECK_STEPS (UINT64_C(1) << 14)
#define CHECK_STEPS (UINT64_C(1) << 20)

static _Thread_local struct work_meter *current;

static void plan_check(struct work_meter *m, uint64_t steps)
{
    m->next_check = m->steps + steps;
    if (m->steps_max != 0 && m->next_check > m->steps_max) {
        m->next_check = m->steps_max + 1;
    }
}

void work_begin(struct work_meter *m)
{
    m->outer = current;
    plan_check(m, FIRST_CHECK_STEPS);
    current = m;
}

enum shoal_err work_end(struct work_meter *m, enum shoal_err rc, struct errbuf *why)
{
    assert(current == m);
    const enum shoal_err stopped = work_status(why);
    current = m->outer;
    (void)work_spend(m->steps); /* the outer meter remembers a stop */
    return stopped != SHOAL_OK ? stopped : rc;
}

struct work_meter *work_exchange(struct work_meter *m)
{
    struct work_meter *former = current;
    current = m;
    return former;
}

static bool check(struct work_meter *m)
{
    if (m->stopped == SHOAL_OK && m->steps_max != 0 && m->steps > m->steps_max) {
        m->stopped = SHOAL_ETOOBIG;
    }
    for (const struct work_meter *o = m; o != NULL && m->stopped == SHOAL_OK; o = o->outer) {
        m->stopped = o->check != NULL ? o->check(o->arg) : SHOAL_OK;
    }
    if (m->stopped == SHOAL_OK) {
        plan_check(m, CHECK_STEPS);
    }
    return m->stopped == SHOAL_OK;
}

bool work_spend(uint64_t steps)
{
    struct work_meter *m = current;
    if (m == NULL) {
        return true;
    }
    if (m->stopped != SHOAL_OK) {
        return false;
    }
    m->steps += steps;
    return m->steps < m->next_check || check(m);
}

enum shoal_err work_status(struct errbuf *why)
{
    const enum shoal_err rc = current == NULL ? SHOAL_OK : current->stopped;
    return rc == SHOAL_OK ? rc : err_set(why, rc, "%s", err_text(rc));
}

enum shoal_err work_poll(struct errbuf *why)
{
    if (current != NULL) {
        (void)check(current);
    }
    return work_status(why);
}
