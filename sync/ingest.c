/* Turns the paths of an ingest into the roots of a follower, and makes its turns. */
#include "sync/ingest.h"

#include "sync/follower_private.h"

#include <errno.h>
#include <stdlib.h>

#define RETRY_MS 10000

/* --- roots ------------------------------------------------------------------------------------ */

int ingest_copy_pipe(FILE *from, FILE **out)
{
    char block[BUFSIZ];
    size_t len = 0;
    *out = from == NULL ? NULL : tmpfile();
    while (*out != NULL && (len = fread(block, 1, sizeof(block), from)) > 0 &&
           fwrite(block, 1, len, *out) == len) {
    }
    return *out == NULL || len > 0 || ferror(from) != 0 || fflush(*out) != 0 ? errno : 0;
}

static const char *without_dots(const char *path)
{
    while (strncmp(path, "./", 2) == 0 && path[2 + strspn(path + 2, "/")] != '\0') {
        path += 2 + strspn(path + 2, "/");
    }
    return path;
}

static enum shoal_err make_root(struct ingest *in, const char *path, struct follower_root *root)
{
    const bool is_input = in->config.input_name != NULL && strcmp(path, "-") == 0;
    struct slice given = slice_from_str(is_input ? in->config.input_name : path);
    char real[PATH_MAX];
    struct stat st = { 0 };
    while (given.len > 1 && given.data[given.len - 1] == '/') {
        given.len--;
    }
    path = arena_strndup(&in->arena, given.data, given.len);
    if (path == NULL) {
        return SHOAL_ENOMEM;
    }
    if (is_input) {
        root->error = ingest_copy_pipe(stdin, &root->copy);
    } else if (stat(path, &st) == 0 && S_ISFIFO(st.st_mode)) {
        FILE *from = fopen(path, "rbe");
        root->error = ingest_copy_pipe(from, &root->copy);
        if (from != NULL) {
            (void)fclose(from);
        }
    } else if (realpath(path, real) == NULL) {
        root->error = errno;
    }
    const bool has_place = root->copy == NULL && root->error == 0;
    if (!has_place) {
        (void)snprintf(real, sizeof(real), "//%s", path);
    }
    const char *kept = arena_strndup(&in->arena, real, strlen(real));
    root->path = has_place ? kept : "";
    root->name = kept == NULL ? NULL : kept + 1;
    root->is_folder = has_place && S_ISDIR(st.st_mode);
    path = has_place ? without_dots(path) : path;
    root->written = path;
    path = in->config.set != NULL && root->is_folder ? in->config.set : path;
    root->given = root->is_folder && strcmp(path, ".") == 0 ? "" : path;
    return kept == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

/* The last of several paths to one place names it, and that is the least. */
static int compare_roots(const void *a, const void *b)
{
    const struct follower_root *x = a;
    const struct follower_root *y = b;
    const int order = strcmp(x->name, y->name);
    return order != 0 ? order : strcmp(y->given, x->given);
}

/* A path that was missing may be there now, and a link may lead elsewhere. */
static bool has_moved(const struct follower_root *root)
{
    char real[PATH_MAX];
    return root->copy == NULL && realpath(root->written, real) != NULL &&
           strcmp(real, root->path) != 0;
}

static enum shoal_err open_follower(struct ingest *in, struct errbuf *why)
{
    const struct ingest_config *c = &in->config;
    arena_init(&in->arena, FOLLOWER_BYTES_MAX);
    in->roots = arena_array(&in->arena, c->paths_len, sizeof(*in->roots));
    if (in->roots == NULL) {
        return SHOAL_ENOMEM;
    }
    memset(in->roots, 0, c->paths_len * sizeof(*in->roots));
    for (size_t i = 0; i < c->paths_len; i++) {
        if (make_root(in, c->paths[i], &in->roots[i]) != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
    }
    TRY(follower__check_set(c, in->roots, why));
    qsort(in->roots, c->paths_len, sizeof(*in->roots), compare_roots);
    const struct follower_config config = { .store = c->store,
                                            .roots = in->roots,
                                            .roots_len = c->paths_len,
                                            .pass = c,
                                            .include = c->include,
                                            .exclude = c->exclude,
                                            .ocr = c->ocr,
                                            .encoding = c->encoding,
                                            .keep_originals = c->keep_originals,
                                            .follows_links = true };
    return follower__new(&config, &in->follower, why);
}

void ingest_release(struct ingest *in)
{
    follower_free(in->follower);
    for (size_t i = 0; in->roots != NULL && i < in->config.paths_len; i++) {
        if (in->roots[i].copy != NULL) {
            (void)fclose(in->roots[i].copy);
        }
    }
    arena_release(&in->arena);
    in->follower = NULL;
    in->roots = NULL;
}

/* --- passes ----------------------------------------------------------------------------------- */

enum shoal_err ingest_pass(struct ingest *in, struct errbuf *why)
{
    const enum shoal_err rc = in->follower == NULL ? open_follower(in, why) : SHOAL_OK;
    struct follower *f = in->follower;
    in->sums = (struct ingest_sums){ 0 };
    if (rc != SHOAL_OK) {
        return rc;
    }
    f->sums = in->sums;
    f->sets_readers = !in->has_set_readers;
    report_restart(&f->workers[0].report);
    follower__turn(f);
    in->has_set_readers = !f->sets_readers;
    in->sums = follower__sums(f);
    if (f->turn_problem.code != SHOAL_OK) {
        return err_pass(why, &f->turn_problem);
    }
    return f->is_stopped ? SHOAL_ECANCELED : SHOAL_OK;
}

/* After a failure nothing is known of the collection, so the next pass has a new follower. */
bool ingest_await(struct ingest *in)
{
    struct follower *f = in->follower;
    if (f == NULL) {
        return false;
    }
    bool starts_anew = f->turn_problem.code != SHOAL_OK;
    const uint64_t now_ms = clock_mono_ms(clock_real());
    const uint64_t left_ms = f->next_look_ms > now_ms ? f->next_look_ms - now_ms : 0;
    file_watch_await(&f->watch, starts_anew ? RETRY_MS : left_ms);
    for (size_t i = 0; i < in->config.paths_len && !starts_anew; i++) {
        starts_anew = has_moved(&in->roots[i]);
    }
    if (starts_anew) {
        ingest_release(in);
    }
    return true;
}

static int compare_found(const void *a, const void *b)
{
    return strcmp(((const struct ingest_found *)a)->path, ((const struct ingest_found *)b)->path);
}

enum shoal_err ingest_list(const struct ingest *in, struct buf *out)
{
    const struct tree_entry *e = tree_first(&in->follower->tree, QUEUE_FOUND);
    for (; e != NULL; e = TAILQ_NEXT(e, queued)) {
        const struct ingest_found found = { e->given, e->root->copy,
                                            strcmp(e->id, e->root->name) == 0 };
        if (e->stamp.outcome != STAMP_SECRET) {
            (void)buf_append(out, &found, sizeof(found));
        }
    }
    if (out->len > 0) {
        qsort(out->data, out->len / sizeof(struct ingest_found), sizeof(struct ingest_found),
              compare_found);
    }
    return out->failed;
}
