/* Passages: what a text finds in a collection of documents: by meaning (vectors) and by words
 * (word_index.h) at the same time, in the order of ranking.h. Those that the words find in the
 * backlog are embedded first, and are candidates even if that fails.
 *
 * Threads: any; blocks. Everything lies in ctx->arena. */
#ifndef SHOAL_RAG_RETRIEVE_PASSAGES_H
#define SHOAL_RAG_RETRIEVE_PASSAGES_H

#include "base/err.h"
#include "base/json/json_type.h"
#include "query/query.h"
#include "rag/backlog.h"
#include "rag/given_vectors.h"
#include "rag/retrieve/passage_digest.h"
#include "server/documents/layout.h"
#include "server/gateway/gateway.h"
#include "server/service/search_timings.h"
#include "text/fragment.h"
#include "text/snippet.h"

#include <stddef.h>
#include <stdint.h>

#define PASSAGES_MAX 64
#define PASSAGES_DEFAULT 5
#define PASSAGES_CANDIDATES_MAX 288 /* All ways of searching together find no more. */

/* A rectangle on a page as a viewer shows it, in parts of its width and height from the upper left
 * corner. */
struct passage_box {
    uint64_t page; /* from 1 */
    double left, top, right, bottom;
};

/* These are the parts of a passage's rank. */
enum passages_signal { SIGNAL_VECTORS, SIGNAL_WORDS, SIGNAL_NAME, SIGNAL_RERANKER, SIGNALS };

struct passage {
    uint64_t number; /* its place in the list that shows it, from 1 */
    struct point_id id;
    float score;           /* cosine of its vector and the question's */
    float similarity;      /* the score on one scale for all embedders (fingerprint_rescale) */
    float relevance;       /* 0..1: how well it fits the question; falls along the list */
    bool is_ocr;           /* OCR has read it from a picture, so letters may be wrong. */
    bool is_by_words;      /* It or the question has no vector, so it has no score. */
    bool is_uncited;       /* It is among the citations only to keep their numbers in a row. */
    bool is_explained;     /* Its JSON has the signals. */
    struct slice document; /* the document's id */
    struct slice tenant;   /* whose document it is; set only for a caller who sees all points */
    struct slice title;
    struct slice section;
    struct slice text;
    struct slice context; /* that the text begins with, and that stands before it in the document */
    struct slice source;  /* the document's address; empty: not known */
    struct slice metadata; /* the document's, as a JSON object; empty: none */
    struct slice shown;    /* the fields of it that a model reads (passage_metadata.h) */
    uint64_t begin, end;   /* of the text, without its context, in the document's plain text */
    uint64_t page, line;   /* of the source, from 1, where it begins; 0: not known */
    uint64_t last_page;    /* on which it ends; only a context sets it */
    const struct passage_box *boxes; /* that its text fills; in a citation, its quotes */
    size_t boxes_len;
    struct slice spans;  /* as its payload has them (spans.h); empty: none */
    struct slice blocks; /* as its payload has them; see passage_blocks() */
    struct parts parts;  /* of its text; passages_find() sets them */
    struct slice place;  /* the words of its path, and its title, as the models are shown them */
    float overlap;       /* 0..1: how much of the question its place and text have */
    float topic;         /* 0..1: the same for the topic of the conversation */
    float logit;         /* of its best snippet or its whole, by the reranker; NaN: not read */
    bool has_large_metadata;    /* Its metadata is over PASSAGE_METADATA_MAX, and so is left out. */
    bool has_partial_metadata;  /* The head has the rest, which passage_metadata.h fetches. */
    struct slice snippet;       /* the part of the text that answers best; empty: it was not read */
    struct slice asked_heading; /* It says what was asked (heading_match.h); empty: none does. */
    struct slice quote;         /* of the text, what the question is about; empty: not looked for */
    float signals[SIGNALS];     /* what each adds to its rank (signals.h) */
    float boost;                /* of its relevance, by recency.h; 0: that was not asked for */
    uint64_t dated_s;           /* the time since 1970 that has given it; 0: none */
    const struct passage_excerpt *excerpt; /* excerpt.h; NULL: none was asked for */
    struct passage_digest digest;
    uint64_t version; /* of a document that has this text (rag/citation/versions.h); 0: not known */
};

struct passages {
    struct passage list[PASSAGES_MAX]; /* best first */
    size_t len;
    const struct passage *all; /* hit_list_find() sets these; `list` is their beginning */
    size_t all_len;
    struct given_vector vector; /* of the text; none if the search went by words */
    bool truncated;             /* The embedder has not read the end of the question. */
    bool is_english;            /* The question is, and so is the passage that came first. */
    bool is_scored;   /* A reranker has read passages, and its logits fit the calibration. */
    bool is_reranked; /* A reranker has read passages, whatever the scale of its logits. */
    struct slice rerank_problem; /* It tells why a reranking did not finish; it may be empty. */
    struct query_coverage coverage;
    struct backlog_status backlog;
    struct search_timings timings;
};

/* Tells whether the embedder has failed, so that the passages are keyword hits. */
static inline bool passages_are_by_words(const struct passages *found)
{
    return found->len > 0 && found->list[0].is_by_words && found->backlog.problem.len > 0;
}

/* Tenants may have documents with the same id. */
static inline bool passages_share_document(const struct passage *a, const struct passage *b)
{
    return slice_equal(a->document, b->document) && slice_equal(a->tenant, b->tenant);
}

/* Keeps the name of the tenant that has stored a point as a chunk of its own document. It is empty
 * for other points, and if the collection is one owner's part. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err passage_keep_tenant(const struct collection *c,
                                                    const struct point_id *id,
                                                    struct json_value payload, struct arena *arena,
                                                    struct slice *out);

/* Whether a reranking model reads the best ones. */
enum passages_rerank {
    PASSAGES_RERANK_DEFAULT, /* if it can change what the caller gets, and unless it is busy */
    PASSAGES_RERANK,
    PASSAGES_RERANK_NOT
};

/* Prefers newer passages (recency.h). */
struct passages_recency {
    double half_life_s; /* 0: ages do not count */
    double weight;
    struct slice field; /* of the metadata, with the time; empty: when the text was stored */
};

/* A request may change the ranking by these. Zeros leave it as it is. */
struct passages_tuning {
    const float *weights;  /* It has a factor for each signal's weight, or is NULL. */
    uint32_t rerank_depth; /* The reranker reads so many passages whole; up to PASSAGES_MAX. */
    bool by_words;         /* No embedder and no reranker is asked. */
    bool keeps_copies;     /* They are ranked as any other passage (ranking.h). */
    struct passages_recency recency;
    /* The caller's (query_vector.h). All searches of an answer share it, with their own words. */
    struct given_vector vector;
};

/* The caller prints the passages into so many tokens, and all that fit are read together. */
struct passages_budget {
    uint64_t tokens; /* 0: The caller gets a list, and each place in it counts. */
    uint64_t (*tokens_of)(const struct passage *p);
};

struct passages_query {
    struct slice text;
    struct slice words;    /* Passages with these words are candidates as well; may be empty. */
    struct slice topic;    /* Passages about this come earlier; may be empty. */
    uint32_t limit;        /* 1..PASSAGES_MAX, or more for hit_list_find() */
    uint32_t per_document; /* for hit_list_find(); 0: no limit */
    const struct filter *filter; /* NULL: none */
    enum passages_rerank rerank;
    struct passages_tuning tuning;
    struct passages_budget budget;
    struct slice embedder;   /* The service chooses the collection's view by it; may be empty. */
    bool compares_relevance; /* The caller has a threshold, or merges several searches. */
    bool explains;           /* The passages show their signals. */
    bool highlights;         /* The service gives each passage its excerpt. */
    bool is_unlimited; /* The request has named no limit, and gets PASSAGES_MAX for its context. */
    bool defers_metadata; /* The caller completes those that it needs (passage_metadata.h). */
    bool takes_any_field; /* Its filter is another API's, so known_fields.h does not hold. */
    bool skips_parts;     /* The caller only shows the passages, and needs no `parts`. */
    /* The text may only name a subject. Passages with an `asked_heading` then come first, and next
     * those that define the subject. */
    bool names_subject;
};

/* Points that are no chunk of a document (no "text" in the payload) are left out. */
SHOAL_MUST_CHECK enum shoal_err passages_find(struct gateway *g, const struct collection *c,
                                              const struct query_context *ctx,
                                              const struct passages_query *q, struct passages *out,
                                              struct errbuf *why);
/* Reads a passage into the arena. A hit that is no chunk of a document is none. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err passage_read(const struct collection *c,
                                             const struct query_hit *hit, struct arena *arena,
                                             struct passage *out, bool *is_passage);
/* Gives the blocks of p->text, as fragment_read() does. */
SHOAL_MUST_CHECK enum shoal_err passage_blocks(const struct passage *p, struct arena *arena,
                                               struct document *out);
/* Sets p->parts by its blocks, unless they are set. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err passage_set_parts(struct passage *p, struct arena *arena);
/* Copies a text of a chunk's payload into the arena. A member that is no text gives an empty one.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err passage_keep_text(struct json_value payload, const char *key,
                                                  struct arena *arena, struct slice *out);
/* Moves the passage to index `to` of the list, or puts it there, and returns its index. One that
 * stands before `to` stays where it is. `to` is at most found->len, and below PASSAGES_MAX. */
size_t passages_bring_forward(struct passages *found, size_t to, const struct passage *passage);
/* The last of "Debian > Disks > Free space", or the title. *above (NULL: not wanted) is the one
 * before it, or empty. */
struct slice passage_heading(const struct passage *p, struct slice *above);

extern const struct json_type passage_type, passage_box_type, passage_id_type;
extern const struct json_type passage_citation_type; /* a passage without its text */
extern const struct json_type passages_type;

/* Returns the title, or nothing if it is only the name of the document's file. An id without a
 * folder or an ending names no file. */
struct slice passage_own_title(struct slice title, struct slice document);
/* Makes p->place of its document and its title. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err passage_set_place(struct passage *p, struct arena *arena);

#endif
