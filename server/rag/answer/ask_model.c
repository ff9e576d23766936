/* What a language model says, sentence by sentence as far as a passage bears it out. */
#include "server/models/metered.h"
#include "server/rag/answer/answer_run.h"
#include "server/rag/answer/citation.h"
#include "server/rag/answer/focus.h"
#include "server/rag/calibration.h"
#include "text/sentence.h"

#include <string.h>

#define CHECK_ARENA_MAX (16u << 20)
/* A sentence of the passage up to this length is the answer as it stands: a small model would need
 * two seconds to say the same, and be right as often. */
#define PLAIN_BYTES_MAX 240

static enum shoal_err list_sources(const struct answer_run *a, struct arena *arena,
                                   struct citation_source **out)
{
    *out = arena_array(arena, a->prompt.used_len, sizeof(**out));
    if (*out == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < a->prompt.used_len; i++) {
        const struct passage *p = &a->passages->list[a->prompt.used[i]];
        (*out)[i] = (struct citation_source){ .title = p->title,
                                              .text = a->prompt.used[i] == 0 ? a->evidence.body
                                                                             : p->text };
    }
    return SHOAL_OK;
}

/* Is it borne out by a passage, and has it the words that were found? */
static enum shoal_err judge(const struct answer_run *a, struct slice sentence, struct arena *arena,
                            struct answer_sentence *out, bool *holds, struct errbuf *why)
{
    struct citation_source *sources = NULL;
    struct cited_sentence *checked = NULL;
    size_t len = 0;
    *holds = false;
    if (memmem(sentence.data, sentence.len, " > ", 3) != NULL) {
        return SHOAL_OK; /* it repeats the path of headings that its prompt had */
    }
    enum shoal_err rc = list_sources(a, arena, &sources);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct citation_config config = { .answer = sentence,
                                            .question = a->question,
                                            .sources = sources,
                                            .sources_len = a->prompt.used_len };
    rc = citation_check(&config, arena, &checked, &len, why);
    const struct cited_sentence *s = checked;
    if (rc != SHOAL_OK || len != 1 || !s->supported ||
        (a->is_single && s->support < calibration.support.small_model_min)) {
        return rc;
    }
    const struct slice text = sources[s->source].text;
    *out = (struct answer_sentence){
        .citation = s->source,
        .supported = true,
        .support = s->support,
        .quote = slice_make(text.data + s->span_begin, s->span_end - s->span_begin),
    };
    *holds = true;
    if (a->is_single && a->evidence.words.len > 0) {
        rc = citation_has_words(sentence, a->evidence.words, arena, holds);
    }
    return rc;
}

static enum shoal_err judge_sentence(struct answer_run *a, struct slice sentence,
                                     struct errbuf *why)
{
    struct arena arena;
    struct answer_sentence ground;
    bool holds = false;
    arena_init(&arena, CHECK_ARENA_MAX);
    enum shoal_err rc = judge(a, sentence, &arena, &ground, &holds, why);
    arena_release(&arena);
    return rc == SHOAL_OK && holds ? answer__state(a, sentence, " ", &ground) : rc;
}

/* Says the sentences of the draft that hold. One is whole when another follows, or at the end. */
static enum shoal_err judge_draft(struct answer_run *a, bool at_end, struct errbuf *why)
{
    for (;;) {
        const struct slice rest = slice_make(a->draft.data + a->judged, a->draft.len - a->judged);
        struct sentence_iter it = sentence_iter(rest);
        struct sentence s;
        struct sentence next;
        if (!sentence_next(&it, &s) || (!at_end && !sentence_next(&it, &next))) {
            return SHOAL_OK;
        }
        const struct slice sentence = slice_make(rest.data + s.begin, s.end - s.begin);
        const enum shoal_err rc = judge_sentence(a, sentence, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        a->judged += s.end;
    }
}

struct listening {
    struct answer_run *ask;
    enum shoal_err rc;
    struct errbuf *why;
};

static bool on_piece(void *arg, struct slice piece)
{
    struct listening *l = arg;
    l->rc = buf_append_slice(&l->ask->draft, piece);
    if (l->rc == SHOAL_OK) {
        l->rc = judge_draft(l->ask, false, l->why);
    }
    return l->rc == SHOAL_OK && !l->ask->stopped;
}

static bool is_gone(void *arg)
{
    struct answer_run *a = ((struct listening *)arg)->ask;
    const struct ask_listener *listener = a->listener;
    a->stopped = a->stopped || listener->is_gone(listener->arg);
    return a->stopped;
}

/* A provider that does not tell the size of its model has a large one. */
static uint64_t parameters_of(const struct served_model *model)
{
    const bool is_unknown = model->parameters == 0 && model->provider[0] != '\0';
    return is_unknown ? PROMPT_SMALL_PARAMETERS : model->parameters;
}

static enum shoal_err build_prompt(struct answer_run *a, const struct served_model *model,
                                   struct errbuf *why)
{
    const size_t len = a->passages->len;
    struct prompt_passage *list = arena_array(a->ctx->arena, len, sizeof(*list));
    if (list == NULL) {
        return SHOAL_ENOMEM;
    }
    const struct prompt_model reader = { .parameters = parameters_of(model),
                                         .context_tokens = model->context,
                                         .read_tokens_per_s = model->read_tokens_per_s };
    for (size_t i = 0; i < len; i++) {
        struct passage *p = &a->passages->list[i];
        list[i] = (struct prompt_passage){ .title = p->section.len > 0 ? p->section : p->title,
                                           .text = p->text };
        if (!a->is_single && i > 0) {
            const enum shoal_err rc = focus_find(a->question, p->text, a->ctx->arena, &p->quote);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
    }
    if (a->is_single) { /* other sentences lead it astray */
        list[0].text = a->evidence.quote;
    }
    const struct prompt_config config = {
        .question = a->question,
        .passages = list,
        .passages_len = len,
        .found = answer__has_few_words(a) ? a->evidence.words : (struct slice){ NULL, 0 },
        .model = reader,
        .answer_tokens_max = a->request->max_tokens,
    };
    return prompt_build(&config, a->ctx->arena, &a->prompt, why);
}

/* Has the model answer from the passages, and says of it what holds. */
static enum shoal_err say_what_model_says(struct answer_run *a, const struct served_model *model,
                                          struct errbuf *why)
{
    const uint64_t begun_ns = answer__now_ns(a);
    enum shoal_err rc = build_prompt(a, model, why);
    a->out->prompt_ns = answer__now_ns(a) - begun_ns;
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct slice line_end = SLICE_LIT("\n"); /* What follows a single sentence is noise. */
    const struct generator_request chat = { .messages = a->prompt.messages,
                                            .messages_len = a->prompt.messages_len,
                                            .messages_constant = a->prompt.messages_constant,
                                            .max_tokens = a->prompt.max_tokens,
                                            .stops = a->is_single ? &line_end : NULL,
                                            .stops_len = a->is_single,
                                            .temperature = a->request->temperature,
                                            .seed = a->request->seed };
    struct listening l = { .ask = a, .why = why };
    const struct generate_listener listener = { .piece = on_piece, .is_gone = is_gone, .arg = &l };
    rc = metered_chat(a->models, a->ctx, (struct slice){ 0 }, &chat, &listener, &a->out->generation,
                      why);
    a->out->is_generated = a->out->sentences_len > 0;
    if (rc == SHOAL_EUNAVAILABLE && a->out->generation.is_at_provider && !a->out->is_generated) {
        (void)err_set(&a->model_trouble, rc, "%s", err_why(why, rc));
        err_clear(why);
        return l.rc; /* The passages speak for themselves, and a note says why. */
    }
    if (l.rc != SHOAL_OK || rc != SHOAL_OK || a->stopped) {
        return l.rc != SHOAL_OK ? l.rc : rc;
    }
    rc = judge_draft(a, true, why);
    a->out->is_generated = a->out->sentences_len > 0;
    return rc;
}

enum shoal_err answer__try_model(struct answer_run *a, struct errbuf *why)
{
    const struct slice any = { NULL, 0 };
    struct served_model model;
    const enum shoal_err rc = model_router_find(a->models, MODEL_GENERATOR, any, &model, why);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_EUNAVAILABLE ? SHOAL_OK : rc; /* the passages speak for themselves */
    }
    const struct prompt_model reader = { .parameters = parameters_of(&model) };
    a->is_single = prompt_style_for(reader) == PROMPT_SINGLE;
    const bool is_plain = !answer__has_few_words(a) || a->evidence.quote.len <= PLAIN_BYTES_MAX ||
                          a->evidence.words_confidence < calibration.form.rephrase_min;
    return a->is_single && is_plain ? SHOAL_OK : say_what_model_says(a, &model, why);
}
