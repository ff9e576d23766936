#include "rag/answer/verify.h"

#include "base/scan.h"
#include "base/scope.h"
#include "models/default_writer.h"
#include "rag/answer/candidate.h"
#include "rag/answer/prompt.h"
#include "rag/retrieve/english.h"
#include "text/overlap.h"
#include "text/words.h"

#include <ctype.h>
#include <math.h>

#define TEXT_BYTES_MAX (1u << 20)
#define REFUSAL_BYTES_MAX 400
#define PASSAGE_BYTES_MAX 1600 /* The entailment model has no room for a longer one. */
#define COPY_SHARE_MIN 0.8f    /* of a near copy's content words stand in its premise */
/* A word outside the best piece counts less, since scattered words can make up any claim. */
#define SCATTERED_WEIGHT 0.75f

/* Returns the part as a premise, under the heading of its passage. */
static enum shoal_err make_premise(const struct passage *p, struct slice part, struct arena *arena,
                                   struct slice *out)
{
    const struct slice heading = p->section.len > 0 ? p->section : p->place;
    struct buf premise = buf_make(TEXT_BYTES_MAX);
    (void)buf_append_slice(&premise, p->shown);
    (void)buf_append_str(&premise, p->shown.len > 0 ? ". " : "");
    (void)buf_append_slice(&premise, heading);
    (void)buf_append_str(&premise, heading.len > 0 ? ": " : "");
    (void)buf_append_slice(&premise, part);
    return buf_keep(&premise, arena, out);
}

static enum shoal_err entail(struct model_router *models, const struct query_context *ctx,
                             bool is_english, struct slice premise, struct slice statement,
                             struct entailment_verdict *out, struct errbuf *why)
{
    const struct worker_texts texts = {
        .model = slice_from_str(is_english ? "" : MULTILINGUAL_CHECKER),
        .first = premise,
        .list = &statement,
        .len = 1,
        .wait = { ctx->deadline_ns, ctx->flow },
    };
    return model_router_entail(models, &texts, out, why);
}

enum shoal_err verify_entails(struct model_router *models, const struct query_context *ctx,
                              const struct passage *p, struct slice part, struct slice statement,
                              struct entailment_verdict *out, struct errbuf *why)
{
    struct slice premise;
    TRY(make_premise(p, part, ctx->arena, &premise));
    return entail(models, ctx, true, premise, statement, out, why);
}

static bool lists_checker(struct model_router *models, struct served_model *out)
{
    return model_router_find(models, MODEL_ENTAILMENT, SLICE_LIT(MULTILINGUAL_CHECKER), out,
                             NULL) == SHOAL_OK;
}

enum shoal_err verify_await_checker(struct model_router *models, const struct query_context *ctx,
                                    bool is_english, struct errbuf *why)
{
    struct served_model model;
    struct entailment_verdict verdict;
    const struct slice name = slice_from_str(is_english ? "" : MULTILINGUAL_CHECKER);
    if (model_router_find(models, MODEL_ENTAILMENT, name, &model, NULL) != SHOAL_OK ||
        served_model_has_file(&model)) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = entail(models, ctx, is_english, SLICE_LIT("."), SLICE_LIT("."),
                                     &verdict, why);
    return candidates_can_do_without(ctx, rc, why) ? SHOAL_OK : rc;
}

/* Tells whether there is a model that knows the language. */
static bool can_judge(const struct verify_request *r, bool is_english)
{
    struct served_model model;
    return is_english || lists_checker(r->models, &model);
}

enum shoal_err verify_has_words(struct slice text, struct slice part, struct arena *arena,
                                bool *out)
{
    struct words there;
    struct words wanted;
    if (words_of(text, arena, &there) != SHOAL_OK || words_of(part, arena, &wanted) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    *out = true;
    for (size_t i = 0; i < wanted.len; i++) {
        const struct word *w = &wanted.list[i];
        *out = *out && (words_has(&there, w->stem) || (!w->content && !w->number));
    }
    return SHOAL_OK;
}

/* Returns the length of a mark like "[2]" or "[1, 3]" that the text begins with, or 0. */
static size_t read_mark(struct slice text, size_t passages_len, uint64_t *cited)
{
    uint64_t found = 0;
    size_t number = 0;
    for (size_t at = 1; text.data[0] == '[' && at < text.len && number <= passages_len; at++) {
        const char c = text.data[at];
        if (isdigit((unsigned char)c)) {
            number = 10 * number + (size_t)(c - '0');
        } else if (number > 0 && (c == ',' || c == ']')) {
            found |= UINT64_C(1) << (number - 1);
            number = 0;
        } else if (c != ' ') {
            return 0;
        }
        if (c == ']') {
            *cited |= found;
            return at + 1;
        }
    }
    return 0;
}

/* Returns the length of the code that the text begins with, or of backticks that nothing closes. */
static size_t code_len(struct slice text)
{
    const size_t ticks = line_run(text);
    const char *end = memmem(text.data + ticks, text.len - ticks, text.data, ticks);
    return end == NULL ? ticks : (size_t)(end - text.data) + ticks;
}

static uint64_t read_marks(struct slice text, size_t passages_len, bool drops_bold,
                           struct buf *plain)
{
    uint64_t cited = 0;
    for (size_t len = 0; text.len > 0; text = line_from(text, len)) {
        const size_t mark = read_mark(text, passages_len, &cited);
        const size_t left_out = drops_bold && line_begins(text, "**") ? 2 : mark;
        const size_t kept = text.data[0] == '`' ? code_len(text) : left_out == 0;
        if (plain != NULL) {
            const bool ends_line = mark == text.len || text.data[mark] == '\n';
            while (mark > 0 && line_ends_with_any(buf_slice(plain), ends_line ? " \n" : " ")) {
                plain->len--;
            }
            (void)buf_append(plain, text.data, kept);
        }
        len = kept + left_out;
    }
    return cited;
}

uint64_t verify_read_marks(struct slice text, size_t passages_len, struct buf *plain)
{
    return read_marks(text, passages_len, false, plain);
}

static enum shoal_err take_marks(const struct verify_request *r, struct slice *claim,
                                 uint64_t *cited)
{
    struct buf text;
    buf_init(&text, r->sentence.len + 1);
    *cited = read_marks(r->sentence, r->passages_len, true, &text);
    return buf_keep(&text, r->ctx->arena, claim);
}

struct checked_claim {
    struct slice text;
    uint64_t cited;
    bool is_english; /* So is its premise. */
    struct premise premise;
    enum amount_origin origin; /* the worst of its numbers' */
    struct slice calculation;
};

static enum shoal_err recalculate(const struct verify_request *r, struct checked_claim *out)
{
    struct arena *arena = r->ctx->arena;
    struct verify_memory own = { .index.len = 0 };
    struct verify_memory *memory = r->memory == NULL ? &own : r->memory;
    struct premise *p = &out->premise;
    if (take_marks(r, &out->text, &out->cited) != SHOAL_OK ||
        premise_index_extend(&memory->index, r->passages, r->passages_len, arena) != SHOAL_OK ||
        premise_choose(&memory->index, out->text, r->question, out->cited, arena, p) != SHOAL_OK ||
        arithmetic_check(&memory->known, out->text, p->said, p->near, arena) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    struct buf text;
    buf_init(&text, TEXT_BYTES_MAX);
    out->origin = ORIGIN_CALCULATED;
    for (size_t i = 0; i < p->said.len; i++) {
        const struct amount *a = &p->said.list[i];
        out->origin = a->origin < out->origin ? a->origin : out->origin;
        if (a->origin == ORIGIN_CALCULATED || a->origin == ORIGIN_MISCALCULATED) {
            (void)buf_printf(&text, "%s%.*s %s %.*s", text.len > 0 ? "; " : "", (int)a->formula.len,
                             a->formula.data, a->origin == ORIGIN_CALCULATED ? "=" : "is not",
                             (int)a->text.len, a->text.data);
        }
    }
    return buf_keep(&text, arena, &out->calculation);
}

enum shoal_err verify_look_ahead(const struct verify_request *r)
{
    struct checked_claim claim;
    return recalculate(r, &claim);
}

enum shoal_err verify_refusal(const struct verify_request *r, bool *out, struct errbuf *why)
{
    struct entailment_verdict verdict;
    struct slice text;
    uint64_t cited = 0;
    enum shoal_err rc = take_marks(r, &text, &cited);
    *out = rc == SHOAL_OK &&
           slice_equal(line_strip(text, " .\""), line_strip(SLICE_LIT(PROMPT_REFUSAL), "."));
    if (rc != SHOAL_OK || *out || cited != 0 || text.len > REFUSAL_BYTES_MAX) {
        return rc;
    }
    const bool is_english = english_is(text) || !can_judge(r, false);
    rc = entail(r->models, r->ctx, is_english, text, SLICE_LIT("The information is not provided."),
                &verdict, why);
    *out = rc == SHOAL_OK && verdict.entailment >= VERIFY_REFUSAL_MIN;
    return candidates_can_do_without(r->ctx, rc, why) ? SHOAL_OK : rc;
}

/* A truncated input is neutral. A lenient judgment must be surer, and verifies no answer. */
static enum shoal_err judge_by(const struct verify_request *r, const struct checked_claim *c,
                               struct slice premise, bool is_lenient,
                               struct entailment_verdict *out, struct errbuf *why)
{
    const enum shoal_err rc = entail(r->models, r->ctx, c->is_english, premise, c->text, out, why);
    if (rc != SHOAL_OK || out->input.truncated) {
        *out = (struct entailment_verdict){ .neutral = 1, .input.truncated = true };
    } else if (is_lenient) {
        const bool is_sure = out->entailment >= calibration.support.lenient_min;
        out->entailment = is_sure ? calibration.support.entailed_min : 0;
    }
    return rc;
}

/* The model judges one sentence best, so that is tried first, and then the whole premise. The
 * multilingual model accepts more than it should. */
static enum shoal_err judge_by_premise(const struct verify_request *r,
                                       const struct checked_claim *c,
                                       struct entailment_verdict *out, struct errbuf *why)
{
    const struct premise *p = &c->premise;
    struct slice premises[2];
    float contradiction = 1;
    TRY(make_premise(&r->passages[p->passage], p->best, r->ctx->arena, &premises[0]));
    struct buf text = buf_make((size_t)2 * TEXT_BYTES_MAX);
    (void)buf_append_slice(&text, p->text);
    (void)buf_append_slice(&text, c->calculation);
    (void)buf_append_str(&text, c->calculation.len > 0 ? "." : "");
    TRY(buf_keep(&text, r->ctx->arena, &premises[1]));
    for (size_t i = p->needs_all || c->calculation.len > 0;
         i < 2 && out->entailment < calibration.support.entailed_min; i++) {
        TRY(judge_by(r, c, premises[i], !c->is_english, out, why));
        contradiction = fminf(contradiction, out->contradiction);
    }
    out->contradiction = contradiction;
    return SHOAL_OK;
}

/* A claim in other words may rest on sentences that the premise lacks. So the English model reads
 * its whole passage if it has been undecided. Among many numbers it would find any. */
static enum shoal_err judge(const struct verify_request *r, const struct checked_claim *c,
                            struct entailment_verdict *out, struct errbuf *why)
{
    const struct passage *p = &r->passages[c->premise.passage];
    struct entailment_verdict whole;
    struct slice premise;
    TRY(judge_by_premise(r, c, out, why));
    if (out->entailment >= calibration.support.entailed_min || !c->is_english ||
        out->contradiction >= calibration.support.strict.contradicted_min ||
        c->premise.said.len > 0 || p->text.len > PASSAGE_BYTES_MAX) {
        return SHOAL_OK;
    }
    TRY(make_premise(p, p->text, r->ctx->arena, &premise));
    TRY(judge_by(r, c, premise, true, &whole, why));
    out->entailment = fmaxf(out->entailment, whole.entailment);
    return SHOAL_OK;
}

/* Tells whether the check has supplied what the claim lacks: the rows of its numbers, their
 * formula, or the right passage. Nothing shows then that the model has meant these. */
static bool is_guessed(const struct checked_claim *c)
{
    const struct premise *p = &c->premise;
    bool is = p->has_wrong_row || p->has_unnamed_row ||
              (c->cited != 0 && (c->cited >> p->passage & 1) == 0);
    for (size_t i = 0; i < p->said.len; i++) {
        is |= p->said.list[i].is_guessed;
    }
    return is;
}

static enum shoal_err is_near_copy(const struct checked_claim *c, struct arena *arena, bool *out)
{
    struct words said;
    struct words best;
    struct words there;
    float all = 0;
    float found = 0;
    if (words_of(c->text, arena, &said) != SHOAL_OK ||
        words_of(c->premise.best, arena, &best) != SHOAL_OK ||
        words_of(c->premise.text, arena, &there) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    for (const struct word *w = said.list; w < said.list + said.len; w++) {
        all += (float)w->content;
        if (w->content && words_has(&there, w->stem)) {
            found += words_has(&best, w->stem) ? 1 : SCATTERED_WEIGHT;
        }
    }
    /* Words cannot tell whether a number from another sentence or a result belongs to the claim. */
    *out = all > 0 && found >= COPY_SHARE_MIN * all && !c->premise.needs_all &&
           c->calculation.len == 0;
    return SHOAL_OK;
}

/* Sets the finding and the support by the claim's words. */
static enum shoal_err weigh(const struct verify_request *r, const struct checked_claim *c,
                            struct verification *out, struct errbuf *why)
{
    const struct premise *p = &c->premise;
    const struct overlap_text all = { { r->question, p->text, c->calculation } };
    struct entailment_verdict verdict = { .neutral = 1 };
    float overlap = 0;
    enum shoal_err rc = overlap_measure(c->text, &all, 1, r->ctx->arena, &overlap, NULL);
    const bool is_english = english_is(c->text);
    const bool is_as_passage = is_english == english_is(p->text);
    const bool is_translated = !is_as_passage && is_english == english_is(r->question) &&
                               c->cited != 0;
    if (rc == SHOAL_OK && can_judge(r, c->is_english)) {
        rc = judge(r, c, &verdict, why);
        out->is_judged = rc == SHOAL_OK && !verdict.input.truncated;
        rc = candidates_can_do_without(r->ctx, rc, why) ? SHOAL_OK : rc;
    }
    if (!out->is_judged && slice_equal(line_strip(c->text, " ."), line_strip(p->best, " .-"))) {
        verdict.entailment = 1;
    }
    bool is_copy = false;
    if (rc == SHOAL_OK && out->is_judged &&
        verdict.contradiction < calibration.support.strict.contradicted_min) {
        rc = is_near_copy(c, r->ctx->arena, &is_copy);
    }
    verdict.entailment = fmaxf(verdict.entailment, is_copy ? calibration.support.entailed_min : 0);
    const bool is_entailed = verdict.entailment >= calibration.support.entailed_min &&
                             c->origin >= ORIGIN_PREMISE &&
                             (!p->has_wrong_row || c->calculation.len > 0);
    out->support = is_entailed ? verdict.entailment : overlap * verdict.neutral / 2;
    out->is_unchecked = !is_entailed && !out->is_judged && c->origin > ORIGIN_NONE;
    if (is_entailed) {
        out->finding = FINDING_ENTAILED;
        out->support = is_guessed(c) ? calibration.support.entailed_min : out->support;
    } else if (verdict.contradiction >= calibration.support.trusted.contradicted_min) {
        out->finding = FINDING_CONTRADICTED;
    } else if (c->origin > ORIGIN_NONE &&
               (is_translated || overlap >= calibration.support.trusted.overlap_min)) {
        out->finding = FINDING_PLAUSIBLE;
    }
    return rc;
}

enum shoal_err verify_sentence(const struct verify_request *r, struct verification *out,
                               struct errbuf *why)
{
    struct checked_claim c;
    const struct premise *p = &c.premise;
    *out = (struct verification){ .finding = FINDING_INVENTED, .is_unchecked = true };
    const enum shoal_err rc = recalculate(r, &c);
    if (rc != SHOAL_OK || p->text.len == 0) {
        return rc;
    }
    *out = (struct verification){
        .finding = c.origin == ORIGIN_MISCALCULATED ? FINDING_CONTRADICTED : FINDING_INVENTED,
        .passage = p->passage,
        .quote = p->quote,
        .calculation = c.calculation,
        .lacks_number = c.origin == ORIGIN_NONE || c.origin == ORIGIN_ELSEWHERE
    };
    /* Other languages have capitals for other words than names, and translate names. */
    c.is_english = english_is(c.text) && english_is(p->text);
    const bool lacks_name = p->lacks_code || (p->lacks_name && c.is_english);
    /* A new number contradicts a premise only if that has too few to calculate it from. */
    const bool may_contradict = c.origin == ORIGIN_NONE && p->near.len == 1;
    return !lacks_name && (c.origin > ORIGIN_NONE || may_contradict) ? weigh(r, &c, out, why)
                                                                     : SHOAL_OK;
}
