#include "rag/background/source_rules.h"

#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/scope.h"
#include "query/readers.h"
#include "rag/background/source_job.h"
#include "rag/payload_index.h"
#include "server/catalog/settings_access.h"
#include "server/documents/payload.h"
#include "server/gateway/gateway_config.h"
#include "server/gateway/gateway_sleep.h"
#include "shard/filter/filter_term.h"
#include "sync/address.h"

void source_rules_release(struct source_rules *r)
{
    access_rules_free(r->own);
    access_rules_free(r->stamps);
    r->own = r->stamps = NULL;
}

/* --- entries ---------------------------------------------------------------------------------- */

/* A later source of the same name may be another tenant's. */
static void name_entry(const struct source_job *job, char out[2 * RECORD_NAME_MAX])
{
    const char *tenant = job->settings.tenant;
    (void)snprintf(out, (size_t)2 * RECORD_NAME_MAX, "%s%s%s", strchr(job->key, '/') + 1,
                   tenant != NULL ? "/" : "", tenant != NULL ? tenant : "");
}

enum shoal_err source_rules_pick(const struct source_job *job, struct slice all, bool retires,
                                 struct arena *arena, struct slice *out)
{
    char retired[(2 * RECORD_NAME_MAX) + 1] = ACCESS_RETIRED;
    char *name = retired + 1;
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value v;
    name_entry(job, name);
    *out = SLICE_LIT("");
    TRY(json_parse(all.len > 0 ? all : SLICE_LIT("{}"), &doc, NULL));
    return json_get(json_root(doc), name, &v)
               ? JSON_BUILD_IN(arena, out, KV_IF(retires, KV_NULL(name)),
                               KV(retires ? retired : name, v))
               : SHOAL_OK;
}

/* A root stands for its name, and for its address, which files with odd names have as their ids. */
static enum shoal_err list_roots(const struct source_job *job, struct arena *arena,
                                 struct slice *list)
{
    for (size_t i = 0; i < job->config.roots_len; i++) {
        const struct follower_root *root = &job->config.roots[i];
        char *local = root->path[0] == '/' ? address_of_absolute(root->path) : NULL;
        struct slice address = slice_from_str(root->path[0] == '/' ? local : root->path);
        address.len -= address.len > 0 && address.data[address.len - 1] == '/';
        *list++ = slice_from_str(root->name);
        *list = slice_make(
            address.len == 0 ? NULL : arena_strndup(arena, address.data, address.len), address.len);
        mem_free(local);
        if (list++->data == NULL) {
            return SHOAL_ENOMEM;
        }
    }
    return SHOAL_OK;
}

static const struct json_key pattern_key = { JSON_FIELD(NULL, struct source_rule, path) };
static const struct json_key readers_key = { JSON_FIELD_AS(NULL, struct source_rule, readers,
                                                           json_raw_type) };
static const struct json_type pattern_type = { JSON_BARE_TYPE(struct source_rule, pattern_key) };
static const struct json_type readers_type = { JSON_BARE_TYPE(struct source_rule, readers_key) };

/* Former roots stay, since their documents may still be stored. */
static enum shoal_err print_entry(const struct source_job *job, const struct source_settings *s,
                                  const struct access_rules *former, struct arena *arena,
                                  struct slice *out)
{
    const size_t own_len = 2 * job->config.roots_len;
    const size_t former_len = former != NULL ? former->entries->paths.roots_len : 0;
    struct slice *roots = arena_array(arena, own_len + former_len, sizeof(*roots));
    size_t len = own_len;
    TRY_ALLOC(roots);
    TRY(list_roots(job, arena, roots));
    for (size_t i = 0; i < former_len; i++) {
        size_t at = 0;
        roots[len] = former->entries->paths.roots[i].text;
        while (at < own_len && !slice_equal(roots[at], roots[len])) {
            at++;
        }
        len += at == own_len;
    }
    char name[2 * RECORD_NAME_MAX];
    name_entry(job, name);
    return JSON_BUILD_IN(arena, out,
                         KV_OBJECT(name, KV_LIST("roots", roots, len, json_slice_type),
                                   KV_LIST("patterns", s->rules, s->rules_len, pattern_type),
                                   KV_LIST("readers", s->rules, s->rules_len, readers_type),
                                   KV_IF(s->tenant != NULL, KV("tenant", s->tenant))));
}

/* --- applying --------------------------------------------------------------------------------- */

/* SHOAL_EEXISTS: the settings have the rules already. */
static enum shoal_err set_entry(void *arg, struct collection_settings *s, struct arena *arena,
                                struct errbuf *why)
{
    struct source_job *job = arg;
    struct source_rules *r = &job->rules;
    struct source_settings source = { .rules_len = 0 };
    struct slice former = { 0 };
    struct slice entry = { 0 };
    source_rules_release(r);
    /* The record is read after the settings, so an older one never replaces a newer one's rules. */
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(job->gateway);
    const struct catalog_record *record = catalog_records_find(m, SOURCE_KIND,
                                                               slice_from_str(job->key));
    if (!source_job_fits(job, record)) {
        return err_set(why, SHOAL_ECANCELED, "the source has changed");
    }
    TRY(source_settings_parse(record->value, arena, &source, why));
    TRY(source_rules_pick(job, s->access.rules, false, arena, &former));
    TRY(access_rules_new(former, &r->own, why));
    TRY(print_entry(job, &source, r->own, arena, &entry));
    if (slice_equal(entry, former)) {
        TRY(source_rules_pick(job, s->access.stamps, false, arena, &entry));
        TRY(access_rules_new(entry, &r->stamps, why));
        return SHOAL_EEXISTS;
    }
    if (former.len == 0 && settings_access_may_be_stamped(s)) {
        TRY(settings_access_patch(&s->access.stamps, entry, arena));
    }
    s->has_readers = true;
    return settings_access_patch(&s->access.rules, entry, arena);
}

/* Without its indexes the filter gives the same results, but reads every payload. */
static void add_indexes(const struct source_job *job, uint64_t deadline_ns, struct arena *arena)
{
    static const char *const fields[] = { READERS_MEMBER, PAYLOAD_DOCUMENT };
    const struct query_context ctx = { .clock = job->to.store.clock,
                                       .deadline_ns = deadline_ns,
                                       .arena = arena };
    SCOPED(collection_unref) struct collection *c = source_job_collection(job);
    struct errbuf why = { 0 };
    for (size_t i = 0; c != NULL && i < 2; i++) {
        const enum shoal_err rc = payload_index_ensure(job->gateway, c, &ctx, fields[i], &why);
        if (rc != SHOAL_OK) {
            log_warn("the rules of a source lack an index", LOG_STR("source", job->key),
                     LOG_ERR(rc, &why));
        }
    }
}

/* Tries the change on a copy, which neither wakes the collection nor needs the catalog. */
static enum shoal_err try_entry(struct source_job *job, struct arena *arena, struct errbuf *why)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(job->gateway);
    const struct catalog_collection *c = catalog_map_find(m, job->collection);
    struct collection_settings s = { .shards = 0 };
    if (c == NULL) {
        return err_set(why, SHOAL_ECANCELED, "the collection is gone");
    }
    TRY(settings_parse(slice_from_str(c->settings), arena, &s, why));
    return set_entry(job, &s, arena, why);
}

/* Returns SHOAL_EEXISTS once the settings have the rules. */
static enum shoal_err store_entry(struct source_job *job, uint64_t deadline_ns, struct arena *arena,
                                  struct errbuf *why)
{
    TRY(try_entry(job, arena, why));
    /* A collection that sleeps would wake with its former settings. */
    TRY(gateway_wake(gateway_parts(job->gateway), job->collection, GATEWAY_FILES, deadline_ns,
                     why));
    TRY(gateway_change_collection(job->gateway, job->collection, set_entry, job, deadline_ns, why));
    return try_entry(job, arena, why);
}

enum shoal_err source_rules_apply(struct source_job *job, uint64_t deadline_ns, struct errbuf *why)
{
    if (!job->settings.has_rules) {
        return SHOAL_OK;
    }
    SCOPED(arena_release) struct arena arena = arena_make(SETTINGS_ARENA_MAX);
    const enum shoal_err rc = store_entry(job, deadline_ns, &arena, why);
    if (rc == SHOAL_EEXISTS) {
        add_indexes(job, deadline_ns, &arena);
    }
    job->rules.unstamped = job->rules.checked = job->rules.round = 0;
    job->rules.unmatched = 0;
    return rc == SHOAL_EEXISTS ? SHOAL_OK : rc;
}

struct forgetting {
    const char *name;
    bool of_tenants, with_marks;
};

static enum shoal_err drop_entries(void *arg, struct collection_settings *s, struct arena *arena,
                                   struct errbuf *why)
{
    const struct forgetting *f = arg;
    const size_t len = strlen(f->name);
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value v;
    struct json_writer w;
    struct buf nulls;
    struct slice key;
    struct slice patch;
    TRY(json_parse(s->access.rules.len > 0 ? s->access.rules : SLICE_LIT("{}"), &doc, why));
    json_begin_body(&w, &nulls, SETTINGS_TEXT_MAX);
    for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, &key, &v);) {
        if (key.len >= len && memcmp(key.data, f->name, len) == 0 &&
            (key.len == len || (f->of_tenants && key.data[len] == '/'))) {
            char retired[(2 * RECORD_NAME_MAX) + 1];
            (void)snprintf(retired, sizeof(retired), ACCESS_RETIRED "%.*s", (int)key.len, key.data);
            JSON_ADD(&w, KV_NULL(retired + 1), KV_NULL(retired));
        }
    }
    json_end_object(&w);
    TRY(buf_keep(&nulls, arena, &patch));
    if (slice_is(patch, "{}") && (!f->with_marks || s->access.marks.len == 0)) {
        return SHOAL_EEXISTS;
    }
    s->access.marks.len = f->with_marks ? 0 : s->access.marks.len;
    TRY(settings_access_patch(&s->access.rules, patch, arena));
    return settings_access_patch(&s->access.stamps, patch, arena);
}

enum shoal_err source_rules_forget(struct call *call, const char *key, bool is_asked)
{
    const struct catalog_map *m = call_map(call);
    struct collection *c = NULL;
    size_t sources = 0;
    TRY_ALLOC(m);
    TRY(gateway_wake(gateway_parts(call->gateway), call->names[0], GATEWAY_FILES,
                     call->ctx.deadline_ns, &call->why));
    TRY(call_collection(call, &c));
    (void)source_records(m, c->name, &sources);
    struct forgetting f = { strchr(key, '/') + 1, is_asked, is_asked && sources == 0 };
    const enum shoal_err rc = gateway_change_collection(call->gateway, slice_from_str(c->name),
                                                        drop_entries, &f, call->ctx.deadline_ns,
                                                        &call->why);
    return rc == SHOAL_EEXISTS ? SHOAL_OK : rc;
}

/* --- the points of a rule --------------------------------------------------------------------- */

enum shoal_err source_rules_filter(const struct access_entry *e, size_t rule, struct arena *arena,
                                   const struct filter **out)
{
    const size_t len = e->paths.len;
    const struct filter *open = NULL;
    const struct filter *opened = NULL;
    char *opens = arena_alloc(arena, 2 * len);
    TRY_ALLOC(opens);
    memset(opens, rule == len ? '1' : '0', 2 * len);
    TRY(access_entry_filter(e, slice_make(opens, len), arena, &open));
    if (rule < len) {
        opens[len + rule] = '1';
        TRY(access_entry_filter(e, slice_make(opens + len, len), arena, &opened));
    }
    return filter_build(WHERE_ALL(WHERE_NONE(WHERE(open)), WHERE(opened)), arena, out);
}
