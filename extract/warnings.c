#include "extract/warnings.h"

#include "base/utf8.h"

#include <inttypes.h>
#include <string.h>

#define CUT_MARK "..."

/* Copies the text as one line of UTF-8 without control characters. */
static void copy_line(char *out, size_t size, const char *text)
{
    size_t len = 0;
    for (size_t left = strlen(text); left > 0;) {
        const struct utf8_step step = utf8_step(text, left);
        struct slice c = slice_make(text, step.len);
        if (step.kind != UTF8_CHAR) {
            c = SLICE_LIT(UTF8_REPLACEMENT);
        } else if (step.code < 0x20 || (step.code >= 0x7F && step.code < 0xA0)) {
            c = SLICE_LIT(" ");
        }
        if (len + c.len + sizeof(CUT_MARK) > size) {
            memcpy(out + len, CUT_MARK, sizeof(CUT_MARK));
            return;
        }
        memcpy(out + len, c.data, c.len);
        len += c.len;
        text += step.len;
        left -= step.len;
    }
    out[len] = '\0';
}

static void add_page(struct reader_warning *w, uint32_t page)
{
    if (page == w->last_page) {
        return;
    }
    if (w->runs_len > 0 && w->further_pages == 0 && page == w->last_page + 1) {
        w->runs[w->runs_len - 1].last = page;
    } else if (w->runs_len < WARNINGS_RUNS_MAX) {
        w->runs[w->runs_len++] = (struct page_run){ .first = page, .last = page };
    } else {
        w->further_pages++;
    }
    w->last_page = page;
}

void warnings__add(struct warnings *w, const char *where, uint32_t page, const char *text)
{
    struct reader_warning added = { .runs_len = 0 };
    copy_line(added.where, sizeof(added.where), where);
    copy_line(added.text, sizeof(added.text), text);
    add_page(&added, page);
    for (struct reader_warning *old = w->list; old < w->list + w->len; old++) {
        if (strcmp(old->text, added.text) == 0 && strcmp(old->where, added.where) == 0 &&
            (old->runs_len > 0) == (page > 0)) {
            add_page(old, page);
            return;
        }
    }
    if (w->len < sizeof(w->list) / sizeof(w->list[0])) {
        w->list[w->len++] = added;
    } else {
        w->further++;
    }
}

static void print_pages(const struct reader_warning *w, struct buf *out)
{
    buf_append_str(out, w->last_page == w->runs[0].first && w->runs_len == 1 ? "page " : "pages ");
    for (size_t i = 0; i < w->runs_len; i++) {
        buf_printf(out, "%s%" PRIu32, i == 0 ? "" : ", ", w->runs[i].first);
        if (w->runs[i].last != w->runs[i].first) {
            buf_printf(out, "-%" PRIu32, w->runs[i].last);
        }
    }
    if (w->further_pages > 0) {
        buf_printf(out, " and %" PRIu32 " more", w->further_pages);
    }
    buf_append_str(out, ": ");
}

void warnings__print(const struct warnings *w, struct buf *out)
{
    for (const struct reader_warning *one = w->list; one < w->list + w->len; one++) {
        if (one->where[0] != '\0') {
            buf_printf(out, "%s: ", one->where);
        }
        if (one->runs_len > 0) {
            print_pages(one, out);
        }
        buf_printf(out, "%s\n", one->text);
    }
    if (w->further > 0) {
        buf_printf(out, "and %zu more like these\n", w->further);
    }
}
