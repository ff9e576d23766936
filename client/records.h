/* Records: what shoal_add shares with the calls of records.c. Private to the client. */
#ifndef SHOAL_CLIENT_RECORDS_H
#define SHOAL_CLIENT_RECORDS_H

#include "client/handle.h"

/* Writes the members for a struct shoal_fields into the object that is open. */
void records__put_fields(struct json_writer *w, const void *fields);
/* Checks a caller's JSON by itself, so that it cannot add members to a request. It may be NULL. */
enum shoal_err records__check_json(const char *name, const char *text, struct errbuf *why);

#endif
