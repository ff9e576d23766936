/* Store: directories of models. Each has a list, models.json:
 *
 *     [{"name", "kind": "embedder" | "generator" | "reader", "file", "sha256", "dims", "context",
 *       "source", "signature", "on_demand", "weights_sha256"}]
 *
 * One without a file is not here yet: a generator fetches it from its source into the user's own
 * store. So a package need not carry gigabytes.
 *
 * One comes with the program; another is the user's own, for models that were pulled:
 * $XDG_DATA_HOME/shoal/models, or ~/.local/share/shoal/models.
 *
 * Threads: any; processes that change one directory at a time wait for each other. */
#ifndef SHOAL_SLM_HUB_STORE_H
#define SHOAL_SLM_HUB_STORE_H

#include "base/disk.h"
#include "base/err.h"
#include "base/slice.h"
#include "slm/inference.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define MODELS_MAX 32
/* A running generator looks so often whether the list has changed. */
#define STORE_LOOK_MS 100
#define STORE_LIST_NAME "models.json"
#define STORE_LIST_MAX (1u << 20) /* bytes */
#define MODEL_SIGNATURE_MAX 255

struct listed_model {
    char name[MODEL_NAME_MAX + 1];
    char path[DISK_PATH_MAX]; /* "": it is not here yet */
    char sha256[65];          /* "": not known */
    enum model_kind kind;
    uint32_t context;
    uint32_t dim;
    char source[512];                        /* where it is from: "ORG/NAME"; may be empty */
    char signature[MODEL_SIGNATURE_MAX + 1]; /* as signature.h has it; "": it is not signed */
    char weights_sha256[65]; /* of one that is not here yet, for pull.h; "": not known */
    bool is_on_demand;       /* It is fetched only when a request needs it. */
};

struct models {
    struct listed_model files[MODELS_MAX];
    size_t len;
};

/* The user's own directory, which need not exist. SHOAL_ENOTFOUND when there is no home. */
SHOAL_MUST_CHECK enum shoal_err store_own_dir(char out[DISK_PATH_MAX], struct errbuf *why);

/* Adds what the directory lists. A model takes the place of one that has its name already; kinds of
 * a later version are passed over. SHOAL_ENOTFOUND no list; SHOAL_EINVAL a malformed one;
 * SHOAL_EFULL. */
SHOAL_MUST_CHECK enum shoal_err store_read(const char *dir, struct models *out, struct errbuf *why);
/* Does what store_read does, with the text of the directory's list. */
SHOAL_MUST_CHECK enum shoal_err store_parse(struct slice text, const char *dir, struct models *out,
                                            struct errbuf *why);
/* Appends the text of a list with these models. Returns out->failed. */
SHOAL_MUST_CHECK enum shoal_err store_print(const struct models *m, struct buf *out);
/* Appends the list beside the program, if there is one. */
SHOAL_MUST_CHECK enum shoal_err store_read_beside_program(struct models *out, struct errbuf *why);
/* Reads the directory's list into a new one, perhaps behind the list beside the program. A missing
 * list is empty. The caller frees *out, after a failure too. */
SHOAL_MUST_CHECK enum shoal_err store_load(const char *dir, bool with_shipped, struct models **out,
                                           struct errbuf *why);
/* Prints "DIR/NAME" and `end`. SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err store_path(const char *dir, const char *name, const char *end,
                                           char out[DISK_PATH_MAX], struct errbuf *why);

/* The first of the kind; with a name, that one: as listed, or as its source has it, in any case.
 * NULL when there is none. */
const struct listed_model *store_find(const struct models *m, enum model_kind kind,
                                      struct slice name);
/* Returns the model of exactly this name, whatever its kind, or NULL. */
const struct listed_model *store_find_name(const struct models *m, const char *name);

/* Puts the model on the directory's list, in the place of one of its name. Its file is there. */
SHOAL_MUST_CHECK enum shoal_err store_add(const char *dir, const struct listed_model *model,
                                          struct errbuf *why);
/* Takes it off and removes its file. SHOAL_ENOTFOUND. */
SHOAL_MUST_CHECK enum shoal_err store_remove(const char *dir, const char *name, struct errbuf *why);

/* Makes a folder for the parts of a download in a store that exists, and locks it until *fd is
 * closed, also by the death of the process. The holder may remove it. SHOAL_EBUSY: another has it,
 * or had it a moment ago. After a failure *fd is -1. */
SHOAL_MUST_CHECK enum shoal_err store_lock_folder(const char *path, int *fd, struct errbuf *why);

#endif
