#include "server/rag/answer/mention.h"

#include "server/rag/answer/quote.h"
#include "text/parts.h"
#include "text/words.h"

/* A shorter word may mean anything. */
#define WORD_BYTES_MIN 3
#define PARTS_MAX 256
/* Words that a sentence may have before the name that it begins with: "A graph (HNSW) is ..". */
#define BEFORE_MAX 2

static bool tells_by_itself(const struct words *name)
{
    for (size_t i = 0; i < name->len; i++) {
        const struct word *w = &name->list[i];
        if (!w->content || w->end - w->begin < WORD_BYTES_MIN) {
            return false;
        }
    }
    return true;
}

static bool stands_at(const struct words *name, const struct words *text, size_t at)
{
    for (size_t i = 0; i < name->len; i++) {
        if (text->list[at + i].stem != name->list[i].stem) {
            return false;
        }
    }
    return true;
}

/* Does the text have the name's words? */
static enum shoal_err has_name(const struct words *name, struct slice text, struct arena *arena,
                               bool *out)
{
    struct words said;
    *out = false;
    const enum shoal_err rc = words_of(text, arena, &said);
    if (rc != SHOAL_OK || name->len == 0) {
        return rc;
    }
    if (name->len > 1 && !tells_by_itself(name)) {
        for (size_t at = 0; at + name->len <= said.len && !*out; at++) {
            *out = stands_at(name, &said, at);
        }
        return SHOAL_OK;
    }
    *out = true;
    for (size_t i = 0; i < name->len && *out; i++) {
        *out = words_has(&said, name->list[i].stem);
    }
    return SHOAL_OK;
}

enum shoal_err mention_find(struct slice name, struct slice text, struct arena *arena, bool *out)
{
    struct words named;
    *out = false;
    const enum shoal_err rc = words_of(name, arena, &named);
    return rc == SHOAL_OK ? has_name(&named, text, arena, out) : rc;
}

static enum shoal_err has_either(const struct words *name, const struct mention *m,
                                 struct arena *arena, bool *out)
{
    const enum shoal_err rc = has_name(name, m->text, arena, out);
    return rc == SHOAL_OK && !*out ? has_name(name, m->above, arena, out) : rc;
}

/* Is the name among the first words? */
static enum shoal_err begins_with(const struct words *name, struct slice text, struct arena *arena,
                                  bool *out)
{
    struct words said;
    *out = false;
    const enum shoal_err rc = words_of(text, arena, &said);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t at = 0; at <= BEFORE_MAX && at + name->len <= said.len && !*out; at++) {
        *out = stands_at(name, &said, at);
    }
    return SHOAL_OK;
}

enum shoal_err mention_begins(struct slice name, struct slice text, struct arena *arena, bool *out)
{
    struct words named;
    *out = false;
    const enum shoal_err rc = words_of(name, arena, &named);
    return rc == SHOAL_OK ? begins_with(&named, text, arena, out) : rc;
}

/* Lines of code end as they like. */
static enum shoal_err says_something(const struct part *part, struct slice text,
                                     struct arena *arena, bool *out)
{
    *out = part->is_separate && text.data[0] != '#';
    return *out ? SHOAL_OK : quote_is_prose(text, arena, out);
}

static struct slice rest_of_paragraph(const struct parts *p, size_t i)
{
    size_t last = i;
    while (last + 1 < parts_block_end(p, i) && !p->list[last + 1].is_separate) {
        last++;
    }
    return slice_make(parts_text(p, i).data, parts_bytes(p, i, last));
}

enum shoal_err mention_list(struct slice name, struct slice section, struct slice text, size_t max,
                            struct arena *arena, struct mention *out, size_t *len)
{
    struct words named;
    struct parts parts;
    bool is_headed = false;
    *len = 0;
    enum shoal_err rc = words_of(name, arena, &named);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = has_name(&named, section, arena, &is_headed);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = parts_of(text, PARTS_MAX, arena, &parts);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < parts.len && *len < max; i++) {
        const struct part *part = &parts.list[i];
        struct mention m = { .text = parts_text(&parts, i) };
        bool is_mentioned = false;
        if (part->is_heading || parts_announces(&parts, i)) {
            continue;
        }
        if (part->above != PART_NONE) {
            m.above = parts_text(&parts, part->above);
        }
        rc = says_something(part, m.text, arena, &is_mentioned);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (is_mentioned && !is_headed) {
            rc = has_either(&named, &m, arena, &is_mentioned);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
        if (!is_mentioned) {
            continue;
        }
        rc = begins_with(&named, m.text, arena, &m.is_begin);
        if (rc != SHOAL_OK) {
            return rc;
        }
        m.paragraph = rest_of_paragraph(&parts, i);
        out[(*len)++] = m;
    }
    return SHOAL_OK;
}
