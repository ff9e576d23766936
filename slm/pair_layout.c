#include "slm/pair_layout.h"

#include "base/buf.h"
#include "base/mem.h"
#include "slm/cross_encoder.h"
#include "slm/encoder/bert.h"
#include "slm/model_keys.h"

#include <string.h>

#define QUERY "{query}"
#define DOCUMENT "{document}"

static enum shoal_err read_template(struct pair_layout *l, const char *source, struct errbuf *why)
{
    const char *query = strstr(source, QUERY);
    const char *document = query == NULL ? NULL : strstr(query, DOCUMENT);
    if (document == NULL) {
        return err_set(why, SHOAL_EINVAL,
                       "its template \"rerank\" has no " QUERY " before a " DOCUMENT);
    }
    const char *const begins[] = { source, query + strlen(QUERY), document + strlen(DOCUMENT) };
    const char *const ends[] = { query, document, document + strlen(document) };
    for (size_t i = 0; i < 3; i++) {
        const char *begin = begins[i];
        const char *end = ends[i];
        if (i > 0) {
            l->behind[i - 1] = slice_make(begin, strspn(begin, "\n"));
            begin += l->behind[i - 1].len;
        }
        if (i < 2 && end > begin && end[-1] == ' ') {
            l->before[i] = slice_make(--end, 1);
        }
        TRY(model__tokenize(l->model, slice_make(begin, (size_t)(end - begin)), false, true,
                            &l->marks[i].list, &l->marks[i].len));
    }
    return SHOAL_OK;
}

static bool repeat(llama_token token, size_t times, struct token_run *out)
{
    *out = (struct token_run){ .list = mem_array(times, sizeof(token)), .len = times };
    for (size_t i = 0; out->list != NULL && i < times; i++) {
        out->list[i] = token;
    }
    return out->list != NULL;
}

static enum shoal_err read_marks(struct pair_layout *l, struct errbuf *why)
{
    const struct llama_vocab *vocab = l->model->vocab;
    const llama_token first = llama_vocab_bos(vocab);
    const llama_token last = llama_vocab_sep(vocab) >= 0 ? llama_vocab_sep(vocab)
                                                         : llama_vocab_eos(vocab);
    if (first < 0 || last < 0) {
        return err_set(why, SHOAL_EINVAL, "%s has no tokens to set two texts apart",
                       l->model->info.name);
    }
    const bool is_roberta = strcmp(llama_vocab_get_text(vocab, last), "</s>") == 0;
    return repeat(first, 1, &l->marks[0]) && repeat(last, is_roberta ? 2 : 1, &l->marks[1]) &&
                   repeat(last, 1, &l->marks[2])
               ? SHOAL_OK
               : SHOAL_ENOMEM;
}

enum shoal_err pair_layout__init(struct pair_layout *l, const struct model *m, struct errbuf *why)
{
    const char *source = llama_model_chat_template(m->llama, "rerank");
    const llama_token half = llama_vocab_n_tokens(m->vocab) / 2;
    l->model = m;
    if (llama_vocab_type(m->vocab) == LLAMA_VOCAB_TYPE_NONE) {
        return err_set(why, SHOAL_EINVAL, "%s ranks no texts: it is an embedder", m->info.name);
    }
    if (source != NULL) {
        return read_template(l, source, why);
    }
    if (llama_vocab_get_text(m->vocab, half)[0] == MODEL_SECOND_WORD[0]) {
        l->second_offset = half;
    } else if (strcmp(m->info.arch, "bert") == 0 &&
               llama_vocab_type(m->vocab) == LLAMA_VOCAB_TYPE_WPM) {
        if (m->bert == NULL) {
            return err_set(why, SHOAL_EINVAL,
                           "libllama cannot tell the two texts of %s apart: pull the publisher's "
                           "weights",
                           m->info.name);
        }
        l->has_second_type = m->bert->types.len > 1;
    }
    return read_marks(l, why);
}

void pair_layout__release(struct pair_layout *l)
{
    for (size_t i = 0; i < 3; i++) {
        mem_free(l->marks[i].list);
    }
}

size_t pair_layout__marks_len(const struct pair_layout *l)
{
    return l->marks[0].len + l->marks[1].len + l->marks[2].len;
}

enum shoal_err pair_layout__tokenize(const struct pair_layout *l, size_t place, struct slice text,
                                     struct token_run *out)
{
    struct buf whole;
    buf_init(&whole, INT32_MAX);
    (void)buf_append_slice(&whole, l->before[place]);
    (void)buf_append_slice(&whole, text);
    (void)buf_append_slice(&whole, l->behind[place]);
    const enum shoal_err rc = whole.failed != SHOAL_OK
                                  ? whole.failed
                                  : model__tokenize(l->model, buf_slice(&whole), false, false,
                                                    &out->list, &out->len);
    buf_release(&whole);
    return rc;
}

static void put_run(struct encoder_pass *pass, struct token_run run, llama_token offset)
{
    for (size_t i = 0; i < run.len; i++) {
        cross_encoder__put(pass, run.list[i] + offset);
    }
}

void pair_layout__put(const struct pair_layout *l, struct token_run first, struct token_run second,
                      struct encoder_pass *pass)
{
    pass->context.batch.n_tokens = 0;
    put_run(pass, l->marks[0], 0);
    put_run(pass, first, 0);
    put_run(pass, l->marks[1], 0);
    pass->second_type_from = l->has_second_type ? (size_t)pass->context.batch.n_tokens : 0;
    put_run(pass, second, l->second_offset);
    put_run(pass, l->marks[2], l->second_offset);
}
