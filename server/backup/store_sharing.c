#include "server/backup/store_sharing.h"

#include "base/json/json_members.h"
#include "base/mem.h"
#include "server/directory/directory_notices.h"
#include "server/gateway/gateway_config.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define MARK_MAX 32

/* --- notices ---------------------------------------------------------------------------------- */

/* Cuts the text to what its reader has room for, between two characters. */
static void put_cut(struct json_writer *w, const char *key, const char *text, size_t room)
{
    size_t len = strnlen(text, room - 1);
    while (len > 0 && ((unsigned char)text[len] & 0xc0u) == 0x80u) {
        len--;
    }
    json_member_string(w, key, slice_make(text, len));
}

static void print_notice(const struct backup_targets *all, uint32_t state, const char *trouble,
                         struct buf *out)
{
    const struct backups_config *config = all->list[0].config;
    const char *zone = gateway_parts(config->gateway)->zone;
    struct gateway_notice room;
    struct json_writer w;
    size_t len = slice_put(room.store_zones, sizeof(room.store_zones), 0, SLICE_LIT(""));
    for (size_t i = 0; i < all->len && config->takes_sleepers; i++) {
        len = slice_put(room.store_zones, sizeof(room.store_zones), len,
                        slice_from_str(len > 0 ? "," : ""));
        len = slice_put(room.store_zones, sizeof(room.store_zones), len,
                        slice_from_str(all->list[i].zone));
    }
    json_writer_init(&w, out);
    json_begin_object(&w);
    put_cut(&w, "gateway", config->name, sizeof(room.name));
    json_member_u64(&w, "token", all->token);
    json_member_str(&w, "zone", zone == NULL ? "" : zone);
    json_member_str(&w, "store_zones", room.store_zones);
    json_member_bool(&w, "schedule", config->every_ms > 0);
    json_member_u64(&w, "state", state);
    put_cut(&w, "trouble", trouble, sizeof(room.trouble));
    json_end_object(&w);
}

void store_sharing_post(const struct backup_targets *all, uint32_t state, const char *trouble)
{
    const struct backups_config *config = all->list[0].config;
    struct buf text;
    if (config->name == NULL) {
        return;
    }
    buf_init(&text, NOTICE_TEXT_MAX - 1);
    print_notice(all, state, trouble, &text);
    if (text.failed == SHOAL_ETOOBIG) { /* Escapes have made the text too long. */
        buf_reset(&text);
        print_notice(all, state, "its own status says why", &text);
    }
    if (text.failed == SHOAL_OK) { /* Otherwise the last notice stays until the next call. */
        directory_post_notice(config->directory, buf_slice(&text));
    }
    buf_release(&text);
}

/* Returns false if the notice is not a gateway's. */
static bool parse_notice(const struct notice *notice, struct gateway_notice *out)
{
    struct json_doc *doc = NULL;
    if (json_parse(slice_from_str(notice->text), &doc, NULL) != SHOAL_OK) {
        return false;
    }
    const struct json_value v = json_root(doc);
    *out = (struct gateway_notice){ .process = notice->from,
                                    .has_schedule = json_is_true(v, "schedule"),
                                    .state = json_u32_or(v, "state", 0) };
    (void)json_copy_string(v, "gateway", out->name, sizeof(out->name));
    (void)json_copy_string(v, "zone", out->zone, sizeof(out->zone));
    (void)json_copy_string(v, "store_zones", out->store_zones, sizeof(out->store_zones));
    (void)json_copy_string(v, "trouble", out->trouble, sizeof(out->trouble));
    const bool is_gateway = json_get_u64(v, "token", &out->token);
    json_free(doc);
    return is_gateway;
}

enum shoal_err store_sharing_read(const struct backups_config *config, struct gateway_notices *out)
{
    struct notice *notices = NULL;
    size_t len = 0;
    *out = (struct gateway_notices){ .list = NULL };
    if (directory_read_notices(config->directory, &notices, &len) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    out->list = mem_array(len + 1, sizeof(*out->list));
    for (size_t i = 0; i < len && out->list != NULL; i++) {
        out->len += parse_notice(&notices[i], &out->list[out->len]);
    }
    mem_free(notices);
    return out->list == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

bool store_sharing_covers(const struct backups_config *config, const struct gateway_notices *others,
                          const struct zone_set *zones)
{
    for (size_t i = 0; i < others->len; i++) {
        const struct gateway_notice *other = &others->list[i];
        if (zone_set_allows(zones, other->zone) && zone_set_allows_any(zones, other->store_zones) &&
            (other->has_schedule || config->every_ms == 0)) {
            return true;
        }
    }
    return false;
}

/* --- tokens ----------------------------------------------------------------------------------- */

struct mark {
    char name[MARK_MAX];
    char text[MARK_MAX];
};

static struct mark make_mark(uint64_t process, uint64_t token)
{
    struct mark mark;
    (void)snprintf(mark.name, sizeof(mark.name), "gateways/%016" PRIx64, process);
    (void)snprintf(mark.text, sizeof(mark.text), "%016" PRIx64, token);
    return mark;
}

/* SHOAL_ENOTFOUND: the store has no token of that process, or another one. */
static enum shoal_err find_mark(struct backup_store *store, struct mark mark, struct errbuf *why)
{
    struct buf text;
    buf_init(&text, BACKUP_OBJECT_MAX);
    const enum shoal_err rc = store->ops->get(store, mark.name, &text, why);
    const bool is_other = rc == SHOAL_OK && !slice_is(buf_slice(&text), mark.text);
    buf_release(&text);
    return is_other ? SHOAL_ENOTFOUND : rc;
}

enum shoal_err store_sharing_mark(struct backup_target *t, struct errbuf *why)
{
    struct backup_store *store = backup_target_store(t, CHANNEL_READ);
    const struct mark mark = make_mark(directory_own_number(t->config->directory), t->all->token);
    const enum shoal_err rc = find_mark(store, mark, why);
    return rc != SHOAL_ENOTFOUND
               ? rc
               : store->ops->put(store, mark.name, slice_from_str(mark.text), why);
}

static bool ought_to_share(const struct backup_target *t, const struct gateway_notice *other)
{
    const struct zone_set zone = zone_set_parse(slice_from_str(t->zone));
    return zone_set_allows(&zone, other->zone) || zone_set_allows_any(&zone, other->store_zones);
}

enum shoal_err store_sharing_check(struct backup_target *t, enum channel_use use,
                                   const struct zone_set *zones, struct errbuf *why)
{
    struct gateway_notices others;
    struct name_list apart = { .count = 0 };
    enum shoal_err rc = store_sharing_read(t->config, &others);
    for (size_t i = 0; i < others.len && rc == SHOAL_OK; i++) {
        const struct gateway_notice *other = &others.list[i];
        if (zones != NULL ? zone_set_allows(zones, other->zone) : ought_to_share(t, other)) {
            rc = find_mark(backup_target_store(t, use), make_mark(other->process, other->token),
                           why);
        }
        if (rc == SHOAL_ENOTFOUND) {
            name_list_add(&apart, other->name);
            rc = SHOAL_OK;
        }
    }
    mem_free(others.list);
    if (rc != SHOAL_OK || apart.count == 0) {
        return rc;
    }
    return err_set(why, SHOAL_ECONFLICT,
                   "these gateways do not share the store, or cannot write to it, so a collection "
                   "that slept in it could not wake there: %s%s; give all the same --backup-to",
                   apart.text, apart.count > apart.shown ? " and others" : "");
}
