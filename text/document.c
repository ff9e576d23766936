#include "text/document.h"

#include "base/buf.h"
#include "text/parse/front_matter.h"
#include "text/parse/html.h"
#include "text/parse/markdown.h"
#include "text/parse/outline.h"
#include "text/parse/plain.h"

#include <string.h>
#include <strings.h>

/* An invalid byte becomes three; markers and blank lines come in addition. */
#define TEXT_BYTES_MAX (4 * (size_t)DOCUMENT_BYTES_MAX)
/* Escapes make Markdown's HTML longer than its source. */
#define MARKDOWN_HTML_BYTES_MAX (8 * (size_t)DOCUMENT_BYTES_MAX)

/* --- formats -------------------------------------------------------------------------------- */

enum shoal_err document_format_parse(struct slice word, enum document_format *out,
                                     struct errbuf *why)
{
    static const struct {
        const char *word;
        enum document_format format;
    } words[] = {
        { "txt", DOCUMENT_TEXT },          { "text", DOCUMENT_TEXT },
        { "text/plain", DOCUMENT_TEXT },   { "md", DOCUMENT_MARKDOWN },
        { "markdown", DOCUMENT_MARKDOWN }, { "text/markdown", DOCUMENT_MARKDOWN },
        { "htm", DOCUMENT_HTML },          { "html", DOCUMENT_HTML },
        { "xhtml", DOCUMENT_HTML },        { "text/html", DOCUMENT_HTML },
    };
    const char *semicolon = word.len == 0 ? NULL : memchr(word.data, ';', word.len);
    size_t len = semicolon == NULL ? word.len : (size_t)(semicolon - word.data);
    while (len > 0 && word.data[len - 1] == ' ') {
        len--;
    }
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (strlen(words[i].word) == len && strncasecmp(words[i].word, word.data, len) == 0) {
            *out = words[i].format;
            return SHOAL_OK;
        }
    }
    return err_set(
        why, SHOAL_EUNSUPPORTED,
        "document type \"%.*s\" is not known; use text/plain, text/markdown or text/html",
        (int)(len < 64 ? len : 64), len == 0 ? "" : word.data);
}

/* --- places --------------------------------------------------------------------------------- */

struct place document_place(const struct document *document, size_t offset)
{
    const struct place_mark *marks = document->places;
    size_t after = 0; /* the first mark behind the offset */
    for (size_t end = document->places_len; after < end;) {
        size_t middle = after + (end - after) / 2;
        if (marks[middle].begin <= offset) {
            after = middle + 1;
        } else {
            end = middle;
        }
    }
    if (after == 0) {
        return (struct place){ .page = 0 };
    }
    struct place place = marks[after - 1].place;
    for (size_t i = marks[after - 1].begin; i < offset && place.line > 0; i++) {
        place.line += document->text.data[i] == '\n';
    }
    return place;
}

/* --- all ------------------------------------------------------------------------------------ */

static enum shoal_err put_markdown(struct slice source, struct outline *o, struct errbuf *why)
{
    struct buf html;
    buf_init(&html, MARKDOWN_HTML_BYTES_MAX);
    enum shoal_err rc = markdown__to_html(source, &html, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = html__put(buf_slice(&html), o, why);
done:
    buf_release(&html);
    return rc;
}

static enum shoal_err put(struct slice source, enum document_format format, struct outline *o,
                          struct errbuf *why)
{
    switch (format) {
    case DOCUMENT_TEXT: return plain__put(source, o);
    case DOCUMENT_MARKDOWN: return put_markdown(source, o, why);
    case DOCUMENT_HTML: return html__put(source, o, why);
    }
    return err_set(why, SHOAL_EINVAL, "unknown document format %d", (int)format);
}

static struct slice without_bom(struct slice source)
{
    bool has = source.len >= 3 && memcmp(source.data, "\xEF\xBB\xBF", 3) == 0;
    return has ? slice_make(source.data + 3, source.len - 3) : source;
}

enum shoal_err document_parse(struct slice source, enum document_format format, struct arena *arena,
                              struct document *out, struct errbuf *why)
{
    struct outline o;
    *out = (struct document){ .sections = NULL };
    if (source.len > DOCUMENT_BYTES_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "the document has %zu bytes, at most %u are taken",
                       source.len, DOCUMENT_BYTES_MAX);
    }
    outline__init(&o, TEXT_BYTES_MAX);
    enum shoal_err rc = put(front_matter__take(without_bom(source), &o), format, &o, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = outline__finish(&o, arena, out, why);
done:
    outline__release(&o);
    return rc;
}
