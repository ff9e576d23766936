/* The operations that add, list, synchronise and delete sources. */
#include "base/json/json_literal.h"
#include "base/mem.h"
#include "base/point/embedder_name.h"
#include "base/scope.h"
#include "rag/background/source_job.h"
#include "rag/background/sources.h"
#include "rag/backlog.h"
#include "rag/parts.h"
#include "rag/service/documents/source_reads.h"
#include "server/catalog/refusals.h"
#include "server/catalog/settings_access.h"
#include "server/catalog/settings_member.h"
#include "server/directory/directory_version.h"
#include "server/directory/record_change.h"
#include "server/documents/payload.h"
#include "server/gateway/gateway_config.h"
#include "sync/address.h"
#include "sync/stored.h"

#include <stdio.h>

#define WAIT_MS_MAX 60000
#define POLL_NS (50 * NS_PER_MS)

/* The source that a call's path names. */
struct named_source {
    char key[RECORD_NAME_MAX + 1];
    const struct catalog_map *map;
    const struct catalog_collection *collection;
    const struct catalog_record *record; /* NULL: there is none yet */
    struct source_runner *runner;
};

static enum shoal_err check_server(struct call *call)
{
    return rag_parts(call->gateway)->sources != NULL
               ? SHOAL_OK
               : err_set(&call->why, SHOAL_EUNSUPPORTED, "sources without shoald");
}

static enum shoal_err look_up(struct call *call, struct named_source *s)
{
    const struct slice name = call->names[1];
    s->map = call_map(call);
    s->record = NULL;
    TRY_ALLOC(s->map);
    s->collection = catalog_map_resolve(s->map, call->names[0]);
    if (s->collection == NULL) {
        return refuse_no_collection(&call->why, call->names[0]);
    }
    if (name.len == 0 || name.len > SOURCE_NAME_MAX || memchr(name.data, '/', name.len) != NULL) {
        return err_set(&call->why, SHOAL_EVALIDATION,
                       "the name of a source has 1 to %d bytes, and no slash", SOURCE_NAME_MAX);
    }
    (void)snprintf(s->key, sizeof(s->key), "%s/%.*s", s->collection->name, (int)name.len,
                   name.data);
    s->record = catalog_records_find(s->map, SOURCE_KIND, slice_from_str(s->key));
    return SHOAL_OK;
}

/* Looks up a source that must exist, and waits until its runner knows its record. */
static enum shoal_err open_source(struct call *call, struct named_source *s)
{
    TRY(look_up(call, s));
    if (s->record == NULL) {
        return err_set(&call->why, SHOAL_ENOTFOUND, "there is no source \"%s\"", s->key);
    }
    const uint64_t epoch = s->record->revision > s->collection->revision ? s->record->revision
                                                                         : s->collection->revision;
    TRY(sources_open(call, s->key, &s->runner));
    return source_runner_await(s->runner, epoch, call->ctx.deadline_ns)
               ? SHOAL_OK
               : err_set(&call->why, SHOAL_EUNAVAILABLE, "the source has not started yet");
}

static enum shoal_err write_record(struct call *call, struct named_source *s, struct slice value)
{
    const enum shoal_err rc = record_put(call_directory(call), SOURCE_KIND, slice_from_str(s->key),
                                         value, s->record == NULL ? 0 : s->record->revision,
                                         call->ctx.deadline_ns, &call->why);
    if (rc != SHOAL_OK && rc != SHOAL_ECONFLICT) {
        return rc;
    }
    const enum shoal_err opened = open_source(call, s);
    return opened != SHOAL_OK || slice_equal(s->record->value, value) ? opened : rc;
}

/* The reply keeps an eighth of the call's time. */
static uint64_t end_of_wait(const struct call *call, uint64_t wait_ns)
{
    const uint64_t wanted_ns = clock_mono_ns(call->ctx.clock) + wait_ns;
    const uint64_t last_ns = call->ctx.deadline_ns - ((call->ctx.deadline_ns - call->start_ns) / 8);
    return wanted_ns < last_ns ? wanted_ns : last_ns;
}

/* Waits for the follower here, or for the status that another gateway publishes. */
static enum shoal_err await_stage(struct call *call, struct named_source *s,
                                  enum follower_stage stage, uint64_t deadline_ns, bool *is_reached)
{
    for (;;) {
        struct source_status status;
        const enum shoal_err rc = source_runner_catch_up(s->runner, stage, deadline_ns, NULL);
        if (rc != SHOAL_ENOTFOUND) {
            *is_reached = rc == SHOAL_OK;
            return SHOAL_OK;
        }
        TRY(sources_status(call, s->map, s->record, 0, &status));
        *is_reached = status.stages > stage;
        if (*is_reached || status.state == SOURCE_FAILING ||
            clock_mono_ns(call->ctx.clock) >= deadline_ns ||
            gateway_wait_map(call->gateway, s->map->epoch, deadline_ns) != SHOAL_OK) {
            return SHOAL_OK;
        }
        TRY(open_source(call, s));
    }
}

/* --- put -------------------------------------------------------------------------------------- */

static enum shoal_err check_others(const struct named_source *s, const struct source_settings *set,
                                   struct errbuf *why)
{
    size_t len = 0;
    size_t count = 0;
    struct catalog_record *const *others = source_records(s->map, s->collection->name, &len);
    for (size_t i = 0; i < len; i++) {
        if (others[i] != s->record && (set->mirror || source_is_mirror(others[i]))) {
            return err_set(why, SHOAL_ECONFLICT, "a mirror must be its collection's only source");
        }
    }
    others = catalog_records_list(s->map, SOURCE_KIND, &len);
    for (size_t i = 0; i < len; i++) {
        count += others[i] != s->record && !source_is_on_demand(others[i]);
    }
    if (set->on_demand && s->map->nodes_len > 1) {
        return err_set(why, SHOAL_EINVAL, "on_demand: only for a single server");
    }
    return set->on_demand || count < SOURCES_MAX
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL, "there are %d sources already; remove one first",
                         SOURCES_MAX);
}

/* Two spellings, such as one with a slash at its end, may name the same place. */
static bool is_same_place(const char *roots, const char *address, const char *other)
{
    struct source_place a;
    struct source_place b;
    return source_roots_resolve(roots, address, NULL, &a, NULL) == SHOAL_OK &&
           source_roots_resolve(roots, other, NULL, &b, NULL) == SHOAL_OK &&
           strcmp(a.address, b.address) == 0;
}

/* Each of these changes would leave documents with readers that nobody has chosen. */
static enum shoal_err check_change(struct call *call, const struct catalog_record *record,
                                   const struct source_settings *set)
{
    struct source_settings old;
    TRY(source_settings_parse(record->value, call->arena, &old, &call->why));
    if (!slice_is(slice_from_str(old.tenant), set->tenant) ||
        (!set->mirror &&
         !is_same_place(rag_parts(call->gateway)->source_roots, old.address, set->address))) {
        return err_set(&call->why, SHOAL_ECONFLICT,
                       "a source of this name has another address or tenant; choose another name, "
                       "or remove it with its documents first");
    }
    return old.has_rules && !set->has_rules
               ? err_set(&call->why, SHOAL_ECONFLICT,
                         "the source has rules for readers; give them again, or one that opens / "
                         "to everybody")
               : SHOAL_OK;
}

static enum shoal_err check_settings(struct call *call, const struct named_source *s,
                                     const struct source_settings *set)
{
    SCOPED(source_job_free) struct source_job *job = NULL;
    bool is_there = false;
    if (s->collection->keyed) {
        return err_set(&call->why, SHOAL_EINVAL, "a collection with shard keys takes no source");
    }
    if (set->encoding != NULL) { /* Gateways of 0.6 refuse a record with it. */
        TRY(directory_require(call_directory(call), CLUSTER_0_7, "the encoding of a source",
                              &call->why));
    }
    TRY(source_job_new(call->service, s->key, set->json, &job, &call->why));
    job->to.prepare = NULL;
    job->to.guard = NULL; /* One request shows whether the tenant and the zones allow it. */
    TRY(job->to.store.find(&job->to.store, &is_there, &call->why));
    if (s->record != NULL) {
        TRY(check_change(call, s->record, set));
    }
    return check_others(s, set, &call->why);
}

/* Gives the collection the rules of the record, if it has some. */
static enum shoal_err apply_rules(struct call *call, const struct named_source *s)
{
    SCOPED(source_job_free) struct source_job *job = NULL;
    if (s->record == NULL || !source_has_rules(s->record)) {
        return SHOAL_OK;
    }
    TRY(source_job_new(call->service, s->key, s->record->value, &job, &call->why));
    return source_rules_apply(job, call->ctx.deadline_ns, &call->why);
}

/* The collection first learns the rules that may have been stamped into it. */
/* The server stores the files of a source by itself, so no caller could bring their vectors. */
static enum shoal_err check_embedder(struct call *call, const struct named_source *s)
{
    struct collection_settings settings;
    TRY(settings_parse(slice_from_str(s->collection->settings), call->arena, &settings,
                       &call->why));
    if (embedder_kind_of(settings.embedder) != EMBEDDER_OF_CALLER) {
        return SHOAL_OK;
    }
    (void)err_set(&call->why, SHOAL_EINVAL,
                  "the server cannot embed a source with %.*s; ingest the folder from a client "
                  "that has this embedder",
                  (int)settings.embedder.len, settings.embedder.data);
    return err_because(&call->why, ERR_CAUSE_VECTOR_MISSING, SHOAL_EINVAL);
}

static enum shoal_err change(struct call *call, struct named_source *s,
                             const struct source_settings *set)
{
    TRY(check_embedder(call, s));
    TRY(check_settings(call, s, set));
    if (set->has_rules && !settings_access_has_rules(s->collection->settings)) {
        TRY(apply_rules(call, s));
    }
    return write_record(call, s, set->json);
}

/* Waits for the listing, which shows rules that match nothing. In a cluster, changed rules hold
 * once every gateway knows them or has stopped serving tenants. A repeated request waits too, since
 * the first one may not have seen the end. */
static enum shoal_err await_rules(struct call *call, struct named_source *s, bool is_new)
{
    bool is_listed = false;
    TRY(apply_rules(call, s));
    const uint64_t known_ns = clock_mono_ns(call->ctx.clock) + (DIRECTORY_AGE_MAX_MS * NS_PER_MS);
    const uint64_t end_ns = end_of_wait(call, DIRECTORY_AGE_MAX_MS * NS_PER_MS);
    TRY(await_stage(call, s, FOLLOWER_REMOVALS, end_ns, &is_listed));
    if (is_new || directory_is_alone(call_directory(call))) {
        return SHOAL_OK;
    }
    clock_pause_until(call->ctx.clock, end_ns);
    return end_ns >= known_ns
               ? SHOAL_OK
               : call_warn(call, "other gateways may keep the former readers for ten seconds");
}

static enum shoal_err put_source(struct call *call, const void *request, void *reply)
{
    const struct source_settings *set = request;
    struct source_status *status = reply;
    struct named_source s;
    struct source_place place;
    TRY(source_roots_resolve(rag_parts(call->gateway)->source_roots, set->address, NULL, &place,
                             &call->why));
    const enum shoal_err rc = look_up(call, &s);
    if (place.is_missing && (rc == SHOAL_ENOTFOUND || (rc == SHOAL_OK && s.record == NULL))) {
        return err_set(&call->why, SHOAL_EINVAL, "address: the server has no such folder");
    }
    TRY(rc);
    const bool is_new = s.record == NULL;
    bool lacks_rules = false;
    TRY(!is_new && slice_equal(s.record->value, set->json) ? open_source(call, &s)
                                                           : change(call, &s, set));
    TRY(set->has_rules ? await_rules(call, &s, is_new)
                       : settings_member_has_readers(s.collection->settings, &lacks_rules));
    if (lacks_rules) {
        TRY(call_warn(call, "the collection has readers, but this source has no rules for them, "
                            "so its new files are open to all who may read the collection, unless "
                            "the rules of a removed source cover them"));
    }
    TRY(sources_status(call, s.map, s.record, SOURCE_FAILURES_SHARED, status));
    return status->warning[0] != '\0' ? call_warn(call, "%s", status->warning) : SHOAL_OK;
}

const struct handler put_source_handler = {
    .summary = "Keeps a collection in sync with a folder, a bucket or an rclone remote.",
    .request = &source_settings_type,
    .reply = &source_status_type,
    .precondition = check_server,
    .run = put_source,
    .example = "{\"address\": \"/srv/drive\", \"readers\": [{\"path\": \"hr/\", \"readers\": "
               "[\"group:hr\"]}]}",
};

/* --- sync ------------------------------------------------------------------------------------- */

struct sync_request {
    enum follower_stage until; /* FOLLOWER_REMOVALS stands for "none". */
    uint32_t wait_ms;
    uint64_t cursor;
    bool rescan, unseen;
};

static const char *const until_words[] = { "none", "current", "words", "all", NULL };
static const struct json_type until_type = { JSON_WORD_TYPE(until_words) };

static enum shoal_err take_until(struct json_reader *r, struct json_value v, void *out)
{
    struct slice word;
    for (unsigned i = 0; until_words[i] != NULL && json_string(v, &word); i++) {
        if (slice_is(word, until_words[i])) {
            ((struct sync_request *)out)->until = (enum follower_stage)i;
            return SHOAL_OK;
        }
    }
    return err_set(r->why, SHOAL_EINVAL, "must be none, current, words or all");
}

static const struct json_key sync_keys[] = {
    { JSON_BY("until", take_until), .type = &until_type,
      .description = "`current`: removals and edits are stored. `words`, the default: all files "
                     "are read. `all`: scans, originals and vectors are stored too." },
    { JSON_FIELD_OPT("wait_ms", struct sync_request, wait_ms), .max = WAIT_MS_MAX,
      .description = "How long the reply waits for that." },
    { JSON_FIELD_OPT("rescan", struct sync_request, rescan),
      .description = "Lists everything now, and retries the failed files." },
    { JSON_FIELD_OPT("cursor", struct sync_request, cursor), .max = UINT64_MAX,
      .description = "The cursor of the last reply, whose notes are not repeated." },
    { JSON_FIELD_OPT("unseen", struct sync_request, unseen),
      .description = "Returns the notes and the totals since the last request with `unseen`." },
};
static const struct sync_request sync_defaults = { .until = FOLLOWER_WORDS, .wait_ms = 10000 };
static const struct json_type sync_type = { JSON_OBJECT_TYPE(struct sync_request, sync_keys),
                                            .defaults = &sync_defaults };

struct sync_reply {
    bool is_reached;
    struct source_status source;
    struct backlog_status backlog;
    struct source_notes notes;
    uint64_t cursor;
};

static const struct json_key synced_keys[] = {
    { JSON_FIELD("reached", struct sync_reply, is_reached),
      .description = "Whether `until` holds for all that can be listed and read." },
    { JSON_FIELD_AS("source", struct sync_reply, source, source_status_type),
      .description = "The status of the source." },
    { JSON_FIELD_AS("backlog", struct sync_reply, backlog, backlog_status_type),
      .description = "The collection's passages that wait for a vector." },
    { JSON_FIELD_LIST("notes", struct sync_reply, notes.list, notes.len, source_note_type),
      .description = "What happened to files. Only the gateway that runs the source has them." },
    { JSON_FIELD("cursor", struct sync_reply, cursor),
      .description = "The cursor for the next request." },
};
static const struct json_type synced_type = { JSON_OBJECT_TYPE(struct sync_reply, synced_keys) };

/* Counts the backlog until it is empty, or the deadline has passed. */
static enum shoal_err await_vectors(struct call *call, uint64_t deadline_ns,
                                    struct backlog_status *out)
{
    struct collection *c = NULL;
    enum shoal_err rc = call_collection(call, &c);
    for (uint64_t pause_ns = POLL_NS; rc == SHOAL_OK; pause_ns += POLL_NS / 4) {
        rc = backlog_status(call->gateway, c, &call->ctx, out);
        const uint64_t now_ns = clock_mono_ns(call->ctx.clock);
        if (out->pending == 0 || now_ns >= deadline_ns || call->service->is_stopping) {
            break;
        }
        clock_pause_until(call->ctx.clock,
                          now_ns + pause_ns < deadline_ns ? now_ns + pause_ns : deadline_ns);
    }
    return rc;
}

static enum shoal_err sync_source(struct call *call, const void *request, void *reply)
{
    const struct sync_request *r = request;
    struct sync_reply *out = reply;
    struct named_source s;
    const uint64_t deadline_ns = end_of_wait(call, r->wait_ms * NS_PER_MS);
    TRY(open_source(call, &s));
    if (r->rescan && !source_runner_look(s.runner)) {
        TRY(write_record(call, &s, s.record->value));
    }
    out->is_reached = r->until == FOLLOWER_REMOVALS;
    if (!out->is_reached) {
        TRY(await_stage(call, &s, r->until, deadline_ns, &out->is_reached));
    }
    const bool needs_vectors = out->is_reached && r->until == FOLLOWER_ALL;
    source_runner_await_erasure(s.runner);
    TRY(await_vectors(call, needs_vectors ? deadline_ns : 0, &out->backlog));
    out->is_reached &= !needs_vectors || out->backlog.pending + out->backlog.problem.len == 0;
    TRY(sources_status(call, s.map, s.record, SOURCE_FAILURES_MAX, &out->source));
    out->notes.arena = call->arena;
    out->cursor = source_runner_notes(s.runner, r->cursor, r->unseen ? &out->source.of.sums : NULL,
                                      &out->notes);
    return out->notes.is_incomplete ? SHOAL_ENOMEM : SHOAL_OK;
}

const struct handler sync_source_handler = {
    .summary = "Waits a limited time until a source is in sync, and returns its status.",
    .request = &sync_type,
    .reply = &synced_type,
    .body_is_optional = true,
    .precondition = check_server,
    .run = sync_source,
    .example = "{\"until\": \"all\", \"rescan\": true}",
};

/* --- list and delete -------------------------------------------------------------------------- */

struct source_listing {
    struct source_status *list;
    size_t len;
};

static const struct json_key listing_keys[] = {
    { JSON_FIELD_LIST("sources", struct source_listing, list, len, source_status_type),
      .description = "The sources of all collections." },
};
static const struct json_type listing_type = { JSON_OBJECT_TYPE(struct source_listing,
                                                                listing_keys) };

static enum shoal_err list_sources(struct call *call, const void *request, void *reply)
{
    struct source_listing *out = reply;
    (void)request;
    return sources_list(call, SOURCE_FAILURES_MAX, &out->list, &out->len);
}

const struct handler list_sources_handler = {
    .summary = "Lists the sources, with the last success and the failures of each.",
    .reply = &listing_type,
    .run = list_sources,
};

static enum shoal_err get_sync(struct call *call, const void *request, void *reply)
{
    struct collection *c = NULL;
    (void)request;
    const enum shoal_err rc = call_collection(call, &c);
    return rc == SHOAL_OK ? source_reads_summary(call, reply) : rc;
}

const struct handler get_sync_handler = {
    .summary = "Reports whether a collection is in sync with its sources.",
    .reply = &source_summary_type,
    .run = get_sync,
};

struct source_purge {
    const struct document_store *store;
    struct arena *arena;
    const char *ids[STORED_IDS_MAX];
    size_t len;
    struct errbuf *why;
};

static enum shoal_err purge_document(void *arg, struct json_value document)
{
    struct source_purge *p = arg;
    const struct slice id = json_string_or(document, "id", "");
    char *path = address_path(id);
    const bool is_foreign = path != NULL && json_is_utf8(slice_from_str(path));
    mem_free(path);
    if (is_foreign) { /* The source would have given this file a name. */
        return SHOAL_OK;
    }
    p->ids[p->len] = arena_strndup(p->arena, id.data, id.len);
    enum shoal_err rc = p->ids[p->len++] == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    if (rc == SHOAL_OK && p->len == STORED_IDS_MAX) {
        rc = stored_change(p->store, STORE_DELETE, p->ids, p->len, NULL, NULL, p->why);
        p->len = 0;
        arena_reset(p->arena);
    }
    return rc;
}

#define ID_PREFIX(text) \
    KV_OBJECT(NULL, KV("key", PAYLOAD_DOCUMENT), KV_OBJECT("match", KV("prefix", text)))

/* A file whose name is not UTF-8 has its address as its id. */
static enum shoal_err purge(struct call *call, const struct named_source *s,
                            const struct source_settings *set)
{
    SCOPED(arena_release) struct arena ids = arena_make(call->arena->max);
    SCOPED(buf_release) struct buf filter = buf_make(RECORD_VALUE_MAX);
    struct service_store to = service_store_of(call->service, s->collection->name, NULL);
    struct source_purge p = { .store = &to.store, .arena = &ids, .why = &call->why };
    char by_name[RECORD_NAME_MAX + 2];
    char by_address[4 * PATH_MAX];
    char *folder = set->address[0] == '/' ? address_of(set->address) : NULL;
    const bool is_folder = folder != NULL;
    (void)snprintf(by_name, sizeof(by_name), "%s/", strchr(s->key, '/') + 1);
    (void)snprintf(by_address, sizeof(by_address), "%s/", is_folder ? folder : "");
    mem_free(folder);
    to.tenant = set->tenant;
    TRY(JSON_BUILD(
        &filter, KV_ARRAY("should", ID_PREFIX(by_name), KV_IF(is_folder, ID_PREFIX(by_address)))));
    TRY(stored_list(&to.store, "filter", buf_slice(&filter), purge_document, &p, p.why));
    return stored_change(p.store, STORE_DELETE, p.ids, p.len, NULL, NULL, p.why);
}

static enum shoal_err delete_source(struct call *call, const void *request, void *reply)
{
    struct named_source s;
    struct source_settings set;
    (void)request;
    *(bool *)reply = true;
    if (slice_is(call->options.with, "rules")) {
        TRY(look_up(call, &s));
        if (s.record != NULL) { /* The source may be gone already. */
            TRY(sources_delete(call, s.key));
        }
        return source_rules_forget(call, s.key, true);
    }
    if (call->options.with.len > 0 && !slice_is(call->options.with, "documents")) {
        return err_set(&call->why, SHOAL_EINVAL, "query argument with: must be documents or rules");
    }
    TRY(open_source(call, &s));
    if (call->options.with.len == 0) {
        return sources_delete(call, s.key);
    }
    if (source_is_mirror(s.record)) {
        return err_set(&call->why, SHOAL_EINVAL, "this is a mirror; delete its collection");
    }
    TRY(gateway_check_zones(call->gateway, &s.collection->zones, &call->why));
    TRY(sources_delete(call, s.key));
    TRY(source_settings_parse(s.record->value, call->arena, &set, &call->why));
    TRY_PREFIX(purge(call, &s, &set), &call->why, "the source is removed, but documents stay");
    return source_rules_forget(call, s.key, false);
}

const struct handler delete_source_handler = {
    .summary = "Removes a source. Its documents and rules stay, unless `with=documents` removes "
               "both, or `with=rules` the rules.",
    .reply = &json_bool_type,
    .run = delete_source,
};
