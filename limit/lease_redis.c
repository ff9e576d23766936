#include "limit/lease_redis.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/resolver.h"
#include "limit/leased.h"
#include "limit/redis_windows.h"
#include "limit/store.h"

#include <curl/curl.h>
#include <hiredis/hiredis.h>

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PORT_DEFAULT 6379
#define RETRY_NS UINT64_C(1000000000)
#define KEY_MAX (LIMIT_TENANT_MAX + 256)
#define SCRIPT_MAX 8192
/* Budgets of the guests of one tenant. */
#define GUESTS_MAX "250000"

/* How each script begins: with what a holder says and wants (struct lease_ask), the algorithm and
 * the rule before it, and id and use of each lease that is returned behind it. */
static const char script_head[] =
    "local kind, burst, quota = ARGV[1], tonumber(ARGV[2]), tonumber(ARGV[3])\n"
    "local window, lease = tonumber(ARGV[4]), tonumber(ARGV[5])\n"
    "local owed, back, back_ms = tonumber(ARGV[6]), tonumber(ARGV[7]), tonumber(ARGV[8])\n"
    "local need, want, some = tonumber(ARGV[9]), tonumber(ARGV[10]), ARGV[11] == '1'\n"
    "local debt, crowded = tonumber(ARGV[12]), tonumber(ARGV[13])\n"
    "local returned = {}\n"
    "for i = 14, #ARGV, 2 do returned[ARGV[i]] = tonumber(ARGV[i + 1]) end\n"
    "\n"
    "local time = redis.call('TIME')\n"
    "local now = time[1] * 1000000 + time[2]\n"
    "local function text(n) return string.format('%.0f', n) end\n"
    "local function answer()\n";

/* How each script ends. A guest has a third key: the budgets of its tenant's guests, sorted by when
 * they expire, in milliseconds. A new one is refused while the tenant has its share. */
static const char script_tail[] =
    "end\n"
    "if not KEYS[3] then return answer() end\n"
    "local now_ms = math.floor(now / 1000)\n"
    "if redis.call('PTTL', KEYS[1]) == -2 then\n"
    "  redis.call('ZREMRANGEBYSCORE', KEYS[3], '-inf', text(now_ms))\n"
    "  if redis.call('ZCARD', KEYS[3]) >= " GUESTS_MAX " then return { 0, 0, 0, crowded, 0 } end\n"
    "end\n"
    "local reply = answer()\n"
    "local lasts = redis.call('PTTL', KEYS[1])\n"
    "redis.call('ZADD', KEYS[3], text(now_ms + lasts), KEYS[1])\n"
    "if redis.call('PTTL', KEYS[3]) < lasts then redis.call('PEXPIRE', KEYS[3], lasts) end\n"
    "return reply\n";

/* lease_owner_answer (limit/lease_owner.c), for one bucket in one hash.
 *
 *     used    tokens that are not in the bucket; all that is lent is among them
 *     out     tokens that are lent
 *     lent    the leases in the order in which they end: "id:due:amount ..."
 *     cut     debts that were forgiven, until `cut_at`
 *     at      when that was so, in microseconds of the server
 *
 * Of a queue nothing is lent in advance, and what is lent flows out like the rest.
 * Returns id, amount, left, retry_after_ms, wait_us. */
static const char script[] =
    "local was = redis.call('HMGET', KEYS[1], 'used', 'out', 'lent', 'at', 'id', 'cut', 'cut_at')\n"
    "local used, out = tonumber(was[1] or 0), tonumber(was[2] or 0)\n"
    "local at, last = tonumber(was[4] or now), tonumber(was[5] or 0)\n"
    "if now < at then now = at end\n"
    "local is_queue = kind == 'leaky_queue'\n"
    "local function hold() return is_queue and 0 or out end\n"
    "\n"
    "local cut, cut_at = tonumber(was[6] or 0), tonumber(was[7] or 0)\n"
    "local function refund(amount, taken)\n"
    "  local unpaid = taken <= cut_at + lease and math.min(amount, cut) or 0\n"
    "  used, cut = used - amount + unpaid, cut - unpaid\n"
    "end\n"
    "\n"
    "local function refill(to)\n"
    "  used = math.max(hold(), used - (to - at) * quota / window)\n"
    "  at = to\n"
    "end\n"
    "\n"
    "local lent = {}\n"
    "for id, due, amount in string.gmatch(was[3] or '', '(%d+):(%d+):(%d+)') do\n"
    "  if tonumber(due) <= now then\n" /* all of it counts as used */
    "    refill(tonumber(due))\n"
    "    out = out - amount\n"
    "  elseif returned[id] then\n"
    "    out = out - amount\n"
    "    refund(math.max(0, amount - returned[id]), due - lease)\n"
    "  else\n"
    "    lent[#lent + 1] = id .. ':' .. due .. ':' .. amount\n"
    "  end\n"
    "end\n"
    "refill(now)\n"
    "refund(back, now - back_ms * 1000)\n"
    "used = math.max(hold(), used) + owed\n"
    "if used > burst + debt then\n"
    "  used, cut, cut_at = burst + debt, cut + used - burst - debt, now\n"
    "end\n"
    "\n"
    "local left = math.max(0, math.floor(burst - used))\n"
    "local amount, id, retry = 0, 0, 0\n"
    "local wait = is_queue and math.floor(used * window / quota) or 0\n"
    "if want > 0 then\n"
    "  local unlent = math.max(0, math.floor(burst / 2) - out)\n"
    "  local spare = math.min(want, math.floor((left + 1) / 2), unlent)\n"
    "  if is_queue then spare = math.min(want, left) end\n"
    "  amount = math.max(some and math.min(need, left) or need, spare)\n"
    "end\n"
    "if amount > left then amount = 0 end\n"
    "if amount > 0 then\n"
    "  id = math.max(now, last + 1)\n" /* new also after the key was gone */
    "  last = id\n"
    "  used, out, left = used + amount, out + amount, left - amount\n"
    "  lent[#lent + 1] = string.format('%.0f:%.0f:%.0f', id, now + lease, amount)\n"
    "end\n"
    "if need > amount then\n"
    "  local next = some and 1 or need\n"
    "  retry = math.max(1, math.ceil((next - burst + used) * window / quota / 1000))\n"
    "end\n"
    "\n"
    "redis.call('HSET', KEYS[1], 'used', string.format('%.17g', used),\n"
    "           'out', string.format('%.0f', out),\n"
    "           'lent', table.concat(lent, ' '), 'at', string.format('%.0f', at),\n"
    "           'id', string.format('%.0f', last), 'cut', text(cut), 'cut_at', text(cut_at))\n"
    "redis.call('PEXPIRE', KEYS[1],\n"
    "           math.ceil((used * window / quota + lease) / 1000) + 1)\n"
    "return { id, amount, left, retry, wait }\n";

struct lease_redis {
    const struct clock *clock;
    char *host;
    char *user;     /* NULL: the default one */
    char *password; /* NULL: none is needed */
    int port;
    int database;
    redisContext *context; /* NULL: not connected */
    char sum[41];          /* of the script for buckets, as the server names it */
    char windows_sum[41];  /* of redis__windows */
    char log_sum[41];      /* of redis__log */
    char holds_sum[41];    /* of redis__holds */
    bool is_away;          /* the last connection failed */
    bool is_announced;     /* the log has said that the server is there */
    redisContext *probe;   /* asks whether it is back; NULL: none is under way */
    uint64_t again_ns;     /* of the next probe */
    size_t turn;           /* which of the host's addresses is tried, in a circle */
    char failure[128];
};

/* --- the address ------------------------------------------------------------------------------ */

static char *copy_part(CURLU *u, CURLUPart part)
{
    char *text = NULL;
    char *copy = NULL;
    if (curl_url_get(u, part, &text, CURLU_URLDECODE) == CURLUE_OK && text[0] != '\0') {
        copy = mem_strdup(text);
    }
    curl_free(text);
    return copy;
}

static bool read_number(CURLU *u, CURLUPart part, size_t skip, long max, int *out)
{
    char *end = NULL;
    char *text = copy_part(u, part);
    bool ok = true;
    if (text != NULL && strlen(text) > skip) {
        const long n = strtol(text + skip, &end, 10);
        ok = *end == '\0' && n >= 0 && n <= max;
        *out = ok ? (int)n : *out;
    }
    mem_free(text);
    return ok;
}

static bool read_url(struct lease_redis *r, CURLU *u, const char *url)
{
    char *scheme = NULL;
    if (curl_url_set(u, CURLUPART_URL, url, CURLU_NON_SUPPORT_SCHEME) != CURLUE_OK ||
        curl_url_get(u, CURLUPART_SCHEME, &scheme, 0) != CURLUE_OK) {
        return false;
    }
    const bool is_redis = strcmp(scheme, "redis") == 0;
    curl_free(scheme);
    r->port = PORT_DEFAULT;
    r->host = copy_part(u, CURLUPART_HOST);
    if (r->host != NULL && r->host[0] == '[') { /* libcurl keeps the brackets of IPv6 */
        const size_t len = strlen(r->host) - 2;
        memmove(r->host, r->host + 1, len);
        r->host[len] = '\0';
    }
    r->user = copy_part(u, CURLUPART_USER);
    r->password = copy_part(u, CURLUPART_PASSWORD);
    return is_redis && r->host != NULL && read_number(u, CURLUPART_PORT, 0, 65535, &r->port) &&
           read_number(u, CURLUPART_PATH, 1, 1 << 20, &r->database);
}

/* --- the connection --------------------------------------------------------------------------- */

static void disconnect(struct lease_redis *r)
{
    redisFree(r->context);
    r->context = NULL;
}

static void hang_up(struct lease_redis *r, const char *what)
{
    log_warn("the Redis server that keeps the rate limits does not answer",
             LOG_STR("host", r->host), LOG_STR("error", what));
    (void)snprintf(r->failure, sizeof(r->failure), "%s", what);
    disconnect(r);
    r->is_announced = false;
    r->is_away = true;
    r->again_ns = clock_mono_ns(r->clock) + RETRY_NS;
}

/* Sends a command and gives its answer, if it is of the type. */
static redisReply *call(struct lease_redis *r, int type, int argc, const char **argv)
{
    redisReply *reply = redisCommandArgv(r->context, argc, argv, NULL);
    if (reply != NULL && reply->type != type) {
        (void)snprintf(r->context->errstr, sizeof(r->context->errstr), "%s",
                       reply->type == REDIS_REPLY_ERROR ? reply->str
                                                        : "another answer than expected");
        freeReplyObject(reply);
        reply = NULL;
    }
    return reply;
}

static bool say(struct lease_redis *r, int argc, const char **argv)
{
    redisReply *reply = call(r, REDIS_REPLY_STATUS, argc, argv);
    freeReplyObject(reply);
    return reply != NULL;
}

static bool load(struct lease_redis *r, const char *body, char sum[41])
{
    char text[SCRIPT_MAX];
    const int len = snprintf(text, sizeof(text), "%s%s%s", script_head, body, script_tail);
    assert(len > 0 && len < SCRIPT_MAX);
    redisReply *reply = call(r, REDIS_REPLY_STRING, 3, (const char *[]){ "SCRIPT", "LOAD", text });
    if (reply == NULL) {
        return false;
    }
    (void)snprintf(sum, 41, "%s", reply->str);
    freeReplyObject(reply);
    return true;
}

static bool enter(struct lease_redis *r)
{
    char database[16];
    (void)snprintf(database, sizeof(database), "%d", r->database);
    const char *const user = r->user == NULL ? "default" : r->user;
    if (r->password != NULL &&
        !say(r, r->user == NULL ? 2 : 3,
             r->user == NULL ? (const char *[]){ "AUTH", r->password }
                             : (const char *[]){ "AUTH", user, r->password })) {
        return false;
    }
    if (r->database != 0 && !say(r, 2, (const char *[]){ "SELECT", database })) {
        return false;
    }
    return load(r, script, r->sum) && load(r, redis__windows, r->windows_sum) &&
           load(r, redis__log, r->log_sum) && load(r, redis__holds, r->holds_sum);
}

/* hiredis ignores the IPv6 addresses of a name that has one of IPv4, so it gets them one by one.
 * Returns how many there are. If there is none, it gets the name, and reports why. */
static size_t print_address(const struct lease_redis *r, char out[NI_MAXHOST])
{
    SCOPED(freeaddrinfo) struct addrinfo *all = NULL;
    size_t len = 0;
    (void)snprintf(out, NI_MAXHOST, "%s", r->host);
    (void)resolver_lookup(r->host, "0", &all);
    for (const struct addrinfo *at = all; at != NULL; at = at->ai_next) {
        len++;
    }
    size_t i = 0;
    for (const struct addrinfo *at = all; at != NULL; at = at->ai_next) {
        if (i++ == r->turn % len) {
            (void)getnameinfo(at->ai_addr, at->ai_addrlen, out, NI_MAXHOST, NULL, 0,
                              NI_NUMERICHOST);
        }
    }
    return len;
}

static redisContext *connect_in_turn(struct lease_redis *r, struct timeval patience)
{
    char host[NI_MAXHOST];
    for (size_t tried = 1;; tried++, r->turn++) {
        const size_t len = print_address(r, host);
        redisContext *context = redisConnectWithTimeout(host, r->port, patience);
        if (context == NULL || context->err == 0 || tried >= len) {
            return context;
        }
        redisFree(context);
    }
}

/* Whether a server that failed answers again, found out without waiting: requests of new names wait
 * for this thread. Once a second a connection is begun; later calls send a PING over it and look
 * for an answer. Any will do, also one that wants the password. */
static bool is_back(struct lease_redis *r)
{
    const uint64_t now_ns = clock_mono_ns(r->clock);
    void *reply = NULL;
    int is_sent = 0;
    if (now_ns >= r->again_ns) {
        redisFree(r->probe);
        r->again_ns = now_ns + RETRY_NS;
        char host[NI_MAXHOST];
        r->turn++;
        (void)print_address(r, host);
        r->probe = redisConnectNonBlock(host, r->port);
        if (r->probe != NULL && r->probe->err == 0) {
            (void)redisAppendCommand(r->probe, "PING"); /* a failure stays in `err` */
        }
    }
    if (r->probe == NULL || r->probe->err != 0) {
        return false;
    }
    struct pollfd ready = { .fd = r->probe->fd, .events = POLLOUT };
    if (poll(&ready, 1, 0) != 1 || redisBufferWrite(r->probe, &is_sent) != REDIS_OK ||
        redisBufferRead(r->probe) != REDIS_OK || redisGetReply(r->probe, &reply) != REDIS_OK ||
        reply == NULL) {
        return false;
    }
    freeReplyObject(reply);
    redisFree(r->probe);
    r->probe = NULL;
    return true;
}

static bool is_connected(struct lease_redis *r)
{
    const struct timeval patience = { .tv_usec = LEASE_ASK_MS * 1000 };
    if (r->context != NULL) {
        /* The server closes idle connections. Nothing else makes one readable between two asks. */
        struct pollfd closed = { .fd = r->context->fd, .events = POLLIN };
        if (poll(&closed, 1, 0) != 1) {
            return true;
        }
        disconnect(r);
    }
    if (r->is_away) {
        return false;
    }
    r->context = connect_in_turn(r, patience);
    if (r->context == NULL) {
        return false; /* no memory */
    }
    /* Without keep-alives a balancer forgets an idle connection, and tells nobody. */
    if (r->context->err != 0 || redisSetTimeout(r->context, patience) != REDIS_OK ||
        redisEnableKeepAlive(r->context) != REDIS_OK || !enter(r)) {
        hang_up(r, r->context->errstr);
        return false;
    }
    if (!r->is_announced) {
        log_info("rate limits are kept by a Redis server", LOG_STR("host", r->host));
    }
    r->is_announced = true;
    r->failure[0] = '\0';
    return true;
}

/* --- asking ----------------------------------------------------------------------------------- */

/* With the command, the script's sum, the number of keys and the keys. */
#define ARGS_MAX (19 + 2 * LEASES_HELD_MAX)

struct redis_command {
    int len;
    const char *argv[ARGS_MAX];
    size_t argvlen[ARGS_MAX];
    char numbers[ARGS_MAX][24];
};

static void put_text(struct redis_command *c, const char *text, size_t len)
{
    assert(c->len < ARGS_MAX);
    c->argv[c->len] = text;
    c->argvlen[c->len++] = len;
}

static void put_number(struct redis_command *c, uint64_t n)
{
    char *text = c->numbers[c->len];
    const int len = snprintf(text, sizeof(c->numbers[0]), "%" PRIu64, n);
    put_text(c, text, (size_t)len);
}

/* shoal:limit:{KIND:NAME}:RULE:QUOTA:WINDOW:BURST, and the algorithm if that is no bucket. The
 * braces choose the slot. */
static size_t name_key(const struct lease_ask *ask, char key[KEY_MAX])
{
    const struct limit_rule *rule = &ask->rule;
    const int len = snprintf(
        key, KEY_MAX, "shoal:limit:{%s:%.*s}:%s:%" PRIu64 ":%u:%" PRIu64 "%s%s",
        limit_kind_name(ask->kind), (int)ask->name_len, ask->name, rule->name, rule->quota,
        rule->window_s, rule->burst, leased_is_bucket(rule) ? "" : ":",
        leased_is_bucket(rule) ? "" : rule->algorithm->name);
    assert(len > 0 && len < KEY_MAX);
    return (size_t)len;
}

static const char *sum_of(const struct lease_redis *r, const struct limit_rule *rule)
{
    if (rule->algorithm->is_held) {
        return r->holds_sum;
    }
    if (rule->algorithm == &limit_sliding_log) {
        return r->log_sum;
    }
    return leased_is_bucket(rule) || rule->algorithm == &limit_leaky_queue ? r->sum
                                                                           : r->windows_sum;
}

/* Arguments as script_head reads them. The second key is for a log. `is_repeated`: the server may
 * have run this ask before, so nothing is given back by it. */
static bool append(struct lease_redis *r, const struct lease_ask *ask, bool is_repeated)
{
    struct redis_command c = { .len = 0 };
    const struct limit_rule *rule = &ask->rule;
    const char *sum = sum_of(r, rule);
    const uint64_t debt = rule->window_s == 0 ? 0
                                              : rule->quota * limit__debt_s(rule) / rule->window_s;
    char key[KEY_MAX];
    char log[KEY_MAX + 4];
    char guests[KEY_MAX];
    const size_t key_len = name_key(ask, key);
    memcpy(log, key, key_len);
    memcpy(log + key_len, ":log", 4);
    put_text(&c, "EVALSHA", 7);
    put_text(&c, sum, strlen(sum));
    put_number(&c, ask->kind == LIMIT_GUEST ? 3 : 2);
    put_text(&c, key, key_len);
    put_text(&c, log, key_len + 4);
    if (ask->kind == LIMIT_GUEST) {
        const struct slice tenant = limit__tenant_of(slice_make(ask->name, ask->name_len));
        (void)snprintf(guests, sizeof(guests), "shoal:limit:guests:%.*s", (int)tenant.len,
                       tenant.data);
        put_text(&c, guests, strlen(guests));
    }
    put_text(&c, rule->algorithm->name, strlen(rule->algorithm->name));
    put_number(&c, rule->burst);
    put_number(&c, rule->quota);
    put_number(&c, rule->window_s * UINT64_C(1000000));
    put_number(&c, LEASE_MS * UINT64_C(1000));
    put_number(&c, ask->owed);
    put_number(&c, is_repeated ? 0 : ask->back);
    put_number(&c, ask->back_ms);
    put_number(&c, ask->need);
    put_number(&c, ask->want);
    put_number(&c, ask->some);
    put_number(&c, debt);
    put_number(&c, LEASE_CROWDED_MS);
    for (size_t i = 0; i < ask->returns_len; i++) {
        put_number(&c, ask->returns[i].id);
        put_number(&c, ask->returns[i].used);
    }
    return redisAppendCommandArgv(r->context, c.len, c.argv, c.argvlen) == REDIS_OK;
}

static bool read_reply(const redisReply *reply, struct lease_reply *out)
{
    if (reply->type != REDIS_REPLY_ARRAY || reply->elements != 5) {
        return false;
    }
    uint64_t numbers[5];
    for (size_t i = 0; i < 5; i++) {
        if (reply->element[i]->type != REDIS_REPLY_INTEGER || reply->element[i]->integer < 0) {
            return false;
        }
        numbers[i] = (uint64_t)reply->element[i]->integer;
    }
    *out = (struct lease_reply){ .id = numbers[0],
                                 .amount = numbers[1],
                                 .left = numbers[2],
                                 .retry_after_ms = numbers[3],
                                 .wait_us = numbers[4] };
    return true;
}

enum redis_trouble {
    TROUBLE_NONE,
    TROUBLE_NO_SCRIPT, /* the server has lost its scripts, and ran none of the open asks */
    TROUBLE_CLOSED,    /* it has closed the connection, and may have run them */
    TROUBLE_AWAY
};

/* Reads the next answer. The text of a trouble is in the context. */
static enum redis_trouble receive(struct lease_redis *r, struct lease_reply *out)
{
    void *any = NULL;
    if (redisGetReply(r->context, &any) != REDIS_OK) {
        const bool is_reset = r->context->err == REDIS_ERR_IO &&
                              (errno == ECONNRESET || errno == EPIPE);
        return is_reset || r->context->err == REDIS_ERR_EOF ? TROUBLE_CLOSED : TROUBLE_AWAY;
    }
    const redisReply *reply = any;
    enum redis_trouble trouble = TROUBLE_NONE;
    if (!read_reply(reply, out)) {
        const char *text = reply->type == REDIS_REPLY_ERROR ? reply->str
                                                            : "another answer than expected";
        (void)snprintf(r->context->errstr, sizeof(r->context->errstr), "%s", text);
        trouble = strncmp(text, "NOSCRIPT", 8) == 0 ? TROUBLE_NO_SCRIPT : TROUBLE_AWAY;
    }
    freeReplyObject(any);
    return trouble;
}

/* Sends the asks that have no answer yet, and reads the answers. */
static enum redis_trouble round_trip(struct lease_redis *r, const struct lease_ask *asks,
                                     size_t len, bool is_repeated, struct lease_reply *replies,
                                     bool *is_answered)
{
    enum redis_trouble worst = TROUBLE_NONE;
    size_t sent = 0;
    while (sent < len && (is_answered[sent] || append(r, &asks[sent], is_repeated))) {
        sent++;
    }
    for (size_t i = 0; i < sent && worst <= TROUBLE_NO_SCRIPT; i++) {
        if (!is_answered[i]) {
            const enum redis_trouble trouble = receive(r, &replies[i]);
            is_answered[i] = trouble == TROUBLE_NONE;
            worst = trouble > worst ? trouble : worst;
        }
    }
    return worst;
}

void lease_redis_answer(struct lease_redis *r, const struct lease_ask *asks, size_t len,
                        struct lease_reply *replies, bool *is_answered)
{
    memset(is_answered, 0, len * sizeof(*is_answered));
    r->is_away = r->is_away && !is_back(r);
    if ((len == 0 && r->failure[0] == '\0') || !is_connected(r)) {
        return;
    }
    enum redis_trouble trouble = round_trip(r, asks, len, false, replies, is_answered);
    if (trouble == TROUBLE_NO_SCRIPT || trouble == TROUBLE_CLOSED) {
        /* A healthy server does both. A new connection loads the scripts again. */
        disconnect(r);
        if (!is_connected(r)) {
            return;
        }
        trouble = round_trip(r, asks, len, trouble == TROUBLE_CLOSED, replies, is_answered);
    }
    if (trouble != TROUBLE_NONE) {
        hang_up(r, r->context->errstr);
    }
}

const char *lease_redis_failure(const struct lease_redis *r)
{
    return r->failure;
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err lease_redis_new(const char *url, const struct clock *clock, struct lease_redis **out,
                               struct errbuf *why)
{
    *out = NULL;
    struct lease_redis *r = mem_calloc(1, sizeof(*r));
    CURLU *u = curl_url();
    if (r == NULL || u == NULL) {
        curl_url_cleanup(u);
        mem_free(r);
        return SHOAL_ENOMEM;
    }
    r->clock = clock;
    const bool ok = read_url(r, u, url);
    curl_url_cleanup(u);
    if (!ok) {
        lease_redis_free(r);
        return err_set(why, SHOAL_EINVAL,
                       "a Redis server's address is redis://[[USER]:PASSWORD@]HOST[:PORT]"
                       "[/DATABASE]");
    }
    *out = r;
    return SHOAL_OK;
}

void lease_redis_free(struct lease_redis *r)
{
    if (r == NULL) {
        return;
    }
    redisFree(r->context);
    redisFree(r->probe);
    mem_free(r->host);
    mem_free(r->user);
    mem_free(r->password);
    mem_free(r);
}
