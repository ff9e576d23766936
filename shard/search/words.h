/* Words: the text index that a query names. words.c also counts a query's words in it
 * (shard_words), which the coordinator adds up before texts are ranked (text.c).
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_SEARCH_WORDS_H
#define SHOAL_SHARD_SEARCH_WORDS_H

#include "shard/shard_view.h"

/* Of each arena of one search of texts. */
#define SEARCH_TEXT_BYTES_MAX ((size_t)1 << 30)

/* As shard__field, but SHOAL_EINVAL unless it is a text index that scores. */
SHOAL_MUST_CHECK enum shoal_err search__text_field(const struct shard_view *v, struct slice key,
                                                   struct arena *arena, struct field *out,
                                                   struct errbuf *why);
/* Returns SHOAL_ENOMEM. */
enum shoal_err search__no_memory_for_texts(struct errbuf *why);

#endif
