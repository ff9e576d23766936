/* Chunk: the pieces of a document that are embedded, found and cited. Each makes sense alone.
 *
 * A chunk is one run of whole sentences, items, rows or blocks of code of a section, up to a budget
 * of words; the next one begins with the last sentence of the one before (unless that fills a third
 * of the budget), so that what a pronoun stands for is in both. A chunk that begins within a list,
 * a table or code begins with the sentence that introduces it, said again. A section under a
 * heading of its own shares no chunk with another, however short it is. Code is cut at its
 * definitions, whose names go into the path; small ones under one parent share a chunk. Text over
 * the budget is cut between lines, cells or words, and a word over it between characters.
 *
 * Ids depend on the document's key and the chunk's heading and text alone (and on which repetition
 * it is, when a document says the same twice): editing one paragraph leaves the ids of other
 * sections' chunks, and of those before it, as they were. No two ids of a document are equal.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_CHUNK_CHUNK_H
#define SHOAL_TEXT_CHUNK_CHUNK_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"
#include "text/document.h"

#include <stddef.h>
#include <stdint.h>

/* About 210 tokens of English: within all-MiniLM-L6-v2's training length of 256. */
#define CHUNK_WORDS_DEFAULT 150
/* The default for a part of a document that only goes on with a table. Such rows are found by their
 * words or by SQL, and most of the cost of storing them is per chunk. */
#define CHUNK_WORDS_ROWS 1200
#define CHUNK_WORDS_MAX 4096
/* Bytes count as words too (code, tables, languages without blanks): so many make one. Those of
 * Chinese and Japanese count double, as models read a character as a token. */
#define CHUNK_WORD_BYTES 8
#define CHUNKS_MAX 1000000

struct chunk_config {
    uint32_t words_max; /* 16..CHUNK_WORDS_MAX; 0: the default */
    struct slice key;   /* of the document: part of every id */
    /* A chunk then repeats as many sentences as fit into these words, and not only the last. */
    bool has_overlap;
    uint32_t overlap_words;
};

struct text_chunk {
    uint64_t id[2];       /* 128 bits, to be written as a UUID */
    struct slice heading; /* path of its section, or what the paths of its sections share */
    struct slice text;    /* lines from before, if need be, and then document.text[begin, end) */
    size_t begin;         /* of its own text, which is the last end - begin bytes of `text` */
    size_t end;
    uint32_t words; /* by the budget's measure */
    bool is_ocr;    /* OCR has read some of its own text. */
    bool is_tail;   /* It has only late rows of a large table (condense.h). */
    uint32_t page;  /* of the source, from 1, where its own text begins; 0: unknown */
    uint32_t line;
    const struct page_box *spans; /* of its own text; see document_spans() */
    size_t spans_len;
    /* These two let the document's lines be put together again. The gap is the text between the
     * chunk before and its own: blanks, line ends and headings. `lines` has the places in both at
     * which counting line ends would go wrong, as in "-9:-2,9:2,78". Each is a step in bytes and a
     * step in lines, which is 1 unless given. The first steps are from `begin` and `line`.
     * Without lines.data neither is known. */
    struct slice gap, lines;
    struct slice blocks; /* of its gap and its own text (text/fragment.h) */
};

/* All of *out lies in the arena; headings and most texts are the document's. SHOAL_EINVAL config;
 * SHOAL_ETOOBIG over CHUNKS_MAX; SHOAL_ENOMEM. A document without text gives no chunk. */
SHOAL_MUST_CHECK enum shoal_err chunk_document(const struct document *document,
                                               const struct chunk_config *config,
                                               struct arena *arena, struct text_chunk **out,
                                               size_t *out_len, struct errbuf *why);

/* Gives the chunks the ids that chunk_document() makes with this key. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err chunk_set_ids(struct text_chunk *chunks, size_t len,
                                              struct slice key);

/* What is given to the embedder: title and heading, then the text. Errors stay in buf.failed. */
enum shoal_err chunk_put_embedded(const struct text_chunk *chunk, struct slice title,
                                  struct buf *out);

#endif
