/* Tests of the words of a text: match.text, match.text_any, match.phrase.
 *
 * They ask for all words, for one of them, or for all in a row; in an array of texts, one text must
 * match alone. A text index defines what a word is. A test without any word (only stop words)
 * matches nothing. Without a text index words are runs of letters and digits in any case, as in
 * Qdrant since 1.20. A text that contains the bytes asked for also matches, even within a word, as
 * in earlier versions. */
#include "base/scan.h"
#include "base/scope.h"
#include "base/work.h"
#include "shard/filter/filter_parser.h"
#include "shard/filter/filter_verdict.h"
#include "shard/segment/word_remote.h"
#include "shard/state/word_index.h"

#include <assert.h>
#include <stdlib.h>

/* Tokens of one test; the others of a longer text are not asked for. */
#define TOKENS_MAX 1024u
/* The work of cutting a text into tokens, for each byte. */
#define TOKEN_BYTE_STEPS 16u

enum words_how { ALL_WORDS, ANY_WORD, WORDS_IN_ROW };

struct wanted_words {
    enum words_how how;
    const struct slice *texts; /* ANY_WORD: the words; else one text */
    size_t len;
};

/* --- JSON ------------------------------------------------------------------------------------- */

static enum shoal_err parse_text(struct filter_parser *p, struct json_value v, void *test)
{
    struct wanted_words *words = test;
    enum shoal_err rc = SHOAL_OK;
    struct slice *texts = filter__take(p, 1, sizeof(*texts), &rc);
    words->texts = texts;
    words->len = 1;
    return texts == NULL ? rc : filter__text(p, v, texts);
}

static enum shoal_err parse_phrase(struct filter_parser *p, struct json_value v, void *test)
{
    ((struct wanted_words *)test)->how = WORDS_IN_ROW;
    return parse_text(p, v, test);
}

static enum shoal_err parse_any(struct filter_parser *p, struct json_value v, void *test)
{
    struct wanted_words *words = test;
    struct slice text;
    enum shoal_err rc = filter__text(p, v, &text);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct slice *list = filter__take(p, text.len / 2 + 1, sizeof(*list), &rc);
    if (list == NULL) {
        return rc;
    }
    words->how = ANY_WORD;
    words->texts = list;
    for (size_t at = 0; at < text.len;) {
        const size_t begin = at;
        while (at < text.len && !char_is_space(text.data[at])) {
            at++;
        }
        if (at > begin) {
            list[words->len++] = slice_make(text.data + begin, at - begin);
        } else {
            at++;
        }
    }
    return SHOAL_OK;
}

static void print_text(struct json_writer *w, const void *test)
{
    json_put_string(w, ((const struct wanted_words *)test)->texts[0]);
}

/* The words lie in one text, where only white space is between them. */
static void print_any(struct json_writer *w, const void *test)
{
    const struct wanted_words *words = test;
    const struct slice *last = words->len > 0 ? &words->texts[words->len - 1] : NULL;
    json_put_string(w, last == NULL
                           ? slice_make(NULL, 0)
                           : slice_make(words->texts[0].data,
                                        (size_t)(last->data - words->texts[0].data) + last->len));
}

static size_t count_texts(const void *test)
{
    return ((const struct wanted_words *)test)->len;
}

/* Cutting a text into tokens is never light. Each word of text_any is also looked for by itself,
 * and a phrase is compared word by word. */
static size_t words_weight(const void *test)
{
    const struct wanted_words *words = test;
    return FILTER_LIGHT_WEIGHT_MAX +
           (words->how == ANY_WORD ? words->len : words->texts[0].len / 16);
}

/* --- binding ---------------------------------------------------------------------------------- */

/* The words as an index has them. */
struct tokens {
    const struct text_rules *rules;
    bool or_bytes; /* no text index: containing the bytes is enough */
    bool in_row;   /* in their order; else each once, sorted */
    struct slice *list;
    size_t len;
};

struct gathering {
    struct arena *arena;
    struct slice *tokens; /* NULL: only counted */
    size_t len, max;
    bool failed;
};

static bool gather_token(void *arg, struct slice token)
{
    struct gathering *g = arg;
    if (g->tokens != NULL) {
        const char *copy = arena_strndup(g->arena, token.data, token.len);
        g->failed = copy == NULL;
        if (g->failed) {
            return false;
        }
        g->tokens[g->len] = slice_make(copy, token.len);
    }
    return ++g->len < g->max;
}

static enum shoal_err gather(struct gathering *g, const struct text_rules *rules,
                             const struct wanted_words *words)
{
    for (size_t i = 0; i < words->len && g->len < g->max; i++) {
        enum shoal_err rc = text_tokens(rules, words->texts[i], true, gather_token, g);
        if (rc != SHOAL_OK || g->failed) {
            return SHOAL_ENOMEM;
        }
    }
    return SHOAL_OK;
}

static size_t keep_each_once(struct slice *tokens, size_t len)
{
    size_t kept = 0;
    if (len > 1) {
        qsort(tokens, len, sizeof(*tokens), text_compare);
    }
    for (size_t i = 0; i < len; i++) {
        if (kept == 0 || !slice_equal(tokens[i], tokens[kept - 1])) {
            tokens[kept++] = tokens[i];
        }
    }
    return kept;
}

static bool is_always(const void *test)
{
    (void)test;
    return true;
}

static enum shoal_err bind_words(const void *test, const struct field *field, struct arena *arena,
                                 const void **out)
{
    static const struct text_rules plain = { .tokenizer = TEXT_WORD };
    const struct wanted_words *words = test;
    const bool has_index = field != NULL && field->type == FIELD_TEXT;
    struct gathering counted = { .max = TOKENS_MAX };
    struct gathering g = { .arena = arena };
    struct tokens *tokens = arena_array(arena, 1, sizeof(*tokens));
    if (tokens == NULL) {
        return SHOAL_ENOMEM;
    }
    tokens->rules = has_index ? &field->text : &plain;
    tokens->or_bytes = !has_index;
    if (gather(&counted, tokens->rules, words) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    g.max = counted.len; /* a stemmer without memory may have dropped a word that comes now */
    g.tokens = arena_array(arena, counted.len, sizeof(*g.tokens));
    if (g.tokens == NULL || gather(&g, tokens->rules, words) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    tokens->in_row = words->how == WORDS_IN_ROW ||
                     (words->how == ALL_WORDS && text_is_cut_word(tokens->rules, words->texts[0]));
    tokens->list = g.tokens;
    tokens->len = tokens->in_row ? g.len : keep_each_once(g.tokens, g.len);
    *out = tokens;
    return SHOAL_OK;
}

/* --- payloads --------------------------------------------------------------------------------- */

struct comparing {
    const struct wanted_words *words;
    const struct tokens *tokens;
    /* Of the tokens: those that were seen; in a row: the beginnings that end here. */
    uint64_t seen[TOKENS_MAX / 64];
    size_t found;
    bool holds;
};

static bool is_seen(const struct comparing *c, size_t i)
{
    return (c->seen[i / 64] >> (i % 64) & 1) != 0;
}

static void set_seen(struct comparing *c, size_t i, bool value)
{
    assert(i < TOKENS_MAX);
    const uint64_t bit = (uint64_t)1 << (i % 64);
    c->seen[i / 64] = value ? c->seen[i / 64] | bit : c->seen[i / 64] & ~bit;
}

static bool compare_token(void *arg, struct slice token)
{
    struct comparing *c = arg;
    const struct tokens *t = c->tokens;
    const struct slice *at = bsearch(&token, t->list, t->len, sizeof(token), text_compare);
    if (at == NULL) {
        return true;
    }
    const size_t i = (size_t)(at - t->list);
    c->found += !is_seen(c, i);
    set_seen(c, i, true);
    assert(c->found <= t->len);
    c->holds = c->words->how == ANY_WORD || c->found == t->len;
    return !c->holds;
}

static bool compare_in_row(void *arg, struct slice token)
{
    struct comparing *c = arg;
    const struct tokens *t = c->tokens;
    for (size_t i = t->len; i-- > 0;) {
        set_seen(c, i, (i == 0 || is_seen(c, i - 1)) && slice_equal(t->list[i], token));
    }
    c->holds = is_seen(c, t->len - 1);
    return !c->holds && work_spend(4 * t->len);
}

static bool has_tokens(const struct wanted_words *words, const struct tokens *tokens,
                       struct slice text)
{
    struct comparing c = { .words = words, .tokens = tokens };
    if (tokens->len == 0 || !work_spend(TOKEN_BYTE_STEPS * text.len)) {
        return false;
    }
    /* A stemmer that finds no memory leaves the text unmatched; nothing can be told from here. The
     * tokens of a phrase are whole ones on both sides. */
    (void)text_tokens(tokens->rules, text, tokens->in_row,
                      tokens->in_row ? compare_in_row : compare_token, &c);
    return c.holds;
}

static bool has_bytes(const struct wanted_words *words, struct slice text)
{
    for (size_t i = 0; i < words->len && work_spend(4); i++) {
        if (filter__text_has(text, words->texts[i])) {
            return true;
        }
    }
    return false;
}

static bool words_hold(const void *test, const void *bound, struct json_value v)
{
    const struct tokens *tokens = bound;
    struct slice text;
    if (!json_string(v, &text)) {
        return false;
    }
    return ((tokens == NULL || tokens->or_bytes) && has_bytes(test, text)) ||
           (tokens != NULL && has_tokens(test, tokens, text));
}

/* --- indexes ---------------------------------------------------------------------------------- */

/* All tokens, or one of them, anywhere in the texts of a payload. */
static enum shoal_err look_up_tokens(const struct test_lookup *l, bool any, struct verdict *out,
                                     struct errbuf *why)
{
    const struct tokens *tokens = l->bound;
    struct arena *arena = l->postings->arena;
    *out = any || tokens->len == 0 ? verdict_none() : verdict_exact(rows_all());
    word_remote_announce(l->postings->words, l->field->number, tokens->list, tokens->len);
    for (size_t i = 0; i < tokens->len; i++) {
        struct verdict one;
        enum shoal_err rc = word_index_rows(l->postings, l->field->number, tokens->list[i],
                                            &one.sure, &one.maybe, &one.exact, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = any ? verdict__or(arena, out, &one, out) : verdict__and(arena, out, &one, out);
        if (rc != SHOAL_OK) {
            return verdict__no_memory(why);
        }
    }
    return SHOAL_OK;
}

/* Rows that positions do not decide are left to their payloads, if they have all tokens. */
static enum shoal_err look_up_in_row(const struct test_lookup *l, struct verdict *out,
                                     struct errbuf *why)
{
    const struct tokens *tokens = l->bound;
    struct arena *arena = l->postings->arena;
    struct rows sure = rows_none();
    struct rows open = rows_all();
    if (l->field->phrases) {
        TRY(word_index_phrase(l->postings, l->field->number, tokens->list, tokens->len, &sure,
                              &open, why));
    }
    if (rows_count(&open) == 0) {
        *out = verdict_exact(sure);
        return SHOAL_OK;
    }
    TRY(look_up_tokens(l, false, out, why));
    TRY(verdict__checked(rows_and(arena, &out->maybe, &open, &open), why));
    *out = (struct verdict){ .sure = sure };
    return verdict__checked(rows_or(arena, &sure, &open, &out->maybe), why);
}

/* The tokens must be those of one text, where a payload has several. */
static enum shoal_err look_up_words(const struct test_lookup *l, const void *test,
                                    struct verdict *out, struct errbuf *why)
{
    const bool any = ((const struct wanted_words *)test)->how == ANY_WORD;
    const struct tokens *tokens = l->bound;
    struct arena *arena = l->postings->arena;
    if (l->field->type != FIELD_TEXT || tokens == NULL || l->postings->words == NULL) {
        return SHOAL_OK;
    }
    /* A phrase wants whole words; an index of beginnings has those of longer ones, too. */
    const bool beginnings = tokens->in_row && tokens->rules->tokenizer == TEXT_PREFIX;
    if (any || tokens->len == 0 || (tokens->len == 1 && !beginnings)) {
        return look_up_tokens(l, any, out, why);
    }
    if (tokens->in_row) {
        return look_up_in_row(l, out, why);
    }
    struct rows many;
    TRY(look_up_tokens(l, false, out, why));
    TRY(postings_trait(l->postings, l->field->number, POSTING_MANY, &many, why));
    out->exact = out->exact && many.len == 0;
    return verdict__checked(rows_without(arena, &out->sure, &many, &out->sure), why);
}

static unsigned words_need(const void *test)
{
    return ((const struct wanted_words *)test)->how == WORDS_IN_ROW ? NEEDS_PHRASES : NEEDS_WORDS;
}

/* --- kinds ------------------------------------------------------------------------------------ */

const struct filter_test_kind filter_test_text = {
    .key = "text",
    .size = sizeof(struct wanted_words),
    .parse = parse_text,
    .print = print_text,
    .holds = words_hold,
    .look_up = look_up_words,
    .needs = words_need,
    .values_len = count_texts,
    .weight = words_weight,
    .binds = is_always,
    .bind = bind_words,
};

const struct filter_test_kind filter_test_text_any = {
    .key = "text_any",
    .size = sizeof(struct wanted_words),
    .parse = parse_any,
    .print = print_any,
    .holds = words_hold,
    .look_up = look_up_words,
    .needs = words_need,
    .values_len = count_texts,
    .weight = words_weight,
    .binds = is_always,
    .bind = bind_words,
};

const struct filter_test_kind filter_test_phrase = {
    .key = "phrase",
    .size = sizeof(struct wanted_words),
    .parse = parse_phrase,
    .print = print_text,
    .holds = words_hold,
    .look_up = look_up_words,
    .needs = words_need,
    .values_len = count_texts,
    .weight = words_weight,
    .binds = is_always,
    .bind = bind_words,
};

enum shoal_err filter__make_words(struct slice path, const struct slice *text, bool is_phrase,
                                  struct arena *arena, const struct filter **out)
{
    struct wanted_words *words = arena_alloc(arena, sizeof(*words));
    TRY_ALLOC(words);
    *words = (struct wanted_words){ .how = is_phrase ? WORDS_IN_ROW : ALL_WORDS,
                                    .texts = text,
                                    .len = 1 };
    return filter__make_test(path, is_phrase ? &filter_test_phrase : &filter_test_text, words,
                             arena, out, NULL);
}
