#include "extract/kind.h"

#include "base/buf.h"
#include "extract/encoding.h"
#include "extract/foreign.h"
#include "text/encoded.h"

#include <assert.h>
#include <string.h>
#include <strings.h>

#define FOREIGN_BYTES 64 /* of a file that is no text, where some zero stands */

#define KIND_ROW(name, endings, types, is_it, convert, wants_text) \
    { name, endings, types, is_it, convert, wants_text },

const struct file_kind kinds[] = { KIND_LIST(KIND_ROW) };
const size_t kinds_len = sizeof(kinds) / sizeof(kinds[0]);

static const struct file_kind *plain_text(void)
{
    assert(kinds[kinds_len - 1].wants_text);
    return &kinds[kinds_len - 1];
}

/* --- by declared type and by name ------------------------------------------------------------- */

/* Is the word in the list, whose words have a blank between them? Case does not count. */
static bool has_word(const char *list, struct slice word)
{
    while (*list != '\0') {
        size_t len = strcspn(list, " ");
        if (len == word.len && strncasecmp(list, word.data, len) == 0) {
            return true;
        }
        list += len;
        list += *list == ' ';
    }
    return false;
}

static const struct file_kind *find_type(const char *type)
{
    struct slice word = slice_make(type, type == NULL ? 0 : strcspn(type, "; \t"));
    for (size_t i = 0; i < kinds_len && word.len > 0; i++) {
        if (kinds[i].wants_text && has_word(kinds[i].types, word)) {
            return &kinds[i];
        }
    }
    return NULL;
}

static const struct file_kind *find_ending(struct slice ending)
{
    for (size_t i = 0; i < kinds_len; i++) {
        if (kinds[i].wants_text && has_word(kinds[i].endings, ending)) {
            return &kinds[i];
        }
    }
    return NULL;
}

/* The last ending that is known counts: "notes.md.bak" is Markdown, "access.log.1" a log. */
static const struct file_kind *find_name(const char *name)
{
    const char *begin = basename(name);
    const char *end = begin + strlen(begin);
    const struct file_kind *kind = find_ending(slice_make(begin, (size_t)(end - begin)));
    while (kind == NULL && end > begin) {
        const char *dot = memrchr(begin, '.', (size_t)(end - begin));
        if (dot == NULL) {
            return NULL;
        }
        kind = find_ending(slice_make(dot, (size_t)(end - dot)));
        end = dot;
    }
    return kind;
}

static const struct file_kind *find_text_kind(struct slice text, const char *name, const char *type)
{
    const struct file_kind *kind = find_type(type);
    if (kind == NULL || kind == plain_text()) { /* many call all text that */
        const struct file_kind *named = find_name(name);
        kind = named == NULL ? kind : named;
    }
    for (size_t i = 0; i < kinds_len && (kind == NULL || kind == plain_text()); i++) {
        if (kinds[i].wants_text && kinds[i].is_it != NULL && kinds[i].is_it(text)) {
            return &kinds[i];
        }
    }
    return kind == NULL ? plain_text() : kind;
}

/* --- all -------------------------------------------------------------------------------------- */

/* A file whose name promises text is one that cannot be read; another is no document. */
static enum shoal_err refuse(struct slice bytes, const char *name, struct errbuf *why)
{
#define KIND_NAME(name, ...) ", " name
    static const char names[] = KIND_LIST(KIND_NAME);
    const char *foreign = foreign_name(bytes);
    const char *remedy = foreign == NULL ? "; for UTF-16 or UTF-32 without a mark, use --encoding"
                                         : "";
    foreign = foreign == NULL ? "no text" : foreign;
    if (find_name(name) != NULL) {
        return err_set(why, SHOAL_EPARSE, "this is %s, whatever its name says%s", foreign, remedy);
    }
    return err_set(why, SHOAL_EUNSUPPORTED, "this is %s; Shoal reads%s", foreign, names + 1);
}

/* "utf-8" of "text/plain; charset=utf-8". */
static struct slice charset_of(const char *type)
{
    const char *charset = type == NULL ? NULL : strcasestr(type, "charset=");
    if (charset == NULL) {
        return slice_make(NULL, 0);
    }
    charset += strlen("charset=");
    charset += *charset == '"';
    return slice_make(charset, strcspn(charset, "\"; "));
}

/* Only the reader of Evernote decodes the data in its text. */
static enum shoal_err convert_words(const struct file_kind *kind, struct slice text,
                                    struct markup *out, struct errbuf *why)
{
    struct buf room;
    buf_init(&room, text.len);
    text = kind->convert == kind__evernote ? text : encoded_omit(text, &room);
    const enum shoal_err rc = room.failed != SHOAL_OK ? room.failed : kind->convert(text, out, why);
    buf_release(&room);
    return rc;
}

static enum shoal_err convert_text(struct slice bytes, const char *type, struct markup *out,
                                   struct errbuf *why)
{
    struct buf room;
    struct slice text;
    struct errbuf reason;
    size_t begin = bytes.len < FOREIGN_BYTES ? bytes.len : FOREIGN_BYTES;
    if (foreign_name(bytes) != NULL && memchr(bytes.data, '\0', begin) != NULL) {
        return refuse(bytes, markup_name(out), why); /* so short that it could pass for text */
    }
    buf_init(&room, ENCODING_TEXT_BYTES_MAX);
    const struct file_kind *named = find_name(markup_name(out));
    const bool is_source = named != NULL ? named->convert == kind__source : kind__is_source(bytes);
    struct slice declared = charset_of(type);
    declared = declared.len == 0 && is_source ? encoding_of_source(bytes) : declared;
    enum shoal_err rc = encoding_read(out, bytes, declared, &room, &text, &reason);
    if (rc == SHOAL_EUNSUPPORTED) {
        rc = refuse(bytes, markup_name(out), why);
    } else if (rc != SHOAL_OK) {
        err_set(why, rc, "%s", reason.text);
    } else {
        rc = convert_words(find_text_kind(text, markup_name(out), type), text, out, why);
    }
    buf_release(&room);
    return rc;
}

enum shoal_err kind_convert(struct slice bytes, const char *type, struct markup *out,
                            struct errbuf *why)
{
    for (size_t i = 0; i < kinds_len; i++) {
        if (!kinds[i].wants_text && kinds[i].is_it(bytes)) {
            return kinds[i].convert(bytes, out, why);
        }
    }
    return convert_text(bytes, type, out, why);
}
