#include "slm/logprobs.h"

#include "slm/chat/grammar.h"

#include <math.h>

#define WAITING_BYTES_MAX (256u << 20)
#define LOGPROB_MIN (-9999.0F) /* OpenAI's number for "never"; JSON has no infinity. */

struct ranked_token {
    llama_token token;
    float logprob;
};

struct waiting_token {
    size_t bytes;
    size_t len;
    struct ranked_token list[1 + CHAT_TOP_LOGPROBS_MAX]; /* the chosen one, then the likeliest */
};

void logprobs__init(struct logprobs *l)
{
    buf_init(&l->waiting, WAITING_BYTES_MAX);
}

void logprobs__release(struct logprobs *l)
{
    buf_release(&l->waiting);
}

enum shoal_err logprobs__add(struct logprobs *l, const float *logits, llama_token token,
                             size_t bytes)
{
    if (l->on_token == NULL) {
        return SHOAL_OK;
    }
    const llama_token all = llama_vocab_n_tokens(l->vocab);
    struct waiting_token w = { .bytes = bytes, .len = 1, .list = { { token, logits[token] } } };
    float max = -INFINITY;
    for (llama_token i = 0; i < all; i++) {
        const float logit = logits[i];
        max = logit > max ? logit : max;
        if (l->top_len == 0 ||
            !(logit > (w.len > l->top_len ? w.list[l->top_len].logprob : -INFINITY))) {
            continue;
        }
        size_t at = w.len > l->top_len ? l->top_len : w.len++;
        for (; at > 1 && logit > w.list[at - 1].logprob; at--) {
            w.list[at] = w.list[at - 1];
        }
        w.list[at] = (struct ranked_token){ i, logit };
    }
    double sum = 0;
    for (llama_token i = 0; i < all; i++) {
        sum += isnan(logits[i]) ? 0 : (double)expf(logits[i] - max);
    }
    for (size_t i = 0; i < w.len; i++) {
        w.list[i].logprob = fmaxf(w.list[i].logprob - max - (float)log(sum), LOGPROB_MIN);
    }
    return buf_append(&l->waiting, &w, sizeof(w));
}

static struct waiting_token waiting_at(const struct logprobs *l, size_t at)
{
    struct waiting_token w;
    memcpy(&w, l->waiting.data + at * sizeof(w), sizeof(w));
    return w;
}

static bool hand_out(const struct logprobs *l, const struct waiting_token *w)
{
    char room[1 + CHAT_TOP_LOGPROBS_MAX][TOKEN_BYTES_MAX];
    struct token_logprob list[1 + CHAT_TOP_LOGPROBS_MAX] = { 0 };
    for (size_t i = 0; i < w->len; i++) {
        const int32_t len = llama_token_to_piece(l->vocab, w->list[i].token, room[i],
                                                 TOKEN_BYTES_MAX, 0, true);
        list[i] = (struct token_logprob){ slice_make(room[i], len < 0 ? 0 : (size_t)len),
                                          w->list[i].logprob };
    }
    const struct token_logprobs token = { list[0], list + 1, w->len - 1 };
    return l->on_token(l->arg, &token);
}

bool logprobs__flush(struct logprobs *l, size_t bytes)
{
    const size_t len = l->waiting.len / sizeof(struct waiting_token);
    size_t first = len;
    bool goes_on = true;
    for (size_t covered = 0; first > 0 && covered < bytes;) {
        covered += waiting_at(l, --first).bytes;
    }
    for (size_t i = first; i < len && goes_on; i++) {
        const struct waiting_token w = waiting_at(l, i);
        goes_on = w.bytes == 0 || hand_out(l, &w);
    }
    buf_reset(&l->waiting);
    return goes_on;
}
