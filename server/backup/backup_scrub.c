#include "server/backup/backup_scrub.h"

#include "base/array.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/order.h"
#include "server/backup/store_contents.h"

#include <stdlib.h>
#include <string.h>

/* A round reads this much, or while subjects are due one part in SHARE of the data. Hourly rounds
 * then read everything within a day. */
#define ROUND_BYTES_MIN (UINT64_C(16) << 20)
#define SHARE 16U
/* A request counts for at least so many bytes, which bounds their number too. */
#define REQUEST_BYTES (UINT64_C(64) << 10)

static uint64_t now_ms(const struct backups_work *work)
{
    return directory_time_ns(work->site->backups->config.directory, TIME_OF_BACKUPS) / NS_PER_MS;
}

static bool is_ahead(uint64_t time_ms, uint64_t now)
{
    return time_ms > now + TIME_SKEW_MS;
}

static bool is_due(const struct subject_check *pass, uint64_t now)
{
    return pass->checked_ms + SCRUB_PERIOD_MS <= now || is_ahead(pass->checked_ms, now);
}

bool backup_scrub_is_due(const struct backups_work *work)
{
    const uint64_t now = now_ms(work);
    for (size_t i = 0; i < work->checks.passes_len; i++) {
        if (is_due(&work->checks.passes[i], now)) {
            return true;
        }
    }
    return false;
}

/* --- subjects --------------------------------------------------------------------------------- */

/* Returns when a subject without a record was last checked, given its oldest copy. A collection's
 * copy from before this work may share parts of any age, as in the store of an earlier release. */
static uint64_t first_check_ms(const struct backups_work *work, const struct stored_copy *oldest)
{
    const bool shares_parts = oldest->backup != NULL && oldest->collection[0] != '\0';
    return shares_parts && oldest->written_ms < work->begun_ms ? 0 : oldest->written_ms;
}

/* Gives the record one entry for each subject. A check with a date in the future counts as none. */
static enum shoal_err list_subjects(struct backups_work *work, const struct store_contents *all)
{
    struct backup_checks *checks = &work->checks;
    const uint64_t now = now_ms(work);
    struct subject_check *passes = NULL;
    size_t len = 0;
    size_t cap = 0;
    for (size_t i = 0; i < all->len; i += store_contents_run(all, &all->list[i])) {
        const char *subject = all->list[i].subject;
        struct subject_check pass = { .checked_ms = first_check_ms(work, &all->list[i]) };
        size_t at = 0;
        LOWER_BOUND(at, checks->passes_len, strcmp(checks->passes[at].subject, subject) < 0);
        if (at < checks->passes_len && strcmp(checks->passes[at].subject, subject) == 0) {
            pass = checks->passes[at];
        } else {
            pass.subject = arena_strndup(checks->arena, subject, strlen(subject));
            TRY_ALLOC(pass.subject);
        }
        if (is_ahead(pass.checked_ms, now)) {
            pass = (struct subject_check){ .subject = pass.subject };
        }
        TRY(ARRAY_PUSH(checks->arena, passes, len, &cap, pass));
    }
    checks->passes = passes;
    checks->passes_len = len;
    return SHOAL_OK;
}

enum shoal_err backup_scrub_save(struct backups_work *work, struct errbuf *why)
{
    SCOPED(store_contents_release) struct store_contents all = { .list = NULL };
    char expiring[BACKUP_EXPIRING_MAX];
    TRY(store_contents_list(work, &all, why));
    TRY(list_subjects(work, &all));
    backup_target_expiring(work->site->target, expiring);
    struct backup_checks record = work->checks;
    record.expiring = expiring;
    return backup_checks_save(&record, work->store, why);
}

/* --- one subject ------------------------------------------------------------------------------ */

struct queued_subject {
    struct subject_check *pass;
    const struct stored_copy *copies;
    size_t copies_len;
};

struct scrubbing {
    struct backups_work *work;
    struct scrub_round *round;
    uint64_t spent; /* of the budget */
};

/* Adds the parts from the sum `from` on, and leaves `all` ascending and without duplicates. */
static enum shoal_err merge_parts(struct backup_parts *all, size_t *cap,
                                  const struct backup_parts *more, const char *from)
{
    TRY(ARRAY_SPLICE(NULL, all->list, all->len, cap, all->len, more->list, more->len));
    qsort(all->list, all->len, sizeof(*all->list), backup_part_order);
    const size_t had = all->len;
    all->len = 0;
    for (size_t i = 0; i < had; i++) {
        if (all->len == 0 ? strcmp(all->list[i].sha256, from) >= 0
                          : backup_part_order(&all->list[i], &all->list[all->len - 1]) != 0) {
            all->list[all->len++] = all->list[i];
        }
    }
    return SHOAL_OK;
}

/* Passes an error on, unless it is damage. */
static enum shoal_err note_damage(struct scrubbing *s, enum shoal_err rc, struct errbuf *why)
{
    if (rc != SHOAL_ECORRUPT) {
        return rc;
    }
    log_warn("the scrub has found damage in the store",
             LOG_STR("store", s->work->site->target->url), LOG_ERR(rc, why));
    s->work->checks.has_findings = true;
    err_clear(why);
    return SHOAL_OK;
}

/* Gives the parts that the subject's pass has yet to read. */
static enum shoal_err load_unread(struct scrubbing *s, const struct queued_subject *subject,
                                  struct backup_parts *out, struct errbuf *why)
{
    size_t cap = 0;
    for (size_t i = 0; i < subject->copies_len; i++) {
        SCOPED(backup_parts_release) struct backup_parts parts = { .list = NULL };
        TRY(note_damage(s, stored_copy_load(s->work, &subject->copies[i], &parts, why), why));
        TRY(parts.len == 0 ? SHOAL_OK : merge_parts(out, &cap, &parts, subject->pass->next));
        s->spent += REQUEST_BYTES;
    }
    return SHOAL_OK;
}

/* Goes on with the subject's pass. The last part may exceed `room`. */
static enum shoal_err read_subject(struct scrubbing *s, const struct queued_subject *subject,
                                   uint64_t room, struct errbuf *why)
{
    struct backups_work *work = s->work;
    struct subject_check *pass = subject->pass;
    struct sleep_store sleeper;
    SCOPED(backup_parts_release) struct backup_parts unread = { .list = NULL };
    const uint64_t begun_ms = pass->begun_ms != 0 ? pass->begun_ms : now_ms(work);
    TRY(load_unread(s, subject, &unread, why));

    struct backup_parts batch = { .list = unread.list };
    uint64_t cost = 0;
    for (; batch.len < unread.len && cost < room; batch.len++) {
        cost += max_u64(unread.list[batch.len].bytes, REQUEST_BYTES);
        s->round->bytes += unread.list[batch.len].bytes;
    }
    s->spent += cost;
    s->round->parts += batch.len;
    const enum shoal_err rc = backup_parts_check(&batch,
                                                 stored_copy_store(work, subject->copies, &sleeper),
                                                 &work->site->backups->targets.stopping, why);
    TRY(backup_checks_learn(&work->checks, subject->copies->object, &batch));
    TRY(note_damage(s, rc, why));

    if (batch.len == unread.len) {
        *pass = (struct subject_check){ .subject = pass->subject, .checked_ms = begun_ms };
    } else {
        pass->begun_ms = begun_ms;
        memcpy(pass->next, unread.list[batch.len].sha256, sizeof(pass->next));
    }
    return SHOAL_OK;
}

/* --- a round ---------------------------------------------------------------------------------- */

static int by_last_check(const void *a, const void *b)
{
    const struct subject_check *x = ((const struct queued_subject *)a)->pass;
    const struct subject_check *y = ((const struct queued_subject *)b)->pass;
    const int order = order_u64(&x->checked_ms, &y->checked_ms);
    return order != 0 ? order : strcmp(x->subject, y->subject);
}

static bool may_read(const struct queued_subject *subject)
{
    for (size_t i = 0; i < subject->copies_len; i++) {
        if (!subject->copies[i].may_read) {
            return false;
        }
    }
    return true;
}

static bool is_read_whole(const struct scrub_round *round, const struct queued_subject *subject)
{
    for (size_t i = 0; i < round->suspects_len; i++) {
        if (round->suspects[i] == subject->copies->object) {
            return true;
        }
    }
    return round->extent == SCRUB_ALL;
}

static enum shoal_err read_queue(struct scrubbing *s, const struct queued_subject *queue,
                                 size_t len, uint64_t due_budget, struct errbuf *why)
{
    const uint64_t now = now_ms(s->work);
    const uint64_t least_budget = s->round->extent == SCRUB_SHARE ? ROUND_BYTES_MIN : 0;
    for (const struct queued_subject *subject = queue; subject < queue + len; subject++) {
        struct subject_check *pass = subject->pass;
        const uint64_t budget = is_due(pass, now) ? due_budget : least_budget;
        if (!may_read(subject)) {
            name_list_add(&s->round->skipped, subject->copies->collection);
        } else if (is_read_whole(s->round, subject)) {
            pass->begun_ms = 0;
            pass->next[0] = '\0';
            TRY(read_subject(s, subject, UINT64_MAX, why));
        } else if (s->spent < budget) {
            TRY(read_subject(s, subject, budget - s->spent, why));
        }
    }
    return SHOAL_OK;
}

enum shoal_err backup_scrub_run(struct backups_work *work, struct scrub_round *round,
                                struct errbuf *why)
{
    SCOPED(store_contents_release) struct store_contents all = { .list = NULL };
    TRY(store_contents_list(work, &all, why));
    TRY(list_subjects(work, &all));
    const size_t len = work->checks.passes_len;
    SCOPED(mem_free) struct queued_subject *queue = mem_array(len + 1, sizeof(*queue));
    TRY_ALLOC(queue);
    const struct stored_copy *copies = all.list;
    uint64_t bytes = 0; /* of the last copy of each subject */
    for (size_t i = 0; i < len; i++) {
        queue[i] = (struct queued_subject){ &work->checks.passes[i], copies,
                                            store_contents_run(&all, copies) };
        copies += queue[i].copies_len;
        bytes += copies[-1].bytes;
    }
    qsort(queue, len, sizeof(*queue), by_last_check);
    struct scrubbing s = { .work = work, .round = round };
    return read_queue(&s, queue, len, max_u64(bytes / SHARE, ROUND_BYTES_MIN), why);
}
