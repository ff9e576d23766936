#include "server/rag/answer/answer_match.h"

#include "text/words.h"

enum shoal_err answer_match(struct slice given, struct slice right, struct arena *scratch,
                            struct answer_match *out)
{
    struct words said;
    struct words wanted;
    *out = (struct answer_match){ 0 };
    enum shoal_err rc = words_of(given, scratch, &said);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = words_of(right, scratch, &wanted);
    if (rc != SHOAL_OK) {
        return rc;
    }
    out->contains = wanted.len > 0;
    for (size_t i = 0; i < wanted.len && out->contains; i++) {
        out->contains = words_has(&said, wanted.list[i].stem);
    }
    return SHOAL_OK;
}
