#include "server/rag/answer/changelog.h"

#include "base/scan.h"
#include "server/rag/answer/focus.h"

#include <ctype.h>

#define PARTS_MAX 256
#define NUMBERS_MAX 4
#define NUMBER_BITS 16

static bool has_word(struct slice text, const char *word)
{
    for (size_t at = 0; at < text.len; at++) {
        if ((at == 0 || !isalpha((unsigned char)text.data[at - 1])) &&
            line_begins(line_from(text, at), word)) {
            return true;
        }
    }
    return false;
}

bool changelog_is(const struct passage *p)
{
    static const char *const words[] = { "changelog", "change log", "changes",   "history",
                                         "release",   "news",       "what's new" };
    const char *end = memmem(p->section.data, p->section.len, " > ", 3);
    const struct slice top = slice_make(p->section.data,
                                        end == NULL ? 0 : (size_t)(end - p->section.data));
    bool is = false;
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        is = is || has_word(p->place, words[i]) || has_word(top, words[i]);
    }
    return is;
}

static uint64_t read_version(struct slice word)
{
    uint64_t version = 0;
    size_t numbers = 0;
    size_t at = 0;
    word = line_strip(word, "[vV");
    for (; numbers < NUMBERS_MAX && at < word.len && isdigit((unsigned char)word.data[at]);) {
        uint64_t number = 0;
        while (at < word.len && isdigit((unsigned char)word.data[at])) {
            number = (10 * number + (uint64_t)(word.data[at++] - '0')) % (1u << NUMBER_BITS);
        }
        version |= number << (NUMBER_BITS * (NUMBERS_MAX - ++numbers));
        at += at < word.len && word.data[at] == '.';
    }
    return numbers > 1 && word.data[at - 1] != '.' ? version : 0; /* "3.2." numbers a section. */
}

uint64_t changelog_version(struct slice text)
{
    const char *blank = memchr(text.data, ' ', text.len);
    const uint64_t first = read_version(text);
    return first > 0 || blank == NULL
               ? first
               : read_version(line_from(text, (size_t)(blank + 1 - text.data)));
}

/* Returns the innermost heading of the passage's section that is a release. */
static struct release release_of_section(const struct passage *p)
{
    struct release found = { .version = 0 };
    for (struct slice rest = p->section; rest.len > 0;) {
        const char *end = memmem(rest.data, rest.len, " > ", 3);
        const struct slice heading = slice_make(rest.data,
                                                end == NULL ? rest.len : (size_t)(end - rest.data));
        const uint64_t version = changelog_version(heading);
        found = version > 0 ? (struct release){ version, heading } : found;
        rest = line_from(rest, end == NULL ? rest.len : heading.len + 3);
    }
    return found;
}

struct release changelog_release_of(const struct passage *p, const struct snippet *s)
{
    const struct slice above[] = { s->heading, s->outer };
    if (!changelog_is(p)) {
        return (struct release){ .version = 0 };
    }
    for (size_t i = 0; i < sizeof(above) / sizeof(above[0]); i++) {
        if (above[i].len > 0 && changelog_version(above[i]) > 0) {
            return (struct release){ changelog_version(above[i]), above[i] };
        }
    }
    return release_of_section(p);
}

static bool begins_change(const struct parts *p, size_t i)
{
    const struct part *part = &p->list[i];
    const bool begins_block = i == 0 || part[-1].block != part->block;
    return !part->is_line && !part->is_code && !parts_announces(p, i) &&
           (part->is_separate || begins_block);
}

/* A passage repeats the end of the one before, which `end` tells. */
static void add_changes(const struct passage *p, const struct parts *parts, uint64_t end,
                        struct release *under, struct changelog_entry *out, size_t *len)
{
    for (size_t i = 0; i < parts->len; i++) {
        const struct slice text = parts_text(parts, i);
        const size_t at = parts->list[i].begin;
        if (parts->list[i].is_line && changelog_version(text) > 0) {
            *under = (struct release){ changelog_version(text), text };
        }
        const bool is_new = at >= p->context.len && p->begin + (at - p->context.len) >= end;
        if (under->version > 0 && is_new && begins_change(parts, i)) {
            const struct slice item = parts->list[i].is_separate ? focus_alone(parts, i) : text;
            out[(*len)++] = (struct changelog_entry){ *under, p, item };
        }
    }
}

enum shoal_err changelog_list(const struct passage *passages, size_t len, struct arena *arena,
                              struct changelog_entry **out, size_t *out_len)
{
    struct parts *parts = arena_array(arena, len, sizeof(*parts));
    enum shoal_err rc = parts == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    size_t most = 0;
    for (size_t i = 0; rc == SHOAL_OK && i < len; i++) {
        rc = parts_of(passages[i].text, PARTS_MAX, arena, &parts[i]);
        most += parts[i].len;
    }
    *out = rc == SHOAL_OK ? arena_array(arena, most, sizeof(**out)) : NULL;
    *out_len = 0;
    if (*out == NULL) {
        return SHOAL_ENOMEM;
    }
    struct release under = { .version = 0 };
    for (size_t i = 0; i < len; i++) {
        /* Plain text may have no sections, and then a release goes on in the next passage. */
        under = passages[i].section.len > 0 ? release_of_section(&passages[i]) : under;
        add_changes(&passages[i], &parts[i], i == 0 ? 0 : passages[i - 1].end, &under, *out,
                    out_len);
    }
    return SHOAL_OK;
}
