/* Anybody may have written what is read here. A document that comes out keeps all promises of
 * document.h, so that its users need not check them. */
#include "text/fragment_codec.h"

#include "base/json/json.h"
#include "base/scan.h"

#include <string.h>

#define ARRAY_BYTES_MAX (512u << 20)
#define BLOCK_DEPTH_MAX (4 * DOCUMENT_DEPTH_MAX) /* An element may make a list and an item. */
#define NUMBER_BITS_MAX 35

/* After the first thing that is wrong, `is_bad` stays set and only empty values are read. */
struct codec_input {
    struct slice rest;
    bool is_bad;
    int64_t at, line; /* These three are of the last block. */
    struct slice name;
    bool is_added; /* The last block is the decoder's last too. */
};

/* --- values --------------------------------------------------------------------------------- */

static uint64_t take_wide(struct codec_input *in)
{
    uint64_t number = 0;
    for (unsigned shift = 0; shift < NUMBER_BITS_MAX && in->rest.len > 0 && !in->is_bad;
         shift += DIGIT_BITS) {
        const unsigned c = (unsigned char)*in->rest.data++;
        const unsigned digit = c - (c < DIGIT_MORE ? DIGIT_LAST : DIGIT_MORE);
        in->rest.len--;
        in->is_bad = digit > DIGIT_MASK;
        number |= (uint64_t)digit << shift;
        if (c < DIGIT_MORE && !in->is_bad) {
            return number;
        }
    }
    in->is_bad = true;
    return 0;
}

static uint32_t take_number(struct codec_input *in, size_t max)
{
    const uint64_t number = take_wide(in);
    in->is_bad |= number > max || number > UINT32_MAX;
    return in->is_bad ? 0 : (uint32_t)number;
}

static int64_t take_step(struct codec_input *in)
{
    const uint64_t number = take_wide(in);
    return number % 2 == 0 ? (int64_t)(number / 2) : -(int64_t)(number / 2);
}

static bool is_within_character(struct slice text, size_t at)
{
    return at < text.len && ((unsigned char)text.data[at] & 0xC0) == 0x80;
}

static struct slice take_string(struct codec_input *in, size_t max)
{
    const size_t len = take_number(in, max);
    in->is_bad |= len > in->rest.len || is_within_character(in->rest, len);
    if (in->is_bad) {
        return SLICE_LIT("");
    }
    const struct slice taken = slice_make(in->rest.data, len);
    in->rest = line_from(in->rest, len);
    return taken;
}

static struct page_box take_box(struct codec_input *in, uint32_t page)
{
    struct page_box box = { .page = page };
    box.left = (uint16_t)take_number(in, PAGE_BOX_UNITS);
    box.top = (uint16_t)take_number(in, PAGE_BOX_UNITS);
    box.right = (uint16_t)(box.left + take_number(in, PAGE_BOX_UNITS));
    box.bottom = (uint16_t)(box.top + take_number(in, PAGE_BOX_UNITS));
    in->is_bad |= !page_box_is_valid(box);
    return box;
}

static bool is_decimal(struct slice value)
{
    const struct slice digits = line_from(value, line_begins(value, "-"));
    size_t points = 0;
    for (size_t i = 0; i < digits.len; i++) {
        points += digits.data[i] == '.';
    }
    return points <= 1 && digits.len > points && line_has_only(digits, ".0123456789");
}

static bool is_date(struct slice value)
{
    static const char form[] = "0000-00-00T00:00:00";
    bool fits = value.len >= strlen("0000-00") && value.len < sizeof(form) &&
                form[value.len] != '0';
    for (size_t i = 0; fits && i < value.len; i++) {
        fits = (value.data[i] >= '0' && value.data[i] <= '9' ? '0' : value.data[i]) == form[i];
    }
    return fits;
}

/* --- tables --------------------------------------------------------------------------------- */

static uint32_t count_blocks(const struct block_decoder *d)
{
    return (uint32_t)(d->blocks.len / sizeof(struct block));
}

static struct block *block_at(const struct block_decoder *d, uint32_t index)
{
    return index < count_blocks(d) ? (struct block *)(void *)d->blocks.data + index : NULL;
}

static uint32_t clip(struct block_decoder *d, int64_t at, size_t from, size_t to)
{
    const size_t clipped = at < (int64_t)from ? from : at > (int64_t)to ? to : (size_t)at;
    d->is_bad |= is_within_character(d->text, clipped);
    return (uint32_t)clipped;
}

/* Takes a range behind *at, and returns what the row has of it. */
static struct slice take_range(struct block_decoder *d, struct codec_input *in,
                               const struct block *row, int64_t *at, bool *is_cut)
{
    const int64_t begin = *at + take_step(in);
    *at = begin + take_number(in, INT32_MAX);
    const uint32_t first = clip(d, begin, row->begin, row->end);
    const uint32_t end = clip(d, *at, row->begin, row->end);
    *is_cut = first != begin || end != *at;
    return slice_make(d->text.data + first, end - first);
}

static struct document_cell take_cell(struct block_decoder *d, struct codec_input *in,
                                      uint32_t flags, const struct block *row, int64_t *at)
{
    const uint32_t type = (flags & CELL_TYPE_MASK) - 1;
    struct document_cell c = { .label = SLICE_LIT(""), .is_guessed = flags & CELL_IS_GUESSED };
    bool is_cut = false;
    if (flags & CELL_IS_APART) {
        c.text = take_string(in, INT32_MAX);
    } else {
        c.label = take_range(d, in, row, at, &is_cut);
        c.label.len = is_cut ? 0 : c.label.len;
        c.text = take_range(d, in, row, at, &is_cut);
    }
    c.value = flags & CELL_HAS_VALUE ? take_string(in, INT32_MAX) : is_cut ? SLICE_LIT("") : c.text;
    c.unit = flags & CELL_HAS_UNIT ? take_string(in, INT32_MAX) : SLICE_LIT("");
    in->is_bad |= type >= CELL_TYPES;
    c.type = in->is_bad ? CELL_TEXT : (enum cell_type)type;
    if (fragment__has_value(c.type) &&
        !(c.type == CELL_DATE ? is_date(c.value) : is_decimal(c.value))) {
        c.type = CELL_TEXT;
    }
    c.value.len = fragment__has_value(c.type) ? c.value.len : 0;
    return c;
}

/* Adds a cell to the last row, unless the fragment before has had it. */
static void add_cell(struct block_decoder *d, struct block *row, const struct document_cell *c)
{
    const struct document_cell *cells = (const void *)d->cells.data;
    const struct block *table = block_at(d, row->parent);
    d->is_bad |= table == NULL || c->column >= table->len;
    if (d->is_bad || c->text.len == 0 ||
        (row->len > 0 && cells[row->first + row->len - 1].column >= c->column)) {
        return;
    }
    row->len += buf_append(&d->cells, c, sizeof(*c)) == SHOAL_OK;
    if (table->is_cut_before) {
        struct document_column *column = (void *)d->columns.data;
        column += table->first + c->column;
        column->name = column->name.len > 0 ? column->name : c->label;
        column->type = fragment__has_value(c->type) ? c->type : column->type;
    }
}

/* Without a row the cells are passed over. */
static void take_cells(struct block_decoder *d, struct codec_input *in, struct block *row)
{
    static const struct block nowhere;
    int64_t at = in->at;
    uint32_t column = 0;
    for (uint32_t flags; (flags = take_number(in, UINT8_MAX)) != 0; column++) {
        column += flags & CELL_SKIPS ? take_number(in, DOCUMENT_COLUMNS_MAX) : 0;
        struct document_cell c = take_cell(d, in, flags, row == NULL ? &nowhere : row, &at);
        c.column = column;
        if (row != NULL) {
            add_cell(d, row, &c);
        }
    }
}

/* Without a table the columns are passed over. Returns the name of the last one. */
static struct slice take_columns(struct block_decoder *d, struct codec_input *in, bool are_given,
                                 struct block *table)
{
    struct slice name = SLICE_LIT("");
    const uint32_t len = take_number(in, DOCUMENT_COLUMNS_MAX);
    in->is_bad |= table != NULL && !are_given && in->at >= table->begin;
    for (uint32_t i = 0; i < len && !in->is_bad && (are_given || table != NULL); i++) {
        struct document_column c = { .name = SLICE_LIT(""), .unit = SLICE_LIT("") };
        if (are_given) {
            c.name = name = take_string(in, INT32_MAX);
            c.type = (enum cell_type)take_number(in, CELL_TYPES - 1);
            c.role = (enum column_role)take_number(in, COLUMN_ROLES - 1);
            c.unit = take_string(in, INT32_MAX);
        }
        if (table != NULL) {
            table->len += buf_append(&d->columns, &c, sizeof(c)) == SHOAL_OK;
        }
    }
    return name;
}

/* --- blocks --------------------------------------------------------------------------------- */

static bool may_lie_in(const struct block *b, const struct block *parent)
{
    const enum block_kind outer = parent == NULL ? BLOCK_KINDS : parent->kind;
    if (parent != NULL && b->end > parent->end) {
        return false;
    }
    switch (b->kind) {
    case BLOCK_ITEM: return outer == BLOCK_LIST;
    case BLOCK_CAPTION: /* fall through */
    case BLOCK_ROW: return outer == BLOCK_TABLE;
    case BLOCK_DEFINITION: return outer == BLOCK_CODE || outer == BLOCK_DEFINITION;
    default: return parent == NULL || block_is_container(parent);
    }
}

static struct block *add_block(struct block_decoder *d, struct block b)
{
    b.parent = count_blocks(d) - 1;
    const struct block *parent = block_at(d, b.parent);
    d->is_bad |= parent != NULL && parent->begin > b.begin;
    for (; parent != NULL && parent->end <= b.begin; parent = block_at(d, b.parent)) {
        b.parent = parent->parent;
        d->depth--;
    }
    d->depth = parent == NULL ? 1 : d->depth + 1;
    d->is_bad |= d->depth > BLOCK_DEPTH_MAX || !may_lie_in(&b, parent) ||
                 (b.kind == BLOCK_ROW && b.number >= ROW_KINDS) ||
                 (b.kind == BLOCK_HEADING && (b.number == 0 || b.number > DOCUMENT_LEVELS));
    if (b.kind == BLOCK_TABLE) {
        b.first = (uint32_t)(d->columns.len / sizeof(struct document_column));
    } else if (b.kind == BLOCK_ROW) {
        b.first = (uint32_t)(d->cells.len / sizeof(struct document_cell));
    }
    d->is_bad = d->is_bad || buf_append(&d->blocks, &b, sizeof(b)) != SHOAL_OK;
    return d->is_bad ? NULL : block_at(d, count_blocks(d) - 1);
}

static void take_properties(struct codec_input *in, uint32_t flags, struct block *b)
{
    b->number = flags & BLOCK_HAS_NUMBER ? take_number(in, INT32_MAX) : 0;
    if (!(flags & BLOCK_HAS_LAST_NAME)) {
        in->name = flags & BLOCK_HAS_NAME ? take_string(in, DOCUMENT_HEADING_BYTES_MAX)
                                          : SLICE_LIT("");
    }
    b->name = in->name;
    if (flags & BLOCK_HAS_LINE) {
        in->line += take_step(in);
        b->line = in->line > 0 && in->line <= UINT32_MAX ? (uint32_t)in->line : 0;
        b->last_line = b->line + take_number(in, UINT32_MAX - b->line);
    }
    if (flags & BLOCK_HAS_PAGE) {
        b->page = take_number(in, UINT32_MAX);
        b->last_page = b->page + take_number(in, UINT32_MAX - b->page);
    }
    if (flags & BLOCK_HAS_BOX) {
        b->box = take_box(in, b->page);
    }
    b->look = (enum block_look)(flags >> BLOCK_LOOK_SHIFT & 3);
    b->is_numbered = flags & BLOCK_IS_NUMBERED;
    b->is_ocr = flags & BLOCK_IS_OCR;
    b->is_guessed = flags & BLOCK_IS_GUESSED;
    b->is_repeated = flags & BLOCK_IS_REPEATED;
}

static void take_block(struct block_decoder *d, struct codec_input *in, const struct fragment *f)
{
    struct block b = { .kind = (enum block_kind)take_number(in, BLOCK_KINDS - 1) };
    const uint32_t flags = take_number(in, UINT16_MAX);
    in->at += take_step(in);
    const uint32_t len = take_number(in, INT32_MAX);
    const int64_t body = in->at + (flags & BLOCK_HAS_BODY ? take_number(in, len) : 0);
    take_properties(in, flags, &b);
    b.begin = clip(d, in->at, d->from, d->to);
    b.body = clip(d, body, d->from, d->to);
    b.end = clip(d, in->at + len, d->from, d->to);
    b.is_cut_before = body < b.begin;
    b.is_cut_after = in->at + len > b.end;
    if (b.is_cut_before) {
        b.line = f->line > b.line && f->line <= b.last_line ? f->line : b.line;
        b.page = f->page > b.page && f->page <= b.last_page ? f->page : b.page;
    }
    struct block *added = NULL;
    struct block *last = block_at(d, count_blocks(d) - 1);
    if (d->covered > 0 && in->at < (int64_t)d->covered) {
        const bool goes_on = b.kind == BLOCK_ROW && last != NULL && last->kind == BLOCK_ROW &&
                             last->begin == b.begin && last->end == b.end;
        added = goes_on ? last : NULL;
    } else if (b.begin < b.end || (b.kind == BLOCK_ROW && in->at == b.begin)) {
        added = add_block(d, b);
    }
    if (b.kind == BLOCK_TABLE) {
        const struct slice name = take_columns(d, in, flags & BLOCK_HAS_COLUMNS, added);
        if ((flags & BLOCK_IS_LAYOUT) && len == 0 && in->is_added && last != NULL) {
            last->layout = name;
        }
    } else if (b.kind == BLOCK_ROW) {
        take_cells(d, in, added);
    }
    in->is_added = added != NULL;
    d->is_bad |= in->is_bad;
}

/* --- fragments ------------------------------------------------------------------------------ */

void fragment__decoder_init(struct block_decoder *d, struct slice text)
{
    *d = (struct block_decoder){ .text = text, .to = text.len };
    buf_init(&d->blocks, ARRAY_BYTES_MAX);
    buf_init(&d->columns, ARRAY_BYTES_MAX / 8);
    buf_init(&d->cells, ARRAY_BYTES_MAX);
}

void fragment__decoder_release(struct block_decoder *d)
{
    buf_release(&d->blocks);
    buf_release(&d->columns);
    buf_release(&d->cells);
}

struct slice fragment_own_text(const struct fragment *f)
{
    if (f->begin >= f->end || f->end - f->begin >= f->text.len) {
        return f->text;
    }
    /* Lines of context end with a newline. Without one, a client has changed the text. */
    const size_t context = f->text.len - (size_t)(f->end - f->begin);
    return line_from(f->text, f->text.data[context - 1] == '\n' ? context : 0);
}

bool fragment__is_intact(const struct fragment *f)
{
    struct codec_input in = { .rest = f->blocks };
    const struct slice own = fragment_own_text(f);
    return take_wide(&in) == DOCUMENT_VERSION && own.len > 0 && own.len == f->end - f->begin &&
           take_wide(&in) == fragment__checksum(own) && json_is_utf8(f->blocks);
}

void fragment__decode(struct block_decoder *d, const struct fragment *f)
{
    struct codec_input in = {
        .rest = f->blocks, .at = f->at, .line = f->line, .name = SLICE_LIT("")
    };
    (void)take_wide(&in); /* the version */
    (void)take_wide(&in); /* the checksum */
    while (in.rest.len > 0 && !d->is_bad) {
        take_block(d, &in, f);
    }
    d->covered = f->at + (size_t)(f->end - f->begin);
}

static void *keep_array(const struct buf *from, struct arena *arena, enum shoal_err *rc)
{
    void *copy = from->failed == SHOAL_OK ? arena_alloc(arena, from->len) : NULL;
    if (copy == NULL) {
        *rc = from->failed == SHOAL_OK ? SHOAL_ENOMEM : from->failed;
    }
    return copy == NULL || from->len == 0 ? copy : memcpy(copy, from->data, from->len);
}

enum shoal_err fragment__decoder_finish(struct block_decoder *d, struct arena *arena,
                                        struct document *out)
{
    enum shoal_err rc = d->is_bad ? SHOAL_EPARSE : SHOAL_OK;
    struct document made = { .text = d->text,
                             .blocks_len = count_blocks(d),
                             .columns_len = (uint32_t)(d->columns.len / sizeof(*made.columns)),
                             .cells_len = (uint32_t)(d->cells.len / sizeof(*made.cells)) };
    made.blocks = keep_array(&d->blocks, arena, &rc);
    made.columns = keep_array(&d->columns, arena, &rc);
    made.cells = keep_array(&d->cells, arena, &rc);
    fragment__decoder_release(d);
    *out = rc == SHOAL_OK ? made : (struct document){ .blocks = NULL };
    return rc;
}

/* --- whole documents ------------------------------------------------------------------------ */

static enum shoal_err take_places(struct codec_input *in, size_t text_len, struct arena *arena,
                                  struct places *out)
{
    out->boxes_len = take_number(in, in->rest.len / 6);
    out->boxes = arena_array(arena, out->boxes_len, sizeof(*out->boxes));
    if (out->boxes == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < out->boxes_len; i++) {
        out->boxes[i] = take_box(in, take_number(in, UINT32_MAX));
        out->boxes[i].end = take_number(in, UINT32_MAX);
        in->is_bad |= out->boxes[i].end == 0;
    }
    out->marks_len = take_number(in, in->rest.len / 6);
    out->marks = arena_array(arena, out->marks_len, sizeof(*out->marks));
    if (out->marks == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0, at = 0; i < out->marks_len; i++) {
        struct place *p = &out->marks[i].place;
        at += take_number(in, text_len - at);
        out->marks[i].begin = at;
        p->page = take_number(in, UINT32_MAX);
        p->line = take_number(in, UINT32_MAX);
        p->is_ocr = take_number(in, 1);
        p->first_box = take_number(in, out->boxes_len);
        p->boxes_len = take_number(in, out->boxes_len - p->first_box);
    }
    return SHOAL_OK;
}

/* Tells whether no block is cut, and no word stands outside the blocks. */
static bool is_whole(const struct document *d)
{
    size_t at = 0;
    for (uint32_t i = 0; i < d->blocks_len; i++) {
        const struct block *b = &d->blocks[i];
        if (b->is_cut_before || b->is_cut_after ||
            (b->begin > at && !line_has_only(slice_make(d->text.data + at, b->begin - at), "\n"))) {
            return false;
        }
        at = block_is_container(b) || b->kind == BLOCK_DEFINITION ? at : b->end;
    }
    return at == d->text.len;
}

enum shoal_err document_decode(struct slice bytes, struct arena *arena, struct document *out,
                               struct errbuf *why)
{
    struct codec_input in = { .rest = bytes,
                              .is_bad = !json_is_utf8(bytes),
                              .name = SLICE_LIT("") };
    struct block_decoder d;
    struct places places;
    *out = (struct document){ .blocks = NULL };
    const uint32_t version = take_number(&in, UINT32_MAX);
    if (version > DOCUMENT_VERSION) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "its blocks are of version %u, and this release reads %d", version,
                       DOCUMENT_VERSION);
    }
    const struct slice title = take_string(&in, DOCUMENT_TITLE_BYTES_MAX);
    const struct slice metadata = take_string(&in, INT32_MAX);
    fragment__decoder_init(&d, take_string(&in, INT32_MAX));
    TRY(take_places(&in, d.text.len, arena, &places));
    for (d.is_bad = in.is_bad || version == 0; in.rest.len > 0 && !d.is_bad;) {
        take_block(&d, &in, &(struct fragment){ .at = 0 });
    }
    const enum shoal_err rc = fragment__decoder_finish(&d, arena, out);
    if (rc == SHOAL_EPARSE || (rc == SHOAL_OK && !is_whole(out))) {
        return err_set(why, SHOAL_EPARSE, "its blocks are damaged");
    }
    out->title = title;
    out->metadata = metadata;
    out->places = places;
    return rc;
}
