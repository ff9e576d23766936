#include "client/cli/transfer/rows.h"

#include "base/mem.h"
#include "base/scan.h"

#define BY_PIPE(kind, command) \
    "it is compressed by " kind "; pipe it: " command " FILE | shoal import NAME --format FORMAT"

const char *rows_find_conversion(struct slice beginning)
{
    static const struct {
        const char *magic;
        const char *conversion;
    } containers[] = {
        { "PK\x03\x04", "it is a ZIP archive, as .npz files are; unzip it, and import its files" },
        { "\x89HDF", "it is HDF5; save one of its arrays as .npy: "
                     "numpy.save('x.npy', h5py.File(FILE)['train'])" },
        { "ARROW1", "it is an Arrow file; write it as Parquet: "
                    "pyarrow.parquet.write_table(pyarrow.feather.read_table(FILE), 'x.parquet')" },
        { "\xff\xff\xff\xff",
          "it is an Arrow stream; write it as Parquet: pyarrow.parquet."
          "write_table(pyarrow.ipc.open_stream(FILE).read_all(), 'x.parquet')" },
        { "SQLite format 3", "it is an SQLite database; pipe a table: "
                             "sqlite3 -json FILE 'SELECT * FROM t' | shoal import NAME" },
        { "\x28\xb5\x2f\xfd", BY_PIPE("Zstandard", "zstd -dc") },
        { "\xfd\x37zXZ", BY_PIPE("xz", "xz -dc") },
        { "BZh91AY", BY_PIPE("bzip2", "bzip2 -dc") },
    };
    for (size_t i = 0; i < sizeof(containers) / sizeof(containers[0]); i++) {
        if (slice_begins(beginning, containers[i].magic)) {
            return containers[i].conversion;
        }
    }
    return NULL;
}

enum shoal_err rows_open(const struct rows_source *source, struct row_reader **out,
                         struct errbuf *why)
{
    static rows_open_fn *const readers[] = {
        [TRANSFER_JSON] = rows_open_json,       [TRANSFER_CSV] = rows_open_csv,
        [TRANSFER_PARQUET] = rows_open_parquet, [TRANSFER_NPY] = rows_open_matrix,
        [TRANSFER_FVECS] = rows_open_matrix,
    };
    struct slice beginning;
    *out = NULL;
    TRY(input_peek(source->input, ROWS_BEGINNING_BYTES, &beginning, why));
    const char *conversion = rows_find_conversion(beginning);
    if (conversion != NULL) {
        return err_set(why, SHOAL_EUNSUPPORTED, "%s", conversion);
    }
    return readers[source->format](source, out, why);
}

void rows_close(struct row_reader *r)
{
    if (r->release != NULL) {
        r->release(r);
    }
    json_free(r->doc);
    mem_free(r);
}

bool rows_find_id(struct json_value row, struct slice *name, struct json_value *id)
{
    static const char *const names[] = { TRANSFER_ID, "_id", "ids" };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        for (struct json_iter it = json_iter(row); json_next(&it, name, id);) {
            if (line_is(*name, names[i]) && json_kind(*id) != JSON_NULL &&
                json_kind(*id) != JSON_ARRAY && json_kind(*id) != JSON_OBJECT) {
                return true;
            }
        }
    }
    return false;
}

/* The member is printed as an object in the place of the closing brace, and loses its opening one.
 */
enum shoal_err rows_add_field(struct buf *object, struct json_kv member)
{
    const size_t joint = --object->len;
    TRY(JSON_BUILD(object, member));
    object->data[joint] = joint > 1 ? ',' : ' ';
    return SHOAL_OK;
}

/* Returns a word that programs write for a number that JSON lacks, if it stands outside the text's
 * strings. */
static const char *find_no_number(struct slice json)
{
    static const char *const words[] = { "NaN", "Infinity" };
    bool is_in_string = false;
    for (size_t i = 0; i < json.len; i++) {
        if (is_in_string && json.data[i] == '\\') {
            i++;
        } else if (json.data[i] == '"') {
            is_in_string = !is_in_string;
        }
        for (size_t w = 0; !is_in_string && w < 2; w++) {
            if (slice_begins(slice_make(json.data + i, json.len - i), words[w])) {
                return words[w];
            }
        }
    }
    return NULL;
}

enum shoal_err rows_parse(struct row_reader *r, struct slice json, struct errbuf *why)
{
    json_free(TAKE(r->doc));
    const enum shoal_err rc = json_parse(json, &r->doc, why);
    if (rc == SHOAL_OK) {
        r->fields = json_root(r->doc);
    }
    if (rc != SHOAL_EPARSE) {
        return rc;
    }
    const char *word = find_no_number(json);
    if (word != NULL) {
        return err_set(why, SHOAL_EVALIDATION, "%s is no JSON value; write null in its place",
                       word);
    }
    return json_is_utf8(json) ? SHOAL_EVALIDATION
                              : err_set(why, SHOAL_EVALIDATION,
                                        "it is not UTF-8; name the file's encoding by --encoding");
}
