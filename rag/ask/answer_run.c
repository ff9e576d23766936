#include "rag/ask/answer_run.h"

#include "base/scope.h"
#include "base/utf8.h"
#include "rag/answer/verify.h"

#include <stdarg.h>
#include <stdio.h>

#define DETAIL_BYTES_MAX 1024

bool answer__is_gone(struct answer_run *a)
{
    a->stopped = a->stopped || a->listener->is_gone(a->listener->arg);
    return a->stopped;
}

void answer__emit(struct answer_run *a, struct answer_event event)
{
    event.answer = a->out;
    a->stopped = a->stopped || !a->listener->on_event(a->listener->arg, &event);
}

static void hand_out(struct answer_run *a, struct slice text)
{
    if (a->out->first_token_ns == 0) {
        a->out->first_token_ns = answer__now_ns(a) - a->start_ns;
    }
    answer__emit(a, (struct answer_event){ .kind = ANSWER_TOKEN, .token = text });
}

enum shoal_err answer__say(struct answer_run *a, struct slice text)
{
    const enum shoal_err rc = buf_append_slice(&a->text, text);
    if (rc == SHOAL_OK && !a->is_held) {
        hand_out(a, text);
    }
    return rc;
}

enum shoal_err answer__say_between(struct answer_run *a, struct slice text, size_t passages_len)
{
    SCOPED(buf_release) struct buf bare = buf_make(ANSWER_BYTES_MAX);
    const uint64_t cited = verify_read_marks(text, a->is_json ? 0 : passages_len, &bare);
    TRY(bare.failed);
    if (a->out->sentences_len > 0) {
        a->out->sentences[a->out->sentences_len - 1].cited |= cited;
    }
    text = a->out->is_bare ? buf_slice(&bare) : text;
    return text.len > 0 ? answer__say(a, text) : SHOAL_OK;
}

void answer__let_go(struct answer_run *a)
{
    if (a->is_held && a->text.len > 0) {
        hand_out(a, buf_slice(&a->text));
    }
    a->is_held = false;
}

struct trace_step *answer__trace(struct answer_run *a, enum answer_step step, const char *format,
                                 ...)
{
    if (!a->request->wants_trace || a->out->trace_len == ANSWER_TRACE_MAX) {
        return NULL;
    }
    char detail[DETAIL_BYTES_MAX + 1];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(detail, sizeof(detail), format, arguments);
    va_end(arguments);
    const size_t len = utf8_cut(slice_from_str(detail), DETAIL_BYTES_MAX - 1);
    const char *kept = arena_strndup(a->ctx->arena, detail, len);
    const uint64_t now_ns = answer__now_ns(a);
    struct trace_step *entry = &a->out->trace[a->out->trace_len++];
    *entry = (struct trace_step){ .step = step,
                                  .detail = slice_make(kept, kept == NULL ? 0 : len),
                                  .took_ns = now_ns - a->step_ns };
    a->step_ns = now_ns;
    return entry;
}

const struct served_model *answer__list_models(const struct answer_run *a, size_t *len)
{
    const size_t max = model_router_list_max(a->models);
    struct served_model *list = arena_array(a->ctx->arena, max, sizeof(*list));
    *len = list == NULL ? 0 : model_router_list(a->models, list, max);
    return list;
}
