#include "server/rag/answer/mention.h"

#include "text/words.h"

/* A shorter word may mean anything. */
#define WORD_BYTES_MIN 3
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

enum shoal_err mention_find(struct slice name, struct slice text, struct arena *arena, bool *out)
{
    struct words named;
    struct words said;
    if (words_of(name, arena, &named) != SHOAL_OK || words_of(text, arena, &said) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    *out = named.len > 0 && (tells_by_itself(&named) || words_find(&said, 0, named) < said.len);
    for (size_t i = 0; i < named.len && *out; i++) {
        *out = words_has(&said, named.list[i].stem);
    }
    return SHOAL_OK;
}

enum shoal_err mention_begins(struct slice name, struct slice text, struct arena *arena, bool *out)
{
    struct words named;
    struct words said;
    if (words_of(name, arena, &named) != SHOAL_OK || words_of(text, arena, &said) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    const size_t at = words_find(&said, 0, named);
    *out = at < said.len && at <= BEFORE_MAX;
    return SHOAL_OK;
}

enum shoal_err mention_list(struct slice name, struct slice section, const struct parts *parts,
                            size_t max, struct arena *arena, struct mention *out, size_t *len)
{
    bool is_headed = false;
    enum shoal_err rc = mention_find(name, section, arena, &is_headed);
    *len = 0;
    for (size_t i = 0; rc == SHOAL_OK && i < parts->len && *len < max; i++) {
        const struct part *part = &parts->list[i];
        struct mention m = { parts_text(parts, i), parts_text(parts, part->above), .part = part };
        bool is_mentioned = is_headed;
        if (part->is_heading || part->announces || part->is_code ||
            !(part->is_separate || parts_has_stop(m.text))) {
            continue;
        }
        for (size_t k = 0; rc == SHOAL_OK && !is_mentioned && k < 2; k++) {
            rc = mention_find(name, k == 0 ? m.text : m.above, arena, &is_mentioned);
        }
        if (is_mentioned) {
            rc = mention_begins(name, m.text, arena, &m.is_begin);
            out[(*len)++] = m;
        }
    }
    return rc;
}
