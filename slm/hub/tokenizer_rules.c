#include "slm/hub/tokenizer_rules.h"

#include "slm/encoder/o200k.h"
#include "slm/hub/given.h"

#define STEPS_MAX 8
/* Llama 3 and SmolLM3 split by this expression. */
#define LLAMA3_SPLIT                                                          \
    "(?i:'s|'t|'re|'ve|'m|'ll|'d)|[^\\r\\n\\p{L}\\p{N}]?\\p{L}+|\\p{N}{1,3}|" \
    " ?[^\\s\\p{L}\\p{N}]+[\\r\\n]*|\\s*[\\r\\n]+|\\s+(?!\\S)|\\s+"
/* This is the expression of OpenAI's o200k, which Granite's multilingual embedder has. */
#define O200K_LEAD "[^\\r\\n\\p{L}\\p{N}]?[\\p{Lu}\\p{Lt}\\p{Lm}\\p{Lo}\\p{M}]"
#define O200K_SPLIT                                                                       \
    O200K_LEAD "*[\\p{Ll}\\p{Lm}\\p{Lo}\\p{M}]+(?i:'s|'t|'re|'ve|'m|'ll|'d)?|" O200K_LEAD \
               "+[\\p{Ll}\\p{Lm}\\p{Lo}\\p{M}]*(?i:'s|'t|'re|'ve|'m|'ll|'d)?|"            \
               "\\p{N}{1,3}| ?[^\\s\\p{L}\\p{N}]+[\\r\\n/]*|\\s*[\\r\\n]+|\\s+(?!\\S)|\\s+"

/* One stage of a tokenizer has no step, one, or a sequence of them. */
struct tokenizer_steps {
    struct json_value list[STEPS_MAX];
    size_t len; /* It may be over STEPS_MAX, and then nothing fits. */
};

static struct tokenizer_steps steps_of(struct json_value tokenizer, const char *stage,
                                       const char *sequence)
{
    struct tokenizer_steps steps = { .len = 0 };
    struct json_value v;
    struct json_value step;
    if (!json_given(tokenizer, stage, &v)) {
        return steps;
    }
    if (!json_has_string(v, "type", "Sequence") || !json_given(v, sequence, &v)) {
        steps.list[steps.len++] = v;
        return steps;
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &step); steps.len++) {
        if (steps.len < STEPS_MAX) {
            steps.list[steps.len] = step;
        }
    }
    return steps;
}

static bool is_type(struct json_value step, const char *type)
{
    return json_has_string(step, "type", type);
}

/* The kind is "Regex" or "String". */
static bool has_pattern(struct json_value step, const char *kind, const char *text)
{
    struct json_value pattern;
    return json_given(step, "pattern", &pattern) && json_has_string(pattern, kind, text);
}

static enum shoal_err refuse(const char *stage, struct errbuf *why)
{
    return err_set(why, SHOAL_EUNSUPPORTED,
                   "tokenizer.json: the converter does not understand its %s: look for a GGUF file "
                   "of the model",
                   stage);
}

/* --- BPE -------------------------------------------------------------------------------------- */

static bool is_byte_level(struct json_value step, bool splits)
{
    return is_type(step, "ByteLevel") && given_flag(step, "use_regex", true) == splits &&
           !json_is_true(step, "add_prefix_space");
}

static bool splits_by(const struct tokenizer_steps *s, const char *expression)
{
    return s->len == 2 && is_type(s->list[0], "Split") &&
           has_pattern(s->list[0], "Regex", expression) &&
           json_has_string(s->list[0], "behavior", "Isolated") &&
           !json_is_true(s->list[0], "invert") && is_byte_level(s->list[1], false);
}

/* With `whole_words`, a word that is a token is taken without a look at the merges. */
static const char *split_rule(const struct tokenizer_steps *s, bool whole_words)
{
    if (splits_by(s, LLAMA3_SPLIT)) {
        return whole_words ? "llama-bpe" : "smaug-bpe";
    }
    if (whole_words) {
        return NULL;
    }
    if (s->len == 2 && is_type(s->list[0], "Digits") &&
        json_is_true(s->list[0], "individual_digits") && is_byte_level(s->list[1], true)) {
        return "smollm";
    }
    return s->len == 1 && is_byte_level(s->list[0], true) ? "gpt-2" : NULL;
}

/* Gemma's tokenizer replaces each space, and then merges the characters of the whole text: its
 * split at spaces finds none. A character without a token becomes the tokens of its bytes. */
static bool is_gemmas(struct json_value model, const struct tokenizer_steps *changes,
                      const struct tokenizer_steps *splits)
{
    return changes->len == 1 && is_type(changes->list[0], "Replace") &&
           has_pattern(changes->list[0], "String", " ") &&
           json_has_string(changes->list[0], "content", "\u2581") && splits->len == 1 &&
           is_type(splits->list[0], "Split") && has_pattern(splits->list[0], "String", " ") &&
           !json_is_true(splits->list[0], "invert") && json_is_true(model, "byte_fallback") &&
           !json_is_true(model, "ignore_merges");
}

enum shoal_err tokenizer_rules_of_bpe(struct json_value tokenizer, bool is_modernbert,
                                      const char **name, bool *is_nfc, struct errbuf *why)
{
    struct json_value model;
    const struct tokenizer_steps steps = steps_of(tokenizer, "pre_tokenizer", "pretokenizers");
    const struct tokenizer_steps changes = steps_of(tokenizer, "normalizer", "normalizers");
    if (!json_given(tokenizer, "model", &model) ||
        json_string_or(model, "continuing_subword_prefix", "").len > 0 ||
        json_string_or(model, "end_of_word_suffix", "").len > 0) {
        return refuse("model", why);
    }
    if (is_modernbert && is_gemmas(model, &changes, &steps)) {
        *name = TOKENIZER_RULE_GEMMA;
        return SHOAL_OK;
    }
    if (is_modernbert && changes.len == 1 && is_type(changes.list[0], "NFC")) {
        *is_nfc = true;
    } else if (changes.len > 0) {
        return refuse("normalizer", why);
    }
    *name = split_rule(&steps, json_is_true(model, "ignore_merges"));
    if (is_modernbert && json_is_true(model, "ignore_merges") && splits_by(&steps, O200K_SPLIT)) {
        *name = O200K_RULE;
    }
    return *name == NULL ? refuse("pre_tokenizer", why) : SHOAL_OK;
}

/* --- Unigram and WordPiece -------------------------------------------------------------------- */

/* libllama drops blanks at both ends and takes several for one, as SentencePiece does. */
static bool only_drops_blanks(struct json_value step)
{
    return is_type(step, "Strip") ||
           (is_type(step, "Replace") && has_pattern(step, "Regex", " {2,}") &&
            (json_has_string(step, "content", " ") || json_has_string(step, "content", "\u2581")));
}

static bool marks_word_starts(struct json_value step)
{
    return is_type(step, "Metaspace") && given_flag(step, "add_prefix_space", true) &&
           !json_has_string(step, "prepend_scheme", "never");
}

enum shoal_err tokenizer_rules_of_unigram(struct json_value tokenizer, struct slice *charsmap,
                                          struct errbuf *why)
{
    const struct tokenizer_steps changes = steps_of(tokenizer, "normalizer", "normalizers");
    const struct tokenizer_steps splits = steps_of(tokenizer, "pre_tokenizer", "pretokenizers");
    struct json_value model;
    *charsmap = slice_make(NULL, 0);
    for (size_t i = 0; i < changes.len; i++) {
        if (i == STEPS_MAX ||
            (!only_drops_blanks(changes.list[i]) &&
             !json_get_string(changes.list[i], "precompiled_charsmap", charsmap))) {
            return refuse("normalizer", why);
        }
    }
    const size_t last = splits.len == 2 && is_type(splits.list[0], "WhitespaceSplit") ? 1 : 0;
    if (splits.len != last + 1 || !marks_word_starts(splits.list[last])) {
        return refuse("pre_tokenizer", why);
    }
    return json_given(tokenizer, "model", &model) && json_is_true(model, "byte_fallback")
               ? refuse("byte_fallback", why)
               : SHOAL_OK;
}

enum shoal_err tokenizer_rules_of_word_piece(struct json_value tokenizer, struct errbuf *why)
{
    const struct tokenizer_steps changes = steps_of(tokenizer, "normalizer", "normalizers");
    const struct tokenizer_steps splits = steps_of(tokenizer, "pre_tokenizer", "pretokenizers");
    struct json_value model;
    if (changes.len != 1 || !is_type(changes.list[0], "BertNormalizer") ||
        !given_flag(changes.list[0], "handle_chinese_chars", true)) {
        return refuse("normalizer", why);
    }
    if (splits.len > 1 || (splits.len == 1 && !is_type(splits.list[0], "BertPreTokenizer"))) {
        return refuse("pre_tokenizer", why);
    }
    return json_given(tokenizer, "model", &model) &&
                   slice_is(json_string_or(model, "continuing_subword_prefix", "##"), "##")
               ? SHOAL_OK
               : refuse("model", why);
}

/* --- special tokens --------------------------------------------------------------------------- */

size_t tokenizer_rules_marks(struct json_value tokenizer, const char *form,
                             struct slice marks[TOKENIZER_MARKS_MAX])
{
    const struct tokenizer_steps steps = steps_of(tokenizer, "post_processor", "processors");
    for (size_t i = 0; i < steps.len && i < STEPS_MAX; i++) {
        struct json_value list;
        struct json_value v;
        if (json_given(steps.list[i], form, &list)) {
            struct json_iter it = json_iter(list);
            for (size_t n = 0; n < TOKENIZER_MARKS_MAX && json_next(&it, NULL, &v); n++) {
                marks[n] = json_given(v, "SpecialToken", &v) ? json_string_or(v, "id", "?")
                                                             : SLICE_LIT("");
            }
            return json_len(list);
        }
    }
    return 0;
}
