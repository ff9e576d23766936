#include "rag/question/answer_kind.h"

#include "base/scan.h"
#include "rag/question/phrase.h"
#include "rag/retrieve/english.h"
#include "text/parts.h"
#include "text/sentence.h"

#include <ctype.h>

#define DATE ANSWER_KIND_DATE
#define NUMBER ANSWER_KIND_NUMBER
#define NAME ANSWER_KIND_NAME
#define STEPS ANSWER_KIND_STEPS
#define EXPLANATION ANSWER_KIND_EXPLANATION
#define LEN_OF(list) (sizeof(list) / sizeof((list)[0]))

/* "What is a shard?" wants an explanation. With more words it asks for a fact. */
#define DEFINITION_WORDS_MAX 5

struct question_cue {
    enum answer_kind kind;
    const char *words;
};

/* These are patterns of phrase.h. The first that fits at a word counts. */
static const struct question_cue cues[] = {
    { DATE, "what|which year|date|day|month|time|century|decade" },
    { DATE, "what is|was the date|year" },
    { DATE, "what is|was the . date|year" },
    { ANSWER_KIND_VERSION, "what|which version|release" },
    { NUMBER, "what|which number|percentage|percent|amount|age|size|price|port" },
    { NUMBER, "how many|much|long|old|far|big|large|high|tall|deep|often|fast|heavy|wide" },
    { STEPS, "how to" },
    { STEPS, "how do|can|should|would|could i|you|we|one" },
    { STEPS, "what steps" },
    { STEPS, "example|examples" },
    { STEPS, "what is the process|procedure" },
    { STEPS, "what do|can|should i|we" },
    { EXPLANATION, "what are|were" },
    { EXPLANATION, "what does . do" },
    { EXPLANATION, "what kind|kinds|type|types|happens|happened" },
    { DATE, "welchem|welches jahr|tag|datum|jahrhundert" },
    { NUMBER, "wie viel|viele|lange|lang|alt|weit|hoch|oft|tief" },
    { STEPS, "wie . ich|man" },
    { DATE, "quelle|quel annee|date|heure|jour|siecle|epoque" },
    { DATE, "que ano|fecha|hora|dia|siglo" },
    { NAME, "comment s' appelle|appelait|appellent" },
    { ANSWER_KIND_ANY, "when must|should|would|can i|you|we|one" }, /* It may want a condition. */
    { DATE, "when|wann|quand|cuando" },
    { NUMBER, "combien|cuanto|cuanta|cuantos|cuantas|wieviel|wieviele" },
    { NAME, "who|whom|whose|wer|wen|wem|qui|quien|quienes" },
    { EXPLANATION, "why|how|explain|describe|warum|weshalb|wieso|pourquoi|comment|como" },
    { EXPLANATION, "por que" },
    { ANSWER_KIND_ANY, "what|what's|whats|which|where|welche|welcher|welches|wo|wie|quel|quelle|"
                       "quels|quelles|que|qu'|cual|cuales|donde" },
};

/* "When a host fails, which one is asked?" wants no date. */
static const char conditions[] = "when|quand i|you|we|a|an|the|my|it|that|je|j'|on";

/* These are looked for as they are written. */
static const struct question_cue written_cues[] = {
    { DATE, "什么时候" },      { DATE, "何时" },          { DATE, "哪一年" },
    { DATE, "哪年" },          { DATE, "いつ" },          { DATE, "Когда" },
    { DATE, "когда" },         { DATE, "каком году" },    { NUMBER, "多少" },
    { NUMBER, "几" },          { NUMBER, "多久" },        { NUMBER, "いくつ" },
    { NUMBER, "いくら" },      { NUMBER, "Сколько" },     { NUMBER, "сколько" },
    { EXPLANATION, "为什么" }, { STEPS, "如何" },         { STEPS, "怎么" },
    { EXPLANATION, "なぜ" },   { EXPLANATION, "Почему" }, { EXPLANATION, "почему" },
};

/* These are said before a question, and make none of yes or no out of it. */
static const char *const openings[] = {
    "can|could|will|would you please? tell|show|give|help me|us",
    "can|could|will|would you please? let me know",
    "can|could|will|would you please",
    "do you know",
    "can|could|may i get|have any|some|more? information|details",
    "is|are there any|some|more? information|details",
    "have you heard",
    "i want|need|wanted to know",
    "what|how about",
    "by the way",
    "and|but|so|also|ok|okay|please|then|well|btw|,",
};
#define OPENING_WORDS_MAX 6
#define CUE_WORDS_MAX 5
static const char requests[] = "explain|describe|summarize|summarise|list|provide|name|share|find|"
                               "recommend|suggest|clarify|elaborate";
/* Without a question word, a sentence that begins so wants to be told of something. */
static const char wishes[] = "tell|about|of|on|summarize|summarise|i|i'm|i'd";

static const char auxiliaries[] =
    "is|are|was|were|am|do|does|did|can|could|will|would|has|have|had|"
    "should|may|must|isn't|aren't|doesn't|don't|can't";

static const char dates[] =
    "january|february|march|april|june|july|august|september|october|november|december|monday|"
    "tuesday|wednesday|thursday|friday|saturday|sunday|mondays|tuesdays|wednesdays|thursdays|"
    "fridays|saturdays|sundays|daily|weekly|monthly|yearly|noon|midnight|morning|evening|night|"
    "century|spring|summer|autumn|winter";
static const char numbers[] =
    "one|once|twice|half|dozen|thirteen|fourteen|fifteen|sixteen|seventeen|eighteen|nineteen|"
    "twenty|thirty|forty|fifty|sixty|seventy|eighty|ninety|hundred|thousand|million|billion|zwei|"
    "drei|vier|funf|sechs|sieben|acht|neun|zehn|zwolf|deux|trois|quatre|cinq|sept|huit|neuf|dix|"
    "douze|vingt|trente|quarante|cent|mille|dos|tres|cuatro|cinco|seis|siete|ocho|nueve|diez";
static const char *const numerals[] = { "一", "两", "二", "三", "四", "五", "六",
                                        "七", "八", "九", "十", "百", "千" };

const char *answer_kind_word(enum answer_kind kind)
{
    static const char *const words[] = { "anything",  "a date", "a number",       "a name",
                                         "yes or no", "steps",  "an explanation", "a version" };
    return words[kind];
}

struct slice answer_kind_last_question(struct slice text)
{
    struct slice found = text;
    struct sentence s;
    for (struct sentence_iter it = sentence_iter(text); sentence_next(&it, &s);) {
        const struct slice sentence = slice_make(text.data + s.begin, s.end - s.begin);
        found = parts_asks(sentence) ? sentence : found;
    }
    return found;
}

static bool fits_at(const char *pattern, const struct phrase_words *words, size_t at, size_t len)
{
    struct phrase_match match;
    const struct phrase_range range = { at, at + len };
    return range.end <= words->len && phrase__fits(pattern, words, range, &match);
}

static size_t skip_openings(const struct phrase_words *words)
{
    size_t at = 0;
    for (size_t i = 0; i < LEN_OF(openings);) {
        size_t len = OPENING_WORDS_MAX;
        while (len > 0 && (at + len >= words->len || !fits_at(openings[i], words, at, len))) {
            len--;
        }
        at += len;
        i = len > 0 ? 0 : i + 1;
    }
    /* "Do you have a map?" asks for the map, but "Do you have to pay?" for yes or no. */
    if (at + 3 < words->len && fits_at("do you have", words, at, 3) &&
        !fits_at("to|the", words, at + 3, 1)) {
        return at + 3;
    }
    const bool is_request = fits_at("can|could|will|would you", words, at, 2) &&
                            fits_at(requests, words, at + 2, 1);
    return is_request ? at + 2 : at;
}

static const struct question_cue *cue_at(const struct phrase_words *words, size_t at)
{
    for (size_t i = 0; i < LEN_OF(cues); i++) {
        for (size_t len = 1; len <= CUE_WORDS_MAX; len++) {
            if (fits_at(cues[i].words, words, at, len)) {
                return &cues[i];
            }
        }
    }
    return NULL;
}

static bool has_comma(const struct phrase_words *words, size_t begin)
{
    while (begin < words->len && !fits_at(",", words, begin, 1)) {
        begin++;
    }
    return begin < words->len;
}

/* A condition follows other words of the question, or a comma follows it. */
static const struct question_cue *asking_cue_at(const struct phrase_words *words, size_t begin,
                                                size_t at)
{
    const bool is_condition = fits_at(conditions, words, at, 2) &&
                              (at > begin || has_comma(words, at));
    return is_condition ? NULL : cue_at(words, at);
}

/* "Is it red or green?" wants a colour. */
static bool asks_yes_or_no(const struct phrase_words *words, size_t begin)
{
    for (size_t at = begin; at < words->len; at++) {
        if (fits_at("or", words, at, 1) && !fits_at("not", words, at + 1, 1)) {
            return false;
        }
    }
    return words->len - begin >= 3 && fits_at(auxiliaries, words, begin, 1) &&
           !fits_at(auxiliaries, words, begin + 1, 1);
}

/* A question word counts at the beginning. Otherwise the last one does, for "the man who" asks
 * nothing in "The man who built it died in what year?". */
static enum answer_kind kind_of_words(const struct phrase_words *words, size_t begin)
{
    const struct question_cue *cue = asking_cue_at(words, begin, begin);
    cue = cue != NULL ? cue : asking_cue_at(words, begin, begin + 1);
    for (size_t at = words->len; cue == NULL && at-- > begin;) {
        cue = asking_cue_at(words, begin, at);
    }
    const bool defines = words->len - begin <= DEFINITION_WORDS_MAX &&
                         fits_at("what is|are", words, begin, 2) &&
                         !fits_at("the|its|my|our|their|his|her", words, begin + 2, 1);
    /* A few words without a question word name a subject that is to be told of. */
    const bool is_subject = words->len - begin <= DEFINITION_WORDS_MAX &&
                            words->list[begin].folded[0] != '?' &&
                            !fits_at(auxiliaries, words, begin, 1);
    const bool is_request = is_subject || fits_at(wishes, words, begin, 1);
    if (defines || (cue == NULL && is_request)) {
        return EXPLANATION;
    }
    return cue != NULL ? cue->kind : ANSWER_KIND_ANY;
}

/* The "когда" of "никогда" is no cue. These are the first bytes of Russian letters. */
static bool follows_russian_letter(struct slice text, const char *at)
{
    return at - text.data >= 2 && (at[-2] == '\xd0' || at[-2] == '\xd1');
}

static const struct question_cue *find_written_cue(struct slice text)
{
    for (size_t i = 0; i < LEN_OF(written_cues); i++) {
        const char *cue = written_cues[i].words;
        const char *at = memmem(text.data, text.len, cue, strlen(cue));
        if (at != NULL && !follows_russian_letter(text, at)) {
            return &written_cues[i];
        }
    }
    return NULL;
}

bool answer_kind_has_cue(struct slice sentence)
{
    struct phrase_words words;
    if (find_written_cue(sentence) != NULL) {
        return true;
    }
    if (!phrase__split(sentence, &words) || words.len == 0) {
        return false;
    }
    const size_t begin = skip_openings(&words);
    return cue_at(&words, begin) != NULL || cue_at(&words, begin + 1) != NULL ||
           (asks_yes_or_no(&words, begin) &&
            !fits_at("you|anyone|anybody|someone|somebody", &words, begin + 1, 1));
}

enum answer_kind answer_kind_of(struct slice question, struct slice *asking)
{
    struct phrase_words words;
    *asking = answer_kind_last_question(question);
    const struct question_cue *written = find_written_cue(*asking);
    if (written != NULL) {
        return written->kind;
    }
    if (!phrase__split(*asking, &words) || words.len == 0) {
        return ANSWER_KIND_ANY;
    }
    const size_t begin = skip_openings(&words);
    *asking = phrase__text(&words, (struct phrase_range){ begin, words.len });
    /* The German "Was kostet es?" begins as an English question of yes or no does. */
    return asks_yes_or_no(&words, begin) && english_is(*asking) ? ANSWER_KIND_YES_NO
                                                                : kind_of_words(&words, begin);
}

bool answer_kind_wants_section(struct slice question)
{
    struct slice asking;
    const enum answer_kind kind = answer_kind_of(question, &asking);
    return answer_kind_is_open(kind) || (kind == ANSWER_KIND_ANY && line_begins(asking, "what"));
}

static bool is_among(const char *list, struct slice word)
{
    struct phrase_words one;
    return phrase__split(word, &one) && one.len == 1 && phrase__has(list, &one.list[0]);
}

static bool is_of_kind(enum answer_kind kind, const struct word *w, struct slice word)
{
    if (kind == NAME) {
        /* A name may begin its sentence, so there any capital counts. */
        return w->name || (w->content && word.data[0] >= 'A' && word.data[0] <= 'Z');
    }
    for (size_t i = 0; i < LEN_OF(numerals); i++) {
        if (word.len >= 3 && memcmp(word.data, numerals[i], 3) == 0) {
            return true;
        }
    }
    return w->number || is_among(numbers, word) || (kind == DATE && is_among(dates, word));
}

/* A version has a point between digits, or is a number behind a name, as in "Windows 11". */
static bool is_version(const struct words *said, size_t i, struct slice text)
{
    const struct word *w = &said->list[i];
    const struct slice word = slice_make(text.data + w->begin, w->end - w->begin);
    const bool has_v = word.len > 1 && word.data[0] == 'v' && isdigit((unsigned char)word.data[1]);
    const bool is_named = i > 0 && w[-1].end + 1 == w->begin && text.data[w[-1].end] == ' ' &&
                          (isupper((unsigned char)text.data[w[-1].begin]) ||
                           is_among("version|release",
                                    slice_make(text.data + w[-1].begin, w[-1].end - w[-1].begin)));
    return has_v || (w->number && (is_named || memchr(word.data, '.', word.len) != NULL));
}

enum shoal_err answer_kind_is_in(enum answer_kind kind, const struct words *asked,
                                 struct slice text, struct arena *arena, bool *out)
{
    struct words said;
    *out = false;
    const enum shoal_err rc = words_of(text, arena, &said);
    for (size_t i = 0; rc == SHOAL_OK && i < said.len && !*out; i++) {
        const struct word *w = &said.list[i];
        const struct slice word = slice_make(text.data + w->begin, w->end - w->begin);
        *out = !words_has(asked, w->stem) &&
               (kind == ANSWER_KIND_VERSION ? is_version(&said, i, text)
                                            : is_of_kind(kind, w, word));
    }
    return rc;
}
