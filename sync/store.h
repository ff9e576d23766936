/* Document store: where a synchronisation keeps its documents. The client has one over a handle
 * (client/ingest/collection_store.h), and the server one over its own service.
 *
 * Threads: a store is called by the thread that synchronises and by those that send. */
#ifndef SHOAL_SYNC_STORE_H
#define SHOAL_SYNC_STORE_H

#include "base/buf.h"
#include "base/clock.h"
#include "base/json/json_body.h"

/* A request may take so long: it embeds a batch, and may be the first that needs the model. */
#define STORE_TIMEOUT_MS 600000

/* A collection keeps the original of a file up to this size. In base64 it fits one request, and as
 * it is one entry of a shard's log. */
#define STORE_ORIGINAL_BYTES_MAX (16u << 20)
#define STORE_ORIGINAL_TOO_LARGE "its original is not kept: the limit is 16 MiB"

/* A closed file that is gone leaves a *trace*: a document without text that keeps its readers. Its
 * hash is this text and the hash of the file. Only lists that ask for traces have them. */
#define STORE_TRACE "gone:"

/* Requests and replies have the schemas of list_documents, put_documents, delete_documents,
 * set_readers and set_metadata. A store with `wait_ms` also has get_backlog and count_points, and
 * one with `set` has mirror_documents. */
enum store_operation {
    STORE_LIST,
    STORE_PUT,
    STORE_DELETE,
    STORE_SET_READERS,
    STORE_SET_METADATA,
    STORE_CONVERTERS,
    STORE_BACKLOG,
    STORE_COUNT,
    STORE_MIRROR
};

/* An implementation has this as its first member. */
struct document_store {
    const char *collection;
    const char *shard_key; /* digits mean a number; NULL: none */
    const struct clock *clock;
    /* Tells whether the collection exists, and if so makes it ready for the shard key. */
    enum shoal_err (*find)(const struct document_store *s, bool *is_there, struct errbuf *why);
    /* Makes it without a write. SHOAL_EEXISTS: somebody else has been faster. */
    enum shoal_err (*create)(const struct document_store *s, struct errbuf *why);
    /* Returns request->failed, if that is set. *reply lies in *doc, which the caller frees; *doc is
     * NULL after an error. */
    enum shoal_err (*call)(const struct document_store *s, enum store_operation operation,
                           const struct buf *request, struct json_doc **doc,
                           struct json_value *reply, struct errbuf *why);
    uint32_t shards;        /* of a new collection; 0: the default */
    const char *set;        /* What is stored begins a mirror of this set. It may be NULL. */
    bool defers;            /* Documents are stored without waiting for their vectors. */
    const char *reuse_from; /* another collection, whose vectors and scans are used; may be NULL */
    /* What cannot be embedded within one request is deferred, and its vectors are awaited. A
     * backlog that has a problem and stands still for so long is an error. 0: nothing is awaited.
     */
    uint32_t wait_ms;
    bool may_convert; /* It also has list_converters. */
    bool is_strict; /* The first refusal ends the sending. Only a model's download is waited for. */
};

#endif
