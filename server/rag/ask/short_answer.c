#include "server/rag/ask/short_answer.h"

#include "limit/budget.h"
#include "server/models/routing/alias_plan.h"
#include "server/models/routing/metered.h"
#include "server/models/routing/model_price.h"
#include "server/rag/answer/verify.h"
#include "server/rag/retrieve/english.h"

#include <assert.h>
#include <math.h>

#define ASKED_BYTES_MAX 160 /* More of question and words makes no short sentence. */
#define TOKENS_MAX 48U
#define TOKENS_USUAL 16.0 /* About so many are read behind the prefix, and so many written. */
#define PROMPT_TOKENS_MAX 256
/* The quote waits so long, or this share of a longer timeout than the default one. */
#define WAIT_S 10.0
#define WAIT_SHARE 30
/* A model of this size is asked only if it is known to be so fast. */
#define LARGE_PARAMETERS UINT64_C(1000000000)
#define LARGE_WAIT_S 2.5
#define QUOTE_LEAD "The documents say:"

static const char *const prefix[][2] = {
    { "system", "Rewrite the question and its answer as one statement. Add nothing." },
    { "user", "When does the museum close on Sundays?\nAnswer: 5 pm" },
    { "assistant", "The museum closes at 5 pm on Sundays." },
    { "user", "who directed the film red river?\nAnswer: Howard Hawks" },
    { "assistant", "Howard Hawks directed the film Red River." },
    { "user", "Where do I get a key?\nAnswer: front office" },
    { "assistant", "You get a key at the front office." },
};
#define PREFIX_LEN (sizeof(prefix) / sizeof(prefix[0]))

struct short_answer {
    struct answer_run *run;
    struct query_context ctx;    /* with the sentence's own deadline */
    struct model_router *models; /* This view reaches no provider. */
    struct slice question, words;
    struct answer_sentence evidence; /* the draft's sentence that has the words */
    struct buf written;
    float entailment;
    struct errbuf why; /* why the quote stands alone */
};

/* --- whether to ask --------------------------------------------------------------------------- */

/* Tells whether the draft is English prose in which the reader is sure of a fact. A score of 0
 * means that the reader has found no words in it. */
static bool find_fact(struct short_answer *s)
{
    const struct answer_run *a = s->run;
    const struct answer_draft *d = &a->draft;
    const enum answer_kind kind = answer_kind_of(a->question, &s->question);
    if (d->step != ANSWER_STEP_READ || d->confidence < calibration.fitted.verified_min ||
        d->evidence.score == 0 || d->evidence.score < calibration.short_answer.score_min ||
        answer_draft_is_verbatim(d) || d->note.len > 0 || d->successor.len > 0 || a->has_several ||
        a->needs_calculation || answer_kind_is_open(kind) || kind == ANSWER_KIND_YES_NO ||
        !english_is(a->question)) {
        return false;
    }
    s->words = d->evidence.words;
    s->evidence = d->sentences[0];
    const struct quote_form form = answer_draft_form(d, &s->evidence);
    return !form.has_row && !form.has_lines && s->question.len + s->words.len <= ASKED_BYTES_MAX;
}

/* Looks in the list, since model_router_find may wait for a worker. An empty name matches any. */
static const struct served_model *find_local(const struct served_model *list, size_t len,
                                             enum model_kind kind, const char *name)
{
    for (const struct served_model *m = list; m < list + len; m++) {
        if (m->kind == kind && m->provider[0] == '\0' && served_model_has_file(m) &&
            (name[0] == '\0' || model_names_match(name, m->name))) {
            return m;
        }
    }
    return NULL;
}

/* Finds the named or default language model at the workers, or an alias's first one there. */
static enum shoal_err choose_model(struct short_answer *s, struct served_model *out)
{
    struct alias_plan plan;
    size_t len = 0;
    const struct served_model *list = answer__list_models(s->run, &len);
    if (list == NULL) {
        return SHOAL_ENOMEM;
    }
    const enum shoal_err rc = alias_plan_peek(s->models, MODEL_GENERATOR, s->run->request->model,
                                              &plan, &s->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct served_model *model = NULL;
    for (size_t i = 0; i < plan.len && model == NULL; i++) {
        model = find_local(list, len, MODEL_GENERATOR, plan.targets[i].model);
    }
    if (model == NULL || find_local(list, len, MODEL_ENTAILMENT, "") == NULL) {
        return err_set(&s->why, SHOAL_EUNAVAILABLE, "no worker has the %s model at hand",
                       model == NULL ? "language" : "entailment");
    }
    for (const struct served_model *m = list; model->asleep && m < list + len; m++) {
        if (m->kind == MODEL_GENERATOR && m->provider[0] == '\0' && !m->asleep) {
            return err_set(&s->why, SHOAL_EBUSY, "loading %s might evict %s", model->name, m->name);
        }
    }
    *out = *model;
    return SHOAL_OK;
}

static enum shoal_err check_model(struct short_answer *s, const struct served_model *m,
                                  double wait_s)
{
    struct model_price price;
    struct model_load load;
    struct catalog_map *map = alias_plan_map(s->models);
    const enum shoal_err rc = model_price_find(map, m->name, "", &price, &s->why);
    catalog_map_unref(map);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (price.input > 0 || price.output > 0 || price.cached_input > 0) {
        return err_set(&s->why, SHOAL_EDENIED, "%s has a price", m->name);
    }
    const bool is_timed = !m->asleep && m->read_tokens_per_s > 0 && m->write_tokens_per_s > 0;
    const double takes_s = is_timed ? (TOKENS_USUAL / m->read_tokens_per_s) +
                                          (TOKENS_USUAL / m->write_tokens_per_s)
                                    : 0;
    if (takes_s >= wait_s ||
        (m->parameters >= LARGE_PARAMETERS && (!is_timed || takes_s > LARGE_WAIT_S))) {
        return err_set(&s->why, SHOAL_ETIMEOUT, "%s would take too long", m->name);
    }
    model_router_load(s->models, MODEL_GENERATOR, slice_from_str(m->name), &load);
    return load.running + load.waiting < load.workers
               ? SHOAL_OK
               : err_set(&s->why, SHOAL_EBUSY, "%s is busy", m->name);
}

/* Half of each budget of tokens is kept for the requests that cannot do without. The request has
 * reserved its generated tokens already. */
static enum shoal_err check_budget(struct short_answer *s)
{
    struct budget *budget = s->ctx.budget;
    struct limit_reservation taken;
    const struct limit_cost cost = { .amount = { [LIMIT_PROMPT_TOKENS] = PROMPT_TOKENS_MAX } };
    if (budget == NULL) {
        return SHOAL_OK;
    }
    const struct limit_decision told = budget->told;
    enum shoal_err rc = budget_take(budget, &cost, &taken, &s->why);
    if (rc == SHOAL_OK) {
        budget_settle(budget, &taken, &(struct limit_cost){ .least = 0 });
    }
    for (size_t i = 0; rc == SHOAL_OK && i < budget->told.statuses_len; i++) {
        const struct limit_rule *rule = budget->told.statuses[i].rule;
        const bool counts = rule->unit == LIMIT_TOKENS || rule->unit == LIMIT_PROMPT_TOKENS ||
                            rule->unit == LIMIT_GENERATED_TOKENS;
        if (counts && !rule->dry_run && budget->told.statuses[i].remaining < rule->burst / 2) {
            rc = err_set(&s->why, SHOAL_ELIMITED, "under half of the limit %s is left", rule->name);
        }
    }
    budget->told = told;
    return rc;
}

/* --- writing and checking --------------------------------------------------------------------- */

static bool on_piece(void *arg, struct slice piece)
{
    return buf_append_slice(&((struct short_answer *)arg)->written, piece) == SHOAL_OK;
}

static bool is_gone(void *arg)
{
    struct answer_run *a = ((struct short_answer *)arg)->run;
    a->stopped = a->stopped || a->listener->is_gone(a->listener->arg);
    return a->stopped;
}

static enum shoal_err generate(struct short_answer *s, const char *model, struct slice asked)
{
    struct generate_stats *stats = &s->run->out->generation;
    struct chat_message messages[PREFIX_LEN + 1];
    for (size_t i = 0; i < PREFIX_LEN; i++) {
        messages[i] = (struct chat_message){ .role = slice_from_str(prefix[i][0]),
                                             .content = slice_from_str(prefix[i][1]) };
    }
    messages[PREFIX_LEN] = (struct chat_message){ .role = SLICE_LIT("user"), .content = asked };
    const uint32_t granted = s->run->request->max_tokens;
    const struct generator_request chat = {
        .messages = messages,
        .messages_len = PREFIX_LEN + 1,
        .messages_constant = PREFIX_LEN,
        .max_tokens = granted > 0 && granted < TOKENS_MAX ? granted : TOKENS_MAX,
    };
    const struct generate_listener listener = { .piece = on_piece, .is_gone = is_gone, .arg = s };
    const enum shoal_err rc = metered_chat(s->models, &s->ctx, slice_from_str(model), &chat,
                                           &listener, stats, &s->why);
    const bool is_whole = strcmp(stats->finish, "stop") == 0;
    memcpy(stats->finish, "stop", sizeof("stop")); /* The answer is whole in any case. */
    return rc != SHOAL_OK || is_whole ? rc
                                      : err_set(&s->why, SHOAL_ETOOBIG, "the sentence was cut off");
}

static enum shoal_err check_sentence(struct short_answer *s, struct slice asked)
{
    const struct slice sentence = buf_slice(&s->written);
    const struct slice quote = s->evidence.quote;
    const struct passage *p = &s->run->draft.passages->list[s->evidence.citation];
    struct arena *arena = s->ctx.arena;
    struct entailment_verdict verdict = { .entailment = 0 };
    bool has_answer = false;
    bool is_bare = false;
    bool adds_nothing = false;
    if (verify_has_words(sentence, s->words, false, arena, &has_answer) != SHOAL_OK ||
        verify_has_words(s->words, sentence, true, arena, &is_bare) != SHOAL_OK ||
        verify_exactly(sentence, &asked, 1, true, arena, &adds_nothing) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    if (!has_answer || is_bare || !adds_nothing) {
        return err_set(&s->why, SHOAL_EINVAL, "the sentence %s",
                       !has_answer ? "lacks the reader's words"
                       : is_bare   ? "lacks the question's words"
                                   : "has a new name or number");
    }
    const enum shoal_err rc = verify_entails(s->models, &s->ctx, p, quote, sentence, &verdict,
                                             &s->why);
    s->entailment = verdict.entailment;
    return rc != SHOAL_OK || s->entailment >= calibration.short_answer.entailed_min
               ? rc
               : err_set(&s->why, SHOAL_EINVAL, "the sentence is not entailed (%.2f)",
                         (double)s->entailment);
}

static enum shoal_err write_checked(struct short_answer *s, double wait_s)
{
    struct served_model model = { .dim = 0 };
    struct slice asked;
    struct buf text;
    bool is_said = false;
    buf_init(&text, ANSWER_BYTES_MAX);
    quote_put_line(s->question, &text);
    text.len -= text.len > 0 && text.data[text.len - 1] == '?';
    (void)buf_append_str(&text, "?\nAnswer: ");
    quote_put_line(s->words, &text);
    if (buf_keep(&text, s->ctx.arena, &asked) != SHOAL_OK ||
        verify_has_words(asked, s->run->draft.text, true, s->ctx.arena, &is_said) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    if (is_said) {
        return err_set(&s->why, SHOAL_EINVAL, "a sentence would only repeat it");
    }
    enum shoal_err rc = choose_model(s, &model);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = check_budget(s);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = check_model(s, &model, wait_s);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = generate(s, model.name, asked);
    return rc == SHOAL_OK ? check_sentence(s, asked) : rc;
}

static enum shoal_err put_before_draft(const struct short_answer *s)
{
    struct answer_draft *d = &s->run->draft;
    const bool has_lead = memmem(d->text.data, d->text.len, QUOTE_LEAD, strlen(QUOTE_LEAD)) != NULL;
    const bool gets_marks = !has_lead && d->sentences_len == 1;
    struct buf text;
    buf_init(&text, ANSWER_BYTES_MAX);
    quote_put_line(buf_slice(&s->written), &text);
    const size_t end = text.len;
    (void)buf_printf(&text, "\n\n%s",
                     has_lead     ? ""
                     : gets_marks ? QUOTE_LEAD " \""
                                  : QUOTE_LEAD "\n\n");
    assert(d->sentences_len < ANSWER_DRAFT_SENTENCES_MAX); /* The step "read" quotes only a few. */
    for (size_t i = d->sentences_len++; i > 0; i--) {
        d->sentences[i] = d->sentences[i - 1];
        d->sentences[i].begin += text.len;
        d->sentences[i].end += text.len;
    }
    d->sentences[0].begin = 0;
    d->sentences[0].end = end;
    (void)buf_append_slice(&text, d->text);
    (void)buf_append_str(&text, gets_marks ? "\"" : "");
    s->run->out->is_generated = true;
    return buf_keep(&text, s->ctx.arena, &d->text);
}

enum shoal_err short_answer_write(struct answer_run *a)
{
    struct short_answer s = { .run = a, .ctx = *a->ctx };
    const uint64_t now_ns = answer__now_ns(a);
    if (a->request->effort == ASK_EFFORT_QUICK || a->stopped || !find_fact(&s)) {
        return SHOAL_OK;
    }
    const struct collection local = { .local_only = true, .zones = a->collection->zones };
    s.models = model_router_for(a->models, a->ctx, &local);
    const double left_s = fmax(0, ((double)s.ctx.deadline_ns - (double)now_ns) / 1e9);
    const double wait_s = fmin(left_s / 2, fmax(WAIT_S, left_s / WAIT_SHARE));
    s.ctx.deadline_ns = now_ns + (uint64_t)(wait_s * 1e9);
    buf_init(&s.written, ANSWER_BYTES_MAX);
    enum shoal_err rc = write_checked(&s, wait_s);
    if (rc == SHOAL_OK) {
        (void)answer__trace(a, ANSWER_STEP_WRITE, "the first sentence is entailed (%.2f)",
                            (double)s.entailment);
        rc = put_before_draft(&s);
    } else {
        (void)answer__trace(a, ANSWER_STEP_WRITE, "the quote stands alone: %s%s%.*s",
                            err_why(&s.why, rc), s.written.len > 0 ? ": " : "", (int)s.written.len,
                            s.written.len > 0 ? s.written.data : "");
        budget_forget_refusal(a->ctx->budget);
        rc = SHOAL_OK;
    }
    buf_release(&s.written);
    return rc;
}
