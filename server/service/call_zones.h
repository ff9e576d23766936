/* Call zones: what the trust zones of a call's tenant and collection allow it.
 *
 * A tenant with zones is served only by gateways in them, and uses only collections whose zones lie
 * within its own (caller_collection). So the zones of a collection are enough to place its data.
 *
 * Threads: the call's. */
#ifndef SHOAL_SERVER_SERVICE_CALL_ZONES_H
#define SHOAL_SERVER_SERVICE_CALL_ZONES_H

#include "server/service/call.h"

/* Gives the context the tenant's zones, and a trail if calls are audited. Never blocks.
 * SHOAL_EDENIED: this gateway is outside those zones. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err call_zones_admit(struct call *call);
/* SHOAL_EUNAVAILABLE: the call writes to a collection that has replicas outside its zones. */
SHOAL_MUST_CHECK enum shoal_err call_zones_check_write(struct call *call);
/* Gives a new collection its tenant's zones, unless it names some. SHOAL_EDENIED: those are wider.
 */
SHOAL_MUST_CHECK enum shoal_err call_zones_settle_new(struct call *call,
                                                      struct collection_settings *settings);
/* Checks a change of a collection's zones. SHOAL_EDENIED: a tenant would widen them. SHOAL_EINVAL:
 * no node is in them. */
SHOAL_MUST_CHECK enum shoal_err call_zones_check_change(struct call *call, struct slice before,
                                                        struct slice after, struct errbuf *why);
/* Returns the zones of a call that has ended. If it has succeeded, the nodes that hold its
 * collection are added to its trail. */
struct zone_set call_zones_for_audit(const struct call *call, bool has_succeeded);

/* Warns of a zone in the list in which there is no node and no model. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err call_zones_warn_of_unknown(struct call *call, struct slice list);

#endif
