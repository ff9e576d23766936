/* A bucket of an S3-compatible server as a store of backups.
 *
 * A backup is thousands of requests, so one that fails for a passing reason is repeated, after
 * pauses that double. Some stores take only one write a second to a key. The index is the only
 * object that is written again so soon, and its writes are kept that far apart.
 *
 * Without the right s3:ListBucket, S3 answers 403 for an object that is not there. That answer is
 * taken for "not there" only if a probe can be written and read back, and an index that was missed
 * in this way is written on the condition that there is none. */
#include "base/certificates.h"
#include "base/http_transfer.h"
#include "base/mem.h"
#include "base/range_http.h"
#include "base/scan.h"
#include "base/scope.h"
#include "base/utf8.h"
#include "server/backup/backup_store.h"
#include "server/backup/s3_signature.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The pauses between so many tries add up to between 6 and 13 seconds. */
#define TRIES 7
#define FIRST_PAUSE_MS 200u
/* A server's Retry-After is followed up to this. */
#define RETRY_AFTER_S_MAX 60
/* Between two writes of the index. */
#define REWRITE_MS 1050u
/* How often a pause looks whether the process is to end. */
#define CANCEL_POLL_MS 50u
/* A connection that is not made, or gives less than a byte a second, is given up after this. */
#define SILENCE_S 60L
/* The caller's deadline shortens that silence to this. */
#define LATE_SILENCE_MS 2000u
#define OBJECT_NAME_MAX 256
/* So much of the server's own message is shown. */
#define MESSAGE_MAX 200u

struct s3_store {
    struct backup_store base;
    const struct clock *clock;
    const struct rand_source *rand;
    const atomic_bool *cancel;
    const _Atomic uint64_t *deadline_ns;
    void (*note_expiry)(void *arg, const char *name, const char *expiry);
    void *arg;
    const char *subject;
    char url[S3_URL_MAX];
    char place[S3_URL_MAX]; /* BUCKET/PREFIX */
    char region[S3_REGION_MAX + 1];
    struct s3_credentials *credentials;
    char *ca_bundle; /* NULL: none */
    struct http_pool pool;
    /* The index is not written before this time, which changes with each write of it. */
    _Atomic uint64_t index_ready_ns;
    /* What index_ready_ns was when a 403 was taken for a missing index; UINT64_MAX: it was not. */
    _Atomic uint64_t index_missed_ns;
};

struct s3_request {
    const char *method;
    const char *name;
    struct slice body;
    const char *field;  /* a further one, as s3_sign takes it; may be NULL */
    struct buf *answer; /* NULL: dropped */
    bool is_for_source;
    bool is_conditional; /* It fails with SHOAL_ECONFLICT. */
    /* Of the last try: */
    const struct s3_store *store;
    struct s3_keys keys;
    uint64_t moved;    /* bytes in both directions */
    uint64_t moved_ns; /* when that number last grew */
    long status;       /* 0: no answer came */
    uint64_t retry_after_s;
    char said[1024];                /* the beginning of the answer's body */
    char region[S3_REGION_MAX + 1]; /* where the server says that the bucket is; may be empty */
    struct stored_object object;
    char expiry[160]; /* the field x-amz-expiration; may be empty */
};

/* --- one try ---------------------------------------------------------------------------------- */

static bool take_bytes(void *arg, struct slice bytes)
{
    struct s3_request *r = arg;
    (void)slice_put(r->said, sizeof(r->said), strlen(r->said), bytes);
    return r->answer == NULL || buf_append_slice(r->answer, bytes) == SHOAL_OK;
}

static void take_field(void *arg, struct slice name, struct slice value)
{
    struct s3_request *r = arg;
    if (http_name_is(name, "x-amz-bucket-region")) {
        (void)slice_put(r->region, sizeof(r->region), 0, value);
    } else if (http_name_is(name, "content-length")) {
        char digits[SLICE_DECIMAL_MAX + 1];
        (void)slice_put(digits, sizeof(digits), 0, value);
        r->object.bytes = strtoull(digits, NULL, 10);
    } else if (http_name_is(name, "x-amz-storage-class")) {
        r->object.is_archived |= slice_is(value, "GLACIER") || slice_is(value, "DEEP_ARCHIVE");
    } else if (http_name_is(name, "x-amz-archive-status")) { /* of Intelligent-Tiering */
        r->object.is_archived = true;
    } else if (http_name_is(name, "x-amz-expiration")) {
        (void)slice_put(r->expiry, sizeof(r->expiry), 0, value);
    }
}

static bool is_wanted(void *arg, const struct http_progress *so_far)
{
    struct s3_request *r = arg;
    const struct s3_store *s = r->store;
    const uint64_t now_ns = clock_mono_ns(s->clock);
    if (so_far->received + so_far->sent != r->moved) {
        r->moved = so_far->received + so_far->sent;
        r->moved_ns = now_ns;
    }
    return !atomic_load(s->cancel) && (now_ns <= atomic_load(s->deadline_ns) ||
                                       now_ns - r->moved_ns <= LATE_SILENCE_MS * NS_PER_MS);
}

/* Returns the word by which the answer's body names the error; it is empty if there is none. */
static struct slice error_code(const struct s3_request *r)
{
    return s3_element(r->said, "<Code>");
}

static bool is_transient(const struct s3_request *r)
{
    static const char *const codes[] = {
        "RequestTimeout",   "IncompleteBody",   "BadDigest",
        "SlowDown",         "Throttling",       "ThrottlingException",
        "RequestThrottled", "OperationAborted", "ConditionalRequestConflict",
    };
    for (size_t i = 0; i < sizeof(codes) / sizeof(codes[0]); i++) {
        if (slice_is(error_code(r), codes[i])) {
            return true;
        }
    }
    return http_status_may_pass(r->status);
}

static const char *subject_of(const struct s3_request *r)
{
    return r->is_for_source ? "the S3 server" : r->store->subject;
}

/* SHOAL_EUNAVAILABLE: another try may succeed. */
static enum shoal_err translate(const struct s3_request *r, struct errbuf *why)
{
    if (http_status_is_success(r->status)) {
        return SHOAL_OK;
    }
    const struct slice code = error_code(r);
    if (r->is_conditional && (r->status == 412 || slice_is(code, "NoSuchKey"))) {
        return SHOAL_ECONFLICT;
    }
    if (r->status == 404) {
        return strcmp(r->method, "PUT") == 0 || slice_is(code, "NoSuchBucket")
                   ? err_set(why, SHOAL_EINVAL, "%s has no such bucket", subject_of(r))
                   : SHOAL_ENOTFOUND;
    }
    const bool is_elsewhere = r->region[0] != '\0' &&
                              (r->status == 301 || slice_is(code, "AuthorizationHeaderMalformed"));
    const char *advice = "";
    if (is_elsewhere) {
        advice = "; set AWS_REGION to ";
    } else if (slice_is(code, "AccessDenied") && r->is_for_source) {
        advice = "; the key needs s3:ListBucket and s3:GetObject";
    } else if (slice_is(code, "AccessDenied") || r->status == 412) {
        advice = "; the key needs s3:GetObject, s3:PutObject and s3:DeleteObject below the "
                 "prefix, and should have s3:ListBucket";
    }
    const struct slice message = s3_element(r->said, "<Message>");
    return err_set(why, is_transient(r) ? SHOAL_EUNAVAILABLE : SHOAL_EIO,
                   "%s answered %ld %.*s to %s %.256s%s%.*s%s%s", subject_of(r), r->status,
                   (int)code.len, code.data, r->method, r->name, message.len > 0 ? ": " : "",
                   (int)utf8_cut(message, MESSAGE_MAX), message.data, advice,
                   is_elsewhere ? r->region : "");
}

static enum shoal_err ask_with_keys(struct s3_store *s, struct s3_request *r, struct errbuf *why)
{
    char url[S3_URL_MAX + S3_TARGET_MAX + 1];
    (void)snprintf(url, sizeof(url), "%s/%s", s->url, r->name);
    const struct s3_signed request = { .method = r->method,
                                       .url = url,
                                       .body = r->body,
                                       .field = r->field,
                                       .region = s->region,
                                       .keys = &r->keys,
                                       .wall_ns = clock_wall_ns(s->clock) };
    SCOPED(buf_release) struct buf fields = buf_make(S3_FIELDS_BYTES_MAX);
    TRY(s3_sign(&request, &fields));
    const bool puts_nothing = strcmp(r->method, "PUT") == 0 && r->body.len == 0;
    struct http_transfer t = { .url = url,
                               .method = r->method,
                               .fields = buf_cstr(&fields),
                               .body = puts_nothing ? SLICE_LIT("") : r->body,
                               .keeps_dots = true, /* as it was signed */
                               .pool = &s->pool,
                               .ca_file = s->ca_bundle,
                               .connect_s = SILENCE_S,
                               .silence_s = SILENCE_S,
                               .take = take_bytes,
                               .field = take_field,
                               .progress = is_wanted,
                               .arg = r };
    TRY_ALLOC(t.fields);
    r->store = s;
    r->moved_ns = clock_mono_ns(s->clock);
    const enum http_outcome outcome = http_transfer_run(&t);
    r->status = t.status;
    r->retry_after_s = t.retry_after_s;
    switch (outcome) {
    case HTTP_REPLIED: return translate(r, why);
    case HTTP_NO_MEMORY: return SHOAL_ENOMEM;
    case HTTP_ABANDONED:
        return atomic_load(s->cancel)
                   ? SHOAL_ECANCELED
                   : err_set(why, SHOAL_EUNAVAILABLE, "%s does not answer", subject_of(r));
    case HTTP_NO_AUTHORITIES: return certificates_refuse(s->ca_bundle, SHOAL_EIO, why);
    case HTTP_UNTRUSTED:
    case HTTP_NOT_TAKEN:
    case HTTP_BAD_URL: return err_set(why, SHOAL_EIO, "%s: %s", subject_of(r), t.detail);
    default: return err_set(why, SHOAL_EUNAVAILABLE, "%s: %s", subject_of(r), t.detail);
    }
}

/* Stores differ in how they name expired keys, so every refusal of a request's credentials counts.
 * A refusal of its rights does not, since that is also the answer for a missing object. */
static bool refuses_keys(const struct s3_request *r)
{
    return r->status == 400 || r->status == 401 ||
           (r->status == 403 && error_code(r).len > 0 && !slice_is(error_code(r), "AccessDenied"));
}

static enum shoal_err ask_once(struct s3_store *s, struct s3_request *r, struct errbuf *why)
{
    r->said[0] = '\0';
    r->status = 0;
    r->object = (struct stored_object){ .bytes = STORED_BYTES_UNKNOWN };
    r->expiry[0] = '\0';
    TRY(s3_credentials_get(s->credentials, &r->keys, why));
    enum shoal_err rc = ask_with_keys(s, r, why);
    if (rc == SHOAL_EIO && refuses_keys(r) && s3_credentials_renew(s->credentials, &r->keys, why)) {
        rc = SHOAL_EUNAVAILABLE;
    }
    s3_keys_release(&r->keys);
    if (rc == SHOAL_OK && s->note_expiry != NULL) {
        s->note_expiry(s->arg, r->name, r->expiry);
    }
    return rc;
}

/* --- repeating -------------------------------------------------------------------------------- */

/* Returns false if the process is to end. */
static bool pause_until(const struct s3_store *s, uint64_t until_ns)
{
    uint64_t now_ns = clock_mono_ns(s->clock);
    while (now_ns < until_ns && !atomic_load(s->cancel)) {
        const uint64_t poll_ns = now_ns + CANCEL_POLL_MS * NS_PER_MS;
        clock_pause_until(s->clock, poll_ns < until_ns ? poll_ns : until_ns);
        now_ns = clock_mono_ns(s->clock);
    }
    return !atomic_load(s->cancel);
}

static enum shoal_err ask(struct s3_store *s, struct s3_request *r, struct errbuf *why)
{
    const size_t begun = r->answer == NULL ? 0 : r->answer->len;
    const bool writes_index = strcmp(r->method, "PUT") == 0 && strcmp(r->name, BACKUP_INDEX) == 0;
    const struct http_backoff backoff = { FIRST_PAUSE_MS, RETRY_AFTER_S_MAX, s->rand };
    uint64_t ready_ns = 0;
    for (unsigned i = 0; i < TRIES; i++) {
        if (!pause_until(s, ready_ns) ||
            (writes_index && !pause_until(s, atomic_load(&s->index_ready_ns)))) {
            return err_set(why, SHOAL_ECANCELED, "the server is stopping");
        }
        err_clear(why);
        const enum shoal_err rc = ask_once(s, r, why);
        const uint64_t now_ns = clock_mono_ns(s->clock);
        if (writes_index) {
            atomic_store(&s->index_ready_ns, now_ns + REWRITE_MS * NS_PER_MS);
        }
        if (rc != SHOAL_OK && r->answer != NULL) {
            r->answer->len = begun;
        }
        if (rc != SHOAL_EUNAVAILABLE) {
            return rc;
        }
        ready_ns = now_ns + http_backoff_ms(&backoff, i, r->retry_after_s) * NS_PER_MS;
        if (ready_ns > atomic_load(s->deadline_ns)) {
            return rc;
        }
    }
    return err_prefix(why, SHOAL_EIO, "tried %d times", TRIES);
}

/* --- objects ---------------------------------------------------------------------------------- */

static enum shoal_err s3_put(struct backup_store *base, const char *name, struct slice bytes,
                             struct errbuf *why)
{
    struct s3_store *s = (struct s3_store *)base;
    const bool was_missed = strcmp(name, BACKUP_INDEX) == 0 &&
                            atomic_load(&s->index_missed_ns) == atomic_load(&s->index_ready_ns);
    struct s3_request r = {
        .method = "PUT", .name = name, .body = bytes, .field = was_missed ? "if-none-match:*" : NULL
    };
    const enum shoal_err rc = ask(s, &r, why);
    if (was_missed && rc != SHOAL_OK) { /* The next write keeps the condition too. */
        atomic_store(&s->index_missed_ns, atomic_load(&s->index_ready_ns));
    }
    return rc;
}

enum shoal_err backup_store_s3_put_if(struct backup_store *s, const char *name, struct slice bytes,
                                      const char *etag, struct errbuf *why)
{
    char field[sizeof("if-match:") + RANGE_ETAG_MAX];
    (void)snprintf(field, sizeof(field), "if-match:%s", etag);
    struct s3_request r = { .method = "PUT",
                            .name = name,
                            .body = bytes,
                            .field = etag[0] == '\0' ? "if-none-match:*" : field,
                            .is_conditional = true };
    return ask((struct s3_store *)s, &r, why);
}

/* S3 may answer 200 for a copy that has failed. The caller reads the object back. */
static enum shoal_err s3_copy(struct backup_store *base, const char *from, const char *to,
                              bool may_share, struct errbuf *why)
{
    struct s3_store *s = (struct s3_store *)base;
    char field[S3_URL_MAX + OBJECT_NAME_MAX];
    struct s3_request r = { .method = "PUT", .name = to, .field = field };
    (void)may_share;
    (void)snprintf(field, sizeof(field), "x-amz-copy-source:/%s/%s", s->place, from);
    return ask(s, &r, why);
}

static enum shoal_err s3_remove(struct backup_store *base, const char *name, struct errbuf *why)
{
    struct s3_request r = { .method = "DELETE", .name = name };
    const enum shoal_err rc = ask((struct s3_store *)base, &r, why);
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

/* Tells whether the key may read an object that is there. */
static bool may_read(struct s3_store *s)
{
    char name[32];
    (void)snprintf(name, sizeof(name), "probe-%016" PRIx64, rand_u64(s->rand));
    struct s3_request get = { .method = "GET", .name = name };
    if (s3_put(&s->base, name, SLICE_LIT("probe"), NULL) != SHOAL_OK) {
        return false;
    }
    const bool was_read = ask(s, &get, NULL) == SHOAL_OK;
    return s3_remove(&s->base, name, NULL) == SHOAL_OK && was_read;
}

static enum shoal_err s3_get(struct backup_store *base, const char *name, struct buf *out,
                             struct errbuf *why)
{
    struct s3_store *s = (struct s3_store *)base;
    struct s3_request r = { .method = "GET", .name = name, .answer = out };
    const uint64_t ready_ns = atomic_load(&s->index_ready_ns);
    const enum shoal_err rc = ask(s, &r, why);
    const bool seems_absent = rc == SHOAL_EIO && r.status == 403 &&
                              slice_is(error_code(&r), "AccessDenied") && may_read(s);
    if (strcmp(name, BACKUP_INDEX) == 0) {
        atomic_store(&s->index_missed_ns, seems_absent ? ready_ns : UINT64_MAX);
    }
    return seems_absent ? SHOAL_ENOTFOUND : rc;
}

/* A 403 needs no probe here: at worst an object is sent that the store has already. */
static enum shoal_err s3_look(struct backup_store *base, const char *name,
                              struct stored_object *out, struct errbuf *why)
{
    struct s3_request r = { .method = "HEAD", .name = name };
    const enum shoal_err rc = ask((struct s3_store *)base, &r, why);
    if (out != NULL) {
        *out = r.object;
    }
    return rc == SHOAL_EIO && r.status == 403 ? SHOAL_ENOTFOUND : rc;
}

enum shoal_err backup_store_s3_read(struct backup_store *s, const char *target, struct buf *out,
                                    struct errbuf *why)
{
    struct s3_request r = { .method = "GET", .name = target, .answer = out, .is_for_source = true };
    return ask((struct s3_store *)s, &r, why);
}

/* --- ranges ----------------------------------------------------------------------------------- */

static void free_keys(void *keys)
{
    s3_keys_release(keys);
    mem_free(keys);
}

static enum shoal_err sign_range(void *arg, const char *url, struct buf *fields, void **keys,
                                 struct errbuf *why)
{
    const struct s3_store *s = arg;
    *keys = mem_calloc(1, sizeof(struct s3_keys));
    TRY_ALLOC(*keys);
    TRY(s3_credentials_get(s->credentials, *keys, why));
    const struct s3_signed request = { .method = "GET",
                                       .url = url,
                                       .region = s->region,
                                       .keys = *keys,
                                       .wall_ns = clock_wall_ns(s->clock) };
    return s3_sign(&request, fields);
}

static enum shoal_err judge_range(void *arg, const struct range_refusal *refusal, const void *keys,
                                  struct errbuf *why)
{
    const struct s3_store *s = arg;
    struct s3_request r = {
        .method = "GET", .name = refusal->name, .status = refusal->status, .is_for_source = true
    };
    (void)slice_put(r.said, sizeof(r.said), 0, slice_from_str(refusal->said));
    const enum shoal_err rc = translate(&r, why);
    return rc == SHOAL_EIO && refuses_keys(&r) && s3_credentials_renew(s->credentials, keys, why)
               ? SHOAL_EUNAVAILABLE
               : rc;
}

static enum shoal_err open_ranges(struct s3_store *s, struct errbuf *why)
{
    static const struct range_signer signer = { .sign = sign_range,
                                                .judge = judge_range,
                                                .free_keys = free_keys };
    const struct range_http_config config = {
        .url = s->url, .ca_file = s->ca_bundle, .cancel = s->cancel, .signer = &signer, .arg = s
    };
    return range_source_http_with(&config, &s->base.ranges, why);
}

/* --- life ------------------------------------------------------------------------------------- */

static void s3_free(struct backup_store *base)
{
    struct s3_store *s = (struct s3_store *)base;
    range_source_free(base->ranges);
    http_pool_release(&s->pool);
    s3_credentials_free(s->credentials);
    mem_free(s->ca_bundle);
    mem_free(s);
}

static const struct backup_store_ops ops = {
    .put = s3_put,
    .get = s3_get,
    .look = s3_look,
    .copy = s3_copy,
    .remove = s3_remove,
    .free = s3_free,
};

/* s3_config_read takes a function without an argument of ours. */
static _Thread_local const struct backup_store_config *opening;

static char *variable_of_opening(const char *name)
{
    const size_t len = strlen(name);
    if (opening->variables_len == 0 || !slice_begins(slice_from_str(name), "AWS_")) {
        return getenv(name);
    }
    for (size_t i = opening->variables_len; i-- > 0;) {
        const char *given = opening->variables[i];
        if (given != NULL && strncmp(given, name, len) == 0 && given[len] == '=') {
            return (char *)given + len + 1;
        }
    }
    return NULL;
}

enum shoal_err backup_store_s3(const char *place, const struct backup_store_config *config,
                               struct backup_store **out, struct errbuf *why)
{
    struct s3_config bucket;
    opening = config;
    TRY(s3_config_read(place, variable_of_opening, &bucket, why));
    struct s3_store *s = mem_calloc(1, sizeof(*s));
    TRY_ALLOC(s);
    s->base.ops = &ops;
    s->clock = config->clock;
    s->rand = config->rand;
    s->cancel = config->cancel;
    s->deadline_ns = config->deadline_ns;
    s->note_expiry = config->note_expiry;
    s->arg = config->arg;
    s->subject = config->subject != NULL ? config->subject : "the store of the backups";
    http_pool_init(&s->pool, BACKUP_CALLS_MAX);
    atomic_init(&s->index_missed_ns, UINT64_MAX);
    memcpy(s->url, bucket.url, sizeof(s->url));
    (void)slice_put(s->place, sizeof(s->place), 0,
                    line_strip(slice_make(place, strcspn(place, ",")), "/"));
    memcpy(s->region, bucket.region, sizeof(s->region));
    s->ca_bundle = bucket.ca_bundle == NULL ? NULL : mem_strdup(bucket.ca_bundle);
    enum shoal_err rc = bucket.ca_bundle != NULL && s->ca_bundle == NULL
                            ? SHOAL_ENOMEM
                            : s3_credentials_new(&bucket, config, &s->credentials);
    if (rc == SHOAL_OK) {
        rc = open_ranges(s, why);
    }
    if (rc != SHOAL_OK) {
        s3_free(&s->base);
        return rc;
    }
    *out = &s->base;
    return SHOAL_OK;
}
