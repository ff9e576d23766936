/* Each file takes two requests. The first asks for its head alone, which has the commit, the size
 * and a checksum. The hub redirects both: for a small file to a path of its own, and for a large
 * one to another host, to which libcurl does not pass the token. The Content-Length of a redirect
 * is that of its own text, and the other host's ETag is no SHA-256. */
#include "slm/hub/fetch.h"

#include "base/certificates.h"
#include "base/curl_compat.h"
#include "base/digest.h"
#include "base/disk.h"
#include "base/mem.h"
#include "slm/hub/hub_environment.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define ENDPOINT "https://huggingface.co"
#define URL_MAX 2048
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
    uint64_t whole_size; /* of which a part came */
    uint64_t status;
    uint64_t wait_s; /* before it is asked again; 0: it does not say */
};

struct fetch {
    const struct fetch_config *config;
    CURL *curl;
    struct curl_slist *fields;
    char endpoint[URL_MAX / 2];
    char revision[3 * REVISION_MAX]; /* as a URL has it; the commit, as soon as that is known */
    bool has_commit;
    long silence_s;

    /* of the request under way */
    struct fetch_link link;
    struct fetch_head told;
    char said[CURL_ERROR_SIZE];
    const char *file;
    uint64_t begun; /* bytes that were there before */
    FILE *to;
    struct buf *text;
    uint64_t got;       /* bytes of the body so far */
    uint64_t range_len; /* of the part from `begun` on that `text` wants; 0: it wants all */
};

/* --- libcurl's callbacks ---------------------------------------------------------------------- */

/* Takes the value without its quotes, and an ETag without the mark of a weak one. */
static void take_text(const char *line, size_t len, const char *name, char *out, size_t out_len)
{
    struct slice value;
    if (curl_line_has(slice_make(line, len), name, &value)) {
        value = line_from(value, line_begins(value, "W/") ? strlen("W/") : 0);
        (void)slice_put(out, out_len, 0, line_strip(value, "\""));
    }
}

static void take_number(const char *line, size_t len, const char *name, uint64_t *out)
{
    char text[32] = "";
    take_text(line, len, name, text, sizeof(text));
    if (text[0] != '\0') {
        *out = strtoull(text, NULL, 10);
    }
}

static size_t on_field(char *line, size_t size, size_t n, void *arg)
{
    struct fetch_link *link = &((struct fetch *)arg)->link;
    struct fetch_head *told = &((struct fetch *)arg)->told;
    const size_t len = size * n;
    char range[64] = "";
    char limit[128] = "";
    if (len >= 5 && memcmp(line, "HTTP/", 5) == 0) {
        *told = (struct fetch_head){ .size = 0 }; /* another answer begins */
        const char *blank = memchr(line, ' ', len);
        told->status = blank == NULL ? 0 : strtoull(blank, NULL, 10);
    }
    take_number(line, len, "retry-after", &told->wait_s);
    take_text(line, len, "ratelimit", limit, sizeof(limit)); /* "api";r=0;t=55 */
    if (told->status == 429 && told->wait_s == 0 && strstr(limit, ";t=") != NULL) {
        told->wait_s = strtoull(strstr(limit, ";t=") + strlen(";t="), NULL, 10);
    }
    take_text(line, len, "x-repo-commit", link->commit, sizeof(link->commit));
    take_text(line, len, "etag", told->etag, sizeof(told->etag));
    take_text(line, len, "x-linked-etag", link->etag, sizeof(link->etag));
    take_number(line, len, "content-length", &told->size);
    take_number(line, len, "x-linked-size", &link->size);
    take_text(line, len, "content-range", range, sizeof(range));
    if (strchr(range, '/') != NULL) {
        told->whole_size = strtoull(strchr(range, '/') + 1, NULL, 10);
    }
    return len;
}

/* A mirror that knows no ranges sends the whole file, which is broken off behind the range. */
static size_t take_range(struct fetch *f, const char *data, size_t len)
{
    const uint64_t first = f->told.status == 206 ? 0 : f->begun;
    const uint64_t end = first + f->range_len;
    const uint64_t at = f->got;
    f->got += len;
    const uint64_t from = at > first ? at : first;
    const uint64_t to = f->got < end ? f->got : end;
    if (from < to && buf_append(f->text, data + (from - at), to - from) != SHOAL_OK) {
        return 0;
    }
    return f->got > end ? 0 : len;
}

static size_t on_bytes(char *data, size_t size, size_t n, void *arg)
{
    struct fetch *f = arg;
    if (f->to != NULL) {
        return fwrite(data, size, n, f->to);
    }
    if (f->text == NULL || f->told.status >= 300) {
        return size * n;
    }
    if (f->range_len > 0) {
        return take_range(f, data, size * n);
    }
    return buf_append(f->text, data, size * n) == SHOAL_OK ? size * n : 0;
}

static int on_progress(void *arg, curl_off_t total, curl_off_t done, curl_off_t up_total,
                       curl_off_t up_done)
{
    const struct fetch *f = arg;
    (void)up_total;
    (void)up_done;
    const uint64_t whole = total <= 0 ? 0 : f->begun + (uint64_t)total;
    return f->config->progress == NULL || f->file == NULL ||
                   f->config->progress(f->config->arg, f->file, f->begun + (uint64_t)done, whole)
               ? 0
               : 1;
}

/* --- requests --------------------------------------------------------------------------------- */

/* The answer's status, or what kept it from coming. */
static enum shoal_err perform(struct fetch *f, const char *url, long *status, struct errbuf *why)
{
    f->said[0] = '\0';
    f->told = (struct fetch_head){ .size = 0 };
    f->got = 0;
    *status = 0;
    (void)curl_easy_setopt(f->curl, CURLOPT_URL, url);
    const CURLcode code = curl_easy_perform(f->curl);
    (void)curl_easy_getinfo(f->curl, CURLINFO_RESPONSE_CODE, status);
    switch (code) {
    case CURLE_OK: return SHOAL_OK;
    case CURLE_OUT_OF_MEMORY: return SHOAL_ENOMEM;
    case CURLE_ABORTED_BY_CALLBACK: return err_set(why, SHOAL_ECANCELED, "given up");
    case CURLE_SSL_CACERT_BADFILE: return certificates_refuse(NULL, SHOAL_EUNAVAILABLE, why);
    case CURLE_WRITE_ERROR:
        if (f->range_len > 0) {
            return f->text->failed;
        }
        return f->to != NULL ? err_errno(why, errno, "writing %s", f->file)
                             : err_set(why, SHOAL_ETOOBIG, "the hub's answer is too long");
    default:
        return err_set(why, SHOAL_EUNAVAILABLE, "%s: %s", f->endpoint,
                       f->said[0] != '\0' ? f->said : curl_easy_strerror(code));
    }
}

/* Waits before another attempt, for as long as the hub has asked, or else longer each time. The
 * caller is asked every second whether it gives up. */
static enum shoal_err pause_before(const struct fetch *f, int attempt, struct errbuf *why)
{
    const struct clock *clock = f->config->clock;
    const uint64_t seconds = f->told.wait_s > 0 ? f->told.wait_s : 1u << (attempt - 1);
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

/* 501 is how a mirror says that it knows no HEAD. */
static bool may_pass(long status)
{
    return status == 408 || status == 429 || (status >= 500 && status != 501);
}

/* Repeats the request while the hub is busy or out of order. */
static enum shoal_err perform_patiently(struct fetch *f, const char *url, long *status,
                                        struct errbuf *why)
{
    enum shoal_err rc = perform(f, url, status, why);
    for (int attempt = 1; rc == SHOAL_OK && may_pass(*status) && attempt < ATTEMPTS_MAX;
         attempt++) {
        rc = pause_before(f, attempt, why);
        rc = rc == SHOAL_OK ? perform(f, url, status, why) : rc;
    }
    return rc;
}

static enum shoal_err judge_status(const struct fetch *f, long status, const char *what,
                                   struct errbuf *why)
{
    const char *repository = f->config->repository;
    if (status == 200 || status == 206) {
        return SHOAL_OK;
    }
    if (status == 404) {
        return err_set(why, SHOAL_ENOTFOUND, "%s has no %s of %s", f->endpoint, what, repository);
    }
    if (status == 401 || status == 403) {
        return err_set(why, SHOAL_EDENIED,
                       "%s does not hand out %s (%ld): check the name; some models want you to "
                       "accept their terms there, and HF_TOKEN here",
                       f->endpoint, repository, status);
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
                                struct buf *out, long *status, struct errbuf *why)
{
    char range[48];
    (void)snprintf(range, sizeof(range), "%llu-%llu", (unsigned long long)first,
                   (unsigned long long)(first + len - 1));
    f->text = out;
    f->begun = first;
    f->range_len = len;
    (void)curl_easy_setopt(f->curl, CURLOPT_RANGE, range);
    const enum shoal_err rc = perform_patiently(f, url, status, why);
    (void)curl_easy_setopt(f->curl, CURLOPT_RANGE, NULL);
    f->text = NULL;
    f->begun = f->range_len = 0;
    return rc;
}

/* Some mirrors know no request for the head alone. The first byte has the same head, and the whole
 * length behind its place: "bytes 0-0/1234". */
static enum shoal_err ask_first_byte(struct fetch *f, const char *url, long *status,
                                     struct errbuf *why)
{
    struct buf byte;
    buf_init(&byte, LISTING_BYTES_MAX);
    const enum shoal_err rc = ask_range(f, url, 0, 1, &byte, status, why);
    buf_release(&byte);
    f->told.size = f->told.whole_size > 0 ? f->told.whole_size : f->told.size;
    return rc;
}

static bool is_redirect(long status)
{
    return status >= 300 && status < 400;
}

/* Asks for the head alone, and follows redirects within the hub until one has the file's size.
 * Another host gets no HEAD, since its addresses may be signed for GET alone. */
static enum shoal_err ask_head(struct fetch *f, const char *file, struct errbuf *why)
{
    char url[URL_MAX];
    long status = 0;
    const size_t len = strlen(f->endpoint);
    enum shoal_err rc = print_url(f, file, url);
    f->link = (struct fetch_link){ .size = 0 };
    (void)curl_easy_setopt(f->curl, CURLOPT_NOBODY, 1L);
    (void)curl_easy_setopt(f->curl, CURLOPT_FOLLOWLOCATION, 0L);
    for (int i = 0; rc == SHOAL_OK && i < REDIRECTS_MAX; i++) {
        const char *next = NULL;
        rc = perform_patiently(f, url, &status, why);
        (void)curl_easy_getinfo(f->curl, CURLINFO_REDIRECT_URL, &next);
        if (!is_redirect(status) || f->link.size > 0 || next == NULL ||
            strlen(next) >= sizeof(url) || strncmp(next, f->endpoint, len) != 0 ||
            next[len] != '/') {
            break;
        }
        memcpy(url, next, strlen(next) + 1);
    }
    (void)curl_easy_setopt(f->curl, CURLOPT_NOBODY, 0L);
    (void)curl_easy_setopt(f->curl, CURLOPT_HTTPGET, 1L);
    (void)curl_easy_setopt(f->curl, CURLOPT_FOLLOWLOCATION, 1L);
    if (rc != SHOAL_OK || (is_redirect(status) && f->link.size > 0)) {
        return rc;
    }
    if (is_redirect(status) || status == 404 || status == 405 || status == 501) {
        rc = ask_first_byte(f, url, &status, why);
    }
    return rc == SHOAL_OK ? judge_status(f, status, file, why) : rc;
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
    long status = 0;
    f->begun = size_of(partial);
    f->to = fopen(partial, "abe");
    if (f->to == NULL) {
        return err_errno(why, errno, "%s", partial);
    }
    (void)curl_easy_setopt(f->curl, CURLOPT_RESUME_FROM_LARGE, (curl_off_t)f->begun);
    (void)curl_easy_setopt(f->curl, CURLOPT_FAILONERROR,
                           1L); /* no page of HTML among the weights */
    enum shoal_err rc = perform(f, url, &status, why);
    (void)curl_easy_setopt(f->curl, CURLOPT_FAILONERROR, 0L);
    (void)curl_easy_setopt(f->curl, CURLOPT_RESUME_FROM_LARGE, (curl_off_t)0);
    if (fclose(f->to) != 0 && rc == SHOAL_OK) {
        rc = err_errno(why, errno, "%s", partial);
    }
    f->to = NULL;
    *more = size_of(partial) > f->begun;
    if (status >= 400) {
        return judge_status(f, status, f->file, why);
    }
    return rc;
}

/* Until it has its size. What a broken connection left is gone on with. */
static enum shoal_err download(struct fetch *f, const char *url, const char *partial, uint64_t size,
                               struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    for (int attempt = 0; size_of(partial) < size; attempt++) {
        bool more = false;
        rc = attempt > 0 ? pause_before(f, attempt, why) : SHOAL_OK;
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = go_on(f, url, partial, &more, why);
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
    FILE *file = fopen(path, "rbe");
    if (file == NULL) {
        return err_errno(why, errno, "%s", path);
    }
    const enum shoal_err rc = digest_file(file, found, why);
    fclose(file);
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
    const enum shoal_err rc = ask_head(f, file, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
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
    enum shoal_err rc = look_up(f, file, path, &remote, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const char *etag = remote.etag;
    const char *partial = remote.partial;
    const uint64_t size = remote.size;
    if (digest_is_hex(etag) && check_file(path, size, etag, NULL) == SHOAL_OK) {
        return SHOAL_OK; /* it is here, and still what the hub has */
    }
    rc = print_url(f, file, url);
    rc = rc == SHOAL_OK ? fetch_check_room(dir, missing_of(&remote), why) : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = download(f, url, partial, size, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = check_file(partial, size, etag, why);
    if (rc != SHOAL_OK) {
        (void)disk->remove_file(disk->arg, partial, NULL); /* the next call begins anew */
        return err_prefix(why, rc, "%s of %s", file, f->config->repository);
    }
    return disk->rename(disk->arg, partial, path, why);
}

/* --- calls ------------------------------------------------------------------------------------ */

static void global_init(void)
{
    (void)curl_global_init(CURL_GLOBAL_DEFAULT);
}

/* "refs/pr/1" is one word of a URL. */
static void set_revision(struct fetch *f, const char *revision)
{
    size_t len = 0;
    for (const char *at = revision; *at != '\0'; at++) {
        len = slice_put(f->revision, sizeof(f->revision), len,
                        *at == '/' ? SLICE_LIT("%2F") : slice_make(at, 1));
    }
}

static enum shoal_err set_up(struct fetch *f)
{
    char token[HUB_TOKEN_MAX];
    char field[HUB_TOKEN_MAX + 32];
    const char *endpoint = hub_environment_get("HF_ENDPOINT");
    const char *silence = hub_environment_get("HF_HUB_DOWNLOAD_TIMEOUT");
    (void)snprintf(f->endpoint, sizeof(f->endpoint), "%s", endpoint == NULL ? ENDPOINT : endpoint);
    for (size_t len = strlen(f->endpoint); len > 0 && f->endpoint[len - 1] == '/'; len--) {
        f->endpoint[len - 1] = '\0';
    }
    f->silence_s = silence == NULL ? 0 : strtol(silence, NULL, 10);
    f->silence_s = f->silence_s > 0 ? f->silence_s : SILENCE_TIMEOUT_S;
    f->curl = curl_easy_init();
    f->fields = curl_slist_append(NULL, "Accept-Encoding: identity"); /* sizes are those of files */
    hub_environment_token(token);
    if (f->curl == NULL || f->fields == NULL) {
        return SHOAL_ENOMEM;
    }
    if (token[0] != '\0') {
        (void)snprintf(field, sizeof(field), "Authorization: Bearer %s", token);
        if (curl_slist_append(f->fields, field) == NULL) {
            return SHOAL_ENOMEM;
        }
    }
    CURL *c = f->curl;
    (void)curl_easy_setopt(c, CURLOPT_HTTPHEADER, f->fields);
    (void)curl_easy_setopt(c, CURLOPT_USERAGENT, "shoal");
    (void)curl_easy_setopt(c, CURLOPT_NOSIGNAL, 1L);
    curl_allow_http(c, strncmp(f->endpoint, "https:", 6) == 0);
    (void)curl_easy_setopt(c, CURLOPT_FOLLOWLOCATION, 1L);
    (void)curl_easy_setopt(c, CURLOPT_MAXREDIRS, (long)REDIRECTS_MAX);
    (void)curl_easy_setopt(c, CURLOPT_CONNECTTIMEOUT, (long)CONNECT_TIMEOUT_S);
    (void)curl_easy_setopt(c, CURLOPT_LOW_SPEED_LIMIT, 1L);
    (void)curl_easy_setopt(c, CURLOPT_LOW_SPEED_TIME, f->silence_s);
    (void)curl_easy_setopt(c, CURLOPT_ERRORBUFFER, f->said);
    (void)curl_easy_setopt(c, CURLOPT_HEADERFUNCTION, on_field);
    (void)curl_easy_setopt(c, CURLOPT_HEADERDATA, f);
    (void)curl_easy_setopt(c, CURLOPT_WRITEFUNCTION, on_bytes);
    (void)curl_easy_setopt(c, CURLOPT_WRITEDATA, f);
    (void)curl_easy_setopt(c, CURLOPT_XFERINFOFUNCTION, on_progress);
    (void)curl_easy_setopt(c, CURLOPT_XFERINFODATA, f);
    (void)curl_easy_setopt(c, CURLOPT_NOPROGRESS, 0L);
    const char *certificates = certificates_file(NULL);
    if (certificates != NULL) {
        (void)curl_easy_setopt(c, CURLOPT_CAINFO, certificates);
        (void)curl_easy_setopt(c, CURLOPT_PROXY_CAINFO, certificates);
    }
    return SHOAL_OK;
}

enum shoal_err fetch_open(const struct fetch_config *config, struct fetch **out, struct errbuf *why)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    *out = NULL;
    if (hub_environment_is_on("HF_HUB_OFFLINE")) {
        return err_set(why, SHOAL_EUNAVAILABLE, "%s is not here, and HF_HUB_OFFLINE is set",
                       config->repository);
    }
    (void)pthread_once(&once, global_init);
    struct fetch *f = mem_calloc(1, sizeof(*f));
    if (f == NULL) {
        return SHOAL_ENOMEM;
    }
    f->config = config;
    set_revision(f, config->revision == NULL ? "main" : config->revision);
    const enum shoal_err rc = set_up(f);
    if (rc != SHOAL_OK) {
        fetch_close(f);
        return rc;
    }
    *out = f;
    return SHOAL_OK;
}

void fetch_close(struct fetch *f)
{
    if (f == NULL) {
        return;
    }
    if (f->curl != NULL) {
        curl_easy_cleanup(f->curl);
    }
    curl_slist_free_all(f->fields);
    mem_free(f);
}

enum shoal_err fetch_file(struct fetch *f, const char *file, const char *dir, struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    char path[DISK_PATH_MAX];
    char parent[DISK_PATH_MAX];
    enum shoal_err rc = disk_join(path, sizeof(path), dir, file);
    if (rc != SHOAL_OK) {
        return rc;
    }
    (void)snprintf(parent, sizeof(parent), "%s", path);
    *strrchr(parent, '/') = '\0';
    rc = disk->make_dir(disk->arg, parent, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    f->file = file;
    rc = fetch_to(f, file, dir, path, why);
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
    long status = 0;
    const size_t before = out->len;
    enum shoal_err rc = print_url(f, file, url);
    f->file = file;
    rc = rc == SHOAL_OK ? ask_range(f, url, first, len, out, &status, why) : rc;
    f->file = NULL;
    rc = rc == SHOAL_OK ? judge_status(f, status, file, why) : rc;
    return rc == SHOAL_OK && out->len - before != len
               ? err_set(why, SHOAL_ECORRUPT, "%s is shorter than the hub announced", file)
               : rc;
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
    long status = 0;
    const int n = snprintf(url, sizeof(url), "%s/api/models/%s/revision/%s", f->endpoint,
                           f->config->repository, f->revision);
    if (n < 0 || (size_t)n >= sizeof(url)) {
        return SHOAL_ETOOBIG;
    }
    f->text = out;
    const enum shoal_err rc = perform_patiently(f, url, &status, why);
    f->text = NULL;
    return rc == SHOAL_OK ? judge_status(f, status, "list of files", why) : rc;
}
