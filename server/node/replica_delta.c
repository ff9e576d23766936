#include "server/node/replica_delta.h"

#include "base/cdc.h"
#include "base/digest.h"
#include "wire/message.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define LIST_WAIT_MS 10000U
#define LIST_TEXT_MAX (64U << 10)

/* --- cutting ---------------------------------------------------------------------------------- */

/* A member of the replica's own snapshot, or of a picture that another node asks about. */
struct member_cut {
    struct replica_delta *delta;
    const atomic_bool *cancel;
    struct node_pictures *pictures;
    uint64_t picture;
    struct json_writer *list;
    size_t member;
};

static enum shoal_err read_to_cut(void *arg, uint64_t offset, void *buf, size_t len,
                                  struct errbuf *why)
{
    const struct member_cut *c = arg;
    if (c->delta == NULL) {
        return node_picture_read(c->pictures, c->picture, c->member, offset, buf, len, why);
    }
    return atomic_load(c->cancel)
               ? SHOAL_ECANCELED
               : shard_snapshot_read(c->delta->own, c->member, offset, buf, len, why);
}

static enum shoal_err take_part(void *arg, uint64_t offset, struct slice bytes)
{
    const struct member_cut *c = arg;
    struct delta_part part = { .offset = offset,
                               .member = (uint32_t)c->member,
                               .bytes = (uint32_t)bytes.len };
    char sum[DIGEST_HEX_LEN + 1];
    digest_of(bytes.data, bytes.len, sum);
    memcpy(part.sum, sum, sizeof(part.sum));
    if (c->delta != NULL) {
        return buf_append(&c->delta->own_parts, &part, sizeof(part));
    }
    json_begin_array(c->list);
    json_put_string(c->list, slice_make(part.sum, sizeof(part.sum)));
    json_put_u64(c->list, part.bytes);
    json_end_array(c->list);
    return SHOAL_OK;
}

static enum shoal_err cut(struct member_cut *c, uint64_t begin, uint64_t until, uint64_t end,
                          struct errbuf *why)
{
    const struct cdc_stream stream = { .begin = begin,
                                       .end = end,
                                       .until = until,
                                       .bytes_min = DELTA_PART_BYTES_MIN,
                                       .bytes_max = DELTA_PART_BYTES_MAX,
                                       .read = read_to_cut,
                                       .take = take_part,
                                       .arg = c };
    return cdc_cut(&stream, why);
}

static uint64_t list_until(uint64_t begin, uint64_t end)
{
    return end - begin < DELTA_LIST_BYTES ? end : begin + DELTA_LIST_BYTES;
}

enum shoal_err replica_delta_answer(struct node_pictures *pictures, struct json_value args,
                                    struct json_writer *w, struct errbuf *why)
{
    struct member_cut c = { .pictures = pictures, .list = w };
    uint64_t member = 0;
    uint64_t begin = 0;
    uint64_t end = 0;
    if (!json_get_u64(args, "picture", &c.picture) || !json_get_u64(args, "member", &member) ||
        !json_get_u64(args, "begin", &begin) || !json_get_u64(args, "end", &end) || begin >= end) {
        return err_set(why, SHOAL_EPROTO, "the call lacks the bytes whose parts it wants");
    }
    c.member = (size_t)member;
    json_key(w, "parts");
    json_begin_array(w);
    const enum shoal_err rc = cut(&c, begin, list_until(begin, end), end, why);
    json_end_array(w);
    return rc;
}

static int by_content(const void *a, const void *b)
{
    const struct delta_part *x = a;
    const struct delta_part *y = b;
    const int order = memcmp(x->sum, y->sum, sizeof(x->sum));
    return order != 0 ? order : (x->bytes > y->bytes) - (x->bytes < y->bytes);
}

enum shoal_err replica_delta_index(struct replica_delta *d, struct shard *shard,
                                   const char *scratch, const atomic_bool *cancel,
                                   struct errbuf *why)
{
    struct snapshot_info info;
    enum shoal_err rc = shard_snapshot_begin(shard, scratch, cancel, &d->own, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    shard_snapshot_info(d->own, &info);
    buf_init(&d->own_parts, SIZE_MAX / 2); /* It takes 0.3 % of the shard. */
    struct member_cut c = { .delta = d, .cancel = cancel };
    for (; c.member < info.members_len && rc == SHOAL_OK; c.member++) {
        rc = cut(&c, 0, info.members[c.member].bytes, info.members[c.member].bytes, why);
    }
    if (rc != SHOAL_OK) {
        replica_delta_release(d);
        return rc;
    }
    qsort(d->own_parts.data, d->own_parts.len / sizeof(struct delta_part),
          sizeof(struct delta_part), by_content);
    return SHOAL_OK;
}

void replica_delta_release(struct replica_delta *d)
{
    shard_snapshot_end(d->own);
    buf_release(&d->own_parts);
    *d = (struct replica_delta){ .own = NULL };
}

/* --- reading ---------------------------------------------------------------------------------- */

static bool parse_part(struct json_value v, uint64_t offset, uint64_t end, struct delta_part *out)
{
    struct json_value item;
    struct slice sum;
    uint64_t bytes = 0;
    struct json_iter it = json_iter(v);
    if (!json_next(&it, NULL, &item) || !json_string(item, &sum) || sum.len != sizeof(out->sum) ||
        !json_next(&it, NULL, &item) || !json_u64(item, &bytes) || bytes == 0 ||
        bytes > DELTA_PART_BYTES_MAX || bytes > end - offset) {
        return false;
    }
    *out = (struct delta_part){ .offset = offset, .bytes = (uint32_t)bytes };
    memcpy(out->sum, sum.data, sum.len);
    return true;
}

size_t replica_delta_parse(struct slice json, uint64_t begin, uint64_t end,
                           struct delta_part out[DELTA_LIST_MAX])
{
    struct json_doc *doc = NULL;
    struct json_value list;
    struct json_value v;
    size_t len = 0;
    bool fits = json_parse(json, &doc, NULL) == SHOAL_OK &&
                json_get(json_root(doc), "parts", &list);
    if (fits) {
        for (struct json_iter it = json_iter(list); fits && json_next(&it, NULL, &v); len++) {
            fits = len < DELTA_LIST_MAX && parse_part(v, begin, end, &out[len]);
            begin += fits ? out[len].bytes : 0;
        }
    }
    json_free(doc);
    return fits ? len : 0;
}

struct delta_reading {
    struct replica_delta *delta;
    struct piece_reader *pieces;
    /* The last list: */
    size_t member;
    size_t len;
    struct delta_part parts[DELTA_LIST_MAX];
    const struct delta_part *own[DELTA_LIST_MAX]; /* NULL: the replica lacks it */
    struct piece_span lacking[DELTA_LIST_MAX];
};

/* Returns 0 if the node gives no list: it is of an earlier version, or has a trouble that the
 * pieces will meet too, and wait out or report. */
static size_t ask_for_list(struct delta_reading *r, uint64_t begin, uint64_t end)
{
    char args[160];
    struct buf message;
    struct arena arena;
    struct transport_reply *reply = NULL;
    struct slice answer = { 0 };
    (void)snprintf(args, sizeof(args),
                   "{\"picture\":%" PRIu64 ",\"member\":%zu,\"begin\":%" PRIu64 ",\"end\":%" PRIu64
                   "}",
                   r->pieces->config.picture, r->member, begin, end);
    const struct wire_meta meta = { .timeout_ms = LIST_WAIT_MS };
    const struct wire_call call = { .op = SLICE_LIT(NODE_CALL_SNAPSHOT_PARTS),
                                    .json = slice_from_str(args) };
    buf_init(&message, WIRE_MESSAGE_MAX);
    arena_init(&arena, LIST_TEXT_MAX);
    const bool has_answer = wire_encode_call(&message, WIRE_CALL, &meta, &call) == SHOAL_OK &&
                            transport_call_wait(r->pieces->config.peer, buf_slice(&message),
                                                LIST_WAIT_MS, &reply, NULL) == SHOAL_OK &&
                            wire_read_json(transport_reply_bytes(reply), &arena, &answer, NULL) ==
                                SHOAL_OK;
    const size_t len = has_answer ? replica_delta_parse(answer, begin, end, r->parts) : 0;
    transport_reply_free(reply);
    arena_release(&arena);
    buf_release(&message);
    return len;
}

/* Finds out which bytes from `begin` on the replica has, and lets the pieces ask for the others. */
static void plan(struct delta_reading *r, size_t member, uint64_t begin)
{
    const struct buf *own = &r->delta->own_parts;
    const uint64_t end = r->pieces->config.members[member].bytes;
    size_t spans = 0;
    r->member = member;
    r->len = ask_for_list(r, begin, end);
    if (r->len == 0) { /* No part has an empty sum. */
        r->parts[r->len++] = (struct delta_part){
            .offset = begin, .bytes = (uint32_t)(list_until(begin, end) - begin)
        };
    }
    for (size_t i = 0; i < r->len; i++) {
        const struct delta_part *part = &r->parts[i];
        r->own[i] = bsearch(part, own->data, own->len / sizeof(*part), sizeof(*part), by_content);
        if (r->own[i] != NULL) {
            continue;
        }
        if (i == 0 || r->own[i - 1] != NULL) {
            r->lacking[spans++].begin = part->offset;
        }
        r->lacking[spans - 1].end = part->offset + part->bytes;
    }
    piece_reader_restrict(r->pieces, r->lacking, spans);
}

static enum shoal_err read_member(void *arg, size_t member, uint64_t offset, void *buf, size_t len,
                                  struct errbuf *why)
{
    struct delta_reading *r = arg;
    struct replica_delta *d = r->delta;
    if (d->own == NULL) {
        d->fetched_bytes += len;
        return piece_reader_read(r->pieces, member, offset, buf, len, why);
    }
    enum shoal_err rc = SHOAL_OK;
    size_t i = member == r->member ? 0 : r->len;
    for (char *to = buf; len > 0 && rc == SHOAL_OK; i++) {
        if (i == r->len) {
            plan(r, member, offset);
            i = 0;
        }
        const uint64_t skip = offset - r->parts[i].offset;
        if (offset < r->parts[i].offset || skip >= r->parts[i].bytes) {
            continue;
        }
        const size_t n = len < r->parts[i].bytes - skip ? len : (size_t)(r->parts[i].bytes - skip);
        const struct delta_part *own = r->own[i];
        rc = own != NULL ? shard_snapshot_read(d->own, own->member, own->offset + skip, to, n, why)
                         : piece_reader_read(r->pieces, member, offset, to, n, why);
        *(own != NULL ? &d->reused_bytes : &d->fetched_bytes) += n;
        to += n;
        offset += n;
        len -= n;
    }
    return rc;
}

enum shoal_err replica_delta_install(struct replica_delta *d, struct piece_reader *pieces,
                                     const struct shard_config *config, struct snapshot_info *out,
                                     struct errbuf *why)
{
    struct delta_reading r = { .delta = d, .pieces = pieces };
    const struct snapshot_source source = { .read = read_member,
                                            .arg = &r,
                                            .members = pieces->config.members,
                                            .members_len = pieces->config.members_len };
    return shard_snapshot_install(config, &source, pieces->config.cancel, out, why);
}
