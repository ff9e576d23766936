/* Embedder prefixes: many embedders were trained with some words before each question and others
 * before each passage, and find less without them. The embedder itself adds nothing. Its caller
 * does, who knows which of the two a text is.
 *
 * Threads: any. */
#ifndef SHOAL_SLM_EMBEDDER_PREFIXES_H
#define SHOAL_SLM_EMBEDDER_PREFIXES_H

#define EMBEDDER_PREFIX_MAX 191 /* bytes */

struct embedder_prefixes {
    char query[EMBEDDER_PREFIX_MAX + 1];
    char passage[EMBEDDER_PREFIX_MAX + 1];
};

/* Some publishers tell the prefixes only in the model's card, and GGUF files of others never have
 * them. If both are empty, this sets those of a well-known family that the name belongs to. */
void embedder_prefixes_default(const char *name, struct embedder_prefixes *prefixes);

/* Reads those of a GGUF file, or else the default for the name. A damaged file has none. */
void embedder_prefixes_read(const char *path, const char *name, struct embedder_prefixes *out);

#endif
