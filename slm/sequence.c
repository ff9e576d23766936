#include "slm/sequence.h"

#include "base/mem.h"
#include "text/utf8.h"

#include <assert.h>
#include <string.h>

#define PIECE_BYTES_MAX (1u << 20)
#define TOKEN_BYTES_MAX 1024 /* the longest token of known vocabularies has a few hundred */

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

static enum shoal_err check_sizes(const struct generator_request *request, struct errbuf *why)
{
    if ((request->messages_len == 0) == (request->prompt.len == 0)) {
        return err_set(why, SHOAL_EINVAL, "either messages or a prompt, and not empty");
    }
    if (request->messages_len > GENERATOR_MESSAGES_MAX) {
        return err_set(why, SHOAL_EINVAL, "at most %d messages", GENERATOR_MESSAGES_MAX);
    }
    size_t bytes = request->prompt.len;
    for (size_t i = 0; i < request->messages_len; i++) {
        if (!size_add(bytes, request->messages[i].content.len, &bytes)) {
            bytes = SIZE_MAX;
        }
    }
    if (bytes > GENERATOR_PROMPT_BYTES_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "a prompt has at most %d bytes",
                       GENERATOR_PROMPT_BYTES_MAX);
    }
    return SHOAL_OK;
}

static enum shoal_err fill_prompt(struct sequence *s, const struct model *model,
                                  uint32_t context_tokens, const struct generator_request *request,
                                  struct errbuf *why)
{
    enum shoal_err rc = check_sizes(request, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = request->messages_len > 0 ? chat__tokenize(model, request, &s->prompt, why)
                                   : chat__tokenize_raw(model, request->prompt, &s->prompt);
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

enum shoal_err sequence__new(const struct model *model, uint32_t context_tokens,
                             const struct generator_request *request, struct sequence **out,
                             struct errbuf *why)
{
    *out = NULL;
    if (request->on_piece == NULL || request->on_end == NULL) {
        return err_set(why, SHOAL_EINVAL, "a request wants both callbacks");
    }
    if (request->tenant.len > GENERATOR_TENANT_MAX) {
        return err_set(why, SHOAL_EINVAL, "tenant: at most %d bytes", GENERATOR_TENANT_MAX);
    }
    struct sequence *s = mem_calloc(1, sizeof(*s));
    if (s == NULL) {
        return SHOAL_ENOMEM;
    }
    const struct model_info *info = &model->info;
    s->sampling = (struct sampler_params){
        .temperature = request->temperature < 0 ? info->temperature : request->temperature,
        .top_k = request->top_k == 0 ? info->top_k : request->top_k,
        .top_p = request->top_p == 0 ? info->top_p : request->top_p,
        .seed = request->seed,
    };
    s->turn.flow = request->flow;
    s->deadline_ns = request->deadline_ns == 0 ? UINT64_MAX : request->deadline_ns;
    s->on_piece = request->on_piece;
    s->is_unwanted = request->is_unwanted;
    s->on_end = request->on_end;
    s->arg = request->arg;
    s->tenant_len = request->tenant.len;
    if (s->tenant_len > 0) {
        memcpy(s->tenant, request->tenant.data, s->tenant_len);
    }
    buf_init(&s->answer, PIECE_BYTES_MAX);
    buf_init(&s->piece, PIECE_BYTES_MAX);
    enum shoal_err rc = sampler__check(&s->sampling, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = copy_stops(request, s, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = fill_prompt(s, model, context_tokens, request, why);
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
    if (sampler__init(&s->sampler, &s->sampling, model->vocab) != SHOAL_OK) {
        sequence__fail(s, SHOAL_ENOMEM, "out of memory for the sampler");
    }
}

/* Hands out what is in s->piece. */
static void emit(struct sequence *s)
{
    if (s->piece.len > 0 && !s->on_piece(s->arg, buf_slice(&s->piece))) {
        end(s, FINISH_CANCELED, SHOAL_ECANCELED);
    }
    buf_reset(&s->piece);
}

static void end_text(struct sequence *s, enum finish finish)
{
    buf_reset(&s->answer);
    if (think__end(&s->think, &s->answer) != SHOAL_OK ||
        text_stream__push(&s->text, buf_slice(&s->answer), &s->piece) != SHOAL_OK ||
        text_stream__end(&s->text, &s->piece) != SHOAL_OK) {
        sequence__fail(s, SHOAL_ENOMEM, "out of memory for the text");
        return;
    }
    emit(s);
    end(s, finish, SHOAL_OK);
}

static void take_token(struct sequence *s)
{
    char bytes[TOKEN_BYTES_MAX];
    int32_t n = llama_token_to_piece(s->model->vocab, s->token, bytes, sizeof(bytes), 0, false);
    if (n < 0) {
        sequence__fail(s, SHOAL_ETOOBIG, "the model has a token that is too long to show");
        return;
    }
    assert(s->end.generated_tokens <= s->tokens_max);
    buf_reset(&s->answer);
    if (think__push(&s->think, slice_make(bytes, (size_t)n), &s->answer) != SHOAL_OK ||
        text_stream__push(&s->text, buf_slice(&s->answer), &s->piece) != SHOAL_OK) {
        sequence__fail(s, SHOAL_ENOMEM, "out of memory for the text");
        return;
    }
    emit(s);
    if (s->text.stopped) {
        end(s, FINISH_STOP, SHOAL_OK);
    } else if (!s->ended && s->end.generated_tokens == s->tokens_max) {
        end_text(s, FINISH_LENGTH);
    }
}

void sequence__advance(struct sequence *s, struct llama_context *ctx, int32_t row, uint64_t now_ns)
{
    assert(!s->ended);
    s->token = sampler__pick(&s->sampler, ctx, row);
    if (s->token < 0) {
        sequence__fail(s, SHOAL_EIO, "the model gives no token");
        return;
    }
    if (llama_vocab_is_eog(s->model->vocab, s->token)) {
        end_text(s, FINISH_STOP);
        return;
    }
    s->end.generated_tokens++;
    if (s->end.first_token_ns == 0) {
        s->end.first_token_ns = now_ns - s->submitted_ns;
    }
    take_token(s);
}
