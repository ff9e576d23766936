/* The model reads
 *
 *     [CLS] question [SEP] window of the text [SEP]
 *
 * and gives a vector for each token. The two weight vectors of the head make of it how well an
 * answer begins and ends there. The biases of the head would move every score alike and are left
 * out. A model that has learnt to refuse gives the score of "it is not here" to [CLS]. RoBERTa has
 * [SEP] twice between question and text. */
#include "slm/reader.h"

#include "base/mem.h"
#include "base/scan.h"
#include "slm/cross_encoder.h"
#include "slm/model_keys.h"

#include <assert.h>
#include <float.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#define HEAD_BYTES_MAX (1u << 16)
#define QUESTION_TOKENS_MAX 64
#define MARKS_MAX 4 /* [CLS] and [SEP]s */
#define ANSWER_TOKENS_MAX 30
#define PIECE_BYTES_MAX 256
/* What a model that has not learnt to refuse gives to its best words says little by itself. On 400
 * texts with and without an answer this made it mean what the others' score does. */
#define RAW_HALF 10.7f
#define RAW_SCALE 0.44f
/* Two windows share so many tokens. Answers that begin in the first half of these are the earlier
 * one's, the others the later one's: so all have something around them, and none is cut off. */
#define OVERLAP_TOKENS 128
_Static_assert(OVERLAP_TOKENS / 2 >= ANSWER_TOKENS_MAX, "answers end in the window they begin in");

struct reader {
    struct cross_encoder encoder; /* It has one slot, with all threads. */
    bool refuses;                 /* It has learnt that a text may have no answer. */
    bool is_byte_level;           /* It has RoBERTa's tokens: any bytes, blanks too. */
    float *head; /* dim weights for where an answer begins, and dim for where it ends */
};

/* --- open and close ------------------------------------------------------------------------- */

static enum shoal_err read_head(struct reader *r, struct errbuf *why)
{
    const size_t len = 2 * (size_t)r->encoder.model.info.dim;
    char *text = mem_calloc(1, HEAD_BYTES_MAX);
    r->head = mem_array(len, sizeof(*r->head));
    if (text == NULL || r->head == NULL) {
        mem_free(text);
        return SHOAL_ENOMEM;
    }
    (void)llama_model_meta_val_str(r->encoder.model.llama, MODEL_KEY_READER_HEAD, text,
                                   HEAD_BYTES_MAX);
    size_t found = 0;
    char *end = NULL;
    for (char *at = text; found < len; at = end, found++) {
        r->head[found] = strtof(at, &end);
        if (end == at || !isfinite(r->head[found])) {
            break;
        }
    }
    r->refuses = llama_model_meta_val_str(r->encoder.model.llama, MODEL_KEY_READER_REFUSES, text,
                                          HEAD_BYTES_MAX) > 0;
    r->is_byte_level = llama_vocab_type(r->encoder.model.vocab) == LLAMA_VOCAB_TYPE_BPE;
    mem_free(text);
    return found == len
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL, "%s finds no answers: its file has no whole %s",
                         r->encoder.model.info.name, MODEL_KEY_READER_HEAD);
}

enum shoal_err reader_open(const struct reader_config *config, struct reader **out,
                           struct errbuf *why)
{
    const struct cross_encoder_slots slots = {
        .len = 1,
        .threads_each = model__threads(config->threads),
        .tokens_min = QUESTION_TOKENS_MAX + 2 * OVERLAP_TOKENS + MARKS_MAX,
        .tokens_max = READER_WINDOW_TOKENS,
        .pooling = LLAMA_POOLING_TYPE_NONE,
    };
    *out = NULL;
    struct reader *r = mem_calloc(1, sizeof(*r));
    if (r == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = cross_encoder__init(&r->encoder, &config->model, config->clock,
                                            config->threads, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = read_head(r, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = cross_encoder__add_slots(&r->encoder, &slots, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    *out = r;
    return SHOAL_OK;
fail:
    reader_close(r);
    return rc;
}

void reader_close(struct reader *r)
{
    if (r == NULL) {
        return;
    }
    cross_encoder__release(&r->encoder);
    mem_free(r->head);
    mem_free(r);
}

const struct model_info *reader_info(const struct reader *r)
{
    return &r->encoder.model.info;
}

/* --- tokens and where they stand ------------------------------------------------------------ */

struct placed {
    llama_token token;
    size_t begin; /* of its word in the text */
    size_t end;
};

struct placed_list {
    struct placed *list;
    size_t len;
};

static bool in_word(char c)
{
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
           (unsigned char)c >= 0x80;
}

/* An answer has whole words. */
static struct placed widen(struct slice text, struct placed p)
{
    while (p.begin < p.end && char_is_space(text.data[p.begin])) {
        p.begin++;
    }
    while (p.begin > 0 && p.begin < p.end && in_word(text.data[p.begin]) &&
           in_word(text.data[p.begin - 1])) {
        p.begin--;
    }
    while (p.end > p.begin && p.end < text.len && in_word(text.data[p.end - 1]) &&
           in_word(text.data[p.end])) {
        p.end++;
    }
    return p;
}

/* libllama does not tell where its tokens stand. Byte-level ones are the bytes of the text. */
static enum shoal_err place_byte_tokens(const struct model *m, struct slice text, size_t max,
                                        struct placed_list *out)
{
    llama_token *tokens = NULL;
    size_t len = 0;
    size_t at = 0;
    const enum shoal_err rc = model__tokenize(m, text, false, false, &tokens, &len);
    for (size_t i = 0; rc == SHOAL_OK && i < len && i < max && at < text.len; i++) {
        char piece[PIECE_BYTES_MAX];
        const int32_t n = llama_token_to_piece(m->vocab, tokens[i], piece, sizeof(piece), 0, true);
        const size_t end = n < 0 || at + (size_t)n > text.len ? text.len : at + (size_t)n;
        out->list[out->len++] = widen(text, (struct placed){ tokens[i], at, end });
        at = end;
    }
    mem_free(tokens);
    return rc;
}

/* WordPiece begins anew at blanks and at signs, so words and signs can be tokenized one by one, and
 * the tokens are the same. */
static enum shoal_err place_word_pieces(const struct model *m, struct slice text, size_t max,
                                        struct placed_list *out)
{
    enum shoal_err rc = SHOAL_OK;
    for (size_t at = 0, end = 0; rc == SHOAL_OK && at < text.len && out->len < max; at = end) {
        end = at + 1;
        while (in_word(text.data[at]) && end < text.len && in_word(text.data[end])) {
            end++;
        }
        llama_token *tokens = NULL;
        size_t len = 0;
        if (!char_is_space(text.data[at])) {
            rc = model__tokenize(m, slice_make(text.data + at, end - at), false, false, &tokens,
                                 &len);
        }
        for (size_t i = 0; i < len && out->len < max; i++) {
            out->list[out->len++] = (struct placed){ .token = tokens[i], .begin = at, .end = end };
        }
        mem_free(tokens);
    }
    return rc;
}

static enum shoal_err place_tokens(const struct reader *r, struct slice text, size_t max,
                                   struct placed_list *out)
{
    out->len = 0;
    out->list = mem_array(max, sizeof(*out->list));
    if (out->list == NULL) {
        return SHOAL_ENOMEM;
    }
    return r->is_byte_level ? place_byte_tokens(&r->encoder.model, text, max, out)
                            : place_word_pieces(&r->encoder.model, text, max, out);
}

/* --- reading -------------------------------------------------------------------------------- */

static float dot(const float *a, const float *b, uint32_t dim)
{
    float sum = 0;
    for (uint32_t i = 0; i < dim; i++) {
        sum += a[i] * b[i];
    }
    return sum;
}

struct reader_window {
    const struct placed *text;
    size_t len;
    size_t from; /* its answers begin from here .. */
    size_t to;   /* .. to before here */
};

/* Better than *best only replaces it. `none` is the score of "it is not here". */
static void take_best(const struct reader_window *w, const float *begins, const float *ends,
                      float none, struct reader_answer *best)
{
    for (size_t i = w->from; i < w->to; i++) {
        for (size_t j = i; j < w->len && j < i + ANSWER_TOKENS_MAX; j++) {
            const float score = begins[i] + ends[j] - none;
            if (score > best->score) {
                *best = (struct reader_answer){ .begin = w->text[i].begin,
                                                .end = w->text[j].end,
                                                .score = score };
            }
        }
    }
}

static enum shoal_err read_window(const struct reader *r, struct encoder_pass *slot,
                                  const struct placed_list *question, const struct reader_window *w,
                                  struct reader_answer *best)
{
    float begins[READER_WINDOW_TOKENS];
    float ends[READER_WINDOW_TOKENS];
    const struct llama_vocab *vocab = r->encoder.model.vocab;
    const uint32_t dim = r->encoder.model.info.dim;
    slot->context.batch.n_tokens = 0;
    cross_encoder__put(slot, llama_vocab_bos(vocab));
    for (size_t i = 0; i < question->len; i++) {
        cross_encoder__put(slot, question->list[i].token);
    }
    cross_encoder__put(slot, llama_vocab_sep(vocab));
    if (r->is_byte_level) {
        cross_encoder__put(slot, llama_vocab_sep(vocab));
    }
    const size_t first = (size_t)slot->context.batch.n_tokens;
    for (size_t i = 0; i < w->len; i++) {
        cross_encoder__put(slot, w->text[i].token);
    }
    cross_encoder__put(slot, llama_vocab_sep(vocab));
    assert((uint32_t)slot->context.batch.n_tokens <= r->encoder.model.info.context_tokens);
    if (!encoder_pass__run(slot)) {
        return SHOAL_EIO;
    }
    for (size_t i = 0; i < first + w->len; i = i == 0 ? first : i + 1) {
        const float *vector = encoder_pass__output(slot, i);
        if (vector == NULL) {
            return SHOAL_EIO;
        }
        begins[i] = dot(vector, r->head, dim);
        ends[i] = dot(vector, r->head + dim, dim);
    }
    take_best(w, begins + first, ends + first, r->refuses ? begins[0] + ends[0] : 0, best);
    return SHOAL_OK;
}

static enum shoal_err read_all(const struct reader *r, struct encoder_pass *slot,
                               const struct placed_list *question, const struct placed_list *text,
                               uint64_t deadline_ns, struct reader_answer *best)
{
    const size_t room = r->encoder.model.info.context_tokens - question->len - MARKS_MAX;
    enum shoal_err rc = SHOAL_OK;
    bool last = text->len == 0;
    for (size_t at = 0; rc == SHOAL_OK && !last; at += room - OVERLAP_TOKENS) {
        last = text->len - at <= room;
        const size_t len = last ? text->len - at : room;
        const struct reader_window w = { .text = text->list + at,
                                         .len = len,
                                         .from = at == 0 ? 0 : OVERLAP_TOKENS / 2,
                                         .to = last ? len : len - OVERLAP_TOKENS / 2 };
        rc = clock_mono_ns(r->encoder.clock) < deadline_ns
                 ? read_window(r, slot, question, &w, best)
                 : SHOAL_ETIMEOUT;
    }
    return rc;
}

enum shoal_err reader_find(struct reader *r, struct slice question, struct slice text,
                           uint64_t deadline_ns, struct reader_answer *out, struct errbuf *why)
{
    *out = (struct reader_answer){ .score = -FLT_MAX };
    struct placed_list asked = { .list = NULL };
    struct placed_list read = { .list = NULL };
    enum shoal_err rc = place_tokens(r, question, QUESTION_TOKENS_MAX, &asked);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = place_tokens(r, text, READER_TOKENS_MAX, &read);
    if (rc != SHOAL_OK) {
        goto done;
    }
    struct encoder_pass *slot = cross_encoder__acquire(&r->encoder, deadline_ns);
    if (slot == NULL) {
        rc = SHOAL_ETIMEOUT;
        goto done;
    }
    rc = read_all(r, slot, &asked, &read, deadline_ns, out);
    cross_encoder__give_back(&r->encoder, slot);
    while (out->begin < out->end && char_is_space(text.data[out->end - 1])) {
        out->end--;
    }
    out->score = r->refuses ? out->score : RAW_SCALE * (out->score - RAW_HALF);
done:
    mem_free(asked.list);
    mem_free(read.list);
    return rc == SHOAL_EIO ? err_set(why, rc, "the model failed on a text") : rc;
}
