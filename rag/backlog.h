/* Backlog: the passages that are stored and found by their words, and still wait for a vector.
 *
 * Such a point lacks its vector, and has the member BACKLOG_MEMBER, whose value is the ticket of
 * whoever pays for it (server/auth/ticket.h). The ticket stays when the vector comes, so no payload
 * is written twice. The points are the only record, so the backlog goes wherever they do: through
 * restarts, moves, splits and backups. An edit or a deletion takes its entries with it. An index of
 * the member counts them, and a key in the collection's settings tells that there may be some. The
 * job of rag/ingest/backfill.h embeds them.
 *
 * struct backlog is what the requests of one process share with that job. It is lost without
 * harm.
 *
 * Threads: any. Results lie in the context's arena. */
#ifndef SHOAL_RAG_BACKLOG_H
#define SHOAL_RAG_BACKLOG_H

#include "base/err_cause.h"
#include "base/job.h"
#include "base/json/json_type.h"
#include "base/point/backlog_member.h"
#include "base/thread.h"
#include "server/gateway/gateway.h"

/* A question has so many of its candidates embedded first, and so many questions wait for that. */
#define BACKLOG_CANDIDATES_MAX 32
#define BACKLOG_QUESTIONS_MAX 32
/* Owners whose speed and problem are known. One displaces another with the same place. */
#define BACKLOG_REPORTS_MAX 256
#define BACKLOG_NOTE_MAX (ERRBUF_TEXT_MAX + 256)

struct backlog_question {
    char collection[CATALOG_NAME_MAX + 1];
    struct point_id ids[BACKLOG_CANDIDATES_MAX];
    size_t len;
    uint64_t asked_ns;
};

struct backlog {
    atomic_bool is_used; /* Some collection has a key. */
    struct job job;
    struct mutex mutex; /* guards all below */
    struct cond changed;
    bool is_due;            /* There may be new work. */
    unsigned foreground;    /* requests under way, to which the job gives way */
    uint64_t foreground_ns; /* when the last one ended */
    struct backlog_question questions[BACKLOG_QUESTIONS_MAX]; /* a ring, by the next two */
    uint64_t asked, served;
    /* The backlog of a source on demand rests until this says yes of its record. NULL says no. */
    bool (*is_source_open)(void *sources, const char *key);
    /* Waits a moment until the source has removed what it must not send to a provider. It is called
     * without the mutex, while `awaits_source` is set. NULL says no. */
    bool (*await_removals)(void *sources, const struct catalog_record *source);
    bool awaits_source;
    void *sources;
    struct backlog_report {
        uint64_t owner; /* a hash of the collection's name and the owner */
        uint64_t ns_per_point;
        char problem[ERRBUF_TEXT_MAX];
        enum err_cause cause;
    } reports[BACKLOG_REPORTS_MAX];
};

/* --- writing ---------------------------------------------------------------------------------- */

struct caller;

/* Makes the collection ready for a backlog, and gives the ticket for the payer's points in `c`.
 * Errors are those of payload_index_ensure and gateway_change_collection. */
SHOAL_MUST_CHECK enum shoal_err backlog_open(struct gateway *g, const struct collection *c,
                                             const struct query_context *ctx,
                                             const struct caller *payer, struct slice *ticket,
                                             struct errbuf *why);
/* Has the job look for work. Never blocks, nor do the next two. */
void backlog_wake(struct gateway *g);
/* These enclose a request to which the job gives way. */
void backlog_enter(struct gateway *g);
void backlog_leave(struct gateway *g);

/* --- reading ---------------------------------------------------------------------------------- */

struct backlog_status {
    uint64_t pending;
    uint64_t passages;     /* all points; 0 unless some are pending */
    uint64_t seconds_left; /* 0: not known */
    struct slice problem;  /* why some stay pending, or why they could not be counted */
    enum err_cause cause;  /* of the problem */
};
extern const struct json_type backlog_status_type;

/* Returns false if no collection has ever had a backlog. It takes no lock. */
bool backlog_is_used(struct gateway *g);
/* Tells of the points of `c`, and so of no other owner's. A collection that has never had a backlog
 * costs no request to a shard. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err backlog_status(struct gateway *g, const struct collection *c,
                                               const struct query_context *ctx,
                                               struct backlog_status *out);
/* Words the status for people. Returns false if there is nothing to say. */
bool backlog_note(const struct backlog_status *s, char out[BACKLOG_NOTE_MAX]);
/* Has these points embedded before all others. It waits for that some seconds at most. */
void backlog_hurry(struct gateway *g, const struct collection *c, const struct query_context *ctx,
                   const struct point_id *ids, size_t len);
/* Gives the filter of the pending points. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err backlog_filter(struct arena *arena, const struct filter **out);

/* --- for the job ------------------------------------------------------------------------------ */

/* The key is empty if the collection has never had a backlog. Errors as settings_parse. */
SHOAL_MUST_CHECK enum shoal_err backlog_key(struct gateway *g, const char *collection,
                                            struct arena *arena, struct slice *out,
                                            struct errbuf *why);
/* Records how the last step for this owner's points went. */
void backlog_report(struct gateway *g, const char *collection, struct slice owner,
                    uint64_t ns_per_point, const struct errbuf *problem);

#endif
