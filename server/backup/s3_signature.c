#include "server/backup/s3_signature.h"

#include "base/base64.h"
#include "base/digest.h"
#include "base/order.h"
#include "base/scan.h"
#include "base/scope.h"

#include <gnutls/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define ALGORITHM "AWS4-HMAC-SHA256"
#define FIELDS_MAX 7
#define MD5_LEN 16
#define DATE_LEN 8 /* of the day in "20130524T000000Z" */

struct signer {
    const struct s3_signed *request;
    char time[sizeof("20130524T000000Z")];
    char scope[S3_REGION_MAX + 32];
    char body_sum[DIGEST_HEX_LEN + 1];
    const char *path;
    struct buf text;                /* holds the fields, each with a terminator */
    const char *fields[FIELDS_MAX]; /* "name:value", sorted */
    size_t len;
};

static void add_field(struct signer *s, const char *name, struct slice value)
{
    (void)buf_append_str(&s->text, name);
    (void)buf_append_slice(&s->text, line_trim(value));
    (void)buf_append_char(&s->text, '\0');
}

/* A bucket with Object Lock demands one of these fields. Every store knows the first, but GnuTLS
 * refuses MD5 in FIPS mode. */
static void add_checksum(struct signer *s, struct slice body)
{
    uint8_t sum[DIGEST_LEN];
    char text[BASE64_LEN(DIGEST_LEN)];
    const bool has_md5 = gnutls_hash_fast(GNUTLS_DIG_MD5, body.data, body.len, sum) >= 0;
    const size_t len = has_md5 ? MD5_LEN : DIGEST_LEN;
    if (!has_md5) {
        digest_raw(body, sum);
    }
    base64_encode_to(slice_make(sum, len), text);
    add_field(
        s, has_md5 ? "content-md5:" : "x-amz-checksum-sha256:", slice_make(text, BASE64_LEN(len)));
}

static enum shoal_err list_fields(struct signer *s)
{
    const struct s3_signed *r = s->request;
    const char *scheme_end = strstr(r->url, "://");
    const char *host = scheme_end == NULL ? r->url : scheme_end + strlen("://");
    s->path = host + strcspn(host, "/");
    add_field(s, "content-type:", SLICE_LIT("application/octet-stream"));
    add_field(s, "host:", slice_make(host, (size_t)(s->path - host)));
    add_field(s, "x-amz-content-sha256:", slice_from_str(s->body_sum));
    add_field(s, "x-amz-date:", slice_from_str(s->time));
    if (r->keys->token[0] != '\0') {
        add_field(s, "x-amz-security-token:", slice_from_str(r->keys->token));
    }
    if (r->body.data != NULL) {
        add_checksum(s, r->body);
    }
    if (r->field != NULL) {
        add_field(s, "", slice_from_str(r->field));
    }
    TRY(s->text.failed);
    for (size_t at = 0; at < s->text.len; at += strlen(s->text.data + at) + 1) {
        s->fields[s->len++] = s->text.data + at;
    }
    qsort((void *)s->fields, s->len, sizeof(s->fields[0]), order_str);
    return SHOAL_OK;
}

static void put_names(const struct signer *s, struct buf *out)
{
    for (size_t i = 0; i < s->len; i++) {
        (void)buf_printf(out, "%s%.*s", i == 0 ? "" : ";", (int)strcspn(s->fields[i], ":"),
                         s->fields[i]);
    }
}

/* Uses `room` for the canonical request, and for the secret. */
static void compute_signature(const struct signer *s, struct buf *room, uint8_t out[DIGEST_LEN])
{
    const size_t path_len = strcspn(s->path, "?");
    char sum[DIGEST_HEX_LEN + 1];
    char text[sizeof(ALGORITHM) + sizeof(s->time) + sizeof(s->scope) + sizeof(sum)];
    (void)buf_printf(room, "%s\n%.*s\n%s\n", s->request->method, (int)path_len, s->path,
                     s->path + path_len + (s->path[path_len] == '?'));
    for (size_t i = 0; i < s->len; i++) {
        (void)buf_printf(room, "%s\n", s->fields[i]);
    }
    (void)buf_append_char(room, '\n');
    put_names(s, room);
    (void)buf_printf(room, "\n%s", s->body_sum);
    digest_of(room->data, room->len, sum);
    (void)snprintf(text, sizeof(text), ALGORITHM "\n%s\n%s\n%s", s->time, s->scope, sum);

    room->len = 0;
    (void)buf_printf(room, "AWS4%s", s->request->keys->secret);
    digest_keyed(buf_slice(room), slice_make(s->time, DATE_LEN), out);
    const char *const steps[] = { s->request->region, "s3", "aws4_request", text };
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        uint8_t key[DIGEST_LEN];
        memcpy(key, out, sizeof(key));
        digest_keyed(slice_make(key, sizeof(key)), slice_from_str(steps[i]), out);
    }
    room->len = 0;
}

static enum shoal_err put_fields(const struct signer *s, struct buf *out)
{
    uint8_t signature[DIGEST_LEN];
    compute_signature(s, out, signature);
    (void)buf_printf(out, "Authorization: " ALGORITHM " Credential=%s/%s, SignedHeaders=",
                     s->request->keys->key, s->scope);
    put_names(s, out);
    (void)buf_append_str(out, ", Signature=");
    for (size_t i = 0; i < sizeof(signature); i++) {
        (void)buf_printf(out, "%02x", signature[i]);
    }
    for (size_t i = 0; i < s->len; i++) {
        (void)buf_printf(out, "\n%s", s->fields[i]);
    }
    return out->failed;
}

enum shoal_err s3_sign(const struct s3_signed *request, struct buf *out)
{
    struct signer s = { .request = request, .text = buf_make(S3_FIELDS_BYTES_MAX) };
    struct tm utc;
    const time_t seconds = (time_t)(request->wall_ns / UINT64_C(1000000000));
    (void)strftime(s.time, sizeof(s.time), "%Y%m%dT%H%M%SZ", gmtime_r(&seconds, &utc));
    (void)snprintf(s.scope, sizeof(s.scope), "%.*s/%s/s3/aws4_request", DATE_LEN, s.time,
                   request->region);
    digest_of(request->body.data, request->body.len, s.body_sum);
    const enum shoal_err rc = list_fields(&s) == SHOAL_OK ? put_fields(&s, out) : s.text.failed;
    buf_release(&s.text);
    return rc;
}
