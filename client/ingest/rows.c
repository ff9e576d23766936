#include "client/ingest/rows.h"

#include "base/array.h"
#include "base/json/json_body.h"
#include "base/scan.h"
#include "base/scope.h"
#include "sync/template.h"

#define BYTE_ORDER_MARK "\xEF\xBB\xBF"
#define EXPIRY_FIELD "expires_at"

struct row_reading {
    const struct shoal_mirror *what;
    struct json_value common; /* the metadata of all rows */
    struct arena *arena;
    struct json_value row;
    const char *id, *text, *title, *link; /* Each is a field's name or a template. */
    bool has_null;                        /* The last template has met one. */
};

static bool is_template(const char *text)
{
    return strchr(text, '{') != NULL;
}

static enum shoal_err put_field(void *reading, struct slice name, struct buf *out,
                                struct errbuf *why)
{
    struct row_reading *r = reading;
    struct json_value v;
    struct slice text;
    if (!json_get_slice(r->row, name, &v)) {
        return err_set(why, SHOAL_EINVAL, "it has no field `%.*s`", (int)name.len, name.data);
    }
    if (json_kind(v) == JSON_NULL) {
        r->has_null = true;
        return SHOAL_OK;
    }
    return json_string(v, &text) ? buf_append_slice(out, text) : json_print(v, out);
}

static enum shoal_err keep(struct row_reading *r, const struct buf *text, const char **out)
{
    TRY(text->failed);
    TRY_ALLOC(*out = arena_strndup(r->arena, text->len > 0 ? text->data : "", text->len));
    return SHOAL_OK;
}

/* *out stays NULL if the value is blank. An id or a link that lacks a part is none either. */
static enum shoal_err fill(struct row_reading *r, const char *const *which, const char **out,
                           struct errbuf *why)
{
    SCOPED(buf_release) struct buf text = buf_make(r->arena->max);
    r->has_null = false;
    if (*which == NULL) {
        return SHOAL_OK;
    }
    TRY(is_template(*which) ? template_fill(*which, which == &r->link, put_field, r, &text, why)
                            : put_field(r, slice_from_str(*which), &text, why));
    if (text.len > 0 && memchr(text.data, '\0', text.len) != NULL) {
        return err_set(why, SHOAL_EINVAL, "`%s` has a NUL character", *which);
    }
    const bool lacks_part = r->has_null && (which == &r->id || which == &r->link);
    const bool is_blank = text.len == 0 || line_has_only(buf_slice(&text), " \t\r\n");
    return lacks_part || is_blank ? SHOAL_OK : keep(r, &text, out);
}

static bool is_in_text(const char *template, struct slice name)
{
    for (const char *at = strchr(template, '{'); at != NULL; at = strchr(at + 1, '{')) {
        if (slice_equal(name, slice_make(at + 1, strcspn(at + 1, "}")))) {
            return true;
        }
    }
    return false;
}

static bool is_metadata(const struct row_reading *r, struct slice name, struct json_value v)
{
    const char *const taken[] = { r->id, r->text, r->title, r->link, "readers", EXPIRY_FIELD };
    for (size_t i = 0; i < sizeof(taken) / sizeof(taken[0]); i++) {
        if (taken[i] != NULL && slice_is(name, taken[i])) {
            return false;
        }
    }
    return json_kind(v) != JSON_NULL && !is_in_text(r->text, name) &&
           !(slice_is(name, "metadata") && json_kind(v) == JSON_OBJECT);
}

/* Of equal names, that in the row's "metadata" wins, and the common one loses. */
static enum shoal_err make_metadata(struct row_reading *r, const char **out)
{
    SCOPED(buf_release) struct buf text = { 0 };
    struct json_writer w;
    struct json_value inner;
    struct json_value v;
    struct json_value other;
    struct slice name;
    const bool has_inner = json_get(r->row, "metadata", &inner) && json_kind(inner) == JSON_OBJECT;
    json_begin_body(&w, &text, r->arena->max);
    for (struct json_iter it = json_iter(has_inner ? inner : r->row);
         has_inner && json_next(&it, &name, &v);) {
        json_key_slice(&w, name);
        json_put_value(&w, v);
    }
    for (struct json_iter it = json_iter(r->row); json_next(&it, &name, &v);) {
        if (is_metadata(r, name, v) && !(has_inner && json_get_slice(inner, name, &other))) {
            json_key_slice(&w, name);
            json_put_value(&w, v);
        }
    }
    for (struct json_iter it = json_iter(r->common); json_next(&it, &name, &v);) {
        if (!(json_get_slice(r->row, name, &other) && is_metadata(r, name, other)) &&
            !(has_inner && json_get_slice(inner, name, &other))) {
            json_key_slice(&w, name);
            json_put_value(&w, v);
        }
    }
    json_end_object(&w);
    return text.len > strlen("{}") ? keep(r, &text, out) : text.failed;
}

static const char *if_there(const struct row_reading *r, const char *name)
{
    struct json_value v;
    return json_get(r->row, name, &v) ? name : NULL;
}

static enum shoal_err read_row(struct row_reading *r, struct slice line, struct shoal_document *out,
                               struct errbuf *why)
{
    const struct shoal_rows *rows = r->what->rows;
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(buf_release) struct buf readers = buf_make(r->arena->max);
    struct json_value v;
    TRY(json_parse(line, &doc, why));
    r->row = json_root(doc);
    if (json_kind(r->row) != JSON_OBJECT) {
        return err_set(why, SHOAL_EINVAL, "it is no object");
    }
    r->id = rows->id != NULL ? rows->id : "id";
    r->text = rows->text != NULL ? rows->text : "text";
    r->title = rows->title != NULL ? rows->title : if_there(r, "title");
    r->link = r->what->link != NULL ? r->what->link : if_there(r, "link");
    r->link = r->link != NULL ? r->link : if_there(r, "source");
    *out = (struct shoal_document){ .type = rows->type, .labels.readers = r->what->labels.readers };
    TRY(fill(r, &r->id, &out->id, why));
    TRY(fill(r, &r->text, &out->text, why));
    TRY(fill(r, &r->title, &out->fields.title, why));
    TRY(fill(r, &r->link, &out->fields.source, why));
    const char *expiry = if_there(r, EXPIRY_FIELD);
    TRY(fill(r, &expiry, &out->fields.expires_at, why));
    if (out->id == NULL || out->text == NULL) {
        return err_set(why, SHOAL_EINVAL, "its %s is blank; leave the row out to delete it",
                       out->id == NULL ? "id" : "text");
    }
    if (json_get(r->row, "readers", &v) && json_kind(v) != JSON_NULL) {
        TRY(json_print(v, &readers));
        TRY(keep(r, &readers, &out->labels.readers));
    }
    return make_metadata(r, &out->labels.metadata);
}

enum shoal_err rows_read(struct shoal_mirror *what, struct arena *arena, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *common = NULL;
    struct shoal_document *records = NULL;
    size_t cap = 0;
    struct slice text = slice_make(what->rows->lines, what->rows->len);
    text = line_from(text, line_begins(text, BYTE_ORDER_MARK) ? strlen(BYTE_ORDER_MARK) : 0);
    TRY(json_parse(slice_from_str(what->labels.metadata != NULL ? what->labels.metadata : "{}"),
                   &common, why));
    if (json_kind(json_root(common)) != JSON_OBJECT) {
        return err_set(why, SHOAL_EINVAL, "metadata: must be an object");
    }
    struct row_reading r = { .what = what, .common = json_root(common), .arena = arena };
    what->len = 0;
    for (struct text_lines l = lines_of(text); lines_next(&l);) {
        struct shoal_document record;
        if (line_is_blank(l.line)) {
            continue;
        }
        const enum shoal_err rc = read_row(&r, l.line, &record, why);
        TRY(rc == SHOAL_OK ? rc : err_prefix(why, rc, "row %zu", (size_t)l.number));
        TRY(ARRAY_PUSH(arena, records, what->len, &cap, record));
    }
    what->records = records;
    return SHOAL_OK;
}
