#include "server/rag/answer/focus.h"

#include "server/rag/answer/phrase.h"
#include "server/rag/answer/quote.h"
#include "server/rag/calibration.h"

#define PROSE_BYTES_MAX 560 /* A quote does not grow by further sentences beyond this. */

static const char leaning[] = "it|its|he|his|she|her|they|their|this|these|that|those|such|however|"
                              "but|then|there|er|sie|dies|diese|dieser|dieses|dort|il|elle|ils|"
                              "elles|ce|cet|cette|ces|celui-ci|celle-ci|son|sa|ses|este|esta|ella";

static const char *const written_leaning[] = { "因此", "这", "该",   "此",   "其",   "他",
                                               "她",   "它", "この", "その", "これ", "それ" };

bool focus_leans_back(struct slice sentence)
{
    for (size_t i = 0; i < sizeof(written_leaning) / sizeof(written_leaning[0]); i++) {
        const size_t len = strlen(written_leaning[i]);
        if (sentence.len > len && memcmp(sentence.data, written_leaning[i], len) == 0) {
            return true;
        }
    }
    return phrase__opens(leaning, sentence);
}

/* Whether part i + 1 goes on with the paragraph or the item of part i. */
static bool goes_on(const struct parts *p, size_t i)
{
    return i + 1 < p->len && p->list[i].block == p->list[i + 1].block &&
           !p->list[i + 1].is_separate;
}

static bool shares_line(const struct parts *p, size_t i)
{
    return goes_on(p, i) && memchr(p->text.data + p->list[i].end, '\n',
                                   p->list[i + 1].begin - p->list[i].end) == NULL;
}

/* Returns the part that begins the line of part i. Where that is a further paragraph of an item, it
 * returns the part that begins the item. */
static size_t find_head(const struct parts *p, size_t i)
{
    while (i > 0 && shares_line(p, i - 1)) {
        i--;
    }
    const size_t indent = p->list[i].is_separate ? 0 : parts_indent(p, i);
    for (size_t k = i; indent > 0 && k-- > 0;) {
        if ((k == 0 || !shares_line(p, k - 1)) && parts_indent(p, k) < indent) {
            return p->list[k].is_separate ? k : i;
        }
    }
    return i;
}

/* "Default: 5." says nothing without the option that its item begins with. */
static void add_rest_of_item(const struct parts *p, size_t *first, size_t *last)
{
    const size_t head = find_head(p, *first);
    if (!p->list[head].is_separate || parts_bytes(p, head, *last) > PROSE_BYTES_MAX) {
        return;
    }
    *first = head;
    while (shares_line(p, *last) && parts_bytes(p, head, *last + 1) <= PROSE_BYTES_MAX) {
        ++*last;
    }
}

/* Steps are often told as "First do this:", a command, "Then do that:" and another command. Returns
 * the part that introduces the last of those that follow part `last`. */
static size_t last_step(const struct parts *p, size_t first, size_t last)
{
    const size_t end = parts_block_end(p, last) - 1;
    if (p->list[end].introduces && parts_bytes(p, first, end) <= PROSE_BYTES_MAX) {
        last = end;
    }
    while (p->list[last].introduces && last + 1 < p->len) {
        const size_t next = parts_block_end(p, last + 1);
        if (next + 1 >= p->len || !p->list[next].introduces || p->list[next].is_heading ||
            parts_bytes(p, first, parts_block_end(p, next + 1) - 1) > FOCUS_BYTES_MAX) {
            break;
        }
        last = next;
    }
    return last;
}

/* The first line of code keeps its indent, as the others do. */
static struct slice text_of(const struct parts *p, size_t first, size_t last)
{
    const size_t indent = p->list[first].is_code ? parts_indent(p, first) : 0;
    return slice_make(parts_text(p, first).data - indent, indent + parts_bytes(p, first, last));
}

/* Returns parts first..last with what a colon announces, as far as there is room for it. A listing
 * is of no use in part, so it is taken whole. With `wants_listing` it needs no colon. */
static struct slice with_introduced(const struct parts *p, size_t first, size_t last,
                                    bool wants_listing)
{
    while (parts_announces(p, last) || (wants_listing && p->list[last].introduces)) {
        const size_t end = parts_block_end(p, last + 1);
        while (last + 1 < end &&
               (p->list[last + 1].is_code || parts_bytes(p, first, last + 1) <= FOCUS_BYTES_MAX)) {
            last++;
        }
        if (last + 1 < end) {
            break;
        }
    }
    return text_of(p, first, last);
}

/* Whether part i + 1 is the next line of code behind part i. */
static bool is_next_line(const struct parts *p, size_t i)
{
    return goes_on(p, i) && memmem(p->text.data + p->list[i].end,
                                   p->list[i + 1].begin - p->list[i].end, "\n\n", 2) == NULL;
}

/* Returns the listing of part i with its introduction. A long one, such as a sample of all
 * settings, is about many things, so only the lines between two empty ones are taken. */
static struct slice listing_around(const struct parts *p, size_t i)
{
    size_t first = i;
    size_t last = parts_block_end(p, i) - 1;
    while (first > 0 && goes_on(p, first - 1)) {
        first--;
    }
    if (parts_bytes(p, first, last) <= FOCUS_BYTES_MAX) {
        return text_of(p, first - (first > 0 && p->list[first - 1].introduces), last);
    }
    for (first = i; first > 0 && is_next_line(p, first - 1);) {
        first--;
    }
    for (last = i; is_next_line(p, last);) {
        last++;
    }
    return text_of(p, first, last);
}

/* Whether parts i and i + 1 are sentences of one paragraph. */
static bool are_prose(const struct parts *p, size_t i)
{
    return goes_on(p, i) && !p->list[i].is_separate;
}

static bool wants_previous(const struct parts *p, size_t first, size_t last, const bool *is_likely)
{
    if (first == 0 || !are_prose(p, first - 1)) {
        return false;
    }
    const size_t bytes = parts_bytes(p, first - 1, last);
    return (bytes <= FOCUS_BYTES_MAX && focus_leans_back(parts_text(p, first))) ||
           (bytes <= PROSE_BYTES_MAX && is_likely != NULL && is_likely[first - 1]);
}

struct slice focus_on(const struct parts *p, size_t i, enum answer_kind kind, const bool *is_likely)
{
    const bool is_open = answer_kind_is_open(kind);
    const size_t above = p->list[i].above;
    size_t first = i;
    size_t last = i;
    if (p->list[i].is_code && !answer_kind_is_seen(kind)) {
        return listing_around(p, i);
    }
    add_rest_of_item(p, &first, &last);
    const bool is_step = (p->list[first].is_separate || !quote_ends_sentence(parts_text(p, i))) &&
                         !parts_is_row(parts_text(p, i));
    if (is_open && is_step && above != PART_NONE && p->list[above].introduces &&
        parts_bytes(p, above, last) <= FOCUS_BYTES_MAX) {
        first = last = above;
    }
    first -= wants_previous(p, first, last, is_likely);
    while (last + 1 < p->len && !p->list[last].introduces && !p->list[last + 1].is_line &&
           !p->list[last + 1].is_code && parts_bytes(p, first, last + 1) <= PROSE_BYTES_MAX) {
        const bool is_short = is_open && !parts_is_row(parts_text(p, first)) &&
                              (float)parts_bytes(p, first, last) <
                                  calibration.reading.open_bytes_min;
        if (!is_short && (is_likely == NULL || !are_prose(p, last) || !is_likely[last + 1])) {
            break;
        }
        last++;
    }
    last = kind == ANSWER_KIND_STEPS ? last_step(p, first, last) : last;
    return with_introduced(p, first, last, is_open);
}

struct slice focus_alone(const struct parts *p, size_t i)
{
    size_t first = i;
    size_t last = i + (p->list[i].is_heading && parts_bytes(p, i, i + 1) <= FOCUS_BYTES_MAX);
    add_rest_of_item(p, &first, &last);
    return with_introduced(p, first, last, false);
}

struct slice focus_paragraph(const struct parts *p, size_t i)
{
    size_t last = i;
    while (goes_on(p, last)) {
        last++;
    }
    return with_introduced(p, i, last, false);
}
