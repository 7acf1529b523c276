/* Conditions: all that can be wrong with a node or the cluster (docs/internals/health.md). conditions.def declares each kind. Pure. */
#ifndef REPLICATION_CONDITION_H
#define REPLICATION_CONDITION_H

#include "base/buf.h"
#include "replication/condition_list.h"

/* The numbers follow the table, so only the codes' texts leave the process. */
enum condition_code : uint8_t {
#define CONDITION(name, ...) CONDITION_##name,
#include "replication/conditions.def"
#undef CONDITION
    CONDITION_CODES
};

enum condition_severity : uint8_t {
    SEVERITY_STATE,    /* shown only as a member's state */
    SEVERITY_NOTICE,   /* advice; it changes no exit status */
    SEVERITY_WARNING,  /* a problem: users fail, data is at risk, or redundancy is gone */
    SEVERITY_CRITICAL, /* a problem that stops mail or endangers it */
};

/* What a condition takes away from its node. The first three are the bits of enum duty. */
constexpr uint8_t TAKES_READ = 1 << 0;
constexpr uint8_t TAKES_WRITE = 1 << 1;
constexpr uint8_t TAKES_OUTBOUND = 1 << 2;
constexpr uint8_t TAKES_REPLICA = 1 << 3;    /* it does not count toward the quorum, nor as a copy of the mail */
constexpr uint8_t TAKES_REDUNDANCY = 1 << 4; /* the cluster may not survive a further failure */
constexpr uint8_t TAKES_DUTIES = TAKES_READ | TAKES_WRITE | TAKES_OUTBOUND;
constexpr uint8_t TAKES_ALL = TAKES_DUTIES | TAKES_REPLICA;

/* Which item of the checklist, or which other command, shows a problem too. */
enum condition_topic : uint8_t { TOPIC_NONE, TOPIC_FILTER, TOPIC_ALERTS, TOPIC_BACKUP, TOPIC_STORAGE };

/* A row of the table. It must have the code, severity, takes, runbook and `says`. */
struct condition_kind {
    const char *code;
    const char *runbook;  /* page and anchor, relative to docs/ */
    const char *group;    /* conditions that cause one another share an alert */
    const char *says;     /* the title, after the subject */
    const char *advice;   /* sentences, with commands between backquotes */
    const char *command;  /* shows more. It never changes, since scripts run it; that of a new row must only look */
    const char *fix;      /* the command that repairs, with placeholders in capitals */
    const char *subjects; /* for a notice about addresses: the JSON field that lists them */
    enum condition_severity severity;
    uint8_t takes;
    /* The detail names no user or address, so it takes the place of `says` in the title, which needs no password. */
    bool is_public;
    enum condition_topic topic;
    /* Duties that the node leaves, but only while a node without this condition can take them (replication/serving.h). */
    uint8_t leaves;
    uint8_t grade; /* with `leaves`: a number that no self-test has (enum node_test) */
};
extern const struct condition_kind condition_kinds[CONDITION_CODES];

/* CONDITION_UNKNOWN if this release does not know it. */
enum condition_code condition_code_find(struct slice code);

/* The texts belong to the list. They are for people: nothing parses them, and they need not be valid UTF-8. */
struct condition {
    enum condition_code code;
    const char *code_text; /* differs from its row's only for a code of a newer release */
    const char *subject;   /* a node, a zone, a setting or "cluster"; "" in a node's own list */
    const char *detail;
    int64_t since_ms; /* the cluster's time; 0: unknown */
};

#define CONDITIONS_EACH(c, conditions)                                                                                 \
    for (const struct condition *c = (conditions)->list; c && c < (conditions)->list + (conditions)->n; c++)

/* Adds a condition of this node, unless its detail is empty. */
[[gnu::format(printf, 3, 4)]] void condition_add(struct conditions *c, enum condition_code code, const char *format,
                                                 ...);
/* The same for any subject. */
[[gnu::format(printf, 4, 5)]] void condition_add_for(struct conditions *c, enum condition_code code,
                                                     const char *subject, const char *format, ...);
/* For a condition from another node, whose code may be unknown here. */
void condition_add_received(struct conditions *c, struct slice code, struct slice subject, struct slice detail,
                            int64_t since_ms);
/* Appends copies. Those without a subject get `subject`. */
void conditions_append(struct conditions *c, const struct conditions *more, const char *subject);
/* The first with that code, or nullptr. */
const struct condition *conditions_find(const struct conditions *c, enum condition_code code);
/* Gives those without since_ms that of the same code and subject in `before`, or else now_ms. */
void conditions_date(struct conditions *c, const struct conditions *before, int64_t now_ms);

/* u32 count, and for each its code, subject and detail as u32 + bytes, and i64 since_ms. */
void conditions_write(const struct conditions *c, struct buf *out);
/* Appends them. The caller checks in->failed. */
void conditions_read(struct reader *in, struct conditions *c);

static inline void condition_set_add(struct condition_set *s, enum condition_code code)
{
    s->bits[code / 64] |= UINT64_C(1) << code % 64;
}

static inline bool condition_set_has(const struct condition_set *s, enum condition_code code)
{
    return s->bits[code / 64] >> code % 64 & 1;
}

struct condition_set conditions_set(const struct conditions *c);
/* All that they take away: TAKES_… */
unsigned condition_set_takes(const struct condition_set *s);

#endif
