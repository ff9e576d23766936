#include "text/code_block.h"

#include "base/scan.h"
#include "text/sentence.h"

#include <ctype.h>
#include <string.h>

#define SENTENCE_WORDS_MIN 3
/* More words without a sign of code are prose that lacks its stop. */
#define COMMAND_WORDS_MAX 12

static size_t count_words(struct slice line)
{
    size_t words = 1;
    for (size_t i = 1; i < line.len; i++) {
        words += line.data[i] == ' ' && line.data[i - 1] != ' ';
    }
    return words;
}

/* Tells whether the sign follows a name without a blank, as in "close(" and "size=". The plural
 * "file(s)" is no call. */
static bool follows_name(struct slice line, char sign)
{
    for (size_t i = 1; i < line.len; i++) {
        if (line.data[i] == sign &&
            (isalnum((unsigned char)line.data[i - 1]) || line.data[i - 1] == '_') &&
            !line_begins(line_from(line, i), "(s)")) {
            return true;
        }
    }
    return false;
}

bool code_block_has_prompt(struct slice line)
{
    const bool is_shell = line.len > 2 && line_begins(line, "$ ") &&
                          (isalpha((unsigned char)line.data[2]) || line.data[2] == '.' ||
                           line.data[2] == '/');
    return is_shell || line_begins(line, ">>> ");
}

static struct slice without_comment(struct slice line)
{
    static const char *const marks[] = { " # ", " // " };
    for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]); i++) {
        const char *mark = memmem(line.data, line.len, marks[i], strlen(marks[i]));
        line.len = mark == NULL ? line.len : (size_t)(mark - line.data);
    }
    return line_trim(line);
}

static bool is_sentence(struct slice line)
{
    const struct slice bare = line_strip(line, ")\"'*_");
    const bool is_ascii = bare.len == 0 || (unsigned char)bare.data[bare.len - 1] < 0x80;
    return !is_ascii ||
           (line_ends_with_any(bare, ".!?:") && count_words(line) >= SENTENCE_WORDS_MIN);
}

static bool is_statement(struct slice line)
{
    const bool is_tag = line.data[0] == '<' && line_ends_with_any(line, ">") &&
                        slice_contains(line, "</");
    const bool has_values = slice_contains(line, "\"") || slice_contains(line, "'") ||
                            slice_contains(line, "=");
    const bool is_call = follows_name(line, '(') && (line_ends_with_any(line, ";") ||
                                                     (has_values && line_ends_with_any(line, ")")));
    const bool is_lower = islower((unsigned char)line.data[0]) != 0;
    const bool has_keyword = line_begins(line, "import ") || line_begins(line, "export ") ||
                             line_begins(line, "await ");
    return is_tag || is_call || line_ends_with_any(line, "{[(\\") ||
           line_has_only(line, "})];, ") || slice_contains(line, " = ") ||
           slice_contains(line, " => ") || slice_contains(line, " := ") ||
           (is_lower && (has_keyword || slice_contains(line, " --")));
}

/* "with open(path) as file:" and YAML's "plugins:" have their lines indented below them. */
static bool opens_block(struct slice line, struct slice below)
{
    const struct slice own = without_comment(line);
    return line_ends_with_any(own, ":") && islower((unsigned char)own.data[0]) &&
           line_indent(below) > line_indent(line) &&
           (count_words(own) == 1 || !sentence_block_begins(below, line_indent(below)));
}

/* The help of a command has lines like "Usage: ls [options]" and "  --all    Lists all files." */
static bool is_help(struct slice line)
{
    const bool is_option = line.len > 1 && line.data[0] == '-' && line.data[1] != ' ';
    return (is_option && slice_contains(line, "  ")) ||
           (line_begins(line, "Usage: ") && slice_contains(line, "["));
}

/* The bars of "cat log | grep -c error" part no cells. */
static bool is_pipeline(struct slice line)
{
    const char *bar = memmem(line.data, line.len, " | ", 3);
    const struct slice rest = line_from(line,
                                        bar == NULL ? line.len : (size_t)(bar - line.data) + 3);
    const char *dash = memmem(rest.data, rest.len, " -", 2);
    return dash != NULL && dash + 2 < line.data + line.len && isalpha((unsigned char)dash[2]) &&
           islower((unsigned char)line.data[0]) && islower((unsigned char)rest.data[0]) &&
           !slice_contains(line, ": ");
}

static enum code_likeness judge_line(struct slice indented, struct slice below)
{
    const struct slice whole = line_trim(indented);
    const struct slice line = without_comment(whole);
    if (line.len == 0) {
        return CODE_POSSIBLE;
    }
    if (code_block_has_prompt(line) || line_begins(line, "// ") || opens_block(indented, below) ||
        is_help(line) || is_pipeline(line)) {
        return CODE_CERTAIN;
    }
    if (line.data[0] == '#') {
        /* Before a capital it is a comment or a heading of Markdown, and else root's prompt. */
        const struct slice rest = line_trim(line_strip(line, "#"));
        return rest.len > 0 && islower((unsigned char)rest.data[0]) ? CODE_LIKELY : CODE_POSSIBLE;
    }
    const bool is_item = sentence_block_begins(line, 0);
    if (is_item && line_indent(indented) > 0 && !is_sentence(line)) {
        return CODE_POSSIBLE;
    }
    if (is_item || slice_contains(line, " | ") || is_sentence(line) ||
        (count_words(line) > COMMAND_WORDS_MAX && !line_ends_with_any(line, "{;\\"))) {
        return CODE_UNLIKELY;
    }
    if (is_statement(line) || slice_contains(whole, "  # ")) {
        return CODE_CERTAIN;
    }
    const bool has_sign = follows_name(line, '(') || follows_name(line, '=') ||
                          slice_contains(line, " --");
    return has_sign || line.len < whole.len ? CODE_LIKELY : CODE_POSSIBLE;
}

enum code_likeness code_block_likeness(struct slice block)
{
    size_t votes[CODE_CERTAIN + 1] = { 0 };
    struct text_lines lines = lines_of(block);
    while (lines_next(&lines)) {
        const enum code_likeness vote = judge_line(lines.line, lines_peek(&lines));
        /* Sentences below a first line of code are mostly its comments, so that counts twice. */
        votes[vote] += vote == CODE_CERTAIN && lines.number == 1 ? 2 : 1;
    }
    /* All that a command prints belongs to it. */
    if (code_block_has_prompt(line_trim(block)) || votes[CODE_CERTAIN] > votes[CODE_UNLIKELY]) {
        return CODE_CERTAIN;
    }
    if (votes[CODE_UNLIKELY] > 0) {
        return CODE_UNLIKELY;
    }
    return votes[CODE_LIKELY] == 0 ? CODE_POSSIBLE : lines.number > 1 ? CODE_CERTAIN : CODE_LIKELY;
}
