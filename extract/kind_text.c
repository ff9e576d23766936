/* Plain text, Markdown and HTML: what text/document.h reads itself. */
#include "base/scan.h"
#include "extract/kind.h"

#include <string.h>
#include <strings.h>

enum shoal_err kind__plain(struct slice bytes, struct markup *out, struct errbuf *why)
{
    (void)why;
    markup_plain(out, bytes);
    return SHOAL_OK;
}

enum shoal_err kind__markdown(struct slice bytes, struct markup *out, struct errbuf *why)
{
    (void)why;
    if (line_is_blank(bytes)) { /* People write a whole note into the name of its file. */
        const char *name = basename(markup_name(out));
        const char *dot = strrchr(name, '.');
        markup_plain(out, slice_make(name, dot == NULL ? 0 : (size_t)(dot - name)));
        return SHOAL_OK;
    }
    markup_markdown(out, bytes);
    return SHOAL_OK;
}

/* Behind declarations, comments and white space a page begins with its type or its outermost
 * element. */
bool kind__is_html(struct slice bytes)
{
    static const char *const begins[] = { "<!doctype html", "<html", "<head", "<body" };
    const char *at = bytes.data;
    const char *end = bytes.data + bytes.len;
    for (;;) {
        while (at < end && (unsigned char)*at <= ' ') {
            at++;
        }
        bool is_comment = end - at >= 4 && memcmp(at, "<!--", 4) == 0;
        if (!is_comment && (end - at < 2 || memcmp(at, "<?", 2) != 0)) {
            break;
        }
        const char *close = memmem(at, (size_t)(end - at), is_comment ? "-->" : "?>",
                                   is_comment ? 3 : 2);
        if (close == NULL) {
            return false;
        }
        at = close + (is_comment ? 3 : 2);
    }
    for (size_t i = 0; i < sizeof(begins) / sizeof(begins[0]); i++) {
        size_t len = strlen(begins[i]);
        if ((size_t)(end - at) > len && strncasecmp(at, begins[i], len) == 0 &&
            strchr(" \t\r\n>", at[len]) != NULL) {
            return true;
        }
    }
    return false;
}

enum shoal_err kind__html(struct slice bytes, struct markup *out, struct errbuf *why)
{
    (void)why;
    markup_web_page(out, bytes);
    return SHOAL_OK;
}
