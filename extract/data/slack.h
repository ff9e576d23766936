/* Slack's export: an archive with users.json, and a file of messages for each channel and day.
 * A message names people by their ids and its time in seconds. Here it becomes a paragraph that is
 * labelled with its author and its date.
 *
 * Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_DATA_SLACK_H
#define SHOAL_EXTRACT_DATA_SLACK_H

#include "base/json/json.h"
#include "extract/markup.h"
#include "extract/zip.h"

struct slack_export {
    struct json_doc *doc; /* NULL: the archive has no users.json that can be read */
    struct buf users;     /* sorted by id */
};

/* Takes any archive, and ends with slack__release(). Errors stay in s->users.failed. */
void slack__init(struct slack_export *s, struct zip *zip);
void slack__release(struct slack_export *s);
/* Writes a file of the archive under its name. False: it is no list of messages. */
bool slack__write(const struct slack_export *s, const char *name, struct slice bytes,
                  struct markup *out);

#endif
