#include "text/styled.h"

#include "base/scan.h"

#include <assert.h>
#include <ctype.h>

/* A styled piece stands between two bytes that have the value of its style. */
#define STYLE_MAX (STYLED_RAISED | STYLED_LOWERED | STYLED_STRUCK)
#define STRUCK_OPEN "[struck out: "

struct styled_piece {
    unsigned style;
    struct slice text;
};

/* The text that holds, or the text that is struck. */
struct styled_output {
    struct buf text;
    unsigned position; /* of the last piece: raised, lowered or neither */
    bool is_marked;    /* the last piece stands behind a sign */
};

static bool is_mark(char c)
{
    return c > 0 && (unsigned)c <= STYLE_MAX;
}

void styled_append(struct buf *to, unsigned style, struct slice text)
{
    assert(style <= STYLE_MAX);
    if (style == 0 || text.len == 0) {
        buf_append_slice(to, text);
        return;
    }
    buf_append_char(to, (char)style);
    buf_append_slice(to, text);
    buf_append_char(to, (char)style);
}

void styled_strike(struct buf *text, size_t begin)
{
    size_t end = begin;
    for (size_t i = begin; i < text->len; i++) {
        text->data[end] = text->data[i];
        end += !is_mark(text->data[i]);
    }
    text->len = end;
    if (end > begin && buf_append(text, (char[]){ STYLED_STRUCK, STYLED_STRUCK }, 2) == SHOAL_OK) {
        memmove(text->data + begin + 1, text->data + begin, end - begin);
        text->data[begin] = STYLED_STRUCK;
    }
}

static size_t unmarked_len(struct slice text)
{
    size_t len = 0;
    while (len < text.len && !is_mark(text.data[len])) {
        len++;
    }
    return len;
}

/* A mark without its partner was in the source, and stays for the caller to clean. */
static struct styled_piece take_piece(struct slice *rest)
{
    const struct slice all = *rest;
    const size_t len = 1 + unmarked_len(line_from(all, 1));
    if (is_mark(all.data[0]) && len > 1 && len < all.len && all.data[len] == all.data[0]) {
        *rest = line_from(all, len + 1);
        return (struct styled_piece){ (unsigned)all.data[0], slice_make(all.data + 1, len - 1) };
    }
    *rest = line_from(all, len);
    return (struct styled_piece){ 0, slice_make(all.data, len) };
}

static unsigned char last_byte(const struct buf *text)
{
    return text->len == 0 ? ' ' : (unsigned char)text->data[text->len - 1];
}

/* "10" and "6" are 10^6, "x" and "n" are x^n; "1" and "st" are 1st. */
static bool is_exponent(unsigned char before, struct slice raised)
{
    const char first = raised.data[0];
    const bool has_sign = first == '-' || first == '+' || line_begins(raised, "−") ||
                          line_begins(raised, "–");
    const bool is_variable = raised.len == 1 &&
                             strchr(isdigit(before) ? "nxkm" : "nxkmijtT", first) != NULL;
    return isdigit((unsigned char)first) ||
           ((isalnum(before) || before == ')') && (has_sign || is_variable));
}

/* Returns what parts a raised or lowered piece from the text before it. */
static const char *sign_before(const struct styled_output *out, struct styled_piece piece,
                               struct slice rest)
{
    const unsigned char before = last_byte(&out->text);
    if ((piece.style & STYLED_RAISED) == 0) {
        return isdigit(before) && isdigit((unsigned char)piece.text.data[0]) ? "_" : "";
    }
    if (rest.len > 1 && rest.data[0] == '/' && rest.data[1] == STYLED_LOWERED) {
        return isdigit(before) ? " " : ""; /* 3 1/2 */
    }
    return is_exponent(before, piece.text) ? "^" : "";
}

static void put_piece(struct styled_output *out, struct styled_piece piece, struct slice rest)
{
    const unsigned position = piece.style & ~STYLED_STRUCK;
    const unsigned char first = (unsigned char)piece.text.data[0];
    if (position != out->position) {
        const char *sign = position == 0 ? "" : sign_before(out, piece, rest);
        const bool would_join = out->is_marked ? isalnum(first) != 0
                                               : isdigit(first) && isdigit(last_byte(&out->text));
        buf_append_str(&out->text, sign[0] == '\0' && would_join ? " " : sign);
        out->position = position;
        out->is_marked = sign[0] != '\0';
    }
    buf_append_slice(&out->text, piece.text);
}

/* Each sentence gets a mark of its own, since an answer may quote one alone. */
static void put_struck(struct buf *to, struct slice struck)
{
    buf_append_str(to, last_byte(to) <= ' ' ? STRUCK_OPEN : " " STRUCK_OPEN);
    for (size_t i = 0; i < struck.len; i++) {
        const bool ends_sentence = i > 0 && i + 1 < struck.len && struck.data[i] == ' ' &&
                                   strchr(".!?", struck.data[i - 1]) != NULL &&
                                   isupper((unsigned char)struck.data[i + 1]);
        if (ends_sentence) {
            buf_append_str(to, "] " STRUCK_OPEN);
        } else {
            buf_append_char(to, struck.data[i]);
        }
    }
    buf_append_char(to, ']');
}

static void part_pieces(struct slice rest, struct styled_output *holds,
                        struct styled_output *struck)
{
    bool was_struck = false;
    bool has_gap = false; /* words that hold stand behind the last struck ones */
    while (rest.len > 0) {
        struct styled_piece piece = take_piece(&rest);
        const bool is_struck = (piece.style & STYLED_STRUCK) != 0;
        if (is_struck && !was_struck && struck->text.len > 0) {
            buf_append_str(&struck->text, has_gap ? "; " : " ");
        }
        if (!is_struck && was_struck && last_byte(&holds->text) == ' ') {
            piece.text = line_from(piece.text, piece.text.data[0] == ' ');
        }
        if (piece.text.len > 0) {
            put_piece(is_struck ? struck : holds, piece, rest);
        }
        has_gap = !is_struck && (has_gap || !line_is_blank(piece.text));
        was_struck = is_struck;
    }
}

void styled_resolve(struct buf *text, size_t begin)
{
    const struct slice marked = buf_part(text, begin, text->len - begin);
    if (unmarked_len(marked) == marked.len) {
        return;
    }
    struct styled_output holds = { .position = 0 };
    struct styled_output struck = { .position = 0 };
    buf_init(&holds.text, text->max);
    buf_init(&struck.text, text->max);
    part_pieces(marked, &holds, &struck);
    if (!line_is_blank(buf_slice(&struck.text))) {
        put_struck(&holds.text, line_trim(buf_slice(&struck.text)));
    }
    text->len = begin;
    buf_append_slice(text, buf_slice(&holds.text));
    if (text->failed == SHOAL_OK) {
        text->failed = holds.text.failed != SHOAL_OK ? holds.text.failed : struck.text.failed;
    }
    buf_release(&holds.text);
    buf_release(&struck.text);
}

struct slice styled_without_struck(struct slice text)
{
    if (text.len == 0 || text.data[text.len - 1] != ']') {
        return text;
    }
    const char *open = memmem(text.data, text.len, STRUCK_OPEN, strlen(STRUCK_OPEN));
    const size_t len = open == NULL ? 0 : (size_t)(open - text.data);
    if (open == NULL || memchr(open, ']', text.len - len - 1) != NULL) {
        return text;
    }
    return slice_make(text.data, len - (len > 0 && open[-1] == ' '));
}
