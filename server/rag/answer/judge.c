#include "server/rag/answer/judge.h"

#include "server/rag/answer/phrase.h"
#include "server/rag/answer/quote.h"
#include "server/rag/answer/verify.h"
#include "text/sentence.h"
#include "text/utf8.h"

#include <string.h>

#define REFUSAL_BYTES_MAX 160 /* A refusal is told by its beginning. */
#define APOLOGY_WORDS_MAX 4   /* "I am sorry," has so many, with its comma. */
#define CHECK_ARENA_MAX (16u << 20)

static const char denials[] =
    "say|mention|mentioned|provide|provided|specify|specified|contain|contained|state|stated";
static const char determiners[] = "the|this|these|those|provided|given|in|,";

static enum shoal_err say_sentence(struct judge *c, struct slice text,
                                   const struct verification *ground)
{
    struct answer_run *a = c->run;
    struct answer *out = a->out;
    const size_t begin = a->text.len + (a->text.len > 0);
    struct slice spaced = text;
    if (out->sentences_len == ANSWER_SENTENCES_MAX) {
        c->left_out++;
        return SHOAL_OK;
    }
    if (a->text.len > 0) {
        struct buf joined;
        buf_init(&joined, text.len + 1);
        (void)buf_append_char(&joined, ' ');
        (void)buf_append_slice(&joined, text);
        const enum shoal_err rc = buf_keep(&joined, a->ctx->arena, &spaced);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    out->sentences[out->sentences_len++] = (struct answer_sentence){
        .begin = begin,
        .end = begin + text.len,
        .citation = ground->passage,
        .supported = ground->finding == FINDING_ENTAILED,
        .support = ground->support,
        .quote = ground->quote,
        .mark = ground->finding == FINDING_ENTAILED ? MARK_SUPPORTED : MARK_UNSUPPORTED,
    };
    return answer__say(a, spaced);
}

static bool begins_with(struct slice text, const char *words)
{
    return text.data != NULL && text.len >= strlen(words) &&
           memcmp(text.data, words, strlen(words)) == 0;
}

const char *answer__opening_of(struct slice sentence)
{
    if (begins_with(sentence, "Yes.") || begins_with(sentence, "Yes,")) {
        return "Yes.";
    }
    return begins_with(sentence, "No.") || begins_with(sentence, "No,") ? "No." : NULL;
}

/* Returns the sentence without a "Yes" or "No" before it, which claims nothing by itself. */
static struct slice claim_of(struct slice sentence)
{
    const char *opening = answer__opening_of(sentence);
    const size_t len = opening == NULL ? 0 : strlen(opening);
    return slice_make(sentence.data + len, sentence.len - len);
}

/* Models put the refusal that they are told to use into words of their own, within one clause. But
 * "the exported document" is none of the passages, and "The fee is 40 euros, but they do not say
 * for what" answers. */
static bool is_refusal(struct slice sentence)
{
    struct phrase_words words;
    bool denies = false;
    bool means_passages = false;
    sentence.len = utf8_cut(sentence, REFUSAL_BYTES_MAX);
    const size_t len = phrase__split(sentence, &words) ? words.len : 0;
    for (size_t at = 0; at < len && !(denies && means_passages); at++) {
        if (at > APOLOGY_WORDS_MAX && phrase__has_at("but|though|although", &words, at)) {
            break;
        }
        if (phrase__has_at(",", &words, at)) {
            denies = means_passages = false;
        }
        denies |= phrase__has_at("not", &words, at) && phrase__has_at(denials, &words, at + 1);
        means_passages |= phrase__has_at("document|documents|passage|passages", &words, at) &&
                          (at == 0 || phrase__has_at(determiners, &words, at - 1));
    }
    return denies && means_passages;
}

static bool is_only_marks(struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (strchr("[]0123456789,. \n", text.data[i]) == NULL) {
            return false;
        }
    }
    return text.len == 0 || memchr(text.data, '[', text.len) != NULL;
}

/* A large model is assumed to tell yes from no better than the small ones, even where its reasons
 * do not hold. Then its word is said with the sentence that the draft has. */
static enum shoal_err say_opening(struct judge *c, const char *opening)
{
    const struct answer_run *a = c->run;
    const struct verification ground = { .finding = FINDING_PLAUSIBLE,
                                         .support = calibration.support.entailed_min,
                                         .passage = a->draft.sentences[0].citation,
                                         .quote = a->draft.sentences[0].quote };
    struct slice said;
    struct buf text;
    buf_init(&text, ANSWER_BYTES_MAX);
    (void)buf_printf(&text, "%s ", opening);
    quote_put_line(ground.quote, &text);
    const enum shoal_err rc = buf_keep(&text, a->ctx->arena, &said);
    return rc == SHOAL_OK ? say_sentence(c, said, &ground) : rc;
}

static enum shoal_err judge_sentence(struct judge *c, struct slice sentence)
{
    const struct answer_run *a = c->run;
    struct arena arena;
    struct query_context ctx = *a->ctx;
    struct verification ground;
    arena_init(&arena, CHECK_ARENA_MAX);
    ctx.arena = &arena;
    const enum writer_class writer = answer__writer_class(a);
    const struct verify_request request = { .models = a->models,
                                            .ctx = &ctx,
                                            .question = a->question,
                                            .passages = a->draft.passages->list,
                                            .passages_len = c->passages_len,
                                            .sentence = claim_of(sentence),
                                            .is_trusted = writer == WRITER_TRUSTED };
    const enum shoal_err rc = verify_sentence(&request, &ground, c->why);
    arena_release(&arena);
    /* Only a trusted model pushes a draft aside that would do, without being confirmed. */
    const bool is_first = a->out->sentences_len == 0;
    const bool must_be_entailed = ground.is_judged && is_first && writer != WRITER_TRUSTED &&
                                  a->draft.confidence >= calibration.fitted.answer_min;
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (ground.finding >= (must_be_entailed ? FINDING_ENTAILED : FINDING_PLAUSIBLE)) {
        return say_sentence(c, sentence, &ground);
    }
    c->left_out++;
    c->is_over = is_first;
    const bool decides = is_first && c->is_yes_no && answer__opening_of(sentence) != NULL &&
                         a->draft.step == ANSWER_STEP_ENTAIL && writer != WRITER_SMALL &&
                         ground.finding != FINDING_CONTRADICTED;
    return decides ? say_opening(c, answer__opening_of(sentence)) : SHOAL_OK;
}

/* A draft must be likelier to stand against a model that has found no answer. But "No, the
 * documents do not say so" speaks no more against it than for it, and nor does a refusal of one
 * question among several. */
static void take_refusal(struct judge *c, struct slice sentence)
{
    struct answer_run *a = c->run;
    const float verified = calibration.fitted.verified_min;
    a->lacks_some = a->has_several;
    c->is_over = a->out->sentences_len == 0 && !a->has_several;
    if (c->is_over && !(c->is_yes_no && answer__opening_of(sentence) != NULL)) {
        a->draft_min = answer__writer_class(a) == WRITER_TRUSTED
                           ? verified
                           : (calibration.fitted.answer_min + verified) / 2;
    }
}

/* Says the sentences that hold. One is whole when another follows, or at the end. A bare "Yes." is
 * judged with the sentence behind it, and a citation with the one before it. */
static enum shoal_err judge_written(struct judge *c, bool at_end)
{
    while (!c->is_over) {
        const struct slice rest = buf_part(&c->written, c->judged, c->written.len - c->judged);
        struct sentence_iter it = sentence_iter(rest);
        struct sentence s;
        struct sentence next;
        if (!sentence_next(&it, &s)) {
            return SHOAL_OK;
        }
        if (claim_of(slice_make(rest.data + s.begin, s.end - s.begin)).len == 0 &&
            sentence_next(&it, &next)) {
            s.end = next.end;
        }
        if (!at_end && (!sentence_next(&it, &next) ||
                        is_only_marks(slice_make(rest.data + next.begin, rest.len - next.begin)))) {
            return SHOAL_OK;
        }
        const struct slice sentence = slice_make(rest.data + s.begin, s.end - s.begin);
        c->judged += s.end;
        if (is_refusal(sentence)) {
            take_refusal(c, sentence);
            continue;
        }
        const enum shoal_err rc = is_only_marks(sentence) ? SHOAL_OK : judge_sentence(c, sentence);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

void judge_init(struct judge *c, struct answer_run *run, struct errbuf *why)
{
    struct slice asking;
    *c = (struct judge){ .run = run, .why = why };
    c->is_yes_no = !run->has_several &&
                   answer_kind_of(run->question, &asking) == ANSWER_KIND_YES_NO;
    run->lacks_some = false;
    buf_init(&c->written, ANSWER_BYTES_MAX);
}

void judge_release(struct judge *c)
{
    buf_release(&c->written);
}

enum shoal_err judge_feed(struct judge *c, struct slice piece)
{
    const enum shoal_err rc = buf_append_slice(&c->written, piece);
    return rc == SHOAL_OK ? judge_written(c, false) : rc;
}

enum shoal_err judge_end(struct judge *c, bool is_cut)
{
    if (!is_cut) {
        return judge_written(c, true);
    }
    /* The last sentence is whole only if the splitter would let another begin behind it. */
    const size_t len = c->written.len;
    const enum shoal_err rc = judge_feed(c, SLICE_LIT(" The"));
    c->written.len = len;
    return rc;
}

enum shoal_err judge_conclude(struct judge *c, bool *passes)
{
    struct answer_run *a = c->run;
    struct trace_step *entry = answer__trace(
        a, ANSWER_STEP_WRITE, "%s read %zu passages; %zu sentences were left out of: %.*s",
        a->writer.name, c->passages_len, c->left_out, (int)c->written.len,
        c->written.len > 0 ? c->written.data : "");
    *passes = false;
    if (a->out->sentences_len == 0) {
        return SHOAL_OK;
    }
    a->out->is_generated = true;
    a->draft.cited_len = c->passages_len;
    a->lacks_some |= a->has_several && c->left_out > 0;
    a->has_left_out = c->left_out > 0;
    return answer__weigh_written(a, entry, passes, c->why);
}
