/* Sieve (RFC 5228): the compiler and the interpreter. Both are pure: they do no I/O and read no clock, and a run only
 * produces a list of actions, which the caller carries out. docs/reference/sieve.md lists extensions and limits.
 *
 *   source ── sieve_compile ──► script ─┐
 *                     view (message.h) ─┼─ sieve_run_new ──► sieve_run_continue ... ──► sieve_run_result
 *                          environment ─┘
 */
#ifndef SIEVE_SIEVE_H
#define SIEVE_SIEVE_H

#include "base/buf.h"

struct json_t;
struct sieve_action;
struct sieve_view;

enum {
    SIEVE_SCRIPT_SIZE_MAX = 1024 * 1024, /* bytes of source */
    SIEVE_NESTING_MAX = 32,              /* of blocks, and of tests */
    SIEVE_ACTIONS_MAX = 32,              /* of one script with its includes */
    SIEVE_REDIRECTS_DEFAULT = 4,         /* likewise; see sieve_env.redirects_max */
    SIEVE_NOTIFICATIONS_MAX = 4,         /* likewise: notify actions */
    SIEVE_NOTIFY_RECIPIENTS_MAX = 8,     /* of each */
    SIEVE_DUPLICATE_KEYS_MAX = 16,       /* of one script with its includes */
    SIEVE_INCLUDES_MAX = 255,            /* likewise; different scripts */
    SIEVE_INCLUDE_DEPTH_MAX = 10,
    SIEVE_STEPS_MAX = 20 * 1000 * 1000, /* likewise; a step is roughly 50 ns of work */
    SIEVE_STEPS_PER_BYTE = 32,          /* more for each byte of the message */
    SIEVE_STEPS_PER_MS = 20 * 1000,
    SIEVE_HASH_SIZE = 16, /* of vacation and duplicate keys */
};

/* The "SIEVE" capability of ManageSieve: the names that `require` accepts, separated by spaces. Static. */
const char *sieve_capabilities(void);
#define SIEVE_NOTIFY_METHODS "mailto"

/* ---- Compiling ---- */

struct sieve_error {
    uint32_t line, column; /* from 1; the column counts characters. Both are 0 if the error has no position. */
    char text[256];        /* valid UTF-8 without control characters; does not repeat the position */
};

/* Immutable and reference-counted: any number of threads may run it at once. It does not refer to its source. */
struct sieve_script;

/* Returns 0, ERR_INVALID, or ERR_TOOBIG if the source exceeds SIEVE_SCRIPT_SIZE_MAX. Reports the first error. Takes
 * time linear in the source: tens of milliseconds for the largest. Included scripts are not looked at. */
int sieve_compile(struct slice source, struct sieve_script **script_r, struct sieve_error *error_r);
struct sieve_script *sieve_script_ref(struct sieve_script *script);
void sieve_script_unref(struct sieve_script **script);         /* NULL is fine; nulls the caller's pointer */
size_t sieve_script_memory(const struct sieve_script *script); /* bytes, for a cache's budget */

/* What a script may use or do, whether or not a given run gets there. Included scripts have their own. */
enum sieve_need {
    SIEVE_NEEDS_BODY = 1 << 0,  /* body, extracttext */
    SIEVE_NEEDS_PARTS = 1 << 1, /* foreverypart, :anychild */
    SIEVE_NEEDS_INCLUDES = 1 << 2,
    SIEVE_NEEDS_MAILBOXES = 1 << 3, /* sieve_env.mailbox_exists and .annotation */
    SIEVE_NEEDS_DUPLICATE = 1 << 4, /* sieve_env.duplicate_seen */
    SIEVE_NEEDS_SPAM_SCORE = 1 << 5,
    SIEVE_NEEDS_EDITS = 1 << 6,
    SIEVE_NEEDS_VACATION = 1 << 7,
    SIEVE_NEEDS_REDIRECT = 1 << 8,
    SIEVE_NEEDS_NOTIFY = 1 << 9,
    SIEVE_NEEDS_REGEX = 1 << 10, /* one match attempt can overrun the steps of a turn by tens of milliseconds */
    SIEVE_NEEDS_ENVELOPE = 1 << 11,
};
unsigned sieve_script_needs(const struct sieve_script *script);

/* Something that a script names, found without running it. The slices live as long as the script. */
enum sieve_reference_kind {
    SIEVE_REFERENCE_REDIRECT, /* value: the address */
    SIEVE_REFERENCE_NOTIFY,   /* value: the address of one recipient */
    SIEVE_REFERENCE_INCLUDE,  /* value: the name of the script */
};
struct sieve_reference {
    enum sieve_reference_kind kind;
    struct slice value;
    bool variable; /* the value is only known at run time; `value` is the argument as written, with its ${...} */
    bool copy;     /* redirect :copy */
    bool global;   /* include :global */
    bool optional; /* include :optional */
    uint32_t line;
    struct slice rule;
};
/* In source order. For listing who forwards where, and for checking a script against the operator's policy. */
const struct sieve_reference *sieve_script_references(const struct sieve_script *script, size_t *count_r);

/* Reports the commands that are sure to fail whenever they are reached: first those that are runtime errors, then those
 * that name a missing mailbox. Callers show SIEVE_WARNINGS_MAX at most. */
enum { SIEVE_WARNINGS_MAX = 10 };
struct sieve_upload {
    void *arg;
    bool (*mailbox_accepts)(void *arg, struct slice name);    /* NULL: mailboxes are not checked */
    void (*warn)(void *arg, uint32_t line, const char *text); /* one line of valid UTF-8 */
    unsigned redirects_max;                                   /* as in sieve_env */
};
void sieve_script_warn(const struct sieve_script *script, const struct sieve_upload *upload);

/* Appends text as a quoted string, for generated scripts. They must not require "variables" or "encoded-character". */
void sieve_quote(struct buf *out, struct slice text);

/* ---- Running ---- */

/* Everything that it points to must stay valid until the run is freed. All zero is a usable default for each field.
 *
 * Callbacks are called from sieve_run_continue, and may be NULL (the answer is then no). One that cannot answer yet
 * returns ERR_BUSY: the run returns SIEVE_RUN_WAITING and asks again when it is continued. Any other negative code is a
 * runtime error. */
struct sieve_env {
    struct slice from;        /* envelope sender without angle brackets; empty for the null sender */
    struct slice to;          /* envelope recipient as the sender gave it, with its +detail */
    struct slice user;        /* the account's primary address */
    struct slice delimiters;  /* for :user and :detail (base/subaddress.h); NULL: "+" */
    struct slice auth;        /* the authenticated submitter, for envelope "auth" */
    struct slice host;        /* environment "host"; "domain" is the domain of `user` */
    struct slice remote_host; /* environment "remote-host" and "remote-ip" */
    struct slice remote_ip;
    int64_t now_ms;
    bool spam_tested;       /* RFC 5235; if false, spamtest gives "0" */
    uint8_t spam_percent;   /* 0: certainly not spam, 100: certainly spam */
    unsigned redirects_max; /* 0: SIEVE_REDIRECTS_DEFAULT */
    /* Lower the step limit of the user's stages and of the operator's. 0: no further limit. */
    uint64_t steps_max, operator_steps_max;

    void *arg;
    /* 1 if the user can file into such a mailbox, else 0. `name` is UTF-8 and `use` is like "\Junk". Either may be
     * empty, which matches any. */
    int (*mailbox_exists)(void *arg, struct slice name, struct slice use);
    /* RFC 5490 3.3. Appends the value of a mailbox's annotation and returns 1, or returns 0. `entry` is in any case. */
    int (*annotation)(void *arg, struct slice mailbox, struct slice entry, struct buf *value);
    /* 1 if this account has an unexpired entry for the key, else 0. */
    int (*duplicate_seen)(void *arg, const uint8_t key[SIEVE_HASH_SIZE]);
    /* RFC 5260 4.1. The local zone's offset from UTC at that time, in minutes. Without it, the zone is UTC. */
    int (*local_zone)(void *arg, int64_t unix_s);
    /* RFC 6609. Returns 0 and a reference that the run takes over, or ERR_NOTFOUND. */
    int (*include)(void *arg, struct slice name, bool global, struct sieve_script **script_r);
    /* NULL if the user may redirect or notify to the address. Otherwise the reason, which becomes a runtime error, so
     * that the message is kept. */
    const char *(*forward_denied)(void *arg, struct slice address);
    /* Asked at the end of each stage but the last, for its fileinto actions and its redirects without :copy. Returns 0 or
     * ERR_BUSY. If it sets *reason_r, to a static text, the action has failed and the next stage gets the message. */
    int (*action_check)(void *arg, const struct sieve_action *action, const char **reason_r);

    /* Passes the request to sieve_helper_step (helper.h), with one state for the whole run, and replaces the content of
     * `reply`. After an error other than ERR_BUSY the state must be a new one; with ERR_STALE the test then begins again.
     * NULL: the run does that work itself. */
    int (*helper)(void *arg, struct slice request, struct buf *reply);
    void *helper_arg;
};

/* One script of a sequence. The next one runs only if this one keeps the message, explicitly or implicitly; that keep
 * then waits for the last script. Flags and header edits carry over, variables do not. */
struct sieve_stage {
    struct sieve_script *script;     /* borrowed until the run is freed; NULL if it does not compile */
    const struct sieve_error *error; /* likewise; with which the stage fails if there is no script */
    struct slice name;               /* likewise; only for sieve_origin */
    bool by_operator; /* its flags and header edits also apply to a message that is kept after a failure */
};

struct sieve_origin {
    size_t stage;        /* index into the sequence */
    struct slice script; /* the name of the stage, or of the included script */
    uint32_t line;       /* 0 for the implicit keep */
    struct slice rule;   /* from the "# rule:[name]" comment before the top-level command; may be empty */
};

enum sieve_action_kind {
    SIEVE_KEEP,
    SIEVE_FILEINTO,
    SIEVE_DISCARD, /* only reports that the command ran: other actions may still store the message */
    SIEVE_REDIRECT,
    SIEVE_REJECT,
    SIEVE_VACATION,
    SIEVE_NOTIFY,
    SIEVE_DUPLICATE, /* a duplicate test ran; its key is to be recorded with the delivery */
};

struct sieve_strings {
    const struct slice *items;
    size_t count;
};

/* keep and fileinto. No two actions name the same mailbox; fileinto "INBOX" and keep are separate. */
struct sieve_store {
    struct slice mailbox;       /* valid UTF-8 without control characters, not empty; empty for keep */
    struct slice special_use;   /* RFC 8579: prefer the mailbox with this attribute */
    struct sieve_strings flags; /* valid IMAP flags without duplicates; system flags are spelled like "\Seen" */
    bool create;
    bool implicit;   /* the implicit keep */
    bool quarantine; /* a keep that must store the message in Junk */
};

/* RFC 5230. Whether a reply is due (RFC 3834, the user's addresses, the key) is for the caller to decide. */
struct sieve_vacation {
    struct slice reason;
    struct slice subject; /* empty: not given */
    struct slice from;    /* likewise; otherwise a valid mailbox, perhaps with a display name */
    struct sieve_strings addresses;
    bool mime;
    uint32_t seconds;             /* between two replies to one sender; may be 0 */
    uint8_t key[SIEVE_HASH_SIZE]; /* hash of the handle (RFC 5230 4.2) and the envelope sender in lower case */
};

/* RFC 5435 and 5436, with the mailto URI decoded. */
struct sieve_notify {
    struct slice method;         /* the URI */
    struct sieve_strings to, cc; /* valid addresses; at least one in all */
    struct slice from;           /* empty: not given */
    struct slice subject;        /* :message, else the URI's subject; empty: neither */
    struct slice body;           /* the URI's */
    struct sieve_strings fields; /* the URI's other permitted header fields: name, value, name, value... */
    uint8_t importance;          /* 1 (high) to 3 (low) */
};

/* RFC 7352. */
struct sieve_duplicate {
    uint8_t key[SIEVE_HASH_SIZE];
    uint32_t seconds; /* until the entry expires; above 0 */
    bool seen;        /* the test's result; if that has changed by the time of the commit, the run is out of date */
    bool last;        /* :last: renew the expiry even if the key was seen */
};

struct sieve_action {
    enum sieve_action_kind kind;
    struct sieve_origin origin;
    uint32_t edits;      /* the header edits that apply to this action, for sieve_view_header_write */
    bool copy;           /* :copy */
    const char *failure; /* static. If set, the action is not to be carried out */
    union {
        struct sieve_store store;
        struct {
            struct slice address; /* a valid addr-spec; no two actions have the same */
        } redirect;
        struct {
            struct slice reason; /* any text, with CRLF between lines */
            bool extended;       /* ereject */
        } reject;
        struct sieve_vacation vacation;
        struct sieve_notify notify;
        struct sieve_duplicate duplicate;
    };
};

struct sieve_fault {
    struct sieve_error error;
    struct sieve_origin origin;
    bool quotes_message; /* the text of the error may contain text from the message */
    bool quarantines;
};

/* After a runtime error, the actions, flags and header edits of that stage are dropped, and the next stage gets the message.
 * If the stage has by_operator, the redirects, replies, notifications and rejections of later stages fail. If the message can
 * have caused its error, the run is also quarantined: later fileinto actions fail too, and the keep has `quarantine`.
 *
 * A reject excludes keep, fileinto, redirect and vacation of its own stage, but not those of earlier stages.
 * There is at most one vacation: that of the first stage with one. */
struct sieve_result {
    const struct sieve_action *actions; /* in the order of execution; never empty */
    size_t count;
    const struct sieve_fault *faults; /* one for each stage that failed */
    size_t fault_count;
    bool quarantined;
    bool failed; /* there is a fault; these two are those of the first: */
    struct sieve_error error;
    struct sieve_origin error_origin;
    uint64_t steps;
    bool read_recipient;          /* another sieve_env.to might give another result */
    bool operator_read_recipient; /* the same, for the stages with by_operator */
    const char *hidden; /* NULL, or the first limit that hid a part of the message from a user's stage; static */
    struct sieve_origin hidden_origin;
    struct {
        struct sieve_strings flags;
        uint32_t edits;
    } fallback; /* for keeping the message if an action fails: as the last stage with by_operator left it */
};

enum sieve_run_status {
    SIEVE_RUN_DONE,
    SIEVE_RUN_PAUSED,    /* the steps of this turn are used up */
    SIEVE_RUN_NEED_BODY, /* the view's reader returned ERR_BUSY: continue when it has the bytes */
    SIEVE_RUN_WAITING,   /* a callback returned ERR_BUSY */
};

/* One run for one recipient. It may move between threads, but only one uses it at a time. */
struct sieve_run;

/* Copies the array of stages and *env. The view is a new one that must outlive the run, which edits its header. */
struct sieve_run *sieve_run_new(const struct sieve_stage *stages, size_t count, struct sieve_view *view,
                                const struct sieve_env *env);
/* Runs for about `steps` steps, and always makes progress. For a time budget, call it in a loop with a fraction of
 * SIEVE_STEPS_PER_MS and read the clock in between. The result does not depend on how a run is divided. */
enum sieve_run_status sieve_run_continue(struct sieve_run *run, uint64_t steps);
/* For the callbacks of sieve_env: whether the running stage has by_operator. */
bool sieve_run_by_operator(const struct sieve_run *run);
/* After SIEVE_RUN_DONE. Valid until the run is freed. */
const struct sieve_result *sieve_run_result(const struct sieve_run *run);
void sieve_run_free(struct sieve_run **run); /* at any time; NULL is fine */

/* ---- Describing ---- */

/* "keep", "fileinto", "discard", "redirect", "reject", "ereject", "vacation", "notify" or "duplicate". Static. */
const char *sieve_action_name(const struct sieve_action *action);
/* These append one line of valid UTF-8 without control characters or a line end. Long texts are shortened.
 *   action: fileinto "Lists/dev" flags \Seen
 *   origin: script "main", line 12, rule "Mailing lists"       (nothing for the implicit keep) */
void sieve_action_describe(const struct sieve_action *action, struct buf *out);
void sieve_origin_describe(const struct sieve_origin *origin, struct buf *out);
/* New references. An action is {"action": NAME, "script", "line", "rule", and its arguments}; a result is
 * {"actions": [...], "error": null or {"script", "line", "column", "rule", "text"}}. */
struct json_t *sieve_action_json(const struct sieve_action *action);
struct json_t *sieve_result_json(const struct sieve_result *result);

#endif
