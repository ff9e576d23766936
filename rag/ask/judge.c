#include "rag/ask/judge.h"

#include "base/json/json.h"
#include "base/scan.h"
#include "base/scope.h"
#include "rag/answer/prompt.h"
#include "rag/ask/claim.h"
#include "text/sentence.h"

#include <strings.h>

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
                                    .memory = &c->memory };
}

static struct slice unjudged(const struct judge *c)
{
    return line_from(buf_slice(&c->written), c->judged);
}

/* A draft must be likelier to stand against a model that has found no answer. The note quotes a
 * refusal in the model's own words, in case it is none. */
static enum shoal_err take_refusal(struct judge *c, struct slice sentence)
{
    struct answer_run *a = c->run;
    c->is_over = true;
    a->draft_min = calibration.fitted.verified_min;
    if (line_begins(sentence, PROMPT_REFUSAL)) {
        return SHOAL_OK;
    }
    struct buf note;
    buf_init(&note, ANSWER_BYTES_MAX);
    (void)buf_printf(&note, "(The language model wrote: \"%.*s\")", (int)sentence.len,
                     sentence.data);
    return buf_keep(&note, a->ctx->arena, &a->check_note);
}

static bool is_strict(const struct judge *c)
{
    return !c->is_trusted && c->run->request->effort == ASK_EFFORT_AUTO && !c->run->is_json;
}

/* Leaves out the rest of the reply, and takes back what is held. */
static void withhold(struct judge *c)
{
    struct answer_run *a = c->run;
    if (a->is_held) {
        a->text.len = a->out->sentences_len = 0;
    }
    c->is_over = a->has_left_out = true;
}

static bool ends_with_refusal(struct slice text)
{
    const size_t len = strlen(PROMPT_REFUSAL) - 1;
    text = line_strip(text, ".\"*");
    return text.len >= len && strncasecmp(text.data + text.len - len, PROMPT_REFUSAL, len) == 0;
}

/* Only an answer to a question is taken for a refusal in the model's own words. */
static enum shoal_err check_sentence(struct judge *c, const struct verify_request *r,
                                     struct verification *v, bool *is_claim, bool *is_refusal)
{
    struct answer_run *a = c->run;
    TRY(marking_check(&c->above, r, v, c->why));
    TRY(claim_decide(a, r, v, is_claim, c->why));
    const bool may_be = prompt_has_refusal(r->sentence) || ((a->text.len == 0 || a->has_several) &&
                                                            (*is_claim || a->message.logit > 0));
    return may_be && !a->is_json && v->support < VERIFY_REFUSAL_MIN
               ? verify_refusal(r, is_refusal, c->why)
               : SHOAL_OK;
}

/* `spaced` is the sentence with the blanks before it. */
static enum shoal_err judge_sentence(struct judge *c, struct slice spaced, struct slice behind,
                                     bool at_end)
{
    struct answer_run *a = c->run;
    const struct verify_request r = request_for(c, line_trim(spaced));
    const bool is_first = a->text.len == 0;
    struct verification v = { .is_unchecked = true };
    bool is_claim = true;
    bool is_refusal = false;
    spaced = a->text.len == 0 ? r.sentence : spaced;
    enum shoal_err rc = marking_advance(&c->above, &r, behind, &is_claim);
    if (rc != SHOAL_OK || !is_claim) {
        return rc == SHOAL_OK ? answer__say_between(a, spaced, c->passages_len) : rc;
    }
    if (!a->stopped && a->out->sentences_len + 1 < ANSWER_SENTENCES_MAX) {
        rc = check_sentence(c, &r, &v, &is_claim, &is_refusal);
    }
    /* Models explain a refusal at length, before or behind it. So a reply that begins without
     * support waits for its end, unless it would be withheld anyway. */
    const bool may_refuse = is_first && !a->has_several && !c->is_trusted &&
                            (is_refusal || (v.finding != FINDING_ENTAILED && !v.is_unchecked &&
                                            (is_claim || a->message.logit > 0)));
    if ((is_refusal && is_first && (behind.len == 0 || (may_refuse && is_strict(c)))) ||
        (may_refuse && (ends_with_refusal(r.sentence) || (at_end && ends_with_refusal(behind))))) {
        return take_refusal(c, at_end ? line_trim(unjudged(c)) : r.sentence);
    }
    a->lacks_some |= is_refusal && a->has_several;
    v = is_refusal ? (struct verification){ .is_unchecked = true } : v;
    c->is_waiting = !at_end &&
                    ((is_claim && v.lacks_number) || (may_refuse && !(is_claim && is_strict(c))));
    if (rc != SHOAL_OK || c->is_waiting) {
        return rc;
    }
    if (!is_claim && !is_refusal) {
        c->has_talk = true;
        return answer__say(a, spaced);
    }
    const bool is_told_gap = is_refusal && a->has_several;
    if ((a->is_held && v.finding == FINDING_CONTRADICTED && !a->is_json) ||
        (is_strict(c) && !marking_supports(&v) && !is_told_gap)) {
        withhold(c);
        return SHOAL_OK;
    }
    if (v.finding == FINDING_ENTAILED || v.is_unchecked) {
        answer__let_go(a);
    }
    return marking_say(a, &r, slice_make(spaced.data, (size_t)(r.sentence.data - spaced.data)), &v);
}

static bool may_be_json(const struct judge *c, struct slice text)
{
    const bool cites = line_begins(text, "[") && line_has_only(line_from(text, 1), "0123456789]");
    return c->judged == 0 && !cites && (line_begins(text, "{") || line_begins(text, "["));
}

/* Takes the sentences that are complete. JSON is judged as a whole. */
static enum shoal_err judge_written(struct judge *c, bool at_end)
{
    struct slice all = line_trim(unjudged(c));
    all = line_begins(all, "{") ? line_strip(all, "[]0123456789,. \n") : all; /* It may be cited. */
    SCOPED(json_free) struct json_doc *doc = NULL;
    if (may_be_json(c, all) && (!at_end || json_parse(all, &doc, NULL) == SHOAL_OK)) {
        c->run->is_json = at_end;
        c->run->out->is_bare |= at_end;
        return at_end ? judge_sentence(c, all, SLICE_LIT(""), true) : SHOAL_OK;
    }
    while (!c->is_over && !c->is_waiting) {
        const struct slice rest = unjudged(c);
        const struct slice sentence = marking_first(rest);
        if (sentence.len == 0) {
            break;
        }
        const struct slice spaced = lines_between(rest, sentence);
        const struct slice behind = line_trim(line_from(rest, spaced.len));
        if (!at_end && !marking_is_complete(sentence, behind)) {
            break;
        }
        TRY(judge_sentence(c, spaced, behind, at_end));
        c->judged += c->is_waiting ? 0 : spaced.len;
    }
    return SHOAL_OK;
}

void judge_init(struct judge *c, struct answer_run *run, struct errbuf *why)
{
    *c = (struct judge){ .run = run, .ctx = *run->ctx, .why = why };
    arena_init(&c->arena, CHECK_ARENA_MAX);
    c->ctx.arena = &c->arena;
    run->lacks_some = run->has_left_out = false;
    run->is_held = answer_draft_answers(&run->draft);
    buf_init(&c->written, ANSWER_BYTES_MAX);
}

void judge_release(struct judge *c)
{
    answer__let_go(c->run);
    buf_release(&c->written);
    arena_release(&c->arena);
}

enum shoal_err judge_feed(struct judge *c, struct slice piece)
{
    if (c->written.len == 0) {
        c->is_trusted = answer__trusts_target(c->run);
        c->run->is_held |= is_strict(c) && !c->run->message.is_free;
    }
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
    struct sentence s;
    for (struct sentence_iter it = sentence_iter(rest); sentence_next(&it, &s);) {
        last = line_from(rest, s.begin);
    }
    const char *line = memrchr(last.data, '\n', last.len);
    const size_t kept = c->judged + (size_t)((line == NULL ? last.data : line) - rest.data);
    c->written.len = kept < len ? kept : len;
    return rc;
}

enum shoal_err judge_end(struct judge *c, bool is_cut)
{
    const size_t len = c->written.len;
    TRY(is_cut ? drop_broken(c) : SHOAL_OK);
    if (c->is_waiting) {
        const struct verify_request request = request_for(c, unjudged(c));
        c->is_waiting = false;
        TRY(marking_look_ahead(&request));
    }
    const enum shoal_err rc = judge_written(c, true);
    c->judged = c->written.len = len;
    (void)buf_append_str(&c->written, len > 0 ? "\n\n" : ""); /* It parts two messages. */
    return rc;
}

/* Where a small model has found no answer with support, an unverified quote is mostly beside the
 * point too, unless the model has written the words that the reader has found in it. */
static enum shoal_err doubt_quote(struct judge *c)
{
    struct answer_run *a = c->run;
    const struct evidence *read = &a->draft.evidence;
    bool agrees = false;
    if (read->words.len > 0) {
        TRY(verify_has_words(buf_slice(&c->written), read->words, &c->arena, &agrees));
    }
    if (!agrees && a->draft.step != ANSWER_STEP_COMPUTE) {
        a->draft_min = calibration.fitted.verified_min;
    }
    return SHOAL_OK;
}

enum shoal_err judge_conclude(struct judge *c, bool *passes)
{
    struct answer_run *a = c->run;
    const struct slice written = line_trim(buf_slice(&c->written));
    if (is_strict(c) && !a->message.is_free && a->text.len > 0 && a->out->sentences_len == 0) {
        withhold(c);
    }
    if (is_strict(c) && a->has_left_out && a->text.len == 0) {
        TRY(doubt_quote(c));
    }
    const bool is_all_layout = a->text.len > 0 && a->out->sentences_len == 0 && !c->has_talk;
    if (is_all_layout) {
        TRY(marking_add(a, 0, a->text.len, &(struct verification){ .is_unchecked = true }));
    }
    struct trace_step *entry = answer__trace(
        a, ANSWER_STEP_WRITE, "%s read %zu passages, and wrote: %.*s", a->writer.name,
        c->passages_len, (int)written.len, written.data);
    *passes = false;
    a->out->is_generated = a->text.len > 0;
    if (a->out->sentences_len == 0) {
        return SHOAL_OK;
    }
    a->draft.cited_len = c->passages_len;
    a->lacks_some |= a->has_several && a->has_left_out;
    TRY(marking_note(a));
    return answer__weigh_written(a, entry, passes, c->why);
}
