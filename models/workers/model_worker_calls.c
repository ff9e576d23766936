#include "models/workers/model_worker_calls.h"

#include "base/json/json_schema.h"
#include "base/order.h"
#include "slm/embedder.h"
#include "slm/reader.h"

#include <math.h>

#define REQUEST_TYPE(...) \
    JSON_TYPE(.size = sizeof(struct inference_request), JSON_MEMBERS(__VA_ARGS__))
#define MODEL JSON_FIELD("model", struct inference_request, model), .if_empty = JSON_LEFT_OUT
#define TEXT(key, member) JSON_FIELD(key, struct inference_request, member), .required = true
#define BOUND(member) \
    JSON_FIELD(#member, struct inference_request, bounds.member), .if_empty = JSON_LEFT_OUT
#define TEXTS(key)                                                               \
    JSON_FIELD_LIST(key, struct inference_request, texts, len, json_slice_type), \
        .required = true, .max = WIRE_TEXTS_MAX

#define REPLY_TYPE(...) JSON_TYPE(.size = sizeof(struct inference_reply), JSON_MEMBERS(__VA_ARGS__))
#define NUMBER(member) JSON_FIELD(#member, struct inference_reply, member)
#define RESULTS(key, member, of) \
    JSON_FIELD_LIST(key, struct inference_reply, member, len, of), .max = WIRE_TEXTS_MAX
#define TRUNCATED \
    JSON_FIELD_LIST("truncated", struct inference_reply, truncated, truncated_len, json_u64_type)

/* A model that is in use until the end of a scope. */
struct held_model {
    struct model_cache *cache; /* NULL: none is held */
    struct model_handle handle;
};

static void held_release(struct held_model *held)
{
    if (held->cache != NULL) {
        model_cache_release(held->cache, &held->handle);
    }
}

SCOPE_VALUE(struct held_model, held_release);

static enum shoal_err hold(const struct worker_models *models, enum model_kind kind,
                           const struct rpc_call *call, struct held_model *out, struct errbuf *why)
{
    const struct inference_request *r = call->request;
    if (r->len > WORKER_TEXTS_MAX) {
        return err_set(why, SHOAL_EPROTO, "%s: wants texts, %d at most", call->rpc->name,
                       WORKER_TEXTS_MAX);
    }
    TRY(model_cache_acquire(models->cache, kind, r->model, call->deadline_ns, &out->handle, why));
    out->cache = models->cache;
    return SHOAL_OK;
}

/* Adds what the model has read of text i to the reply. */
static void note_input(struct inference_reply *out, size_t i, struct model_input input)
{
    out->tokens += input.tokens;
    if (input.truncated) {
        out->truncated[out->truncated_len++] = i;
    }
}

/* --- read ------------------------------------------------------------------------------------- */

static enum shoal_err read_text(void *models, struct rpc_call *call, struct errbuf *why)
{
    const struct inference_request *r = call->request;
    struct inference_reply *out = call->reply;
    SCOPED(held_release) struct held_model model = { .cache = NULL };
    struct reader_answer found;
    TRY(hold(models, MODEL_READER, call, &model, why));
    TRY(reader_find(model.handle.reader, r->first, r->text, call->deadline_ns, &found, why));
    *out = (struct inference_reply){ .begin = found.begin, .end = found.end, .score = found.score };
    return SHOAL_OK;
}

const struct rpc worker_read_rpc = {
    .name = "read",
    .request = REQUEST_TYPE({ TEXT("question", first) }, { TEXT("text", text) }, { MODEL }),
    .reply = JSON_TYPE(.size = sizeof(struct inference_reply),
                       JSON_MEMBERS({ NUMBER(begin) }, { NUMBER(end) }, { NUMBER(score) })),
    .handler = read_text,
};

/* --- rank ------------------------------------------------------------------------------------- */

static enum shoal_err rank_texts(void *models, struct rpc_call *call, struct errbuf *why)
{
    const struct inference_request *r = call->request;
    struct inference_reply *out = call->reply;
    SCOPED(held_release) struct held_model model = { .cache = NULL };
    struct model_input each[WORKER_TEXTS_MAX];
    float *scores = arena_array(call->arena, r->len, sizeof(*scores));
    TRY_ALLOC(out->floats = scores);
    TRY_ALLOC(out->truncated = arena_array(call->arena, r->len, sizeof(*out->truncated)));
    TRY(hold(models, MODEL_RERANKER, call, &model, why));
    const uint64_t now_ns = clock_mono_ns(((const struct worker_models *)models)->clock);
    const struct text_pairs pairs = {
        r->first, r->texts, r->len, min_u64(call->deadline_ns, now_ns + (r->within_ms * NS_PER_MS)),
        r->bounds
    };
    TRY(reranker_score_pairs(model.handle.reranker, &pairs, scores, each, why));
    for (; out->len < r->len; out->len++) {
        note_input(out, out->len, each[out->len]);
    }
    return SHOAL_OK;
}

static void write_score(struct json_writer *w, const void *score)
{
    json_put_f32(w, *(const float *)score);
}

/* NaN travels as null. */
static enum shoal_err take_score(struct json_reader *r, struct json_value v, void *score)
{
    double number = 0;
    (void)r;
    *(float *)score = json_f64(v, &number) ? (float)number : NAN;
    return SHOAL_OK;
}

static const struct json_type score_type = { .size = sizeof(float),
                                             .write = write_score,
                                             .take = take_score };

const struct rpc worker_rank_rpc = {
    .name = "rank",
    .request = REQUEST_TYPE(
        { TEXT("question", first) }, { MODEL }, { TEXTS("texts") },
        { JSON_FIELD("within_ms", struct inference_request, within_ms), .required = true },
        { JSON_FIELD("has_fallback", struct inference_request, has_fallback),
          .if_empty = JSON_LEFT_OUT },
        { BOUND(tokens_max) }, { BOUND(parts_max) }),
    .reply = REPLY_TYPE({ RESULTS("scores", floats, score_type) }, { TRUNCATED },
                        { NUMBER(tokens) }),
    .handler = rank_texts,
};

/* --- locate ----------------------------------------------------------------------------------- */

static enum shoal_err locate_lines(void *models, struct rpc_call *call, struct errbuf *why)
{
    const struct inference_request *r = call->request;
    struct inference_reply *out = call->reply;
    SCOPED(held_release) struct held_model model = { .cache = NULL };
    TRY(hold(models, MODEL_RERANKER, call, &model, why));
    TRY_ALLOC(out->locations = arena_array(call->arena, r->len, sizeof(*out->locations)));
    TRY(reranker_locate(model.handle.reranker, r->first, r->texts, r->len, call->deadline_ns,
                        out->locations, why));
    for (; out->len < r->len; out->len++) {
        out->tokens += out->locations[out->len].tokens;
    }
    return SHOAL_OK;
}

/* A location is the list of the logits of a text's lines (slm/probe.h). */
static const struct json_key lines_key = { JSON_FIELD_ARRAY(NULL, struct answer_location, lines,
                                                            lines_len, json_f32_type) };
static const struct json_type location_type = { JSON_BARE_TYPE(struct answer_location, lines_key) };

const struct rpc worker_locate_rpc = {
    .name = "locate",
    .request = REQUEST_TYPE({ MODEL }, { TEXT("question", first) }, { TEXTS("texts") }),
    .reply = REPLY_TYPE({ RESULTS("locations", locations, location_type) }, { NUMBER(tokens) }),
    .handler = locate_lines,
};

/* --- entail ----------------------------------------------------------------------------------- */

static enum shoal_err judge_texts(void *models, struct rpc_call *call, struct errbuf *why)
{
    const struct inference_request *r = call->request;
    struct inference_reply *out = call->reply;
    SCOPED(held_release) struct held_model model = { .cache = NULL };
    TRY(hold(models, MODEL_ENTAILMENT, call, &model, why));
    TRY_ALLOC(out->verdicts = arena_array(call->arena, r->len, sizeof(*out->verdicts)));
    TRY_ALLOC(out->truncated = arena_array(call->arena, r->len, sizeof(*out->truncated)));
    TRY(entailment_judge(model.handle.entailment, r->first, r->texts, r->len, call->deadline_ns,
                         out->verdicts, why));
    for (; out->len < r->len; out->len++) {
        note_input(out, out->len, out->verdicts[out->len].input);
    }
    return SHOAL_OK;
}

static void write_verdict(struct json_writer *w, const void *verdict)
{
    const struct entailment_verdict *v = verdict;
    json_put_floats(w, (const float[]){ v->entailment, v->neutral, v->contradiction }, 3);
}

static enum shoal_err take_verdict(struct json_reader *r, struct json_value v, void *verdict)
{
    float p[3];
    if (!json_floats(v, p, 3)) {
        return json_wrong(r, v, "three numbers");
    }
    *(struct entailment_verdict *)verdict = (struct entailment_verdict){ p[0], p[1], p[2], { 0 } };
    return SHOAL_OK;
}

static const struct json_type verdict_type = { .size = sizeof(struct entailment_verdict),
                                               .write = write_verdict,
                                               .take = take_verdict };

const struct rpc worker_entail_rpc = {
    .name = "entail",
    .request = REQUEST_TYPE({ MODEL }, { TEXT("premise", first) }, { TEXTS("hypotheses") }),
    .reply = REPLY_TYPE({ RESULTS("probabilities", verdicts, verdict_type) }, { TRUNCATED },
                        { NUMBER(tokens) }),
    .handler = judge_texts,
};

/* --- count ------------------------------------------------------------------------------------ */

static enum shoal_err count_tokens(void *models, struct rpc_call *call, struct errbuf *why)
{
    const struct inference_request *r = call->request;
    struct inference_reply *out = call->reply;
    SCOPED(held_release) struct held_model model = { .cache = NULL };
    TRY(hold(models, MODEL_EMBEDDER, call, &model, why));
    TRY_ALLOC(out->tokens_each = arena_array(call->arena, r->len, sizeof(*out->tokens_each)));
    out->len = r->len;
    out->tokens_max = embedder_info(model.handle.embedder)->context_tokens;
    return embedder_count(model.handle.embedder, r->texts, r->len, out->tokens_each, why);
}

const struct rpc worker_count_rpc = {
    .name = "count",
    .request = REQUEST_TYPE({ MODEL }, { TEXTS("texts") }),
    .reply = REPLY_TYPE({ RESULTS("tokens_each", tokens_each, json_u32_type) },
                        { NUMBER(tokens_max), .required = true }),
    .handler = count_tokens,
};
