/* A bucket as an origin, by ListObjectsV2 and GetObject. The client is that of the backups. */
#include "base/scan.h"
#include "rag/source/origin/remote.h"
#include "server/backup/s3_credentials.h"
#include "shard/field/datetime.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#define PAGE_BYTES_MAX (16U << 20)
#define KEY_BYTES_MAX 4096

static struct slice prefix_of(const struct remote_origin *r)
{
    const char *slash = strchr(r->place.address + strlen(SOURCE_S3), '/');
    return slice_from_str(slash == NULL ? "" : slash + 1);
}

/* Older versions of libcurl sign a target as it stands, so it must have the canonical form. */
static void append_escaped(struct buf *out, struct slice text, bool keeps_slashes)
{
    for (size_t i = 0; i < text.len; i++) {
        const unsigned char c = (unsigned char)text.data[i];
        const bool is_plain = (c < 128 && isalnum(c)) || (c != 0 && strchr("-._~", c) != NULL) ||
                              (c == '/' && keeps_slashes);
        (void)buf_printf(out, is_plain ? "%c" : "%%%02X", c);
    }
}

/* Returns the ASCII character that the entity at `text` stands for, or -1. */
static int read_entity(const char *text)
{
    static const char *const names[] = { "&amp;", "&lt;", "&gt;", "&quot;", "&apos;" };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (strncmp(text, names[i], strlen(names[i])) == 0) {
            return (unsigned char)"&<>\"'"[i];
        }
    }
    if (text[1] != '#') {
        return -1;
    }
    char *end = NULL;
    const unsigned long c = text[2] == 'x' ? strtoul(text + 3, &end, 16)
                                           : strtoul(text + 2, &end, 10);
    return *end == ';' && c < 128 ? (int)c : -1;
}

/* Decodes an element's text. Returns an empty one if it is missing or malformed. */
static struct slice decode(const char *xml, const char *tag, bool is_url, char out[KEY_BYTES_MAX])
{
    const char *at = strstr(xml, tag);
    size_t len = 0;
    for (at = at == NULL ? "<" : at + strlen(tag); *at != '<'; at++) {
        int c = *at == '&' ? read_entity(at) : (unsigned char)*at;
        if (c <= 0 || len == KEY_BYTES_MAX) {
            return SLICE_LIT("");
        }
        if (*at == '&') {
            at += strcspn(at, ";");
        } else if (is_url && c == '%' && hex_value(at[1]) >= 0 && hex_value(at[2]) >= 0) {
            c = (hex_value(at[1]) * 16) + hex_value(at[2]);
            at += 2;
        } else if (is_url && c == '+') {
            c = ' ';
        }
        out[len++] = (char)c;
    }
    return slice_make(out, len);
}

static enum shoal_err refuse_listing(struct errbuf *why)
{
    return err_set(why, SHOAL_EIO, "the bucket's listing is incomplete or malformed");
}

/* It cuts the page into its entries. */
static enum shoal_err take_page(char *page, struct slice prefix, origin_take_fn *take, void *arg,
                                struct errbuf *why)
{
    const bool is_url = slice_is(s3_element(page, "<EncodingType>"), "url");
    const size_t skipped = prefix.len + (prefix.len > 0);
    char room[KEY_BYTES_MAX];
    for (char *at = strstr(page, "<Contents"); at != NULL; at = strstr(at, "<Contents")) {
        char *end = strstr(at, "</Contents>");
        if (end == NULL) {
            return refuse_listing(why);
        }
        *end = '\0';
        const struct slice key = decode(at, "<Key>", is_url, room);
        const struct slice tag = s3_element(at, "<ETag>");
        if (key.len == 0 || key.len < skipped || memcmp(key.data, prefix.data, prefix.len) != 0) {
            return refuse_listing(why);
        }
        const struct origin_entry entry = {
            .name = line_from(key, skipped),
            .version = tag.len > 0 ? tag : s3_element(at, "<LastModified>"),
            .bytes = strtoull(s3_element(at, "<Size>").data, NULL, 10),
            .modified_s = remote_seconds(s3_element(at, "<LastModified>")),
        };
        TRY(entry.name.len == 0 ? SHOAL_OK : take(arg, &entry));
        at = end + 1;
    }
    return SHOAL_OK;
}

static enum shoal_err get(const struct remote_origin *r, struct buf *target, struct buf *out,
                          struct errbuf *why)
{
    if (buf_cstr(target) == NULL) {
        return err_set(why, SHOAL_EINVAL, "the name is too long for S3");
    }
    const enum shoal_err rc = backup_store_s3_read(r->bucket, target->data, out, why);
    return out->failed == SHOAL_OK ? rc : err_set(why, out->failed, "%s", err_text(out->failed));
}

/* Replaces the token by that of the next page, which is empty after the last one. */
static enum shoal_err get_page(const struct remote_origin *r, char token[KEY_BYTES_MAX + 1],
                               struct buf *page, struct errbuf *why)
{
    char room[KEY_BYTES_MAX];
    SCOPED(buf_release) struct buf target = buf_make(S3_TARGET_MAX);
    (void)buf_append_str(&target, token[0] == '\0' ? "?" : "?continuation-token=");
    append_escaped(&target, slice_from_str(token), false);
    (void)buf_printf(&target, "%sencoding-type=url&list-type=2", token[0] == '\0' ? "" : "&");
    if (prefix_of(r).len > 0) {
        (void)buf_append_str(&target, "&prefix=");
        append_escaped(&target, prefix_of(r), false);
        (void)buf_append_str(&target, "%2F");
    }
    buf_reset(page);
    TRY(get(r, &target, page, why));
    const char *xml = buf_cstr(page);
    if (xml == NULL || strstr(xml, "</ListBucketResult>") == NULL) {
        return refuse_listing(why);
    }
    const bool is_last = slice_is(s3_element(xml, "<IsTruncated>"), "false");
    const struct slice next = decode(is_last ? "" : xml, "<NextContinuationToken>", false, room);
    if (!is_last && (next.len == 0 || slice_is(next, token))) {
        return refuse_listing(why);
    }
    (void)slice_put(token, KEY_BYTES_MAX + 1, 0, next);
    return SHOAL_OK;
}

static enum shoal_err list(struct origin *o, origin_take_fn *take, void *arg, struct errbuf *why)
{
    const struct remote_origin *r = (const struct remote_origin *)o;
    char token[KEY_BYTES_MAX + 1] = "";
    SCOPED(buf_release) struct buf page = buf_make(PAGE_BYTES_MAX);
    do {
        TRY(get_page(r, token, &page, why));
        TRY(take_page(page.data, prefix_of(r), take, arg, why));
    } while (token[0] != '\0');
    return SHOAL_OK;
}

static enum shoal_err fetch(struct origin *o, const char *name, uint64_t bytes_max, int fd,
                            struct errbuf *why)
{
    const struct remote_origin *r = (const struct remote_origin *)o;
    SCOPED(buf_release) struct buf target = buf_make(S3_TARGET_MAX);
    SCOPED(buf_release) struct buf bytes = buf_make(bytes_max);
    append_escaped(&target, prefix_of(r), true);
    (void)buf_append_str(&target, target.len > 0 ? "/" : "");
    append_escaped(&target, slice_from_str(name), true);
    TRY(get(r, &target, &bytes, why));
    for (size_t at = 0; at < bytes.len;) {
        const ssize_t written = write(fd, bytes.data + at, bytes.len - at);
        if (written < 0) {
            return err_errno(why, errno, "cannot keep a copy of it");
        }
        at += (size_t)written;
    }
    return SHOAL_OK;
}

enum shoal_err remote_open_s3(struct remote_origin *r, struct errbuf *why)
{
    char place[2 * S3_URL_MAX];
    const char *bucket = r->place.address + strlen(SOURCE_S3);
    const struct backup_store_config config = { .disk = disk_real(),
                                                .clock = r->clock,
                                                .rand = rand_system(),
                                                .cancel = r->cancel,
                                                .deadline_ns = &r->deadline_ns };
    const size_t len = slice_put(place, sizeof(place), 0, slice_make(bucket, strcspn(bucket, "/")));
    (void)slice_put(place, sizeof(place), len, r->place.options);
    r->deadline_ns = UINT64_MAX;
    r->origin = (struct origin){ .list = list, .fetch = fetch };
    return backup_store_s3(place, &config, &r->bucket, why);
}

int64_t remote_seconds(struct slice time)
{
    int64_t us = 0;
    return datetime_parse(time, &us) && us > 0 ? us / 1000000 : 0;
}

void remote_close(struct remote_origin *r)
{
    if (r->bucket != NULL) {
        r->bucket->ops->free(r->bucket);
    }
}
