/* Four gateways that keep one limit together, in one thread: each with a clock of its own, killed
 * and restarted at random, over a network that delays, loses and cuts. A checker reads the log of
 * all grants. SHOAL_TEST_ROUNDS=100 runs a hundred times as many histories. */
#include "tests/limit/limiter_support.h"

#include "base/mem.h"
#include "limit/budget.h"
#include "limit/lease.h"
#include "tests/support/clock_manual.h"
#include "tests/support/rounds.h"
#include "tests/support/seed.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define GATEWAYS 4
#define MESSAGES_MAX 4096
#define GRANTS_MAX 400000
#define BUDGETS 10
#define LOG 5   /* the first of those that are no bucket */
#define QUEUE 7 /* what is granted waits, and is logged when it begins */
#define HELD 8  /* the first of those that are held */
#define RUNNING_MAX 1000

__extension__ typedef unsigned __int128 wide;

static const char *const texts[BUDGETS] = {
    "a=requests:100/s,burst=200,exact",
    "a=requests:10/s,exact",
    "a=requests:5/s,burst=1,exact",
    "a=requests:600/min,burst=50,exact",
    "a=requests:2000/s,burst=100,exact",
    "a=requests:40/5s,algorithm=sliding_log,exact",
    "a=requests:40/5s,algorithm=fixed_window,exact",
    "a=requests:50/s,burst=20,algorithm=leaky_queue,exact",
    "a=concurrent_requests:8,exact",
    "a=concurrent_requests:1,exact",
};

struct gateway_sim {
    struct limiter *limiter; /* NULL: it is down */
    struct lease_owner *owner;
    uint64_t ahead_ns; /* of its clock */
    uint64_t life;     /* a message to an earlier life is lost */
    uint64_t since_ns; /* by its clock */
    uint64_t back_at_ns;
    uint64_t cut_until_ns; /* from all others */
    bool is_idle[BUDGETS]; /* nobody asks for it here now */
};

struct message {
    uint64_t at_ns;
    size_t from, to;
    uint64_t from_life;
    bool is_reply;
    struct lease_place place;
    struct lease_ask ask;
    struct lease_reply reply;
};

struct grant {
    uint64_t at_ns;
    size_t budget;
    uint64_t amount;
};

/* A request that holds a place. */
struct running {
    size_t gateway, budget;
    uint64_t life; /* of the gateway: it ends with it */
    uint64_t ends_ns;
    struct limit_reservation reservation;
};

struct world {
    struct rand_seeded rand;
    uint64_t now_ns;
    unsigned lost_percent;
    bool is_calm; /* nothing fails */
    struct gateway_sim gateways[GATEWAYS];
    struct limit_rules rules[BUDGETS];
    struct message *messages;
    size_t messages_len;
    struct grant *grants;
    size_t grants_len;
    struct running running[RUNNING_MAX];
    size_t running_len;
    uint64_t held_ms[BUDGETS][GATEWAYS];
};

static const uint64_t members[GATEWAYS] = { 11, 22, 33, 44 };

static uint64_t below(struct world *w, uint64_t n)
{
    return rand_below(&w->rand.source, n);
}

/* --- gateways --------------------------------------------------------------------------------- */

static uint64_t clock_of(const struct world *w, size_t g)
{
    return w->now_ns + w->gateways[g].ahead_ns;
}

static void start(struct world *w, size_t g)
{
    struct gateway_sim *s = &w->gateways[g];
    s->limiter = limiter_of("", 100);
    limiter_set_gateways(s->limiter, GATEWAYS);
    assert_int_equal(lease_owner_new(100, &w->rand.source, &s->owner), SHOAL_OK);
    s->ahead_ns = below(w, NS_PER_S);
    s->life++;
    s->since_ns = clock_of(w, g);
}

static void stop(struct gateway_sim *s)
{
    limiter_free(s->limiter);
    lease_owner_free(s->owner);
    s->limiter = NULL;
    s->owner = NULL;
}

static void fail_at_random(struct world *w, size_t g)
{
    struct gateway_sim *s = &w->gateways[g];
    if (s->limiter == NULL && w->now_ns >= s->back_at_ns) {
        start(w, g);
    } else if (s->limiter != NULL && below(w, 2000) == 0) {
        stop(s);
        s->back_at_ns = w->now_ns + below(w, below(w, 2) == 0 ? 3 * NS_PER_S : 50 * NS_PER_MS);
    }
    if (below(w, 6000) == 0) {
        s->cut_until_ns = w->now_ns + below(w, 2 * NS_PER_S);
    }
}

static struct limit_who who_has(const struct world *w, size_t budget)
{
    static const char *const names[BUDGETS] = { "s0", "s1", "s2", "s3", "s4",
                                                "s5", "s6", "s7", "s8", "s9" };
    return (struct limit_who){ .len = 1,
                               .levels = { { .name = slice_from_str(names[budget]),
                                             .rules = &w->rules[budget] } } };
}

/* Ends requests whose time is over. Those of a gateway that was killed have ended with it. */
static void end_running(struct world *w)
{
    static const struct limit_cost nothing;
    uint64_t held[BUDGETS] = { 0 };
    for (size_t i = 0; i < w->running_len;) {
        struct running *r = &w->running[i];
        struct gateway_sim *g = &w->gateways[r->gateway];
        const bool is_there = g->limiter != NULL && g->life == r->life;
        if (is_there && r->ends_ns > w->now_ns) {
            held[r->budget]++;
            w->held_ms[r->budget][r->gateway]++;
            i++;
            continue;
        }
        if (is_there) {
            const struct limit_who who = who_has(w, r->budget);
            limiter_settle(g->limiter, &who, &r->reservation, &nothing, clock_of(w, r->gateway));
        }
        *r = w->running[--w->running_len];
    }
    for (size_t b = HELD; b < BUDGETS; b++) {
        if (held[b] > w->rules[b].rules[0].quota) {
            fail_msg("%s: %llu at %llu ms", texts[b], (unsigned long long)held[b],
                     (unsigned long long)(w->now_ns / NS_PER_MS));
        }
    }
}

/* While links may be cut no request lasts for so long that its lease could end before it. */
static void hold(struct world *w, size_t g, size_t budget)
{
    const struct limit_who who = who_has(w, budget);
    const struct limit_cost cost = { .amount = { [LIMIT_CONCURRENT_REQUESTS] = 1 } };
    struct limit_decision d;
    assert_int_equal(limiter_check(w->gateways[g].limiter, &who, &cost, clock_of(w, g), &d),
                     SHOAL_OK);
    if (d.allowed) {
        const uint64_t ms = 1 + below(w, w->is_calm ? 800 : 90);
        assert_true(w->running_len < RUNNING_MAX);
        w->running[w->running_len++] = (struct running){ g, budget, w->gateways[g].life,
                                                         w->now_ns + ms * NS_PER_MS,
                                                         d.reservation };
    }
}

/* Asks as a request would; one that has to wait for its owner comes again with the next step. */
static void request(struct world *w, size_t g, size_t budget)
{
    if (budget >= HELD) {
        hold(w, g, budget);
        return;
    }
    const struct limit_who who = who_has(w, budget);
    const uint64_t most = budget == QUEUE ? 1 : w->rules[budget].rules[0].burst;
    const struct limit_cost cost = {
        .amount = { below(w, w->is_calm ? 1000 : 8) == 0 ? 1 + below(w, most) : 1 }
    };
    struct limit_decision d;
    assert_int_equal(limiter_check(w->gateways[g].limiter, &who, &cost, clock_of(w, g), &d),
                     SHOAL_OK);
    if (d.allowed) {
        assert_true(w->grants_len < GRANTS_MAX);
        w->grants[w->grants_len++] = (struct grant){ w->now_ns + d.wait_ns, budget,
                                                     cost.amount[0] };
    }
}

/* --- the network ------------------------------------------------------------------------------ */

static void post(struct world *w, struct message m)
{
    const bool is_lost = m.from != m.to && below(w, 100) < w->lost_percent;
    if (!is_lost && w->messages_len < MESSAGES_MAX) {
        m.at_ns = w->now_ns + (m.from == m.to ? 0 : below(w, w->is_calm ? 2 : 40) * NS_PER_MS);
        w->messages[w->messages_len++] = m;
    }
}

static void send_asks(struct world *w, size_t g)
{
    struct gateway_sim *s = &w->gateways[g];
    struct lease_place places[BUDGETS];
    struct lease_ask asks[BUDGETS];
    const size_t len = limiter_lease_asks(s->limiter, clock_of(w, g), places, asks, BUDGETS);
    for (size_t i = 0; i < len; i++) {
        const size_t owner = lease_owner_of(members, GATEWAYS, asks[i].kind,
                                            slice_make(asks[i].name, asks[i].name_len),
                                            &asks[i].rule);
        post(
            w,
            (struct message){
                .from = g, .to = owner, .from_life = s->life, .place = places[i], .ask = asks[i] });
    }
}

static void deliver(struct world *w, struct message m)
{
    struct gateway_sim *to = &w->gateways[m.to];
    const bool is_cut = m.from != m.to && (w->gateways[m.from].cut_until_ns > w->now_ns ||
                                           to->cut_until_ns > w->now_ns);
    if (to->limiter == NULL || is_cut) {
        return;
    }
    if (m.is_reply) {
        if (to->life == m.from_life) {
            limiter_lease_answer(to->limiter, &m.place, &m.reply, clock_of(w, m.to));
        }
        return;
    }
    if (lease_owner_answer(to->owner, &m.ask, to->since_ns, clock_of(w, m.to), &m.reply) ==
        SHOAL_OK) {
        m.is_reply = true;
        const size_t asker = m.from;
        m.from = m.to;
        m.to = asker;
        post(w, m);
    }
}

static void deliver_due(struct world *w)
{
    for (size_t i = 0; i < w->messages_len;) {
        if (w->messages[i].at_ns > w->now_ns) {
            i++;
            continue;
        }
        const struct message m = w->messages[i];
        w->messages[i] = w->messages[--w->messages_len];
        deliver(w, m);
    }
}

/* --- the checker ------------------------------------------------------------------------------ */

/* For every span of the log: no more than burst + quota * T / window. That holds for all spans if
 * and only if a bucket which leaks at the quota's rate never runs over. Returns what was granted.
 */
static uint64_t check_log(const struct world *w, size_t budget)
{
    const struct limit_rule *r = &w->rules[budget].rules[0];
    const wide token = (wide)r->window_s * NS_PER_S;
    wide level = 0;
    uint64_t last_ns = 0;
    uint64_t total = 0;
    for (size_t i = 0; i < w->grants_len; i++) {
        const struct grant *g = &w->grants[i];
        if (g->budget != budget) {
            continue;
        }
        const wide leaked = (wide)(g->at_ns - last_ns) * r->quota;
        level = (level > leaked ? level - leaked : 0) + g->amount * token;
        if (level > r->burst * token) {
            fail_msg("%s: over the bound at %llu ms", texts[budget],
                     (unsigned long long)(g->at_ns / NS_PER_MS));
        }
        last_ns = g->at_ns;
        total += g->amount;
    }
    return total;
}

/* A log holds its bound in every span of the window's length. A window counts from when its owner
 * lends something, which may be used LEASE_MS later; so its spans are shorter by that. */
static uint64_t check_spans(const struct world *w, size_t budget, uint64_t most)
{
    const uint64_t late_ms = budget == LOG ? 0 : LEASE_MS;
    const uint64_t span_ns = (w->rules[budget].rules[0].window_s * 1000u - late_ms) * NS_PER_MS;
    uint64_t in_span = 0;
    uint64_t total = 0;
    for (size_t first = 0, i = 0; i < w->grants_len; i++) {
        const struct grant *g = &w->grants[i];
        if (g->budget != budget) {
            continue;
        }
        in_span += g->amount;
        total += g->amount;
        for (; w->grants[first].at_ns + span_ns <= g->at_ns; first++) {
            in_span -= w->grants[first].budget == budget ? w->grants[first].amount : 0;
        }
        if (in_span > most) {
            fail_msg("%s: over the bound at %llu ms", texts[budget],
                     (unsigned long long)(g->at_ns / NS_PER_MS));
        }
    }
    return total;
}

static int by_time(const void *a, const void *b)
{
    const uint64_t x = ((const struct grant *)a)->at_ns;
    const uint64_t y = ((const struct grant *)b)->at_ns;
    return (x > y) - (x < y);
}

/* What a queue lets begin in any span: quota * T / window and one request. Those that come in later
 * than their lease begin at once, so a span may have what is due in `late_ms` more. */
static uint64_t check_queue(struct world *w, uint64_t late_ms)
{
    const struct limit_rule *r = &w->rules[QUEUE].rules[0];
    const uint64_t apart_ns = r->window_s * NS_PER_S / r->quota;
    uint64_t last_ns = 0; /* when all that has begun would have flowed out */
    uint64_t total = 0;
    for (size_t i = 0; i < w->grants_len; i++) {
        const struct grant *g = &w->grants[i];
        if (g->budget == QUEUE) {
            if (last_ns > g->at_ns + late_ms * NS_PER_MS) {
                fail_msg("%s: too many begin at %llu ms", texts[QUEUE],
                         (unsigned long long)(g->at_ns / NS_PER_MS));
            }
            last_ns = (last_ns > g->at_ns ? last_ns : g->at_ns) + g->amount * apart_ns;
            total += g->amount;
        }
    }
    return total;
}

/* --- histories -------------------------------------------------------------------------------- */

static void world_run(struct world *w, uint64_t seed, uint64_t ms, bool is_calm)
{
    *w = (struct world){ .is_calm = is_calm, .lost_percent = is_calm ? 0 : 5 };
    rand_seeded_init(&w->rand, seed);
    w->now_ns = 50 * NS_PER_S;
    w->messages = mem_calloc(MESSAGES_MAX, sizeof(*w->messages));
    w->grants = mem_calloc(GRANTS_MAX, sizeof(*w->grants));
    assert_true(w->messages != NULL && w->grants != NULL);
    for (size_t i = 0; i < BUDGETS; i++) {
        assert_int_equal(limit_rules_parse(slice_from_str(texts[i]), &w->rules[i], NULL), SHOAL_OK);
    }
    for (size_t g = 0; g < GATEWAYS; g++) {
        start(w, g);
    }
    for (uint64_t step = 0; step < ms; step++) {
        end_running(w);
        for (size_t g = 0; g < GATEWAYS; g++) {
            if (!is_calm) {
                fail_at_random(w, g);
            }
            for (size_t b = 0; w->gateways[g].limiter != NULL && b < BUDGETS; b++) {
                bool *is_idle = &w->gateways[g].is_idle[b];
                *is_idle = !is_calm && (below(w, 200) == 0 ? !*is_idle : *is_idle);
                if (!*is_idle) {
                    request(w, g, b);
                }
            }
            if (w->gateways[g].limiter != NULL) {
                send_asks(w, g);
            }
        }
        deliver_due(w);
        w->now_ns += NS_PER_MS;
    }
    qsort(w->grants, w->grants_len, sizeof(w->grants[0]), by_time);
}

static void world_end(struct world *w)
{
    for (size_t g = 0; g < GATEWAYS; g++) {
        stop(&w->gateways[g]);
    }
    mem_free(w->messages);
    mem_free(w->grants);
}

static void test_no_failure_lets_more_pass_than_the_limit(void **state)
{
    (void)state;
    static struct world w;
    const uint64_t seed = test_seed();
    const char *given = getenv("SHOAL_TEST_ROUNDS");
    const long rounds = given == NULL ? test_rounds(1, 3) : 3 * strtol(given, NULL, 10);
    for (long round = 0; round < rounds; round++) {
        world_run(&w, seed + (uint64_t)round, 20000, false);
        for (size_t b = 0; b < LOG; b++) {
            assert_true(check_log(&w, b) > 0);
        }
        (void)check_spans(&w, LOG, 40);
        (void)check_spans(&w, LOG + 1, 80);
        assert_true(check_queue(&w, LEASE_MS) > 0);
        world_end(&w);
    }
}

/* Demand is a thousand requests a second at each gateway: more than any of these limits but one. */
static void test_under_steady_demand_nothing_of_the_quota_is_lost(void **state)
{
    (void)state;
    static struct world w;
    const uint64_t seconds = 30;
    world_run(&w, test_seed(), seconds * 1000, true);
    assert_in_range(check_spans(&w, LOG, 40), 160, 240);
    assert_in_range(check_spans(&w, LOG + 1, 80), 160, 240);
    const uint64_t queued = check_queue(&w, 25);
    print_message("%s: %llu\n", texts[QUEUE], (unsigned long long)queued);
    assert_true(queued >= 50 * (seconds - 2) * 99 / 100);
    for (size_t b = HELD; b < BUDGETS; b++) {
        uint64_t held_ms = 0;
        for (size_t g = 0; g < GATEWAYS; g++) {
            print_message("%s: %llu ms at %zu\n", texts[b], (unsigned long long)w.held_ms[b][g], g);
            held_ms += w.held_ms[b][g];
            assert_true(w.held_ms[b][g] > 0);
        }
        assert_true(held_ms >= w.rules[b].rules[0].quota * (seconds * 1000 - LEASE_MS) * 9 / 10);
    }
    for (size_t b = 0; b < LOG; b++) {
        const struct limit_rule *r = &w.rules[b].rules[0];
        /* Buckets begin to fill when the leases of an earlier life would be over. */
        const uint64_t due = r->quota * (seconds * 1000 - LEASE_MS) / (r->window_s * 1000u);
        const uint64_t granted = check_log(&w, b);
        print_message("%s: %llu of %llu\n", texts[b], (unsigned long long)granted,
                      (unsigned long long)due);
        assert_true(granted * 100 >= due * 99 - 100);
    }
    world_end(&w);
}

static void test_without_its_owner_a_gateway_lets_its_share_pass(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("a=requests:40/s; b=requests:1000/s,exact", 10);
    struct lease_place places[4];
    struct lease_ask asks[4];
    uint64_t granted = 0;
    limiter_set_gateways(l, GATEWAYS);
    for (uint64_t ms = 0; ms < 3000; ms++) {
        const struct limit_who who = { .len = 1, .levels = { { .name = SLICE_LIT("t") } } };
        const struct limit_cost cost = { .amount = { 1 } };
        struct limit_decision d;
        assert_int_equal(limiter_check(l, &who, &cost, (1000 + ms) * NS_PER_MS, &d), SHOAL_OK);
        assert_false(d.allowed); /* for b refuses */
        const size_t len = limiter_lease_asks(l, (1000 + ms) * NS_PER_MS, places, asks, 4);
        assert_true(len <= 2);
    }
    limiter_free(l);
    l = limiter_of("a=requests:40/s", 10);
    limiter_set_gateways(l, GATEWAYS);
    for (uint64_t ms = 0; ms < 3200; ms++) {
        granted += ask(l, "t", 1, 0, (1000 + ms) * NS_PER_MS).allowed;
        (void)limiter_lease_asks(l, (1000 + ms) * NS_PER_MS, places, asks, 4);
    }
    /* A quarter of the burst and of the quota, once the owner is known to be away. */
    assert_in_range(granted, 38, 40);
    limiter_free(l);
}

/* One gateway's asks, answered at once. Returns how many there were. */
static size_t carry(struct limiter *l, struct lease_owner *owner, uint64_t now_ns)
{
    struct lease_place places[4];
    struct lease_ask asks[4];
    struct lease_reply reply;
    const size_t len = limiter_lease_asks(l, now_ns, places, asks, 4);
    for (size_t i = 0; i < len; i++) {
        if (owner != NULL) {
            assert_int_equal(lease_owner_answer(owner, &asks[i], 0, now_ns, &reply), SHOAL_OK);
        }
        limiter_lease_answer(l, &places[i], owner == NULL ? NULL : &reply, now_ns);
    }
    return len;
}

/* The bucket is empty when its owner stops, and each gateway begins with its part of a full one.
 * When the owner goes on, its own has filled. */
static void test_one_more_burst_passes_when_the_owner_goes_and_when_it_is_back(void **state)
{
    (void)state;
    enum { QUOTA = 2, BURST = 10, PHASE_MS = 10000 };
    struct limiter *l[GATEWAYS];
    struct lease_owner *owner = NULL;
    int64_t level = 0; /* of a bucket that leaks at the quota's rate, in thousandths */
    int64_t most[3] = { 0 };
    assert_int_equal(lease_owner_new(10, rand_system(), &owner), SHOAL_OK);
    for (size_t g = 0; g < GATEWAYS; g++) {
        l[g] = limiter_of("a=requests:2/s,burst=10", 10);
        limiter_set_gateways(l[g], GATEWAYS);
    }
    for (uint64_t ms = 1; ms < 3 * PHASE_MS; ms++) {
        const size_t phase = ms / PHASE_MS;
        level = level > QUOTA ? level - QUOTA : 0;
        for (size_t g = 0; g < GATEWAYS; g++) {
            level += ask(l[g], "t", 1, 0, ms * NS_PER_MS).allowed ? 1000 : 0;
            (void)carry(l[g], phase == 1 ? NULL : owner, ms * NS_PER_MS);
        }
        most[phase] = level > most[phase] ? level : most[phase];
    }
    assert_true(most[0] <= BURST * 1000);
    assert_in_range(most[1], BURST * 1000 + 1, 2 * BURST * 1000);
    assert_in_range(most[2], 2 * BURST * 1000 + 1, 3 * BURST * 1000);
    for (size_t g = 0; g < GATEWAYS; g++) {
        limiter_free(l[g]);
    }
    lease_owner_free(owner);
}

/* Half of what the rule allows, with a look at the leases every 20 ms. */
static void test_under_steady_demand_no_request_waits_for_the_owner(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("a=requests:2000/s", 10);
    struct lease_owner *owner = NULL;
    size_t messages = 0;
    assert_int_equal(lease_owner_new(10, rand_system(), &owner), SHOAL_OK);
    limiter_set_gateways(l, GATEWAYS);
    assert_true(ask(l, "t", 1, 0, NS_PER_S).is_pending);
    for (uint64_t ms = 1000; ms < 11000; ms++) {
        messages += ms % 20 == 0 ? carry(l, owner, ms * NS_PER_MS) : 0;
        assert_true(ask(l, "t", 1, 0, ms * NS_PER_MS).allowed);
    }
    assert_true(messages <= 200);
    lease_owner_free(owner);
    limiter_free(l);
}

static void test_a_window_that_is_used_up_says_when_there_is_more(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("a=requests:60/min,algorithm=fixed_window", 10);
    struct lease_owner *owner = NULL;
    const uint64_t now_ns = 70 * NS_PER_S;
    struct limit_decision d;
    assert_int_equal(lease_owner_new(10, rand_system(), &owner), SHOAL_OK);
    limiter_set_gateways(l, GATEWAYS);
    for (uint64_t i = 0; i < 2; i++) {
        assert_true(ask(l, "t", i == 0 ? 60 : 1, 0, now_ns + i * NS_PER_S).is_pending);
        assert_int_equal(carry(l, owner, now_ns + i * NS_PER_S), 1);
        d = ask(l, "t", i == 0 ? 60 : 1, 0, now_ns + i * NS_PER_S);
    }
    assert_int_equal(d.retry_after_ms, 49000);
    assert_int_equal(d.statuses[0].more_after_ms, 49000);
    lease_owner_free(owner);
    limiter_free(l);
}

static void test_a_request_that_is_woken_early_asks_for_one_turn_of_a_queue(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("a=requests:1/s,burst=9,algorithm=leaky_queue", 10);
    const struct limit_who who = limit_who_tenant(SLICE_LIT("t"));
    struct limit_cost cost = { .amount = { [LIMIT_REQUESTS] = 1 } };
    struct limit_decision d;
    struct lease_place place;
    struct lease_ask asked;
    limiter_set_gateways(l, GATEWAYS);
    for (; cost.waited_ns < 3 * NS_PER_MS; cost.waited_ns += NS_PER_MS) {
        for (int request = 0; request < 2; request++) {
            assert_int_equal(limiter_check(l, &who, &cost, NS_PER_S + cost.waited_ns, &d),
                             SHOAL_OK);
            assert_true(d.is_pending);
        }
    }
    assert_int_equal(limiter_lease_asks(l, NS_PER_S + cost.waited_ns, &place, &asked, 1), 1);
    assert_int_equal(asked.want, 2);
    limiter_free(l);
}

struct early_wakeups {
    struct clock_manual time;
    struct limiter *limiter;
    unsigned waits;
    struct lease_ask asked;
};

/* Answers for an account that is gone end two waits, so that the request is checked again. During
 * the third the owner is asked, and does not answer. */
static bool wake_twice_then_ask(void *arg, uint64_t until_ns)
{
    struct early_wakeups *w = arg;
    struct lease_place place;
    (void)until_ns;
    clock_manual_advance_ns(&w->time, NS_PER_MS);
    if (++w->waits < 3) {
        const struct lease_place gone = { .serial = UINT64_MAX };
        limiter_lease_answer(w->limiter, &gone, NULL, w->time.now_ns);
        return true;
    }
    assert_int_equal(limiter_lease_asks(w->limiter, w->time.now_ns, &place, &w->asked, 1), 1);
    return false;
}

static void test_a_request_that_begins_late_asks_for_one_turn_of_a_queue(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("a=requests:1/s,burst=9,algorithm=leaky_queue", 10);
    struct early_wakeups w = { .limiter = l };
    const struct limit_who who = limit_who_tenant(SLICE_LIT("t"));
    struct budget b;
    struct errbuf why;
    uint64_t wait_ns = 0;
    limiter_set_gateways(l, GATEWAYS);
    clock_manual_init(&w.time, NS_PER_S);
    w.time.meanwhile = wake_twice_then_ask;
    w.time.arg = &w;
    budget_init(&b, l, &who, &w.time.clock);
    assert_int_equal(budget_begin(&b, &wait_ns, &why), SHOAL_OK);
    clock_manual_advance_ns(&w.time, 1);
    assert_int_equal(budget_enter(&b, 0, &why), SHOAL_EUNAVAILABLE);
    assert_int_equal(w.asked.want, 1);
    budget_leave(&b, 0, true);
    limiter_free(l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_no_failure_lets_more_pass_than_the_limit, teardown),
        cmocka_unit_test_teardown(test_under_steady_demand_nothing_of_the_quota_is_lost, teardown),
        cmocka_unit_test_teardown(test_without_its_owner_a_gateway_lets_its_share_pass, teardown),
        cmocka_unit_test_teardown(
            test_one_more_burst_passes_when_the_owner_goes_and_when_it_is_back, teardown),
        cmocka_unit_test_teardown(test_under_steady_demand_no_request_waits_for_the_owner,
                                  teardown),
        cmocka_unit_test_teardown(test_a_window_that_is_used_up_says_when_there_is_more, teardown),
        cmocka_unit_test_teardown(test_a_request_that_is_woken_early_asks_for_one_turn_of_a_queue,
                                  teardown),
        cmocka_unit_test_teardown(test_a_request_that_begins_late_asks_for_one_turn_of_a_queue,
                                  teardown),
    };
    return cmocka_run_group_tests_name("leases", tests, NULL, NULL);
}
