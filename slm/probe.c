#include "slm/probe.h"

#include "base/mem.h"
#include "base/pool_each.h"
#include "base/scan.h"
#include "slm/encoder/bert.h"

#include <assert.h>
#include <float.h>
#include <math.h>
#include <strings.h>

const struct probe *probe__find(const struct model *m)
{
    const struct probe *p = &probe_of_multilingual;
    const bool fits = m->bert != NULL && strcasecmp(p->model, m->info.name) == 0 &&
                      m->bert->dim == PROBE_DIM && m->bert->layers_len == p->layers;
    return fits ? p : NULL;
}

struct locating {
    const struct probe *probe;
    struct pair_scorer *scorer;
    const struct text_pairs *pairs;
    struct token_run question;
    struct answer_location *out;
    enum shoal_err rcs[RERANKER_LOCATE_TEXTS_MAX];
};

/* The tokens of a text's first lines. */
struct line_tokens {
    llama_token list[PAIR_SCORER_TOKENS_MAX];
    size_t len;
    size_t ends[RERANKER_LINES_MAX];
    size_t lines_len;
};

/* Takes whole lines while they fit into `room` tokens. */
static enum shoal_err tokenize_lines(const struct pair_layout *layout, struct slice text,
                                     size_t room, struct line_tokens *out)
{
    for (size_t at = 0; at < text.len && out->lines_len < RERANKER_LINES_MAX;) {
        const size_t end = line_end(text, at);
        struct token_run line = { .list = NULL };
        const enum shoal_err rc = pair_layout__tokenize(
            layout, 1, slice_make(text.data + at, end - at), &line);
        const bool fits = rc == SHOAL_OK && line.len <= room - out->len;
        for (size_t i = 0; fits && i < line.len; i++) {
            out->list[out->len++] = line.list[i];
        }
        mem_free(line.list);
        if (!fits) {
            return rc;
        }
        out->ends[out->lines_len++] = out->len;
        at = end + 1;
    }
    return SHOAL_OK;
}

static float line_logit(const struct probe *p, const float *states, size_t len)
{
    double odds = FLT_MIN;
    for (const float *state = states; state < states + len * PROBE_DIM; state += PROBE_DIM) {
        float logit = p->bias;
        for (size_t i = 0; i < PROBE_DIM; i++) {
            logit += p->weights[i] * state[i];
        }
        odds += exp((double)logit);
    }
    return (float)log(odds);
}

static enum shoal_err read_lines(const struct locating *l, struct line_tokens *text,
                                 struct encoder_pass *slot, struct answer_location *out)
{
    const struct pair_layout *layout = &l->scorer->layout;
    pair_layout__put(layout, l->question, (struct token_run){ text->list, text->len }, slot);
    slot->wants_all_states = true;
    const bool has_run = encoder_pass__run(slot);
    slot->wants_all_states = false;
    if (!has_run || !isfinite(encoder_pass__output(slot, 0)[0])) {
        return SHOAL_EIO;
    }
    const size_t first = layout->marks[0].len + l->question.len + layout->marks[1].len;
    for (size_t i = 0, begin = 0; i < text->lines_len; begin = text->ends[i++]) {
        out->lines[i] = line_logit(l->probe, slot->states + (first + begin) * PROBE_DIM,
                                   text->ends[i] - begin);
    }
    out->lines_len = text->lines_len;
    out->tokens = (uint32_t)slot->context.batch.n_tokens;
    return SHOAL_OK;
}

static size_t room_of(const struct pair_scorer *s)
{
    return s->encoder.model.info.context_tokens - pair_layout__marks_len(&s->layout);
}

static bool locate_in_text(void *arg, size_t i, unsigned worker)
{
    struct locating *l = arg;
    struct cross_encoder *e = &l->scorer->encoder;
    struct line_tokens text = { .len = 0 };
    (void)worker;
    l->rcs[i] = tokenize_lines(&l->scorer->layout, l->pairs->seconds[i],
                               room_of(l->scorer) - l->question.len, &text);
    if (l->rcs[i] == SHOAL_OK) {
        struct encoder_pass *slot = cross_encoder__acquire(e, l->pairs->deadline_ns);
        l->rcs[i] = slot == NULL ? SHOAL_ETIMEOUT : read_lines(l, &text, slot, &l->out[i]);
        if (slot != NULL) {
            cross_encoder__give_back(e, slot);
        }
    }
    return l->rcs[i] == SHOAL_OK;
}

enum shoal_err probe__locate(const struct probe *p, struct pair_scorer *s,
                             const struct text_pairs *pairs, struct answer_location *out,
                             struct errbuf *why)
{
    assert(pairs->len <= RERANKER_LOCATE_TEXTS_MAX);
    struct locating l = { .probe = p, .scorer = s, .pairs = pairs, .out = out };
    enum shoal_err rc = pair_layout__tokenize(&s->layout, 0, pairs->first, &l.question);
    if (rc != SHOAL_OK) {
        return rc;
    }
    l.question.len = l.question.len < room_of(s) / 4 ? l.question.len : room_of(s) / 4;
    pool_each(s->helpers, s->encoder.slots_len - 1, pairs->len, locate_in_text, &l);
    mem_free(l.question.list);
    for (size_t i = 0; i < pairs->len && rc == SHOAL_OK; i++) {
        rc = l.rcs[i];
    }
    return rc == SHOAL_EIO ? err_set(why, rc, "the model failed on a text") : rc;
}
