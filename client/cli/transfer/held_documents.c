#include "client/cli/transfer/held_documents.h"

#include "base/array.h"
#include "base/hash_map.h"
#include "base/mem.h"
#include "base/order.h"
#include "base/point/hidden_members.h"
#include "base/point/shared_member.h"
#include "client/cli/core/reply.h"
#include "client/cli/transfer/input.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

/* Shoal makes the ids of passages as UUIDs of this version. */
#define UUID_VERSION_AT 6
#define UUID_VERSION 8
/* Without revisions a larger document cannot be hidden, nor does it fit a request. Only exports of
 * releases before 0.7.0 have such ones. */
#define WHOLE_BYTES_MAX (48u << 20)
#define WHOLE_POINTS_MAX 65536u
#define WARNED_DOCUMENTS_MAX 10
/* The file has a point without its unused vectors, and then all that this points to. */
#define POINT_BYTES(vectors_len) \
    (offsetof(struct row_point, vectors) + (vectors_len) * sizeof(struct point_vector))

struct held_passage {
    uint64_t document; /* a hash of its id, its tenant and its shard key */
    struct shoal_id id;
    uint64_t at; /* in the file */
    uint32_t bytes;
    bool is_head;
    bool has_list; /* It is the first of a part, and names the part's points. */
    bool is_named;
};

void held_documents_release(struct held_documents *h)
{
    if (h->file != NULL) {
        (void)fclose(h->file);
    }
    mem_free(h->passages);
}

/* --- the file --------------------------------------------------------------------------------- */

static enum shoal_err fail_file(struct errbuf *why)
{
    return err_errno(why, errno, "keeping the passages of documents in $TMPDIR");
}

static void put(struct held_documents *h, const void *bytes, size_t len)
{
    h->file_bytes += len == 0 ? 0 : fwrite(bytes, 1, len, h->file);
}

static enum shoal_err write_point(struct held_documents *h, const struct row_point *p,
                                  struct errbuf *why)
{
    if (h->file == NULL) {
        int fd = -1;
        TRY(input_make_temporary(&fd, why));
        h->file = fdopen(fd, "wb");
        if (h->file == NULL) {
            (void)close(fd);
            return SHOAL_ENOMEM;
        }
        h->first_position = p->origin.position;
    }
    put(h, p, POINT_BYTES(p->vectors_len));
    put(h, p->payload.data, p->payload.len);
    put(h, p->shard_key.data, p->shard_key.len);
    for (const struct point_vector *v = p->vectors; v < p->vectors + p->vectors_len; v++) {
        put(h, v->values, v->len * sizeof(float));
        put(h, v->indices, v->kind == SHOAL_SPARSE ? v->len * sizeof(uint32_t) : 0);
    }
    return ferror(h->file) == 0 ? SHOAL_OK : fail_file(why);
}

static const char *take(const char **at, size_t len)
{
    *at += len;
    return *at - len;
}

static void read_point(struct slice file, const struct held_passage *passage, struct row_point *out)
{
    const char *at = file.data + passage->at;
    memcpy(out, at, POINT_BYTES(0));
    memcpy(out, take(&at, POINT_BYTES(out->vectors_len)), POINT_BYTES(out->vectors_len));
    out->payload.data = take(&at, out->payload.len);
    out->shard_key.data = take(&at, out->shard_key.len);
    for (struct point_vector *v = out->vectors; v < out->vectors + out->vectors_len; v++) {
        v->values = take(&at, v->len * sizeof(float));
        v->indices = take(&at, v->kind == SHOAL_SPARSE ? v->len * sizeof(uint32_t) : 0);
    }
}

enum shoal_err held_documents_take(struct held_documents *h, const struct row_point *p,
                                   bool *is_taken, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct slice document;
    struct json_value v;
    uint64_t chunk = 0;
    *is_taken = p->id.is_uuid && p->id.uuid[UUID_VERSION_AT] >> 4U == UUID_VERSION;
    TRY(*is_taken ? json_parse(p->payload, &doc, why) : SHOAL_OK);
    *is_taken = *is_taken && json_get_string(json_root(doc), "document", &document) &&
                json_get_u64(json_root(doc), "chunk", &chunk) &&
                json_get(json_root(doc), "chunks", &v);
    if (!*is_taken) {
        return SHOAL_OK;
    }
    const struct slice tenant = cli_text(json_root(doc), "tenant", "");
    struct held_passage passage = {
        .document = hash64_seeded(document.data, document.len,
                                  hash64_seeded(tenant.data, tenant.len, hash_slice(p->shard_key))),
        .id = p->id,
        .at = h->file_bytes,
        .is_head = chunk == 0,
        .has_list = json_get(json_root(doc), SHARED_WITH_IDS, &v),
    };
    TRY(write_point(h, p, why));
    passage.bytes = (uint32_t)(h->file_bytes - passage.at);
    return ARRAY_PUSH(NULL, h->passages, h->len, &h->cap, passage);
}

/* --- documents -------------------------------------------------------------------------------- */

/* The passages with one hash, in the order of their ids. Owners that are no tenants may have
 * several documents among them. */
struct held_document {
    struct held_passage *passages;
    size_t len;
    uint64_t bytes;
    uint64_t heads;
    uint64_t parts, parts_found;
    uint64_t missing; /* points that are named */
    bool has_lists;
    bool is_staged;
    bool has_original;
};

static int compare_ids(const void *a, const void *b)
{
    return point_compare_ids(&((const struct held_passage *)a)->id,
                             &((const struct held_passage *)b)->id);
}

static int compare_passages(const void *a, const void *b)
{
    const struct held_passage *x = a;
    const struct held_passage *y = b;
    const int order = x->document != y->document ? order_u64(&x->document, &y->document)
                                                 : compare_ids(a, b);
    return order != 0 ? order : order_u64(&x->at, &y->at);
}

/* The spare ids at the end of a list need not exist. */
static void mark_named(struct held_document *d, struct json_value payload)
{
    const size_t len = cli_len(payload, SHARED_WITH_IDS);
    const size_t needed = len - min_u64(len, json_u64_or(payload, "spare_ids", 0));
    size_t i = 0;
    CLI_EACH (entry, payload, SHARED_WITH_IDS) {
        struct held_passage key;
        struct held_passage *named =
            shoal_id_parse(cli_text(entry, "", "").data, &key.id) == SHOAL_E_OK
                ? bsearch(&key, d->passages, d->len, sizeof(key), compare_ids)
                : NULL;
        if (named != NULL) {
            named->is_named = true;
        }
        d->missing += named == NULL && i < needed;
        i++;
    }
}

static enum shoal_err inspect(struct slice file, struct held_document *d)
{
    for (struct held_passage *p = d->passages; p < d->passages + d->len; p++) {
        SCOPED(json_free) struct json_doc *doc = NULL;
        struct row_point point;
        d->bytes += p->bytes;
        if (!p->is_head && !p->has_list) {
            continue;
        }
        read_point(file, p, &point);
        TRY(json_parse(point.payload, &doc, NULL));
        const struct json_value payload = json_root(doc);
        mark_named(d, payload);
        d->parts_found++;
        if (p->is_head) {
            d->heads++;
            d->parts += json_u64_or(payload, "parts", 1);
            d->has_lists |= p->has_list;
            d->is_staged |= cli_text(payload, REVISION_MEMBER, "").len > 0;
            d->has_original |= cli_len(payload, "file") > 0;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err warn_of_incomplete(struct slice file, const struct held_document *d)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct row_point point;
    read_point(file, d->passages, &point);
    TRY(json_parse(point.payload, &doc, NULL));
    cli_notef("warning: the document %.*s is not complete in the input",
              SLICE_ARGS(cli_text(json_root(doc), "document", "")));
    return SHOAL_OK;
}

/* A passage that a complete document does not name is of another version. */
static enum shoal_err send_document(struct held_documents *h, struct slice file,
                                    struct held_document *d, bool is_complete,
                                    struct point_batch *b, struct errbuf *why)
{
    const bool is_one_request = !d->is_staged && d->bytes <= WHOLE_BYTES_MAX &&
                                d->len <= WHOLE_POINTS_MAX;
    size_t left = 0;
    for (struct held_passage *p = d->passages; p < d->passages + d->len; p++) {
        p->is_named |= p->is_head || !is_complete || !d->has_lists;
        left += p->is_named;
    }
    h->left_out += d->len - left;
    for (int is_head = 0; is_head <= 1; is_head++) {
        for (const struct held_passage *p = d->passages; p < d->passages + d->len; p++) {
            struct row_point point;
            if (p->is_named && p->is_head == is_head) {
                read_point(file, p, &point);
                TRY(batch_add(b, &point, --left > 0 && is_one_request, why));
            }
        }
    }
    h->sent += d->heads;
    h->lack_originals += d->has_original;
    return SHOAL_OK;
}

/* Of several rows with one id, the last counts. */
static void sort_passages(struct held_documents *h)
{
    size_t len = 0;
    qsort(h->passages, h->len, sizeof(*h->passages), compare_passages);
    for (const struct held_passage *p = h->passages; p < h->passages + h->len; p++) {
        if (p + 1 == h->passages + h->len || p[1].document != p->document ||
            compare_ids(p, p + 1) != 0) {
            h->passages[len++] = *p;
        }
    }
    h->left_out += h->len - len;
    h->len = len;
}

enum shoal_err held_documents_send(struct held_documents *h, struct point_batch *b,
                                   bool takes_incomplete, struct errbuf *why)
{
    SCOPED(input_close) struct input file = { .at = 0 };
    if (h->len == 0) {
        return SHOAL_OK;
    }
    TRY(fflush(h->file) == 0 ? input_map(&file, fileno(h->file), why) : fail_file(why));
    sort_passages(h);
    for (size_t first = 0; first < h->len;) {
        struct held_document d = { .passages = &h->passages[first] };
        for (; first < h->len && h->passages[first].document == d.passages->document; first++) {
            d.len++;
        }
        TRY(inspect(file.bytes, &d));
        const bool is_complete = d.heads > 0 && d.missing == 0 && d.parts_found == d.parts;
        if (!is_complete && h->incomplete++ < WARNED_DOCUMENTS_MAX) {
            TRY(warn_of_incomplete(file.bytes, &d));
        }
        if (is_complete || takes_incomplete) {
            TRY(send_document(h, file.bytes, &d, is_complete, b, why));
        } else {
            h->left_out += d.len;
        }
    }
    return SHOAL_OK;
}
