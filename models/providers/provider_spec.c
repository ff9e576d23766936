#include "models/providers/provider_spec.h"

#include <ctype.h>
#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SPACES " \t\r\n"
#define BATCH_LEN_DEFAULT 32
#define API_VERSION "api-version="
#define SPEC_TEXT_MAX 4096

const enum model_kind provider_kinds[PROVIDER_KINDS_LEN] = { MODEL_GENERATOR, MODEL_EMBEDDER,
                                                             MODEL_RERANKER };

/* --- the URL ---------------------------------------------------------------------------------- */

/* A part that the URL lacks is empty. Returns false if the part does not fit. */
static bool copy_part(CURLU *url, CURLUPart part, unsigned flags, char *out, size_t size)
{
    char *text = NULL;
    (void)curl_url_get(url, part, &text, flags);
    const int len = snprintf(out, size, "%s", text == NULL ? "" : text);
    curl_free(text);
    return len >= 0 && (size_t)len < size;
}

struct url_parts {
    char scheme[8], host[128], port[8], path[PROVIDER_URL_MAX], user[255], password[255];
    char query[64];
};

static bool split_url(const char *text, struct url_parts *out)
{
    CURLU *url = curl_url();
    const bool fits =
        url != NULL && curl_url_set(url, CURLUPART_URL, text, 0) == CURLUE_OK &&
        copy_part(url, CURLUPART_SCHEME, 0, out->scheme, sizeof(out->scheme)) &&
        copy_part(url, CURLUPART_HOST, 0, out->host, sizeof(out->host)) &&
        copy_part(url, CURLUPART_PORT, 0, out->port, sizeof(out->port)) &&
        copy_part(url, CURLUPART_PATH, 0, out->path, sizeof(out->path)) &&
        copy_part(url, CURLUPART_QUERY, 0, out->query, sizeof(out->query)) &&
        copy_part(url, CURLUPART_USER, CURLU_URLDECODE, out->user, sizeof(out->user)) &&
        copy_part(url, CURLUPART_PASSWORD, CURLU_URLDECODE, out->password, sizeof(out->password));
    curl_url_cleanup(url);
    return fits && (strcmp(out->scheme, "http") == 0 || strcmp(out->scheme, "https") == 0);
}

/* Returns whether a part of the path is a version, as in /v1 or /v1beta/openai. */
static bool has_version(const char *path)
{
    for (const char *at = strstr(path, "/v"); at != NULL; at = strstr(at + 1, "/v")) {
        if (isdigit((unsigned char)at[2])) {
            return true;
        }
    }
    return false;
}

/* Any other query may be a key, which does not belong on a command line. */
static bool is_api_version(const char *query)
{
    return strncmp(query, API_VERSION, strlen(API_VERSION)) == 0 && strchr(query, '&') == NULL;
}

static enum shoal_err take_url(const char *text, struct provider_spec *out, struct errbuf *why)
{
    struct url_parts u;
    if (strchr(text, '#') != NULL || !split_url(text, &u) || strchr(u.path, '@') != NULL ||
        (strchr(text, '?') != NULL && !is_api_version(u.query))) {
        return err_set(why, SHOAL_EINVAL,
                       "it must begin with a URL such as http://localhost:11434, without a query "
                       "other than api-version");
    }
    memcpy(out->query, u.query, strlen(u.query) + 1);
    for (size_t len = strlen(u.path); len > 0 && u.path[len - 1] == '/'; len--) {
        u.path[len - 1] = '\0';
    }
    const bool is_whole = has_version(u.path) || (u.query[0] != '\0' && u.path[0] != '\0');
    const char *colon = u.port[0] != '\0' ? ":" : "";
    const int len = snprintf(out->url, sizeof(out->url), "%s://%s%s%s%s%s", u.scheme, u.host, colon,
                             u.port, u.path, is_whole ? "" : "/v1");
    if (len < 0 || (size_t)len >= sizeof(out->url)) {
        return err_set(why, SHOAL_EINVAL, "the URL is longer than %d bytes", PROVIDER_URL_MAX);
    }
    (void)snprintf(out->name, sizeof(out->name), "%.*s%s%.5s", PROVIDER_NAME_MAX - 6, u.host, colon,
                   u.port);
    if (u.user[0] != '\0' || u.password[0] != '\0') {
        (void)snprintf(out->login, sizeof(out->login), "%s:%s", u.user, u.password);
    }
    out->is_loopback = strcmp(u.host, "localhost") == 0 || strcmp(u.host, "[::1]") == 0 ||
                       (strncmp(u.host, "127.", 4) == 0 &&
                        u.host[strspn(u.host, "0123456789.")] == '\0');
    return SHOAL_OK;
}

/* --- settings --------------------------------------------------------------------------------- */

struct spec_setting {
    const char *key;
    char *text; /* NULL: it is a number */
    uint32_t *number;
    size_t max; /* the text's size, or the highest number */
};

static enum shoal_err take_value(const struct spec_setting *s, const char *value,
                                 struct errbuf *why)
{
    if (s->text != NULL) {
        if (value[0] == '\0' || strlen(value) >= s->max) {
            return err_set(why, SHOAL_EINVAL, "%s: give 1 to %zu bytes", s->key, s->max - 1);
        }
        memcpy(s->text, value, strlen(value) + 1);
        return SHOAL_OK;
    }
    char *end = NULL;
    const unsigned long long number = strtoull(value, &end, 10);
    if (!isdigit((unsigned char)value[0]) || *end != '\0' || number == 0 || number > s->max) {
        return err_set(why, SHOAL_EINVAL, "%s: give a whole number from 1 to %zu", s->key, s->max);
    }
    *s->number = (uint32_t)number;
    return SHOAL_OK;
}

static bool is_field_name(const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if (!isalnum((unsigned char)text[i]) && text[i] != '-' && text[i] != '_') {
            return false;
        }
    }
    return len > 0;
}

static enum shoal_err take_header(const char *field, struct provider_spec *out, struct errbuf *why)
{
    const size_t name_len = strcspn(field, ":");
    const size_t used = strlen(out->headers);
    if (!is_field_name(field, name_len) || strlen(field) < name_len + 2 ||
        used + strlen(field) + 2 > sizeof(out->headers)) {
        return err_set(why, SHOAL_EINVAL, "header: give NAME:VALUE, and less than %zu bytes in all",
                       sizeof(out->headers));
    }
    const size_t len = slice_put(out->headers, sizeof(out->headers), used, slice_from_str(field));
    (void)slice_put(out->headers, sizeof(out->headers), len, SLICE_LIT("\n"));
    return SHOAL_OK;
}

static enum shoal_err take_setting(const char *text, struct provider_spec *out, struct errbuf *why)
{
    const struct spec_setting settings[] = {
        { "name", out->name, NULL, sizeof(out->name) },
        { "zone", out->zone, NULL, sizeof(out->zone) },
        { "key-env", out->key_env, NULL, sizeof(out->key_env) },
        { "key-file", out->key_file, NULL, sizeof(out->key_file) },
        { "key-header", out->key_header, NULL, sizeof(out->key_header) },
        { "query", out->query, NULL, sizeof(out->query) },
        { "generator", out->defaults[0], NULL, sizeof(out->defaults[0]) },
        { "embedder", out->defaults[1], NULL, sizeof(out->defaults[1]) },
        { "reranker", out->defaults[2], NULL, sizeof(out->defaults[2]) },
        { "context", NULL, &out->context, UINT32_MAX },
        { "billions", NULL, &out->billions, UINT16_MAX },
        { "batch", NULL, &out->batch_len, PROVIDER_BATCH_LEN_MAX },
        { "timeout", NULL, &out->silence_s, 3600 },
    };
    const struct slice key = slice_make(text, strcspn(text, "="));
    if (text[key.len] == '=' && slice_is(key, "header")) {
        return take_header(text + key.len + 1, out, why);
    }
    for (size_t i = 0; i < sizeof(settings) / sizeof(settings[0]); i++) {
        if (text[key.len] == '=' && slice_is(key, settings[i].key)) {
            return take_value(&settings[i], text + key.len + 1, why);
        }
    }
    return err_set(why, SHOAL_EINVAL,
                   "a setting is not known; there are name=, zone=, key-env=, key-file=, "
                   "key-header=, header=, query=, generator=, embedder=, reranker=, context=, "
                   "billions=, batch= and timeout=");
}

static enum shoal_err parse_spec(struct slice spec, struct provider_spec *out, struct errbuf *why)
{
    char text[SPEC_TEXT_MAX];
    char *rest = text;
    if (spec.len >= sizeof(text)) {
        return err_set(why, SHOAL_EINVAL, "it is longer than %d bytes", SPEC_TEXT_MAX - 1);
    }
    (void)slice_put(text, sizeof(text), 0, spec);
    *out = (struct provider_spec){ .batch_len = BATCH_LEN_DEFAULT };
    TRY(take_url(strsep(&rest, ","), out, why));
    while (rest != NULL) {
        TRY(take_setting(strsep(&rest, ","), out, why));
    }
    if ((out->login[0] != '\0') + (out->key_env[0] != '\0') + (out->key_file[0] != '\0') > 1) {
        return err_set(why, SHOAL_EINVAL,
                       "give only one of key-env, key-file and a password in the URL");
    }
    if (out->key_header[0] != '\0' && (!is_field_name(out->key_header, strlen(out->key_header)) ||
                                       (out->key_env[0] == '\0' && out->key_file[0] == '\0'))) {
        return err_set(why, SHOAL_EINVAL,
                       "key-header: give the name of a header field, and key-env or key-file");
    }
    if (out->zone[0] != '\0' && zone_check_name(slice_from_str(out->zone), why) != SHOAL_OK) {
        return err_prefix(why, SHOAL_EINVAL, "zone");
    }
    for (size_t k = 0; k < PROVIDER_KINDS_LEN; k++) {
        if (strlen(out->defaults[k]) + 1 + strlen(out->name) > MODEL_NAME_MAX) {
            return err_set(why, SHOAL_EINVAL, "%s: with the provider's name it is over %d bytes",
                           model_kind_word(provider_kinds[k]), MODEL_NAME_MAX);
        }
    }
    return strpbrk(out->name, "@/") == NULL
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL, "name: it must have neither @ nor /");
}

enum shoal_err provider_specs_parse(const char *text, struct provider_spec *out, size_t *len,
                                    struct errbuf *why)
{
    *len = 0;
    if (text == NULL || strcmp(text, "off") == 0) {
        return SHOAL_OK;
    }
    for (text += strspn(text, SPACES); *text != '\0'; text += strspn(text, SPACES)) {
        if (*len == PROVIDER_SPECS_MAX) {
            return err_set(why, SHOAL_EINVAL, "more than %d providers", PROVIDER_SPECS_MAX);
        }
        const struct slice spec = slice_make(text, strcspn(text, SPACES));
        TRY_PREFIX(parse_spec(spec, &out[*len], why), why, "provider %zu", *len + 1);
        for (size_t i = 0; i < *len; i++) {
            if (strcmp(out[i].name, out[*len].name) == 0) {
                return err_set(
                    why, SHOAL_EINVAL,
                    "two providers are called %s; tell them apart by name=", out[i].name);
            }
        }
        text += spec.len;
        ++*len;
    }
    return SHOAL_OK;
}
