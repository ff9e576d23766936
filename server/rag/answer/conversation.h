/* Conversation: gives a follow-up question its subject from the turns before it.
 *
 * The subject of a turn is its most telling run of words: "Brook kettle" in "How much does the
 * Brook kettle cost?". It stays the subject while later turns point at it.
 *
 *     "How long is its warranty?"    becomes "How long is Brook kettle's warranty?"
 *     "What about the toaster?"      becomes "How much does the toaster cost?"
 *     "And when?"                    is put behind the question before it
 *
 * After "Who runs the harbour?", "he" and "she" mean the person whom the answer has named.
 *
 * Any other question stays as it is, since it may have changed the subject. The turn before it is
 * its topic, and a second form of it has the subject behind it in brackets. Pronouns are known
 * in English, German, French, Spanish and Chinese. parallel.h may find a better place for the new
 * word of "What about ..?".
 *
 * Pure. Threads: any. */
#ifndef SHOAL_SERVER_RAG_ANSWER_CONVERSATION_H
#define SHOAL_SERVER_RAG_ANSWER_CONVERSATION_H

#include "base/arena.h"
#include "base/err.h"
#include "slm/chat_types.h"

struct follow_up {
    struct slice question; /* It can be understood without the conversation. */
    struct slice topic;    /* the question before it, made whole in the same way; may be empty */
    struct slice answer;   /* the beginning of the answer to that one; may be empty */
    struct slice other;    /* the "toaster" of "What about the toaster?"; may be empty */
    /* If the question has stayed as it is and lacks the subject, this has both. Else it is empty.
     */
    struct slice with_subject;
};

/* `history` has the messages before the question, oldest first. Texts of *out lie in the arena or
 * point into the arguments. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err conversation_resolve(const struct chat_message *history, size_t len,
                                                     struct slice question, struct arena *arena,
                                                     struct follow_up *out);
/* Sets f->question to f->topic with f->other in place of `word`, which is a part of the topic.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err conversation_replace(struct follow_up *f, struct slice word,
                                                     struct arena *arena);

#endif
