/* What a client is told at a limit. */
#include "protocol/imap/internal.h"

#include <stdarg.h>
#include <stdio.h>

enum { TEXT_MAX = 160 };

const char *imap_limit_text(struct imap *im, const char *format, ...)
{
    char *to = arena_alloc(&im->arena, TEXT_MAX);
    va_list ap;
    va_start(ap, format);
    vsnprintf(to, TEXT_MAX, format, ap);
    va_end(ap);
    return to;
}

const char *imap_over(struct imap *im, const char *head, size_t max, const char *what)
{
    return imap_limit_text(im, "%s" IMAP_OVER, head, max, what);
}

const char *imap_spent_text(struct imap *im)
{
    return imap_over(im, "NO [LIMIT] ", (size_t)(im->limits->command_us / 1000000),
                     "seconds of CPU time (limits.command_cpu_s), split the request into smaller ones");
}

void imap_bye_at(struct imap *im, const char *why, size_t figure, const char *what)
{
    imap_bye(im, imap_limit_text(im, "%s: %zu %s", why, figure, what));
}

static bool is(const struct imap *im, const char *command)
{
    return im->command != NULL && strcmp(im->command->name, command) == 0;
}

/* The end of a response to a command that can also reach the account's limit on keywords. */
static const char *or_keyword_budget(struct imap *im)
{
    return imap_limit_text(im, ", or %d MB of keywords in an account", ACCOUNT_KEYWORD_MB_MAX);
}

/* The backend says that it is too much, not of what: where a command can meet two limits, both are named. */
static const char *too_much(struct imap *im)
{
    static const char head[] = "NO [LIMIT] ";
    if (is(im, "CREATE")) /* the state does not let it take the last place */
        return imap_over(im, head, ACCOUNT_MAILBOXES_MAX - 1, "mailboxes and subscriptions in an account");
    if (is(im, "SUBSCRIBE"))
        return imap_over(im, head, ACCOUNT_MAILBOXES_MAX, "mailboxes and subscriptions in an account");
    if (is(im, "RENAME"))
        return imap_limit_text(im, "%sMore than %d mailboxes to rename, or %d in an account%s", head,
                               RENAME_MAILBOXES_MAX, ACCOUNT_MAILBOXES_MAX, or_keyword_budget(im));
    if (is(im, "STORE"))
        return imap_limit_text(im, "%sMore than %d keywords in a mailbox%s, remove a keyword from all messages first",
                               head, KEYWORDS_MAX, or_keyword_budget(im));
    if (is(im, "SETACL"))
        return imap_over(im, head, ACCOUNT_SHARES_MAX, "users to share with, or accounts shared with that user");
    return imap_limit_text(im, "%sMore than %d keywords or %d messages in a mailbox%s", head, KEYWORDS_MAX,
                           MESSAGES_IN_MAILBOX_MAX, or_keyword_budget(im));
}

const char *imap_stored_limit(struct imap *im, int status)
{
    if (status == ERR_INVALID)
        return imap_limit_text(im, "NO [CANNOT] Mailbox name is invalid, or has more than %d bytes or %d levels",
                               NAME_OCTETS_MAX, NAME_LEVELS_MAX);
    if (status == ERR_QUOTA && (is(im, "CREATE") || is(im, "RENAME") || is(im, "SETACL")))
        return imap_over(im, "NO [OVERQUOTA] ", ACCOUNT_NOTE_OCTETS_MAX, "bytes of annotations and ACLs in an account");
    return status == ERR_TOOBIG ? too_much(im) : NULL;
}
