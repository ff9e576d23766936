/* Rate limits: what each algorithm does with the same requests, and what a check costs.
 *
 *     bench_limits burst   the requests of bench/plot_limits.py: algorithm, arrival and begin in ms
 *                          (-1: refused), one a line
 *     bench_limits cost    ns of a core that a check takes, by algorithm and by how many names
 *                          there are; the best of five rounds
 *
 * A check asks one rule, on one thread, and there is one every microsecond. So of one name most are
 * refused, and of 10,000 none. With leases the rule of the one name has room for all, and the time
 * includes the owner's work. */
#include "base/clock.h"
#include "base/rand.h"
#include "limit/lease.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CHECKS 1000000
#define ROUNDS 5
#define NAMES_MAX 10000
/* Between two looks at the leases, as in a server. */
#define LOOK_CHECKS 20000
#define ASKS_MAX 64

static const char *const algorithms[] = { "fixed_window", "sliding_counter", "sliding_log",
                                          "token_bucket", "leaky_bucket",    "leaky_queue" };
#define ALGORITHMS_LEN (sizeof(algorithms) / sizeof(algorithms[0]))

static void must(bool ok, const char *what)
{
    if (!ok) {
        (void)fprintf(stderr, "bench_limits: %s\n", what);
        exit(1);
    }
}

static struct limiter *make(const char *algorithm, const char *quota, struct metrics *metrics)
{
    char text[80];
    struct limit_rules rules;
    struct errbuf why;
    struct limiter *l = NULL;
    (void)snprintf(text, sizeof(text), "r=requests:%s,algorithm=%s", quota, algorithm);
    enum shoal_err rc = limit_rules_parse(slice_from_str(text), &rules, &why);
    const struct limiter_config config = {
        .rules = &rules, .tenants_max = 2 * NAMES_MAX, .rand = rand_system(), .metrics = metrics
    };
    rc = rc == SHOAL_OK ? limiter_local_new(&config, &l, &why) : rc;
    must(rc == SHOAL_OK, rc == SHOAL_OK ? "" : err_why(&why, rc));
    return l;
}

static bool ask(struct limiter *l, const char *name, uint64_t now_ns, struct limit_decision *d)
{
    const struct limit_who who = limit_who_tenant(slice_from_str(name));
    const struct limit_cost cost = { .amount = { [LIMIT_REQUESTS] = 1 } };
    return limiter_check(l, &who, &cost, now_ns, d) == SHOAL_OK && d->allowed;
}

/* --- a burst ---------------------------------------------------------------------------------- */

static int by_time(const void *a, const void *b)
{
    const int x = *(const int *)a;
    const int y = *(const int *)b;
    return (x > y) - (x < y);
}

/* Half of what is allowed all the time, and two bursts around the end of a second. */
static size_t make_arrivals(int ms[64])
{
    size_t n = 0;
    for (int at = 100; at < 3200; at += 200) {
        ms[n++] = at;
    }
    for (int i = 0; i < 15; i++) {
        ms[n++] = 840 + 10 * i;
        ms[n++] = 1040 + 10 * i;
    }
    qsort(ms, n, sizeof(ms[0]), by_time);
    return n;
}

static void print_burst(void)
{
    int ms[64];
    const size_t len = make_arrivals(ms);
    for (size_t a = 0; a < ALGORITHMS_LEN; a++) {
        struct limiter *l = make(algorithms[a], "10/s", NULL);
        for (size_t i = 0; i < len; i++) {
            struct limit_decision d;
            const uint64_t now_ns = (100000 + (uint64_t)ms[i]) * NS_PER_MS;
            const bool allowed = ask(l, "n", now_ns, &d);
            printf("%s %d %" PRId64 "\n", algorithms[a], ms[i],
                   allowed ? ms[i] + (int64_t)(d.wait_ns / NS_PER_MS) : -1);
        }
        limiter_free(l);
    }
}

/* --- the cost of a check ---------------------------------------------------------------------- */

static char names[NAMES_MAX][16];

static double time_checks(const char *algorithm, size_t names_len, struct metrics *metrics)
{
    struct limiter *l = make(algorithm, "1000/s", metrics);
    double best_ns = 1e9;
    uint64_t now_ns = UINT64_C(1) << 40;
    for (int round = 0; round < ROUNDS; round++) {
        size_t allowed = 0;
        const uint64_t start_ns = clock_thread_cpu_ns();
        for (size_t i = 0; i < CHECKS; i++) {
            struct limit_decision d;
            now_ns += 1000;
            allowed += ask(l, names[i * 7919 % names_len], now_ns, &d);
        }
        const double ns = (double)(clock_thread_cpu_ns() - start_ns) / CHECKS;
        best_ns = ns < best_ns ? ns : best_ns;
        must(allowed > 0, "nothing was allowed");
    }
    limiter_free(l);
    return best_ns;
}

/* What a gateway and the owner of its budgets did in the last round. */
struct leasing {
    struct limiter *limiter;
    struct lease_owner *owner;
    size_t waits; /* checks that had to wait for the owner */
    size_t asks;
};

static void carry(struct leasing *g, uint64_t now_ns)
{
    static struct lease_place places[ASKS_MAX];
    static struct lease_ask asks[ASKS_MAX];
    struct lease_reply reply;
    for (size_t len = ASKS_MAX; len == ASKS_MAX; g->asks += len) {
        len = limiter_lease_asks(g->limiter, now_ns, places, asks, ASKS_MAX);
        for (size_t i = 0; i < len; i++) {
            must(lease_owner_answer(g->owner, &asks[i], 0, now_ns, &reply) == SHOAL_OK, "no lease");
            limiter_lease_answer(g->limiter, &places[i], &reply, now_ns);
        }
    }
}

static double time_leased(size_t names_len, struct metrics *metrics, struct leasing *g)
{
    double best_ns = 1e9;
    uint64_t now_ns = UINT64_C(1) << 40;
    g->limiter = make("token_bucket", names_len == 1 ? "2000000/s" : "1000/s", metrics);
    must(lease_owner_new(NAMES_MAX, rand_system(), &g->owner) == SHOAL_OK, "no memory");
    limiter_set_gateways(g->limiter, 4);
    for (int round = 0; round < ROUNDS; round++) {
        const uint64_t start_ns = clock_thread_cpu_ns();
        g->waits = g->asks = 0;
        for (size_t i = 0; i < CHECKS; i++) {
            struct limit_decision d;
            now_ns += 1000;
            while (!ask(g->limiter, names[i * 7919 % names_len], now_ns, &d)) {
                must(d.is_pending, "a check within its limit was refused");
                g->waits++;
                carry(g, now_ns);
            }
            if (i % LOOK_CHECKS == 0) {
                carry(g, now_ns);
            }
        }
        const double ns = (double)(clock_thread_cpu_ns() - start_ns) / CHECKS;
        best_ns = ns < best_ns ? ns : best_ns;
    }
    lease_owner_free(g->owner);
    limiter_free(g->limiter);
    return best_ns;
}

static void print_cost(void)
{
    struct metrics *metrics = NULL;
    struct leasing g;
    must(metrics_new(&metrics) == SHOAL_OK, "no memory");
    for (size_t i = 0; i < NAMES_MAX; i++) {
        (void)snprintf(names[i], sizeof(names[i]), "shop-%zu", i);
    }
    for (size_t a = 0; a < ALGORITHMS_LEN; a++) {
        printf("%s one_ns=%.0f many_ns=%.0f\n", algorithms[a],
               time_checks(algorithms[a], 1, metrics),
               time_checks(algorithms[a], NAMES_MAX, metrics));
    }
    const double one_ns = time_leased(1, metrics, &g);
    const double many_ns = time_leased(NAMES_MAX, metrics, &g);
    printf("token_bucket,leased one_ns=%.0f many_ns=%.0f checks=%d waits=%zu asks=%zu\n", one_ns,
           many_ns, CHECKS, g.waits, g.asks);
    metrics_free(metrics);
}

int main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], "burst") == 0) {
        print_burst();
        return 0;
    }
    if (argc == 2 && strcmp(argv[1], "cost") == 0) {
        print_cost();
        return 0;
    }
    (void)fprintf(stderr, "usage: bench_limits burst|cost\n");
    return 2;
}
