#include "wire/handshake.h"

#include "base/bytes.h"
#include "wire/frame.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* "SHLHELO1" */
#define HANDSHAKE_MAGIC UINT64_C(0x314f4c45484c4853)
#define HANDSHAKE_LEN 32u
#define HANDSHAKE_ZONED_LEN (HANDSHAKE_LEN + ZONE_NAME_MAX + 1)

struct address address_make(const char *url, const char *identity)
{
    struct address a;
    (void)snprintf(a.text, sizeof(a.text), "%s#%s", url, identity);
    return a;
}

/* A `#` in the path of an ipc:// URL is followed by a slash or by an ending, and begins no id. */
static const char *find_id(const char *address)
{
    const char *mark = strrchr(address, '#');
    return mark != NULL && strchr(mark, '/') == NULL && strchr(mark, '.') == NULL ? mark : NULL;
}

struct address address_in_zone(const char *address, const char *zone)
{
    struct address a;
    const char *mark = zone[0] == '\0' ? "" : find_id(address) != NULL ? "~" : "#~";
    (void)snprintf(a.text, sizeof(a.text), "%s%s%s", address, mark, zone);
    return a;
}

const char *address_zone(const char *address)
{
    const char *id = find_id(address);
    const char *mark = id == NULL ? NULL : strchr(id, '~');
    return mark == NULL ? "" : mark + 1;
}

struct address address_url(const char *address)
{
    struct address a;
    const char *mark = find_id(address);
    const size_t len = mark == NULL ? strlen(address) : (size_t)(mark - address);
    (void)snprintf(a.text, sizeof(a.text), "%.*s", (int)(len < ADDRESS_MAX ? len : ADDRESS_MAX - 1),
                   address);
    return a;
}

uint64_t identity_number(const char *identity)
{
    return strtoull(identity, NULL, 16);
}

uint64_t address_node(const char *address)
{
    const char *mark = find_id(address);
    return mark == NULL ? 0 : identity_number(mark + 1);
}

enum handshake_verdict handshake_judge(const struct handshake *dialer,
                                       const struct handshake *listener)
{
    if (listener->node == 0) {
        return HANDSHAKE_STARTING;
    }
    if (dialer->cluster != 0 && listener->cluster != 0 && dialer->cluster != listener->cluster) {
        return HANDSHAKE_OTHER_CLUSTER;
    }
    return dialer->wanted == 0 || dialer->wanted == listener->node ? HANDSHAKE_ACCEPTED
                                                                   : HANDSHAKE_OTHER_NODE;
}

enum shoal_err handshake_encode(struct buf *out, const struct handshake *h, bool is_reply)
{
    char raw[HANDSHAKE_ZONED_LEN] = { 0 };
    const size_t len = h->zone[0] == '\0' ? HANDSHAKE_LEN : HANDSHAKE_ZONED_LEN;
    (void)slice_put(raw, sizeof(raw), HANDSHAKE_LEN, slice_from_str(h->zone));
    bytes_put_le64(raw, HANDSHAKE_MAGIC);
    bytes_put_le64(raw + 8, h->cluster);
    bytes_put_le64(raw + 16, h->node);
    bytes_put_le64(raw + 24, h->wanted);
    const struct frame f = { .kind = WIRE_PING, .is_reply = is_reply, .raw = slice_make(raw, len) };
    return frame_encode(out, &f);
}

bool handshake_decode(struct slice message, bool is_reply, struct handshake *out)
{
    struct frame f;
    if (message.len < WIRE_FRAME_HEADER_LEN + HANDSHAKE_LEN ||
        message.len > WIRE_FRAME_HEADER_LEN + HANDSHAKE_ZONED_LEN ||
        frame_decode(message, &f, NULL) != SHOAL_OK || f.kind != WIRE_PING ||
        f.is_reply != is_reply || f.raw.len < HANDSHAKE_LEN ||
        bytes_get_le64(f.raw.data) != HANDSHAKE_MAGIC) {
        return false;
    }
    *out = (struct handshake){ .cluster = bytes_get_le64(f.raw.data + 8),
                               .node = bytes_get_le64(f.raw.data + 16),
                               .wanted = bytes_get_le64(f.raw.data + 24) };
    const char *name = f.raw.data + HANDSHAKE_LEN;
    const struct slice zone = slice_make(name, strnlen(name, f.raw.len - HANDSHAKE_LEN));
    if (zone_is_name(zone)) {
        (void)slice_put(out->zone, sizeof(out->zone), 0, zone);
    }
    return true;
}
