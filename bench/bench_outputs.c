/* What a model makes of some texts, for publishers.py to compare.
 *
 *     bench_outputs KIND MODEL PAIRS
 *
 * The file PAIRS is a JSON list of pairs of texts. A line of JSON is printed for each pair. Its
 * "tokens" are those of the second text, without marks. Its "outputs" are that text's vector, or
 * the logits of the token after it, or the pair's score or probabilities. "read" counts the tokens
 * that went into them. */
#include "base/clock.h"
#include "base/disk.h"
#include "base/json/json.h"
#include "base/mem.h"
#include "slm/embedder.h"
#include "slm/entailment.h"
#include "slm/model.h"
#include "slm/reranker.h"

#include <stdio.h>
#include <stdlib.h>

#define BYTES_MAX (64u << 20)
#define PROMPT_TOKENS_MAX 512
#define DIM_MAX 8192

struct outputs_bench {
    struct model model; /* Of an encoder only the vocabulary is used. */
    struct model_context context;
    struct embedder *embedder;
    struct reranker *reranker;
    struct entailment *entailment;
    struct errbuf why;
};

static void must(const struct outputs_bench *b, enum shoal_err rc)
{
    if (rc != SHOAL_OK) {
        (void)fprintf(stderr, "bench_outputs: %s\n", err_why(&b->why, rc));
        exit(1);
    }
}

static void open_model(struct outputs_bench *b, enum model_kind kind, const char *path)
{
    const struct model_file file = { .path = path };
    const struct embedder_config embedder = { .model = file, .clock = clock_real(), .threads = 1 };
    const struct reranker_config reranker = { .model = file, .clock = clock_real(), .threads = 1 };
    const struct entailment_config judge = { .model = file, .clock = clock_real(), .threads = 1 };
    struct llama_context_params params = llama_context_default_params();
    params.n_ctx = params.n_batch = PROMPT_TOKENS_MAX;
    params.n_threads = params.n_threads_batch = 1;
    must(b,
         (kind == MODEL_GENERATOR ? model__open : model__open_encoder)(&file, &b->model, &b->why));
    if (kind == MODEL_GENERATOR) {
        must(b, model__context_init(&b->model, &params, &b->context, &b->why));
    } else if (kind == MODEL_EMBEDDER) {
        must(b, embedder_open(&embedder, &b->embedder, &b->why));
    } else if (kind == MODEL_RERANKER) {
        must(b, reranker_open(&reranker, &b->reranker, &b->why));
    } else {
        must(b, entailment_open(&judge, &b->entailment, &b->why));
    }
}

static uint32_t put_logits(struct outputs_bench *b, struct slice text, struct json_writer *w)
{
    llama_token *tokens = NULL;
    size_t len = 0;
    must(b, model__tokenize(&b->model, text, true, false, &tokens, &len));
    must(b, len > 0 && len <= PROMPT_TOKENS_MAX ? SHOAL_OK : SHOAL_ETOOBIG);
    llama_memory_clear(llama_get_memory(b->context.ctx), false);
    b->context.batch.n_tokens = 0;
    for (size_t i = 0; i < len; i++) {
        model__batch_put(&b->context.batch, tokens[i], (llama_pos)i, 0, i + 1 == len);
    }
    mem_free(tokens);
    must(b, model__decode(&b->context) == 0 ? SHOAL_OK : SHOAL_EIO);
    json_put_floats(w, llama_get_logits_ith(b->context.ctx, -1),
                    (size_t)llama_vocab_n_tokens(b->model.vocab));
    return (uint32_t)len;
}

/* Returns how many tokens the model has read. */
static uint32_t put_outputs(struct outputs_bench *b, const struct slice pair[2],
                            struct json_writer *w)
{
    static float floats[DIM_MAX];
    struct entailment_verdict v = { .entailment = 0 };
    if (b->embedder != NULL) {
        const uint32_t dim = embedder_info(b->embedder)->dim;
        must(b, dim <= DIM_MAX ? SHOAL_OK : SHOAL_ETOOBIG);
        must(b, embedder_embed(b->embedder, &pair[1], 1, UINT64_MAX, floats, &v.input, &b->why));
        json_put_floats(w, floats, dim);
    } else if (b->reranker != NULL) {
        must(b, reranker_score(b->reranker, pair[0], &pair[1], 1, UINT64_MAX, floats, &v.input,
                               &b->why));
        json_put_floats(w, floats, 1);
    } else if (b->entailment != NULL) {
        must(b, entailment_judge(b->entailment, pair[0], &pair[1], 1, UINT64_MAX, &v, &b->why));
        json_put_floats(w, (const float[]){ v.entailment, v.neutral, v.contradiction }, 3);
    } else {
        return put_logits(b, pair[1], w);
    }
    return v.input.tokens;
}

static void print_pair(struct outputs_bench *b, struct json_value given)
{
    struct slice pair[2] = { { NULL, 0 }, { NULL, 0 } };
    struct json_iter it = json_iter(given);
    struct json_value v;
    struct buf line;
    struct json_writer w;
    llama_token *tokens = NULL;
    size_t len = 0;
    for (size_t i = 0; i < 2; i++) {
        must(b, json_next(&it, NULL, &v) && json_string(v, &pair[i]) ? SHOAL_OK : SHOAL_EINVAL);
    }
    must(b, model__tokenize(&b->model, pair[1], false, false, &tokens, &len));
    buf_init(&line, BYTES_MAX);
    json_writer_init(&w, &line);
    json_begin_object(&w);
    json_key(&w, "tokens");
    json_begin_array(&w);
    for (size_t i = 0; i < len; i++) {
        json_put_i64(&w, tokens[i]);
    }
    json_end_array(&w);
    json_key(&w, "outputs");
    const uint32_t read = put_outputs(b, pair, &w);
    json_member_u64(&w, "read", read);
    json_end_object(&w);
    must(b, line.failed);
    printf("%.*s\n", (int)line.len, line.data);
    buf_release(&line);
    mem_free(tokens);
}

int main(int argc, char **argv)
{
    static struct outputs_bench b;
    enum model_kind kind = MODEL_READER;
    struct buf text;
    struct json_doc *pairs = NULL;
    struct json_value pair;
    if (argc != 4 || !model_kind_of(slice_from_str(argv[1]), &kind) || kind == MODEL_READER) {
        (void)fprintf(stderr,
                      "usage: bench_outputs embedder|reranker|entailment|generator MODEL PAIRS\n");
        return 2;
    }
    buf_init(&text, BYTES_MAX);
    must(&b, disk_real()->read_whole(NULL, argv[3], &text, &b.why));
    must(&b, json_parse(buf_slice(&text), &pairs, &b.why));
    open_model(&b, kind, argv[2]);
    for (struct json_iter it = json_iter(json_root(pairs)); json_next(&it, NULL, &pair);) {
        print_pair(&b, pair);
    }
    embedder_close(b.embedder);
    reranker_close(b.reranker);
    entailment_close(b.entailment);
    model__context_release(&b.context);
    model__release(&b.model);
    json_free(pairs);
    buf_release(&text);
    return 0;
}
