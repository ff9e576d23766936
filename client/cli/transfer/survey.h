/* Survey: what the columns of a file have, judged by its first rows.
 *
 * It reads a thousand rows, and more while it has seen no vector. A wrong row is passed over, so
 * that the import stops there later, with all before it stored.
 *
 * Threads: one. Results lie in the arena. */
#ifndef SHOAL_CLIENT_CLI_SURVEY_H
#define SHOAL_CLIENT_CLI_SURVEY_H

#include "base/hash_map.h"
#include "client/cli/transfer/cell.h"

/* A column of the rows, or a place within one that has had a vector. */
struct survey_column {
    struct cell_source source;
    bool is_nested;
    bool is_array;
    unsigned kinds;      /* a bit for each enum json_kind that it has had */
    uint64_t values;     /* that are neither null nor empty */
    uint64_t json_texts; /* texts that are an object or a list in JSON */
    uint64_t vectors;
    struct cell_vector first; /* of those vectors, without its values */
    bool has_floats;          /* Some of them has. */
    bool varies;              /* They differ in their kind or dimension. */
    const char *fault;        /* why the first that looked like a vector was none; may be NULL */
};

/* What the user has chosen. */
struct survey_wishes {
    const char *id; /* the path of the ids; "": none; NULL: a column with a usual name */
    const struct cell_source *vectors; /* They become the first columns. */
    size_t vectors_len;
};

struct row_survey {
    struct survey_column *columns;
    size_t columns_len, columns_cap;
    struct hash_map by_path;
    uint64_t rows;
    struct slice id;          /* its path; empty: the rows have no ids */
    bool repeats_ids;         /* within one shard key */
    bool has_named_vectors;   /* The column `vector` has had an object of them. */
    struct slice description; /* empty: the file is no export */
};

/* Errors are the reader's, but for wrong rows beside right ones. SHOAL_EINVAL: no row has the
 * wished id. */
SHOAL_MUST_CHECK enum shoal_err survey_run(struct row_reader *r, const struct input *input,
                                           const struct survey_wishes *wishes, struct arena *arena,
                                           struct row_survey *out, struct errbuf *why);
/* Returns NULL if there is no such column. */
const struct survey_column *survey_find(const struct row_survey *s, struct slice path);

/* Returns whether the row is not a point, but only describes an export that has none. */
bool survey_is_bare_description(const struct row_reader *r);

#endif
