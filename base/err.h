/* Errors: one code for the whole program, a bounded text beside it, and the place in a request that
 * the text is about.
 *
 * A function that can fail returns `enum shoal_err` and gives its results through out pointers.
 * Foreign codes (LMDB, NNG, raft, FAISS, errno) are translated where they enter and never travel
 * further. The text is optional: every caller may pass NULL for `why`. Texts speak to a person:
 * what happened, and what to do about it. They are prefixed on the way up ("shard 3: segment 7:
 * checksum differs"), so the outermost context reads first.
 *
 * A text about a value of a request begins with its place, put there by err_at() from the inside
 * out: "points[3]: vector: must be an array". How long that beginning is stands in at_len, so
 * nobody has to take a text apart.
 *
 * Threads: an errbuf belongs to one thread at a time. */
#ifndef SHOAL_BASE_ERR_H
#define SHOAL_BASE_ERR_H

#include <stdbool.h>
#include <stddef.h>

/* name, stable number (on the wire and in logs: never renumber), stable word, text */
#define SHOAL_ERR_LIST(X)                                                         \
    X(SHOAL_OK, 0, "ok", "success")                                               \
    X(SHOAL_ENOMEM, 1, "out_of_memory", "out of memory")                          \
    X(SHOAL_EINVAL, 2, "invalid_argument", "invalid argument")                    \
    X(SHOAL_EFULL, 3, "storage_full", "storage is full")                          \
    X(SHOAL_ECORRUPT, 4, "corrupt", "stored data failed validation")              \
    X(SHOAL_EIO, 5, "io_failed", "input or output failed")                        \
    X(SHOAL_EBUSY, 6, "busy", "queue or quota is full")                           \
    X(SHOAL_ENOTFOUND, 7, "not_found", "not found")                               \
    X(SHOAL_EEXISTS, 8, "already_exists", "already exists")                       \
    X(SHOAL_ETIMEOUT, 9, "timeout", "deadline passed")                            \
    X(SHOAL_EUNAVAILABLE, 10, "unavailable", "service cannot be reached")         \
    X(SHOAL_EUNSUPPORTED, 11, "not_supported", "not supported")                   \
    X(SHOAL_EPROTO, 12, "bad_message", "message is malformed")                    \
    X(SHOAL_ETOOBIG, 13, "too_big", "over a size limit")                          \
    X(SHOAL_ECANCELED, 14, "canceled", "canceled")                                \
    X(SHOAL_ELIMITED, 15, "rate_limited", "rate limit reached")                   \
    X(SHOAL_EDENIED, 16, "denied", "not allowed")                                 \
    X(SHOAL_EVALIDATION, 17, "validation_failed", "a value is out of its range")  \
    X(SHOAL_ENOTLEADER, 18, "not_leader", "this replica is not the leader")       \
    X(SHOAL_ECONFLICT, 19, "conflict", "conflicts with the present state")        \
    X(SHOAL_EPARSE, 20, "parse_failed", "text could not be parsed")               \
    X(SHOAL_ENOKEY, 21, "unauthenticated", "a valid key is needed")               \
    X(SHOAL_ESESSION, 22, "unknown_session", "the session began with other data") \
    X(SHOAL_ESCHEMA, 23, "schema_changed", "the vectors were made for another schema")

#define SHOAL_ERR_ENUM(name, value, word, text) name = value,
enum shoal_err { SHOAL_ERR_LIST(SHOAL_ERR_ENUM) };
#undef SHOAL_ERR_ENUM

#define SHOAL_MUST_CHECK __attribute__((warn_unused_result))
#define SHOAL_PRINTF(fmt, first) __attribute__((format(printf, fmt, first)))

/* Bytes of an error text with its terminator; longer texts are cut and end in "...". */
#define ERRBUF_TEXT_MAX 512

/* What the text of an error is about. Whoever answers requests frames it by that. */
enum err_about {
    ERR_ABOUT_VALUE,    /* a value of the request, or anything else */
    ERR_ABOUT_NAMED,    /* a value that the text names itself: no place is put before it */
    ERR_ABOUT_SENTENCE, /* a value, in a sentence that clients know as a whole without its place */
    ERR_ABOUT_REQUEST   /* the request, not a value of its body; the text stands for itself */
};

#define ERR_MEMBER_MAX 48

/* What a program needs to know of an error besides its code, so that it never reads the text. */
struct err_detail {
    unsigned cause;         /* an enum err_cause (base/err_cause.h); 0: none */
    unsigned retry_after_s; /* when the request may be repeated; 0: not known */
    /* These are set if a provider has refused. */
    unsigned quote_len; /* so many bytes at the end of the text are its reply */
    char code[ERR_MEMBER_MAX + 1], param[ERR_MEMBER_MAX + 1]; /* of its error; may be empty */
};

struct errbuf {
    enum shoal_err code;
    enum err_about about;
    size_t at_len; /* bytes of the text that are the place, with the ": " behind it; 0: there is
                      none */
    struct err_detail detail; /* zero after err_set; prefixes and places keep it */
    char text[ERRBUF_TEXT_MAX];
};

/* Empties `why` (NULL is fine). */
void err_clear(struct errbuf *why);

/* Records code and text, and returns the code, so that `return err_set(why, ...)` reads well.
 * The pieces of `fmt` may point into `why` itself. */
enum shoal_err err_set(struct errbuf *why, enum shoal_err code, const char *fmt, ...)
    SHOAL_PRINTF(3, 4);

/* As err_set, and says what the text is about. */
enum shoal_err err_set_about(struct errbuf *why, enum err_about about, enum shoal_err code,
                             const char *fmt, ...) SHOAL_PRINTF(4, 5);
/* Refuses what was asked for rather than how: SHOAL_EINVAL, ERR_ABOUT_REQUEST, "Bad request: ..".
 */
enum shoal_err err_refuse(struct errbuf *why, const char *fmt, ...) SHOAL_PRINTF(2, 3);

/* Puts "<prefix>: " before the text already there (or before the code's own text when there is
 * none) and returns `code`. The prefix is no place in a request, and a place behind it is none any
 * more: all of it is plain text. */
enum shoal_err err_prefix(struct errbuf *why, enum shoal_err code, const char *fmt, ...)
    SHOAL_PRINTF(3, 4);
/* Adds an outer part to the place in the request that the text begins with: a key ("vector") or an
 * index ("[3]"). Does nothing when the text is not about a value. Returns `code`. */
enum shoal_err err_at(struct errbuf *why, enum shoal_err code, const char *fmt, ...)
    SHOAL_PRINTF(3, 4);
/* As err_at, but without ": " after the new part: "points" and "[3]: .." make "points[3]: ..". */
enum shoal_err err_at_outer(struct errbuf *why, enum shoal_err code, const char *fmt, ...)
    SHOAL_PRINTF(3, 4);

/* Copies an error from another errbuf and returns its code. */
enum shoal_err err_pass(struct errbuf *why, const struct errbuf *from);

/* Translates an errno value: ENOSPC, EDQUOT and EFBIG are SHOAL_EFULL, ENOENT is SHOAL_ENOTFOUND,
 * EEXIST is SHOAL_EEXISTS, ENOMEM is SHOAL_ENOMEM, EAGAIN (no room now) is SHOAL_EBUSY, all else
 * SHOAL_EIO. Records "<what>: <strerror>". */
enum shoal_err err_errno(struct errbuf *why, int errnum, const char *fmt, ...) SHOAL_PRINTF(3, 4);

/* Both never fail and return static strings: the stable word for machines ("not_found"), and the
 * sentence for people. An unknown code gives "unknown". */
const char *err_word(enum shoal_err code);
const char *err_text(enum shoal_err code);

/* The code with this number, or SHOAL_EPROTO for a number that is not in the list (a peer of a
 * later version may know more). */
enum shoal_err err_from_number(unsigned number);
/* The same for a word (`len` bytes, not terminated). */
enum shoal_err err_from_word(const char *word, size_t len);

/* The text in `why`, or the code's own text when `why` is NULL or empty. */
const char *err_why(const struct errbuf *why, enum shoal_err code);

/* clang's analyzer does not look into another file. Told what comes back, it does not follow the
 * paths on which a refusal would be SHOAL_OK. */
#ifdef __clang_analyzer__
#define err_set(why, code, ...) ((void)(err_set)(why, code, __VA_ARGS__), (code))
#define err_prefix(why, code, ...) ((void)(err_prefix)(why, code, __VA_ARGS__), (code))
#endif

#endif
