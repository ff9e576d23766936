#include "models/routing/circuit_breaker.h"

#include "base/clock.h"

#include <stddef.h>

#define FAILURES_MAX 3
#define WASTED_MAX_NS (10 * NS_PER_S)
#define PAUSE_MIN_NS (5 * NS_PER_S)
#define PAUSE_MAX_NS (60 * NS_PER_S)
/* A quota may be raised long before the time that a provider has named. */
#define RETRY_AFTER_MAX_S UINT64_C(300)

static struct circuit *find(struct circuit_breaker *b, uint64_t key)
{
    for (size_t i = 0; i < CIRCUITS_MAX; i++) {
        if (b->list[i].failures > 0 && b->list[i].key == key) {
            return &b->list[i];
        }
    }
    return NULL;
}

static struct circuit *add(struct circuit_breaker *b, uint64_t key)
{
    struct circuit *oldest = b->list;
    for (size_t i = 1; i < CIRCUITS_MAX; i++) {
        oldest = b->list[i].failed_ns < oldest->failed_ns ? &b->list[i] : oldest;
    }
    *oldest = (struct circuit){ .key = key };
    return oldest;
}

/* Pauses double with the length of the outage, however many requests fail at once. */
static uint64_t next_pause_ns(const struct circuit *c, uint64_t now_ns)
{
    if (now_ns < c->opened_ns + PAUSE_MIN_NS) {
        return PAUSE_MIN_NS;
    }
    return now_ns - c->opened_ns < PAUSE_MAX_NS ? now_ns - c->opened_ns : PAUSE_MAX_NS;
}

bool circuit_breaker_is_paused(struct circuit_breaker *b, uint64_t key, uint64_t now_ns)
{
    mutex_lock(&b->mutex);
    const struct circuit *c = find(b, key);
    const bool is_paused = c != NULL && now_ns < c->until_ns;
    mutex_unlock(&b->mutex);
    return is_paused;
}

bool circuit_breaker_admit(struct circuit_breaker *b, uint64_t key, uint64_t now_ns)
{
    mutex_lock(&b->mutex);
    struct circuit *c = find(b, key);
    const bool admits = c == NULL || now_ns >= c->until_ns;
    if (admits && c != NULL && c->until_ns != 0) {
        c->until_ns = now_ns + next_pause_ns(c, now_ns);
    }
    mutex_unlock(&b->mutex);
    return admits;
}

static bool note_failure(struct circuit *c, const struct circuit_outcome *o)
{
    c->failures += c->failures < FAILURES_MAX;
    c->wasted_ns += o->ended_ns - o->begun_ns;
    c->failed_ns = o->ended_ns;
    const bool keeps_failing = c->failures == FAILURES_MAX || c->wasted_ns >= WASTED_MAX_NS;
    if (!keeps_failing && o->retry_after_s == 0) {
        return false;
    }
    const bool is_first = c->until_ns == 0;
    c->opened_ns = is_first ? o->ended_ns : c->opened_ns;
    const uint64_t own_ns = keeps_failing ? next_pause_ns(c, o->ended_ns) : 0;
    const uint64_t told_ns = NS_PER_S * (o->retry_after_s < RETRY_AFTER_MAX_S ? o->retry_after_s
                                                                              : RETRY_AFTER_MAX_S);
    c->until_ns = o->ended_ns + (told_ns > own_ns ? told_ns : own_ns);
    return is_first;
}

bool circuit_breaker_note(struct circuit_breaker *b, uint64_t key,
                          const struct circuit_outcome *outcome)
{
    bool is_first = false;
    mutex_lock(&b->mutex);
    struct circuit *c = find(b, key);
    if (outcome->has_failed) {
        is_first = note_failure(c != NULL ? c : add(b, key), outcome);
    } else if (c != NULL && (c->until_ns == 0 || outcome->begun_ns >= c->opened_ns)) {
        /* A long answer that began before the pause says nothing about the model now. */
        *c = (struct circuit){ .key = 0 };
    }
    mutex_unlock(&b->mutex);
    return is_first;
}
