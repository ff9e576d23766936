/* The documents that belong to a folder of an ingest by its name, wherever it lies.
 *
 * A folder's name is its path as it was given, or the `set` of the ingest. The ids of its documents
 * begin with it. With `set` all such documents are the folder's, but for those of other sets and
 * those that no file has made.
 *
 * Without `set`, two unrelated folders may have one name, such as "docs" or ".". So the documents
 * that came from elsewhere are grouped by their folder. A group is an earlier checkout, and is
 * replaced, if at least half of its paths are here too, and either one of these files has the same
 * bytes or that folder is not on this machine. Both outcomes are told. */
#include "sync/follower_private.h"

#include "base/array.h"
#include "base/hash.h"
#include "base/json/json_literal.h"
#include "base/mem.h"
#include "base/scope.h"
#include "sync/address.h"
#include "sync/read.h"
#include "sync/template.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#define LINK_BYTES_MAX (64U << 10)
#define FILTER_BYTES_MAX (1U << 20)

/* --- names and links -------------------------------------------------------------------------- */

static const char *name_of(const struct follower_root *root)
{
    return root->given[0] == '\0' ? "." : root->given;
}

const char *follower__set(const struct follower *f)
{
    const struct ingest_config *c = f->config.pass;
    return c != NULL && (c->set != NULL || c->link != NULL) ? name_of(f->config.roots) : NULL;
}

/* Returns the part of an id behind the folder's name, or NULL. */
static const char *below_name(const struct follower_root *root, const char *id)
{
    const size_t len = strlen(root->given);
    if (!root->is_folder || strncmp(id, root->given, len) != 0 || (len > 0 && id[len] != '/')) {
        return NULL;
    }
    const char *below = id + len + (len > 0);
    const bool leaves = below[0] == '/' || strncmp(below, "../", 3) == 0 ||
                        strstr(below, "/../") != NULL || strstr(below, "//") != NULL;
    return below[0] == '\0' || leaves ? NULL : below;
}

bool follower__path_in_set(const struct follower_root *root, const char *id, char out[PATH_MAX])
{
    const char *below = below_name(root, id);
    return below != NULL && snprintf(out, PATH_MAX, "%s/%s",
                                     root->name[0] == '\0' ? "" : root->path, below) < PATH_MAX;
}

static enum shoal_err put_path(void *path, struct slice name, struct buf *out, struct errbuf *why)
{
    const char *dot = strrchr(path, '.');
    const bool has_ending = dot != NULL && dot != path && dot[-1] != '/' &&
                            strchr(dot, '/') == NULL;
    if (slice_is(name, "stem") && has_ending) {
        return buf_append(out, path, (size_t)(dot - (const char *)path));
    }
    return slice_is(name, "path") || slice_is(name, "stem")
               ? buf_append_str(out, path)
               : err_set(why, SHOAL_EINVAL, "link: a file has {path} and {stem}, and no {%.*s}",
                         (int)name.len, name.data);
}

/* The caller frees *out. */
static enum shoal_err link_of(const char *template, const char *below, char **out,
                              struct errbuf *why)
{
    SCOPED(buf_release) struct buf link = buf_make(LINK_BYTES_MAX);
    TRY(template_fill(template, true, put_path, (void *)below, &link, why));
    TRY_ALLOC(buf_cstr(&link));
    TRY_ALLOC(*out = mem_strdup(link.data));
    return SHOAL_OK;
}

enum shoal_err follower__check_set(const struct ingest_config *c, const struct follower_root *roots,
                                   struct errbuf *why)
{
    SCOPED(mem_free) char *link = NULL;
    if (c->set == NULL && c->link == NULL) {
        return SHOAL_OK;
    }
    if (c->paths_len == 1 && roots->error != 0) {
        return err_errno(why, roots->error, "cannot read %s", roots->written);
    }
    if (!c->sync || c->paths_len != 1 || !roots->is_folder) {
        return err_set(why, SHOAL_EINVAL, "a set or a link needs one folder, which is synced");
    }
    if (c->set != NULL && (c->set[0] == '\0' || c->set[strlen(c->set) - 1] == '/')) {
        return err_set(why, SHOAL_EINVAL, "set: the name must not be empty, or end with a slash");
    }
    if (c->link != NULL && strchr(c->link, '{') == NULL) {
        return err_set(why, SHOAL_EINVAL, "link: it needs {path} or {stem}");
    }
    return c->link == NULL ? SHOAL_OK : link_of(c->link, "a", &link, why);
}

char *follower__source(const struct follower *f, const struct tree_entry *e)
{
    const char *template = f->config.pass == NULL ? NULL : f->config.pass->link;
    const char *id = e->given != NULL ? e->given : e->document;
    const char *below = template == NULL ? NULL : below_name(f->config.roots, id);
    char *link = NULL;
    if (below == NULL) {
        return follower__address(f, e->root, e->id);
    }
    return link_of(template, below, &link, NULL) == SHOAL_OK ? link : NULL;
}

/* --- where a document has come from ----------------------------------------------------------- */

enum document_origin { FROM_OTHERS, FROM_HERE, FROM_CHECKOUT };

static bool has_own_link(const struct follower *f, const char *below, struct slice source)
{
    SCOPED(mem_free) char *link = NULL;
    return f->config.pass->link != NULL &&
           link_of(f->config.pass->link, below, &link, NULL) == SHOAL_OK && slice_is(source, link);
}

static bool lies_in_a_root(const struct follower *f, const char *path)
{
    for (size_t i = 0; i < f->config.roots_len; i++) {
        const char *root = f->config.roots[i].path;
        const size_t len = strlen(root);
        if (len > 0 && strncmp(path, root, len) == 0 &&
            (len == 1 || path[len] == '/' || path[len] == '\0')) {
            return true;
        }
    }
    return false;
}

/* Gives the path that the document's id stands for here, and the path of its checkout. */
static enum document_origin origin_of(const struct follower *f, const struct follower_root *root,
                                      struct json_value document, char here[PATH_MAX],
                                      char checkout[PATH_MAX])
{
    char id[TREE_ID_MAX + 1];
    const struct slice set = json_string_or(document, "set", "");
    const struct slice source = json_string_or(document, "source", "");
    (void)slice_put(id, sizeof(id), 0, json_string_or(document, "id", ""));
    if ((set.len > 0 && !slice_is(set, name_of(root))) || !follower__path_in_set(root, id, here)) {
        return FROM_OTHERS;
    }
    const char *below = below_name(root, id);
    SCOPED(mem_free) char *path = address_path(source);
    checkout[0] = '\0';
    if (path == NULL) {
        return has_own_link(f, below, source) ? FROM_HERE
               : set.len > 0                  ? FROM_CHECKOUT
                                              : FROM_OTHERS;
    }
    if (lies_in_a_root(f, path)) {
        return strcmp(path, here) == 0 ? FROM_HERE : FROM_OTHERS;
    }
    const size_t len = strlen(path) > strlen(below) ? strlen(path) - strlen(below) - 1 : 0;
    if (path[len] != '/' || strcmp(path + len + 1, below) != 0) {
        return set.len > 0 ? FROM_CHECKOUT : FROM_OTHERS;
    }
    (void)slice_put(checkout, PATH_MAX, 0, slice_make(path, len == 0 ? 1 : len));
    return FROM_CHECKOUT;
}

static struct follower_checkout *find_checkout(const struct follower *f,
                                               const struct follower_root *root, const char *path)
{
    for (size_t i = 0; i < f->checkouts_len; i++) {
        if (f->checkouts[i].root == root && strcmp(f->checkouts[i].path, path) == 0) {
            return &f->checkouts[i];
        }
    }
    return NULL;
}

bool follower__place_by_name(struct follower *f, struct json_value document, char key[PATH_MAX])
{
    const struct ingest_config *c = f->config.pass;
    char here[PATH_MAX];
    char path[PATH_MAX];
    for (size_t i = 0; i < f->config.roots_len; i++) {
        const enum document_origin origin = origin_of(f, &f->config.roots[i], document, here, path);
        const struct follower_checkout *from = origin == FROM_CHECKOUT
                                                   ? find_checkout(f, &f->config.roots[i], path)
                                                   : NULL;
        if ((origin == FROM_HERE && follower__set(f) != NULL) ||
            (origin == FROM_CHECKOUT && c->set != NULL) || (from != NULL && from->is_replaced)) {
            const char *real = realpath(here, path) != NULL ? path : here;
            (void)slice_put(key, PATH_MAX, 0, slice_from_str(real + 1));
            return true;
        }
    }
    const struct slice id = json_string_or(document, "id", "");
    if (c->set == NULL || !slice_is(json_string_or(document, "set", ""), c->set)) {
        return false;
    }
    /* No file has the id of this record of the set, so it gets a name that none has. */
    const char *folder = f->config.roots->name;
    (void)snprintf(key, PATH_MAX, "%s%s\n%" PRIx64, folder, folder[0] == '\0' ? "" : "/",
                   hash64(id.data, id.len));
    return true;
}

/* --- earlier checkouts ------------------------------------------------------------------------ */

struct checkout_survey {
    struct follower *follower;
    const struct follower_root *root;
};

static bool has_hash(struct follower *f, const char *path, struct slice stored)
{
    char hash[17];
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
    const bool is_read = fd >= 0 && read_hash(fd, hash, &f->report, NULL) == SHOAL_OK;
    (void)close(fd);
    return is_read && slice_is(stored, hash);
}

static enum shoal_err count_document(void *survey, struct json_value document)
{
    const struct checkout_survey *s = survey;
    struct follower *f = s->follower;
    char here[PATH_MAX];
    char path[PATH_MAX];
    struct stat st;
    if (origin_of(f, s->root, document, here, path) != FROM_CHECKOUT) {
        return SHOAL_OK;
    }
    struct follower_checkout *c = find_checkout(f, s->root, path);
    if (c == NULL) {
        SCOPED(mem_free) char *kept = mem_strdup(path);
        TRY_ALLOC(kept);
        TRY(ARRAY_PUSH(NULL, f->checkouts, f->checkouts_len, &f->checkouts_cap,
                       (struct follower_checkout){ .root = s->root }));
        c = &f->checkouts[f->checkouts_len - 1];
        c->path = TAKE(kept);
    }
    c->documents++;
    if (stat(here, &st) == 0 && S_ISREG(st.st_mode)) {
        c->shared++;
        c->has_same_file = c->has_same_file ||
                           (st.st_size > 0 &&
                            has_hash(f, here, json_string_or(document, "hash", "")));
    }
    return SHOAL_OK;
}

static void judge(struct follower *f, struct follower_checkout *c)
{
    char text[2 * PATH_MAX];
    const char *from = c->path[0] != '\0' ? c->path : "a folder with other links";
    c->is_replaced = 2 * c->shared >= c->documents &&
                     (c->has_same_file || access(c->path, F_OK) != 0);
    if (c->is_replaced) {
        (void)snprintf(text, sizeof(text), "it replaces the documents from %s", from);
    } else {
        (void)snprintf(text, sizeof(text),
                       "the documents from %s stay, since their files are others; name the set "
                       "`%s` to replace them",
                       from, name_of(c->root));
    }
    if (c->shared > 0 || c->root->given[0] != '\0') { /* Most ids could lie below ".". */
        follower__note(f, INGEST_NOTE, c->root->name, text);
    }
}

/* Lists the documents that have the root's name, as their set or in their ids. */
static enum shoal_err list_named(const struct follower *f, const struct follower_root *root,
                                 bool is_survey, stored_take_fn *take, void *arg,
                                 struct errbuf *why)
{
    char prefix[PATH_MAX];
    char own[3 * PATH_MAX];
    SCOPED(buf_release) struct buf filter = buf_make(FILTER_BYTES_MAX);
    SCOPED(mem_free) char *address = address_of_absolute(root->path);
    TRY_ALLOC(address);
    (void)snprintf(own, sizeof(own), "%s/", address);
    (void)snprintf(prefix, sizeof(prefix), "%s%s", root->given, root->given[0] == '\0' ? "" : "/");
    TRY(JSON_BUILD(
        &filter,
        KV_IF(prefix[0] != '\0',
              KV_ARRAY(
                  "should",
                  KV_OBJECT(NULL, KV("key", "document"), KV_OBJECT("match", KV("prefix", prefix))),
                  KV_OBJECT(NULL, KV("key", "set"), KV_OBJECT("match", KV("value", root->given))))),
        KV_IF(is_survey,
              KV_OBJECT("must_not", KV("key", "source"), KV_OBJECT("match", KV("prefix", own))))));
    return stored_list(f->config.store, "filter", buf_slice(&filter), take, arg, why);
}

enum shoal_err follower__load_sets(struct follower *f, stored_take_fn *take, struct errbuf *why)
{
    const struct ingest_config *c = f->config.pass;
    follower__forget_checkouts(f);
    for (size_t i = 0; c->sync && i < f->config.roots_len; i++) {
        struct checkout_survey survey = { f, &f->config.roots[i] };
        const size_t first = f->checkouts_len;
        bool has_some = follower__set(f) != NULL;
        if (survey.root->is_folder && c->set == NULL) {
            TRY(list_named(f, survey.root, true, count_document, &survey, why));
        }
        for (size_t k = first; k < f->checkouts_len; k++) {
            judge(f, &f->checkouts[k]);
            has_some = has_some || f->checkouts[k].is_replaced;
        }
        TRY(has_some ? list_named(f, survey.root, false, take, f, why) : SHOAL_OK);
    }
    return SHOAL_OK;
}

void follower__forget_checkouts(struct follower *f)
{
    while (f->checkouts_len > 0) {
        mem_free(f->checkouts[--f->checkouts_len].path);
    }
    mem_free(TAKE(f->checkouts));
    f->checkouts_cap = 0;
}
