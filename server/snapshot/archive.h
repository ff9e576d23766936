/* Archive: the file that a snapshot of collections is, written and read.
 *
 * docs/internals/snapshot-format.md has the bytes: a tar of plain members with a manifest at the
 * end. It is a tar so that common tools can list it. It is written and read by the few lines here,
 * rather than by a library, since a reader that takes only the headers that the writer makes
 * has nothing to get wrong: no path, link, owner or extension means anything to it.
 *
 * The writer goes through once and knows nothing in advance but each member's length. The reader
 * looks at headers and manifest when it opens, and at all bytes in archive_verify.
 *
 * Threads: an archive belongs to one thread at a time; archive_read may be called by several. */
#ifndef SHOAL_SERVER_ARCHIVE_H
#define SHOAL_SERVER_ARCHIVE_H

#include "base/digest.h"
#include "base/err.h"
#include "base/slice.h"
#include "shard/snapshot.h"

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

/* A manifest of 300,000 members. */
#define ARCHIVE_MANIFEST_MAX (64u << 20)

struct archive_shard {
    const char *key;    /* as struct catalog_shard has it, and the next */
    uint32_t slots_end; /* 0, of all: each has as many slots as the others */
    /* The file has only this one of the collection's shards, and names both ends of its slots. */
    bool is_alone;
    uint32_t slots_begin;
    uint64_t applied;
    uint64_t points;
    const struct snapshot_member *members;
    const uint64_t *offsets;   /* of their bytes in the file */
    const uint64_t *checksums; /* hash64 */
    size_t members_len;
};

/* Tells which protections (server/directory/protections.h) a snapshot has obeyed. */
struct archive_origin {
    uint64_t taken_us; /* It has all up to this time since 1970. */
    uint64_t cluster;  /* that made it; 0: not known */
};

/* --- writing ---------------------------------------------------------------------------------- */

struct archive_writer;

/* Makes a new file. SHOAL_EEXISTS, SHOAL_EFULL, SHOAL_EIO, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err archive_writer_new(const char *path, uint64_t created_s,
                                                   struct archive_writer **out, struct errbuf *why);
/* Without it, the origin is the second of creation, in no cluster. */
void archive_put_origin(struct archive_writer *w, struct archive_origin origin);
/* Collections, each with its shards in their order, each with its members, the state first.
 * `settings` as settings.h prints them; `schema` says which number each vector has in the members.
 */
SHOAL_MUST_CHECK enum shoal_err archive_put_collection(struct archive_writer *w, struct slice name,
                                                       struct slice settings,
                                                       const struct schema *schema,
                                                       struct errbuf *why);
/* Its members come by themselves. */
SHOAL_MUST_CHECK enum shoal_err archive_put_shard(struct archive_writer *w,
                                                  const struct archive_shard *shard,
                                                  struct errbuf *why);
/* Announces a member; archive_put then gives exactly as many bytes. */
SHOAL_MUST_CHECK enum shoal_err archive_put_member(struct archive_writer *w,
                                                   const struct snapshot_member *m,
                                                   struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err archive_put(struct archive_writer *w, const void *data, size_t len,
                                            struct errbuf *why);
/* In the place of those bytes: leaves a hole, and lists the checksum that they have. The caller
 * has them elsewhere, and the sum of the whole file means nothing then. */
SHOAL_MUST_CHECK enum shoal_err archive_skip(struct archive_writer *w, uint64_t checksum,
                                             struct errbuf *why);
/* Writes the manifest and syncs; the file stays. *bytes and sha256 are of the whole file. */
SHOAL_MUST_CHECK enum shoal_err archive_finish(struct archive_writer *w, uint64_t *bytes,
                                               char sha256[DIGEST_HEX_LEN + 1], struct errbuf *why);
/* A file that was not finished goes. NULL is fine. */
void archive_writer_free(struct archive_writer *w);
SCOPE_POINTER(struct archive_writer, archive_writer_free);

/* --- reading ---------------------------------------------------------------------------------- */

struct archive_collection {
    const char *name;
    const char *settings;
    struct schema schema;
    const struct archive_shard *shards;
    size_t shards_len; /* 1.. */
};

struct archive;

/* SHOAL_ECORRUPT (says where), SHOAL_EUNSUPPORTED (another version), SHOAL_ENOTFOUND, SHOAL_EIO,
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err archive_open(const char *path, struct archive **out,
                                             struct errbuf *why);
void archive_close(struct archive *a); /* NULL is fine */
SCOPE_POINTER(struct archive, archive_close);
struct archive_origin archive_origin(const struct archive *a);
/* As long as the archive. */
const struct archive_collection *archive_collections(const struct archive *a, size_t *len);
/* Reads every byte once: each member against its checksum, and the sum of the whole file.
 * SHOAL_ECORRUPT names the member; SHOAL_ECANCELED (cancel, which may be NULL, became true). */
SHOAL_MUST_CHECK enum shoal_err archive_verify(const struct archive *a, const atomic_bool *cancel,
                                               char sha256[DIGEST_HEX_LEN + 1], struct errbuf *why);
/* `len` bytes of the file from `offset` on, which lie within. SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err archive_read(const struct archive *a, uint64_t offset, void *buf,
                                             size_t len, struct errbuf *why);

#endif
