/* The order of a segment's rows by their ids, for searches that meet equal scores. */
#include "shard/segment/segment_file.h"

#include <string.h>

/* NULL where a damaged file names no row. That sorts first, so the search reports it. */
static const char *id_of(const struct segment_ties *t, uint64_t row)
{
    const uint64_t ordinal = t->ordinals != NULL ? t->ordinals[row] : row;
    return ordinal < t->segment->m.rows
               ? t->segment->parts[SEGMENT_IDS].data + (ordinal * SEGMENT_ID_LEN)
               : NULL;
}

static int compare_ids(const void *arg, uint64_t a, uint64_t b)
{
    const char *x = id_of(arg, a);
    const char *y = id_of(arg, b);
    return x != NULL && y != NULL ? memcmp(x, y, SEGMENT_ID_LEN) : (x != NULL) - (y != NULL);
}

uint32_t segment_next_before(const struct segment *s, uint32_t ordinal, const struct point_id *id)
{
    uint8_t key[SEGMENT_ID_LEN] = { 0 };
    (void)point_id_key(id, key);
    const char *ids = s->parts[SEGMENT_IDS].data;
    while (ordinal < s->m.rows &&
           memcmp(ids + ((size_t)ordinal * SEGMENT_ID_LEN), key, SEGMENT_ID_LEN) >= 0) {
        ordinal++;
    }
    return ordinal;
}

struct tie_order segment__tie_order(const struct segment_ties *ties)
{
    return (struct tie_order){ .compare = compare_ids, .arg = ties };
}
