/* Document keys: the ids and digests by which the points of a document are found. Stored data has
 * them, so none may change. rag/ingest/documents_head.h describes the points.
 *
 * `owner` is what collection_owner returns, and may be empty.
 *
 * Threads: pure functions. */
#ifndef SHOAL_RAG_DOCUMENT_KEYS_H
#define SHOAL_RAG_DOCUMENT_KEYS_H

#include "base/arena.h"
#include "base/point/point_id.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stdint.h>

/* An id's *stem* is the bytes that documents_move_to_slot keeps. */
#define DOCUMENTS_STEM_LEN 14
#define DOCUMENTS_DIGEST "text_digest"
#define DOCUMENTS_DIGEST_LEN 16

/* What the ids of a part's points are made from: the document's id, and for part 1 and later the
 * part's number. data NULL: out of memory. */
struct slice documents_key(struct slice document, uint32_t part, struct arena *arena);
/* Returns the document's id, with which the key begins. */
struct slice documents_key_document(struct slice key);

struct point_id documents_uuid(uint64_t high, uint64_t low);
/* Returns the id of the head that has this key. */
struct point_id documents_key_id(struct slice owner, struct slice key);
uint64_t documents_slot(const struct point_id *id);
/* Changes the bytes behind the stem. Returns false for one id in nine million, which no value of
 * them brings into the slot. */
bool documents_move_to_slot(struct point_id *id, uint64_t slot);

/* Returns the id of the first point of the part with this revision, in the slot of the document's
 * head. Parts that have no revision lie under documents_key_id, in any slot. */
struct point_id documents_part_id(struct slice owner, const struct point_id *head,
                                  struct slice revision);
/* Returns the id of the document's draft, in the slot of its head. */
struct point_id documents_draft_id(struct slice owner, const struct point_id *head);

/* Mixes a text into a digest. */
uint64_t documents_mix(uint64_t digest, struct slice text);
/* Returns what the digests of a document's chunks begin with. `model` is empty if the collection
 * names its embedder, and `title` is that of passage_own_title. */
uint64_t documents_digest_seed(struct slice owner, struct slice model, struct slice title);
uint64_t documents_chunk_digest(uint64_t seed, struct slice heading, struct slice text);
void documents_print_digest(uint64_t digest, char out[DOCUMENTS_DIGEST_LEN + 1]);

#endif
