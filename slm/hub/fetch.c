/* Each file takes two requests. The first asks for its head alone, which has the commit, the size
 * and a checksum. The hub redirects both: for a small file to a path of its own, and for a large
 * one to another host, which does not get the token. The Content-Length of a redirect
 * is that of its own text, and the other host's ETag is no SHA-256. */
#include "slm/hub/fetch.h"

#include "base/certificates.h"
#include "base/digest.h"
#include "base/disk.h"
#include "base/http_transfer.h"
#include "base/mem.h"
#include "base/scan.h"
#include "base/scope.h"
#include "slm/hub/hub_environment.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#define ENDPOINT "https://huggingface.co"
#define URL_MAX HTTP_LOCATION_MAX
#define REDIRECTS_MAX 5
#define REVISION_MAX 128
#define CONNECT_TIMEOUT_S 30
/* No byte for so long ends a request; HF_HUB_DOWNLOAD_TIMEOUT changes it. */
#define SILENCE_TIMEOUT_S 60
/* In a row without a byte more. The first pause is a second, each later one twice as long. */
#define ATTEMPTS_MAX 5
/* The hub counts requests in windows of five minutes. If it asks for more patience, it gets none.
 */
#define PAUSE_MAX_S 330
/* Without an encoding, sizes are those of files. */
#define PLAIN_FIELDS "Accept-Encoding: identity\n"
#define REASON_MAX 160
#define LISTING_BYTES_MAX (16u << 20)

/* What the hub says of a file in any response on the way to it. */
struct fetch_link {
    char commit[64];
    char etag[128]; /* of a large file: its SHA-256 */
    uint64_t size;  /* 0: unknown, as of a small file */
};

/* What the head of an answer told. */
struct fetch_head {
    char etag[128];
    uint64_t size;
    uint64_t whole_size;     /* of which a part came */
    uint64_t reset_s;        /* until the hub's rate limit ends */
    char reason[REASON_MAX]; /* of a refusal, with a colon before it */
};

struct fetch {
    const struct fetch_config *config;
    struct http_pool pool;
    char fields[HUB_TOKEN_MAX + 64];
    char endpoint[URL_MAX / 2];
    char revision[3 * REVISION_MAX]; /* as a URL has it; the commit, as soon as that is known */
    bool has_commit;
    bool sends_token;
    char token_origin[DISK_PATH_MAX]; /* empty without a token */
    char token_refusal[REASON_MAX];   /* the hub's reason, once the token is left out */

    /* of the request under way */
    struct http_transfer http;
    struct fetch_link link;
    struct fetch_head told;
    const char *file;
    uint64_t begun; /* bytes that were there before */
    FILE *to;
    int write_errno;
    struct buf *text;
    uint64_t got;       /* bytes of the body so far */
    uint64_t range_len; /* of the part from `begun` on that `text` wants; 0: it wants all */
};

/* --- what comes ------------------------------------------------------------------------------- */

/* A value is taken without its quotes, and an ETag without the mark of a weak one. */
static void take_field(void *arg, struct slice name, struct slice value)
{
    struct fetch_link *link = &((struct fetch *)arg)->link;
    struct fetch_head *told = &((struct fetch *)arg)->told;
    char text[128];
    value = line_strip(line_from(value, line_begins(value, "W/") ? strlen("W/") : 0), "\"");
    (void)slice_put(text, sizeof(text), 0, value);
    if (http_name_is(name, ":status")) {
        *told = (struct fetch_head){ .size = 0 };
    } else if (http_name_is(name, "ratelimit") && strstr(text, ";t=") != NULL) { /* "a";r=0;t=55 */
        told->reset_s = strtoull(strstr(text, ";t=") + strlen(";t="), NULL, 10);
    } else if (http_name_is(name, "x-repo-commit")) {
        (void)slice_put(link->commit, sizeof(link->commit), 0, value);
    } else if (http_name_is(name, "x-error-message")) {
        (void)slice_put(told->reason, REASON_MAX,
                        slice_put(told->reason, REASON_MAX, 0, SLICE_LIT(": ")), value);
    } else if (http_name_is(name, "etag")) {
        (void)slice_put(told->etag, sizeof(told->etag), 0, value);
    } else if (http_name_is(name, "x-linked-etag")) {
        (void)slice_put(link->etag, sizeof(link->etag), 0, value);
    } else if (http_name_is(name, "content-length")) {
        told->size = strtoull(text, NULL, 10);
    } else if (http_name_is(name, "x-linked-size") && value.len > 0) {
        link->size = strtoull(text, NULL, 10);
    } else if (http_name_is(name, "content-range") && strchr(text, '/') != NULL) {
        told->whole_size = strtoull(strchr(text, '/') + 1, NULL, 10);
    }
}

/* A mirror that knows no ranges sends the whole file, which is broken off behind the range. */
static bool take_range(struct fetch *f, struct slice bytes)
{
    const uint64_t first = f->http.status == 206 ? 0 : f->begun;
    const uint64_t end = first + f->range_len;
    const uint64_t at = f->got;
    f->got += bytes.len;
    const uint64_t from = at > first ? at : first;
    const uint64_t to = f->got < end ? f->got : end;
    if (from < to && buf_append(f->text, bytes.data + (from - at), to - from) != SHOAL_OK) {
        return false;
    }
    return f->got <= end;
}

static bool take_bytes(void *arg, struct slice bytes)
{
    struct fetch *f = arg;
    if (f->to != NULL) {
        const bool is_written = fwrite(bytes.data, 1, bytes.len, f->to) == bytes.len;
        f->write_errno = errno;
        return is_written;
    }
    if (f->text == NULL || f->http.status >= 300) {
        return true;
    }
    return f->range_len > 0 ? take_range(f, bytes) : buf_append_slice(f->text, bytes) == SHOAL_OK;
}

static bool tell_progress(void *arg, const struct http_progress *so_far)
{
    const struct fetch *f = arg;
    const uint64_t whole = so_far->expected == 0 ? 0 : f->begun + so_far->expected;
    return f->config->progress == NULL || f->file == NULL ||
           f->config->progress(f->config->arg, f->file, f->begun + so_far->received, whole);
}

/* --- requests --------------------------------------------------------------------------------- */

/* Returns what has kept the answer from coming. Its status is in f->http. */
static enum shoal_err perform(struct fetch *f, const char *url, struct errbuf *why)
{
    f->told = (struct fetch_head){ .size = 0 };
    f->got = 0;
    f->http.url = url;
    enum http_outcome outcome = http_transfer_run(&f->http);
    /* The hub refuses a stale token for public files too. */
    if (f->http.status == 401 && f->sends_token) {
        memcpy(f->token_refusal, f->told.reason, REASON_MAX);
        f->sends_token = false;
        f->http.fields = PLAIN_FIELDS;
        outcome = http_transfer_run(&f->http);
    }
    f->http.url = NULL;
    switch (outcome) {
    case HTTP_REPLIED: return SHOAL_OK;
    case HTTP_NO_MEMORY: return SHOAL_ENOMEM;
    case HTTP_ABANDONED: return err_set(why, SHOAL_ECANCELED, "given up");
    case HTTP_NO_AUTHORITIES: return certificates_refuse(NULL, SHOAL_EUNAVAILABLE, why);
    case HTTP_NOT_TAKEN:
        if (f->range_len > 0) {
            return f->text->failed;
        }
        return f->to != NULL ? err_errno(why, f->write_errno, "writing %s", f->file)
                             : err_set(why, SHOAL_ETOOBIG, "the hub's answer is too long");
    default: return err_set(why, SHOAL_EUNAVAILABLE, "%s: %s", f->endpoint, f->http.detail);
    }
}

/* Waits before another attempt, for as long as the hub has asked, or else longer each time. The
 * caller is asked every second whether it gives up. */
static enum shoal_err pause_before(const struct fetch *f, unsigned attempt, struct errbuf *why)
{
    static const struct http_backoff backoff = { 1000, UINT32_MAX, NULL };
    const struct clock *clock = f->config->clock;
    const bool is_limited = f->http.retry_after_s == 0 && f->http.status == 429;
    const uint64_t told_s = is_limited ? f->told.reset_s : f->http.retry_after_s;
    const uint64_t seconds = http_backoff_ms(&backoff, attempt - 1, told_s) / 1000;
    if (seconds > PAUSE_MAX_S) {
        return err_set(why, SHOAL_EUNAVAILABLE, "%s asks to try again in %llu seconds", f->endpoint,
                       (unsigned long long)seconds);
    }
    for (uint64_t i = 0; i < seconds; i++) {
        clock_pause_until(clock, clock_mono_ns(clock) + UINT64_C(1000000000));
        if (f->config->progress != NULL &&
            !f->config->progress(f->config->arg, f->file == NULL ? "the list of files" : f->file,
                                 f->begun, 0)) {
            return err_set(why, SHOAL_ECANCELED, "given up");
        }
    }
    return SHOAL_OK;
}

/* Repeats the request while the hub is busy or out of order. */
static enum shoal_err perform_patiently(struct fetch *f, const char *url, struct errbuf *why)
{
    TRY(perform(f, url, why));
    for (unsigned i = 1; http_status_may_pass(f->http.status) && i < ATTEMPTS_MAX; i++) {
        TRY(pause_before(f, i, why));
        TRY(perform(f, url, why));
    }
    return SHOAL_OK;
}

static enum shoal_err judge_status(const struct fetch *f, const char *what, struct errbuf *why)
{
    const long status = f->http.status;
    const char *repository = f->config->repository;
    if (status == 200 || status == 206) {
        return SHOAL_OK;
    }
    if (status == 404) {
        return err_set(why, SHOAL_ENOTFOUND, "%s has no %s of %s", f->endpoint, what, repository);
    }
    if (status == 401 && f->token_origin[0] != '\0') {
        return err_set(why, SHOAL_EDENIED,
                       "%s does not hand out %s (401%s) with the token from %s, nor without it: "
                       "check the name, and renew the token",
                       f->endpoint, repository, f->token_refusal, f->token_origin);
    }
    if (status == 401 || status == 403) {
        return err_set(why, SHOAL_EDENIED,
                       "%s does not hand out %s (%ld%s): check the name; some models want you to "
                       "accept their terms there, and HF_TOKEN here",
                       f->endpoint, repository, status, f->told.reason);
    }
    return err_set(why, SHOAL_EUNAVAILABLE, "%s answers %ld for %s of %s", f->endpoint, status,
                   what, repository);
}

static enum shoal_err print_url(const struct fetch *f, const char *file, char out[URL_MAX])
{
    const int n = snprintf(out, URL_MAX, "%s/%s/resolve/%s/%s", f->endpoint, f->config->repository,
                           f->revision, file);
    return n > 0 && n < URL_MAX ? SHOAL_OK : SHOAL_ETOOBIG;
}

/* Appends up to `len` bytes from `first` on to `out`. */
static enum shoal_err ask_range(struct fetch *f, const char *url, uint64_t first, uint64_t len,
                                struct buf *out, struct errbuf *why)
{
    char range[48];
    (void)snprintf(range, sizeof(range), "%llu-%llu", (unsigned long long)first,
                   (unsigned long long)(first + len - 1));
    f->text = out;
    f->begun = first;
    f->range_len = len;
    f->http.range = range;
    const enum shoal_err rc = perform_patiently(f, url, why);
    f->http.range = NULL;
    f->text = NULL;
    f->begun = f->range_len = 0;
    return rc;
}

/* Some mirrors know no request for the head alone. The first byte has the same head, and the whole
 * length behind its place: "bytes 0-0/1234". */
static enum shoal_err ask_first_byte(struct fetch *f, const char *url, struct errbuf *why)
{
    SCOPED(buf_release) struct buf byte = buf_make(LISTING_BYTES_MAX);
    TRY(ask_range(f, url, 0, 1, &byte, why));
    f->told.size = f->told.whole_size > 0 ? f->told.whole_size : f->told.size;
    return SHOAL_OK;
}

static bool is_redirect(long status)
{
    return status >= 300 && status < 400;
}

/* Follows redirects within the hub until one has the file's size. Another host gets no HEAD, since
 * its addresses may be signed for GET alone. */
static enum shoal_err follow_heads(struct fetch *f, char url[URL_MAX], struct errbuf *why)
{
    const size_t len = strlen(f->endpoint);
    const char *next = f->http.location;
    for (int i = 0; i < REDIRECTS_MAX; i++) {
        TRY(perform_patiently(f, url, why));
        if (!is_redirect(f->http.status) || f->link.size > 0 ||
            strncmp(next, f->endpoint, len) != 0 || next[len] != '/') {
            break;
        }
        (void)slice_put(url, URL_MAX, 0, slice_from_str(next));
    }
    return SHOAL_OK;
}

static enum shoal_err ask_head(struct fetch *f, const char *file, struct errbuf *why)
{
    char url[URL_MAX];
    TRY(print_url(f, file, url));
    f->link = (struct fetch_link){ .size = 0 };
    f->http.method = "HEAD";
    f->http.redirects_max = 0;
    const enum shoal_err rc = follow_heads(f, url, why);
    f->http.method = NULL;
    f->http.redirects_max = REDIRECTS_MAX;
    const long status = f->http.status;
    if (rc != SHOAL_OK || (is_redirect(status) && f->link.size > 0)) {
        return rc;
    }
    if (is_redirect(status) || status == 404 || status == 405 || status == 501) {
        TRY(ask_first_byte(f, url, why));
    }
    return judge_status(f, file, why);
}

/* --- one file --------------------------------------------------------------------------------- */

static uint64_t size_of(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 ? (uint64_t)st.st_size : 0;
}

/* One request for what is missing. *more tells whether any byte came. */
static enum shoal_err go_on(struct fetch *f, const char *url, const char *partial, bool *more,
                            struct errbuf *why)
{
    f->begun = size_of(partial);
    f->to = fopen(partial, "abe");
    if (f->to == NULL) {
        return err_errno(why, errno, "%s", partial);
    }
    f->http.resume_from = f->begun;
    f->http.fails_on_refusal = true; /* no page of HTML among the weights */
    enum shoal_err rc = perform(f, url, why);
    f->http.fails_on_refusal = false;
    f->http.resume_from = 0;
    if (fclose(f->to) != 0 && rc == SHOAL_OK) {
        rc = err_errno(why, errno, "%s", partial);
    }
    f->to = NULL;
    *more = size_of(partial) > f->begun;
    return f->http.status >= 400 ? judge_status(f, f->file, why) : rc;
}

/* Until it has its size. What a broken connection left is gone on with. */
static enum shoal_err download(struct fetch *f, const char *url, const char *partial, uint64_t size,
                               struct errbuf *why)
{
    for (unsigned attempt = 0; size_of(partial) < size; attempt++) {
        bool more = false;
        if (attempt > 0) {
            TRY(pause_before(f, attempt, why));
        }
        const enum shoal_err rc = go_on(f, url, partial, &more, why);
        attempt = more ? 0 : attempt;
        if (rc != SHOAL_OK && (rc != SHOAL_EUNAVAILABLE || attempt + 1 >= ATTEMPTS_MAX)) {
            return rc;
        }
        if (rc == SHOAL_OK && !more) {
            break; /* the hub has no more of it */
        }
    }
    return SHOAL_OK;
}

/* Of small files the hub tells another sum than SHA-256; those are only counted. */
static enum shoal_err check_file(const char *path, uint64_t size, const char *sha256,
                                 struct errbuf *why)
{
    char found[DIGEST_HEX_LEN + 1];
    if (size_of(path) != size) {
        return err_set(why, SHOAL_ECORRUPT, "%llu bytes came where %llu were announced",
                       (unsigned long long)size_of(path), (unsigned long long)size);
    }
    if (!digest_is_hex(sha256)) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = digest_path(path, found, why);
    return rc != SHOAL_OK || strcasecmp(found, sha256) == 0
               ? rc
               : err_set(why, SHOAL_ECORRUPT, "SHA-256 is %s, the hub announced %s", found, sha256);
}

/* What the hub tells of a file. */
struct remote_file {
    uint64_t size;
    char etag[128];
    char partial[DISK_PATH_MAX + 32]; /* where it grows; that of another version is left alone */
};

static enum shoal_err look_up(struct fetch *f, const char *file, const char *path,
                              struct remote_file *out, struct errbuf *why)
{
    const struct fetch_link *link = &f->link;
    TRY(ask_head(f, file, why));
    if (!f->has_commit && link->commit[0] != '\0') {
        (void)snprintf(f->revision, sizeof(f->revision), "%s", link->commit);
        f->has_commit = true;
    }
    out->size = link->size > 0 ? link->size : f->told.size;
    memcpy(out->etag, link->etag[0] != '\0' ? link->etag : f->told.etag, sizeof(out->etag));
    (void)snprintf(out->partial, sizeof(out->partial), "%s.%.8s.partial", path, out->etag);
    return SHOAL_OK;
}

static uint64_t missing_of(const struct remote_file *remote)
{
    const uint64_t here = size_of(remote->partial);
    return here < remote->size ? remote->size - here : 0;
}

static enum shoal_err fetch_to(struct fetch *f, const char *file, const char *dir, const char *path,
                               struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    char url[URL_MAX];
    struct remote_file remote;
    TRY(look_up(f, file, path, &remote, why));
    const char *etag = remote.etag;
    const char *partial = remote.partial;
    const uint64_t size = remote.size;
    if (digest_is_hex(etag) && check_file(path, size, etag, NULL) == SHOAL_OK) {
        return SHOAL_OK; /* it is here, and still what the hub has */
    }
    TRY(print_url(f, file, url));
    TRY(fetch_check_room(dir, missing_of(&remote), why));
    TRY(download(f, url, partial, size, why));
    const enum shoal_err rc = check_file(partial, size, etag, why);
    if (rc != SHOAL_OK) {
        (void)disk->remove_file(disk->arg, partial, NULL); /* the next call begins anew */
        return err_prefix(why, rc, "%s of %s", file, f->config->repository);
    }
    return disk->rename(disk->arg, partial, path, why);
}

/* --- calls ------------------------------------------------------------------------------------ */

/* "refs/pr/1" is one word of a URL. */
static void set_revision(struct fetch *f, const char *revision)
{
    size_t len = 0;
    for (const char *at = revision; *at != '\0'; at++) {
        len = slice_put(f->revision, sizeof(f->revision), len,
                        *at == '/' ? SLICE_LIT("%2F") : slice_make(at, 1));
    }
}

static void set_up(struct fetch *f)
{
    char token[HUB_TOKEN_MAX];
    const char *endpoint = hub_environment_get("HF_ENDPOINT");
    const char *silence = hub_environment_get("HF_HUB_DOWNLOAD_TIMEOUT");
    (void)snprintf(f->endpoint, sizeof(f->endpoint), "%s", endpoint == NULL ? ENDPOINT : endpoint);
    for (size_t len = strlen(f->endpoint); len > 0 && f->endpoint[len - 1] == '/'; len--) {
        f->endpoint[len - 1] = '\0';
    }
    const long silence_s = silence == NULL ? 0 : strtol(silence, NULL, 10);
    hub_environment_token(token, f->token_origin);
    f->sends_token = token[0] != '\0';
    if (!f->sends_token) {
        f->token_origin[0] = '\0';
    }
    (void)snprintf(f->fields, sizeof(f->fields), PLAIN_FIELDS "%s%s",
                   f->sends_token ? "Authorization: Bearer " : "", token);
    http_pool_init(&f->pool, 1);
    f->http = (struct http_transfer){ .fields = f->fields,
                                      .agent = "shoal",
                                      .pool = &f->pool,
                                      .redirects_max = REDIRECTS_MAX,
                                      .connect_s = CONNECT_TIMEOUT_S,
                                      .silence_s = silence_s > 0 ? silence_s : SILENCE_TIMEOUT_S,
                                      .take = take_bytes,
                                      .field = take_field,
                                      .progress = tell_progress,
                                      .arg = f };
}

enum shoal_err fetch_open(const struct fetch_config *config, struct fetch **out, struct errbuf *why)
{
    *out = NULL;
    if (hub_environment_is_on("HF_HUB_OFFLINE")) {
        return err_set(why, SHOAL_EUNAVAILABLE, "%s is not here, and HF_HUB_OFFLINE is set",
                       config->repository);
    }
    struct fetch *f = mem_calloc(1, sizeof(*f));
    TRY_ALLOC(f);
    f->config = config;
    set_revision(f, config->revision == NULL ? "main" : config->revision);
    set_up(f);
    *out = f;
    return SHOAL_OK;
}

void fetch_close(struct fetch *f)
{
    if (f == NULL) {
        return;
    }
    http_pool_release(&f->pool);
    mem_free(f);
}

enum shoal_err fetch_file(struct fetch *f, const char *file, const char *dir, struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    char path[DISK_PATH_MAX];
    char parent[DISK_PATH_MAX];
    TRY(disk_join(path, sizeof(path), dir, file));
    (void)snprintf(parent, sizeof(parent), "%s", path);
    *strrchr(parent, '/') = '\0';
    TRY(disk->make_dir(disk->arg, parent, why));
    f->file = file;
    const enum shoal_err rc = fetch_to(f, file, dir, path, why);
    f->file = NULL;
    f->begun = 0;
    return rc;
}

enum shoal_err fetch_ask_size(struct fetch *f, const char *file, const char *dir,
                              struct fetch_size *out, struct errbuf *why)
{
    char path[DISK_PATH_MAX] = "";
    struct remote_file remote;
    enum shoal_err rc = dir == NULL ? SHOAL_OK : disk_join(path, sizeof(path), dir, file);
    f->file = file;
    rc = rc == SHOAL_OK ? look_up(f, file, path, &remote, why) : rc;
    f->file = NULL;
    if (rc != SHOAL_OK) {
        return rc;
    }
    *out = (struct fetch_size){ .whole = remote.size, .missing = remote.size };
    if (dir != NULL) {
        out->missing = size_of(path) == remote.size ? 0 : missing_of(&remote);
    }
    return SHOAL_OK;
}

enum shoal_err fetch_range(struct fetch *f, const char *file, uint64_t first, uint64_t len,
                           struct buf *out, struct errbuf *why)
{
    char url[URL_MAX];
    const size_t before = out->len;
    TRY(print_url(f, file, url));
    f->file = file;
    const enum shoal_err rc = ask_range(f, url, first, len, out, why);
    f->file = NULL;
    TRY(rc);
    TRY(judge_status(f, file, why));
    return out->len - before == len
               ? SHOAL_OK
               : err_set(why, SHOAL_ECORRUPT, "%s is shorter than the hub announced", file);
}

enum shoal_err fetch_check_room(const char *dir, uint64_t bytes, struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    struct disk_space space;
    const enum shoal_err rc = disk->space(disk->arg, dir, &space, why);
    return rc == SHOAL_OK && space.free_bytes < bytes
               ? err_set(why, SHOAL_EFULL, "it needs %llu MB more, and the disk of %s has %llu MB",
                         (unsigned long long)(bytes / 1000000), dir,
                         (unsigned long long)(space.free_bytes / 1000000))
               : rc;
}

enum shoal_err fetch_listing(struct fetch *f, struct buf *out, struct errbuf *why)
{
    char url[URL_MAX];
    const int n = snprintf(url, sizeof(url), "%s/api/models/%s/revision/%s", f->endpoint,
                           f->config->repository, f->revision);
    if (n < 0 || (size_t)n >= sizeof(url)) {
        return SHOAL_ETOOBIG;
    }
    f->text = out;
    const enum shoal_err rc = perform_patiently(f, url, why);
    f->text = NULL;
    return rc == SHOAL_OK ? judge_status(f, "list of files", why) : rc;
}
