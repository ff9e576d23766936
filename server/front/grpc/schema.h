/* Schema: the calls and messages of Qdrant's gRPC, each with its counterpart in the REST API. The
 * build makes these tables from Qdrant's .proto files and dialect.py.
 *
 * Threads: all of this is constant. */
#ifndef SHOAL_SERVER_FRONT_GRPC_SCHEMA_H
#define SHOAL_SERVER_FRONT_GRPC_SCHEMA_H

#include "base/slice.h"

#include <stdbool.h>
#include <stdint.h>

/* A message has at most so many fields. */
#define PROTO_FIELDS_MAX 24

enum proto_type {
    PROTO_BOOL,
    PROTO_INT64,
    PROTO_UINT32,
    PROTO_UINT64,
    PROTO_FLOAT,
    PROTO_DOUBLE,
    PROTO_STRING,
    PROTO_ENUM,
    PROTO_MESSAGE
};

enum proto_flag {
    /* These come from the .proto files. */
    PROTO_OPTIONAL = 1, /* A missing scalar is no value. Without this flag it is zero. */
    PROTO_REPEATED = 2,
    PROTO_MAP = 4, /* It is repeated, and each element is a message of a key and a value. */
    /* These come from the dialect. */
    PROTO_NAME = 8,       /* It fills the next braces of the operation's path. */
    PROTO_ARGUMENT = 16,  /* It is an argument of the query string. */
    PROTO_BARE = 32,      /* Its value stands for the whole message, without an object. */
    PROTO_INLINE = 64,    /* The members of its message stand in the object around it. */
    PROTO_ALWAYS = 128,   /* The list or map is written also when it is empty. */
    PROTO_ROW = 256,      /* It is a dense vector, whose floats are taken all at once. */
    PROTO_SEARCHED = 512, /* It is a search's vector, with "vector_name" and "sparse_indices". */
    PROTO_HIDDEN = 1024   /* It is written as a part of another field. */
};

/* The messages that flags cannot describe. */
enum proto_form {
    PROTO_PLAIN,
    PROTO_FLAT_RESULT,    /* a reply that has the members of "result" as its own fields */
    PROTO_TIMESTAMP,      /* a text of RFC 3339 */
    PROTO_VECTOR,         /* a vector of any kind, in its present or its deprecated fields */
    PROTO_VECTORS_CONFIG, /* the settings of one vector, or a map of names to such */
    PROTO_SHARD_KEYS,     /* a list of keys, or {"target", "fallback"} */
    PROTO_STATUS          /* "ok", or {"error"} */
};

struct proto_enum {
    const char *const *words; /* by number; NULL stands for null */
    size_t len;
};

struct proto_field {
    const char *name;
    struct slice key; /* in JSON; a dot opens an object */
    uint32_t number;
    /* The number of another field, or 0. A list goes on with the elements of that field. Any other
     * field is left out if that one is given. */
    uint32_t partner;
    unsigned oneof; /* from 1; 0: it belongs to none */
    unsigned flags; /* enum proto_flag, or-ed */
    enum proto_type type;
    const struct proto_message *message;
    const struct proto_enum *words;
};

struct proto_message {
    const struct proto_field *fields;
    size_t fields_len;
    enum proto_form form;
    const char *tag;     /* the value of its object's member "type"; may be NULL */
    const char *literal; /* the word that stands for the message, or "true"; may be NULL */
};

struct grpc_method {
    const char *path; /* "/qdrant.Points/Upsert" */
    const char *operation;
    const struct proto_message *request, *reply;
    bool is_typed; /* Its reply is written by encode_points.h, and is never JSON. */
};

extern const struct grpc_method grpc_methods[];
extern const size_t grpc_methods_len;

#endif
