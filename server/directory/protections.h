/* Protections: the erasures, revocations and changes of readers that a restore has to obey, as a
 * set in memory and as text. docs/internals/restores.md says who writes and reads them.
 *
 * An entry names its subject by a hash, so it holds no id and no erased text. Of the entries for
 * one subject only the latest counts. The text has a group for the entries that differ only in
 * their keys:
 *
 *     [{"time": microseconds, "scope": number, "value": JSON, "keys": "16 hex digits for each"}]
 *
 * Threads: a set belongs to one at a time. */
#ifndef SHOAL_SERVER_DIRECTORY_PROTECTIONS_H
#define SHOAL_SERVER_DIRECTORY_PROTECTIONS_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/scope.h"

#define PROTECTION_ERASED SLICE_LIT("false")

/* The numbers are stored. */
enum protection_kind {
    /* These are of one collection. */
    PROTECT_ERASURES = 0, /* PROTECTION_ERASED, of a point or document */
    PROTECT_READERS = 1,  /* its list, or null for everybody */
    PROTECT_RULES = 2,    /* an object with one member of the settings' rules; null: removed */
    PROTECT_MARKS = 3,    /* likewise for their marks */
    /* These are of the cluster. */
    PROTECT_TENANTS = 4, /* PROTECTION_ERASED */
    PROTECT_KEYS = 5     /* the second since 1970 at which a key, or one of its secrets, ends */
};

struct protection {
    uint64_t scope; /* of protection_scope */
    uint64_t key;   /* of protection_key */
    uint64_t time_us;
    struct slice value; /* JSON */
};

struct protections {
    struct protection *list;
    size_t len, cap;
    struct arena arena; /* has the values */
};

struct protections protections_make(void);
void protections_release(struct protections *p);
SCOPE_VALUE(struct protections, protections_release);

/* `collection` is a name, and empty for the kinds of the cluster. */
uint64_t protection_scope(enum protection_kind kind, struct slice collection);
/* Hashes a name. `within` is the key of what it is a name in, or 0. */
uint64_t protection_key(uint64_t within, struct slice name);

/* Copies the value. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err protections_add(struct protections *p, struct protection entry);
/* Adds the entries of a text. SHOAL_ECORRUPT, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err protections_parse(struct protections *p, struct slice text);
/* Appends the text of these entries, and returns out->failed. */
enum shoal_err protections_print(const struct protection *list, size_t len, struct buf *out);
/* Orders the entries so that their text is short. */
void protections_group(struct protections *p);

/* Keeps the latest entry of each subject, if it is later than `after_us`, and sorts them for the
 * next two calls. */
void protections_index(struct protections *p, uint64_t after_us);
/* Returns NULL if there is none. */
const struct protection *protections_find(const struct protections *p, uint64_t scope,
                                          uint64_t key);
/* Returns the first of the *len entries of a scope. */
const struct protection *protections_of(const struct protections *p, uint64_t scope, size_t *len);

#endif
