/* How a sentence is scored against a passage; the weights are calibration.support.
 *
 * Its claim is its content words that neither the question nor the title has. A window is an item,
 * a row, or WINDOW sentences of prose in a row, with the headings and the introduction above them.
 * The best window is the one with most of the claim, and then with most of the question.
 *     claim   = window_share * (share of the claim in the window) + the rest * (share anywhere)
 *     subject = share, in the window, of the question's words that the passage has
 *     support = claim * (subject_free + (1 - subject_free) * subject)
 * An item or a row must have all of both, and any window the claim's numbers: else it speaks of
 * something else. */
#include "server/rag/answer/citation.h"

#include "server/rag/calibration.h"
#include "text/parts.h"
#include "text/sentence.h"
#include "text/words.h"

#include <assert.h>
#include <string.h>
#include <strings.h>

#define WINDOW 3u
#define PARTS_MAX 4096
#define MARK_DIGITS_MAX 3

/* A passage, taken apart once. */
struct source {
    struct words words; /* of its text */
    struct words title;
    struct parts parts;
    size_t *first_word; /* by part, and one behind the last: index in words.list */
};

struct citation_check {
    const struct citation_config *config;
    struct arena *arena;
    struct source *sources;
    struct words question;
    struct words answer;
};

/* --- taking apart --------------------------------------------------------------------------- */

static enum shoal_err list_sentences(struct slice text, struct arena *arena, struct sentence **out,
                                     size_t *out_len)
{
    struct sentence s;
    size_t len = 0;
    for (struct sentence_iter it = sentence_iter(text); sentence_next(&it, &s);) {
        len++;
    }
    *out = arena_array(arena, len, sizeof(**out));
    *out_len = 0;
    if (*out == NULL) {
        return SHOAL_ENOMEM;
    }
    for (struct sentence_iter it = sentence_iter(text); sentence_next(&it, &s);) {
        (*out)[(*out_len)++] = s;
    }
    return SHOAL_OK;
}

static enum shoal_err source_init(struct citation_check *c, size_t i)
{
    const struct citation_source *from = &c->config->sources[i];
    struct source *s = &c->sources[i];
    enum shoal_err rc = words_of(from->text, c->arena, &s->words);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = words_of(from->title, c->arena, &s->title);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = parts_of(from->text, PARTS_MAX, c->arena, &s->parts);
    if (rc != SHOAL_OK) {
        return rc;
    }
    s->first_word = arena_array(c->arena, s->parts.len + 1, sizeof(*s->first_word));
    if (s->first_word == NULL) {
        return SHOAL_ENOMEM;
    }
    size_t w = 0;
    for (size_t p = 0; p < s->parts.len; p++) {
        s->first_word[p] = w;
        while (w < s->words.len && s->words.list[w].begin < s->parts.list[p].end) {
            w++;
        }
    }
    s->first_word[s->parts.len] = w;
    return SHOAL_OK;
}

/* --- marks ---------------------------------------------------------------------------------- */

/* A mark "[12]" at `at`: its number and its end; false when there is none. */
static bool read_mark(struct slice text, size_t at, uint32_t *number, size_t *end)
{
    if (text.data[at] != '[') {
        return false;
    }
    uint32_t n = 0;
    size_t digits = 0;
    for (at++; at < text.len && text.data[at] >= '0' && text.data[at] <= '9'; at++, digits++) {
        if (digits == MARK_DIGITS_MAX) {
            return false;
        }
        n = n * 10 + (uint32_t)(text.data[at] - '0');
    }
    if (digits == 0 || at == text.len || text.data[at] != ']') {
        return false;
    }
    *number = n;
    *end = at + 1;
    return true;
}

/* A word is the number of a mark when the bracket stands right before it. */
static bool is_mark(struct slice answer, const struct word *w)
{
    uint32_t number = 0;
    size_t end = 0;
    return w->begin > 0 && read_mark(answer, w->begin - 1, &number, &end) && end == w->end + 1;
}

/* --- scoring -------------------------------------------------------------------------------- */

/* Different words, each once. */
struct bag {
    const struct word **words;
    size_t len;
};

static void bag_add(struct bag *b, const struct word *w)
{
    for (size_t i = 0; i < b->len; i++) {
        if (b->words[i]->stem == w->stem) {
            return;
        }
    }
    b->words[b->len++] = w;
}

/* What one sentence says, and whether it is a bare yes or no. */
struct claim {
    struct bag words;   /* of content that the question has not */
    struct bag subject; /* the question's */
    enum { SAYS_NO, SAYS_YES, SAYS_MORE } says;
};

static bool is_word(struct slice text, const struct word *w, const char *wanted)
{
    const size_t len = strlen(wanted);
    return w->end - w->begin == len && strncasecmp(text.data + w->begin, wanted, len) == 0;
}

static enum shoal_err claim_of(const struct citation_check *c, const struct cited_sentence *s,
                               struct claim *out)
{
    const struct slice answer = c->config->answer;
    *out = (struct claim){
        .words.words = arena_array(c->arena, c->answer.len, sizeof(struct word *)),
        .subject.words = arena_array(c->arena, c->question.len, sizeof(struct word *)),
        .says = SAYS_MORE,
    };
    if (out->words.words == NULL || out->subject.words == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < c->question.len; i++) {
        if (c->question.list[i].content) {
            bag_add(&out->subject, &c->question.list[i]);
        }
    }
    for (size_t i = 0; i < c->answer.len; i++) {
        const struct word *w = &c->answer.list[i];
        if (w->begin < s->begin || w->end > s->end || is_mark(answer, w)) {
            continue;
        }
        if (out->says == SAYS_MORE && (is_word(answer, w, "yes") || is_word(answer, w, "no"))) {
            out->says = is_word(answer, w, "yes") ? SAYS_YES : SAYS_NO;
        }
        if (w->content && !words_has(&c->question, w->stem)) {
            bag_add(&out->words, w);
        }
    }
    return SHOAL_OK;
}

/* Parts that are read together: first..last, and what stands above them. */
struct citation_window {
    const struct source *source;
    size_t first;
    size_t last;
};

static struct citation_window window_at(const struct source *s, size_t first)
{
    struct citation_window w = { .source = s, .first = first, .last = first };
    while (!s->parts.list[first].is_separate && w.last + 1 < s->parts.len &&
           w.last - first + 1 < WINDOW && !s->parts.list[w.last + 1].is_separate) {
        w.last++;
    }
    return w;
}

static bool parts_have(const struct source *s, size_t first, size_t last, uint64_t stem)
{
    assert(first <= last && last < s->parts.len);
    const size_t from = s->first_word[first];
    const struct words words = { .list = s->words.list + from,
                                 .len = s->first_word[last + 1] - from };
    return words_has(&words, stem);
}

static bool has_above(const struct citation_window *w, uint64_t stem)
{
    const struct source *s = w->source;
    for (size_t above = s->parts.list[w->first].above; above != PART_NONE;
         above = s->parts.list[above].above) {
        if (parts_have(s, above, above, stem)) {
            return true;
        }
    }
    return false;
}

/* Share of the words that the window has; *known counts those that the passage has at all. Words of
 * the title are left out. */
static float share_of(const struct bag *b, const struct citation_window *w, bool with_above,
                      size_t *near, size_t *known)
{
    const struct source *s = w->source;
    size_t counted = 0;
    *near = 0;
    *known = 0;
    for (size_t i = 0; i < b->len; i++) {
        const uint64_t stem = b->words[i]->stem;
        if (words_has(&s->title, stem)) {
            continue;
        }
        counted++;
        *known += words_has(&s->words, stem);
        *near += parts_have(s, w->first, w->last, stem) || (with_above && has_above(w, stem));
    }
    return counted == 0 ? 0 : (float)*near / (float)counted;
}

static bool denies(const struct citation_window *w)
{
    static const char *const words[] = { "no", "not", "never", "cannot", "without", "nothing" };
    const struct source *s = w->source;
    for (size_t i = s->first_word[w->first]; i < s->first_word[w->last + 1]; i++) {
        for (size_t k = 0; k < sizeof(words) / sizeof(words[0]); k++) {
            if (is_word(s->parts.text, &s->words.list[i], words[k])) {
                return true;
            }
        }
    }
    return false;
}

/* A sentence that says nothing but yes or no. */
static float support_polar(const struct claim *claim, const struct citation_window *w)
{
    size_t near = 0;
    size_t known = 0;
    const float share = share_of(&claim->subject, w, true, &near, &known);
    return denies(w) == (claim->says == SAYS_NO) ? share : 0;
}

/* A number that stands elsewhere counts something else. */
static bool has_numbers(const struct claim *claim, const struct citation_window *w)
{
    for (size_t i = 0; i < claim->words.len; i++) {
        const struct word *word = claim->words.words[i];
        if (word->number && !parts_have(w->source, w->first, w->last, word->stem) &&
            !has_above(w, word->stem) && !words_has(&w->source->title, word->stem)) {
            return false;
        }
    }
    return true;
}

/* How far the window bears out the claim. */
static float support_by(const struct claim *claim, const struct citation_window *w)
{
    size_t near = 0;
    size_t known = 0;
    size_t subject_near = 0;
    size_t subject_known = 0;
    const float share = share_of(&claim->words, w, false, &near, &known);
    (void)share_of(&claim->subject, w, true, &subject_near, &subject_known);
    const bool is_separate = w->source->parts.list[w->first].is_separate;
    if (near == 0) {
        return 0;
    }
    const float anywhere = share * (float)known / (float)near;
    const float subject = subject_known == 0 ? 1 : (float)subject_near / (float)subject_known;
    const float support = (calibration.support.window_share * share +
                           (1 - calibration.support.window_share) * anywhere) *
                          (calibration.support.subject_free +
                           (1 - calibration.support.subject_free) * subject);
    const bool is_other = !has_numbers(claim, w) ||
                          (is_separate && (near < known || subject_near < subject_known));
    return is_other ? support * calibration.support.other_subject : support;
}

static bool contradicted(const struct source *s, const struct claim *claim)
{
    for (size_t i = 0; i < claim->words.len; i++) {
        const struct word *w = claim->words.words[i];
        if ((w->number || w->name) && !words_has(&s->words, w->stem) &&
            !words_has(&s->title, w->stem)) {
            return true;
        }
    }
    return false;
}

/* The part of the window that has most of the claim. */
static size_t best_part(const struct claim *claim, const struct citation_window *w)
{
    assert(w->last < w->source->parts.len);
    const struct bag *bag = claim->words.len > 0 ? &claim->words : &claim->subject;
    size_t best = w->first;
    size_t most = 0;
    for (size_t p = w->first; p <= w->last; p++) {
        size_t have = 0;
        for (size_t i = 0; i < bag->len; i++) {
            const uint64_t stem = bag->words[i]->stem;
            have += parts_have(w->source, p, p, stem) && !words_has(&w->source->title, stem);
        }
        if (have > most) {
            most = have;
            best = p;
        }
    }
    return best;
}

/* How a source supports a claim; fills source, support, supported and the span of *out. */
static void score_source(const struct citation_check *c, size_t source, const struct claim *claim,
                         struct cited_sentence *out)
{
    const struct source *s = &c->sources[source];
    const bool is_polar = claim->words.len == 0 && claim->says != SAYS_MORE;
    struct citation_window best = { .source = s };
    out->source = (uint32_t)source;
    out->support = 0;
    for (size_t i = 0; i < s->parts.len; i++) {
        const struct citation_window w = window_at(s, i);
        const float support = is_polar ? support_polar(claim, &w) : support_by(claim, &w);
        if (support > out->support) {
            out->support = support;
            best = w;
        }
    }
    out->supported = out->support >= calibration.support.min && !contradicted(s, claim);
    if (s->parts.len > 0) {
        const struct part *part = &s->parts.list[best_part(claim, &best)];
        out->span_begin = part->begin;
        out->span_end = part->end;
    }
}

static bool is_better(const struct cited_sentence *a, const struct cited_sentence *b)
{
    if (a->supported != b->supported) {
        return a->supported;
    }
    return a->support > b->support;
}

/* Of the sources that the sentence names, or of all when it names none, the best. */
static enum shoal_err judge_sentence(const struct citation_check *c, struct cited_sentence *s)
{
    bool named[CITATION_SOURCES_MAX] = { false };
    bool any = false;
    struct claim claim;
    enum shoal_err rc = claim_of(c, s, &claim);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t at = s->begin; at < s->end; at++) {
        uint32_t number = 0;
        size_t end = 0;
        if (read_mark(c->config->answer, at, &number, &end) && number >= 1 &&
            number <= c->config->sources_len) {
            named[number - 1] = true;
            any = true;
        }
    }
    struct cited_sentence best = *s;
    best.source = CITATION_NONE;
    for (size_t i = 0; i < c->config->sources_len; i++) {
        struct cited_sentence tried = *s;
        if (any && !named[i]) {
            continue;
        }
        score_source(c, i, &claim, &tried);
        tried.cited = any;
        /* A source that is not named and has nothing of the sentence is none. */
        if ((any || tried.support > 0) &&
            (best.source == CITATION_NONE || is_better(&tried, &best))) {
            best = tried;
        }
    }
    *s = best;
    return SHOAL_OK;
}

/* --- the answer ----------------------------------------------------------------------------- */

static bool has_content(struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        unsigned char c = (unsigned char)text.data[i];
        if ((c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') ||
            c >= 0x80) {
            return true;
        }
    }
    return false;
}

/* Marks that stand behind the full stop belong to the sentence before them. */
static bool is_only_marks(struct slice answer, const struct sentence *s)
{
    size_t at = s->begin;
    while (at < s->end) {
        uint32_t number = 0;
        size_t end = 0;
        if (read_mark(answer, at, &number, &end)) {
            at = end;
        } else if (strchr(" .,;", answer.data[at]) != NULL) {
            at++;
        } else {
            return false;
        }
    }
    return true;
}

static enum shoal_err split_answer(const struct citation_check *c, struct cited_sentence **out,
                                   size_t *out_len, struct errbuf *why)
{
    struct sentence *list = NULL;
    size_t len = 0;
    enum shoal_err rc = list_sentences(c->config->answer, c->arena, &list, &len);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (len > CITATION_SENTENCES_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "the answer has %zu sentences; at most %u are checked",
                       len, CITATION_SENTENCES_MAX);
    }
    struct cited_sentence *sentences = arena_array(c->arena, len, sizeof(*sentences));
    if (sentences == NULL) {
        return SHOAL_ENOMEM;
    }
    size_t kept = 0;
    for (size_t i = 0; i < len; i++) {
        if (kept > 0 && is_only_marks(c->config->answer, &list[i])) {
            sentences[kept - 1].end = list[i].end;
            continue;
        }
        if (has_content(
                slice_make(c->config->answer.data + list[i].begin, list[i].end - list[i].begin))) {
            sentences[kept++] = (struct cited_sentence){ .begin = list[i].begin,
                                                         .end = list[i].end,
                                                         .source = CITATION_NONE };
        }
    }
    *out = sentences;
    *out_len = kept;
    return SHOAL_OK;
}

static enum shoal_err read_sources(struct citation_check *c, struct errbuf *why)
{
    const struct citation_config *config = c->config;
    if (config->sources_len > CITATION_SOURCES_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "%zu passages; at most %u can be cited",
                       config->sources_len, CITATION_SOURCES_MAX);
    }
    c->sources = arena_array(c->arena, config->sources_len, sizeof(*c->sources));
    enum shoal_err rc = c->sources == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    for (size_t i = 0; i < config->sources_len && rc == SHOAL_OK; i++) {
        rc = source_init(c, i);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = words_of(config->question, c->arena, &c->question);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return words_of(config->answer, c->arena, &c->answer);
}

enum shoal_err citation_check(const struct citation_config *config, struct arena *arena,
                              struct cited_sentence **out, size_t *out_len, struct errbuf *why)
{
    *out = NULL;
    *out_len = 0;
    struct citation_check c = { .config = config, .arena = arena };
    struct cited_sentence *sentences = NULL;
    size_t len = 0;
    enum shoal_err rc = read_sources(&c, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = split_answer(&c, &sentences, &len, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < len; i++) {
        rc = judge_sentence(&c, &sentences[i]);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    *out = sentences;
    *out_len = len;
    return SHOAL_OK;
}

enum shoal_err citation_has_words(struct slice sentence, struct slice wanted, struct arena *arena,
                                  bool *out)
{
    struct words said;
    struct words needed;
    enum shoal_err rc = words_of(sentence, arena, &said);
    rc = rc == SHOAL_OK ? words_of(wanted, arena, &needed) : rc;
    *out = rc == SHOAL_OK && needed.len > 0;
    for (size_t i = 0; *out && i < needed.len; i++) {
        *out = words_has(&said, needed.list[i].stem);
    }
    return rc;
}
