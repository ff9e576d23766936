/* The embedder's calls that take texts. They are tokenized here, and a long one becomes several
 * parts. Each part has the model's marks and the text's prefix, so it looks like a text that the
 * model was trained on. */
#include "base/array.h"
#include "base/mem.h"
#include "base/order.h"
#include "base/scope.h"
#include "slm/embedder_tokens.h"
#include "slm/token_parts.h"

#include <string.h>

/* So many parts of a call wait at a time, which bounds its memory and its share of the queue. */
#define WAVE_PARTS 256

/* The parts of all texts of a call, one after the other. */
struct part_list {
    llama_token *tokens;
    size_t tokens_len, tokens_cap;
    uint32_t *ends;   /* where in `tokens` each part ends */
    uint32_t *owners; /* the text of each part */
    size_t len, cap, owners_len, owners_cap;
};

static void part_list_release(struct part_list *list)
{
    mem_free(list->tokens);
    mem_free(list->ends);
    mem_free(list->owners);
}

SCOPE_VALUE(struct part_list, part_list_release);

/* A text's tokens. Each part repeats the first `head` and the last `tail` of them. */
struct tokenized_text {
    const llama_token *tokens;
    size_t len, head, tail;
    uint32_t index;
};

static enum shoal_err add_tokens(struct part_list *list, const llama_token *tokens, size_t len)
{
    return len == 0 ? SHOAL_OK
                    : ARRAY_SPLICE(nullptr, list->tokens, list->tokens_len, &list->tokens_cap,
                                   list->tokens_len, tokens, len);
}

static enum shoal_err add_part(struct part_list *list, const struct tokenized_text *t,
                               struct token_range body)
{
    TRY(add_tokens(list, t->tokens, t->head));
    TRY(add_tokens(list, t->tokens + t->head + body.begin, body.len));
    TRY(add_tokens(list, t->tokens + t->len - t->tail, t->tail));
    TRY(ARRAY_PUSH(nullptr, list->owners, list->owners_len, &list->owners_cap, t->index));
    return ARRAY_PUSH(nullptr, list->ends, list->len, &list->cap, (uint32_t)list->tokens_len);
}

/* Sets the head and the tail to the tokens that the text shares with its prefix, taken as a text of
 * its own. A prefix that would take over half of each part is read only once. */
static enum shoal_err find_frame(const struct model *m, struct slice prefix,
                                 struct tokenized_text *t)
{
    SCOPED(mem_free) llama_token *frame = nullptr;
    size_t len = 0;
    TRY(model__tokenize(m, prefix, true, false, &frame, &len));
    if (prefix.len > 0 && len > m->info.context_tokens / 2) {
        return find_frame(m, SLICE_LIT(""), t);
    }
    t->tail = len > 0 && frame[len - 1] == t->tokens[t->len - 1] ? 1 : 0;
    while (t->head + t->tail < len && frame[t->head] == t->tokens[t->head]) {
        t->head++;
    }
    return t->head + t->tail < m->info.context_tokens ? SHOAL_OK : SHOAL_EIO;
}

static enum shoal_err add_text(const struct model *m, const struct embedder_texts *texts, size_t i,
                               struct part_list *list, struct model_input *input)
{
    SCOPED(mem_free) llama_token *tokens = nullptr;
    const struct slice text = texts->list[i];
    const size_t context = m->info.context_tokens;
    const size_t before = list->tokens_len;
    const llama_token bos = llama_vocab_bos(m->vocab) < 0 ? 0 : llama_vocab_bos(m->vocab);
    struct tokenized_text t = { .index = (uint32_t)i };
    TRY(model__tokenize(m, text, true, false, &tokens, &t.len));
    t.tokens = t.len > 0 ? tokens : &bos; /* An empty text has no token without marks. */
    t.len = t.len > 0 ? t.len : 1;
    if (t.len > context) {
        TRY(find_frame(m, slice_make(text.data, min_u64(texts->prefix_len, text.len)), &t));
    }
    const size_t room = context - t.head - t.tail;
    const size_t body = t.len - t.head - t.tail;
    const struct token_parts parts = token_parts_make(texts->truncates ? min_u64(body, room) : body,
                                                      room, 0);
    for (size_t k = 0; k < parts.len; k++) {
        TRY(add_part(list, &t, token_parts_at(parts, k)));
    }
    *input = (struct model_input){ .tokens = (uint32_t)(list->tokens_len - before),
                                   .truncated = parts.tokens < body };
    return SHOAL_OK;
}

static enum shoal_err check_bytes(const struct slice *texts, size_t i, struct errbuf *why)
{
    return texts[i].len <= EMBEDDER_TEXT_BYTES_MAX
               ? SHOAL_OK
               : err_set(why, SHOAL_ETOOBIG, "text %zu has %zu bytes, at most %d: cut it", i,
                         texts[i].len, EMBEDDER_TEXT_BYTES_MAX);
}

enum shoal_err embedder_count(const struct embedder *e, const struct slice *texts, size_t len,
                              uint32_t *tokens, struct errbuf *why)
{
    for (size_t i = 0; i < len; i++) {
        SCOPED(mem_free) llama_token *list = nullptr;
        size_t found = 0;
        TRY(check_bytes(texts, i, why));
        TRY(model__tokenize(embedder__model(e), texts[i], true, false, &list, &found));
        tokens[i] = (uint32_t)found;
    }
    return SHOAL_OK;
}

/* Adds the vectors of the parts to those of their texts, which begin as zeros. */
static enum shoal_err sum_parts(struct embedder *e, const struct embedder_texts *texts,
                                const struct part_list *list, float *vectors, struct errbuf *why)
{
    const size_t dim = embedder_info(e)->dim;
    SCOPED(mem_free) float *rows = mem_array(WAVE_PARTS * dim, sizeof(*rows));
    TRY_ALLOC(rows);
    for (size_t at = 0; at < list->len; at += WAVE_PARTS) {
        uint32_t ends[WAVE_PARTS];
        const uint32_t begin = at == 0 ? 0 : list->ends[at - 1];
        const struct embedder_tokens wave = { list->tokens + begin, ends,
                                              min_u64(WAVE_PARTS, list->len - at),
                                              texts->is_background };
        for (size_t i = 0; i < wave.len; i++) {
            ends[i] = list->ends[at + i] - begin;
        }
        const enum shoal_err rc = embedder__embed_tokens(e, &wave, texts->deadline_ns, rows, why);
        if (rc != SHOAL_OK) {
            return err_prefix(why, rc, "%zu texts are read in %zu parts", texts->len, list->len);
        }
        for (size_t i = 0; i < wave.len * dim; i++) {
            vectors[(list->owners[at + (i / dim)] * dim) + (i % dim)] += rows[i];
        }
    }
    return SHOAL_OK;
}

static enum shoal_err average_parts(struct embedder *e, const struct embedder_texts *texts,
                                    const struct part_list *list, float *vectors,
                                    struct errbuf *why)
{
    const size_t dim = embedder_info(e)->dim;
    memset(vectors, 0, texts->len * dim * sizeof(*vectors));
    TRY(sum_parts(e, texts, list, vectors, why));
    for (size_t i = 1; i < list->len; i++) {
        const uint32_t text = list->owners[i];
        const bool ends_long_text = list->owners[i - 1] == text &&
                                    (i + 1 == list->len || list->owners[i + 1] != text);
        if (ends_long_text &&
            !embedder_normalize(vectors + (text * dim), vectors + (text * dim), dim)) {
            return err_set(why, SHOAL_EIO, "the model failed on a text");
        }
    }
    return SHOAL_OK;
}

enum shoal_err embedder_embed_texts(struct embedder *e, const struct embedder_texts *texts,
                                    float *vectors, struct model_input *each_out,
                                    struct errbuf *why)
{
    if (texts->len == 0) {
        return err_set(why, SHOAL_EINVAL, "no text to embed");
    }
    if (texts->len > EMBEDDER_TEXTS_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "%zu texts, at most %d in one call", texts->len,
                       EMBEDDER_TEXTS_MAX);
    }
    SCOPED(part_list_release) struct part_list list = {};
    for (size_t i = 0; i < texts->len; i++) {
        struct model_input unused;
        TRY(check_bytes(texts->list, i, why));
        TRY(add_text(embedder__model(e), texts, i, &list,
                     each_out != nullptr ? &each_out[i] : &unused));
    }
    if (list.len > texts->len) {
        return average_parts(e, texts, &list, vectors, why);
    }
    const struct embedder_tokens all = { list.tokens, list.ends, list.len, texts->is_background };
    return embedder__embed_tokens(e, &all, texts->deadline_ns, vectors, why);
}

enum shoal_err embedder_embed(struct embedder *e, const struct slice *texts, size_t len,
                              uint64_t deadline_ns, float *vectors, struct model_input *each_out,
                              struct errbuf *why)
{
    const struct embedder_texts plain = { .list = texts, .len = len, .deadline_ns = deadline_ns };
    return embedder_embed_texts(e, &plain, vectors, each_out, why);
}
