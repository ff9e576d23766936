/* Turns, which the copy that leads gives (turns.h). */
#include "base/json/json.h"
#include "server/catalog/catalog_command.h"
#include "server/directory/directory_private.h"

#include <string.h>

/* Commands of turns are shorter than this, so that others are not looked through. */
#define TURN_COMMAND_MAX 256

/* --- the asker -------------------------------------------------------------------------------- */

enum shoal_err directory_turn(struct directory *d, const struct turn_request *request,
                              uint64_t deadline_ns, bool *has_it, struct errbuf *why)
{
    struct buf command;
    struct json_writer w;
    struct directory_answer answer = { .value = 0 };
    buf_init(&command, CATALOG_COMMAND_MAX);
    json_writer_init(&w, &command);
    json_begin_object(&w);
    json_member_str(&w, "do", "turn");
    json_member_u64(&w, "what", request->what);
    json_member_u64(&w, "who", request->who);
    json_member_bool(&w, "has_it", request->has_it);
    json_member_bool(&w, "ends", request->ends);
    json_end_object(&w);
    enum shoal_err rc = command.failed;
    if (rc == SHOAL_OK) {
        rc = directory__change(d, buf_slice(&command), deadline_ns, &answer, why);
    }
    buf_release(&command);
    *has_it = rc == SHOAL_OK && answer.value == 1;
    return rc;
}

/* --- the copy that leads ---------------------------------------------------------------------- */

void directory__lead_turns(struct directory *d, uint64_t term)
{
    assert(mutex_is_held(&d->mutex));
    turns_lead(&d->turns, term, clock_mono_ns(d->config.clock));
}

bool directory__is_turn(struct slice command)
{
    static const char mark[] = "\"do\":\"turn\"";
    return command.len < TURN_COMMAND_MAX &&
           memmem(command.data, command.len, mark, strlen(mark)) != NULL;
}

enum shoal_err directory__give_turn(struct directory *d, struct catalog *c, struct slice command,
                                    uint64_t *value, struct errbuf *why)
{
    struct json_doc *doc = NULL;
    const enum shoal_err rc = json_parse(command, &doc, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct json_value v = json_root(doc);
    struct turn_request request = { .has_it = json_is_true(v, "has_it"),
                                    .ends = json_is_true(v, "ends") };
    const bool is_whole = json_get_u64(v, "what", &request.what) &&
                          json_get_u64(v, "who", &request.who);
    json_free(doc);
    if (!is_whole) {
        return err_set(why, SHOAL_EPROTO, "the command of a turn lacks what it is for, or whom");
    }
    const uint64_t term = catalog_leads(c);
    if (term == 0) {
        return err_set(why, SHOAL_ENOTLEADER, "another copy of the catalog leads");
    }
    mutex_lock(&d->mutex);
    /* The first term has no earlier leader whose turns could still last. */
    const bool is_alone = term == 1 || (d->map->group.cluster == 0 && d->map->nodes_len <= 1);
    directory__lead_turns(d, term);
    *value = turns_ask(&d->turns, &request, is_alone, clock_mono_ns(d->config.clock));
    mutex_unlock(&d->mutex);
    return SHOAL_OK;
}
