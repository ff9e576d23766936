/* File question: what a question asks about the documents themselves.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_COMPUTE_FILE_QUESTION_H
#define SHOAL_RAG_COMPUTE_FILE_QUESTION_H

#include "rag/compute/terms.h"

struct file_question {
    bool counts;      /* It asks how many, and not which. */
    term_set subject; /* the words that the documents must have; none: all are meant */
    bool is_in_doubt; /* "Which files contain the keys" may ask what a manual says of files. */
};

/* Returns false for any other question, such as "which documents do I need". */
bool file_question_read(const struct question_terms *q, struct file_question *out);

/* "The latest minutes". */
struct file_phrase {
    bool is_latest; /* else the earliest is meant */
    term_set rank;  /* the words that say so */
    size_t noun;    /* the term that says what kind of document it is */
};

bool file_phrase_read(const struct question_terms *q, struct file_phrase *out);

/* Where a document stands in time. A member is 0 if it is not known. */
struct file_edition {
    uint32_t date;
    uint64_t version;
};

/* `date` is that of the document's metadata, and counts if its path and title have none as exact.
 */
struct file_edition file_edition_of(struct slice path, struct slice title, struct slice date);
/* Returns 1 if `a` is the later one, -1 if `b` is, and 0 if that cannot be told. */
int file_edition_compare(struct file_edition a, struct file_edition b);

/* How well the path and title of a document fit the phrase. */
struct file_rank {
    size_t words; /* of the question that they have; 0: they lack the noun */
    struct file_edition edition;
};

struct file_rank file_phrase_rank(const struct question_terms *q, const struct file_phrase *phrase,
                                  struct slice path, struct slice title, struct slice date);
/* Tells whether the question asks for the date of that document, and for nothing that stands in it.
 */
bool file_phrase_asks_date(const struct question_terms *q, const struct file_phrase *phrase,
                           struct slice path, struct slice title);
/* Returns the index of the one document that is meant. SIZE_MAX: fewer than two have a date or a
 * version, or two are equally late. */
size_t file_phrase_choose(const struct file_phrase *phrase, const struct file_rank *ranks,
                          size_t len);

#endif
