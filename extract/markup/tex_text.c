#include "extract/markup/tex_text.h"

#include "base/scan.h"
#include "text/styled.h"

#include <assert.h>
#include <ctype.h>

#define DEPTH_MAX 16

size_t tex__group_len(struct slice text)
{
    char open = text.len > 0 ? text.data[0] : '\0';
    size_t depth = 0;
    if (open != '{' && open != '[') {
        return 0;
    }
    for (size_t i = 0; i < text.len; i++) {
        char c = text.data[i];
        if (c == '\\') {
            i++;
        } else if (c == '{' || (c == '[' && open == '[' && i == 0)) {
            depth++;
        } else if (c == '}' || (c == ']' && open == '[' && depth == 1)) {
            if (depth <= 1) {
                return i + 1;
            }
            depth--;
        }
    }
    return text.len;
}

struct slice tex__group(struct slice text)
{
    size_t len = tex__group_len(text);
    size_t is_closed = len > 1 && (text.data[len - 1] == '}' || text.data[len - 1] == ']');
    return len == 0 ? slice_make("", 0) : slice_make(text.data + 1, len - 1 - is_closed);
}

size_t tex__name_len(struct slice text)
{
    size_t len = 0;
    while (len < text.len && isalpha((unsigned char)text.data[len])) {
        len++;
    }
    return len > 0 || text.len == 0 ? len : 1;
}

/* --- letters ---------------------------------------------------------------------------------- */

/* \"o and \c{c}: the accent and its letter. */
static const char *accented(char accent, char letter)
{
    static const struct {
        char accent;
        const char *letters;
        const char *characters[12];
    } rows[] = {
        { '"', "aouAOUeiyEI", { "ä", "ö", "ü", "Ä", "Ö", "Ü", "ë", "ï", "ÿ", "Ë", "Ï" } },
        { '\'', "aeiouyAEIOUc", { "á", "é", "í", "ó", "ú", "ý", "Á", "É", "Í", "Ó", "Ú", "ć" } },
        { '`', "aeiouAEIOU", { "à", "è", "ì", "ò", "ù", "À", "È", "Ì", "Ò", "Ù" } },
        { '^', "aeiouAEIOU", { "â", "ê", "î", "ô", "û", "Â", "Ê", "Î", "Ô", "Û" } },
        { '~', "naoNAO", { "ñ", "ã", "õ", "Ñ", "Ã", "Õ" } },
        { 'c', "csCSt", { "ç", "ş", "Ç", "Ş", "ţ" } },
        { 'v', "cszerndCSZER", { "č", "š", "ž", "ě", "ř", "ň", "ď", "Č", "Š", "Ž", "Ě", "Ř" } },
        { 'H', "ouOU", { "ő", "ű", "Ő", "Ű" } },
        { 'r', "auAU", { "å", "ů", "Å", "Ů" } },
        { 'k', "aeAE", { "ą", "ę", "Ą", "Ę" } },
        { 'u', "agAG", { "ă", "ğ", "Ă", "Ğ" } },
        { '.', "zIZe", { "ż", "İ", "Ż", "ė" } },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        const char *found = letter == '\0' ? NULL : strchr(rows[i].letters, letter);
        if (rows[i].accent == accent && found != NULL) {
            return rows[i].characters[found - rows[i].letters];
        }
    }
    return NULL;
}

/* Commands that are a character. */
static const char *symbol(struct slice name)
{
    static const struct {
        const char *name;
        const char *text;
    } rows[] = {
        { "ldots", "…" },
        { "and", ", " },
        { "dots", "…" },
        { "textendash", "–" },
        { "textemdash", "—" },
        { "ss", "ß" },
        { "ae", "æ" },
        { "AE", "Æ" },
        { "oe", "œ" },
        { "o", "ø" },
        { "O", "Ø" },
        { "aa", "å" },
        { "AA", "Å" },
        { "l", "ł" },
        { "L", "Ł" },
        { "i", "ı" },
        { "S", "§" },
        { "P", "¶" },
        { "pounds", "£" },
        { "euro", "€" },
        { "copyright", "©" },
        { "TeX", "TeX" },
        { "LaTeX", "LaTeX" },
        { "textbackslash", "\\" },
        { "textasciitilde", "~" },
        { "textgreater", ">" },
        { "textless", "<" },
        { "textbar", "|" },
        { "textdegree", "°" },
        { "quad", " " },
        { "qquad", " " },
        { "newline", "\n" },
        { "\\", "\n" },
        { " ", " " },
        { ",", " " },
        { ";", " " },
        { "/", "" },
        { "-", "" },
        { "%", "%" },
        { "&", "&" },
        { "$", "$" },
        { "#", "#" },
        { "_", "_" },
        { "{", "{" },
        { "}", "}" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (slice_is(name, rows[i].name)) {
            return rows[i].text;
        }
    }
    return NULL;
}

/* --- commands --------------------------------------------------------------------------------- */

/* Commands whose arguments are for the program that sets the page. */
static bool is_unseen(struct slice name)
{
    static const char names[] =
        "label ref eqref pageref autoref cref Cref index vspace hspace input include "
        "includegraphics "
        "bibliography bibliographystyle pagestyle thispagestyle setlength addtolength setcounter "
        "usepackage documentclass newcommand renewcommand providecommand def let newtheorem "
        "addcontentsline hypersetup color graphicspath hyphenation markboth phantom rule "
        "definecolor "
        "centering";
    return line_is_one_of(name, names) || line_begins(name, "cite") || line_begins(name, "nocite");
}

static void clean(struct slice text, struct buf *out, unsigned depth);

/* Takes the next argument off *rest, options left out. */
static struct slice next_argument(struct slice *rest)
{
    while (rest->len > 0 && rest->data[0] == '[') {
        *rest = line_from(*rest, tex__group_len(*rest));
    }
    struct slice argument = tex__group(*rest);
    *rest = line_from(*rest, tex__group_len(*rest));
    return argument;
}

/* Appends what the command at the beginning of the text shows, and returns its bytes. */
static size_t put_command(struct slice text, struct buf *out, unsigned depth)
{
    struct slice name = slice_make(text.data + 1, tex__name_len(line_from(text, 1)));
    struct slice rest = line_from(text, 1 + name.len);
    if (name.len == 1) {
        struct slice letter = line_from(rest, line_indent(rest));
        bool is_group = letter.len > 2 && letter.data[0] == '{' && letter.data[2] == '}';
        letter = is_group ? line_from(letter, 1) : letter;
        bool wants_group = isalpha((unsigned char)name.data[0]) != 0 && !is_group;
        const char *character = letter.len == 0 || wants_group
                                    ? NULL
                                    : accented(name.data[0], letter.data[0]);
        if (character != NULL) {
            buf_append_str(out, character);
            return (size_t)(letter.data - text.data) + 1 + is_group;
        }
    }
    const char *character = symbol(name);
    if (character != NULL) {
        out->len -= character[0] == ',' && out->len > 0 && out->data[out->len - 1] == ' ';
        buf_append_str(out, character);
        bool is_word = isalpha((unsigned char)name.data[0]) != 0;
        rest = line_begins(rest, "{}") ? line_from(rest, 2)
               : is_word               ? line_from(rest, line_indent(rest))
                                       : rest;
        return text.len - rest.len;
    }
    if (name.len == 1 && !isalpha((unsigned char)name.data[0])) { /* no command that is known */
        buf_append_slice(out, name);
        return 2;
    }
    if (is_unseen(name)) {
        while (rest.len > 0 && (rest.data[0] == '{' || rest.data[0] == '[')) {
            (void)next_argument(&rest);
        }
        return text.len - rest.len;
    }
    if (line_is_one_of(name, "sout xout st cancel deleted") && line_begins(rest, "{")) {
        const size_t begin = out->len;
        clean(next_argument(&rest), out, depth + 1);
        styled_strike(out, begin);
        return text.len - rest.len;
    }
    if (slice_is(name, "href") || slice_is(name, "footnote") || slice_is(name, "textcolor")) {
        struct slice first = next_argument(&rest);
        struct slice shown = slice_is(name, "footnote") ? slice_make("", 0) : next_argument(&rest);
        clean(shown, out, depth + 1);
        if (!slice_is(name, "textcolor")) {
            buf_append_str(out, " (");
            clean(first, out, depth + 1);
            buf_append_char(out, ')');
        }
        return text.len - rest.len;
    }
    while (rest.len > 0 && rest.data[0] == '[') { /* its options; the groups behind are text */
        rest = line_from(rest, tex__group_len(rest));
    }
    bool has_blank = name.len > 1 && rest.len > 0 && rest.data[0] == ' ';
    return text.len - rest.len + has_blank; /* it ends the name */
}

/* Bytes of a formula between dollars; 0 when it does not end. */
static size_t formula_len(struct slice text)
{
    size_t sign = text.len > 1 && text.data[1] == '$' ? 2 : 1;
    const char *end = text.len > 2 * sign ? memmem(text.data + sign, text.len - sign, "$$", sign)
                                          : NULL;
    return end == NULL ? 0 : (size_t)(end - text.data) + sign;
}

static void clean(struct slice text, struct buf *out, unsigned depth)
{
    static const struct {
        const char *text;
        const char *shown;
    } signs[] = { { "---", "—" }, { "--", "–" }, { "``", "“" }, { "''", "”" },
                  { "`", "‘" },   { "~", " " },  { "{", "" },   { "}", "" } };
    for (size_t at = 0; at < text.len && depth < DEPTH_MAX;) {
        struct slice rest = line_from(text, at);
        size_t len = rest.data[0] == '$' ? formula_len(rest) : 0;
        buf_append(out, rest.data, len);
        if (len == 0 && rest.data[0] == '\\') {
            len = put_command(rest, out, depth);
        }
        for (size_t i = 0; i < sizeof(signs) / sizeof(signs[0]) && len == 0; i++) {
            if (line_begins(rest, signs[i].text)) {
                buf_append_str(out, signs[i].shown);
                len = strlen(signs[i].text);
            }
        }
        if (len == 0) {
            buf_append_char(out, rest.data[0]);
            len = 1;
        }
        assert(len <= rest.len);
        at += len;
    }
}

void tex__clean(struct slice text, struct buf *out, void *arg)
{
    (void)arg;
    const size_t begin = out->len;
    clean(text, out, 0);
    styled_resolve(out, begin);
}
