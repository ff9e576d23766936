#include "extract/code/syntax.h"

#include "base/scan.h"

#include <ctype.h>

#define LIKE_JAVA (SYNTAX_BARE | SYNTAX_CHARACTERS)
#define LIKE_C (LIKE_JAVA | SYNTAX_DIRECTIVES)
#define LIKE_JAVASCRIPT (SYNTAX_BARE | SYNTAX_PATTERNS | SYNTAX_VALUES)

static const struct code_syntax syntaxes[] = {
    { "c", "c h", "//", "struct union enum class", LIKE_C },
    { "cpp", "cc cpp cxx hpp hh hxx ino cu", "//", "struct union enum class", LIKE_C },
    { "csharp", "cs", "//", "class struct interface enum record", LIKE_C },
    { "java", "java", "//", "class interface enum record", LIKE_JAVA },
    { "dart", "dart", "//", "class enum mixin extension", SYNTAX_BARE },
    { "javascript", "js mjs cjs jsx node", "//", "function class", LIKE_JAVASCRIPT },
    { "typescript", "ts tsx", "//", "function class interface enum", LIKE_JAVASCRIPT },
    { "go", "go", "//", "func type", SYNTAX_CHARACTERS },
    { "rust", "rs", "//", "fn struct enum union trait impl mod macro_rules",
      SYNTAX_CHARACTERS | SYNTAX_LONG | SYNTAX_NESTED },
    { "kotlin", "kt kts", "//", "fun class interface object", SYNTAX_CHARACTERS },
    { "scala", "scala", "//", "def class trait object enum", SYNTAX_CHARACTERS },
    { "swift", "swift", "//", "func class struct enum protocol extension", SYNTAX_CHARACTERS },
    { "php", "php", "//", "function class interface trait enum", SYNTAX_DIRECTIVES },
    { "protobuf", "proto", "//", "message enum service rpc", 0 },
    { "python", "py pyi pyw pyx python python3", "#", "def class", 0 },
    { "ruby", "rb ruby Rakefile", "#", "def class module", SYNTAX_PATTERNS },
    { "perl", "pl pm perl", "#", "sub", SYNTAX_PATTERNS },
    { "shell", "sh bash zsh ksh", "#", "function", SYNTAX_BARE },
    { "lua", "lua", "--", "function", SYNTAX_VALUES },
};

const struct code_syntax *syntax__find(const char *path, struct slice text)
{
    const struct slice places[] = {
        slice_from_str(path),
        line_trim(slice_make(text.data, line_begins(text, "#!") ? line_end(text, 0) : 0)),
    };
    for (const struct slice *place = places; place < places + 2; place++) {
        size_t begin = place->len;
        while (begin > 0 && isalnum((unsigned char)place->data[begin - 1])) {
            begin--;
        }
        for (size_t i = 0; i < sizeof(syntaxes) / sizeof(syntaxes[0]); i++) {
            if (line_is_one_of(line_from(*place, begin), syntaxes[i].names)) {
                return &syntaxes[i];
            }
        }
    }
    return NULL;
}

static size_t len_through(struct slice text, size_t from, const char *mark)
{
    const char *found = memmem(text.data + from, text.len - from, mark, strlen(mark));
    return found == NULL ? text.len : (size_t)(found - text.data) + strlen(mark);
}

static size_t comment_len(struct slice text, bool may_nest)
{
    size_t len = 2;
    for (int open = 1; open > 0 && len < text.len;) {
        const struct slice rest = line_from(text, len);
        const int step = (may_nest && line_begins(rest, "/*")) - line_begins(rest, "*/");
        open += step;
        len += step == 0 ? 1 : 2;
    }
    return len;
}

/* Returns the bytes up to and with `mark`, or up to the end of a line, which a backslash defers. */
static size_t escaped_len(struct slice text, struct slice mark, bool has_lines)
{
    bool is_in_set = false; /* of a regular expression, as in /[^/]/ */
    for (size_t at = mark.len; at + mark.len <= text.len; at++) {
        if (text.data[at] == '\n' && !has_lines) {
            return at;
        }
        is_in_set = mark.data[0] == '/' &&
                    (is_in_set ? text.data[at] != ']' : text.data[at] == '[');
        if (!is_in_set && slice_equal(slice_make(text.data + at, mark.len), mark)) {
            return at + mark.len;
        }
        if (text.data[at] == '\\') {
            at += line_begins(line_from(text, at), "\\\r\n") ? 2 : 1;
        }
    }
    return text.len;
}

/* Returns the bytes of the string that the text begins with, or 0. `last` is the code before it. */
static size_t string_len(unsigned features, struct slice text, char last)
{
    const struct slice quote = slice_make(text.data, 1);
    const bool has_characters = (features & SYNTAX_CHARACTERS) != 0;
    const bool has_lines = (features & SYNTAX_LONG) != 0;
    switch (text.data[0]) {
    case '`': return has_characters ? len_through(text, 1, "`") : escaped_len(text, quote, true);
    case '/':
        return (features & SYNTAX_PATTERNS) != 0 && strchr("(,=:[!&|?~", last) != NULL
                   ? escaped_len(text, quote, false)
                   : 0;
    case '\'':
        if (has_characters && text.len > 2 && text.data[1] != '\\' && text.data[2] != '\'') {
            return 0;
        }
        break;
    case '"':
        if (has_lines && (last == '#' || last == 'r')) { /* Rust's raw strings have no escapes. */
            return len_through(text, 1, last == '#' ? "\"#" : "\"");
        }
        break;
    default: return 0;
    }
    const bool is_triple = line_begins(text, "\"\"\"") || line_begins(text, "'''");
    return escaped_len(text, slice_make(text.data, is_triple ? 3 : 1), is_triple || has_lines);
}

void syntax__mask(const struct code_syntax *syntax, struct slice text, char *out)
{
    char last = ';';
    for (size_t at = 0, len = 0; at < text.len; at += len) {
        const struct slice rest = line_from(text, at);
        const char c = text.data[at];
        char mask = SYNTAX_COMMENT;
        /* In a shell "$#" and "${#a}" begin no comment. */
        const bool may_comment = c == syntax->comment[0] &&
                                 (c != '#' || at == 0 || line_has_blank(text, at - 1));
        if (may_comment && line_begins(rest, syntax->comment)) {
            len = line_end(rest, 0);
        } else if (may_comment && line_begins(rest, "/*")) {
            len = comment_len(rest, (syntax->features & SYNTAX_NESTED) != 0);
        } else if (c == '#' && (syntax->features & SYNTAX_DIRECTIVES) != 0) {
            len = escaped_len(rest, SLICE_LIT("\n"), false);
            const char *comment = memmem(rest.data, len, " /*", 3);
            len = comment == NULL ? len : (size_t)(comment - rest.data);
            mask = ' ';
        } else {
            len = string_len(syntax->features, rest, last);
            mask = (char)(len > 0 ? '"' : c);
            len += len == 0;
        }
        memset(out + at, mask, len);
        last = (char)((unsigned char)mask > ' ' ? mask : last);
    }
}
