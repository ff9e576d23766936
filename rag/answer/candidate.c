#include "rag/answer/candidate.h"

#include "base/scan.h"
#include "base/scope.h"
#include "rag/answer/quote.h"
#include "rag/answer/verify.h"
#include "rag/compute/terms.h"
#include "rag/question/statement.h"
#include "rag/retrieve/english.h"
#include "rag/retrieve/ranking.h"
#include "text/code.h"
#include "text/overlap.h"

#include <math.h>

#define TEXT_BYTES_MAX (1u << 20)
#define READER_DENIAL_MAX (-10.0f) /* With this score the reader is certain of no answer. */

bool candidates_can_do_without(const struct query_context *ctx, enum shoal_err rc,
                               struct errbuf *why)
{
    const bool can = (rc == SHOAL_EUNAVAILABLE || rc == SHOAL_EUNSUPPORTED || rc == SHOAL_EBUSY ||
                      rc == SHOAL_ETIMEOUT) &&
                     !query_forbids_fallback(ctx, rc, why);
    if (can) {
        err_clear(why);
    }
    return can;
}

enum scope { SCOPE_SAID, SCOPE_HEADED, SCOPE_PASSAGE };

/* Joins what the candidate says, that with its headings, or all that its passages say. */
static enum shoal_err join(const struct answer_candidate *c, enum scope scope, struct arena *arena,
                           struct slice *out)
{
    const bool whole = scope == SCOPE_PASSAGE;
    struct buf text;
    buf_init(&text, TEXT_BYTES_MAX);
    for (size_t i = 0; i < c->quotes_len; i++) {
        const struct candidate_quote *q = &c->quotes[i];
        const struct slice above = scope == SCOPE_HEADED && q->above.len > 0 ? q->above
                                                                             : q->heading;
        const struct slice parts[] = { whole ? q->passage->place : (struct slice){ NULL, 0 },
                                       whole ? q->passage->section : above,
                                       whole ? q->passage->text : q->text };
        for (size_t k = 0; k < sizeof(parts) / sizeof(parts[0]); k++) {
            (void)buf_append_slice(&text, parts[k]);
            (void)buf_append_str(&text, parts[k].len > 0 ? "\n" : "");
        }
    }
    return buf_keep(&text, arena, out);
}

float candidate_logit_feature(float probability)
{
    const float edge = 0.001f;
    const float p = fmaxf(edge, fminf(1 - edge, probability));
    return logf(p / (1 - p)) / FEATURE_LOGIT_UNIT;
}

enum shoal_err candidate_check_words(const struct candidates *all, struct answer_candidate *c,
                                     struct errbuf *why)
{
    struct entailment_verdict verdict;
    struct slice statement;
    struct slice premise;
    if (c->words.len == 0 || answer_kind_is_open(all->kind)) {
        return SHOAL_OK;
    }
    enum shoal_err rc = statement_with(all->asking, c->words, all->ctx->arena, &statement);
    rc = rc == SHOAL_OK ? join(c, SCOPE_HEADED, all->ctx->arena, &premise) : rc;
    if (rc != SHOAL_OK || statement.len == 0) {
        return rc;
    }
    rc = verify_entails(all->models, all->ctx, c->quotes[0].passage, premise, statement, &verdict,
                        why);
    if (rc == SHOAL_OK) {
        c->features[FEATURE_ENTAILED] = candidate_logit_feature(verdict.entailment);
    }
    return candidates_can_do_without(all->ctx, rc, why) ? SHOAL_OK : rc;
}

/* --- features and confidence ------------------------------------------------------------------ */

static float share_of_names_missing(const struct words *asked, const struct words *said)
{
    float names = 0;
    float missing = 0;
    for (size_t i = 0; i < asked->len; i++) {
        if (asked->list[i].name || asked->list[i].number) {
            names += 1;
            missing += words_has(said, asked->list[i].stem) ? 0.0f : 1.0f;
        }
    }
    return names > 0 ? missing / names : 0;
}

/* A passage that is about the question's subject has that subject's words whatever it says. The
 * overlap does not find "install" in "Installation", so it is whole too if all stems are there. */
static enum shoal_err measure_rest(const struct candidates *all, const struct passage *p,
                                   struct slice said, float *out)
{
    struct arena *arena = all->ctx->arena;
    struct overlap_text texts[PASSAGES_MAX + 1] = { { { said } } };
    float overlap[PASSAGES_MAX + 1] = { 0 };
    struct words place;
    struct words said_words;
    bool has_all = true;
    struct slice rest;
    struct buf text;
    enum shoal_err rc = words_of(p->place, arena, &place);
    rc = rc == SHOAL_OK ? words_of(said, arena, &said_words) : rc;
    buf_init(&text, TEXT_BYTES_MAX);
    for (size_t i = 0; rc == SHOAL_OK && i < all->asked.len; i++) {
        const struct word *w = &all->asked.list[i];
        if (w->content && !words_has(&place, w->stem)) {
            (void)buf_append(&text, all->question.data + w->begin, w->end - w->begin);
            (void)buf_append_char(&text, ' ');
            has_all = has_all && words_has(&said_words, w->stem);
        }
    }
    for (size_t i = 0; i < all->found->len; i++) {
        texts[i + 1].parts[0] = all->found->list[i].text;
    }
    const enum shoal_err kept = buf_keep(&text, arena, &rest);
    rc = rc == SHOAL_OK ? kept : rc;
    has_all = has_all && rest.len > 0;
    rest = rest.len > 0 ? rest : all->question;
    rc = rc == SHOAL_OK ? overlap_measure(rest, texts, all->found->len + 1, arena, overlap, NULL)
                        : rc;
    *out = has_all ? 1 : overlap[0];
    return rc;
}

/* The reader takes a short section's heading for the answer to nearly anything. So its words must
 * be both new and of the wanted kind. Any heading may be a name. */
enum shoal_err candidates_words_fit(const struct candidates *all, struct slice words,
                                    bool is_heading, bool *out)
{
    struct words said;
    bool is_new = false;
    TRY(words_of(words, all->ctx->arena, &said));
    for (size_t i = 0; i < said.len; i++) {
        is_new |= said.list[i].content && !words_has(&all->asked, said.list[i].stem);
    }
    *out = is_new;
    return !answer_kind_is_seen(all->kind) ||
                   (is_heading && (!is_new || all->kind == ANSWER_KIND_NAME))
               ? SHOAL_OK
               : answer_kind_is_in(all->kind, &all->asked, words, all->ctx->arena, out);
}

static bool role_calculates(enum word_role role)
{
    return role == ROLE_AVERAGE || (role >= ROLE_DIFFERENCE && role <= ROLE_SHARE);
}

/* The step "compute" has had its turn, so a row has at best the operands, unless it is a total. */
static bool is_uncalculated(const struct candidates *all, const struct candidate_quote *q)
{
    struct question_terms terms;
    const struct parts *p = &q->passage->parts;
    if (!quote_form(p, p->text).has_row || !terms_read(all->asking, &terms)) {
        return false;
    }
    return terms_where(&terms, role_calculates) != 0 ||
           (terms_with(&terms, ROLE_SUM) != 0 && quote_form(p, q->text).has_row &&
            terms_read(q->text, &terms) && terms_with(&terms, ROLE_SUM) == 0);
}

static enum shoal_err describe(const struct candidates *all, struct answer_candidate *c)
{
    struct arena *arena = all->ctx->arena;
    struct slice said;
    struct slice headed;
    struct slice whole;
    struct words whole_words;
    bool has_kind = false;
    bool fits = false;
    enum shoal_err rc = join(c, SCOPE_SAID, arena, &said);
    rc = rc == SHOAL_OK ? join(c, SCOPE_HEADED, arena, &headed) : rc;
    rc = rc == SHOAL_OK ? candidates_words_fit(all, c->words, false, &fits) : rc;
    rc = rc == SHOAL_OK ? join(c, SCOPE_PASSAGE, arena, &whole) : rc;
    rc = rc == SHOAL_OK ? words_of(whole, arena, &whole_words) : rc;
    rc = rc == SHOAL_OK ? answer_kind_is_in(all->kind, &all->asked, said, arena, &has_kind) : rc;
    const bool is_prose = quote_form(&c->quotes[0].passage->parts, c->quotes[0].text).is_prose;
    float *f = c->features;
    rc = rc == SHOAL_OK ? measure_rest(all, c->quotes[0].passage, headed, &f[FEATURE_REST_OVERLAP])
                        : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    f[FEATURE_UNCALCULATED] = (float)is_uncalculated(all, &c->quotes[0]);
    f[FEATURE_IS_FOREIGN] = (float)(english_is(all->question) != english_is(whole));
    f[FEATURE_FOLLOWS_UP] = (float)all->follows_up;
    f[FEATURE_BIAS] = 1;
    f[FEATURE_COSINE] = c->quotes[0].passage->similarity;
    f[FEATURE_KIND_MISSING] = (float)(answer_kind_is_seen(all->kind) && !has_kind);
    f[FEATURE_NAMES_MISSING] = share_of_names_missing(&all->asked, &whole_words);
    f[FEATURE_HAS_CODE] = (float)code_is_in(all->question, headed);
    f[FEATURE_NOT_PROSE] = (float)!is_prose;
    f[FEATURE_ROW_OVERLAP] = is_prose ? 0 : f[FEATURE_REST_OVERLAP];
    f[FEATURE_WORDS_UNFIT] = (float)(c->words.len > 0 && !fits);
    f[FEATURE_IS_OPEN] = (float)answer_kind_is_open(all->kind);
    f[FEATURE_OPEN_WORDS] = f[FEATURE_IS_OPEN] * f[FEATURE_HAS_WORDS];
    f[FEATURE_OPEN_SHARE] = f[FEATURE_IS_OPEN] * f[FEATURE_QUOTE_SHARE];
    f[FEATURE_QUESTION_WORDS] = logf((float)(all->asked.len + 1) / 8);
    f[FEATURE_ANSWER_BYTES] = logf((float)said.len / 100);
    return SHOAL_OK;
}

float candidate_weigh(enum regression regression, const float features[FEATURES_LEN])
{
    float logit = 0;
    for (size_t i = 0; i < FEATURES_LEN; i++) {
        logit += calibration.fitted.weights[regression][i] * features[i];
    }
    return ranking_probability(logit);
}

/* A sentence that no model has read is not verified. Nor is one for a question that wants a yes or
 * a no, which it does not say. */
void candidate_set_confidence(const struct candidates *all, struct answer_candidate *c)
{
    c->confidence = candidate_weigh(c->regression, c->features);
    /* If the reader is certain that a fact is missing and the reranker doubts it too, the sentence
     * is only related. The sources show it. */
    if (c->regression == REGRESSION_FINAL && c->step == ANSWER_STEP_READ &&
        c->features[FEATURE_IS_OPEN] == 0 && c->score <= READER_DENIAL_MAX &&
        c->features[FEATURE_QUOTE_LOGIT] < 0) {
        c->confidence = fminf(c->confidence, calibration.fitted.answer_min - 0.01f);
    }
    /* A version or a part number means nothing to the models, and everything to who asks. */
    const bool has_code = c->features[FEATURE_HAS_CODE] > 0 &&
                          c->features[FEATURE_SENTENCE_LEAD] > 0;
    /* Nor do they see an answer in the "MIT" under the heading "License". */
    const bool has_heading = c->features[FEATURE_HEADING_ASKED] > 0 &&
                             c->regression == REGRESSION_FINAL;
    if ((has_code || has_heading) && c->features[FEATURE_KIND_MISSING] == 0 &&
        c->step == ANSWER_STEP_READ) {
        c->confidence = fmaxf(c->confidence, calibration.fitted.answer_min);
    }
    if (all->kind == ANSWER_KIND_YES_NO || c->regression == REGRESSION_WORDS) {
        c->confidence = fminf(c->confidence, calibration_unverified_max());
    }
}

enum shoal_err candidates_add(struct candidates *all, struct answer_candidate c)
{
    const enum shoal_err rc = describe(all, &c);
    if (rc == SHOAL_OK && all->len < CANDIDATES_MAX_LEN) {
        candidate_set_confidence(all, &c);
        all->list[all->len++] = c;
    }
    return rc;
}

const struct answer_candidate *candidates_best(const struct candidates *all)
{
    const struct answer_candidate *best = NULL;
    for (size_t i = 0; i < all->len; i++) {
        const struct answer_candidate *c = &all->list[i];
        if (best == NULL || c->confidence > best->confidence || c->regression == REGRESSION_FINAL) {
            best = c;
        }
    }
    return best;
}

/* --- as an answer ----------------------------------------------------------------------------- */

/* Prose is said as it stands. Anything else is shown as a quote, which keeps its lines. Before a
 * row stand the reader's words if it is sure of them, for a row says many things. */
static void put_quote(const struct answer_candidate *c, const struct candidate_quote *q,
                      struct quote_form f, struct buf *out)
{
    const bool is_sentence = !f.has_lines && (f.is_prose || c->quotes_len > 1);
    const bool says_words = !is_sentence && !f.has_lines && f.has_row && c->words.len > 0 &&
                            c->words.len < q->text.len && c->score > 0 &&
                            c->confidence >= calibration.fitted.verified_min;
    const struct slice before = q->heading.len > 0 || !says_words ? q->heading : c->words;
    if (before.len > 0) {
        quote_put_line(before, out);
        const bool has_stop = strchr(".!?:", before.data[before.len - 1]) != NULL;
        const bool has_colon = memmem(before.data, before.len, ": ", 2) != NULL;
        (void)buf_append_str(out, has_stop ? "" : is_sentence && !has_colon ? ":" : ".");
        (void)buf_append_str(out, is_sentence ? " " : "\n\n");
    }
    if (is_sentence) {
        quote_put_line(q->text, out);
    } else {
        (c->quotes_len > 1 ? quote_put_lines : quote_put)(&q->passage->parts, q->text, out);
    }
}

enum shoal_err candidate_draft(const struct answer_candidate *c, const struct passages *found,
                               struct arena *arena, struct answer_draft *out)
{
    struct buf text;
    bool is_block = false;
    const enum shoal_err rc = answer_draft_init(out, c->step, found, arena);
    buf_init(&text, TEXT_BYTES_MAX);
    for (size_t i = 0; rc == SHOAL_OK && i < c->quotes_len; i++) {
        const struct candidate_quote *q = &c->quotes[i];
        const bool follows_block = is_block;
        const struct quote_form form = quote_form(&q->passage->parts, q->text);
        is_block = form.has_lines;
        (void)buf_append_str(&text, i == 0 ? "" : is_block || follows_block ? "\n\n" : " ");
        const size_t begin = text.len;
        put_quote(c, q, form, &text);
        const size_t cited = answer_draft_add(out, q->passage, q->text, begin, text.len);
        if (c->quotes_len > 1) {
            (void)buf_printf(&text, "%s[%zu]", is_block ? "\n\n" : " ", cited + 1);
        }
    }
    out->evidence = (struct evidence){ .words = c->words.len > 0 ? c->words : c->quotes[0].text,
                                       .score = c->score };
    out->confidence = c->confidence;
    return rc == SHOAL_OK ? buf_keep(&text, arena, &out->text) : rc;
}

enum shoal_err candidates_trace(const struct candidates *all, struct trace_step *out)
{
    struct arena *arena = all->ctx->arena;
    struct answer_draft *draft = arena_array(arena, 1, sizeof(*draft));
    struct passages *none = arena_array(arena, 1, sizeof(*none));
    struct trace_candidate *list = arena_array(arena, all->len + 1, sizeof(*list));
    if (draft == NULL || none == NULL || list == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < all->len; i++) {
        const struct answer_candidate *c = &all->list[i];
        TRY(candidate_draft(c, none, arena, draft));
        list[i] = (struct trace_candidate){ .text = draft->text,
                                            .document = c->quotes[0].passage->document,
                                            .confidence = c->confidence,
                                            .regression = c->regression };
        memcpy(list[i].features, c->features, sizeof(c->features));
    }
    out->candidates = list;
    out->candidates_len = all->len;
    return SHOAL_OK;
}
