#include "server/rag/answer/conversation.h"

#include "base/buf.h"
#include "server/rag/answer/answer_kind.h"
#include "server/rag/answer/phrase.h"
#include "shard/field/stop_words.h"
#include "text/parts.h"
#include "text/utf8.h"

#define MESSAGES_MAX 16 /* Older ones are not looked at. */
#define OBJECT_WORTH 6
#define TURN_BYTES_MAX 1000 /* A longer turn tells its own subject, and passes none on. */
#define LEN_OF(list) (sizeof(list) / sizeof((list)[0]))

static const char personal[] = "it|they|them|he|him|she";
static const char possessive[] = "its|their|his|her";
static const char of_person[] = "he|him|his|she|her";
static const char pointing[] = "this|that|these|those";
/* These cannot be replaced without a grammar, so the subject is put behind their question. */
static const char foreign[] = "er|ihn|ihm|sein|seine|seiner|seinen|ihre|dessen|deren|dort|davon|"
                              "dafur|dazu|son|sa|ses|leur|leurs|su|sus|alli|eso|ello";
static const char *const written_pronouns[] = { "它", "他", "她", "那里" };
static const char small_talk[] = "thanks|thank|ok|okay|great|good|fine|nice|please|tell|know|want|"
                                 "would|could|like|need|get|much|many|long|also|what's|danke|merci|"
                                 "gracias|,";
/* What follows one of these is a verb. */
static const char before_verb[] = "who|i|you|we|to|they";
static const char after_empty_it[] = "is|was|be|take|takes|took|cost|costs|make|makes|mean|means|"
                                     "help|helps|hurt|hurts|pay|pays|suffice|matter";
/* Each of these asks for one circumstance of the same event. */
static const char circumstances[] = "who|when|where|wer|wann|wo|quand|ou|cuando|donde";
/* After one of these the subject is followed by its verb. */
static const char before_subject[] = "do|does|did|can|will|should|would";

static const char *const others_of[] = {
    "and|but? what|how about _", "and for|in|with? _", "und was ist mit _",
    "und fur|bei|in? _",         "et pour|en|avec? _", "y para|en|con? _",
};

struct talk_so_far {
    struct arena *arena;
    struct slice question; /* the last one that said something, made whole */
    struct slice subject;  /* a part of that question, or of an earlier one */
    struct slice person;   /* whom the last answer has named, if it was asked who */
    struct slice other;    /* of which the last turn has asked the question again; may be empty */
    struct slice with_subject; /* the last turn with the subject that it may have left out */
};

static bool has_capital(struct slice word)
{
    return word.len > 1 && word.data[0] >= 'A' && word.data[0] <= 'Z';
}

static bool is_name(const struct phrase_words *words, size_t i)
{
    return i > 0 && has_capital(words->list[i].text);
}

static bool tells(const struct phrase_words *words, size_t i)
{
    static const char *const names[] = { "english", "german", "french", "spanish" };
    stop_languages languages = 0;
    for (size_t k = 0; k < LEN_OF(names); k++) {
        (void)stop_languages_add(&languages, slice_from_str(names[k]));
    }
    const struct phrase_word *w = &words->list[i];
    return !phrase__has(small_talk, w) &&
           (is_name(words, i) || !stop_languages_have(languages, false, slice_from_str(w->folded)));
}

static bool tells_anything(const struct phrase_words *words)
{
    size_t i = 0;
    while (i < words->len && !tells(words, i)) {
        i++;
    }
    return i < words->len;
}

static bool has_at(const char *list, const struct phrase_words *words, size_t i)
{
    return i < words->len && phrase__has(list, &words->list[i]);
}

/* Returns where the run of telling words ends that begins at `at`. An "of" may join two. */
static size_t run_end(const struct phrase_words *words, size_t at)
{
    while (at < words->len && tells(words, at)) {
        at++;
        at += has_at("of", words, at) && at + 1 < words->len && tells(words, at + 1);
    }
    return at;
}

static struct phrase_range without_verb(const struct phrase_words *words, struct phrase_range run)
{
    if (run.begin > 0 && has_at(before_verb, words, run.begin - 1) && !is_name(words, run.begin)) {
        run.begin++;
        return run;
    }
    const size_t article = run.begin > 0 && has_at("the|a|an|my|our", words, run.begin - 1);
    const bool is_subject = run.begin > article &&
                            (has_at(before_subject, words, run.begin - article - 1) ||
                             (run.begin == article + 1 && has_at("is|are|was|were", words, 0)));
    const bool has_verb = !has_at("have|be|do|get|need", words, run.end);
    run.end -= is_subject && has_verb && run.end - run.begin > 1 && !is_name(words, run.end - 1);
    return run;
}

/* Names tell most. Of equal runs the later one is taken, as in "the price of the kettle". A run
 * that is worth less than `most` is not taken. */
static struct slice find_subject(const struct phrase_words *words, size_t most)
{
    struct slice subject = { NULL, 0 };
    for (size_t at = 0; at < words->len; at++) {
        const size_t end = run_end(words, at);
        if (end == at) {
            continue;
        }
        const struct phrase_range run = without_verb(words, (struct phrase_range){ at, end });
        size_t worth = run.begin < run.end && run.begin > 0 &&
                       has_at("the|a|an|my|our", words, run.begin - 1);
        for (size_t i = run.begin; i < run.end; i++) {
            worth += is_name(words, i) ? 3 : 1;
        }
        /* In "How do I install fd on Arch Linux?" the object is the subject of the talk. */
        worth += run.begin > at && run.begin < run.end && has_at("i|we|you", words, at - 1)
                     ? OBJECT_WORTH
                     : 0;
        if (worth >= most) {
            most = worth;
            subject = phrase__text(words, run);
        }
        at = end;
    }
    return subject;
}

/* Puts the pieces in the place of `old`, which is a part of the text. */
static enum shoal_err replace(struct slice text, struct slice old, const char *before,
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

/* In "How long does it take to boil?" and "Is there a lid?" the words point at nothing. In "Can it
 * export to PDF?" the word does. */
static bool points_back(const struct phrase_words *words, size_t i)
{
    if (has_at("it", words, i)) {
        const bool may_be_empty = (i > 0 && has_at("is|was|isn't", words, i - 1)) ||
                                  has_at(after_empty_it, words, i + 1);
        return !may_be_empty || (!has_at("to", words, i + 2) && !has_at("to", words, i + 3));
    }
    if (has_at("there", words, i)) {
        static const char being[] = "is|are|was|were|be|been|a|an|any";
        return i > 0 && !has_at(being, words, i - 1) && !has_at("out", words, i - 1) &&
               !has_at(being, words, i + 1) && !has_at("is|are|be", words, i + 2);
    }
    if (has_at("one", words, i)) { /* It does in "How do I delete one?" */
        return i > 1 && i + 1 == words->len && has_at(before_verb, words, i - 2);
    }
    if (has_at("that", words, i)) { /* It does not in "a lid that fits". */
        return i == 0 || i + 1 == words->len || !tells(words, i - 1);
    }
    return has_at(personal, words, i) || has_at(possessive, words, i) ||
           has_at(pointing, words, i) || has_at(foreign, words, i);
}

/* Returns the index of the first word that points at the subject, or words->len. One behind a name,
 * or in a later clause, points at something of its own sentence. */
static size_t find_pronoun(const struct phrase_words *words)
{
    size_t i = 0;
    for (; i < words->len && !points_back(words, i); i++) {
        if (tells(words, i) && (is_name(words, i) || has_at(",|and|but", words, i + 1))) {
            return words->len;
        }
    }
    return i;
}

static bool has_written_pronoun(struct slice turn)
{
    for (size_t i = 0; i < LEN_OF(written_pronouns); i++) {
        const size_t len = strlen(written_pronouns[i]);
        if (turn.len >= len && memcmp(turn.data, written_pronouns[i], len) == 0) {
            return true;
        }
    }
    return false;
}

static enum shoal_err put_behind(struct slice turn, const struct phrase_words *words,
                                 struct slice subject, struct arena *arena, struct slice *out)
{
    const struct slice last = words->list[words->len - 1].text;
    return replace(turn, slice_make(last.data + last.len, 0), " (", subject, ")", arena, out);
}

static enum shoal_err fill_in(const struct talk_so_far *c, struct slice turn,
                              const struct phrase_words *words, size_t i, struct slice *out)
{
    const struct slice pronoun = words->list[i].text;
    const bool has_noun = i + 1 < words->len && tells(words, i + 1);
    if (has_at(foreign, words, i) || (has_at(pointing, words, i) && has_noun)) {
        return put_behind(turn, words, c->subject, c->arena, out);
    }
    const char *before = has_at("there", words, i) ? "in " : "";
    const char *behind = has_at(possessive, words, i) && has_noun ? "'s" : "";
    return replace(turn, pronoun, before, c->subject, behind, c->arena, out);
}

/* In "When did he write it?" the person becomes the subject, and "it" is the one before. */
static enum shoal_err fill_in_all(struct talk_so_far *c, struct slice turn,
                                  const struct phrase_words *words, size_t first, struct slice *out)
{
    if (c->person.len == 0 || !has_at(of_person, words, first)) {
        return fill_in(c, turn, words, first, out);
    }
    struct phrase_words filled;
    enum shoal_err rc = SHOAL_OK;
    if (has_at("it|them", words, words->len - 1)) {
        rc = fill_in(c, turn, words, words->len - 1, &turn);
    }
    c->subject = c->person;
    *out = turn;
    return rc == SHOAL_OK && phrase__split(answer_kind_last_question(turn), &filled)
               ? fill_in(c, turn, &filled, first, out)
               : rc;
}

/* "What about the toaster?" asks the last question again, of something else. */
static bool asks_again(const struct talk_so_far *c, const struct phrase_words *words,
                       struct slice *other)
{
    struct phrase_match m;
    const struct phrase_range all = { 0, words->len };
    const bool has_subject = c->subject.data >= c->question.data &&
                             c->subject.data < c->question.data + c->question.len;
    for (size_t i = 0; i < LEN_OF(others_of) && has_subject; i++) {
        if (phrase__fits(others_of[i], words, all, &m)) {
            struct phrase_range r = m.subjects[0];
            r.begin += r.end - r.begin > 1 &&
                       has_at("the|a|an|der|die|das|le|la|el", words, r.begin);
            *other = phrase__text(words, r);
            return run_end(words, r.begin) == r.end &&
                   memmem(c->question.data, c->question.len, other->data, other->len) == NULL;
        }
    }
    return false;
}

/* Returns the last name from word `first` of the text on, if `other` is a name too, or an empty
 * text. After "the budget of project Falcon", "And Heron?" replaces only "Falcon". */
static struct slice find_name(struct slice text, struct slice other, size_t first)
{
    struct phrase_words old;
    struct phrase_words said;
    struct slice name = { NULL, 0 };
    if (!phrase__split(text, &old) || !phrase__split(other, &said)) {
        return name;
    }
    for (size_t i = 0; i < said.len; i++) {
        if (!has_capital(said.list[i].text)) {
            return name;
        }
    }
    for (size_t i = first, begin = first; i < old.len; i++) {
        if (has_capital(old.list[i].text)) {
            name = phrase__text(&old, (struct phrase_range){ begin, i + 1 });
        } else {
            begin = i + 1;
        }
    }
    name.len -= name.len > 2 && memcmp(name.data + name.len - 2, "'s", 2) == 0 ? 2 : 0;
    return name;
}

/* After "How do I send logs to sentry?", "And slack?" more often means another target than other
 * things to send. Returns the last words of such a question, or an empty text. */
static struct slice find_target(struct slice question)
{
    struct phrase_words words;
    struct slice asking;
    if (answer_kind_of(question, &asking) != ANSWER_KIND_STEPS || !phrase__split(asking, &words)) {
        return (struct slice){ NULL, 0 };
    }
    for (size_t i = 2; i + 1 < words.len; i++) {
        if (has_at("to|with|on|in|from|for", &words, i) && run_end(&words, i + 1) == words.len) {
            return phrase__text(&words, (struct phrase_range){ i + 1, words.len });
        }
    }
    return (struct slice){ NULL, 0 };
}

/* After "When is the drill?", "And where?" asks the same with another first word. */
static bool asks_circumstance(const struct talk_so_far *c, const struct phrase_words *words,
                              struct slice *old)
{
    struct phrase_words last;
    const bool is_bare = words->len == 1 || (words->len == 2 && has_at("and|und|et|y", words, 0));
    if (!is_bare || !has_at(circumstances, words, words->len - 1) ||
        !phrase__split(c->question, &last) || !has_at(circumstances, &last, 0)) {
        return false;
    }
    *old = last.list[0].text;
    return true;
}

/* "And on Windows?" asks the last question again, with other words behind its "on". If it has no
 * "on", *old is empty and stands at its end. "And for X?" is then left to asks_again(). */
static bool asks_elsewhere(const struct talk_so_far *c, const struct phrase_words *words,
                           struct slice *old, struct slice *other)
{
    struct phrase_words last;
    struct phrase_match m;
    const struct phrase_range all = { 0, words->len };
    if (!phrase__fits("and on|in|at|for|with|under _", words, all, &m) ||
        !phrase__split(c->question, &last) || last.len == 0) {
        return false;
    }
    for (size_t i = last.len; i-- > 1;) {
        if (has_at(words->list[1].folded, &last, i - 1)) {
            const size_t noun = i + has_at("the|a|an|my|our", &last, i);
            const size_t end = run_end(&last, noun);
            if (end > noun) {
                *old = phrase__text(&last, (struct phrase_range){ i, end });
                *other = phrase__text(words, m.subjects[0]);
                return true;
            }
        }
    }
    const struct slice end = last.list[last.len - 1].text;
    *old = slice_make(end.data + end.len, 0);
    *other = phrase__text(words, (struct phrase_range){ 1, words->len });
    return !has_at("for", words, 1);
}

static struct slice find_again(struct slice text, struct slice part)
{
    const char *at = memmem(text.data, text.len, part.data, part.len);
    return at == NULL ? part : slice_make(at, part.len);
}

/* Makes a turn whole, and moves the conversation on. */
static enum shoal_err take_turn(struct talk_so_far *c, struct slice turn, struct slice *out)
{
    struct phrase_words words;
    struct slice subject = c->subject;
    struct slice old;
    struct slice other;
    enum shoal_err rc = SHOAL_OK;
    *out = turn;
    c->other = c->with_subject = (struct slice){ NULL, 0 };
    const struct slice asking = answer_kind_last_question(turn);
    if (turn.len > TURN_BYTES_MAX || !phrase__split(asking, &words)) {
        *c = (struct talk_so_far){ .arena = c->arena };
        return SHOAL_OK;
    }
    /* One plain word, as in "What does a member pay?", does not change the subject. */
    const struct slice own = find_subject(&words, c->subject.len == 0 ? 1 : 2);
    const size_t pronoun = find_pronoun(&words);
    if (c->subject.len == 0) {
        subject = own;
    } else if (asks_circumstance(c, &words, &old)) {
        rc = replace(c->question, old, "", words.list[words.len - 1].text, "", c->arena, out);
    } else if (!tells_anything(&words) || has_written_pronoun(turn)) {
        /* Small talk asks nothing, and does not change the subject either. */
        return parts_asks(turn)
                   ? replace(turn, slice_make(turn.data, 0), "", c->question, " ", c->arena, out)
                   : SHOAL_OK;
    } else if (asks_elsewhere(c, &words, &old, &other)) {
        rc = replace(c->question, old, old.len > 0 ? "" : " ", other, "", c->arena, out);
        subject = memmem(old.data, old.len, subject.data, subject.len) != NULL ? other : subject;
    } else if (asks_again(c, &words, &subject)) {
        old = find_name(c->subject, subject, 0);
        old = old.len > 0 ? old : find_name(c->question, subject, 1);
        c->other = old.len == 0 ? subject : c->other;
        old = old.len > 0 ? old : find_target(c->question);
        rc = replace(c->question, old.len == 0 ? c->subject : old, "", subject, "", c->arena, out);
    } else if (pronoun < words.len) {
        rc = fill_in_all(c, turn, &words, pronoun, out);
        subject = c->subject;
    } else {
        if (memmem(turn.data, turn.len, subject.data, subject.len) == NULL) {
            rc = put_behind(turn, &words, subject, c->arena, &c->with_subject);
        }
        subject = own.len > 0 ? own : c->subject;
    }
    c->question = *out;
    c->subject = subject.len > 0 ? find_again(*out, subject) : subject;
    return rc;
}

/* The answer to "Who ..?" is its first name that the question lacks and that is no date. A capital
 * that begins a sentence makes a name only before another one, or if the word stands alone. */
static enum shoal_err take_answer(struct talk_so_far *c, struct slice answer)
{
    struct slice asking;
    struct words asked;
    struct words said;
    c->person = (struct slice){ NULL, 0 };
    if (c->question.len == 0 || answer_kind_of(c->question, &asking) != ANSWER_KIND_NAME) {
        return SHOAL_OK;
    }
    answer.len = answer.len < TURN_BYTES_MAX ? answer.len : TURN_BYTES_MAX;
    enum shoal_err rc = words_of(c->question, c->arena, &asked);
    rc = rc == SHOAL_OK ? words_of(answer, c->arena, &said) : rc;
    for (size_t i = 0; rc == SHOAL_OK && i < said.len && c->person.len == 0; i++) {
        const struct word *first = &said.list[i];
        bool is_new = (first->name || said.len == 1) && !words_has(&asked, first->stem);
        if (!first->content || answer.data[first->begin] < 'A' || answer.data[first->begin] > 'Z') {
            continue;
        }
        while (i + 1 < said.len && said.list[i + 1].name &&
               said.list[i + 1].begin == said.list[i].end + 1) {
            is_new = !words_has(&asked, said.list[++i].stem) || is_new;
        }
        const struct slice name = slice_make(answer.data + first->begin,
                                             said.list[i].end - first->begin);
        bool is_date = false;
        rc = answer_kind_is_in(ANSWER_KIND_DATE, &asked, name, c->arena, &is_date);
        if (is_new && !is_date && (said.list[i].name || said.len == 1)) {
            c->person = name;
        }
    }
    return rc;
}

enum shoal_err conversation_replace(struct follow_up *f, struct slice word, struct arena *arena)
{
    return replace(f->topic, word, "", f->other, "", arena, &f->question);
}

enum shoal_err conversation_resolve(const struct chat_message *history, size_t len,
                                    struct slice question, struct arena *arena,
                                    struct follow_up *out)
{
    struct talk_so_far c = { .arena = arena };
    for (size_t i = len > MESSAGES_MAX ? len - MESSAGES_MAX : 0; i < len; i++) {
        struct slice whole;
        const enum shoal_err rc = slice_is(history[i].role, "user")
                                      ? take_turn(&c, history[i].content, &whole)
                                      : take_answer(&c, history[i].content);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    *out = (struct follow_up){ .question = question };
    if (question.len <= TURN_BYTES_MAX && c.question.len > 0) {
        out->topic = c.question;
        out->answer = slice_is(history[len - 1].role, "assistant") ? history[len - 1].content
                                                                   : out->answer;
        out->answer.len = utf8_cut(out->answer, TURN_BYTES_MAX);
    }
    const enum shoal_err rc = take_turn(&c, question, &out->question);
    out->other = c.other;
    out->with_subject = c.with_subject;
    return rc;
}
