#include "text/document.h"

#include <string.h>
#include <strings.h>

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

/* Returns the first mark behind the offset. */
static size_t mark_after(const struct document *document, size_t offset)
{
    const struct place_mark *marks = document->places;
    size_t after = 0;
    for (size_t end = document->places_len; after < end;) {
        size_t middle = after + (end - after) / 2;
        if (marks[middle].begin <= offset) {
            after = middle + 1;
        } else {
            end = middle;
        }
    }
    return after;
}

bool document_has_ocr(const struct document *document, size_t begin, size_t end)
{
    const size_t after = mark_after(document, begin);
    for (size_t i = after - (after > 0);
         i < document->places_len && document->places[i].begin < end; i++) {
        if (document->places[i].place.is_ocr) {
            return true;
        }
    }
    return false;
}

struct place document_place(const struct document *document, size_t offset)
{
    const struct place_mark *marks = document->places;
    const size_t after = mark_after(document, offset);
    if (after == 0) {
        return (struct place){ .page = 0 };
    }
    struct place place = marks[after - 1].place;
    for (size_t i = marks[after - 1].begin; i < offset && place.line > 0; i++) {
        place.line += document->text.data[i] == '\n';
    }
    return place;
}
