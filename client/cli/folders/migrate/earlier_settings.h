/* Earlier settings: a settings file of a release up to 0.6.0 may have "larger-model", which is
 * gone, and the model "best", which left the choice to Shoal.
 *
 * The text is converted as it is read, and the file is never written: it is the user's, and may be
 * read-only or under version control. So a kill or a full disk cannot harm it.
 *
 * Threads: any. */
#ifndef SHOAL_CLIENT_CLI_EARLIER_SETTINGS_H
#define SHOAL_CLIENT_CLI_EARLIER_SETTINGS_H

#include "base/config.h"

/* As config_load_file(), but takes those lines for empty ones. */
SHOAL_MUST_CHECK enum shoal_err earlier_settings_load(struct config *c, const char *path,
                                                      struct errbuf *why);

#endif
