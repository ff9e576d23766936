/* The steps of answering a message to a shard, which node_answer.c shares. Private to the node. */
#ifndef SHOAL_SERVER_NODE_NODE_ANSWER_H
#define SHOAL_SERVER_NODE_NODE_ANSWER_H

#include "server/node/node.h"
#include "wire/frame.h"

/* Scratch of one request, its results included. */
#define NODE_ARENA_MAX (256u << 20)

/* Returns the deadline of a message whose work begins now. */
uint64_t node__deadline(const struct node *n, const struct frame *f);
/* Parses the filter and the formula, which a message has as JSON. */
SHOAL_MUST_CHECK enum shoal_err node__parse_trees(struct shard_request *q, struct arena *arena,
                                                  struct errbuf *why);
/* Makes what a message needs of a shard's answer, or returns the answer's error with its text. */
SHOAL_MUST_CHECK enum shoal_err node__complete(struct shard *shard, const struct shard_request *q,
                                               struct arena *arena, struct shard_answer *a,
                                               struct errbuf *why);

#endif
