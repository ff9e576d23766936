/* shoal folders and shoal forget: they list, open and erase the indexes of the user's folders, and
 * stop their server. */
#include "client/cli/core/command.h"
#include "client/cli/folders/folder_port.h"
#include "client/cli/folders/migrate/earlier_index.h"
#include "client/cli/folders/refresh.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define LIST_BYTES_MAX (32U << 20)

/* What the commands that are about all indexes work with. */
struct folders_visit {
    struct arena arena;
    struct folder_files named;
    struct folder_server servers[FOLDER_SERVERS_MAX];
    struct folder_indexes all[FOLDER_SERVERS_MAX]; /* without a handle if that server never ran */
    struct earlier_index *earlier;                 /* Only the first server has any. */
};

static int visit(struct cli *cli, enum shoal_err (*work)(const struct cli *, struct folders_visit *,
                                                         struct errbuf *))
{
    char dir[DISK_PATH_MAX] = "";
    struct errbuf why = { 0 };
    struct folders_visit v = { .named = { .include = "", .exclude = "" } };
    enum shoal_err rc = disk_data_path("folders", dir, &why);
    arena_init(&v.arena, FOLDER_ARENA_MAX);
    folder_servers_init(v.servers, dir, cli->clock);
    for (size_t i = 0; i < FOLDER_SERVERS_MAX; i++) {
        v.all[i] = (struct folder_indexes){ .arena = &v.arena,
                                            .server = &v.servers[i],
                                            .named = &v.named };
    }
    if (rc == SHOAL_OK) {
        rc = work(cli, &v, &why);
    }
    (void)fflush(stdout);
    for (size_t i = 0; i < FOLDER_SERVERS_MAX; i++) {
        shoal_close(v.all[i].db);
        folder_server_release(&v.servers[i]);
    }
    arena_release(&v.arena);
    return cli_report(rc, &why);
}

static enum shoal_err read_indexes(struct folders_visit *v, struct errbuf *why)
{
    for (size_t i = 0; i < FOLDER_SERVERS_MAX; i++) {
        struct folder_server *server = &v->servers[i];
        if (access(server->dir, F_OK) == 0) {
            TRY(folder_server_visit(server, &v->all[i].db, why));
            TRY(folder_server_lock(server, LOCK_INDEXES, F_WRLCK, why));
            TRY(folder_indexes_read(&v->all[i], why));
        }
    }
    return earlier_indexes_list(&v->all[0], &v->earlier, why);
}

/* --- the list --------------------------------------------------------------------------------- */

struct folder_size {
    const char *dir;
    uint64_t bytes;
};

static bool add_size(void *arg, const char *name)
{
    const struct disk *disk = disk_real();
    struct folder_size *outer = arg;
    char path[DISK_PATH_MAX];
    struct folder_size inner = { .dir = path };
    struct stat st;
    if (disk_join(path, sizeof(path), outer->dir, name) == SHOAL_OK && lstat(path, &st) == 0) {
        if (S_ISDIR(st.st_mode)) {
            (void)disk->list_dir(disk->arg, path, add_size, &inner, NULL);
        }
        outer->bytes += inner.bytes + (uint64_t)st.st_blocks * S_BLKSIZE;
    }
    return true;
}

static uint64_t size_of(const char *dir)
{
    struct folder_size size = { .dir = dir };
    (void)add_size(&size, ".");
    return size.bytes;
}

struct folder_row {
    const struct folder_files *files;
    const char *collection; /* NULL: it has none yet */
    const char *state;
    size_t process; /* counts from 1 */
    uint64_t bytes, passages, pending, unread, scans;
    char problem[ERRBUF_TEXT_MAX];
};

/* Neither request makes the server follow the folder. */
static enum shoal_err ask_collection(struct shoal *db, const char *name, struct folder_row *row,
                                     struct errbuf *why)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    TRY(cli_fetch(CLI_ON(db, name), "GET /collections/{collection}", NULL, &reply, why));
    row->passages = json_u64_or(reply.result, "points_count", 0);
    row->bytes += (uint64_t)cli_number(reply.result, "shoal.disk_bytes");
    TRY(cli_fetch(CLI_ON(db, name), "GET /v1/collections/{collection}/backlog", NULL, &reply, why));
    row->pending = json_u64_or(reply.result, "pending", 0);
    (void)json_copy_string(reply.result, "problem", row->problem, sizeof(row->problem));
    return SHOAL_OK;
}

static struct folder_row describe(struct shoal *db, const struct folder_index *index,
                                  struct json_value sources)
{
    struct errbuf why = { 0 };
    struct folder_row row = { &index->files, index->name, .bytes = size_of(index->dir) };
    const enum shoal_err rc = ask_collection(db, index->name, &row, &why);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        (void)snprintf(row.problem, sizeof(row.problem), "%s", err_why(&why, rc));
    }
    row.state = "closed";
    CLI_EACH (v, sources, "sources") {
        if (json_has_string(v, "collection", index->name) &&
            !json_has_string(v, "state", "waiting")) {
            row.unread = json_u64_or(v, "unread", 0);
            row.scans = json_u64_or(v, "scans", 0);
            row.state = row.pending > 0 ? "embedding" : "current";
            row.state = json_has_string(v, "state", "syncing") ? "reading" : row.state;
            (void)json_copy_string(v, "problem", row.problem, sizeof(row.problem));
        }
    }
    row.state = row.problem[0] != '\0' ? "stalled" : row.state;
    for (size_t i = 0; i < index->files.len; i++) {
        row.state = access(index->files.paths[i], F_OK) != 0 ? "away" : row.state;
    }
    row.state = folder_index_is_of_these_mounts(index) ? row.state : "away";
    return row;
}

static void put_json(struct json_writer *w, const struct folder_row *row)
{
    json_begin_object(w);
    folder_files_put(w, row->files, false);
    JSON_ADD(w, KV("state", row->state), KV("bytes", row->bytes),
             KV_IF(row->process > 1, KV("process", row->process)));
    if (row->collection != NULL) {
        JSON_ADD(w, KV("collection", row->collection), KV("passages", row->passages),
                 KV("pending", row->pending), KV("unread", row->unread), KV("scans", row->scans),
                 KV("problem", row->problem));
    }
    json_end_object(w);
}

static void put_cells(struct cli_table *t, const struct folder_row *row)
{
    const struct folder_files *f = row->files;
    SCOPED(buf_release) struct buf text = buf_make(LIST_BYTES_MAX);
    (void)buf_printf(&text, f->len > 1 ? "%s and %zu more" : "%s", f->paths[0], f->len - 1);
    (void)buf_printf(&text, "%s%s%s%s", f->include[0] != '\0' ? ", only " : "", f->include,
                     f->exclude[0] != '\0' ? ", without " : "", f->exclude);
    (void)buf_append_str(&text, f->is_for_publishing ? ", for publishing" : "");
    if (row->process > 1) {
        (void)buf_printf(&text, ", in process %zu", row->process);
    }
    table_put(t, buf_slice(&text));
    table_put_bytes(t, (double)row->bytes);
    table_printf(t, row->collection != NULL ? "%.0f of %.0f" : "-",
                 (double)row->passages - (double)row->pending, (double)row->passages);
    buf_reset(&text);
    (void)buf_printf(&text, row->unread + row->scans > 0 ? "%s, %.0f to go" : "%s", row->state,
                     (double)(row->unread + row->scans));
    (void)buf_printf(&text, "%s%s", row->problem[0] != '\0' ? ": " : "", row->problem);
    table_put(t, buf_slice(&text));
}

static enum shoal_err put_rows(const struct folder_indexes *all, size_t process,
                               struct json_writer *w, struct cli_table *table, struct errbuf *why)
{
    SCOPED(cli_reply_release) struct cli_reply sources = { 0 };
    TRY(cli_fetch(CLI_ON(all->db, NULL), "GET /v1/sources", NULL, &sources, why));
    for (const struct folder_index *x = all->first; x != NULL; x = x->next) {
        struct folder_row row = describe(all->db, x, sources.result);
        row.process = process;
        put_json(w, &row);
        put_cells(table, &row);
    }
    return SHOAL_OK;
}

static enum shoal_err list(const struct cli *cli, struct folders_visit *v, struct errbuf *why)
{
    static const struct table_column columns[] = { { "FOLDER", .cut = TABLE_CUT_BEGINNING },
                                                   { "SIZE", .cut = TABLE_WHOLE },
                                                   { "PASSAGES EMBEDDED", .cut = TABLE_WHOLE },
                                                   { "STATE", .cut = TABLE_CUT_END } };
    SCOPED(table_release) struct cli_table table = TABLE_OF(columns);
    SCOPED(buf_release) struct buf rows = buf_make(LIST_BYTES_MAX);
    struct json_writer w;
    bool is_running = false;
    bool has_rows = false;
    TRY(read_indexes(v, why));
    json_writer_init(&w, &rows);
    json_begin_array(&w);
    for (size_t i = 0; i < FOLDER_SERVERS_MAX; i++) {
        is_running |= v->all[i].db != NULL && !v->servers[i].is_bare;
        has_rows |= v->all[i].first != NULL;
        TRY(v->all[i].first != NULL ? put_rows(&v->all[i], i + 1, &w, &table, why) : SHOAL_OK);
    }
    for (const struct earlier_index *x = v->earlier; x != NULL; x = x->next) {
        const struct folder_row row = { &x->files, .state = "earlier", .bytes = size_of(x->dir) };
        put_json(&w, &row);
        put_cells(&table, &row);
        has_rows = true;
    }
    json_end_array(&w);
    TRY(rows.failed);
    if (cli_wants_json(cli)) {
        return cli_print_object(JSON_KVS(KV("running", is_running),
                                         KV_RAW("folders", buf_slice(&rows)))) == CLI_OK
                   ? SHOAL_OK
                   : SHOAL_ENOMEM;
    }
    if (!has_rows) {
        puts("No folder has an index.");
    }
    return !has_rows || table_print(&table) == CLI_OK ? SHOAL_OK : SHOAL_ENOMEM;
}

/* --- stop and open ---------------------------------------------------------------------------- */

static enum shoal_err stop(const struct cli *cli, struct folders_visit *v, struct errbuf *why)
{
    (void)cli;
    enum shoal_err rc = SHOAL_OK;
    bool is_used = false;
    for (size_t i = 0; rc == SHOAL_OK && i < FOLDER_SERVERS_MAX; i++) {
        if (access(v->servers[i].dir, F_OK) == 0) {
            rc = folder_server_stop(&v->servers[i], why);
            is_used |= folder_lock_held(v->servers[i].lock_fd, LOCK_USERS) != F_UNLCK;
        }
    }
    if (rc == SHOAL_OK && is_used) {
        cli_note("a command on a folder is still running, and will start the process again");
    }
    return rc;
}

static int run_open(struct cli *cli)
{
    const struct folder_session *s = cli->session;
    struct errbuf why = { 0 };
    char url[FOLDER_URL_MAX];
    SCOPED(folder_port_close) struct folder_port port = { .url = "" };
    SCOPED(buf_release) struct buf line = buf_make(CLI_PATH_MAX);
    do {
        CLI_TRY(
            cli_report(folder_await(cli, cli->session, &(struct folder_wait){ 0 }, &why), &why));
        CLI_TRY(cli_report(folder_port_serve(&port, s, false, &why), &why));
        folder_address_url(&s->address, url);
        CLI_TRY(cli_print_object(JSON_KVS(KV("url", url), KV("http", port.url), KV("key", s->token),
                                          KV("collection", s->collection))));
        (void)fflush(stdout);
    } while (cli_read_line(&line));
    return CLI_OK;
}

static int run_folders(struct cli *cli)
{
    if (cli->words_len == 0) {
        return visit(cli, list);
    }
    if (cli->words_len == 1 && strcmp(cli->words[0], "stop") == 0) {
        return visit(cli, stop);
    }
    return cli->words_len > 1 && strcmp(cli->words[0], "open") == 0
               ? cli_run_on_paths(cli, cli->words + 1, cli->words_len - 1, run_open)
               : cli_usage("folders [stop | open PATH...]");
}

static const struct cli_form folders_forms[] = {
    { "folders", .help = "lists the indexes of your folders, with size and progress" },
    { "folders stop", .help = "stops the background process that serves them" },
    { "folders open PATH...",
      .help = "prints an address and a key for a script, which are valid until its input ends" },
    { 0 },
};

const struct cli_command cli_folders_command = {
    .name = "folders",
    .run = run_folders,
    .forms = { folders_forms },
};

/* --- forget ----------------------------------------------------------------------------------- */

/* A dropped collection leaves the files only some seconds later. The erasure of an empty one with
 * its name waits for that. */
static enum shoal_err erase_collection(struct shoal *db, const char *name, struct errbuf *why)
{
    SCOPED(cli_reply_release) struct cli_reply erasure = { 0 };
    const struct cli *server = CLI_ON(db, name);
    TRY(cli_fetch(server, "DELETE /collections/{collection}", NULL, NULL, why));
    TRY(cli_fetch(server, "PUT /collections/{collection}",
                  JSON_KVS(KV_OBJECT("vectors", KV_INT("size", 1), KV("distance", "Dot"))), NULL,
                  why));
    TRY(cli_fetch(server, CLI_POST("/documents/erase"), JSON_KVS(KV_ARRAY("documents", KV_NONE)),
                  &erasure, why));
    TRY(cli_fetch(server, "DELETE /collections/{collection}", NULL, NULL, why));
    bool is_clean = false;
    CLI_EACH (node, erasure.result, "receipt.nodes") {
        is_clean |= json_has_string(node, "state", "clean");
    }
    return is_clean ? SHOAL_OK
                    : err_set(why, SHOAL_EBUSY, "its text is not erased yet; repeat the command");
}

static enum shoal_err refuse_used(const struct folder_files *files, struct errbuf *why)
{
    return err_set(why, SHOAL_EBUSY,
                   "a running command uses the index of %s, and would make it again: end it",
                   files->paths[0]);
}

static enum shoal_err erase_directory(const struct folder_files *files, const char *dir,
                                      struct errbuf *why)
{
    const struct disk *disk = disk_real();
    TRY(disk->remove_tree(disk->arg, dir, why));
    cli_notef("the index of %s%s is erased", files->paths[0],
              files->len > 1 ? " and the other paths" : "");
    return SHOAL_OK;
}

struct forget_request {
    const char *path;
    const char *above; /* a folder whose index has the path, and stays; NULL: none */
    bool is_found;
};

/* An index is meant if it has the path, or one below it. */
static bool is_meant(struct forget_request *f, const struct folder_files *files,
                     bool has_moved_there)
{
    bool is_so = has_moved_there;
    const char *outer = f->above;
    for (size_t i = 0; i < files->len; i++) {
        is_so |= folder_contains(f->path, files->paths[i]);
        outer = folder_reaches(files->paths[i], f->path) ? files->paths[i] : outer;
    }
    f->is_found |= is_so;
    f->above = is_so ? f->above : outer;
    return is_so;
}

static enum shoal_err forget_in(const struct folder_indexes *all, struct forget_request *f,
                                struct errbuf *why)
{
    for (const struct folder_index *x = all->first; x != NULL; x = x->next) {
        if (!is_meant(f, &x->files, folder_index_has_moved_to(x, f->path))) {
            continue;
        }
        if (folder_index_is_used(x)) {
            return refuse_used(&x->files, why);
        }
        TRY(erase_collection(all->db, x->name, why));
        TRY(erase_directory(&x->files, x->dir, why));
    }
    return SHOAL_OK;
}

static enum shoal_err forget_everywhere(struct folders_visit *v, struct forget_request *f,
                                        struct errbuf *why)
{
    TRY(read_indexes(v, why));
    for (size_t i = 0; i < FOLDER_SERVERS_MAX; i++) {
        TRY(forget_in(&v->all[i], f, why));
    }
    for (const struct earlier_index *x = v->earlier; x != NULL; x = x->next) {
        if (is_meant(f, &x->files, false)) {
            TRY(earlier_index_is_used(x) ? refuse_used(&x->files, why)
                                         : erase_directory(&x->files, x->dir, why));
        }
    }
    return SHOAL_OK;
}

static enum shoal_err forget(const struct cli *cli, struct folders_visit *v, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    const char *paths[] = { path };
    struct forget_request f = { .path = path };
    TRY(folder_resolve(cli->words[0], path, why));
    v->named = (struct folder_files){ paths, 1, .include = "", .exclude = "" };
    const enum shoal_err rc = forget_everywhere(v, &f, why);
    v->named.paths = NULL;
    TRY(rc);
    if (f.above != NULL) {
        return err_set(why, SHOAL_ECONFLICT,
                       "%s is a part of the index of %s: forget that, or name it in a .shoalignore",
                       path, f.above);
    }
    return f.is_found ? SHOAL_OK
                      : err_set(why, SHOAL_ENOTFOUND, "%s has no index; see `shoal folders`", path);
}

/* A path that fails costs no other. */
static int run_forget(struct cli *cli)
{
    int code = cli->words_len > 0 ? CLI_OK : cli_usage("forget PATH...");
    for (struct cli rest = *cli; rest.words_len > 0; rest.words++, rest.words_len--) {
        code |= rest.words[0][0] == '\0' ? cli_fail("the path is empty") : visit(&rest, forget);
    }
    return code;
}

static const struct cli_form forget_forms[] = {
    { "forget PATH...", .help = "erases the indexes of a folder and of those within it" },
    { 0 },
};

const struct cli_command cli_forget_command = {
    .name = "forget",
    .run = run_forget,
    .forms = { forget_forms },
};
