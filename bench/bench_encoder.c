/* How fast an embedder, a reranker, a reader or a model of entailment is by itself.
 *
 *     bench_encoder KIND MODEL TEXTS OUT THREADS
 *
 * Each line of the file TEXTS has a question, a tab and a text; an embedder reads only the text.
 * The floats in the file OUT are a vector for each line, or a score. One line is printed:
 * `encoder key=value ...`. Its times include tokenizing, but not loading the model. The first
 * line is computed once beforehand, so that the model's pages are mapped, as in a server. */
#include "base/buf.h"
#include "base/clock.h"
#include "base/disk.h"
#include "base/mem.h"
#include "slm/embedder.h"
#include "slm/entailment.h"
#include "slm/reader.h"
#include "slm/reranker.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define FILE_BYTES_MAX (64u << 20)
#define LINES_MAX EMBEDDER_TEXTS_MAX
#define CALL_TEXTS 64 /* as many as the server embeds at a time */

struct encoder_bench {
    struct slice questions[LINES_MAX];
    struct slice texts[LINES_MAX];
    size_t len;
    size_t dim;
    struct embedder *embedder;
    struct reranker *reranker;
    struct reader *reader;
    struct entailment *entailment;
    struct errbuf why;
};

static void must(const struct encoder_bench *b, enum shoal_err rc)
{
    if (rc != SHOAL_OK) {
        (void)fprintf(stderr, "bench_encoder: %s\n", err_why(&b->why, rc));
        exit(1);
    }
}

static void split_lines(struct encoder_bench *b, struct slice file)
{
    for (const char *at = file.data; at < file.data + file.len; b->len++) {
        const char *end = memchr(at, '\n', (size_t)(file.data + file.len - at));
        const char *tab = end == NULL ? NULL : memchr(at, '\t', (size_t)(end - at));
        if (tab == NULL || b->len == LINES_MAX) {
            must(b,
                 err_set(&b->why, SHOAL_EINVAL, "expected up to %d lines with a tab", LINES_MAX));
            return;
        }
        b->questions[b->len] = slice_make(at, (size_t)(tab - at));
        b->texts[b->len] = slice_make(tab + 1, (size_t)(end - tab - 1));
        at = end + 1;
    }
}

static void open_model(struct encoder_bench *b, enum model_kind kind, const char *path,
                       uint32_t threads)
{
    const struct model_file file = { .path = path };
    b->dim = 1;
    if (kind == MODEL_EMBEDDER) {
        const struct embedder_config c = { .model = file,
                                           .clock = clock_real(),
                                           .threads = threads };
        must(b, embedder_open(&c, &b->embedder, &b->why));
        b->dim = embedder_info(b->embedder)->dim;
    } else if (kind == MODEL_RERANKER) {
        const struct reranker_config c = { .model = file,
                                           .clock = clock_real(),
                                           .threads = threads };
        must(b, reranker_open(&c, &b->reranker, &b->why));
    } else if (kind == MODEL_ENTAILMENT) {
        const struct entailment_config c = { .model = file,
                                             .clock = clock_real(),
                                             .threads = threads };
        must(b, entailment_open(&c, &b->entailment, &b->why));
    } else {
        const struct reader_config c = { .model = file, .clock = clock_real(), .threads = threads };
        must(b, reader_open(&c, &b->reader, &b->why));
    }
}

/* Computes some lines from line i on, and returns how many. */
static size_t compute(struct encoder_bench *b, size_t i, float *out)
{
    size_t len = 1;
    if (b->embedder != NULL) {
        len = b->len - i < CALL_TEXTS ? b->len - i : CALL_TEXTS;
        must(b, embedder_embed(b->embedder, b->texts + i, len, UINT64_MAX, out, NULL, &b->why));
    } else if (b->reranker != NULL) {
        while (i + len < b->len && len < CALL_TEXTS &&
               slice_equal(b->questions[i], b->questions[i + len])) {
            len++;
        }
        must(b, reranker_score(b->reranker, b->questions[i], b->texts + i, len, UINT64_MAX, out,
                               NULL, &b->why));
    } else if (b->entailment != NULL) {
        struct entailment_verdict verdict;
        must(b, entailment_judge(b->entailment, b->texts[i], b->questions + i, 1, UINT64_MAX,
                                 &verdict, &b->why));
        *out = verdict.entailment;
    } else {
        struct reader_answer found;
        must(b, reader_find(b->reader, b->questions[i], b->texts[i], UINT64_MAX, &found, &b->why));
        *out = found.score;
    }
    return len;
}

static double seconds(clockid_t which)
{
    struct timespec now = { 0 };
    (void)clock_gettime(which, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

int main(int argc, char **argv)
{
    static struct encoder_bench b;
    enum model_kind kind = MODEL_EMBEDDER;
    if (argc != 6 || !model_kind_of(slice_from_str(argv[1]), &kind)) {
        (void)fprintf(stderr, "usage: bench_encoder KIND MODEL TEXTS OUT THREADS\n");
        return 2;
    }
    struct buf file;
    buf_init(&file, FILE_BYTES_MAX);
    must(&b, disk_real()->read_whole(NULL, argv[3], &file, &b.why));
    split_lines(&b, buf_slice(&file));
    open_model(&b, kind, argv[2], (uint32_t)strtoul(argv[5], NULL, 10));
    float *results = mem_array(b.len, b.dim * sizeof(*results));
    must(&b, results == NULL ? SHOAL_ENOMEM : SHOAL_OK);

    const size_t len = b.len;
    b.len = 1;
    (void)compute(&b, 0, results);
    b.len = len;

    const double wall = seconds(CLOCK_MONOTONIC);
    const double cpu = seconds(CLOCK_PROCESS_CPUTIME_ID);
    for (size_t i = 0; i < b.len;) {
        i += compute(&b, i, results + i * b.dim);
    }
    printf("encoder texts=%zu seconds=%.4f cpu_seconds=%.4f\n", b.len,
           seconds(CLOCK_MONOTONIC) - wall, seconds(CLOCK_PROCESS_CPUTIME_ID) - cpu);

    FILE *out = fopen(argv[4], "wbe");
    if (out == NULL || fwrite(results, b.dim * sizeof(*results), b.len, out) != b.len ||
        fclose(out) != 0) {
        must(&b, err_set(&b.why, SHOAL_EIO, "%s cannot be written", argv[4]));
    }
    embedder_close(b.embedder);
    reranker_close(b.reranker);
    reader_close(b.reader);
    entailment_close(b.entailment);
    mem_free(results);
    buf_release(&file);
    return 0;
}
