/* Passage digest: what a reader of a passage has relied on, in a few numbers. Clients keep it as an
 * opaque text, and rag/citation/check.h compares it with what is stored later.
 *
 * It is made of the content that was read. So it needs no further read that could race with a
 * write, and no restore or new collection can make it match by mistake, as a version could. Clients
 * keep digests across upgrades, so the meaning of each number must not change.
 *
 * Threads: pure functions. */
#ifndef SHOAL_RAG_RETRIEVE_PASSAGE_DIGEST_H
#define SHOAL_RAG_RETRIEVE_PASSAGE_DIGEST_H

#include "base/json/json_type.h"
#include "server/documents/payload.h"

/* The tables that a calculation depends on (rag/tables/table_basis.h). */
enum table_reach {
    REACH_NO_TABLE,
    REACH_DOCUMENT, /* those of the passage's document */
    REACH_FAMILY,   /* those that are or may become one series */
    REACH_ALL_TABLES,
    REACH_LOST /* They have changed during the answer, or could not be listed. */
};

struct table_basis {
    uint64_t reach;           /* enum table_reach */
    uint64_t content;         /* a digest of their documents */
    uint64_t columns, family; /* hashes that the tables of REACH_FAMILY share */
};

struct passage_digest {
    uint64_t text;          /* of its chunks; 0: it is the result of a tool */
    uint64_t before, after; /* It has so many chunks on each side of the one with its id. */
    uint64_t metadata;      /* 0: no model was shown any */
    struct table_basis tables;
};

/* The digest of a run of chunks is a polynomial in this factor, so that it can roll through a
 * document. */
#define PASSAGE_DIGEST_FACTOR UINT64_C(0x9e3779b97f4a7c15)

/* Returns `text` for one chunk. It does not depend on the chunk's place in its document. */
uint64_t passage_digest_of_chunk(const struct passage_payload *p);
/* Returns `text` for a run with one more chunk. An empty run has 0. */
static inline uint64_t passage_digest_extend(uint64_t run, uint64_t chunk)
{
    return (run * PASSAGE_DIGEST_FACTOR) + chunk;
}
uint64_t passage_digest_of_metadata(struct slice metadata);

static inline bool passage_digest_is_set(const struct passage_digest *d)
{
    return d->text != 0 || d->tables.reach != REACH_NO_TABLE;
}

/* It is written and read as one text. The empty text is no digest. */
extern const struct json_type passage_digest_type;

#endif
