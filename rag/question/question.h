/* Question: what kind of answer a question wants, told by how it is phrased.
 *
 * Most want a fact ("When does it open?"), which stands in one place. Others need more than that:
 *     a summary     "Summarise notes.md", "What is the manual about?"
 *     a comparison  "What is the difference between plan A and plan B?"
 *     a list        "List all error codes", "Which file types can I ingest?"
 * People ask for these in few ways, so a table of phrases tells them, in English, German, French
 * and Spanish. Whatever is in no phrase wants a fact. A language model would know more phrases, but
 * takes longer than the whole search, and a small one is often wrong.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_QUESTION_QUESTION_H
#define SHOAL_RAG_QUESTION_QUESTION_H

#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>

#define QUESTION_SUBJECTS_MAX 4

enum question_kind {
    QUESTION_FACT,
    QUESTION_SUMMARY,
    QUESTION_COMPARISON,
    QUESTION_LIST,
    QUESTION_CHANGES, /* Its subjects are versions. Without one it wants the latest. */
};

/* Slices of the question. */
struct question {
    enum question_kind kind;
    /* What it is about, without articles: two or more of a comparison, one of others. None: the
     * summary is of "this document" or of "everything". */
    struct slice subjects[QUESTION_SUBJECTS_MAX];
    size_t subjects_len;
    struct slice aspect; /* in which they are compared: "faster"; empty: in all */
    bool in_doubt; /* it may want a fact as well: "What is Debian about?", "What is it about?" */
};

void question_read(struct slice text, struct question *out);
/* Whether it wants several things: surely, or because it asks for a list in the plural. */
bool question_wants_several(const struct question *q);
/* Returns the part of the text from its first subject to its last, without words like "Summarise".
 * That is the whole text if it may want a fact. */
struct slice question_matter(struct slice text);

#endif
