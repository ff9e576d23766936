/* Payload: what the point of a passage says. A document's head says more
 * (rag/ingest/documents_head.h).
 *
 * Clients may have written or changed any payload. So a member that is missing or of another kind
 * is empty, and a payload that is no object has no members.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_DOCUMENTS_PAYLOAD_H
#define SHOAL_SERVER_DOCUMENTS_PAYLOAD_H

#include "base/json/json_codec.h"

/* Filters name these keys. */
#define PAYLOAD_DOCUMENT "document"
#define PAYLOAD_PATH_WORDS "path_words"
#define PAYLOAD_TEXT "text"
#define PAYLOAD_CHUNK "chunk"
#define PAYLOAD_SOURCE "source"

struct passage_payload {
    struct slice document;   /* the document's id */
    struct slice path_words; /* rag/retrieve/word_index.h; it is only written */
    struct slice title, section, text;
    uint64_t chunk;  /* its number in the document, from 0 */
    uint64_t chunks; /* of the document; in one that came in parts, up to the end of this part */
    uint64_t begin, end; /* offsets in the document's plain text */
    uint64_t page, line; /* where it begins, from 1; 0: not known */
    struct slice gap;    /* the text between the chunk before and this one (text/chunk/chunk.h) */
    struct slice lines;  /* where the file's lines begin; data NULL: not stored */
    struct slice blocks; /* text/fragment.h */

    struct slice spans; /* rag/retrieve/spans.h */
    bool is_ocr;
    struct slice source; /* the address of the document's file */
    struct slice tenant;
};

/* Has the members from `document` to `blocks`, with which a payload begins. */
extern const struct json_type payload_text_type;

/* The texts are copies in the arena, or without one are borrowed from the document. All but `lines`
 * have data. SHOAL_ENOMEM, which needs an arena. */
enum shoal_err payload_read(struct json_value payload, struct arena *arena,
                            struct passage_payload *out);
/* Parses a stored payload. One that is empty or no JSON gives `{}`. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err payload_parse(struct slice text, struct json_doc **out);

#endif
