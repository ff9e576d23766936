#include "shard/segment/current.h"

#include <assert.h>

void current_init(struct current *c)
{
    *c = (struct current){ .generation = NULL };
    mutex_init(&c->lock);
    cond_init(&c->replaced);
    cond_init(&c->readers_left);
}

void current_release(struct current *c)
{
    assert(c->readers == 0);
    generation_unref(c->generation);
    cond_release(&c->readers_left);
    cond_release(&c->replaced);
    mutex_release(&c->lock);
}

void current_replace(struct current *c, struct generation *g)
{
    assert(generation_is_valid(g));
    mutex_lock(&c->lock);
    struct generation *old = c->generation;
    assert(old == NULL || old->applied <= g->applied);
    c->generation = g;
    cond_broadcast(&c->replaced);
    mutex_unlock(&c->lock);
    generation_unref(old);
}

struct generation *current_pin(struct current *c)
{
    mutex_lock(&c->lock);
    struct generation *g = generation_ref(c->generation);
    mutex_unlock(&c->lock);
    return g;
}

struct generation *current_enter(struct current *c)
{
    mutex_lock(&c->lock);
    assert(!c->closed);
    c->readers++;
    struct generation *g = generation_ref(c->generation);
    mutex_unlock(&c->lock);
    return g;
}

void current_leave(struct current *c, struct generation *g)
{
    generation_unref(g);
    mutex_lock(&c->lock);
    assert(c->readers > 0);
    if (--c->readers == 0) {
        cond_broadcast(&c->readers_left);
    }
    mutex_unlock(&c->lock);
}

void current_wait_applied(struct current *c, uint64_t index, const struct clock *clock,
                          uint64_t until_ns)
{
    bool in_time = true;
    mutex_lock(&c->lock);
    while (c->generation->applied < index && in_time) {
        in_time = clock_wait_until(clock, &c->replaced, &c->lock, until_ns);
    }
    mutex_unlock(&c->lock);
}

void current_wait_readers(struct current *c)
{
    mutex_lock(&c->lock);
    while (c->readers > 0) { /* each has its own deadline */
        cond_wait(&c->readers_left, &c->lock);
    }
    mutex_unlock(&c->lock);
}

void current_close(struct current *c)
{
    mutex_lock(&c->lock);
    c->closed = true;
    mutex_unlock(&c->lock);
    current_wait_readers(c);
}
