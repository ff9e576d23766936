#include "server/backup/store_sharing.h"

#include "base/json/json_codec.h"
#include "base/mem.h"
#include "base/utf8.h"
#include "server/directory/directory_notices.h"
#include "server/gateway/gateway_config.h"

#include <inttypes.h>
#include <stdio.h>

#define MARK_MAX 32

/* --- notices ---------------------------------------------------------------------------------- */

#define FIELD(key, member) JSON_FIELD(key, struct gateway_notice, member)
static const struct json_key notice_keys[] = {
    { FIELD("gateway", name) },
    { FIELD("token", token), .required = true }, /* Another notice is not a gateway's. */
    { FIELD("zone", zone) },
    { FIELD("store_zones", store_zones) },
    { FIELD("schedule", has_schedule) },
    { FIELD("reads_sleepers", reads_sleepers) },
    { FIELD("dropped_epoch", dropped_epoch) },
    { FIELD("state", state) },
    { FIELD("trouble", trouble) },
};
static const struct json_type notice_type = { JSON_OBJECT_TYPE(struct gateway_notice,
                                                               notice_keys) };

/* Cuts the text between two characters. */
static void copy_cut(char *out, size_t room, const char *text)
{
    const struct slice all = slice_make(text, strlen(text));
    (void)slice_put(out, room, 0, slice_make(text, utf8_cut(all, room - 1)));
}

void store_sharing_post(const struct backup_targets *all, uint32_t state, const char *trouble)
{
    const struct backups_config *config = all->list[0].config;
    const char *zone = gateway_parts(config->gateway)->zone;
    struct gateway_notice n = { .token = all->token,
                                .has_schedule = config->every_ms > 0,
                                .reads_sleepers = config->takes_sleepers,
                                .dropped_epoch = atomic_load(&all->dropped_epoch),
                                .state = state };
    SCOPED(buf_release) struct buf text = buf_make(NOTICE_TEXT_MAX - 1);
    if (config->name == NULL) {
        return;
    }
    copy_cut(n.name, sizeof(n.name), config->name);
    copy_cut(n.zone, sizeof(n.zone), zone == NULL ? "" : zone);
    copy_cut(n.trouble, sizeof(n.trouble), trouble);
    for (size_t i = 0, len = 0; i < all->len && config->takes_sleepers; i++) {
        len = slice_put(n.store_zones, sizeof(n.store_zones), len,
                        slice_from_str(len > 0 ? "," : ""));
        len = slice_put(n.store_zones, sizeof(n.store_zones), len,
                        slice_from_str(all->list[i].zone));
    }
    enum shoal_err rc = json_encode(&notice_type, &n, &text);
    if (rc == SHOAL_ETOOBIG) { /* Escapes have made it too long. */
        buf_reset(&text);
        copy_cut(n.trouble, sizeof(n.trouble), "its own status says why");
        rc = json_encode(&notice_type, &n, &text);
    }
    if (rc == SHOAL_OK) { /* Otherwise the last notice stays until the next call. */
        directory_post_notice(config->directory, buf_slice(&text));
    }
}

void gateway_notices_release(struct gateway_notices *notices)
{
    mem_free(notices->list);
}

enum shoal_err store_sharing_read(const struct backups_config *config, struct gateway_notices *out)
{
    SCOPED(mem_free) struct notice *notices = NULL;
    size_t len = 0;
    *out = (struct gateway_notices){ .list = NULL };
    TRY(directory_read_notices(config->directory, &notices, &len));
    TRY_ALLOC(out->list = mem_array(len + 1, sizeof(*out->list)));
    for (size_t i = 0; i < len; i++) {
        struct gateway_notice *n = &out->list[out->len];
        *n = (struct gateway_notice){ .process = notices[i].from };
        out->len += json_decode_text(&notice_type, slice_from_str(notices[i].text), NULL, n,
                                     NULL) == SHOAL_OK;
    }
    return SHOAL_OK;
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
    SCOPED(buf_release) struct buf text = buf_make(BACKUP_OBJECT_MAX);
    TRY(store->ops->get(store, mark.name, &text, why));
    return slice_is(buf_slice(&text), mark.text) ? SHOAL_OK : SHOAL_ENOTFOUND;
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
    SCOPED(gateway_notices_release) struct gateway_notices others = { .list = NULL };
    struct name_list apart = { .count = 0 };
    TRY(store_sharing_read(t->config, &others));
    for (size_t i = 0; i < others.len; i++) {
        const struct gateway_notice *other = &others.list[i];
        if (zones != NULL ? !zone_set_allows(zones, other->zone) : !ought_to_share(t, other)) {
            continue;
        }
        const enum shoal_err rc = find_mark(backup_target_store(t, use),
                                            make_mark(other->process, other->token), why);
        if (rc == SHOAL_ENOTFOUND) {
            name_list_add(&apart, other->name);
        } else {
            TRY(rc);
        }
    }
    if (apart.count == 0) {
        return SHOAL_OK;
    }
    return err_set(why, SHOAL_ECONFLICT,
                   "these gateways do not share the store, or cannot write to it, so a collection "
                   "that slept in it could not wake there: %s%s; give all the same --backup-to",
                   apart.text, apart.count > apart.shown ? " and others" : "");
}
