#include "ctl/wait.h"

#include "base/clock.h"
#include "base/json.h"
#include "ctl/connection.h"

#include <string.h>
#include <unistd.h>

enum { WAIT_STEP_MS = 500 };

/* By name, or the node that answers for NULL. */
static const json_t *member_find(const json_t *status, const char *name)
{
    JSON_EACH(m, json_object_get(status, "members")) {
        if (name ? strcmp(json_get_text(m, "name"), name) == 0 : json_get_bool(m, "self"))
            return m;
    }
    return NULL;
}

static bool is_well(const json_t *member)
{
    return member && strcmp(json_get_text(member, "state"), "ok") == 0 &&
           strcmp(json_get_text(member, "role"), "invited") != 0;
}

/* A node learns of its own removal only by being rejected. */
static bool is_rejected(const json_t *member)
{
    return json_get_bool(member, "self") && strcmp(json_get_text(member, "state"), "refused") == 0;
}

bool wait_reached(const struct admin_verb *verb, const json_t *args, const char *before, const json_t *status)
{
    const char *name = json_get_text(args, "name"), *leader = json_get_text(status, "leader");
    const char *to = json_get_text(args, "to");
    bool committed = !json_get_bool(status, "reconfiguring");

    if (strcmp(verb->name, "cluster join") == 0)
        return is_well(member_find(status, NULL));
    if (strcmp(verb->name, "node add") == 0 || strcmp(verb->name, "node replace") == 0)
        return committed && is_well(member_find(status, name));
    if (strcmp(verb->name, "node remove") == 0)
        return committed && (!member_find(status, name) || is_rejected(member_find(status, name)));
    if (strcmp(verb->name, "node role") == 0) /* a spare was a standby before, and may never hear of the commit */
        return (committed || strcmp(json_get_text(args, "role"), "spare") == 0) &&
               strcmp(json_get_text(member_find(status, name), "role"), json_get_text(args, "role")) == 0;
    if (to[0])
        return strcmp(leader, to) == 0;
    return leader[0] && (!before || strcmp(leader, before) != 0);
}

static bool reached_now(const struct options *o, const char *before)
{
    struct admin_answer answer;
    struct err_detail ignored;
    bool reached = false;

    if (connection_ask_once(o, 5, "status", NULL, &answer, &ignored) == 0) {
        reached = answer.kind == ADMIN_OK && wait_reached(o->verb, o->args, before, answer.data);
        admin_answer_close(&answer);
    }
    return reached;
}

int wait_for(const struct options *o, const char *before, struct err_detail *detail)
{
    int64_t end = clock_steady_ms() + (int64_t)o->timeout_s * 1000;

    while (!reached_now(o, before)) {
        if (clock_steady_ms() >= end)
            return err_set(detail, ERR_TIMEOUT,
                           "not finished after %u s; the operation continues: check mailctl status", o->timeout_s);
        usleep(WAIT_STEP_MS * 1000);
    }
    return 0;
}
