#include "server/rag/answer/understand.h"

#include "server/models/metered.h"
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
    struct embed_result got;
    const enum shoal_err rc = metered_embed(call->run->models, call->run->ctx, &texts, &got,
                                            call->why);
    for (size_t i = 0; rc == SHOAL_OK && i < len; i++) {
        cosines[i] = 0;
        for (size_t k = 0; k < got.dim; k++) {
            cosines[i] += got.vectors[k] * got.vectors[i * got.dim + k];
        }
    }
    return rc;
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

/* `news` are words of the question. */
static enum shoal_err find_in(const struct passage *p, struct slice question,
                              const struct words *news, struct arena *arena, bool *out)
{
    const struct slice texts[] = { p->place, p->section, p->text };
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; rc == SHOAL_OK && i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct words words;
        rc = words_of(texts[i], arena, &words);
        for (size_t k = 0; rc == SHOAL_OK && k < news->len && !*out; k++) {
            const struct word *w = &news->list[k];
            *out = has_root(texts[i], &words, question.data + w->begin, w);
        }
    }
    return rc;
}

enum shoal_err understand_has_news(struct slice question, struct slice before,
                                   const struct passages *found, struct arena *arena, bool *out)
{
    struct words news;
    struct words old;
    enum shoal_err rc = words_of(question, arena, &news);
    rc = rc == SHOAL_OK ? words_of(before, arena, &old) : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    size_t len = 0;
    for (size_t i = 0; i < news.len; i++) {
        if (news.list[i].content && !words_has(&old, news.list[i].stem)) {
            news.list[len++] = news.list[i];
        }
    }
    news.len = len;
    *out = len == 0;
    for (size_t i = 0; rc == SHOAL_OK && i < found->len && !*out; i++) {
        rc = find_in(&found->list[i], question, &news, arena, out);
    }
    return rc;
}
