/* Hints: why a search has found nothing, or less than there is. Threads: one. */
#ifndef SHOAL_CLIENT_CLI_HINTS_H
#define SHOAL_CLIENT_CLI_HINTS_H

#include "client/cli/core/request.h"

/* Fails unless the collection of the first word exists, and says so if it is empty. */
int cli_check_collection(struct cli *cli);
/* Says so if that collection is empty. Call it when nothing was found. */
void cli_hint_if_empty(const struct cli *cli);
/* Says how many shards did not contribute to this answer, if any. */
void cli_hint_missing_shards(struct json_value answer);

#endif
