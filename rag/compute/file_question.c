#include "rag/compute/file_question.h"

static bool is_listed(const struct question_terms *q, size_t term, enum lexicon_list list)
{
    return lexicon_place(q->language, list, token_slice(&q->tokens[term])) > 0;
}

/* Returns the term "files" of "which of my files", or TERM_NONE. *opener is the last term before it
 * that asks. */
static size_t find_files(const struct question_terms *q, size_t *opener, bool *counts)
{
    for (size_t i = 0; i < q->len; i++) {
        const enum word_role role = q->roles[i];
        if (role == ROLE_FILE) {
            return *opener != TERM_NONE ? i : TERM_NONE;
        }
        const bool is_count = role == ROLE_HOW_MANY || role == ROLE_NUMBER_OF;
        *counts = *counts || is_count;
        *opener = is_count || role == ROLE_WHICH || role == ROLE_WHAT ? i : *opener;
        if (!role_joins(role) && role != ROLE_NUMBER_OF && !is_listed(q, i, LIST_STORED)) {
            break;
        }
    }
    return TERM_NONE;
}

/* Small words alone make another question of "how many files can I have" and of "what is a
 * document". So each word from the opener on must be known to be harmless. */
static bool asks_for_all(const struct question_terms *q, size_t opener)
{
    for (size_t i = terms_first(q->phrases[opener]); i < q->len;) {
        const size_t len = lexicon_match_list(q->language, LIST_ALL_FILES, &q->tokens[i],
                                              q->len - i);
        const enum word_role role = q->roles[i];
        if (len == 0 && role != ROLE_FILE && role != ROLE_NUMBER_OF &&
            (role != ROLE_WHICH || is_listed(q, i, LIST_WHO)) && !is_listed(q, i, LIST_STORED)) {
            return false;
        }
        i += len > 0 ? len : 1;
    }
    return true;
}

bool file_question_read(const struct question_terms *q, struct file_question *out)
{
    size_t opener = TERM_NONE;
    size_t verb = TERM_NONE;
    bool has_modal = false;
    *out = (struct file_question){ .subject = 0 };
    const size_t files = find_files(q, &opener, &out->counts);
    if (files == TERM_NONE) {
        return false;
    }
    for (size_t i = files + 1; i < q->len; i++) {
        has_modal = has_modal || (verb == TERM_NONE && is_listed(q, i, LIST_MODALS));
        /* The verb follows "files", or in German it may end the question. */
        const bool may_be_verb = verb == TERM_NONE && (out->subject == 0 || i + 1 == q->len);
        if (may_be_verb && (is_listed(q, i, LIST_MENTIONS) || is_listed(q, i, LIST_CONTAINS))) {
            verb = i;
        } else if (q->roles[i] == ROLE_NOT ||
                   (q->roles[i] == ROLE_AND && is_listed(q, i, LIST_OR))) {
            return false;
        } else if (!role_joins(q->roles[i]) &&
                   (verb != TERM_NONE || !is_listed(q, i, LIST_STORED))) {
            out->subject |= term_bit(i);
        }
    }
    if (verb == TERM_NONE) {
        return out->subject == 0 && asks_for_all(q, opener);
    }
    out->is_in_doubt = is_listed(q, verb, LIST_CONTAINS);
    return out->subject != 0 && !has_modal;
}

/* --- the latest of a kind ------------------------------------------------------------------- */

bool file_phrase_read(const struct question_terms *q, struct file_phrase *out)
{
    for (size_t i = 0; i < q->len; i++) {
        if (q->roles[i] != ROLE_LATEST && q->roles[i] != ROLE_EARLIEST) {
            continue;
        }
        size_t noun = terms_last(q->phrases[i]) + 1;
        if (noun < q->len &&
            is_listed(q, noun, LIST_EDITIONS)) { /* "the latest version of the guide" */
            do {
                noun++;
            } while (noun < q->len && q->roles[noun] == ROLE_STOP);
        }
        *out = (struct file_phrase){ .is_latest = q->roles[i] == ROLE_LATEST,
                                     .rank = q->phrases[i],
                                     .noun = noun };
        if (noun < q->len && !role_joins(q->roles[noun]) && q->roles[noun] != ROLE_YEAR &&
            !q->tokens[noun].is_number) {
            return true;
        }
    }
    return false;
}

/* The file of "the last meeting" is often called "minutes". */
static bool names_meeting(const struct question_terms *q, struct slice text)
{
    struct word_token word;
    for (struct tokenizer it = { .text = text }; token_next(&it, &word);) {
        if (lexicon_place(q->language, LIST_MEETINGS, token_slice(&word)) > 0) {
            return true;
        }
    }
    return false;
}

struct file_edition file_edition_of(struct slice path, struct slice title, struct slice date)
{
    struct file_edition edition = { .date = 0 };
    const struct slice texts[] = { path, title, date };
    int most = 0;
    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
        struct version_number version;
        struct date d;
        const int precision = date_find(texts[i], &d) ? 1 + (d.month != 0) + (d.day != 0) : 0;
        /* The report of 2023 may have been saved in 2025, which makes it no later. */
        if (precision > most && (most == 0 || d.year == edition.date / 10000)) {
            edition.date = date_key(&d);
            most = precision;
        }
        if (edition.version == 0 && version_find(texts[i], &version)) {
            edition.version = version.key;
        }
    }
    return edition;
}

int file_edition_compare(struct file_edition a, struct file_edition b)
{
    const bool by_date = a.date != 0 && b.date != 0 && a.date != b.date;
    const uint64_t x = by_date ? a.date : a.version;
    const uint64_t y = by_date ? b.date : b.version;
    return x == 0 || y == 0 ? 0 : (x > y) - (x < y);
}

struct file_rank file_phrase_rank(const struct question_terms *q, const struct file_phrase *phrase,
                                  struct slice path, struct slice title, struct slice date)
{
    struct file_rank rank = { .words = 0 };
    const bool is_meeting = is_listed(q, phrase->noun, LIST_MEETINGS) &&
                            (names_meeting(q, path) || names_meeting(q, title));
    const struct word_token *noun = &q->tokens[phrase->noun];
    if (!is_meeting && !token_is_in(noun, path) && !token_is_in(noun, title)) {
        return rank;
    }
    rank.words = 1;
    for (size_t i = 0; i < q->len; i++) {
        /* A document may have a word of the question by chance, so only names count. */
        const struct word_token *t = &q->tokens[i];
        const bool is_name = t->is_number || t->has_capital || i == phrase->noun + 1;
        rank.words += i != phrase->noun && q->roles[i] == ROLE_CONTENT && is_name &&
                      (token_is_in(t, path) || token_is_in(t, title));
    }
    rank.edition = file_edition_of(path, title, date);
    return rank;
}

bool file_phrase_asks_date(const struct question_terms *q, const struct file_phrase *phrase,
                           struct slice path, struct slice title)
{
    bool asks = false;
    for (size_t i = 0; i < q->len; i++) {
        const bool is_date = q->roles[i] == ROLE_WHEN || q->roles[i] == ROLE_YEAR;
        const bool names_file = (phrase->rank & term_bit(i)) != 0 || i == phrase->noun ||
                                is_listed(q, i, LIST_MEETINGS) ||
                                token_is_in(&q->tokens[i], path) ||
                                token_is_in(&q->tokens[i], title);
        const bool asks_more = !role_joins(q->roles[i]) || q->roles[i] == ROLE_HOW_MANY ||
                               is_listed(q, i, LIST_WHO) || is_listed(q, i, LIST_MODALS);
        if (!is_date && !names_file && asks_more) {
            return false;
        }
        asks = asks || is_date;
    }
    return asks;
}

static int compare(const struct file_phrase *phrase, const struct file_rank *a,
                   const struct file_rank *b)
{
    if (a->words != b->words) {
        return a->words > b->words ? 1 : -1;
    }
    const int order = file_edition_compare(a->edition, b->edition);
    return phrase->is_latest ? order : -order;
}

size_t file_phrase_choose(const struct file_phrase *phrase, const struct file_rank *ranks,
                          size_t len)
{
    size_t best = SIZE_MAX;
    size_t ranked = 0;
    bool is_tied = false;
    for (size_t i = 0; i < len; i++) {
        const struct file_edition *e = &ranks[i].edition;
        if (ranks[i].words == 0 || (e->date == 0 && e->version == 0)) {
            continue;
        }
        const int order = best == SIZE_MAX ? 1 : compare(phrase, &ranks[i], &ranks[best]);
        is_tied = order == 0 || (order < 0 && is_tied);
        best = order > 0 ? i : best;
        ranked++;
    }
    return ranked < 2 || is_tied ? SIZE_MAX : best;
}
