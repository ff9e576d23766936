#include "sync/ignore_text.h"

#include "base/scan.h"
#include "base/scope.h"
#include "base/utf8.h"

#include <iconv.h>

/* No encoding here has a byte that becomes more bytes of UTF-8. */
#define GROWTH_MAX 3

/* An encoding whose ASCII characters have zeros. UTF-32 comes first, as it begins like UTF-16. */
struct wide_form {
    const char *name;
    struct slice mark, newline;
};

static const struct wide_form forms[] = {
    { "UTF-32LE", { "\xFF\xFE\0\0", 4 }, { "\n\0\0\0", 4 } },
    { "UTF-32BE", { "\0\0\xFE\xFF", 4 }, { "\0\0\0\n", 4 } },
    { "UTF-16LE", { "\xFF\xFE", 2 }, { "\n\0", 2 } },
    { "UTF-16BE", { "\xFE\xFF", 2 }, { "\0\n", 2 } },
};
#define FORMS_END (forms + sizeof(forms) / sizeof(forms[0]))

/* Notepad calls the first fourteen ANSI, and cmd.exe writes the others. */
static const char *const code_pages[] = {
    "CP1252", "CP1250", "CP1251", "CP1253", "CP1254", "CP1255", "CP1256", "CP1257", "CP1258",
    "CP874",  "CP932",  "CP936",  "CP949",  "CP950",  "CP437",  "CP737",  "CP775",  "CP850",
    "CP852",  "CP855",  "CP857",  "CP860",  "CP861",  "CP862",  "CP863",  "CP865",  "CP866",
};

/* Appends a line with its end. SHOAL_EPARSE: it is not in this encoding. SHOAL_EUNSUPPORTED: the C
 * library lacks the encoding. */
static enum shoal_err convert(const char *encoding, struct slice line, struct buf *out)
{
    size_t room = GROWTH_MAX * line.len;
    TRY(buf_reserve(out, room));
    iconv_t converter = iconv_open("UTF-8", encoding);
    if ((intptr_t)converter == -1) {
        return SHOAL_EUNSUPPORTED;
    }
    char *from = (char *)line.data;
    char *to = out->data + out->len;
    const bool ok = iconv(converter, &from, &line.len, &to, &room) != SIZE_MAX &&
                    iconv(converter, NULL, NULL, &to, &room) != SIZE_MAX;
    (void)iconv_close(converter);
    out->len = ok ? (size_t)(to - out->data) : out->len;
    return ok ? buf_append_char(out, '\n') : SHOAL_EPARSE;
}

static enum shoal_err put_narrow(struct slice line, struct buf *out)
{
    line = line_from(line, line_begins(line, "\xEF\xBB\xBF") ? 3 : 0);
    const bool is_paged = !utf8_valid(line) && !line_begins(line, "#");
    for (size_t i = 0; is_paged && i < sizeof(code_pages) / sizeof(code_pages[0]); i++) {
        const enum shoal_err rc = convert(code_pages[i], line, out);
        TRY(rc == SHOAL_EPARSE ? SHOAL_OK : rc);
    }
    (void)buf_append_slice(out, line);
    return buf_append_char(out, '\n');
}

static bool has_at(struct slice bytes, size_t at, struct slice part)
{
    return bytes.len - at >= part.len && memcmp(bytes.data + at, part.data, part.len) == 0;
}

/* Returns the length of the first line in this form, without its newline. */
static size_t measure(struct slice rest, const struct wide_form *form)
{
    size_t len = 0;
    while (len < rest.len && !has_at(rest, len, form->newline)) {
        len += form->newline.len;
    }
    return len < rest.len ? len : rest.len;
}

/* Returns the form of the first line, or NULL if its characters are single bytes. `last` is the
 * form of the line before. It takes a byte order mark off. */
static const struct wide_form *take_form(struct slice *rest, const struct wide_form *last)
{
    for (const struct wide_form *f = forms; f < FORMS_END; f++) {
        if (has_at(*rest, 0, f->mark)) {
            *rest = line_from(*rest, f->mark.len);
            return f;
        }
    }
    const char *newline = memchr(rest->data, '\n', rest->len);
    const size_t len = newline == NULL ? rest->len : (size_t)(newline - rest->data);
    const bool has_zero = memchr(rest->data, 0, len + 2 < rest->len ? len + 2 : rest->len) != NULL;
    if (!has_zero) { /* Wide characters of other scripts have no zeros, and may have a byte 10. */
        const bool is_line = newline != NULL && len > 2 && utf8_valid(slice_make(rest->data, len));
        const bool is_rest = newline != NULL && memchr(rest->data, 0, rest->len) == NULL &&
                             rest->data[rest->len - 1] == '\n';
        return is_rest || (is_line && newline[-1] == '\r') ? NULL : last;
    }
    for (const struct wide_form *f = forms; last == NULL && f < FORMS_END; f++) {
        last = measure(*rest, f) < rest->len ? f : NULL;
    }
    return last != NULL ? last : &forms[rest->data[0] == '\0' ? 3 : 2];
}

enum shoal_err ignore_text_decode(struct slice bytes, struct buf *out, struct errbuf *why)
{
    const struct wide_form *form = NULL;
    for (size_t number = 1; bytes.len > 0; number++) {
        form = take_form(&bytes, form);
        const char *newline = memchr(bytes.data, '\n', bytes.len);
        const size_t len = form != NULL      ? measure(bytes, form)
                           : newline != NULL ? (size_t)(newline - bytes.data)
                                             : bytes.len;
        const struct slice line = slice_make(bytes.data, len);
        const size_t begin = out->len;
        const enum shoal_err rc = form != NULL ? convert(form->name, line, out)
                                               : put_narrow(line, out);
        /* A newline within a wide line shows that a narrow one has shifted it. */
        const bool is_shifted = form != NULL && memmem(line.data, len, "\r\0\n", 3) != NULL;
        if (rc == SHOAL_EPARSE || rc == SHOAL_EUNSUPPORTED || is_shifted ||
            (rc == SHOAL_OK && memchr(out->data + begin, 0, out->len - begin) != NULL)) {
            return err_set(why, SHOAL_EPARSE, "line %zu cannot be decoded; save the file as UTF-8",
                           number);
        }
        TRY(rc);
        bytes = line_from(bytes, len + (form != NULL ? form->newline.len : 1));
    }
    return SHOAL_OK;
}
