#include "rag/answer/quote.h"

#include "base/scan.h"
#include "text/clean.h"

/* The lines of a paragraph that ends without a stop mean something, as those of an address do. */
struct quote_form quote_form(const struct parts *p, struct slice quote)
{
    const struct part_range r = parts_in(p, quote);
    struct quote_form f = { .is_prose = r.first < r.end };
    for (size_t i = r.first, run = i, items = 0; i < r.end; i++) {
        const struct part *part = &p->list[i];
        const bool has_stop = parts_has_stop(parts_text(p, i));
        const bool ends_open = !has_stop && !part->announces &&
                               (i + 1 == r.end || part[1].block != part->block);
        run = p->list[run].block == part->block ? run : i;
        items += part->is_separate;
        f.has_code |= part->is_code;
        f.has_row |= part->is_row;
        f.has_lines |= part->is_code || items > 1 ||
                       (ends_open && lines_count_ends(parts_span(p, run, i)) > 0);
        f.is_prose &= has_stop && !part->is_code && !part->is_row &&
                      (i == r.first || !part->is_separate);
    }
    return f;
}

/* Takes off the indent that all lines share, for Python and YAML would not run with it. */
static void put_code(struct slice code, struct buf *out)
{
    size_t shared = SIZE_MAX;
    for (struct text_lines l = lines_of(code); lines_next(&l);) {
        const size_t indent = line_indent(l.line);
        shared = indent < l.line.len && indent < shared ? indent : shared;
    }
    (void)buf_append_str(out, "```\n");
    for (struct text_lines l = lines_of(code); lines_next(&l);) {
        clean_lines(line_from(l.line, shared), out);
        (void)buf_append_char(out, '\n');
    }
    (void)buf_append_str(out, "```");
}

void quote_put_line(struct slice text, struct buf *out)
{
    const bool has_bullet = text.len > 2 && strchr("-*+", text.data[0]) != NULL &&
                            text.data[1] == ' ';
    clean_line(line_from(text, has_bullet ? 2 : 0), out);
}

void quote_put_lines(const struct parts *p, struct slice quote, struct buf *out)
{
    const struct part_range r = parts_in(p, quote);
    for (size_t i = r.first, end = 0; i < r.end; i = end) {
        end = parts_block_end(p, i) < r.end ? parts_block_end(p, i) : r.end;
        (void)buf_append_str(out, i > r.first ? "\n\n" : "");
        (p->list[i].is_code ? put_code : clean_lines)(parts_span(p, i, end - 1), out);
    }
}

void quote_put(const struct parts *p, struct slice quote, struct buf *out)
{
    if (quote_form(p, quote).has_lines) {
        (void)buf_append_str(out, "The documents say:\n\n");
        quote_put_lines(p, quote, out);
        return;
    }
    (void)buf_append_str(out, "The documents say: \"");
    quote_put_line(quote, out);
    (void)buf_append_char(out, '"');
}
