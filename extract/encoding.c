#include "extract/encoding.h"

#include "base/scan.h"
#include "extract/markup.h"

#include <ctype.h>
#include <stdio.h>

#define DECLARATION_BYTES 4096 /* how far down a declaration is looked for */

static struct {
    const char *given;
    struct decoded_text first; /* whose encoding was not evident */
} file;

void encoding_setup(const char *given)
{
    file.given = given;
    file.first.origin = ENCODING_EVIDENT;
}

void encoding_print_reader(char reader[READER_BYTES_MAX])
{
    if (file.first.origin != ENCODING_EVIDENT) {
        const size_t len = strlen(reader);
        (void)snprintf(reader + len, READER_BYTES_MAX - len, "%s%s",
                       file.first.origin == ENCODING_GIVEN ? READER_ENCODING : READER_GUESSED,
                       file.first.label);
    }
}

/* --- declarations ----------------------------------------------------------------------------- */

static struct slice head_of(struct slice bytes)
{
    return slice_make(bytes.data, bytes.len < DECLARATION_BYTES ? bytes.len : DECLARATION_BYTES);
}

/* Returns what follows the word, or nothing. */
static struct slice behind(struct slice text, const char *word)
{
    while (text.len > 0 && !line_begins(text, word)) {
        text = line_from(text, 1);
    }
    return line_from(text, strlen(word));
}

/* Returns the label in `word="label"` and `word: label`. A declaration that can be read as ASCII
 * is wrong if it names UTF-16. */
static struct slice label_behind(struct slice text, const char *word)
{
    text = line_strip(behind(text, word), "=:\"' \t\r\n");
    size_t len = 0;
    while (len < text.len && (isalnum((unsigned char)text.data[len]) || text.data[len] == '-' ||
                              text.data[len] == '_')) {
        len++;
    }
    return slice_make(text.data, line_begins(text, "utf") ? 0 : len);
}

/* XML's declaration, or HTML's <meta>. Prose that mentions one does not begin with a tag. */
static struct slice declared_by_markup(struct slice bytes)
{
    struct slice rest = line_trim(head_of(bytes));
    struct slice label = SLICE_LIT("");
    while (label.len == 0 && line_begins(rest, "<")) {
        if (line_begins(rest, "<!--")) {
            rest = behind(rest, "-->");
        } else if (line_begins(rest, "<?xml")) {
            label = label_behind(line_take(&rest, '>'), "encoding");
        } else if (line_begins(rest, "<meta")) {
            label = label_behind(line_take(&rest, '>'), "charset");
        } else {
            rest = line_from(rest, 1);
        }
        const char *tag = memchr(rest.data, '<', rest.len);
        rest = line_from(rest, tag == NULL ? rest.len : (size_t)(tag - rest.data));
    }
    return label;
}

struct slice encoding_of_source(struct slice bytes)
{
    struct slice label = SLICE_LIT("");
    for (struct text_lines l = lines_of(head_of(bytes));
         label.len == 0 && l.number < 2 && lines_next(&l);) {
        label = label_behind(l.line, line_begins(l.line, "@charset") ? "@charset" : "coding");
    }
    return label;
}

/* --- reading ---------------------------------------------------------------------------------- */

enum shoal_err encoding_read(struct markup *out, struct slice bytes, struct slice declared,
                             struct buf *room, struct slice *text, struct errbuf *why)
{
    const struct encoding_labels labels = { .declared = { declared, declared_by_markup(bytes) },
                                            .given = slice_from_str(file.given) };
    struct decoded_text d;
    struct errbuf reason = { 0 };
    const enum shoal_err rc = encoding_decode(bytes, &labels, room, &d, &reason);
    *text = d.text;
    if (rc != SHOAL_OK) {
        const bool has_remedy = rc == SHOAL_EPARSE && d.origin != ENCODING_EVIDENT;
        return err_set(why, rc, "%s%s", err_why(&reason, rc),
                       has_remedy ? ", or name its encoding with --encoding" : "");
    }
    if (d.origin == ENCODING_GUESSED) {
        markup_warn(out, "its encoding is guessed to be %s: if letters are wrong, use --encoding",
                    d.label);
    }
    if (d.replaced > 0) {
        markup_warn(out, "some bytes are not in its encoding, and are stored as U+FFFD");
    }
    if (file.first.origin == ENCODING_EVIDENT) {
        file.first = d;
    }
    return SHOAL_OK;
}
