#include "slm/probe.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/order.h"
#include "base/pool_each.h"
#include "base/scan.h"
#include "base/scope.h"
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

/* The tokens of a text's lines. */
struct line_tokens {
    llama_token *list; /* mem_free */
    size_t len, cap;
    size_t ends[RERANKER_LINES_MAX];
    size_t lines_len;
};

static enum shoal_err tokenize_lines(const struct pair_layout *layout, struct slice text,
                                     struct line_tokens *out)
{
    for (size_t at = 0; at < text.len && out->lines_len < RERANKER_LINES_MAX;) {
        const size_t end = line_end(text, at);
        struct token_run line = { .list = NULL };
        TRY(pair_layout__tokenize(layout, 1, slice_make(text.data + at, end - at), &line));
        SCOPED(mem_free) llama_token *tokens = line.list;
        if (line.len > 0) {
            TRY(ARRAY_SPLICE(NULL, out->list, out->len, &out->cap, out->len, tokens, line.len));
        }
        out->ends[out->lines_len++] = out->len;
        at = end + 1;
    }
    return SHOAL_OK;
}

/* Returns the part from `begin` on: whole lines while they fit, or else as much as fits. */
static struct token_range next_part(const struct line_tokens *text, size_t begin, size_t room)
{
    size_t len = 0;
    for (size_t i = 0; i < text->lines_len && text->ends[i] <= begin + room; i++) {
        len = text->ends[i] > begin ? text->ends[i] - begin : 0;
    }
    return (struct token_range){ begin, len > 0 ? len : min_u64(room, text->len - begin) };
}

static float line_logit(const struct probe *p, const float *states, size_t len)
{
    double odds = FLT_MIN;
    for (size_t k = 0; k < len; k++) {
        const float *state = states + k * PROBE_DIM;
        float logit = p->bias;
        for (size_t i = 0; i < PROBE_DIM; i++) {
            logit += p->weights[i] * state[i];
        }
        odds += exp((double)logit);
    }
    return (float)log(odds);
}

/* A line that is read more than once keeps its highest logit. */
static enum shoal_err read_part(const struct locating *l, struct token_run question,
                                const struct line_tokens *text, struct token_range part,
                                struct encoder_pass *slot, struct answer_location *out)
{
    const struct pair_layout *layout = &l->scorer->layout;
    const struct token_run second = { part.len > 0 ? text->list + part.begin : NULL, part.len };
    pair_layout__put(layout, question, second, slot);
    slot->wants_all_states = true;
    const bool has_run = encoder_pass__run(slot);
    slot->wants_all_states = false;
    if (!has_run || !isfinite(encoder_pass__output(slot, 0)[0])) {
        return SHOAL_EIO;
    }
    const size_t first = layout->marks[0].len + question.len + layout->marks[1].len;
    for (size_t i = 0; i < text->lines_len; i++) {
        const size_t begin = max_u64(part.begin, i == 0 ? 0 : text->ends[i - 1]);
        const size_t end = min_u64(part.begin + part.len, text->ends[i]);
        if (begin < end) {
            const float *states = slot->states + (first + begin - part.begin) * PROBE_DIM;
            out->lines[i] = fmaxf(out->lines[i], line_logit(l->probe, states, end - begin));
        }
    }
    out->tokens += (uint32_t)slot->context.batch.n_tokens;
    return SHOAL_OK;
}

/* Pairs each part of the question with each of the text. The question gets half of the room at
 * most. */
static enum shoal_err read_lines(const struct locating *l, const struct line_tokens *text,
                                 struct answer_location *out)
{
    struct cross_encoder *e = &l->scorer->encoder;
    const size_t room = e->model.info.context_tokens - pair_layout__marks_len(&l->scorer->layout);
    const struct token_parts questions = token_parts_make(l->question.len, room / 2, room / 16);
    *out = (struct answer_location){ .lines_len = text->lines_len };
    for (size_t i = 0; i < text->lines_len; i++) {
        out->lines[i] = line_logit(l->probe, NULL, 0);
    }
    for (size_t q = 0; q < questions.len; q++) {
        const struct token_run question = token_run_part(l->question, questions, q);
        struct token_range part = { 0, 0 };
        do {
            part = next_part(text, part.begin + part.len, room - question.len);
            struct encoder_pass *slot = cross_encoder__acquire(e, l->pairs->deadline_ns);
            if (slot == NULL) {
                return SHOAL_ETIMEOUT;
            }
            const enum shoal_err rc = read_part(l, question, text, part, slot, out);
            cross_encoder__give_back(e, slot);
            TRY(rc);
        } while (part.begin + part.len < text->len);
    }
    return SHOAL_OK;
}

static bool locate_in_text(void *arg, size_t i, unsigned worker)
{
    struct locating *l = arg;
    struct line_tokens text = { .len = 0 };
    (void)worker;
    l->rcs[i] = tokenize_lines(&l->scorer->layout, l->pairs->seconds[i], &text);
    l->rcs[i] = l->rcs[i] == SHOAL_OK ? read_lines(l, &text, &l->out[i]) : l->rcs[i];
    mem_free(text.list);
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
    pool_each(s->helpers, s->encoder.slots_len - 1, pairs->len, locate_in_text, &l);
    mem_free(l.question.list);
    for (size_t i = 0; i < pairs->len && rc == SHOAL_OK; i++) {
        rc = l.rcs[i];
    }
    return rc == SHOAL_EIO ? err_set(why, rc, "the model failed on a text") : rc;
}
