#include "rag/question/subquestions.h"

#include "base/buf.h"
#include "base/scan.h"
#include "rag/question/answer_kind.h"
#include "rag/question/phrase.h"
#include "text/parts.h"
#include "text/sentence.h"

#define WORDS_MIN 3 /* of a question before "and" */

static const char conjunctions[] = "and|und|et|y";
/* "Who" and "which" may begin a relative clause, so they count only if the sentence begins alike.
 */
static const char question_words[] =
    "how|when|where|why|what|wie|wann|wo|warum|was|welche|welcher|"
    "welches|welchen|comment|quand|ou|pourquoi|combien|quel|quelle|"
    "quels|quelles|como|cuando|donde|cual|cuales|cuanto|cuanta|"
    "cuantos|cuantas";
static const char relative_words[] = "who|which|wer|qui|que|quien";
/* Before one of these a question word begins a clause, as in "and how it works". */
static const char subjects[] = "i|you|we|he|she|it|they|a|an|the|my|that|to|ich|man|es|er|sie|der|"
                               "die|das|je|j'|on|il|elle";

static void add(struct subquestions *all, struct slice question)
{
    if (all->len < SUBQUESTIONS_MAX) {
        all->list[all->len++] = question;
    } else {
        all->left_out++;
    }
}

static struct slice between(const char *begin, const char *end)
{
    return line_trim(slice_make(begin, (size_t)(end - begin)));
}

static bool joins_questions(const struct phrase_words *words, size_t at)
{
    const struct phrase_word *w = &words->list[at];
    const bool repeats = phrase__has(relative_words, w + 1) &&
                         strcmp(w[1].folded, words->list[0].folded) == 0;
    return phrase__has(conjunctions, w) && !phrase__has(question_words, w - 1) &&
           (repeats || phrase__has(question_words, w + 1)) && !phrase__has(subjects, w + 2);
}

/* Adds the questions that "and" ends in the sentence, and moves *begin to the one that remains. */
static enum shoal_err add_joined(struct slice sentence, struct arena *arena, const char **begin,
                                 struct subquestions *all)
{
    struct phrase_words words;
    if (!phrase__split(sentence, &words)) {
        return SHOAL_OK;
    }
    for (size_t at = WORDS_MIN; at + WORDS_MIN <= words.len; at++) {
        if (!joins_questions(&words, at)) {
            continue;
        }
        struct slice question;
        struct buf text;
        buf_init(&text, arena->max);
        (void)buf_append_slice(&text, line_strip(between(*begin, words.list[at].text.data), ","));
        (void)buf_append_char(&text, '?');
        TRY(buf_keep(&text, arena, &question));
        add(all, question);
        *begin = words.list[at + 1].text.data;
        at += WORDS_MIN;
    }
    return SHOAL_OK;
}

/* People leave the question marks out where each question has its line. */
static bool add_lines(struct slice message, struct subquestions *out)
{
    struct subquestions lines = { .len = 0 };
    for (struct text_lines l = lines_of(message); lines_next(&l);) {
        const struct slice line = line_trim(l.line);
        if (line.len > 0 && (!answer_kind_has_cue(line) || memchr(line.data, '?', line.len))) {
            return false;
        }
        if (line.len > 0) {
            add(&lines, line);
        }
    }
    *out = lines.len > 1 ? lines : *out;
    return lines.len > 1;
}

enum shoal_err subquestions_of(struct slice message, struct arena *arena, struct subquestions *out)
{
    const char *begin = message.data; /* of the question under way */
    const char *end = NULL;           /* of its asking sentence */
    struct sentence s;
    *out = (struct subquestions){ .len = 0 };
    if (add_lines(message, out)) {
        return SHOAL_OK;
    }
    for (struct sentence_iter it = sentence_iter(message); sentence_next(&it, &s);) {
        const struct slice sentence = slice_make(message.data + s.begin, s.end - s.begin);
        if (!parts_asks(sentence) || !answer_kind_has_cue(sentence)) {
            continue;
        }
        if (end != NULL) {
            add(out, between(begin, end));
            begin = end;
        }
        end = sentence.data + sentence.len;
        TRY(add_joined(sentence, arena, &begin, out));
    }
    add(out, out->len == 0 ? message : between(begin, message.data + message.len));
    return SHOAL_OK;
}
