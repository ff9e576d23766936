/* Choosing a mapping, and telling the user of it. */
#include "client/cli/transfer/mapping.h"

#include "base/array.h"
#include "base/scan.h"

#include <inttypes.h>

#define LISTED_COLUMNS_MAX 12
#define LIST_BYTES_MAX (1u << 20)

/* --- options ---------------------------------------------------------------------------------- */

/* [NAME=]PATH[:TYPE] */
static void read_wish(struct slice text, struct cell_source *source, struct slice *name)
{
    const char *colon = memrchr(text.data, ':', text.len);
    const size_t before = colon == NULL ? text.len : (size_t)(colon - text.data);
    source->type = number_type_named(line_from(text, before + 1));
    source->has_bytes = source->type != NUMBER_TYPES;
    text.len = source->has_bytes ? before : text.len;
    if (slice_contains(text, "=")) {
        *name = line_take(&text, '=');
    }
    source->path = text;
}

enum shoal_err mapping_read_wishes(const struct config *options, struct mapping_wishes *out,
                                   struct errbuf *why)
{
    *out = (struct mapping_wishes){
        .survey = { .id = config_string(options, "id"), .vectors = out->sources },
        .vector_name = config_string(options, "vector-name"),
    };
    const char *list = config_string(options, "vector");
    out->takes_no_vector = list != NULL && list[0] == '\0';
    for (struct slice rest = slice_from_str(list); rest.len > 0;) {
        const size_t i = out->survey.vectors_len++;
        if (i == TRANSFER_VECTORS_MAX) {
            return err_set(why, SHOAL_EINVAL, "--vector: over %d columns", TRANSFER_VECTORS_MAX);
        }
        read_wish(line_trim(line_take(&rest, ',')), &out->sources[i], &out->names[i]);
        for (size_t k = 0; k < i; k++) {
            if (slice_equal(out->sources[k].path, out->sources[i].path)) {
                return err_set(why, SHOAL_EINVAL, "--vector names a column twice");
            }
        }
    }
    return SHOAL_OK;
}

/* --- vectors ---------------------------------------------------------------------------------- */

struct chooser {
    const struct mapping_request *request;
    struct arena *arena;
    struct mapping *out;
    struct errbuf *why;
};

static enum shoal_err add_vector(struct chooser *c, struct cell_source source,
                                 struct described_vector described)
{
    struct mapping *m = c->out;
    for (size_t i = 0; i < m->vectors_len; i++) {
        if (slice_equal(m->vectors[i].described.name, described.name)) {
            return m->takes_named_vectors
                       ? SHOAL_OK
                       : err_set(c->why, SHOAL_EINVAL, "two columns would be the vector \"%.*s\"",
                                 SLICE_ARGS(described.name));
        }
    }
    TRY(m->vectors_len < TRANSFER_VECTORS_MAX ? SHOAL_OK : SHOAL_ETOOBIG);
    TRY_ALLOC(source.path.data = arena_strndup(c->arena, source.path.data, source.path.len));
    TRY_ALLOC(
        described.name.data = arena_strndup(c->arena, described.name.data, described.name.len));
    return ARRAY_PUSH(c->arena, m->vectors, m->vectors_len, NULL,
                      (struct mapped_vector){ source, described });
}

/* A column's only vector has no name, unless it is sparse, or the collection gives it one. */
static struct slice name_only_vector(const struct chooser *c, const struct survey_column *column)
{
    const struct export_description *collection = c->request->collection;
    const struct slice path = column->source.path;
    const struct described_vector *fit = NULL;
    size_t fits = 0;
    if (c->request->wishes->vector_name != NULL) {
        return slice_from_str(c->request->wishes->vector_name);
    }
    for (size_t i = 0; collection != NULL && i < collection->vectors_len; i++) {
        const struct described_vector *v = &collection->vectors[i];
        if (slice_equal(v->name, path)) {
            return path;
        }
        if (v->kind == column->first.vector.kind) {
            fit = v;
            fits++;
        }
    }
    if (fits == 1) {
        return fit->name;
    }
    return column->first.vector.kind == SHOAL_SPARSE ? path : SLICE_LIT("");
}

/* Appends the path at which an export has this vector. */
static enum shoal_err print_exported_path(const struct described_vector *v, struct buf *out)
{
    return v->column.len > 0
               ? buf_append_slice(out, v->column)
               : buf_printf(out, TRANSFER_VECTOR "%s%s", v->name.len > 0 ? "." : "", v->name.data);
}

/* A vector of an export keeps its settings also if the user names its column. */
static enum shoal_err inherit_settings(const struct export_description *file, struct slice path,
                                       struct described_vector *v)
{
    for (size_t i = 0; file != NULL && i < file->vectors_len; i++) {
        SCOPED(buf_release) struct buf exported = buf_make(LIST_BYTES_MAX);
        const struct described_vector *own = &file->vectors[i];
        TRY(print_exported_path(own, &exported));
        if (own->kind == v->kind &&
            (file->vectors_len == 1 || slice_equal(buf_slice(&exported), path))) {
            v->distance = own->distance;
            v->datatype = own->datatype;
            v->others = own->others;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err add_column(struct chooser *c, const struct survey_column *column,
                                 struct slice name)
{
    const struct slice path = column->source.path;
    const struct export_description *collection = c->request->collection;
    const struct described_vector *known = collection == NULL ? NULL
                                                              : description_find(collection, name);
    struct described_vector v = { .name = name,
                                  .kind = column->first.vector.kind,
                                  .dim = column->first.vector.dim };
    if (column->vectors == 0 && (known == NULL || column->kinds == 0 || column->values > 0)) {
        return err_set(c->why, SHOAL_EINVAL, "the first rows have no vector in the column %.*s%s%s",
                       SLICE_ARGS(path), column->fault != NULL ? ": " : "",
                       column->fault != NULL ? column->fault : "");
    }
    if (column->first.is_bytes && !column->source.has_bytes &&
        (known == NULL || known->dim != v.dim)) {
        return err_set(c->why, SHOAL_EINVAL,
                       "the column %.*s has %" PRIu32 " bytes, which may be the parts of wider "
                       "numbers; say which by --vector %.*s:TYPE, with uint8, int8, float16, "
                       "bfloat16 or float32",
                       SLICE_ARGS(path), v.dim, SLICE_ARGS(path));
    }
    /* The import stops at the first row that differs from the collection. */
    if (known != NULL && (column->vectors == 0 || column->varies)) {
        v.kind = known->kind;
        v.dim = known->dim;
    }
    TRY(inherit_settings(c->request->file, path, &v));
    return add_vector(c, column->source, v);
}

static enum shoal_err choose_wished(struct chooser *c)
{
    const struct mapping_wishes *wishes = c->request->wishes;
    for (size_t i = 0; i < wishes->survey.vectors_len; i++) {
        const struct survey_column *column = &c->request->survey->columns[i];
        const struct slice usual = wishes->survey.vectors_len == 1 ? name_only_vector(c, column)
                                                                   : column->source.path;
        TRY(add_column(c, column, wishes->names[i].data != NULL ? wishes->names[i] : usual));
    }
    return SHOAL_OK;
}

static enum shoal_err choose_exported(struct chooser *c)
{
    const struct export_description *file = c->request->file;
    for (const struct described_vector *v = file->vectors; v < file->vectors + file->vectors_len;
         v++) {
        SCOPED(buf_release) struct buf path = buf_make(LIST_BYTES_MAX);
        TRY(print_exported_path(v, &path));
        /* Programs that change a table keep its metadata. */
        if (v->column.len > 0 && survey_find(c->request->survey, v->column) == NULL) {
            return err_set(
                c->why, SHOAL_EINVAL,
                "it has lost the column %.*s since its export; name the vectors by --vector",
                SLICE_ARGS(v->column));
        }
        TRY(add_vector(c, (struct cell_source){ .path = buf_slice(&path) }, *v));
    }
    return SHOAL_OK;
}

/* Takes the column `vector`, those within it, and those with the name of a wanted vector. */
static enum shoal_err choose_by_name(struct chooser *c)
{
    const struct row_survey *survey = c->request->survey;
    const struct export_description *collection = c->request->collection;
    const char *wanted = c->request->wishes->vector_name;
    const struct survey_column *named = wanted == NULL
                                            ? NULL
                                            : survey_find(survey, slice_from_str(wanted));
    if (named != NULL && named->vectors > 0) {
        return add_column(c, named, named->source.path);
    }
    for (size_t i = 0; i < survey->columns_len; i++) {
        const struct survey_column *column = &survey->columns[i];
        const struct slice path = column->source.path;
        struct slice name;
        if (column->vectors == 0 && !(column->is_array && collection != NULL)) {
            continue;
        }
        if (collection != NULL && path.len > 0 && description_find(collection, path) != NULL) {
            TRY(add_column(c, column, path));
        } else if (cell_path_enters(path, SLICE_LIT(TRANSFER_VECTOR), &name)) {
            TRY(add_column(c, column, name));
        } else if (slice_is(path, TRANSFER_VECTOR)) {
            TRY(add_column(c, column, name_only_vector(c, column)));
        }
    }
    return SHOAL_OK;
}

static bool is_candidate(const struct survey_column *column)
{
    return column->vectors > 0 && column->fault == NULL && column->vectors == column->values &&
           !column->varies && (column->has_floats || column->first.is_bytes);
}

static void word_column(const struct survey_column *column, struct buf *out)
{
    const struct point_vector *v = &column->first.vector;
    (void)buf_printf(out, "%s%.*s (", out->len > 0 ? ", " : "", SLICE_ARGS(column->source.path));
    if (column->fault != NULL) {
        (void)buf_append_str(out, column->fault);
    } else if (column->varies || column->vectors < column->values) {
        (void)buf_append_str(out, "its rows differ in kind or length");
    } else if (v->kind == SHOAL_SPARSE) {
        (void)buf_append_str(out, "sparse");
    } else {
        (void)buf_printf(out, "%s%" PRIu32 " %s", v->kind == SHOAL_MULTI ? "rows of " : "", v->dim,
                         column->has_floats ? "floats" : "integers");
    }
    (void)buf_append_char(out, ')');
}

static enum shoal_err refuse_columns(const struct chooser *c, size_t candidates)
{
    SCOPED(buf_release) struct buf list = buf_make(LIST_BYTES_MAX);
    const struct row_survey *survey = c->request->survey;
    size_t listed = 0;
    for (size_t i = 0; i < survey->columns_len && listed < LISTED_COLUMNS_MAX; i++) {
        const struct survey_column *column = &survey->columns[i];
        if (candidates > 1 ? is_candidate(column) : column->vectors > 0 || column->fault != NULL) {
            word_column(column, &list);
            listed++;
        }
    }
    if (listed > 0) {
        return err_set(c->why, SHOAL_EINVAL, "%s; name one or more by --vector: %s",
                       candidates > 1 ? "several columns may be the vector"
                                      : "no column has floats of one length",
                       buf_cstr(&list) != NULL ? list.data : "");
    }
    for (size_t i = 0; i < survey->columns_len && i < LISTED_COLUMNS_MAX; i++) {
        (void)buf_printf(&list, "%s%.*s", i > 0 ? ", " : "",
                         SLICE_ARGS(survey->columns[i].source.path));
    }
    return err_set(c->why, SHOAL_EINVAL,
                   "no column has vectors. Texts are stored by `shoal ingest`; --vector takes "
                   "FIRST..LAST for a number in each column, and COLUMN:float32 for bytes or "
                   "base64. The columns are: %s%s",
                   buf_cstr(&list) != NULL ? list.data : "",
                   survey->columns_len > LISTED_COLUMNS_MAX ? ", .." : "");
}

/* Among several candidates a dense one wins, and then one that fits the collection. */
static int rank_candidate(const struct chooser *c, const struct survey_column *column)
{
    const struct export_description *collection = c->request->collection;
    if (!is_candidate(column)) {
        return 0;
    }
    const struct described_vector *known =
        collection == NULL ? NULL : description_find(collection, name_only_vector(c, column));
    const bool fits = known != NULL && known->dim == column->first.vector.dim;
    return 1 + (column->first.vector.kind == SHOAL_DENSE ? 2 : 0) + (fits ? 1 : 0);
}

static enum shoal_err choose_by_type(struct chooser *c)
{
    const struct row_survey *survey = c->request->survey;
    const struct survey_column *best = NULL;
    int best_rank = 1;
    size_t candidates = 0;
    for (size_t i = 0; i < survey->columns_len; i++) {
        const int rank = rank_candidate(c, &survey->columns[i]);
        if (rank >= best_rank) {
            candidates = rank > best_rank ? 1 : candidates + 1;
            best = &survey->columns[i];
            best_rank = rank;
        }
    }
    if (candidates == 1) {
        return add_column(c, best, name_only_vector(c, best));
    }
    const struct export_description *collection = c->request->collection;
    return collection != NULL && collection->vectors_len == 0 ? SHOAL_OK
                                                              : refuse_columns(c, candidates);
}

/* A sparse vector that is found by its name is not the one that the collection is searched by. */
static bool lacks_main_vector(const struct chooser *c)
{
    const struct export_description *collection = c->request->collection;
    const struct mapping *m = c->out;
    size_t candidates = 0;
    for (size_t i = 0; i < m->vectors_len; i++) {
        if (m->vectors[i].described.kind != SHOAL_SPARSE) {
            return false;
        }
    }
    for (size_t i = 0; i < c->request->survey->columns_len; i++) {
        const struct survey_column *column = &c->request->survey->columns[i];
        candidates += is_candidate(column) && column->first.vector.kind == SHOAL_DENSE;
    }
    return m->vectors_len == 0 ||
           (candidates > 0 && collection != NULL && description_only_dense(collection) != NULL);
}

static enum shoal_err choose_vectors(struct chooser *c)
{
    const struct mapping_request *q = c->request;
    if (q->wishes->survey.vectors_len > 0 || q->wishes->takes_no_vector) {
        return choose_wished(c);
    }
    c->out->takes_named_vectors = true;
    if (q->file != NULL) {
        return choose_exported(c);
    }
    if (q->survey->rows == 0) {
        return q->collection != NULL
                   ? SHOAL_OK
                   : err_set(c->why, SHOAL_EINVAL, "it has no rows to make a collection for");
    }
    c->out->takes_named_vectors = q->survey->has_named_vectors;
    TRY(choose_by_name(c));
    TRY(!q->survey->has_named_vectors && lacks_main_vector(c) ? choose_by_type(c) : SHOAL_OK);
    c->out->takes_named_vectors |= c->out->vectors_len > 0 &&
                                   slice_is(c->out->vectors[0].source.path, TRANSFER_VECTOR);
    return SHOAL_OK;
}

/* --- the mapping ------------------------------------------------------------------------------ */

static bool has_vector_at(const struct mapping *m, struct slice path)
{
    for (size_t i = 0; i < m->vectors_len; i++) {
        if (slice_equal(m->vectors[i].source.path, path)) {
            return true;
        }
    }
    return m->takes_named_vectors && slice_is(path, TRANSFER_VECTOR);
}

static enum shoal_err choose_json_columns(struct chooser *c)
{
    const struct row_survey *survey = c->request->survey;
    struct mapping *m = c->out;
    for (size_t i = 0; i < survey->columns_len; i++) {
        const struct survey_column *column = &survey->columns[i];
        struct slice path = column->source.path;
        if ((c->request->rows->has_json_in_texts || slice_is(path, TRANSFER_PAYLOAD)) &&
            !column->is_nested && column->json_texts > 0 && column->json_texts >= column->values &&
            !has_vector_at(m, path)) {
            TRY_ALLOC(path.data = arena_strndup(c->arena, path.data, path.len));
            TRY(ARRAY_PUSH(c->arena, m->json_columns, m->json_columns_len, NULL, path));
        }
    }
    return SHOAL_OK;
}

enum shoal_err mapping_choose(const struct mapping_request *request, struct arena *arena,
                              struct mapping *out, struct errbuf *why)
{
    struct chooser c = { request, arena, out, why };
    const struct row_survey *survey = request->survey;
    const struct export_description *sharded = request->collection != NULL ? request->collection
                                                                           : request->file;
    *out = (struct mapping){ .id = slice_make("", survey->id.len),
                             .counts_rows = request->is_matrix,
                             .needs_distinct_ids = survey->id.len > 0 && request->file == NULL &&
                                                   request->wishes->survey.id == NULL,
                             .takes_shard_key = sharded != NULL && sharded->has_shard_keys };
    if (survey->id.len > 0) {
        TRY_ALLOC(out->id.data = arena_strndup(arena, survey->id.data, survey->id.len));
    }
    TRY(choose_vectors(&c));
    if (survey->repeats_ids && request->wishes->survey.id == NULL) {
        return err_set(why, SHOAL_EINVAL,
                       "several rows have the same %s, and would replace "
                       "each other. " MAPPING_ID_ADVICE,
                       out->id.data, out->id.data);
    }
    return choose_json_columns(&c);
}

/* --- words ------------------------------------------------------------------------------------ */

bool mapping_is_json_column(const struct mapping *m, struct slice path)
{
    for (size_t i = 0; i < m->json_columns_len; i++) {
        if (slice_equal(m->json_columns[i], path)) {
            return true;
        }
    }
    return false;
}

static const char *word_kinds(unsigned kinds)
{
    const unsigned numbers = 1U << JSON_U64 | 1U << JSON_I64 | 1U << JSON_F64;
    kinds &= ~(1U << JSON_NULL);
    if ((kinds & ~numbers) == 0) {
        return kinds == 0 ? "null" : "number";
    }
    switch (kinds) {
    case 1U << JSON_BOOL: return "boolean";
    case 1U << JSON_STRING: return "text";
    case 1U << JSON_ARRAY: return "list";
    case 1U << JSON_OBJECT: return "object";
    default: return "mixed";
    }
}

static void word_payload(const struct mapping *m, const struct row_survey *survey, struct buf *out)
{
    struct slice first = { .len = 0 };
    struct slice last = { .len = 0 };
    size_t len = 0;
    bool is_in_range = false;
    for (size_t i = 0; i < m->vectors_len; i++) {
        (void)cell_split_range(m->vectors[i].source.path, &first, &last);
    }
    (void)buf_append_str(out, "  payload: ");
    for (size_t i = 0; i < survey->columns_len; i++) {
        const struct survey_column *column = &survey->columns[i];
        const struct slice path = column->source.path;
        is_in_range |= first.len > 0 && slice_equal(path, first);
        if (!is_in_range && !column->is_nested && !has_vector_at(m, path) &&
            !slice_equal(path, m->id) &&
            !(m->takes_shard_key && slice_is(path, TRANSFER_SHARD_KEY)) &&
            len++ < LISTED_COLUMNS_MAX) {
            const char *kind = mapping_is_json_column(m, path) ? "JSON" : word_kinds(column->kinds);
            const bool is_opened = slice_is(path, TRANSFER_PAYLOAD) &&
                                   line_is_one_of(slice_from_str(kind), "JSON object");
            (void)buf_printf(out, "%s%.*s (%s)", len > 1 ? ", " : "", SLICE_ARGS(path),
                             is_opened ? "its members" : kind);
        }
        is_in_range &= !slice_equal(path, last);
    }
    if (len > LISTED_COLUMNS_MAX) {
        (void)buf_printf(out, ", and %zu more", len - LISTED_COLUMNS_MAX);
    }
    (void)buf_append_str(out, len == 0 ? "none\n" : "\n");
}

void mapping_word(const struct mapping *m, const struct row_survey *survey,
                  const struct export_description *collection, struct buf *out)
{
    char words[DESCRIPTION_WORDS_MAX];
    const struct survey_column *id = survey_find(survey, m->id);
    if (m->id.len == 0) {
        (void)buf_printf(out, "  id: none, so %s\n",
                         m->counts_rows ? "the rows are numbered"
                                        : "each row gets a UUID from its place and content");
    } else {
        const bool has_texts = id != NULL && (id->kinds & 1U << JSON_STRING) != 0;
        (void)buf_printf(
            out, "  id: %s%s\n", m->id.data,
            has_texts && survey->description.len == 0
                ? "; a text that is no number or UUID gets a UUID, and stays in the payload"
                : "");
    }
    for (size_t i = 0; i < m->vectors_len; i++) {
        const struct mapped_vector *v = &m->vectors[i];
        const struct described_vector *known = description_find(collection, v->described.name);
        (void)buf_printf(out, "  vector: %s, as %s\n", v->source.path.data,
                         description_word(known != NULL ? known : &v->described, words));
    }
    if (m->takes_shard_key && survey_find(survey, SLICE_LIT(TRANSFER_SHARD_KEY)) != NULL) {
        (void)buf_append_str(out, "  shard key: " TRANSFER_SHARD_KEY "\n");
    }
    word_payload(m, survey, out);
}
