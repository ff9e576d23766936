#include "client/cli/transfer/import_files.h"

#include "base/array.h"
#include "base/disk.h"
#include "base/percent.h"
#include "base/scan.h"

#include <stdlib.h>
#include <sys/stat.h>

/* A link may lead back to its own folder. */
#define FOLDER_DEPTH_MAX 16
#define INTEGER_DIGITS_MAX 18

struct lister {
    const struct cli *cli;
    struct arena *arena;
    struct import_files *out;
    size_t root_len; /* of the path of the folder that was named */
    struct errbuf *why;
};

static bool is_folder(const char *path)
{
    struct stat file;
    return !transfer_is_std(path) && stat(path, &file) == 0 && S_ISDIR(file.st_mode);
}

static void put_partition_value(struct json_writer *w, struct slice value)
{
    if (line_has_only(value, "0123456789") && value.len <= INTEGER_DIGITS_MAX &&
        (value.len == 1 || value.data[0] != '0')) {
        json_put_raw(w, value);
    } else {
        json_put_string(w, value);
    }
}

static enum shoal_err find_partition(const struct lister *l, struct slice below, struct slice *out)
{
    SCOPED(buf_release) struct buf text = buf_make(0);
    struct json_writer w;
    json_begin_body(&w, &text, (size_t)DISK_PATH_MAX * 8);
    for (struct slice folder = line_take(&below, '/'); below.len > 0;
         folder = line_take(&below, '/')) {
        if (slice_contains(folder, "=")) {
            struct slice value;
            json_key_slice(&w, line_take(&folder, '='));
            const enum shoal_err rc = percent_decode(folder, false, l->arena, &value, NULL);
            TRY(rc == SHOAL_ENOMEM ? rc : SHOAL_OK);
            put_partition_value(&w, rc == SHOAL_OK ? value : folder);
        }
    }
    json_end_object(&w);
    return text.len == strlen("{}") ? SHOAL_OK : buf_keep(&text, l->arena, out);
}

static enum shoal_err add_file(const struct lister *l, const char *path, bool is_in_folder)
{
    struct import_file file = { .path = arena_strndup(l->arena, path, strlen(path)),
                                .format = transfer_format_of(l->cli, path) };
    TRY_ALLOC(file.path);
    const enum transfer_format named = transfer_format_named(transfer_ending(path));
    if (is_in_folder && (file.format == TRANSFER_UNKNOWN ||
                         (named != file.format && transfer_ending(path).len > 0))) {
        cli_notef("%s is left out, by its ending", path);
        return SHOAL_OK;
    }
    TRY(is_in_folder ? find_partition(l, slice_from_str(path + l->root_len), &file.partition)
                     : SHOAL_OK);
    return ARRAY_PUSH(l->arena, l->out->list, l->out->len, &l->out->cap, file);
}

struct folder_names {
    struct arena *arena;
    const char **list;
    size_t len, cap;
    enum shoal_err failed;
};

static bool add_name(void *arg, const char *name)
{
    struct folder_names *names = arg;
    if (name[0] != '.' && name[0] != '_') {
        const char *kept = arena_strndup(names->arena, name, strlen(name));
        names->failed = kept == NULL
                            ? SHOAL_ENOMEM
                            : ARRAY_PUSH(names->arena, names->list, names->len, &names->cap, kept);
    }
    return names->failed == SHOAL_OK;
}

/* "part-2" comes before "part-10". */
static int compare_names(const void *a, const void *b)
{
    return strverscmp(*(const char *const *)a, *(const char *const *)b);
}

static enum shoal_err add_folder(const struct lister *l, const char *folder, unsigned depth)
{
    const struct disk *disk = disk_real();
    struct folder_names names = { .arena = l->arena };
    if (depth == FOLDER_DEPTH_MAX) {
        return err_set(l->why, SHOAL_ETOOBIG, "%s lies over %d folders deep", folder,
                       FOLDER_DEPTH_MAX);
    }
    TRY(disk->list_dir(disk->arg, folder, add_name, &names, l->why));
    TRY(names.failed);
    if (names.len > 0) {
        qsort((void *)names.list, names.len, sizeof(*names.list), compare_names);
    }
    for (size_t i = 0; i < names.len; i++) {
        char path[DISK_PATH_MAX];
        TRY(disk_join(path, sizeof(path), folder, names.list[i]));
        TRY(is_folder(path) ? add_folder(l, path, depth + 1) : add_file(l, path, true));
    }
    return SHOAL_OK;
}

enum shoal_err import_files_list(const struct cli *cli, struct arena *arena,
                                 struct import_files *out, struct errbuf *why)
{
    struct lister l = { .cli = cli, .arena = arena, .out = out, .why = why };
    *out = (struct import_files){ .len = 0 };
    for (size_t i = 1; i < cli->words_len; i++) {
        const char *path = cli->words[i];
        const size_t before = out->len;
        l.root_len = strlen(path);
        TRY(is_folder(path) ? add_folder(&l, path, 0) : add_file(&l, path, false));
        if (out->len == before) {
            return err_set(why, SHOAL_ENOTFOUND, "%s has no file that can be imported", path);
        }
    }
    return cli->words_len == 1 ? add_file(&l, "-", false) : SHOAL_OK;
}
