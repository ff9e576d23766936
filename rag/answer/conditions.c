#include "rag/answer/conditions.h"

#include "base/scan.h"
#include "rag/compute/terms.h"
#include "rag/question/answer_kind.h"
#include "rag/question/ellipsis.h"

/* Two words of one form, other than the plain one, exclude each other. */
enum figure_form { FORM_PLAIN, FORM_YEAR, FORM_MONTH, FORM_VERSION };

static enum figure_form form_of(const struct word_token *t)
{
    if (!t->is_number) {
        const bool is_name = t->has_capital && t->begin > 0;
        return is_name && date_month(token_slice(t)) != 0 ? FORM_MONTH : FORM_PLAIN;
    }
    if (strchr(t->text, '.') != NULL) {
        return FORM_VERSION;
    }
    const bool has_four_digits = t->len == strlen("2025") && strchr(t->text, ',') == NULL;
    return has_four_digits && t->text[0] <= '2' ? FORM_YEAR : FORM_PLAIN;
}

static bool has_form(struct slice text, enum figure_form form)
{
    struct word_token word;
    for (struct tokenizer it = { .text = text }; token_next(&it, &word);) {
        if (form_of(&word) == form) {
            return true;
        }
    }
    return false;
}

/* Version 2.1.4 is one of 2.1. */
static bool is_said(const struct word_token *word, struct slice text)
{
    struct word_token other;
    for (struct tokenizer it = { .text = text };
         form_of(word) == FORM_VERSION && token_next(&it, &other);) {
        if (line_begins(token_slice(&other), word->text) && other.text[word->len] == '.') {
            return true;
        }
    }
    return token_is_said(word, text);
}

static bool is_met(const struct word_token *word, struct cited_evidence e)
{
    const enum figure_form form = form_of(word);
    for (const struct answer_sentence *s = e.sentences; s < e.sentences + e.sentences_len; s++) {
        const struct passage *p = &e.passages[s->citation];
        if (is_said(word, s->quote) || is_said(word, s->calculation)) {
            return true;
        }
        const struct slice around[] = { p->text, p->section, p->title, p->document, p->shown };
        const bool has_other = form != FORM_PLAIN && has_form(s->quote, form);
        for (size_t i = 0; i < sizeof(around) / sizeof(*around) && !has_other; i++) {
            if (is_said(word, around[i])) {
                return true;
            }
        }
    }
    return false;
}

static bool has_negation(enum lexicon_language language, struct cited_evidence e)
{
    for (const struct answer_sentence *s = e.sentences; s < e.sentences + e.sentences_len; s++) {
        struct word_token pair[2] = { 0 }; /* "Isn't" is two tokens. */
        for (struct tokenizer it = { .text = s->quote }; token_next(&it, &pair[1]);
             pair[0] = pair[1]) {
            enum word_role role;
            (void)lexicon_match(language, pair, 2, &role);
            if (role == ROLE_NOT || lexicon_has(language, ROLE_NOT, &pair[1])) {
                return true;
            }
        }
    }
    return false;
}

static struct slice as_written(struct slice text, const struct word_token *t)
{
    return slice_make(text.data + t->begin, t->end - t->begin);
}

/* Looks for numbers and months. `forms` has a bit for each form that counts. */
static struct slice find_unmet_figure(struct slice question, unsigned forms,
                                      struct cited_evidence e)
{
    struct word_token word;
    for (struct tokenizer it = { .text = question }; token_next(&it, &word);) {
        const enum figure_form form = form_of(&word);
        if ((word.is_number || form != FORM_PLAIN) && (forms >> form & 1U) != 0 &&
            !is_met(&word, e)) {
            return as_written(question, &word);
        }
    }
    return SLICE_LIT("");
}

/* Returns what is counted, what ranks, and the words that a preposition leads to. "To" mostly leads
 * to a verb. */
static term_set find_circumstances(const struct question_terms *q)
{
    term_set found = 0;
    bool is_led_to = false;
    for (size_t i = 0; i < q->len; i++) {
        const enum word_role role = q->roles[i];
        const bool is_period = role == ROLE_YEAR || role == ROLE_MONTH;
        const bool is_unit = is_period ? i > 0 && (q->roles[i - 1] == ROLE_EACH ||
                                                   q->roles[i - 1] == ROLE_HOW_MANY)
                                       : is_led_to && role == ROLE_MONEY;
        const bool is_named = is_led_to && role == ROLE_CONTENT;
        found |= is_unit || is_named || role_ranks(role) ? term_bit(i) : 0;
        is_led_to = (is_led_to && role == ROLE_STOP) || role == ROLE_HOW_MANY ||
                    (role != ROLE_TO && ellipsis_is_preposition(token_slice(&q->tokens[i])));
    }
    return found;
}

/* Sets *has_own if the question names a circumstance. */
static struct slice find_unmet_word(struct slice question, struct cited_evidence e, bool is_earlier,
                                    bool *has_own)
{
    struct question_terms q;
    struct slice asking;
    (void)answer_kind_of(question, &asking);
    if (!terms_read(asking, &q)) {
        return SLICE_LIT("");
    }
    const term_set circumstances = find_circumstances(&q);
    for (size_t i = 0; i < q.len; i++) {
        const bool is_counted = i > 0 && q.roles[i - 1] == ROLE_HOW_MANY;
        const bool holds = (circumstances & term_bit(i)) != 0 && !(is_earlier && is_counted);
        *has_own |= holds && !is_counted;
        if ((holds && !is_met(&q.tokens[i], e)) ||
            (q.roles[i] == ROLE_NOT && !is_earlier && !has_negation(q.language, e))) {
            return as_written(asking, &q.tokens[i]);
        }
    }
    return SLICE_LIT("");
}

struct slice conditions_find_unmet(struct slice question, struct earlier_questions earlier,
                                   struct cited_evidence evidence)
{
    unsigned forms = ~0U;
    bool has_own = false;
    const size_t len = earlier.is_continued ? earlier.len : 0;
    for (size_t back = 0; back <= len; back++) {
        const struct slice turn = back == 0 ? question : earlier.list[len - back];
        struct slice unmet = find_unmet_figure(turn, forms, evidence);
        if (unmet.len == 0 && !has_own) {
            unmet = find_unmet_word(turn, evidence, back > 0, &has_own);
        }
        if (unmet.len > 0) {
            return unmet;
        }
        for (unsigned form = FORM_PLAIN; form <= FORM_VERSION; form++) {
            forms &= ~(form == FORM_PLAIN || has_form(turn, (enum figure_form)form) ? 1U << form
                                                                                    : 0);
        }
    }
    return SLICE_LIT("");
}
