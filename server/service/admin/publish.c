/* The operations that publish a collection and withdraw it, and what may not be published.
 *
 * Whoever can read a publication's place reads all of it. So a collection that shows different
 * things to different callers is refused, and one whose owner may have overlooked something needs
 * `force`. */
#include "base/hash.h"
#include "base/json/json_codec.h"
#include "base/point/backlog_member.h"
#include "server/auth/internal_collection.h"
#include "server/auth/owners.h"
#include "server/catalog/settings.h"
#include "server/catalog/source_records.h"
#include "server/directory/directory_version.h"
#include "server/directory/record_change.h"
#include "server/documents/payload.h"
#include "server/publication/publications.h"
#include "server/publication/publisher.h"
#include "server/service/admin/erasure.h"
#include "server/service/call_publication.h"
#include "server/service/service.h"
#include "shard/field/field.h"
#include "shard/filter/filter_term.h"

#include <inttypes.h>
#include <stdio.h>

#define ENVIRONMENT_MAX 64U

struct publish_request {
    struct slice address;
    bool force;
    bool is_dry_run;
    bool encrypts;
    const char *keys;
    uint64_t grace_s;
    const char **environment;
    size_t environment_len;
};

#define ADDRESS_KEY                                         \
    JSON_FIELD("address", struct publish_request, address), \
        .required = true,                                   \
        .description = "`/DIR` on the gateway's machine, or `s3://BUCKET/PREFIX`."

static const struct json_key publish_keys[] = {
    { ADDRESS_KEY },
    { JSON_FIELD_OPT("force", struct publish_request, force),
      .description =
          "Also publishes a collection that is `local_only`, has passages without "
          "vectors or the hidden points of an unfinished write, or has original files or the "
          "paths of local ones." },
    { JSON_FIELD_OPT("dry_run", struct publish_request, is_dry_run),
      .description = "Only checks the collection, and does not touch the address. With `force`, "
                     "the `warning` then names all that needs it." },
    { JSON_FIELD_OPT("grace_s", struct publish_request, grace_s),
      .description = "How long replaced objects stay for readers of an earlier publication; 3600 "
                     "by default." },
    { JSON_FIELD_OPT("encrypt", struct publish_request, encrypts),
      .description = "Encrypts it under the server's key for publications." },
    { JSON_FIELD_OPT("keys", struct publish_request, keys),
      .description = "Encrypts it under the first of these master keys instead. It is the content "
                     "of a key file." },
    { JSON_FIELD_LIST("environment", struct publish_request, environment, environment_len,
                      json_str_type),
      .if_empty = JSON_LEFT_OUT, .max = ENVIRONMENT_MAX,
      .description = "`AWS_` variables as `NAME=VALUE`, in the place of the server's own. It needs "
                     "`--publication-roots any`." },
};
static const struct json_type publish_type = {
    JSON_OBJECT_TYPE(struct publish_request, publish_keys), .manner = JSON_OF_SETTINGS,
    .defaults = &(const struct publish_request){ .grace_s = PUBLISH_GRACE_S }
};

static const struct json_key withdraw_keys[] = { { ADDRESS_KEY } };
static const struct json_type withdraw_type = {
    JSON_OBJECT_TYPE(struct publish_request, withdraw_keys), .manner = JSON_OF_SETTINGS
};

#define REPORTED(member, text)                                                    \
    {                                                                             \
        JSON_FIELD(#member, struct publish_report, member), .description = (text) \
    }
static const struct json_key report_keys[] = {
    REPORTED(points, "The number of published points."),
    REPORTED(encrypted, "Whether it is encrypted."),
    REPORTED(objects, "The number of the publication's objects, with its head."),
    REPORTED(bytes, "Their size."),
    REPORTED(sent_objects, "How many of them were written now."),
    REPORTED(sent_bytes, "The size of those."),
    REPORTED(removed_objects, "How many replaced objects were removed."),
    REPORTED(kept_objects, "How many replaced objects stay until a later publish."),
};
static const struct json_type report_type = { JSON_OBJECT_TYPE(struct publish_report,
                                                               report_keys) };
static const struct json_key withdrawn_keys[] = {
    REPORTED(removed_objects, "How many objects were removed, beside the head."),
};
static const struct json_type withdrawn_type = { JSON_OBJECT_TYPE(struct publish_report,
                                                                  withdrawn_keys) };

/* --- what may be published -------------------------------------------------------------------- */

struct publish_call {
    struct call *call;
    const struct publish_request *request;
    struct slice name;
    uint64_t first_shard; /* 0 before the first check */
    const char *address;
    uint64_t began_s; /* since 1970 */
    bool is_recorded;
    bool is_local_only, has_backlog;
    uint64_t pending, hidden; /* points */
    uint64_t files;           /* documents with an original or a local path */
};

static enum shoal_err refuse(const struct publish_call *p, const char *reason, struct errbuf *why)
{
    return err_set(why, SHOAL_EINVAL, "`%.*s` cannot be published: %s", (int)p->name.len,
                   p->name.data, reason);
}

static bool has_source_of_some(const struct catalog_map *m, const char *collection)
{
    size_t len = 0;
    struct catalog_record *const *sources = source_records(m, collection, &len);
    for (size_t i = 0; i < len; i++) {
        if (source_has_rules(sources[i]) || source_tenant(sources[i]).text[0] != '\0') {
            return true;
        }
    }
    return false;
}

static enum shoal_err check_settings(struct publish_call *p, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(SETTINGS_ARENA_MAX);
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(p->call->gateway);
    const struct catalog_collection *c = catalog_map_find(m, p->name);
    struct collection_settings s;
    if (c == NULL || (p->first_shard != 0 && c->shards[0].id != p->first_shard)) {
        return err_set(why, SHOAL_ECONFLICT,
                       "the collection was deleted, replaced or split meanwhile; repeat");
    }
    p->first_shard = c->shards[0].id;
    TRY(settings_parse(slice_from_str(c->settings), &arena, &s, why));
    if (s.has_readers || s.access.rules.len > 0 || has_source_of_some(m, c->name)) {
        return refuse(p,
                      "it has readers, rules or a tenant's source, and a publication shows "
                      "everything to everybody",
                      why);
    }
    if (collection_is_internal(p->name) || collection_is_private(p->name) ||
        owner_label_in(c->name).len > 0) {
        return refuse(p, "it has the data of tenants", why);
    }
    if (c->zones.is_limited) {
        return refuse(p, "it must stay in its zones, which a publication's readers need not be in",
                      why);
    }
    if (s.standby != NULL || s.copier != 0) {
        return refuse(p,
                      s.standby != NULL ? "its embedder is being changed; finish or cancel that"
                                        : "it is still being filled",
                      why);
    }
    p->is_local_only = s.local_only;
    p->has_backlog = s.backlog_key.len > 0;
    return s.local_only && !p->request->force
               ? refuse(p,
                        "it is local_only, and nothing holds a publication's readers to that; "
                        "--force publishes it all the same",
                        why)
               : SHOAL_OK;
}

static enum shoal_err check_tenants(struct publish_call *p, const struct collection *c,
                                    const struct query_context *ctx, struct errbuf *why)
{
    const struct filter *owned = NULL;
    struct query_info info;
    uint64_t count = 0;
    bool has_index = false;
    TRY(query_info(c, ctx, &info, why));
    for (size_t i = 0; i < info.fields_len; i++) {
        struct field field;
        TRY(field_define(info.fields[i].name, info.fields[i].schema, ctx->arena, &field, why));
        has_index |= field.tenant && info.fields[i].points > 0;
    }
    TRY(filter_build(WHERE_NONE(WHERE_EMPTY(TENANT_MEMBER)), ctx->arena, &owned));
    TRY(has_index ? SHOAL_OK : query_count(c, ctx, owned, &count, why));
    return has_index || count > 0
               ? refuse(p,
                        "it has points of tenants, and a publication shows everything to "
                        "everybody",
                        why)
               : SHOAL_OK;
}

static enum shoal_err count_pending(struct publish_call *p, const struct collection *c,
                                    const struct query_context *ctx, struct errbuf *why)
{
    const struct filter *pending = NULL;
    if (!p->has_backlog) {
        return SHOAL_OK;
    }
    TRY(filter_build(WHERE_NONE(WHERE_HAS_VECTOR(""), WHERE_EMPTY(BACKLOG_MEMBER)), ctx->arena,
                     &pending));
    return query_count(c, ctx, pending, &p->pending, why);
}

/* A path may name its user, and a file may hold more than the text that was read of it. */
static enum shoal_err check_files(struct publish_call *p, const struct collection *c,
                                  const struct query_context *ctx, struct errbuf *why)
{
    const struct filter *telling = NULL;
    TRY(filter_build(WHERE_ALL(WHERE_EQUALS(PAYLOAD_CHUNK, 0), WHERE_NONE(WHERE_EMPTY("chunks")),
                               WHERE_ANY(WHERE_PREFIX(PAYLOAD_SOURCE, SLICE_LIT("file://")),
                                         WHERE_NONE(WHERE_EMPTY("file")))),
                     ctx->arena, &telling));
    TRY(query_count(c, ctx, telling, &p->files, why));
    return p->files == 0 || p->request->force
               ? SHOAL_OK
               : refuse(p,
                        "it has original files or the paths of local ones, which readers would "
                        "get. `shoal publish FOLDER` leaves both out; --force publishes them",
                        why);
}

/* Points that have expired are deleted first. Other hidden ones are a document's next version, or
 * its last one (docs/internals/records.md). */
static enum shoal_err check_points(struct publish_call *p, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(p->call->arena->max);
    SCOPED(collection_unref) struct collection *c = NULL;
    struct query_context ctx = p->call->ctx;
    uint64_t shown = 0;
    uint64_t all = 0;
    ctx.arena = &arena;
    ctx.latest = true;
    TRY(gateway_collection(p->call->gateway, p->name, &c, why));
    TRY(query_count(c, &ctx, NULL, &shown, why));
    TRY(count_pending(p, c, &ctx, why));
    ctx.sees_hidden = true;
    TRY(check_tenants(p, c, &ctx, why));
    TRY(check_files(p, c, &ctx, why));
    TRY(query_count(c, &ctx, NULL, &all, why));
    p->hidden = all > shown ? all - shown : 0;
    if (p->request->force || (p->pending == 0 && p->hidden == 0)) {
        return SHOAL_OK;
    }
    return p->pending > 0 ? err_set(why, SHOAL_ECONFLICT,
                                    "%" PRIu64 " passages still wait for their vectors; repeat "
                                    "later, or with --force have them found by their words alone",
                                    p->pending)
                          : err_set(why, SHOAL_ECONFLICT,
                                    "%" PRIu64 " hidden points of an unfinished write would be "
                                    "published too; repeat later, or give --force",
                                    p->hidden);
}

/* --- publishing ------------------------------------------------------------------------------- */

/* From then on erasure receipts list the publication. Without the report of a publish that has
 * ended, the record keeps what it says of the last one. */
static enum shoal_err record(struct publish_call *p, const struct publish_report *report,
                             struct errbuf *why)
{
    SCOPED(buf_release) struct buf value = buf_make(RECORD_VALUE_MAX);
    struct published_record r = { 0 };
    char name[RECORD_NAME_MAX + 1];
    (void)snprintf(name, sizeof(name), "%.*s/%016" PRIx64, (int)p->name.len, p->name.data,
                   hash64(p->address, strlen(p->address)));
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(p->call->gateway);
    const struct catalog_record *last = catalog_records_find(m, PUBLISHED_KIND,
                                                             slice_from_str(name));
    if (report != NULL) {
        json_print_time(p->began_s, r.published_at);
        r.points = report->points;
        r.bytes = report->bytes;
        write_mark_print(p->first_shard, report->applied, r.write_mark);
        r.is_encrypted = report->encrypted;
    } else if (last != NULL) {
        TRY(publication_record_read(&published_record_type, last->value, &r, why));
    }
    (void)slice_put(r.collection, sizeof(r.collection), 0, p->name);
    (void)slice_put(r.address, sizeof(r.address), 0, slice_from_str(p->address));
    TRY(json_encode(&published_record_type, &r, &value));
    TRY(record_put(call_directory(p->call), PUBLISHED_KIND, slice_from_str(name), buf_slice(&value),
                   RECORD_ANY, p->call->ctx.deadline_ns, why));
    p->is_recorded = true;
    return SHOAL_OK;
}

static enum shoal_err allow(void *arg, bool is_last, struct errbuf *why)
{
    struct publish_call *p = arg;
    TRY(directory_confirm(call_directory(p->call), p->call->ctx.deadline_ns, why));
    TRY(check_settings(p, why));
    TRY(p->is_recorded ? SHOAL_OK : record(p, NULL, why));
    return is_last ? check_points(p, why) : SHOAL_OK;
}

static enum shoal_err warn(const struct publish_call *p, const struct publish_report *report)
{
    struct call *call = p->call;
    if (p->is_local_only) {
        TRY(call_warn(call,
                      "the collection is local_only, which only readers that use Shoal obey"));
    }
    if (p->pending > 0) {
        TRY(call_warn(call, "%" PRIu64 " passages have no vectors, and are found by their words",
                      p->pending));
    }
    if (p->hidden > 0) {
        TRY(call_warn(call, "%" PRIu64 " hidden points are in its objects", p->hidden));
    }
    if (p->files > 0) {
        TRY(call_warn(call,
                      "readers get the original file or the local path of %" PRIu64 " document%s",
                      p->files, p->files == 1 ? "" : "s"));
    }
    if (report->expires) {
        TRY(call_warn(call, "points that expire stay in its objects until they are replaced"));
    }
    return report->warning.code == SHOAL_OK
               ? SHOAL_OK
               : call_warn(call, "it is published, but replaced objects were not removed: %s",
                           err_why(&report->warning, report->warning.code));
}

static enum shoal_err begin(struct call *call, const char *what)
{
    call->ctx.deadline_ns = call_patient_deadline(call);
    if (call->service->config.publications == NULL) {
        return err_set(&call->why, SHOAL_EUNSUPPORTED, "this process has no publications");
    }
    return directory_require(call_directory(call), CLUSTER_0_7, what, &call->why);
}

static enum shoal_err open_place(struct call *call, const struct publish_request *r,
                                 bool only_removes, struct publication_place **out)
{
    const struct place_order order = { .address = r->address,
                                       .writes = true,
                                       .only_removes = only_removes,
                                       .environment = r->environment,
                                       .environment_len = r->environment_len };
    return publication_place_open(publications_access(call->service->config.publications), &order,
                                  out, &call->why);
}

static enum shoal_err choose_keys(struct call *call, const struct publish_request *r,
                                  struct key_source *out)
{
    *out = r->encrypts && r->keys == NULL
               ? publications_access(call->service->config.publications)->keys
               : (struct key_source){ .text = r->keys };
    return !r->encrypts || key_source_is_given(out)
               ? SHOAL_OK
               : err_refuse(&call->why, "the server has no key to encrypt with; give --key-file, "
                                        "or start it with --publication-key-file");
}

static enum shoal_err publish(struct call *call, const void *request, void *reply)
{
    const struct service_config *config = &call->service->config;
    const struct catalog_collection *c = NULL;
    SCOPED(publication_place_free) struct publication_place *place = NULL;
    struct key_source keys;
    TRY(begin(call, "publishing"));
    TRY(choose_keys(call, request, &keys));
    TRY(call_stored_collection(call, call->names[0], &c));
    struct publish_call p = { .call = call, .request = request, .name = slice_from_str(c->name) };
    TRY(check_settings(&p, &call->why));
    TRY(erasure_delete_expired(call, p.name));
    TRY(check_points(&p, &call->why));
    if (p.request->is_dry_run) {
        return warn(&p, reply);
    }
    TRY(open_place(call, p.request, false, &place));
    p.address = place->address;
    p.began_s = clock_wall_ns(call->ctx.clock) / NS_PER_S;
    const struct publish_order order = { .access = publications_access(config->publications),
                                         .place = place,
                                         .snapshots = config->snapshots,
                                         .collection = p.name,
                                         .keys = keys,
                                         .grace_s = p.request->grace_s,
                                         .allow = allow,
                                         .arg = &p,
                                         .deadline_ns = call->ctx.deadline_ns };
    TRY(publisher_run(&order, reply, &call->why));
    struct errbuf why = { 0 };
    const enum shoal_err rc = record(&p, reply, &why);
    if (rc != SHOAL_OK) {
        TRY(call_warn(call, "it is published, but the list of publications lacks its time: %s",
                      err_why(&why, rc)));
    }
    return warn(&p, reply);
}

const struct handler publish_collection_handler = {
    .summary =
        "Publishes a collection to a directory or a bucket, and sends only what has changed.",
    .request = &publish_type,
    .reply = &report_type,
    .run = publish,
    .example = "{\"address\": \"/srv/www/books\"}",
};

static enum shoal_err forget(struct call *call, const char *address, bool *was_known)
{
    const struct catalog_map *m = call_map(call);
    size_t len = 0;
    TRY_ALLOC(m);
    struct catalog_record *const *records = catalog_records_list(m, PUBLISHED_KIND, &len);
    for (size_t i = 0; i < len; i++) {
        struct published_record r;
        TRY(publication_record_read(&published_record_type, records[i]->value, &r, &call->why));
        if (strcmp(r.address, address) == 0) {
            *was_known = true;
            TRY(record_delete(call_directory(call), PUBLISHED_KIND,
                              slice_from_str(records[i]->name), records[i]->revision,
                              call->ctx.deadline_ns, &call->why));
        }
    }
    return SHOAL_OK;
}

static enum shoal_err withdraw(struct call *call, const void *request, void *reply)
{
    struct publish_report *report = reply;
    SCOPED(publication_place_free) struct publication_place *place = NULL;
    TRY(begin(call, "withdrawing a publication"));
    TRY(open_place(call, request, true, &place));
    const enum shoal_err rc = publisher_withdraw(
        publications_access(call->service->config.publications), place, &report->removed_objects,
        &call->why);
    bool was_known = rc == SHOAL_OK;
    TRY(rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc); /* Its files may have been deleted by hand. */
    err_clear(&call->why);
    TRY(forget(call, place->address, &was_known));
    return was_known ? SHOAL_OK
                     : err_set(&call->why, SHOAL_ENOTFOUND, "there is no publication at %s",
                               place->address);
}

const struct handler withdraw_publication_handler = {
    .summary = "Removes a publication with all its objects from a directory or a bucket.",
    .request = &withdraw_type,
    .reply = &withdrawn_type,
    .run = withdraw,
    .example = "{\"address\": \"/srv/www/books\"}",
};
