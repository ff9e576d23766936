/* JSON calls: a WIRE_CALL between two processes of a cluster whose reply is a JSON text. When the
 * reply carries a failure, these functions return its status and put its reason into `why`.
 *
 * Threads: any but the transport's own, if the function waits. */
#ifndef SHOAL_WIRE_JSON_CALL_H
#define SHOAL_WIRE_JSON_CALL_H

#include "base/json/json.h"
#include "wire/message.h"
#include "wire/transport.h"

/* Finds the text in a reply. *json is borrowed from the message. */
SHOAL_MUST_CHECK enum shoal_err json_call_read(struct slice message, struct slice *json,
                                               struct errbuf *why);
/* Parses the text of a reply. The caller frees *out, which is NULL after a failure. */
SHOAL_MUST_CHECK enum shoal_err json_call_parse(struct slice message, struct json_doc **out,
                                                struct errbuf *why);
/* Sends the call, waits for its reply and parses that as json_call_parse does. */
SHOAL_MUST_CHECK enum shoal_err json_call_wait(struct transport_peer *peer, const char *op,
                                               struct slice json, uint32_t timeout_ms,
                                               struct json_doc **out, struct errbuf *why);

#endif
