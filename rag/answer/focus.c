#include "rag/answer/focus.h"

#include "rag/calibration.h"
#include "rag/question/phrase.h"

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

/* "Default: 5." says nothing without the option that its item begins with. */
static void add_rest_of_item(const struct parts *p, size_t *first, size_t *last)
{
    const size_t head = p->list[*first].is_code ? PART_NONE : p->list[*first].item;
    if (head == PART_NONE || parts_bytes(p, head, *last) > PROSE_BYTES_MAX) {
        return;
    }
    *first = head;
    while (*last < parts_paragraph_last(p, *last) &&
           parts_bytes(p, head, *last + 1) <= PROSE_BYTES_MAX) {
        ++*last;
    }
}

/* Returns parts first..last with what a colon announces, as far as there is room for it. A listing
 * is of no use in part, so it is taken whole. With `wants_listing` it needs no colon. */
static struct slice with_introduced(const struct parts *p, size_t first, size_t last,
                                    bool wants_listing)
{
    while (p->list[last].announces || (wants_listing && p->list[last].introduces)) {
        const size_t end = parts_block_end(p, last + 1);
        while (last + 1 < end &&
               (p->list[last + 1].is_code || parts_bytes(p, first, last + 1) <= FOCUS_BYTES_MAX)) {
            last++;
        }
        if (last + 1 < end) {
            break;
        }
    }
    return parts_span(p, first, last);
}

/* Returns the listing of part i with its introduction. A long one, such as a sample of all
 * settings, is about many things, so only the lines between two empty ones are taken. */
static struct slice listing_around(const struct parts *p, size_t i)
{
    size_t first = i;
    const size_t last = parts_block_end(p, i) - 1;
    while (first > 0 && p->list[first - 1].is_code) {
        first--;
    }
    if (parts_bytes(p, first, last) <= FOCUS_BYTES_MAX) {
        return parts_span(p, first - (first > 0 && p->list[first - 1].introduces), last);
    }
    while (i > first && !p->list[i].opens) {
        i--;
    }
    return parts_span(p, i, parts_paragraph_last(p, i));
}

/* Whether parts i and i + 1 are sentences of one paragraph. */
static bool are_prose(const struct parts *p, size_t i)
{
    return i < parts_paragraph_last(p, i) && !p->list[i].is_separate;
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
    size_t first = i;
    size_t last = i;
    if (p->list[i].is_code && !answer_kind_is_seen(kind)) {
        return listing_around(p, i);
    }
    add_rest_of_item(p, &first, &last);
    first -= wants_previous(p, first, last, is_likely);
    while (last + 1 < p->len && !p->list[last].introduces && !p->list[last + 1].is_line &&
           !p->list[last + 1].is_code && parts_bytes(p, first, last + 1) <= PROSE_BYTES_MAX) {
        const bool is_short = is_open && !p->list[first].is_row &&
                              (float)parts_bytes(p, first, last) <
                                  calibration.reading.open_bytes_min;
        if (!is_short && (is_likely == NULL || !are_prose(p, last) || !is_likely[last + 1])) {
            break;
        }
        last++;
    }
    return with_introduced(p, first, last, is_open);
}

struct slice focus_alone(const struct parts *p, size_t i)
{
    size_t first = i;
    size_t last = i + (p->list[i].is_heading && parts_bytes(p, i, i + 1) <= FOCUS_BYTES_MAX);
    add_rest_of_item(p, &first, &last);
    return with_introduced(p, first, last, false);
}
