#include "node/admin/mail/expiry_rules.h"

#include "protocol/backend.h"
#include "protocol/imap/text.h"

enum { MAILBOX_NAME_MAX = ATTRIBUTE_NAME_MAX - (sizeof EXPIRY_PREFIX - 1) };

const char *expiry_mailbox_read(const char *given, struct buf *out)
{
    AUTO_ARENA a = {};
    struct slice name;
    bool is_valid = !strchr(given, '*') && imap_name_read(&a, true, slice_str(given), &name) == 0 && name.n > 0 &&
                    name.n <= MAILBOX_NAME_MAX;
    if (is_valid)
        buf_append_slice(out, name);
    return is_valid ? NULL : "a mailbox name of at most 393 bytes, without wildcards";
}

const char *expiry_days_read(const json_t *given, struct buf *out)
{
    struct slice text = slice_str(json_string_value(given));
    uint64_t days = (uint64_t)json_integer_value(given);
    if (slice_eq(text, SLICE_LITERAL("never")))
        buf_append_slice(out, text);
    else if ((text.n == 0 || slice_u64(text, EXPIRY_DAYS_MAX, &days) == 0) && days >= 1 && days <= EXPIRY_DAYS_MAX)
        buf_append_u64(out, days);
    else
        return "a number of days from 1 to 36500, or \"never\"";
    return NULL;
}

static unsigned days_of(struct slice stored)
{
    return (unsigned)slice_u64_or(stored, EXPIRY_DAYS_MAX, 0);
}

json_t *expiry_days_write(struct slice stored)
{
    return days_of(stored) ? json_integer(days_of(stored)) : json_string("never");
}

static bool rule_find(struct store_view *v, struct attribute_owner owner, struct slice mailbox,
                      const struct expiry_change *change, struct slice *value_r)
{
    uint8_t name[ATTRIBUTE_NAME_MAX] = EXPIRY_PREFIX;
    if (mailbox.n == 0 || mailbox.n > MAILBOX_NAME_MAX)
        return false;
    if (change && change->owner == owner.kind && slice_eq(change->mailbox, mailbox)) {
        *value_r = change->value;
        return value_r->n > 0;
    }
    memcpy(name + strlen(EXPIRY_PREFIX), mailbox.p, mailbox.n);
    return store_attribute_get(v, owner, slice_make(name, strlen(EXPIRY_PREFIX) + mailbox.n), value_r) == 0;
}

unsigned expiry_days(struct store_view *v, const struct store_account *a, const struct store_mailbox *m)
{
    return expiry_days_after(v, a, m, NULL);
}

unsigned expiry_days_after(struct store_view *v, const struct store_account *a, const struct store_mailbox *m,
                           const struct expiry_change *change)
{
    static const char *const by_use[] = {[USE_ARCHIVE] = "Archive",
                                         [USE_DRAFTS] = "Drafts",
                                         [USE_JUNK] = "Junk",
                                         [USE_SENT] = "Sent",
                                         [USE_TRASH] = "Trash"};
    const struct attribute_owner owners[] = {
        owner_account(a->id), owner_domain(slice_from(a->address, slice_find(a->address, '@') + 1)), owner_cluster()};
    struct slice use = slice_str(m->use <= USE_TRASH ? by_use[m->use] : NULL), value;
    for (size_t i = 0; i < sizeof owners / sizeof owners[0] && !a->held; i++)
        if (rule_find(v, owners[i], m->name, change, &value) || rule_find(v, owners[i], use, change, &value))
            return days_of(value);
    return 0;
}
