#include "rag/tables/sql_query.h"

#include "rag/tables/sql_token.h"

#include <ctype.h>

#define MARGIN 4 /* empty tokens on each side */
#define TEXT_FUNCTIONS \
    "using substr lower upper length trim replace instr group_concat time strftime"
#define COMPARISONS "= == <> != < <= > >="

static bool is_word(char c)
{
    return isalnum((unsigned char)c) || c == '_' || (unsigned char)c >= 0x80;
}

/* A comment or a blank has no kind. */
static struct sql_token take_token(struct slice rest)
{
    const char c = rest.data[0];
    const bool is_quoted = line_has_only(slice_make(&c, 1), "'\"`[");
    const char *closing = line_begins(rest, "--")   ? "\n"
                          : line_begins(rest, "/*") ? "*/"
                          : is_quoted               ? (char[]){ c == '[' ? ']' : c, '\0' }
                                                    : NULL;
    size_t len = 1;
    while (len < rest.len &&
           (closing != NULL ? !line_begins(line_from(rest, len), closing)
            : is_word(c)    ? is_word(rest.data[len])
                            : strchr("<>=!", c) != NULL && strchr("<>=", rest.data[len]) != NULL)) {
        len++;
    }
    return (struct sql_token){
        .text = slice_make(rest.data + is_quoted, len - is_quoted),
        .source = slice_make(rest.data, len + (len < rest.len && closing ? strlen(closing) : 0)),
        .kind = c == '\''                                   ? TOKEN_STRING
                : isdigit((unsigned char)c)                 ? TOKEN_NUMBER
                : is_quoted || is_word(c)                   ? TOKEN_NAME
                : closing == NULL && (unsigned char)c > ' ' ? TOKEN_SIGN
                                                            : 0
    };
}

bool sql_query_read(struct slice text, struct arena *arena, struct sql_query *out)
{
    struct sql_token *t = arena_array(arena, text.len + 2 * (size_t)MARGIN, sizeof(*t));
    struct sql_token *open = NULL;
    if (t == NULL) {
        return false;
    }
    t += MARGIN;
    *out = (struct sql_query){ .text = text, .tokens = t };
    for (struct slice rest = text; rest.len > 0; t += t->kind != 0) {
        *t = take_token(rest);
        rest = line_from(rest, t->source.len);
        t->open = open;
        if (is(t, "(")) {
            open = t;
            out->uses.as_value |= is(t - 1, "as") && is(t - 2, ")"); /* WITH t(a, b) AS ( */
        } else if (is(t, ")") && open != NULL) {
            open->close = t;
            open = open->open;
        }
        out->order = is(t, "order") ? t : out->order;
        out->uses.in_order |= out->order && t->kind == TOKEN_NUMBER && is(t - 1, "by ,");
    }
    *t = (struct sql_token){ .kind = 0 };
    out->end = t;
    out->order = out->order != NULL ? out->order : t;
    return true;
}

/* Adds the use of the operand between two tokens. Returns false if it may be a calculation. */
static bool add_use(const struct sql_token *before, const struct sql_token *after,
                    const struct sql_token *open, struct sql_uses *uses)
{
    after += is(after, "not");
    const bool is_left = is(after, COMPARISONS " between in like glob is");
    const struct sql_token *sign = is_left ? after : before;
    const struct sql_token *other = is_left ? after + 1 + is(after, "in") : before - 1;
    if (is(before, "+ - * / %") || is(after, "+ - * / %")) {
        return false;
    }
    if (is_left || is(before, COMPARISONS)) {
        const bool is_join = is(sign, "= ==") && other->kind == TOKEN_NAME && !is(other + 1, "(");
        uses->in_order |= is(sign, "< <= > >= between is");
        uses->as_text |= is_join || is(sign, "like glob");
        uses->in_join |= is_join;
        uses->literal = other->kind == TOKEN_STRING ? other->text : uses->literal;
        return other->kind == TOKEN_STRING || is_join || is(sign, "is");
    }
    if (open == NULL) {
        return is(before, "select distinct by ,") &&
               (after->kind == 0 || is(after, ", ; from as asc desc limit having order union"));
    }
    if (is(open - 1, "min max count") && after == open->close) {
        uses->in_order = true;
        return is(open - 1, "count") || add_use(open - 2, after + 1, open->open, uses);
    }
    uses->as_text = true;
    uses->in_join |= is(open - 1, "using");
    return is(open - 1, TEXT_FUNCTIONS);
}

static void add_uses(const struct sql_query *q, struct slice name, bool is_alias,
                     struct sql_uses *uses)
{
    bool has_facet = false;
    for (const struct sql_token *t = q->tokens; t < q->end; t++) {
        has_facet |= begins_with(t, name) && line_begins(line_from(t->text, name.len), "__");
    }
    for (const struct sql_token *t = q->tokens; t < q->end; t++) {
        if (!is_use(t, name)) {
            continue;
        }
        const struct sql_token *as = t + 1 + is(t + 1, ")");
        uses->as_value |= !add_use(qualified(t) - 1, t + 1, t->open, uses) || has_facet;
        uses->in_order |= t > q->order;
        if (!is_alias && is(as, "as")) {
            add_uses(q, as[1].text, true, uses);
        }
    }
}

struct sql_uses sql_query_uses(const struct sql_query *q, const char *name)
{
    struct sql_uses uses = q->uses;
    add_uses(q, slice_from_str(name), false, &uses);
    return uses;
}

/* Returns whether the digit or alias `key` stands for the column in the nearest SELECT. */
static bool stands_for(const struct sql_query *q, const struct sql_token *key, struct slice name)
{
    const struct sql_token *t = key;
    while (t > q->tokens && !(is(t, "select") && t->open == key->open)) {
        t--;
    }
    for (int place = 1; t < key && !(is(t, "from") && t->open == key->open); t++) {
        place += is(t, ",") && t->open == key->open;
        if (is_use(t, name) && t->open == key->open && is(qualified(t) - 1, "select distinct ,") &&
            is(t + 1, ", from as") &&
            ((place < 10 && key->source.len == 1 && key->source.data[0] == '0' + place) ||
             (is(t + 1, "as") && is_use(key, t[2].text)))) {
            return true;
        }
    }
    return false;
}

/* Returns whether rows that fail the test at `test` may be selected all the same. */
static bool has_alternative(const struct sql_query *q, const struct sql_token *test)
{
    bool has = is(qualified(test) - 1, "not");
    for (const struct sql_token *t = q->tokens; t < q->end && !has; t++) {
        has = is(t, "or") && (t->open == NULL || (t->open < test && test < t->open->close));
    }
    return has;
}

bool sql_query_separates(const struct sql_query *q, const char *name)
{
    bool is_grouping = false;
    for (const struct sql_token *t = q->tokens; t < q->end; t++) {
        is_grouping = is(t, "group partition") ||
                      (is_grouping && !is(t, "having order select limit"));
        if (is_use(t, slice_from_str(name))
                ? is_grouping || is(t + 1, "when") || (is(t + 1, "= ==") && !has_alternative(q, t))
                : is_grouping && is(t - 1, "by ,") && stands_for(q, t, slice_from_str(name))) {
            return true;
        }
    }
    return false;
}

/* An alias has no text, so SQLite will refuse its marked use. */
void sql_query_mark_written(struct sql_query *q, const char *name, bool texts, bool literals)
{
    struct slice alias = { .len = 0 };
    for (const struct sql_token *t = q->tokens; t < q->end; t++) {
        alias = is_use(t, slice_from_str(name)) && is(t + 1, "as") ? t[2].text : alias;
    }
    for (struct sql_token *t = q->tokens; t < q->end; t++) {
        struct sql_uses use = { .as_value = false };
        if ((is_use(t, slice_from_str(name)) || is_use(t, alias)) &&
            add_use(qualified(t) - 1, t + 1, t->open, &use) && !use.in_order) {
            t->is_written |= !use.in_join &&
                             (use.as_text ? texts : literals && use.literal.len > 0);
            q->written = t->is_written ? name : q->written;
            q->joined = use.in_join && texts ? name : q->joined;
        }
    }
}

void sql_query_put(const struct sql_query *q, struct buf *out)
{
    const char *at = q->text.data;
    for (const struct sql_token *t = q->tokens; t < q->end; t++) {
        for (size_t i = 0; i < t->products; i++) {
            (void)buf_printf(out, "%.*s _times(", (int)(t->source.data - at), at);
            at = t->source.data;
        }
        if (t->added != NULL) {
            const char *table = qualified(t->added)->source.data;
            (void)buf_printf(out, "%.*s, %.*s%.*s__unit", (int)(t->source.data - at), at,
                             (int)(t->added->source.data - table), table, (int)t->added->text.len,
                             t->added->text.data);
            at = t->source.data;
        } else if (t->instead != NULL) {
            (void)buf_printf(out, "%.*s %s ", (int)(qualified(t)->source.data - at), at,
                             t->instead);
            at = t->source.data + t->source.len;
        } else if (t->is_written) {
            (void)buf_printf(out, "%.*s %.*s__text ", (int)(t->source.data - at), at,
                             (int)t->text.len, t->text.data);
            at = t->source.data + t->source.len;
        }
        if (t->factors != NULL) {
            (void)buf_printf(out, "%.*s%s ", (int)(t->source.data + t->source.len - at), at,
                             t->factors);
            at = t->source.data + t->source.len;
        }
    }
    (void)buf_append_slice(out, line_from(q->text, (size_t)(at - q->text.data)));
}
