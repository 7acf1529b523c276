/* mailctl import: the connection becomes an import's (node/transfer/import). */
#include "node/admin/admin.h"
#include "node/admin/refusal.h"
#include "node/identity/auth/foreign.h"
#include "store/domain_place.h"

static void import_found(struct admin_call *c)
{
    struct store_account a = {0};
    struct imports *imports = c->host->imports;
    struct buf read;
    char address[ADMIN_ADDRESS_MAX];
    struct slice lower = admin_lower(admin_arg_string(&c->request, "user"), address);
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    int rc = store_account_find(v, lower, &a);
    bool homeless = rc && admin_arg_given(&c->request, "hash") &&
                    store_domain_place(v, slice_from(lower, slice_find(lower, '@') + 1)) != DOMAIN_HERE;
    if (homeless) {
        admin_fail(c, ERR_INVALID, "see: mailctl domain add",
                   "%s cannot be added: its domain is not hosted on this cluster", address);
        return;
    }
    if (rc && !(rc == ERR_NOTFOUND && admin_arg_given(&c->request, "hash"))) {
        admin_fail(c, rc, "see: mailctl user add",
                   rc == ERR_NOTFOUND ? "no such user: %s" : "cannot read the metadata store to look up %s", address);
        return;
    }
    if (imports_full(imports)) {
        admin_fail(c, ERR_BUSY, "try again when one has finished", "%d imports are already running on this node",
                   IMPORTS_MAX);
        return;
    }
    int fd = admin_take(c, &read);
    if (fd < 0) {
        buf_close(&read);
        return;
    }
    if (rc) /* a dry run for a user who would be added */
        a.id = 0;
    log_event(LOG_INFO, "import begins", LOG_S("user", address), LOG_U("account", a.id));
    import_begin(imports, fd, &read, a.id, 0, admin_refusal_text);
}

/* hash: with which the user would be added, for a dry run. */
static void import(struct admin_call *c)
{
    struct err_detail why = {{0}};
    const char *hash = admin_arg_string(&c->request, "hash");
    if (!admin_arg_given(&c->request, "user"))
        admin_fail(c, ERR_INVALID, "see: mailctl import --help", "an import requires a user");
    else if (hash && foreign_check(hash, &why))
        admin_fail(c, ERR_INVALID, "see: mailctl user add --help", "%s", why.text);
    else
        admin_synced(c, import_found);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

/* mailctl does the work. A node gets only the account, and for a dry run the hash of a new one
 * (protocol/admin/import.h). mailctl's result: {users:[{user, mailboxes, messages, bytes, changed, removed, refused,
 * waiting, error}]}. */
ADMIN_OPERATION(import, 1490, import,
    .name = "import",
    .audit = AUDIT_FIRST,
    .fails_unless = "whole",
    .summary = "Import mail from Maildirs, mbox files or one IMAP account",
    .about =
        "To move all users of an IMAP server, Microsoft 365 or Google Workspace, use `mailctl migration start`, which runs in "
        "the background, retries and cuts over. This command is for files, for single accounts, and for a server that "
        "needs each user's own password.\n\n"
        "FROM is a Maildir (plain, or Dovecot's with its UIDs and subscriptions), an mbox file (including Google "
        "Takeout), an .eml file, a folder of such files, a Thunderbird or Apple Mail folder, `imaps://HOST[:PORT]` or "
        "`imap://HOST[:PORT]`. The latter requires STARTTLS, except on a loopback address or with --insecure. "
        "In FROM, --login and --sieve, `%u` stands for the user's address, `%n` for its local part "
        "and `%d` for its domain. mailctl prompts for the IMAP password, or reads it with --password-stdin.\n\n"
        "Microsoft 365 and Google Workspace need no user's password: --oauth names a JSON file with an application's "
        "`tenant_id`, `client_id` and `client_secret`, the key file of a service account, or a file with an access "
        "token. The import waits while it is throttled. A user at Gmail's daily limit is paused until the next run. "
        "Gmail's labels become folders, and Exchange's calendars, contacts and tasks are left out.\n\n"
        "If the target mailbox has had no mail yet, UIDVALIDITY, UIDs, flags, keywords, dates, subscriptions and POP3 "
        "UIDLs are preserved, so clients do not resynchronize.\n\n"
        "Run the import days before the cutover, and again with --last after the old server has stopped. Each run "
        "copies what is new, and applies the source's flag changes, moves and deletions. Changes made on this cluster "
        "are kept. With --last, the exit status is 0 only if the two sides are otherwise equal. "
        "You can interrupt an import at any time; the next run resumes it.\n\n"
        "A source is recognized by its messages, not by its path. Another source for the same mailbox only adds "
        "mail. If a source looks like a partial copy or lacks much of a mailbox, nothing is deleted from that "
        "mailbox, and the exit status is 1. Check the source, and add --allow-deletions if its user deleted that "
        "mail. Deletions in a mailbox that is already in use here, or that has no UIDs, need that option too. "
        "A source that is damaged or an older copy never deletes mail.\n\n"
        "Every run ends with a report of the messages found, imported, already present and skipped, which names each "
        "skipped message and folder. The exit status is 1 if anything was left behind, except for new mail that the "
        "old server has not assigned a UID yet. For items that cannot be copied, such as those that Exchange cannot convert, the report prints an ID. With that ID, "
        "--accept lets a run succeed without exactly those items.\n\n"
        "--users names a CSV file whose first line lists its columns: `user`; `from`, `login` and `password` if they "
        "differ between users; `quota`; and `hash`, to add users that do not exist yet (see `mailctl user add "
        "--password-hash`). Plaintext passwords (`{PLAIN}secret`) are hashed and never stored.\n\n"
        "Dovecot's Sieve scripts are imported from the `sieve` directory in or beside a Maildir, and the active one "
        "stays active. Scripts that exist on this cluster are never replaced. IMAP does not carry scripts: copy the "
        "home directories, and name them with --sieve.\n\n"
        "An mbox file becomes INBOX if it is in `/var/mail`, or is named `inbox`, `mbox` or after the user. Any other "
        "file becomes a mailbox of its own name.",
    .manual = "guide/migration.md",
    .examples = "mailctl import /var/vmail/example.org/ann/Maildir --user ann@example.org\n"
                "mailctl import /var/vmail/%d/%n/Maildir --users users.csv --jobs 4 --last\n"
                "mailctl import takeout.mbox --user ann@example.org --preview\n"
                "mailctl import imaps://old.example.org --user ann@example.org\n",
    .args = {{"from", ADMIN_STRING, .positional = true,
              .help = "the source: a Maildir, a mail file or folder, or an IMAP URL"},
             {"user", ADMIN_STRING, .idn = true, .help = "the user to import the mail for"},
             {"users", ADMIN_STRING, .help = "a CSV file with one line per user, or `-` for standard input"},
             {"login", ADMIN_STRING, .help = "IMAP login name on the old server (default: the user's address)"},
             {"oauth", ADMIN_STRING, .help = "a file with OAuth credentials or a token, or `-` for standard input"},
             {"exclude", ADMIN_LIST, .help = "leave out this folder and its subfolders; `*` matches any text"},
             {"rename", ADMIN_LIST, .help = "`OLD=NEW`: import a folder and its subfolders under another name"},
             {"uidl", ADMIN_STRING, .help = "the old server's `pop3_uidl_format`, if it was set"},
             {"jobs", ADMIN_COUNT, .help = "number of users to import in parallel (default 2, at most 8)"},
             {"last", ADMIN_BOOL,
              .help = "final run, after the old server has stopped: also import mail that has no UID yet"},
             {"allow_deletions", ADMIN_BOOL,
              .help = "apply the source's deletions even if it looks like a partial copy or lacks much of a mailbox"},
             {"dry_run", ADMIN_BOOL, .help = "show what would be imported and skipped, and change nothing"},
             {"check", ADMIN_BOOL, .help = "only test the logins, and compare the sizes with the quotas"},
             {"compare", ADMIN_BOOL, .help = "change nothing, and exit with 0 only if the two sides are equal"},
             {"new_since", ADMIN_STRING, .time = true,
              .help = "after a cutover at this time (an age such as 4h, a date, or milliseconds since 1970): only add mail that has arrived since"},
             {"progress", ADMIN_BOOL, .help = "write progress to standard error as a JSON line every second"},
             {"public_only", ADMIN_BOOL, .help = "refuse to connect to private addresses and to this machine"},
             {"insecure", ADMIN_BOOL,
              .help = "skip certificate verification, and allow remote connections without TLS"},
             {"sieve", ADMIN_STRING,
              .help = "the home directory with the user's Sieve scripts, or `none` (default: found from FROM)"},
             {"groupware", ADMIN_LIST, .help = "also import calendars and contacts from this server, named as for `mailctl calendar import`"},
             {"accept", ADMIN_LIST, .help = "leave behind exactly the items for which an earlier report has printed this ID"},
             {"protocol_log", ADMIN_STRING, .help = "with --user: write the IMAP and HTTP exchanges to this file, without secrets or content"},
             {"non_mail", ADMIN_STRING, .help = "with --user: the field `non_mail` of the last `import --json`; Exchange's calendar and contact items that it lists are not downloaded again"},
             {"hash", ADMIN_PASSWORD, .inner = true, .help = "the password hash of a user who would be added"}},
    .rows = "users",
    .columns = {{"user", "USER", ADMIN_TEXT},
                {"mailboxes", "MAILBOXES", ADMIN_NUMBER},
                {"found", "FOUND", ADMIN_NUMBER},
                {"messages", "NEW", ADMIN_NUMBER},
                {"bytes", "SIZE", ADMIN_BYTES},
                {"already_present", "PRESENT", ADMIN_NUMBER},
                {"changed", "FLAGS", ADMIN_NUMBER},
                {"removed", "DELETED", ADMIN_NUMBER},
                {"waiting", "LEFT FOR --last", ADMIN_NUMBER},
                {"skipped", "SKIPPED", ADMIN_NUMBER},
                {"error", "TROUBLE", ADMIN_TEXT}},
    .destroys = "the mail that the source has deleted since the last import",
    .undo = "undelete",
    .access = {.flags = RULE_LOCAL})

#define ITEM_IMPORT_ABOUT \
    "FROM can also be a server: `google` or `microsoft` with --oauth, or `https://[LOGIN@]HOST[/PATH]` with a password. " \
    "`%u`, `%n` and `%d` stand for the user's address, local part and domain. With --all or --domain, a path without " \
    "them is a directory that has one for each address, and users without files are left out.\n\n" \
    "A repeated import adds and updates items, but keeps what was changed or deleted on this cluster. " \
    "The exit status is 1 if an item was skipped; the report names each."
#define ITEM_IMPORT(...) \
    .audit = AUDIT_FIRST, \
    .fails_unless = "whole", \
    .manual = "guide/calendars.md", \
    .args = {{"from", ADMIN_STRING, .positional = true, .help = "a file, a directory, a server, or `-` for standard input"}, \
             {"user", ADMIN_STRING, .idn = true, .help = "the user to import for"}, \
             {"users", ADMIN_STRING, .help = "a CSV file with one line per user, as for `mailctl import`"}, \
             {"domain", ADMIN_STRING, .idn = true, .help = "all users of this domain"}, \
             {"all", ADMIN_BOOL, .help = "all users"}, \
             __VA_ARGS__, \
             {"charset", ADMIN_STRING, .help = "the encoding of text that is not Unicode, such as `gbk`"}, \
             {"overwrite", ADMIN_BOOL, .help = "also replace and bring back what was changed or deleted on this cluster"}, \
             {"dry_run", ADMIN_BOOL, .help = "show what would be imported and skipped, and change nothing"}, \
             {"login", ADMIN_STRING, .help = "the login name on the server (default: the user's address)"}, \
             {"oauth", ADMIN_STRING, .help = "a file with OAuth credentials or a token"}, \
             {"allow_deletions", ADMIN_BOOL, .help = "apply the server's deletions even if they are many"}, \
             {"insecure", ADMIN_BOOL, .help = "skip certificate verification, and allow remote connections without TLS"}}, \
    .rows = "users", \
    .columns = {{"user", "USER", ADMIN_TEXT}, {"found", "FOUND", ADMIN_NUMBER}, {"imported", "NEW", ADMIN_NUMBER}, \
                {"changed", "UPDATED", ADMIN_NUMBER}, {"already_present", "PRESENT", ADMIN_NUMBER}, \
                {"changed_here", "CHANGED HERE", ADMIN_NUMBER}, {"removed", "DELETED", ADMIN_NUMBER}, \
                {"skipped", "SKIPPED", ADMIN_NUMBER}, {"error", "ERROR", ADMIN_TEXT}}, \
    .access = {.flags = RULE_LOCAL}

ADMIN_OPERATION(calendar_import, 1498, import,
    .name = "calendar import",
    .destroys = "the changes that were made to the items on this cluster",
    .destroys_with = "overwrite",
    .summary = "Import events and tasks from files or a server",
    .about = "FROM is an .ics file, or a directory or ZIP archive of them, such as Google's Takeout. Items go into the "
             "calendar that the file names, or else the default one. Nobody is invited.\n\n" ITEM_IMPORT_ABOUT,
    .examples = "mailctl calendar import takeout.zip --user ann@example.org\n"
                "mailctl calendar import '/srv/old/%u.ics' --all --preview\n",
    ITEM_IMPORT({"into", ADMIN_STRING, .help = "put all items into the calendar of this name, which is created if needed"}))

ADMIN_OPERATION(contacts_import, 1499, import,
    .name = "contacts import",
    .destroys = "the changes that were made to the contacts on this cluster",
    .destroys_with = "overwrite",
    .summary = "Import contacts from files or a server",
    .about = "FROM is a .vcf file (vCard 2.1, 3 or 4), Outlook's or Google's CSV, or a directory or ZIP archive of them, "
             "such as Google's Takeout.\n\n" ITEM_IMPORT_ABOUT,
    .examples = "mailctl contacts import outlook.csv --user ann@example.org\n",
    ITEM_IMPORT({"into", ADMIN_STRING, .help = "put all contacts into the address book of this name, which is created if needed"},
                {"date_order", ADMIN_STRING, .choices = "dmy mdy", .help = "`dmy` or `mdy`: how to read a date such as 1/2/1990 in CSV"}))
