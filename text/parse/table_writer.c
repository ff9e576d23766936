/* A row passes three stages. The first rows wait as a sample until the head is known. Each row then
 * gets its kind and its text, and is held. A batch of held rows is typed and written.
 *
 * A row of one cell across all columns is about the rows below it ("Fruits"): they begin with it,
 * and above the column names it is a caption. A row that has only its first cell may name such a
 * group too. */
#include "text/parse/table_writer.h"

#include "base/mem.h"
#include "base/scan.h"
#include "base/utf8.h"
#include "text/clean.h"
#include "text/date.h"
#include "text/number.h"
#include "text/parse/table_grid.h"
#include "text/parse/table_head.h"
#include "text/table_types.h"

#define BATCH_BYTES (8u << 20)
#define ARENA_BYTES_MAX (512u << 20)
#define LABEL_BYTES_MAX 100    /* of a cell of the head, where the text of a row repeats it */
#define CAPTION_BYTES_MAX 4096 /* A longer one is not repeated in the next part. */

struct column_label {
    struct slice text;
    bool is_used;
};

/* What a held row has beside its struct typed_row. */
struct row_line {
    struct slice text;
    struct place place;
    struct page_box box;
    struct slice layout;
};

struct row_groups {
    char name[TABLE_REPEAT_BYTES_MAX]; /* of the group under way */
    size_t name_len;
    bool has_rows;
    size_t count;
    size_t totals; /* rows that have summed up one of them */
};

/* What begins anew when a later head names other columns. */
struct table_state {
    bool has_head, is_guessed, is_begun;
    bool has_numbers;
    bool has_periods; /* Several columns are named by dates, as those of a report are. */
    bool has_keys;    /* The first column has numbers or dates. */
    bool was_marked;  /* The source marks the row before as a head. */
    size_t rows;      /* of data */
    size_t bytes;     /* of their cells */
    size_t named;     /* columns up to the last that has a name */
    struct row_line head;
    struct row_groups groups;
    struct table_types types;
};

struct table_writer {
    struct block_writer *out;
    struct table_parts parts;
    struct input_table input;
    struct arena lasting;
    struct table_grid grid;
    uint32_t blanks; /* rows since the last one with text */
    struct input_row sample[TABLE_SAMPLE_ROWS];
    size_t sample_len;
    bool has_rows, is_sampling, is_too_large;
    struct table_state table;
    struct buf columns, labels; /* of struct document_column and struct column_label */
    struct buf rows, lines;     /* of struct typed_row and struct row_line */
    struct arena batch;
    size_t batch_bytes;
    struct buf text, offsets; /* of the row under way, and of its cells in that */
};

static bool check(struct table_writer *w, enum shoal_err rc)
{
    w->out->failed = w->out->failed == SHOAL_OK ? rc : w->out->failed;
    return w->out->failed == SHOAL_OK;
}

static struct slice keep(struct table_writer *w, struct arena *arena, struct slice text)
{
    const char *copy = text.len == 0 ? "" : arena_strndup(arena, text.data, text.len);
    (void)check(w, copy == NULL ? SHOAL_ENOMEM : w->text.failed);
    return copy == NULL ? SLICE_LIT("") : slice_make(copy, text.len);
}

static struct slice keep_clean(struct table_writer *w, struct slice text)
{
    w->text.len = 0;
    clean_line(text, &w->text);
    return keep(w, &w->lasting, buf_slice(&w->text));
}

static struct document_column *columns_of(const struct table_writer *w)
{
    return (void *)w->columns.data;
}

static struct column_label *labels_of(const struct table_writer *w)
{
    return (void *)w->labels.data;
}

static size_t width_of(const struct table_writer *w)
{
    return w->labels.len / sizeof(struct column_label);
}

static bool widen(struct table_writer *w, size_t width)
{
    static const struct document_column column;
    static const struct column_label label;
    while (width_of(w) < width && check(w, buf_append(&w->columns, &column, sizeof(column)))) {
        (void)check(w, buf_append(&w->labels, &label, sizeof(label)));
    }
    return w->out->failed == SHOAL_OK;
}

static void append_lines(struct buf *out, struct slice text, const char *joint)
{
    for (struct text_lines l = lines_of(text); lines_next(&l);) {
        buf_append_str(out, l.number > 1 ? joint : "");
        buf_append_slice(out, l.line);
    }
}

static struct slice without_colon(struct slice text)
{
    while (text.len > 1 && line_ends_with_any(text, ": \n")) {
        text.len--;
    }
    return text;
}

/* --- writing a batch -------------------------------------------------------------------------- */

static struct place place_of(struct table_writer *w, struct place place, struct page_box box)
{
    place.first_box = place.boxes_len = 0;
    if (box.page > 0) {
        box.end = 1;
        block_writer_box(w->out, box, &place);
    }
    return place;
}

/* The head has a text of its own only if the rows do not say all its words. */
static void write_head(struct table_writer *w)
{
    const struct document_column *columns = columns_of(w);
    struct document_cell *cells = arena_array(&w->batch, width_of(w), sizeof(*cells));
    struct written_row row = { .kind = ROW_HEAD, .cells = cells };
    const char *at = w->table.head.text.data;
    if (cells == NULL || w->table.head.text.len == 0) {
        (void)check(w, cells == NULL ? SHOAL_ENOMEM : SHOAL_OK);
        return;
    }
    for (uint32_t i = 0; i < width_of(w); i++) {
        const struct column_label *label = &labels_of(w)[i];
        if (columns[i].name.len == 0) {
            continue;
        }
        at += row.len > 0 ? strlen(" | ") : 0;
        cells[row.len++] = (struct document_cell){ .column = i,
                                                   .text = { at, columns[i].name.len } };
        at += columns[i].name.len;
        if (!w->table.is_begun && (!label->is_used || label->text.len < columns[i].name.len)) {
            row.text = w->table.head.text;
        }
    }
    block_writer_place(w->out, 0, place_of(w, w->table.head.place, w->table.head.box));
    block_writer_row(w->out, &row);
}

static void close_block(struct table_writer *w)
{
    w->is_too_large |= table_is_too_large(w->table.rows, width_of(w), w->table.bytes);
    block_writer_columns(w->out, columns_of(w), width_of(w),
                         w->table.is_guessed || w->input.is_guessed || w->table.types.lacks_labels);
    block_writer_prove(w->out, w->input.proof, true);
    block_writer_close(w->out);
}

static void write_caption(struct table_writer *w, struct slice text, struct place place)
{
    block_writer_paragraph(w->out, &(struct written_paragraph){ .text = text, .place = place });
}

static void cut_part(struct table_writer *w, struct place place)
{
    close_block(w);
    w->parts.cut(w->parts.arg);
    w->out->repeats = true;
    block_writer_table(w->out, w->input.name);
    if (w->input.caption.len <= CAPTION_BYTES_MAX) {
        write_caption(w, w->input.caption, place_of(w, place, (struct page_box){ .page = 0 }));
    }
    write_head(w);
    w->out->repeats = false;
}

static void write_batch(struct table_writer *w, bool is_last)
{
    const struct row_line *lines = (const void *)w->lines.data;
    const struct row_batch b = { columns_of(w), width_of(w), (void *)w->rows.data,
                                 w->lines.len / sizeof(*lines), is_last };
    if (w->out->failed != SHOAL_OK ||
        (b.len > 0 && !check(w, table_types_batch(&w->table.types, &b, &w->batch)))) {
        return;
    }
    if (!w->table.is_begun) {
        write_head(w);
    }
    bool may_cut = w->table.is_begun;
    w->table.is_begun = true;
    for (size_t i = 0; i < b.len && w->out->failed == SHOAL_OK; i++) {
        const struct typed_row *row = &b.rows[i];
        if (may_cut && w->parts.is_full != NULL && w->parts.is_full(w->parts.arg)) {
            cut_part(w, lines[i].place);
        }
        const bool is_said_below = row->kind == ROW_GROUP && i + 1 < b.len && row[1].group.len > 0;
        block_writer_place(w->out, 0, place_of(w, lines[i].place, lines[i].box));
        block_writer_row(
            w->out, &(struct written_row){ .kind = row->kind,
                                           .text = is_said_below ? SLICE_LIT("") : lines[i].text,
                                           .group = row->group,
                                           .cells = row->cells,
                                           .len = row->len,
                                           .is_guessed = row->is_guessed,
                                           .layout = lines[i].layout });
        may_cut = !is_said_below;
    }
    w->rows.len = w->lines.len = w->batch_bytes = 0;
    arena_reset(&w->batch);
}

/* --- the text of a row ------------------------------------------------------------------------ */

/* A cell that the source spans over columns is said under each of their names. */
static bool is_said(const struct table_writer *w, const struct input_cell *cell, size_t column)
{
    const struct column_label *label = &labels_of(w)[column];
    return !cell->is_merged ||
           (cell->more_columns > 0 && cell->text.len <= TABLE_REPEAT_BYTES_MAX &&
            label->text.len > 0 && !slice_equal(label->text, label[-1].text));
}

/* Writes w->text, and the cells with the lengths of their texts and labels. */
static void spell_row(struct table_writer *w, const struct input_row *row, struct typed_row *out)
{
    struct buf *text = &w->text;
    const bool has_names = w->table.head.text.len > 0;
    size_t end = 0;
    text->len = w->offsets.len = 0;
    buf_append_slice(text, out->group);
    for (uint32_t i = 0; i < row->len; i++) {
        const struct input_cell *cell = &row->cells[i];
        const struct slice label = out->kind == ROW_GROUP ? SLICE_LIT("") : labels_of(w)[i].text;
        if (!is_said(w, cell, i) || (has_names && cell->text.len == 0)) {
            continue;
        }
        if (has_names ? text->len > 0 : i > 0) {
            buf_append_str(text, line_ends_with_any(buf_slice(text), " ") ? "| " : " | ");
        }
        if (cell->text.len == 0) {
            continue;
        }
        buf_append_slice(text, label);
        buf_append_str(text, label.len > 0 ? ": " : "");
        labels_of(w)[i].is_used |= label.len > 0;
        const size_t begin = text->len;
        buf_append(&w->offsets, &begin, sizeof(begin));
        append_lines(text, cell->text, "; ");
        end = text->len;
        w->table.bytes += end - begin;
        out->is_carried[out->len] = cell->is_carried;
        out->cells[out->len++] = (struct document_cell){ .column = i,
                                                         .type = cell->type,
                                                         .text = { .len = end - begin },
                                                         .label = label,
                                                         .value = keep(w, &w->batch, cell->value),
                                                         .unit = keep(w, &w->batch, cell->unit) };
    }
    text->len = end;
}

/* Returns the row's text. */
static struct slice hold(struct table_writer *w, const struct input_row *row, struct typed_row held)
{
    held.cells = arena_alloc(&w->batch, row->len * sizeof(*held.cells));
    held.is_carried = arena_alloc(&w->batch, row->len * sizeof(*held.is_carried));
    if (held.cells == NULL || held.is_carried == NULL) {
        (void)check(w, SHOAL_ENOMEM);
        return SLICE_LIT("");
    }
    spell_row(w, row, &held);
    const struct row_line line = { keep(w, &w->batch, buf_slice(&w->text)), row->place, row->box,
                                   keep(w, &w->batch, row->layout) };
    const size_t *offsets = (const void *)w->offsets.data;
    for (size_t i = 0; i < held.len && check(w, w->offsets.failed); i++) {
        struct document_cell *cell = &held.cells[i];
        cell->text.data = line.text.data + offsets[i];
        cell->label.data = cell->text.data -
                           (cell->label.len > 0 ? cell->label.len + strlen(": ") : 0);
    }
    held.group.data = line.text.data;
    (void)check(w, buf_append(&w->rows, &held, sizeof(held)));
    (void)check(w, buf_append(&w->lines, &line, sizeof(line)));
    w->batch_bytes += line.text.len + (row->len + 2) * sizeof(*held.cells);
    return line.text;
}

/* --- the kind of a row ------------------------------------------------------------------------ */

static struct row_summary summarise(const struct input_row *row)
{
    return table_area_row((struct table_area){ row, 1, 0, row->len }, 0);
}

/* A row of a sheet ends with its last text, so there a short one spans nothing. */
static bool spans_table(const struct table_writer *w, const struct input_row *row)
{
    const struct row_summary s = summarise(row);
    return s.filled == 1 && s.first == 0 && s.end == row->len &&
           (s.merged > 0 || w->input.prior == HEAD_RARE);
}

/* A record may lack its other cells too, so something else must show that the row names a group. */
static bool names_group(const struct table_writer *w, const struct input_row *row)
{
    const struct table_state *t = &w->table;
    const struct input_cell *label = row->cells;
    if (spans_table(w, row) || (!t->has_numbers && w->input.prior == HEAD_RARE)) {
        return spans_table(w, row);
    }
    if (t->has_keys && t->rows > 0 && t->groups.count == 0) {
        return table_area_content(label) == CONTENT_WORDS;
    }
    return columns_of(w)->name.len == 0 || t->has_periods || t->rows == 0 || t->groups.count > 0 ||
           row->blanks > 0 || line_ends_with_any(label->text, ":") || label->is_bold;
}

static void take_group(struct table_writer *w, struct input_row row)
{
    struct row_groups *g = &w->table.groups;
    const struct input_cell cell = { .text = w->table.has_head ? without_colon(row.cells->text)
                                                               : row.cells->text };
    row.cells = &cell;
    row.len = 1;
    const struct slice name = hold(w, &row, (struct typed_row){ .kind = ROW_GROUP });
    /* Rows above the first group count as a group too. */
    g->count += g->count == 0 && w->table.rows > 0 ? 2 : g->name_len == 0 || g->has_rows;
    g->name_len = name.len <= sizeof(g->name) && w->table.has_head ? name.len : 0;
    g->has_rows = false;
    memcpy(g->name, name.data, g->name_len);
}

/* A total ends its group. If the groups before had none, it is the total of them all. */
static void take_data(struct table_writer *w, const struct input_row *row, struct row_summary s)
{
    struct row_groups *g = &w->table.groups;
    const struct slice label = row->cells->text;
    const bool has_group = g->name_len > 0 && g->has_rows;
    const bool is_unlabelled = has_group && label.len == 0 &&
                               table_area_content(&row->cells[s.first]) != CONTENT_WORDS;
    const bool is_total = has_group && w->table.has_numbers &&
                          (is_unlabelled || number_names_total(label));
    if ((is_total && g->count > 1 && g->totals == 0) ||
        (has_group && row->blanks > 0 && w->input.prior == HEAD_RARE)) {
        g->name_len = 0;
    }
    const bool is_alone = s.filled == 1 && s.first == 0 && width_of(w) > 2;
    (void)hold(w, row,
               (struct typed_row){ .kind = row->is_total ? ROW_TOTAL : ROW_DATA,
                                   .group = { g->name, g->name_len },
                                   .is_bold = s.is_bold,
                                   .is_guessed = row->is_doubtful || is_alone });
    w->table.rows++;
    g->has_rows = true;
    g->totals += is_total && g->name_len > 0;
    g->name_len = is_total ? 0 : g->name_len;
}

static void take_row(struct table_writer *w, const struct input_row *row)
{
    const struct row_summary s = summarise(row);
    const struct row_groups *g = &w->table.groups;
    if (w->batch_bytes > BATCH_BYTES * (g->name_len > 0 && !g->has_rows ? 2 : 1)) {
        write_batch(w, false);
    }
    if (!widen(w, row->len)) {
        return;
    }
    /* A separator that lacks its quotes moves the cells behind it into other columns. */
    w->table.is_guessed |= w->input.prior == HEAD_USUAL && w->table.has_head &&
                           s.end > w->table.named;
    const bool is_alone = s.filled == 1 && s.first == 0 && width_of(w) > 1 &&
                          w->input.prior != HEAD_DECLARED;
    if (is_alone && !w->table.has_head && !w->table.is_begun && w->rows.len == 0 &&
        spans_table(w, row)) {
        write_caption(w, keep_clean(w, row->cells->text), place_of(w, row->place, row->box));
    } else if (is_alone && (w->table.has_head || w->input.prior != HEAD_RARE) &&
               names_group(w, row)) {
        take_group(w, *row);
    } else {
        take_data(w, row, s);
    }
}

/* --- the head --------------------------------------------------------------------------------- */

/* Two rows of names make one: "Size" over "Full" is "Size Full". */
static struct slice join_name(struct table_writer *w, struct slice name, struct slice more)
{
    w->text.len = 0;
    buf_append_slice(&w->text, name);
    buf_append_str(&w->text, name.len > 0 ? " " : "");
    append_lines(&w->text, without_colon(more), " ");
    return keep(w, &w->lasting, buf_slice(&w->text));
}

static void name_columns(struct table_writer *w, struct table_area area,
                         const struct table_head *head)
{
    const size_t width = head->columns.end;
    struct slice *names = arena_array(&w->batch, 2 * width, sizeof(*names));
    if (!check(w, names == NULL ? SHOAL_ENOMEM : SHOAL_OK) || names == NULL || !widen(w, width)) {
        return;
    }
    struct slice *above = names + width;
    for (size_t r = 0; r < head->rows; r++) {
        const struct input_row *row = &area.rows[r];
        const struct slice caption = keep_clean(w, table_head_names(area, head, r, names));
        size_t periods = 0;
        if (caption.len > 0) {
            write_caption(w, caption, place_of(w, row->place, row->box));
            w->input.caption = w->input.caption.len > 0 ? w->input.caption : caption;
        } else if (!w->table.has_head) {
            w->table.head = (struct row_line){ .place = row->place, .box = row->box };
            w->table.has_head = true;
        }
        for (size_t i = 0; i < width; i++) {
            struct date date;
            if (names[i].len == 0 || slice_equal(names[i], above[i])) {
                continue;
            }
            above[i] = names[i];
            periods += i > 0 && date_next(names[i], 0, &date);
            columns_of(w)[i].name = join_name(w, columns_of(w)[i].name, names[i]);
            names[i].len = utf8_cut(names[i], LABEL_BYTES_MAX);
            labels_of(w)[i].text = join_name(w, labels_of(w)[i].text, names[i]);
        }
        w->table.has_periods |= periods > 1;
    }
    w->text.len = 0;
    for (size_t i = 0; i < width; i++) {
        buf_append_str(&w->text, w->text.len > 0 && columns_of(w)[i].name.len > 0 ? " | " : "");
        buf_append_slice(&w->text, columns_of(w)[i].name);
        w->table.named = columns_of(w)[i].name.len > 0 ? i + 1 : w->table.named;
    }
    w->table.head.text = keep(w, &w->lasting, buf_slice(&w->text));
}

/* Printed pages and joined exports have their head again and again. */
static bool repeats_head(const struct table_writer *w, const struct input_row *row)
{
    size_t same = 0;
    while (same < width_of(w) &&
           slice_equal(without_colon(table_area_cell(row, same)->text), columns_of(w)[same].name)) {
        same++;
    }
    return same == width_of(w) && row->len <= same && w->table.rows > 0;
}

/* Returns false if the row is the head of another table, and ends this one. */
static bool take_body(struct table_writer *w, const struct input_row *row)
{
    if (repeats_head(w, row)) {
        return true;
    }
    if (row->is_head && !w->table.was_marked && w->table.rows > 0 &&
        !number_names_total(row->cells->text)) {
        write_batch(w, true);
        close_block(w);
        block_writer_table(w->out, w->input.name);
        w->is_sampling = true;
        return false;
    }
    w->table.was_marked = row->is_head;
    take_row(w, row);
    return true;
}

static void end_sample(struct table_writer *w)
{
    const struct table_area area = { w->sample, w->sample_len, 0, DOCUMENT_COLUMNS_MAX };
    struct table_head head;
    table_head_find(area, w->input.prior, &head);
    w->columns.len = w->labels.len = 0;
    w->table = (struct table_state){
        .types = { .arena = &w->lasting },
        .is_guessed = head.is_guessed,
        .has_numbers = head.columns.numeric_rows > 0,
        .has_keys = head.columns.first == 0 && head.columns.contents[0] >= CONTENT_VALUE,
    };
    name_columns(w, area, &head);
    w->is_sampling = false;
    size_t r = head.rows;
    while (r < w->sample_len && w->out->failed == SHOAL_OK && take_body(w, &w->sample[r])) {
        r++;
    }
    w->sample_len -= r;
    memmove(w->sample, w->sample + r, w->sample_len * sizeof(*w->sample));
}

/* --- all -------------------------------------------------------------------------------------- */

struct table_writer *table_writer_open(struct block_writer *out, const struct input_table *table,
                                       const struct table_parts *parts)
{
    struct table_writer *w = mem_calloc(1, sizeof(*w));
    if (w == NULL) {
        out->failed = SHOAL_ENOMEM;
        return NULL;
    }
    struct buf *const bufs[] = {
        &w->columns, &w->labels, &w->rows, &w->lines, &w->text, &w->offsets
    };
    for (size_t i = 0; i < sizeof(bufs) / sizeof(*bufs); i++) {
        buf_init(bufs[i], DOCUMENT_BYTES_MAX);
    }
    arena_init(&w->lasting, ARENA_BYTES_MAX);
    arena_init(&w->batch, ARENA_BYTES_MAX);
    table_grid__init(&w->grid);
    w->out = out;
    w->parts = parts != NULL ? *parts : w->parts;
    w->input = *table;
    w->input.name = keep_clean(w, table->name);
    w->input.caption = keep_clean(w, table->caption);
    w->is_sampling = true;
    block_writer_table(out, w->input.name);
    return w;
}

/* The caption stands where the first row does. */
static void begin(struct table_writer *w, struct place place)
{
    if (!w->has_rows) {
        write_caption(w, w->input.caption, place_of(w, place, (struct page_box){ .page = 0 }));
    }
    w->has_rows = true;
}

void table_writer_row(struct table_writer *w, const struct input_row *row)
{
    if (w == NULL || w->out->failed != SHOAL_OK) {
        return;
    }
    begin(w, row->place);
    w->input.is_guessed |= row->precedes_loss;
    struct input_row own = table_grid__row(&w->grid, row);
    own.blanks += w->blanks;
    w->blanks = own.len == 0;
    if (!check(w, w->grid.failed) || own.len == 0) {
        return;
    }
    own.is_head = own.is_head && !spans_table(w, &own);
    if (!w->is_sampling && take_body(w, &own)) {
        table_grid__forget(&w->grid);
        return;
    }
    own.layout = keep(w, &w->lasting, own.layout);
    w->sample[w->sample_len++] = table_grid__keep(&w->grid, own);
    if (check(w, w->grid.failed) && w->sample_len == TABLE_SAMPLE_ROWS) {
        end_sample(w);
    }
}

bool table_writer_close(struct table_writer *w)
{
    if (w == NULL) {
        return false;
    }
    begin(w, w->out->last);
    while (w->sample_len > 0 && w->out->failed == SHOAL_OK) {
        end_sample(w);
    }
    write_batch(w, true);
    close_block(w);
    struct buf *const bufs[] = {
        &w->columns, &w->labels, &w->rows, &w->lines, &w->text, &w->offsets
    };
    for (size_t i = 0; i < sizeof(bufs) / sizeof(*bufs); i++) {
        buf_release(bufs[i]);
    }
    arena_release(&w->lasting);
    arena_release(&w->batch);
    table_grid__release(&w->grid);
    const bool is_too_large = w->is_too_large;
    mem_free(w);
    return is_too_large;
}
