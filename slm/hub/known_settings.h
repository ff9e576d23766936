/* Known settings: the members of a publisher's JSON files that the converter understands. Any other
 * member is an error. It may change what the model computes, and a model that is converted without
 * it is wrong in a way that short texts do not show.
 *
 * Private to the directory. Threads: pure functions. */
#ifndef SHOAL_SLM_HUB_KNOWN_SETTINGS_H
#define SHOAL_SLM_HUB_KNOWN_SETTINGS_H

#include "base/err.h"
#include "base/json/json.h"

/* The converter reads the setting as a number, a string or a flag, or it has no effect here. */
#define SETTING_NUMBER "number"
#define SETTING_STRING "string"
#define SETTING_FLAG "flag"
#define SETTING_ANY NULL

/* A table of these ends in a row without names. */
struct known_setting {
    const char *names;  /* patterns of fnmatch(3), separated by blanks */
    const char *values; /* one of the four above, or the allowed JSON texts, separated by blanks */
};

/* Checks each member of `settings` against the first row that names it. `more` is a second table,
 * or NULL. A member that is null counts as absent. SHOAL_EUNSUPPORTED names the file and the
 * member. */
SHOAL_MUST_CHECK enum shoal_err known_settings_check(const char *file, struct json_value settings,
                                                     const struct known_setting *table,
                                                     const struct known_setting *more,
                                                     struct errbuf *why);

#endif
