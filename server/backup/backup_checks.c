#include "server/backup/backup_checks.h"

#include "base/array.h"
#include "base/json/json_members.h"
#include "base/log.h"
#include "base/order.h"
#include "server/backup/store_json.h"

#include <string.h>

#define FORMAT "shoal-checks"
#define VERSION 1U

/* --- bad parts -------------------------------------------------------------------------------- */

static uint64_t hash_part(uint64_t object, const char *sha256)
{
    return hash64_seeded(sha256, strlen(sha256), object);
}

struct bad_part *backup_checks_find(const struct backup_checks *checks, uint64_t object,
                                    const char *sha256)
{
    const uint64_t hash = hash_part(object, sha256);
    for (struct hash_cursor c = hash_map_find(&checks->sums, hash); hash_map_next(&c);) {
        struct bad_part *bad = &checks->bad[c.position];
        if (!bad->is_repaired && bad->object == object && strcmp(bad->sha256, sha256) == 0) {
            return bad;
        }
    }
    return NULL;
}

/* The map has room for them. */
static void index_bad_parts(struct backup_checks *checks)
{
    hash_map_clear(&checks->sums);
    for (size_t i = 0; i < checks->bad_len; i++) {
        hash_map_add(&checks->sums, hash_part(checks->bad[i].object, checks->bad[i].sha256), i);
    }
}

void backup_checks_mark(const struct backup_checks *checks, uint64_t object,
                        struct backup_parts *parts)
{
    for (size_t i = 0; i < parts->len && checks->bad_len > 0; i++) {
        if (backup_checks_find(checks, object, parts->list[i].sha256) != NULL) {
            parts->list[i].health = PART_BAD;
        }
    }
}

static enum shoal_err add_bad_part(struct backup_checks *checks, uint64_t object,
                                   const char *sha256)
{
    struct bad_part bad = { .object = object, .was_seen = true };
    memcpy(bad.sha256, sha256, sizeof(bad.sha256));
    checks->has_findings = true;
    checks->wants_repair = true;
    if (checks->bad_len >= BAD_PARTS_MAX) {
        return SHOAL_OK;
    }
    TRY(hash_map_reserve(&checks->sums, 1));
    TRY(ARRAY_PUSH(checks->arena, checks->bad, checks->bad_len, &checks->bad_cap, bad));
    hash_map_add(&checks->sums, hash_part(object, sha256), checks->bad_len - 1);
    return SHOAL_OK;
}

enum shoal_err backup_checks_learn(struct backup_checks *checks, uint64_t object,
                                   const struct backup_parts *parts)
{
    for (size_t i = 0; i < parts->len; i++) {
        const struct backup_part *part = &parts->list[i];
        if (part->health == PART_UNCHECKED) {
            continue;
        }
        struct bad_part *known = backup_checks_find(checks, object, part->sha256);
        checks->repaired += part->health == PART_REPLACED;
        if (known != NULL) {
            known->was_seen = true;
            known->is_repaired = part->health != PART_BAD;
        } else if (part->health == PART_BAD) {
            TRY(add_bad_part(checks, object, part->sha256));
        }
    }
    return SHOAL_OK;
}

void backup_checks_forget_unneeded(struct backup_checks *checks)
{
    const size_t had = checks->bad_len;
    checks->bad_len = 0;
    for (size_t i = 0; i < had; i++) {
        struct bad_part bad = checks->bad[i];
        if (bad.is_needed && !bad.is_repaired) {
            bad.is_needed = false;
            checks->bad[checks->bad_len++] = bad;
        }
    }
    index_bad_parts(checks);
    checks->wants_repair = checks->wants_repair && checks->bad_len > 0;
}

/* --- losses and times ------------------------------------------------------------------------- */

/* Returns false if the loss is of a backup that is gone. */
static bool mark_damaged(struct backup_index *index, const struct backup_loss *loss)
{
    struct backup *backup = backup_index_find(index, slice_from_str(loss->backup));
    if (backup == NULL || !backup->is_whole) {
        return loss->object != 0;
    }
    const struct backup_collection *c = backup_find(backup, slice_from_str(loss->collection));
    if (c != NULL) {
        backup->collections[c - backup->collections].is_damaged = true;
    }
    backup->is_damaged = true;
    return true;
}

void backup_checks_apply(struct backup_checks *checks, struct backup_index *index)
{
    for (struct backup *backup = index->list; backup < index->list + index->len; backup++) {
        backup->is_damaged = false;
        for (size_t i = 0; i < backup->collections_len; i++) {
            backup->collections[i].is_damaged = false;
        }
    }
    const size_t had = checks->losses_len;
    checks->losses_len = 0;
    for (size_t i = 0; i < had; i++) {
        if (mark_damaged(index, &checks->losses[i])) {
            checks->losses[checks->losses_len++] = checks->losses[i];
        }
    }
}

bool backup_checks_have_lost(const struct backup_checks *checks, uint64_t object)
{
    for (size_t i = 0; i < checks->losses_len; i++) {
        if (checks->losses[i].object == object) {
            return true;
        }
    }
    return false;
}

uint64_t backup_checks_oldest_ms(const struct backup_checks *checks)
{
    uint64_t oldest_ms = UINT64_MAX;
    for (size_t i = 0; i < checks->passes_len; i++) {
        oldest_ms = min_u64(oldest_ms, checks->passes[i].checked_ms);
    }
    return checks->passes_len == 0 ? 0 : oldest_ms;
}

/* --- the object ------------------------------------------------------------------------------- */

static const struct json_key pass_keys[] = {
    { JSON_FIELD("subject", struct subject_check, subject), .required = true, .min = 1 },
    { JSON_FIELD("checked_ms", struct subject_check, checked_ms), .required = true },
    { JSON_FIELD_OPT("begun_ms", struct subject_check, begun_ms) },
    { JSON_FIELD_OPT("next", struct subject_check, next) },
};
static const struct json_type pass_type = { JSON_OBJECT_TYPE(struct subject_check, pass_keys) };

static const struct json_key bad_keys[] = {
    { JSON_FIELD_AS("object", struct bad_part, object, store_hex_type), .required = true },
    { JSON_FIELD("sha256", struct bad_part, sha256), .required = true, .min = DIGEST_HEX_LEN },
};
static const struct json_type bad_type = { JSON_OBJECT_TYPE(struct bad_part, bad_keys) };

static const struct json_key loss_keys[] = {
    { JSON_FIELD("backup", struct backup_loss, backup) },
    { JSON_FIELD("collection", struct backup_loss, collection) },
    { JSON_FIELD_AS("object", struct backup_loss, object, store_hex_type), .required = true },
    { JSON_FIELD("reason", struct backup_loss, reason) },
};
static const struct json_type loss_type = {
    JSON_OBJECT_TYPE(struct backup_loss, loss_keys),
    .defaults = &(const struct backup_loss){ .backup = "", .collection = "", .reason = "" },
};

static const struct json_key checks_keys[] = {
    { JSON_FIELD_LIST("subjects", struct backup_checks, passes, passes_len, pass_type),
      .required = true },
    { JSON_FIELD_LIST("bad_parts", struct backup_checks, bad, bad_len, bad_type),
      .required = true },
    { JSON_FIELD_LIST("losses", struct backup_checks, losses, losses_len, loss_type),
      .required = true },
    { JSON_FIELD("wants_repair", struct backup_checks, wants_repair) },
    { JSON_FIELD("expiring", struct backup_checks, expiring) },
};
static const struct backup_checks no_checks = { .expiring = "" };
static const struct json_type checks_type = { JSON_OBJECT_TYPE(struct backup_checks, checks_keys),
                                              .defaults = &no_checks };

static enum shoal_err read_checks(struct backup_store *store, struct arena *arena,
                                  struct backup_checks *out, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    TRY(store_json_get(store, BACKUP_CHECKS, &doc, why));
    const struct json_value root = json_root(doc);
    if (!json_has_string(root, "format", FORMAT) || json_u64_or(root, "version", 0) != VERSION) {
        return err_set(why, SHOAL_EPROTO, "it has another format");
    }
    return json_decode(&checks_type, root, arena, out, why);
}

enum shoal_err backup_checks_load(struct backup_store *store, struct arena *arena,
                                  struct backup_checks *out, struct errbuf *why)
{
    const enum shoal_err rc = read_checks(store, arena, out, why);
    if (rc == SHOAL_ENOTFOUND || rc == SHOAL_EPARSE || rc == SHOAL_EPROTO ||
        backup_store_blame(store, BACKUP_CHECKS, rc, why) == SHOAL_ECORRUPT) {
        if (rc != SHOAL_ENOTFOUND) {
            log_warn(BACKUP_CHECKS " is not used, and the next check replaces it",
                     LOG_ERR(rc, why));
        }
        err_clear(why);
        *out = no_checks;
    } else if (rc != SHOAL_OK) {
        return rc;
    }
    out->arena = arena;
    out->bad_cap = out->bad_len;
    out->has_findings = out->bad_len > 0 || out->losses_len > 0;
    TRY(hash_map_init(&out->sums, arena, out->bad_len + 1));
    index_bad_parts(out);
    return SHOAL_OK;
}

static void write_members(struct json_writer *w, const void *checks)
{
    json_type_write_members(w, &checks_type, checks);
}

enum shoal_err backup_checks_save(const struct backup_checks *checks, struct backup_store *store,
                                  struct errbuf *why)
{
    if (checks->passes_len == 0) {
        return store->ops->remove(store, BACKUP_CHECKS, why);
    }
    return store_json_put(
        store, BACKUP_CHECKS,
        JSON_KVS(KV("format", FORMAT), KV("version", VERSION), KV_BY(NULL, write_members, checks)),
        why);
}
