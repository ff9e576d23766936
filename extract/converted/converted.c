#include "extract/converted/converted.h"

#include "base/hash.h"
#include "base/json/json_members.h"
#include "base/scan.h"
#include "base/scope.h"
#include "extract/block_parts.h"
#include "extract/conversion.h"
#include "extract/converted/reply.h"
#include "extract/kind.h"
#include "extract/pdf/table/ledger.h"
#include "text/parse/parse.h"

#include <stdio.h>
#include <stdlib.h>

#define PAGE_BREAK "<!-- page break -->"

/* --- tables ----------------------------------------------------------------------------------- */

/* This is about the last table, which may go on over several pages. */
struct converted_table {
    struct table_proof proof;
    struct ledger ledger;
    char mismatch[sizeof(((struct ledger *)0)->difference) + 1];
    uint64_t names; /* a hash of those of its columns */
    uint32_t last_page;
    bool is_doubted; /* It may be a part of a table, or its totals were taken for records. */
};

static void add_rows(struct converted_table *c, const struct document *d, const struct block *table)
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
    struct converted_table *c = p->on_table_arg;
    const size_t width = table->len < LEDGER_COLUMNS ? table->len : LEDGER_COLUMNS;
    uint64_t names = 0;
    for (uint32_t i = table->first; i < table->first + table->len; i++) {
        names = hash64_seeded(d->columns[i].name.data, d->columns[i].name.len, names + 1);
    }
    const bool goes_on = c->ledger.columns == width &&
                         ((p->follows_cut && names == c->names) ||
                          (c->last_page + 1 == p->place.page && c->ledger.open > 0));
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

/* --- replies ---------------------------------------------------------------------------------- */

/* Takes what stands before the next mark of a page. Returns false if there is no mark. */
static bool take_page(struct slice *rest, struct slice *page)
{
    size_t len = 0;
    while (len < rest->len && rest->data[len] != '\f' &&
           !line_begins(line_from(*rest, len), PAGE_BREAK)) {
        len++;
    }
    const bool has_mark = len < rest->len;
    *page = slice_make(rest->data, len);
    *rest = line_from(*rest, len + (has_mark && page->data[len] == '\f' ? 1 : strlen(PAGE_BREAK)));
    return has_mark;
}

static enum shoal_err read_markdown(struct slice text, struct markup *out)
{
    SCOPED(buf_release) struct buf copy = buf_make(text.len + 2);
    bool goes_on = true;
    for (uint32_t number = 1; goes_on && markup_is_wanted(out); number++) {
        struct slice page;
        goes_on = take_page(&text, &page);
        if (!goes_on && line_strip(page, " \t\r\n").len == 0) {
            break; /* The last page may end with a mark too. */
        }
        markup_page(out, number == 1 && !goes_on ? 0 : number);
        buf_reset(&copy);
        (void)buf_append(&copy, "\n", number > 1); /* A rule there begins no front matter. */
        TRY(buf_append_slice(&copy, page));
        markup_markdown_blocks(out, buf_slice(&copy));
    }
    return SHOAL_OK;
}

void reply__escape(struct slice text, struct buf *html)
{
    for (const char *c = text.data; c < text.data + text.len; c++) {
        const char *entity = *c == '&' ? "&amp;" : *c == '<' ? "&lt;" : *c == '>' ? "&gt;" : NULL;
        (void)(entity == NULL ? buf_append_char(html, *c) : buf_append_str(html, entity));
    }
}

static enum shoal_err read_reply(struct slice text, const char *type, struct converter_reply *reply,
                                 struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    if (strcmp(type, CONVERSION_MARKDOWN) == 0) {
        return read_markdown(text, reply->out);
    }
    const enum shoal_err parsed = json_parse(text, &doc, NULL);
    if (parsed != SHOAL_OK) {
        return parsed == SHOAL_EPARSE ? err_set(why, SHOAL_EPROTO, "its reply is no JSON") : parsed;
    }
    reply->root = json_root(doc);
    return strcmp(type, CONVERSION_TIKA) == 0 ? tika__read(reply, why) : docling__read(reply, why);
}

/* --- the own reader --------------------------------------------------------------------------- */

/* A file that has a converter is often one without text for Shoal, or of an unknown kind. What it
 * says about itself counts then too. A first heading is no title here: the converter finds that. */
static enum shoal_err read_own(struct slice file, struct markup *out)
{
    markup_untitled(out);
    const enum shoal_err rc = kind_convert(file, NULL, out, NULL);
    markup_table_end(out);
    return rc == SHOAL_ENOMEM ? rc : SHOAL_OK;
}

static enum shoal_err take_own(struct slice *input, struct arena *arena, struct document *out)
{
    enum document_format format;
    const struct slice type = line_take(input, '\n');
    const struct slice digits = line_take(input, '\n');
    const size_t len = digits.len > 0 && input->len > 0 ? strtoull(digits.data, NULL, 10) : 0;
    TRY(len <= input->len ? SHOAL_OK : SHOAL_EPARSE);
    const struct slice part = slice_make(input->data, len);
    *input = line_from(*input, len);
    TRY(document_format_parse(type, &format, NULL));
    return document_parse(part, format, arena, out, NULL);
}

static void put_metadata(struct markup *out, struct json_value metadata)
{
    static const char *const names[] = { "author", "date", "description", "language" };
    struct json_value tags;
    struct json_value tag;
    struct slice text;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        markup_meta(out, names[i], json_string_or(metadata, names[i], ""));
    }
    if (json_get(metadata, "tags", &tags)) {
        for (struct json_iter it = json_iter(tags); json_next(&it, NULL, &tag);) {
            markup_meta(out, "keywords", json_string(tag, &text) ? text : SLICE_LIT(""));
        }
    }
}

enum shoal_err converted__read(struct slice input, const char *type, struct markup *out,
                               struct errbuf *why)
{
    if (strcmp(type, CONVERSION_OWN) == 0) {
        return read_own(input, out);
    }
    SCOPED(arena_release) struct arena arena = arena_make(REPLY_SCRATCH_BYTES_MAX);
    SCOPED(json_free) struct json_doc *metadata = NULL;
    struct converter_reply reply = { .out = out, .arena = &arena };
    if (take_own(&input, &arena, &reply.own) != SHOAL_OK) {
        reply.own = (struct document){ .blocks = NULL };
        markup_warn(out, "its title, author and date may be missing: Shoal's own reader failed");
    }
    TRY(json_parse(reply.own.metadata.len > 0 ? reply.own.metadata : SLICE_LIT("{}"), &metadata,
                   why));
    reply.own_metadata = json_root(metadata);
    markup_title(out, reply.own.title);
    put_metadata(out, reply.own_metadata);

    struct parted_blocks *blocks = markup_blocks(out);
    struct converted_table table = { .names = 0 };
    blocks->on_table = prove;
    blocks->on_table_arg = &table;
    const enum shoal_err read = read_reply(input, type, &reply, why);
    blocks->on_table = NULL;
    blocks->on_table_arg = NULL;
    TRY(read);
    const bool has_text = blocks->out->number > 0 ||
                          line_strip(buf_slice(&blocks->writer.text), " \t\r\n").len > 0;
    return has_text || !markup_is_wanted(out) ? SHOAL_OK
                                              : err_set(why, SHOAL_EPARSE, "it returned no text");
}
