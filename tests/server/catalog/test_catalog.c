/* The catalog: commands against a map. */
#include "server/catalog/catalog_keys.h"
#include "server/catalog/settings_member.h"
#include "tests/server/catalog/catalog_fixture.h"

#include <stdio.h>
#include <string.h>

static enum shoal_err delete (struct fixture *f, const char *name) {
    struct buf command; buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_delete(&command, slice_from_str(name), 0);
    return apply(f, &command);
}

static enum shoal_err raw(struct fixture *f, const char *json)
{
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)buf_append_slice(&command, slice_from_str(json));
    return apply(f, &command);
}

/* Borrows nothing of the map, which may be replaced by another. */
static struct catalog_update update_of(struct fixture *f, const char *name)
{
    const struct catalog_collection *c = get(f, name);
    return (struct catalog_update){ .name = slice_from_str(name),
                                    .revision = c->revision,
                                    .schema = c->schema,
                                    .options = c->options,
                                    .settings = SETTINGS };
}

static enum shoal_err update(struct fixture *f, const struct catalog_update *u)
{
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_update(&command, u);
    return apply(f, &command);
}

/* --- updates ---------------------------------------------------------------------------------- */

static void test_an_update_takes_the_place_of_the_settings(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(create(f, "c"), SHOAL_OK);
    const uint64_t first = get(f, "c")->revision;
    assert_true(first > 0);
    struct catalog_update u = update_of(f, "c");
    u.options.spaces[0].codec = INDEX_CODEC_SQ8;
    u.options.seal_rows = 7;
    u.settings = SLICE_LIT("{\"version\":1,\"given\":{\"metadata\":{\"a\":1}}}");
    assert_int_equal(update(f, &u), SHOAL_OK);
    const struct catalog_collection *c = get(f, "c");
    assert_int_equal(f->value, c->revision);
    assert_true(c->revision > first);
    assert_int_equal(c->options.revision, c->revision);
    assert_int_equal(c->options.spaces[0].codec, INDEX_CODEC_SQ8);
    assert_int_equal(c->options.seal_rows, 7);
    assert_non_null(strstr(c->settings, "metadata"));
    assert_int_equal(c->shards_len, 2);
    assert_kept(f);
}

static void test_an_update_of_an_older_state_is_refused(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(create(f, "c"), SHOAL_OK);
    struct catalog_update u = update_of(f, "c");
    struct catalog_update late = u;
    assert_int_equal(update(f, &u), SHOAL_OK);
    late.options.seal_rows = 9;
    assert_int_equal(update(f, &late), SHOAL_ECONFLICT);
    assert_int_equal(get(f, "c")->options.seal_rows, 100);
    late.revision = get(f, "c")->revision;
    assert_int_equal(delete (f, "c"), SHOAL_OK);
    assert_int_equal(create(f, "c"), SHOAL_OK); /* another one of that name */
    assert_int_equal(update(f, &late), SHOAL_ECONFLICT);
    late.name = SLICE_LIT("nowhere");
    assert_int_equal(update(f, &late), SHOAL_ENOTFOUND);
}

static void test_an_update_leaves_the_vectors_there_are(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(create(f, "c"), SHOAL_OK);
    struct catalog_update u = update_of(f, "c");
    u.schema.spaces[0].dim = 5;
    assert_int_equal(update(f, &u), SHOAL_EVALIDATION);
    u = update_of(f, "c");
    u.schema.spaces[0].distance = DISTANCE_COSINE;
    assert_int_equal(update(f, &u), SHOAL_EVALIDATION);
    u = update_of(f, "c");
    u.schema.spaces_len = 0;
    assert_int_equal(update(f, &u), SHOAL_EVALIDATION);
}

/* --- shard keys ------------------------------------------------------------------------------- */

static enum shoal_err add_key(struct fixture *f, const char *key, size_t shards)
{
    struct buf command;
    const struct catalog_key k = { .collection = SLICE_LIT("k"),
                                   .key = slice_from_str(key),
                                   .shards_len = shards };
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_add_key(&command, &k);
    return apply(f, &command);
}

static enum shoal_err drop_key(struct fixture *f, const char *key)
{
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_drop_key(&command, SLICE_LIT("k"), slice_from_str(key));
    return apply(f, &command);
}

static void create_keyed(struct fixture *f)
{
    struct buf command;
    struct catalog_create c = a_collection("k");
    c.shards_len = 1;
    c.keyed = true;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_create(&command, &c);
    assert_int_equal(apply(f, &command), SHOAL_OK);
}

static void test_keys_come_and_go_with_their_shards(void **state)
{
    struct fixture *f = *state;
    create_keyed(f);
    const uint64_t first = get(f, "k")->shards[0].id;
    const uint64_t revision = get(f, "k")->revision;
    assert_int_equal(add_key(f, "\"a\"", 2), SHOAL_OK);
    assert_int_equal(add_key(f, "7", 1), SHOAL_OK);
    assert_kept(f);
    const struct catalog_collection *c = get(f, "k");
    assert_true(c->revision > revision && c->options.revision == c->revision);
    assert_int_equal(c->shards_len, 4);
    assert_string_equal(c->shards[2].key, "\"a\"");
    assert_int_equal(c->shards[3].id, f->value);
    assert_int_equal(add_key(f, "7", 1), SHOAL_EEXISTS);
    assert_int_equal(add_key(f, "\"7\"", 1), SHOAL_OK); /* a text is no number */
    assert_int_equal(drop_key(f, "\"a\""), SHOAL_OK);
    assert_int_equal(drop_key(f, "\"a\""), SHOAL_EINVAL);
    assert_int_equal(drop_key(f, "7"), SHOAL_OK);
    assert_int_equal(drop_key(f, "\"7\""), SHOAL_OK);
    assert_int_equal(get(f, "k")->shards_len, 1);
    assert_int_equal(get(f, "k")->shards[0].id, first);
    assert_kept(f);
}

static void test_keys_that_make_no_sense_change_nothing(void **state)
{
    struct fixture *f = *state;
    create_keyed(f);
    assert_int_equal(add_key(f, "\"a\"", 0), SHOAL_EFULL);
    assert_int_equal(add_key(f, "\"a\"", 256), SHOAL_EFULL);
    assert_int_equal(add_key(f, "\"\"", 1), SHOAL_EVALIDATION);
    assert_int_equal(add_key(f, "null", 1), SHOAL_EPROTO);
    assert_int_equal(add_key(f, "[1]", 1), SHOAL_EINVAL);
    assert_int_equal(add_key(f, "-1", 1), SHOAL_EINVAL);
    assert_int_equal(raw(f, "{\"do\":\"add_key\",\"name\":\"k\",\"key\":1,\"shards\":1,"
                            "\"nodes\":[99]}"),
                     SHOAL_EINVAL);
    assert_int_equal(get(f, "k")->shards_len, 1);
    assert_int_equal(delete (f, "k"), SHOAL_OK);
    assert_int_equal(add_key(f, "\"a\"", 1), SHOAL_ENOTFOUND);
    assert_int_equal(create(f, "k"), SHOAL_OK); /* one that has none */
    assert_int_equal(add_key(f, "\"a\"", 1), SHOAL_EINVAL);
}

/* --- aliases ---------------------------------------------------------------------------------- */

static enum shoal_err change_aliases(struct fixture *f, const char *actions)
{
    struct json_doc *doc = NULL;
    struct buf command;
    assert_int_equal(json_parse(slice_from_str(actions), &doc, NULL), SHOAL_OK);
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_aliases(&command, json_root(doc));
    json_free(doc);
    return apply(f, &command);
}

static void assert_leads(struct fixture *f, const char *name, const char *collection)
{
    const struct catalog_collection *c = catalog_map_resolve(f->map, slice_from_str(name));
    if (collection == NULL) {
        assert_null(c);
        return;
    }
    assert_non_null(c);
    assert_string_equal(c->name, collection);
}

#define MAKE(alias, c) \
    "{\"create_alias\":{\"alias_name\":\"" alias "\",\"collection_name\":\"" c "\"}}"
#define DROP(alias) "{\"delete_alias\":{\"alias_name\":\"" alias "\"}}"
#define MOVE(a, b) "{\"rename_alias\":{\"old_alias_name\":\"" a "\",\"new_alias_name\":\"" b "\"}}"

static void test_aliases_lead_to_collections(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(create(f, "c"), SHOAL_OK);
    assert_int_equal(create(f, "d"), SHOAL_OK);
    assert_int_equal(
        change_aliases(f, "[" MAKE("z", "c") "," MAKE("a", "c") "," MAKE("m", "d") "]"), SHOAL_OK);
    assert_leads(f, "a", "c");
    assert_leads(f, "z", "c");
    assert_leads(f, "m", "d");
    assert_leads(f, "c", "c");
    assert_leads(f, "b", NULL);
    assert_null(catalog_map_find(f->map, SLICE_LIT("a")));
    assert_kept(f);
    assert_int_equal(change_aliases(f, "[" MAKE("a", "d") "]"), SHOAL_OK); /* leads elsewhere */
    assert_leads(f, "a", "d");
    assert_int_equal(change_aliases(f, "[" MOVE("a", "b") "," MOVE("b", "b") "," DROP("z") "," DROP(
                                           "nothing") "]"),
                     SHOAL_OK);
    assert_leads(f, "a", NULL);
    assert_leads(f, "b", "d");
    assert_leads(f, "z", NULL);
    assert_kept(f);
    assert_int_equal(delete (f, "b"), SHOAL_ENOTFOUND); /* no alias is deleted as a collection */
    assert_int_equal(delete (f, "d"), SHOAL_OK);
    assert_leads(f, "b", NULL);
    assert_leads(f, "m", NULL);
    assert_int_equal(f->map->aliases_len, 0);
    assert_kept(f);
}

static void test_of_several_actions_all_or_none_hold(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(create(f, "c"), SHOAL_OK);
    assert_int_equal(change_aliases(f, "[" MAKE("a", "c") "]"), SHOAL_OK);
    assert_int_equal(change_aliases(f, "[" DROP("a") "," MAKE("b", "c") "," MAKE("d", "none") "]"),
                     SHOAL_ENOTFOUND);
    assert_int_equal(change_aliases(f, "[" MOVE("a", "b") "," MOVE("a", "d") "]"), SHOAL_ENOTFOUND);
    assert_leads(f, "a", "c");
    assert_leads(f, "b", NULL);
    assert_int_equal(change_aliases(f, "[" MOVE("a", "b") "," MAKE("a", "c") "]"), SHOAL_OK);
    assert_leads(f, "a", "c");
    assert_leads(f, "b", "c");
}

static void test_a_name_means_one_thing(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(create(f, "c"), SHOAL_OK);
    assert_int_equal(create(f, "d"), SHOAL_OK);
    assert_int_equal(change_aliases(f, "[" MAKE("d", "c") "]"), SHOAL_EEXISTS);
    assert_int_equal(change_aliases(f, "[" MAKE("a", "c") "]"), SHOAL_OK);
    assert_int_equal(change_aliases(f, "[" MOVE("a", "d") "]"), SHOAL_EEXISTS);
    assert_int_equal(change_aliases(f, "[" MAKE("b", "a") "]"), SHOAL_ENOTFOUND);
    assert_int_equal(create(f, "a"), SHOAL_EINVAL);
    assert_non_null(strstr(f->why.text, "Alias with the same name already exists"));
}

static void test_malformed_actions_change_nothing(void **state)
{
    struct fixture *f = *state;
    static const char *const actions[] = {
        "{}",
        "[3]",
        "[{}]",
        "[{\"burn_alias\":{}}]",
        "[{\"create_alias\":3}]",
        "[{\"create_alias\":{}}]",
        "[{\"create_alias\":{\"alias_name\":\"a\"}}]",
        "[{\"create_alias\":{\"alias_name\":3,\"collection_name\":\"c\"}}]",
        "[{\"create_alias\":{\"alias_name\":\"\",\"collection_name\":\"c\"}}]",
        "[{\"create_alias\":{\"alias_name\":\"a/b\",\"collection_name\":\"c\"}}]",
        "[{\"create_alias\":{\"alias_name\":\"a\",\"collection_name\":\"c\",\"x\":1}}]",
        "[{\"rename_alias\":{\"old_alias_name\":\"a\"}}]",
        "[" MAKE("a", "c") ",{\"delete_alias\":{}}]",
    };
    assert_int_equal(create(f, "c"), SHOAL_OK);
    for (size_t i = 0; i < sizeof(actions) / sizeof(actions[0]); i++) {
        const enum shoal_err rc = change_aliases(f, actions[i]);
        if (rc != SHOAL_EINVAL && rc != SHOAL_EVALIDATION) {
            fail_msg("%s: %s", actions[i], err_text(rc));
        }
        assert_int_equal(f->map->aliases_len, 0);
    }
}

static void test_malformed_commands_change_nothing(void **state)
{
    struct fixture *f = *state;
    static const char *const commands[] = {
        "",
        "{",
        "[]",
        "{}",
        "{\"do\":3}",
        "{\"do\":\"burn\"}",
        "{\"do\":\"create\"}",
        "{\"do\":\"create\",\"name\":\"x\",\"spaces\":[],\"shards\":1}",
        "{\"do\":\"create\",\"name\":\"x\",\"spaces\":[{}],\"shards\":1,\"params\":{}}",
        "{\"do\":\"create\",\"name\":\"x\",\"spaces\":[],\"shards\":0,\"params\":{}}",
        "{\"do\":\"update\"}",
        "{\"do\":\"update\",\"name\":\"c\",\"revision\":-1,\"spaces\":[],\"params\":{}}",
        "{\"do\":\"update\",\"name\":\"c\",\"revision\":\"1\",\"spaces\":[],\"params\":{}}",
        "{\"do\":\"update\",\"name\":\"c\",\"revision\":1,\"spaces\":{},\"params\":{}}",
        "{\"do\":\"update\",\"name\":\"c\",\"revision\":1,\"spaces\":[],\"params\":[]}",
        "{\"do\":\"delete\"}",
        "{\"do\":\"join\",\"name\":\"\",\"identity\":\"i\",\"url\":\"u\"}",
    };
    assert_int_equal(create(f, "c"), SHOAL_OK);
    const uint64_t epoch = f->map->epoch;
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        if (raw(f, commands[i]) == SHOAL_OK) {
            fail_msg("taken: %s", commands[i]);
        }
        assert_int_equal(f->map->epoch, epoch);
    }
    assert_kept(f);
}

/* The map lays levels of its own around the settings, and is read when a process starts. */
static void test_settings_nest_no_deeper_than_the_map_can_be_read(void **state)
{
    struct fixture *f = *state;
    for (int deeper = 0; deeper < 2; deeper++) {
        struct buf settings;
        struct buf command;
        buf_init(&settings, 4096);
        buf_init(&command, CATALOG_COMMAND_MAX);
        const int arrays = SETTINGS_DEPTH_MAX - 1 + deeper;
        (void)buf_append_str(&settings, "{\"version\":1,\"given\":{\"metadata\":");
        for (int i = 0; i < 2 * arrays; i++) {
            (void)buf_append_char(&settings, i < arrays ? '[' : ']');
        }
        (void)buf_append_str(&settings, "}}");
        struct catalog_create c = a_collection(deeper == 0 ? "c" : "d");
        c.settings = buf_slice(&settings);
        assert_int_equal(catalog_command_create(&command, &c), SHOAL_OK);
        assert_int_equal(apply(f, &command), deeper == 0 ? SHOAL_OK : SHOAL_EVALIDATION);
        buf_release(&settings);
        assert_kept(f);
    }
}

/* --- data of earlier releases ----------------------------------------------------------------- */

#define PARAMS "\"params\":{\"vectors\":{\"size\":4,\"distance\":\"Dot\"}}"
#define CONVERTED "{\"version\":4,\"given\":{\"vectors\":{\"dim\":4,\"distance\":\"Dot\"}}}"

/* Replaces the fixture's settings in a text by what 0.1.0 kept: the body of the HTTP request. */
static struct buf with_params(struct fixture *f, const char *text)
{
    struct buf old = buf_make(CATALOG_TEXT_MAX);
    const char *at = strstr(text, "\"settings\":");
    assert_non_null(at);
    (void)buf_printf(&old, "%.*s" PARAMS "%s", (int)(at - text), text,
                     at + strlen("\"settings\":") + strlen(get(f, "c")->settings));
    return old;
}

static void test_a_command_in_a_log_of_0_1_is_replayed(void **state)
{
    struct fixture *f = *state;
    struct buf ours = buf_make(CATALOG_COMMAND_MAX);
    const struct catalog_create c = a_collection("d");
    assert_int_equal(create(f, "c"), SHOAL_OK);
    assert_int_equal(catalog_command_create(&ours, &c), SHOAL_OK);
    struct buf old = with_params(f, buf_cstr(&ours));
    assert_int_equal(apply(f, &old), SHOAL_OK);
    assert_string_equal(get(f, "d")->settings, CONVERTED);
    buf_release(&ours);
}

static void test_a_map_of_0_1_is_converted(void **state)
{
    struct fixture *f = *state;
    struct catalog_map *m = NULL;
    struct buf text;
    assert_int_equal(create(f, "c"), SHOAL_OK);
    text_of(f->map, &text);
    assert_memory_equal(buf_cstr(&text), "{\"version\":11,", strlen("{\"version\":11,"));
    text.data[strlen("{\"version\":")] = ' ';
    struct buf old = with_params(f, buf_cstr(&text));
    assert_int_equal(catalog_map_parse(buf_slice(&old), &m, &f->why), SHOAL_OK);
    assert_string_equal(m->collections[0]->settings, CONVERTED);
    catalog_map_unref(m);
    buf_release(&text);
    buf_release(&old);
}

static void test_maps_of_other_forms_are_refused(void **state)
{
    struct fixture *f = *state;
    struct buf text;
    struct catalog_map *m = NULL;
    assert_int_equal(create(f, "c"), SHOAL_OK);
    text_of(f->map, &text);
    for (size_t len = 0; len < text.len; len += 3) { /* cut short */
        assert_int_not_equal(catalog_map_parse(slice_make(text.data, len), &m, &f->why), SHOAL_OK);
        assert_null(m);
    }
    buf_release(&text);
    static const char *const others[] = { "{\"epoch\":1}", "{\"version\":99,\"epoch\":1}" };
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        assert_int_equal(catalog_map_parse(slice_from_str(others[i]), &m, &f->why),
                         SHOAL_EUNSUPPORTED);
        assert_non_null(strstr(f->why.text, i == 0 ? "an earlier version" : "a later version"));
    }
}

/* Maps that were kept before collections said from which size on their vectors are indexed. */
static void test_maps_without_an_indexing_threshold_are_read(void **state)
{
    struct fixture *f = *state;
    struct buf text;
    struct catalog_map *m = NULL;
    struct catalog_create c = a_collection("c");
    struct buf command;
    c.options.index_kb = 77;
    buf_init(&command, CATALOG_COMMAND_MAX);
    assert_int_equal(catalog_command_create(&command, &c), SHOAL_OK);
    assert_int_equal(apply(f, &command), SHOAL_OK);
    assert_int_equal(get(f, "c")->options.index_kb, 77);
    assert_kept(f);
    text_of(f->map, &text);
    static const char key[] = "\"index_kb\":77,";
    char *at = strstr(buf_cstr(&text), key);
    assert_non_null(at);
    memset(at, ' ', sizeof(key) - 1);
    assert_int_equal(catalog_map_parse(buf_slice(&text), &m, &f->why), SHOAL_OK);
    assert_int_equal(m->collections[0]->options.index_kb, 0);
    assert_int_equal(m->collections[0]->options.seal_rows, 100);
    catalog_map_unref(m);
    buf_release(&text);
}

static void test_each_failed_allocation_is_survived(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(create(f, "c"), SHOAL_OK);
    assert_int_equal(change_aliases(f, "[" MAKE("a", "c") "," MAKE("b", "c") "]"), SHOAL_OK);
    struct catalog_update u = update_of(f, "c");
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    assert_int_equal(catalog_command_update(&command, &u), SHOAL_OK);
    enum shoal_err rc = SHOAL_ENOMEM;
    for (size_t nth = 0; rc == SHOAL_ENOMEM && nth < TEST_ALLOCS_MAX; nth++) {
        struct catalog_map *copy = NULL;
        const size_t live = test_heap_live();
        test_heap_fail_at(nth);
        rc = catalog_map_copy(f->map, &copy);
        if (rc == SHOAL_OK) {
            rc = catalog_command_apply(copy, buf_slice(&command), &f->value, &f->why);
        }
        test_heap_fail_never();
        catalog_map_unref(copy);
        assert_int_equal(test_heap_live(), live);
    }
    assert_int_equal(rc, SHOAL_OK);
    buf_release(&command);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_an_update_takes_the_place_of_the_settings),
        CASE(test_an_update_of_an_older_state_is_refused),
        CASE(test_an_update_leaves_the_vectors_there_are),
        CASE(test_keys_come_and_go_with_their_shards),
        CASE(test_keys_that_make_no_sense_change_nothing),
        CASE(test_aliases_lead_to_collections),
        CASE(test_of_several_actions_all_or_none_hold),
        CASE(test_a_name_means_one_thing),
        CASE(test_malformed_actions_change_nothing),
        CASE(test_malformed_commands_change_nothing),
        CASE(test_settings_nest_no_deeper_than_the_map_can_be_read),
        CASE(test_maps_of_other_forms_are_refused),
        CASE(test_a_command_in_a_log_of_0_1_is_replayed),
        CASE(test_a_map_of_0_1_is_converted),
        CASE(test_maps_without_an_indexing_threshold_are_read),
        CASE(test_each_failed_allocation_is_survived),
    };
#undef CASE
    return cmocka_run_group_tests_name("catalog", tests, NULL, NULL);
}
