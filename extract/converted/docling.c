/* Docling's JSON: the result of a job, with a DoclingDocument.
 *
 * Its items stand in arrays by kind, and form a tree by references such as "#/texts/3". The tree is
 * walked from "body" in reading order. Each item is read once, so references cannot make a loop. */
#include "base/json/json_members.h"
#include "base/scan.h"
#include "base/scope.h"
#include "extract/converted/reply.h"
#include "extract/office/margins.h"
#include "extract/office/slide.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define ARRAYS_MAX 32
#define TABLE_PLACES_MAX (4U << 20U)

struct docling_item {
    struct json_value value;
    bool is_read;
};

struct docling_array {
    struct slice name;
    struct docling_item *items;
    size_t len;
};

struct docling {
    struct markup *out;
    struct arena *arena;
    struct json_value status; /* a string, which stands in for a list that is missing */
    struct json_value pages;
    struct docling_array arrays[ARRAYS_MAX];
    size_t arrays_len;
    struct margins margins;
    struct buf text; /* is emptied by setting len, so that a failure stays known */
    unsigned depth, lists;
    bool has_titles;       /* Sections stand a level below them. */
    bool runs_have_blanks; /* Older releases trim each run of a paragraph. */
    bool has_sheets;       /* Docling counts them as pages, which Shoal does not. */
};

/* --- items ------------------------------------------------------------------------------------ */

static struct json_iter members_of(const struct docling *d, struct json_value v, const char *key)
{
    struct json_value list;
    return json_iter(json_get(v, key, &list) ? list : d->status);
}

static bool is_labelled(struct json_value item, const char *labels)
{
    return line_is_one_of(json_string_or(item, "label", "unspecified"), labels);
}

static enum shoal_err index_items(struct docling *d, struct json_value document)
{
    struct slice name;
    struct json_value list;
    for (struct json_iter it = json_iter(document); json_next(&it, &name, &list);) {
        if (json_kind(list) != JSON_ARRAY) {
            continue;
        }
        TRY(d->arrays_len < ARRAYS_MAX ? SHOAL_OK : SHOAL_ETOOBIG);
        struct docling_array *a = &d->arrays[d->arrays_len++];
        struct json_value item;
        a->name = name;
        a->items = arena_array(d->arena, json_len(list), sizeof(*a->items));
        TRY_ALLOC(a->items);
        for (struct json_iter each = json_iter(list); json_next(&each, NULL, &item);) {
            const struct slice text = json_string_or(item, "text", "");
            a->items[a->len++] = (struct docling_item){ .value = item };
            d->has_titles |= is_labelled(item, "title");
            d->has_sheets |= is_labelled(item, "sheet");
            d->runs_have_blanks |= line_trim(text).len < text.len;
        }
    }
    return SHOAL_OK;
}

/* Returns NULL if the item has been read, or is not to be read. */
static struct docling_item *find_item(struct docling *d, struct json_value reference)
{
    char path[64] = "";
    (void)json_copy_string(reference, "$ref", path, sizeof(path));
    struct slice rest = slice_from_str(path);
    (void)line_take(&rest, '/');
    const struct slice name = line_take(&rest, '/');
    const size_t index = rest.len > 0 ? strtoull(rest.data, NULL, 10) : SIZE_MAX;
    for (const struct docling_array *a = d->arrays; a < d->arrays + d->arrays_len; a++) {
        if (!slice_equal(a->name, name) || index >= a->len) {
            continue;
        }
        struct docling_item *item = &a->items[index];
        if (json_has_string(item->value, "content_layer", "invisible")) {
            markup_warn(d->out, "hidden text, slides or sheets are left out");
            return NULL;
        }
        const bool is_left_out = json_has_string(item->value, "content_layer", "background") ||
                                 is_labelled(item->value,
                                             "page_header page_footer comment_section");
        return item->is_read || is_left_out ? NULL : item;
    }
    markup_fail(d->out, SHOAL_EPROTO);
    return NULL;
}

/* The caller lowers d->depth when it has read the item. */
static bool enter(struct docling *d, struct docling_item *item)
{
    markup_fail(d->out, d->depth < DOCUMENT_DEPTH_MAX ? SHOAL_OK : SHOAL_ETOOBIG);
    if (item == NULL || !markup_is_wanted(d->out)) {
        return false;
    }
    item->is_read = true;
    d->depth++;
    return true;
}

/* --- text ------------------------------------------------------------------------------------- */

static void add_text(struct docling *d, struct slice text, bool is_run)
{
    const bool needs_blank = d->text.len > 0 && text.len > 0 && !(is_run && d->runs_have_blanks);
    (void)buf_append_str(&d->text, needs_blank ? " " : "");
    (void)buf_append_slice(&d->text, text);
}

/* A formula has a text only if a model has read it. The cells of tables and forms are no items. */
static void add_own_text(struct docling *d, struct json_value item, bool is_run)
{
    const struct slice text = json_string_or(item, "text", "");
    struct json_value holder;
    struct json_value cell;
    if (is_labelled(item, "checkbox_selected checkbox_unselected")) {
        add_text(d, is_labelled(item, "checkbox_selected") ? SLICE_LIT("☒") : SLICE_LIT("☐"),
                 false);
        is_run = false;
    }
    add_text(
        d, text.len == 0 && is_labelled(item, "formula") ? json_string_or(item, "orig", "") : text,
        is_run);
    if (json_get(item, "graph", &holder) || json_get(item, "data", &holder)) {
        const char *key = json_get(holder, "cells", &cell) ? "cells" : "table_cells";
        for (struct json_iter it = members_of(d, holder, key); json_next(&it, NULL, &cell);) {
            add_text(d, json_string_or(cell, "text", ""), false);
        }
    }
}

/* Adds the text of an item and of all in it. */
static void gather(struct docling *d, struct docling_item *item, bool is_run)
{
    struct json_value child;
    if (!enter(d, item)) {
        return;
    }
    add_own_text(d, item->value, is_run);
    is_run = false;
    for (struct json_iter it = members_of(d, item->value, "children");
         json_next(&it, NULL, &child);) {
        gather(d, find_item(d, child), is_run);
        is_run = is_labelled(item->value, "inline");
    }
    d->depth--;
}

/* Returns the text of a block, whose runs or fields are items in it. */
static struct slice block_words(struct docling *d, struct json_value item)
{
    const bool takes_all = is_labelled(item, "inline field_item");
    struct json_value reference;
    d->text.len = 0;
    add_own_text(d, item, false);
    const bool is_holder = d->text.len == 0;
    for (struct json_iter it = members_of(d, item, "children"); json_next(&it, NULL, &reference);) {
        struct docling_item *child = find_item(d, reference);
        if (takes_all || (child != NULL && is_labelled(item, "picture chart") &&
                          is_labelled(child->value, "text"))) {
            gather(d, child, is_labelled(item, "inline"));
        } else if (is_holder && child != NULL && is_labelled(child->value, "inline") &&
                   is_labelled(item, "list_item section_header title")) {
            gather(d, child, false);
            break;
        } else if (!is_labelled(item, "picture chart")) {
            break;
        }
    }
    return line_trim(buf_slice(&d->text));
}

/* --- places ----------------------------------------------------------------------------------- */

/* The box has page 0 if the item has no rectangle. */
static struct markup_box box_of(const struct docling *d, struct json_value source)
{
    const uint32_t number = json_u32_or(source, "page_no", 0);
    char key[16];
    struct json_value page;
    struct json_value size;
    struct json_value box;
    struct json_value at;
    (void)snprintf(key, sizeof(key), "%u", number);
    if (d->has_sheets || !json_get(d->pages, key, &page) || !json_get(page, "size", &size) ||
        !json_get(source, "bbox", &box)) {
        return (struct markup_box){ .page = 0 };
    }
    const double width = json_f64_or(size, "width", 0);
    const double height = json_f64_or(size, "height", 0);
    const double t = json_f64_or(box, "t", 0);
    const double b = json_f64_or(box, "b", 0);
    if (width <= 0 || height <= 0 || t == b) {
        return (struct markup_box){ .page = 0 };
    }
    const bool is_upwards = json_has_string(box, "coord_origin", "BOTTOMLEFT");
    uint64_t end = 0; /* It counts characters, but only the ratios matter. */
    for (struct json_iter it = members_of(d, source, "charspan"); json_next(&it, NULL, &at);) {
        (void)json_u64(at, &end);
    }
    return (struct markup_box){
        .page = number,
        .left = (float)(json_f64_or(box, "l", 0) / width),
        .right = (float)(json_f64_or(box, "r", 0) / width),
        .top = (float)((is_upwards ? height - fmax(t, b) : fmin(t, b)) / height),
        .bottom = (float)((is_upwards ? height - fmin(t, b) : fmax(t, b)) / height),
        .end = end < DOCUMENT_BYTES_MAX ? (uint32_t)end : 0
    };
}

/* A group stands where its first item does. One that has no page stays on the present one. */
static void go_to_page(struct docling *d, struct json_value item)
{
    struct json_iter sources = members_of(d, item, "prov");
    struct json_iter children = members_of(d, item, "children");
    struct json_value first;
    if (!json_get(item, "prov", &first) && json_next(&children, NULL, &first)) {
        const struct docling_item *child = find_item(d, first);
        sources = child == NULL ? sources : members_of(d, child->value, "prov");
    }
    if (!d->has_sheets && json_next(&sources, NULL, &first)) {
        markup_page(d->out, json_u32_or(first, "page_no", 0));
    }
}

/* --- tables ----------------------------------------------------------------------------------- */

struct docling_grid {
    struct json_value *cells;
    uint32_t *places; /* row by row: the number of a cell, from 1, or 0, or WRITTEN */
    size_t rows, columns;
};

#define WRITTEN UINT32_MAX

static enum shoal_err place_cells(struct json_value data, struct arena *arena,
                                  struct docling_grid *g)
{
    struct json_value cells;
    TRY(json_get(data, "table_cells", &cells) ? SHOAL_OK : SHOAL_EPROTO);
    g->rows = json_u32_or(data, "num_rows", 0);
    g->columns = json_u32_or(data, "num_cols", 0);
    TRY(g->rows * g->columns <= TABLE_PLACES_MAX ? SHOAL_OK : SHOAL_ETOOBIG);
    g->cells = arena_array(arena, json_len(cells) + 1, sizeof(*g->cells));
    g->places = arena_array(arena, g->rows * g->columns, sizeof(*g->places));
    TRY_ALLOC(g->cells);
    TRY_ALLOC(g->places);
    memset(g->places, 0, g->rows * g->columns * sizeof(*g->places));
    struct json_iter it = json_iter(cells);
    for (uint32_t i = 0; json_next(&it, NULL, &g->cells[i]); i++) {
        uint32_t top = 0;
        uint32_t bottom = 0;
        uint32_t left = 0;
        uint32_t right = 0;
        if (g->rows * g->columns == 0 || !json_get_u32(g->cells[i], "start_row_offset_idx", &top) ||
            !json_get_u32(g->cells[i], "end_row_offset_idx", &bottom) ||
            !json_get_u32(g->cells[i], "start_col_offset_idx", &left) ||
            !json_get_u32(g->cells[i], "end_col_offset_idx", &right)) {
            return SHOAL_EPROTO;
        }
        for (size_t row = top; row < bottom && row < g->rows; row++) {
            for (size_t column = left; column < right && column < g->columns; column++) {
                g->places[(row * g->columns) + column] = i + 1;
            }
        }
    }
    return SHOAL_OK;
}

static size_t run_len(const uint32_t *places, uint32_t cell, size_t len_max)
{
    size_t len = 0;
    while (len < len_max && places[len] == cell) {
        len++;
    }
    return len;
}

/* The cells of a layout model may overlap, so the spans are taken from the places. */
static void print_cell(struct docling *d, const struct docling_grid *g, size_t row, size_t column,
                       struct buf *html)
{
    uint32_t *place = &g->places[(row * g->columns) + column];
    const uint32_t number = *place;
    if (number == 0 || number == WRITTEN) {
        (void)buf_append_str(html, number == 0 ? "<td>" : "");
        return;
    }
    const size_t width = run_len(place, number, g->columns - column);
    size_t height = 0;
    for (; row + height < g->rows && run_len(place, number, width) == width; height++) {
        memset(place, UINT8_MAX, width * sizeof(*place));
        place += row + height + 1 < g->rows ? g->columns : 0;
    }
    const struct json_value cell = g->cells[number - 1];
    struct json_value content;
    d->text.len = 0;
    if (json_get(cell, "ref", &content) && json_kind(content) == JSON_OBJECT) {
        gather(d, find_item(d, content), false);
    }
    (void)buf_printf(html, "<%s colspan=%zu rowspan=%zu>",
                     json_is_true(cell, "column_header") ? "th" : "td", width, height);
    reply__escape(d->text.len > 0 ? buf_slice(&d->text) : json_string_or(cell, "text", ""), html);
}

/* A chart is a picture that may have its numbers as a table. */
static bool find_table(struct json_value item, struct json_value *data)
{
    return json_get(item, "data", data) ||
           (json_get(item, "meta", data) && json_get(*data, "tabular_chart", data) &&
            json_get(*data, "chart_data", data));
}

/* It goes by way of HTML, so that the tables of all converters are read and confirmed alike. */
static enum shoal_err put_table(struct docling *d, struct json_value item, struct json_value data)
{
    SCOPED(arena_release) struct arena arena = arena_make(REPLY_SCRATCH_BYTES_MAX);
    SCOPED(buf_release) struct buf html = buf_make(REPLY_SCRATCH_BYTES_MAX);
    struct json_iter sources = members_of(d, item, "prov");
    struct json_value source;
    struct docling_grid grid;
    TRY(place_cells(data, &arena, &grid));
    (void)buf_append_str(&html, "<table>");
    for (size_t i = 0; i < grid.rows * grid.columns; i++) {
        (void)buf_append_str(&html, i % grid.columns == 0 ? "<tr>" : "");
        print_cell(d, &grid, i / grid.columns, i % grid.columns, &html);
        (void)buf_append_str(&html, (i + 1) % grid.columns == 0 ? "</tr>" : "");
    }
    TRY(buf_append_str(&html, "</table>"));
    if (json_next(&sources, NULL, &source)) {
        markup_box(d->out, box_of(d, source));
    }
    markup_html(d->out, buf_slice(&html));
    return SHOAL_OK;
}

/* --- blocks ----------------------------------------------------------------------------------- */

static void put_block(struct docling *d, struct json_value item, struct slice text)
{
    struct json_value source;
    if (json_has_string(item, "content_layer", "furniture")) {
        margins__write(&d->margins, d->out, text);
        return;
    }
    for (struct json_iter it = members_of(d, item, "prov"); json_next(&it, NULL, &source);) {
        markup_box(d->out, box_of(d, source));
    }
    if (is_labelled(item, "title section_header")) {
        const uint64_t level = is_labelled(item, "title")
                                   ? 1
                                   : (uint64_t)json_u32_or(item, "level", 1) + d->has_titles;
        markup_heading(d->out,
                       level < DOCUMENT_LEVELS ? (unsigned)level + (level == 0) : DOCUMENT_LEVELS,
                       text);
    } else if (is_labelled(item, "list_item")) {
        markup_item(d->out, d->lists > 0 ? d->lists : 1,
                    json_is_true(item, "enumerated") ? json_string_or(item, "marker", "")
                                                     : SLICE_LIT(""),
                    text);
    } else if (is_labelled(item, "code")) {
        markup_lines(d->out, text);
    } else {
        markup_paragraph(d->out, text);
    }
}

/* The group of a slide is called "slide-0" and so on. Its items need not have pages. */
static void head_group(struct docling *d, struct json_value item)
{
    static const char slide[] = "slide-";
    char name[32] = "";
    (void)json_copy_string(item, "name", name, sizeof(name));
    if (is_labelled(item, "sheet")) {
        markup_untitled(d->out);
        markup_heading(d->out, 1, json_string_or(item, "name", ""));
    } else if (is_labelled(item, "chapter slide") && line_begins(slice_from_str(name), slide)) {
        const uint32_t number = (uint32_t)strtoul(name + strlen(slide), NULL, 10) + 1;
        markup_page(d->out, number);
        slide__head_untitled(d->out, number);
    }
}

static void put_items(struct docling *d, struct json_value holder, const char *key);

static void put_item(struct docling *d, struct json_value item)
{
    const bool is_list = is_labelled(item, "list ordered_list");
    struct json_value data;
    head_group(d, item);
    put_items(d, item, "captions");
    go_to_page(d, item);
    if (find_table(item, &data)) {
        markup_fail(d->out, put_table(d, item, data));
    } else if (block_words(d, item).len > 0) {
        put_block(d, item, buf_slice(&d->text));
    }
    d->lists += is_list;
    put_items(d, item, "children");
    d->lists -= is_list;
    put_items(d, item, "footnotes");
}

static void put_items(struct docling *d, struct json_value holder, const char *key)
{
    struct json_value reference;
    for (struct json_iter it = members_of(d, holder, key); json_next(&it, NULL, &reference);) {
        struct docling_item *item = find_item(d, reference);
        if (enter(d, item)) {
            put_item(d, item->value);
            d->depth--;
        }
    }
}

static void docling_release(struct docling *d)
{
    margins__release(&d->margins);
    buf_release(&d->text);
}
SCOPE_VALUE(struct docling, docling_release);

enum shoal_err docling__read(const struct converter_reply *reply, struct errbuf *why)
{
    struct json_value document;
    struct json_value body;
    struct json_value page;
    if (json_has_string(reply->root, "status", "partial_success")) {
        return err_set(why, SHOAL_EPARSE, "it has read only a part of the file");
    }
    if (!json_has_string(reply->root, "status", "success")) {
        return err_set(why, SHOAL_EPARSE, "it could not read the file");
    }
    if (!json_get(reply->root, "document", &document) ||
        !json_get(document, "json_content", &document) || !json_get(document, "body", &body)) {
        return err_set(why, SHOAL_EPROTO, "its reply is not that of Docling");
    }
    SCOPED(docling_release)
    struct docling d = { .out = reply->out,
                         .arena = reply->arena,
                         .pages = document,
                         .text = buf_make(REPLY_SCRATCH_BYTES_MAX) };
    margins__init(&d.margins);
    (void)json_get(reply->root, "status", &d.status);
    (void)json_get(document, "pages", &d.pages);
    TRY(index_items(&d, document));
    put_items(&d, body, "children");
    for (struct json_iter it = json_iter(d.pages); !d.has_sheets && json_next(&it, NULL, &page);) {
        markup_page(d.out, json_u32_or(page, "page_no", 0)); /* Empty last pages count too. */
    }
    return d.text.failed;
}
