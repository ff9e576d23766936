#include "rag/ask/claim.h"

#include "base/scan.h"
#include "base/scope.h"
#include "base/utf8.h"
#include "rag/answer/candidate.h"
#include "server/collection/embedder_pair.h"
#include "text/sentence.h"
#include "text/words.h"

#include <ctype.h>
#include <math.h>

#define PROBED_BYTES_MAX 400
#define PASTED_BYTES_MIN 1024 /* A longer message brings material of its own. */
#define OWN_SHARE_MIN 0.75F
/* These weights of the logit were chosen by bench/check_turns.py and check_ragtruth.py. */
#define ASKS_WEIGHT 0.5F
#define TOPICAL_WEIGHT 6.0F
#define TOPICAL_WEIGHT_IF_FREE 2.0F
#define NUMBER_WEIGHT 6.0F
#define FREE_LOGIT_MAX (-3.0F)
/* bench/fit_claims.py has these too, and the same features. */
#define BUCKETS 509
#define DIM 384
#define VECTOR_FACTOR 4
#define ZERO_WEIGHT 'P'

struct claim_evidence {
    float topical;       /* the share of its content words that its passage's quote has */
    float own;           /* the share that the user's message has */
    bool has_new_number; /* Neither a passage nor the message has it. */
};

static float weight_of(const struct claim_probe *p, uint32_t index)
{
    return p->scale * (float)(p->weights[index] - ZERO_WEIGHT);
}

static bool is_in_word(unsigned char c)
{
    return c >= 0x80 || isalnum(c);
}

/* The features are each word, the first word, the last character, and the count of words. */
static float weigh_words(const struct claim_probe *p, struct slice text)
{
    const unsigned char last = text.len > 0 ? (unsigned char)text.data[text.len - 1] : 0;
    uint32_t hash = 0;
    uint32_t first = 0;
    uint32_t count = 0;
    float sum = 0;
    for (size_t i = 0; i <= text.len; i++) {
        if (i < text.len && is_in_word((unsigned char)text.data[i])) {
            hash = (31 * hash) + (uint32_t)tolower((unsigned char)text.data[i]);
        } else if (hash != 0) {
            sum += weight_of(p, hash % BUCKETS);
            first = count++ == 0 ? hash : first;
            hash = 0;
        }
    }
    return p->bias + (sum / sqrtf(fmaxf((float)count, 1))) + weight_of(p, (first / 7) % BUCKETS) +
           weight_of(p, is_in_word(last) ? 0 : last) + weight_of(p, 1 + (count < 6 ? count : 6));
}

/* An embedder that fails is not asked again. */
static enum shoal_err probe(struct answer_run *a, const struct claim_probe pair[2],
                            struct slice text, float *logit, struct errbuf *why)
{
    const struct slice part = slice_make(text.data, utf8_cut(text, PROBED_BYTES_MAX));
    const struct embed_request request = { SLICE_LIT(DOCUMENT_EMBEDDER), &part, 1,
                                           .wait = { a->ctx->deadline_ns, a->ctx->flow } };
    struct embed_result got = { .dim = 0 };
    const enum shoal_err rc = a->message.has_embedder ? model_router_embed(a->models, &request,
                                                                           a->ctx->arena, &got, why)
                                                      : SHOAL_OK;
    a->message.has_embedder = rc == SHOAL_OK && got.dim == DIM;
    *logit = weigh_words(&pair[a->message.has_embedder], part);
    for (uint32_t i = 0; a->message.has_embedder && i < DIM; i++) {
        *logit += weight_of(&pair[1], BUCKETS + i) * VECTOR_FACTOR * got.vectors[i];
    }
    return candidates_can_do_without(a->ctx, rc, why) ? SHOAL_OK : rc;
}

enum shoal_err claim_read_message(struct answer_run *a, struct errbuf *why)
{
    struct message_intent *m = &a->message;
    size_t len = 0;
    if (m->is_read) {
        return SHOAL_OK;
    }
    const struct served_model *list = answer__list_models(a, &len);
    TRY_ALLOC(list);
    for (size_t i = 0; i < len; i++) { /* Nothing is paid for this. */
        m->has_embedder |= strcmp(list[i].name, DOCUMENT_EMBEDDER) == 0 &&
                           list[i].provider[0] == '\0';
    }
    const struct slice text = a->request->question;
    TRY(probe(a, claim_probes_of_messages,
              text.len > PROBED_BYTES_MAX ? answer_kind_last_question(text) : text, &m->logit,
              why));
    m->is_read = true;
    m->is_free = m->logit < FREE_LOGIT_MAX;
    return SHOAL_OK;
}

static enum shoal_err weigh_evidence(const struct answer_run *a, const struct verify_request *r,
                                     struct slice text, struct slice quote,
                                     struct claim_evidence *out)
{
    const struct slice message = a->request->question;
    struct words said;
    struct words quoted;
    struct words given;
    float content = 0;
    TRY(words_of(text, r->ctx->arena, &said));
    TRY(words_of(quote, r->ctx->arena, &quoted));
    TRY(words_of(message, r->ctx->arena, &given));
    for (const struct word *w = said.list; w < said.list + said.len; w++) {
        const bool is_given = words_has(&given, w->stem);
        bool is_new = w->number && !is_given && text.data[w->begin] <= '9';
        for (size_t i = 0; is_new && i < r->passages_len; i++) {
            const struct slice in = r->passages[i].text;
            is_new = memmem(in.data, in.len, text.data + w->begin, w->end - w->begin) == NULL;
        }
        out->has_new_number |= is_new;
        content += (float)w->content;
        out->own += (float)(w->content && is_given);
        out->topical += (float)(w->content && words_has(&quoted, w->stem));
    }
    out->own /= fmaxf(content, 1);
    out->topical /= fmaxf(content, 1);
    return SHOAL_OK;
}

enum shoal_err claim_decide(struct answer_run *a, const struct verify_request *r,
                            const struct verification *v, bool *is_claim, struct errbuf *why)
{
    const bool is_code = line_begins(r->sentence, "```");
    const bool is_item = sentence_block_begins(r->sentence, 0);
    const char *blank = memchr(r->sentence.data, ' ', r->sentence.len);
    const size_t marker = is_item && blank != NULL ? (size_t)(blank - r->sentence.data) : 0;
    const struct slice text = line_strip(
        line_from(r->sentence, is_code ? line_end(r->sentence, 0) : marker), "`*_|> \n");
    struct claim_evidence e = { .topical = 0 };
    float logit = 0;
    *is_claim = true;
    if (text.len == 0 || (!a->is_json && verify_read_marks(text, r->passages_len, NULL) != 0)) {
        return SHOAL_OK;
    }
    TRY(claim_read_message(a, why));
    TRY(weigh_evidence(a, r, text, v->quote, &e));
    const bool asks = a->message.logit > 0;
    const bool is_own = e.own >= OWN_SHARE_MIN && !e.has_new_number &&
                        (!asks || a->request->question.len >= PASTED_BYTES_MIN);
    if ((v->finding == FINDING_ENTAILED && (is_code || e.topical > 0)) ||
        ((is_code || is_item) && asks && !is_own)) { /* They are the answer, however they read. */
        return SHOAL_OK;
    }
    TRY(probe(a, claim_probes_of_sentences, text, &logit, why));
    const float evidence = ((a->message.is_free ? TOPICAL_WEIGHT_IF_FREE : TOPICAL_WEIGHT) *
                            e.topical) +
                           (e.has_new_number ? NUMBER_WEIGHT : 0);
    *is_claim = !is_own && logit + (ASKS_WEIGHT * a->message.logit) + evidence > 0;
    (void)answer__trace(a, ANSWER_STEP_VERIFY,
                        "%s: states %.2f, asks %.2f, topical %.2f, own %.2f, new number %d: %.*s",
                        *is_claim ? "a claim" : "no claim", (double)logit, (double)a->message.logit,
                        (double)e.topical, (double)e.own, e.has_new_number, (int)text.len,
                        text.data);
    return SHOAL_OK;
}
