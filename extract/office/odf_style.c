#include "extract/office/odf_style.h"

#include "base/scan.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define STYLES_MAX 200000
#define PARENTS_MAX 16 /* a damaged file may have circles */
#define LAYER_BYTES_MAX 256
#define VALUE_BYTES_MAX (1u << 20)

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
    if (parent != NULL) {
        style.parent = arena_strndup(s->arena, parent, strlen(parent));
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

static const char *attribute(struct xml *xml, const char *name)
{
    const char *value = xml__get(xml, name);
    return value == NULL ? "" : value;
}

static void add_control(struct odf_styles *s, struct xml *xml, bool is_box)
{
    const char *id = attribute(xml, xml__get(xml, "form:id") != NULL ? "form:id" : "?:id");
    const bool is_ticked = xml__is(xml, "form:current-state", "checked") ||
                           xml__is(xml, "form:current-selected", "true");
    struct buf text;
    struct slice value;
    buf_init(&text, VALUE_BYTES_MAX);
    buf_printf(&text, "%s %s ",
               !is_box     ? ""
               : is_ticked ? RUN_TICKED
                           : RUN_UNTICKED,
               attribute(xml, is_box ? "form:label" : "form:current-value"));
    struct odf_style control = { .name = arena_strndup(s->arena, id, strlen(id)) };
    if (buf_keep(&text, s->arena, &value) == SHOAL_OK && control.name != NULL) {
        control.value = value.data;
        buf_append(&s->styles, &control, sizeof(control));
        s->is_sorted = false;
    }
    buf_release(&text);
}

/* A position is "super 58%", "sub", or a height such as "-33% 58%". */
static void read_text_properties(struct run_style *run, struct xml *xml)
{
    const char *position = xml__get(xml, "style:text-position");
    const char *line = xml__get(xml, "style:text-line-through-style");
    const char *display = xml__get(xml, "text:display");
    const char *font = xml__get(xml, "style:font-name");
    if (position != NULL) {
        const long height = strncmp(position, "super", 5) == 0 ? 1
                            : strncmp(position, "sub", 3) == 0 ? -1
                                                               : strtol(position, NULL, 10);
        run_style__set(run, RUN_POSITION,
                       height > 0   ? STYLED_RAISED
                       : height < 0 ? STYLED_LOWERED
                                    : 0);
    }
    if (line != NULL) {
        run_style__set(run, STYLED_STRUCK, strcmp(line, "none") != 0 ? STYLED_STRUCK : 0);
    }
    if (display != NULL) {
        run_style__set(run, RUN_HIDDEN, strcmp(display, "none") == 0 ? RUN_HIDDEN : 0);
    }
    if (font != NULL) {
        run_style__set(run, RUN_FONT, run__font(slice_from_str(font)));
    }
}

/* LibreOffice has this attribute in a namespace of its own. */
static bool is_off_screen(const struct xml *xml)
{
    const char *display = xml__get(xml, "draw:display");
    display = display == NULL ? xml__get(xml, "?:display") : display;
    return line_is_one_of(slice_from_str(display), "none printer");
}

/* A hidden layer is kept as a style, under a name that no style can have. */
static void name_layer(const char *layer, char out[LAYER_BYTES_MAX])
{
    (void)snprintf(out, LAYER_BYTES_MAX, "layer %s", layer);
}

static void hide_layer(struct odf_styles *s, struct xml *xml)
{
    char name[LAYER_BYTES_MAX];
    name_layer(attribute(xml, "draw:name"), name);
    const struct odf_style layer = { .name = arena_strndup(s->arena, name, strlen(name)),
                                     .is_hidden = true };
    if (layer.name != NULL) {
        buf_append(&s->styles, &layer, sizeof(layer));
        s->is_sorted = s->is_open = false;
    }
}

bool odf_styles__skip_hidden(struct odf_styles *s, struct xml *xml, const char *name)
{
    bool is_hidden = false;
    if (strcmp(name, "text:section") == 0 || strcmp(name, "text:hidden-text") == 0) {
        is_hidden = xml__is(xml, "text:display", "none") || xml__is(xml, "text:is-hidden", "true");
    } else if (strncmp(name, "draw:", 5) == 0 && strcmp(name, "draw:layer") != 0) {
        char layer[LAYER_BYTES_MAX];
        name_layer(attribute(xml, "draw:layer"), layer);
        is_hidden = is_off_screen(xml) ||
                    (xml__get(xml, "draw:layer") != NULL && odf_styles__find(s, layer).is_hidden);
    }
    if (is_hidden) {
        xml__skip(xml);
        s->has_hidden_text = true;
    }
    return is_hidden;
}

void odf_styles__open(struct odf_styles *s, struct xml *xml, const char *name)
{
    if (strcmp(name, "draw:layer") == 0 && is_off_screen(xml)) {
        hide_layer(s, xml);
    }
    const bool is_box = strcmp(name, "form:checkbox") == 0 || strcmp(name, "form:radio") == 0;
    if (is_box || (strncmp(name, "form:", 5) == 0 && xml__get(xml, "form:current-value") != NULL)) {
        add_control(s, xml, is_box);
    }
    /* These have text properties too, which belong to no style of ours. */
    if (strncmp(name, "form:", 5) == 0 || strncmp(name, "datastyle:", 10) == 0 ||
        line_is_one_of(slice_from_str(name), "style:default-style text:outline-style")) {
        s->is_open = false;
    }
    if (strcmp(name, "style:style") == 0 || strcmp(name, "text:list-style") == 0) {
        begin_style(s, xml);
        return;
    }
    if (!s->is_open || s->styles.len == 0) {
        return;
    }
    struct odf_style *last = (void *)(s->styles.data + s->styles.len - sizeof(struct odf_style));
    if (strcmp(name, "text:list-level-style-number") == 0) {
        const char *format = xml__get(xml, "style:num-format");
        long n = xml__number(xml, "text:level", 0);
        if (n >= 1 && n <= 10 && format != NULL && format[0] != '\0') {
            last->numbered |= 1u << n;
        }
    } else if (strcmp(name, "style:text-properties") == 0) {
        last->is_bold = xml__is(xml, "fo:font-weight", "bold");
        read_text_properties(&last->run, xml);
    } else if (strcmp(name, "style:graphic-properties") == 0) {
        const char *clip = xml__get(xml, "fo:clip");
        last->clip = clip == NULL ? NULL : arena_strndup(s->arena, clip, strlen(clip));
    } else if (strcmp(name, "style:drawing-page-properties") == 0) {
        last->is_hidden = xml__is(xml, "presentation:visibility", "hidden");
    } else if (strcmp(name, "style:table-properties") == 0) {
        last->is_hidden = xml__is(xml, "table:display", "false");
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
    struct odf_style style = found == NULL ? wanted : *found;
    for (size_t i = 0; i < PARENTS_MAX && found != NULL && found->parent != NULL; i++) {
        const struct odf_style parent = { .name = found->parent };
        found = bsearch(&parent, s->styles.data, len, sizeof(parent), compare_names);
        run_style__inherit(&style.run, found == NULL ? parent.run : found->run);
    }
    return style;
}
