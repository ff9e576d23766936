/* Shard request: one read or write of a shard, and its answer.
 *
 *     query/            the coordinator fills the request
 *     query/channel.h   carries it to the shard: by a call in this process, or as a message
 *     wire/message.c    the tables that encode and decode the message
 *     shard/shard.h     shard_answer() executes it
 *
 * A request is passed on whole, never copied member by member, so an option that is added here
 * reaches the shard. In a message it also needs a row in the table.
 *
 * Filters and formulas are trees, which all shards of this process share (shard/filter/filter.h). A
 * message has their JSON: the channel prints it, and the node that receives it parses it.
 *
 * Threads: plain values that borrow what they point to. */
#ifndef SHOAL_BASE_POINT_SHARD_REQUEST_H
#define SHOAL_BASE_POINT_SHARD_REQUEST_H

#include "base/err.h"
#include "base/point/distance.h"
#include "base/point/order_value.h"
#include "base/point/point_id.h"
#include "base/point/scalar.h"
#include "base/point/vectors.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stdint.h>

struct filter;
struct formula;
struct index_prepared;
struct shared_scan;

/* --- searches --------------------------------------------------------------------------------- */

/* Trades speed for recall. */
struct search_params {
    uint32_t ef, nprobe; /* 0: the collection's setting */
    float min_recall;    /* above 0, up to 1: replaces ef and nprobe. Each segment uses the smallest
                            effort that was measured to reach this recall, or scans. 0: not set */
    bool exact;          /* compare every row */
    bool ignore_codes;   /* compare full vectors, not their compressed codes */
    bool no_rescore;     /* keep the scores of the codes, which are estimates */
    float oversampling;  /* rescore the best k x oversampling rows; 0: what the codec needs */
    bool indexed_only;   /* skip growing rows when there are many */
    float miss_weight;   /* above 1: a missed hit costs the caller so many times its share of the
                            recall, as a candidate of MMR does. 0: not set */
};

/* Examples of one query. */
#define SCORER_EXAMPLES_MAX 1024u

/* On the wire: never renumber. */
enum scorer_kind {
    SCORER_NEAREST = 0, /* the distance to one vector: no scorer */
    SCORER_BEST = 1, /* the nearest example decides: a positive one for, a negative one against */
    SCORER_SUM = 2,  /* weighted sum of all similarities */
    SCORER_DISCOVER = 3, /* near the first, on the positive side of as many pairs as possible */
    SCORER_CONTEXT = 4,  /* 0 on the positive side of all pairs, less elsewhere */
    SCORER_RANDOM = 5    /* no examples: uniform in 0..1 */
};

/* Scores a row by several examples (shard/scorer.h). */
struct scorer {
    enum scorer_kind kind;
    uint32_t examples_len;  /* NEAREST: 1. DISCOVER: 1, and 2 for each pair. CONTEXT: 2 for each
                               pair, the positive one first. RANDOM: 0 */
    uint32_t positives_len; /* BEST: the first so many examples are positive, the rest negative */
    const uint32_t *lens;   /* words of each example in a sparse or multivector space; else NULL */
    const float *weights;   /* SUM: one for each example; else NULL */
};

/* Scores listed points by their payloads and by scores that they already have. */
struct shard_formula {
    const struct formula *tree; /* NULL: no formula */
    uint32_t sources;           /* earlier searches */
    const float *scores;        /* ids_len x sources; NaN: the source did not find the point */
};

/* Ranks texts by BM25. The numbers are those of the whole collection (SHARD_WORDS). */
struct shard_text {
    struct slice key;      /* path of a text index with scoring; empty: no text search */
    const uint64_t *codes; /* of the words, ascending */
    const float *weights;  /* inverse document frequency of each word */
    size_t len;
    float k, b;
    float mean; /* mean length of a text, in words */
};

/* The hits are for groups (query/groups.h). The shard leaves out those that fit into none, and
 * stops when its best groups have enough. */
struct shard_groups {
    struct slice key;    /* path; empty: no groups */
    uint32_t limit;      /* groups */
    uint32_t size;       /* hits of a group */
    uint32_t enough;     /* of these in this shard, 1..size */
    bool has_all_points; /* So its best groups are those of the answer. */
};

/* A search by a vector, a scorer, a formula or a text. */
struct shard_query {
    uint32_t space;         /* number */
    enum vector_kind kind;  /* of the space, as the coordinator knows it */
    uint32_t dim;           /* likewise; 0: use the shard's own kind and dimension */
    enum distance distance; /* for the scores in dense and multivector spaces (schema_change.h); 0:
                               the shard's own */
    const float *vector;  /* base/point/vectors.h; need not be normalised for cosine. With a scorer:
                             its  examples, one after the other */
    uint32_t vector_len;  /* words of the vector in a sparse or multivector space; else 0 */
    struct scorer scorer; /* dense spaces only */
    const struct point_id *ids; /* compare exactly these points and ignore filter and params; none
                                   twice; NULL: search all points */
    size_t ids_len;
    struct shard_formula formula; /* needs ids */
    struct shard_text text;
    struct shard_groups groups;
    uint32_t k; /* 1..SEARCH_K_MAX */
    /* The shard has this share of the points that are searched, whichever the query is. It may then
     * answer with fewer than k hits (plan.has_more). 0: it may have them all. */
    float share;
    const struct index_prepared *prepared; /* of `vector`, in this process; may be NULL */
    struct shared_scan *shared_scan;       /* likewise (shard/shared_scan.h) */
    struct search_params params;
    bool has_threshold;
    float threshold;             /* scores must be better */
    const struct filter *filter; /* NULL: none */
    uint64_t deadline_ns;        /* 0: none */
};

struct shard_hit {
    struct point_id id;
    uint64_t version;
    uint64_t row; /* where its shard has found it; 0: not known, as after a message */
    float score;
    uint16_t shard; /* set by the coordinator: the shard's place in the collection */
};

/* How a search was done, for traces. */
struct shard_plan {
    uint32_t segments; /* searched by an index */
    uint32_t lists;    /* of these, by lists (IVF) instead of a graph */
    uint64_t scanned;  /* rows compared without an index */
    uint64_t matched;  /* rows that match the filter */
    uint32_t effort;   /* with min_recall: the largest ef or nprobe used; else 0 */
    float recall;      /* with min_recall: the lowest recall measured at such an effort */
    bool has_more;     /* Its share ended the hits before k. */
    bool is_cut;       /* It has stopped for its groups, and may have further hits. */
    bool has_payloads; /* They were small enough to come along (shard_fetch.small_bytes). */
    char text[160];    /* "filter 1234 of 340000 -> exact scan" */
};

/* --- points ----------------------------------------------------------------------------------- */

struct shard_record {
    struct point_id id;
    uint64_t version;
    float score; /* in a message that answers SHARD_SEARCH */
    bool found;
    uint16_t shard;                /* as in struct shard_hit */
    struct slice payload;          /* JSON text in the arena; empty: none or not asked for */
    const struct vectors *vectors; /* in the arena; NULL: not asked for */
};

/* What to return of each point. */
struct shard_fetch {
    bool with_payload;
    bool attachment; /* SHARD_FETCH: return the point's attachment instead of the payload */
    uint32_t spaces; /* return the vectors of these spaces: a bit each */
    /* SHARD_SEARCH without with_payload: return the payloads anyway if together they have at most
     * so many bytes (plan.has_payloads). 0: return none. */
    uint32_t small_bytes;
    struct slice path; /* SHARD_FETCH: return an array of the values at this path instead of the
                          payload (json_path_walk_values); empty: the whole payload */
    const struct filter *filter; /* SHARD_FETCH: skip points that do not match; NULL: none */
};

struct shard_scroll {
    const struct point_id *offset; /* first id of the page, inclusive; NULL: from the beginning */
    uint32_t limit;                /* 1.. */
    const struct filter *filter;   /* NULL: none */
    struct shard_fetch what;
};

/* The first points by the value of a field. */
struct shard_order {
    struct slice key; /* path of a payload index that knows ranges: integer, float, datetime */
    bool descending;
    bool has_start;
    struct order_value start;    /* the first value that counts */
    uint32_t limit;              /* 1.. */
    const struct filter *filter; /* NULL: none */
    struct shard_fetch what;
    uint64_t deadline_ns; /* 0: none */
};

/* --- counts ----------------------------------------------------------------------------------- */

/* A page of the values of a field, each with how many of the points have it. */
struct shard_facet {
    struct slice key;   /* path of a payload index: keyword, uuid, bool, integer (with lookup) */
    struct slice after; /* place of the previous page's last value; empty: the first page */
    uint32_t limit;     /* 1.. */
    const struct filter *filter; /* which points count; NULL: all */
    uint64_t deadline_ns;        /* 0: none */
};

struct shard_facet_value {
    struct slice place; /* sort key of the value, the same in every shard */
    struct scalar value;
    uint64_t count; /* 1.. */
};

/* Counts the rows that have each index of a sparse space. */
struct shard_count_terms {
    uint32_t space;
    const uint32_t *terms; /* ascending */
    size_t len;
    const struct filter *filter; /* which points count; NULL: all */
    uint64_t deadline_ns;        /* 0: none */
};
struct shard_terms {
    uint64_t rows;    /* that have an entry in the space */
    uint64_t *counts; /* rows that have each term; the caller's array */
    size_t len;
};

/* Counts the points that have each word of a text, by a text index with scoring. */
#define SHARD_WORDS_MAX 1024u
#define SHARD_WORDS_IDS_MAX 1024u
struct shard_ask_words {
    struct slice key; /* path */
    struct slice text;
    const struct filter *filter; /* which points count; NULL: all */
    uint64_t deadline_ns;        /* 0: none */
    const struct point_id *ids;  /* The answer has the postings of those that count; none twice. */
    size_t ids_len;              /* 0..SHARD_WORDS_IDS_MAX */
};
/* A point has a word so often. Both are given by their places in `ids` and `codes`. */
struct shard_posting {
    uint16_t point, word;
    uint32_t times;
};
struct shard_words {
    uint64_t texts;   /* points that have a word there */
    uint64_t tokens;  /* of all of them */
    uint64_t *codes;  /* of the words, each once, ascending; the same in every shard */
    uint64_t *counts; /* points that have each */
    size_t len;       /* 0..SHARD_WORDS_MAX */

    size_t listed;     /* the request's ids_len; 0 from a node of 0.6.0, which ignores the ids */
    uint32_t *lengths; /* in words, of each listed point that has a posting */
    struct shard_posting *postings; /* Those of one point ascend by word. */
    size_t postings_len;
};

/* --- writes ----------------------------------------------------------------------------------- */

/* On the wire: never renumber. */
enum shard_until {
    SHARD_DURABLE = 0,
    SHARD_SOON = 1, /* durable; waits up to SHARD_SOON_MS for visible */
    SHARD_VISIBLE = 2,
    SHARD_IN_TIME = 3 /* durable; waits until the deadline for visible */
};

/* A write with guards is logged only if each of these points has this version at the write's place
 * in the log. The leader checks that, so guards are no part of the entry. */
struct shard_guard {
    struct point_id id;
    uint64_t version; /* 0: there is no such point */
};

#define SHARD_SCHEMA_TEXT "the collection's embedder is being changed; repeat the request"

struct shard_written {
    uint64_t index;   /* in the log: the operation's number and the new points' version */
    bool visible;     /* to every later read */
    uint64_t changed; /* points changed; 0 until the write is visible */
    uint64_t chosen;  /* points that its filter has found, or will find about; 0 for a repeat */
    bool is_repeat; /* Its operation id was applied before, and this is the outcome of that time. */
};

/* --- state ------------------------------------------------------------------------------------ */

/* From good to bad. GREEN: nothing to build. YELLOW: segments are being built. GREY: a build waits
 * for disk space, memory or its turn. RED: a part is out of service. */
enum shard_status { SHARD_GREEN, SHARD_YELLOW, SHARD_GREY, SHARD_RED };

/* Vectors in sealed segments by the kind of their index. Sums, so that shards can be added up. */
struct shard_indexes {
    uint64_t graph_vectors, lists_vectors, scanned_vectors; /* deleted ones included */
    /* Of segments whose index was chosen by a trial: their vectors, and the nanoseconds that a
     * search took with each kind, weighted by the vectors. */
    uint64_t tried_vectors, tried_graph_ns, tried_lists_ns;
};

struct shard_info {
    enum shard_status status;
    char trouble[256]; /* the reason for red or grey, or why a build failed; or empty */
    uint64_t points;
    uint64_t indexed;      /* points in sealed segments, except those that need no index by the
                              options */
    uint64_t segments;     /* sealed */
    uint64_t growing_rows; /* not deleted */
    uint64_t dead_rows;    /* deleted, in sealed segments */
    uint64_t applied_index;
    uint64_t disk_bytes;
    uint64_t vector_bytes, payload_bytes; /* of points that are not deleted; estimates */
    struct shard_indexes indexes;
    /* Work that waits. */
    uint64_t pending_rows;     /* growing rows to seal */
    uint64_t pending_segments; /* segments to merge next */
    uint64_t pending_indexes;  /* segments whose index does not fit the options */
    uint64_t pending_ops;      /* log entries that reads do not see yet */
    uint64_t paced_ms;         /* for how long writes were delayed since the shard was opened */
    uint64_t revision;         /* of the options in use */
    uint64_t
        reads_per_hour; /* on average since it was opened; of all its replicas that were asked */
};

/* What a builder does with a segment. */
enum shard_task { SHARD_TASK_NONE, SHARD_TASK_SEAL, SHARD_TASK_MERGE, SHARD_TASK_REBUILD };
#define SHARD_TASKS_LEN 4

struct shard_segment {
    uint64_t id; /* 0: the growing rows */
    uint64_t points;
    enum shard_task task;
    bool running; /* false: the task waits */
};

/* A payload index (OP_CREATE_INDEX). */
struct shard_field {
    struct slice name;   /* path; in the arena, as is the next */
    struct slice schema; /* JSON, as the user gave it */
    const char *type;
    uint64_t points; /* with a value of the type */
};

/* --- requests and answers --------------------------------------------------------------------- */

enum shard_request_kind {
    SHARD_SEARCH,
    SHARD_FETCH,
    SHARD_SCROLL,
    SHARD_ORDER,
    SHARD_FACET,
    SHARD_TERMS,
    SHARD_WORDS,
    SHARD_COUNT, /* the last that reads points */
    SHARD_WRITE,
    SHARD_INFO,
    SHARD_SEGMENTS,
    SHARD_OPTIMIZE,
    SHARD_VERIFY
};
#define SHARD_REQUEST_KINDS (SHARD_VERIFY + 1)

/* How new the state must be that a read sees. Any replica may be behind the others for a moment. */
struct shard_fresh {
    bool latest;    /* all that was acknowledged before the read began */
    uint64_t since; /* this entry of the log and all before it; 0: none in particular */
};

struct shard_request {
    enum shard_request_kind kind;
    uint64_t shard;       /* id; set by the channel when it sends a message */
    uint64_t deadline_ns; /* real monotonic clock; shard_answer copies it to the members below */
    uint64_t trace_id;
    uint64_t flow; /* whom it takes turns with at another node (base/flows.h); set by the fan-out */
    struct shard_fresh fresh;               /* of reads of points */
    bool sees_hidden;                       /* likewise (hidden_members.h) */
    struct slice filter_json, formula_json; /* in messages only; empty: none */
    struct shard_fetch what;                /* SEARCH, FETCH */
    union {
        struct shard_query search;
        struct {
            const struct point_id *ids;
            size_t len;
            const uint64_t *rows; /* as in struct shard_hit; in no message; may be NULL */
        } fetch;
        struct shard_scroll scroll;
        struct shard_order order;
        struct shard_facet facet;
        struct shard_count_terms terms;
        struct shard_ask_words words;
        struct {
            const struct filter *filter; /* NULL: all points */
            bool may_estimate;
        } count;
        struct {
            struct slice op;             /* as shard/state/op.h encodes it */
            const struct filter *filter; /* that of the op; NULL: the op is from a message */
            enum shard_until until;
            const struct shard_guard *guards;
            size_t guards_len;
            /* One more than the version of the schema that the sender knows; 0: any will do. A
             * shard that has changed its embedder refuses another with SHOAL_ESCHEMA. */
            uint32_t schema_tag;
        } write;
    };
};

/* Whether the answer depends on what was written before. */
static inline bool shard_request_reads(enum shard_request_kind kind)
{
    return kind <= SHARD_COUNT;
}

/* What the request wants of each point. */
static inline const struct shard_fetch *shard_request_what(const struct shard_request *q)
{
    switch (q->kind) {
    case SHARD_SCROLL: return &q->scroll.what;
    case SHARD_ORDER: return &q->order.what;
    default: return &q->what;
    }
}

/* Where the request has its filter; NULL: none of this kind has one, or it is in the op. */
static inline const struct filter **shard_request_filter(struct shard_request *q)
{
    switch (q->kind) {
    case SHARD_SEARCH: return &q->search.filter;
    case SHARD_FETCH: return &q->what.filter;
    case SHARD_SCROLL: return &q->scroll.filter;
    case SHARD_ORDER: return &q->order.filter;
    case SHARD_FACET: return &q->facet.filter;
    case SHARD_TERMS: return &q->terms.filter;
    case SHARD_WORDS: return &q->words.filter;
    case SHARD_COUNT: return &q->count.filter;
    default: return NULL;
    }
}

/* Only the members that belong to the request's kind are set. */
struct shard_answer {
    enum shoal_err rc;
    struct errbuf why;
    uint64_t took_ns;
    uint64_t seen; /* reads of points and WRITE: this entry of the log and all before it can be
                      seen */
    uint64_t work; /* reads of points and WRITE: steps of filters and edits (base/work.h) */
    /* SEARCH: hits; records[i] belongs to hits[i] and is there if `what` asks for anything. FETCH:
     * a record for each point that was found, in the order of the ids. SCROLL, ORDER: records. */
    const struct shard_hit *hits;
    struct shard_record *records;
    size_t len;
    const struct point_id *next;            /* SCROLL: first id of the next page; NULL: no more */
    const struct order_value *orders;       /* ORDER: the field's value of each record */
    const struct shard_facet_value *facets; /* FACET */
    bool more;                              /* FACET: there is another page */
    uint64_t count;                         /* COUNT */
    struct shard_terms terms;
    struct shard_words words;
    struct shard_written written;
    struct shard_plan plan; /* SEARCH */
    struct shard_info info; /* INFO, with the payload indexes in `fields` */
    const struct shard_field *fields;
    size_t fields_len;
    const struct shard_segment *segments; /* SEGMENTS */
    /* In messages only: the spaces of the records' vectors, and in a gateway's answer how many
     * shards it covers. */
    struct vector_spaces spaces;
    uint32_t shards_asked, shards_answered;
    struct slice session; /* WRITE: of a gateway's answer, too (wire/session.h) */
};

#endif
