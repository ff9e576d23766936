#include "client/cli/answer_display.h"

#include "base/scan.h"
#include "client/cli/markdown_display.h"

#define INDENT 4
#define ROW_CELLS_MAX 256 /* A line with more stays as it is. */
#define BAR " | "
#define COLON ": "
#define NO_LABEL SIZE_MAX
/* The keys of the table's columns: a cell without a label, the labels, and the citation's number.
 */
#define KEY_UNLABELLED 0
#define KEY_CITED SIZE_MAX

void answer_display_init(struct answer_display *s, struct arena *arena)
{
    *s = (struct answer_display){ .arena = arena };
    buf_init(&s->labels, arena->max);
    buf_init(&s->held, arena->max);
    table_display_init(&s->rows);
}

void answer_display_release(struct answer_display *s)
{
    buf_release(&s->labels);
    buf_release(&s->held);
    table_display_release(&s->rows);
}

static void keep_error(struct answer_display *s, enum shoal_err rc)
{
    s->rc = s->rc == SHOAL_OK ? rc : s->rc;
}

/* --- rows ------------------------------------------------------------------------------------- */

static struct slice label_at(const struct answer_display *s, size_t i)
{
    return ((const struct slice *)(const void *)s->labels.data)[i];
}

static size_t count_labels(const struct answer_display *s)
{
    return s->labels.len / sizeof(struct slice);
}

void answer_display_learn(struct answer_display *s, const struct document *passage)
{
    for (uint32_t i = 0; i < passage->columns_len + passage->cells_len; i++) {
        const struct slice label = i < passage->columns_len
                                       ? passage->columns[i].name
                                       : passage->cells[i - passage->columns_len].label;
        size_t known = 0;
        while (known < count_labels(s) && !slice_equal(label_at(s, known), label)) {
            known++;
        }
        if (label.len > 0 && known == count_labels(s)) {
            keep_error(s, buf_append(&s->labels, &label, sizeof(label)));
        }
    }
}

struct quoted_row {
    struct slice lead; /* what the line says before it */
    struct quoted_cell {
        size_t label;
        struct slice text;
    } cells[ROW_CELLS_MAX];
    size_t len;
    struct slice cited; /* "[1]" */
};

/* Returns the longest label that begins the text with its colon, and that the row has not used. */
static size_t find_label(const struct answer_display *s, const struct quoted_row *row,
                         struct slice text)
{
    size_t found = NO_LABEL;
    for (size_t i = 0; i < count_labels(s); i++) {
        const struct slice label = label_at(s, i);
        bool fits = label.len < text.len && memcmp(text.data, label.data, label.len) == 0 &&
                    line_begins(line_from(text, label.len), COLON) &&
                    (found == NO_LABEL || label.len > label_at(s, found).len);
        for (size_t k = 0; fits && k < row->len; k++) {
            fits = row->cells[k].label != i;
        }
        found = fits ? i : found;
    }
    return found;
}

static void add_cell(const struct answer_display *s, struct quoted_row *row, size_t label,
                     struct slice text)
{
    const size_t skipped = label == NO_LABEL ? 0 : label_at(s, label).len + strlen(COLON);
    row->cells[row->len++] = (struct quoted_cell){ label, line_from(text, skipped) };
}

/* Takes the numbers of citations off the line's end. */
static struct slice take_cited(struct slice *line)
{
    const struct slice whole = *line;
    while (line_ends_with_any(*line, "]")) {
        const char *open = memrchr(line->data, '[', line->len);
        const size_t at = open == NULL ? 0 : (size_t)(open - line->data);
        if (open == NULL ||
            !line_has_only(slice_make(open + 1, line->len - at - 2), "0123456789")) {
            break;
        }
        *line = line_trim(slice_make(line->data, at));
    }
    return line_trim(line_from(whole, line->len));
}

/* Reads the cells from the last one on, since words such as `The documents say: "` may stand before
 * the first. Returns false if the line is no row. */
static bool read_row(const struct answer_display *s, struct slice line, struct quoted_row *row)
{
    line = line_trim(line);
    row->len = 0;
    row->cited = take_cited(&line);
    for (size_t at = line.len; at-- > 0 && row->len + 1 < ROW_CELLS_MAX;) {
        const struct slice cell = line_from(line, at + strlen(BAR));
        const size_t label = line_begins(line_from(line, at), BAR) ? find_label(s, row, cell)
                                                                   : NO_LABEL;
        if (label != NO_LABEL) {
            add_cell(s, row, label, cell);
            line.len = at;
        }
    }
    if (row->len == 0 || row->len + 1 == ROW_CELLS_MAX) {
        return false;
    }
    size_t at = 0;
    size_t label = NO_LABEL;
    for (; at < line.len && label == NO_LABEL; at += label == NO_LABEL) {
        const bool begins_word = at == 0 || strchr(" \"", line.data[at - 1]) != NULL;
        label = begins_word ? find_label(s, row, line_from(line, at)) : NO_LABEL;
    }
    const char *quote = memchr(line.data, '"', at);
    struct slice *last = &row->cells[0].text;
    const bool is_quoted = quote != NULL && line_ends_with_any(*last, "\"");
    if (label == NO_LABEL) {
        at = is_quoted ? (size_t)(quote + 1 - line.data) : line_begins(line, "- ") ? 2 : 0;
    }
    last->len -= is_quoted;
    add_cell(s, row, label, line_from(line, at));
    row->lead = line_strip(slice_make(line.data, at), " -\"");
    return true;
}

/* --- lines ------------------------------------------------------------------------------------ */

static void put_prose(struct answer_display *s, struct slice text)
{
    const struct display_text t = { .text = text,
                                    .style = s->is_past_lead ? STYLE_PLAIN : STYLE_BOLD };
    keep_error(s, table_display_print(&s->rows, INDENT));
    if (s->column == 0) { /* An item's further lines stand behind its marker. */
        size_t marker = line_indent(text);
        while (marker < text.len && strchr("-0123456789.", text.data[marker]) != NULL) {
            marker++;
        }
        const bool is_item = marker > line_indent(text) && strchr("-.", text.data[marker - 1]) &&
                             line_begins(line_from(text, marker), " ");
        s->indent = is_item ? marker + 1 : line_indent(text);
    }
    s->column = display_wrap(&t, s->column, s->indent);
}

static void put_row(struct answer_display *s, const struct quoted_row *row)
{
    if (row->lead.len > 0) {
        put_prose(s, row->lead);
        putchar('\n');
    }
    for (const struct quoted_cell *c = row->cells; c < row->cells + row->len; c++) {
        const size_t key = c->label == NO_LABEL ? KEY_UNLABELLED : c->label + 1;
        table_display_add_column(&s->rows, key,
                                 c->label == NO_LABEL ? SLICE_LIT("") : label_at(s, c->label));
        table_display_put(&s->rows, key, (struct display_text){ .text = c->text });
    }
    if (row->cited.len > 0) {
        table_display_put(&s->rows, KEY_CITED, (struct display_text){ .text = row->cited });
    }
    table_display_end_row(&s->rows);
}

static void end_line(struct answer_display *s)
{
    struct quoted_row row;
    const struct slice line = slice_make(arena_strndup(s->arena, s->held.data, s->held.len),
                                         s->held.len);
    const bool is_whole = s->column == 0;
    keep_error(s, line.data == NULL ? SHOAL_ENOMEM : s->held.failed);
    s->held.len = 0;
    if (line.data == NULL || (is_whole && markdown_display_follow_fence(&s->fence, line))) {
        keep_error(s, table_display_print(&s->rows, INDENT));
    } else if (s->fence > 0) {
        printf("%*s", INDENT, "");
        display_put_code(&(struct display_text){ .text = line });
        putchar('\n');
    } else if (is_whole && read_row(s, line, &row)) {
        put_row(s, &row);
    } else {
        s->is_past_lead |= is_whole && line.len == 0;
        put_prose(s, line);
        putchar('\n');
    }
    s->column = 0;
}

void answer_display_put(struct answer_display *s, struct slice piece)
{
    for (size_t at = 0, end; at < piece.len; at = end + 1) {
        end = line_end(piece, at);
        (void)buf_append(&s->held, piece.data + at, end - at);
        if (end < piece.len) {
            end_line(s);
        }
    }
    /* Prose is shown at once. Code and what may be a row wait for the end of their line. */
    const struct slice held = buf_slice(&s->held);
    if (held.len > 0 && s->fence == 0 &&
        (s->column > 0 || (memchr(held.data, '|', held.len) == NULL &&
                           line_strip(held, " -").len > 0 && line_trim(held).data[0] != '`'))) {
        put_prose(s, held);
        s->held.len = 0;
    }
}

enum shoal_err answer_display_end(struct answer_display *s)
{
    if (s->column > 0 || s->held.len > 0) {
        end_line(s);
    }
    keep_error(s, table_display_print(&s->rows, INDENT));
    return s->rc;
}
