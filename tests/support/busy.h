/* Busy: a wait that stands for computing, and so keeps the thread's slot (base/pool_wait.h). */
#ifndef SHOAL_TESTS_SUPPORT_BUSY_H
#define SHOAL_TESTS_SUPPORT_BUSY_H

#include "base/thread.h"

static inline void busy_cond_wait(struct cond *c, struct mutex *m)
{
    (void)pthread_cond_wait(&c->c, &m->m);
#ifndef NDEBUG
    m->holder = (uintptr_t)pthread_self();
#endif
}

#endif
