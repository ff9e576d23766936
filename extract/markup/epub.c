/* Books (EPUB): an archive of chapters in XHTML, and a package file that lists them in order. */
#include "base/mem.h"
#include "base/scan.h"
#include "base/scope.h"
#include "extract/encoding.h"
#include "extract/kind.h"
#include "extract/markup/epub_page.h"
#include "extract/office/office.h"
#include "extract/xml.h"
#include "text/parse/css.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define ARENA_BYTES_MAX (64u << 20)
#define CHAPTER_BYTES_MAX (64u << 20)
#define SHEETS_MAX 16

struct item {
    const char *id;
    const char *part; /* a name in the archive */
};

struct epub_sheet {
    const char *part;
    struct slice rules; /* as css_reduce() leaves them */
};

struct epub {
    struct arena arena;
    const char *package; /* the name of the package file */
    struct buf items;    /* of struct item: what the book consists of; by id once they are used */
    struct buf order;    /* of const char *: their ids as they are read */
    bool is_locked;
    struct epub_sheet sheets[SHEETS_MAX]; /* the last ones that were read */
    size_t sheets_read;
};

/* --- the package ------------------------------------------------------------------------------ */

static void open_container(void *arg, struct xml *xml, const char *name)
{
    struct epub *e = arg;
    const char *path = xml__get(xml, "full-path");
    if (strcmp(name, "container:rootfile") == 0 && path != NULL && e->package == NULL) {
        e->package = arena_strndup(&e->arena, path, strlen(path));
    }
}

/* Fonts are often scrambled, which is no harm; a locked chapter is. */
static void open_encryption(void *arg, struct xml *xml, const char *name)
{
    struct epub *e = arg;
    const char *part = strcmp(name, "enc:CipherReference") == 0 ? xml__get(xml, "URI") : NULL;
    const char *ending = part == NULL ? NULL : strrchr(part, '.');
    e->is_locked = e->is_locked || (ending != NULL && (strcasestr(ending, "htm") != NULL ||
                                                       strcasecmp(ending, ".xml") == 0));
}

/* "text/chapter%201.xhtml" beside "OEBPS/content.opf". */
static const char *find_part(struct epub *e, const char *beside, struct slice target)
{
    const struct slice path = line_take(&target, '#');
    const char *address = path.data;
    const size_t len = path.len;
    char *part = arena_alloc(&e->arena, len + 1);
    if (part == NULL) {
        return NULL;
    }
    size_t at = 0;
    for (size_t i = 0; i < len; i++) {
        char digits[3] = "";
        char *end = digits;
        if (address[i] == '%' && i + 2 < len) {
            memcpy(digits, address + i + 1, 2);
            part[at] = (char)strtol(digits, &end, 16);
        }
        bool is_escape = end == digits + 2;
        part[at] = is_escape ? part[at] : address[i];
        i += is_escape ? 2 : 0;
        at++;
    }
    part[at] = '\0';
    return office__resolve(&e->arena, beside, part);
}

static void open_package(void *arg, struct xml *xml, const char *name)
{
    struct epub *e = arg;
    if (strcmp(name, "opf:item") == 0) {
        const char *id = xml__get(xml, "id");
        const char *address = xml__get(xml, "href");
        struct item item = { .id = NULL };
        if (id != NULL && address != NULL) {
            item.id = arena_strndup(&e->arena, id, strlen(id));
            item.part = find_part(e, e->package, slice_from_str(address));
        }
        if (item.id != NULL && item.part != NULL) {
            buf_append(&e->items, &item, sizeof(item));
        }
    } else if (strcmp(name, "opf:itemref") == 0) {
        const char *id = xml__get(xml, "idref");
        const char *copy = id == NULL ? NULL : arena_strndup(&e->arena, id, strlen(id));
        if (copy != NULL) {
            buf_append(&e->order, &copy, sizeof(copy));
        }
    }
}

static int compare_ids(const void *a, const void *b)
{
    const struct item *p = a;
    const struct item *q = b;
    return strcmp(p->id, q->id);
}

static enum shoal_err read_package(struct epub *e, struct zip *zip, struct errbuf *why)
{
    static const char locks[] = "META-INF/encryption.xml";
    const struct xml_reader container = { .open = open_container, .arg = e };
    const struct xml_reader encryption = { .open = open_encryption, .arg = e };
    const struct xml_reader package = { .open = open_package, .arg = e };
    enum shoal_err rc = xml__read(zip, "META-INF/container.xml", &container, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (e->package == NULL) {
        return err_set(why, SHOAL_EPARSE, "damaged: it does not name its chapters");
    }
    rc = zip__has(zip, locks) ? xml__read(zip, locks, &encryption, why) : SHOAL_OK;
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (e->is_locked) {
        return err_set(why, SHOAL_EDENIED, "it is locked by copy protection (DRM)");
    }
    rc = xml__read(zip, e->package, &package, why);
    if (e->items.len > 0) {
        qsort(e->items.data, e->items.len / sizeof(struct item), sizeof(struct item), compare_ids);
    }
    return rc;
}

/* --- chapters --------------------------------------------------------------------------------- */

struct chapter {
    struct epub *book;
    struct zip *zip;
    const char *part;
    struct markup *out;
};

static bool find_sheet(void *arg, struct slice address, struct slice *out)
{
    const struct chapter *c = arg;
    struct epub *e = c->book;
    struct epub_sheet sheet = { .part = find_part(e, c->part, address) };
    if (sheet.part == NULL || !zip__has(c->zip, sheet.part)) {
        return false;
    }
    for (size_t i = 0; i < SHEETS_MAX && i < e->sheets_read; i++) {
        if (strcmp(e->sheets[i].part, sheet.part) == 0) {
            *out = e->sheets[i].rules;
            return true;
        }
    }
    SCOPED(buf_release) struct buf bytes = buf_make(CHAPTER_BYTES_MAX);
    SCOPED(buf_release) struct buf rules = buf_make(HTML_SCAN_STYLES_BYTES_MAX);
    const bool is_read = zip__read(c->zip, sheet.part, &bytes, NULL) == SHOAL_OK;
    const bool has_mark = slice_begins(buf_slice(&bytes), "\xEF\xBB\xBF");
    css_reduce(line_from(buf_slice(&bytes), has_mark ? 3 : 0), &rules);
    if (!is_read || buf_keep(&rules, &e->arena, &sheet.rules) != SHOAL_OK) {
        markup_warn(c->out, "%s is not read, so hidden text may be", sheet.part);
        return false;
    }
    e->sheets[e->sheets_read++ % SHEETS_MAX] = sheet;
    *out = sheet.rules;
    return true;
}

static enum shoal_err write_chapter(struct epub *e, struct zip *zip, const char *part,
                                    struct markup *out, struct errbuf *why)
{
    struct buf bytes;
    struct buf room;
    struct buf body;
    struct slice text;
    buf_init(&bytes, CHAPTER_BYTES_MAX);
    buf_init(&room, ENCODING_TEXT_BYTES_MAX);
    buf_init(&body, 2 * CHAPTER_BYTES_MAX);
    enum shoal_err rc = zip__read(zip, part, &bytes, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = encoding_read(out, buf_slice(&bytes), slice_make(NULL, 0), &room, &text, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    epub_page__append(text, find_sheet, &(struct chapter){ e, zip, part, out }, &body);
    rc = body.failed;
    if (rc != SHOAL_OK) {
        goto done;
    }
    markup_html(out, buf_slice(&body));
done:
    buf_release(&bytes);
    buf_release(&room);
    buf_release(&body);
    if (rc == SHOAL_ENOTFOUND) {
        markup_warn(out, "the book lists %s, which is missing", part);
    }
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

static enum shoal_err read_book(struct epub *e, struct zip *zip, struct markup *out,
                                struct errbuf *why)
{
    enum shoal_err rc = read_package(e, zip, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = office__about_in(zip, e->package, out, why);
    const char *const *order = (const void *)e->order.data;
    size_t len = e->order.len / sizeof(*order);
    for (size_t i = 0; i < len && rc == SHOAL_OK && markup_is_wanted(out); i++) {
        const struct item wanted = { .id = order[i] };
        const struct item *item = e->items.len == 0 ? NULL
                                                    : bsearch(&wanted, e->items.data,
                                                              e->items.len / sizeof(wanted),
                                                              sizeof(wanted), compare_ids);
        rc = item == NULL ? SHOAL_OK : write_chapter(e, zip, item->part, out, why);
    }
    return rc;
}

bool kind__is_epub(struct slice bytes)
{
    static const char mark[] = "mimetypeapplication/epub+zip";
    const size_t first_name = 30; /* Further on it may be that of a book within an archive. */
    return line_begins(line_from(bytes, first_name), mark) ||
           zip__holds(bytes, "META-INF/container.xml");
}

enum shoal_err kind__epub(struct slice bytes, struct markup *out, struct errbuf *why)
{
    struct zip *zip;
    struct epub e = { .package = NULL };
    enum shoal_err rc = zip__open(bytes, &zip, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    arena_init(&e.arena, ARENA_BYTES_MAX);
    buf_init(&e.items, ZIP_FILES_MAX * sizeof(struct item));
    buf_init(&e.order, ZIP_FILES_MAX * sizeof(char *));
    rc = read_book(&e, zip, out, why);
    buf_release(&e.items);
    buf_release(&e.order);
    arena_release(&e.arena);
    zip__close(zip);
    return rc;
}
