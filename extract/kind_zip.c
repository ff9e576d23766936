/* Archives (.zip): one document, in which each file stands under its path as an attachment does.
 *
 * Many programs keep their own files as such archives (.jar, .whl, .pages). They are refused by
 * their ending, since their parts are no documents. */
#include "base/scan.h"
#include "extract/attachment.h"
#include "extract/data/slack.h"
#include "extract/encoding.h"
#include "extract/kind.h"
#include "extract/leftover.h"
#include "extract/zip.h"
#include "extract/zip_ignore.h"
#include "text/secret.h"

#define FILE_BYTES_MAX (256u << 20)
#define NAME_BYTES_MAX 8192

bool kind__is_zip(struct slice bytes)
{
    return bytes.len >= 4 && memcmp(bytes.data, "PK\3\4", 4) == 0;
}

/* Folders, hidden files, and the attributes that macOS keeps beside each file. */
static bool is_left_out(const char *path)
{
    path += strncmp(path, "./", 2) == 0 ? 2 : 0;
    return basename(path)[0] == '\0' || path[0] == '.' || strstr(path, "/.") != NULL ||
           strncmp(path, "__MACOSX/", strlen("__MACOSX/")) == 0;
}

/* Old programs write names in the code page of their DOS. */
static const char *decode_name(const char *path, struct buf *out)
{
    struct buf room;
    struct decoded_text name;
    const struct encoding_labels labels = { .declared = { SLICE_LIT("cp850") } };
    buf_init(&room, NAME_BYTES_MAX);
    buf_reset(out);
    if (encoding_decode(slice_from_str(path), &labels, &room, &name, NULL) == SHOAL_OK) {
        buf_append_slice(out, name.text);
    }
    buf_release(&room);
    return buf_cstr(out);
}

/* Returns SHOAL_ETOOBIG only for what ends the whole archive, so that a bomb is refused soon. */
static enum shoal_err write_file(struct zip *zip, const struct slack_export *slack, size_t number,
                                 const char *name, struct markup *out, struct errbuf *why)
{
    if (zip__size(zip, number) > FILE_BYTES_MAX) {
        markup_warn(out, "%s is not read: it has more than %u MiB; unpack it first", name,
                    FILE_BYTES_MAX >> 20);
        return SHOAL_EUNSUPPORTED;
    }
    struct buf bytes;
    buf_init(&bytes, FILE_BYTES_MAX);
    enum shoal_err rc = zip__read_at(zip, number, &bytes, why);
    if (rc == SHOAL_OK) {
        rc = slack__write(slack, name, buf_slice(&bytes), out)
                 ? SHOAL_OK
                 : attachment__write(out, name, NULL, buf_slice(&bytes));
    } else {
        markup_warn(out, "%s is not read: %s", name, err_why(why, rc));
    }
    buf_release(&bytes);
    return rc;
}

static enum shoal_err write_files(struct zip *zip, const struct slack_export *slack,
                                  const struct zip_ignore *ignore, struct markup *out,
                                  struct errbuf *why)
{
    struct buf name;
    size_t read = 0;
    bool is_locked = false;
    struct errbuf method = { .code = SHOAL_OK }; /* the refusal of a file's method of packing */
    enum shoal_err rc = SHOAL_OK;
    buf_init(&name, NAME_BYTES_MAX);
    for (size_t i = 0; zip__name(zip, i) != NULL && markup_is_wanted(out); i++) {
        struct errbuf reason = { .code = SHOAL_OK };
        if (is_left_out(zip__name(zip, i))) {
            if (secret_is_on_path(slice_from_str(zip__name(zip, i)))) {
                markup_warn(out, "hidden files of secrets in it are left out");
            }
            continue;
        }
        if (leftover_has_name(basename(zip__name(zip, i)))) {
            markup_warn(out, "editors' copies and system files in it are left out");
            continue;
        }
        const char *path = decode_name(zip__name(zip, i), &name);
        if (path != NULL && zip_ignore__matches(ignore, zip__name(zip, i), path)) {
            markup_warn(out, "what a .shoalignore or .gitignore in it names is left out");
            continue;
        }
        rc = path == NULL ? SHOAL_ENOMEM : write_file(zip, slack, i, path, out, &reason);
        read += rc == SHOAL_OK;
        is_locked = is_locked || rc == SHOAL_EDENIED;
        if (reason.code == SHOAL_EUNSUPPORTED) {
            method = reason;
        }
        if (rc == SHOAL_ETOOBIG || rc == SHOAL_ENOMEM) {
            break;
        }
    }
    buf_release(&name);
    if (rc == SHOAL_ETOOBIG || rc == SHOAL_ENOMEM) {
        return err_set(why, rc, "the archive unpacks to too much at once: unpack it first");
    }
    if (read == 0 && is_locked) {
        return err_set(why, SHOAL_EDENIED, "it needs a password: unpack it first");
    }
    if (read == 0 && method.code != SHOAL_OK) {
        return err_set(why, method.code, "%s", method.text);
    }
    return read > 0 ? SHOAL_OK
                    : err_set(why, SHOAL_EUNSUPPORTED, "this is a ZIP archive without a document");
}

enum shoal_err kind__zip(struct slice bytes, struct markup *out, struct errbuf *why)
{
    struct zip *zip;
    const char *ending = strrchr(basename(markup_name(out)), '.');
    enum shoal_err rc = zip__open(bytes, &zip, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (ending != NULL && strcasestr(basename(markup_name(out)), ".zip") == NULL) {
        rc = err_set(why, SHOAL_EUNSUPPORTED,
                     "this is a ZIP archive of some program; name it .zip to have its files read");
    } else {
        markup_title_file(out);
        struct slack_export slack;
        slack__init(&slack, zip);
        markup_fail(out, slack.users.failed);
        struct zip_ignore ignore;
        rc = zip_ignore__init(&ignore, zip, out);
        rc = rc == SHOAL_OK ? write_files(zip, &slack, &ignore, out, why) : rc;
        zip_ignore__release(&ignore);
        slack__release(&slack);
    }
    zip__close(zip);
    return rc;
}
