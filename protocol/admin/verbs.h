/* Everything mailctl can ask of a node: one table. mailctl makes its help, argument checks and tables from it; the node
 * checks requests with it and dispatches on the position of the verb. A handler for each name below is in the node.
 *
 * Arguments arrive as members of the request's "args" object, by name, typed as said. `data` is the member of the
 * answer.
 *
 *   verb              args                                          data
 *   ----------------  --------------------------------------------  -------------------------------------------------
 *   cluster init      -                                             {"cluster":"hex","name":"n1"}
 *   cluster join      token*                                        {"cluster":"hex","name":"n2"}
 *   status            -                                             {"cluster","term","commit","leader":"n1",
 *                                                                    "members":[{"name","id","role","state","leader":bool,
 *                                                                    "self":bool,"term","applied","lag","missing","lost",
 *                                                                    "version","uptime_ms","address","zone",
 *                                                                    "scrub":{"checked","total","age_ms"} or null}],
 *                                                                    "problems":["n2: what is wrong"],"advice":["or
 *                                                                    nothing, of each"],"codes":["of each"],"format",
 *                                                                    "upgrade":"what waits for one, or nothing",
 *                                                                    "backup_age_ms": null if none is recorded}
 *   member list       -                                             as status
 *   upgrade           -                                             {"format","newest","members":[{"name","state",
 *                                                                    "version","knows"}],"notes":[string]}
 *   upgrade finalize  -                                             {"format","notes":[string]}
 *   cluster renew     -                                             -
 *   member readdress  name*, address*                               {"name","address"}
 *   member add        name*, address*                               {"name","address","token"}
 *   member remove     name*, force:bool                             {"name"}
 *   member replace    old*, name*, address*, force:bool             {"name","address","token"}
 *   member role       name*, role* (voter, standby, spare)          {"name","role"}
 *   leader transfer   to                                            {"leader":"n2"}
 *   domain add        name*, catch_all                              {"name"}
 *   domain list       after                                         {"domains":[{"name","catch_all"}],"after"}
 *   domain remove     name*                                         {"name"}
 *   domain sign       name*, rotate:bool                            {"name"}
 *   domain unsign     name*                                         {"name"}
 *   domain dns        name*                                         {"records":[{"record"}]}
 *   domain check      name*                                         {"missing","wrong","unknown","records":[{"state":
 *                                                                    right, missing, wrong, unknown or note,"type",
 *                                                                    "name","what","write":record or null}]}
 *   user add          address*, password*, password_hash:bool,      {"address","id"}
 *                     quota:size, messages (a number, or default), name
 *   user passwd       address*, password*, password_hash:bool       {"address"}
 *   user name         address*, name*                               {"address","name"}
 *   user protocols    address*, imap, pop3, submission,             {"address","protocols":[{"protocol","state","set_by"}]}
 *                     managesieve (on, off, default)
 *   domain protocols  name*, and the same                           {"name","protocols":[…]}
 *   user list         domain, search, sort, limit:count, after      {"total" (with sort),"users":[{"address","name","state","messages","used",
 *                                                                    "quota","created_ms"}],"after"}
 *   user show         address*                                      {"address","id","state","messages","used","quota",
 *                                                                    "quota_messages",
 *                                                                    "created_ms","deleted_messages","deleted",
 *                                                                    "retention":"14","held":bool}
 *   user hold         address*                                      {"address"}
 *   user release      address*                                      {"address"}
 *   user retention    address*, days* (a number, or default)        {"address","days"}
 *   user remove       address*                                      {"address"}
 *   user lock         address*, refuse_mail:bool, only_sending:bool {"address"}
 *   user unlock       address*                                      {"address"}
 *   user quota        address*, quota:size, messages                {"address","quota","quota_messages"}
 *   alias add         address*, targets*:[string]                   {"address","targets":[string]}: all that it has now
 *   alias set         address*, targets*:[string]                   the same
 *   alias list        domain, after                                 {"aliases":[{"address","targets":[string]}],
 *                                                                    "after"}
 *   alias remove      address*, targets:[string]                    the same with targets, else {"address"}
 *   share add         address*, members*:[string], send_as:bool,    {"address","shares":[{"address","member","may",
 *                     read_only:bool, common_seen:bool                "send_as":bool,"seen":"own"}]}
 *   share list        address, after                                {"shares":[…],"after"}
 *   share remove      address*, members:[string]                    as share add
 *   session list      who                                           {"total","silent":[node],"sessions":[{"user",
 *                                                                    "protocol","address","since_ms","node","tls","id"}]}
 *   session kick      who*                                          as session list: what was ended
 *   mailbox list      user*                                         {"mailboxes":[{"name","messages","unseen","bytes",
 *                                                                    "uidvalidity","uidnext","modseq"}]}
 *   mailbox status    user*, mailbox*                               one such row
 *   verify            -                                             {"same":bool,"differ":bool,"complete":bool,"index","lost",
 *                                                                    "members":[{"name","digest",
 *                                                                    "index","state"}]}
 *   settings list     -                                             {"settings":[{"name","value","default"}]}  (value ""
 *                                                                    where not set)
 *   settings get      name*                                         {"name","value","default"}
 *   settings set      name*, value*                                 {"name","value"}  (an empty value removes)
 *   certificate list  -                                             {"certificates":[{"name","state","ends_ms","next_ms","why"}]}
 *   certificate renew names:[string], new_key, new_account:bool     -
 *   queue list        sender, recipient, domain, state, older_than, {"queue":[{"id","leg","destination","state","attempts",
 *                     limit, ids:[string]                            "received_ms","next_ms","size","sender","recipients",
 *                                                                    "reply","node"}],"shown","matched"}
 *   queue show        id*                                           {"id","session","sender","size","received_ms",
 *                                                                    "expires_ms","body","held","canceled","legs":[…],
 *                                                                    "attempts":[{"time_ms","attempt","recipients","node",
 *                                                                    "host","address","tls","outcome","reply"}]}
 *   queue stats       -                                             {"messages","recipients","bytes","waiting",
 *                                                                    "delivering","held","oldest_ms","destination_count",
 *                                                                    "destinations":[{"destination","waiting",
 *                                                                    "delivering","held","next_ms"}]}
 *   queue flush       domain                                        {"messages"}
 *   queue hold        ids:[string], sender, recipient, domain,      {"messages"}
 *                     older_than, all:bool
 *   queue release, queue retry, queue cancel: as queue hold
 *   backup            folder*, keep:count, no_keys:bool             {"point","messages","added","added_bytes","state_bytes",
 *                                                                    "lost","removed"}
 *   backup list       folder*                                       {"points":[{"point","messages","lost","state_bytes"}]}
 *                                                                    (null where its manifest is damaged)
 *   backup verify     folder*, point                                {"point","messages","damaged","lost","pack"}
 *   restore           folder*, account*, mailbox, message, to,      {"restored","present","repaired","lost",
 *                     point, since, until, into_new_account:bool     "account_made":bool,"skipped_users","notes":[string]}
 *   import            from, user, users, login, uidl,        {"users":[{"user","mailboxes","messages","bytes",
 *                     jobs:count, last:bool, dry_run:bool,          "changed","removed","refused","waiting","error"}]}
 *                     insecure:bool                                 mailctl's own work: a node gets the account alone,
 *                                                                    and for a dry run the hash of a new one
 *                                                                    (protocol/admin/import.h)
 *   trace             what*:[string], since, until                  {"silent":[node],"steps":[{"time_ms","node","id","step",
 *                                                                    "address","what"}],"notes":[string]}
 *   audit             what:[string], since, until                   {"silent":[node],"commands":[{"time_ms","node","who",
 *                                                                    "command","outcome"}],"notes":[string]}
 *   undelete          user*, mailbox, since, until, message, to,    {"mail":[{"mailbox","messages","size"}]}
 *                     dry_run:bool
 *   undelete list     user*, mailbox, since, until, message,        {"mail":[{"deleted_ms","mailbox","size","received_ms",
 *                     limit:count                                    "from","subject","message_id"}],"shown","matched"}
 *   node drain        -                                             {"name"}
 *   node undrain      -                                             {"name"}
 *   apply             file*, step* (text, plan, passwords, run,     text: null. plan: {"changes","wrong","passwords":bool,
 *                     lines), text, prune:bool, prune_users:count   "question"}. run: {"made","changes","wrong"}. lines: a
 *                                                                    piece of what the step before has to say: {"text",
 *                                                                    "more":bool}; of a plan its changes or what is wrong.
 *                                                                    In this order, over one connection
 *   export            hashes:bool, more:bool                        {"text","more":bool}: with more the next piece
 *
 * (* required; "after" in an answer: there is more, to be asked for with that; "state" of a user is "active", "locked",
 * "no-login" or "no-sending"; sizes are octets, a quota of 0 is none; *_ms are milliseconds: created_ms since the epoch, uptime_ms a
 * duration, null where unknown.) */
#ifndef ADMIN_VERBS_H
#define ADMIN_VERBS_H

#include <stdbool.h>
#include <stddef.h>

enum admin_type {
    ADMIN_STRING,   /* JSON string, not empty unless `empty_ok` */
    ADMIN_PASSWORD, /* JSON string; mailctl prompts for it, never takes it from the command line */
    ADMIN_TOKEN,    /* JSON string, from standard input or a prompt; deprecated on the command line */
    ADMIN_LIST,     /* JSON array of at least one string */
    ADMIN_SIZE,     /* JSON integer >= 0, octets; "10G" on the command line */
    ADMIN_BOOL,     /* JSON true or false; --name on the command line */
    ADMIN_COUNT,    /* JSON integer >= 0 */
    ADMIN_PATH,     /* JSON string, a file or folder of the node's machine; mailctl makes it absolute */
};

/* Others can see a command line. */
static inline bool admin_is_secret(enum admin_type type)
{
    return type == ADMIN_PASSWORD || type == ADMIN_TOKEN;
}

struct admin_arg {
    const char *name; /* NULL ends the list */
    enum admin_type type;
    bool required;
    bool positional; /* on the command line: by place, otherwise --name VALUE */
    bool empty_ok;
    bool variadic;       /* an ADMIN_LIST option that takes all words up to the next option */
    bool inner;          /* between mailctl and maild alone: neither an option nor in the help */
    bool unaudited;      /* mail content: mailctl audit does not record it */
    const char *choices; /* space separated, NULL: anything */
    const char *help;
};

/* How mailctl shows a member of a row. */
enum admin_format {
    ADMIN_TEXT,
    ADMIN_NUMBER,
    ADMIN_BYTES,
    ADMIN_QUOTA,
    ADMIN_LIMIT, /* a number; 0: none */
    ADMIN_DURATION,
    ADMIN_TIME,
    ADMIN_MOMENT, /* a time with its seconds */
    ADMIN_JOINED,
    ADMIN_SUBSET /* a list; null: all, empty: none */
};
struct admin_column {
    const char *key, *title; /* key NULL ends the list */
    enum admin_format format;
};

enum { ADMIN_SCRIPT_CHUNK = 384 * 1024 }; /* bytes of a Sieve script in one request or answer */

enum { ADMIN_ARGS_MAX = 17, ADMIN_COLUMNS_MAX = 20 };
struct admin_verb {
    const char *name;    /* one to three words */
    const char *summary; /* one line */
    /* Blocks for --help and the generated reference (dev/reference), separated by empty lines. mailctl wraps long lines.
     * A block is a paragraph on one line, a list of "  TERM  text" lines, or literal lines indented by four spaces.
     * Backticks mark commands and literal values. */
    const char *about;
    const char *manual;   /* related page, relative to docs/; may be NULL */
    const char *examples; /* lines, each a command without leading spaces */
    struct admin_arg args[ADMIN_ARGS_MAX];
    struct admin_column head[ADMIN_COLUMNS_MAX]; /* members of data that are shown above the rows */
    const char *rows; /* member of data that is an array of rows, shown as a table; NULL: data itself is one row */
    struct admin_column columns[ADMIN_COLUMNS_MAX];
    bool looks; /* changes nothing, and tells nothing of what people write: mailctl audit has no line of it */
    bool looks_without_options; /* the same if only the first argument is given */
    const char *confirm; /* what is asked before it is done unless --yes; %s is the first argument; NULL: nothing is */
    const char *unasked; /* an argument with which it is done without asking */
    const char *done;    /* said after success; %s is the first argument */
    const char *wait;    /* what --wait waits for; NULL: the verb is done when it answers */
};

extern const struct admin_verb admin_verbs[];
extern const size_t admin_verb_n;

/* By its full name ("user add"); NULL when there is none. */
const struct admin_verb *admin_verb_find(const char *name);

#endif
