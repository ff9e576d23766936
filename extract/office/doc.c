/* Word 97 to 2003 (.doc), and the bare text of Word 6 and 95.
 *
 * Control characters give the text its structure: they end paragraphs and cells, and enclose
 * fields, which have an instruction and then the result that is shown. A row ends with a paragraph
 * of its own, which alone says where its cells stand. Text boxes are written behind the main text.
 */
#include "base/scan.h"
#include "extract/attachment.h"
#include "extract/encoding.h"
#include "extract/letter.h"
#include "extract/office/binary.h"
#include "extract/office/doc_file.h"
#include "extract/office/edge_table.h"
#include "extract/office/margins.h"
#include "extract/office/word_flow.h"

#define FIELDS_MAX 32 /* in one another; of deeper ones all is shown */
#define CELL_FORMAT_BYTES 20

enum doc_character {
    DOC_OBJECT = 0x01,
    DOC_CELL_END = 0x07,
    DOC_LINE_BREAK = 0x0B,
    DOC_PAGE_BREAK = 0x0C,
    DOC_PARAGRAPH_END = 0x0D,
    DOC_COLUMN_BREAK = 0x0E,
    DOC_FIELD_BEGIN = 0x13,
    DOC_FIELD_RESULT = 0x14,
    DOC_FIELD_END = 0x15,
    DOC_HYPHEN = 0x1E,
};

struct doc_field {
    size_t instruction; /* where it begins in `instructions` */
    size_t result;      /* where it begins in the paragraph */
    bool has_result;
};

/* The main text, or a note that it refers to. */
struct doc_reading {
    struct word_paragraph paragraph;
    struct doc_field fields[FIELDS_MAX];
    size_t fields_len;
    struct buf instructions;
    bool has_notes;
};

struct doc {
    struct doc_file file;
    struct word_flow flow;
    struct edge_table table;
    size_t rows;
    size_t row_begin;       /* the first cell of the row under way */
    uint32_t next_notes[2]; /* of the footnotes and of the endnotes */
    size_t note_characters;
};

static uint32_t character_at(const struct doc *d, uint32_t at)
{
    return binary__u16(buf_slice(&d->file.text), 2 * (size_t)at);
}

/* --- fields ----------------------------------------------------------------------------------- */

/* Returns the field whose instruction the text belongs to, or NULL if it is shown. */
static const struct doc_field *open_instruction(const struct doc_reading *r)
{
    for (size_t i = r->fields_len < FIELDS_MAX ? r->fields_len : FIELDS_MAX; i-- > 0;) {
        if (!r->fields[i].has_result) {
            return &r->fields[i];
        }
    }
    return NULL;
}

/* Returns what follows a text with its length before it and a NUL behind it. */
static struct slice behind_text(struct slice data)
{
    return binary__from(data, 4 + 2 * (size_t)binary__u16(data, 0));
}

/* FFData: the tick of a check box, or the entry that was chosen from a list. */
static void put_answer(struct doc_reading *r, struct doc_run run)
{
    enum { CHECK_BOX = 1, LIST = 2, AS_DEFAULT = 25, TEXTS_BEFORE_LIST = 5 };
    const uint32_t type = binary__u16(run.field, 4) & 3;
    struct slice rest = behind_text(binary__from(run.field, 10));
    uint32_t choice = binary__u16(run.field, 4) >> 2 & 0x1F;
    choice = choice == AS_DEFAULT ? binary__u16(rest, 0) : choice;
    run.format &= RUN_DELETED | STYLED_STRUCK; /* the character that has the data may be hidden */
    if (type == CHECK_BOX) {
        run__append(&r->paragraph.text, run.format,
                    slice_from_str(choice != 0 ? RUN_TICKED : RUN_UNTICKED));
    }
    rest = binary__from(rest, 2);
    for (size_t i = 0; i < TEXTS_BEFORE_LIST; i++) {
        rest = behind_text(rest);
    }
    if (type != LIST || choice >= binary__u16(rest, 2) || choice >= AS_DEFAULT) {
        return;
    }
    for (rest = binary__from(rest, 6); choice > 0; choice--) {
        rest = binary__from(rest, 2 + 2 * (size_t)binary__u16(rest, 0));
    }
    run__append_utf16(&r->paragraph.text, run.format,
                      binary__part(rest, 2, 2 * (size_t)binary__u16(rest, 0)));
}

/* HYPERLINK "address" has its text as the result. EQ \o(\s\up 9(reading),base) has none, and is how
 * Word sets a reading above Chinese characters. */
static void end_field(struct doc_reading *r, const struct doc_field *field)
{
    const struct slice instruction = line_trim(
        binary__from(buf_slice(&r->instructions), field->instruction));
    const char *comma = instruction.len == 0 ? NULL
                                             : memrchr(instruction.data, ',', instruction.len);
    if (line_begins(instruction, "HYPERLINK \"") && field->has_result) {
        struct slice address = line_from(instruction, strlen("HYPERLINK \""));
        const char *quote = memchr(address.data, '"', address.len);
        address.len = quote == NULL ? address.len : (size_t)(quote - address.data);
        word_flow__link(&r->paragraph, field->result, address);
    } else if (line_begins(instruction, "EQ \\* jc") && comma != NULL) {
        buf_append_slice(
            &r->paragraph.text,
            line_strip(line_from(instruction, (size_t)(comma - instruction.data)), ",)"));
    }
    r->instructions.len = field->instruction;
}

static void put_control(struct doc_reading *r, uint32_t character, struct doc_run run)
{
    struct doc_field *field = r->fields_len > 0 && r->fields_len <= FIELDS_MAX
                                  ? &r->fields[r->fields_len - 1]
                                  : NULL;
    if (character == DOC_FIELD_BEGIN) {
        if (r->fields_len++ < FIELDS_MAX) {
            r->fields[r->fields_len - 1] = (struct doc_field){ .instruction = r->instructions.len };
        }
    } else if (character == DOC_FIELD_RESULT && field != NULL) {
        field->has_result = true;
        field->result = r->paragraph.text.len;
    } else if (character == DOC_FIELD_END && r->fields_len > 0) {
        if (field != NULL) {
            end_field(r, field);
        }
        r->fields_len--;
    } else if (character == DOC_OBJECT && binary__u32(run.field, 0) == UINT32_MAX) {
        put_answer(r, run);
    } else if (open_instruction(r) == NULL) {
        const char *text = character == '\t'               ? "\t"
                           : character == DOC_LINE_BREAK   ? "\n"
                           : character == DOC_COLUMN_BREAK ? " "
                           : character == DOC_HYPHEN       ? "-"
                                                           : "";
        run__append(&r->paragraph.text, run.format & ~(RUN_FONT | RUN_POSITION),
                    slice_from_str(text));
    }
}

/* --- paragraphs ------------------------------------------------------------------------------- */

static void read_lines(struct doc *d, uint32_t begin, uint32_t end, char joint, struct buf *out);

/* Returns the next character from `at` on that refers to a note. The marks come in order. */
static uint32_t next_mark(struct doc *d, size_t kind, uint32_t at)
{
    const struct slice marks = doc_file__table(&d->file,
                                               kind == 0 ? DOC_FOOTNOTE_MARKS : DOC_ENDNOTE_MARKS);
    for (; d->next_notes[kind] < marks.len / 6; d->next_notes[kind]++) {
        if (binary__u32(marks, 4 * (size_t)d->next_notes[kind]) >= at) {
            return binary__u32(marks, 4 * (size_t)d->next_notes[kind]);
        }
    }
    return UINT32_MAX;
}

static void put_note(struct doc *d, struct doc_reading *r, size_t kind)
{
    const uint32_t *story = &d->file.stories[kind == 0 ? DOC_FOOTNOTES : DOC_ENDNOTES];
    const struct slice texts = doc_file__table(&d->file,
                                               kind == 0 ? DOC_FOOTNOTE_TEXTS : DOC_ENDNOTE_TEXTS);
    const uint32_t begin = binary__u32(texts, 4 * (size_t)d->next_notes[kind]);
    const uint32_t end = binary__u32(texts, 4 * (size_t)d->next_notes[kind] + 4);
    if (begin >= end || end > story[1] - story[0] || d->note_characters > d->file.text.len) {
        return; /* the notes of a damaged file may all have the same long text */
    }
    struct buf note;
    buf_init(&note, WORD_TEXT_BYTES_MAX);
    d->note_characters += end - begin;
    read_lines(d, story[0] + begin, story[0] + end, ' ', &note);
    if (!line_is_blank(buf_slice(&note))) {
        word_flow__note(&d->flow, &r->paragraph, line_trim(buf_slice(&note)));
    }
    buf_release(&note);
}

/* Puts the characters from `at` on up to the next control character, and returns where that is. */
static uint32_t put_letters(struct doc *d, struct doc_reading *r, uint32_t at, struct doc_run run)
{
    uint32_t end = at;
    while (end < run.end && character_at(d, end) >= ' ' && (run.symbol == 0 || end == at)) {
        end++;
    }
    const uint16_t symbol = (uint16_t)run.symbol;
    const struct slice units = run.symbol != 0 ? slice_make(&symbol, sizeof(symbol))
                                               : buf_part(&d->file.text, 2 * (size_t)at,
                                                          2 * (size_t)(end - at));
    const size_t before = r->paragraph.text.len;
    if (open_instruction(r) != NULL) {
        letter__append_utf16(&r->instructions, units);
    } else {
        run__warn_if_hidden(d->flow.out, run.format, units);
        run__append_utf16(&r->paragraph.text, run.format, units);
    }
    r->paragraph.bold += (run.format & RUN_BOLD) != 0 ? r->paragraph.text.len - before : 0;
    return end;
}

static void put_run(struct doc *d, struct doc_reading *r, uint32_t at, struct doc_run run)
{
    const uint32_t end = run.end;
    while (at < end) {
        const uint32_t footnote = r->has_notes ? next_mark(d, 0, at) : UINT32_MAX;
        const uint32_t endnote = r->has_notes ? next_mark(d, 1, at) : UINT32_MAX;
        const uint32_t mark = footnote < endnote ? footnote : endnote;
        run.end = mark < end ? mark : end;
        if (mark == at) {
            if ((run.format & (RUN_HIDDEN | RUN_DELETED)) == 0) {
                put_note(d, r, mark == footnote ? 0 : 1);
            }
            at++;
        } else if (character_at(d, at) < ' ') {
            put_control(r, character_at(d, at++), run);
        } else {
            at = put_letters(d, r, at, run);
        }
    }
}

/* Reads the paragraph that begins at *at into r->paragraph, and moves *at behind its mark. */
static struct doc_paragraph_format read_paragraph(struct doc *d, struct doc_reading *r,
                                                  uint32_t *at, uint32_t end)
{
    uint32_t mark = *at;
    while (mark < end && character_at(d, mark) != DOC_PARAGRAPH_END &&
           character_at(d, mark) != DOC_CELL_END && character_at(d, mark) != DOC_PAGE_BREAK) {
        mark++;
    }
    const struct doc_paragraph_format format = doc_format__paragraph(&d->file,
                                                                     mark < end ? mark : end - 1);
    r->paragraph.text.len = 0;
    r->paragraph.style = format.style;
    r->paragraph.bold = 0;
    for (size_t i = 0; i < r->fields_len && i < FIELDS_MAX; i++) {
        r->fields[i].result = 0;
    }
    while (*at < mark) {
        struct doc_run run = doc_format__run(&d->file, *at, format.style.run);
        run.end = run.end > *at && run.end < mark ? run.end : mark;
        put_run(d, r, *at, run);
        *at = run.end;
    }
    *at = mark + 1;
    return format;
}

static void begin_reading(struct doc_reading *r, bool has_notes)
{
    *r = (struct doc_reading){ .has_notes = has_notes };
    buf_init(&r->paragraph.text, WORD_TEXT_BYTES_MAX);
    buf_init(&r->instructions, WORD_TEXT_BYTES_MAX);
}

static void end_reading(struct doc_reading *r)
{
    buf_release(&r->paragraph.text);
    buf_release(&r->instructions);
}

/* Appends the paragraphs of a note or a header, each with the joint behind it. */
static void read_lines(struct doc *d, uint32_t begin, uint32_t end, char joint, struct buf *out)
{
    struct doc_reading r;
    begin_reading(&r, false);
    while (begin < end) {
        (void)read_paragraph(d, &r, &begin, end);
        styled_resolve(&r.paragraph.text, 0);
        buf_append_slice(out, buf_slice(&r.paragraph.text));
        buf_append_char(out, joint);
    }
    end_reading(&r);
}

/* --- tables ----------------------------------------------------------------------------------- */

/* The row has the number of its cells, one edge more than that, and the format of each cell. */
static void end_row(struct doc *d, const struct doc_paragraph_format *format)
{
    enum { MERGED_LEFT = 0x02, MERGED_DOWN = 0x60, MERGED_ABOVE = 0x20 };
    struct edge_cell *cells = (void *)d->table.cells.data;
    const size_t len = d->table.cells.len / sizeof(*cells);
    const size_t count = binary__u8(format->row, 0);
    for (size_t i = 0; d->row_begin + i < len && len - d->row_begin <= count; i++) {
        struct edge_cell *cell = &cells[d->row_begin + i];
        const uint32_t flags = binary__u16(format->row, 3 + 2 * count + CELL_FORMAT_BYTES * i);
        const int64_t left = (int16_t)binary__u16(format->row, 1 + 2 * i);
        cell->left = i > 0 && left < cell[-1].left ? cell[-1].left : left;
        cell->right = (int16_t)binary__u16(format->row, 3 + 2 * i);
        cell->kind = cell->len > 0                           ? GRID_TEXT
                     : (flags & MERGED_DOWN) == MERGED_ABOVE ? GRID_ABOVE
                     : (flags & MERGED_LEFT) != 0            ? GRID_LEFT
                                                             : GRID_TEXT;
    }
    d->flow.header_rows += format->is_header_row && d->flow.header_rows == d->rows;
    d->row_begin = len;
    d->rows++;
}

static void end_cell(struct doc *d)
{
    edge_table__add(&d->table, (struct edge_cell){ .row = (int64_t)d->rows },
                    line_trim(buf_slice(&d->flow.cell)));
    buf_reset(&d->flow.cell);
}

static void end_table(struct doc *d)
{
    if (d->flow.cell.len > 0) {
        end_cell(d);
    }
    const enum shoal_err rc = edge_table__move(&d->table, GRID_TEXT, &d->flow.grid);
    d->flow.rc = d->flow.rc == SHOAL_OK ? rc : d->flow.rc;
    word_flow__table(&d->flow);
    d->rows = 0;
    d->row_begin = 0;
}

/* --- the file --------------------------------------------------------------------------------- */

static void write_story(struct doc *d, enum doc_story story)
{
    struct doc_reading r;
    const uint32_t end = d->file.stories[story + 1];
    begin_reading(&r, story == DOC_MAIN);
    for (uint32_t at = d->file.stories[story];
         at < end && d->flow.rc == SHOAL_OK && markup_is_wanted(d->flow.out);) {
        const struct doc_paragraph_format format = read_paragraph(d, &r, &at, end);
        const bool ends_cell = character_at(d, at - 1) == DOC_CELL_END;
        const uint32_t tables = format.tables > 0 ? format.tables : ends_cell;
        if (tables == 0 && d->flow.tables > 0) {
            end_table(d);
        }
        d->flow.tables = tables;
        if (word_flow__paragraph(&d->flow, &r.paragraph) && tables == 0) {
            markup_paragraphs(d->flow.out, &d->flow.notes);
        }
        if (r.paragraph.style.role == DOCX_TITLE) {
            markup_title(d->flow.out, buf_slice(&r.paragraph.text));
        }
        if (tables > 1 && (format.ends_row || format.ends_inner_cell)) {
            buf_append_str(&d->flow.cell, format.ends_row ? "\n" : " | ");
        } else if (ends_cell && format.ends_row) {
            end_row(d, &format);
        } else if (ends_cell) {
            end_cell(d);
        }
    }
    end_table(d);
    d->flow.tables = 0;
    end_reading(&r);
}

static void write_margins(struct doc *d)
{
    const uint32_t *stories = d->file.stories;
    struct margins margins;
    struct buf lines;
    margins__init(&margins);
    buf_init(&lines, WORD_TEXT_BYTES_MAX);
    read_lines(d, stories[DOC_HEADERS], stories[DOC_HEADERS + 1], '\n', &lines);
    read_lines(d, stories[DOC_HEADER_BOXES], stories[DOC_HEADER_BOXES + 1], '\n', &lines);
    margins__write(&margins, d->flow.out, buf_slice(&lines));
    buf_release(&lines);
    margins__release(&margins);
}

/* Leaves the text that is shown, with a newline for each paragraph or row. */
static void strip_controls(struct buf *text)
{
    size_t len = 0;
    bool is_instruction = false;
    for (size_t i = 0; i < text->len; i++) {
        const unsigned char c = (unsigned char)text->data[i];
        const bool ends_row = c == DOC_CELL_END && len > 0 && text->data[len - 1] == '\t';
        is_instruction = c == DOC_FIELD_BEGIN ||
                         (is_instruction && c != DOC_FIELD_RESULT && c != DOC_FIELD_END);
        if (ends_row || (c >= DOC_LINE_BREAK && c <= DOC_COLUMN_BREAK)) {
            text->data[len++] = '\n';
        } else if (!is_instruction && (c >= ' ' || c == '\t' || c == DOC_CELL_END)) {
            text->data[len++] = c == DOC_CELL_END ? '\t' : (char)c;
        }
    }
    text->len = len;
}

static enum shoal_err write_word_95(struct doc *d, struct errbuf *why)
{
    struct buf bytes;
    struct buf room;
    struct slice text = { NULL, 0 };
    buf_init(&bytes, COMPOUND_STREAM_BYTES_MAX);
    buf_init(&room, ENCODING_TEXT_BYTES_MAX);
    enum shoal_err rc = doc_file__text_95(&d->file, &bytes);
    strip_controls(&bytes);
    if (rc == SHOAL_OK && bytes.len > 0) {
        rc = encoding_read(d->flow.out, buf_slice(&bytes), SLICE_LIT(""), &room, &text, why);
    }
    for (struct text_lines l = lines_of(text); rc == SHOAL_OK && lines_next(&l);) {
        markup_paragraph(d->flow.out, l.line);
    }
    markup_warn(d->flow.out, "of a file of Word 6 or 95 the bare text is read, hidden and struck "
                             "words too: save it as .docx");
    buf_release(&bytes);
    buf_release(&room);
    return rc;
}

static enum shoal_err write_document(struct doc *d)
{
    TRY(doc_format__read_styles(&d->file));
    TRY(doc_list__read(&d->file, &d->flow.lists));
    write_margins(d);
    write_story(d, DOC_MAIN);
    write_story(d, DOC_BOXES);
    return d->flow.rc;
}

enum shoal_err compound__doc(struct compound *c, struct markup *out, struct errbuf *why)
{
    struct doc d = { .rows = 0 };
    word_flow__init(&d.flow, out);
    edge_table__init(&d.table);
    enum shoal_err rc = doc_file__open(&d.file, c, why);
    if (rc == SHOAL_OK) {
        compound__about(c, out);
        attachment__warn_embedded(out, compound__list(c, "ObjectPool", "_", NULL));
        const struct slice data = line_from(buf_slice(&d.file.data), 0);
        if (memmem(data.data, data.len, "\x89PNG", 4) != NULL ||
            memmem(data.data, data.len, "\xFF\xD8\xFF", 3) != NULL) {
            attachment__warn_picture(out, data.len);
        }
        rc = doc_file__is_word_95(&d.file) ? write_word_95(&d, why) : write_document(&d);
    }
    doc_file__release(&d.file);
    edge_table__release(&d.table);
    word_flow__release(&d.flow);
    return rc;
}
