/* A command of the catalog as a struct: what the table of catalog_command.c prints, and what it
 * reads for the function that applies the command. Private to the catalog. */
#ifndef SHOAL_SERVER_CATALOG_CATALOG_APPLY_H
#define SHOAL_SERVER_CATALOG_CATALOG_APPLY_H

#include "server/catalog/catalog_codec.h"
#include "server/catalog/catalog_command.h"

/* A value that is JSON itself. A null counts as missing. */
struct catalog_part {
    struct slice text;       /* to be printed */
    struct json_value value; /* as it was read */
};

/* Each kind of command has a few of the members, as the table says. The others are zero. */
struct catalog_command {
    /* Of most commands: a collection, a node, a tenant or a record, and the state that was seen. */
    struct slice name;
    uint64_t revision, epoch;
    /* Collections. */
    struct catalog_shape shape;
    struct slice settings, pending;
    uint64_t shards, replicas, first_shard, replaces;
    bool keyed, wakes;
    bool knows_readers; /* A leader of 0.6.0 deletes no collection with readers without it. */
    const char *const *keys;
    size_t keys_len;
    struct catalog_numbers slots_ends;
    struct catalog_part key;
    struct json_value actions;
    /* Their sleep. */
    uint64_t object, points;
    struct slice sha256;
    bool sealed;
    struct catalog_part collection;
    /* Shards and their replicas. */
    uint64_t shard, member, to, from, parts, first_part, schema_version;
    struct catalog_numbers members, nodes;
    const struct catalog_step *steps;
    size_t steps_len;
    /* Nodes. A mark that is NULL stays as it is. */
    uint64_t node;
    struct slice identity, url, zone;
    uint32_t release;
    bool can_seat, renames, stays, moves;
    const bool *is_lost, *is_full, *drains;
    /* The catalog's own group, recoveries and fences. */
    struct catalog_group group;
    uint64_t founder, expired;
    struct catalog_numbers lost, heirs, dropped;
    /* Tenants, records and the ledger. */
    struct catalog_part tenant;
    struct slice kind, value;
    uint64_t now;
    struct catalog_numbers takings;

    /* The rest is set while the command is applied. */
    struct json_value json;
    bool is_whole; /* It has all required members. Otherwise those behind the first are not read. */
    struct catalog_collection *of; /* its target: a copy in the map, which may be changed */
    size_t number;                 /* of the shard that is its target */
    uint64_t result;               /* the command's value */
};

/* Appends the command of this name. Returns out->failed. */
enum shoal_err catalog_command_print(struct buf *out, const char *what,
                                     const struct catalog_command *cmd);
/* The other arguments initialise a struct catalog_command. */
#define CATALOG_PRINT(out, what, ...) \
    catalog_command_print((out), (what), &(const struct catalog_command){ __VA_ARGS__ })

/* Sets `of` and `number` to the shard that the command names. SHOAL_ENOTFOUND, SHOAL_EPROTO,
 * SHOAL_ENOMEM. */
catalog_apply_fn catalog_find_shard;

/* catalog_collections.c applies these. */
catalog_apply_fn catalog_collections_create;
catalog_apply_fn catalog_collections_prepare;
catalog_apply_fn catalog_collections_update;
catalog_apply_fn catalog_collections_delete;
catalog_apply_fn catalog_collections_install;
catalog_apply_fn catalog_collections_install_shard;

#endif
