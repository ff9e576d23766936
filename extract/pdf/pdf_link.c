#include "extract/pdf/pdf_link.h"

#include <math.h>
#include <string.h>

#define ADDRESS_BYTES_MAX 2048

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
        struct pdf_link found = { .address = read_address(document, link, arena) };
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
            *last = found;
        } else {
            out->links[out->len++] = found;
        }
    }
    return SHOAL_OK;
}

const char *pdf_links__at(const struct pdf_links *links, float x, float y)
{
    for (size_t i = 0; i < links->len; i++) {
        const FS_RECTF *r = &links->links[i].place;
        if (x >= r->left && x <= r->right && y >= fminf(r->bottom, r->top) &&
            y <= fmaxf(r->bottom, r->top)) {
            return links->links[i].address;
        }
    }
    return NULL;
}
