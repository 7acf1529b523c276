/* An SMTP session of whatever kind, where ann@ and bob@example.org have accounts. */
#ifndef SUPPORT_SMTP_H
#define SUPPORT_SMTP_H

#include "tests/unit/protocol/support_client.h"

struct fixture {
    struct client c;
    struct session_limits limits;
    uint64_t ann, bob;
};

void smtp_prepare(struct fixture *f); /* no session yet: change f->c.peer, f->limits */
void smtp_start(struct fixture *f, enum smtp_kind kind);
void smtp_begin(struct fixture *f, enum smtp_kind kind); /* all of it, as far as EHLO */
void smtp_end(struct fixture *f);

struct slice inbox(struct fixture *f, uint64_t account, uint32_t uid);
uint32_t inbox_count(struct fixture *f, uint64_t account);
bool has(struct slice body, const char *text);

#define OK_MAIL "250 2.1.0 Ok\r\n"
#define OK_RCPT "250 2.1.5 Ok\r\n"
#define GO "354 End data with <CR><LF>.<CR><LF>\r\n"
#define ENVELOPE "MAIL FROM:<a@b.c>\r\nRCPT TO:<ann@example.org>\r\n"

#endif
