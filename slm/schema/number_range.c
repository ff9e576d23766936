/* An automaton compares the digits, as they come, with those of both bounds. */
#include "slm/schema/number_range.h"

#include "slm/schema/automaton.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define INTEGER_DIGITS_MAX 18
#define EXACT_DIGITS_MAX 15
#define BOUND_FRACTION_MAX 40
#define BOUND_MAX 1e19L /* No number that is written reaches it. */

struct bound_digits {
    int sign;      /* 0 for zero */
    int whole_len; /* digits before the point */
    char digits[32 + BOUND_FRACTION_MAX];
    int len; /* without zeros at the end of the fraction */
    bool is_exclusive;
};

struct number_machine {
    const struct number_range *range;
    struct bound_digits bounds[2]; /* low, high */
};

enum number_phase { NUMBER_BEGINS, NUMBER_IS_ZERO, NUMBER_WHOLE, NUMBER_AT_POINT, NUMBER_FRACTION };

struct number_state {
    uint32_t remainder;
    int16_t order[2]; /* of the digits so far and as many of the bound's: -1, 0 or 1 */
    uint8_t phase;
    uint8_t is_negative;
    uint16_t digits;
};

static void spell_bound(struct number_bound bound, struct bound_digits *out)
{
    const long double size = fminl(fabsl(bound.value), BOUND_MAX);
    char text[sizeof(out->digits)];
    (void)snprintf(text, sizeof(text), "%.0Lf", size);
    for (int n = 1; size != floorl(size) && strtod(text, NULL) != (double)size; n++) {
        (void)snprintf(text, sizeof(text), "%.*f", n, (double)size);
        if (n == BOUND_FRACTION_MAX) { /* It is tiny, and this keeps it from being zero. */
            text[strlen(text) - 1] = '1';
            break;
        }
    }
    *out = (struct bound_digits){ .sign = (bound.value > 0) - (bound.value < 0),
                                  .whole_len = (int)strspn(text, "0123456789"),
                                  .is_exclusive = bound.is_exclusive };
    for (const char *c = text; *c != '\0'; c++) {
        if (*c >= '0' && *c <= '9') {
            out->digits[out->len++] = *c;
        }
    }
}

/* The whole part has ended: its length decides before its digits do. */
static int16_t order_by_length(const struct bound_digits *b, int digits, int16_t order)
{
    if (digits == b->whole_len) {
        return order;
    }
    return digits < b->whole_len ? -1 : 1;
}

static bool step_digit(const struct number_machine *m, int digit, struct number_state *s)
{
    const bool is_whole = s->phase < NUMBER_AT_POINT;
    if (s->phase == NUMBER_IS_ZERO ||
        s->digits >= (is_whole ? INTEGER_DIGITS_MAX : EXACT_DIGITS_MAX)) {
        return false;
    }
    for (size_t i = 0; i < 2; i++) {
        const struct bound_digits *b = &m->bounds[i];
        const int other = s->digits < b->len ? b->digits[s->digits] - '0' : 0;
        if (s->order[i] == 0) {
            s->order[i] = (int16_t)((digit > other) - (digit < other));
        }
    }
    s->remainder = (uint32_t)(((uint64_t)s->remainder * 10 + (uint64_t)digit) % m->range->multiple);
    if (!is_whole) {
        s->phase = NUMBER_FRACTION;
    } else {
        s->phase = s->digits == 0 && digit == 0 ? NUMBER_IS_ZERO : NUMBER_WHOLE;
    }
    s->digits++;
    return true;
}

static bool step(void *arg, const void *from, uint32_t code, void *to)
{
    const struct number_machine *m = arg;
    struct number_state *s = memcpy(to, from, sizeof(*s));
    if (code == '-') {
        const bool may = s->phase == NUMBER_BEGINS && !s->is_negative && m->bounds[0].sign < 0;
        s->is_negative = true;
        return may;
    }
    if (code != '.') {
        return step_digit(m, (int)code - '0', s);
    }
    const bool may = !m->range->is_integer &&
                     (s->phase == NUMBER_IS_ZERO || s->phase == NUMBER_WHOLE);
    s->phase = NUMBER_AT_POINT;
    for (size_t i = 0; i < 2; i++) {
        s->order[i] = order_by_length(&m->bounds[i], s->digits, s->order[i]);
    }
    return may;
}

/* Compares a number that has ended with a bound. */
static int compare(const struct number_state *s, const struct bound_digits *b, int16_t order)
{
    const int sign = s->is_negative ? -1 : 1;
    if (b->sign == -sign) {
        return sign;
    }
    if (s->phase != NUMBER_FRACTION) {
        order = order_by_length(b, s->digits, order);
    }
    return sign * (order == 0 && s->digits < b->len ? -1 : order);
}

static bool accepts(void *arg, const void *state)
{
    const struct number_machine *m = arg;
    const struct number_state *s = state;
    return s->phase != NUMBER_BEGINS && s->phase != NUMBER_AT_POINT && s->remainder == 0 &&
           compare(s, &m->bounds[0], s->order[0]) >= (m->bounds[0].is_exclusive ? 1 : 0) &&
           compare(s, &m->bounds[1], s->order[1]) <= (m->bounds[1].is_exclusive ? -1 : 0);
}

enum shoal_err number_range__print(const struct number_range *range, uint32_t id,
                                   int64_t *work_left, struct buf *out)
{
    static const char alphabet[] = "-.0123456789";
    static const struct number_state start = { .phase = NUMBER_BEGINS };
    struct code_range symbols[sizeof(alphabet) - 1];
    struct number_machine m = { .range = range };
    for (size_t i = 0; i < sizeof(alphabet) - 1; i++) {
        symbols[i] = (struct code_range){ (uint32_t)alphabet[i], (uint32_t)alphabet[i] };
    }
    spell_bound(range->low, &m.bounds[0]);
    spell_bound(range->high, &m.bounds[1]);
    const struct automaton a = { .state_bytes = sizeof(start),
                                 .start = &start,
                                 .symbols = symbols,
                                 .symbols_len = sizeof(alphabet) - 1,
                                 .step = step,
                                 .accepts = accepts,
                                 .arg = &m,
                                 .quote = "\"\"" };
    return automaton__print(&a, id, work_left, out);
}
