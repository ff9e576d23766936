#include "models/workers/model_ladder.h"

#include "base/disk.h"
#include "base/thread.h"
#include "slm/speed.h"

#include <fcntl.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* Reading speed is 240 words a minute, after at most 15 s for the shortest prompt of 900 tokens. */
#define WRITE_TOKENS_PER_S_MIN 5
#define READ_TOKENS_PER_S_MIN 60
#define HINT_FILE "model-hint-given"
#define OFFER_FILE "model-offer-given"
#define SPEED_FILE "speed-v2-%u-of-%u-cores" /* The version changes with the kernels. */

/* The best comes first. Its memory includes 4,096 tokens of context, and 1 GB for the encoders. */
static const struct ladder_rung {
    const char *source;
    double billions, weights_gb, memory_gb;
    const char *download;
} ladder[] = {
    { MODEL_LADDER_HIGHEST, 3.08, 2.29, 3.7, "1.9 GB (6.2 GB if it has to be converted)" },
    { "HuggingFaceTB/SmolLM2-1.7B-Instruct", 1.71, 1.27, 3.2, "3.4 GB" },
    { MODEL_LADDER_LOWEST, 0.36, 0.39, 1.6, "0.7 GB" },
};
#define LADDER_LEN (sizeof(ladder) / sizeof(*ladder))

/* Returns false if the user has no cache directory that can be written. */
static bool cache_path(const char *name, char out[DISK_PATH_MAX])
{
    const struct disk *disk = disk_real();
    const char *cache = getenv("XDG_CACHE_HOME");
    const bool has_cache = cache != NULL && cache[0] == '/';
    const char *base = has_cache ? cache : getenv("HOME");
    char dir[DISK_PATH_MAX];
    return base != NULL && base[0] == '/' &&
           disk_join(dir, sizeof(dir), base, has_cache ? "shoal" : ".cache/shoal") == SHOAL_OK &&
           (access(dir, W_OK) == 0 ||
            (access(dir, F_OK) != 0 && disk->make_dir(disk->arg, dir, NULL) == SHOAL_OK)) &&
           disk_join(out, DISK_PATH_MAX, dir, name) == SHOAL_OK;
}

static bool parse_speed(const char *text, struct machine_speed *out)
{
    char *end = NULL;
    const double read = strtod(text, &end);
    const double write = *end == ',' ? strtod(end + 1, &end) : -1;
    const bool is_valid = *end == '\0' && read >= 0 && write >= 0 && isfinite(read + write);
    *out = is_valid ? (struct machine_speed){ read, write } : (struct machine_speed){ 0, 0 };
    return is_valid;
}

/* The highest speed so far counts, so a start on a busy machine does not fetch a smaller model. */
static enum shoal_err find_speed(const struct ladder_machine *m, bool measures_again,
                                 struct machine_speed *out, struct errbuf *why)
{
    const char *given = getenv("SHOAL_MODEL_SPEED");
    if (given != NULL) {
        return parse_speed(given, out)
                   ? SHOAL_OK
                   : err_set(why, SHOAL_EINVAL,
                             "SHOAL_MODEL_SPEED must be two numbers, such as 200,15");
    }
    const struct disk *disk = disk_real();
    struct machine_speed now;
    struct buf kept;
    char path[DISK_PATH_MAX];
    char text[64];
    (void)snprintf(text, sizeof(text), SPEED_FILE, m->threads, (unsigned)thread_cores());
    const bool has_path = cache_path(text, path);
    buf_init(&kept, sizeof(text));
    const char *line = has_path && disk->read_whole(disk->arg, path, &kept, NULL) == SHOAL_OK
                           ? buf_cstr(&kept)
                           : NULL;
    const bool is_known = parse_speed(line == NULL ? "" : line, out);
    buf_release(&kept);
    if (is_known && !measures_again) {
        return SHOAL_OK;
    }
    if (speed_measure(m->threads, m->clock, &now) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    *out = (struct machine_speed){ fmax(out->read, now.read), fmax(out->write, now.write) };
    (void)snprintf(text, sizeof(text), "%.17g,%.17g", out->read, out->write);
    if (has_path) { /* If this fails, the next start measures again. */
        (void)disk->write_whole(disk->arg, path, text, strlen(text), NULL);
    }
    return SHOAL_OK;
}

/* Returns LADDER_LEN if no model will do. A speed of NULL is enough for all. */
static size_t climb(const struct ladder_machine *m, const struct machine_speed *speed)
{
    size_t i = 0;
    while (i < LADDER_LEN &&
           (ladder[i].memory_gb * 1e9 > (double)m->memory_bytes ||
            (speed != NULL && (speed->read / ladder[i].billions < READ_TOKENS_PER_S_MIN ||
                               speed->write / ladder[i].weights_gb < WRITE_TOKENS_PER_S_MIN)))) {
        i++;
    }
    return i;
}

enum shoal_err model_ladder_choose(const struct ladder_machine *machine, const char **source,
                                   struct model_advice *out, struct errbuf *why)
{
    struct machine_speed speed = { 0, 0 };
    TRY(climb(machine, NULL) == LADDER_LEN ? SHOAL_OK : find_speed(machine, true, &speed, why));
    const size_t at = climb(machine, machine->has_gpu ? NULL : &speed);
    const struct ladder_rung *next = &ladder[at > 0 ? at - 1 : 0];
    char reason[200] = "The GPU is taken to be fast enough, and was not measured.";
    if (at > 0 && at == climb(machine, NULL)) {
        (void)snprintf(reason, sizeof(reason), "%s needs %.1f GB of memory, and models have %.1f.",
                       next->source, next->memory_gb, (double)machine->memory_bytes / 1e9);
    } else if (!machine->has_gpu) {
        (void)snprintf(reason, sizeof(reason),
                       "%s would read about %.0f and write %.0f tokens a second; reading speed "
                       "takes %d and %d.",
                       at > 0 ? next->source : "It", floor(speed.read / next->billions),
                       floor(speed.write / next->weights_gb), READ_TOKENS_PER_S_MIN,
                       WRITE_TOKENS_PER_S_MIN);
    }
    *source = at < LADDER_LEN ? ladder[at].source : NULL;
    out->is_choice = true;
    (void)snprintf(out->text, sizeof(out->text), "The best choice for this machine is %s. %s",
                   *source != NULL ? *source : "the default models", reason);
    return SHOAL_OK;
}

void model_ladder_hint(const struct ladder_machine *machine, struct model_advice *out)
{
    struct machine_speed speed = { 0, 0 };
    char path[DISK_PATH_MAX];
    if (climb(machine, NULL) + 1 >= LADDER_LEN || !cache_path(HINT_FILE, path) ||
        access(path, F_OK) == 0 || find_speed(machine, false, &speed, NULL) != SHOAL_OK) {
        return;
    }
    const size_t at = climb(machine, &speed);
    if (at + 1 < LADDER_LEN) {
        (void)snprintf(
            out->text, sizeof(out->text),
            "This machine can run a larger language model at reading speed: --model best "
            "(in Python, model=\"best\") takes %s, a download of %s.",
            ladder[at].source, ladder[at].download);
    }
}

enum shoal_err model_ladder_offer(const struct ladder_machine *machine, bool is_accepted,
                                  bool *runs, struct model_advice *out, struct errbuf *why)
{
    struct machine_speed speed = { 0, 0 };
    const bool fits = climb(machine, NULL) == 0;
    enum shoal_err rc = fits ? find_speed(machine, false, &speed, why) : SHOAL_OK;
    const struct machine_speed *limit = machine->has_gpu ? NULL : &speed;
    if (rc == SHOAL_OK && fits && is_accepted && climb(machine, limit) != 0) {
        rc = find_speed(machine, true, &speed, why); /* The machine may have been busy. */
    }
    *runs = climb(machine, limit) == 0;
    out->is_offer = *runs && !is_accepted;
    out->is_choice = !*runs && is_accepted;
    if (out->is_offer) {
        (void)snprintf(out->text, sizeof(out->text),
                       "This machine can run a language model that writes whole answers. "
                       "`shoal config set larger-model on` takes %s, a download of %s.",
                       ladder->source, ladder->download);
    } else if (out->is_choice) {
        (void)snprintf(out->text, sizeof(out->text),
                       "This machine %s for the larger language model. --model %s takes it anyway.",
                       fits ? "is too slow" : "has too little memory", ladder->source);
    }
    return rc;
}

bool model_ladder_claim_hint(const struct model_advice *advice)
{
    char path[DISK_PATH_MAX];
    const int fd = cache_path(advice->is_offer ? OFFER_FILE : HINT_FILE, path)
                       ? open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600)
                       : -1;
    return fd >= 0 && close(fd) == 0;
}
