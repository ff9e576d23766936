#include "server/rag/answer/lists.h"

#include "base/buf.h"
#include "text/heading_path.h"

#define LISTS_EACH 6 /* of one kind in one passage */
#define PIECES_MAX ((size_t)PASSAGES_MAX * (LISTING_KINDS * LISTS_EACH + 1))

/* A piece is what one passage has of a list. */
struct list_piece {
    const struct passage *passage;
    enum listing_kind kind;
    struct slice section; /* the headings above the list */
    struct listing listing;
    bool is_section;
    bool is_taken;
};

/* A passage takes in the short sections that follow its own, so their headings are its siblings. */
static enum shoal_err add_pieces(const struct passage *p, struct arena *arena,
                                 struct list_piece *out, size_t *len)
{
    struct slice *heading = arena_alloc(arena, sizeof(*heading));
    struct slice parent = p->section;
    if (heading == NULL) {
        return SHOAL_ENOMEM;
    }
    *heading = passage_heading(p, NULL);
    if (heading->len < p->section.len) {
        parent.len -= heading->len + HEADING_PATH_SEPARATOR_LEN;
        out[(*len)++] = (struct list_piece){ .passage = p,
                                             .kind = LISTING_HEADINGS,
                                             .section = parent,
                                             .listing = { .items = heading, .items_len = 1 },
                                             .is_section = true };
    }
    enum shoal_err rc = SHOAL_OK;
    for (enum listing_kind kind = 0; rc == SHOAL_OK && kind < LISTING_KINDS; kind++) {
        struct listing lists[LISTS_EACH];
        size_t there = 0;
        rc = listing_find(p->text, kind, LISTS_EACH, arena, lists, &there);
        for (size_t i = 0; i < there; i++) {
            const struct slice section = kind == LISTING_HEADINGS ? parent : p->section;
            out[(*len)++] = (struct list_piece){
                .passage = p, .kind = kind, .section = section, .listing = lists[i]
            };
        }
    }
    return rc;
}

/* Is b introduced by what introduces a? A piece that goes on with a list has that as context. */
static bool is_introduced_by(const struct list_piece *b, const struct list_piece *a)
{
    const struct slice above = a->listing.above;
    const struct slice context = b->passage->context;
    return slice_equal(above, b->listing.above) ||
           (above.len > 0 && context.len > 0 &&
            memmem(context.data, context.len, above.data, above.len) != NULL);
}

/* `list` has the items so far of the list that `a` begins. A piece may repeat the last of them. */
static bool is_same_list(const struct list_piece *a, const struct list_piece *b,
                         const struct found_list *list)
{
    const struct slice next = b->listing.items[0];
    const struct slice last = list->len > 0 ? list->items[list->len - 1].text : next;
    return a->kind == b->kind && slice_equal(a->passage->document, b->passage->document) &&
           slice_equal(a->section, b->section) &&
           (is_introduced_by(a, b) || is_introduced_by(b, a) || slice_equal(last, next) ||
            listing_counts_on(last, next));
}

static enum shoal_err put_headings(const struct list_piece *first, struct arena *arena,
                                   struct found_list *out)
{
    const struct passage *p = first->passage;
    const struct passage above = { .title = p->title, .section = first->section };
    const struct slice parts[] = { p->place, first->section, first->listing.above };
    struct buf text;
    buf_init(&text, arena->max);
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        (void)buf_append_slice(&text, parts[i]);
        (void)buf_append_char(&text, '\n');
    }
    out->nearest = first->listing.above.len > 0 ? first->listing.above
                                                : passage_heading(&above, NULL);
    return buf_keep(&text, arena, &out->headings);
}

/* A piece may begin with the end of the one before, or with the beginning of the item that it
 * stands under. */
static bool is_repeated(const struct found_list *list, const struct list_piece *piece,
                        struct slice item)
{
    const struct passage *p = piece->passage;
    const bool is_context = !piece->is_section && item.data < p->text.data + p->context.len;
    for (size_t i = list->len; i-- > 0 && (is_context || i + 1 == list->len);) {
        struct slice said = list->items[i].text;
        said.len = is_context && item.len < said.len ? item.len : said.len;
        if (slice_equal(said, item)) {
            return true;
        }
    }
    return false;
}

/* Makes a list of the first piece and of all later ones that go on with it. `out->items` is set. */
static void take_pieces(struct list_piece *pieces, size_t len, struct found_list *out)
{
    for (struct list_piece *piece = pieces; piece < pieces + len; piece++) {
        if (piece->is_taken || !is_same_list(pieces, piece, out)) {
            continue;
        }
        piece->is_taken = true;
        for (size_t i = 0; i < piece->listing.items_len; i++) {
            const struct slice text = piece->listing.items[i];
            if (!is_repeated(out, piece, text)) {
                out->items[out->len++] = (struct list_item){ text, piece->passage,
                                                             piece->is_section };
            }
        }
    }
}

enum shoal_err lists_find(struct passages *all, struct arena *arena, struct found_list **out,
                          size_t *len)
{
    struct list_piece *pieces = arena_array(arena, PIECES_MAX, sizeof(*pieces));
    size_t pieces_len = 0;
    size_t items_len = 0;
    enum shoal_err rc = pieces == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    passages_sort_by_place(all);
    for (size_t i = 0; rc == SHOAL_OK && i < all->len; i++) {
        rc = add_pieces(&all->list[i], arena, pieces, &pieces_len);
    }
    for (size_t i = 0; i < pieces_len; i++) {
        items_len += pieces[i].listing.items_len;
    }
    struct list_item *items = arena_array(arena, items_len + 1, sizeof(*items));
    *out = arena_array(arena, pieces_len + 1, sizeof(**out));
    *len = 0;
    rc = rc == SHOAL_OK && (items == NULL || *out == NULL) ? SHOAL_ENOMEM : rc;
    for (size_t i = 0; rc == SHOAL_OK && i < pieces_len; i++) {
        if (!pieces[i].is_taken) {
            struct found_list *list = &(*out)[(*len)++];
            *list = (struct found_list){ .kind = pieces[i].kind, .items = items };
            take_pieces(&pieces[i], pieces_len - i, list);
            items += list->len;
            rc = put_headings(&pieces[i], arena, list);
        }
    }
    return rc;
}
