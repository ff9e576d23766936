#include "server/backup/s3_credentials.h"

#include "base/http_transfer.h"
#include "base/json/json_codec.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/scan.h"
#include "base/scope.h"
#include "base/thread.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#define TEXT_MAX (1u << 20)
#define ARENA_MAX (8u << 20)
#define FETCH_MS 10000
/* A source that has failed, or has told no end of its keys, is asked again after this. */
#define REFRESH_S 60u
/* No keys fall due sooner than this. */
#define PAUSE_S 1u

struct s3_credentials {
    struct s3_config bucket; /* its texts lie in the arena */
    struct backup_store_config config;
    struct arena arena;
    struct mutex mutex; /* It is held while the source is asked, so that one caller asks for all. */
    /* guarded by mutex */
    struct s3_keys keys; /* zeros until the first are there */
    uint64_t due_ns;
};

/* What a source has said. All of it lies in the arena. */
struct key_fetch {
    const struct s3_credentials *of;
    struct arena arena;
    struct slice key;
    struct slice secret;
    struct slice token;
    struct slice expiration; /* as in RFC 3339; empty: not told */
};

/* Returns what stands before the first `mark`, and leaves in *rest what follows it. */
static struct slice cut(struct slice *rest, char mark)
{
    return line_trim(line_take(rest, mark));
}

static enum shoal_err read_file(struct key_fetch *f, const char *path, struct slice *out,
                                struct errbuf *why)
{
    const struct disk *disk = f->of->config.disk;
    SCOPED(buf_release) struct buf text = buf_make(TEXT_MAX);
    return disk->read_whole(disk->arg, path, &text, why) == SHOAL_OK
               ? buf_keep(&text, &f->arena, out)
               : SHOAL_EIO;
}

/* --- HTTP ------------------------------------------------------------------------------------- */

struct source_request {
    const char *method;
    const char *path;       /* follows the source's URL */
    const char *field_name; /* NULL: the request has no header field of its own */
    struct slice field;
    const char *form; /* the body of a POST */
};

static bool is_wanted(void *arg, const struct http_progress *so_far)
{
    (void)so_far;
    return !atomic_load(((const struct key_fetch *)arg)->of->config.cancel);
}

/* *out is terminated. */
static enum shoal_err ask(struct key_fetch *f, const struct source_request *x, struct slice *out,
                          struct errbuf *why)
{
    const struct s3_config *bucket = &f->of->bucket;
    char url[2 * S3_URL_MAX];
    SCOPED(buf_release) struct buf field = buf_make(TEXT_MAX);
    struct buf text = buf_make(TEXT_MAX);
    (void)snprintf(url, sizeof(url), "%s%s", bucket->origin, x->path);
    if (x->field_name != NULL) {
        struct slice lines = x->field;
        const struct slice value = cut(&lines, '\n');
        (void)buf_printf(&field, "%s: %.*s", x->field_name, (int)value.len, value.data);
    }
    struct http_transfer t = { .url = url,
                               .method = x->method,
                               .fields = buf_cstr(&field),
                               .body = slice_from_str(x->form),
                               /* The other endpoints are this machine's. */
                               .is_direct = bucket->source != S3_FROM_WEB_IDENTITY,
                               .ca_file = bucket->ca_bundle,
                               .timeout_ms = FETCH_MS,
                               .reply = &text,
                               .progress = is_wanted,
                               .arg = f };
    TRY_ALLOC(t.fields);
    const enum http_outcome outcome = http_transfer_run(&t);
    const enum shoal_err rc = buf_keep(&text, &f->arena, out);
    if (outcome != HTTP_REPLIED) {
        return err_set(why, SHOAL_EUNAVAILABLE, "%s", t.reason);
    }
    return t.status == 200
               ? rc
               : err_set(why, t.status == 429 || t.status >= 500 ? SHOAL_EUNAVAILABLE : SHOAL_EIO,
                         "it answered %ld", t.status);
}

/* --- the sources ------------------------------------------------------------------------------ */

static enum shoal_err from_file(struct key_fetch *f, struct errbuf *why)
{
    struct slice rest = SLICE_LIT("");
    bool is_ours = false;
    TRY(read_file(f, f->of->bucket.origin, &rest, why));
    while (rest.len > 0) {
        struct slice line = cut(&rest, '\n');
        if (line.len > 0 && line.data[0] == '[') {
            (void)cut(&line, '[');
            is_ours = slice_is(cut(&line, ']'), f->of->bucket.profile);
            continue;
        }
        const struct slice name = cut(&line, '=');
        if (is_ours && slice_is(name, "aws_access_key_id")) {
            f->key = line_trim(line);
        } else if (is_ours && slice_is(name, "aws_secret_access_key")) {
            f->secret = line_trim(line);
        } else if (is_ours && slice_is(name, "aws_session_token")) {
            f->token = line_trim(line);
        }
    }
    return f->key.len > 0
               ? SHOAL_OK
               : err_set(why, SHOAL_EIO, "the profile [%s] has no keys", f->of->bucket.profile);
}

struct slice s3_element(const char *xml, const char *tag)
{
    const char *at = strstr(xml, tag);
    return at == NULL ? SLICE_LIT("")
                      : line_trim(slice_make(at + strlen(tag), strcspn(at + strlen(tag), "<")));
}

static enum shoal_err from_web_identity(struct key_fetch *f, struct errbuf *why)
{
    const struct s3_config *bucket = &f->of->bucket;
    struct slice text = SLICE_LIT("");
    SCOPED(buf_release) struct buf form = buf_make(TEXT_MAX);
    TRY(read_file(f, bucket->token_file, &text, why));
    (void)buf_append_str(&form, "Action=AssumeRoleWithWebIdentity&Version=2011-06-15");
    http_form_add(&form, "RoleArn", slice_from_str(bucket->role));
    http_form_add(&form, "RoleSessionName", slice_from_str(bucket->session));
    http_form_add(&form, "WebIdentityToken", line_trim(text));
    const struct source_request x = { .method = "POST", .path = "", .form = buf_cstr(&form) };
    TRY_ALLOC(x.form);
    text = SLICE_LIT("");
    const enum shoal_err rc = ask(f, &x, &text, why);
    if (rc == SHOAL_ENOMEM) {
        return rc;
    }
    if (rc != SHOAL_OK) {
        const struct slice code = s3_element(text.data, "<Code>");
        return err_set(why, rc, "%s %.*s", err_why(why, rc), (int)code.len, code.data);
    }
    f->key = s3_element(text.data, "<AccessKeyId>");
    f->secret = s3_element(text.data, "<SecretAccessKey>");
    f->token = s3_element(text.data, "<SessionToken>");
    f->expiration = s3_element(text.data, "<Expiration>");
    return SHOAL_OK;
}

/* Containers and instances answer in the same form. */
static enum shoal_err ask_for_json(struct key_fetch *f, const struct source_request *x,
                                   struct errbuf *why)
{
    static const struct json_key keys[] = {
        { JSON_FIELD("AccessKeyId", struct key_fetch, key) },
        { JSON_FIELD("SecretAccessKey", struct key_fetch, secret) },
        { JSON_FIELD("Token", struct key_fetch, token) },
        { JSON_FIELD("Expiration", struct key_fetch, expiration) },
    };
    static const struct json_type type = { JSON_OBJECT_TYPE(struct key_fetch, keys) };
    struct slice text = SLICE_LIT("");
    TRY(ask(f, x, &text, why));
    const enum shoal_err rc = json_decode_text(&type, text, &f->arena, f, NULL);
    if (rc == SHOAL_EPARSE) {
        return err_set(why, SHOAL_EIO, "its answer is not JSON");
    }
    return rc == SHOAL_EPROTO ? SHOAL_OK : rc; /* What is no object has no keys. */
}

static enum shoal_err from_container(struct key_fetch *f, struct errbuf *why)
{
    const struct s3_config *bucket = &f->of->bucket;
    struct source_request x = { .method = "GET",
                                .path = "",
                                .field = slice_from_str(bucket->token) };
    if (bucket->token_file != NULL) {
        TRY(read_file(f, bucket->token_file, &x.field, why));
    }
    x.field_name = x.field.len > 0 ? "Authorization" : NULL;
    return ask_for_json(f, &x, why);
}

static enum shoal_err from_instance(struct key_fetch *f, struct errbuf *why)
{
    char path[S3_URL_MAX] = "/meta-data/iam/security-credentials/";
    struct slice roles = SLICE_LIT("");
    const struct source_request session = { .method = "PUT",
                                            .path = "/api/token",
                                            .field_name = "X-aws-ec2-metadata-token-ttl-seconds",
                                            .field = SLICE_LIT("60"),
                                            .form = "" };
    struct source_request x = { .method = "GET",
                                .path = path,
                                .field_name = "X-aws-ec2-metadata-token" };
    TRY(ask(f, &session, &x.field, why));
    TRY(ask(f, &x, &roles, why));
    (void)slice_put(path, sizeof(path), strlen(path), cut(&roles, '\n'));
    return ask_for_json(f, &x, why);
}

static enum shoal_err ask_source(struct key_fetch *f, struct errbuf *why)
{
    const struct s3_config *bucket = &f->of->bucket;
    switch (bucket->source) {
    case S3_FROM_WEB_IDENTITY: return from_web_identity(f, why);
    case S3_FROM_FILE: return from_file(f, why);
    case S3_FROM_CONTAINER: return from_container(f, why);
    case S3_FROM_INSTANCE: return from_instance(f, why);
    case S3_FROM_VARIABLES: break;
    }
    f->key = slice_from_str(bucket->key);
    f->secret = slice_from_str(bucket->secret);
    f->token = slice_from_str(bucket->token);
    return SHOAL_OK;
}

/* --- the keys --------------------------------------------------------------------------------- */

void s3_keys_release(struct s3_keys *keys)
{
    mem_free(keys->key);
    mem_free(keys->secret);
    mem_free(keys->token);
    *keys = (struct s3_keys){ .key = NULL };
}

/* It leaves *out alone on failure. */
static enum shoal_err make_keys(struct slice key, struct slice secret, struct slice token,
                                struct s3_keys *out, struct errbuf *why)
{
    if (key.len == 0 || secret.len == 0) {
        return err_set(why, SHOAL_EIO, "it has no keys");
    }
    struct s3_keys keys = { .key = mem_strndup(key.data, key.len),
                            .secret = mem_strndup(secret.data, secret.len),
                            .token = mem_strndup(token.len == 0 ? "" : token.data, token.len) };
    if (keys.key == NULL || keys.secret == NULL || keys.token == NULL) {
        s3_keys_release(&keys);
        return SHOAL_ENOMEM;
    }
    if (strpbrk(keys.key, "\r\n") != NULL || strpbrk(keys.token, "\r\n") != NULL) {
        s3_keys_release(&keys);
        return err_set(why, SHOAL_EIO, "its keys have a line break in them");
    }
    s3_keys_release(out);
    *out = keys;
    return SHOAL_OK;
}

static uint64_t seconds_until_due(const struct key_fetch *f)
{
    struct tm end = { 0 };
    if (f->of->bucket.source == S3_FROM_FILE) { /* It tells no end, and is cheap to read. */
        return PAUSE_S;
    }
    if (f->expiration.len == 0 || strptime(f->expiration.data, "%Y-%m-%dT%H:%M:%S", &end) == NULL) {
        return REFRESH_S;
    }
    const time_t left_s = timegm(&end) - (time_t)(clock_wall_ns(f->of->config.clock) / NS_PER_S);
    return left_s / 2 > (time_t)PAUSE_S ? (uint64_t)left_s / 2 : PAUSE_S;
}

static enum shoal_err refresh(struct s3_credentials *c, struct errbuf *why)
{
    struct key_fetch f = { .of = c };
    arena_init(&f.arena, ARENA_MAX);
    enum shoal_err rc = ask_source(&f, why);
    rc = rc != SHOAL_OK ? rc : make_keys(f.key, f.secret, f.token, &c->keys, why);
    const uint64_t due_s = rc == SHOAL_OK ? seconds_until_due(&f) : REFRESH_S;
    c->due_ns = clock_mono_ns(c->config.clock) + (due_s * NS_PER_S);
    arena_release(&f.arena);
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "no credentials from %s", c->bucket.origin);
}

enum shoal_err s3_credentials_get(struct s3_credentials *c, struct s3_keys *out, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    *out = (struct s3_keys){ .key = NULL };
    mutex_lock(&c->mutex);
    if (c->keys.key == NULL || clock_mono_ns(c->config.clock) >= c->due_ns) {
        rc = refresh(c, why);
    }
    if (c->keys.key != NULL) {
        if (rc != SHOAL_OK) {
            log_warn("the keys of the store were not renewed; the last ones stay in use",
                     LOG_ERR(rc, why));
            err_clear(why);
        }
        rc = make_keys(slice_from_str(c->keys.key), slice_from_str(c->keys.secret),
                       slice_from_str(c->keys.token), out, why);
    }
    mutex_unlock(&c->mutex);
    return rc;
}

static bool are_same(const struct s3_keys *a, const struct s3_keys *b)
{
    return strcmp(a->key, b->key) == 0 && strcmp(a->secret, b->secret) == 0 &&
           strcmp(a->token, b->token) == 0;
}

bool s3_credentials_renew(struct s3_credentials *c, const struct s3_keys *refused,
                          struct errbuf *why)
{
    struct errbuf cause = { 0 };
    mutex_lock(&c->mutex);
    const enum shoal_err rc = are_same(&c->keys, refused) ? refresh(c, &cause) : SHOAL_OK;
    const bool has_others = !are_same(&c->keys, refused);
    mutex_unlock(&c->mutex);
    if (rc != SHOAL_OK) {
        (void)err_set(why, SHOAL_EIO, "%s; %s", err_why(why, SHOAL_EIO), err_why(&cause, rc));
    }
    return has_others;
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err s3_credentials_new(const struct s3_config *bucket,
                                  const struct backup_store_config *config,
                                  struct s3_credentials **out)
{
    struct s3_credentials *c = mem_calloc(1, sizeof(*c));
    *out = NULL;
    if (c == NULL) {
        return SHOAL_ENOMEM;
    }
    c->bucket = *bucket;
    c->config = *config;
    arena_init(&c->arena, ARENA_MAX);
    mutex_init(&c->mutex);
    const char **texts[] = { &c->bucket.key,        &c->bucket.secret, &c->bucket.token,
                             &c->bucket.token_file, &c->bucket.role,   &c->bucket.session,
                             &c->bucket.ca_bundle };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        if (*texts[i] == NULL) {
            continue;
        }
        *texts[i] = arena_strndup(&c->arena, *texts[i], strlen(*texts[i]));
        if (*texts[i] == NULL) {
            s3_credentials_free(c);
            return SHOAL_ENOMEM;
        }
    }
    *out = c;
    return SHOAL_OK;
}

void s3_credentials_free(struct s3_credentials *c)
{
    if (c == NULL) {
        return;
    }
    s3_keys_release(&c->keys);
    arena_release(&c->arena);
    mutex_release(&c->mutex);
    mem_free(c);
}
