#include "extract/pdf/pdf_flow.h"

#include "base/scan.h"
#include "extract/letter.h"
#include "extract/pdf/pdf_text.h"
#include "text/shown_text.h"
#include "text/styled.h"

#include <assert.h>
#include <math.h>

#define TEXT_BYTES_MAX (64u << 20)
#define SAME_SIZE 0.08f     /* of the size: fonts that differ less are one */
#define NEXT_LINE 1.35f     /* usual distances between lines: a paragraph ends at more */
#define INDENT 0.9f         /* sizes */
#define NARROW 15.0f        /* sizes: too little for a column of prose */
#define LINE_BOXES_MAX 1000 /* further lines of a block share one box in each column */
#define TERM_BYTES_MAX 80
#define TERM_WORDS_MAX 6
#define TERMS_MAX 12                 /* that share a definition */
#define TERM_WIDTH_MAX 0.8f          /* of its column */
#define DEFINITION_INDENT_MAX 6.0f   /* sizes */
#define DEFINITION_DISTANCE_MAX 2.2f /* usual distances between lines */
#define LABEL_WORDS_MAX 3
#define FIELD_SIZE_MAX 1.3f /* of the text's size: "Title: President" under a signature */
#define TITLE_SIZE_MIN 1.5f /* of the text's size; an address is not as large */
#define BOLD_HEADING_BYTES_MAX 120
#define LOWER_HEADING_BYTES_MAX 30 /* that begins with a small letter: "set terminal" */

void pdf_flow__init(struct pdf_flow *flow, struct markup *out, const struct pdf_file *file)
{
    *flow = (struct pdf_flow){ .out = out, .file = file, .definition_x = INFINITY };
    buf_init(&flow->term.text, TEXT_BYTES_MAX);
    buf_init(&flow->term.boxes, TEXT_BYTES_MAX);
    buf_init(&flow->text, TEXT_BYTES_MAX);
    buf_init(&flow->boxes, TEXT_BYTES_MAX);
}

void pdf_flow__release(struct pdf_flow *flow)
{
    buf_release(&flow->term.text);
    buf_release(&flow->term.boxes);
    buf_release(&flow->text);
    buf_release(&flow->boxes);
}

/* --- what a line looks like ------------------------------------------------------------------- */

/* Had the first word of this line had room on the last one? Then the author broke the line. */
static bool is_broken_by_hand(const struct pdf_line *last, const struct pdf_line *line)
{
    const char *blank = memchr(line->text.data, ' ', line->text.len);
    size_t word = blank == NULL ? line->text.len : (size_t)(blank - line->text.data);
    float width = (line->x1 - line->x0) * (float)word / (float)line->text.len;
    float room = last->is_right_to_left ? last->x0 - last->column_left
                                        : last->column_right - last->x1;
    return room > width + line->size;
}

/* --- terms and definitions -------------------------------------------------------------------- */

static bool is_like_term(const struct pdf_line *line)
{
    bool is_number;
    const float column = line->column_right - line->column_left;
    return line->text.len <= TERM_BYTES_MAX &&
           shown_text_count_words(line->text) <= TERM_WORDS_MAX &&
           line->x1 - line->column_left < TERM_WIDTH_MAX * column && !line->is_right_to_left &&
           !pdf_text__ends_sentence(line->text) && !line_ends_with_any(line->text, ",{\\") &&
           pdf_text__find_marker(line->text, &is_number) == 0;
}

/* Tells whether a line that begins at x is at the edge or indented from it, and in its column. */
static bool is_under(float edge, float x, float size)
{
    return x > edge - INDENT * size && x < edge + DEFINITION_INDENT_MAX * size;
}

/* Tells whether the line may be the first of this term's definition. It may be on the next page. */
static bool begins_definition(const struct pdf_flow *f, const struct pdf_line *term,
                              const struct pdf_line *line)
{
    bool is_number;
    const bool is_centered = fabsf(line->x0 + line->x1 - term->x0 - term->x1) < line->size;
    return line->advance == 0 && line->x0 > term->x0 + INDENT * line->size &&
           is_under(term->x0, line->x0, line->size) && !is_centered &&
           line->y - term->y < DEFINITION_DISTANCE_MAX * f->file->fonts.pitch * line->size &&
           fabsf(line->size - term->size) < 2 * SAME_SIZE * line->size &&
           pdf_text__is_prose(line->text) && pdf_text__find_marker(line->text, &is_number) == 0;
}

/* Tells whether the line is one more term of a word below those of the block under way. Some of
 * them may look like code and others not, and a page may end between them. */
static bool is_next_term(const struct pdf_flow *f, const struct pdf_line *line)
{
    return f->lines > 0 && f->may_be_terms && is_like_term(line) &&
           fabsf(line->x0 - f->item_x) < 1 && fabsf(line->size - f->last.size) < 0.1f &&
           line->is_bold == f->last.is_bold &&
           line->y - f->last.y < NEXT_LINE * f->file->fonts.pitch * line->size &&
           shown_text_count_words(line->text) == 1 &&
           shown_text_count_words(line_trim(buf_slice(&f->text))) == 1;
}

/* In a list without gaps only the indent shows where a definition begins and ends. */
static bool parts_definition(const struct pdf_flow *f, const struct pdf_line *line)
{
    if (f->may_define && line->x0 < f->item_x - INDENT * line->size) {
        return f->lines > 1 || is_broken_by_hand(&f->last, line);
    }
    return f->may_be_terms && is_broken_by_hand(&f->last, line) &&
           begins_definition(f, &f->last, line);
}

/* Updates what the block under way may be, before the line is added to it. */
static void note_terms(struct pdf_flow *f, const struct pdf_line *line)
{
    if (f->lines == 0) {
        f->may_be_terms = is_like_term(line);
        f->may_define = f->term.text.len > 0 && begins_definition(f, &f->term.last, line);
        return;
    }
    f->may_be_terms = f->may_be_terms && f->lines < TERMS_MAX && is_like_term(line) &&
                      fabsf(line->x0 - f->item_x) < 1 && is_broken_by_hand(&f->last, line);
    /* A paragraph may have only its first line indented. */
    f->may_define = f->may_define && (f->lines > 1 || line->y < f->last.y ||
                                      line->x0 > f->item_x - INDENT * line->size);
}

/* --- writing a block -------------------------------------------------------------------------- */

/* A label such as "Chapter 3." is too short to be a sentence. */
static bool is_sentence(struct slice text)
{
    return shown_text_count_words(text) > LABEL_WORDS_MAX && letter__last(text) == '.';
}

/* Items, sentences, remarks, addresses and values are no headings, whatever their font is. */
static bool is_body_text(const struct pdf_flow *f, struct slice text)
{
    bool is_number;
    size_t digits = 0;
    for (size_t i = f->label_len; i < text.len; i++) {
        digits += letter__is_digit((unsigned char)text.data[i]) || text.data[i] == '_';
    }
    const bool is_value = f->label_len > 0 &&
                          (digits > strlen("20242025") || 3 * digits >= text.len - f->label_len);
    const bool is_field = f->label_len > 0 && !f->is_bold &&
                          memchr(text.data, ' ',
                                 f->label_len < text.len ? f->label_len : text.len) == NULL &&
                          f->last.size < FIELD_SIZE_MAX * f->text_size;
    struct slice rest = text;
    const bool is_sentence_end = letter__is_lower(letter__take(&rest)) &&
                                 letter__last(text) == '.' && f->marker_len == 0;
    const bool is_address = f->lines > 2 && digits > 0 && fabsf(f->last.x0 - f->item_x) < 1;
    const bool is_long = shown_text_count_words(text) > 2 * LABEL_WORDS_MAX;
    return (pdf_text__find_marker(text, &is_number) > 0 && !is_number) ||
           pdf_text__is_choice(text) || f->last.is_sum || f->last.is_pasted || is_field ||
           pdf_text__is_remark(text) || is_sentence_end ||
           ((f->last.is_tabular || f->is_caption) && !f->is_larger) ||
           (pdf_text__is_prose(text) &&
            (is_sentence(text) || (is_long && line_ends_with_any(text, ",;:")))) ||
           ((is_value || is_address || f->is_attached) &&
            f->last.size < TITLE_SIZE_MIN * f->text_size);
}

/* Returns the level of a block that may be a heading. The others of its style decide that. */
static unsigned guess_level(const struct pdf_flow *f, struct slice text)
{
    if (text.len > PDF_HEADING_BYTES_MAX || f->lines > 4 || f->has_no_headings) {
        return 0;
    }
    bool says_something = false;
    bool has_capital = false;
    for (size_t i = 0; i < text.len; i++) {
        unsigned char c = (unsigned char)text.data[i];
        says_something |= (c | 0x20) >= 'a' || c >= 0x80;
        has_capital |= c >= 'A' && c <= 'Z';
    }
    struct slice rest = text;
    const bool is_keyword = !f->is_larger && !has_capital &&
                            f->item_x > f->last.column_left + INDENT * f->last.size;
    if (letter__is_lower(letter__take(&rest)) &&
        (text.len > LOWER_HEADING_BYTES_MAX || is_keyword)) {
        return 0; /* the middle of a sentence, or a keyword in an algorithm */
    }
    if (is_body_text(f, text)) {
        return 0;
    }
    const unsigned level = f->is_larger ? pdf_fonts__level(&f->file->fonts, f->last.size) : 0;
    if (!says_something || level > 0) {
        return says_something ? level : 0;
    }
    bool is_bold_heading = f->is_bold && f->lines <= 2 && text.len <= BOLD_HEADING_BYTES_MAX &&
                           f->last.size > (1 - SAME_SIZE) * f->file->fonts.size &&
                           strchr(".,;:", text.data[text.len - 1]) == NULL;
    return is_bold_heading ? (unsigned)f->file->fonts.headings_len + 1 : 0;
}

/* Lists that stand farther to the right lie in those before them. */
static unsigned item_depth(struct pdf_flow *f)
{
    float near = INDENT * f->last.size;
    while (f->depths_len > 0 && f->depths[f->depths_len - 1] > f->item_x + near / 2) {
        f->depths_len--;
    }
    bool is_deeper = f->depths_len == 0 || f->depths[f->depths_len - 1] < f->item_x - near / 2;
    if (is_deeper && f->depths_len < PDF_FLOW_DEPTH) {
        f->depths[f->depths_len++] = f->item_x;
    }
    assert(f->depths_len > 0);
    return (unsigned)f->depths_len;
}

static void write_item(struct pdf_flow *f, struct slice text, unsigned outer_lists)
{
    assert(f->marker_len > 0 && f->marker_len < text.len);
    struct slice marker = slice_make(text.data, f->marker_len - 1);
    struct slice rest = slice_make(text.data + f->marker_len, text.len - f->marker_len);
    bool is_bullet = marker.len == 1 || (unsigned char)marker.data[0] >= 0x80;
    markup_item(f->out, outer_lists + item_depth(f), is_bullet ? SLICE_LIT("") : marker, rest);
}

/* Takes away the blanks that all lines begin with. */
static void write_code(struct pdf_flow *f, struct slice text)
{
    struct buf out;
    buf_init(&out, TEXT_BYTES_MAX);
    size_t common = SIZE_MAX;
    for (int pass = 0; pass < 2; pass++) {
        struct slice rest = text;
        while (rest.len > 0) {
            const char *end = memchr(rest.data, '\n', rest.len);
            size_t len = end == NULL ? rest.len : (size_t)(end - rest.data) + 1;
            size_t blanks = 0;
            while (blanks < len && rest.data[blanks] == ' ') {
                blanks++;
            }
            if (pass == 0 && rest.data[0] != '\n') {
                common = blanks < common ? blanks : common;
            } else if (pass == 1) {
                size_t cut = common < blanks ? common : blanks;
                buf_append(&out, rest.data + cut, len - cut);
            }
            rest = slice_make(rest.data + len, rest.len - len);
        }
    }
    markup_lines(f->out, buf_slice(&out));
    buf_release(&out);
}

static struct markup_box box_around(struct markup_box a, struct markup_box b)
{
    return (struct markup_box){ a.page,
                                pdf_min(a.left, b.left),
                                pdf_min(a.top, b.top),
                                pdf_max(a.right, b.right),
                                pdf_max(a.bottom, b.bottom),
                                0 };
}

void pdf_flow__end_text(struct buf *text, size_t begin)
{
    if (letter__last(buf_part(text, begin, text->len - begin)) == LETTER_SOFT_HYPHEN) {
        text->len -= 2;
        buf_append_char(text, '-');
    }
    styled_resolve(text, begin);
}

static void write_place(struct pdf_flow *f, uint32_t page, const struct buf *boxes)
{
    const struct markup_box *list = (const void *)boxes->data;
    markup_page(f->out, page);
    for (size_t i = 0; i < boxes->len / sizeof(*list); i++) {
        markup_box(f->out, list[i]);
    }
}

/* Lets the block under way wait as the term, and gives its place the term's empty buffers. */
static void keep_term(struct pdf_flow *f)
{
    const struct pdf_term empty = f->term;
    assert(empty.text.len == 0);
    f->term = (struct pdf_term){ f->text, f->boxes, f->text_page, f->last };
    f->text = empty.text;
    f->boxes = empty.boxes;
}

/* Writes the lines that waited, if any, as the paragraph or code that they turned out to be. */
static void write_lone_term(struct pdf_flow *f)
{
    struct pdf_term *t = &f->term;
    if (t->text.len == 0) {
        return;
    }
    write_place(f, t->page, &t->boxes);
    if (t->last.advance > 0) {
        write_code(f, buf_slice(&t->text));
    } else {
        markup_paragraph(f->out, buf_slice(&t->text));
    }
    buf_reset(&t->text);
    buf_reset(&t->boxes);
}

/* Writes the terms that waited and the block under way as one item. */
static void write_definition(struct pdf_flow *f)
{
    struct buf item;
    buf_init(&item, 2 * TEXT_BYTES_MAX);
    struct markup_box *box = (void *)f->term.boxes.data;
    const struct markup_box *end = box + f->term.boxes.len / sizeof(*box);
    for (struct text_lines l = lines_of(buf_slice(&f->term.text)); lines_next(&l);) {
        if (!line_is_blank(l.line)) {
            buf_append_str(&item, item.len > 0 ? ", " : "");
            buf_append_slice(&item, line_trim(l.line));
        }
    }
    buf_append_str(&item, ": ");
    const uint32_t shift = (uint32_t)item.len;
    for (; box < end; box++) {
        box->end = box + 1 < end && box->end < shift ? box->end : shift;
    }
    box = (void *)f->boxes.data;
    for (end = box + f->boxes.len / sizeof(*box); box < end; box++) {
        box->end = shift + (box->end > 0 ? box->end : (uint32_t)f->text.len);
    }
    buf_append_slice(&item, buf_slice(&f->text));
    write_place(f, f->term.page, &f->term.boxes);
    write_place(f, f->term.page, &f->boxes);
    markup_item(f->out, 1, SLICE_LIT(""), buf_slice(&item));
    buf_release(&item);
    buf_reset(&f->term.text);
    buf_reset(&f->term.boxes);
    f->definition_x = f->item_x;
    f->depths_len = 0;
}

static bool has_value(const struct pdf_flow *f)
{
    return f->label_len > 0 && f->label_len < f->text.len &&
           strchr(" \n", f->text.data[f->label_len]) != NULL;
}

static uint32_t style_of(const struct pdf_flow *f, struct slice text)
{
    bool has_lower = false;
    while (text.len > 0 && !has_lower) {
        has_lower = letter__is_lower(letter__take(&text));
    }
    /* The sizes that OCR tells vary from line to line. */
    const float size = f->page->is_ocr ? f->file->fonts.size : pdf_min(f->last.size, 1000);
    return STYLE(2 * size + 0.5f, f->last.font) | (has_lower ? 0 : STYLE_CAPITALS);
}

static void write_block(struct pdf_flow *f)
{
    struct markup_box *boxes = (void *)f->boxes.data;
    const size_t boxes_len = f->boxes.len / sizeof(*boxes);
    if (boxes_len > 1) {
        boxes[boxes_len - 1].end = (uint32_t)f->text.len;
    }
    pdf_flow__end_text(&f->text, 0);
    struct slice text = buf_slice(&f->text);
    const bool may_guess = f->last.heading == 0 && f->last.advance == 0 && boxes_len > 0;
    const unsigned level = may_guess ? guess_level(f, text) : f->last.heading;
    f->follows_heading = level > 0;
    if (level == 0 && f->may_define) {
        write_definition(f);
        return;
    }
    write_lone_term(f);
    const bool is_defining = level == 0 && is_under(f->definition_x, f->item_x, f->last.size) &&
                             f->last.x0 > f->definition_x - INDENT * f->last.size;
    f->definition_x = is_defining ? f->definition_x : INFINITY;
    if (level > 0) {
        write_place(f, f->text_page, &f->boxes);
        markup_heading(f->out, level < 6 ? level : 6, text);
        markup_style(f->out, style_of(f, text), may_guess);
        f->depths_len = 0;
        return;
    }
    if (f->may_be_terms && !has_value(f) && !is_defining && text.len > 0) {
        keep_term(f);
        return;
    }
    write_place(f, f->text_page, &f->boxes);
    if (f->marker_len > 0 && text.len > f->marker_len) {
        write_item(f, text, is_defining ? 1 : 0);
        return;
    }
    if (is_defining) {
        markup_within_item(f->out);
    }
    if (f->last.advance > 0) {
        write_code(f, text);
    } else if (has_value(f)) {
        markup_labelled(f->out, line_strip(slice_make(text.data, f->label_len), ": "),
                        line_strip(line_from(text, f->label_len), " \n"));
    } else {
        markup_paragraph(f->out, text);
        if (f->last.size < (1 - SAME_SIZE) * f->file->fonts.size) {
            markup_style(f->out, STYLE_SMALL, false);
        } else if ((f->is_bold || f->is_larger) && !f->is_caption && !f->last.is_tabular) {
            markup_style(f->out, style_of(f, text), false);
        }
    }
}

static void close_block(struct pdf_flow *f)
{
    if (f->lines > 0) {
        write_block(f);
        buf_reset(&f->text);
        buf_reset(&f->boxes);
        f->lines = 0;
    }
}

void pdf_flow__end_block(struct pdf_flow *f)
{
    close_block(f);
    write_lone_term(f);
    f->follows_heading = false;
}

void pdf_flow__begin_table(struct pdf_flow *f)
{
    pdf_flow__end_block(f);
    f->definition_x = INFINITY;
    markup_page(f->out, f->page->number);
}

bool pdf_flow__may_go_on(const struct pdf_flow *f)
{
    const struct pdf_line *last = &f->last;
    return f->lines > 0 && !pdf_text__ends_sentence(buf_slice(&f->text)) && !last->is_bold &&
           last->x1 - last->x0 >
               pdf_max(0.8f * (last->column_right - last->column_left), 15 * last->size);
}

/* --- lines to blocks -------------------------------------------------------------------------- */

/* Tells whether the block under way breaks off in the address of a link. */
static bool is_within_address(const struct pdf_flow *f)
{
    return letter__last(buf_slice(&f->text)) == LETTER_WORD_JOINER;
}

/* How wide a letter of this line is if the line is code; else 0. */
static float code_advance(const struct pdf_flow *f, const struct pdf_line *line)
{
    bool is_next = f->lines > 0 && line->y > f->last.y &&
                   line->y - f->last.y < NEXT_LINE * f->file->fonts.pitch * line->size;
    if (is_next && f->last.advance > 0 && line->text.len <= 3) {
        return f->last.advance; /* a bracket alone */
    }
    bool wraps = is_next && f->last.advance == 0 && !pdf_text__ends_sentence(buf_slice(&f->text)) &&
                 !is_broken_by_hand(&f->last, line);
    return wraps || pdf_fonts__level(&f->file->fonts, line->size) > 0 ? 0 : line->advance;
}

/* Behind the end of a column or page. */
static bool goes_on(const struct pdf_flow *f, const struct pdf_line *line)
{
    struct slice before = buf_slice(&f->text);
    struct slice text = line->text;
    uint32_t first = letter__take(&text);
    uint32_t last = letter__last(before);
    return last == LETTER_SOFT_HYPHEN ||
           (!pdf_text__ends_sentence(before) && letter__is_lower(first)) || last == ',' ||
           (letter__is_unspaced(first) && !pdf_text__ends_sentence(before));
}

/* Tells whether a line with a marker of this length begins the item behind the one under way. Its
 * marker stands below that item's, and either counts on or is outdented from the line above. */
static bool is_next_item(const struct pdf_flow *f, const struct pdf_line *line, size_t marker)
{
    if (f->marker_len == 0 || fabsf(line->x0 - f->item_x) > INDENT * line->size) {
        return false;
    }
    const size_t last = marker - strlen("a) ");
    return line->x0 < f->last.x0 - INDENT * line->size ||
           (marker == f->marker_len && marker < f->text.len &&
            memcmp(line->text.data, f->text.data, last) == 0 &&
            line->text.data[last] == f->text.data[last] + 1);
}

/* A line of prose may have a colon too, but it is long or begins in lower case. */
static bool is_labelled(const struct pdf_line *line)
{
    struct slice rest = line->text;
    return line->advance == 0 && line->label_len > 0 &&
           (line->is_sum ||
            (!letter__is_lower(letter__take(&rest)) &&
             shown_text_count_words(line_from(line->text, line->label_len)) <= TERM_WORDS_MAX));
}

bool pdf_flow__takes(const struct pdf_flow *f, const struct pdf_line *line)
{
    const struct pdf_line *last = &f->last;
    bool is_number = false;
    float distance = (line->y - last->y) / line->size;
    if (fabsf(line->size - last->size) > SAME_SIZE * last->size ||
        (line->advance > 0) != (last->advance > 0)) {
        return false;
    }
    if (line->advance > 0) {
        return distance > 0 && distance < 3 * f->file->fonts.pitch;
    }
    struct slice before = buf_slice(&f->text);
    bool is_broken = is_broken_by_hand(last, line);
    const bool is_narrow = isinf(line->column_right) ||
                           line->column_right - line->column_left < NARROW * line->size;
    const bool follows_value = has_value(f) && f->lines == 1;
    const bool is_aside = distance > 0 && f->lines == 1 &&
                          last->x0 > line->x1 + NARROW * line->size;
    if (line->is_sum || last->is_sum || is_aside ||
        (is_labelled(line) && (is_broken || follows_value)) ||
        (follows_value && is_broken && line->x0 < last->x0 + line->size)) {
        return false;
    }
    if (f->label_len == before.len && is_narrow && distance > 0 && distance < PDF_PITCH_MAX &&
        pdf_text__find_marker(line->text, &is_number) == 0) {
        return true; /* The value stands under its label. */
    }
    /* A subheading may follow its heading without a gap. */
    if (line->is_bold && f->is_bold && is_broken &&
        (line->font != last->font || line->size < last->size - 0.4f)) {
        return false;
    }
    if (line->is_bold != last->is_bold && (is_broken || pdf_text__ends_sentence(before))) {
        return false;
    }
    size_t marker = pdf_text__find_marker(line->text, &is_number);
    if (pdf_text__is_choice(line->text)) {
        return false;
    }
    if (marker > 0 && (!is_number || pdf_text__ends_sentence(before) || is_broken ||
                       is_next_item(f, line, marker))) {
        return false;
    }
    if (distance <= 0 || distance > 10) {
        return !is_broken && goes_on(f, line);
    }
    if (distance > NEXT_LINE * f->file->fonts.pitch) {
        return false;
    }
    /* A line with the indent of the block's first one is centred only by chance. */
    const bool is_centered = fabsf(line->x0 + line->x1 - last->x0 - last->x1) < line->size &&
                             !(fabsf(line->x0 - f->item_x) < 1 && pdf_text__ends_sentence(before));
    const float indent = line->is_right_to_left ? last->x1 - line->x1 : line->x0 - last->x0;
    if (f->lines > 1 && indent > INDENT * line->size && !is_centered) {
        return false;
    }
    return !(pdf_text__ends_sentence(before) && is_broken);
}

static void append_code(struct pdf_flow *f, const struct pdf_line *line)
{
    if (f->lines > 0) {
        bool has_gap = line->y - f->last.y > 1.6f * f->file->fonts.pitch * line->size;
        buf_append_str(&f->text, has_gap ? "\n\n" : "\n");
    }
    float blanks = (line->x0 - line->column_left) / line->advance + 0.5f;
    for (int i = 0; i < (int)fminf(blanks, 200); i++) {
        buf_append_char(&f->text, ' ');
    }
    buf_append_slice(&f->text, line->text);
}

void pdf_flow__append_line(struct buf *text, size_t begin, struct slice line, char between,
                           const struct pdf_vocabulary *vocabulary)
{
    struct slice rest = line;
    uint32_t last = letter__last(buf_part(text, begin, text->len - begin));
    uint32_t first = letter__take(&rest);
    const bool is_range = last == '-' && letter__is_digit(first) && text->len > begin + 1 &&
                          text->data[text->len - 2] != ' ';
    if (last == LETTER_WORD_JOINER) {
        text->len -= 3;
    } else if (last == LETTER_SOFT_HYPHEN) {
        text->len -= 2;
        if (!letter__is_lower(first) || /* "US-ASCII", "2019-2023" */
            pdf_vocabulary__keeps_hyphen(vocabulary, buf_part(text, begin, text->len - begin),
                                         line)) {
            buf_append_char(text, '-');
        }
    } else if (last != 0 && (last != '/' || between == '\n') && !is_range &&
               !(letter__is_unspaced(last) && letter__is_unspaced(first))) {
        buf_append_char(text, between);
    }
    buf_append_slice(text, line);
}

/* The line has just been appended. The text of the box before it ends where it begins. */
static void add_box(struct pdf_flow *f, const struct pdf_line *line)
{
    const struct markup_box box = pdf_page__shown(
        f->page, f->turn, pdf_box__of_text(line->x0, line->x1, line->y, line->size));
    struct markup_box *boxes = (void *)f->boxes.data;
    const size_t len = f->boxes.len / sizeof(box);
    if (len >= LINE_BOXES_MAX && boxes[len - 1].page == box.page && line->y > f->last.y) {
        boxes[len - 1] = box_around(boxes[len - 1], box);
        return;
    }
    if (len > 0 && f->text.len > line->text.len) {
        boxes[len - 1].end = (uint32_t)(f->text.len - line->text.len);
    }
    buf_append(&f->boxes, &box, sizeof(box));
}

/* Tells whether the line stands right under a short label. A heading has room above it. */
static bool is_under_label(const struct pdf_flow *f, const struct pdf_line *line)
{
    const struct pdf_line *last = &f->last;
    return f->lines > 0 && f->label_len == f->text.len && line->y > last->y &&
           line->y - last->y < NEXT_LINE * line->size && fabsf(line->x0 - last->x0) < 1 &&
           last->x1 - last->x0 < NARROW * line->size;
}

/* PDFium marks the hyphen that divides a word only if the rest of the word is drawn next. */
static void soften_hyphen(struct pdf_flow *f, const struct pdf_line *line)
{
    struct slice rest = line->text;
    const bool is_distant = line->y < f->last.y || line->y - f->last.y > PDF_PITCH_MAX * line->size;
    if (is_distant && letter__last(buf_slice(&f->text)) == '-' &&
        letter__is_lower(letter__last(buf_part(&f->text, 0, f->text.len - 1))) &&
        letter__is_lower(letter__take(&rest))) {
        char bytes[LETTER_BYTES_MAX];
        f->text.len--;
        buf_append(&f->text, bytes, letter__put(bytes, LETTER_SOFT_HYPHEN));
    }
}

void pdf_flow__line(struct pdf_flow *f, const struct pdf_line *next)
{
    struct pdf_line line = *next;
    if (line.text.len == 0) {
        return;
    }
    const bool ends_address = is_within_address(f) && line.y > f->last.y &&
                              line.y - f->last.y < PDF_PITCH_MAX * line.size;
    if (line.heading != f->last.heading) {
        close_block(f);
    }
    const bool is_bound = ends_address || is_next_term(f, &line) || line.heading > 0;
    line.advance = line.heading > 0 ? 0 : is_bound ? f->last.advance : code_advance(f, &line);
    const bool is_attached = is_under_label(f, &line);
    if (f->lines > 0 && !is_bound && (!pdf_flow__takes(f, &line) || parts_definition(f, &line))) {
        close_block(f);
    }
    note_terms(f, &line);
    if (f->lines == 0) {
        bool is_number;
        f->text_page = f->page->number;
        f->marker_len = line.advance > 0 ? 0 : pdf_text__find_marker(line.text, &is_number);
        f->item_x = line.x0;
        f->is_caption = line.is_caption;
        f->is_attached = is_attached && !f->follows_heading;
        f->label_len = is_labelled(&line) ? line.label_len : 0;
        const bool is_value = f->last.label_len > 0 && line.size == f->last.size &&
                              fabsf(line.y - f->last.y) < NEXT_LINE * line.size;
        f->is_larger = line.size > (1 + SAME_SIZE) * f->text_size && !is_value;
    }
    if (line.advance > 0 && !is_within_address(f)) {
        append_code(f, &line);
    } else {
        soften_hyphen(f, &line);
        const char between = f->lines > 0 && is_broken_by_hand(&f->last, &line) ? '\n' : ' ';
        pdf_flow__append_line(&f->text, 0, line.text, between, &f->file->vocabulary);
    }
    add_box(f, &line);
    f->is_bold = line.is_bold && (f->lines == 0 || f->is_bold);
    f->lines++;
    f->last = line;
    f->last.text = slice_make(NULL, 0); /* the page's */
}
