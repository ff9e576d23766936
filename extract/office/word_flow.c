#include "extract/office/word_flow.h"

#include "base/scan.h"
#include "text/styled.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#define BOLD_HEADING_BYTES_MAX 100
#define BOLD_HEADING_LEVEL 6
#define ENTRIES_BYTES_MAX (64u << 10) /* Further entries declare no headings. */

void word_flow__init(struct word_flow *f, struct markup *out)
{
    *f = (struct word_flow){ .out = out };
    buf_init(&f->code, WORD_TEXT_BYTES_MAX);
    buf_init(&f->notes, WORD_TEXT_BYTES_MAX);
    buf_init(&f->cell, WORD_TEXT_BYTES_MAX);
    buf_init(&f->entries, ENTRIES_BYTES_MAX);
    grid__init(&f->grid);
}

void word_flow__release(struct word_flow *f)
{
    buf_release(&f->code);
    buf_release(&f->notes);
    buf_release(&f->cell);
    buf_release(&f->entries);
    grid__release(&f->grid);
}

void word_flow__note(struct word_flow *f, struct word_paragraph *p, struct slice note)
{
    f->notes_len++;
    buf_printf(&p->text, "[%u]", f->notes_len);
    buf_printf(&f->notes, "[%u] %.*s\n", f->notes_len, (int)note.len, note.data);
}

void word_flow__link(struct word_paragraph *p, size_t begin, struct slice address)
{
    assert(begin <= p->text.len);
    const struct slice text = buf_part(&p->text, begin, p->text.len - begin);
    address = line_from(address, line_begins(address, "mailto:") ? strlen("mailto:") : 0);
    if (address.len > 0 && text.len > 0 &&
        memmem(text.data, text.len, address.data, address.len) == NULL) {
        buf_printf(&p->text, " (%.*s)", (int)address.len, address.data);
    }
}

void word_flow__end_code(struct word_flow *f)
{
    if (f->code.len > 0) {
        markup_lines(f->out, buf_slice(&f->code));
        buf_reset(&f->code);
    }
}

/* People who know no styles write their headings in bold, or underline them. */
static bool is_bold_heading(const struct word_paragraph *p)
{
    return p->bold == p->text.len && p->style.list == 0 && heading_style_fits(buf_slice(&p->text));
}

/* Returns the level that the table of contents gives this text, once; 0: none. */
static int take_entry(struct word_flow *f, struct slice text)
{
    char wanted[BOLD_HEADING_BYTES_MAX + 3];
    const int len = snprintf(wanted, sizeof(wanted), "\t%.*s\n", (int)text.len, text.data);
    char *at = f->entries.len == 0 || text.len > BOLD_HEADING_BYTES_MAX
                   ? NULL
                   : memmem(f->entries.data, f->entries.len - 1, wanted, (size_t)len);
    if (at == NULL) {
        return 0;
    }
    *at = '\n';
    return at[len] >= '1' && at[len] <= '9' ? at[len] - '0' : 1;
}

static void write_outside(struct word_flow *f, struct word_paragraph *p, const char *marker,
                          bool is_item)
{
    struct slice text = buf_slice(&p->text);
    if (p->style.role == DOCX_CODE) {
        buf_append_slice(&f->code, text);
        buf_append_char(&f->code, '\n');
        return;
    }
    word_flow__end_code(f);
    const int listed = take_entry(f, line_trim(text));
    p->style.heading = p->style.heading == 0 ? listed : p->style.heading;
    const bool is_guessed = p->style.heading == 0 && is_bold_heading(p);
    /* Contracts number whole paragraphs by the styles of headings. */
    const bool is_text = text.len > BOLD_HEADING_BYTES_MAX || memchr(text.data, ';', text.len) ||
                         line_ends_with_any(line_trim(text), ".,:");
    p->style.heading = is_guessed ? BOLD_HEADING_LEVEL : is_item && is_text ? 0 : p->style.heading;
    if (p->style.heading > 0) {
        struct buf heading;
        buf_init(&heading, WORD_TEXT_BYTES_MAX);
        buf_printf(&heading, "%s%s%.*s", marker, marker[0] == '\0' ? "" : " ", (int)text.len,
                   text.data);
        markup_heading(f->out, p->style.heading < 6 ? (unsigned)p->style.heading : 6,
                       buf_slice(&heading));
        buf_release(&heading);
    } else if (is_item) {
        markup_item(f->out, (unsigned)p->style.level + 1, slice_from_str(marker), text);
    } else {
        markup_paragraph(f->out, text);
    }
    if (p->style.heading > 0 || (p->bold > 0 && !is_item)) {
        const bool is_declared = p->style.heading > 0 && !is_guessed;
        markup_style(f->out,
                     is_declared ? STYLE(UINT8_MAX, p->style.heading)
                                 : STYLE(p->half_points, p->look),
                     is_guessed);
    }
}

static void write_in_cell(struct word_flow *f, const struct word_paragraph *p, const char *marker)
{
    if (f->cell.len > 0 && f->cell.data[f->cell.len - 1] != '\n') {
        buf_append_char(&f->cell, '\n');
    }
    if (marker[0] != '\0') {
        buf_printf(&f->cell, "%s ", marker);
    }
    buf_append_slice(&f->cell, buf_slice(&p->text));
}

/* People use the styles of a table of contents for other text too, which has no page number. */
static bool keep_entry(struct word_flow *f, const struct word_paragraph *p)
{
    struct slice text = line_trim(buf_slice(&p->text));
    const size_t len = text.len;
    while (text.len > 0 && strchr("0123456789ivx", text.data[text.len - 1]) != NULL) {
        text.len--;
    }
    const bool is_entry = p->style.role == DOCX_CONTENTS && text.len > 0 && text.len < len &&
                          strchr("\t .-", text.data[text.len - 1]) != NULL;
    if (is_entry && f->entries.len + len + strlen("\t\n1") < ENTRIES_BYTES_MAX) {
        text = line_trim(text);
        buf_printf(&f->entries, "\t%.*s\n%c", (int)text.len, text.data, p->style.entry_level);
        f->rc = f->rc == SHOAL_OK ? f->entries.failed : f->rc;
    }
    return is_entry;
}

bool word_flow__paragraph(struct word_flow *f, struct word_paragraph *p)
{
    char marker[DOCX_MARKER_MAX] = "";
    const bool is_bold = p->bold == p->text.len;
    styled_resolve(&p->text, 0);
    p->bold = is_bold ? p->text.len : 0;
    f->rc = f->rc == SHOAL_OK ? p->text.failed : f->rc;
    const bool is_empty = line_is_blank(buf_slice(&p->text)) && p->style.role != DOCX_CODE;
    if (keep_entry(f, p) || (is_empty && !p->counts_if_empty)) {
        return false;
    }
    const unsigned level = p->style.level < 0 ? 0 : (unsigned)p->style.level;
    const bool is_item = p->style.list > 0 &&
                         docx_lists__next(&f->lists, p->style.list, level, marker);
    if (is_empty) { /* Its number may be all that it says: "Exhibit A". */
        buf_reset(&p->text);
        buf_append_str(&p->text, marker);
        marker[0] = '\0';
        if (p->text.len == 0) {
            return false;
        }
    }
    if (f->tables > 0) {
        write_in_cell(f, p, marker);
    } else {
        write_outside(f, p, marker, is_item && !is_empty);
    }
    return true;
}

void word_flow__table(struct word_flow *f)
{
    word_flow__end_code(f);
    if (f->rc == SHOAL_OK) {
        f->rc = grid__write(&f->grid, f->out, slice_make(NULL, 0),
                            f->header_rows > 0 ? f->header_rows : GRID_LOOK);
    }
    f->header_rows = 0;
    markup_paragraphs(f->out, &f->notes);
}
