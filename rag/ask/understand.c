#include "rag/ask/understand.h"

#include "models/routing/metered.h"
#include "text/words.h"

#include <strings.h>

/* Words that begin with so many like bytes are one, for only English ones have their stems. */
#define ROOT_BYTES 5

struct embedding_call {
    const struct answer_run *run;
    struct errbuf *why;
};

static enum shoal_err measure_likeness(void *arg, const struct slice *list, size_t len,
                                       float *cosines)
{
    const struct embedding_call *call = arg;
    const struct metered_texts texts = {
        .collection = call->run->collection, .use = TEXT_QUERY, .list = list, .len = len
    };
    const float baseline = fingerprint_baseline(texts.collection->fingerprint);
    struct embed_result got;
    if (collection_lacks_model(texts.collection)) { /* The form of the phrases then decides. */
        memset(cosines, 0, len * sizeof(*cosines));
        return SHOAL_OK;
    }
    TRY(metered_embed(call->run->models, call->run->ctx, &texts, &got, call->why));
    for (size_t i = 0; i < len; i++) {
        cosines[i] = 0;
        for (size_t k = 0; k < got.dim; k++) {
            cosines[i] += got.vectors[k] * got.vectors[i * got.dim + k];
        }
        cosines[i] = fingerprint_rescale(cosines[i], baseline);
    }
    return SHOAL_OK;
}

enum shoal_err understand_follow_up(const struct answer_run *a, const struct chat_message *history,
                                    size_t len, struct follow_up *out, struct errbuf *why)
{
    struct embedding_call call = { a, why };
    const struct likeness likeness = { measure_likeness, &call };
    return conversation_resolve(history, len, a->question, &likeness, a->ctx->arena, out);
}

static bool has_root(struct slice text, const struct words *words, const char *word,
                     const struct word *wanted)
{
    bool has = words_has(words, wanted->stem);
    for (const struct word *w = words->list; !has && w < words->list + words->len; w++) {
        has = w->end - w->begin >= ROOT_BYTES && wanted->end - wanted->begin >= ROOT_BYTES &&
              strncasecmp(text.data + w->begin, word, ROOT_BYTES) == 0;
    }
    return has;
}

/* Finds the words of the question that tell something, and that the question before it lacks. */
static enum shoal_err find_news(struct slice question, struct slice before, struct arena *arena,
                                struct words *out)
{
    struct words old;
    size_t len = 0;
    enum shoal_err rc = words_of(before, arena, &old);
    rc = rc == SHOAL_OK ? words_of(question, arena, out) : rc;
    for (size_t i = 0; rc == SHOAL_OK && i < out->len; i++) {
        if (out->list[i].content && !words_has(&old, out->list[i].stem)) {
            out->list[len++] = out->list[i];
        }
    }
    out->len = len;
    return rc;
}

/* Sets *has if the text has one of `news`, which are words of the question. */
static enum shoal_err find_in(struct slice text, struct slice question, const struct words *news,
                              struct arena *arena, bool *has)
{
    struct words words;
    const enum shoal_err rc = words_of(text, arena, &words);
    for (size_t i = 0; rc == SHOAL_OK && i < news->len && !*has; i++) {
        *has = has_root(text, &words, question.data + news->list[i].begin, &news->list[i]);
    }
    return rc;
}

enum shoal_err understand_has_news(struct slice question, struct slice before,
                                   const struct passages *found, struct arena *arena, bool *out)
{
    struct words news;
    enum shoal_err rc = find_news(question, before, arena, &news);
    *out = news.len == 0;
    for (size_t i = 0; rc == SHOAL_OK && i < found->len && !*out; i++) {
        const struct passage *p = &found->list[i];
        const struct slice texts[] = { p->place, p->section, p->text };
        for (size_t k = 0; rc == SHOAL_OK && k < sizeof(texts) / sizeof(texts[0]); k++) {
            rc = find_in(texts[k], question, &news, arena, out);
        }
    }
    return rc;
}
