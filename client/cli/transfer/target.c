#include "client/cli/transfer/target.h"

#include "base/array.h"
#include "base/scan.h"
#include "base/shard_key.h"
#include "client/cli/core/options.h"
#include "client/cli/core/request.h"

#include <stdio.h>

#define ARENA_BYTES_MAX (1u << 30)
#define LIST_BYTES_MAX 1024

enum shoal_err target_open(struct target *t, const struct cli *cli, struct errbuf *why)
{
    SCOPED(buf_release) struct buf key = buf_make(DESCRIPTION_BYTES_MAX);
    const char *given = config_string(cli->options, "shard-key");
    *t = (struct target){ .cli = cli, .arena = arena_make(ARENA_BYTES_MAX) };
    const enum shoal_err rc = description_fetch(cli, &t->arena, &t->description, why);
    TRY(rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc);
    t->existed = t->is_known = rc == SHOAL_OK;
    if (given == NULL || given[0] == '\0') {
        return SHOAL_OK;
    }
    if (t->existed && !t->description.has_shard_keys) {
        return err_set(why, SHOAL_EINVAL, "--shard-key: %s has no custom sharding", cli->subject);
    }
    struct json_writer w;
    struct json_kv value = shard_key_member(given);
    value.key = NULL;
    json_writer_init(&w, &key);
    JSON_ADD(&w, value);
    return buf_keep(&key, &t->arena, &t->given_key);
}

void target_release(struct target *t)
{
    arena_release(&t->arena);
}

/* --- differences ------------------------------------------------------------------------------ */

/* `why` has the difference. */
static enum shoal_err refuse_unless_forced(const struct target *t, struct errbuf *why)
{
    char text[ERRBUF_TEXT_MAX];
    memcpy(text, why->text, sizeof(text));
    err_clear(why);
    if (!config_bool(t->cli->options, "force")) {
        return err_set(why, SHOAL_EINVAL, "%s. Import into a new collection, or give --force",
                       text);
    }
    cli_warn(text);
    return SHOAL_OK;
}

#define DIFFERS(t, why, ...) \
    ((void)err_set(why, SHOAL_EINVAL, __VA_ARGS__), refuse_unless_forced(t, why))

static bool has_zone(struct json_value settings, struct slice zone)
{
    CLI_EACH (listed, settings, "zones") {
        if (slice_equal(cli_text(listed, "", ""), zone)) {
            return true;
        }
    }
    return false;
}

static enum shoal_err check_protection(const struct target *t, struct json_value file,
                                       struct json_value ours, struct errbuf *why)
{
    const char *name = t->cli->subject;
    if (json_is_true(file, "local_only") && !json_is_true(ours, "local_only")) {
        TRY(DIFFERS(t, why, "the export is local_only, but %s is not", name));
    }
    bool is_within = cli_len(ours, "zones") > 0;
    CLI_EACH (zone, ours, "zones") {
        is_within = is_within && has_zone(file, cli_text(zone, "", ""));
    }
    if (cli_len(file, "zones") > 0 && !is_within) {
        SCOPED(buf_release) struct buf zones = buf_make(LIST_BYTES_MAX);
        cli_format(&zones, file, "{zones:join, }");
        TRY(DIFFERS(t, why, "the export must stay in the zones %.*s, but %s may leave them",
                    SLICE_ARGS(buf_slice(&zones)), name));
    }
    return SHOAL_OK;
}

static enum shoal_err check_embedder(const struct target *t, struct json_value file,
                                     struct json_value ours, struct errbuf *why)
{
    const struct slice theirs = cli_text(file, "embedder", "");
    const struct slice own = cli_text(ours, "embedder", "none");
    const char *prefix = "embedder_config.passage_prefix";
    if (theirs.len > 0 && !slice_equal(theirs, own)) {
        return DIFFERS(t, why, "the export's embedder is %.*s, but that of %s is %.*s",
                       SLICE_ARGS(theirs), t->cli->subject, SLICE_ARGS(own));
    }
    return theirs.len == 0 || slice_equal(cli_text(file, prefix, ""), cli_text(ours, prefix, ""))
               ? SHOAL_OK
               : DIFFERS(t, why,
                         "the export's passages were embedded with another prefix than %s has",
                         t->cli->subject);
}

/* Lists the members of an object of the file that the collection's object lacks, or has otherwise.
 */
static enum shoal_err list_differences(struct slice file, struct slice ours, const char *prefix,
                                       struct buf *out)
{
    SCOPED(json_free) struct json_doc *a = NULL;
    SCOPED(json_free) struct json_doc *b = NULL;
    struct slice key;
    struct json_value v;
    TRY(json_parse(file.len > 0 ? file : SLICE_LIT("{}"), &a, NULL));
    TRY(json_parse(ours.len > 0 ? ours : SLICE_LIT("{}"), &b, NULL));
    for (struct json_iter it = json_iter(json_root(a)); json_next(&it, &key, &v);) {
        SCOPED(buf_release) struct buf theirs = buf_make(DESCRIPTION_BYTES_MAX);
        SCOPED(buf_release) struct buf own = buf_make(DESCRIPTION_BYTES_MAX);
        TRY(json_print(v, &theirs));
        TRY(json_get_slice(json_root(b), key, &v) ? json_print(v, &own) : SHOAL_OK);
        if (!slice_equal(buf_slice(&theirs), buf_slice(&own))) {
            (void)buf_printf(out, "%s%s%.*s", out->len > 0 ? ", " : "", prefix, SLICE_ARGS(key));
        }
    }
    return SHOAL_OK;
}

static enum shoal_err note_differences(struct target *t, const struct export_description *file)
{
    SCOPED(buf_release) struct buf list = buf_make(LIST_BYTES_MAX);
    const struct export_description *ours = &t->description;
    TRY(list_differences(file->settings, ours->settings, "", &list));
    TRY(list_differences(file->indexes, ours->indexes, "the index of ", &list));
    for (size_t i = 0; i < file->vectors_len; i++) {
        const struct described_vector *own = description_find(ours, file->vectors[i].name);
        TRY(own == NULL
                ? SHOAL_OK
                : list_differences(file->vectors[i].others, own->others, "a vector's ", &list));
    }
    if (list.len > 0 && hash_slice(buf_slice(&list)) != t->last_note) {
        t->last_note = hash_slice(buf_slice(&list));
        cli_notef("%s keeps its own settings, which differ from the export's in: %.*s",
                  t->cli->subject, SLICE_ARGS(buf_slice(&list)));
    }
    return SHOAL_OK;
}

static enum shoal_err check_settings(struct target *t, const struct export_description *file,
                                     struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *theirs = NULL;
    SCOPED(json_free) struct json_doc *ours = NULL;
    TRY(json_parse(file->settings, &theirs, why));
    TRY(json_parse(t->description.settings, &ours, why));
    TRY(check_protection(t, json_root(theirs), json_root(ours), why));
    TRY(check_embedder(t, json_root(theirs), json_root(ours), why));
    if (file->has_shard_keys && !t->description.has_shard_keys) {
        TRY(DIFFERS(t, why, "the export has shard keys, but %s has none, so equal ids would merge",
                    t->cli->subject));
    }
    return note_differences(t, file);
}

/* --- vectors ---------------------------------------------------------------------------------- */

/* An option wins over the file. Without either, a new vector gets the option's default. */
static struct described_vector with_options(const struct target *t, struct described_vector v,
                                            bool is_new)
{
    const struct config *options = t->cli->options;
    if (v.kind == SHOAL_SPARSE) {
        return v;
    }
    if (config_is_set(options, "distance") || (is_new && v.distance.len == 0)) {
        v.distance = slice_from_str(cli_distance(options));
    }
    if (config_is_set(options, "datatype") || (is_new && v.datatype.len == 0)) {
        v.datatype = slice_from_str(config_string(options, "datatype"));
    }
    return v;
}

static enum shoal_err refuse_unknown(const struct target *t, const struct described_vector *v,
                                     enum shoal_err rc, struct errbuf *why)
{
    SCOPED(buf_release) struct buf names = buf_make(LIST_BYTES_MAX);
    char words[DESCRIPTION_WORDS_MAX];
    for (size_t i = 0; i < t->description.vectors_len; i++) {
        (void)buf_printf(&names, "%s\"%s\"", i > 0 ? ", " : "",
                         t->description.vectors[i].name.data);
    }
    return err_set(why, rc, "%s lacks %s; it has %s. --vector NAME=COLUMN assigns a column",
                   t->cli->subject, description_word(v, words),
                   names.len > 0 && buf_cstr(&names) != NULL ? names.data : "no vectors");
}

static enum shoal_err plan_vector(struct target *t, struct described_vector v, struct errbuf *why)
{
    char theirs[DESCRIPTION_WORDS_MAX];
    char ours[DESCRIPTION_WORDS_MAX];
    const struct described_vector *own = description_find(&t->description, v.name);
    if (own == NULL) {
        return t->existed
                   ? refuse_unknown(t, &v, SHOAL_EINVAL, why)
                   : description_add(&t->description, with_options(t, v, true), &t->arena, why);
    }
    v = with_options(t, v, false);
    const bool fits = v.kind == own->kind && v.dim == own->dim;
    if (fits && (v.distance.len == 0 || slice_equal(v.distance, own->distance)) &&
        (v.datatype.len == 0 || slice_equal(v.datatype, own->datatype))) {
        return SHOAL_OK;
    }
    (void)err_set(why, SHOAL_EINVAL, "it has %s, but %s has %s", description_word(&v, theirs),
                  t->cli->subject, description_word(own, ours));
    return fits ? refuse_unless_forced(t, why) : SHOAL_EINVAL;
}

/* --- planning --------------------------------------------------------------------------------- */

static void put_chosen_settings(struct json_writer *w, const struct target *t,
                                struct json_value settings)
{
    const bool has_shards = config_is_set(t->cli->options, "shards");
    const bool has_key = t->given_key.len > 0;
    struct slice key;
    struct json_value v;
    JSON_ADD(w, cli_option(t->cli, "shard_number", "shards"),
             KV_IF(has_key, KV("sharding_method", "custom")));
    for (struct json_iter it = json_iter(settings); json_next(&it, &key, &v);) {
        if (!(has_shards && slice_is(key, "shard_number")) &&
            !(has_key && slice_is(key, "sharding_method"))) {
            json_key_slice(w, key);
            json_put_value(w, v);
        }
    }
}

static enum shoal_err begin_plan(struct target *t, const struct export_description *file)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(buf_release) struct buf text = buf_make(0);
    struct export_description *d = &t->description;
    struct json_writer w;
    *d = file != NULL ? *file : description_make();
    d->vectors_len = 0;
    d->has_shard_keys |= t->given_key.len > 0;
    t->is_known = true;
    TRY(json_parse(d->settings, &doc, NULL));
    json_begin_body(&w, &text, DESCRIPTION_BYTES_MAX);
    put_chosen_settings(&w, t, json_root(doc));
    json_end_object(&w);
    return buf_keep(&text, &t->arena, &d->settings);
}

/* A document is found by the id of its first passage, which lists the ids of the others. */
static enum shoal_err check_ids(const struct target *t, const struct export_description *file,
                                const struct mapping *m, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *settings = NULL;
    if (slice_is(m->id, TRANSFER_ID) || !config_is_set(t->cli->options, "id") ||
        config_bool(t->cli->options, "force")) {
        return SHOAL_OK;
    }
    TRY(json_parse(file->settings, &settings, why));
    return cli_text(json_root(settings), "embedder", "").len == 0
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL,
                         "it is an export of documents, which cannot be read if their passages get "
                         "other ids. Leave out --id, or give --force");
}

enum shoal_err target_plan(struct target *t, const struct export_description *file,
                           const struct mapping *m, struct errbuf *why)
{
    TRY(file != NULL ? check_ids(t, file, m, why) : SHOAL_OK);
    if (!t->is_known) {
        TRY(begin_plan(t, file));
    } else if (file != NULL) {
        TRY(check_settings(t, file, why));
    }
    for (size_t i = 0; i < m->vectors_len; i++) {
        TRY(plan_vector(t, m->vectors[i].described, why));
    }
    return SHOAL_OK;
}

enum shoal_err target_check(struct target *t, struct json_value description, struct errbuf *why)
{
    SCOPED(buf_release) struct buf text = buf_make(DESCRIPTION_BYTES_MAX);
    SCOPED(arena_release) struct arena arena = arena_make(ARENA_BYTES_MAX);
    struct export_description file;
    TRY(json_print(description, &text));
    TRY(description_parse(buf_slice(&text), &arena, &file, why));
    TRY(check_settings(t, &file, why));
    for (size_t i = 0; i < file.vectors_len; i++) {
        const struct described_vector *v = &file.vectors[i];
        TRY(description_find(&t->description, v->name) == NULL
                ? refuse_unknown(t, v, SHOAL_EINVAL, why)
                : plan_vector(t, *v, why));
    }
    return SHOAL_OK;
}

/* --- creating --------------------------------------------------------------------------------- */

static enum shoal_err create_key(const struct target *t, struct slice key, struct errbuf *why)
{
    TRY_PREFIX(cli_fetch(t->cli, "PUT /collections/{collection}/shards",
                         JSON_KVS(KV_RAW(TRANSFER_SHARD_KEY, key)), NULL, why),
               why, "creating the shard key %.*s", SLICE_ARGS(key));
    return SHOAL_OK;
}

static enum shoal_err complete(const struct target *t, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *indexes = NULL;
    struct slice field;
    struct json_value schema;
    for (size_t i = 0; i < t->description.shard_keys_len; i++) {
        TRY(create_key(t, t->description.shard_keys[i], why));
    }
    TRY(json_parse(t->description.indexes, &indexes, why));
    for (struct json_iter it = json_iter(json_root(indexes)); json_next(&it, &field, &schema);) {
        TRY_PREFIX(cli_fetch(t->cli, "PUT /collections/{collection}/index?wait=true",
                             JSON_KVS(KV("field_name", field), KV("field_schema", schema)), NULL,
                             why),
                   why, "creating the index of %.*s", SLICE_ARGS(field));
    }
    return SHOAL_OK;
}

int target_create(struct target *t)
{
    struct errbuf why = { 0 };
    if (t->existed) {
        return CLI_OK;
    }
    CLI_TRY(cli_call(t->cli, "PUT /collections/{collection}",
                     JSON_KVS(KV_BY(NULL, description_put_settings, &t->description)), NULL));
    transfer_say("created the collection %s", t->cli->subject);
    const enum shoal_err rc = complete(t, &why);
    if (rc != SHOAL_OK) {
        (void)cli_report(rc, &why);
        cli_notef("%s is empty and not complete; delete it before you import again",
                  t->cli->subject);
    }
    return rc == SHOAL_OK ? CLI_OK : CLI_FAILED;
}

/* --- points ----------------------------------------------------------------------------------- */

static enum shoal_err add_vector(struct target *t, struct described_vector v, struct errbuf *why)
{
    char name[CLI_PATH_MAX / 2];
    char route[CLI_PATH_MAX];
    char words[DESCRIPTION_WORDS_MAX];
    if (t->existed || v.name.len == 0) {
        return refuse_unknown(t, &v, SHOAL_EVALIDATION, why);
    }
    TRY(description_add(&t->description, with_options(t, v, true), &t->arena, why));
    const struct described_vector *added = description_find(&t->description, v.name);
    if (!cli_escape(name, sizeof(name), added->name.data)) {
        return err_set(why, SHOAL_EVALIDATION, "the name of a vector is too long");
    }
    (void)snprintf(route, sizeof(route), "PUT /collections/{collection}/vectors/%s?wait=true",
                   name);
    TRY(cli_fetch(
        t->cli, route,
        JSON_KVS(KV_BY(v.kind == SHOAL_SPARSE ? "sparse" : "dense", description_put_vector, added)),
        NULL, why));
    transfer_say("added %s to %s", description_word(added, words), t->cli->subject);
    return SHOAL_OK;
}

static enum shoal_err place_vector(struct target *t, struct point_vector *v, struct errbuf *why)
{
    char theirs[DESCRIPTION_WORDS_MAX];
    char ours[DESCRIPTION_WORDS_MAX];
    const struct described_vector given = { .name = v->name, .kind = v->kind, .dim = v->dim };
    const struct described_vector *own = description_find(&t->description, v->name);
    if (own == NULL) {
        TRY(add_vector(t, given, why));
        own = description_find(&t->description, v->name);
    }
    v->place = (size_t)(own - t->description.vectors);
    v->name = own->name;
    if (v->kind == SHOAL_DENSE && own->kind == SHOAL_MULTI) {
        v->kind = SHOAL_MULTI; /* It has one row. */
    }
    return v->kind == own->kind && v->dim == own->dim
               ? SHOAL_OK
               : err_set(why, SHOAL_EVALIDATION, "it has %s, but %s has %s",
                         description_word(&given, theirs), t->cli->subject,
                         description_word(own, ours));
}

static enum shoal_err ensure_key(struct target *t, struct slice key, struct errbuf *why)
{
    struct export_description *d = &t->description;
    if (d->hides_shard_keys || slice_equal(key, t->last_key)) {
        return SHOAL_OK;
    }
    for (size_t i = 0; i < d->shard_keys_len; i++) {
        if (slice_equal(key, d->shard_keys[i])) {
            t->last_key = d->shard_keys[i];
            return SHOAL_OK;
        }
    }
    TRY(create_key(t, key, why));
    transfer_say("created the shard key %.*s", SLICE_ARGS(key));
    TRY_ALLOC(key.data = arena_strndup(&t->arena, key.data, key.len));
    return ARRAY_PUSH(&t->arena, d->shard_keys, d->shard_keys_len, &d->shard_keys_cap, key);
}

enum shoal_err target_admit(struct target *t, struct row_point *p, struct errbuf *why)
{
    for (size_t i = 0; i < p->vectors_len; i++) {
        TRY(place_vector(t, &p->vectors[i], why));
        for (size_t k = 0; k < i; k++) {
            if (p->vectors[k].place == p->vectors[i].place) {
                return err_set(why, SHOAL_EVALIDATION, "it has one vector twice");
            }
        }
    }
    if (!t->description.has_shard_keys) {
        return SHOAL_OK;
    }
    p->shard_key = p->shard_key.len > 0 ? p->shard_key : t->given_key;
    if (p->shard_key.len == 0) {
        return err_set(why, SHOAL_EVALIDATION,
                       "%s needs a shard key: a column " TRANSFER_SHARD_KEY ", or --shard-key",
                       t->cli->subject);
    }
    return ensure_key(t, p->shard_key, why);
}

/* Gives the lowest number from `from` on that is an id. SHOAL_ENOTFOUND. */
static enum shoal_err find_number(const struct target *t, uint64_t from, uint64_t *out,
                                  struct errbuf *why)
{
    struct patience patience = { .clock = t->cli->clock };
    const struct shoal_id offset = shoal_id_number(from);
    struct shoal_result *page = NULL;
    char text[SHOAL_WHY_MAX];
    int status = SHOAL_E_OK;
    do {
        status = shoal_scroll_block(t->cli->db, t->cli->subject,
                                    &(struct shoal_page){ .offset = &offset, .limit = 1 },
                                    &(struct shoal_select){ .with_payload = false }, &page, text);
    } while (transfer_again(&patience, status, text));
    if (status != SHOAL_E_OK) {
        return err_set(why, SHOAL_EINVAL, "no free id is found, so give --first-id: %s", text);
    }
    const bool is_found = page->points.len > 0 && !page->points.ids[0].is_uuid;
    *out = is_found ? page->points.ids[0].number : 0;
    shoal_result_free(page);
    return is_found ? SHOAL_OK : SHOAL_ENOTFOUND;
}

/* A scroll only ascends, so this searches by steps that double while they find ids, and then halve.
 */
enum shoal_err target_find_free_number(const struct target *t, uint64_t *out, struct errbuf *why)
{
    *out = 0;
    for (uint64_t step = t->existed ? 1 : 0; step > 0;) {
        uint64_t found = 0;
        const enum shoal_err rc = step - 1 > UINT64_MAX - *out
                                      ? SHOAL_ENOTFOUND
                                      : find_number(t, *out + step - 1, &found, why);
        TRY(rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc);
        if (found == UINT64_MAX) {
            return err_set(why, SHOAL_EINVAL, "%s has the highest id, so give --first-id or --ids",
                           t->cli->subject);
        }
        *out = rc == SHOAL_OK ? found + 1 : *out;
        step = rc == SHOAL_OK && step <= UINT64_MAX / 2 ? step * 2 : step / 2;
    }
    return SHOAL_OK;
}
