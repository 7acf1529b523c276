/* Translations of the refusals that operators' commands can get. Any thread. */
#include "node/admin/refusal.h"

#include <string.h>

const struct admin_refusal admin_refusals[] = {
    {"the catch-all is not in a domain of ours", "the catch-all address is not in a local domain"},
    {"the password was changed meanwhile", "the password was changed concurrently"},
    {"the user is on hold: nothing of theirs may go", "the user is under legal hold and cannot be removed"},
    {"an alias has 1 to 1000 targets", "an alias must have 1 to 1000 targets"},
    {"a user of that address exists", "a user with this address already exists"},
    {"the references to a removed user of this address are still being removed: try again shortly",
     "the references to the previous owner of this address are still being removed: try again shortly"},
    {"the references to a removed user are still being removed: try again shortly",
     "the references to a removed user or alias are still being removed: try again shortly"},
    {"they get its mail already", "the alias already has these targets"},
    {"the alias does not lead there", "the address is not a target of the alias"},
    {"nobody would get its mail any more: remove the alias itself",
     "cannot remove the last target: remove the alias instead"},
    {"the account has as many members as one may have", "the account has the maximum number of members"},
    {"as many accounts are shared with that user as may be", "the user is a member of the maximum number of accounts"},
    {"no such user whose mailboxes could be shared", "the account to share does not exist"},
    {"that is the same user", "an account cannot be shared with itself"},
    {"the user is no member", "the user is not a member"},
    {"1 to 100 members at once", "specify 1 to 100 members"},
    {"more annotations and rights than an account may have", "the account has too many annotations and ACL entries"},
    {"more messages than the account may have", "over the message count quota"},
    {"more keywords than a mailbox has places for", "too many keywords for one mailbox"},
    {"a keyword that may not be", "invalid keyword"},
    {"it has been taken over already", "the message has already been imported"},
    {"a UID that leaves no room for others, or no UIDL", "the UID is too large, or the UIDL is invalid"},
    {"a UIDVALIDITY that is none, or a UIDNEXT that leaves no room for others",
     "the UIDVALIDITY is invalid, or the UIDNEXT is too large"},
    {"the mailbox has been used here", "the mailbox has been changed on this cluster since the import"},
    {"the command comes later than its message body is kept for it",
     "the command was delayed and its message body has expired"},
    {NULL, NULL},
};

const char *admin_refusal_text(const char *text)
{
    for (const struct admin_refusal *r = admin_refusals; r->replicated; r++)
        if (strcmp(r->replicated, text) == 0)
            return r->shown;
    return text;
}
