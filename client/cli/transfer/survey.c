#include "client/cli/transfer/survey.h"

#include "base/array.h"
#include "base/order.h"
#include "base/scan.h"
#include "client/cli/transfer/description.h"

#include <inttypes.h>
#include <stdlib.h>

#define SAMPLE_ROWS 1000u
#define SAMPLE_ROWS_MAX 100000u
/* A pipe's sample stays in memory. */
#define SAMPLE_WINDOW_MAX (64u << 20)
#define COLUMNS_MAX 20000u
#define PATH_BYTES_MAX (64u << 10)
#define DEPTH_MAX 8
#define SCRATCH_BYTES_MAX (512u << 20)

struct surveyor {
    struct row_survey *out;
    const struct row_reader *rows;
    const struct survey_wishes *wishes;
    struct arena *arena;
    struct arena scratch; /* of one row */
    struct buf path;
    uint64_t ids[SAMPLE_ROWS]; /* their hashes */
    size_t ids_len;
};

const struct survey_column *survey_find(const struct row_survey *s, struct slice path)
{
    for (struct hash_cursor c = hash_map_find(&s->by_path, hash_slice(path)); hash_map_next(&c);) {
        if (slice_equal(s->columns[c.position].source.path, path)) {
            return &s->columns[c.position];
        }
    }
    return NULL;
}

bool survey_is_bare_description(const struct row_reader *r)
{
    struct json_value v;
    return json_len(r->fields) == 1 && json_get(r->fields, DESCRIPTION_KEY, &v);
}

/* --- columns ---------------------------------------------------------------------------------- */

/* Gives NULL if there are too many. */
static enum shoal_err column_of(struct surveyor *s, struct slice path, bool is_nested,
                                struct survey_column **out)
{
    struct row_survey *all = s->out;
    const struct survey_column *found = survey_find(all, path);
    *out = found == NULL ? NULL : &all->columns[found - all->columns];
    if (found != NULL || all->columns_len == COLUMNS_MAX) {
        return SHOAL_OK;
    }
    TRY_ALLOC(path.data = arena_strndup(s->arena, path.len == 0 ? "" : path.data, path.len));
    TRY(hash_map_reserve(&all->by_path, 1));
    TRY(ARRAY_PUSH(s->arena, all->columns, all->columns_len, &all->columns_cap,
                   (struct survey_column){ .source.path = path, .is_nested = is_nested }));
    hash_map_add(&all->by_path, hash_slice(path), all->columns_len - 1);
    *out = &all->columns[all->columns_len - 1];
    return SHOAL_OK;
}

/* Counts the result of reading a cell as a vector. */
static enum shoal_err count_vector(struct surveyor *s, struct survey_column *c, enum shoal_err rc,
                                   const struct cell_vector *v, const struct errbuf *why)
{
    c->values += rc != SHOAL_ENOTFOUND;
    if (rc == SHOAL_EVALIDATION && c->fault == NULL) {
        TRY_ALLOC(c->fault = arena_strndup(s->arena, why->text, strlen(why->text)));
    }
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOMEM ? rc : SHOAL_OK;
    }
    if (c->vectors++ == 0) {
        c->first = *v;
        c->first.vector.values = c->first.vector.indices = NULL;
    }
    c->has_floats |= v->has_floats;
    c->varies |= v->vector.kind != c->first.vector.kind || v->vector.dim != c->first.vector.dim;
    return SHOAL_OK;
}

/* Its first thing behind any brackets is a number. One in quotes is refused with that cause. */
static bool looks_like_vector(struct json_value v)
{
    struct json_iter it = json_iter(v);
    struct slice text;
    double x = 0;
    if (json_string(v, &text)) {
        const struct slice inner = line_strip(text, "[{( \n");
        return inner.len > 0 && line_has_only(slice_make(line_trim(text).data, 1), "[{(") &&
               (char_is_digit(inner.data[0]) || inner.data[0] == '-' ||
                slice_begins(inner, "\"" CELL_INDICES "\""));
    }
    if (json_kind(v) == JSON_ARRAY && json_next(&it, NULL, &v)) {
        return json_f64(v, &x) || (json_kind(v) == JSON_ARRAY && looks_like_vector(v)) ||
               (json_string(v, &text) && slice_contains(text, ".") &&
                line_has_only(text, "0123456789.-e"));
    }
    return cell_is_sparse(v);
}

static enum shoal_err count_other(struct survey_column *c, struct json_value v)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct slice text;
    c->kinds |= 1U << json_kind(v);
    if (json_string(v, &text) && (slice_begins(text, "{") || slice_begins(text, "["))) {
        const enum shoal_err rc = json_parse(text, &doc, NULL);
        c->json_texts += rc == SHOAL_OK;
        return rc == SHOAL_ENOMEM ? rc : SHOAL_OK;
    }
    return SHOAL_OK;
}

static bool is_empty(struct json_value v)
{
    struct slice text;
    return json_kind(v) == JSON_NULL || (json_string(v, &text) && text.len == 0) ||
           (json_kind(v) == JSON_ARRAY && json_len(v) == 0);
}

static enum shoal_err visit_members(struct surveyor *s, struct json_value container,
                                    unsigned depth);

/* The value has the path s->path. */
static enum shoal_err visit(struct surveyor *s, struct json_value v, unsigned depth)
{
    struct survey_column *c = NULL;
    const bool may_be_vector = s->wishes->vectors_len == 0 && looks_like_vector(v);
    TRY(s->path.failed);
    TRY(depth == 0 || may_be_vector ? column_of(s, buf_slice(&s->path), depth > 0, &c) : SHOAL_OK);
    const bool is_counted = c != NULL && (size_t)(c - s->out->columns) >= s->wishes->vectors_len;
    TRY(is_counted ? count_other(c, v) : SHOAL_OK);
    if (is_counted && may_be_vector) {
        struct errbuf why = { 0 };
        struct cell_vector vector;
        return count_vector(s, c, cell_read_value(v, &s->scratch, &vector, &why), &vector, &why);
    }
    if (is_counted) {
        c->values += !is_empty(v);
    }
    /* Of a longer list, no element has the row's only vector. */
    const bool descends = json_kind(v) == JSON_OBJECT || json_len(v) == 1;
    return descends && depth < DEPTH_MAX ? visit_members(s, v, depth + 1) : SHOAL_OK;
}

static enum shoal_err visit_members(struct surveyor *s, struct json_value container, unsigned depth)
{
    char room[SLICE_DECIMAL_MAX];
    const size_t path_len = s->path.len;
    struct slice key;
    struct json_value v;
    for (struct json_iter it = json_iter(container); json_next(&it, &key, &v);) {
        if (depth > 0 || !slice_is(key, DESCRIPTION_KEY)) {
            (void)buf_append_str(&s->path, depth > 0 ? "." : "");
            (void)buf_append_slice(&s->path, cell_step(container, key, 0, room));
            TRY(visit(s, v, depth));
            s->path.len = path_len;
        }
    }
    return SHOAL_OK;
}

/* The wished columns come first. Without any, each array is a column, and two are a sparse one. */
static enum shoal_err add_known_columns(struct surveyor *s)
{
    const struct row_reader *r = s->rows;
    struct survey_column *c = NULL;
    for (size_t i = 0; i < s->wishes->vectors_len; i++) {
        TRY(column_of(s, s->wishes->vectors[i].path, false, &c));
        TRY_ALLOC(c);
        c->source = s->wishes->vectors[i];
        c->is_array = true;
    }
    for (size_t i = 0; s->wishes->vectors_len == 0 && i < r->arrays_len; i++) {
        struct slice path = r->arrays[i].name;
        const char *dot = memrchr(path.data, '.', path.len);
        const struct slice parent = slice_make(path.data,
                                               dot == NULL ? 0 : (size_t)(dot - path.data));
        size_t halves = 0;
        for (size_t k = 0; dot != NULL && k < r->arrays_len; k++) {
            struct slice rest;
            halves += cell_path_enters(r->arrays[k].name, parent, &rest) &&
                      line_is_one_of(rest, CELL_INDICES " " CELL_VALUES);
        }
        if (halves == 2 &&
            line_is_one_of(line_from(path, parent.len + 1), CELL_INDICES " " CELL_VALUES)) {
            path = parent;
        }
        TRY(column_of(s, path, false, &c));
        TRY_ALLOC(c);
        c->is_array = true;
        c->kinds = 1U << JSON_ARRAY;
    }
    return SHOAL_OK;
}

/* --- rows ------------------------------------------------------------------------------------- */

static enum shoal_err find_id(struct surveyor *s)
{
    struct slice path = slice_from_str(s->wishes->id);
    struct json_value v;
    if (s->wishes->id == NULL ? rows_find_id(s->rows->fields, &path, &v)
                              : path.len > 0 && cell_find(s->rows->fields, path, &v)) {
        TRY_ALLOC(path.data = arena_strndup(s->arena, path.data, path.len));
        s->out->id = path;
    }
    return SHOAL_OK;
}

static enum shoal_err note_id(struct surveyor *s)
{
    SCOPED(buf_release) struct buf text = buf_make(TRANSFER_LINE_MAX);
    struct json_value v;
    TRY(s->out->id.len == 0 ? find_id(s) : SHOAL_OK);
    if (s->out->id.len == 0 || s->ids_len == SAMPLE_ROWS ||
        !cell_find(s->rows->fields, s->out->id, &v)) {
        return SHOAL_OK;
    }
    TRY(json_print(v, &text));
    if (json_get(s->rows->fields, TRANSFER_SHARD_KEY, &v)) {
        (void)buf_append_char(&text, ' ');
        TRY(json_print(v, &text));
    }
    s->ids[s->ids_len++] = hash_slice(buf_slice(&text));
    return SHOAL_OK;
}

static enum shoal_err take_row(struct surveyor *s)
{
    struct row_survey *out = s->out;
    struct json_value v;
    if (out->rows == 0 && json_get(s->rows->fields, DESCRIPTION_KEY, &v) &&
        json_kind(v) == JSON_OBJECT) {
        SCOPED(buf_release) struct buf text = buf_make(DESCRIPTION_BYTES_MAX);
        TRY(json_print(v, &text));
        TRY(buf_keep(&text, s->arena, &out->description));
    }
    if (survey_is_bare_description(s->rows)) {
        return SHOAL_OK;
    }
    out->rows++;
    arena_reset(&s->scratch);
    for (size_t i = 0; i < out->columns_len && out->columns[i].is_array; i++) {
        struct errbuf why = { 0 };
        struct cell_vector vector;
        struct survey_column *c = &out->columns[i];
        TRY(count_vector(s, c, cell_read_vector(s->rows, &c->source, &s->scratch, &vector, &why),
                         &vector, &why));
    }
    out->has_named_vectors |= json_get(s->rows->fields, TRANSFER_VECTOR, &v) &&
                              json_kind(v) == JSON_OBJECT && !cell_is_sparse(v);
    TRY(visit_members(s, s->rows->fields, 0));
    return note_id(s);
}

/* An export says what it has, so one row is enough to list its columns. */
static bool has_seen_enough(const struct surveyor *s, const struct input *input, uint64_t read)
{
    const struct row_survey *out = s->out;
    if (read >= SAMPLE_ROWS_MAX || (input->stream != NULL && input->at > SAMPLE_WINDOW_MAX) ||
        (out->description.len > 0 && out->rows > 0 && s->wishes->vectors_len == 0)) {
        return true;
    }
    bool has_vectors = false;
    for (size_t i = 0; read >= SAMPLE_ROWS && i < out->columns_len; i++) {
        const struct survey_column *c = &out->columns[i];
        if (c->is_array && c->values == 0) {
            return false;
        }
        has_vectors |= c->vectors > 0;
    }
    return has_vectors;
}

static enum shoal_err read_sample(struct surveyor *s, struct row_reader *r,
                                  const struct input *input, struct errbuf *why)
{
    struct errbuf first_wrong = { 0 };
    for (uint64_t read = 0; !has_seen_enough(s, input, read); read++) {
        struct errbuf cause = { 0 };
        const enum shoal_err rc = r->next(r, &cause);
        if (rc == SHOAL_ENOTFOUND) {
            break;
        }
        if (rc == SHOAL_OK) {
            TRY(take_row(s));
        } else if (rc != SHOAL_EVALIDATION) {
            return err_set(why, rc, "%s %" PRIu64 ": %s", r->unit, r->number, err_why(&cause, rc));
        } else if (first_wrong.text[0] == '\0') {
            (void)err_set(&first_wrong, rc, "%s %" PRIu64 ": %s", r->unit, r->number,
                          err_why(&cause, rc));
        }
    }
    return s->out->rows > 0 || first_wrong.text[0] == '\0'
               ? SHOAL_OK
               : err_set(why, SHOAL_EVALIDATION, "%s", first_wrong.text);
}

static void surveyor_release(struct surveyor *s)
{
    arena_release(&s->scratch);
    buf_release(&s->path);
}
SCOPE_VALUE(struct surveyor, surveyor_release);

enum shoal_err survey_run(struct row_reader *r, const struct input *input,
                          const struct survey_wishes *wishes, struct arena *arena,
                          struct row_survey *out, struct errbuf *why)
{
    SCOPED(surveyor_release)
    struct surveyor s = { .out = out,
                          .rows = r,
                          .wishes = wishes,
                          .arena = arena,
                          .scratch = arena_make(SCRATCH_BYTES_MAX),
                          .path = buf_make(PATH_BYTES_MAX) };
    *out = (struct row_survey){ .description = r->description };
    TRY(hash_map_init(&out->by_path, arena, 1));
    TRY(add_known_columns(&s));
    TRY(read_sample(&s, r, input, why));
    if (wishes->id != NULL && wishes->id[0] != '\0' && out->id.len == 0 && out->rows > 0) {
        return err_set(why, SHOAL_EINVAL, "--id: the first rows have no column %s", wishes->id);
    }
    qsort(s.ids, s.ids_len, sizeof(s.ids[0]), order_u64);
    for (size_t i = 1; i < s.ids_len; i++) {
        out->repeats_ids |= s.ids[i] == s.ids[i - 1];
    }
    return SHOAL_OK;
}
