/* Each get of a read is a task, which has up to two tries running: its own, and a hedge. A try has
 * its own buffer, which becomes the get's if it wins. */
#include "base/range_http.h"

#include "base/certificates.h"
#include "base/clock.h"
#include "base/fetch_budget.h"
#include "base/http_transfer.h"
#include "base/mem.h"
#include "base/order.h"
#include "base/work.h"

#include <inttypes.h>
#include <stdio.h>

/* So many tasks run at once. The other places of the multi are for hedges. */
#define TASKS_MAX 256u
/* So many reads at once find their connections open. */
#define IDLE_MULTIS_MAX 4u
#define FAILURES_MAX 4u
#define REDIRECTS_MAX 3u
#define FIRST_PAUSE_MS 50u
#define RETRY_AFTER_S_MAX 2u
#define SILENCE_MS 5000u
#define BLAMED_SILENCE_NS (NS_PER_S / 2)
/* A try gets twice its silence, and a millisecond for each byte that has come. */
#define NS_PER_BYTE_MAX NS_PER_MS
/* A try is hedged after a silence of so many times the usual wait for a reply. */
#define HEDGE_FACTOR 3u
#define HEDGE_MIN_NS (50 * NS_PER_MS)
#define HEDGE_FIRST_NS NS_PER_S
/* A store that is slow for all gets a quarter more requests, and this many. */
#define HEDGES_MORE 2u
#define POLL_MS 10u
#define BASE_URL_MAX (HTTP_LOCATION_MAX - RANGE_NAME_MAX)
#define FIELDS_BYTES_MAX (1u << 23)

struct range_http {
    struct range_source base;
    struct range_http_config config;
    char url[BASE_URL_MAX];   /* without a slash at its end */
    char shown[BASE_URL_MAX]; /* the same without a user and password */
    size_t origin_len;        /* of `url`, up to its path */
    uint64_t silence_ns;
    _Atomic uint64_t usual_wait_ns; /* a moving mean; 0: no reply has come yet */
    struct mutex mutex;
    struct http_multi *idle[IDLE_MULTIS_MAX];
    size_t idle_len;
};

struct range_task {
    struct range_get *get;
    unsigned running, failures, redirects;
    bool is_done;
    uint64_t begun_ns, due_ns;
    char *moved_to; /* owned; NULL: there was no redirect */
};

struct range_try {
    struct http_transfer transfer;
    struct range_task *task;
    const struct range_signer *signer;
    void *keys;
    char url[HTTP_LOCATION_MAX];
    char range[2 * (SLICE_DECIMAL_MAX + 1)];
    struct buf fields, bytes;
    uint64_t skipped; /* bytes before the range, from a server that ignores Range */
    bool is_complete; /* It has the range, and has refused what follows. */
    uint64_t begun_ns, replied_ns, heard_ns;
    char etag[RANGE_ETAG_MAX];
    char said[1024];
    struct errbuf refusal; /* why its bytes were not taken */
};

struct range_round {
    struct range_http *source;
    struct http_multi *multi;
    struct range_task *tasks;
    size_t len, left;
    struct range_try *tries[HTTP_MULTI_MAX];
    size_t tries_len;
    size_t hedges_left;
};

static uint64_t now(void)
{
    return clock_mono_ns(clock_real());
}

/* --- one try ---------------------------------------------------------------------------------- */

static void take_field(void *arg, struct slice name, struct slice value)
{
    struct range_try *t = arg;
    t->heard_ns = now();
    if (http_name_is(name, ":status")) {
        t->replied_ns = t->heard_ns;
        t->etag[0] = '\0';
    } else if (http_name_is(name, "etag") && value.len < sizeof(t->etag)) {
        (void)slice_put(t->etag, sizeof(t->etag), 0, value);
    }
}

static bool take_range(struct range_try *t, struct slice bytes)
{
    const struct range_get *get = t->task->get;
    const size_t skip = t->transfer.status == 206 ? 0
                                                  : min_u64(get->offset - t->skipped, bytes.len);
    if (skip > 0 && fetch_budget_spend(skip, &t->refusal) != SHOAL_OK) {
        (void)err_prefix(&t->refusal, t->refusal.code, "the server ignores the field Range");
        return false;
    }
    t->skipped += skip;
    const size_t len = min_u64(bytes.len - skip, get->len - t->bytes.len);
    if (len > 0 && buf_append(&t->bytes, bytes.data + skip, len) != SHOAL_OK) {
        return false;
    }
    t->is_complete = skip + len < bytes.len;
    return !t->is_complete;
}

static bool take_bytes(void *arg, struct slice bytes)
{
    struct range_try *t = arg;
    t->heard_ns = now();
    if (!http_status_is_success(t->transfer.status)) {
        /* The rest of a long text is not waited for. */
        t->is_complete = slice_put(t->said, sizeof(t->said), strlen(t->said), bytes) ==
                         sizeof(t->said) - 1;
        return !t->is_complete;
    }
    return t->task->get->len > 0 ? take_range(t, bytes)
                                 : buf_append_slice(&t->bytes, bytes) == SHOAL_OK;
}

static void free_try(struct range_try *t)
{
    if (t->keys != NULL) {
        t->signer->free_keys(t->keys);
    }
    buf_release(&t->fields);
    buf_release(&t->bytes);
    mem_free(t);
}
SCOPE_POINTER(struct range_try, free_try);

static enum shoal_err write_request(const struct range_http *s, struct range_try *t,
                                    struct errbuf *why)
{
    const struct range_get *get = t->task->get;
    if (t->task->moved_to != NULL) {
        (void)snprintf(t->url, sizeof(t->url), "%s", t->task->moved_to);
    } else {
        (void)snprintf(t->url, sizeof(t->url), "%s/%s", s->url, get->name);
    }
    if (t->signer != NULL) {
        TRY(t->signer->sign(s->config.arg, t->url, &t->fields, &t->keys, why));
    }
    if (t->fields.len > 0 && t->fields.data[t->fields.len - 1] != '\n') {
        (void)buf_append_char(&t->fields, '\n');
    }
    if (get->len > 0) {
        (void)snprintf(t->range, sizeof(t->range), "%" PRIu64 "-%" PRIu64, get->offset,
                       get->offset + get->len - 1);
        return buf_reserve(&t->bytes, get->len);
    }
    if (get->etag[0] != '\0') {
        (void)buf_printf(&t->fields, "If-None-Match: %s\n", get->etag);
    }
    return SHOAL_OK;
}

static enum shoal_err begin_try(struct range_round *r, struct range_task *task, struct errbuf *why)
{
    const struct range_http *s = r->source;
    SCOPED(free_try) struct range_try *t = mem_calloc(1, sizeof(*t));
    TRY_ALLOC(t);
    t->task = task;
    t->signer = s->config.signer;
    t->fields = buf_make(FIELDS_BYTES_MAX);
    t->bytes = buf_make(task->get->bytes.max);
    TRY(write_request(s, t, why));
    t->transfer = (struct http_transfer){ .url = t->url,
                                          .fields = buf_cstr(&t->fields),
                                          .range = task->get->len > 0 ? t->range : NULL,
                                          .keeps_dots = t->signer != NULL, /* as it was signed */
                                          .ca_file = s->config.ca_file,
                                          .take = take_bytes,
                                          .field = take_field,
                                          .arg = t };
    TRY_ALLOC(t->transfer.fields);
    TRY(http_multi_add(r->multi, &t->transfer));
    t->begun_ns = t->heard_ns = now();
    task->running++;
    r->tries[r->tries_len++] = TAKE(t);
    return SHOAL_OK;
}

/* Takes a try that the multi does not have any more out of the round. */
static struct range_try *take_try(struct range_round *r, size_t at)
{
    struct range_try *t = r->tries[at];
    r->tries[at] = r->tries[--r->tries_len];
    t->task->running--;
    return t;
}

/* NULL: those of all tasks. */
static void cancel_tries(struct range_round *r, const struct range_task *task)
{
    for (size_t at = r->tries_len; at-- > 0;) {
        if (task == NULL || r->tries[at]->task == task) {
            http_multi_cancel(r->multi, &r->tries[at]->transfer);
            free_try(take_try(r, at));
        }
    }
}

/* --- what a reply means ----------------------------------------------------------------------- */

static enum shoal_err judge_refusal(const struct range_http *s, const struct range_try *t,
                                    struct errbuf *why)
{
    const long status = t->transfer.status;
    if (t->signer != NULL) {
        const struct range_refusal refusal = { t->task->get->name, status, t->said };
        return t->signer->judge(s->config.arg, &refusal, t->keys, why);
    }
    if (status == 404 || status == 410) {
        return SHOAL_ENOTFOUND;
    }
    return err_set(why, http_status_may_pass(status) ? SHOAL_EUNAVAILABLE : SHOAL_EIO,
                   "the server answers %ld%s", status,
                   t->transfer.location[0] == '\0'
                       ? ""
                       : ", and redirects too often, or to another scheme, host or port");
}

/* SHOAL_EUNAVAILABLE: another try may succeed. SHOAL_EIO: none will. */
static enum shoal_err judge(const struct range_http *s, const struct range_try *t,
                            enum http_outcome outcome, struct errbuf *why)
{
    const struct range_get *get = t->task->get;
    const long status = t->transfer.status;
    switch (t->is_complete ? HTTP_REPLIED : outcome) {
    case HTTP_REPLIED: break;
    case HTTP_NO_MEMORY: return SHOAL_ENOMEM;
    case HTTP_NOT_TAKEN:
        if (t->refusal.code != SHOAL_OK) {
            return err_pass(why, &t->refusal);
        }
        return t->bytes.failed == SHOAL_ENOMEM
                   ? SHOAL_ENOMEM
                   : err_set(why, SHOAL_ETOOBIG, "it has more than %zu bytes", t->bytes.max);
    case HTTP_NO_AUTHORITIES: return certificates_refuse(s->config.ca_file, SHOAL_EIO, why);
    case HTTP_UNTRUSTED:
    case HTTP_BAD_URL: return err_set(why, SHOAL_EIO, "%s", t->transfer.detail);
    default: return err_set(why, SHOAL_EUNAVAILABLE, "%s", t->transfer.detail);
    }
    const bool is_answer = get->len > 0 ? status == 206 || status == 416
                                        : status == 304 && get->etag[0] != '\0';
    return status == 200 || is_answer ? SHOAL_OK : judge_refusal(s, t, why);
}

static void deliver(struct range_round *r, struct range_try *t)
{
    struct range_get *get = t->task->get;
    buf_release(&get->bytes);
    get->bytes = t->bytes;
    t->bytes = buf_make(0);
    get->is_unchanged = t->transfer.status == 304;
    if (get->len == 0 && !get->is_unchanged) {
        memcpy(get->etag, t->etag, sizeof(get->etag));
    }
    t->task->is_done = true;
    r->left--;
    cancel_tries(r, t->task);

    /* Another thread's reply may be lost here, which a mean can bear. */
    const uint64_t wait_ns = t->replied_ns - t->begun_ns;
    const uint64_t usual_ns = atomic_load(&r->source->usual_wait_ns);
    atomic_store(&r->source->usual_wait_ns,
                 usual_ns == 0 ? wait_ns : ((7 * usual_ns) + wait_ns) / 8);
}

/* Returns the location of a redirect that may be followed, from its path on, or NULL. */
static const char *path_to_follow(const struct range_http *s, const struct range_try *t)
{
    if (t->signer != NULL || t->task->redirects == REDIRECTS_MAX) {
        return NULL;
    }
    const char *to = t->transfer.location;
    const char *origins[] = { s->url, s->shown };
    const size_t lens[] = { s->origin_len, s->origin_len - (strlen(s->url) - strlen(s->shown)) };
    for (size_t i = 0; i < 2; i++) {
        if (strncasecmp(to, origins[i], lens[i]) == 0 && to[lens[i]] == '/') {
            return to + lens[i];
        }
    }
    return NULL;
}

static enum shoal_err follow(struct range_round *r, struct range_task *task, const char *path)
{
    SCOPED(buf_release) struct buf url = buf_make(HTTP_LOCATION_MAX - 1);
    (void)buf_printf(&url, "%.*s%s", (int)r->source->origin_len, r->source->url, path);
    TRY_ALLOC(buf_cstr(&url));
    mem_free(task->moved_to);
    task->moved_to = mem_strdup(url.data);
    TRY_ALLOC(task->moved_to);
    task->redirects++;
    cancel_tries(r, task);
    return SHOAL_OK;
}

/* Plans the next try after the failure in `why`, or else returns the error of the read. */
static enum shoal_err fail(const struct range_round *r, struct range_task *task, enum shoal_err rc,
                           uint64_t retry_after_s, struct errbuf *why)
{
    const struct range_http *s = r->source;
    const uint64_t now_ns = now();
    if (rc == SHOAL_EUNAVAILABLE && task->running > 0) {
        return SHOAL_OK;
    }
    if (rc == SHOAL_EUNAVAILABLE && task->failures + 1 < FAILURES_MAX &&
        (task->failures == 0 || now_ns - task->begun_ns < s->silence_ns * 3 / 2)) {
        const struct http_backoff backoff = { FIRST_PAUSE_MS, RETRY_AFTER_S_MAX, rand_system() };
        task->due_ns = now_ns +
                       (http_backoff_ms(&backoff, task->failures++, retry_after_s) * NS_PER_MS);
        return SHOAL_OK;
    }
    if (rc == SHOAL_ENOTFOUND) {
        return err_set(why, rc, "%s/%s is missing", s->shown, task->get->name);
    }
    const bool is_the_stores = rc == SHOAL_EIO || rc == SHOAL_EINVAL;
    return err_prefix(why, is_the_stores ? SHOAL_EUNAVAILABLE : rc, "cannot read %s/%s", s->shown,
                      task->get->name);
}

static enum shoal_err end_try(struct range_round *r, const struct http_transfer *ended,
                              enum http_outcome outcome, struct errbuf *why)
{
    size_t at = 0;
    while (&r->tries[at]->transfer != ended) {
        at++;
    }
    SCOPED(free_try) struct range_try *t = take_try(r, at);
    const char *path = path_to_follow(r->source, t);
    if (path != NULL) {
        return follow(r, t->task, path);
    }
    err_clear(why);
    const enum shoal_err rc = judge(r->source, t, outcome, why);
    if (rc != SHOAL_OK) {
        return fail(r, t->task, rc, t->transfer.retry_after_s, why);
    }
    deliver(r, t);
    return SHOAL_OK;
}

/* --- a round ---------------------------------------------------------------------------------- */

static enum shoal_err try_task(struct range_round *r, struct range_task *task, struct errbuf *why)
{
    err_clear(why);
    const enum shoal_err rc = begin_try(r, task, why);
    return rc == SHOAL_OK ? rc : fail(r, task, rc, 0, why);
}

static enum shoal_err begin_due_tasks(struct range_round *r, struct errbuf *why)
{
    const uint64_t now_ns = now();
    for (size_t i = 0; i < r->len && r->tries_len < TASKS_MAX; i++) {
        struct range_task *task = &r->tasks[i];
        if (!task->is_done && task->running == 0 && task->due_ns <= now_ns) {
            task->begun_ns = task->begun_ns == 0 ? now_ns : task->begun_ns;
            TRY(try_task(r, task, why));
        }
    }
    return SHOAL_OK;
}

/* Gives up or hedges the tries that have fallen silent. */
static enum shoal_err watch_tries(struct range_round *r, struct errbuf *why)
{
    const struct range_http *s = r->source;
    const uint64_t now_ns = now();
    const uint64_t usual_ns = atomic_load(&s->usual_wait_ns);
    const uint64_t hedge_ns = usual_ns == 0 ? HEDGE_FIRST_NS
                                            : max_u64(HEDGE_MIN_NS, HEDGE_FACTOR * usual_ns);
    for (size_t at = r->tries_len; at-- > 0;) {
        const struct range_try *t = r->tries[at];
        struct range_task *task = t->task;
        const uint64_t allowed_ns = (2 * s->silence_ns) +
                                    ((t->skipped + t->bytes.len) * NS_PER_BYTE_MAX);
        if (now_ns - t->heard_ns > s->silence_ns || now_ns - t->begun_ns > allowed_ns) {
            http_multi_cancel(r->multi, &t->transfer);
            free_try(take_try(r, at));
            TRY(fail(r, task, err_set(why, SHOAL_EUNAVAILABLE, "the server does not answer"), 0,
                     why));
        } else if (now_ns - t->heard_ns > hedge_ns && task->running == 1 && r->hedges_left > 0 &&
                   r->tries_len < HTTP_MULTI_MAX) {
            r->hedges_left--;
            TRY(try_task(r, task, why));
        }
    }
    return SHOAL_OK;
}

/* A deadline that passes during a long silence is the server's fault, and not the request's. */
static enum shoal_err check_deadline(const struct range_round *r, struct errbuf *why)
{
    const enum shoal_err rc = work_poll(why);
    for (size_t at = 0; rc == SHOAL_ETIMEOUT && at < r->tries_len; at++) {
        const struct range_try *t = r->tries[at];
        if (now() - t->heard_ns > BLAMED_SILENCE_NS) {
            return err_set(why, SHOAL_EUNAVAILABLE, "cannot read %s/%s: the server does not answer",
                           r->source->shown, t->task->get->name);
        }
    }
    return rc;
}

static enum shoal_err run_round(struct range_round *r, struct errbuf *why)
{
    const atomic_bool *cancel = r->source->config.cancel;
    while (r->left > 0) {
        if (cancel != NULL && atomic_load(cancel)) {
            return err_set(why, SHOAL_ECANCELED, "the server is stopping");
        }
        TRY(check_deadline(r, why));
        TRY(begin_due_tasks(r, why));
        enum http_outcome outcome = HTTP_FAILED;
        const struct http_transfer *ended = http_multi_next(r->multi, POLL_MS, &outcome);
        /* Tries are watched only when all replies that have come are taken. */
        TRY(ended != NULL ? end_try(r, ended, outcome, why) : watch_tries(r, why));
    }
    err_clear(why);
    return SHOAL_OK;
}

static struct http_multi *take_multi(struct range_http *s)
{
    SCOPED_LOCK(&s->mutex);
    return s->idle_len > 0 ? s->idle[--s->idle_len] : http_multi_new();
}

static bool keeps_multi(struct range_http *s, struct http_multi *m)
{
    SCOPED_LOCK(&s->mutex);
    if (s->idle_len == IDLE_MULTIS_MAX) {
        return false;
    }
    s->idle[s->idle_len++] = m;
    return true;
}

static void release_round(struct range_round *r)
{
    cancel_tries(r, NULL);
    if (r->multi != NULL && !keeps_multi(r->source, r->multi)) {
        http_multi_free(r->multi);
    }
    for (size_t i = 0; r->tasks != NULL && i < r->len; i++) {
        mem_free(r->tasks[i].moved_to);
    }
    mem_free(r->tasks);
}
SCOPE_VALUE(struct range_round, release_round);

static enum shoal_err read_ranges(struct range_source *base, struct range_get *gets, size_t len,
                                  struct errbuf *why)
{
    struct range_http *s = (struct range_http *)base;
    SCOPED(release_round)
    struct range_round r = { .source = s,
                             .multi = take_multi(s),
                             .tasks = mem_calloc(len, sizeof(*r.tasks)),
                             .len = len,
                             .left = len,
                             .hedges_left = (len / 4) + HEDGES_MORE };
    TRY_ALLOC(r.multi);
    TRY_ALLOC(r.tasks);
    for (size_t i = 0; i < len; i++) {
        r.tasks[i].get = &gets[i];
    }
    return run_round(&r, why);
}

/* --- life ------------------------------------------------------------------------------------- */

static void free_source(struct range_source *base)
{
    struct range_http *s = (struct range_http *)base;
    while (s->idle_len > 0) {
        http_multi_free(s->idle[--s->idle_len]);
    }
    mutex_release(&s->mutex);
    mem_free(s);
}

enum shoal_err range_source_http_with(const struct range_http_config *config,
                                      struct range_source **out, struct errbuf *why)
{
    struct slice url = slice_from_str(config->url);
    const size_t scheme_len = strcspn(config->url, "/") + 2;
    while (url.len > scheme_len && url.data[url.len - 1] == '/') {
        url.len--;
    }
    if ((!slice_begins(url, "http://") && !slice_begins(url, "https://")) ||
        url.len == scheme_len || url.len >= BASE_URL_MAX || strpbrk(config->url, "?# ") != NULL) {
        return err_set(why, SHOAL_EINVAL,
                       "give the address as https://HOST/PATH, without a query or a space");
    }
    struct range_http *s = mem_calloc(1, sizeof(*s));
    TRY_ALLOC(s);
    s->base = (struct range_source){ .read = read_ranges, .free = free_source };
    s->config = *config;
    s->config.url = s->url;
    s->silence_ns = (config->silence_ms > 0 ? config->silence_ms : SILENCE_MS) * NS_PER_MS;
    (void)slice_put(s->url, sizeof(s->url), 0, url);
    s->origin_len = scheme_len + strcspn(s->url + scheme_len, "/");
    const char *user_end = memrchr(s->url, '@', s->origin_len);
    const size_t shown_len = slice_put(s->shown, sizeof(s->shown), 0,
                                       slice_make(s->url, scheme_len));
    (void)slice_put(s->shown, sizeof(s->shown), shown_len,
                    slice_from_str(user_end != NULL ? user_end + 1 : s->url + scheme_len));
    mutex_init(&s->mutex);
    *out = &s->base;
    return SHOAL_OK;
}

enum shoal_err range_source_http(const char *url, struct range_source **out, struct errbuf *why)
{
    return range_source_http_with(&(struct range_http_config){ .url = url }, out, why);
}
