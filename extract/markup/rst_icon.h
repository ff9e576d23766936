/* The roles by which sphinx-design shows an icon, as in ":octicon:`check;1em;sd-text-success`".
 * Private to the room. Pure. Threads: any. */
#ifndef SHOAL_EXTRACT_MARKUP_RST_ICON_H
#define SHOAL_EXTRACT_MARKUP_RST_ICON_H

#include "base/slice.h"

#include <stdbool.h>

/* The role is given with both its colons. */
bool rst_icon__is_role(struct slice role);

/* Returns "yes", "no", or the icon's name, which is a part of the role's content. */
struct slice rst_icon__word(struct slice content);

#endif
