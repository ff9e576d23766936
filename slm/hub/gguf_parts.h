/* GGUF parts: a large model is published in files "NAME-00001-of-00003.gguf" and so on. The first
 * has the keys, and each has some of the tensors. The store keeps one file with one checksum, so
 * the parts are joined. A model in one file counts as its own only part.
 *
 * Private to the directory. Threads: any. */
#ifndef SHOAL_SLM_HUB_GGUF_PARTS_H
#define SHOAL_SLM_HUB_GGUF_PARTS_H

#include "base/disk.h"
#include "base/err.h"

#include <gguf.h>
#include <stdbool.h>

#define GGUF_PART_SUFFIX_LEN (sizeof("-00001-of-00003.gguf") - 1)
#define GGUF_PARTS_MAX 1000

/* Returns how many parts the name says there are, or 0 if it is not that of a part. */
unsigned gguf_parts_count(const char *path);
/* Returns the same, but at least 1. */
unsigned gguf_parts_len(const char *path);
/* Prints the path of a part, counted from 0, by that of any part. */
void gguf_parts_path(const char *path, unsigned part, char out[DISK_PATH_MAX]);

/* Reads the heads of all parts, and makes that of the whole model. The caller frees *out.
 * SHOAL_ENOTFOUND a part; SHOAL_EINVAL one is no whole GGUF file, or they do not belong together.
 */
SHOAL_MUST_CHECK enum shoal_err gguf_parts_head(const char *path, struct gguf_context **out,
                                                struct errbuf *why);
/* Writes the whole model to the new file `to`. With `consumes`, each part is removed as soon as it
 * is copied, so that the disk needs room for only one more. The errors are those above, SHOAL_EFULL
 * and SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err gguf_parts_join(const char *path, const char *to, bool consumes,
                                                struct errbuf *why);

#endif
