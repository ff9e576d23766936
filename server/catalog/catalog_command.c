/* Commands of the catalog: printed as JSON by whoever asks, applied to a copy of the map by the
 * state machine. Applying decides everything that could differ between two askers (ids, places),
 * so that the log alone determines the map. */
#include "server/catalog/catalog_command.h"

#include "base/json/json_members.h"
#include "server/catalog/catalog_aliases.h"
#include "server/catalog/catalog_apply.h"
#include "server/catalog/catalog_done.h"
#include "server/catalog/catalog_fence.h"
#include "server/catalog/catalog_group.h"
#include "server/catalog/catalog_join.h"
#include "server/catalog/catalog_keys.h"
#include "server/catalog/catalog_ledger.h"
#include "server/catalog/catalog_map.h"
#include "server/catalog/catalog_plan.h"
#include "server/catalog/catalog_records.h"
#include "server/catalog/catalog_recovery.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/catalog_sleep.h"
#include "server/catalog/catalog_split.h"
#include "server/catalog/catalog_tenants.h"
#include "server/catalog/cluster_version.h"
#include "server/catalog/migrate/catalog_migrate.h"
#include "server/catalog/replica_placement.h"

#include <assert.h>
#include <inttypes.h>

/* --- the table -------------------------------------------------------------------------------- */

enum command_flag {
    /* Its target is found and copied before it is applied, and revised afterwards. */
    ON_COLLECTION = 1,
    ON_SHARD = 2,
    NEEDS_AWAKE = 4, /* It would change a collection, so it is refused while that sleeps. */
    /* It takes shards away. So do a split and sleep, but they have closed them to writes before. */
    DROPS = 8,
    NO_NEWS = 16 /* It leaves the epoch as it is, and is not remembered as done. */
};

struct command_kind {
    const char *name; /* the member "do" */
    catalog_apply_fn *apply;
    unsigned flags;
    /* The refusal if a required member is missing or does not fit. NULL: `apply` decides. */
    const char *malformed;
    struct json_type type; /* of the other members, in the order in which they are printed */
};

static void write_part(struct json_writer *w, const void *part)
{
    json_put_raw(w, ((const struct catalog_part *)part)->text);
}

static enum shoal_err take_part(struct json_reader *r, struct json_value v, void *part_out)
{
    ((struct catalog_part *)part_out)->value = v;
    return json_kind(v) == JSON_NULL ? json_wrong(r, v, "a value") : SHOAL_OK;
}

static const struct json_type part_type = { .write = write_part, .take = take_part };

static bool has_slots_ends(const void *cmd)
{
    return ((const struct catalog_command *)cmd)->slots_ends.len > 0;
}

static bool has_dropped(const void *cmd)
{
    return ((const struct catalog_command *)cmd)->dropped.len > 0;
}

#define MEMBERS(...)                                                                         \
    {                                                                                        \
        JSON_OBJECT_TYPE(struct catalog_command, ((const struct json_key[]){ __VA_ARGS__ })) \
    }
/* clang-format off */
#define NO_MEMBERS { .keys = (const struct json_key[1]){ { .name = NULL } }, .keys_len = 0 }
/* clang-format on */
#define FIELD(member) JSON_FIELD(#member, struct catalog_command, member)
#define FIELD_AS(member, type) JSON_FIELD_AS(#member, struct catalog_command, member, type)
#define REQUIRED(member) FIELD(member), .required = true
#define IF_SET(member) FIELD(member), .if_empty = JSON_LEFT_OUT
#define NUMBERS(member) FIELD_AS(member, catalog_numbers_type)
#define PART(member) FIELD_AS(member, part_type), .required = true
#define MARK(member) \
    FIELD_AS(member, json_bool_type), .form = JSON_POINTER, .if_empty = JSON_LEFT_OUT
#define SHA256 REQUIRED(sha256), .min = DIGEST_HEX_LEN, .max = DIGEST_HEX_LEN
#define SHAPE CATALOG_SHAPE_FIELD(struct catalog_command, shape)
/* settings_member_get reads them, since old logs have another member. */
#define SETTINGS FIELD_AS(settings, json_raw_type), .take = json_take_seen

static const struct json_key create_keys[] = {
    { REQUIRED(name) },
    { SHAPE },
    { SETTINGS },
    { FIELD(shards), .max = UINT32_MAX },
    { FIELD(replicas), .max = UINT32_MAX },
    { REQUIRED(keyed) },
    { IF_SET(wakes) },
    /* They are read when the shards are there. */
    { JSON_FIELD_LIST("keys", struct catalog_command, keys, keys_len, catalog_key_type),
      .if_empty = JSON_LEFT_OUT, .take = json_take_seen },
    { NUMBERS(slots_ends), .if_empty = JSON_LEFT_OUT, .is_there = has_slots_ends },
};

/* A row never changes what it accepts, or copies of different releases would diverge. */
/* clang-format off */
static const struct command_kind kinds[] = {
    /* Collections. */
    { "create", catalog_collections_create, 0, "the create command lacks its name or \"keyed\"",
      { JSON_OBJECT_TYPE(struct catalog_command, create_keys) } },
    { "prepare", catalog_collections_prepare, 0, "the create command lacks its name or \"keyed\"",
      { JSON_OBJECT_TYPE(struct catalog_command, create_keys) } },
    { "update", catalog_collections_update, NEEDS_AWAKE,
      "the update command lacks its name or revision",
      MEMBERS({ REQUIRED(name) }, { REQUIRED(revision) }, { IF_SET(replicas), .max = UINT32_MAX },
              { SHAPE }, { SETTINGS }) },
    { "delete", catalog_collections_delete, DROPS, NULL,
      MEMBERS({ REQUIRED(name) }, { FIELD(knows_readers) },
              { IF_SET(first_shard), .is_checked = true }) },
    { "install", catalog_collections_install, DROPS, "the install command lacks its names",
      MEMBERS({ REQUIRED(pending) }, { REQUIRED(name) }, { REQUIRED(replaces) }) },
    { "aliases", catalog_aliases_apply, 0, "the command of aliases lacks its actions",
      MEMBERS({ REQUIRED(actions) }) },
    { "add_key", catalog_keys_add, ON_COLLECTION | NEEDS_AWAKE,
      "the command lacks its collection or its key",
      MEMBERS({ REQUIRED(name) }, { PART(key) }, { FIELD(shards) }, { NUMBERS(nodes) }) },
    { "drop_key", catalog_keys_drop, ON_COLLECTION | NEEDS_AWAKE | DROPS,
      "the command lacks its collection or its key",
      MEMBERS({ REQUIRED(name) }, { PART(key) }) },

    /* Their sleep. */
    { "close", catalog_sleep_close, ON_COLLECTION, NULL,
      MEMBERS({ FIELD(name) }, { FIELD(revision) }, { FIELD(object) }) },
    { "sleep", catalog_sleep_apply, ON_COLLECTION, NULL,
      MEMBERS({ FIELD(name) }, { FIELD(revision) }, { REQUIRED(points) }, { SHA256 },
              { IF_SET(sealed) }) },
    { "reopen", catalog_sleep_reopen, ON_COLLECTION, NULL,
      MEMBERS({ FIELD(name) }, { REQUIRED(object) }) },
    { "forget", catalog_sleep_forget, 0, "unknown catalog command \"forget\"",
      MEMBERS({ REQUIRED(object) }) },
    { "adopt", catalog_sleep_adopt, 0, NULL,
      MEMBERS({ PART(collection) }, { REQUIRED(object), .min = 1 }, { REQUIRED(points) },
              { SHA256 }, { IF_SET(sealed) }) },

    /* Shards. */
    { "move", catalog_replicas_move, ON_SHARD, "the move command lacks its nodes",
      MEMBERS({ FIELD(name) }, { FIELD(shard) }, { REQUIRED(to) }, { REQUIRED(from) }) },
    { "settle", catalog_replicas_settle, ON_SHARD, NULL,
      MEMBERS({ FIELD(name) }, { FIELD(shard) }, { NUMBERS(members) }) },
    { "give_up", catalog_replicas_give_up, ON_SHARD, NULL,
      MEMBERS({ FIELD(name) }, { FIELD(shard) }, { REQUIRED(member) }) },
    { "lose", catalog_replicas_lose, ON_SHARD, NULL,
      MEMBERS({ FIELD(name) }, { FIELD(shard) }, { FIELD(member) }) },
    { "split", catalog_split_apply, ON_SHARD, "the split command lacks its parts",
      MEMBERS({ FIELD(name) }, { FIELD(shard) }, { REQUIRED(parts) }) },
    { "fill", catalog_split_fill, ON_SHARD, NULL,
      MEMBERS({ FIELD(name) }, { FIELD(shard) }) },
    { "take_over", catalog_split_take_over, ON_SHARD, NULL,
      MEMBERS({ FIELD(name) }, { FIELD(shard) }, { FIELD(first_part) },
              { REQUIRED(schema_version) }) },
    { "install_shard", catalog_collections_install_shard, DROPS, NULL,
      MEMBERS({ FIELD(name) }, { FIELD(shard) }, { FIELD(pending) }) },
    { "plan", catalog_plan_apply, 0, NULL,
      MEMBERS({ CATALOG_STEPS_FIELD(struct catalog_command) }) },
    { "cancel", catalog_plan_apply_cancel, 0, NULL, NO_MEMBERS },
    { "fence", catalog_fences_apply, 0, NULL,
      MEMBERS({ IF_SET(node) }, { IF_SET(expired) },
              { JSON_FIELD_AS("shards", struct catalog_command, dropped, catalog_numbers_type),
                .if_empty = JSON_LEFT_OUT, .is_there = has_dropped }) },

    /* Nodes and the cluster. */
    { "join", catalog_join_apply, 0, "the join command lacks its name, identity or address",
      MEMBERS({ REQUIRED(name), .min = 1, .max = CATALOG_NAME_MAX },
              { REQUIRED(identity), .min = 1 }, { REQUIRED(url) }, { FIELD(can_seat) },
              { FIELD(release) }, { IF_SET(renames) }, { IF_SET(stays) }, { IF_SET(zone) }) },
    { "remove_node", catalog_replicas_remove_node, 0, "the command lacks its node",
      MEMBERS({ REQUIRED(node) }, { REQUIRED(moves) }, { MARK(is_lost) }, { MARK(is_full) },
              { MARK(drains) }) },
    { "mark", catalog_plan_apply_mark, 0, "the mark command lacks its node",
      MEMBERS({ REQUIRED(node) }, { MARK(is_lost) }, { MARK(is_full) }, { MARK(drains) }) },
    { "seats", catalog_group_apply, 0, NULL,
      MEMBERS({ JSON_FIELD_AS(NULL, struct catalog_command, group, catalog_group_type) }) },
    { "recover", catalog_recovery_apply, 0, NULL,
      MEMBERS({ REQUIRED(epoch) }, { REQUIRED(founder) }, { NUMBERS(lost) }, { NUMBERS(heirs) }) },
    { "version", cluster_version_apply, 0, NULL,
      MEMBERS({ FIELD(release) }, { FIELD(epoch) }) },

    /* Tenants, records and quotas. */
    { "tenant", catalog_tenants_apply, 0, NULL, MEMBERS({ PART(tenant) }) },
    { "drop_tenant", catalog_tenants_drop, 0, NULL, MEMBERS({ FIELD(name) }) },
    { "record", catalog_records_apply, 0, "the command of a record lacks its revision or value",
      MEMBERS({ FIELD(kind) }, { FIELD(name) }, { REQUIRED(revision) }, { REQUIRED(value) }) },
    { "ledger", catalog_ledger_apply, NO_NEWS, NULL,
      MEMBERS({ REQUIRED(now) }, { NUMBERS(takings) }) },
};
/* clang-format on */

static const struct command_kind *find_kind(struct slice name)
{
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (slice_is(name, kinds[i].name)) {
            return &kinds[i];
        }
    }
    return NULL;
}

/* --- printing --------------------------------------------------------------------------------- */

enum shoal_err catalog_command_print(struct buf *out, const char *what,
                                     const struct catalog_command *cmd)
{
    const struct command_kind *kind = find_kind(slice_from_str(what));
    struct json_writer w;
    assert(kind != NULL);
    json_writer_init(&w, out);
    json_begin_object(&w);
    json_member_str(&w, "do", what);
    json_type_write_members(&w, &kind->type, cmd);
    json_end_object(&w);
    return out->failed;
}

/* --- applying ------------------------------------------------------------------------------- */

enum shoal_err catalog_find_shard(struct catalog_map *m, struct catalog_command *cmd,
                                  struct errbuf *why)
{
    if (!json_get_string(cmd->json, "name", &cmd->name) ||
        !json_get_u64(cmd->json, "shard", &cmd->shard)) {
        return err_set(why, SHOAL_EPROTO, "the command lacks its collection or its shard");
    }
    TRY(catalog_map_change_named(m, cmd->name, &cmd->of, why));
    for (cmd->number = 0; cmd->number < cmd->of->shards_len; cmd->number++) {
        if (cmd->of->shards[cmd->number].id == cmd->shard) {
            return SHOAL_OK;
        }
    }
    return err_set(why, SHOAL_ENOTFOUND, "Collection `%s` has no shard with id %" PRIu64,
                   cmd->of->name, cmd->shard);
}

/* The order of the checks decides which refusal a command gets, and is that of the releases. */
static enum shoal_err dispatch(struct catalog_map *m, const struct command_kind *kind,
                               struct catalog_command *cmd, struct errbuf *why)
{
    const struct catalog_collection *named = catalog_map_find(m, cmd->name);
    if ((kind->flags & NEEDS_AWAKE) && named != NULL && catalog_is_asleep(named)) {
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "the collection has fallen asleep; repeat the request");
    }
    SCOPED(catalog_collection_unref) struct catalog_collection *was = NULL;
    if ((kind->flags & DROPS) && named != NULL && !catalog_migrate_has_old_rules(m)) {
        was = m->collections[catalog_map_place(m, cmd->name)];
        catalog_collection_ref(was);
    }
    if (kind->flags & ON_SHARD) {
        TRY(catalog_find_shard(m, cmd, why));
    }
    if (!cmd->is_whole && kind->malformed != NULL) {
        return err_set(why, SHOAL_EPROTO, "%s", kind->malformed);
    }
    if (kind->flags & ON_COLLECTION) {
        TRY(catalog_map_change_named(m, cmd->name, &cmd->of, why));
    }
    TRY(kind->apply(m, cmd, why));
    if (cmd->of != NULL) {
        catalog_map_revise(m, cmd->of);
    }
    return was == NULL ? SHOAL_OK : catalog_fences_add(m, was);
}

static enum shoal_err apply_json(struct catalog_map *m, const struct command_kind *kind,
                                 struct json_value v, uint64_t *value, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(CATALOG_ARENA_MAX);
    struct catalog_command cmd = { .name = SLICE_LIT(""), .json = v };
    struct catalog_numbers avoid;
    const enum shoal_err rc = json_decode(&kind->type, v, &arena, &cmd, NULL);
    if (rc == SHOAL_ENOMEM) {
        return rc;
    }
    cmd.is_whole = rc == SHOAL_OK;
    TRY(catalog_numbers_get(v, "avoid", &arena, &avoid));
    catalog_replicas_avoid(m, avoid.list, avoid.len);
    TRY(dispatch(m, kind, &cmd, why));
    catalog_replicas_avoid(m, NULL, 0);
    *value = cmd.result;
    return SHOAL_OK;
}

enum shoal_err catalog_command_apply(struct catalog_map *m, struct slice command, uint64_t *value,
                                     struct errbuf *why)
{
    *value = 0;
    assert(atomic_load(&m->refs) == 1 && "a map that others have is not changed");
    SCOPED(json_free) struct json_doc *doc = NULL;
    const enum shoal_err rc = json_parse(command, &doc, why);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_EPARSE ? err_set(why, SHOAL_EPROTO, "the command is not JSON") : rc;
    }
    const struct json_value v = json_root(doc);
    uint64_t op = 0;
    if (json_get_u64(v, "op", &op) && catalog_done_find(m, op, value)) {
        return SHOAL_OK; /* it was applied, and whoever asked did not hear of it */
    }
    const struct slice what = json_string_or(v, "do", "");
    const struct command_kind *kind = find_kind(what);
    if (kind == NULL) {
        return err_set(why, SHOAL_EPROTO, "unknown catalog command \"%.*s\"", (int)what.len,
                       what.data);
    }
    TRY(apply_json(m, kind, v, value, why));
    if (kind->flags & NO_NEWS) {
        return SHOAL_OK;
    }
    if (op != 0) {
        TRY(catalog_done_add(m, op, *value));
    }
    TRY(catalog_map_check(m, CATALOG_CHANGED, SHOAL_EINVAL, why)); /* Repairs rely on it. */
    catalog_replicas_sweep(m);
    catalog_fences_sweep(m);
    TRY(catalog_sleep_settle(m));
    TRY(replica_placement_repair(m));
    TRY(catalog_map_check(m, CATALOG_CHANGED, SHOAL_EINVAL, why));
    m->epoch++;
    return catalog_map_seal(m);
}
