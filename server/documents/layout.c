#include "server/documents/layout.h"

#include "server/documents/payload.h"
#include "shard/filter/filter_term.h"

enum shoal_err passages_space(const struct collection *c, uint32_t *space, struct errbuf *why)
{
    if (!schema_find(&c->schema, SLICE_LIT(""), space)) {
        return err_set(why, SHOAL_EINVAL,
                       "documents lie in a collection whose vector has no name; this one has "
                       "named vectors alone");
    }
    const struct space *s = &c->schema.spaces[*space];
    /* A score is taken for the cosine, and it is one: an embedder's vectors have unit length. */
    if (s->kind != VECTOR_DENSE ||
        (!distance_is_cosine(s->distance) && s->distance != DISTANCE_DOT)) {
        return err_set(why, SHOAL_EINVAL,
                       "documents lie in a collection with one vector a point and the distance "
                       "Cosine or Dot; this one has others");
    }
    return SHOAL_OK;
}

enum shoal_err documents_beginnings(const struct filter *filter, struct arena *arena,
                                    const struct filter **out)
{
    return filter_build(WHERE_ALL(WHERE_EQUALS(PAYLOAD_CHUNK, 0), WHERE(filter)), arena, out);
}

struct slice word_index_shown(struct slice definition)
{
    return slice_is(definition, WORD_INDEX_DEFINITION) ? SLICE_LIT(WORD_INDEX_EARLIER_DEFINITION)
                                                       : definition;
}
