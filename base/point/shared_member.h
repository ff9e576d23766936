/* A member of the payload that many points share, and that only one of them has whole.
 *
 * The chunks of a document have a part of its metadata, and in it the id of the head, which has all
 * (docs/internals/records.md). A shard answers conditions on the other fields by that point. */
#ifndef SHOAL_BASE_POINT_SHARED_MEMBER_H
#define SHOAL_BASE_POINT_SHARED_MEMBER_H

#include "base/json/json.h"
#include "base/point/point_id.h"

#define SHARED_MEMBER "metadata"
#define SHARED_REST_IN "_rest_in" /* a field of it: the head's UUID */
/* By these members a head names the points that share with it: their ids, or their revisions. */
#define SHARED_WITH_IDS "chunk_ids"
#define SHARED_WITH_REVISIONS "revisions"

/* Returns whether the member's value is only a part, and which point has the whole. */
static inline bool shared_is_partial(struct json_value member, struct point_id *head)
{
    struct slice text;
    return json_get_string(member, SHARED_REST_IN, &text) &&
           point_id_parse_uuid(text, head) == SHOAL_OK;
}

#endif
