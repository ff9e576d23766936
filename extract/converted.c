#include "extract/converted.h"

#include "base/hash.h"
#include "base/scan.h"
#include "extract/inner_text.h"
#include "extract/pdf/table/ledger.h"

#include <stdio.h>

#define HTML_PAGE "<div class=\"page\"" /* Tika begins each page so. */

struct converted_file {
    struct parted_blocks blocks; /* comes first */
    /* The rest is about the last table, which may go on over several pages. */
    struct table_proof proof;
    struct ledger ledger;
    char mismatch[sizeof(((struct ledger *)0)->difference) + 1];
    uint64_t names; /* a hash of those of its columns */
    uint32_t last_page;
    bool is_doubted; /* It may be a part of a table, or its totals were taken for records. */
};

static void add_rows(struct converted_file *c, const struct document *d, const struct block *table)
{
    const struct block *end = d->blocks + document_skip(d, (uint32_t)(table - d->blocks));
    for (const struct block *row = table + 1; row < end; row++) {
        struct slice cells[LEDGER_COLUMNS] = { { .len = 0 } };
        if (row->kind != BLOCK_ROW || row->number == ROW_HEAD) {
            continue;
        }
        for (uint32_t i = row->first; i < row->first + row->len; i++) {
            if (d->cells[i].column < LEDGER_COLUMNS) {
                cells[d->cells[i].column] = d->cells[i].text;
            }
        }
        const struct ledger_row found = ledger__add_row(&c->ledger, cells, false);
        c->is_doubted |= found.kind >= LEDGER_SUM && row->number != ROW_TOTAL;
    }
}

/* A table that is open at the end of a page goes on in the next one of its width. If that has other
 * names, its first row may have become its head, and then neither is whole. */
static void prove(struct parted_blocks *p, const struct document *d, const struct block *table)
{
    static const struct printed_amounts none;
    struct converted_file *c = (struct converted_file *)p;
    const size_t width = table->len < LEDGER_COLUMNS ? table->len : LEDGER_COLUMNS;
    uint64_t names = 0;
    for (uint32_t i = table->first; i < table->first + table->len; i++) {
        names = hash64_seeded(d->columns[i].name.data, d->columns[i].name.len, names + 1);
    }
    const bool goes_on = c->last_page + 1 == p->place.page && c->ledger.columns == width &&
                         c->ledger.open > 0;
    if (!p->writer.repeats && (!goes_on || names != c->names)) {
        c->proof.is_confirmed = false;
        block_writer_prove(&p->writer, goes_on ? &c->proof : NULL, false);
        c->proof = (struct table_proof){ .key = c->proof.key + 1, .first_page = p->place.page };
        c->ledger = (struct ledger){ .columns = width };
        c->is_doubted = goes_on;
    }
    if (!p->writer.repeats) {
        add_rows(c, d, table);
    }
    const struct ledger *l = &c->ledger;
    c->names = names;
    c->last_page = p->place.page;
    c->proof.is_confirmed = l->mismatch != MISMATCH_IN_ROW && !c->is_doubted &&
                            (ledger__balances(l) != 0 ||
                             ledger__adds_up(l, &none, c->proof.key, false));
    (void)snprintf(c->mismatch, sizeof(c->mismatch), "%s\n",
                   l->mismatch == MISMATCH_IN_ROW ? l->difference : "");
    c->proof.layout = slice_from_str(c->mismatch);
    block_writer_prove(&p->writer, &c->proof, true);
}

/* Takes what stands before the next mark of a page. Returns false if there is no mark. */
static bool take_page(struct slice *rest, bool is_html, struct slice *page)
{
    const char *mark = is_html ? HTML_PAGE : EXTRACT_PAGE_BREAK;
    size_t len = 0;
    while (len < rest->len && !line_begins(line_from(*rest, len), mark) &&
           (is_html || rest->data[len] != '\f')) {
        len++;
    }
    const bool has_mark = len < rest->len;
    *page = slice_make(rest->data, len);
    *rest = line_from(*rest, len + (has_mark && page->data[len] == '\f' ? 1 : strlen(mark)));
    while (is_html && rest->len > 0 && rest->data[-1] != '>') {
        *rest = line_from(*rest, 1);
    }
    return has_mark;
}

enum shoal_err converted__read(struct slice text, const char *type, markup_take *take, void *arg,
                               struct errbuf *why)
{
    const bool is_html = strcmp(type, EXTRACT_CONVERTED_HTML) == 0;
    struct converted_file c = { .names = 0 };
    struct part_writer out;
    struct buf copy = buf_make(text.len + 2);
    part_writer__init(&out, take, arg);
    out.type = DOCUMENT_BLOCKS_TYPE;
    block_parts__init(&c.blocks, &out);
    c.blocks.on_table = prove;
    bool goes_on = true;
    for (uint32_t number = !is_html; goes_on && out.failed == SHOAL_OK; number++) {
        struct slice page;
        const bool is_first = number == !is_html;
        goes_on = take_page(&text, is_html, &page);
        if (!goes_on && !is_html && line_strip(page, " \t\r\n").len == 0) {
            break; /* The last page may end with a mark too. */
        }
        out.pages = c.blocks.place.page = is_first && !goes_on ? 0 : number;
        buf_reset(&copy);
        (void)buf_append(&copy, "\n", !is_first); /* A rule there begins no front matter. */
        part_writer__fail(&out, buf_append_slice(&copy, page));
        part_writer__fail(&out,
                          inner_text__put(&c.blocks, buf_slice(&copy),
                                          is_html ? DOCUMENT_HTML : DOCUMENT_MARKDOWN, 0, why));
    }
    if (out.failed == SHOAL_OK && out.number == 0 &&
        line_strip(buf_slice(&c.blocks.writer.text), " \t\r\n").len == 0) {
        part_writer__fail(&out, err_set(why, SHOAL_EPARSE, "it returned no text"));
    }
    block_parts__cut(&c.blocks, true);
    const enum shoal_err rc = out.failed;
    block_parts__release(&c.blocks);
    part_writer__release(&out);
    buf_release(&copy);
    return rc;
}
