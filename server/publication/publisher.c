#include "server/publication/publisher.h"

#include "base/job.h"
#include "base/order.h"
#include "server/publication/publication.h"
#include "server/publication/publication_ledger.h"
#include "server/snapshot/snapshots_sealed.h"
#include "shard/shard_expiry.h"

/* So many objects are on their way at once. */
#define SENDERS_LEN 8U
/* As ledger_object.unused_s, it makes an object due at once. */
#define LONG_AGO_S 1U

struct publishing {
    const struct publish_order *order;
    struct publication_ledger *ledger;
    const struct publication_cipher *cipher;
    bool is_refused;
    _Atomic uint64_t sent_objects, sent_bytes;
};

/* --- objects ---------------------------------------------------------------------------------- */

struct batch_sending {
    struct publishing *publishing;
    const struct sealed_batch *batch;
    atomic_size_t next;
    atomic_bool has_failed;
    struct errbuf failure; /* of the sender that has set that */
};

static enum shoal_err send_object(struct batch_sending *s, const struct spooled_object *object,
                                  struct errbuf *why)
{
    struct publishing *p = s->publishing;
    SCOPED(buf_release) struct buf bytes = buf_make(BACKUP_OBJECT_MAX);
    struct stored_object found;
    char path[LEDGER_PATH_MAX];
    if (clock_mono_ns(p->order->access->clock) >= p->order->deadline_ns) {
        return err_set(why, SHOAL_ETIMEOUT,
                       "the time is over; the next publish goes on with what was sent");
    }
    const enum shoal_err rc = publication_place_look(
        p->order->place, publication_ledger_path(object->name, path), &found, why);
    TRY(rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc);
    if (rc == SHOAL_OK && !found.is_archived &&
        (found.bytes == object->bytes || found.bytes == STORED_BYTES_UNKNOWN)) {
        return SHOAL_OK;
    }
    err_clear(why);
    TRY(s->batch->read(s->batch->arg, object, &bytes, why));
    publication_ledger_find(p->ledger, object->name)->is_sent = rc == SHOAL_ENOTFOUND;
    TRY(publication_place_put(p->order->place, path, buf_slice(&bytes), why));
    atomic_fetch_add(&p->sent_objects, 1);
    atomic_fetch_add(&p->sent_bytes, bytes.len);
    return SHOAL_OK;
}

static void send_objects(void *sending, size_t sender)
{
    struct batch_sending *s = sending;
    (void)sender;
    for (size_t i = atomic_fetch_add(&s->next, 1);
         i < s->batch->len && !atomic_load(&s->has_failed); i = atomic_fetch_add(&s->next, 1)) {
        struct errbuf why = { 0 };
        const enum shoal_err rc = send_object(s, &s->batch->objects[i], &why);
        if (rc != SHOAL_OK && !atomic_exchange(&s->has_failed, true)) {
            (void)err_set(&s->failure, rc, "%s", err_why(&why, rc));
        }
    }
}

static enum shoal_err ask_permission(struct publishing *p, bool is_last, struct errbuf *why)
{
    const enum shoal_err rc = p->order->allow(p->order->arg, is_last, why);
    p->is_refused = rc != SHOAL_OK;
    return rc;
}

static enum shoal_err store_batch(void *publishing, const struct sealed_batch *batch,
                                  struct errbuf *why)
{
    struct publishing *p = publishing;
    struct batch_sending sending = { .publishing = p, .batch = batch };
    bool has_changed = false;
    TRY(ask_permission(p, false, why));
    for (size_t i = 0; i < batch->len; i++) {
        TRY(publication_ledger_enter(p->ledger, batch->objects[i].name, &has_changed, why));
    }
    TRY(has_changed ? publication_ledger_write(p->ledger, why) : SHOAL_OK);
    job_each("publish", min_u64(batch->len, SENDERS_LEN), send_objects, &sending);
    return atomic_load(&sending.has_failed) ? err_pass(why, &sending.failure) : SHOAL_OK;
}

/* --- the head --------------------------------------------------------------------------------- */

static enum shoal_err note_shard(struct publication_ledger *ledger, struct slice head,
                                 struct publish_report *report, struct errbuf *why)
{
    SCOPED(block_pack_release) struct block_pack pack = { .len = 0 };
    struct sealed_info info;
    TRY(sealed_describe(head, &info, why));
    TRY(block_pack_decode(info.objects, &pack, why));
    report->points += info.points;
    report->applied += info.applied;
    report->expires |= info.first_expiry_us != EXPIRY_NEVER;
    for (size_t i = 0; i < pack.len; i++) {
        char name[BLOCK_NAME_HEX_LEN + 1];
        block_name_hex(&pack.objects[i].name, name);
        struct ledger_object *o = publication_ledger_find(ledger, name);
        if (o == NULL || o->unused_s != 0) {
            return err_set(why, SHOAL_EPROTO, "a node has not sent the object %s", name);
        }
        if (!o->is_used) {
            o->is_used = true;
            report->objects++;
            report->bytes += block_stored_len(pack.objects[i].data_len);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err seal(struct publishing *p, struct buf *object, struct publish_report *report,
                           struct errbuf *why)
{
    const struct publish_order *order = p->order;
    const struct seal_order sealing = { .collection = order->collection,
                                        .is_publication = true,
                                        .key = p->cipher->own.key,
                                        .store = store_batch,
                                        .arg = p,
                                        .deadline_ns = order->deadline_ns };
    SCOPED(buf_release) struct buf bytes = buf_make(PUBLICATION_HEAD_BYTES_MAX);
    SCOPED(arena_release) struct arena arena = arena_make(COLLECTION_HEAD_ARENA_MAX);
    struct collection_head head;
    TRY(snapshots_seal(order->snapshots, &sealing, &bytes, why));
    TRY(ask_permission(p, true, why));
    TRY(collection_head_decode(buf_slice(&bytes), &arena, &head, why));
    for (size_t i = 0; i < head.shards_len; i++) {
        TRY(note_shard(p->ledger, head.shards[i].head, report, why));
    }
    return publication_encode(buf_slice(&bytes), p->cipher, order->access->rand, object, why);
}

/* --- removing --------------------------------------------------------------------------------- */

static enum shoal_err take_back(struct publication_ledger *ledger, enum shoal_err refusal,
                                struct errbuf *why)
{
    struct errbuf failure = { 0 };
    uint64_t removed = 0;
    for (size_t i = 0; i < ledger->len; i++) {
        if (ledger->objects[i].is_sent) {
            ledger->objects[i].unused_s = LONG_AGO_S;
        }
    }
    const enum shoal_err rc = publication_ledger_sweep(ledger, LONG_AGO_S, &removed, &failure);
    return rc == SHOAL_OK ? refusal
                          : err_prefix(why, refusal, "what was sent is still there (%s)",
                                       err_why(&failure, rc));
}

/* What was plain does not outlast the first encrypted publication. */
static void remove_replaced(const struct publishing *p, struct publish_report *report)
{
    struct publication_ledger *ledger = p->ledger;
    const uint64_t now_s = clock_wall_ns(p->order->access->clock) / NS_PER_S;
    const uint64_t before_s = now_s - min_u64(p->cipher->is_new ? 0 : p->order->grace_s, now_s);
    for (struct ledger_object *o = ledger->objects; o < ledger->objects + ledger->len; o++) {
        if (!o->is_used && (o->unused_s == 0 || o->unused_s > now_s)) {
            o->unused_s = now_s;
        }
    }
    report->warning.code = publication_ledger_sweep(ledger, before_s, &report->removed_objects,
                                                    &report->warning);
    for (size_t i = 0; i < ledger->len; i++) {
        report->kept_objects += !ledger->objects[i].is_used;
    }
}

/* The version of the head is read before the claim. So whoever replaces the head later has either
 * lost the ledger, and removes nothing, or makes this publisher's write of the head fail. */
enum shoal_err publisher_run(const struct publish_order *order, struct publish_report *out,
                             struct errbuf *why)
{
    SCOPED(publication_ledger_release)
    struct publication_ledger ledger = { .access = order->access, .place = order->place };
    SCOPED(buf_release) struct buf head = buf_make(PUBLICATION_HEAD_BYTES_MAX);
    SCOPED(publication_cipher_wipe) struct publication_cipher cipher = {};
    struct publishing p = { .order = order, .ledger = &ledger, .cipher = &cipher };
    struct place_version version;
    *out = (struct publish_report){ .points = 0 };
    TRY(publication_place_get(order->place, PUBLICATION_HEAD, &head, &version, why));
    TRY(publication_cipher_find(buf_slice(&head), &order->keys, &cipher, why));
    out->encrypted = cipher.masters.len > 0;
    TRY(publication_ledger_claim(&ledger, why));
    buf_reset(&head);
    const enum shoal_err sealed = seal(&p, &head, out, why);
    if (sealed != SHOAL_OK) {
        return p.is_refused ? take_back(&ledger, sealed, why) : sealed;
    }
    TRY(publication_ledger_write(&ledger, why)); /* A withdrawal may have begun meanwhile. */
    TRY(publication_place_replace(order->place, PUBLICATION_HEAD, buf_slice(&head), &version, why));
    out->objects++;
    out->bytes += head.len;
    out->sent_objects = p.sent_objects + 1;
    out->sent_bytes = p.sent_bytes + head.len;
    remove_replaced(&p, out);
    return SHOAL_OK;
}

enum shoal_err publisher_withdraw(const struct publication_access *access,
                                  struct publication_place *place, uint64_t *removed,
                                  struct errbuf *why)
{
    SCOPED(publication_ledger_release)
    struct publication_ledger ledger = { .access = access, .place = place };
    struct stored_object found;
    *removed = 0;
    const enum shoal_err rc = publication_place_look(place, PUBLICATION_LEDGER, &found, why);
    TRY(rc == SHOAL_ENOTFOUND ? publication_place_look(place, PUBLICATION_HEAD, &found, why) : rc);
    TRY(publication_ledger_claim(&ledger, why));
    TRY(publication_place_remove(place, PUBLICATION_HEAD, why));
    for (size_t i = 0; i < ledger.len; i++) {
        ledger.objects[i].unused_s = LONG_AGO_S;
    }
    TRY_PREFIX(publication_ledger_sweep(&ledger, LONG_AGO_S, removed, why), why,
               "the publication is withdrawn, but some of its objects are left");
    return publication_place_remove(place, PUBLICATION_LEDGER, why);
}
