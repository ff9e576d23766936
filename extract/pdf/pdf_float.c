#include "extract/pdf/pdf_float.h"

#include "base/scope.h"
#include "extract/letter.h"
#include "extract/pdf/pdf_text.h"

static constexpr float SAME_SIZE = 0.03f;    /* of the size */
static constexpr float CAPTION_PITCH = 1.5f; /* sizes between its lines, at most */
static constexpr float FULL = 0.7f;          /* of the width of the broken line: prose */
static constexpr ptrdiff_t FLOAT_PARTS_MAX = 300;

static bool is_caption(const struct pdf_part *p)
{
    return p->table == nullptr ? p->line.is_caption : p->table->is_figure;
}

static bool is_footnote(const struct pdf_part *p, const struct pdf_line *broken)
{
    struct slice text = p->line.text;
    const uint32_t first = letter__take(&text);
    return p->table == nullptr && p->line.size < 0.93f * broken->size && p->line.y > broken->y &&
           (letter__is_digit(first) || first == '^' || first == '*') &&
           pdf_text__is_prose(p->line.text);
}

static bool runs_on(struct slice text)
{
    const uint32_t first = letter__take(&text);
    return letter__is_lower(first) || letter__is_unspaced(first);
}

/* Returns the line with which the flow's sentence goes on behind a float, or `first`. */
static const struct pdf_part *skip_float(const struct pdf_flow *flow, const struct pdf_part *first,
                                         const struct pdf_part *end)
{
    const struct pdf_line *broken = &flow->last;
    if (first->table == nullptr && first->line.y > broken->y &&
        pdf_flow__takes(flow, &first->line)) {
        return first; /* A sentence may begin with "Figure 2" too. */
    }
    bool is_float = is_footnote(first, broken);
    bool is_in_caption = false;
    bool has_table = false;
    for (const struct pdf_part *p = first; p < end && p - first < FLOAT_PARTS_MAX; p++) {
        const struct pdf_line *line = &p->line;
        is_in_caption = p->table == nullptr &&
                        (line->is_caption || (is_in_caption && line->y > p[-1].line.y &&
                                              line->y - p[-1].line.y < CAPTION_PITCH * line->size));
        is_float |= is_caption(p);
        has_table |= p->table != nullptr;
        if (line->heading > 0) {
            break;
        }
        if (p->table != nullptr || is_in_caption ||
            fabsf(line->size - broken->size) > SAME_SIZE * broken->size) {
            continue;
        }
        const bool is_full = line->x1 - line->x0 > FULL * (broken->x1 - broken->x0);
        if (is_full || pdf_text__ends_sentence(line->text)) {
            /* Behind a comma any word may follow, but "Figure 2" may have been that word. */
            return is_float && (has_table || runs_on(line->text)) && pdf_flow__takes(flow, line)
                       ? p
                       : first;
        }
    }
    return first;
}

static enum shoal_err write_part(const struct pdf_part *p, struct pdf_flow *flow,
                                 struct pdf_table_writer *tables, bool is_aside)
{
    if (p->begins_block &&
        (p->line.heading > 0 || (flow->last.x0 > p->block_right && !pdf_flow__may_go_on(flow)))) {
        pdf_flow__end_block(flow);
    }
    if (p->table != nullptr) {
        return pdf_table_writer__write(tables, flow, p->table);
    }
    pdf_table_writer__line(tables, flow, &p->line, is_aside);
    return SHOAL_OK;
}

static enum shoal_err write_float(const struct pdf_part *p, const struct pdf_part *end,
                                  const struct pdf_flow *text, struct pdf_table_writer *tables)
{
    struct pdf_flow flow;
    pdf_flow__init(&flow, text->out, text->file);
    flow.page = text->page;
    flow.turn = text->turn;
    flow.text_size = text->text_size;
    flow.has_no_headings = true;
    enum shoal_err rc = SHOAL_OK;
    for (; p < end && rc == SHOAL_OK; p++) {
        rc = write_part(p, &flow, tables, false);
    }
    pdf_table_writer__pause(tables);
    pdf_flow__end_block(&flow);
    pdf_flow__release(&flow);
    return rc;
}

enum shoal_err pdf_parts__write(const struct pdf_part *parts, size_t len, struct pdf_flow *flow,
                                struct pdf_table_writer *tables, bool is_aside)
{
    for (size_t i = 0; i < len; i++) {
        if (!is_aside && pdf_flow__may_go_on(flow)) {
            const struct pdf_part *next = skip_float(flow, parts + i, parts + len);
            if (next > parts + i) {
                TRY(write_float(parts + i, next, flow, tables));
                i = (size_t)(next - parts);
            }
        }
        TRY(write_part(&parts[i], flow, tables, is_aside));
    }
    return SHOAL_OK;
}
