#include "extract/markup/rst_targets.h"

#include "base/scan.h"
#include "extract/markup/rst_substitution.h"
#include "extract/markup/rst_title.h"

#include <ctype.h>

#define PIECE_BYTES 256 /* A name is hashed in pieces of this size. */

static uint64_t hash_name(struct slice name)
{
    char folded[PIECE_BYTES];
    uint64_t hash = 0;
    size_t len = 0;
    name = line_trim(name);
    const bool keeps_case = line_begins(name, "|");
    for (size_t i = 0; i < name.len; i++) {
        if (len == sizeof(folded)) {
            hash = hash64_seeded(folded, len, hash);
            len = 0;
        }
        if (!line_has_blank(name, i)) {
            folded[len++] = (char)(keeps_case ? name.data[i]
                                              : tolower((unsigned char)name.data[i]));
        } else if (!line_has_blank(name, i - 1)) {
            folded[len++] = ' ';
        }
    }
    return hash64_seeded(folded, len, hash);
}

/* Reads the target that begins with the line just read, and leaves `lines` at its last line. */
static bool read_target(struct text_lines *lines, struct rst_target *out)
{
    if (!line_begins(line_trim(lines->line), ".. _")) {
        return false;
    }
    const size_t indent = line_indent(lines->line);
    const struct slice text = line_from(lines->line, indent + strlen(".. _"));
    const char *name_end = line_begins(text, "`") ? "`:" : ":";
    const char *end = memmem(text.data, text.len, name_end, strlen(name_end));
    if (end == NULL) {
        return false;
    }
    while (!line_is_blank(lines_peek(lines)) && line_indent(lines_peek(lines)) > indent) {
        (void)lines_next(lines);
    }
    const struct slice name = slice_make(text.data, (size_t)(end - text.data));
    const struct slice all = lines_between(text, lines->line);
    *out = (struct rst_target){
        .name_hash = hash_name(line_strip(name, "`")),
        .address = line_trim(line_from(all, name.len + strlen(name_end))),
    };
    return true;
}

static bool read_substitution(struct rst_targets *t, struct text_lines *lines,
                              struct rst_target *target, struct markup *out)
{
    const size_t begin = t->texts.len;
    struct slice name;
    if (!rst_substitution__read(lines, &name, &t->texts, out)) {
        return false;
    }
    *target = (struct rst_target){ .name_hash = hash_name(name),
                                   .text_begin = begin,
                                   .text_len = t->texts.len - begin };
    return true;
}

static size_t list_len(const struct rst_targets *t)
{
    return t->list.len / sizeof(struct rst_target);
}

/* A target without an address stands for what follows it, which may be another target. */
static void gather(struct rst_targets *t, struct slice text, struct markup *out)
{
    size_t waiting = 0; /* The targets from this one on do not know yet what follows them. */
    for (struct text_lines lines = lines_of(text); lines_next(&lines);) {
        struct rst_target next = { .name_hash = 0 };
        const bool is_target = read_target(&lines, &next) ||
                               read_substitution(t, &lines, &next, out);
        if (is_target && list_len(t) == RST_TARGETS_MAX) {
            markup_warn(
                out,
                "only its first %d targets of links and substitutions are read: split the file",
                RST_TARGETS_MAX);
            return;
        }
        if (is_target) {
            buf_append(&t->list, &next, sizeof(next));
        }
        if (is_target ? next.address.len == 0 : line_is_blank(lines.line)) {
            continue;
        }
        struct rst_title title = { .line = 0 };
        if (!is_target) {
            (void)rst_title__read(&lines, &title);
        }
        for (struct rst_target *list = (void *)t->list.data; waiting < list_len(t); waiting++) {
            list[waiting].address = next.address;
            list[waiting].title = title.text;
        }
    }
}

static const struct rst_target *find_target(const struct rst_targets *t, uint64_t name_hash)
{
    const struct rst_target *list = (const void *)t->list.data;
    for (struct hash_cursor c = hash_map_find(&t->places, name_hash); hash_map_next(&c);) {
        if (list[c.position].name_hash == name_hash) {
            return &list[c.position];
        }
    }
    return NULL;
}

enum shoal_err rst_targets__read(struct rst_targets *t, struct slice text, struct markup *out)
{
    t->added_bytes_left = RST_ADDED_BYTES + RST_ADDED_BYTES_PER_BYTE * text.len;
    t->out = out;
    buf_init(&t->list, RST_TARGETS_MAX * sizeof(struct rst_target));
    buf_init(&t->texts, text.len); /* No substitution is longer than its definition. */
    gather(t, text, out);
    if (hash_map_init(&t->places, NULL, list_len(t)) != SHOAL_OK || t->list.failed != SHOAL_OK ||
        t->texts.failed != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    const struct rst_target *list = (const void *)t->list.data;
    for (size_t i = 0; i < list_len(t); i++) {
        if (find_target(t, list[i].name_hash) == NULL) {
            hash_map_add(&t->places, list[i].name_hash, i);
        }
    }
    return SHOAL_OK;
}

void rst_targets__release(struct rst_targets *t)
{
    buf_release(&t->list);
    buf_release(&t->texts);
    hash_map_release(&t->places);
}

const struct rst_target *rst_targets__find(const struct rst_targets *t, struct slice name)
{
    return t == NULL ? NULL : find_target(t, hash_name(name));
}

struct slice rst_targets__text(const struct rst_targets *t, const struct rst_target *target)
{
    return buf_part(&t->texts, target->text_begin, target->text_len);
}
