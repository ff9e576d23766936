/* When a store is scrubbed: a share with each backup, what is due once an hour, and everything when
 * an operator asks. The job also takes up the damage that a restore or a waking collection has met.
 *
 * A failure of the scrub fails no backup and no restore. It goes into the store's status. */
#include "base/array.h"
#include "base/log.h"
#include "server/backup/backup_damage.h"
#include "server/backup/backup_scrub.h"

#include <string.h>

/* The job waits so long for the store and its turn, and may then work so long. */
#define TURN_NS (5 * NS_PER_S)
#define ROUND_NS (3600 * NS_PER_S)
#define START_MS 250U

/* --- beside other work ------------------------------------------------------------------------ */

/* Keeps the first failure of the work. */
static void note_failure(struct backups_work *work, enum shoal_err rc, const struct errbuf *why)
{
    if (rc != SHOAL_OK && work->scrub_failure.code == SHOAL_OK) {
        (void)err_set(&work->scrub_failure, rc, "the scrub of the store has failed: %s",
                      err_why(why, rc));
    }
}

void backups__assess(struct backups_work *work)
{
    struct errbuf why = { 0 };
    note_failure(work, backup_damage_assess(work, &why), &why);
}

/* The status has what the round finds at once, since a repair may take long. */
static void read_and_report(struct backups_work *work, struct scrub_round *round)
{
    struct errbuf why = { 0 };
    note_failure(work, backup_scrub_run(work, round, &why), &why);
    backups__assess(work);
    err_clear(&why);
    note_failure(work, backups__remember(work), &why);
}

void backups__scrub_share(struct backups_work *work)
{
    read_and_report(work, &(struct scrub_round){ .extent = SCRUB_SHARE });
}

enum shoal_err backups__record_checks(struct backups_work *work)
{
    struct backup_site *site = work->site;
    const struct errbuf *failure = &work->scrub_failure;
    struct errbuf why = { 0 };
    backup_checks_apply(&work->checks, &work->index);
    note_failure(work, backup_scrub_save(work, &why), &why);
    if (work->checks.repaired > 0) {
        log_warn("bad parts of the store were sent again", LOG_STR("store", site->target->url),
                 LOG_U64("parts", work->checks.repaired));
        metric_add(site->repairs, work->checks.repaired);
    }
    if (failure->code != SHOAL_ECANCELED) {
        backup_target_set_trouble(site->target, TROUBLE_SCRUB, failure->text);
    }
    if (failure->code != SHOAL_OK && failure->code != SHOAL_ECANCELED) {
        log_warn("the store is not fully checked", LOG_STR("store", site->target->url),
                 LOG_ERR(failure->code, failure));
    }
    return backups__remember(work);
}

enum shoal_err backups__record_for_repair(struct backups_work *work)
{
    TRY(backups__record_checks(work));
    if (work->checks.wants_repair) { /* The job learns of its work from the saved record. */
        job_wake(&work->site->scrub);
    }
    return SHOAL_OK;
}

enum shoal_err backups__record_findings(struct backups_work *work)
{
    if (!work->checks.has_findings && work->checks.repaired == 0) {
        return SHOAL_OK;
    }
    backups__assess(work);
    return backups__record_for_repair(work);
}

/* --- a round of its own ----------------------------------------------------------------------- */

/* Reads, assesses, repairs and records. The caller has the turn. */
static enum shoal_err scrub_and_repair(struct backups_work *work, struct scrub_round *round,
                                       struct errbuf *why)
{
    struct backup_target *t = work->site->target;
    struct errbuf cause = { 0 };
    TRY(backups__must_encrypt(work) ? backups__encrypt(work, why) : SHOAL_OK);
    round->suspects_len = backup_target_suspects(t, round->suspects);
    read_and_report(work, round);
    const bool has_read_all = work->scrub_failure.code == SHOAL_OK;
    note_failure(work, backup_index_mend(&work->index, work->store, &work->checks.repaired, &cause),
                 &cause);
    err_clear(&cause);
    if (work->checks.wants_repair || round->extent == SCRUB_ALL) {
        note_failure(work, backup_damage_repair(work, &cause), &cause);
    }
    TRY(backups__record_checks(work));
    if (!has_read_all) {
        return err_pass(why, &work->scrub_failure);
    }
    backup_target_clear_suspects(t, round->suspects_len);
    return SHOAL_OK;
}

/* A cluster that only reads another's store leaves the regular rounds to that one. */
static bool has_work(const struct backups_work *work)
{
    struct backup_target *t = work->site->target;
    uint64_t suspects[BACKUP_SUSPECTS_MAX];
    const bool has_sleepers = atomic_load(&t->has_entries);
    if (backup_target_suspects(t, suspects) > 0 || work->checks.has_findings ||
        work->index.is_from_copy || backups__must_encrypt(work)) {
        return true;
    }
    if (!work->owner.is_owner && !has_sleepers &&
        backup_owner_last(&work->owner, &work->index, false) == NULL) {
        return false;
    }
    return work->checks.passes_len == 0 ? has_sleepers || work->index.len > 0
                                        : backup_scrub_is_due(work);
}

enum shoal_err backups__run_scrub(void *arg, struct errbuf *why)
{
    struct backup_site *site = arg;
    const struct backups_config *config = &site->backups->config;
    SCOPED(arena_release) struct arena arena = arena_make(BACKUP_ARENA_MAX);
    struct backups_work work;
    struct scrub_round round = { .extent = SCRUB_DUE };
    if (directory_wait(config->directory, 0, 0) != SHOAL_OK) {
        job_wake_in(&site->scrub, START_MS);
        return SHOAL_OK;
    }
    TRY(backups__look(site, clock_mono_ns(config->clock) + TURN_NS, &arena, &work, why));
    if (!has_work(&work)) {
        backup_target_set_trouble(site->target, TROUBLE_SCRUB, "");
        return SHOAL_OK;
    }
    arena_reset(&arena);
    TRY(backups__begin(site, clock_mono_ns(config->clock) + TURN_NS, &arena, &work, why));
    work.deadline_ns = clock_mono_ns(config->clock) + ROUND_NS;
    atomic_store(&site->target->channels[CHANNEL_BACKUPS].deadline_ns, work.deadline_ns);
    const enum shoal_err rc = scrub_and_repair(&work, &round, why);
    backups__end(&work);
    return rc;
}

/* --- when asked ------------------------------------------------------------------------------- */

/* The report lies in the arena of the work. */
static enum shoal_err verify_in_turn(struct backups_work *work, struct verify_report *out,
                                     struct errbuf *why)
{
    const struct backup_checks *checks = &work->checks;
    struct scrub_round round = { .extent = SCRUB_ALL };
    TRY(scrub_and_repair(work, &round, why));
    out->parts += round.parts;
    out->bytes += round.bytes;
    out->repaired += checks->repaired;
    if (checks->losses_len > 0) {
        TRY(ARRAY_SPLICE(work->arena, out->losses, out->losses_len, NULL, out->losses_len,
                         checks->losses, checks->losses_len));
    }
    struct errbuf faults[4] = { work->scrub_failure };
    (void)backup_target_check_expiry(work->site->target, &faults[1]);
    if (round.skipped.count > 0) {
        (void)err_set(&faults[2], SHOAL_EDENIED,
                      "these were NOT checked; repeat at a gateway in their zones: %s%s",
                      round.skipped.text,
                      round.skipped.count > round.skipped.shown ? " and others" : "");
    }
    if (work->index.len == 0 && round.parts == 0 && round.skipped.count == 0) {
        (void)err_set(&faults[3], SHOAL_ENOTFOUND, "the store has no backup");
    }
    for (size_t i = 0; i < sizeof(faults) / sizeof(faults[0]); i++) {
        if (backups__name_store(work->site, faults[i].code, &faults[i]) != SHOAL_OK) {
            const char *text = arena_strndup(work->arena, faults[i].text, strlen(faults[i].text));
            TRY_ALLOC(text);
            TRY(ARRAY_PUSH(work->arena, out->faults, out->faults_len, NULL, text));
        }
    }
    return SHOAL_OK;
}

static enum shoal_err verify_store(struct backup_site *site, uint64_t deadline_ns,
                                   struct arena *arena, struct verify_report *out,
                                   struct errbuf *why)
{
    struct backups_work work;
    TRY(backups__begin(site, deadline_ns, arena, &work, why));
    const enum shoal_err rc = verify_in_turn(&work, out, why);
    backups__end(&work);
    return rc;
}

enum shoal_err backups_verify(struct backups *b, uint64_t deadline_ns, struct arena *arena,
                              struct verify_report *out, struct errbuf *why)
{
    struct errbuf failure = { 0 };
    *out = (struct verify_report){ .losses = NULL };
    for (size_t i = 0; i < b->targets.len; i++) {
        struct errbuf cause = { 0 };
        const enum shoal_err rc = verify_store(&b->sites[i], deadline_ns, arena, out, &cause);
        if (backups__name_store(&b->sites[i], rc, &cause) != SHOAL_OK) {
            (void)err_set(&failure, rc, "%s", err_why(&cause, rc));
        }
    }
    out->is_sound = out->losses_len == 0 && out->faults_len == 0;
    return failure.code == SHOAL_OK ? SHOAL_OK : err_pass(why, &failure);
}
