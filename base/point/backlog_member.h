/* The member of a payload that says who pays for a missing vector (rag/backlog.h). */
#ifndef SHOAL_BASE_POINT_BACKLOG_MEMBER_H
#define SHOAL_BASE_POINT_BACKLOG_MEMBER_H

#define BACKLOG_MEMBER "pending_vector"

#endif
