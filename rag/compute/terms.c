#include "rag/compute/terms.h"

#include "base/scan.h"

#include <assert.h>

/* German writes "Gesamtbetrag" for "total amount". Returns the length of the first part, or 0. */
static size_t compound_len(const struct word_token *t)
{
    static const char *const parts[] = { "gesamt", "durchschnitts" };
    for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++) {
        if (line_begins(token_slice(t), parts[i]) && t->len >= strlen(parts[i]) + 4) {
            return strlen(parts[i]);
        }
    }
    return 0;
}

static bool read_tokens(struct question_terms *q)
{
    struct word_token t;
    for (struct tokenizer it = { .text = q->text }; token_next(&it, &t);) {
        const size_t first_len = compound_len(&t);
        if (q->len + (first_len > 0) >= TERMS_MAX) {
            return false;
        }
        if (first_len > 0) {
            t.len = first_len;
            t.text[first_len] = '\0';
            it.at = t.end = t.begin + first_len;
        }
        q->tokens[q->len++] = t;
    }
    return q->len > 0;
}

/* In "from the us" nothing else is left to be the article's noun. */
static bool is_noun(const struct question_terms *q, size_t term)
{
    enum word_role next = ROLE_STOP;
    if (term + 1 < q->len) {
        (void)lexicon_match(q->language, &q->tokens[term + 1], q->len - term - 1, &next);
    }
    return term > 0 && slice_is(token_slice(&q->tokens[term - 1]), "the") && role_joins(next);
}

/* Gives the terms their roles, and returns how many have one. */
static size_t read_roles(struct question_terms *q)
{
    size_t known = 0;
    bool is_shouted = true;
    for (size_t i = 0; i < q->len; i++) {
        const struct word_token *t = &q->tokens[i];
        is_shouted = is_shouted && (t->is_upper || t->is_number || t->is_sign);
    }
    for (size_t i = 0; i < q->len;) {
        const struct word_token *t = &q->tokens[i];
        enum word_role role;
        size_t len = lexicon_match(q->language, t, q->len - i, &role);
        /* "IT", "US" and the "A" of "plan A" are names. */
        const bool is_name = t->is_upper && i > 0 && !is_shouted && !slice_is(token_slice(t), "i");
        if ((role_joins(role) && is_name) || (role == ROLE_STOP && is_noun(q, i))) {
            role = ROLE_CONTENT;
        }
        known += role == ROLE_CONTENT ? 0 : len;
        len = role == ROLE_CONTENT ? 1 : len;
        if (role == ROLE_CONTENT && t->is_sign) {
            role = t->text[0] == ','   ? ROLE_AND
                   : t->text[0] == '>' ? ROLE_MORE
                   : t->text[0] == '<' ? ROLE_LESS
                                       : ROLE_STOP;
        }
        const term_set phrase = (term_bit(i + len) - 1) & ~(term_bit(i) - 1);
        for (const size_t end = i + len; i < end; i++) {
            q->roles[i] = role;
            q->phrases[i] = phrase;
        }
    }
    return known;
}

static bool read_dates(struct question_terms *q)
{
    for (struct date d = { .end = 0 }; date_next(q->text, d.end, &d);) {
        struct term_date found = { .date = d };
        for (size_t i = 0; i < q->len; i++) {
            const struct word_token *t = &q->tokens[i];
            if (t->begin < d.end && t->end > d.begin) {
                found.all |= term_bit(i);
                found.year |= t->is_number && (t->len >= 4 || d.month == 0) ? term_bit(i) : 0;
            }
        }
        /* A financial year such as "2018/2019" goes by its end, as it does in the name of a column.
         */
        struct term_date *before = &q->dates[q->dates_len - (q->dates_len > 0)];
        if (q->dates_len > 0 && before->date.end + 1 == d.begin &&
            q->text.data[d.begin - 1] == '/') {
            found.all |= before->all;
            found.year |= before->year;
            q->dates_len--;
        }
        if (q->dates_len == TERMS_DATES_MAX) {
            return false;
        }
        if (found.all != 0) {
            q->dates[q->dates_len++] = found;
        }
    }
    return true;
}

bool terms_read(struct slice question, struct question_terms *out)
{
    enum lexicon_language best = IN_ENGLISH;
    size_t most = 0;
    memset(out, 0, sizeof(*out));
    out->text = question;
    if (!read_tokens(out) || !read_dates(out)) {
        return false;
    }
    for (out->language = IN_ENGLISH; out->language < LEXICON_LANGUAGES; out->language++) {
        const size_t known = read_roles(out);
        best = known > most ? out->language : best;
        most = known > most ? known : most;
    }
    out->language = best;
    (void)read_roles(out);
    assert(out->len > 0);
    out->is_yes_no = lexicon_place(best, LIST_YES_NO_OPENERS, token_slice(&out->tokens[0])) > 0;
    return true;
}

term_set terms_where(const struct question_terms *q, bool (*test)(enum word_role))
{
    term_set set = 0;
    for (size_t i = 0; i < q->len; i++) {
        set |= test(q->roles[i]) ? term_bit(i) : 0;
    }
    return set;
}

term_set terms_with(const struct question_terms *q, enum word_role role)
{
    term_set set = 0;
    for (size_t i = 0; i < q->len; i++) {
        set |= q->roles[i] == role ? term_bit(i) : 0;
    }
    return set;
}

term_set terms_modals(const struct question_terms *q)
{
    term_set modals = 0;
    bool has_asked = false;
    for (size_t i = 0; i < q->len; i++) {
        const enum word_role role = q->roles[i];
        const bool asks = (role >= ROLE_WHICH && role <= ROLE_HOW_MUCH) || role == ROLE_NUMBER_OF ||
                          role == ROLE_SUM || role == ROLE_AVERAGE;
        modals = asks && !has_asked ? 0 : modals;
        has_asked = has_asked || asks;
        if (i == 1 && slice_is(token_slice(&q->tokens[i]), "you")) {
            modals = 0;
        } else if (lexicon_place(q->language, LIST_MODALS, token_slice(&q->tokens[i])) > 0) {
            modals |= term_bit(i);
        }
    }
    return modals;
}

size_t terms_operand(const struct question_terms *q, size_t term)
{
    size_t i = terms_last(q->phrases[term]) + 1;
    const size_t end = i + 3 < q->len ? i + 3 : q->len;
    while (i < end &&
           (q->roles[i] == ROLE_STOP || q->roles[i] == ROLE_TO || q->roles[i] == ROLE_MONEY)) {
        i++;
    }
    if (i < end && q->tokens[i].is_number) {
        return i;
    }
    const size_t first = terms_first(q->phrases[term]);
    const bool follows = q->roles[term] == ROLE_AT_LEAST || q->roles[term] == ROLE_AT_MOST;
    return follows && first > 0 && q->tokens[first - 1].is_number ? first - 1 : TERM_NONE;
}
