#include "server/node/replica_delta.h"

#include "base/cdc.h"
#include "base/digest.h"
#include "base/json/json_literal.h"
#include "server/node/node_calls.h"
#include "server/node/node_private.h"

#include <stdlib.h>
#include <string.h>

#define LIST_WAIT_MS 10000U

/* --- cutting ---------------------------------------------------------------------------------- */

/* A member of the replica's own snapshot, or of a picture that another node asks about. */
struct member_cut {
    struct replica_delta *delta;
    const atomic_bool *cancel;
    struct node_pictures *pictures;
    uint64_t picture;
    struct delta_list *list;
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
    if (c->list->len == DELTA_LIST_MAX) {
        return SHOAL_ETOOBIG;
    }
    c->list->parts[c->list->len++] = part;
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
    TRY(shard_snapshot_begin(shard, scratch, NULL, cancel, &d->own, why));
    shard_snapshot_info(d->own, &info);
    buf_init(&d->own_parts, SIZE_MAX / 2); /* It takes 0.3 % of the shard. */
    struct member_cut c = { .delta = d, .cancel = cancel };
    for (; c.member < info.members_len; c.member++) {
        const enum shoal_err rc = cut(&c, 0, info.members[c.member].bytes,
                                      info.members[c.member].bytes, why);
        if (rc != SHOAL_OK) {
            replica_delta_release(d);
            return rc;
        }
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

/* --- the call --------------------------------------------------------------------------------- */

struct list_request {
    uint64_t picture, member, begin, end;
};

static enum shoal_err answer_parts(void *node, struct rpc_call *call, struct errbuf *why)
{
    const struct list_request *q = call->request;
    struct member_cut c = { .pictures = ((struct node *)node)->pictures,
                            .picture = q->picture,
                            .list = call->reply,
                            .member = (size_t)q->member };
    if (q->begin >= q->end) {
        return err_set(why, SHOAL_EPROTO, "the call lacks the bytes whose parts it wants");
    }
    return cut(&c, q->begin, list_until(q->begin, q->end), q->end, why);
}

static void write_part(struct json_writer *w, const void *value)
{
    const struct delta_part *p = value;
    JSON_ADD(w, KV_ARRAY(NULL, KV(NULL, slice_make(p->sum, sizeof(p->sum))), KV(NULL, p->bytes)));
}

static enum shoal_err read_part(struct json_reader *r, const struct json_key *key,
                                struct json_value v, void *value)
{
    struct delta_part *out = value;
    struct json_value item;
    struct slice sum;
    uint64_t bytes = 0;
    struct json_iter it = json_iter(v);
    (void)key;
    if (!json_next(&it, NULL, &item) || !json_string(item, &sum) || sum.len != sizeof(out->sum) ||
        !json_next(&it, NULL, &item) || !json_u64(item, &bytes) || bytes == 0 ||
        bytes > DELTA_PART_BYTES_MAX) {
        return json_wrong(r, v, "a sum and a length");
    }
    out->bytes = (uint32_t)bytes;
    memcpy(out->sum, sum.data, sum.len);
    return SHOAL_OK;
}

static const struct json_key request_keys[] = {
    { JSON_FIELD("picture", struct list_request, picture), .required = true },
    { JSON_FIELD("member", struct list_request, member), .required = true },
    { JSON_FIELD("begin", struct list_request, begin), .required = true },
    { JSON_FIELD("end", struct list_request, end), .required = true },
};
static const struct json_type request_type = { JSON_OBJECT_TYPE(struct list_request,
                                                                request_keys) };
static const struct json_type part_type = { .size = sizeof(struct delta_part),
                                            .write = write_part,
                                            .read = read_part };
static const struct json_key list_keys[] = {
    { JSON_FIELD_ARRAY("parts", struct delta_list, parts, len, part_type), .required = true },
};
static const struct json_type list_type = { JSON_OBJECT_TYPE(struct delta_list, list_keys) };
const struct rpc node_snapshot_parts_rpc = { .name = "shard.snapshot_parts",
                                             .request = &request_type,
                                             .reply = &list_type,
                                             .handler = answer_parts };

/* --- reading ---------------------------------------------------------------------------------- */

bool replica_delta_place(struct delta_list *list, uint64_t begin, uint64_t end)
{
    for (struct delta_part *p = list->parts; p < list->parts + list->len; p++) {
        if (p->bytes > end - begin) {
            return false;
        }
        p->offset = begin;
        begin += p->bytes;
    }
    return list->len > 0;
}

struct delta_reading {
    struct replica_delta *delta;
    struct piece_reader *pieces;
    /* The last list: */
    size_t member;
    struct delta_list list;
    const struct delta_part *own[DELTA_LIST_MAX]; /* NULL: the replica lacks it */
    struct piece_span lacking[DELTA_LIST_MAX];
};

/* Finds out which bytes from `begin` on the replica has, and lets the pieces ask for the others. */
static void plan(struct delta_reading *r, size_t member, uint64_t begin)
{
    const struct buf *own = &r->delta->own_parts;
    const uint64_t end = r->pieces->config.members[member].bytes;
    const struct list_request request = { r->pieces->config.picture, member, begin, end };
    struct rpc_call call = { &node_snapshot_parts_rpc, &request, .reply = &r->list };
    size_t spans = 0;
    r->member = member;
    /* A node that gives no list has a trouble that the pieces will meet too, and wait out or
     * report. Then all is fetched, since no part has an empty sum. */
    if (rpc_wait(&call, r->pieces->config.peer, LIST_WAIT_MS, NULL) != SHOAL_OK ||
        !replica_delta_place(&r->list, begin, end)) {
        r->list.len = 1;
        r->list.parts[0] = (struct delta_part){
            .offset = begin, .bytes = (uint32_t)(list_until(begin, end) - begin)
        };
    }
    for (size_t i = 0; i < r->list.len; i++) {
        const struct delta_part *part = &r->list.parts[i];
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
    size_t i = member == r->member ? 0 : r->list.len;
    for (char *to = buf; len > 0 && rc == SHOAL_OK; i++) {
        if (i == r->list.len) {
            plan(r, member, offset);
            i = 0;
        }
        const struct delta_part *part = &r->list.parts[i];
        const uint64_t skip = offset - part->offset;
        if (offset < part->offset || skip >= part->bytes) {
            continue;
        }
        const size_t n = len < part->bytes - skip ? len : (size_t)(part->bytes - skip);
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
