/* Questions to all nodes of the cluster, this one among them: mailctl session list, trace, domain dns.
 *
 *   questions_ask ──► own answerer
 *                 └─► TELL_QUESTION to each member ──► TELL_HEARD at once, and its answerer ──► TELL_ANSWER
 *
 * Answered when all members have. Who says nothing at all for two seconds is not waited for, nor who takes longer than wait_ms:
 * they are named then. Main thread, but where it says so. */
#ifndef NODE_CLUSTER_QUESTIONS_H
#define NODE_CLUSTER_QUESTIONS_H

#include "base/buf.h"
#include "node/core/runtime/services.h"
#include "node/core/cluster/tell.h"

enum question_kind {
    QUESTION_SESSIONS,
    QUESTION_TRACE,
    QUESTION_CHAINS,
    QUESTION_TOPOLOGY,
    QUESTION_DIRECTORY_SYNC,
    QUESTION_DRAIN,
    QUESTION_COLD_INDEX,
    QUESTION_CRASHES,
    QUESTION_UPTIME,
    QUESTION_ALERTS,
    QUESTION_SEARCH_INDEX,
    QUESTION_JOBS,
    QUESTION_DISK_USAGE = 32,
    QUESTION_POOLS = 40,
};
enum { QUESTION_ANSWER_MAX = REPLICATION_TELL_MAX - 64 };

struct questions;

struct question {
    struct task task; /* set run: posted home when it is answered */
    struct task_queue *home;
    enum question_kind kind;
    struct buf ask; /* the caller's */
    int64_t wait_ms;
    bool about_users; /* a standby that is down, or distant and unused, is waited for only briefly */
    uint64_t without[REPLICATION_MEMBERS_MAX]; /* nodes that are not waited for */
    unsigned without_n;
    struct question_answer {
        uint64_t node;
        bool lives; /* it has the question */
        bool heard;
        bool optional;                  /* by about_users */
        struct buf bytes;               /* the caller's to close: question_close */
    } answers[REPLICATION_MEMBERS_MAX]; /* results */
    unsigned answer_n;
};
void question_close(struct question *q); /* what was asked, and all answers */

/* What a node is asked: to be answered once, at once or later. */
struct asked {
    struct questions *all;
    uint64_t member, serial; /* member 0: this node itself */
    size_t n;
    uint8_t bytes[];
};
/* On the main thread, while the node is a member. */
typedef void question_answerer(void *arg, struct asked *a);
void asked_answer(struct asked **a, struct slice answer); /* cut to nothing above QUESTION_ANSWER_MAX */

struct questions *questions_new(struct services *s, struct task_queue *home);
struct task_queue *questions_home(struct questions *q);
void questions_free(struct questions **q); /* after the loop has ended */
void questions_answerer_set(struct questions *q, enum question_kind kind, question_answerer *run, void *arg);
void questions_ask(struct questions *all, struct question *q);
/* Asks the other members, and ignores their answers. */
void questions_announce(struct questions *all, enum question_kind kind, struct slice ask);
/* A few times a second: who does not answer is not waited for. */
void questions_tick(struct questions *q);
/* What another member told, without its first octet. Any thread. */
void questions_told(struct questions *q, uint64_t member, enum tell_kind kind, struct slice bytes);

/* A message from another member, without its first octet, on its way to the thread that owns its reader. */
struct told {
    struct task task;
    void (*run)(void *arg, const struct told *m);
    void *arg;
    uint64_t member;
    enum tell_kind kind;
    struct slice bytes;
};
/* Calls m.run at `home` with a copy of the message, which is freed afterwards. Any thread. */
void told_post(struct task_queue *home, struct told m);

#endif
