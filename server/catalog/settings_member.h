/* Settings member: the settings of a collection, as a member of its record in the catalog, of the
 * catalog's commands, and of snapshots.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_SETTINGS_MEMBER_H
#define SHOAL_SERVER_SETTINGS_MEMBER_H

#include "base/json/json.h"

/* Nesting of what the HTTP API is given. The map, commands and snapshots lay some levels around it
 * and are read again, where no more than JSON_DEPTH_MAX are taken. */
#define SETTINGS_DEPTH_MAX (JSON_DEPTH_MAX - 16)

/* Appends the settings of the object as settings_print prints them. SHOAL_EPROTO: it has none;
 * SHOAL_EVALIDATION: they are nested too deep, or out of range; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err settings_member_get(struct json_value object, struct buf *out,
                                                    struct errbuf *why);
/* Refuses parameters of this depth with SHOAL_EVALIDATION if it is too great. */
SHOAL_MUST_CHECK enum shoal_err settings_member_check_depth(size_t depth, struct errbuf *why);

/* Reads the zones from settings as the catalog keeps them. Malformed zones allow no place.
 * SHOAL_ENOMEM. */
struct zone_set;
SHOAL_MUST_CHECK enum shoal_err settings_member_zones(const char *settings, struct zone_set *out);
/* Reads `has_readers` from such settings. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err settings_member_has_readers(const char *settings, bool *out);

#endif
