#include "shard/field/text_rules.h"

#include "base/identifier.h"
#include "base/point/shard_request.h"
#include "shard/field/fold.h"
#include "shard/field/stems.h"
#include "shard/field/text_words.h"

#include <assert.h>
#include <libstemmer.h>
#include <stdlib.h>
#include <utf8proc.h>

int text_compare(const void *a, const void *b)
{
    const struct slice *x = a;
    const struct slice *y = b;
    if (x->len != y->len) {
        return x->len < y->len ? -1 : 1;
    }
    return x->len == 0 ? 0 : memcmp(x->data, y->data, x->len);
}

/* --- parameters ------------------------------------------------------------------------------- */

#define CUSTOM_MAX 10000u

static enum shoal_err refuse(struct errbuf *why, const char *key, const char *what)
{
    return err_at(why, err_set(why, SHOAL_EPARSE, "%s is expected", what), "%s", key);
}

static enum shoal_err take_tokenizer(struct text_rules *r, struct json_value v, struct errbuf *why)
{
    static const char *const names[] = { [TEXT_WORD] = "word",
                                         [TEXT_WHITESPACE] = "whitespace",
                                         [TEXT_PREFIX] = "prefix",
                                         [TEXT_MULTILINGUAL] = "multilingual",
                                         [TEXT_CODE] = "code" };
    struct slice text;
    for (size_t i = 0; json_string(v, &text) && i < sizeof(names) / sizeof(names[0]); i++) {
        if (slice_is(text, names[i])) {
            r->tokenizer = (enum text_tokenizer)i;
            return SHOAL_OK;
        }
    }
    return refuse(why, "tokenizer", "word, whitespace, prefix, multilingual or code");
}

static enum shoal_err take_bool(struct json_value v, const char *key, bool *out, struct errbuf *why)
{
    return json_bool(v, out) ? SHOAL_OK : refuse(why, key, "true or false");
}

static enum shoal_err take_bound(struct json_value v, const char *key, uint32_t *out,
                                 struct errbuf *why)
{
    uint64_t n;
    if (!json_u64(v, &n)) {
        return refuse(why, key, "a number of characters");
    }
    *out = n > UINT32_MAX ? UINT32_MAX : (uint32_t)n;
    return SHOAL_OK;
}

/* {"type": "snowball", "language": "english"}, or "none" as its type. */
static enum shoal_err take_stemmer(struct text_rules *r, struct json_value v, struct arena *arena,
                                   struct errbuf *why)
{
    struct json_value member;
    struct slice type;
    struct slice language;
    if (!json_get(v, "type", &member) || !json_string(member, &type)) {
        return refuse(why, "stemmer", "an object with \"type\"");
    }
    if (slice_is(type, "none")) {
        r->stemmer = NULL; /* that of a language, perhaps */
        return SHOAL_OK;
    }
    if (!slice_is(type, "snowball") || !json_get(v, "language", &member) ||
        !json_string(member, &language)) {
        return refuse(why, "stemmer", "type \"snowball\" with a language, or type \"none\"");
    }
    const char *name = arena_strndup(arena, language.data, language.len);
    if (name == NULL) {
        return SHOAL_ENOMEM;
    }
    for (const char **known = sb_stemmer_list(); *known != NULL; known++) {
        if (strcmp(*known, name) == 0) {
            r->stemmer = name;
            return SHOAL_OK;
        }
    }
    (void)err_set(why, SHOAL_EVALIDATION, "there is none for \"%.40s\"", name);
    return err_at(why, SHOAL_EVALIDATION, "stemmer");
}

static enum shoal_err add_language(struct text_rules *r, struct json_value v, struct errbuf *why)
{
    struct slice language;
    if (!json_string(v, &language)) {
        return refuse(why, "stopwords", "a language's English name");
    }
    if (stop_languages_add(&r->stop_languages, language)) {
        return SHOAL_OK;
    }
    (void)err_set(why, SHOAL_EVALIDATION, "there are none of \"%.*s\"; list them as custom",
                  (int)(language.len < 40 ? language.len : 40), language.data);
    return err_at(why, SHOAL_EVALIDATION, "stopwords");
}

static enum shoal_err add_languages(struct text_rules *r, struct json_value list,
                                    struct errbuf *why)
{
    struct json_value v;
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        const enum shoal_err rc = add_language(r, v, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err add_custom(struct text_rules *r, struct json_value list, struct arena *arena,
                                 struct errbuf *why)
{
    struct json_value v;
    size_t len = 0;
    if (json_len(list) > CUSTOM_MAX) {
        (void)err_set(why, SHOAL_EVALIDATION, "%u custom words at most", CUSTOM_MAX);
        return err_at(why, SHOAL_EVALIDATION, "stopwords");
    }
    struct slice *words = arena_array(arena, json_len(list), sizeof(*words));
    if (words == NULL) {
        return SHOAL_ENOMEM;
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        struct slice word;
        if (!json_string(v, &word)) {
            return refuse(why, "stopwords.custom", "a list of words");
        }
        const char *copy = arena_strndup(arena, word.data, word.len);
        if (copy == NULL) {
            return SHOAL_ENOMEM;
        }
        words[len++] = slice_make(copy, word.len);
    }
    qsort(words, len, sizeof(*words), text_compare);
    r->stop_words = words;
    r->stop_words_len = len;
    return SHOAL_OK;
}

/* "english", or {"languages": [...], "custom": [...]}. */
static enum shoal_err take_stop_words(struct text_rules *r, struct json_value v,
                                      struct arena *arena, struct errbuf *why)
{
    struct json_value list;
    r->stop_languages = 0;
    r->stop_words_len = 0;
    if (json_kind(v) == JSON_STRING) {
        return add_language(r, v, why);
    }
    if (json_kind(v) != JSON_OBJECT) {
        return refuse(why, "stopwords", "a language, or an object with languages and custom");
    }
    if (json_get(v, "languages", &list)) {
        const enum shoal_err rc = add_languages(r, list, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return json_get(v, "custom", &list) ? add_custom(r, list, arena, why) : SHOAL_OK;
}

bool text_rules_take(struct text_rules *r, struct slice key, struct json_value v,
                     struct arena *arena, enum shoal_err *rc, struct errbuf *why)
{
    const bool none = json_kind(v) == JSON_NULL;
    bool yes = true;
    *rc = SHOAL_OK;
    if (slice_is(key, "tokenizer")) {
        *rc = none ? *rc : take_tokenizer(r, v, why);
    } else if (slice_is(key, "lowercase")) {
        *rc = none ? *rc : take_bool(v, "lowercase", &yes, why);
        r->keeps_case = !yes;
    } else if (slice_is(key, "ascii_folding")) {
        *rc = none ? *rc : take_bool(v, "ascii_folding", &r->folds, why);
    } else if (slice_is(key, "variants")) {
        *rc = none ? *rc : take_bool(v, "variants", &r->has_variants, why);
    } else if (slice_is(key, "min_token_len")) {
        *rc = none ? *rc : take_bound(v, "min_token_len", &r->characters_min, why);
    } else if (slice_is(key, "max_token_len")) {
        *rc = none ? *rc : take_bound(v, "max_token_len", &r->characters_max, why);
    } else if (slice_is(key, "phrase_matching")) { /* phrases are looked for either way */
        *rc = none ? *rc : take_bool(v, "phrase_matching", &yes, why);
    } else if (slice_is(key, "stopwords")) {
        *rc = none ? *rc : take_stop_words(r, v, arena, why);
    } else if (slice_is(key, "stemmer")) {
        *rc = none ? *rc : take_stemmer(r, v, arena, why);
    } else {
        return false;
    }
    if (*rc == SHOAL_ENOMEM) {
        err_set(why, *rc, "out of memory for the rules of a text index");
    }
    return true;
}

enum shoal_err text_rules_language(struct text_rules *r, struct slice language, struct errbuf *why)
{
    r->stemmer = NULL;
    r->stop_languages = 0;
    r->stop_words_len = 0;
    if (slice_is(language, "none")) {
        return SHOAL_OK;
    }
    for (const char **known = sb_stemmer_list(); *known != NULL; known++) {
        r->stemmer = slice_is(language, *known) ? *known : r->stemmer;
    }
    const bool has_stop_words = stop_languages_add(&r->stop_languages, language);
    if (r->stemmer != NULL || has_stop_words) {
        return SHOAL_OK;
    }
    (void)err_set(why, SHOAL_EVALIDATION, "neither stems nor stop words are known of \"%.*s\"",
                  (int)(language.len < 40 ? language.len : 40), language.data);
    return err_at(why, SHOAL_EVALIDATION, "language");
}

bool text_rules_have_aged(const struct text_rules *r)
{
    return r->tokenizer == TEXT_MULTILINGUAL || r->folds || r->stop_languages != 0;
}

/* --- tokens ----------------------------------------------------------------------------------- */

struct word_cutting {
    const struct text_rules *rules;
    struct sb_stemmer *stemmer;
    struct stems *stems; /* NULL: no variants are wanted */
    bool query;
    text_word_fn *skips; /* may be NULL */
    text_token_fn *each;
    void *arg;
    bool go_on;
    enum shoal_err rc;
};

struct text_token {
    char text[TEXT_TOKEN_MAX];
    size_t len;
};

/* These give words in lower case, with their accents. */
static const struct text_rules plain_words = { .tokenizer = TEXT_WORD };

static bool is_word_character(utf8proc_int32_t code)
{
    switch (utf8proc_category(code)) {
    case UTF8PROC_CATEGORY_LU:
    case UTF8PROC_CATEGORY_LL:
    case UTF8PROC_CATEGORY_LT:
    case UTF8PROC_CATEGORY_LM:
    case UTF8PROC_CATEGORY_LO:
    case UTF8PROC_CATEGORY_MN:
    case UTF8PROC_CATEGORY_MC:
    case UTF8PROC_CATEGORY_ND:
    case UTF8PROC_CATEGORY_NL:
    case UTF8PROC_CATEGORY_NO: return true;
    default: return false;
    }
}

static bool is_blank(utf8proc_int32_t code)
{
    if (code < 0x80) {
        return code == ' ' || (code >= '\t' && code <= '\r');
    }
    const utf8proc_category_t c = utf8proc_category(code);
    return code == 0x85 || c == UTF8PROC_CATEGORY_ZS || c == UTF8PROC_CATEGORY_ZL ||
           c == UTF8PROC_CATEGORY_ZP;
}

/* Scripts that put no blanks between words: those whose characters are words or syllables, and
 * those of letters. */
static bool is_ideograph(utf8proc_int32_t code)
{
    return (code >= 0x3040 && code <= 0x30ff) || (code >= 0x3400 && code <= 0x4dbf) ||
           (code >= 0x4e00 && code <= 0x9fff) || (code >= 0xf900 && code <= 0xfaff) ||
           (code >= 0x20000 && code <= 0x323af);
}

static bool is_unspaced_letter(utf8proc_int32_t code)
{
    return (code >= 0x0e00 && code <= 0x0eff) || (code >= 0x1000 && code <= 0x109f) ||
           (code >= 0x1780 && code <= 0x17ff);
}

/* Reads the character at `at`, and returns its bytes. A byte that begins none gives -1. */
static size_t read_code(struct slice text, size_t at, utf8proc_int32_t *code)
{
    const utf8proc_ssize_t n = utf8proc_iterate((const utf8proc_uint8_t *)text.data + at,
                                                (utf8proc_ssize_t)(text.len - at), code);
    return n > 0 ? (size_t)n : 1;
}

/* What a character is in a token: folded where the rules ask for that, and always among words of
 * many languages, which people type on one keyboard. */
static size_t fold(const struct text_rules *r, utf8proc_int32_t before, utf8proc_int32_t code,
                   utf8proc_int32_t out[FOLD_MAX])
{
    if (!r->folds && (r->tokenizer != TEXT_MULTILINGUAL || r->age != TEXT_NEW)) {
        out[0] = code;
        return 1;
    }
    return r->age == TEXT_NEW ? fold_character(before, code, out) : fold_marks(code, out);
}

/* Appends a word, folded and in lower case as the rules say, and returns the whole token. */
static struct slice put_word(const struct text_rules *r, struct slice word, struct text_token *t)
{
    const int lowering = r->keeps_case ? 0 : 'a' - 'A';
    utf8proc_int32_t last = 0;
    size_t len = t->len;
    for (size_t at = 0; at < word.len && len < sizeof(t->text);) {
        utf8proc_int32_t code = (unsigned char)word.data[at];
        if (code < 0x80) { /* Most text needs no tables. */
            t->text[len++] = (char)(code >= 'A' && code <= 'Z' ? code + lowering : code);
            last = code;
            at++;
            continue;
        }
        utf8proc_int32_t parts[FOLD_MAX];
        at += read_code(word, at, &code);
        const size_t parts_len = code < 0 ? 0 : fold(r, last, code, parts);
        assert(parts_len <= FOLD_MAX);
        for (size_t i = 0; i < parts_len; i++) {
            utf8proc_uint8_t bytes[4];
            last = parts[i];
            const size_t n = (size_t)utf8proc_encode_char(
                r->keeps_case ? last : utf8proc_tolower(last), bytes);
            if (len + n <= sizeof(t->text)) {
                memcpy(t->text + len, bytes, n);
                len += n;
            }
        }
    }
    t->len = len;
    return slice_make(t->text, len);
}

static bool is_stop_word(const struct text_rules *r, struct slice token)
{
    const bool custom = r->stop_words_len > 0 && bsearch(&token, r->stop_words, r->stop_words_len,
                                                         sizeof(token), text_compare) != NULL;
    return custom || stop_languages_have(r->stop_languages, r->age != TEXT_NEW, token);
}

static size_t characters(struct slice s)
{
    size_t n = 0;
    for (size_t i = 0; i < s.len; i++) {
        n += ((unsigned char)s.data[i] & 0xc0) != 0x80;
    }
    return n;
}

/* The first characters of a text. */
static struct slice beginning(struct slice s, size_t len)
{
    size_t at = 0;
    for (size_t n = 0; at < s.len; at++) {
        n += ((unsigned char)s.data[at] & 0xc0) != 0x80;
        if (n > len) {
            break;
        }
    }
    return slice_make(s.data, at);
}

static void give_beginnings(struct word_cutting *c, struct slice token)
{
    const struct text_rules *r = c->rules;
    const size_t all = characters(token);
    const size_t last = r->characters_max > 0 && r->characters_max < all ? r->characters_max : all;
    const size_t first = c->query ? last : r->characters_min > 0 ? r->characters_min : 1;
    for (size_t n = first; n <= last && c->go_on; n++) {
        if (n >= r->characters_min) {
            c->go_on = c->each(c->arg, beginning(token, n));
        }
    }
}

static bool give_stem(void *arg, struct slice stem)
{
    struct word_cutting *c = arg;
    struct text_token t;
    t.text[0] = ' ';
    t.len = 1;
    c->go_on = c->each(c->arg, put_word(c->rules, stem, &t));
    return c->go_on;
}

/* Stemmers need the accents that the rules may fold away. */
static void give_stems(struct word_cutting *c, struct slice word)
{
    struct text_token t;
    t.len = 0;
    word = put_word(&plain_words, word, &t);
    if (c->go_on && word.len > 0) {
        c->rc = stems_each(c->stems, word, give_stem, c);
        c->go_on = c->go_on && c->rc == SHOAL_OK;
    }
}

/* `alone`: it has one character, as have all of its script. */
static void give_word(struct word_cutting *c, struct slice word, bool alone)
{
    const struct text_rules *r = c->rules;
    struct text_token t;
    t.len = 0;
    struct slice token = put_word(r, word, &t);
    if (token.len == 0 || is_stop_word(r, token)) {
        return;
    }
    if (c->stemmer != NULL) {
        const sb_symbol *stem = sb_stemmer_stem(c->stemmer, (const sb_symbol *)token.data,
                                                (int)token.len);
        if (stem != NULL) {
            token = slice_make(stem, (size_t)sb_stemmer_length(c->stemmer));
        }
    }
    const size_t n = r->characters_min > 0 || r->characters_max > 0 ? characters(token) : 0;
    if (r->tokenizer == TEXT_PREFIX) {
        give_beginnings(c, token);
    } else if (alone ||
               (n >= r->characters_min && (r->characters_max == 0 || n <= r->characters_max))) {
        c->go_on = c->each(c->arg, token);
    } else {
        return;
    }
    if (c->stems == NULL || !r->has_variants || alone) {
        return;
    }
    give_stems(c, word);
    if (identifier_has_parts(word)) {
        for (struct slice part; identifier_next(&word, &part);) {
            give_stems(c, part);
        }
    }
}

/* The joined parts are the same for "parse_config" and "parseConfig". */
static void give_identifier(struct word_cutting *c, struct slice name)
{
    const bool is_joined = c->stems != NULL && identifier_has_parts(name);
    struct text_token joined;
    joined.text[0] = ' ';
    joined.len = 1;
    for (struct slice part; c->go_on && identifier_next(&name, &part);) {
        give_word(c, part, false);
        (void)put_word(c->rules, part, &joined);
    }
    if (is_joined && c->go_on) {
        c->go_on = c->each(c->arg, slice_make(joined.text, joined.len));
    }
}

enum character_role { BETWEEN_WORDS, IN_WORD, WORD_ALONE };

/* *len gets the bytes of the character. */
static enum character_role role_at(const struct text_rules *r, struct slice text, size_t at,
                                   size_t *len)
{
    utf8proc_int32_t code = (unsigned char)text.data[at];
    *len = code < 0x80 ? 1 : read_code(text, at, &code);
    if (code < 0 || r->tokenizer == TEXT_WHITESPACE) { /* No JSON has bytes that are no UTF-8. */
        return is_blank(code) ? BETWEEN_WORDS : IN_WORD;
    }
    if (code < 0x80) {
        const bool is_letter = (code | 0x20) >= 'a' && (code | 0x20) <= 'z';
        const bool joins = code == '_' && r->tokenizer == TEXT_CODE;
        return is_letter || (code >= '0' && code <= '9') || joins ? IN_WORD : BETWEEN_WORDS;
    }
    const bool alone = r->tokenizer == TEXT_MULTILINGUAL &&
                       (is_ideograph(code) || (r->age != TEXT_OLDEST && is_unspaced_letter(code)));
    return !is_word_character(code) ? BETWEEN_WORDS : alone ? WORD_ALONE : IN_WORD;
}

static bool is_wanted(const struct word_cutting *c, struct slice word)
{
    return word.len > 0 &&
           (c->skips == NULL || !c->skips(c->arg, word, c->stems == NULL ? 0 : c->stems->chosen));
}

static void cut_words(struct word_cutting *c, struct slice text)
{
    const struct text_rules *r = c->rules;
    for (size_t at = 0, len = 0; at < text.len && c->go_on; at += len) {
        const size_t begin = at;
        enum character_role role = IN_WORD;
        while (at < text.len && (role = role_at(r, text, at, &len)) == IN_WORD) {
            at += len;
        }
        const struct slice word = slice_make(text.data + begin, at - begin);
        const bool is_new = is_wanted(c, word);
        if (is_new && r->tokenizer == TEXT_CODE) {
            give_identifier(c, word);
        } else if (is_new) {
            give_word(c, word, false);
        }
        if (role == WORD_ALONE && c->go_on && is_wanted(c, slice_make(text.data + at, len))) {
            give_word(c, slice_make(text.data + at, len), r->age != TEXT_OLDEST);
        }
    }
}

bool text_is_cut_word(const struct text_rules *r, struct slice query)
{
    size_t ideographs = 0;
    size_t letters = 0;
    for (size_t at = 0; at < query.len && r->tokenizer == TEXT_MULTILINGUAL;) {
        utf8proc_int32_t code;
        const utf8proc_ssize_t n = utf8proc_iterate((const utf8proc_uint8_t *)query.data + at,
                                                    (utf8proc_ssize_t)(query.len - at), &code);
        if (n <= 0 || !is_word_character(code) ||
            !(is_ideograph(code) || is_unspaced_letter(code))) {
            return false;
        }
        at += (size_t)n;
        ideographs += is_ideograph(code);
        letters += !is_ideograph(code);
    }
    return (ideographs == 2 && letters == 0) || (ideographs == 0 && letters > 1);
}

static enum shoal_err cut(struct word_cutting c, struct slice text, bool with_variants)
{
    const struct text_rules *r = c.rules;
    struct stems stems = { .words = 0 };
    if (r->stemmer != NULL) {
        c.stemmer = sb_stemmer_new(r->stemmer, NULL);
        if (c.stemmer == NULL) {
            return SHOAL_ENOMEM;
        }
    }
    if (with_variants && r->has_variants) {
        struct word_cutting voting = {
            .rules = &plain_words, .each = stems_vote, .arg = &stems, .go_on = true
        };
        cut_words(&voting, text);
        stems_choose(&stems, c.query);
    }
    c.stems = with_variants ? &stems : NULL;
    c.go_on = true;
    cut_words(&c, text);
    if (r->has_variants) {
        stems_release(&stems);
    }
    sb_stemmer_delete(c.stemmer);
    return c.rc;
}

enum shoal_err text_tokens(const struct text_rules *r, struct slice text, bool query,
                           text_token_fn *each, void *arg)
{
    return text_words_cut(r, text, query, NULL, each, arg);
}

enum shoal_err text_words_cut(const struct text_rules *r, struct slice text, bool query,
                              text_word_fn *skips, text_token_fn *each, void *arg)
{
    const struct word_cutting c = {
        .rules = r, .query = query, .skips = skips, .each = each, .arg = arg
    };
    return cut(c, text, !query);
}

static bool count_token(void *count, struct slice token)
{
    (void)token;
    return ++*(size_t *)count <= SHARD_WORDS_MAX;
}

enum shoal_err text_ranking_tokens(const struct text_rules *r, struct slice query,
                                   text_token_fn *each, void *arg)
{
    size_t count = 0;
    struct word_cutting c = { .rules = r, .query = true, .each = count_token, .arg = &count };
    const bool may_vary = r->has_variants || r->tokenizer == TEXT_CODE;
    const enum shoal_err rc = may_vary ? cut(c, query, true) : SHOAL_OK;
    c.each = each;
    c.arg = arg;
    return rc == SHOAL_OK ? cut(c, query, count <= SHARD_WORDS_MAX) : rc;
}
