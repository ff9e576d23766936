#include "server/rag/answer/verify.h"

#include "server/rag/answer/candidate.h"
#include "server/rag/retrieve/english.h"
#include "text/overlap.h"
#include "text/words.h"

#include <ctype.h>
#include <math.h>

#define TEXT_BYTES_MAX (1u << 20)
#define WINDOW_BYTES 500 /* The entailment model has learnt short premises. */

enum shoal_err verify_entails(struct model_router *models, const struct query_context *ctx,
                              const struct passage *p, struct slice part, struct slice statement,
                              struct entailment_verdict *out, struct errbuf *why)
{
    struct worker_texts texts = { .list = &statement,
                                  .len = 1,
                                  .wait = { ctx->deadline_ns, ctx->flow } };
    const struct slice heading = p->section.len > 0 ? p->section : p->place;
    struct buf premise;
    buf_init(&premise, TEXT_BYTES_MAX);
    (void)buf_append_slice(&premise, heading);
    (void)buf_append_str(&premise, heading.len > 0 ? ": " : "");
    (void)buf_append_slice(&premise, part);
    const enum shoal_err rc = buf_keep(&premise, ctx->arena, &texts.first);
    return rc == SHOAL_OK ? model_router_entail(models, &texts, out, why) : rc;
}

enum shoal_err verify_exactly(struct slice sentence, const struct slice *texts, size_t len,
                              bool names, struct arena *arena, bool *out)
{
    struct words said;
    enum shoal_err rc = words_of(sentence, arena, &said);
    for (size_t k = 0; rc == SHOAL_OK && k < len; k++) {
        struct words there;
        rc = words_of(texts[k], arena, &there);
        for (size_t i = 0; i < said.len; i++) {
            if (words_has(&there, said.list[i].stem)) {
                said.list[i].number = said.list[i].name = false;
            }
        }
    }
    *out = true;
    for (size_t i = 0; i < said.len; i++) {
        *out = *out && !said.list[i].number && !(names && said.list[i].name);
    }
    return rc;
}

/* Takes marks like "[2]" out of the sentence. *cited is the index that the first one names, or
 * SIZE_MAX. */
static enum shoal_err take_marks(const struct verify_request *r, struct slice *claim, size_t *cited)
{
    const struct slice s = r->sentence;
    struct buf text;
    buf_init(&text, s.len + 1);
    *cited = SIZE_MAX;
    for (size_t at = 0; at < s.len; at++) {
        size_t end = at + 1;
        size_t number = 0;
        while (s.data[at] == '[' && end < s.len && end < at + 3 &&
               isdigit((unsigned char)s.data[end])) {
            number = 10 * number + (size_t)(s.data[end++] - '0');
        }
        if (number == 0 || number > r->passages_len || end == s.len || s.data[end] != ']') {
            (void)buf_append_char(&text, s.data[at]);
            continue;
        }
        *cited = *cited == SIZE_MAX ? number - 1 : *cited;
        text.len -= text.len > 0 && text.data[text.len - 1] == ' ';
        at = end;
    }
    return buf_keep(&text, r->ctx->arena, claim);
}

static enum shoal_err check_exactly(const struct verify_request *r, struct slice claim, bool *holds)
{
    struct slice texts[3 * PASSAGES_MAX + 1] = { r->question };
    for (size_t i = 0; i < r->passages_len; i++) {
        texts[3 * i + 1] = r->passages[i].place;
        texts[3 * i + 2] = r->passages[i].section;
        texts[3 * i + 3] = r->passages[i].text;
    }
    /* Other languages have capitals for other words than names, and translate names. */
    const bool names = english_is(claim) && english_is(r->passages[0].text);
    return verify_exactly(claim, texts, 3 * r->passages_len + 1, names, r->ctx->arena, holds);
}

/* The two passages that a claim most likely rests on, and their parts that have most of it. */
struct grounds {
    size_t passages[2];
    struct slice parts[2];
    struct slice sentence; /* of the first part, the one that has most of it */
    size_t len;
    float overlap; /* how much of the claim they and the question have */
};

static enum shoal_err find_grounds(const struct verify_request *r, struct slice claim, size_t cited,
                                   struct grounds *out)
{
    struct arena *arena = r->ctx->arena;
    struct overlap_text texts[PASSAGES_MAX] = { 0 };
    float overlap[PASSAGES_MAX];
    const struct overlap_question *words = NULL;
    for (size_t i = 0; i < r->passages_len; i++) {
        const struct passage *p = &r->passages[i];
        texts[i] = (struct overlap_text){ { p->place, p->section, p->text } };
    }
    enum shoal_err rc = overlap_measure(claim, texts, r->passages_len, arena, overlap, &words);
    *out = (struct grounds){ .len = 0 };
    while (rc == SHOAL_OK && out->len < 2 && out->len < r->passages_len) {
        size_t best = 0;
        for (size_t i = 1; i < r->passages_len; i++) {
            const bool is_better = i == cited ? overlap[i] >= overlap[best]
                                              : overlap[i] > overlap[best];
            best = is_better ? i : best;
        }
        overlap[best] = -1;
        out->passages[out->len] = best;
        rc = overlap_window(words, r->passages[best].text, WINDOW_BYTES, arena,
                            &out->parts[out->len++]);
    }
    rc = rc == SHOAL_OK ? overlap_window(words, out->parts[0], 1, arena, &out->sentence) : rc;
    const struct overlap_text all = { { r->question, r->passages[out->passages[0]].text,
                                        out->parts[1] } };
    return rc == SHOAL_OK ? overlap_of(words, &all, arena, &out->overlap) : rc;
}

/* The model judges one sentence best, so that is tried first, and then the sentences around it. A
 * claim that joins two facts follows from neither passage alone. */
static enum shoal_err judge(const struct verify_request *r, struct slice claim,
                            const struct grounds *g, struct entailment_verdict *out,
                            struct errbuf *why)
{
    struct slice premises[] = { g->sentence, g->parts[0], { NULL, 0 } };
    const size_t len = g->len + 1;
    float least_contradiction = 1;
    struct buf text;
    buf_init(&text, TEXT_BYTES_MAX);
    (void)buf_append_slice(&text, g->parts[0]);
    (void)buf_append_char(&text, ' ');
    (void)buf_append_slice(&text, g->parts[1]);
    enum shoal_err rc = buf_keep(&text, r->ctx->arena, &premises[2]);
    for (size_t i = 0; rc == SHOAL_OK && i < len; i++) {
        struct entailment_verdict verdict;
        if (i == 1 && premises[1].len <= premises[0].len) {
            continue;
        }
        rc = verify_entails(r->models, r->ctx, &r->passages[g->passages[0]], premises[i], claim,
                            &verdict, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (verdict.entailment >= calibration.support.entailed_min) {
            *out = verdict;
            return SHOAL_OK;
        }
        *out = i < 2 ? verdict : *out;
        least_contradiction = fminf(least_contradiction, verdict.contradiction);
    }
    out->contradiction = r->is_trusted ? least_contradiction : out->contradiction;
    return rc;
}

enum shoal_err verify_sentence(const struct verify_request *r, struct verification *out,
                               struct errbuf *why)
{
    struct entailment_verdict verdict = { .neutral = 1 };
    struct grounds grounds;
    struct slice claim;
    size_t cited = SIZE_MAX;
    bool holds = false;
    *out = (struct verification){ .finding = FINDING_INVENTED };
    enum shoal_err rc = take_marks(r, &claim, &cited);
    rc = rc == SHOAL_OK ? check_exactly(r, claim, &holds) : rc;
    rc = rc == SHOAL_OK && holds ? find_grounds(r, claim, cited, &grounds) : rc;
    if (rc != SHOAL_OK || !holds) {
        return rc;
    }
    out->passage = grounds.passages[0];
    out->quote = grounds.parts[0];
    const bool is_english = english_is(claim);
    const bool is_as_passage = is_english == english_is(out->quote);
    /* A refusal in the question's language cites nothing. */
    const bool is_translated = !is_as_passage && is_english == english_is(r->question) &&
                               cited != SIZE_MAX;
    if (is_english && is_as_passage) {
        rc = judge(r, claim, &grounds, &verdict, why);
        out->is_judged = rc == SHOAL_OK;
        rc = candidates_can_do_without(rc, why) ? SHOAL_OK : rc;
    }
    const struct sentence_limits *limits = r->is_trusted ? &calibration.support.trusted
                                                         : &calibration.support.strict;
    const bool is_entailed = verdict.entailment >= calibration.support.entailed_min;
    out->support = is_entailed ? verdict.entailment : grounds.overlap * verdict.neutral / 2;
    if (is_entailed) {
        out->finding = FINDING_ENTAILED;
    } else if (verdict.contradiction >= limits->contradicted_min) {
        out->finding = FINDING_CONTRADICTED;
    } else if (is_translated || grounds.overlap >= limits->overlap_min) {
        out->finding = FINDING_PLAUSIBLE;
    }
    return rc;
}
