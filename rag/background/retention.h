/* Retention keeps uploaded files and stored responses for their owners until they expire.
 *
 * Each object is a point without vectors in an internal collection, and its content is the point's
 * attachment. There is one such collection for each set of zones, made at its first use. So
 * replicas, backups and the erasure of a tenant need no code of their own.
 *
 *     payload: {"id", "list" (a digest of its kind and owner), "expires_at", "bytes", "blocks",
 *               "tenant"? (an owner), "quoted_tenants" (all others with which it goes), "purpose"?,
 *               "document"?, and a link for each collection with its text}
 *
 * These collections have `has_readers` from the start. One of such a name without it is somebody
 * else's.
 *
 * A job deletes what has expired, including the collections of expired vector stores.
 *
 * Threads: as call.h. The calls block, and their results live as long as the call. */
#ifndef SHOAL_RAG_BACKGROUND_RETENTION_H
#define SHOAL_RAG_BACKGROUND_RETENTION_H

#include "base/job.h"
#include "rag/ingest/documents_prepare.h"
#include "server/auth/owners.h"
#include "server/service/call.h"

/* An object must fit into one entry of a shard's log. */
#define RETAINED_BYTES_MAX (31U << 20)
/* An id ends in so many hex digits, which sort by the time when it was made. */
#define RETAINED_ID_DIGITS STORE_ID_DIGITS
#define RETAINED_LINK_PREFIX "link_"
#define RETENTION_DAY_S UINT64_C(86400)
/* These members of a collection's metadata say when its vector store expires. */
#define STORE_DAYS_MEMBER "openai_expires_after_days"
#define STORE_ACTIVE_MEMBER "openai_last_active_at"

enum retained_kind { RETAINED_FILE, RETAINED_RESPONSE, RETAINED_KINDS };

struct retention {
    /* The process sets these, and zeroes the rest. */
    struct gateway *gateway;
    uint64_t keep_s[RETAINED_KINDS]; /* 0: that kind is not kept */
    uint64_t bytes_max;              /* for each owner and kind */

    _Atomic uint64_t paused_until_ns; /* Responses are not kept after a write has timed out. */
    struct job sweep;
};

SHOAL_MUST_CHECK enum shoal_err retention_start(struct retention *r, struct errbuf *why);
/* Waits for the job, if it was started. */
void retention_stop(struct retention *r);

/* An object shares text with this collection. */
struct retained_link {
    struct slice name;   /* as the caller gave it, which may be an alias */
    struct slice target; /* the collection's own name */
    struct retained_link *next;
};

struct retained {
    struct slice id;
    uint64_t created_s, expires_s, bytes;
    struct slice purpose;  /* of a file */
    struct slice document; /* A file has this id in vector stores: its own, "/" and its name. */
    /* A response has read documents of these tenants, as owner_store_label names them. */
    struct slice *quoted;
    size_t quoted_len;
    /* The functions below set these. */
    struct json_value payload;
    const struct collection *collection;
    struct point_id point;
};

uint64_t retention_now_s(const struct call *call);
/* Returns how long this process keeps objects of the kind, or 0. */
uint64_t retention_keep_s(const struct call *call, enum retained_kind kind);
SHOAL_MUST_CHECK enum shoal_err retention_new_id(struct call *call, const char *prefix,
                                                 struct slice *out);
/* Returns when an id was made, in seconds since 1970, or 0 if it is not one of these. */
uint64_t retention_id_time_s(struct slice id);

/* Keeps an object for the caller, within call->ctx.zones. A response displaces the caller's oldest
 * ones. SHOAL_EVALIDATION: it is too large, or there is no room for a file. SHOAL_ELIMITED: a file
 * exceeds the tenant's stored_bytes. SHOAL_ENOKEY: the tenant was erased meanwhile. */
SHOAL_MUST_CHECK enum shoal_err retention_put(struct call *call, enum retained_kind kind,
                                              struct retained *object, struct slice content,
                                              const struct retained_link *links);
/* SHOAL_ENOTFOUND: it does not exist, has expired, or is somebody else's. */
SHOAL_MUST_CHECK enum shoal_err retention_get(struct call *call, enum retained_kind kind,
                                              struct slice id, struct retained *out);
SHOAL_MUST_CHECK enum shoal_err retention_list(struct call *call, enum retained_kind kind,
                                               struct retained **out, size_t *len);
SHOAL_MUST_CHECK enum shoal_err retention_read(struct call *call, const struct retained *object,
                                               struct slice *content);
SHOAL_MUST_CHECK enum shoal_err retention_link(struct call *call, const struct retained *object,
                                               const struct retained_link *link);
SHOAL_MUST_CHECK enum shoal_err retention_delete(struct call *call, const struct retained *object);
/* Deletes from one internal collection the uploads of these documents of call->part, and all
 * responses that have drawn on call->part. */
SHOAL_MUST_CHECK enum shoal_err retention_forget(struct call *call, struct slice internal,
                                                 const struct documents_request *documents);

#endif
