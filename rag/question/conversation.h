/* Conversation: gives a follow-up question its subject from the turns before it.
 *
 * The subject of a turn is its most telling run of words: "Brook kettle" in "How much does the
 * Brook kettle cost?". It stays the subject while later turns point at it.
 *
 *     "How long is its warranty?"    becomes "How long is Brook kettle's warranty?"
 *     "What about the toaster?"      becomes "How much does the toaster cost?" (ellipsis.h)
 *     "And when?"                    is put behind the question before it
 *
 * After "Who runs the harbour?", "he" and "she" mean the person whom the answer has named.
 *
 * Any other question stays as it is, since it may have changed the subject. The turn before it is
 * its topic. Pronouns are known in English.
 *
 * A turn continues the one before it if it is completed from that, begins with "and", or has a
 * single telling word, as "How much of that is paid?" has.
 *
 * Threads: any. */
#ifndef SHOAL_RAG_QUESTION_CONVERSATION_H
#define SHOAL_RAG_QUESTION_CONVERSATION_H

#include "rag/earlier.h"
#include "rag/question/ellipsis.h"
#include "slm/chat_types.h"

struct follow_up {
    struct slice question; /* It can be understood without the conversation. */
    struct slice topic;    /* the question before it, made whole in the same way; may be empty */
    struct slice answer;   /* the beginning of the answer to that one; may be empty */
    struct earlier_questions earlier; /* The last of them is the topic. */
    bool is_ellipsis;
    bool is_loose; /* The question has its subject in brackets, which is a guess. */
};

/* `history` has the messages before the question, oldest first. Texts of *out lie in the arena or
 * point into the arguments. Errors as ellipsis_read's. */
SHOAL_MUST_CHECK enum shoal_err conversation_resolve(const struct chat_message *history, size_t len,
                                                     struct slice question,
                                                     const struct likeness *likeness,
                                                     struct arena *arena, struct follow_up *out);

#endif
