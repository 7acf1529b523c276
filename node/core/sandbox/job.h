/* A job for a parser process, as its caller describes it. A new kind needs a name here and a row in kinds.c. */
#ifndef NODE_SANDBOX_JOB_H
#define NODE_SANDBOX_JOB_H

#include "base/buf.h"
#include "base/hash.h"

/* Arguments; input; result. */
enum parser_kind {
    PARSE_INDEX,          /* summary; message; document (protocol/fts/document.h) */
    PARSE_PREVIEW,        /* summary; message; preview, which may be empty */
    PARSE_ATTACHMENT,     /* transfer encoding; encoded part; decoded part */
    PARSE_TEXT,           /* none; UTF-8; document */
    PARSE_REPORT_SUBJECT, /* summary; none; u8 report_is_announced */
    PARSE_REPORT,         /* see report_job.h; message; see report_job.h */
    PARSE_UNWRAP,         /* none; wrapper; its content, or nothing (protocol/unwrap/unwrap.h) */
    PARSE_NOTIFY,         /* see protocol/imap/parse_job.h; message; the same */
    PARSE_CALENDAR,       /* node/groupware/calendar/request.h; only in a process of parser_child_serve */
    PARSE_CHARSET,        /* charsets.h; only in a session (session.h) */
    PARSE_SIEVE,          /* protocol/sieve/helper.h; likewise */
    PARSER_KINDS
};
enum { PARSER_ATTACHMENT_MAX = 64 * 1024 * 1024 }; /* bytes */

struct parser_job {
    enum parser_kind kind;
    struct slice arguments;

    /* The message that is blamed for a failure. What the caller does not know is 0. */
    struct body_hash hash;
    uint64_t account, mailbox;
    uint32_t uid;

    /* The input has `size` bytes, of which `front` has the first, if any. `read` is called for others that the parser needs: it
     * returns an error, or bytes from `at` on that stay valid until its next call. `count` of them are wanted. */
    uint64_t size;
    struct slice front;
    int (*read)(void *arg, uint64_t at, uint64_t count, struct slice *bytes_r);
    void *arg;

    unsigned cpu_ms; /* limit; 0: that of the kind */
    bool preempted;  /* result: other work wanted the parser's CPU (node/core/runtime/behind.h) */
};

#endif
