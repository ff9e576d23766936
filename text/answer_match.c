/* All rules work on normalized text: folded words and numbers with one blank before and behind
 * each. One such text contains another as whole words exactly if it contains its bytes. */
#include "text/answer_match.h"

#include "base/arena.h"
#include "base/buf.h"
#include "base/order.h"
#include "base/utf8.h"
#include "text/words.h"

#include <math.h>
#include <stdlib.h>
#include <utf8proc.h>

#define SCRATCH_BYTES_MAX (256u << 20)
#define DECOMPOSED_MAX 20 /* U+FDFA becomes 18 characters. */
#define EVIDENCE_SHARE 0.7
#define REFERENCE_WORDS_MIN 3
/* Shoal begins a quote with these words. */
#define QUOTE_LEAD " the documents say "

const char *const match_rule_names[MATCH_RULES] = {
    "any", "all", "most", "number", "yes-no", "evidence", "reference",
};

/* After a failure, which `rc` keeps, every text is empty. */
struct matcher {
    struct arena arena;
    enum shoal_err rc;
};

/* --- normalized text -------------------------------------------------------------------------- */

enum char_class { CLASS_OTHER, CLASS_LETTER, CLASS_DIGIT, CLASS_IDEOGRAPH };

static bool is_digit_at(struct slice text, size_t at)
{
    return at < text.len && text.data[at] >= '0' && text.data[at] <= '9';
}

static size_t count_digits(struct slice text, size_t at)
{
    size_t len = 0;
    while (is_digit_at(text, at + len)) {
        len++;
    }
    return len;
}

static enum char_class class_of(utf8proc_int32_t code)
{
    const utf8proc_category_t category = utf8proc_category(code);
    if (code >= '0' && code <= '9') {
        return CLASS_DIGIT;
    }
    if (category < UTF8PROC_CATEGORY_LU || category > UTF8PROC_CATEGORY_NO) {
        return CLASS_OTHER;
    }
    const bool is_thai = code >= 0x0E00 && code <= 0x0E7F;
    return is_thai || utf8_is_ideograph((uint32_t)code) ? CLASS_IDEOGRAPH : CLASS_LETTER;
}

/* Appends a character without case and accents, and returns the class of the last one written. */
static enum char_class append_folded(struct buf *out, uint32_t code, enum char_class before)
{
    utf8proc_int32_t parts[DECOMPOSED_MAX];
    int state = 0;
    const utf8proc_ssize_t len = utf8proc_decompose_char(
        (utf8proc_int32_t)code, parts, DECOMPOSED_MAX,
        UTF8PROC_DECOMPOSE | UTF8PROC_COMPAT | UTF8PROC_CASEFOLD, &state);
    for (utf8proc_ssize_t i = 0; i < len && i < DECOMPOSED_MAX; i++) {
        if (utf8proc_get_property(parts[i])->combining_class != 0) {
            continue;
        }
        const enum char_class class = class_of(parts[i]);
        if (class != CLASS_OTHER) {
            utf8proc_uint8_t bytes[4];
            (void)buf_append_str(out, class != before || class == CLASS_IDEOGRAPH ? " " : "");
            (void)buf_append(out, bytes, (size_t)utf8proc_encode_char(parts[i], bytes));
        }
        before = class;
    }
    return before;
}

/* The result is terminated. A text without words becomes one blank. */
static struct slice normalize(struct matcher *m, struct slice text)
{
    struct buf out;
    enum char_class before = CLASS_OTHER;
    buf_init(&out, SCRATCH_BYTES_MAX);
    for (size_t at = 0; at < text.len;) {
        const char c = text.data[at];
        const size_t digits = c == '[' || c == '.' || c == ',' ? count_digits(text, at + 1) : 0;
        const struct utf8_step step = utf8_step(text.data + at, text.len - at);
        at += step.len;
        if (c == '[' && digits > 0 && at + digits < text.len && text.data[at + digits] == ']') {
            at += digits + 1;
            before = CLASS_OTHER;
        } else if (before == CLASS_DIGIT && c == '.' && digits > 0) {
            (void)buf_append_char(&out, c);
        } else if (before != CLASS_DIGIT || c != ',' || digits != 3) {
            before = append_folded(&out, step.kind == UTF8_CHAR ? step.code : ' ', before);
        }
    }
    (void)buf_append_char(&out, ' ');
    struct slice normal = { 0 };
    const enum shoal_err rc = buf_keep(&out, &m->arena, &normal);
    m->rc = m->rc != SHOAL_OK ? m->rc : rc;
    return m->rc == SHOAL_OK ? normal : SLICE_LIT(" ");
}

/* --- texts and numbers ------------------------------------------------------------------------ */

/* An accepted text may begin with an article or a preposition that a right answer lacks. */
static const char *skip_articles(const char *normal)
{
    static const char articles[] = " a an the le la les l un une des de du d au aux en dans pour "
                                   "pendant sur der die das ein eine el los las ";
    for (;;) {
        const char *end = strchr(normal + 1, ' ');
        if (end == NULL || end[1] == '\0' ||
            memmem(articles, sizeof(articles) - 1, normal, (size_t)(end - normal) + 1) == NULL) {
            return normal;
        }
        normal = end;
    }
}

static size_t count_contained(struct matcher *m, const struct answer_key *key, struct slice normal)
{
    size_t found = 0;
    for (size_t i = 0; i < key->accepted_len; i++) {
        const char *wanted = skip_articles(normalize(m, key->accepted[i]).data);
        found += memmem(normal.data, normal.len, wanted, strlen(wanted)) != NULL;
    }
    return found;
}

/* A wrong number in the answer's own words is not mended by a quote behind them. */
static bool has_texts(struct matcher *m, const struct answer_key *key, struct slice normal)
{
    const char *quote = strstr(normal.data, QUOTE_LEAD);
    const char *digit = strpbrk(normal.data, "0123456789");
    if (quote != NULL && digit != NULL && digit < quote &&
        count_contained(m, key, slice_make(normal.data, (size_t)(quote - normal.data) + 1)) == 0) {
        return false;
    }
    const size_t contained = count_contained(m, key, normal);
    return key->rule == MATCH_ALL    ? contained == key->accepted_len
           : key->rule == MATCH_MOST ? 2 * contained >= key->accepted_len
                                     : contained > 0;
}

/* `wanted` may have been rounded to two places or more, and a share may be given in per cent. */
static bool has_number(struct slice normal, struct slice wanted)
{
    const char *digits = strpbrk(wanted.data, "0123456789");
    if (digits == NULL) {
        return false;
    }
    const double value = strtod(digits, NULL);
    const char *point = digits + strspn(digits, "0123456789");
    const size_t places = *point == '.' ? strspn(point + 1, "0123456789") : 0;
    const double error = 0.6 * pow(10, -(double)(places > 2 ? places : 2));
    for (size_t at = 1; at < normal.len; at++) {
        if (normal.data[at - 1] == ' ' && is_digit_at(normal, at)) {
            const double found = strtod(normal.data + at, NULL);
            if (fabs(found - value) <= error || (value < 1 && fabs(found / 100 - value) <= error)) {
                return true;
            }
        }
    }
    return false;
}

/* The word must stand alone: "No one knows" does not say no. */
static bool begins_with_word(struct matcher *m, struct slice answer, struct slice wanted)
{
    for (size_t begin = 0, end = 0; begin < answer.len; begin = ++end) {
        while (end < answer.len && strchr(",.:;!-\n", answer.data[end]) == NULL) {
            end++;
        }
        const struct slice clause = normalize(m, slice_make(answer.data + begin, end - begin));
        if (clause.len > 1) {
            return slice_equal(clause, wanted);
        }
    }
    return false;
}

/* --- shared words ----------------------------------------------------------------------------- */

/* The stems of a text's content words: sorted, and each once. */
struct stem_set {
    uint64_t *stems;
    size_t len;
};

static bool has_stem(struct stem_set set, uint64_t stem)
{
    return set.len > 0 && bsearch(&stem, set.stems, set.len, sizeof(stem), order_u64) != NULL;
}

static struct stem_set stems_of(struct matcher *m, struct slice normal, struct stem_set except)
{
    struct words words = { 0 };
    m->rc = m->rc != SHOAL_OK ? m->rc : words_of(normal, &m->arena, &words);
    struct stem_set set = { .stems = arena_array(&m->arena, words.len + 1, sizeof(*set.stems)) };
    if (m->rc != SHOAL_OK || set.stems == NULL) {
        m->rc = SHOAL_ENOMEM;
        return set;
    }
    size_t len = 0;
    for (size_t i = 0; i < words.len; i++) {
        if (words.list[i].content && !has_stem(except, words.list[i].stem)) {
            set.stems[len++] = words.list[i].stem;
        }
    }
    qsort(set.stems, len, sizeof(*set.stems), order_u64);
    for (size_t i = 0; i < len; i++) {
        if (i == 0 || set.stems[i] != set.stems[set.len - 1]) {
            set.stems[set.len++] = set.stems[i];
        }
    }
    return set;
}

static bool shares_words(struct matcher *m, const struct answer_key *key, struct slice normal)
{
    const struct stem_set none = { 0 };
    const bool is_evidence = key->rule == MATCH_EVIDENCE;
    const struct stem_set asked = is_evidence ? none
                                              : stems_of(m, normalize(m, key->question), none);
    const struct stem_set said = stems_of(m, normal, asked);
    for (size_t i = 0; i < key->accepted_len; i++) {
        const struct stem_set wanted = stems_of(m, normalize(m, key->accepted[i]), asked);
        size_t shared = 0;
        for (size_t k = 0; k < wanted.len; k++) {
            shared += has_stem(said, wanted.stems[k]);
        }
        if (is_evidence ? shared > 1 && (double)shared >= EVIDENCE_SHARE * (double)wanted.len
                        : shared >= REFERENCE_WORDS_MIN &&
                              (2 * shared >= said.len || 2 * shared >= wanted.len)) {
            return true;
        }
    }
    return false;
}

/* --- the rules -------------------------------------------------------------------------------- */

/* Returns what the rule wants of an accepted text that does not suit it, or NULL. */
static const char *find_misfit(enum match_rule rule, struct slice normal)
{
    if (rule == MATCH_NUMBER && strpbrk(normal.data, "0123456789") == NULL) {
        return "a number";
    }
    if (rule == MATCH_YES_NO && !slice_is(normal, " yes ") && !slice_is(normal, " no ")) {
        return "yes or no";
    }
    return normal.len > 1 ? NULL : "a word or a number";
}

enum shoal_err answer_key_check(const struct answer_key *key, struct errbuf *why)
{
    struct matcher m = { .rc = SHOAL_OK };
    arena_init(&m.arena, SCRATCH_BYTES_MAX);
    for (size_t i = 0; i < key->accepted_len && m.rc == SHOAL_OK; i++) {
        const char *wanted = find_misfit(key->rule, normalize(&m, key->accepted[i]));
        if (m.rc == SHOAL_OK && wanted != NULL) {
            m.rc = err_set(why, SHOAL_EINVAL, "accepted answer %zu: the rule \"%s\" wants %s",
                           i + 1, match_rule_names[key->rule], wanted);
        }
    }
    arena_release(&m.arena);
    return m.rc;
}

static bool matches(struct matcher *m, const struct answer_key *key, struct slice answer)
{
    const struct slice normal = normalize(m, answer);
    if (key->rule == MATCH_ANY || key->rule == MATCH_ALL || key->rule == MATCH_MOST) {
        return has_texts(m, key, normal);
    }
    if (key->rule == MATCH_EVIDENCE || key->rule == MATCH_REFERENCE) {
        return shares_words(m, key, normal);
    }
    for (size_t i = 0; i < key->accepted_len; i++) {
        const struct slice wanted = normalize(m, key->accepted[i]);
        if (key->rule == MATCH_NUMBER ? has_number(normal, wanted)
                                      : begins_with_word(m, answer, wanted)) {
            return true;
        }
    }
    return false;
}

enum shoal_err answer_match(const struct answer_key *key, struct slice answer, bool *is_right)
{
    struct matcher m = { .rc = SHOAL_OK };
    arena_init(&m.arena, SCRATCH_BYTES_MAX);
    *is_right = key->accepted_len > 0 && matches(&m, key, answer) && m.rc == SHOAL_OK;
    arena_release(&m.arena);
    return m.rc;
}
