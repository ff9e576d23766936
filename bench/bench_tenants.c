/* What a tenant's search costs while the others grow.
 *
 *     bench_tenants --base FILE --query FILE --dim N [--totals N,N,..] [--plain] [--work DIR]
 *
 * Some tenants of fixed sizes have their points among the first rows; all further rows belong to a
 * thousand others, of which a few are large. After each total all segments are merged, and every
 * fixed tenant asks all queries, one after another, filtered by its name. `--plain` makes the index
 * without "is_tenant". FILEs hold rows of little-endian 32-bit floats, of length 1. Every line
 * printed is `name key=value ...`. */
#include "bench/shard_rig.h"
#include "bench/times.h"
#include "shard/filter/filter.h"

#include <getopt.h>
#include <math.h>

#define K 10u
#define TOTALS_MAX 16
#define QUERIES_MAX 1000
#define OTHERS 1000.0
#define NAME_MAX_LEN 40
/* A hit as good as the worst of the truth counts. */
#define TOLERANCE 1e-6f

static const uint32_t sizes[] = { 100, 1000, 5000, 20000 };

#define SIZES_LEN (sizeof(sizes) / sizeof(sizes[0]))

struct options {
    const char *base, *query, *work;
    uint32_t dim;
    size_t totals[TOTALS_MAX];
    size_t totals_len;
    bool plain;
};

/* 0..1, the same for a row in every run. */
static double drawn(size_t row)
{
    return (double)((row + 1) * 0x9e3779b97f4a7c15ull >> 11) * 0x1p-53;
}

/* The fixed tenants take their share of the first rows, spread among all others. */
static int write_name(size_t row, size_t first_total, char *out)
{
    const double u = drawn(row);
    double begin = 0;
    for (size_t i = 0; i < SIZES_LEN && row < first_total; i++) {
        const double end = begin + (double)sizes[i] / (double)first_total;
        if (u >= begin && u < end) {
            return snprintf(out, NAME_MAX_LEN, "{\"who\":\"size-%u\"}", sizes[i]);
        }
        begin = end;
    }
    /* As many of 1..10 as of 10..100 and 100..1000. */
    const int other = (int)pow(OTHERS, drawn(row + 7919));
    return snprintf(out, NAME_MAX_LEN, "{\"who\":\"other-%d\"}", other);
}

static void load(struct rig *r, const struct rig_rows *base, size_t from, size_t to, size_t first)
{
    for (size_t at = from; at < to; at += RIG_BATCH_MAX) {
        static char texts[RIG_BATCH_MAX][NAME_MAX_LEN];
        static struct slice payloads[RIG_BATCH_MAX];
        const size_t len = to - at < RIG_BATCH_MAX ? to - at : RIG_BATCH_MAX;
        for (size_t i = 0; i < len; i++) {
            payloads[i] = slice_make(texts[i], (size_t)write_name(at + i, first, texts[i]));
        }
        rig_upsert(r, at, base->data + at * r->dim, len, payloads, SHARD_DURABLE);
    }
    rig_optimize(r);
}

static size_t ask(struct rig *r, const float *vector, const char *filter, bool exact,
                  struct shard_hit hits[K], struct shard_plan *plan)
{
    struct errbuf why = { 0 };
    size_t n = 0;
    struct arena arena;
    const struct filter *parsed = NULL;
    arena_init(&arena, 1u << 20);
    if (filter_parse_text(slice_from_str(filter), &arena, &parsed, &why) != SHOAL_OK) {
        rig_die("filter", why.text);
    }
    const struct shard_query q = { .vector = vector,
                                   .k = K,
                                   .params.exact = exact,
                                   .filter = parsed,
                                   .deadline_ns = rig_now_ns() + 60000000000ull };
    if (shard_search(r->shard, &q, hits, &n, plan, &why) != SHOAL_OK) {
        rig_die("search", why.text);
    }
    arena_release(&arena);
    return n;
}

static void measure(struct rig *r, const struct rig_rows *queries, uint32_t size, size_t total)
{
    static uint64_t ns[QUERIES_MAX];
    char filter[96];
    struct shard_plan plan = { 0 };
    size_t found = 0;
    size_t wanted = 0;
    (void)snprintf(filter, sizeof(filter),
                   "{\"must\":[{\"key\":\"who\",\"match\":{\"value\":\"size-%u\"}}]}", size);
    for (size_t i = 0; i < queries->len; i++) {
        struct shard_hit hits[K];
        struct shard_hit truth[K];
        const float *vector = queries->data + i * r->dim;
        const size_t truth_len = ask(r, vector, filter, true, truth, &plan);
        (void)ask(r, queries->data + (i * 7 + 1) % queries->len * r->dim, filter, false, hits,
                  &plan); /* what the exact search left in the caches is not what is found there */
        const uint64_t begin = rig_now_ns();
        const size_t n = ask(r, vector, filter, false, hits, &plan);
        ns[i] = rig_now_ns() - begin;
        for (size_t j = 0; j < n; j++) {
            found += hits[j].score >= truth[truth_len - 1].score - TOLERANCE;
        }
        wanted += truth_len;
    }
    times_sort(ns, queries->len);
    printf("tenant rows=%" PRIu64 " total=%zu p50_us=%.1f p99_us=%.1f recall=%.4f\n", plan.matched,
           total, times_percentile_us(ns, queries->len, 50),
           times_percentile_us(ns, queries->len, 99), (double)found / (double)wanted);
    (void)fflush(stdout);
}

static void parse_totals(struct options *o, char *text)
{
    o->totals_len = 0;
    while (*text != '\0' && o->totals_len < TOTALS_MAX) {
        o->totals[o->totals_len++] = strtoull(text, &text, 10);
        text += *text != '\0';
    }
}

static void parse(int argc, char **argv, struct options *o)
{
    static const struct option longs[] = {
        { "base", required_argument, NULL, 'b' },
        { "query", required_argument, NULL, 'q' },
        { "dim", required_argument, NULL, 'd' },
        { "totals", required_argument, NULL, 't' },
        { "work", required_argument, NULL, 'w' },
        { "plain", no_argument, NULL, 'p' },
        { NULL, 0, NULL, 0 },
    };
    for (int c; (c = getopt_long(argc, argv, "", longs, NULL)) != -1;) {
        switch (c) {
        case 'b': o->base = optarg; break;
        case 'q': o->query = optarg; break;
        case 'd': o->dim = (uint32_t)strtoul(optarg, NULL, 10); break;
        case 't': parse_totals(o, optarg); break;
        case 'w': o->work = optarg; break;
        case 'p': o->plain = true; break;
        default: exit(2);
        }
    }
    if (o->base == NULL || o->query == NULL || o->dim == 0 || o->totals_len == 0) {
        rig_die("usage", "--base FILE --query FILE --dim N [--totals N,N] [--plain] [--work DIR]");
    }
}

int main(int argc, char **argv)
{
    struct options o = { .work = "/tmp", .totals = { 50000, 100000, 200000 }, .totals_len = 3 };
    struct rig r = { .name = "bench_tenants" };
    parse(argc, argv, &o);
    const struct rig_rows base = rig_read(o.base, o.dim, o.totals[o.totals_len - 1]);
    const struct rig_rows queries = rig_read(o.query, o.dim, QUERIES_MAX);
    rig_open(&r, o.work, o.dim, INDEX_HNSW);
    const struct slice index = slice_from_str(
        o.plain ? "{\"field_name\":\"who\",\"field_schema\":\"keyword\"}"
                : "{\"field_name\":\"who\",\"field_schema\":{\"type\":\"keyword\",\"is_tenant\":"
                  "true}}");
    const struct op create = { .kind = OP_CREATE_INDEX, .payloads = &index };
    rig_write(&r, &create, SHARD_VISIBLE);
    size_t from = 0;
    for (size_t i = 0; i < o.totals_len; i++) {
        const size_t to = o.totals[i] < base.len ? o.totals[i] : base.len;
        const uint64_t begin = rig_now_ns();
        load(&r, &base, from, to, o.totals[0]);
        printf("load total=%zu seconds=%.1f disk_mb=%.1f\n", to,
               (double)(rig_now_ns() - begin) / 1e9, (double)rig_info(&r).disk_bytes / 1e6);
        for (size_t j = 0; j < SIZES_LEN; j++) {
            measure(&r, &queries, sizes[j], to);
        }
        from = to;
    }
    rig_close(&r);
    mem_free(base.data);
    mem_free(queries.data);
    return 0;
}
