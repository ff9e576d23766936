#include "server/gateway/background.h"

#include "base/hash.h"
#include "server/directory/turns.h"
#include "server/gateway/gateway_config.h"

#define TURN_RENEW_NS UINT64_C(2000000000)
/* The thread never waits longer, so that no deadline is out of the range of the system's clock. */
#define WAIT_MAX_NS UINT64_C(3600000000000)

static void run(void *arg)
{
    struct background *b = arg;
    for (;;) {
        struct catalog_map *m = gateway_map(b->gateway);
        const uint64_t epoch = m->epoch;
        catalog_map_unref(m);
        b->next_ns = b->round(b);
        const uint64_t latest_ns = clock_mono_ns(gateway_clock(b->gateway)) + WAIT_MAX_NS;
        if (gateway_wait_map(b->gateway, epoch, b->next_ns < latest_ns ? b->next_ns : latest_ns) ==
            SHOAL_ECANCELED) {
            return;
        }
    }
}

enum shoal_err background_start(struct background *b, struct errbuf *why)
{
    return thread_start(&b->thread, b->name, run, b, why);
}

void background_join(struct background *b)
{
    thread_join(&b->thread);
}

static void ask(struct background *b, bool ends)
{
    b->who = b->who != 0 ? b->who : rand_u64(gateway_rand(b->gateway)) | 1;
    const struct turn_request request = {
        .what = hash64(b->name, strlen(b->name)), .who = b->who, .has_it = b->has_turn, .ends = ends
    };
    bool has_it = false;
    b->asked_ns = clock_mono_ns(gateway_clock(b->gateway));
    const enum shoal_err rc = directory_turn(gateway_parts(b->gateway)->directory, &request,
                                             b->asked_ns + TURN_RENEW_NS, &has_it, NULL);
    b->has_turn = rc == SHOAL_OK && has_it && !ends;
}

bool background_has_turn(struct background *b)
{
    if (atomic_load(gateway_parts(b->gateway)->stopping)) {
        return false;
    }
    if (!b->has_turn || clock_mono_ns(gateway_clock(b->gateway)) > b->asked_ns + TURN_RENEW_NS) {
        ask(b, false);
    }
    return b->has_turn;
}

void background_end_turn(struct background *b)
{
    if (b->has_turn) {
        ask(b, true);
    }
}
