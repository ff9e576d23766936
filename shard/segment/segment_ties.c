/* The order of a segment's rows by their ids, for searches that meet equal scores. */
#include "shard/segment/segment_file.h"

#include <string.h>

/* NULL where a damaged file names no row. That sorts first, so the search reports it. */
static const char *id_of(const struct segment_ties *t, uint64_t row, char room[SEGMENT_ID_LEN])
{
    const uint64_t ordinal = t->ordinals != NULL ? t->ordinals[row] : row;
    return ordinal < t->segment->m.rows ? segment__id_key(t->segment, (uint32_t)ordinal, room)
                                        : NULL;
}

static int compare_ids(const void *arg, uint64_t a, uint64_t b)
{
    char rooms[2][SEGMENT_ID_LEN];
    const char *x = id_of(arg, a, rooms[0]);
    const char *y = id_of(arg, b, rooms[1]);
    return x != NULL && y != NULL ? memcmp(x, y, SEGMENT_ID_LEN) : (x != NULL) - (y != NULL);
}

uint32_t segment_next_before(const struct segment *s, uint32_t ordinal, const struct point_id *id)
{
    uint8_t key[SEGMENT_ID_LEN] = { 0 };
    (void)point_id_key(id, key);
    for (char room[SEGMENT_ID_LEN]; ordinal < s->m.rows; ordinal++) {
        const char *own = segment__id_key(s, ordinal, room);
        if (own == NULL || memcmp(own, key, SEGMENT_ID_LEN) < 0) {
            break;
        }
    }
    return ordinal;
}

struct tie_order segment__tie_order(const struct segment_ties *ties)
{
    return (struct tie_order){ .compare = compare_ids, .arg = ties };
}
