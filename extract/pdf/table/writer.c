#include "extract/pdf/table/writer.h"

#include "base/hash.h"
#include "base/scan.h"
#include "base/utf8.h"
#include "extract/pdf/pdf_segment.h"
#include "extract/pdf/table/draft.h"
#include "text/clean.h"

#include <string.h>
#include <strings.h>

#define ROW_BYTES_MAX (64u << 20)
#define LETTER_WIDTH 0.5f /* sizes */
#define TITLE_SIZE 1.1f
#define TITLE_LINES 2       /* A title stands so near above its table. */
#define TOTAL_LINES 4       /* and a total so near below it */
#define SUMMARY_ROWS_MAX 16 /* of a table that may print the totals of others */

void pdf_table_writer__init(struct pdf_table_writer *w, struct markup *out)
{
    *w = (struct pdf_table_writer){ .out = out };
    buf_init(&w->row.text, ROW_BYTES_MAX);
    buf_init(&w->raw, ROW_BYTES_MAX);
    buf_init(&w->layout, ROW_BYTES_MAX);
}

void pdf_table_writer__release(struct pdf_table_writer *w)
{
    for (size_t i = 0; i < PDF_TABLES_KEPT; i++) {
        buf_release(&w->tables[i].names.text);
        buf_release(&w->tables[i].head);
    }
    buf_release(&w->row.text);
    buf_release(&w->raw);
    buf_release(&w->layout);
}

/* --- proof ------------------------------------------------------------------------------------ */

static void prove(struct pdf_table_writer *w, struct joined_table *j)
{
    const struct ledger *l = &j->ledger;
    const bool is_shown = ledger__balances(l) != 0 || (j->is_drawn && l->mismatch == MISMATCH_NONE);
    struct buf *out = &w->layout;
    j->proof.is_confirmed = l->mismatch != MISMATCH_IN_ROW && !j->is_mixed &&
                            ((is_shown && !j->may_be_part) ||
                             ledger__adds_up(l, &w->printed, j->proof.key, false));
    out->len = 0;
    if (!j->proof.is_confirmed && l->mismatch != MISMATCH_NONE) {
        (void)buf_append_str(out, l->difference);
        if (j->has_names && j->names.list[l->column].len > 0) {
            (void)buf_append_str(out, " under ");
            clean_line(j->names.list[l->column], out);
        }
    }
    (void)buf_append_char(out, '\n');
    markup_fail(w->out, buf_append_slice(out, buf_slice(&j->head)));
    j->proof.layout = buf_slice(out);
    const uint64_t state = hash64_seeded(out->data, out->len, j->proof.is_confirmed);
    if (state != j->state) {
        markup_table_prove(w->out, &j->proof);
    }
    j->state = state;
}

void pdf_table_writer__prove(struct pdf_table_writer *w)
{
    for (size_t i = 0; i < PDF_TABLES_KEPT && w->tables[i].proof.key > 0; i++) {
        prove(w, &w->tables[i]);
    }
}

void pdf_table_writer__pause(struct pdf_table_writer *w)
{
    if (w->is_open) {
        prove(w, w->tables);
        markup_table_end(w->out);
        w->is_open = false;
    }
}

static void note_line(struct pdf_table_writer *w, struct slice text, bool stands_out)
{
    struct joined_table *j = w->tables;
    const size_t from = w->printed.count;
    printed_amounts__add(&w->printed, text, 0);
    if (w->lines < j->line + TOTAL_LINES) {
        (void)ledger__add_line(&j->ledger, text);
    }
    j->may_be_part |= ledger__steps(&j->ledger, &w->printed, from);
    if (++w->lines >= w->title.line + TITLE_LINES || stands_out || !w->title.stands_out) {
        w->title = (struct table_title){ .len = utf8_cut(text, PDF_TITLE_BYTES_MAX),
                                         .line = w->lines,
                                         .stands_out = stands_out };
        memcpy(w->title.text, text.len > 0 ? text.data : "", w->title.len);
    }
}

void pdf_table_writer__line(struct pdf_table_writer *w, struct pdf_flow *flow,
                            const struct pdf_line *line, bool is_aside)
{
    struct joined_table *j = w->tables;
    pdf_table_writer__pause(w);
    if (is_aside) {
        printed_amounts__add(&w->printed, line->text, 0);
    } else {
        /* The last row of a table may stand alone on the next page. */
        j->may_be_part |= j->page + 1 == flow->page->number && line->is_tabular &&
                          fabsf(line->x0 - j->left) < line->size &&
                          pdf_segment__has_digit(line->text);
        note_line(w, line->text, line->is_bold || line->size > TITLE_SIZE * flow->text_size);
    }
    pdf_flow__line(flow, line);
}

/* --- rows ------------------------------------------------------------------------------------- */

static enum shoal_err read_row(const struct pdf_table *t, size_t row,
                               const struct pdf_vocabulary *vocabulary, struct table_cells *out)
{
    size_t ends[PDF_TABLE_COLUMNS_MAX];
    buf_reset(&out->text);
    for (size_t i = 0; i < t->columns; i++) {
        (void)buf_append(&out->text, " ", i > 0);
        const size_t begin = out->text.len;
        const size_t column = t->is_right_to_left ? t->columns - 1 - i : i;
        for (struct text_lines l = lines_of(t->cells[row * t->columns + column]); lines_next(&l);) {
            pdf_flow__append_line(&out->text, begin, l.line, t->is_addresses ? '\n' : ' ',
                                  vocabulary);
        }
        pdf_flow__end_text(&out->text, begin);
        ends[i] = out->text.len;
    }
    for (size_t i = 0, begin = 0; i < t->columns; begin = ends[i++] + 1) {
        out->list[i] = buf_part(&out->text, begin, ends[i] - begin);
    }
    return out->text.failed;
}

/* Tells whether the rows are labels with their values: they have colons, or they are the totals
 * under a wider table. */
static bool has_pairs(const struct pdf_table_writer *w, const struct pdf_table *t, uint32_t page)
{
    const struct joined_table *j = w->tables;
    size_t labels = 0;
    size_t sums = 0;
    size_t cells = 0;
    for (size_t i = 0; i < t->rows * t->columns && !t->is_right_to_left; i++) {
        const struct slice cell = t->cells[i];
        cells += cell.len > 0 && !slice_is(cell, ":");
        labels += line_ends_with_any(cell, ":");
        sums += t->columns == 2 && i % 2 == 1 && table_phrase__kind(cell) != PHRASE_TEXT;
    }
    const bool is_below = j->page == page && j->line == w->lines && j->columns > 2 &&
                          t->spans->x0 > j->spans->x1;
    return t->title.len == 0 &&
           ((t->head == PDF_HEAD_NONE && (t->columns == 2 ? 4 : 3) * labels > cells) ||
            (is_below && sums == t->rows));
}

/* A rule under the first of some amounts does not make it the name of the others. */
static bool has_names(const struct pdf_table *t)
{
    return t->head != PDF_HEAD_NONE && (t->columns > 2 || t->cells[0].len == 0 ||
                                        table_phrase__kind(t->cells[1]) != PHRASE_NUMBER);
}

static enum shoal_err write_blocks(struct pdf_table_writer *w, struct pdf_flow *flow,
                                   const struct pdf_table *t)
{
    pdf_table_writer__pause(w);
    pdf_flow__begin_table(flow);
    for (size_t row = 0; row < t->rows; row++) {
        TRY(read_row(t, row, &flow->file->vocabulary, &w->row));
        note_line(w, buf_slice(&w->row.text), false);
        const struct slice *end = w->row.list + t->columns;
        for (const struct slice *cell = w->row.list; cell < end;) {
            if (t->is_addresses) {
                markup_box(w->out, pdf_page__shown(flow->page, flow->turn, t->box));
                markup_paragraph(w->out, *cell++);
                continue;
            }
            const struct slice name = line_strip(*cell++, ": ");
            while (cell < end && line_strip(*cell, ":").len == 0) {
                cell++;
            }
            if (name.len == 0) {
                continue;
            }
            const bool has_value = cell < end && !line_ends_with_any(*cell, ":");
            markup_box(w->out, pdf_page__shown(flow->page, flow->turn, t->boxes[row]));
            markup_labelled(w->out, name, has_value ? *cell++ : SLICE_LIT(""));
        }
    }
    return SHOAL_OK;
}

static const struct table_line *line_of(const struct pdf_table *t, size_t row)
{
    return &t->draft->lines[t->first_lines[row]];
}

static float end_of(const struct table_line *l)
{
    return l->phrases[l->len - 1].piece.x1;
}

static bool has_amount(const struct table_line *l)
{
    bool has = false;
    for (size_t i = 0; i < l->len; i++) {
        has |= table_phrase__is_amount(&l->phrases[i].piece);
    }
    return has;
}

/* Tells whether a row within the table is one line of words, over a line with an amount. */
static bool is_second_head(const struct pdf_table *t, size_t row)
{
    const struct table_line *l = row + 1 < t->rows ? line_of(t, row) : NULL;
    bool is_head = l != NULL && l->len > 1 && l->phrases->first == 0 &&
                   has_amount(line_of(t, row + 1));
    for (size_t i = 0; is_head && i < l->len; i++) {
        is_head = l->phrases[i].kind == PHRASE_TEXT &&
                  !pdf_segment__has_digit(l->phrases[i].piece.text);
    }
    return is_head && !has_amount(line_of(t, row + 1) - 1);
}

/* The result is w->layout. */
static struct slice layout_of(struct pdf_table_writer *w, const struct joined_table *j,
                              const struct pdf_table *t, size_t row, float shift)
{
    w->raw.len = w->layout.len = 0;
    pdf_table__put_layout(t, row, j->left + shift, j->letter_width, &w->raw);
    clean_lines(buf_slice(&w->raw), &w->layout);
    markup_fail(w->out, w->raw.failed != SHOAL_OK ? w->raw.failed : w->layout.failed);
    return buf_slice(&w->layout);
}

/* --- where a table goes on -------------------------------------------------------------------- */

/* Left and right pages may have different margins. */
static bool has_same_columns(const struct joined_table *j, const struct pdf_table *t, float shift)
{
    size_t same = 0;
    for (size_t i = 0; i < t->columns && t->columns == j->columns; i++) {
        same += t->spans[i].x0 - shift <= j->spans[i].x1 &&
                j->spans[i].x0 <= t->spans[i].x1 - shift;
    }
    return same == t->columns;
}

static float shift_of(const struct joined_table *j, const struct pdf_table *t)
{
    const float shift = t->spans[0].x0 - j->spans[0].x0;
    return !has_same_columns(j, t, 0) && has_same_columns(j, t, shift) ? shift : 0;
}

/* The words of a head are the same on each page, even if its columns are found differently. */
static uint64_t hash_row(const struct pdf_table *t, size_t row)
{
    uint64_t hash = 0;
    for (const struct table_line *l = line_of(t, row); l < line_of(t, row + 1); l++) {
        for (const struct table_phrase *p = l->phrases; p < l->phrases + l->len; p++) {
            for (size_t i = 0; i < p->piece.words_len; i++) {
                hash += hash64(p->piece.words[i].text.data, p->piece.words[i].text.len);
            }
        }
    }
    return hash;
}

static bool repeats_head(const struct joined_table *j, const struct pdf_table *t, size_t row)
{
    return j->has_names && j->head_hash == hash_row(t, row);
}

/* Under a head that stands elsewhere, the columns do too. */
static bool fits_columns(const struct joined_table *j, const struct pdf_table *t)
{
    return (!repeats_head(j, t, 0) || fabsf(end_of(line_of(t, 0)) - j->head_x) < 1) &&
           shift_of(j, t) == 0 && pdf_table__fits(t, j->spans, j->columns);
}

/* Tells whether the piece goes on with the table; `first` has the amounts of its first rows. A
 * table that may go on but does not, or does so on weak evidence, needs a total to confirm it. */
static bool continues(struct pdf_table_writer *w, struct joined_table *j, const struct pdf_table *t,
                      uint32_t page, const struct printed_amounts *first)
{
    const bool has_head = repeats_head(j, t, 0);
    const bool is_placed = has_same_columns(j, t, shift_of(j, t));
    const bool is_body = t->head != PDF_HEAD_SURE || has_amount(line_of(t, 0));
    const bool fits = (has_head ? t->columns == j->columns : is_body && is_placed) ||
                      ((has_head || is_body) && fits_columns(j, t));
    if (ledger__steps(&j->ledger, first, 0)) {
        j->may_be_part |= !fits;
        return fits;
    }
    const bool is_next = j->page + 1 == page;
    const bool is_adjacent = w->lines == j->line && j == w->tables;
    const bool has_records = j->ledger.rows > 0 && has_amount(line_of(t, 0)) && t->columns > 2 &&
                             t->spans->x0 < j->spans->x1;
    if (!has_head && !(is_next && is_body && (has_records || (is_placed && is_adjacent)))) {
        return is_adjacent && !j->has_names && !has_names(t) && t->columns == j->columns;
    }
    /* Words without digits behind the same title say that it is continued, in any language. */
    const struct slice title = slice_make(w->title.text, w->title.len);
    const bool has_title = j->title.len > 0 && title.len >= j->title.len && w->lines > j->line &&
                           strncasecmp(title.data, j->title.text, j->title.len) == 0 &&
                           !pdf_segment__has_digit(line_from(title, j->title.len));
    const bool has_other_title = !has_title && w->title.stands_out && w->title.line > j->line;
    const bool is_sure = (is_adjacent && (has_head || is_placed)) ||
                         (has_title && title.len > j->title.len) ||
                         (is_next && has_head && ledger__carries(&j->ledger, first));
    const bool is_open = !ledger__adds_up(&j->ledger, &w->printed, j->proof.key, true);
    const bool has_caption_only = t->title.len > 0 && w->lines == j->line + 1 && j == w->tables;
    const bool goes_on = fits &&
                         (is_sure || (is_open && (is_next ? !has_other_title : has_caption_only)));
    j->may_be_part |= is_next && is_open && !goes_on;
    j->is_drawn &= !goes_on || is_adjacent || (is_open && (is_sure || has_title));
    j->ledger.has_late_title |= goes_on && !is_open && !is_adjacent;
    return goes_on;
}

/* Returns the table that the piece continues, or NULL. *is_doubted tells whether it may. */
static struct joined_table *find_continued(struct pdf_table_writer *w, const struct pdf_table *t,
                                           uint32_t page, bool *is_doubted)
{
    struct printed_amounts first;
    first.count = 0;
    for (size_t i = 0; i < t->rows * t->columns && (first.count < 3 || i % t->columns > 0); i++) {
        printed_amounts__add(&first, t->cells[i], (uint32_t)(i % t->columns));
    }
    for (size_t i = 0; i < PDF_TABLES_KEPT && w->tables[i].proof.key > 0; i++) {
        struct joined_table *j = &w->tables[i];
        const bool was_part = j->may_be_part;
        if (j->page + 1 >= page && continues(w, j, t, page, &first)) {
            return j;
        }
        *is_doubted |= j->may_be_part && !was_part;
        if (repeats_head(j, t, 0)) {
            break; /* It hides older tables with this head. */
        }
    }
    return NULL;
}

/* --- writing ---------------------------------------------------------------------------------- */

static void move_to_front(struct pdf_table_writer *w, const struct joined_table *j)
{
    pdf_table_writer__pause(w);
    const struct joined_table moved = *j;
    memmove(w->tables + 1, w->tables, (size_t)(j - w->tables) * sizeof(*j));
    w->tables[0] = moved;
}

/* Begins a table at a row, which has its names if `is_named`. It replaces the oldest one. */
static enum shoal_err begin_table(struct pdf_table_writer *w, struct pdf_flow *flow,
                                  const struct pdf_table *t, size_t row, bool is_named)
{
    struct joined_table *j = w->tables;
    pdf_table_writer__prove(w);
    move_to_front(w, &w->tables[PDF_TABLES_KEPT - 1]);
    buf_release(&j->names.text);
    buf_release(&j->head);
    *j = (struct joined_table){
        .proof = { .key = markup_table_key(w->out), .first_page = flow->page->number },
        .columns = t->columns,
        .left = t->box.x0,
        .letter_width = pdf_max(LETTER_WIDTH * line_of(t, t->rows - 1)->size, 1),
        .head_hash = hash_row(t, row),
        .head_x = end_of(line_of(t, row)),
        .title = w->title,
        .ledger.columns = t->columns < LEDGER_COLUMNS ? t->columns : LEDGER_COLUMNS,
        .has_names = is_named,
        .is_guessed = is_named && t->head == PDF_HEAD_LIKELY,
        .is_drawn = true,
    };
    memcpy(j->spans, t->spans, t->columns * sizeof(*t->spans));
    buf_init(&j->names.text, ROW_BYTES_MAX);
    buf_init(&j->head, ROW_BYTES_MAX);
    if (is_named) {
        const struct slice head = layout_of(w, j, t, row, 0);
        markup_fail(w->out, buf_append_slice(&j->head, head));
        j->is_mixed = has_amount(line_of(t, row)) ||
                      (pdf_segment__has_digit(head) && memchr(head.data, ':', head.len) != NULL);
    }
    return read_row(t, row, &flow->file->vocabulary, &j->names);
}

/* Empty cells at the end of a row are left out. */
static void put_row(struct markup *out, const struct slice *texts, size_t len, struct input_row row)
{
    struct input_cell cells[PDF_TABLE_COLUMNS_MAX];
    for (size_t i = 0; i < len; i++) {
        cells[i] = (struct input_cell){ .text = texts[i] };
        row.len = texts[i].len > 0 || row.is_head ? i + 1 : row.len;
    }
    row.cells = cells;
    markup_table_row(out, &row);
}

/* Adds the rows from *at on to the ledger, until a total has closed the table and a title or
 * another head follows. */
static enum shoal_err add_up(struct pdf_table_writer *w, const struct pdf_flow *flow,
                             const struct pdf_table *t, size_t *at, struct ledger_row *found)
{
    struct joined_table *j = w->tables;
    enum shoal_err rc = SHOAL_OK;
    for (const size_t begin = *at; *at < t->rows && rc == SHOAL_OK; ++*at) {
        const struct table_line *l = line_of(t, *at);
        const bool is_title = l->len == 1 && !has_amount(l) && l + 1 == line_of(t, *at + 1);
        const bool has_head = is_second_head(t, *at + is_title) &&
                              (is_title || !repeats_head(j, t, *at));
        if (*at > begin && (has_head || (is_title && *at + 1 == t->rows)) &&
            ledger__adds_up(&j->ledger, &w->printed, j->proof.key, true)) {
            break;
        }
        j->is_mixed |= has_head && (j->ledger.open > 0 || !repeats_head(j, t, *at + is_title));
        rc = read_row(t, *at, &flow->file->vocabulary, &w->row);
        found[*at] = ledger__add_row(&j->ledger, w->row.list, table_line__is_bold(l));
        for (size_t c = 0; c < t->columns && t->rows <= SUMMARY_ROWS_MAX; c++) {
            printed_amounts__add(&w->printed, w->row.list[c], j->proof.key);
        }
    }
    return rc;
}

/* Writes rows of the last table from *at on, until it ends. */
static enum shoal_err write_rows(struct pdf_table_writer *w, struct pdf_flow *flow,
                                 const struct pdf_table *t, struct slice title, size_t *at)
{
    struct joined_table *j = w->tables;
    struct ledger_row *found = arena_array(t->draft->arena, t->rows, sizeof(*found));
    size_t row = *at;
    enum shoal_err rc = found == NULL ? SHOAL_ENOMEM : add_up(w, flow, t, at, found);
    pdf_flow__begin_table(flow);
    if (!w->is_open) {
        markup_table_open(w->out, &(struct input_table){ .caption = title,
                                                         .is_guessed = j->is_guessed,
                                                         .proof = &j->proof });
        if (j->has_names) {
            put_row(w->out, j->names.list, j->columns, (struct input_row){ .is_head = true });
        }
        w->is_open = true;
        j->blocks++;
    }
    const uint32_t movements = ledger__balances(&j->ledger);
    for (; row < *at && rc == SHOAL_OK; row++) {
        rc = read_row(t, row, &flow->file->vocabulary, &w->row);
        markup_box(w->out, pdf_page__shown(flow->page, flow->turn, t->boxes[row]));
        /* text/table_totals.h finds a named total itself, if all its rows are in one block. */
        const struct ledger_row r = found[row];
        struct input_row made = { .layout = layout_of(w, j, t, row, shift_of(j, t)) };
        made.is_total = r.kind == LEDGER_SUM || (r.kind == LEDGER_NAMED_SUM && j->blocks > 1);
        made.is_doubtful = movements != 0 ? (r.moved & movements) == 0
                                          : r.kind == LEDGER_FRAGMENT && !t->is_drawn;
        put_row(w->out, w->row.list, t->columns, made);
    }
    j->is_drawn &= t->is_drawn;
    j->page = flow->page->number;
    j->line = w->lines;
    return rc;
}

enum shoal_err pdf_table_writer__write(struct pdf_table_writer *w, struct pdf_flow *flow,
                                       const struct pdf_table *table)
{
    struct pdf_table t = *table;
    bool is_doubted = false;
    if (t.is_addresses || has_pairs(w, &t, flow->page->number)) {
        return write_blocks(w, flow, &t);
    }
    if (t.title.len > 0) {
        note_line(w, t.title, true);
    }
    struct joined_table *j = find_continued(w, &t, flow->page->number, &is_doubted);
    size_t row = j == NULL ? has_names(&t) : repeats_head(j, &t, 0);
    enum shoal_err rc = SHOAL_OK;
    if (j == NULL) {
        rc = begin_table(w, flow, &t, 0, row > 0);
        w->tables->may_be_part = is_doubted;
    } else if ((t.columns != j->columns || !t.is_drawn) && fits_columns(j, &t)) {
        rc = pdf_table__refit(&t, j->spans, j->columns);
    }
    if (j != NULL && (j > w->tables || t.title.len > 0)) {
        move_to_front(w, j);
    }
    rc = rc == SHOAL_OK ? write_rows(w, flow, &t, t.title, &row) : rc;
    while (rc == SHOAL_OK && row < t.rows) {
        const struct pdf_piece *p = &line_of(&t, row)->phrases->piece;
        if (line_of(&t, row)->len == 1) {
            struct pdf_line title = { p->text, p->x0, p->x1, p->y, p->size, .is_bold = p->is_bold };
            title.column_left = t.box.x0;
            title.column_right = t.box.x1;
            pdf_table_writer__line(w, flow, &title, false);
            if (++row == t.rows) {
                break;
            }
        }
        rc = begin_table(w, flow, &t, row++, true);
        rc = rc == SHOAL_OK ? write_rows(w, flow, &t, SLICE_LIT(""), &row) : rc;
    }
    return rc;
}
