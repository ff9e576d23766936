#include "rag/ask/ask.h"
#include "base/err_cause.h"
#include "models/embedder_names.h"
#include "rag/tables/unit_column.h"

#include "base/scan.h"
#include "base/scope.h"
#include "base/utf8.h"
#include "models/default_writer.h"
#include "rag/answer/annotation.h"
#include "rag/ask/claim.h"
#include "rag/ask/marking.h"
#include "rag/ask/sources.h"
#include "rag/calibration.h"
#include "rag/citation/versions.h"
#include "rag/ingest/documents.h"
#include "rag/parts.h"
#include "rag/retrieve/excerpt.h"
#include "rag/retrieve/spans.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#define SEARCHED_END_BYTES 400

enum shoal_err ask_search_text(struct slice message, struct arena *arena, struct slice *out)
{
    *out = message;
    if (message.len <= ASK_QUESTION_MAX) {
        return SHOAL_OK;
    }
    struct buf text = buf_make(ASK_QUESTION_MAX);
    const size_t last = utf8_cut(message, message.len - SEARCHED_END_BYTES);
    (void)buf_append(&text, message.data, utf8_cut(message, SEARCHED_END_BYTES));
    (void)buf_append_char(&text, '\n');
    (void)buf_append_slice(&text, line_from(message, last));
    return buf_keep(&text, arena, out);
}

/* --- the answer ----------------------------------------------------------------------------- */

/* Brackets within a quoted sentence are the document's own. The pieces are handed out as one. */
static enum shoal_err say_quotes(struct answer_run *a)
{
    const struct answer_draft *d = &a->draft;
    size_t at = 0;
    a->is_held = true;
    for (const struct answer_sentence *s = d->sentences; s < d->sentences + d->sentences_len; s++) {
        TRY(answer__say_between(a, slice_make(d->text.data + at, s->begin - at), d->cited_len));
        struct answer_sentence *said = &a->out->sentences[a->out->sentences_len++];
        *said = *s;
        said->supported = true;
        said->support = d->confidence;
        said->cited = UINT64_C(1) << s->citation;
        said->begin = a->text.len;
        TRY(answer__say(a, slice_make(d->text.data + s->begin, s->end - s->begin)));
        said->end = a->text.len;
        at = s->end;
    }
    TRY(answer__say_between(a, line_from(d->text, at), d->cited_len));
    answer__let_go(a);
    return SHOAL_OK;
}

static enum shoal_err say_draft(struct answer_run *a)
{
    const struct answer_draft *d = &a->draft;
    struct answer *out = a->out;
    const char *uncalculated = a->request->is_for_users ? ASK_UNCALCULATED_TEXT "."
                                                        : ASK_UNCALCULATED_TEXT
                                   ", or use `shoal sql`.";
    out->confidence = d->confidence;
    out->step = d->step;
    if (d->text.len == 0 || d->confidence < a->draft_min) {
        out->abstained = true;
        if (a->has_left_out) {
            return answer__say(a, SLICE_LIT("The language model's reply was withheld, since the "
                                            "check could not confirm it in the documents."));
        }
        /* A model that nobody has asked for leaves the passages to speak. A note says why. */
        const bool is_demanded = a->request->effort == ASK_EFFORT_THOROUGH ||
                                 a->writer.provider[0] != '\0';
        if (is_demanded && out->is_writing &&
            (a->model_trouble.code != SHOAL_OK || a->text_trouble.code != SHOAL_OK)) {
            return answer__say(
                a, SLICE_LIT("There is no answer, since the language model has failed."));
        }
        if (passages_are_by_words(&out->passages) && !a->needs_calculation) {
            return answer__say(a, SLICE_LIT(ASK_BY_WORDS_TEXT));
        }
        out->is_unsure = !a->needs_calculation && out->sources_len > 0;
        return answer__say(a, slice_from_str(a->needs_calculation ? uncalculated
                                             : out->is_unsure     ? ASK_UNSURE_TEXT
                                                                  : ASK_ABSTAIN_TEXT));
    }
    return say_quotes(a);
}

static enum shoal_err say_answer(struct answer_run *a, struct errbuf *why)
{
    if (!a->out->is_writing || a->model_trouble.code != SHOAL_OK) {
        return say_draft(a);
    }
    const enum shoal_err rc = answer__write_in_turn(a, why);
    a->out->step = ANSWER_STEP_WRITE;
    if (rc != SHOAL_OK || a->stopped) {
        return rc;
    }
    return a->out->is_generated ? SHOAL_OK : say_draft(a);
}

/* A sentence that a passage bears out is supported only if it also answers the question. */
static void give_verdict(struct answer_run *a)
{
    struct answer *out = a->out;
    const bool answers = out->confidence >= calibration.fitted.verified_min &&
                         !a->draft.is_conflict;
    for (size_t i = 0; i < out->sentences_len; i++) {
        out->sentences[i].supported = out->sentences[i].supported && answers;
        out->supported += out->sentences[i].supported;
    }
    out->unsupported = out->sentences_len - out->supported;
    out->verdict = out->abstained                     ? VERDICT_NO_ANSWER
                   : a->draft.is_conflict             ? VERDICT_CONFLICTING
                   : answers && out->unsupported == 0 ? VERDICT_VERIFIED
                                                      : VERDICT_UNVERIFIED;
    out->is_unsure |= out->verdict == VERDICT_UNVERIFIED && !out->is_generated &&
                      answer_draft_is_quoted(&a->draft);
    (void)answer__trace(a, ANSWER_STEP_VERIFY,
                        "the confidence is %.2f; an answer needs %.2f, and a verified one %.2f",
                        (double)out->confidence, (double)calibration.fitted.answer_min,
                        (double)calibration.fitted.verified_min);
}

/* --- notes ---------------------------------------------------------------------------------- */

static enum shoal_err note(struct answer_run *a, const char *text)
{
    char *copy = arena_strndup(a->ctx->arena, text, strlen(text));
    if (copy == NULL) {
        return SHOAL_ENOMEM;
    }
    assert(a->out->notes_len < ANSWER_NOTES_MAX);
    a->out->notes[a->out->notes_len++] = slice_make(copy, strlen(text));
    if (a->out->is_bare) {
        return SHOAL_OK;
    }
    TRY(answer__say(a, SLICE_LIT("\n\n")));
    return answer__say(a, a->out->notes[a->out->notes_len - 1]);
}

/* A cause may name a provider's address or an option, so end users get `plain`, which may be NULL.
 * The answer keeps the first such cause for the application. */
static enum shoal_err note_cause(struct answer_run *a, const char *plain, const char *cause)
{
    if (!a->request->is_for_users) {
        return note(a, cause);
    }
    if (a->out->cause == NULL) {
        a->out->cause = arena_strndup(a->ctx->arena, cause + 1, strlen(cause) - 2);
        TRY_ALLOC(a->out->cause);
    }
    return plain == NULL ? SHOAL_OK : note(a, plain);
}

static enum shoal_err note_error(struct answer_run *a, const char *what, const struct errbuf *error)
{
    char plain[128];
    char cause[ERRBUF_TEXT_MAX + 64];
    (void)snprintf(plain, sizeof(plain), "(%s: %s.)", what, err_word(error->code));
    (void)snprintf(cause, sizeof(cause), "(%s: %s.)", what, error->text);
    return error->code == SHOAL_OK ? SHOAL_OK : note_cause(a, plain, cause);
}

/* What rests on an unconfirmed table is not verified. This comes last, so that no worse draft wins
 * by it. A number that a language model has calculated may rest on any cited row. */
static enum shoal_err doubt_unconfirmed(struct answer_run *a)
{
    struct answer *out = a->out;
    bool is_doubted = out->is_generated && a->sources != NULL && a->sources->has_unconfirmed;
    for (size_t i = 0; i < out->sentences_len; i++) {
        const struct answer_sentence *s = &out->sentences[i];
        is_doubted |= s->cells.is_unconfirmed;
        for (size_t k = 0; k < a->draft.cited_len && s->cells.len == 0; k++) {
            const struct passage *p = &a->draft.passages->list[k];
            struct part_range r = parts_in(&p->parts, k == s->citation ? s->quote : SLICE_LIT(""));
            if (s->calculation.len > 0 ? !p->is_uncited : k == s->citation && r.first == r.end) {
                r = (struct part_range){ 0, p->parts.len };
            }
            for (; r.first < r.end; r.first++) {
                is_doubted |= p->parts.list[r.first].is_unconfirmed;
            }
        }
    }
    out->confidence = is_doubted ? fminf(out->confidence, calibration_unverified_max())
                                 : out->confidence;
    return is_doubted && out->step != ANSWER_STEP_COMPUTE /* That step says so itself. */
               ? note(a, "(Not verified: " TABLE_UNCONFIRMED_TEXT ".)")
               : SHOAL_OK;
}

/* The sum that a language model writes or queries is checked as numbers, without their units. */
static enum shoal_err doubt_units(struct answer_run *a)
{
    struct answer *out = a->out;
    bool is_doubted = a->sources != NULL && a->sources->has_mixed_units;
    bool adds = false;
    for (size_t i = 0; i < out->sentences_len; i++) {
        const struct slice formula = out->sentences[i].calculation;
        adds |= formula.len > 0 && memchr(formula.data, '+', formula.len) != NULL;
    }
    for (size_t k = 0; adds && k < a->draft.cited_len; k++) {
        const struct passage *p = &a->draft.passages->list[k];
        struct document d;
        if (!p->is_uncited) {
            TRY(passage_blocks(p, a->ctx->arena, &d));
            is_doubted |= unit_column_is_in(&d, a->ctx->clock, a->ctx->arena);
        }
    }
    if (!is_doubted || !out->is_generated) {
        return SHOAL_OK;
    }
    out->confidence = fminf(out->confidence, calibration_unverified_max());
    return note(a, "(Not verified: " UNIT_COLUMN_DOUBT ".)");
}

/* A shard that is missing may have further rows, or a passage that contradicts the answer. */
static void doubt_partial(struct answer_run *a)
{
    struct answer *out = a->out;
    out->passages.coverage = coverage_of(a->collection, a->ctx->partial);
    if (coverage_is_partial(&out->passages.coverage)) {
        out->confidence = fminf(out->confidence, calibration_unverified_max());
    }
}

/* Returns whether an answer like this one may use the model. */
static bool would_help(const struct answer *out, const struct served_model *m)
{
    if (strcmp(m->name, MULTILINGUAL_CHECKER) == 0) {
        return !out->passages.is_english && out->generation.generated_tokens > 0;
    }
    if (m->kind == MODEL_EMBEDDER) { /* These mend the spelling, and find the claims. */
        return strcmp(m->name, SMALL_EMBEDDER) == 0 || strcmp(m->name, DOCUMENT_EMBEDDER) == 0;
    }
    return (m->kind == MODEL_READER || m->kind == MODEL_ENTAILMENT) && out->passages.is_english;
}

/* A partial answer names a model that it has gone without. */
static enum shoal_err note_missing_model(struct answer_run *a)
{
    size_t len = 0;
    const struct served_model *list = answer__list_models(a, &len);
    TRY_ALLOC(list);
    for (const struct served_model *m = list; m < list + len; m++) {
        if (!served_model_has_file(m) && !m->is_on_demand && would_help(a->out, m)) {
            char text[sizeof(m->name) + 96];
            (void)snprintf(text, sizeof(text),
                           "(This answer was made without the model %s, whose download has "
                           "failed.)",
                           m->name);
            return note_cause(a, NULL, text);
        }
    }
    return SHOAL_OK;
}

/* Tells what is missing of a language model's text. */
static enum shoal_err note_written(struct answer_run *a)
{
    const char *missing = a->lacks_some ? "(This may not answer all of the questions.)"
                                        : "(Some of the language model's text was left out, since "
                                          "the documents do not bear it out.)";
    const enum shoal_err rc = a->lacks_some || a->has_left_out ? note(a, missing) : SHOAL_OK;
    return rc == SHOAL_OK && strcmp(a->out->generation.finish, "length") == 0
               ? note(a, "(The language model was stopped at its limit of tokens.)")
               : rc;
}

/* The text has a mark behind each of these sentences, so it does not repeat this note. */
static enum shoal_err note_doubts(struct answer_run *a)
{
    struct answer *out = a->out;
    assert(out->notes_len < ANSWER_NOTES_MAX);
    const enum shoal_err rc = marking_name_doubts(a, &out->notes[out->notes_len]);
    out->notes_len += rc == SHOAL_OK && out->notes[out->notes_len].len > 0;
    return rc;
}

/* Tells what has kept a language model from its work. One cause is enough. */
static enum shoal_err note_trouble(struct answer_run *a)
{
    return note_error(a,
                      a->out->is_generated ? "The language model's text is incomplete"
                                           : "No language model has written this",
                      a->model_trouble.code != SHOAL_OK ? &a->model_trouble : &a->text_trouble);
}

/* Tells what a language model has not been given. */
static enum shoal_err note_unread(struct answer_run *a)
{
    const struct answer *out = a->out;
    char hits[128];
    (void)snprintf(hits, sizeof(hits),
                   "(The language model's context or budget had no room for %zu of the passages.)",
                   a->unread);
    const bool is_quoted = out->step != ANSWER_STEP_WRITE && !out->abstained;
    const bool is_unsure = out->confidence < calibration.fitted.verified_min;
    const char *const texts[] = {
        a->unread > 0 ? hits : NULL,
        a->lacks_turns ? "(The language model has read only a part of the conversation.)" : NULL,
        a->request->question.len > ASK_QUESTION_MAX && !out->is_generated
            ? "(Only the beginning and the end of the message were read.)"
            : NULL,
        a->request->has_own_instructions && is_quoted ? ASK_UNINSTRUCTED_TEXT : NULL,
    };
    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
        TRY(texts[i] == NULL ? SHOAL_OK : note(a, texts[i]));
    }
    return is_unsure ? note_error(a, "The language model could not look further", &a->tool_trouble)
                     : SHOAL_OK;
}

static enum shoal_err note_backlog(struct answer_run *a)
{
    char status[BACKLOG_NOTE_MAX];
    char text[BACKLOG_NOTE_MAX + 2];
    if (!backlog_note(&a->out->passages.backlog, status)) {
        return SHOAL_OK;
    }
    (void)snprintf(text, sizeof(text), "(%s)", status);
    return a->out->passages.backlog.problem.len == 0
               ? note(a, text)
               : note_cause(a, "(Some passages may have been missed.)", text);
}

static enum shoal_err add_notes(struct answer_run *a)
{
    uint64_t done = 0;
    uint64_t total = 0;
    char text[ERRBUF_TEXT_MAX + 64];
    const bool has_note = a->draft.note.len > 0 && !a->out->abstained && !a->out->is_generated;
    TRY(has_note ? note(a, a->draft.note.data) : SHOAL_OK);
    TRY(a->out->is_generated ? note_written(a) : SHOAL_OK);
    if (a->check_note.len > 0) {
        TRY(note(a, a->check_note.data));
    }
    if (a->has_left_out && !a->out->is_generated && !a->out->abstained) {
        TRY(note(a, "(This is quoted. The language model's reply was withheld, since the check "
                    "could not confirm it.)"));
    }
    /* The note on the backlog then has the cause, and the other models fail for the same one. */
    const bool lacks_embedder = passages_are_by_words(&a->out->passages);
    if (a->out->passages.rerank_problem.len > 0 && !lacks_embedder) {
        (void)snprintf(text, sizeof(text), "(%s)", a->out->passages.rerank_problem.data);
        TRY(note_cause(a, "(The passages were not reranked.)", text));
    }
    if (a->out->passages.truncated) {
        TRY(note(a, "(The question is too long for the embedder, which has read its beginning.)"));
    }
    if (a->ctx->partial != NULL && !lacks_embedder) {
        TRY(note_missing_model(a));
    }
    TRY(note_trouble(a));
    TRY(note_unread(a));
    TRY(note_backlog(a));
    if (documents_progress(a->ingests, a->collection, answer__now_ns(a), &done, &total) &&
        done < total) { /* The counts are of one round, so only their difference is of interest. */
        snprintf(text, sizeof(text),
                 "(Documents are still being stored: %" PRIu64 " more file%s not searched yet.)",
                 total - done, total - done == 1 ? " is" : "s are");
        TRY(note(a, text));
    }
    return SHOAL_OK;
}

/* --- the whole ------------------------------------------------------------------------------ */

/* A citation names the place of its quote, and of those of the sentences that cite it. */
static enum shoal_err locate_citation(const struct answer_run *a, size_t citation)
{
    struct answer *out = a->out;
    struct slice quotes[1 + ANSWER_SENTENCES_MAX] = { out->citations[citation].quote };
    size_t len = 1;
    for (size_t i = 0; i < out->sentences_len; i++) {
        if (out->sentences[i].citation == citation) {
            quotes[len++] = out->sentences[i].quote;
        }
    }
    struct passage *p = &out->citations[citation];
    return a->sources != NULL
               ? piece_locate(&a->sources->context.origins[citation], p, quotes, len, a->ctx->arena)
               : spans_narrow(p, quotes, len, a->ctx->arena);
}

static enum shoal_err list_citations(struct answer_run *a)
{
    struct answer *out = a->out;
    const size_t len = out->abstained ? 0 : a->draft.cited_len;
    out->citations = arena_array(a->ctx->arena, len + 1, sizeof(*out->citations));
    if (out->citations == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        out->citations[i] = a->draft.passages->list[i];
        out->citations[i].number = i + 1;
        if (locate_citation(a, i) != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
    }
    out->citations_len = len;
    provenance_add_passages(&out->provenance, out->citations, len, a->ctx->arena);
    return SHOAL_OK;
}

static enum shoal_err add_excerpts(struct answer_run *a)
{
    return a->request->highlights
               ? excerpt_choose_all(a->question, &a->out->passages, a->ctx->arena)
               : SHOAL_OK;
}

static enum shoal_err finish(struct answer_run *a)
{
    struct answer *out = a->out;
    const struct generate_stats *g = &out->generation;
    TRY(list_citations(a));
    TRY(add_excerpts(a)); /* A model has read other passages. */
    TRY(buf_keep(&a->text, a->ctx->arena, &out->text));
    TRY(annotations_make(out, a->ctx->arena));
    for (size_t i = 0; i < out->sentences_len; i++) {
        struct answer_sentence *s = &out->sentences[i];
        s->text = slice_make(out->text.data + s->begin, s->end - s->begin);
    }
    give_verdict(a);
    out->evidence = a->draft.evidence;
    out->understood = slice_equal(a->question, a->request->question) ? out->understood
                                                                     : a->question;
    const char *reason = g->finish[0] == '\0' ? "stop" : g->finish; /* if no model was asked */
    out->finish = out->abstained ? "abstained" : reason;
    const uint64_t writing_ns = g->total_ns - g->first_token_ns;
    if (g->generated_tokens > 1 && writing_ns > 0) {
        out->tokens_per_second = (double)(g->generated_tokens - 1) * 1e9 / (double)writing_ns;
    }
    out->cost += a->ctx->used == NULL ? 0 : a->ctx->used->money;
    out->total_ns = answer__now_ns(a) - a->start_ns;
    answer__emit(a, (struct answer_event){ .kind = ANSWER_CITATIONS });
    answer__emit(a, (struct answer_event){ .kind = ANSWER_DONE });
    return SHOAL_OK;
}

/* Returns what the draft quotes of a hit, if anything. */
static struct slice quote_of(const struct answer_draft *d, const struct passage *hit)
{
    for (size_t i = 0; i < d->cited_len; i++) {
        if (point_id_compare(&d->passages->list[i].id, &hit->id) == 0) {
            return d->passages->list[i].quote;
        }
    }
    return SLICE_LIT("");
}

/* The sources keep the order of the search, so that no draft can hide a hit. */
static enum shoal_err choose_sources(struct answer_run *a)
{
    struct answer *out = a->out;
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0;
         rc == SHOAL_OK && i < a->hits->len && i < ANSWER_SOURCES_MAX && i < a->request->limit;
         i++) {
        struct passage *p = &out->sources[out->sources_len++];
        *p = a->hits->list[i];
        p->number = i + 1;
        rc = excerpt_quote_blocks(a->question, quote_of(&a->draft, p), p, a->ctx->arena);
        p->excerpt = a->request->highlights ? p->excerpt : NULL;
    }
    provenance_add_passages(&out->provenance, out->sources, out->sources_len, a->ctx->arena);
    return rc;
}

/* Gives versions to the first passages of the draft, and to the sources, before a language model
 * takes its time. */
static enum shoal_err add_versions(struct answer_run *a, size_t len, struct errbuf *why)
{
    struct answer *out = a->out;
    struct passage *list = a->draft.passages->list;
    TRY(citations_add_versions(a->collection, a->ctx, list, len, why));
    for (struct passage *s = out->sources; s < out->sources + out->sources_len; s++) {
        for (const struct passage *p = list; p < list + len && s->version == 0; p++) {
            s->version = p->digest.text == s->digest.text && passages_share_document(p, s)
                             ? p->version
                             : 0;
        }
    }
    return citations_add_versions(a->collection, a->ctx, out->sources, out->sources_len, why);
}

/* The whole answer shows the passages as this event does. All that are cited are among them. */
static enum shoal_err show_passages(struct answer_run *a, struct errbuf *why)
{
    struct passages *shown = &a->out->passages;
    const size_t most = a->draft.cited_len > a->request->limit ? a->draft.cited_len
                                                               : a->request->limit;
    const size_t len = a->draft.passages->len < most ? a->draft.passages->len : most;
    TRY(choose_sources(a));
    TRY(add_versions(a, len, why));
    *shown = *a->draft.passages;
    shown->coverage = coverage_of(a->collection, a->ctx->partial);
    shown->len = len;
    for (size_t i = 0; i < shown->len; i++) {
        shown->list[i].number = i + 1;
    }
    TRY(add_excerpts(a));
    /* Not every step searches, and those that do may have embedded some passages. */
    const enum shoal_err rc = backlog_status(a->gateway, a->collection, a->ctx, &shown->backlog);
    shown->backlog.problem = a->draft.passages->backlog.problem.len > 0
                                 ? a->draft.passages->backlog.problem
                                 : shown->backlog.problem;
    answer__emit(a, (struct answer_event){ .kind = ANSWER_PASSAGES });
    return rc;
}

/* A request cannot be repeated once its events have begun, so it then waits for any further model,
 * such as that of another language. */
static void wait_for_downloads(struct answer_run *a)
{
    if (a->ctx->download_deadline_ns == 0) {
        a->begun_ctx = *a->ctx;
        a->begun_ctx.download_deadline_ns = UINT64_MAX;
        a->ctx = &a->begun_ctx;
        a->models = model_router_for(gateway_model_router(a->gateway), a->ctx, a->collection);
    }
}

static enum shoal_err answer_question(struct answer_run *a, bool *begun, struct errbuf *why)
{
    a->has_writer = answer__choose_writer(a);
    TRY(answer__draft_each(a, why));
    TRY(answer__decide_on_writing(a, why));
    if (a->out->is_writing) {
        TRY(claim_read_message(a, why));
    }
    *begun = true;
    wait_for_downloads(a);
    TRY(show_passages(a, why));
    TRY(say_answer(a, why));
    TRY(doubt_unconfirmed(a));
    TRY(doubt_units(a));
    TRY(add_notes(a));
    TRY(note_doubts(a));
    doubt_partial(a);
    return finish(a);
}

enum shoal_err ask_run(struct gateway *g, struct document_progress *ingests,
                       const struct collection *c, const struct query_context *ctx,
                       const struct ask_request *request, const struct ask_listener *listener,
                       struct answer *out, struct errbuf *why)
{
    struct answer_run *a = arena_array(ctx->arena, 1, sizeof(*a));
    bool begun = false;
    memset(out, 0, sizeof(*out));
    if (a == NULL) {
        return SHOAL_ENOMEM;
    }
    *a = (struct answer_run){ .gateway = g,
                              .models = model_router_for(gateway_model_router(g), ctx, c),
                              .collection = c,
                              .ingests = ingests,
                              .ctx = ctx,
                              .request = request,
                              .listener = listener,
                              .out = out,
                              .question = request->question,
                              .draft_min = calibration.fitted.answer_min };
    out->is_bare = request->text == ASK_TEXT_BARE;
    a->start_ns = a->step_ns = answer__now_ns(a);
    buf_init(&a->text, ANSWER_BYTES_MAX);
    const enum shoal_err rc = answer_question(a, &begun, why);
    if (rc != SHOAL_OK && begun) {
        struct errbuf told = { 0 };
        (void)err_repeat(&told, rc, why);
        answer__emit(a, (struct answer_event){ .kind = ANSWER_ERROR,
                                               .code = err_word(rc),
                                               .message = told.text,
                                               .detail = told.detail });
    }
    buf_release(&a->text);
    return rc;
}
