#include "server/directory/problems.h"

#include "base/array.h"
#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "base/mem.h"
#include "base/order.h"
#include "base/utf8.h"
#include "server/directory/directory_private.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define PROBLEMS_MAX 65536
#define CAUSE_MAX 1024
/* The list says for so long that it has dropped a report. */
#define DROPPED_S 60

const struct problem_class problem_classes[PROBLEM_KINDS_LEN] = {
    [PROBLEM_DISK_FULL] = { "disk_full",
                            "Free space on the node, delete data, or raise --disk-max or its "
                            "quota.",
                            .is_shared = true },
    [PROBLEM_DISK_LOW] = { "disk_low", "Free space on the node, or add a node and rebalance.",
                           .is_error = false },
    [PROBLEM_DISK_FAILING] = { "disk_failing",
                               "Check the node's disk. After a failed sync, restart the node.",
                               .is_shared = true },
    [PROBLEM_DISK_SLOW] = { "disk_slow", "Check the node's disk, and what else uses it.",
                            .is_shared = true },
    [PROBLEM_CACHE_DISK] = { "cache_disk_failing",
                             "Free space on that disk, or change --store-cache or its directory.",
                             .is_shared = true },
    [PROBLEM_CLOCK] = { "clock_skew", "Set the clock. If it is right, wait ten minutes.",
                        .is_shared = true },
    [PROBLEM_TOO_OLD] = { "process_too_old", "Stop that process, and start it with this release.",
                          .is_error = false },
    [PROBLEM_NODE_DOWN] = { "node_down",
                            "Start the node or repair the network. If it is gone for good, run "
                            "`shoal cluster remove`.",
                            .is_error = false },
    [PROBLEM_CATALOG] = { "catalog_unavailable",
                          "Bring a majority of the nodes back, or repair the network. If they are "
                          "gone for good, run `shoal cluster recover`.",
                          .is_error = true },
    [PROBLEM_UNDER_REPLICATED] = { "under_replicated",
                                   "Bring the missing nodes back or add one. `shoal cluster "
                                   "status` shows the repairs.",
                                   .is_error = false },
    [PROBLEM_NO_MAJORITY] = { "no_majority",
                              "Bring the shard's nodes back, or repair the network. If they are "
                              "gone for good, run `shoal cluster recover` or restore a backup.",
                              .is_error = true },
    [PROBLEM_READ_ONLY] = { "read_only", "Resolve disk_full, disk_failing or catalog_unavailable.",
                            .is_error = true },
    [PROBLEM_SHARD_FAILED] = { "shard_failed",
                               "Check the log of the shard's node. If no sound replica is left, "
                               "restore the collection from a backup.",
                               .is_error = true },
    [PROBLEM_SHARD_UNAVAILABLE] = { "shard_unavailable",
                                    "Check that the shard's node runs, can be reached and is not "
                                    "overloaded.",
                                    .is_error = true },
    [PROBLEM_SHARD_DEGRADED] = { "shard_degraded",
                                 "Check the log, the memory and the disk of the shard's node.",
                                 .is_error = false },
    [PROBLEM_NO_LEADER] = { "no_leader", "Check that this node reaches the shard's other nodes.",
                            .is_shared = true, .delay_s = 5 },
    [PROBLEM_SNAPSHOT_LOST] = { "snapshot_lost",
                                "Put its files back, restore it from a backup, or delete it.",
                                .is_error = true },
    [PROBLEM_UNFINISHED_COPY] = { "unfinished_copy",
                                  "Wait while the copy runs. Otherwise delete the collection and "
                                  "copy it again.",
                                  .is_error = false },
    [PROBLEM_EMBEDDER] = { "embedder_failing",
                           "Check the model's worker with `shoal model status`, or its provider "
                           "and key with `shoal provider check`.",
                           .is_error = true, .is_shared = true },
    [PROBLEM_PROVIDER] = { "provider_down", "Check the provider, its URL and its key.",
                           .is_shared = true },
    [PROBLEM_PROVIDER_CALL] = { "provider_failing", "Run `shoal provider check`.",
                                .is_shared = true },
    [PROBLEM_CONVERTER] = { "converter_failing",
                            "Check the command or the server that --converter names for these "
                            "patterns.",
                            .is_shared = true },
    [PROBLEM_EXTRACTOR] = { "extractor_failing",
                            "Install shoal-extract of this release beside shoald, or name it in "
                            "SHOAL_EXTRACT.",
                            .is_shared = true },
    [PROBLEM_LIMITS_STORE] = { "redis_failing", "Check the Redis server and --limits-store.",
                               .is_shared = true },
    [PROBLEM_CERTIFICATE] = { "certificate_expiring", "Renew it, and send the process SIGHUP.",
                              .is_shared = true },
    [PROBLEM_ISSUER] = { "issuer_down", "Check the identity provider and --oidc-issuer.",
                         .is_shared = true },
    [PROBLEM_SOURCE] = { "source_failing",
                         "Make the folder or remote readable for a gateway, then run `shoal source "
                         "sync`.",
                         .is_error = false },
    [PROBLEM_RULE] = { "rule_unmatched",
                       "Find out whether the folder was renamed, and add the source again with "
                       "rules that fit.",
                       .is_error = false },
    [PROBLEM_BACKUP] = { "backup_failing",
                         "Repair the store or the collections named, then run `shoal snapshot "
                         "create`.",
                         .is_error = false },
    [PROBLEM_JOB] = { "job_failing", "Check the log of each process for the full error.",
                      .is_shared = true, .delay_s = 600 },
    [PROBLEM_REQUESTS] = { "requests_failing", "Resolve the other problems, or check the log.",
                           .is_error = true, .is_shared = true },
    [PROBLEM_OTHER] = { "other", "Check the status and the log of each process.",
                        .is_error = false },
};

static uint64_t now_s(const struct directory *d)
{
    return clock_wall_ns(d->config.clock) / NS_PER_S;
}

static int compare(const void *left, const void *right)
{
    const struct problem *a = left;
    const struct problem *b = right;
    const int order = strcmp(a->collection, b->collection);
    if (order != 0) {
        return order;
    }
    return a->kind != b->kind ? (int)a->kind - (int)b->kind : strcmp(a->subject, b->subject);
}

/* Sets *at to the problem's place in the list, and returns whether it is there. */
static bool find(struct problem_list list, const struct problem *p, size_t *at)
{
    *at = 0;
    LOWER_BOUND(*at, list.len, compare(&list.items[*at], p) < 0);
    return *at < list.len && compare(&list.items[*at], p) == 0;
}

static size_t texts_size(const struct problem *p)
{
    return strlen(p->collection) + strlen(p->subject) + strlen(p->cause) + 3;
}

/* Moves the texts into one block of texts_size, which `collection` then points to. */
static void move_texts(struct problem *p, char *block)
{
    char *subject = stpcpy(block, p->collection) + 1;
    char *cause = stpcpy(subject, p->subject) + 1;
    p->cause = memcpy(cause, p->cause, strlen(p->cause) + 1);
    p->subject = subject;
    p->collection = block;
}

/* --- this process; the statics need the mutex ------------------------------------------------- */

static struct problem_list own(const struct directory *d)
{
    return (struct problem_list){ d->problems, d->problems_len };
}

static bool insert(struct directory *d, size_t at, const struct problem *p)
{
    return d->problems_len < PROBLEMS_MAX &&
           ARRAY_INSERT(NULL, d->problems, d->problems_len, NULL, at, *p) == SHOAL_OK;
}

static void erase(struct directory *d, size_t at)
{
    mem_free((char *)d->problems[at].collection);
    memmove(&d->problems[at], &d->problems[at + 1],
            (--d->problems_len - at) * sizeof(*d->problems));
}

static bool is_obsolete(const struct directory *d, const struct problem *p)
{
    return p->collection[0] != '\0' &&
           catalog_map_find(d->map, slice_from_str(p->collection)) == NULL;
}

static bool is_due(const struct directory *d, const struct problem *p)
{
    return now_s(d) - p->since_s >= problem_classes[p->kind].delay_s;
}

bool problem_report(struct directory *d, enum problem_kind kind, const char *collection,
                    const char *subject, const char *fmt, ...)
{
    char cause[CAUSE_MAX];
    va_list args;
    va_start(args, fmt);
    if (vsnprintf(cause, sizeof(cause), fmt, args) >= CAUSE_MAX) {
        memcpy(cause + utf8_cut(slice_from_str(cause), CAUSE_MAX - 4), "...", 4);
    }
    va_end(args);
    struct problem p = { kind, collection, subject, cause, now_s(d), 0 };
    char *block = mem_alloc(texts_size(&p));
    size_t at = 0;
    if (block != NULL) {
        move_texts(&p, block);
    }
    mutex_lock(&d->mutex);
    p.reported_ns = clock_mono_ns(d->config.clock);
    bool is_added = false;
    if (block != NULL && find(own(d), &p, &at)) {
        p.since_s = d->problems[at].since_s;
        mem_free((char *)d->problems[at].collection);
        d->problems[at] = p;
    } else if (block == NULL || !insert(d, at, &p)) {
        d->problem_dropped_s = p.since_s;
        mem_free(block);
    } else {
        is_added = true;
    }
    mutex_unlock(&d->mutex);
    return is_added;
}

void problem_clear(struct directory *d, enum problem_kind kind, const char *collection,
                   const char *subject)
{
    const struct problem p = { .kind = kind, .collection = collection, .subject = subject };
    size_t at = 0;
    mutex_lock(&d->mutex);
    if (find(own(d), &p, &at)) {
        erase(d, at);
    }
    mutex_unlock(&d->mutex);
}

/* The error's own text may quote data, so only the log has it. */
void directory__report_job(void *directory, const struct job *job, enum shoal_err rc)
{
    if (rc == SHOAL_OK) {
        problem_clear(directory, PROBLEM_JOB, "", job->name);
    } else {
        problem_report(directory, PROBLEM_JOB, "", job->name, "%s: %s", job->failure, err_text(rc));
    }
}

void problems_sweep(struct directory *d, enum problem_kind kind, uint64_t began_ns)
{
    mutex_lock(&d->mutex);
    for (size_t i = d->problems_len; i-- > 0;) {
        const struct problem *p = &d->problems[i];
        if ((p->kind == kind && p->reported_ns < began_ns) || is_obsolete(d, p)) {
            erase(d, i);
        }
    }
    mutex_unlock(&d->mutex);
}

void directory__free_problems(struct directory *d)
{
    while (d->problems_len > 0) {
        erase(d, d->problems_len - 1);
    }
    mem_free(d->problems);
}

/* --- gossip ----------------------------------------------------------------------------------- */

static struct problem omission(uint64_t since_s)
{
    return (struct problem){ PROBLEM_OTHER, "", "", "a process has more problems than are listed",
                             since_s,       0 };
}

static void print_problem(struct json_writer *w, const struct problem *p)
{
    JSON_PUT(w, KV("kind", problem_classes[p->kind].name), KV("collection", p->collection),
             KV("subject", p->subject), KV("cause", p->cause), KV("since", p->since_s));
}

void directory__print_problems(const struct directory *d, struct buf *out)
{
    for (size_t max = NOTICE_PROBLEMS_MAX / 64;; max /= 2) {
        struct json_writer w;
        buf_init(out, NOTICE_PROBLEMS_MAX - 1);
        json_writer_init(&w, out);
        json_begin_array(&w);
        for (size_t i = 0, len = 0; i < d->problems_len && len <= max; i++) {
            const struct problem *p = &d->problems[i];
            const struct problem rest = omission(p->since_s);
            if (problem_classes[p->kind].is_shared && is_due(d, p)) {
                print_problem(&w, len++ < max ? p : &rest);
            }
        }
        json_end_array(&w);
        if (out->failed != SHOAL_ETOOBIG) {
            return;
        }
        buf_release(out);
    }
}

/* --- the list --------------------------------------------------------------------------------- */

/* A failure stays in the buffer. */
static void collect(const struct directory *d, struct problem p, struct arena *arena,
                    struct buf *items)
{
    char *block = arena_alloc(arena, texts_size(&p));
    if (block == NULL) {
        items->failed = SHOAL_ENOMEM;
    } else if (!is_obsolete(d, &p)) {
        move_texts(&p, block);
        (void)buf_append(items, &p, sizeof(p));
    }
}

static void collect_notice(const struct directory *d, const struct notice *n, struct arena *arena,
                           struct buf *items)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value v;
    if (json_parse(slice_from_str(n->problems), &doc, NULL) != SHOAL_OK ||
        json_kind(json_root(doc)) != JSON_ARRAY) {
        collect(d, omission(now_s(d)), arena, items);
        return;
    }
    for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, NULL, &v);) {
        char collection[CATALOG_NAME_MAX + 1];
        char subject[CAUSE_MAX];
        char cause[CAUSE_MAX];
        struct problem p = { 0, collection, subject, cause, json_u64_or(v, "since", 0), 0 };
        (void)slice_put(collection, sizeof(collection), 0, json_string_or(v, "collection", ""));
        (void)slice_put(subject, sizeof(subject), 0, json_string_or(v, "subject", ""));
        (void)slice_put(cause, sizeof(cause), 0, json_string_or(v, "cause", ""));
        while (p.kind < PROBLEM_OTHER &&
               !json_has_string(v, "kind", problem_classes[p.kind].name)) {
            p.kind++;
        }
        collect(d, p, arena, items);
    }
}

/* A problem that several processes report is listed once, from its earliest start. */
static void merge(struct problem *found, size_t len, struct problem_list *out)
{
    qsort(found, len, sizeof(*found), compare);
    out->items[out->len++] = found[0];
    for (const struct problem *p = found + 1; p < found + len; p++) {
        struct problem *last = &out->items[out->len - 1];
        if (compare(last, p) != 0) {
            out->items[out->len++] = *p;
            continue;
        }
        const uint64_t since_s = p->since_s < last->since_s ? p->since_s : last->since_s;
        *last = p->reported_ns != 0 ? *p : *last;
        last->since_s = since_s;
    }
}

enum shoal_err problems_list(struct directory *d, struct arena *arena, struct problem_list *out)
{
    struct buf items;
    buf_init(&items, sizeof(struct problem) * 2 * PROBLEMS_MAX);
    mutex_lock(&d->mutex);
    directory__expire_notices(d, clock_mono_ns(d->config.clock));
    for (size_t i = 0; i < d->problems_len; i++) {
        if (is_due(d, &d->problems[i])) {
            collect(d, d->problems[i], arena, &items);
        }
    }
    for (size_t i = 0; i < d->notices_len; i++) {
        if (strlen(d->notices[i].problems) > strlen("[]")) {
            collect_notice(d, &d->notices[i], arena, &items);
        }
    }
    if (d->problem_dropped_s != 0 && now_s(d) - d->problem_dropped_s < DROPPED_S) {
        collect(d, omission(d->problem_dropped_s), arena, &items);
    }
    mutex_unlock(&d->mutex);
    const size_t len = items.len / sizeof(struct problem);
    *out = (struct problem_list){ .items = arena_array(arena, len + 1, sizeof(struct problem)) };
    const bool is_complete = out->items != NULL && items.failed == SHOAL_OK;
    if (is_complete && len > 0) {
        merge((void *)items.data, len, out);
    }
    buf_release(&items);
    return is_complete ? SHOAL_OK : SHOAL_ENOMEM;
}

struct problem_list problems_of(struct problem_list all, const char *collection)
{
    struct problem p = { .collection = collection, .subject = "" };
    size_t first = 0;
    size_t end = 0;
    (void)find(all, &p, &first);
    p.kind = PROBLEM_KINDS_LEN;
    (void)find(all, &p, &end);
    return (struct problem_list){ all.items + first, end - first };
}

bool problems_have(struct problem_list all, enum problem_kind kind, const char *collection,
                   const char *subject)
{
    const struct problem p = { .kind = kind, .collection = collection, .subject = subject };
    size_t at = 0;
    return find(all, &p, &at);
}
