/* Reference: the text by which a user names a model of the hub, and the name that it gets here.
 *
 * Private to the directory. Threads: pure functions. */
#ifndef SHOAL_SLM_HUB_REFERENCE_H
#define SHOAL_SLM_HUB_REFERENCE_H

#include "slm/inference.h"

#include <stdbool.h>

#define REFERENCE_WORD_MAX 128
#define REFERENCE_PATH_MAX 512

struct reference {
    char repository[2 * REFERENCE_WORD_MAX + 2]; /* "ORG/NAME" */
    char file[REFERENCE_PATH_MAX];               /* a GGUF file, perhaps in a folder; or empty */
    char revision[REFERENCE_WORD_MAX];           /* "main", "refs/pr/1"; or empty */
};

/* Takes "ORG/NAME[/PATH.gguf][@REVISION]" apart. Returns false for another form. */
bool reference_parse(const char *text, struct reference *out);
/* Returns whether a reference could name this file of a repository. */
bool reference_is_gguf(const char *file);
/* Makes a model's name of the last word of a path, without ".gguf" and the number of a part.
 * Returns false if that is no name. */
bool reference_name(const char *path, char out[MODEL_NAME_MAX + 1]);

#endif
