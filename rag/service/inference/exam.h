/* Exam: asks a language model about an invented island, with the prompts and the tools of real
 * answers, and grades its replies by rule. exam_items.c has the questions and the documents.
 *
 * Threads: that of the call; it blocks for minutes. */
#ifndef SHOAL_RAG_SERVICE_INFERENCE_EXAM_H
#define SHOAL_RAG_SERVICE_INFERENCE_EXAM_H

#include "rag/answer/prompt.h"
#include "rag/service/inference/models.h"

#define EXAM_ITEMS_LEN 14
#define EXAM_PASSAGES_LEN 4

enum exam_part { EXAM_READING, EXAM_REFUSING, EXAM_CITING, EXAM_TOOLS, EXAM_PARTS_LEN };

struct exam_item {
    enum exam_part part;
    uint32_t cited; /* the passage that the reply must cite, and no other; 0: any */
    const char *question;
    const char *answer; /* a word that the reply must have; NULL: it must refuse */
    /* An item with tools is shown one passage. A call finds a further text if its arguments have
     * one of the keywords. Without such a text, an answerable item must be answered at once. */
    const char *document, *shown;
    const char *hidden, *keywords[4];
};

/* The items with tools come last. All others share the passages, which a model thus reads once. */
extern const struct exam_item exam_items[EXAM_ITEMS_LEN];
extern const struct passage exam_passages[EXAM_PASSAGES_LEN];
/* The statement that makes the exam's one table, and what the tool `tables` says about that. */
extern const char exam_table_sql[], exam_table_json[];

struct exam_result {
    enum exam_part part;
    const char *question;
    struct slice calls, reply;
    struct errbuf fault; /* Its text is empty if the item is passed. */
    uint64_t ms;
};

/* Asks one item. The result lies in the call's arena. Errors are those of metered_chat: they say
 * nothing about the model's ability. SHOAL_ECANCELED: the client has gone. */
SHOAL_MUST_CHECK enum shoal_err exam_ask(struct call *call, const char *model,
                                         const struct exam_item *item, struct exam_result *out);
/* Returns the best way that the results so far allow. */
enum model_way exam_way(const struct exam_result *results, size_t len);

#endif
