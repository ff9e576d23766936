/* The calls of a provider that have one reply: embed and rank. Both send their texts in batches.
 * OpenAI's API has no word for a text that was cut, but another Shoal marks it as "truncated", and
 * Ollama's own API can be told to refuse it. provider_parts.h goes on from there. */
#include "base/err_cause.h"
#include "base/job.h"
#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "base/scope.h"
#include "base/utf8.h"
#include "models/providers/provider_parts.h"
#include "models/providers/provider_private.h"
#include "slm/embedder.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#define DIM_MAX 65536
#define EMBED_LANES 4
#define SCRATCH_BYTES_MAX (256U << 20) /* for the parts of one batch */
#define BAD_VECTORS "vectors that are missing, empty or of unequal length"
/* A probability of 0 or 1 becomes a logit of about -16 or 16. */
#define PROBABILITY_MIN 1e-7

struct text_batch {
    struct slice question; /* It has no data when the texts are to be embedded. */
    const struct slice *texts;
    size_t len;
    bool *truncated; /* a flag for each text that is ranked, or NULL */
    bool are_images;
    bool is_probe;
    bool ends_at_500; /* as in struct provider_exchange */
    bool must_fit;    /* It goes to Ollama's own API, which is told to cut no text. */
    long status;
};

static uint64_t tokens_of(const struct text_batch *b, struct json_value reply)
{
    struct json_value usage;
    uint64_t tokens = json_u32_or(reply, "prompt_eval_count", 0);
    if (json_get(reply, "usage", &usage)) {
        tokens = json_u32_or(usage, "prompt_tokens", 0);
        tokens = tokens > 0 ? tokens : json_u32_or(usage, "total_tokens", 0);
    }
    if (tokens > 0) {
        return tokens;
    }
    for (size_t i = 0; i < b->len; i++) {
        tokens += provider__estimate_tokens(b->are_images ? EMBED_IMAGE_BYTES
                                                          : b->question.len + b->texts[i].len);
    }
    return tokens;
}

static void put_texts(struct json_writer *w, const void *batch)
{
    const struct text_batch *b = batch;
    json_begin_array(w);
    for (size_t i = 0; i < b->len; i++) {
        /* Providers refuse an empty text, which a worker takes. */
        json_put_string(w, b->texts[i].len > 0 ? b->texts[i] : SLICE_LIT(" "));
    }
    json_end_array(w);
}

/* Prints the members that carry the images. OpenAI's API has no form for them, so servers have
 * their own:
 *
 *     Infinity    "modality": "image", "input": [URL, ..]
 *     vLLM        "messages", with one image
 *     others      "input": [{"image": URL}, ..], as SGLang takes them
 *
 * A server that knows no images refuses the last form. In the first it would embed the URLs as
 * texts. vLLM takes only one in a request. */
static void put_images(struct json_writer *w, enum provider_dialect dialect,
                       const struct slice *urls, size_t len)
{
    assert(dialect != DIALECT_VLLM || len == 1);
    if (dialect == DIALECT_INFINITY) {
        JSON_ADD(w, KV("modality", "image"), KV_LIST("input", urls, len, json_slice_type));
        return;
    }
    json_open_array(w, dialect == DIALECT_VLLM ? "messages" : "input");
    for (size_t i = 0; i < len; i++) {
        if (dialect == DIALECT_VLLM) {
            JSON_PUT(w, KV("role", "user"),
                     KV_ARRAY("content", KV_OBJECT(NULL, KV("type", "image_url"),
                                                   KV_OBJECT("image_url", KV("url", urls[i])))));
        } else {
            JSON_PUT(w, KV("image", urls[i]));
        }
    }
    json_end_array(w);
}

static enum shoal_err send_batch(struct provider_call *call, struct text_batch *b,
                                 struct json_doc **reply, struct errbuf *why)
{
    const bool ranks = b->question.data != NULL;
    const bool is_tei = ranks && (call->model->refused_members & MEMBER_DOCUMENTS) != 0;
    const char *texts_key = is_tei ? "texts" : ranks ? "documents" : "input";
    struct json_writer w;
    SCOPED(buf_release) struct buf body = buf_make(PROVIDER_REQUEST_BYTES_MAX);
    json_writer_init(&w, &body);
    json_begin_object(&w);
    JSON_ADD(&w, KV_IF(!is_tei, KV("model", call->model->served.name)),
             KV_IF(ranks, KV("query", b->question)), KV_IF(ranks && !is_tei, KV("top_n", b->len)),
             KV_IF(b->must_fit, KV_BOOL("truncate", false)),
             KV_IF(!b->are_images, KV_BY(texts_key, put_texts, b)));
    if (b->are_images) {
        put_images(&w, call->model->dialect, b->texts, b->len);
    }
    json_end_object(&w);
    b->status = 0;
    TRY(body.failed);
    const char *embed_route = b->must_fit ? "/api/embed" : "/embeddings";
    struct provider_exchange x = { .route = ranks ? "/rerank" : embed_route,
                                   .is_at_root = is_tei || b->must_fit,
                                   .ends_at_500 = b->ends_at_500,
                                   .body = buf_slice(&body),
                                   .deadline_ns = call->deadline_ns,
                                   .is_tried_once = b->is_probe || call->is_tried_once };
    const enum shoal_err rc = provider__exchange_json(call->provider, &x, reply, why);
    b->status = x.status;
    call->tokens += rc == SHOAL_OK ? tokens_of(b, json_root(*reply)) : 0;
    return rc;
}

static size_t batch_len(const struct provider_call *call, size_t left)
{
    const size_t most = provider__spec(call->provider)->batch_len;
    return left < most ? left : most;
}

/* --- embed ------------------------------------------------------------------------------------ */

static bool get_items(struct json_value reply, struct json_value *list)
{
    return json_get(reply, "data", list) || json_get(reply, "embeddings", list);
}

/* An item of Ollama's own API is the vector itself. */
static struct json_value vector_of(struct json_value item)
{
    struct json_value v;
    return json_get(item, "embedding", &v) ? v : item;
}

/* Returns the length of the first vector of a reply, or 0. */
static uint32_t dim_of(struct json_value reply)
{
    struct json_value v;
    if (!get_items(reply, &v)) {
        return 0;
    }
    struct json_iter it = json_iter(v);
    if (!json_next(&it, NULL, &v)) {
        return 0;
    }
    v = vector_of(v);
    return json_kind(v) == JSON_ARRAY && json_len(v) <= DIM_MAX ? (uint32_t)json_len(v) : 0;
}

/* Vectors may come in any order. A row that is not filled yet begins with NaN. */
static bool take_vectors(struct json_value reply, size_t len, size_t dim, float *rows,
                         bool *truncated)
{
    struct json_value list;
    struct json_value item;
    size_t taken = 0;
    if (!get_items(reply, &list) || json_len(list) != len) {
        return false;
    }
    for (size_t i = 0; i < len; i++) {
        rows[i * dim] = NAN;
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &item); taken++) {
        const uint64_t at = json_u64_or(item, "index", taken);
        if (at >= len || !isnan(rows[at * dim]) ||
            !json_floats(vector_of(item), rows + at * dim, dim) ||
            !embedder_normalize(rows + at * dim, rows + at * dim, dim)) {
            return false;
        }
        truncated[at] = json_is_true(item, "truncated");
    }
    return true;
}

/* Tells whether the reply has an item for each text, but one of them without a direction. */
static bool has_void_vector(struct json_value reply, size_t len)
{
    struct json_value list;
    struct json_value item;
    struct json_value v;
    if (!get_items(reply, &list) || json_len(list) != len) {
        return false;
    }
    for (struct json_iter items = json_iter(list); json_next(&items, NULL, &item);) {
        struct json_iter it = json_iter(vector_of(item));
        double x = 0;
        while (x == 0 && json_next(&it, NULL, &v)) {
            (void)json_f64(v, &x);
        }
        if (x == 0) {
            return true;
        }
    }
    return false;
}

/* Returns whether the texts may be why the batch has failed, although the reply blames the server:
 * llama-server answers 500 to a long text, a firewall 403, and a model may compute only zeros. */
static bool send_and_doubt(struct provider_call *call, struct text_batch *b,
                           struct json_doc **reply, enum shoal_err *rc, struct errbuf *why)
{
    *rc = send_batch(call, b, reply, why);
    if (*rc != SHOAL_OK || !has_void_vector(json_root(*reply), b->len)) {
        return b->status == 500 || b->status == 403;
    }
    json_free(TAKE(*reply));
    *rc = provider__broken(call->provider, BAD_VECTORS, why);
    return true;
}

/* The texts are the cause if they fail before and after a short one succeeds. Otherwise the request
 * is repeated as after any failure. */
static enum shoal_err embed_batch(struct provider_call *call, struct text_batch *b,
                                  struct json_doc **reply, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    b->ends_at_500 = true;
    if (!send_and_doubt(call, b, reply, &rc, why)) {
        return rc;
    }
    long status = 0;
    b->ends_at_500 = provider__probe_embedder(call, &status, NULL) == SHOAL_OK;
    if (!b->ends_at_500 && b->status != 500) {
        return rc;
    }
    err_clear(why);
    return send_and_doubt(call, b, reply, &rc, why) && b->ends_at_500
               ? err_repeat(why, SHOAL_EINVAL, why)
               : rc;
}

static enum shoal_err take_rows(const struct parts_reader *r, struct json_value reply, size_t len,
                                struct provider_rows *out, struct errbuf *why)
{
    const uint32_t dim = dim_of(reply);
    TRY(dim > 0 ? provider_rows_make(r->arena, len, dim, out) : SHOAL_OK);
    return dim > 0 && take_vectors(reply, len, dim, out->floats, out->is_cut)
               ? SHOAL_OK
               : provider__broken(r->call->provider, BAD_VECTORS, why);
}

static enum shoal_err send_images(const struct parts_reader *r, struct provider_texts urls,
                                  struct provider_rows *out, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *reply = NULL;
    struct text_batch b = { .texts = urls.list, .len = urls.len, .are_images = true };
    TRY(embed_batch(r->call, &b, &reply, why));
    return take_rows(r, json_root(reply), b.len, out, why);
}

/* Ollama's /v1 cuts in silence. It serves a text that is to be cut, and a proxy that passes on no
 * other route. */
static enum shoal_err send_texts(const struct parts_reader *r, struct provider_texts texts,
                                 struct provider_rows *out, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *reply = NULL;
    struct text_batch b = { .texts = texts.list,
                            .len = texts.len,
                            .must_fit = r->call->model->dialect == DIALECT_OLLAMA };
    const enum shoal_err rc = b.must_fit ? send_batch(r->call, &b, &reply, why) : SHOAL_OK;
    const bool is_cut = b.status == 400 && b.len == 1 && r->parts_max == 1;
    b.must_fit = b.must_fit && !is_cut && b.status != 404;
    if (!b.must_fit) {
        err_clear(why);
    }
    TRY(b.must_fit ? rc : embed_batch(r->call, &b, &reply, why));
    TRY(take_rows(r, json_root(reply), b.len, out, why));
    out->is_cut[0] |= is_cut;
    out->is_certain = b.must_fit || is_cut;
    return SHOAL_OK;
}

static enum shoal_err embed_in_turn(struct provider_call *call, const struct embed_request *request,
                                    struct arena *arena, struct embed_result *out,
                                    struct errbuf *why)
{
    const size_t len = request->len;
    const bool goes_singly = request->are_images && call->model->dialect == DIALECT_VLLM;
    struct provider_rows all = { .width = 0 };
    for (size_t at = 0; at < len;) {
        SCOPED(arena_release) struct arena scratch = arena_make(SCRATCH_BYTES_MAX);
        const struct parts_reader reader = {
            .call = call,
            .arena = &scratch,
            .send = send_texts,
            .prefix_len = request->prefix_len,
            .parts_max = request->long_texts == LONG_TEXTS_CUT,
            .passes_refusals = request->long_texts == LONG_TEXTS_MAY_BE_REFUSED,
        };
        const struct provider_texts batch = { .list = request->texts + at,
                                              .len = goes_singly ? 1 : batch_len(call, len - at) };
        struct provider_rows got = { .width = 0 };
        TRY((request->are_images ? send_images : provider_parts_read)(&reader, batch, &got, why));
        TRY(at == 0 ? provider_rows_make(arena, len, got.width, &all) : SHOAL_OK);
        if (got.width != all.width) {
            return provider__broken(call->provider, BAD_VECTORS, why);
        }
        memcpy(all.floats + at * all.width, got.floats, batch.len * all.width * sizeof(float));
        memcpy(all.is_cut + at, got.is_cut, batch.len * sizeof(bool));
        at += batch.len;
    }
    call->model->served.dim = all.width;
    out->dim = all.width;
    out->vectors = all.floats;
    out->truncated = slice_make(all.is_cut, len);
    return SHOAL_OK;
}

/* Some whole batches of a request, which one thread sends in turn. */
struct embed_lane {
    struct provider_call call;
    struct provider_model model;
    struct embed_request request;
    struct arena arena;
    struct embed_result result;
    enum shoal_err rc;
    struct errbuf why;
};

static void run_lane(void *lanes, size_t i)
{
    struct embed_lane *l = (struct embed_lane *)lanes + i;
    l->rc = embed_in_turn(&l->call, &l->request, &l->arena, &l->result, &l->why);
}

/* Puts the results of lanes that have ended into one. */
static enum shoal_err join_results(const struct embed_lane *lanes, size_t len, struct arena *arena,
                                   struct embed_result *out, struct errbuf *why)
{
    const uint32_t dim = lanes->result.dim;
    float *rows = arena_array(arena, len * dim + 1, sizeof(*rows));
    char *truncated = arena_array(arena, len, 1);
    if (rows == NULL || truncated == NULL) {
        return SHOAL_ENOMEM;
    }
    const struct embed_lane *l = lanes;
    for (size_t at = 0; at < len; at += l++->request.len) {
        if (l->rc != SHOAL_OK) {
            (void)err_pass(why, &l->why);
            return l->rc;
        }
        if (l->result.dim != dim) {
            return provider__broken(l->call.provider, BAD_VECTORS, why);
        }
        memcpy(rows + at * dim, l->result.vectors, l->request.len * dim * sizeof(*rows));
        memcpy(truncated + at, l->result.truncated.data, l->result.truncated.len);
    }
    out->dim = dim;
    out->vectors = rows;
    out->truncated = slice_make(truncated, len);
    return SHOAL_OK;
}

/* Clients choose their own concurrency. The background has one thread, and needs lanes for that. */
enum shoal_err provider_embed(struct provider_call *call, const struct embed_request *request,
                              struct arena *arena, struct embed_result *out, struct errbuf *why)
{
    const size_t batch = batch_len(call, request->len);
    if (request->wait.flow != EMBED_FLOW_BACKGROUND || batch == request->len) {
        return embed_in_turn(call, request, arena, out, why);
    }
    struct embed_lane lanes[EMBED_LANES];
    const size_t share = (request->len + EMBED_LANES * batch - 1) / (EMBED_LANES * batch) * batch;
    struct embed_lane *end = lanes;
    for (size_t at = 0; at < request->len; at += share, end++) {
        *end = (struct embed_lane){ .call = *call, .model = *call->model, .request = *request };
        end->call.model = &end->model;
        end->call.tokens = end->call.probe_tokens = 0;
        end->request.texts += at;
        end->request.len = request->len - at < share ? request->len - at : share;
        arena_init(&end->arena, arena->max);
    }
    job_each("embed", (size_t)(end - lanes), run_lane, lanes);
    for (const struct embed_lane *l = lanes; l < end; l++) {
        call->tokens += l->call.tokens;
        call->probe_tokens += l->call.probe_tokens;
    }
    *call->model = lanes->model;
    const enum shoal_err rc = join_results(lanes, request->len, arena, out, why);
    for (struct embed_lane *l = lanes; l < end; l++) {
        arena_release(&l->arena);
    }
    return rc;
}

/* The providers' members that ask for a cut all begin alike: truncate, truncation and
 * truncate_prompt_tokens. The provider obeys them itself. */
static bool speaks_of_cuts(struct json_value body)
{
    struct json_value v;
    struct slice key;
    for (struct json_iter it = json_iter(body); json_next(&it, &key, &v);) {
        if (slice_begins(key, "truncat") && json_kind(v) != JSON_NULL) {
            return true;
        }
    }
    return false;
}

static enum shoal_err refuse_if_cut(struct provider_call *call, struct json_value input, size_t i,
                                    struct errbuf *why)
{
    SCOPED(arena_release) struct arena scratch = arena_make(SCRATCH_BYTES_MAX);
    const struct parts_reader reader = { .call = call, .arena = &scratch, .send = send_texts };
    struct slice text;
    bool is_cut = false;
    TRY(json_string(input, &text) ? provider_parts_would_cut(&reader, text, &is_cut, why)
                                  : SHOAL_OK);
    return is_cut ? err_set(why, SHOAL_EINVAL,
                            "input[%zu]: the input length exceeds the context length of %s; "
                            "a request with only a model and texts is read in parts",
                            i, call->model->served.name)
                  : SHOAL_OK;
}

static enum shoal_err refuse_cuts(struct provider_call *call, struct json_value body,
                                  struct errbuf *why)
{
    struct json_value input;
    size_t i = 0;
    if (speaks_of_cuts(body) || !json_get(body, "input", &input)) {
        return SHOAL_OK;
    }
    if (json_kind(input) != JSON_ARRAY) {
        return refuse_if_cut(call, input, 0, why);
    }
    for (struct json_iter it = json_iter(input); json_next(&it, NULL, &input); i++) {
        TRY(refuse_if_cut(call, input, i, why));
    }
    return SHOAL_OK;
}

static enum shoal_err print_verbatim(const struct provider_call *call, struct json_value body,
                                     struct buf *out)
{
    struct json_writer w;
    struct json_value v;
    struct slice key;
    json_writer_init(&w, out);
    json_begin_object(&w);
    json_member_str(&w, "model", call->model->served.name);
    for (struct json_iter it = json_iter(body); json_next(&it, &key, &v);) {
        if (!slice_is(key, "model")) {
            provider__copy_member(&w, key, v);
        }
    }
    json_end_object(&w);
    return out->failed;
}

enum shoal_err provider_embed_verbatim(struct provider_call *call,
                                       const struct embed_request *request, struct arena *arena,
                                       struct embed_result *out, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *body = NULL;
    SCOPED(json_free) struct json_doc *reply = NULL;
    SCOPED(buf_release) struct buf text = buf_make(PROVIDER_REQUEST_BYTES_MAX);
    struct json_value data;
    TRY(json_parse(request->body, &body, why));
    TRY(request->long_texts == LONG_TEXTS_CUT ? SHOAL_OK : refuse_cuts(call, json_root(body), why));
    TRY(print_verbatim(call, json_root(body), &text));
    struct provider_exchange x = { .route = "/embeddings",
                                   .body = buf_slice(&text),
                                   .deadline_ns = call->deadline_ns,
                                   .is_tried_once = call->is_tried_once };
    TRY(provider__exchange_json(call->provider, &x, &reply, why));
    const struct text_batch estimate = { .texts = &request->body, .len = 1 };
    call->tokens += tokens_of(&estimate, json_root(reply));
    if (!json_get(json_root(reply), "data", &data) || json_len(data) == 0) {
        return provider__broken(call->provider, "no vectors", why);
    }
    buf_reset(&text);
    (void)json_print(json_root(reply), &text);
    return buf_keep(&text, arena, &out->reply);
}

enum shoal_err provider__probe_embedder(struct provider_call *call, long *status,
                                        struct errbuf *why)
{
    struct text_batch b = { .texts = &SLICE_LIT("Hello"), .len = 1, .is_probe = true };
    SCOPED(json_free) struct json_doc *reply = NULL;
    const enum shoal_err rc = send_batch(call, &b, &reply, why);
    *status = b.status;
    TRY(rc);
    call->model->served.dim = dim_of(json_root(reply));
    const bool has_vector = call->model->served.dim > 0 && !has_void_vector(json_root(reply), 1);
    return has_vector ? SHOAL_OK : provider__broken(call->provider, "no vector", why);
}

/* --- rank ------------------------------------------------------------------------------------- */

static bool take_scores(struct json_value reply, const struct text_batch *b, double *scores)
{
    const size_t len = b->len;
    struct json_value list = reply;
    struct json_value item;
    if (!json_get(reply, "results", &list)) {
        (void)json_get(reply, "data", &list);
    }
    for (size_t i = 0; i < len; i++) {
        scores[i] = (double)NAN;
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &item);) {
        const uint64_t at = json_u64_or(item, "index", len);
        if (at >= len || !isnan(scores[at]) ||
            !(json_get_f64(item, "relevance_score", &scores[at]) ||
              json_get_f64(item, "score", &scores[at]))) {
            return false;
        }
        if (b->truncated != NULL) {
            b->truncated[at] = json_is_true(item, "truncated");
        }
    }
    return json_len(list) == len;
}

/* TEI has its route outside of /v1, and calls the documents "texts". If that is missing too, the
 * first refusal stands. */
static enum shoal_err send_to_reranker(struct provider_call *call, struct text_batch *b,
                                       struct json_doc **reply, struct errbuf *why)
{
    const enum shoal_err rc = send_batch(call, b, reply, why);
    if (b->status != 404 || (call->model->refused_members & MEMBER_DOCUMENTS) != 0) {
        return rc;
    }
    struct errbuf second = { .code = SHOAL_OK };
    call->model->refused_members |= MEMBER_DOCUMENTS;
    const enum shoal_err again = send_batch(call, b, reply, &second);
    if (again == SHOAL_OK) {
        err_clear(why);
        return SHOAL_OK;
    }
    call->model->refused_members &= ~(unsigned)MEMBER_DOCUMENTS;
    return b->status == 404 ? rc : err_repeat(why, again, &second);
}

static enum shoal_err rank_batch(struct provider_call *call, struct text_batch *b, double *scores,
                                 struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *reply = NULL;
    TRY(send_to_reranker(call, b, &reply, why));
    return take_scores(json_root(reply), b, scores)
               ? SHOAL_OK
               : provider__broken(call->provider, "not one score for each text", why);
}

/* No reply says whether its scores are logits or probabilities. The logits of a plain answer and of
 * an unrelated text do not both lie between 0 and 1. */
static enum shoal_err learn_scale(struct provider_call *call, struct text_batch *b,
                                  struct errbuf *why)
{
    static const struct slice texts[] = { { "A week has seven days.", 22 },
                                          { "Stir the soup slowly.", 21 } };
    struct provider_call unpaid = *call;
    double scores[2] = { 0, 0 };
    b->question = SLICE_LIT("How many days has a week?");
    b->texts = texts;
    b->len = 2;
    const enum shoal_err rc = rank_batch(&unpaid, b, scores, why);
    call->probe_tokens += unpaid.tokens - call->tokens;
    TRY(rc);
    const bool are_shares = fmin(scores[0], scores[1]) >= 0 && fmax(scores[0], scores[1]) <= 1;
    call->model->scores = are_shares ? SCORES_PROBABILITIES : SCORES_LOGITS;
    return SHOAL_OK;
}

enum shoal_err provider__probe_reranker(struct provider_call *call, long *status,
                                        struct errbuf *why)
{
    struct text_batch b = { .is_probe = true };
    const enum shoal_err rc = learn_scale(call, &b, why);
    *status = b.status;
    return rc;
}

static float logit_of(double score, enum provider_scores scale)
{
    if (scale == SCORES_LOGITS) {
        return (float)fmax(-1e6, fmin(score, 1e6));
    }
    const double p = fmax(PROBABILITY_MIN, fmin(score, 1 - PROBABILITY_MIN));
    return (float)log(p / (1 - p));
}

static enum shoal_err send_pairs(const struct parts_reader *r, struct provider_texts texts,
                                 struct provider_rows *out, struct errbuf *why)
{
    double *told = arena_array(r->arena, texts.len, sizeof(*told));
    TRY_ALLOC(told);
    TRY(provider_rows_make(r->arena, texts.len, 1, out));
    struct text_batch b = {
        .question = texts.question, .texts = texts.list, .len = texts.len, .truncated = out->is_cut
    };
    TRY(rank_batch(r->call, &b, told, why));
    for (size_t i = 0; i < b.len; i++) {
        out->floats[i] = logit_of(told[i], r->call->model->scores);
    }
    return SHOAL_OK;
}

/* Ranks the texts from `at` on. The model's tokens are not known, so a bound on them is estimated.
 */
static enum shoal_err rank_in_parts(struct provider_call *call, const struct rank_request *request,
                                    size_t at, float *scores, struct errbuf *why)
{
    SCOPED(arena_release) struct arena scratch = arena_make(SCRATCH_BYTES_MAX);
    const struct parts_reader reader = {
        .call = call, .arena = &scratch, .send = send_pairs, .parts_max = request->bounds.parts_max
    };
    const size_t bytes_max = (size_t)request->bounds.tokens_max * PROVIDER_TOKEN_BYTES;
    struct slice list[PROVIDER_BATCH_LEN_MAX];
    const struct provider_texts batch = { request->question.len > 0 ? request->question
                                                                    : SLICE_LIT(" "),
                                          list, batch_len(call, request->len - at) };
    struct provider_rows got;
    for (size_t i = 0; i < batch.len; i++) {
        list[i] = request->texts[at + i];
        list[i].len = bytes_max > 0 ? utf8_cut(list[i], bytes_max) : list[i].len;
    }
    TRY(provider_parts_read(&reader, batch, &got, why));
    for (size_t i = 0; i < batch.len; i++) {
        scores[at + i] = got.floats[i];
        if (request->truncated != NULL) {
            request->truncated[at + i] = got.is_cut[i] || list[i].len < request->texts[at + i].len;
        }
    }
    return SHOAL_OK;
}

enum shoal_err provider_rank(struct provider_call *call, const struct rank_request *request,
                             float *scores, struct errbuf *why)
{
    struct text_batch b = { .len = 0 };
    if (call->model->scores == SCORES_UNKNOWN) {
        TRY(learn_scale(call, &b, why));
    }
    for (size_t at = 0; at < request->len; at += batch_len(call, request->len - at)) {
        TRY(rank_in_parts(call, request, at, scores, why));
    }
    return SHOAL_OK;
}
