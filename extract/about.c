#include "extract/about.h"

#include "base/scan.h"
#include "extract/letter.h"

#include <stdbool.h>
#include <stdio.h>
#include <strings.h>

/* "report_final2.docx" */
static bool is_file_name(struct slice text)
{
    static const char *const endings[] = { "doc", "docx", "rtf",  "odt", "pdf",  "dvi",
                                           "tex", "xls",  "xlsx", "ppt", "pptx", "odp",
                                           "ods", "ps",   "indd", "qxd", "pmd",  "pub",
                                           "wpd", "txt",  "html", "htm", "cdr",  "ai" };
    const char *dot = memrchr(text.data, '.', text.len);
    return dot != NULL &&
           WORD_IS_AMONG(slice_make(dot + 1, (size_t)(text.data + text.len - dot - 1)), endings);
}

/* "Document1", "Slide 1" */
static struct slice without_number(struct slice text)
{
    while (text.len > 0 && (letter__is_digit((unsigned char)text.data[text.len - 1]) ||
                            text.data[text.len - 1] == ' ')) {
        text.len--;
    }
    return text;
}

void about__title(struct markup *out, struct slice text)
{
    static const char *const made_by[] = { "Microsoft Word - ", "Microsoft PowerPoint - ",
                                           "Microsoft Excel - " };
    static const char *const empty[] = {
        "(anonymous)",
        "untitled",
        "untitled document",
        "no title",
        "title",
        "document",
        "presentation",
        "slide",
        "powerpoint presentation",
        "word document",
        "blank document",
        "workbook",
        "book",
        "layout",
        "unbenannt",
        "ohne titel",
        "dokument",
        "präsentation",
        "powerpoint-präsentation",
        "mappe",
        "sans titre",
        "présentation powerpoint",
        "sin título",
        "presentación de powerpoint",
        "presentazione standard di powerpoint",
        "senza titolo",
        "apresentação do powerpoint",
    };
    text = line_trim(text);
    for (size_t i = 0; i < sizeof(made_by) / sizeof(made_by[0]); i++) {
        if (line_begins(text, made_by[i])) {
            text = slice_make(text.data + strlen(made_by[i]), text.len - strlen(made_by[i]));
        }
    }
    struct slice word = without_number(text);
    if (word.len > 0 && !is_file_name(text) && !WORD_IS_AMONG(word, empty)) {
        markup_title(out, text);
    }
}

void about__author(struct markup *out, struct slice text)
{
    static const char *const nobody[] = {
        "user",
        "admin",
        "administrator",
        "owner",
        "unknown",
        "anonymous",
        "(anonymous)",
        "root",
        "author",
        "test",
        "python-docx",
        "python-pptx",
        "openpyxl",
        "windows user",
        "benutzer",
        "microsoft office user",
        "microsoft account",
        "utilisateur",
        "utilisateur windows",
        "usuario",
        "utente",
        "(unspecified)",
        "none",
        "unregistered user",
    };
    text = line_trim(text);
    if (without_number(text).len > 0 && !WORD_IS_AMONG(without_number(text), nobody)) {
        markup_meta(out, "author", text);
    }
}

void about__description(struct markup *out, struct slice text)
{
    text = line_trim(text);
    if (!slice_is(text, "unknown") && !line_begins(text, "generated ") &&
        !line_begins(text, "created by ")) {
        markup_meta(out, "description", text);
    }
}

void about__keywords(struct markup *out, struct slice text)
{
    markup_meta(out, "keywords", text);
}

static bool take_number(struct slice *text, size_t digits, int min, int max, int *out)
{
    if (text->len < digits) {
        return false;
    }
    *out = 0;
    for (size_t i = 0; i < digits; i++) {
        if (!letter__is_digit((unsigned char)text->data[i])) {
            return false;
        }
        *out = 10 * *out + (text->data[i] - '0');
    }
    *text = slice_make(text->data + digits, text->len - digits);
    if (text->len > 0 && strchr("-:T", text->data[0]) != NULL) {
        *text = slice_make(text->data + 1, text->len - 1);
    }
    return *out >= min && *out <= max;
}

void about__date(struct markup *out, struct slice text)
{
    int year;
    int month;
    int day;
    char iso[16];
    text = line_trim(text);
    if (line_begins(text, "D:")) {
        text = slice_make(text.data + 2, text.len - 2);
    }
    if (!take_number(&text, 4, 1900, 2999, &year)) {
        return;
    }
    if (!take_number(&text, 2, 1, 12, &month)) {
        snprintf(iso, sizeof(iso), "%04d", year);
    } else if (!take_number(&text, 2, 1, 31, &day)) {
        snprintf(iso, sizeof(iso), "%04d-%02d", year, month);
    } else {
        snprintf(iso, sizeof(iso), "%04d-%02d-%02d", year, month, day);
    }
    markup_meta(out, "date", slice_from_str(iso));
}
