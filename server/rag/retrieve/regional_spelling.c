#include "server/rag/retrieve/regional_spelling.h"

#include "base/scan.h"

/* The letters before an ending keep "four" from being "for", and "prise" from being "prize". */
static const struct regional_ending {
    const char *british, *american;
    size_t letters_before;
} endings[] = {
    { "our", "or", 3 },  { "ence", "ense", 3 }, { "ise", "ize", 3 },    { "isa", "iza", 3 },
    { "isi", "izi", 3 }, { "yse", "yze", 3 },   { "tre", "ter", 2 },    { "bre", "ber", 2 },
    { "ogue", "og", 3 }, { "amme", "am", 3 },   { "elled", "eled", 3 }, { "elling", "eling", 3 },
};

static bool is_british_of(struct slice british, struct slice american)
{
    for (size_t at = 0; at < british.len && at < american.len; at++) {
        for (size_t i = 0; i < sizeof(endings) / sizeof(endings[0]); i++) {
            const struct regional_ending *e = &endings[i];
            if (at >= e->letters_before && line_begins(line_from(british, at), e->british) &&
                line_begins(line_from(american, at), e->american) &&
                slice_equal(line_from(british, at + strlen(e->british)),
                            line_from(american, at + strlen(e->american)))) {
                return true;
            }
        }
        if (british.data[at] != american.data[at]) {
            break;
        }
    }
    return false;
}

bool regional_spelling_differs(struct slice a, struct slice b)
{
    return is_british_of(a, b) || is_british_of(b, a);
}
