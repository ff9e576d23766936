/* The inference calls whose request and reply are JSON: read and rank. */
#include "base/json/json_members.h"
#include "base/mem.h"
#include "server/models/routing/model_router_private.h"
#include "server/models/workers/model_worker_calls.h"
#include "wire/json_call.h"

#include <math.h>
#include <stdio.h>

/* The median score of an answer. It stands in when a worker of an earlier version tells none. */
#define READ_SCORE_USUAL 3

enum shoal_err model_route__call(struct model_route *route, struct slice op, struct json_writer *w,
                                 uint64_t flow, struct json_doc **reply, struct errbuf *why)
{
    json_end_object(w);
    const struct wire_meta meta = model_route__meta(route);
    const struct wire_call call = {
        .op = op, .json = buf_slice(w->out), .flow = flow, .zones = route->zones
    };
    struct slice bytes = { 0 };
    enum shoal_err rc = w->out->failed != SHOAL_OK
                            ? w->out->failed
                            : wire_encode_call(&route->request, WIRE_CALL, &meta, &call);
    buf_release(w->out);
    rc = model_route__send(route, rc, &bytes, why);
    return rc == SHOAL_OK ? json_call_parse(bytes, reply, why) : rc;
}

static void begin_question(struct json_writer *w, struct buf *json, struct slice question)
{
    buf_init(json, WIRE_MESSAGE_MAX);
    json_writer_init(w, json);
    json_begin_object(w);
    json_member_string(w, "question", question);
}

/* --- read ------------------------------------------------------------------------------------- */

struct read_attempt {
    struct slice question, text;
    uint64_t flow;
    struct json_doc *reply;
};

static enum shoal_err attempt_read(struct model_route *route, void *arg, struct errbuf *why)
{
    struct read_attempt *r = arg;
    struct buf json;
    struct json_writer w;
    begin_question(&w, &json, r->question);
    json_member_string(&w, "text", r->text);
    const enum shoal_err rc = model_route__call(route, SLICE_LIT("read"), &w, r->flow, &r->reply,
                                                why);
    if (rc == SHOAL_OK) {
        model_meter_texts(&route->meter, 1, 0);
    }
    return rc;
}

enum shoal_err model_router_read(struct model_router *router, struct slice question,
                                 struct slice text, struct model_wait wait, struct slice *answer,
                                 float *score, struct errbuf *why)
{
    struct read_attempt r = { .question = question, .text = text, .flow = wait.flow };
    const struct model_call call = { .wanted.kind = MODEL_READER,
                                     .deadline_ns = wait.deadline_ns,
                                     .attempt = attempt_read,
                                     .arg = &r };
    *answer = (struct slice){ NULL, 0 };
    *score = 0;
    const enum shoal_err rc = model_router__run(router, &call, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const uint64_t begin = json_u64_or(json_root(r.reply), "begin", 0);
    const uint64_t end = json_u64_or(json_root(r.reply), "end", 0);
    const double told = json_f64_or(json_root(r.reply), "score",
                                    begin < end ? READ_SCORE_USUAL : 0);
    json_free(r.reply);
    if (begin > end || end > text.len) {
        return err_set(why, SHOAL_EPROTO, "the generator found an answer outside of the text");
    }
    *answer = slice_make(text.data + begin, end - begin);
    *score = (float)told;
    return SHOAL_OK;
}

/* --- rank ------------------------------------------------------------------------------------- */

struct rank_attempt {
    const struct rank_request *request;
    uint64_t flow;
    float *scores;
    struct rank_stats *stats;
};

/* A worker that tells no tokens also ignores the model's name, and does not say what it has cut. */
static enum shoal_err rank_at_worker(struct model_route *route, const struct rank_attempt *call,
                                     struct errbuf *why)
{
    const struct rank_request *r = call->request;
    struct buf json;
    struct json_writer w;
    struct json_doc *reply = NULL;
    struct json_value v;
    size_t found = 0;
    if (!route->is_default && route->model.version < 2) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "%s is of an earlier version, which ranks only with its default model",
                       route->worker);
    }
    begin_question(&w, &json, r->question);
    if (!route->is_default) {
        json_member_str(&w, "model", route->name);
    }
    json_key(&w, "texts");
    json_begin_array(&w);
    for (size_t i = 0; i < r->len; i++) {
        json_put_string(&w, r->texts[i]);
    }
    json_end_array(&w);
    json_member_u64(&w, "within_ms", r->within_ms);
    if (route->has_fallback) {
        json_member_bool(&w, "has_fallback", true);
    }
    const enum shoal_err rc = model_route__call(route, SLICE_LIT("rank"), &w, call->flow, &reply,
                                                why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const uint64_t tokens = json_u64_or(json_root(reply), "tokens", 0);
    call->stats->tokens += tokens;
    model_router__take_truncated(json_root(reply), r->truncated, r->len);
    if (json_get(json_root(reply), "scores", &v)) {
        for (struct json_iter it = json_iter(v); found < r->len && json_next(&it, NULL, &v);) {
            double score = 0;
            call->scores[found++] = json_f64(v, &score) ? (float)score : NAN;
        }
    }
    json_free(reply);
    if (r->is_paid && tokens == 0 && found > 0 && !isnan(call->scores[0])) {
        return err_set(why, SHOAL_EUNSUPPORTED, "reranking by a generator of an earlier release");
    }
    return found == r->len
               ? SHOAL_OK
               : err_set(why, SHOAL_EPROTO, "the generator scored %zu texts of %zu", found, r->len);
}

static enum shoal_err attempt_rank(struct model_route *route, void *arg, struct errbuf *why)
{
    const struct rank_attempt *call = arg;
    const struct rank_request *r = call->request;
    (void)snprintf(call->stats->model, sizeof(call->stats->model), "%s", route->model.name);
    (void)snprintf(call->stats->place, sizeof(call->stats->place), "%s", route->worker);
    call->stats->is_at_provider = route->model.provider[0] != '\0';
    const uint64_t before = call->stats->tokens;
    const enum shoal_err rc = route->provider == NULL
                                  ? rank_at_worker(route, call, why)
                                  : provider_rank(route->provider, r, call->scores, why);
    call->stats->tokens += route->provider == NULL ? 0 : route->provider->tokens;
    route->usage.input = call->stats->tokens - before;
    route->probe_tokens = route->provider == NULL ? 0 : route->provider->probe_tokens;
    if (rc == SHOAL_OK) {
        model_meter_texts(&route->meter, r->len, route->usage.input);
    }
    return rc;
}

enum shoal_err model_router_rank(struct model_router *router, const struct rank_request *request,
                                 struct model_wait wait, float *scores, struct rank_stats *stats,
                                 struct errbuf *why)
{
    struct rank_attempt r = { .request = request, .flow = wait.flow, .stats = stats };
    const struct model_call call = { .wanted = { .kind = MODEL_RERANKER, .model = request->model },
                                     .deadline_ns = wait.deadline_ns,
                                     .attempt = attempt_rank,
                                     .arg = &r };
    r.scores = scores;
    *stats = (struct rank_stats){ .tokens = 0 };
    return model_router__run(router, &call, why);
}

/* --- calls of other gateways ------------------------------------------------------------------ */

bool model_router_can_forward(struct slice op)
{
    enum model_kind kind = MODEL_GENERATOR;
    return slice_is(op, EMBED_VERBATIM_CALL) || slice_is(op, EMBED_IMAGES_CALL) ||
           worker_call_kind(op, &kind);
}

static enum shoal_err forward_read(struct model_router *router, struct json_value v,
                                   struct model_wait wait, struct json_writer *w,
                                   struct errbuf *why)
{
    const struct slice text = json_string_or(v, "text", "");
    struct slice answer;
    float score = 0;
    const enum shoal_err rc = model_router_read(router, json_string_or(v, "question", ""), text,
                                                wait, &answer, &score, why);
    if (rc == SHOAL_OK) {
        json_member_u64(w, "begin", (uint64_t)(answer.data - text.data));
        json_member_u64(w, "end", (uint64_t)(answer.data - text.data) + answer.len);
        json_member_f32(w, "score", score);
    }
    return rc;
}

static enum shoal_err forward_rank(struct model_router *router, struct json_value v,
                                   struct model_wait wait, struct json_writer *w,
                                   struct errbuf *why)
{
    bool truncated[WIRE_TEXTS_MAX] = { false };
    struct rank_request request = { .model = json_string_or(v, "model", ""),
                                    .truncated = truncated,
                                    .question = json_string_or(v, "question", ""),
                                    .within_ms = json_u32_or(v, "within_ms", 0) };
    struct rank_stats stats;
    struct model_fallback fallback = { .exists = json_is_true(v, "has_fallback"),
                                       .ignores_pauses = true };
    struct model_router view = *router;
    view.fallback = &fallback;
    if (!json_get(v, "texts", &v) || json_len(v) > WIRE_TEXTS_MAX) {
        return err_set(why, SHOAL_EPROTO, "rank: there are no texts, or too many");
    }
    struct slice *texts = mem_calloc(json_len(v) + 1, sizeof(*texts));
    float *scores = mem_calloc(json_len(v) + 1, sizeof(*scores));
    enum shoal_err rc = texts == NULL || scores == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    for (struct json_iter it = json_iter(v); rc == SHOAL_OK && json_next(&it, NULL, &v);) {
        rc = json_string(v, &texts[request.len++])
                 ? SHOAL_OK
                 : err_set(why, SHOAL_EPROTO, "rank: a text is no string");
    }
    request.texts = texts;
    rc = rc == SHOAL_OK ? model_router_rank(&view, &request, wait, scores, &stats, why) : rc;
    if (rc == SHOAL_OK) {
        json_key(w, "scores");
        json_put_floats(w, scores, request.len);
        json_member_u64(w, "tokens", stats.tokens);
        json_key(w, "truncated");
        json_begin_array(w);
        for (size_t i = 0; i < request.len; i++) {
            if (truncated[i]) {
                json_put_u64(w, i);
            }
        }
        json_end_array(w);
    }
    mem_free(scores);
    mem_free(texts);
    return rc;
}

enum shoal_err model_router_forward(struct model_router *router, struct slice op, struct slice json,
                                    struct model_wait wait, struct buf *out, struct errbuf *why)
{
    struct json_doc *doc = NULL;
    struct json_writer w;
    if (!model_router_can_forward(op)) {
        return err_set(why, SHOAL_EPROTO, "unknown call of a model");
    }
    enum shoal_err rc = json_parse(json, &doc, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (slice_is(op, "read") || slice_is(op, "rank")) {
        json_writer_init(&w, out);
        json_begin_object(&w);
        rc = (slice_is(op, "read") ? forward_read : forward_rank)(router, json_root(doc), wait, &w,
                                                                  why);
        json_end_object(&w);
    } else if (slice_is(op, EMBED_IMAGES_CALL)) {
        rc = model_router__forward_images(router, json_root(doc), wait, out, why);
    } else if (slice_is(op, EMBED_VERBATIM_CALL)) {
        rc = model_router__forward_verbatim(router, json_root(doc), wait, out, why);
    } else {
        struct json_doc *reply = NULL;
        rc = model_router__call_worker(router, op, json_root(doc), wait, &reply, why);
        rc = rc == SHOAL_OK ? json_print(json_root(reply), out) : rc;
        json_free(reply);
    }
    json_free(doc);
    return rc == SHOAL_OK ? out->failed : rc;
}
