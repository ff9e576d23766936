#include "text/block_look.h"

#include "base/scan.h"
#include "text/code_block.h"
#include "text/sentence.h"

#include <ctype.h>

#define DIGITS_MAX 3
#define LABEL_BYTES_MAX 120
#define JUDGED_BYTES_MAX 4096

static size_t word_len(struct slice text)
{
    size_t len = 0;
    while (len < text.len && !line_has_blank(text, len)) {
        len++;
    }
    return len;
}

size_t block_marker(struct slice text, uint32_t *number)
{
    static const char *const words[] = { "Step", "Schritt", "Étape", "Paso" };
    struct slice rest = line_trim(text);
    const bool has_word = WORD_IS_AMONG(slice_make(rest.data, word_len(rest)), words);
    *number = 0;
    if (has_word) {
        rest = line_from(rest, word_len(rest) + 1);
    }
    const size_t len = word_len(rest);
    const struct slice digits = line_strip(slice_make(rest.data, len), ".):");
    const bool is_number = digits.len <= DIGITS_MAX && line_has_only(digits, "0123456789");
    if (has_word ? !is_number
                 : len == rest.len || rest.data[0] == '#' || rest.data[0] == '|' ||
                       !sentence_block_begins(rest, 0)) {
        return 0;
    }
    for (size_t i = 0; is_number && i < digits.len; i++) {
        *number = 10 * *number + (uint32_t)(digits.data[i] - '0');
    }
    return (size_t)(rest.data - text.data) + len + line_indent(line_from(rest, len));
}

static enum code_likeness judge(struct slice text)
{
    text.len = text.len < JUDGED_BYTES_MAX ? text.len : JUDGED_BYTES_MAX;
    return text.len == 0 ? CODE_UNLIKELY : code_block_likeness(text);
}

/* What only may be code is so by its neighbours. A single line between code and prose is more often
 * the next heading. */
static bool is_code(const struct look_scan *s, struct slice text, struct slice next, bool is_item)
{
    const bool has_lines = line_end(text, 0) < text.len;
    const bool is_announced = s->follows_colon && !line_ends_with_any(text, ".!?:");
    switch (judge(text)) {
    case CODE_CERTAIN: return true;
    case CODE_LIKELY:
        return s->follows_colon ||
               (s->follows_code && (next.len == 0 || judge(next) >= CODE_LIKELY));
    case CODE_POSSIBLE: return !is_item && (is_announced || (s->follows_code && has_lines));
    default: return false;
    }
}

enum block_look block_look_next(struct look_scan *scan, struct slice text, struct slice next)
{
    uint32_t number = 0;
    const bool is_item = block_marker(text, &number) > 0;
    const bool is_deeper = scan->code_indent > 0 && line_indent(text) >= scan->code_indent;
    if ((scan->is_set_off && is_deeper) || is_code(scan, text, next, is_item)) {
        scan->is_set_off = is_deeper && (scan->is_set_off || !scan->follows_code);
        scan->follows_code = true;
        scan->follows_colon = line_ends_with_any(text, ":");
        return LOOK_CODE;
    }
    const bool is_introduced = scan->follows_colon;
    *scan = (struct look_scan){ .follows_colon = line_ends_with_any(text, ":"),
                                .code_indent = is_item ? 0 : line_indent(text) + 1 };
    if (is_item) {
        return LOOK_ITEM;
    }
    struct sentence first;
    struct sentence_iter it = sentence_iter(text);
    const bool is_phrase = text.len <= LABEL_BYTES_MAX && line_end(text, 0) == text.len &&
                           !line_ends_with_any(text, ".!;,:") && sentence_next(&it, &first) &&
                           first.end == text.len && isascii(text.data[text.len - 1]);
    return is_phrase && !is_introduced ? LOOK_LABEL : LOOK_PROSE;
}

void block_looks_set(struct document *d)
{
    struct look_scan scan = { .follows_code = false };
    for (uint32_t i = 0; i < d->blocks_len; i++) {
        struct block *b = &d->blocks[i];
        const struct slice text = block_text(d, b);
        const bool opens_item = i > 0 && b[-1].kind == BLOCK_ITEM;
        uint32_t number = 0;
        if ((b->kind == BLOCK_PARAGRAPH || b->kind == BLOCK_CAPTION) && b->name.len == 0 &&
            !opens_item) {
            const struct slice next = i + 1 < d->blocks_len ? block_text(d, b + 1) : SLICE_LIT("");
            b->look = block_look_next(&scan, text, next);
            continue;
        }
        scan = (struct look_scan){ .follows_colon = opens_item && line_ends_with_any(text, ":") };
        if (b->kind == BLOCK_HEADING && block_marker(text, &number) > 0) {
            b->look = LOOK_ITEM;
        }
    }
}
