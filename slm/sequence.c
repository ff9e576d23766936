#include "slm/sequence.h"

#include "base/mem.h"
#include "base/utf8.h"

#include <assert.h>
#include <string.h>

#define PIECE_BYTES_MAX (1u << 20)

/* --- making --------------------------------------------------------------------------------- */

static enum shoal_err copy_stops(const struct generator_request *request, struct sequence *s,
                                 struct errbuf *why)
{
    if (request->stops_len > GENERATOR_STOPS_MAX) {
        return err_set(why, SHOAL_EINVAL, "stop: at most %d strings", GENERATOR_STOPS_MAX);
    }
    if (request->stops_len == 0) {
        return SHOAL_OK;
    }
    s->stop_bytes = mem_calloc(request->stops_len, GENERATOR_STOP_BYTES_MAX);
    if (s->stop_bytes == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < request->stops_len; i++) {
        struct slice stop = request->stops[i];
        if (stop.len == 0 || stop.len > GENERATOR_STOP_BYTES_MAX || !utf8_valid(stop)) {
            return err_set(why, SHOAL_EINVAL, "stop %zu: from 1 to %d bytes of UTF-8", i,
                           GENERATOR_STOP_BYTES_MAX);
        }
        char *to = s->stop_bytes + i * GENERATOR_STOP_BYTES_MAX;
        memcpy(to, stop.data, stop.len);
        s->stops[i] = slice_make(to, stop.len);
    }
    s->stops_len = request->stops_len;
    return SHOAL_OK;
}

static enum shoal_err check_request(const struct generator_request *request, struct errbuf *why)
{
    if (request->on_piece == NULL || request->on_end == NULL ||
        (request->tools.len > 0 && request->on_call == NULL) ||
        (request->wants_logprobs && request->on_logprobs == NULL)) {
        return err_set(why, SHOAL_EINVAL, "a request lacks a callback");
    }
    if (request->tenant.len > GENERATOR_TENANT_MAX) {
        return err_set(why, SHOAL_EINVAL, "tenant: at most %d bytes", GENERATOR_TENANT_MAX);
    }
    if (request->top_logprobs > CHAT_TOP_LOGPROBS_MAX) {
        return err_set(why, SHOAL_EINVAL, "top_logprobs: at most %d", CHAT_TOP_LOGPROBS_MAX);
    }
    return SHOAL_OK;
}

static enum shoal_err prepare_sampling(struct sequence *s, const struct model *model,
                                       const struct generator_request *request, struct errbuf *why)
{
    const struct model_info *info = &model->info;
    const struct sampler_params params = {
        .temperature = request->temperature < 0 ? info->temperature : request->temperature,
        .top_k = request->top_k == 0 ? info->top_k : request->top_k,
        .top_p = request->top_p == 0 ? info->top_p : request->top_p,
        .seed = request->seed,
        .options = request->sampling,
    };
    s->logprobs = (struct logprobs){
        .vocab = model->vocab,
        .top_len = request->top_logprobs,
        .on_token = request->wants_logprobs ? request->on_logprobs : NULL,
        .arg = request->arg,
    };
    logprobs__init(&s->logprobs);
    return sampler__init(&s->sampler, &params, model->vocab, &s->prompt, s->plan.grammar, why);
}

static enum shoal_err fill_prompt(struct sequence *s, const struct chat_model *chat,
                                  uint32_t context_tokens, const struct generator_request *request,
                                  struct errbuf *why)
{
    const enum shoal_err rc = chat__plan(chat, request, &s->prompt, &s->plan, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (s->prompt.len == 0) {
        return err_set(why, SHOAL_EINVAL, "the prompt has no tokens");
    }
    if (s->prompt.len >= context_tokens) {
        return err_set(why, SHOAL_ETOOBIG,
                       "the prompt has %zu tokens, the context %u and an answer wants some too",
                       s->prompt.len, context_tokens);
    }
    uint32_t room = context_tokens - (uint32_t)s->prompt.len;
    uint32_t wanted = request->max_tokens == 0 ? GENERATOR_TOKENS_DEFAULT : request->max_tokens;
    s->tokens_max = wanted < room ? wanted : room;
    assert(s->tokens_max > 0 && s->prompt.len + s->tokens_max <= context_tokens);
    return SHOAL_OK;
}

enum shoal_err sequence__new(const struct chat_model *chat, uint32_t context_tokens,
                             const struct generator_request *request, struct sequence **out,
                             struct errbuf *why)
{
    *out = NULL;
    enum shoal_err rc = check_request(request, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct sequence *s = mem_calloc(1, sizeof(*s));
    if (s == NULL) {
        return SHOAL_ENOMEM;
    }
    s->turn.flow = request->flow;
    s->deadline_ns = request->deadline_ns == 0 ? UINT64_MAX : request->deadline_ns;
    s->on_piece = request->on_piece;
    s->on_call = request->on_call;
    s->is_unwanted = request->is_unwanted;
    s->on_end = request->on_end;
    s->arg = request->arg;
    s->tenant_len = request->tenant.len;
    if (s->tenant_len > 0) {
        memcpy(s->tenant, request->tenant.data, s->tenant_len);
    }
    buf_init(&s->answer, PIECE_BYTES_MAX);
    buf_init(&s->piece, PIECE_BYTES_MAX);
    rc = copy_stops(request, s, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = fill_prompt(s, chat, context_tokens, request, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = prepare_sampling(s, chat->model, request, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    text_stream__init(&s->text, s->stops, s->stops_len);
    *out = s;
    return SHOAL_OK;
fail:
    sequence__free(s);
    return rc;
}

void sequence__free(struct sequence *s)
{
    if (s == NULL) {
        return;
    }
    sampler__release(&s->sampler);
    logprobs__release(&s->logprobs);
    chat__release(&s->plan);
    text_stream__release(&s->text);
    buf_release(&s->answer);
    buf_release(&s->piece);
    mem_free(s->prompt.tokens);
    mem_free(s->stop_bytes);
    mem_free(s);
}

/* --- ending --------------------------------------------------------------------------------- */

static void end(struct sequence *s, enum finish finish, enum shoal_err rc)
{
    if (!s->ended) {
        s->ended = true;
        s->end.finish = finish;
        s->end.rc = rc;
    }
}

void sequence__fail(struct sequence *s, enum shoal_err rc, const char *why)
{
    if (!s->ended) {
        end(s, FINISH_FAILED, err_set(&s->why, rc, "%s", why));
    }
}

void sequence__check(struct sequence *s, bool closing, uint64_t now_ns)
{
    if (closing || (s->is_unwanted != NULL && s->is_unwanted(s->arg))) {
        end(s, FINISH_CANCELED, SHOAL_ECANCELED);
    } else if (now_ns >= s->deadline_ns) {
        end(s, FINISH_DEADLINE, SHOAL_ETIMEOUT);
    }
}

void sequence__report(struct sequence *s, uint64_t now_ns)
{
    assert(s->ended);
    struct generation_end *e = &s->end;
    e->prompt_tokens = (uint32_t)s->prompt.len;
    e->total_ns = now_ns - s->submitted_ns;
    e->why = e->rc == SHOAL_OK ? "" : err_why(&s->why, e->rc);
    s->on_end(s->arg, e);
}

/* --- running -------------------------------------------------------------------------------- */

void sequence__admit(struct sequence *s, const struct model *model, uint64_t now_ns)
{
    assert(s->model == NULL); /* once */
    s->model = model;
    s->end.queued_ns = now_ns - s->submitted_ns;
}

/* Hands out the text, and before it the logprobs of its tokens. The tokens that wait when the first
 * text comes may begin with those of a thought. */
static enum shoal_err emit_text(struct sequence *s, const struct answer_news *news, bool is_last)
{
    buf_reset(&s->answer);
    buf_reset(&s->piece);
    enum shoal_err rc = think__push(&s->think, news->text, &s->answer);
    if (rc == SHOAL_OK && is_last) {
        rc = think__end(&s->think, &s->answer);
    }
    if (rc == SHOAL_OK) {
        rc = text_stream__push(&s->text, buf_slice(&s->answer), &s->piece);
    }
    if (rc == SHOAL_OK && is_last) {
        rc = text_stream__end(&s->text, &s->piece);
    }
    const size_t bytes = s->has_text ? SIZE_MAX : s->answer.len;
    s->has_text = s->has_text || s->answer.len > 0;
    if ((s->answer.len > 0 && !logprobs__flush(&s->logprobs, bytes)) ||
        (s->piece.len > 0 && !s->on_piece(s->arg, buf_slice(&s->piece)))) {
        end(s, FINISH_CANCELED, SHOAL_ECANCELED);
    }
    return rc;
}

static enum shoal_err emit(struct sequence *s, struct slice bytes, enum answer_state state)
{
    struct answer_news news = { .text = bytes };
    enum shoal_err rc = s->plan.parser == NULL
                            ? SHOAL_OK
                            : answer_parser__push(s->plan.parser, bytes, state, &news, &s->why);
    if (rc == SHOAL_OK) {
        rc = emit_text(s, &news, state != ANSWER_GOES_ON);
    }
    for (size_t i = 0; i < news.deltas_len && rc == SHOAL_OK && !s->ended; i++) {
        if (s->on_call == NULL || !s->on_call(s->arg, &news.deltas[i])) {
            end(s, FINISH_CANCELED, SHOAL_ECANCELED);
        }
    }
    s->has_calls = news.has_calls;
    return rc;
}

static enum shoal_err end_answer(struct sequence *s, enum answer_state state)
{
    const enum shoal_err rc = emit(s, SLICE_LIT(""), state);
    if (rc == SHOAL_OK && state == ANSWER_IS_WHOLE && s->plan.must_call && !s->has_calls) {
        return err_set(&s->why, SHOAL_EIO,
                       "the model has ended without the call that was required");
    }
    if (rc == SHOAL_OK) {
        const enum finish whole = s->has_calls ? FINISH_TOOL_CALLS : FINISH_STOP;
        end(s, state == ANSWER_IS_CUT ? FINISH_LENGTH : whole, SHOAL_OK);
    }
    return rc;
}

static enum shoal_err take_token(struct sequence *s, const float *logits)
{
    char room[TOKEN_BYTES_MAX];
    struct slice bytes;
    assert(s->end.generated_tokens <= s->tokens_max);
    if (!token_text(s->model->vocab, s->plan.layout, s->token, room, &bytes)) {
        return err_set(&s->why, SHOAL_ETOOBIG, "the model has a token that is too long to show");
    }
    enum shoal_err rc = logprobs__add(&s->logprobs, logits, s->token, bytes.len);
    if (rc == SHOAL_OK) {
        rc = emit(s, bytes, ANSWER_GOES_ON);
    }
    if (s->text.stopped) {
        end(s, FINISH_STOP, SHOAL_OK);
    }
    if (rc != SHOAL_OK || s->ended) {
        return rc;
    }
    if (s->plan.parser != NULL && answer_parser__has_ended(s->plan.parser)) {
        return end_answer(s, ANSWER_IS_WHOLE);
    }
    return s->end.generated_tokens == s->tokens_max ? end_answer(s, ANSWER_IS_CUT) : SHOAL_OK;
}

void sequence__sample(struct sequence *s, const float *logits, uint64_t now_ns)
{
    assert(!s->ended);
    enum shoal_err rc = logits == NULL ? err_set(&s->why, SHOAL_EIO, "the model gives no token")
                                       : sampler__pick(&s->sampler, logits, &s->token, &s->why);
    if (rc == SHOAL_OK && llama_vocab_is_eog(s->model->vocab, s->token)) {
        rc = end_answer(s, ANSWER_IS_WHOLE);
    } else if (rc == SHOAL_OK) {
        s->end.generated_tokens++;
        if (s->end.first_token_ns == 0) {
            s->end.first_token_ns = now_ns - s->submitted_ns;
        }
        rc = take_token(s, logits);
    }
    if (rc != SHOAL_OK) {
        end(s, FINISH_FAILED, rc);
    }
}
