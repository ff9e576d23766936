/* Tables as text. A CSV file is a sheet without types: people write titles and dates above its
 * table, and banks the account and its balance. */
#include "base/csv.h"
#include "base/mem.h"
#include "base/scan.h"
#include "extract/kind.h"
#include "extract/office/sheet.h"

struct csv_sheet {
    struct sheet sheet;
    struct input_cell cells[CSV_COLUMNS_MAX];
};

static enum shoal_err put_table(struct csv *c, struct markup *out)
{
    struct csv_sheet *s = mem_alloc(sizeof(*s));
    enum shoal_err rc = SHOAL_OK;
    if (s == NULL) {
        return SHOAL_ENOMEM;
    }
    sheet__begin(&s->sheet, out, SLICE_LIT(""));
    s->sheet.prior = HEAD_USUAL;
    /* Some programs write an empty line behind each record, and that parts nothing. */
    for (size_t in_a_row = 0; markup_is_wanted(out) && csv_next(c, &rc);) {
        bool is_blank = true;
        for (size_t i = 0; i < c->cells_len; i++) {
            s->cells[i] = (struct input_cell){ .text = c->cells[i] };
            is_blank = is_blank && line_is_blank(c->cells[i]);
        }
        in_a_row = is_blank && in_a_row < 2 ? 0 : in_a_row + 1;
        sheet__row(&s->sheet, c->line, false, s->cells, c->cells_len);
        sheet__skip(&s->sheet, c->next_line - c->line - (in_a_row > 0));
    }
    const enum shoal_err ended = sheet__end(&s->sheet);
    mem_free(s);
    return rc != SHOAL_OK ? rc : ended;
}

/* Nothing tells the name of a single column from its first value, so that is a guess. */
static enum shoal_err put_column(struct csv *c, struct markup *out)
{
    enum shoal_err rc = SHOAL_OK;
    c->separator = '\0';
    for (bool is_first = true; markup_is_wanted(out) && csv_next(c, &rc); is_first = false) {
        const struct input_cell cell = { .text = c->cells[0] };
        const bool is_head = is_first && table_area_content(&cell) == CONTENT_WORDS;
        markup_line(out, c->line);
        if (is_first) {
            markup_table_open(
                out, &(struct input_table){ .prior = HEAD_DECLARED, .is_guessed = is_head });
        }
        markup_table_row(out, &(struct input_row){ .cells = &cell, .len = 1, .is_head = is_head });
    }
    markup_table_end(out);
    return rc;
}

static bool has_separator(struct slice line)
{
    for (const char *separator = ",;|\t"; *separator != '\0'; separator++) {
        if (memchr(line.data, *separator, line.len) != NULL) {
            return true;
        }
    }
    return false;
}

enum shoal_err kind__csv(struct slice bytes, struct markup *out, struct errbuf *why)
{
    struct csv c;
    enum shoal_err rc = csv_open(&c, bytes);
    if (rc != SHOAL_OK) {
        return rc;
    }
    markup_title_file(out);
    const size_t first = line_end(bytes, 0);
    if (csv_find_form(&c) > 1) {
        rc = put_table(&c, out);
    } else if (first > 0 && first + 1 < bytes.len &&
               !has_separator(slice_make(bytes.data, first)) &&
               memchr(bytes.data, '\0', bytes.len) == NULL) {
        rc = put_column(&c, out);
    } else {
        if (lines_count_ends(line_trim(bytes)) > 0) {
            markup_warn(out, "its lines have no common separator, and are read as text, not as a "
                             "table");
        }
        markup_lines(out, bytes);
    }
    if (rc == SHOAL_ETOOBIG) {
        err_set(why, rc, "line %u has more than %d columns", c.line, CSV_COLUMNS_MAX);
    }
    csv_close(&c);
    return rc;
}
