/* Search latency while rows pour in.
 *
 *     bench_ingest --base FILE --query FILE --dim N [--rows N] [--work DIR] [--batch N] [--pin]
 *
 * Half of the rows are loaded and optimized, and the queries asked one after another: that is the
 * idle shard. Then the other half is written as fast as the shard takes it, while the same queries
 * are asked over and over. Of each batch one point is asked for at once: what was acknowledged must
 * be its own nearest neighbour. At last all rows are optimized and asked again, since twice the
 * rows take longer in an idle shard, too. With --pin all that writes and builds shares one core,
 * and the queries have another. Times are told twice: as the clock has them, and as CPU time of the
 * asking thread, which other programs on the machine change little. FILEs hold rows of
 * little-endian 32-bit floats, of length 1. Every line printed is `name key=value ...`. */
#include "bench/shard_rig.h"
#include "bench/times.h"

#include "base/thread.h"

#include <getopt.h>
#include <sched.h>
#include <stdatomic.h>
#include <time.h>

#define K 10
#define IDLE_PASSES 20
#define TIMES_MAX (8u << 20)

struct options {
    const char *base;
    const char *query;
    const char *work;
    uint32_t dim;
    size_t rows, batch;
    bool pin;
};

struct ingest {
    struct rig rig;
    const struct options *o;
    struct rig_rows base, queries;
    size_t first; /* row to begin with */
    uint64_t began_ns, ended_ns;
    uint64_t missed; /* acknowledged and not found by the next query */
    uint64_t growing_most, segments_most;
    atomic_bool done;
};

static void pin_to(unsigned core)
{
    cpu_set_t set;
    CPU_ZERO(&set);
    CPU_SET(core, &set);
    if (sched_setaffinity(0, sizeof(set), &set) != 0) {
        rig_die("--pin", "cannot stay on one core");
    }
}

static size_t ask(struct ingest *in, const float *vector, bool exact, struct shard_hit hits[K])
{
    const struct shard_query q = { .vector = vector, .k = K, .params.exact = exact };
    struct shard_plan plan;
    struct errbuf why = { 0 };
    size_t n = 0;
    if (shard_search(in->rig.shard, &q, hits, &n, &plan, &why) != SHOAL_OK) {
        rig_die("search", why.text);
    }
    return n;
}

/* --- asking ----------------------------------------------------------------------------------- */

struct times {
    uint64_t *ns; /* by the clock */
    uint64_t *cpu_ns;
    size_t len;
};

static uint64_t cpu_now_ns(void)
{
    struct timespec t;
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

static struct times times_new(void)
{
    const struct times t = { .ns = mem_array(TIMES_MAX, sizeof(uint64_t)),
                             .cpu_ns = mem_array(TIMES_MAX, sizeof(uint64_t)) };
    if (t.ns == NULL || t.cpu_ns == NULL) {
        rig_die("times", "out of memory");
    }
    return t;
}

static void times_free(struct times *t)
{
    mem_free(t->ns);
    mem_free(t->cpu_ns);
}

static void report(const char *phase, struct times *t)
{
    times_sort(t->ns, t->len);
    times_sort(t->cpu_ns, t->len);
    (void)printf("%s queries=%zu p50_us=%.1f p95_us=%.1f p99_us=%.1f max_us=%.1f cpu_p50_us=%.1f "
                 "cpu_p99_us=%.1f\n",
                 phase, t->len, times_percentile_us(t->ns, t->len, 50),
                 times_percentile_us(t->ns, t->len, 95), times_percentile_us(t->ns, t->len, 99),
                 times_percentile_us(t->ns, t->len, 100),
                 times_percentile_us(t->cpu_ns, t->len, 50),
                 times_percentile_us(t->cpu_ns, t->len, 99));
}

/* All queries over and over, until `done` or `passes`. */
static void ask_all(struct ingest *in, unsigned passes, struct times *t)
{
    for (unsigned pass = 0; pass < passes && !atomic_load(&in->done); pass++) {
        for (size_t i = 0; i < in->queries.len && t->len < TIMES_MAX && !atomic_load(&in->done);
             i++) {
            struct shard_hit hits[K];
            const uint64_t begin = rig_now_ns();
            const uint64_t cpu_begin = cpu_now_ns();
            (void)ask(in, in->queries.data + i * in->o->dim, false, hits);
            t->cpu_ns[t->len] = cpu_now_ns() - cpu_begin;
            t->ns[t->len++] = rig_now_ns() - begin;
        }
    }
}

/* Beside exact searches. */
static double recall_now(struct ingest *in)
{
    size_t found = 0;
    for (size_t i = 0; i < in->queries.len; i++) {
        struct shard_hit hits[K];
        struct shard_hit truth[K];
        const float *vector = in->queries.data + i * in->o->dim;
        const size_t n = ask(in, vector, false, hits);
        const size_t k = ask(in, vector, true, truth);
        for (size_t j = 0; j < n; j++) {
            found += hits[j].score >= truth[k - 1].score;
        }
    }
    return (double)found / (double)(in->queries.len * K);
}

/* --- writing ---------------------------------------------------------------------------------- */

static bool is_found(struct ingest *in, size_t row)
{
    struct shard_hit hits[K];
    const size_t n = ask(in, in->base.data + row * in->o->dim, false, hits);
    for (size_t i = 0; i < n; i++) {
        if (hits[i].id.value.num == row) {
            return true;
        }
    }
    return false;
}

static void write_rows(struct ingest *in, size_t from, size_t to, bool check)
{
    for (size_t at = from; at < to; at += in->o->batch) {
        const size_t len = to - at < in->o->batch ? to - at : in->o->batch;
        rig_upsert(&in->rig, at, in->base.data + at * in->o->dim, len, NULL, SHARD_VISIBLE);
        if (check) {
            const struct shard_info info = rig_info(&in->rig);
            in->missed += !is_found(in, at + len - 1);
            in->growing_most = info.growing_rows > in->growing_most ? info.growing_rows
                                                                    : in->growing_most;
            in->segments_most = info.segments > in->segments_most ? info.segments
                                                                  : in->segments_most;
        }
    }
}

static void ingest_run(void *arg)
{
    struct ingest *in = arg;
    in->began_ns = rig_now_ns();
    write_rows(in, in->first, in->base.len, true);
    in->ended_ns = rig_now_ns();
    atomic_store(&in->done, true);
}

/* --- the run ---------------------------------------------------------------------------------- */

/* Both are sorted. */
static double p99_ratio(const uint64_t *ns, size_t len, const uint64_t *idle_ns, size_t idle_len)
{
    return times_percentile_us(ns, len, 99) / times_percentile_us(idle_ns, idle_len, 99);
}

/* Of the idle shard with all its rows. */
static void measure_settled(struct ingest *in, const struct times *busy)
{
    struct times settled = times_new();
    rig_optimize(&in->rig);
    atomic_store(&in->done, false);
    ask_all(in, IDLE_PASSES, &settled);
    report("settled", &settled);
    (void)printf("recall phase=settled recall=%.4f\n", recall_now(in));
    (void)printf("all_rows p99_ratio=%.2f cpu_p99_ratio=%.2f\n",
                 p99_ratio(busy->ns, busy->len, settled.ns, settled.len),
                 p99_ratio(busy->cpu_ns, busy->len, settled.cpu_ns, settled.len));
    times_free(&settled);
}

static void measure(struct ingest *in)
{
    setvbuf(stdout, NULL, _IOLBF, 0);
    struct times idle = times_new();
    struct times busy = times_new();
    struct thread writer;
    const uint64_t paced_ms = rig_info(&in->rig).paced_ms; /* of the first half */
    ask_all(in, IDLE_PASSES, &idle);
    report("idle", &idle);
    (void)printf("recall phase=idle recall=%.4f segments=%" PRIu64 "\n", recall_now(in),
                 rig_info(&in->rig).segments);
    if (in->o->pin) {
        pin_to(1); /* for the writer, which inherits it */
    }
    if (thread_start(&writer, "writer", ingest_run, in, NULL) != SHOAL_OK) {
        rig_die("thread", "cannot be started");
    }
    if (in->o->pin) {
        pin_to(0);
    }
    ask_all(in, UINT32_MAX, &busy);
    thread_join(&writer);
    report("ingesting", &busy);
    (void)printf("recall phase=ingested recall=%.4f segments=%" PRIu64 "\n", recall_now(in),
                 rig_info(&in->rig).segments);
    const double seconds = (double)(in->ended_ns - in->began_ns) / 1e9;
    const size_t rows = in->base.len - in->first;
    (void)printf("ingest rows=%zu seconds=%.2f rows_per_s=%.0f paced_s=%.2f growing_most=%" PRIu64
                 " segments_most=%" PRIu64 " missed=%" PRIu64
                 " p99_ratio=%.2f cpu_p99_ratio=%.2f\n",
                 rows, seconds, (double)rows / seconds,
                 (double)(rig_info(&in->rig).paced_ms - paced_ms) / 1e3, in->growing_most,
                 in->segments_most, in->missed, p99_ratio(busy.ns, busy.len, idle.ns, idle.len),
                 p99_ratio(busy.cpu_ns, busy.len, idle.cpu_ns, idle.len));
    measure_settled(in, &busy);
    times_free(&idle);
    times_free(&busy);
}

static void parse(int argc, char **argv, struct options *o)
{
    static const struct option longs[] = {
        { "base", required_argument, NULL, 'b' }, { "query", required_argument, NULL, 'q' },
        { "dim", required_argument, NULL, 'd' },  { "rows", required_argument, NULL, 'r' },
        { "work", required_argument, NULL, 'w' }, { "batch", required_argument, NULL, 'n' },
        { "pin", no_argument, NULL, 'p' },        { NULL, 0, NULL, 0 },
    };
    for (int c = 0; (c = getopt_long(argc, argv, "", longs, NULL)) != -1;) {
        switch (c) {
        case 'b': o->base = optarg; break;
        case 'q': o->query = optarg; break;
        case 'w': o->work = optarg; break;
        case 'd': o->dim = (uint32_t)strtoul(optarg, NULL, 10); break;
        case 'r': o->rows = strtoul(optarg, NULL, 10); break;
        case 'n': o->batch = strtoul(optarg, NULL, 10); break;
        case 'p': o->pin = true; break;
        default: exit(2);
        }
    }
    if (o->base == NULL || o->query == NULL || o->dim == 0 || o->batch == 0 ||
        o->batch > RIG_BATCH_MAX) {
        rig_die("usage", "--base FILE --query FILE --dim N are needed, --batch is 1..1000");
    }
}

int main(int argc, char **argv)
{
    struct options o = { .work = "/tmp", .batch = 100 };
    static struct ingest in;
    parse(argc, argv, &o);
    in.o = &o;
    in.base = rig_read(o.base, o.dim, o.rows);
    in.queries = rig_read(o.query, o.dim, 0);
    in.first = in.base.len / 2;
    if (o.pin) {
        pin_to(1); /* and with it every thread of the shard */
    }
    rig_open(&in.rig, o.work, o.dim, INDEX_AUTO);
    write_rows(&in, 0, in.first, false);
    rig_optimize(&in.rig);
    if (o.pin) {
        pin_to(0);
    }
    measure(&in);
    rig_close(&in.rig);
    mem_free(in.base.data);
    mem_free(in.queries.data);
    return in.missed == 0 ? 0 : 1;
}
