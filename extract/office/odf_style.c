#include "extract/office/odf_style.h"

#include <stdlib.h>
#include <string.h>

#define STYLES_MAX 200000

void odf_styles__init(struct odf_styles *styles, struct arena *arena)
{
    *styles = (struct odf_styles){ .arena = arena };
    buf_init(&styles->styles, STYLES_MAX * sizeof(struct odf_style));
}

void odf_styles__release(struct odf_styles *styles)
{
    buf_release(&styles->styles);
}

/* A paragraph with some formatting of its own has a style without a name, made from a named one. */
static void begin_style(struct odf_styles *s, struct xml *xml)
{
    const char *name = xml__get(xml, "style:name");
    const char *parent = xml__get(xml, "style:parent-style-name");
    struct odf_style style = { .name = "" };
    if (name != NULL) {
        style.name = arena_strndup(s->arena, name, strlen(name));
    }
    for (int i = 0; i < 2; i++) {
        const char *word = i == 0 ? name : parent;
        if (word != NULL) {
            style.is_code = style.is_code || strstr(word, "Preformatted") != NULL;
            style.is_title = style.is_title || strcmp(word, "Title") == 0;
        }
    }
    if (style.name != NULL) {
        buf_append(&s->styles, &style, sizeof(style));
        s->is_sorted = false;
        s->is_open = true;
    }
}

void odf_styles__open(struct odf_styles *s, struct xml *xml, const char *name)
{
    if (strcmp(name, "style:style") == 0 || strcmp(name, "text:list-style") == 0) {
        begin_style(s, xml);
        return;
    }
    if (!s->is_open || s->styles.len == 0) {
        return;
    }
    struct odf_style *last = (void *)(s->styles.data + s->styles.len - sizeof(struct odf_style));
    if (strcmp(name, "text:list-level-style-number") == 0) {
        const char *level = xml__get(xml, "text:level");
        const char *format = xml__get(xml, "style:num-format");
        long n = level == NULL ? 0 : strtol(level, NULL, 10);
        if (n >= 1 && n <= 10 && format != NULL && format[0] != '\0') {
            last->numbered |= 1u << n;
        }
    } else if (strcmp(name, "style:text-properties") == 0) {
        const char *weight = xml__get(xml, "fo:font-weight");
        last->is_bold = weight != NULL && strcmp(weight, "bold") == 0;
    } else if (strcmp(name, "style:table-properties") == 0) {
        const char *display = xml__get(xml, "table:display");
        last->is_hidden = display != NULL && strcmp(display, "false") == 0;
    }
}

static int compare_names(const void *a, const void *b)
{
    const struct odf_style *p = a;
    const struct odf_style *q = b;
    return strcmp(p->name, q->name);
}

struct odf_style odf_styles__find(struct odf_styles *s, const char *name)
{
    const struct odf_style wanted = { .name = name };
    size_t len = s->styles.len / sizeof(wanted);
    s->is_open = false;
    if (name == NULL || len == 0) {
        return (struct odf_style){ .name = name };
    }
    if (!s->is_sorted) {
        qsort(s->styles.data, len, sizeof(wanted), compare_names);
        s->is_sorted = true;
    }
    const struct odf_style *found = bsearch(&wanted, s->styles.data, len, sizeof(wanted),
                                            compare_names);
    return found == NULL ? wanted : *found;
}
