#include "rag/question/conversation.h"

#include "base/utf8.h"
#include "rag/question/answer_kind.h"
#include "rag/question/telling.h"
#include "text/parts.h"

#define MESSAGES_MAX 16 /* Older ones are not looked at. */
#define OBJECT_WORTH 6
#define TURN_BYTES_MAX 1000 /* A longer turn tells its own subject, and passes none on. */

static const char personal[] = "it|they|them|he|him|she";
static const char possessive[] = "its|their|his|her";
static const char of_person[] = "he|him|his|she|her";
/* What follows one of these is a verb. */
static const char before_verb[] = "who|i|you|we|to|they";
static const char after_empty_it[] = "is|was|be|take|takes|took|cost|costs|make|makes|mean|means|"
                                     "help|helps|hurt|hurts|pay|pays|suffice|matter";
/* Each of these asks for one circumstance of the same event. */
static const char circumstances[] = "who|when|where|wer|wann|wo|quand|ou|cuando|donde";
static const char conjunctions[] = "and|und|et|y";
/* After one of these the subject is followed by its verb. */
static const char before_subject[] = "do|does|did|can|will|should|would";

struct talk_so_far {
    struct arena *arena;
    const struct likeness *likeness;
    struct slice question;      /* the last one that said something, made whole */
    struct slice subject;       /* a part of that question, or of an earlier one */
    struct slice person;        /* whom the last answer has named, if it was asked who */
    bool is_ellipsis, is_loose; /* of the last turn, as in struct follow_up */
    bool is_continued;          /* by the last turn */
    /* The questions since the last one that has continued nothing. */
    struct slice thread[MESSAGES_MAX + 1];
    size_t thread_len;
};

/* Returns where the run of telling words ends that begins at `at`. An "of" may join two. */
static size_t run_end(const struct phrase_words *words, size_t at)
{
    while (at < words->len && telling_is(words, at)) {
        at++;
        at += phrase__has_at("of", words, at) && at + 1 < words->len && telling_is(words, at + 1);
    }
    return at;
}

static struct phrase_range without_verb(const struct phrase_words *words, struct phrase_range run)
{
    if (run.begin > 0 && phrase__has_at(before_verb, words, run.begin - 1) &&
        !telling_is_name(words, run.begin)) {
        run.begin++;
        return run;
    }
    const size_t article = run.begin > 0 && phrase__has_at("the|a|an|my|our", words, run.begin - 1);
    const bool is_subject = run.begin > article &&
                            (phrase__has_at(before_subject, words, run.begin - article - 1) ||
                             (run.begin == article + 1 &&
                              phrase__has_at("is|are|was|were", words, 0)));
    const bool has_verb = !phrase__has_at("have|be|do|get|need", words, run.end);
    run.end -= is_subject && has_verb && run.end - run.begin > 1 &&
               !telling_is_name(words, run.end - 1);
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
        const size_t article = phrase__has_at("the|a|an|my|our", words, run.begin - 1);
        size_t worth = run.begin < run.end ? article : 0;
        for (size_t i = run.begin; i < run.end; i++) {
            worth += telling_is_name(words, i) ? 3 : 1;
        }
        /* In "How do I install fd on Arch Linux?" the object is the subject of the talk. */
        const size_t verb = run.begin - 1 - article;
        worth += run.begin < run.end && phrase__has_at("i|we|you", words, verb - 1) ? OBJECT_WORTH
                                                                                    : 0;
        if (worth >= most) {
            most = worth;
            subject = phrase__text(words, run);
        }
        at = end;
    }
    return subject;
}

/* In "How long does it take to boil?" the word points at nothing. In "Can it export to PDF?" it
 * does. */
static bool points_back(const struct phrase_words *words, size_t i)
{
    const bool is_empty = phrase__has_at("it", words, i) &&
                          (phrase__has_at("is|was|isn't", words, i - 1) ||
                           phrase__has_at(after_empty_it, words, i + 1)) &&
                          (phrase__has_at("to", words, i + 2) ||
                           phrase__has_at("to", words, i + 3));
    return !is_empty &&
           (phrase__has_at(personal, words, i) || phrase__has_at(possessive, words, i));
}

/* Returns the index of the first word that points at the subject, or words->len. One behind a name,
 * or in a later clause, points at something of its own sentence. */
static size_t find_pronoun(const struct phrase_words *words)
{
    size_t i = 0;
    for (; i < words->len && !points_back(words, i); i++) {
        if (telling_is(words, i) &&
            (telling_is_name(words, i) || phrase__has_at(",|and|but", words, i + 1))) {
            return words->len;
        }
    }
    return i;
}

static enum shoal_err fill_in(struct talk_so_far *c, struct slice turn,
                              const struct phrase_words *words, size_t i, struct slice *out)
{
    const bool is_genitive = phrase__has_at(possessive, words, i) && i + 1 < words->len &&
                             telling_is(words, i + 1);
    if (c->person.len > 0 && phrase__has_at(of_person, words, i)) {
        c->subject = c->person;
    }
    return phrase__replace(turn, words->list[i].text, "", c->subject, is_genitive ? "'s" : "",
                           c->arena, out);
}

/* After "When is the drill?", "And where?" asks the same with another first word. */
static bool asks_circumstance(const struct talk_so_far *c, const struct phrase_words *words,
                              struct slice *old)
{
    struct phrase_words last;
    const bool is_bare = words->len == 1 ||
                         (words->len == 2 && phrase__has_at(conjunctions, words, 0));
    if (!is_bare || !phrase__has_at(circumstances, words, words->len - 1) ||
        !phrase__split(c->question, &last) || !phrase__has_at(circumstances, &last, 0)) {
        return false;
    }
    *old = last.list[0].text;
    return true;
}

static bool overlap(struct slice a, struct slice b)
{
    return a.len > 0 && (memmem(a.data, a.len, b.data, b.len) != NULL ||
                         memmem(b.data, b.len, a.data, a.len) != NULL);
}

static enum shoal_err take_ellipsis(struct talk_so_far *c, const struct ellipsis *e,
                                    struct slice *subject, struct slice *out)
{
    struct ellipsis_reading reading;
    const enum shoal_err rc = ellipsis_read(e, answer_kind_last_question(c->question), c->subject,
                                            c->likeness, c->arena, &reading);
    if (rc != SHOAL_OK || reading.text.len == 0) {
        return rc;
    }
    c->is_ellipsis = true;
    c->is_loose = reading.is_loose;
    *out = reading.text;
    *subject = overlap(reading.replaced, *subject) ? e->words : *subject;
    return SHOAL_OK;
}

/* A question of its own has a word for its subject, and another for what it asks of that. */
static bool builds_on_last(const struct phrase_words *words)
{
    size_t telling = 0;
    for (size_t i = 0; i < words->len; i++) {
        telling += telling_is(words, i);
    }
    return phrase__has_at(conjunctions, words, 0) || (telling == 1 && words->len > 1);
}

/* Makes a turn whole, and moves the conversation on. */
static enum shoal_err take_turn(struct talk_so_far *c, struct slice turn, struct slice *out)
{
    struct phrase_words words;
    struct slice subject = c->subject;
    struct slice old;
    struct ellipsis ellipsis;
    enum shoal_err rc = SHOAL_OK;
    *out = turn;
    c->is_ellipsis = c->is_loose = c->is_continued = false;
    const struct slice asking = answer_kind_last_question(turn);
    if (turn.len > TURN_BYTES_MAX || !phrase__split(asking, &words)) {
        *c = (struct talk_so_far){ .arena = c->arena, .likeness = c->likeness };
        return SHOAL_OK;
    }
    /* One plain word, as in "What does a member pay?", does not change the subject. It does if
     * it is the whole turn. */
    const struct slice own = find_subject(&words, c->subject.len == 0 || words.len == 1 ? 1 : 2);
    const size_t pronoun = find_pronoun(&words);
    /* "Who do I get it from?" has no telling word, and yet asks for something new. */
    const bool is_circumstance = pronoun < words.len && phrase__has_at(circumstances, &words, 0);
    if (c->subject.len == 0) {
        subject = own;
    } else if (asks_circumstance(c, &words, &old)) {
        rc = phrase__replace(c->question, old, "", words.list[words.len - 1].text, "", c->arena,
                             out);
    } else if (!telling_is_any(&words, 0) && !is_circumstance) {
        /* Small talk asks nothing, and does not change the subject either. */
        c->is_continued = true;
        return parts_asks(turn) ? phrase__replace(turn, slice_make(turn.data, 0), "", c->question,
                                                  " ", c->arena, out)
                                : SHOAL_OK;
    } else if (ellipsis_find(&words, parts_asks(turn), &ellipsis)) {
        rc = take_ellipsis(c, &ellipsis, &subject, out);
    } else if (pronoun < words.len) {
        rc = fill_in(c, turn, &words, pronoun, out);
        subject = c->subject;
    } else {
        subject = own.len > 0 ? own : c->subject;
    }
    c->is_continued = !slice_equal(*out, turn) || builds_on_last(&words);
    c->thread_len = c->is_continued ? c->thread_len : 0;
    c->thread[c->thread_len++] = c->question = *out;
    c->subject = subject;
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

enum shoal_err conversation_resolve(const struct chat_message *history, size_t len,
                                    struct slice question, const struct likeness *likeness,
                                    struct arena *arena, struct follow_up *out)
{
    struct talk_so_far c = { .arena = arena, .likeness = likeness };
    for (size_t i = len > MESSAGES_MAX ? len - MESSAGES_MAX : 0; i < len; i++) {
        struct slice whole;
        TRY(slice_is(history[i].role, "user") ? take_turn(&c, history[i].content, &whole)
                                              : take_answer(&c, history[i].content));
    }
    *out = (struct follow_up){ .question = question };
    if (question.len <= TURN_BYTES_MAX && c.question.len > 0) {
        out->topic = c.question;
        out->answer = slice_is(history[len - 1].role, "assistant") ? history[len - 1].content
                                                                   : out->answer;
        out->answer.len = utf8_cut(out->answer, TURN_BYTES_MAX);
    }
    struct slice *thread = arena_alloc(arena, sizeof(c.thread));
    TRY_ALLOC(thread);
    out->earlier.list = memcpy(thread, c.thread, sizeof(c.thread));
    out->earlier.len = out->topic.len > 0 ? c.thread_len : 0;
    const enum shoal_err rc = take_turn(&c, question, &out->question);
    out->earlier.is_continued = c.is_continued;
    out->is_ellipsis = c.is_ellipsis;
    out->is_loose = c.is_loose;
    return rc;
}
