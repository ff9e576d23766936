#include "server/backup/backups.h"
#include "base/json/json_read.h"
#include "server/front/http/call.h"
#include "server/front/v1/backups_handlers.h"

#include <inttypes.h>
#include <stdio.h>

static const struct json_key backup_keys[] = {
    { JSON_TO_TEXT("collection", struct backup_request, collection) },
    { JSON_TO_BOOL("adopt", struct backup_request, adopts) },
};

static const struct json_key restore_keys[] = {
    { JSON_TO_TEXT("collection", struct restore_request, collection) },
    { JSON_TO_BOOL("tenants_only", struct restore_request, tenants_only) },
};

static enum shoal_err read_body(struct rest_call *call, const struct json_key *keys, size_t len,
                                void *out)
{
    struct json_reader r = { .why = &call->base.why, .manner = JSON_OF_SETTINGS };
    struct json_value body;
    const enum shoal_err rc = rest_body_or_empty(call, &body);
    return rc == SHOAL_OK ? json_read_closed(&r, body, keys, len, out) : rc;
}

static enum shoal_err get_backups(struct rest_call *call, struct backups **out)
{
    *out = call->base.service->config.backups;
    return *out != NULL
               ? SHOAL_OK
               : err_set(&call->base.why, SHOAL_EUNSUPPORTED, "this process makes no backups");
}

static void put_backup(struct json_writer *w, const struct backup *b)
{
    char created[JSON_TIME_MAX];
    char cluster[17];
    uint64_t bytes = 0;
    json_print_time(b->created_s, created);
    json_member_str(w, "name", b->name);
    json_member_str(w, "created", created);
    json_member_bool(w, "scheduled", b->is_scheduled);
    json_member_bool(w, "whole", b->is_whole);
    json_member_bool(w, "latest", b->is_latest);
    json_member_bool(w, "detached", b->is_detached);
    (void)snprintf(cluster, sizeof(cluster), "%016" PRIx64, b->cluster);
    json_key(w, "cluster");
    if (b->cluster == 0) {
        json_put_null(w);
    } else {
        json_put_str(w, cluster);
    }
    json_key(w, "collections");
    json_begin_array(w);
    for (size_t i = 0; i < b->collections_len; i++) {
        if (b->collections[i].bytes > 0 || !b->is_whole) {
            json_put_str(w, b->collections[i].name);
        }
        bytes += b->collections[i].bytes;
    }
    json_end_array(w);
    json_member_u64(w, "aliases", b->aliases);
    json_member_u64(w, "tenants", b->tenants);
    json_member_u64(w, "bytes", bytes);
}

static void put_report(struct json_writer *w, const struct backup_report *report)
{
    json_begin_object(w);
    json_member_str(w, "backup", report->backup);
    json_key(w, "collections");
    json_begin_array(w);
    for (size_t i = 0; i < report->collections_len; i++) {
        json_put_string(w, report->collections[i]);
    }
    json_end_array(w);
    json_member_u64(w, "aliases", report->aliases);
    json_member_u64(w, "tenants", report->tenants);
    json_member_u64(w, "keys", report->keys);
    json_member_u64(w, "shards_short_of_copies", report->shards_short_of_copies);
    json_member_bool(w, "owns_store", report->owns_store);
    json_key(w, "notes");
    json_begin_array(w);
    for (size_t i = 0; i < report->notes_len; i++) {
        json_put_str(w, report->notes[i]);
    }
    json_end_array(w);
    json_end_object(w);
}

enum shoal_err rest_list_backups(struct rest_call *call)
{
    struct backups *backups;
    struct backup *list = NULL;
    size_t len = 0;
    enum shoal_err rc = get_backups(call, &backups);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = backups_list(backups, call->base.arena, &list, &len, &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    json_begin_array(&call->w);
    for (size_t i = 0; i < len; i++) {
        json_begin_object(&call->w);
        put_backup(&call->w, &list[i]);
        json_end_object(&call->w);
    }
    json_end_array(&call->w);
    return SHOAL_OK;
}

enum shoal_err rest_create_backup(struct rest_call *call)
{
    struct backups *backups;
    struct backup made;
    struct backup_request request = { .collection = { "", 0 },
                                      .deadline_ns = call_patient_deadline(&call->base) };
    uint64_t sent = 0;
    enum shoal_err rc = get_backups(call, &backups);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = read_body(call, backup_keys, sizeof(backup_keys) / sizeof(backup_keys[0]), &request);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = backups_create(backups, &request, call->base.arena, &made, &sent, &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    json_begin_object(&call->w);
    put_backup(&call->w, &made);
    json_member_u64(&call->w, "sent_bytes", sent);
    if (made.is_detached) {
        json_member_str(&call->w, "note", "the backup is detached: " BACKUP_DETACHED_ADVICE);
    }
    json_end_object(&call->w);
    return SHOAL_OK;
}

enum shoal_err rest_restore_backup(struct rest_call *call)
{
    struct backups *backups;
    struct backup_report report;
    struct restore_request request = { .name = call->base.names[0],
                                       .collection = { "", 0 },
                                       .deadline_ns = call_patient_deadline(&call->base) };
    enum shoal_err rc = get_backups(call, &backups);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = read_body(call, restore_keys, sizeof(restore_keys) / sizeof(restore_keys[0]), &request);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (request.tenants_only && request.collection.len > 0) {
        return err_refuse(&call->base.why, "give either collection or tenants_only");
    }
    rc = backups_restore(backups, &request, call->base.arena, &report, &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    /* Programs expect the result to be true, so the report stands beside it. */
    json_put_bool(&call->w, true);
    json_key(&call->w, "restored");
    put_report(&call->w, &report);
    return SHOAL_OK;
}

enum shoal_err rest_delete_backup(struct rest_call *call)
{
    struct backups *backups;
    enum shoal_err rc = get_backups(call, &backups);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = backups_remove(backups, call->base.names[0], call_patient_deadline(&call->base),
                        &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    json_put_bool(&call->w, true);
    return SHOAL_OK;
}
