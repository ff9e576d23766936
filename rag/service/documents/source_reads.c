#include "rag/service/documents/source_reads.h"

#include "base/scope.h"
#include "query/own.h"
#include "rag/background/sources.h"
#include "rag/parts.h"
#include "rag/service/service_store.h"

#include <inttypes.h>

#define CATCH_UP_NS UINT64_C(10000000000)
#define COUNT(key, member, text) \
    JSON_FIELD(key, struct source_summary, member), .if_empty = JSON_LEFT_OUT, .description = (text)

static const struct json_key summary_keys[] = {
    { JSON_FIELD_AS("state", struct source_summary, state, source_state_type) },
    { JSON_FIELD("note", struct source_summary, note), .if_empty = JSON_LEFT_OUT,
      .description = "What results may lack." },
    { COUNT("files", files,
            "The files of the current sync, in sources of which the caller may read all files.") },
    { COUNT("unread", unread, "How many of them are left.") },
    { COUNT("scans", scans, "Files that wait for OCR.") },
    { COUNT("failed", failed, "Files and folders that cannot be read.") },
};
const struct json_type source_summary_type = { JSON_OBJECT_TYPE(struct source_summary,
                                                                summary_keys) };

/* A tenant neither waits for the sources of others nor hears of them. */
static bool concerns(const struct call *call, const struct collection *c,
                     const struct catalog_record *source)
{
    const struct slice owner = collection_owner(c);
    const struct tenant_text of_source = source_tenant(source);
    const struct slice tenant = slice_from_str(of_source.text);
    if (collection_hides_tenants(c)) {
        return tenant.len == 0;
    }
    return owner.len == 0 || slice_is(call->caller->account, tenant_account(tenant).text) ||
           slice_equal(owner, caller_tenant_members(tenant, call->arena));
}

/* Rules count before the collection's first readers are stored. */
bool source_reads_sees_all(const struct call *call, struct slice name, const struct collection *c,
                           const struct catalog_record *source)
{
    const struct slice owner = collection_owner(c);
    const struct tenant_text of_source = source_tenant(source);
    const struct slice tenant = slice_from_str(of_source.text);
    if (collection_hides_tenants(c) && tenant.len > 0) {
        return false;
    }
    for (size_t i = 0; collection_is_confined(c) && i < call->caller->grants_len; i++) {
        if (call->caller->grants[i].filter.len > 0) {
            return false;
        }
    }
    return !(caller_obeys_readers(call->caller, name) &&
             (c->has_readers || source_has_rules(source))) &&
           (owner.len == 0 || slice_equal(owner, caller_tenant_members(tenant, call->arena)));
}

/* *outcome is that of source_runner_before_read. */
static enum shoal_err catch_up(struct call *call, const struct catalog_record *source,
                               uint64_t epoch, uint64_t deadline_ns, enum shoal_err *outcome)
{
    struct source_runner *runner = NULL;
    const enum shoal_err rc = sources_open(call, source->name, &runner);
    if (rc == SHOAL_OK && source_is_local(source)) {
        epoch = source->revision > epoch ? source->revision : epoch;
        *outcome = source_runner_await(runner, epoch, deadline_ns)
                       ? source_runner_before_read(runner, deadline_ns)
                       : SHOAL_EUNAVAILABLE;
    }
    return rc;
}

/* A shared server goes on answering while edits are read, so that one large file stops nobody. So
 * does a tool, whose host does not wait. */
static enum shoal_err check_outcome(struct call *call, enum shoal_err outcome,
                                    const struct source_status *s, bool sees_all)
{
    if (outcome == SHOAL_OK || outcome == SHOAL_ENOTFOUND) {
        return SHOAL_OK;
    }
    if (!call_may_wait(call)) {
        return SHOAL_EBUSY;
    }
    if (outcome == SHOAL_ETIMEOUT && !sees_all) {
        return SHOAL_OK;
    }
    const bool is_tool = call->front != NULL && call->front->is_tool;
    if (outcome == SHOAL_ETIMEOUT && (!s->is_on_demand || s->state == SOURCE_FAILING || is_tool)) {
        return call_warn(call, "edited files may still appear as they were");
    }
    return err_set(&call->why, SHOAL_EUNAVAILABLE,
                   "the latest changes of the folder are not stored yet, so a result could be "
                   "stale; repeat the request");
}

static enum shoal_err write_note(struct source_summary *s, bool is_reading, struct arena *arena)
{
    struct buf text;
    struct slice note = { 0 };
    buf_init(&text, ERRBUF_TEXT_MAX);
    if (s->state >= SOURCE_WAITING) {
        (void)buf_append_str(&text, "a folder or source is away or cannot be synchronised, so its "
                                    "documents appear as they were last read");
    } else if (s->unread + s->scans > 0) {
        (void)buf_printf(&text, "%" PRIu64 " file%s not read yet, so results may be incomplete",
                         s->unread + s->scans, s->unread + s->scans == 1 ? " is" : "s are");
    } else if (is_reading) {
        (void)buf_append_str(&text, "some files are not read yet, so results may be incomplete");
    }
    const enum shoal_err rc = buf_keep(&text, arena, &note);
    s->note = note.len > 0 ? note.data : NULL;
    return rc;
}

/* Returns the revision of the collection if it has sources, and else 0. */
static uint64_t revision_with_sources(struct call *call, struct slice name)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(call->gateway);
    const struct catalog_collection *c = m->records_len == 0 ? NULL : catalog_map_resolve(m, name);
    size_t len = 0;
    return c != NULL && source_records(m, c->name, &len) != NULL ? c->revision : 0;
}

/* The work keeps half of the call's time. */
static uint64_t deadline_of_waiting(const struct call *call)
{
    const uint64_t now_ns = clock_mono_ns(call->ctx.clock);
    if (call->is_on_fast_lane || call->ctx.deadline_ns <= now_ns) {
        return 0;
    }
    const uint64_t half_ns = (call->ctx.deadline_ns - now_ns) / 2;
    return now_ns + (half_ns < CATCH_UP_NS ? half_ns : CATCH_UP_NS);
}

static enum shoal_err sum_up(struct call *call, struct slice name, bool catches_up,
                             struct source_summary *out)
{
    const uint64_t revision = revision_with_sources(call, name);
    const struct collection *c = NULL;
    *out = (struct source_summary){ .state = SOURCE_NONE };
    if (revision == 0) {
        return SHOAL_OK;
    }
    const struct catalog_map *m = call_map(call);
    TRY_ALLOC(m);
    TRY(call_other_collection(call, name, &c, &call->why));
    const uint64_t deadline_ns = deadline_of_waiting(call);
    size_t len = 0;
    struct catalog_record *const *records = source_records(m, c->name, &len);
    bool is_reading = false;
    for (size_t i = 0; i < len; i++) {
        struct source_status s;
        if (!concerns(call, c, records[i])) {
            continue;
        }
        const bool sees_all = source_reads_sees_all(call, name, c, records[i]);
        enum shoal_err outcome = SHOAL_OK;
        if (catches_up) {
            TRY(catch_up(call, records[i], revision, deadline_ns, &outcome));
        }
        TRY(sources_status(call, m, records[i], 0, &s));
        TRY(check_outcome(call, outcome, &s, sees_all));
        if (sees_all) {
            is_reading |= s.state == SOURCE_SYNCING && s.success_s == 0;
            out->files += s.of.files_total;
            out->unread += s.unread;
            out->scans += s.of.scans;
            out->failed += s.of.failures;
        } else if (s.state != SOURCE_WAITING && !s.of.is_away) {
            s.state = SOURCE_RUNNING;
        }
        out->state = s.state > out->state ? s.state : out->state;
    }
    return write_note(out, is_reading, call->arena);
}

enum shoal_err source_reads_prepare(struct call *call, struct slice collection)
{
    struct source_summary summary;
    if (collection.len == 0 || call->peer == service_store_peer) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = sum_up(call, collection, rag_parts(call->gateway)->sources != NULL,
                                     &summary);
    return rc == SHOAL_OK && summary.note != NULL ? call_warn(call, "%s", summary.note) : rc;
}

enum shoal_err source_reads_summary(struct call *call, struct source_summary *out)
{
    return sum_up(call, call_collection_name(call), false, out);
}
