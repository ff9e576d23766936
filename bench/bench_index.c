/* In-process benchmark of index/: builds an index over raw vectors, or maps one built before, and
 * measures queries one after another on one thread.
 *
 *     bench_index --base FILE --query FILE --dim N [--kind hnsw] [--distance Cosine] ...
 *
 * FILEs hold rows of little-endian 32-bit floats and nothing else. Every line printed is
 * `name key=value ...`. Recall is against an exact scan of the same rows, made here or read from
 * the file that an earlier run left with --truth; a run below --recall-min fails. With --codec each
 * setting is measured by codes and by floats, pass by pass in turn, and their ratio printed.
 *
 * With --commands it measures what it is told to, line by line on standard input, so that several
 * of these and of others can take turns:
 *
 *     search SETTING       one pass over the queries on one thread
 *     floats SETTING       the same, not by the codes
 *     batch SETTING        the same as the first, in batches of 16 that are interleaved
 *     threads N SETTING    N passes at once, a thread each
 *
 * Each is answered by one line: `pass recall= qps= cpu_qps= p50_us= ..`. The CPU's time is what a
 * pass would take on a machine that does nothing else. */
#include "base/clock.h"
#include "base/err.h"
#include "base/interleave.h"
#include "base/mem.h"
#include "base/rand.h"
#include "base/thread.h"
#include "bench/files.h"
#include "bench/times.h"
#include "index/format.h"
#include "index/index.h"
#include "index/kernel/avx512.h"
#include "index/lanes.h"
#include "index/spill.h"

#include <assert.h>
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define SETTINGS_MAX 32
#define COMMAND_MAX 256
#define THREADS_MAX 64
#define BATCH_LEN 16

struct options {
    const char *base;
    const char *query;
    const char *truth;
    const char *stored; /* prefix of the files .rows, .index and, of codes, .<codec> */
    struct index_config config;
    size_t k;
    size_t rows_max;
    uint32_t settings[SETTINGS_MAX]; /* ef or nprobe */
    size_t settings_len;
    double allow; /* share of rows that a drawn filter lets through; 1: no filter */
    unsigned repeat;
    double recall_min;
    float oversampling;
    bool no_rescore;
    bool commands;
};

struct bench {
    struct options opt;
    struct mapping base;
    struct mapping query;
    size_t rows;
    size_t queries;
    struct mapping vectors; /* in stored order */
    struct mapping bytes;
    struct mapping codes;
    struct index *index;
    uint8_t *allowed;
    struct index_filter filter;
    float *truth; /* queries: the k-th best exact score */
};

static _Noreturn void die(const char *what, enum shoal_err rc, const struct errbuf *why)
{
    (void)fprintf(stderr, "bench_index: %s: %s\n", what, err_why(why, rc));
    exit(1);
}

/* Of all threads, those that have ended included. */
static double process_cpu_s(void)
{
    struct timespec t;
    if (clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t) != 0) {
        perror("bench_index: clock");
        exit(1);
    }
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static const float *query_at(const struct bench *b, size_t i)
{
    return (const float *)(const void *)b->query.data + i * b->opt.config.dim;
}

static void store(const struct bench *b, const struct index_built *built)
{
    char path[4096];
    (void)snprintf(path, sizeof(path), "%s.rows", b->opt.stored);
    const size_t row_bytes = b->opt.config.dim * sizeof(float);
    char *rows = mem_array(b->rows, row_bytes);
    if (rows == NULL) {
        die("rows", SHOAL_ENOMEM, NULL);
    }
    for (size_t i = 0; i < b->rows; i++) {
        const size_t row = built->order == NULL ? i : built->order[i];
        memcpy(rows + i * row_bytes, b->base.data + row * row_bytes, row_bytes);
    }
    FILE *f = file_create(path);
    file_write(f, rows, b->rows * row_bytes); /* at once, as a segment's: Linux takes large pages */
    mem_free(rows);
    file_finish(f);
    (void)snprintf(path, sizeof(path), "%s.index", b->opt.stored);
    f = file_create(path);
    file_write(f, (char[FORMAT_PAGE_OFFSET]){ 0 }, FORMAT_PAGE_OFFSET); /* as in a segment */
    file_write(f, built->bytes, built->bytes_len);
    file_finish(f);
}

/* Builds unless --stored names files that are there already. */
static void prepare_index(struct bench *b)
{
    char path[4096];
    (void)snprintf(path, sizeof(path), "%s.index", b->opt.stored);
    struct errbuf why;
    err_clear(&why);
    if (b->opt.config.kind == INDEX_AUTO || access(path, R_OK) != 0) {
        struct index_built built;
        uint64_t start_ns = clock_mono_ns(clock_real());
        double start_cpu_s = process_cpu_s();
        enum shoal_err rc = index_build(&b->opt.config, (const void *)b->base.data, b->rows, NULL,
                                        &built, &why);
        if (rc != SHOAL_OK) {
            die("build", rc, &why);
        }
        double s = (double)(clock_mono_ns(clock_real()) - start_ns) / 1e9;
        (void)printf("build kind=%s rows=%zu dim=%" PRIu32 " threads=%" PRIu32
                     " seconds=%.2f cpu_s=%.2f derived_mb=%.1f\n",
                     index_kind_name(b->opt.config.kind), b->rows, b->opt.config.dim,
                     b->opt.config.threads, s, process_cpu_s() - start_cpu_s,
                     (double)built.bytes_len / 1e6);
        if (b->opt.config.kind == INDEX_AUTO) {
            (void)printf("chosen kind=%s graph_us=%.1f lists_us=%.1f\n",
                         index_kind_name(built.kind), (double)built.graph_us,
                         (double)built.lists_us);
            b->opt.config.kind = built.kind;
        }
        print_memory("built");
        store(b, &built);
        index_built_release(&built);
    }
    b->bytes = map_file(path);
    (void)snprintf(path, sizeof(path), "%s.rows", b->opt.stored);
    b->vectors = map_file(path);
    uint64_t start_ns = clock_mono_ns(clock_real());
    enum shoal_err rc = index_open(
        &b->opt.config, (const void *)b->vectors.data, b->rows,
        slice_make(b->bytes.data + FORMAT_PAGE_OFFSET, b->bytes.len - FORMAT_PAGE_OFFSET),
        &b->index, &why);
    if (rc != SHOAL_OK) {
        die("open", rc, &why);
    }
    uint64_t opened_ns = clock_mono_ns(clock_real()) - start_ns;
    start_ns = clock_mono_ns(clock_real());
    rc = index_validate(b->index, &why);
    if (rc != SHOAL_OK) {
        die("validate", rc, &why);
    }
    (void)printf("open us=%.1f validate_ms=%.1f\n", (double)opened_ns / 1e3,
                 (double)(clock_mono_ns(clock_real()) - start_ns) / 1e6);
}

/* Encodes the stored rows unless that was done before: the graph stays what it is. */
static void prepare_codes(struct bench *b)
{
    struct index_config *config = &b->opt.config;
    config->codec = index_codec_resolve(config->codec, config->kind, config->distance, config->dim);
    if (config->codec == INDEX_CODEC_NONE) {
        return;
    }
    char path[4096];
    (void)snprintf(path, sizeof(path), "%s.%s", b->opt.stored,
                   index_codec_name(b->opt.config.codec));
    struct errbuf why;
    err_clear(&why);
    if (access(path, R_OK) != 0) {
        char *codes = NULL;
        size_t len = 0;
        uint64_t start_ns = clock_mono_ns(clock_real());
        enum shoal_err rc = index_encode(&b->opt.config, NULL, (const void *)b->vectors.data,
                                         b->rows, NULL, &codes, &len, &why);
        if (rc != SHOAL_OK) {
            die("encode", rc, &why);
        }
        (void)printf("encode codec=%s seconds=%.2f\n", index_codec_name(b->opt.config.codec),
                     (double)(clock_mono_ns(clock_real()) - start_ns) / 1e9);
        FILE *f = file_create(path);
        file_write(f, codes, len);
        file_finish(f);
        mem_free(codes);
    }
    b->codes = map_file(path);
    enum shoal_err rc = index_add_codes(b->index, &b->opt.config,
                                        (struct slice){ b->codes.data, b->codes.len }, &why);
    if (rc == SHOAL_OK) {
        rc = index_validate(b->index, &why);
    }
    if (rc != SHOAL_OK) {
        die("codes", rc, &why);
    }
    const size_t read = b->codes.len +
                        (config->codec == INDEX_CODEC_RABITQ4 ? index_sketches_len(b->index) : 0);
    (void)printf("codes codec=%s mb=%.1f of_floats=%.4f\n", index_codec_name(b->opt.config.codec),
                 (double)read / 1e6, (double)read / (double)b->vectors.len);
}

static void draw_filter(struct bench *b)
{
    if (b->opt.allow >= 1) {
        return;
    }
    b->allowed = mem_calloc(b->rows / 8 + 1, 1);
    if (b->allowed == NULL) {
        die("filter", SHOAL_ENOMEM, NULL);
    }
    struct rand_seeded rand;
    rand_seeded_init(&rand, b->opt.config.seed);
    for (size_t i = 0; i < b->rows; i++) {
        if (rand_unit(&rand.source) < b->opt.allow) {
            b->allowed[i / 8] |= (uint8_t)(1u << (i % 8));
            b->filter.allowed_len++;
        }
    }
    b->filter.allowed = b->allowed;
}

static size_t search(const struct bench *b, const struct index_query *q, struct index_hit *hits)
{
    struct errbuf why;
    err_clear(&why);
    size_t n = 0;
    enum shoal_err rc = index_search(b->index, q, hits, &n, &why);
    if (rc != SHOAL_OK) {
        die("search", rc, &why);
    }
    return n;
}

static struct index_query query_for(const struct bench *b, size_t i)
{
    return (struct index_query){
        .vector = query_at(b, i),
        .k = b->opt.k,
        .filter = b->allowed == NULL ? NULL : &b->filter,
    };
}

/* The truth is kept as the k-th best score: any row at least that good counts as found, so equal
 * rows are no misses and the order of the rows does not matter. */
static void prepare_truth(struct bench *b, struct index_hit *hits)
{
    b->truth = mem_array(b->queries, sizeof(float));
    if (b->truth == NULL) {
        die("truth", SHOAL_ENOMEM, NULL);
    }
    if (b->opt.truth != NULL && access(b->opt.truth, R_OK) == 0) {
        struct mapping m = map_file(b->opt.truth);
        if (m.len != b->queries * sizeof(float)) {
            (void)fprintf(stderr, "bench_index: %s is of another run\n", b->opt.truth);
            exit(1);
        }
        memcpy(b->truth, m.data, m.len);
        return;
    }
    uint64_t start_ns = clock_mono_ns(clock_real());
    for (size_t i = 0; i < b->queries; i++) {
        struct index_query q = query_for(b, i);
        q.exact = true;
        size_t n = search(b, &q, hits);
        b->truth[i] = n == 0 ? 0 : hits[n - 1].score;
    }
    double s = (double)(clock_mono_ns(clock_real()) - start_ns) / 1e9;
    (void)printf("exact qps=%.1f\n", (double)b->queries / s);
    if (b->opt.truth != NULL) {
        FILE *f = file_create(b->opt.truth);
        file_write(f, b->truth, b->queries * sizeof(float));
        file_finish(f);
    }
}

/* How the queries of a pass are asked. */
enum pass_way { PASS_BY_DEFAULT, PASS_BY_FLOATS, PASS_IN_BATCHES };

struct passing {
    const struct bench *b;
    uint32_t setting;
    enum pass_way way;
    size_t first; /* query of the batch */
    uint64_t *ns;
    struct index_hit *hits;
    size_t found;
};

/* A search writes its hits after its last yield, so those of a batch can share the room. */
static void ask(void *arg, size_t task)
{
    struct passing *p = arg;
    const struct bench *b = p->b;
    const size_t i = p->first + task;
    struct index_query q = query_for(b, i);
    q.ef = p->setting;
    q.nprobe = p->setting;
    q.ignore_codes = p->way == PASS_BY_FLOATS;
    q.oversampling = b->opt.oversampling;
    q.no_rescore = b->opt.no_rescore;
    uint64_t start_ns = clock_mono_ns(clock_real());
    size_t n = search(b, &q, p->hits);
    p->ns[i] = clock_mono_ns(clock_real()) - start_ns;
    for (size_t j = 0; j < n; j++) {
        p->found += !distance_better(b->opt.config.distance, b->truth[i], p->hits[j].score);
    }
}

/* One pass over all queries: fills ns (queries), returns how many true neighbours were found. */
static size_t pass(const struct bench *b, uint32_t setting, enum pass_way way, uint64_t *ns,
                   struct index_hit *hits)
{
    struct passing p = { .b = b, .setting = setting, .way = way, .ns = ns, .hits = hits };
    struct interleaved_tasks batch = { .lanes = way == PASS_IN_BATCHES ? INDEX_LANES : 1,
                                       .run = ask,
                                       .arg = &p };
    for (; p.first < b->queries; p.first += batch.len) {
        batch.len = b->queries - p.first < BATCH_LEN ? b->queries - p.first : BATCH_LEN;
        interleave_run(&batch);
    }
    return p.found;
}

static size_t truth_len(const struct bench *b)
{
    size_t rows = b->allowed == NULL ? b->rows : b->filter.allowed_len;
    return b->queries * (rows < b->opt.k ? rows : b->opt.k);
}

/* The best of some passes, since other work shares the machine. */
struct best {
    const char *by; /* what was compared */
    double seconds;
    double recall;
    double p50_us;
    double p95_us;
    double p99_us;
};

static void take_pass(const struct bench *b, uint32_t setting, bool floats, uint64_t *ns,
                      struct index_hit *hits, struct best *best)
{
    size_t found = pass(b, setting, floats ? PASS_BY_FLOATS : PASS_BY_DEFAULT, ns, hits);
    best->recall = (double)found / (double)truth_len(b);
    uint64_t total_ns = 0;
    for (size_t i = 0; i < b->queries; i++) {
        total_ns += ns[i];
    }
    double seconds = (double)total_ns / 1e9;
    if (best->seconds == 0 || seconds < best->seconds) {
        best->seconds = seconds;
        times_sort(ns, b->queries);
        best->p50_us = times_percentile_us(ns, b->queries, 50);
        best->p95_us = times_percentile_us(ns, b->queries, 95);
        best->p99_us = times_percentile_us(ns, b->queries, 99);
    }
}

static void print_best(const struct bench *b, uint32_t setting, const struct best *best)
{
    (void)printf("search kind=%s by=%s setting=%" PRIu32 " allow=%g k=%zu recall=%.4f qps=%.1f "
                 "p50_us=%.1f p95_us=%.1f p99_us=%.1f\n",
                 index_kind_name(b->opt.config.kind), best->by, setting, b->opt.allow, b->opt.k,
                 best->recall, (double)b->queries / best->seconds, best->p50_us, best->p95_us,
                 best->p99_us);
}

/* False when what is searched by default falls below --recall-min. */
static bool measure(const struct bench *b, uint32_t setting, struct index_hit *hits)
{
    uint64_t *ns = mem_array(b->queries, sizeof(*ns));
    if (ns == NULL) {
        die("search", SHOAL_ENOMEM, NULL);
    }
    const bool coded = b->codes.data != NULL;
    struct best floats = { .by = "floats" };
    struct best codes = { .by = index_codec_name(b->opt.config.codec) };
    for (unsigned r = 0; r < b->opt.repeat; r++) {
        take_pass(b, setting, true, ns, hits, &floats);
        if (coded) {
            take_pass(b, setting, false, ns, hits, &codes);
        }
    }
    mem_free(ns);
    print_best(b, setting, &floats);
    if (coded) {
        print_best(b, setting, &codes);
        (void)printf("ratio setting=%" PRIu32 " qps=%.2f p50=%.2f\n", setting,
                     floats.seconds / codes.seconds, floats.p50_us / codes.p50_us);
    }
    (void)fflush(stdout);
    return (coded ? codes.recall : floats.recall) >= b->opt.recall_min;
}

/* --- commands ------------------------------------------------------------------------------- */

struct passer {
    struct thread thread;
    const struct bench *bench;
    uint32_t setting;
    enum pass_way way;
    uint64_t *ns; /* a query's time each */
    struct index_hit *hits;
    size_t found;
    uint64_t cpu_ns;
};

static void passer_init(struct passer *w, const struct bench *b, uint32_t setting,
                        enum pass_way way)
{
    *w = (struct passer){ .bench = b,
                          .setting = setting,
                          .way = way,
                          .ns = mem_array(b->queries, sizeof(*w->ns)),
                          .hits = mem_array(b->opt.k, sizeof(*w->hits)) };
    if (w->ns == NULL || w->hits == NULL) {
        die("pass", SHOAL_ENOMEM, NULL);
    }
}

static void passer_run(void *arg)
{
    struct passer *w = arg;
    const uint64_t start_ns = clock_thread_cpu_ns();
    w->found = pass(w->bench, w->setting, w->way, w->ns, w->hits);
    w->cpu_ns = clock_thread_cpu_ns() - start_ns;
}

/* One line about passes that took so long together; the percentiles are the first one's. */
static void print_pass(const struct bench *b, struct passer *passers, size_t len, uint64_t wall_ns)
{
    uint64_t cpu_ns = 0;
    for (size_t i = 0; i < len; i++) {
        cpu_ns += passers[i].cpu_ns;
    }
    const double asked = (double)b->queries * (double)len;
    uint64_t *ns = passers[0].ns;
    times_sort(ns, b->queries);
    (void)printf("pass recall=%.4f qps=%.1f cpu_qps=%.1f p50_us=%.1f p95_us=%.1f p99_us=%.1f\n",
                 (double)passers[0].found / (double)truth_len(b), asked * 1e9 / (double)wall_ns,
                 asked * 1e9 / (double)cpu_ns, times_percentile_us(ns, b->queries, 50),
                 times_percentile_us(ns, b->queries, 95), times_percentile_us(ns, b->queries, 99));
}

static void command_run(const struct bench *b, size_t threads, uint32_t setting, enum pass_way way)
{
    struct passer passers[THREADS_MAX];
    assert(threads >= 1);
    for (size_t i = 0; i < threads; i++) {
        passer_init(&passers[i], b, setting, way);
    }
    const uint64_t start_ns = clock_mono_ns(clock_real());
    for (size_t i = 1; i < threads; i++) {
        struct errbuf why;
        enum shoal_err rc = thread_start(&passers[i].thread, "bench", passer_run, &passers[i],
                                         &why);
        if (rc != SHOAL_OK) {
            die("thread", rc, &why);
        }
    }
    passer_run(&passers[0]);
    for (size_t i = 1; i < threads; i++) {
        thread_join(&passers[i].thread);
    }
    print_pass(b, passers, threads, clock_mono_ns(clock_real()) - start_ns);
    for (size_t i = 0; i < threads; i++) {
        mem_free(passers[i].ns);
        mem_free(passers[i].hits);
    }
}

static enum pass_way way_of(const char *command)
{
    if (strcmp(command, "batch") == 0) {
        return PASS_IN_BATCHES;
    }
    return strcmp(command, "floats") == 0 ? PASS_BY_FLOATS : PASS_BY_DEFAULT;
}

static void run_commands(const struct bench *b)
{
    char line[COMMAND_MAX];
    (void)printf("ready\n");
    (void)fflush(stdout);
    while (fgets(line, sizeof(line), stdin) != NULL) {
        char *rest = line;
        const char *what = line_word(&rest);
        const size_t threads = strcmp(what, "threads") == 0 ? (size_t)line_number(&rest) : 1;
        if (threads == 0 || threads > THREADS_MAX) {
            die("threads", SHOAL_EINVAL, NULL);
        }
        command_run(b, threads, (uint32_t)line_number(&rest), way_of(what));
        (void)fflush(stdout);
    }
}

/* --- command line --------------------------------------------------------------------------- */

static void parse_settings(struct options *o, const char *text)
{
    char *end = NULL;
    o->settings_len = 0;
    do {
        o->settings[o->settings_len++] = (uint32_t)strtoul(text, &end, 10);
        text = end + 1;
    } while (*end == ',' && o->settings_len < SETTINGS_MAX);
}

static void usage(void)
{
    (void)fputs(
        "bench_index --base FILE --query FILE --dim N [options]\n"
        "  --base FILE --query FILE   rows of 32-bit floats\n"
        "  --dim N                    components of a row\n"
        "  --kind NAME                flat, hnsw (default), ivf_flat; auto: what is faster, never\n"
        "                             reused\n"
        "  --distance NAME            Cosine (default; rows must be normalised), Dot, Euclid,\n"
        "                             Manhattan\n"
        "  --m N --ef-construction N --nlist N --threads N --seed N   of the build\n"
        "  --settings N,N,...         ef or nprobe of the searches; 0: the default\n"
        "  --k N                      hits a query (10)\n"
        "  --rows N                   use the first rows only\n"
        "  --allow SHARE              filter that lets this share of rows through, drawn by seed\n"
        "  --repeat N                 passes over the queries; the fastest counts (3)\n"
        "  --stored PREFIX            where the index is kept; reused when it is there\n"
        "  --truth FILE               where exact answers are kept; reused when it is there\n"
        "  --recall-min R             fail when a recall is below\n"
        "  --codec NAME               none (default), sq8, rabitq, rabitq4, pq; auto: what a\n"
        "                             collection of such vectors gets\n"
        "  --oversampling X --no-rescore   how many by codes are compared again\n"
        "  --no-avx512                use the kernels for AVX2\n"
        "  --commands                 measure what lines of standard input say\n",
        stderr);
    exit(2);
}

enum option_id {
    OPT_BASE = 1,
    OPT_QUERY,
    OPT_DIM,
    OPT_KIND,
    OPT_DISTANCE,
    OPT_M,
    OPT_EFC,
    OPT_NLIST,
    OPT_THREADS,
    OPT_SEED,
    OPT_SETTINGS,
    OPT_K,
    OPT_ROWS,
    OPT_ALLOW,
    OPT_REPEAT,
    OPT_STORED,
    OPT_TRUTH,
    OPT_RECALL_MIN,
    OPT_CODEC,
    OPT_OVERSAMPLING,
    OPT_NO_RESCORE,
    OPT_NO_AVX512,
    OPT_COMMANDS
};

static const struct option long_options[] = {
    { "base", 1, NULL, OPT_BASE },
    { "query", 1, NULL, OPT_QUERY },
    { "dim", 1, NULL, OPT_DIM },
    { "kind", 1, NULL, OPT_KIND },
    { "distance", 1, NULL, OPT_DISTANCE },
    { "m", 1, NULL, OPT_M },
    { "ef-construction", 1, NULL, OPT_EFC },
    { "nlist", 1, NULL, OPT_NLIST },
    { "threads", 1, NULL, OPT_THREADS },
    { "seed", 1, NULL, OPT_SEED },
    { "settings", 1, NULL, OPT_SETTINGS },
    { "k", 1, NULL, OPT_K },
    { "rows", 1, NULL, OPT_ROWS },
    { "allow", 1, NULL, OPT_ALLOW },
    { "repeat", 1, NULL, OPT_REPEAT },
    { "stored", 1, NULL, OPT_STORED },
    { "truth", 1, NULL, OPT_TRUTH },
    { "recall-min", 1, NULL, OPT_RECALL_MIN },
    { "codec", 1, NULL, OPT_CODEC },
    { "oversampling", 1, NULL, OPT_OVERSAMPLING },
    { "no-rescore", 0, NULL, OPT_NO_RESCORE },
    { "no-avx512", 0, NULL, OPT_NO_AVX512 },
    { "commands", 0, NULL, OPT_COMMANDS },
    { NULL, 0, NULL, 0 },
};

static void take_option(struct options *o, int id, const char *value)
{
    uint32_t number = (uint32_t)strtoul(value, NULL, 10);
    struct slice name = slice_from_str(value);
    switch (id) {
    case OPT_BASE: o->base = value; break;
    case OPT_QUERY: o->query = value; break;
    case OPT_DIM: o->config.dim = number; break;
    case OPT_M: o->config.m = number; break;
    case OPT_EFC: o->config.ef_construction = number; break;
    case OPT_NLIST: o->config.nlist = number; break;
    case OPT_THREADS: o->config.threads = number; break;
    case OPT_SEED: o->config.seed = number; break;
    case OPT_SETTINGS: parse_settings(o, value); break;
    case OPT_K: o->k = number; break;
    case OPT_ROWS: o->rows_max = number; break;
    case OPT_ALLOW: o->allow = strtod(value, NULL); break;
    case OPT_REPEAT: o->repeat = number; break;
    case OPT_STORED: o->stored = value; break;
    case OPT_TRUTH: o->truth = value; break;
    case OPT_RECALL_MIN: o->recall_min = strtod(value, NULL); break;
    case OPT_OVERSAMPLING: o->oversampling = strtof(value, NULL); break;
    case OPT_NO_RESCORE: o->no_rescore = true; break;
    case OPT_NO_AVX512: avx512_turn_off(); break;
    case OPT_COMMANDS: o->commands = true; break;
    case OPT_CODEC:
        if (index_codec_parse(name, &o->config.codec) != SHOAL_OK) {
            usage();
        }
        break;
    case OPT_KIND:
        if (index_kind_parse(name, &o->config.kind) != SHOAL_OK) {
            usage();
        }
        break;
    case OPT_DISTANCE:
        if (distance_parse(name, &o->config.distance) != SHOAL_OK) {
            usage();
        }
        break;
    default: usage();
    }
}

static struct options parse_options(int argc, char **argv)
{
    struct options o = {
        .stored = "bench_index",
        .config = { .kind = INDEX_HNSW,
                    .distance = DISTANCE_COSINE,
                    .m = 32,
                    .ef_construction = 200,
                    .threads = 2,
                    .seed = 1 },
        .k = 10,
        .settings_len = 1,
        .allow = 1,
        .repeat = 3,
    };
    for (int id = 0; (id = getopt_long(argc, argv, "", long_options, NULL)) != -1;) {
        take_option(&o, id, optarg == NULL ? "" : optarg);
    }
    if (o.base == NULL || o.query == NULL || o.config.dim == 0 || o.k == 0 || o.repeat == 0) {
        usage();
    }
    return o;
}

int main(int argc, char **argv)
{
    struct bench b = { .opt = parse_options(argc, argv) };
    size_t row_bytes = b.opt.config.dim * sizeof(float);
    b.base = map_file(b.opt.base);
    b.query = map_file(b.opt.query);
    b.rows = b.base.len / row_bytes;
    b.queries = b.query.len / row_bytes;
    if (b.opt.rows_max != 0 && b.opt.rows_max < b.rows) {
        b.rows = b.opt.rows_max;
    }
    prepare_index(&b);
    prepare_codes(&b);
    draw_filter(&b);
    struct index_hit *hits = mem_array(b.opt.k, sizeof(*hits));
    if (hits == NULL) {
        die("search", SHOAL_ENOMEM, NULL);
    }
    prepare_truth(&b, hits);
    bool good = true;
    if (b.opt.commands) {
        b.opt.settings_len = 0;
        run_commands(&b);
    }
    for (size_t s = 0; s < b.opt.settings_len; s++) {
        good = measure(&b, b.opt.settings[s], hits) && good;
    }
    print_memory("searched");
    index_close(b.index);
    mem_free(hits);
    mem_free(b.truth);
    mem_free(b.allowed);
    return good ? 0 : 1;
}
