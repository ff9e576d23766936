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
void docx_style__read_name(struct docx_style *style, const char *name)
{
    static const char *const code[] = { "code", "preformatted", "source", "listing", "macro" };
    if (strncasecmp(name, "heading ", 8) == 0 && name[8] >= '1' && name[8] <= '9') {
        style->heading = name[8] - '0';
    } else if (strcasecmp(name, "title") == 0) {
        style->heading = 1;
        style->role = DOCX_TITLE;
    } else if (strncasecmp(name, "toc ", 4) == 0) {
        style->role = DOCX_CONTENTS;
        style->entry_level = name[4];
    }
    for (size_t i = 0; i < sizeof(code) / sizeof(code[0]); i++) {
        if (strcasestr(name, code[i]) != NULL) {
            style->role = DOCX_CODE;
        }
    }
}

bool docx_style__is_on(const char *value)
{
    return value == NULL || !(strcmp(value, "0") == 0 || strcmp(value, "false") == 0 ||
                              strcmp(value, "off") == 0 || strcmp(value, "none") == 0);
}

bool docx_style__read_run(struct run_style *style, struct xml *xml, const char *name)
{
    static const struct {
        const char *name;
        unsigned bit;
    } switches[] = { { "w:b", RUN_BOLD },
                     { "w:u", RUN_UNDERLINED },
                     { "w:vanish", RUN_HIDDEN },
                     { "w:strike", STYLED_STRUCK },
                     { "w:dstrike", RUN_STRUCK_TWICE } };
    const char *value = xml__get(xml, "w:val");
    for (size_t i = 0; i < sizeof(switches) / sizeof(switches[0]); i++) {
        if (strcmp(name, switches[i].name) == 0) {
            run_style__set(style, switches[i].bit, docx_style__is_on(value) ? switches[i].bit : 0);
            return true;
        }
    }
    if (strcmp(name, "w:vertAlign") == 0 && value != NULL) {
        run_style__set(style, RUN_POSITION,
                       strcmp(value, "superscript") == 0 ? STYLED_RAISED
                       : strcmp(value, "subscript") == 0 ? STYLED_LOWERED
                                                         : 0);
        return true;
    }
    const char *font = strcmp(name, "w:rFonts") == 0 ? xml__get(xml, "w:ascii") : NULL;
    if (font != NULL) {
        run_style__set(style, RUN_FONT, run__font(slice_from_str(font)));
    }
    return font != NULL;
}

static void open_element(void *arg, struct xml *xml, const char *name)
{
    struct style_listing *l = arg;
    const char *value = xml__get(xml, "w:val");
    if (strcmp(name, "w:style") == 0) {
        const char *id = xml__get(xml, "w:styleId");
        l->style = (struct docx_style){ .heading = -1, .list = -1, .level = -1 };
        l->style.id = id == NULL ? "" : arena_strndup(l->arena, id, strlen(id));
    } else if (strcmp(name, "w:rPrChange") == 0) {
        xml__skip(xml);
    } else if (docx_style__read_run(&l->style.run, xml, name) || value == NULL) {
        return;
    } else if (strcmp(name, "w:name") == 0) {
        docx_style__read_name(&l->style, value);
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

void docx_style__inherit(struct docx_style *style, const struct docx_style *parent)
{
    style->role = style->role == DOCX_TEXT ? parent->role : style->role;
    style->entry_level = style->entry_level == '\0' ? parent->entry_level : style->entry_level;
    style->heading = style->heading < 0 ? parent->heading : style->heading;
    style->list = style->list < 0 ? parent->list : style->list;
    style->level = style->level < 0 ? parent->level : style->level;
    run_style__inherit(&style->run, parent->run);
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
        docx_style__inherit(&found, style);
        id = style->parent;
    }
    docx_style__inherit(&found, &(struct docx_style){ .role = DOCX_TEXT });
    return found;
}
