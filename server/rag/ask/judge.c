#include "server/rag/ask/judge.h"

#include "base/scan.h"
#include "server/rag/answer/prompt.h"
#include "server/rag/answer/quote.h"
#include "server/rag/ask/marking.h"
#include "text/sentence.h"

#define CHECK_ARENA_MAX (512u << 20) /* A table takes up to 100 times its bytes. */

static struct verify_request request_for(struct judge *c, struct slice sentence)
{
    const struct answer_run *a = c->run;
    return (struct verify_request){ .models = a->models,
                                    .ctx = &c->ctx,
                                    .question = a->question,
                                    .passages = a->draft.passages->list,
                                    .passages_len = c->passages_len,
                                    .sentence = sentence,
                                    .is_trusted = c->writer == WRITER_TRUSTED,
                                    .memory = &c->memory };
}

static struct slice unjudged(const struct judge *c)
{
    return line_from(buf_slice(&c->written), c->judged);
}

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
    const enum shoal_err rc = marking_add(a, begin, begin + text.len, ground);
    return rc == SHOAL_OK ? answer__say(a, spaced) : rc;
}

static bool is_only_marks(struct slice text)
{
    return line_has_only(text, "[]0123456789,. \n") && text.data[0] == '[';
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

/* A draft must be likelier to stand against a model that has found no answer. But "No, the
 * documents do not say so" speaks no more against it than for it, and nor does a refusal of one
 * question among several. The note quotes one in the model's own words, in case it is none. */
static enum shoal_err take_refusal(struct judge *c, struct slice sentence)
{
    struct answer_run *a = c->run;
    const float verified = calibration.fitted.verified_min;
    a->lacks_some = a->has_several;
    c->is_over = a->out->sentences_len == 0 && !a->has_several;
    if (c->is_over && !(c->is_yes_no && answer__opening_of(sentence) != NULL)) {
        a->draft_min = c->writer == WRITER_TRUSTED ? verified
                                                   : (calibration.fitted.answer_min + verified) / 2;
    }
    if (line_begins(sentence, PROMPT_REFUSAL)) {
        return SHOAL_OK;
    }
    struct buf note;
    buf_init(&note, ANSWER_BYTES_MAX);
    (void)buf_printf(&note, "(The language model wrote: \"%.*s\")", (int)sentence.len,
                     sentence.data);
    return buf_keep(&note, a->ctx->arena, &a->check_note);
}

/* Says a sentence of a model that is not trusted, if it holds. */
static enum shoal_err judge_sentence(struct judge *c, struct slice sentence, bool at_end)
{
    const struct answer_run *a = c->run;
    const struct verify_request request = request_for(c, marking_claim_of(sentence));
    struct verification ground;
    bool is_refusal = false;
    enum shoal_err rc = verify_sentence(&request, &ground, c->why);
    if (rc == SHOAL_OK && ground.finding != FINDING_ENTAILED) {
        rc = verify_refusal(&request, &is_refusal, c->why);
    }
    if (is_refusal) {
        return take_refusal(c, sentence);
    }
    c->is_waiting = ground.lacks_number && !at_end;
    if (rc != SHOAL_OK || c->is_waiting) {
        return rc;
    }
    /* It pushes a draft aside that would do only if it is confirmed. */
    const bool is_first = a->out->sentences_len == 0;
    const bool must_be_entailed = ground.is_judged && is_first &&
                                  a->draft.confidence >= calibration.fitted.answer_min;
    if (ground.finding >= (must_be_entailed ? FINDING_ENTAILED : FINDING_PLAUSIBLE)) {
        return say_sentence(c, sentence, &ground);
    }
    c->left_out++;
    c->is_over = is_first;
    const bool decides = is_first && c->is_yes_no && answer__opening_of(sentence) != NULL &&
                         a->draft.step == ANSWER_STEP_ENTAIL && c->writer != WRITER_SMALL &&
                         ground.finding != FINDING_CONTRADICTED;
    return decides ? say_opening(c, answer__opening_of(sentence)) : SHOAL_OK;
}

/* Says a trusted model's text, with the blanks before it, unless a refusal is all of the reply. */
static enum shoal_err pass_on(struct judge *c, struct slice text, bool is_last)
{
    struct answer_run *a = c->run;
    bool is_refusal = false;
    enum shoal_err rc = SHOAL_OK;
    text = a->text.len == 0 ? line_trim(text) : text;
    if (a->text.len == 0 && is_last) {
        const struct verify_request request = request_for(c, text);
        rc = verify_refusal(&request, &is_refusal, c->why);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    return is_refusal ? take_refusal(c, text) : answer__say(a, text);
}

/* Takes the sentences that are whole. One is when another follows, or at the end. A citation
 * belongs to the sentence before it. */
static enum shoal_err judge_written(struct judge *c, bool at_end)
{
    enum shoal_err rc = SHOAL_OK;
    while (rc == SHOAL_OK && !c->is_over && !c->is_waiting) {
        const struct slice rest = unjudged(c);
        struct sentence_iter it = sentence_iter(rest);
        struct slice sentence;
        if (!marking_next_sentence(&it, &sentence)) {
            break;
        }
        const struct slice spaced = lines_between(rest, sentence);
        const struct slice behind = line_trim(line_from(rest, spaced.len));
        if (!at_end && (behind.len == 0 || is_only_marks(behind))) {
            break;
        }
        if (c->writer == WRITER_TRUSTED) {
            rc = pass_on(c, spaced, behind.len == 0);
        } else if (!is_only_marks(sentence)) {
            rc = judge_sentence(c, sentence, at_end);
        }
        c->judged += c->is_waiting ? 0 : spaced.len;
    }
    return rc;
}

void judge_init(struct judge *c, struct answer_run *run, struct errbuf *why)
{
    struct slice asking;
    *c = (struct judge){ .run = run, .ctx = *run->ctx, .why = why };
    arena_init(&c->arena, CHECK_ARENA_MAX);
    c->ctx.arena = &c->arena;
    c->is_yes_no = !run->has_several &&
                   answer_kind_of(run->question, &asking) == ANSWER_KIND_YES_NO;
    run->lacks_some = false;
    buf_init(&c->written, ANSWER_BYTES_MAX);
}

void judge_release(struct judge *c)
{
    buf_release(&c->written);
    arena_release(&c->arena);
}

enum shoal_err judge_feed(struct judge *c, struct slice piece)
{
    c->writer = c->written.len == 0 ? answer__writer_class(c->run) : c->writer;
    const enum shoal_err rc = buf_append_slice(&c->written, piece);
    return rc == SHOAL_OK ? judge_written(c, false) : rc;
}

/* Drops the last sentence, unless the splitter would let another begin behind it. Whole lines of
 * code stay. */
static enum shoal_err drop_broken(struct judge *c)
{
    const size_t len = c->written.len;
    const enum shoal_err rc = buf_append_str(&c->written, " The");
    const struct slice rest = unjudged(c);
    struct slice last = rest;
    for (struct sentence_iter it = sentence_iter(rest); marking_next_sentence(&it, &last);) {
    }
    const char *line = memrchr(last.data, '\n', last.len);
    const size_t kept = c->judged + (size_t)((line == NULL ? last.data : line) - rest.data);
    c->written.len = kept < len ? kept : len;
    return rc;
}

/* Marks what a trusted model has said since the last call. */
static enum shoal_err mark_said(struct judge *c)
{
    const struct verify_request request = request_for(
        c, line_from(buf_slice(&c->run->text), c->marked));
    c->marked = c->run->text.len;
    return request.is_trusted ? marking_judge(c->run, &request, c->why) : SHOAL_OK;
}

enum shoal_err judge_end(struct judge *c, bool is_cut)
{
    const size_t len = c->written.len;
    enum shoal_err rc = is_cut ? drop_broken(c) : SHOAL_OK;
    if (rc == SHOAL_OK && c->is_waiting) {
        const struct verify_request request = request_for(c, unjudged(c));
        c->is_waiting = false;
        rc = marking_look_ahead(&request);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = judge_written(c, true);
    c->judged = c->written.len = len;
    (void)buf_append_str(&c->written, len > 0 ? "\n\n" : ""); /* It parts two messages. */
    return rc == SHOAL_OK ? mark_said(c) : rc;
}

enum shoal_err judge_conclude(struct judge *c, bool *passes)
{
    struct answer_run *a = c->run;
    const struct slice written = line_trim(buf_slice(&c->written));
    enum shoal_err rc = mark_said(c);
    struct trace_step *entry = answer__trace(
        a, ANSWER_STEP_WRITE, "%s read %zu passages; %zu sentences were left out of: %.*s",
        a->writer.name, c->passages_len, c->left_out, (int)written.len, written.data);
    *passes = false;
    a->has_left_out = c->left_out > 0 || c->is_waiting;
    if (rc != SHOAL_OK || a->out->sentences_len == 0) {
        return rc;
    }
    a->out->is_generated = true;
    a->draft.cited_len = c->passages_len;
    a->lacks_some |= a->has_several && c->left_out > 0;
    rc = marking_note(a, c->writer == WRITER_TRUSTED);
    return rc == SHOAL_OK ? answer__weigh_written(a, entry, passes, c->why) : rc;
}
