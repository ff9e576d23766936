#include "extract/pdf/pdf_link.h"

#include "base/scan.h"
#include "extract/letter.h"
#include "text/shown_text.h"

#include <math.h>
#include <string.h>
#include <strings.h>

#define ADDRESS_BYTES_MAX 2048
#define ADDRESS_WORDS_MAX 32 /* into which lines and gaps may cut an address */
#define SOFT_HYPHEN "\xC2\xAD"

static const char *read_address(FPDF_DOCUMENT document, FPDF_LINK link, struct arena *arena)
{
    char address[ADDRESS_BYTES_MAX] = "";
    FPDF_ACTION action = FPDFLink_GetAction(link);
    if (action == NULL || FPDFAction_GetType(action) != PDFACTION_URI) {
        return NULL;
    }
    unsigned long len = FPDFAction_GetURIPath(document, action, address, sizeof(address));
    if (len <= 1 || len > sizeof(address)) {
        return NULL;
    }
    const char *begin = address + (strncmp(address, "mailto:", 7) == 0 ? 7 : 0);
    return arena_strndup(arena, begin, strlen(begin));
}

enum shoal_err pdf_links__read(FPDF_DOCUMENT document, FPDF_PAGE page, struct arena *arena,
                               struct pdf_links *out)
{
    int at = 0;
    FPDF_LINK link;
    *out = (struct pdf_links){ .len = 0 };
    while (out->len < PDF_LINKS_MAX && FPDFLink_Enumerate(page, &at, &link)) {
        struct pdf_link found = { .address = read_address(document, link, arena), .is_last = true };
        if (found.address == NULL || !FPDFLink_GetAnnotRect(link, &found.place)) {
            continue;
        }
        if (out->links == NULL) {
            out->links = arena_array(arena, PDF_LINKS_MAX, sizeof(*out->links));
        }
        if (out->links == NULL) {
            return SHOAL_ENOMEM;
        }
        struct pdf_link *last = out->len > 0 ? &out->links[out->len - 1] : NULL;
        if (last != NULL && strcmp(last->address, found.address) == 0) {
            found.address = last->address;
            last->is_last = false;
        }
        out->links[out->len++] = found;
    }
    return SHOAL_OK;
}

/* --- words that say an address ---------------------------------------------------------------- */

/* The words [first, last] spell an address. */
struct spelling {
    size_t first;
    size_t last;
    bool has_added_hyphen[ADDRESS_WORDS_MAX]; /* at the end of each, counted from the first */
};

/* Tells whether the address begins at this byte of the word s->first, and fills in the rest of *s.
 * Case counts only in the path. */
static bool spells(const struct pdf_word *words, size_t len, size_t offset, struct slice address,
                   const char *path, struct spelling *s)
{
    for (s->last = s->first; s->last < len && s->last - s->first < ADDRESS_WORDS_MAX; s->last++) {
        struct slice text = line_from(words[s->last].text, s->last == s->first ? offset : 0);
        s->has_added_hyphen[s->last - s->first] = false;
        while (text.len > 0) {
            text = slice_is(text, SOFT_HYPHEN) ? SLICE_LIT("-") : text;
            if (!shown_text_take_address_byte(&text, &address, address.data < path)) {
                if (!slice_is(text, "-")) {
                    return false;
                }
                s->has_added_hyphen[s->last - s->first] = true;
                break;
            }
            if (address.len == 0) {
                return true;
            }
        }
    }
    return false;
}

/* Looks for the whole address, then for it without its scheme, and then without "www." too. */
static bool find_address(const struct pdf_word *words, size_t len, const char *link,
                         struct spelling *s)
{
    const char *scheme_end = strstr(link, "://");
    const char *host = scheme_end == NULL ? link : scheme_end + 3;
    const char *path = host + strcspn(host, "/?#");
    const char *const forms[] = { link, host, host + (strncasecmp(host, "www.", 4) == 0 ? 4 : 0) };
    for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++) {
        struct slice address = slice_from_str(forms[i]);
        address.len -= line_ends_with_any(address, "/");
        for (s->first = 0; s->first < len && address.len > 0; s->first++) {
            for (size_t offset = 0; offset < words[s->first].text.len; offset++) {
                if (spells(words, len, offset, address, path, s)) {
                    return true;
                }
            }
        }
    }
    return false;
}

/* The address is not written a second time, so its text must come out whole. */
static enum shoal_err mark_breaks(struct pdf_word *words, const struct spelling *s,
                                  struct arena *arena)
{
    for (size_t i = s->first; i < s->last; i++) {
        struct pdf_word *w = &words[i];
        if (pdf_word__share_line(w->y - w[1].y, w->size, w[1].size)) {
            continue;
        }
        const uint32_t last = letter__last(w->text);
        const size_t hyphen = last == LETTER_SOFT_HYPHEN ? strlen(SOFT_HYPHEN) : last == '-';
        size_t len = w->text.len - hyphen;
        char *text = arena_alloc(arena, w->text.len + LETTER_BYTES_MAX);
        if (text == NULL) {
            return SHOAL_ENOMEM;
        }
        memcpy(text, w->text.data, len);
        if (hyphen > 0 && !s->has_added_hyphen[i - s->first]) {
            text[len++] = '-';
        }
        w->text = slice_make(text, len + letter__put(text + len, LETTER_WORD_JOINER));
    }
    return SHOAL_OK;
}

/* --- words under links ------------------------------------------------------------------------ */

/* Returns the link over a word, or NULL. Where links overlap, the last of a row counts. */
static const struct pdf_link *link_over(const struct pdf_links *links, const struct pdf_word *w)
{
    const float x = (w->x0 + w->x1) / 2;
    const float y = -w->y + w->size / 4;
    const struct pdf_link *found = NULL;
    for (size_t i = 0; i < links->len && w->turn == 0 && (found == NULL || !found->is_last); i++) {
        const FS_RECTF *r = &links->links[i].place;
        if (x >= r->left && x <= r->right && y >= fminf(r->bottom, r->top) &&
            y <= fmaxf(r->bottom, r->top)) {
            found = &links->links[i];
        }
    }
    return found;
}

enum shoal_err pdf_links__place(const struct pdf_links *links, struct pdf_word *words, size_t len,
                                struct arena *arena)
{
    for (size_t begin = 0, end = 1; begin < len; begin = end++) {
        const struct pdf_link *link = link_over(links, &words[begin]);
        if (link == NULL) {
            continue;
        }
        for (const struct pdf_link *next;
             end < len && (next = link_over(links, &words[end])) != NULL &&
             next->address == link->address;
             end++) {
            link = next->is_last ? next : link;
        }
        struct spelling spelling;
        if (!find_address(words + begin, end - begin, link->address, &spelling)) {
            words[end - 1].link = link->is_last ? link->address : NULL;
        } else if (mark_breaks(words + begin, &spelling, arena) != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
    }
    return SHOAL_OK;
}
