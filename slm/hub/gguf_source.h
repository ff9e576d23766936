/* GGUF source: a model that a repository offers as GGUF files. Only the heads of the files are
 * fetched at first, so that a model which will not run is refused before its download.
 *
 * Private to the directory. Threads: as fetch.h. */
#ifndef SHOAL_SLM_HUB_GGUF_SOURCE_H
#define SHOAL_SLM_HUB_GGUF_SOURCE_H

#include "slm/hub/fetch.h"
#include "slm/hub/reference.h"

/* Chooses among the sizes in which the repository has its model: about four bits a weight for a
 * language model, and eight for the other kinds, whose results are compared. `file` stays empty if
 * there is no whole model. Errors are those of fetch_listing. */
SHOAL_MUST_CHECK enum shoal_err gguf_source_choose(struct fetch *f, enum model_kind kind,
                                                   char file[REFERENCE_PATH_MAX],
                                                   struct errbuf *why);
/* Tries the heads of all parts of the model in a directory below `dir`, and finds its kind. Errors
 * are those of fetch_file and trial_of_head. */
SHOAL_MUST_CHECK enum shoal_err gguf_source_check(struct fetch *f, const char *file,
                                                  const char *dir, enum model_kind *kind,
                                                  struct errbuf *why);
/* Fetches all parts into `dir`. SHOAL_EFULL comes before the first byte, if the disk has no room to
 * fetch and join them. The other errors are those of fetch_file. */
SHOAL_MUST_CHECK enum shoal_err gguf_source_fetch(struct fetch *f, const char *file,
                                                  const char *dir, struct errbuf *why);

#endif
