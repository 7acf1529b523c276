/* Sessions as the nodes of a cluster tell each other of them: which ones, and a row for each. */
#ifndef NODE_CLUSTER_SESSIONS_H
#define NODE_CLUSTER_SESSIONS_H

#include "base/buf.h"

enum { SESSION_ROWS_MAX = 1000 }; /* of a node's answer; all are counted */
enum { SESSION_DOMAINS_SIZE = 17 * 256 };

/* What is 0 or empty names all. */
struct session_choice {
    uint64_t account;
    char id[24];
    char domains[SESSION_DOMAINS_SIZE]; /* of their users, separated by spaces */
};

struct session_row {
    struct slice id, protocol, client, user, tls;
    uint64_t age_ms;
};

/* What all nodes are asked (QUESTION_SESSIONS): u8 whether they are to be ended, and which ones. Answer: u32 how many there are,
 * or were and have been ended, and rows of the first ones. */
void session_choice_write(struct buf *out, const struct session_choice *c);
void session_choice_read(struct reader *in, struct session_choice *c_r);
void session_row_write(struct buf *out, const struct session_row *r);
/* Slices point into what is read. */
void session_row_read(struct reader *in, struct session_row *r_r);

#endif
