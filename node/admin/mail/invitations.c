#include "node/admin/mail/invitations.h"

#include "base/crash.h"
#include "node/groupware/scheduling/withdrawal.h"
#include "node/transport/delivery/imip/imip.h"
#include "protocol/admin/result.h"

bool invitation_is(struct slice summary)
{
    struct mime_record part;
    return mime_summary_check(summary) == 0 && imip_part_find(summary, &part);
}

static int part_read(struct invitations *v, const struct body_hash *hash, const struct mime_record *part)
{
    if (!body_hash_eq(&v->hash, hash))
        buf_clear(&v->part);
    v->hash = *hash;
    return body_range_fill(&v->range, v->services, hash, part->body_at, part->body_n, &v->part);
}

int invitations_apply(struct invitations *v, const struct mail_hit *h)
{
    struct mime_record part;
    AUTO_ARENA arena = {};
    CRASH_MESSAGE(.hash = h->hash);
    if (mime_summary_check(h->summary) != 0 || !imip_part_find(h->summary, &part))
        return 0;
    int rc = crash_message_is_blocked() ? ERR_NOTFOUND : part_read(v, &h->hash, &part);
    v->unreadable += rc == ERR_NOTFOUND;
    if (rc)
        return rc == ERR_NOTFOUND || invitations_are_waiting(v) ? 0 : rc;
    json_auto_t *from = mail_from_address(h->summary);
    struct withdrawal w = {.account = h->account.id,
                           .is_undo = v->is_undo,
                           .is_purge = v->is_purge,
                           .calendar = imip_part_decode(&arena, &part, buf_slice(&v->part)),
                           .from = slice_str(json_string_value(from)),
                           .verdict = verdict_of_summary(h->summary),
                           .received_ms = h->received_ms};
    rc = withdrawal_run(v->services, &w);
    v->events += w.has_changed;
    v->unreadable += rc == ERR_NOSPACE; /* a purge is a way to make room, so it must go on */
    return rc == ERR_NOSPACE ? 0 : rc;
}

void invitations_close(struct invitations *v)
{
    body_range_close(&v->range);
    buf_close(&v->part);
}

void invitations_report(const struct invitations *v, const char *outcome, json_t *data)
{
    const unsigned long long events = v->events, unreadable = v->unreadable;
    json_object_set_new(data, "events", json_integer((json_int_t)events));
    json_object_set_new(data, "unreadable_invitations", json_integer((json_int_t)unreadable));
    if (events)
        admin_note(data, json_sprintf("Calendar events %s: %llu.", outcome, events));
    if (unreadable)
        admin_incomplete(data,
                         json_sprintf("Invitations that were %s WITHOUT THEIR EVENTS, because no reachable node has "
                                      "their body, they are blocked after a crash, or the cluster is full: %llu. %s.",
                                      outcome, unreadable,
                                      v->is_undo ? "When mailctl status is clean, purge them and undo that purge"
                                                 : "When mailctl status is clean, undo the purge and repeat it"));
}
