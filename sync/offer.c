#include "sync/offer.h"

#include "base/scan.h"
#include "base/scope.h"
#include "sync/selection.h"
#include "sync/tree.h"
#include "text/secret.h"

struct offer_walk {
    const struct offer *offer;
    const struct clock *clock;
    uint64_t deadline_ns;
    struct ingest_report report;
    struct file_selection *selection;
    size_t depth; /* folders that are entered */
    struct errbuf failure;
};

static const struct offered_file *find(const struct offered_file *files, size_t len,
                                       const char *path)
{
    for (size_t i = 0; i < len; i++) {
        if (strcmp(files[i].path, path) == 0) {
            return &files[i];
        }
    }
    return NULL;
}

static bool holds(void *walk, const char *path)
{
    const struct offer *o = ((const struct offer_walk *)walk)->offer;
    return find(o->entries, o->len, path) != NULL;
}

static enum shoal_err read_patterns(void *walk, const char *path, struct ignore_list *to,
                                    struct errbuf *why)
{
    const struct offer *o = ((const struct offer_walk *)walk)->offer;
    const struct offered_file *file = find(o->ignore_files, o->ignore_files_len, path);
    return file == NULL ? SHOAL_OK : ignore_add_bytes(to, file->data, why);
}

static void on_event(void *walk, const struct ingest_event *event)
{
    struct offer_walk *w = walk;
    (void)err_set(&w->failure, SHOAL_EINVAL, "%s: %s", event->path, event->text);
}

/* Returns how many bytes of a path are its folder's, with the slash. */
static size_t folder_len(const char *path)
{
    const char *slash = memrchr(path, '/', strlen(path) - 1);
    return slash == NULL ? 0 : (size_t)(slash - path) + 1;
}

static enum shoal_err check_paths(const struct offer *o, struct errbuf *why)
{
    for (size_t i = 0; i < o->len; i++) {
        const char *path = o->entries[i].path;
        bool is_plain = path[0] != '\0' && strlen(path) <= TREE_ID_MAX;
        for (struct slice rest = slice_from_str(path); is_plain && rest.len > 0;) {
            const struct slice name = line_take(&rest, '/');
            is_plain = name.len > 0 && !slice_is(name, ".") && !slice_is(name, "..");
        }
        if (!is_plain) {
            return err_set(why, SHOAL_EINVAL,
                           "entries[%zu].path: must be a relative path of up to %d bytes", i,
                           TREE_ID_MAX);
        }
        const size_t len = folder_len(o->entries[0].path);
        if (folder_len(path) != len || strncmp(path, o->entries[0].path, len) != 0) {
            return err_set(why, SHOAL_EINVAL, "entries[%zu].path: all must lie in one folder", i);
        }
    }
    return SHOAL_OK;
}

/* Decides about a file, or about a folder with its slash. */
static enum selection_rule decide(struct offer_walk *w, struct slice path)
{
    char text[TREE_ID_MAX + 1];
    const bool is_folder = line_ends_with_any(path, "/");
    (void)slice_put(text, sizeof(text), 0, slice_make(path.data, path.len - is_folder));
    if (selection_takes(w->selection, text, is_folder)) {
        return BY_NO_RULE;
    }
    const enum selection_rule rule = selection_last_rule(w->selection);
    return rule == BY_NO_RULE ? BY_HIDDEN : rule;
}

/* Enters the entries' folder, or gives the rule that leaves it out. */
static enum shoal_err descend(struct offer_walk *w, enum selection_rule *rule, struct errbuf *why)
{
    const char *path = w->offer->entries[0].path;
    *rule = BY_NO_RULE;
    for (size_t len = 0; *rule == BY_NO_RULE;) {
        if (!selection_enter(w->selection, "")) {
            return err_pass(why, &w->failure);
        }
        w->depth++;
        if (len == folder_len(path)) {
            break;
        }
        len += strcspn(path + len, "/") + 1;
        *rule = decide(w, slice_make(path, len));
    }
    return SHOAL_OK;
}

static enum shoal_err walk(struct offer_walk *w, enum selection_rule *out, struct errbuf *why)
{
    enum selection_rule of_folder;
    TRY(descend(w, &of_folder, why));
    for (size_t i = 0; i < w->offer->len; i++) {
        const struct offered_file *e = &w->offer->entries[i];
        if (clock_mono_ns(w->clock) > w->deadline_ns) {
            return err_set(why, SHOAL_ETIMEOUT, "the ignore files take too long to apply");
        }
        out[i] = of_folder != BY_NO_RULE ? of_folder : decide(w, slice_from_str(e->path));
        if (out[i] == BY_NO_RULE && !selection_last_is_named(w->selection) &&
            secret_in_bytes(e->data) != NULL) {
            out[i] = BY_SECRET;
        }
    }
    return SHOAL_OK;
}

static void end_walk(struct offer_walk *w)
{
    for (; w->depth > 0; w->depth--) {
        selection_leave(w->selection);
    }
    selection_free(w->selection);
    report_release(&w->report);
}
SCOPE_VALUE(struct offer_walk, end_walk);

enum shoal_err offer_select(const struct offer *offer, const struct clock *clock,
                            uint64_t deadline_ns, enum selection_rule *out, struct errbuf *why)
{
    TRY(check_paths(offer, why));
    SCOPED(end_walk)
    struct offer_walk w = { .offer = offer, .clock = clock, .deadline_ns = deadline_ns };
    report_init(&w.report, on_event, &w);
    TRY(selection_new(NULL, NULL, &w.report, &w.selection));
    selection_use_remote(w.selection, (struct selection_remote){ holds, read_patterns, &w });
    return offer->len == 0 ? SHOAL_OK : walk(&w, out, why);
}
