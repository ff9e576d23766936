#include "text/chunk/section.h"

#include "base/buf.h"
#include "base/scan.h"
#include "base/utf8.h"
#include "text/heading_path.h"

#include <string.h>

#define NONE SIZE_MAX

struct section_finder {
    const struct document *document;
    size_t whole_bytes;
    struct arena *arena;
    struct buf found; /* array of struct section */
    struct buf path;
    size_t path_len[DOCUMENT_LEVELS + 1]; /* down to this level's heading */
    size_t head;              /* of the heading lines behind the last section; NONE: none */
    const struct block *bare; /* the last heading, while no text follows it */
};

static void push(struct section_finder *f, struct slice name)
{
    (void)buf_append_str(&f->path, f->path.len > 0 ? HEADING_PATH_SEPARATOR : "");
    (void)buf_append(&f->path, name.data, utf8_cut(name, DOCUMENT_HEADING_BYTES_MAX));
}

static struct section *last_section(const struct section_finder *f)
{
    return f->found.len == 0 ? NULL : (struct section *)(void *)(f->found.data + f->found.len) - 1;
}

/* Adds text under the present path. It goes on with the last section if nothing parts them. */
static void add(struct section_finder *f, struct section s)
{
    const struct slice path = buf_part(&f->path, 0,
                                       utf8_cut(buf_slice(&f->path), DOCUMENT_HEADING_BYTES_MAX));
    struct section *last = last_section(f);
    s.head = f->head < s.begin ? f->head : s.begin;
    f->head = NONE;
    f->bare = NULL;
    if (last != NULL && !f->document->is_cut && s.head == s.begin && last->is_bare == s.is_bare &&
        slice_equal(last->heading, path)) {
        last->end = s.end;
        return;
    }
    s.heading = slice_make(arena_strndup(f->arena, path.len > 0 ? path.data : "", path.len),
                           path.len);
    if (s.heading.data == NULL) {
        f->found.failed = SHOAL_ENOMEM;
        return;
    }
    (void)buf_append(&f->found, &s, sizeof(s));
}

/* A heading of `level` comes, or the end (0). If the last one has no text, it is text. */
static void close_bare_heading(struct section_finder *f, uint32_t level)
{
    if (f->bare != NULL && level <= f->bare->number) {
        f->path.len = f->path_len[f->bare->number - 1];
        add(f, (struct section){ .begin = f->bare->begin, .end = f->bare->end, .is_bare = true });
    }
}

static void add_heading(struct section_finder *f, const struct block *b)
{
    close_bare_heading(f, b->number);
    f->path.len = f->path_len[b->number - 1];
    push(f, block_text(f->document, b));
    for (uint32_t i = b->number; i <= DOCUMENT_LEVELS; i++) {
        f->path_len[i] = f->path.len;
    }
    f->bare = b;
    f->head = f->head == NONE ? b->begin : f->head;
}

/* Adds whole lines of code. The brackets that close a definition go with what they follow. */
static void add_lines(struct section_finder *f, size_t begin, size_t end)
{
    const char *text = f->document->text.data;
    struct section *last = last_section(f);
    while (end > begin && (unsigned char)text[end - 1] <= ' ') {
        end--;
    }
    for (size_t i = begin; i < end && (unsigned char)text[i] <= ' '; i++) {
        begin = text[i] == '\n' ? i + 1 : begin;
    }
    if (begin == end) {
        return;
    }
    if (last != NULL && f->head == NONE &&
        line_has_only(slice_make(text + begin, end - begin), ")]},; \t\r\n")) {
        last->end = end;
    } else {
        add(f, (struct section){ .begin = begin, .end = end, .is_code = true });
    }
}

static void add_code(struct section_finder *f, uint32_t block)
{
    const struct document *d = f->document;
    const struct block *b = &d->blocks[block];
    const bool is_whole = b->kind == BLOCK_DEFINITION && b->end - b->begin <= f->whole_bytes;
    const uint32_t end = is_whole ? block : document_skip(d, block);
    const size_t path_len = f->path.len;
    size_t at = b->begin;
    for (uint32_t i = block + 1; i < end; i = document_skip(d, i)) {
        add_lines(f, at, d->blocks[i].begin);
        push(f, d->blocks[i].name);
        add_code(f, i);
        f->path.len = path_len;
        at = d->blocks[i].end;
    }
    add_lines(f, at, b->end);
}

enum shoal_err section__find_all(const struct document *d, size_t whole_bytes, struct arena *arena,
                                 struct section_list *out, struct errbuf *why)
{
    struct section_finder f = {
        .document = d, .whole_bytes = whole_bytes, .arena = arena, .head = NONE
    };
    struct slice kept = { NULL, 0 };
    buf_init(&f.found, SECTIONS_MAX * sizeof(struct section));
    buf_init(&f.path, DOCUMENT_BYTES_MAX);
    for (uint32_t i = 0; i < d->blocks_len && f.found.failed == SHOAL_OK; i++) {
        const struct block *b = &d->blocks[i];
        if (b->kind == BLOCK_HEADING) {
            add_heading(&f, b);
        } else if (b->kind == BLOCK_CODE && document_skip(d, i) > i + 1) {
            add_code(&f, i);
        } else if (!block_is_container(b) && b->kind != BLOCK_DEFINITION && b->begin < b->end) {
            add(&f, (struct section){ .begin = b->begin, .end = b->end });
        }
    }
    close_bare_heading(&f, 0);
    f.found.failed = f.found.failed != SHOAL_OK ? f.found.failed : f.path.failed;
    buf_release(&f.path);
    const enum shoal_err rc = buf_keep(&f.found, arena, &kept);
    *out = (struct section_list){ (void *)kept.data, kept.len / sizeof(struct section) };
    return rc == SHOAL_ETOOBIG
               ? err_set(why, rc, "the document has more than %d sections; split it", SECTIONS_MAX)
               : rc;
}
