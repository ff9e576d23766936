/* What is handed out: statements with their ground, and what the passages say themselves. */
#include "server/rag/answer/answer_run.h"
#include "server/rag/answer/quote.h"
#include "server/rag/calibration.h"

#include <string.h>

void answer__emit(struct answer_run *a, struct answer_event event)
{
    event.answer = a->out;
    a->stopped = a->stopped || !a->listener->on_event(a->listener->arg, &event);
}

enum shoal_err answer__say(struct answer_run *a, struct slice text)
{
    if (a->out->first_token_ns == 0) {
        a->out->first_token_ns = answer__now_ns(a) - a->start_ns;
    }
    const enum shoal_err rc = buf_append_slice(&a->text, text);
    if (rc == SHOAL_OK) {
        answer__emit(a, (struct answer_event){ .kind = ANSWER_TOKEN, .token = text });
    }
    return rc;
}

enum shoal_err answer__state(struct answer_run *a, struct slice text, const char *before,
                             const struct answer_sentence *ground)
{
    const size_t gap = a->text.len == 0 ? 0 : strlen(before);
    struct buf whole;
    buf_init(&whole, ANSWER_BYTES_MAX);
    (void)buf_append(&whole, before, gap);
    (void)buf_append_slice(&whole, text);
    const size_t begin = a->text.len + gap;
    enum shoal_err rc = whole.failed;
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = answer__say(a, buf_slice(&whole));
    if (rc != SHOAL_OK || a->out->sentences_len == ANSWER_SENTENCES_MAX) {
        goto done;
    }
    a->out->sentences[a->out->sentences_len] = *ground;
    a->out->sentences[a->out->sentences_len].begin = begin;
    a->out->sentences[a->out->sentences_len++].end = begin + text.len;
done:
    buf_release(&whole);
    return rc;
}

enum shoal_err answer__say_quote(struct answer_run *a)
{
    struct buf text;
    buf_init(&text, ANSWER_BYTES_MAX);
    const struct answer_sentence ground = { .supported = true,
                                            .support = 1,
                                            .quote = a->evidence.quote };
    enum shoal_err rc = quote_put(a->evidence.quote, a->ctx->arena, &text);
    rc = rc == SHOAL_OK ? answer__state(a, buf_slice(&text), "\n\n", &ground) : rc;
    buf_release(&text);
    return rc;
}

enum shoal_err answer__say_words(struct answer_run *a)
{
    const struct evidence *e = &a->evidence;
    struct answer_sentence ground = { .supported = true,
                                      .support = e->words_confidence,
                                      .quote = e->quote };
    struct buf text;
    bool is_prose = false;
    enum shoal_err rc = quote_is_prose(e->quote, a->ctx->arena, &is_prose);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!is_prose &&
        (!answer__has_few_words(a) || e->words_confidence < calibration.form.row_min)) {
        return answer__say_quote(a); /* a row says all of it, and says which is what */
    }
    buf_init(&text, ANSWER_BYTES_MAX);
    quote_put_line(is_prose ? e->quote : e->words, &text);
    if (!is_prose && strchr(".!?", e->words.data[e->words.len - 1]) == NULL) {
        (void)buf_append_char(&text, '.');
    }
    rc = text.failed == SHOAL_OK ? answer__state(a, buf_slice(&text), "\n\n", &ground)
                                 : text.failed;
    buf_release(&text);
    return rc == SHOAL_OK && !is_prose ? answer__say_quote(a) : rc;
}
