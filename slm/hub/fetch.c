/* Each file takes two requests. The first asks for its head alone, which tells commit, size and
 * SHA-256; the hub then sends large files from elsewhere, so the second may be led to another host,
 * where libcurl takes the token off. */
#include "slm/hub/fetch.h"

#include "base/digest.h"
#include "base/disk.h"
#include "base/mem.h"

#include <curl/curl.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define ENDPOINT "https://huggingface.co"
#define URL_MAX 2048
#define REDIRECTS_MAX 5
#define TOKEN_MAX 512
#define CONNECT_TIMEOUT_S 30
/* No byte for so long ends a request; HF_HUB_DOWNLOAD_TIMEOUT changes it. */
#define SILENCE_TIMEOUT_S 60
/* In a row without a byte more. The first pause is a second, each later one twice as long. */
#define ATTEMPTS_MAX 5
#define LISTING_BYTES_MAX (16u << 20)

/* What the head of an answer told. */
struct fetch_head {
    char commit[64];
    char etag[128];
    char linked_etag[128]; /* of a large file: its SHA-256 */
    uint64_t size;
    uint64_t linked_size;
    uint64_t whole_size; /* of which a part came */
};

struct fetch {
    const struct fetch_config *config;
    CURL *curl;
    struct curl_slist *fields;
    char endpoint[URL_MAX / 2];
    char commit[64];
    long silence_s;

    /* of the request under way */
    struct fetch_head told;
    char said[CURL_ERROR_SIZE];
    const char *file;
    uint64_t begun; /* bytes that were there before */
    FILE *to;
    struct buf *text;
};

/* --- the environment -------------------------------------------------------------------------- */

static const char *environment_of(const char *name)
{
    const char *value = getenv(name);
    return value == NULL || value[0] == '\0' ? NULL : value;
}

static bool is_on(const char *name)
{
    const char *value = environment_of(name);
    return value != NULL && (strcmp(value, "1") == 0 || strcasecmp(value, "true") == 0 ||
                             strcasecmp(value, "yes") == 0 || strcasecmp(value, "on") == 0);
}

/* The file that a login leaves. */
static void token_path(char *out, size_t out_len)
{
    const char *path = environment_of("HF_TOKEN_PATH");
    const char *home = environment_of("HF_HOME");
    const char *cache = environment_of("XDG_CACHE_HOME");
    const char *user = environment_of("HOME");
    if (path != NULL) {
        (void)snprintf(out, out_len, "%s", path);
    } else if (home != NULL) {
        (void)snprintf(out, out_len, "%s/token", home);
    } else if (cache != NULL) {
        (void)snprintf(out, out_len, "%s/huggingface/token", cache);
    } else {
        (void)snprintf(out, out_len, "%s/.cache/huggingface/token", user == NULL ? "" : user);
    }
}

static void find_token(char out[TOKEN_MAX])
{
    const char *token = environment_of("HF_TOKEN");
    token = token == NULL ? environment_of("HUGGING_FACE_HUB_TOKEN") : token;
    out[0] = '\0';
    if (token != NULL) {
        (void)snprintf(out, TOKEN_MAX, "%s", token);
    } else if (!is_on("HF_HUB_DISABLE_IMPLICIT_TOKEN")) {
        char path[DISK_PATH_MAX];
        token_path(path, sizeof(path));
        FILE *file = fopen(path, "re");
        if (file != NULL) {
            if (fgets(out, TOKEN_MAX, file) == NULL) {
                out[0] = '\0';
            }
            fclose(file);
        }
    }
    out[strcspn(out, " \t\r\n")] = '\0';
}

/* libcurl itself looks at none of these. */
static const char *certificates(void)
{
    static const char *const names[] = { "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE", "SSL_CERT_FILE" };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (environment_of(names[i]) != NULL) {
            return environment_of(names[i]);
        }
    }
    return NULL;
}

/* --- libcurl's callbacks ---------------------------------------------------------------------- */

/* The value of a field of this name; NULL for another field. */
static const char *value_of(const char *line, size_t len, const char *name, size_t *value_len)
{
    const size_t name_len = strlen(name);
    if (len <= name_len || strncasecmp(line, name, name_len) != 0 || line[name_len] != ':') {
        return NULL;
    }
    const char *value = line + name_len + 1;
    const char *end = line + len;
    while (value < end && (*value == ' ' || *value == '"')) {
        value++;
    }
    while (end > value &&
           (end[-1] == '\r' || end[-1] == '\n' || end[-1] == ' ' || end[-1] == '"')) {
        end--;
    }
    *value_len = (size_t)(end - value);
    return value;
}

static void take_text(const char *line, size_t len, const char *name, char *out, size_t out_len)
{
    size_t n = 0;
    const char *value = value_of(line, len, name, &n);
    if (value != NULL) {
        (void)snprintf(out, out_len, "%.*s", (int)n, value);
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
    struct fetch_head *told = &((struct fetch *)arg)->told;
    const size_t len = size * n;
    char range[64] = "";
    if (len >= 5 && memcmp(line, "HTTP/", 5) == 0) {
        *told = (struct fetch_head){ .size = 0 }; /* another answer begins */
    }
    take_text(line, len, "x-repo-commit", told->commit, sizeof(told->commit));
    take_text(line, len, "etag", told->etag, sizeof(told->etag));
    take_text(line, len, "x-linked-etag", told->linked_etag, sizeof(told->linked_etag));
    take_number(line, len, "content-length", &told->size);
    take_number(line, len, "x-linked-size", &told->linked_size);
    take_text(line, len, "content-range", range, sizeof(range));
    if (strchr(range, '/') != NULL) {
        told->whole_size = strtoull(strchr(range, '/') + 1, NULL, 10);
    }
    return len;
}

static size_t on_bytes(char *data, size_t size, size_t n, void *arg)
{
    struct fetch *f = arg;
    if (f->to != NULL) {
        return fwrite(data, size, n, f->to);
    }
    return f->text == NULL || buf_append(f->text, data, size * n) == SHOAL_OK ? size * n : 0;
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
    *status = 0;
    (void)curl_easy_setopt(f->curl, CURLOPT_URL, url);
    const CURLcode code = curl_easy_perform(f->curl);
    (void)curl_easy_getinfo(f->curl, CURLINFO_RESPONSE_CODE, status);
    switch (code) {
    case CURLE_OK: return SHOAL_OK;
    case CURLE_OUT_OF_MEMORY: return SHOAL_ENOMEM;
    case CURLE_ABORTED_BY_CALLBACK: return err_set(why, SHOAL_ECANCELED, "given up");
    case CURLE_WRITE_ERROR:
        return f->to != NULL ? err_errno(why, errno, "writing %s", f->file)
                             : err_set(why, SHOAL_ETOOBIG, "the hub's answer is too long");
    default:
        return err_set(why, SHOAL_EUNAVAILABLE, "%s: %s", f->endpoint,
                       f->said[0] != '\0' ? f->said : curl_easy_strerror(code));
    }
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

static const char *revision_of(const struct fetch *f)
{
    if (f->commit[0] != '\0') {
        return f->commit;
    }
    return f->config->revision == NULL ? "main" : f->config->revision;
}

static enum shoal_err print_url(const struct fetch *f, const char *file, char out[URL_MAX])
{
    const int n = snprintf(out, URL_MAX, "%s/%s/resolve/%s/%s", f->endpoint, f->config->repository,
                           revision_of(f), file);
    return n > 0 && n < URL_MAX ? SHOAL_OK : SHOAL_ETOOBIG;
}

/* Some mirrors know no request for the head alone. The first byte has the same head, and the whole
 * length behind its place: "bytes 0-0/1234". */
static enum shoal_err ask_first_byte(struct fetch *f, const char *url, long *status,
                                     struct errbuf *why)
{
    struct buf byte;
    buf_init(&byte, LISTING_BYTES_MAX);
    f->text = &byte;
    (void)curl_easy_setopt(f->curl, CURLOPT_RANGE, "0-0");
    const enum shoal_err rc = perform(f, url, status, why);
    (void)curl_easy_setopt(f->curl, CURLOPT_RANGE, NULL);
    f->text = NULL;
    buf_release(&byte);
    f->told.size = f->told.whole_size > 0 ? f->told.whole_size : f->told.size;
    return rc;
}

/* Asks for the head alone. A renamed repository leads on within the hub; what leads elsewhere is
 * the file itself, of which the hub has told all there is to know. */
static enum shoal_err ask_head(struct fetch *f, const char *file, struct errbuf *why)
{
    char url[URL_MAX];
    long status = 0;
    enum shoal_err rc = print_url(f, file, url);
    (void)curl_easy_setopt(f->curl, CURLOPT_NOBODY, 1L);
    (void)curl_easy_setopt(f->curl, CURLOPT_FOLLOWLOCATION, 0L);
    for (int i = 0; rc == SHOAL_OK && i < REDIRECTS_MAX; i++) {
        const char *next = NULL;
        rc = perform(f, url, &status, why);
        if (rc != SHOAL_OK || status < 300 || status >= 400) {
            break;
        }
        (void)curl_easy_getinfo(f->curl, CURLINFO_REDIRECT_URL, &next);
        const size_t len = strlen(f->endpoint);
        if (f->told.linked_etag[0] != '\0' || next == NULL ||
            strncmp(next, f->endpoint, len) != 0 || next[len] != '/') {
            status = 200;
            break;
        }
        (void)snprintf(url, sizeof(url), "%s", next);
    }
    (void)curl_easy_setopt(f->curl, CURLOPT_NOBODY, 0L);
    (void)curl_easy_setopt(f->curl, CURLOPT_HTTPGET, 1L);
    (void)curl_easy_setopt(f->curl, CURLOPT_FOLLOWLOCATION, 1L);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (status == 404 || status == 405 || status == 501) {
        rc = ask_first_byte(f, url, &status, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return judge_status(f, status, file, why);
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
    if (status >= 400 && status < 500 && status != 408 && status != 429) {
        return judge_status(f, status, f->file, why);
    }
    return rc;
}

/* False when the caller gives up meanwhile, of which it is asked every second. */
static bool pause_for(const struct fetch *f, unsigned seconds)
{
    const struct clock *clock = f->config->clock;
    bool going = true;
    for (unsigned i = 0; going && i < seconds; i++) {
        clock_pause_until(clock, clock_mono_ns(clock) + UINT64_C(1000000000));
        going = f->config->progress == NULL ||
                f->config->progress(f->config->arg, f->file, f->begun, 0);
    }
    return going;
}

/* Until it has its size. What a broken connection left is gone on with. */
static enum shoal_err download(struct fetch *f, const char *url, const char *partial, uint64_t size,
                               struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    for (int attempt = 0; size_of(partial) < size; attempt++) {
        bool more = false;
        if (attempt > 0 && !pause_for(f, 1u << (attempt - 1))) {
            return err_set(why, SHOAL_ECANCELED, "given up");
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

static enum shoal_err fetch_to(struct fetch *f, const char *file, const char *path,
                               struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    char url[URL_MAX];
    char partial[DISK_PATH_MAX];
    enum shoal_err rc = ask_head(f, file, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (f->commit[0] == '\0') {
        (void)snprintf(f->commit, sizeof(f->commit), "%s", f->told.commit);
    }
    const struct fetch_head told = f->told;
    const char *etag = told.linked_etag[0] != '\0' ? told.linked_etag : told.etag;
    const uint64_t size = told.linked_size > 0 ? told.linked_size : told.size;
    if (digest_is_hex(etag) && check_file(path, size, etag, NULL) == SHOAL_OK) {
        return SHOAL_OK; /* it is here, and still what the hub has */
    }
    /* What was begun of another version is left alone. */
    const int n = snprintf(partial, sizeof(partial), "%s.%.8s.partial", path, etag);
    rc = n > 0 && (size_t)n < sizeof(partial) ? print_url(f, file, url) : SHOAL_ETOOBIG;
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

static enum shoal_err set_up(struct fetch *f)
{
    char token[TOKEN_MAX];
    char field[TOKEN_MAX + 32];
    const char *endpoint = environment_of("HF_ENDPOINT");
    const char *silence = environment_of("HF_HUB_DOWNLOAD_TIMEOUT");
    (void)snprintf(f->endpoint, sizeof(f->endpoint), "%s", endpoint == NULL ? ENDPOINT : endpoint);
    for (size_t len = strlen(f->endpoint); len > 0 && f->endpoint[len - 1] == '/'; len--) {
        f->endpoint[len - 1] = '\0';
    }
    f->silence_s = silence == NULL ? 0 : strtol(silence, NULL, 10);
    f->silence_s = f->silence_s > 0 ? f->silence_s : SILENCE_TIMEOUT_S;
    f->curl = curl_easy_init();
    f->fields = curl_slist_append(NULL, "Accept-Encoding: identity"); /* sizes are those of files */
    find_token(token);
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
    (void)curl_easy_setopt(c, CURLOPT_PROTOCOLS_STR, "http,https");
    (void)curl_easy_setopt(c, CURLOPT_REDIR_PROTOCOLS_STR,
                           strncmp(f->endpoint, "https:", 6) == 0 ? "https" : "http,https");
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
    if (certificates() != NULL) {
        (void)curl_easy_setopt(c, CURLOPT_CAINFO, certificates());
    }
    return SHOAL_OK;
}

enum shoal_err fetch_open(const struct fetch_config *config, struct fetch **out, struct errbuf *why)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    *out = NULL;
    if (is_on("HF_HUB_OFFLINE")) {
        return err_set(why, SHOAL_EUNAVAILABLE, "%s is not here, and HF_HUB_OFFLINE is set",
                       config->repository);
    }
    (void)pthread_once(&once, global_init);
    struct fetch *f = mem_calloc(1, sizeof(*f));
    if (f == NULL) {
        return SHOAL_ENOMEM;
    }
    f->config = config;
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
    rc = fetch_to(f, file, path, why);
    f->file = NULL;
    return rc;
}

enum shoal_err fetch_listing(struct fetch *f, struct buf *out, struct errbuf *why)
{
    char url[URL_MAX];
    long status = 0;
    const int n = snprintf(url, sizeof(url), "%s/api/models/%s/revision/%s", f->endpoint,
                           f->config->repository, revision_of(f));
    if (n < 0 || (size_t)n >= sizeof(url)) {
        return SHOAL_ETOOBIG;
    }
    f->text = out;
    const enum shoal_err rc = perform(f, url, &status, why);
    f->text = NULL;
    return rc == SHOAL_OK ? judge_status(f, status, "list of files", why) : rc;
}
