#include "rag/source/source_status.h"

#include "base/array.h"
#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "base/scan.h"
#include "base/utf8.h"

#include <stdio.h>

#define STALE_S (UINT64_C(3) * SOURCE_HEARTBEAT_S)
#define PATTERN_SHOWN_MAX 128
#define MEMBER(key, member, text) \
    JSON_FIELD(key, struct source_status, member), .description = (text)

static const char *const state_words[] = { "none",    "current", "running", "syncing",
                                           "waiting", "failing", NULL };
const struct json_type source_state_type = {
    JSON_WORD_TYPE(state_words),
    .description =
        "`running`: the caller may not read all its files, and does not see its progress. "
        "`waiting`: no gateway runs it. `failing`: it cannot be listed or stored."
};

static const char *const kind_words[] = { "progress", "failed", "left_out", "gone", "note", NULL };
static const struct json_type kind_type = { JSON_WORD_TYPE(kind_words) };
static const struct json_key note_keys[] = {
    { JSON_FIELD_AS("kind", struct follower_note, kind, kind_type),
      .description = "What happened." },
    { JSON_FIELD("path", struct follower_note, path), .description = "An id, or empty." },
    { JSON_FIELD("text", struct follower_note, text), .description = "The reason." },
};
const struct json_type source_note_type = { .name = "SourceNote",
                                            JSON_OBJECT_TYPE(struct follower_note, note_keys) };

static const struct json_key status_keys[] = {
    { MEMBER("collection", collection, "The collection that it fills.") },
    { MEMBER("name", name, "Its name.") },
    { JSON_FIELD_AS("settings", struct source_status, settings, json_raw_type),
      .description = "The settings that were given." },
    { MEMBER("gateway", gateway, "The gateway that runs it, or empty.") },
    { JSON_FIELD_AS("state", struct source_status, state, source_state_type) },
    { MEMBER("problem", of.problem, "Why it fails, or why this gateway cannot run it."),
      .if_empty = JSON_LEFT_OUT },
    { MEMBER("warning", warning, "Names a rule for readers that may be misspelt."),
      .if_empty = JSON_LEFT_OUT },
    { JSON_FIELD_AS("last_success", struct source_status, success_s, json_time_type),
      .if_empty = JSON_LEFT_OUT, .description = "When it was last listed and read in full." },
    { MEMBER("documents", of.documents, "How many are stored.") },
    { MEMBER("files", of.files_total, "The files of the current sync.") },
    { MEMBER("unread", unread, "How many of them are left.") },
    { MEMBER("bytes_done", of.bytes_done, "The size of the files that are read.") },
    { MEMBER("bytes_left", bytes_left, "The size of the unread files.") },
    { MEMBER("scans", of.scans, "Files that wait for OCR.") },
    { MEMBER("originals", of.originals, "Files whose originals are not stored yet.") },
    { MEMBER("stored", of.sums.stored, "Files stored since this gateway started.") },
    { MEMBER("removed", of.sums.removed, "Documents removed since then.") },
    { MEMBER("empty", of.sums.empty, "Files without text since then.") },
    { MEMBER("left_out", of.sums.left_out, "Files of unsupported types since then.") },
    { MEMBER("failed", of.failures, "Files and folders that fail now.") },
    { JSON_FIELD_LIST("failures", struct source_status, failures.list, failures.len,
                      source_note_type),
      .description = "Up to 1,000 failures at the gateway that runs it, and 16 at the others." },
};
const struct json_type source_status_type = { .name = "SourceStatus",
                                              JSON_OBJECT_TYPE(struct source_status, status_keys) };

/* The name of a file need not be UTF-8, but JSON must be. */
static const char *make_printable(char *text)
{
    if (text != NULL && !json_is_utf8(slice_from_str(text))) {
        for (unsigned char *at = (unsigned char *)text; *at != 0; at++) {
            *at = *at < 128 ? *at : '?';
        }
    }
    return text;
}

static void add_note(struct source_notes *n, enum ingest_event_kind kind, struct slice path,
                     struct slice text)
{
    if (ARRAY_RESERVE(n->arena, n->list, n->len, &n->cap, 1) != SHOAL_OK) {
        n->is_incomplete = true;
        return;
    }
    struct follower_note *note = &n->list[n->len++];
    note->kind = kind;
    note->path = make_printable(arena_strndup(n->arena, path.data, path.len));
    note->text = make_printable(arena_strndup(n->arena, text.data, text.len));
    n->is_incomplete |= note->path == NULL || note->text == NULL;
}

void source_notes_add(void *arg, const struct follower_note *note)
{
    add_note(arg, note->kind, slice_from_str(note->path), slice_from_str(note->text));
}

static void read_members(struct json_value v, struct source_status *out)
{
    struct json_value list;
    struct json_value item;
    for (size_t i = 0; i < source_status_type.keys_len; i++) {
        if (status_keys[i].type == &json_u64_type) {
            const uint64_t n = json_u64_or(v, status_keys[i].name, 0);
            memcpy((char *)out + status_keys[i].at, &n, sizeof(n));
        }
    }
    for (enum source_health state = SOURCE_CURRENT; state <= SOURCE_FAILING; state++) {
        out->state = json_has_string(v, "state", state_words[state]) ? state : out->state;
    }
    (void)json_copy_string(v, "gateway", out->gateway, sizeof(out->gateway));
    (void)json_copy_string(v, "problem", out->of.problem, sizeof(out->of.problem));
    (void)json_copy_string(v, "warning", out->warning, sizeof(out->warning));
    out->stages = json_u64_or(v, "stages", 0);
    out->of.is_away = json_is_true(v, "away");
    if (json_get(v, "failures", &list)) {
        for (struct json_iter it = json_iter(list); json_next(&it, NULL, &item);) {
            add_note(&out->failures, INGEST_FAILED, json_string_or(item, "path", ""),
                     json_string_or(item, "text", ""));
        }
    }
}

enum shoal_err source_status_read(const struct catalog_map *m, const struct catalog_record *source,
                                  uint64_t now_s, struct arena *arena, struct source_status *out)
{
    const size_t len = strcspn(source->name, "/");
    const struct catalog_record *r = catalog_records_find(m, SOURCE_STATUS_KIND,
                                                          slice_from_str(source->name));
    SCOPED(json_free) struct json_doc *doc = NULL;
    *out = (struct source_status){ .collection = slice_make(source->name, len),
                                   .name = slice_from_str(source->name + len + 1),
                                   .settings = source->value,
                                   .state = SOURCE_WAITING,
                                   .is_on_demand = source_is_on_demand(source),
                                   .failures.arena = arena };
    if (r == NULL) {
        return SHOAL_OK;
    }
    TRY(json_parse(r->value, &doc, NULL));
    const struct json_value v = json_root(doc);
    out->success_s = json_u64_or(v, "success", 0);
    if (json_u64_or(v, "revision", 0) == source->revision &&
        json_u64_or(v, "time", 0) + STALE_S > now_s) {
        read_members(v, out);
    }
    return out->failures.is_incomplete ? SHOAL_ENOMEM : SHOAL_OK;
}

void source_status_take(struct source_status *s, struct follower *f, size_t failures_max)
{
    follower_get_state(f, &s->of);
    s->failures.len = 0;
    if (s->of.failures > 0 && failures_max > 0) {
        follower_failures(f, failures_max, source_notes_add, &s->failures);
    }
    s->success_s = s->of.success_ns > 0 ? s->of.success_ns / NS_PER_S : s->success_s;
    s->unread = s->of.files_total - s->of.files_done;
    s->bytes_left = s->of.bytes_total - s->of.bytes_done;
    const bool is_done = s->of.has_looked && s->unread + s->of.scans + s->of.originals == 0;
    s->state = is_done ? SOURCE_CURRENT : SOURCE_SYNCING;
    s->state = make_printable(s->of.problem)[0] != '\0' ? SOURCE_FAILING : s->state;
}

void source_status_check_rules(struct source_status *s, struct follower *f, size_t unmatched)
{
    struct source_settings settings = { .rules_len = 0 };
    SCOPED(arena_release) struct arena arena = arena_make((size_t)RECORD_VALUE_MAX << 8);
    const bool is_read = source_settings_parse(s->settings, &arena, &settings, NULL) == SHOAL_OK;
    s->warning[0] = '\0';
    for (size_t i = 0; is_read && i < settings.rules_len && s->warning[0] == '\0'; i++) {
        const char *pattern = settings.rules[i].path + 1; /* It follows the anchor. */
        size_t len = strcspn(pattern, "*?[\\");
        while (len > 0 && pattern[len] != '\0' && pattern[len] != '/') {
            len--;
        }
        if (i + 1 == unmatched ||
            follower_lacks_path(f, line_strip(slice_make(pattern, len), "/"))) {
            (void)snprintf(s->warning, sizeof(s->warning),
                           "the rule for %.*s matches no file now; patterns begin within the "
                           "source's folder",
                           (int)utf8_cut(slice_from_str(pattern), PATTERN_SHOWN_MAX), pattern);
        }
    }
}

void source_status_print(const struct source_status *s, uint64_t revision, uint64_t now_s,
                         struct buf *out)
{
    struct source_status shared = *s;
    struct json_writer w;
    shared.settings = SLICE_LIT("null");
    for (;; shared.failures.len /= 2) {
        json_begin_body(&w, out, RECORD_VALUE_MAX);
        JSON_ADD(&w, KV("revision", revision), KV("time", now_s), KV("success", s->success_s),
                 KV("stages", s->stages), KV("away", s->of.is_away));
        json_type_write_members(&w, &source_status_type, &shared);
        json_end_object(&w);
        if (out->failed == SHOAL_OK || shared.failures.len == 0) {
            return;
        }
        buf_release(out);
    }
}

void source_status_observe(const struct source_status *s, const char *key, struct metrics *m)
{
    const struct metric_label label = { "source", key };
    if (s == NULL) {
        metrics_remove(m, &label);
        return;
    }
    const struct {
        const char *name, *help;
        uint64_t value;
    } gauges[] = {
        { "shoal_source_up", "1 if a gateway runs the source, and can list and store it.",
          s->state < SOURCE_WAITING },
        { "shoal_source_last_success_timestamp_seconds",
          "When the source was last listed and read in full.", s->success_s },
        { "shoal_source_documents", "Documents of the source.", s->of.documents },
        { "shoal_source_unread_files", "Files that wait to be read.", s->unread + s->of.scans },
        { "shoal_source_failed_files", "Files and folders that fail now.", s->of.failures },
    };
    for (size_t i = 0; i < sizeof(gauges) / sizeof(gauges[0]); i++) {
        const struct metric_desc desc = { gauges[i].name, gauges[i].help, &label, 1 };
        struct metric_gauge *gauge = NULL;
        (void)metrics_gauge(m, &desc, &gauge);
        metric_set(gauge, (double)gauges[i].value);
    }
}
