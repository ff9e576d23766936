#include "extract/pdf/pdf_flow.h"

#include "extract/letter.h"
#include "text/styled.h"

#include <assert.h>
#include <math.h>

#define TEXT_BYTES_MAX (64u << 20)
#define SAME_SIZE 0.08f       /* of the size: fonts that differ less are one */
#define NEXT_LINE 1.35f       /* usual distances between lines: a paragraph ends at more */
#define INDENT 0.9f           /* sizes */
#define PITCH_MAX 2.6f        /* sizes from one line to the next, with double spacing */
#define LINE_BOXES_MAX 1000   /* further lines of a block share one box in each column */
#define HEADING_BYTES_MAX 250 /* in a larger font */
#define LABEL_WORDS_MAX 3
#define BOLD_HEADING_BYTES_MAX 120
#define LOWER_HEADING_BYTES_MAX 30 /* that begins with a small letter: "set terminal" */

void pdf_flow__init(struct pdf_flow *flow, struct markup *out, const struct pdf_file *file)
{
    *flow = (struct pdf_flow){ .out = out, .file = file };
    buf_init(&flow->text, TEXT_BYTES_MAX);
    buf_init(&flow->boxes, TEXT_BYTES_MAX);
    buf_init(&flow->heading, TEXT_BYTES_MAX);
}

void pdf_flow__release(struct pdf_flow *flow)
{
    buf_release(&flow->text);
    buf_release(&flow->boxes);
    buf_release(&flow->heading);
}

/* --- what a line looks like ------------------------------------------------------------------- */

static bool ends_sentence(struct slice text)
{
    while (text.len > 0 && strchr("\"')]", text.data[text.len - 1]) != NULL) {
        text.len--;
    }
    uint32_t last = letter__last(text);
    if (last == 0x201D || last == 0x2019) { /* closing quotes */
        text.len -= 3;
        last = letter__last(text);
    }
    return last == '.' || last == '!' || last == '?' || last == ':' || last == ';' ||
           last == 0x3002 || last == 0xFF1F || last == 0xFF01;
}

/* Bytes of "- ", "12. ", "b) ", "(iv) " at the beginning; 0: there is no marker. */
static size_t find_marker(struct slice text, bool *is_number)
{
    struct slice rest = text;
    uint32_t first = letter__take(&rest);
    *is_number = false;
    if (rest.len > 1 && rest.data[0] == ' ' &&
        (first == LETTER_BULLET || first == '-' || first == '*' || first == 0x2013 ||
         first == 0x2023 || first == 0x2043 || (first >= 0x25A0 && first < 0x2600) ||
         first == 0xB7 || first == 0x2217)) {
        return text.len - rest.len + 1;
    }
    *is_number = true;
    size_t at = first == '(';
    size_t begin = at;
    while (at < text.len && letter__is_digit((unsigned char)text.data[at])) {
        at++;
    }
    bool has_digits = at > begin;
    while (!has_digits && at < text.len && strchr("ivx", text.data[at]) != NULL) {
        at++;
    }
    at += at == begin && at < text.len && (text.data[at] | 0x20) >= 'a' &&
          (text.data[at] | 0x20) <= 'z';
    bool is_marker = at > begin && at - begin <= 3 && at + 2 < text.len &&
                     (text.data[at] == ')' || (text.data[at] == '.' && begin == 0)) &&
                     text.data[at + 1] == ' ';
    return is_marker ? at + 2 : 0;
}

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

/* --- writing a block -------------------------------------------------------------------------- */

/* "3.2.1 Scope" is on the third level; "4. Scope" may as well be an item of a list. */
static unsigned numbered_level(struct slice text)
{
    unsigned level = 0;
    size_t at = 0;
    while (at < text.len && letter__is_digit((unsigned char)text.data[at])) {
        while (at < text.len && letter__is_digit((unsigned char)text.data[at])) {
            at++;
        }
        level++;
        at += at < text.len && text.data[at] == '.';
    }
    return at < text.len && text.data[at] == ' ' && level > 1 ? level : 0;
}

static unsigned heading_level(struct pdf_flow *f, struct slice text)
{
    if (text.len > HEADING_BYTES_MAX || f->lines > 4 || f->has_no_headings) {
        return 0;
    }
    unsigned level = pdf_outline__next_level(&f->file->outline, f->text_page, text,
                                             &f->outline_next);
    if (level > 0) {
        return level;
    }
    bool says_something = false;
    for (size_t i = 0; i < text.len && !says_something; i++) {
        unsigned char c = (unsigned char)text.data[i];
        says_something = (c | 0x20) >= 'a' || c >= 0x80;
    }
    struct slice rest = text;
    if (letter__is_lower(letter__take(&rest)) && text.len > LOWER_HEADING_BYTES_MAX) {
        return 0; /* the middle of a sentence */
    }
    unsigned number = numbered_level(text);
    level = pdf_fonts__level(&f->file->fonts, f->last.size);
    if (!says_something || level > 0) {
        return !says_something ? 0 : number > 0 ? number : level;
    }
    bool is_bold_heading = f->is_bold && f->lines <= 2 && text.len <= BOLD_HEADING_BYTES_MAX &&
                           f->last.size > (1 - SAME_SIZE) * f->file->fonts.size &&
                           strchr(".,;:", text.data[text.len - 1]) == NULL;
    if (!is_bold_heading) {
        return 0;
    }
    return number > 0 ? number : (unsigned)f->file->fonts.headings_len + 1;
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

static void write_item(struct pdf_flow *f, struct slice text)
{
    assert(f->marker_len > 0 && f->marker_len < text.len);
    struct slice marker = slice_make(text.data, f->marker_len - 1);
    struct slice rest = slice_make(text.data + f->marker_len, text.len - f->marker_len);
    bool is_bullet = marker.len == 1 || (unsigned char)marker.data[0] >= 0x80;
    markup_item(f->out, item_depth(f), is_bullet ? SLICE_LIT("") : marker, rest);
}

/* Takes away the blanks that all lines begin with. */
static void write_code(struct pdf_flow *f)
{
    struct buf out;
    buf_init(&out, TEXT_BYTES_MAX);
    size_t common = SIZE_MAX;
    for (int pass = 0; pass < 2; pass++) {
        struct slice rest = buf_slice(&f->text);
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

static void write_heading(struct pdf_flow *f)
{
    if (f->heading_level > 0) {
        markup_page(f->out, f->heading_page);
        markup_box(f->out, f->heading_box);
        markup_heading(f->out, f->heading_level < 6 ? f->heading_level : 6, buf_slice(&f->heading));
        f->heading_level = 0;
        buf_reset(&f->heading);
    }
}

/* A label such as "Chapter 3." is too short to be a sentence. */
static bool is_sentence(struct slice text)
{
    size_t words = 1;
    for (size_t i = 0; i < text.len; i++) {
        words += text.data[i] == ' ';
    }
    return words > LABEL_WORDS_MAX && letter__last(text) == '.';
}

/* Keeps the heading until the next block: "Chapter 3" is one with the larger "Storage" below it. */
static void keep_heading(struct pdf_flow *f, unsigned level, struct slice text)
{
    const struct markup_box *lines = (const void *)f->boxes.data;
    struct markup_box box = lines[0];
    for (size_t i = 0; i < f->boxes.len / sizeof(box) && lines[i].page == box.page; i++) {
        box = box_around(box, lines[i]);
    }
    if (f->heading_level <= level || f->heading_page != f->text_page ||
        is_sentence(buf_slice(&f->heading))) {
        write_heading(f);
        f->heading_box = box;
    } else {
        f->heading_box = box_around(f->heading_box, box);
        buf_append_char(&f->heading, ' ');
    }
    for (size_t i = 0; i < text.len; i++) {
        buf_append_char(&f->heading, text.data[i] == '\n' ? ' ' : text.data[i]);
    }
    f->heading_level = level;
    f->heading_page = f->text_page;
    f->depths_len = 0;
}

void pdf_flow__end_text(struct buf *text, size_t begin)
{
    if (letter__last(buf_part(text, begin, text->len - begin)) == LETTER_SOFT_HYPHEN) {
        text->len -= 2;
        buf_append_char(text, '-');
    }
    styled_resolve(text, begin);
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
    unsigned level = f->last.advance > 0 || boxes_len == 0 ? 0 : heading_level(f, text);
    if (level > 0) {
        keep_heading(f, level, text);
        return;
    }
    write_heading(f);
    markup_page(f->out, f->text_page);
    for (size_t i = 0; i < boxes_len; i++) {
        markup_box(f->out, boxes[i]);
    }
    if (f->last.advance > 0) {
        write_code(f);
    } else if (f->marker_len > 0 && text.len > f->marker_len) {
        write_item(f, text);
    } else {
        markup_paragraph(f->out, text);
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
    write_heading(f);
}

void pdf_flow__begin_table(struct pdf_flow *f)
{
    pdf_flow__end_block(f);
    markup_page(f->out, f->page->number);
}

bool pdf_flow__may_go_on(const struct pdf_flow *f)
{
    const struct pdf_line *last = &f->last;
    return f->lines > 0 && !ends_sentence(buf_slice(&f->text)) && !last->is_bold &&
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
    bool wraps = is_next && f->last.advance == 0 && !ends_sentence(buf_slice(&f->text)) &&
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
    return last == LETTER_SOFT_HYPHEN || (!ends_sentence(before) && letter__is_lower(first)) ||
           last == ',' || (letter__is_unspaced(first) && !ends_sentence(before));
}

static bool belongs_to_block(const struct pdf_flow *f, const struct pdf_line *line)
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
    if (line->is_bold != last->is_bold && (is_broken || ends_sentence(before))) {
        return false;
    }
    size_t marker = find_marker(line->text, &is_number);
    struct slice rest = line->text;
    const uint32_t first = letter__take(&rest);
    const bool is_choice = (first >= 0x2610 && first <= 0x2612) ||
                           (first >= 0x2713 && first <= 0x2718);
    if (is_choice) {
        return false;
    }
    if (marker > 0 && (!is_number || ends_sentence(before) || is_broken)) {
        return false;
    }
    if (distance <= 0 || distance > 10) {
        return !is_broken && goes_on(f, line);
    }
    if (distance > NEXT_LINE * f->file->fonts.pitch) {
        return false;
    }
    bool is_centered = fabsf(line->x0 + line->x1 - last->x0 - last->x1) < line->size;
    const float indent = line->is_right_to_left ? last->x1 - line->x1 : line->x0 - last->x0;
    if (f->lines > 1 && indent > INDENT * line->size && !is_centered) {
        return false;
    }
    return !(ends_sentence(before) && is_broken);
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

void pdf_flow__line(struct pdf_flow *f, const struct pdf_line *next)
{
    struct pdf_line line = *next;
    if (line.text.len == 0) {
        return;
    }
    const bool ends_address = is_within_address(f) && line.y > f->last.y &&
                              line.y - f->last.y < PITCH_MAX * line.size;
    line.advance = ends_address ? f->last.advance : code_advance(f, &line);
    if (f->lines > 0 && !ends_address && !belongs_to_block(f, &line)) {
        close_block(f);
    }
    if (f->lines == 0) {
        bool is_number;
        f->text_page = f->page->number;
        f->marker_len = line.advance > 0 ? 0 : find_marker(line.text, &is_number);
        f->item_x = line.x0;
    }
    if (line.advance > 0 && !is_within_address(f)) {
        append_code(f, &line);
    } else {
        const char between = f->lines > 0 && is_broken_by_hand(&f->last, &line) ? '\n' : ' ';
        pdf_flow__append_line(&f->text, 0, line.text, between, &f->file->vocabulary);
    }
    add_box(f, &line);
    f->is_bold = line.is_bold && (f->lines == 0 || f->is_bold);
    f->lines++;
    f->last = line;
    f->last.text = slice_make(NULL, 0); /* the page's */
}
