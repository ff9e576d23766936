#include "base/master_keys.h"

#include "base/bytes.h"
#include "base/clock.h"
#include "base/hash.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define TEXT_MAX 8192U
#define COMMAND_NS (30 * NS_PER_S)
#define COMMAND_STEP_NS (2 * NS_PER_MS)

/* --- loading ---------------------------------------------------------------------------------- */

struct key_text {
    char bytes[TEXT_MAX + 1];
    size_t len;
};

static void key_text_wipe(struct key_text *text)
{
    explicit_bzero(text, sizeof(*text));
}
SCOPE_VALUE(struct key_text, key_text_wipe);

/* Closes the file. */
static enum shoal_err read_text(int fd, struct key_text *out, struct errbuf *why)
{
    ssize_t got = 0;
    do {
        got = read(fd, out->bytes + out->len, sizeof(out->bytes) - out->len);
        out->len += got > 0 ? (size_t)got : 0;
    } while (got > 0 || (got < 0 && errno == EINTR));
    const int error = errno;
    (void)close(fd);
    if (got < 0) {
        return err_errno(why, error, "it cannot be read");
    }
    return out->len <= TEXT_MAX ? SHOAL_OK
                                : err_set(why, SHOAL_ETOOBIG, "it has over %u bytes", TEXT_MAX);
}

/* What the command says of its errors is dropped, since that may quote a key. Returns errno. */
static int start_command(const char *command, int output, pid_t *pid)
{
    char *const argv[] = { "sh", "-c", (char *)command, NULL };
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t none;
    (void)posix_spawn_file_actions_init(&actions);
    (void)posix_spawnattr_init(&attributes);
    (void)sigemptyset(&none);
    (void)posix_spawnattr_setsigmask(&attributes, &none);
    (void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
    const bool is_ready =
        posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO) == 0 &&
        posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0) == 0 &&
        posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0) == 0 &&
        posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1) == 0;
    const int error = is_ready ? posix_spawn(pid, "/bin/sh", &actions, &attributes, argv, environ)
                               : ENOMEM;
    (void)posix_spawnattr_destroy(&attributes);
    (void)posix_spawn_file_actions_destroy(&actions);
    return error;
}

static enum shoal_err await_command(pid_t pid, struct errbuf *why)
{
    const struct clock *clock = clock_real();
    const uint64_t deadline_ns = clock_mono_ns(clock) + COMMAND_NS;
    bool is_late = false;
    int status = 0;
    pid_t ended = 0;
    while ((ended = waitpid(pid, &status, WNOHANG)) == 0) {
        if (clock_mono_ns(clock) >= deadline_ns) {
            is_late = true;
            (void)kill(pid, SIGKILL);
        }
        clock_pause_until(clock, clock_mono_ns(clock) + COMMAND_STEP_NS);
    }
    if (ended < 0) {
        return err_errno(why, errno, "its end cannot be awaited");
    }
    if (!WIFEXITED(status)) {
        return err_set(why, SHOAL_EIO, "%s", is_late ? "it took too long" : "a signal ended it");
    }
    return WEXITSTATUS(status) == 0
               ? SHOAL_OK
               : err_set(why, SHOAL_EIO, "it exited with %d", WEXITSTATUS(status));
}

static enum shoal_err read_command(const char *command, struct key_text *out, struct errbuf *why)
{
    const int output = memfd_create("keys", MFD_CLOEXEC);
    pid_t pid = 0;
    const int error = output < 0 ? errno : start_command(command, output, &pid);
    const enum shoal_err rc = error == 0 ? await_command(pid, why)
                                         : err_errno(why, error, "it cannot be started");
    if (rc == SHOAL_OK) {
        (void)lseek(output, 0, SEEK_SET);
        return read_text(output, out, why);
    }
    if (output >= 0) {
        (void)close(output);
    }
    return rc;
}

static enum shoal_err read_file(const char *path, struct key_text *out, struct errbuf *why)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd < 0 ? err_errno(why, errno, "it cannot be read") : read_text(fd, out, why);
}

static enum shoal_err read_source(const struct key_source *source, struct key_text *out,
                                  struct errbuf *why)
{
    if (source->text == NULL) {
        return source->file != NULL ? read_file(source->file, out, why)
                                    : read_command(source->command, out, why);
    }
    out->len = slice_put(out->bytes, sizeof(out->bytes), 0, slice_from_str(source->text));
    return source->text[out->len] == '\0'
               ? SHOAL_OK
               : err_set(why, SHOAL_ETOOBIG, "it has over %u bytes", TEXT_MAX);
}

/* Returns the line at *at without the blanks around it, and moves on. */
static struct slice next_line(const struct key_text *text, size_t *at)
{
    const char *begin = text->bytes + *at;
    const char *end = memchr(begin, '\n', text->len - *at);
    end = end != NULL ? end : text->bytes + text->len;
    *at += (size_t)(end - begin) + 1;
    while (begin < end && isspace((unsigned char)begin[0])) {
        begin++;
    }
    while (begin < end && isspace((unsigned char)end[-1])) {
        end--;
    }
    return slice_make(begin, (size_t)(end - begin));
}

static enum shoal_err read_keys(const struct key_source *source, struct master_keys *out,
                                struct errbuf *why)
{
    SCOPED(key_text_wipe) struct key_text text = {};
    TRY(read_source(source, &text, why));
    for (size_t at = 0, number = 1; at < text.len; number++) {
        const struct slice line = next_line(&text, &at);
        if (line.len == 0 || line.data[0] == '#') {
            continue;
        }
        if (out->len == MASTER_KEYS_MAX) {
            return err_set(why, SHOAL_EINVAL, "it has more than %u keys", MASTER_KEYS_MAX);
        }
        if (!cipher_key_parse(line, &out->list[out->len++])) {
            return err_set(why, SHOAL_EINVAL,
                           "line %zu is no key of 64 hexadecimal digits, as `openssl rand -hex 32` "
                           "makes one",
                           number);
        }
    }
    return out->len > 0 ? SHOAL_OK : err_set(why, SHOAL_EINVAL, "it gives no key");
}

bool key_source_is_given(const struct key_source *source)
{
    return source->file != NULL || source->command != NULL || source->text != NULL;
}

enum shoal_err master_keys_load(const struct key_source *source, struct master_keys *out,
                                struct errbuf *why)
{
    *out = (struct master_keys){};
    if (source->file != NULL && source->command != NULL) {
        return err_set(why, SHOAL_EINVAL, "give the master key by a file or a command, not both");
    }
    if (!key_source_is_given(source) || read_keys(source, out, why) == SHOAL_OK) {
        return SHOAL_OK;
    }
    master_keys_wipe(out);
    /* Neither is quoted, since a key may have been given in its place. */
    return err_prefix(why, SHOAL_EINVAL, "the %s of the master key",
                      source->file != NULL      ? "file"
                      : source->command != NULL ? "command"
                                                : "text");
}

void master_keys_wipe(struct master_keys *keys)
{
    explicit_bzero(keys, sizeof(*keys));
}

void master_keys_print(const struct master_keys *keys, char out[MASTER_KEYS_TEXT_MAX])
{
    for (size_t i = 0; i < keys->len; i++) {
        cipher_key_print(&keys->list[i], out);
        out += CIPHER_KEY_HEX_LEN;
        *out++ = '\n';
    }
    *out = '\0';
}

/* --- wrapping --------------------------------------------------------------------------------- */

/* The salt gives each wrapping a key of its own. The checksum needs no key, and so tells damage
 * from a wrong key. */
struct wrapped_key {
    uint8_t master_id[8];
    struct cipher_key salt;
    struct data_key secret;
    uint8_t tag[CIPHER_TAG_BYTES];
    uint8_t checksum[8];
};
static_assert(sizeof(struct wrapped_key) == WRAPPED_KEY_BYTES, "it is stored as it is");

static uint64_t id_of(const struct cipher_key *master)
{
    const struct cipher_key id = cipher_key_derive(master, "id", SLICE_LIT(""));
    return bytes_get_le64(id.bytes);
}

void master_keys_id(const struct master_keys *keys, char out[MASTER_KEY_ID_LEN + 1])
{
    (void)snprintf(out, MASTER_KEY_ID_LEN + 1, "%016" PRIx64, id_of(&keys->list[0]));
}

static uint64_t checksum_of(const struct wrapped_key *w)
{
    return hash64(w, offsetof(struct wrapped_key, checksum));
}

static struct cipher_key wrapping_key(const struct cipher_key *master, const char *purpose,
                                      const struct wrapped_key *w)
{
    return cipher_key_derive(master, purpose, slice_make(w->salt.bytes, CIPHER_KEY_BYTES));
}

static void wrapped_key_wipe(struct wrapped_key *w)
{
    explicit_bzero(w, sizeof(*w));
}
SCOPE_VALUE(struct wrapped_key, wrapped_key_wipe);

static uint8_t *secret_of(struct wrapped_key *w)
{
    return (uint8_t *)w + offsetof(struct wrapped_key, secret);
}

enum shoal_err master_keys_wrap(const struct master_keys *keys, const char *purpose,
                                const struct data_key *key, uint8_t out[WRAPPED_KEY_BYTES],
                                struct errbuf *why)
{
    SCOPED(wrapped_key_wipe) struct wrapped_key w = { .secret = *key };
    TRY(cipher_key_draw(&w.salt, why));
    SCOPED(cipher_key_wipe) struct cipher_key own = wrapping_key(&keys->list[0], purpose, &w);
    TRY(cipher_encrypt(&own, 0, secret_of(&w), sizeof(w.secret)));
    bytes_put_le64(w.master_id, id_of(&keys->list[0]));
    bytes_put_le64(w.checksum, checksum_of(&w));
    memcpy(out, &w, sizeof(w));
    return SHOAL_OK;
}

static enum shoal_err refuse_master(const struct master_keys *keys, uint64_t id, struct errbuf *why)
{
    char given[MASTER_KEY_ID_LEN + 1];
    if (keys->len == 0) {
        return err_set(why, SHOAL_EDENIED,
                       "it needs the key with the id %016" PRIx64 ", and none was given", id);
    }
    master_keys_id(keys, given);
    return err_set(why, SHOAL_EDENIED,
                   "it needs the key with the id %016" PRIx64 ", and was given %s%s", id, given,
                   keys->len > 1 ? " and others" : "");
}

enum shoal_err master_keys_unwrap(const struct master_keys *keys, const char *purpose,
                                  struct slice wrapped, struct data_key *out, struct errbuf *why)
{
    SCOPED(wrapped_key_wipe) struct wrapped_key w = {};
    if (wrapped.len == sizeof(w)) {
        memcpy(&w, wrapped.data, sizeof(w));
    }
    if (wrapped.len != sizeof(w) || bytes_get_le64(w.checksum) != checksum_of(&w)) {
        return err_set(why, SHOAL_ECORRUPT, "its wrapped key is damaged");
    }
    const uint64_t id = bytes_get_le64(w.master_id);
    size_t i = 0;
    while (i < keys->len && id_of(&keys->list[i]) != id) {
        i++;
    }
    if (i == keys->len) {
        return refuse_master(keys, id, why);
    }
    SCOPED(cipher_key_wipe) struct cipher_key own = wrapping_key(&keys->list[i], purpose, &w);
    TRY_PREFIX(cipher_decrypt(&own, 0, secret_of(&w), sizeof(w.secret)), why, "its wrapped key");
    *out = w.secret;
    return SHOAL_OK;
}
