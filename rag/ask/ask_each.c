/* The questions of a message are answered one after the other, as the turns of a conversation would
 * be, and their drafts are joined. The joined draft is as sure as its weakest part. */
#include "rag/ask/answer_run.h"
#include "rag/question/subquestions.h"

#include <ctype.h>
#include <math.h>

struct joined_draft {
    struct answer_draft draft;
    struct buf text;
    struct buf understood;
    struct buf missing; /* the questions without an answer */
};

static bool has_quote(const struct answer_draft *d, struct slice quote)
{
    for (size_t i = 0; i < d->sentences_len; i++) {
        const struct slice said = d->sentences[i].quote;
        if (quote.len > 0 && memmem(said.data, said.len, quote.data, quote.len) != NULL) {
            return true;
        }
    }
    return false;
}

/* One sentence may answer two questions. A yes or no is new all the same. */
static bool is_said(const struct answer_draft *to, const struct answer_draft *d)
{
    bool is = d->step == ANSWER_STEP_READ;
    for (size_t i = 0; i < d->sentences_len; i++) {
        is = is && has_quote(to, d->sentences[i].quote);
    }
    return is;
}

/* Copies text that stands between sentences, and gives its citations their new numbers. Returns
 * whether it has any. */
static bool put_renumbered(struct slice text, const size_t *cited, size_t cited_len,
                           struct buf *out)
{
    bool has_citation = false;
    for (size_t at = 0; at < text.len; at++) {
        size_t number = 0;
        size_t end = at + 1;
        while (text.data[at] == '[' && end < text.len && isdigit((unsigned char)text.data[end]) &&
               number <= cited_len) {
            number = 10 * number + (size_t)(text.data[end++] - '0');
        }
        if (number > 0 && number <= cited_len && end < text.len && text.data[end] == ']') {
            (void)buf_printf(out, "[%zu]", cited[number - 1] + 1);
            has_citation = true;
            at = end;
        } else {
            (void)buf_append_char(out, text.data[at]);
        }
    }
    return has_citation;
}

static void put_draft(struct joined_draft *j, const struct answer_draft *d)
{
    struct answer_draft *to = &j->draft;
    size_t cited[PASSAGES_MAX];
    for (size_t i = 0; i < d->cited_len; i++) {
        cited[i] = answer_draft_cite(to, &d->passages->list[i], d->passages->list[i].quote);
    }
    (void)buf_append_str(&j->text, j->text.len > 0 ? "\n\n" : "");
    bool has_citation = false;
    size_t at = 0;
    for (size_t i = 0; i < d->sentences_len; i++) {
        const struct answer_sentence *s = &d->sentences[i];
        has_citation |= put_renumbered(slice_make(d->text.data + at, s->begin - at), cited,
                                       d->cited_len, &j->text);
        (void)answer_draft_add(to, &d->passages->list[s->citation], s->quote, j->text.len,
                               j->text.len + s->end - s->begin);
        to->sentences[to->sentences_len - 1].cells = s->cells;
        (void)buf_append(&j->text, d->text.data + s->begin, s->end - s->begin);
        at = s->end;
    }
    has_citation |= put_renumbered(slice_make(d->text.data + at, d->text.len - at), cited,
                                   d->cited_len, &j->text);
    if (!has_citation && d->cited_len > 0) {
        const bool has_lines = memchr(d->text.data, '\n', d->text.len) != NULL;
        (void)buf_printf(&j->text, "%s[%zu]", has_lines ? "\n\n" : " ", cited[0] + 1);
    }
}

static bool has_room(const struct answer_draft *to, const struct answer_draft *d)
{
    return to->sentences_len + d->sentences_len <= ANSWER_DRAFT_SENTENCES_MAX &&
           to->cited_len + d->cited_len + SUBQUESTIONS_MAX <= PASSAGES_MAX;
}

/* Adds the run's draft, which is for this question. *left_out counts one that finds no room. */
static enum shoal_err add_draft(struct joined_draft *j, const struct answer_run *a,
                                struct slice question, size_t *left_out)
{
    const struct answer_draft *d = &a->draft;
    struct answer_draft *to = &j->draft;
    to->passages->truncated |= d->passages->truncated;
    (void)buf_append_str(&j->understood, j->understood.len > 0 ? " " : "");
    (void)buf_append_slice(&j->understood, a->question);
    if (!answer_draft_answers(d)) {
        (void)buf_printf(&j->missing, "%s\"%.*s\"", j->missing.len > 0 ? ", " : "",
                         (int)question.len, question.data);
        if (d->passages->len > 0) { /* A language model may find the answer in it. */
            (void)passages_bring_forward(to->passages, to->cited_len, &d->passages->list[0]);
        }
        return SHOAL_OK;
    }
    if (!has_room(to, d)) {
        ++*left_out;
        return SHOAL_OK;
    }
    if (j->text.len == 0 || d->confidence < to->confidence) {
        to->step = d->step;
        to->confidence = d->confidence;
        to->evidence = d->evidence;
    }
    if (is_said(to, d)) {
        return SHOAL_OK;
    }
    put_draft(j, d);
    to->has_computed |= !answer_draft_is_quoted(d);
    to->is_conflict |= d->is_conflict;
    to->is_unverifiable |= d->is_unverifiable;
    return answer_draft_note(to, d->note, a->ctx->arena);
}

static enum shoal_err draft_each(struct answer_run *a, struct subquestions *all,
                                 struct joined_draft *j, struct errbuf *why)
{
    const struct ask_request *r = a->request;
    struct chat_message *history = arena_array(a->ctx->arena, r->history_len + 2 * all->len,
                                               sizeof(*history));
    size_t len = 0;
    enum shoal_err rc = history == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    for (; rc == SHOAL_OK && len < r->history_len; len++) {
        history[len] = r->history[len];
    }
    for (size_t i = 0; rc == SHOAL_OK && i < all->len; i++) {
        rc = answer__draft(a, all->list[i], history, len, why);
        if (rc == SHOAL_OK && i == 0) {
            rc = answer_draft_init(&j->draft, a->draft.step, a->draft.passages, a->ctx->arena);
        }
        rc = rc == SHOAL_OK ? add_draft(j, a, all->list[i], &all->left_out) : rc;
        history[len++] = (struct chat_message){ .role = SLICE_LIT("user"),
                                                .content = all->list[i] };
        if (answer_draft_answers(&a->draft)) {
            history[len++] = (struct chat_message){ .role = SLICE_LIT("assistant"),
                                                    .content = a->draft.text };
        }
    }
    return rc;
}

/* An answer that lacks a part says so, and is not verified. */
static enum shoal_err note_missing(struct joined_draft *j, size_t left_out, struct arena *arena)
{
    struct slice note;
    struct buf text;
    buf_init(&text, ANSWER_BYTES_MAX);
    if (j->missing.len > 0) {
        (void)buf_printf(&text, "(No answer was found to %.*s)%s", (int)j->missing.len,
                         j->missing.data, left_out > 0 ? " " : "");
    }
    if (left_out > 0) {
        (void)buf_printf(&text, "(%zu more of the questions must be asked separately.)", left_out);
    }
    if (text.len > 0) {
        j->draft.confidence = fminf(j->draft.confidence, calibration_unverified_max());
    }
    const enum shoal_err rc = buf_keep(&text, arena, &note);
    return rc == SHOAL_OK ? answer_draft_note(&j->draft, note, arena) : rc;
}

static enum shoal_err take_joined(struct answer_run *a, struct joined_draft *j, size_t left_out)
{
    struct arena *arena = a->ctx->arena;
    enum shoal_err rc = j->missing.failed;
    rc = rc == SHOAL_OK ? buf_keep(&j->understood, arena, &a->question) : rc;
    rc = rc == SHOAL_OK ? buf_keep(&j->text, arena, &j->draft.text) : rc;
    rc = rc == SHOAL_OK ? note_missing(j, left_out, arena) : rc;
    if (j->draft.text.len == 0) { /* The best try at the last question is reported. */
        j->draft.step = a->draft.step;
        j->draft.confidence = a->draft.confidence;
    }
    a->draft = j->draft;
    a->hits = j->draft.passages;
    return rc;
}

enum shoal_err answer__draft_each(struct answer_run *a, struct errbuf *why)
{
    const struct ask_request *r = a->request;
    struct subquestions all;
    all.len = 1;
    enum shoal_err rc = r->question.len > ASK_QUESTION_MAX
                            ? ask_search_text(r->question, a->ctx->arena, &a->question)
                            : subquestions_of(r->question, a->ctx->arena, &all);
    if (rc != SHOAL_OK || all.len == 1) {
        return rc == SHOAL_OK ? answer__draft(a, a->question, r->history, r->history_len, why) : rc;
    }
    struct joined_draft *j = arena_array(a->ctx->arena, 1, sizeof(*j));
    if (j == NULL) {
        return SHOAL_ENOMEM;
    }
    a->has_several = true;
    buf_init(&j->text, ANSWER_BYTES_MAX);
    buf_init(&j->understood, ANSWER_BYTES_MAX);
    buf_init(&j->missing, ANSWER_BYTES_MAX);
    rc = draft_each(a, &all, j, why);
    rc = rc == SHOAL_OK ? take_joined(a, j, all.left_out) : rc;
    buf_release(&j->text);
    buf_release(&j->understood);
    buf_release(&j->missing);
    return rc;
}
