/* The snippets of passages, as a reranker reads them. */
#include "base/scope.h"
#include "rag/retrieve/keywords.h"
#include "rag/retrieve/ranking.h"

#include <math.h>

enum shoal_err ranking_trim(struct slice question, struct snippet *list, size_t len,
                            struct arena *arena, float *overlap_out)
{
    enum { OWN, LED, UNDER, PLACED, WAYS };
    const struct slice none = { NULL, 0 };
    struct overlap_text *texts = arena_array(arena, WAYS * len, sizeof(*texts));
    float *overlap = arena_array(arena, WAYS * len, sizeof(*overlap));
    if (texts == NULL || overlap == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        const struct snippet *s = &list[i];
        const struct slice added[WAYS] = { none, s->lead, s->outer, s->place };
        for (size_t way = 0; way < WAYS; way++) {
            texts[WAYS * i + way] = (struct overlap_text){ { s->heading, added[way], s->text } };
        }
    }
    const enum shoal_err rc = keywords_overlap(question, texts, WAYS * len, arena, overlap);
    for (size_t i = 0; rc == SHOAL_OK && i < len; i++) {
        const float *o = &overlap[WAYS * i];
        const float above = fmaxf(o[UNDER], o[PLACED]);
        struct snippet *s = &list[i];
        s->lead = o[LED] > o[OWN] ? s->lead : none;
        s->outer = o[UNDER] > o[OWN] ? s->outer : none;
        s->place = o[PLACED] > o[UNDER] ? s->place : none;
        overlap_out[i] = fminf(1, o[LED] + above - o[OWN]);
    }
    return rc;
}

static struct snippet with_place(const struct passage *p, struct snippet s)
{
    s.place = p->place;
    if (s.heading.len == 0) {
        s.heading = passage_heading(p, &s.outer);
    } else if (s.outer.len == 0 && p->section.len > 0) {
        s.outer = passage_heading(p, NULL);
    }
    return s;
}

struct snippet ranking_snippet(const struct passage *p, size_t part)
{
    return with_place(p, snippet_of(&p->parts, part));
}

enum shoal_err ranking_snippets(struct passage *p, struct arena *arena, struct snippet **out,
                                size_t *len)
{
    enum shoal_err rc = passage_set_parts(p, arena);
    rc = rc == SHOAL_OK ? snippet_list(&p->parts, arena, out, len) : rc;
    for (size_t i = 0; rc == SHOAL_OK && i < *len; i++) {
        (*out)[i] = with_place(p, (*out)[i]);
    }
    return rc;
}

enum shoal_err ranking__likely_snippets(struct slice question, struct passage *p,
                                        struct arena *arena, struct snippet *out, size_t max,
                                        size_t *out_len)
{
    struct snippet *list = NULL;
    size_t len = 0;
    TRY(ranking_snippets(p, arena, &list, &len));
    float *overlap = arena_array(arena, len, sizeof(*overlap));
    if (overlap == NULL) {
        return SHOAL_ENOMEM;
    }
    TRY(ranking_trim(question, list, len, arena, overlap));
    for (*out_len = 0; *out_len < len && *out_len < max; (*out_len)++) {
        size_t best = 0;
        for (size_t i = 1; i < len; i++) {
            best = overlap[i] > overlap[best] ? i : best;
        }
        overlap[best] = -1;
        out[*out_len] = list[best];
    }
    return SHOAL_OK;
}
