/* The inside of a directory (directory.h lists its files). */
#ifndef SHOAL_SERVER_DIRECTORY_DIRECTORY_PRIVATE_H
#define SHOAL_SERVER_DIRECTORY_DIRECTORY_PRIVATE_H

#include "base/arena.h"
#include "base/disk.h"
#include "base/job.h"
#include "base/thread.h"
#include "limit/ledger.h"
#include "server/catalog/catalog_group.h"
#include "server/directory/catalog_route.h"
#include "server/directory/directory.h"
#include "server/directory/directory_calls.h"
#include "server/directory/directory_notices.h"
#include "server/directory/directory_version.h"
#include "server/directory/turns.h"

/* Parked watches; one per process of the cluster is what is needed. */
#define DIRECTORY_WATCHES_MAX 256
/* A watch is answered with the unchanged map after this, so that a lost peer is noticed. */
#define DIRECTORY_WATCH_MS 10000u
/* Connections that nobody uses, beyond which they are closed. */
#define DIRECTORY_LINES_MAX 8

/* Goes the way of changes, and asks for nothing but the present epoch. */
#define DIRECTORY_READ SLICE_LIT("{\"do\":\"read\"}")

/* The request of directory_watch_rpc. */
struct watch_request {
    uint64_t epoch;    /* of the asker's map */
    uint64_t settings; /* 1, or a process of 0.6.0 answers with settings of the form of 0.1.0 */
    uint32_t release;
    /* The collections_sum of that map. Unless it is 0, the answer may leave those out. */
    uint64_t collections_sum;
};
#define WATCH_REQUEST(epoch, sum) ((struct watch_request){ (epoch), 1, CLUSTER_VERSION_OWN, (sum) })
/* So many of the last maps are kept, to tell others only what has changed since. */
#define DIRECTORY_TOLD_MAX 8

struct parked_watch {
    struct transport_exchange *exchange;
    uint64_t epoch;
    uint64_t collections_sum;
    uint64_t trace_id;
    uint64_t until_ns;
};

/* A connection to another process, shared by all who call it. */
struct directory_line {
    char *url;
    struct transport_peer *peer;
    unsigned users;
    bool is_retired;   /* It gets no further calls, and goes with its last user. */
    uint64_t asked_ns; /* when the first call since the last answer began; UINT64_MAX: none has */
    struct directory_line *next;
};

/* What became of a change. */
struct directory_answer {
    uint64_t value; /* the command's own */
    uint64_t epoch; /* of the map that shows it */
    size_t grants_len;
    struct ledger_grant grants[LEDGER_ASKS_MAX]; /* of directory_lend */
};

struct directory_self { /* of vitals.c; only the last three need the mutex */
    const char *name;
    struct log_store *log;
    atomic_bool is_gateway;
    struct job look, probe;
    int64_t clock;               /* at the last look */
    bool stands_back;            /* It was sick at the last look, and the catalog knew. */
    _Atomic uint64_t probing_ns; /* when the running probe began; 0: there is none */
    uint64_t probe_ms;           /* what the last one took */
    struct disk_rule disk;
    struct time_rule time, kept; /* now, and in the file */
};

enum watch_state { WATCH_NONE, WATCH_ASKED, WATCH_ANSWERED };

struct directory {
    struct directory_config config; /* strings owned */
    struct catalog_seeds seeds;
    bool had_members; /* addresses were kept from before the start */
    struct thread follower;
    struct thread heartbeat;
    struct job_group jobs;
    _Atomic uint64_t current_until_ns;
    atomic_bool is_sole;     /* the only copy is here, so the map is always current */
    atomic_bool is_answered; /* The catalog has lately answered when it was asked. */
    atomic_bool has_sick;    /* The disk of some process may be sick. */
    atomic_bool has_tenant_keys;
    struct mutex file_mutex; /* held while the last map is written */
    struct mutex mutex;
    struct cond changed;
    /* guarded by mutex */
    struct catalog_map *map;
    uint64_t cluster;
    struct address_book book;
    bool announces;
    bool seeds_are_blank;
    bool was_asked; /* by another process */
    /* What the last gossip with all has shown: */
    uint64_t asked_below;     /* It has included all nodes whose ids are lower. */
    uint32_t members_release; /* the least of nodes and copies of the catalog; 0: one was silent */
    char older[CATALOG_NAME_MAX + ADDRESS_MAX + 16]; /* a process below the floor; empty: none */
    struct {
        uint64_t until_ns;
        char who[CATALOG_NAME_MAX + 1];
    } earlier[CLUSTER_VERSION_OWN]; /* the process of each release that was heard last */
    char own_notice[NOTICE_TEXT_MAX];
    struct notice notices[NOTICES_MAX]; /* of other processes */
    size_t notices_len;
    struct directory_self self;
    struct problem *problems; /* of this process, sorted */
    size_t problems_len;
    uint64_t problem_dropped_s; /* when a report last found no memory */
    uint64_t reader;            /* the member that answered the last read; 0: none */
    struct catalog *catalog;    /* the copy here; NULL: none */
    unsigned catalog_users;
    bool dirty; /* the copy here has a newer map */
    bool stopping;
    uint64_t leader; /* the member that took the last change; 0: not known */
    struct directory_line *lines;
    size_t lines_len;
    struct parked_watch watches[DIRECTORY_WATCHES_MAX];
    size_t watches_len;
    struct catalog_map *told[DIRECTORY_TOLD_MAX]; /* references, or NULL; of the follower */
    size_t told_len;                              /* so far */
    /* The watch of another process: */
    struct catalog_route route;
    struct directory_line *line;    /* under way to */
    struct catalog_map *watch_base; /* the map with which it was asked; of the follower */
    enum watch_state watch;
    enum shoal_err watch_rc;
    struct transport_reply *watch_reply;
    struct turns turns; /* while the copy here leads */
    bool is_away;       /* nobody answers */
    bool is_told;       /* that another cluster did */
};

uint64_t directory__after_ms(const struct directory *d, uint64_t ms);
/* Mutex held. Takes over the reference. */
enum catalog_news directory__offer(struct directory *d, struct catalog_map *m);
/* Mutex held. Returns whether this process has never been of a cluster. */
bool directory__is_blank(const struct directory *d);
/* Parses the reply to a watch. */
enum shoal_err directory__read_map(struct directory *d, struct slice json,
                                   const struct catalog_map *base, struct catalog_map **out,
                                   struct errbuf *why);

/* directory_files.c: */
bool directory__find_path(const struct directory *d, const char *name, char path[DISK_PATH_MAX]);
enum shoal_err directory__load_route(struct directory *d);
/* By the follower, which alone changes the route. */
void directory__keep_route(const struct directory *d);
void directory__recall_map(struct directory *d);
void directory__forget_map(const struct directory *d);

/* directory_gossip.c: */
#define GOSSIP_WITH_ALL SIZE_MAX
/* Gossips with the process whose turn it is, or with all. Blocks. */
void directory__gossip(struct directory *d, size_t turn);

/* directory_notices.c; the mutex is held: */
void directory__expire_notices(struct directory *d, uint64_t now_ns);
void directory__print_notices(struct directory *d, uint64_t now_ns, struct json_writer *w);
void directory__merge_notices(struct directory *d, struct json_value gossip, uint64_t now_ns);
struct notice *directory__find_notice(struct directory *d, uint64_t from);

/* vitals.c; the mutex is held. `of` is NULL for this process's own notice. */
void directory__recall_time(struct directory *d);
void directory__print_vitals(const struct directory *d, const struct notice *of, uint64_t now_ns,
                             struct json_writer *w);
void directory__merge_vitals(struct directory *d, struct json_value v, uint64_t now_ns,
                             struct vitals *out);

/* problems.c: */
/* Mutex held. Initialises `out` with the problems for this process's notice. */
void directory__print_problems(const struct directory *d, struct buf *out);
void directory__free_problems(struct directory *d);
void directory__report_job(void *directory, const struct job *job, enum shoal_err rc);

/* directory_version.c. These two check the release of another process. */
enum shoal_err directory__admit_caller(struct directory *d, const struct rpc_call *call,
                                       uint32_t release, struct errbuf *why);
enum shoal_err directory__admit_command(struct directory *d, struct slice command,
                                        struct errbuf *why);
/* The mutex is held: */
void directory__print_releases(struct directory *d, uint64_t now_ns, struct json_writer *w);
void directory__merge_releases(struct directory *d, struct json_value gossip);
/* Notes who has answered with a release below the floor. NULL: nobody has. */
void directory__note_older(struct directory *d, const char *address);

/* directory_heartbeat.c: */
void directory__run_heartbeat(void *arg);
/* The map has all that the catalog had at this time. */
void directory__note_current(struct directory *d, uint64_t asked_ns);

/* directory_answer.c: */
/* Each handler of a call begins with this. */
void directory__note_asked(struct directory *d);
/* Answers the watches that are due: those that know another map than the present one, and the
 * overdue. */
void directory__answer_due(struct directory *d);

/* directory_turn.c: */
/* Mutex held. */
void directory__lead_turns(struct directory *d, uint64_t term);
/* Whether it asks for a turn, and is no change. */
bool directory__is_turn(struct slice command);
/* Of the copy here, which is borrowed. *value: 1 when the asker has the turn. SHOAL_ENOTLEADER,
 * SHOAL_EPROTO. */
enum shoal_err directory__give_turn(struct directory *d, struct catalog *c, struct slice command,
                                    uint64_t *value, struct errbuf *why);

/* directory_ledger.c: */
bool directory__is_lend(struct slice command);
/* By the copy here, which is borrowed. SHOAL_ENOTLEADER, SHOAL_EPROTO, SHOAL_EFULL. */
enum shoal_err directory__lend(struct directory *d, struct catalog *c, struct slice command,
                               uint64_t deadline_ns, struct directory_answer *out,
                               struct errbuf *why);

/* directory_lines.c: */
/* A process has so long to say that it is there. */
#define DIRECTORY_PING_MS 500u
/* A connection to be given back; NULL: out of memory, or it is no address. */
struct directory_line *directory__line(struct directory *d, const char *url);
void directory__hang_up(struct directory *d, struct directory_line *line, bool was_answered);
void directory__free_lines(struct directory *d); /* nobody uses any */

/* directory_propose.c: */
/* By the copy here. SHOAL_ENOTLEADER: there is none, or it does not lead. */
enum shoal_err directory__append(struct directory *d, struct slice command, uint64_t deadline_ns,
                                 struct directory_answer *out, struct errbuf *why);
/* directory_propose without the wait for the map. */
enum shoal_err directory__change(struct directory *d, struct slice command, uint64_t deadline_ns,
                                 struct directory_answer *out, struct errbuf *why);
/* directory_propose under whatever version the catalog has. */
enum shoal_err directory__commit(struct directory *d, struct slice command, uint64_t deadline_ns,
                                 uint64_t *value, struct errbuf *why);

#endif
