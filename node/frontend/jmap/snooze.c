#include "node/frontend/jmap/snooze.h"

#include "base/json.h"

json_t *jmap_snooze_json(struct jmap_call *c, uint64_t handle)
{
    struct snooze_record r;
    if (!store_snooze_get(jmap_view(c), jmap_account(c), handle, &r))
        return json_null();
    return json_pack("{s:o, s:o}", "until", jmap_utc_date(r.until_ms), "mailboxId", jmap_mailbox_json(c, r.mailbox));
}

static bool value_parse(struct jmap_call *c, json_t *value, Merlion__EmailSnooze *snooze)
{
    const json_t *until = json_object_get(value, "until");
    const char *mailbox = json_get_string(value, "mailboxId");
    if (json_object_size(value) != 2 || !mailbox || !jmap_is(until, JMAP_UTC_DATE))
        return false;
    snooze->mailbox = jmap_mailbox_parse(c, jmap_id_resolve(c, mailbox));
    return jmap_date_parse(json_slice(until), &snooze->until_ms, NULL) && snooze->until_ms > 0;
}

Merlion__EmailSnooze *jmap_snooze_parse(struct jmap_call *c, struct jmap_change *change)
{
    json_t *value = json_object_get(change->values, "snooze");
    if (!value)
        return NULL;
    Merlion__EmailSnooze *snooze = arena_alloc(&c->arena, sizeof *snooze);
    merlion__email_snooze__init(snooze);
    if (!jmap_is_using(c, JMAP_SNOOZE))
        jmap_refuse_property(change, "snooze", "`using` lacks the capability of snooze");
    else if (!json_is_null(value) && !value_parse(c, value, snooze))
        jmap_refuse_property(change, "snooze", "a snooze has `until`, a UTCDate after 1970, and `mailboxId`");
    return change->error ? NULL : snooze;
}
