#include "rag/source/source_settings.h"

#include "base/glob.h"
#include "query/readers.h"
#include "sync/address.h"

#include <ctype.h>

#define ITEMS_MAX 4096
#define REUSED_MAX 4 /* as put_documents */
#define INTERVAL_S_MAX (30U * 24 * 3600)
#define TEXT(key, s, member) JSON_FIELD(key, s, member), .take = take_line
#define LINES(key, member) \
    JSON_FIELD_AS(key, struct source_settings, member, texts_type), .take = take_lines

static enum shoal_err take_line(struct json_reader *r, struct json_value v, void *out)
{
    struct slice text = { 0 };
    bool fits = json_string(v, &text) && text.len > 0;
    for (size_t i = 0; fits && i < text.len; i++) {
        fits = !iscntrl((unsigned char)text.data[i]);
    }
    if (!fits) {
        return err_set(r->why, SHOAL_EINVAL, "must be a text without control characters");
    }
    *(const char **)out = arena_strndup(r->arena, text.data, text.len);
    return *(const char **)out == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

static const struct json_type texts_type = { .items = &json_str_type };

static enum shoal_err join(struct json_reader *r, struct json_value v, size_t max, char end,
                           void *out)
{
    const struct json_list list = { "texts", max, sizeof(char *), take_line };
    void *items = NULL;
    size_t len = 0;
    enum shoal_err rc = json_read_list(r, v, &list, &items, &len);
    if (rc != SHOAL_OK || len == 0) {
        return rc;
    }
    struct buf text;
    struct slice lines = { 0 };
    buf_init(&text, RECORD_VALUE_MAX);
    for (size_t i = 0; i < len; i++) {
        (void)buf_printf(&text, "%s%c", ((const char **)items)[i], end);
    }
    rc = buf_keep(&text, r->arena, &lines);
    *(const char **)out = lines.data;
    return rc;
}

static enum shoal_err take_lines(struct json_reader *r, struct json_value v, void *out)
{
    return join(r, v, ITEMS_MAX, '\n', out);
}

static enum shoal_err take_collections(struct json_reader *r, struct json_value v, void *out)
{
    return join(r, v, REUSED_MAX, '/', out);
}

static const struct json_key path_keys[] = {
    { TEXT("path", struct source_path, path), .required = true,
      .description = "A folder or a file below the address." },
    { TEXT("name", struct source_path, name), .required = true,
      .description = "The name that replaces the path in ids." },
};
static const struct json_type named_path_type = { JSON_OBJECT_TYPE(struct source_path, path_keys) };
static const struct json_type *const path_forms[] = { &json_str_type, &named_path_type, NULL };
static const struct json_type path_type = { .any_of = path_forms };
static const struct json_type paths_type = { .items = &path_type };

static enum shoal_err take_path(struct json_reader *r, struct json_value v, void *out)
{
    struct source_path *p = out;
    if (json_kind(v) == JSON_OBJECT) {
        return JSON_READ_CLOSED(r, v, path_keys, p);
    }
    const enum shoal_err rc = take_line(r, v, (void *)&p->path);
    p->name = p->path;
    return rc;
}

static enum shoal_err take_paths(struct json_reader *r, struct json_value v, void *out)
{
    static const struct json_list list = { "paths", ITEMS_MAX, sizeof(struct source_path),
                                           take_path };
    struct source_settings *s = out;
    return json_read_list(r, v, &list, (void **)&s->paths, &s->paths_len);
}

static enum shoal_err take_readers(struct json_reader *r, struct json_value v, void *out)
{
    struct slice word;
    const bool is_open = json_string(v, &word) && slice_is(word, "everybody");
    const enum shoal_err rc = is_open ? SHOAL_OK : readers_check(v, r->why);
    return rc == SHOAL_OK ? json_keep(r, v, out) : rc;
}

static const struct json_type readers_type = {
    .schema = "{\"anyOf\":[{\"type\":\"array\",\"items\":{\"type\":\"string\"}},"
              "{\"enum\":[\"everybody\"]}]}"
};
static const struct json_key rule_keys[] = {
    { TEXT("path", struct source_rule, path), .required = true,
      .description = "A pattern as in .gitignore, but always from the top of the source." },
    { JSON_FIELD_AS("readers", struct source_rule, readers, readers_type), .take = take_readers,
      .required = true,
      .description = "Names such as `user:ada` and `group:sales`, or `everybody`." },
};
static const struct json_type rule_type = { JSON_OBJECT_TYPE(struct source_rule, rule_keys) };
static const struct json_type rules_type = { .items = &rule_type };

/* A pattern is anchored, so that a rule for "public" does not open "hr/public". */
static enum shoal_err take_rule(struct json_reader *r, struct json_value v, void *out)
{
    struct source_rule *rule = out;
    struct buf text;
    struct slice anchored = { 0 };
    TRY(JSON_READ_CLOSED(r, v, rule_keys, rule));
    const char *path = rule->path + strspn(rule->path, "/");
    if (path[0] == '!' || strncmp(path, "./", 2) == 0 || strlen(path) > GLOB_BYTES_MAX) {
        return err_set(r->why, SHOAL_EINVAL,
                       "path: must have at most %d bytes, and not begin with \"!\" or \"./\"",
                       GLOB_BYTES_MAX);
    }
    buf_init(&text, RECORD_VALUE_MAX);
    (void)buf_printf(&text, "/%s", path[0] == '\0' ? "*" : path);
    const enum shoal_err rc = buf_keep(&text, r->arena, &anchored);
    rule->path = anchored.data;
    return rc;
}

static enum shoal_err take_rules(struct json_reader *r, struct json_value v, void *out)
{
    static const struct json_list list = { "rules", ITEMS_MAX, sizeof(struct source_rule),
                                           take_rule };
    struct source_settings *s = out;
    s->has_rules = true;
    return json_read_list(r, v, &list, (void **)&s->rules, &s->rules_len);
}

static const struct json_key settings_keys[] = {
    { TEXT("address", struct source_settings, address), .required = true,
      .description = "`/FOLDER`, `s3://BUCKET/PREFIX` or `rclone:REMOTE:PATH`." },
    { LINES("include", include), .description = "Only files that match are read." },
    { LINES("exclude", exclude), .description = "Files that match are skipped." },
    { JSON_BY("readers", take_rules), .type = &rules_type,
      .description = "The last rule that matches a file gives its readers. If none does, it has "
                     "no reader." },
    { TEXT("tenant", struct source_settings, tenant),
      .description = "The tenant that owns the documents." },
    { TEXT("ocr", struct source_settings, ocr),
      .description = "The languages of scans, `auto` or `off`." },
    { TEXT("encoding", struct source_settings, encoding),
      .description = "The encoding of files that are not UTF-8 and declare none. By default it is "
                     "guessed." },
    { JSON_FIELD_OPT("originals", struct source_settings, originals),
      .description = "The collection also keeps the files." },
    { JSON_FIELD_OPT("tracked", struct source_settings, reads_tracked),
      .description = "The files of a folder that Git tracks are read even if they are hidden or a "
                     ".gitignore matches them, and secret files are skipped." },
    { JSON_FIELD_OPT("interval_seconds", struct source_settings, interval_s), .min = 1,
      .max = INTERVAL_S_MAX, .description = "The time between two listings." },
    { JSON_FIELD_OPT("mirror", struct source_settings, mirror),
      .description = "All other documents of the collection are deleted." },
    { JSON_BY("paths", take_paths), .type = &paths_type,
      .description = "A mirror of a folder has only these, and its ids begin with them." },
    { JSON_FIELD_OPT("anonymous", struct source_settings, is_anonymous),
      .description = "With `paths` and `on_demand`: the documents have no `source`, and so do not "
                     "tell where the folder lies." },
    { JSON_FIELD_OPT("escaped", struct source_settings, is_escaped),
      .description = "`paths` and their address are percent-encoded, so they may have any bytes." },
    { JSON_FIELD_AS("reuse_from", struct source_settings, reuse_from, texts_type),
      .take = take_collections,
      .description = "Up to four collections, whose vectors and scans are used where they fit." },
    { JSON_FIELD_OPT("on_demand", struct source_settings, on_demand),
      .description = "For a single server: after each start the source is idle until it is used." },
};

static enum shoal_err take_settings(struct json_reader *r, struct json_value v, void *out)
{
    struct source_settings *s = out;
    struct json_value given;
    TRY(JSON_READ_CLOSED(r, v, settings_keys, s));
    if (s->paths_len > 0 && (!s->mirror || s->address[0] != '/')) {
        return err_set(r->why, SHOAL_EINVAL, "paths: only for a mirror of a folder; use include");
    }
    if (s->is_anonymous && (s->paths_len == 0 || !s->on_demand || s->has_rules)) {
        return err_set(r->why, SHOAL_EINVAL,
                       "anonymous: only with paths and on_demand, and without readers");
    }
    if (s->reads_tracked && s->address[0] != '/') {
        return err_set(r->why, SHOAL_EINVAL, "tracked: only for a folder");
    }
    /* Only the commands on folders send these three. They do not send `tracked`, so that commands
     * of several releases agree on the record. */
    if (s->mirror && s->on_demand && s->is_escaped && !json_given(v, "tracked", &given)) {
        s->reads_tracked = true;
    }
    if (s->is_escaped) {
        if (s->paths_len == 0) {
            return err_set(r->why, SHOAL_EINVAL, "escaped: only with paths");
        }
        address_unescape((char *)s->address);
        for (size_t i = 0; i < s->paths_len; i++) {
            address_unescape((char *)s->paths[i].path);
        }
    }
    return json_keep(r, v, &s->json);
}

const struct json_type source_settings_type = {
    JSON_OBJECT_TYPE(struct source_settings, settings_keys), .take = take_settings
};

enum shoal_err source_settings_parse(struct slice json, struct arena *arena,
                                     struct source_settings *out, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_reader r = { .arena = arena, .why = why };
    TRY(json_parse(json, &doc, why));
    return json_type_read(&r, &source_settings_type, json_root(doc), out);
}
