/* Filtered search through libshoal-embedded, the engine in this process, as Qdrant Edge is in its
 * caller's (peer_qdrant.py).
 *
 *     bench_filter --dir DIR --base FILE --payloads FILE --query FILE --cases FILE --dim N
 *                  --index FIELD,FIELD [--k N]
 *
 * A DIR that exists is opened as an earlier run left it.
 *
 * DIR is made and filled: a point for each row of BASE with the JSON object of the same line of
 * PAYLOADS, integer indexes on the fields, everything in as few segments as fit, with the default
 * index. CASES has one line for each question: `CASE QUERY WORST COUNT FILTER`: the number of the
 * query, how good the worst of the COUNT best that match the filter is, and the filter. Then it
 * does what lines of standard input say, as bench_index --commands does:
 *
 *     search CASE EF     one pass over the questions of the case, one after another; ef 0: default
 *
 * and answers `pass recall= qps= cpu_qps= p50_us= p99_us=`; the CPU's time is that of all threads.
 */
#include "base/buf.h"
#include "base/clock.h"
#include "base/disk.h"
#include "base/mem.h"
#include "bench/files.h"
#include "bench/times.h"
#include "client/shoal.h"

#include <getopt.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define BATCH 1000
#define COLLECTION "bench"
#define TEXT_MAX (1u << 30)
/* A hit as good as the worst of the truth counts; sums may have another order. */
#define TOLERANCE 1e-5f

struct options {
    const char *dir, *base, *payloads, *query, *cases, *index;
    uint32_t dim, k;
};

struct question {
    const char *name; /* both borrowed from the text, terminated */
    const char *filter;
    size_t query;
    float worst;
    size_t count;
};

struct bench {
    struct options o;
    struct shoal *db;
    const float *queries;
    struct question *questions;
    size_t questions_len;
};

static _Noreturn void die(const char *what, const char *why)
{
    (void)fprintf(stderr, "bench_filter: %s: %s\n", what, why);
    exit(1);
}

static double process_cpu_s(void)
{
    struct timespec t;
    if (clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t) != 0) {
        die("clock", "cannot be read");
    }
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

/* --- loading -------------------------------------------------------------------------------- */

/* The text of a file, and its lines, each terminated in place. */
static char **read_lines(const char *path, struct buf *text, size_t *len_out)
{
    struct errbuf why;
    buf_init(text, TEXT_MAX);
    if (disk_real()->read_whole(NULL, path, text, &why) != SHOAL_OK) {
        die(path, why.text);
    }
    size_t len = 0;
    for (size_t i = 0; i < text->len; i++) {
        len += text->data[i] == '\n';
    }
    char **lines = mem_array(len + 1, sizeof(*lines));
    if (lines == NULL) {
        die(path, "out of memory");
    }
    char *at = (char *)text->data;
    for (size_t i = 0; i < len; i++) {
        lines[i] = at;
        at = memchr(at, '\n', text->len);
        *at++ = '\0';
    }
    *len_out = len;
    return lines;
}

static void call(struct shoal *db, const char *method, const char *path, const char *body)
{
    char *json = NULL;
    char why[SHOAL_WHY_MAX];
    if (shoal_call(db, method, path, body, &json, why) != 0) {
        die(path, why);
    }
    shoal_text_free(json);
}

static void create(const struct bench *b, size_t rows)
{
    char body[512];
    (void)snprintf(body, sizeof(body),
                   "{\"vectors\":{\"size\":%" PRIu32 ",\"distance\":\"Cosine\"},"
                   "\"shoal\":{\"seal_rows\":%zu}}",
                   b->o.dim, rows);
    call(b->db, "PUT", "/collections/" COLLECTION, body);
    char *fields = strdup(b->o.index);
    char *rest = NULL;
    for (char *f = strtok_r(fields, ",", &rest); f != NULL; f = strtok_r(NULL, ",", &rest)) {
        (void)snprintf(body, sizeof(body), "{\"field_name\":\"%s\",\"field_schema\":\"integer\"}",
                       f);
        call(b->db, "PUT", "/collections/" COLLECTION "/index", body);
    }
    free(fields);
}

/* The memory for builds may not allow one segment, which leaves too few rows for a sealing. */
static void await_index(const struct bench *b)
{
    call(b->db, "POST", "/v1/collections/" COLLECTION "/optimize?timeout=3600", "{}");
}

static void load(const struct bench *b)
{
    struct buf text;
    size_t rows = 0;
    char why[SHOAL_WHY_MAX];
    char **payloads = read_lines(b->o.payloads, &text, &rows);
    const struct mapping base = map_file(b->o.base);
    struct shoal_id *ids = mem_array(BATCH, sizeof(*ids));
    if (ids == NULL || base.len != rows * b->o.dim * sizeof(float)) {
        die(b->o.payloads, "has another number of lines than there are rows");
    }
    const uint64_t start_ns = clock_mono_ns(clock_real());
    create(b, rows);
    for (size_t at = 0; at < rows; at += BATCH) {
        const size_t n = rows - at < BATCH ? rows - at : BATCH;
        for (size_t i = 0; i < n; i++) {
            ids[i] = shoal_id_number(at + i);
        }
        const struct shoal_points points = {
            .len = n,
            .dim = b->o.dim,
            .ids = ids,
            .vectors = (const float *)(const void *)base.data + at * b->o.dim,
            .payloads = (const char *const *)payloads + at,
            .wait = true,
        };
        if (shoal_upsert(b->db, COLLECTION, &points, why) != 0) {
            die("upsert", why);
        }
    }
    await_index(b);
    (void)printf("build rows=%zu seconds=%.2f cpu_s=%.2f\n", rows,
                 (double)(clock_mono_ns(clock_real()) - start_ns) / 1e9, process_cpu_s());
    mem_free(ids);
    mem_free((void *)payloads);
    buf_release(&text);
}

static void read_cases(struct bench *b, struct buf *text)
{
    char **lines = read_lines(b->o.cases, text, &b->questions_len);
    b->questions = mem_array(b->questions_len + 1, sizeof(*b->questions));
    if (b->questions == NULL) {
        die(b->o.cases, "out of memory");
    }
    for (size_t i = 0; i < b->questions_len; i++) {
        struct question *q = &b->questions[i];
        char *rest = lines[i];
        q->name = line_word(&rest);
        q->query = (size_t)line_number(&rest);
        q->worst = (float)line_number(&rest);
        q->count = (size_t)line_number(&rest);
        q->filter = rest;
    }
    mem_free((void *)lines);
}

/* --- measuring ------------------------------------------------------------------------------ */

struct pass {
    size_t asked;
    size_t found;
    size_t wanted;
    uint64_t *ns; /* by question asked */
    uint64_t total_ns;
};

static void ask(const struct bench *b, const struct question *q, uint32_t ef, struct pass *p)
{
    const struct shoal_search search = { .vector = b->queries + q->query * b->o.dim,
                                         .dim = b->o.dim,
                                         .limit = b->o.k,
                                         .ef = ef,
                                         .filter = q->filter };
    struct shoal_hits *hits = NULL;
    char why[SHOAL_WHY_MAX];
    const uint64_t start_ns = clock_mono_ns(clock_real());
    if (shoal_search(b->db, COLLECTION, &search, &hits, why) != 0) {
        die("search", why);
    }
    p->ns[p->asked] = clock_mono_ns(clock_real()) - start_ns;
    p->total_ns += p->ns[p->asked++];
    for (size_t i = 0; i < hits->len; i++) {
        p->found += hits->hits[i].score >= q->worst - TOLERANCE;
    }
    p->wanted += q->count;
    shoal_hits_free(hits);
}

static void run_case(const struct bench *b, const char *name, uint32_t ef)
{
    struct pass p = { .ns = mem_array(b->questions_len + 1, sizeof(*p.ns)) };
    if (p.ns == NULL) {
        die(name, "out of memory");
    }
    const double start_cpu_s = process_cpu_s();
    for (size_t i = 0; i < b->questions_len; i++) {
        if (strcmp(b->questions[i].name, name) == 0) {
            ask(b, &b->questions[i], ef, &p);
        }
    }
    const double cpu_s = process_cpu_s() - start_cpu_s;
    if (p.asked == 0 || p.wanted == 0) {
        die(name, "there is no such case, or it matches nothing");
    }
    times_sort(p.ns, p.asked);
    (void)printf("pass recall=%.4f qps=%.1f cpu_qps=%.1f p50_us=%.1f p99_us=%.1f\n",
                 (double)p.found / (double)p.wanted, (double)p.asked * 1e9 / (double)p.total_ns,
                 (double)p.asked / cpu_s, times_percentile_us(p.ns, p.asked, 50),
                 times_percentile_us(p.ns, p.asked, 99));
    mem_free(p.ns);
}

static void run_commands(const struct bench *b)
{
    char line[256];
    (void)printf("ready\n");
    (void)fflush(stdout);
    while (fgets(line, sizeof(line), stdin) != NULL) {
        char *rest = line;
        if (strcmp(line_word(&rest), "search") != 0) {
            die("command", line);
        }
        const char *name = line_word(&rest);
        const uint32_t ef = (uint32_t)line_number(&rest);
        run_case(b, name, ef);
        (void)fflush(stdout);
    }
}

/* --- command line --------------------------------------------------------------------------- */

static _Noreturn void usage(void)
{
    (void)fputs("bench_filter --dir DIR --base FILE --payloads FILE --query FILE --cases FILE\n"
                "    --dim N --index FIELD,FIELD [--k N]\n",
                stderr);
    exit(2);
}

static struct options parse(int argc, char **argv)
{
    static const struct option longs[] = {
        { "dir", 1, NULL, 'd' },   { "base", 1, NULL, 'b' },  { "payloads", 1, NULL, 'p' },
        { "query", 1, NULL, 'q' }, { "cases", 1, NULL, 'c' }, { "dim", 1, NULL, 'D' },
        { "index", 1, NULL, 'i' }, { "k", 1, NULL, 'k' },     { NULL, 0, NULL, 0 },
    };
    struct options o = { .k = 10 };
    for (int c; (c = getopt_long(argc, argv, "", longs, NULL)) != -1;) {
        const uint32_t number = (uint32_t)strtoul(optarg == NULL ? "" : optarg, NULL, 10);
        switch (c) {
        case 'd': o.dir = optarg; break;
        case 'b': o.base = optarg; break;
        case 'p': o.payloads = optarg; break;
        case 'q': o.query = optarg; break;
        case 'c': o.cases = optarg; break;
        case 'i': o.index = optarg; break;
        case 'D': o.dim = number; break;
        case 'k': o.k = number; break;
        default: usage();
        }
    }
    if (o.dir == NULL || o.base == NULL || o.payloads == NULL || o.query == NULL ||
        o.cases == NULL || o.index == NULL || o.dim == 0 || o.k == 0) {
        usage();
    }
    return o;
}

int main(int argc, char **argv)
{
    struct bench b = { .o = parse(argc, argv) };
    const struct shoal_options options = { .timeout_ms = 3600000 };
    char url[DISK_PATH_MAX];
    char why[SHOAL_WHY_MAX];
    struct buf cases;
    (void)snprintf(url, sizeof(url), "file://%s", b.o.dir);
    const bool is_loaded = access(b.o.dir, F_OK) == 0;
    if (shoal_open(url, &options, &b.db, why) != 0) {
        die(url, why);
    }
    b.queries = (const float *)(const void *)map_file(b.o.query).data;
    read_cases(&b, &cases);
    if (is_loaded) {
        await_index(&b);
    } else {
        load(&b);
    }
    run_commands(&b);
    shoal_close(b.db);
    mem_free(b.questions);
    buf_release(&cases);
    return 0;
}
