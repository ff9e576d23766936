/* Ingest send: texts on their way to the collection.
 *
 * While a thread has the server embed and store one batch, the next is filled, so that the embedder
 * does not wait for files to be read. If the vectors are deferred, two batches are under way, so
 * that the server parses one while it indexes the other. Batches are bounded by bytes.
 *
 * A document that the server refuses is told of and costs no other. A server that is busy or away
 * for a while is asked again. Only what no file could pass ends it all.
 *
 * Threads: the one that fills; the others are inside. */
#ifndef SHOAL_SYNC_SEND_H
#define SHOAL_SYNC_SEND_H

#include "extract/extract.h"
#include "sync/conversion.h"
#include "sync/estimate.h"
#include "sync/files.h"
#include "sync/report.h"
#include "sync/store.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* About 30,000 tokens: some seconds of embedding, so that progress shows and no request lasts. */
#define SEND_BYTES_MAX (128u << 10)
#define SEND_TEXTS 64
/* Each request writes the pages of state.mdb that it touches, and ids are spread over all of them.
 * So batches grow up to these limits, as far as the embedder has shown to be quick enough. */
#define SEND_DEFERRED_BYTES_MAX (2u << 20)
#define SEND_DEFERRED_TEXTS 512
#define SEND_TEXTS_MAX 1000
#define SEND_THREADS 2
#define SEND_BODY_MAX (64u << 20)

/* All but the first kind are steps on a file's way, of which nobody is told. */
enum send_kind {
    SEND_TEXT,
    SEND_DRAFT,   /* what the file says beside its scans, until OCR has read those */
    SEND_COPY,    /* no text: that of a stored scan with the same hash is asked for */
    SEND_ORIGINAL /* no text: only the bytes of a file that is stored */
};

/* A document, or a part of a large one. */
struct send_text {
    struct ingest_file *file; /* outlives the sender, which tells there how it went */
    enum send_kind kind;
    const char *ocr;      /* the setting; outlives the sender */
    const char *type;     /* likewise */
    const char *encoding; /* likewise; may be NULL */
    struct buf text;
    struct buf warnings; /* these two as in struct extract_part */
    struct buf reader;
    struct buf original; /* the file's bytes, in its last part; empty: they are not to be kept */
    uint32_t pages;      /* as in struct extract_part */
    uint32_t line;       /* of the file, with which it begins; 0: not known */
    const char *name;    /* If it is set, `text` is the file of this name, for a converter. */
    bool keeps_text;     /* That file is its original. */
    bool is_part;
    bool file_follows; /* Its original is sent later. */
    uint32_t part;
    char hash[17]; /* of the upload to which a part belongs */
    bool is_last;
};

struct send_batch {
    struct send_text texts[SEND_TEXTS_MAX];
    size_t len;
    size_t bytes;
    bool tells_progress; /* It is sent even if it is empty. */
    bool is_under_way;   /* The sender's mutex guards it. */
};

struct sender {
    /* immutable */
    const struct document_store *to;
    struct ingest_report *report;
    uint64_t files_total; /* 0: the store hears of no progress. It may change after a flush. */

    struct send_batch *batches;     /* SEND_THREADS + 1, of which a small call uses little */
    struct send_batch *filling;     /* the caller's */
    struct conversions conversions; /* likewise */
    struct thread threads[SEND_THREADS];
    struct mutex mutex;
    struct cond changed;
    /* guarded by mutex */
    struct send_batch *waiting; /* for a thread to take it; NULL: none */
    size_t under_way;           /* batches that were handed over and are not done */
    bool is_ending;
    enum shoal_err rc; /* not SHOAL_OK: nothing can be stored any more */
    struct errbuf why;
    uint64_t files_done, chunks_done;
    struct estimate estimate;
    /* the threads' */
    atomic_size_t grown_bytes; /* of a batch that is embedded; 0: batches have not grown */
    atomic_bool stays_small;   /* A grown batch was refused. */
    atomic_bool has_collection;
    atomic_bool has_stored;
    atomic_bool has_told_of_originals; /* that the collection does not keep them */
    atomic_uint refused;               /* documents, before the first that was stored */
};

/* The store and the report outlive it. Of the files those will be sent that are not settled.
 * SHOAL_ENOMEM, SHOAL_EBUSY no thread. */
SHOAL_MUST_CHECK enum shoal_err sender_start(struct sender *s, const struct document_store *to,
                                             struct ingest_report *report,
                                             const struct ingest_file *files, size_t len,
                                             struct errbuf *why);
/* Takes over the original of `text`, and fills its other buffers from the part. False: nothing can
 * be stored any more. */
bool sender_add(struct sender *s, const struct send_text *text, const struct extract_part *part);
/* Tells that OCR begins a page. That is slow, so what was added before is sent meanwhile. False:
 * nothing can be stored any more. */
bool sender_scan(struct sender *s, const struct ingest_file *file, uint32_t page, uint32_t pages);
/* Waits until all that was added is stored or refused. False: nothing can be stored any more. */
bool sender_flush(struct sender *s);
/* A file of which nothing more will be sent. */
void sender_skip(struct sender *s, struct ingest_file *file);
/* Flushes and ends it. Not SHOAL_OK: something could not be stored for a reason that is no file's.
 * SHOAL_ECANCELED: the report's listener wanted it. */
SHOAL_MUST_CHECK enum shoal_err sender_end(struct sender *s, struct errbuf *why);

/* For send.c. Errors stay in the writer's buffer. */
void sender__put_document(struct json_writer *w, const struct send_text *t);

#endif
