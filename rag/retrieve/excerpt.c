#include "rag/retrieve/excerpt.h"

#include "rag/retrieve/keywords.h"
#include "rag/retrieve/spans.h"
#include "text/hit_text.h"

#define BLOCKS_BYTES_MIN 300 /* A shorter excerpt takes in the next blocks of its section. */
#define BLOCKS_BYTES_MAX 800

static const struct json_key excerpt_keys[] = {
    { JSON_FIELD("begin", struct passage_excerpt, begin),
      .description = "The byte of the passage's `text` at which it begins." },
    { JSON_FIELD("end", struct passage_excerpt, end), .description = "The byte after its end." },
    { JSON_FIELD("page", struct passage_excerpt, page), .if_empty = JSON_LEFT_OUT,
      .description = "Its page, from 1; of several, the one that fits best." },
    { JSON_FIELD("keywords", struct passage_excerpt, keywords),
      .description = "The words to highlight: the question without its stop words." },
    { JSON_FIELD("blocks", struct passage_excerpt, blocks), .if_empty = JSON_LEFT_OUT,
      .description = "The structure of the passage, in an encoding that only Shoal reads." },
};
const struct json_type passage_excerpt_type = {
    .name = "Excerpt", JSON_OBJECT_TYPE(struct passage_excerpt, excerpt_keys)
};

/* Gives the page on which `match` begins, unless `piece` has more of the keywords on another. */
static enum shoal_err find_page(const struct passage *p, struct slice match, struct slice piece,
                                struct slice keywords, struct arena *arena, uint64_t *page)
{
    struct passage narrowed = *p;
    TRY(spans_narrow(&narrowed, &match, 1, arena));
    *page = narrowed.page;
    return spans_find_best_page(&narrowed, piece, keywords, arena, page);
}

enum shoal_err excerpt_choose(struct slice question, struct passage *p, struct arena *arena)
{
    struct passage_excerpt *e = arena_array(arena, 1, sizeof(*e));
    struct slice piece;
    if (e == NULL || passage_set_parts(p, arena) != SHOAL_OK ||
        keywords_text(question, arena, &e->keywords) != SHOAL_OK ||
        hit_text_choose(&p->parts, e->keywords, p->snippet, arena, &piece) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    piece = text_holds(p->text, piece) ? piece : p->text;
    e->begin = (uint64_t)(piece.data - p->text.data);
    e->end = e->begin + piece.len;
    e->blocks = p->blocks;
    p->excerpt = e;
    return find_page(p, piece, piece, e->keywords, arena, &e->page);
}

enum shoal_err excerpt_name_page(struct slice question, struct passage *p, struct arena *arena)
{
    struct slice keywords;
    if (p->excerpt != NULL) {
        p->page = p->excerpt->page;
        return SHOAL_OK;
    }
    if (p->spans.len == 0) {
        return SHOAL_OK;
    }
    TRY(keywords_text(question, arena, &keywords));
    return find_page(p, p->snippet, p->text, keywords, arena, &p->page);
}

/* Widens *r by the parts [first, end), unless it would become too long. */
static bool widen(const struct parts *p, size_t first, size_t end, struct part_range *r)
{
    const struct part_range both = { first < r->first ? first : r->first,
                                     end > r->end ? end : r->end };
    const bool fits = parts_bytes(p, both.first, both.end - 1) <= BLOCKS_BYTES_MAX;
    *r = fits ? both : *r;
    return fits;
}

/* Adds the whole list, table or listing of part i, or else its paragraph, item or row. */
static bool add_block(const struct parts *p, size_t i, struct part_range *r)
{
    size_t first = i;
    while (first > 0 && !p->list[first].opens) {
        first--;
    }
    const bool fits = widen(p, first, parts_paragraph_last(p, i) + 1, r);
    while (first > 0 &&
           (p->list[first - 1].block == p->list[i].block || p->list[first - 1].introduces)) {
        first--;
    }
    return widen(p, first, parts_block_end(p, i), r) || fits;
}

/* Adds all that the passage has between the headings around *r. */
static bool add_section(const struct parts *p, struct part_range *r)
{
    size_t first = r->first;
    size_t end = r->end;
    while (first > 0 && p->list[first].level == 0 && p->list[first - 1].level == 0) {
        first--;
    }
    while (end < p->len && (p->list[end].level == 0 || p->list[end - 1].level != 0)) {
        end++;
    }
    return widen(p, first, end, r);
}

/* The fact is often beside the matching words, so a section is cut only if it is too long. */
static struct part_range whole_blocks(const struct parts *p, struct part_range r)
{
    if (add_section(p, &r)) {
        return r;
    }
    const size_t first = r.first;
    (void)add_block(p, r.end - 1, &r);
    (void)add_block(p, first, &r);
    for (bool has_room = true; has_room && r.end < p->len;) {
        const struct part *last = &p->list[r.end - 1];
        const bool is_short = parts_bytes(p, r.first, r.end - 1) < BLOCKS_BYTES_MIN;
        has_room = (last->introduces || last->is_line || (is_short && last[1].level == 0)) &&
                   (add_block(p, r.end, &r) || widen(p, r.end, r.end + 1, &r));
    }
    return r;
}

enum shoal_err excerpt_quote_blocks(struct slice question, struct slice match, struct passage *p,
                                    struct arena *arena)
{
    struct passage_excerpt *e = arena_alloc(arena, sizeof(*e));
    if (e == NULL || excerpt_choose(question, p, arena) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    *e = *p->excerpt;
    p->excerpt = e;
    p->quote = slice_make(p->text.data + e->begin, e->end - e->begin);
    const struct part_range hit = parts_in(&p->parts, p->quote);
    struct part_range r = parts_in(&p->parts, match);
    if (hit.first < hit.end) {
        r = r.first < r.end ? r : hit;
        (void)widen(&p->parts, hit.first, hit.end, &r);
        r = whole_blocks(&p->parts, r);
        p->quote = parts_span(&p->parts, r.first, r.end - 1);
        e->begin = (uint64_t)(p->quote.data - p->parts.text.data);
        e->end = e->begin + p->quote.len;
    }
    const enum shoal_err rc = spans_narrow(p, &p->quote, 1, arena);
    e->page = p->page;
    return rc;
}

enum shoal_err excerpt_choose_all(struct slice question, struct passages *found,
                                  struct arena *arena)
{
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; rc == SHOAL_OK && i < found->len; i++) {
        rc = found->list[i].excerpt == NULL ? excerpt_choose(question, &found->list[i], arena) : rc;
    }
    return rc;
}
