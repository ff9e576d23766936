/* Family settings: what each family's config.json may say (known_settings.h). The values that are
 * listed are those with which the model computes what its GGUF file will.
 *
 * Private to the directory. Threads: pure functions. */
#ifndef SHOAL_SLM_HUB_FAMILY_SETTINGS_H
#define SHOAL_SLM_HUB_FAMILY_SETTINGS_H

#include "slm/hub/family.h"

/* SHOAL_EUNSUPPORTED names the setting. */
SHOAL_MUST_CHECK enum shoal_err family_settings_check(const struct model_shape *shape,
                                                      struct json_value config, struct errbuf *why);

#endif
