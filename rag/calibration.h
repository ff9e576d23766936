/* Calibration: the weights and thresholds that decide how passages are reranked, how much
 * confidence an answer has, and when Shoal abstains. The values are in deps/calibration.json. They
 * are of three kinds:
 *
 * - bench/fit_answers.py fits those of `fitted` to labelled questions, and writes them there.
 * - bench/fit_constants.py searches the others, by asking the questions anew for each value.
 * - Some are chosen by hand, for no labelled question can decide them. Each says why.
 *
 * The exceptions are the weights of REGRESSION_WRITE, `support.trusted` and `support.entailed_min`.
 * They are not fitted, since no trusted model has been measured.
 *
 * They belong to the models that they were fitted with, which are the default ones of
 * deps/models.txt. Other models score on other scales, and may bring their own
 * (calibration_file.h).
 *
 * Those for tables depend on no model, and are in calibration_tables.h. Limits of a length or a
 * count, such as the bytes of a quote, stand beside their code.
 *
 * Two inputs are scaled before they come here: the reader's score (slm/reader.c), and the overlap
 * of words (text/overlap.c).
 *
 * Threads: it is constant once a server or a database is open. */
#ifndef SHOAL_RAG_CALIBRATION_H
#define SHOAL_RAG_CALIBRATION_H

#include "slm/inference.h"

/* What is known of a candidate for an answer. Logits and scores are divided by FEATURE_LOGIT_UNIT,
 * so that all features are about as large as 1. A feature that does not apply is 0. */
#define FEATURES(X)                                                                                \
    X(BIAS, bias)                     /* is 1 */                                                   \
    X(SENTENCE_LOGIT, sentence_logit) /* of its sentence, by the reranker */                       \
    X(SENTENCE_LEAD, sentence_lead)   /* how far it is above all other sentences' */               \
    X(QUOTE_LOGIT, quote_logit)       /* of all its sentences together */                          \
    X(QUOTE_SHARE, quote_share)       /* their share of all sentences' odds */                     \
    X(OPEN_SHARE, open_share)         /* that share, if the question is open */                    \
    X(IS_FIRST, is_first)             /* Its passage is the best one. */                           \
    X(PASSAGE_LOGIT, passage_logit)   /* of its passage */                                         \
    X(LOCATED, located)               /* the logit that it has the answer, by the probe */         \
    X(LOCATED_SHARE, located_share)   /* its share of the odds of all that was read */             \
    X(READER_SCORE, reader_score)     /* of the best words in its passage */                       \
    X(HAS_WORDS, has_words)           /* It has those words. */                                    \
    X(WORDS_SCORE, words_score)       /* the product of these two */                               \
    X(OPEN_WORDS, open_words)         /* It has them, and the question is open. */                 \
    X(IS_HEADED, is_headed) /* A heading above it has words of the question, or the answer. */     \
    X(SENTENCE_OVERLAP, sentence_overlap) /* how much of the question its sentence has */          \
    X(PASSAGE_OVERLAP, passage_overlap)   /* and how much its passage has */                       \
    X(TOPIC_GAP, topic_gap)               /* how far it is behind in words of the turn before */   \
    X(REST_OVERLAP, rest_overlap)         /* its overlap with the words that its place lacks */    \
    X(ROW_OVERLAP, row_overlap)           /* that overlap, if it is a row, an item or a command */ \
    X(ENTAILED, entailed)           /* the logit that it entails the question with those words */  \
    X(FOLLOWS_UP, follows_up)       /* The question is one of a conversation. */                   \
    X(WORDS_UNFIT, words_unfit)     /* Those words are the question's, or of another kind. */      \
    X(COSINE, cosine)               /* of its passage */                                           \
    X(KIND_MISSING, kind_missing)   /* It lacks the date, number or name that is wanted. */        \
    X(NAMES_MISSING, names_missing) /* the share of the question's names that it lacks */          \
    X(HAS_CODE, has_code)           /* It has the question's version or part number. */            \
    X(NOT_PROSE, not_prose)         /* It is a row, an item or a command. */                       \
    X(UNCALCULATED, uncalculated)   /* It is of a table, and the question wants arithmetic. */     \
    X(IS_FOREIGN, is_foreign)       /* One of the question and its passage is English. */          \
    X(IS_OPEN, is_open)             /* The question wants steps or an explanation. */              \
    X(QUESTION_WORDS, question_words) /* the logarithm of their number */                          \
    X(ANSWER_BYTES, answer_bytes)     /* the logarithm of its length, in hundreds of bytes */      \
    X(HOP_BY_TITLE, hop_by_title)     /* One passage names the other's title. */                   \
    X(BEST_LOGIT, best_logit)         /* of the confidence of the best candidate in it */          \
    X(HAS_SECTION, has_section)       /* Its document has headings, as a manual has. */            \
    X(HEADING_ASKED, heading_asked)   /* Its heading says just what is asked. */                   \
    X(WANTS_SEVERAL, wants_several)   /* The question wants a list or a comparison. */

#define FEATURE_LOGIT_UNIT 5.0f
#define FEATURE_CONSTANT(constant, name) FEATURE_##constant,
enum feature { FEATURES(FEATURE_CONSTANT) FEATURES_LEN };

/* A logistic regression gives the confidence of a candidate. There is one for each set of models
 * that has judged it. */
enum regression {
    REGRESSION_FULL,         /* the reranker and the reader */
    REGRESSION_READER,       /* the reader alone */
    REGRESSION_RERANKER,     /* the reranker alone */
    REGRESSION_MULTILINGUAL, /* the multilingual reranker */
    REGRESSION_WORDS,        /* no model but the embedder */
    REGRESSION_HOP,          /* the reranker and the reader, of two passages together */
    REGRESSION_PROBE,        /* the multilingual reranker and its probe */
    REGRESSION_FINAL,        /* one of these, by which it is the best (answer/combine.h) */
    REGRESSION_WRITE,        /* all of them, of what a trusted language model has written */
    REGRESSIONS_LEN
};

/* What depends on the embedder. bench/ranking.py fits the weights, beside 1 for the vectors. */
struct embedder_calibration {
    char name[MODEL_NAME_MAX + 1];
    /* Rescaled by this baseline, its cosines are like those of all-MiniLM-L6-v2. It is measured on
     * passages, for which the short probes of a fingerprint give too little. */
    float baseline;
    float words_weight;
    float reranker_weight; /* of the default rerankers */
};

#define CALIBRATION_EMBEDDERS 5

struct calibration {
    struct {
        float weights[REGRESSIONS_LEN][FEATURES_LEN];
        /* Two logits are linear in the reranker's: that of a passage's relevance, and that a
         * written text answers the question. */
        struct {
            float bias, logit;
        } reranked, answers;
        /* Without reranking, that of a passage's relevance is linear in its cosine and overlap. */
        struct {
            float bias, cosine, overlap;
        } retrieved;
        float answer_min;   /* With less confidence Shoal abstains. */
        float verified_min; /* With so much an answer is verified, and ends the question. */
    } fitted;

    /* The names of the default reranker, and of the one for all other languages. */
    char english_reranker[MODEL_NAME_MAX + 1], multilingual_reranker[MODEL_NAME_MAX + 1];

    /* These are the embedders that Shoal offers, and any other. That has the weights of `embedder`,
     * and its baseline only if it has its name too. */
    struct embedder_calibration embedders[CALIBRATION_EMBEDDERS], embedder;

    /* These order passages under any embedder (retrieve/signals.c, retrieve/ranking.c). */
    struct {
        float name_weight;
        /* These weigh having the question's version or part number, and the overlap with the
         * conversation's topic. Few labelled questions have either, so they are chosen by hand. */
        float code_weight, topic_weight;
        /* In source code, the words and the default rerankers count so many times as much. */
        float source_code_factor;
        /* A passage is read if this share of the reranker's weight would make it the first. */
        float reach_share;
        /* This is the weight of the range of another reranker's scores for one question. It is
         * chosen by hand: such a model was set up to decide. */
        float other_reranker_weight;
    } ranking;

    /* These choose what is read, and what an answer shows (rag/answer/). */
    struct {
        float third_margin;    /* A third passage is read if its logit is so near the best one. */
        float sentence_margin; /* A neighbour whose logit is so near is said with a sentence. */
        float sentence_temperature; /* It divides logits before their odds are added. */
        float open_bytes_min;       /* The answer to an open question grows to this length. */
        float combine_gain_min;     /* A further quote must raise the chance by so much. */
        float hop_gain_min;    /* Two passages are read together if that adds so much overlap. */
        float hop_title_bonus; /* A pair of passages gains this if a title links them. */
    } reading;

    /* This is assumed for a sentence that there was no time to read (retrieve/ranking_model.c). No
     * labelled question is so late, so it is chosen by hand. */
    struct {
        float late_logit;
    } reranking;

    /* With so much confidence, another document's answer is shown if it disagrees
     * (answer/rival.c). */
    struct {
        float confidence_min;
    } rival;

    /* These choose the words of the last question that a follow-up replaces (question/ellipsis.c).
     */
    struct {
        /* Their likeness to the new words is their cosine, plus these if both are numbers, names or
         * identifiers, if both follow the same preposition, and if they stand where a noun begins.
         */
        float form_bonus, preposition_bonus, noun_bonus;
        float length_penalty; /* It loses this for each word that one has more. */
        float likeness_min;   /* With less, the new words are added. */
    } ellipsis;

    /* These judge a language model's sentences (answer/verify.c).
     * None is fitted. `strict` is chosen by hand, and bench/fit_constants.py
     * needs a provider with a trusted model for the others. */
    struct {
        float entailed_min; /* It is supported if a passage entails it so likely. */
        /* A whole passage and the multilingual model need this instead. It lies between what right
         * and wrong replies of the default model got on bench/answers/tuning. */
        float lenient_min;
        struct {
            float contradicted_min; /* A near copy is not supported if contradicted so likely. */
        } strict;
        struct {
            float contradicted_min; /* It is marked if its passage contradicts it so likely. */
            float overlap_min;      /* It is not plausible if its passages have less of it. */
        } trusted;
    } support;
};

extern struct calibration calibration;

/* Returns the numbers for the embedder of this name. */
const struct embedder_calibration *calibration_of_embedder(const char *name);

/* Returns the most confidence of an answer that must not be verified. It shows in two digits. */
static inline float calibration_unverified_max(void)
{
    return calibration.fitted.verified_min - 0.01f;
}

#endif
