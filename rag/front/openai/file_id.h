/* File id: how OpenAI's API names a document.
 *
 * A document that came from an upload is called `FILE_ID/FILENAME`, and has the upload's id. The id
 * of any other document spells out where it lies, since /v1/files/{id} names no store:
 *
 *     "file-doc-", and in hexadecimal: collection, NUL, tenant, NUL, document
 *
 * So an id needs no record, and grants nothing: each use is checked as a read of that collection.
 *
 * Threads: pure functions. */
#ifndef SHOAL_RAG_FRONT_OPENAI_FILE_ID_H
#define SHOAL_RAG_FRONT_OPENAI_FILE_ID_H

#include "base/arena.h"
#include "base/err.h"
#include "base/json/json_type.h"
#include "base/slice.h"

#define FILE_ID_PREFIX "file-"

struct file_place {
    struct slice store;
    struct slice tenant; /* empty, unless a caller who sees all points means a tenant's document */
    struct slice document;
};

/* This writes a document's id as the name of its file. */
extern const struct json_type file_name_type;

bool file_is_upload(struct slice document);
/* Returns a part of `document`. */
struct slice file_name_of(struct slice document);

/* The id is a part of place->document, or lies in the arena. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err file_id_make(const struct file_place *place, struct arena *arena,
                                             struct slice *out);
/* Tells whether the id is that of a document which is no upload. */
bool file_id_has_place(struct slice id);
/* Reads such an id into the arena. SHOAL_ENOTFOUND: it is malformed. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err file_id_read(struct slice id, struct arena *arena,
                                             struct file_place *out, struct errbuf *why);

#endif
