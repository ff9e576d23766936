#include "rag/backlog.h"

#include "base/err_json.h"
#include "base/hash.h"
#include "query/own.h"
#include "rag/parts.h"
#include "rag/payload_index.h"
#include "server/auth/ticket.h"
#include "server/gateway/gateway_config.h"
#include "shard/filter/filter_term.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#define HURRY_NS (5 * NS_PER_S)
#define KEY_LEN 32

static struct backlog *backlog_of(struct gateway *g)
{
    return rag_parts(g)->backlog;
}

/* --- writing ---------------------------------------------------------------------------------- */

enum shoal_err backlog_key(struct gateway *g, const char *collection, struct arena *arena,
                           struct slice *out, struct errbuf *why)
{
    struct collection_settings s = { .backlog_key.len = 0 };
    struct catalog_map *m = gateway_map(g);
    const struct catalog_collection *c = catalog_map_find(m, slice_from_str(collection));
    const enum shoal_err rc = c != NULL && strstr(c->settings, "\"backlog_key\"") != NULL
                                  ? settings_parse(slice_from_str(c->settings), arena, &s, why)
                                  : SHOAL_OK;
    catalog_map_unref(m);
    *out = s.backlog_key;
    return rc;
}

static enum shoal_err add_key(void *arg, struct collection_settings *s, struct arena *arena,
                              struct errbuf *why)
{
    (void)arena;
    (void)why;
    s->backlog_key = s->backlog_key.len > 0 ? s->backlog_key : slice_from_str(arg);
    return SHOAL_OK;
}

enum shoal_err backlog_open(struct gateway *g, const struct collection *c,
                            const struct query_context *ctx, const struct caller *payer,
                            struct slice *ticket, struct errbuf *why)
{
    struct slice key = { NULL, 0 };
    TRY(payload_index_ensure(g, c, ctx, BACKLOG_MEMBER, why));
    TRY(backlog_key(g, c->name, ctx->arena, &key, why));
    if (key.len == 0) {
        char drawn[KEY_LEN + 1];
        (void)snprintf(drawn, sizeof(drawn), "%016" PRIx64 "%016" PRIx64, rand_u64(gateway_rand(g)),
                       rand_u64(gateway_rand(g)));
        TRY(gateway_change_collection(g, slice_from_str(c->name), add_key, drawn, ctx->deadline_ns,
                                      why));
        TRY(backlog_key(g, c->name, ctx->arena, &key, why));
    }
    atomic_store(&backlog_of(g)->is_used, true);
    return key.len > 0 ? ticket_make(key, payer, collection_owner(c), ctx->arena, ticket)
                       : err_set(why, SHOAL_EUNAVAILABLE,
                                 "the catalog has not kept the collection's backlog; upgrade all "
                                 "processes, or store the documents without \"defer\"");
}

void backlog_wake(struct gateway *g)
{
    struct backlog *b = backlog_of(g);
    mutex_lock(&b->mutex);
    b->is_due = true;
    job_wake(&b->job);
    mutex_unlock(&b->mutex);
}

void backlog_enter(struct gateway *g)
{
    struct backlog *b = backlog_of(g);
    mutex_lock(&b->mutex);
    b->foreground++;
    mutex_unlock(&b->mutex);
}

void backlog_leave(struct gateway *g)
{
    struct backlog *b = backlog_of(g);
    mutex_lock(&b->mutex);
    assert(b->foreground > 0);
    b->foreground--;
    b->foreground_ns = clock_mono_ns(gateway_clock(g));
    mutex_unlock(&b->mutex);
}

/* --- reading ---------------------------------------------------------------------------------- */

bool backlog_is_used(struct gateway *g)
{
    return atomic_load_explicit(&backlog_of(g)->is_used, memory_order_relaxed);
}

static uint64_t hash_owner(const char *collection, struct slice owner)
{
    return hash64_seeded(collection, strlen(collection),
                         owner.len == 0 ? 0 : hash64(owner.data, owner.len));
}

void backlog_report(struct gateway *g, const char *collection, struct slice owner,
                    uint64_t ns_per_point, const struct errbuf *problem)
{
    struct backlog *b = backlog_of(g);
    struct backlog_report r = { hash_owner(collection, owner), ns_per_point, "",
                                problem->detail.cause };
    (void)snprintf(r.problem, sizeof(r.problem), "%s", problem->text);
    mutex_lock(&b->mutex);
    b->reports[r.owner % BACKLOG_REPORTS_MAX] = r;
    mutex_unlock(&b->mutex);
}

enum shoal_err backlog_filter(struct arena *arena, const struct filter **out)
{
    return filter_build(WHERE_NONE(WHERE_HAS_VECTOR(""), WHERE_EMPTY(BACKLOG_MEMBER)), arena, out);
}

/* Returns the time at which a step gives up, so that the request has most of its own left. */
static uint64_t early_deadline(const struct query_context *ctx)
{
    const uint64_t now_ns = clock_mono_ns(ctx->clock);
    const uint64_t share_ns = ctx->deadline_ns > now_ns ? (ctx->deadline_ns - now_ns) / 4 : 0;
    return now_ns + (share_ns < HURRY_NS ? share_ns : HURRY_NS);
}

static enum shoal_err count(struct gateway *g, const struct collection *c,
                            const struct query_context *ctx, struct backlog_status *out,
                            struct errbuf *why)
{
    struct slice key = { NULL, 0 };
    const struct filter *pending = NULL;
    struct query_context brief = *ctx;
    brief.deadline_ns = early_deadline(ctx);
    TRY(backlog_key(g, c->name, ctx->arena, &key, why));
    if (key.len == 0) {
        return SHOAL_OK;
    }
    TRY(backlog_filter(ctx->arena, &pending));
    TRY(query_count(c, &brief, pending, &out->pending, why));
    return out->pending > 0 ? query_count(c, &brief, NULL, &out->passages, why) : SHOAL_OK;
}

enum shoal_err backlog_status(struct gateway *g, const struct collection *c,
                              const struct query_context *ctx, struct backlog_status *out)
{
    struct backlog *b = backlog_of(g);
    struct errbuf why = { 0 };
    *out = (struct backlog_status){ .pending = 0 };
    const enum shoal_err rc = count(g, c, ctx, out, &why);
    if (rc == SHOAL_OK && out->pending == 0) {
        return SHOAL_OK;
    }
    const uint64_t owner = hash_owner(c->name, collection_owner(c));
    mutex_lock(&b->mutex);
    const struct backlog_report r = b->reports[owner % BACKLOG_REPORTS_MAX];
    mutex_unlock(&b->mutex);
    const char *problem = r.owner == owner ? r.problem : "";
    out->cause = r.owner == owner ? r.cause : ERR_CAUSE_NONE;
    if (rc != SHOAL_OK) {
        out->pending = 0;
        (void)err_prefix(&why, rc, "passages that wait for their vectors could not be counted");
        problem = err_why(&why, rc);
        out->cause = why.detail.cause;
    } else if (r.owner == owner && problem[0] == '\0') {
        out->seconds_left = (out->pending * r.ns_per_point + NS_PER_S - 1) / NS_PER_S;
    }
    out->problem = slice_make(arena_strndup(ctx->arena, problem, strlen(problem)), strlen(problem));
    return out->problem.data == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

bool backlog_note(const struct backlog_status *s, char out[BACKLOG_NOTE_MAX])
{
    char head[128] = "Some passages may be missed";
    char left[64] = "";
    if (s->pending > 0) {
        (void)snprintf(head, sizeof(head),
                       "%" PRIu64 " of %" PRIu64 " passages have no vector yet, and are found only "
                       "by their words",
                       s->pending, s->passages);
    }
    if (s->seconds_left > 0) {
        const bool is_soon = s->seconds_left < 120;
        (void)snprintf(left, sizeof(left), "; about %" PRIu64 " %s left",
                       is_soon ? s->seconds_left : s->seconds_left / 60, is_soon ? "s" : "min");
    }
    (void)snprintf(out, BACKLOG_NOTE_MAX, "%s%s%s%.*s.", head, left, s->problem.len > 0 ? ": " : "",
                   (int)s->problem.len, s->problem.len > 0 ? s->problem.data : "");
    return s->pending > 0 || s->problem.len > 0;
}

/* The thread does the work, so nothing is embedded twice, and nothing is lost when the wait ends.
 * The time counts from the oldest question that waits: a thread that is stuck holds up only that.
 */
void backlog_hurry(struct gateway *g, const struct collection *c, const struct query_context *ctx,
                   const struct point_id *ids, size_t len)
{
    struct backlog *b = backlog_of(g);
    assert(len <= BACKLOG_CANDIDATES_MAX);
    mutex_lock(&b->mutex);
    if (b->asked - b->served < BACKLOG_QUESTIONS_MAX) {
        const uint64_t own = b->asked++;
        struct backlog_question *q = &b->questions[own % BACKLOG_QUESTIONS_MAX];
        (void)snprintf(q->collection, sizeof(q->collection), "%s", c->name);
        memcpy(q->ids, ids, len * sizeof(*ids));
        q->len = len;
        q->asked_ns = clock_mono_ns(ctx->clock);
        cond_broadcast(&b->changed); /* The job may be pausing within a round. */
        job_wake(&b->job);
        const uint64_t oldest_ns = b->questions[b->served % BACKLOG_QUESTIONS_MAX].asked_ns;
        const uint64_t own_ns = early_deadline(ctx);
        const uint64_t until_ns = own_ns < oldest_ns + HURRY_NS ? own_ns : oldest_ns + HURRY_NS;
        while (b->served <= own && clock_wait_until(ctx->clock, &b->changed, &b->mutex, until_ns)) {
        }
    }
    mutex_unlock(&b->mutex);
}

static const struct json_key status_keys[] = {
    { JSON_FIELD("pending", struct backlog_status, pending),
      .description =
          "How many passages have no vector yet, and are found only by keyword search." },
    { JSON_FIELD("passages", struct backlog_status, passages), .if_empty = JSON_LEFT_OUT,
      .description = "How many there are in all, if some are pending." },
    { JSON_FIELD("seconds_left", struct backlog_status, seconds_left), .if_empty = JSON_LEFT_OUT,
      .description = "An estimate, if the gateway that answers has been embedding them." },
    { JSON_FIELD("problem", struct backlog_status, problem), .if_empty = JSON_LEFT_OUT,
      .description =
          "Why some passages stay unembedded or uncounted, or why a search used no vectors." },
    { JSON_FIELD_AS("cause", struct backlog_status, cause, err_cause_type),
      .if_empty = JSON_LEFT_OUT, .description = "The problem's cause, as in an error reply." },
};
const struct json_type backlog_status_type = {
    .name = "Backlog",
    JSON_OBJECT_TYPE(struct backlog_status, status_keys),
    .description = "How much of the collection still waits to be embedded."
};
