/* The members of a payload by which a shard leaves points out of its reads
 * (docs/internals/records.md). */
#ifndef SHOAL_BASE_POINT_HIDDEN_MEMBERS_H
#define SHOAL_BASE_POINT_HIDDEN_MEMBERS_H

/* A time of RFC 3339, from which on the point is hidden. It is then deleted. */
#define EXPIRES_MEMBER "_expires_at"
#define EXPIRED_LONG_AGO "1970-01-01T00:00:00Z"
/* A *blank* is what an upsert leaves of a point that is to go. */
#define BLANK_PAYLOAD "{\"" EXPIRES_MEMBER "\":\"" EXPIRED_LONG_AGO "\"}"
/* A list of texts. It hides its own point, which is a *draft*, and the points of the same shard
 * that have one of them as their revision. They are deleted before an expired draft is. */
#define HIDES_MEMBER "_hides"
#define REVISION_MEMBER "_revision"

#endif
