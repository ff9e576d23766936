#include "base/csv.h"

#include "base/mem.h"
#include "base/scan.h"

#define CELL_BYTES_MAX (1u << 20) /* in quotes; a longer one has lost its end */
#define RECORD_BYTES_MAX (64u << 20)
#define SAMPLE_RECORDS 200
#define SAMPLE_WIDTHS 256 /* records of more columns count as of this many */
#define RATE_MIN 600      /* of 1000 records of a table have the same number of columns */

enum shoal_err csv_open(struct csv *c, struct slice text)
{
    *c = (struct csv){ .separator = ',', .quote = '"', .rest = text, .line = 1, .next_line = 1 };
    arena_init(&c->room, RECORD_BYTES_MAX);
    c->cells = mem_array(CSV_COLUMNS_MAX, sizeof(*c->cells));
    return c->cells == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

static void csv_seek(struct csv *c, const struct csv *where)
{
    c->rest = where->rest;
    c->next_line = where->next_line;
    c->not_ended = where->not_ended;
}

void csv_close(struct csv *c)
{
    arena_release(&c->room);
    mem_free(c->cells);
}

/* --- records ---------------------------------------------------------------------------------- */

static bool ends_cell(const struct csv *c, const char *at, const char *end)
{
    return at == end || *at == c->separator || *at == '\n' || *at == '\r';
}

/* The quote that ends the cell which begins at `begin`; NULL when there is none. `*inner` counts
 * the quotes before it. */
static const char *find_quote(struct csv *c, const char *begin, const char *end, size_t *inner)
{
    const char *limit = (size_t)(end - begin) > CELL_BYTES_MAX ? begin + CELL_BYTES_MAX : end;
    const char *at = begin;
    *inner = 0;
    if (limit <= c->not_ended) {
        return NULL;
    }
    while ((at = memchr(at, c->quote, (size_t)(limit - at))) != NULL) {
        if (at + 1 < end && at[1] == c->quote) {
            *inner += 2;
            at += 2;
            if (at >= limit) {
                break;
            }
            continue;
        }
        if (ends_cell(c, at + 1, end)) {
            return at;
        }
        if (memchr(begin, '\n', (size_t)(at - begin)) != NULL) {
            return NULL; /* a line ago somebody forgot the end; this quote begins another cell */
        }
        ++*inner;
        at++;
    }
    c->not_ended = limit;
    return NULL;
}

/* Doubled quotes become one. Empty when out of memory. */
static struct slice undouble(struct csv *c, struct slice cell)
{
    char *copy = arena_alloc(&c->room, cell.len);
    size_t len = 0;
    for (size_t i = 0; copy != NULL && i < cell.len; i++) {
        copy[len++] = cell.data[i];
        i += cell.data[i] == c->quote && i + 1 < cell.len && cell.data[i + 1] == c->quote;
    }
    return slice_make(copy, len);
}

/* Takes the next cell off the rest. */
static struct slice take_cell(struct csv *c)
{
    const char *begin = c->rest.data;
    const char *end = begin + c->rest.len;
    struct slice cell;
    size_t inner;
    const char *first = begin;
    while (first < end && *first == ' ') { /* as in: "a", "b" */
        first++;
    }
    const char *quote = first < end && *first == c->quote ? find_quote(c, first + 1, end, &inner)
                                                          : NULL;
    if (quote != NULL) {
        cell = slice_make(first + 1, (size_t)(quote - first - 1));
        c->next_line += (uint32_t)lines_count_ends(cell);
        cell = inner > 0 ? undouble(c, cell) : cell;
        begin = quote + 1;
    } else {
        const char *at = begin;
        while (!ends_cell(c, at, end)) {
            at++;
        }
        cell = slice_make(begin, (size_t)(at - begin));
        begin = at;
    }
    c->rest = slice_make(begin, (size_t)(end - begin));
    return cell;
}

static void skip(struct csv *c, char wanted)
{
    if (c->rest.len > 0 && c->rest.data[0] == wanted) {
        c->rest = slice_make(c->rest.data + 1, c->rest.len - 1);
    }
}

bool csv_next(struct csv *c, enum shoal_err *rc)
{
    *rc = SHOAL_OK;
    c->cells_len = 0;
    c->line = c->next_line++;
    arena_reset(&c->room);
    if (c->rest.len == 0) {
        return false;
    }
    for (;;) {
        if (c->cells_len == CSV_COLUMNS_MAX) {
            *rc = SHOAL_ETOOBIG;
            return false;
        }
        struct slice cell = take_cell(c);
        if (cell.data == NULL) {
            *rc = SHOAL_ENOMEM;
            return false;
        }
        c->cells[c->cells_len++] = cell;
        if (c->rest.len == 0 || c->rest.data[0] != c->separator) {
            break;
        }
        skip(c, c->separator);
    }
    skip(c, '\r');
    skip(c, '\n');
    return true;
}

/* --- separator and quote ---------------------------------------------------------------------- */

/* How many of 1000 records, or else of 1000 cells, are of one width, if that is more than one.
 * Counted in cells, the short lines above a table weigh little. Leaves `c` where it is. */
static size_t rate(struct csv *c, char separator, size_t *columns_out)
{
    const struct csv begin = *c;
    size_t widths[SAMPLE_WIDTHS + 1] = { 0 };
    size_t records = 0;
    size_t cells = 0;
    size_t common = 1; /* the width with the most records */
    size_t best = 1;   /* and that with the most cells */
    enum shoal_err rc;
    c->separator = separator;
    while (records < SAMPLE_RECORDS && csv_next(c, &rc)) {
        size_t filled = 0;
        for (size_t i = 0; i < c->cells_len; i++) {
            filled += !line_is_blank(c->cells[i]);
        }
        if (filled == 0 || (filled == 1 && c->cells_len == 1 && records == 0)) {
            continue; /* an empty line, or a title above the table */
        }
        size_t width = c->cells_len < SAMPLE_WIDTHS ? c->cells_len : SAMPLE_WIDTHS;
        widths[width] += width;
        cells += width;
        records++;
        best = widths[width] > widths[best] ? width : best;
        common = widths[width] / width > widths[common] / common ? width : common;
    }
    const size_t by_records = common > 1 ? 1000 * widths[common] / common / records : 0;
    const size_t by_cells = best > 2 && widths[best] > best ? 1000 * widths[best] / cells : 0;
    csv_seek(c, &begin);
    c->separator = begin.separator;
    *columns_out = by_cells > by_records ? best : common;
    const size_t rating = by_cells > by_records ? by_cells : by_records;
    /* Some programs leave out the empty cells at the end of a record. */
    const bool is_ragged = best > 3 && widths[best] >= 3 * best && 8 * widths[1] <= records;
    return is_ragged && rating < RATE_MIN ? RATE_MIN : rating;
}

/* Some programs quote with apostrophes: then every cell of the first line has them. */
static char find_quote_sign(struct slice text)
{
    struct slice line = lines_peek(&(struct text_lines){ .rest = text });
    bool has_apostrophes = line.len > 2 && line.data[0] == '\'' &&
                           line.data[line.len - 1] == '\'' &&
                           memchr(line.data, '"', line.len) == NULL;
    return has_apostrophes ? '\'' : '"';
}

size_t csv_find_form(struct csv *c)
{
    /* Of two that fit, the one that is less often part of a text or number. */
    static const char separators[] = { '\t', ';', '|', ',' };
    size_t best = RATE_MIN - 1;
    size_t columns = 1;
    if (line_begins(c->rest, "sep=") && c->rest.len > 5) { /* what Excel is told by some programs */
        c->separator = c->rest.data[4];
        struct text_lines lines = lines_of(c->rest);
        (void)lines_next(&lines);
        c->rest = lines.rest;
        c->next_line++;
        c->quote = find_quote_sign(c->rest);
        (void)rate(c, c->separator, &columns);
        return columns;
    }
    c->quote = find_quote_sign(c->rest);
    for (size_t i = 0; i < sizeof(separators); i++) {
        size_t found;
        size_t rating = rate(c, separators[i], &found);
        if (rating > best && found >= columns) {
            best = rating;
            columns = found;
            c->separator = separators[i];
        }
    }
    return columns;
}
