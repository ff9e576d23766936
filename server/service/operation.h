/* Operations: everything that a client can ask of Shoal, whichever front brings it. Each is a row
 * of server/front/operations.c or of the module; GET /v1/operations shows them with the schemas.
 *
 * Threads: all of this is constant. */
#ifndef SHOAL_SERVER_SERVICE_OPERATION_H
#define SHOAL_SERVER_SERVICE_OPERATION_H

#include "base/json/json_type.h"
#include "server/auth/caller.h"

struct call;
struct rest_call;

enum operation_flag {
    OPERATION_READS = 1,   /* It changes nothing, so the read-only key may call it. */
    OPERATION_INLINE = 2,  /* It never blocks and is never limited, so it is answered at once. */
    OPERATION_SLOW = 4,    /* It may take seconds: it is kept from searches, and has more time. */
    OPERATION_WAITS = 8,   /* It waits for the catalog or every shard: it is kept from searches. */
    OPERATION_FREE = 16,   /* It is not counted against anybody's limits. */
    OPERATION_LISTS = 32,  /* It tells what the map has, and is refused while there is none. */
    OPERATION_UPLOAD = 64, /* Its body is a file, which goes to disk. */
    OPERATION_LETS_SLEEP = 8192, /* It does not wake the collection that it names. */
    OPERATION_CLUSTER = 128,     /* It is refused where there is only one node. */
    OPERATION_REPEATABLE = 256,  /* It writes, and is run again if it meets the split of a shard. */
    OPERATION_GENERATES = 512,   /* It may wait for a language model, and has threads of its own. */
    OPERATION_RIGHTS = 2048,     /* It changes keys or rights, and has threads of its own. */
    OPERATION_PRESERVES = 4096,  /* It writes, but deletes and replaces nothing that is stored. */
    OPERATION_DELEGATES = 16384, /* It calls other operations, which may write. */
    OPERATION_COMPARES = 1024 /* It compares vectors, and so misses points that wait for theirs. */
};

/* What may be said beside a request's body. Over HTTP these are the arguments of the query. */
enum option_flag {
    OPTION_WAIT = 1,
    OPTION_ORDERING = 2,
    OPTION_TIMEOUT = 4,
    OPTION_CONSISTENCY = 8,
    OPTION_PRIORITY = 16,
    OPTION_CHECKSUM = 32,
    OPTION_TRACE = 64,
    OPTION_WITH = 128,
    OPTION_DETAILS = 256,
    OPTION_PER_COLLECTION = 512,
    OPTION_LIMIT = 1024,
    OPTION_OFFSET = 2048,
    OPTION_FORCE = 4096,
    /* Only routes under /v1 may take it. */
    OPTION_TENANT = 8192,
    OPTION_PARTIAL = 16384
};
#define OPTIONS_LEN 15
#define OPTIONS_WRITE (OPTION_WAIT | OPTION_ORDERING | OPTION_TIMEOUT)
#define OPTIONS_READ (OPTION_TIMEOUT | OPTION_CONSISTENCY)
#define OPTIONS_PARTIAL (OPTIONS_READ | OPTION_PARTIAL)
#define OPTIONS_SEARCH (OPTIONS_PARTIAL | OPTION_TRACE)
#define OPTIONS_PAGE (OPTION_TIMEOUT | OPTION_LIMIT | OPTION_OFFSET)
/* The name of the option 1 << i. */
extern const char *const option_names[OPTIONS_LEN];

struct handler {
    const char *summary;
    /* The body, or NULL if there is none. Its takers find the call in their reader's context. */
    const struct json_type *request;
    const struct json_type *reply;
    /* Further members of the reply's struct, which stand beside the result. May be NULL. */
    const struct json_type *beside;
    const struct json_type *event; /* what call_emit is given; NULL: the reply never streams */
    bool body_is_optional;
    /* If set, call->part is looked up before the body is read, by the body's "shard_key". */
    bool in_collection;
    /* Refuses what this process does not offer, before the body is read. May be NULL. */
    enum shoal_err (*precondition)(struct call *call);
    /* `reply` is zeroed. What it points to must live as long as the call. An error's text goes to
     * call->why. */
    enum shoal_err (*run)(struct call *call, const void *request, void *reply);
    const char *missing; /* if set, the operation is not built, and this names the feature */

    /* These are for /openapi.json alone, and each may be NULL. */
    const char *example;       /* a valid body, as JSON */
    const char *request_media; /* the media type of a body that is not JSON */
    const char *reply_media;   /* the media type of a reply that is not JSON */
};

/* How a reply and an error look. */
enum route_form {
    ROUTE_RESULT, /* {"result": <value>, "status": "ok", "time": s}; errors as error.h says */
    ROUTE_BARE,   /* the value alone; errors as above */
    ROUTE_OPENAI, /* the value alone; errors as {"error": {"message", "type", "param", "code"}} */
    ROUTE_OLLAMA  /* the value alone; errors as {"error": "<text>"}; a stream is lines of JSON */
};

typedef enum shoal_err route_fn(struct rest_call *call);

struct operation {
    const char *name;
    /* How HTTP spells it. Metrics and logs name it so, whichever front brought it. Each part in
     * braces is one of the call's names. */
    const char *method;
    const char *path;
    enum caller_need right;
    unsigned options; /* enum option_flag, or-ed */
    unsigned flags;   /* enum operation_flag, or-ed */
    enum route_form form;
    const struct handler *handler; /* NULL: the route does all */
    route_fn *route;               /* NULL: the handler's types are all that HTTP needs */
    /* These are for /openapi.json alone. A tag holds up to the next row that has one. */
    const char *tag;
    const struct handler *described; /* the summary and the types, where no handler has them */
};

#define OPERATIONS_MAX 256
struct operation_list {
    const struct operation *list;
    size_t len;
};

struct operation_list operation_all(void);
/* Returns NULL if there is no such operation. */
const struct operation *operation_named(const char *name);

/* The operations that take a consistency are those that read points or documents. */
static inline bool operation_reads_points(const struct operation *op)
{
    return (op->options & OPTION_CONSISTENCY) != 0;
}

static inline size_t operation_index(const struct operation *op)
{
    return (size_t)(op - operation_all().list);
}

#endif
