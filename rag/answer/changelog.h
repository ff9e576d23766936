/* Changelog: a document whose headings are versions, and what stands under each.
 *
 * It is known by a word like "changelog", "history" or "release" in its path, title or headings.
 * Without that, "3.2 Usage" would be a version too.
 *
 * Private to the directory. Pure. Threads: any. */
#ifndef SHOAL_RAG_ANSWER_CHANGELOG_H
#define SHOAL_RAG_ANSWER_CHANGELOG_H

#include "rag/retrieve/passages.h"

bool changelog_is(const struct passage *p);
/* Reads the version that the text has as its first or second word: "2.4", "Version 2.4.0" or
 * "[v2.4.0]". Returns a key that sorts as versions do, or 0 if there is none. */
uint64_t changelog_version(struct slice text);

/* Returns the heading of the release that a snippet of the passage stands under, if any. */
struct slice changelog_release_of(const struct passage *p, const struct snippet *s);

#endif
