#include "server/rag/answer/listing.h"

#include "base/scan.h"
#include "text/heading_path.h"
#include "text/words.h"

#define LISTS_MAX ((size_t)PASSAGES_MAX * 24)
#define WORD_BYTES_MIN 3

/* Returns the kind of list in which the part begins an item, or LISTING_KINDS. */
static enum listing_kind kind_of(const struct parts *p, size_t i)
{
    const struct part *part = &p->list[i];
    if (part->is_repeated || part->is_code || !(part->opens || part->is_heading)) {
        return LISTING_KINDS;
    }
    if (part->is_separate || part->is_heading) {
        return part->is_heading ? LISTING_HEADINGS : part->is_row ? LISTING_ROWS : LISTING_ITEMS;
    }
    return LISTING_KINDS;
}

/* Items are of one list if they lie in one block, count on, or stand under the same words. A
 * passage that begins within a list has those as its context. */
static bool goes_on(const struct found_list *list, const struct found_list *next)
{
    const struct list_item *last = &list->items[list->len - 1];
    const struct list_item *item = next->items;
    const struct passage *p = item->passage;
    if (list->kind != next->kind || !passages_share_document(last->passage, p) ||
        !slice_equal(list->section, next->section)) {
        return false;
    }
    if (slice_equal(list->above, next->above) || list->kind > LISTING_ROWS) {
        return slice_equal(list->above, next->above);
    }
    const bool is_cut = p->context.len > 0 && (item->part->above == PART_NONE ||
                                               p->parts.list[item->part->above].is_repeated);
    return (last->passage == p && last->part->group == item->part->group) ||
           (last->part->number > 0 && last->part->number + 1 == item->part->number) ||
           (is_cut &&
            memmem(p->context.data, p->context.len, list->above.data, list->above.len) != NULL);
}

/* `next` has one item. A passage may begin with the last item of the one before. */
static enum shoal_err add(struct found_list next, struct arena *arena, struct found_list *lists,
                          size_t *len)
{
    size_t at = *len;
    while (at > 0 && !goes_on(&lists[at - 1], &next)) {
        at--;
    }
    if (at == 0 && *len < LISTS_MAX) {
        lists[*len] = next;
        at = ++*len;
    } else if (at == 0 ||
               slice_equal(lists[at - 1].items[lists[at - 1].len - 1].text, next.items->text)) {
        return SHOAL_OK;
    }
    struct found_list *list = &lists[at - 1];
    if ((list->len & (list->len + 1)) == 0) {
        void *larger = arena_array(arena, 2 * list->len + 1, sizeof(*list->items));
        if (larger == NULL) {
            return SHOAL_ENOMEM;
        }
        list->items = memcpy(larger, list->items, list->len * sizeof(*list->items));
    }
    list->items[list->len++] = *next.items;
    return SHOAL_OK;
}

/* A passage takes in the short sections that follow its own, so their headings are its siblings. */
enum shoal_err listing_find(struct passages *all, struct arena *arena, struct found_list **out,
                            size_t *len)
{
    *out = arena_array(arena, LISTS_MAX, sizeof(**out));
    *len = 0;
    enum shoal_err rc = *out == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    passages_sort_by_place(all);
    for (const struct passage *p = all->list; rc == SHOAL_OK && p < all->list + all->len; p++) {
        struct list_item item = { passage_heading(p, NULL), p, NULL };
        struct slice parent = p->section;
        if (item.text.len < p->section.len && p->parts.len > 0) {
            parent.len -= item.text.len + HEADING_PATH_SEPARATOR_LEN;
            rc = add((struct found_list){ LISTING_HEADINGS, parent, .items = &item }, arena, *out,
                     len);
        }
        for (size_t i = 0; rc == SHOAL_OK && i < p->parts.len; i++) {
            struct found_list next = { kind_of(&p->parts, i), .items = &item };
            item = (struct list_item){ parts_text(&p->parts, i), p, &p->parts.list[i] };
            next.section = next.kind == LISTING_HEADINGS ? parent : p->section;
            next.above = parts_text(&p->parts, item.part->above);
            rc = next.kind == LISTING_KINDS ? SHOAL_OK : add(next, arena, *out, len);
        }
    }
    return rc;
}

/* Does the word tell what is meant? Not "types" of "file types", nor "de" and "in". */
static bool tells(struct slice subject, const struct word *w)
{
    static const char *const general[] = { "type",    "types",   "kind",  "kinds", "sort",
                                           "sorts",   "arten",   "typen", "tipos", "method",
                                           "methods", "entries", "items" };
    const struct slice word = slice_make(subject.data + w->begin, w->end - w->begin);
    return w->content && word.len >= WORD_BYTES_MIN && !WORD_IS_AMONG(word, general);
}

enum shoal_err listing_share(struct slice subject, struct slice text, struct arena *arena,
                             float *out)
{
    struct words asked;
    struct words said;
    size_t telling = 0;
    size_t there = 0;
    *out = 0;
    enum shoal_err rc = words_of(subject, arena, &asked);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = words_of(text, arena, &said);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < asked.len; i++) {
        if (tells(subject, &asked.list[i])) {
            telling++;
            there += words_has(&said, asked.list[i].stem);
        }
    }
    *out = telling == 0 ? 0 : (float)there / (float)telling;
    return SHOAL_OK;
}

enum shoal_err listing_narrow(struct slice subject, bool is_negated, struct slice heading,
                              struct arena *arena, struct found_list *list)
{
    struct words asked;
    struct words headed;
    if (words_of(subject, arena, &asked) != SHOAL_OK ||
        words_of(heading, arena, &headed) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    for (const struct word *w = asked.list; w < asked.list + asked.len; w++) {
        if (!tells(subject, w) || words_has(&headed, w->stem)) {
            continue;
        }
        size_t kept = 0;
        uint32_t depth = UINT32_MAX; /* of the last item with the word, while its own follow */
        for (const struct list_item *item = list->items; item < list->items + list->len; item++) {
            struct words said;
            const uint32_t own = item->part == NULL ? 0 : item->part->depth;
            if (words_of(item->text, arena, &said) != SHOAL_OK) {
                return SHOAL_ENOMEM;
            }
            depth = own > depth ? depth : words_has(&said, w->stem) ? own : UINT32_MAX;
            if ((depth == UINT32_MAX) == is_negated) {
                list->items[kept++] = *item;
            }
        }
        if (kept > 0) {
            list->unwanted_len += list->len - kept;
            list->len = kept;
        }
    }
    return SHOAL_OK;
}
