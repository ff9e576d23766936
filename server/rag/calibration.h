/* Calibration: every tuned number that decides how passages are reranked, how much confidence an
 * answer has, and when Shoal abstains. The values are in calibration.c, and nowhere else.
 *
 * They belong to the models that they were fitted with, which are the default ones:
 *     embedder    sentence-transformers/all-MiniLM-L6-v2
 *     reranker    cross-encoder/ms-marco-MiniLM-L6-v2
 *     reader      deepset/roberta-base-squad2
 *     generator   HuggingFaceTB/SmolLM2-360M-Instruct
 * Each group names the models whose scores it weighs. Other models score on other scales, and get
 * the same values all the same. bench/part_answers.py measures what a change does.
 *
 * Two inputs are scaled before they come here: the reader's score (slm/reader.c), and the overlap
 * of words (text/overlap.c).
 *
 * Threads: it is constant. */
#ifndef SHOAL_SERVER_RAG_CALIBRATION_H
#define SHOAL_SERVER_RAG_CALIBRATION_H

/* A logistic regression gives the confidence 1 / (1 + exp(-x)), where x is the bias plus the two
 * weighted inputs. */
struct confidence_weights {
    float bias;
    float relevance; /* weighs the logit of the passage's relevance */
    float reader;    /* weighs the reader's score */
};

struct calibration {
    /* The order and the relevance of passages (retrieve/ranking.c) depend on the embedder and the
     * reranker. They were measured on 209 questions about 120 paragraphs of SQuAD, and on 76 in
     * five languages about manuals, tables, notes and mails. */
    struct {
        /* A passage is ranked by its cosine, plus these times the overlap of its words with the
         * question and the reranker's logit. */
        float overlap_weight, reranker_weight;
        /* A search reranks only the passages within this margin of the first. It reranks the next
         * ones too if the first is then less relevant than `relevant_min`. */
        float margin, relevant_min;
        /* Snippets are read in the order of their passage's rank plus this times their overlap. */
        float snippet_overlap_weight;
        /* What stands above a snippet is read with it only if it adds more overlap than this. */
        float context_gain_min;
        /* A snippet's logit loses this if it lacks a version or part number that others have. */
        float other_code_penalty;
        /* These logits are assumed for a snippet that there was no time to read, and for a passage
         * that had no snippet worth reading. */
        float late_logit, unread_logit;
        /* The logit of a passage's relevance is linear in its cosine and overlap before reranking,
         * and in the reranker's logit afterwards. */
        struct {
            float bias, cosine, overlap;
        } retrieved;
        struct {
            float bias, logit;
        } reranked;
    } reranking;

    /* The confidence of the evidence (answer/evidence.c) depends on the reranker and the reader. It
     * was fitted on 350 questions, half of them without an answer in the documents: the tuning
     * halves of bench/part_answers.py. */
    struct {
        struct confidence_weights passage; /* The passage answers the question. */
        struct confidence_weights words;   /* The reader's words are the answer. */
        /* A second passage is read only if the first has less confidence than this. */
        float enough;
        /* A passage with the version or part number of the question has at least this much. */
        float with_code;
    } confidence;

    /* Abstention (answer/ask.c) is decided by those confidences, so it has the same models. */
    struct {
        /* Shoal abstains if the passage has less confidence. The models have learnt prose: they are
         * never as confident of rows, items and commands, and rarely confident of a wrong one. */
        float prose_min, other_min;
        /* It also abstains if a larger model finds no answer, unless the words have this much. */
        float overrule_model_min;
    } abstain;

    /* The confidence of the words decides the form of an answer (answer/ask_say.c, ask_model.c). */
    struct {
        float sentence_min; /* The sentence with the words is the answer, instead of a quote. */
        float row_min;      /* The words of a table's row are said before the row. */
        float rephrase_min; /* The small generator may say a long sentence in its own words. */
    } form;

    /* The check of a generated sentence (answer/citation.c has the formula) counts words. Only its
     * last threshold depends on a model, the small generator. */
    struct {
        float window_share;    /* This share of a claim counts only in the best window. */
        float subject_free;    /* This share of the support needs no word of the question. */
        float other_subject;   /* A window about something else keeps this share, never enough. */
        float min;             /* A sentence with so much support is supported. */
        float small_model_min; /* A sentence of the small generator needs this much. */
    } support;

    /* A word above a part of a passage counts so much of one in it (answer/focus.c). */
    double focus_above_weight;
    /* A document must have this share of the name that it is asked for by
     * (ingest/documents_named.c): all of it, but for an ending. */
    float document_name_min;

    /* Summaries (answer/answer_summary.c, summary.c) depend on the embedder and the reranker. */
    struct {
        float subject_min; /* A less relevant passage does not tell which document is meant. */
        /* A sentence's nearness of 0 to 1 gains these for being first in the document or in its
         * section. */
        float first_bonus, section_first_bonus;
        /* It loses the first times its likeness to a chosen sentence, and the second if one was
         * chosen from its section. */
        float repeat_penalty, same_section_penalty;
    } summary;

    /* Comparisons (answer/answer_comparison.c) depend on the reranker. */
    struct {
        float likely_min; /* A less likely part tells nothing about the compared thing. */
        /* A part gains these if it begins with the thing, and if it lacks the others. */
        float begins_bonus, alone_bonus;
    } comparison;

    /* Lists (answer/answer_list.c) depend on the embedder and the reranker. */
    struct {
        /* A list must have so much of what is asked for: with its headings, and in them alone. */
        float whole_min, headings_min;
        /* Its fit is its passage's cosine, plus these times the share in all its headings and in
         * the nearest one. */
        float headings_weight, nearest_weight;
        float margin;     /* Lists of other documents that fit within this margin are told too. */
        float likely_min; /* Where there is no list, sentences are told that are so likely. */
    } list;
};

extern const struct calibration calibration;

#endif
