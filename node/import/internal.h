/* Between the parts of an import; all on its thread. */
#ifndef NODE_IMPORT_INTERNAL_H
#define NODE_IMPORT_INTERNAL_H

#include "node/cluster/writes.h"
#include "node/import/import.h"
#include "node/import/loss.h"
#include "protocol/admin/codec.h"
#include "protocol/admin/import.h"
#include "protocol/backend.h"
#include "protocol/imap/text.h"

/* ---- stream.c: the connection ---- */

struct import_stream {
    int fd;
    struct buf in;
};
/* The next line, which is consumed. 0; ERR_CLOSED: that was all; ERR_PROTOCOL, ERR_TOOBIG. The caller lets go of it. */
int stream_line(struct import_stream *s, json_t **line_r);
/* The next n octets, for buf_consume(&s->in) when they were used; valid until the next call. 0 or ERR_CLOSED. */
int stream_octets(struct import_stream *s, size_t n, struct slice *octets_r);
int stream_answer(struct import_stream *s, json_t *data); /* takes the reference */
int stream_refuse(struct import_stream *s, int code, const char *text);

/* ---- the account, and the mailbox under way ---- */

/* A message that the mailbox had when it was opened. Each one stands for one message of the source. */
struct import_present {
    uint64_t email_id;
    uint64_t unmatched; /* copies in the mailbox that no message of the source has been matched with */
};
struct importing {
    struct services *services;
    struct import_stream stream;
    uint64_t account; /* 0: a dry run for a user who does not exist yet */
    uint64_t message_max;
    uint64_t stored; /* messages */
    struct waiter waiter;
    struct err_detail e;
    const char *(*refusal_text)(const char *text); /* for e.text, before it is sent */
    struct budget_claim claim;
    json_t *visited; /* an object whose keys are the names of the mailboxes that were opened */
    /* The email ids of all the account's mail, also of retained deleted mail, ascending. Read when first needed. */
    uint64_t *owned;
    size_t owned_n, owned_cap;
    bool has_owned;

    uint64_t mailbox;               /* 0: none yet */
    uint32_t origin;                /* its UIDVALIDITY over there; 0: messages have no UIDs */
    uint32_t kept;                  /* messages with a UID below this one have the same UID here */
    struct import_loss loss;        /* of the survey under way */
    bool renumbers;                 /* new messages do not keep their UIDs, so a refused one leaves no gap */
    bool must_retry;                /* such a message was refused: the position in the source stays before it */
    bool dry;                       /* nothing is changed */
    bool late;                      /* messages come behind those that followed them there */
    bool by_body;                   /* what the mailbox has already is known by its body */
    struct import_present *present; /* by ascending email id */
    size_t present_n, present_cap;
};
int import_present_compare(const void *a, const void *b);
static inline bool import_is_over_quota(int rc)
{
    return rc == ERR_QUOTA || rc == ERR_MESSAGES;
}
static inline int import_write(struct importing *i, const Merlion__Command *c, Merlion__Result **r_r)
{
    return write_command(i->services, &i->waiter, c, r_r, NULL, &i->e);
}
/* Where the result says no more than that it was done. */
static inline int import_do(struct importing *i, const Merlion__Command *c)
{
    return import_write(i, c, NULL);
}

/* Each answers one kind of line: 0 with *answer_r, or why not, with text in i->e. ERR_CLOSED: the connection broke. */
int mailbox_line(struct importing *i, json_t *line, json_t **answer_r);
int end_line(struct importing *i, json_t *line, json_t **answer_r);
int messages_line(struct importing *i, json_t *line, json_t **answer_r);
int follow_line(struct importing *i, json_t *line, json_t **answer_r);
int late_line(struct importing *i, json_t *line, json_t **answer_r);
int shared_line(struct importing *i, json_t *line, json_t **answer_r);
int survey_line(struct importing *i, json_t *line, json_t **answer_r);
int unvisited_line(struct importing *i, json_t *line, json_t **answer_r);

/* A message of the source that an earlier run should have imported. */
struct import_sample {
    uint32_t uid;
    struct body_hash hash[3]; /* of the texts under which it may be stored */
    unsigned hash_n;
    struct slice summary;
    struct body_hash
        cut[2]; /* of its beginning, at the size of the stored message: as it is, and with a line end added */
};
/* The size of the stored message that a sample is compared with, or 0. */
uint64_t import_sample_stored_size(struct importing *i, uint32_t uid);
/* Whether the mailbox has that message: "same", "different", "moved" or "unknown" (protocol/admin/import.h). */
const char *import_sample_verdict(struct importing *i, const struct import_sample *s);

#endif
