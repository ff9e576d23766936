#include "extract/pdf/pdf_tag.h"

#include <stdlib.h>
#include <string.h>

#define DEPTH_MAX 64

struct tagged_content {
    int id;
    struct pdf_tag tag;
};

struct tag_walk {
    struct pdf_tags *out;
    size_t *children;
    uint32_t elements;
};

static int compare_ids(const void *a, const void *b)
{
    const int p = ((const struct tagged_content *)a)->id;
    const int q = ((const struct tagged_content *)b)->id;
    return (p > q) - (p < q);
}

/* A table within a cell replaces the outer one, which then only lays out the page. */
static struct pdf_tag tag_within(FPDF_STRUCTELEMENT element, struct pdf_tag tag, uint32_t number)
{
    char utf16[16] = { 0 };
    char type[sizeof(utf16) / 2 + 1] = "";
    (void)FPDF_StructElement_GetType(element, utf16, sizeof(utf16));
    for (size_t i = 0; i < sizeof(utf16) / 2; i++) {
        type[i] = utf16[2 * i];
    }
    if (strcmp(type, "Table") == 0) {
        return (struct pdf_tag){ .table = number };
    }
    const bool has_level = type[1] >= '1' && type[1] <= '6' && type[2] == '\0';
    if ((type[0] == 'H' && (has_level || type[1] == '\0')) || strcmp(type, "Title") == 0) {
        tag.heading = number;
        tag.level = has_level ? (uint32_t)(type[1] - '0') : 1;
    }
    const bool is_head_cell = strcmp(type, "TH") == 0;
    tag.row = strcmp(type, "TR") == 0 ? number : tag.row;
    tag.cell = is_head_cell || strcmp(type, "TD") == 0 ? number : tag.cell;
    tag.is_head = tag.is_head || is_head_cell || strcmp(type, "THead") == 0;
    return tag;
}

static void read_element(struct tag_walk *w, FPDF_STRUCTELEMENT element, struct pdf_tag tag,
                         unsigned depth)
{
    if (element == NULL || depth == DEPTH_MAX || *w->children >= PDF_TAG_CHILDREN_MAX) {
        return;
    }
    tag = tag_within(element, tag, ++w->elements);
    const int len = FPDF_StructElement_CountChildren(element);
    *w->children += len > 0 ? (size_t)len : 0;
    for (int i = 0; i < len; i++) {
        struct tagged_content content = { FPDF_StructElement_GetChildMarkedContentID(element, i),
                                          tag };
        if (content.id < 0) {
            read_element(w, FPDF_StructElement_GetChildAtIndex(element, i), tag, depth + 1);
            continue;
        }
        if (tag.table == 0 || tag.row == 0 || tag.cell == 0) {
            content.tag = (struct pdf_tag){ .heading = tag.heading, .level = tag.level };
        }
        content.tag.order = ++w->elements;
        buf_append(&w->out->contents, &content, sizeof(content));
    }
}

enum shoal_err pdf_tags__read(FPDF_PAGE page, size_t *children, struct pdf_tags *out)
{
    struct tag_walk w = { .out = out, .children = children };
    buf_init(&out->contents, 64u << 20);
    FPDF_STRUCTTREE tree = *children < PDF_TAG_CHILDREN_MAX ? FPDF_StructTree_GetForPage(page)
                                                            : NULL;
    if (tree == NULL) {
        return SHOAL_OK;
    }
    const int len = FPDF_StructTree_CountChildren(tree);
    for (int i = 0; i < len; i++) {
        read_element(&w, FPDF_StructTree_GetChildAtIndex(tree, i), (struct pdf_tag){ 0 }, 0);
    }
    FPDF_StructTree_Close(tree);
    if (out->contents.len > 0) {
        qsort(out->contents.data, out->contents.len / sizeof(struct tagged_content),
              sizeof(struct tagged_content), compare_ids);
    }
    return out->contents.failed;
}

void pdf_tags__release(struct pdf_tags *tags)
{
    buf_release(&tags->contents);
}

struct pdf_tag pdf_tags__of(const struct pdf_tags *tags, FPDF_PAGEOBJECT text)
{
    if (tags->contents.len == 0) {
        return (struct pdf_tag){ 0 };
    }
    const struct tagged_content key = { .id = FPDFPageObj_GetMarkedContentID(text) };
    const struct tagged_content *found = bsearch(
        &key, tags->contents.data, tags->contents.len / sizeof(key), sizeof(key), compare_ids);
    return found == NULL ? (struct pdf_tag){ 0 } : found->tag;
}
