/* Answer match: whether an answer is one of those that are accepted, judged by a rule and without a
 * model. Case, accents, punctuation, separators of thousands and citations such as "[1]" do not
 * count. docs/evaluation.md describes the rules.
 *
 * Threads: any. */
#ifndef SHOAL_TEXT_ANSWER_MATCH_H
#define SHOAL_TEXT_ANSWER_MATCH_H

#include "base/err.h"
#include "base/slice.h"

#include <stdbool.h>

enum match_rule {
    MATCH_ANY,
    MATCH_ALL,
    MATCH_MOST,
    MATCH_NUMBER,
    MATCH_YES_NO,
    MATCH_EVIDENCE,
    MATCH_REFERENCE,
    MATCH_RULES
};

/* "any", "all", "most", "number", "yes-no", "evidence", "reference" */
extern const char *const match_rule_names[MATCH_RULES];

/* What a right answer to one question has to say. */
struct answer_key {
    enum match_rule rule;
    const struct slice *accepted;
    size_t accepted_len;
    struct slice question; /* MATCH_REFERENCE gives no credit for its words. */
};

/* SHOAL_EINVAL says which accepted text the rule cannot work with. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err answer_key_check(const struct answer_key *key, struct errbuf *why);

/* The key has passed its check. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err answer_match(const struct answer_key *key, struct slice answer,
                                             bool *is_right);

#endif
