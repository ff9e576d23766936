/* The calls of a provider that have one reply: embed and rank. Both send their texts in batches.
 * OpenAI's API has no word for a text that was cut, but another Shoal marks it as "truncated", and
 * Ollama's own API can be told to refuse it. */
#include "base/err_cause.h"
#include "base/job.h"
#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "base/scope.h"
#include "models/providers/provider_private.h"
#include "slm/embedder.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#define DIM_MAX 65536
#define EMBED_LANES 4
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
    bool is_cut;      /* Ollama has refused its one text, and has then cut it. */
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
                         char *truncated)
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
        truncated[at] = json_is_true(item, "truncated") ? 1 : 0;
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

/* Ollama does not tell which text is too long. So after a refusal the batch shrinks to its first
 * text, and one that is refused alone is sent again to be cut. A proxy may pass on only /v1. */
static enum shoal_err embed_at_ollama(struct provider_call *call, struct text_batch *b,
                                      struct json_doc **reply, struct errbuf *why)
{
    b->must_fit = true;
    enum shoal_err rc = send_batch(call, b, reply, why);
    if (b->status == 400 && b->len > 1) {
        b->len = 1;
        err_clear(why);
        rc = send_batch(call, b, reply, why);
    }
    if (b->status != 400 && b->status != 404) {
        return rc;
    }
    b->must_fit = false;
    b->is_cut = b->status == 400;
    err_clear(why);
    return embed_batch(call, b, reply, why);
}

static enum shoal_err embed_in_turn(struct provider_call *call, const struct embed_request *request,
                                    struct arena *arena, struct embed_result *out,
                                    struct errbuf *why)
{
    const enum provider_dialect dialect = call->model->dialect;
    const size_t len = request->len;
    char *truncated = arena_alloc(arena, len);
    TRY_ALLOC(truncated);
    float *rows = NULL;
    uint32_t dim = 0;
    /* The rest of a batch that has shrunk goes one by one, and so do images at vLLM. */
    size_t singles_end = request->are_images && dialect == DIALECT_VLLM ? len : 0;
    for (size_t at = 0; at < len;) {
        const size_t wanted = at < singles_end ? 1 : batch_len(call, len - at);
        struct text_batch b = { .texts = request->texts + at,
                                .len = wanted,
                                .are_images = request->are_images };
        SCOPED(json_free) struct json_doc *reply = NULL;
        TRY(dialect == DIALECT_OLLAMA && !b.are_images ? embed_at_ollama(call, &b, &reply, why)
                                                       : embed_batch(call, &b, &reply, why));
        if (at == 0) {
            dim = dim_of(json_root(reply));
            rows = arena_array(arena, len * dim + 1, sizeof(*rows));
            TRY_ALLOC(rows);
        }
        if (dim == 0 ||
            !take_vectors(json_root(reply), b.len, dim, rows + at * dim, truncated + at)) {
            return provider__broken(call->provider, BAD_VECTORS, why);
        }
        truncated[at] = (char)(truncated[at] || b.is_cut);
        singles_end = b.len < wanted ? at + wanted : singles_end;
        at += b.len;
    }
    call->model->served.dim = dim;
    out->dim = dim;
    out->vectors = rows;
    out->truncated = slice_make(truncated, memchr(truncated, 1, len) != NULL ? len : 0);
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
    out->truncated = slice_make(truncated, memchr(truncated, 1, len) != NULL ? len : 0);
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
        end->call.tokens = 0;
        end->request.texts += at;
        end->request.len = request->len - at < share ? request->len - at : share;
        arena_init(&end->arena, arena->max);
    }
    job_each("embed", (size_t)(end - lanes), run_lane, lanes);
    for (const struct embed_lane *l = lanes; l < end; l++) {
        call->tokens += l->call.tokens;
    }
    *call->model = lanes->model;
    const enum shoal_err rc = join_results(lanes, request->len, arena, out, why);
    for (struct embed_lane *l = lanes; l < end; l++) {
        arena_release(&l->arena);
    }
    return rc;
}

static enum shoal_err print_verbatim(const struct provider_call *call, struct slice body,
                                     struct buf *out, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_writer w;
    struct json_value v;
    struct slice key;
    TRY(json_parse(body, &doc, why));
    json_writer_init(&w, out);
    json_begin_object(&w);
    json_member_str(&w, "model", call->model->served.name);
    for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, &key, &v);) {
        if (!slice_is(key, "model")) {
            provider__copy_member(&w, key, v);
        }
    }
    json_end_object(&w);
    return out->failed;
}

enum shoal_err provider_embed_verbatim(struct provider_call *call, struct slice body,
                                       struct arena *arena, struct embed_result *out,
                                       struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *reply = NULL;
    SCOPED(buf_release) struct buf text = buf_make(PROVIDER_REQUEST_BYTES_MAX);
    struct json_value data;
    TRY(print_verbatim(call, body, &text, why));
    struct provider_exchange x = { .route = "/embeddings",
                                   .body = buf_slice(&text),
                                   .deadline_ns = call->deadline_ns,
                                   .is_tried_once = call->is_tried_once };
    TRY(provider__exchange_json(call->provider, &x, &reply, why));
    const struct text_batch estimate = { .texts = &body, .len = 1 };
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

enum shoal_err provider_rank(struct provider_call *call, const struct rank_request *request,
                             float *scores, struct errbuf *why)
{
    struct text_batch b = { .len = 0 };
    double told[PROVIDER_BATCH_LEN_MAX];
    if (call->model->scores == SCORES_UNKNOWN) {
        TRY(learn_scale(call, &b, why));
    }
    for (size_t at = 0; at < request->len; at += b.len) {
        b = (struct text_batch){
            .question = request->question.len > 0 ? request->question : SLICE_LIT(" "),
            .texts = request->texts + at,
            .len = batch_len(call, request->len - at),
            .truncated = request->truncated == NULL ? NULL : request->truncated + at,
        };
        TRY(rank_batch(call, &b, told, why));
        for (size_t i = 0; i < b.len; i++) {
            scores[at + i] = logit_of(told[i], call->model->scores);
        }
    }
    return SHOAL_OK;
}
