#include "server/collection/collection_change.h"

#include "server/catalog/catalog_command.h"
#include "server/catalog/refusals.h"
#include "server/collection/resolve.h"
#include "server/directory/protection_log.h"
#include "shard/field/schema_change.h"

static enum shoal_err keep_numbers(const struct schema *now, const struct catalog_create *wanted,
                                   struct schema *schema, struct shard_options *options,
                                   struct errbuf *why)
{
    for (uint32_t i = 0; i < now->spaces_len; i++) {
        const struct space *space = &now->spaces[i];
        uint32_t at;
        options->spaces[i] = (struct space_options){ .index = INDEX_FLAT };
        if (space_is_gone(space) ||
            !schema_find(&wanted->schema, slice_from_str(space->name), &at)) {
            schema->spaces[i].first_row = SPACE_GONE;
            continue;
        }
        enum shoal_err rc = space_change(space, &wanted->schema.spaces[at], &schema->spaces[i],
                                         why);
        if (rc != SHOAL_OK) {
            return err_prefix(why, rc, "vectors.%s", space->name);
        }
        options->spaces[i] = wanted->options.spaces[at];
    }
    return SHOAL_OK;
}

enum shoal_err collection_number_spaces(const struct schema *now, struct catalog_create *wanted,
                                        struct errbuf *why)
{
    struct schema schema = *now;
    struct shard_options options = wanted->options;
    enum shoal_err rc = keep_numbers(now, wanted, &schema, &options, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (uint32_t i = 0; i < wanted->schema.spaces_len; i++) {
        const struct space *space = &wanted->schema.spaces[i];
        uint32_t number;
        if (schema_find(&schema, slice_from_str(space->name), &number)) {
            continue;
        }
        rc = schema_add(&schema, space, &number, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        options.spaces[number] = wanted->options.spaces[i];
    }
    schema.version += !schema_equal(&schema, now);
    wanted->schema = schema;
    wanted->options = options;
    return SHOAL_OK;
}

/* The command that gives the collection other settings. */
static enum shoal_err print_command(const struct catalog_collection *c, bool swaps_standby,
                                    const struct collection_settings *settings, struct buf *command,
                                    struct errbuf *why)
{
    struct catalog_create wanted;
    TRY(settings_resolve(settings, &wanted, NULL, why));
    struct schema now = c->schema;
    if (swaps_standby) {
        schema_swap_standby(&now);
    }
    TRY(collection_number_spaces(&now, &wanted, why));
    wanted.schema.version = swaps_standby ? now.version + 1 : wanted.schema.version;
    SCOPED(buf_release) struct buf text = buf_make(SETTINGS_TEXT_MAX);
    TRY(settings_print(settings, &text));
    const struct catalog_update update = { .name = slice_from_str(c->name),
                                           .revision = c->revision,
                                           .schema = wanted.schema,
                                           .options = wanted.options,
                                           .settings = buf_slice(&text),
                                           .replicas_len = wanted.replicas_len };
    return catalog_command_update(command, &update);
}

static enum shoal_err propose_once(struct directory *d, const struct catalog_map *m,
                                   struct slice name, collection_change_fn *change, void *arg,
                                   uint64_t deadline_ns, struct errbuf *why)
{
    const struct catalog_collection *c = catalog_map_resolve(m, name);
    if (c == NULL) {
        return refuse_no_collection(why, name);
    }
    SCOPED(arena_release) struct arena arena = arena_make(SETTINGS_ARENA_MAX);
    SCOPED(buf_release) struct buf command = buf_make(CATALOG_COMMAND_MAX);
    struct collection_settings settings;
    uint64_t revision = 0;
    TRY(settings_parse(slice_from_str(c->settings), &arena, &settings, why));
    const struct standby_settings *standby = settings.standby;
    const bool was_former = standby != NULL && standby->is_former;
    const struct access_settings was = settings.access;
    TRY(change(arg, &settings, &arena, why));
    const bool swaps_standby = standby != NULL && settings.standby != NULL &&
                               settings.standby->is_former != was_former;
    TRY(print_command(c, swaps_standby, &settings, &command, why));
    TRY(directory_propose(d, buf_slice(&command), deadline_ns, &revision, why));
    const struct slice own = slice_from_str(c->name);
    TRY(protection_log_members(d, protection_scope(PROTECT_RULES, own), was.rules,
                               settings.access.rules, deadline_ns, why));
    return protection_log_members(d, protection_scope(PROTECT_MARKS, own), was.marks,
                                  settings.access.marks, deadline_ns, why);
}

enum shoal_err collection_change(struct directory *d, struct slice name,
                                 collection_change_fn *change, void *arg, uint64_t deadline_ns,
                                 struct errbuf *why)
{
    enum shoal_err rc;
    do {
        struct catalog_map *m = directory_map(d);
        const uint64_t epoch = m->epoch;
        rc = propose_once(d, m, name, change, arg, deadline_ns, why);
        catalog_map_unref(m);
        if (rc == SHOAL_ECONFLICT && directory_wait(d, epoch, deadline_ns) != SHOAL_OK) {
            return err_set_about(why, ERR_ABOUT_REQUEST, SHOAL_EUNAVAILABLE, "%s",
                                 err_why(why, rc)); /* it says to repeat */
        }
    } while (rc == SHOAL_ECONFLICT);
    return rc;
}
