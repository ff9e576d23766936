/* Rules: their bounds, and the parser of their text. The grammar stands in limit.h; it is read from
 * left to right without going back, one function for each production. */
#include "base/scan.h"
#include "limit/algorithm.h"
#include "limit/leased.h"
#include "limit/store.h"

#include "base/hash.h"
#include "limit/money.h"

#include <inttypes.h>
#include <string.h>

/* A word longer than this is shown cut in an error's text. */
#define SHOWN_MAX 40

#define UNIT_TEXT(name, text) text,
static const char *const unit_names[] = { LIMIT_UNIT_LIST(UNIT_TEXT) };
#undef UNIT_TEXT

const char *limit_unit_name(enum limit_unit unit)
{
    return unit < LIMIT_UNITS_LEN ? unit_names[unit] : "unknown";
}

#define KIND_TEXT(name, text) text,
static const char *const kind_names[] = { LIMIT_KIND_LIST(KIND_TEXT) };
#undef KIND_TEXT

const char *limit_kind_name(enum limit_kind kind)
{
    return kind < LIMIT_KINDS_LEN ? kind_names[kind] : "unknown";
}

static const struct limit_algorithm *const algorithms[] = {
    &limit_token_bucket, &limit_leaky_bucket,    &limit_leaky_queue,
    &limit_fixed_window, &limit_sliding_counter, &limit_sliding_log,
};
#define UNITS                                                                                      \
    "a unit: requests, generated_tokens, prompt_tokens, embedded_tokens, tokens, points_written, " \
    "bytes_written, bytes_read, concurrent_requests or money"
#define ALGORITHMS \
    "token_bucket, leaky_bucket, leaky_queue, fixed_window, sliding_counter or sliding_log"

const struct limit_algorithm *limit__algorithm_find(struct slice name)
{
    for (size_t i = 0; i < sizeof(algorithms) / sizeof(algorithms[0]); i++) {
        if (slice_is(name, algorithms[i]->name)) {
            return algorithms[i];
        }
    }
    return NULL;
}

/* --- bounds ----------------------------------------------------------------------------------- */

static bool is_name_char(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '-';
}

static bool is_name(const char *name)
{
    size_t len = 0;
    while (len <= LIMIT_NAME_MAX && is_name_char(name[len])) {
        len++;
    }
    return len > 0 && len <= LIMIT_NAME_MAX && name[len] == '\0';
}

static bool in_bounds(uint64_t amount)
{
    return amount >= 1 && amount <= LIMIT_AMOUNT_MAX;
}

/* Such a unit is given back, and so has no window. */
static bool is_held(enum limit_unit unit)
{
    return unit == LIMIT_CONCURRENT_REQUESTS || unit == LIMIT_STORED_BYTES;
}

bool limit_rules_count(const struct limit_rules *rules, enum limit_unit unit)
{
    for (size_t i = 0; rules != NULL && i < rules->len; i++) {
        if (rules->rules[i].unit == unit) {
            return true;
        }
    }
    return false;
}

enum shoal_err limit__rule_check(const struct limit_rule *rule, struct errbuf *why)
{
    if (!is_name(rule->name)) {
        return err_set(why, SHOAL_EVALIDATION,
                       "a rule's name has 1 to %d letters, digits, '_' or '-'", LIMIT_NAME_MAX);
    }
    if (rule->unit >= LIMIT_UNITS_LEN || rule->algorithm == NULL) {
        return err_set(why, SHOAL_EVALIDATION, "rule \"%s\" has no unit or no algorithm",
                       rule->name);
    }
    if (!in_bounds(rule->quota) || !in_bounds(rule->burst)) {
        return err_set(why, SHOAL_EVALIDATION,
                       "rule \"%s\": quota and burst are from 1 to %" PRIu64 "%s", rule->name,
                       LIMIT_AMOUNT_MAX, rule->unit == LIMIT_MONEY ? " millionths" : "");
    }
    if (is_held(rule->unit)) {
        return rule->algorithm == &limit_holds && rule->burst == rule->quota
                   ? SHOAL_OK
                   : err_set(
                         why, SHOAL_EVALIDATION,
                         "rule \"%s\": %s are counted as they are; leave burst and algorithm out",
                         rule->name, limit_unit_name(rule->unit));
    }
    const bool is_month = rule->algorithm == &limit_calendar && rule->window_s == LIMIT_MONTH_S;
    if (rule->window_s < 1 || (rule->window_s > LIMIT_WINDOW_S_MAX && !is_month)) {
        return err_set(why, SHOAL_EVALIDATION, "rule \"%s\": the window is from 1 to %u seconds",
                       rule->name, LIMIT_WINDOW_S_MAX);
    }
    return rule->algorithm->check == NULL ? SHOAL_OK : rule->algorithm->check(rule, why);
}

static bool has_name(const struct limit_rules *rules, size_t len, const char *name)
{
    for (size_t i = 0; i < len; i++) {
        if (strcmp(rules->rules[i].name, name) == 0) {
            return true;
        }
    }
    return false;
}

enum shoal_err limit__rules_check(const struct limit_rules *rules, struct errbuf *why)
{
    if (rules->len > LIMIT_RULES_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "at most %d rules", LIMIT_RULES_MAX);
    }
    for (size_t i = 0; i < rules->len; i++) {
        enum shoal_err rc = limit__rule_check(&rules->rules[i], why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (has_name(rules, i, rules->rules[i].name)) {
            return err_set(why, SHOAL_EVALIDATION, "two rules are named \"%s\"",
                           rules->rules[i].name);
        }
    }
    return SHOAL_OK;
}

uint64_t limit__rule_hash(const struct limit_rule *rule, uint64_t seed)
{
    const uint64_t numbers[] = { rule->unit,
                                 rule->quota,
                                 rule->window_s,
                                 rule->burst,
                                 rule->dry_run,
                                 rule->is_exact,
                                 (uintptr_t)rule->algorithm };
    return hash64_seeded(rule->name, strlen(rule->name),
                         hash64_seeded(numbers, sizeof(numbers), seed));
}

bool limit__rule_equal(const struct limit_rule *a, const struct limit_rule *b)
{
    return a->quota == b->quota && a->burst == b->burst && a->window_s == b->window_s &&
           a->unit == b->unit && a->algorithm == b->algorithm && a->dry_run == b->dry_run &&
           a->is_exact == b->is_exact && strcmp(a->name, b->name) == 0;
}

bool limit__same_budget(const struct limit_rule *a, const struct limit_rule *b)
{
    const bool counts_alike = a->algorithm == b->algorithm ||
                              (leased_is_bucket(a) && leased_is_bucket(b));
    if (!counts_alike || a->window_s != b->window_s || a->unit != b->unit) {
        return false;
    }
    return a->algorithm == &limit_calendar
               ? a->ordinal == b->ordinal
               : a->quota == b->quota && a->burst == b->burst && strcmp(a->name, b->name) == 0;
}

/* --- words ------------------------------------------------------------------------------------ */

struct rules_reader {
    struct slice text;
    size_t at;
    struct errbuf *why;
};

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static void skip_blanks(struct rules_reader *c)
{
    while (c->at < c->text.len && is_blank(c->text.data[c->at])) {
        c->at++;
    }
}

static bool at_end(struct rules_reader *c)
{
    skip_blanks(c);
    return c->at == c->text.len;
}

/* "at byte 12, before "xyz": <expected>" */
static enum shoal_err expected(struct rules_reader *c, const char *what)
{
    skip_blanks(c);
    size_t left = c->text.len - c->at;
    if (left == 0) {
        return err_set(c->why, SHOAL_EPARSE, "at the end: expected %s", what);
    }
    return err_set(c->why, SHOAL_EPARSE, "at byte %zu, before \"%.*s\": expected %s", c->at,
                   (int)(left < SHOWN_MAX ? left : SHOWN_MAX), c->text.data + c->at, what);
}

static bool take_char(struct rules_reader *c, char wanted)
{
    if (at_end(c) || c->text.data[c->at] != wanted) {
        return false;
    }
    c->at++;
    return true;
}

/* Letters, digits, '_' and '-'; empty when there are none. */
static struct slice take_word(struct rules_reader *c)
{
    skip_blanks(c);
    size_t start = c->at;
    while (c->at < c->text.len && is_name_char(c->text.data[c->at])) {
        c->at++;
    }
    return slice_make(c->text.data + start, c->at - start);
}

/* Saturates, so that a number beyond all bounds is found by the check of the bounds. */
static bool take_number(struct rules_reader *c, uint64_t *out)
{
    skip_blanks(c);
    size_t start = c->at;
    uint64_t n = 0;
    while (c->at < c->text.len && char_is_digit(c->text.data[c->at])) {
        uint64_t digit = (uint64_t)(c->text.data[c->at] - '0');
        n = n > (UINT64_MAX - digit) / 10 ? UINT64_MAX : n * 10 + digit;
        c->at++;
    }
    *out = n;
    return c->at > start;
}

/* Money is written in units, and counted in millionths. */
static bool take_amount(struct rules_reader *c, enum limit_unit unit, uint64_t *out)
{
    const bool has_number = take_number(c, out);
    if (!has_number || unit != LIMIT_MONEY) {
        return has_number;
    }
    *out = money_add(0, *out, MONEY_MILLION);
    if (c->at == c->text.len || c->text.data[c->at] != '.') {
        return true;
    }
    c->at++;
    for (uint64_t worth = MONEY_MILLION / 10;
         worth > 0 && c->at < c->text.len && char_is_digit(c->text.data[c->at]); worth /= 10) {
        *out = money_add(*out, (uint64_t)(c->text.data[c->at++] - '0'), worth);
    }
    return true;
}

/* --- productions ------------------------------------------------------------------------------ */

static enum shoal_err take_name(struct rules_reader *c, struct limit_rule *rule)
{
    size_t start = c->at;
    struct slice name = take_word(c);
    if (name.len == 0) {
        c->at = start;
        return expected(c, "a rule's name (letters, digits, '_', '-')");
    }
    if (name.len > LIMIT_NAME_MAX) {
        return err_set(c->why, SHOAL_EVALIDATION, "the name \"%.*s...\" has over %d letters",
                       LIMIT_NAME_MAX, name.data, LIMIT_NAME_MAX);
    }
    memcpy(rule->name, name.data, name.len);
    return SHOAL_OK;
}

static enum shoal_err take_unit(struct rules_reader *c, struct limit_rule *rule)
{
    skip_blanks(c);
    size_t start = c->at;
    struct slice word = take_word(c);
    for (size_t i = 0; i < LIMIT_UNITS_LEN; i++) {
        if (slice_is(word, unit_names[i])) {
            rule->unit = (enum limit_unit)i;
            return SHOAL_OK;
        }
    }
    c->at = start;
    return expected(c, UNITS);
}

static enum shoal_err take_window(struct rules_reader *c, struct limit_rule *rule)
{
    static const struct {
        const char *name;
        uint64_t seconds;
    } spans[] = { { "s", 1 }, { "min", 60 }, { "h", 3600 } };
    uint64_t count;
    const bool has_count = take_number(c, &count);
    count = has_count ? count : 1;
    size_t start = c->at;
    struct slice word = take_word(c);
    const bool is_day = slice_is(word, "day");
    if (!has_count && (is_day || slice_is(word, "month"))) {
        rule->algorithm = &limit_calendar;
        rule->window_s = is_day ? LIMIT_WINDOW_S_MAX : LIMIT_MONTH_S;
        return SHOAL_OK;
    }
    for (size_t i = 0; i < sizeof(spans) / sizeof(spans[0]); i++) {
        if (!slice_is(word, spans[i].name)) {
            continue;
        }
        if (count < 1 || count > LIMIT_WINDOW_S_MAX / spans[i].seconds) {
            return err_set(c->why, SHOAL_EVALIDATION,
                           "rule \"%s\": the window is from 1 to %u seconds", rule->name,
                           LIMIT_WINDOW_S_MAX);
        }
        rule->window_s = (uint32_t)(count * spans[i].seconds);
        return SHOAL_OK;
    }
    c->at = start;
    return expected(c, "a window: s, min or h, with a count before it if it is more than one, or "
                       "day or month");
}

static enum shoal_err take_algorithm(struct rules_reader *c, struct limit_rule *rule)
{
    struct slice name = take_word(c);
    if (name.len == 0) {
        return expected(c, "an algorithm: " ALGORITHMS);
    }
    if (rule->algorithm == &limit_calendar) {
        return err_set(
            c->why, SHOAL_EVALIDATION,
            "rule \"%s\": a day or a month is one of the calendar; leave algorithm out, or "
            "write 24h",
            rule->name);
    }
    rule->algorithm = limit__algorithm_find(name);
    if (rule->algorithm == NULL) {
        return err_set(c->why, SHOAL_EUNSUPPORTED,
                       "rule \"%s\": no algorithm \"%.*s\"; take " ALGORITHMS, rule->name,
                       (int)(name.len < SHOWN_MAX ? name.len : SHOWN_MAX), name.data);
    }
    return SHOAL_OK;
}

static enum shoal_err take_option(struct rules_reader *c, struct limit_rule *rule)
{
    skip_blanks(c);
    size_t start = c->at;
    struct slice word = take_word(c);
    if (slice_is(word, "dry_run")) {
        rule->dry_run = true;
        return SHOAL_OK;
    }
    if (slice_is(word, "exact")) {
        rule->is_exact = true;
        return SHOAL_OK;
    }
    if (slice_is(word, "burst")) {
        return take_char(c, '=') && take_amount(c, rule->unit, &rule->burst)
                   ? SHOAL_OK
                   : expected(c, "burst=TOKENS");
    }
    if (slice_is(word, "algorithm")) {
        return take_char(c, '=') ? take_algorithm(c, rule) : expected(c, "algorithm=NAME");
    }
    c->at = start;
    return expected(c, "an option: burst=TOKENS, algorithm=NAME, exact or dry_run");
}

static enum shoal_err take_amounts(struct rules_reader *c, struct limit_rule *rule)
{
    if (!take_char(c, ':') || !take_amount(c, rule->unit, &rule->quota)) {
        return expected(c, "':' and a number after the unit");
    }
    rule->burst = rule->quota;
    if (is_held(rule->unit)) {
        rule->algorithm = &limit_holds;
        return SHOAL_OK;
    }
    if (!take_char(c, '/')) {
        return expected(c, "'/' and a window after the number");
    }
    return take_window(c, rule);
}

static enum shoal_err take_rule(struct rules_reader *c, struct limit_rule *rule)
{
    *rule = (struct limit_rule){ .algorithm = &limit_token_bucket };
    enum shoal_err rc = take_name(c, rule);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!take_char(c, '=')) {
        return expected(c, "'=' after the rule's name");
    }
    rc = take_unit(c, rule);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = take_amounts(c, rule);
    while (rc == SHOAL_OK && take_char(c, ',')) {
        rc = take_option(c, rule);
    }
    return rc;
}

static enum shoal_err take_rules(struct rules_reader *c, struct limit_rules *rules)
{
    if (at_end(c)) {
        return SHOAL_OK;
    }
    do {
        if (rules->len == LIMIT_RULES_MAX) {
            return err_set(c->why, SHOAL_ETOOBIG, "at most %d rules", LIMIT_RULES_MAX);
        }
        enum shoal_err rc = take_rule(c, &rules->rules[rules->len]);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rules->len++;
    } while (take_char(c, ';'));
    return at_end(c) ? SHOAL_OK : expected(c, "',' and an option, ';' and a rule, or the end");
}

static void set_ordinals(struct limit_rules *rules)
{
    for (size_t i = 0; i < rules->len; i++) {
        struct limit_rule *rule = &rules->rules[i];
        for (size_t k = 0; rule->algorithm == &limit_calendar && k < rules->len; k++) {
            const struct limit_rule *other = &rules->rules[k];
            const bool is_earlier = other->dry_run == rule->dry_run ? k < i : rule->dry_run;
            if (is_earlier && other->algorithm == &limit_calendar && other->unit == rule->unit &&
                other->window_s == rule->window_s) {
                rule->ordinal++;
            }
        }
    }
}

enum shoal_err limit_rules_parse(struct slice text, struct limit_rules *out, struct errbuf *why)
{
    *out = (struct limit_rules){ 0 };
    struct rules_reader c = { .text = text, .why = why };
    struct limit_rules rules = { 0 };
    enum shoal_err rc = take_rules(&c, &rules);
    rc = rc == SHOAL_OK ? limit__rules_check(&rules, why) : rc;
    if (rc != SHOAL_OK) {
        return err_prefix(why, rc, "rate limits");
    }
    set_ordinals(&rules);
    *out = rules;
    return SHOAL_OK;
}
