#include "server/directory/turns.h"

#include <assert.h>

#define TURN_NS (TURN_MS * UINT64_C(1000000))

void turns_lead(struct turns *t, uint64_t term, uint64_t now_ns)
{
    if (t->term != term) {
        t->term = term;
        t->since_ns = now_ns;
        t->len = 0;
    }
}

static void forget_lost(struct turns *t, uint64_t now_ns)
{
    for (size_t i = t->len; i > 0; i--) {
        if (t->list[i - 1].until_ns <= now_ns) {
            t->list[i - 1] = t->list[--t->len];
        }
    }
}

bool turns_ask(struct turns *t, const struct turn_request *request, bool is_alone, uint64_t now_ns)
{
    assert(t->term != 0);
    forget_lost(t, now_ns);
    size_t at = 0;
    while (at < t->len && t->list[at].what != request->what) {
        at++;
    }
    if (at < t->len && t->list[at].who != request->who) {
        return false;
    }
    if (request->ends) {
        if (at < t->len) {
            t->list[at] = t->list[--t->len];
        }
        return false;
    }
    const bool knows_all = is_alone || now_ns - t->since_ns >= TURN_NS;
    if (at == t->len && (t->len == TURNS_MAX || (!knows_all && !request->has_it))) {
        return false;
    }
    t->len += at == t->len;
    t->list[at].what = request->what;
    t->list[at].who = request->who;
    t->list[at].until_ns = now_ns + TURN_NS;
    return true;
}
