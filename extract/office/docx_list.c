#include "extract/office/docx_list.h"

#include "base/buf.h"
#include "extract/office/docx_style.h"
#include "extract/xml.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LISTS_MAX 20000

struct number_listing {
    struct buf looks; /* of struct docx_look */
    struct buf lists; /* of struct docx_list, whose look is still a number */
    struct buf look_ids;
    struct docx_look look;
    struct docx_list list;
    long look_id;
    unsigned level;
    bool in_override;
};

static long number(const char *text, long otherwise)
{
    char *end = NULL;
    long n = text == NULL ? 0 : strtol(text, &end, 10);
    return end == NULL || end == text || n < 0 || n > 1000000000 ? otherwise : n;
}

static char find_format(const char *name)
{
    static const struct {
        const char *name;
        char format;
    } formats[] = { { "bullet", '\0' },     { "none", '\0' },      { "lowerLetter", 'a' },
                    { "upperLetter", 'A' }, { "lowerRoman", 'i' }, { "upperRoman", 'I' },
                    { "decimalZero", '0' } };
    for (size_t i = 0; i < sizeof(formats) / sizeof(formats[0]) && name != NULL; i++) {
        if (strcmp(formats[i].name, name) == 0) {
            return formats[i].format;
        }
    }
    return '1';
}

static void begin_look(struct number_listing *l, struct xml *xml)
{
    l->look = (struct docx_look){ .id = number(xml__get(xml, "w:abstractNumId"), -1) };
    for (unsigned i = 0; i < DOCX_LEVELS; i++) {
        l->look.levels[i].start = 1;
    }
}

static void begin_list(struct number_listing *l, struct xml *xml)
{
    l->list = (struct docx_list){ .id = number(xml__get(xml, "w:numId"), -1) };
    l->look_id = -1;
    for (unsigned i = 0; i < DOCX_LEVELS; i++) {
        l->list.restart[i] = -1;
    }
}

static void open_element(void *arg, struct xml *xml, const char *name)
{
    struct number_listing *l = arg;
    const char *value = xml__get(xml, "w:val");
    struct docx_level *level = &(l->in_override ? l->list.own : l->look.levels)[l->level];
    if (strcmp(name, "w:abstractNum") == 0) {
        begin_look(l, xml);
    } else if (strcmp(name, "w:num") == 0) {
        begin_list(l, xml);
    } else if (strcmp(name, "w:abstractNumId") == 0) {
        l->look_id = number(value, -1);
    } else if (strcmp(name, "w:lvlOverride") == 0 || strcmp(name, "w:lvl") == 0) {
        long n = number(xml__get(xml, "w:ilvl"), 0);
        l->level = n < DOCX_LEVELS ? (unsigned)n : DOCX_LEVELS - 1;
        l->in_override = l->in_override || name[5] == 'O';
    } else if (strcmp(name, "w:startOverride") == 0) {
        l->list.restart[l->level] = number(value, 1);
    } else if (strcmp(name, "w:isLgl") == 0) {
        level->is_legal = docx_style__is_on(value);
    } else if (strcmp(name, "w:lvlRestart") == 0 && number(value, DOCX_LEVELS) < DOCX_LEVELS) {
        level->survives = (uint16_t)(0xFFFFu << number(value, 0));
    } else if (strcmp(name, "w:start") == 0) {
        level->start = number(value, 1);
    } else if (strcmp(name, "w:numFmt") == 0) {
        level->format = find_format(value);
    } else if (strcmp(name, "w:lvlText") == 0 && value != NULL) {
        snprintf(level->text, sizeof(level->text), "%s", value);
    }
}

static void close_element(void *arg, const char *name)
{
    struct number_listing *l = arg;
    if (strcmp(name, "w:abstractNum") == 0) {
        buf_append(&l->looks, &l->look, sizeof(l->look));
    } else if (strcmp(name, "w:num") == 0) {
        buf_append(&l->lists, &l->list, sizeof(l->list));
        buf_append(&l->look_ids, &l->look_id, sizeof(l->look_id));
    } else if (strcmp(name, "w:lvlOverride") == 0) {
        l->in_override = false;
    }
}

static int compare_looks(const void *a, const void *b)
{
    const struct docx_look *p = a;
    const struct docx_look *q = b;
    return (p->id > q->id) - (p->id < q->id);
}

static int compare_lists(const void *a, const void *b)
{
    const struct docx_list *p = a;
    const struct docx_list *q = b;
    return (p->id > q->id) - (p->id < q->id);
}

static enum shoal_err keep(struct number_listing *l, struct arena *arena, struct docx_lists *out)
{
    struct slice looks;
    struct slice lists;
    enum shoal_err rc = buf_keep(&l->looks, arena, &looks);
    rc = rc == SHOAL_OK ? buf_keep(&l->lists, arena, &lists) : rc;
    rc = rc == SHOAL_OK ? l->look_ids.failed : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    out->looks = (void *)looks.data;
    out->looks_len = looks.len / sizeof(*out->looks);
    out->lists = (void *)lists.data;
    out->lists_len = lists.len / sizeof(*out->lists);
    qsort(out->looks, out->looks_len, sizeof(*out->looks), compare_looks);
    const long *ids = (const void *)l->look_ids.data;
    for (size_t i = 0; i < out->lists_len; i++) {
        const struct docx_look wanted = { .id = ids[i] };
        out->lists[i].look = bsearch(&wanted, out->looks, out->looks_len, sizeof(wanted),
                                     compare_looks);
    }
    qsort(out->lists, out->lists_len, sizeof(*out->lists), compare_lists);
    return SHOAL_OK;
}

enum shoal_err docx_lists__read(struct zip *zip, const char *part, struct arena *arena,
                                struct docx_lists *out, struct errbuf *why)
{
    struct number_listing l = { .level = 0 };
    const struct xml_reader reader = { .open = open_element, .close = close_element, .arg = &l };
    *out = (struct docx_lists){ .looks_len = 0 };
    if (part == NULL) {
        return SHOAL_OK;
    }
    buf_init(&l.looks, LISTS_MAX * sizeof(struct docx_look));
    buf_init(&l.lists, LISTS_MAX * sizeof(struct docx_list));
    buf_init(&l.look_ids, LISTS_MAX * sizeof(long));
    enum shoal_err rc = xml__read(zip, part, &reader, why);
    rc = rc == SHOAL_OK ? keep(&l, arena, out) : rc;
    buf_release(&l.looks);
    buf_release(&l.lists);
    buf_release(&l.look_ids);
    return rc;
}

/* --- counting --------------------------------------------------------------------------------- */

/* 28 is "ab" or "xxviii". */
static void write_number(long n, char format, char *out, size_t size)
{
    static const struct {
        long value;
        const char *letters;
    } roman[] = { { 1000, "m" }, { 900, "cm" }, { 500, "d" }, { 400, "cd" }, { 100, "c" },
                  { 90, "xc" },  { 50, "l" },   { 40, "xl" }, { 10, "x" },   { 9, "ix" },
                  { 5, "v" },    { 4, "iv" },   { 1, "i" } };
    char text[32] = "";
    size_t len = 0;
    bool is_letter = format == 'a' || format == 'A';
    if (format == '1' || format == '0' || n < 1 || n > 3999) {
        snprintf(out, size, "%0*ld", format == '0' ? 2 : 1, n);
        return;
    }
    for (long left = (n - 1) / 26 + 1; is_letter && left > 0 && len < 8; left--) {
        text[len++] = (char)('a' + (n - 1) % 26); /* Word's way: a .. z, aa, bb */
    }
    for (size_t i = 0; !is_letter && n > 0;) {
        if (n < roman[i].value) {
            i++;
            continue;
        }
        len += (size_t)snprintf(text + len, sizeof(text) - len, "%s", roman[i].letters);
        n -= roman[i].value;
    }
    for (size_t i = 0; i < len && (format == 'A' || format == 'I'); i++) {
        text[i] = (char)(text[i] & ~0x20);
    }
    assert(len < sizeof(text));
    snprintf(out, size, "%.*s", (int)len, text);
}

static const struct docx_level *level_of(const struct docx_list *list, unsigned level)
{
    return list->own[level].text[0] != '\0' ? &list->own[level] : &list->look->levels[level];
}

static void write_marker(const struct docx_list *list, unsigned level, char out[DOCX_MARKER_MAX])
{
    const struct docx_level *own = level_of(list, level);
    size_t len = 0;
    for (const char *c = own->text; *c != '\0' && len + 1 < DOCX_MARKER_MAX; c++) {
        if (*c == '%' && c[1] >= '1' && c[1] <= '9') {
            const unsigned of = (unsigned)(c[1] - '1');
            char format = level_of(list, of)->format;
            if (format == '\0' || (own->is_legal && format != '0')) {
                format = '1';
            }
            write_number(list->look->numbers[of], format, out + len, DOCX_MARKER_MAX - len);
            len += strlen(out + len);
            c++;
        } else {
            out[len++] = *c;
        }
    }
    assert(len < DOCX_MARKER_MAX);
    out[len] = '\0';
}

bool docx_lists__next(struct docx_lists *lists, long id, unsigned level, char out[DOCX_MARKER_MAX])
{
    const struct docx_list wanted = { .id = id };
    struct docx_list *list = lists->lists_len == 0
                                 ? NULL
                                 : bsearch(&wanted, lists->lists, lists->lists_len, sizeof(wanted),
                                           compare_lists);
    out[0] = '\0';
    if (list == NULL || list->look == NULL || level >= DOCX_LEVELS) {
        return false;
    }
    struct docx_look *look = list->look;
    /* Only the item's own level counts on. Those above it begin if they have not yet. */
    for (unsigned i = 0; i <= level; i++) {
        look->numbers[i] = list->restart[i] >= 0 ? list->restart[i]
                           : look->has_begun[i]  ? look->numbers[i] + (i == level)
                                                 : level_of(list, i)->start;
        look->has_begun[i] = true;
        list->restart[i] = -1;
    }
    for (unsigned i = level + 1; i < DOCX_LEVELS; i++) {
        look->has_begun[i] = look->has_begun[i] && (level_of(list, i)->survives >> level & 1) != 0;
    }
    if (level_of(list, level)->format != '\0') {
        write_marker(list, level, out);
    }
    return true;
}
