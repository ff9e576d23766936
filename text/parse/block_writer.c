#include "text/parse/block_writer.h"

#include "base/scan.h"
#include "base/utf8.h"
#include "text/block_look.h"
#include "text/clean.h"
#include "text/lines.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

/* Between two marks of places, so that asking for one never reads more of the text. */
#define MARK_BYTES_MAX 4096u
#define INDENTED_LISTS_MAX 8 /* Deeper ones are not indented further. */
#define ARRAY_BYTES_MAX (512u << 20)

/* The text moves while it grows, so a cell has offsets until the end. */
struct written_cell {
    struct document_cell cell; /* A slice of the text has its length, and no data yet. */
    uint32_t text_at, label_at;
};

void block_writer_init(struct block_writer *w, size_t text_max)
{
    *w = (struct block_writer){ .open = BLOCK_NONE };
    text_max = text_max < INT32_MAX ? text_max : INT32_MAX;
    buf_init(&w->text, text_max);
    buf_init(&w->scratch, text_max);
    buf_init(&w->title, DOCUMENT_TITLE_BYTES_MAX);
    buf_init(&w->blocks, ARRAY_BYTES_MAX);
    buf_init(&w->columns, ARRAY_BYTES_MAX);
    buf_init(&w->cells, ARRAY_BYTES_MAX);
    buf_init(&w->marks, ARRAY_BYTES_MAX);
    buf_init(&w->boxes, ARRAY_BYTES_MAX);
    buf_init(&w->styles, ARRAY_BYTES_MAX);
    buf_init(&w->coming, ARRAY_BYTES_MAX);
    arena_init(&w->strings, ARRAY_BYTES_MAX);
    metadata__init(&w->metadata);
}

void block_writer_release(struct block_writer *w)
{
    buf_release(&w->text);
    buf_release(&w->scratch);
    buf_release(&w->title);
    buf_release(&w->blocks);
    buf_release(&w->columns);
    buf_release(&w->cells);
    buf_release(&w->marks);
    buf_release(&w->boxes);
    buf_release(&w->styles);
    buf_release(&w->coming);
    arena_release(&w->strings);
    metadata__release(&w->metadata);
}

static void keep_error(struct block_writer *w, enum shoal_err rc)
{
    w->failed = w->failed == SHOAL_OK ? rc : w->failed;
}

static struct slice keep(struct block_writer *w, struct arena *arena, struct slice text)
{
    const char *copy = text.len == 0 ? "" : arena_strndup(arena, text.data, text.len);
    keep_error(w, copy == NULL ? SHOAL_ENOMEM : SHOAL_OK);
    return copy == NULL ? SLICE_LIT("") : slice_make(copy, text.len);
}

void block_writer_title(struct block_writer *w, struct slice text)
{
    if (w->title.len == 0) {
        keep_error(w, buf_append(&w->title, text.data, utf8_cut(text, DOCUMENT_TITLE_BYTES_MAX)));
    }
}

void block_writer_meta(struct block_writer *w, struct slice name, struct slice value)
{
    metadata__put(&w->metadata, name, value);
}

/* --- places --------------------------------------------------------------------------------- */

void block_writer_place(struct block_writer *w, size_t offset, struct place place)
{
    struct place_mark mark = { .begin = offset, .place = place };
    mark.place.line += place.line > 0 ? w->lines_before : 0;
    keep_error(w, buf_append(&w->coming, &mark, sizeof(mark)));
}

void block_writer_box(struct block_writer *w, struct page_box box, struct place *place)
{
    if (place->boxes_len == 0) {
        place->first_box = (uint32_t)(w->boxes.len / sizeof(box));
    }
    keep_error(w, buf_append(&w->boxes, &box, sizeof(box)));
    place->boxes_len += w->failed == SHOAL_OK;
}

static void put_mark(struct block_writer *w, size_t begin, struct place place)
{
    struct place_mark mark = { .begin = begin, .place = place };
    keep_error(w, buf_append(&w->marks, &mark, sizeof(mark)));
    w->last = place;
    w->line = place.line;
}

/* The text from `begin` on stands at `place`: says so unless it would be found anyway. */
static void put_place(struct block_writer *w, size_t begin, struct place place)
{
    const struct place_mark *marks = (const void *)w->marks.data;
    size_t len = w->marks.len / sizeof(*marks);
    bool is_known = len == 0 ? place.page == 0 && place.line == 0
                             : place.page == w->last.page && place.line == w->line &&
                                   place.is_ocr == w->last.is_ocr &&
                                   place.first_box == w->last.first_box &&
                                   place.boxes_len == w->last.boxes_len &&
                                   begin - marks[len - 1].begin < MARK_BYTES_MAX;
    if (!is_known) {
        put_mark(w, begin, place);
    }
    w->last = place;
}

/* Counts the lines of text[begin..end). */
static void pass_text(struct block_writer *w, size_t begin, size_t end)
{
    while (w->line > 0 && begin < end) {
        size_t stop = end - begin > MARK_BYTES_MAX ? begin + MARK_BYTES_MAX : end;
        for (size_t i = begin; i < stop; i++) {
            w->line += w->text.data[i] == '\n';
        }
        if (stop < end) {
            struct place given = w->last;
            struct place here = given;
            here.line = w->line;
            put_mark(w, stop, here);
            w->last = given;
        }
        begin = stop;
    }
}

static void put_places(struct block_writer *w, size_t begin)
{
    const struct place_mark *coming = (const void *)w->coming.data;
    size_t len = w->coming.len / sizeof(*coming);
    size_t at = begin;
    if (len == 0) {
        put_place(w, begin, w->last);
    }
    for (size_t i = 0; i < len && begin + coming[i].begin < w->text.len; i++) {
        pass_text(w, at, begin + coming[i].begin);
        at = begin + coming[i].begin;
        put_place(w, at, coming[i].place);
    }
    pass_text(w, at, w->text.len);
    w->coming.len = 0;
}

/* Returns where the next block begins. */
static struct place next_place(const struct block_writer *w)
{
    const struct place_mark *coming = (const void *)w->coming.data;
    return w->coming.len > 0 ? coming->place : w->last;
}

static void set_place(const struct block_writer *w, struct block *b, struct place place)
{
    const struct page_box *boxes = (const void *)w->boxes.data;
    b->page = b->last_page = place.page;
    b->line = b->last_line = place.line;
    b->is_ocr = place.is_ocr;
    for (uint32_t i = 0; i < place.boxes_len; i++) {
        const struct page_box box = boxes[place.first_box + i];
        if (i == 0) {
            b->box = box;
            b->box.end = 0;
            b->page = box.page;
        } else if (box.page == b->page) {
            page_box_add(&b->box, box);
        }
        b->last_page = box.page;
    }
}

/* --- blocks --------------------------------------------------------------------------------- */

static uint32_t count_blocks(const struct block_writer *w)
{
    return (uint32_t)(w->blocks.len / sizeof(struct block));
}

static struct block *block_at(const struct block_writer *w, uint32_t index)
{
    assert(index < count_blocks(w));
    return (struct block *)(void *)w->blocks.data + index;
}

static bool is_in(const struct block_writer *w, enum block_kind kind)
{
    return w->open != BLOCK_NONE && block_at(w, w->open)->kind == kind;
}

static bool add_block(struct block_writer *w, struct block b)
{
    b.parent = w->open;
    b.is_repeated = w->repeats;
    b.name = keep(w, &w->strings,
                  slice_make(b.name.data, utf8_cut(b.name, DOCUMENT_HEADING_BYTES_MAX)));
    keep_error(w, buf_append(&w->blocks, &b, sizeof(b)));
    return w->failed == SHOAL_OK;
}

static void extend(struct block *b, const struct block *last)
{
    b->end = last->end;
    b->last_page = last->last_page;
    b->last_line = last->last_line;
    b->is_ocr = b->is_ocr || last->is_ocr;
}

/* Blocks that have waited for a text begin with `first`. */
static void place_waiting(struct block_writer *w, const struct block *first)
{
    for (; w->placed < count_blocks(w); w->placed++) {
        struct block *b = block_at(w, w->placed);
        b->begin = b->body = b->end = first->begin;
        if (block_is_container(b)) {
            b->body = first->body;
            b->page = first->page;
            b->line = first->line;
        }
    }
}

/* Adds a block with its text, from whose beginning b.body counts. Returns it, or NULL if it is left
 * out. */
static struct block *add_text(struct block_writer *w, struct block b, struct slice text,
                              bool is_tight)
{
    const size_t end = w->text.len;
    if (line_is_blank(text) || w->failed != SHOAL_OK) {
        w->coming.len = 0;
        return NULL;
    }
    if (end > 0) {
        keep_error(w, buf_append_str(&w->text, is_tight && w->was_tight ? "\n" : "\n\n"));
        pass_text(w, end, w->text.len);
    }
    w->was_tight = is_tight;
    b.begin = (uint32_t)w->text.len;
    b.body += b.begin;
    keep_error(w, buf_append_slice(&w->text, text));
    b.end = (uint32_t)w->text.len;
    set_place(w, &b, next_place(w));
    put_places(w, b.begin);
    b.last_line = b.line > 0 && w->line > b.line ? w->line : b.line;
    place_waiting(w, &b);
    if (!add_block(w, b)) {
        return NULL;
    }
    if (w->open != BLOCK_NONE) {
        extend(block_at(w, w->open), &b);
    }
    return block_at(w, w->placed++);
}

void block_writer_break(struct block_writer *w)
{
    w->was_tight = false;
}

void block_writer_heading(struct block_writer *w, unsigned level, struct slice text)
{
    assert(level >= 1 && level <= DOCUMENT_LEVELS);
    (void)add_text(w, (struct block){ .kind = BLOCK_HEADING, .number = level }, text, false);
}

void block_writer_guessed(struct block_writer *w, bool is_guessed)
{
    if (w->placed > 0 && block_at(w, w->placed - 1)->kind == BLOCK_HEADING) {
        block_at(w, w->placed - 1)->is_guessed = is_guessed;
    }
}

void block_writer_style(struct block_writer *w, uint32_t style)
{
    const struct styled_block *all = (const void *)w->styles.data;
    const struct styled_block last = { .index = w->placed - 1, .style = style };
    const size_t len = w->styles.len / sizeof(last);
    if (w->placed > 0 && (len == 0 || all[len - 1].index < last.index)) {
        keep_error(w, buf_append(&w->styles, &last, sizeof(last)));
    }
}

void block_writer_bold(struct block_writer *w, uint32_t style)
{
    if (w->placed == 0 || w->open != BLOCK_NONE) {
        return;
    }
    struct block *b = block_at(w, w->placed - 1);
    if (b->kind == BLOCK_PARAGRAPH && b->name.len == 0 &&
        heading_style_fits(buf_part(&w->text, b->begin, b->end - b->begin))) {
        b->kind = BLOCK_HEADING, b->number = DOCUMENT_LEVELS, b->is_guessed = true;
    }
    block_writer_style(w, style);
}

void block_writer_text(struct block_writer *w, enum block_kind kind, struct slice text, size_t body,
                       bool is_tight)
{
    assert((kind == BLOCK_PARAGRAPH || kind == BLOCK_CODE) && body <= text.len);
    w->marker[0] = '\0';
    struct block *b = add_text(w, (struct block){ .kind = kind, .body = (uint32_t)body }, text,
                               is_tight);
    if (b != NULL && kind == BLOCK_CODE && w->placed > 1 && b[-1].kind == kind &&
        b[-1].parent == b->parent) {
        extend(&b[-1], b);
        w->blocks.len = --w->placed * sizeof(*b);
    }
}

/* --- paragraphs ----------------------------------------------------------------------------- */

static void put_indent(struct block_writer *w)
{
    for (uint32_t i = w->marker[0] != '\0'; i < w->lists && i < INDENTED_LISTS_MAX; i++) {
        (void)buf_append_str(&w->scratch, "  ");
    }
    (void)buf_append_str(&w->scratch, w->marker);
    w->marker[0] = '\0';
}

static void put_lines(struct block_writer *w, const struct written_paragraph *p)
{
    struct buf *out = &w->scratch;
    struct lines lines = { .columns = 0 };
    struct slice before = { NULL, 0 };
    struct place place = p->place;
    if (line_end(p->text, 0) < p->text.len) {
        lines = text_lines_of(p->text);
        lines.is_rendered = true;
    }
    for (struct text_lines l = lines_of(p->text); lines_next(&l); before = l.line) {
        if (l.number == 1) {
            (void)buf_append_slice(out, l.line);
        } else if (before.len > 0 && l.line.len > 0 && text_lines_go_on(&lines, before, l.line)) {
            clean_next_line(l.line, out);
        } else {
            (void)buf_append_char(out, '\n');
            put_indent(w);
            (void)buf_append_slice(out, l.line);
        }
        block_writer_place(w, l.number == 1 ? 0 : out->len - l.line.len, place);
        place.line += p->counts_lines && place.line > 0;
    }
}

void block_writer_paragraph(struct block_writer *w, const struct written_paragraph *p)
{
    const bool is_tight = w->marker[0] != '\0';
    struct block b = { .kind = is_in(w, BLOCK_TABLE) ? BLOCK_CAPTION : BLOCK_PARAGRAPH,
                       .name = p->name };
    w->coming.len = w->scratch.len = 0;
    if (line_is_blank(p->text)) {
        return;
    }
    put_indent(w);
    b.body = (uint32_t)w->scratch.len;
    if (b.name.len > 0) {
        b.name.len -= line_ends_with_any(b.name, ":");
        (void)buf_append_slice(&w->scratch, b.name);
        (void)buf_append_str(&w->scratch, ": ");
    }
    put_lines(w, p);
    keep_error(w, w->scratch.failed);
    (void)add_text(w, b, buf_slice(&w->scratch), is_tight);
}

/* --- code ----------------------------------------------------------------------------------- */

/* Adds the definitions to the last block, which lacks the first `skipped` bytes of its source. One
 * that reaches out of the block that it begins in ends with that. */
static void add_definitions(struct block_writer *w, size_t skipped,
                            const struct code_definition *list, size_t len)
{
    const uint32_t outer = w->open;
    const struct block code = *block_at(w, w->placed - 1);
    struct block b = code;
    b.kind = BLOCK_DEFINITION;
    w->open = w->placed - 1;
    for (size_t i = 0; i < len; i++) {
        const size_t begin = code.begin + (list[i].begin > skipped ? list[i].begin - skipped : 0);
        const size_t end = code.begin + (list[i].end > skipped ? list[i].end - skipped : 0);
        if (begin < b.begin || begin >= end || begin >= code.end) {
            continue;
        }
        while (block_at(w, w->open)->end <= begin) {
            w->open = block_at(w, w->open)->parent;
        }
        b.end = end < block_at(w, w->open)->end ? (uint32_t)end : block_at(w, w->open)->end;
        if (b.line > 0) {
            b.line += (uint32_t)lines_count_ends(buf_part(&w->text, b.begin, begin - b.begin));
            b.last_line = b.line +
                          (uint32_t)lines_count_ends(buf_part(&w->text, begin, b.end - begin));
        }
        b.begin = b.body = (uint32_t)begin;
        b.name = list[i].name;
        if (!add_block(w, b)) {
            break;
        }
        w->open = w->placed++;
    }
    w->open = outer;
}

void block_writer_code(struct block_writer *w, struct slice text, struct slice language,
                       const struct code_definition *definitions, size_t len)
{
    struct place_mark *coming = (void *)w->coming.data;
    size_t skipped = 0;
    while (text.len > 0 && (unsigned char)text.data[text.len - 1] <= ' ') {
        text.len--;
    }
    for (size_t i = 0; i < text.len && (unsigned char)text.data[i] <= ' '; i++) {
        skipped = text.data[i] == '\n' ? i + 1 : skipped;
    }
    if (w->coming.len > 0 && coming->place.line > 0) {
        coming->place.line += (uint32_t)lines_count_ends(slice_make(text.data, skipped));
    }
    const struct block b = { .kind = BLOCK_CODE, .name = language };
    if (add_text(w, b, line_from(text, skipped), false) != NULL) {
        add_definitions(w, skipped, definitions, len);
    }
}

/* --- lists and tables ----------------------------------------------------------------------- */

static void open_block(struct block_writer *w, struct block b)
{
    if (add_block(w, b)) {
        w->open = count_blocks(w) - 1;
    }
}

void block_writer_list(struct block_writer *w)
{
    w->was_tight = w->was_tight && w->lists > 0;
    w->lists++;
    open_block(w, (struct block){ .kind = BLOCK_LIST });
}

void block_writer_item(struct block_writer *w, int number)
{
    assert(w->failed != SHOAL_OK || is_in(w, BLOCK_LIST));
    if (number >= 0) {
        (void)snprintf(w->marker, sizeof(w->marker), "%d. ", number);
    } else if (number == ITEM_BULLET) {
        (void)snprintf(w->marker, sizeof(w->marker), "- ");
    }
    open_block(w, (struct block){ .kind = BLOCK_ITEM,
                                  .is_numbered = number >= 0,
                                  .number = number >= 0 ? (uint32_t)number : 0 });
}

void block_writer_table(struct block_writer *w, struct slice name)
{
    block_writer_break(w);
    open_block(w, (struct block){ .kind = BLOCK_TABLE, .name = name });
}

void block_writer_close(struct block_writer *w)
{
    if (w->failed != SHOAL_OK) {
        return;
    }
    const struct block b = *block_at(w, w->open);
    const bool is_empty = w->open >= w->placed;
    w->blocks.len = (is_empty ? w->open : w->placed) * sizeof(b);
    w->open = b.parent;
    if (!is_empty && w->open != BLOCK_NONE) {
        extend(block_at(w, w->open), &b);
    }
    w->lists -= b.kind == BLOCK_LIST;
    w->was_tight = w->was_tight && b.kind != BLOCK_TABLE && w->lists > 0;
    if (b.kind != BLOCK_TABLE) {
        w->marker[0] = '\0';
    }
}

static void add_cell(struct block_writer *w, struct document_cell cell, struct slice row,
                     uint32_t begin)
{
    struct written_cell made = { .cell = cell };
    made.cell.value = keep(w, &w->strings, cell.value);
    made.cell.unit = keep(w, &w->strings, cell.unit);
    made.cell.label = made.cell.text = SLICE_LIT("");
    if (!text_holds(row, cell.text)) {
        made.cell.text = keep(w, &w->strings, cell.text);
    } else {
        made.cell.text = (struct slice){ NULL, cell.text.len };
        made.text_at = begin + (uint32_t)(cell.text.data - row.data);
        if (text_holds(row, cell.label)) {
            made.cell.label.len = cell.label.len;
            made.label_at = begin + (uint32_t)(cell.label.data - row.data);
        }
    }
    keep_error(w, buf_append(&w->cells, &made, sizeof(made)));
}

void block_writer_row(struct block_writer *w, const struct written_row *row)
{
    struct block b = { .kind = BLOCK_ROW,
                       .number = row->kind,
                       .name = row->group,
                       .layout = keep(w, &w->strings, row->layout),
                       .body = (uint32_t)line_indent(row->text),
                       .first = (uint32_t)(w->cells.len / sizeof(struct written_cell)),
                       .len = (uint32_t)row->len,
                       .is_guessed = row->is_guessed };
    assert(w->failed != SHOAL_OK || is_in(w, BLOCK_TABLE));
    if (row->text.len == 0) {
        set_place(w, &b, next_place(w));
        w->coming.len = 0;
        (void)add_block(w, b);
    } else if (add_text(w, b, row->text, true) == NULL) {
        return;
    }
    for (size_t i = 0; i < row->len; i++) {
        add_cell(w, row->cells[i], row->text, (uint32_t)(w->text.len - row->text.len));
    }
}

void block_writer_columns(struct block_writer *w, const struct document_column *columns, size_t len,
                          bool is_guessed)
{
    if (w->failed != SHOAL_OK) {
        return;
    }
    assert(is_in(w, BLOCK_TABLE) && len <= DOCUMENT_COLUMNS_MAX);
    struct block *table = block_at(w, w->open);
    table->first = (uint32_t)(w->columns.len / sizeof(*columns));
    table->len = (uint32_t)len;
    table->is_guessed = is_guessed;
    for (size_t i = 0; i < len; i++) {
        struct document_column column = columns[i];
        column.name = keep(w, &w->strings, column.name);
        column.unit = keep(w, &w->strings, column.unit);
        keep_error(w, buf_append(&w->columns, &column, sizeof(column)));
    }
}

void block_writer_prove(struct block_writer *w, const struct table_proof *proof, bool is_open)
{
    if (w->failed != SHOAL_OK || proof == NULL) {
        return;
    }
    const struct slice layout = keep(w, &w->strings, proof->layout);
    for (uint32_t i = count_blocks(w); i-- > 0;) {
        struct block *b = block_at(w, i);
        if (b->kind == BLOCK_TABLE &&
            (table_key(b->number) == proof->key || (is_open && i == w->open))) {
            b->number = proof->key << 1 | (proof->is_confirmed ? 0 : TABLE_UNCONFIRMED);
            b->layout = layout;
        } else if (b->kind == BLOCK_ROW && b->page > 0 && b->page < proof->first_page) {
            break;
        }
    }
}

/* --- the finished document ------------------------------------------------------------------ */

/* The first heading is the title if all others stand under it. Below the top level it may be a mere
 * section, so there it must also begin the document and have others under it. */
static struct slice find_title(const struct document *d)
{
    const struct block *first = NULL;
    bool has_text_before = false;
    bool has_others = false;
    for (const struct block *b = d->blocks; b < d->blocks + d->blocks_len; b++) {
        if (b->kind != BLOCK_HEADING) {
            has_text_before = has_text_before || (first == NULL && b->name.len == 0);
        } else if (first == NULL || (b->number == 1 && first->number > 1)) {
            first = b;
        } else if (b->number <= first->number) {
            return SLICE_LIT("");
        } else {
            has_others = true;
        }
    }
    return first != NULL && (first->number == 1 || (has_others && !has_text_before))
               ? block_text(d, first)
               : SLICE_LIT("");
}

static void *copy_array(struct block_writer *w, struct arena *arena, const struct buf *from)
{
    void *copy = arena_alloc(arena, from->len);
    keep_error(w, copy == NULL ? SHOAL_ENOMEM : SHOAL_OK);
    return copy == NULL || from->len == 0 ? copy : memcpy(copy, from->data, from->len);
}

static void copy_cells(struct block_writer *w, struct arena *arena, struct document *d)
{
    const struct written_cell *from = (const void *)w->cells.data;
    d->cells_len = (uint32_t)(w->cells.len / sizeof(*from));
    d->cells = arena_alloc(arena, d->cells_len * sizeof(*d->cells));
    keep_error(w, d->cells == NULL ? SHOAL_ENOMEM : SHOAL_OK);
    for (uint32_t i = 0; i < d->cells_len && w->failed == SHOAL_OK; i++) {
        struct document_cell c = from[i].cell;
        c.text = c.text.data == NULL ? slice_make(d->text.data + from[i].text_at, c.text.len)
                                     : keep(w, arena, c.text);
        c.label.data = d->text.data + from[i].label_at;
        c.value = slice_equal(c.value, c.text) ? c.text : keep(w, arena, c.value);
        c.unit = keep(w, arena, c.unit);
        d->cells[i] = c;
    }
}

static void copy_all(struct block_writer *w, struct arena *arena, struct document *d)
{
    d->text = keep(w, arena, buf_slice(&w->text));
    d->blocks = copy_array(w, arena, &w->blocks);
    d->blocks_len = count_blocks(w);
    d->columns = copy_array(w, arena, &w->columns);
    d->columns_len = (uint32_t)(w->columns.len / sizeof(*d->columns));
    d->places.marks = copy_array(w, arena, &w->marks);
    d->places.marks_len = w->marks.len / sizeof(*d->places.marks);
    d->places.boxes = copy_array(w, arena, &w->boxes);
    d->places.boxes_len = w->boxes.len / sizeof(*d->places.boxes);
    copy_cells(w, arena, d);
    if (w->failed != SHOAL_OK) {
        return;
    }
    for (uint32_t i = 0; i < d->blocks_len; i++) {
        d->blocks[i].name = keep(w, arena, d->blocks[i].name);
        d->blocks[i].layout = keep(w, arena, d->blocks[i].layout);
    }
    for (uint32_t i = 0; i < d->columns_len; i++) {
        d->columns[i].name = keep(w, arena, d->columns[i].name);
        d->columns[i].unit = keep(w, arena, d->columns[i].unit);
    }
    block_looks_set(d);
    if (!w->is_untitled) {
        block_writer_title(w, find_title(d));
    }
    d->title = keep(w, arena, buf_slice(&w->title));
    keep_error(w, metadata__finish(&w->metadata, arena, &d->metadata));
}

enum shoal_err block_writer_finish(struct block_writer *w, struct arena *arena,
                                   struct document *out, struct errbuf *why)
{
    struct document made = { .blocks = NULL };
    while (w->open != BLOCK_NONE && w->failed == SHOAL_OK) {
        block_writer_close(w);
    }
    if (w->failed == SHOAL_OK) {
        w->failed = heading_styles__judge(w);
    }
    if (w->failed == SHOAL_OK) {
        w->failed = outline__find_clauses(w);
    }
    if (w->failed == SHOAL_OK) {
        copy_all(w, arena, &made);
    }
    if (w->failed == SHOAL_ETOOBIG) {
        return err_set(why, SHOAL_ETOOBIG,
                       "the document has more than %zu bytes of text, or millions of blocks or "
                       "cells; split it",
                       w->text.max);
    }
    if (w->failed == SHOAL_OK) {
        *out = made;
    }
    return w->failed;
}
