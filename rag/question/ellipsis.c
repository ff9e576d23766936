#include "rag/question/ellipsis.h"

#include "base/scan.h"
#include "base/scope.h"
#include "rag/calibration.h"
#include "rag/question/telling.h"
#include "text/code.h"

#include <ctype.h>
#include <math.h>

#define NEW_WORDS_MAX 6
#define UNOPENED_WORDS_MAX 3
#define SLOT_WORDS_MAX 3
#define SLOTS_MAX 63

static const char *const openings[] = {
    "and|but? what|how about _", "and|und? was ist mit _",       "and? the? same for|with _",
    "et? pareil pour _",         "and|or|und|et|y just|only? _",
};
static const char prepositions[] = "on|in|at|for|with|without|under|from|to|bei|fur|mit|auf|ohne|"
                                   "pour|en|avec|sur|dans|sans|para|con|sin";
static const char articles[] = "the|a|an|my|our|der|die|das|den|dem|le|la|les|l'|el|los|las";
/* A turn with one of these is a question of its own, or points at something. */
static const char of_sentences[] =
    "who|what|what's|when|where|why|how|which|if|is|are|was|were|do|does|did|can|i|you|we|it|its|"
    "they|them|their|he|his|she|her|that|this|there|wer|wann|wo|wie|warum|wenn|ist|ich|es|qui|que|"
    "quand|comment|combien|quel|quelle|si|est|il|je|sa|son|ses|quien|cuando|donde|como|cuanto|cual|"
    "su|,";

/* --- the turn --------------------------------------------------------------------------------- */

static struct slice without_genitive(struct slice text)
{
    text.len -= text.len > 2 && line_begins(line_from(text, text.len - 2), "'s") ? 2 : 0;
    return text;
}

static struct phrase_range without_opening(const struct phrase_words *turn)
{
    struct phrase_range rest = { 0, turn->len };
    struct phrase_match m;
    rest.end -= rest.end > 1 && phrase__has_at("too|auch|aussi|tambien", turn, rest.end - 1);
    for (size_t i = 0; i < sizeof(openings) / sizeof(openings[0]); i++) {
        if (phrase__fits(openings[i], turn, rest, &m)) {
            return m.subjects[0];
        }
    }
    return rest;
}

bool ellipsis_is_preposition(struct slice word)
{
    struct phrase_word folded = { .text = word };
    (void)slice_put(folded.folded, sizeof(folded.folded), 0, word);
    return phrase__has(prepositions, &folded);
}

bool ellipsis_find(const struct phrase_words *turn, bool asks, struct ellipsis *out)
{
    struct phrase_range r = without_opening(turn);
    const size_t begin = r.begin;
    const bool is_opened = r.end - r.begin < turn->len;
    const bool has_preposition = r.end - r.begin > 1 && phrase__has_at(prepositions, turn, r.begin);
    r.begin += has_preposition;
    r.begin += r.end - r.begin > 1 && phrase__has_at(articles, turn, r.begin);
    for (size_t i = r.begin; i < r.end; i++) {
        if (phrase__has_at(of_sentences, turn, i)) {
            return false;
        }
    }
    /* Words that nothing marks as a follow-up may be a new question. */
    if (!telling_is_any(turn, r.begin) || (!is_opened && (!asks || r.begin == 0)) ||
        r.end - r.begin > (is_opened ? NEW_WORDS_MAX : UNOPENED_WORDS_MAX)) {
        return false;
    }
    *out = (struct ellipsis){ .words = without_genitive(phrase__text(turn, r)),
                              .lead = r.begin > begin ? turn->list[begin].folded : NULL,
                              .len = r.end - r.begin };
    if (has_preposition) {
        out->preposition = phrase__text(turn, (struct phrase_range){ begin, r.begin });
    }
    return true;
}

/* --- what it replaces ------------------------------------------------------------------------- */

enum word_form { FORM_PLAIN, FORM_NUMBER, FORM_IDENTIFIER, FORM_NAME };

static enum word_form form_of(struct slice text, bool begins_sentence)
{
    if (isdigit((unsigned char)text.data[0])) {
        return FORM_NUMBER;
    }
    if (code_is_identifier(text) || memchr(text.data, ':', text.len) != NULL) {
        return FORM_IDENTIFIER;
    }
    return !begins_sentence && isupper((unsigned char)text.data[0]) ? FORM_NAME : FORM_PLAIN;
}

/* "Ben Ortiz" is one name, but "Debian 12" has two parts. */
static bool is_within_name(const struct phrase_words *words, size_t i)
{
    return i > 0 && i < words->len && telling_is_name(words, i - 1) && telling_is_name(words, i) &&
           without_genitive(words->list[i - 1].text).len == words->list[i - 1].text.len;
}

/* Returns where the slot begins with its preposition, if the new words have that too. Before the
 * same words, as in "And with breakfast?", any preposition will do. */
static size_t with_preposition(const struct ellipsis *e, const struct phrase_words *words,
                               struct phrase_range slot)
{
    if (e->preposition.len == 0) {
        return slot.begin;
    }
    const size_t article = slot.begin - phrase__has_at(articles, words, slot.begin - 1);
    const char *leads = slice_equal(phrase__text(words, slot), e->words) ? prepositions : e->lead;
    return phrase__has_at(leads, words, article - 1) ? article - 1 : slot.begin;
}

/* Returns what the words gain in likeness by their form and their place. */
static float bonus_of(const struct ellipsis *e, const struct phrase_words *words,
                      struct phrase_range slot, struct slice subject)
{
    const struct slice text = phrase__text(words, slot);
    const enum word_form form = form_of(e->words, false);
    /* "The toaster" is like "the Brook kettle" that the talk is about, whatever the two mean. */
    const bool is_like_subject = e->lead != NULL && e->preposition.len == 0 &&
                                 slice_equal(text, subject) && telling_is_name(words, slot.begin) &&
                                 phrase__has_at(articles, words, slot.begin - 1);
    const bool has_form = is_like_subject ||
                          (form != FORM_PLAIN && form == form_of(text, slot.begin == 0));
    const float extra_words = fabsf((float)(slot.end - slot.begin) - (float)e->len);
    const bool has_preposition = with_preposition(e, words, slot) < slot.begin;
    const bool begins_noun = phrase__has_at(prepositions, words, slot.begin - 1) ||
                             phrase__has_at(articles, words, slot.begin - 1) ||
                             phrase__has_at("do|does|did|most|least", words, slot.begin - 1);
    return calibration.ellipsis.form_bonus * (float)has_form +
           calibration.ellipsis.preposition_bonus * (float)has_preposition +
           calibration.ellipsis.noun_bonus * (float)begins_noun -
           calibration.ellipsis.length_penalty * extra_words;
}

/* Finds the run of telling words that is most like the new ones. It is empty if there is none. */
static enum shoal_err find_slot(const struct ellipsis *e, const struct phrase_words *words,
                                struct slice subject, const struct likeness *likeness,
                                struct phrase_range *out, float *worth)
{
    struct slice texts[SLOTS_MAX + 1] = { e->words };
    struct phrase_range slots[SLOTS_MAX + 1];
    float cosines[SLOTS_MAX + 1];
    size_t len = 1;
    for (struct phrase_range r = { 0, 0 }; r.begin < words->len; r.end = ++r.begin) {
        /* New words behind a preposition or an article replace no verb. */
        const bool is_verb = e->lead != NULL && phrase__has_at("i|you|we", words, r.begin - 1);
        while (!is_verb && r.end < words->len && r.end - r.begin < SLOT_WORDS_MAX &&
               len <= SLOTS_MAX && telling_is(words, r.end++)) {
            if (!is_within_name(words, r.begin) && !is_within_name(words, r.end)) {
                texts[len] = without_genitive(phrase__text(words, r));
                slots[len++] = r;
            }
        }
    }
    const enum shoal_err rc = len > 1 ? likeness->measure(likeness->arg, texts, len, cosines)
                                      : SHOAL_OK;
    *out = (struct phrase_range){ 0, 0 };
    *worth = -INFINITY;
    for (size_t i = 1; rc == SHOAL_OK && i < len; i++) {
        const float own = cosines[i] + bonus_of(e, words, slots[i], subject);
        if (own > *worth && (e->preposition.len > 0 || !slice_equal(texts[i], e->words))) {
            *worth = own;
            *out = slots[i];
        }
    }
    return rc;
}

/* --- readings --------------------------------------------------------------------------------- */

/* Behind the same preposition the article is replaced too. */
static enum shoal_err put_replacing(const struct ellipsis *e, struct slice question,
                                    const struct phrase_words *words, struct phrase_range slot,
                                    struct arena *arena, struct slice *out)
{
    const size_t begin = with_preposition(e, words, slot);
    const struct slice with = begin < slot.begin ? lines_between(e->preposition, e->words)
                                                 : e->words;
    const struct slice old = phrase__text(words, (struct phrase_range){ begin, slot.end });
    return phrase__replace(question, without_genitive(old), "", with, "", arena, out);
}

static enum shoal_err put_adding(const struct ellipsis *e, struct slice question,
                                 struct slice last_word, struct slice subject, struct arena *arena,
                                 struct slice *out)
{
    const bool is_loose = e->preposition.len == 0;
    const struct slice last = is_loose ? e->words : last_word;
    const struct slice end = slice_make(last.data + last.len, 0);
    return is_loose ? phrase__replace(e->words, end, " (", subject, ")", arena, out)
                    : phrase__replace(question, end, " ", lines_between(e->preposition, e->words),
                                      "", arena, out);
}

enum shoal_err ellipsis_read(const struct ellipsis *e, struct slice question, struct slice subject,
                             const struct likeness *likeness, struct arena *arena,
                             struct ellipsis_reading *out)
{
    struct phrase_words words;
    struct phrase_range slot;
    float worth = 0;
    *out = (struct ellipsis_reading){ .is_loose = false };
    if (!phrase__split(question, &words) || words.len == 0) {
        return SHOAL_OK;
    }
    TRY(find_slot(e, &words, subject, likeness, &slot, &worth));
    if (worth >= calibration.ellipsis.likeness_min) {
        out->replaced = phrase__text(&words, slot);
        return put_replacing(e, question, &words, slot, arena, &out->text);
    }
    out->is_loose = e->preposition.len == 0;
    return put_adding(e, question, words.list[words.len - 1].text, subject, arena, &out->text);
}
