/* libshoal: the C client of Shoal, a distributed vector search engine.
 *
 * One API, several ways to reach the data:
 *
 *     shoal://HOST:PORT     a running shoald, over the network; or ipc://PATH, its socket
 * (libshoal) http://HOST:PORT      the same by its HTTP port, also with TLS and keys
 * (libshoal-embedded) file:///DIR           the engine inside this process, over its own data
 * directory (libshoal-embedded, the same header); one process at a time temporary://          the
 * same over a new, empty directory in $TMPDIR, which is removed with its last handle; nothing in it
 * is synced publication:ADDRESS   the same with a publication as its read-only collection
 * "documents"; the address is /DIR, s3://BUCKET/PREFIX or a URL (docs/publish.md)
 *
 *     struct shoal *db = NULL;
 *     char why[SHOAL_WHY_MAX];
 *     if (shoal_open("shoal://127.0.0.1:6334", NULL, &db, why) != 0) { puts(why); return 1; }
 *     shoal_collection_create(db, "books", &(struct shoal_collection){.dim = 384}, why);
 *     ...
 *     shoal_close(db);
 *
 * Threads: a handle may be used by any number of threads at once; closing it needs that no call is
 * under way. There is no global state. Results belong to the caller and are freed by their own
 * free call; free(NULL) is fine.
 *
 * Errors: every call returns 0 on success or a code of enum shoal_status, and writes a sentence for
 * people to `why` (SHOAL_WHY_MAX bytes, may be NULL). SHOAL_E_TIMEOUT and SHOAL_E_UNAVAILABLE on a
 * write mean that the outcome is unknown: repeat it with the same operation id, and it is applied
 * once. */
#ifndef SHOAL_H
#define SHOAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#ifdef __cplusplus
extern "C" {
#endif

#define SHOAL_WHY_MAX 512

enum shoal_status {
    SHOAL_E_OK = 0,
    SHOAL_E_NO_MEMORY = 1,
    SHOAL_E_INVALID = 2, /* the request is wrong; repeating it is no use */
    SHOAL_E_FULL = 3,    /* the server's disk or map is full */
    SHOAL_E_CORRUPT = 4,
    SHOAL_E_IO = 5,
    SHOAL_E_BUSY = 6, /* overloaded: repeat later */
    SHOAL_E_NOT_FOUND = 7,
    SHOAL_E_EXISTS = 8,
    SHOAL_E_TIMEOUT = 9,
    SHOAL_E_UNAVAILABLE = 10,
    SHOAL_E_UNSUPPORTED = 11,
    SHOAL_E_PROTOCOL = 12,
    SHOAL_E_TOO_BIG = 13,
    SHOAL_E_CANCELED = 14,
    SHOAL_E_LIMITED = 15, /* a rate limit: repeat later */
    SHOAL_E_DENIED = 16
};

struct shoal;

struct shoal_options {
    uint32_t timeout_ms; /* of each call; 0: 30,000 */
    /* Of a server, whichever port. For an encrypted publication it is the content of the key file.
     * NULL: none; copied. */
    const char *api_key;

    /* The rest says where the engine of a data directory gets its models. */

    /* As `shoald --provider` takes them, with spaces between several. NULL: as the variable
     * SHOALD_PROVIDER says, or none. */
    const char *providers;
    /* The language model, as `shoald --model` takes it. NULL: as the variable SHOALD_MODEL says, or
     * the default. */
    const char *model;
    bool no_local_models; /* None is fetched or run on this machine, as with SHOALD_MODELS=off. */
};

/* Returns the name and the version, such as "libshoal 0.7.0". */
const char *shoal_version(void);
/* A short sentence for a code. */
const char *shoal_status_text(int status);

/* What a program may want to know of a failure besides its status. */
struct shoal_error {
    const char *cause;      /* a static word, such as "model_downloading"; empty if it has none */
    uint32_t retry_after_s; /* how long to wait before the call is repeated; 0: not known */
};
/* Tells of the last call that has failed on the calling thread, as errno does. */
struct shoal_error shoal_last_error(void);

/* A call whose model is being downloaded waits for that, for its timeout at most. It then fails
 * with the cause "model_downloading", and has done nothing. With `watch`, all calls of the process
 * wait without a limit instead. It is called on the waiting thread a few times a second with a
 * sentence on the progress, and with NULL at the end. False ends the call with SHOAL_E_CANCELED.
 * Set it while no call is under way. shoal_ingest, shoal_add and shoal_mirror always wait, and tell
 * their own callback by SHOAL_NOTE_DOWNLOAD. */
void shoal_on_download(bool (*watch)(void *arg, const char *state), void *arg);

/* `options` may be NULL. Over the network it returns at once; the first call connects.
 * SHOAL_E_UNSUPPORTED: models are chosen for a server, or a key is given for a data directory. */
int shoal_open(const char *url, const struct shoal_options *options, struct shoal **out, char *why);

/* Another handle to what `db` has open, with its own timeout (0: 30,000 ms). Each is closed by
 * itself, in any order; a directory is free again after the last. */
int shoal_share(struct shoal *db, uint32_t timeout_ms, struct shoal **out, char *why);
/* As shoal_share, with the timeout of `db`. Through the new handle, shoal_search, shoal_context and
 * shoal_ask go on without shards that do not answer, and their results say how many did. Through
 * any other they fail with SHOAL_E_UNAVAILABLE. */
int shoal_partial(struct shoal *db, struct shoal **out, char *why);

/* Whom a backend acts for. No name may be empty. */
struct shoal_user {
    const char *tenant;        /* NULL: it is not confined to one tenant's points */
    const char *name;          /* without "user:"; NULL: none */
    const char *const *groups; /* without "group:" */
    size_t groups_len;
};
/* As shoal_share, with the timeout of `db`. The new handle may do what both `db` and the user may:
 * it reads and writes the tenant's points that have no readers, or list one of the names. All that
 * manages collections or the server gives SHOAL_E_DENIED. `user` is copied. The first such handle
 * of an opening makes one request, and fails unless the server confines it. The server checks the
 * names with each call. */
int shoal_acting_for(struct shoal *db, const struct shoal_user *user, struct shoal **out,
                     char *why);
void shoal_close(struct shoal *db);
/* What is read through the handle from now on, by the calls for points and by shoal_ask. `latest`:
 * all that anybody was told is written. Otherwise any replica answers, and the last writes of
 * others may be missing for a moment. */
void shoal_read_latest(struct shoal *db, bool latest);

/* --- the caller's embedder ------------------------------------------------------------------ */

/* Texts that need their vectors. The library makes it, and it lasts for one call of `embed`. */
struct shoal_embedding {
    const char *const *texts; /* UTF-8 */
    size_t len;
    bool is_query; /* Otherwise they are passages. */
};
/* Returns room for the vectors, a row of `dim` floats for each text, which `embed` then fills.
 * NULL: there is no memory, or `dim` is not from 1 to 65,536. */
float *shoal_embedding_rows(struct shoal_embedding *job, uint32_t dim);

struct shoal_embedder {
    /* With `embed` this is any name of yours, which collections show as "caller:NAME". Without, it
     * is a name as in the HTTP API: "none" for words alone, "caller:NAME", or a server's model. */
    const char *name;
    uint32_t dim; /* 0: The first vectors tell it. One word is embedded if none come in time. */
    /* It may be NULL. It is called once for each request with new passages or with a query, maybe
     * on a thread of the library, and no timeout runs meanwhile. If it returns false, the call ends
     * with SHOAL_E_CANCELED. */
    bool (*embed)(void *arg, struct shoal_embedding *job);
    void *arg; /* It must outlive the handle, and those that are derived from it. */
};
/* As shoal_share, with the timeout of `db`. Collections of documents that are made through the new
 * handle get this embedder, and those with another one refuse its texts and queries. It holds for
 * shoal_call too, and for handles that are derived from this one. `embedder` is copied. */
int shoal_with_embedder(struct shoal *db, const struct shoal_embedder *embedder, struct shoal **out,
                        char *why);

/* --- collections ---------------------------------------------------------------------------- */

enum shoal_distance { SHOAL_COSINE = 0, SHOAL_DOT, SHOAL_EUCLID, SHOAL_MANHATTAN };

/* As what vectors are kept: halves take half the room of floats, bytes (whole numbers from 0 to
 * 255) a quarter. They are given and come back as floats all the same. */
enum shoal_datatype { SHOAL_FLOAT32 = 0, SHOAL_FLOAT16, SHOAL_UINT8 };

struct shoal_collection {
    uint32_t dim; /* 1..65536 */
    enum shoal_distance distance;
    uint32_t shards;          /* 0: 1 */
    uint32_t m;               /* HNSW links; 0: 16 */
    uint32_t ef_construction; /* 0: 100 */
    enum shoal_datatype datatype;
};

int shoal_collection_create(struct shoal *db, const char *name,
                            const struct shoal_collection *collection, char *why);
/* SHOAL_E_NOT_FOUND. */
int shoal_collection_delete(struct shoal *db, const char *name, char *why);
/* JSON as the HTTP API answers; freed by shoal_text_free. */
int shoal_collection_info(struct shoal *db, const char *name, char **json, char *why);
int shoal_collection_list(struct shoal *db, char **json, char *why);
void shoal_text_free(char *text);

/* --- snapshots ------------------------------------------------------------------------------ */

/* What a server backs up goes where its --backup-to says. A data directory has its snapshots in the
 * folder backups, or where SHOALD_BACKUP_TO says: file:///DIR or s3://BUCKET/PREFIX. Collections
 * stay in use meanwhile. These calls take as long as they need, whatever timeout_ms says. */

/* Of one collection; NULL: of all. Only what earlier ones do not have is stored. *json tells its
 * name and what is in it, as the HTTP API does (shoal_text_free). A collection that cannot be saved
 * fails the call. With `partial`, a snapshot of all goes on without it, and names it in "missing".
 */
int shoal_snapshot_create(struct shoal *db, const char *collection, bool partial, char **json,
                          char *why);
/* Reads all snapshots back, and repairs what it can. Damage is no failure: "sound" in *json is then
 * false. */
int shoal_snapshot_verify(struct shoal *db, char **json, char *why);
/* Oldest first. */
int shoal_snapshot_list(struct shoal *db, char **json, char *why);
/* Puts one collection, or all of the snapshot (NULL), in the place of those of the same names. The
 * last snapshot is also called "latest". SHOAL_E_NOT_FOUND. */
int shoal_snapshot_restore(struct shoal *db, const char *snapshot, const char *collection,
                           char *why);
int shoal_snapshot_delete(struct shoal *db, const char *snapshot, char *why);

/* --- points --------------------------------------------------------------------------------- */

struct shoal_id {
    bool is_uuid;
    uint64_t number; /* when not a UUID */
    uint8_t uuid[16];
};

struct shoal_id shoal_id_number(uint64_t number);
/* Any form of UUID, or decimal digits. SHOAL_E_INVALID. */
int shoal_id_parse(const char *text, struct shoal_id *out);
/* Writes at most 37 bytes with the terminator. */
void shoal_id_print(const struct shoal_id *id, char out[37]);

struct shoal_points {
    size_t len;
    uint32_t dim;
    const struct shoal_id *ids;  /* len */
    const float *vectors;        /* len x dim, row-major */
    const char *const *payloads; /* len JSON objects, or NULL; entries may be NULL */
    const uint8_t *operation_id; /* 16 bytes, or NULL: made here, and used for repeats */
    bool wait;                   /* return when visible, not only durable */
    const char *vector_name;     /* NULL: the collection's one vector, which has no name */
};

/* Writes points, replacing those that are there. Applied whole or, when refused, not at all. */
int shoal_upsert(struct shoal *db, const char *collection, const struct shoal_points *points,
                 char *why);
int shoal_delete(struct shoal *db, const char *collection, const struct shoal_id *ids, size_t len,
                 char *why);
/* `filter`: JSON as in the HTTP API. */
int shoal_delete_where(struct shoal *db, const char *collection, const char *filter, char *why);
int shoal_count(struct shoal *db, const char *collection, const char *filter, uint64_t *out,
                char *why);

struct shoal_search {
    const float *vector;
    uint32_t dim;
    uint32_t limit; /* 0: 10 */
    uint32_t ef;    /* 0: the collection's own */
    bool exact;
    const char *filter; /* JSON, or NULL */
    bool with_payload;
    bool with_vector;
    const float *score_threshold; /* NULL: none; strict */
    const char *vector_name;      /* NULL: the collection's one vector, which has no name */
};

struct shoal_hit {
    struct shoal_id id;
    float score;
    uint64_t version;
    const char *payload; /* JSON text, terminated; NULL when none */
    const float *vector; /* of the name searched by; NULL when not asked for */
};

struct shoal_hits {
    size_t len;
    const struct shoal_hit *hits; /* best first */
    uint32_t shards_asked;
    uint32_t shards_answered; /* fewer than asked only through shoal_partial */
};

int shoal_search(struct shoal *db, const char *collection, const struct shoal_search *search,
                 struct shoal_hits **out, char *why);
/* As a search's hits, without scores; ids that are not there are left out. */
int shoal_get(struct shoal *db, const char *collection, const struct shoal_id *ids, size_t len,
              bool with_payload, bool with_vector, struct shoal_hits **out, char *why);
/* One page in id order from *offset on (NULL: from the beginning). *next is the id after the page;
 * *more is false at the end. */
int shoal_scroll(struct shoal *db, const char *collection, const struct shoal_id *offset,
                 uint32_t limit, const char *filter, bool with_payload, bool with_vector,
                 struct shoal_hits **out, struct shoal_id *next, bool *more, char *why);
void shoal_hits_free(struct shoal_hits *hits);

/* --- blocks of points ----------------------------------------------------------------------- */

/* A block has all that points have, as arrays. The calls above are short forms of those below. */

enum shoal_vector_kind { SHOAL_DENSE = 0, SHOAL_SPARSE, SHOAL_MULTI };

/* The vectors of one name, for all points of a block.
 *
 *     SHOAL_DENSE    `values` has a row of `dim` floats for each point. The row of a point that
 *                    lacks the vector is not read, and is zero in a result.
 *     SHOAL_SPARSE   Point i has the `indices` and `values` from offsets[i] up to offsets[i + 1].
 *     SHOAL_MULTI    Point i has the `values` from offsets[i] up to offsets[i + 1], which are one
 *                    or more rows of `dim` floats. */
struct shoal_vectors {
    const char *name; /* NULL or empty: the vector without a name. It is never NULL in a result. */
    enum shoal_vector_kind kind;
    uint32_t dim;        /* 0 for sparse vectors */
    const bool *present; /* whether each point has this vector; NULL: all have it */
    const float *values;
    const uint32_t *indices;
    const uint64_t *offsets; /* one more than there are points; they never descend */
};

struct shoal_block {
    size_t len;
    const struct shoal_id *ids;
    const struct shoal_vectors *vectors; /* with distinct names */
    size_t vectors_len;
    /* A JSON object for each point, as the HTTP API takes and shows it. An entry is NULL if the
     * point has none, and the array may be NULL if no point has one. An empty object may come back
     * as NULL. */
    const char *const *payloads;
    /* The shard key of each point as JSON: "7" or "\"eu\"". NULL without custom sharding. */
    const char *const *shard_keys;
};

struct shoal_write {
    const uint8_t *operation_id; /* 16 bytes, or NULL: made here, and used for repeats */
    bool wait;                   /* return when visible, not only durable */
};

/* As shoal_upsert. `how` may be NULL. The shard keys must exist, and the points of each key are one
 * write. SHOAL_E_TOO_BIG: there are over 65,536 points, or more bytes than a request may have. */
int shoal_upsert_block(struct shoal *db, const char *collection, const struct shoal_block *points,
                       const struct shoal_write *how, char *why);

/* What a read returns of each point. */
struct shoal_select {
    bool with_payload;
    bool with_vectors;
    const char *vector_name; /* only this vector, which may be ""; NULL: all */
    const char *shard_key;   /* reads only these shard keys: JSON as in the HTTP API; NULL: all */
};

struct shoal_page {
    const struct shoal_id *offset; /* its first id; NULL: from the beginning */
    uint32_t limit;                /* 0: 10 */
    const char *filter;            /* JSON, or NULL */
};

struct shoal_result {
    /* It has the vectors that at least one of its points has, in the order of their names. */
    struct shoal_block points;

    /* After searches. The hits of search i are the points from starts[i] up to starts[i + 1], best
     * first. All three are NULL after other calls. */
    const size_t *starts;
    const float *scores;
    const uint64_t *versions;
    uint32_t shards_asked;
    uint32_t shards_answered; /* the fewest of any search; see shoal_partial */

    /* After a scroll. */
    bool more;
    struct shoal_id next; /* the offset of the next page, if there is more */
};

/* The points are in the order of the ids. Ids that are not there and repeats are left out.
 * SHOAL_E_TOO_BIG, here and below: the result is larger than a reply may be; ask for less. */
int shoal_get_block(struct shoal *db, const char *collection, const struct shoal_id *ids,
                    size_t len, const struct shoal_select *select, struct shoal_result **out,
                    char *why);
/* One page, in the order of the ids. */
int shoal_scroll_block(struct shoal *db, const char *collection, const struct shoal_page *page,
                       const struct shoal_select *select, struct shoal_result **out, char *why);
/* Runs the searches as one request, which fails if any of them does. */
int shoal_search_batch(struct shoal *db, const char *collection,
                       const struct shoal_search *searches, size_t len, struct shoal_result **out,
                       char *why);
void shoal_result_free(struct shoal_result *result);

/* --- documents and answers ------------------------------------------------------------------ */

/* Any route of the HTTP API: method, path ("/collections/books/points/query"), JSON body or NULL.
 * *json is the answer's body (shoal_text_free); NULL on failure. */
int shoal_call(struct shoal *db, const char *method, const char *path, const char *body,
               char **json, char *why);

struct shoal_context_query {
    const char *text;    /* the question */
    uint32_t max_tokens; /* 0: 2,000 */
    uint32_t limit;      /* of hits; 0: as many as fit */
    const char *filter;  /* JSON as in the HTTP API; NULL: none */
    const char *recency; /* likewise: {"half_life": seconds, ..}, which prefers newer passages */
    const float *vector; /* of the question, for a collection with the caller's embedder; or NULL */
    uint32_t dim;
};

/* Fills a budget of tokens with the best passages of a collection of documents. *text is numbered
 * text for a prompt. *json is the whole answer of the HTTP API, with the sources in
 * result.passages and any warning; `json` may be NULL. Free both by shoal_text_free. */
int shoal_context(struct shoal *db, const char *collection, const struct shoal_context_query *query,
                  char **text, char **json, char *why);

enum shoal_ask_flag {
    SHOAL_ASK_TRACE = 1, /* The event "done" also has "trace", the steps that were taken. */
    /* `event` is also called with NULL, about once a second or more often, so that it can cancel an
     * answer whose model is silent. */
    SHOAL_ASK_POLL = 2,
    /* The handle's timeout, in whole seconds, holds for the whole answer, and not only for a
     * silence of the server. A language model that is too slow then leaves the passages. */
    SHOAL_ASK_DEADLINE = 4
};

/* Asks a question about a collection of documents: {"question": "..", ..} as in the HTTP API.
 * `event` gets each event of the stream as JSON: {"type": "passages", ..}, then {"type": "token",
 * "text": ".."} many times, {"type": "citations", ..} and {"type": "done", ..}. The last one has
 * the whole answer, and its "verdict", "confidence" and "step". When `event` returns
 * false the answer is cancelled (SHOAL_E_CANCELED). Returns when the stream has ended; a failure is
 * returned, also one after the first events. `flags` are of enum shoal_ask_flag, or-ed. */
int shoal_ask(struct shoal *db, const char *collection, const char *json_request, uint32_t flags,
              bool (*event)(void *arg, const char *json), void *arg, char *why);

/* --- limits --------------------------------------------------------------------------------- */

/* By unit; docs/limits.md says what each counts. */
struct shoal_cost {
    uint64_t requests;
    uint64_t concurrent_requests;
    uint64_t points_written;
    uint64_t bytes_written;
    uint64_t bytes_read;
    uint64_t embedded_tokens;
    uint64_t prompt_tokens;
    uint64_t generated_tokens;
};

struct shoal_limits_ask {
    const char *key;    /* whose budget: any name of yours; NULL: that of the handle's own key */
    const char *limits; /* rules for it, as `shoald --limits` takes them; NULL: those of the
                           handle's key */
    struct shoal_cost cost;
    bool reserve; /* the cost is an estimate; shoal_limits_settle follows */
};

#define SHOAL_LIMIT_NEVER UINT64_MAX

struct shoal_limits {
    bool allowed;
    uint64_t wait_ms; /* before it may begin, with a rule of leaky_queue */
    uint64_t
        retry_after_ms;   /* when refused; SHOAL_LIMIT_NEVER: it asks for more than a rule holds */
    char reservation[33]; /* empty: there is nothing to settle */
};

/* Asks the server's rate limiter for something that another program does. All rules agree, or
 * nothing is taken. Returns 0 also when it is refused: *out tells. */
int shoal_limits_check(struct shoal *db, const struct shoal_limits_ask *ask,
                       struct shoal_limits *out, char *why);
/* Puts what was used in the place of the estimate, once, within ten minutes; later the estimate
 * stays, and concurrent requests are over. SHOAL_E_NOT_FOUND. */
int shoal_limits_settle(struct shoal *db, const char *reservation, const struct shoal_cost *used,
                        char *why);

/* --- files ---------------------------------------------------------------------------------- */

enum shoal_ingest_flag {
    /* The collection keeps each file of up to 16 MiB, so that it can show a PDF's pages. */
    SHOAL_INGEST_KEEP_ORIGINALS = 1,
    /* The call ends when all is found by its words. The vectors are made in the background. */
    SHOAL_INGEST_DEFER = 2
};

/* Both are JSON as in the HTTP API, or NULL. */
struct shoal_labels {
    const char *metadata; /* an object */
    const char *readers;  /* a list of names, or "\"everybody\""; NULL: the stored ones stay */
};

struct shoal_ingest {
    const char *const *paths; /* files and folders; also FIFOs */
    size_t paths_len;
    bool sync;             /* removes documents whose files are gone from a folder, or left out */
    const char *shard_key; /* digits mean a number; NULL: none. Made when it is not there */
    uint32_t shards;       /* of the collection, if it is made; 0: 1 */
    uint32_t flags;        /* enum shoal_ingest_flag, or-ed */
    /* Patterns for what lies in the folders, as lines of a .gitignore; NULL: none. */
    const char *include; /* only what matches is stored, even if a .gitignore names it */
    const char *exclude; /* what matches is left out */
    /* All files get them, also those that have not changed. The other fields of their metadata
     * stay. */
    struct shoal_labels labels;
    /* Of files that are not UTF-8 and declare no encoding, such as "cp850"; NULL: it is guessed. */
    const char *encoding;
};

struct shoal_ingested {
    uint64_t stored; /* documents, in so many chunks */
    uint64_t chunks;
    uint64_t unchanged;
    uint64_t empty;    /* without text: they leave no trace */
    uint64_t left_out; /* found in a folder, and of a kind that is not read */
    uint64_t failed;
    uint64_t gone;    /* stored, though their files are not there any more */
    uint64_t removed; /* with `sync` */
};

enum shoal_ingest_kind {
    SHOAL_INGEST_PROGRESS = 0,
    SHOAL_INGEST_FAILED,   /* `path` is not stored, and `text` says why */
    SHOAL_INGEST_LEFT_OUT, /* the same of a file that only lay in a folder */
    SHOAL_INGEST_GONE,     /* `path` is the id of a document whose file is gone or left out */
    SHOAL_INGEST_NOTE      /* anything else worth knowing; `path` may be NULL. A `text` that begins
 with "warning: " tells what was not read of the file */
};

/* What an event of the kind SHOAL_INGEST_NOTE is about. Later versions may add more. */
enum shoal_note {
    SHOAL_NOTE_OTHER = 0,
    SHOAL_NOTE_WARNING,      /* A part of the file was not read or not kept. */
    SHOAL_NOTE_CUT,          /* The embedder has cut passages of the file. */
    SHOAL_NOTE_NO_TEXT,      /* The file has no text, and so no document. */
    SHOAL_NOTE_NO_ORIGINALS, /* The collection does not keep the originals that were sent. */
    SHOAL_NOTE_IGNORED,      /* Rules or patterns have left files of a folder out. */
    SHOAL_NOTE_DOWNLOAD      /* The call waits for a model that is being fetched. */
};

struct shoal_ingest_event {
    enum shoal_ingest_kind kind;
    const char *path; /* with SHOAL_INGEST_PROGRESS: the file of which OCR begins a page, or NULL */
    const char *text; /* NULL with SHOAL_INGEST_PROGRESS */
    /* With SHOAL_INGEST_PROGRESS: files that are settled, of those that are new or have changed;
     * bytes of text embedded, and about how many are still to come. */
    uint64_t files_done;
    uint64_t files_total;
    uint64_t text_done;
    uint64_t text_left;
    struct shoal_ingested so_far;
    enum shoal_note note;
};

/* Stores files and folders as documents and makes the collection when it is not there. Files that
 * have not changed are skipped, so a call that was interrupted is simply repeated. What is wrong
 * with one file is an event and costs no other; the call then still returns 0. Events of the kind
 * SHOAL_INGEST_NOTE say what .gitignore, .shoalignore and the patterns have left out.
 * `event` (may be NULL) is called from threads of the library, one call at a time. When it returns
 * false the call ends soon with SHOAL_E_CANCELED, and what is stored stays. `out` (may be NULL) is
 * filled in any case. */
int shoal_ingest(struct shoal *db, const char *collection, const struct shoal_ingest *what,
                 bool (*event)(void *arg, const struct shoal_ingest_event *event), void *arg,
                 struct shoal_ingested *out, char *why);

/* What a document has beside its content and labels. Zeros say nothing. */
struct shoal_fields {
    const char *title;
    const char *source;     /* its address, which citations show */
    const char *expires_at; /* a time of RFC 3339 at which it vanishes, or "never" */
    uint32_t ttl_s;         /* the seconds until then, in its place */
    bool allow_empty;       /* Content without text is not refused, and leaves no passages. */
    /* The version that the stored document must have; 0: none may be stored. Otherwise the call
     * gives SHOAL_E_INVALID, with the cause "version_mismatch". */
    const uint64_t *if_version;
    /* Of the whole content, for a collection with the caller's embedder. Each passage gets it. */
    const float *vector;
    uint32_t dim;
};

/* It has exactly one of `text`, `bytes`, `path` and `stream`. Only a text may have no bytes. */
struct shoal_document {
    const char *id;    /* Its extension helps to tell the format. A text "a.md" is Markdown. */
    const char *type;  /* a media type; NULL: not known */
    const char *text;  /* UTF-8 */
    const void *bytes; /* of a file of any format */
    size_t len;        /* of either; 0 with a text: it ends with a NUL */
    const char *path;  /* of a regular file */
    FILE *stream;      /* It is read to its end, and stays open. */
    struct shoal_labels labels;
    const char *original; /* a JSON object that is only stored, unless it comes in parts; or NULL */
    struct shoal_fields fields;
};

struct shoal_add {
    const struct shoal_document *documents; /* with distinct ids */
    size_t len;
    const char *shard_key; /* digits mean a number, unless a backslash begins them; NULL: none */
    uint32_t flags;        /* enum shoal_ingest_flag, or-ed */
    const char *encoding;  /* as in struct shoal_ingest */
};

/* Stores documents in the place of those with their ids, and makes the collection when it is not
 * there. The first that cannot be read or stored ends the call with its error; earlier ones may be
 * stored. The handle's timeout holds for each request. What takes longer to embed is stored first,
 * and the call waits while its vectors are made. `event` and `out` are as for shoal_ingest(). */
int shoal_add(struct shoal *db, const char *collection, const struct shoal_add *what,
              bool (*event)(void *arg, const struct shoal_ingest_event *event), void *arg,
              struct shoal_ingested *out, char *why);

/* --- documents as records ------------------------------------------------------------------- */

/* In these calls a filter is JSON as in the HTTP API, and a shard key is as in struct shoal_add. */

struct shoal_list {
    const char *const *ids; /* up to 1,000, instead of a filter and an order; NULL: any */
    size_t ids_len;
    const char *filter;   /* NULL: none */
    const char *order_by; /* "updated", "created", "id" or "metadata.NAME"; NULL: none */
    bool descending;
    bool with_text;
    uint32_t limit;     /* 0: all the ids, or else 100 */
    const char *offset; /* the *next of the page before; NULL: the first page */
    const char *shard_key;
};

/* Gets documents by their ids, or lists them. *json is the answer of the HTTP API, with the records
 * in result.documents. *next is NULL after the last page. Free both by shoal_text_free. */
int shoal_list_documents(struct shoal *db, const char *collection, const struct shoal_list *list,
                         char **json, char **next, char *why);
int shoal_count_documents(struct shoal *db, const char *collection, const char *filter,
                          uint64_t *out, char *why);

/* What it does not name stays. */
struct shoal_update {
    const char *id;
    const char *text;           /* NULL: nothing is embedded */
    const char *type;           /* of the text, as in struct shoal_document */
    struct shoal_labels labels; /* Only these fields of the metadata change; null removes one. */
    struct shoal_fields fields;
    const char *shard_key;
};

/* `version` (may be NULL) gets the new one. SHOAL_E_NOT_FOUND: no such document is stored. */
int shoal_update_document(struct shoal *db, const char *collection,
                          const struct shoal_update *update, uint64_t *version, char *why);

/* It has exactly one of `ids`, `filter` and `all`. */
struct shoal_deletion {
    const char *const *ids; /* up to 1,000 */
    size_t ids_len;
    const uint64_t *if_versions; /* one for each id, as in struct shoal_fields; or NULL */
    const char *filter;          /* It must have a condition. */
    bool all;
    const char *shard_key;
};

/* `deleted` (may be NULL) gets how many documents there were. */
int shoal_delete_documents(struct shoal *db, const char *collection,
                           const struct shoal_deletion *deletion, uint64_t *deleted, char *why);

/* --- mirrors -------------------------------------------------------------------------------- */

/* Rows as JSON Lines. Each of `id`, `text` and `title` names a field, or is a template such as
 * "{name}: {body}". NULL names the field "id", "text" or "title". The other fields of a row become
 * its metadata, but for "readers". */
struct shoal_rows {
    const char *lines;
    size_t len;
    const char *id, *text, *title;
    const char *type; /* of the texts, as in struct shoal_document */
};

/* It has at most one of `records`, `rows` and `folder`. */
struct shoal_mirror {
    const char *set;
    const struct shoal_document *records; /* with distinct ids */
    size_t len;
    const struct shoal_rows *rows;
    const char *folder; /* Its files get the ids SET/PATH. */
    /* The source of each row, like its `id`; by default its field "link" or "source". For a folder
     * it is a template with {path} or {stem}. It may be NULL. */
    const char *link;
    const char *include, *exclude; /* for a folder, as in struct shoal_ingest */
    struct shoal_labels labels;    /* of all rows or files; a row's own win */
    bool allow_empty;              /* Without any record the whole set is deleted. */
    const char *shard_key;         /* as in struct shoal_add */
    uint32_t flags;                /* enum shoal_ingest_flag, or-ed */
    const char *encoding;          /* as in struct shoal_ingest */
};

struct shoal_mirrored {
    uint64_t added, replaced, unchanged, deleted;
    uint64_t failed; /* files of a folder, which are events. Their documents stay. */
};

/* Makes the set equal to the records: it stores those that have changed, and then deletes the other
 * documents of the set. A record that cannot be stored ends the call before anything is deleted.
 * `event` and `out` are as for shoal_ingest(). */
int shoal_mirror(struct shoal *db, const char *collection, const struct shoal_mirror *what,
                 bool (*event)(void *arg, const struct shoal_ingest_event *event), void *arg,
                 struct shoal_mirrored *out, char *why);

#ifdef __cplusplus
}
#endif

#endif
