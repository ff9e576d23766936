/* The operations on backups, which the API calls /v1/snapshots. server/backup/ does the work. */
#include "server/backup/backups.h"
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

struct backup_summary {
    struct backup of;
    char cluster[17]; /* in hexadecimal; empty: not known */
    const char **collections;
    size_t collections_len;
    uint64_t bytes;
};

static const struct json_key summary_keys[] = {
    { JSON_OUT("name", struct backup_summary, of.name), .description = "The backup's name." },
    { JSON_OUT_AS("created", struct backup_summary, of.created_s, json_time_type),
      .description = "When it was made." },
    { JSON_OUT("scheduled", struct backup_summary, of.is_scheduled),
      .description = "Whether the schedule made it." },
    { JSON_OUT("whole", struct backup_summary, of.is_whole),
      .description = "`false` while it is being made, or if it was given up." },
    { JSON_OUT("latest", struct backup_summary, of.is_latest),
      .description = "Whether the name `latest` stands for it." },
    { JSON_OUT("detached", struct backup_summary, of.is_detached),
      .description = "The store was another cluster's, so it never becomes `latest`." },
    { JSON_OUT("cluster", struct backup_summary, cluster), .if_empty = JSON_AS_NULL,
      .description = "The id of the cluster that made it, if it is known." },
    { JSON_OUT_LIST("collections", struct backup_summary, collections, collections_len,
                    json_str_type),
      .description = "The names of its collections." },
    { JSON_OUT("aliases", struct backup_summary, of.aliases),
      .description = "The number of its aliases." },
    { JSON_OUT("tenants", struct backup_summary, of.tenants),
      .description = "The number of its tenants." },
    { JSON_OUT("bytes", struct backup_summary, bytes),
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
    if (s->collections == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < b->collections_len; i++) {
        if (b->collections[i].bytes > 0 || !b->is_whole) {
            s->collections[s->collections_len++] = b->collections[i].name;
        }
        s->bytes += b->collections[i].bytes;
    }
    if (b->cluster != 0) {
        (void)snprintf(s->cluster, sizeof(s->cluster), "%016" PRIx64, b->cluster);
    }
    return SHOAL_OK;
}

struct backup_list {
    struct backup_summary *list;
    size_t len;
};

static const struct json_key list_key = { JSON_OUT_LIST(NULL, struct backup_list, list, len,
                                                        summary_type) };
static const struct json_type list_type = { JSON_BARE_TYPE(struct backup_list, list_key) };

static enum shoal_err list_backups(struct call *call, const void *request, void *reply)
{
    struct backup_list *out = reply;
    struct backup *all = NULL;
    enum shoal_err rc = backups_list(call->service->config.backups, call->arena, &all, &out->len,
                                     &call->why);
    (void)request;
    if (rc != SHOAL_OK) {
        return rc;
    }
    out->list = arena_array(call->arena, out->len, sizeof(*out->list));
    if (out->list == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; rc == SHOAL_OK && i < out->len; i++) {
        out->list[i].of = all[i];
        rc = summarise(call->arena, &out->list[i]);
    }
    return rc;
}

const struct handler list_backups_handler = {
    .summary = "Lists the backups of the store, the oldest first.",
    .reply = &list_type,
    .precondition = has_backups,
    .run = list_backups,
};

/* --- create ----------------------------------------------------------------------------------- */

static const struct json_key create_keys[] = {
    { JSON_TO_TEXT("collection", struct backup_request, collection),
      .description = "The only collection to back up; by default all." },
    { JSON_TO_BOOL("adopt", struct backup_request, adopts),
      .description = "With `true`, this cluster first becomes the owner of the store." },
};
static const struct json_type create_type = {
    JSON_OBJECT_TYPE(struct backup_request, create_keys), .manner = JSON_OF_SETTINGS,
    .defaults = &(const struct backup_request){ .collection = { "", 0 } }
};

struct created_backup {
    struct backup_summary summary;
    uint64_t sent_bytes;
    const char *note;
};

static const struct json_key created_keys[] = {
    { JSON_OUT_AS(NULL, struct created_backup, summary, summary_type) },
    { JSON_OUT("sent_bytes", struct created_backup, sent_bytes),
      .description = "How much had to be sent to the store." },
    { JSON_OUT("note", struct created_backup, note), .if_empty = JSON_LEFT_OUT,
      .description = "Advice, if the backup is detached." },
};
static const struct json_type created_type = { JSON_OBJECT_TYPE(struct created_backup,
                                                                created_keys) };

static enum shoal_err create_backup(struct call *call, const void *request, void *reply)
{
    struct backup_request in = *(const struct backup_request *)request;
    struct created_backup *out = reply;
    in.deadline_ns = call_patient_deadline(call);
    const enum shoal_err rc = backups_create(call->service->config.backups, &in, call->arena,
                                             &out->summary.of, &out->sent_bytes, &call->why);
    if (rc == SHOAL_OK && out->summary.of.is_detached) {
        out->note = "the backup is detached: " BACKUP_DETACHED_ADVICE;
    }
    return rc == SHOAL_OK ? summarise(call->arena, &out->summary) : rc;
}

const struct handler create_backup_handler = {
    .summary = "Makes a backup of one collection, or of all with aliases, tenants and keys.",
    .request = &create_type,
    .body_is_optional = true,
    .reply = &created_type,
    .precondition = has_backups,
    .run = create_backup,
};

/* --- restore and delete ----------------------------------------------------------------------- */

static const struct json_key restore_keys[] = {
    { JSON_TO_TEXT("collection", struct restore_request, collection),
      .description = "The only collection to restore; by default all, with the tenants." },
    { JSON_TO_BOOL("tenants_only", struct restore_request, tenants_only),
      .description = "Restores only tenants and keys. It excludes `collection`." },
};
static const struct json_type restore_type = {
    JSON_OBJECT_TYPE(struct restore_request, restore_keys), .manner = JSON_OF_SETTINGS,
    .defaults = &(const struct restore_request){ .collection = { "", 0 } }
};

static void write_note(struct json_writer *w, const void *note)
{
    json_put_str(w, note);
}

static const struct json_type note_type = { .size = BACKUP_NOTE_MAX,
                                            .schema = "{\"type\":\"string\"}",
                                            .write = write_note };

static const struct json_key report_keys[] = {
    { JSON_OUT("backup", struct backup_report, backup), .description = "The backup's name." },
    { JSON_OUT_LIST("collections", struct backup_report, collections, collections_len,
                    json_slice_type),
      .description = "The names of the restored collections." },
    { JSON_OUT("aliases", struct backup_report, aliases),
      .description = "How many aliases were restored." },
    { JSON_OUT("tenants", struct backup_report, tenants),
      .description = "How many tenants were restored." },
    { JSON_OUT("keys", struct backup_report, keys), .description = "How many keys were restored." },
    { JSON_OUT("shards_short_of_copies", struct backup_report, shards_short_of_copies),
      .description = "How many shards still lack replicas." },
    { JSON_OUT("owns_store", struct backup_report, owns_store),
      .description = "Whether this cluster's next backup becomes `latest`." },
    { JSON_OUT_ARRAY("notes", struct backup_report, notes, notes_len, note_type),
      .description = "What else the operator should know." },
};
static const struct json_type report_type = { .name = "RestoreReport",
                                              JSON_OBJECT_TYPE(struct backup_report, report_keys) };

/* Programs expect the result to be true, so the report stands beside it. */
struct restored_backup {
    bool is_done;
    struct backup_report report;
};

static const struct json_key done_key = { JSON_OUT(NULL, struct restored_backup, is_done) };
static const struct json_type done_type = { JSON_BARE_TYPE(struct restored_backup, done_key) };
static const struct json_key restored_keys[] = {
    { JSON_OUT_AS("restored", struct restored_backup, report, report_type),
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
    .summary = "Deletes a backup, with the parts that no other backup has.",
    .reply = &json_bool_type,
    .precondition = has_backups,
    .run = delete_backup,
};
