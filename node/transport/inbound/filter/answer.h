/* What rspamd answers: the status and the JSON body of an HTTP response. Pure. */
#ifndef NODE_INBOUND_FILTER_ANSWER_H
#define NODE_INBOUND_FILTER_ANSWER_H

#include "base/buf.h"
#include "node/transport/inbound/filter/json_members.h"

enum {
    FILTER_ANSWER_MAX = 256 << 20, /* bytes, few of which are kept: it lists every link of the message */
    FILTER_ADDED_MAX = 16384, /* octets of header fields that it puts before a message; what does not fit is left out */
    FILTER_REMOVED_MAX = 16,
    FILTER_NAME_MAX = 64,
    FILTER_WORDS_MAX = 200,
};

enum filter_advice { FILTER_TAKE, FILTER_JUNK, FILTER_DEFER, FILTER_REFUSE };
struct filter_removal {
    char name[FILTER_NAME_MAX];
    int which; /* 0: all; 1: the first; -1: the last */
};

/* All zero is an empty one. */
struct filter_answer {
    enum filter_advice advice;
    char action[32];              /* as it calls it: "add header" */
    char score[24];               /* "7.50", or "unknown" */
    bool scored;                  /* it is known, */
    double points;                /* and this is its value */
    char words[FILTER_WORDS_MAX]; /* for the sender; "" when it says none */
    struct buf added;             /* header fields with their CRLFs */
    struct filter_removal removed[FILTER_REMOVED_MAX];
    unsigned removed_n;
};
void filter_answer_close(struct filter_answer *a);
/* Appends a header field with its CRLF; what would end it early does not. False: it may be none. */
bool filter_field_write(const char *name, const char *value, struct buf *out);

/* A response body while it arrives. All zero is the initial state. */
struct filter_response {
    struct json_members json;
};
void filter_response_feed(struct filter_response *r, struct slice in);
void filter_response_close(struct filter_response *r);
/* The result of /learnspam or /learnham, by its HTTP status. 0: learnt, or known already; ERR_DENIED: rspamd does not learn this
 * message; ERR_UNAVAILABLE: a server error. */
int filter_learnt_read(int status);
/* Reads a complete response to /checkv2. Only its action is required: other members may quote the message, and a fault in them must
 * not void the verdict. 0, or ERR_PROTOCOL. Close the answer either way. */
int filter_answer_read(const struct filter_response *r, struct filter_answer *a);

#endif
