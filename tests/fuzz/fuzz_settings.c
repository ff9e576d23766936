/* Any text as the settings of a collection: in the catalog's own form, in the API's, and as a
 * change. None may crash, and what is understood is shown as it was given after it was kept. */
#include "server/catalog/migrate/catalog_migrate.h"
#include "server/collection/resolve.h"
#include "server/front/qdrant/settings.h"
#include "server/front/qdrant/settings_tables.h"

#include <stdint.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void check(bool holds)
{
    if (!holds) {
        abort();
    }
}

static struct buf own_form(const struct collection_settings *s)
{
    struct buf text;
    buf_init(&text, SETTINGS_ARENA_MAX);
    check(settings_print(s, &text) == SHOAL_OK);
    return text;
}

static struct buf api_form(const struct collection_settings *s)
{
    struct buf text;
    struct json_writer w;
    buf_init(&text, SETTINGS_ARENA_MAX);
    json_writer_init(&w, &text);
    json_put_record(&w, &rest_settings_table, s);
    check(text.failed == SHOAL_OK);
    return text;
}

static void check_kept(const struct collection_settings *s, struct arena *arena)
{
    struct collection_settings again;
    struct catalog_create resolved;
    struct buf kept = own_form(s);
    check(settings_parse(buf_slice(&kept), arena, &again, NULL) == SHOAL_OK);
    struct buf kept_again = own_form(&again);
    struct buf shown = api_form(s);
    struct buf shown_again = api_form(&again);
    check(slice_equal(buf_slice(&kept), buf_slice(&kept_again)));
    check(slice_equal(buf_slice(&shown), buf_slice(&shown_again)));
    const enum shoal_err rc = settings_resolve(&again, &resolved, NULL, NULL);
    check(rc == SHOAL_OK || rc == SHOAL_EVALIDATION);
    buf_release(&kept);
    buf_release(&kept_again);
    buf_release(&shown);
    buf_release(&shown_again);
}

static void try_change(struct json_value v, struct arena *arena)
{
    static const char text[] =
        "{\"version\":1,\"given\":{\"vectors\":{\"a\":{\"dim\":2,\"distance\":"
        "\"Dot\",\"graph\":{\"links\":8}}},\"sparse_vectors\":{\"s\":{}},"
        "\"metadata\":{\"b\":1},\"tuning\":{\"codec\":\"pq\"}}}";
    struct collection_settings s;
    struct collection_settings changes;
    check(settings_parse(slice_from_str(text), arena, &s, NULL) == SHOAL_OK);
    if (rest_settings_read_changes(v, &s, arena, &changes, NULL) == SHOAL_OK) {
        check(settings_change(&s, &changes, arena, NULL) == SHOAL_OK);
        check_kept(&s, arena);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct json_doc *doc = NULL;
    struct collection_settings s;
    struct arena arena;
    const struct slice text = slice_make(data, len);
    if (json_parse(text, &doc, NULL) != SHOAL_OK) {
        return 0;
    }
    arena_init(&arena, SETTINGS_ARENA_MAX);
    if (settings_parse(text, &arena, &s, NULL) == SHOAL_OK) {
        check_kept(&s, &arena);
    }
    if (rest_settings_read(json_root(doc), &arena, &s, NULL) == SHOAL_OK) {
        check_kept(&s, &arena);
    }
    try_change(json_root(doc), &arena);
    arena_release(&arena);
    json_free(doc);
    return 0;
}
