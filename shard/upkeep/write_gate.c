#include "shard/upkeep/write_gate.h"

#include <assert.h>

void write_gate_init(struct write_gate *g)
{
    *g = (struct write_gate){ .newest = NULL };
    mutex_init(&g->mutex);
    cond_init(&g->left);
}

void write_gate_release(struct write_gate *g)
{
    assert(g->newest == NULL);
    cond_release(&g->left);
    mutex_release(&g->mutex);
}

static bool may_enter(const struct write_gate *g, const struct write_ticket *t)
{
    for (const struct write_ticket *o = t->older; o != NULL && g->exclusive_len > 0; o = o->older) {
        if (t->is_exclusive || o->is_exclusive) {
            return false;
        }
    }
    return true;
}

bool write_gate_enter(struct write_gate *g, struct write_ticket *t, const struct clock *clock,
                      uint64_t deadline_ns)
{
    mutex_lock(&g->mutex);
    t->older = g->newest;
    t->newer = NULL;
    if (t->older != NULL) {
        t->older->newer = t;
    }
    g->newest = t;
    g->exclusive_len += t->is_exclusive;
    bool in_time = true;
    while (in_time && !may_enter(g, t)) {
        if (deadline_ns == 0) {
            cond_wait(&g->left, &g->mutex);
        } else {
            in_time = clock_wait_until(clock, &g->left, &g->mutex, deadline_ns);
        }
    }
    mutex_unlock(&g->mutex);
    if (!in_time) {
        write_gate_leave(g, t);
    }
    return in_time;
}

void write_gate_leave(struct write_gate *g, struct write_ticket *t)
{
    mutex_lock(&g->mutex);
    if (t->older != NULL) {
        t->older->newer = t->newer;
    }
    if (t->newer != NULL) {
        t->newer->older = t->older;
    } else {
        g->newest = t->older;
    }
    if (g->exclusive_len > 0) { /* else nobody waits */
        cond_broadcast(&g->left);
    }
    g->exclusive_len -= t->is_exclusive;
    mutex_unlock(&g->mutex);
}
