/* The operations on backups, which the API calls /v1/snapshots. server/backup/ does the work. */
#include "server/backup/backups.h"
#include "base/scope.h"
#include "server/gateway/gateway_config.h"
#include "server/service/service.h"

#include <inttypes.h>
#include <stdio.h>

static enum shoal_err has_backups(struct call *call)
{
    return call->service->config.backups != NULL
               ? SHOAL_OK
               : err_set(&call->why, SHOAL_EUNSUPPORTED, "this process makes no backups");
}

/* --- list ------------------------------------------------------------------------------------- */

struct missing_collection {
    struct backup_gap gap;
    uint64_t kept_s;
};

static const struct json_key missing_keys[] = {
    { JSON_FIELD("name", struct missing_collection, gap.name), .description = "Its name." },
    { JSON_FIELD("reason", struct missing_collection, gap.reason),
      .description = "Why it could not be saved." },
    { JSON_FIELD_AS("kept", struct missing_collection, kept_s, json_time_type),
      .if_empty = JSON_AS_NULL,
      .description = "The time of its last good copy, if the backup has one instead." },
};
static const struct json_type missing_type = { JSON_OBJECT_TYPE(struct missing_collection,
                                                                missing_keys) };

enum summary_state { SUMMARY_COMPLETE, SUMMARY_PARTIAL, SUMMARY_DAMAGED, SUMMARY_UNFINISHED };
static const char *const summary_states[] = { "complete", "partial", "damaged", "unfinished",
                                              NULL };
static const struct json_type summary_state_type = {
    JSON_WORD_TYPE(summary_states),
    .description = "`partial`: it could not save the collections in `missing`. `damaged`: the "
                   "store has lost some of it. `unfinished`: it is being made or was interrupted, "
                   "and cannot be restored."
};

struct backup_summary {
    struct backup of;
    enum summary_state state;
    const char **damaged;
    size_t damaged_len;
    char cluster[17]; /* in hexadecimal; empty: not known */
    const char **collections;
    size_t collections_len;
    struct missing_collection *missing;
    uint64_t bytes;
};

static const struct json_key summary_keys[] = {
    { JSON_FIELD("name", struct backup_summary, of.name), .description = "The backup's name." },
    { JSON_FIELD_AS("created", struct backup_summary, of.created_s, json_time_type),
      .description = "When it was made." },
    { JSON_FIELD("scheduled", struct backup_summary, of.is_scheduled),
      .description = "Whether the schedule made it." },
    { JSON_FIELD_AS("state", struct backup_summary, state, summary_state_type) },
    { JSON_FIELD("whole", struct backup_summary, of.is_whole),
      .description = "`false` if its state is `unfinished`." },
    { JSON_FIELD("latest", struct backup_summary, of.is_latest),
      .description = "Whether the name `latest` refers to it." },
    { JSON_FIELD("detached", struct backup_summary, of.is_detached),
      .description = "The store was another cluster's, so it never becomes `latest`." },
    { JSON_FIELD("encrypted", struct backup_summary, of.is_encrypted),
      .description = "Whether all of it is encrypted." },
    { JSON_FIELD("cluster", struct backup_summary, cluster), .if_empty = JSON_AS_NULL,
      .description = "The id of the cluster that made it, if it is known." },
    { JSON_FIELD_LIST("collections", struct backup_summary, collections, collections_len,
                      json_str_type),
      .description = "The names of its collections." },
    { JSON_FIELD_LIST("missing", struct backup_summary, missing, of.gaps_len, missing_type),
      .description = "The collections that it could not save." },
    { JSON_FIELD_LIST("damaged", struct backup_summary, damaged, damaged_len, json_str_type),
      .description = "The collections that cannot be restored from it." },
    { JSON_FIELD("zone", struct backup_summary, of.zone), .if_empty = JSON_LEFT_OUT,
      .description = "The zone of its store, if that has one." },
    { JSON_FIELD("aliases", struct backup_summary, of.aliases),
      .description = "The number of its aliases." },
    { JSON_FIELD("tenants", struct backup_summary, of.tenants),
      .description = "The number of its tenants." },
    { JSON_FIELD("bytes", struct backup_summary, bytes),
      .description = "The size of its collections." },
};
static const struct json_type summary_type = {
    .name = "Backup", JSON_OBJECT_TYPE(struct backup_summary, summary_keys)
};

/* Fills a zeroed summary from s->of. A finished backup does not name a collection that was dropped
 * before its turn. */
static enum shoal_err summarise(struct arena *arena, struct backup_summary *s)
{
    const struct backup *b = &s->of;
    s->collections = (const char **)arena_array(arena, b->collections_len, sizeof(char *));
    s->missing = arena_array(arena, b->gaps_len, sizeof(*s->missing));
    s->damaged = (const char **)arena_array(arena, b->collections_len, sizeof(char *));
    if (s->collections == NULL || s->missing == NULL || s->damaged == NULL) {
        return SHOAL_ENOMEM;
    }
    s->state = !b->is_whole      ? SUMMARY_UNFINISHED
               : b->is_damaged   ? SUMMARY_DAMAGED
               : b->gaps_len > 0 ? SUMMARY_PARTIAL
                                 : SUMMARY_COMPLETE;
    for (size_t i = 0; i < b->gaps_len; i++) {
        const struct backup_collection *kept = backup_find(b, slice_from_str(b->gaps[i].name));
        s->missing[i].gap = b->gaps[i];
        s->missing[i].kept_s = kept == NULL ? 0 : kept->saved_ms / 1000;
    }
    for (size_t i = 0; i < b->collections_len; i++) {
        if (b->collections[i].bytes > 0 || !b->is_whole) {
            s->collections[s->collections_len++] = b->collections[i].name;
        }
        if (b->collections[i].is_damaged) {
            s->damaged[s->damaged_len++] = b->collections[i].name;
        }
        s->of.is_encrypted &= b->collections[i].bytes == 0 || b->collections[i].is_encrypted;
        s->bytes += b->collections[i].bytes;
    }
    if (b->cluster != 0) {
        (void)snprintf(s->cluster, sizeof(s->cluster), "%016" PRIx64, b->cluster);
    }
    return SHOAL_OK;
}

struct copy_summary {
    struct sleep_copy of;
    char name[BACKUP_NAME_MAX];
    char cluster[17];
    uint64_t slept_s;
    bool is_own;
};

static const struct json_type copy_state_type = {
    JSON_WORD_TYPE(sleep_copy_states),
    .description = "`asleep`: it holds a sleeping collection. `woken`: it stays until the next "
                   "backup or sleep. `stray`: its cluster's catalog does not know it. A snapshot "
                   "in the state `removing` is not listed."
};

static const struct json_key copy_keys[] = {
    { JSON_FIELD("name", struct copy_summary, name),
      .description = "The name by which it is restored or deleted, as a backup is." },
    { JSON_FIELD("collection", struct copy_summary, of.name), .description = "Its collection." },
    { JSON_FIELD_AS("state", struct copy_summary, of.state, copy_state_type) },
    { JSON_FIELD("damaged", struct copy_summary, of.is_damaged),
      .description = "Whether the store has lost some of it." },
    { JSON_FIELD("encrypted", struct copy_summary, of.is_encrypted),
      .description = "Whether it is encrypted." },
    { JSON_FIELD_AS("slept", struct copy_summary, slept_s, json_time_type),
      .description = "When the collection was put to sleep." },
    { JSON_FIELD("points", struct copy_summary, of.points),
      .description = "The number of its points." },
    { JSON_FIELD("bytes", struct copy_summary, of.bytes), .description = "Its size." },
    { JSON_FIELD("cluster", struct copy_summary, cluster),
      .description = "The id of the cluster for which the store keeps it." },
    { JSON_FIELD("own", struct copy_summary, is_own),
      .description = "Whether that is this cluster." },
    { JSON_FIELD("zone", struct copy_summary, of.zone), .if_empty = JSON_LEFT_OUT,
      .description = "The zone of its store, if that has one." },
};
static const struct json_type copy_type = { .name = "SleepingSnapshot",
                                            JSON_OBJECT_TYPE(struct copy_summary, copy_keys) };

/* Programs expect the result to be the list of backups, so the other list stands beside it. */
struct backup_list {
    struct backup_summary *list;
    size_t len;
    struct copy_summary *copies;
    size_t copies_len;
};

static const struct json_key list_key = { JSON_FIELD_LIST(NULL, struct backup_list, list, len,
                                                          summary_type) };
static const struct json_type list_type = { JSON_BARE_TYPE(struct backup_list, list_key) };
static const struct json_key sleeping_keys[] = {
    { JSON_FIELD_LIST("sleeping", struct backup_list, copies, copies_len, copy_type),
      .description = "The snapshots with which collections fell asleep." },
};
static const struct json_type sleeping_type = { JSON_OBJECT_TYPE(struct backup_list,
                                                                 sleeping_keys) };

static void summarise_copy(const struct sleep_copy *copy, uint64_t cluster, struct copy_summary *s)
{
    *s = (struct copy_summary){ .of = *copy,
                                .slept_s = copy->slept_ms / 1000,
                                .is_own = copy->cluster == cluster };
    backups_name_copy(copy->object, s->name);
    (void)snprintf(s->cluster, sizeof(s->cluster), "%016" PRIx64, copy->cluster);
}

static enum shoal_err list_backups(struct call *call, const void *request, void *reply)
{
    struct backup_list *out = reply;
    struct backup_listing all;
    (void)request;
    TRY(backups_list(call->service->config.backups, call->ctx.deadline_ns, call->arena, &all,
                     &call->why));
    *out = (struct backup_list){
        .list = arena_array(call->arena, all.backups_len, sizeof(*out->list)),
        .len = all.backups_len,
        .copies = arena_array(call->arena, all.copies_len, sizeof(*out->copies)),
        .copies_len = all.copies_len,
    };
    TRY_ALLOC(out->list);
    TRY_ALLOC(out->copies);
    for (size_t i = 0; i < out->copies_len; i++) {
        summarise_copy(&all.copies[i], directory_cluster(call_directory(call)), &out->copies[i]);
    }
    for (size_t i = 0; i < out->len; i++) {
        out->list[i].of = all.backups[i];
        TRY(summarise(call->arena, &out->list[i]));
    }
    return all.warning.code == SHOAL_OK
               ? SHOAL_OK
               : call_warn(call, "the list is incomplete: %s", all.warning.text);
}

const struct handler list_backups_handler = {
    .summary = "Lists the backups of each store, the oldest first, and its sleeping collections.",
    .reply = &list_type,
    .beside = &sleeping_type,
    .precondition = has_backups,
    .run = list_backups,
};

/* --- create ----------------------------------------------------------------------------------- */

static const struct json_key create_keys[] = {
    { JSON_FIELD_OPT("collection", struct backup_request, collection),
      .description = "The only collection to back up; by default all." },
    { JSON_FIELD_OPT("adopt", struct backup_request, adopts),
      .description = "With `true`, this cluster first becomes the owner of the store." },
    { JSON_FIELD_OPT("partial", struct backup_request, is_partial),
      .description = "With `true`, a backup of all goes on without the collections that it cannot "
                     "save, and names them in `missing`. By default it fails." },
};
static const struct json_type create_type = {
    JSON_OBJECT_TYPE(struct backup_request, create_keys), .manner = JSON_OF_SETTINGS,
    .defaults = &(const struct backup_request){ .collection = { "", 0 } }
};

struct created_backup {
    struct backup_summary summary;
    struct backup_summary others[BACKUP_STORES_MAX];
    size_t others_len;
    uint64_t sent_bytes;
    const char *note;
};

static const struct json_key created_keys[] = {
    { JSON_FIELD_AS(NULL, struct created_backup, summary, summary_type) },
    { JSON_FIELD_ARRAY("other_stores", struct created_backup, others, others_len, summary_type),
      .description = "The backups that were made with it in the stores of other zones." },
    { JSON_FIELD("sent_bytes", struct created_backup, sent_bytes),
      .description = "The bytes that were uploaded to the store." },
    { JSON_FIELD("note", struct created_backup, note), .if_empty = JSON_LEFT_OUT,
      .description = "Advice, if the backup is detached." },
};
static const struct json_type created_type = { JSON_OBJECT_TYPE(struct created_backup,
                                                                created_keys) };

static enum shoal_err create_backup(struct call *call, const void *request, void *reply)
{
    struct backup_request in = *(const struct backup_request *)request;
    struct created_backup *out = reply;
    struct made_backups made;
    in.deadline_ns = call_patient_deadline(call);
    TRY(backups_create(call->service->config.backups, &in, call->arena, &made, &call->why));
    for (size_t i = 0; i < made.len; i++) {
        struct backup_summary *summary = i == 0 ? &out->summary : &out->others[out->others_len++];
        summary->of = made.list[i];
        TRY(summarise(call->arena, summary));
        if (summary->of.is_detached) {
            out->note = "the backup is detached: " BACKUP_DETACHED_ADVICE;
        }
    }
    out->sent_bytes = made.sent;
    return SHOAL_OK;
}

const struct handler create_backup_handler = {
    .summary = "Makes a backup of one collection, or of all with aliases, tenants and keys.",
    .request = &create_type,
    .body_is_optional = true,
    .reply = &created_type,
    .precondition = has_backups,
    .run = create_backup,
};

/* --- verify ----------------------------------------------------------------------------------- */

static const struct json_key loss_keys[] = {
    { JSON_FIELD("backup", struct backup_loss, backup),
      .description = "The name of a backup, or of a sleeping snapshot." },
    { JSON_FIELD("collection", struct backup_loss, collection), .if_empty = JSON_AS_NULL,
      .description = "Its damaged collection; `null` for its aliases and tenants." },
    { JSON_FIELD("reason", struct backup_loss, reason), .description = "What is wrong." },
};
static const struct json_type loss_type = { JSON_OBJECT_TYPE(struct backup_loss, loss_keys) };

static const struct json_key verified_keys[] = {
    { JSON_FIELD("sound", struct verify_report, is_sound),
      .description = "Whether `damaged` and `faults` are empty." },
    { JSON_FIELD("parts", struct verify_report, parts),
      .description = "How many parts were read back." },
    { JSON_FIELD("bytes", struct verify_report, bytes), .description = "Their size." },
    { JSON_FIELD("repaired", struct verify_report, repaired),
      .description = "How many bad parts were sent again." },
    { JSON_FIELD_LIST("damaged", struct verify_report, losses, losses_len, loss_type),
      .description = "What still cannot be restored." },
    { JSON_FIELD_LIST("faults", struct verify_report, faults, faults_len, json_str_type),
      .description = "What else is wrong, such as a lifecycle rule, or collections that this "
                     "gateway may not read." },
};
static const struct json_type verified_type = {
    .name = "VerifyReport", JSON_OBJECT_TYPE(struct verify_report, verified_keys)
};

static enum shoal_err verify_backups(struct call *call, const void *request, void *reply)
{
    (void)request;
    return backups_verify(call->service->config.backups, call_patient_deadline(call), call->arena,
                          reply, &call->why);
}

const struct handler verify_backups_handler = {
    .summary = "Reads all backups and sleeping snapshots back, and sends bad parts again.",
    .reply = &verified_type,
    .precondition = has_backups,
    .run = verify_backups,
};

/* --- rotate ----------------------------------------------------------------------------------- */

static const struct json_key rotated_keys[] = {
    { JSON_FIELD("master_key_id", struct key_rotation, master_key),
      .description =
          "The id of the master key that the stores need from now on. It is no secret." },
    { JSON_FIELD("stores", struct key_rotation, stores),
      .description = "The number of this gateway's stores." },
    { JSON_FIELD("rotated", struct key_rotation, rotated),
      .description = "How many of them needed another key before. With 0 nothing was rotated: they "
                     "need the first key as they did, and a new key below it is not in use." },
    { JSON_FIELD("keys", struct key_rotation, keys),
      .description = "How many master keys the gateway has. The stores need the first." },
};
static const struct json_type rotated_type = { JSON_OBJECT_TYPE(struct key_rotation,
                                                                rotated_keys) };

static enum shoal_err rotate_master_key(struct call *call, const void *request, void *reply)
{
    (void)request;
    return backups_rotate_key(call->service->config.backups, call_patient_deadline(call), reply,
                              &call->why);
}

const struct handler rotate_master_key_handler = {
    .summary =
        "Reads the master keys again, and puts each store under the first. It sends no data.",
    .reply = &rotated_type,
    .precondition = has_backups,
    .run = rotate_master_key,
};

/* --- restore and delete ----------------------------------------------------------------------- */

static const struct json_key restore_keys[] = {
    { JSON_FIELD_OPT("collection", struct restore_request, collection),
      .description = "The only collection to restore; by default all, with the tenants." },
    { JSON_FIELD_OPT("tenants_only", struct restore_request, tenants_only),
      .description = "Restores only tenants and keys. It cannot be combined with `collection`." },
};
static const struct json_type restore_type = {
    JSON_OBJECT_TYPE(struct restore_request, restore_keys), .manner = JSON_OF_SETTINGS,
    .defaults = &(const struct restore_request){ .collection = { "", 0 } }
};

static const struct json_type note_type = { JSON_CHARS_TYPE(BACKUP_NOTE_MAX) };

static const struct json_key revived_keys[] = {
    { JSON_FIELD("tenant", struct revived_key, tenant), .description = "Its tenant." },
    { JSON_FIELD("id", struct revived_key, id), .description = "Its id." },
};
static const struct json_type revived_type = { JSON_OBJECT_TYPE(struct revived_key, revived_keys) };

static const struct json_key report_keys[] = {
    { JSON_FIELD("backup", struct backup_report, backup),
      .description = "The backup's name; empty if only sleeping collections were restored." },
    { JSON_FIELD_LIST("collections", struct backup_report, collections, collections_len,
                      json_slice_type),
      .description = "The names of the restored collections." },
    { JSON_FIELD_LIST("asleep", struct backup_report, asleep, asleep_len, json_slice_type),
      .description = "The restored collections that sleep in the store." },
    { JSON_FIELD("aliases", struct backup_report, aliases),
      .description = "How many aliases were restored." },
    { JSON_FIELD("tenants", struct backup_report, tenants),
      .description = "How many tenants were restored." },
    { JSON_FIELD("keys", struct backup_report, keys),
      .description = "How many keys were restored." },
    { JSON_FIELD_LIST("revived_keys", struct backup_report, revived, keys, revived_type),
      .description = "The restored keys. None of them is known to have been revoked." },
    { JSON_FIELD("shards_short_of_copies", struct backup_report, shards_short_of_copies),
      .description = "How many shards still lack replicas." },
    { JSON_FIELD("owns_store", struct backup_report, owns_store),
      .description = "Whether this cluster's next backup becomes `latest`." },
    { JSON_FIELD_ARRAY("notes", struct backup_report, notes, notes_len, note_type),
      .description = "Further information for the operator." },
};
static const struct json_type report_type = { .name = "RestoreReport",
                                              JSON_OBJECT_TYPE(struct backup_report, report_keys) };

/* Programs expect the result to be true, so the report stands beside it. */
struct restored_backup {
    bool is_done;
    struct backup_report report;
};

static const struct json_key done_key = { JSON_FIELD(NULL, struct restored_backup, is_done) };
static const struct json_type done_type = { JSON_BARE_TYPE(struct restored_backup, done_key) };
static const struct json_key restored_keys[] = {
    { JSON_FIELD_AS("restored", struct restored_backup, report, report_type),
      .description = "What was restored." },
};
static const struct json_type restored_type = { JSON_OBJECT_TYPE(struct restored_backup,
                                                                 restored_keys) };

static enum shoal_err restore_backup(struct call *call, const void *request, void *reply)
{
    struct restore_request in = *(const struct restore_request *)request;
    struct restored_backup *out = reply;
    if (in.tenants_only && in.collection.len > 0) {
        return err_refuse(&call->why, "give either collection or tenants_only");
    }
    in.name = call->names[0];
    in.deadline_ns = call_patient_deadline(call);
    out->is_done = true;
    return backups_restore(call->service->config.backups, &in, call->arena, &out->report,
                           &call->why);
}

const struct handler restore_backup_handler = {
    .summary = "Restores a backup, or one collection of it, or only its tenants.",
    .request = &restore_type,
    .body_is_optional = true,
    .reply = &done_type,
    .beside = &restored_type,
    .precondition = has_backups,
    .run = restore_backup,
};

static enum shoal_err delete_backup(struct call *call, const void *request, void *reply)
{
    (void)request;
    *(bool *)reply = true;
    return backups_remove(call->service->config.backups, call->names[0],
                          call_patient_deadline(call), &call->why);
}

const struct handler delete_backup_handler = {
    .summary = "Deletes a backup with the parts that no other backup uses, or a sleeping snapshot.",
    .reply = &json_bool_type,
    .precondition = has_backups,
    .run = delete_backup,
};
