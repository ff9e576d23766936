#include "rag/compute/linking.h"

#include "base/scan.h"
#include "rag/calibration_tables.h"
#include "rag/compute/table_query.h"

#include <math.h>
#include <stdlib.h>
#include <strings.h>

#define LABEL_WORDS_MAX 24
#define LABEL_BYTES_MAX 200 /* A longer cell is prose, and names nothing. */

/* A name or a value, as the words that count. */
struct label_words {
    term_set matches[LABEL_WORDS_MAX];
    float weights[LABEL_WORDS_MAX];
    size_t len;
    term_set typos, negated;
    bool lacks_percent; /* The name is "% of revenue", and the question asks for no percentage. */
    term_set acronym; /* the term that matches one in brackets, which stands for the whole label */
};

struct linker {
    const struct table *table;
    const struct question_terms *question;
    term_set matchable;
    term_set years;
    term_set operators;
    term_set content;
    term_set amounts; /* numbers that name no value */
    term_set glued;   /* numbers that end a word, as in "Q1" */
    bool splits_case; /* as in struct tokenizer */
};

static bool is_in_name(const struct table *t, const struct question_terms *q, size_t term,
                       enum column_kind kind)
{
    bool is_there = false;
    for (size_t c = 0; c < t->columns_len && term < q->len && !role_joins(q->roles[term]); c++) {
        is_there |= t->columns[c].kind == kind && token_is_in(&q->tokens[term], t->columns[c].name);
    }
    return is_there;
}

/* Among many records, some have any number as their id. So a number names none in "over 100", "top
 * 3", "floor 3", "March 2024" or "in 2024". */
static term_set find_amounts(const struct table *t, const struct question_terms *q)
{
    term_set amounts = 0;
    /* "From May to July" is a period, unless the two are compared. */
    const bool has_range = (terms_with(q, ROLE_TO) | terms_with(q, ROLE_BETWEEN)) != 0 &&
                           (terms_with(q, ROLE_CHANGE) | terms_with(q, ROLE_DIFFERENCE) |
                            terms_with(q, ROLE_RATIO)) == 0 &&
                           table_query_months(t) != TABLE_NONE;
    const bool has_dates = table_has_dates(t);
    for (size_t i = 0; i < q->len; i++) {
        const bool is_limit = q->tokens[i].is_number &&
                              ((i > 0 && q->roles[i - 1] == ROLE_MAX) ||
                               (i + 1 < q->len && role_ranks(q->roles[i + 1])));
        const bool is_measured = q->tokens[i].is_number && !is_in_name(t, q, i - 1, COLUMN_TEXT) &&
                                 (is_in_name(t, q, i - 1, COLUMN_NUMBER) ||
                                  (i > 0 && role_joins(q->roles[i - 1]) &&
                                   is_in_name(t, q, i + 1, COLUMN_NUMBER)));
        amounts |= has_range && date_month(token_slice(&q->tokens[i])) != 0 ? term_bit(i) : 0;
        amounts |= is_limit || is_measured      ? term_bit(i)
                   : role_compares(q->roles[i]) ? term_bit(terms_operand(q, i))
                                                : 0;
    }
    for (size_t i = 0; i < q->dates_len && has_dates; i++) {
        const size_t first = terms_first(q->dates[i].all);
        const bool follows_noun = first > 0 && q->roles[first - 1] == ROLE_CONTENT;
        amounts |= q->dates[i].date.month != 0 || !follows_noun ? q->dates[i].all : 0;
    }
    return amounts;
}

static struct linker linker_of(const struct table *t, const struct question_terms *q)
{
    struct linker l = { .table = t,
                        .question = q,
                        .matchable = (term_bit(q->len) - 1) & ~terms_where(q, role_joins),
                        .operators = terms_where(q, role_operates),
                        .content = terms_with(q, ROLE_CONTENT),
                        .amounts = t->is_report ? 0 : find_amounts(t, q) };
    for (size_t i = 0; i < q->dates_len; i++) {
        l.years |= q->dates[i].year;
    }
    for (size_t i = 0; i < q->len; i++) {
        l.operators |= role_compares(q->roles[i]) ? term_bit(terms_operand(q, i)) : 0;
        l.glued |= i > 0 && q->tokens[i].is_number && q->tokens[i - 1].end == q->tokens[i].begin &&
                           !q->tokens[i - 1].is_sign
                       ? term_bit(i)
                       : 0;
        /* The sign of "above 20%" belongs to its number. */
        l.matchable &= ~(q->roles[i] == ROLE_PERCENT && q->text.data[q->tokens[i].begin] == '%'
                             ? term_bit(i) & l.amounts << 1
                             : 0);
    }
    return l;
}

/* --- the words of a label ------------------------------------------------------------------- */

static bool is_negation(const struct question_terms *q, const struct word_token *term,
                        const struct word_token *word)
{
    const size_t prefix = term->len - word->len;
    return term->len > word->len && word->len > 3 && strcmp(term->text + prefix, word->text) == 0 &&
           lexicon_place(q->language, LIST_NEGATING_PREFIXES, slice_make(term->text, prefix)) > 0;
}

static term_set match_word(const struct linker *l, const struct word_token *word,
                           struct label_words *label)
{
    term_set matches = 0;
    for (term_set rest = l->matchable; rest != 0; rest &= rest - 1) {
        const size_t i = terms_first(rest);
        const struct word_token *term = &l->question->tokens[i];
        if (term->text[0] != word->text[0]) {
            const bool negates = !l->table->is_report && is_negation(l->question, term, word);
            label->negated |= negates ? term_bit(i) : 0;
            matches |= negates ? term_bit(i) : 0;
        } else if (token_is_alike(term, word)) {
            matches |= term_bit(i);
        } else if (token_is_typo(term, word)) {
            matches |= term_bit(i);
            label->typos |= term_bit(i);
        }
    }
    return matches;
}

static term_set match_text(const struct linker *l, struct slice text)
{
    struct label_words ignored = { .len = 0 };
    struct word_token word;
    term_set matches = 0;
    for (struct tokenizer it = { .text = text }; token_next(&it, &word);) {
        matches |= match_word(l, &word, &ignored);
    }
    return matches;
}

/* The "A" of "A-2" and of "plan A" is no article. */
static bool joins(const struct linker *l, struct slice text, const struct word_token *word)
{
    const enum lexicon_language language = l->question->language;
    const bool opens_phrase = word->begin == 0 && word->end < text.len &&
                              text.data[word->end] == ' ';
    if (word->is_sign || word->is_number || word->len > 6 || (word->is_upper && !opens_phrase)) {
        return word->is_sign;
    }
    return lexicon_has(language, ROLE_STOP, word) || lexicon_has(language, ROLE_AND, word) ||
           lexicon_has(language, ROLE_TO, word) || lexicon_has(language, ROLE_EACH, word);
}

/* Beside its period, the name "Year ended 2019, amount" says nothing. */
static bool is_general(const struct linker *l, const struct word_token *word)
{
    const enum lexicon_language language = l->question->language;
    return word->is_number || lexicon_has(language, ROLE_YEAR, word) ||
           lexicon_has(language, ROLE_LIGHT, word) ||
           lexicon_place(language, LIST_ANY_AMOUNT, token_slice(word)) > 0;
}

/* Returns whether several columns of numbers all have the word, so that it tells none apart. */
static bool is_in_all_names(const struct table *t, const struct word_token *word)
{
    size_t count = 0;
    for (size_t c = 0; c < t->columns_len; c++) {
        if (t->columns[c].kind == COLUMN_NUMBER) {
            if (!token_is_in(word, t->columns[c].name)) {
                return false;
            }
            count++;
        }
    }
    return count > 1;
}

/* Dates are compared as dates. So the date in the name of a column is no word of it, and neither is
 * the year in a value, unless that is all of the value. */
static void read_label(const struct linker *l, struct slice text, size_t column, bool is_name,
                       struct label_words *out)
{
    const struct typed_column *c = &l->table->columns[column];
    const bool is_measure = is_name && c->kind == COLUMN_NUMBER;
    struct date date = { .end = 0 };
    struct word_token word;
    out->len = out->typos = out->negated = out->acronym = 0;
    out->lacks_percent = false;
    if ((is_name ? c->date != 0 : c->has_dates) && text.len > (is_name ? 0 : 4)) {
        (void)date_find(text, &date);
    }
    for (struct tokenizer it = { .text = text, .splits_case = l->splits_case };
         out->len < LABEL_WORDS_MAX && token_next(&it, &word);) {
        const bool is_in_date = (word.begin < date.end && word.end > date.begin) ||
                                (is_name && c->date / 10000 == TABLE_ANY_YEAR);
        if (is_in_date && (is_name || (word.is_number && word.len == 4))) {
            continue;
        }
        const term_set matches = match_word(l, &word, out) & ~(is_name ? 0 : l->amounts) &
                                 ~(word.len == text.len ? l->glued : 0);
        if ((matches == 0 && joins(l, text, &word)) ||
            (is_measure && l->table->is_report && is_in_all_names(l->table, &word))) {
            continue;
        }
        const bool is_aside = word.is_aside || is_in_date ||
                              (is_measure && c->date != 0 && is_general(l, &word));
        out->matches[out->len] = c->kind == COLUMN_TEXT && text.len == word.end - word.begin
                                     ? matches
                                     : matches & ~(l->table->is_report ? l->years : 0);
        out->weights[out->len++] = is_aside ? calibration_tables.linking.aside_weight : 1;
        out->lacks_percent |= is_measure && !word.is_aside && it.at < text.len &&
                              terms_with(l->question, ROLE_PERCENT) == 0 &&
                              lexicon_has(l->question->language, ROLE_PERCENT, &word);
        out->acronym |= word.is_aside && word.is_upper && word.len > 2 && !is_name ? matches : 0;
    }
}

bool linking_name_differs(const struct table *t, const struct question_terms *q, size_t column)
{
    const struct linker l = linker_of(t, q);
    struct label_words label;
    bool differs = false;
    read_label(&l, t->columns[column].name, column, true, &label);
    for (size_t i = 0; i < label.len; i++) {
        differs = differs || label.weights[i] > calibration_tables.linking.aside_weight;
    }
    return differs;
}

/* --- candidates ----------------------------------------------------------------------------- */

static size_t nearest(term_set set, size_t to)
{
    const term_set from = set & ~(term_bit(to) - 1);
    const term_set before = set & ~from;
    if (from == 0 || before == 0) {
        return from == 0 ? terms_last(before) : terms_first(from);
    }
    return terms_first(from) - to <= to - terms_last(before) ? terms_first(from)
                                                             : terms_last(before);
}

/* Gives each word of the label the nearest term that it matches, beginning at term `anchor`. */
static struct link_candidate align(const struct linker *l, const struct label_words *label,
                                   size_t anchor)
{
    struct link_candidate c = { .terms = 0 };
    float whole = 0;
    size_t at = anchor;
    for (size_t i = 0; i < label->len; i++) {
        const term_set open = label->matches[i] & ~c.terms;
        whole += label->weights[i];
        if (open == 0) {
            c.missing += label->matches[i] == 0 ? label->weights[i] : 0;
            continue;
        }
        const size_t term = nearest(open, at);
        c.disorder += c.terms != 0 && term < at ? calibration_tables.doubt.slight : 0;
        c.terms |= term_bit(term);
        at = term;
    }
    const term_set inside = terms_between(terms_first(c.terms), terms_last(c.terms));
    c.missing = (c.terms & label->acronym) != 0
                    ? fminf(c.missing / whole, calibration_tables.linking.aside_weight)
                    : c.missing / whole;
    c.negated = label->negated & c.terms;
    c.typos = label->typos & c.terms;
    c.disorder += (float)terms_count((inside & l->matchable & ~c.terms) | c.typos);
    return c;
}

/* Only words count that no better link has taken, so that "basic and diluted earnings" names two
 * rows. A part of free text counts little, so that a cell which is named whole goes first. */
static float gain(const struct link_candidate *c, term_set taken)
{
    const float words = (float)terms_count(c->terms & ~taken);
    const float gained = words * (1 - calibration_tables.linking.missing_penalty * c->missing) -
                         calibration_tables.linking.disorder_penalty * c->disorder;
    return link_is_fragment(c) ? calibration_tables.free_text.gain_share * gained : gained;
}

/* Many values may share a word. They give way to each other, and not to other labels. */
static void keep(struct link_candidates *all, struct link_candidate c)
{
    size_t alike = 0;
    size_t weakest_alike = 0;
    size_t at = all->len;
    for (size_t i = 0; i < all->len; i++) {
        const struct link_candidate *other = &all->list[i];
        if (other->terms != c.terms || other->negated != c.negated || other->column != c.column) {
            continue;
        }
        if (other->value == c.value) {
            return;
        }
        if (alike++ == 0 || other->missing > all->list[weakest_alike].missing) {
            weakest_alike = i;
        }
    }
    if (alike > LINK_MEMBERS_MAX) {
        at = weakest_alike;
    } else if (all->len == LINK_CANDIDATES_MAX) {
        for (size_t i = at = 0; i < all->len; i++) {
            at = gain(&all->list[i], 0) < gain(&all->list[at], 0) ? i : at;
        }
    }
    if (at == all->len) {
        all->list[all->len++] = c;
    } else if (gain(&all->list[at], 0) < gain(&c, 0)) {
        all->list[at] = c;
    }
}

/* In "the percentage change in revenue", the first word is no part of the name "% of revenue". */
static bool has_distant_operator(const struct linker *l, term_set terms)
{
    for (term_set rest = terms_count(terms) > 1 ? terms & l->operators : 0; rest != 0;
         rest &= rest - 1) {
        const size_t term = terms_first(rest);
        const term_set before = l->matchable & (term_bit(term) - 1);
        const term_set behind = l->matchable & ~before & ~term_bit(term);
        const term_set beside = (before == 0 ? 0 : term_bit(terms_last(before))) |
                                (behind == 0 ? 0 : term_bit(terms_first(behind)));
        if ((beside & terms) == 0 && l->question->roles[term] != ROLE_SUM) {
            return true;
        }
    }
    return false;
}

static bool is_free_text(struct slice text)
{
    struct word_token word;
    size_t words = 0;
    for (struct tokenizer it = { .text = text }; token_next(&it, &word);) {
        words += !word.has_capital && !word.is_number && !word.is_sign && !word.is_aside;
    }
    return words >= calibration_tables.free_text.words_min;
}

static void add_candidates(const struct linker *l, struct slice text, size_t column, size_t value,
                           struct link_candidates *out)
{
    struct label_words label;
    term_set anchors = 0;
    read_label(l, text, column, value == 0, &label);
    for (size_t i = 0; i < label.len; i++) {
        anchors |= label.matches[i];
    }
    for (; anchors != 0; anchors &= anchors - 1) {
        struct link_candidate c = align(l, &label, terms_first(anchors));
        /* Numbers and light words alone name a label only if they are all it says. */
        const term_set telling = value != 0 && !l->table->is_report
                                     ? l->content
                                     : l->content | l->operators |
                                           terms_with(l->question, ROLE_MONEY);
        bool is_telling = false;
        for (term_set rest = c.terms & telling; rest != 0; rest &= rest - 1) {
            is_telling = is_telling || !l->question->tokens[terms_first(rest)].is_number;
        }
        c.column = (uint32_t)column;
        c.value = (uint32_t)value;
        c.is_free_text = value != 0 && !l->table->is_report && is_free_text(text);
        if (c.missing < (is_telling ? calibration_tables.linking.missing_max
                                    : calibration_tables.linking.aside_weight) &&
            !label.lacks_percent && !(value == 0 && has_distant_operator(l, c.terms))) {
            keep(out, c);
        }
    }
}

/* Returns the joining words that are all of the text. */
static term_set match_joining(const struct question_terms *q, term_set joining, struct slice text)
{
    term_set matches = 0;
    for (term_set rest = joining; rest != 0; rest &= rest - 1) {
        const struct word_token *t = &q->tokens[terms_first(rest)];
        if (t->len == text.len && strncasecmp(t->text, text.data, text.len) == 0) {
            matches |= term_bit(terms_first(rest));
        }
    }
    return matches;
}

/* "The Amount column" names what "Amount" does, unless the table has that word too. */
static void widen_names(const struct question_terms *q, struct link_candidates *found)
{
    term_set words = 0;
    for (size_t i = 0; i < q->len; i++) {
        const size_t place = lexicon_place(q->language, LIST_COLUMN, token_slice(&q->tokens[i]));
        words |= place > 0 ? term_bit(i) & ~(found->in_names | found->in_values) : 0;
    }
    for (struct link_candidate *c = found->list; c < found->list + found->len; c++) {
        c->terms |= c->value == 0 ? words & (c->terms << 1 | c->terms >> 1) : 0;
    }
}

void linking_find(const struct table *t, const struct question_terms *q,
                  struct link_candidates *out)
{
    const struct linker l = linker_of(t, q);
    struct linker splitter = l;
    splitter.splits_case = true;
    /* No value stands where the verb of "what is" does. */
    const term_set joining = terms_where(q, role_joins) & ~(terms_with(q, ROLE_WHAT) << 1);
    out->len = out->in_names = out->in_values = out->are_values = 0;
    for (size_t c = 0; c < t->columns_len; c++) {
        out->in_names |= match_text(&l, t->columns[c].name);
        add_candidates(&l, t->columns[c].name, c, 0, out);
        add_candidates(&splitter, t->columns[c].name, c, 0, out);
    }
    for (size_t c = 0; c < t->columns_len; c++) {
        const struct typed_column *column = &t->columns[c];
        for (size_t v = 1; column->kind == COLUMN_TEXT && v < column->values_len; v++) {
            const struct slice text = column->values[v].text;
            const term_set matches = match_text(&l, text);
            out->in_values |= matches;
            out->are_values |= match_joining(q, joining, text);
            if (matches != 0 && text.len <= LABEL_BYTES_MAX) {
                add_candidates(&l, text, c, v, out);
            }
        }
    }
    widen_names(q, out);
}

/* --- choosing ------------------------------------------------------------------------------- */

/* Without its operators, a candidate is what its other words make it. */
static struct link_candidate as_read(const struct linker *l, struct link_candidate c,
                                     bool frees_operators)
{
    if (frees_operators && (c.terms & l->operators) != 0) {
        const bool needs_operator = c.value == 0 &&
                                    (c.terms & terms_with(l->question, ROLE_PERCENT)) != 0;
        const float kept = needs_operator ? 0
                                          : (float)terms_count(c.terms & ~l->operators) /
                                                (float)terms_count(c.terms);
        c.missing = 1 - (1 - c.missing) * kept;
        c.terms = c.missing < calibration_tables.linking.missing_max ? c.terms & ~l->operators : 0;
        c.disorder = terms_count(c.terms) > 1 ? c.disorder : 0;
    }
    return c;
}

static int compare_members(const void *a, const void *b)
{
    const struct link_candidate *x = a;
    const struct link_candidate *y = b;
    if (x->missing != y->missing) {
        return x->missing < y->missing ? -1 : 1;
    }
    return x->column != y->column ? (x->column > y->column) - (x->column < y->column)
                                  : (x->value > y->value) - (x->value < y->value);
}

static int compare_places(const void *a, const void *b)
{
    const size_t x = terms_first(((const struct table_link *)a)->own);
    const size_t y = terms_first(((const struct table_link *)b)->own);
    return (x > y) - (x < y);
}

/* Gathers the candidates that have the same words as the best one, but not "Iceland" for "Ireland".
 * Returns false if the words fit too many of them equally well. */
static bool gather(const struct link_candidate *list, size_t len, const struct link_candidate *best,
                   struct table_link *out)
{
    struct link_candidate alike[LINK_CANDIDATES_MAX];
    size_t alike_len = 0;
    for (size_t i = 0; i < len; i++) {
        const struct link_candidate *c = &list[i];
        if (c->terms == best->terms && c->negated == best->negated &&
            (c->typos & ~best->typos) == 0 && (c->value == 0) == (best->value == 0) &&
            (c->value == 0 || c->column == best->column)) {
            alike[alike_len++] = *c;
        }
    }
    qsort(alike, alike_len, sizeof(*alike), compare_members);
    out->members_len = alike_len < LINK_MEMBERS_MAX ? alike_len : LINK_MEMBERS_MAX;
    memcpy(out->members, alike, out->members_len * sizeof(*alike));
    out->names_columns = best->value == 0;
    out->column = best->column;
    out->terms = best->terms;
    return alike_len <= LINK_MEMBERS_MAX || alike[LINK_MEMBERS_MAX].missing > best->missing;
}

/* Returns whether the name of a value's column stands beside it, as in "caramel is true". */
static bool is_beside_name(const struct linker *l, const struct link_candidate *list, size_t len,
                           const struct link_candidate *c)
{
    const term_set passed = terms_with(l->question, ROLE_STOP);
    for (size_t i = 0; i < len && c->terms != 0 && !l->table->is_report; i++) {
        const term_set name = list[i].value == 0 && list[i].column == c->column ? list[i].terms : 0;
        if (name != 0 && (name & c->terms) == 0 &&
            ((terms_between(terms_last(name), terms_first(c->terms)) |
              terms_between(terms_last(c->terms), terms_first(name))) &
             ~passed) == 0) {
            return true;
        }
    }
    return false;
}

/* Of two candidates that gain alike, a name goes before a group or a value beside its column's
 * name, those before a row, and all of them before one that is named by its opposite. */
static int preference(const struct linker *l, const struct link_candidate *list, size_t len,
                      const struct link_candidate *c)
{
    return c->negated != 0 ? -1
           : c->value == 0 ? 3
           : c->column == TABLE_GROUP || is_beside_name(l, list, len, c)
               ? 2
               : c->column == l->table->key;
}

void linking_choose(const struct table *t, const struct question_terms *q,
                    const struct link_candidates *candidates, struct link_reading reading,
                    struct table_links *out)
{
    const struct linker l = linker_of(t, q);
    struct link_candidate list[LINK_CANDIDATES_MAX];
    term_set taken = 0;
    for (size_t i = 0; i < candidates->len; i++) {
        list[i] = as_read(&l, candidates->list[i], reading.frees_operators);
        const bool is_topic = list[i].missing > calibration_tables.linking.topic_missing_min &&
                              (list[i].terms & ~reading.topic) == 0 &&
                              t->columns[list[i].column].role != COLUMN_IDENTIFIER;
        if (reading.ignores_topic &&
            (is_topic || (list[i].column == TABLE_GROUP && list[i].value != 0))) {
            list[i].terms = 0;
        }
    }
    for (out->len = 0; out->len < LINKS_MAX;) {
        const struct link_candidate *best = NULL;
        float most = 0;
        for (size_t i = 0; i < candidates->len; i++) {
            const float gained = gain(&list[i], taken);
            if (gained > most || (best != NULL && gained == most &&
                                  preference(&l, list, candidates->len, &list[i]) >
                                      preference(&l, list, candidates->len, best))) {
                best = &list[i];
                most = gained;
            }
        }
        if (best == NULL) {
            break;
        }
        struct table_link *link = &out->list[out->len];
        link->own = best->terms & ~taken;
        link->is_ambiguous = false;
        for (const struct link_candidate *c = list; c < list + candidates->len; c++) {
            link->is_ambiguous |= best->value != 0 && c->value != 0 && c->column != best->column &&
                                  c->terms == best->terms && c->missing <= best->missing &&
                                  !is_beside_name(&l, list, candidates->len, best);
        }
        out->len += gather(list, candidates->len, best, link);
        taken |= best->terms;
    }
    qsort(out->list, out->len, sizeof(*out->list), compare_places);
}
