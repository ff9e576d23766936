/* Process: one shoald, from its options to its last breath: which parts its roles need, how they
 * are joined, and in which order they go.
 *
 * Threads: all calls from one thread. */
#ifndef SHOAL_SERVER_PROCESS_H
#define SHOAL_SERVER_PROCESS_H

#include "base/clock.h"
#include "base/err.h"
#include "server/process/options.h"

#include <stdint.h>

struct process;

/* Opens every part and starts listening. `program` is argv[0]. The options and the clock outlive
 * the process. SHOAL_EBUSY (an address or the data directory is taken), SHOAL_EINVAL, and what the
 * parts say. */
SHOAL_MUST_CHECK enum shoal_err process_open(const struct options *options, const char *program,
                                             const struct clock *clock, struct process **out,
                                             struct errbuf *why);
/* Waits until the process can do its work: SHOAL_ETIMEOUT says what is missing. */
SHOAL_MUST_CHECK enum shoal_err process_wait_ready(struct process *p, uint64_t deadline_ns,
                                                   struct errbuf *why);
/* Connections wait at the sockets of a service manager until this is called. Idempotent. */
void process_accept(struct process *p);
/* Returns true if --exit-after has passed without a connection or work. The process then accepts no
 * more, and is to be closed. */
bool process_stop_if_idle(struct process *p);
/* For a process that ends by itself: erases what it has deleted (engine_finish_erasing). */
void process_finish_erasing(struct process *p);
/* Takes the access keys of options that were read again; they outlive the process, or the next
 * call. Reads the files of TLS again. */
void process_reload(struct process *p, const struct options *options);
/* "127.0.0.1:6333"; "off" without an HTTP API. */
const char *process_http(const struct process *p);
const char *process_nng(const struct process *p);
const char *process_name(const struct process *p);
/* From now on health checks fail, while requests are still served. Returns the milliseconds for
 * which the operator wants that. */
uint64_t process_drain(struct process *p);
/* Drains, stops and closes everything. NULL is fine. */
void process_close(struct process *p);

#endif
