/* A formula is kept as its shape, such as "(a-b)/b", in which a byte from OPERAND on is the index
 * of an amount. */
#include "rag/answer/arithmetic.h"

#include "base/buf.h"
#include "base/scan.h"

#include <ctype.h>
#include <math.h>

#define OPERAND 0x80
#define SHAPE_MAX 256
#define FORMULA_BYTES_MAX (1u << 20)
#define CHANCE_MAX 0.03 /* that a wrong number fits one of the formulas that were tried */

struct arithmetic_result {
    double face, full; /* without and with the scales of the operands */
    double scale;      /* that they have; 0: none; NaN: several */
    double power;      /* of ten, that the formula itself multiplies by */
    bool is_fraction;  /* It divides amounts, or has percentages. */
    bool has_percent;
    bool is_guessed;
    struct slice formula;
    struct arithmetic_result *next;
};

struct formula_reader {
    const char *at;
    const struct amount *operands;
    bool is_scaled;
    struct arithmetic_result *out;
};

static bool is_operand(char c)
{
    return (unsigned char)c >= OPERAND;
}

static size_t index_of(char c)
{
    return (size_t)((unsigned char)c - OPERAND);
}

static bool is_among(char c, const char *signs)
{
    return c != '\0' && strchr(signs, c) != NULL;
}

static bool is_power_of_ten(double x)
{
    return x >= 100 && x == pow(10, round(log10(x)));
}

/* Reads the operations of this level and the higher ones. It returns NaN for a broken formula. */
static double read_formula(struct formula_reader *r, size_t level)
{
    static const char *const levels[] = { "+-", "*/", "^" };
    struct arithmetic_result *out = r->out;
    if (level < 3) {
        const char *first = r->at;
        double x = read_formula(r, level + 1);
        while (is_among(*r->at, levels[level])) {
            const char sign = *r->at++;
            const bool is_constant = is_operand(*r->at) &&
                                     r->operands[index_of(*r->at)].origin == ORIGIN_CONSTANT;
            out->power *= sign == '*' && r->at == first + 2 && is_power_of_ten(x) ? x : 1;
            const double y = read_formula(r, level + 1);
            out->power *= level != 1 || !is_constant || !is_power_of_ten(y) ? 1
                          : sign == '*'                                     ? y
                                                                            : 1 / y;
            out->is_fraction |= sign == '/' && !is_constant;
            x = level == 2    ? pow(x, y)
                : sign == '*' ? x * y
                : sign == '/' ? x / y
                              : x + (sign == '+' ? y : -y);
        }
        return x;
    }
    if (is_operand(*r->at)) {
        const struct amount *a = &r->operands[index_of(*r->at++)];
        out->scale = a->scale == 0 || a->scale == out->scale ? out->scale
                     : out->scale == 0                       ? a->scale
                                                             : NAN;
        out->has_percent |= a->is_percent;
        out->is_fraction |= a->is_percent;
        return a->value * (a->is_percent ? 0.01 : r->is_scaled ? fmax(a->scale, 1) : 1);
    }
    if (!is_among(*r->at, "(-")) {
        return NAN;
    }
    if (*r->at++ == '-') {
        return -read_formula(r, 2);
    }
    const double x = read_formula(r, 0);
    const bool is_closed = *r->at == ')';
    r->at += is_closed;
    return is_closed ? x : NAN;
}

/* Evaluates the formula that the shape begins with. */
static struct arithmetic_result evaluate(const char *shape, const struct amount *operands)
{
    struct arithmetic_result out = { .power = 1 };
    struct formula_reader r = { shape, operands, true, &out };
    out.full = read_formula(&r, 0);
    out.power = 1;
    r = (struct formula_reader){ shape, operands, isnan(out.scale), &out };
    out.face = read_formula(&r, 0);
    out.formula = slice_make(shape, (size_t)(r.at - shape));
    return out;
}

/* Returns the result in the amount's scale. */
static double express(const struct arithmetic_result *r, const struct amount *a)
{
    if (a->is_percent) {
        return r->is_fraction && r->power != 100 ? 100 * r->face : r->face;
    }
    if (a->scale > 0) {
        const bool is_converted = r->scale == 0 || round(r->scale / r->power) == a->scale;
        return is_converted && !amount_rounds(a, r->full / a->scale) ? r->face : r->full / a->scale;
    }
    const double other = r->has_percent ? 100 * r->face : r->full;
    return amount_rounds(a, other) ? other : r->face;
}

/* Replaces the result's shape by its text, and adds it to what is known. */
static enum shoal_err keep(struct arithmetic *known, struct arithmetic_result result,
                           const struct amount *operands, struct arena *arena)
{
    struct arithmetic_result *kept = arena_alloc(arena, sizeof(*kept));
    if (kept == NULL) {
        return SHOAL_ENOMEM;
    }
    struct buf text;
    buf_init(&text, FORMULA_BYTES_MAX);
    for (size_t i = 0; i < result.formula.len; i++) {
        const char c = result.formula.data[i];
        (void)(is_operand(c) ? buf_append_slice(&text, operands[index_of(c)].text)
                             : buf_printf(&text, i == 0 || is_among(c, "()") ? "%c" : " %c ", c));
    }
    *kept = result;
    kept->next = known->results;
    known->results = kept;
    return buf_keep(&text, arena, &kept->formula);
}

static bool is_open(const struct amount *a)
{
    return a->origin >= ORIGIN_NONE && a->origin < ORIGIN_PREMISE && !a->is_label;
}

/* Explains amounts by the results of earlier formulas. Coarse rounding does not count. */
static void recall(const struct arithmetic *known, struct amounts said)
{
    for (struct amount *a = said.list; a < said.list + said.len; a++) {
        for (const struct arithmetic_result *r = known->results; r != NULL && is_open(a);
             r = r->next) {
            const double x = express(r, a);
            if (amount_rounds(a, x) && fabs(fabs(x / a->value) - 1) < 0.05) {
                a->origin = ORIGIN_CALCULATED;
                a->formula = r->formula;
                a->is_guessed = r->is_guessed;
            }
        }
    }
}

/* --- formulas that are written out ------------------------------------------------------------ */

/* Returns the sign that begins at this byte, ',' for what ends a formula, or 0. */
static char sign_at(struct slice text, size_t at)
{
    static const char *const signs[] = { "*×", "*·", "* x ", "/÷", "-−", "-–",
                                         "=≈", "([", ")]",   ",;", ",:" };
    const struct slice rest = line_from(text, at);
    for (size_t i = 0; i < sizeof(signs) / sizeof(signs[0]); i++) {
        if (line_begins(rest, signs[i] + 1)) {
            return signs[i][0];
        }
    }
    const bool is_in_word = rest.len > 1 && isalpha((unsigned char)rest.data[1]);
    return (char)(is_among(rest.data[0], is_in_word ? "()=," : "+-*/^()=,") ? rest.data[0] : 0);
}

/* Words are passed over, and so are the years among them. The shape begins with a comma. */
static void shape_of(struct slice text, struct amounts said, char shape[SHAPE_MAX])
{
    size_t len = 1;
    shape[0] = ',';
    for (size_t at = 0, i = 0; at < text.len && len + 3 < SHAPE_MAX;) {
        if (i == said.len || text.data + at < said.list[i].text.data) {
            shape[len] = sign_at(text, at++);
            len = shape[len] == ')' && shape[len - 1] == '(' ? len - 1 : len + (shape[len] != 0);
            continue;
        }
        const struct amount *a = &said.list[i++];
        at = (size_t)(a->text.data - text.data) + a->text.len;
        const bool is_before_word = at + 1 < text.len && isalpha((unsigned char)text.data[at + 1]);
        if (a->is_label && !is_among(shape[len - 1], "+-*/=") &&
            (is_before_word || is_operand(shape[len - 1 - (shape[len - 1] == '(')]))) {
            continue;
        }
        if (a->value < 0 && (is_operand(shape[len - 1]) || shape[len - 1] == ')')) {
            shape[len++] = '+';
        }
        shape[len++] = (char)(OPERAND + i - 1);
    }
    shape[len] = '\0';
}

/* Tells whether the formula has cited operands, and else only constants, which it marks. These are
 * 1, the factors between units, the number of an average's terms, and exponents. */
static bool is_grounded(struct slice formula, struct amount *operands)
{
    static const double units[] = { 4, 7, 12, 24, 52, 60, 360, 365, 1024, 3600 };
    size_t terms = 1;
    size_t cited = 0;
    size_t len = 0;
    for (const char *c = formula.data; c < formula.data + formula.len; c++) {
        terms += *c == '+';
        if (!is_operand(*c)) {
            continue;
        }
        struct amount *a = &operands[index_of(*c)];
        if (a->origin < ORIGIN_NONE) {
            return false;
        }
        const bool is_small = a->value <=
                              (memchr(formula.data, '^', formula.len) != NULL ? 30 : (double)terms);
        bool is_factor = is_power_of_ten(a->value) || (is_small && a->value > 1 && a->step == 1);
        for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
            is_factor |= a->value == units[i] && a->origin < ORIGIN_PREMISE;
        }
        is_factor &= a->origin < ORIGIN_PREMISE || a->origin == ORIGIN_CONSTANT || c[-1] != '/' ||
                     is_small;
        if (line_has_only(a->text, "0123456789,%") &&
            (a->value == 1 || (is_factor && (is_among(c[-1], "*/^") || c[1] == '*')))) {
            cited += a->origin == ORIGIN_PREMISE;
            a->origin = ORIGIN_CONSTANT;
            a->scale = 0;
        } else if (!a->is_cited && a->origin != ORIGIN_CALCULATED) {
            return false;
        }
        cited += a->origin != ORIGIN_CONSTANT;
        len++;
    }
    return cited > 0 && len > 1;
}

/* Holds the amount behind an equals sign against the result. `first` is the first operand. */
static void compare(const struct arithmetic_result *r, const struct amount *first, struct amount *a)
{
    a->scale = isalpha((unsigned char)a->text.data[a->text.len - 1]) ? a->scale : 0;
    const double x = express(r, a);
    bool is_wrong = fabs(fabs(x) - fabs(a->value)) > a->step + fabs(x) / 200;
    for (const struct amount *o = first; o < a; o++) {
        for (const char *c = o->text.data + o->text.len; c < o[1].text.data; c++) {
            is_wrong &= !o->is_bracketed && (*c == 'x' || !isalpha((unsigned char)*c));
        }
    }
    const bool holds = amount_rounds(a, x) && (x * a->value >= 0 || a->is_bracketed);
    a->origin = holds ? ORIGIN_CALCULATED : is_wrong ? ORIGIN_MISCALCULATED : ORIGIN_DOUBTFUL;
    a->formula = r->formula;
    a->is_guessed = false;
}

/* Brackets are evaluated by themselves too, since a next step may begin with their result. */
static enum shoal_err check_written(struct arithmetic *known, struct slice sentence,
                                    struct amounts said, struct arena *arena)
{
    char shape[SHAPE_MAX];
    shape_of(sentence, said, shape);
    for (const char *at = shape + 1; *at != '\0'; at++) {
        const struct arithmetic_result tried = evaluate(at, said.list);
        const char *end = at + tried.formula.len;
        /* Without an equals sign "10-20" is a range, and "3/4" may be a date. */
        const bool is_formula = strchr(shape, '=') != NULL || memchr(at - 1, '(', 2) != NULL;
        if (!is_formula || is_among(at[-1], "+-*/^") || (*at == '-' && !is_among(at[-1], ",=(")) ||
            !isfinite(tried.face) || !is_operand(at[strspn(at, "(-")])) {
            continue;
        }
        struct amount *result = *end == '=' && is_operand(end[1]) && !is_among(end[2], "+-*/^")
                                    ? &said.list[index_of(end[1])]
                                    : NULL;
        struct amount marked[ARITHMETIC_AMOUNTS_MAX];
        memcpy(marked, said.list, said.len * sizeof(*marked));
        if (!is_grounded(tried.formula, marked)) {
            continue;
        }
        memcpy(said.list, marked, said.len * sizeof(*marked));
        if (keep(known, evaluate(at, said.list), said.list, arena) != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
        if (result != NULL) {
            compare(known->results, &said.list[index_of(at[strspn(at, "(-")])], result);
        }
        recall(known, said);
    }
    return SHOAL_OK;
}

/* --- formulas that are not -------------------------------------------------------------------- */

struct formula_search {
    const struct amount *wanted;
    struct amount operands[2 * ARITHMETIC_STATED_MAX + 1]; /* Counts of terms follow them. */
    char counts[ARITHMETIC_STATED_MAX + 1][SLICE_DECIMAL_MAX];
    size_t len;
    char found[SHAPE_MAX]; /* empty: none fits */
    size_t rivals;         /* Their results are between half and twice the wanted one. */
};

static void try_formula(struct formula_search *s, const char *shape)
{
    const struct arithmetic_result r = evaluate(shape, s->operands);
    const double x = express(&r, s->wanted);
    const double ratio = x / s->wanted->value;
    if (s->wanted->is_percent ? !r.is_fraction
                              : s->wanted->scale > 0 && r.is_fraction && !r.has_percent) {
        return;
    }
    if (ratio < 0.5 || ratio > 2 || !amount_rounds(s->wanted, x)) {
        s->rivals += ratio >= 0.5 && ratio <= 2;
    } else if (s->found[0] == '\0') {
        memcpy(s->found, shape, strlen(shape) + 1);
    }
}

static void try_pairs(struct formula_search *s)
{
    static const char *const forms[] = { "a-b", "a/b", "(a-b)/b", "(b-a)/b", "a+b", "a*b" };
    for (size_t n = 0; n < s->len * s->len; n++) {
        const size_t a = n / s->len;
        const size_t b = n % s->len;
        const bool are_alike = s->operands[a].is_percent == s->operands[b].is_percent;
        for (size_t f = are_alike ? 0 : 5; a != b && f < (a < b ? 6u : 4u); f++) {
            char shape[sizeof("(a-b)/b")] = { 0 };
            for (size_t i = 0; forms[f][i] != '\0'; i++) {
                const char c = forms[f][i];
                shape[i] = (char)(c == 'a' ? OPERAND + a : c == 'b' ? OPERAND + b : (size_t)c);
            }
            try_formula(s, shape);
        }
    }
}

/* Tries the average and the sum of each run of operands. */
static void try_runs(struct formula_search *s)
{
    for (size_t first = 0; first < s->len; first++) {
        char shape[SHAPE_MAX] = { '(', (char)(OPERAND + first) };
        for (size_t n = 2; first + n <= s->len; n++) {
            const char more[] = { '+', (char)(OPERAND + first + n - 1), ')', '/',
                                  (char)(OPERAND + s->len + n) };
            memcpy(shape + 2 * n - 2, more, sizeof(more));
            s->operands[s->len + n] = (struct amount){ .text = slice_decimal(n, s->counts[n]),
                                                       .value = (double)n,
                                                       .origin = ORIGIN_CONSTANT };
            try_formula(s, shape);
            if (n > 2) {
                try_formula(s, shape + 1);
            }
        }
    }
}

static bool is_new_operand(const struct amount *a, const struct amount *others, size_t len)
{
    bool is_new = !a->is_label &&
                  (a->origin == ORIGIN_CALCULATED || (a->origin == ORIGIN_PREMISE && a->is_cited));
    for (size_t i = 0; i < len; i++) {
        is_new &= others[i].value != a->value;
    }
    return is_new;
}

/* Looks for the amount among the pool's rounded numbers, and then among their formulas. If the
 * reply does not name the operands, the formula that fits counts as a chance too. */
static enum shoal_err infer(struct arithmetic *known, struct amount *a, struct amounts pool,
                            bool is_named, struct arena *arena)
{
    struct formula_search s = { .wanted = a };
    bool is_signed = true;
    for (size_t i = 0; i < pool.len && s.len < ARITHMETIC_STATED_MAX; i++) {
        if (is_new_operand(&pool.list[i], s.operands, s.len)) {
            is_signed &= is_named || !pool.list[i].is_bracketed;
            s.operands[s.len] = pool.list[i];
            try_formula(&s, (char[]){ (char)(OPERAND + s.len++), '\0' });
        }
    }
    if (s.found[0] != '\0') {
        const struct arithmetic_result r = evaluate(s.found, s.operands);
        s.rivals = fabs(express(&r, a) / a->value - 1) < 1e-9 ? 0 : s.rivals; /* It is converted. */
    } else if (is_signed) {
        s.rivals += !is_named;
        try_pairs(&s);
        try_runs(&s);
    }
    if (s.found[0] == '\0' || (double)s.rivals * a->step > CHANCE_MAX * 1.5 * fabs(a->value)) {
        return SHOAL_OK;
    }
    if (keep(known, evaluate(s.found, s.operands), s.operands, arena) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    a->origin = ORIGIN_CALCULATED;
    a->formula = known->results->formula;
    a->is_guessed = known->results->is_guessed = s.found[1] !=
                                                 '\0'; /* One operand is only rounded. */
    return SHOAL_OK;
}

enum shoal_err arithmetic_check(struct arithmetic *known, struct slice sentence,
                                struct amounts said, struct amounts near, struct arena *arena)
{
    assert(said.len <= ARITHMETIC_AMOUNTS_MAX);
    if (said.len == 0) {
        return SHOAL_OK;
    }
    const struct amounts pools[] = { said, { known->stated, ARITHMETIC_STATED_MAX }, near };
    recall(known, said);
    enum shoal_err rc = check_written(known, sentence, said, arena);
    for (struct amount *a = said.list; a < said.list + said.len; a++) {
        if (is_new_operand(a, known->stated, ARITHMETIC_STATED_MAX)) {
            known->stated[known->stated_len++ % ARITHMETIC_STATED_MAX] = *a;
        }
    }
    /* The operands of a written formula are not guessed. */
    const bool has_formula = said.len > 2 && memchr(sentence.data, '=', sentence.len) != NULL;
    for (struct amount *a = said.list; !has_formula && a < said.list + said.len; a++) {
        for (size_t i = 0; rc == SHOAL_OK && i < 3 && is_open(a); i++) {
            rc = infer(known, a, pools[i], i < 2, arena);
        }
    }
    return rc;
}
