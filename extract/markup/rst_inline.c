#include "extract/markup/rst_inline.h"

#include "base/scan.h"
#include "extract/markup/rst_substitution.h"
#include "extract/markup/rst_targets.h"

#include <assert.h>
#include <ctype.h>

#define MARKED_BYTES_MAX 2000 /* between two signs for emphasis */
#define ROLE_BYTES_MAX 64
#define ALIASES_MAX 16 /* targets in a row that only name the next one */

#define NESTING_BYTES 32 /* that a substitution counts for at least, which bounds their depth */

static void clean(struct rst_targets *targets, struct slice text, size_t *budget, struct buf *out);

/* A name may add much more than it takes. That must not use up the room for the rest of the text,
 * for which half of `out` is enough. */
static bool take_room(struct rst_targets *targets, const struct buf *out, struct slice added)
{
    assert(targets != NULL);
    if (added.len > targets->added_bytes_left || out->len + added.len >= out->max / 2) {
        markup_warn(targets->out, "its links repeat too many addresses and titles, so some are "
                                  "left out: split the file");
        return false;
    }
    targets->added_bytes_left -= added.len;
    return true;
}

/* A target is shown if it leads to another site. It may be wrapped, and have escapes. */
static void append_address(struct slice target, struct buf *out)
{
    if (target.len == 0 || memmem(target.data, target.len, "://", 3) == NULL) {
        return;
    }
    buf_append_str(out, " (");
    for (size_t i = 0; i < target.len; i++) {
        if (!line_has_blank(target, i) && target.data[i] != '\\') {
            buf_append_char(out, target.data[i]);
        }
    }
    buf_append_char(out, ')');
}

/* Returns the target that "name_" or "`a name`_" refers to, or NULL. */
static const struct rst_target *find_target(const struct rst_targets *targets, struct slice link)
{
    if (!line_ends_with_any(link, "_")) {
        return NULL;
    }
    return rst_targets__find(targets, line_strip(slice_make(link.data, link.len - 1), "`"));
}

/* The target may be NULL, or only name another one. */
static void append_address_of(struct rst_targets *targets, const struct rst_target *target,
                              struct buf *out)
{
    for (unsigned i = 0; target != NULL && take_room(targets, out, target->address); i++) {
        const struct rst_target *other = find_target(targets, target->address);
        if (other == NULL) {
            append_address(target->address, out);
            return;
        }
        if (i == ALIASES_MAX) {
            markup_warn(targets->out, "a link through more than %d names has no address",
                        ALIASES_MAX);
            return;
        }
        target = other;
    }
}

/* `text <target>` shows its text, and the address of the target. With `is_named`, a text that has
 * no target behind it is the name of one. */
static void append_link(struct rst_targets *targets, struct slice text, bool is_named,
                        struct buf *out)
{
    const char *angle = text.len > 0 && text.data[text.len - 1] == '>'
                            ? memrchr(text.data, '<', text.len)
                            : NULL;
    if (angle == NULL) {
        buf_append_slice(out, line_from(text, text.data[0] == '~' || text.data[0] == '!'));
        append_address_of(targets, is_named ? rst_targets__find(targets, text) : NULL, out);
        return;
    }
    struct slice shown = line_trim(slice_make(text.data, (size_t)(angle - text.data)));
    struct slice target = slice_make(angle + 1, (size_t)(text.data + text.len - angle) - 2);
    buf_append_slice(out, shown.len > 0 ? shown : target);
    if (shown.len > 0) {
        append_address(target, out);
        append_address_of(targets, find_target(targets, target), out);
    }
}

/* A page shows ":ref:`label`" as the title of that section. Returns false if it is not in this
 * file. The title is cleaned without targets, since it may refer to itself. */
static bool append_title(struct rst_targets *targets, struct slice label, struct buf *out)
{
    const struct rst_target *target = rst_targets__find(targets, label);
    if (target == NULL || target->title.len == 0 || !take_room(targets, out, target->title)) {
        return false;
    }
    rst_inline__clean(target->title, out, NULL);
    return true;
}

static bool is_in_word(struct slice text, size_t at)
{
    return at < text.len && (isalnum((unsigned char)text.data[at]) ||
                             (unsigned char)text.data[at] >= 0x80 || text.data[at] == '_');
}

/* Appends a link of one word, "Python_", that begins at `at`, and returns its bytes. Returns 0 if
 * the file has no such target, since names in programs also end so. */
static size_t append_word_link(struct rst_targets *targets, struct slice text, size_t at,
                               struct buf *out)
{
    if (at > 0 && !line_has_blank(text, at - 1) && strchr("([\"'/", text.data[at - 1]) == NULL) {
        return 0;
    }
    size_t end = at;
    while (is_in_word(text, end) ||
           (end > at && is_in_word(text, end + 1) && text.data[end - 1] != '_' &&
            line_has_only(slice_make(text.data + end, 1), "-+.:"))) {
        end++;
    }
    const struct rst_target *target = find_target(targets, slice_make(text.data + at, end - at));
    if (target == NULL || end - at < 2) {
        return 0;
    }
    buf_append(out, text.data + at, end - at - 1);
    append_address_of(targets, target, out);
    return end - at;
}

/* Appends what "|name|" or "|name|_" at `at` stands for, and returns its bytes. Returns 0 if the
 * file does not define it, since formulas also have bars. Substitutions may refer to each other,
 * so those within one share its budget of bytes. `budget` is NULL outside of them. */
static size_t append_substitution(struct rst_targets *targets, struct slice text, size_t at,
                                  size_t *budget, struct buf *out)
{
    const struct slice name = rst_substitution__name(line_from(text, at));
    if (name.len == 0 || (at > 0 && isalnum((unsigned char)text.data[at - 1]))) {
        return 0;
    }
    const struct rst_target *target = rst_targets__find(targets, name);
    if (target == NULL) { /* Manuals often define "|br|" once for all their files. */
        buf_append_str(out, slice_is(name, "|br|") ? "\n" : "");
        return slice_is(name, "|br|") ? name.len : 0;
    }
    assert(targets != NULL);
    size_t whole = RST_SUBSTITUTION_BYTES_MAX;
    budget = budget == NULL ? &whole : budget;
    const size_t cost = target->text_len > NESTING_BYTES ? target->text_len : NESTING_BYTES;
    if (cost > *budget || out->len + cost >= out->max / 2) {
        markup_warn(targets->out, "%.*s is not replaced, since the text would grow too long",
                    (int)name.len, name.data);
        return 0;
    }
    *budget -= cost;
    clean(targets, rst_targets__text(targets, target), budget, out);
    size_t len = name.len;
    while (at + len < text.len && text.data[at + len] == '_') {
        len++;
    }
    if (len > name.len) {
        append_address_of(targets, rst_targets__find(targets, line_strip(name, "|")), out);
    }
    return len;
}

/* Bytes of ":role:" before a backquote; else 0. */
static size_t role_len(struct slice text)
{
    size_t len = 1;
    while (text.data[0] == ':' && len < text.len && len < ROLE_BYTES_MAX &&
           (isalnum((unsigned char)text.data[len]) ||
            (text.data[len] != '\0' && strchr("-_+.:", text.data[len]) != NULL))) {
        len++;
    }
    return len > 2 && text.data[len - 1] == ':' && len < text.len && text.data[len] == '`' ? len
                                                                                           : 0;
}

/* A page shows ":pep:`8`" as "PEP 8". Returns what stands before the content of such a role. */
static const char *role_prefix(struct slice role)
{
    return slice_is(role, ":pep:")                       ? "PEP "
           : slice_is(role, ":rfc:")                     ? "RFC "
           : line_is_one_of(role, ":issue: :pr: :pull:") ? "#"
                                                         : "";
}

/* Goes past what stands between `mark` and the next one like it; 0 when there is no such. */
static size_t marked_len(struct slice text, const char *mark)
{
    size_t len = strlen(mark);
    if (text.len <= 2 * len || memcmp(text.data, mark, len) != 0 || line_has_blank(text, len)) {
        return 0;
    }
    const bool is_bounded = mark[0] == '*' && text.len - len > MARKED_BYTES_MAX;
    const size_t limit = is_bounded ? MARKED_BYTES_MAX : text.len - len;
    const char *end = memmem(text.data + len, limit, mark, len);
    return end == NULL || end == text.data + len ? 0 : (size_t)(end - text.data) + len;
}

/* The roles by which sphinx-design shows an icon, as in ":octicon:`check;1em;sd-text-success`".
 * The role is given with both its colons. */
static bool is_icon_role(struct slice role)
{
    return line_is_one_of(role, ":octicon: :fa: :fab: :far: :fas:") || line_begins(role, ":fa-") ||
           line_begins(role, ":material-");
}

static struct slice without_ending(struct slice name, const char *ending)
{
    const size_t len = strlen(ending);
    const bool has_ending = name.len > len && slice_is(line_from(name, name.len - len), ending);
    return slice_make(name.data, has_ending ? name.len - len : name.len);
}

/* A circle around an icon, or a filling, does not change what it means. */
static struct slice plain_name(struct slice name)
{
    name = line_begins(name, "circle-") ? line_from(name, strlen("circle-")) : name;
    return without_ending(without_ending(without_ending(name, "-fill"), "-circle"), "_circle");
}

/* Returns "yes", "no", or the icon's name, which is a part of the role's content. */
static struct slice icon_word(struct slice content)
{
    const char *style = memchr(content.data, ';', content.len);
    const struct slice name = line_trim(
        slice_make(content.data, style == NULL ? content.len : (size_t)(style - content.data)));
    if (line_is_one_of(plain_name(name), "check thumbsup thumbs-up thumb_up")) {
        return SLICE_LIT("yes");
    }
    if (line_is_one_of(plain_name(name), "x times xmark thumbsdown thumbs-down thumb_down")) {
        return SLICE_LIT("no");
    }
    return name;
}

static void clean(struct rst_targets *targets, struct slice text, size_t *budget, struct buf *out)
{
    static const char *const marks[] = { "``", "**", "*" };
    for (size_t at = 0; at < text.len;) {
        struct slice rest = line_from(text, at);
        const struct slice role = slice_make(rest.data, role_len(rest));
        if (role.len > 0 && role.len + 1 < rest.len &&
            isdigit((unsigned char)rest.data[role.len + 1])) {
            buf_append_str(out, role_prefix(role));
        }
        at += role.len;
        rest = line_from(text, at);
        size_t len = 0;
        for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]) && len == 0; i++) {
            size_t mark = strlen(marks[i]);
            len = marked_len(rest, marks[i]);
            if (len > 0) {
                buf_append(out, rest.data + mark, len - 2 * mark);
            }
        }
        if (len == 0 && (len = marked_len(rest, "`")) > 0) {
            const struct slice inner = slice_make(rest.data + 1, len - 2);
            if (is_icon_role(role)) {
                buf_append_slice(out, icon_word(inner));
            } else if (!slice_is(role, ":ref:") || !append_title(targets, inner, out)) {
                append_link(targets, inner, line_begins(line_from(rest, len), "_"), out);
            }
            while (len < rest.len && rest.data[len] == '_') {
                len++;
            }
        }
        if (len == 0) {
            len = append_substitution(targets, text, at, budget, out);
        }
        if (len == 0) {
            len = append_word_link(targets, text, at, out);
        }
        if (len == 0 && rest.len > 1 && memcmp(rest.data, "]_", 2) == 0) { /* [1]_ */
            buf_append_char(out, ']');
            len = 2;
        }
        if (len == 0) {
            bool is_escape = rest.data[0] == '\\' && rest.len > 1;
            if (!is_escape || !line_has_blank(rest, 1)) {
                buf_append_char(out, rest.data[is_escape]);
            }
            len = 1 + (size_t)is_escape;
        }
        at += len;
    }
}

void rst_inline__clean(struct slice text, struct buf *out, void *arg)
{
    clean(arg, text, NULL, out);
}

bool rst_inline__take_bar(struct slice *line)
{
    if (!slice_is(*line, "|") && !line_begins(*line, "| ")) {
        return false;
    }
    *line = line_trim(line_from(*line, 1));
    return true;
}

/* Sphinx describes a function in fields such as ":param x:". No option has such a name. */
static bool names_field(struct slice name)
{
    return memchr(name.data, ' ', name.len) != NULL ||
           line_is_one_of(name, "raise raises return returns rtype yield yields");
}

bool rst_inline__take_option(struct text_lines *lines, size_t indent_min, struct slice *name,
                             struct slice *value)
{
    const size_t indent = line_indent(lines_peek(lines));
    const struct slice line = line_trim(lines_peek(lines));
    const char *colon = line_begins(line, ":") ? memchr(line.data + 1, ':', line.len - 1) : NULL;
    if (colon == NULL || indent < indent_min || role_len(line) > 0) {
        return false;
    }
    *name = slice_make(line.data + 1, (size_t)(colon - line.data) - 1);
    if (names_field(*name)) {
        return false;
    }
    do {
        (void)lines_next(lines);
    } while (!line_is_blank(lines_peek(lines)) && line_indent(lines_peek(lines)) > indent);
    *value = line_trim(line_from(lines_between(line, lines->line), name->len + 2));
    return true;
}
