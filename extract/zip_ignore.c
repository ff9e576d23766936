#include "extract/zip_ignore.h"

#include "base/glob.h"
#include "base/scan.h"
#include "base/scope.h"
#include "text/ignore_text.h"

#define FILE_BYTES_MAX (1U << 20)
#define ALL_BYTES_MAX (64U << 20)

struct zip_patterns {
    struct zip_patterns *next;
    struct slice folder; /* as it is stored, with its slash */
    size_t depth;        /* the number of its slashes */
    bool is_git;
    struct slice lines;
};

static enum shoal_err read_lines(struct zip *zip, size_t number, struct arena *arena,
                                 struct slice *out, struct errbuf *why)
{
    SCOPED(buf_release) struct buf bytes = buf_make(FILE_BYTES_MAX);
    SCOPED(buf_release) struct buf text = buf_make(IGNORE_TEXT_BYTES_MAX);
    TRY(zip__read_at(zip, number, &bytes, why));
    TRY(ignore_text_decode(buf_slice(&bytes), &text, why));
    TRY_ALLOC(out->data = arena_strndup(arena, text.len == 0 ? "" : text.data, text.len));
    out->len = text.len;
    return SHOAL_OK;
}

static void insert(struct zip_ignore *z, struct zip_patterns *p)
{
    struct zip_patterns **at = &z->first;
    while (*at != NULL && ((*at)->is_git != p->is_git ? p->is_git : (*at)->depth > p->depth)) {
        at = &(*at)->next;
    }
    p->next = *at;
    *at = p;
}

enum shoal_err zip_ignore__init(struct zip_ignore *z, struct zip *zip, struct markup *out)
{
    *z = (struct zip_ignore){ .arena = arena_make(ALL_BYTES_MAX) };
    for (size_t i = 0; zip__name(zip, i) != NULL; i++) {
        const char *path = zip__name(zip, i);
        const char *name = basename(path);
        struct errbuf why = { 0 };
        if (strcmp(name, ".shoalignore") != 0 && strcmp(name, ".gitignore") != 0) {
            continue;
        }
        struct zip_patterns *p = arena_alloc(&z->arena, sizeof(*p));
        TRY_ALLOC(p);
        *p = (struct zip_patterns){ .folder = slice_make(path, (size_t)(name - path)),
                                    .is_git = strcmp(name, ".gitignore") == 0 };
        for (const char *c = path; c < name; c++) {
            p->depth += *c == '/';
        }
        const enum shoal_err problem = read_lines(zip, i, &z->arena, &p->lines, &why);
        if (problem != SHOAL_OK) {
            markup_warn(out, "%s is not read, so its folder is left out: %s", path,
                        err_why(&why, problem));
            p->lines = SLICE_LIT("*");
        }
        insert(z, p);
    }
    return SHOAL_OK;
}

void zip_ignore__release(struct zip_ignore *z)
{
    arena_release(&z->arena);
}

/* `path` is the first parts of the member's name. */
static bool is_ignored(const struct zip_ignore *z, const char *stored, struct slice path,
                       bool is_folder)
{
    enum glob_verdict verdict = GLOB_UNMATCHED;
    for (const struct zip_patterns *p = z->first; p != NULL && verdict == GLOB_UNMATCHED;
         p = p->next) {
        if (strncmp(stored, p->folder.data, p->folder.len) != 0) {
            continue;
        }
        struct slice below = path;
        for (size_t i = 0; i < p->depth; i++) {
            (void)line_take(&below, '/');
        }
        verdict = below.len == 0 ? verdict : glob_verdict(p->lines, below, is_folder, false);
    }
    return verdict == GLOB_MATCHED;
}

bool zip_ignore__matches(const struct zip_ignore *z, const char *stored, const char *name)
{
    const size_t whole = strlen(name);
    for (size_t len = 1; len <= whole; len++) {
        if ((len == whole || name[len] == '/') &&
            is_ignored(z, stored, slice_make(name, len), len < whole)) {
            return true;
        }
    }
    return false;
}
