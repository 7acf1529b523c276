/* Everything mailctl can ask of a node: one table, which the build collects from the declarations beside the handlers
 * (node/admin/operation.h). mailctl makes its help, argument checks and tables from it; the node checks requests with it and
 * dispatches on the position of the verb.
 *
 * Arguments arrive as members of the request's "args" object, by name, typed as said. `data` is the member of the answer.
 * "after" in an answer means that there is more, to be asked for with that. Sizes are bytes, and a quota of 0 is none. Members
 * named *_ms are milliseconds: a time since the epoch or a duration, null where unknown. */
#ifndef ADMIN_VERBS_H
#define ADMIN_VERBS_H

#include "protocol/admin/access_rule.h"

#include <stdbool.h>
#include <stddef.h>

enum admin_type {
    ADMIN_STRING,   /* JSON string, not empty unless `empty_ok` */
    ADMIN_PASSWORD, /* JSON string; mailctl prompts for it, never takes it from the command line */
    ADMIN_TOKEN,    /* JSON string, from standard input or a prompt, and never from the command line */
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
    bool local;          /* an option of mailctl that the HTTP API does not take */
    bool unaudited;      /* mail content: mailctl audit does not record it */
    bool idn;            /* addresses or domains: the handler gets internationalized domain names in their ASCII form */
    bool time;           /* it may be a date (date.h): the handler gets it with an offset */
    bool last_day;       /* of those: a day without a time stands for its end */
    bool duration;       /* a duration (duration.h) */
    unsigned unit_s;     /* a number of units of so many seconds, for which mailctl also takes a duration */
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
    ADMIN_MOMENT,   /* a time with its seconds */
    ADMIN_DATE,     /* a date as text (date.h) */
    ADMIN_LAST_DAY, /* the same, where a day without a time stands for its end */
    ADMIN_JOINED,
    ADMIN_SUBSET /* a list; null: all, empty: none */
};
struct admin_column {
    const char *key, *title; /* key NULL ends the list */
    enum admin_format format;
};

/* An operation in the HTTP API (routes.h). No two paths may match the same request. */
struct admin_route {
    const char *method; /* NULL: the operation has no route */
    const char *path;   /* after ADMIN_ROUTE_PREFIX; "{name}" is one segment */
    /* The type of `data`, in the notation of route_schema.h. Any result may also have `notes`, a list of remarks for people. */
    const char *response;
};

/* How the audit log records an operation. Without a flag, the record is committed with the change (admin_propose). */
enum audit_rule {
    AUDIT_FIRST = 1 << 0,     /* before it runs: it gives access to mail or keys, or bypasses admin_propose */
    AUDIT_AT_END = 1 << 1,    /* no proposal is known to be its last, so only its end is recorded as done */
    AUDIT_EMERGENCY = 1 << 2, /* counts in the caller's share for locks, so it works when that for changes is used up */
    AUDIT_IMPORT = 1 << 3,    /* counts in the caller's share for imports */
    AUDIT_PAGED = 1 << 4,     /* one record for several calls, which continue while "more" is true */
    AUDIT_STEPPED = 1 << 5,   /* one record for the calls from the step "run" to the step "end" */
};

/* What acknowledge.zones means for an operation (docs/guide/sites.md). */
enum zone_need {
    ZONE_NEED_TWO,
    ZONE_NEED_ONE,  /* it takes access away or keeps the cluster running, and must work while a zone is away */
    ZONE_NEED_NONE, /* its result acknowledges no replicated change */
    ZONE_NEED_FLAG, /* for results only: a client may take the read as an acknowledgement, unless it has "one_zone" */
};

/* The read barrier that precedes an operation's handler. Either kind fails on a node that is no member. */
enum admin_barrier {
    BARRIER_NONE,
    BARRIER_REQUIRED,    /* without a quorum, the operation fails */
    BARRIER_IF_POSSIBLE, /* for diagnosis: without a quorum, the handler runs a quarter of a second later */
};

enum { ADMIN_SCRIPT_CHUNK = 384 * 1024 }; /* bytes of a Sieve script in one request or answer */

enum { ADMIN_ARGS_MAX = 25, ADMIN_COLUMNS_MAX = 20 };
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
    /* The mail, calendar items, contacts, scripts, backups, keys or credentials that it deletes or overwrites, to follow "It deletes".
     * Otherwise NOTHING: a setting or an access right can be set again. Every operation declares it, unless it only looks. */
    const char *destroys;
    const char *destroys_with; /* an argument without which it destroys nothing; may be NULL */
    const char *undo;          /* the command that brings that back; NULL: none does, so it asks first and says so */
    const char *confirm;  /* what is asked before it is done unless --yes; %s is the first argument; NULL: nothing is */
    const char *unasked;  /* an argument with which it is done without asking */
    const char *preview;  /* PREVIEW(name) if it can destroy mail or lock users out (node/admin/common/preview.h) */
    const char *done;     /* said after success; %s is the first argument */
    const char *wait;     /* what --wait waits for; NULL: the verb is done when it answers */
    unsigned audit;       /* enum audit_rule */
    enum zone_need zones; /* irrelevant with `looks` */
    /* Members of data that make mailctl exit with 1. For an operation that `looks` or `checks` they are a verdict. For any
     * other they mean that it is only partly done (result.h). */
    const char *fails_if;     /* space separated: one of them is above 0 */
    const char *fails_unless; /* it is not true */
    bool checks;              /* it is audited, but only tests something */
    enum admin_barrier barrier;
    struct admin_route route;
    struct access_rule access;
};

/* In the order of `mailctl --help`. */
extern const struct admin_verb admin_verbs[];
extern const size_t admin_verb_n;

/* By its full name ("user add"); NULL when there is none. */
const struct admin_verb *admin_verb_find(const char *name);

#endif
