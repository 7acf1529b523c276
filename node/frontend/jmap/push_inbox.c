/* The pushed type InboxDelivery: new unread mail in the user's inbox. Any thread.
 *
 * Browsers require a notification for each push. EmailDelivery cannot serve them, because drafts and junk change it too. */
#include "node/frontend/jmap/push.h"
#include "store/email.h"

#include <stdio.h>

enum {
    EMAILS_MAX = 100,     /* that one search reads */
    AHEAD_MS = 60 * 1000, /* a message with a later date would hide all that arrive until then */
};

struct search {
    struct store_view *view;
    uint64_t user;
    int64_t since_ms;
    const char *sent;
    unsigned emails;
    json_t *state;
};

static bool is_unread(const struct search *s, uint64_t handle)
{
    AUTO_ARENA arena = {};
    struct store_email email;
    bool unread = store_email_get(s->view, &arena, s->user, handle, &email) == 0;
    for (unsigned i = 0; unread && i < email.keyword_n; i++)
        unread = !slice_eq(email.keywords[i], SLICE_LITERAL("$seen"));
    return unread;
}

/* States sort as their Emails do. */
static bool email_note(void *arg, const struct email_entry *e)
{
    struct search *s = arg;
    char state[40];
    snprintf(state, sizeof state, "%016llx-%016llx", (unsigned long long)e->received_ms, (unsigned long long)e->handle);
    if (e->received_ms / 1000 < s->since_ms / 1000 || (s->sent && strcmp(state, s->sent) <= 0))
        return false;
    if (is_unread(s, e->handle))
        s->state = json_string(state);
    return !s->state && ++s->emails < EMAILS_MAX;
}

json_t *push_inbox_state(struct store_view *v, uint64_t user, const json_t *sent, int64_t since_ms, int64_t now_ms)
{
    struct search s = {.view = v, .user = user, .since_ms = since_ms, .sent = json_string_value(sent)};
    struct store_mailbox inbox;
    if (store_mailbox_find(v, user, SLICE_LITERAL("INBOX"), &inbox) == 0)
        store_email_each(v, user, inbox.id, true, &(struct email_entry){.received_ms = now_ms + AHEAD_MS}, email_note,
                         &s);
    return s.state;
}
