#include "rag/question/phrase.h"

#include "base/buf.h"
#include "base/utf8.h"

#include <assert.h>
#include <string.h>

/* --- words ---------------------------------------------------------------------------------- */

/* Around a word, and not part of it. */
static bool is_around(uint32_t code)
{
    static const uint32_t marks[] = { 0xA1,   0xAB,   0xBB,   0xBF,   0x2018, 0x2019, 0x201C,
                                      0x201D, 0x201E, 0x2026, 0x2039, 0x203A, 0xFF1F };
    for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]); i++) {
        if (code == marks[i]) {
            return true;
        }
    }
    return code != 0 && code < 0x80 && strchr(".,;:?!\"'`", (int)code) != NULL;
}

static struct slice trim(struct slice s, bool *comma)
{
    size_t begin = 0;
    while (begin < s.len) { /* ".profile" begins with its stop */
        const struct utf8_step step = utf8_step(s.data + begin, s.len - begin);
        if (step.kind != UTF8_CHAR || !is_around(step.code) || step.code == '.') {
            break;
        }
        begin += step.len;
    }
    size_t end = s.len;
    while (end > begin) {
        const size_t last = utf8_cut(s, end - 1);
        const struct utf8_step step = utf8_step(s.data + last, end - last);
        if (step.kind != UTF8_CHAR || !is_around(step.code)) {
            break;
        }
        *comma = *comma || step.code == ',';
        end = last;
    }
    return slice_make(s.data + begin, end - begin);
}

static void fold(struct phrase_word *w)
{
    size_t len = 0;
    for (size_t at = 0; at < w->text.len && len < PHRASE_WORD_BYTES_MAX;) {
        const struct utf8_step step = utf8_step(w->text.data + at, w->text.len - at);
        const uint32_t code = step.kind == UTF8_CHAR ? utf8_fold(step.code) : '?';
        w->folded[len++] = (char)(code == 0x2019 ? '\'' : code < 0x80 ? code : '?');
        at += step.len;
    }
    w->folded[len] = '\0';
}

static bool add_word(struct phrase_words *w, struct slice text)
{
    if (w->len == PHRASE_WORDS_MAX) {
        return false;
    }
    w->list[w->len] = (struct phrase_word){ .text = text };
    fold(&w->list[w->len++]);
    return true;
}

/* Its text is empty and stands behind its word, so that a range may begin or end with it. */
static bool add_comma(struct phrase_words *w, const char *at)
{
    if (w->len == PHRASE_WORDS_MAX) {
        return false;
    }
    w->list[w->len++] = (struct phrase_word){ .text = { at, 0 }, .folded = "," };
    return true;
}

/* Bytes of "l'" and the like that the word begins with. */
static size_t article_len(struct slice word)
{
    for (size_t at = 0; at < word.len && at < 3;) {
        const struct utf8_step step = utf8_step(word.data + at, word.len - at);
        at += step.len;
        if (step.code == '\'' || step.code == 0x2019) {
            return word.len - at > 2 ? at : 0;
        }
    }
    return 0;
}

bool phrase__split(struct slice text, struct phrase_words *out)
{
    out->len = 0;
    for (size_t at = 0; at < text.len;) {
        size_t end = at;
        while (end < text.len && strchr(" \t\r\n", text.data[end]) == NULL) {
            end++;
        }
        bool comma = false;
        const struct slice word = trim(slice_make(text.data + at, end - at), &comma);
        const size_t article = article_len(word);
        if ((article > 0 && !add_word(out, slice_make(word.data, article))) ||
            (word.len > 0 && !add_word(out, slice_make(word.data + article, word.len - article))) ||
            (comma && !add_comma(out, word.data + word.len))) {
            return false;
        }
        at = end + 1;
    }
    return true;
}

struct slice phrase__text(const struct phrase_words *words, struct phrase_range range)
{
    assert(range.begin < range.end && range.end <= words->len);
    const char *first = words->list[range.begin].text.data;
    const struct slice last = words->list[range.end - 1].text;
    return slice_make(first, (size_t)(last.data + last.len - first));
}

/* --- patterns ------------------------------------------------------------------------------- */

static bool is_one_of(const char *list, size_t list_len, const char *word)
{
    const size_t len = strlen(word);
    for (const char *at = list, *end = list + list_len; at < end;) {
        const char *bar = memchr(at, '|', (size_t)(end - at));
        const char *stop = bar == NULL ? end : bar;
        if ((size_t)(stop - at) == len && memcmp(at, word, len) == 0) {
            return true;
        }
        at = stop + 1;
    }
    return false;
}

bool phrase__has(const char *list, const struct phrase_word *word)
{
    return is_one_of(list, strlen(list), word->folded);
}

/* "faster", "teurer", "more". */
static bool compares(const struct phrase_word *word)
{
    const size_t len = strlen(word->folded);
    return (len > 4 && strcmp(word->folded + len - 2, "er") == 0) ||
           phrase__has("more|less|worse|mehr", word);
}

struct phrase_reading {
    const struct phrase_words *words;
    size_t end; /* of the words that count */
};

/* Do the words from `at` on fit the pattern, all of both? *m has what was read so far. */
static bool fits(const struct phrase_reading *r, const char *pattern, size_t at,
                 struct phrase_match *m)
{
    pattern += strspn(pattern, " ");
    if (*pattern == '\0') {
        return at == r->end;
    }
    const struct phrase_match before = *m;
    const size_t len = strcspn(pattern, " ");
    const char *rest = pattern + len;
    const char sign = len == 1 ? *pattern : '\0';
    const bool is_subject = sign == '_';
    if (sign == '?') {
        return at < r->end && fits(r, rest, at + 1, m);
    }
    if (is_subject || sign == '*' || sign == '.' || sign == '+' || sign == '@') {
        const size_t most = is_subject || sign == '*' ? r->end : at + 1;
        if (at == r->end || (sign == '+' && !compares(&r->words->list[at])) ||
            (sign == '@' && strstr(r->words->list[at].folded, "'s") == NULL)) {
            return false;
        }
        for (size_t end = at + 1; end <= most; end++) {
            *m = before;
            if (is_subject) {
                assert(m->subjects_len < PHRASE_SUBJECTS_MAX);
                m->subjects[m->subjects_len++] = (struct phrase_range){ at, end };
            } else {
                m->rest.begin = m->rest.end == 0 ? at : m->rest.begin;
                m->rest.end = end;
            }
            if (fits(r, rest, end, m)) {
                return true;
            }
        }
        return false;
    }
    const bool may_miss = pattern[len - 1] == '?';
    if (at < r->end && is_one_of(pattern, len - may_miss, r->words->list[at].folded) &&
        fits(r, rest, at + 1, m)) {
        return true;
    }
    *m = before;
    return may_miss && fits(r, rest, at, m);
}

bool phrase__fits(const char *pattern, const struct phrase_words *words, struct phrase_range range,
                  struct phrase_match *out)
{
    const struct phrase_reading r = { .words = words, .end = range.end };
    struct phrase_match m = { .subjects_len = 0 };
    if (!fits(&r, pattern, range.begin, &m)) {
        return false;
    }
    *out = m;
    return true;
}

enum shoal_err phrase__replace(struct slice text, struct slice old, const char *before,
                               struct slice with, const char *behind, struct arena *arena,
                               struct slice *out)
{
    const size_t at = (size_t)(old.data - text.data);
    struct buf made;
    buf_init(&made, text.len + with.len + strlen(before) + strlen(behind));
    (void)buf_append(&made, text.data, at);
    (void)buf_append_str(&made, before);
    (void)buf_append_slice(&made, with);
    (void)buf_append_str(&made, behind);
    (void)buf_append(&made, old.data + old.len, text.len - at - old.len);
    return buf_keep(&made, arena, out);
}

bool phrase__opens(const char *list, struct slice text)
{
    enum { OPENING_BYTES_MAX = 24 };
    struct phrase_words words;
    text.len = text.len < OPENING_BYTES_MAX ? text.len : OPENING_BYTES_MAX;
    return phrase__split(text, &words) && phrase__has_at(list, &words, 0);
}
