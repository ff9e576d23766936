/* Call: one request on its way through the service, and what its handler may ask of it.
 *
 * Threads: a call belongs to one thread at a time. Threads that share a batch each work on a copy,
 * with an arena and an error text of their own. */
#ifndef SHOAL_SERVER_SERVICE_CALL_H
#define SHOAL_SERVER_SERVICE_CALL_H

#include "limit/budget.h"
#include "query/query.h"
#include "server/collection/strict_hold.h"
#include "server/gateway/gateway.h"
#include "server/service/operation.h"

/* A request may be given so many seconds. */
#define CALL_TIMEOUT_S_MAX 3600u
/* A path has at most so many parts in braces. */
#define CALL_NAMES_MAX 3

/* What the request says beside its body. Zero and empty mean that it says nothing. */
struct call_options {
    bool latest;  /* The read sees all that was acknowledged before it. */
    bool partial; /* The search may go on without shards that do not answer. */
    bool wait;    /* The write is answered when every later read sees it. */
    bool no_wait; /* wait=false was given. */
    /* A write that does not wait is answered as soon as it is durable. Otherwise it has a moment to
     * become visible, as clients of Qdrant's API expect. */
    bool durable_is_enough;
    bool trace;
    bool per_collection;
    bool force;
    struct slice checksum;
    struct slice priority; /* of a snapshot that is restored */
    struct slice with;
    struct slice offset;
    struct slice tenant; /* The request is about this tenant's part of the collection. */
    uint32_t timeout_s;
    uint32_t details_level;
    uint32_t limit;
};

/* The metrics divide a call's time: its body is parsed and understood, its texts become vectors,
 * shards search or write, their hits are merged, and the reply is written. */
enum call_stage {
    STAGE_PARSE,
    STAGE_PLAN,
    STAGE_EMBED,
    STAGE_SHARDS,
    STAGE_MERGE,
    STAGE_WRITE,
    STAGES_LEN
};

/* What only the front that brought a call can do. */
struct call_front {
    /* Sends an event of the handler's type. See call_emit. */
    enum shoal_err (*emit)(struct call *call, const void *event);
    bool (*is_abandoned)(struct call *call);
    bool is_tool; /* The reply goes to a language model. */
};

struct call_cleanup;

/* NOLINTNEXTLINE(clang-analyzer-optin.performance.Padding): the members are grouped by use. */
struct call {
    /* service_begin sets these. */
    struct service *service;
    struct gateway *gateway;
    const struct operation *operation; /* NULL: the request names none */
    struct arena *arena;               /* also ctx.arena */
    struct query_context ctx;
    uint64_t start_ns;

    /* The front sets these before service_admit. */
    const struct call_front *front;     /* NULL: no events, and nobody knows who has gone */
    struct slice names[CALL_NAMES_MAX]; /* the parts in braces of the operation's path */
    const char *peer;                   /* the sender's address; NULL: it came over NNG */
    const char *method; /* as it was sent; NULL: as the operation spells it and its path */
    struct slice target;
    bool deadline_is_given; /* The client will not wait beyond ctx.deadline_ns. */

    /* The front sets these before service_run. */
    struct call_options options;
    uint64_t request_bytes;
    struct slice session;    /* the client's, unless the front has set ctx.session */
    const uint8_t *write_id; /* the client's id of OP_ID_LEN bytes; NULL: it gave none */
    bool wants_events;       /* The reply is streamed, whatever the body says. */
    bool is_on_fast_lane;    /* It runs among searches, where nothing may take seconds. */

    /* The service sets these. */
    const struct caller *caller; /* NULL before service_admit */
    bool is_authorised;          /* Until then the metrics count it under no operation. */
    uint64_t begin_at_ns;        /* its turn in a limit's queue; 0: at once */
    bool is_deferred;            /* call_may_wait said no: the front is to run it again elsewhere */
    const char *next_session; /* how the client's session goes on after a write; NULL: as it was */
    uint8_t drawn_id[OP_ID_LEN];
    struct collection *collection; /* a reference, once call_collection was asked */
    const struct collection *part; /* see struct handler */
    struct call_cleanup *cleanups;
    struct limit_reservation answer_tokens;
    uint64_t lap_ns;
    uint64_t stage_ns[STAGES_LEN];

    /* The work sets these. */
    struct errbuf why;
    struct query_coverage coverage; /* told beside the reply if any shard was asked */
    uint64_t truncated;          /* texts that a model has not read whole; told beside the reply */
    const char *warning;         /* in the arena, and told beside the reply; may be NULL */
    struct limit_decision *told; /* about limits that were asked for others; may be NULL */
    uint64_t reply_bytes;
    bool is_streaming; /* Events were sent, so the call cannot be run again. */
};

/* --- what a call holds ------------------------------------------------------------------------ */

/* Returns the name of the collection that the path names, or an empty one. */
struct slice call_collection_name(const struct call *call);
/* Looks up the caller's part of that collection, which the call then holds. SHOAL_ENOTFOUND,
 * SHOAL_EDENIED. */
SHOAL_MUST_CHECK enum shoal_err call_collection(struct call *call, struct collection **out);
/* The same for a collection of any name. */
SHOAL_MUST_CHECK enum shoal_err call_other_collection(struct call *call, struct slice name,
                                                      const struct collection **out,
                                                      struct errbuf *why);
/* Takes over a reference to a collection. On SHOAL_ENOMEM it has been given back. */
SHOAL_MUST_CHECK enum shoal_err call_hold(struct call *call, struct collection *c);
/* Returns the catalog's map as it is now, which the call then holds; NULL without memory. */
struct catalog_map *call_map(struct call *call);
/* Has `release(thing)` called when the reply is encoded. On SHOAL_ENOMEM it has been called. */
SHOAL_MUST_CHECK enum shoal_err call_defer(struct call *call, void (*release)(void *thing),
                                           void *thing);
/* Gives back all that the call holds. */
void call_release(struct call *call);

struct directory *call_directory(const struct call *call);
/* Gives the query argument `limit`, or the fallback. SHOAL_EVALIDATION: it is over `max`. */
SHOAL_MUST_CHECK enum shoal_err call_limit(struct call *call, uint32_t fallback, uint32_t max,
                                           uint32_t *out);

/* Makes this the call's coverage if fewer shards have answered than before. */
void call_cover(struct call *call, const struct query_coverage *coverage);

/* Tells of something that was done as asked, but is likely a mistake. Several warnings are joined
 * (base/warning.h). SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err call_warn(struct call *call, const char *fmt, ...)
    SHOAL_PRINTF(2, 3);

/* --- time ------------------------------------------------------------------------------------- */

/* Returns the wall time in seconds since 1970. */
uint64_t call_now_s(const struct call *call);
/* Adds the time since the last lap to the stage. */
void call_lap(struct call *call, enum call_stage stage);
/* Ask this before what may take seconds. If it returns false, return SHOAL_EBUSY with nothing done:
 * the call is run again from its beginning, away from searches. */
SHOAL_MUST_CHECK bool call_may_wait(struct call *call);
/* Returns the deadline of work that takes as long as it takes, unless the request gives one. */
uint64_t call_patient_deadline(const struct call *call);
/* Returns whether the client is known to have gone. */
bool call_is_abandoned(struct call *call);

/* --- writes and limits ------------------------------------------------------------------------ */

/* Gives the id under which shards apply the call's write once. It is the same in each run of the
 * call, and in each request that brings the same id. Ask call_collection first. */
void call_write_id(const struct call *call, uint8_t out[OP_ID_LEN]);
/* Returns how far a write must have come before it is answered. */
enum shard_until call_until(const struct call *call);
/* Returns the call as strict_hold.h takes it, on call->part if there is one. */
struct strict_request call_strict(struct call *call);

/* Returns the name under which a language model keeps the caller's conversations, in the call's
 * arena. Two callers have the same one only if they are the same tenant with the same rights, and
 * act for the same user. Without memory it is empty, and nothing is kept. */
struct slice call_tenant_key(struct call *call);

/* Fewer generated tokens than this are no answer. */
#define CALL_ANSWER_TOKENS_MIN 16
/* Takes the tokens that an answer may have from the budgets: all that it wants, or what is left.
 * The answer is to be cut to *granted. SHOAL_ELIMITED: too few are left. */
SHOAL_MUST_CHECK enum shoal_err call_reserve_tokens(struct call *call, uint32_t wanted,
                                                    uint32_t *granted);
/* Puts what was generated in the place of that estimate. Call it once. */
void call_settle_tokens(struct call *call, uint64_t actual);

/* --- streamed replies ------------------------------------------------------------------------- */

/* Sends one event; check all that can be refused before the first. A handler that has sent events
 * fills no reply. Stop producing on any error. SHOAL_ECANCELED: nobody listens, or the server
 * stops. SHOAL_EUNSUPPORTED: the front cannot stream. */
SHOAL_MUST_CHECK enum shoal_err call_emit(struct call *call, const void *event);

#endif
