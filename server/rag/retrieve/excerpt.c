#include "server/rag/retrieve/excerpt.h"

#include "server/rag/retrieve/keywords.h"
#include "server/rag/retrieve/spans.h"
#include "text/hit_text.h"

static const struct json_key excerpt_keys[] = {
    { JSON_OUT("begin", struct passage_excerpt, begin),
      .description = "The byte of the passage's `text` at which it begins." },
    { JSON_OUT("end", struct passage_excerpt, end), .description = "The byte behind its end." },
    { JSON_OUT("page", struct passage_excerpt, page), .if_empty = JSON_LEFT_OUT,
      .description = "The page on which it begins, from 1." },
    { JSON_OUT("keywords", struct passage_excerpt, keywords),
      .description = "The words to highlight: the question without its stop words." },
    { JSON_OUT("blocks", struct passage_excerpt, blocks), .if_empty = JSON_LEFT_OUT,
      .description = "The structure of the passage, in an encoding that only Shoal reads." },
};
const struct json_type passage_excerpt_type = {
    .name = "Excerpt", JSON_OBJECT_TYPE(struct passage_excerpt, excerpt_keys)
};

enum shoal_err excerpt_choose(struct slice question, struct passage *p, struct arena *arena)
{
    struct passage_excerpt *e = arena_array(arena, 1, sizeof(*e));
    struct slice piece;
    if (e == NULL || passage_set_parts(p, arena) != SHOAL_OK ||
        keywords_text(question, arena, &e->keywords) != SHOAL_OK ||
        hit_text_choose(&p->parts, e->keywords, p->snippet, arena, &piece) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    piece = text_holds(p->text, piece) ? piece : p->text;
    struct passage narrowed = *p;
    const enum shoal_err rc = spans_narrow(&narrowed, &piece, 1, arena);
    e->begin = (uint64_t)(piece.data - p->text.data);
    e->end = e->begin + piece.len;
    e->page = narrowed.page;
    e->blocks = p->blocks;
    p->excerpt = e;
    return rc;
}

enum shoal_err excerpt_choose_all(struct slice question, struct passages *found,
                                  struct arena *arena)
{
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; rc == SHOAL_OK && i < found->len; i++) {
        rc = found->list[i].excerpt == NULL ? excerpt_choose(question, &found->list[i], arena) : rc;
    }
    return rc;
}
