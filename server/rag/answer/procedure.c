#include "server/rag/answer/procedure.h"

#include "base/scan.h"
#include "server/rag/answer/quote.h"

#include <ctype.h>
#include <string.h>

#define DIGITS_MAX 3
#define INTRODUCTION_BYTES_MAX 400

struct step_line {
    size_t begin; /* behind the indent */
    size_t indent;
    unsigned number; /* 0: There is no further step, and `begin` is the end of the text. */
};

static struct slice part_of(struct slice text, size_t begin, size_t end)
{
    return slice_make(text.data + begin, end - begin);
}

static size_t skip_step_word(struct slice line)
{
    static const char *const words[] = { "Step ", "Schritt ", "Étape ", "Paso " };
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (line_begins(line, words[i])) {
            return strlen(words[i]);
        }
    }
    return 0;
}

unsigned procedure_step_number(struct slice line)
{
    const size_t first = skip_step_word(line);
    size_t at = first;
    unsigned number = 0;
    while (at < line.len && at - first < DIGITS_MAX && isdigit((unsigned char)line.data[at])) {
        number = 10 * number + (unsigned)(line.data[at++] - '0');
    }
    const bool has_mark = at < line.len && (line.data[at] == '.' || line.data[at] == ')' ||
                                            (first > 0 && line.data[at] == ':'));
    at += has_mark;
    const bool ends_word = at < line.len && isspace((unsigned char)line.data[at]);
    return ends_word && (has_mark || first > 0) ? number : 0;
}

/* Finds the first step in the line that begins at `line`, or in a later one. */
static struct step_line find_step(struct slice text, size_t line)
{
    for (; line < text.len; line = line_end(text, line) + 1) {
        size_t at = line;
        while (at < text.len && (text.data[at] == ' ' || text.data[at] == '\t')) {
            at++;
        }
        const unsigned number = procedure_step_number(part_of(text, at, text.len));
        if (number > 0) {
            return (struct step_line){ .begin = at, .indent = at - line, .number = number };
        }
    }
    return (struct step_line){ .begin = text.len };
}

bool procedure_has_step(struct slice text)
{
    return find_step(text, 0).number > 0;
}

/* Finds the next step that is not nested in this one. */
static struct step_line find_later(struct slice text, struct step_line step)
{
    struct step_line later = step;
    do {
        later = find_step(text, line_end(text, later.begin) + 1);
    } while (later.number > 0 && later.indent > step.indent);
    return later;
}

static bool follows(struct step_line later, struct step_line step)
{
    return later.indent == step.indent && later.number == step.number + 1;
}

static size_t before_blanks(struct slice text, size_t end)
{
    while (end > 0 && isspace((unsigned char)text.data[end - 1])) {
        end--;
    }
    return end;
}

static size_t paragraph_end(struct slice text, size_t at)
{
    while (at < text.len && isspace((unsigned char)text.data[at])) {
        at++;
    }
    const char *gap = memmem(text.data + at, text.len - at, "\n\n", 2);
    return before_blanks(text, gap == NULL ? text.len : (size_t)(gap - text.data));
}

/* Nothing marks the end of the last step. It has the paragraphs that are indented or that a colon
 * announces. If the step before has several paragraphs, each of its own may be followed by one that
 * is no prose. */
static size_t last_step_end(struct slice text, size_t previous, struct step_line last)
{
    text.len = before_blanks(text, find_later(text, last).begin);
    const bool has_commands = paragraph_end(text, previous) < before_blanks(text, last.begin);
    bool wants_command = has_commands;
    size_t end = paragraph_end(text, last.begin);
    while (end < text.len) {
        const struct slice next = part_of(text, end, paragraph_end(text, end));
        const bool is_indented = line_begins(next, "\n\n ");
        if (!is_indented && text.data[end - 1] != ':' &&
            (!wants_command || quote_ends_sentence(line_trim(next)))) {
            break;
        }
        end += next.len;
        wants_command = has_commands && is_indented;
    }
    return end;
}

static struct slice find_introduction(struct slice text, size_t first)
{
    const size_t end = before_blanks(text, first);
    if (end == 0 || text.data[end - 1] != ':') {
        return part_of(text, first, first);
    }
    for (size_t begin = end; begin-- > 0 && end - begin <= INTRODUCTION_BYTES_MAX;) {
        if (begin == 0 || (begin > 1 && memcmp(text.data + begin - 2, "\n\n", 2) == 0)) {
            return line_trim(part_of(text, begin, end));
        }
    }
    return part_of(text, first, first);
}

/* Describes the procedure that begins with this step, and returns where all of it ends. */
static size_t describe(struct slice text, struct slice quote, struct step_line first,
                       struct procedure *out)
{
    struct step_line step = first;
    size_t previous = first.begin;
    *out = (struct procedure){ .introduction = find_introduction(text, first.begin) };
    for (;;) {
        const struct step_line later = find_later(text, step);
        const bool is_last = !follows(later, step);
        const size_t end = is_last ? last_step_end(text, previous, step)
                                   : before_blanks(text, later.begin);
        out->is_cut = end - first.begin > PROCEDURE_BYTES_MAX;
        if (!out->is_cut) {
            out->steps = part_of(text, first.begin, end);
            out->steps_len = step.number;
        }
        if (quote.data < text.data + end && quote.data + quote.len > text.data + step.begin) {
            const char *begin = out->quoted_len++ > 0 ? out->quoted.data : text.data + step.begin;
            out->quoted = slice_make(begin, (size_t)(text.data + end - begin));
        }
        if (is_last) {
            return end;
        }
        previous = step.begin;
        step = later;
    }
}

bool procedure_find(struct slice text, struct slice quote, struct procedure *out)
{
    const size_t begin = (size_t)(quote.data - text.data);
    const size_t end = begin + quote.len;
    bool is_found = false;
    /* A nested procedure comes later, and so takes the place of the one around it. */
    for (struct step_line step = find_step(text, 0); step.number > 0;
         step = find_step(text, line_end(text, step.begin) + 1)) {
        struct procedure p;
        if (step.number != 1 || describe(text, quote, step, &p) <= begin || p.steps_len < 2) {
            continue;
        }
        if (p.introduction.data >= quote.data + quote.len || (is_found && out->is_opened)) {
            break;
        }
        p.is_opened = begin < step.begin ||
                      (begin == step.begin && end > find_later(text, step).begin);
        *out = p;
        is_found = true;
    }
    return is_found;
}
