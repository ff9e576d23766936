/* One connection with the request on it. Private to the HTTP server (http*.c).
 *
 * Who may touch what: the fields under "exchange" belong to the connection's socket thread, except
 * from the moment the job is submitted (HTTP_PHASE_HANDLING) until the connection is resumed, when
 * they belong to the pool's thread. Suspending and resuming go through libmicrohttpd's lock, which
 * orders the two. A streaming handler keeps them until it ends; `stream` is shared and has a lock.
 *
 * Lives until the socket is closed and no handler is running on it: two references. */
#ifndef SHOAL_SERVER_FRONT_HTTP_HTTP_CONN_H
#define SHOAL_SERVER_FRONT_HTTP_HTTP_CONN_H

#include "base/arena.h"
#include "base/job.h"
#include "base/memory_budget.h"
#include "base/pool.h"
#include "base/resolver.h"
#include "base/shares.h"
#include "base/thread.h"
#include "server/front/http/http.h"
#include "server/front/http/http_coding.h"
#include "server/front/http/http_guest.h"
#include "server/front/http/http_origin.h"

#include <netinet/in.h>
#include <stdatomic.h>

struct MHD_Connection;
struct MHD_Daemon;
struct MHD_Response;

/* The most that a connection's buffers keep each between two requests. Little, because thousands of
 * connections may rest; what a busy one allocates anew with each request costs it less than a
 * microsecond. */
#define HTTP_KEEP_BYTES (1u << 10)

/* A smaller body does not count in its tenant's share, which saves most requests a lock. */
#define HTTP_BODY_SMALL_BYTES (16u << 10)

#define HTTP_PEER_CHAINS 512

enum http_phase {
    HTTP_PHASE_IDLE,     /* between requests */
    HTTP_PHASE_HEAD,     /* the request line is known */
    HTTP_PHASE_BODY,     /* the header is read; a body comes or is over */
    HTTP_PHASE_HANDLING, /* queued or on a pool's thread; suspended */
    HTTP_PHASE_READY,    /* the answer is there and the connection resumed */
    HTTP_PHASE_SENDING
};

struct http_stream {
    struct mutex mutex;
    struct cond room;
    /* guarded by mutex */
    bool begun;
    bool finished;  /* nothing will be pushed any more */
    bool waiting;   /* suspended for want of bytes */
    bool gone;      /* the producer should stop: the client went away, or the server stops */
    bool completed; /* libmicrohttpd is done with the exchange; the producer ends it */
    struct buf pending;
    size_t sent; /* of pending */
};

struct http_socket_thread {
    struct MHD_Daemon *daemon; /* NULL until it is needed; the accepting thread's */
    unsigned conns;            /* server->conns_mutex */
};

struct http_conn {
    struct http_server *server;
    struct http_socket_thread *thread;
    bool is_alone; /* on that thread, now and later */
    struct MHD_Connection *mhd;
    int fd;
    char peer[INET6_ADDRSTRLEN]; /* without its port; empty: not known */
    bool is_remote;              /* The peer is another machine. */
    atomic_uint refs;
    _Atomic uint64_t expires_ns; /* the sweeper shuts the socket down then; 0: never */
    struct http_conn *prev;      /* server->conns_mutex, as are the next two */
    struct http_conn *next;
    struct http_conn *next_coming;
    /* exchange */
    enum http_phase phase;
    enum http_lane lane;
    struct arena arena;
    struct buf target;
    struct buf body;
    struct http_hold body_hold, answer_hold;
    struct memory_claim body_memory, memory; /* held until the answer is sent */
    uint64_t body_begun_ns;                  /* when its reading began */
    uint64_t body_read;                      /* bytes of it that came, wanted or not */
    struct http_body_plan plan;
    enum http_coding coding; /* of the body as it comes */
    bool unread;             /* answered before its body: the connection ends with that */
    uint64_t file_sent;      /* bytes of a file that is the answer */
    bool is_foreign;         /* refused for its Origin or Host */
    bool too_big;            /* the body went over its limit while it was read */
    bool overloaded;         /* all bodies together went over theirs */
    struct http_request req;
    struct http_response res;
    struct pool_job job;
    struct MHD_Response *answer; /* owned while not NULL */
    struct http_stream stream;
};

struct http_server {
    struct http_config config; /* defaults filled in */
    struct http_linger *linger;
    char address[80];
    struct http_origin_guard origins;
    uint64_t trace_seed;
    struct listening listening;            /* fd is -1 before it listens, and when it has stopped */
    struct pool *pools[HTTP_LANE_REFUSED]; /* by lane, from HTTP_LANE_FAST on */
    struct job sweeper;
    struct thread acceptor;
    atomic_bool draining;
    atomic_bool stopping;
    atomic_size_t body_bytes;
    atomic_size_t answer_bytes;
    struct shares body_shares, answer_shares; /* of both, by flow; small ones do not count */
    atomic_uint_fast64_t next_trace;
    struct mutex conns_mutex;
    struct cond all_answered; /* for whoever stops the server: no exchanges are left */
    struct cond conn_left;    /* for the accepting thread: a connection has ended, or it is to */
    /* guarded by conns_mutex */
    struct http_conn *conns;
    size_t conns_len;
    size_t guests_len;                         /* connections of other carriers */
    struct http_conn *coming;                  /* those that libmicrohttpd has not taken up yet */
    struct http_peer *peers[HTTP_PEER_CHAINS]; /* addresses that have connections, by hash */
    size_t exchanges; /* requests between their first line and the end of their answer */
    bool acceptor_ends;
    struct metric_gauge *connections_gauge, *exchanges_gauge, *queue_gauges[HTTP_LANE_REFUSED];
    struct http_socket_thread threads[]; /* io_threads, then lone_threads */
};

/* http_listen.c: the listening sockets, and the printed address of one. */
enum shoal_err http__listen(const char *address, struct listening *out, char *printed,
                            size_t printed_len, struct errbuf *why);

/* http.c: a socket thread; NULL without memory, a thread or descriptors. */
struct MHD_Daemon *http__daemon_start(struct http_server *s);

/* http_accept.c: accepts connections, until http__accept_stop. */
void http__accept(void *server);
/* Ends that, the listening, and the socket threads with their connections. None is suspended. */
void http__accept_stop(struct http_server *s);
/* The connection that was accepted with this descriptor, once; else NULL. */
struct http_conn *http__conn_take_up(struct http_server *s, int fd);
/* Takes it off the server's list, so that the sweeper does not see it any more, and gives up the
 * socket's reference. */
void http__conn_leave(struct http_conn *c);

/* http_conn.c */
struct http_conn *http__conn_new(struct http_server *s, int fd);
void http__conn_unref(struct http_conn *c);
/* The deadline of the phase that begins now; 0 ms: none. */
void http__conn_expire_in(struct http_conn *c, uint64_t ms);
/* The same on the real monotonic clock. */
void http__conn_expire_at(struct http_conn *c, uint64_t at_ns);
/* Starts and ends an exchange; the end gives back what it held. */
void http__exchange_begin(struct http_conn *c, const char *target);
void http__exchange_end(struct http_conn *c);
/* The sweeper's run: ends connections that are over their deadlines. */
enum shoal_err http__sweep(void *server, struct errbuf *why);
/* Asks for the sweeper's next run. It rests while there are no connections. */
void http__sweep_soon(struct http_server *s);

/* http_answer.c: makes the body shorter, if a remote client asked for that. Takes time. */
void http__answer_encode(struct http_conn *c);
/* The answer's body and fields as a libmicrohttpd response; NULL when out of memory. */
struct MHD_Response *http__answer_make(struct http_conn *c);
struct MHD_Response *http__answer_make_stream(struct http_conn *c);

/* http_exchange.c: libmicrohttpd's access handler. Returns false to close the connection. */
bool http__on_request(struct http_conn *c, const char *method, const char *upload,
                      size_t *upload_len);
void http__on_completed(struct http_conn *c);

/* http_stream.c */
void http__stream_finish(struct http_conn *c);
/* Wakes and stops the producer; `completed` when libmicrohttpd is done with the exchange. Returns
 * true when a producer is at work, who will then end the exchange itself. */
bool http__stream_abandon(struct http_conn *c, bool completed);

#endif
