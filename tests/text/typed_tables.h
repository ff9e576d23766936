/* For tests of typed tables: a document as a line for each block with text or cells.
 *
 *     {t n$ ni}      a table: each column's type (text, number, date, hours, boolean), its role
 *                    (identifier, rate, period) and its unit
 *     #Shop|Fee      a head; ">" begins a group, and "=" a total
 *     Quay|<12 $>    data. A typed cell has its exact value and its unit.
 *
 * "?" stands before a table, a row or a cell that is guessed. */
#ifndef SHOAL_TESTS_TEXT_TYPED_TABLES_H
#define SHOAL_TESTS_TEXT_TYPED_TABLES_H

#include "base/buf.h"
#include "text/document.h"

static inline void print_typed_row(const struct document *d, const struct block *b, struct buf *out)
{
    static const char *const signs[] = { "", "#", ">", "=" };
    buf_append_str(out, signs[b->number]);
    for (uint32_t i = 0, column = 0; i < b->len; i++) {
        const struct document_cell *c = &d->cells[b->first + i];
        for (; column < c->column; column++) {
            buf_append_char(out, '|');
        }
        buf_printf(out, "%s%s", c->is_guessed ? "?" : "", c->type == CELL_TEXT ? "" : "<");
        buf_append_slice(out, c->type == CELL_TEXT ? c->text : c->value);
        buf_append_str(out, c->unit.len > 0 ? " " : "");
        buf_append_slice(out, c->unit);
        buf_append_str(out, c->type == CELL_TEXT ? "" : ">");
    }
}

static inline void print_typed(const struct document *d, struct buf *out)
{
    static const char *const roles[] = { "", "i", "r", "p" };
    for (const struct block *b = d->blocks; b < d->blocks + d->blocks_len; b++) {
        buf_printf(out, "%s%s", out->len > 0 ? "\n" : "", b->is_guessed ? "?" : "");
        if (b->kind == BLOCK_ROW) {
            print_typed_row(d, b, out);
        } else if (b->kind != BLOCK_TABLE) {
            buf_append_slice(out, block_text(d, b));
        }
        for (uint32_t i = 0; b->kind == BLOCK_TABLE && i < b->len; i++) {
            const struct document_column *c = &d->columns[b->first + i];
            buf_printf(out, "%c%c%s", i == 0 ? '{' : ' ', "tndhb"[c->type], roles[c->role]);
            buf_append_slice(out, c->unit);
            buf_append_str(out, i + 1 == b->len ? "}" : "");
        }
    }
}

#endif
