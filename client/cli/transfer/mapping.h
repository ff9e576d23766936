/* Mapping: which columns of a file become a point's id, vectors, shard key and payload. It is
 * chosen once for each file, from a survey, and is the same for all formats. docs/import.md has the
 * rules.
 *
 * Threads: one. */
#ifndef SHOAL_CLIENT_CLI_MAPPING_H
#define SHOAL_CLIENT_CLI_MAPPING_H

#include "client/cli/transfer/description.h"
#include "client/cli/transfer/survey.h"

/* A column whose name the object in `payload` has too is stored with this before its name. */
#define MAPPING_RENAMED "row_"
/* What to do about ids that repeat. It takes the name of their column. */
#define MAPPING_ID_ADVICE \
    "--id '' keeps all rows, --id %s the last of each, and --id COLUMN takes another column"

/* What the options say. */
struct mapping_wishes {
    struct survey_wishes survey;
    struct cell_source sources[TRANSFER_VECTORS_MAX];
    struct slice names[TRANSFER_VECTORS_MAX]; /* data NULL: not given */
    bool takes_no_vector;                     /* --vector '' */
    const char *vector_name;
};

/* Reads --id, --vector and --vector-name. *out points into itself. SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err mapping_read_wishes(const struct config *options,
                                                    struct mapping_wishes *out, struct errbuf *why);

struct mapped_vector {
    struct cell_source source;
    struct described_vector described; /* Only an export tells its distance and datatype. */
};

struct mapping {
    struct slice id;         /* its path; empty: the rows have none */
    bool counts_rows;        /* Without ids, they get numbers. */
    bool needs_distinct_ids; /* Neither the user nor an export vouches for their column. */
    struct mapped_vector *vectors;
    size_t vectors_len;
    bool takes_named_vectors;   /* An object in the column `vector` has vectors by their names. */
    bool takes_shard_key;       /* from the column `shard_key` */
    struct slice *json_columns; /* Their texts are stored as the JSON that they have. */
    size_t json_columns_len;
    struct slice constants; /* a JSON object with further columns for all rows; may be empty */
};

struct mapping_request {
    const struct row_reader *rows;
    bool is_matrix;
    const struct row_survey *survey;
    const struct mapping_wishes *wishes;
    const struct export_description *file; /* NULL: it is no export */
    const struct export_description
        *collection; /* NULL: it is not there, nor planned by another file */
};

/* The result lies in the arena. SHOAL_EINVAL names the columns, and the option that decides. */
SHOAL_MUST_CHECK enum shoal_err mapping_choose(const struct mapping_request *request,
                                               struct arena *arena, struct mapping *out,
                                               struct errbuf *why);
bool mapping_is_json_column(const struct mapping *m, struct slice path);
/* Appends lines that tell the user what becomes of each column. */
void mapping_word(const struct mapping *m, const struct row_survey *survey,
                  const struct export_description *collection, struct buf *out);

/* Makes the points of rows. It begins with an arena, a buf and zeros. */
struct point_maker {
    struct arena scratch;
    struct buf payload;
    uint64_t first_id; /* for the row at position 1, where rows are counted */
    bool may_replace;  /* The user has chosen that number. */
    bool has_renamed;  /* a column, by MAPPING_RENAMED */
};

/* Fills a point whose origin is set. It is valid until the next row is read or made.
 * SHOAL_EVALIDATION, SHOAL_ETOOBIG, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err mapping_make_point(const struct mapping *m,
                                                   const struct row_reader *r,
                                                   struct point_maker *maker, struct row_point *out,
                                                   struct errbuf *why);

#endif
