#include "slm/shrink/distill.h"

#include "base/mem.h"
#include "base/rand.h"
#include "slm/embedder_prefixes.h"
#include "slm/embedder_tokens.h"
#include "slm/encoder/o200k.h"
#include "slm/encoder/static_table.h"
#include "slm/floats.h"
#include "slm/model_keys.h"
#include "text/sentence.h"

#include <string.h>

/* These were chosen with 453 questions on 369 English paragraphs, which the benchmark lacks. */
#define SIF_SMOOTHING 3e-3F
#define LEARNING_RATE 0.5F
#define EPOCHS 8

#define SENTENCE_BYTES_MIN 20
#define TOKENS_AT_ONCE 512
#define MARKS_MAX 4
#define MARK_WEIGHT 0.01F /* It is not 0, since an empty text needs a vector, too. */
#define BUF_BYTES_MAX ((size_t)1 << 32)

struct distillation {
    const struct measure_run *run;
    struct embedder *teacher;
    const struct model *model;
    struct embedder_prefixes prefixes;
    size_t dim;
    size_t vocabulary;
    float *table;
    uint32_t *counts; /* of each token; scratch during the training */

    /* Example i has the tokens up to ends[i], and the teacher's vector as its target. */
    struct buf tokens;
    struct buf ends;
    struct buf targets;
    size_t len;
    struct errbuf *why;
};

static float *row_of(const struct distillation *d, llama_token token)
{
    return d->table + (size_t)token * d->dim;
}

static const llama_token *example_tokens(const struct distillation *d, size_t i, size_t *len)
{
    const size_t *ends = (const void *)d->ends.data;
    const size_t begin = i == 0 ? 0 : ends[i - 1];
    *len = ends[i] - begin;
    return (const llama_token *)(const void *)d->tokens.data + begin;
}

/* --- examples --------------------------------------------------------------------------------- */

/* The teacher gets its prefix, and the table needs none. */
static enum shoal_err add_example(struct distillation *d, const char *prefix, struct slice text,
                                  struct buf *batch)
{
    llama_token *tokens = NULL;
    size_t len = 0;
    enum shoal_err rc = model__tokenize(d->model, text, true, false, &tokens, &len);
    len = len < d->model->info.context_tokens ? len : d->model->info.context_tokens;
    rc = rc == SHOAL_OK ? buf_append(&d->tokens, tokens, len * sizeof(*tokens)) : rc;
    mem_free(tokens);
    const size_t end = d->tokens.len / sizeof(*tokens);
    rc = rc == SHOAL_OK ? buf_append(&d->ends, &end, sizeof(end)) : rc;
    (void)buf_append_str(batch, prefix);
    (void)buf_append_slice(batch, text);
    return rc == SHOAL_OK ? batch->failed : rc;
}

static enum shoal_err add_passage(struct distillation *d, struct slice passage, struct buf *batch)
{
    enum { TEXTS_MAX = 16 };
    size_t ends[TEXTS_MAX];
    struct slice texts[TEXTS_MAX];
    struct sentence s;
    size_t len = 0;
    buf_reset(batch);
    enum shoal_err rc = add_example(d, d->prefixes.passage, passage, batch);
    ends[len++] = batch->len;
    for (struct sentence_iter it = sentence_iter(passage);
         rc == SHOAL_OK && len < TEXTS_MAX && sentence_next(&it, &s);) {
        if (s.end - s.begin >= SENTENCE_BYTES_MIN && s.end - s.begin < passage.len) {
            rc = add_example(d, d->prefixes.query,
                             slice_make(passage.data + s.begin, s.end - s.begin), batch);
            ends[len++] = batch->len;
        }
    }
    const size_t bytes = len * d->dim * sizeof(float);
    rc = rc == SHOAL_OK ? buf_reserve(&d->targets, bytes) : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0, begin = 0; i < len; begin = ends[i++]) {
        texts[i] = buf_part(batch, begin, ends[i] - begin);
    }
    float *targets = (void *)(d->targets.data + d->targets.len);
    d->targets.len += bytes;
    d->len += len;
    return embedder_embed(d->teacher, texts, len, UINT64_MAX, targets, NULL, d->why);
}

static enum shoal_err make_examples(struct distillation *d)
{
    SCOPED(buf_release) struct buf batch = buf_make(BUF_BYTES_MAX);
    for (size_t i = 0; i < d->run->texts_len; i++) {
        shrink__progress(d->run->config, "embedding the texts", i, d->run->texts_len);
        TRY(add_passage(d, d->run->texts[i], &batch));
    }
    return SHOAL_OK;
}

/* --- the first table -------------------------------------------------------------------------- */

/* Each token stands between the marks that the model puts around a text. */
static enum shoal_err embed_vocabulary(struct distillation *d, const llama_token *marks,
                                       size_t marks_len)
{
    llama_token tokens[TOKENS_AT_ONCE * (MARKS_MAX + 1)];
    uint32_t ends[TOKENS_AT_ONCE];
    const size_t before = marks_len > 0 &&
                          (d->model->o200k != NULL || marks[0] == llama_vocab_bos(d->model->vocab));
    for (size_t first = 0; first < d->vocabulary; first += TOKENS_AT_ONCE) {
        struct embedder_tokens texts = { .tokens = tokens, .ends = ends };
        uint32_t at = 0;
        for (; texts.len < TOKENS_AT_ONCE && first + texts.len < d->vocabulary; texts.len++) {
            for (size_t k = 0; k <= marks_len; k++) {
                tokens[at++] = k == before ? (llama_token)(first + texts.len)
                                           : marks[k < before ? k : k - 1];
            }
            ends[texts.len] = at;
        }
        shrink__progress(d->run->config, "embedding the vocabulary", first, d->vocabulary);
        TRY(embedder__embed_tokens(d->teacher, &texts, UINT64_MAX, d->table + first * d->dim,
                                   d->why));
    }
    return SHOAL_OK;
}

static void weigh_rows(struct distillation *d)
{
    float mean[STATIC_TABLE_DIM_MAX] = { 0 };
    const llama_token *tokens = (const void *)d->tokens.data;
    const size_t tokens_len = d->tokens.len / sizeof(*tokens);
    for (size_t i = 0; i < tokens_len; i++) {
        d->counts[tokens[i]]++;
    }
    for (size_t i = 0; i < d->vocabulary; i++) {
        floats__add(mean, d->table + i * d->dim, 1 / (float)d->vocabulary, d->dim);
    }
    for (size_t i = 0; i < d->vocabulary; i++) {
        float *row = d->table + i * d->dim;
        const float frequency = (float)d->counts[i] / (float)(tokens_len + 1);
        floats__add(row, mean, -1, d->dim);
        floats__scale(row, SIF_SMOOTHING / (SIF_SMOOTHING + frequency), d->dim);
        d->counts[i] = 0;
    }
}

static enum shoal_err make_table(struct distillation *d)
{
    SCOPED(mem_free) llama_token *marks = NULL;
    size_t len = 0;
    TRY(model__tokenize(d->model, SLICE_LIT(""), true, false, &marks, &len));
    if (len > MARKS_MAX || len >= d->model->info.context_tokens) {
        return err_set(d->why, SHOAL_EUNSUPPORTED, "the model puts %zu marks around a text", len);
    }
    TRY(embed_vocabulary(d, marks, len));
    weigh_rows(d);
    for (size_t i = 0; i < len; i++) {
        floats__scale(row_of(d, marks[i]), MARK_WEIGHT, d->dim);
    }
    return SHOAL_OK;
}

/* --- training --------------------------------------------------------------------------------- */

/* Takes a step up the gradient of the cosine between the example's sum and its target. The step is
 * normalized, so it turns the sum by the same share of the way, however long the text is. */
static void learn(struct distillation *d, size_t example)
{
    float sum[STATIC_TABLE_DIM_MAX];
    size_t len = 0;
    size_t squares = 0; /* of the tokens' counts */
    const llama_token *tokens = example_tokens(d, example, &len);
    const float *target = (const float *)(const void *)d->targets.data + example * d->dim;
    memset(sum, 0, d->dim * sizeof(*sum));
    for (size_t i = 0; i < len; i++) {
        floats__add(sum, row_of(d, tokens[i]), 1, d->dim);
        squares += 2 * (size_t)d->counts[tokens[i]]++ + 1;
    }
    const float length = floats__normalize(sum, d->dim);
    floats__scale(sum, -floats__dot(sum, target, d->dim), d->dim);
    floats__add(sum, target, 1, d->dim);
    for (size_t i = 0; i < len; i++) {
        floats__add(row_of(d, tokens[i]), sum, LEARNING_RATE * length / (float)squares, d->dim);
        d->counts[tokens[i]] = 0;
    }
}

static enum shoal_err train(struct distillation *d)
{
    struct rand_seeded random;
    size_t *order = mem_array(d->len, sizeof(*order));
    if (order == NULL) {
        return SHOAL_ENOMEM;
    }
    rand_seeded_init(&random, 1);
    for (size_t epoch = 0; epoch < EPOCHS; epoch++) {
        shrink__progress(d->run->config, "training", epoch, EPOCHS);
        for (size_t i = 0; i < d->len; i++) {
            const size_t other = rand_below(&random.source, i + 1);
            order[i] = other < i ? order[other] : i;
            order[other] = i;
        }
        for (size_t i = 0; i < d->len; i++) {
            learn(d, order[i]);
        }
    }
    mem_free(order);
    return SHOAL_OK;
}

static enum shoal_err write_table(const struct distillation *d, const char *path)
{
    const struct shrink_config *config = d->run->config;
    const int64_t shape[GGML_MAX_DIMS] = { (int64_t)d->dim, (int64_t)d->vocabulary, 1, 1 };
    char key[GGUF_HEAD_KEY_MAX];
    struct rewrite plan;
    enum shoal_err rc = rewrite__init(&plan, config, d->run->source);
    if (rc == SHOAL_OK) {
        plan.len = 1;
        plan.tensors[0] = (struct planned_tensor){
            .name = MODEL_TENSOR_STATIC,
            .from = { .type = GGML_TYPE_F32,
                      .shape = shape,
                      .cols = d->dim,
                      .rows = d->vocabulary,
                      .data = (const char *)d->table },
            .type = rewrite__type(config->bits == 0 ? 8 : config->bits, d->dim),
        };
        gguf_set_val_u32(plan.head, gguf_head__own_name(plan.source->head, "context_length", key),
                         STATIC_TABLE_CONTEXT_TOKENS);
        rc = rewrite__write(&plan, path, NULL, d->why);
    }
    rewrite__release(&plan);
    return rc;
}

enum shoal_err distill__write(const struct measure_run *run, const char *path, struct errbuf *why)
{
    const struct shrink_config *config = run->config;
    const struct embedder_config teacher = { .model = run->file,
                                             .clock = config->clock,
                                             .threads = config->threads };
    struct distillation d = { .run = run, .why = why };
    enum shoal_err rc = embedder_open(&teacher, &d.teacher, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    buf_init(&d.tokens, BUF_BYTES_MAX);
    buf_init(&d.ends, BUF_BYTES_MAX);
    buf_init(&d.targets, BUF_BYTES_MAX);
    embedder_prefixes_read(run->file.path, config->base->name, &d.prefixes);
    d.model = embedder__model(d.teacher);
    d.dim = d.model->info.dim;
    d.vocabulary = d.model->o200k != NULL ? d.model->o200k->len
                                          : (size_t)llama_vocab_n_tokens(d.model->vocab);
    if (d.dim > STATIC_TABLE_DIM_MAX) {
        rc = err_set(why, SHOAL_EUNSUPPORTED, "a table has at most %d dimensions",
                     STATIC_TABLE_DIM_MAX);
        goto done;
    }
    d.table = mem_array(d.vocabulary, d.dim * sizeof(*d.table));
    d.counts = mem_calloc(d.vocabulary, sizeof(*d.counts));
    if (d.table == NULL || d.counts == NULL) {
        rc = SHOAL_ENOMEM;
        goto done;
    }
    rc = make_examples(&d);
    rc = rc == SHOAL_OK ? make_table(&d) : rc;
    rc = rc == SHOAL_OK ? train(&d) : rc;
    rc = rc == SHOAL_OK ? write_table(&d, path) : rc;
done:
    mem_free(d.table);
    mem_free(d.counts);
    buf_release(&d.tokens);
    buf_release(&d.ends);
    buf_release(&d.targets);
    embedder_close(d.teacher);
    return rc;
}
