#include "rag/compute/citing.h"

#include <assert.h>

size_t compute__cite(struct passages *found, struct computation *c, const struct passage *p,
                     struct slice quote)
{
    size_t at = 0;
    assert(c->cited_len <= found->len);
    while (at < found->len && point_id_compare(&found->list[at].id, &p->id) != 0) {
        at++;
    }
    if (at < c->cited_len || c->cited_len == PASSAGES_MAX) {
        return at < c->cited_len ? at + 1 : 0;
    }
    const struct passage cited = at < found->len ? found->list[at] : *p;
    at -= at == PASSAGES_MAX; /* The last one gives way. */
    found->len += at == found->len;
    memmove(&found->list[c->cited_len + 1], &found->list[c->cited_len],
            (at - c->cited_len) * sizeof(cited));
    found->list[c->cited_len] = cited;
    found->list[c->cited_len].quote = quote;
    c->cited_len++;
    for (size_t i = 0; i < found->len; i++) {
        found->list[i].number = i + 1;
    }
    return c->cited_len;
}

void compute__add_sentence(struct computation *c, const struct buf *text, size_t begin,
                           size_t number, struct slice quote)
{
    if (number > 0 && c->sentences_len < COMPUTED_SENTENCES_MAX) {
        c->sentences[c->sentences_len++] = (struct computed_sentence){
            .begin = begin, .end = text->len, .citation = number - 1, .quote = quote
        };
    }
}
