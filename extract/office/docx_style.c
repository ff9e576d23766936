#include "extract/office/docx_style.h"

#include "base/buf.h"
#include "extract/xml.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define STYLES_MAX 20000
#define PARENTS_MAX 16 /* a damaged file may have circles */

struct style_listing {
    struct arena *arena;
    struct buf styles; /* of struct docx_style */
    struct docx_style style;
};

/* Word stores the names of its own styles in English, whatever language it speaks. */
static void read_name(struct docx_style *style, const char *name)
{
    static const char *const code[] = { "code", "preformatted", "source", "listing", "macro" };
    if (strncasecmp(name, "heading ", 8) == 0 && name[8] >= '1' && name[8] <= '9') {
        style->heading = name[8] - '0';
    } else if (strcasecmp(name, "title") == 0) {
        style->heading = 1;
    } else if (strncasecmp(name, "toc ", 4) == 0) {
        style->role = DOCX_CONTENTS;
    }
    for (size_t i = 0; i < sizeof(code) / sizeof(code[0]); i++) {
        if (strcasestr(name, code[i]) != NULL) {
            style->role = DOCX_CODE;
        }
    }
}

static void open_element(void *arg, struct xml *xml, const char *name)
{
    struct style_listing *l = arg;
    const char *value = xml__get(xml, "w:val");
    if (strcmp(name, "w:style") == 0) {
        const char *id = xml__get(xml, "w:styleId");
        l->style = (struct docx_style){ .heading = -1, .list = -1, .level = -1 };
        l->style.id = id == NULL ? "" : arena_strndup(l->arena, id, strlen(id));
    } else if (value == NULL) {
        return;
    } else if (strcmp(name, "w:name") == 0) {
        read_name(&l->style, value);
    } else if (strcmp(name, "w:basedOn") == 0) {
        l->style.parent = arena_strndup(l->arena, value, strlen(value));
    } else if (strcmp(name, "w:outlineLvl") == 0) {
        l->style.heading = value[0] >= '0' && value[0] < '9' ? value[0] - '0' + 1 : 0;
    } else if (strcmp(name, "w:numId") == 0) {
        l->style.list = strtol(value, NULL, 10);
    } else if (strcmp(name, "w:ilvl") == 0) {
        l->style.level = (int)strtol(value, NULL, 10);
    }
}

static void close_element(void *arg, const char *name)
{
    struct style_listing *l = arg;
    if (strcmp(name, "w:style") == 0 && l->style.id != NULL) {
        buf_append(&l->styles, &l->style, sizeof(l->style));
    }
}

static int compare_ids(const void *a, const void *b)
{
    const struct docx_style *p = a;
    const struct docx_style *q = b;
    return strcmp(p->id, q->id);
}

enum shoal_err docx_styles__read(struct zip *zip, const char *part, struct arena *arena,
                                 struct docx_styles *out, struct errbuf *why)
{
    struct style_listing l = { .arena = arena };
    const struct xml_reader reader = { .open = open_element, .close = close_element, .arg = &l };
    struct slice styles;
    *out = (struct docx_styles){ .len = 0 };
    if (part == NULL) {
        return SHOAL_OK;
    }
    buf_init(&l.styles, STYLES_MAX * sizeof(struct docx_style));
    enum shoal_err rc = xml__read(zip, part, &reader, why);
    rc = rc == SHOAL_OK ? buf_keep(&l.styles, arena, &styles) : rc;
    buf_release(&l.styles);
    if (rc != SHOAL_OK) {
        return rc;
    }
    out->styles = (void *)styles.data;
    out->len = styles.len / sizeof(*out->styles);
    qsort(out->styles, out->len, sizeof(*out->styles), compare_ids);
    return SHOAL_OK;
}

struct docx_style docx_styles__find(const struct docx_styles *styles, const char *id)
{
    struct docx_style found = { .id = id, .heading = -1, .list = -1, .level = -1 };
    for (size_t i = 0; i < PARENTS_MAX && id != NULL && styles->len > 0; i++) {
        const struct docx_style wanted = { .id = id };
        const struct docx_style *style = bsearch(&wanted, styles->styles, styles->len,
                                                 sizeof(wanted), compare_ids);
        if (style == NULL) {
            break;
        }
        found.role = found.role == DOCX_TEXT ? style->role : found.role;
        found.heading = found.heading < 0 ? style->heading : found.heading;
        found.list = found.list < 0 ? style->list : found.list;
        found.level = found.level < 0 ? style->level : found.level;
        id = style->parent;
    }
    found.heading = found.heading < 0 ? 0 : found.heading;
    found.list = found.list < 0 ? 0 : found.list;
    found.level = found.level < 0 ? 0 : found.level;
    return found;
}
