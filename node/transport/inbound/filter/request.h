/* What rspamd is asked, and whether it had better not be. Pure. */
#ifndef NODE_INBOUND_FILTER_REQUEST_H
#define NODE_INBOUND_FILTER_REQUEST_H

#include "base/buf.h"

enum {
    FILTER_RECIPIENTS_MAX = 100, /* that are named to it */
    /* Fields that say of what type a part is. Filters that read parts within parts take time by the square of their number. */
    FILTER_PARTS_MAX = 1000,
};

enum filter_question { FILTER_CHECK, FILTER_LEARN_SPAM, FILTER_LEARN_HAM };

/* A message, but for its body. All texts are the caller's; to learn from it none is needed. */
struct filter_mail {
    enum filter_question question;
    const char *client, *client_name; /* its address, and the name that DNS has for it; "": none */
    const char *user;                 /* of ours, who sends it; NULL: it comes from elsewhere */
    const char *helo, *sender, *id;
    const struct slice *recipients;
    unsigned recipient_n;
    struct slice header; /* with the empty line */
    uint64_t body_n;
};
struct filter_mail filter_probe_mail(void); /* the envelope of a test message */
/* Appends the HTTP header lines that give /checkv2 the envelope. */
void filter_envelope_write(const struct filter_mail *m, struct buf *out);

/* Counts parts in a message as it goes by. All zero is the begin. */
struct filter_parts {
    unsigned n;
    unsigned matched; /* octets of the field's name at the begin of this line */
    bool within;      /* the line goes on with something else */
};
void filter_parts_feed(struct filter_parts *p, struct slice octets);

#endif
