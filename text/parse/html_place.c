/* Clients of earlier releases send files as HTML, which says where in the file it comes from:
 * data-page="3", data-line="120". It holds from there on. Without any of these the position
 * in the HTML itself counts. data-ocr="1" beside a page says that OCR has read it, and
 * data-boxes="3 1176 905 8824 1432,4 ..." lists the rectangles of a block (struct page_box), each
 * perhaps with its `end` as a sixth number. */
#include "text/parse/html.h"

#include <stdlib.h>
#include <string.h>

static bool read_number(const GumboNode *element, const char *name, uint32_t *out)
{
    const GumboAttribute *a = gumbo_get_attribute(&element->v.element.attributes, name);
    if (a == NULL || a->value[0] < '0' || a->value[0] > '9') {
        return false;
    }
    unsigned long number = strtoul(a->value, NULL, 10);
    *out = number < UINT32_MAX ? (uint32_t)number : 0;
    return true;
}

bool html__has_place(const GumboNode *element)
{
    uint32_t number;
    return read_number(element, "data-page", &number) || read_number(element, "data-line", &number);
}

/* Line ends before the first word. */
static uint32_t lines_before(const char *text)
{
    uint32_t lines = 0;
    for (; *text == ' ' || (*text >= '\t' && *text <= '\r'); text++) {
        lines += *text == '\n';
    }
    return lines;
}

/* Reads them up to the first one that is not valid. */
static void read_boxes(struct html_walk *w, const char *text)
{
    w->place.boxes_len = 0;
    for (uint32_t text_end = 0; w->place.boxes_len < DOCUMENT_BLOCK_BOXES_MAX;) {
        unsigned long n[5];
        char *end;
        for (size_t i = 0; i < 5; i++) {
            n[i] = strtoul(text, &end, 10);
            if (end == text || n[i] > (i == 0 ? UINT32_MAX : PAGE_BOX_UNITS)) {
                return;
            }
            text = end;
        }
        const unsigned long given = strtoul(text, &end, 10);
        text = end + (*end == ',');
        text_end = given > text_end && given <= DOCUMENT_BYTES_MAX ? (uint32_t)given : text_end + 1;
        const struct page_box box = { (uint32_t)n[0], (uint16_t)n[1], (uint16_t)n[2],
                                      (uint16_t)n[3], (uint16_t)n[4], text_end };
        if (box.page == 0 || !page_box_is_valid(box)) {
            return;
        }
        block_writer_box(w->writer, box, &w->place);
    }
}

void html__place(struct html_walk *w, const GumboNode *node)
{
    if (node->type != GUMBO_NODE_ELEMENT) {
        if (!w->is_placed) {
            w->place.line = node->v.text.start_pos.line + lines_before(node->v.text.text);
        }
        return;
    }
    if (!w->is_placed) {
        w->place.line = node->v.element.start_pos.line;
        return;
    }
    uint32_t number;
    if (read_number(node, "data-page", &number)) {
        w->place = (struct place){ .page = number };
        w->place.is_ocr = read_number(node, "data-ocr", &number) && number > 0;
    }
    const GumboAttribute *boxes = gumbo_get_attribute(&node->v.element.attributes, "data-boxes");
    if (boxes != NULL) {
        read_boxes(w, boxes->value);
    }
    if (read_number(node, "data-line", &number)) {
        w->place.line = number;
    }
}
