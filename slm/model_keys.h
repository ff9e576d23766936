/* Model keys: what slm/hub/ writes into a GGUF file besides the keys and tensors that libllama
 * knows. libllama refuses a file with such a tensor, so an earlier release cannot run the model
 * without it. Private to the room. */
#ifndef SHOAL_SLM_MODEL_KEYS_H
#define SHOAL_SLM_MODEL_KEYS_H

/* These strings go before the texts of an embedder. */
#define MODEL_KEY_QUERY_PREFIX "shoal.embedder.query_prefix"
#define MODEL_KEY_PASSAGE_PREFIX "shoal.embedder.passage_prefix"

/* An embedder's dense layers follow its pooling. Layer N has the tensors "shoal.dense.N.weight" and
 * perhaps "shoal.dense.N.bias". The key has a string for each layer: "tanh" or "identity". */
#define MODEL_DENSE_LAYERS_MAX 4
#define MODEL_KEY_DENSE_ACTIVATIONS "shoal.dense.activations"
#define MODEL_TENSOR_DENSE "shoal.dense"

/* A static embedder has this tensor and no other (encoder/static_table.h). */
#define MODEL_TENSOR_STATIC "shoal.static.weight"

/* DeBERTa has no vectors of positions, but of distances between tokens. The tensor has twice as
 * many rows as the first key says. Distances up to the second key's value are told apart. Its
 * classifier has GELU where BERT's has tanh. */
#define MODEL_KEY_RELATIVE_BUCKETS "shoal.relative.buckets"
#define MODEL_KEY_RELATIVE_DISTANCE_MAX "shoal.relative.max_distance"
#define MODEL_TENSOR_RELATIVE "shoal.relative"
#define MODEL_TENSOR_RELATIVE_NORM "shoal.relative_norm"

/* A BERT reranker has every word twice (pair_layout.h), and this begins its second name. Tokenizers
 * drop the character, so no text has such a word. */
#define MODEL_SECOND_WORD "\x01"

/* A reader has here its weights for where an answer begins and where it ends. */
#define MODEL_KEY_READER_HEAD "shoal.reader.head"
/* A reader has this key if it was trained with questions that have no answer. */
#define MODEL_KEY_READER_REFUSES "shoal.reader.refuses"

/* If the file has this key, a text is put into Unicode's form NFC before it is tokenized. */
#define MODEL_KEY_NFC "shoal.tokenizer.nfc"

/* libllama's key for the names of a classifier's outputs, behind that of the architecture. */
#define MODEL_KEY_LABELS ".classifier.output_labels"

#endif
