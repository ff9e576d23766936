/* Ready files: GGUF files that a pull tries before it converts a model's weights. */
#ifndef SHOAL_SLM_HUB_READY_FILES_H
#define SHOAL_SLM_HUB_READY_FILES_H

#define GRANITE_SOURCE \
    "ibm-granite/granite-3.3-2b-instruct@707f574c62054322f6b5b04b6d075f0a8f05e0f0"

/* Each line has a repository, a file of its model, and that file's SHA-256. A file of the model's
 * own publisher may go without, and then has the checksum that the hub tells. */
#define GRANITE_FILE "ibm-granite/granite-3.3-2b-instruct-GGUF/granite-3.3-2b-instruct-Q4_K_M.gguf"
#define SMOLLM3_LINE                                                                         \
    "HuggingFaceTB/SmolLM3-3B "                                                              \
    "ggml-org/SmolLM3-3B-GGUF/SmolLM3-Q4_K_M.gguf@4965cb60b150737b68a0408c36aeefb65078f894 " \
    "8334b850b7bd46238c16b0c550df2138f0889bf433809008cc17a8b05761863e"
#define READY_FILES GRANITE_SOURCE " " GRANITE_FILE "\n" SMOLLM3_LINE

#endif
