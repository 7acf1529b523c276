#include "node/core/cluster/turn.h"

#include "base/json.h"
#include "node/core/cluster/setting.h"
#include "replication/condition.h"

json_t *turn_read(struct store_view *v)
{
    json_t *turn = setting_record(v, TURN_SETTING, NULL, NULL);
    if (json_get_u64(turn, "id") && store_member_get(v, json_get_u64(turn, "id"), &(struct store_member){0}) == 0)
        return turn;
    json_decref(turn);
    return NULL;
}

void turn_problems(const struct services *s, struct conditions *out)
{
    struct store_view *v;
    if (store_view_open(s->store, &v))
        return;
    json_t *turn = turn_read(v);
    if (turn && replication_clock_ms(s->replication) > json_get_int(turn, "deadline_ms"))
        condition_add(out, CONDITION_MAINTENANCE_OVERDUE, "%s has not returned from its maintenance",
                      json_get_text(turn, "name"));
    json_decref(turn);
    store_view_close(&v);
}
