/* Handle: what the public calls share. Private to the client. */
#ifndef SHOAL_CLIENT_HANDLE_H
#define SHOAL_CLIENT_HANDLE_H

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "base/rand.h"
#include "client/backend.h"
#include "client/shoal.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* A request's body, and a path with an encoded collection name. */
#define HANDLE_BODY_MAX (32u << 20)
#define HANDLE_PATH_MAX 1024

/* The refusal of the core build (`make core`), with a place for the feature. */
#define CORE_LACKS                                                                              \
    "this build of Shoal is the database alone, without %s; `make` or the package shoal gives " \
    "the whole product"

struct handle_embedder;

/* Immutable once open, but for `latest`. */
struct shoal {
    struct backend *backend;
    const struct clock *clock;
    const struct rand_source *rand;
    uint32_t timeout_ms;
    char *key;          /* the credential; NULL: none */
    size_t own_key_at;  /* The bytes before this one name whom it acts for (wire/acting.h). */
    atomic_bool latest; /* shoal_read_latest */
    bool partial;       /* shoal_partial */
    struct handle_embedder *embedder; /* client/embedder.h; NULL: none */
    /* Its user waits for downloads, in the place of client/download_wait.h. */
    bool shows_downloads;
};

static inline struct backend_terms handle__terms(const struct shoal *db, uint32_t timeout_ms)
{
    return (struct backend_terms){ db->key, timeout_ms };
}

static inline struct backend_reading handle__reading(struct shoal *db)
{
    return (struct backend_reading){ atomic_load(&db->latest), db->partial };
}

/* Returns the handle with the rights of its own key. It borrows all, and is not closed. */
struct shoal handle__as_itself(const struct shoal *db);

/* Writes the text to `why` (may be NULL) and gives the public code: the codes of the public API are
 * the numbers of the inner ones; a refusal of any kind reads as invalid. */
int handle__finish(enum shoal_err rc, const struct errbuf *from, char *why);

/* "/collections/<name><rest>", the name percent-encoded. SHOAL_EINVAL: no name, or too long. */
enum shoal_err handle__path(char out[HANDLE_PATH_MAX], const char *name, const char *rest,
                            struct errbuf *why);
/* As handle__path, with the query arguments that say how to read. */
enum shoal_err handle__read_path(char out[HANDLE_PATH_MAX], const char *name, const char *rest,
                                 struct backend_reading how, struct errbuf *why);
/* Calls a route and gives the parsed answer (json_free) with its "result". */
enum shoal_err handle__call_path(struct shoal *db, const char *method, const char *path,
                                 const struct buf *body, struct json_doc **doc,
                                 struct json_value *result, struct errbuf *why);
/* The same for a collection's route. */
enum shoal_err handle__call(struct shoal *db, const char *method, const char *name,
                            const char *rest, const struct buf *body, struct json_doc **doc,
                            struct json_value *result, struct errbuf *why);
/* The same for one that reads, by a POST. */
enum shoal_err handle__read(struct shoal *db, const char *name, const char *rest,
                            const struct buf *body, struct json_doc **doc,
                            struct json_value *result, struct errbuf *why);
/* As handle__call, when only success matters. */
enum shoal_err handle__call_plain(struct shoal *db, const char *method, const char *name,
                                  const char *rest, const struct buf *body, struct errbuf *why);

/* An id as the HTTP API has it: a number, or a UUID as a string. */
extern const struct json_type id__type; /* writes a struct shoal_id */
bool id__get(struct json_value v, struct shoal_id *out);

#endif
