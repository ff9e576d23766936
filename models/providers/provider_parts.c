#include "models/providers/provider_parts.h"

#include "base/order.h"
#include "base/utf8.h"
#include "models/providers/provider_private.h"
#include "slm/embedder.h"

#include <ctype.h>
#include <math.h>
#include <string.h>

/* Every model reads so much, so the length of such a text is not why it was refused. */
#define SHORT_BYTES 128
#define SHORT_TOKENS 64
/* Contexts are powers of two. A probe stays so far below one, for the marks and the question. */
#define PROBE_SPARE_TOKENS 32
#define PROBE_CONTEXT_MIN 128
#define PROBE_CONTEXT_MAX 8192
/* A provider's results for one input differ by less than this from one request to the next. */
#define SAME_COSINE_MIN 0.9995F
#define SAME_LOGIT_MAX 0.05F
/* The halves of a text that is ranked reach so far into each other, for a sentence on the cut. */
#define OVERLAP_BYTES_MAX 160

enum shoal_err provider_rows_make(struct arena *arena, size_t len, uint32_t width,
                                  struct provider_rows *out)
{
    *out = (struct provider_rows){ .floats = arena_array(arena, len * width, sizeof(float)),
                                   .width = width,
                                   .is_cut = arena_array(arena, len, sizeof(bool)) };
    return out->floats == nullptr || out->is_cut == nullptr ? SHOAL_ENOMEM : SHOAL_OK;
}

static bool ranks(struct provider_texts texts)
{
    return texts.question.data != nullptr;
}

static struct provider_texts some_of(struct provider_texts texts, size_t first, size_t len)
{
    return (struct provider_texts){ texts.question, texts.list + first, len };
}

static struct provider_rows row_at(const struct provider_rows *rows, size_t i)
{
    return (struct provider_rows){ .floats = rows->floats + (i * rows->width),
                                   .width = rows->width,
                                   .is_cut = rows->is_cut + i };
}

static enum shoal_err check_widths(const struct parts_reader *r, const struct provider_rows *a,
                                   const struct provider_rows *b, struct errbuf *why)
{
    return a->width == b->width
               ? SHOAL_OK
               : provider__broken(r->call->provider, "vectors of unequal length", why);
}

/* --- cuts that the provider does not tell ----------------------------------------------------- */

/* A generous estimate: two letters are a token, as is any other byte but a word's first blank. */
static uint64_t most_tokens(struct slice text)
{
    uint64_t halves = 0;
    for (size_t i = 0; i < text.len; i++) {
        const bool begins_word = text.data[i] == ' ' && i + 1 < text.len &&
                                 isalpha((unsigned char)text.data[i + 1]);
        halves += isalpha((unsigned char)text.data[i]) ? 1 : begins_word ? 0 : 2;
    }
    return (halves + 1) / 2;
}

static uint64_t tokens_known_read(const struct provider_model *m)
{
    return max_u64(SHORT_TOKENS, max_u64(m->served.context, m->tokens_read));
}

static bool is_in_doubt(const struct provider_model *m, uint64_t tokens)
{
    return m->cuts != CUTS_TOLD && tokens > tokens_known_read(m);
}

/* Appends an ending that changes the result of a model that reads it: the question if there is one,
 * and else a word that takes an eighth of the whole. */
static enum shoal_err extend(const struct parts_reader *r, struct slice text, struct slice question,
                             struct slice *out)
{
    SCOPED(buf_release) struct buf longer = buf_make(PROVIDER_REQUEST_BYTES_MAX);
    (void)buf_append_slice(&longer, text);
    (void)buf_append_char(&longer, ' ');
    (void)buf_append_slice(&longer, question);
    while (question.data == nullptr && longer.failed == SHOAL_OK &&
           longer.len < text.len + SHORT_BYTES + (text.len / 8)) {
        (void)buf_append_str(&longer, "zebra ");
    }
    return buf_keep(&longer, r->arena, out);
}

static bool are_same(bool are_logits, const float *a, const float *b, size_t width)
{
    float cosine = 0;
    for (size_t i = 0; i < width; i++) {
        cosine += a[i] * b[i];
    }
    return are_logits ? fabsf(*a - *b) < SAME_LOGIT_MAX : cosine > SAME_COSINE_MIN;
}

/* Sends longer twins of the texts whose places in `rows` are given. Those that get the same result
 * are marked as cut. A model that objects to a twin would also have objected to its text. */
static enum shoal_err compare_twins(const struct parts_reader *r, struct provider_texts twins,
                                    const size_t *places, const struct provider_rows *rows,
                                    struct errbuf *why)
{
    struct provider_rows other;
    const enum shoal_err rc = r->send(r, twins, &other, why);
    if (model_is_refusal(rc) || (rc == SHOAL_OK && memchr(other.is_cut, true, twins.len))) {
        r->call->model->cuts = CUTS_TOLD;
        err_clear(why);
        return SHOAL_OK;
    }
    TRY(rc);
    TRY(check_widths(r, rows, &other, why));
    for (size_t i = 0; i < twins.len; i++) {
        rows->is_cut[places[i]] |= are_same(ranks(twins), row_at(rows, places[i]).floats,
                                            row_at(&other, i).floats, rows->width);
    }
    return SHOAL_OK;
}

/* Finds out whether the model reads so many tokens, and notes that in it. */
static enum shoal_err probe(const struct parts_reader *r, bool is_reranker, uint32_t tokens,
                            struct errbuf *why)
{
    struct provider_model *m = r->call->model;
    SCOPED(buf_release) struct buf words = buf_make(PROVIDER_REQUEST_BYTES_MAX);
    for (uint32_t i = 0; i < tokens; i++) {
        (void)buf_append_str(&words, " the");
    }
    TRY(words.failed);
    struct slice pair[2] = { buf_slice(&words) };
    const struct provider_texts texts = { is_reranker ? SLICE_LIT("How many days has a week?")
                                                      : (struct slice){},
                                          pair, 2 };
    TRY(extend(r, pair[0], is_reranker ? SLICE_LIT("A week has seven days.") : texts.question,
               &pair[1]));
    struct provider_rows rows;
    const uint64_t paid = r->call->tokens;
    const enum shoal_err rc = r->send(r, texts, &rows, why);
    r->call->probe_tokens += r->call->tokens - paid;
    r->call->tokens = paid;
    if (model_is_refusal(rc) || (rc == SHOAL_OK && rows.is_cut[1])) {
        m->cuts = CUTS_TOLD;
        err_clear(why);
        return SHOAL_OK;
    }
    TRY(rc);
    if (are_same(is_reranker, rows.floats, rows.floats + rows.width, rows.width)) {
        m->cuts = CUTS_SILENT;
    } else {
        m->tokens_read = tokens;
    }
    return SHOAL_OK;
}

/* Probes with ever longer texts, until it is known whether the model reads so many tokens. */
static enum shoal_err learn_length(const struct parts_reader *r, bool is_reranker, uint64_t tokens,
                                   struct errbuf *why)
{
    const struct provider_model *m = r->call->model;
    for (uint32_t context = PROBE_CONTEXT_MIN;
         context <= PROBE_CONTEXT_MAX && m->served.context == 0 && m->cuts == CUTS_UNKNOWN &&
         is_in_doubt(m, tokens);
         context *= 2) {
        if (context - PROBE_SPARE_TOKENS > m->tokens_read) {
            TRY(probe(r, is_reranker, context - PROBE_SPARE_TOKENS, why));
        }
    }
    return SHOAL_OK;
}

static enum shoal_err mark_silent_cuts(const struct parts_reader *r, struct provider_texts texts,
                                       const struct provider_rows *rows, struct errbuf *why)
{
    const struct provider_model *m = r->call->model;
    const uint64_t asked = most_tokens(texts.question);
    struct slice *twins = arena_array(r->arena, texts.len, sizeof(*twins));
    struct slice *doubted = arena_array(r->arena, texts.len, sizeof(*doubted));
    size_t *places = arena_array(r->arena, texts.len, sizeof(*places));
    size_t len = 0;
    if (twins == nullptr || doubted == nullptr || places == nullptr) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < texts.len; i++) {
        const uint64_t tokens = rows->is_cut[i] ? 0 : asked + most_tokens(texts.list[i]);
        TRY(learn_length(r, ranks(texts), tokens, why));
        if (is_in_doubt(m, tokens)) {
            TRY(extend(r, texts.list[i], texts.question, &twins[len]));
            doubted[len] = texts.list[i];
            places[len++] = i;
        }
    }
    if (len == 0 || m->cuts == CUTS_TOLD) {
        return SHOAL_OK;
    }
    TRY(compare_twins(r, (struct provider_texts){ texts.question, twins, len }, places, rows, why));
    /* Tokenizers cut the longer of a pair, which may be the question. */
    if (!is_in_doubt(m, 2 * asked)) {
        return SHOAL_OK;
    }
    struct provider_texts asked_more = { .list = doubted, .len = len };
    TRY(extend(r, texts.question, (struct slice){}, &asked_more.question));
    return compare_twins(r, asked_more, places, rows, why);
}

/* Sends the texts, and marks all that were cut. */
static enum shoal_err send_and_check(const struct parts_reader *r, struct provider_texts texts,
                                     struct provider_rows *out, struct errbuf *why)
{
    TRY(r->send(r, texts, out, why));
    return out->is_certain ? SHOAL_OK : mark_silent_cuts(r, texts, out, why);
}

enum shoal_err provider_parts_would_cut(const struct parts_reader *r, struct slice text, bool *out,
                                        struct errbuf *why)
{
    struct provider_rows rows;
    *out = false;
    if (!is_in_doubt(r->call->model, most_tokens(text))) {
        return SHOAL_OK;
    }
    TRY(send_and_check(r, (struct provider_texts){ .list = &text, .len = 1 }, &rows, why));
    *out = rows.is_cut[0];
    return SHOAL_OK;
}

/* --- halves ----------------------------------------------------------------------------------- */

/* Returns a place between words shortly before `at`, or else one between characters. */
static size_t boundary_near(struct slice text, size_t at)
{
    for (size_t i = at; i > at - (at / 8); i--) {
        if (isspace((unsigned char)text.data[i - 1])) {
            return i;
        }
    }
    return utf8_cut(text, at);
}

static enum shoal_err halve(const struct parts_reader *r, struct slice text, bool overlaps,
                            struct slice out[2])
{
    const struct slice body = slice_make(text.data + r->prefix_len, text.len - r->prefix_len);
    const size_t overlap = overlaps ? min_u64(OVERLAP_BYTES_MAX, body.len / 16) : 0;
    const size_t begin = boundary_near(body, (body.len / 2) - overlap);
    SCOPED(buf_release) struct buf second = buf_make(text.len);
    (void)buf_append(&second, text.data, r->prefix_len);
    (void)buf_append(&second, body.data + begin, body.len - begin);
    out[0] = slice_make(text.data, r->prefix_len + boundary_near(body, (body.len / 2) + overlap));
    return buf_keep(&second, r->arena, &out[1]);
}

static bool can_halve(const struct parts_reader *r, struct provider_texts texts)
{
    bool is_long = texts.question.len > SHORT_BYTES;
    for (size_t i = 0; i < texts.len; i++) {
        is_long = is_long || texts.list[i].len > r->prefix_len + SHORT_BYTES;
    }
    return is_long;
}

static enum shoal_err read_halves(const struct parts_reader *r, struct provider_texts one,
                                  uint32_t *parts_left, struct provider_rows *out,
                                  struct errbuf *why);

/* Reads one text, as a whole if it fits. *parts_left counts down the parts that were read. */
static enum shoal_err read_part(const struct parts_reader *r, struct provider_texts one,
                                uint32_t *parts_left, struct provider_rows *out, struct errbuf *why)
{
    const enum shoal_err rc = send_and_check(r, one, out, why);
    const bool is_too_long = rc == SHOAL_OK ? out->is_cut[0] && *parts_left > 1
                                            : model_is_refusal(rc);
    if (is_too_long && can_halve(r, one)) {
        err_clear(why);
        return read_halves(r, one, parts_left, out, why);
    }
    --*parts_left;
    return rc;
}

/* Halves the longer of the text and its question. */
static enum shoal_err read_halves(const struct parts_reader *r, struct provider_texts one,
                                  uint32_t *parts_left, struct provider_rows *out,
                                  struct errbuf *why)
{
    const bool halves_question = one.question.len > one.list->len;
    uint32_t left_for_question = *parts_left;
    struct slice halves[2];
    struct provider_texts each[2] = { one, one };
    struct provider_rows second;
    TRY(halve(r, halves_question ? one.question : *one.list, ranks(one), halves));
    for (size_t i = 0; i < 2; i++) {
        each[i].question = halves_question ? halves[i] : one.question;
        each[i].list = halves_question ? one.list : &halves[i];
    }
    TRY(read_part(r, each[0], halves_question ? &left_for_question : parts_left, out, why));
    if (*parts_left == 0) {
        out->is_cut[0] = true;
        return SHOAL_OK;
    }
    TRY(read_part(r, each[1], parts_left, &second, why));
    TRY(check_widths(r, out, &second, why));
    out->is_cut[0] |= second.is_cut[0];
    if (ranks(one)) {
        out->floats[0] = halves_question ? (out->floats[0] + second.floats[0]) / 2
                                         : fmaxf(out->floats[0], second.floats[0]);
        return SHOAL_OK;
    }
    for (size_t i = 0; i < out->width; i++) {
        out->floats[i] += second.floats[i];
    }
    return embedder_normalize(out->floats, out->floats, out->width)
               ? SHOAL_OK
               : provider__broken(r->call->provider, "vectors that cancel each other", why);
}

static enum shoal_err copy_rows(const struct parts_reader *r, const struct provider_rows *from,
                                size_t len, struct provider_rows to, struct errbuf *why)
{
    TRY(check_widths(r, from, &to, why));
    memcpy(to.floats, from->floats, len * to.width * sizeof(*to.floats));
    memcpy(to.is_cut, from->is_cut, len * sizeof(*to.is_cut));
    return SHOAL_OK;
}

static uint32_t parts_allowed(const struct parts_reader *r)
{
    return r->parts_max > 0 ? r->parts_max : UINT32_MAX;
}

/* A provider does not say which text it refuses, so the batch is halved until it has one. */
static enum shoal_err read_refused(const struct parts_reader *r, struct provider_texts texts,
                                   struct provider_rows *out, struct errbuf *why)
{
    const size_t half = texts.len / 2;
    struct provider_rows first;
    struct provider_rows second;
    uint32_t parts_left = parts_allowed(r);
    if (texts.len == 1) {
        return read_halves(r, texts, &parts_left, out, why);
    }
    TRY(provider_parts_read(r, some_of(texts, 0, half), &first, why));
    TRY(provider_parts_read(r, some_of(texts, half, texts.len - half), &second, why));
    TRY(provider_rows_make(r->arena, texts.len, first.width, out));
    TRY(copy_rows(r, &first, half, *out, why));
    return copy_rows(r, &second, texts.len - half, row_at(out, half), why);
}

enum shoal_err provider_parts_read(const struct parts_reader *r, struct provider_texts texts,
                                   struct provider_rows *out, struct errbuf *why)
{
    const enum shoal_err rc = send_and_check(r, texts, out, why);
    if (model_is_refusal(rc) && !r->passes_refusals && can_halve(r, texts)) {
        err_clear(why);
        return read_refused(r, texts, out, why);
    }
    TRY(rc);
    for (size_t i = 0; i < texts.len; i++) {
        struct provider_rows whole;
        uint32_t parts_left = parts_allowed(r);
        if (out->is_cut[i] && parts_left > 1 && can_halve(r, some_of(texts, i, 1))) {
            TRY(read_halves(r, some_of(texts, i, 1), &parts_left, &whole, why));
            TRY(copy_rows(r, &whole, 1, row_at(out, i), why));
        }
    }
    return SHOAL_OK;
}
