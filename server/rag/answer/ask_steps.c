/* The steps that make drafts of an answer before a language model writes. ask.h lists them. */
#include "limit/budget.h"
#include "server/models/alias_plan.h"
#include "server/rag/answer/answer_cut.h"
#include "server/rag/answer/answer_points.h"
#include "server/rag/answer/answer_procedure.h"
#include "server/rag/answer/answer_run.h"
#include "server/rag/answer/combine.h"
#include "server/rag/answer/edition.h"
#include "server/rag/answer/hop.h"
#include "server/rag/answer/read.h"
#include "server/rag/answer/rival.h"
#include "server/rag/answer/translate.h"
#include "server/rag/answer/understand.h"
#include "server/rag/answer/yes_no.h"
#include "server/rag/compute/files.h"
#include "server/rag/ingest/documents_named.h"
#include "server/rag/retrieve/english.h"
#include "server/rag/retrieve/ranking.h"
#include "server/rag/retrieve/spelling.h"

#include <math.h>

/* So many passages are looked at, though the request may want to see fewer. */
#define PASSAGES_WORKED_WITH 8

#define TEXT(s) (int)(s).len, (s).len > 0 ? (s).data : ""

struct steps {
    struct answer_run *run;
    const struct chat_message *history; /* the turns before the question */
    size_t history_len;
    struct follow_up whole;
    struct slice topic;       /* the turn before the question, with its answer */
    struct slice translation; /* of the question, while that is searched for; or empty */
    bool has_guessed; /* The question has its subject in brackets, so nothing is verified. */
    const struct filter *filter;
    struct passages *found;
    struct answer_draft *offer; /* room for the draft of the step under way */
};

static bool is_verified(const struct answer_run *a)
{
    return a->draft.text.len > 0 && a->draft.confidence >= calibration.fitted.verified_min;
}

static void take_if_better(const struct steps *s)
{
    struct answer_draft *best = &s->run->draft;
    if (s->offer->text.len > 0 &&
        (best->text.len == 0 || s->offer->confidence > best->confidence)) {
        *best = *s->offer;
    }
}

/* --- understand and retrieve ------------------------------------------------------------------ */

static enum shoal_err understand(struct steps *s, struct errbuf *why)
{
    struct answer_run *a = s->run;
    struct slice asking;
    enum shoal_err rc = understand_follow_up(a, s->history, s->history_len, &s->whole, why);
    if (rc == SHOAL_OK && s->whole.topic.len > 0) {
        rc = answer_join(s->whole.topic, " ", s->whole.answer, a->ctx->arena, &s->topic);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    a->question = s->whole.question;
    (void)answer__trace(a, ANSWER_STEP_UNDERSTAND, "\"%.*s\" wants %s", TEXT(a->question),
                        answer_kind_word(answer_kind_of(a->question, &asking)));
    return SHOAL_OK;
}

static enum shoal_err search(struct steps *s, struct passages_query *q, struct errbuf *why)
{
    const struct answer_run *a = s->run;
    q->text = a->question;
    const enum shoal_err rc = s->topic.len == 0 ? SHOAL_OK
                                                : answer_join(s->topic, " ", a->question,
                                                              a->ctx->arena, &q->words);
    return rc == SHOAL_OK ? passages_find(a->gateway, a->collection, a->ctx, q, s->found, why) : rc;
}

static enum shoal_err retrieve(struct steps *s, struct errbuf *why)
{
    struct answer_run *a = s->run;
    const uint32_t limit = a->request->limit;
    struct passages_query q = {
        .translation = s->translation,
        .topic = s->topic,
        .limit = limit == 0 || limit > PASSAGES_WORKED_WITH ? limit : PASSAGES_WORKED_WITH,
        .filter = s->filter,
        .rerank = PASSAGES_RERANK,
        .names_subject = answer_kind_wants_section(a->question),
    };
    struct slice mended = a->question;
    enum shoal_err rc = search(s, &q, why);
    rc = rc == SHOAL_OK && s->translation.len == 0
             ? spelling_mend(a->gateway, a->collection, a->ctx, &q, question_matter(q.text),
                             s->found, &mended, why)
             : rc;
    if (rc == SHOAL_OK && !slice_equal(mended, a->question)) {
        a->question = mended;
        (void)answer__trace(a, ANSWER_STEP_UNDERSTAND, "spelled as \"%.*s\"", TEXT(mended));
        rc = search(s, &q, why);
    }
    if (rc == SHOAL_OK) {
        const struct slice first = s->found->len > 0 ? s->found->list[0].document
                                                     : SLICE_LIT("none");
        (void)answer__trace(a, ANSWER_STEP_RETRIEVE, "%zu passages, %s; the first is of %.*s",
                            s->found->len, s->found->is_scored ? "reranked" : "not reranked",
                            TEXT(first));
    }
    return rc;
}

/* --- files and tables ------------------------------------------------------------------------- */

static struct compute_request compute_request_of(const struct steps *s)
{
    const struct answer_run *a = s->run;
    return (struct compute_request){
        .gateway = a->gateway,
        .models = a->models,
        .collection = a->collection,
        .ctx = a->ctx,
        .filter = s->filter,
        .question = a->question,
        .may_generate = a->has_writer,
        .generated_tokens = &a->out->step_tokens,
    };
}

/* Returns the index of the passage that a line cites at its end, or SIZE_MAX. *end is where its
 * text ends. */
static size_t cited_by(struct slice line, size_t *end)
{
    const char *open = memrchr(line.data, '[', line.len);
    size_t number = 0;
    if (open == NULL || open == line.data || line.data[line.len - 1] != ']') {
        return SIZE_MAX;
    }
    for (const char *digit = open + 1; *digit >= '0' && *digit <= '9' && number < PASSAGES_MAX;
         digit++) {
        number = 10 * number + (size_t)(*digit - '0');
    }
    *end = (size_t)(open - line.data) - 1;
    return number - 1;
}

/* Each line of a computed answer that cites a passage is a sentence. */
static void list_sentences(struct answer_draft *d, struct slice quote)
{
    for (size_t at = 0; at < d->text.len && d->sentences_len < ANSWER_DRAFT_SENTENCES_MAX;) {
        const char *newline = memchr(d->text.data + at, '\n', d->text.len - at);
        const size_t next = newline == NULL ? d->text.len : (size_t)(newline - d->text.data);
        at += next - at > 2 && memcmp(d->text.data + at, "- ", 2) == 0 ? 2 : 0;
        size_t len = 0;
        const size_t cited = cited_by(slice_make(d->text.data + at, next - at), &len);
        if (cited < d->cited_len) {
            const struct slice text = d->passages->list[cited].text;
            const char *row = memmem(text.data, text.len, d->text.data + at, len);
            d->sentences[d->sentences_len++] = (struct answer_sentence){
                .begin = at,
                .end = at + len,
                .citation = cited,
                .quote = row != NULL ? slice_make(row, len) : quote,
            };
        }
        at = next + 1;
    }
}

typedef enum shoal_err compute_fn(const struct compute_request *r, struct passages *found,
                                  struct computation *out, struct errbuf *why);

static enum shoal_err compute(const struct steps *s, enum answer_step step, compute_fn *run,
                              struct errbuf *why)
{
    const struct compute_request request = compute_request_of(s);
    struct answer_draft *d = s->offer;
    struct computation result = { .cited_len = 0 };
    enum shoal_err rc = answer_draft_init(d, step, s->found, request.ctx->arena);
    rc = rc == SHOAL_OK ? run(&request, d->passages, &result, why) : rc;
    if (rc == SHOAL_OK && result.dropped.len > 0) {
        (void)answer__trace(s->run, step, "%.*s", TEXT(result.dropped));
    }
    if (rc != SHOAL_OK || result.text.len == 0) {
        return rc;
    }
    d->text = result.text;
    d->confidence = result.confidence;
    d->cited_len = result.cited_len;
    d->evidence.words = result.quote;
    list_sentences(d, result.quote);
    (void)answer__trace(s->run, step, "%.*s, with confidence %.2f", TEXT(result.query),
                        (double)result.confidence);
    take_if_better(s);
    return SHOAL_OK;
}

/* "The latest minutes" are one document, and only that is searched. */
static enum shoal_err choose_file(struct steps *s, struct errbuf *why)
{
    const struct compute_request request = compute_request_of(s);
    struct file_choice choice = { .filter = NULL };
    const enum shoal_err rc = files_choose(&request, &choice, why);
    if (rc == SHOAL_OK && choice.document.len > 0) {
        s->filter = choice.filter;
        s->run->question = choice.question;
        (void)answer__trace(s->run, ANSWER_STEP_FILES, "%.*s is meant", TEXT(choice.document));
    }
    if (rc == SHOAL_OK && choice.answer.len > 0) {
        struct answer_draft *d = &s->run->draft;
        d->step = ANSWER_STEP_FILES;
        d->text = d->evidence.words = choice.answer;
        d->confidence = choice.confidence;
    }
    return rc;
}

/* A newer edition is read too, even if the older one has more of the question's words. */
static enum shoal_err bring_successor(const struct steps *s, struct errbuf *why)
{
    struct answer_run *a = s->run;
    struct arena *arena = a->ctx->arena;
    const struct passage *successor = NULL;
    struct passages_query q = { .text = a->question, .limit = 1, .rerank = PASSAGES_RERANK };
    enum shoal_err rc = s->found->len == 0
                            ? SHOAL_OK
                            : edition_find_successor(a->question, s->found, s->found->list, arena,
                                                     &successor);
    if (rc != SHOAL_OK || successor == NULL || successor == &s->found->list[1]) {
        return rc;
    }
    const struct slice document = successor->document;
    /* The sentence that it has in place of the older one's is much like that. */
    q.words = q.topic = s->found->list[0].snippets[0].text;
    struct passages *own = arena_array(arena, 1, sizeof(*own));
    rc = own == NULL ? SHOAL_ENOMEM : documents_only(document, s->filter, arena, &q.filter);
    rc = rc == SHOAL_OK ? passages_find(a->gateway, a->collection, a->ctx, &q, own, why) : rc;
    if (rc == SHOAL_OK && own->len > 0) {
        (void)passages_bring_forward(s->found, 1, own->list);
        (void)answer__trace(a, ANSWER_STEP_RETRIEVE, "the edition %.*s is read too",
                            TEXT(document));
    }
    return rc;
}

/* "The old policy" is one document too, and it is searched anew. */
static enum shoal_err choose_edition(struct steps *s, struct errbuf *why)
{
    struct answer_run *a = s->run;
    struct earlier_edition meant;
    enum shoal_err rc = edition_find_earlier(a->question, s->found, a->ctx->arena, &meant);
    if (rc != SHOAL_OK || meant.document.len == 0) {
        return rc == SHOAL_OK ? bring_successor(s, why) : rc;
    }
    a->question = meant.question;
    (void)answer__trace(a, ANSWER_STEP_FILES, "%.*s is meant", TEXT(meant.document));
    rc = documents_only(meant.document, s->filter, a->ctx->arena, &s->filter);
    return rc == SHOAL_OK ? retrieve(s, why) : rc;
}

/* --- summaries, comparisons and lists --------------------------------------------------------- */

static struct answer_search search_of(const struct steps *s)
{
    const struct answer_run *a = s->run;
    return (struct answer_search){ .gateway = a->gateway,
                                   .models = a->models,
                                   .collection = a->collection,
                                   .ctx = a->ctx,
                                   .text = a->question,
                                   .filter = s->filter };
}

/* *is_meant tells whether the question surely wants points, and has got them. */
static enum shoal_err find_points(const struct steps *s, bool *is_meant, struct errbuf *why)
{
    struct answer_run *a = s->run;
    struct answer_draft *d = s->offer;
    struct answer_points points;
    struct buf text;
    struct answer_search search = search_of(s);
    enum shoal_err rc = answer_draft_init(d, ANSWER_STEP_POINTS, s->found, a->ctx->arena);
    rc = rc == SHOAL_OK ? answer_points_find(&search, d->passages, &points, why) : rc;
    if (rc != SHOAL_OK || points.len + points.weighed_len == 0) {
        return rc;
    }
    struct trace_step *entry = answer__trace(a, ANSWER_STEP_POINTS,
                                             "%zu points, with confidence %.2f", points.len,
                                             (double)points.confidence);
    if (entry != NULL) {
        entry->candidates = points.weighed;
        entry->candidates_len = points.weighed_len;
    }
    if (points.len == 0) {
        return SHOAL_OK;
    }
    buf_init(&text, ANSWER_BYTES_MAX);
    rc = answer_points_put(&points, &text, d->sentences, &d->sentences_len);
    const enum shoal_err kept = buf_keep(&text, a->ctx->arena, &d->text);
    if (rc != SHOAL_OK || kept != SHOAL_OK) {
        return rc != SHOAL_OK ? rc : kept;
    }
    d->cited_len = points.cited_len;
    d->note = points.note;
    d->confidence = points.confidence;
    *is_meant = (!search.question.in_doubt || search.question.kind == QUESTION_SUMMARY ||
                 search.question.kind == QUESTION_CHANGES) &&
                d->confidence >= calibration.fitted.answer_min;
    take_if_better(s);
    return SHOAL_OK;
}

/* --- reading ---------------------------------------------------------------------------------- */

/* The last entry that this leaves in a trace has the candidates as they compete. */
static enum shoal_err propose(const struct steps *s, struct candidates *all, struct errbuf *why)
{
    const bool is_yes_no = all->kind == ANSWER_KIND_YES_NO;
    struct slice detail = { NULL, 0 };
    enum shoal_err rc = read_passages(all, why);
    struct trace_step *entry = answer__trace(s->run, ANSWER_STEP_READ, "%zu sentences", all->len);
    if (rc == SHOAL_OK) {
        rc = is_yes_no ? yes_no_decide(all, &detail, why) : hop_follow(all, &detail, why);
    }
    if (detail.len > 0) {
        entry = answer__trace(s->run, is_yes_no ? ANSWER_STEP_ENTAIL : ANSWER_STEP_HOP, "%.*s",
                              TEXT(detail));
    }
    if (rc == SHOAL_OK) {
        combine_likeliest(all);
    }
    return rc == SHOAL_OK && entry != NULL ? candidates_trace(all, entry) : rc;
}

static enum shoal_err read_found(const struct steps *s, struct errbuf *why)
{
    const struct answer_run *a = s->run;
    struct candidates *all = arena_array(a->ctx->arena, 1, sizeof(*all));
    if (all == NULL) {
        return SHOAL_ENOMEM;
    }
    all->gateway = a->gateway;
    all->models = a->models;
    all->collection = a->collection;
    all->ctx = a->ctx;
    all->filter = s->filter;
    all->question = a->question;
    all->kind = answer_kind_of(a->question, &all->asking);
    all->found = s->found;
    all->follows_up = s->topic.len > 0;
    enum shoal_err rc = words_of(a->question, a->ctx->arena, &all->asked);
    rc = rc == SHOAL_OK ? propose(s, all, why) : rc;
    if (rc != SHOAL_OK || all->len == 0) {
        return rc;
    }
    rc = rival_draft(all, s->offer);
    if (rc == SHOAL_OK) {
        take_if_better(s);
    }
    return rc;
}

/* --- second tries ----------------------------------------------------------------------------- */

static enum shoal_err find_and_read_again(struct steps *s, struct errbuf *why)
{
    /* A draft may have the passages of the first try. */
    s->found = arena_array(s->run->ctx->arena, 1, sizeof(*s->found));
    const enum shoal_err rc = s->found == NULL ? SHOAL_ENOMEM : retrieve(s, why);
    return rc == SHOAL_OK && s->found->is_scored ? read_found(s, why) : rc;
}

static bool quote_alike(const struct answer_draft *a, const struct answer_draft *b)
{
    for (size_t i = 0; i < a->sentences_len && b->sentences_len > 0; i++) {
        const struct slice x = a->sentences[i].quote;
        const struct slice y = b->sentences[0].quote;
        if (memmem(x.data, x.len, y.data, y.len) != NULL ||
            memmem(y.data, y.len, x.data, x.len) != NULL) {
            return true;
        }
    }
    return false;
}

/* A follow-up may have too little confidence only because it has left its subject out. With the
 * subject, anything about that looks like an answer. So the second try counts only if it is sure,
 * or finds the sentence of the first. */
static enum shoal_err read_with_subject(struct steps *s, struct errbuf *why)
{
    struct answer_run *a = s->run;
    const struct slice question = a->question;
    const struct answer_draft first = a->draft;
    a->question = s->whole.with_subject;
    (void)answer__trace(a, ANSWER_STEP_UNDERSTAND, "tried as \"%.*s\"", TEXT(a->question));
    const enum shoal_err rc = find_and_read_again(s, why);
    s->has_guessed = is_verified(a) ||
                     (answer_draft_answers(&a->draft) && quote_alike(&a->draft, &first));
    if (!s->has_guessed) {
        a->question = question;
        a->draft = first;
    }
    return rc;
}

/* An answer from a passage in the question's own language is not worth the time of a second try. */
static bool wants_translation(const struct steps *s)
{
    const struct answer_run *a = s->run;
    struct served_model model;
    if (a->request->effort == ASK_EFFORT_QUICK || is_verified(a) || !s->found->is_scored ||
        a->question.len > TRANSLATE_BYTES_MAX || english_is(a->question)) {
        return false;
    }
    return (!answer_draft_answers(&a->draft) || english_is(a->draft.passages->list[0].text)) &&
           alias_plan_find(a->models, SLICE_LIT(""), &model, NULL) == SHOAL_OK;
}

/* The drafts so far stand if the model fails, or if the limits do not allow it. */
static enum shoal_err read_translated(struct steps *s, struct errbuf *why)
{
    struct answer_run *a = s->run;
    enum shoal_err rc = translate_to_english(a->models, a->ctx, a->question, &s->translation,
                                             &a->out->step_tokens, why);
    if (rc != SHOAL_OK && rc != SHOAL_ENOMEM && rc != SHOAL_ECANCELED) {
        (void)err_set(&a->translation_trouble, rc, "%s", err_why(why, rc));
        budget_forget_refusal(a->ctx->budget);
        err_clear(why);
        return SHOAL_OK;
    }
    if (rc != SHOAL_OK || s->translation.len == 0) {
        return rc;
    }
    (void)answer__trace(a, ANSWER_STEP_UNDERSTAND, "translated as \"%.*s\"", TEXT(s->translation));
    return find_and_read_again(s, why);
}

/* --- all of them ------------------------------------------------------------------------------ */

/* After "How is it installed on Debian?", "And on Gentoo?" would get the answer for Debian again.
 */
static enum shoal_err check_news(const struct steps *s)
{
    struct answer_run *a = s->run;
    bool has = false;
    const enum shoal_err rc = understand_has_news(a->question, s->whole.topic, s->found,
                                                  a->ctx->arena, &has);
    if (rc == SHOAL_OK && !has && a->draft.step != ANSWER_STEP_COMPUTE) {
        a->draft.confidence = 0;
        (void)answer__trace(a, ANSWER_STEP_UNDERSTAND, "no passage has the new words");
    }
    return rc;
}

/* Makes the drafts for a->question. *is_settled tells whether a step before "read" has ended it. */
static enum shoal_err try_reading(struct steps *s, bool is_ellipsis, bool *is_settled,
                                  struct errbuf *why)
{
    const struct answer_run *a = s->run;
    bool has_points = false;
    *is_settled = true;
    s->has_guessed = slice_equal(a->question, s->whole.loose);
    enum shoal_err rc = compute(s, ANSWER_STEP_FILES, files_answer, why);
    rc = rc == SHOAL_OK && a->draft.text.len == 0 ? choose_file(s, why) : rc;
    if (rc != SHOAL_OK || a->draft.text.len > 0) {
        return rc;
    }
    rc = retrieve(s, why);
    rc = rc == SHOAL_OK ? choose_edition(s, why) : rc;
    rc = rc == SHOAL_OK ? compute(s, ANSWER_STEP_COMPUTE, compute_answer, why) : rc;
    if (rc != SHOAL_OK || is_verified(a)) {
        return rc;
    }
    rc = find_points(s, &has_points, why);
    if (rc != SHOAL_OK || has_points || is_verified(a)) {
        return rc;
    }
    *is_settled = false;
    rc = read_found(s, why);
    return rc == SHOAL_OK && is_ellipsis ? check_news(s) : rc;
}

/* The reading of an ellipsis that is answered with more confidence stays. */
static enum shoal_err try_other_reading(struct steps *s, bool *is_settled, struct errbuf *why)
{
    struct answer_run *a = s->run;
    const struct steps first = *s;
    const struct slice question = a->question;
    const struct answer_draft draft = a->draft;
    s->filter = a->request->filter;
    s->found = arena_array(a->ctx->arena, 1, sizeof(*s->found));
    a->question = s->whole.other_reading;
    a->draft = (struct answer_draft){ .step = ANSWER_STEP_RETRIEVE, .passages = s->found };
    (void)answer__trace(a, ANSWER_STEP_UNDERSTAND, "tried as \"%.*s\"", TEXT(a->question));
    const enum shoal_err rc = s->found == NULL ? SHOAL_ENOMEM
                                               : try_reading(s, true, is_settled, why);
    if (!answer_draft_answers(&a->draft) || a->draft.confidence <= draft.confidence) {
        *s = first;
        *is_settled = false;
        a->question = question;
        a->draft = draft;
    }
    return rc;
}

/* The last answer draws its own passage to the front, so the follow-up is asked without it. */
static enum shoal_err read_without_topic(struct steps *s, bool *is_repeat, struct errbuf *why)
{
    struct answer_run *a = s->run;
    const struct answer_draft first = a->draft;
    s->topic.len = a->draft.text.len = 0;
    (void)answer__trace(a, ANSWER_STEP_UNDERSTAND, "tried as a question of its own");
    enum shoal_err rc = find_and_read_again(s, why);
    rc = rc == SHOAL_OK ? understand_is_repeat(&s->whole, &a->draft, a->ctx->arena, is_repeat) : rc;
    if (*is_repeat || !answer_draft_answers(&a->draft)) {
        *is_repeat = true;
        a->draft = first;
    }
    return rc;
}

/* The sentence that has answered the last question looks like an answer to most follow-ups.
 * Without their words it is right for fewer than half of them. */
static enum shoal_err check_repeat(struct steps *s, struct errbuf *why)
{
    struct answer_run *a = s->run;
    bool is_repeat = false;
    enum shoal_err rc = understand_is_repeat(&s->whole, &a->draft, a->ctx->arena, &is_repeat);
    if (rc == SHOAL_OK && is_repeat && !s->whole.is_prompting) {
        rc = read_without_topic(s, &is_repeat, why);
    }
    if (rc != SHOAL_OK || !is_repeat) {
        return rc;
    }
    a->draft.confidence = calibration.fitted.answer_min;
    (void)answer__trace(a, ANSWER_STEP_UNDERSTAND, "the draft repeats the last answer");
    return answer_draft_note(
        &a->draft, SLICE_LIT("(This was said before; nothing better was found.)"), a->ctx->arena);
}

static enum shoal_err run_steps(struct steps *s, struct errbuf *why)
{
    const struct answer_run *a = s->run;
    bool is_settled = false;
    enum shoal_err rc = understand(s, why);
    rc = rc == SHOAL_OK ? try_reading(s, s->whole.is_ellipsis, &is_settled, why) : rc;
    if (rc == SHOAL_OK && !is_settled && !is_verified(a) && s->whole.other_reading.len > 0) {
        rc = try_other_reading(s, &is_settled, why);
    }
    if (rc == SHOAL_OK && !is_settled && !answer_draft_answers(&a->draft) &&
        s->whole.with_subject.len > 0 && s->found->is_scored && a->draft.sentences_len > 0) {
        rc = read_with_subject(s, why);
    }
    rc = rc == SHOAL_OK && !is_settled && wants_translation(s) ? read_translated(s, why) : rc;
    rc = rc == SHOAL_OK ? check_repeat(s, why) : rc;
    if (s->has_guessed) {
        s->run->draft.confidence = fminf(a->draft.confidence, calibration_unverified_max());
    }
    return rc;
}

enum shoal_err answer__draft(struct answer_run *a, struct slice question,
                             const struct chat_message *history, size_t history_len,
                             struct errbuf *why)
{
    struct steps s = { .run = a,
                       .history = history,
                       .history_len = history_len,
                       .filter = a->request->filter,
                       .found = arena_array(a->ctx->arena, 1, sizeof(*s.found)),
                       .offer = arena_array(a->ctx->arena, 1, sizeof(*s.offer)) };
    if (s.found == NULL || s.offer == NULL) {
        return SHOAL_ENOMEM;
    }
    a->question = question;
    a->draft = (struct answer_draft){ .step = ANSWER_STEP_RETRIEVE, .passages = s.found };
    enum shoal_err rc = run_steps(&s, why);
    const struct answer_search search = search_of(&s);
    rc = rc == SHOAL_OK ? answer_procedure(&search, &a->draft, why) : rc;
    return rc == SHOAL_OK ? answer_cut_note(&search, &a->draft, why) : rc;
}
