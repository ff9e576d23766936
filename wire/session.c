#include "wire/session.h"

#include "base/hash.h"
#include "base/scan.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define VERSION 1u
/* "-<shard>.<entry>" and "-<checksum>" at their longest. */
#define ENTRY_TEXT_MAX 34
#define CHECK_TEXT_MAX 9

void session_init(struct session *s)
{
    mutex_init(&s->mutex);
    s->cluster = 0;
    s->has_written = false;
    s->len = 0;
}

void session_release(struct session *s)
{
    mutex_release(&s->mutex);
}

void session_copy(struct session *to, struct session *from)
{
    mutex_lock(&from->mutex);
    to->cluster = from->cluster;
    to->len = from->len;
    memcpy(to->list, from->list, from->len * sizeof(from->list[0]));
    mutex_unlock(&from->mutex);
}

void session_forget(struct session *s)
{
    mutex_lock(&s->mutex);
    s->cluster = 0;
    s->len = 0;
    mutex_unlock(&s->mutex);
}

/* Where the shard is; s->len: nowhere. */
static size_t find(const struct session *s, uint64_t shard)
{
    size_t i = 0;
    while (i < s->len && s->list[i].shard != shard) {
        i++;
    }
    return i;
}

static void see(struct session *s, struct session_entry entry)
{
    size_t at = find(s, entry.shard);
    if (at < s->len && s->list[at].index > entry.index) {
        entry.index = s->list[at].index;
    }
    if (at == s->len && s->len < SESSION_SHARDS_MAX) {
        s->len++;
    } else if (at == s->len) {
        at--; /* the one that was seen longest ago makes room */
    }
    memmove(&s->list[1], &s->list[0], at * sizeof(s->list[0]));
    s->list[0] = entry;
}

void session_see(struct session *s, uint64_t shard, uint64_t index, bool written)
{
    mutex_lock(&s->mutex);
    s->has_written = s->has_written || written;
    see(s, (struct session_entry){ .shard = shard, .index = index });
    mutex_unlock(&s->mutex);
}

uint64_t session_seen(struct session *s, uint64_t shard)
{
    mutex_lock(&s->mutex);
    const size_t at = find(s, shard);
    const uint64_t index = at < s->len ? s->list[at].index : 0;
    mutex_unlock(&s->mutex);
    return index;
}

/* --- as a text -------------------------------------------------------------------------------- */

static uint32_t check(const char *text, size_t len)
{
    return (uint32_t)hash64(text, len);
}

void session_print(struct session *s, char out[SESSION_TEXT_MAX])
{
    size_t at = 0;
    out[0] = '\0';
    mutex_lock(&s->mutex);
    if (s->len > 0) {
        at = (size_t)snprintf(out, SESSION_TEXT_MAX, "%x-%" PRIx64, VERSION, s->cluster);
    }
    for (size_t i = 0; i < s->len && at + ENTRY_TEXT_MAX + CHECK_TEXT_MAX < SESSION_TEXT_MAX; i++) {
        at += (size_t)snprintf(out + at, SESSION_TEXT_MAX - at, "-%" PRIx64 ".%" PRIx64,
                               s->list[i].shard, s->list[i].index);
    }
    mutex_unlock(&s->mutex);
    if (at > 0) {
        (void)snprintf(out + at, SESSION_TEXT_MAX - at, "-%" PRIx32, check(out, at));
    }
}

/* Copies the text without its checksum, which must be right. */
static bool take_whole(struct slice text, char out[SESSION_TEXT_MAX])
{
    if (text.len == 0 || text.len >= SESSION_TEXT_MAX ||
        memchr(text.data, '\0', text.len) != NULL) {
        return false;
    }
    memcpy(out, text.data, text.len);
    out[text.len] = '\0';
    char *last = strrchr(out, '-');
    if (last == NULL) {
        return false;
    }
    *last = '\0';
    return strtoul(last + 1, NULL, 16) == check(out, (size_t)(last - out));
}

static enum shoal_err read_one(struct session *s, struct slice text, struct errbuf *why)
{
    char copy[SESSION_TEXT_MAX];
    struct session_entry list[SESSION_SHARDS_MAX];
    size_t len = 0;
    if (!take_whole(text, copy)) {
        return err_refuse(why, "the session is not as it was given: it is cut or changed");
    }
    char *at = copy;
    const unsigned long version = strtoul(at, &at, 16);
    const uint64_t cluster = *at == '-' ? strtoull(at + 1, &at, 16) : 0;
    for (; *at == '-' && len < SESSION_SHARDS_MAX; len++) {
        list[len].shard = strtoull(at + 1, &at, 16);
        list[len].index = *at == '.' ? strtoull(at + 1, &at, 16) : 0;
    }
    if (version != VERSION || *at != '\0') {
        return err_refuse(why, "the session is of another version; begin without it");
    }
    mutex_lock(&s->mutex);
    const bool fits = s->cluster == 0 || s->cluster == cluster;
    for (size_t i = fits ? len : 0; i > 0; i--) {
        see(s, list[i - 1]);
    }
    s->cluster = fits ? cluster : s->cluster;
    mutex_unlock(&s->mutex);
    return fits ? SHOAL_OK : err_set(why, SHOAL_ESESSION, SESSION_OTHER_CLUSTER);
}

enum shoal_err session_read(struct session *s, struct slice text, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    while (text.len > 0 && rc == SHOAL_OK) {
        struct slice one = line_take(&text, ',');
        while (line_begins(one, " ")) {
            one = line_from(one, 1);
        }
        rc = read_one(s, one, why);
    }
    return rc;
}

void session_go_on(struct session *s, struct slice text)
{
    enum shoal_err rc = session_read(s, text, NULL);
    if (rc == SHOAL_ESESSION) {
        session_forget(s);
        rc = session_read(s, text, NULL);
    }
    (void)rc;
}
