/* A look at an origin. Its listing comes in any order, so it is collected and sorted. Then it is
 * walked folder by folder, with the selection that local folders have.
 *
 * A listing that has failed may lack an ignore file, so none of its files is taken. The same holds
 * within a folder that is unlisted. */
#include "sync/follower_private.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/scan.h"
#include "base/scope.h"
#include "text/ignore_text.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

/* A local file's first bytes tell its kind. A remote one is not fetched for that if its ending
 * tells enough, so no kind of text may share one of these. */
#define ENDINGS_WITHOUT_TEXT                                                                    \
    "3gp avi flv m2ts m4v mkv mov mp4 mpeg mpg mxf ogv vob webm wmv aac aif aiff flac m4a m4b " \
    "mp3 ogg opus wav wma dmg img iso ova qcow2 vdi vhdx vmdk wim 7z bz2 cab deb msi rar rpm "  \
    "tar xz zst dll dylib exe so arw avif cr2 cr3 dng heic heif nef psd gguf onnx parquet "     \
    "safetensors sqlite sqlite3 otf ttf woff woff2"
#define ENDINGS_OF_PICTURES "bmp gif jp2 jpeg jpg png tif tiff webp"

struct listed_object {
    const char *name; /* A folder's ends with a slash. */
    uint64_t version, bytes;
    int64_t modified_s;
    bool is_unlisted;
};

struct origin_listing {
    struct follower_look *look;
    struct arena names;
    struct buf objects;
    const struct listed_object *begin, *end; /* once they are sorted */
    struct errbuf why;
};

/* --- fetching --------------------------------------------------------------------------------- */

bool follower__is_skipped(const struct follower *f, const char *name)
{
    char text[16];
    const char *dot = strrchr(name, '.');
    const size_t len = slice_put(text, sizeof(text), 0, slice_from_str(dot == NULL ? "" : dot + 1));
    for (size_t i = 0; i < len; i++) {
        text[i] = (char)tolower((unsigned char)text[i]);
    }
    return line_is_one_of(slice_make(text, len), ENDINGS_WITHOUT_TEXT) ||
           (line_is_one_of(slice_make(text, len), ENDINGS_OF_PICTURES) &&
            strcmp(extract_ocr(f->config.ocr), EXTRACT_OCR_OFF) == 0);
}

enum shoal_err follower__fetch(const struct follower *f, const char *name, uint64_t bytes_max,
                               int *fd, struct errbuf *why)
{
    const struct follower_config *c = &f->config;
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/fetch-XXXXXX",
                   c->scratch_dir == NULL ? "/tmp" : c->scratch_dir);
    *fd = mkostemp(path, O_CLOEXEC);
    if (*fd < 0 || unlink(path) != 0) {
        return err_errno(why, errno, "cannot make a file to fetch it into");
    }
    return c->origin->fetch(c->origin, name, bytes_max, *fd, why);
}

/* --- collecting ------------------------------------------------------------------------------- */

/* Makes l->id that of a name, and returns where the name begins. It is cut one byte past the limit.
 */
static char *set_id(struct follower_look *l, struct slice name)
{
    const size_t at = (size_t)snprintf(l->id, sizeof(l->id), "%s%s", l->root->name,
                                       l->root->name[0] == '\0' || name.len == 0 ? "" : "/");
    (void)slice_put(l->id, TREE_ID_MAX + 2, at, name);
    return l->id + at;
}

/* Replaces what must not be shown, and returns whether the name is a plain relative path. */
static bool clean_name(char *name, size_t len)
{
    const bool is_utf8 = json_is_utf8(slice_make(name, len));
    bool is_plain = is_utf8;
    for (size_t i = 0; i < len; i++) {
        const unsigned char c = (unsigned char)name[i];
        const size_t dots = strspn(name + i, ".");
        if (c < ' ' || c == 0x7F || (c > 0x7F && !is_utf8)) {
            name[i] = '?';
            is_plain = false;
        } else if ((i == 0 || name[i - 1] == '/') && dots <= 2 &&
                   (i + dots == len || name[i + dots] == '/')) {
            is_plain = false;
        }
    }
    return is_plain;
}

static enum shoal_err collect(void *arg, const struct origin_entry *o)
{
    struct origin_listing *s = arg;
    struct follower_look *l = s->look;
    char path[PATH_MAX];
    const bool is_folder = line_ends_with_any(o->name, "/");
    char *name = set_id(l, o->name);
    const size_t room = (size_t)(l->id + TREE_ID_MAX + 1 - name);
    const size_t len = o->name.len < room ? o->name.len : room;
    if (l->follower->is_stopped || l->rc != SHOAL_OK) {
        return SHOAL_ECANCELED;
    }
    if (!clean_name(name, len) || len == room || len == 0) {
        memcpy(name + len, "/", 2); /* No file has such an id, so none is taken for this one. */
        if (o->is_unlisted || (!is_folder && len > 0)) {
            follower__mark_refused(l, INGEST_FAILED,
                                   len == room ? FOLLOWER_TOO_LONG : "its name is no plain path");
        }
        return SHOAL_OK;
    }
    /* Scans are reused by this hash, and two files may have the same size and time. */
    follower__path(l->root, l->id, path);
    const uint64_t seed = hash64_seeded(path, strlen(path), o->bytes);
    const struct listed_object object = { arena_strndup(&s->names, name, len),
                                          hash64_seeded(o->version.data, o->version.len, seed),
                                          o->bytes, o->modified_s, o->is_unlisted };
    return object.name == NULL ? SHOAL_ENOMEM : buf_append(&s->objects, &object, sizeof(object));
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct listed_object *)a)->name, ((const struct listed_object *)b)->name);
}

/* --- what the selection asks ------------------------------------------------------------------ */

static const struct listed_object *find(const struct origin_listing *s, const char *name)
{
    const struct listed_object key = { .name = name };
    return bsearch(&key, s->begin, (size_t)(s->end - s->begin), sizeof(key), compare_names);
}

static bool holds(void *listing, const char *name)
{
    return find(listing, name) != NULL;
}

/* Gives the decoded lines, for mem_free(). */
static enum shoal_err read_text(int fd, char **out, struct errbuf *why)
{
    const off_t len = lseek(fd, 0, SEEK_END);
    SCOPED(mem_free) char *bytes = len < 0 ? NULL : mem_calloc(1, (size_t)len + 1);
    SCOPED(buf_release) struct buf text = buf_make(IGNORE_TEXT_BYTES_MAX);
    if (bytes == NULL || pread(fd, bytes, (size_t)len, 0) != len) {
        return err_set(why, SHOAL_EIO, "cannot read its copy");
    }
    TRY(ignore_text_decode(slice_make(bytes, (size_t)len), &text, why));
    const char *lines = buf_cstr(&text);
    TRY_ALLOC(*out = lines == NULL ? NULL : mem_strdup(lines));
    return SHOAL_OK;
}

/* An ignore file is fetched when it has changed. An entry beside that of the file keeps its text.
 */
static enum shoal_err read_patterns(void *listing, const char *name, struct ignore_list *to,
                                    struct errbuf *why)
{
    const struct origin_listing *s = listing;
    struct follower *f = s->look->follower;
    const struct listed_object *o = find(s, name);
    char id[PATH_MAX];
    if (o == NULL) {
        return SHOAL_OK;
    }
    if ((o > s->begin && compare_names(o - 1, o) == 0) ||
        (o + 1 < s->end && compare_names(o, o + 1) == 0)) {
        return err_set(why, SHOAL_EEXISTS, "several files have this name");
    }
    if (o->bytes > IGNORE_BYTES_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "it has more than %u MiB of patterns",
                       IGNORE_BYTES_MAX >> 20);
    }
    const char *root = s->look->root->name;
    (void)snprintf(id, sizeof(id), "%s%s%s/", root, root[0] == '\0' ? "" : "/", name);
    mutex_lock(&f->mutex);
    struct tree_entry *e = follower__mark(s->look, id, false);
    mutex_unlock(&f->mutex);
    enum shoal_err rc = e == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    if (e != NULL && (e->patterns == NULL || e->identity != o->version)) {
        int fd = -1;
        mem_free(e->patterns);
        e->patterns = NULL;
        e->identity = o->version;
        rc = follower__fetch(f, name, IGNORE_BYTES_MAX, &fd, why);
        rc = rc == SHOAL_OK ? read_text(fd, &e->patterns, why) : rc;
        (void)close(fd);
    }
    return rc == SHOAL_OK ? ignore_add(to, slice_from_str(e->patterns)) : rc;
}

/* --- walking ---------------------------------------------------------------------------------- */

/* The objects have the name l->id. Nobody can say which of them a fetch brings, so a change of any
 * counts. */
static void visit_file(struct follower_look *l, const struct listed_object *o,
                       const struct listed_object *end)
{
    struct follower *f = l->follower;
    uint64_t version = 0;
    for (const struct listed_object *twin = o; twin < end; twin++) {
        version += twin->version;
    }
    mutex_lock(&f->mutex);
    struct tree_entry *e = follower__mark(l, l->id, true);
    if (e != NULL) {
        e->has_twin = end - o > 1;
        (void)follower__mark_file(l, l->id, version, o->bytes, o->modified_s);
    }
    mutex_unlock(&f->mutex);
}

/* The objects are the folder l->id and all below it. Their names share `shared` bytes. */
static void visit_folder(struct origin_listing *s, const struct listed_object *o,
                         const struct listed_object *end, size_t shared)
{
    struct follower_look *l = s->look;
    err_clear(&s->why);
    for (size_t folders = 0; o < end && o->name[shared] == '\0'; o++) {
        if (o->is_unlisted) {
            follower__mark_failed(l, err_set(&s->why, SHOAL_EIO, "it cannot be listed"), &s->why);
            return;
        }
        if (++folders == 2) {
            follower__mark_refused(
                l, INGEST_FAILED,
                "several folders have this name, so files may be missing; rename the others");
        }
    }
    if (!selection_enter(l->selection, l->id)) {
        follower__mark_failed(l, err_pass(&s->why, &l->follower->unusable), &s->why);
        return;
    }
    for (const struct listed_object *next = o; o < end && l->rc == SHOAL_OK; o = next) {
        const size_t len = shared + strcspn(o->name + shared, "/");
        const bool is_folder = o->name[len] == '/';
        while (next < end && strncmp(next->name, o->name, len + 1) == 0) {
            next++;
        }
        (void)set_id(l, slice_make(o->name, len));
        if (l->follower->is_stopped) {
            l->rc = SHOAL_ECANCELED;
        } else if (!selection_takes(l->selection, l->id, is_folder)) {
            follower__mark_left_out(l);
        } else if (is_folder) {
            visit_folder(s, o, next, len + 1);
        } else {
            visit_file(l, o, next);
        }
    }
    selection_leave(l->selection);
}

void follower__visit_origin(struct follower_look *l)
{
    struct origin *origin = l->follower->config.origin;
    struct origin_listing s = { .look = l };
    arena_init(&s.names, SIZE_MAX / 2);
    buf_init(&s.objects, FOLLOWER_BYTES_MAX);
    const enum shoal_err rc = origin->list(origin, collect, &s, &s.why);
    const size_t len = s.objects.len / sizeof(*s.begin);
    (void)set_id(l, SLICE_LIT(""));
    if (rc != SHOAL_OK) {
        follower__mark_failed(l, rc, &s.why);
    } else if (len > 0) {
        qsort(s.objects.data, len, sizeof(*s.begin), compare_names);
        s.begin = (const void *)s.objects.data;
        s.end = s.begin + len;
        selection_use_remote(l->selection, (struct selection_remote){ holds, read_patterns, &s });
        visit_folder(&s, s.begin, s.end, 0);
    }
    if (origin->prefetch != NULL) {
        origin->prefetch(origin, NULL, 0);
    }
    arena_release(&s.names);
    buf_release(&s.objects);
}
