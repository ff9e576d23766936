/* Messages: what the frames carry, as plain structs with an encoder and a decoder each.
 *
 * Decoding copies nothing: strings, ids, payloads and float rows point into the frame; arrays of
 * such slices come from the caller's arena. Every count and length is checked against a named
 * limit and against the bytes that remain. Encoders append a whole frame to `out`.
 *
 * Errors: SHOAL_EPROTO (malformed), SHOAL_ETOOBIG (a limit), SHOAL_ENOMEM. */
#ifndef SHOAL_WIRE_MESSAGE_H
#define SHOAL_WIRE_MESSAGE_H

#include "base/arena.h"
#include "base/point/shard_request.h"
#include "wire/frame.h"
#include "wire/session.h"

#include <stdbool.h>
#include <stdint.h>

#define WIRE_NAME_MAX 255           /* collection and model names */
#define WIRE_OP_MAX 2048            /* name of a call; may be a method and a path with its query */
#define WIRE_KEY_MAX 8192           /* path of a field */
#define WIRE_CREDENTIAL_MAX 65536   /* an access key or a token */
#define WIRE_TERMS_MAX 65536        /* indices of a sparse vector */
#define WIRE_WORDS_MAX 1024         /* words of a query */
#define WIRE_PLACE_MAX 512          /* of a value in the order of a facet's pages */
#define WIRE_POINTS_MAX 65536       /* points, hits, records or pieces in one message */
#define WIRE_PAYLOAD_MAX (8u << 20) /* bytes of one payload, filter or text to embed */
#define WIRE_TEXTS_MAX 1024         /* texts of one embed request */
#define WIRE_ROWS_MAX 1024          /* vectors of one query */

/* Every request and reply: what goes to the frame's header. */
struct wire_meta {
    uint32_t timeout_ms;
    uint64_t trace_id;
};

/* --- call: CALL, STREAM_OPEN ---------------------------------------------------------------- */
/* Reply to CALL: one JSON text. Reply to STREAM_OPEN: a stream id (struct wire_stream_ref). */
struct wire_call {
    struct slice op;         /* "collection.create" */
    struct slice json;       /* the argument; may be empty */
    struct slice session;    /* of routes (session.h); empty: none, as in all messages below */
    struct slice credential; /* an access key; empty: none, as below */
    uint64_t
        flow; /* of calls of models: whom it takes turns with (base/flows.h); 0: nobody special */
    struct slice zones; /* where a gateway may pass a model's call on (base/zone.h); empty: any */
};
/* What a route answers, where the session went on: as one JSON text, with this behind it. */
struct wire_answer {
    struct slice json;
    struct slice session;
};

/* --- upsert --------------------------------------------------------------------------------- */
struct wire_upsert {
    struct slice collection;
    uint8_t op_id[16]; /* a repeated id is applied once */
    bool wait;         /* answer after it is applied, not only durable */
    uint32_t points_len;
    struct vector_spaces spaces;
    const struct point_id *ids;    /* points_len */
    const struct vectors *vectors; /* points_len; floats borrowed from the frame */
    const struct slice *payloads;  /* points_len JSON objects; len 0: none */
    struct slice session;
    struct slice credential;
    const struct slice *shard_keys; /* UPSERT_KEYED: JSON for each point; else NULL */
};

/* Reply: struct shard_answer, as SHARD_WRITE has it. */

/* --- search ----------------------------------------------------------------------------------- */
/* Of a collection (SEARCH), by one vector. Reply: struct shard_answer, as SHARD_SEARCH has it. Of
 * one shard (SHARD_SEARCH) `of` alone. */
struct wire_search {
    struct slice collection;
    struct slice using; /* name of the space */
    uint32_t offset;
    bool partial;            /* The answer may lack shards. */
    bool complete_only;      /* Its opposite, which only gateways before 0.7.0 read. */
    struct shard_request of; /* search and what; of a collection any space in what.spaces means all
                                its own, and search.distance nothing */
    struct slice session;
    struct slice credential;
};

/* --- requests to a shard (base/point/shard_request.h)
 * ----------------------------------------------- */
/* All but those that are calls (query/shard_calls.h). */

/* A whole frame; q->shard must be set. */
enum shoal_err wire_encode_shard(struct buf *out, const struct wire_meta *meta,
                                 const struct shard_request *q);
/* Of a frame of any SHARD kind that is such a request; its deadline is left out. */
SHOAL_MUST_CHECK enum shoal_err wire_decode_shard(const struct frame *f, struct arena *arena,
                                                  struct shard_request *q, struct errbuf *why);
/* The answer to the request in a frame. Of a search the records are sent, not the hits. */
enum shoal_err wire_reply_shard(struct buf *out, const struct frame *request,
                                enum shard_request_kind kind, const struct shard_answer *a);
SHOAL_MUST_CHECK enum shoal_err wire_read_shard(struct slice message, enum shard_request_kind kind,
                                                struct arena *arena, struct shard_answer *a,
                                                struct errbuf *why);

/* Whose request it is, for the queue that it waits in: a client brings a key, and a gateway tells
 * the flow of its client. Both may be empty. */
struct wire_sender {
    struct slice credential; /* borrowed from the frame */
    uint64_t flow;
};
/* Of a frame of any kind. On failure *out is empty; SHOAL_EPROTO also for kinds that do not tell.
 */
enum shoal_err wire_decode_sender(const struct frame *f, struct arena *arena,
                                  struct wire_sender *out);

/* For traces, without users' data: "shard=3 scroll.limit=10 scroll.filter=14". */
void wire_print_shard(const struct shard_request *q, char *out, size_t size);

/* --- pieces of snapshots: SHARD_PIECE_GET, SHARD_PIECE_PUT ----------------------------------- */
#define WIRE_PIECE_MAX (8u << 20)

struct wire_piece {
    uint64_t of; /* GET: the picture; PUT: the shard's id */
    uint32_t member;
    uint64_t offset;
    uint32_t len;       /* GET: bytes wanted, up to WIRE_PIECE_MAX */
    struct slice bytes; /* PUT */
};

/* --- streams ---------------------------------------------------------------------------------- */
struct wire_stream_ref {
    uint64_t stream;
    uint32_t from;    /* NEXT: the first piece wanted, counted from 0 */
    uint32_t wait_ms; /* NEXT: how long to wait for one */
};

struct wire_stream_pieces {
    uint32_t pieces_len;
    const struct slice *pieces; /* JSON each */
    bool done;                  /* nothing comes after these */
};

/* --- embed ------------------------------------------------------------------------------------ */
struct wire_embed {
    struct slice model; /* empty: the default */
    uint32_t texts_len;
    const struct slice *texts;
    uint64_t flow; /* as of a call */
    struct slice zones;
    /* These are as in struct embed_request of models/model_call.h. */
    uint32_t long_texts;
    uint32_t prefix_len;
};

struct wire_embed_reply {
    uint32_t texts_len;
    uint32_t dim;
    const float *vectors; /* texts_len x dim, borrowed from the frame */
    uint64_t tokens;
    /* A byte for each text, which is 1 if its end was cut off. Empty: the sender does not know. */
    struct slice truncated;
};

/* --- between model workers: WORKER_CALL, whose reply is a piece_reply ------------------------- */
#define WIRE_URL_MAX 255

struct wire_worker_call {
    struct slice op;
    struct slice to;    /* the URL of the worker that a gateway shall relay it to; empty: none */
    struct slice json;  /* the argument */
    struct slice bytes; /* up to WIRE_PIECE_MAX */
};

/* With the kinds that each is sent under: one, or two. */
#define WIRE_MESSAGE_LIST(X)                                                    \
    X(call, struct wire_call, WIRE_CALL, WIRE_STREAM_OPEN)                      \
    X(upsert, struct wire_upsert, WIRE_UPSERT, WIRE_UPSERT_KEYED)               \
    X(search, struct wire_search, WIRE_SEARCH, WIRE_SHARD_SEARCH)               \
    X(piece, struct wire_piece, WIRE_SHARD_PIECE_GET, WIRE_SHARD_PIECE_PUT)     \
    X(stream_ref, struct wire_stream_ref, WIRE_STREAM_NEXT, WIRE_STREAM_CANCEL) \
    X(worker_call, struct wire_worker_call, WIRE_WORKER_CALL, WIRE_WORKER_CALL) \
    X(embed, struct wire_embed, WIRE_EMBED, WIRE_EMBED)

/* wire_encode_<name>(out, kind, meta, msg): a request frame.
 * wire_decode_<name>(frame, arena, msg, why): out of a decoded request frame. */
#define WIRE_DECLARE_REQUEST(name, type, kind_1, kind_2)                                           \
    enum shoal_err wire_encode_##name(struct buf *out, enum wire_kind kind,                        \
                                      const struct wire_meta *meta, const type *msg);              \
    SHOAL_MUST_CHECK enum shoal_err wire_decode_##name(const struct frame *f, struct arena *arena, \
                                                       type *msg, struct errbuf *why);
WIRE_MESSAGE_LIST(WIRE_DECLARE_REQUEST)
#undef WIRE_DECLARE_REQUEST

#define WIRE_REPLY_LIST(X)                      \
    X(stream_id, uint64_t)                      \
    X(stream_pieces, struct wire_stream_pieces) \
    X(piece_reply, struct slice)                \
    X(json, struct slice)                       \
    X(answer, struct wire_answer)               \
    X(embed_reply, struct wire_embed_reply)

/* wire_reply_<name>(out, kind, trace_id, msg): a reply frame.
 * wire_read_<name>(message, arena, msg, why): a whole received message into the struct; when the
 * frame carries a failure, its status is returned and the reason is in `why`. */
#define WIRE_DECLARE_REPLY(name, type)                                                          \
    enum shoal_err wire_reply_##name(struct buf *out, uint16_t kind, uint64_t trace_id,         \
                                     const type *msg);                                          \
    SHOAL_MUST_CHECK enum shoal_err wire_read_##name(struct slice message, struct arena *arena, \
                                                     type *msg, struct errbuf *why);
WIRE_REPLY_LIST(WIRE_DECLARE_REPLY)
#undef WIRE_DECLARE_REPLY

#endif
