#include "rag/answer/edition.h"

#include "base/json/json.h"
#include "base/scope.h"
#include "rag/answer/quote_heading.h"
#include "rag/compute/file_question.h"

/* Gives the next word that is no part of a date or a version. */
static bool next_lasting(struct tokenizer *it, struct word_token *out)
{
    struct version_number version = { .end = 0 };
    const bool has_version = version_find(it->text, &version);
    while (token_next(it, out)) {
        struct date date = { .end = 0 };
        bool is_in_date = false;
        while (!is_in_date && date_next(it->text, date.end, &date)) {
            is_in_date = out->begin < date.end && out->end > date.begin;
        }
        if (!is_in_date && !(has_version && out->begin < version.end && out->end > version.begin)) {
            return true;
        }
    }
    return false;
}

static bool differ_only_in_time(struct slice a, struct slice b)
{
    struct tokenizer first = { .text = a };
    struct tokenizer second = { .text = b };
    struct word_token x;
    struct word_token y;
    while (next_lasting(&first, &x)) {
        if (!next_lasting(&second, &y) || strcmp(x.text, y.text) != 0) {
            return false;
        }
    }
    return !next_lasting(&second, &y);
}

static bool are_editions(const struct passage *a, const struct passage *b)
{
    return slice_equal(a->tenant, b->tenant) && !slice_equal(a->document, b->document) &&
           (differ_only_in_time(a->document, b->document) ||
            (a->title.len > 0 && differ_only_in_time(a->title, b->title)));
}

static enum shoal_err read_edition(const struct passage *p, struct file_edition *out)
{
    SCOPED(json_free) struct json_doc *metadata = NULL;
    TRY(p->metadata.len > 0 ? json_parse(p->metadata, &metadata, NULL) : SHOAL_OK);
    struct slice date;
    const bool has_date = metadata != NULL && json_get_string(json_root(metadata), "date", &date);
    *out = file_edition_of(p->document, p->title, has_date ? date : SLICE_LIT(""));
    return SHOAL_OK;
}

/* Returns what the passage has under that heading. */
static struct slice find_section(const struct passage *p, struct slice heading)
{
    size_t first = PART_NONE;
    size_t last = PART_NONE;
    for (size_t i = 0; i < p->parts.len; i++) {
        if (!p->parts.list[i].is_heading &&
            differ_only_in_time(quote_heading_nearest(p, i), heading)) {
            first = first == PART_NONE ? i : first;
            last = i;
        } else if (first != PART_NONE) {
            break;
        }
    }
    return first == PART_NONE ? SLICE_LIT("") : parts_span(&p->parts, first, last);
}

enum shoal_err edition_find_later(const struct passages *found,
                                  const struct candidate_quote *quoted, struct later_section *out)
{
    const struct passage *own = quoted->passage;
    const struct part_range r = parts_in(&own->parts, quoted->text);
    struct file_edition earlier;
    *out = (struct later_section){ .is_unsure = false };
    if (r.first >= r.end) {
        return SHOAL_OK;
    }
    const struct slice heading = quote_heading_nearest(own, r.end - 1);
    TRY(read_edition(own, &earlier));
    struct file_edition latest = earlier;
    for (const struct passage *p = found->list; p < found->list + found->len; p++) {
        struct file_edition edition;
        if (!are_editions(own, p)) {
            continue;
        }
        TRY(read_edition(p, &edition));
        const struct slice section = find_section(p, heading);
        if (section.len > 0 && file_edition_compare(edition, latest) > 0) {
            latest = edition;
            out->quote = (struct candidate_quote){ .passage = p, .text = section };
        }
    }
    out->is_unsure = heading.len == 0 ||
                     (latest.version == earlier.version && latest.date % 10000 != 0);
    return SHOAL_OK;
}
