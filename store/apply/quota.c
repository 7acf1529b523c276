#include "store/account_parts.h"
#include "store/apply/domain_limits.h"
#include "store/apply/sending_allowance.h"
#include "store/apply/state.h"
#include "store/submission.h"
#include "store/waiting.h"

/* What an account may have, and that its user hears of it in time.
 *
 *   a command changes what it has, or may have ─► quota_weigh ─► quota_look, when the command is through ─► more than a mark? CHORE_WARN
 *   CHORE_WARN ─► the leader's node writes to the user (node/transport/outbound/queue/warnings.h) ─► Deliver.warns: the chore is done, or the letter refused
 *
 * usage.warned says which marks it was over last. It falls back behind one only when there is room again, so who swings around a mark hears
 * of it once. */

enum { MARKS = 2, SWING = 10 /* percent */ };
static const uint8_t marks[1 + MARKS] = {0, 80, 95};

bool batch_setting(struct store *s, const char *name, struct slice *value_r)
{
    struct slice v;
    *value_r = slice_make(NULL, 0);
    if (!batch_get(s, TABLE_SETTING, slice_str(name), &v))
        return false;
    if (!record_bytes_read(v, value_r))
        batch_fail(s, ERR_CORRUPT, "setting", 0);
    return true;
}

static uint64_t account_messages_max(struct store *s, const struct account *a)
{
    struct slice setting = {0};
    if (a->r.quota_messages == MESSAGES_AS_ALL)
        batch_setting(s, MESSAGES_SETTING, &setting);
    return messages_max(&a->r, setting, s->messages_least);
}

static bool fits(uint64_t has, uint64_t more, uint64_t max)
{
    return max == 0 || (has <= max && more <= max - has);
}

int quota_check(struct store *s, const struct account *a, uint64_t bytes, uint64_t n, const char **why_r)
{
    struct account_usage used = batch_account_usage(s, a);
    *why_r = "over quota";
    if (!fits(used.bytes, bytes, a->r.quota))
        return ERR_QUOTA;
    *why_r = "more messages than the account may have";
    if (!fits(used.messages, n, account_messages_max(s, a)))
        return ERR_MESSAGES;
    return bytes || n ? domain_storage_check(s, a->r.address, why_r) : 0;
}

bool quota_trash_fits(struct store *s, const struct account *a, uint64_t bytes, uint64_t n)
{
    struct account_usage used = batch_account_usage(s, a);
    return s->st.format >= STORE_FORMAT_WAITING && fits(used.bytes, bytes, allowance_trash(a->r.quota)) &&
           fits(used.messages, n, allowance_trash(account_messages_max(s, a))) &&
           fits(domain_measured(s, a->r.address), bytes, allowance_trash(domain_quota(s, a->r.address)));
}

bool quota_within_allowance(struct store *s, const struct account *a)
{
    struct account_usage used = batch_account_usage(s, a);
    return fits(used.bytes, 1, allowance_bytes(a->r.quota)) &&
           fits(used.messages, 1, allowance_messages(account_messages_max(s, a))) &&
           fits(domain_measured(s, a->r.address), 1, allowance_bytes(domain_quota(s, a->r.address)));
}

int quota_hold_check(struct store *s, const struct account *a, const char **why_r)
{
    if (!a->r.held || s->actor == 0 || s->st.format < STORE_FORMAT_DURABLE)
        return 0;
    *why_r = "the account's retained deleted mail exceeds twice its quota";
    uint64_t most = account_messages_max(s, a);
    if (most == 0) /* no quota at all */
        most = a->usage.messages > s->messages_least ? a->usage.messages : s->messages_least;
    bool room = fits(kept_weight(a) / 2, 0, a->r.quota) && a->usage.kept_messages / 2 <= most;
    return room ? 0 : ERR_QUOTA;
}

/* ---- the sending allowance ---- */

enum { USE_DRAFTS = 2, USE_SENT = 5 }; /* protocol/backend.h */
enum { SENDING_BYTES_MIN = 4 << 20, SENDING_DELAY_MAX_MS = 2 * 60 * 1000 };

/* Half the quota: the delivery that filled the account may have exceeded the quota, and a draft briefly has two versions. */
static bool sending_fits(struct store *s, const struct account *a, uint64_t bytes, uint64_t n)
{
    struct account_usage used = batch_account_usage(s, a);
    uint64_t quota = a->r.quota, extra = quota / 2 > SENDING_BYTES_MIN ? quota / 2 : SENDING_BYTES_MIN;
    return s->st.format >= STORE_FORMAT_SCHEDULED && s->actor == a->id &&
           (quota == 0 || fits(used.bytes, bytes, quota + extra)) &&
           fits(used.messages, n, allowance_messages(account_messages_max(s, a))) &&
           fits(domain_measured(s, a->r.address), 1, allowance_bytes(domain_quota(s, a->r.address)));
}

bool sending_allows_save(struct store *s, const struct mailbox *to, uint64_t bytes, uint64_t n)
{
    bool is_outgoing = to->r.use == USE_DRAFTS || to->r.use == USE_SENT;
    return is_outgoing && sending_fits(s, batch_account(s, to->r.account), bytes, n);
}

bool sending_allows_delay(struct store *s, const struct account *a, int64_t release_ms)
{
    return release_ms <= s->st.time_ms + SENDING_DELAY_MAX_MS && sending_fits(s, a, 1, 0);
}

/* ---- warnings ---- */

void quota_weigh(struct store *s, struct account *a)
{
    if (a->weighed)
        return;
    a->weighed = true;
    a->weighed_next = s->weighed;
    s->weighed = a;
}

static bool is_at(uint64_t has, uint64_t max, unsigned percent)
{
    return max > 0 && has >= max / 100 * percent + (max % 100 * percent + 99) / 100;
}

static void mark_set(struct store *s, struct account *a)
{
    struct slice value;
    uint64_t most = account_messages_max(s, a);
    struct account_usage used = batch_account_usage(s, a);
    uint8_t was = a->usage.warned, is = was;
#define IS_AT(percent) (is_at(used.bytes, a->r.quota, percent) || is_at(used.messages, most, percent))
    while (is < MARKS && IS_AT(marks[is + 1]))
        is++;
    while (is > 0 && !IS_AT(marks[is] - SWING))
        is--;
#undef IS_AT
    if (is == was)
        return;
    a->usage.warned = is;
    a->usage_dirty = true;
    if (is == 0)
        quota_tell(s, a->id); /* if nobody has: it is true no more */
    else if (is > was && (!batch_setting(s, WARNINGS_SETTING, &value) || !slice_eq(value, SLICE_LITERAL("no"))))
        chore_add(s, CHORE_WARN, a->id);
}

void quota_look(struct store *s)
{
    for (struct account *a; (a = s->weighed) != NULL;) {
        s->weighed = a->weighed_next;
        a->weighed = false;
        if (a->gone)
            quota_tell(s, a->id);
        else
            mark_set(s, a);
    }
}

bool quota_tell(struct store *s, uint64_t account)
{
    struct key k;
    struct slice v;
    if (!batch_get(s, TABLE_CHORE, key_chore(&k, CHORE_WARN, account), &v))
        return false;
    chore_done(s, CHORE_WARN, account);
    return true;
}
