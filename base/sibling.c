#include "base/sibling.h"

#include <dlfcn.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* From the directory of a program or library: a build tree has bin/ with lib/ and tests/ beside it,
 * an installed one also libexec/shoal/, to both of which a lib/<machine>/ is one step farther. */
static const char *const steps[] = { "", "../bin/", "../libexec/shoal/", "../../bin/",
                                     "../../libexec/shoal/" };

static bool find_from(const char *file, const char *name, char *out, size_t size)
{
    const char *slash = strrchr(file, '/');
    if (slash == NULL) {
        return false;
    }
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        int n = snprintf(out, size, "%.*s/%s%s", (int)(slash - file), file, steps[i], name);
        if (n > 0 && (size_t)n < size && access(out, X_OK) == 0) {
            return true;
        }
    }
    return false;
}

enum shoal_err sibling_find(const struct sibling *s, char *out, size_t size, struct errbuf *why)
{
    const char *told = getenv(s->variable);
    if (told != NULL && told[0] != '\0') {
        int n = snprintf(out, size, "%s", told);
        if (n > 0 && (size_t)n < size && access(out, X_OK) == 0) {
            return SHOAL_OK;
        }
        return err_set(why, SHOAL_EUNAVAILABLE, "%s is %s, which is no program", s->variable, told);
    }
    char self[PATH_MAX];
    ssize_t len = readlink("/proc/self/exe", self, sizeof(self) - 1);
    if (len > 0) {
        self[len] = '\0';
        if (find_from(self, s->name, out, size)) {
            return SHOAL_OK;
        }
    }
    /* The file that this very code was loaded from; behind links, since an installed one has some.
     */
    Dl_info info;
    char library[PATH_MAX];
    if (dladdr((const void *)steps, &info) != 0 && info.dli_fname != NULL &&
        realpath(info.dli_fname, library) != NULL && find_from(library, s->name, out, size)) {
        return SHOAL_OK;
    }
    /* A library that lies far from the programs needs to be told of one of them only. */
    const char *shoald = getenv(SIBLING_SHOALD_VARIABLE);
    if (shoald != NULL && realpath(shoald, self) != NULL && find_from(self, s->name, out, size)) {
        return SHOAL_OK;
    }
    return err_set(why, SHOAL_EUNAVAILABLE,
                   "%s, which %s, is missing: install it with Shoal, or set %s to its path",
                   s->name, s->does, s->variable);
}
